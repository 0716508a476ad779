"""Wait reasons as an operator sees them: in CLIENT LIST, INFO and /metrics."""
import re
import socket
import unittest

import eirtest
from clients.python_library import redis
from eirtest import wait_until
from web.pages import PagesCase, ask

WAIT_FIELDS = r" tot-cmds=\d+ eir-wait=(\w+) eir-wait-ms=(\d+)\n$"


class WaitReasons(PagesCase):
    def setUp(self):
        super().setUp()
        self.server = self.start_with_pages(busy_reply_threshold=0)
        self.operator = self.connect()

    def connect(self):
        client = self.server.client()
        self.addCleanup(client.close)
        return client

    def shown(self, client_id):
        """(reason, milliseconds) from the client's line in CLIENT LIST, or None."""
        found = re.search(WAIT_FIELDS, self.operator.text("CLIENT", "LIST", "ID", client_id))
        return found and (found.group(1), int(found.group(2)))

    def totals(self, reason):
        """Returns INFO's counters for this wait reason as (clients, requests, milliseconds), or
        None if INFO has none."""
        found = re.search(r"^eir_wait_%s:clients=(\d+),requests=(\d+),ms=(\d+)\r$" % reason,
                          self.operator.text("INFO", "clients"), re.M)
        return found and tuple(map(int, found.groups()))

    def metric(self, name, reason):
        page = ask(self.server.pages, "/metrics")[1]
        return float(re.search(r'^%s\{reason="%s"\} (\S+)$' % (name, reason), page, re.M).group(1))

    def start_waiting(self, reason, *command):
        """Sends the command on a new connection and checks that it waits for this reason."""
        client = self.connect()
        client_id = client.call("CLIENT", "ID")
        client.send(*command)
        # Within the turn in which it arrives, a WAIT is shown with the reason end_of_turn.
        wait_until(lambda: (self.shown(client_id) or [None])[0] == reason)
        self.assertEqual(self.totals(reason)[0], 1)
        self.assertEqual(self.metric("eir_waiting_clients", reason), 1)
        return client, client_id

    def test_a_paused_write_is_shown_with_its_time(self):
        self.assertIsNone(self.totals("client_pause"))
        self.assertEqual(self.metric("eir_wait_requests_total", "client_pause"), 0)
        self.operator.call("CLIENT", "PAUSE", 600000, "WRITE")
        client, client_id = self.start_waiting("client_pause", "SET", "k", "v")
        wait_until(lambda: self.shown(client_id)[1] >= 50)
        self.assertGreaterEqual(self.totals("client_pause")[2], 50)
        self.assertNotIn("eir-wait", self.operator.text("CLIENT", "INFO"))

        self.operator.call("CLIENT", "UNPAUSE")
        client.read()
        self.assertIsNone(self.shown(client_id))
        clients, requests, waited_ms = self.totals("client_pause")
        self.assertEqual((clients, requests), (0, 1))
        self.assertEqual(self.metric("eir_wait_requests_total", "client_pause"), 1)
        self.assertAlmostEqual(self.metric("eir_wait_seconds_total", "client_pause"),
                               waited_ms / 1000)
        self.operator.call("CONFIG", "RESETSTAT")
        self.assertIsNone(self.totals("client_pause"))

    def test_blocking_commands_have_reasons_too(self):
        self.start_waiting("keys", "BLPOP", "list", 0)
        self.start_waiting("acks", "WAIT", 1, 0)

    def test_a_key_is_locked_while_its_target_does_not_answer(self):
        self.operator.call("SET", "k", "v")
        with socket.create_server(("127.0.0.1", 0)) as target:
            self.start_waiting("deferred_reply", "MIGRATE", *target.getsockname(), "k", 0, 600000)
            writer, _ = self.start_waiting("key_migration", "APPEND", "k", "w")
        self.assertEqual(writer.read(), 2)

    def test_others_wait_for_a_script_but_its_caller_does_not(self):
        caller = self.connect()
        caller_id = caller.call("CLIENT", "ID")
        other = self.connect()
        other_id = other.call("CLIENT", "ID")
        caller.send("EVAL", "while true do end", 0)
        wait_until(lambda: "cmd=eval" in self.operator.text("CLIENT", "LIST", "ID", caller_id))
        other.send("GET", "k")
        self.assertEqual(wait_until(lambda: self.shown(other_id))[0], "script")
        self.assertIsNone(self.shown(caller_id))
        self.operator.call("SCRIPT", "KILL")
        self.assertIsNone(other.read())

    def test_the_acl_log_has_no_wait_fields_for_a_blocked_client(self):
        self.operator.call("ACL", "SETUSER", "worker", "on", "nopass", "+@all", "~*")
        worker = self.connect()
        worker.call("AUTH", "worker", "")
        worker_id = worker.call("CLIENT", "ID")
        worker.send("BLPOP", "list", 0)
        wait_until(lambda: self.shown(worker_id))
        self.operator.call("ACL", "SETUSER", "worker", "resetkeys")
        self.operator.call("RPUSH", "list", "x")
        entry = repr(wait_until(lambda: self.operator.call("ACL", "LOG")))
        self.assertIn("cmd=blpop", entry)
        self.assertNotIn("eir-wait", entry)

    @unittest.skipUnless(redis, "skipped: python3-redis is not installed")
    def test_a_client_library_parses_the_fields(self):
        self.start_waiting("keys", "BLPOP", "list", 0)
        with redis.Redis(host="127.0.0.1", port=self.server.port) as library:
            self.assertIn("keys", [line.get("eir-wait") for line in library.client_list()])
            self.assertEqual(library.info()["eir_wait_keys"]["clients"], 1)


if __name__ == "__main__":
    eirtest.main()
