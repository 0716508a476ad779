/* Splits a buffer so that a long request at its start gets its own allocation. A stored string can
 * then take over that allocation instead of copying from it (string_adopt). */
#ifndef EIR_BASE_BUFFER_SPLIT_H
#define EIR_BASE_BUFFER_SPLIT_H

#include "base/blocks.h"
#include "base/buffer.h"
#include "base/ensure.h"

/* The smallest request for which it pays to take over the input buffer's memory (buffer_split)
 * instead of copying. Below this size, growing a new input buffer would copy about as much as is
 * saved. */
#define BUFFER_SPLIT_MIN ((size_t)(8 * MIB))

/* Moves the first `size` bytes into the empty buffer `front`, which takes over the allocation and
 * shrinks it. The rest is copied, and stays in `buffer`. Pointers into both become invalid. */
static inline void buffer_split(struct buffer *buffer, size_t size, struct buffer *front)
{
    ensure(size > 0 && size <= buffer->size);
    ensure(front->data == NULL);
    *front = *buffer;
    buffer_init(buffer);
    buffer_append(buffer, bytes_from(buffer_bytes(front), size));
    size_t capacity = block_size(size);
    front->data = block_resize(front->data, front->capacity, capacity);
    front->size = size;
    front->capacity = capacity;
}

#endif
