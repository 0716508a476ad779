/* A fixture for fuzzers: an engine with Lua scripting and one client. */
#ifndef EIR_TESTS_FUZZ_SCRIPTED_H
#define EIR_TESTS_FUZZ_SCRIPTED_H

#include "base/ensure.h"
#include "commands/commands.h"
#include "engine/call.h"
#include "resp/read.h"
#include "script/scripts.h"
#include <stdlib.h>

struct scripted {
    struct keyspace *keyspace;
    struct engine *engine;
    struct scripts *scripts;
    struct session *session;
    struct buffer reply;
};

/* A clock that advances a second per call, so that a function library which loops reaches its
 * deadline at once. */
static uint64_t fast_ticks(void)
{
    static uint64_t ticks;
    return ticks += 1000000000;
}

static struct scripted *scripted_world(void);

/* Frees everything at exit: tables use tagged pointers, which a leak checker cannot follow. */
static void scripted_end(void)
{
    struct scripted *world = scripted_world();
    scripts_destroy(world->scripts);
    engine_destroy(world->engine);
    garbage_destroy(keyspace_garbage_take(world->keyspace));
    keyspace_destroy(world->keyspace);
}

/* Returns the keyspace, engine and Lua interpreter. All fuzz inputs share them, because creating an
 * interpreter takes longer than running one input. */
static struct scripted *scripted_world(void)
{
    static struct scripted world;
    if (world.engine != NULL) return &world;
    world.keyspace = keyspace_create(&(struct keyspace_options){ .database_count = 1 });
    world.engine = engine_create(&(struct engine_options){
        .keyspace = world.keyspace,
        .settings = { .database_count = 1, .bulk_size_max = MIB, .dump_is_unchecked = true },
        .ticks = fast_ticks,
    });
    ensure(atexit(scripted_end) == 0);
    commands_register(world.engine);
    world.scripts = scripts_create(world.engine, (struct hash_key){ { 1, 2 } }, fast_ticks);
    scripts_limit_memory(world.scripts, MIB, 0, 0);
    world.session =
        session_create(world.engine, &(struct session_options){ .kind = SESSION_CLIENT }, 0);
    return &world;
}

/* Runs a command and returns its reply, which must be exactly one RESP value. It is borrowed until
 * the next call. */
static struct bytes scripted_ask(struct scripted *world, const struct bytes *argv, uint32_t argc)
{
    struct output *output = &world->session->output;
    size_t consumed;
    engine_execute(world->engine, world->session, argv, argc);
    buffer_clear(&world->reply);
    output_copy(output, &world->reply);
    output_consume(output, output->size);
    ensure(resp_skip(buffer_bytes(&world->reply), &consumed) == RESP_READY);
    ensure(consumed == world->reply.size);
    return buffer_bytes(&world->reply);
}

#define ASK(world, ...)                                                                            \
    scripted_ask(world, (struct bytes[]){ __VA_ARGS__ },                                           \
                 COUNT_OF(((struct bytes[]){ __VA_ARGS__ })))

#endif
