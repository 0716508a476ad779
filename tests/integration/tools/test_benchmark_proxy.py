"""Tests that eir-benchmark --scenario proxy measures each way to forward requests (proxy-port,
primary-port, twemproxy) under each kind of load."""
import json
import os
import shutil
import subprocess

import eirtest

TWEMPROXY = shutil.which("nutcracker", path=os.environ["PATH"] + ":/usr/sbin")


def scenario(*words):
    return subprocess.run(
        [eirtest.eir_benchmark(), "--server", eirtest.eir_server(), "--scenario", "proxy", "-r",
         "100", "-c", "4", "-n", "64", "--rounds", "1", *words],
        capture_output=True, text=True, timeout=200, check=False)


class Proxy(eirtest.TestCase):
    def test_each_row_has_all_forwarders(self):
        done = scenario("--json", *(["--compare", TWEMPROXY] if TWEMPROXY else []))
        self.assertEqual(done.returncode, 0, done.stderr)
        rows = json.loads(done.stdout)["rows"]
        self.assertEqual([(row["pipeline"], row["reconnects"]) for row in rows],
                         [(1, False), (16, False), (1, True)])
        others = ["relay", "twemproxy"] if TWEMPROXY else ["relay"]
        for forwarders in (row["forwarders"] for row in rows):
            self.assertEqual(list(forwarders), ["ordinary", "split", "pinned", *others])
            for one in forwarders.values():
                self.assertGreater(one["cpu_us_per_request"], 0)
                for other in others:
                    ratio = one["cpu_us_per_request"] / forwarders[other]["cpu_us_per_request"]
                    self.assertAlmostEqual(one["ratio_to_" + other] / ratio, 1, delta=0.02)

    def test_what_cannot_run_is_refused_with_the_reason(self):
        for words, why in ((["-t", "set"], "-t is no option"),
                           (["--compare", "/none"], "not found: /none")):
            done = scenario(*words)
            self.assertEqual(done.returncode, 1)
            self.assertIn(why, done.stderr)


if __name__ == "__main__":
    eirtest.main()
