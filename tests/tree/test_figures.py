"""tools/figures without servers: the page from made-up results, and measurements that go wrong."""
import contextlib
import io
import json
import os
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock
from xml.etree import ElementTree

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools"))

from figureslib import corpora, main, page, runner, table, text_page, vectors  # noqa: E402
from figureslib.page import BYTES, NUMBER, PERCENT, TIME, Row, Section  # noqa: E402
from figureslib.runner import Measurement  # noqa: E402
from figureslib.servers import EIR, VALKEY, Figure  # noqa: E402
from figureslib.sizes import QUICK  # noqa: E402
from figureslib.text import Failure, check  # noqa: E402
from figureslib.text_queries import Query  # noqa: E402
import eirtest  # noqa: E402


def results_of(**changes):
    return {**json.loads(main.RESULTS.read_text()), "is_quick": False, "repeated": [],
            "failures": {}, "figures": {}, **changes}


class Page(unittest.TestCase):
    def test_the_manual_has_the_page_of_the_kept_results(self):
        text = main.render(json.loads(main.RESULTS.read_text()))
        self.assertEqual(main.PAGE.read_text(encoding="utf-8"), text,
                         "run tools/figures --from docs/figures.json --write")

    def test_every_row_of_the_manual_is_measured(self):
        text = main.PAGE.read_text(encoding="utf-8")
        self.assertEqual([line for line in text.splitlines() if page.NOT_MEASURED in line], [],
                         "run tools/figures --write")
        self.assertEqual(json.loads(main.RESULTS.read_text())["failures"], {})

    def test_all_measurements_fit_into_thirteen_minutes(self):
        self.assertLess(sum(one.seconds for one in table.MEASUREMENTS), 780)

    def test_a_value_gets_the_unit_of_its_size(self):
        for unit, value, text in [
                (TIME, 2.6e-7, "0.26 µs"), (TIME, 0.0612, "61 ms"), (TIME, 0.99999, "1.0 s"),
                (TIME, 0.3124, "312 ms"), (TIME, 0, "0 µs"), (BYTES, 18.1, "18 bytes"),
                (BYTES, -5.5, "-5.5 bytes"), (BYTES, 3.154e8, "315 MB"), (PERCENT, 0.07, "0.070 %"),
                (NUMBER, 72123.4, "72,100"), (NUMBER, 0.5432, "0.54"), (NUMBER, 6, "6")]:
            self.assertEqual(unit(value), text)

    def test_rows_show_medians_and_what_is_missing(self):
        results = results_of(sizes={"keys": 2000}, failures={"b": "why"}, figures={
            "a": {EIR: [0.003, 0.001, 0.002], VALKEY: [4.0]}, "b": {VALKEY: [7]}})
        rows = [Row("A", "a", TIME), Row("Highest", "a", TIME, has_highest=True),
                Row("Alone", "a", TIME, has_valkey=False), Row("B", "b", NUMBER)]
        text = page.render(results, "How.", [Section("Title", "Of\n   {keys:,} keys.", rows)])
        self.assertEqual(text.partition("How.\n\n")[2].splitlines(), [
            "These measurements failed: `b`.", "", "## Title", "", "Of 2,000 keys.", "",
            "| | Eir | Valkey |", "| --- | --- | --- |", "| A | 2.0 ms | 4.0 s |",
            "| Highest | 2.0 ms (3.0 ms) | 4.0 s |", "| Alone | 2.0 ms | - |",
            "| B | not measured | 7 |"])

    def test_a_rate_has_its_latency_in_brackets(self):
        results = results_of(figures={"a": {EIR: [2000.0]}, "b": {EIR: [0.003, 0.001, 0.002]}})
        self.assertEqual(page.cell(results, Row("A", "a", NUMBER, latency="b"), EIR),
                         "2,000 (2.0 ms)")

    def test_only_a_quick_run_warns(self):
        for is_quick in True, False:
            text = page.render(results_of(is_quick=is_quick), table.METHOD, table.SECTIONS)
            self.assertEqual(page.QUICK_WARNING in text, is_quick)


