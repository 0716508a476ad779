/* The wire format of Protocol Buffers. A field is a varint with its number and its wire type, and
 * then its content. Eir only reads a few small messages, which needs no generated code. */
#include "base/protobuf.h"

enum wire_type { WIRE_VARINT = 0, WIRE_64_BITS = 1, WIRE_SIZED = 2, WIRE_32_BITS = 5 };

static bool take_varint(struct bytes *rest, uint64_t *value)
{
    *value = 0;
    for (size_t i = 0; i < rest->size && 7 * i < 64; i++) {
        uint8_t byte = (uint8_t)rest->data[i];
        *value |= (uint64_t)(byte & 0x7f) << 7 * i;
        if (byte >= 0x80) continue;
        *rest = bytes_from(*rest, i + 1);
        return true;
    }
    return false;
}

static bool take_bytes(struct bytes *rest, uint64_t size, struct bytes *text)
{
    if (size > rest->size) return false;
    *text = bytes_of(rest->data, size);
    *rest = bytes_from(*rest, size);
    return true;
}

static bool take_little(struct bytes *rest, size_t size, uint64_t *value)
{
    struct bytes text;
    if (!take_bytes(rest, size, &text)) return false;
    for (size_t i = 0; i < size; i++) *value |= (uint64_t)(uint8_t)text.data[i] << 8 * i;
    return true;
}

static bool take_content(struct bytes *rest, uint64_t type, struct protobuf_field *field)
{
    uint64_t size;
    switch (type) {
    case WIRE_VARINT: return take_varint(rest, &field->value);
    case WIRE_64_BITS: return take_little(rest, 8, &field->value);
    case WIRE_32_BITS: return take_little(rest, 4, &field->value);
    case WIRE_SIZED: return take_varint(rest, &size) && take_bytes(rest, size, &field->text);
    default: return false;
    }
}

bool protobuf_next(struct bytes *rest, struct protobuf_field *field)
{
    struct bytes after = *rest;
    uint64_t key;
    if (!take_varint(&after, &key) || key >> 3 == 0) return false;
    *field = (struct protobuf_field){ .number = key >> 3, .text = BYTES_EMPTY };
    if (!take_content(&after, key & 7, field)) return false;
    *rest = after;
    return true;
}
