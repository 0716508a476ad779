"""Cluster formation: the diagnostics of a node that cannot form, and its peers and links."""
import contextlib
import os
import signal
import socket

import eirtest
from eirtest import wait_until
from web.pages import PagesCase, ask


class Reasons(PagesCase):
    def start_fresh(self, seed_port, **options):
        shape = {"cluster_shards": 3, **options}
        return self.start_with_pages(cluster_enabled="yes",
                                     cluster_seeds="127.0.0.1:%d" % seed_port, **shape)

    def expect_reason(self, node, status, reason):
        """Waits until the log, the CLUSTERDOWN error and /ready all give this reason."""
        wait_until(lambda: reason in node.log(), 20, "%s logs: %s" % (node.name, reason))
        with node.client() as client:
            wait_until(lambda: reason in str(client.ask("GET", "a")), 20, reason)
            self.assertTrue(str(client.ask("GET", "a")).startswith("CLUSTERDOWN "))

        def is_shown():
            page = ask(node.pages, "/ready")
            return page[0] == status and reason in page[1]
        wait_until(is_shown, 20, "/ready is %d: %s" % (status, reason))

    def test_the_reason_follows_what_happens_at_the_seed(self):
        port = eirtest.free_port()
        node = self.start_fresh(port)
        self.expect_reason(node, 200, "1 of 3 empty nodes found; seed 127.0.0.1:%d refuses" % port)
        self.start_fresh(port, port=port, cluster_shards=4)
        self.expect_reason(node, 503, "node 127.0.0.1:%d has cluster-shards 4, this node 3" % port)

    def test_a_seed_with_another_secret_is_named_and_nothing_forms_beside_it(self):
        port = eirtest.free_port()
        seed = self.start_fresh(port, port=port, cluster_secret="one")
        nodes = [self.start_fresh(port, cluster_shards=1, **secret)
                 for secret in ({"cluster_secret": "other"}, {})]
        for node in nodes:
            self.expect_reason(node, 503, "seed 127.0.0.1:%d has another cluster-secret" % port)
        self.expect_reason(seed, 200, "a node at 127.0.0.1 connects with another cluster-secret")

    @eirtest.long
    def test_a_silent_seed_may_be_one_that_cannot_prove_the_secret(self):
        port = eirtest.free_port()
        with socket.create_server(("127.0.0.1", port + 10000)):
            node = self.start_fresh(port, cluster_secret="one")
            self.expect_reason(node, 503, "cannot authenticate with the cluster-secret")

    def test_nothing_forms_beside_a_seed_whose_bus_port_is_unknown(self):
        bus_port = eirtest.free_port()
        seed = self.start_server(cluster_enabled="yes", cluster_port=bus_port)
        seed.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        nodes = [self.start_fresh(seed.port, cluster_shards=1, **secret)
                 for secret in ({}, {"cluster_secret": "one"})]
        for node in nodes:
            self.expect_reason(node, 503, "write the seed as host:port@busport")
        nodes[0].call("CONFIG", "SET", "cluster-seeds", "127.0.0.1:%d@%d" % (seed.port, bus_port))
        wait_until(lambda: "Admitted to the cluster" in nodes[0].log(), 20)
        seed.stop()
        wait_until(lambda: eirtest.Cluster.node_is_ok(nodes[1]), 20)

    def test_a_seed_that_is_named_by_its_bus_port_is_told_so(self):
        port = eirtest.free_port()
        seed = self.start_server(cluster_enabled="yes", cluster_port=port)
        self.assertEqual(seed.call("PING"), "PONG")
        node = self.start_fresh(port, cluster_shards=1)
        self.expect_reason(node, 503, "If %d is its bus port, name its client port" % port)

    def test_a_node_with_a_cluster_port_may_be_its_own_seed(self):
        ports = {"port": eirtest.free_port(), "cluster_port": eirtest.free_port()}
        seed = self.start_fresh(ports["port"], cluster_shards=1, **ports)
        wait_until(lambda: eirtest.Cluster.node_is_ok(seed), 20, "it is its own seed")

    def test_a_seed_that_has_called_needs_no_bus_port(self):
        port = eirtest.free_port()
        node = self.start_fresh(port, cluster_shards=2)
        self.start_fresh(node.port, cluster_shards=2, port=port, cluster_port=eirtest.free_port())
        wait_until(lambda: eirtest.Cluster.node_is_ok(node), 20)

    def test_a_node_that_was_stopped_before_it_joined_goes_on_forming(self):
        port = eirtest.free_port()
        first = self.start_fresh(port, port=port, cluster_shards=2, save=["3600 1"])
        first.stop()
        self.assertIn("dump.rdb", os.listdir(first.folder))
        first.start()
        self.start_fresh(port, cluster_shards=2)
        wait_until(lambda: eirtest.Cluster.node_is_ok(first), 20)
        self.assertEqual(first.client().cluster_info()["cluster_size"], "2")


