#!/usr/bin/python3
"""The script sandbox: limits on what scripts can access, change, allocate and nest."""
import select

import eirtest

MIB = 1 << 20
GLOBALS = """_G _VERSION __redis__err__handler __server__err__handler ARGV KEYS assert bit cjson
    cmsgpack collectgarbage coroutine error gcinfo getmetatable ipairs load loadstring math next os
    pairs pcall rawequal rawget rawset redis select server setmetatable string struct table tonumber
    tostring type unpack xpcall""".split()

# A Lua script that visits every table that is reachable from the globals, and tries every way to
# modify each.
WRITABLE = """
local seen, count, open = {[KEYS] = true, [ARGV] = true}, 0, {}
local writes = {
    function(t) t.new = 1 end, function(t) t[next(t)] = nil end, function(t) rawset(t, 1, 1) end,
    function(t) setmetatable(t, nil) end, function(t) table.insert(t, 1) end,
    function(t) setmetatable({}, {__newindex = t}).new = 1 end,
}
local function visit(t, path)
    if type(t) ~= 'table' or seen[t] then return end
    seen[t], count = true, count + 1
    for i, write in ipairs(writes) do
        if pcall(write, t) then open[#open + 1] = path .. ' ' .. i end
    end
    visit(getmetatable(t), path .. ' metatable')
    visit(select(2, pairs(t)), path .. ' pairs')
    table.foreach(t, function(k, v) visit(v, path .. '.' .. k) end)
    for k, v in pairs(t) do visit(v, k) visit(t[k], k) visit(rawget(t, k), k) end
end
visit(_G, '_G')
for _, value in ipairs{'', 1, true, cjson.null, type, coroutine.create(visit)} do
    visit(getmetatable(value), type(value))
end
return {count, open}
"""
# A script that allocates all the memory it can get, and holds it while the code in `%s` runs.
STARVED = """
local hoard, many = nil, {}
for i = 1, 7000 do many[i] = i end
local co = coroutine.create(function(...) return ... end)
local function act() %s end
local function grab() while true do hoard = {hoard} end end
local function fill(...) pcall(grab) pcall(grab) pcall(coroutine.resume, co, ...) pcall(act) end
fill(unpack(many))
return 1
"""


