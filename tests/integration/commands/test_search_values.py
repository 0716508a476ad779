"""Tests large integers, values that do not fit their fields, and FT.EXPLAINKEY, on one server and
across shards."""
import json
import random
import struct

import eirtest
import proxies
from formats.search_replies import as_map, plain

INTEGERS = sorted(base + step for step in range(-2, 2)
                  for base in (-2**63 + 2, -2**53, 0, 2**53, 1234567890123456789, 2**63, 2**64 - 2))
MISFITS = ("FT.CREATE i ON JSON PREFIX 1 k: SCHEMA $.t AS t TEXT $.u AS u TEXT $.g AS g TAG "
           "$.n AS n NUMERIC INDEXMISSING $.p AS p GEO "
           "$.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2").split()
FITTING = {"t": "lamp", "u": "red", "g": "x", "n": 20, "p": "50,50", "v": [9]}


def find(client, query, *options, index="i"):
    reply = client.call("FT.SEARCH", index, query, "NOCONTENT", "LIMIT", 0, 100, "DIALECT", 2,
                        *options)
    return [key.decode() for key in reply[1:]]


def failures(client):
    errors = as_map(as_map(plain(client.call("FT.INFO", "i")))[b"Index Errors"])
    return errors[b"indexing failures"], errors[b"last indexing error key"].decode()


def explain(client, key, index="i"):
    reply = as_map(client.call("FT.EXPLAINKEY", index, key))
    reply = {name if isinstance(name, str) else name.decode(): item for name, item in reply.items()}
    return reply["status"].decode(), reply["reason"].decode(), plain(as_map(reply["fields"]))


