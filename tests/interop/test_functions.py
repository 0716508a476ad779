#!/usr/bin/python3
"""Functions are exchanged between Eir and Valkey, and Valkey passes the shared script tests."""
import os
import shutil

import cli
import eirtest
import script_stories
from script_stories import library, library_names

LONG = library("long", "return 7", flags="'no-writes'") + " -- compressible" * 100


@eirtest.needs_peer
class Valkey(script_stories.Stories):
    program = eirtest.peer("valkey-server")


@eirtest.needs_peer
class Functions(eirtest.TestCase):
    def both_ways(self):
        for first, second in (self.start_server, self.start_peer), \
                             (self.start_peer, self.start_server):
            source = first(repl_diskless_sync_delay=0)
            source.call("FUNCTION", "LOAD", LONG)
            yield source, second()

    def has_arrived(self, source, target):
        self.assertEqual(sorted(target.call("FUNCTION", "LIST", "WITHCODE")),
                         sorted(source.call("FUNCTION", "LIST", "WITHCODE")))
        self.assertEqual(target.call("FCALL_RO", "long", 0), 7)

    def test_in_a_dump(self):
        for source, target in self.both_ways():
            source.call("FUNCTION", "LOAD", library("second"))
            target.call("FUNCTION", "RESTORE", source.call("FUNCTION", "DUMP"))
            self.has_arrived(source, target)

    def test_in_a_snapshot(self):
        for source, target in self.both_ways():
            source.call("BGSAVE")
            path = os.path.join(source.folder, "dump.rdb")
            eirtest.wait_until(lambda: shutil.copy(path, target.folder))
            self.has_arrived(source, target.restart())

    def test_in_a_snapshot_of_functions_only(self):
        for source, target in self.both_ways():
            source.call("SET", "k", "v")
            cli.eir("-p", source.port, "--functions-rdb", os.path.join(target.folder, "dump.rdb"),
                    status=0, seconds=60)
            self.has_arrived(source, target.restart())
            self.assertEqual(target.call("DBSIZE"), 0)

    def test_in_a_full_sync_and_in_the_stream(self):
        for source, target in self.both_ways():
            dump = source.call("FUNCTION", "DUMP")
            target.call("FUNCTION", "LOAD", library("own"))
            target.call("REPLICAOF", "127.0.0.1", source.port)
            for change in (["STATS"], ["LOAD", library("second")], ["DELETE", "long"], ["FLUSH"],
                           ["RESTORE", dump]):
                source.call("FUNCTION", *change)
                eirtest.wait_until(lambda: library_names(target) == library_names(source))
            self.has_arrived(source, target)

    def test_to_a_node_that_is_added(self):
        for tool in eirtest.peer("valkey-cli"), eirtest.eir_cli():
            source = self.start_cluster(shards=1, replicas=0, form="commands").nodes[0]
            source.call("FUNCTION", "LOAD", LONG)
            target = self.start_server(cluster_enabled="yes")
            cli.run(tool, "--cluster", "add-node", target.address, source.address, status=0)
            self.has_arrived(source, target)

    def test_commands_are_described_alike(self):
        clients = self.start_server().client(protocol=3), self.start_peer().client(protocol=3)
        runners = ["eval", "eval_ro", "evalsha", "evalsha_ro", "fcall", "fcall_ro"]
        # Do not compare SCRIPT KILL and FUNCTION KILL, because only Eir gives them a FORCE option.
        others = [name for name in clients[1].call("COMMAND", "LIST")
                  if name.startswith((b"script|", b"function|")) and not name.endswith(b"kill")]
        questions = [(word, name) for name in runners + others for word in ("INFO", "DOCS")]
        questions += [(word, name, "x", count, "a", "b") for name in runners
                      for word in ("GETKEYS", "GETKEYSANDFLAGS") for count in (-1, 0, 1, 2, 3, "x")]
        for question in questions:
            with self.subTest(question):
                self.assertEqual(*(client.ask("COMMAND", *question) for client in clients))


if __name__ == "__main__":
    eirtest.main()
