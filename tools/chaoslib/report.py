"""The result of a run: as data, which --json prints, and as text."""
import collections
from collections.abc import Iterator
from typing import Any

from .checker import KINDS, find_anomalies, find_outages
from .history import ACKNOWLEDGED, UNKNOWN, Episode, History, tag_of

FINDINGS_SHOWN = 20


def episode_at(history: History, time: float) -> Episode | None:
    """Returns the episode of the fault that was under way at `time`. Returns None between two
    faults, and during the last audit, whose findings may be of any age."""
    return next((one for one in history.episodes if one.start <= time <= one.end), None)


def findings_of(history: History) -> list[dict[str, Any]]:
    """One finding for each kind of anomaly and fault, with its first example."""
    findings: dict[tuple[str, int], dict[str, Any]] = {}
    for anomaly in find_anomalies(history):
        episode = episode_at(history, anomaly.time) or Episode(0, "none", [], 0, 0)
        findings.setdefault((anomaly.kind, episode.number), {
            "kind": anomaly.kind, "count": 0, "time": round(anomaly.time, 3),
            "example": anomaly.text, "fault_number": episode.number, "fault": episode.kind,
            "steps": episode.steps})["count"] += 1
    return list(findings.values())


def synchronous_counts(histories: list[History]) -> dict[str, int]:
    if not any(history.copies for history in histories):
        return {}
    registers = [write for history in histories for write in history.register_writes]
    errors = collections.Counter(write.error for history in histories
                                 for write in history.writes + history.register_writes)
    return {"register_writes": sum(write.outcome == ACKNOWLEDGED for write in registers),
            "register_reads": sum(len(history.register_reads) for history in histories),
            "noreplicas_errors": errors["NOREPLICAS"], "unconfirmed_errors": errors["UNCONFIRMED"]}


def summarize(histories: list[History]) -> dict[str, Any]:
    findings = [finding for history in histories for finding in findings_of(history)]
    counts = {kind.name: sum(row["count"] for row in findings if row["kind"] == kind.name)
              for kind in KINDS}
    runs = collections.Counter(one.kind for history in histories for one in history.episodes)
    outages: dict[str, list[float]] = collections.defaultdict(list)
    for history in histories:
        for outage in find_outages(history):
            # Find the fault by the middle of the outage, not its start: a write may have begun just
            # before the fault that delayed it.
            episode = episode_at(history, (outage.start + outage.end) / 2)
            outages[episode.kind if episode else "none"].append(outage.end - outage.start)
    writes = [write for history in histories for write in history.writes if tag_of(write.key)]
    queries = sum(len(history.queries) for history in histories)
    nearest = sum(len(history.nearest) for history in histories)
    return {
        "passed": not any(counts[kind.name] for kind in KINDS if kind.is_violation),
        "operations": {
            "acknowledged_writes": sum(write.outcome == ACKNOWLEDGED for write in writes),
            "confirmed_writes": sum(write.is_confirmed for write in writes),
            "unanswered_writes": sum(write.outcome == UNKNOWN for write in writes),
            **collections.Counter(write.route + "_writes" for write in writes
                                  if write.route and write.outcome == ACKNOWLEDGED),
            "masterdown_errors": sum(write.error == "MASTERDOWN" for write in writes),
            "reads": sum(len(history.reads) for history in histories),
            **({"query_results": queries, "knn_results": nearest} if queries else {}),
            **synchronous_counts(histories)},
        "anomalies": counts,
        "seconds_without_service": round(sum(sum(row) for row in outages.values()), 2),
        "faults": {name: {"runs": runs[name],
                          "seconds_without_service": round(sum(outages[name]), 2),
                          "longest_seconds": round(max(outages[name], default=0), 2)}
                   for name in sorted({*runs, *outages})},
        "findings": findings}


def text_of(result: dict[str, Any]) -> Iterator[str]:
    yield "%-16s %5s %22s %12s" % ("fault", "runs", "time without service", "longest")
    for name, row in result["faults"].items():
        yield "%-16s %5d %20.2f s %10.2f s" % (name, row["runs"], row["seconds_without_service"],
                                               row["longest_seconds"])
    yield ""
    for name, count in (*result["operations"].items(), *result["anomalies"].items()):
        yield "%-24s %9d" % (name.replace("_", " "), count)
    yield "%-24s %9.2f s" % ("time without service", result["seconds_without_service"])
    violations = {kind.name for kind in KINDS if kind.is_violation}
    findings = [row for row in result["findings"] if row["kind"] in violations]
    for row in findings[:FINDINGS_SHOWN]:
        when = "with fault #%d, %s (%s)" % (row["fault_number"], row["fault"],
                                            "; ".join(row["steps"]))
        yield "\n%s: %d, %s\n  at %.3f s: %s" % (
            row["kind"].replace("_", " "), row["count"],
            when if row["fault_number"] else "found between faults or by the last audit",
            row["time"], row["example"])
    if len(findings) > FINDINGS_SHOWN:
        yield "\n%d more findings; --json lists all." % (len(findings) - FINDINGS_SHOWN)
    if result["kept_in"]:
        yield "\nLogs and history are in " + result["kept_in"]
    yield "\nThe cluster was in %s mode." % result["mode"]
    yield "\n%s (seed %d)" % ("PASSED" if result["passed"] else "FAILED", result["seed"])
