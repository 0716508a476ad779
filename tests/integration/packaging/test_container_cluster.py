"""Tests the container's `cluster` command and its health check, without a container runtime.

The entry point is process 1 of its own network and process namespaces, and this test publishes each
port under the same number outside. test_images.py maps the ports to other numbers, and uses a real
runtime."""
import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

import eirtest
from eirtest import wait_until
from hosts import containers
from hosts.containers import NODE_PORTS as PORTS
from hosts.environments import may_unshare
from hosts.namespaces import Namespace
from resp_client import ClusterClient

USER = "daemon"  # the local user that stands in for "valkey", the container image's user
PASSWORD = b"--hunter2 \"'\\x41 $a #\t\xc3\xa4\xff"
# The container's start script. It prints its process id on the host, and waits until its network is
# set up.
CONTAINER = """read -r pid _ < /proc/self/stat
mount -t proc proc /proc
echo "$pid"
read -r _
exec docker-entrypoint.sh "$@"
"""


@unittest.skipUnless(may_unshare() and shutil.which("ip"), "skipped: needs root and iproute2")
class Container(unittest.TestCase):
    def setUp(self):
        self.host = containers.become_host(self)
        # The test's files must not lie below a directory that other users cannot enter.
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
        with contextlib.closing(Namespace("/proc/%d/ns/net" % self.pid)) as network:
            containers.connect(self.host, network)
        for port in PORTS:
            containers.publish(self, port, under=port)
        print(file=self.runtime.stdin, flush=True)

    def remove(self):
        """Kills the container's process directly, because `unshare --kill-child` does not reach a
        process that has changed its user."""
        if self.runtime.poll() is None:
            os.kill(self.pid, signal.SIGKILL)

    def execute(self, *words):
        """Runs a command in the container as root, like `docker exec`. The test may run in a
        chroot, which entering a mount namespace would leave, so nsenter gets --root."""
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

    def test_a_variable_makes_a_cluster_of_the_server_and_its_options(self):
        self.environment.update(EIR_CLUSTER="yes", EIR_CLUSTER_SHARDS="1")
        self.start("valkey-server", "--maxmemory", "100mb")
        self.assertIn(containers.READY + "\n", self.runtime.stdout)
        self.assertTrue(self.is_healthy())
        with eirtest.Client(7001) as client:
            self.assertEqual(client.call("CONFIG", "GET", "maxmemory")[1], b"104857600")
        if eirtest.has_ip6():
            self.assertEqual(self.execute("eir-cli", "-h", "::1", "-p", "7000", "PING").stdout,
                             "PONG\n")
        self.local("kill", "all")
        self.assertFalse(self.is_healthy())

    def expect_password(self, port):
        """Checks that the password is needed, and that no process shows it."""
        said = ""
        for line in self.runtime.stdout:
            said += line
            if "Ready to accept connections" in line:
                break
        wait_until(self.is_healthy)
        with eirtest.Client(port) as client:
            self.assertEqual(client.ask("PING").code, "NOAUTH")
            client.call("AUTH", PASSWORD)
        self.assertEqual(self.execute("docker-entrypoint.sh", "eir-cli", "-p", str(port),
                                      "PING").stdout, "PONG\n")
        shown = self.execute("sh", "-c", "cat /proc/[0-9]*/cmdline; cat eir-cluster/*/log").stdout
        self.assertIn("--set-proc-title", shown)
        self.assertNotIn("hunter2", said + shown)

    def write_password(self, content):
        """Only root can read the file."""
        path = self.data + "/../password"
        with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o400), "wb") as file:
            file.write(content)
        self.environment["EIR_PASSWORD_FILE"] = path

    def test_a_server_takes_its_password_from_a_variable(self):
        self.environment["EIR_PASSWORD"] = os.fsdecode(PASSWORD)
        with open(self.data + "/my.conf", "w", encoding="utf-8") as file:
            file.write("requirepass other\nport 7000\n")
        self.start("eir-server", "my.conf", "--set-proc-title", "no")
        self.expect_password(7000)

    def test_a_server_takes_its_password_from_a_file(self):
        self.write_password(PASSWORD + b"\n")
        self.start("eir-server", VALKEY_EXTRA_FLAGS="--port 7000 --set-proc-title no")
        self.expect_password(7000)
        self.assertEqual(self.execute("stat", "-c", "%U", "/proc/1").stdout, USER + "\n")
        self.assertEqual(self.execute("docker-entrypoint.sh", "eir-server", "-v").returncode, 0)

    def test_the_cluster_takes_its_password_from_a_file(self):
        self.write_password(PASSWORD + b"\r\n")
        self.start("cluster", "--shards=1", VALKEY_EXTRA_FLAGS="--set-proc-title no")
        self.expect_password(7001)
        self.local("restart", "0")
        with eirtest.Client(7000) as client:
            self.assertEqual(client.ask("PING").code, "NOAUTH")

    def test_no_server_starts_without_the_password_that_was_meant(self):
        for content, variables, why in (
                (b"\n", {}, "is empty"), (b"a\0b", {}, "zero byte"), (b"a" * 5000, {}, "large"),
                (b"a", {"EIR_PASSWORD": "b"}, "is set too"),
                (b"a", {"EIR_PASSWORD_FILE": "missing"}, "missing: ")):
            self.write_password(content)
            done = subprocess.run(["docker-entrypoint.sh", "eir-server"], cwd=self.data, text=True,
                                  env=dict(self.environment, **variables), capture_output=True,
                                  timeout=60, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, "cannot use EIR_PASSWORD_FILE .*" + why)

    def test_a_shell_that_starts_the_server_keeps_the_password(self):
        self.environment["EIR_PASSWORD"] = os.fsdecode(PASSWORD)
        self.start("sh", "-c", "eir-server --port 7000 --set-proc-title no; exit",
                   EIR_READY_SOCKET="eir")
        self.expect_password(7000)

    def test_a_server_is_healthy_only_while_it_is_ready(self):
        def says(text):
            done = self.execute("docker-healthcheck.sh")
            return text in done.stdout and done.returncode == int(text != "ready\n")

        def call(*words):
            return self.execute("eir-cli", "-s", "socket", "-a", "a", *words).stdout
        self.start("eir-server", "--port", "0", "--unixsocket", "socket", "--requirepass", "a")
        wait_until(self.is_healthy)
        self.assertEqual(call("CONFIG", "SET", "http-port", "7001"), "OK\n")
        self.assertTrue(says("ready\n"))

        # This primary answers, but never sends its data.
        with socket.create_server(("10.0.0.1", 0)) as primary:
            call("REPLICAOF", *map(str, primary.getsockname()))
            with primary.accept()[0] as link:
                link.sendall(b"+PONG\r\n")
                wait_until(lambda: says("not ready: the replica has not finished its sync"))
        call("REPLICAOF", "NO", "ONE")
        wait_until(self.is_healthy)

    def test_a_server_is_not_healthy_while_it_loads(self):
        self.host.ip("link set lo up")
        source = eirtest.Server(enable_debug_command="yes")
        self.addCleanup(source.cleanup)
        source.start().call("DEBUG", "POPULATE", 10000)
        source.call("SAVE")
        shutil.copy(source.folder + "/dump.rdb", self.data)
        self.start("eir-server", "--key-load-delay", "100000")
        wait_until(lambda: "being loaded" in self.execute("docker-healthcheck.sh").stdout)
        self.assertFalse(self.is_healthy())

    def test_a_server_stays_in_the_foreground(self):
        self.start("eir-server", "--daemonize", "yes")
        self.assertTrue(any("daemonize is ignored" in line for line in self.runtime.stdout))
        wait_until(self.is_healthy)

    def test_a_server_that_a_shell_has_yet_to_start_is_not_healthy(self):
        self.start("sh", "-c", "echo; read -r _; exec eir-server")
        self.runtime.stdout.readline()
        self.assertFalse(self.is_healthy())

    def test_nor_is_one_on_a_later_line_of_the_command(self):
        self.start("sh", "-c", "echo\nread -r _\nnice eir-server")
        self.runtime.stdout.readline()
        self.assertFalse(self.is_healthy())

    def test_nor_is_one_that_a_shell_will_start_by_the_entry_point(self):
        self.start("sh", "-c", "echo; read -r _ && exec env A=b docker-entrypoint.sh eir-server\n")
        self.runtime.stdout.readline()
        self.assertFalse(self.is_healthy())

    def test_the_cluster_does_not_drop_a_mounted_configuration(self):
        self.start("cluster", EIR_CONFIG_FILE=eirtest.ROOT)
        self.assertEqual(self.runtime.wait(60), 1)

    def test_another_command_is_healthy(self):
        self.start("sh", "-c", "echo; read -r _", "cluster")
        self.runtime.stdout.readline()
        done = self.execute("docker-healthcheck.sh")
        self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    eirtest.main()
