/* Snapshot encoding under random writes, as RDB and as commands: loaded again, a snapshot gives the
 * data of its point in time.
 *
 *     unit_node node/snapshot/test_encode.c [SEEDS [FIRST]] */
#include "admin/value_digest.h"
#include "commands/commands.h"
#include "lib/unit.h"
#include "node/migrate/stream.h"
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

/* ---- Large collections, changed while several snapshots read them ---- */

#define ELEMENTS       3000
#define SNAPSHOTS_OPEN 3
#define BURSTS         150

/* The forms are those of random_writes.h. Besides, %I is a number that counts up within a burst of
 * one command, and %N is any element's number. */
struct family {
    const char *setup[3]; /* run once for each key */
    const char *fill[2];  /* run for each element */
    const char *writes[28];
};

/* clang-format off */
static const struct family families[] = {
    { .fill = { "HSET %h f%I %v" },
      .writes = { "HSET %h f%I %v", "HSET %h g%N%I %v", "HDEL %h f%I f%N", "HDEL %h f%I",
                  "HINCRBY %h f%N 1", "HPEXPIRE %h %n0 FIELDS 1 f%I", "HPERSIST %h FIELDS 1 f%I",
                  "HSETEX %h EX 1000 FIELDS 1 f%N %v", "HGETDEL %h FIELDS 1 f%N" } },
    { .fill = { "SADD %e member-of-a-set-%I" },
      .writes = { "SADD %e member-of-a-set-%I", "SADD %e %N%v %N%I %I%v", "SPOP %e", "SPOP %e %n",
                  "SREM %e member-of-a-set-%I", "SMOVE %e %e member-of-a-set-%N" } },
    { .fill = { "ZADD %z %N member-of-a-zset-%I" },
      .writes = { "ZADD %z %N member-of-a-zset-%I", "ZADD %z %n %N%v", "ZADD %z -inf %I inf %v",
                  "ZINCRBY %z 1 member-of-a-zset-%I", "ZINCRBY %z -1 member-of-a-zset-%I",
                  "ZADD %z %n ''", "ZREM %z member-of-a-zset-%I", "ZPOPMIN %z", "ZPOPMAX %z %n",
                  "ZREMRANGEBYSCORE %z %I %I", "ZREMRANGEBYRANK %z %I %I" } },
    { .fill = { "RPUSH %l %I %v" },
      .writes = { "RPUSH %l %v %I", "LPUSH %l %v %I", "LPOP %l %n", "RPOP %l %n", "LSET %l %N %v",
                  "LSET %l %I %v", "LINSERT %l BEFORE %N %v", "LINSERT %l AFTER %I %v",
                  "LREM %l 0 %N", "LREM %l -2 %v", "LMOVE %l %l LEFT RIGHT", "LTRIM %l %n -%n",
                  "LTRIM %l %I -1" } },
    { .setup = { "XGROUP CREATE %x g 0 MKSTREAM", "XGROUP CREATE %x h 0" },
      .fill = { "XADD %x 1-* f %v", "XREADGROUP GROUP g c%n COUNT 1 STREAMS %x >" },
      .writes = { "XADD %x 1-* f %v", "XADD %x MAXLEN 1400 1-* f %v", "XDEL %x 1-%I 1-%N",
                  "XTRIM %x MINID 1-%n0", "XTRIM %x MINID ~ 1-%n00", "XTRIM %x MINID 1-%n0 DELREF",
                  "XTRIM %x MAXLEN 1%n0 ACKED", "XACK %x g 1-%I", "XACKDEL %x g IDS 1 1-%I",
                  "XCLAIM %x g c%n 0 1-%I FORCE", "XCLAIM %x h c%n 0 1-%N FORCE",
                  "XAUTOCLAIM %x g c%n 0 1-%N COUNT 3", "XGROUP DELCONSUMER %x g c%n",
                  "XREADGROUP GROUP h c%n COUNT %n STREAMS %x >", "XGROUP DESTROY %x h",
                  "XREADGROUP GROUP g c%n COUNT 3 STREAMS %x 1-%N", "XGROUP CREATE %x h 0",
                  "XGROUP SETID %x h 1-%N", "XGROUP CREATECONSUMER %x g d%I" } },
    { .setup = { "JSON.SET %j $ '{\"a\":[],\"o\":{},\"s\":\"\"}'" },
      .fill = { "JSON.ARRAPPEND %j $.a '[%I,\"%v\"]'", "JSON.SET %j $.o.m%I %N" },
      .writes = { "JSON.ARRAPPEND %j $.a '\"%v\"'", "JSON.ARRINSERT %j $.a %N '\"%v\"' %n",
                  "JSON.ARRPOP %j $.a %N", "JSON.ARRPOP %j $.a", "JSON.ARRPOP %j $.a 0",
                  "JSON.SET %j $.a[%N] '\"%v\"'", "JSON.SET %j $.o.m%I '\"%v\"'",
                  "JSON.DEL %j $.o.m%I", "JSON.DEL %j $.a[%N:%N:%n]", "JSON.DEL %j $.a[%N:%N]",
                  "JSON.NUMINCRBY %j $.a[%N:%N:%n][0] 99", "JSON.CLEAR %j $.a[%N:%N:%n]",
                  "JSON.ARRAPPEND %j $.a[%N:%N:%n0] %n", "JSON.STRAPPEND %j $.s '\"%v%v\"'",
                  "JSON.MERGE %j $ '{\"o\":{\"m%N\":null,\"m%N\":[%n],\"n%N\":1},\"t\":%n}'",
                  "JSON.ARRTRIM %j $.a %n %N0", "JSON.CLEAR %j $.o" } },
    { .setup = { "BF.RESERVE %b 0.00001 6000 EXPANSION 30" },
      .fill = { "BF.MADD %b %I %N%v" },
      .writes = { "BF.ADD %b %N-%I", "BF.MADD %b %N:%I %N+%I %N%v", "BF.LOADCHUNK %b %N1 %v" } },
    { .setup = { "BF.LOAD %b %L" },
      .fill = { "BF.MADD %b %I %N%v" },
      .writes = { "BF.ADD %b %N-%I", "BF.MADD %b %N:%I %N+%I %N%v", "BF.ADD %b %v" } },
    { .fill = { "APPEND %s %v-%I-%N%N%N%N" },
      .writes = { "SETBIT %s %N%n1 1", "SETBIT %s %N%n2 0", "SETRANGE %s %N%n %v", "APPEND %s %v",
                  "SETRANGE %s %I0 %v%v", "SETRANGE %s %n0000 %v", "SETRANGE %s 4095 %n%n",
                  "BITFIELD %s INCRBY u8 %N%n0 %n SET i64 %N%n3 -%N", "BITOP NOT %s %s",
                  "BITFIELD %s SET u16 32767 %N INCRBY i9 524287 %n" } },
    { .setup = { "JSON.SET %j $ '\"\"'" },
      .fill = { "JSON.STRAPPEND %j $ '\"%v\"'" },
      .writes = { "JSON.STRAPPEND %j $ '\"%v\"'", "JSON.STRAPPEND %j $ '\"%I\"'" } },
};

