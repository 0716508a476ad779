/* Reading and writing JSON documents. Their items (rdb_module.h) are:
 *
 *   encoding 3   | string: the text | end |                       valkey-json, RedisJSON, and ours
 *   encoding 2   | string: the text | unsigned | if not 0: two strings | end |
 *   encoding 0   | a tree of nodes, each an unsigned kind and what that needs | end |
 *
 * Encoding 4 is CBOR, which Redis 8.8 writes. Nobody has had a sample to test a reader with. */
#include "persist/rdb_json.h"

#include "base/ensure.h"
#include "types/json/document.h"
#include "types/json/reader.h"
#include <math.h>

#define ENCODING_WRITTEN 3
#define PIECE_SIZE       (16 * KIB)

enum phase { PHASE_VALUE, PHASE_FLAG, PHASE_END };

static enum rdb_token malformed(struct rdb_cursor *cursor)
{
    return rdb_bad(cursor, ERR_MALFORMED, "a malformed JSON document");
}

static enum rdb_token take_string(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                  struct bytes *text)
{
    enum rdb_token token = rdb_take_tag(cursor, RDB_ITEM_STRING);
    if (token == RDB_OK) token = rdb_take_string(cursor, &decoder->room, text);
    if (token != RDB_OK || text->size <= JSON_SIZE_MAX) return token;
    return rdb_bad(cursor, ERR_TOO_LARGE, "a JSON document over 512 MiB");
}

static enum rdb_token make_document(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                    struct bytes text, enum phase next)
{
    struct buffer canonical = { 0 };
    enum json_fault fault = json_parse(text, JSON_DEPTH_MAX, &canonical, &decoder->json_depth);
    if (!fault) {
        decoder->value.type = VALUE_JSON;
        decoder->value.object =
            json_document_create(buffer_bytes(&canonical), &decoder->rules->hash_key);
        decoder->phase = next;
    }
    buffer_fini(&canonical);
    if (fault == JSON_BAD_TEXT) return malformed(cursor);
    return fault ? rdb_bad(cursor, ERR_TOO_LARGE, "a JSON document that is too deep or too large")
                 : RDB_OK;
}

/* ---- Encodings 2 and 3 ---- */

static enum rdb_token take_text(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                enum phase next)
{
    struct bytes text;
    enum rdb_token token = take_string(decoder, cursor, &text);
    return token == RDB_OK ? make_document(decoder, cursor, text, next) : token;
}

static enum rdb_token step_3(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    if (decoder->phase == PHASE_END) return rdb_take_module_end(decoder, cursor);
    return take_text(decoder, cursor, PHASE_END);
}

static enum rdb_token step_2(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    if (decoder->phase == PHASE_VALUE) return take_text(decoder, cursor, PHASE_FLAG);
    if (decoder->phase == PHASE_END) return rdb_take_module_end(decoder, cursor);
    uint64_t flag;
    struct bytes skipped;
    enum rdb_token token = rdb_take_unsigned(cursor, &flag);
    for (int i = 0; token == RDB_OK && flag != 0 && i < 2; i++)
        token = take_string(decoder, cursor, &skipped);
    if (token == RDB_OK) decoder->phase = PHASE_END;
    return token;
}

/* ---- Encoding 0: a step takes one node, and appends its text to `second` ---- */

enum node_kind {
    NODE_NULL = 1,
    NODE_STRING = 2,
    NODE_DOUBLE = 4,
    NODE_INTEGER = 8,
    NODE_BOOLEAN = 16,
    NODE_OBJECT = 32,
    NODE_ARRAY = 64,
    NODE_MEMBER = 128, /* the name of an object's member; the member's value follows */
};

struct tree_node {
    uint64_t kind;
    uint64_t number; /* depending on `kind`: an integer, a double's bits, or a count of children */
    struct bytes string;
};

static enum rdb_token take_node(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                struct tree_node *node)
{
    enum rdb_token token = rdb_take_unsigned(cursor, &node->kind);
    if (token != RDB_OK) return token;
    switch (node->kind) {
    case NODE_NULL: return RDB_OK;
    case NODE_STRING:
    case NODE_BOOLEAN:
    case NODE_MEMBER: return take_string(decoder, cursor, &node->string);
    case NODE_INTEGER:
    case NODE_OBJECT:
    case NODE_ARRAY: return rdb_take_unsigned(cursor, &node->number);
    case NODE_DOUBLE:
        token = rdb_take_tag(cursor, RDB_ITEM_DOUBLE);
        return token == RDB_OK ? rdb_take_little(cursor, 8, &node->number) : token;
    default: return malformed(cursor);
    }
}

/* Appends the text of one node of a JSON tree. It does not check that the node is allowed at this
 * place: a misplaced node gives a text that the JSON parser refuses. */
