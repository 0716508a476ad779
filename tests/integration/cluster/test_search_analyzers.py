"""Tests a cluster whose nodes have different releases of libstemmer."""
import tempfile

import eirtest
from eirtest import ReplyError, wait_until
from formats.search_replies import as_map
from formats.sharded_indexes import ask, own_names, wait_names
from hosts import preload

# No real libstemmer has this language, so the test does not depend on the machine's.
NEW = "klingon"


def create(node, name, language):
    return ask(node, "FT.CREATE", name, "LANGUAGE", language, "SCHEMA", "t", "TEXT")


def problems(node):
    found = map(as_map, as_map(node.call("CLUSTER", "HEALTH"))[b"problems"])
    return [(each[b"kind"], each[b"reason"].decode()) for each in found]


def versions(node):
    with node.client() as client:
        return {name: value for name, value in client.info("search").items()
                if name.endswith(("_version", "_digest"))}


class Stemmers(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster(shards=2, replicas=1, form="commands")
        folder = tempfile.TemporaryDirectory(prefix="eirtest-")
        self.addCleanup(folder.cleanup)
        self.library = preload.environment(folder.name, "other_stemmer")

    def restart(self, nodes, **variables):
        for node in nodes:
            node.stop()
            node.environment = {**self.library, **variables}
            node.start()
            self.cluster.wait_ok()

    def wait_problems(self, wanted):
        for node in self.cluster.nodes:
            wait_until(lambda node=node: problems(node) == wanted, 20,
                       lambda node=node: problems(node))

    def test_the_health_report_names_them_while_they_differ(self):
        nodes = self.cluster.nodes
        other = next(node for node in nodes if node not in self.cluster.primaries())
        before = versions(other)
        self.restart([other], STEMMER_ADDS=NEW)
        self.assertEqual([name for name in before if versions(other)[name] != before[name]],
                         ["eir_search_stemmer_digest"])
        self.assertRegex(before["eir_search_unicode_version"], r"^\d+\.\d+")
        self.wait_problems([])  # without an index, nothing depends on it

        self.assertEqual(create(nodes[0], "i", "french"), "OK")
        (kind, reason), = wait_until(lambda: problems(nodes[0]))
        self.assertEqual(kind, b"analyzers-differ")
        self.assertIn(":%d " % other.port, reason)
        self.wait_problems([(kind, reason)])
        self.restart([other])
        self.wait_problems([])

    def test_a_new_language_needs_every_node(self):
        nodes = self.cluster.nodes
        last = next(node for node in nodes if node not in self.cluster.primaries())
        self.restart([node for node in nodes if node is not last], STEMMER_ADDS=NEW)
        self.assertEqual(create(last, "old", "french"), "OK")
        for node in nodes:
            wait_until(lambda node=node: b"analyzers-differ" in dict(problems(node)))
        for node in nodes:
            self.assertRegex(str(create(node, "new", NEW)), "may lack this LANGUAGE|language")
        wait_names(nodes, [b"old"])
        self.restart([last], STEMMER_ADDS=NEW)
        self.wait_problems([])
        self.assertEqual(create(last, "new", NEW), "OK")
        wait_names(nodes, [b"new", b"old"])

    def test_a_shard_refuses_a_language_before_another_has_the_index(self):
        shard = self.cluster.primaries()[0]
        self.restart([*self.cluster.replicas_of(shard), shard], STEMMER_LACKS="french")
        for name in "abcd":  # their owners are on both shards
            self.assertIsInstance(create(shard, name, "french"), ReplyError)
        self.assertEqual([own_names(node) for node in self.cluster.nodes], [[]] * 4)


if __name__ == "__main__":
    eirtest.main()
