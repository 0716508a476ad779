"""Tests that the proxy tells a hop that its member does not read from one that is cut."""
import subprocess
import unittest

import eirtest
import outages
import proxies
from proxies import PINNED, connect

needs_cables = unittest.skipUnless(outages.enter_own_network(), "no namespaces or nftables here")


@needs_cables
@eirtest.long
class Hops(proxies.ProxyCase):
    def setUp(self):
        super().setUp()
        cluster = self.new_cluster(3, 1)
        outages.wire(cluster)
        self.settle(cluster.start())
        self.primary = cluster.primary_of(proxies.pinned_slot(PINNED))
        self.entry = next(node for node in cluster.nodes if node is not self.primary)
        self.client = connect(self.entry, PINNED, timeout=90)

    def test_a_pipeline_outlasts_a_long_pause_of_its_primary(self):
        """The member does not read the pipeline meanwhile, so the hop's window stays full."""
        self.primary.call("CLIENT", "PAUSE", 35000, "WRITE")
        self.client.send("SET", "small", "v")
        self.client.send("SET", "large", bytes(16 << 20))
        self.assertEqual([self.client.read(), self.client.read()], ["OK", "OK"])

    def test_hops_that_a_firewall_forgets_end_while_the_member_answers_on_others(self):
        worker = connect(self.entry, PINNED, timeout=90)
        worker.send("BLPOP", "jobs", 0)
        proxies.wait_blocked(self.primary)
        self.client.call("SET", "k", "v")
        hops = subprocess.check_output(["ss", "-tnH", "src", outages.address_of(self.entry),
                                        "dport", "=", str(self.primary.port)], text=True)
        ports = ", ".join(line.split()[3].split(":")[1] for line in hops.splitlines())
        with outages.dropped("tcp sport { %s } tcp dport %d" % (ports, self.primary.port)):
            self.assertEqual(connect(self.entry, PINNED).call("GET", "k"), b"v")
            self.assertEqual(self.client.call("GET", "k"), b"v")  # a read is repeated
            self.assertEqual(worker.read_until_closed(), b"")


if __name__ == "__main__":
    eirtest.main()
