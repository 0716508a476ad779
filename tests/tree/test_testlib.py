"""Tests the scheduler of tools/test with fake builds: which tests it selects, which it runs again,
and that it reports every failure."""
import dataclasses
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import textwrap
import threading
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PATHS = [str(ROOT / "tools"), str(ROOT / "tests" / "lib")]
sys.path[:0] = PATHS
import eirtest  # noqa: E402
import resp_client  # noqa: E402
from testlib import UsageError, admission, catalog, durations  # noqa: E402

HEAD = """
import os, signal, sys, threading, eirtest, resp_client
def note(word):
    "Whether it is the first time."
    with open("notes", "a+") as file:
        print(word, file=file)
        file.seek(0)
        return file.read().split().count(word) == 1
def time_out(condition=lambda: False):
    eirtest.wait_until(condition, 0)
"""


class Runs(unittest.TestCase):
    def setUp(self):
        self.build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.build / "meson-info").mkdir()
        (self.build / "notes").touch()
        self.rows = []

    def add_program(self, text, suite="sim", timeout=3600):
        """It runs at idle priority, and may get no processor for minutes beside other tests."""
        path = self.build / ("test_made_up_%d.py" % len(self.rows))
        path.write_text(HEAD + text)
        self.rows.append({"name": path.stem, "cmd": [sys.executable, str(path)], "env": {},
                          "suite": ["eir:" + suite], "timeout": timeout, "depends": []})

    def add_cases(self, *lines, **options):
        self.add_program("class A(eirtest.TestCase):\n%s\neirtest.main()\n"
                         % textwrap.indent("\n".join(lines), " "), "integration", **options)

    def start(self, *words):
        for subject, rows in ("tests", self.rows), ("targets", []), ("buildoptions", []):
            (self.build / "meson-info" / ("intro-%s.json" % subject)).write_text(json.dumps(rows))
        return self.enterContext(subprocess.Popen(
            [sys.executable, "-m", "testlib", "--build", self.build, *words], text=True,
            env={**os.environ, "PYTHONPATH": os.pathsep.join(PATHS)},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT))

    def notes(self):
        return (self.build / "notes").read_text().split()

    def expect(self, *words, passed=0, failed=0, flaky=0):
        process = self.start(*words)
        output = process.communicate()[0]
        self.assertEqual((output.splitlines()[-1], output.count("\nflaky: "), process.returncode),
                         ("%d passed, %d failed, 0 skipped" % (passed, failed), flaky,
                          min(failed, 1)), output)

    def test_only_the_case_that_ran_out_of_time_is_repeated_and_it_is_named(self):
        self.add_cases("def test_a(self): note('a') and time_out()", "def test_ab(self): note('b')")
        self.expect(passed=2, flaky=1)
        self.assertEqual(self.notes(), ["a", "b", "a"])

    def test_what_hangs_is_repeated_once(self):
        self.add_cases("def test_a(self): note('a'), signal.raise_signal(signal.SIGALRM)")
        self.add_program("signal.pause()", timeout=0.1)
        self.expect(failed=2)
        self.assertEqual(self.notes(), ["a", "a"])
        log = (self.build / "meson-logs" / "testlog.json").read_text().splitlines()
        self.assertEqual([row["result"] for row in map(json.loads, log) if "sim" in row["name"]],
                         ["LATE", "TIMEOUT"])

    def test_nothing_else_is_repeated(self):
        def server(text):
            return "self.new_server(program='sh', words=['-c', %r]).start(0).process.wait()" % text
        bodies = [
            "self.assertEqual(1, 2)",
            "time_out(lambda: not resp_client.encode('GET', 'lost'))",
            "try: self.fail()\n finally: time_out()",
            "self.addCleanup(time_out), self.fail()",
            "self.addCleanup(self.fail), time_out()",
            server("kill -SEGV $$"),
            server("exit 0") + ", time_out()",
            server("kill -KILL $$") + ", time_out()",
            "resp_client.encode('BLPOP', 'lost', 0); raise TimeoutError",
            "thread = threading.Thread(target=self.fail); thread.start(), thread.join()",
            server("echo ERROR: AddressSanitizer") + ", time_out()",
            "os.system('echo ERROR: LeakSanitizer > ${ASAN_OPTIONS##*=}.1'), time_out()",
            "os._exit(0)",
        ]
        for number, body in enumerate(bodies):
            self.add_cases("def test_a(self):", " note('%d')" % number, " " + body)
        # One case counts as passed: a failure in a thread that a case has started is charged to the
        # test file, not to that case.
        self.expect(failed=len(bodies), passed=1)
        self.assertEqual(len(self.notes()), len(bodies))

    def test_a_quiet_case_runs_last_and_a_long_one_on_request(self):
        self.add_cases("@eirtest.quiet", "def test_a(self): note('quiet')",
                       "@eirtest.long", "def test_b(self): note('long')",
                       "def test_c(self): note('usual')")
        self.expect(passed=2)
        self.expect("test_b", passed=1)
        self.expect("--all", "--loop=epoll", passed=3)
        self.assertEqual(self.notes(), ["usual", "quiet", "long", "long", "usual", "quiet"])

    def test_a_class_keeps_the_depth_of_each_of_its_marks(self):
        self.add_program("@eirtest.long\n@eirtest.soak_except('test_a')\n"
                         "class A(eirtest.TestCase):\n def test_a(self): note('long')\n"
                         " def test_b(self): note('soak')\n"
                         "class B(eirtest.TestCase):\n def test_c(self): pass\n"
                         "eirtest.main()\n", "interop")
        self.expect(passed=1)
        self.expect("--all", passed=2)
        self.expect("--soak", passed=3)
        self.assertEqual(self.notes(), ["long", "long", "soak"])

    def test_all_adds_the_second_loop(self):
        self.add_cases("def test_a(self): note(os.environ.get('EIR_LOOP', 'auto'))")
        os.environ.pop("EIR_LOOP", None)
        self.expect("--all", passed=2)
        self.assertEqual(sorted(self.notes()), ["auto", "epoll"])

    def test_soak_adds_io_threads_on_both_loops(self):
        self.add_cases("def test_a(self):",
                       " server = eirtest.Server('eir-server', port=1, folder='.')",
                       " note('+'.join(['eir'] + server.arguments()[12:]))")
        for name in "EIR_LOOP", "EIR_IO_THREADS":
            os.environ.pop(name, None)
        self.expect("--soak", passed=4)
        self.expect("--io-threads=2", passed=1)
        epoll, threads = "+--loop-backend+epoll", "+--io-threads+%d+--io-threads-always-active+yes"
        self.assertCountEqual(self.notes(), ["eir" + words for words in (
            "", epoll, threads % 3, epoll + threads % 3, threads % 2)])

    def test_what_computes_has_the_lowest_priority_in_our_session(self):
        # The sample test runs sh, because at the lowest priority Python can take minutes to start
        # on a busy machine. If the sample timed out, the test runner would repeat it at normal
        # priority, and this check would fail.
        self.add_program("", timeout=3600)
        self.rows[0]["cmd"] = ["sh", "-c", "read -r stat < /proc/$$/stat; echo $stat > notes"]
        self.expect(passed=1)
        # The fields of /proc/PID/stat are numbered as in proc(5).
        session, policy = (int(self.notes()[field - 1]) for field in (6, 41))
        self.assertEqual((policy, session), (os.SCHED_IDLE, os.getsid(0)))

    def test_an_interrupt_leaves_no_process_and_no_file(self):
        self.add_cases("def test_a(self):", " os.fork() or os.setsid()",
                       " note('%d %s' % (os.getpid(), os.environ['TMPDIR'])), signal.pause()")
        process = self.start()
        eirtest.wait_until(lambda: len(self.notes()) == 4)
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(), 130)
        eirtest.wait_until(lambda: all(eirtest.is_dead(int(pid)) for pid in self.notes()[::2]))
        self.assertFalse(os.path.exists(self.notes()[1]))

    def test_what_has_run_in_an_earlier_step_is_left_out(self):
        self.add_cases("def test_a(self): note('a')", "def test_ab(self): note('ab')")
        self.add_cases("def test_a(self): note('only')")
        self.add_program("note('first')")
        self.add_program("note('second')")
        earlier = str(self.build / "earlier")
        self.expect("--results", earlier, "up_0:test_a", "up_1", "up_2", passed=3)
        self.expect("--after", earlier, passed=2)
        self.assertCountEqual(self.notes(), ["a", "ab", "only", "first", "second"])

    def test_the_parts_of_a_file_have_each_case_once(self):
        self.add_cases(*("def test_%s(self): note('%s')" % (name, name) for name in "abcde"))
        self.rows[0]["name"] = max((seconds, name) for (depth, name), seconds
                                   in durations.read().items() if depth == "usual")[1]
        self.expect(passed=5)
        self.assertEqual(sorted(self.notes()), list("abcde"))


