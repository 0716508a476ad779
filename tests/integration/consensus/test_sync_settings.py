"""Tests cluster-sync-copies and cluster-sync-default. Configuration files can raise these options,
but only a command can lower them. They change as a pair, and never to values under which
synchronous commands could not run."""
import os

import eirtest
import voters
from eirtest import wait_until

NAMES = "cluster-sync-copies", "cluster-sync-default"


def values(node):
    return [node.call("CONFIG", "GET", name)[1].decode() for name in NAMES]


class Settings(voters.VotersCase):
    def wait_values(self, cluster, copies, default):
        wait_until(lambda: all(values(node) == [copies, default] and
                               voters.info(node)["eir_sync_copies"] == copies
                               for node in cluster.running()), 40, "the values are in force")

    def restart_with(self, cluster, node, *wanted):
        node.options.update(zip(NAMES, wanted))
        node.restart()
        voters.wait_voters(cluster, 3)

    def test_most_files_raise_them_and_do_not_lower_them(self):
        cluster = self.form(1, 3)
        first, second, third = cluster.nodes
        self.restart_with(cluster, first, 2, "yes")
        wait_until(lambda: "shared setting cluster-sync-copies" in first.log())
        self.assertEqual(list(map(values, cluster.nodes)), [["0", "no"]] * 3)
        if not voters.is_primary(first):
            voters.promote(cluster, first)
        voters.write_everywhere(cluster, "with one file changed")
        self.restart_with(cluster, second, 2, "yes")
        self.wait_values(cluster, "2", "yes")

        for node in first, second:
            self.restart_with(cluster, node, 3, "no")
        self.wait_values(cluster, "3", "yes")
        self.assertIn("cluster-sync-default. The cluster's value holds until CONFIG SET",
                      first.log())

        third.call("CONFIG", "SET", NAMES[0], 1)
        self.restart_with(cluster, first, 3, "no")
        self.wait_values(cluster, "1", "yes")

    def test_values_that_would_stop_commands_are_refused(self):
        cluster = self.form(1, 3)
        primary = cluster.primary_of(0)
        replica, other = cluster.replicas_of(primary)

        def expect_refusal(reason, *pairs):
            before = values(primary)
            for node in primary, replica:
                self.assertRegex(str(node.client().ask("CONFIG", "SET", *pairs)),
                                 "^ERR CONFIG SET failed.*" + reason)
                self.assertEqual(values(node), before)

        expect_refusal("set both together", NAMES[1], "yes")
        expect_refusal("has 3 running nodes", NAMES[0], 4)
        expect_refusal("has 3 running nodes", NAMES[0], 4, NAMES[1], "yes")
        replica.call("CONFIG", "SET", NAMES[1], "yes", NAMES[0], 2)
        self.wait_values(cluster, "2", "yes")
        expect_refusal("set both together", NAMES[0], 0)
        other.kill()
        wait_until(lambda: all("disconnected" in node.client().text("CLUSTER", "NODES")
                               for node in (primary, replica)), 40)
        expect_refusal("has 2 running nodes", NAMES[0], 3)
        voters.write_everywhere(cluster, "after")
        replica.call("CONFIG", "SET", NAMES[0], 0, NAMES[1], "no")
        self.wait_values(cluster, "0", "no")

    @eirtest.long
    def test_files_that_would_stop_commands_have_no_effect(self):
        cluster = self.form(1, 3)
        for wanted, reason in ((0, "yes"), "set both together"), ((4, "yes"), "3 running nodes"):
            for node in cluster.nodes[:2]:
                self.restart_with(cluster, node, *wanted)
            wait_until(lambda why=reason: why in cluster.nodes[1].log())
            self.assertEqual(list(map(values, cluster.nodes)), [["0", "no"]] * 3)
            voters.write_everywhere(cluster, reason)

    def test_a_command_during_formation_is_refused_or_lasts(self):
        cluster = self.new_cluster(1, 3, cluster_sync_copies=2, cluster_sync_default="yes",
                                   cluster_accept_loss="no")
        lowering = "CONFIG", "SET", NAMES[0], 0, NAMES[1], "no"
        node = cluster.nodes[1].start()
        self.assertRegex(str(node.client().ask(*lowering)), "^ERR .*has not formed yet")
        for other in cluster.nodes[0], cluster.nodes[2]:
            other.start(wait=False)
        with node.client() as client:
            wait_until(lambda: client.ask(*lowering) == "OK", 40)
        voters.wait_voters(cluster, 3)
        # Check that the members' own configuration does not undo the cluster-sync-* values set by
        # the command. Change an unrelated option in that configuration: once this change has taken
        # effect, any undoing would have happened too.
        for other in cluster.nodes[0], cluster.nodes[2]:
            other.options["cluster-accept-loss"] = "yes"
            other.restart()
            voters.wait_voters(cluster, 3)
        wait_until(lambda: node.call("CONFIG", "GET", "cluster-accept-loss")[1] == b"yes")
        self.wait_values(cluster, "0", "no")

    def test_they_outlast_the_metadata_files(self):
        cluster = self.form(1, 3, cluster_sync_copies=2)
        cluster.nodes[0].call("CONFIG", "SET", NAMES[0], 3, NAMES[1], "yes")
        self.wait_values(cluster, "3", "yes")
        voters.kill_all(cluster)
        for node in cluster.nodes:
            os.unlink(voters.metadata_path(node))
        for node in cluster.nodes:
            self.assertEqual(values(node.start()), ["3", "yes"])
        self.wait_values(cluster, "3", "yes")

    def test_they_outlast_the_group_until_a_command_lowers_them(self):
        cluster = self.form(1, 3)
        node = cluster.primary_of(0)
        node.call("CONFIG", "SET", NAMES[0], 2, NAMES[1], "yes")
        self.assertRegex(str(node.client().ask("CONFIG", "SET", "cluster-consensus", "no")),
                         "^ERR .*cluster-sync-copies")
        self.assertEqual(node.call("CONFIG", "GET", "cluster-consensus")[1], b"auto")
        voters.kill_all(cluster)
        node.start().call("CLUSTER", "ABANDON")
        self.assertEqual(values(node.restart()), ["2", "yes"])
        self.assertRegex(str(node.client().ask("SET", "a", 1)), "^(NOREPLICAS|CLUSTERDOWN)")
        node.call("CONFIG", "SET", NAMES[1], "no")
        self.assertEqual(values(node.restart()), ["2", "no"])


if __name__ == "__main__":
    eirtest.main()
