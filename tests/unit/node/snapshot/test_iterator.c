/* Snapshot iterators under random writes: each returns the values of its point in time.
 *
 *     unit_node node/snapshot/test_iterator.c [SEEDS [FIRST]]
 *
 * Streams are compared as DUMP prints them, so that a consumer's last-seen time counts as well.
 * Other collections are compared as the commands that rebuild them, one for each element. */
#include "base/number_map.h"
#include "commands/commands.h"
#include "lib/unit.h"
#include "persist/entry_commands.h"
#include "types/string_reader.h"
#include "unit/engine/runner.h"
#include "unit/node/snapshot/random_writes.h"
#include <stdlib.h>
#include <strings.h>

#define STEPS         2500
#define ITERATORS_MAX 3

static uint64_t seed_count = USUAL_SEEDS, seed_first = 1;

static void read_arguments(void)
{
    if (unit_argument(0) != NULL) seed_count = strtoull(unit_argument(0), NULL, 10);
    if (unit_argument(1) != NULL) seed_first = strtoull(unit_argument(1), NULL, 10);
}

TEST_FIXTURE(read_arguments, NULL);

/* ---- What an iterator must return ---- */

struct witness {
    struct snapshot_iterator_encoder encoder;
    struct snapshot_iterator *iterator; /* the iterator under test; NULL: none is open */
    /* The keys that the iterator has yet to return: maps each key's hash to its value's hash. */
    struct number_map wanted;
    unsigned pieces_left;
    size_t mistakes;
    size_t pieces;
    uint64_t keys_early;
};

static uint64_t mark_of_key(const struct snapshot_iterator_key *key)
{
    return hash_bytes(&(struct hash_key){ { key->db, key->slot } }, entry_key(key->entry));
}

/* The order of the commands counts, except for a hash or a set. */
static void *mark_of_commands(const struct snapshot_iterator_key *key)
{
    enum value_type type = entry_type(key->entry);
    struct entry_commands *cursor = entry_commands_create_with(key->entry, key->reader, 1);
    struct buffer command = { 0 };
    uint64_t mark = 0;
    for (uint64_t i = 0; entry_commands_next(cursor, &command); i++) {
        struct hash_key place = { { type == VALUE_HASH || type == VALUE_SET ? 0 : i, 0 } };
        mark += hash_bytes(&place, buffer_bytes(&command));
        buffer_clear(&command);
    }
    entry_commands_destroy(cursor);
    buffer_fini(&command);
    return (void *)(uintptr_t)(mark | 1);
}

/* A string has other commands if it comes from a reader, so its bytes are compared. */
static void *mark_of_string(const struct snapshot_iterator_key *key)
{
    struct scratch scratch;
    struct buffer text = { 0 };
    if (key->reader == NULL) buffer_append(&text, entry_string(key->entry, &scratch));
    while (key->reader != NULL && key->reader->left > 0)
        buffer_append(&text, string_reader_next(key->reader));
    struct hash_key expiry = { { (uint64_t)entry_expiry_ms(key->entry), 0 } };
    uint64_t mark = hash_bytes(&expiry, buffer_bytes(&text));
    buffer_fini(&text);
    return (void *)(uintptr_t)(mark | 1);
}

static void *mark_of_value(const struct snapshot_iterator_key *key)
{
    const struct entry *entry = key->entry;
    if (entry_type(entry) == VALUE_STRING) return mark_of_string(key);
    if (entry_type(entry) != VALUE_STREAM) return mark_of_commands(key);
    struct buffer dump = { 0 };
    ensure(dump_write(entry, false, &dump) == ERR_NONE);
    struct hash_key expiry = { { (uint64_t)entry_expiry_ms(entry), 0 } };
    uint64_t mark = hash_bytes(&expiry, bytes_from(buffer_bytes(&dump), dump.size - 8));
    buffer_fini(&dump);
    return (void *)(uintptr_t)(mark | 1);
}

static size_t see_key(struct snapshot_iterator_encoder *encoder,
                      const struct snapshot_iterator_key *key)
{
    struct witness *witness = CONTAINER_OF(encoder, struct witness, encoder);
    witness->mistakes += number_map_find(&witness->wanted, mark_of_key(key)) != mark_of_value(key);
    number_map_remove(&witness->wanted, mark_of_key(key));
    return 20;
}

static bool see_piece(struct snapshot_iterator_encoder *encoder,
                      const struct snapshot_iterator_key *key, bool is_first)
{
    struct witness *witness = CONTAINER_OF(encoder, struct witness, encoder);
    witness->mistakes += is_first != (witness->pieces_left == 0);
    if (is_first) witness->pieces_left = 1 + (unsigned)(mark_of_key(key) % 12);
    witness->pieces++;
    if (--witness->pieces_left > 0) return false;
    see_key(encoder, key);
    return true;
}

