#!/usr/bin/python3
"""Checks the manual against itself and against the source.

    tests/tree/check_docs.py [ROOT]

- Links lead to files and headings that exist, and the README links to every page.
- A page that a file of the tree cites exists, and so does a path that a page names.
- Every CLUSTERDOWN reason is in the table of errors, from which tools/reference writes its page.
- What troubleshooting.md quotes as a message is in the source.
- internals/bus.md has the names and numbers of the codec.

tests/integration/packaging/test_docs.py runs the manual's commands.
"""
import functools
import pathlib
import re
import sys
from typing import Callable, Iterable, Iterator

TROUBLESHOOTING = "docs/troubleshooting.md"
DESIGN = "docs/internals/design.md"
BUS = "docs/internals/bus.md"
ERROR_TABLE = "src/base/error_table.def"
# The C files whose string literals explain CLUSTERDOWN errors. Every sentence in them is taken for
# such a reason, or a part of one, unless it begins with ERR.
REASON_FILES = ("src/cluster/placement/formation_report.c", "src/cluster/group/serving.c")

STRING = r'"(?:\\.|[^"\\\n])*"'
STRINGS = r"%s(?:[\s\\]*%s)*" % (STRING, STRING)
C_TOKEN = re.compile(r"/\*.*?\*/|#include[^\n]*|'(?:\\.|[^'\\])'|(%s)" % STRINGS, re.S)
# Finds the CLUSTERDOWN reasons outside REASON_FILES. The C code assigns them to *why_not, directly
# or from a constant named why_something.
WHY_NOT = re.compile(r"(?:\*why_not|const char why_\w+\[\]) =[^;\"]*(%s)" % STRINGS)


class Tree:
    """The text files that the checks read, by their path from the root."""

    def __init__(self, root: pathlib.Path) -> None:
        self.root = root
        paths = [*sorted(root.glob("*.md")), root / "valkey.conf", root / "meson_options.txt"]
        for name in (".ci", "deps", "docs", "packaging", "src", "tests", "tools"):
            paths += sorted((root / name).rglob("*"))
        self.texts = {str(path.relative_to(root)): path.read_text("utf-8", "replace")
                      for path in paths if path.is_file() and path.suffix != ".pyc"}
        self.pages = [path for path in self.texts if path.endswith(".md")]

    def sources(self, *prefixes: str) -> list[str]:
        return [text for path, text in self.texts.items()
                if path.startswith(prefixes) and path.endswith((".c", ".h", ".def"))]


def joined(strings: str) -> str:
    return "".join(part[1:-1] for part in re.findall(STRING, strings))


@functools.cache
def literals_of(source: str) -> list[str]:
    """The string literals of a C source, with adjacent ones joined."""
    return [joined(found) for found in C_TOKEN.findall(source) if found]


@functools.cache
def names_of(source: str) -> set[str]:
    return set(re.findall(r"\w+", source))


def literals(sources: Iterable[str]) -> list[str]:
    return [text for source in sources for text in literals_of(source)]


@functools.cache
def prose(page: str) -> str:
    return re.sub(r"(?ms)^```.*?^```$", "", page)


def first_cells(page: str, heading: str) -> list[str]:
    """Returns the texts in backticks from the first column of each table whose first column is
    titled `heading`."""
    tables = re.findall(r"(?m)^\| %s \|.*\n((?:\|.*\n)+)" % heading, page)
    cells = [row.split("|")[1] for table in tables for row in table.splitlines()]
    return re.findall(r"`([^`]+)`", " ".join(cells))


def is_listed(tree: Tree, page: str) -> bool:
    """Whether the page is linked from the README. For a page on internals, a link from the design
    page is enough."""
    if f"({page})" in tree.texts["README.md"]:
        return True
    return f"({page.removeprefix('docs/internals/')})" in tree.texts.get(DESIGN, "")


