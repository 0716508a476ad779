"""The budget of descriptors: floods on every port, and a process that has none left."""
import contextlib
import os
import pathlib
import resource
import shutil
import signal
import socket
import subprocess
import time

import eirtest
import proxies
import voters
from eirtest import Client, free_port, wait_until
from encrypted import EncryptedCase
from hosts.small_disks import small_disk
from web.pages import ask

LIMIT, RESERVED = 160, 32
FLOOD = LIMIT + 20
# A limit of open files under which the server can open nothing more. The four allowed descriptors
# are taken by stdin, stdout, stderr and a spare for the log file.
NONE_LEFT = 4
DISK_DEADLINE_SECONDS = 10


def set_limit(server, count):
    """Sets the server's soft limit of open files, and returns the old one. The hard limit stays,
    because raising it again would take privileges."""
    soft, hard = resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (count, hard))
    return soft


@contextlib.contextmanager
def without_descriptors(server):
    before = set_limit(server, NONE_LEFT)
    yield
    set_limit(server, before)


def open_count(server):
    return len(os.listdir("/proc/%d/fd" % server.process.pid))


def backlog(port):
    with open("/proc/net/tcp", encoding="ascii") as table:
        return sum(int(row[4].split(":")[1], 16) for row in map(str.split, table)
                   if row[1].endswith(":%04X" % port) and row[3] == "0A")


def use_log_file(server):
    server.options["logfile"] = server.log_path
    return server


def wait_logged(server, text, since=0):
    wait_until(lambda: text in server.log()[since:], what="the log says %r" % text)


def wait_rewritten(client):
    def has_ended():
        info = client.info("persistence")
        return info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0" and info
    return wait_until(has_ended)["aof_last_bgrewrite_status"]


class Floods(EncryptedCase):
    def start(self, **options):
        """Starts a server with the lowest limit of file descriptors that its maxclients allows."""
        server = self.start_server(
            maxclients=LIMIT - RESERVED, appendonly="yes", tls_port=free_port(),
            http_port=free_port(), **self.authority.options(), **options)
        set_limit(server, LIMIT)
        return server

    def start_with_proxy(self):
        """A node that belongs to no cluster closes its proxy-port after proxy-timeout."""
        return self.start(cluster_enabled="yes", proxy_port=free_port(), proxy_timeout=3600000)

    def flood(self, port, count=FLOOD, is_paced=False):
        """Opens `count` connections that send nothing. With `is_paced`, each must be accepted
        before the next is opened, for a listener with a short backlog."""
        stack = self.enterContext(contextlib.ExitStack())
        for _ in range(count):
            stack.enter_context(socket.create_connection(("127.0.0.1", port)))
            if is_paced:
                wait_until(lambda: backlog(port) == 0, pause=0.001)
        wait_until(lambda: backlog(port) == 0, what="port %d has accepted the flood" % port)
        return stack

    def expect_files(self, server, client):
        client.call("BGREWRITEAOF")
        self.assertEqual(wait_rewritten(client), "ok")
        self.assertEqual(client.call("SAVE"), "OK")
        self.assertEqual(ask(server.options["http-port"], "/live")[0], 200)
        self.assertNotIn("many open files", server.log())

    def flood_each(self, server, *options):
        client = server.client()
        for port in (server.port + eirtest.BUS_OFFSET, *map(server.options.get, options),
                     server.port):
            with self.flood(port):
                self.expect_files(server, client)
            wait_until(lambda: server.call("PING"))

    def test_no_port_of_a_cluster_takes_the_last_descriptors(self):
        self.flood_each(self.start_with_proxy(), "tls-port", "proxy-port")

    def test_no_port_of_standalone_client_mode_takes_them(self):
        server = self.start(cluster_enabled="yes", cluster_client_mode="standalone",
                            primary_port=free_port(), sentinel_port=free_port())
        server.call("CLUSTER", "ADDSLOTSRANGE", 0, eirtest.SLOT_COUNT - 1)
        wait_until(lambda: Client(server.options["sentinel-port"]).call("PING"))
        self.flood_each(server, "primary-port", "sentinel-port")

    def test_a_node_that_is_flooded_on_all_ports_joins_a_cluster(self):
        server = self.start_with_proxy()
        other = self.start_server(cluster_enabled="yes")
        client = server.client()
        self.flood(server.options["tls-port"])
        self.flood(server.options["proxy-port"])
        self.flood(server.port + eirtest.BUS_OFFSET)
        self.flood(server.options["http-port"], 40, is_paced=True)
        other.call("CLUSTER", "MEET", "127.0.0.1", server.port)
        for asked in client, other.client():
            wait_until(lambda asked=asked: [
                row["link"] for row in eirtest.cluster_nodes(asked)
                if "handshake" not in row["flags"]] == ["connected"] * 2)
        self.assertEqual(client.call("CLUSTER", "SAVECONFIG"), "OK")
        self.expect_files(server, client)
        wait_logged(server, "for lack of file descriptors: the limit is %d" % LIMIT)

    def test_few_refused_clients_wait_for_a_handshake_and_the_latest_gets_its_error(self):
        server = self.start_encrypted(maxclients=10)
        client = server.client()
        client.call("PING")
        before = open_count(server)
        self.flood(server.port)
        wait_until(lambda: open_count(server) <= before + 10 + 16, 5)
        self.assertEqual(str(server.client().read()), "ERR max number of clients reached")

    def test_strangers_on_the_bus_port_leave_room_for_clients(self):
        server = self.start(cluster_enabled="yes")
        self.flood(server.port + eirtest.BUS_OFFSET)
        self.assertEqual(server.call("PING"), "PONG")

    def test_an_operator_from_priority_subnets_still_gets_in(self):
        server = self.start(cluster_enabled="yes", priority_subnets="127.0.0.2/32",
                            maxclients_reserved=2)
        self.flood(server.port)
        with socket.create_connection(("127.0.0.1", server.port), 30, ("127.0.0.2", 0)) as operator:
            operator.sendall(b"PING\r\n")
            self.assertEqual(operator.recv(100), b"+PONG\r\n")

    def test_clients_beyond_a_lowered_limit_get_an_error(self):
        path = os.path.join(self.folder, "socket")
        server = self.start_server(unixsocket=path)
        client = server.client()
        set_limit(server, 64)
        self.flood(server.port, 80)
        # Connect several times, and expect the error only on the last connection: an earlier client
        # may have closed late, and freed a descriptor.
        callers = [self.enterContext(socket.socket(socket.AF_UNIX)) for _ in range(4)]
        for caller in callers:
            caller.settimeout(30)
            caller.connect(path)
        self.assertEqual(callers[-1].recv(100), b"-ERR max number of clients reached\r\n")
        self.assertEqual(client.call("SAVE"), "OK")
        self.assertGreater(int(client.info("stats")["rejected_connections"]), 80 - 64)