static void witness_open(struct witness *witness, struct writes *writes, bool misses_changes)
{
    struct keyspace *keyspace = writes->world->keyspace;
    uint8_t slots[SLOT_COUNT / 8];
    memset(slots, 0xff, sizeof(slots));
    bool is_part = keyspace_is_clustered(keyspace) && writes_draw(writes, 2);
    uint32_t without = writes_slot_of_tag(writes_draw(writes, WRITTEN_TAGS));
    slots[without / 8] ^= (uint8_t)(1 << without % 8);

    struct keyspace_walk walk = { 0 };
    for (const struct entry *entry; (entry = keyspace_walk_next(keyspace, &walk)) != NULL;) {
        struct snapshot_iterator_key key = { walk.db, walk.slot, entry, NULL };
        if (is_part && walk.slot == without) continue;
        number_map_put(&witness->wanted, mark_of_key(&key), mark_of_value(&key));
    }
    witness->encoder.key = see_key;
    witness->encoder.piece = writes_draw(writes, 4) > 0 ? see_piece : NULL;
    struct snapshot_iterator_options options = { &witness->encoder, is_part ? slots : NULL,
                                                 misses_changes };
    witness->iterator = snapshot_iterator_open(keyspace, &options);
    witness->mistakes +=
        snapshot_iterator_progress(witness->iterator).keys != witness->wanted.count;
}

static void witness_close(struct witness *witness)
{
    if (witness->iterator == NULL) return;
    witness->keys_early += snapshot_iterator_progress(witness->iterator).keys_early;
    snapshot_iterator_drop(witness->iterator);
    number_map_fini(&witness->wanted);
    witness->wanted = (struct number_map){ 0 };
    witness->iterator = NULL;
    witness->pieces_left = 0;
}

/* Randomly opens, advances or closes a snapshot iterator; most advances read as little as possible.
 * Iterators are short-lived, since only the first write to a bucket can show that a command
 * bypasses them. */
static void witness_step(struct witness *witness, struct writes *writes, bool misses_changes)
{
    unsigned lot = writes_draw(writes, 200);
    if (witness->iterator == NULL) {
        if (lot < 40) witness_open(witness, writes, misses_changes);
    } else if (lot == 0) {
        witness_close(witness);
    } else if (lot < 100 && snapshot_iterator_read(witness->iterator, lot < 4 ? SIZE_MAX : 1)) {
        witness->mistakes += witness->wanted.count;
        witness_close(witness);
    }
}

/* ---- Histories ---- */

struct outcome {
    size_t mistakes, pieces;
    uint64_t keys_early;
};

static struct outcome history(struct writes *writes, uint64_t seed, bool misses_changes)
{
    struct witness witnesses[ITERATORS_MAX] = { 0 };
    struct outcome outcome = { 0 };
    writes_begin(writes, seed);
    for (unsigned step = 0; step < STEPS; step++) {
        writes_step(writes);
        for (size_t i = 0; i < ITERATORS_MAX; i++)
            witness_step(&witnesses[i], writes, misses_changes);
    }
    for (size_t i = 0; i < ITERATORS_MAX; i++) {
        witness_close(&witnesses[i]);
        outcome.mistakes += witnesses[i].mistakes;
        outcome.pieces += witnesses[i].pieces;
        outcome.keys_early += witnesses[i].keys_early;
    }
    world_destroy(writes->world);
    return outcome;
}

/* Whether the test covers this command: it has a request template for it, and such a request has
 * changed the data. For the commands in `sweeping_forms` the template is enough. */
static bool is_proved(const struct writes *writes, const char *name)
{
    size_t size = strlen(name);
    for (size_t i = 0; i < COUNT_OF(sweeping_forms); i++)
        if (strncasecmp(sweeping_forms[i], name, size) == 0) return true;
    for (size_t i = 0; i < COUNT_OF(write_forms); i++)
        if (writes->has_changed[i] && strncasecmp(write_forms[i], name, size) == 0 &&
            write_forms[i][size] == ' ')
            return true;
    return false;
}

static void check_all_writers_are_proved(const struct writes *writes)
{
    struct world *world = world_create();
    commands_register(world->engine);
    world_ask(world, "COMMAND LIST FILTERBY ACLCAT write");
    size_t count = 0;
    char *rest = world->text.data;
    for (char *name; (name = strsep(&rest, "\r\n")) != NULL;) {
        /* Skip the reply's RESP headers, and FUNCTION commands, which write no keys. */
        if (*name < 'a' || strncmp(name, "function", 8) == 0) continue;
        char *bar = strchr(name, '|');
        if (bar != NULL) *bar = ' ';
        ck_assert_msg(is_proved(writes, name), "%s has changed nothing: see write_forms", name);
        count++;
    }
    ck_assert_uint_gt(count, 100);
    world_destroy(world);
}

