"""Graceful shutdown: no acknowledged write is lost, and waiting clients get a reply."""
import os
import signal
import socket

import eirtest
from clients import counting
from eirtest import wait_until
from encrypted import EncryptedCase

WAITING = "Waiting for replicas before shutting down."
UNSAVED = "Error trying to save the DB, can't exit."


class Stops(eirtest.TestCase):
    def start_pair(self, **options):
        """Starts a primary and a replica, and returns both once the replication link is up."""
        options = {"save": [""], "repl_diskless_sync_delay": 0, "shutdown_timeout": 120, **options}
        primary = self.start_server(**options)
        replica = self.start_server(replicaof=("127.0.0.1", primary.port))
        wait_until(lambda: replica.client().info("replication")["master_link_status"] == "up", 20)
        return primary, replica

    def said(self, server, text, times=1):
        wait_until(lambda: server.log().count(text) >= times, 20, text)

    def block_save(self, server):
        """Makes saves fail by creating a directory dump.rdb: no file can be renamed over it."""
        os.mkdir(os.path.join(server.folder, "dump.rdb"))

    def allow_save(self, server):
        os.rmdir(os.path.join(server.folder, "dump.rdb"))


class Load(Stops):
    def stop_under_load(self, primary, replica, stop):
        counters = counting.begin(primary, 4)
        wait_until(lambda: all(counter.acknowledged > 5000 for counter in counters), 30)
        stop()
        self.assertEqual(primary.process.wait(240), 0)
        for counter in counters:
            counter.join()
            self.assertEqual(counter.errors, [])
        self.assertEqual(counting.missing(counters, replica), 0)

    def test_no_acknowledged_write_is_missing_at_the_replica(self):
        for words in (None, ["NOSAVE"], None):
            with self.subTest(words):
                primary, replica = self.start_pair()

                def stop():
                    if words is None:
                        primary.signal(signal.SIGTERM)
                    else:
                        primary.client().send("SHUTDOWN", *words)
                self.stop_under_load(primary, replica, stop)

    def test_no_write_is_lost_during_a_background_save_with_another_replica_on_its_way(self):
        primary, replica = self.start_pair(save=["3600 100000000"])
        with primary.client() as client:
            client.call("SET", "bulk", os.urandom(20 << 20))
        late = self.start_server(replicaof=("127.0.0.1", primary.port))

        def stop():
            primary.call("BGSAVE", "SCHEDULE")
            primary.signal(signal.SIGTERM)
        self.stop_under_load(primary, replica, stop)
        self.assertEqual(late.call("STRLEN", "bulk"), 20 << 20)


class Waiting(Stops):
    def setUp(self):
        super().setUp()
        self.primary, self.replica = self.start_pair()
        self.replica.signal(signal.SIGSTOP)
        self.addCleanup(self.replica.signal, signal.SIGCONT)
        self.primary.call("SET", "k", "before")

    def begin(self):
        self.primary.signal(signal.SIGTERM)
        self.said(self.primary, WAITING)

    def test_writes_wait_and_reads_do_not(self):
        with self.primary.client() as writer, self.primary.client() as queue, \
                self.primary.client() as client:
            queue.call("MULTI")
            queue.call("SET", "k", "queued")
            self.begin()
            writer.send("SET", "k", "after")
            queue.send("EXEC")
            wait_until(lambda: client.info("clients")["blocked_clients"] == "2")
            self.assertEqual(client.call("GET", "k"), b"before")
            info = client.info("clients")
            self.assertEqual((info["paused_reason"], info["paused_actions"]),
                             ("shutdown_in_progress", "write"))
            self.replica.signal(signal.SIGCONT)
            self.assertEqual(writer.read_until_closed(), b"")
            self.assertEqual(queue.read_until_closed(), b"")
        self.assertEqual(self.primary.process.wait(80), 0)
        self.assertEqual(self.replica.call("GET", "k"), b"before")

    def test_abort_cancels_a_signal_and_whoever_waits_goes_on(self):
        self.begin()
        with self.primary.client() as writer, self.primary.client() as client:
            writer.send("SET", "k", "after")
            wait_until(lambda: client.info("clients")["blocked_clients"] == "1")
            self.assertEqual(client.call("SHUTDOWN", "ABORT"), "OK")
            self.assertEqual(writer.read(), "OK")
            self.assertEqual(str(client.ask("SHUTDOWN", "ABORT")), "ERR No shutdown in progress.")
            self.assertEqual(client.info("clients")["paused_reason"], "none")
            self.assertIn("Shutdown manually aborted.", self.primary.log())

    def test_everybody_who_said_shutdown_hears_that_it_was_aborted(self):
        with self.primary.client() as first, self.primary.client() as second, \
                self.primary.client() as client:
            first.send("SHUTDOWN")
            second.send("SHUTDOWN")
            wait_until(lambda: client.info("clients")["blocked_clients"] == "2")
            self.assertEqual(client.call("SHUTDOWN", "ABORT"), "OK")
            for waiting in first, second:
                self.assertEqual(str(waiting.read()), "ERR Errors trying to SHUTDOWN. Check logs.")
                self.assertEqual(waiting.call("PING"), "PONG")

    def test_a_failover_that_waits_goes_on_holding_writes_after_an_abort(self):
        with self.primary.client() as client, self.primary.client() as writer:
            self.assertEqual(client.call("FAILOVER"), "OK")
            self.begin()
            self.assertEqual(client.call("SHUTDOWN", "ABORT"), "OK")
            self.assertEqual(client.info("clients")["paused_reason"], "failover_in_progress")
            writer.send("SET", "k", "after")
            wait_until(lambda: client.info("clients")["blocked_clients"] == "1")
            self.assertEqual(client.call("FAILOVER", "ABORT"), "OK")
            self.assertEqual(writer.read(), "OK")

    def test_a_replica_that_hangs_delays_the_end_by_the_timeout_at_most(self):
        self.primary.call("CONFIG", "SET", "shutdown-timeout", 1)
        self.begin()
        self.assertEqual(self.primary.process.wait(240), 0)
        self.assertIn("0 of 1 replicas are in sync when shutting down.", self.primary.log())

    def test_a_second_signal_ends_the_waiting(self):
        self.begin()
        self.primary.signal(signal.SIGTERM)
        self.assertEqual(self.primary.process.wait(80), 0)


