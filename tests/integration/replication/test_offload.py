"""A replica whose container has no room for a full sync beside its old data."""
import glob
import os
import pathlib
import unittest

import eirtest
from eirtest import wait_until
from hosts.environments import contain, may_unshare, peak_memory

LIMIT = 128 << 20
KEYS = 6000  # of 10 KB, so one copy fits into the 80 MB for data, and two do not fit at all
FREED = "They are freed, and stay in dump.rdb"


def value(word):
    return word.encode().ljust(10000, b".")


def write(node, word, count=KEYS):
    with node.client() as client:
        for first in range(0, count, 100):
            replies = client.pipeline([["SET", i, value(word)] for i in range(first, first + 100)])
            assert replies == ["OK"] * 100, replies[0]


def cut_stream(replica):
    replica.call("CONFIG", "SET", "primaryuser", "nobody", "primaryauth", "wrong")
    replica.call("CLIENT", "KILL", "TYPE", "primary")


def mend_stream(replica):
    replica.call("CONFIG", "SET", "primaryuser", "", "primaryauth", "")


def digest(node):
    """The number of keys and the beginnings of the values, or an error while the node loads."""
    with node.client() as client:
        client.ask("READONLY")
        count = client.ask("DBSIZE")
        if isinstance(count, eirtest.ReplyError):
            return count
        return count, {str(word) for first in range(0, KEYS, 1000) for word in client.pipeline(
            [["GETRANGE", i, 0, 3] for i in range(first, first + 1000)])}


@unittest.skipUnless(may_unshare(), "skipped: no namespaces can be made here")
class OffloadCase(eirtest.TestCase):
    def fall_behind(self):
        write(self.primary, "old")
        eirtest.wait_replicated(self.primary, seconds=60)
        self.old = digest(self.replica)
        cut_stream(self.replica)
        write(self.primary, "new")

    def begin_slow_sync(self, text=FREED):
        """The old data go after a third of database 0. Database 1 takes another 100 seconds."""
        self.primary.client().pipeline([["SELECT", 1], ["DEBUG", "POPULATE", 100000]])
        self.primary.call("CONFIG", "SET", "rdb-key-save-delay", 1000)
        mend_stream(self.replica)
        wait_until(lambda: text in self.replica.log(), 60)

    def expect_within_limit(self):
        if self.replica.client().info("memory")["mem_allocator"] != "libc":  # no sanitizer
            self.assertLess(peak_memory(self.replica), LIMIT)

    def expect_synced(self):
        eirtest.wait_replicated(self.primary, seconds=60)
        self.assertEqual(digest(self.replica), digest(self.primary))
        self.expect_within_limit()

    def snapshot(self):
        return pathlib.Path(self.replica.folder, "dump.rdb")


