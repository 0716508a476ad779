"""Each option of eir-cli does what it does in valkey-cli, alone and with others."""
import os
import re
import socket
import tempfile
import unittest

import cli
import eirtest

# Command-line arguments for which eir-cli and valkey-cli must print the same, against every server.
# {folder} and {port} are filled in.
SAME = [
    ["-h", "127.0.0.1", "PING"], ["-h", "localhost", "-4", "PING"],
    ["-h", "localhost", "-6", "PING"],
    ["-s", "{folder}/socket", "GET", "k"], ["-s", "{folder}/absent", "PING"],
    ["-t", "5", "PING"], ["-t", "0.5", "PING"], ["-t", "x", "PING"], ["-t", "-1", "PING"],
    ["-u", "valkey://127.0.0.1:{port}", "GET", "k"],
    ["-u", "redis://127.0.0.1:{port}/2", "GET", "k"],
    ["-u", "VALKEY://127.0.0.1:{port}/", "GET", "k"],
    ["-u", "valkey://me@127.0.0.1:{port}", "PING"],
    ["-u", "http://127.0.0.1:{port}", "PING"], ["-u", "127.0.0.1:{port}", "PING"],
    ["-n", "2", "GET", "k"], ["-n", "02", "GET", "k"],
    ["-p", "x", "PING"], ["-p", "70000", "PING"], ["-p", "-1", "PING"],
    ["-r", "2", "INCR", "n"], ["-r", "0", "INCR", "n"],
    ["-r", "2", "-i", "0.01", "INCR", "n"],
    ["-2", "HGETALL", "hash"], ["-3", "HGETALL", "hash"], ["-3", "--no-raw", "HGETALL", "hash"],
    ["-2", "-3", "PING"], ["-3", "-2", "PING"], ["--json", "-2", "HGETALL", "hash"],
    ["--csv", "--json", "HGETALL", "hash"], ["--json", "--csv", "HGETALL", "hash"],
    ["--raw", "--no-raw", "GET", "k"], ["--no-raw", "--raw", "GET", "k"],
    ["--csv", "--no-raw", "LRANGE", "list", "0", "-1"], ["--quoted-json", "GET", "odd"],
    ["-d", ";", "-D", "|", "-r", "2", "LRANGE", "list", "0", "-1"], ["-D", "", "GET", "k"],
    ["-D", "|", "--no-raw", "GET", "k"], ["-D", "|", "--csv", "GET", "k"],
    ["-D", "|", "--json", "GET", "k"], ["-D", "|", "BOGUS"],
    ["-e", "BOGUS"], ["-e", "-r", "3", "BOGUS"], ["-e", "--json", "BOGUS"], ["-r", "2", "BOGUS"],
    ["-e", "GET", "k"], ["--quoted-input", "GET", '"\\x6b"'], ["--quoted-input", "GET", '"k'],
    ["--quoted-input", "GET", "a b"], ["--quoted-input", "GET", ""],
    ["--show-pushes", "no", "PING"], ["--show-pushes", "maybe", "PING"], ["--show-pushes"],
    ["--user", "default", "PING"], ["--pass", "pw", "PING"],
    ["--pass", "pw", "--no-auth-warning", "PING"], ["-c", "GET", "k"], ["--verbose", "GET", "k"],
    ["--insecure", "GET", "k"], ["--sni", "x", "GET", "k"],
    ["--cacert", "{folder}/absent", "GET", "k"], ["--bogus"], ["-p"], ["--"], ["-"], ["", "x"],
    ["--eval", "{folder}/script", "a", "b", ",", "c"], ["--eval", "{folder}/script"],
    ["--eval", "{folder}/script", "a,", "b"], ["--eval", "{folder}/absent"],
    ["-r", "2", "--no-raw", "--eval", "{folder}/script", "a", ",", "c"],
    ["--eval", "{folder}/script", "-n", "99"],
]

# Pairs of arguments and standard input for which both clients must print the same.
SAME_WITH_INPUT = [
    (["-x", "SET", "a"], b"from\ninput\n"), (["-x", "SET", "a"], b""),
    (["-x", "-r", "2", "RPUSH", "q"], b"x"), (["-X", "TAG", "SET", "a", "TAG"], b"x\n"),
    (["-X", "TAG", "SET", "a", "b"], b"x"), (["-x", "-X", "TAG", "SET", "a", "TAG"], b"x"),
    (["--quoted-input", "-x", "SET", '"a\\x01"'], b'"x"'),
    (["--askpass", "PING"], b"secret\n"), (["--askpass", "-a", "pw", "PING"], b"secret\n"),
    (["-3", "--no-raw", "--show-pushes", "yes"],
     b"CLIENT TRACKING ON\nGET k\nSET k 1\nPING\n"),
    (["-3", "--show-pushes", "no"], b"CLIENT TRACKING ON\nGET k\nSET k 1\nPING\n"),
    ([], b"SUBSCRIBE a b\nPING\nUNSUBSCRIBE\nGET k\n"),
    (["-3", "--no-raw"], b"PSUBSCRIBE a*\nPING\nPUNSUBSCRIBE a*\nGET k\n"),
]


