/* EVAL, EVALSHA, FCALL and their _RO variants: find or compile a script, check its flags, run
 * it. */
#include "script/internal.h"

#include "base/memory.h"
#include "base/number.h"

/* The time limit for compiling a script. It is enough for tens of megabytes of ordinary code. */
#define COMPILE_TIMEOUT_MS 2000

/* --- compiling --------------------------------------------------------------------------- */

struct compilation {
    struct bytes code;
    int function;
};

static int compile_in_lua(lua_State *lua)
{
    struct compilation *compilation = lua_touserdata(lua, 1);
    if (!interpreter_has_room(interpreter_of(lua), compilation->code.size))
        return luaL_error(lua, "not enough memory" MEMORY_HINT);
    if (!script_compile(lua, compilation->code, "@user_script")) return lua_error(lua);
    compilation->function = interpreter_keep(lua);
    return 0;
}

static bool compile(struct scripts *scripts, struct compilation *compilation)
{
    sandbox_start(&scripts->eval);
    script_begin_error(scripts, "ERR Error compiling script (new function): ");
    return script_prepare(&scripts->eval, compile_in_lua, compilation, COMPILE_TIMEOUT_MS);
}

/* Compiles and caches a script. On failure it returns NULL, and scripts->error says why. */
static struct script *make(struct scripts *scripts, struct bytes text, const char *digest,
                           bool is_kept)
{
    uint32_t flags;
    struct compilation compilation;
    buffer_clear(&scripts->error);
    if (!first_line_read(text, &flags, &compilation.code, &scripts->error) ||
        !compile(scripts, &compilation))
        return NULL;
    struct script *script = memory_alloc(sizeof(*script));
    *script = (struct script){ .text = bytes_copy_text(text),
                               .size = text.size,
                               .function = compilation.function,
                               .flags = flags,
                               .is_kept = is_kept };
    memcpy(script->digest, digest, sizeof(script->digest));
    cache_add(&scripts->cache, &scripts->eval, script);
    return script;
}

struct script *script_make(struct call *call, struct bytes text, const char *digest, bool is_kept)
{
    struct scripts *scripts = call_scripts(call);
    struct script *script = make(scripts, text, digest, is_kept);
    if (script == NULL) reply_error_bytes(call, buffer_bytes(&scripts->error), true);
    return script;
}

bool scripts_add_source(struct scripts *scripts, struct bytes text)
{
    char digest[DIGEST_SIZE + 1];
    script_digest(text, digest);
    struct script *script = cache_find(&scripts->cache, bytes_of(digest, DIGEST_SIZE));
    if (script == NULL) return make(scripts, text, digest, false) != NULL;
    cache_use(&scripts->cache, script);
    return true;
}

bool scripts_find_source(struct scripts *scripts, struct bytes digest, struct bytes *text)
{
    struct script *script = cache_find(&scripts->cache, digest);
    if (script == NULL) return false;
    cache_use(&scripts->cache, script);
    *text = bytes_of(script->text, script->size);
    return true;
}

/* --- a script as a command ---------------------------------------------------------------- */

/* A script that declares flags is redirected, refused or paused like a command with those flags.
 * Other scripts always start, and each command that they call is checked. */
static uint32_t as_command(uint32_t row_flags, uint32_t declared)
{
    if (!(declared & SCRIPT_HAS_FIRST_LINE)) return row_flags;
    uint32_t flags = row_flags & ~(uint32_t)(CMD_STALE | CMD_MAY_REPLICATE);
    if (!(declared & SCRIPT_NO_WRITES)) flags |= CMD_WRITE;
    if (!(declared & (SCRIPT_NO_WRITES | SCRIPT_ALLOW_OOM))) flags |= CMD_DENY_OOM;
    if (declared & SCRIPT_ALLOW_STALE) flags |= CMD_STALE;
    return flags;
}

static uint32_t flags_by_text(struct engine *engine, uint32_t flags, struct bytes text)
{
    uint32_t declared;
    struct bytes code;
    struct buffer error = { 0 };
    bool is_read = first_line_read(text, &declared, &code, &error);
    buffer_fini(&error);
    return is_read ? as_command(flags, declared) : flags;
}