static const char *const whole_key_forms[] = {
    "DEL %k", "RENAME %k %K", "COPY %k %K REPLACE", "MOVE %k 1", "FLUSHALL", "PEXPIRE %k 1",
    "JSON.SET %j $ [1]", "JSON.CLEAR %j", "LTRIM %l 0 1", "SPOP %e 1400", "ZPOPMIN %z 9999",
    "XTRIM %x MAXLEN 0",
};
/* clang-format on */

static bool run_numbered(struct writes *writes, const char *form, unsigned number)
{
    struct buffer line = { 0 };
    for (; *form != '\0'; form++) {
        if (*form == '%' && (form[1] == 'I' || form[1] == 'N'))
            buffer_append_int(&line, *++form == 'I' ? number : writes_draw(writes, ELEMENTS));
        else
            buffer_append_byte(&line, *form);
    }
    buffer_append_byte(&line, '\0');
    bool has_changed = writes_run(writes, line.data);
    buffer_fini(&line);
    return has_changed;
}

/* A form picks one of two keys by chance, so each of them gets about half of the elements. */
static void family_fill(struct writes *writes, const struct family *family, unsigned count)
{
    for (unsigned i = 0; i < 20; i++)
        for (size_t j = 0; family->setup[j] != NULL; j++) writes_run(writes, family->setup[j]);
    for (unsigned i = 0; i < count; i++)
        for (size_t j = 0; j < COUNT_OF(family->fill) && family->fill[j] != NULL; j++)
            run_numbered(writes, family->fill[j], i);
}

