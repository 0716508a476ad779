"""eir-cli --cluster and eir-benchmark --cluster where nodes announce other addresses to clients
than they use among themselves. The container is a network namespace."""
import json
import socket
import subprocess
import tempfile
import unittest

import cli
import eirtest
import voters
from cluster_cli import eir
from eirtest import wait_until
from encrypted import EncryptedCase
from forwarder import Forwarder
from hosts import machines

needs_networks = unittest.skipUnless(machines.may_make_networks(), "needs network namespaces")


class PublishedPort(Forwarder):
    def __init__(self, machine, target):
        self.machine = machine
        super().__init__(target, port=eirtest.free_port())
        self.address = "127.0.0.1:%d" % self.port

    def connect(self):
        return self.machine.network.call(
            lambda: socket.create_connection(("127.0.0.1", self.target), timeout=5))


class Side:
    """The machine on which the test runs eir-cli, and the address by which each node is reached
    from there."""

    def __init__(self, machine, address_of=lambda node: node.address):
        self.machine, self.address_of = machine, address_of

    def run(self, *words, status=0):
        words = self.machine.words(*words) if self.machine else words
        done = cli.run(*words, text=True, status=status, seconds=60 * eirtest.PATIENCE)
        return done.out + done.err

    def tool(self, name, node, *words, status=0):
        return self.run(eirtest.eir_cli(), "--cluster", name, self.address_of(node), *words,
                        status=status)

    def ask(self, node, *words):
        host, port = self.address_of(node).split(":")
        return self.run(eirtest.eir_cli(), "-c", "-h", host, "-p", port, *words).strip()


class Containers(eirtest.TestCase):
    def start_in(self, machine, publishes=False, **options):
        node = machines.Node(machine, **{
            "cluster_enabled": "yes", "cluster_node_timeout": 2000, "protected_mode": "no",
            "cluster_consensus": "yes", "repl_diskless_sync_delay": 0, **options})
        node.port = eirtest.free_port()
        self._servers.append(node)
        if publishes:
            node.published = self.enterContext(PublishedPort(machine, node.port))
            node.options["cluster-announce-client-port"] = node.published.port
        return node.start()

    def container(self):
        machine = machines.Machine(self, "")
        return machine, Side(machine), Side(None, lambda node: node.published.address)

    def create(self, side, nodes):
        side.tool("create", nodes[0], *map(side.address_of, nodes[1:]), "--cluster-yes")
        wait_until(lambda: all("eir_consensus:on" in node.ask("CLUSTER", "INFO") and
                               "cluster_state:ok" in node.ask("CLUSTER", "INFO") for node in nodes))

    def use_every_subcommand(self, side, nodes, spare):
        first, folder = nodes[0], self.enterContext(tempfile.TemporaryDirectory())
        ids = [node.ask("CLUSTER", "MYID").strip() for node in nodes + [spare]]

        def key_count():
            return json.loads(side.tool("info", first, "--json"))["keys"]

        checked = side.tool("check", first)
        for node in nodes:
            self.assertIn(side.address_of(node), checked)
        host, port = side.address_of(first).split(":")
        side.run(eirtest.eir_benchmark(), "--cluster", "-h", host, "-p", port, "-t", "set",
                 "-n", 300, "-r", 1000, "-c", 3, "-q")
        self.assertNotIn("0\n", [node.ask("DBSIZE") for node in nodes])
        count = key_count()
        self.assertEqual(json.loads(side.tool("events", first, "--json"))["missing"], [])
        side.tool("backup", first, folder)
        side.tool("call", first, "FLUSHALL", "--cluster-only-primaries")
        self.assertEqual([node.ask("DBSIZE") for node in nodes], ["0\n"] * 3)
        side.tool("restore", first, folder)
        self.assertEqual(key_count(), count)

        # The key "06S" is in slot 0, which is the slot that moves. --cluster-pipeline makes the
        # tool move it by MIGRATE.
        self.assertEqual(first.ask("SET", "06S", "moved"), "OK\n")
        side.tool("reshard", first, "--cluster-from", ids[0], "--cluster-to", ids[1],
                  "--cluster-slots", 1, "--cluster-pipeline", 10, "--cluster-yes")
        self.assertEqual(nodes[1].ask("GET", "06S"), "moved\n")
        side.tool("add-node", spare, side.address_of(first))
        side.tool("del-node", first, ids[3])
        for words in (["set-timeout", 3000], ["fix"], ["rebalance"], ["recover"], ["scale", 3, 0]):
            side.tool(words[0], first, *words[1:])

        source = (self.start_in(side.machine, cluster_enabled="no") if side.machine
                  else self.start_server())
        beside = Side(side.machine)
        beside.ask(source, "MSET", "a", 1, "b", 2, "c", 3)
        side.tool("import", first, "--cluster-from", source.address)
        self.assertEqual(key_count(), count + 4)

        nodes[2].kill()
        missed = side.tool("call", first, "FLUSHALL", status=1)
        self.assertIn("%s (%s) was not reached" % (ids[2], side.address_of(nodes[2])), missed)


