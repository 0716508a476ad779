"""Tests the search commands as clients see them: against replies recorded from RediSearch and
valkey-search, their rights, options and limits, and on each port of a cluster of one shard.
The recordings lack the steps in which Eir differs on purpose. Where only its words or BM25STD's
constants differ, they hold Eir's answers, which the models of tests/unit/search check.
tests/unit/node/search/test_slices.c has the queries that wait."""
import json
import pathlib
import signal

import eirtest
import one_shard
import proxies
import voters
from eirtest import wait_until
from formats.search_replies import as_map, plain, replay_case
from resp_client import Client

DATA = pathlib.Path(eirtest.ROOT, "tests", "data", "search")
CREATE = "FT.CREATE i PREFIX 1 k: SCHEMA t TEXT n NUMERIC".split()
FIND = "FT.SEARCH i fox NOCONTENT".split()
# This takes many slices with the keys of `fill`.
LONG = "FT.SEARCH i *oo* SORTBY t DESC LIMIT 0 1 NOCONTENT".split()


def fill(client, count=6000):
    client.pipeline([("HSET", "k:%d" % i, "t", "food%04d" % i) for i in range(count)])


class Recorded(eirtest.TestCase):
    def replay(self, name, count):
        server = self.start_server()
        head, *cases = map(json.loads, (DATA / name).read_text().splitlines())
        self.assertGreaterEqual(len(cases), count)
        for case in cases:
            with self.subTest(case["id"]), Client(server.port, protocol=case["resp"]) as client:
                # These queries name no dialect, and most are refused until one is chosen.
                dialect = int("dialect1" in case["id"])
                client.call("CONFIG", "SET", "search-default-dialect", dialect)
                for wanted, found, request in replay_case(client, head, case):
                    self.assertEqual(wanted, found, request)

    def test_recorded_replies_of_redisearch(self):
        self.replay("redisearch.jsonl", 900)

    def test_recorded_replies_of_redisearch_for_json(self):
        self.replay("redisearch-json.jsonl", 50)

    def test_recorded_replies_of_valkey_search(self):
        self.replay("valkey-search.jsonl", 200)


