"""Tests eir-benchmark --scenario threads: each of its measurements runs, and those that need more
CPU cores than are available are skipped."""
import json
import os
import subprocess
import tempfile

import eirtest
from certificates import Authority

CORES = sorted(os.sched_getaffinity(0))
RATE = "requests_per_second"


def threads(*words, cores=CORES):
    return subprocess.run(
        ["taskset", "-c", ",".join(map(str, cores)), eirtest.eir_benchmark(), "--server",
         eirtest.eir_server(), "--scenario", "threads", "-t", "get", "-r", "100", "-c", "9",
         "-n", "200", "--rounds", "2", *words],
        capture_output=True, text=True, timeout=120, check=False)


class Threads(eirtest.TestCase):
    def rows(self, *words, **options):
        done = threads("--json", *words, **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)["rows"]

    def test_every_part_runs_on_shared_cores(self):
        cpu, lone, *rates = self.rows("--share-cores", "-d", "64", cores=CORES[:2])
        self.assertEqual([(row["part"], row["clients"], row["value_size"],
                           [server["io_threads"] for server in row["servers"]])
                          for row in (cpu, lone)],
                         [("cpu", 9, 64, [1, 2]), ("one-client", 1, 64, [1, 8])])
        for server in cpu["servers"] + lone["servers"]:
            self.assertNotIn(RATE, server)
        self.assertEqual(sorted(cpu["ratios"]), ["cpu", "main_thread_cpu"])
        self.assertEqual(sorted(lone["ratios"]), ["cpu", "mean_latency"])
        self.assertEqual([(row["servers"][0]["io_threads"], row["client_threads"])
                          for row in rates], [(1, 1), (2, 2), (4, 4), (8, 8)])
        for row in rates:
            self.assertTrue(row["shares_cores"])
            self.assertGreater(row["servers"][0][RATE], 0)
            self.assertGreater(row["servers"][0]["p99_ms"], 0)

    @eirtest.needs_peer
    def test_the_time_of_an_io_thread_is_told_from_that_of_the_main_thread(self):
        row, = self.rows("--share-cores", "--parts", "cpu", "-n", "2000", "--compare",
                         eirtest.peer("valkey-server"))
        self.assertEqual([(server["server"], server["io_threads"]) for server in row["servers"]],
                         [(name, count) for count in (1, 2)
                          for name in ("eir-server", "valkey-server")])
        for server in row["servers"]:
            self.assertGreater(server["main_thread_cpu_us_per_request"], 0)
            self.assertGreater(server["main_thread_active_us_per_request"], 0)
        without, with_thread = row["servers"][1::2]
        self.assertEqual((without["io_threads_running"], with_thread["io_threads_running"]), (0, 1))
        self.assertEqual(without["io_threads_cpu_us_per_request"], 0)
        self.assertGreater(with_thread["io_threads_cpu_us_per_request"], 0)
        self.assertGreater(row["ratios"]["main_thread_cpu_to_peer_active"], 0)

    def test_tls_and_the_users_options_reach_the_servers(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        words = "--share-cores", "--parts", "cpu"
        done = threads(*words, *Authority(folder + "/tls").words())
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, r"cpu: GET, 3 bytes, 9 clients")
        self.assertNotIn("requests/s", done.stdout)
        done = threads(*words, "--server-args", "--maxmemory 1")
        self.assertEqual(done.returncode, 1)
        self.assertIn("OOM", done.stderr)

    def test_what_lacks_cores_is_skipped(self):
        rows = self.rows(cores=CORES[:1])
        self.assertEqual([(row["part"], row["io_threads"]) for row in rows],
                         [("cpu", 2), ("one-client", 8), *(("rates", n) for n in (1, 2, 4, 8))])
        self.assertEqual(rows[-1]["skipped"],
                         "io-threads 8 is skipped: server and clients need 16 cores, and have 1.")

    def test_mistakes_are_refused(self):
        for words, text in [(["--parts", "cpu,speed"], 'Unknown part "speed"'),
                            (["-c", "1,2"], "one number each"),
                            (["--share-cores", "--scenario", "cpu"], "--share-cores is no option")]:
            done = threads(*words)
            self.assertEqual(done.returncode, 1)
            self.assertIn(text, done.stderr)


if __name__ == "__main__":
    eirtest.main()