class Admission(unittest.TestCase):
    def test_beyond_the_minimum_a_test_waits_for_a_short_run_queue(self):
        busy, idle = [100] * 3, [0] * 50
        samples = busy + idle
        gate = admission.Admission(1, lambda: samples.pop(0))
        started, end = threading.Semaphore(0), threading.Event()
        self.addCleanup(end.set)

        def run():
            with gate.admitted():
                started.release()
                end.wait()
        left = []
        for _ in range(admission.TESTS_MIN + 1):
            threading.Thread(target=run).start()
            started.acquire()
            left.append(len(samples))
        self.assertEqual(left[:-1], [len(busy + idle)] * admission.TESTS_MIN)
        self.assertLess(left[-1], len(idle) - 1, "one idle sample does not end a busy time")
        self.assertGreater(left[-1], len(idle) // 2, "the last test waited on an idle machine")

    def test_the_thread_that_counts_is_runnable(self):
        program = "from testlib import admission; print(admission.runnable_count())"
        self.assertGreater(int(subprocess.check_output(
            ["chrt", "--other", "0", sys.executable, "-c", program], cwd=PATHS[0])), 0)


class Waits(unittest.TestCase):
    def test_a_field_that_has_not_appeared_yet_is_waited_for(self):
        replies = map(resp_client.parse_fields, ["role:none\r\n", "role:standby\r\nstate:down\r\n"])
        self.assertEqual(eirtest.wait_until(lambda: next(replies)["state"]), "down")

    def test_a_field_that_never_appears_is_named_in_the_failure(self):
        with self.assertRaisesRegex(AssertionError, r"MissingField\('state'\)"):
            eirtest.wait_until(lambda: resp_client.parse_fields("role:none\r\n")["state"], 0)

    def test_any_other_missing_key_fails_at_once(self):
        with self.assertRaises(KeyError):
            eirtest.wait_until(lambda: {}["state"])


def made_up(name, source, *suites):
    return catalog.Test(name, suites, (), {}, 1, (str(ROOT / "tests" / source),))


class Choice(unittest.TestCase):
    tests = [made_up("unit/repl/pair", "unit/repl/test_pair.c", "unit"),
             made_up("unit/base/bytes", "unit/base/test_bytes.c", "unit"),
             *(made_up("sim/" + mark, "sim/main.c", "sim", mark)
               for mark in ("short", "long", "soak"))]

    def chosen(self, *words, depth="usual"):
        return " ".join(test.name.rpartition("/")[2]
                        for test in catalog.choose(self.tests, list(words), depth))

    def test_by_depth(self):
        self.assertEqual([self.chosen("sim", depth=depth) for depth in ("usual", "all", "soak")],
                         ["short", "long", "long soak"])

    def test_by_suite_path_and_pattern(self):
        for word, names in {"unit": "pair bytes", "tests/unit/repl/": "pair", "b*es": "bytes",
                            "src/repl/backlog.c": "pair short", "src/base": "bytes",
                            "test_pair.c": "pair", "sim/long": "long"}.items():
            self.assertEqual(self.chosen(word), names, word)
        self.assertEqual(self.chosen("pair", "unit"), "pair bytes")

    def test_a_label_of_ci_chooses_its_long_tests_beside_its_usual_ones(self):
        for label in "plants", "linters", "fresh":
            tests = [made_up("usual", "a.c", "sim", label),
                     made_up("long", "a.c", "sim", label, "long")]
            self.assertEqual(catalog.choose(tests, [label], "usual"), tests)

    def test_some_are_left_out(self):
        found = catalog.choose(self.tests, [], "usual", ["pair", "sim"])
        self.assertEqual([test.name for test in found], ["unit/base/bytes"])
        self.assertRaisesRegex(UsageError, "'pea'", catalog.choose, self.tests, [], "all", ["pea"])

    def test_a_word_that_fits_nothing_is_refused(self):
        self.assertRaisesRegex(UsageError, "'pear'", self.chosen, "unit", "pear")

    def test_the_longest_starts_first_and_a_long_file_is_divided(self):
        tests = [dataclasses.replace(self.tests[0], has_cases=True), *self.tests[1:3]]
        known = {("usual", "unit/repl/pair"): 100, ("usual", "sim/short"): 70}
        self.assertEqual([test.title for test in durations.longest_first(tests, known)], [
            "sim/short", "unit/repl/pair (1 of 2)", "unit/repl/pair (2 of 2)", "unit/base/bytes"])

    def test_a_new_test_of_real_processes_starts_early(self):
        tests = [self.tests[0], made_up("integration/new", "test_new.py", "integration")]
        ordered = durations.longest_first(tests, {("usual", "unit/repl/pair"): 30})
        self.assertEqual(ordered[0].name, "integration/new")


class Features(unittest.TestCase):
    def test_every_guide_has_its_tests_in_the_command_of_the_readme(self):
        paragraphs = (ROOT / "tests" / "features.txt").read_text().strip().split("\n\n")
        tried = " ".join(text for text in paragraphs if not text.splitlines()[-1].startswith("#"))
        guides = ["docs/" + path.name for path in (ROOT / "docs").glob("*.md")]
        self.assertIn("docs/cluster.md", guides)
        self.assertEqual([guide for guide in guides if guide not in tried], [])


if __name__ == "__main__":
    unittest.main()
