#!/usr/bin/env python3
"""Slot migration between Eir and Valkey, in both directions and by both methods, each primary with
a replica of the other kind."""
import pathlib

import eirtest
from eirtest import wait_until
from slot_moves import (Appender, begin, fill_types, jobs, move, read_types, reshard,
                        wait_state)


def contents(node):
    return read_types(node, 1) + read_types(node, 2, db=1) + read_types(node, 9000)


class Mixed(eirtest.TestCase):
    def form(self, other):
        ours = eirtest.eir_server()
        self.cluster = self.start_cluster(shards=2, form="commands", cluster_databases=2,
                                          programs=[ours, other, other, ours],
                                          repl_diskless_sync_delay=0)
        self.ours, self.theirs = self.cluster.nodes[:2]
        self.replica = dict(zip(self.cluster.nodes, self.cluster.nodes[2:]))
        self.ways = [(self.ours, self.theirs), (self.theirs, self.ours)]

    def expect_at(self, owner, data):
        for primary, replica in self.replica.items():
            wanted = data if primary is owner else []
            for node in (primary, replica):
                wait_until(lambda: contents(node) == wanted, what=node.name)


@eirtest.needs_peer
class WithValkey(Mixed):
    def setUp(self):
        super().setUp()
        self.form(eirtest.peer("valkey-server"))

    def test_every_type_goes_there_and_back_by_both_means(self):
        fill_types(self.ours, 1)
        fill_types(self.ours, 2, db=1)
        data = contents(self.ours)
        for source, target in self.ways:
            move(source, target, 2, 9, 0, 1)
            self.expect_at(target, data)
            here, there = jobs(source)[0], jobs(target)[0]
            self.assertEqual(list(here), list(there))
            for field in ("name", "slot_ranges", "source_node", "target_node", "state", "message"):
                self.assertEqual(here[field], there[field])
            self.assertEqual(wait_state(self.replica[target], "success")["name"], here["name"])
        for source, target in self.ways:
            self.cluster.wait_ok()
            reshard(eirtest.peer("valkey-cli"), source, target, 3)
            self.expect_at(target, data)

    def test_writes_go_along(self):
        with Appender(self.cluster, range(100)) as writer:
            for source, target in self.ways * 2:
                writer.wait_progress()
                move(source, target, 0, 99)
        self.assertEqual((writer.audit(), writer.errors), ((0, 0), {"MOVED"}))

    def test_a_full_sync_tells_of_an_import_and_of_open_slots(self):
        def force_full_sync(primary):
            before = primary.client().info("stats")["sync_full"]
            self.replica[primary].kill()
            pathlib.Path(self.replica[primary].folder, "dump.rdb").unlink(missing_ok=True)
            self.replica[primary].start()
            wait_until(lambda: primary.client().info("stats")["sync_full"] != before)
            eirtest.wait_replicated(primary)

        for (source, target), slot in zip(self.ways, (1, 9000)):
            replica = self.replica[target]
            replica.call("CLUSTER", "SAVECONFIG")
            fill_types(source, slot)
            source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 1)
            begin(source, target, slot, slot)
            wait_state(source, "waiting-to-pause")
            force_full_sync(target)
            self.assertEqual(jobs(replica)[0]["state"], "occurring-on-primary")
            self.assertEqual(replica.call("CLUSTER", "COUNTKEYSINSLOT", slot), 8)
            self.assertEqual(replica.call("DBSIZE"), 0)
            source.call("CLUSTER", "CANCELSLOTMIGRATIONS")
            self.assertIn("Connection lost to source", wait_state(replica, "failed")["message"])
            self.expect_at(source, contents(source))
            source.call("FLUSHALL")

            target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
            wait_until(lambda: b"-<-" in replica.call("CLUSTER", "NODES"))
            replica.kill()
            # Wait until the target has noticed that its replica is dead, because SETSLOT waits for
            # every replica that still seems connected.
            wait_until(lambda: int(target.client().info("replication")["connected_slaves"]) == 0)
            target.call("CLUSTER", "SETSLOT", slot, "STABLE")
            target.call("CLUSTER", "SETSLOT", slot + 1, "IMPORTING", source.id)
            force_full_sync(target)
            wait_until(lambda: b"[%d-<-" % (slot + 1) in replica.call("CLUSTER", "NODES"))
            target.call("CLUSTER", "SETSLOT", slot + 1, "STABLE")

    def test_refusals_are_the_same(self):
        migrate = ["x y", "SLOTSRANGE 1", "SLOTSRANGE NODE {other}", "SLOTSRANGE 5 1 NODE {other}",
                   "SLOTSRANGE 1 x", "SLOTSRANGE -1 2", "SLOTSRANGE 8000 9000 NODE {other}",
                   "{mine}", "{mine} NODE abc", "{mine} NODE {name}", "{mine} NODE {me}",
                   "{foreign} NODE {other}", "SLOTSRANGE 0 10 5 6 NODE {other}",
                   "{mine} NODE {other} {mine} NODE {other}", "{mine} NODE {other} x"]
        sync = ["FOO", "ACK", "paused", "FINISH", "FINISH STATE SUCCESS NAME {name}", "ESTABLISH",
                "ESTABLISH SOURCE x", "ESTABLISH SOURCE {name} NAME {name} {foreign}",
                "ESTABLISH SOURCE {me} NAME {name} {mine}",
                "ESTABLISH {mine} SOURCE {other} NAME {name}"]
        ranges = {self.ours: "SLOTSRANGE 1 2", self.theirs: "SLOTSRANGE 9001 9002"}
        for line in (["MIGRATESLOTS " + words for words in migrate] + ["CANCELSLOTMIGRATIONS"]
                     + ["SYNCSLOTS " + words for words in sync]):
            self.assertEqual(*[node.client().ask("CLUSTER", *line.format(
                me=node.id, mine=ranges[node], name="a" * 40,
                other=other.id, foreign=ranges[other]).split())
                for node, other in self.ways], line)


if __name__ == "__main__":
    eirtest.main()
