"""Compares FT.HYBRID with a model, on one server and on three shards. The model takes the scores of
texts from FT.SEARCH, which tests/unit/search/test_score.c checks."""
import json
import random
import struct

import eirtest
import pinned
import proxies

WORDS = ["fox", "hen", "owl", "den", "barn", "moon"]
SCHEMA = (("t", "TEXT"), ("job", "TEXT"), ("g", "TAG"), ("n", "NUMERIC"),
          ("v", "VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"))
POINT = (20.25, 1)
NEAR = ("PARAMS", 2, "p", struct.pack("<2f", *POINT))
# Each has a query, the vector's FILTER, the words of which a text needs one, and that filter's tag.
SEARCHES = (("fox | hen", None, (), None),
            ("(~@t:(fox | owl))", None, ("fox", "owl"), None),
            ("(~@t:(fox | owl) (@g:{a}))", "@g:{a}", ("fox", "owl"), "a"),
            ("(~@t:(moon) AND @g:{b})", "@g:{b}", ("moon",), "b"),
            ('(~@t:(hen) (@job:("b_job")))', '@job:("b_job")', ("hen",), "b"),
            ("(~fox ~barn) @n:[0 7] ~moon", None, ("fox", "barn", "moon"), None),
            ("fox ~hen", "@g:{a} | @g:{nothing}", (), "a"),
            ("nothing", None, (), None),
            ("owl", "@g:{nothing}", (), "nothing"))


def make_documents():
    chance, documents = random.Random(1), {}
    for i in range(90):
        tag = chance.choice("abc")
        documents[str(i)] = {"t": " ".join(chance.choices(WORDS, k=chance.randrange(1, 5))),
                             "g": tag, "job": tag + "_job", "n": chance.randrange(9), "v": [i, 0]}
        if i % 10 == 9:
            del documents[str(i)]["v" if i % 20 == 9 else "t"]
    return documents


DOCUMENTS = make_documents()


def fill(client, index, is_json=False, name=None):
    """The keys begin with `index`, which is the index's name too unless it has another."""
    fields = [word for name, kind in SCHEMA
              for word in ((("$." + name, "AS", name) if is_json else (name,)) + (*kind.split(),))]
    client.call("FT.CREATE", name or index, "ON", "JSON" if is_json else "HASH",
                "PREFIX", 1, index + ":", "SCHEMA", *fields)
    client.pipeline([
        ("JSON.SET", index + ":" + name, "$", json.dumps(document)) if is_json else
        ("HSET", index + ":" + name,
         *(word for field, value in document.items()
           for word in (field, struct.pack("<2f", *value) if field == "v" else value)))
        for name, document in DOCUMENTS.items()])


def as_map(reply):
    pairs = reply.items() if isinstance(reply, dict) else zip(reply[::2], reply[1::2])
    return {name.decode() if isinstance(name, bytes) else name: value for name, value in pairs}


def hybrid(client, index, *arguments):
    """Returns the total and the rows."""
    reply = as_map(client.call("FT.HYBRID", index, *arguments))
    assert list(reply) == ["total_results", "results", "warnings", "execution_time"], reply
    assert reply["warnings"] == [] and float(reply["execution_time"]) >= 0, reply
    return reply["total_results"], [{name: value.decode() for name, value in as_map(row).items()}
                                    for row in reply["results"]]


def model(client, index, search, window=20, k=10, radius=1e9, constant=60, weights=None):
    """Returns the name, the combined score and the scores of each document, in their order."""
    query, _, keywords, tag = search
    rows = client.call("FT.SEARCH", index, query, "SCORER", "BM25STD", "WITHSCORES", "NOCONTENT",
                       "LIMIT", 0, 100, "DIALECT", 2)[1:]
    texts = [(key.decode().split(":")[1], float(score))
             for key, score in zip(rows[::2], rows[1::2])]
    texts = [(name, score) for name, score in texts
             if not keywords or set(keywords) & set(DOCUMENTS[name].get("t", "").split())]
    distances = sorted(((document["v"][0] - POINT[0]) ** 2 + 1, name)
                       for name, document in DOCUMENTS.items()
                       if "v" in document and tag in (None, document["g"]))
    vectors = [(name, 1 / (1 + distance)) for distance, name in distances if distance <= radius]
    combined, scores = {}, {}
    for side, (alias, found) in enumerate((("ts", texts), ("vs", vectors[:k]))):
        for rank, (name, score) in enumerate(found[:window], 1):
            share = weights[side] * score if weights else 1 / (constant + rank)
            combined[name] = combined.get(name, 0) + share
            scores.setdefault(name, {})[alias] = score
    return [(name, combined[name], scores[name])
            for name in sorted(combined, key=lambda name: (-combined[name], name))]