def check_links(tree: Tree) -> Iterator[str]:
    for page in tree.pages:
        for path, anchor in re.findall(r"\]\((?!https?:)([^)#]*)#?([^)]*)\)",
                                       prose(tree.texts[page])):
            target = (tree.root / page).parent / path if path else tree.root / page
            if not target.exists():
                yield f"{page}: the link to {path} leads to no file"
            elif anchor:
                headings = re.findall(r"(?m)^#+ (.*)", prose(target.read_text("utf-8")))
                if anchor not in [re.sub(r"[^\w -]", "", text.lower()).replace(" ", "-")
                                  for text in headings]:
                    yield f"{page}: {path or page} has no heading #{anchor}"
        if page.startswith("docs/") and not is_listed(tree, page):
            yield f"README.md does not link to {page}"


def check_citations(tree: Tree) -> Iterator[str]:
    for path, text in tree.texts.items():
        cited = re.findall(r"docs/[\w/-]+\.md\b", text)
        if path in ("README.md", "tests/README.md", "tools/README.md") or path.startswith("docs/"):
            cited += re.findall(r"(?<![\w/])(?:src|tests|tools|packaging)/[\w./-]*\w", text)
        for name in sorted(set(cited)):
            if not (tree.root / name).exists():
                yield f"{path} cites {name}, which does not exist"


def check_errors(tree: Tree) -> Iterator[str]:
    """Checks that every CLUSTERDOWN reason is in the error table, and that every row is used,
    because the reference manual lists exactly what that table has."""
    used: set[str] = set()
    for path, text in tree.texts.items():
        if not (path.startswith("src/") and path.endswith((".c", ".h"))):
            continue
        used |= names_of(text)
        reasons = [found for found in literals_of(text) if re.match(r"CLUSTERDOWN \w", found)]
        if path.startswith("src/cluster/"):
            reasons += map(joined, WHY_NOT.findall(text))
        if path in REASON_FILES:
            reasons += [found for found in literals_of(text)
                        if re.search(r"[a-z]{2} [a-z]", found) and not found.startswith("ERR ")]
        for reason in reasons:
            yield f"{path}: the CLUSTERDOWN reason '{reason}' belongs into {ERROR_TABLE}"
    for name in re.findall(r"(?m)^ERROR\((\w+),", tree.texts[ERROR_TABLE]):
        if name not in used:
            yield f"{ERROR_TABLE}: nothing uses {name}"


def check_quotes(tree: Tree) -> Iterator[str]:
    """Checks that each message quoted in the troubleshooting guide occurs in src/. A quoted message
    may have placeholders, such as <address>."""
    source = "\n".join(literals(tree.sources("src/")))
    for quote in first_cells(tree.texts[TROUBLESHOOTING], "Message"):
        if not all(piece.strip() in source for piece in re.split(r"<\w+>", quote)):
            yield f"{TROUBLESHOOTING} quotes '{quote}', which is not in src/"


def compare(page: str, what: str, in_page: set[str], in_source: set[str]) -> Iterator[str]:
    for name in sorted(in_source - in_page):
        yield f"{page} lacks the {what} {name}"
    for name in sorted(in_page - in_source):
        yield f"{page} has the {what} {name}, and the source does not"


def check_bus(tree: Tree) -> Iterator[str]:
    codec = "\n".join(tree.sources("src/cluster/codec/"))
    enums = "\n".join(re.findall(r"(?s)enum eir_(?:type|flag|capability) \{.*?\};", codec))
    in_source = re.findall(r"(EIR_\w+) = (\d+)", enums)
    in_page = re.findall(r"(?m)^\| `(EIR_\w+)` \| (\d+) \|", tree.texts[BUS])
    yield from compare(BUS, "number", set(map(" = ".join, in_page)),
                       set(map(" = ".join, in_source)))
    for number in re.findall(r"#define WIRE_TYPE_\w+ +(0x\w+)", codec):
        if number not in tree.texts[BUS]:
            yield f"{BUS} lacks the message type {number}"


CHECKS: list[Callable[[Tree], Iterator[str]]] = [
    check_links, check_citations, check_errors, check_quotes, check_bus]


def check(tree: Tree) -> list[str]:
    return [problem for rule in CHECKS for problem in rule(tree)]


def main() -> int:
    root = pathlib.Path(sys.argv[1]) if len(sys.argv) > 1 else pathlib.Path(__file__).parents[2]
    problems = check(Tree(root))
    for problem in problems:
        print(problem)
    print(f"{len(problems)} faults in the manual")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
