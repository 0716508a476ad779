"""check_docs.py notices each kind of fault, when one is put into a copy of the real tree."""
import copy
import pathlib
import unittest

import check_docs

TREE = check_docs.Tree(pathlib.Path(__file__).resolve().parents[2])
# The path of a page that does not exist. It is written in two pieces, or check_docs would report it
# as a broken reference in this test file.
NO_PAGE = "docs/" + "none.md"


class Faults(unittest.TestCase):
    def expect(self, rule, path, added, problem):
        self.assertFalse([found for found in rule(TREE) if problem in found])
        tree = copy.copy(TREE)
        tree.texts = {**TREE.texts, path: TREE.texts[path] + added}
        self.assertTrue([found for found in rule(tree) if problem in found], list(rule(tree)))

    def test_a_broken_link(self):
        rule = check_docs.check_links
        self.expect(rule, "docs/tools.md", "[a](none.md)", "none.md leads to no file")
        self.expect(rule, "docs/tools.md", "[a](cluster.md#none)", "no heading #none")
        self.expect(rule, "docs/tools.md", "[a](#none)", "no heading #none")

    def test_a_citation_of_nothing(self):
        rule = check_docs.check_citations
        for path in ("src/main.c", "tools/chaos", "packaging/debian/eir.conf", "valkey.conf"):
            self.expect(rule, path, "See %s." % NO_PAGE, NO_PAGE)
        for path in ("README.md", "tests/README.md", "tools/README.md"):
            self.expect(rule, path, "`tools/none`", "tools/none")

    def test_a_new_clusterdown_reason(self):
        for path, code in (("src/main.c", 'f("CLUSTERDOWN A new "\n "reason");'),
                           ("src/cluster/view.c", '*why_not = "A new reason";'),
                           ("src/cluster/view.c", 'const char why_new[] = "A new reason";'),
                           (check_docs.REASON_FILES[0], 'f("A new reason", n);')):
            self.expect(check_docs.check_errors, path, code, "A new reason' belongs")

    def test_an_error_that_nothing_gives(self):
        self.expect(check_docs.check_errors, check_docs.ERROR_TABLE,
                    'ERROR(error_new, "A", "B", "C")', "nothing uses error_new")

    def test_a_quote_that_the_source_lacks(self):
        self.expect(check_docs.check_quotes, check_docs.TROUBLESHOOTING,
                    "\n| Message | Cause |\n| --- | --- |\n| `seed <n> is purple` | |\n", "purple")

    def test_bus_numbers(self):
        rule = check_docs.check_bus
        self.expect(rule, "src/cluster/codec/message.h", "enum eir_flag { EIR_NEW = 3 };",
                    "lacks the number EIR_NEW = 3")
        self.expect(rule, check_docs.BUS, "| `EIR_NACK` | 99 |", "has the number EIR_NACK = 99")


if __name__ == "__main__":
    unittest.main()
