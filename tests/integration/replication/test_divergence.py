"""Divergence: a replica has the same data as its primary, or reports that it does not."""
import os
import shutil
import socket
import time

import eirtest
from eirtest import wait_until
from mock_primary import STREAM_ID, MockPrimary
from replication_stories import caught_up, info, is_following
from resp_client import encode, key_in_slot

GOOD = encode("SELECT", 0) + encode("SET", "a", 1)
LATER = encode("SET", "later", 1)
GETACK = encode("REPLCONF", "GETACK", "*")
UNKNOWN_OPTION = encode("SET", "a", 2, "IFNEVER", "x")
UNKNOWN_COMMAND = encode("NOSUCH", "a", "private")


def has_diverged(replica):
    return info(replica)["eir_replica_diverged"] == "1"


def error_count(replica):
    return int(replica.client().info("stats")["unexpected_error_replies"])


class NewerPrimary(eirtest.TestCase):
    def follow(self, **options):
        empty = self.start_server()
        empty.call("SAVE")
        with open(os.path.join(empty.folder, "dump.rdb"), "rb") as file:
            self.primary = MockPrimary(file.read())
        self.addCleanup(self.primary.close)
        self.replica = self.start_server(replicaof=self.primary.address, **options)
        self.primary.accept()
        self.primary.sync_in_full()

    def diverge(self, bad):
        self.primary.send(GOOD + bad + LATER + GETACK)
        wait_until(lambda: self.replica.call("GET", "later"))
        self.assertTrue(has_diverged(self.replica))

    def test_what_is_not_applied_is_never_acknowledged(self):
        for bad in (UNKNOWN_OPTION, UNKNOWN_COMMAND, encode("HSET", "h"),
                    encode("XADD", "s", "NEWOPTION", "1-1", "f", "v"),
                    encode("MULTI") + encode("SET", "b", 1) + UNKNOWN_COMMAND + encode("EXEC"),
                    encode("RPUSH", "a", "x"),
                    encode("EVAL", "redis.pcall('SET', 'a', 2, 'IFNEVER')", 0),
                    encode("SELECT", 99) + encode("SET", "a", 9) + encode("SELECT", 0)):
            with self.subTest(bad=bad):
                self.follow()
                self.diverge(bad)
                self.assertEqual((self.replica.call("GET", "a"), error_count(self.replica)),
                                 (b"1", 1))
                self.assertEqual(self.replica.client().ask("PSYNC", "?", -1).code, "NOMASTERLINK")
                self.assertEqual(self.primary.acknowledged_until_the_end(), len(GOOD))
                self.assertIn("sending an error to its primary", self.replica.log())
                self.assertNotIn("private", self.replica.log())
                self.assertEqual(self.primary.accept(), [b"?", b"-1"])
                self.primary.sync_in_full()
                self.assertFalse(has_diverged(self.replica))

    def test_on_a_writable_replica_an_error_that_comes_from_the_data_is_only_counted(self):
        self.follow(replica_read_only="no")
        stream = GOOD + encode("RPUSH", "a", "x") + LATER
        self.primary.send(stream + GETACK)
        wait_until(lambda: int(self.primary.read()[2]) >= len(stream))
        self.assertEqual((error_count(self.replica), has_diverged(self.replica)), (1, False))
        self.assertIn("WRONGTYPE", self.replica.log())
        self.replica.call("CONFIG", "RESETSTAT")
        self.assertEqual(error_count(self.replica), 0)

    def test_it_is_remembered_as_long_as_the_data(self):
        in_transaction = encode("MULTI") + UNKNOWN_COMMAND + encode("EXEC")
        for options in (dict(save="900 1"), dict(appendonly="yes")):
            with self.subTest(**options):
                self.follow(**options)
                self.wait_for_files()
                self.diverge(UNKNOWN_COMMAND + in_transaction)
                self.restart()
                self.assertTrue(has_diverged(self.replica))
                self.assertEqual(self.replica.call("MGET", "a", "later"), [b"1", b"1"])
                self.assertEqual(self.primary.accept(), [b"?", b"-1"])
                self.primary.sync_in_full()
                self.wait_for_files()
                self.restart()
                self.assertFalse(has_diverged(self.replica))
                self.assertEqual(self.primary.accept(), [STREAM_ID, b"1"])

    def test_a_write_that_fails_in_its_own_aof_causes_a_full_sync(self):
        self.follow(appendonly="yes", replica_read_only="no")
        self.wait_for_files()
        self.primary.send(GOOD + encode("RPUSH", "a", "x") + LATER)
        wait_until(lambda: self.replica.call("GET", "later"))
        self.replica.options["replica-read-only"] = "yes"
        self.restart()
        self.assertTrue(has_diverged(self.replica))
        self.assertEqual(self.primary.accept(), [b"?", b"-1"])
        self.primary.sync_in_full()
        self.wait_for_files()
        self.restart()
        self.assertFalse(has_diverged(self.replica))

    def test_the_released_sample_has_diverged(self):
        primary = MockPrimary(b"")
        self.addCleanup(primary.close)
        replica = self.new_server(replicaof=primary.address)
        shutil.copy(eirtest.ROOT + "/tests/data/released/diverged/dump.rdb", replica.folder)
        self.assertTrue(has_diverged(replica.start()))
        self.assertEqual(replica.call("MGET", "a", "later"), [b"1", b"1"])

    def wait_for_files(self):
        if "appendonly" in self.replica.options:
            wait_until(lambda: b"FACK" in self.primary.read())

    def restart(self):
        """Restarts the replica. The mock primary gets a new listener, so that no connection of the
        former process is left in its accept queue."""
        self.replica.stop()
        self.primary.listener.close()
        self.primary.listener = socket.create_server(self.primary.address)
        self.primary.listener.settimeout(60)
        self.replica.start()

    def test_once_promoted_it_continues_nobody(self):
        self.follow()
        self.diverge(UNKNOWN_OPTION)
        self.replica.call("REPLICAOF", "NO", "ONE")
        self.replica.call("CONFIG", "SET", "repl-diskless-sync-delay", 0)
        with self.replica.client() as sibling:
            sibling.send("PSYNC", STREAM_ID, len(GOOD + UNKNOWN_OPTION + LATER) + 1)
            self.assertIn("FULLRESYNC", sibling.read())

    def test_panic(self):
        for behavior in ("panic", "panic-on-replicas"):
            self.follow(propagation_error_behavior=behavior)
            self.primary.send(GOOD + encode("RPUSH", "a", "x") + GETACK)
            self.assertEqual(self.replica.process.wait(60), 1)
            self.assertIn("propagation-error-behavior", self.replica.log())


