"""Tests what a search of a graph finds at default settings."""
import heapq
import math
import random
import struct

import eirtest
from formats.graph_vectors import figure, wait_built


def packed(vector):
    return struct.pack("<%df" % len(vector), *vector)


class Defaults(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.start_server()
        self.client = self.server.client()
        self.chance = random.Random(1)

    def draw(self, dimension):
        return [self.chance.gauss(0, 1) for _ in range(dimension)]

    def load(self, vectors, fields, metric="L2"):
        """Each field has a name and its further options."""
        schema = [word for name, options in fields.items() for word in (
            "v", "AS", name, "VECTOR", "HNSW", 6 + len(options), "TYPE", "FLOAT32",
            "DIM", len(vectors[0]), "DISTANCE_METRIC", metric, *options)]
        self.client.call("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC", *schema)
        self.client.pipeline([("HSET", i, "n", i % 2, "v", packed(vector))
                              for i, vector in enumerate(vectors)])
        wait_built([self.server])

    def search(self, query, vectors, count):
        """The graph must answer, and not a scan."""
        before = figure(self.server, "graph_searches")
        replies = self.client.pipeline([
            ("FT.SEARCH", "i", query, "NOCONTENT", "LIMIT", 0, count, "DIALECT", 2,
             "PARAMS", 2, "q", packed(vector)) for vector in vectors])
        self.assertGreaterEqual(figure(self.server, "graph_searches") - before, len(vectors))
        return [set(map(int, reply[1:])) for reply in replies]

    def test_the_default_width_finds_the_nearest_unless_a_user_has_chosen_another(self):
        # Without clusters, so many dimensions are about as hard as embeddings of texts.
        stored, queries = ([self.draw(20) for _ in range(count)] for count in (4000, 100))
        self.load(stored, {"plain": (), "usual": ("EF_RUNTIME", 10), "narrow": ("EF_RUNTIME", 9)})
        ranks = [heapq.nsmallest(400, range(len(stored)), key=lambda i: math.dist(stored[i], query))
                 for query in queries]

        def recall(field, k, options="", step=1):
            query = "%s=>[KNN %d @%s $q HYBRID_POLICY BATCHES %s]" % (
                "*" if step == 1 else "@n:[0 0]", k, field, options)
            return sum(len(found.intersection([i for i in rank if i % step == 0][:k]))
                       for found, rank in zip(self.search(query, queries, k), ranks)) / (100 * k)
        for k in 1, 10, 100:
            for step in 1, 2:
                self.assertGreaterEqual(recall("plain", k, step=step), 0.95, (k, step))
        self.assertGreaterEqual(recall("usual", 10), 0.95)
        self.assertLess(recall("plain", 10, "EF_RUNTIME 10"), 0.9)
        self.assertLess(recall("narrow", 10), 0.9)
        plain, usual = ([reply[3] for reply in self.client.pipeline([
            ("FT.HYBRID", "i", "SEARCH", "x", "VSIM", "@plain", packed(query), *method.split(),
             "FILTER", 3, "*", "POLICY", "BATCHES") for query in queries])]
            for method in ("", "KNN 4 K 10 EF_RUNTIME 10"))
        self.assertEqual(usual, plain)

    def test_a_vector_that_is_near_to_all_cuts_none_off(self):
        for metric, hub in ("L2", [0] * 100), ("IP", [10] + [0] * 99):
            self.client.call("FLUSHALL")
            drawn = [[3, *self.draw(99)] for _ in range(3000)]
            stored = [hub, *([x / math.hypot(*one) for x in one] for one in drawn)]
            self.load(stored, {"plain": ()}, metric)
            found = self.search("*=>[KNN 2 @plain $q EF_RUNTIME 200 HYBRID_POLICY BATCHES]",
                                stored[1::15], 2)
            self.assertEqual([i for i, keys in enumerate(found) if keys != {0, 1 + 15 * i}], [],
                             metric)

    def test_dozens_of_such_vectors_cut_none_off(self):
        for metric, length in ("L2", 0.01), ("IP", 10):
            self.client.call("FLUSHALL")
            drawn = [[3, *self.draw(99)] for _ in range(3050)]
            stored = [[x * (length if i < 50 else 1) / math.hypot(*one) for x in one]
                      for i, one in enumerate(drawn)]
            self.load(stored, {"plain": ()}, metric)
            found = self.search("*=>[KNN 51 @plain $q EF_RUNTIME 300 HYBRID_POLICY BATCHES]",
                                stored[50::15], 51)
            self.assertEqual([i for i, keys in enumerate(found) if 50 + 15 * i not in keys], [],
                             metric)

    def test_doubles_whose_products_exceed_floats_are_scanned(self):
        stored = [[1e20 * x for x in self.draw(8)] for _ in range(3000)]
        self.client.call(*"FT.CREATE i SCHEMA v VECTOR HNSW 6 TYPE FLOAT64 DIM 8 "
                         "DISTANCE_METRIC IP".split())
        self.client.pipeline([("HSET", i, "v", struct.pack("<8d", *vector))
                              for i, vector in enumerate(stored)])
        wait_built([self.server])
        for query in stored[::300]:
            graph, scan = (self.client.call(
                "FT.SEARCH", "i", "*=>[KNN 10 @v $q HYBRID_POLICY %s]" % policy, "NOCONTENT",
                "DIALECT", 2, "PARAMS", 2, "q", struct.pack("<8d", *query))
                for policy in ("BATCHES", "ADHOC_BF"))
            self.assertEqual(graph, scan)

    def test_a_stored_vector_finds_its_group_within_a_radius(self):
        stored = [[mean + self.chance.gauss(0, 0.05) for mean in center]
                  for center in [self.draw(64) for _ in range(400)] for _ in range(30)]
        self.load(stored, {"plain": ()})
        found = self.search("@plain:[VECTOR_RANGE 2 $q]", stored[::10], 100)
        self.assertEqual([i for i, keys in enumerate(found)
                          if keys != set(range(i // 3 * 30, i // 3 * 30 + 30))], [])
        self.assertEqual(self.search("@plain:[VECTOR_RANGE 2 $q]", [self.draw(64)], 100), [set()])


if __name__ == "__main__":
    eirtest.main()
