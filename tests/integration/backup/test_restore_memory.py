"""Tests restores under maxmemory: no key is deleted on a mere guess that the backup will fit, and a
backup fits into the cluster that it was taken from."""
import json
import os
import random
import re
import subprocess
import tempfile

import backups
import eirtest
from cluster_cli import eir, run
from restores import FAR_MS, LIBRARY, bitmap, is_closed, piped, snapshot_of

MB = 1 << 20
POLICIES = ("noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru",
            "volatile-ttl")
LIMITS = {"hash-max-listpack-entries": 128, "set-max-intset-entries": 512,
          "set-max-listpack-entries": 128, "zset-max-listpack-entries": 128,
          "list-max-listpack-size": -2}


def items(count):
    return ["item:%d" % number for number in range(count)]


def pairs(count):
    return [word for pair in enumerate(items(count)) for word in pair]


# For each type and encoding: the requests that make one key.
KINDS = {
    ("string", "int"): lambda key: [("SET", key, 123456)],
    ("string", "embstr"): lambda key: [("SET", key, "short")],
    ("string", "raw"): lambda key: [("SET", key, "compressible " * 3000)],
    ("list", "listpack"): lambda key: [("RPUSH", key, *items(100))],
    ("list", "quicklist"): lambda key: [("RPUSH", key, *items(3000))],
    ("set", "intset"): lambda key: [("SADD", key, *range(400))],
    ("set", "listpack"): lambda key: [("SADD", key, *items(100))],
    ("set", "hashtable"): lambda key: [("SADD", key, *items(900))],
    ("zset", "listpack"): lambda key: [("ZADD", key, *pairs(100))],
    ("zset", "skiplist"): lambda key: [("ZADD", key, *pairs(900))],
    ("hash", "listpack"): lambda key: [("HSET", key, *pairs(100))],
    ("hash", "hashtable"): lambda key: [("HSET", key, *pairs(900)),
                                        ("HPEXPIREAT", key, FAR_MS, "FIELDS", 2, 1, 2)],
    ("stream", "stream"): lambda key: [
        *[("XADD", key, "%d-1" % number, "field", "value " * 20) for number in range(1, 150)],
        ("XGROUP", "CREATE", key, "group", 0),
        ("XREADGROUP", "GROUP", "group", "reader", "COUNT", 50, "STREAMS", key, ">")],
}


def number(node, field):
    with node.client() as client:
        return int(client.info()[field])


def used(node):
    eirtest.wait_until(lambda: number(node, "lazyfree_pending_objects") == 0)
    return number(node, "used_memory") - number(node, "mem_not_counted_for_evict")


def digests(node):
    with node.client() as client:
        keys = client.call("KEYS", "*")
        return dict(zip(keys, client.call("DEBUG", "DIGEST-VALUE", *keys)))


def restore(node, path, *words):
    done = run(eirtest.eir_cli(), "restore", node.address, path, *words, options=["--json"])
    report = json.loads(done.out)
    assert report["ok"] == (done.status == 0), done
    return report


