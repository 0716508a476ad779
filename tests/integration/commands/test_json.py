"""Tests JSON documents: against replies and files recorded from valkey-json, against a model of the
commands, at their limits, and with the features that apply to keys of any type."""
import json
import os
import pathlib
import random
import shutil
import subprocess

import eirtest
from eirtest import wait_until
from formats import json_model, rdb_files
from formats.json_model import text
from mock_primary import MockPrimary
from resp_client import Client, ReplyError, encode

DATA = pathlib.Path(__file__).resolve().parents[2] / "data" / "json"
# The module type id that marks a JSON value in an RDB file, without its last byte, which holds the
# encoding version.
JSON_ID = bytes.fromhex("8145e25238df912c")
TOO_COSTLY = "LIMIT JSON path needs too much time or memory"
ROWS = [{"id": number, "name": "row %d" % number} for number in range(3000)]

# Cases in tests/data/json whose recorded replies are marked as faults of valkey-json, and in which
# Eir replies differently.
DIFFERENT = {
    "parse-041", "parse-048", "parse-049",  # Eir refuses invalid or too deeply nested JSON
    # JSON.TYPE calls a number such as 3 an integer, whichever operation produced it.
    "number-007", "number-021", "number-022", "number-023",
    # JSON.NUMINCRBY and JSON.NUMMULTBY reply with the number that they store.
    "number-024", "number-028", "number-035", "number-036",
    "number-031", "array-028", "set-059",  # in Eir, a JSON write that fails changes nothing
    "path-019", "path-113", "filter-062",  # Eir refuses these malformed paths
    "filter-037",  # unlike valkey-json, Eir allows nested members in a filter, such as @.m.z
    "filter-029",  # unlike valkey-json, Eir returns a filter's matches in document order
    "get-021", "key-018",
    "number-013",  # JSON.RESP keeps the digits of an integer beyond 64 bits with a sign
}
# Cases in which Eir counts a negative index from the end, unlike valkey-json.
FROM_THE_END = {"array-050", "array-051", "array-052", "array-074"}


def payload(encoding, items):
    body = b"\x07" + JSON_ID + bytes([encoding]) + items + b"\x00\x0b\x00"
    return body + rdb_files.crc64(body).to_bytes(8, "little")


def document(key, content, encoding=3):
    return (b"\x07" + rdb_files.text(key) + JSON_ID + bytes([encoding, 5])
            + rdb_files.text(content) + b"\0")


