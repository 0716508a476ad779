"""Makes the page's section on text search: a table for each corpus and size."""
import itertools
import statistics
from typing import Any

from . import page
from .corpora import CORPORA
from .page import NUMBER, TIME, Unit
from .servers import EIR
from .text import LUCENE, OTHER, PING, VARIANTS
from .text_queries import KINDS

# For each corpus, size and variant, the description of its run and its figures.
Measured = dict[str, dict[str, Any]]

ROWS: dict[str, tuple[str, Unit]] = {
    **{name: (kind.label, TIME) for name, kind in KINDS.items()},
    "indexing": ("CPU time of indexing", TIME),
    "memory": ("Memory of the index, relative to the text", NUMBER),
    PING: ("p99.9 of PING during these queries", TIME),
    "ping-bgsave": ("The same during BGSAVE", TIME),
}

TEXT = """
`tools/figures --text` measures these in a run of its own: {runs}. The yardstick is Debian's Lucene
8 with one segment and one thread, warmed up and without its query cache. Times are medians of the
rounds. A query asks for the best ten by BM25 and the exact total, or for the ten highest counts.
Eir's CPU time is that of the whole server, which gets pipelines with `NOCONTENT`. Lucene's is that
of its calls alone, which fetch no keys, and its memory is the size of its files. Its indexing
includes about a second in which Java warms up. In brackets is the ratio to Lucene, so less than 1
is better than Lucene.

A document is a paragraph of real text from Debian's packages, reduced to lower-case ASCII words.
No stop words are dropped. A corpus is repeated or thinned out to reach a size, so a large one has
fewer different words than real text of that size. Each document also has a random price, one of 200
tags with a Zipf distribution, and a field with up to three such tags. A kind has 200 or 300
different queries, except for the count of all. Their words are chosen by the share of the documents
that contain them. PINGs arrive 5,000 times a second, while one client sends the kinds in turn.

The first columns are for hashes on one server, without stems. "Stems" has Snowball's English ones
in both engines, and its ratios are to that Lucene. "Rewritten" is just after a tenth of the keys
was overwritten, while Lucene stays merged. "Proxy" is the sum of three shards, behind the
`proxy-port` of one. It runs a connection's queries one at a time, in two rounds if they are
ranked, so its times are mostly those of waking processes. The run fails unless every total equals
Lucene's. With stems it lets one in twenty differ, as the stemmers' releases do, and does not
compare phrases and prefixes, which only Lucene matches against stems.
"""


def _median(one: dict[str, Any], name: str, side: str) -> float | None:
    samples = one["figures"].get(name, {}).get(side)
    return float(statistics.median(samples)) if samples else None


def _cell(one: dict[str, Any], name: str, side: str) -> str:
    value, baseline = _median(one, name, side), _median(one, name, LUCENE)
    if value is None:
        return "-"
    text = (NUMBER if side == "matches" else ROWS[name][1])(value)
    return text + (" (%s)" % NUMBER(value / baseline) if baseline and side in (EIR, OTHER) else "")


def _table(variants: list[dict[str, Any]]) -> str:
    columns = [("Matches", variants[0], "matches"), ("Lucene", variants[0], LUCENE)]
    for one in variants:
        title = VARIANTS[one["variant"]]
        columns.append((title, one, EIR))
        if one["other"]:
            columns.append(("%s, %s" % (title, one["other"]), one, OTHER))
    lines = [["", *(title for title, _, _ in columns)], ["---"] * (1 + len(columns))]
    lines += [[label, *(_cell(one, name, side) for _, one, side in columns)]
              for name, (label, _) in ROWS.items()
              if any(name in one["figures"] for one in variants)]
    return page.table_of(lines)


def _place(one: dict[str, Any]) -> tuple[int, str, int]:
    return [*CORPORA, one["corpus"]].index(one["corpus"]), one["corpus"], one["documents"]


def section(measured: Measured) -> str:
    if not measured:
        return ""
    parts = ["## Text search and facets", *page.paragraphs(TEXT, {"runs": page.runs(measured)})]
    ordered = sorted(measured.values(),
                     key=lambda one: (_place(one), list(VARIANTS).index(one["variant"])))
    for (_, corpus, count), group in itertools.groupby(ordered, _place):
        variants = list(group)
        credit = CORPORA[corpus].credit if corpus in CORPORA else "`%s`" % corpus
        parts += page.paragraphs("{count:,} documents from {paragraphs:,} paragraphs of {credit}:",
                                 {**variants[0], "count": count, "credit": credit})
        parts.append(_table(variants))
    return "\n" + "\n\n".join(parts) + "\n"
