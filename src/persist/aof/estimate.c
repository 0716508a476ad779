/* Estimating the size of a new AOF base by encoding a sample of keys.
 *
 * Memory use is a poor predictor, because values compress to anywhere from 100% to 1%. An estimate
 * that is too low costs a failed rewrite. One that is too high would prevent the rewrite that frees
 * a full disk. */
#include "persist/aof/estimate.h"

#include "persist/dump.h"
#include "persist/entry_commands.h"
#include "persist/internal.h"

#define SAMPLES 64
/* At most this much of a sampled value is encoded to estimate its size. */
#define TRIAL_MAX (16 * KIB)
/* The size of the version and checksum that end each DUMP payload. A snapshot has them only once,
 * not for each key. */
#define DUMP_FOOTER   10
#define HEAD_SIZE     256
#define SOME_ELEMENTS 16

struct size_counter {
    struct sink sink;
    uint64_t size;
};

static enum err count(struct sink *sink, struct bytes bytes)
{
    CONTAINER_OF(sink, struct size_counter, sink)->size += bytes.size;
    return ERR_NONE;
}

/* Estimates a large value's size in an AOF base from its payload, and from how well its first bytes
 * compress. A collection's payload is taken to be half of its memory; the rest is overhead. */
static uint64_t estimate_large(const struct entry *entry, uint64_t memory, bool is_compressed)
{
    if (entry_type(entry) == VALUE_BLOOM) return memory; /* its bits are written as they are */
    struct buffer commands = { 0 };
    struct scratch scratch;
    struct bytes first;
    uint64_t size = memory / 2;
    if (entry_type(entry) == VALUE_STRING) {
        first = entry_string(entry, &scratch);
        size = first.size;
    } else {
        struct entry_commands *cursor = entry_commands_create(entry, SOME_ELEMENTS);
        (void)entry_commands_next(cursor, &commands);
        entry_commands_destroy(cursor);
        first = buffer_bytes(&commands);
    }
    first.size = MIN(first.size, TRIAL_MAX);
    struct size_counter counter = { .sink.write = count };
    struct rdb_writer writer;
    rdb_writer_init(&writer, &counter.sink, is_compressed, false);
    rdb_put_string(&writer, first);
    rdb_flush(&writer);
    rdb_writer_fini(&writer);
    buffer_fini(&commands);
    return size * counter.size / MAX(first.size, 1);
}

static uint64_t estimate_entry(const struct entry *entry, bool is_snapshot, bool is_compressed)
{
    uint64_t memory = entry_memory(entry, SOME_ELEMENTS);
    if (memory > TRIAL_MAX) return estimate_large(entry, memory, is_snapshot && is_compressed);
    struct buffer trial = { 0 };
    uint64_t size = 0;
    if (!is_snapshot) {
        entry_commands_write(entry, &trial);
        size = trial.size;
    } else if (!dump_write(entry, is_compressed, &trial)) {
        size = trial.size - DUMP_FOOTER + 1 + entry_key(entry).size;
    }
    buffer_fini(&trial);
    return size;
}

uint64_t aof_estimate_base_size(struct keyspace *keyspace, bool is_snapshot, bool is_compressed)
{
    const struct access access = { .ignores_expiry = true, .keeps_clock = true };
    uint32_t databases = keyspace_database_count(keyspace);
    uint64_t all = 0;
    for (uint32_t db = 0; db < databases; db++) all += keyspace_count(keyspace, db);
    uint64_t size = HEAD_SIZE;
    for (uint32_t db = 0; db < databases && all > 0; db++) {
        uint64_t keys = keyspace_count(keyspace, db);
        if (keys == 0) continue;
        uint64_t samples = MAX(SAMPLES * keys / all, 1);
        uint64_t sum = 0;
        for (uint64_t i = 0; i < samples; i++) {
            const struct entry *entry = keyspace_random(keyspace, &access, db);
            if (entry != NULL) sum += estimate_entry(entry, is_snapshot, is_compressed);
        }
        size += sum / samples * keys;
    }
    return size;
}
