/* server.register_function, which a library calls to declare its functions. */
#include "script/internal.h"

/* Where the arguments of server.register_function are on the Lua stack, whether they were passed by
 * position or by name. */
enum { AT_NAME = 1, AT_CALLBACK, AT_DESCRIPTION, AT_TABLE };

static void require(lua_State *lua, bool is_so, const char *text)
{
    if (is_so) return;
    lua_pushstring(lua, text);
    lua_error(lua);
}

/* Reads the list of flag names on top of the stack. */
static uint32_t read_flags(lua_State *lua)
{
    require(lua, lua_istable(lua, -1),
            "flags argument to server.register_function must be a table representing function "
            "flags");
    uint32_t flags = 0;
    for (int i = 1; lua_rawgeti(lua, -1, i), !lua_isnil(lua, -1); i++) {
        uint32_t flag = script_flag_named(script_text_at(lua, -1), true);
        require(lua, flag != 0, "unknown flag given");
        flags |= flag;
        lua_pop(lua, 1);
    }
    lua_pop(lua, 2);
    return flags;
}

/* Reads one named argument: its value is on top of the stack, and its key below. */
static void read_field(lua_State *lua, uint32_t *flags)
{
    struct bytes key = lua_type(lua, -2) == LUA_TSTRING ? script_text_at(lua, -2) : BYTES_EMPTY;
    if (bytes_is_word(key, "function_name")) {
        require(lua, lua_isstring(lua, -1),
                "function_name argument given to server.register_function must be a string");
        lua_replace(lua, AT_NAME);
    } else if (bytes_is_word(key, "callback")) {
        require(lua, lua_isfunction(lua, -1),
                "callback argument given to server.register_function must be a function");
        lua_replace(lua, AT_CALLBACK);
    } else if (bytes_is_word(key, "description")) {
        require(lua, lua_isstring(lua, -1),
                "description argument given to server.register_function must be a string");
        lua_replace(lua, AT_DESCRIPTION);
    } else {
        require(lua, bytes_is_word(key, "flags"),
                "unknown argument given to server.register_function");
        *flags |= read_flags(lua);
    }
}

static void read_named(lua_State *lua, uint32_t *flags)
{
    require(lua, lua_istable(lua, 1),
            "calling server.register_function with a single argument is only applicable to Lua "
            "table (representing named arguments).");
    while (lua_gettop(lua) < AT_TABLE) {
        lua_pushnil(lua);
        lua_insert(lua, 1);
    }
    lua_pushnil(lua);
    while (lua_next(lua, AT_TABLE)) read_field(lua, flags);
    require(lua, !lua_isnil(lua, AT_NAME),
            "server.register_function must get a function name argument");
    require(lua, !lua_isnil(lua, AT_CALLBACK),
            "server.register_function must get a callback argument");
}

/* Raises a Lua error if a function's name is invalid or taken. Unlike other errors in loading a
 * library, these have no "Error registering functions" prefix. */
static void check_name(lua_State *lua, struct scripts *scripts, struct bytes name)
{
    const struct function *other = libraries_find_function(scripts->loading->set, name);
    if (!script_name_is_valid(name))
        lua_pushliteral(lua, "Function " NAME_RULE);
    else if (other == NULL)
        return;
    else if (other->library == scripts->loading->library)
        lua_pushliteral(lua, "Function already exists in the library");
    else
        lua_pushfstring(lua, "Function %s already exists", name.data);
    script_begin_error(scripts, "ERR ");
    lua_error(lua);
}

int register_function(lua_State *lua)
{
    struct scripts *scripts = interpreter_of(lua)->scripts;
    struct loading *loading = scripts->loading;
    if (loading == NULL) {
        lua_pushliteral(lua,
                        "server.register_function can only be called on FUNCTION LOAD command");
        return lua_error(lua);
    }
    struct function function = { .library = loading->library, .flags = SCRIPT_HAS_FIRST_LINE };
    if (lua_gettop(lua) == 1) {
        read_named(lua, &function.flags);
    } else {
        require(lua, lua_gettop(lua) == 2, "wrong number of arguments to server.register_function");
        require(lua, lua_isstring(lua, AT_NAME),
                "first argument to server.register_function must be a string");
        require(lua, lua_isfunction(lua, AT_CALLBACK),
                "second argument to server.register_function must be a function");
    }
    function.name = script_text_at(lua, AT_NAME);
    if (lua_isstring(lua, AT_DESCRIPTION))
        function.description = script_text_at(lua, AT_DESCRIPTION);
    check_name(lua, scripts, function.name);
    size_t needed = loading->set->memory + 2 * function.name.size + function.description.size;
    require(lua, interpreter_has_room(&scripts->functions, needed),
            "not enough memory" MEMORY_HINT);
    lua_pushvalue(lua, AT_CALLBACK);
    function.callback = interpreter_keep(lua);
    libraries_add_function(loading->set, &function);
    return 0;
}
