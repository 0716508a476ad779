"""Tests the modes of eir-cli that scan keys: --scan, --bigkeys, --memkeys, --hotkeys."""
import json
import signal
import subprocess

import cli
import eirtest

ODD_KEY = b"odd\x1b[31m\n\""
ODD_TEXT = b'"odd\\x1b[31m\\n\\""'
HEAD = b"""
# Scanning the entire keyspace to find biggest keys as well as
# average sizes per key type.  You can use -i 0.1 to sleep 0.1 sec
# per 100 SCAN commands (not usually needed).

"""


def fill(server):
    with server.client() as client:
        client.call("SET", "k", "v")
        client.call("SET", ODD_KEY, "x" * 900)
        client.call("RPUSH", "list", "a", "b")
        client.call("HSET", "hash", "f", "v")
        client.call("SADD", "set", *range(30))
        client.call("ZADD", "zset", "1", "a")
        client.call("XADD", "stream", "1-1", "a", "b")


def settled(text):
    """Returns the output's lines without what depends on the order of a hash table: which key was
    the biggest so far, and in which order types are listed."""
    return sorted(line for line in text.split(b"\n") if not line.startswith(b"["))


class Walks(cli.TestCase):
    def test_keys_are_listed_as_valkey_cli_lists_them(self):
        for server in self.servers():
            fill(server)
            for words in ([], ["--pattern", "[kl]*"], ["--quoted-pattern", '"odd\\x1b*"'],
                          ["--pattern", "absent"], ["--count", "2", "-i", "0.001"], ["--no-raw"],
                          ["--csv"], ["-n", "1"]):
                with self.subTest(server=server.name, words=words):
                    self.same(server, "--scan", *words, mask=settled)
            self.assertEqual(self.ours(server, "--scan", "--pattern", "odd*").out, ODD_KEY + b"\n")
            quoted = self.ours(server, "--scan", "--no-raw", "--pattern", "odd*")
            self.assertEqual(quoted.out, ODD_TEXT + b"\n")
            for form in ("--json", "--quoted-json"):
                done = self.ours(server, "--scan", form, "--pattern", "odd*")
                self.assertEqual(done.out.count(b"\n"), 1)
            self.assertEqual(json.loads(self.ours(server, "--scan", "--json", "--pattern",
                                                  "odd*").out), ODD_KEY.decode())

    def test_big_keys_are_reported_as_valkey_cli_reports_them(self):
        for server in self.servers():
            fill(server)
            for mode in (["--bigkeys"], ["--memkeys"], ["--memkeys-samples", "0"]):
                for words in ([], ["--pattern", "[kl]*"], ["--quoted-pattern", '"odd\\x1b*"'],
                              ["--pattern", "absent"], ["--count", "2", "-i", "0.001"], ["--csv"],
                              ["-n", "1"]):
                    with self.subTest(server=server.name, mode=mode, words=words):
                        self.same(server, *mode, *words, mask=settled)

    def test_the_biggest_key_of_each_type_is_named(self):
        server = self.start_server()
        fill(server)
        out = self.ours(server, "--bigkeys").out
        self.assertTrue(out.startswith(HEAD), out)
        self.assertIn(b"Biggest string found so far '%s' with 900 bytes\n" % ODD_TEXT, out)
        self.assertIn(b"Biggest    set found '\"set\"' has 30 members\n", out)
        self.assertIn(b"2 strings with 901 bytes (28.57% of keys, avg size 450.50)\n", out)
        self.assertIn(b"Sampled 7 keys in the keyspace!\n", out)
        self.assertNotIn(b"\x1b", out)

    def test_a_program_gets_one_document(self):
        server = self.start_server()
        fill(server)
        report = json.loads(self.ours(server, "--bigkeys", "--json").out)
        self.assertEqual((report["complete"], report["keys"]), (True, 7))
        self.assertEqual(report["types"]["set"], {"keys": 1, "size": 30, "unit": "members",
                                                  "biggest": {"key": "set", "size": 30}})
        self.assertEqual(report["types"]["string"]["biggest"]["key"], ODD_KEY.decode())
        report = json.loads(self.ours(server, "--memkeys", "--json").out)
        self.assertEqual(report["types"]["hash"]["unit"], "bytes")

    def test_hot_keys_need_an_lfu_policy(self):
        for server in self.servers():
            fill(server)
            done = self.same(server, "--hotkeys")
            self.assertEqual(done.status, 1)
            self.assertIn(b"An LFU maxmemory policy is not selected", done.err)

    def test_hot_keys_are_found(self):
        for server in self.servers(maxmemory_policy="allkeys-lfu"):
            fill(server)
            with server.client() as client:
                client.pipeline([("GET", ODD_KEY)] * 3000)
            done = self.same(server, "--hotkeys-count", "1", mask=settled)
            self.assertEqual(done.status, 0)
            report = json.loads(self.ours(server, "--hotkeys", "--json").out)
            self.assertEqual(report["keys"], 7)
            self.assertEqual(report["hottest"][0]["key"], ODD_KEY.decode())
            self.assertGreater(report["hottest"][0]["counter"], report["hottest"][1]["counter"])

    def test_wrong_numbers_are_refused(self):
        server = self.start_server()
        for words in (["--memkeys-samples", "x"], ["--memkeys-samples", "-1"],
                      ["--hotkeys-count", "0"], ["--count", "x", "--scan"]):
            done = self.ours(server, *words)
            self.assertEqual((done.out, done.status), (b"", 1))
            self.assertIn(b"Invalid number for " + words[0].encode(), done.err)

    def test_another_database_is_not_taken_for_the_one_that_was_asked_for(self):
        for server in self.servers():
            for mode in ("--scan", "--bigkeys", "--hotkeys", "--pipe", "--stat", "--latency"):
                with self.subTest(server=server.name, mode=mode):
                    done = self.same(server, "-n", "999", mode)
                    self.assertEqual((done.out, done.status), (b"", 1))

    def test_an_interrupt_ends_with_a_summary(self):
        server = self.start_server(maxmemory_policy="allkeys-lfu")
        with server.client() as client:
            client.pipeline([("SET", "key:%d" % number, "v") for number in range(20000)])
        for mode in ("--bigkeys", "--hotkeys"):
            with self.subTest(mode=mode):
                # The tool pauses (-i) after a hundred SCAN steps. These keys need far more steps,
                # so the scan cannot end before the signal.
                walk = subprocess.Popen([eirtest.eir_cli(), "-p", str(server.port), mode, "-i",
                                         "600"], stdout=subprocess.PIPE)
                eirtest.wait_until(lambda: b"found so far" in walk.stdout.readline())
                walk.send_signal(signal.SIGINT)
                out, _ = walk.communicate(timeout=60)
                self.assertRegex(out, rb"- Summary -+\n\n\[0\d\.\d\d%\] Sampled \d+ keys")
                self.assertEqual(walk.returncode, 0)

    def test_an_interrupted_list_ends_in_order(self):
        server = self.start_server()
        with server.client() as client:
            client.pipeline([("SET", "key:%d" % number, "v") for number in range(100)])
        scan = subprocess.Popen([eirtest.eir_cli(), "-p", str(server.port), "--scan", "-i", "600"],
                                stdout=subprocess.PIPE)
        self.assertIn(b"key:", scan.stdout.readline())
        scan.send_signal(signal.SIGTERM)
        scan.communicate(timeout=60)
        self.assertEqual(scan.returncode, 0)

    def test_output_that_has_no_room_is_an_error(self):
        server = self.start_server()
        server.call("SET", "key", "v")
        with open("/dev/full", "wb") as full:
            for words in (["--scan"], ["--bigkeys"], ["GET", "key"]):
                done = self.ours(server, *words, stdout=full, seconds=60)
                self.assertEqual(done.status, 1)
                self.assertIn(b"Error writing to standard output", done.err)


