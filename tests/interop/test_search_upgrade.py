"""Tests search in a cluster of several shards during a rolling upgrade, and on the way back."""
import eirtest
import planner
import voters
from eirtest import wait_replicated
from formats.sharded_indexes import check, define, fill, wait_names


@eirtest.needs_release
class Upgrade(planner.PlannerCase):
    def restart_with(self, cluster, node, program):
        if node in cluster.primaries() and cluster.replicas_of(node):
            wait_replicated(node)
            voters.promote(cluster, cluster.replicas_of(node)[0])
        node.stop()
        node.program = program
        node.start()
        cluster.wait_ok()

    def check_there_and_back(self, cluster):
        fill(cluster)
        define(cluster.nodes[0])
        for program in eirtest.eir_server(), eirtest.released_server():
            for node in cluster.nodes:
                self.restart_with(cluster, node, program)
                wait_names(cluster.nodes, [b"shop"])
                check(cluster.nodes)

    def test_consensus_mode_with_aofs(self):
        self.check_there_and_back(
            self.form(2, 2, programs=[eirtest.released_server()], appendonly="yes"))

    def test_classic_mode_with_snapshots(self):
        self.check_there_and_back(self.start_cluster(
            shards=2, replicas=1, form="commands", programs=[eirtest.released_server()],
            save="3600 1", repl_diskless_sync_delay=0))


if __name__ == "__main__":
    eirtest.main()
