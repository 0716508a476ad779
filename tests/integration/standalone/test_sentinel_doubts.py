"""Tests sentinel-port on a node that is unsure which node is the primary. Its replies must make
every kind of Sentinel client try the next node, and must offer no replica that refuses reads."""
import socket
import unittest

import eirtest
import outages
import sentinels
import voters
from eirtest import wait_until
from sentinels import NAME, ask, connect, flags, named_port, port_of, wait_named

needs_cables = unittest.skipUnless(outages.enter_own_network(), "no namespaces or nftables here")


def refuses(node):
    """Whether the node refuses connections to its Sentinel port. A client may ask only the first
    Sentinel that accepts it, and then only a refused connection makes it try the next."""
    try:
        connect(node).close()
    except ConnectionRefusedError:
        return True
    return False


class Doubts(sentinels.TestCase):
    def test_a_node_that_has_not_formed_or_was_removed_refuses_connections(self):
        shard = self.new_sentinels()
        first = shard.nodes[0].start()
        self.assertTrue(refuses(first))
        self.assertIn("refuses connections, so that clients ask another node: no primary is known",
                      first.log())
        # Another program takes the sentinel-port while the node is not listening on it.
        with socket.create_server(("127.0.0.1", port_of(first))):
            for node in shard.nodes[1:]:
                node.start()
            wait_until(lambda: "(sentinel-port) again: Address already in use" in first.log(), 40)
        sentinels.wait_all_shown(shard)

        primary = shard.primary()
        removed, other = shard.replicas_of(primary)
        pooled = connect(removed)
        wait_until(lambda: primary.call("CLUSTER", "FORGET", removed.id))
        wait_until(lambda: refuses(removed), 30, "the removed node refuses connections")
        self.assertEqual(pooled.read_until_closed(), b"")
        wait_named([primary, other], primary)
        # The removed node must keep refusing Sentinel clients after a failover. The cluster no
        # longer informs it, so it would direct them to the former primary for ever.
        other.call("CLUSTER", "FAILOVER")
        wait_named([primary, other], other)
        self.assertTrue(refuses(removed))

    def test_a_loading_replica_names_the_primary_and_a_loading_primary_refuses(self):
        shard = self.start_sentinels(each=lambda _: {"primary_port": eirtest.free_port()},
                                     replica_priority=0, requirepass="sesame")
        primary = shard.primary()
        replica, other = shard.replicas_of(primary)
        primary.call("DEBUG", "POPULATE", 3000)
        replica.call("DEBUG", "POPULATE", 3000)

        def restart_slowly(node):
            eirtest.save(node)
            node.kill()
            node.options["key-load-delay"] = 100000
            node.start(wait=False)
            wait_until(lambda: sentinels.is_loading(node))

        restart_slowly(replica)
        wait_named([replica], primary)
        for node in shard.nodes:
            wait_until(lambda: flags(node, "REPLICAS")
                       == sorted([(replica.port, "s_down,slave"), (other.port, "slave")]))
        with eirtest.Client(replica.options["primary-port"], password="sesame") as relayed:
            self.assertEqual(relayed.call("SET", "k", "v"), "OK")
        self.assertTrue(sentinels.is_loading(replica))
        replica.call("CONFIG", "SET", "key-load-delay", 0)
        sentinels.wait_all_shown(shard)

        # While the primary restarts, no node can name a primary. The replicas keep their
        # sentinel-port open, for clients that read from replicas.
        restart_slowly(primary)
        self.assertTrue(refuses(primary))
        wait_until(lambda: "has restarted" in str(ask(other, "MASTER", NAME)))
        self.assertEqual([ask(other, *words).code for words in (
            ("GET-MASTER-ADDR-BY-NAME", NAME), ("MASTER", NAME), ("MASTERS",))],
            ["IDONTKNOW", "IDONTKNOW", "LOADING"])
        self.assertIsNone(ask(other, "GET-MASTER-ADDR-BY-NAME", "another name"))
        self.assertIn((other.port, "slave"), flags(other, "REPLICAS"))
        other.call("CONFIG", "SET", "replica-serve-stale-data", "no")
        self.assertEqual(other.application().ask("GET", "k").code, "MASTERDOWN")
        self.assertEqual({shown for _, shown in flags(other, "REPLICAS")}, {"s_down,slave"})
        self.assertTrue(refuses(primary))
        primary.call("CONFIG", "SET", "key-load-delay", 0)
        sentinels.wait_all_shown(shard)

    def test_a_restarted_replica_is_not_offered_before_it_has_answered(self):
        # The timeouts are long, so that no suspicion marks the replica as down.
        shard = self.start_sentinels(cluster_node_timeout=60000, cluster_silence_timeout=0)
        primary = shard.primary()
        replica = shard.replicas_of(primary)[-1]
        replica_id = replica.id

        def link_state():
            lines = primary.call("CLUSTER", "NODES").decode().splitlines()
            return next(line.split()[7] for line in lines if line.startswith(replica_id))

        replica.stop()
        wait_until(lambda: link_state() == "disconnected")
        # The kernel accepts connections for a starting process before that process reads them.
        with socket.create_server(("127.0.0.1", replica.port + eirtest.BUS_OFFSET)):
            wait_until(lambda: link_state() == "connected")
            self.assertIn("s_down", dict(flags(primary, "REPLICAS"))[replica.port])
        replica.start()
        sentinels.wait_all_shown(shard)

    def test_a_loading_node_names_a_successor_that_its_files_do_not_know(self):
        shard = self.start_sentinels()
        for role in "replica", "primary":
            old = shard.primary()
            successor, away = shard.replicas_of(old)
            node = away if role == "replica" else old
            node.call("DEBUG", "POPULATE", 3000)
            eirtest.save(node)
            node.kill()
            if node is away:
                successor.call("CLUSTER", "FAILOVER")
            new = wait_until(lambda: [other for other in shard.running()
                                      if other is not old and voters.is_primary(other)])[0]
            node.options["key-load-delay"] = 100000
            node.start(wait=False)
            wait_named([node], new)
            self.assertTrue(sentinels.is_loading(node))
            node.call("CONFIG", "SET", "key-load-delay", 0)
            sentinels.wait_all_shown(shard)

    @needs_cables
    def test_a_node_that_is_cut_off_refuses_connections_and_keeps_its_subscribers(self):
        shard = self.new_sentinels()
        outages.wire(shard)
        sentinels.wait_all_shown(shard.start())
        primary = shard.primary()
        replica = shard.replicas_of(primary)[0]
        pooled, subscriber = connect(replica), sentinels.Subscriber(connect(replica))
        with outages.cut(replica):
            self.assertEqual(pooled.read_until_closed(), b"")
            self.assertTrue(refuses(replica))
        subscriber.wait("-sdown", "master")
        self.assertEqual(named_port(replica), primary.port)

    def test_a_replica_in_cluster_client_mode_is_not_offered(self):
        shard = self.start_sentinels()
        primary = shard.primary()
        switched, other = shard.replicas_of(primary)
        switched.stop()
        del switched.options["sentinel-port"]
        switched.options["cluster-client-mode"] = "cluster"
        switched.start()
        primary.call("SET", "k", "v")
        eirtest.wait_replicated(primary, 2)
        wait_until(lambda: switched.application().ask("GET", "k").code == "MOVED")
        # Before checking the replicas' flags, wait until the Sentinel port shows their current
        # offsets. The message that reports a replica's offset also says that the replica is in
        # sync.
        offset = int(primary.client().info("replication")["master_repl_offset"])
        wait_until(lambda: all(int(sentinels.record_of(record)["slave-repl-offset"]) >= offset
                               for record in ask(primary, "REPLICAS", NAME)))
        self.assertEqual(flags(primary, "REPLICAS"),
                         sorted([(switched.port, "s_down,slave"), (other.port, "slave")]))

    def test_replicas_are_not_offered_while_reads_are_synchronous(self):
        shard = self.start_sentinels(sentinel_password="s", cluster_sync_copies=2)
        primary = shard.primary()
        primary.call("CONFIG", "SET", "cluster-sync-default", "yes")
        for node in shard.replicas_of(primary):
            wait_until(lambda: node.application().ask("GET", "k"))
            self.assertEqual(node.application().ask("GET", "k").code, "READONLY")
        self.assertEqual([flags(node, "REPLICAS") for node in shard.nodes], [[]] * 3)
        wait_until(lambda: ask(primary, "FAILOVER", NAME) == "OK")
        wait_until(lambda: named_port(primary) not in (None, primary.port))
        wait_until(lambda: shard.primary().call("CONFIG", "SET", "cluster-sync-default", "no"))
        sentinels.wait_all_shown(shard)


if __name__ == "__main__":
    eirtest.main()
