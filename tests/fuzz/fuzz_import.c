/* Fuzzes the stream that the source of a slot migration sends: keys are created only in the
 * imported slots, and existing keys do not change. */
#include "commands/commands.h"
#include "engine/import.h"
#include "unit/engine/world.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void import_all(struct world *world, struct bytes input, const uint8_t *slots)
{
    struct session *applier = world_session_of(world, SESSION_PRIMARY);
    const struct request_limits limits = { .bulk_size_max = 64 * KIB };
    struct request_parser parser = { 0 };
    struct request request;
    struct buffer error = { 0 };
    request_init(&request);
    engine_begin(world->engine, world->clock);
    /* A real slot import ends at the first error; the fuzzer tries the rest of the input too. */
    while (input.size > 0) {
        enum request_result result = request_parse(&parser, input, &limits, &request);
        if (result != REQUEST_READY && result != REQUEST_SKIP) break;
        input = bytes_from(input, request.consumed);
        if (result == REQUEST_READY)
            (void)engine_import(world->engine, applier, &request, NULL, slots, &error);
        ensure(applier->blocked.reason == BLOCK_NONE);
    }
    buffer_fini(&error);
    request_fini(&request);
    request_parser_fini(&parser);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct world *world = world_create_with(true);
    commands_register(world->engine);
    unsigned imported = key_slot(BYTES("a"));
    uint8_t slots[SLOT_COUNT / 8] = { 0 };
    slots[imported / 8] = (uint8_t)(1 << imported % 8);
    engine_permit(world->engine)->verdicts[key_slot(BYTES("b"))] = SLOT_SERVED;
    ensure(strcmp(world_ask(world, "SET b mine"), "+OK\r\n") == 0);

    import_all(world, bytes_of(data, size), slots);

    ensure(strcmp(world_ask(world, "GET b"), "$4\r\nmine\r\n") == 0);
    ensure(strcmp(world_ask(world, "TTL b"), ":-1\r\n") == 0);
    for (uint32_t db = 0; db < keyspace_database_count(world->keyspace); db++)
        ensure(keyspace_count(world->keyspace, db) ==
               keyspace_slot_count(world->keyspace, db, imported) + (db == 0));
    world_destroy(world);
    return 0;
}
