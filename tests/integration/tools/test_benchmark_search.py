"""Tests the scenarios search and search-shards of eir-benchmark, at a tiny size."""
import json
import subprocess

import eirtest


def scenario(*words, name="search"):
    return subprocess.run(
        [eirtest.eir_benchmark(), "--server", eirtest.eir_server(), "--scenario", name,
         "--rounds", "2", *map(str, words)], capture_output=True, text=True, timeout=200,
        check=False)


class Search(eirtest.TestCase):
    def test_each_figure_has_a_baseline(self):
        done = scenario("--json", "-r", 3000, "-n", 20)
        self.assertEqual(done.returncode, 0, done.stderr)
        rows = {row["name"]: row for row in json.loads(done.stdout)["rows"]}
        self.assertEqual(list(rows), ["ping-backfill", "query", "ping-match-all", "ping-compaction",
                                      "ping-dd", "hset", "memory", "knn"])
        for name, row in rows.items():
            self.assertEqual(row["keys"], 300 if name == "knn" else 3000)
            self.assertGreater(row["value"], 0, row)
            self.assertGreater(row["ratio"], 0, row)
            self.assertEqual(row.get("pings", 0) > 0, name.startswith("ping"), row)
            self.assertIn(": %s\n" % name, done.stderr)
        self.assertGreater(rows["memory"]["baseline"], 100)  # 20 words and their spaces

    @eirtest.long
    def test_three_shards_are_compared_with_one_server(self):
        done = scenario("--json", "-r", 3000, "-n", 50, name="search-shards")
        self.assertEqual(done.returncode, 0, done.stderr)
        rows = {row["name"]: row for row in json.loads(done.stdout)["rows"]}
        self.assertEqual(list(rows), ["query", "connections", "migration", "knn"])
        for row in rows.values():
            self.assertGreater(row["ratio"], 0, row)
        self.assertLess(rows["connections"]["value"], 100)

    def test_the_table_has_a_line_for_each_selected_row(self):
        self.assertRegex(scenario("-r", 100, "-t", "vectors").stdout,
                         r"ratio\n  knn +\S+ +[\d.]+ ms +[\d.]+  of [\d.]+, .*\n$")

    def test_what_cannot_run_ends_with_the_reason(self):
        for words, why in ((["-t", "get"], "-t selects from hashes"),
                           (["-r", 99], "-r is from 100"),
                           (["-r", 100, "--server-args", "--maxmemory 1"], "OOM")):
            done = scenario(*words)
            self.assertEqual(done.returncode, 1)
            self.assertIn(why, done.stderr)


if __name__ == "__main__":
    eirtest.main()
