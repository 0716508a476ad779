"""I/O threads: no byte is lost, repeated or reordered, whichever thread has a connection."""
import concurrent.futures
import contextlib
import os
import pathlib
import random
import resource
import signal
import socket
import ssl
import subprocess
import threading

import eirtest
from eirtest import wait_until
from encrypted import EncryptedCase
from resp_client import encode

ALWAYS = {"io_threads": 3, "io_threads_always_active": "yes"}
ON_DEMAND = {"io_threads": 8, "io_threads_always_active": "no"}


def io_threads_of(server):
    names = pathlib.Path("/proc/%d/task" % server.process.pid).glob("*/comm")
    return sorted(name for name in (path.read_text().strip() for path in names)
                  if name.startswith("eir-io-"))


def field(server, name):
    with server.client() as client:
        return float(client.info("all")[name])


def on_thread(server):
    """A client whose socket is on an I/O thread."""
    client = server.client()

    def is_there():
        before = int(client.info("stats")["io_threaded_reads_processed"])
        return int(client.info("stats")["io_threaded_reads_processed"]) > before
    wait_until(is_there)
    return client


class Moves(EncryptedCase):
    """Tests connections that move between threads. Each change of io-threads returns them to the
    main thread, and their next request moves them to an I/O thread again."""

    def echo(self, server, seed, is_over):
        rng = random.Random(seed)
        with server.client() as client:
            number = 0
            while not is_over.is_set():
                sizes = [rng.choice((0, 10, 10, 10, 900, 40000)) for _ in range(rng.randint(1, 30))]
                if rng.random() < 0.05:
                    sizes.append(rng.randrange(200000, 1500000))
                values = [b"%d:%d:" % (seed, number + i) + rng.randbytes(size)
                          for i, size in enumerate(sizes)]
                number += len(values)
                data = b"".join(encode("ECHO", value) for value in values)
                cut = rng.randrange(len(data))
                client.send_bytes(data[:cut])
                client.send_bytes(data[cut:])
                if rng.random() < 0.1:
                    is_over.wait(0.03)  # a slow reader, whose socket may fill
                for value in values:
                    self.assertTrue(client.read() == value, value[:20])
        return number

    def be_killed(self, server, is_over):
        """Repeatedly kills a client in the middle of a pipeline. The reply bytes that it gets
        before its connection closes must be intact and in order."""
        count = 0
        while not is_over.is_set():
            with server.client() as victim, server.client() as killer:
                name = victim.call("CLIENT", "ID")
                values = [b"%d" % i * 500 for i in range(200)]
                victim.send_bytes(b"".join(encode("ECHO", value) for value in values))
                self.assertEqual(killer.call("CLIENT", "KILL", "ID", name), 1)
                with contextlib.suppress(ssl.SSLError):
                    got = victim.read_until_closed()
                    whole = b"".join(b"$%d\r\n%s\r\n" % (len(value), value) for value in values)
                    self.assertTrue(whole.startswith(got))
                killer.send("QUIT")
                self.assertEqual(killer.read_until_closed(), b"+OK\r\n")
            count += 1
        return count

    def move_under_load(self, server):
        rng = random.Random(1)
        is_over = threading.Event()
        with server.client() as admin, concurrent.futures.ThreadPoolExecutor(7) as pool:
            jobs = [pool.submit(self.echo, server, seed, is_over) for seed in range(6)]
            jobs.append(pool.submit(self.be_killed, server, is_over))
            try:
                for _ in range(150):
                    admin.call("CONFIG", "SET", "io-threads", rng.randint(1, 4))
                    goal = int(admin.info("stats")["total_reads_processed"]) + 20
                    while (int(admin.info("stats")["total_reads_processed"]) < goal
                           and not any(job.done() for job in jobs)):
                        pass
            finally:
                is_over.set()
            for job in jobs:
                self.assertGreater(job.result(), 0)
            stats = admin.info("stats")
        self.assertTrue(0 < int(stats["io_threaded_reads_processed"])
                        < int(stats["total_reads_processed"]))
        self.assertEqual(io_threads_of(server), ["eir-io-1", "eir-io-2", "eir-io-3"])
        with on_thread(server) if field(server, "io_threads_active") else server.client():
            self.assertEqual(server.stop(), 0)

    def test_plain_connections(self):
        self.move_under_load(self.start_server(**ALWAYS))

    def test_encrypted_connections(self):
        self.move_under_load(self.start_encrypted(**ALWAYS))


