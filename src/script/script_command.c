/* The SCRIPT command: manages the script cache, and kills the running script. */
#include "script/internal.h"

static void script_load(struct call *call)
{
    struct scripts *scripts = call_scripts(call);
    char digest[DIGEST_SIZE + 1];
    script_digest(call_arg(call, 2), digest);
    struct script *script = cache_find(&scripts->cache, bytes_of(digest, DIGEST_SIZE));
    if (script == NULL) script = script_make(call, call_arg(call, 2), digest, true);
    if (script == NULL) return;
    cache_keep(&scripts->cache, script);
    reply_bytes(call, bytes_of(digest, DIGEST_SIZE));
}

static void script_exists(struct call *call)
{
    reply_array(call, call->argc - 2);
    for (uint32_t i = 2; i < call->argc; i++)
        reply_integer(call, cache_find(&call_scripts(call)->cache, call_arg(call, i)) != NULL);
}

static void script_show(struct call *call)
{
    const struct script *script = cache_find(&call_scripts(call)->cache, call_arg(call, 2));
    if (script == NULL)
        reply_error(call, "NOSCRIPT No matching script.");
    else
        reply_bytes(call, bytes_of(script->text, script->size));
}

/* SCRIPT FLUSH also destroys the interpreter, and so any state that scripts left in it. */
static void script_flush(struct call *call)
{
    struct scripts *scripts = call_scripts(call);
    bool is_known =
        call->argc == 2 ||
        (call->argc == 3 && (call_arg_is(call, 2, "async") || call_arg_is(call, 2, "sync")));
    if (!is_known) {
        reply_error(call, "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        return;
    }
    cache_clear(&scripts->cache);
    interpreter_stop(&scripts->eval);
    reply_ok(call);
}

static void script_debug(struct call *call)
{
    if (call_arg_is(call, 2, "no"))
        reply_ok(call);
    else if (call_arg_is(call, 2, "yes") || call_arg_is(call, 2, "sync"))
        reply_error(call, "ERR This server has no debugger for scripts");
    else
        reply_error(call, "ERR Use SCRIPT DEBUG YES/SYNC/NO");
}

static void script_help(struct call *call)
{
    static const char *const lines[] = {
        "DEBUG (YES|SYNC|NO) [<engine>]",
        "    Set the debug mode. Only NO is supported: there is no script debugger.",
        "EXISTS <sha1> [<sha1> ...]",
        "    Return whether each script is in the script cache.",
        "FLUSH [ASYNC|SYNC]",
        "    Empty the script cache.",
        "KILL [FORCE]",
        "    Kill the running script. Without FORCE, only if it has not written anything.",
        "LOAD <script>",
        "    Load a script into the cache without running it.",
        "SHOW <sha1>",
        "    Return the source of a cached script.",
        NULL,
    };
    reply_help(call, lines);
}

/* clang-format off */
static const struct command script_subcommands[] = {
    { .name = "debug", .run = script_debug, .arity = -3, .flags = CMD_NO_SCRIPT,
      .acl = ACL_SCRIPTING,
      .group = GROUP_SCRIPTING, .args = "mode(YES|SYNC|NO) [engine@9.1.0]", .since = "3.2.0",
      .complexity = "O(1)", .summary = "Sets the debug mode of server-side Lua scripts." },
    { .name = "exists", .run = script_exists, .arity = -3, .flags = CMD_NO_SCRIPT | CMD_STALE,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .args = "sha1...", .since = "2.6.0",
      .complexity = "O(N) with N being the number of scripts to check (so checking a single script "
                    "is an O(1) operation).",
      .tips = "request_policy:all_shards response_policy:agg_logical_and",
      .summary = "Determines whether server-side Lua scripts exist in the script cache." },
    { .name = "flush", .run = script_flush, .arity = -2, .flags = CMD_NO_SCRIPT | CMD_STALE,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .args = "[flush-type(ASYNC|SYNC)@6.2.0]",
      .since = "2.6.0", .complexity = "O(N) with N being the number of scripts in cache",
      .tips = "request_policy:all_nodes response_policy:all_succeeded",
      .history = "6.2.0 Added the `ASYNC` and `SYNC` flushing mode modifiers.",
      .summary = "Removes all server-side Lua scripts from the script cache." },
    { .name = "help", .run = script_help, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .since = "5.0.0", .complexity = "O(1)",
      .summary = "Returns helpful text about the different subcommands." },
    { .name = "kill", .run = script_kill, .arity = -2, .args = "[FORCE]",
      .flags = CMD_NO_SCRIPT | CMD_ALLOW_BUSY, .acl = ACL_SCRIPTING,
      .group = GROUP_SCRIPTING, .since = "2.6.0", .complexity = "O(1)",
      .tips = "request_policy:all_shards response_policy:one_succeeded",
      .summary = "Terminates a server-side Lua script during execution.",
      .more = "`FORCE` also ends a script that has written. Its writes are undone if a replica can "
          "take over." },
    { .name = "load", .run = script_load, .arity = 3, .flags = CMD_NO_SCRIPT | CMD_STALE,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .args = "script", .since = "2.6.0",
      .complexity = "O(N) with N being the length in bytes of the script body.",
      .tips = "request_policy:all_nodes response_policy:all_succeeded",
      .summary = "Loads a server-side Lua script to the script cache." },
    { .name = "show", .run = script_show, .arity = 3, .flags = CMD_NO_SCRIPT | CMD_STALE,
      .acl = ACL_SCRIPTING,
      .group = GROUP_SCRIPTING, .args = "sha1", .since = "8.0.0", .complexity = "O(1).",
      .summary = "Show server-side Lua script in the script cache." },
    { 0 },
};

const struct command script_rows[] = {
    { .name = "script", .arity = -2, .group = GROUP_SCRIPTING, .since = "2.6.0",
      .complexity = "Depends on subcommand.", .subcommands = script_subcommands,
      .summary = "A container for Lua scripts management commands." },
    { 0 },
};
/* clang-format on */
