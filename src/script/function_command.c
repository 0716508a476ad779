/* The FUNCTION command: changes and lists function libraries. A change is replicated verbatim. */
#include "script/internal.h"

#include "base/glob.h"
#include "base/text.h"
#include "persist/dump.h"

/* --- changes ------------------------------------------------------------------------------- */

/* A change of a function library counts towards the save points, like a change of a key. */
static void note_change(struct call *call)
{
    keyspace_dirty_add(call->keyspace, 1);
}

static bool is_diverted(struct call *call, struct library_command command)
{
    const struct scripts *scripts = call_scripts(call);
    return scripts->take_change != NULL && scripts->take_change(call, &command);
}

/* Loads function libraries. Returns false if the caller must not reply: loading has failed, or the
 * callback that shares libraries across the cluster (`take_change`) has taken over the command. */
static bool load(struct call *call, struct load_request *request)
{
    struct scripts *scripts = call_scripts(call);
    if (is_diverted(call,
                    (struct library_command){ request->policy, request->codes, request->count }))
        return false;
    request->was_accepted = call->session->kind != SESSION_CLIENT;
    if (!libraries_load(scripts, request)) {
        reply_error_bytes(call, buffer_bytes(&scripts->error), true);
        return false;
    }
    note_change(call);
    return true;
}

static void function_load(struct call *call)
{
    struct bytes code = text_skip_bom(call->argv[call->argc - 1]);
    struct load_request request = { &code, 1, LIBRARIES_LOAD };
    for (uint32_t i = 2; i < call->argc - 1; i++) {
        struct bytes word = call_arg(call, i);
        if (!bytes_is_word(word, "replace")) {
            reply_error_format(call, "ERR Unknown option given: %.*s", (int)word.size, word.data);
            return;
        }
        request.policy = LIBRARIES_LOAD_REPLACE;
    }
    if (!load(call, &request)) return;
    /* If the library's code began with a byte-order mark, replicate it as it is stored: without the
     * mark, which Valkey and earlier releases of Eir refuse. */
    if (code.size < call->argv[call->argc - 1].size) {
        struct bytes argv[] = { BYTES("FUNCTION"), BYTES("LOAD"), BYTES("REPLACE"), code };
        call_propagate(call, COUNT_OF(argv), argv);
    }
    struct list_link *newest = call_scripts(call)->libraries.all.head.previous;
    reply_bytes(call, CONTAINER_OF(newest, struct library, link)->name);
}

static bool read_policy(struct call *call, struct load_request *request)
{
    if (call->argc > 4) {
        reply_subcommand_error(call);
        return false;
    }
    if (call->argc == 3 || call_arg_is(call, 3, "append")) {
        request->policy = LIBRARIES_APPEND;
    } else if (call_arg_is(call, 3, "replace")) {
        request->policy = LIBRARIES_REPLACE;
    } else if (call_arg_is(call, 3, "flush")) {
        request->policy = LIBRARIES_FLUSH;
    } else {
        reply_error(call, "ERR Wrong restore policy given, value should be either FLUSH, APPEND "
                          "or REPLACE.");
        return false;
    }
    return true;
}

/* Replicates FUNCTION RESTORE with a payload that this node dumps anew, because replicas might
 * refuse the RDB version of the client's payload. */
static void propagate_restore(struct call *call, const struct dump_libraries *libraries)
{
    struct buffer payload = { 0 };
    dump_write_libraries_portable(libraries->codes, libraries->count, &payload);
    struct bytes argv[] = { BYTES("FUNCTION"), BYTES("RESTORE"), buffer_bytes(&payload),
                            call->argc > 3 ? call_arg(call, 3) : BYTES("APPEND") };
    call_propagate(call, COUNT_OF(argv), argv);
    buffer_fini(&payload);
}

static void function_restore(struct call *call)
{
    const struct engine_settings *settings = engine_settings(call->engine);
    struct bytes payload = call_arg(call, 2);
    struct load_request request = { 0 };
    if (!read_policy(call, &request)) return;
    bool is_relaxed = settings->dump_is_relaxed || call->session->kind != SESSION_CLIENT;
    enum dump_checksum checksum =
        dump_checksum_rule(settings->dump_is_unchecked, call_is_replayed(call));
    if (dump_verify(payload, is_relaxed, checksum)) {
        reply_error(call, "ERR DUMP payload version or checksum are wrong");
        return;
    }
    if (!dump_is_common(payload)) call_note_redis_write(call);
    struct dump_libraries read;
    size_t size_max =
        call->session->kind == SESSION_CLIENT ? call_scripts(call)->memory_max : SIZE_MAX;
    const char *error = dump_read_libraries(payload, size_max, &read);
    request.codes = read.codes;
    request.count = read.count;
    if (error != NULL) {
        reply_error_format(call, "ERR %s", error);
    } else if (load(call, &request)) {
        if (dump_version(payload) > SNAPSHOT_VERSION_OLD) propagate_restore(call, &read);
        reply_ok(call);
    }
    dump_libraries_fini(&read);
}

