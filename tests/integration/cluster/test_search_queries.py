"""Tests FT.SEARCH and FT.INFO on several shards: each node and port gives the answer of one server
with all the keys, or an error."""
import json
import pathlib
import random
import re
import signal
import struct

import eirtest
import proxies
import slot_moves
from eirtest import wait_replicated, wait_until
from formats.search_replies import as_map, plain, replay_case

DATA = pathlib.Path(eirtest.ROOT, "tests", "data", "search")
SCHEMA = ("SCHEMA t TEXT SORTABLE g TAG n NUMERIC "
          "v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2").split()
NEAR = ("PARAMS", 2, "p", struct.pack("<2f", 2, 3))
QUERIES = [(*query, *page) for query in (
    ("*",), ("@g:{a}", "NOCONTENT"), ("fox", "SORTBY", "t", "DESC", "WITHSORTKEYS"),
    ("-@g:{b}", "SORTBY", "n", "RETURN", 2, "n", "SOMESHARDS"), ("*", "SORTBY", "n", "DESC"),
    ("*=>[KNN 9 @v $p]", *NEAR), ("@g:{a|b}=>[KNN 20 @v $p AS d]", "SORTBY", "n", *NEAR),
    ("*=>[KNN 12 @v $p AS d]", "SORTBY", "d", "DESC", *NEAR), ("*=>[KNN 500 @v $p]", *NEAR),
    ("@v:[VECTOR_RANGE 5 $p]=>{$YIELD_DISTANCE_AS: d}", "SORTBY", "d", *NEAR),
    ("*", "INKEYS", 3, "k:1", "k:2", "k:3"), ("nothing",), ("@missing:[1 2]",), ("(",))
    for page in ((), ("LIMIT", 0, 0), ("LIMIT", 7, 6), ("LIMIT", 0, 1000))]
COUNT = ("*", "LIMIT", 0, 0)
ONE_NODE = {"MULTI", "EVAL", "EVAL_RO", "RENAME", "RENAMENX", "COPY", "JSON.MSET"}
NOT_HERE = "a transaction or script cannot ask it"


def documents(prefix="k:", count=90):
    """Many values are equal and some are missing, so that ties and absent values show."""
    chance = random.Random(1)
    for i in range(count):
        fields = {"t": chance.choice(["Fox", "fox den", "", "dog"]), "n": chance.randrange(9),
                  "v": struct.pack("<2f", chance.randrange(6), chance.randrange(6))}
        words = [word for pair in fields.items() if chance.random() < 0.8 for word in pair]
        yield ("HSET", prefix + str(i), "g", chance.choice("abc"), *words)


def fill(client, name="i", prefix="k:", count=90):
    client.call("FT.CREATE", name, "PREFIX", 1, prefix, *SCHEMA)
    client.pipeline(list(documents(prefix, count)))


def answers(client, name="i"):
    replies = client.pipeline([("FT.SEARCH", name, *query) for query in QUERIES])
    return [str(reply) if isinstance(reply, Exception) else reply for reply in replies]


def info(client, *words):
    return as_map(plain(client.call("FT.INFO", *words)))


