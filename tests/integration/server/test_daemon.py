"""A daemon's parent reports the result of the startup, by its exit status and on the terminal."""
import os

import eirtest
from eirtest import wait_until


class Daemon(eirtest.TestCase):
    def new_daemon(self, **options):
        server = self.new_server(**options)
        server.options.update({"daemonize": "yes", "pidfile": server.folder + "/eir.pid"})
        return server

    def end(self, server):
        with open(server.folder + "/eir.pid", encoding="utf-8") as file:
            pid = int(file.read())
        with server.client() as client:
            client.send("SHUTDOWN", "NOSAVE")
            self.assertEqual(client.read_until_closed(), b"")
        wait_until(lambda: eirtest.is_dead(pid), what="the daemon has ended")

    def test_it_serves_when_its_parent_has_left(self):
        server = self.new_daemon()
        server.start(wait=False)
        self.assertEqual(server.process.wait(60), 0)
        self.assertEqual(server.call("PING"), "PONG")
        self.assertEqual(server.log(), "")
        self.end(server)

    def test_every_failure_is_told_on_the_terminal(self):
        other = self.start_server()
        cases = [
            ({"rename-command": ("NO-SUCH-COMMAND", "x")}, "No such command in rename-command"),
            ({"port": other.port}, "Address already in use"),
            ({"port": 0}, "Configured to not listen anywhere"),
            ({"unixsocket": "/no/such/folder/socket"}, "Failed opening Unix socket"),
            ({"dbfilename": "broken.rdb"}, "broken.rdb"),
            ({"cluster-enabled": "yes", "cluster-config-file": "broken.conf"}, "broken.conf"),
        ]
        for options, words in cases:
            for logfile in "", "eir.log":
                with self.subTest(options=options, logfile=logfile):
                    server = self.new_daemon(logfile=logfile)
                    server.options.update(options)
                    for name in "broken.rdb", "broken.conf":
                        with open(os.path.join(server.folder, name), "wb") as file:
                            file.write(b"This is neither a snapshot nor a cluster.\n")
                    self.assertIn(words, self.refuse_to_start(server))

    def test_a_log_file_does_not_hide_why_a_server_in_the_foreground_ended(self):
        other = self.start_server()
        server = self.new_server(logfile="eir.log")
        server.options["port"] = other.port
        self.assertIn("Address already in use", self.refuse_to_start(server))


if __name__ == "__main__":
    eirtest.main()
