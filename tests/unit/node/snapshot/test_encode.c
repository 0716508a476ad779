/* Snapshot encoding under random writes, as RDB and as commands: loaded again, a snapshot gives the
 * data of its point in time.
 *
 *     unit_node node/snapshot/test_encode.c [SEEDS [FIRST]] */
#include "admin/value_digest.h"
#include "commands/commands.h"
#include "lib/unit.h"
#include "persist/snapshot_steps.h"
#include "types/hash.h"
#include "unit/engine/runner.h"
#include "unit/node/snapshot/random_writes.h"
#include <stdlib.h>

#define SNAPSHOTS_A_SEED 8

static uint64_t seed_count = USUAL_SEEDS, seed_first = 1;

static void read_arguments(void)
{
    if (unit_argument(0) != NULL) seed_count = strtoull(unit_argument(0), NULL, 10);
    if (unit_argument(1) != NULL) seed_first = strtoull(unit_argument(1), NULL, 10);
}

TEST_FIXTURE(read_arguments, NULL);
static struct buffer written;
static size_t set_aside;

static enum err keep(struct sink *sink, struct bytes bytes)
{
    buffer_append(&written, bytes);
    return ERR_NONE;
}

/* Appends to `text` what value_digest leaves out: the expiry times of hash fields, and a stream's
 * nodes and consumer groups. Streams are described only with `is_exact`, which is false for data
 * that were rebuilt from commands. */
static void describe(const struct entry *entry, bool is_exact, struct buffer *text)
{
    if (entry_type(entry) == VALUE_STREAM && is_exact)
        ensure(dump_write(entry, false, text) == ERR_NONE);
    if (entry_type(entry) != VALUE_HASH) return;
    struct hash_walk walk = { 0 };
    struct hash_item item;
    time_ms sum = 0;
    while (hash_walk_next(entry_value(entry), &walk, HASH_SEES_ALL, &item)) sum += item.expiry_ms;
    buffer_append_int(text, sum);
}

static uint64_t mark_of_all(const struct keyspace *keyspace, bool is_exact)
{
    struct keyspace_walk walk = { 0 };
    uint64_t sum = 0;
    for (const struct entry *entry; (entry = keyspace_walk_next(keyspace, &walk)) != NULL;) {
        uint8_t digest[SHA1_SIZE];
        struct buffer text = { 0 };
        value_digest(entry, HASH_SEES_ALL, digest);
        buffer_append(&text, bytes_of(digest, sizeof(digest)));
        buffer_append(&text, entry_key(entry));
        describe(entry, is_exact, &text);
        struct hash_key beside = { { walk.db, (uint64_t)entry_expiry_ms(entry) } };
        sum += hash_bytes(&beside, buffer_bytes(&text));
        buffer_fini(&text);
    }
    return sum;
}

static uint64_t mark_of_written(bool is_commands)
{
    struct world *world = world_create();
    world->clock.wall_ms = 1; /* set the clock so early that no loaded key has expired */
    if (is_commands) {
        commands_register(world->engine);
        world_feed(world, world->me, buffer_bytes(&written));
        while (engine_is_busy(world->engine)) engine_turn(world->engine, world->clock, NULL, 0);
    } else {
        struct snapshot_reader *reader = snapshot_reader_create(
            &(struct snapshot_reader_options){ .keyspace = world->keyspace, .wall_ms = 1 });
        size_t consumed;
        enum err err = snapshot_reader_feed(reader, buffer_bytes(&written), &consumed);
        if (!err) err = snapshot_reader_end(reader);
        ck_assert_msg(!err, "%s", snapshot_reader_error(reader)->reason);
        snapshot_reader_destroy(reader);
    }
    uint64_t mark = mark_of_all(world->keyspace, !is_commands);
    world_destroy(world);
    return mark;
}

/* Encodes a snapshot during random writes; returns false if it was abandoned. The writer lags
 * behind the encoder, as a worker thread does. */
static bool chunks_under_writes(struct writes *writes, const struct snapshot_options *options)
{
    struct world *world = writes->world;
    struct sink sink = { .write = keep };
    struct snapshot_encoder *encoder =
        snapshot_encoder_create(world->keyspace, options, &world->clock.wall_ms);
    struct snapshot_writer *writer = snapshot_writer_create(&sink, options);
    bool is_read = false;
    while (!is_read &&
           writes_draw(writes, snapshot_encoder_deferred_size(encoder) > 0 ? 50 : 2000) != 0) {
        for (unsigned i = writes_draw(writes, 6); i > 0; i--) writes_step(writes);
        set_aside += snapshot_encoder_deferred_size(encoder);
        is_read = snapshot_encoder_read(encoder, 1);
        if (!is_read && writes_draw(writes, 20) != 0) continue;
        struct chunks part = { 0 };
        chunks_move(&part, snapshot_encoder_chunks(encoder), is_read ? SIZE_MAX : 1);
        ensure(snapshot_writer_run(writer, &part, writes_draw(writes, 4) == 0) == ERR_NONE);
    }
    if (is_read) ensure(snapshot_writer_end(writer) == ERR_NONE);
    snapshot_writer_destroy(writer);
    snapshot_encoder_destroy(encoder);
    return is_read;
}