class Shared(eirtest.TestCase):
    """These cases leave the cluster as it is."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = proxies.start_cluster(3, 2, proxy_split_databases="0-1")
        cls.addClassCleanup(cls.cluster.cleanup)

    def setUp(self):
        super().setUp()
        self.nodes = self.cluster.nodes
        self.proxy = proxies.connect(self.nodes[0])
        self.proxy.call("FLUSHALL")

    def test_each_node_and_port_answers_as_one_server(self):
        alone = self.start_server()
        fill(alone.client())
        fill(self.proxy)
        for protocol in 2, 3:
            wanted = answers(alone.client(protocol=protocol))
            for node in self.nodes:
                self.assertEqual(answers(node.client(protocol=protocol)), wanted)
            self.assertEqual(answers(proxies.connect(self.nodes[1], protocol=protocol)), wanted)
        self.assertEqual(wanted[0]["total_results"], 90)

    def test_info_has_the_totals_and_local_has_one_node(self):
        alone = self.start_server().client()
        for client in alone, self.proxy:
            fill(client)
            client.call("HSET", "k:bad", "n", "text")
            client.call("FT.ALIASADD", "other", "i")
        wanted, found = info(alone, "i"), info(self.nodes[2].client(), "other")
        self.assertEqual(list(found), list(wanted))
        for name in (b"index_name", b"index_definition", b"attributes", b"num_docs", b"aliases",
                     b"num_records", b"Index Errors", b"state"):
            self.assertEqual(found[name], wanted[name])
        counts = [info(node.client(), "i", "LOCAL")[b"num_docs"]
                  for node in self.cluster.primaries()]
        self.assertEqual((sum(counts), min(counts) > 0), (91, True))
        self.assertEqual(str(self.proxy.ask("FT.INFO", "j")), str(alone.ask("FT.INFO", "j")))

    def test_the_node_that_the_client_has_reached_chooses_dialect_and_form(self):
        alone, node = self.start_server(), self.nodes[0]
        self.addCleanup(node.call, "CONFIG", "SET", "search-default-dialect", 0,
                        "search-resp3-replies", "auto")
        fill(alone.client())
        fill(self.proxy)
        query = ("FT.SEARCH", "i", "-fox dog", "NOCONTENT")
        self.assertIn("Ambiguous", str(node.client().ask(*query)))
        before = alone.call(*query, "DIALECT", 2)
        for each in alone, node:
            each.call("CONFIG", "SET", "search-default-dialect", 1,
                      "search-resp3-replies", "arrays")
        self.assertNotEqual(alone.call(*query), before)
        self.assertEqual(node.client(protocol=3).call(*query), alone.call(*query))

    def test_a_transaction_or_script_needs_an_index_with_one_owner(self):
        fill(self.proxy, "{a}one", "{a}:", 5)
        fill(self.proxy, "{a}many", "k:", 20)
        owner = self.cluster.primary_of(self.nodes[0].call("CLUSTER", "KEYSLOT", "a"))
        script = "return redis.call('FT.SEARCH', ARGV[1], '*', 'LIMIT', 0, 0)"
        for client in owner.client(), self.proxy:
            replies = client.pipeline([("MULTI",), ("DEL", "{a}:0"),
                                       ("FT.SEARCH", "{a}one", *COUNT),
                                       ("FT.SEARCH", "{a}many", *COUNT), ("EXEC",)])[-1]
            self.assertEqual(replies[1], [4])
            self.assertIn(NOT_HERE, str(replies[2]))
            self.assertEqual(client.call("EVAL", script, 1, "a", "{a}one"), [4])
            self.assertIn(NOT_HERE, str(client.ask("EVAL", script, 1, "a", "{a}many")))
            self.assertIn(NOT_HERE, str(self.proxy.ask("EVAL", script, 1, "b", "{a}one")))
        for node in self.nodes:
            self.assertEqual(node.call("FT.SEARCH", "{a}one", *COUNT), [4])
            self.assertEqual(node.call("FT.SEARCH", "{a}many", *COUNT), [20])

    def test_a_user_needs_the_rights_on_each_shard(self):
        fill(self.proxy)
        for node in self.nodes:
            node.call("ACL", "SETUSER", "reader", "reset", "on", "nopass", "+ft.search", "%R~k:*")
            self.addCleanup(node.call, "ACL", "DELUSER", "reader")
        first, second, _ = self.cluster.primaries()
        client = first.client()
        client.call("AUTH", "reader", "any")
        self.assertEqual(client.call("FT.SEARCH", "i", *COUNT), [90])
        self.assertEqual(client.ask("FT.INFO", "i").code, "NOPERM")
        for rules in ("resetkeys", "%R~k:1*"), ("%R~k:*", "-ft.search"):
            second.call("ACL", "SETUSER", "reader", *rules)
            self.assertEqual(client.ask("FT.SEARCH", "i", *COUNT, "SOMESHARDS").code, "NOPERM")

    def test_large_parts_evict_no_key(self):
        node = self.nodes[0]
        self.proxy.call("FT.CREATE", "i", "SCHEMA", "t", "TAG")
        self.proxy.pipeline([("HSET", n, "t", "a", "body", "x" * 10000) for n in range(1500)])
        limit = int(node.client().info()["used_memory"]) + 6 * 2**20
        self.addCleanup(node.call, "CONFIG", "SET", "maxmemory", 0)
        node.call("CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", "allkeys-lru")
        clients = [node.client() for _ in range(10)]
        for client in clients:
            client.send("FT.SEARCH", "i", "*", "LIMIT", 1499, 1)
        self.assertEqual([client.read()[0] for client in clients], [1500] * 10)
        self.assertEqual(node.client().info()["evicted_keys"], "0")

    def test_a_client_cannot_ask_for_a_part(self):
        fill(self.proxy)
        for client in self.proxy, self.cluster.primary_of(0).client(), self.start_server().client():
            self.assertIsInstance(client.ask("FT._PART", "owned", 2, 0, 1, "", "FT.SEARCH", "i",
                                             "*"), Exception)

    def replay(self, name, count):
        """A case that needs all keys on one node, as for RENAME or for the scores of an affix, runs
        in a pinned database."""
        head, *cases = map(json.loads, (DATA / name).read_text().splitlines())
        spread_count, admins = 0, [node.client() for node in self.nodes]
        for case in cases:
            steps = head["data"].get(case.get("data"), []) + [step[0] for step in case["steps"]]
            is_pinned = any(words[0] in ONE_NODE or "LOCAL" in words or
                            "WITHSCORES" in words and re.search(r"\w[*%]", words[2])
                            for words in steps)
            spread_count += not is_pinned
            database = proxies.PINNED if is_pinned else 0
            for admin in admins:
                admin.call("CONFIG", "SET", "search-default-dialect", int("dialect1" in case["id"]))
            with self.subTest(case["id"]), \
                    proxies.connect(self.nodes[0], database, protocol=case["resp"]) as client:
                for wanted, found, request in replay_case(client, head, case):
                    self.assertEqual(wanted, found, request)
        self.assertGreaterEqual(spread_count, count)

    @eirtest.long
    def test_recorded_replies_match_through_the_proxy(self):
        for node in self.nodes:
            self.addCleanup(node.call, "CONFIG", "SET", "search-default-dialect", 0)
        self.replay("redisearch.jsonl", 840)
        self.replay("redisearch-json.jsonl", 45)
        self.replay("valkey-search.jsonl", 190)


class Changing(eirtest.TestCase):
    def start(self, shards, replicas=0):
        cluster = self.start_cluster(shards=shards, replicas=replicas, form="commands",
                                     node_timeout_ms=15000, repl_diskless_sync_delay=0)
        client = cluster.client()
        cluster.primary_of(0).call("FT.CREATE", "i", "PREFIX", 1, "k:", *SCHEMA)
        for words in documents("k:", 40):
            client.call(*words)
        return cluster

    def add_node(self, cluster):
        node, known = self.start_server(**cluster.options), cluster.primary_of(0)
        node.call("CLUSTER", "MEET", "127.0.0.1", known.port)
        wait_until(lambda: eirtest.Cluster.node_is_ok(node) and all(
            node.id.encode() in each.call("CLUSTER", "NODES") for each in cluster.nodes), 20)
        return node

    def check_move_by_keys(self, cluster, target):
        slot = target.call("CLUSTER", "KEYSLOT", "b")
        source, nodes = cluster.primary_of(slot), {*cluster.nodes, target}
        source.client().pipeline(list(documents("k:{b}", 6)))
        wanted = answers(source.client())
        target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)
        for keys in [0, 1], [2, 3, 4, 5]:
            source.call("MIGRATE", "127.0.0.1", target.port, "", 0, 5000, "KEYS",
                        *("k:{b}%d" % key for key in keys))
            for node in nodes:
                self.assertEqual(answers(node.client()), wanted)
                self.assertEqual(info(node.client(), "i")[b"num_docs"], 46)
        self.assertIn(NOT_HERE, str(source.client().ask(
            "EVAL", "return redis.call('FT.SEARCH', 'i', '*')", 0)))
        for node in target, source:
            node.call("CLUSTER", "SETSLOT", slot, "NODE", target.id)
        for node in nodes:
            self.assertEqual(answers(node.client()), wanted)

    def test_keys_that_move_one_by_one_are_found_at_both_ends(self):
        cluster = self.start(3)
        self.check_move_by_keys(cluster, cluster.primary_of(16383))

    def test_the_target_of_such_a_move_may_have_no_slot_yet(self):
        cluster = self.start(1)
        self.check_move_by_keys(cluster, self.add_node(cluster))

    def test_a_key_that_is_at_both_ends_is_returned_once(self):
        cluster = self.start(2)
        source, target = cluster.primary_of(3300), cluster.primary_of(16383)
        source.call("HSET", "k:{b}", "g", "both")
        target.call("CLUSTER", "SETSLOT", 3300, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", 3300, "MIGRATING", target.id)
        source.call("MIGRATE", "127.0.0.1", target.port, "k:{b}", 0, 5000, "COPY")
        self.assertEqual(target.call("FT.SEARCH", "i", "@g:{both}", "NOCONTENT"), [1, b"k:{b}"])

    @eirtest.long
    def test_a_migration_that_the_target_does_not_know_gives_an_error(self):
        cluster = self.start(2)
        source = cluster.primary_of(0)
        source.call("CLUSTER", "SETSLOT", 0, "MIGRATING", cluster.primary_of(16383).id)
        self.assertEqual(source.client().ask("FT.SEARCH", "i", "*").code, "TRYAGAIN")

    def test_a_replica_gives_no_short_answer_while_slots_leave(self):
        # The stream may drop the slots before the bus tells of them, so the replica's own index
        # must not answer.
        cluster = self.start(1, replicas=1)
        source = cluster.primary_of(0)
        replica, target = cluster.replicas_of(source)[0], self.add_node(cluster)
        wait_replicated(source)
        reader = replica.client()
        reader.call("READONLY")
        slot_moves.begin(source, target, 0, 8000)
        while slot_moves.jobs(source)[0]["state"] != "success" or replica.call("DBSIZE") == 40:
            self.assertEqual(reader.pipeline([("FT.SEARCH", "i", *COUNT)] * 20), [[40]] * 20)
        self.assertEqual(info(replica.client(), "i", "LOCAL")[b"number_of_uses"], 0)

    def test_a_missing_shard_gives_an_error_unless_the_client_takes_some_shards(self):
        cluster = self.start(3)
        first, second, gone = (cluster.primary_of(slot) for slot in (0, 8000, 16383))
        fill(first.client(), "{b}one", "{b}:", 3)
        left = 40 - info(gone.client(), "i", "LOCAL")[b"num_docs"]
        second.call("CONFIG", "SET", "proxy-timeout", 1000)
        gone.signal(signal.SIGSTOP)
        client = second.client()
        self.assertIn("timed out", str(client.ask("FT.SEARCH", "i", "*", "TIMEOUT", 20)))
        self.assertEqual(client.call("FT.SEARCH", "{b}one", *COUNT), [3])
        self.assertEqual(client.call("FT.SEARCH", "i", *COUNT, "SOMESHARDS"), [left])
        self.assertEqual(info(client, "i", "SOMESHARDS")[b"num_docs"], left)
        gone.kill()
        self.assertIsInstance(client.ask("FT.SEARCH", "i", "*", "RETURN", 1, "SOMESHARDS"),
                              Exception)


if __name__ == "__main__":
    eirtest.main()
