"""ioredis, node-redis and redis-py write while a cluster grows and shrinks. With their default
options they see no error, and no write is lost or repeated."""
import json
import os
import threading

import eirtest
from clients.node_libraries import NodeProcess, modules
from clients.python_library import redis
from cluster_cli import eir
from eirtest import wait_until
from planner import PlannerCase

KEY_COUNT = 200


def keys_of(name):
    return ["%s:%d" % (name, number) for number in range(KEY_COUNT)]


class PythonCounter(threading.Thread):
    """A redis-py client that increments keys and checks each reply, as counting_client.js does."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.client = redis.cluster.RedisCluster("127.0.0.1", port)
        self.counts = dict.fromkeys(keys_of("redis-py"), 0)
        self.total = 0
        self.failure = None
        self.ends = threading.Event()

    def run(self):
        try:
            while not self.ends.is_set():
                for key in self.counts:
                    self.counts[key] += 1
                    found = self.client.incr(key)
                    assert found == self.counts[key], (key, found, self.counts[key])
                    self.total += 1
                    eirtest.pace()
        except Exception as error:  # keep any exception, so that the test can report it
            self.failure = error

    def wait_progress(self, writes):
        wanted = self.total + writes
        wait_until(lambda: self.total >= wanted or self.failure, 40, "%d more writes" % writes)
        if self.failure:
            raise self.failure


class Scaling(PlannerCase):
    def start_node_client(self, library, node):
        path = os.path.join(node.folder, library + ".json")
        with open(path, "w", encoding="ascii") as file:
            json.dump(keys_of(library), file)
        client = NodeProcess(library, modules(), path, [node.port], "counting_client.js")
        self.addCleanup(client.cleanup)
        return client

    @eirtest.long
    def test_from_one_shard_to_three_six_two_and_three(self):
        if redis is None or modules() is None:
            self.skipTest("skipped: python3-redis or npm is missing")
        cluster = self.new_cluster(shards=1, size=2).start()
        self.join(cluster, 10)
        first = cluster.primary_of(0)
        others = [self.start_node_client(library, first) for library in ("ioredis", "node-redis")]
        python = PythonCounter(first.port)
        self.addCleanup(python.ends.set)
        python.start()
        for shards in (1, 3, 6, 2, 3):
            eir("scale", first.address, shards, 1)
            self.assertEqual(len(cluster.primaries()), shards)
            python.wait_progress(KEY_COUNT)
            for client in others:
                wanted = client.count + KEY_COUNT
                wait_until(lambda: client.count >= wanted or client.lines, 40, "more writes")
                self.assertEqual(client.lines, [], "at %d shards" % shards)
        for client in others:
            client.end()
            client.expect("all there")
            self.assertEqual(client.lines, ["all there"])
        python.ends.set()
        python.join()
        self.assertIsNone(python.failure)
        self.assertEqual({key: int(python.client.get(key)) for key in python.counts}, python.counts)
        self.assertEqual(sum(node.call("DBSIZE") for node in cluster.primaries()), 3 * KEY_COUNT)


if __name__ == "__main__":
    eirtest.main()