def clauses(search, method=""):
    return ("SEARCH", search[0], "SCORER", "BM25STD", "YIELD_SCORE_AS", "ts", "VSIM", "@v", "$p",
            *method.split(), *(("FILTER", search[1]) if search[1] else ()), "YIELD_SCORE_AS", "vs")


class HybridCase(eirtest.TestCase):
    def check_rows(self, found, wanted, index, page):
        total, rows = found
        self.assertEqual((total, [row["__key"] for row in rows]),
                         (len(wanted), [index + ":" + name for name, _, _ in wanted[page]]))
        for row, (_, combined, scores) in zip(rows, wanted[page]):
            self.assertEqual(set(row), {"__key", "__score", *scores})
            for name, score in ("__score", combined), *scores.items():
                self.assertAlmostEqual(float(row[name]), score, places=6)

    def check_model(self, client, index, scorer=None):
        """`scorer` is a client of the same documents that speaks RESP2."""
        for search in SEARCHES:
            for method, rest, page, options in (
                    ("", "", slice(10), {}),
                    ("", "LIMIT 0 40", slice(40), {"window": 40, "k": 40}),
                    ("KNN 4 K 7 EF_RUNTIME 10", "COMBINE RRF 4 WINDOW 12 CONSTANT 1.5 LIMIT 3 30",
                     slice(3, 33), {"window": 12, "k": 7, "constant": 1.5}),
                    ("KNN 2 K 30", "COMBINE RRF 2 WINDOW 5", slice(10), {"window": 5}),
                    ("KNN 2 K 30", "COMBINE RRF", slice(10), {"window": 30, "k": 30}),
                    ("RANGE 4 RADIUS 50 EPSILON 0.01", "COMBINE LINEAR 4 ALPHA 0.25 BETA 2",
                     slice(10), {"k": 20, "radius": 50, "weights": (0.25, 2)}),
                    ("RANGE 2 RADIUS 900", "LIMIT 0 0", slice(0), {"k": 20, "radius": 900})):
                with self.subTest(index=index, search=search, method=method, rest=rest):
                    found = hybrid(client, index, *clauses(search, method), *rest.split(), *NEAR)
                    self.check_rows(found, model(scorer or client, index, search, **options), index,
                                    page)
        self.check_steps(client, index, scorer or client)

    def check_steps(self, client, index, scorer):
        names = [name for name, _, _ in model(scorer, index, SEARCHES[0])]

        def rows(*steps):
            return hybrid(client, index, "SEARCH", "fox | hen", "SCORER", "BM25STD",
                          "VSIM", "@v", "$p", "COMBINE", "RRF", 0, *steps, *NEAR)

        self.assertEqual(rows(*"LOAD 4 @g @__key AS id LIMIT 1 2".split()), (len(names), [
            {"g": DOCUMENTS[name]["g"], "id": index + ":" + name} for name in names[1:3]]))
        tags = [DOCUMENTS[name]["g"] for name in names]
        self.assertEqual(rows(*"GROUPBY 1 @g REDUCE COUNT 0 AS c".split())[1],
                         [{"g": tag, "c": str(tags.count(tag))} for tag in "abc"])
        numbers = sorted((DOCUMENTS[name]["n"] for name in names if DOCUMENTS[name]["n"] < 6),
                         reverse=True)
        self.assertEqual(
            rows(*"LOAD 1 @n APPLY @n*2 AS m FILTER @m<12 SORTBY 2 @m DESC LIMIT 0 8".split()),
            (len(numbers), [{"n": str(n), "m": str(2 * n)} for n in numbers[:8]]))


