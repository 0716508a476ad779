"""A client writes hashes and queries them while its cluster grows, loses a primary, restarts and
shrinks. Each result must be what one server with the same keys would give."""
import random
import threading

import eirtest
import proxies
from eirtest import Client, ReplyError, wait_until
from planner import order

KEY_COUNT = 120
ABSENT = 0
# What a node may answer while it starts or stops, or while a shard is missing.
OUTAGE_ERRORS = "LOADING", "MASTERDOWN", "CLUSTERDOWN", "TRYAGAIN"


class Searcher(threading.Thread):
    """Alternates a write through any proxy-port with a query at any port of any node."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.random = random.Random(1)
        # The values that each key may have: one, unless a write has an unknown outcome.
        self.values = {b"doc:%d" % number: {ABSENT} for number in range(KEY_COUNT)}
        self.step = self.results = 0
        self.awaits_replica = False  # a primary is about to be killed
        self.errors = []
        self.failure = None
        self.ends = threading.Event()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ends.set()
        self.join()

    def run(self):
        try:
            while not self.ends.is_set():
                eirtest.pace()
                self.step += 1
                for operation in (self.write, self.query):
                    try:
                        operation(self.random.choice(self.cluster.running()))
                    except (OSError, ReplyError) as error:
                        self.errors.append(error)
        except Exception as error:  # whatever it is, the test must see it
            self.failure = error

    def write(self, node):
        key = b"doc:%d" % (self.step % KEY_COUNT)
        value = ABSENT if self.random.random() < 0.1 else self.step
        awaits_replica = self.awaits_replica
        with proxies.connect(node) as client:
            self.values[key].add(value)
            if value == ABSENT:
                client.call("DEL", key)
            else:
                client.call("HSET", key, "n", value, "t", "t%d" % (value % 3))
            if not awaits_replica or client.call("WAIT", 1, 100) >= 1:
                self.values[key] = {value}

    def query(self, node):
        tag = self.random.randrange(3)
        port = self.random.choice((node.port, proxies.proxy_port(node)))
        with Client(port) as client:
            total, *rows = client.call("FT.SEARCH", "i", "-@t:{t%d}" % tag, "RETURN", 1, "n",
                                       "SORTBY", "n", "LIMIT", 0, 2 * KEY_COUNT)
        found = {key: int(fields[1]) for key, fields in zip(rows[::2], rows[1::2])}
        assert total == len(found) == len(rows) // 2, (total, rows)
        assert list(found.values()) == sorted(found.values()), rows
        for key, values in self.values.items():
            expected = {ABSENT if value % 3 == tag else value for value in values}
            assert found.get(key, ABSENT) in expected, (node.name, key, found.get(key), values)
        self.results += 1

    def wait_results(self, count):
        """Waits for so many more results. Returns the errors since the last call."""
        goal = self.results + count
        wait_until(lambda: self.results >= goal or self.failure, 60,
                   lambda: "%d more results; the last errors are %s" % (count, self.errors[-3:]))
        if self.failure:
            raise self.failure
        errors, self.errors = self.errors, []
        return errors


class Changes(proxies.ProxyCase):
    def scale(self, cluster, searcher, shards):
        order(cluster.nodes[0], "SCALE", "SHARDS", shards)
        self.expect_shape(cluster, shards, 1, seconds=60)
        self.assertEqual(searcher.wait_results(20), [])

    def expect_only_outage_errors(self, searcher):
        self.assertEqual([error for error in searcher.wait_results(20)
                          if isinstance(error, ReplyError) and error.code not in OUTAGE_ERRORS], [])

    def kill_primary(self, cluster, searcher):
        searcher.awaits_replica = True
        searcher.wait_results(2)
        primary = cluster.primary_of(0)
        eirtest.wait_replicated(primary)
        primary.kill()
        searcher.wait_results(10)
        searcher.awaits_replica = False
        primary.start()
        cluster.wait_ok()
        self.expect_only_outage_errors(searcher)

    @eirtest.long
    def test_no_result_is_wrong_or_short_through_scaling_a_crash_and_restarts(self):
        cluster = self.form(2, 2)
        cluster.nodes[0].call("FT.CREATE", "i", "PREFIX", 1, "doc:", "SCHEMA", "n", "NUMERIC",
                              "t", "TAG")
        self.join(cluster, 2)
        with Searcher(cluster) as searcher:
            self.assertEqual(searcher.wait_results(KEY_COUNT), [])
            self.scale(cluster, searcher, 3)
            self.kill_primary(cluster, searcher)
            for node in cluster.nodes:
                node.restart()
                cluster.wait_ok()
                self.expect_only_outage_errors(searcher)
            self.scale(cluster, searcher, 2)
            # The client has now settled each key whose last write had an unknown outcome.
            self.assertEqual(searcher.wait_results(KEY_COUNT), [])
        self.assertIsNone(searcher.failure)
        self.assertEqual({len(values) for values in searcher.values.values()}, {1})


if __name__ == "__main__":
    eirtest.main()
