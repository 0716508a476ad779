"""Tests the option proxy-announce in a cluster: sharing it among the nodes, and its effect on
requests that run at a primary, as an ACL user or over TLS."""
import encrypted
import eirtest
import proxies
from eirtest import Client, key_in_slot, wait_until
from proxies import PINNED, connect

ADDRESS = "cache.example.com:6380"
KEYS = [key_in_slot(slot) for slot in (0, 8000, 16000)]


def announced_by(node):
    return node.call("CONFIG", "GET", "proxy-announce")[1].decode()


class Announce(proxies.ProxyCase, encrypted.EncryptedCase):
    def test_a_shared_address_reaches_all_nodes_also_one_without_the_port(self):
        cluster = self.new_cluster(3, 1, cluster_secret="sesame",
                                   cluster_share="users proxy-announce")
        first, second, portless = cluster.nodes
        del portless.options["proxy-port"]
        self.settle(cluster.start())
        admin = connect(first)
        admin.call("CONFIG", "SET", "proxy-announce", ADDRESS)
        wait_until(lambda: all(announced_by(node) == ADDRESS for node in cluster.nodes))
        slots = admin.call("CLUSTER", "SLOTS")
        self.assertEqual(slots[0][2][:2], [b"cache.example.com", 6380])
        self.assertEqual(connect(second, PINNED).call("CLUSTER", "SLOTS"), slots)
        self.assertEqual(len(first.call("CLUSTER", "SLOTS")), 3)

        for key in KEYS:
            self.assertEqual(admin.call("EVAL", "return redis.call('cluster', 'slots')", 1, key),
                             slots)
            replies = admin.pipeline([("MULTI",), ("GET", key), ("INFO", "cluster"), ("EXEC",)])
            self.assertIn(b"cluster_enabled:1", replies[-1][1])
        self.assertIn(b"cluster_enabled:1", admin.call("INFO", "cluster", "keyspace"))

        admin.call("ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all", "-cluster|nodes")
        client = connect(first, user="app", password="pw")
        self.assertEqual(client.call("CLUSTER", "SLOTS"), slots)
        self.assertEqual(client.ask("CLUSTER", "NODES").code, "NOPERM")

        portless.restart()
        wait_until(lambda: announced_by(portless) == ADDRESS)
        wait_until(lambda: portless.call("CONFIG", "SET", "proxy-announce", ""))
        wait_until(lambda: announced_by(first) == "")
        self.assertIn("cluster support disabled", str(admin.ask("CLUSTER", "SLOTS")))

    def test_tls_and_a_password(self):
        cluster = self.new_cluster(3, 1, proxy_announce=ADDRESS)
        for node in cluster.nodes:
            self.encrypt(node).require("secret")
            Client.tls_by_port[proxies.proxy_port(node)] = self.authority.context()
        node = cluster.start().nodes[0]
        self.assertEqual(connect(node).ask("CLUSTER", "SLOTS").code, "NOAUTH")
        client = connect(node, password="secret")
        self.assertEqual(client.call("CLUSTER", "SLOTS")[0][2][:2], [b"cache.example.com", 6380])
        fields = client.call("CLUSTER", "SHARDS")[0][3][0]
        self.assertEqual(dict(zip(fields[::2], fields[1::2]))[b"tls-port"], 6380)


if __name__ == "__main__":
    eirtest.main()
