/* Writes to keys of types that Redis has and Eir lacks, as they arrive from a primary or an AOF. */
#include "commands/rows.h"
#include "engine/call.h"

static void unsupported(struct call *call)
{
    call_note_redis_write(call);
    if (engine_settings(call->engine)->skips_unsupported) {
        reply_ok(call);
        return;
    }
    reply_error(call, "ERR the type of this key is not supported; see skip-unsupported-keys");
}

/* clang-format off */
const struct command unsupported_commands[] = {
    { .name = "vadd", .run = unsupported, .arity = -2, .flags = CMD_WRITE, .keys = KEY_AT(1) },
    { 0 },
};
/* clang-format on */
