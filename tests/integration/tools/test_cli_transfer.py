"""Tests the bulk transfers of eir-cli: --rdb, --functions-rdb, --replica, --pipe."""
import os
import re
import resource
import signal
import subprocess
import tempfile
import threading

import cli
import eirtest

FUNCTION = "#!lua name=tools\nserver.register_function('answer', function() return 42 end)"
OK = b"+OK\r\n"
MARK = b"0123456789" * 4


def sizes_aside(text):
    return re.sub(rb"\d+ bytes", b"N bytes", text)


class Snapshots(cli.TestCase):
    def setUp(self):
        super().setUp()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        self.path = os.path.join(folder.name, "backup.rdb")

    def read(self, path=None):
        with open(path or self.path, "rb") as file:
            return file.read()

    def write_old(self):
        with open(self.path, "wb") as file:
            file.write(b"yesterday")

    def check_only_old(self):
        """Checks that the old backup.rdb is unchanged, and is the only file in its directory."""
        self.assertEqual(self.read(), b"yesterday")
        self.assertEqual(os.listdir(self.folder), ["backup.rdb"])

    def test_a_snapshot_is_fetched_as_valkey_cli_does(self):
        for is_diskless in ("yes", "no"):
            for server in self.servers(repl_diskless_sync=is_diskless, repl_diskless_sync_delay=0):
                server.call("SET", "key", "value")
                with self.subTest(server=server.name, is_diskless=is_diskless):
                    done = self.same(server, "--rdb", self.path, mask=sizes_aside)
                    self.assertEqual((done.out, done.status), (b"", 0))
                    self.assertIn(b"Transfer finished with success", done.err)
                    self.assertIn(b"value", self.read())
                    self.assertRegex(self.read(), b"^(REDIS|VALKEY)")
                    out = self.ours(server, "--rdb", "-").out
                    self.assertRegex(out, b"^(REDIS|VALKEY)")
                    self.assertIn(b"value", out)

    def test_a_server_starts_from_what_was_fetched(self):
        server = self.start_server(repl_diskless_sync_delay=0)
        server.call("HSET", "hash", "field", "value")
        restored = self.new_server()
        self.ours(server, "--rdb", os.path.join(restored.folder, "dump.rdb"))
        restored.start()
        self.assertEqual(restored.call("HGET", "hash", "field"), b"value")

    def test_functions_come_without_keys(self):
        for is_diskless in ("yes", "no"):
            for server in self.servers(repl_diskless_sync=is_diskless, repl_diskless_sync_delay=0):
                server.call("SET", "key", "precious")
                with self.subTest(server=server.name, is_diskless=is_diskless):
                    done = self.same(server, "--functions-rdb", self.path, mask=sizes_aside)
                    self.assertEqual(done.status, 0)
                    self.assertNotIn(b"precious", self.read())

    def test_functions_are_in_the_file(self):
        for server in self.servers(repl_diskless_sync_delay=0):
            if isinstance(server.client().ask("FUNCTION", "LOAD", FUNCTION), eirtest.ReplyError):
                continue  # skip a server that does not support FUNCTION LOAD
            self.ours(server, "--functions-rdb", self.path)
            self.assertIn(b"register_function", self.read())

    def test_a_server_that_would_send_the_keys_too_is_not_asked(self):
        self.write_old()
        with cli.Mock(OK, OK, b"-ERR Unrecognized REPLCONF option\r\n", b"$3\r\nkey") as mock:
            done = self.ours(mock, "--functions-rdb", self.path)
            self.assertEqual(done.status, 1)
            self.assertIn(b"Failed requesting functions only RDB from server, aborting", done.err)
            self.check_only_old()

    def test_the_old_file_outlives_a_transfer_that_fails(self):
        for replies in ([], [OK], [OK, OK], [OK, OK, b"-ERR no snapshot\r\n"],
                        [OK, OK, b"$100\r\nonly this"], [OK, OK, b"$EOF:%s\r\nonly this" % MARK],
                        [OK, OK, b"$EOF:short\r\n"], [OK, OK, b"$0\r\n"], [OK, OK, b"$-1\r\n"],
                        [OK, OK, b"HTTP/1.1 400 Bad Request\r\n"], [OK, OK, b"x" * 100000]):
            self.write_old()
            with self.subTest(replies=replies), cli.Mock(*replies) as mock:
                done = self.ours(mock, "--rdb", self.path)
                self.assertEqual((done.out, done.status), (b"", 1))
                self.assertTrue(done.err)
                self.check_only_old()

    def test_the_mark_may_come_in_parts(self):
        def send_in_parts(connection):
            connection.sendall(b"$EOF:%s\r\nRDB" % MARK)
            for byte in b"01234" + MARK:
                connection.sendall(bytes([byte]))

        with cli.Mock(OK, OK, send_in_parts) as mock:
            self.assertEqual(self.ours(mock, "--rdb", self.path).status, 0)
            self.assertEqual(self.read(), b"RDB01234")

    def test_the_old_file_outlives_a_disk_without_room(self):
        server = self.start_server(repl_diskless_sync_delay=0)
        server.call("SET", "key", os.urandom(100000).hex())
        self.write_old()

        def limit_files():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (50000, 50000))

        done = cli.eir("-p", server.port, "--rdb", self.path, preexec_fn=limit_files,
                       restore_signals=False)
        self.assertEqual(done.status, 1)
        self.assertIn(b"Error writing '%s'" % self.path.encode(), done.err)
        self.check_only_old()

    def test_an_interrupt_leaves_nothing_behind(self):
        self.write_old()
        replies = [OK, OK, b"$100\r\nonly this", cli.stay_silent]
        with cli.Mock(*replies) as mock:
            words = [eirtest.eir_cli(), "-p", str(mock.port), "--rdb", self.path]
            transfer = subprocess.Popen(words, stderr=subprocess.PIPE)
            eirtest.wait_until(lambda: b"writing 100 bytes" in transfer.stderr.readline())
            transfer.send_signal(signal.SIGINT)
            _, err = transfer.communicate(timeout=60)
            self.assertEqual(transfer.returncode, 1)
            self.assertIn(b"interrupted", err)
            self.check_only_old()

    def test_nohup_holds(self):
        self.write_old()
        is_told = threading.Event()

        def ignore():
            signal.signal(signal.SIGHUP, signal.SIG_IGN)

        def send_rest(connection):
            connection.sendall(b"$8\r\nhalf")
            is_told.wait(60)
            connection.sendall(b"half")

        with cli.Mock(OK, OK, send_rest) as mock:
            words = [eirtest.eir_cli(), "-p", str(mock.port), "--rdb", self.path]
            transfer = subprocess.Popen(words, stderr=subprocess.PIPE, preexec_fn=ignore)
            eirtest.wait_until(lambda: b"writing 8 bytes" in transfer.stderr.readline())
            transfer.send_signal(signal.SIGHUP)
            is_told.set()
            transfer.communicate(timeout=60)
            self.assertEqual((transfer.returncode, self.read()), (0, b"halfhalf"))

    def test_a_wrong_path_costs_the_server_nothing(self):
        server = self.start_server()
        for path in (os.path.join(self.folder, "absent", "x"), self.folder, ""):
            done = self.ours(server, "--rdb", path)
            self.assertEqual(done.status, 1)
            self.assertIn(b"Error opening '%s': " % path.encode(), done.err)
        with server.client() as client:
            self.assertEqual(client.info("stats")["sync_full"], "0")

    def test_a_link_and_the_permissions_of_a_file_stay(self):
        server = self.start_server(repl_diskless_sync_delay=0)
        self.write_old()
        os.chmod(self.path, 0o600)
        link = os.path.join(self.folder, "latest")
        os.symlink("backup.rdb", link)
        self.assertEqual(self.ours(server, "--rdb", link).status, 0)
        self.assertTrue(os.path.islink(link))
        self.assertRegex(self.read(), b"^(REDIS|VALKEY)")
        self.assertEqual(os.stat(self.path).st_mode & 0o777, 0o600)


