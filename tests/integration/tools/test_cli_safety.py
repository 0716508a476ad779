"""eir-cli does what it was asked or nothing, and its exit status and its JSON can be trusted."""
import json
import os
import subprocess

import cli
import eirtest
from eirtest import encode, wait_until

BOM = b"\xef\xbb\xbf"


class Session:
    """An eir-cli process whose standard input stays open, so that a test can send it lines one at a
    time."""

    def __init__(self, test, server, *words):
        self.process = subprocess.Popen(
            [eirtest.eir_cli(), "-p", str(server.port), *words], bufsize=0, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        test.enterContext(self.process)
        test.addCleanup(self.process.kill)

    def say(self, line, *expected):
        """Sends `line` to the process, unless it is empty. Then reads the output until the
        `expected` lines have appeared in order."""
        self.process.stdin.write(line + b"\n" if line else b"")
        for wanted in expected:
            while (got := self.process.stdout.readline()) != wanted + b"\n":
                assert got, "%r did not come: %r" % (wanted, self.process.stderr.read())

    def end(self, rest=b""):
        out, err = self.process.communicate(rest, timeout=60)
        return cli.Done(out, err, self.process.returncode)


class Context(cli.TestCase):
    def test_nothing_runs_in_another_database_or_as_another_user(self):
        server = self.start_server(databases=2)
        server.call("SET", "precious", 1)
        refusals = (["-n", 5], ["-n", "one"], ["-n", ""], ["-n", 2 ** 32], ["--user", "nobody"],
                    ["-a", "unneeded", "-n", 5], ["--user", "nobody", "-a", "x"],
                    ["-u", "redis://127.0.0.1:%d/5" % server.port])
        modes = ((["FLUSHDB"], b""), ([], b"FLUSHDB\n"), (["--pipe"], b"FLUSHDB\n"),
                 (["--eval", "/dev/stdin"], b"return redis.call('flushdb')"), (["--scan"], b""))
        for refusal in refusals:
            for words, data in modes:
                done = self.ours(server, *refusal, *words, data=data)
                self.assertEqual((done.out, done.status), (b"", 1), (refusal, words))
        for first in (b"SELECT 5", b"AUTH nobody x", b"HELLO 2 AUTH nobody x", b"SELECT '1",
                      b"MULTI\nSELECT 5\nFLUSHDB\nEXEC", b"MULTI\nSELECT 1\nBOGUS\nEXEC"):
            for words in ([], ["--pipe"]):
                done = self.ours(server, *words, data=b"PING\n" + first + b"\nFLUSHDB\n")
                self.assertEqual(done.status, 1, (first, words))
        self.assertEqual(self.ours(server, data=b"connect localhost x\nFLUSHDB\n").status, 1)
        self.assertEqual(server.call("DBSIZE"), 1)

    def test_a_password_that_is_not_needed_changes_nothing_else(self):
        server = self.start_server()
        self.assertEqual(self.ours(server, "-a", "x", "-n", 1, "SET", "a", 1).status, 0)
        self.assertEqual(self.ours(server, "-a", "x", "-n", 1, "--scan").out, b"a\n")
        for words in ([], ["--pipe"]):
            self.ours(server, *words, data=b"AUTH x\nSELECT 1\nINCR a\n")
            self.ours(server, *words, data=b"MULTI\nSELECT 1\nINCR a\nEXEC\nINCR a\n")
        self.assertEqual(self.ours(server, "-n", 1, "GET", "a").out, b"7\n")

    def test_the_input_may_bring_the_password(self):
        server = self.start_server(requirepass="secret")
        done = self.ours(server, "-n", 1, data=b"AUTH secret\nSET a 1\n")
        self.assertEqual((done.out, done.status), (b"OK\nOK\n", 0))
        uri = "redis://:secret@127.0.0.1:%d/1" % server.port
        self.assertEqual(self.ours(server, "-u", uri, "GET", "a").out, b"1\n")

    def test_a_person_can_choose_another_database_after_a_refusal(self):
        server = self.start_server(databases=2)
        server.call("SET", "precious", 1)
        prompt = cli.Prompt("-p", server.port, "-n", 5, home=server.folder)
        for line, answer in (("", "SELECT 5 failed"), ("FLUSHDB\r", "SELECT 5 failed"),
                             ("SELECT 0\r", "OK"), ("DBSIZE\r", "(integer) 1")):
            prompt.type(line)
            prompt.expect(answer)
            prompt.expect("> ")
        self.assertEqual(prompt.end(), 0)

    def test_a_new_connection_has_the_user_and_the_database_of_the_old_one(self):
        server = self.start_server()
        server.call("ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all")
        session = Session(self, server)
        session.say(b"AUTH app pw\nSELECT 1\nMULTI\nSELECT 2\nDISCARD\nPING", b"PONG")
        server.call("CLIENT", "KILL", "USER", "app")
        self.assertRegex(session.end(b"CLIENT INFO\n").out, rb" db=1 .* user=app ")

    def test_a_transaction_is_not_continued_on_a_new_connection(self):
        server = self.start_server()
        for begin in (b"MULTI", b"WATCH a"):
            session = Session(self, server)
            session.say(begin, b"OK")
            server.call("CLIENT", "KILL", "TYPE", "normal")
            self.assertEqual(session.end(b"SET a 1\nSET b 1\n").status, 1)
        self.assertEqual(server.call("DBSIZE"), 0)


class Status(cli.TestCase):
    def test_every_kind_of_failure_counts_under_e(self):
        server = self.start_server()
        server.call("SET", "text", "a")
        server.call("ACL", "SETUSER", "default", "resetchannels", "-monitor")
        for data in (b"SET name O'Brien", b"MULTI\nINCR text\nEXEC", b"SUBSCRIBE a", b"MONITOR",
                     b":set nonsense"):
            done = self.ours(server, "-e", data=b"PING\n" + data + b"\nECHO after\n")
            self.assertEqual((done.out[-6:], done.status), (b"after\n", 1), data)
        self.assertIn(b"line 2", self.ours(server, "-e", data=b"PING\nGET 'a\n").err)
        for words in (["SUBSCRIBE", "a"], ["MONITOR"]):
            self.assertEqual(self.ours(server, "-e", *words).status, 1)

    def test_commands_that_no_server_got_are_a_failure(self):
        server = self.start_server()
        session = Session(self, server)
        session.say(b"PING", b"PONG")
        server.vanish()
        self.assertEqual(session.end(b"SET a 1\n").status, 1)

    def test_json_is_always_json(self):
        def refuse(word):
            raise ValueError(word)

        server = self.start_server()
        server.call("ZADD", "z", "inf", "a", "-inf", "b", "1e30", "c")
        server.call("HSET", b"\xff", b"caf\xe9", "é\0".encode() + b"\xed\xa0\x80")
        data = (b'ZRANGE z 0 -1 WITHSCORES\nHGETALL "\\xff"\nBOGUS\nINFO\nCLIENT LIST\nGET "a\n'
                b"help get\nclear\n:x\nMULTI\nINCR z\nEXEC\nSUBSCRIBE a\n")
        for words, lines in (([], 9), (["-2"], 9), (["--scan"], 2), (["--bigkeys"], 1)):
            for form in ("--json", "--quoted-json"):
                out = self.ours(server, form, *words, data=data).out.decode()
                values = [json.loads(line, parse_constant=refuse) for line in out.splitlines()]
                self.assertEqual(len(values), lines, out)
        values = list(map(json.loads, self.ours(server, "--json", data=data).out.splitlines()))
        self.assertEqual(values[0], [["b", "-inf"], ["c", 1e30], ["a", "inf"]])
        self.assertEqual(values[1], {"café": "é\0\xed\xa0\x80"})
        self.assertIn("unknown command", values[2]["error"])


class Input(cli.TestCase):
    def test_commands_as_editors_save_them(self):
        server = self.start_server()
        lines = [BOM + b"# Bob's keys", b"RPUSH\tq\t'a b'", b"", b"\t# more", BOM + b'RPUSH q "#"']
        for words, end in (([], b"\n"), ([], b"\r\n"), ([], b"\r"), (["--pipe"], b"\r\n"),
                           (["--pipe"], b"\r")):
            self.assertEqual(self.ours(server, "-e", *words, data=end.join(lines)).status, 0)
            self.assertEqual(server.call("LPOP", "q", 9), [b"a b", b"#"])
        for words in ([], ["--pipe"], ["--eval", "/dev/stdin"]):
            done = self.ours(server, *words, data="SET a 1\r\n".encode("utf-16"))
            self.assertEqual((b"UTF-16" in done.err, done.status), (True, 1))

    def test_values_stay_as_they_are(self):
        server = self.start_server()
        value = BOM + b"# one\r\n\r\n#TS:1\r\n" * 20000
        self.ours(server, "-x", "SET", "a", data=value)
        done = self.ours(server, "--pipe", data=b"#TS:1\r\n" + encode("SET", "b", value) + b"#S:2")
        self.assertEqual((done.out[-22:], done.status), (b"errors: 0, replies: 1\n", 0))
        self.assertEqual(server.call("MGET", "a", "b"), [value, value])

    def test_a_request_that_breaks_off_is_not_completed(self):
        server = self.start_server()
        data = encode("SET", "a", 1) + encode("SET", "b", "x" * 30)[:-25]
        self.assertEqual(self.ours(server, "--pipe", data=data).status, 1)
        self.assertEqual(server.call("KEYS", "*"), [b"a"])

    def test_scripts_with_a_byte_order_mark(self):
        server = self.start_server(repl_diskless_sync_delay=0)
        replica = self.start_server(program=eirtest.peer("valkey-server"),
                                    replicaof=("127.0.0.1", server.port))
        eirtest.wait_replicated(server)
        script = BOM + b"#!lua flags=no-writes\r\n-- the answer\r\nreturn\t42\r\n"
        self.assertEqual(self.ours(server, "--eval", "/dev/stdin", data=script).out, b"42\n")
        self.assertEqual(server.call("EVAL", script, 0), 42)
        library = b"#!lua name=a\r\nredis.register_function('f', function() return 1 end)\r\n"
        done = self.ours(server, "-x", "FUNCTION", "LOAD", data=BOM + library)
        self.assertEqual(done.out, b"a\n")
        for node in (server, replica):
            wait_until(lambda: node.call("FUNCTION", "LIST"))
            self.assertEqual(node.call("FUNCTION", "LIST", "WITHCODE")[0][-1], library)

    def test_a_password_from_a_file_of_windows(self):
        server = self.start_server(requirepass="secret")
        self.assertEqual(self.ours(server, "--askpass", "PING", data=BOM + b"secret\r\n").out,
                         b"PONG\n")

    def test_messages_do_not_wait_for_the_next_line(self):
        server = self.start_server()
        for protocol in ("-2", "-3"):
            session = Session(self, server, protocol)
            session.say(b"SUBSCRIBE a", b"1")
            server.call("PUBLISH", "a", "news")
            session.say(b"", b"news")
            self.assertEqual(session.end().status, 0)


class Redirects(cli.TestCase):
    def setUp(self):
        super().setUp()
        cluster = self.start_cluster(replicas=0, cluster_require_full_coverage="no")
        self.here, self.there = cluster.primary_of(0), cluster.primary_of(eirtest.SLOT_COUNT - 1)
        self.near, self.far = (eirtest.key_in_slot(slot).encode()
                               for slot in (0, eirtest.SLOT_COUNT - 1))

    def test_subscriptions_and_transactions_go_to_the_owner_as_a_whole(self):
        session = Session(self, self.here, "-c", "SSUBSCRIBE", self.far)
        session.say(b"", b"1")
        self.assertEqual(self.there.call("SPUBLISH", self.far, "x"), 1)
        near, far = self.near, self.far
        for lines in (b"MULTI\nINCR %s\nDISCARD" % far, b"WATCH %s\nINCR %s" % (near, far),
                      b"MULTI\nINCR %s\nINCR %s\nEXEC" % (near, far),
                      b"MULTI\nBOGUS\nINCR %s\nEXEC" % far):
            self.ours(self.here, "-c", data=lines)
            self.assertEqual((self.here.call("DBSIZE"), self.there.call("DBSIZE")), (0, 0), lines)
        done = self.ours(self.here, "-c", "-e", data=b"MULTI\nINCR %s\nINCR %s\nEXEC" % (far, far))
        self.assertEqual((done.out[-18:], done.status), (b"QUEUED\nQUEUED\n1\n2\n", 0))

    def test_a_session_outlives_its_node_and_flushes_no_other(self):
        self.there.call("SET", self.far, "kept")
        prompt = cli.Prompt("-c", "-p", self.here.port, home=self.there.folder)
        prompt.expect("> ")
        script = Session(self, self.here, "-c")
        script.say(b"PING", b"PONG")
        self.here.vanish()
        done = script.end(b"FLUSHALL\nFLUSHALL\n")
        self.assertEqual((done.out, done.status), (b"", 1))
        prompt.type("GET %s\r" % os.fsdecode(self.far))
        prompt.expect('"kept"')
        self.assertEqual(prompt.end(), 0)


if __name__ == "__main__":
    eirtest.main()
