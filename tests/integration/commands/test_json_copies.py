"""Tests that JSON writes give the same documents on replicas and from the AOF, or else fail
visibly. This includes replication to and from Valkey with the valkey-json module."""
import json
import os

import eirtest
from eirtest import wait_until
from formats import json_writes
from formats.json_model import text
from formats.json_writes import differences, documents
from mock_primary import MockPrimary
from resp_client import encode

ROUNDS = int(os.environ.get("JSON_ROUNDS", 120))
MODULE = {"json.peers-have-module": "yes"}
ROWS = [{"id": number, "n": "u%d" % number} for number in range(3000)]
EMPTY_SNAPSHOT = b"VALKEY080\xfa\x0avalkey-ver\x059.1.2\xff" + bytes(8)


def logged(server):
    path = os.path.join(server.folder, "appendonlydir", "appendonly.aof.1.incr.aof")
    return list(json_writes.commands_in(path))


class OwnWrites(eirtest.TestCase):
    def start_pair(self, **options):
        primary = self.start_server(appendonly="yes", repl_diskless_sync_delay=0, **options)
        replica = self.start_server(replicaof="127.0.0.1 %d" % primary.port)
        primary.call("CONFIG", "SET", "auto-aof-rewrite-percentage", 0)
        eirtest.wait_replicated(primary)
        return primary, replica

    def write_at_random(self, **options):
        primary, replica = self.start_pair(**options)
        json_writes.write_rounds(primary.client(), ROUNDS)
        eirtest.wait_replicated(primary)
        written, commands = documents(primary), logged(primary)
        self.assertEqual(differences(written, documents(replica)), [])
        self.assertEqual(replica.client().info("stats")["unexpected_error_replies"], "0")
        primary.restart()
        self.assertEqual(differences(written, documents(primary)), [])
        return written, commands

    def test_random_writes_reach_a_replica_and_the_aof(self):
        self.write_at_random()

    def test_random_writes_reach_the_module_too(self):
        written, commands = self.write_at_random(**MODULE)
        module = json_writes.StrictModule()
        for command in commands:
            module.run(*command)
        self.assertEqual(differences(written, module.documents()), [])

    def sent_for(self, server, document, verb, *words, key="d"):
        server.call("JSON.SET", key, "$", text(document))
        before = len(logged(server))
        server.call("JSON." + verb, key, *words)
        return [b" ".join(command).decode() for command in logged(server)[before:]]

    def test_a_trim_goes_with_absolute_indexes(self):
        server = self.start_server(appendonly="yes")
        self.assertEqual(self.sent_for(server, [1, 2, 3, 4, 5], "ARRTRIM", "$", -2, -1),
                         ["jSoN.arrtrim d $ 3 4"])
        self.assertEqual(self.sent_for(server, [1, 2], "ARRTRIM", ".", 0, -3),
                         ["jSoN.arrtrim d . 1 0"])
        self.assertEqual(self.sent_for(server, [ROWS[:90], ROWS[:50]], "ARRTRIM", "$[*]", -40, -1),
                         ["MULTI", "jSoN.arrtrim d $[0] 50 89", "jSoN.arrtrim d $[1] 10 49",
                          "EXEC"])

    def test_a_replayed_trim_keeps_the_meaning_that_it_had_for_its_sender(self):
        server = self.new_server(appendonly="yes")
        with open(os.path.join(server.folder, "appendonly.aof"), "wb") as file:
            for name in "jSoN", "JSON":
                file.write(encode(name + ".set", name, "$", "[[1,2,3],[1,2,3]]")
                           + encode(name + ".arrtrim", name, "$[0]", 0, -1)
                           + encode(name + ".arrtrim", name, "$[1]", -1, 1))
        self.assertEqual(server.start().call("JSON.MGET", "jSoN", "JSON", "."), [b"[[],[1,2]]"] * 2)

    def test_a_merge_goes_to_the_module_as_one_transaction(self):
        server = self.start_server(appendonly="yes", **MODULE)
        self.assertEqual(self.sent_for(server, ROWS, "MERGE", "$[2000]", '{"n":null,"x":1}'),
                         ["MULTI", 'jSoN.del d $[2000]["n"]', 'jSoN.set d $[2000]["x"] 1', "EXEC"])

    def test_only_the_module_gets_the_parent_of_a_name_that_it_misreads(self):
        server = self.start_server(appendonly="yes")
        write = {"o": {}, "rows": ROWS}, "SET", "$.o['a/b']", 1
        self.assertEqual(self.sent_for(server, *write), ["jSoN.set d $.o['a/b'] 1"])
        server.call("CONFIG", "SET", "json.peers-have-module", "yes")
        self.assertEqual(self.sent_for(server, *write), ['jSoN.set d $["o"] {"a/b":1}'])

    def test_the_module_does_not_get_a_union_that_it_refuses(self):
        server = self.start_server(appendonly="yes", **MODULE)
        self.assertEqual(self.sent_for(server, [{"b": 1}, 2], "SET", "$[1,0].b", 3),
                         ['jSoN.set d $[0]["b"] 3'])

    def check_mset(self, stored, triples, options=MODULE):
        """Checks that a JSON.MSET replicates at most a few times the size of the command and its
        documents, and that all copies of the documents agree."""
        primary, replica = self.start_pair(**options)
        client = primary.client()
        for key, document in stored.items():
            client.call("JSON.SET", key, "$", text(document))
            client.call("PEXPIREAT", key, json_writes.EXPIRY_MS)
        command = ["JSON.MSET", *(word for triple in triples for word in triple)]
        for attempt in "adds", "overwrites":
            before = int(client.info("replication")["master_repl_offset"])
            self.assertEqual(client.call(*command), "OK")
            sent = int(client.info("replication")["master_repl_offset"]) - before
            eirtest.wait_replicated(primary)
            written = documents(primary)
            size = sum(len(document) for document, _ in written.values())
            self.assertLess(sent, len(encode(*command)) + 3 * size, attempt)
            self.assertEqual(differences(written, documents(replica)), [])
        commands, module = logged(primary), json_writes.StrictModule()
        self.assertEqual((commands.count([b"MULTI"]), commands[-1]), (2, [b"EXEC"]))
        for words in commands:
            module.run(*words)
        self.assertEqual(differences(written, module.documents()), [])
        primary.restart()
        self.assertEqual(differences(written, documents(primary)), [])
        return sent

    def test_many_triples_do_not_send_one_object_many_times(self):
        for document, path, count, size in (({}, "$['a/%d']", 10, 100_000),
                                            ({}, "$['a/%d']", 640, 10),
                                            ({"rows": ROWS}, "$['/%d']", 500, 1),
                                            ({"p/q": {}}, "$['p/q'].n%d", 39, 10_000)):
            with self.subTest(path=path, count=count):
                self.check_mset({"d": document},
                                [("d", path % number, text("x" * size)) for number in range(count)])

    def test_many_paths_that_release_4_lacks_do_not_send_one_array_many_times(self):
        self.check_mset({"d": {"rows": ROWS}}, [("d", "$rows[*].id", n) for n in range(9)], {})

    def test_documents_sent_in_place_of_triples_have_all_writes_and_their_expiry(self):
        triples = [(key, path % number, text("x" * 100))
                   for number in range(50) for path in ("$['~%d']", "$.n%d") for key in "def"]
        triples += [("e", "$", "{}"), ("new", "$", 1), ("e", "$.last", 2)]
        self.check_mset({key: {} for key in "def"}, triples)

    def test_one_triple_for_each_of_many_keys_is_accepted(self):
        self.check_mset({key: {} for key in range(300)},
                        [(key, "$['a/b']", text("x" * 20000)) for key in range(300)])

    def test_a_few_small_triples_do_not_send_a_large_document(self):
        triples = [("d", "$.o['a/%d']" % number, 1) for number in range(5)]
        self.assertLess(self.check_mset({"d": {"o": {}, "rows": ROWS}}, triples), 1000)

    def test_long_names_and_keys_do_not_multiply_an_effect(self):
        server = self.start_server(appendonly="yes", **MODULE)
        for key, name in ("k" * 50_000, "a"), ("d", "a" * 50_000), ("d", "a" * 200_000):
            sent = self.sent_for(server, {name: ROWS}, "SET", "$.*[::50].id", 0, key=key)
            self.assertEqual(len(sent), 1)


