"""What a client of proxy-port gets for each kind of command, while the cluster is at rest."""
import hashlib
import re
import socket
import time

import eirtest
import proxies
from eirtest import ReplyError, encode, key_in_slot, wait_until
from proxies import ORDINARY, PINNED, SPLIT

SPREAD = [key_in_slot(slot) for slot in (0, 8000, 16000, 1, 8001)]  # keys on three shards
LIBRARY = "#!lua name=shop\nredis.register_function('one', function() return 1 end)"


class Commands(eirtest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = proxies.start_cluster(3, 2, notify_keyspace_events="KEA")
        cls.addClassCleanup(cls.cluster.cleanup)
        cls.primaries = cls.cluster.primaries()
        cls.replica = next(node for node in cls.cluster.nodes if node not in cls.primaries)

    def setUp(self):
        super().setUp()
        for node in self.primaries:
            node.call("FLUSHALL")

    def connect(self, database=ORDINARY, node=None, **options):
        client = proxies.connect(node or self.replica, database, **options)
        self.addCleanup(client.close)
        return client

    def assert_error(self, reply, *words):
        self.assertIsInstance(reply, ReplyError)
        for word in words:
            self.assertIn(word, str(reply))

    def test_every_node_serves_every_key_in_the_order_of_the_requests(self):
        for node in self.cluster.nodes:
            client = self.connect(node=node)
            requests, replies = [], []
            for key in SPREAD:
                requests += [("SET", key, node.name), ("ECHO", key), ("GET", key), ("NOSUCH",)]
                replies += ["OK", key.encode(), node.name.encode(), ReplyError(
                    "ERR unknown command 'NOSUCH', with args beginning with: ")]
            self.assertEqual(client.pipeline(requests), replies)

    def test_a_replica_shows_itself_as_a_stand_alone_primary(self):
        client = self.connect()
        hello, info = client.call("HELLO", 3), client.info()
        self.assertEqual((hello[b"mode"], hello[b"role"]), (b"standalone", b"master"))
        self.assertEqual((info["role"], info["cluster_enabled"]), ("master", "0"))
        self.assertEqual(client.call("ROLE")[0], b"master")
        self.assert_error(client.ask("CLUSTER", "SLOTS"), "cluster support disabled")
        client.call("HSET", "h", "a", 1)
        self.assertEqual(client.call("HGETALL", "h"), {b"a": b"1"})
        self.assertRegex(client.info("all")["db0"], "^keys=1,")
        self.assertEqual(client.call("RESET"), "RESET")
        self.assertEqual(client.call("HGETALL", "h"), [b"a", b"1"])

    def test_no_reply_names_a_port_that_redirects(self):
        own_ports = "|".join(str(node.port) for node in self.cluster.nodes)
        named = re.compile(r"(port[:=]|127\.0\.0\.1[: ])(%s)\b" % own_ports)
        options = ("CONFIG", "GET", "port", "replicaof", "slaveof", "cluster-enabled")
        proxy_ports = [b"%d" % proxies.proxy_port(node) for node in self.cluster.nodes]
        for node in self.replica, *self.primaries:
            client = self.connect(PINNED, node, protocol=3)
            self.assertEqual(int(client.info("server")["tcp_port"]), proxies.proxy_port(node))
            requests = [("INFO", "everything"), ("ROLE",), options]
            queued = client.pipeline([("MULTI",), *requests, ("EXEC",)])[-1]
            scripted = client.call("EVAL", "return redis.call('INFO', 'everything')", 0)
            for info, role, values in client.pipeline(requests), queued, (scripted, *queued[1:]):
                text = bytes(info).decode()
                self.assertNotRegex(text, named)
                self.assertIn("connected_slaves:0\r\n", text)
                self.assertEqual((role[0], role[2]), (b"master", []))
                self.assertIn(values[b"port"], proxy_ports)
                self.assertEqual({**values, b"port": None}, {
                    b"port": None, b"replicaof": b"", b"slaveof": b"", b"cluster-enabled": b"no"})
        self.assertEqual(len(self.primaries[0].call("ROLE")[2]), 1)

    def test_what_cannot_be_atomic_is_refused_before_it_runs(self):
        client = self.connect()
        first, second = SPREAD[0], SPREAD[3]  # two keys in different slots of one shard
        self.assert_error(client.ask("MSET", first, 1, second, 2), "CROSSSLOT",
                          "cluster-pinned-databases", "proxy-split-databases")
        replies = client.pipeline([("MULTI",), ("SET", first, 1), ("SET", second, 2), ("EXEC",)])
        self.assertEqual(replies[3].code, "CROSSSLOT")
        self.assertEqual(client.pipeline([("WATCH", first), ("WATCH", second)])[1].code,
                         "CROSSSLOT")
        self.assertEqual(client.pipeline([("MULTI",), ("SET", second, 2), ("EXEC",)])[2].code,
                         "CROSSSLOT")
        for request in ("FLUSHDB",), ("FLUSHALL",):
            self.assert_error(client.ask(*request), "proxy-split-databases")
        for request in ("DBSIZE",), ("SUBSCRIBE", "c"), ("MONITOR",):
            replies = client.pipeline([("MULTI",), ("SET", first, 1), request, ("EXEC",)])
            self.assertEqual([reply.code for reply in replies[2:]], ["ERR", "EXECABORT"], request)
        self.assertEqual(client.call("DBSIZE"), 0)

    def test_administration_is_refused(self):
        client = self.connect()
        for request in [("MONITOR",), ("CLIENT", "KILL", "ID", 1),
                        ("SHUTDOWN",), ("DEBUG", "SLEEP", 0), ("SWAPDB", 0, 1), ("PSYNC", "?", -1)]:
            self.assert_error(client.ask(*request), "own port")
        for request in [("CONFIG", "SET", "maxmemory", 1), ("ACL", "SETUSER", "u"),
                        ("FUNCTION", "LOAD", LIBRARY)]:
            self.assert_error(client.ask(*request), "cluster-share")
        self.assertEqual(client.call("CONFIG", "GET", "maxmemory"), [b"maxmemory", b"0"])
        source, target = self.cluster.primary_of(0), self.cluster.primary_of(8000)
        self.assert_error(source.client().ask("CLUSTER", "SETSLOT", 0, "MIGRATING",
                                              target.id), "MIGRATESLOTS")

    def test_a_pinned_database_is_one_server(self):
        client = self.connect(PINNED)
        client.call("MSET", *[word for key in SPREAD for word in (key, "v")])
        replies = client.pipeline([("MULTI",), ("RENAME", SPREAD[0], "new"), ("DBSIZE",),
                                   ("EVAL", "return redis.call('get', 'new')", 0), ("EXEC",)])
        self.assertEqual(replies[-1], ["OK", 5, b"v"])
        cursor, keys = client.call("SCAN", 0, "COUNT", 100)
        self.assertEqual((cursor, len(keys)), (b"0", 5))
        self.assertEqual(self.connect(PINNED + 1).call("DBSIZE"), 0)
        self.assertEqual(client.pipeline([("FLUSHDB",), ("RANDOMKEY",)]), ["OK", None])

    def test_a_client_of_a_pinned_database_is_not_told_to_use_one(self):
        client = self.connect(PINNED)
        for before in [], [("WATCH", "k")]:
            replies = client.pipeline([*before, ("MULTI",), ("SET", "k", 1),
                                       ("SPUBLISH", "news", 1), ("EXEC",)])
            self.assert_error(replies[-1], "CROSSSLOT", "Use PUBLISH")
            self.assertIsNone(client.call("GET", "k"))
        for script, advice in (("redis.call('SPUBLISH', 'news', 1)", "Use PUBLISH"),
                               ("redis.call('FLUSHALL')", "outside the script"),
                               ("redis.call('SELECT', 3) redis.call('GET', 'k')",
                                "outside the script")):
            self.assert_error(client.ask("EVAL", script, 0), advice)
        self.assert_error(client.pipeline([("MULTI",), ("FLUSHALL",), ("DISCARD",)])[1],
                          "not allowed inside a transaction")
        self.assertEqual(client.pipeline([("MULTI",), ("SET", "k", 1), ("PUBLISH", "news", 1),
                                          ("EXEC",), ("SPUBLISH", "news", 1)])[-2:], [["OK", 0], 0])

    def test_a_split_database_splits_what_a_cache_sends(self):
        client = self.connect(SPLIT)
        pairs = [word for key in SPREAD for word in (key, key)]
        names = [key.encode() for key in SPREAD]
        self.assertEqual(client.pipeline([
            ("MSET", *pairs, SPREAD[0], "last"), ("MGET", *SPREAD, "none", SPREAD[1]),
            ("EXISTS", *SPREAD, SPREAD[0]), ("DEL", *SPREAD[:2], "none"), ("DBSIZE",)]),
            ["OK", [b"last", *names[1:], None, names[1]], 6, 2, 3])
        replies = client.pipeline([
            ("MULTI",), ("SET", SPREAD[0], "a"), ("MGET", *SPREAD[:3]), ("HSET", SPREAD[2], "f", 1),
            ("EXPIRE", SPREAD[0], 100), ("UNLINK", *SPREAD[3:]), ("EXEC",)])[-1]
        self.assertEqual(replies[2].code, "WRONGTYPE")
        self.assertEqual(replies[:2] + replies[3:], ["OK", [b"a", None, names[2]], 1, 2])
        self.assert_error(client.ask("MSET", *pairs, "odd"), "wrong number of arguments")
        for request in ("MSETNX", *pairs), ("RENAME", *SPREAD[:2]), ("SINTER", *SPREAD):
            self.assertEqual(client.ask(*request).code, "CROSSSLOT")
        replies = client.pipeline([("MULTI",), ("SET", "a", 1), ("LPUSH", "b", 1), ("EXEC",)])
        self.assertEqual(replies[-1].code, "CROSSSLOT")
        self.assertEqual(client.pipeline([("FLUSHDB",), ("DBSIZE",)]), ["OK", 0])

    def test_commands_over_a_database_cover_all_shards(self):
        client = self.connect()
        keys = {b"key:%d" % number for number in range(300)}
        client.pipeline([("SET", key, 1, "EX", 1000) for key in keys])
        self.assertEqual((client.call("DBSIZE"), set(client.call("KEYS", "*"))), (300, keys))
        self.assertIn(client.call("RANDOMKEY"), keys)
        self.assertRegex(client.info("keyspace")["db0"], r"^keys=300,expires=300,avg_ttl=\d{6,7},")
        text = client.text("INFO", "cpu", "keyspace")
        self.assertRegex(text, r"(?s)^# CPU\r\n.*\r\n\r\n# Keyspace\r\ndb0:keys=300,[^\n]*\n$")
        found, cursor = [], None
        while cursor != b"0":
            cursor, some = client.call("SCAN", cursor or 0)
            self.assertLess(int(cursor), 10 ** 14)
            found += some
        self.assertEqual(sorted(found), sorted(keys))

    def test_a_script_runs_on_any_shard_and_keeps_to_its_slot(self):
        client = self.connect()
        source = "return redis.call('incr', KEYS[1]) -- sent once"
        digest = hashlib.sha1(source.encode()).hexdigest()
        self.assertEqual(client.ask("EVALSHA", digest, 1, SPREAD[0]).code, "NOSCRIPT")
        self.assertEqual(client.call("EVAL", source, 1, SPREAD[0]), 1)
        self.assertEqual(client.pipeline([("EVALSHA", digest, 1, key) for key in SPREAD]),
                         [2, 1, 1, 1, 1])
        self.assert_error(client.ask("EVAL", "return redis.call('get', ARGV[1])", 1, SPREAD[0],
                                     SPREAD[3]), "cluster-pinned-databases")
        for body in "redis.call('get', '%s')" % SPREAD[0], "redis.call('keys', '*')":
            self.assert_error(client.ask("EVAL", body, 0), "cluster-pinned-databases")
        client.call("SCRIPT", "FLUSH")
        self.assertEqual(client.ask("EVALSHA", digest, 1, SPREAD[1]).code, "NOSCRIPT")
        client.call("SCRIPT", "LOAD", source)
        for node in self.cluster.nodes:
            self.assertEqual(self.connect(node=node).call("SCRIPT", "EXISTS", digest), [1])

    def test_an_error_that_looks_like_a_redirect_is_not_retried(self):
        client = self.connect()
        source = "redis.call('incr', KEYS[1]) return redis.error_reply('MOVED 1 127.0.0.1:1')"
        self.assertEqual(client.ask("EVAL", source, 1, "k").code, "MOVED")
        self.assertEqual(client.call("GET", "k"), b"1")

    def test_watch_sees_other_clients_and_ends_as_usual(self):
        client, other = self.connect(), self.connect(node=self.primaries[0])
        transaction = [("MULTI",), ("INCR", "k"), ("EXEC",)]
        for ending, is_run in [([], False), ([("UNWATCH",)], True), ([("RESET",)], True),
                               ([("MULTI",), ("DISCARD",)], True), (transaction, True)]:
            client.call("WATCH", "k")
            other.call("SET", "k", 0)
            self.assertEqual(client.pipeline(ending + transaction)[-1], [1] if is_run else None)
        self.assertEqual(client.pipeline([("WATCH", "k"), *transaction])[-1], [2])

    def test_a_blocked_client_is_served_and_one_that_left_takes_nothing(self):
        primary = self.cluster.primary_of(proxies.pinned_slot(PINNED))
        client, direct = self.connect(PINNED), primary.client()
        direct.call("SELECT", PINNED)
        leavers = (self.connect(PINNED), 0), (self.connect(PINNED), 50000), (direct, 50000)
        for gone, behind in leavers:
            gone.send_bytes(encode("BRPOP", "a", "b", 0) + encode("INCR", "after") * behind)
            proxies.wait_blocked(primary)
            gone.close()
            proxies.wait_blocked(primary, 0)
        self.assertIsNone(client.call("GET", "after"))
        client.send_bytes(encode("BRPOP", "a", "b", 0) + encode("PING"))
        proxies.wait_blocked(primary)
        self.connect(PINNED).call("LPUSH", "b", "job")
        self.assertEqual([client.read(), client.read()], [[b"b", b"job"], "PONG"])
        self.assertIsNone(client.call("BLPOP", "a", 0.01))

    def test_a_pop_behind_a_paused_write_takes_nothing_for_a_client_that_gave_up(self):
        primary = self.cluster.primary_of(proxies.pinned_slot(PINNED))
        client, gone = self.connect(PINNED), self.connect(PINNED)
        client.call("RPUSH", "jobs", "job")
        primary.call("CLIENT", "PAUSE", 600000, "WRITE")
        gone.send_bytes(encode("SET", "seen", 1) + encode("BRPOP", "jobs", 0))
        proxies.wait_blocked(primary)
        # Sleep before the client closes its sending side. The proxy takes that as a sign that the
        # client has gone only if the client has waited at least 100 ms for a reply. Sleeping longer
        # does no harm.
        time.sleep(0.2)
        gone.socket.shutdown(socket.SHUT_WR)
        self.assertEqual(client.call("LLEN", "jobs"), 1)
        primary.call("CLIENT", "UNPAUSE")
        self.assertEqual(gone.read_until_closed(), b"+OK\r\n")
        self.assertEqual(client.call("LPOP", "jobs"), b"job")

    def test_a_client_that_closes_its_side_gets_its_replies(self):
        client = self.connect()
        client.send_bytes(b"".join(encode("RPUSH", key, "x") for key in SPREAD) +
                          encode("BLPOP", SPREAD[0], 0) + encode("BLPOP", SPREAD[0], 0))
        client.socket.shutdown(socket.SHUT_WR)
        self.assertEqual(client.read_until_closed(), b":1\r\n" * 5 + encode(SPREAD[0], "x"))

    def test_a_protocol_error_and_muted_replies_keep_their_place(self):
        client = self.connect()
        client.send_bytes(b"CLIENT REPLY SKIP\r\nINCR k\r\nINCR k\r\nCLIENT REPLY OFF\r\nINCR k\r\n"
                          b"CLIENT REPLY ON\r\nINCR k\r\n*1\r\n+\r\n")
        self.assertRegex(client.read_until_closed(), rb"^:2\r\n\+OK\r\n:4\r\n-ERR Protocol error")

    def test_wait_counts_the_replicas_of_the_shards_written(self):
        client = self.connect()
        client.pipeline([("SET", key, 1) for key in SPREAD])
        self.assertEqual(client.call("WAIT", 1, 0), 1)
        self.assertLess(client.call("WAIT", 2, 10), 2)
        self.assertEqual(client.call("WAITAOF", 0, 0, 0), [0, 0])
        self.assert_error(client.ask("WAIT", "x", 0), "not an integer")

    def test_each_notification_and_message_arrives_once_at_any_node(self):
        for node in self.replica, self.primaries[0]:
            subscriber, client = self.connect(node=node, protocol=3), self.connect()
            for request in [("SUBSCRIBE", "__keyevent@0__:set", "news"),
                            ("SSUBSCRIBE", *SPREAD[:2]),
                            ("PSUBSCRIBE", "__keyspace@0__:*{*")]:
                subscriber.send(*request)
            for _ in range(5):
                subscriber.read_push()
            expected = []
            for key in map(str.encode, SPREAD):
                client.call("SET", key, 1)
                expected += [[b"message", b"__keyevent@0__:set", key],
                             [b"pmessage", b"__keyspace@0__:*{*", b"__keyspace@0__:" + key, b"set"]]
            client.call("WAIT", 1, 0)
            client.call("PUBLISH", "news", "n")
            self.assertEqual(client.call("SPUBLISH", SPREAD[1], "s"), 1)
            expected += [[b"message", b"news", b"n"], [b"smessage", SPREAD[1].encode(), b"s"]]
            self.assertCountEqual([subscriber.read_push() for _ in expected], expected)
            self.assertEqual(subscriber.call("DBSIZE"), 5)
            self.assertEqual(subscriber.pushes, [])
            subscriber.close()
            wait_until(lambda: client.call("SPUBLISH", SPREAD[1], "s") == 0)

    def test_publish_counts_each_subscriber_once_wherever_it_runs(self):
        def counts(node, channel):
            client, request = self.connect(PINNED, node), ("PUBLISH", channel, "m")
            return {client.call(*request), client.pipeline([("MULTI",), request, ("EXEC",)])[2][0],
                    client.call("EVAL", "return redis.call('PUBLISH', '%s', 'm')" % channel, 0)}
        nodes = self.replica, self.cluster.primary_of(proxies.pinned_slot(PINNED))
        subscribers = [self.connect(node=node) for node in (*nodes, self.replica)]
        for subscriber, request in zip(subscribers, [("SUBSCRIBE", "tally"), ("SUBSCRIBE", "tally"),
                                                     ("PSUBSCRIBE", "tal*")]):
            subscriber.call(*request)
        self.assertEqual([counts(node, "tally") for node in nodes], [{3}, {3}])
        self.assertEqual(nodes[1].call("PUBLISH", "tally", "last"), 1)
        for subscriber in subscribers:
            self.assertCountEqual([subscriber.read()[-1] for _ in range(7)], [b"m"] * 6 + [b"last"])
            subscriber.close()
        wait_until(lambda: counts(self.replica, "tally") == {0})

    def test_only_a_bounded_number_of_channels_is_repeated_for_counting(self):
        subscriber, names = self.connect(), ["many:%d" % number for number in range(1500)]
        subscriber.send("SUBSCRIBE", *names)
        for _ in names:
            subscriber.read()
        replies = self.connect().pipeline([("PUBLISH", name, "m") for name in names])
        self.assertEqual(replies, [1] * 1500)
        replies = self.connect(node=self.primaries[0]).pipeline(
            [("PUBLISH", name, "m") for name in names])
        self.assertTrue(900 < sum(replies) <= 1000)
        subscriber.close()
        wait_until(lambda: self.primaries[0].client().info()["pubsub_channels"] == "0")

    def test_subscribers_and_clients_of_all_nodes_are_listed(self):
        for number, node in enumerate(self.cluster.nodes):
            subscriber = self.connect(node=node)
            subscriber.pipeline([("CLIENT", "SETNAME", "listed"), ("GET", "k"),
                                 ("SUBSCRIBE", "__keyevent@9__:del"), ("SUBSCRIBE", number)])
        self.assert_error(subscriber.ask("GET", "k"), "only (P|S)SUBSCRIBE")
        client = self.connect()
        self.assertEqual(client.call("PUBSUB", "NUMSUB", "__keyevent@9__:del", 0, "none"),
                         [b"__keyevent@9__:del", 6, b"0", 1, b"none", 0])
        self.assertEqual(len(client.call("PUBSUB", "CHANNELS")), 7)
        lines = client.text("CLIENT", "LIST", "TYPE", "pubsub").splitlines()
        self.assertEqual(["name=listed" in line for line in lines], [True] * 6)

    def test_large_values_pass_both_ways(self):
        client = self.connect(SPLIT)
        value = bytes(range(256)) * 12000
        client.call("MSET", SPREAD[0], value, SPREAD[1], value)
        self.assertTrue(client.call("MGET", *SPREAD[:3]) == [value, value, None])


if __name__ == "__main__":
    eirtest.main()
