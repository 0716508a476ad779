"""Restores of one database, of a pattern or of the missing keys, into a cluster that serves."""
import json
import signal
import tempfile

import backups
import eirtest
import proxies
from cluster_cli import Tool, eir, run
from eirtest import wait_until
from restores import content, fill, piped, snapshot_of


def restore(node, path, *words):
    done = run(eirtest.eir_cli(), "restore", node.address, path, *words, options=["--json"])
    report = json.loads(done.out)
    assert report["ok"] == (done.status == 0), done
    return report


def call_in(node, database, *words):
    with node.client() as client:
        client.call("SELECT", database)
        return client.call(*words)


class KeysCase(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.folder = self.enterContext(tempfile.TemporaryDirectory())


class Clusters(KeysCase):
    def test_a_flushed_database_comes_back_beside_another_application_and_lasts(self):
        cluster = self.start_cluster(shards=2, replicas=1, cluster_databases=4, appendonly="yes")
        primaries, entry = cluster.primaries(), cluster.nodes[0]
        fill(primaries, databases=(0, 2, 3))
        backups.take(entry, self.folder)
        expected = {key: value for key, value in content(primaries).items() if key[0] == "db3"}
        for node in primaries:
            call_in(node, 3, "FLUSHDB")
            call_in(node, 2, "FLUSHDB")
            node.call("FUNCTION", "FLUSH")
        with eirtest.Writer(cluster) as writer:
            writer.wait_progress(20)
            report = restore(entry, self.folder, "--cluster-database", 3)
            writer.wait_progress(20)
        self.assertEqual((report["keys"], report["kept_keys"], report["mixed_keys"]),
                         (len(expected), 0, 0))
        self.assertFalse(writer.lost(cluster))

        def restored(nodes):
            return {key: value for key, value in content(nodes).items() if key[0] != "db0"}
        self.assertEqual(restored(primaries), expected)
        self.assertEqual(restored([cluster.replicas_of(node)[0] for node in primaries]), expected)
        for node in primaries:
            self.assertEqual(node.call("FUNCTION", "LIST"), [])
            self.assertNotIn("Closed for a restore", node.log())
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.start()
        cluster.wait_ok()
        self.assertEqual(restored(cluster.primaries()), expected)

    def test_a_pinned_database_gets_its_index_back_and_a_pattern_gets_none(self):
        cluster = proxies.start_cluster(2, 1)
        self.addCleanup(cluster.cleanup)
        entry = cluster.nodes[0]
        for database in proxies.SPLIT, proxies.PINNED, proxies.PINNED + 1:
            client = self.enterContext(proxies.connect(entry, database))
            client.call("FT.CREATE", "shop", "PREFIX", 1, "item:", "SCHEMA", "colour", "TAG")
            client.call("FT.ALIASADD", "live", "shop")
            for index in range(20):
                client.call("HSET", "item:%d" % index, "colour", "red")
            backups.take(entry, self.folder)
            client.call("FLUSHDB")
            words = "--cluster-database", database
            report = restore(entry, self.folder, *words, "--cluster-pattern", "item:1*")
            self.assertEqual((report["keys"], client.call("FT._LIST")), (11, []))
            self.assertIn("already has 11 keys", restore(entry, self.folder, *words)["error"])
            report = restore(entry, self.folder, *words, "--cluster-missing")
            self.assertEqual((report["keys"], report["kept_keys"], report["indexes"]), (9, 11, 1))
            wait_until(lambda c=client: c.ask("FT.SEARCH", "live", "@colour:{red}", "LIMIT", 0, 0)
                       == [20])
            text = eir("restore", entry.address, self.folder, *words, "--cluster-missing")
            self.assertRegex(text, 'The search index "shop".* exists already')
            self.assertNotIn("Restored the search index", text)

    def stop_after_checks(self, cluster):
        """Starts a restore of flushed keys, and stops the tool at its first RESTORE. Before that,
        its LOADBACKUP VERSION waits for the pause of writes once at each primary."""
        entry, primaries = cluster.primary_of(0), cluster.primaries()
        keys = backups.fill(cluster, 1000)
        backups.take(entry, self.folder)
        for node in primaries:
            node.call("FLUSHALL")
            node.call("CLIENT", "PAUSE", 600000, "WRITE")
        tool = Tool(eirtest.eir_cli(), "restore", entry.address, self.folder,
                    "--cluster-database", 0, options=["--json"])
        self.addCleanup(tool.process.kill)

        def holders():
            return [node for node in primaries if b" flags=b " in node.call("CLIENT", "LIST")]
        for _ in primaries:
            (holder,) = wait_until(holders)
            tool.process.send_signal(signal.SIGSTOP)
            holder.call("CLIENT", "UNPAUSE")
            wait_until(lambda: not holders())
            holder.call("CLIENT", "PAUSE", 600000, "WRITE")
            tool.process.send_signal(signal.SIGCONT)
        wait_until(holders)
        tool.process.send_signal(signal.SIGSTOP)
        for node in primaries:
            node.call("CLIENT", "UNPAUSE")
        wait_until(lambda: not holders())
        return keys, tool

    def test_it_follows_slots_that_move_and_overwrites_no_key_that_is_written_meanwhile(self):
        cluster = self.start_cluster(shards=2, replicas=0)
        keys, tool = self.stop_after_checks(cluster)
        proxies.move_slot(cluster, 100, 8000)
        proxies.move_slot(cluster, 9000, 16000)
        with cluster.client() as client:
            late = next(key for key in keys if client.call("SET", key, "live", "NX"))
            client.call("SET", "another", "live")
            tool.process.send_signal(signal.SIGCONT)
            done = tool.end()
            report = json.loads(done.out)
            self.assertEqual((report["keys"], report["kept_keys"], report["mixed_keys"]),
                             (len(keys) - 1, 1, 2))
            self.assertIn("Clients have written 2 keys", done.err)
            self.assertEqual({key: client.call("GET", key) for key in keys},
                             {**keys, late: b"live"})

    def test_a_failover_fails_it_and_the_missing_keys_finish_it(self):
        cluster = self.start_cluster(shards=3, replicas=1)
        keys, tool = self.stop_after_checks(cluster)
        primary = cluster.primary_of(0)
        (replica,) = cluster.replicas_of(primary)
        primary.kill()
        wait_until(lambda: replica.call("ROLE")[0] == b"master", 30)
        tool.process.send_signal(signal.SIGCONT)
        self.assertIn("repeat it with --cluster-missing", json.loads(tool.end().out)["error"])
        wait_until(lambda: restore(replica, self.folder, "--cluster-missing")["ok"], 30)
        with cluster.client() as client:
            self.assertEqual({key: client.call("GET", key) for key in keys}, keys)

    def test_the_owners_copy_of_a_key_in_an_open_slot_wins(self):
        cluster = self.start_cluster(shards=2, replicas=0)
        other = self.start_server()
        moves = [(1, cluster.primary_of(1), cluster.primary_of(16383)),
                 (16383, cluster.primary_of(16383), cluster.primary_of(1))]
        for slot, source, target in moves:
            tag = eirtest.key_in_slot(slot)
            source.call("MSET", tag + "moved", "old", tag + "copied", "old")
            target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
            source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)
            source.call("MIGRATE", "127.0.0.1", target.port, tag + "moved", 0, 5000)
            source.call("MIGRATE", "127.0.0.1", target.port, tag + "copied", 0, 5000, "COPY")
            source.call("SET", tag + "copied", "new")
        eir("backup", cluster.nodes[0].address, self.folder)
        for option in "--cluster-missing", "--cluster-replace":
            report = restore(other, self.folder, "--cluster-database", 0, option)
            self.assertEqual((report["keys"], report["kept_keys"]), (4, 0))
            self.assertEqual([other.call("GET", eirtest.key_in_slot(slot) + name)
                              for slot, _, _ in moves for name in ("moved", "copied")],
                             [b"old", b"new"] * 2)