class Views(eirtest.TestCase):
    def test_all_nodes_list_the_nodes_of_a_shard_by_id(self):
        cluster = self.start_cluster(shards=1, replicas=3, form="commands",
                                     repl_diskless_sync_delay=0)
        ids = [node.call("CLUSTER", "MYID") for node in cluster.nodes]
        for node in cluster.nodes:
            wait_until(lambda: len(node.call("CLUSTER", "SLOTS")[0]) == 6)
            wait_until(lambda: len(node.call("CLUSTER", "SHARDS")) == 1)
            listed = [entry[2] for entry in node.call("CLUSTER", "SLOTS")[0][2:]]
            self.assertEqual(listed, ids[:1] + sorted(ids[1:]))
            listed = [entry[1] for entry in node.call("CLUSTER", "SHARDS")[0][3]]
            self.assertEqual(listed, sorted(ids))
            listed = [line[:40] for line in node.call("CLUSTER", "REPLICAS", ids[0])]
            self.assertEqual(listed, sorted(ids[1:]))

    def test_a_client_over_ipv6_is_shown_the_announced_ipv6_address(self):
        if not eirtest.has_ip6():
            self.skipTest("no IPv6")
        node = self.start_server(cluster_enabled="yes", bind=("127.0.0.1", "::1"),
                                 cluster_announce_client_ipv4="192.0.2.1",
                                 cluster_announce_client_ipv6="2001:db8::1")
        for host, shown in (("127.0.0.1", "192.0.2.1"), ("::1", "2001:db8::1")):
            with eirtest.Client(node.port, host=host) as client:
                self.assertIn(" %s:%d@" % (shown, node.port), client.text("CLUSTER", "NODES"))

    def test_what_waits_for_a_stopped_peer_is_counted_and_limited(self):
        sender, stopped = self.start_cluster(shards=2, replicas=0, node_timeout_ms=60000).nodes
        stopped.signal(signal.SIGSTOP)
        self.addCleanup(stopped.signal, signal.SIGCONT)
        with sender.client() as client:
            def memory():
                return int(client.info("memory")["mem_cluster_links"])

            def closed():
                return client.cluster_info()["total_cluster_links_buffer_limit_exceeded"]
            for _ in range(40):  # 40 MB, more than the kernel's socket buffers hold
                client.call("PUBLISH", "news", "x" * (1 << 20))
            self.assertGreater(memory(), 8 << 20)
            stats = client.call("MEMORY", "STATS")
            self.assertGreater(stats[stats.index(b"cluster.links") + 1], 8 << 20)
            self.assertEqual(closed(), "0")
            client.call("CONFIG", "SET", "cluster-link-sendbuf-limit", "1mb")
            wait_until(lambda: closed() == "1")
            self.assertLess(memory(), 1 << 20)

    def test_a_full_disk_is_named_when_nodes_conf_cannot_be_saved(self):
        node, other = (self.start_server(cluster_enabled="yes",
                                         cluster_config_save_behavior="best-effort")
                       for _ in range(2))

        def fill_disk():
            # Link the temporary file for nodes.conf to /dev/full, so that saves through it fail.
            # Try again if the node's first save is still using that file.
            with contextlib.suppress(FileExistsError):
                os.symlink("/dev/full", os.path.join(node.folder, "nodes.conf.later"))
                return True
            return False

        # Give the nodes different config epochs, because the test needs a background save of
        # nodes.conf. Resolving an epoch collision would save the file at once, and could leave
        # nothing to save in the background.
        other.call("CLUSTER", "SET-CONFIG-EPOCH", 1)
        node.call("CLUSTER", "SET-CONFIG-EPOCH", 2)
        wait_until(fill_disk)
        other.call("CLUSTER", "MEET", "127.0.0.1", node.port)
        wait_until(lambda: "Can't save nodes.conf: " in node.log())
        self.assertIn("Can't save nodes.conf: no space left", node.log())
        with contextlib.suppress(FileNotFoundError):
            os.remove(os.path.join(node.folder, "nodes.conf.later"))
        wait_until(lambda: "Saving nodes.conf works again" in node.log())


if __name__ == "__main__":
    eirtest.main()