class Ends(eirtest.TestCase):
    def test_what_is_sent_just_before_a_close_is_run(self):
        server = self.new_server(**ALWAYS)
        path = server.options["unixsocket"] = os.path.join(server.folder, "socket")
        server.start()
        for i in range(200):
            with socket.socket(socket.AF_UNIX) as one:
                one.connect(path)
                one.sendall(encode("CLIENT", "REPLY", "OFF"))
                if i % 2:
                    # By now the connection `one` is moving to an I/O thread, or has moved.
                    server.call("PING")
                one.sendall(encode("INCR", "count"))
        wait_until(lambda: server.call("GET", "count") == b"200")

    def test_a_client_that_ends_its_output_gets_all_replies(self):
        server = self.start_server(**ALWAYS)
        value = os.urandom(3 << 20)
        with on_thread(server) as client:
            client.send_bytes(encode("SET", "k", value) + encode("GET", "k") * 3)
            client.socket.shutdown(socket.SHUT_WR)
            self.assertTrue(client.read_until_closed() ==
                            b"+OK\r\n" + b"$%d\r\n%s\r\n" % (len(value), value) * 3)

    def test_closed_connections_leave_no_descriptor(self):
        server = self.start_server(**ALWAYS)

        def count():
            return len(os.listdir("/proc/%d/fd" % server.process.pid))
        with on_thread(server) as admin, on_thread(server):
            wait_until(lambda: admin.info("clients")["connected_clients"] == "2")
            before = count()
            clients = [on_thread(server) for _ in range(30)]
            for client in clients[:10]:
                client.close()
            # CLIENT KILL hits connections that are moving from an I/O thread back to the main
            # thread.
            admin.pipeline([("CONFIG", "SET", "io-threads", 1), ("CLIENT", "KILL", "MAXAGE", 0)])
            admin.call("CLIENT", "KILL", "TYPE", "normal")
            wait_until(lambda: count() < before)


class FullQueues(eirtest.TestCase):
    def test_replies_of_many_times_the_queue_all_arrive(self):
        server = self.start_server(io_threads=2, io_threads_always_active="yes")
        clients = [self.enterContext(on_thread(server)) for _ in range(40)]
        for client in clients:
            client.call("SUBSCRIBE", "news")
        message = os.urandom(700000)
        self.assertEqual(server.call("PUBLISH", "news", message), len(clients))
        # The server answers although no subscriber has read its message yet.
        self.assertEqual(server.call("PING"), "PONG")
        for client in reversed(clients):
            self.assertTrue(client.read_any()[2] == message)

    def test_input_waits_in_the_kernel_while_the_main_thread_is_busy(self):
        server = self.start_server(enable_debug_command="yes", **ALWAYS)
        with on_thread(server) as sleeper, on_thread(server) as loader:
            sleeper.send("DEBUG", "SLEEP", 0.3)
            replies = loader.pipeline([("APPEND", "k", "x" * 10000)] * 2000)
            self.assertEqual(replies, list(range(10000, 20000001, 10000)))
            self.assertEqual(sleeper.read(), "OK")


class Replicas(eirtest.TestCase):
    @eirtest.quiet
    def test_no_reply_overtakes_its_write_on_the_way_to_a_replica(self):
        """Checks that an I/O thread sends no reply before the write has been sent to the replica.
        To provoke that race, the main thread gets the CPU only while the I/O thread and this test
        are idle. The primary is frozen after each reply, and the replica must still get the
        write."""
        primary = self.start_server(repl_diskless_sync_delay=0, io_threads=2,
                                    io_threads_always_active="yes")
        replica = self.start_server(replicaof=("127.0.0.1", primary.port))
        eirtest.wait_replicated(primary)
        self.addCleanup(primary.signal, signal.SIGCONT)
        cpus = os.sched_getaffinity(0)
        self.addCleanup(os.sched_setaffinity, 0, cpus)
        with on_thread(primary) as writer, replica.client() as reader:
            for thread in [0, *map(int, os.listdir("/proc/%d/task" % primary.process.pid))]:
                os.sched_setaffinity(thread, {min(cpus)})
            os.sched_setscheduler(primary.process.pid, os.SCHED_IDLE, os.sched_param(0))
            for _ in range(50):
                acknowledged = writer.call("INCR", "count")
                primary.signal(signal.SIGSTOP)
                wait_until(lambda count=acknowledged: reader.call("GET", "count") == b"%d" % count,
                           pause=0.001)
                primary.signal(signal.SIGCONT)

    def test_a_replica_is_served_by_the_main_thread(self):
        primary = self.start_server(repl_diskless_sync_delay=0, **ALWAYS)
        self.start_server(replicaof=("127.0.0.1", primary.port))
        eirtest.wait_replicated(primary)
        # The connection that sends INFO does not count as active: it moves to an I/O thread only
        # after its first request.
        wait_until(lambda: field(primary, "io_threaded_reads_processed") > 0
                   and field(primary, "io_threads_active") == 0)


