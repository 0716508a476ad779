"""Tests the scenario vectors of eir-benchmark, and its yardstick, at a tiny size."""
import json
import math
import os
import pathlib
import random
import shutil
import struct
import subprocess
import tempfile
import unittest

import eirtest

DIMENSION = 7  # no multiple of the processor's lanes


def dot(a, b):
    return sum(x * y for x, y in zip(a, b))


DISTANCES = {"L2": math.dist, "IP": lambda a, b: -dot(a, b),
             "COSINE": lambda a, b: -dot(a, b) / math.hypot(*b)}


def records(rows, kind="f"):
    return b"".join(struct.pack("<i%d%s" % (len(row), kind), len(row), *row) for row in rows)


class Vectors(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        draw = random.Random(1)
        rows = [[draw.gauss(0, 1) for _ in range(DIMENSION)] for _ in range(221)]
        self.queries, self.base = rows[:20], rows[20:]
        self.write("base", records(self.base))
        self.write("queries", records(self.queries))

    def write(self, name, content):
        (self.folder / name).write_bytes(content)
        return self.folder / name

    def scenario(self, *words):
        return subprocess.run(
            [eirtest.eir_benchmark(), "--server", eirtest.eir_server(), "--scenario", "vectors",
             "--vectors", self.folder / "base", "--queries", self.folder / "queries",
             "--rounds", "1", *map(str, words)], capture_output=True, text=True, timeout=200,
            check=False)

    def rows(self, *words):
        done = self.scenario("--json", *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)["rows"]

    def ranking(self, metric):
        return [sorted(range(len(self.base)), key=lambda i, query=query: DISTANCES[metric](
            query, self.base[i])) for query in self.queries]

    def test_the_true_neighbours_are_computed_once_for_each_metric(self):
        for metric in DISTANCES:
            self.assertEqual(self.rows("-t", "queries", "--metric", metric)[0]["recall"], 1)
        self.assertCountEqual(
            [path.read_bytes() for path in self.folder.glob("base.*.ivecs")],
            [records([row[:10] for row in self.ranking(metric)], "i") for metric in DISTANCES])
        done = self.scenario("-t", "queries")
        self.assertNotIn("true neighbours", done.stderr)
        self.assertRegex(done.stdout, r"\n  query-0.99 +\S+ +[\d.]+ us\n")

    def test_a_row_that_is_no_true_neighbour_lowers_the_recall(self):
        # The nearest vector comes last, so it alone sets the distance that counts as a tie.
        truth = [[*row[-6:], *row[3::-1]] for row in self.ranking("L2")]
        rows = self.rows("-t", "queries", "--truth", self.write("truth", records(truth, "i")))
        self.assertEqual({row["recall"] for row in rows if row["name"] == "point"}, {0.4})
        self.assertNotIn("query-0.95", [row["name"] for row in rows])

    @eirtest.long
    def test_all_parts_have_their_figures(self):
        rows = self.rows("--duration", 1)
        self.assertEqual([(row["phase"], row["recall"]) for row in rows if row["name"] == "point"],
                         [("settled", 1), ("replaced", 1), ("restarted", 1), ("tenth", 1)])
        self.assertEqual([row["name"] for row in rows if row.get("baseline")], [
            "ping-build", "ping-replace", "restart", "restart-cpu", "restarted-0.95",
            "restarted-0.99", "scale-0.95", "scale-0.99"])

    @eirtest.long
    @unittest.skipUnless(shutil.which("g++") and os.path.isdir("/usr/include/hnswlib"),
                         "needs g++ and libhnswlib-dev")
    def test_hnswlib_is_the_baseline(self):
        program = self.folder / "hnswlib-server"
        subprocess.run([os.path.join(eirtest.ROOT, "tools", program.name), "--compile", program],
                       check=True)
        rows = self.rows("-t", "queries", "--metric", "cosine", "--compare", program)
        theirs = {row["name"]: row for row in rows if row["server"] == "hnswlib-server"}
        ours = {row["name"]: row for row in rows if row["server"] != "hnswlib-server"}
        self.assertGreater(theirs["point"]["recall"], 0.99)
        for name in "query-0.95", "query-0.99", "build-cpu", "memory":
            self.assertGreater(theirs[name]["value"], 0)
            self.assertEqual(ours[name]["baseline"], theirs[name]["value"])

    def test_what_cannot_run_ends_with_the_reason(self):
        for words, why in (
                (["-t", "get"], "-t selects from queries"),
                (["-r", 99], "at least 100 vectors"),
                (["--metric", "hamming"], "expected L2, IP or COSINE"),
                (["--scenario", "idle"], "--vectors is no option of --scenario idle"),
                (["--vectors", self.folder / "absent"], "absent: "),
                (["--vectors", self.write("torn", records(self.base)[:-1])], "not a whole fvecs"),
                (["--vectors", self.write("text", b"1.0 2.0 3.0\n")], "not a whole fvecs"),
                (["--queries", self.write("short", records([[1, 2]]))], "another dimension"),
                (["--queries", self.write("nan", records([[math.nan] * DIMENSION]))], "not finite"),
                (["--truth", self.write("far", records([[999] * 10] * 20, "i"))], "ten neighbours"),
                (["--server-args", "--maxmemory 1"], "OOM")):
            done = self.scenario(*words)
            self.assertEqual(done.returncode, 1)
            self.assertIn(why, done.stderr)


if __name__ == "__main__":
    eirtest.main()
