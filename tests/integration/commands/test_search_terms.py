"""Tests fuzzy terms, patterns, slop, languages, missing fields, places and FILTER as clients see
them. tests/unit/search/test_scan.c compares most of these with a model."""
import eirtest
import proxies

CREATE = ("FT.CREATE", "i", "PREFIX", 1, "k:", "FILTER", "@state != 'hidden'", "LANGUAGE_FIELD",
          "lang", *"SCHEMA t TEXT INDEXEMPTY g TAG INDEXMISSING at GEO".split())
DOCUMENTS = {
    "k:1": ("t", "fresh bread and strong coffee", "g", "bakery", "at", "2.3522,48.8566"),
    "k:2": ("t", "bread of the day, fresh", "g", "market", "at", "2.1301 48.8014"),
    "k:3": ("t", "schöne Gärten, Häuser", "lang", "german", "at", "179.99,-16.8"),
    "k:4": ("t", "", "g", "bar", "at", "-179.99,-16.8"),
    "k:5": ("t", "fresh bread", "state", "hidden"),
    "k:6": ("t", "fresh bread", "at", "somewhere"),
}
# Each query has the numbers of the keys that it finds.
QUERIES = {
    ("*",): "12346",
    ("%cofee%",): "1",
    ("%garten%",): "3",
    ("*ron*",): "1",
    ("w'g?rt*'",): "3",
    ("@g:{w'ba*r*'}",): "14",
    ("w'?*'",): "1236",
    ("bread fresh", "SLOP", 0): "16",
    ("bread fresh", "SLOP", 1): "126",
    ("(bread fresh)=>{$inorder: true}",): "2",
    ("garten",): "3",
    ("häusern",): "",
    ("häusern", "LANGUAGE", "german"): "3",
    ("breads",): "126",
    ("breads", "VERBATIM"): "",
    ("ismissing(@g)",): "36",
    ('@t:""',): "4",
    ("@at:[2.35 48.85 5 km]",): "1",
    ("@at:[180 -16.8 1 mi]",): "34",
    ("bread", "GEOFILTER", "at", 2.13, 48.8, 500, "m"): "2",
}


def fill(client):
    client.call(*CREATE)
    client.pipeline([("HSET", key, *fields) for key, fields in DOCUMENTS.items()])


def found(client, *query):
    _, *keys = client.call("FT.SEARCH", "i", *query, "NOCONTENT")
    return "".join(sorted(key.decode()[2:] for key in keys))


class Terms(eirtest.TestCase):
    def check(self, client):
        self.assertEqual({query: found(client, *query) for query in QUERIES}, QUERIES)

    def test_each_form_finds_its_keys_also_after_a_reload(self):
        server = self.start_server()
        fill(server.client())
        self.check(server)
        server.call("DEBUG", "RELOAD")
        self.check(server)

    def test_three_shards_find_the_same(self):
        cluster = proxies.start_cluster(3, 1)
        self.addCleanup(cluster.cleanup)
        fill(proxies.connect(cluster.nodes[0]))
        self.check(cluster.nodes[1])

    def test_a_key_follows_its_language_and_its_filter(self):
        client = self.start_server().client()
        fill(client)
        client.pipeline([("HDEL", "k:3", "lang"), ("HDEL", "k:5", "state"),
                         ("HSET", "k:1", "state", "hidden")])
        self.assertEqual(found(client, "häusern", "LANGUAGE", "german"), "")
        self.assertEqual(found(client, "bread"), "256")
        client.call("FT.DROPINDEX", "i", "DD")
        self.assertEqual(sorted(client.call("KEYS", "*")), [b"k:1"])

    def test_a_word_on_which_the_stemmer_fails_is_found_as_it_is_written(self):
        word = "ίσαίσα"  # libstemmer 2.2 returns NULL for it
        client = self.start_server().client()
        client.call("FT.CREATE", "i", "LANGUAGE", "greek", "SCHEMA", "t", "TEXT")
        client.pipeline([("HSET", "k:1", "t", word), ("HSET", "k:2", "t", word + " άνθρωποι")])
        self.assertEqual((found(client, word), found(client, "άνθρωπος")), ("12", "2"))
        client.call("DEL", "k:1")
        self.assertEqual(found(client, word), "2")

    def test_explain_shows_a_circle_in_meters(self):
        client = self.start_server().client()
        client.call(*CREATE)
        self.assertEqual(client.call("FT.EXPLAINCLI", "i", "@at:[1 -2.5 3 km] ismissing(@g)"),
                         [b"INTERSECT {", b"  @at:[1 -2.5 3000 m]", b"  ismissing(@g)", b"}"])

    def test_a_language_field_changes_no_score(self):
        client = self.start_server().client()
        client.call("FT.CREATE", "plain", "SCHEMA", "t", "TEXT")
        client.call("FT.CREATE", "other", "LANGUAGE_FIELD", "l", "SCHEMA", "t", "TEXT",
                    "g", "TAG", "INDEXMISSING")
        texts = ("run running runs", "runs far away", "run", "far")
        client.pipeline([("HSET", key, "t", text) for key, text in enumerate(texts)])
        for scorer in "TFIDF", "BM25STD":
            query = ("running ~far", "WITHSCORES", "SCORER", scorer)
            wanted = client.call("FT.SEARCH", "plain", *query)
            self.assertEqual((wanted[0], client.call("FT.SEARCH", "other", *query)), (3, wanted))

    def test_slops_within_slops_count_as_expansions(self):
        client = self.start_server().client()
        client.call("FT.CREATE", "i", "SCHEMA", "t", "TEXT")
        client.call("HSET", "k:1", "t", "x")
        query = "(x " * 200 + "x " * 600 + ")" * 200
        self.assertEqual(found(client, query), "1")
        self.assertIn("expand to more than", str(client.ask("FT.SEARCH", "i", query, "SLOP", 1)))


if __name__ == "__main__":
    eirtest.main()
