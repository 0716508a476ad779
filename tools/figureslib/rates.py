"""Measures requests per second and their latency. As in a typical user's benchmark, no process is
pinned to a CPU core."""
import contextlib
import csv
import itertools
from collections.abc import Iterator
from typing import Any, NamedTuple

import eirtest
from eirtest import Server

from .servers import SIDES, Figure, Figures, benchmark, cluster, output_of, server
from .sizes import Sizes

CLIENTS = 1, 4, 50
KEYS = 100_000
DATA = "-r", KEYS, "-d", 64
PIPELINE = 64


class Load(NamedTuple):
    command: str
    clients: int
    has_aof: bool = False
    has_replica: bool = False
    pipeline: int = 1

    @property
    def name(self) -> str:
        return "%s%s%s-c%d-p%d" % ("aof-" * self.has_aof, "replica-" * self.has_replica,
                                   self.command, self.clients, self.pipeline)

    @property
    def label(self) -> str:
        copies = " and ".join(["an AOF"] * self.has_aof + ["a replica"] * self.has_replica)
        return "%s%s, %d client%s%s" % (
            self.command.upper(), copies and " with " + copies, self.clients,
            "s" * (self.clients > 1), ", pipelines of %d" % self.pipeline * (self.pipeline > 1))


LOADS = [
    *(Load(command, clients) for command in ("get", "set") for clients in CLIENTS),
    *(Load("set", clients, *copies) for copies in ((True, False), (False, True), (True, True))
      for clients in CLIENTS),
    *(Load(command, 50, pipeline=PIPELINE) for command in ("get", "set")),
]


@contextlib.contextmanager
def _primary(side: str, has_aof: bool, has_replica: bool) -> Iterator[Server]:
    options: dict[str, Any] = {"appendonly": "yes" if has_aof else "no",
                               "auto_aof_rewrite_percentage": 0}
    with contextlib.ExitStack() as stack:
        node = (stack.enter_context(cluster(side, 1, 2, **options)).primary_of(0) if has_replica
                else stack.enter_context(server(side, **options)))
        # Create nearly all keys beforehand, so that the first round of measurement does the same
        # work as the last.
        benchmark("-p", node.port, "-t", "set", *DATA, "-P", PIPELINE, "-n", 4 * KEYS)
        yield node


def _round(node: Server, load: Load, sizes: Sizes) -> tuple[float, float]:
    """Runs the benchmark once. Returns requests per second, and the p99 latency in seconds."""
    tool = eirtest.eir_benchmark() if load.pipeline > 1 else eirtest.peer("valkey-benchmark")
    # Scale the number of requests so that all rounds take about equally long: pipelining raises the
    # rate, and a single client lowers it.
    count = sizes.rate_requests * min(load.pipeline, 32) // (3 if load.clients == 1 else 1)
    said = output_of(tool, "-p", node.port, "-t", load.command, "-c", load.clients,
                     "-P", load.pipeline, "-n", count, *DATA, "--csv")
    row, = csv.DictReader(line for line in said.splitlines() if line.startswith('"'))
    return float(row["rps"]), float(row["p99_latency_ms"]) / 1000


def _compare(nodes: dict[str, Server], load: Load, sizes: Sizes) -> Figures:
    rounds: dict[str, list[tuple[float, float]]] = {side: [] for side in SIDES}
    for number in range(sizes.rate_rounds):
        for side in SIDES[::-1] if number % 2 else SIDES:
            rounds[side].append(_round(nodes[side], load, sizes))
    for side in SIDES:
        yield Figure("rate-" + load.name, side, [rate for rate, _ in rounds[side]])
        yield Figure("p99-" + load.name, side, [p99 for _, p99 in rounds[side]])


def rates(sizes: Sizes) -> Figures:
    if not eirtest.peer("valkey-benchmark"):
        raise RuntimeError("there is no valkey-benchmark beside valkey-server")
    for copies, loads in itertools.groupby(LOADS, lambda load: (load.has_aof, load.has_replica)):
        with contextlib.ExitStack() as stack:
            nodes = {side: stack.enter_context(_primary(side, *copies)) for side in SIDES}
            for load in loads:
                yield from _compare(nodes, load, sizes)