class Replies(eirtest.TestCase):
    def test_libraries_find_their_words_in_the_errors(self):
        client = self.start_server().client()
        for request, error in (
                ("FT.INFO i", "Unknown index name: no such index, i not found"),
                ("FT.DROPINDEX i", "Unknown index name (Unknown Index name)"),
                ("FT.SEARCH i *", "ERR i: no such index"),
                (" ".join(CREATE), "OK"), (" ".join(CREATE), "Index already exists"),
                ("FT.DROPINDEX i D", "Unknown argument `D`"),
                ("FT.ALIASUPDATE i i", "Alias is the name of an index"),
                ("FT.ALIASDEL i", "Alias does not exist"),
                ("FT.SYNDUMP i", "ERR unknown command 'FT.SYNDUMP', which is not among this "
                                 "server's search commands")):
            self.assertEqual(str(client.ask(*request.split())), error)

    def test_info_tells_of_vectors_failures_and_aliases(self):
        client = self.start_server().client(protocol=3)
        client.call(*"FT.CREATE i SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"
                    .split())
        client.call("FT.ALIASADD", "a\r\nb", "i")
        client.call("HSET", "bad\r\nkey", "v", "short")
        info = client.call("FT.INFO", "i", "PRIMARY")
        index = info["attributes"][0]["index"]
        self.assertEqual((index["dimensions"], index["algorithm"]["name"]), (2, "HNSW"))
        self.assertEqual(info["vectors_unlinked"], 0)
        self.assertEqual((info["num_docs"], info["hash_indexing_failures"], info["aliases"]),
                         (1, 1, [b"a\r\nb"]))
        self.assertEqual(info["Index Errors"]["last indexing error key"], b"bad\r\nkey")
        self.assertIn(b"vector", info["Index Errors"]["last indexing error"].lower())

    def test_glide_gets_flat_arrays_unless_the_option_says_otherwise(self):
        server = self.start_server()
        server.call(*CREATE)
        glide, other = server.client(protocol=3), server.client(protocol=3)
        glide.call("CLIENT", "SETINFO", "LIB-NAME", "GlidePy")
        for choice, wanted in (("auto", [list, dict]), ("maps", [dict, dict]),
                               ("arrays", [list, list])):
            server.call("CONFIG", "SET", "search-resp3-replies", choice)
            for request in FIND, ("FT.INFO", "i"):
                self.assertEqual([type(each.call(*request)) for each in (glide, other)], wanted)

    def test_a_reply_has_a_limit(self):
        server = self.start_server()
        client = server.client()
        client.call(*CREATE)
        client.call("HSET", "k:1", "large", "x" * 2 ** 20)

        def ask(count):
            words = [word for i in range(count) for word in ("large", "AS", i)]
            return client.ask("FT.SEARCH", "i", "*", "RETURN", len(words), *words)
        self.assertIn("reply would be too large", str(ask(300)))
        for option, value, count in (("maxmemory", "30mb", 40),
                                     ("client-output-buffer-limit", "normal 8mb 0 0", 9)):
            client.call("CONFIG", "SET", option, value)
            self.assertIn("reply would be too large", str(ask(count)))
            self.assertEqual(len(ask(3)[2]), 6)
        self.assertIn("reply would be too large", str(client.ask(
            "EVAL", "return redis.call('FT.SEARCH', 'i', '*', 'RETURN', #ARGV, unpack(ARGV))", 0,
            *(word for i in range(40) for word in ("large", "AS", i)))))

    def test_a_reply_has_a_limit_on_its_values_even_if_they_are_missing(self):
        client = self.start_server().client()
        client.call(*CREATE)
        client.call("FT.CREATE", "j", "ON", "JSON", "SCHEMA", "$.n", "AS", "n", "NUMERIC")
        fill(client, 3000)
        client.pipeline([("JSON.SET", "j:%d" % i, "$", json.dumps({"a": list(range(200))}))
                         for i in range(3000)])
        names = ["f%d" % i for i in range(1000)]
        for command, index, keyword, words in (
                ("FT.SEARCH", "i", "RETURN", names), ("FT.AGGREGATE", "i", "LOAD", names),
                ("FT.SEARCH", "j", "RETURN", ["$." + name for name in names]),
                ("FT.SEARCH", "j", "RETURN", ["$.." + name for name in names[:40]])):
            request = (command, index, "*", keyword, len(words), *words, "LIMIT", 0)
            with self.subTest(command=command, first=words[0]):
                self.assertIn("reply would be too large", str(client.ask(*request, 3000))[:200])
                self.assertEqual(client.call(*request, 10)[0], 3000)
        _, cursor = client.call("FT.AGGREGATE", "i", "*", "LOAD", 1000, *names,
                                "WITHCURSOR", "COUNT", 2)
        read = ("FT.CURSOR", "READ", "i", cursor)
        self.assertIn("reply would be too large", str(client.ask(*read, "COUNT", 3000))[:200])
        self.assertEqual(client.call(*read)[0], [3000, [], []])

    def test_cluster_clients_can_route_by_the_name_of_the_index(self):
        client = self.start_server().client(protocol=3)
        self.assertIn(b"search", [plain(each)[b"name"] for each in client.call("MODULE", "LIST")])
        names = client.call("ACL", "CAT", "search")
        self.assertIn(b"ft._list", names)
        names.remove(b"ft.explainkey")
        self.assertEqual(client.call("COMMAND", "GETKEYS", "FT.EXPLAINKEY", "i", "k"), [b"k"])
        for row in client.call("COMMAND", "INFO", *names):
            is_routed = not row[0].startswith(b"ft._") and row[0] not in (b"ft.cursor",
                                                                          b"ft.cursor|help")
            place = is_routed * (2 if b"|" in row[0] else 1)
            self.assertEqual(row[3:6], [place, place, is_routed])
            self.assertEqual([plain(spec)[b"flags"] for spec in row[8]], [[b"not_key"]] * is_routed)