class Commands(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.start_server()
        self.client = self.server.client()
        self.addCleanup(self.client.close)

    def refusal(self, *words):
        reply = self.client.ask(*words)
        self.assertIsInstance(reply, ReplyError, words[:3])
        return str(reply)

    def replay(self, case):
        """Sends the requests of a recorded case, and returns all raw replies as one string."""
        with Client(self.server.port, protocol=case["resp"]) as client:
            for request, _ in case["steps"]:
                client.send(*(word.encode("latin-1") for word in request))
            client.send("QUIT")
            return client.read_until_closed().decode("latin-1").removesuffix("+OK\r\n")

    def test_recorded_replies(self):
        head, *cases = map(json.loads, (DATA / "replies.jsonl").read_text().splitlines())
        setup = [[word.encode("latin-1") for word in request] for request in head["setup"]]
        self.assertEqual(len(cases), 674)
        for case in cases:
            self.client.pipeline(setup)
            ours, theirs = self.replay(case), "".join(reply for _, reply in case["steps"])
            with self.subTest(case["id"], request=case["steps"][0][0]):
                if case["id"] in DIFFERENT | FROM_THE_END:
                    self.assertTrue("open" in case or case["id"] in FROM_THE_END)
                    self.assertNotEqual(ours, theirs)
                else:
                    self.assertEqual(ours, theirs)

    def test_resp_keeps_the_digits_of_a_large_integer(self):
        numbers = [2**64 - 1, -2**63 - 1, 10**30 + 1]
        self.client.call("JSON.SET", "d", "$", text(numbers))
        self.assertEqual(self.client.call("JSON.RESP", "d"), ["[", *(b"%d" % n for n in numbers)])

    def test_negative_bounds_count_from_the_end(self):
        for start in range(-5, 5):
            for stop in range(-5, 5):
                self.client.pipeline([("DEL", "l"), ("RPUSH", "l", 1, 2, 3),
                                      ("JSON.SET", "d", "$", "[1,2,3]")])
                kept = list(map(int, self.client.call("LRANGE", "l", start, stop)))
                self.assertEqual(self.client.call("JSON.ARRTRIM", "d", ".", start, stop), len(kept))
                self.assertEqual(self.client.call("JSON.GET", "d"), text(kept))
        self.client.call("JSON.SET", "d", "$", "[7,8,7,8,9]")
        for words, index in ((7, -3), 2), ((7, -2), -1), ((7, -9), 0), ((8, 2, -2), -1), (
                (7, 1, -2), 2), ((9, 0, -1), 4):
            self.assertEqual(self.client.call("JSON.ARRINDEX", "d", ".", *words), index, words)

    def test_random_commands_agree_with_a_model(self):
        for seed in range(int(os.environ.get("JSON_SEEDS", 6))):
            model = json_model.Document(random.Random(seed))
            self.client.call("JSON.SET", "d", "$", json.dumps(model.box[0], indent=1))
            for _ in range(150):
                words, reply = model.command()
                about = "seed %d: %.200s" % (seed, words)
                self.assertEqual(self.client.ask(words[0], "d", *words[1:]), reply, about)
                self.assertTrue(self.client.call("JSON.GET", "d") == text(model.box[0]), about)
        self.client.call("FLUSHALL", "SYNC")
        wait_until(lambda: self.client.info("modules")["json_num_documents"] in (0, "0"))
        self.assertEqual(int(self.client.info("modules")["json_total_memory_bytes"]), 0)

    def test_no_write_makes_a_document_larger_than_maxmemory(self):
        client = self.start_server(maxmemory="20mb").client()
        client.call("JSON.SET", "d", "$", text([0] * 10000))
        self.assertEqual(client.ask("JSON.SET", "d", "$[*]", text("x" * 4000)).code, "LIMIT")
        triples = ["d", "$[*]", text("x" * 400)] * 20
        self.assertEqual(client.ask("JSON.MSET", *triples).code, "LIMIT")
        self.assertEqual(client.call("JSON.GET", "d", "$[9]"), b"[0]")

    def test_a_write_that_fails_changes_nothing(self):
        before = {"n": [1, 1e308], "a": [[1, 2, 3], []], "rows": ROWS, "o": {}}
        self.client.call("JSON.SET", "d", "$", text(before))
        stored = self.client.call("JSON.GET", "d")
        self.client.call("CONFIG", "SET", "json.max-document-size", len(stored) + 1000)
        changes = self.client.info("persistence")["rdb_changes_since_last_save"]
        deep = "[" * 127 + "]" * 127
        for code, words in (
                ("OVERFLOW", ("JSON.NUMMULTBY", "d", "$.n[*]", 10)),
                ("OUTOFBOUNDARIES", ("JSON.ARRINSERT", "d", "$.a[*]", 2, 0)),
                ("LIMIT Document path", ("JSON.ARRAPPEND", "d", "$.a", deep)),
                ("LIMIT Document path", ("JSON.MERGE", "d", "$.a[0]", deep)),
                ("LIMIT Document size", ("JSON.SET", "d", "$.rows[*].more", 1)),
                ("LIMIT Document size", ("JSON.STRAPPEND", "d", "$..name", '"x"')),
                ("LIMIT Document size", ("JSON.MSET", "new", "$", 1, "d", "$.o.x", text("x" * 600),
                                         "d", "$.y", text("y" * 600))),
                ("NONEXISTENT", ("JSON.MSET", "d", "$.rows[7:70].z", 0, "d", "$.o.x", 1,
                                 "d", "$", "{}", "d", "$.rows[9].id", 2))):
            self.assertIn(code, self.refusal(*words))
            self.assertTrue(self.client.call("JSON.GET", "d") == stored, words)
        self.assertEqual(self.client.info("persistence")["rdb_changes_since_last_save"], changes)

    def test_paths_and_replies_are_bounded(self):
        call = self.client.call
        call("JSON.SET", "deep", "$", "[" * 100 + "]" * 100)
        self.assertEqual(len(call("JSON.TYPE", "deep", "$" + "..*" * 20)), 80)
        self.assertEqual(self.refusal("JSON.GET", "deep", "$" + "[0,0,0,0]" * 50), TOO_COSTLY)
        self.assertEqual(call("JSON.ARRAPPEND", "deep", "$" + "[0,0,0,0]" * 50, 1), [2])
        self.assertEqual(self.refusal("JSON.GET", "deep", "INDENT", "x" * 200_000), TOO_COSTLY)
        self.assertIn("recursive descent", self.refusal("JSON.GET", "deep", "$" + "..*" * 21))
        self.assertIn("Parser recursion", self.refusal("JSON.GET", "deep", "$[?" + "(" * 100_000))
        self.assertIn("Query string", self.refusal("JSON.GET", "deep", "$" + ".a" * 70_000))
        self.assertIn("nesting", self.refusal("JSON.SET", "deep", "$", "[" * 1_000_000))
        call("JSON.SET", "rows", "$", text(ROWS))
        many_tests = "$[?(%s)]" % "||".join(["@.id==$[9].name", "@.name==$[9].id"] * 2500)
        self.assertEqual(self.refusal("JSON.GET", "rows", many_tests), TOO_COSTLY)
        large = text("x" * 1_000_000)
        self.assertIn("Document size", self.refusal("JSON.SET", "rows", "$[*].id", large))
        self.assertEqual(self.refusal("JSON.MERGE", "rows", "$[*]", large), TOO_COSTLY)
        call("JSON.SET", "large", "$", b"[%s]" % large)
        self.assertEqual(self.refusal("JSON.RESP", "large", "$[%s0]" % ("0," * 2000)), TOO_COSTLY)
        self.assertLess(int(self.client.info("memory")["used_memory_peak"]), 100 << 20)

    def after(self, document, verb, *words):
        self.client.call("JSON.SET", "d", "$", text(document))
        reply = self.client.call("JSON." + verb, "d", *words)
        return reply, json.loads(self.client.call("JSON.GET", "d"))

    def test_only_the_path_of_the_root_deletes_the_key(self):
        tasks = {"done": True, "l": [{"done": True}, {}]}
        self.assertEqual(self.after(tasks, "DEL", "$..[?(@.done)]"), (1, {"done": True, "l": [{}]}))
        self.assertEqual(self.after(tasks, "DEL", "$.."), (3, {"done": True}))
        for path in "", "$[?(@.done)]", "[?(@.done)]":
            self.assertEqual(self.after(tasks, "FORGET", path), (0, tasks))

    def test_a_dot_keeps_a_filter_apart_from_a_wildcard(self):
        self.assertEqual(self.after([[1, 3], 7], "DEL", "$[*].[?(@>2)]"), (2, [[1]]))
        self.assertEqual(self.after([[1, 3], 7], "DEL", "$[*][?(@>2)]"), (1, [[1, 3]]))
        self.assertEqual(self.after({"x": 1, "y": 3}, "DEL", "$.*.[?(@>2)]"), (1, {"x": 1}))

    def test_a_step_behind_a_union_skips_a_scalar_as_in_release_4(self):
        rows = [{"b": 1}, 2]
        for path in "$[1,0].b", "$[0,1].b":
            self.assertEqual(self.after(rows, "GET", path), (b"[1]", rows))
            self.assertEqual(self.after(rows, "SET", path, 3), ("OK", [{"b": 3}, 2]))
            self.assertEqual(self.after(rows, "DEL", path), (1, [{}, 2]))

    def test_a_backslash_that_begins_no_escape_stands_for_itself(self):
        for spelled, name in (r"C:\dir\new", "C:\\dir\\new"), (r"a\d\'", "a\\d'"), (r"a\n", "a\n"):
            self.assertEqual(self.after({}, "SET", "$['%s']" % spelled, 1), ("OK", {name: 1}))

    def test_a_filter_looks_at_any_depth(self):
        rows = [{"a": {"b": [{"c": 1}]}}, {"a": {"c": 1}}, {"a": 1}]
        for test in "@.a.b", "@.a.b[0].c==1", "@.a.b[?(@.c)]", "@.a.c>1||0<@['a'].b[-1].c":
            self.assertEqual(self.after(rows, "DEL", "$[?(%s)]" % test), (1, rows[1:]))

    def test_the_error_says_where_a_text_is_wrong(self):
        self.client.call("JSON.SET", "d", "$", "[]")
        for good, bad in (("1,", "]"), ("", "tru]"), ('"a', r'\x"]'), ('"a', ""), ('{"a" ', "1}]"),
                          ("{", "a:1}]"), ("1] ", "x"), ("", "1e999]"), ("1", "}")):
            good = r'[ "\u0041", ' + good
            self.assertRegex(self.refusal("JSON.ARRAPPEND", "d", "$", 1, good + bad),
                             "syntax error at offset %d of argument 4$" % len(good))

    def test_a_long_list_of_ids_is_answered(self):
        rows = [{"text": "x" * 50, "id": n, "name": "%036d" % n} for n in range(10000)]
        self.client.call("JSON.SET", "d", "$", text(rows))
        for test in "@.id==%d", "@.name=='%036d'":
            path = "$[?(%s)]" % "||".join(test % number for number in range(0, 10000, 20))
            self.assertEqual(self.client.call("JSON.GET", "d", path), text(rows[::20]))

    def test_the_limit_on_work_is_for_the_command(self):
        path, keys = "$[?(@.a||@.b||@.c)]", ["k%d" % number for number in range(300)]
        self.client.call("JSON.SET", "d", "$", text(ROWS))
        for words in (("JSON.GET", "d", *[path] * 300), ("JSON.MGET", *["d"] * 300, path),
                      ("JSON.MSET", *["d", path, 1] * 300)):
            self.assertEqual(self.refusal(*words), TOO_COSTLY)
        self.client.pipeline([("COPY", "d", key) for key in keys])
        self.assertEqual(self.client.call("JSON.MGET", *keys, path), [b"[]"] * 300)

    def test_long_names_and_the_order_of_strings_count_as_work(self):
        self.client.call("JSON.MSET", "names", "$", text([{"k" * 1_000_000: 1}]),
                         "strings", "$", text({"l": "x" * 1000, "a": ["x" * 1000] * 200}))
        for key, path in (("names", "$[%s0].*" % ("0," * 1000)),
                          ("strings", "$.a[?(%s)]" % "||".join(["@>$.l"] * 500))):
            self.assertEqual(self.refusal("JSON.TYPE", key, path), TOO_COSTLY)

    def test_the_limit_on_growth_is_for_the_command(self):
        self.client.call("CONFIG", "SET", "maxmemory", "20mb")
        for key in "abc":
            self.client.call("JSON.SET", key, "$", text([0] * 1000))
        triples = [word for key in "abc" for word in (key, "$[*]", text("x" * 10000))]
        self.assertEqual(self.refusal("JSON.MSET", *triples), TOO_COSTLY)
        self.assertEqual(self.client.call("JSON.MSET", *triples[:3]), "OK")

    def test_a_reply_beyond_the_memory_of_scripts_is_refused(self):
        self.client.call("CONFIG", "SET", "script-memory-limit", "5mb")
        self.client.call("JSON.SET", "d", "$", text([0] * 1000))
        script = "return redis.pcall('JSON.GET', KEYS[1], 'INDENT', ARGV[1])"
        self.assertEqual(self.refusal("EVAL", script, 1, "d", " " * 10000), TOO_COSTLY)

    def test_a_reply_beyond_the_limits_is_refused(self):
        call, repeated = self.client.call, "$[%s0]" % ("0," * 99)
        large = text({"x" * 300_000: [0] * 1000})
        call("JSON.MSET", "d", "$", b"[%s]" % large, "deep", "$", b"[" * 100 + large + b"]" * 100)
        for option, form in (("maxmemory", "%s"), ("maxmemory-clients", "%s"),
                             ("client-output-buffer-limit", "normal %s 0 0")):
            call("CONFIG", "SET", option, form % "10mb")
            for verb, *words in (("GET", "d", "INDENT", " " * 10000), ("GET", "d", *["."] * 100),
                                 ("GET", "d", repeated), ("MGET", *["d"] * 100, "$"),
                                 ("RESP", "d", repeated), ("OBJKEYS", "d", repeated),
                                 ("ARRPOP", "deep", "$..*")):
                self.assertEqual(self.refusal("JSON." + verb, *words), TOO_COSTLY)
            self.assertEqual(len(call("JSON.OBJKEYS", "deep", "$..")), 102)
            call("CONFIG", "SET", option, form % 0)
        call("CONFIG", "SET", "maxmemory", 1)
        self.assertEqual(call("JSON.GET", "d", "[0]"), large)

    def test_restore_obeys_the_limits_unless_a_slot_moves(self):
        node = self.start_server(cluster_enabled="yes").client()
        node.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        wait_until(lambda: node.ask("SET", "d", "old") == "OK")
        words = "d", 0, payload(3, b"\x05\x06[[[]]]"), "REPLACE"
        for depth, size, error in (2, 6, "nesting limit"), (3, 5, "size limit"):
            node.call("CONFIG", "SET", "json.max-path-limit", depth, "json.max-document-size", size)
            self.assertIn(error, str(node.ask("RESTORE", *words)))
        self.assertEqual(node.call("GET", "d"), b"old")
        self.assertEqual(node.call("RESTORE-ASKING", *words), "OK")

    def test_memory(self):
        record, rows = {"text": "x" * 119}, [{"id": n, "name": "item", "ok": 1} for n in range(107)]
        for key, value, size, most in ("record", record, 130, 190), ("rows", rows, 3315, 4000):
            self.assertGreaterEqual(len(text(value)), size)
            self.client.call("JSON.SET", key, "$", text(value))
            self.assertLessEqual(self.client.call("MEMORY", "USAGE", key), most)

    def test_events_rights_and_modules(self):
        call = self.client.call
        call("CONFIG", "SET", "notify-keyspace-events", "Kg")
        with self.server.client() as listener:
            listener.call("SUBSCRIBE", "__keyspace@0__:d")
            call("JSON.SET", "d", "$", '{"a":[1]}')
            call("JSON.MSET", "d", "$.b", 1, "d", "$.c", 2)
            call("JSON.ARRPOP", "d", "$.none")
            call("JSON.FORGET", "d")
            call("PUBLISH", "__keyspace@0__:d", "end")
            self.assertEqual([listener.read()[2] for _ in range(6)],
                             b"json.set json.mset json.mset json.arrpop json.del end".split())
        call("ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@json", "-@write")
        self.assertEqual(call("ACL", "DRYRUN", "reader", "JSON.GET", "d"), "OK")
        for words in ("JSON.DEL", "d"), ("GET", "d"):
            self.assertIn(b"no permissions", call("ACL", "DRYRUN", "reader", *words))
        self.assertEqual(call("MODULE", "LIST")[0][:4], [b"name", b"json", b"ver", 10002])
        self.assertEqual(call("HELLO")[-2:], [b"modules", call("MODULE", "LIST")])

    def test_payloads(self):
        call, recorded = self.client.call, json.loads((DATA / "dumps.json").read_text())
        samples = {**recorded["keys"], "tree": recorded["encoding_0"]}
        for key, sample in samples.items():
            if "dump_hex" in sample:
                call("RESTORE", key, 0, bytes.fromhex(sample["dump_hex"]))
                self.assertEqual(call("JSON.GET", key).decode(), sample["value"])
        # The payloads of these keys are not compressed, so DUMP must give exactly the recorded
        # bytes.
        for key in "integer", "null", "string", "numbers", "expiring":
            self.assertEqual(call("DUMP", key).hex(), samples[key]["dump_hex"])
        for rest in b"\x02\x00", b"\x02\x01\x05\x01a\x05\x01b":
            call("RESTORE", "early", 0, payload(2, b"\x05\x04[1 ]" + rest), "REPLACE")
            self.assertEqual(call("JSON.GET", "early"), b"[1]")
        self.assertIn("not supported", self.refusal("RESTORE", "k", 0, payload(4, b"\x05\x01\xf6")))
        for bad in payload(3, b"\x05\x02[1"), payload(0, b"\x02\x40\x40\x02\x01" * 2000):
            self.assertIn("Bad data format", self.refusal("RESTORE", "k", 0, bad))


class Files(eirtest.TestCase):
    def test_the_snapshot_of_valkey_json_loads(self):
        server = self.new_server(loadmodule="/usr/lib/valkey/libjson.so")
        shutil.copy(DATA / "json.rdb", os.path.join(server.folder, "dump.rdb"))
        server.start()
        self.assertIn("JSON is built in", server.log())
        for key, sample in json.loads((DATA / "dumps.json").read_text())["keys"].items():
            verb = "GET" if sample["type"] == "string" else "JSON.GET"
            self.assertEqual(server.call(verb, key).decode(), sample["value"])
            self.assertEqual(server.call("PEXPIRETIME", key), sample.get("expire_at_ms", -1))

    def test_encoding_4_is_refused_by_name_or_skipped(self):
        content = rdb_files.snapshot(document(b"new", b"\xf6", 4), document(b"old", b"1"))
        refusing, skipping = self.new_server(), self.new_server(skip_unsupported_keys="yes")
        for server in refusing, skipping:
            pathlib.Path(server.folder, "dump.rdb").write_bytes(content)
        self.assertIn('1 ReJSON-RL v4 ("new")', self.refuse_to_start(refusing))
        self.assertEqual(skipping.start().call("KEYS", "*"), [b"old"])

    def test_documents_outlive_restarts_and_reach_a_replica(self):
        server = self.start_server(appendonly="yes", aof_use_rdb_preamble="no",
                                   repl_diskless_sync_delay=0)
        server.call("JSON.SET", "large", "$", text({"rows": ROWS}))
        server.call("JSON.SET", "deep", "$", "[[[1]]]")
        server.call("EXPIRE", "large", 10**6)
        server.call("BGREWRITEAOF")
        replica = self.start_server(replicaof="127.0.0.1 %d" % server.port)
        replica.call("CONFIG", "SET", "json.max-path-limit", 1, "json.max-document-size", 10)
        eirtest.wait_replicated(server)
        server.call("EVAL", "server.call('JSON.DEL', KEYS[1], '$.rows[?(@.id<9)]')", 1, "large")
        server.call("JSON.NUMINCRBY", "deep", "$..*", 0.1)
        server.call("RESTORE", "restored", 0, server.call("DUMP", "deep"))
        server.call("COPY", "large", "copy")
        server.call("JSON.MERGE", "copy", "$.rows[*]", '{"name":null,"x":[]}')
        eirtest.wait_replicated(server)
        digest = server.call("DEBUG", "DIGEST")
        self.assertEqual(replica.call("DEBUG", "DIGEST"), digest)
        server.restart()
        self.assertEqual(server.call("DEBUG", "DIGEST"), digest)
        server.call("SAVE")
        for name in "dump.rdb", "appendonlydir/appendonly.aof.manifest":
            report = subprocess.run([eirtest.eir_check(), os.path.join(server.folder, name)],
                                    capture_output=True, text=True, check=True).stdout
            self.assertNotIn("support", report)


class WritesOfRedis(eirtest.TestCase):
    """JSON.ARRTRIM 0 -1 keeps all elements in Redis, and none if valkey-json has sent it."""
    TRIM = encode("JSON.ARRTRIM", "d", "$", 0, -1)

    def follow(self, **options):
        primary = MockPrimary(rdb_files.snapshot(document(b"d", b"[1]"), magic=b"REDIS0012"))
        self.addCleanup(primary.close)
        replica = self.start_server(replicaof="127.0.0.1 %d" % primary.address[1], **options)
        primary.accept()
        primary.sync_in_full()
        wait_until(lambda: replica.call("EXISTS", "d"))
        return primary, replica

    def test_a_replica_says_that_it_has_diverged(self):
        primary, replica = self.follow()
        primary.send(self.TRIM)
        wait_until(lambda: "diverged" in replica.log())
        self.assertEqual(replica.call("JSON.GET", "d"), b"[1]")

    def test_the_option_drops_the_key(self):
        primary, replica = self.follow(skip_unsupported_keys="yes")
        primary.send(self.TRIM)
        wait_until(lambda: not replica.call("EXISTS", "d"))

    def test_own_writes_after_a_promotion_are_not_taken_for_those_of_redis(self):
        _, server = self.follow(appendonly="yes")
        wait_until(lambda: server.client().info("persistence")["aof_rewrite_in_progress"]
                   in (0, "0"))
        server.call("REPLICAOF", "NO", "ONE")
        server.call("JSON.ARRAPPEND", "d", "$", 2)
        server.restart()
        self.assertEqual(server.call("JSON.GET", "d"), b"[1,2]")

    def test_an_aof_of_any_redis_is_refused(self):
        server = self.new_server(appendonly="yes")
        # The AOF's base looks as if Redis had written it: RDB version 11, without the field
        # valkey-ver.
        base = rdb_files.snapshot(document(b"d", b"[1]"))
        pathlib.Path(server.folder, "appendonly.aof").write_bytes(base + self.TRIM)
        self.assertIn('1 RedisJSON ("d")', self.refuse_to_start(server))


if __name__ == "__main__":
    eirtest.main()