static void print_node(const struct tree_node *node, struct buffer *text)
{
    double real;
    memcpy(&real, &node->number, sizeof(real));
    if (node->kind == NODE_NULL) buffer_append_text(text, "null");
    if (node->kind == NODE_STRING || node->kind == NODE_MEMBER)
        json_string_encode(node->string, text);
    if (node->kind == NODE_MEMBER) buffer_append_byte(text, ':');
    if (node->kind == NODE_INTEGER) buffer_append_int(text, (int64_t)node->number);
    if (node->kind == NODE_BOOLEAN)
        buffer_append_text(text, bytes_equal(node->string, BYTES("1")) ? "true" : "false");
    if (node->kind == NODE_DOUBLE && isfinite(real)) json_double_print(real, text);
    if (node->kind == NODE_DOUBLE && !isfinite(real)) buffer_append_text(text, "NaN");
    if (node->kind == NODE_OBJECT) buffer_append_byte(text, '{');
    if (node->kind == NODE_ARRAY) buffer_append_byte(text, '[');
}

/* `stack` holds the open containers, each with the number of children that are still to come. */
static enum rdb_token step_0(struct rdb_decoder *decoder, struct rdb_cursor *cursor)
{
    if (decoder->phase == PHASE_END) return rdb_take_module_end(decoder, cursor);
    struct buffer *text = &decoder->second;
    struct buffer *stack = &decoder->stack;
    struct tree_node node = { 0 };
    enum rdb_token token = take_node(decoder, cursor, &node);
    if (token != RDB_OK) return token;
    if (decoder->left++ == 0) text->size = stack->size = 0;
    print_node(&node, text);
    if (text->size > JSON_SIZE_MAX || stack->size > JSON_DEPTH_MAX * sizeof(node))
        return rdb_bad(cursor, ERR_TOO_LARGE, "a JSON document that is too deep or too large");
    if (node.kind == NODE_MEMBER) return RDB_OK;

    if (node.kind == NODE_OBJECT || node.kind == NODE_ARRAY)
        buffer_append(stack, bytes_of(&node, sizeof(node)));
    for (; stack->size > 0; stack->size -= sizeof(node)) {
        struct tree_node *open = (void *)(stack->data + stack->size - sizeof(node));
        if (open->number-- > 0) {
            if (!json_is_opener(text->data[text->size - 1])) buffer_append_byte(text, ',');
            return RDB_OK;
        }
        buffer_append_byte(text, open->kind == NODE_OBJECT ? '}' : ']');
    }
    token = make_document(decoder, cursor, buffer_bytes(text), PHASE_END);
    buffer_trim(text, PIECE_SIZE);
    return token;
}

const struct rdb_codec *rdb_json_codec(uint64_t id)
{
    static const struct rdb_codec codecs[] = {
        [0] = { "JSON document of RedisJSON 1", "m", step_0, .module_type = MODULE_JSON },
        [2] = { "JSON document of early RedisJSON 2", "m", step_2, .module_type = MODULE_JSON },
        [ENCODING_WRITTEN] = { "JSON document", "m", step_3, .module_type = MODULE_JSON },
    };
    uint64_t encoding = id - RDB_JSON_ID;
    return encoding < COUNT_OF(codecs) && codecs[encoding].step != NULL ? &codecs[encoding] : NULL;
}

/* ---- Writing ---- */

/* Returns the next `size` bytes of the document's text, borrowed from the writer. */
static struct bytes next_text(struct rdb_writer *writer, const struct json_value *root,
                              struct rdb_walk *walk, size_t size)
{
    buffer_clear(&writer->framed);
    if (walk->reader != NULL)
        json_reader_print(walk->reader, size, &writer->framed);
    else
        json_value_print_part(root, walk->json_offset, size, &writer->framed);
    walk->json_offset += size;
    return buffer_bytes(&writer->framed);
}

/* The text of a large document is not compressed: LZF would need all of it at once. */
bool rdb_json_put(struct rdb_writer *writer, const struct entry *entry, struct rdb_walk *walk)
{
    struct json_value root = json_root(entry_value(entry));
    size_t size = walk->reader != NULL ? walk->reader->count : root.size;
    if (!walk->is_begun) {
        rdb_put_length(writer, RDB_JSON_ID | ENCODING_WRITTEN);
        rdb_put_length(writer, RDB_ITEM_STRING);
        walk->json_offset = 0;
        if (size <= PIECE_SIZE)
            rdb_put_string(writer, next_text(writer, &root, walk, size));
        else
            rdb_put_length(writer, size);
    }
    while (walk->json_offset < size) {
        if (rdb_piece_is_full(writer, walk)) return false;
        size_t part = MIN(size - walk->json_offset, PIECE_SIZE);
        rdb_put_bytes(writer, next_text(writer, &root, walk, part));
    }
    rdb_put_length(writer, RDB_ITEM_END);
    return true;
}