class ReplayedWrites(eirtest.TestCase):
    def follow(self, **options):
        primary = MockPrimary(EMPTY_SNAPSHOT)
        self.addCleanup(primary.close)
        replica = self.start_server(replicaof="127.0.0.1 %d" % primary.address[1], **options)
        primary.accept()
        primary.sync_in_full()
        return primary, replica

    def replay(self, document, verb, *words):
        """Sends a JSON write to a replica as valkey-json would. Returns the resulting document, or
        None if the replica has refused the write."""
        primary, replica = self.follow()
        primary.send(encode("JSON.SET", "d", "$", text(document))
                     + encode("JSON." + verb, "d", *words) + encode("SET", "end", 1))
        with replica.client() as client:
            def has_failed():
                return client.info("stats")["unexpected_error_replies"] != "0"
            wait_until(lambda: has_failed() or client.ask("GET", "end") == b"1")
            return None if has_failed() else json.loads(client.call("JSON.GET", "d"))

    def test_writes_of_the_module_mean_what_they_meant_there(self):
        costly = "$[?(%s||@.id>0)]" % "||".join(["@.n==0||@.id<0"] * 1000)
        for document, words, result in (
                ({"a": 1}, ("SET", "$a", 2), {"a": 2}),
                ({}, ("SET", r"$['CORP\ada']", 1), {"CORP\\ada": 1}),
                ({"a": 1, "b": [{"a": 1}]}, ("DEL", "$..[?(@.a)]"), {"a": 1, "b": []}),
                ([[1, 3], 7], ("DEL", "$[*].[?(@>2)]"), [[1]]),
                ({"a": {"a": 0}, "b/c": 0}, ("SET", "$..a", 1), {"a": 1, "b/c": 0}),
                (ROWS, ("DEL", costly), ROWS[:1])):
            self.assertEqual(self.replay(document, *words), result, words[1][:20])

    def test_replayed_writes_with_an_unknown_result_fail(self):
        for write in (({"a": {"a": 0}}, "SET", "$..a", '{"a":1}'),
                      ({"b/c": 1}, "SET", "$.b~1c", 2),
                      ({"b/c": [1]}, "DEL", "$.*[0]"),
                      ({"~": {}}, "SET", "$.*.new", 1),
                      ({}, "SET", r"$['CORP\tom']", 1),
                      ([{"b": 1}, 2], "DEL", "$[1,0].b"),
                      ("a", "STRAPPEND", text("\0b")),
                      ({}, "MSET", "$.a", 1, "d", "$.b", 2)):
            self.assertIsNone(self.replay(*write), write)

    def test_the_module_does_not_get_a_merge_that_only_passes_through(self):
        primary, middle = self.follow(repl_diskless_sync_delay=0, **MODULE)
        with middle.client() as module, middle.client() as again, middle.client() as client:
            for link in module, again:
                link.call("REPLCONF", "version", "9.1.2", "capa", "psync2")
            self.assertIn("CONTINUE", module.call("PSYNC", "1" * 40, 1))
            primary.send(encode("jSoN.set", "d", "$", "{}"))
            self.assertEqual(module.read()[0], b"jSoN.set")
            primary.send(encode("jSoN.merge", "d", "$", '{"a":1}'))
            self.assertEqual(module.read_until_closed(), b"")
            again.send("PSYNC", "1" * 40, 1)
            wait_until(lambda: client.info("stats")["sync_full"] == "1")
        self.assertIn("could misread", middle.log())


if __name__ == "__main__":
    eirtest.main()