class InCluster(eirtest.TestCase):
    def test_a_replica_that_has_diverged_is_not_elected_before_another(self):
        cluster = eirtest.Cluster(replicas=2, form="commands", repl_diskless_sync_delay=0)
        self._servers += cluster.nodes
        primary, lacking, whole = cluster.nodes[0], cluster.nodes[3], cluster.nodes[4]
        del cluster.nodes[5:]
        for node in (primary, whole):
            node.options["cluster-databases"] = 2
        cluster.start()
        primary.call("CONFIG", "SET", "repl-diskless-sync-delay", 1000,
                     "repl-diskless-sync-max-replicas", 0)
        with primary.client() as client:
            client.call("SELECT", 1)
            client.call("SET", key_in_slot(0), "v")
            wait_until(lambda: has_diverged(lacking))
            wait_until(lambda: client.call("WAIT", 2, 100) == 1)
        primary.kill()
        self.assertIs(cluster.primary_of(0, 30), whole)


class Restarts(eirtest.TestCase):
    def pair(self):
        primary = self.start_server(save="900 1", repl_diskless_sync_delay=0)
        replica = self.start_server(replicaof=("127.0.0.1", primary.port))
        caught_up(primary, replica)
        return primary, replica

    def expire_unnoticed(self, primary, replica):
        primary.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        primary.call("HSET", "h", "stays", 1, "goes", 2)
        primary.call("HPEXPIRE", "h", 200, "FIELDS", 1, "goes")
        primary.call("SET", "t", "v", "PX", 200)
        due = time.time() + 0.2
        caught_up(primary, replica)
        wait_until(lambda: time.time() > due)

    def expect_equal(self, primary, replica):
        with primary.client() as client:
            client.call("RPUSH", "t", "a")
            client.call("HSETNX", "h", "goes", 3)
            self.assertEqual(client.call("WAIT", 1, 25000), 1)
        self.assertEqual(replica.call("LRANGE", "t", 0, -1), [b"a"])
        self.assertEqual(replica.call("HGET", "h", "goes"), b"3")

    def test_what_expires_while_the_primary_is_down_reaches_the_replica(self):
        primary, replica = self.pair()
        self.expire_unnoticed(primary, replica)
        primary.restart()
        self.assertEqual(primary.call("DBSIZE"), 1)
        self.expect_equal(primary, replica)
        counts = primary.client().info()
        self.assertEqual((counts["sync_full"], counts["rdb_last_load_keys_expired"]), ("0", "1"))

    def test_what_debug_reload_drops_is_dropped_at_the_replica(self):
        primary, replica = self.pair()
        self.expire_unnoticed(primary, replica)
        primary.call("DEBUG", "RELOAD")
        self.expect_equal(primary, replica)
        primary.call("SET", "unsaved", 1)
        caught_up(primary, replica)
        primary.call("DEBUG", "RELOAD", "NOSAVE")
        wait_until(lambda: replica.call("EXISTS", "unsaved") == 0)