static void family_burst(struct writes *writes, const struct family *family)
{
    struct world *world = writes->world;
    size_t count = 0;
    while (family->writes[count] != NULL) count++;
    const char *form = family->writes[writes_draw(writes, count)];
    unsigned length = 1 + writes_draw(writes, writes_draw(writes, 12) == 0 ? 600 : 8);
    unsigned first = writes_draw(writes, 4) == 0 ? 0 : writes_draw(writes, ELEMENTS);
    if (strstr(form, "%N:%N") != NULL) length = MIN(length, 3u);
    for (unsigned i = 0; i < length; i++) run_numbered(writes, form, first + i);

    struct access access = { .wall_ms = world->clock.wall_ms += 10, .may_expire = true };
    keyspace_expire_due(world->keyspace, &access, 50);
    if (writes_draw(writes, 8) == 0) writes_defragment(writes);
    if (writes_draw(writes, 12) == 0)
        writes_run(writes, whole_key_forms[writes_draw(writes, COUNT_OF(whole_key_forms))]);
    garbage_destroy(keyspace_garbage_take(world->keyspace));
}

enum format { FORMAT_RDB, FORMAT_COMMANDS, FORMAT_MIGRATION, FORMAT_COUNT };

struct snapshot {
    bool is_open;
    enum format format;
    uint64_t wanted;
    struct snapshot_options options;
    struct snapshot_encoder *encoder;
    struct slot_stream stream;
    struct spill_queues queues;
};

static void snapshot_open(struct snapshot *snapshot, struct world *world, enum format format)
{
    *snapshot = (struct snapshot){
        .is_open = true,
        .format = format,
        .wanted = mark_of_all(world->keyspace, format == FORMAT_RDB),
        .options = { .version = SNAPSHOT_VERSION,
                     .server_version = "9.1.2",
                     .has_keys = true,
                     .is_commands = format != FORMAT_RDB },
    };
    if (format == FORMAT_MIGRATION) {
        list_init(&snapshot->queues.all);
        slot_stream_init(&snapshot->stream, &snapshot->queues, false);
        slot_stream_open(&snapshot->stream, world->keyspace,
                         (struct snapshot_iterator_options){ 0 });
    } else {
        snapshot->encoder =
            snapshot_encoder_create(world->keyspace, &snapshot->options, &world->clock.wall_ms);
    }
}

static void snapshot_close(struct snapshot *snapshot)
{
    if (snapshot->is_open && snapshot->format == FORMAT_MIGRATION) {
        slot_stream_fini(&snapshot->stream);
        LIST_EACH(&snapshot->queues.all, struct spill_queue, queue, link) memory_free(queue);
    }
    snapshot_encoder_destroy(snapshot->encoder);
    *snapshot = (struct snapshot){ 0 };
}

/* Returns true if the snapshot is complete. It is then in `written`. */
static bool snapshot_step(struct snapshot *snapshot, size_t bytes)
{
    buffer_clear(&written);
    if (snapshot->format == FORMAT_MIGRATION) {
        slot_stream_read(&snapshot->stream, bytes);
        if (snapshot->stream.iterator != NULL) return false;
        struct output *front = &snapshot->stream.front->back;
        for (struct iovec slice; front->size > 0 && output_slices(front, &slice, 1) > 0;) {
            buffer_append(&written, bytes_of(slice.iov_base, slice.iov_len));
            output_consume(front, slice.iov_len);
        }
        return true;
    }
    if (!snapshot_encoder_read(snapshot->encoder, bytes)) return false;
    struct sink sink = { .write = keep };
    struct snapshot_writer *writer = snapshot_writer_create(&sink, &snapshot->options);
    struct chunks *chunks = snapshot_encoder_chunks(snapshot->encoder);
    ensure(snapshot_writer_run(writer, chunks, false) == ERR_NONE);
    ensure(snapshot_writer_end(writer) == ERR_NONE);
    snapshot_writer_destroy(writer);
    return true;
}

static bool snapshot_is_right(const struct snapshot *snapshot)
{
    return mark_of_written(snapshot->format != FORMAT_RDB) == snapshot->wanted;
}