class Options(eirtest.TestCase):
    def dialect_of(self, *words):
        """Without brackets, a minus negates both words in dialect 1, and the first in dialect 2.
        Returns 0 if the server has chosen none."""
        client = self.start_server(words=["--port", "{port}", "--save", "", *words]).client()
        client.call(*CREATE)
        client.call("HSET", "k:1", "t", "owl")
        reply = client.ask("FT.SEARCH", "i", "-fox hen")
        return 0 if "Ambiguous" in str(reply) else 2 - reply[0]

    def test_redisearch_brings_its_default_dialect(self):
        redis, two = ["--loadmodule", "/opt/redisearch.so"], ["--search-default-dialect", "2"]
        self.assertEqual(self.dialect_of(*redis), 1)
        self.assertEqual(self.dialect_of(*redis, "NOGC", "DEFAULT_DIALECT", "2"), 2)
        self.assertEqual(self.dialect_of(*two, *redis), 2)
        self.assertEqual(self.dialect_of("--loadmodule", "/usr/lib/valkey/libsearch.so",
                                         "--search.reader-threads", "4"), 0)


class Rights(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.start_server()
        self.server.call(*"FT.CREATE i PREFIX 2 a:1 b: SCHEMA n NUMERIC".split())
        self.server.call(*"FT.CREATE all SCHEMA n NUMERIC".split())
        self.server.call("FT.ALIASADD", "every", "all")

    def user(self, *rules):
        self.server.call("ACL", "SETUSER", "u", "reset", "on", "nopass", "+@all", *rules)
        return self.server.client(user="u", password="x")

    def may(self, client, request):
        return "NOPERM" not in str(client.ask(*request.split()))

    def test_a_query_needs_the_right_to_read_every_prefix(self):
        for rules, wanted in (
                (["~*"], [True, True]), (["%R~*"], [True, True]), (["%W~*"], [False, False]),
                (["~a:*", "%R~b:*"], [True, False]), (["~[ab]:*"], [True, False]),
                (["~?*"], [True, False]), (["~a:*"], [False, False]), (["~i"], [False, False]),
                (["~a:1", "~b:"], [False, False]), (["~a:10*", "~b:*"], [False, False]),
                (["~*1", "~*:"], [False, False]), (["~a:*", "(+@all ~b:*)"], [False, False]),
                (["~a:*", "~b[:*"], [False, False]), (["(+get ~*)"], [False, False]),
                (["~*", "-@search"], [False, False]), (["~*", "db=1"], [False, False])):
            client = self.user(*rules)
            for form in "FT.SEARCH %s *", "FT.INFO %s":
                self.assertEqual([self.may(client, form % name) for name in ("i", "every")], wanted,
                                 rules)
            script = "return redis.pcall('FT.SEARCH', 'i', '*')"
            self.assertEqual(isinstance(client.ask("EVAL", script, 0), list), wanted[0], rules)

    def test_a_change_needs_the_right_to_write_every_prefix(self):
        client = self.user("%R~*", "~a:*", "~b:*")
        for request in ("FT.CREATE new SCHEMA n NUMERIC", "FT.ALTER all SCHEMA ADD t TEXT",
                        "FT.CREATE new PREFIX 2 a: c: SCHEMA n NUMERIC", "FT.DROPINDEX all",
                        "FT.DROPINDEX all DD", "FT.DROP every", "FT.ALIASADD mine all",
                        "FT.ALIASUPDATE every i", "FT.ALIASDEL every"):
            self.assertFalse(self.may(client, request), request)
        entry = as_map(self.server.call("ACL", "LOG", 1)[0])
        self.assertEqual((entry[b"reason"], entry[b"object"]), (b"key", b"every"))
        for request in ("FT.CREATE new PREFIX 1 a: SCHEMA n NUMERIC", "FT.ALIASADD mine new",
                        "FT.ALTER i SCHEMA ADD t TEXT", "FT.ALIASUPDATE mine i",
                        "FT.DROPINDEX i DD"):
            self.assertEqual(client.ask(*request.split()), "OK")

    def test_a_drop_that_deletes_keys_needs_the_right_to_del(self):
        self.server.call("HSET", "b:1", "n", 1)
        for rules in (["-@keyspace"], ["-del"], ["-del", "(+del ~b:*)"],
                      ["-del", "(+del %R~*)"], ["-del", "(+del ~* db=1)"]):
            client = self.user("~*", *rules)
            for request in "FT.DROPINDEX i DD", "FT.DROP every", "FT.DROP i":
                self.assertFalse(self.may(client, request), (rules, request))
            script = "return redis.call('FT.DROPINDEX', 'i', 'DD')"
            self.assertIn("NOPERM", str(client.ask("EVAL", script, 0)))
        self.assertEqual(as_map(self.server.call("ACL", "LOG", 1)[0])[b"object"], b"del")
        self.assertEqual(client.call("FT.DROP", "all", "KEEPDOCS"), "OK")
        self.assertEqual(self.server.call("DBSIZE"), 1)
        client = self.user("~*", "-del", "(+del ~a:* ~b:*)")
        self.assertEqual(client.call("FT.DROPINDEX", "i", "DD"), "OK")
        self.assertEqual(self.server.call("DBSIZE"), 0)

    def test_the_list_has_only_the_indexes_that_the_user_may_read(self):
        for rules, wanted in ((["%R~*"], [b"all", b"i"]), (["~a:*", "~b:*"], [b"i"]),
                              (["%W~*"], []), (["~i", "~a:*"], [])):
            self.assertEqual(sorted(self.user(*rules).call("FT._LIST")), wanted, rules)

    def test_each_database_has_its_own_indexes(self):
        client = self.user("~*", "db=1")
        self.assertFalse(self.may(client, "FT._LIST"))
        client.call("SELECT", 1)
        self.assertEqual(client.call("FT._LIST"), [])
        self.assertEqual(str(client.ask("FT.SEARCH", "every", "*")), "ERR every: no such index")

    def test_files_may_name_any_search_command(self):
        server = self.new_server(aclfile="users.acl")
        pathlib.Path(server.folder, "users.acl").write_text(
            "user u on nopass ~* +@search -ft.create +ft.aggregate -ft.config|set\n")
        client = server.start().client(user="u", password="x")
        self.assertEqual([self.may(client, "FT._LIST"), self.may(client, " ".join(CREATE))],
                         [True, False])


class OneShard(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = eirtest.Cluster(shards=1, replicas=2, repl_diskless_sync_delay=0,
                                       node_timeout_ms=2000)
        self._servers += self.cluster.nodes
        proxies.add_ports(self.cluster).start()
        voters.wait_voters(self.cluster, 3)
        self.primary = self.cluster.primary_of(0)
        self.replicas = self.cluster.replicas_of(self.primary)

    def test_replicas_and_the_proxy_lead_to_the_primary(self):
        direct, proxied = self.replicas[0].client(), proxies.connect(self.replicas[0], protocol=3)
        self.assertTrue(str(direct.ask(*CREATE)).endswith(" " + self.primary.address))
        self.assertEqual(proxied.call(*CREATE), "OK")
        fill(proxied)
        self.assertEqual(proxied.call(*LONG)["total_results"], 6000)
        proxied.call("CLIENT", "SETINFO", "LIB-NAME", "GlideJS")
        self.assertEqual(proxied.pipeline([LONG, ("FT._LIST",)]), [[6000, b"k:5999"], [b"i"]])
        for client in proxied, self.primary.client():
            replies = client.pipeline([("MULTI",), ("HSET", "k:a", "t", "fox"), FIND, ("EXEC",)])
            self.assertEqual(replies[-1][1], [1, b"k:a"])

        self.assertEqual(direct.ask(*FIND), [1, b"k:a"])
        direct.call("CONFIG", "SET", "replica-reads", "no")
        self.assertEqual(direct.ask(*FIND).code, "MOVED")
        direct.call("READONLY")
        wait_until(lambda: direct.ask(*FIND) == [1, b"k:a"])
        self.assertEqual(proxied.call("FT.DROPINDEX", "i", "DD"), "OK")
        wait_until(lambda: direct.call("FT._LIST") == [])
        self.assertEqual(direct.call("DBSIZE"), 0)

    @eirtest.long
    def test_the_proxy_repeats_a_drop_that_a_failover_has_cut_short(self):
        direct, proxied = self.primary.client(), proxies.connect(self.replicas[0])
        fill(direct, 12000)
        direct.call(*CREATE)
        self.assertEqual(direct.call("WAIT", 2, 0), 2)
        direct.call("CLIENT", "PAUSE", 600000, "WRITE")
        proxied.send("FT.DROPINDEX", "i", "DD")
        proxied.send("DBSIZE")
        # A client that polls may miss the whole drop. So the primary itself lets it run for a
        # few turns at a time, which delete some hundred keys at most.
        step = [("CLIENT", "UNPAUSE"), *[("XREAD", "BLOCK", 1, "STREAMS", "s", "$")] * 2,
                ("CLIENT", "PAUSE", 600000, "WRITE"), ("DBSIZE",)]
        wait_until(lambda: direct.pipeline(step)[-1] < 12000)
        self.assertGreater(direct.call("DBSIZE"), 0)
        self.replicas[1].call("CLUSTER", "FAILOVER")
        wait_until(lambda: self.cluster.primary_of(0) is self.replicas[1])
        direct.call("CLIENT", "UNPAUSE")
        self.assertEqual([proxied.read(), proxied.read()], ["OK", 0])

    def test_a_synchronous_client_gets_its_replies_in_order(self):
        for node in self.cluster.nodes:
            node.call("CONFIG", "SET", "cluster-sync-copies", 2)
        client = self.primary.client()
        client.call(*CREATE)
        fill(client)
        client.call("CLIENT", "SYNC", "ON")
        wait_until(lambda: client.ask(*FIND) == [0])
        self.assertEqual(client.pipeline([LONG, ("PING",), ("FT.DROP", "i"), ("DBSIZE",)]),
                         [[6000, b"k:5999"], "PONG", "OK", 0])

    @eirtest.long
    def test_a_primary_that_is_cut_off_answers_no_query(self):
        client = self.primary.client()
        client.call(*CREATE)
        self.assertEqual(client.call(*FIND), [0])
        for replica in self.replicas:
            replica.signal(signal.SIGSTOP)
        wait_until(lambda: "CLUSTERDOWN" in str(client.ask("GET", "k")), 30)
        self.assertEqual(client.ask(*FIND).code, "CLUSTERDOWN")


class PrimaryPort(one_shard.TestCase):
    def test_a_replica_relays_or_answers(self):
        shard = self.start_shard(each=lambda _: {"primary_port": eirtest.free_port()},
                                 repl_diskless_sync_delay=0)
        replica = shard.replicas_of(shard.primary())[0]
        relayed, direct = Client(replica.options["primary-port"]), replica.application()
        self.assertEqual(direct.ask(*CREATE).code, "READONLY")
        relayed.call(*CREATE)
        fill(relayed)
        self.assertEqual(relayed.call(*LONG), [6000, b"k:5999"])
        wait_until(lambda: direct.ask(*LONG) == [6000, b"k:5999"])


if __name__ == "__main__":
    eirtest.main()
