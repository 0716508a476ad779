/* Deltas between the encodings of two values, which include their stamps and configurations.
 *
 *   delta | stamp of the base | size of the result 4 | its CRC-32C 4 | instructions, to the end |
 *   instruction | n 4 | n bytes to insert | offset in the base 4 | bytes to copy from there 4 |
 *
 * The writer indexes the base in blocks, looks for one at each position of the new encoding, and
 * extends a match in both directions, as rsync and xdelta do. */
#include "cluster/consensus/delta.h"

#include "base/crc32c.h"
#include "base/hash.h"
#include "base/memory.h"

/* The shortest range that a delta copies from the older value. That saves more than the 12 bytes of
 * a copy instruction, so no delta exceeds the new value's full encoding by more than a header and
 * one instruction. */
#define BLOCK_SIZE 16
/* The size limit of an encoded consensus value: its data, plus at most 430 bytes for its stamps and
 * its configuration of voters. */
#define ENCODING_MAX (CONSENSUS_DATA_MAX + 512)

/* --- writing --- */

/* A hash table that finds a block's offset in `base`, the old encoding from which a delta copies. A
 * collision only loses a match, which makes the delta larger. */
struct block_index {
    struct bytes base;
    /* Offsets of blocks in `base`, by hash; owned. An unused entry is 0, the first block's
     * offset. */
    uint32_t *offsets;
    size_t mask;
};

static uint32_t *index_entry(const struct block_index *index, const char *block)
{
    uint64_t halves[2];
    static_assert(sizeof(halves) == BLOCK_SIZE, "all of a block is hashed");
    memcpy(halves, block, BLOCK_SIZE);
    return &index->offsets[hash_integer(halves[0] ^ hash_integer(halves[1])) & index->mask];
}

static struct block_index index_build(struct bytes base)
{
    ensure(base.size <= ENCODING_MAX);
    size_t count = 1;
    while (count < 2 * (base.size / BLOCK_SIZE)) count *= 2;
    struct block_index index = { base, memory_alloc_zero(count * sizeof(uint32_t)), count - 1 };
    for (size_t at = 0; at + BLOCK_SIZE <= base.size; at += BLOCK_SIZE)
        *index_entry(&index, base.data + at) = (uint32_t)at;
    return index;
}

static bool has_block_at(struct bytes base, size_t offset, const char *block)
{
    return offset + BLOCK_SIZE <= base.size && memcmp(base.data + offset, block, BLOCK_SIZE) == 0;
}

/* Finds a block of the new value's bytes in the earlier value that the delta is based on. The
 * offset `expected` is tried first, because overwriting a field does not move what follows it. */
static bool index_find(const struct block_index *index, const char *block, size_t expected,
                       size_t *offset)
{
    *offset = expected;
    if (has_block_at(index->base, expected, block)) return true;
    *offset = *index_entry(index, block);
    return has_block_at(index->base, *offset, block);
}

static void put_instruction(struct buffer *into, struct bytes inserted, size_t offset, size_t size)
{
    put_number(into, inserted.size, 4);
    buffer_append(into, inserted);
    put_number(into, offset, 4);
    put_number(into, size, 4);
}

static void put_instructions(struct buffer *into, struct bytes base, struct bytes result)
{
    struct block_index index = index_build(base);
    size_t done = 0;      /* how many bytes of `result` the delta encodes so far */
    size_t base_done = 0; /* the end of the range of `base` that the last instruction copies */
    for (size_t at = 0, offset; at + BLOCK_SIZE <= result.size;) {
        if (!index_find(&index, result.data + at, base_done + (at - done), &offset)) {
            at++;
            continue;
        }
        while (at > done && offset > 0 && result.data[at - 1] == base.data[offset - 1]) {
            at--;
            offset--;
        }
        size_t size = BLOCK_SIZE;
        size_t size_max = MIN(result.size - at, base.size - offset);
        while (size < size_max && result.data[at + size] == base.data[offset + size]) size++;
        put_instruction(into, bytes_of(result.data + done, at - done), offset, size);
        done = at += size;
        base_done = offset + size;
    }
    if (done < result.size) put_instruction(into, bytes_from(result, done), 0, 0);
    memory_free(index.offsets);
}

