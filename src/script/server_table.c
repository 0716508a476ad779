/* The Lua table `server` and its alias `redis`: call, pcall, log and the rest of the script API. */
#include "script/internal.h"

#include "base/compatible.h"
#include "base/digest.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/number.h"
#include "resp/tape.h"
#include "script/steps.h"
#include <math.h>
#include <stdlib.h>
#include <string.h>

#define LOGGED_MAX 4096 /* the size limit of a script's log message; more than a log line holds */

static struct scripts *scripts_of(lua_State *lua)
{
    return interpreter_of(lua)->scripts;
}

/* --- calling commands -------------------------------------------------------------------- */

/* Reports misuse of the API: raises the error, or returns it as a value. */
static int refuse(lua_State *lua, const char *text, bool raises)
{
    push_error(lua, bytes_text(text), false);
    return raises ? lua_error(lua) : 1;
}

static size_t print_argument(double number, char *text)
{
    /* Fast path for integers, such as counters and timestamps. It also avoids a negative zero. */
    if (fabs(number) < 0x1p53 && number == (double)(int64_t)number)
        return number_print((int64_t)number, text);
    size_t sign = isnan(number) && signbit(number);
    text[0] = '-';
    return sign + number_print_double(number, text + sign);
}

/* Builds argv: strings point into Lua's memory, and numbers are printed. Returns false if an
 * argument is neither. */
static bool collect_arguments(lua_State *lua, struct scripts *scripts, size_t argc)
{
    if (argc > scripts->argv_capacity) {
        scripts->argv_capacity = MAX(16, argc * 2);
        size_t capacity = scripts->argv_capacity;
        scripts->argv = memory_realloc(scripts->argv, capacity * sizeof(*scripts->argv));
        scripts->digits = memory_realloc(scripts->digits, capacity * NUMBER_DOUBLE_MAX);
    }
    for (size_t i = 0; i < argc; i++) {
        int type = lua_type(lua, (int)i + 1);
        if (type == LUA_TSTRING) {
            scripts->argv[i] = script_text_at(lua, (int)i + 1);
        } else if (type == LUA_TNUMBER) {
            char *text = scripts->digits + i * NUMBER_DOUBLE_MAX;
            size_t size = print_argument(lua_tonumber(lua, (int)i + 1), text);
            scripts->argv[i] = bytes_of(text, size);
        } else {
            return false;
        }
    }
    return true;
}

static int call_command(lua_State *lua, bool raises)
{
    struct scripts *scripts = scripts_of(lua);
    size_t argc = (size_t)lua_gettop(lua);
    if (argc == 0)
        return refuse(lua, "ERR Please specify at least one argument for this call", raises);
    if (!collect_arguments(lua, scripts, argc))
        return refuse(lua, "ERR Command arguments must be strings or integers", raises);

    /* Discard the previous command's reply if a Lua error left it half read. */
    if (scripts->replies.size > 0) tape_end(&scripts->reader);
    inner_run(scripts->run->call, &scripts->run->inner, scripts->argv, (uint32_t)argc);
    struct tape_reader *reader = &scripts->reader;
    tape_begin(reader, &scripts->replies);
    push_reply(lua, reader);
    tape_end(reader);
    bool has_failed = scripts->run->inner.has_failed;
    return has_failed && raises ? lua_error(lua) : 1;
}

static int call(lua_State *lua)
{
    return call_command(lua, true);
}

static int pcall(lua_State *lua)
{
    return call_command(lua, false);
}

/* --- building replies ------------------------------------------------------------------------ */

static bool is_one_string(lua_State *lua)
{
    if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) return true;
    push_error(lua, BYTES("ERR wrong number or type of arguments"), false);
    return false;
}

/* The argument is an error code and a message. A single word is the message, with the code ERR. */
static int error_reply(lua_State *lua)
{
    if (!is_one_string(lua)) return 1;
    struct bytes text = bytes_text(lua_tostring(lua, 1));
    bool has_mark = text.size > 0 && text.data[0] == '-';
    if (has_mark) text = bytes_from(text, 1);
    bool has_code = bytes_index_of(text, ' ') >= 0;
    lua_pushstring(lua, has_code ? "" : "ERR ");
    lua_pushlstring(lua, text.data, text.size);
    lua_concat(lua, 2);
    push_error(lua, script_text_at(lua, -1), false);
    return 1;
}

