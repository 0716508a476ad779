#!/usr/bin/env python3
"""MIGRATE between Eir servers, and to a mock target whose replies and timing the test controls."""
import pathlib
import socket

import eirtest
from eirtest import wait_until
from resp_client import encode


class Migrate(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.source, self.target = self.start_server(), self.start_server()
        self.here, self.there = self.source.client(), self.target.client()
        self.to = ("MIGRATE", "127.0.0.1", self.target.port)

    def test_keys_move_with_their_time_over_one_connection(self):
        self.here.call("SET", "a", "x" * 3000000, "EX", 1000)
        self.here.call("RPUSH", "b", 1, 2)
        before = int(self.there.info("stats")["total_connections_received"])
        self.assertEqual(self.here.call(*self.to, "a", 3, 60000, "COPY"), "OK")
        self.assertIn("BUSYKEY", str(self.here.ask(*self.to, "", 3, 60000, "KEYS", "a", "b", "c")))
        self.assertEqual(self.here.call("KEYS", "*"), [b"a"])
        self.assertEqual(self.here.call(*self.to, "a", 3, 60000, "REPLACE"), "OK")
        self.assertEqual(self.here.call(*self.to, "a", 3, 60000), "NOKEY")
        self.there.call("SELECT", 3)
        self.assertEqual(self.there.call("LRANGE", "b", 0, -1), [b"1", b"2"])
        self.assertIn(self.there.call("TTL", "a"), range(800, 1001))
        self.assertEqual(int(self.there.info("stats")["total_connections_received"]), before + 1)
        self.assertEqual(self.here.info("stats")["migrate_cached_sockets"], "1")
        self.target.restart()
        self.here.call("SET", "a", 1)
        self.assertEqual(self.here.call(*self.to, "a", 3, 60000), "OK")

    def test_no_key_leaves_behind_a_refused_greeting(self):
        self.here.call("SET", "a", 1)
        self.assertIn("DB index is out of range", str(self.here.ask(*self.to, "a", 99, 60000)))
        self.there.call("CONFIG", "SET", "requirepass", "keys")
        self.assertIn("WRONGPASS", str(self.here.ask(*self.to, "a", 0, 60000, "AUTH", "no")))
        self.assertEqual(self.there.call("DBSIZE"), 0)
        self.here.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
        self.assertEqual(self.here.call(*self.to, "a", 0, 60000, "AUTH2", "default", "keys"), "OK")
        self.assertEqual(self.here.call("SLOWLOG", "GET", 1)[0][3][-2:], [b"(redacted)"] * 2)

    def test_a_replica_loses_the_key_too(self):
        replica = self.start_server(replicaof=("127.0.0.1", self.source.port))
        self.here.call("CONFIG", "SET", "repl-diskless-sync-delay", 0)
        self.here.call("MSET", "a", 1, "b", 2)
        wait_until(lambda: replica.call("DBSIZE") == 2)
        self.assertEqual(self.here.pipeline([(*self.to, "a", 0, 60000), ("WAIT", 1, 0)]), ["OK", 1])
        self.assertEqual(replica.call("KEYS", "*"), [b"b"])

    def test_it_may_end_a_transaction(self):
        move = (*self.to, "a", 0, 60000)
        slow = ("EVAL", "for i = 1, 3e6 do end return redis.call('incr', 'a')", 0)
        replies = self.here.pipeline([("MULTI",), slow, move, ("EXEC",), ("DBSIZE",)])
        self.assertEqual(replies[-2:], [[1, "OK"], 0])
        self.assertEqual(self.there.call("GET", "a"), b"1")


class OpenSlot(eirtest.TestCase):
    def test_clients_are_redirected_also_by_the_successors_of_both_ends(self):
        cluster = self.start_cluster(shards=2, form="commands", repl_diskless_sync_delay=0,
                                     appendonly="yes")
        source, target, *successors = cluster.nodes
        gone, left = (eirtest.key_in_slot(1) + name for name in "ab")
        source.call("MSET", gone, 1, left, 1)
        target.call("CLUSTER", "SETSLOT", 1, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", 1, "MIGRATING", target.id)
        source.call("MIGRATE", "127.0.0.1", target.port, gone, 0, 60000)
        for successor in successors:
            successor.call("CLUSTER", "FAILOVER")
            wait_until(lambda: cluster.replicas_of(successor))
            cluster.wait_ok()
        here, there = (successor.client() for successor in successors)
        wait_until(lambda: str(here.ask("GET", gone)) == "ASK 1 127.0.0.1:%d" % successors[1].port)
        self.assertEqual(here.ask("MGET", gone, left).code, "TRYAGAIN")
        self.assertEqual(there.pipeline([("ASKING",), ("MULTI",), ("INCR", gone), ("EXEC",)])[3],
                         [2])
        self.assertEqual(there.ask("GET", gone).code, "MOVED")
        self.assertEqual(there.pipeline([("ASKING",), ("MGET", left, left)])[1], [None, None])
        self.assertEqual(here.call("SPUBLISH", gone, "news"), 0)
        for node in cluster.nodes:
            node.kill()
            logs = list(pathlib.Path(node.folder).glob("appendonlydir/*.aof"))
            self.assertEqual({b"SETSLOT" in log.read_bytes() for log in logs}, {False})


class InFlight(eirtest.TestCase):
    def take_off(self, timeout_ms=600000):
        """Starts a MIGRATE of the key `a` to the socket self.far, and leaves it unanswered."""
        self.source = self.start_server()
        self.source.call("MSET", "a", 5, "b", 5)
        self.mover = self.source.client()
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.mover.send("MIGRATE", *listener.getsockname(), "a", 0, timeout_ms)
            self.far = listener.accept()[0]
        self.addCleanup(self.far.close)
        self.assertIn(b"SELECT", self.far.recv(1000))

    def waits(self, *requests):
        def blocked():
            return int(self.source.client().info("clients")["blocked_clients"])
        before, client = blocked(), self.source.client()
        for request in requests[:-1]:
            client.call(*request)
        client.send(*requests[-1])
        wait_until(lambda: blocked() == before + 1)
        return client

    def test_only_writers_of_the_key_wait_and_no_write_is_lost(self):
        self.take_off()
        self.far.sendall(b"+OK\r\n")
        self.assertIn(b"RESTORE", self.far.recv(1000))
        writers = [self.waits(("INCR", "a")), self.waits(("MULTI",), ("INCR", "a"), ("EXEC",)),
                   self.waits(("EVAL", "return redis.call('incr', 'a')", 0))]
        self.assertEqual(self.source.call("GET", "a"), b"5")
        self.assertEqual(self.source.call("INCR", "b"), 6)
        self.mover.close()
        self.far.sendall(b"+OK\r\n")
        self.assertEqual([writer.read() for writer in writers], [1, [2], 3])

    def test_the_key_stays_unless_the_target_says_ok(self):
        for answer in (b"", b"+OK\r\n", b"+OK\r\n+QUEUED\r\n", b"HTTP/1.1 400\r\n\r\n", b"\n"):
            self.take_off()
            writer = self.waits(("INCR", "a"))
            self.far.sendall(answer)
            self.far.close()
            self.assertEqual(self.mover.read().code, "IOERR")
            self.assertEqual(writer.read(), 6)

    def test_silence_is_a_time_out(self):
        self.take_off(500)
        self.assertIn("error or timeout reading", str(self.mover.read()))
        self.assertEqual(self.source.call("INCR", "a"), 6)


class KeptConnection(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.source = self.start_server()
        self.mover = self.source.client()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.listener.settimeout(60)
        self.addCleanup(self.listener.close)

    def migrate(self, *more, timeout_ms=600000):
        self.source.call("SET", "a", 5)
        self.mover.send("MIGRATE", *self.listener.getsockname(), "a", 3, timeout_ms, *more)

    def accept(self):
        far = self.listener.accept()[0]
        far.settimeout(60)
        self.addCleanup(far.close)
        return far

    def serve(self, greeting, answer=b"+OK\r\n"):
        """Answers one MIGRATE on a new connection; returns the connection and the RESTORE
        request."""
        far = self.accept()
        self.assertEqual(far.recv(1000), b"".join(encode(*request) for request in greeting))
        far.sendall(b"+OK\r\n" * len(greeting))
        restore = far.recv(1000)
        far.sendall(answer)
        return far, restore

    def reuse(self, *more, **options):
        """Completes one MIGRATE, starts another, and waits until its first request arrives on the
        reused connection."""
        self.migrate()
        far, restore = self.serve([("SELECT", 3)])
        self.assertEqual(self.mover.read(), "OK")
        self.migrate(*more, **options)
        far.recv(1, socket.MSG_PEEK)  # leave the request unread, so that a close sends a reset
        return far, restore

    def test_a_reset_is_followed_by_the_same_requests_on_a_new_connection(self):
        for login in ((), ("AUTH", "secret")):
            far, first = self.reuse(*login)
            far.close()
            far, second = self.serve([login] * bool(login) + [("SELECT", 3)])
            self.assertEqual((second, self.mover.read()), (first, "OK"))
            self.assertEqual(self.source.call("EXISTS", "a"), 0)
            far.close()
            wait_until(lambda: self.mover.info("stats")["migrate_cached_sockets"] == "0")

    def test_the_key_stays_if_the_first_try_had_arrived(self):
        self.reuse()[0].close()
        self.serve([("SELECT", 3)], b"-BUSYKEY Target key name already exists.\r\n")
        self.assertIn("BUSYKEY", str(self.mover.read()))
        self.assertEqual(self.source.call("GET", "a"), b"5")

    def test_no_third_try_and_none_after_an_answer_or_a_time_out(self):
        self.reuse()[0].close()
        self.accept().close()
        self.assertEqual(self.mover.read().code, "IOERR")
        far = self.reuse()[0]
        far.recv(1000)
        far.sendall(b"+O")
        far.close()
        self.assertEqual(self.mover.read().code, "IOERR")
        self.reuse(timeout_ms=200)
        self.assertEqual(self.mover.read().code, "IOERR")
        self.listener.setblocking(False)
        self.assertRaises(BlockingIOError, self.listener.accept)
        self.assertEqual(self.source.call("GET", "a"), b"5")


if __name__ == "__main__":
    eirtest.main()
