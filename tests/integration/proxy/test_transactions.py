"""Tests that proxy-port takes in a transaction what a node takes, and what it answers to a request
that it has split."""
import eirtest
import proxies
from eirtest import ReplyError, key_in_slot
from proxies import ORDINARY, PINNED, SPLIT

KEYS = [key_in_slot(slot) for slot in (0, 8000, 16000)]  # one on each shard
# These commands change several nodes, so they cannot be a part of one primary's transaction.
CHANGE_SEVERAL_NODES = {
    "flushall", "script|flush", "config|set", "client|tracking", "subscribe", "psubscribe",
    "ssubscribe", "function|load", "function|delete", "function|flush", "function|restore",
    "acl|setuser", "acl|deluser", "acl|setrole", "acl|delrole"}
# These commands take any number of keys, and their effect on one key depends on the others.
COMBINE_KEYS = {
    "bitop", "blpop", "brpop", "bzpopmax", "bzpopmin", "msetnx", "pfcount", "pfmerge", "sdiff",
    "sdiffstore", "sinter", "sinterstore", "sunion", "sunionstore", "watch"}


def transaction(client, *requests):
    return client.pipeline([("MULTI",), *requests, ("EXEC",)])[-1]


class Transactions(eirtest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = proxies.start_cluster(3, 1)
        cls.addClassCleanup(cls.cluster.cleanup)
        cls.node = cls.cluster.nodes[0]
        # The other primaries lack the option.
        cls.node.call("CONFIG", "SET", "proxy-announce", "cache.example.com:6380")

    def setUp(self):
        super().setUp()
        for node in self.cluster.nodes:
            node.call("FLUSHALL")

    def connect(self, database=ORDINARY, node=None, **options):
        client = proxies.connect(node or self.node, database, **options)
        self.addCleanup(client.close)
        return client

    def rows(self):
        """The rows of COMMAND, with subcommands in place of their containers."""
        return [row for top in self.node.call("COMMAND") for row in top[9] or [top]]

    def test_what_a_node_queues_is_queued_unless_it_changes_several_nodes(self):
        refused = set()
        with self.node.client() as direct:
            direct.call("SELECT", PINNED)
            proxied = self.connect(PINNED)
            for name, arity, *_ in self.rows():
                words = name.decode().split("|")
                if words[0] in ("exec", "discard", "quit", "reset"):
                    continue
                requests = [("MULTI",), (*words, *["1"] * (abs(arity) - len(words))), ("DISCARD",)]
                ours, theirs = proxied.pipeline(requests)[1], direct.pipeline(requests)[1]
                is_taken = theirs == "QUEUED" or theirs.code == "MOVED"
                if is_taken and ours != "QUEUED" and "use a node's own port" not in str(ours):
                    refused.add(name.decode())
        self.assertEqual(refused, CHANGE_SEVERAL_NODES)

    def test_what_uses_no_data_answers_as_outside_a_transaction(self):
        self.connect(node=self.cluster.nodes[1]).call("SUBSCRIBE", "news")
        requests = [*(("CLUSTER", word) for word in ("INFO", "NODES", "SLOTS", "SHARDS", "MYID")),
                    ("CLIENT", "ID"), ("CLIENT", "GETNAME"), ("CLIENT", "TRACKINGINFO"),
                    ("READONLY",), ("PUBSUB", "NUMSUB", "news"), ("PUBSUB", "CHANNELS"), ("PING",)]
        for protocol in 2, 3:
            client = self.connect(protocol=protocol)
            replies = client.pipeline(requests)
            self.assertEqual(replies[-2], [b"news"])
            self.assertEqual(transaction(client, *requests), replies)
            for key in KEYS:
                self.assertEqual(transaction(client, ("SET", key, 1), *requests, ("INCR", key)),
                                 ["OK", *replies, 2])
            self.assertIn(b"sub=1", bytes(transaction(client, ("CLIENT", "LIST"))[0]))

    def test_a_split_transaction_takes_them_too(self):
        client = self.connect(SPLIT)
        self.assertEqual(
            transaction(client, ("SET", KEYS[0], 1), ("CLIENT", "ID"), ("MGET", *KEYS[:2])),
            ["OK", client.call("CLIENT", "ID"), [b"1", None]])

    def test_select_holds_in_the_transaction_and_after_it(self):
        client = self.connect()
        replies = client.pipeline([("MULTI",), ("SELECT", 3), ("MSET", "a", 1, "b", 2), ("DBSIZE",),
                                   ("EXEC",), ("GET", "b"), ("SELECT", 0), ("GET", "b")])
        self.assertEqual(replies[4:], [["OK", "OK", 2], b"2", "OK", None])
        self.assertEqual(transaction(client, ("SELECT", 3), ("INCR", "a"), ("SELECT", 0)),
                         ["OK", 2, "OK"])
        self.assertEqual(transaction(client, ("SELECT", 3), ("INCR", "a"), ("SELECT", 4),
                                     ("INCR", "a")).code, "CROSSSLOT")
        failed, value = transaction(client, ("SELECT", 99), ("GET", "a"))
        self.assertEqual((failed.code, value), ("ERR", None))

    def test_the_connection_changes_only_if_the_transaction_runs(self):
        client = self.connect(PINNED)
        changes = ("CLIENT", "SETNAME", "new"), ("CLIENT", "GETNAME"), ("SELECT", 3)
        client.call("WATCH", "k")
        self.connect(PINNED).call("SET", "k", 1)
        self.assertIsNone(transaction(client, *changes))
        self.assertEqual(client.pipeline([("CLIENT", "GETNAME"), ("GET", "k")]), [None, b"1"])
        self.assertEqual(transaction(client, *changes), ["OK", b"new", "OK"])
        self.assertEqual(client.pipeline([("CLIENT", "GETNAME"), ("GET", "k")]), [b"new", None])

    def test_a_change_that_the_primary_would_miss_must_come_last(self):
        client = self.connect(PINNED)
        self.assertEqual(transaction(client, ("HELLO", 3), ("HSET", "h", "f", 1)).code, "EXECABORT")
        self.assertEqual(transaction(client, ("HSET", "h", "f", 1), ("HELLO", 3))[0], 1)
        self.assertEqual(client.call("HGETALL", "h"), {b"f": b"1"})

    def test_a_write_that_one_shard_refuses_gets_no_plain_refusal(self):
        client, pairs = self.connect(SPLIT), [word for key in KEYS for word in (key, "new")]
        refusing = self.cluster.primary_of(8000)
        for option, code in ("maxmemory", "OOM"), ("min-replicas-to-write", "NOREPLICAS"):
            refusing.call("CONFIG", "SET", option, 1)
            try:
                replies = [client.ask("MSET", *pairs),
                           transaction(client, *(("SET", key, "new") for key in KEYS))]
                whole = client.ask("MSET", KEYS[1], 1, key_in_slot(8001), 1)
            finally:
                refusing.call("CONFIG", "SET", option, 0)
            for reply in replies:
                self.assertEqual(reply.code, "PARTIAL")
                self.assertIn(code.lower(), str(reply))
                self.assertNotIn(code, str(reply))
            self.assertEqual(whole.code, code)
            self.assertEqual(client.call("MGET", *KEYS), [b"new", None, b"new"])

    def test_documents_and_expiring_values_are_split_like_strings(self):
        client = self.connect(SPLIT)
        triples = [word for n, key in enumerate(KEYS) for word in (key, "$", '{"n":%d}' % n)]
        self.assertEqual(client.call("JSON.MSET", *triples), "OK")
        get = "JSON.MGET", KEYS[2], "none", *KEYS[:2], "$.n"
        self.assertEqual(client.call(*get), [b"[2]", None, b"[0]", b"[1]"])
        self.assertEqual(transaction(client, ("JSON.SET", KEYS[0], "$.n", 7), get),
                         ["OK", [b"[2]", None, b"[7]", b"[1]"]])
        self.assertEqual(self.connect().ask(*get).code, "CROSSSLOT")
        self.assertIn("wrong number", str(client.ask("JSON.MSET", *triples, "odd")))

        msetex = "MSETEX", 2, "a", "nx", "b", 2, "EX", 1000
        self.assertEqual(client.ask(*msetex, "NX").code, "CROSSSLOT")
        self.assertEqual(client.pipeline([msetex, ("MGET", "a", "b")]), [1, [b"nx", b"2"]])
        self.assertTrue(all(client.call("TTL", key) > 0 for key in "ab"))

    def test_a_command_with_any_number_of_keys_is_split_unless_it_combines_them(self):
        client, whole = self.connect(), set()
        for name, _, flags, first, last, step, *_ in self.rows():
            if last < 0 and "pubsub" not in flags:
                keys = [word for key in KEYS for word in [key] * step]
                reply = client.ask(name, *["AND"] * (first - 1), *keys, *["1"] * (-last > step))
                self.assertIsInstance(reply, ReplyError, name)
                if "cannot be split" in str(reply):
                    whole.add(name.decode())
        self.assertEqual(whole, COMBINE_KEYS)


if __name__ == "__main__":
    eirtest.main()
