"""Libraries for queues, locks and rate limits that depend on scripts: standalone, and in a cluster
whose primary crashes while they work. The successor has none of their scripts cached."""
import collections
import os
import subprocess
import threading
import unittest

import eirtest
from clients.node_libraries import SCRIPTS, modules
from clients.python_library import redis
from eirtest import wait_until

APPLICATIONS = ("bullmq", "bull", "redlock", "rate-limiter-flexible", "redis-semaphore")
PACKAGES = ("ioredis", *APPLICATIONS)
SLOT = eirtest.key_slot("app")
ROUNDS = 10


def kill_primary(cluster, read_replies=lambda: None):
    """Kills the primary while requests are in flight, but only once the replica has every write
    that ran and the client has read its reply, so that counts stay exact. A client that notices the
    closed connection first drops its unread replies, and sends those writes again."""
    primary = cluster.primary_of(SLOT)
    primary.call("CLIENT", "PAUSE", 600000, "WRITE")
    eirtest.wait_replicated(primary)
    read_replies()
    primary.kill()


@eirtest.long
class OfNode(eirtest.TestCase):
    def work(self, kind, servers, in_the_middle):
        folder = modules(PACKAGES)
        if folder is None:
            self.skipTest("skipped: npm, or its registry, is missing")
        process = subprocess.Popen(
            ["node", os.path.join(SCRIPTS, "applications.js"), kind,
             *(str(s.port) for s in servers)],
            env=dict(os.environ, NODE_PATH=os.path.join(folder, "node_modules")),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.addCleanup(process.kill)
        rounds = collections.Counter()
        threading.Thread(target=rounds.update, args=(map(str.strip, process.stdout),),
                         daemon=True).start()

        def read_replies():
            print(file=process.stdin, flush=True)
            wait_until(lambda: rounds["caught up"], what="all replies are read")
        for act in (lambda: in_the_middle(read_replies), process.stdin.close):
            for name, wanted in [(name, rounds[name] + ROUNDS) for name in APPLICATIONS]:
                wait_until(lambda: rounds[name] >= wanted or process.poll() is not None, what=name)
            self.assertIsNone(process.poll())
            act()
        self.assertEqual(process.wait(60), 0)

    def test_alone(self):
        server = self.start_server()
        self.work("alone", [server], lambda _: None)

    def test_over_a_failover(self):
        cluster = self.start_cluster()
        self.work("cluster", cluster.nodes,
                  lambda read_replies: kill_primary(cluster, read_replies))


@unittest.skipUnless(redis, "skipped: python3-redis is missing")
class PythonLock(eirtest.TestCase):
    def work(self, client, in_the_middle):
        mine, yours = (client.lock("{app}:lock", timeout=300) for _ in range(2))
        self.assertTrue(mine.acquire(blocking=False))
        self.assertTrue(mine.extend(1000))
        client = mine.redis = yours.redis = in_the_middle()
        self.assertTrue(mine.extend(1000))
        self.assertGreater(client.ttl("{app}:lock"), 2000)
        self.assertFalse(yours.acquire(blocking=False))
        self.assertRaises(redis.exceptions.LockNotOwnedError, yours.do_release, "another token")
        mine.release()
        self.assertTrue(yours.acquire(blocking=False))
        self.assertTrue(yours.reacquire())

    def test_alone(self):
        server = self.start_server()
        client = redis.Redis("127.0.0.1", server.port)
        self.work(client, lambda: client.script_flush() and client)

    def test_over_a_failover(self):
        """After the failover, redis-py's lock is used through a new client. In redis-py 4.3 the old
        client still treats the new primary as a replica, and loads no script into it."""
        cluster = self.start_cluster()

        def connect():
            return redis.cluster.RedisCluster("127.0.0.1", cluster.primary_of(SLOT).port)

        def fail_over():
            kill_primary(cluster)
            cluster.wait_ok()
            return connect()
        self.work(connect(), fail_over)


if __name__ == "__main__":
    eirtest.main()
