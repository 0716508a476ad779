"""noeviction-databases: a queue beside a cache, under every policy."""
import json
import tempfile

import eirtest
from cluster_cli import eir
from eirtest import ReplyError
from restores import FAR_MS, snapshot_of

POLICIES = ("allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-lfu",
            "volatile-random", "volatile-ttl")
CACHE, QUEUE = 0, 1


def write(node, database, count, expiry_ms=FAR_MS):
    """Writes keys of 10 KB, and returns the errors."""
    with node.client() as client:
        client.call("SELECT", database)
        replies = [client.ask("SET", index, "x" * 10000, "PXAT", expiry_ms)
                   for index in range(count)]
    return {str(reply).split()[0] for reply in replies if isinstance(reply, ReplyError)}


def size(node, database):
    with node.client() as client:
        client.call("SELECT", database)
        return client.call("DBSIZE")


class Eviction(eirtest.TestCase):
    def test_no_policy_evicts_the_queue_and_a_full_queue_gets_oom(self):
        node = self.start_server(maxmemory="8mb", noeviction_databases="1,5-7")
        for policy in POLICIES:
            with self.subTest(policy):
                node.call("FLUSHALL")
                node.call("CONFIG", "SET", "maxmemory-policy", policy)
                self.assertEqual(write(node, QUEUE, 100, FAR_MS - 1000), set())
                self.assertEqual(write(node, CACHE, 1200), set())
                self.assertEqual(size(node, QUEUE), 100)
                self.assertLess(size(node, CACHE), 1200)
                self.assertEqual(write(node, QUEUE, 1200), {"OOM"})
                self.assertEqual(size(node, CACHE), 0)

    def test_config_set_takes_effect_at_once(self):
        node = self.start_server(maxmemory="8mb", maxmemory_policy="allkeys-lru")
        self.assertEqual(write(node, QUEUE, 1200), set())
        node.call("CONFIG", "SET", "noeviction-databases", "1")
        kept = size(node, QUEUE)
        node.call("CONFIG", "SET", "maxmemory", "4mb")
        self.assertEqual(write(node, CACHE, 1), {"OOM"})
        self.assertEqual(size(node, QUEUE), kept)
        with self.assertRaises(ReplyError):
            node.call("CONFIG", "SET", "noeviction-databases", "2-1")
        node.call("CONFIG", "SET", "noeviction-databases", "")
        self.assertEqual(write(node, CACHE, 1), set())
        self.assertLess(size(node, QUEUE), kept)

    def test_a_restore_evicts_only_the_cache_and_refuses_a_queue_that_is_too_large(self):
        source = self.start_server()
        write(source, QUEUE, 300)
        write(source, CACHE, 1200)
        path = snapshot_of(source, self.enterContext(tempfile.TemporaryDirectory()))
        node = self.start_server(maxmemory="3mb", maxmemory_policy="allkeys-random",
                                 noeviction_databases=QUEUE)
        self.assertIn("would need about", eir("restore", node.address, path, status=1))
        node.call("CONFIG", "SET", "maxmemory", "8mb")
        done = eir("restore", node.address, path, options=["--json"])
        self.assertGreater(json.loads(done.splitlines()[0])["evicted_keys"], 0)
        self.assertEqual(size(node, QUEUE), 300)


if __name__ == "__main__":
    eirtest.main()
