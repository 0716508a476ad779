"""Tests that a query finds what a person has typed, and that no filter vanishes or widens.
tests/unit/search/test_request.c has the trees of these forms."""
import random
import struct

import eirtest
from resp_client import ReplyError

VECTOR = struct.pack("<f", 1)
CREATE = ("FT.CREATE i PREFIX 1 k: SCHEMA t TEXT dept TEXT name TEXT NOSTEM g TAG meta.n NUMERIC "
          "v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2").split()
DOCUMENTS = {
    "1": ("t", "Fast Wi-Fi for Node.js 3.0", "dept", "IT", "g", "memories/alice", "meta.n", 1),
    "2": ("t", "fi fast, wi the fiber 0.3", "dept", "HR", "g", "memories alice", "meta.n", 2),
    "3": ("t", "The Lord of the Rings", "dept", "will", "name", "Williams", "g", "eve@example.org"),
    "4": ("t", "l’installation 東京都庁", "dept", "bob", "name", "William", "g", "a  b"),
}
# Each query and typed text have the keys that they find.
TYPED = {
    ("$q", "node.js, FAST"): "1",
    ("$q", "wi-fi"): "1",
    ("$q", "wi fi"): "12",
    ("$q", "3.0"): "1",
    ("$q", "“Installation”\u00a0京都"): "4",
    ("$q", "京東"): "",
    ("$q", "lord | fast"): "",
    ("$q", "(lord) -ring*"): "3",
    ("$q", "of the"): "",
    ("$q", "?!"): "",
    ("$q", ""): "",
    ("$q", "Williams"): "3",
    ("$q*", "lord of th"): "3",
    ("$q*", "lord of the"): "3",
    ("$q*", "the lords"): "3",
    ("$q*", "lord a"): "3",
    ("%$q%", "lrod ringing"): "3",
    ('"$q"', "lord of the rings"): "3",
    ('"$q"', "lord rings"): "",
    ("@meta.n:[1 2] $q", "?!"): "",
    ("@g:{$q}", " memories alice "): "2",
    ("$q*", "wi-f"): "1",
    ("$q*", "wi f"): "12",
    ("$q*", "lor rings"): "",
    ("%$q%", "teh lrod of rigns"): "3",
    ("%$q%", "nod.js"): "1",
    ("$q=>{$operator: or}", "the lord wi-fi 京都市"): "134",
    ("$q*=>{$operator: or}", "lord fib"): "23",
    ("@meta.n:[2 2] $q=>{$operator: or}", "lord fast"): "2",
    ("@dept:$q", "it"): "1",
    ("-@dept:$q", "it"): "234",
    ("fast @dept:$q", "?!"): "",
    ("fast @dept:$q", ""): "",
    ("@g:{$q}", ""): "",
}
FILTERS = {
    '@dept:("IT") fast DIALECT 2': "1",
    "(@dept:(will)) (@g:{eve@example.org})": "3",
    "(@dept:(will)) (@g:{a  b})": "",
    "fast -@dept:it": "2",
    '"lord of the rings"': "3",
    '"lord rings"': "",
    '"lord of a rings"': "",
    "@t:fast hr": "",
    "@dept:it|fast": "1",
    "@g:{memories/al*}": "1",
    "@g:({a  b}|{memories alice})": "24",
    "@g:{a b}": "",
    "wi\\-fi 3.0": "1",
    "fast>node": "1",
    "@t:Wi-Fi": "1",
    "-(@t:Wi-Fi)": "234",
    '"rings will"': "",
    "@t:fast AND @meta.n:[2 2]": "2",
    "@t:(fast) AND @meta.n:[2 2] DIALECT 1": "2",
    "-@t:'lord rings'": "124",
    "@dept:OR @meta.n:[1 2]": "",
}


