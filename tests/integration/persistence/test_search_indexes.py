"""Tests that the definitions of search indexes go wherever a stand-alone server's keys go."""
import json
import os

import cli
import eirtest
import restores
from eirtest import wait_replicated, wait_until
from formats import aof_files, rdb_files, search_indexes
from formats.search_indexes import names, record
from mock_primary import MockPrimary

TAG = ("SCHEMA", "t", "TAG")


def info(node, section="all"):
    with node.client() as client:
        return client.info(section)


def ask(node, *words):
    with node.client() as client:
        return client.ask(*words)


def snapshot_with(*texts):
    fields = (b"\xfa" + rdb_files.text(b"eir-index") + b"\x80" + len(text).to_bytes(4, "big") + text
              for text in texts)
    return rdb_files.snapshot(*fields, rdb_files.select(0), rdb_files.string(b"k"))


def put_snapshot(node, content):
    with open(os.path.join(node.folder, "dump.rdb"), "wb") as file:
        file.write(content)


class Case(eirtest.TestCase):
    def start_filled(self, **options):
        node = self.start_server(repl_diskless_sync_delay=0, **options)
        for db in 0, 3:
            search_indexes.create(node, db)
        search_indexes.add_documents(node, 3)
        return node

    def check(self, node):
        search_indexes.check(self, node)
        search_indexes.check(self, node, 3, has_documents=True)

    def follow(self, replica, primary):
        replica.call("REPLICAOF", "127.0.0.1", primary.port)
        self.wait_level(replica, primary)

    def wait_level(self, replica, primary):
        def is_level():
            ours, theirs = info(replica, "replication"), info(primary, "replication")
            return (ours["master_link_status"] == "up" and
                    ours["master_repl_offset"] == theirs["master_repl_offset"])
        wait_until(is_level, 20)


class Files(Case):
    def test_a_snapshot_has_them(self):
        node = self.start_filled()
        node.call("DEBUG", "RELOAD")
        self.check(node)
        node.call("FT.CREATE", "unsaved", *TAG)
        node.call("FT.DROPINDEX", "shop")
        node.call("DEBUG", "RELOAD", "NOSAVE")
        self.check(node)
        node.kill()
        self.check(node.start())
        path = os.path.join(node.folder, "dump.rdb")
        report = json.loads(cli.run(eirtest.eir_check(), path, "--json", status=0).out)
        self.assertEqual(len(report["indexes"]), 6)

    def test_names_may_hold_any_byte(self):
        node, name = self.start_server(appendonly="yes"), bytes(range(1, 256)) + b"\0"
        node.call("FT.CREATE", name, "PREFIX", 1, name, *TAG)
        node.call("FT.ALIASADD", name[::-1], name)
        node.call("HSET", name, "t", "x")
        node.restart().call("DEBUG", "RELOAD")
        self.assertEqual(node.call("FT.SEARCH", name[::-1], "@t:{x}", "NOCONTENT"), [1, name])

    def test_an_aof_has_them_in_its_increment_and_in_either_base(self):
        node = self.start_filled(appendonly="yes")
        self.check(node.restart())
        for has_preamble in "yes", "no":
            node.call("CONFIG", "SET", "aof-use-rdb-preamble", has_preamble)
            aof_files.rewrite(node)
            self.check(node.restart())
        with node.client() as client:
            client.call("SWAPDB", 3, 5)
            client.call("FLUSHDB")
            client.call("DEBUG", "LOADAOF")
        self.assertEqual((names(node), names(node, 3)), ([], []))
        search_indexes.check(self, node, 5, has_documents=True)

    def test_each_change_counts_towards_a_save_point(self):
        node = self.start_server()
        for words in (("FT.CREATE", "i", *TAG), ("FT.ALTER", "i", "SCHEMA", "ADD", "u", "TAG"),
                      ("FT.ALIASADD", "a", "i"), ("FT.ALIASDEL", "a"), ("FT.DROPINDEX", "i"),
                      ("FT.CREATE", "i", *TAG), ("FLUSHDB",)):
            node.call("SAVE")
            node.call(*words)
            self.assertNotEqual(info(node)["rdb_changes_since_last_save"], "0", words)

    def test_a_snapshot_has_those_of_its_own_time(self):
        node = self.start_filled(rdb_key_save_delay=20000)
        with node.client() as client:
            client.call("BGSAVE")
            wait_until(lambda: info(node)["current_save_keys_total"] != "0" or
                       info(node)["rdb_bgsave_in_progress"] == "0")
            client.call("FT.DROPINDEX", "shop", "DD")
            client.call("FT.CREATE", "later", *TAG)
        wait_until(lambda: info(node)["rdb_bgsave_in_progress"] == "0")
        node.kill()
        self.check(node.start())

    def test_without_an_index_the_files_have_no_trace_of_one(self):
        node = self.start_server(appendonly="yes", aof_use_rdb_preamble="no", rdbcompression="no")
        node.call("FT.CREATE", "i", *TAG)
        node.call("FT.DROPINDEX", "i")
        node.call("SAVE")
        aof_files.rewrite(node)
        node.stop()
        for folder, _, files in os.walk(node.folder):
            for name in files:
                with open(os.path.join(folder, name), "rb") as file:
                    self.assertFalse(name.endswith((".rdb", ".aof")) and
                                     b"eir-index" in file.read(), name)

    def test_a_bad_definition_is_dropped_with_a_warning_and_the_rest_loads(self):
        node = self.new_server()
        put_snapshot(node, snapshot_with(
            record("load", 0, [], "new\nline", "SCHEMA", "f", "HOLOGRAM"), b"4:load,1:0,99",
            record("load", 16, [], "far", *TAG), record("move", 0, [], "later", *TAG),
            record("load", 0, ["a"], "good", *TAG)))
        self.assertEqual((names(node.start()), node.call("GET", "k")), ([b"good"], b"value"))
        self.assertRegex(node.log(), r'Dropped 4 stored definitions .*"new\\nline"')

    def test_a_client_cannot_send_a_record(self):
        node = self.start_server()
        word = b"eir-index:" + record("set", 0, [], "i", *TAG)
        node.call("PING", word)
        node.call("EVAL", "return server.call('PING', ARGV[1])", 0, word)
        self.assertEqual(names(node), [])