class Values(eirtest.TestCase):
    def check_integers(self, client):
        client.call(*"FT.CREATE h PREFIX 1 h: SCHEMA n NUMERIC g TAG".split())
        client.call(*"FT.CREATE j ON JSON PREFIX 1 j: SCHEMA $.n AS n NUMERIC $.g AS g TAG".split())
        # The names break ties, so they must not be in the order of the numbers.
        names = dict(zip(INTEGERS, random.Random(1).sample(range(100), len(INTEGERS))))
        for number, name in names.items():
            client.call("HSET", "h:%d" % name, "n", number, "g", name)
            client.call("JSON.SET", "j:%d" % name, "$", json.dumps({"n": number, "g": str(name)}))
        for index in "hj":
            keys = ["%s:%d" % (index, names[number]) for number in INTEGERS]
            for at, number in enumerate(INTEGERS):
                for words, wanted in (
                        (["@n:[%d %d]" % (number, number)], [keys[at]]),
                        (["@n:[(%d +inf]" % number], keys[at + 1:]),
                        (["@n<%d" % number], keys[:at]),
                        (["@n!=%d" % number], keys[:at] + keys[at + 1:]),
                        (["@n>=$p", "PARAMS", 2, "p", number], keys[at:]),
                        (["@n:[-inf -$p]", "PARAMS", 2, "p", -number], keys[:at + 1]),
                        (["*", "FILTER", "n", "-inf", "(%d" % number], keys[:at]),
                        (["@g:{%d} @n>%d" % (names[number], number - 1)], [keys[at]]),
                        (["@g:{%d} @n>%d" % (names[number], number)], [])):
                    found = find(client, *words, "SORTBY", "n", index=index)
                    self.assertEqual(found, wanted, words)
            self.assertEqual(find(client, "*", "SORTBY", "n", "DESC", index=index), keys[::-1])
            rows = client.call("FT.SEARCH", index, "*", "SORTBY", "n", "WITHSORTKEYS",
                               "RETURN", 1, "n", "LIMIT", 0, 100)
            self.assertEqual(rows[2::3], [b"#%d" % number for number in INTEGERS])
            self.assertEqual(rows[3::3], [[b"n", b"%d" % number] for number in INTEGERS])

    def test_integers_of_64_bits_compare_sort_and_return_as_stored(self):
        self.check_integers(self.start_server().client())

    def test_integers_of_64_bits_are_exact_across_shards(self):
        cluster = proxies.start_cluster(3, 1)
        self.addCleanup(cluster.cleanup)
        self.check_integers(proxies.connect(cluster.nodes[0]))

    def test_a_write_of_the_neighbouring_integer_is_a_change(self):
        client = self.start_server().client()
        client.call(*"FT.CREATE i SCHEMA n NUMERIC".split())
        for number in range(2**60, 2**60 + 3):
            client.call("HSET", "k", "n", number)
            self.assertEqual(find(client, "@n==%d" % number), ["k"])
            self.assertEqual(client.text("FT.EXPLAIN", "i", "@n==%d" % number).strip(),
                             "@n:[%d %d]" % (number, number))

    def test_a_clause_on_a_value_that_does_not_fit_is_neither_true_nor_false(self):
        client = self.start_server().client()
        client.call(*MISFITS)
        vector = ("PARAMS", 2, "v", struct.pack("<f", 0))
        for field, values, clauses in (
                ("n", ["", "ten", [1, "x"], {}],
                 ["@n:[0 10]", "@n:[5 3]", "@n==1", "ismissing(@n)"]),
                ("g", [42, ["y", 1]], ["@g:{y}", "@g:{y*}"]),
                ("t", [1, ["desk", 1]], ["@t:desk", "desk", "des*", '"old desk"', "@t|u:desk"]),
                ("p", ["", ["1,1", "1,89"]], ["@p:[1 1 5 km]"]),
                ("v", [[0, 0], ["x"]], ["@v:[VECTOR_RANGE 1 $v]"])):
            for value in values:
                client.call("JSON.SET", "k:1", "$", json.dumps({**FITTING, field: value}))
                client.call("JSON.SET", "k:2", "$", json.dumps(FITTING))
                for clause in clauses:
                    for form, wanted in (("%s", ""), ("-(%s)", "2"), ("-(-(%s))", ""),
                                         ("-(@u:red (%s))", "2"), ("-(@u:blue (%s))", "12"),
                                         ("-((@u:blue) | (%s))", "2"), ("(@u:red) | (%s)", "12"),
                                         ("-(-(@u:red) -(%s))", "12"), ("(@u:red) ~(%s)", "12")):
                        self.assertEqual(sorted(find(client, form % clause, *vector)),
                                         ["k:" + digit for digit in wanted], (form % clause, value))
        self.assertEqual(failures(client), (12, "k:1"))

    def test_words_may_be_near_each_other_in_a_field_that_does_not_fit(self):
        client = self.start_server().client()
        client.call(*MISFITS)
        for key, value in ("k:1", 1), ("k:2", "lamp"):
            client.call("JSON.SET", key, "$", json.dumps({"t": value, "u": "old red desk"}))
        self.assertEqual(find(client, "-((old desk)=>{$slop: 0})"), ["k:2"])
        self.assertEqual(find(client, "-((@u:old @u:desk)=>{$slop: 0})"), ["k:1", "k:2"])

    def test_the_filter_of_an_index_compares_exact_integers_and_no_words(self):
        client = self.start_server().client()
        client.call("FT.CREATE", "i", "FILTER", "@n > %d" % 2**60, "SCHEMA", "n", "NUMERIC")
        client.pipeline([("HSET", "low", "n", 2**60), ("HSET", "high", "n", 2**60 + 1),
                         ("HSET", "empty", "n", ""), ("HSET", "word", "n", "ten")])
        self.assertEqual(find(client, "*"), ["high"])

    def test_a_missing_value_differs_from_one_that_does_not_fit(self):
        client = self.start_server().client()
        client.call(*"FT.CREATE i SCHEMA t TEXT n NUMERIC INDEXMISSING".split())
        for write, wanted in (("HSET k t lamp n x", []), ("HDEL k n", ["k"]), ("HSET k n y", [])):
            client.call(*write.split())
            self.assertEqual([find(client, query) for query in ("@n!=3", "ismissing(@n)", "lamp")],
                             [wanted, wanted, ["k"]])
        client.call("HSET", "later", "n", 1)
        self.assertEqual(find(client, "*", "SORTBY", "n", "DESC"), ["later", "k"])
        client.call("FT.DROPINDEX", "i", "DD")
        self.assertEqual(client.call("DBSIZE"), 0)

    def test_info_has_the_latest_failure_of_all_shards(self):
        cluster = proxies.start_cluster(3, 1)
        self.addCleanup(cluster.cleanup)
        client = proxies.connect(cluster.nodes[0])
        client.call(*"FT.CREATE i SCHEMA n NUMERIC".split())
        for count in range(1, 21):
            key = "k:%d" % (count % 7)
            client.call("HSET", key, "n", "x%d" % count)
            self.assertEqual(failures(client), (count, key))


