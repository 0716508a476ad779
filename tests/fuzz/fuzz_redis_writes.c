/* Fuzzes the forms of commands that only a Redis primary sends: none that fails changes anything.
 * The first byte says whether keys of unsupported types are skipped. */
#include "commands/commands.h"
#include "persist/aof/foreign.h"
#include "unit/engine/world.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Whether the fuzzer runs this command. Commands such as SETRANGE are left out: no size limit
 * applies to a replication stream, so they would only waste time. */
static bool is_fuzzed(const struct request *request)
{
    static const char *const names[] = { "bitop",  "copy",        "delex",       "hpexpireat",
                                         "hset",   "hsetex",      "increx",      "move",
                                         "msetex", "rename",      "renamenx",    "set",
                                         "zadd",   "zinterstore", "zunionstore", "lmovem",
                                         "rpush" };
    for (size_t i = 0; i < COUNT_OF(names); i++)
        if (bytes_is_word(request->argv[0], names[i])) return true;
    struct foreign_write write;
    return aof_foreign_write(request->argv, request->argc, &write);
}

static void run(struct world *world, struct session *primary, const struct request *request)
{
    uint64_t errors = engine_counters(world->engine)->error_replies;
    uint64_t dirty = keyspace_dirty(world->keyspace);
    engine_execute(world->engine, primary, request->argv, request->argc);
    if (engine_counters(world->engine)->error_replies > errors)
        ensure(keyspace_dirty(world->keyspace) == dirty);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) return 0;
    struct world *world = world_create();
    commands_register(world->engine);
    engine_settings(world->engine)->skips_unsupported = data[0] % 2 == 1;
    struct session *primary = world_session_of(world, SESSION_PRIMARY);
    const struct request_limits limits = { .bulk_size_max = 64 * KIB };
    struct request_parser parser = { 0 };
    struct request request;
    request_init(&request);
    engine_begin(world->engine, world->clock);
    for (struct bytes input = bytes_of(data + 1, size - 1); input.size > 0;) {
        enum request_result result = request_parse(&parser, input, &limits, &request);
        if (result != REQUEST_READY && result != REQUEST_SKIP) break;
        input = bytes_from(input, request.consumed);
        if (result == REQUEST_READY && is_fuzzed(&request)) run(world, primary, &request);
    }
    request_fini(&request);
    request_parser_fini(&parser);
    world_destroy(world);
    return 0;
}