class Replicas(Case):
    def test_the_stream_has_them_down_a_chain_and_into_an_aof(self):
        top, middle = (self.start_server(repl_diskless_sync_delay=0) for _ in range(2))
        last = self.start_server(appendonly="yes")
        self.follow(middle, top)
        self.follow(last, middle)
        wait_until(lambda: info(last)["aof_rewrite_in_progress"] == "0" and
                   info(last)["aof_rewrite_scheduled"] == "0")
        search_indexes.create(top)
        with top.client() as client:
            client.pipeline([("MULTI",), ("SELECT", 1), ("FT.CREATE", "i", *TAG),
                             ("HSET", "h", "t", "x"), ("EXEC",)])
            client.call("EVAL", "server.call('FT.ALIASADD', 'a', 'i')", 0)
        self.wait_level(last, top)
        for node in middle, last, None:
            node = node or last.restart()
            search_indexes.check(self, node)
            with node.client() as client:
                client.call("SELECT", 1)
                self.assertEqual(client.call("FT.SEARCH", "a", "@t:{x}", "NOCONTENT"), [1, b"h"])
        top.call("FLUSHALL")
        self.wait_level(middle, top)
        self.assertEqual((names(middle), names(middle, 1)), ([], []))

    def test_a_full_sync_replaces_them(self):
        primary = self.start_filled()
        for is_diskless, load in ("yes", "swapdb"), ("no", "disabled"):
            primary.call("CONFIG", "SET", "repl-diskless-sync", is_diskless)
            replica = self.start_server(repl_diskless_load=load, repl_diskless_sync_delay=0)
            for name in "shop", "current", "own":
                replica.call("FT.CREATE", name, *TAG)
            self.follow(replica, primary)
            self.check(replica)
        below = self.start_server()
        self.follow(below, replica)
        self.check(below)
        empty = self.start_server(repl_diskless_sync_delay=0)
        self.follow(replica, empty)
        wait_until(lambda: ask(below, "FT._LIST") == [])

    def test_a_failed_full_sync_keeps_them(self):
        node = self.start_filled(repl_diskless_load="swapdb")
        content = snapshot_with(record("load", 0, [], "other", *TAG))
        primary = MockPrimary(content[:-1] + bytes([content[-1] ^ 1]))
        self.addCleanup(primary.close)
        node.call("REPLICAOF", *primary.address)
        primary.accept()
        primary.send_snapshot()
        wait_until(lambda: "checksum" in node.log())
        self.check(node)


class Restores(Case):
    def restore(self, node, path, *words, status=0):
        done = cli.eir("--cluster", "restore", node.address, path, *words, text=True, status=status)
        return done.out + done.err

    def test_a_restore_keeps_other_indexes_and_refuses_a_differing_one(self):
        source = self.start_filled()
        path = restores.snapshot_of(source, source.folder)
        verified = cli.eir("--cluster", "verify", path, "--json", text=True, status=0)
        self.assertEqual(json.loads(verified.out)["indexes"], 6)
        target, replica = self.start_server(repl_diskless_sync_delay=0), self.start_server()
        self.follow(replica, target)
        for name in "shop", "store":
            target.call("FT.CREATE", name, *TAG)
            self.assertIn('Cannot restore the search index "shop"',
                          self.restore(target, path, status=1))
            self.assertEqual((names(target), target.call("DBSIZE")), ([name.encode()], 0))
            target.call("FT.DROPINDEX", name)

        with target.client() as client:
            client.call("SELECT", 1)
            client.call("FT.CREATE", "own", *TAG)
            # The keys of an interrupted restore are deleted by the next.
            client.call("LOADBACKUP", "CLOSE", 7, restores.bitmap(range(16384)))
            client.call("SET", "left", 1)
        self.assertIn("Search indexes restored: 6 of 6", self.restore(target, path))
        wait_replicated(target)
        for node in target, replica:
            self.check(node)
            self.assertEqual(names(node, 1), [b"own"])

        target.call("FT.ALTER", "shop", "SCHEMA", "ADD", "more", "TAG")
        self.restore(target, path, "--cluster-flush", target.address)
        wait_replicated(target)
        for node in target, replica:
            self.check(node)
            self.assertEqual(names(node, 1), [])

    def test_a_definition_that_the_server_lacks_does_not_stop_a_restore(self):
        target, holder = self.start_server(), self.new_server()
        put_snapshot(holder, snapshot_with(record("load", 0, [], "i", "SCHEMA", "f", "HOLOGRAM"),
                                           b"junk", record("load", 0, [], "good", *TAG)))
        said = self.restore(target, os.path.join(holder.folder, "dump.rdb"))
        self.assertIn('restored without the search index "i"', said)
        self.assertIn("Search indexes restored: 1 of 3", said)
        self.assertEqual((names(target), target.call("GET", "k")), ([b"good"], b"value"))


if __name__ == "__main__":
    eirtest.main()
