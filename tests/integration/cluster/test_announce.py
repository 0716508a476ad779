"""A changed address reaches all nodes without the ordinary PINGs, which are an hour apart here."""
import eirtest
import voters
from eirtest import wait_until

HOUR_MS = 3600 * 1000


def shown(viewer, name):
    """The address of a node in the viewer's CLUSTER NODES."""
    lines = viewer.call("CLUSTER", "NODES").decode().splitlines()
    return next(line.split()[1] for line in lines if line.startswith(name))


class Announce(eirtest.TestCase):
    def check(self, consensus):
        cluster = self.start_cluster(cluster_consensus=consensus)
        if consensus == "yes":
            wait_until(lambda: all(map(voters.is_on, cluster.nodes)))
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "cluster-node-timeout", 2 * HOUR_MS,
                      "cluster-ping-interval", HOUR_MS)
        node, other = cluster.nodes[4], cluster.nodes[5]
        name = node.id
        usual = shown(other, name)

        def expect(address):
            wait_until(lambda: all(shown(each, name) == address for each in cluster.nodes))

        for option, value, default, address in (
                ("client-port", 1, 0, "127.0.0.1:1@" + usual.split("@")[1]),
                ("client-ipv4", "192.0.2.1", "", usual.replace("127.0.0.1", "192.0.2.1")),
                ("hostname", "four.example", "", usual + ",four.example"),
                ("port", 2, 0, "127.0.0.1:2@" + usual.split("@")[1])):
            node.call("CONFIG", "SET", "cluster-announce-" + option, value)
            expect(address)
            node.call("CONFIG", "SET", "cluster-announce-" + option, default)
            expect(usual)

        node.stop()
        node.options["cluster-announce-client-port"] = 3
        node.start()
        expect("127.0.0.1:3@" + usual.split("@")[1])

        # Check that a peer's announced address is saved in nodes.conf: restart the node `other`
        # while all the rest are down, so that it cannot learn the address over the bus.
        other.stop()
        for each in cluster.running():
            each.kill()
        other.start()
        self.assertEqual(shown(other, name), "127.0.0.1:3@" + usual.split("@")[1])

    def test_in_classic_mode(self):
        self.check("no")

    def test_in_consensus_mode(self):
        self.check("yes")


if __name__ == "__main__":
    eirtest.main()