TEST(a_snapshot_made_under_writes_loads_as_the_data_of_its_moment)
{
    struct writes writes = { 0 };
    size_t compared = 0;
    for (uint64_t seed = seed_first; seed < seed_first + seed_count; seed++) {
        writes_begin(&writes, seed);
        for (unsigned round = 0; round < SNAPSHOTS_A_SEED; round++) {
            for (unsigned step = 0; step < 400; step++) writes_step(&writes);
            struct snapshot_options options = { .version = SNAPSHOT_VERSION,
                                                .server_version = "9.1.2",
                                                .has_keys = true,
                                                .has_checksum = true,
                                                .is_compressed = round % 4 == 1,
                                                .codec = round % 4 == 2 ? 1 + round / 4 % 2 : 0,
                                                .is_commands = round % 4 == 3 };
            uint64_t wanted = mark_of_all(writes.world->keyspace, !options.is_commands);
            buffer_clear(&written);
            if (!chunks_under_writes(&writes, &options)) continue;
            ck_assert_msg(mark_of_written(options.is_commands) == wanted, "seed %ju, round %u",
                          (uintmax_t)seed, round);
            compared++;
        }
        world_destroy(writes.world);
    }
    buffer_fini(&written);
    ck_assert_uint_gt(compared, seed_count);
    ck_assert_uint_gt(set_aside, 0);
    ck_assert_uint_eq(memory_waiting(MEMORY_SNAPSHOTS), 0);
}

/* ---- A collection of two megabytes ---- */

/* Returns how many turns the last command of `lines` waits for the snapshot. Checks that no turn
 * encodes more than a tenth of the large set. */
static unsigned turns_waited(const char *lines)
{
    struct world *world = world_create();
    commands_register(world->engine);
    for (int i = 0; i < 10000; i++) {
        char line[256];
        (void)snprintf(line, sizeof(line), "SADD large %0200d", i);
        world_ask(world, line);
    }
    struct snapshot_options options = { .is_commands = true, .has_keys = true };
    uint64_t wanted = mark_of_all(world->keyspace, false);
    struct snapshot_encoder *encoder =
        snapshot_encoder_create(world->keyspace, &options, &world->clock.wall_ms);
    struct chunks *chunks = snapshot_encoder_chunks(encoder);
    struct session *other = world_session(world);
    unsigned turns = 0;
    world_feed(world, world->me, bytes_text(lines));
    for (size_t before = 0;; turns++) {
        ck_assert_uint_lt(chunks->size - before, 250000);
        if (world->me->blocked.reason == BLOCK_NONE) break;
        before = chunks->size;
        ck_assert_str_eq(world_ask_as(world, other, "SET small 1"), "+OK\r\n");
    }
    ck_assert_ptr_null(strchr(world_heard(world, world->me), '-'));
    garbage_destroy(keyspace_garbage_take(world->keyspace));

    struct snapshot_writer *writer =
        snapshot_writer_create(&(struct sink){ .write = keep }, &options);
    ck_assert(snapshot_encoder_read(encoder, SIZE_MAX));
    ck_assert_int_eq(snapshot_writer_run(writer, chunks, false), ERR_NONE);
    ck_assert_uint_eq(mark_of_written(true), wanted);
    buffer_fini(&written);
    snapshot_writer_destroy(writer);
    snapshot_encoder_destroy(encoder);
    world_destroy(world);
    return turns;
}

TEST(only_a_client_that_edits_a_large_collection_waits)
{
    ck_assert_uint_gt(turns_waited("SADD large new\r\n"), 5);
    ck_assert_uint_gt(turns_waited("MULTI\r\nSPOP large\r\nEXEC\r\n"), 5);
    ck_assert_uint_gt(turns_waited("RENAME large other\r\nSPOP other\r\n"), 5);
    ck_assert_uint_eq(turns_waited("SCARD large\r\nEXPIRE large 100\r\nDEL large\r\n"), 0);
    ck_assert_uint_eq(turns_waited("SET large 1 XX\r\n"), 0);
    ck_assert_uint_eq(turns_waited("MOVE large 1\r\nFLUSHALL SYNC\r\n"), 0);
}