class Vectors(unittest.TestCase):
    ROWS = [{"name": "point", "server": server, "keys": 5000, "phase": "settled", "recall": recall,
             "cpu_us": cpu_us}
            for server, recall, cpu_us in [("eir", 0.5, 1), ("eir", 0.8, 12.5), ("eir", 1, 400),
                                           (vectors.YARDSTICK, 0.9, 100)]] + [
        {"name": "query-0.95", "server": server, "unit": "us", "value": value, "ratio": ratio}
        for server, value, ratio in [(vectors.YARDSTICK, 120, 0), ("eir", 60, 0.5)]]
    MEASURED = {"glove": {"run": {"date": "2027-01-04", "revision": "`a`", "build": ""},
                          "rows": ROWS}}

    def test_a_cell_has_eirs_figure_and_its_ratio(self):
        lines = vectors.section(self.MEASURED).splitlines()
        self.assertIn("| Vectors | 5,000 |", lines)
        self.assertIn("| CPU time of a query at recall 0.95 (hnswlib) | 60 µs (0.50) |", lines)
        self.assertIn("| The same at 0.99 (hnswlib) | - |", lines)

    def test_the_plot_has_the_points_that_fit_its_axes(self):
        lines = ElementTree.fromstring(vectors.picture(self.MEASURED)).findall(".//{*}polyline")
        # The axes run from recall 0.8 to 0.999, and from 100,000 down to 2,000 queries a second.
        self.assertEqual([line.get("points").lstrip("-") for line in lines],
                         ["0.0,13.7 240.0,226.3", "31.4,141.3", ""])


class Text(unittest.TestCase):
    def test_a_corpus_is_repeated_or_thinned_out(self) -> None:
        for count, texts in (2, "ac"), (4, "abcd"), (10, "abcdabcdac"):
            self.assertEqual("".join(one.text for one in corpora.documents(list("abcd"), count)),
                             texts)

    def test_totals_may_differ_only_through_stems(self) -> None:
        ours, theirs = [5] * 20, [5] * 19 + [6]
        check(EIR, "stems", [Query("word")] * 20, ours, theirs)
        for variant, query in ("hash", Query("word")), ("stems", Query(tag="t1")):
            with self.assertRaisesRegex(Failure, "1 of 20 .* 5 for 6 to: FT.SEARCH i"):
                check(EIR, variant, [query] * 20, ours, theirs)

    def test_a_cell_has_the_ratio_to_the_lucene_of_its_variant(self) -> None:
        section = text_page.section({variant: {
            "run": Vectors.MEASURED["glove"]["run"], "corpus": "manuals", "paragraphs": 7,
            "documents": 9, "variant": variant, "other": None,
            "figures": {"word": {"matches": [3.0], "lucene": [seconds], EIR: [0.002]}}}
            for variant, seconds in [("stems", 0.004), ("hash", 0.001)]})
        self.assertEqual(section.splitlines()[-3::2], [
            "| | Matches | Lucene | Hashes | Stems |",
            "| A word | 3.0 | 1.0 ms | 2.0 ms (2.0) | 2.0 ms (0.50) |"])


def fails(_):
    yield Figure("early", EIR, [1])
    raise RuntimeError("no luck")


def dies(_):
    yield Figure("early", EIR, [1])
    os._exit(1)


def works(_):
    yield Figure("late", VALKEY, [0.123456])


class Failures(unittest.TestCase):
    def test_the_run_goes_on_and_fails_at_its_end(self):
        measurements = [Measurement(one.__name__, one, 1) for one in (fails, dies, works)]
        with tempfile.NamedTemporaryFile() as kept, \
                mock.patch.object(main, "MEASUREMENTS", measurements), \
                mock.patch.object(main, "_begin", lambda _: results_of()), \
                mock.patch.object(sys, "argv", ["figures", "--json", kept.name]), \
                contextlib.redirect_stdout(io.StringIO()) as out, \
                contextlib.redirect_stderr(io.StringIO()) as progress:
            self.assertEqual(main.main(), 1)
            results = json.load(kept)
        self.assertEqual(results["figures"], {"early": {EIR: [1]}, "late": {VALKEY: [0.1235]}})
        self.assertRegex(progress.getvalue(), r"(?s)FAILED: fails: .*no luck.*\[2/3\] dies")
        self.assertIn("These measurements failed: `fails`, `dies`.", out.getvalue())

    def test_a_measurement_that_hangs_is_ended_with_its_processes_and_files(self):
        def hangs(_):
            yield Figure(tempfile.mkdtemp(), EIR, [subprocess.Popen(["sleep", "600"]).pid])
            time.sleep(600)

        def pass_the_bound(figure):
            taken.append(figure)
            clock.return_value = 61

        taken = []
        with mock.patch.object(runner, "time") as fake, \
                self.assertRaisesRegex(runner.Failure, "did not end within 60 s"):
            clock = fake.monotonic
            clock.return_value = 0
            runner.run(Measurement("hangs", hangs, 1), QUICK, 60, pass_the_bound, lambda _: None)
        (folder, _, (pid,)), = taken
        self.assertFalse(os.path.exists(folder))
        eirtest.wait_until(lambda: eirtest.is_dead(pid), what="its process has ended")


if __name__ == "__main__":
    unittest.main()
