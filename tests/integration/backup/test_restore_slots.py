"""A restore gives the shards of an empty cluster the slots with which the backup fits."""
import json
import tempfile

import eirtest
import planner
from cluster_cli import run
from resp_client import key_slot
from restores import snapshot_of

TENANT_KEYS, OTHER_KEYS = 700, 1500
TENANT_SLOT = key_slot("acme")


def restore(node, path, *words):
    return json.loads(run(eirtest.eir_cli(), "restore", node.address, path, *words,
                          options=["--json"]).out)


def key_count(cluster):
    return sum(node.call("DBSIZE") for node in cluster.primaries())


class Slots(eirtest.TestCase):
    """The backup has about 22 MB, of which one hash tag has 7 MB."""

    def setUp(self):
        super().setUp()
        source = self.start_server()
        source.call("DEBUG", "POPULATE", TENANT_KEYS, "{acme}", 10000)
        source.call("DEBUG", "POPULATE", OTHER_KEYS, "user", 10000)
        self.path = snapshot_of(source, self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, room_mb, replicas=0, **options):
        cluster = self.start_cluster(shards=3, replicas=replicas, repl_backlog_size="64kb",
                                     **options)
        for node in cluster.nodes:
            self.give_room(node, room_mb)
        return cluster

    def give_room(self, node, room_mb):
        with node.client() as client:
            client.call("CONFIG", "SET", "maxmemory",
                        int(client.info("memory")["used_memory_startup"]) + (room_mb << 20))

    def expect_restored(self, cluster, *words, planner_runs=False):
        report = restore(cluster.nodes[0], self.path, *words)
        self.assertTrue(report["ok"], report)
        self.assertEqual(report["keys"], TENANT_KEYS + OTHER_KEYS)
        if planner_runs:  # it may move slots again by now, and such a slot counts on both shards
            eirtest.wait_until(lambda: key_count(cluster) == report["keys"], 30,
                               lambda: "all keys; there are %d" % key_count(cluster))
        else:
            self.assertEqual(key_count(cluster), report["keys"])
        self.assertEqual(len(cluster.primaries()), 3)
        with cluster.client() as client:
            for index in range(0, OTHER_KEYS, 50):
                self.assertEqual(client.call("STRLEN", "user:%d" % index), 10000)
        return report["moved_slots"]

    def expect_refused(self, cluster, text, *words):
        before = planner.slots_by_node(cluster)
        self.assertIn(text, restore(cluster.nodes[0], self.path, *words)["error"])
        self.assertEqual(planner.slots_by_node(cluster), before)

    def test_slots_move_beside_the_planner_which_runs_again_afterwards(self):
        cluster = self.start(10, replicas=1, cluster_rebalance="yes")
        self.assertGreater(self.expect_restored(cluster, planner_runs=True), 0)
        self.assertEqual(planner.plan(cluster.nodes[0])["pause-seconds"], 0)

    def test_a_cache_evicts_nothing_and_an_operators_pause_stays(self):
        cluster = self.start(11, maxmemory_policy="allkeys-lru")
        planner.order(cluster.nodes[0], "PAUSE-PLAN")
        self.assertGreater(self.expect_restored(cluster), 0)
        self.assertEqual(planner.plan(cluster.nodes[0])["pause-seconds"], -1)

    def test_unequal_machines_in_classic_mode(self):
        cluster = self.start(3, form="commands")
        large = next(node for node in cluster.nodes if node != cluster.primary_of(TENANT_SLOT))
        large.call("CONFIG", "SET", "maxmemory", 0)
        self.assertGreater(self.expect_restored(cluster), 0)
        self.assertIs(cluster.primary_of(TENANT_SLOT), large)

    def test_no_slot_moves_if_that_is_not_needed_or_would_not_help(self):
        cluster = self.start(6)
        self.expect_refused(cluster, "The largest slot, %d, needs" % TENANT_SLOT)
        owner = cluster.primary_of(TENANT_SLOT)
        for node in cluster.nodes:
            self.give_room(node, 6 if node is owner else 20)
        planner.order(owner, "PIN", TENANT_SLOT, TENANT_SLOT)
        eirtest.wait_until(lambda: all(planner.plan(node)["pinned"] for node in cluster.nodes))
        self.expect_refused(cluster, "CLUSTER PIN")
        planner.order(owner, "UNPIN", TENANT_SLOT, TENANT_SLOT)
        owner.call("SET", "{acme}live", 1)
        words = "--cluster-flush", owner.client().cluster_info()["eir_cluster_id"]
        self.expect_refused(cluster, "would need about", *words)
        self.give_room(owner, 20)
        self.assertEqual(self.expect_restored(cluster, *words), 0)


if __name__ == "__main__":
    eirtest.main()
