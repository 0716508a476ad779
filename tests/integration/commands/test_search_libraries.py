"""Tests the replies and errors of search that some library reads in a way of its own."""
import eirtest
import proxies
from formats.search_replies import as_map, plain


def named(client, library):
    client.call("CLIENT", "SETINFO", "LIB-NAME", library)
    return client


class Libraries:
    def test_a_drop_of_no_index_has_the_words_of_each_library(self):
        for connect in self.ports:
            for words in ("FT.DROPINDEX", "i"), ("FT.DROPINDEX", "i", "DD"), ("FT.DROP", "i"):
                self.assertEqual(str(named(connect(), "SE.Redis").ask(*words)),
                                 "Unknown index name (Unknown Index name)")
                self.assertEqual(str(named(connect(), "node-redis").ask(*words)),
                                 "Unknown index name")

    def test_no_field_lacks_the_errors_that_go_redis_reads(self):
        client = self.ports[0]()
        client.call("FT.CREATE", "i", "SCHEMA", "t", "TEXT")
        self.assertEqual(as_map(plain(client.call("FT.INFO", "i")))[b"field statistics"], [])

    def test_a_profile_for_glide_has_only_numbers(self):
        self.ports[0]().pipeline([("FT.CREATE", "i", "SCHEMA", "t", "TAG"), ("HSET", "k", "t", 1)])
        for connect in self.ports:
            client = named(connect(protocol=3), "GlidePy")
            for command in "SEARCH", "AGGREGATE":
                profile = dict(client.call("FT.PROFILE", "i", command, "QUERY", "*")[1])
                self.assertEqual(profile["Iterators counter"], 1)
                self.assertEqual({type(value) for value in profile.values()}, {int, float})

    def test_aliaslist_has_the_aliases_that_the_user_may_read(self):
        self.assertEqual(self.ports[0]().call("FT._ALIASLIST"), [])
        for request in ("FT.CREATE i PREFIX 1 i: SCHEMA t TAG", "FT.ALIASADD a i",
                        "FT.CREATE j PREFIX 1 j: SCHEMA t TAG", "FT.ALIASADD b j",
                        "FT.CREATE k SCHEMA t TAG", "FT.ALIASADD c i"):
            self.ports[0]().call(*request.split())
        for server in self.servers:
            server.call("ACL", "SETUSER", "u", "on", "nopass", "+@all", "%R~j:*")
        wanted = {b"a": b"i", b"b": b"j", b"c": b"i"}
        for connect in self.ports:
            self.assertEqual(plain(connect(protocol=3).call("FT._ALIASLIST")), wanted)
            flat = named(connect(protocol=3), "GlideJS").call("FT._ALIASLIST")
            self.assertEqual(dict(zip(flat[::2], flat[1::2])), wanted)
        client = self.servers[-1].client(user="u", password="x")
        self.assertEqual(client.call("FT._ALIASLIST"), [b"b", b"j"])

    def test_no_text_of_a_client_becomes_the_code_of_an_error(self):
        client = self.ports[0]()
        client.call("FT.CREATE", "i", "SCHEMA", "t", "TAG")
        for word in "tenant", "OOM", "LOADING now":
            for command in "FT.SEARCH", "FT.AGGREGATE", "FT.EXPLAIN":
                self.assertEqual(str(client.ask(command, word, "*")),
                                 "ERR %s: no such index" % word)
            for words in (("FT.INFO", word), ("FT.DROPINDEX", word), ("FT.ALIASDEL", word),
                          ("FT.SEARCH", "i", "*", word), ("FT.TAGVALS", "i", word),
                          ("FT.AGGREGATE", "i", "*", "APPLY", word + "(", "AS", "x"),
                          ("FT.CREATE", "j", "SCHEMA", word, word)):
                error = client.ask(*words)
                self.assertIsInstance(error, eirtest.ReplyError)
                self.assertFalse(str(error).startswith(word), error)
        for server in self.servers:
            self.assertLessEqual(set(server.client().info("errorstats")), {"errorstat_ERR"})

    def test_an_error_of_a_shard_has_its_line_beside_the_codes_of_scripts(self):
        for server in self.servers:
            server.call("ACL", "SETUSER", "u", "on", "nopass", "+@all", "~other")
            server.client().pipeline(
                [("EVAL", "return {err = 'E%d x'}" % number, 0) for number in range(200)])
        self.ports[0]().call("FT.CREATE", "i", "SCHEMA", "t", "TAG")
        client = self.servers[-1].client(user="u", password="x")
        self.assertIn("NOPERM", str(client.ask("FT.SEARCH", "i", "*")))
        self.assertIn("errorstat_NOPERM", client.info("errorstats"))


class Alone(Libraries, eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.servers = [self.start_server()]
        self.ports = [self.servers[0].client]

    def test_what_is_refused_is_named_by_its_error(self):
        client = self.servers[0].client()
        client.call("FT.CREATE", "i", "SCHEMA", "t", "TEXT", "n", "NUMERIC")
        group = "FT.AGGREGATE i * GROUPBY 1 @t REDUCE "
        for request, name in (
                ("FT.SEARCH i * FORMAT EXPAND", "FORMAT"),
                ("FT.AGGREGATE i * FORMAT STRING", "FORMAT"),
                ("FT.CREATE j SCHEMA v VECTOR HNSW 8 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 "
                 "RERANK TRUE", "RERANK"),
                ("FT.AGGREGATE i * WITHSCHEMA", "WITHSCHEMA"),
                (group + "COLLECT 3 FIELDS 1 @n", "COLLECT"), (group + "HLL 1 @n", "HLL"),
                ("FT.AGGREGATE i * APPLY matched_terms() AS m", "matched_terms"),
                (group + "SUM 1 @n*2", "@n*2"), ("FT.AGGREGATE i * SORTBY 1 @n*2", "@n*2")):
            error = client.ask(*request.split())
            self.assertIsInstance(error, eirtest.ReplyError, request)
            self.assertIn(name.lstrip("@"), str(error))


class Shards(Libraries, eirtest.TestCase):
    def setUp(self):
        super().setUp()
        cluster = proxies.start_cluster(2, 1)
        self.addCleanup(cluster.cleanup)
        self.servers = cluster.nodes
        self.ports = [lambda **options: proxies.connect(cluster.nodes[0], **options),
                      cluster.nodes[-1].client]


if __name__ == "__main__":
    eirtest.main()
