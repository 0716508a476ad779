"""Clusters over TLS: clients, failover, Valkey nodes, expiring certificates, switching to TLS."""
import json
import os
import shutil
import signal
import socket
import subprocess
import time
from unittest import mock

import eirtest
import outages
from certificates import context_of
from clients.node_libraries import NodeClientTests
from eirtest import Writer, wait_until
from encrypted import ClusterCase, epochs
from resp_client import Client, key_in_slot


@eirtest.long
class NodeClients(NodeClientTests, ClusterCase):
    def start_cluster(self):
        files = json.dumps([self.authority.ca, *self.authority.identity])
        self.enterContext(mock.patch.dict(os.environ, TLS_FILES=files))
        return self.start_encrypted_cluster()


class Clusters(ClusterCase):
    def test_heartbeats_are_answered_beside_a_busy_loop(self):
        cluster = self.start_encrypted_cluster()
        outages.wait_heartbeats(cluster)
        free = cluster.primary_of(0)
        busy = outages.other_voters(cluster, free)[0]
        with busy.client() as client:
            client.send("DEBUG", "SLEEP", 20)
            wait_until(lambda: outages.lease_of(free)["busy"] == 1)

    @eirtest.long
    def test_python_redis_over_a_failover(self):
        try:
            import redis.cluster
        except ImportError:
            self.skipTest("python3-redis is missing")
        cluster = self.start_encrypted_cluster()
        certificate, key = self.authority.identity
        tls = dict(ssl=True, ssl_ca_certs=self.authority.ca, ssl_certfile=certificate,
                   ssl_keyfile=key)
        self.assertTrue(redis.Redis("127.0.0.1", self.start_encrypted().port, **tls).ping())
        client = redis.cluster.RedisCluster("127.0.0.1", cluster.primary_of(16000).port, **tls)
        self.assertEqual([client.incr(at) for at in range(100)], [1] * 100)
        self.fail_over(cluster)
        self.assertEqual([client.incr(at) for at in range(100)], [2] * 100)

    @eirtest.needs_peer
    @eirtest.long
    def test_beside_valkey(self):
        programs = [eirtest.eir_server(), eirtest.peer("valkey-server")]
        cluster = self.start_encrypted_cluster(form="commands", programs=programs,
                                               node_timeout_ms=2000, repl_diskless_sync_delay=0)
        keys = eirtest.keys_of_slots(range(0, 16384, 64))
        eirtest.fill_slots(cluster, "before", keys)
        before = eirtest.read_slots(cluster, keys)
        source, target = (node.id for node in cluster.nodes[:2])
        for cli, ends in ((eirtest.eir_cli(), (source, target)),
                          (eirtest.peer("valkey-cli"), (target, source))):
            tool = [cli, *self.authority.words(), "--cluster"]
            first = cluster.nodes[0].address
            wait_until(lambda: subprocess.call([*tool, "check", first],
                                               stdout=subprocess.DEVNULL) == 0)
            subprocess.run([*tool, "reshard", first, "--cluster-from", ends[0], "--cluster-to",
                            ends[1], "--cluster-slots", "2", "--cluster-yes", "--cluster-pipeline",
                            "10"], check=True)
        self.fail_over(cluster)  # fail over from Eir to Valkey
        self.fail_over(cluster)  # then fail over from Valkey back to Eir
        self.assertEqual(eirtest.read_slots(cluster, keys), before)

    def test_the_tls_port_is_known_from_the_first_answer_on(self):
        one, other = (self.start_encrypted(cluster_enabled="yes") for _ in range(2))
        # Make the first node drop incoming PINGs, so that it can learn the other node's TLS port
        # only from the answer to its MEET.
        one.call("DEBUG", "DROP-CLUSTER-PACKET-FILTER", 0)
        other.call("CLUSTER", "ADDSLOTS", 0)
        one.call("CLUSTER", "MEET", "127.0.0.1", other.port)
        self.assertEqual(wait_until(lambda: one.call("CLUSTER", "SLOTS"))[0][2][1], other.port)

    def test_slots_move(self):
        cluster = self.start_encrypted_cluster(replicas=0)
        source, target, key = cluster.primary_of(0), cluster.primary_of(8000), key_in_slot(0)
        source.call("SET", key, "moved")
        source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", target.id)
        wait_until(lambda: target.call("GET", key) == b"moved")

    def test_the_bus_wants_a_certificate_whatever_clients_need(self):
        node = self.start_encrypted(cluster_enabled="yes", tls_auth_clients="no")
        bus = ("127.0.0.1", node.port + eirtest.BUS_OFFSET)
        anonymous = context_of(self.authority.ca, None)
        with Client(node.port, tls=anonymous) as client:
            client.call("PING")
            session = client.socket.session
        with self.assertRaisesRegex(OSError, "certificate required"):
            with anonymous.wrap_socket(socket.create_connection(bus, 30), session=session,
                                       server_hostname="localhost") as link:
                link.recv(1)
        self.start_server(cluster_enabled="yes").call("CLUSTER", "MEET", "127.0.0.1", node.port)
        wait_until(lambda: "Refused a cluster bus connection without TLS" in node.log())
        self.assertEqual(node.client().cluster_info()["cluster_known_nodes"], "1")

    def test_a_slow_handshake_on_the_bus_is_not_abandoned(self):
        one, slow = (self.start_encrypted(cluster_enabled="yes", cluster_node_timeout=60000)
                     for _ in range(2))
        one.call("CLUSTER", "MEET", "127.0.0.1", slow.port)
        slow_id = slow.call("CLUSTER", "MYID")
        wait_until(lambda: slow_id in one.call("CLUSTER", "NODES"))
        wait_until(lambda: one.call("CLUSTER", "MYID") in slow.call("CLUSTER", "NODES"))

        def outbound_links():
            links = [dict(zip(link[::2], link[1::2])) for link in one.call("CLUSTER", "LINKS")]
            return [link[b"create-time"] for link in links if link[b"direction"] == b"to"]

        slow.signal(signal.SIGSTOP)  # the kernel still accepts connections for the paused node
        self.addCleanup(slow.signal, signal.SIGCONT)
        one.call("DEBUG", "CLUSTERLINK", "KILL", "TO", slow_id)
        wait_until(lambda: has_links_to(one, [slow.port]))
        created = outbound_links()
        time.sleep(1.5)  # stall the TLS handshake for longer than a bus link's connect timeout
        slow.signal(signal.SIGCONT)
        with slow.client() as subscriber:
            subscriber.call("SUBSCRIBE", "news")
            one.call("PUBLISH", "news", "heard")
            self.assertEqual(subscriber.read()[2], b"heard")
        (before,), (after,) = created, outbound_links()
        # The link's creation time may vary slightly between replies, because it is computed from
        # two clocks.
        self.assertAlmostEqual(after, before, delta=500)

    def test_a_foreign_primary_is_not_followed(self):
        replica = self.start_encrypted()
        self.authority = self.new_authority("other")
        primary = self.start_encrypted(tls_auth_clients="no")
        replica.call("REPLICAOF", "localhost", primary.port)
        wait_until(lambda: "certificate verify failed" in replica.log())
        self.assertEqual(primary.client().info("stats")["sync_full"], "0")

    @eirtest.long
    def test_all_certificates_end_at_once(self):
        cluster = self.start_encrypted_cluster()
        counters, before = self.begin_counting(cluster), epochs(cluster)
        clients = [node.client() for node in cluster.nodes]
        short = self.authority.issue("short", ends=int(os.environ.get("EIR_CERTIFICATE_LIFE", 6)))
        # Send to all nodes before reading a reply. Done one by one, a busy machine would reach the
        # last node after the certificate has expired.
        for client in clients:
            client.send("CONFIG", "SET", "tls-cert-file", short[0], "tls-key-file", short[1])
        self.assertEqual({client.read() for client in clients}, {"OK"})
        wait_until(lambda: all("has expired" in node.log() for node in cluster.nodes), 60)
        self.assertRaisesRegex(OSError, "expired", wait_for_refusal, cluster.nodes[0])
        self.expect_counting(counters)
        for source, path in zip(self.authority.identity, short):
            shutil.copy(source, path)
        cluster.wait_ok()
        self.expect_counting(counters)
        self.assertEqual(epochs(cluster), before)
        counters[0].end()
        self.fail_over(cluster)

    @eirtest.long
    def test_from_plain_to_the_secret_to_tls_and_back_under_load(self):
        cluster = self.start_cluster()
        counters, before = self.begin_counting(cluster), epochs(cluster)
        ports = {node: eirtest.free_port() for node in cluster.nodes}
        files = [word for pair in self.authority.options().items() for word in pair]

        def everywhere(words, is_done=lambda node: True):
            for node in cluster.nodes:
                node.call("CONFIG", "SET", *words(node))
                wait_until(lambda: is_done(node))
                cluster.wait_ok()
                self.expect_counting(counters)

        def told(node, **options):
            with Client(ports[node] if options else node.port, **options) as client:
                return {row[1] for shard in client.call("CLUSTER", "SLOTS") for row in shard[2:]}

        def links_are_encrypted(node):
            info = node.client().info("cluster")
            return info["eir_links_plain"] == "0" and len(node.call("CLUSTER", "LINKS")) >= 10

        everywhere(lambda node: ["cluster-secret", "sesame"])
        for node in cluster.nodes:
            wait_until(lambda: node.client().info()["cluster_links_unproved"] == "0")
        everywhere(lambda node: ["cluster-secret-required", "yes"])
        everywhere(lambda node: ["tls-port", ports[node], *files])
        context = self.authority.context()
        for node in cluster.nodes:
            wait_until(lambda: told(node, tls=context) == set(ports.values()))
        everywhere(lambda node: ["tls-replication", "yes", "tls-cluster", "yes"],
                   links_are_encrypted)
        for node in cluster.nodes:
            self.assertEqual(told(node), {node.port for node in cluster.nodes})
            self.assertEqual(told(node, tls=context), set(ports.values()))
            role = node.call("ROLE")
            self.assertTrue(role[0] == b"master" or role[2] in ports.values())
        everywhere(lambda node: ["tls-replication", "no", "tls-cluster", "no"])
        everywhere(lambda node: ["tls-port", 0, "cluster-secret-required", "no"])
        everywhere(lambda node: ["cluster-secret", ""])
        self.assertEqual(epochs(cluster), before)
        with Writer(cluster) as writer:
            cluster.primary_of(0).kill()
            writer.wait_progress(600)

    def test_all_nodes_take_each_step_at_the_same_moment(self):
        cluster = self.start_cluster()
        before = epochs(cluster)
        ports = {node: eirtest.free_port() for node in cluster.nodes}
        files = [word for pair in self.authority.options().items() for word in pair]
        clients = [node.client() for node in cluster.nodes]

        def at_once(words):
            for node in cluster.nodes:
                node.signal(signal.SIGSTOP)
            for node, client in zip(cluster.nodes, clients):
                client.send("CONFIG", "SET", *words(node))
            for node in cluster.nodes:
                node.signal(signal.SIGCONT)
            self.assertEqual([client.read() for client in clients], ["OK"] * 6)

        at_once(lambda node: ["tls-port", ports[node], *files])
        at_once(lambda node: ["tls-replication", "yes", "tls-cluster", "yes"])
        wait_until(lambda: all(client.info()["eir_links_plain"] == "0" for client in clients), 30)
        wait_until(lambda: all(has_links_to(client, ports.values()) for client in clients))
        cluster.wait_ok()
        at_once(lambda node: ["port", 0])
        self.assertRaises(ConnectionRefusedError, socket.create_connection,
                          ("127.0.0.1", cluster.nodes[0].port + eirtest.BUS_OFFSET))
        at_once(lambda node: ["port", node.port])
        at_once(lambda node: ["tls-replication", "no", "tls-cluster", "no"])
        plain = [node.port for node in cluster.nodes]
        wait_until(lambda: all(has_links_to(client, plain) for client in clients), 30)
        cluster.wait_ok()
        self.assertEqual(epochs(cluster), before)

    def test_all_nodes_restart_into_tls_and_back(self):
        cluster = self.start_cluster(replicas=0)
        ports = {node: eirtest.free_port() for node in cluster.nodes}
        for value, expected in (("yes", ports.values()), ("no", [node.port for node in ports])):
            for node in cluster.nodes:
                node.stop()
            for node in cluster.nodes:
                node.options.update({"tls-port": ports[node], "tls-cluster": value,
                                     **self.authority.options()})
                node.start()
            wait_until(lambda: all(has_links_to(node, expected) for node in cluster.nodes))
            cluster.wait_ok()

    def test_the_tool_makes_certificates_and_a_cluster(self):
        tool = [os.path.join(eirtest.ROOT, "tools", "cluster"), "--dir", self.folder + "/cluster"]
        self.addCleanup(subprocess.run, [*tool, "down"], capture_output=True)
        port = eirtest.free_ports(3)
        said = subprocess.run([*tool, "up", "--tls", "--replicas", "0", "--port", str(port),
                               "--server", eirtest.eir_server()], capture_output=True, text=True)
        self.assertEqual(said.returncode, 0, said)
        words = said.stdout.split("Connect with: ")[1].split()[1:]
        for key in "abc":
            self.assertEqual(subprocess.check_output([eirtest.eir_cli(), *words, "INCR", key]),
                             b"1\n")


def has_links_to(client, ports):
    """Whether CLUSTER NODES shows a connected bus link to each node whose client port is in
    `ports`."""
    lines = client.call("CLUSTER", "NODES").decode().splitlines()
    return all(any("@%d" % (port + eirtest.BUS_OFFSET) in line and " connected" in line
                   for line in lines) for port in ports)


def wait_for_refusal(node):
    """Sends PING for up to 5 s, until the expired certificate raises an error. TLS libraries differ
    on whether a certificate is valid in its last second."""
    deadline = time.monotonic() + 5
    while time.monotonic() < deadline:
        node.call("PING")


if __name__ == "__main__":
    eirtest.main()
