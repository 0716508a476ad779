"""Test hooks are in the simulators and in no shipped program, and only a real catch passes."""
import os
import pathlib
import subprocess
import unittest

import eirtest

MARKER = b"compiled with EIR_TEST_HOOKS"  # in every object file that has hooks: base/test_hooks.h
SIM, DEEP = os.environ["EIR_SIM"], os.environ["EIR_DEEP"]
PASSED, NOT_CAUGHT, USAGE = 0, 1, 2


def status_of(program, arguments):
    done = subprocess.run([program, *arguments.split()], capture_output=True, check=False)
    return done.returncode


class Hooks(unittest.TestCase):
    def test_only_the_simulators_contain_hooks(self):
        shipped = [eirtest.eir_server(), eirtest.eir_cli(), eirtest.eir_benchmark(),
                   eirtest.eir_check()]
        hooked = [path for path in [*shipped, SIM, DEEP]
                  if MARKER in pathlib.Path(path).read_bytes()]
        self.assertEqual(hooked, [SIM, DEEP])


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
