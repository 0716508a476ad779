/* Tests Eir's Lua libraries under limits: a long library call must count its work, and must cope
 * with running out of memory at any point. */
#include "lib/c/interpreter.h"
#include "lib/unit.h"

/* Lua code for a table with only thirty entries, but a length of 2^29. */
#define LONG_TABLE                                                                                 \
    "local s = '' for i = 0, 29 do s = s .. '[2^' .. i .. ']=1,' end local t = "                   \
    "loadstring('return {' .. s .. '}')() "
/* Lua code for fifteen nested tables that expand to 4^15 values. */
#define WIDE_TABLE "local t = {} for i = 1, 15 do t = {t, t, t, t} end "

static const char *const endless[] = {
    "return ('a'):rep(4000):find('a*a*a*a*a*a*%f[b]')",
    "return ('a'):rep(4000):gsub('(.-)(.-)(.-)%1%d', '')",
    "table.insert({}, -2^31, 1)",
    "local t = {} for i = 1, 1e5 do t[i] = -i end table.sort(t)",
    LONG_TABLE "table.remove(t, 1)",
    LONG_TABLE "table.foreachi(t, math.randomseed)",
    WIDE_TABLE "return cjson.encode(t)",
    WIDE_TABLE "return cmsgpack.pack(t)",
};

static const char *const hungry[] = {
    "return cjson.encode(cjson.decode('[{\"a\":[1,\"' .. ('x'):rep(3000) .. '\"]},null]'))",
    "return cmsgpack.unpack(cmsgpack.pack({1, {('x'):rep(3000)}, {a = 1}}))",
    "return {struct.unpack('sd', struct.pack('sd', ('x'):rep(3000), 2))}",
    "return (('ab '):rep(500):gsub('(%a)(%a)', function(a, b) return b .. a end))",
};

static const char *run(struct interpreter *interpreter, const char *script, struct buffer *reply)
{
    buffer_clear(reply);
    interpreter_run(interpreter, bytes_text(script), reply);
    buffer_append_byte(reply, '\0');
    return reply->data;
}

TEST_LOOP(long_work_in_a_library_can_be_ended, 0, COUNT_OF(endless))
{
    struct interpreter *interpreter = interpreter_create();
    struct buffer reply = { 0 };
    interpreter->steps_max = 100000;
    run(interpreter, endless[_i], &reply);
    ck_assert_msg(strstr(reply.data, "too many steps") != NULL, "%.200s", reply.data);
    buffer_fini(&reply);
    interpreter_destroy(interpreter);
}

TEST_LOOP(under_any_limit_there_is_the_result_or_an_error, 0, COUNT_OF(hungry))
{
    struct interpreter *interpreter = interpreter_create();
    struct buffer reply = { 0 }, expected = { 0 };
    ck_assert(run(interpreter, hungry[_i], &expected)[0] != '-');
    size_t room = 0;
    do {
        interpreter->used_max = 0;
        lua_gc(interpreter->lua, LUA_GCCOLLECT, 0);
        interpreter->used_max = interpreter->used + (room += 24);
    } while (strstr(run(interpreter, hungry[_i], &reply), "not enough memory") != NULL);
    ck_assert(strcmp(reply.data, expected.data) == 0);
    ck_assert_uint_gt(interpreter->failures, 50);
    buffer_fini(&reply);
    buffer_fini(&expected);
    interpreter_destroy(interpreter);
}

/* Lua expressions, each of which gives the i-th value of an array to sort. */
static const char *const sorted[] = {
    "math.random(-50, 50) / 4",
    "({ 1/0, -1/0, 0, 2^-1074, -2^-1074, 2^53, -1e300 })[math.random(7)]",
    "math.random(3) == 1 and 0 * -i or math.random(0, 1)", /* these values include 0 and -0 */
    "i == 9 and 0/0 or math.random(9)",
    "'job:' .. math.random(1e6)",
    "('\\0'):rep(math.random(0, 10)) .. ('\\255'):rep(math.random(0, 2)) .. ('\\0a'):rep(i % 3)",
    "'a long common prefix' .. string.char(math.random(0, 255)):rep(math.random(0, 2))",
    "i == 9 and '9' or i",
    "i ~= 3 and i or nil",
};

/* Compares Eir's table.sort with Lua's original sort, which Eir still uses when a comparison
 * function is passed. */
