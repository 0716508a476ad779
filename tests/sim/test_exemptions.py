"""The table of exemptions against the manual, the code, and the output of the wide simulator,
whose path is the only argument."""
import pathlib
import re
import subprocess
import sys
import unittest

SIM = sys.argv.pop(1)
HERE = pathlib.Path(__file__).resolve().parent
DOCS = HERE.parent.parent / "docs"
TABLE = (HERE / "exemptions.def").read_text()
ROWS = re.findall(r'^(CITED|REASONED)\((\w+), (\w+),(?: "(\S+)",)?((?:\s+".*")+)\)$', TABLE, re.M)


def plain(markdown):
    """The words of a page, without links, emphasis, backticks and line breaks."""
    text = re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", markdown)
    return " ".join(re.sub("[*`]", "", text).split())


def counts(*options):
    done = subprocess.run([SIM, *options], stdout=subprocess.PIPE, text=True, check=True)
    lines = re.findall(r"^ *(\d+) EXEMPT_(\w+)$", done.stdout, re.M)
    return {name: int(count) for count, name in lines}


class Exemptions(unittest.TestCase):
    def test_every_row_is_understood(self):
        self.assertEqual(len(ROWS), len(re.findall(r"^\w", TABLE, re.M)))

    def test_cited_words_stand_in_their_page(self):
        missing = []
        for kind, name, _, page, strings in ROWS:
            words = "".join(re.findall(r'"(.*)"', strings))
            if kind == "CITED" and words not in plain((DOCS / page).read_text()):
                missing.append(f"{name}: docs/{page} does not say: {words}")
        self.assertEqual(missing, [], "\n" + "\n".join(missing))

    def test_every_row_is_used_by_the_simulators_that_it_names(self):
        users = {}
        for path in HERE.rglob("*.c"):
            folder = path.relative_to(HERE).parts[0]
            simulator = {"deep": "DEEP", "outage": "BOTH"}.get(folder, "WIDE")
            for name in re.findall(r"\bEXEMPT_(\w+)", path.read_text()):
                users[name] = simulator if users.get(name, simulator) == simulator else "BOTH"
        self.assertEqual(users, {name: simulator for _, name, simulator, _, _ in ROWS})

    def test_a_run_counts_histories_and_prints_unused_rows_too(self):
        found = counts("--no-consensus", "--only", "takeover", "--histories", "2")
        self.assertEqual(list(found), [row[1] for row in ROWS if row[2] != "DEEP"])
        self.assertEqual((found["TAKEOVER"], found["FORGET"]), (2, 0))


if __name__ == "__main__":
    unittest.main()
