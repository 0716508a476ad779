"""The counting of test results, checked: a failure must never be counted away."""
import json
import os
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import summary  # noqa: E402

CHECK = "Running suite(s): x\n%d%%: Checks: %d, Failures: %d, Errors: %d\n"


class Summary(unittest.TestCase):
    def count(self, result, text=""):
        return summary.count({"name": "eir:unit / x", "result": result, "stdout": text})

    def test_cases_of_check_are_counted(self):
        self.assertEqual(self.count("OK", CHECK % (100, 7, 0, 0)), [7, 0, 0])
        self.assertEqual(self.count("FAIL", CHECK % (71, 7, 1, 1)), [5, 2, 0])

    def test_cases_of_unittest_are_counted(self):
        text = "Ran 9 tests in 0.5s\n\n%s\n"
        self.assertEqual(self.count("OK", text % "OK"), [9, 0, 0])
        self.assertEqual(self.count("OK", text % "OK (skipped=2)"), [7, 0, 2])
        self.assertEqual(self.count("FAIL", text % "FAILED (failures=1, errors=2, skipped=1)"),
                         [5, 3, 1])

    def test_a_program_without_cases_counts_as_one(self):
        self.assertEqual(self.count("OK"), [1, 0, 0])
        self.assertEqual(self.count("FAIL"), [0, 1, 0])
        self.assertEqual(self.count("SKIP"), [0, 0, 1])

    def test_a_program_that_failed_behind_its_cases_has_failed(self):
        for result in ("FAIL", "TIMEOUT", "ERROR", "INTERRUPT", "UNEXPECTEDPASS"):
            self.assertEqual(self.count(result, CHECK % (100, 7, 0, 0))[summary.FAILED], 1)

    def summarize(self, entries, allowed_skips=None, flaky_fails=False):
        with tempfile.TemporaryDirectory() as folder:
            if entries is not None:
                os.mkdir(os.path.join(folder, "meson-logs"))
                with open(os.path.join(folder, "meson-logs", "testlog.json"), "w",
                          encoding="utf-8") as log:
                    log.writelines(json.dumps(entry) + "\n" for entry in entries)
            return summary.summarize([folder], allowed_skips, flaky_fails)

    def test_the_last_line_and_the_status_tell_the_whole(self):
        good = {"name": "eir:unit / a", "result": "OK", "stdout": CHECK % (100, 7, 0, 0)}
        bad = {"name": "eir:sim / b", "result": "FAIL", "stdout": ""}
        lines, status = self.summarize([good])
        self.assertEqual((lines[-1], status), ("7 passed, 0 failed, 0 skipped", 0))
        lines, status = self.summarize([good, bad])
        self.assertEqual((lines[-1], status), ("7 passed, 1 failed, 0 skipped", 1))
        self.assertTrue(any("eir:sim / b (FAIL)" in line for line in lines))

    def test_a_test_that_passed_only_alone_is_named_and_fails_on_request(self):
        late = {"name": "sim / a", "result": "LATE", "stdout": ""}
        alone = {"name": "sim / a", "result": "OK", "stdout": "", "is_repetition": True}
        for fails, last in (0, "1 passed, 0 failed"), (1, "0 passed, 1 failed"):
            lines, status = self.summarize([late, alone], flaky_fails=fails)
            self.assertEqual((lines[-1], status), (last + ", 0 skipped", fails))
            self.assertTrue(any(line.startswith("flaky: sim / a") for line in lines))

    def summarize_known_failure(self, simulator):
        script = os.path.join(os.path.dirname(summary.__file__), "..", "sim", "known_failure.py")
        done = subprocess.run([sys.executable, script, "progress: stuck", "sh", "-c", simulator],
                              stdout=subprocess.PIPE, text=True, check=False)
        return self.summarize([{"name": "sim / good", "result": "OK"},
                               {"name": "sim / known", "stdout": done.stdout,
                                "result": "FAIL" if done.returncode else "OK"}])

    def test_an_expected_failure_is_counted_apart_with_its_violation(self):
        lines, status = self.summarize_known_failure("echo seed 1: progress: stuck; exit 1")
        self.assertEqual((lines[-3], lines[-1], status),
                         ("1 failed as expected:", "1 passed, 0 failed, 0 skipped", 0))
        self.assertRegex(lines[-2], "sim / known .*: progress: stuck$")

    def test_a_known_failure_that_passes_or_fails_otherwise_fails_the_run(self):
        for simulator in ("true", "echo progress: stuck", "echo one-chain: forked; exit 1",
                          "echo progress: stuck; exit 2", "echo progress: stuck; kill -KILL $$"):
            lines, status = self.summarize_known_failure(simulator)
            self.assertEqual((lines[-1], status), ("1 passed, 1 failed, 0 skipped", 1), simulator)

    def test_a_skip_that_is_not_listed_is_a_failure(self):
        def last_line(stdout, *allowed):
            entry = {"name": "eir:integration / a", "result": "OK", "stdout": stdout,
                     "stderr": "Ran 3 tests in 1s\n\nOK (skipped=1)\n"}
            lines, status = self.summarize([entry], allowed)
            return lines[-1], status
        named = "Skipped A.test_b: no IPv6\n"
        self.assertEqual(last_line(named, ("*", "A.*", "no IPv6")),
                         ("2 passed, 0 failed, 1 skipped", 0))
        failed = ("2 passed, 1 failed, 0 skipped", 1)
        for row in ("other-build", "*", "*"), ("*", "B.*", "*"), ("*", "*", "no npm"):
            self.assertEqual(last_line(named, row), failed)
        self.assertEqual(last_line(named), failed)
        self.assertEqual(last_line("", ("*", "*", "*")), failed)

    def test_the_summary_says_why_tests_were_skipped_and_how_to_get_them(self):
        ran = "Ran 3 tests in 1s\n\nOK (skipped=%d)\n"
        lines, _ = self.summarize([
            {"name": "a", "result": "OK", "stdout": ran % 2 + "Skipped A.a: skipped: needs root\n"
                                                              "Skipped A.b: there is no Redis\n"},
            {"name": "b", "result": "OK", "stdout": "test_a ... skipped 'needs root'\n" + ran % 1},
            {"name": "c", "result": "SKIP", "stdout": "skipped: zsh is not installed\n"}])
        text = "\n".join(lines)
        self.assertRegex(text, r"to get them, run as root.*:\n +2  needs root\n")
        self.assertRegex(text, r"to get them, .*EIR_REDIS:\n +1  there is no Redis\n")
        self.assertRegex(text, r"to get them, .*--install.*:\n +1  zsh is not installed\n")

    def test_a_skipped_program_is_a_failure(self):
        entries = [{"name": "a", "result": "OK"}, {"name": "b", "result": "SKIP"}]
        self.assertEqual(self.summarize(entries)[1], 0)
        self.assertEqual(self.summarize(entries, [])[1], 1)

    def test_a_test_of_several_suites_counts_for_the_first(self):
        self.assertEqual(summary.suite_of({"name": "eir:sim+long / a"}), "sim")
        self.assertEqual(summary.suite_of({"name": "builds / clang, a"}), "builds")

    def test_nothing_at_all_is_a_failure(self):
        self.assertEqual(self.summarize([])[1], 1)
        self.assertEqual(self.summarize(None)[1], 1)


if __name__ == "__main__":
    unittest.main()