TEST_LOOP(sorting_gives_what_lua_gives, 0, COUNT_OF(sorted))
{
    static const char code[] =
        "local make = loadstring('local i = ... return ' .. ...) "
        "for count = 0, 140 do "
        "  local a, b = {}, {} "
        "  for i = 1, count do a[i] = make(i) b[i] = a[i] end "
        "  assert(pcall(table.sort, a) == pcall(table.sort, b, function(x, y) return x < y end)) "
        "  for i = 1, count do assert(tostring(a[i]) == tostring(b[i]), count) end "
        "end";
    struct interpreter *interpreter = interpreter_create();
    struct bytes maker = bytes_text(sorted[_i]);
    ck_assert(interpreter_check(interpreter, code, &maker, 1));
    interpreter_destroy(interpreter);
}

TEST(sorting_needs_no_memory)
{
    struct interpreter *interpreter = interpreter_create();
    ck_assert(interpreter_check(interpreter, "t = {} for i = 1, 1e4 do t[i] = -i end", NULL, 0));
    interpreter->used_max = interpreter->used + 10000;
    ck_assert(interpreter_check(
        interpreter, "table.sort(t) for i = 1, 1e4 do assert(t[i] == i - 10001) end", NULL, 0));
    ck_assert_uint_eq(interpreter->failures, 1);
    interpreter_destroy(interpreter);
}

/* Compares cjson's numbers with those of the C library, which Lua's string.format and tonumber
 * call. */
TEST(json_numbers_are_those_of_the_c_library)
{
    static const char code[] =
        "for round = 1, 30000 do "
        "  local digits = '' "
        "  for i = 1, math.random(18) do digits = digits .. math.max(0, math.random(-3, 9)) end "
        "  local point = math.random(#digits) "
        "  local text = (round % 2 == 0 and '-' or '') .. digits:sub(1, point) "
        "  if point < #digits then text = text .. '.' .. digits:sub(point + 1) end "
        "  if round % 7 == 0 then text = text .. 'e' .. math.random(-9, 9) end "
        "  local number, precision = cjson.decode(text), round % 3 == 0 and math.random(14) or 14 "
        "  assert(number == tonumber(text) and 1 / number == 1 / tonumber(text), text) "
        "  cjson.encode_number_precision(precision) "
        "  assert(cjson.encode(number) == ('%.' .. precision .. 'g'):format(number), text) "
        "end";
    struct interpreter *interpreter = interpreter_create();
    ck_assert(interpreter_check(interpreter, code, NULL, 0));
    interpreter_destroy(interpreter);
}

TEST(json_escapes_a_byte_wherever_it_stands)
{
    static const char code[] =
        "for byte = 0, 255 do for at = 0, 17 do for _, other in ipairs{ 'a', '\\255', ' ' } do "
        "  local alone, left, right = string.char(byte), other:rep(at), other:rep(17 - at) "
        "  local json = cjson.encode(left .. alone .. right) "
        "  assert(json == '\"' .. left .. cjson.encode(alone):sub(2, -2) .. right .. '\"') "
        "  assert(cjson.decode(json) == left .. alone .. right) "
        "end end end";
    struct interpreter *interpreter = interpreter_create();
    ck_assert(interpreter_check(interpreter, code, NULL, 0));
    interpreter_destroy(interpreter);
}

static int format_plain(lua_State *lua)
{
    return script_format_plain(lua) ? 1 : 0;
}

TEST(a_plain_format_gives_what_lua_gives_or_nothing)
{
    static const char code[] =
        "local pieces = { '%d', '%s', '%d', '%s', 'a:', '%', '%%', '%5d', '\\0', ('b'):rep(127) } "
        "local values = { 0, -7, 2.9, -2.9, -0.5, 2^53, 2^63, -2^63, 1/0, 0/0, '', '12', 'a\\0b', "
        "                 ('c'):rep(128), ('d'):rep(256), true } "
        "local function any(list) return list[math.random(#list)] end "
        "local taken = 0 "
        "for round = 1, 20000 do "
        "  local call = { '' } "
        "  for i = 1, math.random(0, 4) do call[1] = call[1] .. any(pieces) end "
        "  for i = 1, math.random(0, 3) do call[i + 1] = any(values) end "
        "  local result = plain(unpack(call)) "
        "  if result then taken = taken + 1 assert(result == string.format(unpack(call))) end "
        "end "
        "assert(taken > 5000 and plain('%s:%d', 'job', 7) == 'job:7')";
    struct interpreter *interpreter = interpreter_create();
    lua_register(interpreter->lua, "plain", format_plain);
    ck_assert(interpreter_check(interpreter, code, NULL, 0));
    interpreter_destroy(interpreter);
}