class Meaning(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.client = self.start_server().client()
        self.client.call(*CREATE)

    def fill(self, documents):
        self.client.pipeline([("HSET", f"k:{key}", "v", VECTOR, *fields)
                              for key, fields in documents.items()])

    def found(self, *query):
        reply = self.client.ask("FT.SEARCH", "i", *query, "NOCONTENT", "LIMIT", 0, 100)
        if isinstance(reply, ReplyError):
            return reply
        return "".join(sorted(key.decode()[2:] for key in reply[1:]))

    def test_typed_text_is_one_parameter_also_before_knn(self):
        self.fill(DOCUMENTS)
        for form in "%s", "(%s)=>[KNN 9 @v $v]":
            found = {(query, text): self.found(form % query, "PARAMS", 4, "q", text, "v", VECTOR)
                     for query, text in TYPED}
            self.assertEqual(found, TYPED)

    def test_a_filter_neither_vanishes_nor_widens(self):
        self.fill(DOCUMENTS)
        for line, keys in FILTERS.items():
            query, _, dialect = line.partition(" DIALECT ")
            options = ("DIALECT", dialect) if dialect else ()
            self.assertEqual(self.found(query, *options), keys, line)

    def test_what_would_ask_another_question_is_refused(self):
        for query, why in (("-@dept:hr fast", "Ambiguous"), ("~@dept:hr fast", "Ambiguous"),
                           ("@g:{x} OR @g:{y}", "for OR"), ("@t:fast OR (@g:{y})", "for OR"),
                           ("@g:{x} AND NOT @dept:hr", "for NOT"), ("!@g:{x}", "for NOT"),
                           ("!(@g:{x})", "for NOT"), ("\u2212@g:{x}", "for NOT"),
                           ("fast \u2013(@g:{x})", "for NOT")):
            self.assertIn(why, str(self.found(query)), query)

    def test_a_word_ranks_above_its_rarer_forms(self):
        words = ["gaming", "games"] + ["game"] * 5 + ["book", "other"] + ["books"] * 5
        self.fill({"%02d" % n: ("t", word) for n, word in enumerate(words)})
        for word, count in ("game", 7), ("books", 6):
            reply = self.client.call("FT.SEARCH", "i", word, "RETURN", 1, "t", "LIMIT", 0, 5)
            self.assertEqual((reply[0], reply[2::2]), (count, [[b"t", word.encode()]] * 5))

    def test_and_between_clauses_is_no_word_although_it_is_no_stop_word(self):
        self.client.call("FT.DROPINDEX", "i")
        self.client.call(*CREATE[:2], "STOPWORDS", 0, *CREATE[2:])
        self.fill({"1": ("t", "fox", "g", "x"), "2": ("t", "fox and hen", "g", "x")})
        for query, keys in (("(@t:(fox) AND @g:{x})", "12"), ("fox and @g:{x}", "2"), ("AND", "2"),
                            ("fox AND", "2"), ("fox -AND @g:{x}", "1"), ("@t:(fox AND fox)", "2")):
            self.assertEqual(self.found(query, "DIALECT", 2), keys, query)

    def test_the_configured_dialect_holds_for_aggregations_too(self):
        self.fill(DOCUMENTS)
        for dialect, count in (0, None), (1, 3), (2, 1):
            self.client.call("CONFIG", "SET", "search-default-dialect", dialect)
            for command in "FT.SEARCH", "FT.AGGREGATE":
                reply = self.client.ask(command, "i", "-fiber fast")
                if count is None:
                    self.assertRegex(str(reply), "Add DIALECT .* or set search-default-dialect")
                else:
                    self.assertEqual(reply[0], count)

    def test_a_query_without_a_dialect_is_read_as_in_dialect_1_or_refused(self):
        chance = random.Random(1)
        self.fill({f"{n};": ("t", chance.choice(("x", "y", "x y", "z")),
                             "dept", chance.choice("xyz"), "g", chance.choice("xy"))
                   for n in range(60)})

        def operand(depth):
            count = chance.choice((0, 0, 1, 2))
            signs = "".join(chance.choices(("-", "~", "@t:", "@dept:"), k=count))
            if depth > 0 and chance.random() < 0.3:
                return f"{signs}({expression(depth - 1)})"
            return signs + chance.choice(("x", "y", "z*", "the", '"x y"', "%x%", "@g:{x}"))

        def expression(depth):
            return operand(depth) + "".join(chance.choice((" ", " ", " | ")) + operand(depth)
                                            for _ in range(chance.randrange(3)))

        counts = {True: 0, False: 0}
        for _ in range(2000):
            query = expression(2)
            found = self.found(query)
            is_refused = isinstance(found, ReplyError)
            counts[is_refused] += 1
            if is_refused:
                self.assertRegex(str(found), "^Ambiguous|^A negated clause has no field"
                                             "|a TEXT field has no word", query)
            else:
                self.assertEqual(found, self.found(query, "DIALECT", 1), query)
        self.assertGreater(min(counts.values()), 400)

    def test_the_log_says_what_loading_redisearch_changes(self):
        server = self.start_server(words=["--port", "{port}", "--save", "",
                                          "--loadmodule", "/opt/redisearch.so"])
        self.assertRegex(server.log(),
                         "redisearch.so.* applies only in part: .*search-default-dialect")


if __name__ == "__main__":
    eirtest.main()
