"""A node, replica or site whose release is too old is refused, with the cure. What release 0.5 says
here was recorded from that program."""
import pathlib
import re
import socket
import threading

import eirtest
import sites
from eirtest import wait_until
from resp_client import encode
from web import pages

SAMPLES = pathlib.Path(eirtest.ROOT, "tests", "data", "released", "refused")
CURE = r"runs a release of Eir before 0\.\d+\. Either upgrade to 0\.\d+ first or stop all nodes"
HANDSHAKE = ["REPLCONF", "capa", "eof", "capa", "psync2", "capa", "eir-redis", "capa", "eir-json",
             "version", "9.1.2"]
SITE = (b"node:2c134a16d7f314b233e7990bfe52841118971298\n%s\ntime:1799173020870\n"
        b"slots:6972980507757043555\nmemory:3472088\n"
        b"repl-id:6b21ffec2f1ac07f328d62a4e919a1241e638dd2\nformer-id:" + b"0" * 40 +
        b"\nformer-end:-1\ndatabases:cluster/1/\nmap:16384:0,\n")


def read_until_closed(link):
    with link.makefile("rb") as stream:
        return stream.read()


def answer_all(test, port, answer):
    listener = socket.create_server(("127.0.0.1", port))
    test.addCleanup(listener.close)
    test.addCleanup(listener.shutdown, socket.SHUT_RDWR)

    def serve():
        try:
            while True:
                link = listener.accept()[0]
                test.addCleanup(link.close)
                link.sendall(answer)
        except OSError:  # the test is over
            pass
    threading.Thread(target=serve, daemon=True).start()


class Bus(eirtest.TestCase):
    def expect_refusal(self, node, message):
        sender = message[40:80].decode()
        wait_until(lambda: re.search("Refused node .*%s.* %s" % (sender[:8], CURE), node.log()))
        self.assertNotIn(sender, node.call("CLUSTER", "NODES").decode())

    def test_its_meet_gets_no_answer_whether_or_not_it_would_have_to_prove_a_password(self):
        meet = (SAMPLES / "meet").read_bytes()
        for password in None, "sesame":
            node = self.start_server(cluster_enabled="yes")
            if password:
                node.require(password)
            with socket.create_connection(("127.0.0.1", node.port + 10000), 20) as link:
                link.sendall(meet)
                self.assertEqual(read_until_closed(link), b"")
            self.expect_refusal(node, meet)

    def test_its_answer_ends_the_link(self):
        pong = (SAMPLES / "pong").read_bytes()
        node = self.start_server(cluster_enabled="yes")
        with socket.create_server(("127.0.0.1", 0)) as listener:
            port = listener.getsockname()[1]
            node.call("CLUSTER", "MEET", "127.0.0.1", port, port)
            with listener.accept()[0] as link:
                link.settimeout(20)
                version = link.recv(2256, socket.MSG_WAITALL)[2218]
                link.sendall(pong)
                read_until_closed(link)
        self.expect_refusal(node, pong)
        minor = node.client().info("server")["eir_version"].split(".")[1]
        self.assertEqual(6 + (version - 1) // 8, int(minor), "raise base/release.h too")

    def test_a_node_among_such_members_stops_a_rollout_and_names_the_cure(self):
        cluster = self.start_cluster(shards=1, replicas=2, node_timeout_ms=1000)
        node, *others = cluster.nodes
        for member in cluster.nodes:
            member.kill()
        for member in others:
            answer_all(self, member.port + 10000, (SAMPLES / "pong").read_bytes())
        node.options["http-port"] = port = eirtest.free_port()
        node.options["cluster-seeds"] = "127.0.0.1:%d" % others[0].port
        node.start()
        wait_until(lambda: re.search(CURE, pages.ask(port, "/ready")[1]))
        # Without the rule, a node that reaches nobody is ready after three seconds.
        wait_until(lambda: int(node.client().info("server")["uptime_in_seconds"]) > 4)
        self.assertEqual(pages.ask(port, "/ready")[0], 503)
        health = str(node.call("CLUSTER", "HEALTH"))
        self.assertLess(health.index("'outdated'"), health.index("'no-quorum'"))
        self.assertEqual(health.count("'outdated'"), 2, health)


class Replication(sites.TestCase):
    def test_a_replica_and_a_standby_get_no_data(self):
        for kind, words in ("replica", []), ("standby", ["capa", "eir-standby"]):
            node = self.start_server()
            with node.client() as client:
                client.call(*HANDSHAKE, *words)
                self.assertRegex(str(client.ask("PSYNC", "?", -1)), "NOMASTERLINK .*" + CURE)
            wait_until(lambda node=node, kind=kind:
                       re.search("Refused %s .*%s" % (kind, CURE), node.log()))
            self.assertEqual(sites.counter(node, "sync_full"), 0)

    def test_a_standby_does_not_copy_such_a_site(self):
        active, standby = self.start_pair()
        pair = re.search(rb"pair:.*", active.nodes[0].call("REPLCONF", "eir-standby"))[0]
        answer = encode(SITE % pair).split(b"\r\n", 1)[1]
        port = active.nodes[0].port
        for node in active.nodes:
            node.kill()
        answer_all(self, port, answer)
        wait_until(lambda: re.search(CURE, sites.status_of(standby.nodes[0])["obstacle"]), 30)


if __name__ == "__main__":
    eirtest.main()
