"""Reads the rows of tables out of C text.

A running server cannot list them: it shows a row of INFO only while that applies, and the meanings
of errors are not compiled. So this knows just enough of C to cut initializers and calls into items.
"""
import pathlib
import re
from typing import Iterator

Sources = dict[str, str]  # the text of each source file, by its path from the repository's root

STRING = r'"(?:\\.|[^"\\\n])*"'
TOKEN = re.compile(r"/\*.*?\*/|%s|'(?:\\.|[^'\\])'|[][(){},]" % STRING, re.S)


class BadRow(Exception):
    """A table row in the source code lacks something that the generated reference pages need."""


def read(root: pathlib.Path) -> Sources:
    paths = [*root.glob("src/**/*.c"), *root.glob("src/**/*.def"),
             root / "packaging/monitoring/alerts.yml"]
    return {str(path.relative_to(root)): path.read_text("utf-8") for path in sorted(paths)}


def without_comments(code: str) -> str:
    """Strips the comments from C code. A comment of the form `as "name"` documents a name that the
    code computes, and is replaced by that string literal."""
    def replace(token: re.Match[str]) -> str:
        if not token[0].startswith("/*"):
            return token[0]
        if token[0].startswith('/* as "'):
            return '"%s"' % " ".join(re.findall(r'"(\w+)"', token[0]))
        return " "
    return TOKEN.sub(replace, code)


def items(code: str, at: int) -> list[str]:
    """Returns the comma-separated items inside the bracket that opens at index `at` of `code`."""
    found, depth, start = [], 0, at + 1
    for token in TOKEN.finditer(code, at):
        depth += (token[0] in ("(", "[", "{")) - (token[0] in (")", "]", "}"))
        if depth == 0 or (depth == 1 and token[0] == ","):
            found.append(code[start:token.start()].strip())
            start = token.end()
        if depth == 0:
            return [item for item in found if item]
    raise BadRow(f"this bracket is not closed: {code[at:at + 60]}")


def text(expression: str) -> str:
    """The string literals of an expression, joined."""
    return "".join(re.sub(r'\\(["\\])', r"\1", part[1:-1])
                   for part in re.findall(STRING, expression))


def members(row: list[str]) -> dict[str, str]:
    """Returns the `.name = value` items of a C initializer, as a dict."""
    found = (re.fullmatch(r"\.(\w+) =\s*(.*)", item, re.S) for item in row)
    return {match[1]: match[2] for match in found if match}


def named_rows(code: str) -> Iterator[tuple[int, dict[str, str]]]:
    """Yields the offset and the members of each initializer that begins with `.name`."""
    for match in re.finditer(r'\{\s*\.name = "', code):
        yield match.start(), members(items(code, match.start()))


def sections(table: str, macro: str) -> Iterator[tuple[str, str, list[list[str]]]]:
    """Yields the heading, introduction and rows of each section of a .def file. A comment at the
    left margin begins a section."""
    parts = re.split(r"(?ms)^/\*(.*?)\*/", table)
    for comment, code in zip(parts[1::2], map(without_comments, parts[2::2])):
        heading, _, introduction = comment.partition("\n *\n")
        rows = [items(code, match.end() - 1) for match in re.finditer(r"(?m)^%s\(" % macro, code)]
        if rows:
            yield heading.strip(), " ".join(introduction.replace(" * ", " ").split()), rows
