"""Finds the rows of INFO and /metrics in src/admin/, with their sections and labels.

Rows are local to the functions that fill them (admin/info.h). So this follows the calls from each
section's function in the order of the text, as if every condition held.
"""
import re
from typing import Iterator, NamedTuple

from .source import BadRow, Sources, items, members, text, without_comments

FUNCTION = re.compile(r"(?ms)^(static )?\w[\w *]*?\b(\w+)\([^;{]*\)\n\{\n(.*?)^\}")
VALUE = re.compile(r"(?:INT|REAL|TEXT|STATE)\(")
STEP = re.compile(r"(?P<row>\{)(?=[^{};]*?,\s*%s)|(?P<word>\b\w+)(?P<call>\()?" % VALUE.pattern)
CONSTANT = re.compile(r"INT\(-?\d+\)|REAL\(\d+, \d\)")


class Row(NamedTuple):
    fields: list[str]  # names under which INFO shows this value; empty if it is only a metric
    metrics: list[str]  # names under which /metrics shows this value; empty if only INFO has it
    type: str
    labels: list[str]
    sentence: str
    is_constant: bool = False


def metric_names(expression: str) -> list[str]:
    names = text(expression).split()
    if not names:
        raise BadRow(f'the metric {expression} needs a comment that spells it: as "name"')
    return [name if name.startswith("eir_") else "redis_" + name for name in names]


def sentence_of(expression: str, code: str) -> str:
    """Returns the text of `expression`, which is a C string literal or the name of a macro in
    `code`."""
    macro = re.search(r"#define %s (.*)" % re.escape(expression), code)
    return text(macro[1] if macro else expression)


def declared_metric(variable: str, code: str) -> Row:
    match = re.search(r"struct metric %s = \{" % variable, code)
    if not match:
        raise BadRow(f"the metric {variable} is not declared in its file")
    name, about, kind, *_ = items(code, match.end() - 1)
    kind = kind.removeprefix("METRIC_").lower()
    return Row([], metric_names(name), kind, [], sentence_of(about, code))


def parse_row(row: list[str], code: str) -> Row:
    named = members(row)
    found = Row([], [], "", [], "")
    if "metric" in named:
        found = declared_metric(named["metric"], code)
    for item in row:
        if item.startswith(("GAUGE(", "COUNTER(")):
            name, about = items(item, item.index("("))
            kind = item[:item.index("(")].lower()
            found = Row([], metric_names(name), kind, [], sentence_of(about, code))
        elif item.startswith("ABOUT("):
            found = found._replace(sentence=text(item))
    return found._replace(fields=text(row[0]).split(), is_constant=bool(CONSTANT.fullmatch(row[1])),
                          labels=re.findall(r'^\{ "(\w+)"', named.get("label", "")))


def label_names(argument: str, count: str, before: str) -> list[str]:
    """Returns the names of the labels passed to info_label(). `argument` is a compound literal, or
    a variable that is defined in the code `before`."""
    if argument == "NULL":
        return []
    if "{" not in argument:
        at = before.rindex("struct metric_label " + argument.lstrip("&"))
        argument = before[at:before.index(";", at)]
    names = re.findall(r'\{ "(\w+)",', argument)
    return names[:int(count)] if count.isdigit() else names


class Walk:
    def __init__(self, sources: Sources) -> None:
        self.files = {path: without_comments(code) for path, code in sources.items()
                      if re.fullmatch(r"src/admin/\w+\.c", path) and "info_sink" in code
                      and path != "src/admin/info_fields.c"}
        # A static C function is looked up by its file and name, any other function by its name
        # alone.
        self.functions = {(path if match[1] else "", match[2]): (path, match[3])
                          for path, code in self.files.items() for match in FUNCTION.finditer(code)}
        self.labels: list[str] = []

    def rows(self, caller: str, name: str) -> Iterator[Row]:
        path, body = (self.functions.get((caller, name)) or self.functions.get(("", name))
                      or ("", ""))
        filled: list[Row] = []
        for step in STEP.finditer(body):
            word = step["word"]
            if step["row"]:
                row = items(body, step.start())
                if len(row) > 1 and VALUE.match(row[1]):
                    filled.append(parse_row(row, self.files[path]))
            elif word in ("info_label", "metric_label") and step["call"]:
                _, labels, count = items(body, step.end() - 1)
                self.labels = label_names(labels, count, body[:step.start()])
            elif word in ("info_add", "info_add_line", "metric_add_spread"):
                yield from self.added(word, items(body, step.end() - 1), filled, self.files[path])
                filled = []
            elif word != name:
                outer = self.labels
                yield from self.rows(path, word)
                # If the scanned C function is passed as a callback rather than called, the metric
                # labels that it sets apply only to its own rows. Restore the earlier labels.
                if not step["call"]:
                    self.labels = outer

    def added(self, function: str, arguments: list[str], filled: list[Row],
              code: str) -> Iterator[Row]:
        if function == "metric_add_spread":
            row = declared_metric(arguments[1].lstrip("&"), code)
            filled = [row._replace(labels=["quantile" if row.type == "summary" else "le"])]
        elif not filled:
            outside = re.search(r"(?m)^static const struct info_row %s = \{"
                                % re.escape(arguments[1].lstrip("&")), code)
            filled = [parse_row(items(code, outside.end() - 1), code)] if outside else []
        for row in filled:
            if function == "info_add_line":
                lines = [line + text(arguments[2]) for line in re.findall(r'"(\w+)"', arguments[1])]
                row = row._replace(fields=[f"{line}:{key}" for line in lines for key in row.fields])
            yield row._replace(labels=self.labels + row.labels)


def rows_by_section(sources: Sources) -> dict[str, list[Row]]:
    """Returns the rows of INFO by the title of their section. Rows that only /metrics has come
    last, under "Others"."""
    walk = Walk(sources)
    table = re.findall(r'\{ "\w+", "([\w ]+)", [\w |]+, (\w+) \}', sources["src/admin/info.c"])
    found = {title: list(walk.rows("", function)) for title, function in table}
    found["Others"] = [*walk.rows("", "metrics_take"), *walk.rows("", "metrics_while_blocked")]
    return found