TEST(an_iterator_returns_what_was_there_whatever_is_written_meanwhile)
{
    struct writes writes = { 0 };
    size_t pieces = 0;
    for (uint64_t seed = seed_first; seed < seed_first + seed_count; seed++) {
        struct outcome outcome = history(&writes, seed, false);
        ck_assert_msg(outcome.mistakes == 0, "seed %ju", (uintmax_t)seed);
        ck_assert_uint_gt(outcome.keys_early, 0);
        pieces += outcome.pieces;
    }
    ck_assert_uint_gt(pieces, 0);
}

/* Creates keys of all types, so that every write command has something to change. */
static void furnish(struct writes *writes)
{
    static const char *const forms[] = {
        "SET %s %n EX 100",
        "SETRANGE {0}s1 70000 x",
        "RPUSH %l 1 2 3 4 5 6 7 8 9",
        "SADD %e 1 2 3 4 5 6 7 8 9",
        "ZADD %z 1 1 2 2 3 3 4 4 5 5",
        "HSETEX %h EX 100 FIELDS 5 1 1 2 2 3 3 4 4 5 5",
        "PFADD %p 1",
        "BF.ADD %b 1",
        "JSON.SET %j $ '{\"a\":[20,true,\"s\",[]],\"o\":{\"m\":1}}'",
        "GEOADD %g 5 5 1 5 5 2 5 5 3 5 5 4 5 5 5",
        "XADD {0}x0 1-* f v",
        "XADD {0}x0 1-* f v",
        "XGROUP CREATE {0}x0 g 0",
        "XGROUP CREATE %x h 0",
        "XREADGROUP GROUP g c%n COUNT 1 STREAMS {0}x0 >",
    };
    writes_run(writes, "FLUSHALL");
    for (size_t i = 0; i < COUNT_OF(forms); i++) writes_run(writes, forms[i]);
}

TEST(no_command_bypasses_a_fresh_iterator)
{
    struct writes writes = { 0 };
    writes_begin(&writes, 1);
    for (size_t form = 0; form < COUNT_OF(write_forms); form++) {
        for (unsigned tries = 0, changes = 0; tries < 300 && changes < 8; tries++) {
            struct witness witness = { 0 };
            furnish(&writes);
            witness_open(&witness, &writes, false);
            writes.world->clock.wall_ms++;
            changes += writes_run(&writes, write_forms[form]);
            writes.has_changed[form] = changes > 0;
            ensure(snapshot_iterator_read(witness.iterator, SIZE_MAX));
            ck_assert_msg(witness.mistakes + witness.wanted.count == 0, "%s", write_forms[form]);
            witness_close(&witness);
        }
    }
    world_destroy(writes.world);
    check_all_writers_are_proved(&writes);
}

/* Resizes the table further than the random tests do: it halves and doubles ten times or more,
 * while a few keys stay unread by the iterator. */
TEST(a_table_may_shrink_to_nothing_and_grow_again_under_an_iterator)
{
    for (unsigned again = 0; again <= 60000; again += 60000) {
        struct writes writes = { 0 };
        struct witness witness = { 0 };
        struct access access = { 0 };
        writes_begin(&writes, 1);
        struct keyspace *keyspace = writes.world->keyspace;
        for (unsigned step = 0; step < 40000 + again; step++) {
            unsigned name = step < 40000 ? step % 20000 : step;
            struct key key = keyspace_key(keyspace, 0, bytes_of(&name, sizeof(name)));
            if (step == 20000) witness_open(&witness, &writes, false);
            if (step / 20000 != 1)
                keyspace_put_integer(keyspace, &access, &key, step);
            else if (name % 2000 != 0)
                keyspace_delete(keyspace, &access, &key);
        }
        ck_assert(snapshot_iterator_read(witness.iterator, SIZE_MAX));
        ck_assert_uint_eq(witness.mistakes + witness.wanted.count, 0);
        witness_close(&witness);
        world_destroy(writes.world);
    }
}

TEST(an_iterator_that_misses_changes_is_detected)
{
    struct writes writes = { 0 };
    ck_assert_uint_gt(history(&writes, 1, true).mistakes, 0);
}

TEST(snapshot_iterators_leave_nothing_behind)
{
    struct writes writes = { 0 };
    history(&writes, 2, false); /* a first run makes the allocations that happen once per process */
    size_t before = memory_used();
    history(&writes, 2, false);
    ck_assert_uint_eq(memory_used(), before);
    ck_assert_uint_eq(memory_waiting(MEMORY_GARBAGE), 0);
}
