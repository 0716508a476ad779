/* Fuzzes the payloads and options of Bloom filters. The input is RESP; its size chooses whose forms
 * the commands have. The last argument of RESTORE gets no check of its sum.
 *
 * After each command, a replica must hold the same keys, and each filter must survive the forms
 * that Eir writes: whatever a client can create must load again. */
#include "commands/commands.h"
#include "persist/dump.h"
#include "persist/entry_commands.h"
#include "types/bloom.h"
#include "unit/engine/world.h"

#define SIZE_FUZZED_MAX     (32 * KIB)
#define COMMANDS_FUZZED_MAX 12

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct pair {
    struct world *primary, *replica;
    struct session *stream;
};

static void replay(struct pair *pair, struct bytes commands)
{
    struct request_parser parser = { 0 };
    struct request request;
    const struct request_limits limits = { .bulk_size_max = (int64_t)commands.size };
    request_init(&request);
    for (; commands.size > 0; commands = bytes_from(commands, request.consumed)) {
        ensure(request_parse(&parser, commands, &limits, &request) == REQUEST_READY);
        engine_execute(pair->replica->engine, pair->stream, request.argv, request.argc);
    }
    ensure(engine_counters(pair->replica->engine)->error_replies == 0);
    request_parser_fini(&parser);
    request_fini(&request);
}

static void check_same(struct keyspace *keyspace, const struct key *key, struct bytes payload)
{
    struct buffer theirs = { 0 };
    const struct entry *entry = keyspace_peek(keyspace, &(struct access){ 0 }, key);
    ensure(entry != NULL);
    ensure(dump_write(entry, true, &theirs) == ERR_NONE);
    ensure(bytes_equal(buffer_bytes(&theirs), payload));
    buffer_fini(&theirs);
}

static void check_key(struct pair *pair, const struct entry *entry)
{
    struct keyspace *copy = pair->replica->keyspace;
    struct key key = keyspace_key(copy, 0, entry_key(entry));
    struct access access = { 0 };
    struct buffer payload = { 0 }, commands = { 0 };
    ensure(dump_write(entry, true, &payload) == ERR_NONE);
    check_same(copy, &key, buffer_bytes(&payload));
    ensure(dump_restore(copy, &access, &key, buffer_bytes(&payload), PUT_PLAIN, NULL) == ERR_NONE);
    check_same(copy, &key, buffer_bytes(&payload));
    ensure(keyspace_delete(copy, &access, &key));
    entry_commands_write(entry, &commands);
    replay(pair, buffer_bytes(&commands));
    check_same(copy, &key, buffer_bytes(&payload));
    buffer_fini(&payload);
    buffer_fini(&commands);
}

static void run(struct pair *pair, struct bytes command, const struct request *request)
{
    struct world *primary = pair->primary;
    bool is_restore = request->argc == 4 && bytes_is_word(request->argv[0], "restore") &&
                      bytes_is_word(request->argv[2], "0");
    if (!is_restore && !bytes_starts_with(request->argv[0], BYTES("BF."))) return;
    world_feed(primary, primary->me, command);
    output_consume(&primary->me->output, primary->me->output.size);
    for (size_t i = 0; i < engine_propagation_count(primary->engine); i++)
        replay(pair, engine_propagation_at(primary->engine, i).command);
    engine_propagation_clear(primary->engine);
    struct keyspace_walk walk = { 0 };
    for (const struct entry *entry; (entry = keyspace_walk_next(primary->keyspace, &walk)) != NULL;)
        if (entry_type(entry) == VALUE_BLOOM) check_key(pair, entry);
}

/* The replica's options differ from the primary's in all that could matter. */
static struct world *world_of(enum bloom_kind kind, bool is_replica)
{
    struct world *world = world_create();
    struct value_rules rules = value_rules_preset;
    rules.bloom.kind = kind;
    rules.bloom.size_max = is_replica ? 1 : SIZE_FUZZED_MAX;
    for (size_t i = 0; i < BLOOM_KIND_COUNT && is_replica; i++)
        rules.bloom.defaults[i] = (struct bloom_parameters){ 7, 0.2, 0.5, 5 };
    keyspace_set_value_rules(world->keyspace, &rules);
    engine_settings(world->engine)->dump_is_unchecked = true;
    commands_register(world->engine);
    return world;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pair pair = { world_of(size % 2, false), world_of(1 - size % 2, true), NULL };
    const struct request_limits limits = { .bulk_size_max = 64 * KIB };
    struct request_parser parser = { 0 };
    struct request request;
    struct bytes input = bytes_of(data, size);
    pair.stream = world_session_of(pair.replica, SESSION_PRIMARY);
    engine_begin(pair.replica->engine, pair.replica->clock);
    request_init(&request);
    for (int i = 0; i < COMMANDS_FUZZED_MAX && input.size > 0; i++) {
        if (request_parse(&parser, input, &limits, &request) != REQUEST_READY) break;
        if (request.argc > 0) run(&pair, bytes_of(input.data, request.consumed), &request);
        input = bytes_from(input, request.consumed);
    }
    request_parser_fini(&parser);
    request_fini(&request);
    world_destroy(pair.primary);
    world_destroy(pair.replica);
    ensure(bloom_totals_read(BLOOM_REDIS).count == 0);
    ensure(bloom_totals_read(BLOOM_VALKEY).count == 0);
    return 0;
}
