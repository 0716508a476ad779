"""Pinned databases: what clients see, slot moves, and backups."""
import os

import backups
import cluster_cli
import eirtest
import pinned
import slot_moves
from eirtest import wait_until
from pinned import KEYS, SLOTS, ask


def codes(replies):
    return [reply.code if isinstance(reply, eirtest.ReplyError) else reply for reply in replies]


class Shared(eirtest.TestCase):
    """Tests that share one cluster of two primaries, `low` and `high`. Each test must leave it
    without keys, with slots 0-8191 at `low` and the other slots at `high`."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = eirtest.Cluster(shards=2, replicas=0, form="commands",
                                      cluster_pinned_databases="1-2,5")
        cls.addClassCleanup(cls.cluster.cleanup)
        cls.low, cls.high = cls.cluster.start().nodes

    def tearDown(self):
        for node in self.cluster.nodes:
            node.call("FLUSHALL")

    def move(self, source, target, slot):
        slot_moves.move(source, target, slot, slot)
        self.cluster.wait_ok()

    def test_only_the_named_databases_exist_above_the_ordinary_ones(self):
        replies = self.low.client().pipeline([("SELECT", db) for db in range(7)])
        self.assertEqual(codes(replies), ["OK", "OK", "OK", "ERR", "ERR", "OK", "ERR"])
        self.assertEqual(self.low.client().info("cluster")["eir_pinned_databases"], "1-2,5")

    def test_all_keys_have_one_slot(self):
        pinned.fill(self.high, 1)
        slot, count, named, values, elsewhere = ask(
            self.high, 1, ("CLUSTER", "KEYSLOT", "b"), ("CLUSTER", "COUNTKEYSINSLOT", 8192),
            ("CLUSTER", "GETKEYSINSLOT", 8192, 999), ("MGET", *KEYS),
            ("CLUSTER", "COUNTKEYSINSLOT", eirtest.key_slot(KEYS[0])))
        self.assertEqual((slot, count, elsewhere), (8192, 200, 0))
        self.assertEqual((sorted(named), values), (KEYS, KEYS))

    def test_other_nodes_redirect_all_that_uses_the_database(self):
        requests = [("GET", "b"), ("SET", "b", 1), ("SCAN", 0), ("KEYS", "*"), ("DBSIZE",),
                    ("RANDOMKEY",), ("FLUSHDB",), ("EVAL", "return 1", 0), ("FCALL", "f", 0)]
        moved = "MOVED 8192 127.0.0.1:%d" % self.high.port
        self.assertEqual(list(map(str, ask(self.low, 1, *requests))), [moved] * len(requests))
        self.assertEqual(codes(ask(self.low, 1, ("MULTI",), ("DBSIZE",), ("EXEC",), ("FLUSHALL",))),
                         ["OK", "MOVED", "EXECABORT", "OK"])

    def test_a_select_in_a_pipeline_or_transaction_changes_the_slot(self):
        # In a database that is not pinned, the key "b" hashes to a slot that `self.low` owns.
        self.assertEqual(codes(ask(self.low, 2, ("SET", "b", 1), ("SELECT", 1), ("SET", "b", 2),
                                   ("SELECT", 0), ("SET", "b", 3))),
                         ["OK", "OK", "MOVED", "OK", "OK"])
        self.assertEqual(ask(self.high, 0, ("MULTI",), ("SELECT", 1), ("SET", "b", 4),
                             ("INCR", "a"), ("EXEC",))[-1], ["OK", "OK", 1])
        self.assertEqual(codes(ask(self.high, 1, ("MULTI",), ("GET", "b"), ("SELECT", 5),
                                   ("GET", "b"), ("EXEC",)))[-1], "CROSSSLOT")

    def test_scripts_sort_and_scan_reach_every_key(self):
        pinned.fill(self.high, 1)
        script = "#!lua\nreturn #redis.call('MGET', unpack(redis.call('KEYS', '*')))"
        self.assertEqual(ask(self.high, 1, ("EVAL", script, 0), ("RPUSH", "list", 2, 1),
                             ("SORT", "list", "BY", "key:*", "ALPHA", "GET", "key:*"),
                             ("SET", "{b}x", 1), ("KEYS", "{b}*"),
                             ("SCAN", 0, "MATCH", "{b}*", "COUNT", 999)),
                         [200, 2, [b"key:1", b"key:2"], "OK", [b"{b}x"], [b"0", [b"{b}x"]]])

    def test_move_and_copy_do_not_change_the_slot(self):
        key = eirtest.key_in_slot(8192)
        self.assertEqual(codes(ask(self.high, 1, ("MSET", "a", 1, key, 2), ("MOVE", "a", 0),
                                   ("COPY", "a", "a", "DB", 5), ("COPY", "a", "b"),
                                   ("MOVE", key, 0), ("SELECT", 0), ("GET", key))),
                         ["OK", "CROSSSLOT", "CROSSSLOT", 1, 1, "OK", b"2"])

    def test_shard_channels_keep_their_hash(self):
        self.assertEqual(ask(self.low, 1, ("SPUBLISH", "b", "x")), [0])
        self.assertEqual(codes(ask(self.high, 1, ("SPUBLISH", "b", "x"))), ["MOVED"])

    def test_the_slot_does_not_move_key_by_key(self):
        pinned.fill(self.high, 1)
        for node, state, other in (self.high, "MIGRATING", self.low), (self.low, "IMPORTING",
                                                                       self.high):
            error, = ask(node, 0, ("CLUSTER", "SETSLOT", 8192, state, other.id))
            self.assertIn("pinned database 1", str(error))
        error, = ask(self.high, 1, ("MIGRATE", "127.0.0.1", self.low.port, KEYS[0], 2, 1000))
        self.assertIn("cannot be migrated", str(error))
        slot_moves.reshard(eirtest.eir_cli(), self.high, self.low, 2, *slot_moves.BY_KEYS)
        self.assertEqual(pinned.keys(self.low, 1), KEYS)
        self.cluster.wait_ok()
        cluster_cli.eir("check", self.low.address)
        slot_moves.move(self.low, self.high, 8192, 8193)
        self.cluster.wait_ok()

    def test_writes_during_a_move_arrive(self):
        pinned.fill(self.high, 1)
        self.high.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 1)
        slot_moves.begin(self.high, self.low, 8192, 8192)
        wait_until(lambda: ask(self.low, 1, ("CLUSTER", "COUNTKEYSINSLOT", 8192)) == [200], 20)
        ask(self.high, 1, ("FLUSHDB",), ("MSET", "a", 1, "b", 2),
            ("EVAL", "redis.call('RENAME', 'a', 'c')", 0))
        self.high.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 0)
        self.assertEqual(slot_moves.wait_state(self.high, *slot_moves.ENDS)["state"], "success")
        self.assertEqual(pinned.keys(self.low, 1), [b"b", b"c"])
        self.assertEqual(ask(self.high, 1, ("CLUSTER", "COUNTKEYSINSLOT", 8192)), [0])
        self.move(self.low, self.high, 8192)

    def test_a_slot_that_leaves_ends_watches_tracking_and_waiting(self):
        watchers = []
        for db, key in (1, "absent"), (0, eirtest.key_in_slot(8192)):
            watchers.append(self.high.client())
            watchers[-1].pipeline([("SELECT", db), ("WATCH", key)])
        tracker = self.high.client(protocol=3)
        tracker.pipeline([("CLIENT", "TRACKING", "ON"), ("GET", "a"), ("SELECT", 1), ("GET", "a"),
                          ("GET", "b")])
        waiter = self.high.client()
        waiter.call("SELECT", 1)
        waiter.send("BLPOP", "a", "b", 0)
        wait_until(lambda: self.high.client().info("clients")["blocked_clients"] == "1", 20)
        self.move(self.high, self.low, 8192)
        self.assertEqual(waiter.read().code, "MOVED")
        self.assertEqual(sorted(tracker.read_push()[1] for _ in range(2)), [[b"a"], [b"b"]])
        self.move(self.low, self.high, 8192)
        for watcher in watchers:
            self.assertIsNone(watcher.pipeline([("MULTI",), ("PING",), ("EXEC",)])[-1])

    def test_an_import_copies_the_database_of_its_option_and_no_other(self):
        lone = self.start_server(requirepass="secret")
        with lone.client() as client:
            client.pipeline([("AUTH", "secret"), ("SET", "zero", 0), ("SELECT", 3), ("SET", "b", 3),
                             ("SELECT", 5), *[("SET", key, key) for key in KEYS]])
        words = ["import", self.low.address, "--cluster-from", lone.address, "--cluster-from-pass",
                 "secret", "--cluster-copy", "--cluster-replace"]
        said = cluster_cli.eir(*words, "-n", 5)
        self.assertIn("Not imported: keys outside DB 5 (db0:keys=1)", said)
        self.assertNotIn("db5:", said)
        self.assertEqual(pinned.keys(self.high, 5), KEYS)
        self.assertIn("out of range", cluster_cli.eir(*words, "-n", 3, status=1))
        self.assertEqual([node.call("DBSIZE") for node in self.cluster.nodes], [0, 0])

    def test_a_backup_is_restored_whatever_the_shards_and_the_kinds(self):
        pinned.fill(self.high, 1)
        pinned.fill(self.low, 2)
        with self.cluster.client() as client:
            for key in KEYS:
                client.call("SET", key, key)
        backup = os.path.join(self.low.folder, "backup")
        backups.take(self.low, backup)
        target = self.start_cluster(shards=3, replicas=0, form="commands", cluster_databases=2,
                                    cluster_pinned_databases="0")
        self.assertIn("database 2, which node", cluster_cli.eir("restore", target.nodes[0].address,
                                                                backup, status=1))
        for value, differs in ("0,2", True), ("1-2", False):
            for node in target.nodes:
                pinned.restart(node, value)
            target.wait_ok()
            said = cluster_cli.eir("restore", target.nodes[0].address, backup)
            self.assertEqual("pin different databases" in said, differs, said)
            self.assertIn("Keys: 600", said)
            for db in range(3):
                is_pinned = db in ((0, 2) if differs else (1, 2))
                holders = [target.primary_of(SLOTS[db])] if is_pinned else target.nodes
                self.assertEqual(sorted(sum((pinned.keys(node, db) for node in holders), [])), KEYS)
            cluster_cli.eir("check", target.nodes[0].address)
            for node in target.nodes:
                node.call("FLUSHALL")


if __name__ == "__main__":
    eirtest.main()