@needs_networks
class PublishedPorts(Containers):
    def check(self, is_inside):
        machine, inside, outside = self.container()
        *nodes, spare = [self.start_in(machine, publishes=True) for _ in range(4)]
        side = inside if is_inside else outside
        self.create(side, nodes)
        self.use_every_subcommand(side, nodes, spare)

    def test_from_inside(self):
        self.check(is_inside=True)

    def test_from_outside(self):
        self.check(is_inside=False)

    def test_an_announced_address_that_drops_packets_is_given_up(self):
        machine, inside, _ = self.container()
        machine.run("sh", "-c", "ip link add a type veth peer name b; ip link set b up;"
                    "ip address add 10.77.0.1/24 dev a; ip link set a up;"
                    "ip neighbour add 10.77.0.9 lladdr 02:00:00:00:00:09 dev a")
        # The first node announces no address. eir-cli then cannot tell that it is itself inside the
        # nodes' container, and tries the unreachable address that the others announce.
        nodes = [self.start_in(machine, cluster_announce_client_ipv4=address)
                 for address in ("", "10.77.0.9", "10.77.0.9")]
        self.create(inside, nodes)
        self.assertEqual(inside.tool("call", nodes[0], "PING").count("PONG"), 3)

    def test_another_cluster_at_the_inner_port_gets_no_command_and_no_password(self):
        machine, _, outside = self.container()
        nodes = [self.start_in(machine, publishes=True) for _ in range(3)]
        self.create(outside, nodes)
        nodes[2].kill()
        other = self.start_server(cluster_enabled="yes")
        with Forwarder(other.port, port=nodes[2].port, remembers=True) as inner:
            outside.tool("call", nodes[0], "FLUSHALL", status=1)
            self.assertIn(b"NODES", b"".join(inner.said))
            outside.tool("call", nodes[0], "FLUSHALL", "-a", "secret", status=1)
            self.assertNotRegex(b"".join(inner.said), b"FLUSHALL|secret")


@needs_networks
class HostName(Containers):
    def test_from_outside(self):
        host, (machine,) = machines.connect_machines(self, 1)
        *nodes, spare = [self.start_in(machine, cluster_announce_ip="127.0.0.1",
                                       cluster_announce_hostname=machine.address,
                                       cluster_preferred_endpoint_type="hostname")
                         for _ in range(4)]
        outside = Side(host, lambda node: "%s:%d" % (machine.address, node.port))
        self.create(outside, nodes)
        self.use_every_subcommand(outside, nodes, spare)

    def test_a_source_on_another_host_is_not_sent_to_its_own_loopback(self):
        host, (machine,) = machines.connect_machines(self, 1)
        nodes = [self.start_in(machine) for _ in range(3)]
        inside = Side(machine)
        self.create(inside, nodes)
        source = self.start_in(host, cluster_enabled="no")
        source.ask("SET", "a", 1)
        said = inside.tool("import", nodes[0], "--cluster-from",
                           "%s:%d" % (host.address, source.port), status=1)
        self.assertIn("only a loopback address", said)
        self.assertNotIn("migrate", source.ask("INFO", "commandstats"))


class Encrypted(EncryptedCase):
    def test_the_inner_tls_port_is_used(self):
        cluster = self.start_encrypted_cluster(
            replicas=0, cluster_announce_client_tls_port=eirtest.free_port())
        out = eir("call", cluster.nodes[0].address, "PING", options=self.authority.words())
        for node in cluster.nodes:
            self.assertIn(node.address + ": PONG", out)


class MissedNodes(eirtest.TestCase):
    def test_a_failed_node_without_slots_is_not_missed(self):
        cluster = self.start_cluster(node_timeout_ms=1000, cluster_consensus="no")
        gone, first = cluster.primaries()[:2]
        successor, name = cluster.replicas_of(gone)[0], gone.id
        gone.kill()
        wait_until(lambda: voters.is_primary(successor))
        wait_until(lambda: any(line.startswith(name) and ",fail " in line and line.endswith("ted")
                               for line in first.call("CLUSTER", "NODES").decode().splitlines()))
        words = ["call", first.address, "FLUSHALL", "--cluster-only-primaries"]
        self.assertEqual(eir(*words).count(": OK"), 3)
        eir(*words, options=["-e"], status=1)
        eir("info", first.address)

    def test_a_running_replica_that_refuses_the_tool_is_missed(self):
        cluster = self.start_cluster()
        first = cluster.primaries()[0]
        replica = cluster.replicas_of(first)[0]
        name, other = replica.id, cluster.replicas_of(cluster.primaries()[1])[0]
        for node in cluster.nodes:
            node.call("ACL", "SETUSER", "tool", "on", "+@all", "~*",
                      ">other" if node is replica else ">secret")
        login = ["--user", "tool", "--pass", "secret"]
        for verb, *words in (["call", "PING"], ["info"], ["check"], ["events"],
                             ["del-node", other.id]):
            self.assertIn(name, eir(verb, first.address, *words, options=login, status=1))
        eir("call", first.address, "PING", "--cluster-only-primaries", options=login)

    def test_another_node_at_an_announced_address_gets_no_command(self):
        other = self.start_server(cluster_enabled="yes")
        cluster = self.start_cluster(replicas=0)
        first, moved = cluster.nodes[:2]
        moved.call("CONFIG", "SET", "cluster-announce-client-port", other.port)
        wait_until(lambda: b":%d@" % other.port in first.call("CLUSTER", "NODES"))
        self.assertIn(moved.address, eir("call", first.address, "ECHO", "hello"))
        subprocess.run([eirtest.eir_benchmark(), "--cluster", "-p", str(first.port), "-t", "set",
                        "-n", "100", "-q"], stdout=subprocess.DEVNULL, timeout=60, check=True)
        self.assertNotRegex(other.call("INFO", "commandstats"), b"cmdstat_(echo|set):")


if __name__ == "__main__":
    eirtest.main()
