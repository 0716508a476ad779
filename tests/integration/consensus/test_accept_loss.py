"""Where the value of cluster-accept-loss comes from: commands, files, and the last release."""
import pathlib

import eirtest
import voters
from eirtest import wait_until
from test_names import NamesCase

OPTION = "cluster-accept-loss"


def wait_policy(cluster, value):
    wait_until(lambda: all(node.call("CONFIG", "GET", OPTION)[1] == value.encode()
                           for node in cluster.nodes), 20, "every node has " + value)


def restart_all(cluster, value):
    voters.kill_all(cluster)
    for node in cluster.nodes:
        node.options[OPTION] = value
        node.start()


def wait_noted(cluster):
    """Waits until each node's metadata file has cluster-accept-loss everywhere that it is recorded:
    once in the shared settings, once as the value that most members are configured with, and once
    for each member's own configuration."""
    for node in cluster.nodes:
        path = pathlib.Path(voters.metadata_path(node))
        wait_until(lambda: path.read_bytes().count(OPTION.encode()) >= 2 + len(cluster.nodes))


class Changes(NamesCase):
    def test_files_bring_back_a_cache_that_is_down(self):
        cluster = self.form_named(1, 3, cluster_accept_loss="no")
        wait_noted(cluster)
        restart_all(cluster, "no")
        wait_until(lambda: any("lost" in str(node.client().ask("GET", voters.KEY))
                               for node in cluster.nodes), 20, "the shard waits")
        restart_all(cluster, "yes")
        self.assertEqual(voters.read_everywhere(cluster), {None})
        wait_policy(cluster, "yes")
        restart_all(cluster, "auto")
        wait_policy(cluster, "auto")

    def test_neither_the_founder_nor_unchanged_files_undo_auto(self):
        cluster = self.form(1, 3, cluster_accept_loss="yes", appendonly="yes")
        cluster.nodes[1].call("CONFIG", "SET", OPTION, "auto")
        wait_policy(cluster, "auto")
        restart_all(cluster, "yes")
        self.settle(cluster)
        wait_policy(cluster, "auto")


@eirtest.needs_release
class Upgrade(voters.VotersCase):
    def form_released(self, **options):
        cluster = self.new_cluster(1, 3, **options)
        for node in cluster.nodes:
            node.program = eirtest.released_server()
        return self.settle(cluster.start())

    def roll(self, cluster, program):
        for node in cluster.nodes:
            node.stop()
            node.program = program
            node.start()
            self.settle(cluster)

    def test_the_value_of_the_files_stays(self):
        cluster = self.form_released(cluster_accept_loss="no")
        self.roll(cluster, eirtest.eir_server())
        wait_policy(cluster, "no")

    @eirtest.long
    def test_the_value_of_a_command_stays_there_and_back(self):
        cluster = self.form_released()
        cluster.nodes[0].call("CONFIG", "SET", OPTION, "no")
        self.roll(cluster, eirtest.eir_server())
        wait_policy(cluster, "no")
        cluster.nodes[0].call("CONFIG", "SET", OPTION, "auto")
        self.roll(cluster, eirtest.released_server())
        wait_policy(cluster, "auto")
        for node in cluster.nodes:
            self.assertNotIn("does not know the option", node.log())


if __name__ == "__main__":
    eirtest.main()