static uint32_t flags_by_digest(struct engine *engine, uint32_t flags, struct bytes digest)
{
    const struct script *script = cache_find(&engine_scripts(engine)->cache, digest);
    return script != NULL ? as_command(flags, script->flags) : flags;
}

static uint32_t flags_by_name(struct engine *engine, uint32_t flags, struct bytes name)
{
    const struct function *function =
        libraries_find_function(&engine_scripts(engine)->libraries, name);
    return function != NULL ? as_command(flags, function->flags) : flags;
}

/* --- running ----------------------------------------------------------------------------- */

static bool read_key_count(struct call *call, struct script_run *run)
{
    int64_t number;
    const char *error = NULL;
    if (!number_parse(call_arg(call, 2), &number))
        error = run->is_function ? "ERR Bad number of keys provided"
                                 : "ERR value is not an integer or out of range";
    else if (number > (int64_t)call->argc - 3)
        error = "ERR Number of keys can't be greater than number of args";
    else if (number < 0)
        error = "ERR Number of keys can't be negative";
    else
        run->key_count = (uint32_t)number;
    if (error != NULL) reply_error(call, error);
    return error == NULL;
}

static bool may_start(struct call *call, uint32_t declared)
{
    if (call->session->kind != SESSION_CLIENT) return true;
    if (!(declared & SCRIPT_HAS_FIRST_LINE)) return call_is_allowed(call, 0);
    if (declared & SCRIPT_NO_CLUSTER && call_is_in_cluster(call)) {
        reply_error(call, "ERR Can not run script on cluster, 'no-cluster' flag is set.");
        return false;
    }
    if (call->command->flags & CMD_READ && !(declared & SCRIPT_NO_WRITES)) {
        reply_error(call, "ERR Can not execute a script with write flag using *_ro command.");
        return false;
    }
    /* The script's flags are checked again, since a transaction may have loaded the script after
     * the command was queued. */
    return call_is_allowed(call, as_command(0, declared));
}

static void start(struct interpreter *interpreter, struct script_run *run, uint32_t declared)
{
    struct call *call = run->call;
    if (!may_start(call, declared)) return;
    if (call->command->flags & CMD_READ || declared & SCRIPT_NO_WRITES)
        run->inner.flags |= INNER_ONLY_READS;
    if (declared & SCRIPT_ALLOW_OOM) run->inner.flags |= INNER_PASSES_MEMORY;
    if (declared & SCRIPT_HAS_FIRST_LINE && !(declared & SCRIPT_CROSSES_SLOTS))
        run->inner.flags |= INNER_ONE_SLOT;
    run->inner.slot = call->slot;
    script_run(interpreter, run);
}

static void start_script(struct scripts *scripts, struct script_run *run, struct script *script)
{
    run->name = script->digest;
    run->function = script->function;
    cache_use(&scripts->cache, script);
    start(&scripts->eval, run, script->flags);
}

static struct script_run begin(struct call *call)
{
    /* MONITOR shows the script's call before the commands that the script runs. */
    call_show(call);
    /* Replicas get the script's writes, not the script's call. */
    call_propagate_nothing(call);
    return (struct script_run){ .call = call, .key_at = 3 };
}

static void eval(struct call *call)
{
    struct scripts *scripts = call_scripts(call);
    char digest[DIGEST_SIZE + 1];
    struct script_run run = begin(call);
    if (!read_key_count(call, &run)) return;
    script_digest(call_arg(call, 1), digest);
    struct script *script = cache_find(&scripts->cache, bytes_of(digest, DIGEST_SIZE));
    if (script == NULL) script = script_make(call, call_arg(call, 1), digest, false);
    if (script != NULL) start_script(scripts, &run, script);
}

static void evalsha(struct call *call)
{
    struct scripts *scripts = call_scripts(call);
    struct script_run run = begin(call);
    struct script *script = cache_find(&scripts->cache, call_arg(call, 1));
    if (script == NULL)
        reply_error(call, "NOSCRIPT No matching script.");
    else if (read_key_count(call, &run))
        start_script(scripts, &run, script);
}