class NoneLeft(eirtest.TestCase):
    def test_connections_wait_and_the_log_file_says_why(self):
        server = use_log_file(self.new_server()).start()
        with without_descriptors(server):
            waiting = server.client()
            wait_logged(server, "New connections have to wait: too many open files")
        self.assertEqual(waiting.call("PING"), "PONG")
        wait_logged(server, "New connections no longer wait")

    def test_connections_to_http_port_wait_for_a_descriptor(self):
        server = self.start_server(http_port=free_port())
        with without_descriptors(server):
            self.enterContext(socket.create_connection(("127.0.0.1", server.options["http-port"])))
            wait_logged(server, "New connections have to wait: too many open files")
        self.assertEqual(ask(server.options["http-port"], "/live")[0], 200)

    def test_a_listener_that_cannot_be_opened_is_an_error(self):
        server = self.start_server()
        client = server.client()
        client.call("PING")
        with without_descriptors(server):
            self.assertIsInstance(client.ask("CONFIG", "SET", "http-port", free_port()),
                                  eirtest.ReplyError)
        client.call("CONFIG", "SET", "http-port", free_port())

    def test_a_log_file_that_is_removed_gives_its_room_back(self):
        server = self.start_server(logfile="own.log")
        folder = "/proc/%d/fd" % server.process.pid

        def names():
            return subprocess.run(["ls", "-l", folder], capture_output=True, text=True,
                                  check=False).stdout
        os.remove(os.path.join(server.folder, "own.log"))
        wait_until(lambda: "socket:" in names() and "own.log" not in names())

    def test_the_crash_report_reaches_the_latest_log_file(self):
        server = use_log_file(self.new_server()).start()
        os.rename(server.log_path, server.log_path + ".1")
        server.call("DEBUG", "LOG", "rotated")
        set_limit(server, NONE_LEFT)
        server.signal(signal.SIGABRT)
        server.process.wait(60)
        self.assertRegex(server.log(), eirtest.CRASH)


class Starts(eirtest.TestCase):
    def refusal_under(self, *limits):
        server = self.new_server(loop_backend="epoll")
        server.words = [*limits, server.program, *server.arguments()]
        server.program = shutil.which("prlimit")
        return self.refuse_to_start(server)

    def test_too_few_descriptors_are_an_error(self):
        self.assertIn("Only 20 files may be open", self.refusal_under("--nofile=20"))


