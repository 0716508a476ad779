"""The benchmark of scaling: three shards of two nodes become four, by one command."""
from __future__ import annotations

import argparse
import binascii
import statistics
import time
from typing import Any

import eirtest
from eirtest import SLOT_COUNT, Cluster, Server
from planner import wait_plan
from slot_moves import jobs

from .migration import VALUE, Figure, progress
from .programs import wait_all_voters

SHARDS = 3
BATCH = 5000
REST_SECONDS = 5  # for lazy freeing and shrinking tables; a late move would show, too


def fill(cluster: Cluster, count: int) -> None:
    for node in cluster.primaries():
        with node.client(timeout=60.0) as client:
            owned = eirtest.owned_slots(client)
            for at in range(0, count, SHARDS * BATCH):
                names = (b"key:%d" % number
                         for number in range(at, min(at + SHARDS * BATCH, count)))
                client.pipeline([("SET", name, VALUE) for name in names
                                 if binascii.crc_hqx(name, 0) % SLOT_COUNT in owned])
        eirtest.wait_replicated(node)


def exported_slots(node: Server) -> int:
    """Counts a slot as often as it was moved."""
    ranges = [word.split("-") for job in jobs(node)
              if (job["operation"], job["state"]) == ("EXPORT", "success")
              for word in job["slot_ranges"].split()]
    return sum(int(ends[-1]) - int(ends[0]) + 1 for ends in ranges)


def memory_spread(cluster: Cluster, field: str) -> float:
    """From the smallest to the largest primary, in percent of the mean."""
    sizes = [int(node.client().info("memory")[field]) for node in cluster.primaries()]
    return round(100 * (max(sizes) - min(sizes)) / statistics.mean(sizes), 1)


def grow(cluster: Cluster, count: int) -> Figure:
    cluster.start()
    for _ in range(2):
        cluster.nodes.append(Server(**cluster.options))
        cluster.nodes[-1].start()
    first = cluster.nodes[0]
    wait_plan(first, spares=2)
    wait_all_voters(cluster)
    fill(cluster, count)
    start = time.monotonic()
    first.call("CLUSTER", "SCALE", "SHARDS", SHARDS + 1)
    wait_plan(first, 600, state="ok", shards=SHARDS + 1)
    seconds = time.monotonic() - start
    time.sleep(REST_SECONDS)
    cluster.shards += 1
    cluster.wait_ok()
    assert sum(node.call("DBSIZE") for node in cluster.primaries()) == count
    least = SLOT_COUNT // (SHARDS + 1)
    return {"seconds until the fourth shard has its share": round(seconds, 2),
            "slots moved, of the least needed":
                round(sum(map(exported_slots, cluster.nodes)) / least, 3),
            "spread of used_memory at rest, %": memory_spread(cluster, "used_memory"),
            "spread of used_memory_dataset, %": memory_spread(cluster, "used_memory_dataset")}


def figure_scale(arguments: argparse.Namespace) -> Figure:
    count = (arguments.keys or 1000000) * (SHARDS if arguments.per_shard else 1)
    rounds: list[Figure] = []
    for index in range(arguments.rounds or 3):
        progress("round %d" % (index + 1))
        cluster = Cluster(shards=SHARDS, node_timeout_ms=15000, loglevel="notice")
        try:
            rounds.append(grow(cluster, count))
        finally:
            cluster.cleanup()
    result: dict[str, Any] = {"keys in the cluster": count}
    for name in rounds[0]:
        values = [one[name] for one in rounds]
        result[name] = {"median": statistics.median(values), "worst": max(values)}
    return result


SCALE_FIGURES = {"scale": figure_scale}
