#!/usr/bin/python3
"""Tests that a Lua function aborted by KILL or for lack of memory leaves its library's tables
valid."""
import eirtest
from long_scripts import begin, error_of

# Negative keys fill the hash part of a Lua table, so that adding positive keys forces a rehash,
# which moves those to the array part.
REHASHING = """#!lua name=rehashing
local kept, last = {}, 0
redis.register_function('fill', function(_, args)
  kept, last = {}, 0
  collectgarbage()
  local ballast = {}
  for i = 1, args[1] do ballast[i] = ('x'):rep(4000) .. i end
  repeat
    kept, last = {}, 0
    for i = 1, 1100 do kept[-i] = true end
    for i = 1, 3000 do kept[i] = i last = i end
  until not args[2]
end)
redis.register_function('lost', function()
  local lost = 0
  for i = 1, last do if kept[i] ~= i then lost = lost + 1 end end
  return lost
end)"""

SHIFTING = """#!lua name=shifting
local kept = {}
redis.register_function('shift', function()
  kept = {}
  for i = 1, 50000 do kept[i] = i end
  while true do table.insert(kept, 1, table.remove(kept, 1)) end
end)
redis.register_function('doubled', function()
  for i = 2, #kept do if kept[i] ~= kept[i - 1] + 1 then return i end end
  return 0
end)"""


class Tables(eirtest.TestCase):
    def kill_and_ask(self, library, words, question):
        server = self.start_server(busy_reply_threshold=0)
        client = server.client()
        client.call("FUNCTION", "LOAD", library)
        for _ in range(30):
            with begin(server, "FCALL", *words) as caller:
                client.call("FUNCTION", "KILL")
                self.assertIn("killed", error_of(caller.read()))
            self.assertEqual(client.call("FCALL", question, 0), 0)

    def test_killed_in_a_rehash(self):
        self.kill_and_ask(REHASHING, ("fill", 0, 0, "for ever"), "lost")

    def test_killed_while_elements_move(self):
        self.kill_and_ask(SHIFTING, ("shift", 0), "doubled")

    def test_out_of_memory_in_a_rehash(self):
        client = self.start_server(script_memory_limit="1mb").client()
        client.call("FUNCTION", "LOAD", REHASHING)
        outcomes = set()
        for ballast in range(100, 260):
            outcomes.add(client.ask("FCALL", "fill", 0, ballast) is None)
            client.call("CONFIG", "SET", "script-memory-limit", "2mb")
            self.assertEqual(client.call("FCALL", "lost", 0), 0, ballast)
            client.call("CONFIG", "SET", "script-memory-limit", "1mb")
        self.assertEqual(outcomes, {True, False})

    def test_a_loop_over_large_values_yields_after_each_call(self):
        """The script has a timeout of 1 ms, so the number of loop iterations that it completes
        shows how soon the server checked the time."""
        client = self.start_server().client()
        client.call("FUNCTION", "LOAD", """#!lua name=large
            local text, list, texts, rounds
            local work = {
              tonumber = function() tonumber(text) end, upper = function() text:upper() end,
              reverse = function() text:reverse() end, maxn = function() table.maxn(list) end,
              sort = function() table.sort(texts) end}
            redis.register_function('prepare', function()
              text, list, texts = ('0'):rep(1e6), {}, {}
              for i = 1, 30 do texts[i] = text .. i % 2 end
              for i = 1, 6e4 do list[i] = i end
              collectgarbage()
            end)
            redis.register_function('spin', function(_, args)
              rounds = 0
              while true do work[args[1]]() rounds = rounds + 1 end
            end)
            redis.register_function('rounds', function() return rounds end)""")
        client.call("FCALL", "prepare", 0)
        for name in ("tonumber", "upper", "reverse", "maxn", "sort"):
            client.call("CONFIG", "SET", "script-read-timeout", 1)
            self.assertIn("script-read-timeout", error_of(client.ask("FCALL", "spin", 0, name)))
            client.call("CONFIG", "SET", "script-read-timeout", 0)
            self.assertLess(client.call("FCALL", "rounds", 0), 60, name)


if __name__ == "__main__":
    eirtest.main()
