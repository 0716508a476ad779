"""Tests the cluster that Eir's container image can start, under the crun runtime. The kernel
chooses the published ports.

EIR_IMAGE names the OCI archive of a release (tests/packaging/release.sh). Without it, the test
builds the slim image from the programs of this build, and uses the libraries of this machine."""
import gzip
import hashlib
import json
import os
import shutil
import socket
import ssl
import subprocess
import tarfile
import tempfile
import time
import unittest

import cli
import eirtest
from clients import announced
from hosts import containers
from hosts.containers import NODE_PORTS, READY
from hosts.environments import may_unshare
from resp_client import ClusterClient, key_slot

LIBRARIES = ("redis-py", "ioredis", "node-redis", "glide")


@unittest.skipUnless(may_unshare() and shutil.which("ip") and shutil.which("crun"),
                     "skipped: needs root, iproute2 and crun")
class Image(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        # Look for the client libraries now, while the test still has network access.
        cls.missing = list(filter(None, map(announced.why_missing, LIBRARIES)))
        cls.archive, cls.borrowed = os.environ.get("EIR_IMAGE"), []
        if cls.archive:
            return
        programs, cls.archive = cls.folder + "/eir-0-linux-x86_64.tar.gz", cls.folder + "/image"
        with tarfile.open(programs, "w") as file:
            for program in (eirtest.eir_server(), eirtest.eir_cli()):
                file.add(os.path.realpath(program), "eir/bin/" + os.path.basename(program))
        subprocess.run([eirtest.ROOT + "/tools/slim-image", programs, cls.archive], check=True,
                       stdout=subprocess.DEVNULL)
        cls.borrowed = list(filter(os.path.isdir, ("/lib", "/lib64", "/usr/lib")))

    def setUp(self):
        self.container = containers.Container(self, self.archive, self.borrowed)

    def start_clients(self, port):
        if self.missing:
            self.skipTest("skipped: " + self.missing[0])
        clients = [announced.Driver(name, self.folder, port) for name in LIBRARIES]
        for client in clients:
            self.addCleanup(client.cleanup)
        return clients

    def expect_writes_to_every_shard(self, clients):
        for client, first in [(client, len(client.said["wrote"])) for client in clients]:
            def shards(client=client, first=first):
                return {key_slot("%s:%s" % (client.name, number)) * 3 // 16384
                        for number in client.said["wrote"][first + 1:]}
            client.wait(lambda: len(shards()) == 3, "writes to every shard")

    def expect_writes_beside_isolated_primary(self, clients, nodes):
        """Checks which clients can write to every shard while a replaced primary is isolated. That
        primary cannot redirect to its successor. Of the existing clients only ioredis is checked,
        because only it asks other nodes, as with Valkey. New clients that start from another node
        must all find the successor."""
        self.expect_writes_to_every_shard([one for one in clients if one.name == "ioredis"])
        port = next(node["client_port"] for node in nodes if not node["is_isolated"])
        newcomers = self.start_clients(port)
        self.expect_writes_to_every_shard(newcomers)
        for client in newcomers:
            client.cleanup()

    def test_cluster_clients_outlive_a_kill_an_isolation_and_a_restart(self):
        published = {port: containers.publish(self, port) for port in NODE_PORTS}
        self.assertLessEqual({"%d/tcp" % port for port in published},
                             set(self.container.image["ExposedPorts"]))
        listing = "".join("%d/tcp -> 0.0.0.0:%d\n" % pair for pair in published.items())
        began = time.monotonic()
        self.container.start("cluster")
        self.container.local("announce", "127.0.0.1", "-", given=listing)
        with ClusterClient([published[7000]]) as client:
            self.assertEqual([client.call("SET", key, 1) for key in "abc"], ["OK"] * 3)
        print("served after %.2f s" % (time.monotonic() - began))
        clients = self.start_clients(published[7000])
        self.expect_writes_to_every_shard(clients)
        for fault, cure in ((["kill", "primary:0"], ["start", "all"]),
                            (["isolate", "replica:1"], ["heal"]),
                            (["isolate", "primary:1"], ["heal"]),
                            (["restart", "primary:2"], ["wait"])):
            self.container.local(*fault)
            nodes = self.container.local("wait")["nodes"]
            if fault == ["isolate", "primary:1"]:
                self.expect_writes_beside_isolated_primary(clients, nodes)
            else:
                self.expect_writes_to_every_shard(clients)
            nodes = self.container.local(*cure)["nodes"]
            self.expect_writes_to_every_shard(clients)
        self.assertEqual([node["client_port"] for node in nodes], list(published.values()))
        # Inside the container only the inner ports can be reached, and outside it only the
        # published ports.
        self.container.execute("eir-cli", "--cluster", "check", "127.0.0.1:7000")
        cli.eir("--cluster", "check", "127.0.0.1:%d" % published[7000], status=0)
        with ClusterClient([published[7000]]) as client:
            self.assertEqual([client.call("GET", key) for key in "abc"], [b"1"] * 3)

        self.assertEqual(self.container.stop(), 0)
        self.container.start("cluster")
        nodes = self.container.local("wait")["nodes"]
        self.assertEqual([node["client_port"] for node in nodes], list(NODE_PORTS))

    def test_one_published_port_of_the_proxy_serves_any_client(self):
        port = containers.publish(self, 6379)
        self.container.start(EIR_CLUSTER="true", EIR_CLUSTER_PROXY="6379")
        self.container.await_log(READY)
        with eirtest.Client(port) as client:
            self.assertEqual(client.call("MSET", "a", 1, "b", 2), "OK")
        nodes = self.container.local("announce", "--proxy", "127.0.0.1", "6379=%d" % port)["nodes"]
        self.assertEqual(nodes[0]["proxy_port"], port)
        clients = self.start_clients(port)
        self.expect_writes_to_every_shard(clients)
        self.container.local("kill", str(next(n["node"] for n in nodes[1:] if n["is_primary"])))
        self.expect_writes_to_every_shard(clients)

    def test_variables_choose_shape_password_host_and_tls(self):
        self.container.start(EIR_CLUSTER="yes", EIR_CLUSTER_SHARDS="2", EIR_CLUSTER_REPLICAS="0",
                             EIR_CLUSTER_PASSWORD="--two words", EIR_CLUSTER_TLS="yes",
                             EIR_CLUSTER_FIRST_PORT="6379", EIR_CLUSTER_HOST=containers.ADDRESS,
                             EIR_CLUSTER_PROXY="", EIR_CLUSTER_PORT="tcp://10.0.0.9:6379")
        self.container.await_log(READY)
        authority = self.container.root + "/data/eir-cluster/tls/ca.crt"
        tls = ssl.create_default_context(cafile=authority)
        tls.verify_flags |= ssl.VERIFY_X509_STRICT
        link = tls.wrap_socket(socket.create_connection((containers.ADDRESS, 6380)),
                               server_hostname=containers.ADDRESS)
        with link, link.makefile("rb") as file:
            link.sendall(b'PING\r\nAUTH "--two words"\r\nGET a\r\nGET b\r\n')
            replies = [file.readline() for _ in range(4)]
        self.assertEqual([reply[:7] for reply in replies[:2]], [b"-NOAUTH", b"+OK\r\n"])
        self.assertRegex(b"".join(replies), rb"-MOVED \d+ 10\.0\.0\.2:6379\r\n")
        self.assertIn(b"$-1\r\n", replies)

    def test_it_runs_one_server_by_default(self):
        port = containers.publish(self, 6379)
        for words, memory in (((), b"0"), (("--maxmemory", "100mb"), b"104857600")):
            self.container.start(*words, EIR_CLUSTER_PASSWORD="secret")
            self.container.await_log("Ready to accept connections")
            self.assertIn("EIR_CLUSTER_PASSWORD is ignored", self.container.log())
            with eirtest.Client(port) as client:
                self.assertEqual(client.call("CONFIG", "GET", "maxmemory")[1], memory)
                self.assertEqual(client.call("INCR", "starts"), 1 + len(words) // 2)
            self.assertEqual(self.container.execute("valkey-cli", "PING"), "PONG\n")
            self.assertEqual(self.container.stop(), 0)

    def is_healthy(self):
        """Raises an error unless the image's own health check passes."""
        return self.container.execute(*self.container.image["Healthcheck"]["Test"][1:])

    def test_the_health_check_knows_a_server_and_the_cluster(self):
        for words in (["--port", "7777", "--http-port", "0", "--daemonize", "yes"],
                      ["cluster", "--shards=1"]):
            self.container.start(*words, EIR_PASSWORD="secret")
            self.container.await_log("Ready to accept connections")
            eirtest.wait_until(self.is_healthy)
            self.assertEqual(self.container.stop(), 0)

    def test_a_mounted_configuration_is_read_beside_options(self):
        path = self.container.root + "/usr/local/etc/valkey/valkey.conf"
        os.makedirs(path)
        self.container.start()
        self.assertEqual(self.container.process.wait(60), 1)
        self.assertIn("Is a directory", self.container.log())
        os.rmdir(path)
        with open(path, "w", encoding="utf-8") as file:
            file.write("requirepass secret\n")
        self.container.start("--maxmemory", "100mb")
        self.container.await_log("Ready to accept connections")
        with eirtest.Client(containers.publish(self, 6379)) as client:
            self.assertEqual(client.ask("PING").code, "NOAUTH")

    def test_the_archive_lists_its_image_for_docker_load(self):
        with tarfile.open(self.archive) as archive:
            archive.extractall(self.folder + "/layout")
        again = self.folder + "/again"
        with open(again, "wb") as file:
            subprocess.run(["python3", eirtest.ROOT + "/tools/image_archive.py",
                            self.folder + "/layout", "eir:1"], stdout=file, check=True)
        for path in self.archive, again:
            with tarfile.open(path) as archive:
                listed, = json.load(archive.extractfile("manifest.json"))
                config = json.load(archive.extractfile(listed["Config"]))
                layers = [gzip.open(archive.extractfile(name)).read() for name in listed["Layers"]]
            self.assertRegex(listed["RepoTags"][0], "^eir:")
            self.assertEqual(config["rootfs"]["diff_ids"],
                             ["sha256:" + hashlib.sha256(layer).hexdigest() for layer in layers])
        self.assertEqual(config["config"]["Healthcheck"]["Test"], ["CMD", "docker-healthcheck.sh"])

    def test_mistakes_are_named(self):
        for words, variables, said in (
                (["cluster", "--requirepass", "x"], {}, "--option requirepass=VALUE"),
                (["cluster", "--dir=x"], {}, "use --workdir"),
                (["--dir x"], {"EIR_CLUSTER": "yes"}, "use --workdir"),
                ([], {"EIR_CLUSTER": "perhaps"}, "EIR_CLUSTER must be yes or no"),
                ([], {"EIR_CLUSTER": "1", "EIR_CLUSTER_HOST": "a b"}, "is no host for clients")):
            self.container.start(*words, **variables)
            self.assertEqual(self.container.process.wait(60), 1)
            self.assertIn(said, self.container.log())


if __name__ == "__main__":
    eirtest.main()
