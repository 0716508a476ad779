"""Tests that a node does not mistake a failing DNS server for the answer that a name does not
exist.

Each test has its own DNS server, which its nodes find in a private resolv.conf. That needs a mount
namespace."""
import os
import pathlib
import socket
import subprocess
import threading
import unittest

import eirtest
import voters
from eirtest import wait_until
from hosts.environments import Place, may_unshare

NODATA, SERVFAIL, NXDOMAIN, REFUSED = 0, 2, 3, 5
MOUNT = ('for name in resolv.conf hosts nsswitch.conf; do '
         'mount --bind "$FOLDER/$name" /etc/$name || exit 9; done')


class NameServer(threading.Thread):
    """A DNS server that answers every query with the response code `code`, and no records."""

    def __init__(self):
        super().__init__(daemon=True)
        self.code = SERVFAIL
        self.ip = "127.%d.%d.%d" % tuple((os.getpid() | 1 << 23).to_bytes(3, "big"))
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((self.ip, 53))
        self.start()

    def run(self):
        while True:
            question, asker = self.socket.recvfrom(512)
            if not question:
                return
            flags = bytes([0x85, 0x80 | self.code])
            self.socket.sendto(question[:2] + flags + question[4:], asker)

    def stop(self):
        self.socket.sendto(b"", (self.ip, 53))
        self.join()
        self.socket.close()


@unittest.skipUnless(may_unshare(), "skipped: no namespaces can be made here")
class Lookups(Place):
    SHAPE = {"cluster_enabled": "yes", "cluster_shards": 1, "cluster_replicas_per_shard": 0}
    SOURCES = "files dns"

    def setUp(self):
        super().setUp()
        self.name_server = NameServer()
        self.addCleanup(self.name_server.stop)

    def place(self, seed_port):
        node = self.place_server(MOUNT, prefix="unshare -m", **self.SHAPE,
                                 cluster_seeds="seed.example:%d" % seed_port)
        pathlib.Path(node.folder, "resolv.conf").write_text("nameserver %s\n" % self.name_server.ip)
        pathlib.Path(node.folder, "hosts").write_text("127.0.0.1 localhost\n")
        pathlib.Path(node.folder, "nsswitch.conf").write_text("hosts: %s\n" % self.SOURCES)
        return node

    def wait_held(self, node):
        wait_until(lambda: "cannot be looked up because the name server fails" in node.log(), 20)
        self.assertEqual(node.client().ask("SET", "k", "v").code, "CLUSTERDOWN")

    def test_a_new_node_waits_until_it_can_join(self):
        port = eirtest.free_port()
        first = self.start_server(port=port, cluster_seeds="127.0.0.1:%d" % port, **self.SHAPE)
        wait_until(lambda: first.call("SET", "k", "v"), 20)
        second = self.place(port).start()
        self.wait_held(second)
        pathlib.Path(second.folder, "hosts").write_text("127.0.0.1 localhost seed.example\n")
        wait_until(lambda: first.client().cluster_info()["cluster_known_nodes"] == "2", 20)
        self.assertEqual(eirtest.owned_slots(second.client()), set())

    def test_a_cluster_forms_when_the_name_server_knows_no_such_seed(self):
        node = self.place(eirtest.free_port()).start()
        self.wait_held(node)
        self.name_server.code = NXDOMAIN
        wait_until(lambda: node.call("SET", "k", "v"), 20)

    def test_the_client_tells_an_unknown_name_from_a_failure(self):
        """The Helm chart's hooks depend on the text of these errors of eir-cli."""
        folder = self.place(1).folder
        unknown, failed = "Name or service not known", "Temporary failure in name resolution"
        for code, words in ((NXDOMAIN, unknown), (NODATA, unknown), (SERVFAIL, failed),
                            (REFUSED, failed)):
            self.name_server.code = code
            done = subprocess.run(
                ["unshare", "-m", "sh", "-c", MOUNT + '; exec "$0" -h seed.example PING',
                 eirtest.eir_cli()], env={**os.environ, "FOLDER": folder}, capture_output=True,
                text=True, check=False)
            self.assertIn(words, done.stderr, code)


class LookupsWithASourceBehindDns(Lookups):
    """glibc reports only the result of the last source, such as myhostname on RHEL."""
    SOURCES = "dns files"


@unittest.skipUnless(may_unshare(), "skipped: no namespaces can be made here")
class SeveralAddresses(Place):
    def test_a_link_leaves_the_address_of_a_frozen_process(self):
        """A standby's links are opened in the same way as a replica's."""
        port = eirtest.free_port()
        primaries = {ip: self.new_server(port=port, bind=ip, repl_diskless_sync_delay=0,
                                         repl_ping_replica_period=1).start()
                     for ip in ("127.0.0.1", "127.0.0.2")}
        replica = self.place_server('mount --bind "$FOLDER/hosts" /etc/hosts || exit 9',
                                    prefix="unshare -m", repl_timeout=4,
                                    environment={"RESOLV_MULTI": "on"},
                                    replicaof=("both.example", port))
        pathlib.Path(replica.folder, "hosts").write_text(
            "".join("%s both.example\n" % ip for ip in primaries))
        for ip in primaries:
            wait_until(lambda ip=ip: eirtest.Client(port, host=ip).call("SET", "address", ip))
        replica.start()
        first = wait_until(lambda: replica.call("GET", "address"), 20).decode()
        with voters.stopped(primaries[first]):
            wait_until(lambda: replica.call("GET", "address") not in (None, first.encode()), 30)


if __name__ == "__main__":
    eirtest.main()
