#!/usr/bin/python3
"""Eir starts with the configuration that Debian ships for Valkey, with only the paths changed."""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import eirtest  # noqa: E402


def shipped():
    """The path of the valkey.conf that tools/get-peer has unpacked with Valkey, or None."""
    program = eirtest.peer("valkey-server")
    path = program and os.path.join(os.path.dirname(program), "..", "root/etc/valkey/valkey.conf")
    return path if path and os.path.exists(path) else None


@eirtest.needs_peer
class Shipped(eirtest.TestCase):
    def new_with_shipped(self, *words):
        if shipped() is None:
            self.skipTest("skipped: the peer came without its configuration")
        with open(shipped(), encoding="utf-8") as file:
            text = file.read()
        server = self.new_server(words=["{folder}/valkey.conf", "--port", "{port}", *words])
        text = re.sub(r"(?m)^(dir|logfile|pidfile) .*/([^/\n]*)$", r"\1 {folder}/\2", text)
        # Point `dir` at the server's working directory itself, not at a sub-directory.
        text = text.replace("{folder}/valkey\n", "{folder}\n")
        with open(os.path.join(server.folder, "valkey.conf"), "w", encoding="utf-8") as file:
            file.write(server.fill(text))
        return server

    def test_the_shipped_configuration_works_as_the_service_starts_it(self):
        server = self.new_with_shipped("--supervised", "systemd", "--daemonize", "no")
        server.start()
        with server.client() as client:
            self.assertEqual(client.call("CONFIG", "GET", "dir")[1].decode(), server.folder)
            self.assertEqual(client.call("CONFIG", "REWRITE"), "OK")
        server.restart()

    def test_the_shipped_configuration_starts_a_daemon(self):
        server = self.new_with_shipped()
        server.start(wait=False)
        self.assertEqual(server.process.wait(60), 0, server.log())
        with server.client() as client:
            client.send("SHUTDOWN", "NOSAVE")
            self.assertEqual(client.read_until_closed(), b"")


if __name__ == "__main__":
    eirtest.main()
