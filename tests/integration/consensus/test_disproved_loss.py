"""A report of a loss ends only when the nodes that it names are back with nothing more."""
import glob
import os
import pathlib
import re
import shutil

import eirtest
import voters
from eirtest import wait_until
from test_recovery import health, shard_of


def is_reported(node):
    return "given-up" in health(node)["kinds"]


def lose_files(node):
    for path in glob.glob(node.folder + "/appendonlydir") + glob.glob(node.folder + "/*.rdb"):
        (shutil.rmtree if os.path.isdir(path) else os.remove)(path)


def reboot(node):
    conf = pathlib.Path(node.folder, "nodes.conf")
    conf.write_text(re.sub(r"eir-boot \d+", "eir-boot 12345", conf.read_text()))


class Disproof(voters.VotersCase):
    def give_up_two(self, older=None):
        """A primary and a replica crash, and the replica that is forced to take over cannot know
        that it has every write. `older` is a program for a node of the other shard."""
        cluster = self.form(2, 3, appendonly="yes", node_timeout_ms=2000,
                            repl_ping_replica_period=3600)
        primary, absent, successor = shard_of(cluster)
        if older:
            other = cluster.primary_of(16000)
            onlooker = cluster.replicas_of(other)[0]
            onlooker.stop()
            onlooker.program = older
            voters.wait_follows(onlooker.start(), other)
            voters.wait_voters(cluster, 5)
        eirtest.wait_replicated(primary, 2)
        successor.call("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        absent.kill()
        primary.kill()
        wait_until(lambda: health(successor)["copy"].get("wait"), 20, "the shard waits")
        successor.call("CLUSTER", "FAILOVER", "FORCE")
        for node in cluster.running():
            wait_until(lambda node=node: is_reported(node), 20, "the loss is reported")
        return cluster, primary, absent, successor

    def expect_end(self, cluster, primary, absent, successor):
        voters.wait_follows(primary.start(), successor)
        self.assertTrue(is_reported(successor))
        absent.start()
        for node in cluster.nodes:
            wait_until(lambda node=node: not is_reported(node), 20, "the report has ended")

    def test_a_replica_with_a_snapshot_does_not_hide_the_writes_after_it(self):
        """The primary's own record of its data is older than that snapshot."""
        cluster = self.form(1, 3)
        primary, replica, _ = shard_of(cluster)
        primary.call("SET", "saved", "x" * 1000)
        eirtest.wait_replicated(primary, 2)
        replica.call("SAVE")
        primary.call("SET", "lost", 1)
        voters.kill_all(cluster)
        for node in cluster.nodes:
            node.start()
        self.assertIs(voters.wait_writer(cluster.nodes), replica)
        self.assertEqual([replica.call("EXISTS", key) for key in ("saved", "lost")], [1, 0])
        wait_until(lambda: health(replica)["kinds"] & {"loss", "given-up"})

    def test_the_report_ends_everywhere_and_for_good(self):
        cluster, *nodes = self.give_up_two()
        self.expect_end(cluster, *nodes)
        for node in cluster.nodes:
            self.assertIn("is back with nothing more", node.log())
            node.stop()
        for node in cluster.nodes:
            self.assertFalse(is_reported(node.start()))

    def expect_kept(self, harm):
        _, primary, absent, successor = self.give_up_two()
        harm(primary)
        for node in primary, absent:
            voters.wait_follows(node.start(), successor)
        for node in primary, absent, successor:
            self.assertTrue(is_reported(node))

    def test_a_primary_that_is_back_empty_disproves_nothing(self):
        self.expect_kept(lose_files)

    def test_a_primary_that_has_lost_its_power_disproves_nothing(self):
        self.expect_kept(reboot)


if __name__ == "__main__":
    eirtest.main()