class Sandbox(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.start_server(script_memory_limit="8mb")
        self.client = self.server.client(timeout=120.0)

    def run_script(self, script, *args):
        return self.client.ask("EVAL", script, 0, *args)

    def fails(self, script, text):
        reply = self.run_script(script)
        self.assertIsInstance(reply, eirtest.ReplyError, script)
        self.assertIn(text, str(reply), script)
        self.assertEqual(self.run_script("return redis.call('ping')"), "PONG")

    def memory(self):
        return int(self.client.info("memory")["used_memory_vm_total"])

    def test_only_the_documented_globals_exist(self):
        listing = "local r = {} for k in pairs(%s) do r[#r + 1] = k end table.sort(r) return r"
        self.assertEqual(self.run_script(listing % "_G"), sorted(map(str.encode, GLOBALS)))
        self.assertEqual(self.run_script(listing % "os"), [b"clock"])
        self.fails("return coroutine.wrap(loadstring('return dofile'))()", "nonexistent global")

    def test_no_shared_table_can_be_written(self):
        self.assertEqual(self.run_script(WRITABLE), [13, []])

    def test_nothing_reaches_the_next_script_through_the_arguments(self):
        for change in ("ARGV.x = 1", "ARGV[3] = 1", "ARGV[1] = nil", "ARGV[2] = nil ARGV['2'] = 1",
                       "setmetatable(ARGV, {})", "ARGV[1] = KEYS", "KEYS[0] = 1"):
            self.run_script(change, "a", "b")
            self.assertEqual(self.run_script("return cjson.encode{KEYS, ARGV, getmetatable(ARGV)}",
                                             "c", "d"), b'[{},["c","d"]]', change)

    def test_bytecode_is_refused_at_every_door(self):
        code = self.run_script("return string.dump(function() return 1 end)")
        for reply in (self.run_script(code), self.run_script(b"#!lua\n" + code),
                      self.client.ask("SCRIPT", "LOAD", code),
                      self.client.ask("FUNCTION", "LOAD", b"#!lua name=a\n" + code),
                      self.run_script("assert(loadstring(ARGV[1]))", code),
                      self.run_script("assert(load(function() return table.remove(ARGV) end))",
                                      code)):
            self.assertIn("unexpected symbol near 'char(27)'", str(reply))

    def test_no_code_runs_inside_the_collector_or_the_parser(self):
        self.assertEqual(self.run_script("""
            local n = 0 setmetatable({}, {__gc = function() n = 1 end}) collectgarbage()
            return n"""), 0)
        self.fails("""local pieces = {'"x")', 'error('}
            load(function() collectgarbage() return table.remove(pieces) end)()""", "(load):1: x")

    def test_the_collector_is_as_it_was_for_the_next_script(self):
        self.run_script("collectgarbage('setpause', 1e9) collectgarbage('stop')")
        self.assertEqual(self.run_script("for i = 1, 2e5 do local t = {i} end return 1"), 1)

    def test_ranges_and_widths_have_limits(self):
        for bounds in "0, 2^31 - 1", "-2^31, 2^31 - 1", "-2^31, 0", "-2, 2^31 - 1", "1, 8000":
            self.fails("return unpack({}, %s)" % bounds, "too many results to unpack")
        self.assertEqual(self.run_script("return unpack({[-2^31] = 7}, -2^31, -2^31)"), 7)
        self.assertEqual(self.run_script("return unpack({[2^31 - 1] = 7}, 2^31 - 1, 2^31 - 1)"), 7)
        for digits in "-2^31", "2^31", "'-2147483648'", "2^32 + 2^31":
            self.assertEqual(self.run_script("return bit.tohex(255, %s)" % digits), b"000000FF")
        self.fails("return string.format('%100d', 1)", "width or precision too long")
        self.fails("return string.format('%------d', 1)", "repeated flags")
        self.fails("return string.format('%n', 1)", "invalid option")
        self.assertEqual(self.run_script("return #string.format('%99.99f', -1e308)"), 410)
        self.assertEqual(self.run_script("return ('').rep('', 2^53)"), b"")
        self.fails("return ('ab'):rep(2^62)", "resulting string too large")
        self.fails("return ('a'):rep(1e4):byte(1, -1)", "string slice too long")

    def test_nesting_ends_in_an_error(self):
        deep = "local t = {} for i = 1, 3e4 do t = {t} end "
        unbounded = "local j = cjson.new() j.encode_max_depth(1e9) j.decode_max_depth(1e9) "
        for script, text in (
                ("local function f() return 1 + f() end f()", "stack overflow"),
                ("local function f() ('a'):gsub('a', f) end f()", "stack overflow"),
                ("local function f() table.sort({1, 2}, f) end f()", "stack overflow"),
                ("local function f() coroutine.wrap(f)() end f()", "stack overflow"),
                ("local function f() assert(load(f)) end f()", "stack overflow"),
                ("local function f() f() end assert(xpcall(f, f))", "error in error handling"),
                ("return " + "{" * 10000, "too many syntax levels"),
                (deep + "return cjson.encode(t)", "excessive nesting"),
                (deep + unbounded + "return j.encode(t)", "excessive nesting"),
                (unbounded + "return j.decode(('['):rep(1e5))", "too many nested"),
                ("return cmsgpack.unpack(('\\145'):rep(1e5))", "stack overflow")):
            self.fails(script, text)
        self.assertEqual(self.run_script(deep + "return #cmsgpack.pack(t)"), 17)

    def test_too_much_memory_is_an_error_and_is_given_back(self):
        self.client.call("SETRANGE", "large", 9 * MIB, "x")
        wide = "local t = {('x'):rep(1e4)} for i = 1, 14 do t = {t, t, t} end "
        for script in ("return ('x'):rep(1e12)", "local s = 'x' while true do s = s .. s end",
                       "local t while true do t = {t} end", "return redis.call('get', 'large')",
                       wide + "return cjson.encode(t)", wide + "return cmsgpack.pack(t)",
                       wide + "return t", "local t = {} t[1] = t t[2] = t return t",
                       "return '%s'" % ("x" * 9 * MIB)):
            self.fails(script, "script-memory-limit")
            self.assertLess(self.memory(), 2 * MIB, script[:80])

    def test_others_are_answered_while_much_garbage_is_collected(self):
        self.client.call("CONFIG", "SET", "script-memory-limit", "64mb")
        caller, seen = self.server.client(timeout=120.0), [0]

        def is_seen_shrinking():
            caller.send("EVAL", "local t while true do t = {t} end", 0)
            while not select.select([caller.socket], [], [], 0)[0]:
                seen.append(self.memory())
            self.assertIn("not enough memory", str(caller.read()))
            seen.append(0)
            return any(before - MIB / 8 > after > 8 * MIB for before, after in zip(seen, seen[1:]))
        eirtest.wait_until(is_seen_shrinking)
        self.assertLess(self.memory(), MIB)

    def test_a_lack_of_memory_can_be_caught(self):
        self.assertEqual(self.run_script("""
            local _, why = pcall(function() local t while true do t = {t} end end)
            return {why, #('x'):rep(1e6)}"""), [b"not enough memory", 1000000])

    def test_no_lack_of_memory_ends_the_server(self):
        self.client.call("CONFIG", "SET", "script-memory-limit", "1mb")
        for act in ("cjson.decode('[[1],{\"a\":2}]')", "cmsgpack.pack(many)", "xpcall(act, act)",
                    "redis.call('command')", "loadstring('return {}')", "coroutine.wrap(act)()",
                    "collectgarbage()", "struct.pack('c0', 'abc')", "('abc'):gsub('.', '%0%0')"):
            self.assertRegex(str(self.run_script(STARVED % act)), "^1$|not enough memory")
            self.assertEqual(self.run_script("return redis.call('echo', 'x')"), b"x")

    def test_scripts_of_eval_make_room_for_newer_ones(self):
        for number in range(100):
            self.assertEqual(self.run_script("return #'%d%s' > 0" % (number, "x" * 200000)), 1)
        self.assertGreater(int(self.client.info("stats")["evicted_scripts"]), 90)

    def test_a_library_has_limits_while_it_loads(self):
        for code, text in (("while true do end", "FUNCTION LOAD timeout"),
                           ("local s = ('x'):rep(1e9)", "script-memory-limit")):
            self.assertIn(text, str(self.client.ask("FUNCTION", "LOAD", "#!lua name=a\n" + code)))
        self.assertEqual(self.memory(), 0)

    def test_a_function_cannot_register_another(self):
        self.client.call("FUNCTION", "LOAD", "#!lua name=a\nlocal r = server.register_function "
                         "r('f', function() r('g', r) end)")
        self.assertIn("only be called on FUNCTION LOAD", str(self.client.ask("FCALL", "f", 0)))

    def test_a_line_break_makes_no_second_reply_and_no_second_line(self):
        self.client.call("HELLO", 3)
        for script in ("return {err = ARGV[1]}", "return {ok = ARGV[1]}", "error(ARGV[1])",
                       "error{err = ARGV[1]}", "return redis.error_reply(ARGV[1])",
                       "loadstring('error()', ARGV[1])()", "return _G[ARGV[1]]",
                       "return redis.call('object', ARGV[1])"):
            self.assertIn("a  +forged", str(self.run_script(script, "a\r\n+forged x")), script)
            self.assertEqual(self.client.call("PING"), "PONG")
        self.run_script("redis.log(redis.LOG_WARNING, ARGV[1])", "a\n+forged")
        self.assertIn("<lua> a +forged", self.server.log())
        self.assertNotIn("\n+forged", self.client.text("INFO", "errorstats"))


if __name__ == "__main__":
    eirtest.main()