class Stream(cli.TestCase):
    def test_the_commands_of_a_primary_are_printed(self):
        for is_diskless in ("yes", "no"):
            for server in self.servers(repl_diskless_sync=is_diskless, repl_diskless_sync_delay=0):
                with self.subTest(server=server.name, is_diskless=is_diskless):
                    self.check_stream(server)

    def check_stream(self, server):
        replica = subprocess.Popen([eirtest.eir_cli(), "-p", str(server.port), "--replica"],
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        eirtest.wait_until(lambda: b"Logging commands" in replica.stderr.readline())
        server.call("SET", "key\n", 'a "value"')
        server.call("INCR", "number")
        lines = []
        while not lines or b'"INCR"' not in lines[-1]:
            lines.append(replica.stdout.readline())
            self.assertTrue(lines[-1], "the stream ended")
        self.assertIn(b'"SET","key\\n","a \\"value\\""\n', lines)
        self.assertEqual(lines[-1], b'"INCR","number"\n')
        replica.terminate()
        self.assertEqual(replica.wait(60), -signal.SIGTERM)
        replica.stdout.close()
        replica.stderr.close()

    def test_a_primary_that_leaves_is_an_error(self):
        for replies in ([], [OK, OK], [OK, OK, b"$100\r\nshort"], [OK, OK, b"$3\r\nRDBbogus\r\n"]):
            with self.subTest(replies=replies), cli.Mock(*replies) as mock:
                done = self.ours(mock, "--replica")
                self.assertEqual((done.out, done.status), (b"", 1))
                self.assertTrue(done.err)


class Pipe(cli.TestCase):
    def test_requests_are_counted_as_valkey_cli_counts_them(self):
        good = b"".join(eirtest.encode("SET", "key:%d" % number, number) for number in range(5000))
        for server in self.servers():
            for data in (b"", good, good + b"BOGUS\r\nSET k\r\n" + good, b"SET no-line-end 1",
                         b"PING\r\nPING\r\n", eirtest.encode("ECHO", "x" * 100000)):
                with self.subTest(server=server.name, size=len(data)):
                    self.same(server, "--pipe", data=data)

    def test_much_data_passes_through(self):
        server = self.start_server()
        data = b"".join(eirtest.encode("SET", "key:%d" % number, b"v" * 1000)
                        for number in range(100000))
        done = self.ours(server, "--pipe", data=data)
        self.assertEqual(done, (b"All data transferred. Waiting for the last reply...\n"
                                b"Last reply received from server.\n"
                                b"errors: 0, replies: 100000\n", b"", 0))
        self.assertEqual(server.call("DBSIZE"), 100000)
        done = self.ours(server, "--pipe", "--json", data=b"PING\r\n")
        self.assertEqual(done.out, b'{"errors":0,"replies":1}\n')

    def test_an_error_inside_a_transaction_counts(self):
        done = self.ours(self.start_server(), "--pipe", data=b"MULTI\nSET k v\nINCR k\nEXEC\n")
        self.assertEqual((done.status, done.out.splitlines()[-1]), (1, b"errors: 1, replies: 4"))
        self.assertIn(b"not an integer", done.err)

    def test_a_server_that_fails_is_an_error(self):
        for replies in ([], [b"HTTP/1.1 400 Bad Request\r\n"], [b"+OK\r\n"]):
            with self.subTest(replies=replies), cli.Mock(*replies) as mock:
                done = self.ours(mock, "--pipe", data=b"PING\r\n")
                self.assertEqual(done.status, 1)
                self.assertTrue(done.err)

    def test_a_silent_server_times_out(self):
        with cli.Mock(cli.stay_silent) as mock:
            done = self.ours(mock, "--pipe", "--pipe-timeout", "1", data=b"PING\r\n")
            self.assertEqual(done.status, 1)
            self.assertIn(b"No replies for 1 seconds: exiting.", done.err)


if __name__ == "__main__":
    eirtest.main()
