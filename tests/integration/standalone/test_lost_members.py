"""Tests that clients are disconnected when the node that they depend on is lost: the clients that a
lost member has relayed, and the subscribers and caching clients of a primary that was replaced
without hearing of it."""
import re
import subprocess
import unittest

import eirtest
import one_shard
import outages
import voters
from eirtest import Client, wait_until

needs_cables = unittest.skipUnless(outages.enter_own_network(), "no namespaces or nftables here")


def blocked_count(node):
    return int(node.client().info()["blocked_clients"])


class Case(one_shard.TestCase):
    def start(self, **options):
        shard = self.new_shard(each=lambda _: {"primary_port": eirtest.free_port()}, **options)
        outages.wire(shard)
        voters.wait_voters(shard.start(), 3)
        self.primary = shard.primary()
        self.lost, self.other = shard.replicas_of(self.primary)


@needs_cables
class Relays(Case):
    def start_workers(self):
        """Starts clients that block in BRPOP. The clients of the member that will be lost are first
        in line."""
        self.workers = []
        for node in [self.lost] * 3 + [self.other] * 3:
            self.workers.append(Client(node.options["primary-port"]))
            self.workers[-1].send("BRPOP", "jobs", 0)
            wait_until(lambda: blocked_count(self.primary) == len(self.workers))

    def expect_no_lost_job(self, reason):
        wait_until(lambda: blocked_count(self.primary) == 3, 30, "the lost workers are closed")
        self.primary.call("LPUSH", "jobs", *"abcd")
        self.assertEqual([worker.read()[1] for worker in self.workers[3:]], [b"a", b"b", b"c"])
        self.assertEqual(self.primary.call("LRANGE", "jobs", 0, -1), [b"d"])
        self.assertIn("the relaying node " + reason, self.primary.log())

    def without_goodbyes(self):
        """Drops the lost member's packets to the primary's client port. As when a host loses power,
        the primary then sees no relayed connection close."""
        return outages.dropped("ip saddr %s tcp dport %d"
                               % (outages.address_of(self.lost), self.primary.port))

    def test_a_member_that_is_cut_off_takes_no_jobs(self):
        self.start()
        self.start_workers()
        with outages.cut(self.lost):
            self.expect_no_lost_job("does not answer")
        wait_until(lambda: Client(self.lost.options["primary-port"]).call("PING") == "PONG", 30)

    def test_blocked_clients_are_closed_before_their_relay_can_give_them_up(self):
        self.start(cluster_node_timeout=60000)
        self.start_workers()
        idle = Client(self.lost.options["primary-port"])
        idle.call("CLIENT", "SETNAME", "idle")
        with outages.cut(self.lost):
            self.expect_no_lost_job("does not answer")
            self.assertIn(b"name=idle", self.primary.call("CLIENT", "LIST"))

    def test_a_request_that_the_relay_has_given_up_is_not_delivered_later(self):
        self.start(cluster_node_timeout=60000)
        client = Client(self.lost.options["primary-port"], timeout=60)
        wait_until(lambda: outages.has_short_lease(self.primary), 30)
        client.call("PING")
        with outages.cut(self.lost):
            client.send("SET", "k", "old")
            self.assertEqual(client.read_until_closed(), b"")
            unsent = ["ss", "-tnH", "state", "fin-wait-1", "dport", "=", str(self.primary.port)]
            self.assertEqual(subprocess.check_output(unsent), b"")
        wait_until(lambda: Client(self.lost.options["primary-port"]).call("PING") == "PONG", 30)
        self.assertIsNone(self.primary.call("GET", "k"))

    @eirtest.long
    def test_clients_outlast_a_long_cut_of_the_client_port(self):
        """Cuts only the relay's connections to the primary's client port. The relaying node still
        answers on the bus, so the primary still pops list elements for relayed clients that wait in
        BRPOP. No element may be lost."""
        self.start(cluster_node_timeout=60000)
        worker, leaver, writer, subscriber = (
            Client(self.lost.options["primary-port"], timeout=90) for _ in range(4))
        worker.send("BRPOP", "during", 0)
        leaver.send("BRPOP", "after", 0)
        writer.call("PING")
        subscriber.call("SUBSCRIBE", "news")
        wait_until(lambda: blocked_count(self.primary) == 2)
        with self.without_goodbyes():
            leaver.close()
            writer.send("INCR", "k")
            self.primary.client(timeout=90).call("BLPOP", "nothing", 35)
            self.assertGreater(self.lost_keepalives(), 3)
            self.primary.call("LPUSH", "during", "job")
        self.assertEqual(worker.read(), [b"during", b"job"])
        self.assertEqual(self.primary.call("PUBLISH", "news", "back"), 1)
        self.assertEqual(subscriber.read(), [b"message", b"news", b"back"])
        self.assertEqual(writer.read(), 1)
        wait_until(lambda: blocked_count(self.primary) == 0, 15, "the leaver is closed")

    def lost_keepalives(self):
        """The most unanswered keepalives on any connection from the relay to the primary."""
        sockets = subprocess.check_output(
            ["ss", "-tnoH", "src", outages.address_of(self.lost), "dport", "=",
             str(self.primary.port)], text=True)
        return max(map(int, re.findall(r"keepalive,[^,]*,(\d+)", sockets)))

    @eirtest.long
    def test_a_pipeline_behind_a_blocked_request_waits_as_long_as_that(self):
        """The primary does not read the pipeline meanwhile, so the hop's window stays full."""
        self.start(client_query_buffer_limit="1mb")
        client = Client(self.lost.options["primary-port"], timeout=90)
        client.send("BLPOP", "nothing", 35)
        for _ in range(200):
            client.send("SET", "k", bytes(50000))
        self.assertEqual([client.read() for _ in range(201)], [None] + ["OK"] * 200)

    def test_a_request_ends_when_its_primary_is_failed_and_not_replaced(self):
        self.start(cluster_node_timeout=2000, cluster_replica_no_failover="yes")
        client = Client(self.lost.options["primary-port"], timeout=60)
        client.call("PING")
        with outages.cut(self.primary):
            client.send("PING")
            self.assertEqual(client.read_until_closed(), b"")

    def test_idle_clients_of_a_primary_that_has_restarted_unnoticed_are_closed(self):
        self.start(cluster_node_timeout=60000, cluster_replica_no_failover="yes", appendonly="yes")
        self.start_workers()
        with outages.dropped("ip daddr %s tcp sport %d"
                             % (outages.address_of(self.lost), self.primary.port)):
            self.primary.kill()
            self.primary.start()
            self.assertEqual(self.workers[0].read_until_closed(), b"")

    def test_a_new_fault_gets_a_new_wait(self):
        self.start(cluster_node_timeout=60000)
        with self.without_goodbyes():
            refused = Client(self.lost.options["primary-port"], timeout=60)
            self.assertIn(b"-MASTERDOWN", refused.read_until_closed())
        self.primary.kill()
        self.assertEqual(Client(self.lost.options["primary-port"]).call("PING"), "PONG")

    def test_a_client_that_comes_after_a_quiet_time_gets_a_new_wait(self):
        """One client's wait for an unreachable primary times out. A client that connects some time
        later must get a full wait of its own: while it has no clients, the relay cannot know
        whether the primary has been back."""
        self.start(cluster_node_timeout=60000)
        port = self.lost.options["primary-port"]
        with self.without_goodbyes():
            self.assertIn(b"-MASTERDOWN", Client(port, timeout=60).read_until_closed())
            self.primary.call("BLPOP", "nothing", 2)
            later = Client(port)
            self.primary.call("BLPOP", "nothing", 1.5)
        self.assertEqual(later.call("PING"), "PONG")

    def test_clients_share_one_wait_for_a_silent_primary(self):
        self.start(cluster_node_timeout=60000)
        port = self.lost.options["primary-port"]
        for number, fault in enumerate((self.without_goodbyes(), outages.cut(self.lost))):
            wait_until(lambda: Client(port).call("PING") == "PONG", 30)
            before = int(self.lost.client().info()["eir_relay_failures"])
            with self.subTest(number), fault:
                first = Client(port, timeout=60)
                self.primary.call("BLPOP", "nothing", 1)
                second = Client(port, timeout=60)
                self.assertIn(b"-MASTERDOWN", first.read_until_closed())
                self.assertEqual(int(self.lost.client().info()["eir_relay_failures"]), before + 2)
                self.assertIn(b"-MASTERDOWN", second.read_until_closed())
        wait_until(lambda: Client(port).call("PING") == "PONG", 30)

    def test_a_member_that_has_restarted_takes_no_jobs(self):
        self.start(cluster_node_timeout=60000)
        self.start_workers()
        with self.without_goodbyes():
            self.lost.kill()
            self.lost.start()
            self.expect_no_lost_job("has restarted")
        self.assertEqual(Client(self.lost.options["primary-port"]).call("PING"), "PONG")

    def test_a_member_that_was_removed_takes_no_jobs(self):
        self.start(cluster_node_timeout=60000)
        self.start_workers()
        with self.without_goodbyes():
            wait_until(lambda: self.primary.call("CLUSTER", "FORGET", self.lost.id))
            self.expect_no_lost_job("was removed")


