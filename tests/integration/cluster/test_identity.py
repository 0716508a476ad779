"""Node identity: nodes that share a port, and a data directory that was copied."""
import os
import shutil

import eirtest
import outages
import voters
from eirtest import wait_until


class AtAddress(eirtest.Server):
    """A server that binds a loopback address which no other server uses."""

    def __init__(self, host, **options):
        self.host = host
        super().__init__(bind=host, **options)

    def client(self, **options):
        return eirtest.Client(self.port, host=self.host, **options)


class Identity(eirtest.TestCase):
    def test_nodes_that_differ_only_in_their_loopback_address_form_a_cluster(self):
        port = eirtest.free_port()
        hosts = ["127.0.1.%d" % i for i in (1, 2, 3)]
        seeds = tuple("%s:%d" % (host, port) for host in hosts)
        nodes = []
        for host in hosts:
            node = AtAddress(host, port=port, cluster_enabled="yes", cluster_seeds=seeds,
                             cluster_shards=3, cluster_replicas_per_shard=0)
            self._servers.append(node)
            nodes.append(node.start())
        eirtest.wait_settled(nodes)
        for node in nodes:
            wait_until(lambda: {row["address"].split(":")[0]
                                for row in eirtest.cluster_nodes(node.client())} == set(hosts), 10)
        nodes[0].restart()
        eirtest.wait_settled(nodes)
        moves = [line for line in nodes[1].log().splitlines() if "now 127.0.0.1:" in line]
        self.assertEqual(moves, [])

    def test_seeds_in_two_clusters_that_were_built_by_hand_do_not_merge_them(self):
        clusters = [self.start_cluster(shards=2, replicas=0, form="commands") for _ in range(2)]
        seeds = tuple("127.0.0.1:%d" % cluster.nodes[0].port for cluster in clusters)
        node = self.start_server(cluster_enabled="yes", cluster_seeds=seeds)

        def sizes():
            return sorted(len(eirtest.cluster_nodes(one.client()))
                          for cluster in clusters for one in cluster.nodes)
        for _ in range(2):  # a member that restarts asks its seeds again
            pongs = int(node.client().cluster_info().get("cluster_stats_messages_pong_received", 0))
            wait_until(lambda: int(node.client().cluster_info().get(
                "cluster_stats_messages_pong_received", 0)) > pongs + 6)
            wait_until(lambda: sizes() == [2, 2, 3, 3], what=lambda: str(sizes()))
            node.restart()

    def test_of_a_node_and_a_copy_of_its_directory_the_first_serves(self):
        cluster = self.start_cluster(save=["3600 1"])
        first = cluster.primary_of(0)
        key = eirtest.key_in_slot(0)
        with first.client() as client:
            client.call("SET", key, "first")
            client.call("SAVE")
        copy = self.new_server(cluster_enabled="yes")
        for name in os.listdir(first.folder):
            if not name.endswith((".lock", ".later")):
                shutil.copy(os.path.join(first.folder, name), copy.folder)
        copy.start()

        def why():
            return copy.client().cluster_info()["eir_not_serving_because"]
        wait_until(lambda: why().startswith("Another process with the id of this node"), 20)
        with copy.client() as client:
            answer = str(client.ask("SET", key, "copy"))
            self.assertTrue(answer.startswith("CLUSTERDOWN Another process"), answer)
        self.assertIn("If the data directory was copied", copy.log())
        self.assertEqual(first.call("SET", key, "still"), "OK")
        for node in cluster.nodes:
            self.assertNotIn(":%d@" % copy.port, node.client().text("CLUSTER", "NODES"))

        # Once the original node has stopped, the node that runs on a copy of its directory must be
        # accepted as the same node, restarted at another address.
        first.stop()
        copy.restart()
        cluster.nodes[cluster.nodes.index(first)] = copy
        cluster.wait_ok()

    def test_a_replica_that_a_copy_has_replaced_counts_for_nothing(self):
        cluster = self.start_cluster(node_timeout_ms=2000, repl_diskless_sync_delay=0)
        primary = cluster.primary_of(0)
        first, = cluster.replicas_of(primary)
        key = eirtest.key_in_slot(0)
        copy = self.new_server(cluster_enabled="yes", cluster_node_timeout=2000)
        with outages.stopped(first):
            for name in os.listdir(first.folder):
                if name.startswith("nodes.conf") and not name.endswith((".lock", ".later")):
                    shutil.copy(os.path.join(first.folder, name), copy.folder)
            voters.wait_follows(copy.start(), primary)
            for node in set(cluster.nodes) - {first}:
                wait_until(lambda node=node: ":%d@" % copy.port in
                           node.client().text("CLUSTER", "NODES"), 20)
            self.assertEqual(primary.client().info("replication")["connected_slaves"], "1")
        wait_until(lambda: "duplicate" in str(first.call("CLUSTER", "HEALTH")), 20)
        self.assertNotIn("recover", str(first.call("CLUSTER", "HEALTH")))
        plain = self.start_server(replicaof=("127.0.0.1", primary.port))
        voters.wait_follows(plain, primary)
        with primary.client() as client:
            client.call("SET", key, "two copies")
            self.assertEqual(client.call("WAIT", 2, 0), 2)
            self.assertEqual(client.call("WAIT", 3, 300), 2)
            plain.kill()
            copy.kill()
            client.call("SET", key, "no copy")
            self.assertEqual(client.call("WAIT", 1, 300), 0)
            client.call("CONFIG", "SET", "min-replicas-to-write", 1)
            self.assertEqual(client.ask("SET", key, "refused").code, "NOREPLICAS")

    def test_two_links_with_one_node_id_are_one_replica(self):
        cluster = self.start_cluster(repl_diskless_sync_delay=0)
        primary = cluster.primary_of(0)
        replica, = cluster.replicas_of(primary)
        with primary.client() as client, primary.client() as twin:
            client.call("SET", eirtest.key_in_slot(0), "value")
            fields = client.info("replication")
            offset = int(fields["master_repl_offset"])
            # Like Valkey, the second link names a node and no process.
            twin.call("REPLCONF", "capa", "psync2", "set-cluster-node-id", replica.id)
            self.assertIn("CONTINUE", twin.call("PSYNC", fields["master_replid"], offset + 1))
            twin.send("REPLCONF", "ACK", offset)
            wait_until(lambda: "offset=%d," % offset in str(client.info("replication")["slave1"]))
            self.assertEqual(client.call("WAIT", 2, 300), 1)
            client.call("CONFIG", "SET", "min-replicas-to-write", 2)
            self.assertEqual(client.ask("SET", eirtest.key_in_slot(0), "no").code, "NOREPLICAS")


if __name__ == "__main__":
    eirtest.main()