class OneServer(HybridCase):
    def setUp(self):
        super().setUp()
        self.server = self.start_server()
        self.client = self.server.client()
        fill(self.client, "i")

    def test_hashes_and_json_give_the_result_of_the_model(self):
        fill(self.client, "j", is_json=True)
        for index in "i", "j":
            self.check_model(self.client, index)
        self.check_model(self.server.client(protocol=3), "i", self.client)

    def test_a_document_with_only_the_keyword_or_only_the_vector_is_found(self):
        self.client.call("HSET", "i:word", "t", "zebra")
        _, rows = hybrid(self.client, "i", "SEARCH", "(~@t:(zebra))", "VSIM", "@v",
                         struct.pack("<2f", 19, 0), "KNN", 2, "K", 1)
        self.assertEqual([row["__key"] for row in rows], ["i:19", "i:word"])

    def test_the_similarity_of_an_equal_vector_is_one_by_each_metric(self):
        for metric, wanted in (("COSINE", ["1", "0.5", "0"]), ("IP", ["1", "0.5", "0"]),
                               ("L2", ["1", "0.333333333333", "0.2"])):
            self.client.call("FT.CREATE", metric, *"PREFIX 1 m: SCHEMA v VECTOR HNSW 6 TYPE FLOAT32"
                             " DIM 2 DISTANCE_METRIC".split(), metric)
            for i, vector in enumerate(((1, 0), (0, 1), (-1, 0))):
                self.client.call("HSET", "m:%d" % i, "v", struct.pack("<2f", *vector))
            _, rows = hybrid(self.client, metric, "SEARCH", "x", "VSIM", "@v",
                             struct.pack("<2f", 1, 0), "FILTER", 3, "*", "POLICY", "BATCHES",
                             *"COMBINE LINEAR 6 ALPHA 0 BETA 1 YIELD_SCORE_AS cs NOSORT".split())
            self.assertEqual([row["cs"] for row in rows], wanted)

    def test_a_transaction_and_a_script_see_their_own_writes(self):
        request = ("FT.HYBRID", "i", *"SEARCH zebra VSIM @v $p FILTER @g:{z} LOAD 1 @t".split(),
                   *NEAR)
        replies = self.client.pipeline([("MULTI",), ("HSET", "i:new", "t", "zebra"), request,
                                        ("EXEC",)])
        self.assertEqual(as_map(replies[-1][1])["results"], [[b"t", b"zebra"]])
        script = "return redis.call(unpack(ARGV))[4]"
        self.assertEqual(self.client.call("EVAL_RO", script, 0, *request), [[b"t", b"zebra"]])

    def test_a_user_needs_the_right_to_all_keys_of_the_index(self):
        request = ("SEARCH", "fox", "VSIM", "@v", "$p", *NEAR)
        for user, keys in ("all", "%R~i:*"), ("some", "~i:1*"):
            self.server.call("ACL", "SETUSER", user, "on", "nopass", keys, "+@read")
        self.client.call("AUTH", "all", "x")
        self.assertEqual(len(hybrid(self.client, "i", *request)[1]), 10)
        self.client.call("AUTH", "some", "x")
        with self.assertRaisesRegex(eirtest.ReplyError, "NOPERM"):
            hybrid(self.client, "i", *request)

    def test_a_faulty_request_is_refused_with_its_reason(self):
        for request, reason in (
                ("FIND x VSIM @v $p", "SEARCH keyword is expected"),
                ("SEARCH x SCORER 2 BM25 VSIM @v $p", r"VSIM keyword is expected \(argument 6\)"),
                ("SEARCH x SCORER BM26 VSIM @v $p", r"No such scorer BM26 \(argument 5\)"),
                ("SEARCH @no:{x} VSIM @v $p", "Unknown field `no`"),
                ("SEARCH x=>[KNN$p] VSIM @v $p", "Syntax error"),
                ("SEARCH x VSIM v $p", "does not begin with @"),
                ("SEARCH x VSIM @t $p", "Expected a VECTOR field"),
                ("SEARCH x VSIM @v $q", "No such parameter `q`"),
                ("SEARCH x VSIM @v abc", "blob size"),
                ("SEARCH x VSIM @v $p FILTER @no:{x}", "Unknown field `no`"),
                ("SEARCH x VSIM @v $p FILTER @g:{a})|(*", "Syntax error"),
                ("SEARCH x VSIM @v $p KNN 2 K 1000001", "no integer from 1 to 1000000"),
                ("SEARCH x VSIM @v $p KNN 1 K 5", "a value is missing"),
                ("SEARCH x VSIM @v $p KNN 2 RADIUS 5", "Unknown argument `RADIUS`"),
                ("SEARCH x VSIM @v $p KNN 0 RANGE 2 RADIUS 1", "Unknown argument `RANGE`"),
                ("SEARCH x VSIM @v $p RANGE 0", "RADIUS is missing"),
                ("SEARCH x VSIM @v $p COMBINE FUNCTION 0", "Unsupported argument `FUNCTION`"),
                ("SEARCH x VSIM @v $p COMBINE RRF 2 ALPHA 1", "Unknown argument `ALPHA`"),
                ("SEARCH x VSIM @v $p COMBINE RRF 2 CONSTANT -1", "negative or infinite"),
                ("SEARCH x VSIM @v $p COMBINE LINEAR 2 ALPHA 1", "both ALPHA and BETA"),
                ("SEARCH x YIELD_SCORE_AS a VSIM @v $p YIELD_SCORE_AS a", "more than once"),
                ("SEARCH x YIELD_SCORE_AS n VSIM @v $p", "already exists in schema"),
                ("SEARCH x VSIM @v $p WITHCURSOR", "does not have WITHCURSOR"),
                ("SEARCH x VSIM @v $p DIALECT 1", "does not have DIALECT 1"),
                ("SEARCH x VSIM @v $p EXPLAINSCORE", "EXPLAINSCORE")):
            with self.subTest(request), self.assertRaisesRegex(eirtest.ReplyError, reason):
                self.client.call("FT.HYBRID", "i", *request.split(), *NEAR)
        for query, where in ("x=>[KNN 1 @v $p]", "*"), ("x", "*=>[KNN 1 @v $p]"):
            with self.assertRaisesRegex(eirtest.ReplyError, "cannot have KNN"):
                hybrid(self.client, "i", "SEARCH", query, "VSIM", "@v", "$p", "FILTER", where,
                       *NEAR)


