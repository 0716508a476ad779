"""Writes the pages of docs/reference/. This file holds only their introductions; the rest comes
from tables in the C source."""
import pathlib
import re
from typing import Iterable, Iterator

from . import info
from .source import BadRow, Sources, named_rows, sections, text, without_comments

NOTE = "*Generated from the source by `ninja -C build-test reference`. Do not edit this page.*"

OPTIONS = """# Options

The options of `eir-server`, without the hidden ones for tests. Give them in a file in the format of
[valkey.conf](../../valkey.conf), or on the command line as `--name value`. A size may have a unit:
`1k` is 1000 bytes and `1kb` is 1024; likewise `m`, `mb`, `g` and `gb`. "CONFIG SET" says whether an
option can change while the server runs. Options that Valkey 9.1 lacks are marked as Eir's own.
"""

COMMANDS = """# Commands

The commands and arguments that Eir has beyond those of Valkey 9.1. `COMMAND DOCS` describes all
commands, and [Compatibility](../compatibility.md) says where Valkey's behave differently.
"""

INFO = """# INFO fields

The fields that Eir has beyond those of Valkey 9.1, by section of INFO. The section Cluster Info is
also the reply of CLUSTER INFO. `line:key` stands for one value in a line such as
`eir_wait_keys:clients=1,requests=7,ms=20`, and capitals for the part of a name that varies. A
*turn* is one iteration of the event loop. Some fields appear only while they apply.
"""

CONSTANTS = """
## Constant fields

These exist for tools that expect Valkey's fields. Their metrics are constant too; do not alert on
them.
"""

WAITS = """
## Wait reasons

A request that may not run yet waits for one of these reasons. In CLIENT LIST, the line of a waiting
client ends in `eir-wait=REASON eir-wait-ms=N`, and `CLIENT LIST FLAGS b` selects those clients.
`eir-wait=commit` appears only there: the command has run, and its reply waits for the AOF. INFO has
a line for each reason that has occurred since the start or CONFIG RESETSTAT.
"""

METRICS = """# Metrics

Everything that `/metrics` serves, by the section of INFO that has the same values, and the alerts
that come with Eir. A metric is in the unit of its name, also where [the field](info.md) is not.
Some appear only while they apply. [Monitoring](../monitoring.md) says how to scrape them.
"""

ALERTS = """
## Alerts

`packaging/monitoring/alerts.yml` has the expressions. Each name leads to what to do.
"""

EVENTS = """# Events

What a node logs about itself and its cluster. Events of the levels `notice` and `warning` are also
kept for [`CLUSTER EVENTS`](commands.md) and [`eir-cli --cluster events`](../monitoring.md#events).
Later releases keep the names of those kinds, but may change a message. A name in braces stands for
a value.
"""

ERRORS = """# Errors

The errors that Eir has beyond Valkey's, and every reason for `CLUSTERDOWN`. Errors about a
command's arguments or preconditions are not listed. `<n>` stands for a number and `<text>` for a
name. [Troubleshooting](../troubleshooting.md) goes by symptom.
"""


def table(headings: list[str], rows: Iterable[Iterable[str]]) -> str:
    lines = [headings, ["---"] * len(headings), *rows]
    return "\n" + "".join("| %s |\n" % " | ".join(cell.replace("|", "\\|") for cell in line)
                          for line in lines)