class ExplainKey(eirtest.TestCase):
    def test_each_reason_has_its_answer(self):
        client = self.start_server().client()
        client.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        client.call("HSET", "k:old", "rank", 1)
        client.call("FT.CREATE", "i", "PREFIX", 1, "k:", "FILTER", "@rank + 1 > 0",
                    "SKIPINITIALSCAN", "SCHEMA", "t", "TEXT")
        client.pipeline([("HSET", "other", "rank", 1), ("SET", "k:text", 1),
                         ("HSET", "k:low", "rank", -5), ("HSET", "k:word", "rank", "x"),
                         ("HSET", "k:late", "rank", 1), ("PEXPIRE", "k:late", 1),
                         ("DEBUG", "SLEEP", 0.003), ("HSET", "k:good", "rank", 1)])
        for key, status, reason in (
                ("k:none", "no such key", "does not exist"), ("k:late", "expired", "expired"),
                ("other", "other prefix", "prefixes"), ("k:text", "other type", "type string"),
                ("k:low", "filtered", "is false"), ("k:word", "filter failed", "FILTER has failed"),
                ("k:old", "skipped", "SKIPINITIALSCAN"), ("k:good", "indexed", "is in the index")):
            answer = explain(client, key)
            self.assertEqual(answer[0], status)
            self.assertIn(reason, answer[1])
            self.assertEqual(answer[2], {b"t": b"missing"} if status == "indexed" else {})
        self.assertIn("no such index", str(client.ask("FT.EXPLAINKEY", "j", "k:good")))

    def test_a_transaction_sees_its_own_write_and_an_unfinished_index(self):
        client = self.start_server().client()
        client.pipeline([("HSET", "k:%d" % i, "t", "x") for i in range(1000)])
        replies = client.pipeline([each.split() for each in (
            "MULTI", "FT.CREATE i SCHEMA t TEXT", "FT.EXPLAINKEY i k:1", "HSET k:1 t y",
            "FT.EXPLAINKEY i k:1", "EXEC")])[-1]
        self.assertEqual([replies[1][1], replies[3][1]], [b"not yet indexed", b"indexed"])

    def test_a_new_field_is_not_indexed_until_it_is_filled(self):
        client = self.start_server().client()
        client.pipeline([("HSET", "k:%d" % i, "t", "x", "u", "y") for i in range(1000)])
        client.pipeline(["FT.CREATE i SCHEMA t TEXT".split(), "FT.SEARCH i x".split()])
        replies = client.pipeline([each.split() for each in (
            "MULTI", "FT.ALTER i SCHEMA ADD u TEXT v TAG", "FT.EXPLAINKEY i k:1", "EXEC")])[-1]
        self.assertEqual(replies[1][5],
                         [b"t", b"indexed", b"u", b"not yet indexed", b"v", b"missing"])
        self.assertEqual(client.call("FT.SEARCH", "i", "@u:y", "LIMIT", 0, 0), [1000])
        self.assertEqual(explain(client, "k:1")[2][b"u"], b"indexed")

    def test_each_field_has_its_state(self):
        client = self.start_server().client(protocol=3)
        client.call(*"FT.CREATE i SCHEMA a TEXT b NUMERIC c TAG d GEO e TAG f TAG NOINDEX SORTABLE"
                    .split())
        client.call("HSET", "k", "a", "lamp", "b", "", "d", "here", "e", "", "f", "x")
        self.assertEqual(explain(client, "k")[2], {
            b"a": b"indexed", b"b": b"left out: Field 'b' is not a number", b"c": b"missing",
            b"d": b"left out: Field 'd' is no longitude and latitude on the map",
            b"e": b"not searchable: the value is empty, and the field lacks INDEXEMPTY",
            b"f": b"not searchable: the field has NOINDEX"})
        self.assertEqual(failures(client), (1, "k"))

    def test_a_user_needs_the_rights_to_the_key_and_to_the_index(self):
        server = self.start_server()
        server.call(*"FT.CREATE i PREFIX 1 k: SCHEMA t TEXT".split())
        for rule, key, is_allowed in (("%R~k:*", "k:1", True), ("%R~k:*", "secret", False),
                                      ("~k:1", "k:1", False), ("%W~k:*", "k:1", False)):
            server.call("ACL", "SETUSER", "u", "reset", "on", "nopass", "+@all", rule)
            reply = server.client(user="u", password="x").ask("FT.EXPLAINKEY", "i", key)
            self.assertEqual("NOPERM" not in str(reply), is_allowed, (rule, key))

    def test_a_cluster_routes_it_by_its_key(self):
        cluster = proxies.start_cluster(3, 1)
        self.addCleanup(cluster.cleanup)
        keys = ["k:%d" % i for i in range(10)]
        for database in proxies.ORDINARY, proxies.SPLIT, proxies.PINNED:
            client = proxies.connect(cluster.nodes[1], database)
            client.call(*"FT.CREATE i PREFIX 1 k: SCHEMA n NUMERIC".split())
            client.pipeline([("HSET", key, "n", 1) for key in keys])
            self.assertEqual({explain(client, key)[0] for key in keys}, {"indexed"})
        for key in keys:
            answers = sorted(str(node.client().ask("FT.EXPLAINKEY", "i", key))[:5]
                             for node in cluster.nodes)
            self.assertEqual(answers, ["MOVED", "MOVED", "[b'st"])


if __name__ == "__main__":
    eirtest.main()
