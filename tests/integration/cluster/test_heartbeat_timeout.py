"""The heartbeat timeout: an unreachable primary is replaced; a busy one is not, nor is one after a
short outage."""
import os
import shutil
import unittest

import eirtest
import outages
from clients.node_libraries import modules
from eirtest import wait_until

MODULES = modules()  # download the Node.js modules before entering an isolated network
needs_cables = unittest.skipUnless(outages.enter_own_network(), "no namespaces or nftables here")


class Silence(eirtest.TestCase):
    @needs_cables
    def test_a_primary_that_is_cut_off_or_stopped_is_replaced_and_follows(self):
        with outages.wired_cluster() as cluster, outages.writers(cluster, MODULES) as wait:
            # Raises the node timeout, so that it cannot be what causes the failover.
            for node in cluster.nodes:
                node.call("CONFIG", "SET", "cluster-node-timeout", 600000)
            for fault in outages.cut, outages.stopped:
                old = cluster.primary_of(0)
                outages.replace_once(cluster, fault, wait)
                self.assertIsNot(cluster.primary_of(0), old)

    @needs_cables
    def test_three_seconds_without_network_bring_a_warning_and_no_election(self):
        with outages.wired_cluster() as cluster:
            before = outages.epochs_of(cluster)
            outages.hiccup_once(cluster, 3)
            outages.wait_heartbeats(cluster)
            self.assertEqual(outages.epochs_of(cluster), before)
            node = cluster.primary_of(0)
            self.assertIn("more than a quarter of cluster-silence-timeout", node.log())
            self.assertGreater(int(node.client().info("cluster")["eir_heartbeat_wait_max_ms"]), 500)

    @needs_cables
    def test_a_primary_that_was_replaced_unheard_gives_no_stale_value(self):
        with outages.wired_cluster() as cluster:
            old = cluster.primary_of(0)
            new, = cluster.replicas_of(old)
            old.call("SET", outages.KEY, "old")
            eirtest.wait_replicated(old)
            reader = old.client()
            with outages.cut(old):
                outages.wait_for_write(new, outages.KEY)
                for request in (("GET", outages.KEY), ("MGET", outages.KEY, outages.KEY),
                                ("EVAL_RO", "return server.call('GET', ARGV[1])", 0, outages.KEY)):
                    self.assertIn("CLUSTERDOWN", str(reader.ask(*request)))
                reader.call("CONFIG", "SET", "cluster-allow-reads-when-down", "yes")
                self.assertEqual(reader.call("GET", outages.KEY), b"old")

    @needs_cables
    def test_a_primary_with_links_in_one_direction_only_goes_on_writing(self):
        with outages.wired_cluster() as cluster:
            before = outages.epochs_of(cluster)
            primary = cluster.primary_of(0)
            other = next(node for node in cluster.primaries() if node is not primary)
            address = outages.address_of(primary)
            bus = ", ".join(str(node.port + eirtest.BUS_OFFSET) for node in cluster.nodes)
            cannot_dial = "ip saddr %s tcp dport { %s }" % (address, bus)
            cannot_be_dialed = "ip daddr %s tcp dport { %d, %d }" % (
                address, primary.port, primary.port + eirtest.BUS_OFFSET)
            for match in cannot_dial, cannot_be_dialed:
                with outages.dropped(match):
                    other.call("DEBUG", "SLEEP", 4)  # block for twice cluster-silence-timeout
                    outages.wait_for_write(primary, outages.KEY)
                    self.assertEqual(outages.epochs_of(cluster), before)
                outages.wait_heartbeats(cluster)

    def test_busy_voters_stop_nobody_and_are_not_replaced(self):
        with outages.wired_cluster(cluster_secret="0123456789abcdef" * 2) as cluster:
            before = outages.epochs_of(cluster)
            free = cluster.primary_of(0)
            busy = {node.client(): eirtest.key_in_slot(min(eirtest.owned_slots(node.client())))
                    for node in cluster.primaries() if node is not free}
            voters = outages.other_voters(cluster, free)
            count = len(set(voters) & set(cluster.primaries()))
            self.assertGreater(count, 0)
            idle = dict(outages.lease_of(free), by_heartbeat=len(voters), by_ping=0, busy=0)
            for client in busy:
                client.send("DEBUG", "SLEEP", 5)
            wait_until(lambda: outages.lease_of(free)["busy"] == count)

            def writes_until_they_wake():
                self.assertEqual(free.client().ask("SET", outages.KEY, 1), "OK")
                return outages.lease_of(free) == idle
            wait_until(writes_until_they_wake)
            for client, key in busy.items():
                self.assertEqual(client.read(), "OK")
                self.assertEqual(client.call("SET", key, 1), "OK")
            self.assertEqual(outages.epochs_of(cluster), before)

    def test_it_is_switched_off_and_on_while_the_cluster_runs(self):
        """With cluster-silence-timeout 0, leases must be renewed by pings, and otherwise by
        heartbeats. The test uses classic mode, because only that mode renews leases by pings."""
        with outages.wired_cluster(replicas=0, cluster_consensus="no") as cluster:
            for value, kind in (0, "by_ping"), (3000, "by_heartbeat"):
                for node in cluster.nodes:
                    node.call("CONFIG", "SET", "cluster-silence-timeout", value)
                for node in cluster.nodes:
                    wait_until(lambda: outages.lease_of(node)[kind] == 2)
                self.assertEqual(cluster.primary_of(0).call("SET", outages.KEY, 1), "OK")

    def test_a_stored_promise_outlasts_a_start_with_a_shorter_timeout(self):
        server = self.new_server(cluster_enabled="yes")
        sample = os.path.join(eirtest.ROOT, "tests", "data", "released", "promise", "nodes.conf")
        path = shutil.copy(sample, server.folder)
        server.start().call("CLUSTER", "SAVECONFIG")
        with open(path, encoding="ascii") as file:
            self.assertIn(" eir-promise-ms 600000", file.read())


if __name__ == "__main__":
    eirtest.main()
