/* Writing and reading the fields of Eir's own binary formats. Numbers are big-endian.
 *
 * A reader takes fields from a cursor without checking each one. The first that is missing or
 * malformed fails the cursor, all later ones are zero, and cursor_end gives the result. */
#ifndef EIR_CLUSTER_CODEC_CURSOR_H
#define EIR_CLUSTER_CODEC_CURSOR_H

#include "base/buffer.h"
#include "base/ensure.h"
#include "base/err.h"
#include "cluster/codec/types.h"

static inline void put_number(struct buffer *into, uint64_t value, size_t size)
{
    ensure(size <= 8);
    for (size_t i = size; i > 0; i--) buffer_append_byte(into, (char)(value >> (8 * (i - 1))));
}

static inline void put_id(struct buffer *into, const struct node_id *id)
{
    ensure(!node_id_is_none(id));
    buffer_append(into, bytes_of(id->hex, NODE_ID_SIZE));
}

struct cursor {
    struct bytes left;
    bool failed;
};

/* Consumes `size` bytes. If fewer are left, the cursor fails and the result is NULL. */
static inline const char *take(struct cursor *cursor, size_t size)
{
    if (cursor->failed || cursor->left.size < size) {
        cursor->failed = true;
        return NULL;
    }
    const char *data = cursor->left.data;
    cursor->left = bytes_from(cursor->left, size);
    return data;
}

static inline uint64_t take_number(struct cursor *cursor, size_t size)
{
    ensure(size <= 8);
    const char *data = take(cursor, size);
    uint64_t value = 0;
    for (size_t i = 0; data != NULL && i < size; i++) value = value << 8 | (uint8_t)data[i];
    return value;
}

static inline bool take_bool(struct cursor *cursor)
{
    uint64_t value = take_number(cursor, 1);
    if (value > 1) cursor->failed = true;
    return value == 1;
}

static inline void take_id(struct cursor *cursor, struct node_id *id)
{
    const char *data = take(cursor, NODE_ID_SIZE);
    if (data == NULL) return;
    if (!node_id_parse(bytes_of(data, NODE_ID_SIZE), id)) cursor->failed = true;
}

/* Reads the number of rows that follow. The cursor fails if that exceeds `max`, or if the remaining
 * bytes cannot hold so many rows. */
static inline uint32_t take_count(struct cursor *cursor, size_t max, size_t row_size)
{
    ensure(row_size > 0);
    uint64_t count = take_number(cursor, 4);
    if (count > max || count > cursor->left.size / row_size) cursor->failed = true;
    return cursor->failed ? 0 : (uint32_t)count;
}

static inline void put_optional_id(struct buffer *into, const struct node_id *id)
{
    put_number(into, !node_id_is_none(id), 1);
    if (!node_id_is_none(id)) put_id(into, id);
}

static inline void take_optional_id(struct cursor *cursor, struct node_id *id)
{
    *id = (struct node_id){ { 0 } };
    if (take_bool(cursor)) take_id(cursor, id);
}

/* A set of slots as its ranges, in order: | n 4 | n x (first 2, last 2) | */
static inline void put_slots(struct buffer *into, const struct slot_set *slots)
{
    unsigned count = 0, first, last;
    for (unsigned slot = 0; slot_set_next_range(slots, &slot, &first, &last);) count++;
    put_number(into, count, 4);
    for (unsigned slot = 0; slot_set_next_range(slots, &slot, &first, &last);) {
        put_number(into, first, 2);
        put_number(into, last, 2);
    }
}

static inline void take_slots(struct cursor *cursor, struct slot_set *slots)
{
    *slots = (struct slot_set){ { 0 } };
    unsigned lowest = 0;
    for (uint32_t count = take_count(cursor, SLOT_COUNT / 2, 4); count > 0; count--) {
        unsigned first = (unsigned)take_number(cursor, 2), last = (unsigned)take_number(cursor, 2);
        if (first < lowest || first > last || last >= SLOT_COUNT) cursor->failed = true;
        if (cursor->failed) return;
        slot_set_fill(slots, first, last + 1, true);
        lowest = last + 2;
    }
}

static inline enum err cursor_end(const struct cursor *cursor)
{
    return cursor->failed || cursor->left.size != 0 ? ERR_MALFORMED : ERR_NONE;
}

#endif