static int status_reply(lua_State *lua)
{
    if (!is_one_string(lua)) return 1;
    lua_createtable(lua, 0, 1);
    lua_pushvalue(lua, 1);
    lua_setfield(lua, -2, "ok");
    return 1;
}

static int set_resp(lua_State *lua)
{
    if (lua_gettop(lua) != 1)
        return refuse(lua, "ERR server.setresp() requires one argument.", true);
    lua_Number protocol = lua_tonumber(lua, 1);
    if (protocol != 2 && protocol != 3)
        return refuse(lua, "ERR RESP version must be 2 or 3.", true);
    scripts_of(lua)->session->writer.protocol = (int)protocol;
    return 0;
}

/* --- other functions of the script API --------------------------------------------------- */

static int sha1hex(lua_State *lua)
{
    char digest[DIGEST_SIZE + 1];
    if (lua_gettop(lua) != 1) return refuse(lua, "ERR wrong number of arguments", true);
    script_digest(lua_isstring(lua, 1) ? script_text_at(lua, 1) : BYTES_EMPTY, digest);
    script_steps(lua, (uint32_t)MIN(lua_objlen(lua, 1), UINT32_MAX));
    lua_pushlstring(lua, digest, DIGEST_SIZE);
    return 1;
}

static int log_message(lua_State *lua)
{
    static void (*const levels[])(const char *format, ...) = { log_debug, log_verbose, log_notice,
                                                               log_warning };
    int argc = lua_gettop(lua);
    if (argc < 2) return refuse(lua, "ERR server.log() requires two arguments or more.", true);
    if (!lua_isnumber(lua, 1))
        return refuse(lua, "ERR First argument must be a number (log level).", true);
    const int level_count = COUNT_OF(levels);
    lua_Number level = lua_tonumber(lua, 1);
    if (!(level >= 0 && level < level_count)) return refuse(lua, "ERR Invalid log level.", true);
    struct buffer *line = &scripts_of(lua)->text;
    buffer_clear(line);
    for (int i = 2; i <= argc && line->size < LOGGED_MAX; i++) {
        if (!lua_isstring(lua, i)) continue;
        if (line->size > 0) buffer_append_byte(line, ' ');
        struct bytes word = script_text_at(lua, i);
        buffer_append(line, bytes_of(word.data, MIN(word.size, LOGGED_MAX)));
    }
    /* Replaces control characters, so that the message is one log line. */
    for (size_t i = 0; i < line->size; i++)
        if ((unsigned char)line->data[i] < ' ' || line->data[i] == 127) line->data[i] = ' ';
    levels[(int)level]("<lua> %.*s", (int)line->size, line->size > 0 ? line->data : "");
    return 0;
}

static int set_repl(lua_State *lua)
{
    if (lua_gettop(lua) != 1)
        return refuse(lua, "ERR server.set_repl() requires one argument.", true);
    lua_Number targets = lua_tonumber(lua, 1);
    if (targets != 0 && targets != 1 && targets != 2 && targets != 3)
        return refuse(lua,
                      "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or "
                      "REPL_NONE.",
                      true);
    scripts_of(lua)->run->inner.readers = (uint32_t)targets;
    return 0;
}

static int replicate_commands(lua_State *lua)
{
    lua_pushboolean(lua, true);
    return 1;
}

/* server.breakpoint does nothing, since there is no debugger. */
static int breakpoint(lua_State *lua)
{
    lua_pushboolean(lua, false);
    return 1;
}

static int debug(lua_State *lua)
{
    (void)lua;
    return 0;
}

