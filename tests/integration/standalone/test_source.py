#!/usr/bin/python3
"""Tests a cluster that replicates from another Eir cluster (CLUSTER SOURCE).
tests/interop/test_way_in.py tests Valkey as the source."""
import pathlib
import re

import eirtest
import one_shard
import voters
from eirtest import wait_until


def info(node, section):
    with node.client() as client:
        return client.info(section)


def follows(node, primary):
    fields = info(node, "replication")
    return fields.get("master_link_status") == "up" and fields["master_port"] == str(primary.port)


def value_at(node):
    with node.client() as client:
        return client.ask("GET", "key")


class Source(one_shard.TestCase):
    def setUp(self):
        super().setUp()
        self.source = self.start_shard(replicas=0, repl_diskless_sync_delay=0).primary()
        self.shard = self.start_shard(repl_diskless_sync_delay=0)
        self.primary = self.shard.primary()
        self.primary.call("CLUSTER", "SOURCE", "127.0.0.1", self.source.port)
        self.write(b"first")

    def write(self, value):
        self.source.call("SET", "key", value)
        self.expect_everywhere(value)

    def expect_everywhere(self, value):
        for node in self.shard.running():
            wait_until(lambda node=node: value_at(node) == value, 20, "%s has it" % node.name)

    def test_the_link_resumes_after_every_break_and_at_a_successor(self):
        for value in (b"second", b"third", b"fourth"):
            self.assertEqual(self.source.call("CLIENT", "KILL", "TYPE", "replica"), 1)
            self.write(value)
        successor = self.shard.replicas_of(self.primary)[0]
        successor.call("CLUSTER", "FAILOVER")
        wait_until(lambda: follows(successor, self.source))
        self.write(b"last")
        self.assertEqual(info(self.source, "stats")["sync_full"], "1")

    def test_the_primary_feeds_its_replicas_while_the_source_is_down(self):
        self.primary.call("CONFIG", "SET", "replica-serve-stale-data", "no")
        self.source.kill()
        wait_until(lambda: not follows(self.primary, self.source))
        restarted, cut = self.shard.replicas_of(self.primary)
        restarted.kill()
        restarted.start()
        self.assertEqual(cut.call("CLIENT", "KILL", "TYPE", "primary"), 1)
        wait_until(lambda: follows(restarted, self.primary) and follows(cut, self.primary), 20)
        self.assertEqual(value_at(self.primary).code, "MASTERDOWN")
        self.primary.call("CONFIG", "SET", "replica-serve-stale-data", "yes")
        self.expect_everywhere(b"first")
        # The restarted replica's data are marked as replicated from an outside server (CLUSTER
        # SOURCE). So once it is the primary, it may replace them by the data of another such
        # server.
        restarted.call("CLUSTER", "FAILOVER")
        wait_until(lambda: self.shard.primaries() == [restarted])
        self.source = self.start_server(repl_diskless_sync_delay=0)
        wait_until(lambda: restarted.client().ask("CLUSTER", "SOURCE", "127.0.0.1",
                                                  self.source.port) == "OK")
        self.write(b"second")

    def test_a_report_of_a_loss_ends_when_the_source_is_copied_again(self):
        conf = pathlib.Path(self.primary.folder, "nodes.conf")
        wait_until(lambda: re.search(r"eir-lineage \w+:\d+:1", conf.read_text()))
        voters.kill_all(self.shard)
        for node in self.shard.nodes:
            node.start()
        self.expect_everywhere(b"first")
        for node in self.shard.nodes:
            wait_until(lambda node=node: "has lost data" in node.log())
            wait_until(lambda node=node: voters.info(node)["eir_data_losses"] == "0")


if __name__ == "__main__":
    eirtest.main()