@needs_cables
class Listeners(Case):
    def listen(self, node, key):
        clients = [Client(node.port) for _ in range(3)] + [Client(node.port, protocol=3)]
        for client, command in zip(clients, ("SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE")):
            client.call(command, key)
        clients[-1].call("CLIENT", "TRACKING", "ON")
        clients[-1].call("GET", key)
        return clients

    def expect_closed_when_cut_off(self, node, key):
        wait_until(lambda: outages.has_short_lease(node), 30)
        listeners, other = self.listen(node, key), Client(node.port)
        with outages.cut(node):
            for client in listeners:
                self.assertEqual(client.read_until_closed(), b"")
            self.assertEqual(other.call("PING"), "PONG")
        self.assertIn("closed 4 subscribers and tracking clients", node.log())

    def test_a_primary_that_is_cut_off_closes_them(self):
        self.start(cluster_node_timeout=60000)
        self.expect_closed_when_cut_off(self.primary, "k")

    def test_listeners_of_a_cut_off_primary_are_closed_in_cluster_client_mode(self):
        with outages.wired_cluster() as cluster:
            self.expect_closed_when_cut_off(cluster.primary_of(0), outages.KEY)

    def test_short_gaps_in_the_lease_close_none(self):
        """The primary loses its lease briefly, several times. Subscribers and caching clients must
        stay connected. They would be closed if the primary were without a lease for that whole
        time."""
        self.start(cluster_node_timeout=60000)
        listeners = self.listen(self.primary, "k")
        subscriber, cache = listeners[0], listeners[-1]
        for _ in range(3):
            wait_until(lambda: outages.has_short_lease(self.primary), 30)
            with voters.stopped(self.lost, self.other):
                wait_until(lambda: self.primary.client().ask("DEL", "absent") != 0)
            wait_until(lambda: self.primary.call("PUBLISH", "k", "again") == 2)
            self.assertEqual(subscriber.read(), [b"message", b"k", b"again"])
        self.primary.call("SET", "k", "v")
        self.assertEqual(cache.read_push(), [b"invalidate", [b"k"]])


if __name__ == "__main__":
    eirtest.main()
