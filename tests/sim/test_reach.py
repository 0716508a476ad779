"""The option --reach of the wide simulator, whose path is the only argument."""
import re
import subprocess
import sys
import unittest

SIM = sys.argv.pop(1)
# About one in three simulator runs with these options reaches the coverage mark MARK.
OPTIONS = ["--consensus", "--only", "downgrade"]
MARK = "only-primary-returns-from-downgrade"


def run(seed, count, mark):
    """Runs the simulator. Returns its exit status, its output, and the seeds that have reached the
    coverage mark `mark`."""
    command = [SIM, *OPTIONS, "--seed", str(seed), "--histories", str(count), "--reach", mark]
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    seeds = re.findall(r"^REACHED \S+: seed (\d+)$", done.stdout, re.MULTILINE)
    return done.returncode, done.stdout, [int(seed) for seed in seeds]


class Reach(unittest.TestCase):
    def test_a_mark_that_is_not_reached_fails_the_run(self):
        status, output, seeds = run(1, 1, "no-such-mark")
        self.assertEqual((status, seeds), (1, []))
        self.assertIn("1 histories, 0 failed", output)
        self.assertIn("no history has reached the mark no-such-mark", output)

    def test_a_search_prints_exactly_the_seeds_that_pass_alone(self):
        status, _, found = run(1, 12, MARK)
        self.assertEqual(status, 0)
        self.assertLess(len(found), 12)
        self.assertEqual(found, [seed for seed in range(1, 13) if run(seed, 1, MARK)[0] == 0])


if __name__ == "__main__":
    unittest.main()
