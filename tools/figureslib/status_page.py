"""CPU time of the event loop's thread with the status page open and closed, at 6 and 100 nodes.

Short periods alternate, since the cluster's own traffic and the machine's speed drift. The first
request of a period is not counted: after a longer rest it would ask all nodes at once."""
import argparse
import pathlib
import statistics
import time
from typing import Any

import eirtest
import pages

PERIOD_S = 4
SETTLE_S = 10


def _loop_ns(node: Any) -> int:
    pid = node.process.pid
    return int(pathlib.Path("/proc/%d/task/%d/schedstat" % (pid, pid)).read_text().split()[0])


def _second(node: Any, is_open: bool) -> None:
    if is_open:
        pages.status(node)
    time.sleep(1)


def _us_a_second(node: Any, is_open: bool) -> float:
    _second(node, is_open)
    before, began = _loop_ns(node), time.monotonic()
    for _ in range(PERIOD_S):
        _second(node, is_open)
    return (_loop_ns(node) - before) / 1000 / (time.monotonic() - began)


def _measure(count: int, rounds: int) -> dict[str, Any]:
    cluster = eirtest.Cluster(count // 2, 1, node_timeout_ms=60000, loglevel="notice",
                              cluster_silence_timeout=20000, cluster_rebalance="yes")
    try:
        pages.give_pages(cluster.nodes)
        cluster.start(300)
        time.sleep(SETTLE_S)
        # A voter's heartbeats would only add noise.
        node = next(node for node in cluster.nodes
                    if count < 8 or not pages.status(node)["nodes"][0]["voter"])
        pairs = [(_us_a_second(node, False), _us_a_second(node, True)) for _ in range(rounds)]
        reported = sum(found["stats"] is not None for found in pages.status(node)["nodes"])
    finally:
        cluster.cleanup()
    added = [opened - closed for closed, opened in pairs]
    return {"closed": round(statistics.median(closed for closed, _ in pairs)),
            "added when open": round(statistics.median(added)),
            "quartiles": [round(value) for value in statistics.quantiles(added)[::2]],
            "nodes with figures": reported}


def figure_status_page(arguments: argparse.Namespace) -> dict[str, Any]:
    return {"%d nodes, us a second" % count: _measure(count, max(arguments.rounds or 15, 2))
            for count in (6, 100)}