class Server(KeysCase):
    def setUp(self):
        super().setUp()
        self.node = self.start_server()
        for database in 0, 1:
            call_in(self.node, database, "MSET", "cart:1", "old", "cart:2", "old", "user:1", "old")
        self.path = snapshot_of(self.node, self.folder)

    def values(self, database):
        return call_in(self.node, database, "MGET", "cart:1", "cart:2", "cart:3", "user:1")

    def test_live_keys_are_refused_kept_or_replaced_as_asked(self):
        for database in 0, 1:
            call_in(self.node, database, "FLUSHDB")
        self.node.call("MSET", "cart:3", "new", "user:1", "new")
        words = "--cluster-database", 0, "--cluster-pattern", "cart:*"
        self.assertIn("already has 1 key of that pattern",
                      restore(self.node, self.path, *words)["error"])
        self.node.call("SET", "cart:1", "new")
        self.assertEqual(self.values(0), [b"new", None, b"new", b"new"])
        self.assertIn("Keys: 1 (and 0 that had expired). Live keys kept instead: 1",
                      eir("restore", self.node.address, self.path, *words, "--cluster-missing"))
        self.assertEqual(self.values(0), [b"new", b"old", b"new", b"new"])
        self.assertEqual(restore(self.node, self.path, *words, "--cluster-replace")["keys"], 2)
        self.assertEqual(self.values(0), [b"old", b"old", b"new", b"new"])
        self.assertEqual(self.values(1), [None] * 4)
        self.assertEqual(restore(self.node, self.path, "--cluster-missing")["keys"], 3)
        self.assertEqual(self.values(1), [b"old", b"old", None, b"old"])

    def test_a_pattern_alone_reaches_all_databases_and_an_expired_key_stays_away(self):
        self.node.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        self.node.call("SET", "cart:3", "old", "PX", 300)
        path = snapshot_of(self.node, self.folder)
        wait_until(lambda: self.node.call("GET", "cart:3") is None)
        self.node.call("FLUSHALL")
        report = restore(self.node, path, "--cluster-pattern", "cart:*")
        self.assertEqual(report["keys"], 4)
        for database in 0, 1:
            self.assertEqual(self.values(database), [b"old", b"old", None, None])

    def test_mistakes_change_nothing(self):
        call_in(self.node, 1, "FLUSHDB")
        before, address = content([self.node]), self.node.address
        for words, text in ((["--cluster-database", 7], "no such keys"),
                            (["--cluster-pattern", "cart"], "no such keys"),
                            (["--cluster-database", -1], "--cluster-database"),
                            (["--cluster-database", 0, "--cluster-database", 1], "given once"),
                            (["--cluster-pattern", "a*", "--cluster-pattern", "*"], "given once"),
                            (["--cluster-replace"], "needs --cluster-database"),
                            (["--cluster-missing", "--cluster-replace"], "mutually exclusive"),
                            (["--cluster-database", 1, "--cluster-flush", address], "all keys")):
            self.assertIn(text, eir("restore", address, self.path, *words, status=1))
        self.assertIn("takes no pipe",
                      piped(self.path, "restore", address, "-", "--cluster-missing", status=1))
        self.assertEqual(content([self.node]), before)
        small = self.start_server(databases=1)
        self.assertIn("Cannot select database 1",
                      restore(small, self.path, "--cluster-missing")["error"])
        self.assertEqual(small.call("DBSIZE"), 0)

    def test_keys_that_would_evict_others_or_fill_the_node_are_refused_first(self):
        call_in(self.node, 1, "DEBUG", "POPULATE", 400, "job", 10000)
        path = snapshot_of(self.node, self.folder)
        node = self.start_server(maxmemory="8mb")
        node.call("DEBUG", "POPULATE", 400, "page", 10000)
        words = "--cluster-database", 1
        self.assertIn("or add shards", restore(node, path, *words, "--cluster-yes")["error"])
        node.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "noeviction-databases", 1)
        self.assertIn("--cluster-yes", restore(node, path, *words)["error"])
        self.assertEqual((node.call("DBSIZE"), call_in(node, 1, "DBSIZE")), (400, 0))
        self.assertEqual(restore(node, path, *words, "--cluster-yes")["keys"], 403)
        self.assertEqual(call_in(node, 1, "DBSIZE"), 403)
        self.assertEqual(restore(node, path, *words, "--cluster-missing")["kept_keys"], 403)

    def test_no_key_is_evicted_for_keys_that_would_not_fit_even_then(self):
        call_in(self.node, 1, "DEBUG", "POPULATE", 700, "job", 10000)
        path = snapshot_of(self.node, self.folder)
        node = self.start_server(maxmemory="8mb")
        node.client().pipeline([("SET", index, "x" * 10000, "EX", 1000) for index in range(200)])
        words = "--cluster-database", 1, "--cluster-yes"
        for policy, protected in ("allkeys-lru", 1), ("volatile-lru", ""):
            node.call("CONFIG", "SET", "maxmemory-policy", policy,
                      "noeviction-databases", protected)
            for count in 2, 3:
                self.assertIn("even if it evicts", restore(node, path, *words[:count])["error"])
            self.assertEqual((node.call("DBSIZE"), call_in(node, 1, "DBSIZE")), (200, 0))
        node.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        self.assertEqual(restore(node, path, *words)["keys"], 703)


if __name__ == "__main__":
    eirtest.main()
