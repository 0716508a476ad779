"""Measures vector search beside hnswlib, and makes its section of the page and its plot.

This takes longer than all other measurements together, so it is a run of its own. Its results are
the rows of eir-benchmark for each data set, and other runs leave them as they are."""
import json
import os
import pathlib
import subprocess
from typing import Any, NamedTuple

import eirtest

from . import ROOT, machine, page, plot
from .page import BYTES, NUMBER, TIME
from .servers import EIR, program

YARDSTICK = "hnswlib-server"
PLOT = pathlib.Path(ROOT, "docs", "figures-vectors.svg")

# For each data set, the description of its run and the rows of eir-benchmark.
Measured = dict[str, dict[str, Any]]


class DataSet(NamedTuple):
    title: str
    metric: str
    # hnswlib would take half an hour for a million vectors, so that set only shows how Eir scales.
    has_yardstick: bool = True


SETS = {"fashion": DataSet("Fashion-MNIST, 784", "L2"),
        "glove": DataSet("GloVe, 100", "COSINE"),
        "clustered768": DataSet("Clusters, 768", "COSINE"),
        "million": DataSet("Clusters, 768", "COSINE", has_yardstick=False)}

SCALES = {"us": (1e-6, TIME), "ms": (1e-3, TIME), "s": (1, TIME), "MB": (1e6, BYTES)}
ROWS = {
    "query-0.95": "CPU time of a query at recall 0.95 (hnswlib)",
    "query-0.99": "The same at 0.99 (hnswlib)",
    "replaced-0.95": "At 0.95, just after a tenth was replaced (hnswlib, settled)",
    "replaced-0.99": "The same at 0.99 (hnswlib, settled)",
    "scale-0.95": "At 0.95 (Eir with a tenth of the vectors)",
    "scale-0.99": "At 0.99 (Eir with a tenth of the vectors)",
    "build-cpu": "CPU time of building (hnswlib)",
    "memory": "Memory of the index (hnswlib)",
    "replaced-memory": "The same after the replacement (hnswlib)",
    "ping-build": "p99.9 of PING while building begins (during BGSAVE)",
    "ping-replace": "The same during the replacement (during BGSAVE)",
    "restart": "From a restart until the graph is complete (loading the keys alone)",
}

TEXT = """
`tools/figures --vectors DIR` measures these by [`eir-benchmark --scenario vectors`](tools.md), in
a run of its own: {runs}. The yardstick is Debian's hnswlib in one thread, compiled for this
processor. Both have `M 16` and `EF_CONSTRUCTION 200`. Eir's time is that of the whole server,
which gets pipelines of 16 queries for ten keys and their distances. hnswlib's is that of its calls
alone. Fashion-MNIST and GloVe are real data, and the clusters imitate embeddings of texts.

![Queries a second against recall, for Eir and hnswlib](figures-vectors.svg)

A column names a data set and its dimensions. In brackets is the ratio to the baseline that the row
names, so less than 1 is better than the baseline.
"""


def base_file(directory: pathlib.Path, name: str) -> pathlib.Path:
    return directory / (name + ".base.fvecs")


def measure(directory: pathlib.Path, name: str, words: list[str]) -> dict[str, Any]:
    """Runs eir-benchmark with these further words. Its progress goes to standard error."""
    data = SETS[name]
    parts = (["--compare", os.path.join(ROOT, "tools", YARDSTICK)] if data.has_yardstick
             else ["-t", "scale"])
    command = [eirtest.eir_benchmark(), "--json", "--scenario", "vectors", "--server", program(EIR),
               "--vectors", base_file(directory, name), "--metric", data.metric,
               "--queries", directory / (name + ".query.fvecs"), *parts, *words]
    run = machine.describe()
    output = subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, check=True).stdout
    rows = json.loads(output, parse_float=lambda text: float("%.4g" % float(text)))["rows"]
    # The plot needs no points of the other phases.
    return {"run": run, "rows": [row for row in rows
                                 if row.get("phase") in (None, "settled", "replaced")]}


def _cell(rows: list[dict[str, Any]], name: str) -> str:
    row = next((row for row in rows if row["name"] == name and row["server"] != YARDSTICK), None)
    if row is None:
        return "-"
    scale, unit = SCALES[row["unit"]]
    return unit(row["value"] * scale) + (" (%s)" % NUMBER(float(row["ratio"])) if row["ratio"]
                                         else "")


def _in_order(measured: Measured) -> list[tuple[DataSet, list[dict[str, Any]]]]:
    return [(data, measured[name]["rows"]) for name, data in SETS.items() if name in measured]


def section(measured: Measured) -> str:
    if not measured:
        return ""
    sets = _in_order(measured)
    lines = [["", *(data.title for data, _ in sets)], ["---"] * (1 + len(sets)),
             ["Vectors", *(NUMBER(rows[0]["keys"]) for _, rows in sets)]]
    lines += [[label, *(_cell(rows, name) for _, rows in sets)] for name, label in ROWS.items()]
    parts = ["## Vector search", *page.paragraphs(TEXT, {"runs": page.runs(measured)}),
             page.table_of(lines)]
    return "\n" + "\n\n".join(parts) + "\n"


def _points(rows: list[dict[str, Any]], phase: str, is_yardstick: bool) -> list[Any]:
    return [(row["recall"], 1e6 / row["cpu_us"]) for row in rows
            if row.get("phase") == phase and (row["server"] == YARDSTICK) == is_yardstick]


def picture(measured: Measured) -> str:
    return plot.render({
        "%s: %s vectors" % (data.title, NUMBER(rows[0]["keys"])): [
            plot.Line("Eir", 'stroke="#0b62c4"', _points(rows, "settled", False)),
            plot.Line("hnswlib", 'stroke="#d2691e"', _points(rows, "settled", True)),
            plot.Line("Eir, just after a tenth was replaced",
                      'stroke="#7fb0e6" stroke-dasharray="5 3"', _points(rows, "replaced", False))]
        for data, rows in _in_order(measured) if data.has_yardstick or len(measured) == 1})
