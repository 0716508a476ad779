"""A cluster node starts with a snapshot whose keys do not match its slots."""
import os
import shutil

import eirtest
from eirtest import key_slot, wait_until


class Slots(eirtest.TestCase):
    def move(self, slot, source, target):
        """Moves an empty slot with CLUSTER SETSLOT."""
        names = source.call("CLUSTER", "MYID"), target.call("CLUSTER", "MYID")
        self.assertEqual(target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", names[0]), "OK")
        self.assertEqual(source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", names[1]), "OK")
        for node in target, source:
            self.assertEqual(node.call("CLUSTER", "SETSLOT", slot, "NODE", names[1]), "OK")

    def test_keys_whose_slot_moved_away_after_the_snapshot_do_not_come_back(self):
        cluster = self.start_cluster(shards=3, replicas=0, form="commands")
        source = cluster.primary_of(key_slot("moved"))
        target = [node for node in cluster.nodes if node is not source][0]
        slot = key_slot("moved")
        source.call("SET", "moved", "old")
        near = min(eirtest.owned_slots(source.client()) - {slot})
        source.call("SET", eirtest.key_in_slot(near), "stays")
        source.call("SAVE")
        source.call("DEL", "moved")
        self.move(slot, source, target)
        source.kill()
        source.start()
        cluster.wait_ok()
        self.assertEqual(source.call("CLUSTER", "COUNTKEYSINSLOT", slot), 0)
        self.assertEqual(source.call("DBSIZE"), 1)
        self.move(slot, target, source)
        self.assertIsNone(source.call("GET", "moved"))

    def test_keys_of_a_slot_that_is_arriving_stay(self):
        cluster = self.start_cluster(shards=3, replicas=0, form="commands")
        source = cluster.primary_of(key_slot("moved"))
        target = [node for node in cluster.nodes if node is not source][0]
        target.call("CLUSTER", "SETSLOT", key_slot("moved"), "IMPORTING", source.id)
        with target.client() as client:
            client.call("ASKING")
            client.call("SET", "moved", "here")
            client.call("SAVE")
        target.kill()
        target.start()
        cluster.wait_ok()
        self.assertEqual(target.call("CLUSTER", "COUNTKEYSINSLOT", key_slot("moved")), 1)

    def test_a_fresh_node_takes_the_slots_of_its_keys(self):
        alone = self.start_server()
        alone.call("MSET", "a", "1", "b", "2")
        alone.call("SAVE")
        node = self.new_server(cluster_enabled="yes", cluster_require_full_coverage="no")
        shutil.copy(os.path.join(alone.folder, "dump.rdb"), node.folder)
        node.start()
        wait_until(lambda: node.client().cluster_info()["cluster_state"] == "ok", 20)
        self.assertEqual(eirtest.owned_slots(node.client()), {key_slot("a"), key_slot("b")})
        self.assertEqual(node.call("GET", "a"), b"1")


if __name__ == "__main__":
    eirtest.main()
