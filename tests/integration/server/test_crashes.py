"""Crash reports: they contain no user data, and a supervisor still sees the process crash."""
import os
import re
import signal

import eirtest
from eirtest import wait_until

FRAME = r"\(%s(\.[\w.]+)?\+0x"  # a stack frame; the optimizer may add a suffix to the name


class Crashes(eirtest.TestCase):
    def crash(self, server, number):
        """Expects the server to die of the signal `number`, and returns its log."""
        server.may_crash = True
        self.assertEqual(server.process.wait(60), -number, server.log())
        return server.log()

    def test_a_report_lists_the_events_that_the_log_and_debug_events_show(self):
        server = self.start_server()
        with server.client() as client:
            client.call("BGREWRITEAOF")
            wait_until(lambda: "rewrite finished" in str(client.call("DEBUG", "EVENTS")))
            events = client.call("DEBUG", "EVENTS")
            client.send("DEBUG", "SEGFAULT")
            self.assertEqual(client.read_until_closed(), b"")
        before, report = self.crash(server, signal.SIGSEGV).split("------ RECENT EVENTS ------\n")
        self.assertIn(b"Background AOF rewrite finished successfully", [t for _, t in events])
        self.assertEqual(report.splitlines()[:len(events)],
                         ["%d %s" % (at_ms, text.decode()) for at_ms, text in events])
        for text in (text for _, text in events if b"AOF" in text or b"append only" in text):
            self.assertEqual(before.count(" * %s\n" % text.decode()), 1)

    def test_a_report_names_the_place_and_the_command_but_no_data(self):
        server = self.start_server(debug_context="night-run", primaryauth="alices-key")
        with server.client() as client:
            client.call("CLIENT", "SETNAME", "alices-shop")
            client.send("DEBUG", "SEGFAULT", "top-secret")
            self.assertEqual(client.read_until_closed(), b"")
        log = self.crash(server, signal.SIGSEGV)
        parts = ["BUG REPORT START", "crashed by signal: 11", "STACK TRACE", "(debug_segfault",
                 "REGISTERS", "debug-context: night-run",
                 "CURRENT CLIENT INFO", "name=*redacted* ", "argv[0]: \"debug\"",
                 "argv[2]: 10 bytes", "INFO OUTPUT", "# Server", "CLIENT LIST OUTPUT",
                 "CONFIG OUTPUT", "primaryauth (not shown)", "BUG REPORT END"]
        self.assertRegex(log, FRAME % "debug_segfault")
        places = [log.find(part) for part in parts]
        self.assertNotIn(-1, places, log)
        self.assertEqual(places, sorted(places))
        self.assertNotIn("alices-shop", log)
        self.assertNotIn("alices-key", log)
        self.assertNotIn("top-secret", log)

    def test_a_broken_invariant_is_named_in_the_log_file(self):
        server = self.new_server(enable_debug_assert="yes")
        path = server.options["logfile"] = os.path.join(server.folder, "eir.log")
        server.start()
        with server.client() as client:
            client.send("DEBUG", "ASSERT")
            client.read_until_closed()
        self.crash(server, signal.SIGABRT)
        with open(path, encoding="utf-8") as log:
            self.assertRegex(log.read(), r"ASSERTION FAILED: .* at .*admin/debug.c:\d+\n")

    def test_a_signal_from_outside_kills_as_it_should(self):
        for number in signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGABRT, signal.SIGSEGV:
            server = self.start_server()
            # The crash report reads the clients in whatever state they are. So wait until earlier
            # connections are gone, and none is half closed.
            client = server.client()
            self.addCleanup(client.close)
            wait_until(lambda: client.info("clients")["connected_clients"] == "1")
            server.signal(number)
            self.assertIn("Killed by PID: %d\n" % os.getpid(), self.crash(server, number))

    def test_a_watchdog_shows_what_takes_long(self):
        server = self.start_server(watchdog_period=200)
        server.call("DEBUG", "SLEEP", "0.5")
        wait_until(lambda: re.search(FRAME % "server_turn", server.log()), 20)
        self.assertIn("WATCHDOG TIMER EXPIRED", server.log())
        server.call("CONFIG", "SET", "watchdog-period", 0)
        said = server.log()
        server.call("DEBUG", "SLEEP", "0.5")
        self.assertEqual(server.call("PING"), "PONG")
        self.assertEqual(server.log().count("WATCHDOG"), said.count("WATCHDOG"))

    def test_no_report_where_none_is_wanted(self):
        server = self.start_server()
        server.call("CONFIG", "SET", "crash-log-enabled", "no")
        server.signal(signal.SIGSEGV)
        self.assertNotIn("BUG REPORT", self.crash(server, signal.SIGSEGV))


if __name__ == "__main__":
    eirtest.main()
