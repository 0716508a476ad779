"""The container's word `cluster` and its health check, without a container runtime.

The entry point is process 1 of its own network and process namespaces. This test is the host, in a
network namespace too, and forwards 127.0.0.1:7000-7005 to the container as Docker's proxy does."""
import contextlib
import ctypes
import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import unittest

import eirtest
from eirtest import wait_until
from environments import may_unshare
from resp_client import ClusterClient

CLONE_NEWNET = 0x40000000
ADDRESS = "10.0.0.2"
PORTS = range(7000, 7006)
USER = "daemon"  # in the image it is valkey
# Tells its process id on the host, and waits for its network.
CONTAINER = """read -r pid _ < /proc/self/stat
mount -t proc proc /proc
echo "$pid"
read -r _
exec docker-entrypoint.sh "$@"
"""


def copy(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def forward(client, port):
    with client, contextlib.suppress(OSError), socket.create_connection((ADDRESS, port)) as node:
        threading.Thread(target=copy, args=(node, client), daemon=True).start()
        copy(client, node)


def publish(listener, port):
    with contextlib.suppress(OSError):
        while True:
            threading.Thread(target=forward, args=(listener.accept()[0], port), daemon=True).start()


@unittest.skipUnless(may_unshare() and shutil.which("ip"), "skipped: needs root and iproute2")
class Container(unittest.TestCase):
    def setUp(self):
        self.assertEqual(ctypes.CDLL(None).unshare(CLONE_NEWNET), 0)
        # Not below a directory that other users cannot enter.
        place = tempfile.mkdtemp(prefix="eirtest-")
        self.addCleanup(shutil.rmtree, place)
        os.chmod(place, 0o755)
        self.data = os.path.join(place, "data")
        os.mkdir(self.data)
        for program in (eirtest.eir_server(), eirtest.eir_cli()):
            os.chmod(shutil.copy(program, place), 0o755)
        for name in ("docker-entrypoint.sh", "docker-healthcheck.sh"):
            with open(os.path.join(eirtest.ROOT, "packaging", "container", name)) as file:
                text = file.read().replace("user=valkey\n", "user=%s\n" % USER)
            with open(os.path.join(place, name), "w") as file:
                file.write(text)
            os.chmod(file.name, 0o755)
        self.environment = dict(os.environ, PATH=place + ":" + os.environ["PATH"])

    def start(self, *words, **variables):
        self.runtime = subprocess.Popen(
            ["unshare", "-mnpf", "--kill-child", "sh", "-ec", CONTAINER, "sh", *words],
            cwd=self.data, env=dict(self.environment, **variables), text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=eirtest._die_with_parent)
        self.addCleanup(self.runtime.communicate)
        self.addCleanup(self.runtime.kill)
        self.pid = int(self.runtime.stdout.readline())
        self.addCleanup(self.remove)
        subprocess.run(["sh", "-ec", """ip link set lo up
            ip link add host up type veth peer name eth0 netns $0
            ip address add 10.0.0.1/24 dev host
            nsenter -n -t $0 sh -ec "ip link set lo up; ip link set eth0 up
                ip address add $1/24 dev eth0"
            """, str(self.pid), ADDRESS], check=True)
        for port in PORTS:
            listener = self.enterContext(socket.create_server(("127.0.0.1", port)))
            threading.Thread(target=publish, args=(listener, port), daemon=True).start()
        print(file=self.runtime.stdin, flush=True)

    def remove(self):
        """--kill-child does not reach a process that has changed its user."""
        if self.runtime.poll() is None:
            os.kill(self.pid, signal.SIGKILL)

    def execute(self, *words):
        """As `docker exec` does: as root. Entering a mount namespace leaves a chroot in which the
        test may run, and --root returns to it."""
        return subprocess.run(
            ["nsenter", "-m", "-n", "-p", "--root", "--wd", "-t", str(self.pid), *words],
            text=True, env=self.environment, capture_output=True, check=False)

    def local(self, *words):
        done = self.execute("eir-cli", "--cluster", "local", *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def is_healthy(self):
        return self.execute("docker-healthcheck.sh").returncode == 0

    def test_the_host_uses_the_cluster_through_published_ports(self):
        self.start("cluster", VALKEY_EXTRA_FLAGS="--requirepass secret")
        self.assertTrue(any(line.startswith("Connect with") for line in self.runtime.stdout))
        wait_until(self.is_healthy)
        with eirtest.Client(7000, password="secret") as client:
            self.assertEqual({tuple(node[:2]) for shard in client.call("CLUSTER", "SLOTS")
                              for node in shard[2:]} - {(b"127.0.0.1", port) for port in PORTS},
                             set())
        with eirtest.Client(7000) as client:
            self.assertRaisesRegex(eirtest.ReplyError, "NOAUTH", client.call, "PING")
        self.local("kill", "primary:0")
        with ClusterClient(PORTS, password="secret") as client:
            self.assertEqual([client.call("SET", key, 1, seconds=60) for key in "abc"], ["OK"] * 3)
        wait_until(self.is_healthy)

        self.local("start", "all")
        processes = ["/proc/%d" % row["pid"] for row in json.loads(self.local("status", "--json"))]
        self.assertEqual(self.execute("stat", "-c", "%U", *processes).stdout.split(), [USER] * 6)
        self.local("pause", "all")
        wait_until(lambda: not self.is_healthy())
        os.kill(self.pid, signal.SIGTERM)
        self.assertEqual(self.runtime.wait(60), 0)
        self.assertIn("6 nodes stopped", self.runtime.stdout.read())

    def test_another_command_is_healthy(self):
        self.start("sh", "-c", "echo; read -r _", "cluster")
        self.runtime.stdout.readline()
        done = self.execute("docker-healthcheck.sh")
        self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    eirtest.main()
