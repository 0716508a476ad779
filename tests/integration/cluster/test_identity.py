"""Node identity: nodes that share a port, and a data directory that was copied."""
import os
import shutil

import eirtest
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


if __name__ == "__main__":
    eirtest.main()