static void fcall(struct call *call)
{
    struct scripts *scripts = call_scripts(call);
    struct script_run run = begin(call);
    struct function *function = libraries_find_function(&scripts->libraries, call_arg(call, 1));
    if (function == NULL) {
        reply_error(call, "ERR Function not found");
        return;
    }
    run.is_function = true;
    run.name = function->name.data;
    run.function = function->callback;
    if (read_key_count(call, &run)) start(&scripts->functions, &run, function->flags);
}

/* clang-format off */
#define NOTE(access) \
    "We cannot tell how the keys will be used so we assume the worst, " access
#define EVAL_FLAGS (CMD_NO_SCRIPT | CMD_STALE | CMD_SKIP_MONITOR | CMD_OPTIONAL_KEYS | CMD_RUNS)

const struct command eval_rows[] = {
    { .name = "eval", .run = eval, .arity = -3, .flags = EVAL_FLAGS | CMD_MAY_REPLICATE,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .flags_of = flags_by_text,
      .keys = KEYS(SPEC_NUMBER(2, 0, 1, 1, .flags = KEY_RW | KEY_ACCESS | KEY_UPDATE,
                               .notes = NOTE("RW and UPDATE"))),
      .args = "script numkeys:integer [key...] [arg...]", .since = "2.6.0",
      .complexity = "Depends on the script that is executed.",
      .summary = "Executes a server-side Lua script." },
    { .name = "eval_ro", .run = eval, .arity = -3, .flags = EVAL_FLAGS | CMD_READ,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .flags_of = flags_by_text,
      .keys = KEYS(SPEC_NUMBER(2, 0, 1, 1, .flags = KEY_RO | KEY_ACCESS,
                               .notes = NOTE("RO and ACCESS"))),
      .args = "script numkeys:integer [key...] [arg...]", .since = "7.0.0",
      .complexity = "Depends on the script that is executed.",
      .summary = "Executes a read-only server-side Lua script." },
    { .name = "evalsha", .run = evalsha, .arity = -3, .flags = EVAL_FLAGS | CMD_MAY_REPLICATE,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .flags_of = flags_by_digest,
      .keys = KEYS(SPEC_NUMBER(2, 0, 1, 1, .flags = KEY_RW | KEY_ACCESS | KEY_UPDATE)),
      .args = "sha1 numkeys:integer [key...] [arg...]", .since = "2.6.0",
      .complexity = "Depends on the script that is executed.",
      .summary = "Executes a server-side Lua script by SHA1 digest." },
    { .name = "evalsha_ro", .run = evalsha, .arity = -3, .flags = EVAL_FLAGS | CMD_READ,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .flags_of = flags_by_digest,
      .keys = KEYS(SPEC_NUMBER(2, 0, 1, 1, .flags = KEY_RO | KEY_ACCESS)),
      .args = "sha1 numkeys:integer [key...] [arg...]", .since = "7.0.0",
      .complexity = "Depends on the script that is executed.",
      .summary = "Executes a read-only server-side Lua script by SHA1 digest." },
    { .name = "fcall", .run = fcall, .arity = -3, .flags = EVAL_FLAGS | CMD_MAY_REPLICATE,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .flags_of = flags_by_name,
      .keys = KEYS(SPEC_NUMBER(2, 0, 1, 1, .flags = KEY_RW | KEY_ACCESS | KEY_UPDATE,
                               .notes = NOTE("RW and UPDATE"))),
      .args = "function numkeys:integer [key...] [arg...]", .since = "7.0.0",
      .complexity = "Depends on the function that is executed.",
      .summary = "Invokes a function." },
    { .name = "fcall_ro", .run = fcall, .arity = -3, .flags = EVAL_FLAGS | CMD_READ,
      .acl = ACL_SCRIPTING, .group = GROUP_SCRIPTING, .flags_of = flags_by_name,
      .keys = KEYS(SPEC_NUMBER(2, 0, 1, 1, .flags = KEY_RO | KEY_ACCESS,
                               .notes = NOTE("RO and ACCESS"))),
      .args = "function numkeys:integer [key...] [arg...]", .since = "7.0.0",
      .complexity = "Depends on the function that is executed.",
      .summary = "Invokes a read-only function." },
    { 0 },
};
/* clang-format on */
