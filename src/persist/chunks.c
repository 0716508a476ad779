/* Encoded chunks, stored as a chain of blocks. Each block has bytes growing from its front, and
 * marks, which locate strings and references, growing from its end.
 *
 *   | head | bytes ... ->            <- ... mark 1 | mark 0 | */
#include "persist/chunks.h"

#include "base/ensure.h"

#define BLOCK_SIZE (32 * KIB)

struct mark {
    size_t size;
    uint32_t at; /* the chunk's offset in its block; at most BLOCK_SIZE, so 32 bits suffice */
    uint8_t part;
    bool is_reference; /* the block holds a struct reference at `at`, not the chunk's own bytes */
};

struct reference {
    struct shared *shared; /* a counted reference to the memory that `bytes` points into */
    struct bytes bytes;
};

struct chunk_block {
    struct chunk_block *next;
    size_t capacity;
    size_t used; /* bytes of `data` in use; in the last block, valid only after block_close */
    /* Long strings are not copied into the block; it holds references to them. This is their total
     * size minus that of the references, so `used + referred` is the block's size in the
     * snapshot. */
    size_t referred;
    size_t mark_count;
    char data[];
};

static struct mark *mark_at(struct chunk_block *block, size_t index)
{
    return (struct mark *)(void *)(block->data + block->capacity) - 1 - index;
}

static void block_close(struct chunks *chunks)
{
    if (chunks->write != NULL) chunks->last->used = (size_t)(chunks->write - chunks->last->data);
    chunks->write = chunks->write_end = NULL;
}

static void block_chain(struct chunks *chunks, struct chunk_block *block)
{
    block_close(chunks);
    block->next = NULL;
    *(chunks->last == NULL ? &chunks->first : &chunks->last->next) = block;
    chunks->last = block;
}

void chunks_grow(struct chunks *chunks, size_t size)
{
    size_t capacity = MAX((size + 7) / 8 * 8, BLOCK_SIZE - sizeof(struct chunk_block));
    struct chunk_block *block = memory_alloc(sizeof(*block) + capacity);
    *block = (struct chunk_block){ .capacity = capacity };
    memory_waits(MEMORY_SNAPSHOTS, (int64_t)capacity);
    block_chain(chunks, block);
    chunks->write = block->data;
    chunks->write_end = block->data + capacity;
}

static void append_marked(struct chunks *chunks, struct bytes bytes, struct mark mark)
{
    size_t size = bytes.size + sizeof(mark);
    if ((size_t)(chunks->write_end - chunks->write) < size) chunks_grow(chunks, size);
    struct chunk_block *block = chunks->last;
    mark.at = (uint32_t)(chunks->write - block->data);
    mark.size = bytes.size;
    *mark_at(block, block->mark_count++) = mark;
    chunks->write_end -= sizeof(mark);
    chunks_append(chunks, bytes);
}

void chunks_append_marked(struct chunks *chunks, enum chunk_kind part, struct bytes bytes)
{
    append_marked(chunks, bytes, (struct mark){ .part = (uint8_t)part });
}

void chunks_append_shared(struct chunks *chunks, enum chunk_kind part, struct shared *shared,
                          struct bytes bytes)
{
    struct reference reference = { shared, bytes };
    ensure(bytes.size >= sizeof(reference));
    shared_hold(shared);
    append_marked(chunks, bytes_of(&reference, sizeof(reference)),
                  (struct mark){ .part = (uint8_t)part, .is_reference = true });
    chunks->last->referred += bytes.size - sizeof(reference);
    chunks->size += bytes.size - sizeof(reference);
    /* Close the block once the long strings that it refers to add up to a large size. The
     * snapshot's writer takes only whole blocks, so a block must not stand for too much data. */
    if (chunks->last->referred >= 16 * BLOCK_SIZE) block_close(chunks);
}

static struct chunk_block *block_take(struct chunks *chunks)
{
    struct chunk_block *block = chunks->first;
    if (block == chunks->last) {
        block_close(chunks);
        chunks->last = NULL;
    }
    chunks->first = block->next;
    chunks->size -= block->used + block->referred;
    return block;
}

void chunks_move(struct chunks *to, struct chunks *from, size_t size)
{
    for (size_t before = to->size; from->first != NULL && to->size - before < size;) {
        struct chunk_block *block = block_take(from);
        block_chain(to, block);
        to->size += block->used + block->referred;
    }
}

static void block_consume(struct chunk_block *block, chunks_visit visit, void *context)
{
    size_t at = 0;
    for (size_t i = 0; i < block->mark_count; i++) {
        const struct mark *mark = mark_at(block, i);
        struct reference part = { .bytes = bytes_of(block->data + mark->at, mark->size) };
        if (mark->is_reference) memcpy(&part, block->data + mark->at, sizeof(part));
        visit(context, CHUNK_BYTES, bytes_of(block->data + at, mark->at - at));
        visit(context, (enum chunk_kind)mark->part, part.bytes);
        if (part.shared != NULL) shared_drop(part.shared);
        at = mark->at + mark->size;
    }
    visit(context, CHUNK_BYTES, bytes_of(block->data + at, block->used - at));
    memory_waits(MEMORY_SNAPSHOTS, -(int64_t)block->capacity);
    memory_free(block);
}

void chunks_consume(struct chunks *chunks, chunks_visit visit, void *context)
{
    while (chunks->first != NULL) block_consume(block_take(chunks), visit, context);
    ensure(chunks->size == 0);
}

static void pass_over(void *context, enum chunk_kind part, struct bytes bytes)
{
}

void chunks_fini(struct chunks *chunks)
{
    chunks_consume(chunks, pass_over, NULL);
}
