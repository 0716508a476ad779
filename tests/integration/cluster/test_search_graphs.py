"""Tests the graphs of HNSW fields on replicas, through failovers, and while slots move."""
import eirtest
import planner
from eirtest import wait_replicated, wait_until
from formats.graph_vectors import (CREATE, CREATE_SLOW, Vectors, figure, unlinked_count,
                                   wait_built)

COUNT = 2000


class Replicas(eirtest.TestCase):
    def test_a_replica_builds_its_own_graph_and_keeps_it_when_it_takes_over(self):
        vectors = Vectors()
        primary, replica = self.start_server(repl_diskless_sync_delay=0), self.start_server()
        # The full sync replaces a graph of other vectors.
        replica.client().pipeline([CREATE, *Vectors(seed=2).writes(range(COUNT))])
        primary.client().pipeline([CREATE, *vectors.writes(range(COUNT))])
        wait_built([replica])
        replica.call("REPLICAOF", "127.0.0.1", primary.port)
        wait_replicated(primary)
        vectors.check(replica)
        primary.client().pipeline([*vectors.deletions(range(300)),
                                   *vectors.writes(range(COUNT - 300, COUNT + 300))])
        wait_replicated(primary)
        wait_built([replica])
        vectors.check(replica, [replica])
        primary.kill()
        replica.call("REPLICAOF", "NO", "ONE")
        self.assertEqual(unlinked_count(replica), 0)
        vectors.check(replica, [replica])

    def fail_over(self, create, is_due):
        vectors, cluster = Vectors(), self.start_cluster(shards=1, replicas=1)
        primary = cluster.primary_of(0)
        replica = cluster.replicas_of(primary)[0]
        primary.client().pipeline([create, *vectors.writes(range(COUNT))])
        wait_replicated(primary)
        is_due(replica)
        replica.call("CLUSTER", "FAILOVER")
        wait_until(lambda: cluster.primaries() == [replica])
        cluster.wait_ok()
        return vectors, replica

    @eirtest.long
    def test_a_new_primary_searches_its_graph_at_once(self):
        vectors, successor = self.fail_over(CREATE, lambda node: wait_built([node]))
        self.assertEqual(unlinked_count(successor), 0)
        vectors.check(successor, [successor])

    def test_a_failover_does_not_wait_for_the_graphs(self):
        vectors, successor = self.fail_over(
            CREATE_SLOW, lambda node: wait_until(lambda: figure(node, "graph_nodes") > 0))
        vectors.check(successor)
        self.assertGreater(unlinked_count(successor), 0)


class Shards(planner.PlannerCase):
    @eirtest.long
    def test_the_recall_holds_during_a_scale_out(self):
        vectors, cluster = Vectors(), self.start_cluster(shards=3, replicas=0)
        first = cluster.nodes[0]
        first.call(*CREATE)
        with cluster.client() as client:
            for request in vectors.writes(range(4 * COUNT)):
                client.call(*request)
        wait_built(cluster.nodes)
        vectors.check(first, cluster.nodes)

        sources = list(cluster.nodes)
        newcomer, = self.join(cluster)
        # Each source then needs a second or more for its keys, in which queries meet both copies.
        for node in sources:
            node.call("CONFIG", "SET", "rdb-key-save-delay", 2000)
        planner.order(first, "SCALE", "SHARDS", 4)
        checks_in_moves = 0

        def has_scaled():
            nonlocal checks_in_moves
            has_keys = figure(newcomer, "vectors_unlinked") + figure(newcomer, "graph_nodes") > 0
            vectors.check(first, sources)
            plan = planner.plan(first)
            is_done = plan["state"] == "ok" and plan["shards"] == 4
            checks_in_moves += has_keys and not is_done
            return is_done
        wait_until(has_scaled, 60)
        self.assertGreater(checks_in_moves, 0)
        wait_built(cluster.nodes)
        vectors.check(newcomer, cluster.nodes)
        self.assertEqual(unlinked_count(first), 0)


if __name__ == "__main__":
    eirtest.main()