class Alone(OffloadCase):
    def begin(self, **options):
        self.primary = self.start_server(repl_diskless_sync_delay=0)
        self.replica = contain(self.new_server(replicaof=("127.0.0.1", self.primary.port),
                                               **options), LIMIT).start()
        self.fall_behind()

    def test_the_sync_stays_within_the_limit_and_leaves_no_file(self):
        self.begin()
        mend_stream(self.replica)
        self.expect_synced()
        self.assertIn(FREED, self.replica.log())
        self.assertEqual(self.primary.client().info("stats")["sync_full"], "2")
        wait_until(lambda: not self.snapshot().exists())

    def test_with_room_for_both_the_old_data_stay_in_memory(self):
        self.primary = self.start_server(repl_diskless_sync_delay=0)
        self.replica = contain(self.new_server(replicaof=("127.0.0.1", self.primary.port)),
                               8 * LIMIT).start()
        self.fall_behind()
        mend_stream(self.replica)
        eirtest.wait_replicated(self.primary, seconds=60)
        self.assertNotIn(FREED, self.replica.log())

    def test_nothing_is_served_meanwhile_and_the_old_data_return(self):
        self.begin()
        self.primary.call("FT.CREATE", "later", "SCHEMA", "t", "TAG")
        self.begin_slow_sync()
        with self.replica.client() as client:
            for command in (["GET", 0], ["DBSIZE"], ["SAVE"], ["REPLICAOF", "NO", "ONE"]):
                self.assertEqual(client.ask(*command).code, "LOADING")
            self.assertEqual(client.info("persistence")["loading"], "1")
        self.primary.kill()
        wait_until(lambda: digest(self.replica) == self.old, 60)
        self.assertEqual(self.replica.call("FT._LIST"), [])
        self.expect_within_limit()

    def test_a_second_attempt_saves_nothing(self):
        self.begin()
        self.begin_slow_sync()
        self.primary.call("CONFIG", "SET", "rdb-key-save-delay", 0)
        self.primary.call("CLIENT", "KILL", "TYPE", "replica")
        self.expect_synced()
        self.assertEqual(self.replica.log().count(FREED), 2)
        self.assertEqual(self.replica.client().info("persistence")["rdb_saves"], "1")

    def expect_restart_with_old_data(self, end, **options):
        self.begin(**options)
        self.begin_slow_sync()
        end(self.replica)
        self.primary.kill()
        self.assertEqual(digest(self.replica.start()), self.old)

    def test_a_crash_keeps_the_old_data_without_persistence(self):
        self.expect_restart_with_old_data(eirtest.Server.kill)

    def test_a_crash_keeps_the_old_data_with_an_aof(self):
        self.expect_restart_with_old_data(eirtest.Server.kill, appendonly="yes")

    def test_a_shutdown_does_not_save_over_the_old_data(self):
        self.expect_restart_with_old_data(eirtest.Server.stop, save=(3600, 1))

    def test_data_that_cannot_be_saved_are_given_up_with_their_position(self):
        self.begin()
        self.snapshot().mkdir()
        self.begin_slow_sync("they could not be saved. This replica counts as empty")
        cut_stream(self.replica)
        wait_until(lambda: self.replica.client().ask("DBSIZE") == 0)
        self.assertEqual(self.replica.client().info("replication")["master_repl_offset"], "0")
        self.primary.call("CONFIG", "SET", "rdb-key-save-delay", 0)
        mend_stream(self.replica)
        self.expect_synced()

    def test_a_damaged_file_leaves_the_replica_empty(self):
        self.begin()
        self.begin_slow_sync()
        os.truncate(self.snapshot(), self.snapshot().stat().st_size // 2)
        self.primary.kill()
        wait_until(lambda: self.replica.client().ask("DBSIZE") == 0, 60)
        self.assertIn("they cannot be loaded again", self.replica.log())

    def test_a_sync_that_does_not_fit_by_itself_is_refused(self):
        self.begin()
        write(self.primary, "more", 3 * KEYS)
        mend_stream(self.replica)
        wait_until(lambda: "does not fit into the container's" in self.replica.log(), 60)
        wait_until(lambda: digest(self.replica) == self.old, 60)
        self.expect_within_limit()


class InCluster(OffloadCase):
    def begin(self):
        cluster = eirtest.Cluster(shards=1, replicas=2, node_timeout_ms=2000, cluster_databases=2,
                                  repl_diskless_sync_delay=0)
        self._servers += cluster.nodes
        for node in cluster.nodes:
            contain(node, LIMIT)
        cluster.start()
        self.primary = cluster.primary_of(0)
        self.replica, self.sibling = cluster.replicas_of(self.primary)

    def is_primary(self, node):
        return node.client().info("replication")["role"] == "master"

    def test_it_takes_over_only_with_its_old_data(self):
        self.begin()
        cut_stream(self.sibling)
        self.sibling.call("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        self.fall_behind()
        self.begin_slow_sync()
        self.assertEqual(self.replica.client().ask("CLUSTER", "FAILOVER", "FORCE").code, "LOADING")
        self.replica.call("CONFIG", "SET", "key-load-delay", 1000)
        self.primary.kill()
        wait_until(lambda: self.is_primary(self.replica), 90)
        self.assertEqual(digest(self.replica), self.old)

    def test_discarded_writes_are_set_aside_before_the_data_go(self):
        self.begin()
        write(self.primary, "old")
        eirtest.wait_replicated(self.primary, 2, seconds=60)
        for replica in (self.replica, self.sibling):
            cut_stream(replica)
        self.primary.call("SET", "only here", "lost")
        self.replica.call("CLUSTER", "FAILOVER", "TAKEOVER")
        former = self.primary
        wait_until(lambda: "Finished with success, %d keys" % KEYS in former.log(), 60)
        self.assertRegex(former.log(), "(?s)It has set 1 command aside.*" + FREED)
        (path,) = glob.glob(os.path.join(former.folder, "removed-*"))
        self.assertIn(b"only here", pathlib.Path(path).read_bytes())
        wait_until(lambda: b"data_losses:1" in former.call("INFO", "everything"))


if __name__ == "__main__":
    eirtest.main()