class Clusters(Stops):
    def test_a_primary_whose_stop_is_called_off_serves_again(self):
        cluster = self.start_cluster(shutdown_timeout=120, node_timeout_ms=60000)
        primary = cluster.primary_of(0)
        key = eirtest.key_in_slot(0)
        replica = cluster.replicas_of(primary)[0]
        replica.signal(signal.SIGSTOP)
        self.addCleanup(replica.signal, signal.SIGCONT)
        failover = "Planned failover because this node is shutting down"
        for text in (failover, WAITING):  # abort the shutdown in each of its two phases
            primary.call("SET", key, "before")
            primary.signal(signal.SIGTERM)
            self.said(primary, text)
            self.assertEqual(primary.call("SHUTDOWN", "ABORT"), "OK")
            wait_until(lambda: primary.call("SET", key, "after") == "OK", 20)
        replica.signal(signal.SIGCONT)
        cluster.wait_ok()
        primary.signal(signal.SIGTERM)
        self.assertEqual(primary.process.wait(240), 0)
        wait_until(lambda: replica.call("GET", key) == b"after", 30)


class Unsaved(Stops):
    def start_unsaved(self):
        server = self.start_server(save=["3600 1"])
        server.call("SET", "k", "v")
        self.block_save(server)
        server.signal(signal.SIGTERM)
        self.said(server, UNSAVED)
        return server

    def test_after_a_signal_the_save_is_repeated_and_writes_are_refused(self):
        server = self.start_unsaved()
        with server.client() as client:
            self.assertEqual(client.ask("SET", "k", "w").code, "MISCONF")
            self.assertEqual(client.call("GET", "k"), b"v")
            self.said(server, UNSAVED, times=2)
            self.allow_save(server)
            client.read_until_closed()
        self.assertEqual(server.process.wait(80), 0)
        server.start()
        self.assertEqual(server.call("GET", "k"), b"v")

    def test_abort_ends_the_repetition(self):
        server = self.start_unsaved()
        with server.client() as client:
            self.assertEqual(client.call("SHUTDOWN", "ABORT"), "OK")
            self.assertEqual(client.call("CONFIG", "SET", "save", ""), "OK")
            self.assertEqual(client.call("SET", "k", "w"), "OK")

    def test_shutdown_nosave_ends_it(self):
        server = self.start_unsaved()
        with server.client() as client:
            client.send("SHUTDOWN", "NOSAVE")
            self.assertEqual(client.read_until_closed(), b"")
        self.assertEqual(server.process.wait(80), 0)


class Exit(EncryptedCase):
    def test_shutdown_returns_when_the_port_and_the_directory_are_free(self):
        threads = {"io_threads": 3, "io_threads_always_active": "yes"}
        for start in (self.start_server, self.start_encrypted):
            for options in ({}, threads):
                with self.subTest(start=start.__name__, **options):
                    server = start(pidfile="eir.pid", enable_debug_command="yes", **options)
                    server.call("DEBUG", "POPULATE", 200000)  # freeing these keys slows the exit
                    with server.client() as client:
                        # Keep the connection busy, so that it moves to an I/O thread if the server
                        # has any.
                        for _ in range(100):
                            client.call("PING")
                        client.send("SHUTDOWN", "NOSAVE")
                        self.assertEqual(client.read_until_closed(), b"")
                    self.assertNotIn("eir.pid", os.listdir(server.folder))
                    with self.assertRaises(ConnectionRefusedError):
                        socket.create_connection(("127.0.0.1", server.port)).close()
                    self.assertEqual(server.process.wait(80), 0)


if __name__ == "__main__":
    eirtest.main()
