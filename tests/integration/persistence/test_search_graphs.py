"""Tests the graphs of HNSW fields across restarts, and their cache file."""
import math
import pathlib
import struct

import eirtest
from eirtest import wait_until
from formats import graph_vectors
from formats.graph_vectors import CREATE, SAVING, Vectors, figure, unlinked_count, wait_built

COUNT = 2000


def cache_file(node):
    return pathlib.Path(node.folder, "dump.rdb.graphs")


class Case(eirtest.TestCase):
    def start_filled(self, vectors, **options):
        node = self.start_server(**options)
        node.client().pipeline([CREATE, *vectors.writes(range(COUNT))])
        wait_built([node])
        return node

    def start_again(self, node, vectors):
        """Returns the number of vectors that have got their nodes from the file."""
        node.start()
        vectors.check(node)
        wait_built([node])
        vectors.check(node, [node])
        return figure(node, "graph_cached_vectors")


class Restarts(Case):
    def test_a_clean_stop_keeps_the_graph(self):
        vectors = Vectors()
        node = self.start_filled(vectors, **SAVING)
        vectors.check(node, [node])
        self.assertEqual(figure(node, "graph_cached_vectors"), 0)
        for _ in range(2):
            self.assertEqual(node.stop(), 0)
            self.assertEqual(self.start_again(node, vectors), COUNT)
            self.assertEqual(figure(node, "graph_nodes"), COUNT)

    def test_a_kill_keeps_the_graph_of_a_server_with_an_aof(self):
        vectors = Vectors()
        node = self.start_filled(vectors, appendonly="yes")
        node.kill()
        self.assertEqual(self.start_again(node, vectors), COUNT)