class Failures(cli.TestCase):
    MODES = ("--scan", "--bigkeys", "--memkeys", "--hotkeys")

    def test_a_server_that_hangs_up_ends_the_walk(self):
        for replies in ([], [b"+OK\r\n", b":5\r\n"], [b"+OK\r\n", b":5\r\n", b"*2\r\n$1\r\n"]):
            for mode in self.MODES:
                with self.subTest(replies=replies, mode=mode), cli.Mock(*replies) as mock:
                    done = self.ours(mock, mode)
                    self.assertEqual(done.status, 1)
                    self.assertTrue(done.err)
                    self.assertNotIn(b"Summary", done.out)

    def test_nonsense_ends_the_walk(self):
        for mode in self.MODES:
            for reply in (b"HTTP/1.1 400 Bad Request\r\n\r\n", b"+OK\r\n", b"*2\r\n:1\r\n:2\r\n"):
                with self.subTest(mode=mode, reply=reply):
                    with cli.Mock(reply, reply, reply) as mock:
                        done = self.ours(mock, mode)
                        self.assertEqual(done.status, 1)
                        self.assertRegex(done.err, rb"Protocol error|unexpected reply")

    def test_an_interrupt_ends_the_walk_of_a_silent_server(self):
        replies = [b"+OK\r\n", b":5\r\n", b"*2\r\n$1\r\n7\r\n*0\r\n", cli.stay_silent]
        with cli.Mock(*replies) as mock:
            walk = subprocess.Popen([eirtest.eir_cli(), "-p", str(mock.port), "--bigkeys"],
                                    stdout=subprocess.PIPE)
            eirtest.wait_until(lambda: b"not usually needed" in walk.stdout.readline())
            walk.send_signal(signal.SIGINT)
            out, _ = walk.communicate(timeout=60)
            self.assertIn(b"Sampled 0 keys in the keyspace!", out)


if __name__ == "__main__":
    eirtest.main()