static void function_delete(struct call *call)
{
    if (is_diverted(call, (struct library_command){ LIBRARIES_DELETE, call->argv + 2, 1 })) return;
    if (!scripts_delete_library(call_scripts(call), call_arg(call, 2))) {
        reply_error(call, "ERR Library not found");
        return;
    }
    note_change(call);
    reply_ok(call);
}

static void function_flush(struct call *call)
{
    struct load_request nothing = { .policy = LIBRARIES_FLUSH };
    if (call->argc > 3)
        reply_subcommand_error(call);
    else if (call->argc == 3 && !call_arg_is(call, 2, "sync") && !call_arg_is(call, 2, "async"))
        reply_error(call, "ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
    else if (load(call, &nothing))
        reply_ok(call);
}

/* --- reports ------------------------------------------------------------------------------- */

static void function_dump(struct call *call)
{
    struct libraries *set = &call_scripts(call)->libraries;
    struct buffer payload = { 0 };
    dump_write_libraries(libraries_codes(set), table_count(set->by_name),
                         !engine_settings(call->engine)->dump_is_plain, &payload);
    reply_bytes(call, buffer_bytes(&payload));
    buffer_fini(&payload);
}

static void reply_function(struct call *call, const struct function *function)
{
    reply_map(call, 3);
    reply_text(call, "name");
    reply_bytes(call, function->name);
    reply_text(call, "description");
    if (function->description.data != NULL)
        reply_bytes(call, function->description);
    else
        reply_null(call);
    reply_text(call, "flags");
    uint32_t flags = function->flags & ((1U << SCRIPT_FLAGS_NAMED) - 1);
    resp_set(call->writer, (size_t)__builtin_popcount(flags));
    for (unsigned bit = 0; bit < SCRIPT_FLAGS_NAMED; bit++)
        if (flags & 1U << bit) reply_simple(call, script_flag_names[bit]);
}

static void reply_library(struct call *call, const struct library *library, bool has_code)
{
    reply_map(call, has_code ? 4 : 3);
    reply_text(call, "library_name");
    reply_bytes(call, library->name);
    reply_text(call, "engine");
    reply_text(call, "LUA");
    reply_text(call, "functions");
    reply_array(call, library->function_count);
    LIST_EACH(&library->functions, struct function, function, link)
    {
        reply_function(call, function);
    }
    if (!has_code) return;
    reply_text(call, "library_code");
    reply_bytes(call, library->code);
}

static void reply_libraries(struct call *call, struct bytes pattern, bool has_code)
{
    const struct list *all = &call_scripts(call)->libraries.all;
    size_t count = 0;
    LIST_EACH(all, struct library, library, link)
    {
        count += glob_matches_nocase(pattern, library->name);
    }
    reply_array(call, count);
    LIST_EACH(all, struct library, library, link)
    {
        if (glob_matches_nocase(pattern, library->name)) reply_library(call, library, has_code);
    }
}

static void function_list(struct call *call)
{
    bool has_code = false;
    uint32_t pattern_at = 0;
    for (uint32_t i = 2; i < call->argc; i++) {
        struct bytes word = call_arg(call, i);
        if (!has_code && bytes_is_word(word, "withcode")) {
            has_code = true;
        } else if (pattern_at == 0 && bytes_is_word(word, "libraryname")) {
            pattern_at = ++i;
            if (i < call->argc) continue;
            reply_error(call, "ERR library name argument was not given");
            return;
        } else {
            reply_error_format(call, "ERR Unknown argument %.*s", (int)word.size, word.data);
            return;
        }
    }
    reply_libraries(call, pattern_at > 0 ? call_arg(call, pattern_at) : BYTES("*"), has_code);
}

static void function_stats(struct call *call)
{
    reply_map(call, 2);
    reply_text(call, "running_script");
    function_reply_running(call);
    reply_text(call, "engines");
    reply_map(call, 1);
    reply_text(call, "LUA");
    reply_map(call, 2);
    reply_text(call, "libraries_count");
    reply_integer(call, (int64_t)table_count(call_scripts(call)->libraries.by_name));
    reply_text(call, "functions_count");
    reply_integer(call, (int64_t)table_count(call_scripts(call)->libraries.functions));
}

static void function_help(struct call *call)
{
    static const char *const lines[] = {
        "LOAD [REPLACE] <FUNCTION CODE>",
        "    Create a new library with the given library name and code.",
        "DELETE <LIBRARY NAME>",
        "    Delete the given library.",
        "LIST [LIBRARYNAME PATTERN] [WITHCODE]",
        "    Return general information on all the libraries:",
        "    * Library name",
        "    * The engine used to run the Library",
        "    * Functions list",
        "    * Library code (if WITHCODE is given)",
        "    It also possible to get only function that matches a pattern using LIBRARYNAME "
        "argument.",
        "STATS",
        "    Return information about the current function running:",
        "    * Function name",
        "    * Command used to run the function",
        "    * Duration in MS that the function is running",
        "    If no function is running, return nil",
        "    In addition, returns a list of available engines.",
        "KILL",
        "    Kill the current running function.",
        "FLUSH [ASYNC|SYNC]",
        "    Delete all the libraries.",
        "    When called without the optional mode argument, the behavior is determined by the",
        "    lazyfree-lazy-user-flush configuration directive. Valid modes are:",
        "    * ASYNC: Asynchronously flush the libraries.",
        "    * SYNC: Synchronously flush the libraries.",
        "DUMP",
        "    Return a serialized payload representing the current libraries, can be restored "
        "using FUNCTION RESTORE command",
        "RESTORE <PAYLOAD> [FLUSH|APPEND|REPLACE]",
        "    Restore the libraries represented by the given payload, it is possible to give a "
        "restore policy to",
        "    control how to handle existing libraries (default APPEND):",
        "    * FLUSH: delete all existing libraries.",
        "    * APPEND: appends the restored libraries to the existing libraries. On collision, "
        "abort.",
        "    * REPLACE: appends the restored libraries to the existing libraries, On collision, "
        "replace the old",
        "      libraries with the new libraries (notice that even on this option there is a "
        "chance of failure",
        "      in case of functions name collision with another library).",
        NULL,
    };
    reply_help(call, lines);
}

/* clang-format off */
static const struct command function_subcommands[] = {
    { .name = "delete", .run = function_delete, .arity = 3, .flags = CMD_WRITE | CMD_NO_SCRIPT,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .args = "library-name", .since = "7.0.0",
      .complexity = "O(1)", .summary = "Deletes a library and its functions.",
      .tips = "request_policy:all_shards response_policy:all_succeeded" },
    { .name = "dump", .run = function_dump, .arity = 2, .flags = CMD_NO_SCRIPT,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .since = "7.0.0",
      .complexity = "O(N) where N is the number of functions",
      .summary = "Dumps all libraries into a serialized binary payload." },
    { .name = "flush", .run = function_flush, .arity = -2, .flags = CMD_WRITE | CMD_NO_SCRIPT,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .args = "[flush-type(ASYNC|SYNC)]",
      .since = "7.0.0", .complexity = "O(N) where N is the number of functions deleted",
      .summary = "Deletes all libraries and functions.",
      .tips = "request_policy:all_shards response_policy:all_succeeded" },
    { .name = "help", .run = function_help, .arity = 2, .flags = CMD_LOADING | CMD_STALE,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .since = "7.0.0", .complexity = "O(1)",
      .summary = "Returns helpful text about the different subcommands." },
    { .name = "kill", .run = function_kill, .arity = -2, .args = "[FORCE]",
      .flags = CMD_NO_SCRIPT | CMD_ALLOW_BUSY,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .since = "7.0.0", .complexity = "O(1)",
      .summary = "Terminates a function during execution.",
      .more = "`FORCE` also ends a function that has written. Its writes are undone if a replica "
          "can take over.",
      .tips = "request_policy:all_shards response_policy:one_succeeded" },
    { .name = "list", .run = function_list, .arity = -2, .flags = CMD_NO_SCRIPT,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING,
      .args = "[LIBRARYNAME=library-name-pattern] [WITHCODE]", .since = "7.0.0",
      .complexity = "O(N) where N is the number of functions",
      .summary = "Returns information about all libraries.",
      .tips = "nondeterministic_output_order" },
    { .name = "load", .run = function_load, .arity = -3,
      .flags = CMD_WRITE | CMD_DENY_OOM | CMD_NO_SCRIPT, .acl = ACL_SCRIPTING,
      .group = GROUP_SCRIPTING, .args = "[REPLACE] function-code", .since = "7.0.0",
      .complexity = "O(1) (considering compilation time is redundant)",
      .summary = "Creates a library.",
      .tips = "request_policy:all_shards response_policy:all_succeeded" },
    { .name = "restore", .run = function_restore, .arity = -3,
      .flags = CMD_WRITE | CMD_DENY_OOM | CMD_NO_SCRIPT, .acl = ACL_SCRIPTING,
      .group = GROUP_SCRIPTING, .args = "serialized-value [policy(FLUSH|APPEND|REPLACE)]",
      .since = "7.0.0", .complexity = "O(N) where N is the number of functions on the payload",
      .summary = "Restores all libraries from a payload.",
      .tips = "request_policy:all_shards response_policy:all_succeeded" },
    { .name = "stats", .run = function_stats, .arity = 2, .flags = CMD_NO_SCRIPT | CMD_ALLOW_BUSY,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .since = "7.0.0", .complexity = "O(1)",
      .summary = "Returns information about a function during execution.",
      .tips = "nondeterministic_output request_policy:all_shards response_policy:special" },
    { 0 },
};

const struct command function_rows[] = {
    { .name = "function", .arity = -2, .group = GROUP_SCRIPTING, .since = "7.0.0",
      .complexity = "Depends on subcommand.", .summary = "A container for function commands.",
      .subcommands = function_subcommands },
    { 0 },
};
/* clang-format on */
