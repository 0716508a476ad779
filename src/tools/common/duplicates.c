/* Fingerprints are divided among buckets by some of their bits, so that copies meet in one bucket.
 * A bucket is a chain of blocks: the newest is in memory, the others are in the file. Each bucket
 * is then searched with one hash table, in several rounds if it is too large for that. */
#include "tools/common/duplicates.h"

#include "base/ensure.h"
#include "base/hash.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/disk.h"

#define BUCKET_COUNT 1024
/* Key fingerprints per block. A block then takes 4 KB, and one block for every bucket takes 4
 * MB. */
#define BLOCK_NOTES 255
/* Entries of the hash table that finds duplicate keys. The table takes 8 MB. Half filled, it is
 * enough to check 268 million keys in one pass. */
#define TABLE_SIZE (1 << 19)
#define PART_MASK  0xffff

/* The fingerprint of one key. All zero marks a free entry of the hash table. */
struct note {
    uint64_t high;
    /* The low half of the key's hash. Its lowest 16 bits are replaced by 1 + the index of the
     * snapshot that has the key. */
    uint64_t low;
};

struct block {
    uint64_t previous; /* the previous block's number in the temporary file, from 1; 0: none */
    uint64_t total;    /* the number of key fingerprints in this block and all blocks before it */
    struct note notes[BLOCK_NOTES];
};

struct duplicates {
    uint64_t seeds[4];
    size_t table_size;
    /* The temporary file for full blocks of key fingerprints; owned; NULL until a block is full. */
    struct file *file;
    uint64_t block_count;
    enum err err;
    struct block buckets[BUCKET_COUNT];
};

struct duplicates *duplicates_create(size_t table_size)
{
    ensure((table_size & (table_size - 1)) == 0);
    struct duplicates *duplicates = memory_alloc_zero(sizeof(*duplicates));
    duplicates->table_size = table_size != 0 ? table_size : TABLE_SIZE;
    for (size_t i = 0; i < COUNT_OF(duplicates->seeds); i++) duplicates->seeds[i] = clock_entropy();
    return duplicates;
}

void duplicates_destroy(struct duplicates *duplicates)
{
    if (duplicates == NULL) return;
    file_close(duplicates->file);
    memory_free(duplicates);
}

static struct note fingerprint(const struct duplicates *duplicates, uint64_t db, struct bytes key)
{
    const uint64_t *seeds = duplicates->seeds;
    struct hash_key first = { { seeds[0], seeds[1] ^ db } };
    struct hash_key second = { { seeds[2], seeds[3] ^ db } };
    return (struct note){ hash_bytes(&first, key),
                          hash_bytes(&second, key) & ~(uint64_t)PART_MASK };
}

static size_t note_count(const struct block *block)
{
    return block->total == 0 ? 0 : (size_t)((block->total - 1) % BLOCK_NOTES) + 1;
}

void duplicates_add(struct duplicates *duplicates, size_t part_index, uint64_t db, struct bytes key)
{
    ensure(part_index < PART_MASK);
    if (duplicates->err) return;
    struct note note = fingerprint(duplicates, db, key);
    struct block *block = &duplicates->buckets[note.high % BUCKET_COUNT];
    if (note_count(block) == BLOCK_NOTES) {
        if (duplicates->file == NULL) duplicates->err = os_disk_open_temporary(&duplicates->file);
        if (!duplicates->err)
            duplicates->err = file_append(duplicates->file, bytes_of(block, sizeof(*block)));
        block->previous = ++duplicates->block_count;
    }
    note.low |= part_index + 1;
    block->notes[block->total++ % BLOCK_NOTES] = note;
}

struct duplicates_round {
    struct note *table; /* borrowed; the hash table in which this pass finds duplicate keys */
    size_t size, used;
    /* The search for duplicate keys is split into `count` passes, by a part of the key's hash
     * modulo `count`. This pass takes the remainder `number`. */
    uint64_t number, count;
    struct duplicates_found *found;
};

/* Adds a key's fingerprint, or counts it as a duplicate. Returns false if the table is full. */
static bool insert(struct duplicates_round *round, struct note note)
{
    size_t at = (size_t)(note.low >> 16) & (round->size - 1);
    for (; round->table[at].low != 0; at = (at + 1) & (round->size - 1)) {
        struct note other = round->table[at];
        if (other.high != note.high || (other.low ^ note.low) > PART_MASK) continue;
        size_t a = (size_t)(note.low & PART_MASK) - 1, b = (size_t)(other.low & PART_MASK) - 1;
        *round->found = (struct duplicates_found){
            .count = round->found->count + 1,
            .parts = { MIN(a, b), MAX(a, b) },
            .fingerprint = { note.high, note.low & ~(uint64_t)PART_MASK },
        };
        return true;
    }
    round->table[at] = note;
    return ++round->used < round->size;
}

static enum err run_round(struct duplicates *duplicates, struct block block,
                          struct duplicates_round *round)
{
    memset(round->table, 0, round->size * sizeof(*round->table));
    for (;;) {
        for (size_t i = 0; i < note_count(&block); i++)
            if (block.notes[i].high / BUCKET_COUNT % round->count == round->number &&
                !insert(round, block.notes[i]))
                return ERR_TOO_LARGE;
        if (block.previous == 0) return ERR_NONE;
        size_t got;
        enum err err = file_read(duplicates->file, (block.previous - 1) * sizeof(block),
                                 (char *)&block, sizeof(block), &got);
        if (err || got < sizeof(block)) return err ? err : ERR_TRUNCATED;
    }
}

enum err duplicates_find(struct duplicates *duplicates, struct duplicates_found *found)
{
    *found = (struct duplicates_found){ 0 };
    struct note *table = memory_alloc(duplicates->table_size * sizeof(*table));
    enum err err = duplicates->err;
    for (size_t i = 0; !err && i < BUCKET_COUNT; i++) {
        const struct block *block = &duplicates->buckets[i];
        size_t size = 2;
        while (size < duplicates->table_size && size <= 2 * block->total) size *= 2;
        uint64_t count = 2 * block->total / size + 1;
        for (uint64_t number = 0; !err && number < count; number++) {
            struct duplicates_round round = { table, size, 0, number, count, found };
            err = run_round(duplicates, *block, &round);
        }
    }
    memory_free(table);
    return err;
}

bool duplicates_is_key(const struct duplicates *duplicates, const struct duplicates_found *found,
                       uint64_t db, struct bytes key)
{
    struct note note = fingerprint(duplicates, db, key);
    return note.high == found->fingerprint[0] && note.low == found->fingerprint[1];
}
