#!/usr/bin/python3
"""Compares the table of events with the calls that emit them.

The compiler checks the arguments of a printf, but not whether a call sets the fields that the
sentence of its event names. This does, and it finds rows that nothing uses.
"""
import pathlib
import re
import sys
from typing import Dict, Iterator, List, Set

TABLE = "src/base/event_table.def"
# The file that lists the event names of released versions, on which users' scripts rely.
RELEASED_KINDS = "tests/data/released/events/kinds.txt"
STRING = r'"(?:[^"\\]|\\.)*"'
# Maps placeholders in event texts to the fields that they print, where the names differ. The plural
# ending {s} needs no field.
FIELD_OF = {"id": "node", "address": "node", "Role": "node"}


def fields_by_kind(table: str) -> Dict[str, Set[str]]:
    rows = re.split(r"^EVENT\((EVENT_\w+),", re.sub(r"/\*.*?\*/", "", table, flags=re.S),
                    flags=re.M)
    return {kind: {FIELD_OF.get(word, word) for word in re.findall(r"\{(\w+)\}", rest)} - {"s"}
            for kind, rest in zip(rows[1::2], rows[2::2])}


def calls(code: str) -> Iterator[str]:
    """The arguments of each cluster_emit(), repl_emit() and node_emit()."""
    for match in re.finditer(r"\b(?:cluster|repl|node)_emit\(([^;]*)\);", code):
        yield " ".join(match.group(1).split())


def check(table: str, sources: Dict[str, str]) -> List[str]:
    needed = fields_by_kind(table)
    unused = set(needed)
    problems = []
    for path, text in sorted(sources.items()):
        code = re.sub(r"/\*.*?\*/|" + STRING, "", text, flags=re.S)
        unused -= set(re.findall(r"\bEVENT_\w+", code))
        for call in calls(code):
            given = set(re.findall(r"\.(\w+) =", call))
            for kind in re.findall(r"\bEVENT_\w+", call):
                problems += ["%s: %s is emitted without .%s" % (path, kind, field)
                             for field in sorted(needed.get(kind, set()) - given)]
    return problems + ["%s: nothing emits %s" % (TABLE, kind) for kind in sorted(unused)]


def check_itself() -> None:
    table = 'EVENT(EVENT_A, NOTICE, "{Role} {count} time{s}")\nEVENT(EVENT_B, NOTICE, "B")\n'
    found = check(table, {"a.c": 'node_emit(node, EVENT_A, .count = 1); /* EVENT_B */'})
    assert found == ["a.c: EVENT_A is emitted without .node", TABLE + ": nothing emits EVENT_B"]


def main() -> int:
    check_itself()
    root = pathlib.Path(sys.argv[1]) if len(sys.argv) > 1 else pathlib.Path(__file__).parents[2]
    table = (root / TABLE).read_text(encoding="utf-8")
    sources = {str(path.relative_to(root)): path.read_text(encoding="utf-8")
               for path in root.glob("src/**/*.c")}
    problems = check(table, sources)
    for kind in (root / RELEASED_KINDS).read_text(encoding="utf-8").split():
        name = "EVENT_" + kind.upper().replace("-", "_")
        if not re.search(r"^EVENT\(%s, (NOTICE|WARNING)" % name, table, re.M):
            problems.append("%s: CLUSTER EVENTS no longer shows the kind %s" % (TABLE, kind))
    print("\n".join(problems + ["%d events, %d problems" % (len(fields_by_kind(table)),
                                                            len(problems))]))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
