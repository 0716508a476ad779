#!/usr/bin/env python3
"""tools/figures on real servers: a small part of a quick run, and mistakes on its command line."""
import json
import os
import subprocess
import sys
import tempfile
import unittest

import eirtest

TOOL = os.path.join(eirtest.ROOT, "tools", "figures")


def figures(*words):
    return subprocess.run([sys.executable, "-B", TOOL, *words], capture_output=True,
                          encoding="utf-8", check=False)


class Figures(eirtest.TestCase):
    @eirtest.needs_peer
    def test_the_results_of_a_run_become_a_page(self):
        with tempfile.NamedTemporaryFile() as kept:
            run = figures("--quick", "--json", kept.name, "large-value")
            self.assertEqual(run.returncode, 0, run.stderr)
            results = json.load(kept)
            again = figures("--from", kept.name)
        for side in "eir", "valkey":
            peak, = results["figures"]["large-value-replica"][side]
            self.assertGreater(peak, results["sizes"]["large_value_mb"] * 10**6)
        self.assertRegex(again.stdout, r"\| Peak of the replica \| [\d,.]+ MB \| [\d,.]+ MB \|")

    @eirtest.needs_peer
    def test_the_cache_and_the_large_key_have_figures_for_both_servers(self):
        with tempfile.NamedTemporaryFile() as kept:
            run = figures("--quick", "--json", kept.name, "cache", "large-key")
            self.assertEqual(run.returncode, 0, run.stderr)
            results = json.load(kept)["figures"]
            page = figures("--from", kept.name).stdout
        for side in "eir", "valkey":
            self.assertTrue(10 < results["cache-hits"][side][0] < 90, results)
            self.assertGreater(results["cache-peak"][side][0], 0.9)
            self.assertGreater(results["large-key-wait"][side][0], 0)
        for label in "Hit ratio", "Peak resident memory", "Slowest write to the", "Memory added":
            self.assertRegex(page, r"\| %s[^|]*\| \d[^|]*\| \d" % label)

    @eirtest.soak
    @eirtest.needs_peer
    def test_every_rate_gets_its_latency(self):
        with tempfile.NamedTemporaryFile() as kept:
            run = figures("--quick", "--json", kept.name, "rates")
            self.assertEqual(run.returncode, 0, run.stderr)
            page = figures("--from", kept.name).stdout
        section = page.partition("## Rate and latency")[2].partition("##")[0]
        self.assertRegex(section, r"SET with an AOF and a replica, 4 clients \| [\d,]+ \(")
        self.assertNotIn("not measured", section)

    @eirtest.long
    @eirtest.needs_peer
    @unittest.skipUnless(os.path.exists("/usr/share/wordnet/data.noun"), "there is no WordNet")
    def test_search_is_compared_with_sqlite(self):
        with tempfile.NamedTemporaryFile() as kept:
            run = figures("--quick", "--json", kept.name, "text", "facets")
            self.assertEqual(run.returncode, 0, run.stderr)
            results = json.load(kept)["figures"]
        for name in ("text-memory", "text-word-sqlite", "text-words-sqlite", "text-phrase-sqlite",
                     "text-ping-bgsave", "facets-sqlite", "facets-ping-bgsave"):
            self.assertGreater(results[name]["eir"][0], 0, name)

    def test_mistakes_are_refused_before_the_run(self):
        for words, text in [(["speed"], "no measurement is called speed"),
                            (["--write", "stops"], "--write needs all measurements"),
                            (["--rounds", "0"], "at least 1"),
                            (["--documents", "0"], "from 10,000"),
                            (["--vectors", eirtest.ROOT], "tools/vector-sets makes them"),
                            (["--from", TOOL], "holds no results")]:
            run = figures(*words)
            self.assertEqual(run.returncode, 2, run.stderr)
            self.assertIn(text, run.stderr)


if __name__ == "__main__":
    eirtest.main()