static void vary_encodings(struct keyspace *keyspace, uint64_t seed)
{
    struct value_rules rules = *keyspace_value_rules(keyspace);
    rules.list_max_listpack_size = (const int[]){ -2, 4, -1, 30 }[seed % 4];
    rules.list_plain_min = seed % 5 < 2 ? 200 : 0;
    rules.stream_node_max_entries = seed % 4 < 2 ? 3 : 100;
    keyspace_set_value_rules(keyspace, &rules);
}

/* Returns the greatest number of bytes that the snapshots have kept at one time. */
static size_t family_history(const struct family *family, uint64_t seed)
{
    struct writes writes = { 0 };
    struct snapshot snapshots[SNAPSHOTS_OPEN] = { 0 };
    size_t kept_max = 0;
    writes_begin(&writes, seed);
    vary_encodings(writes.world->keyspace, seed);
    for (unsigned burst = 0; burst <= BURSTS; burst++) {
        if (burst % (BURSTS / 3) == 0 && burst < BURSTS) family_fill(&writes, family, ELEMENTS);
        size_t before = memory_waiting(MEMORY_SNAPSHOTS);
        family_burst(&writes, family);
        kept_max = MAX(kept_max, MAX(memory_waiting(MEMORY_SNAPSHOTS), before) - before);
        for (struct snapshot *at = snapshots; at < snapshots + SNAPSHOTS_OPEN; at++) {
            unsigned lot = burst == BURSTS ? 0 : writes_draw(&writes, 100);
            if (!at->is_open) {
                if (lot > 70) snapshot_open(at, writes.world, writes_draw(&writes, FORMAT_COUNT));
            } else if (lot == 99) {
                snapshot_close(at);
            } else if (lot < 50 && snapshot_step(at, lot == 0 ? SIZE_MAX : 1)) {
                ck_assert_msg(snapshot_is_right(at), "seed %ju, burst %u, format %d",
                              (uintmax_t)seed, burst, at->format);
                snapshot_close(at);
            }
        }
    }
    world_destroy(writes.world);
    buffer_fini(&written);
    return kept_max;
}

#define FAMILY_COUNT ((int)COUNT_OF(families))

TEST_LOOP(snapshots_of_a_large_collection_show_it_as_it_was_at_their_start, 0, FAMILY_COUNT)
{
    size_t kept = 0;
    for (uint64_t seed = seed_first; seed < seed_first + seed_count; seed++)
        kept += family_history(&families[_i], seed);
    ck_assert_uint_gt(kept, 0);
    ck_assert_uint_eq(memory_waiting(MEMORY_SNAPSHOTS), 0);
}

TEST_LOOP(readers_of_large_collections_leave_nothing_behind, 0, FAMILY_COUNT)
{
    family_history(&families[_i], 1); /* makes the allocations that happen once per process */
    size_t before = memory_used();
    family_history(&families[_i], 1);
    ck_assert_uint_eq(memory_used(), before);
}

/* The last family is left out: the first write to a long string in a document copies it. */
TEST_LOOP(one_write_to_a_large_collection_encodes_nothing_and_keeps_little, 0, FAMILY_COUNT - 1)
{
    struct writes writes = { 0 };
    struct snapshot snapshot;
    writes_begin(&writes, 1);
    family_fill(&writes, &families[_i], 20 * ELEMENTS);
    snapshot_open(&snapshot, writes.world, FORMAT_RDB);
    size_t encoded = snapshot_encoder_chunks(snapshot.encoder)->size, before = memory_used();
    ck_assert(run_numbered(&writes, families[_i].writes[0], 20 * ELEMENTS));
    run_numbered(&writes, families[_i].writes[2], 5);
    ck_assert_uint_lt(snapshot_encoder_chunks(snapshot.encoder)->size, encoded + 100);
    ck_assert_uint_lt(memory_used(), before + 100 * KIB);

    ck_assert(snapshot_step(&snapshot, SIZE_MAX));
    ck_assert_uint_gt(written.size, MIB);
    ck_assert(snapshot_is_right(&snapshot));
    snapshot_close(&snapshot);
    world_destroy(writes.world);
    buffer_fini(&written);
}

