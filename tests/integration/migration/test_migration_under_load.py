#!/usr/bin/env python3
"""Slot migration while client libraries write, and while nodes are killed."""
import json
import os

import eirtest
from clients.node_libraries import NodeProcess, modules
from clients.python_library import LibraryWriter, redis
from eirtest import wait_until
from migration_kills import moves_with_kills
from slot_moves import BY_KEYS, move, reshard


class UnderLoad(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster(form="commands", repl_diskless_sync_delay=0)

    def test_nothing_confirmed_is_lost_by_kills_between_moves(self):
        counts = moves_with_kills(self.cluster, rounds=1, is_within=False, seed=1)
        self.assertEqual((counts["missing"], counts["doubled"]), (0, 0))

    def test_libraries_see_no_error(self):
        if redis is None or modules() is None:
            self.skipTest("skipped: python3-redis or npm is missing")
        one, two = self.cluster.nodes[:2]
        new = self.start_server(**self.cluster.options, cluster_allow_replica_migration="no")
        new.call("CLUSTER", "MEET", "127.0.0.1", one.port)
        self.cluster.nodes.append(new)
        wait_until(lambda: all(new.call("CLUSTER", "MYID") in node.call("CLUSTER", "NODES")
                               for node in self.cluster.nodes))
        self.cluster.wait_ok()
        keys = [eirtest.key_in_slot(slot) + str(n) for slot in range(5) for n in range(100)]
        path = os.path.join(one.folder, "keys.json")
        with open(path, "w", encoding="ascii") as file:
            json.dump(keys, file)
        node = NodeProcess("ioredis", modules(), path, [one.port])
        self.addCleanup(node.cleanup)
        node.expect("filled")
        python = LibraryWriter(redis.cluster.RedisCluster("127.0.0.1", one.port),
                               eirtest.key_in_slot(2) + "library")
        self.addCleanup(python.ends.set)
        python.start()

        for step in (lambda: move(one, two, 0, 999), lambda: move(two, new, 0, 999),
                     lambda: move(new, one, 0, 999),
                     lambda: reshard(eirtest.eir_cli(), one, two, 5, *BY_KEYS),
                     lambda: reshard(eirtest.eir_cli(), two, one, 5, *BY_KEYS)):
            step()
            wanted = python.count + 50
            wait_until(lambda: python.count >= wanted)
            node.wait_progress(50)
            self.cluster.wait_ok()
        python.ends.set()
        python.join()
        node.end()
        node.expect("lost 0")
        self.assertEqual((node.lines, python.errors), (["filled", "lost 0"], []))
        for key, number in python.acknowledged.items():
            self.assertEqual(int(one.call("GET", key)), number)


if __name__ == "__main__":
    eirtest.main()
