/* Loading function libraries from source, for FUNCTION LOAD, FUNCTION RESTORE and snapshots.
 *
 * A library's code runs once, with access to little more than server.register_function and a few
 * constants. So it has the same result on every node that loads it. */
#include "script/internal.h"

#include "script/views.h"

#define LOAD_TIMEOUT_MS 500 /* the time limit for loading a function library, as in Valkey */
/* The time and memory limits for loading a function library that a primary or an earlier process
 * has already accepted. It must load here too, even on a busier machine or with a lower
 * script-memory-limit. So these limits are high, and only guard against crafted files. */
#define ACCEPTED_TIMEOUT_MS 30000
#define ACCEPTED_MEMORY     (1 * GIB)

static int load_in_lua(lua_State *lua)
{
    const struct bytes *body = lua_touserdata(lua, 1);
    if (!script_compile(lua, *body, "@user_function")) return lua_error(lua);
    script_begin_error(interpreter_of(lua)->scripts, "ERR Error registering functions: ERR ");
    lua_call(lua, 0, 0);
    return 0;
}

/* Changes which global variables Lua code sees. Replacing the globals table would not work, because
 * a Lua function keeps the table that it was created with. That table is a read-only proxy, so this
 * points it at another underlying table. */
static void show_globals(lua_State *lua, enum kept globals)
{
    push_kept(lua, globals);
    view_set_real(lua, LUA_GLOBALSINDEX);
}

static bool run_body(struct scripts *scripts, struct loading *loading, struct bytes body,
                     bool was_accepted)
{
    struct interpreter *interpreter = &scripts->functions;
    size_t memory_max = scripts->memory_max;
    sandbox_start(interpreter);
    if (was_accepted) scripts->memory_max += ACCEPTED_MEMORY;
    scripts->loading = loading;
    show_globals(interpreter->lua, KEPT_LOADING_GLOBALS);
    script_begin_error(scripts, "ERR Error compiling function: ");
    bool is_done = script_prepare(interpreter, load_in_lua, &body,
                                  was_accepted ? ACCEPTED_TIMEOUT_MS : LOAD_TIMEOUT_MS);
    show_globals(interpreter->lua, KEPT_GLOBALS);
    scripts->loading = NULL;
    scripts->memory_max = memory_max;
    if (!is_done) return false;
    if (loading->library->function_count > 0) return true;
    script_begin_error(scripts, "ERR No functions registered");
    return false;
}

static bool load_one(struct scripts *scripts, struct libraries *set, struct bytes code,
                     const struct load_request *request)
{
    struct bytes body;
    buffer_clear(&scripts->error);
    buffer_clear(&scripts->text);
    if (!first_line_read_library(code, &scripts->text, &body, &scripts->error)) return false;
    struct bytes name = buffer_bytes(&scripts->text);
    bool is_taken =
        request->policy == LIBRARIES_LOAD && libraries_find(&scripts->libraries, name) != NULL;
    if (is_taken || libraries_find(set, name) != NULL) {
        buffer_printf(&scripts->error, "ERR Library '%.*s' already exists", (int)name.size,
                      name.data);
        return false;
    }
    struct loading loading = { .set = set, .library = libraries_add(set, name, code) };
    return run_body(scripts, &loading, body, request->was_accepted);
}

static bool finish(struct scripts *scripts, struct libraries *added,
                   const struct load_request *request)
{
    bool is_flush = request->policy == LIBRARIES_FLUSH;
    bool replaces =
        request->policy == LIBRARIES_REPLACE || request->policy == LIBRARIES_LOAD_REPLACE;
    buffer_clear(&scripts->error);
    if (request->visit == NULL) {
        if (is_flush) libraries_clear(&scripts->libraries);
        return libraries_join(&scripts->libraries, added, replaces, &scripts->error);
    }
    if (!is_flush && !libraries_may_join(&scripts->libraries, added, replaces, &scripts->error))
        return false;
    LIST_EACH(&added->all, struct library, library, link)
    {
        request->visit(request->context, library->name, library->code);
    }
    return true;
}

bool libraries_load(struct scripts *scripts, const struct load_request *request)
{
    struct libraries added;
    libraries_init(&added, &scripts->functions, scripts->libraries.library_rules.hash_key);
    bool is_done = true;
    for (size_t i = 0; i < request->count && is_done; i++)
        is_done = load_one(scripts, &added, request->codes[i], request);
    if (is_done) is_done = finish(scripts, &added, request);
    libraries_clear(&added);
    if (table_count(scripts->libraries.by_name) == 0) interpreter_stop(&scripts->functions);
    return is_done;
}

bool scripts_delete_library(struct scripts *scripts, struct bytes name)
{
    struct library *library = libraries_find(&scripts->libraries, name);
    if (library == NULL) return false;
    libraries_remove(&scripts->libraries, library);
    if (table_count(scripts->libraries.by_name) == 0) interpreter_stop(&scripts->functions);
    return true;
}