class MemoryCase(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.folder = self.enterContext(tempfile.TemporaryDirectory())


class EveryEncoding(MemoryCase):
    """Restores backups of every encoding under a memory limit. A restore must bring back all keys
    except evicted ones, or else change nothing."""

    def fill(self, node, kind, chance):
        """Fills the node with about 2 MB of keys of this kind, some with an expiry."""
        node.call("CONFIG", "SET", "maxmemory", 0)
        node.call("FLUSHALL")
        with node.client() as client:
            client.pipeline(KINDS[kind]("key:0"))
            self.assertEqual((client.call("TYPE", "key:0"),
                              client.text("OBJECT", "ENCODING", "key:0")), kind)
            count = min(2 * MB // client.call("MEMORY", "USAGE", "key:0"), 15000)
            requests = KINDS[kind]("key:0")
            client.pipeline([("COPY", "key:0", "key:%d" % index) if len(requests[0]) > 3
                             else ("SET", "key:%d" % index, requests[0][2])
                             for index in range(1, count)])
            client.pipeline([("PEXPIREAT", "key:%d" % index, FAR_MS + index)
                             for index in range(0, count, chance.choice((1, 2, 10)))])

    def check_restore(self, node, path, expected):
        """Tries to restore the backup at `path` into the node, and checks the outcome. Returns
        False if the restore was refused for lack of memory."""
        before, evicted_before = digests(node), number(node, "evicted_keys")
        report = restore(node, path, "--cluster-flush", node.address)
        self.assertFalse(is_closed(node))
        limit = number(node, "maxmemory")
        node.call("CONFIG", "SET", "maxmemory", 0)
        found, evicted = digests(node), number(node, "evicted_keys") - evicted_before
        if not report["ok"]:
            self.assertIn("would need about", report["error"])
            self.assertEqual(found, before)
            self.assertTrue(restore(node, path, "--cluster-flush", node.address)["ok"])
            self.assertGreater(used(node), limit, "it would have fitted")
            return False
        self.assertLess(used(node), limit * 1.1 + MB / 2)
        self.assertEqual(report["keys"] + report["evicted_keys"], len(expected))
        self.assertLessEqual(found.items(), expected.items())
        # More keys may be missing than the restore reported as evicted: a node at maxmemory also
        # evicts keys to make room for this test's connections.
        self.assertLessEqual(len(expected) - len(found), evicted)
        self.assertLessEqual(len(found), report["keys"])
        return True

    def check_kind(self, source, other, kind, chance):
        self.fill(source, kind, chance)
        expected, path = digests(source), snapshot_of(source, self.folder)
        needed = used(source)
        for percent in chance.randrange(50, 100), 100:
            policy = chance.choice(POLICIES)
            # In half of the cases, flush the node as if it had lost its data. The restore must then
            # work although the node's current keys give no hint of the backup's size.
            if chance.random() < 0.5:
                source.call("FLUSHALL")
                source.call("SET", "live", "key")
            source.call("CONFIG", "SET", "maxmemory-policy", policy,
                        "maxmemory", needed * 100 // percent)
            self.assertTrue(self.check_restore(source, path, expected), (percent, policy))
            if policy == "noeviction" or percent < 60:
                self.assertEqual(source.call("DBSIZE"), len(expected))
        # Restore the backup at another node. If that node has the compact encodings turned off, the
        # data need up to ten times as much memory.
        other.call("FLUSHALL")
        other.call("SET", "live", "key")
        is_compact = chance.random() < 0.3
        for name, value in LIMITS.items():
            other.call("CONFIG", "SET", name, value if is_compact else 1)
        other.call("CONFIG", "SET", "maxmemory-policy", chance.choice(POLICIES[:1] * 4 + POLICIES),
                   "maxmemory", needed * 100 // chance.randrange(50, 101))
        return self.check_restore(other, path, expected)

    @eirtest.long
    def test_backups_of_50_to_100_percent_of_maxmemory(self):
        source, other = self.start_server(), self.start_server()
        verdicts = set()
        for seed in range(eirtest.by_depth(1, 2, 20)):
            chance = random.Random(seed)
            for kind in KINDS:
                with self.subTest(seed=seed, kind=kind):
                    verdicts.add(self.check_kind(source, other, kind, chance))
        self.assertEqual(verdicts, {True, False})


class Full(MemoryCase):
    def check_full_cluster(self, policy):
        cluster = self.start_cluster(shards=1, replicas=1, repl_backlog_size="2mb",
                                     repl_diskless_sync_delay=0, maxmemory_policy=policy)
        primary = cluster.primaries()[0]
        primary.call("FUNCTION", "LOAD", LIBRARY)
        primary.call("CONFIG", "SET", "maxmemory", used(primary) + 8 * MB)
        with primary.client() as client:
            client.pipeline([("SET", "key:%d" % index, os.urandom(1000)) for index in range(9000)])
        saved = backups.take(primary, self.folder)["keys"]
        self.assertLess(saved, 9000)
        name = primary.client().cluster_info()["eir_cluster_id"]
        report = restore(primary, self.folder, "--cluster-flush", name)
        self.assertEqual(report["keys"] + report["evicted_keys"], saved)
        self.assertGreater(report["keys"], saved * 0.8)
        self.assertEqual(primary.call("FCALL_RO", "answer", 0), 42)
        primary.call("CONFIG", "SET", "maxmemory", 0)
        eirtest.wait_replicated(primary)
        self.assertEqual(cluster.replicas_of(primary)[0].call("DEBUG", "DIGEST"),
                         primary.call("DEBUG", "DIGEST"))
        return report

    def test_a_full_cache_takes_its_own_backup(self):
        self.check_full_cluster("allkeys-lru")

    def test_a_full_cluster_that_evicts_nothing_gets_all_its_keys(self):
        self.assertEqual(self.check_full_cluster("noeviction")["evicted_keys"], 0)

    def test_the_backlog_is_counted_before_the_flush(self):
        source = self.start_server()
        source.call("DEBUG", "POPULATE", 4000, "key", 1000)
        path = snapshot_of(source, self.folder)
        node = self.start_cluster(shards=1, replicas=1, repl_backlog_size="3mb",
                                  repl_diskless_sync_delay=0).primaries()[0]
        words = ("restore", node.address, path, "--cluster-flush",
                 node.client().cluster_info()["eir_cluster_id"])
        base = number(node, "used_memory_startup")
        node.call("SET", "live", "key")
        node.call("CONFIG", "SET", "maxmemory", base + 5 * MB // 2,
                  "maxmemory-policy", "allkeys-lru")
        self.assertIn("would evict every key", eir(*words, status=1))
        self.assertEqual(node.call("GET", "live"), b"key")
        for policy, room, warning in (("allkeys-lru", 6, "will evict about"),
                                      ("noeviction", 6, "will be above maxmemory"),
                                      ("noeviction", 12, None)):
            node.call("CONFIG", "SET", "maxmemory", base + room * MB, "maxmemory-policy", policy)
            self.assertIn(warning or "take\n>>>", eir(*words).partition(" Closing")[0])

    def test_the_warning_counts_the_tables_that_each_database_has_in_a_cluster(self):
        source = self.start_server()
        with source.client() as client:
            for database in range(4):
                client.call("SELECT", database)
                client.call("DEBUG", "POPULATE", 10, "key", 100000)
        path = snapshot_of(source, self.folder)
        node = self.start_cluster(shards=1, replicas=0, cluster_databases=4).nodes[0]
        limit = int(node.client().info("memory")["used_memory"]) + 5 * MB
        node.call("CONFIG", "SET", "maxmemory", limit)
        told = re.search(r"above maxmemory by ([\d.]+)M", eir("restore", node.address, path))
        excess = int(node.client().info("memory")["used_memory"]) - limit
        self.assertAlmostEqual(float(told[1]), excess / MB, delta=0.5)

    def test_a_refused_restore_evicts_no_key_of_a_full_cache(self):
        source = self.start_server(rdbcompression="no")
        source.call("SETRANGE", "large", 6 * MB, "x")
        source.call("DEBUG", "POPULATE", 20000, "key", 200)
        path = snapshot_of(source, self.folder)
        node = self.start_cluster(shards=1, replicas=0, maxmemory_policy="volatile-lru").nodes[0]
        name = node.client().cluster_info()["eir_cluster_id"]
        node.client().pipeline([("SET", index, "x" * 1000, "PXAT", FAR_MS)
                                for index in range(3000)])
        # Set maxmemory a little above the used memory, to leave room for eir-cli's connections.
        node.call("CONFIG", "SET", "maxmemory", used(node) + 100000)
        self.assertIn("would need", restore(node, path, "--cluster-flush", name)["error"])
        self.assertEqual(node.call("DBSIZE"), 3000)

    def test_a_displaced_dry_run_says_so(self):
        node = self.start_server(maxmemory="1gb")
        node.call("DEBUG", "POPULATE", 200000)
        path = snapshot_of(node, self.folder)
        words = [eirtest.eir_cli(), "--cluster", "restore", node.address, path, "--cluster-flush",
                 node.address]
        with subprocess.Popen(words, stdout=subprocess.PIPE) as tool, node.client() as other:
            while tool.poll() is None:
                other.call("LOADBACKUP", "MEASURE")
            self.assertIn(b"Another restore has taken over", tool.stdout.read())
        self.assertEqual((tool.returncode, node.call("DBSIZE")), (1, 200000))

    def test_small_keys_in_all_slots_come_back_after_a_loss(self):
        node = self.start_cluster(shards=1, replicas=0).nodes[0]
        node.call("CONFIG", "SET", "maxmemory", used(node) + 4 * MB)
        with node.client() as client:
            for first in range(0, 1000000, 500):
                replies = client.pipeline([("SET", first + index, 1) for index in range(500)])
                if isinstance(replies[-1], Exception):
                    break
        self.assertIn("OOM", str(replies[-1]))
        saved = backups.take(node, self.folder)["keys"]
        node.call("FLUSHALL")
        self.assertLess(used(node), number(node, "maxmemory") - 3 * MB)
        self.assertEqual(restore(node, self.folder).get("keys"), saved)

    def test_live_keys_stay_if_the_backup_fits_only_as_a_file(self):
        source = self.start_server()
        source.client().pipeline([("ZADD", "board:%d" % index, *pairs(500))
                                  for index in range(200)])
        path = snapshot_of(source, self.folder)
        target = self.start_server()
        target.call("SET", "live", "key")
        target.call("CONFIG", "SET", "maxmemory", used(target) + os.path.getsize(path) * 3 // 2)
        for words in [], ["--cluster-yes"]:
            self.assertIn("would need about",
                          eir("restore", target.address, path, "--cluster-flush", target.address,
                              *words, status=1))
            self.assertEqual(target.call("GET", "live"), b"key")

    def test_keys_are_evicted_as_the_policy_says(self):
        source = self.start_server()
        source.call("DEBUG", "POPULATE", 20, "lasting", 100000)
        source.call("DEBUG", "POPULATE", 100, "volatile", 100000)
        source.client().pipeline([("PEXPIREAT", "volatile:%d" % index, FAR_MS + index * 100000)
                                  for index in range(100)])
        path = snapshot_of(source, self.folder)
        for is_piped in False, True:
            target = self.start_server(maxmemory_policy="volatile-ttl")
            target.call("CONFIG", "SET", "maxmemory", used(target) + 7 * MB)
            said = (piped(path, "restore", target.address, "-") if is_piped
                    else eir("restore", target.address, path))
            self.assertRegex(said, r"has evicted \d\d keys")
            self.assertEqual(len(target.call("KEYS", "lasting:*")), 20)
            names = ["volatile:%d" % index for index in range(100)]
            self.assertLess(target.call("EXISTS", *names[:30]) + 10,
                            target.call("EXISTS", *names[-30:]))

    def test_a_dry_run_evicts_no_live_key_and_takes_no_value_beyond_all_bounds(self):
        source = self.start_server(rdbcompression="no")
        source.call("SETRANGE", "large", 3 * MB, "x")
        target = self.start_server(maxmemory_policy="allkeys-lru")
        target.call("DEBUG", "POPULATE", 30, "live", 100000)
        limit = used(target) + MB
        target.call("CONFIG", "SET", "maxmemory", limit)
        with target.client() as tool, open(snapshot_of(source, self.folder), "rb") as file:
            tool.call("LOADBACKUP", "MEASURE")
            tool.call("LOADBACKUP", "PART", 0, bitmap(range(16384)))
            while piece := file.read(100000):
                tool.call("LOADBACKUP", "DATA", 0, piece)
            for step in ["FLUSH"], ["SEAL", 1]:
                self.assertIn("no restore in progress", str(tool.ask("LOADBACKUP", *step)))
            tool.call("LOADBACKUP", "END", 0)
            self.assertEqual(tool.call("LOADBACKUP", "FITS")[0], 1)
        self.assertEqual(target.call("DBSIZE"), 30)
        source.call("SETRANGE", "large", 5 * limit, "x")
        path = snapshot_of(source, self.folder)
        self.assertIn("does not fit", eir("restore", target.address, path, "--cluster-flush",
                                          target.address, status=1))
        self.assertEqual(target.call("DBSIZE"), 30)

    def test_an_evicted_key_of_an_open_slot_does_not_come_back_as_its_older_copy(self):
        source, target = self.start_server(), self.start_server(maxmemory_policy="allkeys-random")
        slot = bitmap([eirtest.key_slot("key")])
        with target.client() as tool:
            def load(index, value, *slots):
                source.call("SET", "key", value)
                tool.call("LOADBACKUP", "PART", index, *slots)
                with open(snapshot_of(source, self.folder), "rb") as file:
                    tool.call("LOADBACKUP", "DATA", index, file.read())
                tool.call("LOADBACKUP", "END", index)
            tool.call("LOADBACKUP", "CLOSE", 7, bitmap(range(16384)))
            tool.call("LOADBACKUP", "EVICT")
            load(0, "the owner's", slot, slot)
            tool.call("CONFIG", "SET", "maxmemory", 1)
            eirtest.wait_until(lambda: tool.call("DBSIZE") == 0)
            tool.call("CONFIG", "SET", "maxmemory", 0)
            load(1, "the importer's", bitmap([]), slot)
            self.assertIsNone(tool.call("GET", "key"))

    def test_each_shard_measures_its_share_of_a_tar_file(self):
        cluster = self.start_cluster(shards=2, replicas=0)
        roomy, tight = cluster.nodes
        with cluster.client() as client:
            for index in range(100):
                client.call("SETRANGE", "key:%d" % index, 100000, "x")
        path = os.path.join(self.folder, "backup.tar")
        with open(path, "wb") as file:
            file.write(backups.attempt(roomy, "-").out)
        words = "--cluster-flush", roomy.client().cluster_info()["eir_cluster_id"]
        tight.call("CONFIG", "SET", "maxmemory", used(tight))
        self.assertEqual(restore(roomy, path, *words)["keys"], 100)
        tight.call("FLUSHALL")
        tight.call("CONFIG", "SET", "maxmemory", used(tight) + MB)
        kept = roomy.call("DBSIZE")
        self.assertIn(tight.address + " would need", restore(roomy, path, *words)["error"])
        self.assertEqual(roomy.call("DBSIZE"), kept)


class Tool(MemoryCase):
    def peak_bytes(self, source, target):
        """Returns the peak memory of eir-cli during a restore. Reads /proc, because getrusage would
        also count the process that the tool was forked from."""
        words = [eirtest.eir_cli(), "--cluster", "restore", target.address,
                 snapshot_of(source, self.folder), "--cluster-flush", target.address]
        options = os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=0"
        peaks = []
        with subprocess.Popen(words, stdout=subprocess.DEVNULL,
                              env={**os.environ, "ASAN_OPTIONS": options}) as tool:
            while tool.poll() is None:
                with open("/proc/%d/status" % tool.pid, encoding="ascii") as status:
                    peaks += [int(line.split()[1]) * 1024 for line in status if "VmHWM" in line]
                eirtest.pace()
        self.assertEqual(tool.returncode, 0)
        return max(peaks)

    def test_its_memory_grows_neither_with_the_keys_nor_with_a_value(self):
        source, target = self.start_server(rdbcompression="no"), self.start_server(maxmemory="1gb")
        source.call("DEBUG", "POPULATE", 50000, "key", 100)
        small = self.peak_bytes(source, target)
        source.call("DEBUG", "POPULATE", 300000, "key", 100)
        source.call("SETRANGE", "large", 30 * MB, "x")
        self.assertLess(self.peak_bytes(source, target), small + 10 * MB)


if __name__ == "__main__":
    eirtest.main()
