"""Checks that test hooks are in the simulators and in no shipped program. Also checks that a
simulator run with a planted bug passes only if it catches that bug, and a run that asks for a
coverage mark only if it reaches that mark."""
import os
import pathlib
import subprocess
import unittest

import eirtest

# base/test_hooks.h puts this string into every object file that has test hooks.
MARKER = b"compiled with EIR_TEST_HOOKS"
SIM, DEEP = os.environ["EIR_SIM"], os.environ["EIR_DEEP"]
PASSED, NOT_CAUGHT, USAGE = 0, 1, 2


def status_of(program, arguments):
    done = subprocess.run([program, *arguments.split()], capture_output=True, check=False)
    return done.returncode


def shipped_programs():
    return [eirtest.eir_server(), eirtest.eir_cli(), eirtest.eir_benchmark(), eirtest.eir_check()]


class Hooks(unittest.TestCase):
    def test_only_the_simulators_contain_hooks(self):
        hooked = [path for path in [*shipped_programs(), SIM, DEEP]
                  if MARKER in pathlib.Path(path).read_bytes()]
        self.assertEqual(hooked, [SIM, DEEP])


class DeepMarks(unittest.TestCase):
    MARK = "first-record-and-aof-lost"  # a coverage mark in the product's code
    SCRIPT = "--script lost-first-record"

    def test_no_shipped_program_contains_a_mark(self):
        for text in b"marks_note", self.MARK.encode():
            marked = [path for path in shipped_programs()
                      if text in pathlib.Path(path).read_bytes()]
            self.assertEqual(marked, [], text)
        self.assertIn(self.MARK.encode(), pathlib.Path(DEEP).read_bytes())

    def test_a_mark_that_is_not_reached_fails_the_run(self):
        self.assertEqual(status_of(DEEP, "--script late-wait"), PASSED)
        done = subprocess.run([DEEP, "--script", "late-wait", "--reach", self.MARK],
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, NOT_CAUGHT)
        self.assertIn(f"No history has reached the coverage mark {self.MARK}", done.stdout)

    def test_the_seeds_that_reach_a_mark_are_printed(self):
        arguments = f"{self.SCRIPT} --histories 2 --reach {self.MARK}".split()
        done = subprocess.run([DEEP, *arguments], capture_output=True, text=True, check=True)
        for seed in 1, 2:
            self.assertIn(f"--seed {seed} {self.SCRIPT}: reaches {self.MARK}\n", done.stdout)


class Plants(unittest.TestCase):
    def test_the_violation_of_another_invariant_is_no_catch(self):
        run = "--plant election-late --only crash --by-conf --histories 8"
        self.assertEqual(status_of(SIM, run), PASSED)
        self.assertEqual(status_of(SIM, run + " --expect one-writer"), NOT_CAUGHT)

    def test_a_plant_that_no_history_reaches_is_not_caught(self):
        run = "--plant formation-without-locks --by-conf --histories 1"
        self.assertEqual(status_of(SIM, run), NOT_CAUGHT)
        self.assertEqual(status_of(DEEP, "--plant snapshot-misses-change --only cut"), NOT_CAUGHT)

    def test_a_usage_error_is_no_catch(self):
        for program in SIM, DEEP:
            for arguments in "--plant unknown", "--plant", "--histories 0", "--histories many":
                self.assertEqual(status_of(program, arguments), USAGE, (program, arguments))


if __name__ == "__main__":
    eirtest.main()
