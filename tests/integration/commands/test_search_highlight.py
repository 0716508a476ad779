"""Tests HIGHLIGHT and SUMMARIZE of FT.SEARCH."""
import json

import eirtest
import proxies
from formats.search_replies import as_map

CREATE = "FT.CREATE i SCHEMA t TEXT raw AS u TEXT NOSTEM g TAG".split()
MARK = ("HIGHLIGHT", "TAGS", "[", "]")
COUNTED = " ".join("w%d" % i for i in range(100))


class Highlight(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.client = self.start_server().client()
        self.client.call(*CREATE)

    def shown(self, text, query, *options):
        self.client.call("HSET", "k", "t", text)
        return self.client.call("FT.SEARCH", "i", query, *options, "RETURN", 1, "t")[2][1].decode()

    def test_each_kind_of_term_marks_its_words(self):
        text = " The Fox, foxes & a\\-b run;\nÉTÉ running. "
        for query, wanted in (
                ("fox", ["Fox", "foxes"]), ("runs", ["run", "running"]), ("été", ["ÉTÉ"]),
                ("a\\-b", ["a", "b"]), ("fo* *ing", ["Fox", "foxes", "running"]),
                ("%fax%", ["Fox"]), ("w'r?n'", ["run"]),
                ('"the fox foxes"', ["The", "Fox", "foxes"]),
                ("été | -fox", ["ÉTÉ"]), ("-(-été)", ["ÉTÉ"]), ("~été", ["ÉTÉ"]),
                ("été | @u:fox", ["ÉTÉ"]), ("*", [])):
            shown = self.shown(text, query, *MARK)
            self.assertEqual([part.partition("]")[0] for part in shown.split("[")[1:]], wanted)
            self.assertEqual(shown.replace("[", "").replace("]", ""), text)
        self.assertEqual(self.shown("fox foxes", "foxes", "VERBATIM", "HIGHLIGHT"),
                         "fox <b>foxes</b>")

    def test_only_the_chosen_text_fields_change(self):
        self.client.call("HSET", "k", "t", "fox", "raw", "fox foxes", "g", "fox", "other", "fox")

        def row(*options):
            return as_map(self.client.call("FT.SEARCH", "i", "fox", *options)[2])
        plain = row()
        self.assertEqual(row(*MARK), {**plain, b"t": b"[fox]", b"raw": b"[fox] foxes"})
        self.assertEqual(row("HIGHLIGHT", "FIELDS", 1, "t", "SUMMARIZE", "FIELDS", 1, "u"),
                         {**plain, b"t": b"<b>fox</b>", b"raw": b"fox foxes... "})
        self.assertEqual(row(*MARK, "RETURN", 5, "u", "AS", "x", "raw", "g"),
                         {b"x": b"[fox] foxes", b"raw": b"[fox] foxes", b"g": b"fox"})
        for name in "g", "other":
            self.assertIn("no TEXT field", str(
                self.client.ask("FT.SEARCH", "i", "fox", "SUMMARIZE", "FIELDS", 1, name)))

    def test_each_document_has_the_stems_of_its_language(self):
        self.client.call(*"FT.CREATE l LANGUAGE_FIELD lang SCHEMA t TEXT".split())
        self.client.call("HSET", "a", "t", "katzen running", "lang", "german")
        self.client.call("HSET", "b", "t", "katzen running")
        reply = self.client.call("FT.SEARCH", "l", "katz|run", *MARK, "RETURN", 1, "t")
        self.assertEqual(as_map(reply[1:]),
                         {b"a": [b"t", b"[katzen] running"], b"b": [b"t", b"katzen [running]"]})

    def test_a_summary_has_the_best_fragments_in_their_order(self):
        for query, options, wanted in (
                ("w50", ["LEN", 3], "w49 w50 w51/"),
                ("w0|w99", ["LEN", 3], "w0 w1 w2/w97 w98 w99/"),
                ("w5|w50|w52|w70|w71", ["LEN", 3, "FRAGS", 2], "w50 w51 w52/w70 w71 w72/"),
                ("w5|w8", ["LEN", 3], "w4 w5 w6/w7 w8 w9/"), ("w9", ["LEN", 0], "w9/"),
                ("w1|w3|w5|w7", ["LEN", 1], "w1/w3/w5/"), ("w9", ["FRAGS", 0], ""),
                ("*", ["LEN", 2], "w0 w1/"), ("w9", ["LEN", 1000], COUNTED + "/")):
            self.assertEqual(self.shown(COUNTED, query, "SUMMARIZE", *options, "SEPARATOR", "/"),
                             wanted)
        self.assertEqual(len(self.shown(COUNTED, "w50", "SUMMARIZE").split()), 20)
        best = ("SUMMARIZE", "LEN", 2, "FRAGS", 1, *MARK)
        self.assertEqual(self.shown("b b x x x b,\r\n\tc.", "b c", *best), "[b], [c]... ")
        self.assertEqual(self.shown("", "*", "SUMMARIZE"), "")

    def test_json_needs_its_fields_returned(self):
        self.client.call(*"FT.CREATE j ON JSON SCHEMA $.t AS t TEXT".split())
        self.client.call("JSON.SET", "j", "$", json.dumps({"t": 'a "fox"'}))
        query = ("FT.SEARCH", "j", "fox", *MARK)
        self.assertEqual(self.client.call(*query, "RETURN", 2, "t", "$.t")[2],
                         [b"t", b'a "[fox]"', b"$.t", b'a "[fox]"'])
        for options in (), ("RETURN", 1, "t", "DIALECT", 3):
            self.assertIn("RETURN", str(self.client.ask(*query, *options)))

    @eirtest.long
    def test_the_work_has_a_limit(self):
        for text, query, tag in (("x " * 10 ** 6, "x", "["), ("x " * 10 ** 5, "x", "[" * 1000),
                                 ("y " * 10 ** 4 + "x", "x|" + "|".join(["zz*"] * 10 ** 4), "[")):
            self.client.call("HSET", "k", "t", text)
            reply = self.client.ask("FT.SEARCH", "i", query, "HIGHLIGHT", "TAGS", tag, tag)
            self.assertIn("too much text", str(reply))

    @eirtest.long
    def test_shards_mark_their_rows(self):
        cluster = proxies.start_cluster(3, 1)
        self.addCleanup(cluster.cleanup)
        client = proxies.connect(cluster.nodes[0])
        client.call(*CREATE)
        client.pipeline([("HSET", key, "t", "old red fox") for key in "abc"])
        reply = client.call("FT.SEARCH", "i", "fox", "SUMMARIZE", "LEN", 2, *MARK)
        self.assertEqual(reply[2::2], [[b"t", b"red [fox]... "]] * 3)


if __name__ == "__main__":
    eirtest.main()