class Renegotiation(EncryptedCase):
    def expect_refusal(self, **options):
        server = self.start_encrypted(**options)
        certificate, key = self.authority.identity
        output = pathlib.Path(self.folder, "output")
        with output.open("wb") as file:
            client = self.enterContext(subprocess.Popen(
                [shutil.which("openssl"), "s_client", "-connect", server.address,
                 "-tls1_2", "-cert", certificate, "-key", key],
                stdin=subprocess.PIPE, stdout=file, stderr=file, bufsize=0))
        self.addCleanup(client.kill)
        for count in range(1, 6):  # by the last PING, an I/O thread has the connection
            client.stdin.write(b"PING\n")
            wait_until(lambda count=count: output.read_bytes().count(b"+PONG") == count)
        # Let the server finish its last send first. Otherwise the completion of that send would
        # also flush the refusal of the TLS renegotiation, which the server must send by itself.
        server.call("PING")
        client.stdin.write(b"R\n")
        wait_until(lambda: b"no renegotiation" in output.read_bytes(), 5)

    def test_the_refusal_is_sent_without_a_reply(self):
        self.expect_refusal(io_threads=1)

    def test_an_io_thread_sends_the_refusal_without_a_reply(self):
        self.expect_refusal(io_threads=2, io_threads_always_active="yes")


class Shortages(EncryptedCase):
    """A primary with TLS, proxy-port and an AOF runs out of descriptors, then out of inodes, and is
    then paused."""

    def form(self, disk):
        self.cluster = eirtest.Cluster(shards=1, replicas=2, appendonly="yes")
        self._servers += self.cluster.nodes
        for node in self.cluster.nodes:
            use_log_file(self.encrypt(node)).options["proxy-port"] = free_port()
            Client.tls_by_port[proxies.proxy_port(node)] = self.authority.context()
        self.victim, self.other, _ = self.cluster.nodes
        self.victim.options["dir"] = str(disk)
        self.cluster.start()
        self.written = []

    def write(self, node):
        """Writes a new key through proxy-port, and retries until the write is acknowledged."""
        value = b"%d" % len(self.written)
        with proxies.connect(node) as client:
            wait_until(lambda: client.call("SET", value, value))
        self.written.append(value)

    def expect_data(self, node):
        with proxies.connect(node) as client:
            self.assertEqual([client.call("GET", key) for key in self.written], self.written)

    def recover(self):
        """Checks that the node which ran out of resources recovers without help. It is then made
        the primary, and must serve all the data."""
        self.assertTrue(self.victim.is_running())
        self.cluster.wait_ok()
        if not voters.is_primary(self.victim):
            voters.promote(self.cluster, self.victim)
            self.cluster.wait_ok()
        self.write(self.victim)
        eirtest.wait_replicated(self.victim, 2)
        self.expect_data(self.victim)
        self.expect_data(self.other)
        return len(self.victim.log())

    def lack_descriptors(self, since):
        admin = self.victim.client()
        admin.call("PING")
        with without_descriptors(self.victim):
            self.enterContext(socket.create_connection(("127.0.0.1", self.victim.port)))
            wait_logged(self.victim, "New connections have to wait: too many open files", since)
            admin.ask("BGREWRITEAOF")
            self.other.call("CLUSTER", "FAILOVER")
            wait_until(lambda: voters.is_primary(self.other), 30)
            self.write(self.other)
            wait_until(lambda: any("nodes.conf" in line and "too many open files" in line
                                   for line in self.victim.log()[since:].splitlines()))

    def lack_inodes(self, since, disk):
        fillers = []
        with contextlib.suppress(OSError):
            while True:
                (filler := disk / ("filler-%d" % len(fillers))).touch()
                fillers.append(filler)
        self.write(self.other)
        self.assertIsInstance(self.victim.client().ask("SAVE"), eirtest.ReplyError)
        self.victim.client().ask("BGREWRITEAOF")
        wait_until(lambda: "no space left" in self.victim.log()[since:].lower())
        for filler in fillers:
            filler.unlink()

    def pause(self, since):
        self.write(self.victim)
        with voters.stopped(self.victim):
            until = time.monotonic() + DISK_DEADLINE_SECONDS + 1
            wait_until(lambda: any(map(voters.is_primary, self.cluster.nodes[1:])), 30)
            self.write(self.other)
            wait_until(lambda: time.monotonic() > until)
        wait_logged(self.victim, "Process was paused", since)

    def test_the_node_keeps_its_data_says_why_and_recovers(self):
        disk = small_disk(self, "nr_inodes=64")
        self.form(disk)
        self.lack_descriptors(self.recover())
        self.lack_inodes(self.recover(), disk)
        since = self.recover()
        self.pause(since)
        self.recover()
        self.assertNotIn("Writes are refused", self.victim.log()[since:])

        for node in reversed(self.cluster.nodes):
            node.kill()
        alone = self.start_server(dir=str(disk), appendonly="yes")
        self.assertEqual(alone.call("MGET", *self.written), self.written)


if __name__ == "__main__":
    eirtest.main()