TEST(the_copy_of_a_streams_consumers_does_not_count_for_maxmemory)
{
    struct writes writes = { 0 };
    struct snapshot snapshot;
    writes_begin(&writes, 1);
    ck_assert(writes_run(&writes, "XGROUP CREATE x g 0 MKSTREAM"));
    for (unsigned i = 0; i < 20000; i++) run_numbered(&writes, "XGROUP CREATECONSUMER x g c%I", i);
    snapshot_open(&snapshot, writes.world, FORMAT_RDB);
    size_t before = memory_used() - memory_waiting(MEMORY_SNAPSHOTS);
    ck_assert(writes_run(&writes, "XADD x * f v"));
    ck_assert_uint_gt(memory_waiting(MEMORY_SNAPSHOTS), MIB);
    ck_assert_uint_lt(memory_used() - memory_waiting(MEMORY_SNAPSHOTS), before + 100 * KIB);
    snapshot_close(&snapshot);
    ck_assert_uint_eq(memory_waiting(MEMORY_SNAPSHOTS), 0);
    world_destroy(writes.world);
}

/* Each row fills a key with a member, and writes to it without making it larger. */
static const char *const medium_keys[][2] = {
    { "HSET k%u f%u %0200d", "HSET k%u f1 %0200d" },
    { "SADD k%u %u:%0200d", "SREM k%u 1:%0200d" },
    { "ZADD k%u 1 %u:%0200d", "ZADD k%u 2 1:%0200d" },
    { "RPUSH k%u %u:%0200d", "LSET k%u 1 1:%0200d" },
    { "XADD k%u 1-%u f %0200d", "XDEL k%u 1-%d1" },
};

TEST_LOOP(the_readers_of_many_keys_do_not_count_for_maxmemory, 0, (int)COUNT_OF(medium_keys))
{
    enum { KEYS = 100, MEMBERS = 150 };
    struct writes writes = { 0 };
    struct snapshot snapshot;
    char line[300];
    writes_begin(&writes, 1);
    for (unsigned i = 0; i < KEYS * MEMBERS; i++) {
        (void)snprintf(line, sizeof(line), medium_keys[_i][0], i % KEYS, 1 + i / KEYS, 0);
        ck_assert(writes_run(&writes, line));
    }
    snapshot_open(&snapshot, writes.world, FORMAT_RDB);
    size_t before = 0;
    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(line, sizeof(line), medium_keys[_i][1], i, 0);
        ck_assert(writes_run(&writes, line));
        if (i == 0) before = memory_used() - memory_waiting(MEMORY_SNAPSHOTS);
    }
    ck_assert_uint_lt(memory_used() - memory_waiting(MEMORY_SNAPSHOTS), before + (size_t)KEYS * 16);
    snapshot_close(&snapshot);
    ck_assert_uint_eq(memory_waiting(MEMORY_SNAPSHOTS), 0);
    world_destroy(writes.world);
}

/* ---- Long strings ---- */

static void put_string(struct world *world, struct bytes text)
{
    struct key key = keyspace_key(world->keyspace, 0, BYTES("s"));
    keyspace_put_string(world->keyspace, &(struct access){ 0 }, &key, text, &(struct put){ 0 });
}

TEST_LOOP(a_write_to_a_long_string_keeps_only_the_pages_that_it_changes, 0, FORMAT_COUNT)
{
    static const char *const edits[] = { "SETBIT s 8000 1", "SETRANGE s 2000000 abc", "APPEND s x",
                                         "BITFIELD s SET u8 0 1 SET u16 24000000 9" };
    struct writes writes = { 0 };
    struct snapshot snapshot;
    writes_begin(&writes, 1);
    ck_assert(writes_run(&writes, "SETRANGE s 4000000 x"));
    ck_assert(writes_run(&writes, "SETRANGE s 4100000 x")); /* leaves room to append */
    snapshot_open(&snapshot, writes.world, _i);
    size_t before = memory_used();
    for (size_t i = 0; i < COUNT_OF(edits); i++) ck_assert(writes_run(&writes, edits[i]));
    ck_assert_uint_lt(memory_used(), before + 100 * KIB);
    ck_assert(snapshot_step(&snapshot, SIZE_MAX));
    ck_assert(snapshot_is_right(&snapshot));
    snapshot_close(&snapshot);
    world_destroy(writes.world);
    buffer_fini(&written);
}

