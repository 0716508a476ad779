"""Tests search in a cluster of several shards during a rolling upgrade from 0.5, and on the way
back."""
import eirtest
import planner
import slot_moves
import voters
from eirtest import ReplyError, wait_replicated, wait_until
from formats.sharded_indexes import CREATE, KEYS, ask, check, define, fill, own_names, wait_names


@eirtest.needs_release(5)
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
        for node in cluster.nodes[:-1]:
            self.restart_with(cluster, node, eirtest.eir_server())
            self.assertIn("needs Eir 0.6", str(ask(node, *CREATE)))
            self.assertEqual(own_names(node), [])
        self.restart_with(cluster, cluster.nodes[-1], eirtest.eir_server())
        define(cluster.nodes[0])
        check(cluster.nodes)

        self.assertEqual(cluster.nodes[0].call("FT.DROPINDEX", "shop"), "OK")
        wait_names(cluster.nodes, [])
        for node in cluster.nodes:
            self.restart_with(cluster, node, eirtest.released_server(5))
        with cluster.client() as client:
            self.assertEqual([client.call("HLEN", key) for key in KEYS], [2] * len(KEYS))

    def test_consensus_mode_with_aofs(self):
        self.check_there_and_back(
            self.form(2, 2, programs=[eirtest.released_server(5)], appendonly="yes"))

    def test_classic_mode_with_snapshots(self):
        self.check_there_and_back(self.start_cluster(
            shards=2, replicas=1, form="commands", programs=[eirtest.released_server(5)],
            save="3600 1", repl_diskless_sync_delay=0))

    def test_a_shard_of_the_older_release_stops_queries_until_it_is_upgraded(self):
        cluster = self.start_cluster(shards=1, replicas=0, form="commands", appendonly="yes")
        source = cluster.nodes[0]
        define(source)
        fill(cluster)
        older = self.start_server(program=eirtest.released_server(5), **cluster.options)
        older.call("CLUSTER", "MEET", "127.0.0.1", source.port)
        cluster.nodes.append(older)
        cluster.wait_ok()
        slot_moves.move(source, older, 0, 8000)
        wait_until(lambda: cluster.primary_of(0) is older)
        self.assertIsInstance(ask(source, "FT.SEARCH", "shop", "*"), ReplyError)
        self.restart_with(cluster, older, eirtest.eir_server())
        wait_names([older], [b"shop"])
        check(cluster.nodes)


if __name__ == "__main__":
    eirtest.main()
