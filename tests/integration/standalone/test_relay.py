"""Tests primary-port: what a client sees when a node relays it to the primary, and that relaying
gives the client no additional rights."""
import os
import signal
import socket
import tempfile
import threading
import time
import unittest

import eirtest
import one_shard
import voters
from certificates import Authority, context_of
from eirtest import wait_until
from hosts.machines import Node, connect_machines, may_make_networks
from resp_client import Client, ReplyError, encode

MIB = 1 << 20
HELLO = b"\xfeEIR-RELAY-1\r\n"


def door(node, **options):
    return Client(node.options["primary-port"], **options)


def field(node, name):
    return int(node.client().info()[name])


def client_info(client):
    return dict(word.split("=", 1) for word in client.text("CLIENT", "INFO").split())


class RelayCase(one_shard.TestCase):
    def start(self, each=lambda index: {}, **options):
        self.shard = self.start_shard(
            each=lambda index: {"primary_port": eirtest.free_port(), **each(index)}, **options)
        voters.wait_voters(self.shard, 3)
        self.find_roles()
        eirtest.wait_replicated(self.primary, 2)

    def find_roles(self):
        self.primary = self.shard.primary()
        self.replica, self.other = self.shard.replicas_of(self.primary)


class Relaying(RelayCase):
    def test_connections_are_relayed_whole(self):
        self.start()
        run_id = self.primary.client().info()["run_id"]
        for node in self.shard.nodes:
            self.assertEqual(door(node).info()["run_id"], run_id)
        one, two = door(self.replica, protocol=3), door(self.other)
        self.assertEqual(one.pipeline([("MULTI",), ("SET", "a", 1), ("INCR", "b"), ("EXEC",)])[-1],
                         ["OK", 1])
        two.send("BLPOP", "jobs", 0)
        wait_until(lambda: field(self.primary, "blocked_clients") == 1)
        one.call("RPUSH", "jobs", "x")
        self.assertEqual(two.read(), [b"jobs", b"x"])
        one.call("CLIENT", "TRACKING", "ON")
        one.call("GET", "a")
        two.call("SET", "a", 2)
        self.assertEqual(one.read_push(), [b"invalidate", [b"a"]])
        two.call("SUBSCRIBE", "news")
        self.assertEqual(one.call("PUBLISH", "news", "hello"), 1)
        self.assertEqual(two.read(), [b"message", b"news", b"hello"])
        self.assertEqual(field(self.replica, "eir_relay_clients"), 1)
        self.assertGreater(field(self.replica, "eir_relay_reply_bytes"), 0)

        address = "%s:%d" % one.socket.getsockname()
        info = client_info(one)
        self.assertEqual((info["addr"], info["laddr"]), (address, "127.0.0.1:%d" % one.port))
        self.assertEqual(self.primary.call("CLIENT", "KILL", "ADDR", address), 1)
        self.assertEqual(one.read_until_closed(), b"")
        two.close()
        wait_until(lambda: field(self.primary, "pubsub_clients") == 0)
        wait_until(lambda: field(self.replica, "eir_relay_clients") == 0)

        # Open many connections before using any, as a connection pool does. The relay must serve
        # them all.
        pool = [door(self.replica) for _ in range(300)]
        for client in pool:
            client.send("INCR", "pool")
        self.assertEqual(sorted(client.read() for client in pool), list(range(1, 301)))
        del pool, client

        # The relay keeps working while its node is busy with a script.
        busy = self.replica.application()
        self.replica.call("CONFIG", "SET", "script-read-timeout", 0)
        busy.send("EVAL_RO", "while true do end", 0)
        wait_until(lambda: field(self.replica, "eir_script_running") == 1)
        self.assertEqual(door(self.replica).call("GET", "a"), b"2")
        self.replica.call("SCRIPT", "KILL")

        # Force a slow full sync of the replica, and check that it still relays clients to the
        # primary meanwhile.
        self.primary.call("DEBUG", "POPULATE", 2000)
        self.primary.call("CONFIG", "SET", "rdb-key-save-delay", 100000)
        self.primary.client().pipeline([("DEBUG", "CHANGE-REPL-ID")] * 2
                                       + [("CLIENT", "KILL", "TYPE", "replica")])
        wait_until(lambda: field(self.replica, "master_sync_in_progress"))
        self.assertEqual(door(self.replica).call("GET", "key:7"), b"value:7")
        self.primary.call("CONFIG", "SET", "rdb-key-save-delay", 0)

        # Each relayed client takes two of the relaying node's connections, and one of the
        # primary's.
        wait_until(lambda: field(self.replica, "eir_relay_clients") == 0)
        for node in self.replica, self.primary:
            admin = node.client()
            admin.call("CONFIG", "SET", "maxclients", 40)
            pool, lines = [], []
            # Connects one client at a time. All at once could use up maxclients before any of them
            # has its second connection, to the primary.
            for _ in range(40):
                pool.append(door(self.replica))
                pool[-1].socket.sendall(b"PING\r\n")
                lines.append(pool[-1].socket.recv(100))
            refused = [line for line in lines if line != b"+PONG\r\n"]
            self.assertGreaterEqual(len(refused), 20 if node is self.replica else 1)
            self.assertLess(len(refused), 40)
            for line in refused:
                self.assertTrue(line.startswith(b"-ERR max number of clients"), line)
            admin.call("CONFIG", "SET", "maxclients", 1000)
            del pool
            wait_until(lambda: field(self.replica, "eir_relay_clients") == 0)

    def check_flow(self, backend):
        self.start(loop_backend=backend)
        value = os.urandom(MIB)
        self.primary.call("SET", "big", value)
        before = field(self.replica, "used_memory")

        def wait_stalled(name):
            seen = []
            wait_until(lambda: seen.append(field(self.replica, name)) or
                       (seen[-1] > MIB // 8 and seen[-5:] == [seen[-1]] * 5))
            self.assertLess(field(self.replica, "used_memory") - before, 12 * MIB)

        # A relayed client closes its sending side and does not read for a while. It must not hold
        # up other clients, and must still get all its replies.
        reader = door(self.replica)
        # Send PING first, so that the client is already relayed to the primary. The relay then does
        # not take its half-closed socket as a sign that it has given up.
        reader.call("PING")
        reader.send_bytes(encode("GET", "big") * 64)
        reader.socket.shutdown(socket.SHUT_WR)
        wait_stalled("eir_relay_reply_bytes")
        self.assertEqual(door(self.replica).call("PING"), "PONG")
        for _ in range(64):
            self.assertTrue(reader.read() == value)
        self.assertEqual(reader.read_until_closed(), b"")

        # Block the client in BLPOP, so that the primary stops reading its requests. The relay must
        # stall, and deliver all of them once BLPOP has returned.
        writer = door(self.replica)
        writer.send("BLPOP", "go", 0)
        sender = threading.Thread(target=writer.send_bytes, args=(encode("EXISTS", value) * 64,))
        sender.start()
        wait_stalled("eir_relay_request_bytes")
        self.primary.call("RPUSH", "go", 1)
        self.assertEqual([writer.read() for _ in range(65)], [[b"go", b"1"]] + [0] * 64)
        sender.join()

    # Needs a quiet machine: if the client takes over 100 ms to close its sending side, the relay
    # assumes that it has given up.
    @eirtest.quiet
    def test_a_client_that_closes_its_side_at_once_is_answered(self):
        for backend in "epoll", "io_uring":
            self.start(loop_backend=backend)
            for node in self.replica, self.primary:
                once = door(node)
                once.send_bytes(b"SET half closed\r\nGET half\r\n")
                once.socket.shutdown(socket.SHUT_WR)
                self.assertEqual(once.read_until_closed(), b"+OK\r\n$6\r\nclosed\r\n")

    def test_a_slow_side_slows_the_other_with_epoll(self):
        self.check_flow("epoll")

    def test_a_slow_side_slows_the_other_with_io_uring(self):
        self.check_flow("io_uring")

    def test_the_port_needs_standalone_client_mode(self):
        server = self.new_server(cluster_enabled="yes", primary_port=eirtest.free_port())
        self.refuse_to_start(server)
        self.assertIn("primary-port needs cluster-enabled yes and cluster-client", server.log())


class SlowReader(threading.Thread):
    """A slow client: it requests 8 MiB of replies and sends QUIT, then reads 16 KiB a second until
    `hurries` is set."""

    def __init__(self, client):
        super().__init__(daemon=True)
        self.client, self.size, self.hurries = client, 0, threading.Event()
        client.send_bytes(encode("GET", "big") * 8 + encode("QUIT"))
        self.start()

    def run(self):
        while data := self.client.socket.recv(4096):
            self.size += len(data)
            self.hurries.wait(0.25)

    def finish(self):
        """Makes the slow client read its remaining replies at full speed. Returns how many expected
        bytes never arrived."""
        self.hurries.set()
        self.join(60)
        return 8 * (len("$%d\r\n\r\n" % MIB) + MIB) + len("+OK\r\n") - self.size


def is_established(client):
    """Whether the server's end of the connection is still established, which a client cannot see
    without reading."""
    ends = [":%04X" % client.port, ":%04X" % client.socket.getsockname()[1]]
    with open("/proc/net/tcp", encoding="ascii") as table:
        return any([row[1][-5:], row[2][-5:]] == ends and row[3] == "01"
                   for row in map(str.split, table))


class Stalls(RelayCase):
    def stall(self, requests, **options):
        client = door(self.replica, **options)
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        client.send_bytes(requests)
        return client

    def start_with_value(self, **options):
        self.start(requirepass="sesame", **options)
        self.primary.call("SET", "big", bytes(MIB))

    @eirtest.long
    def test_only_a_client_that_reads_nothing_is_closed_and_only_after_its_primary(self):
        """The relay closes a client that reads nothing only after half a minute. So this test sets
        up all its kinds of client first, and waits for that timeout once."""
        gets, login = encode("GET", "big") * 32, {"password": "sesame"}
        self.start_with_value(loop_backend="epoll")
        draining = self.stall(gets, **login)
        slow = [SlowReader(door(self.replica, **login))]
        wait_until(lambda: "cmdstat_quit" in self.primary.client().info("commandstats"))
        self.other.call("CLUSTER", "FAILOVER")
        wait_until(lambda: self.shard.primary() is self.other)

        self.start_with_value()
        paused = self.stall(gets, **login)
        slow.append(SlowReader(door(self.replica, **login)))
        killed = self.stall(gets, **login)
        # Test an unauthenticated client too. It can also pile up unread replies, because each of
        # its requests gets an error.
        stranger = self.stall(b"GET a\r\n" * 60000)
        quitter = self.stall(encode("GET", "big") + encode("QUIT"), **login)
        seen = []
        wait_until(lambda: seen.append(field(self.replica, "eir_relay_reply_bytes")) or
                   (seen[-1] > MIB and seen[-5:] == [seen[-1]] * 5))
        kills = [self.primary.call("CLIENT", "KILL", "ADDR", "%s:%d" % client.socket.getsockname())
                 for client in (killed, stranger)]
        # Check only the result of the first CLIENT KILL. The second names an unauthenticated
        # client, which the primary may already have closed.
        self.assertEqual(kills[0], 1)
        stalled = {"draining": draining, "killed": killed, "stranger": stranger, "quit": quitter}
        for name, client in stalled.items():
            wait_until(lambda: not is_established(client), 90, "%s is closed" % name)

        self.assertEqual([len(paused.read()) for _ in range(32)], [MIB] * 32)
        self.assertEqual(paused.call("PING"), "PONG")
        self.assertEqual([reader.finish() for reader in slow], [0, 0])
        self.assertEqual(field(self.primary, "eir_relay_refusals"), 0)


class Pipeliner(threading.Thread):
    """Sends INCR without waiting for replies, until the connection ends."""

    def __init__(self, node, key):
        super().__init__()
        self.client, self.key = door(node), key
        self.last, self.wrong = 0, []
        self.room = threading.Semaphore(20)
        self.is_over = False
        self.start()

    def send(self):
        try:
            while self.room.acquire() and not self.is_over:
                self.client.send_bytes(encode("INCR", self.key) * 50)
        except OSError:
            pass

    def run(self):
        sender = threading.Thread(target=self.send)
        sender.start()
        try:
            while True:
                reply = self.client.read()
                if reply != self.last + 1:
                    self.wrong.append(reply)
                    continue
                self.last = reply
                if reply % 50 == 0:
                    self.room.release()
        except OSError as error:
            self.ending = error
        self.is_over = True
        self.room.release()
        sender.join()


class Failovers(RelayCase):
    def expect_no_lost_reply(self, nodes, change):
        door(self.other).call("DEL", *(node.name for node in nodes))
        writers = [Pipeliner(node, node.name) for node in nodes]
        wait_until(lambda: all(writer.last > 500 or writer.wrong or writer.is_over
                               for writer in writers))
        self.assertEqual([(writer.wrong[:3], writer.is_over) for writer in writers],
                         [([], False)] * len(nodes))
        change()
        for writer in writers:
            writer.join(60)
            self.assertIsInstance(writer.ending, ConnectionError)
            self.assertEqual(writer.wrong[:3], [])
            self.assertEqual(writer.client.buffer[writer.client.at:], b"")
            self.assertEqual(int(door(self.other).call("GET", writer.key)), writer.last)

    def test_planned_changes_close_between_two_requests(self):
        self.start()
        watcher = door(self.primary)
        watcher.call("CLIENT", "CAPA", "cluster-view")
        self.expect_no_lost_reply(self.shard.nodes,
                                  lambda: self.replica.call("CLUSTER", "FAILOVER"))
        self.assertEqual(watcher.read_until_closed(), b"")
        self.shard.wait_ok()
        self.assertIs(self.shard.primary(), self.replica)
        self.find_roles()
        self.expect_no_lost_reply([self.replica], self.replica.stop)
        self.replica.start()
        self.shard.wait_ok()
        self.expect_no_lost_reply(self.shard.nodes, self.primary.stop)

    def test_the_requests_of_a_client_that_gives_up_waiting_do_not_run(self):
        self.start()
        for node in self.primary, self.other:
            node.signal(signal.SIGSTOP)
        wait_until(lambda: b"cluster_nodes_pfail:2" in self.replica.call("CLUSTER", "INFO"))
        client = door(self.replica)
        client.send("SET", "abandoned", 1)
        wait_until(lambda: field(self.replica, "eir_relay_waiting_clients") == 1)
        # Wait before closing. The relay takes a close right after a request for a half-close by a
        # client that still wants its reply.
        time.sleep(0.2)
        client.close()
        wait_until(lambda: field(self.replica, "eir_relay_waiting_clients") == 0)
        self.assertEqual(field(self.replica, "eir_relay_failures"), 0)
        for node in self.primary, self.other:
            node.signal(signal.SIGCONT)
        self.shard.wait_ok()
        self.assertIsNone(self.shard.primary().call("GET", "abandoned"))

    def test_clients_leave_a_frozen_primary_and_wait_for_the_next(self):
        self.start()
        blocked = [door(node) for node in self.shard.nodes]
        for client in blocked:
            client.send("BLPOP", "jobs", 0)
        wait_until(lambda: field(self.primary, "blocked_clients") == 3)
        direct = blocked.pop(self.shard.nodes.index(self.primary))
        self.primary.signal(signal.SIGSTOP)
        late = [door(node) for node in (self.replica, self.other)]
        for client in late:
            client.send("INCR", "late")
        for client in blocked:
            self.assertEqual(client.read_until_closed(), b"")
        self.assertEqual(sorted(client.read() for client in late), [1, 2])
        self.primary.signal(signal.SIGCONT)
        self.assertNotIn(b"jobs", direct.read_until_closed())
        self.assertEqual(door(self.primary).call("GET", "late"), b"2")

        # A node that is cut off from the others closes its relayed clients. A new client waits for
        # a primary, and then gets an error that says why there is none.
        self.shard.wait_ok()
        self.find_roles()
        held = door(self.replica)
        held.call("PING")
        for node in self.primary, self.other:
            node.signal(signal.SIGSTOP)
        self.assertEqual(held.read_until_closed(), b"")
        error = door(self.replica).ask("PING")
        self.assertRegex(str(error), "^MASTERDOWN No primary is available: the ")
        self.assertEqual(field(self.replica, "eir_relay_failures"), 1)


def forge(node, kind):
    """Poses as a relaying node without having a cluster member's key, and returns what the server
    answers."""
    client = Client(node.port)
    client.send_bytes(HELLO)
    challenge = client.read().encode()
    address = b"10.1.2.3".ljust(46, b"\0")
    client.send_bytes(challenge + bytes([kind, 0, 0, 0, 0, 1, 0, 1, 0, 0]) + address * 2
                      + bytes(32))
    return client.read_until_closed()


class Logins(RelayCase):
    def check_nothing_is_inherited(self, user, password):
        client = door(self.replica)
        for request in ("GET", "k"), ("PSYNC", "?", -1), ("REPLCONF", "capa", "eof"), ("HELLO", 3):
            self.assertEqual(client.ask(*request).code, "NOAUTH", request)
        self.assertEqual(client.ask("AUTH", user, "wrong").code, "WRONGPASS")
        client.call("AUTH", user, password)
        entry = client.call("ACL", "LOG", 1)[0]
        self.assertIn(b"addr=%s:%d " % (b"127.0.0.1", client.socket.getsockname()[1]),
                      entry[entry.index(b"client-info") + 1])
        self.assertEqual(client.call("SET", "k", "v"), "OK")
        self.assertEqual(client.call("RESET"), "RESET")
        self.assertEqual(client.ask("GET", "k").code, "NOAUTH")

        for kind in range(3):
            self.assertIn(b"has not proved that it is a member", forge(self.primary, kind=kind))
        self.assertEqual(field(self.primary, "eir_relay_refusals"), 3)
        # A client must not be able to pose as a relay by sending the relay's handshake to
        # primary-port. There it is an ordinary request, and gets an error.
        for node in self.replica, self.primary:
            client = door(node)
            client.send_bytes(HELLO)
            self.assertIsInstance(client.read(), ReplyError)
        self.assertEqual(field(self.primary, "eir_relay_refusals"), 3)

    def test_with_requirepass(self):
        self.start(requirepass="sesame")
        self.check_nothing_is_inherited("default", "sesame")
        for node in self.primary, self.replica:
            node.call("CONFIG", "SET", "requirepass", "changed")
            node.options["requirepass"] = "changed"
        self.assertEqual(door(self.replica, password="changed").call("GET", "k"), b"v")
        self.assertRegex(str(door(self.other).ask("AUTH", "changed")), "^MASTERDOWN .*requirepass")

    def start_with_users(self, **options):
        self.start(**options)
        for node in self.shard.nodes:
            node.call("ACL", "SETUSER", "admin", "on", ">key", "~*", "&*", "+@all")
        for node in self.shard.nodes:
            client = node.client(user="admin", password="key")
            client.call("ACL", "SETUSER", "default", "off")
            node.client = lambda client=client: client

    def test_with_the_cluster_secret(self):
        self.start_with_users(cluster_secret="0123456789abcdef")
        self.check_nothing_is_inherited("admin", "key")

    def test_with_primaryauth(self):
        self.start_with_users()
        self.assertRegex(str(door(self.other).ask("PING")), "^MASTERDOWN .*has not proved")
        for node in self.shard.nodes:
            node.client().call("CONFIG", "SET", "primaryuser", "admin", "primaryauth", "key")
        self.primary.client().call("CONFIG", "RESETSTAT")
        self.check_nothing_is_inherited("admin", "key")


class Encryption(RelayCase):
    def setUp(self):
        super().setUp()
        folder = tempfile.TemporaryDirectory(prefix="eirtest-")
        self.addCleanup(folder.cleanup)
        self.addCleanup(Client.tls_by_port.clear)
        self.authority = Authority(os.path.join(folder.name, "ca"))
        self.alice = context_of(self.authority.ca, self.authority.issue("alice"))
        self.nameless = context_of(self.authority.ca, None)

    def test_both_kinds_of_client_on_one_port(self):
        self.start(each=lambda index: {"tls_port": eirtest.free_port()}, requirepass="sesame",
                   tls_auth_clients="optional", tls_auth_clients_user="CN",
                   **self.authority.options())
        self.primary.call("ACL", "SETUSER", "alice", "on", "~*", "+@all")
        for node in self.replica, self.primary:
            self.assertEqual(door(node, password="sesame").call("PING"), "PONG")
            self.assertEqual(door(node, tls=self.alice).call("ACL", "WHOAMI"), b"alice")
            self.assertEqual(door(node, tls=self.nameless).ask("PING").code, "NOAUTH")
        # The relaying node's own certificate names no existing user. The primary does not try to
        # log in with it, so no failure is logged.
        self.assertEqual(self.primary.call("ACL", "LOG"), [])
        self.primary.call("ACL", "SETUSER", "node", "on", "~*", "+@all")
        self.assertEqual(door(self.replica, tls=self.nameless).ask("PING").code, "NOAUTH")
        direct = Client(self.primary.options["tls-port"], tls=self.alice)
        self.assertEqual(direct.call("ACL", "WHOAMI"), b"alice")

        # A client that connects with TLS is relayed to the primary with TLS, or not at all.
        port = self.primary.options["tls-port"]
        held = door(self.replica, tls=self.alice)
        value = os.urandom(8 * MIB)
        self.assertTrue(held.pipeline([("SET", "k", value), ("GET", "k")]) == ["OK", value])
        with open("/proc/net/tcp", encoding="ascii") as table:
            ends = [row for row in map(str.split, table)
                    if row[2].endswith(":%04X" % port) and row[3] == "01"]
        # The primary's TLS port has at least two connections: the client `direct`, and the one that
        # the relaying node opened for the client `held`.
        self.assertGreaterEqual(len(ends), 2)

        # The primary's TLS options apply to relayed clients, even if the relaying node's options
        # are less strict.
        self.primary.call("CONFIG", "SET", "tls-auth-clients", "yes")
        self.assertEqual(str(door(self.replica, tls=self.nameless).ask("PING")),
                         "ERR The primary needs a client certificate")
        self.primary.call("CONFIG", "SET", "tls-auth-clients-user", "off")
        self.assertEqual(door(self.replica, tls=self.alice).ask("PING").code, "NOAUTH")
        self.primary.call("CONFIG", "SET", "tls-port", 0)
        wait_until(lambda: str(door(self.replica, tls=self.alice).ask("PING"))
                   == "ERR The primary has no tls-port")

    # This test needs an idle machine. Its client must half-close the connection within 100 ms of
    # its request, or the relay may assume that the client no longer wants the reply.
    @eirtest.quiet
    def test_only_tls_and_no_password(self):
        self.shard = self.new_shard(each=lambda index: {"primary_port": eirtest.free_port()},
                                    tls_replication="yes", tls_cluster="yes",
                                    tls_auth_clients_user="CN", **self.authority.options())
        for node in self.shard.nodes:
            node.options.update({"port": 0, "tls-port": node.port})
            Client.tls_by_port[node.port] = self.authority.context()
            Client.tls_by_port[node.options["primary-port"]] = self.alice
        self.shard.start()
        voters.wait_voters(self.shard, 3)
        self.find_roles()
        self.primary.call("ACL", "SETUSER", "alice", "on", "~*", "+@all")
        self.assertEqual(door(self.replica).call("ACL", "WHOAMI"), b"alice")
        with socket.create_connection(("127.0.0.1", self.replica.options["primary-port"])) as plain:
            plain.sendall(b"PING\r\n")
            self.assertNotIn(b"PONG", plain.recv(100))
        once = door(self.replica)
        once.call("PING")
        once.send("ECHO", "last words")
        # Shut down the plain socket, because the TLS socket's shutdown would end reading too.
        socket.socket.shutdown(once.socket, socket.SHUT_WR)
        self.assertEqual(once.read_until_closed(), b"$10\r\nlast words\r\n")
        blocked = door(self.other)
        blocked.send("BLPOP", "jobs", 0)
        wait_until(lambda: field(self.primary, "blocked_clients") == 1)
        self.replica.call("CLUSTER", "FAILOVER")
        self.assertEqual(blocked.read_until_closed(), b"")
        self.assertEqual(door(self.other).call("SET", "k", "v"), "OK")


@unittest.skipUnless(may_make_networks(), "skipped: no networks can be made here")
class Hosts(eirtest.TestCase):
    def test_a_relayed_client_is_local_only_if_both_hops_are(self):
        outside, machines = connect_machines(self, 2)
        nodes = [Node(machine, cluster_enabled="yes", cluster_client_mode="standalone",
                      cluster_seeds=tuple("%s:6379" % seed.address for seed in machines),
                      cluster_replicas_per_shard=1, primary_port=6380,
                      enable_debug_command="local", enable_protected_configs="local")
                 for machine in machines]
        for node in nodes:
            self.addCleanup(node.cleanup)
            node.start(wait=False)
        wait_until(lambda: any("link_status:up" in node.ask("INFO") for node in nodes), 40)
        primary, replica = sorted(nodes, key=lambda node: "role:slave" in node.ask("INFO"))
        here, there = primary.machine, replica.machine

        self.assertEqual(here.cli("127.0.0.1", 6380, "PING"), "PONG\n")
        # Protected mode must refuse each of these (client's machine, address) pairs on
        # primary-port. That includes the last two, whose client is on a cluster member's host and
        # so is admitted on the ordinary port, for replication.
        ways = [(outside, here.address), (outside, there.address), (there, "127.0.0.1"),
                (there, here.address), (here, there.address)]
        for machine, host in ways:
            self.assertRegex(machine.cli(host, 6380, "PING"), "DENIED|closed", host)
        self.assertEqual(there.cli(here.address, 6379, "PING"), "PONG\n")

        primary.ask("CONFIG", "SET", "protected-mode", "no")
        self.assertIn(" addr=%s:" % outside.address,
                      outside.cli(there.address, 6380, "CLIENT", "INFO"))
        self.assertEqual(here.cli("127.0.0.1", 6380, "DEBUG", "SLEEP", 0), "OK\n")
        for machine, host in ways:
            self.assertIn("not allowed", machine.cli(host, 6380, "DEBUG", "SLEEP", 0))
            self.assertIn("protected", machine.cli(host, 6380, "CONFIG", "SET", "dbfilename", "x"))


if __name__ == "__main__":
    eirtest.main()
