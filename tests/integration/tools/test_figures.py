#!/usr/bin/env python3
"""tools/figures on real servers: a small part of a quick run, and mistakes on its command line."""
import glob
import json
import os
import pathlib
import subprocess
import sys
import tempfile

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

    def text_search(self, *words: str) -> str:
        """Measures text search on the paragraphs of the manual, and returns the section."""
        if not glob.glob("/usr/share/java/lucene-core-8.*.jar"):
            self.skipTest("needs liblucene8-java and default-jdk-headless")
        with tempfile.NamedTemporaryFile() as corpus, tempfile.NamedTemporaryFile() as kept:
            corpus.write(b"\n".join(path.read_bytes() for path in
                                    sorted(pathlib.Path(eirtest.ROOT, "docs").glob("*.md"))))
            corpus.flush()
            run = figures("--text", "--quick", "--corpus", corpus.name, "--documents", "2000",
                          "--json", kept.name, *words)
            self.assertEqual(run.returncode, 0, run.stderr)
            self.assertIn(run.stdout.partition("2,000 documents")[2],
                          figures("--from", kept.name).stdout)
        return str(run.stdout)

    @eirtest.long
    @eirtest.needs_peer
    def test_text_search_has_the_totals_of_lucene(self) -> None:
        section = self.text_search("--variant", "hash")
        self.assertRegex(section, r"\| A phrase \| [\d.]+ \| [\d.]+ .s \| [\d.]+ .s \([\d.]+\) \|")
        self.assertRegex(section, r"\| Counts by tag for all \| 2,000 \|")
        self.assertRegex(section, r"\| p99.9 of PING during these queries \| - \| - \| \d")

    @eirtest.soak
    @eirtest.needs_peer
    def test_text_search_has_a_column_for_each_variant_and_server(self) -> None:
        self.assertRegex(self.text_search("--beside", eirtest.eir_server()),
                         r"\| Hashes \| Hashes, Eir \S+ \| JSON \| Stems \| Rewritten \| Proxy \|")

    def test_mistakes_are_refused_before_the_run(self):
        for words, text in [(["speed"], "no measurement is called speed"),
                            (["--write", "stops"], "--write needs all measurements"),
                            (["--rounds", "0"], "at least 1"),
                            (["--documents", "5000"], "need --text"),
                            (["--text", "--documents", "0"], "from 1,000"),
                            (["--text", "--write", "phrase"], "--write needs all kinds"),
                            (["--vectors", eirtest.ROOT], "tools/vector-sets makes them"),
                            (["--from", TOOL], "holds no results")]:
            run = figures(*words)
            self.assertEqual(run.returncode, 2, run.stderr)
            self.assertIn(text, run.stderr)


if __name__ == "__main__":
    eirtest.main()
