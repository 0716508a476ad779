"""Tests that when a shard has resumed service without an absent node, that node sets its data aside
when it returns."""
import os
import resource
import shutil

import eirtest
import voters
from eirtest import wait_until
from test_names import NamesCase, known_ids, set_aside
from test_rollback import replay

GIVEN_UP = "serves again without waiting for node "


class GivenUp(NamesCase):
    def form_with_old_snapshots(self, **options):
        """Forms one shard whose keys have the value "before" in all snapshots, and "newer" in
        memory."""
        self.cluster = self.new_cluster(1, 3, node_timeout_ms=2000, save=(3600, 1),
                                        **options).start()
        voters.write_everywhere(self.cluster, "before")
        for node in self.cluster.nodes:
            eirtest.save(node)
        voters.write_everywhere(self.cluster, "newer")
        primary = self.cluster.primary_of(0)
        return [primary] + self.cluster.replicas_of(primary)

    def crash_and_recover(self, *nodes):
        with voters.stopped(*nodes):
            for node in nodes:
                node.kill()
        for node in nodes:
            node.start()
        writer = voters.wait_writer(nodes)
        for node in nodes:
            wait_until(lambda: GIVEN_UP in node.log(), what="%s logs the loss" % node.name)
        return writer

    def expect_saved(self, node, primary):
        voters.wait_follows(node, primary)
        eirtest.wait_replicated(primary, 2)
        self.assertEqual([other for other in self.cluster.nodes if set_aside(other)], [node])
        (path,) = set_aside(node)
        self.assertIn(" aside in " + os.path.basename(path), node.log())
        reader = self.new_server()
        if path.endswith(".rdb"):
            shutil.copy(path, os.path.join(reader.folder, "dump.rdb"))
        reader.start()
        if path.endswith(".aof"):
            self.assertEqual(replay(path, reader).returncode, 0)
        self.assertEqual(reader.call("GET", voters.KEYS[0]), b"newer")

    def hang_a_replica(self, **options):
        primary, sibling, absent = self.form_with_old_snapshots(**options)
        with voters.stopped(absent):
            writer = self.crash_and_recover(primary, sibling)
        self.expect_saved(absent, writer)
        absent.restart()
        self.expect_saved(absent, writer)

    def test_a_replica_that_hung_saves_once(self):
        self.hang_a_replica()

    @eirtest.long
    def test_a_replica_that_hung_saves_once_in_classic_mode(self):
        self.hang_a_replica(cluster_consensus="no")

    @eirtest.long
    def test_a_replica_saves_after_all_others_have_restarted_again(self):
        primary, sibling, absent = self.form_with_old_snapshots()
        eirtest.save(absent)
        absent.kill()
        self.crash_and_recover(primary, sibling)
        for node in primary, sibling:
            node.stop()
        for node in primary, sibling:
            node.start()
        writer = voters.wait_writer([primary, sibling])
        self.expect_saved(absent.start(), writer)

    @eirtest.long
    def test_a_replica_that_was_also_removed_saves_once(self):
        primary, sibling, absent = self.form_with_old_snapshots(cluster_blacklist_ttl=1)
        eirtest.save(absent)
        absent.kill()
        writer = self.crash_and_recover(primary, sibling)
        for node in primary, sibling:
            node.call("DEBUG", "CLUSTER-REMOVAL-TIMEOUT", 3000)
        self.expect_only_running_ids(self.cluster)
        self.expect_saved(absent.start(), writer)

    def test_a_hung_primary_that_an_operator_has_replaced_saves(self):
        absent, *replicas = self.form_with_old_snapshots()
        for node in replicas:
            node.kill()
        with voters.stopped(absent):
            for node in replicas:
                node.start()
            wait_until(lambda: b"master,fail " in replicas[0].call("CLUSTER", "NODES"), 20)
            replicas[0].call("CLUSTER", "FAILOVER", "FORCE")
            writer = voters.wait_writer(replicas)
        self.expect_saved(absent, writer)

    def hang_the_only_copy(self, is_removed):
        self.cluster = self.form(1, 3, node_timeout_ms=2000, cluster_blacklist_ttl=1)
        voters.write_everywhere(self.cluster, "newer")
        primary = self.cluster.primary_of(0)
        sibling, absent = self.cluster.replicas_of(primary)
        with voters.stopped(absent):
            writer = self.crash_and_recover(primary, sibling)
            if is_removed:
                for node in primary, sibling:
                    node.call("DEBUG", "CLUSTER-REMOVAL-TIMEOUT", 3000)
                wait_until(lambda: len(known_ids(writer)) == 2, 40, "it is removed")
        self.expect_saved(absent, writer)

    @eirtest.long
    def test_a_hung_node_without_files_saves_the_only_copy(self):
        self.hang_the_only_copy(is_removed=False)

    @eirtest.long
    def test_a_hung_node_without_files_saves_the_only_copy_after_its_removal(self):
        self.hang_the_only_copy(is_removed=True)

    def test_a_replica_without_room_says_so_and_syncs(self):
        primary, sibling, absent = self.form_with_old_snapshots()
        primary.call("SET", "large", os.urandom(2 << 20))
        eirtest.wait_replicated(primary, 2)
        resource.prlimit(absent.process.pid, resource.RLIMIT_FSIZE, (1 << 20, 1 << 20))
        with voters.stopped(absent):
            writer = self.crash_and_recover(primary, sibling)
        eirtest.wait_replicated(writer, 2)
        self.assertIn("It syncs all the same", absent.log())
        self.assertEqual(set_aside(absent), [])

    def test_an_ordinary_failover_saves_nothing(self):
        primary, *replicas = self.form_with_old_snapshots()
        primary.kill()
        writer = voters.wait_writer(replicas)
        voters.wait_follows(primary.start(), writer)
        self.assertEqual(set_aside(primary), [])
        self.assertNotIn(GIVEN_UP, writer.log())


if __name__ == "__main__":
    eirtest.main()