class Options(eirtest.TestCase):
    def test_a_lone_client_starts_no_thread(self):
        server = self.start_server(**ON_DEMAND)
        subprocess.run([eirtest.eir_benchmark(), "-p", str(server.port), "-c", "1", "-P", "64",
                        "-n", "300000", "-t", "set", "-q"], check=True, capture_output=True)
        self.assertEqual(io_threads_of(server), [])

    @eirtest.quiet
    def test_connections_follow_the_load(self):
        if len(os.sched_getaffinity(0)) < 2:
            self.skipTest("one CPU")
        server = self.start_server(**ON_DEMAND)
        with server.client() as client:
            client.call("RPUSH", "list", *range(20000))
        load = subprocess.Popen([eirtest.eir_benchmark(), "-p", str(server.port), "-c", "16", "-l",
                                 "-q", "LPOS", "list", "absent"], stdout=subprocess.DEVNULL)
        self.addCleanup(load.wait)
        self.addCleanup(load.kill)
        wait_until(lambda: field(server, "io_threaded_writes_processed") > 0, 30)
        self.assertIsNone(load.poll())
        load.send_signal(signal.SIGSTOP)  # the load stops, but its connections stay open
        wait_until(lambda: field(server, "io_threads_active") == 0, 30)
        self.assertGreater(field(server, "connected_clients"), 16)

    def test_no_more_threads_than_cpus_or_sixteen_are_used(self):
        server = self.start_server(io_threads=200, io_threads_always_active="no")
        self.assertRegex(server.log(), r"io-threads 200 is lowered to \d+")
        with server.client() as client:
            names = [name for name in client.info("cpu") if "io_thread" in name]
            self.assertLess(len(names), len(os.sched_getaffinity(0)))
            client.call("CONFIG", "SET", "io-threads-always-active", "yes")
            self.assertEqual([name for name in client.info("cpu") if "io_thread" in name],
                             ["used_active_time_io_thread_%d" % i for i in range(1, 16)])

    def test_info_counts_for_each_thread_and_threads_cost_no_keys(self):
        server = self.start_server(io_threads=1, io_threads_always_active="yes")
        before = field(server, "used_memory")
        server.call("CONFIG", "SET", "io-threads", 4)
        clients = [self.enterContext(on_thread(server)) for _ in range(3)]
        self.assertEqual(len(io_threads_of(server)), 3)
        self.assertLess(field(server, "used_memory") - before, 500000)
        for _ in range(2000):
            clients[0].call("PING")

        def threads_time():
            return sum(field(server, "used_active_time_io_thread_%d" % i) for i in (1, 2, 3))
        wait_until(lambda: threads_time() > 0.001)
        info = clients[0].info("all")
        self.assertEqual(info["io_threads_active"], "1")
        self.assertLess(float(info["used_active_time_main_thread"]),
                        float(info["used_cpu_sys"]) + float(info["used_cpu_user"]))
        clients[0].call("CONFIG", "RESETSTAT")
        self.assertLess(field(server, "io_threaded_reads_processed"), 100)

    def test_threads_take_no_descriptors_that_clients_may_need(self):
        server = self.start_server(maxclients=100, io_threads=1, io_threads_always_active="yes")
        resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (100 + 32 + 4,) * 2)
        server.call("CONFIG", "SET", "io-threads", 8)
        self.assertIn("io-threads 8 is lowered to 2, for lack of file descriptors", server.log())

    def test_a_thread_that_cannot_start_is_a_warning(self):
        server = self.start_server(io_threads=1, io_threads_always_active="yes")
        with server.client() as client:
            # The server starts an I/O thread only at the next request. By then the test has lowered
            # the limit of open files, so that this fails.
            client.call("CONFIG", "SET", "io-threads", 4)
            limits = resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE)
            resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
            self.assertEqual([client.call("PING") for _ in range(3)], ["PONG"] * 3)
            resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, limits)
        self.assertEqual(server.log().count("Failed to start an I/O thread"), 1)


if __name__ == "__main__":
    eirtest.main()
