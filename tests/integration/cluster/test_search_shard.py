"""Tests that a cluster of one shard keeps its search indexes through every change of its nodes."""
import os

import backups
import cli
import eirtest
import sites
from eirtest import wait_replicated, wait_until
from formats import search_indexes


def ask(node, *words):
    with node.client() as client:
        return client.ask(*words)


class OneShard(eirtest.TestCase):
    def check_through_changes(self, form):
        cluster = self.start_cluster(shards=1, replicas=2, form=form, appendonly="yes",
                                     repl_diskless_sync_delay=0)
        first = cluster.primary_of(0)
        search_indexes.create(first)
        wait_replicated(first, 2)
        second, third = cluster.replicas_of(first)
        second.call("CLUSTER", "FAILOVER")
        wait_until(lambda: ask(second, "SET", "k", 1) == "OK", 20)
        search_indexes.check(self, second)

        newcomer = self.start_server(**{**cluster.options, "cluster_seeds": []}) \
            if form == "commands" else self.start_server(**cluster.options)
        third.kill()
        if form == "commands":
            newcomer.call("CLUSTER", "MEET", "127.0.0.1", second.port)
        wait_until(lambda: ask(newcomer, "CLUSTER", "REPLICATE", second.id) == "OK", 20)
        first.restart()
        wait_replicated(second, 2)
        for node in first, newcomer:
            wait_until(lambda node=node: eirtest.Cluster.node_is_ok(node), 20)
            search_indexes.check(self, node)

    def test_consensus_mode_keeps_them(self):
        self.check_through_changes("seeds")

    @eirtest.long
    def test_classic_mode_keeps_them(self):
        self.check_through_changes("commands")

    def test_a_backup_of_one_shard_has_them(self):
        source, target = (self.start_cluster(shards=1, replicas=0).nodes[0] for _ in range(2))
        search_indexes.create(source)
        backup = os.path.join(source.folder, "backup")
        backups.take(source, backup)
        cli.eir("--cluster", "restore", target.address, backup, status=0)
        search_indexes.check(self, target)


class Standby(sites.TestCase):
    @eirtest.long
    def test_a_standby_gets_them_by_its_sync_and_by_the_stream(self):
        active, standby = self.start_two()
        standby.primary_of(0).call("FT.CREATE", "own", "SCHEMA", "t", "TAG")
        self.assertIn("has keys", str(self.standby("follow", standby, active, status=1)))
        standby.primary_of(0).call("FT.DROPINDEX", "own")
        search_indexes.create(active.primary_of(0))
        self.standby("follow", standby, active)
        self.wait_streaming(standby)
        active.primary_of(0).call("FT.ALIASADD", "late", "shop")
        self.switch_to(standby)
        primary = standby.primary_of(0)
        wait_replicated(primary)
        for node in standby.running():
            search_indexes.check(self, node)
        self.assertEqual(primary.call("FT.SEARCH", "late", "*", "LIMIT", 0, 0), [4])


if __name__ == "__main__":
    eirtest.main()
