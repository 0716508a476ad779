"""The prompt of eir-cli on a terminal: hints, completion, preferences, subscriptions, Ctrl-C."""
import os
import signal
import tempfile
import threading
import unittest

import cli
import eirtest

GREY, PLAIN = "\x1b[90m", "\x1b[0m"
WAITING = "Reading messages... (press Ctrl-C to quit or any key to type command)"

# Command lines for which eir-cli and valkey-cli must print the same hint with --test_hint.
HINTED = [
    "set ", "set k", "set k ", "set k v ", "SET k v e", 'set "a b" ', "get k ", "get k v ",
    "config set ", "config set a ", "config set a b ", "zadd k ", "zadd k nx ", "zadd k nx 1 ",
    "xadd s ", "xadd s maxlen ~ ", "mset a ", "mset a 1 ", "mset a 1 b ", "lpush k ",
    "lpush k a b ",
    "zrange a 0 -1 byscore limit ", "client kill id ", "xgroup create ", "geosearch k fromlonlat ",
    "sort k by ", "hello 3 ", "ping ", "ping a ", "xread count 5 streams ", "blpop k ",
]


class PromptCase(cli.TestCase):
    def setUp(self):
        super().setUp()
        home = tempfile.TemporaryDirectory()
        self.addCleanup(home.cleanup)
        self.home = home.name

    def write(self, name, text):
        path = os.path.join(self.home, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def open(self, server, *words, **options):
        prompt = cli.Prompt("-p", server.port, *words, home=self.home, **options)
        prompt.expect("127.0.0.1:%d> " % server.port)
        return prompt


class Typing(PromptCase):
    def test_the_arguments_that_are_left_appear_behind_the_cursor(self):
        server = self.start_server()
        prompt = self.open(server, terminal="xterm")
        prompt.type("append ")
        prompt.expect("%skey value%s\x1b[9D" % (GREY, PLAIN))
        prompt.type("k ")
        prompt.expect("\x1b[K %svalue%s\x1b[5D" % (GREY, PLAIN))
        prompt.type("v\u00e9\r")
        prompt.expect("(integer) 3")
        self.assertEqual(prompt.end(), 0)
        self.assertEqual(server.call("GET", "k"), "v\u00e9".encode())

    def test_hints_end_where_the_terminal_does(self):
        server = self.start_server()
        prompt = self.open(server, terminal="xterm")
        prompt.type("set ")
        hint = prompt.expect(PLAIN).split(GREY)[1]
        self.assertEqual(len("127.0.0.1:%d> set %s" % (server.port, hint)), 79)
        prompt.type("\x15")  # Ctrl-U clears the typed line
        self.assertEqual(prompt.end(), 0)

    def test_hints_are_a_preference(self):
        server = self.start_server()
        prompt = self.open(server, terminal="xterm")
        prompt.type(":set nohints\r")
        prompt.expect("> ")
        prompt.type("append k v\r")
        self.assertNotIn(GREY, prompt.expect("(integer) 1"))
        prompt.type(":set hints\r")
        prompt.type("append ")
        prompt.expect(GREY)
        prompt.type("\x15:set more\r")
        prompt.expect("unknown eir-cli preference 'more'")
        prompt.type(":more\r")
        prompt.expect("unknown eir-cli internal command ':more'")
        self.assertEqual(prompt.end(), 0)

    def test_preferences_stand_in_a_file(self):
        server = self.start_server()
        named = self.write("named", "\n:set nohints\n:set more\n")
        for name, env in ((".eirclirc", {}), (".valkeyclirc", {}),
                          (None, {"VALKEYCLI_RCFILE": named}), (None, {"REDISCLI_RCFILE": named})):
            if name:
                self.write(name, ":set nohints\n")
            with self.subTest(name=name, env=env):
                prompt = cli.Prompt("-p", server.port, home=self.home, terminal="xterm", env=env)
                if env:
                    prompt.expect("%s: unknown eir-cli preference 'more'" % named)
                prompt.expect("127.0.0.1:%d> " % server.port)
                prompt.type("append k v\r")
                self.assertNotIn(GREY, prompt.expect("(integer)"))
                self.assertEqual(prompt.end(), 0)
            if name:
                os.remove(os.path.join(self.home, name))

    def test_the_environment_says_where_the_history_is(self):
        server = self.start_server()
        for variable in ("VALKEYCLI_HISTFILE", "REDISCLI_HISTFILE"):
            path = os.path.join(self.home, variable)
            prompt = self.open(server, env={variable: path})
            prompt.type("ping\r")
            prompt.expect("PONG")
            self.assertEqual(prompt.end(), 0)
            with open(path, encoding="utf-8") as history:
                self.assertIn("ping", history.read())
        before = os.stat("/dev/null")
        prompt = self.open(server, env={"VALKEYCLI_HISTFILE": "/dev/null"})
        prompt.type("ping\r")
        prompt.expect("PONG")
        self.assertEqual(prompt.end(), 0)
        self.assertEqual(os.stat("/dev/null").st_mode, before.st_mode)
        self.assertNotIn(".eircli_history", os.listdir(self.home))

    @eirtest.long
    def test_hints_are_those_of_valkey_cli(self):
        for server in self.servers():
            for line in HINTED:
                with self.subTest(server=server.name, line=line):
                    # valkey-cli ends some hints with a space.
                    self.same(server, "--test_hint", line, mask=bytes.rstrip)
        self.assertEqual(self.ours(server, "--test_hint", "append k ").out, b"value\n")

    def test_help_and_groups_are_completed(self):
        server = self.start_server()
        prompt = self.open(server)
        prompt.type("help @transac\t\r")
        prompt.expect("DISCARD")
        prompt.expect("WATCH")
        prompt.type("help incrbyf\t\r")
        prompt.expect("summary:")
        self.assertEqual(prompt.end(), 0)

    @unittest.skipUnless(eirtest.has_ip6(), "skipped: no IPv6 here")
    def test_an_address_of_ip6_stands_in_brackets(self):
        server = self.start_server(bind=("127.0.0.1", "::1"))
        prompt = cli.Prompt("-p", server.port, "-h", "::1", "-n", 3, home=self.home)
        prompt.expect("[::1]:%d[3]> " % server.port)
        self.assertEqual(prompt.end(), 0)

    def test_the_prompt_names_a_socket(self):
        server = self.start_server(unixsocket="socket")
        path = os.path.join(server.folder, "socket")
        prompt = cli.Prompt("-s", path, home=self.home)
        prompt.expect(path + "> ")
        self.assertEqual(prompt.end(), 0)

    def test_what_takes_long_says_how_long(self):
        server = self.start_server()
        prompt = self.open(server)
        prompt.type("debug sleep 0.6\r")
        prompt.expect("OK")
        self.assertRegex(prompt.expect("s)"), r"\(\d+\.\d\d$")
        self.assertEqual(prompt.end(), 0)


class Listening(PromptCase):
    def test_messages_come_while_commands_are_typed(self):
        for server in self.servers():
            for protocol in ("-2", "-3"):
                with self.subTest(server=server.name, protocol=protocol):
                    self.check_listening(server, protocol)

    def check_listening(self, server, protocol):
        prompt = self.open(server, protocol)
        prompt.type("subscribe news sport\r")
        prompt.expect('2) "sport"')
        prompt.expect(WAITING)
        server.call("PUBLISH", "news", "rain\x1b[31m")
        prompt.expect('3) "rain\\x1b[31m"')
        prompt.expect(WAITING)
        prompt.type("ping\r")
        prompt.expect("(subscribed mode)> ")
        prompt.expect("PONG" if protocol == "-3" else '"pong"')
        prompt.expect(WAITING)
        prompt.type("unsubscribe\r")
        prompt.expect("(integer) 0")
        prompt.expect("127.0.0.1:%d> " % server.port)
        prompt.type("get absent\r")
        prompt.expect("(nil)")
        self.assertEqual(prompt.end(), 0)

    def test_ctrl_c_ends_subscriptions_and_monitor_but_not_the_prompt(self):
        for server in self.servers():
            prompt = self.open(server)
            prompt.type("psubscribe *\r")
            prompt.expect(WAITING)
            prompt.type("\x03")
            prompt.expect("127.0.0.1:%d> " % server.port)
            self.assertEqual(server.call("PUBSUB", "NUMPAT"), 0)
            prompt.type("monitor\r")
            prompt.expect("OK")
            server.call("GET", "watched")
            prompt.expect('"GET" "watched"')
            prompt.type("\x03")
            prompt.expect("127.0.0.1:%d> " % server.port)
            prompt.type("ping\r")
            prompt.expect("PONG")
            self.assertEqual(prompt.end(), 0)

    def test_ctrl_c_at_the_prompt_ends_the_program(self):
        prompt = self.open(self.start_server())
        prompt.type("\x03")
        self.assertEqual(prompt.wait(), -signal.SIGINT)

    def test_a_server_that_leaves_ends_the_subscriptions(self):
        server = self.start_server()
        prompt = self.open(server)
        prompt.type("subscribe news\r")
        prompt.expect(WAITING)
        server.kill()
        prompt.expect("Server closed the connection")
        prompt.expect("not connected> ")
        self.assertEqual(prompt.end(), 0)


class TerminalOutput(PromptCase):
    def test_keys_cannot_steer_the_terminal(self):
        server = self.start_server()
        server.call("SET", "key\x1b[2J", "value\x1b[2J")
        for words in (["--scan"], ["--bigkeys"], ["GET", "key\x1b[2J"], ["KEYS", "*"]):
            terminal = cli.Prompt("-p", server.port, *words, home=self.home)
            self.assertEqual(terminal.wait(), 0)
            self.assertIn("\\x1b[2J", terminal.text)
            self.assertNotIn("\x1b", terminal.text)
        terminal = cli.Prompt("-p", server.port, "BOGUS\x1b[2J", home=self.home)
        self.assertEqual(terminal.wait(), 0)
        self.assertIn("(error) ERR unknown command 'BOGUS?[2J'", terminal.text)

    def test_a_long_transfer_shows_how_far_it_is(self):
        is_seen = threading.Event()

        def send_slowly(connection):
            connection.sendall(b"$4000000\r\n")
            sent = 0
            while sent < 3999999 and not is_seen.is_set():
                sent += connection.send(b"x")
            connection.sendall(b"x" * (4000000 - sent))

        path = os.path.join(self.home, "x.rdb")
        with cli.Mock(b"+OK\r\n", b"+OK\r\n", send_slowly) as mock:
            terminal = cli.Prompt("-p", mock.port, "--rdb", path, home=self.home)
            terminal.expect("of 3.81M")
            is_seen.set()
            self.assertEqual(terminal.wait(), 0)
            self.assertIn("Transfer finished with success.", terminal.text)

    def test_a_password_is_asked_for_and_not_shown(self):
        server = self.start_server(requirepass="secret")
        terminal = cli.Prompt("-p", server.port, "--askpass", "PING", home=self.home)
        terminal.expect("Please input password: ")
        terminal.type("secret\r")
        self.assertEqual(terminal.wait(), 0)
        self.assertIn("PONG", terminal.text)
        self.assertNotIn("secret", terminal.text)


if __name__ == "__main__":
    eirtest.main()