/* Returns whether the ACL user who runs the script may run the given command. */
static int acl_check_cmd(lua_State *lua)
{
    struct scripts *scripts = scripts_of(lua);
    size_t argc = (size_t)lua_gettop(lua);
    if (argc == 0)
        return refuse(lua, "ERR Please specify at least one argument for this call", true);
    if (!collect_arguments(lua, scripts, argc))
        return refuse(lua, "ERR Command arguments must be strings or integers", true);
    if (!inner_knows(scripts->engine, scripts->argv, (uint32_t)argc))
        return refuse(lua, "ERR Invalid command passed to server.acl_check_cmd()", true);
    lua_pushboolean(lua, scripts->run != NULL &&
                             inner_has_permission(scripts->engine, &scripts->run->inner,
                                                  scripts->argv, (uint32_t)argc));
    return 1;
}

#define IN_RUNS    (SERVER_IN_EVAL | SERVER_IN_FUNCTION)
#define EVERYWHERE (IN_RUNS | SERVER_IN_LOADING)

static const struct {
    const char *name;
    unsigned uses;          /* where Lua code sees this name: a mask of enum server_use */
    lua_CFunction function; /* the name's C function; NULL if the name stands for `number` */
    int number;
} members[] = {
    { "acl_check_cmd", IN_RUNS, acl_check_cmd },
    { "breakpoint", SERVER_IN_EVAL, breakpoint },
    { "call", IN_RUNS, call },
    { "debug", SERVER_IN_EVAL, debug },
    { "error_reply", IN_RUNS, error_reply },
    { "log", EVERYWHERE, log_message },
    { "pcall", IN_RUNS, pcall },
    { "register_function", SERVER_IN_LOADING, register_function },
    { "replicate_commands", SERVER_IN_EVAL, replicate_commands },
    { "set_repl", IN_RUNS, set_repl },
    { "setresp", IN_RUNS, set_resp },
    { "sha1hex", IN_RUNS, sha1hex },
    { "status_reply", IN_RUNS, status_reply },
    { "LOG_DEBUG", EVERYWHERE, .number = 0 },
    { "LOG_VERBOSE", EVERYWHERE, .number = 1 },
    { "LOG_NOTICE", EVERYWHERE, .number = 2 },
    { "LOG_WARNING", EVERYWHERE, .number = 3 },
    { "REPL_NONE", IN_RUNS, .number = 0 },
    { "REPL_AOF", IN_RUNS, .number = INNER_AOF },
    { "REPL_SLAVE", IN_RUNS, .number = INNER_REPLICAS },
    { "REPL_REPLICA", IN_RUNS, .number = INNER_REPLICAS },
    { "REPL_ALL", IN_RUNS, .number = INNER_ALL_READERS },
};

/* Converts a version such as "9.1.2" to the number 0x090102. */
static int version_number(const char *version)
{
    int number = 0;
    for (const char *at = version; at != NULL; at = strchr(at, '.')) {
        if (*at == '.') at++;
        number = number << 8 | (int)strtol(at, NULL, 10);
    }
    return number;
}

static void add_versions(lua_State *lua)
{
    lua_pushliteral(lua, REDIS_VERSION);
    lua_setfield(lua, -2, "REDIS_VERSION");
    lua_pushinteger(lua, version_number(REDIS_VERSION));
    lua_setfield(lua, -2, "REDIS_VERSION_NUM");
    lua_pushliteral(lua, "valkey");
    lua_setfield(lua, -2, "SERVER_NAME");
    lua_pushliteral(lua, VALKEY_VERSION);
    lua_setfield(lua, -2, "VALKEY_VERSION");
    lua_pushinteger(lua, version_number(VALKEY_VERSION));
    lua_setfield(lua, -2, "VALKEY_VERSION_NUM");
}

void server_table_push(lua_State *lua, enum server_use use)
{
    lua_newtable(lua);
    for (size_t i = 0; i < COUNT_OF(members); i++) {
        if (!(members[i].uses & use)) continue;
        if (members[i].function != NULL)
            lua_pushcfunction(lua, members[i].function);
        else
            lua_pushinteger(lua, members[i].number);
        lua_setfield(lua, -2, members[i].name);
    }
    add_versions(lua);
}