def quoted(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def syntax(args: str) -> str:
    """Converts the description of a command's arguments (`args` in engine/command.h) to the syntax
    line shown in the reference."""
    args = re.sub(r"<[^>]*>|@-?[\d.]*\d|#\d+|:[a-z-]+", "", args)
    args = re.sub(r"[\w-]+(?=[({])|[\w-]+[:/]", "", args).replace("=", " ")
    args = re.sub(r"\{([^{}]*?)([\w-]+)\.\.\.\}", r"{\1\2 [\2 ...]}", args)
    args = re.sub(r"\[([\w-]+)\.\.\.\]", r"[\1 ...]", args)
    args = re.sub(r"(\{[^{}]*\}|[\w-]+)\+?\.\.\.", r"\1 [\1 ...]", args)
    args = re.sub(r"\[\(([^()]*)\)\]", r"[\1]", args)
    return re.sub(r"[{}]", "", args).replace("|", " | ")


def command_rows(sources: Sources) -> Iterator[tuple[str, dict[str, str]]]:
    """Yields the full name and the table row of each command that Valkey lacks (`is_ours`), or that
    has extra text for the reference (`more`)."""
    for code in sources.values():
        if "struct command " not in code or not re.search(r"\.is_ours = |\.more = ", code):
            continue
        code = without_comments(code)
        rows = list(named_rows(code))
        parents = {row["subcommands"]: text(row["name"]) for _, row in rows if "subcommands" in row}
        for at, row in rows:
            if "is_ours" in row or "more" in row:
                array = re.findall(r"struct command (\w+)(?:\[\])? =", code[:at])[-1]
                yield f"{parents.get(array, '')} {text(row['name'])}".strip().upper(), row


def commands_page(sources: Sources) -> str:
    page, added = COMMANDS, []
    for name, row in sorted(command_rows(sources), key=lambda pair: pair[0]):
        more = text(row.get("more", ""))
        if "is_ours" not in row:
            added.append([f"`{name}`", more])
            continue
        line = f"{name} {syntax(text(row.get('args', '')))}".strip()
        page += f"\n## {name}\n\n`{line}`\n\n" + f"{text(row['summary'])} {more}".strip() + "\n"
    return page + "\n## Added arguments\n" + table(["Command", "Addition"], added)


def field_cells(row: info.Row) -> list[str]:
    if not row.sentence:
        raise BadRow(f"the INFO field {row.fields[0]} needs a sentence: ABOUT() in admin/info.h")
    return [quoted(row.fields), quoted(row.metrics), row.sentence]


def info_page(sources: Sources) -> str:
    page, constants = INFO, []
    headings = ["Field", "Metric", "Meaning"]
    for title, rows in info.rows_by_section(sources).items():
        fields = [row for row in rows if row.fields]
        constants += [field_cells(row) for row in fields if row.is_constant]
        own = [field_cells(row) for row in fields
               if any(name.startswith("eir_") for name in row.fields + row.metrics)]
        own = [cells for at, cells in enumerate(own) if cells not in own[:at]]
        if own:
            page += f"\n## {title}\n" + table(headings, own)
    waits = named_rows(without_comments(sources["src/engine/wait/reasons.c"]))
    reasons = [[quoted([text(row["name"])]), text(row["summary"])] for _, row in waits]
    page += WAITS + table(["Reason", "Meaning"], reasons)
    return page + CONSTANTS + table(headings, constants)


def alert_cells(rule: str) -> list[str]:
    def value(pattern: str) -> str:
        match = re.search(pattern, rule)
        return match[1] if match else ""
    name, anchor = rule.split()[0], value(r"runbook_url: .*#(.*)")
    summary = re.sub(r"\{\{ \$(?:labels\.)?(\w+).*?\}\}", r"`{\1}`", value(r'summary: "(.*)"'))
    return [f"[`{name}`](../troubleshooting.md#{anchor})", value(r"severity: (\w+)"),
            value(r"\bfor: (\w+)"), summary]


def metrics_page(sources: Sources) -> str:
    page = METRICS
    sections_of = info.rows_by_section(sources)
    # A metric whose field is in several sections is listed only under the last. For example, the
    # fields of print_lease() are in both INFO and CLUSTER INFO.
    last = {row.metrics[0]: title for title, rows in sections_of.items() for row in rows
            if row.metrics}
    for title, rows in sections_of.items():
        cells: dict[str, list[str]] = {}
        for row in rows:
            if row.metrics and last[row.metrics[0]] == title:
                cells.setdefault(row.metrics[0],
                                 [quoted(row.metrics), row.type, quoted(row.labels), row.sentence])
        if cells:
            page += f"\n## {title}\n" + table(["Metric", "Type", "Labels", "Meaning"],
                                              cells.values())
    rules = sources["packaging/monitoring/alerts.yml"].split("- alert: ")[1:]
    return page + ALERTS + table(["Alert", "Severity", "After", "Summary"], map(alert_cells, rules))


def events_page(sources: Sources) -> str:
    page = EVENTS
    for heading, _, rows in sections(sources["src/base/event_table.def"], "EVENT"):
        page += f"\n## {heading}\n" + table(["Kind", "Level", "Message"], (
            [quoted([kind.removeprefix("EVENT_").lower().replace("_", "-")]), level.lower(),
             quoted([text(message).replace("{s}", "(s)")])] for kind, level, message in rows))
    return page


def errors_page(sources: Sources) -> str:
    page = ERRORS
    for heading, introduction, rows in sections(sources["src/base/error_table.def"], "ERROR"):
        page += f"\n## {heading}\n" + (f"\n{introduction}\n" if introduction else "")
        page += table(["Message", "Meaning", "What to do"], (
            [quoted([text(message).strip(" ;:,").removeprefix(". ").replace("%u", "<n>")
                     .replace("%s", "<text>")]), text(meaning), text(remedy)]
            for _, message, meaning, remedy in rows))
    return page


def all_pages(sources: Sources, options: str) -> dict[str, str]:
    """Returns the reference pages, by their path from the repository's root. `options` is the
    output of print-options."""
    pages = {"options": OPTIONS + options, "commands": commands_page(sources),
             "info": info_page(sources), "metrics": metrics_page(sources),
             "events": events_page(sources), "errors": errors_page(sources)}
    return {f"docs/reference/{name}.md": page.replace("\n", f"\n\n{NOTE}\n", 1)
            for name, page in pages.items()}


def stale(root: pathlib.Path, files: dict[str, str]) -> list[str]:
    return [path for path, wanted in files.items()
            if not (root / path).exists() or (root / path).read_text("utf-8") != wanted]
