/* Handles write commands, from a primary or an AOF, for data types that Redis has and Eir lacks. */
#include "commands/unsupported.h"

#include "persist/aof/foreign.h"

static bool skips(const struct call *call)
{
    return engine_settings(call->engine)->skips_unsupported;
}

bool unsupported_was_skipped(struct call *call)
{
    if (!call_is_replayed(call) || !skips(call)) return false;
    call_note_redis_write(call);
    return true;
}

void unsupported_overwrite(struct call *call, const struct key *key)
{
    if (keyspace_delete(call->keyspace, call->access, key))
        call_notify(call, NOTIFY_GENERIC, "del", key);
}

static void drop_key(struct call *call, const char *type, const struct key *key)
{
    call_note_unsupported(call, type, key);
    if (skips(call)) unsupported_overwrite(call, key);
}

static void answer(struct call *call, const char *type)
{
    call_note_redis_write(call);
    if (skips(call))
        reply_ok(call);
    else
        reply_error_format(call,
                           "ERR keys of type %s are not supported. To drop them, set "
                           "skip-unsupported-keys yes",
                           type);
}

void unsupported_write(struct call *call, const char *type, const struct key *key)
{
    ensure(call_is_replayed(call));
    drop_key(call, type, key);
    answer(call, type);
}

/* Whether the first argument of an unsupported module's command is the name of an existing key. If
 * so, there is no safe way to skip the command. Keeping the key is wrong if the module changed it,
 * and deleting it is wrong if the argument was not meant as a key. */
static bool names_our_key(struct call *call)
{
    struct key key = call_key(call, 1);
    return keyspace_find_to_change(call->keyspace, call->access, &key) != NULL;
}

static void run_foreign(struct call *call)
{
    struct foreign_write write;
    bool is_found = aof_foreign_write(call->argv, call->argc, &write);
    ensure(is_found);
    if (write.kind == FOREIGN_INDEX && aof_index_write_is_ours(call->argv[0])) {
        reply_ok(call);
    } else if (write.kind == FOREIGN_INDEX) {
        /* The node keeps the definition, or skips it even without skip-unsupported-keys. */
        call_note_redis_write(call);
        call_note_unsupported(call, write.type, NULL);
        reply_ok(call);
    } else if (write.kind == FOREIGN_MODULE && skips(call) && names_our_key(call)) {
        reply_error(call, "ERR a module may have changed a key of a supported type, which "
                          "skip-unsupported-keys does not cover");
    } else {
        for (uint32_t at = 1; at < call->argc; at += write.key_step) {
            struct key key = call_key(call, at);
            drop_key(call, write.type, &key);
        }
        answer(call, write.type);
    }
}

const struct command unsupported_command = {
    .name = "unsupported", .run = run_foreign, .arity = -1, .flags = CMD_WRITE
};

static bool is_foreign(const struct bytes *argv, uint32_t argc)
{
    struct foreign_write write;
    return aof_foreign_write(argv, argc, &write);
}

void unsupported_register(struct engine *engine)
{
    engine_register_fallback(engine, &unsupported_command, is_foreign);
}