class Shards(HybridCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = proxies.start_cluster(3, 1)
        cls.addClassCleanup(cls.cluster.cleanup)

    def test_ranks_and_windows_are_those_of_one_server(self):
        alone = self.start_server().client()
        with proxies.connect(self.cluster.nodes[0]) as proxy:
            for index, is_json in ("i", False), ("j", True), ("{one}", False):
                fill(alone, index, is_json)
                fill(proxy, index, is_json)
                self.check_model(proxy, index, alone)
        for protocol in 2, 3:
            self.check_model(self.cluster.nodes[1].client(protocol=protocol), "i", alone)


class Places(HybridCase):
    def test_a_pinned_database(self):
        cluster = self.start_cluster(shards=2, replicas=0, cluster_pinned_databases=1)
        client = cluster.primary_of(pinned.SLOTS[1]).client()
        client.call("SELECT", 1)
        fill(client, "i")
        self.check_model(client, "i")

    def test_a_key_that_is_at_both_ends_of_a_move_has_one_rank(self):
        cluster = self.start_cluster(shards=2, replicas=0, form="commands", node_timeout_ms=15000)
        source, target = cluster.primary_of(3300), cluster.primary_of(16383)
        alone = self.start_server().client()
        for client in source.client(), alone:
            fill(client, "{b}", name="i")
        target.call("CLUSTER", "SETSLOT", 3300, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", 3300, "MIGRATING", target.id)
        for numbers, options in (range(0, 90, 3), ()), (range(1, 90, 3), ("COPY",)):
            source.call("MIGRATE", "127.0.0.1", target.port, "", 0, 5000, *options,
                        "KEYS", *("{b}:%d" % i for i in numbers))
        # A key that is on both nodes counts twice in the statistics, which this scorer lacks.
        request = (*"SEARCH fox|hen SCORER DISMAX VSIM @v $p LIMIT 0 30".split(), *NEAR)
        self.assertEqual(hybrid(target.client(), "i", *request), hybrid(alone, "i", *request))


if __name__ == "__main__":
    eirtest.main()
