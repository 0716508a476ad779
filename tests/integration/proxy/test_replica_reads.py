"""Replicas answer queries and reads of keys when their primary is busy, and never answer stale."""
import signal

import eirtest
import proxies
from eirtest import wait_until

COUNT = ("FT.SEARCH", "i", "*", "LIMIT", 0, 0)


def counter(node, name):
    with node.client() as client:
        return int(client.info("clients")["eir_replica_" + name])


def returned(node, reason):
    with node.client() as client:
        line = client.info("clients")["eir_replica_reads_returned"]
    return int(dict(pair.split("=") for pair in line.split(","))[reason])


def burst(clients, *requests):
    """All clients send before any reads, so that their requests are outstanding together."""
    for client in clients:
        for request in requests:
            client.send(*request)
    return [[client.read() for _ in requests] for client in clients]


class Shard(proxies.ProxyCase):
    def start(self, **options):
        self.cluster = self.form(1, 3, **options)
        self.primary, = self.cluster.primaries()
        self.replicas = self.cluster.replicas_of(self.primary)
        self.writer = self.primary.client()
        self.writer.call("FT.CREATE", "i", "PREFIX", 1, "d:", "SCHEMA", "n", "NUMERIC")
        self.clients = self.crowd(self.primary)
        self.written = 0

    def crowd(self, node, *first):
        clients = [self.enterContext(proxies.connect(node)) for _ in range(12)]
        for client in clients if first else ():
            client.call(*first)
        return clients

    def total(self, name):
        return sum(counter(node, name) for node in self.replicas)

    def write(self):
        self.written += 1
        self.writer.pipeline([("HSET", "d:%d" % self.written, "n", 1), ("SET", "k", self.written)])

    def query(self, clients=None):
        self.write()
        replies = burst(clients or self.clients, COUNT)
        self.assertEqual(replies, [[[self.written]]] * len(replies))

    def get(self, clients=None):
        self.write()
        replies = burst(clients or self.clients, ("GET", "k"))
        self.assertEqual(replies, [[b"%d" % self.written]] * len(replies))

    def repeat_until(self, action, condition):
        wait_until(lambda: action() or condition(), 30)

    def spread(self, action, name, nodes=None):
        before = {node: counter(node, name) for node in nodes or self.replicas}
        self.repeat_until(action, lambda: all(counter(node, name) > count + 20
                                              for node, count in before.items()))

    def test_queries_run_on_all_copies_and_see_the_last_write(self):
        self.start()
        self.spread(self.query, "queries_served")
        self.assertGreater(counter(self.primary, "read_confirmations"), 0)

    def test_a_lone_client_and_an_idle_cluster_ask_no_replica(self):
        self.start(replica_reads="all")
        for _ in range(100):
            self.query(self.clients[:1])
            self.get(self.clients[:1])
        self.assertEqual(counter(self.primary, "reads_sent"), 0)
        self.assertEqual(counter(self.primary, "read_confirmations"), 0)

    def test_keys_need_the_option_or_readonly(self):
        self.start()
        for _ in range(100):
            self.get()
        self.assertEqual(counter(self.primary, "reads_sent"), 0)
        readers = self.crowd(self.primary, "READONLY")
        self.spread(lambda: self.get(readers), "reads_served")
        self.primary.call("CONFIG", "SET", "replica-reads", "all")
        self.spread(self.get, "reads_served")
        self.primary.call("CONFIG", "SET", "replica-reads", "no")
        sent = counter(self.primary, "reads_sent")
        for _ in range(50):
            self.get()
            self.query()
        self.assertEqual(counter(self.primary, "reads_sent"), sent)

    def test_what_depends_on_the_process_stays_at_the_primary(self):
        self.start(replica_reads="all")
        self.write()
        trackers = self.crowd(self.primary, "HELLO", 3)
        burst(trackers, ("CLIENT", "TRACKING", "ON"))
        for _ in range(30):
            for request in (("HKEYS", "d:1"), ("HSCAN", "d:1", 0), ("OBJECT", "ENCODING", "k"),
                            ("EVAL_RO", "return redis.call('get', KEYS[1])", 1, "k"),
                            ("FT.INFO", "i"), ("SCAN", 0)):
                burst(self.clients, request)
            burst(self.clients, ("WATCH", "k"), ("GET", "k"), ("MULTI",), ("GET", "k"), ("EXEC",))
            burst(trackers, ("GET", "k"))
        self.assertEqual(counter(self.primary, "reads_sent"), 0)

    def test_a_pipeline_keeps_its_order(self):
        self.start(replica_reads="all")
        rounds = [0]

        def read_and_write():
            for number, client in enumerate(self.clients):
                client.send("GET", number)
            for number, client in enumerate(self.clients):
                client.send("INCR", number)
                client.send("GET", number)
            for client in self.clients:
                self.assertEqual([int(client.read() or 0) for _ in range(3)],
                                 [rounds[0], rounds[0] + 1, rounds[0] + 1])
            rounds[0] += 1
        self.spread(read_and_write, "reads_served")

    def test_a_replica_that_lags_hangs_or_dies_costs_no_error(self):
        self.start(replica_reads="all")
        bad, good = self.replicas

        def both():
            self.get()
            self.query()
        self.spread(both, "reads_served")
        bad.call("CLIENT", "PAUSE", 60000, "WRITE")
        self.repeat_until(both, lambda: returned(bad, "behind") > 0)
        bad.call("CLIENT", "UNPAUSE")
        for harm, cure in (signal.SIGSTOP, signal.SIGCONT), (signal.SIGKILL, None):
            self.spread(both, "queries_served")
            bad.signal(harm)
            self.spread(both, "queries_served", [good])
            if cure:
                bad.signal(cure)
        self.assertEqual(proxies.counter(self.primary, "timeouts"), 0)

    def test_a_replica_that_hangs_leaves_a_short_timeout_to_the_primary(self):
        self.start()
        self.spread(self.query, "queries_served")
        for replica in self.replicas:
            replica.signal(signal.SIGSTOP)
        replies = burst(self.clients, (*COUNT, "TIMEOUT", 340))
        self.assertEqual(replies, [[[self.written]]] * len(replies))

    def test_a_late_query_goes_to_the_primary_too_while_it_still_has_time(self):
        self.start()
        self.writer.call("FT.CREATE", "t", "PREFIX", 1, "w:", "SCHEMA", "t", "TEXT")
        texts = [" ".join("word%dx%d" % (i, j) for j in range(200)) for i in range(1500)]
        self.writer.pipeline([("HSET", "w:%d" % i, "t", text) for i, text in enumerate(texts)])
        endless = "|".join("%%%%%%zzzzzzzz%d%%%%%%" % n for n in range(1000))

        def blocked(node):
            with node.client() as client:
                return int(client.info("clients")["blocked_clients"])

        def ask_both():
            """A replica that is still indexing, or short of CPU, sends its parts back at once."""
            self.spread(lambda: burst(self.clients, ("FT.SEARCH", "t", "word1x1", "LIMIT", 0, 0)),
                        "queries_served")
            for client in self.clients[:6]:
                client.send("FT.SEARCH", "t", endless, "TIMEOUT", 12000)
            wait_until(lambda: blocked(self.primary) == 12)  # each client, and its part
            runs_on_both = any(map(blocked, self.replicas))
            for number in numbers:
                self.writer.call("CLIENT", "UNBLOCK", number)
            for client in self.clients[:6]:
                self.assertIsInstance(client.read(), eirtest.ReplyError)
            return runs_on_both
        numbers = [client.call("CLIENT", "ID") for client in self.clients[:6]]
        wait_until(ask_both, 30)

    def test_a_replica_with_a_lower_limit_on_requests_costs_no_error(self):
        self.start(replica_reads="all")
        self.spread(self.get, "reads_served")
        for replica in self.replicas:
            replica.call("CONFIG", "SET", "proto-max-bulk-len", "1mb")

        def read():
            replies = burst(self.clients, ("GET", "k"), ("HGET", "d:1", "f" * 1100000))
            self.assertEqual([second for _, second in replies], [None] * len(replies))
        before = counter(self.primary, "reads_repeated")
        self.repeat_until(read, lambda: counter(self.primary, "reads_repeated") > before)

    def test_a_query_of_no_index_is_not_held_against_a_replica(self):
        self.start()
        self.spread(self.query, "queries_served")
        before = [returned(replica, "index") for replica in self.replicas]
        for client in self.clients:
            client.send("FT.SEARCH", "typo", "*")
        for client in self.clients:
            self.assertIn("no such index", str(client.read()))
        self.assertEqual([returned(replica, "index") for replica in self.replicas], before)

    def test_a_replica_that_may_differ_says_why(self):
        self.start(replica_reads="all")
        for replica in self.replicas:
            replica.call("CONFIG", "SET", "replica-read-only", "no")
        self.repeat_until(self.get, lambda: all(returned(node, "state") for node in self.replicas))
        for replica in self.replicas:
            replica.call("CONFIG", "SET", "replica-read-only", "yes")
        self.primary.call("CLIENT", "PAUSE", 60000, "WRITE")
        self.repeat_until(lambda: not burst(self.clients, ("GET", "k")),
                          lambda: all(returned(node, "declined") for node in self.replicas))
        self.assertEqual(self.total("reads_served"), 0)

    def test_an_index_that_copies_build_differently_stays_at_the_primary(self):
        self.start()
        self.write()
        self.writer.call("FT.CREATE", "s", "SKIPINITIALSCAN", "SCHEMA", "n", "NUMERIC")

        def ask():
            self.assertEqual(burst(self.clients, ("FT.SEARCH", "s", "*")), [[[0]]] * 12)
        self.repeat_until(ask, lambda: all(returned(node, "index") for node in self.replicas))
        self.assertEqual(self.total("queries_served"), 0)

    def test_later_pages_stay_on_the_copy_of_the_first(self):
        self.start()
        self.spread(self.query, "queries_served")

        def members(offset):
            replies = burst(self.clients, ("FT.PROFILE", "i", "SEARCH", "QUERY", "*", "LIMIT",
                                           offset, 1, "TIMEOUT", 30000 - offset))
            return [next(node for node in self.cluster.nodes if node.id in repr(reply))
                    for reply in replies]

        def turn_pages():
            repeated = counter(self.primary, "reads_repeated")
            first = members(0)
            burst(self.clients[::-1], ("FT.AGGREGATE", "i", "*"))
            later = [members(offset) for offset in (1, 2)]
            if counter(self.primary, "reads_repeated") > repeated:
                return False
            self.assertEqual(later, [first, first])
            return len(set(first)) == 3
        wait_until(turn_pages, 30)

    def test_a_replica_coordinates_on_its_own_port(self):
        self.start()
        self.write()
        replica = self.replicas[0]
        self.assertEqual(replica.call(*COUNT), [1])
        self.assertIn("MOVED", str(replica.client().ask("FT.DROPINDEX", "i")))
        self.write()
        _, cursor = replica.call("FT.AGGREGATE", "i", "*", "WITHCURSOR", "COUNT", 1)
        self.assertRegex(str(self.writer.ask("FT.CURSOR", "READ", "i", cursor)),
                         r"ASK \d+ .*:%d$" % replica.port)
        replica.call("ACL", "SETUSER", "here", "on", ">x", "~*", "+@all")
        with replica.client() as client:
            client.call("AUTH", "here", "x")
            self.assertIn("MOVED", str(client.ask(*COUNT)))
        replica.call("CONFIG", "SET", "replica-reads", "no")
        self.assertIn("MOVED", str(replica.client().ask(*COUNT)))