class CacheFile(Case):
    def test_an_old_file_serves_the_vectors_that_are_left(self):
        vectors = Vectors()
        node = self.start_filled(vectors, **SAVING)
        old = cache_file(node).read_bytes()
        node.client().pipeline([*vectors.deletions(range(200)), *vectors.writes(range(200, 500)),
                                *vectors.writes(range(COUNT, COUNT + 200))])
        node.stop()
        cache_file(node).write_bytes(old)
        self.assertEqual(self.start_again(node, vectors), COUNT - 500)

    def test_a_file_that_is_newer_than_the_keys_brings_no_vector_back(self):
        vectors = Vectors()
        node = self.start_filled(vectors, **SAVING)
        node.call("SAVE")
        saved, old = dict(vectors.stored), cache_file(node).read_bytes()
        node.client().pipeline(vectors.writes(range(COUNT - 500, COUNT + 1000)))
        wait_built([node])
        self.assertNotEqual(cache_file(node).read_bytes(), old)
        node.kill()
        vectors.stored = saved
        self.start_again(node, vectors)

    def check_ignored(self, damages):
        vectors = Vectors()
        node = self.start_filled(vectors, **SAVING)
        for name, damage in damages.items():
            with self.subTest(name):
                node.stop()
                damage(cache_file(node), cache_file(node).read_bytes())
                self.assertEqual(self.start_again(node, vectors), 0)
        # The node has replaced the useless file.
        node.stop()
        self.assertEqual(self.start_again(node, vectors), COUNT)

    def test_a_missing_or_torn_file_is_ignored(self):
        self.check_ignored({"missing": lambda path, _: path.unlink(),
                            "torn": lambda path, good: path.write_bytes(good[:len(good) // 2])})

    @eirtest.long
    def test_a_file_with_other_bytes_is_ignored(self):
        self.check_ignored({
            "empty": lambda path, _: path.write_bytes(b""),
            "a hole": lambda path, good: path.write_bytes(good[:8192] + bytes(4096) + good[12288:]),
            "a wrong bit": lambda path, good: path.write_bytes(
                good[:9999] + bytes([good[9999] ^ 1]) + good[10000:]),
            "a snapshot": lambda path, _: path.write_bytes(path.with_suffix("").read_bytes())})

    def test_the_file_of_another_node_is_ignored(self):
        # It has the same index and the same keys, with other vectors.
        foreign = cache_file(self.start_filled(Vectors(seed=2), **SAVING)).read_bytes()
        self.check_ignored({"foreign": lambda path, _: path.write_bytes(foreign)})

    def test_an_index_may_change_while_the_file_is_read(self):
        vectors = Vectors()
        node = self.start_filled(vectors, **SAVING)
        client = node.client()
        client.call("FT.ALTER", "i", "SCHEMA", "ADD", "n", "NUMERIC")
        self.assertEqual(figure(node, "graph_nodes"), COUNT, "FT.ALTER keeps the graph")
        client.pipeline([("FT.DROPINDEX", "i"), CREATE])
        wait_built([node])
        self.assertEqual(figure(node, "graph_cached_vectors"), COUNT)
        for number in range(30):
            client.pipeline([("FT.DROPINDEX", "i"), CREATE])
            client.pipeline(vectors.writes([number]))
        wait_built([node])
        vectors.check(node, [node])


class Building(Case):
    def test_info_counts_the_vectors_that_queries_scan(self):
        vectors, node = Vectors(), self.start_server()
        node.client().pipeline([CREATE, *vectors.writes(range(500))])
        vectors.check(node)
        self.assertEqual((unlinked_count(node), figure(node, "vectors_unlinked")), (500, 500))
        for name in "graph_nodes", "graph_searches", "graph_work_pending":
            self.assertEqual(figure(node, name), 0, name)
        node.client().pipeline(vectors.writes(range(500, COUNT)))
        wait_built([node])
        vectors.check(node, [node])
        self.assertEqual((unlinked_count(node), figure(node, "graph_nodes")), (0, COUNT))
        node.call("FT.DROPINDEX", "i")
        self.assertEqual(figure(node, "graph_nodes"), 0)
        self.assertGreater(figure(node, "graph_searches"), 0)

    def test_vectors_of_integers_have_graphs_and_exact_distances(self):
        for kind, form, middle in ("INT8", "b", 0), ("UINT8", "B", 128):
            vectors, client = Vectors(), (node := self.start_server()).client()
            rows = [[min(max(round(30 * x), -128), 127) + middle for x in vectors.draw()]
                    for _ in range(COUNT + 20)]
            blobs = [struct.pack("%d%s" % (len(row), form), *row) for row in rows]
            client.call("FT.CREATE", "i", "SCHEMA", "v", "VECTOR", "HNSW", 6, "TYPE", kind,
                        "DIM", len(rows[0]), "DISTANCE_METRIC", "L2")
            client.pipeline([("HSET", key, "v", blob) for key, blob in enumerate(blobs[:COUNT])])
            wait_built([node])
            found = 0
            for query, blob in zip(rows[COUNT:], blobs[COUNT:]):
                truth = [round(math.dist(query, row) ** 2) for row in rows[:COUNT]]
                reply = client.call("FT.SEARCH", "i",
                                    "*=>[KNN 10 @v $v HYBRID_POLICY BATCHES AS d]",
                                    "PARAMS", 2, "v", blob, "RETURN", 1, "d")
                for key, (_, distance) in zip(reply[1::2], reply[2::2]):
                    self.assertEqual(int(distance), truth[int(key)])
                    found += int(distance) <= sorted(truth)[9]
            self.assertGreaterEqual(found, 190)
            self.assertEqual(figure(node, "graph_searches"), 20)

    def test_work_is_pending_while_keys_wait_for_the_index(self):
        vectors, node = Vectors(), self.start_server()
        client = node.client()
        writes, info = vectors.writes(range(COUNT)), ("INFO", "search")
        backfill, stale_keys = [*writes, CREATE], vectors.writes(range(COUNT))
        for commands in backfill, stale_keys:
            replies = client.pipeline([("MULTI",), *commands, info, ("EXEC",)])
            self.assertIn(b"eir_search_graph_work_pending:1", replies[-1][-1])
            wait_built([node])

    def test_queries_snapshots_and_a_shutdown_do_not_wait_for_the_graphs(self):
        vectors, node = Vectors(), self.start_server(**SAVING)
        node.client().pipeline([graph_vectors.CREATE_SLOW, *vectors.writes(range(COUNT))])
        wait_until(lambda: figure(node, "graph_nodes") > 0)
        vectors.check(node)
        node.call("BGSAVE")
        wait_until(lambda: node.client().info("persistence")["rdb_changes_since_last_save"] == "0")
        self.assertGreater(unlinked_count(node), 0)
        self.assertEqual(figure(node, "graph_work_pending"), 1)
        self.assertEqual(node.stop(), 0)  # gives up long before the graphs could be complete
        vectors.check(node.start())


if __name__ == "__main__":
    eirtest.main()
