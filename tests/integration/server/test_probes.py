"""The health probes /live and /ready, and the HTTP server that serves them."""
import errno
import os
import resource
import signal
import socket
import time

import eirtest
from eirtest import wait_until
from web.pages import PagesCase, ask


def send_raw(port, request):
    """Sends raw bytes to a port, and returns all that the server answers until it closes the
    connection."""
    with socket.create_connection(("127.0.0.1", port), timeout=30) as connection:
        connection.sendall(request)
        answer = b""
        while chunk := connection.recv(65536):
            answer += chunk
    return answer.decode()


def is_refused(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == errno.ECONNREFUSED


def first_in_role(nodes, role):
    return next(node for node in nodes if node.client().info()["role"] == role)


def restart_without_files(node):
    node.kill()
    for name in os.listdir(node.folder):
        os.remove(os.path.join(node.folder, name))
    node.start()


class Probes(PagesCase):
    def silence(self, server):
        """Returns the status and text of /metrics if the event loop does not answer in time, and
        otherwise None."""
        wait = {"X-Prometheus-Scrape-Timeout-Seconds": "1"}
        status, text = ask(server.pages, "/metrics", headers=wait)
        return (status, text) if "\nredis_up 0\n" in text else None

    @eirtest.quiet  # the test must send its probes within the four seconds of DEBUG SLEEP
    def test_a_long_command_holds_up_no_probe(self):
        server = self.start_with_pages()
        with server.client(timeout=60) as client:
            client.send("DEBUG", "SLEEP", 4)
            status, text = wait_until(lambda: self.silence(server), 4, "it sleeps", patience=1)
            self.assertEqual(status, 200)
            self.assertIn("\neir_silent_seconds ", text)
            self.assertEqual(ask(server.pages, "/live"), (200, "live\n"))
            self.assertEqual(client.read(), "OK")
        self.assertIn("\nredis_up 1\n", ask(server.pages, "/metrics")[1])

    def test_a_server_that_loads_is_live_and_not_ready(self):
        server = self.start_with_pages()
        self.assertEqual(ask(server.pages, "/ready"), (200, "ready\n"))
        for number in range(100):
            server.call("SET", "k%d" % number, "v")
        server.call("SAVE")
        server.stop()
        server.options["key-load-delay"] = 100000
        server.start(wait=False)
        self.wait_page(server, "/ready", 503, "being loaded")
        self.assertEqual(ask(server.pages, "/live")[0], 200)
        self.assertIn("\nredis_loading_dump_file 1\n", ask(server.pages, "/metrics")[1])
        server.call("CONFIG", "SET", "key-load-delay", 0)
        self.wait_page(server, "/ready", 200)

    def test_a_stalled_disk_delays_no_probe(self):
        server = self.start_with_pages()
        server.call("DEBUG", "POPULATE", 10000, "key", 100)
        # Simulate a stalled disk by making SAVE's temporary file a named pipe. SAVE then blocks
        # after 64 kB, until the test reads the pipe.
        disk = os.path.join(server.folder, "temp-%d.rdb" % server.process.pid)
        os.mkfifo(disk)
        with server.client(timeout=60) as client:
            client.send("SAVE")
            self.wait_page(server, "/ready", 503, "a long command is running")
            self.assertEqual(ask(server.pages, "/live"), (200, "live\n"))
            with open(disk, "rb") as file:
                while file.read(65536):
                    pass
            client.read_any()
        self.wait_page(server, "/ready", 200)

    def test_a_request_outlasts_a_pause_of_the_server(self):
        server = self.start_with_pages()
        with socket.create_connection(("127.0.0.1", server.pages), timeout=30) as connection:
            connection.sendall(b"GET /live HT")
            # An answer on a second connection shows that the first connection was accepted.
            self.assertEqual(ask(server.pages, "/live")[0], 200)
            server.signal(signal.SIGSTOP)
            time.sleep(5.5)  # exceed the server's time limit for receiving an HTTP request
            server.signal(signal.SIGCONT)
            self.assertEqual(ask(server.pages, "/live")[0], 200)
            connection.sendall(b"TP/1.0\r\n\r\n")
            self.assertRegex(connection.recv(100), b"^HTTP/1.1 200")

    def test_a_server_that_stops_is_live_and_not_ready(self):
        primary = self.start_with_pages(shutdown_timeout=60)
        replica = self.start_with_pages(replicaof=("127.0.0.1", primary.port))
        eirtest.wait_replicated(primary)
        replica.signal(signal.SIGSTOP)
        primary.call("SET", "k", "v")
        primary.signal(signal.SIGTERM)  # the shutdown waits for the frozen replica
        self.wait_page(primary, "/ready", 503, "stopping")
        self.assertEqual(ask(primary.pages, "/live")[0], 200)
        replica.signal(signal.SIGCONT)
        self.assertEqual(primary.stop(), 0)
        # The replica is ready: it has all the data, and its primary may have been stopped on
        # purpose.
        self.wait_page(replica, "/ready", 200)

    def test_a_replica_that_is_refused_says_why(self):
        primary = self.start_server()
        primary.call("CONFIG", "SET", "requirepass", "sesame")
        replica = self.start_with_pages(replicaof=("127.0.0.1", primary.port))
        # Until it has reached its primary, the replica gives another reason.
        wait_until(lambda: "primaryauth" in ask(replica.pages, "/ready")[1], 20)
        self.assertEqual(ask(replica.pages, "/ready")[0], 503)
        replica.call("CONFIG", "SET", "primaryauth", "sesame")
        self.wait_page(replica, "/ready", 200)

    def test_who_waits_for_others_is_ready_and_who_lost_them_is_not(self):
        ports = [eirtest.free_port() for _ in range(3)]
        options = dict(cluster_enabled="yes", cluster_seeds="127.0.0.1:%d" % ports[0],
                       cluster_shards=3, cluster_replicas_per_shard=0, cluster_node_timeout=1000)
        first = self.start_with_pages(port=ports[0], **options)
        self.assertEqual(first.client().cluster_info()["cluster_state"], "fail")
        self.wait_page(first, "/ready", 200)
        others = [self.start_with_pages(port=port, **options) for port in ports[1:]]
        wait_until(lambda: first.client().cluster_info()["cluster_state"] == "ok", 30)
        wait_until(lambda: all(node["link"] == "connected"
                               for node in eirtest.cluster_nodes(first.client())))
        # Fetching /metrics also makes the node check its state, so it notices that the cluster is
        # up before the other nodes are killed.
        self.assertEqual(ask(first.pages, "/metrics")[0], 200)
        self.assertEqual(ask(first.pages, "/ready")[0], 200)
        for node in others:
            node.kill()
        self.wait_page(first, "/ready", 503, "cluster")
        # After an outage of all nodes, the first node to start must be ready, or an orchestrator
        # never starts the next.
        first.kill()
        first.start(wait=False)
        self.wait_page(first, "/ready", 200)
        self.assertEqual(first.client().cluster_info()["cluster_state"], "fail")

    def expect_ready_with_data(self, node):
        """Checks that the node has its primary's data as soon as it reports ready. A supervisor may
        probe at any moment, and its next step may destroy the only other copy."""
        if not node.is_running():
            node.start(wait=False)
        wait_until(lambda: ask(node.pages, "/ready")[0] == 200, 60, "%s is ready" % node.name)
        info = node.client().info()
        self.assertEqual(info["role"] + info.get("master_link_status", ""), "slaveup")
        with eirtest.Client(int(info["master_port"])) as primary:
            self.assertEqual(info.get("db0"), primary.info().get("db0"))
        return info

    def form_cluster(self):
        ports = [eirtest.free_port() for _ in range(6)]
        options = dict(cluster_enabled="yes", cluster_shards=3, cluster_replicas_per_shard=1,
                       cluster_seeds=tuple("127.0.0.1:%d" % port for port in ports),
                       repl_diskless_sync_delay=0)
        nodes = [self.start_with_pages(port=port, **options) for port in ports]
        eirtest.wait_settled(nodes)
        return nodes

    def expect_not_ready_after_a_look_round(self, node):
        """Checks that /ready keeps answering 503 beyond the node's first three seconds. Only after
        that time could the node assume that the other nodes are absent, and report ready for that
        reason."""
        def has_looked_round():
            uptime = int(node.client().info()["uptime_in_seconds"])
            self.assertEqual(ask(node.pages, "/ready")[0], 503, "after %d s" % uptime)
            return uptime > 4
        wait_until(has_looked_round)

    def test_a_replica_that_is_far_behind_is_not_ready(self):
        nodes = self.form_cluster()
        replica = first_in_role(nodes, "slave")
        port = int(self.expect_ready_with_data(replica)["master_port"])
        replica.call("CLIENT", "PAUSE", 60000, "WRITE")
        with eirtest.Client(port) as primary:
            key = eirtest.key_in_slot(min(eirtest.owned_slots(primary)))
            for _ in range(70):
                primary.call("SET", key, bytes(1 << 20))
        self.wait_page(replica, "/ready", 503, "catching up")
        replica.call("CLIENT", "UNPAUSE")
        self.wait_page(replica, "/ready", 200)

    def test_who_is_slow_to_answer_is_not_taken_for_absent(self):
        nodes = self.form_cluster()
        node = first_in_role(nodes, "slave")
        nodes.remove(node)
        for other in nodes:
            other.signal(signal.SIGSTOP)
        restart_without_files(node)
        self.expect_not_ready_after_a_look_round(node)
        for other in nodes:
            other.signal(signal.SIGCONT)
        self.expect_ready_with_data(node)

    def test_who_comes_back_without_data_is_ready_when_it_has_them_again(self):
        nodes = self.form_cluster()
        node = first_in_role(nodes, "master")
        node.call("SET", eirtest.key_in_slot(min(eirtest.owned_slots(node.client()))), "v")
        eirtest.wait_replicated(node)
        node.kill()  # the killed primary's replica takes over
        self.assertIn("db0", self.expect_ready_with_data(node))
        # The node returns without its files before any peer has seen it die, so its place in the
        # shard still looks taken.
        others = [other for other in nodes if other is not node]
        for other in others:
            other.signal(signal.SIGSTOP)
        restart_without_files(node)
        for other in others:
            other.signal(signal.SIGCONT)
        self.expect_ready_with_data(node)
        # The cluster now lists a node that is gone for good. A restarted node must become ready
        # without waiting for it.
        node.kill()
        self.expect_ready_with_data(node)
        # Kill all nodes, and then start each one only when the one before it is ready.
        for node in nodes:
            node.kill()
        for node in nodes:
            node.start(wait=False)
            self.wait_page(node, "/ready", 200)
        # A primary that restarts empty, but had recorded that it held data, waits for its missing
        # replica, which might still have them. CLUSTER SERVE-EMPTY ends that wait.
        for node in nodes:
            if "data are missing" in node.log():
                node.client().ask("CLUSTER", "SERVE-EMPTY")
        eirtest.wait_settled(nodes)

    def test_who_asks_wrongly_is_told(self):
        server = self.start_with_pages()
        self.assertEqual(ask(server.pages, "/nowhere")[0], 404)
        self.assertEqual(ask(server.pages, "/live", "POST")[0], 405)
        self.assertEqual(ask(server.pages, "/live", "HEAD"), (200, ""))
        self.assertIn("/metrics", ask(server.pages, "/")[1])
        self.assertIn(" 400 ", send_raw(server.pages, b"PING\r\n\r\n"))
        self.assertIn(" 400 ", send_raw(server.pages, b"GET / HTTP/1.1\r\nnonsense\r\n\r\n"))
        self.assertIn(" 431 ", send_raw(server.pages, b"GET /" + b"a" * 100000))

    def test_one_request_is_answered_whatever_comes_with_it(self):
        server = self.start_with_pages()
        head = b"GET /live HTTP/1.1\r\nHost: a\r\nConnection: keep-alive\r\n"
        for rest in (b"\r\n" + head + b"\r\n", b"Content-Length: 5\r\n\r\nhello",
                     b"Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n"):
            answer = send_raw(server.pages, head + rest)
            self.assertEqual(answer.count("HTTP/1.1 200 OK"), 1)
            self.assertIn("\r\nConnection: close\r\n", answer)
            self.assertTrue(answer.endswith("\r\n\r\nlive\n"), answer)

    def test_who_says_nothing_keeps_nobody_out(self):
        server = self.start_with_pages()
        with server.client(timeout=60) as client, socket.create_connection(
                ("127.0.0.1", server.pages), timeout=30) as waiting:
            client.send("DEBUG", "SLEEP", 1)
            waiting.sendall(b"GET /metrics HTTP/1.1\r\n"
                            b"X-Prometheus-Scrape-Timeout-Seconds: 9\r\n\r\n")
            silent = [socket.create_connection(("127.0.0.1", server.pages)) for _ in range(200)]
            self.assertEqual(ask(server.pages, "/live")[0], 200)
            with waiting.makefile() as answer:
                self.assertIn("\nredis_up 1\n", answer.read())
            for connection in silent:
                connection.close()


class Ports(PagesCase):
    def test_a_port_that_is_taken_ends_the_start(self):
        other = self.start_server()
        server = self.new_server(http_port=other.port, http_bind="127.0.0.1")
        log = self.refuse_to_start(server)
        self.assertIn("127.0.0.1:%d: bind: Address already in use" % other.port, log)
        self.assertIn("Failed listening on port %d (http)" % other.port, log)

    def test_the_port_changes_at_run_time(self):
        server = self.start_with_pages()
        with server.client() as client:
            refused = client.ask("CONFIG", "SET", "http-port", server.port)
            self.assertIn("Unable to listen on this port", str(refused))
            self.assertEqual(ask(server.pages, "/live")[0], 200)
            # http-port can be closed and reopened even while BGSAVE runs.
            client.call("SET", "k", "v")
            client.call("CONFIG", "SET", "rdb-key-save-delay", 3000000)
            client.call("BGSAVE")
            client.call("CONFIG", "SET", "http-port", 0)
            wait_until(lambda: is_refused(server.pages), 2, "the port is closed")
            client.call("CONFIG", "SET", "http-port", server.pages)
            self.assertEqual(ask(server.pages, "/live")[0], 200)


class Monitors(PagesCase):
    def test_a_client_that_has_finished_sending_gets_its_page_with_a_date(self):
        server = self.start_with_pages()
        for path in (b"/live", b"/metrics") * 10:
            with socket.create_connection(("127.0.0.1", server.pages), timeout=30) as connection:
                connection.send(b"GET %s HTTP/1.0\r\n\r\n" % path, socket.MSG_MORE)
                connection.shutdown(socket.SHUT_WR)
                with connection.makefile("rb") as answer:
                    self.assertRegex(answer.read(), rb"^HTTP/1.1 200 OK\r\n"
                                     rb"Date: \w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT\r\n")

    def test_silent_connections_leave_the_server_its_last_files(self):
        server = self.start_with_pages(maxclients=100)
        resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (64, 64))
        client = server.client()
        client.call("CONFIG", "SET", "maxclients", 32)
        ask(server.pages, "/metrics")
        for other in [self.enterContext(server.client()) for _ in range(30)]:
            other.call("PING")
        for _ in range(40):
            self.enterContext(socket.create_connection(("127.0.0.1", server.pages)))
        self.assertEqual(ask(server.pages, "/live")[0], 200)
        self.assertEqual(client.call("SAVE"), "OK")


if __name__ == "__main__":
    eirtest.main()