class Shards(proxies.ProxyCase):
    def test_reads_stay_fresh_through_a_failover_and_a_move(self):
        cluster = self.form(2, 2, replica_reads="all")
        node = cluster.nodes[0]
        writer = proxies.connect(node)
        writer.call("FT.CREATE", "i", "PREFIX", 1, "d:", "SCHEMA", "n", "NUMERIC")
        clients = [self.enterContext(proxies.connect(node)) for _ in range(12)]
        written = [0]

        def read():
            written[0] += 1
            writer.call("HSET", "d:%d" % written[0], "n", 1)
            writer.call("SET", "{b}", written[0])
            self.assertEqual(burst(clients, ("GET", "{b}")), [[b"%d" % written[0]]] * 12)
            self.assertEqual(burst(clients, COUNT), [[[written[0]]]] * 12)

        def spread():
            replicas = [each for each in cluster.nodes if each not in cluster.primaries()]
            before = {each: counter(each, "queries_served") for each in replicas}
            wait_until(lambda: read() or all(counter(each, "queries_served") > count + 20
                                             for each, count in before.items()), 30)
        spread()
        source = cluster.primary_of(3300)
        successor, = cluster.replicas_of(source)
        successor.call("CLUSTER", "FAILOVER")
        wait_until(lambda: read() or successor in cluster.primaries(), 30)
        spread()
        target, = set(cluster.primaries()) - {successor}
        successor.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 3000, 6000, "NODE", target.id)
        wait_until(lambda: read() or cluster.primary_of(3300) is target, 30)
        spread()


if __name__ == "__main__":
    eirtest.main()