class Chains(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.a = self.start_server(repl_diskless_sync_delay=0)
        self.b, self.c = (self.start_server(replicaof=("127.0.0.1", self.a.port)) for _ in "bc")
        self.a.call("SET", "x", 1)
        for replica in (self.b, self.c):
            caught_up(self.a, replica)

    def test_a_paused_replica_applies_nothing(self):
        reader, writer = self.b.client(), self.a.client()
        reader.call("CLIENT", "PAUSE", 600000, "WRITE")
        writer.call("SET", "y", 2)
        wait_until(lambda: info(self.b)["slave_read_repl_offset"]
                   != info(self.b)["slave_repl_offset"])
        self.assertIsNone(reader.call("GET", "y"))
        reader.call("CLIENT", "UNPAUSE")
        self.assertEqual(writer.call("WAIT", 2, 25000), 2)
        reader.call("CLIENT", "PAUSE", 600000, "ALL")
        writer.call("SET", "y", 3)
        self.assertEqual(writer.call("WAIT", 1, 25000), 1)
        self.assertEqual(writer.call("WAIT", 2, 200), 1)
        self.b.kill()

    def test_replicas_learn_the_new_id_of_a_demoted_or_promoted_primary(self):
        def c_has_the_id_of(primary):
            return is_following(self.c) and (info(self.c)["master_replid"]
                                             == info(primary)["master_replid"])

        self.a.call("CONFIG", "SET", "repl-ping-replica-period", 3600)
        caught_up(self.a, self.b)
        self.b.call("REPLICAOF", "NO", "ONE")
        self.b.call("SET", "y", 1)
        self.a.call("REPLICAOF", "127.0.0.1", self.b.port)
        wait_until(lambda: c_has_the_id_of(self.b) and self.c.call("GET", "y"))
        self.a.call("REPLICAOF", "NO", "ONE")
        wait_until(lambda: c_has_the_id_of(self.a))
        self.assertEqual([node.client().info()["sync_full"] for node in (self.a, self.b)],
                         ["2", "0"])


if __name__ == "__main__":
    eirtest.main()
