"""Tests reading configuration and ACL files from pipes, and in the text formats that various
editors save."""
import os
import pathlib
import threading

import cli
import eirtest
from eirtest import wait_until
from encrypted import EncryptedCase

READ = "It is a pipe, and has been read already"
USERS = "user default off\nuser app on >secret ~* +@all\n"


class Pipes(EncryptedCase):
    def pipe_with(self, name, text):
        """Creates a FIFO that delivers `text` once, and returns its path. A process that opened it
        a second time would block forever."""
        path = pathlib.Path(self.folder, name)
        os.mkfifo(path)
        threading.Thread(target=path.write_text, args=(text,), daemon=True).start()
        return str(path)

    def test_users_are_read_once_and_never_replaced_by_nothing(self):
        for options in ({"aclfile": self.pipe_with("users", USERS)},
                        {"aclfile": "/dev/stdin", "input_text": USERS}):
            server = self.start_server(**options)
            client = server.client(user="app", password="secret")
            self.assertIn(READ, str(client.ask("ACL", "LOAD")))
            self.assertEqual(client.ask("ACL", "SAVE").code, "ERR")
            self.assertIn(READ, server.log())
            self.assertEqual(server.client().ask("PING").code, "NOAUTH")

    def test_a_daemon_reads_its_users_from_standard_input(self):
        server = self.new_server(aclfile="/dev/stdin", input_text=USERS, daemonize="yes",
                                 pidfile="pid").start(wait=False)
        self.assertEqual(server.process.wait(60), 0)
        self.addCleanup(os.kill, int(pathlib.Path(server.folder, "pid").read_text()), 9)
        self.assertEqual(server.client().ask("PING").code, "NOAUTH")
        self.assertEqual(server.client(user="app", password="secret").call("PING"), "PONG")

    def test_a_configuration_is_read_and_not_rewritten(self):
        included = self.pipe_with("included", "maxmemory 1gb\n")
        server = self.start_server(words=["/dev/stdin", "--port", "{port}"],
                                   input_text="include %s\nsave ''\n" % included)
        self.assertEqual(server.call("CONFIG", "GET", "maxmemory")[1], b"1073741824")
        self.assertIn(READ, str(server.client().ask("CONFIG", "REWRITE")))

    def test_one_pipe_is_not_two_files(self):
        for first in ("-", "/dev/fd/0"):
            server = self.new_server(words=[first, "--port", "{port}", "--aclfile", "/dev/stdin"],
                                     input_text="save ''\n")
            self.assertIn(READ, self.refuse_to_start(server))

    def test_eir_check_says_why_it_takes_no_pipe(self):
        done = cli.run(eirtest.eir_check(), "/dev/stdin", data=b"VALKEY080")
        self.assertEqual((done.status, b"is a pipe" in done.err), (1, True))

    def test_the_cluster_secret_stays(self):
        server = self.start_server(cluster_enabled="yes",
                                   cluster_secret_file=self.pipe_with("secret", "sesame\r\n"))
        server.call("CONFIG", "SET", "cluster-secret-required", "no")
        server.call("CONFIG", "SET", "cluster-secret-required", "yes")
        self.assertNotIn("stays unchanged", server.log())
        self.assertEqual(server.stop(), 0)

    def test_a_private_key_stays(self):
        key = pathlib.Path(self.authority.identity[1]).read_text()
        server = self.start_encrypted(tls_key_file=self.pipe_with("key", key))
        server.call("CONFIG", "SET", "tls-session-caching", "no")
        wait_until(lambda: server.client().info("tls")["eir_tls_reload_status"] == "ok")


class AclFiles(eirtest.TestCase):
    def with_file(self, content):
        server = self.new_server(aclfile="users.acl")
        pathlib.Path(server.folder, "users.acl").write_bytes(content)
        return server

    def test_marks_comments_tabs_and_line_ends(self):
        lines = ["\ufeff# Bob's shop", "user\tapp on\t>secret\t\t~app:*\t+@read\t", "",
                 "\t# user x", "\ufeffuser old on >pass\tword +ping"]
        for end in ("\n", "\r\n", "\r"):
            server = self.with_file(end.join(lines).encode()).start()
            self.assertEqual(server.call("ACL", "USERS"), [b"app", b"default", b"old"])
            app = server.client(user="app", password="secret")
            self.assertEqual((app.call("GET", "app:1"), app.ask("GET", "b").code), (None, "NOPERM"))
            self.assertEqual(server.client(user="old", password="pass\tword").call("PING"), "PONG")

    def test_what_cannot_be_read_is_refused_with_its_cause(self):
        for content, cause in ((USERS.encode("utf-16"), "UTF-16"),
                               (b"user a on >secret\t+@raed\n", "'+@raed'")):
            self.assertIn(cause, self.refuse_to_start(self.with_file(content)))


if __name__ == "__main__":
    eirtest.main()