def has_multipath():
    try:
        socket.socket(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_MPTCP).close()
    except OSError:
        return False
    return True


def sorted_lines(text):
    """Sorts the output's lines, because keys come in the order of a hash table."""
    return sorted(text.split(b"\n"))


class Options(cli.TestCase):
    def setUp(self):
        super().setUp()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        with open(os.path.join(self.folder, "script"), "w", encoding="utf-8") as script:
            script.write("return {KEYS, ARGV}")

    def scene(self, server):
        def prepare():
            with server.client() as client:
                client.call("FLUSHALL")
                client.call("SET", "k", "v")
                client.call("SET", "odd", b"\x01\xc3\xa9\n\\")
                client.call("HSET", "hash", "f", "v")
                client.call("RPUSH", "list", "a", "b c")
        return prepare

    def check(self, words, data=b""):
        for server in self.servers_with_sockets:
            filled = [word.format(folder=server.folder if "socket" in word else self.folder,
                                  port=server.port) for word in words]
            with self.subTest(server=server.name, words=filled, data=data):
                self.same(server, *filled, data=data, before=self.scene(server), mask=sorted_lines)

    @eirtest.long
    def test_arguments_print_the_same_as_in_valkey_cli(self):
        self.servers_with_sockets = self.servers(unixsocket="socket")
        for words in SAME:
            self.check(words)
        for words, data in SAME_WITH_INPUT:
            self.check(words, data)
        if has_multipath():  # without it valkey-cli fails, and eir-cli uses plain TCP
            self.check(["--mptcp", "GET", "k"])

    def test_what_valkey_cli_would_ignore_is_refused(self):
        server = self.start_server()
        for words, why in (
                (["--scan", "--pipe"], b"--scan is no option of --pipe"),
                (["--pipe", "--scan"], b"--scan is no option of --pipe"),
                (["--scan", "--intrinsic-latency", "1"], b"latency is no option of --scan"),
                (["--intrinsic-latency", "1", "--scan"], b"latency is no option of --scan"),
                (["-x"], b"-x is no option of the prompt"),
                (["-x", "--eval", "script", "a", ","], b"-x is no option of --eval")):
            with self.subTest(words=words):
                done = self.ours(server, *words)
                self.assertEqual((done.out, done.status), (b"", 1))
                self.assertIn(why, done.err)

    def test_mptcp_connects_whether_the_kernel_offers_it_or_not(self):
        done = self.ours(self.start_server(), "--mptcp", "PING")
        self.assertEqual((done.status, done.out), (0, b"PONG\n"))

    def test_server_and_user_come_from_the_environment(self):
        server = self.start_server(user=("app", "on", ">x", "+acl"))
        variables = {"VALKEYCLI_HOST": "localhost", "VALKEYCLI_PORT": str(server.port),
                     "VALKEYCLI_USER": "app", "VALKEYCLI_AUTH": "x"}

        def run(*words, **more):
            done = cli.eir(*words, "ACL", "WHOAMI", env={**variables, **more})
            return done.out + done.err
        self.assertEqual(run(), b"app\n")
        self.assertEqual(run("--user", "default"), b"default\n")
        self.assertIn(b"VALKEYCLI_PORT", run(VALKEYCLI_PORT="tcp://host"))

    def test_the_password_comes_from_the_environment(self):
        server = self.start_server(requirepass="secret")
        for name in ("VALKEYCLI_AUTH", "REDISCLI_AUTH"):
            done = self.same(server, "PING", env={name: "secret"})
            self.assertEqual(done, (b"PONG\n", b"", 0))
        done = self.ours(server, "-a", "wrong", "PING", env={"VALKEYCLI_AUTH": "secret"})
        self.assertEqual((done.out, done.status), (b"", 1))
        self.assertIn(b"AUTH failed: WRONGPASS", done.err)
        for mode in ("--scan", "--bigkeys", "--stat", "--latency", "--pipe", "--replica"):
            done = self.same(server, "-a", "wrong", "--no-auth-warning", mode)
            self.assertEqual((done.out, done.status), (b"", 1))

    @unittest.skipUnless(eirtest.has_ip6(), "skipped: no IPv6 here")
    def test_an_address_of_ip6_fits_into_a_uri(self):
        server = self.start_server(bind=("127.0.0.1", "::1"))
        done = self.ours(server, "-u", "valkey://[::1]:%d/0" % server.port, "PING")
        self.assertEqual(done, (b"PONG\n", b"", 0))

    def test_what_is_no_number_is_refused(self):
        server = self.start_server()
        for words in (["-u", "valkey://127.0.0.1:port"], ["-u", "valkey://127.0.0.1/x"],
                      ["-u", "valkey://[::1"], ["-i", "x"], ["-i", "-1"], ["-n", "x"],
                      ["-r", "x"]):
            done = self.ours(server, *words, "PING")
            self.assertEqual((done.out, done.status), (b"", 1))
            self.assertTrue(done.err)

    def test_help_names_every_option_of_valkey_cli(self):
        server = self.start_server()
        help_text = self.ours(server, "--help").out.decode()
        self.assertEqual(self.ours(server, "-h").out.decode(), help_text)
        ours = set(re.findall(r"^  (-\S+)", help_text, re.MULTILINE))
        self.assertIn("--bigkeys", ours)
        if eirtest.peer("valkey-cli"):
            theirs = cli.run(eirtest.peer("valkey-cli"), "--help").out.decode()
            options = set(re.findall(r"^  (-[-\w]+) ", theirs, re.MULTILINE))
            self.assertEqual(options - ours, set())

    def test_errors_in_a_script_of_commands_show_in_the_status(self):
        server = self.start_server()
        done = self.ours(server, "-e", data=b"BOGUS\nSET after 1\n")
        self.assertEqual(done.status, 1)
        self.assertEqual(server.call("GET", "after"), b"1")


