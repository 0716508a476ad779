"""Tests search beside other clients: one moment for each query, late pages, and many indexes."""
import concurrent.futures
import itertools
import random
import threading

import eirtest
import proxies
from eirtest import wait_until

TOO_MUCH = "need more memory than is left for them"
# Each word is compared with each pattern, and none matches.
SLOW = "|".join("%%%%%%zzzzzzzz%d%%%%%%" % n for n in range(3000))


def load_words(client, count=20000):
    client.call("FT.CREATE", "words", "PREFIX", 1, "w:", "SCHEMA", "t", "TEXT", "n", "NUMERIC")
    texts = [" ".join("w%dx%d" % (i, j) for j in range(9)) for i in range(count)]
    client.pipeline([("HSET", "w:%d" % i, "n", i, "t", text) for i, text in enumerate(texts)])
    client.call("FT.SEARCH", "words", "*", "LIMIT", 0, 0)


class Shards(eirtest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = proxies.start_cluster(3, 1, proxy_split_databases="0-1")
        cls.addClassCleanup(cls.cluster.cleanup)

    def setUp(self):
        super().setUp()
        self.node = self.cluster.nodes[0]
        self.proxy = proxies.connect(self.node)
        self.proxy.call("FLUSHALL")

    def repeat_beside(self, write, query):
        """Returns the replies to twenty queries, during each of which `write` has been called."""
        is_over, writer = threading.Event(), proxies.connect(self.node)

        def keep_writing():
            turn = 0
            while not is_over.is_set():
                write(writer, turn)
                turn += 1
            return turn

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writing = pool.submit(keep_writing)
            try:
                replies = [self.proxy.call(*query) for _ in range(20)]
            finally:
                is_over.set()
            self.assertGreater(writing.result(), 0)
        return replies

    def test_a_sum_has_no_half_transaction_and_no_renamed_key_is_missed(self):
        self.proxy.call("FT.CREATE", "i", "SCHEMA", "owner", "TAG")
        self.proxy.pipeline([("HSET", "{%d}a%d" % (i % 9, i), "owner", "x", "cents", 100)
                             for i in range(18000)])

        def write(client, turn):
            first, second = ("{%d}a%d" % (turn % 9, (turn + 9000 * j) % 18000) for j in range(2))
            client.pipeline([("MULTI",), ("HINCRBY", first, "cents", 7),
                             ("HINCRBY", second, "cents", -7), ("EXEC",),
                             ("RENAME", first, first + "!"), ("RENAME", first + "!", first)])

        query = "FT.AGGREGATE i * LOAD 1 @cents GROUPBY 0 REDUCE SUM 1 @cents AS s".split()
        self.assertEqual(self.repeat_beside(write, query), [[1, [b"s", b"1800000"]]] * 20)

    def load_large_rows(self):
        self.proxy.call("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC")
        self.proxy.pipeline([("HSET", "k%d" % i, "n", i, "body", "%d" % i * 5000)
                             for i in range(1500)])

    def test_a_late_page_has_its_content_although_writes_move_it(self):
        self.load_large_rows()

        def write(client, turn):
            client.pipeline([("HSET", "new%d" % i, "n", -1) if turn % 2 else ("DEL", "new%d" % i)
                             for i in range(30)])

        query = "FT.SEARCH i * SORTBY n LIMIT 1200 10".split()
        for reply in self.repeat_beside(write, query):
            first = int(reply[1][1:])
            self.assertEqual(first, 1200 - (reply[0] - 1500))
            rows = [[b"k%d" % i, [b"n", b"%d" % i, b"body", b"%d" % i * 5000]]
                    for i in range(first, first + 10)]
            self.assertEqual(reply[1:], [part for row in rows for part in row])

    def test_rows_before_the_page_are_not_gathered_and_the_page_has_a_bound(self):
        self.load_large_rows()
        self.addCleanup(self.node.call, "CONFIG", "SET", "maxmemory", 0)
        self.node.call("CONFIG", "SET", "maxmemory", "17mb")
        self.assertEqual(self.proxy.call(*"FT.SEARCH i * SORTBY n LIMIT 1499 1".split())[1],
                         b"k1499")
        self.assertIn(TOO_MUCH, str(self.proxy.ask(*"FT.SEARCH i * LIMIT 0 1500".split())))
        self.assertEqual(self.proxy.call(*"FT.SEARCH i * LIMIT 0 0".split()), [1500])

    def test_slow_queries_hold_up_no_other(self):
        load_words(self.proxy)
        self.proxy.call("FT.CREATE", "near", "PREFIX", 1, "v:", "SCHEMA", "v", "VECTOR", "FLAT", 6,
                        "TYPE", "FLOAT32", "DIM", 1, "DISTANCE_METRIC", "L2")
        self.proxy.call("HSET", "v:1", "v", "aaaa")
        slow = [self.node.client() for _ in range(8)]
        for client in slow:
            client.send("FT.SEARCH", "words", SLOW, "TIMEOUT", 0)
            self.addCleanup(client.close)
        wait_until(lambda: int(self.node.client().info()["blocked_clients"]) >= 16)
        reply = self.proxy.call("FT.SEARCH", "near", "*=>[KNN 1 @v $p]", "NOCONTENT",
                                "PARAMS", 2, "p", "aaaa")
        self.assertEqual(reply, [1, b"v:1"])
        self.assertGreaterEqual(int(self.node.client().info()["blocked_clients"]), 16)

    def test_each_tenant_can_have_an_index(self):
        tenants = ["{t%d}" % i for i in range(1500)]
        self.proxy.pipeline([("FT.CREATE", name, "PREFIX", 1, name, "SCHEMA", "n", "NUMERIC")
                             for name in tenants])
        self.proxy.pipeline([("HSET", name + "k", "n", 1) for name in tenants])
        replies = self.proxy.pipeline([("FT.SEARCH", name, "*", "NOCONTENT") for name in tenants])
        self.assertEqual(replies, [[1, (name + "k").encode()] for name in tenants])
        self.assertEqual(len(self.proxy.call("FT._LIST")), 1500)

    def test_the_slow_log_names_the_client_and_the_profile_its_clause(self):
        load_words(self.proxy)
        client = self.node.client(protocol=3)
        client.call("CLIENT", "SETNAME", "reports")
        client.call("CONFIG", "SET", "slowlog-log-slower-than", 1000)
        client.call("SLOWLOG", "RESET")
        query = ("words", "@n:[1 5] | %%%zzzzzzzz%%%")
        client.call("FT.SEARCH", *query)
        entries = [(entry[3][0], entry[5]) for entry in client.call("SLOWLOG", "GET")]
        self.assertIn((b"FT.SEARCH", b"reports"), entries)
        profile = client.call("FT.PROFILE", query[0], "SEARCH", "QUERY", query[1])["Profile"]
        self.assertIn("zzzzzzzz", str(profile["Slowest clauses"][0]))


class Alone(eirtest.TestCase):
    def test_script_kill_ends_a_query_in_a_script(self):
        server = self.start_server()
        client, operator = server.client(), server.client()
        load_words(client)
        operator.call("CONFIG", "SET", "busy-reply-threshold", 300)
        script = "while true do redis.pcall('FT.SEARCH', 'words', ARGV[1], 'TIMEOUT', 0) end"
        client.send("EVAL", script, 0, SLOW)
        wait_until(lambda: operator.ask("SCRIPT", "KILL") == "OK")
        self.assertIn("killed", str(client.read()))
        self.assertEqual(client.call("FT.SEARCH", "words", "w7x1", "NOCONTENT"), [1, b"w:7"])

    def test_a_transaction_whose_time_is_up_parses_no_more_long_queries(self):
        client = self.start_server(busy_reply_threshold=100).client()
        load_words(client)
        faulty = ("FT.SEARCH", "words", SLOW + "|(")
        client.pipeline([("MULTI",), faulty, ("FT.SEARCH", "words", SLOW), faulty])
        first, _, last = map(str, client.call("EXEC"))
        self.assertIn("Syntax error", first)
        self.assertIn("busy-reply-threshold", last)

    def test_an_ordinary_query_does_not_wait_for_the_memory_of_huge_ones(self):
        server = self.start_server()
        client = server.client()
        load_words(client)
        wide = "|".join("w%dx%d" % (i, j) for i in range(20000) for j in range(2))
        for _ in range(3):
            self.enterContext(server.client()).send("FT.SEARCH", "words", wide + "|" + SLOW,
                                                    "TIMEOUT", 0)
        wait_until(lambda: int(client.info()["mem_not_counted_for_evict"]) > 64 * 2**20)
        reply = client.call("FT.SEARCH", "words", "*", "SORTBY", "n", "NOCONTENT", "LIMIT", 5000, 1)
        self.assertEqual(reply, [20000, b"w:5000"])
        self.assertEqual(int(client.info()["blocked_clients"]), 3)

    def test_a_load_by_many_clients_ends_near_maxmemory(self):
        chance = random.Random(1)
        for index_count in 1, 500:
            server = self.start_server(maxmemory="20mb")
            clients = [server.client() for _ in range(400)]
            clients[0].pipeline([("FT.CREATE", i, "PREFIX", 1, "%d:" % i, "SCHEMA", "t", "TEXT")
                                 for i in range(index_count)])
            keys, replies = ("%d:%d" % (i % index_count, i) for i in itertools.count()), []
            while not any(isinstance(reply, Exception) for reply in replies):
                # Nearly each pair of these characters is a new term.
                texts = ["".join(chr(0x4e00 + chance.randrange(20000)) for _ in range(300))
                         for _ in clients]
                for client, text in zip(clients, texts):
                    client.send("HSET", next(keys), "t", text)
                replies = [client.read() for client in clients]
            wait_until(lambda: clients[0].info("search")["eir_search_stale_keys"] == "0")
            memory = clients[0].info("memory")
            used = int(memory["used_memory"]) - int(memory["mem_not_counted_for_evict"])
            self.assertLess(used, 22 * 2**20)

    def test_one_user_cannot_take_all_cursors(self):
        server = self.start_server()
        greedy = server.client()
        load_words(greedy, 3)
        greedy.call(*"ACL SETUSER other on nopass +@all ~*".split())
        request = "FT.AGGREGATE words * LOAD 1 @n WITHCURSOR COUNT 1".split()
        self.assertIn("too many cursors", str(greedy.pipeline([request] * 1001)[1000]))
        self.assertNotEqual(server.client(user="other", password="x").call(*request)[1], 0)


if __name__ == "__main__":
    eirtest.main()
