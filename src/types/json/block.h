/* A block: the allocation that holds the text of a run, or of a document that has no node.
 *
 * Readers want a scalar in one piece, so a string over BLOCK_SIZE_MAX makes a long block, and is
 * the only value in it. A long block has room to grow, and records how many bytes its escapes add.
 * So the string is appended to and measured without being read.
 *
 *   | "name":"a long string" | struct json_escapes of the text | room | */
#ifndef EIR_TYPES_JSON_BLOCK_H
#define EIR_TYPES_JSON_BLOCK_H

#include "base/ensure.h"
#include "types/json/text.h"

#define BLOCK_SIZE_MAX (4 * KIB)

static inline bool json_block_is_long(size_t text_size)
{
    return text_size > BLOCK_SIZE_MAX;
}

/* Returns the bytes to allocate for a JSON text and a header before it. Long blocks are rounded up
 * to one of 16 sizes per doubling, so that a growing string seldom moves under any allocator.
 * jemalloc's size classes are among these sizes, so with it the rounding costs no extra memory. */
static inline size_t json_block_size(size_t header_size, size_t text_size)
{
    if (!json_block_is_long(text_size)) return header_size + text_size;
    size_t size = header_size + text_size + sizeof(struct json_escapes);
    size_t step = ((size_t)1 << (63 - __builtin_clzll(size))) / 16;
    return (size + step - 1) & ~(step - 1);
}

/* Returns how many bytes the escape sequences add to a JSON text, and whether any of them encodes a
 * zero byte. A long block of text stores both facts right after its text, which ends at `end`. */
static inline struct json_escapes json_block_escapes(const char *end)
{
    struct json_escapes escapes;
    memcpy(&escapes, end, sizeof(escapes));
    return escapes;
}

static inline void json_block_fill(char *block, struct bytes text)
{
    memcpy(block, text.data, text.size);
    if (!json_block_is_long(text.size)) return;
    struct json_escapes escapes = json_escapes_in(text);
    memcpy(block + text.size, &escapes, sizeof(escapes));
}

/* Appends `more` to the long JSON string in `block`, before the closing quote. The caller must
 * already have enlarged the block. */
static inline void json_block_extend(char *block, size_t text_size, struct bytes more)
{
    char *quote = block + text_size - 1;
    ensure(*quote == '"');
    struct json_escapes escapes = json_block_escapes(quote + 1), added = json_escapes_in(more);
    escapes.size += added.size;
    escapes.has_zero |= added.has_zero;
    memcpy(quote, more.data, more.size);
    quote[more.size] = '"';
    memcpy(quote + more.size + 1, &escapes, sizeof(escapes));
}

#endif
