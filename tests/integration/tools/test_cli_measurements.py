"""Tests the measuring modes of eir-cli: --stat, --latency*, --intrinsic-latency, --lru-test."""
import json
import re
import subprocess

import cli
import eirtest

SPECTRUM = rb"^\x1b\[38;5;0m(\x1b\[48;5;\d+m.){31}\x1b\[0m\n$"


class Measures(cli.TestCase):
    def start(self, server, *words):
        """Starts eir-cli in a mode that never exits by itself. Returns the process, so that the
        test can read its output."""
        client = subprocess.Popen([eirtest.eir_cli(), "-p", str(server.port), *words],
                                  stdout=subprocess.PIPE, stderr=subprocess.PIPE)

        def end():
            client.kill()
            client.communicate()
        self.addCleanup(end)
        return client

    def test_a_line_about_the_server_comes_again_and_again(self):
        for server in self.servers():
            server.call("MSET", "a", 1, "b", 2)
            stat = self.start(server, "--stat", "-i", "0.01")
            head = stat.stdout.readline() + stat.stdout.readline()
            self.assertEqual(head, b"------- data ------ --------------------- load ---------------"
                             b"----- - child -\nkeys       mem      clients blocked requests       "
                             b"     connections          \n")
            for expected in (rb"\(\+0\)", rb"\(\+1\)"):
                line = stat.stdout.readline()
                self.assertRegex(line, rb"^2 {10}(?=.{8} \d)[\d.]+[KM] +\d+ +0 +\d+ " + expected +
                                 rb" +\d+ +\n$")

    def test_a_program_reads_the_numbers_as_json(self):
        server = self.start_server()
        server.call("SET", "a", 1)
        stat = self.start(server, "--stat", "--json", "-i", "0.01")
        rows = [json.loads(stat.stdout.readline()) for _ in range(2)]
        self.assertEqual([(row["keys"], row["new_requests"]) for row in rows], [(1, 0), (1, 1)])

    def test_a_server_that_comes_back_is_waited_for(self):
        server = self.start_server()
        stat = self.start(server, "--stat", "-i", "0.01")
        for _ in range(3):
            stat.stdout.readline()
        server.kill()
        self.assertIn(b"reconnecting", stat.stderr.readline())
        server.start()
        server.call("SET", "new", 1)
        eirtest.wait_until(lambda: re.match(rb"1 ", stat.stdout.readline()))

    def test_a_server_that_never_answered_is_not_waited_for(self):
        for mode in ("--stat", "--latency", "--latency-history", "--latency-dist"):
            for replies in ([], [b"HTTP/1.1 400 Bad Request\r\n"] * 3):
                with self.subTest(mode=mode, replies=replies), cli.Mock(*replies) as mock:
                    done = self.ours(mock, mode)
                    self.assertEqual((done.out, done.status), (b"", 1))
                    self.assertTrue(done.err)

    def test_latency_is_one_line_for_a_program(self):
        for server in self.servers():
            for words, shape in (([], rb"^\d+ \d+ \d+\.\d\d \d+\n$"),
                                 (["--csv"], rb"^\d+,\d+,\d+\.\d\d,\d+\n$"),
                                 (["--json"], rb'^\{"min": \d+, "max": \d+, "avg": \d+\.\d\d, '
                                              rb'"count": \d+\}\n$')):
                done = self.same(server, "--latency", "-i", "0.05", *words,
                                 mask=lambda text: re.sub(rb"\d+(\.\d+)?", b"N", text))
                self.assertEqual((done.err, done.status), (b"", 0))
                out = self.ours(server, "--latency", "-i", "0.05", *words).out
                self.assertRegex(out, shape)

    def test_latency_has_a_history_and_a_spectrum(self):
        server = self.start_server()
        history = self.start(server, "--latency-history", "-i", "0.05")
        for _ in range(3):
            self.assertRegex(history.stdout.readline(), rb"^\d+ \d+ \d+\.\d\d \d+\n$")
        spectrum = self.start(server, "--latency-dist", "-i", "0.05")
        legend = [spectrum.stdout.readline() for _ in range(8)]
        self.assertIn(b"From 0 to 100%", legend[6])
        for _ in range(3):
            self.assertRegex(spectrum.stdout.readline(), SPECTRUM)

    def test_the_machine_is_measured_without_a_server(self):
        programs = filter(None, [eirtest.eir_cli(), eirtest.peer("valkey-cli")])
        for program in programs:
            done = cli.run(program, "--intrinsic-latency", "1")
            self.assertEqual((done.err, done.status), (b"", 0))
            self.assertRegex(done.out, rb"^Max latency so far: \d+ microseconds\.\n")
            self.assertRegex(done.out, rb"\n\n\d+ total runs \(avg latency: [\d.]+ microseconds / "
                             rb"[\d.]+ nanoseconds per run\)\.\n"
                             rb"Worst run took \d+x longer than the average latency\.\n$")

    def test_a_cache_is_tried(self):
        for server in self.servers():
            test = self.start(server, "--lru-test", "100")
            line = test.stdout.readline()
            self.assertRegex(line, rb"^\d+ Gets/sec \| Hits: \d+ \([\d.]+%\) \| Misses: \d+ "
                             rb"\([\d.]+%\)\n$")
            self.assertLessEqual(server.call("DBSIZE"), 100)

    def test_a_refused_cache_test_says_why(self):
        server = self.start_server(requirepass="secret")
        done = self.ours(server, "--lru-test", "100")
        self.assertEqual((done.out, done.status), (b"", 1))
        self.assertIn(b"NOAUTH", done.err)


if __name__ == "__main__":
    eirtest.main()
