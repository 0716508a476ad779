"""Tests eir-benchmark --scenario sweep: every benchmark in the sweep runs, and the summary agrees
with their results."""
import json
import statistics
import subprocess

import eirtest


def sweep(*args):
    """Runs the benchmark's sweep with one request for each row."""
    return subprocess.run([eirtest.eir_benchmark(), "--server", eirtest.eir_server(), "--scenario",
                           "sweep", "-n", "1", "--rounds", "1", *args],
                          capture_output=True, text=True, timeout=300, check=False)


class Sweep(eirtest.TestCase):
    def run_json(self, *args):
        done = sweep("--json", *args)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def test_every_row_finds_its_data_and_gets_no_error(self):
        rows = self.run_json()["rows"]
        self.assertGreater(len(rows), 100)
        self.assertEqual(len({row["test"] for row in rows}), len(rows))
        for row in rows:
            self.assertEqual([server["server"].split()[0] for server in row["servers"]],
                             ["eir-server"])

    def test_it_ends_with_the_rows_in_which_the_best_of_several_peers_is_ahead(self):
        result = self.run_json("--compare", eirtest.eir_server(), "--compare", eirtest.eir_server(),
                               "-t", "server", "-n", "50")
        ratios = {row["test"]: row["ratio"] for row in result["rows"]}
        for row in result["rows"]:
            ours, *peers = [server["cpu_us_per_request"] for server in row["servers"]]
            self.assertEqual(len({server["server"] for server in row["servers"]}), 3)
            self.assertAlmostEqual(row["ratio"], ours / min(peers), delta=row["ratio"] / 50)
        self.assertAlmostEqual(result["median_ratio"], statistics.median(ratios.values()),
                               delta=0.01)
        ahead = [ratios.pop(name) for name in result["peer_ahead"]]
        self.assertEqual(ahead, sorted(ahead, reverse=True))
        self.assertTrue(all(ratio >= 1 for ratio in ahead), ahead)
        self.assertTrue(all(ratio <= 1 for ratio in ratios.values()), ratios)

    def test_a_peer_that_refuses_a_row_is_left_out_of_it(self):
        done = sweep("--compare", eirtest.eir_server(), "--compare-args",
                     "--rename-command publish other", "-t", "ping,publish")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("eir-server (other) failed publish: ERR unknown command", done.stderr)
        self.assertRegex(done.stdout, r"2/2 +publish +[\d.]+ +-\n")
        self.assertRegex(done.stdout, r"A peer is ahead in [01] of 1 rows\n")

    def test_a_row_that_eir_refuses_ends_the_run(self):
        done = sweep("--server-args", "--rename-command publish other", "-t", "publish")
        self.assertEqual(done.returncode, 1)
        self.assertIn("eir-server failed publish", done.stderr)

    def test_rows_are_selected_by_the_start_of_their_names(self):
        rows = self.run_json("-t", "config-get,info-all")["rows"]
        self.assertEqual([row["test"] for row in rows],
                         ["info-all", "config-get-one", "config-get-all"])

    def test_wrong_options_are_refused(self):
        for words, text in ((["-t", "ping,pin"], 'no group or row "pin"'),
                            (["--compare", "a"] * 4, "Too many servers"),
                            (["--compare", "a"] * 2 + ["--scenario", "cpu"], "--scenario sweep")):
            done = sweep(*words)
            self.assertEqual(done.returncode, 1)
            self.assertIn(text, done.stderr)


if __name__ == "__main__":
    eirtest.main()
