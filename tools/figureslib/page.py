"""Turns the results of a run into the text of docs/figures.md. It measures nothing."""
import math
import re
import statistics
import textwrap
from collections.abc import Callable
from typing import Any, NamedTuple

from .servers import EIR, SIDES
from .sizes import FULL

WIDTH = 120
NOT_MEASURED = "not measured"
QUICK_WARNING = ("**These figures mean nothing.** They come from `--quick`, which only tries the"
                 " tool, with tiny sizes and short timeouts.")

Results = dict[str, Any]
Unit = Callable[[float], str]


def _number(value: float) -> str:
    """Formats a measurement with two significant digits, or three if it is at least 100. More
    digits would show only the noise between runs."""
    value = float("%.*g" % (3 if abs(value) >= 100 else 2, value))
    if value == 0:
        return "0"
    return format(value, ",.%df" % max(0, 1 - math.floor(math.log10(abs(value)))))


def _scaled(*steps: tuple[float, str]) -> Unit:
    """Returns a formatter that uses the first unit in `steps` whose size the value reaches, or else
    the last unit."""
    def unit(value: float) -> str:
        size, name = next((step for step in steps if value >= step[0] * 0.9995), steps[-1])
        return "%s %s" % (_number(value / size), name)
    return unit


def NUMBER(value: float) -> str:
    return format(value, ",") if isinstance(value, int) else _number(value)


TIME = _scaled((1, "s"), (1e-3, "ms"), (1e-6, "µs"))
BYTES = _scaled((1e6, "MB"), (1e3, "kB"), (1, "bytes"))
PERCENT = _scaled((1, "%"))


class Row(NamedTuple):
    label: str
    figure: str
    unit: Unit
    has_highest: bool = False
    has_valkey: bool = True
    # The name of a latency measurement, which the table shows in parentheses after the row's main
    # result (`figure`).
    latency: str = ""


class Section(NamedTuple):
    title: str  # the section's heading; empty: it continues the previous section
    text: str
    rows: list[Row]


def cell(results: Results, row: Row, side: str) -> str:
    if side != EIR and not row.has_valkey:
        return "-"
    samples = results["figures"].get(row.figure, {}).get(side)
    if not samples:
        return NOT_MEASURED
    text = row.unit(statistics.median(samples))
    if row.has_highest and len(samples) > 1:
        text += " (%s)" % row.unit(max(samples))
    if row.latency:
        text += " (%s)" % cell(results, Row("", row.latency, TIME), side)
    return text


def _wrapped(text: str) -> str:
    """Wraps a Markdown paragraph, without breaking a line inside a link or a code span."""
    text = re.sub(r"\[.*?\]|`.*?`", lambda span: span[0].replace(" ", "\0"), " ".join(text.split()))
    return textwrap.fill(text, WIDTH, break_on_hyphens=False).replace("\0", " ")


def paragraphs(text: str, fields: dict[str, Any]) -> list[str]:
    return [part if "```" in part else _wrapped(part)
            for part in text.format(**fields).strip().split("\n\n")]


def runs(measured: dict[str, dict[str, Any]]) -> str:
    """Says when and at which revisions the parts of a section with its own run were measured."""
    return "; ".join(sorted({"on {date} at revision {revision}{build}".format(**one["run"])
                             for one in measured.values()}))


def table_of(lines: list[list[str]]) -> str:
    return "\n".join("| %s |" % " | ".join(line) for line in lines).replace("|  |", "| |")


def _table(results: Results, rows: list[Row]) -> str:
    lines = [["", "Eir", "Valkey"], ["---"] * 3]
    lines += [[row.label, *(cell(results, row, side) for side in SIDES)] for row in rows]
    return table_of(lines)


def _names(names: list[str]) -> str:
    return ", ".join("`%s`" % name for name in names)


def render(results: Results, method: str, sections: list[Section]) -> str:
    # Older results lack the size parameters that were introduced after they were recorded, so take
    # those from FULL. No figure in such results was measured with those parameters.
    fields = {**FULL._asdict(), **results["sizes"], **results["run"]}
    parts = ["# Figures"]
    if results["is_quick"]:
        parts.append(QUICK_WARNING)
    parts += ["## Method", *paragraphs(method, fields)]
    if results["repeated"]:
        parts.append("Measured again after the run, with the same programs: %s."
                     % _names(results["repeated"]))
    if results["failures"]:
        parts.append("These measurements failed: %s." % _names(list(results["failures"])))
    for section in sections:
        if section.title:
            parts.append("## " + section.title)
        parts += [*paragraphs(section.text, fields), _table(results, section.rows)]
    return "\n\n".join(parts) + "\n"