class Replies(cli.TestCase):
    """Tests how eir-cli handles the various replies that a server may give to a single command,
    including malformed ones."""

    def test_a_malformed_reply_is_an_error(self):
        for reply in (b"HTTP/1.1 400 Bad Request\r\n\r\n", b"$-5\r\n", b"$99999999999999999999\r\n",
                      b"*2\r\n:1\r\n", b"$5\r\nab", b"+PO", b"", b"$" + b"1" * 100000):
            with self.subTest(reply=reply), cli.Mock(reply) as mock:
                done = self.ours(mock, "PING")
                self.assertEqual((done.out, done.status), (b"", 1))
                self.assertRegex(done.err, rb"^Error: (Protocol error|Server closed)")

    def test_a_server_may_leave_behind_any_part_of_an_answer(self):
        push = b">2\r\n+invalidate\r\n*1\r\n$1\r\nk\r\n"
        with cli.Mock() as other:
            ask = b"-ASK 1 127.0.0.1:%d\r\n" % other.port
            moved = b"-MOVED 1 127.0.0.1:%d\r\n" % other.port
            for replies in ([push], [push + push], [ask], [moved]):
                with self.subTest(replies=replies), cli.Mock(*replies) as mock:
                    done = self.ours(mock, "-c", "GET", "k")
                    self.assertEqual((done.out, done.status), (b"", 1))
                    self.assertIn(b"Server closed the connection", done.err)
        with cli.Mock(b"+OK\r\n") as half:
            with cli.Mock(b"-ASK 1 127.0.0.1:%d\r\n" % half.port) as mock:
                done = self.ours(mock, "-c", "GET", "k")
                self.assertEqual((done.out, done.status), (b"", 1))

    def test_a_command_is_never_sent_twice(self):
        requests = []

        def hang_up(connection):
            requests.append(connection)

        with cli.Mock(hang_up) as mock:
            self.assertEqual(self.ours(mock, "INCR", "n").status, 1)
            self.assertEqual(len(requests), 1)

    def test_a_debugger_leads_through_a_script(self):
        for server in self.servers():
            if isinstance(server.client().ask("SCRIPT", "DEBUG", "YES"), eirtest.ReplyError):
                continue  # this server has no Lua debugger
            with tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
                script.write("local sum = 1 + 1\nreturn sum")
                script.flush()
                done = cli.eir("-p", server.port, "--ldb", "--eval", script.name, seconds=60,
                               data=b"step\nprint sum\ncontinue\n")
                self.assertIn(b"-> 1   local sum = 1 + 1", done.out)
                self.assertIn(b"<value> 2", done.out)
                self.assertIn(b"(integer) 2\n\n(Lua debugging session ended", done.out)


if __name__ == "__main__":
    eirtest.main()
