"""Tests scores as clients see them, on one server and merged from three shards.
tests/unit/search/test_score.c compares the numbers with a model."""
import math
import random
import struct

import eirtest
import proxies

CREATE = ("FT.CREATE i PREFIX 1 k: SCORE_FIELD rank SCHEMA title TEXT WEIGHT 3 body TEXT "
          "n NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2").split()
NEAR = ("PARAMS", 2, "p", struct.pack("<f", 20))


def fill(client):
    chance, words = random.Random(1), ["fox", "foxes", "hen", "owl", "den"]
    client.call(*CREATE)
    client.pipeline([("HSET", "k:%d" % i, "title", chance.choice(words), "n", chance.randrange(9),
                      "body", " ".join(chance.choices(words, k=chance.randrange(6))),
                      "rank", chance.randrange(5) / 4, "v", struct.pack("<f", i))
                     for i in range(90)])


def scored(client, query, *options):
    rows = client.call("FT.SEARCH", "i", query, "WITHSCORES", "NOCONTENT", *options)[1:]
    return [(key, float(score)) for key, score in zip(rows[::2], rows[1::2])]


class OneServer(eirtest.TestCase):
    def test_a_score_stands_between_the_key_and_the_sort_key(self):
        server = self.start_server()
        server.call(*CREATE)
        server.call("HSET", "k:1", "body", "fox", "n", 7, "rank", 0.5)
        request = "FT.SEARCH i fox WITHSCORES SORTBY n WITHSORTKEYS RETURN 1 n SCORER TFIDF".split()
        self.assertEqual(server.call(*request), [1, b"k:1", b"0.5", b"#7", [b"n", b"7"]])
        row, = server.client(protocol=3).call(*request)["results"]
        self.assertEqual(list(row.items())[:3],
                         [("id", b"k:1"), ("score", 0.5), ("sortkey", b"#7")])

    def test_the_default_scorer_is_the_bm25_of_redis_8(self):
        client = self.start_server().client()
        client.call(*CREATE)
        client.pipeline([("HSET", "k:1", "body", "the fox"), ("HSET", "k:2", "body", "x y z")])
        (_, score), = scored(client, "fox")
        self.assertAlmostEqual(score, math.log(2) * 2.2 / (1 + 1.2 * (0.25 + 0.75 / 2)), places=6)

    def test_a_change_of_only_the_score_field_changes_the_order(self):
        client = self.start_server().client()
        client.call(*CREATE)
        for key in "k:1", "k:2":
            client.call("HSET", key, "body", "fox")
        for rank, wanted in ((2, [(b"k:2", 2), (b"k:1", 1)]), (0, [(b"k:1", 1), (b"k:2", 0)]),
                             ("nan", [(b"k:1", 1), (b"k:2", 1)])):
            client.call("HSET", "k:2", "rank", rank)
            self.assertEqual(scored(client, "fox", "SCORER", "TFIDF"), wanted)

    def test_a_stem_in_the_language_of_its_document_has_a_share(self):
        client = self.start_server().client()
        client.call(*"FT.CREATE i LANGUAGE_FIELD language SCHEMA t TEXT INDEXMISSING".split())
        client.call("HSET", "k:1", "t", "running running runs")
        client.call("HSET", "k:2", "t", "running", "language", "german")
        client.call("HSET", "k:3", "other", 1)
        marked = scored(client, "running | ismissing(@t)", "SCORER", "DISMAX")
        self.assertEqual(marked, [(b"k:1", 3), (b"k:2", 1), (b"k:3", 1)])
        # The word has 2 * 1 and its stem 3 * 2. The stem is not the most frequent word.
        self.assertEqual(scored(client, "running", "SCORER", "TFIDF")[0], (b"k:1", (2 + 6) / 2))


class Shards(eirtest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = proxies.start_cluster(3, 1)
        cls.addClassCleanup(cls.cluster.cleanup)
        with proxies.connect(cls.cluster.nodes[0]) as proxy:
            fill(proxy)

    def test_all_scorers_give_the_answers_of_one_server(self):
        alone = self.start_server()
        fill(alone.client())
        requests = [
            ("FT.SEARCH", "i", *query, "WITHSCORES", "SCORER", scorer, "LIMIT", *page)
            for query in (("fox ~hen",), ('@title:foxes | "hen owl" | cat',), ("*",),
                          ("owl | den", "SORTBY", "n", "WITHSORTKEYS"),
                          ("fox=>[KNN 12 @v $p]", *NEAR),
                          ("fox=>[KNN 9 @v $p]", "SORTBY", "n", *NEAR))
            for scorer in ("TFIDF", "TFIDF.DOCNORM", "BM25STD", "BM25", "DISMAX", "DOCSCORE")
            for page in ((0, 10), (7, 6), (0, 100))]
        requests += [("FT.SEARCH", "i", "foxes | den", "NOCONTENT"),
                     ("FT.AGGREGATE", "i", "fox -owl", "ADDSCORES", "SCORER", "BM25STD",
                      "LOAD", 1, "__key")]
        for protocol in 2, 3:
            wanted = alone.client(protocol=protocol).pipeline(requests)
            self.assertEqual(self.cluster.nodes[1].client(protocol=protocol).pipeline(requests),
                             wanted)
        self.assertGreater(len({row["score"] for row in wanted[2]["results"]}), 3)

    def test_a_word_that_one_shard_alone_has_is_rare(self):
        with proxies.connect(self.cluster.nodes[0]) as proxy:
            proxy.call(*"FT.CREATE j PREFIX 1 j: SCHEMA t TEXT".split())
            self.addCleanup(self.cluster.nodes[0].call, "FT.DROPINDEX", "j", "DD")
            for key in [*("{a}%d" % i for i in range(5)), *("{b}%d" % i for i in range(20))]:
                proxy.call("HSET", "j:" + key, "t", "kettle" if key < "{b}1" else "other")
            proxy.call("HSET", "j:{c}", "t", "piano")
            self.assertEqual(proxy.call("FT.SEARCH", "j", "kettle | piano", "SCORER", "BM25STD",
                                        "NOCONTENT", "LIMIT", 0, 1), [7, b"j:{c}"])
        info = self.cluster.nodes[0].client(protocol=3).call("FT.INFO", "j")
        self.assertEqual(info["number_of_uses"], 1)

    def test_pages_are_cut_from_one_order_by_the_scores_of_all_shards(self):
        client = self.cluster.nodes[2].client()
        for scorer in "TFIDF", "BM25STD":
            rows = scored(client, "fox | hen", "SCORER", scorer, "LIMIT", 0, 100)
            self.assertGreater(len({score for _, score in rows}), 20)
            self.assertEqual(rows, sorted(rows, key=lambda row: (-row[1], row[0])))
            self.assertEqual(scored(client, "fox | hen", "SCORER", scorer, "LIMIT", 17, 9),
                             rows[17:26])
            self.assertEqual(client.call("FT.SEARCH", "i", "fox | hen", "SCORER", scorer,
                                         "NOCONTENT")[1:], [key for key, _ in rows[:10]])


if __name__ == "__main__":
    eirtest.main()
