"""Tests FT.EXPLAIN, FT.PROFILE and FT.TAGVALS, on one server and across shards."""
import struct

import eirtest
import proxies
from formats.search_replies import plain

CREATE = ("FT.CREATE i PREFIX 1 k: SCHEMA t TEXT u TEXT g TAG c TAG CASESENSITIVE n NUMERIC "
          "v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2").split()
VECTOR = ("PARAMS", 2, "p", struct.pack("<f", 1))
STAGES = ("Parsing time", "Pipeline creation time", "Sorting time", "Reply time", "Indexing time")


def fill(client, count):
    client.call(*CREATE)
    client.pipeline([("HSET", "k:%d" % i, "t", "fox%d den" % i, "g", "All,G%d" % (i % 7), "n", i)
                     for i in range(count)])


class Alone(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.start_server()
        self.client = self.server.client()

    def explain(self, *words):
        """Returns the explanation on one line."""
        return " ".join(self.client.text("FT.EXPLAIN", "i", *words).split())

    def test_explain_shows_each_kind_of_clause(self):
        self.client.call(*CREATE)
        self.assertEqual(self.client.text("FT.EXPLAIN", "i", "Foxes -@u:ab*"),
                         "INTERSECT {\n  foxes (stem fox)\n  NOT {\n    @u:ab*\n  }\n}\n")
        for words, wanted in (
                (["*"], "<WILDCARD>"), (["the"], "<empty>"), (["@t|u:*ab*"], "*ab*"),
                (['"red fox" | x', "VERBATIM"], "UNION { EXACT { red fox } x }"),
                ([r"@g:{A\-b | c*} @c:{X}"], r"INTERSECT { UNION { @g:{a\-b} @g:{c*} } @c:{X} }"),
                ([r"%%x%% | ~w'A?\**'"], r"UNION { %%x%% OPTIONAL { w'a?\**' } }"),
                (["(x y)=>{$slop: 1; $weight: 0.5}", "INORDER", "VERBATIM"],
                 "INTERSECT SLOP 1 INORDER WEIGHT 0.5 { x y }"),
                (["@n:[(1 2.5] @n<0"], "INTERSECT { @n:[(1 2.5] @n:[-inf (0] }"),
                (["-x y", "VERBATIM", "DIALECT", 1], "NOT { INTERSECT { x y } }"),
                (["-x y", "VERBATIM", "DIALECT", 2], "INTERSECT { NOT { x } y }"),
                (["$q*=>{$operator: or}", "PARAMS", 2, "q", "the 3.0 Wi-F"],
                 "UNION { EXACT { 3 0 } EXACT { wi f* } }"),
                (["@n==3=>[KNN 5 @v $p AS d]", *VECTOR], "KNN 5 @v AS d { @n:[3 3] }"),
                (["@v:[VECTOR_RANGE 0.5 $p]", *VECTOR], "@v:[VECTOR_RANGE 0.5]"),
                (["@g:{$x}", "PARAMS", 2, "x", "a}\n*"], r"@g:{a\}\x0a\*}")):
            self.assertEqual(self.explain(*words), wanted)
        self.assertEqual(self.client.call("FT.EXPLAINCLI", "i", "-ab*"), [b"NOT {", b"  ab*", b"}"])
        self.assertEqual(self.client.ask("FT.EXPLAIN", "i", "(a"),
                         self.client.ask("FT.SEARCH", "i", "(a"))

    def test_an_explanation_has_a_limit(self):
        self.client.call("FT.CREATE", "i", "SCHEMA", "t", "TEXT", "u" * 1000, "TEXT")
        query = "@%s:(%s)" % ("u" * 1000, "x " * 20000)
        self.assertIn("explanation exceeds", str(self.client.ask("FT.EXPLAIN", "i", query)))

    def test_tagvals_has_only_the_tags_of_live_keys(self):
        fill(self.client, 700)
        self.client.pipeline([("HSET", "k:" + tag, "g", tag) for tag in ("gone", "old", "late")])
        self.assertEqual(len(self.client.call("FT.TAGVALS", "i", "g")), 11)
        self.client.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        self.client.pipeline([("DEL", "k:gone"), ("HSET", "k:old", "g", "New"),
                              ("PEXPIRE", "k:late", 1), ("DEBUG", "SLEEP", 0.003)])
        wanted = [b"all", *(b"g%d" % i for i in range(7)), b"new"]
        self.assertEqual(self.client.call("FT.TAGVALS", "i", "g"), wanted)
        self.assertEqual(self.client.call("EVAL", "return redis.call('FT.TAGVALS', 'i', 'g')", 0),
                         wanted)
        self.assertEqual([str(self.client.ask("FT.TAGVALS", "i", field)) for field in "cnx"],
                         ["[]", "Not a tag field", "No such field"])

    def test_many_tags_take_several_slices(self):
        self.client.call(*CREATE)
        tags = [b"%05d" % i for i in range(20000)]
        self.client.call("HSET", "k:1", "g", b",".join(tags))
        self.assertEqual(self.client.call("FT.TAGVALS", "i", "g"), tags)

    @eirtest.long
    def test_too_many_tags_are_an_error(self):
        self.client.call(*CREATE)
        self.client.call("HSET", "k:1", "g", ",".join(map(str, range(1000001))))
        self.assertIn("too many tags", str(self.client.ask("FT.TAGVALS", "i", "g")))

    def test_a_profile_has_the_result_and_the_stages(self):
        fill(self.client, 5000)
        client, query = self.server.client(protocol=3), ("fox*", "SORTBY", "n", "DESC")
        reply = client.call("FT.PROFILE", "i", "SEARCH", "LIMITED", "QUERY", *query)
        self.assertEqual(reply["Results"], client.call("FT.SEARCH", "i", *query))
        profile = reply["Profile"]
        self.assertEqual(profile["Iterators profile"]["Counter"], 5000)
        self.assertGreater(profile["Slices"], 1)
        times = [profile["Iterators profile"]["Time"], *(profile[name] for name in STAGES)]
        self.assertGreaterEqual(min(times), 0)
        self.assertLessEqual(sum(times), profile["Total profile time"] + 1e-9)

        result, pairs = self.client.call("FT.PROFILE", "i", "search", "query", *query)
        self.assertEqual(result, self.client.call("FT.SEARCH", "i", *query))
        self.assertEqual([name for name, _ in pairs], list(profile))
        replies = self.client.pipeline(
            [("MULTI",), ("FT.PROFILE", "i", "SEARCH", "QUERY", *query), ("EXEC",)])
        self.assertEqual(replies[-1][0][0], result)

    def test_a_profile_fails_as_its_query_does(self):
        self.client.call(*CREATE)
        for words, error in (("j SEARCH QUERY *", "j: no such index"),
                             ("i SEARCH QUERY (", "Syntax error"),
                             ("i INFO QUERY *", "No `SEARCH` or `AGGREGATE`"),
                             ("i SEARCH LIMITED QUERY", "QUERY keyword is expected"),
                             ("i SEARCH * NOCONTENT", "QUERY keyword is expected")):
            self.assertIn(error, str(self.client.ask("FT.PROFILE", *words.split())))
        self.assertIn("failed_calls=5", self.client.info("commandstats")["cmdstat_ft.profile"])

    def test_a_user_needs_the_right_to_read_the_keys(self):
        fill(self.client, 1)
        requests = ("FT.TAGVALS i g", "FT.EXPLAIN i *", "FT.PROFILE i SEARCH QUERY *")
        for rules, wanted in ((["%R~k:*"], [True] * 3), (["~k:0"], [False] * 3),
                              (["~*", "-ft.search"], [True, True, False])):
            self.server.call("ACL", "SETUSER", "u", "reset", "on", "nopass", "+@all", *rules)
            client = self.server.client(user="u", password="x")
            self.assertEqual(["NOPERM" not in str(client.ask(*each.split())) for each in requests],
                             wanted)


class Shards(eirtest.TestCase):
    def test_each_port_answers_as_one_server(self):
        cluster = proxies.start_cluster(3, 1)
        self.addCleanup(cluster.cleanup)
        alone, node = self.start_server(), cluster.nodes[0]
        for client in alone.client(), proxies.connect(node):
            fill(client, 60)
            client.pipeline([("HSET", "k:only", "g", "rare"), ("HSET", "k:1", "g", "other")])
        requests = [each.split() for each in (
            "FT.TAGVALS i g", "FT.TAGVALS i c", "FT.TAGVALS i n", "FT.TAGVALS j g",
            "FT.EXPLAIN i @u:dens|@n:[1]", "FT.EXPLAINCLI i -x", "FT.EXPLAIN i (", "FT.EXPLAIN j x",
            "FT.PROFILE i SEARCH QUERY (")]
        query = ("FT.PROFILE", "i", "SEARCH", "QUERY", "den", "SORTBY", "n")
        for protocol in 2, 3:
            wanted = alone.client(protocol=protocol).pipeline(requests)
            for client in node.client(protocol=protocol), proxies.connect(node, protocol=protocol):
                self.assertEqual(client.pipeline(requests), wanted)
        self.assertEqual(node.call(*query)[0], alone.call(*query)[0])

        profile = plain(proxies.connect(node, protocol=3).call(*query))[b"Profile"]
        counts = {shard[b"Node"]: shard[b"Iterators profile"][b"Counter"]
                  for shard in profile[b"Shards"]}
        self.assertEqual(set(counts), {each.call("CLUSTER", "MYID") for each in cluster.nodes})
        self.assertEqual([sum(counts.values()), profile[b"Iterators profile"][b"Counter"]],
                         [60, 60])


if __name__ == "__main__":
    eirtest.main()