void delta_write(const struct consensus_value *base, const struct consensus_value *value,
                 struct buffer *into)
{
    ensure(value != NULL);
    struct buffer before = { 0 };
    struct buffer after = { 0 };
    put_consensus_value(&before, base);
    put_consensus_value(&after, value);
    ensure(after.size <= ENCODING_MAX);
    put_stamp(into, consensus_value_stamp(base));
    put_number(into, after.size, 4);
    put_number(into, crc32c(0, buffer_bytes(&after)), 4);
    put_instructions(into, buffer_bytes(&before), buffer_bytes(&after));
    buffer_fini(&before);
    buffer_fini(&after);
}

/* --- reading --- */

struct instruction {
    struct bytes inserted;
    size_t offset;
    size_t size;
};

static struct instruction take_instruction(struct cursor *cursor)
{
    struct instruction instruction;
    instruction.inserted.size = take_number(cursor, 4);
    instruction.inserted.data = take(cursor, instruction.inserted.size);
    instruction.offset = take_number(cursor, 4);
    instruction.size = take_number(cursor, 4);
    return instruction;
}

/* Whether a delta's instructions are complete and produce exactly `size` bytes. */
static bool instructions_make(struct cursor cursor, size_t size)
{
    while (cursor.left.size > 0) {
        struct instruction instruction = take_instruction(&cursor);
        size_t made = instruction.inserted.size + instruction.size;
        if (cursor.failed || made > size) return false;
        size -= made;
    }
    return size == 0;
}

/* Applies a delta's instructions to `base`. Returns false if one copies bytes from beyond the end
 * of `base`, which means that the delta was made from a different base. */
static bool instructions_apply(struct cursor cursor, struct bytes base, struct buffer *result)
{
    while (cursor.left.size > 0) {
        struct instruction instruction = take_instruction(&cursor);
        ensure(!cursor.failed);
        if (instruction.offset + instruction.size > base.size) return false;
        buffer_append(result, instruction.inserted);
        buffer_append(result, bytes_of(base.data + instruction.offset, instruction.size));
    }
    return true;
}

static enum err read_result(struct bytes encoding, struct consensus_value **value)
{
    struct cursor cursor = { .left = encoding };
    struct consensus_value *result = take_consensus_value(&cursor);
    if (result == NULL || cursor_end(&cursor) != ERR_NONE) {
        consensus_value_destroy(result);
        return ERR_MALFORMED;
    }
    *value = result;
    return ERR_NONE;
}

enum err delta_read(const struct consensus_value *base, struct bytes delta,
                    struct consensus_value **value)
{
    *value = NULL;
    struct cursor cursor = { .left = delta };
    struct stamp stamp = take_stamp(&cursor);
    size_t size = take_number(&cursor, 4);
    uint32_t checksum = (uint32_t)take_number(&cursor, 4);
    if (cursor.failed || size > ENCODING_MAX || !instructions_make(cursor, size))
        return ERR_MALFORMED;
    if (stamp_compare(stamp, consensus_value_stamp(base)) != 0) return ERR_STALE;

    struct buffer before = { 0 };
    struct buffer after = { 0 };
    put_consensus_value(&before, base);
    buffer_reserve(&after, size);
    bool is_intact = instructions_apply(cursor, buffer_bytes(&before), &after) &&
                     crc32c(0, buffer_bytes(&after)) == checksum;
    enum err err = is_intact ? read_result(buffer_bytes(&after), value) : ERR_CHECKSUM;
    buffer_fini(&before);
    buffer_fini(&after);
    return err;
}
