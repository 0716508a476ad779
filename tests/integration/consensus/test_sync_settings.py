"""cluster-sync-copies and cluster-sync-default: files can raise them, and only a command lowers."""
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
        self.assertEqual(values(third), ["0", "no"])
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
