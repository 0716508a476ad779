"""CLIENT TRACKING through proxy-port. The deep simulator tries it under faults."""
import os
import subprocess

import eirtest
import proxies
import voters
from clients.node_libraries import modules
from eirtest import key_in_slot, wait_until
from proxies import ORDINARY, PINNED, SPLIT, connect

SPREAD = [key_in_slot(slot).encode() for slot in (0, 8000, 16000)]
ALL = [b"invalidate", None]
# This program reads a key until its client-side cache has the value that another client has written
# through another node.
NODE_REDIS = """
const { createClient } = require('redis');
(async () => {
    const [first, second, database] = process.argv.slice(1);
    const url = (port) => `redis://127.0.0.1:${port}/${database}`;
    const cached = await createClient({ url: url(first), RESP: 3, clientSideCache: {} }).connect();
    const other = await createClient({ url: url(second) }).connect();
    for (const value of ['old', 'new']) {
        await other.set('cached', value);
        while (await cached.get('cached') !== value) await new Promise(setImmediate);
    }
    const before = cached.clientSideCache.stats().hitCount;
    console.log(await cached.get('cached'), cached.clientSideCache.stats().hitCount - before);
    process.exit(0);
})();
"""


def stale(key):
    return [b"invalidate", [key]]


class Tracking(eirtest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = proxies.start_cluster(3, 2)
        cls.addClassCleanup(cls.cluster.cleanup)

    def tracker(self, database, *mode, node=-1):
        client = connect(self.cluster.nodes[node], database, protocol=3)
        self.addCleanup(client.close)
        self.assertEqual(client.call("CLIENT", "TRACKING", "ON", *mode), "OK")
        return client

    def write(self, database, *keys):
        with connect(self.cluster.nodes[1], database) as client:
            client.pipeline([("APPEND", key, 1) for key in keys])

    def pushes_of(self, client):
        """Returns and clears the client's push messages. It first sends a request through the proxy
        to each primary, because a primary's invalidations arrive before its next reply."""
        client.pipeline([("DEL", b"{%s}other" % key[key.index(b"{") + 1:key.index(b"}")])
                         for key in SPREAD])
        pushes, client.pushes = client.pushes, []
        return sorted(pushes, key=str)

    def test_each_read_key_is_invalidated_once_on_every_node_and_in_every_database(self):
        for database in ORDINARY, SPLIT, PINNED:
            clients = [self.tracker(database, node=node) for node in range(6)]
            for client in clients:
                client.pipeline([("GET", key) for key in SPREAD])
            self.write(database, *SPREAD, *SPREAD, "unread")
            for client in clients:
                self.assertEqual(self.pushes_of(client), sorted(map(stale, SPREAD), key=str))

    def test_split_requests_transactions_and_scripts_are_tracked(self):
        client = self.tracker(SPLIT)
        for read in ([("MGET", *SPREAD)],
                     [("MULTI",), *(("GET", key) for key in SPREAD), ("EXEC",)],
                     [("EVAL_RO", "return redis.call('GET', KEYS[1])", 1, key) for key in SPREAD]):
            client.pipeline(read)
            self.write(SPLIT, *SPREAD)
            self.assertEqual(len(self.pushes_of(client)), 3, read)

    def test_caching_holds_for_the_next_command_or_transaction(self):
        first, second, third = SPREAD
        for mode, word, expected in ("OPTIN", "YES", [first, third]), ("OPTOUT", "NO", [second]):
            client = self.tracker(PINNED, mode)
            client.pipeline([("CLIENT", "CACHING", word), ("GET", first), ("GET", second),
                             ("CLIENT", "CACHING", word), ("MULTI",), ("PTTL", third),
                             ("GET", third), ("EXEC",)])
            self.write(PINNED, *SPREAD)
            self.assertEqual(self.pushes_of(client), sorted(map(stale, expected), key=str))

    def test_noloop_and_off(self):
        client = self.tracker(ORDINARY, "NOLOOP")
        client.pipeline([("GET", SPREAD[0]), ("SET", SPREAD[0], 1), ("GET", SPREAD[1])])
        self.assertEqual(self.pushes_of(client), [])
        client.pipeline([("CLIENT", "TRACKING", "OFF"), ("CLIENT", "TRACKING", "ON", "BCAST",
                                                         "PREFIX", "none")])
        self.write(ORDINARY, *SPREAD)
        self.assertEqual(self.pushes_of(client), [])

    def test_broadcast_mode_hears_of_all_shards_without_reading(self):
        client = self.tracker(ORDINARY, "BCAST", "PREFIX", SPREAD[0], "PREFIX", SPREAD[1], node=0)
        client.call("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", SPREAD[2])
        self.write(ORDINARY, *SPREAD, "other")
        self.assertCountEqual([client.read_push() for _ in SPREAD], map(stale, SPREAD))
        self.assertEqual(self.pushes_of(client), [])

    def test_nothing_is_redirected_since_a_connection_elsewhere_may_have_any_id(self):
        with connect(self.cluster.nodes[0]) as client, connect(self.cluster.nodes[0]) as other:
            for target in client, other:
                self.assertIn("RESP3", str(client.ask("CLIENT", "TRACKING", "ON", "REDIRECT",
                                                      target.call("CLIENT", "ID"))))

    def test_an_invalidation_is_repeated_behind_a_reply_that_it_has_overtaken(self):
        client = self.tracker(SPLIT)
        slow, quick = (self.cluster.primary_of(slot) for slot in (0, 16000))
        client.call("MGET", *SPREAD)
        self.write(SPLIT, SPREAD[2])
        self.assertEqual(client.read_push(), stale(SPREAD[2]))
        slow.call("CLIENT", "PAUSE", 60000, "WRITE")
        self.addCleanup(slow.call, "CLIENT", "UNPAUSE")
        quick.call("CONFIG", "RESETSTAT")
        client.send("DEL", SPREAD[0] + b"x")
        client.send("GET", SPREAD[2])
        wait_until(lambda: "cmdstat_get" in quick.client().info("commandstats"))
        self.write(SPLIT, SPREAD[2])
        self.assertEqual(client.read_push(), stale(SPREAD[2]))
        slow.call("CLIENT", "UNPAUSE")
        self.assertEqual([client.read_any() for _ in range(3)][2], stale(SPREAD[2]))

    def test_node_redis_has_a_cache(self):
        folder = modules()
        if folder is None:
            self.skipTest("skipped: npm, or its registry, is missing")
        ports = [str(proxies.proxy_port(node)) for node in self.cluster.nodes[:2]]
        for database in ORDINARY, SPLIT, PINNED:
            done = subprocess.run(["node", "-e", NODE_REDIS, *ports, str(database)], check=False,
                                  env=dict(os.environ, NODE_PATH=folder + "/node_modules"),
                                  capture_output=True, text=True, timeout=30 * eirtest.PATIENCE)
            self.assertEqual(done.stdout, "new 1\n", done.stderr)

    def test_a_slot_move_and_a_failover_invalidate(self):
        slot = proxies.pinned_slot(PINNED)
        client, broadcast = self.tracker(PINNED), self.tracker(PINNED, "BCAST")
        client.call("GET", "k")
        target = proxies.move_slot(self.cluster, slot)
        self.assertEqual(client.read_push(), stale(b"k"))
        client.call("GET", "k")
        voters.promote(self.cluster, self.cluster.replicas_of(target)[0])
        self.assertEqual([client.read_push(), broadcast.read_push()], [ALL, ALL])

        def hears_of_a_write():
            self.write(PINNED, "k")
            return broadcast.read_push() == stale(b"k")
        wait_until(hears_of_a_write)
        self.cluster.wait_ok()
        proxies.move_slot(self.cluster, slot)


if __name__ == "__main__":
    eirtest.main()