/* A reply that is still being sent has a reference, and then a write copies the string. */
TEST(a_reader_follows_a_string_into_its_copy)
{
    struct writes writes = { 0 };
    struct snapshot snapshot;
    writes_begin(&writes, 1);
    ck_assert(writes_run(&writes, "SETRANGE s 200000 x"));
    struct key key = keyspace_key(writes.world->keyspace, 0, BYTES("s"));
    struct shared *shared =
        entry_string_shared(keyspace_peek(writes.world->keyspace, &(struct access){ 0 }, &key));
    snapshot_open(&snapshot, writes.world, FORMAT_RDB);
    ck_assert(writes_run(&writes, "SETRANGE s 5 a"));
    shared_hold(shared);
    ck_assert(writes_run(&writes, "SETRANGE s 100000 b"));
    shared_drop(shared);
    ck_assert(writes_run(&writes, "DEL s"));
    ck_assert_uint_gt(snapshot_encoder_progress(snapshot.encoder).replaced_size, 200000);
    garbage_destroy(keyspace_garbage_take(writes.world->keyspace));
    ck_assert(snapshot_step(&snapshot, SIZE_MAX));
    ck_assert(snapshot_is_right(&snapshot));
    snapshot_close(&snapshot);
    world_destroy(writes.world);
    buffer_fini(&written);
}

/* Each string begins with random bytes, and the rest is zero. */
static const struct {
    size_t size, random_size, written_max;
} mixed_strings[] = {
    { 3 * MIB + 1, 0, 50 * KIB },
    { 3 * MIB, 512 * KIB, 600 * KIB },
    { 3 * MIB, 3 * MIB, 3 * MIB + 200 },
    { 100000, 100000, 100200 },
};

TEST_LOOP(a_long_string_is_compressed_if_that_makes_it_shorter, 0, COUNT_OF(mixed_strings))
{
    struct writes writes = { 0 };
    writes_begin(&writes, 1);
    char *text = memory_alloc_zero(mixed_strings[_i].size);
    for (size_t i = 0; i < mixed_strings[_i].random_size; i++)
        text[i] = (char)prng_next(&writes.prng);
    put_string(writes.world, bytes_of(text, mixed_strings[_i].size));
    memory_free(text);
    struct snapshot snapshot = {
        .wanted = mark_of_all(writes.world->keyspace, true),
        .options = { .version = SNAPSHOT_VERSION,
                     .server_version = "9.1.2",
                     .has_keys = true,
                     .is_compressed = true },
    };
    snapshot.encoder = snapshot_encoder_create(writes.world->keyspace, &snapshot.options,
                                               &writes.world->clock.wall_ms);
    ck_assert(snapshot_step(&snapshot, SIZE_MAX));
    ck_assert_uint_le(written.size, mixed_strings[_i].written_max);
    ck_assert(snapshot_is_right(&snapshot));
    snapshot_close(&snapshot);
    ck_assert_uint_eq(memory_waiting(MEMORY_SNAPSHOTS), 0);
    world_destroy(writes.world);
    buffer_fini(&written);
}

/* A reader keeps a document's text in pages of 8 KiB. Random edits seldom hit a page's border. */
TEST(a_json_edit_may_remove_a_comma_from_the_neighbouring_page)
{
    static const char *const edits[] = { "JSON.ARRPOP j $[1]", "JSON.ARRPOP j $[1] 0",
                                         "JSON.ARRAPPEND j $[1] 3", "JSON.SET j $[1][0] 44" };
    struct writes writes = { 0 };
    struct buffer line = { 0 };
    writes_begin(&writes, 1);
    for (int width = 8180; width < 8192; width++) {
        for (size_t i = 0; i < COUNT_OF(edits); i++) {
            struct snapshot snapshot;
            buffer_clear(&line);
            buffer_printf(&line, "JSON.SET j $ '[\"%0*d\",[1,2],\"%020000d\"]'", width, 0, 0);
            buffer_append_byte(&line, '\0');
            ck_assert(writes_run(&writes, line.data));
            snapshot_open(&snapshot, writes.world, FORMAT_RDB);
            ck_assert(writes_run(&writes, edits[i]));
            ck_assert(snapshot_step(&snapshot, SIZE_MAX));
            ck_assert_msg(snapshot_is_right(&snapshot), "%s after %d bytes", edits[i], width);
            snapshot_close(&snapshot);
        }
    }
    world_destroy(writes.world);
    buffer_fini(&line);
    buffer_fini(&written);
}
