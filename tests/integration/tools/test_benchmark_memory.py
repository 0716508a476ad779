"""Tests the scenarios cache and snapshot of eir-benchmark, at tiny sizes."""
import json
import subprocess

import eirtest

SMALL_CACHE = "--maxmemory 8mb"


def scenario(name, *words):
    return subprocess.run(
        [eirtest.eir_benchmark(), "--server", eirtest.eir_server(), "--scenario", name,
         *map(str, words)], capture_output=True, text=True, timeout=200, check=False)


class Scenarios(eirtest.TestCase):
    def rows(self, name, *words):
        done = scenario(name, "--json", *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)["rows"]

    def test_a_cache_that_holds_all_keys_misses_each_only_at_first(self):
        first, second, both = self.rows("cache", "-r", 20, "-n", 5050, "-d", "10,100")
        self.assertEqual([(row["value_size"], row["reads"]) for row in (first, second, both)],
                         [(10, 5050), (100, 5050), (None, 10100)])
        self.assertTrue(0.9 < first["hit_ratio"] < 1, first)
        self.assertEqual(second["hit_ratio"], 1)
        self.assertAlmostEqual(both["hit_ratio"], (first["hit_ratio"] + 1) / 2, places=3)
        self.assertEqual(both["maxmemory"], 200 << 20)

    def test_a_full_cache_hits_its_popular_keys(self):
        *phases, both = self.rows("cache", "-d", "2000,8000", "--server-args", SMALL_CACHE)
        self.assertEqual(both["maxmemory"], 8 << 20)
        # Fewer than one key in a thousand fits, so uniform reads would hardly ever hit.
        self.assertTrue(0.2 < both["hit_ratio"] < 0.7, both)
        self.assertGreater(both["peak_rss_per_maxmemory"], 0.9)
        self.assertEqual(both["peak_rss_per_maxmemory"],
                         max(row["peak_rss_per_maxmemory"] for row in phases))

    def test_each_type_is_written_for_as_long_as_its_save_lasts(self):
        rows = self.rows("snapshot", "-r", 1000, "--rounds", 2)
        self.assertEqual([row["type"] for row in rows], ["hash", "set", "zset", "list", "stream"])
        for row in rows:
            self.assertEqual(row["members"], 1000)
            self.assertGreaterEqual(row["writes"], 2)
            self.assertTrue(0 < row["longest_wait_ms"] <= row["save_ms"], row)

    @eirtest.needs_peer
    def test_valkey_gets_the_same_reads_and_its_fork_counts(self):
        peer = ["--compare", eirtest.peer("valkey-server")]
        ours, _, theirs, _ = self.rows("cache", *peer, "-r", 5000, "-n", 2000, "-d", 10)
        self.assertEqual(ours["hit_ratio"], theirs["hit_ratio"])
        _, theirs = self.rows("snapshot", *peer, "-r", 1000, "-t", "hash", "--rounds", 1)
        self.assertGreater(theirs["extra_bytes"], 0)

    def test_the_tables_have_a_line_for_each_row(self):
        self.assertRegex(scenario("cache", "-n", 100, "-d", 10).stdout,
                         r"hit ratio.*\n.* 10 +100 +[\d.]+ % +[\d.]+\n.* all +100 ")
        self.assertRegex(scenario("snapshot", "-r", 100, "-t", "list").stdout,
                         r"extra MB\n  list +\S+( +[\d.]+){4}\n$")

    def test_what_cannot_run_ends_with_the_reason(self):
        for words, why in (
                (["snapshot", "-t", "get"], "-t selects from hash"),
                (["snapshot", "-r", 10, "--server-args", "--rename-command bgsave ''"], "BGSAVE"),
                (["cache", "-d", 2000000], "-d is at most"),
                (["cache", "--server-args", "--maxmemory 1"], "OOM")):
            done = scenario(*words)
            self.assertEqual(done.returncode, 1)
            self.assertIn(why, done.stderr)


if __name__ == "__main__":
    eirtest.main()
