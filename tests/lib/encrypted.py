"""Servers and clusters that accept only TLS, on the port that tests use for them."""
import os
import tempfile

import eirtest
from certificates import Authority
from clients import counting
from eirtest import wait_until
from resp_client import Client, key_in_slot, key_slot


class EncryptedCase(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        folder = tempfile.TemporaryDirectory(prefix="eirtest-")
        self.addCleanup(folder.cleanup)
        self.addCleanup(Client.tls_by_port.clear)
        self.folder = folder.name
        self.authority = self.new_authority("ours")

    def new_authority(self, name):
        return Authority(os.path.join(self.folder, name))

    def encrypt(self, server):
        server.options = {"port": 0, "tls-port": server.port, "tls-replication": "yes",
                          "tls-cluster": "yes", **self.authority.options(), **server.options}
        Client.tls_by_port[server.port] = self.authority.context()
        return server

    def start_encrypted(self, **options):
        return self.encrypt(self.new_server(**options)).start()

    def start_encrypted_cluster(self, **options):
        cluster = eirtest.Cluster(**options)
        self._servers += cluster.nodes
        for node in cluster.nodes:
            self.encrypt(node)
        return cluster.start()


def epochs(cluster):
    return [node.client().cluster_info()["cluster_current_epoch"] for node in cluster.nodes]


class ClusterCase(EncryptedCase):
    def fail_over(self, cluster):
        victim = cluster.primary_of(0)
        eirtest.wait_replicated(victim)
        victim.kill()
        cluster.primary_of(0, 30)
        victim.start()
        wait_until(lambda: victim.call("ROLE")[0] == b"slave")
        cluster.wait_ok()

    def begin_counting(self, cluster):
        """Starts one counting client at each primary. These clients never retry a request."""
        keys = [key_in_slot(slot) for slot in (0, 8000, 16000)]
        counters = [counting.Counter(cluster.primary_of(key_slot(key)), key, 1, is_paced=True)
                    for key in keys]
        for counter in counters:
            counter.start()
            self.addCleanup(counter.end)
        return counters

    def expect_counting(self, counters):
        for counter in counters:
            goal = counter.acknowledged + 100
            counter.is_paced = False
            wait_until(lambda: counter.acknowledged > goal or counter.errors)
            counter.is_paced = True
            self.assertEqual(counter.errors[:3], [])
