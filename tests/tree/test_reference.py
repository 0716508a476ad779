"""Tests tools/reference, which generates the reference pages. A table row added to a copy of the C
source must appear on its page, and outdated pages must be detected."""
import pathlib
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools"))

from referencelib import pages, source  # noqa: E402

SOURCES = source.read(ROOT)
A_FIELD = '{ "eir_version",'


def changed(path, before, added):
    assert before in SOURCES[path], before
    return {**SOURCES, path: SOURCES[path].replace(before, added + before, 1)}


def with_field(row):
    return changed("src/admin/info_server.c", A_FIELD, row + ",\n")


class NewRows(unittest.TestCase):
    def test_a_field_and_its_metric_share_the_sentence(self):
        sources = with_field('{ "eir_new", INT(f(a, b)), .label = { "kind", "x" },\n'
                             'COUNTER("eir_new_total", "New, " /* why */ "and (so) on") }')
        self.assertIn("| `eir_new` | `eir_new_total` | New, and (so) on |",
                      pages.info_page(sources))
        self.assertIn("| `eir_new_total` | counter | `kind` | New, and (so) on |",
                      pages.metrics_page(sources))

    def test_a_constant_field_is_listed_as_one(self):
        page = pages.info_page(with_field('{ "new", INT(0), ABOUT("Always 0") }'))
        self.assertIn("| `new` |  | Always 0 |", page.split("## Constant fields")[1])

    def test_a_row_that_cannot_be_explained_is_refused(self):
        for row, problem in (('{ "eir_new", INT(n) }', "eir_new needs a sentence"),
                             ('{ "new", INT(0) }', "new needs a sentence"),
                             ('{ NULL, INT(n), GAUGE(names[i], "New") }', "needs a comment")):
            with self.assertRaisesRegex(source.BadRow, problem):
                pages.info_page(with_field(row))

    def test_a_subcommand(self):
        sources = changed("src/admin/cluster.c", '{ .name = "addslots",',
                          '{ .name = "new", .args = "key [by(A|B=b:integer)@9.2.0]",'
                          ' .summary = "Does.", .is_ours = true },')
        self.assertIn("`CLUSTER NEW key [A | B b]`\n\nDoes.\n", pages.commands_page(sources))

    def test_an_event(self):
        sources = changed("src/base/event_table.def", "EVENT(EVENT_STOPPED",
                          'EVENT(EVENT_A_B, WARNING, "{count} key{s}")\n')
        self.assertIn("| `a-b` | warning | `{count} key(s)` |", pages.events_page(sources))

    def test_an_error(self):
        sources = changed("src/base/error_table.def", "ERROR(error_cluster_down,",
                          'ERROR(error_new, "; %u of them", "Means.", "Do.")\n')
        self.assertIn("| `<n> of them` | Means. | Do. |", pages.errors_page(sources))


class Stale(unittest.TestCase):
    def test_a_page_that_differs_or_is_missing_is_stale(self):
        with tempfile.TemporaryDirectory() as name:
            root = pathlib.Path(name)
            (root / "same").write_text("a")
            (root / "other").write_text("b")
            self.assertEqual(pages.stale(root, {"same": "a", "other": "a", "missing": "a"}),
                             ["other", "missing"])


if __name__ == "__main__":
    unittest.main()
