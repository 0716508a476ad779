"""Benchmarks of synchronous commands, on one shard of three nodes with cluster-sync-copies 2.

Valkey gets SET and WAIT for both replicas in one packet, which spares it a round trip."""
import argparse
import contextlib
import csv
import random
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import eirtest
import voters
from eirtest import Cluster, Server, wait_until

from .failovers import GIVE_UP_S, NODE_TIMEOUT_MS, Figure, a_primary, settle, the_leader

ROUND_SECONDS = 2
SET = ["SET", "key:__rand_int__", "__data__"]


class Writes(NamedTuple):
    """What eir-benchmark sends for one write."""
    words: list[str]
    command_count: int


WRITES = {"eir": Writes(["--sync", *SET], 1), "valkey": Writes([*SET, ";", "WAIT", "2", "0"], 2)}


def progress(text: str) -> None:
    print("\r\033[K" + text, end="", file=sys.stderr, flush=True)


@contextlib.contextmanager
def started(**options: Any) -> Iterator[Cluster]:
    cluster = Cluster(1, 2, node_timeout_ms=NODE_TIMEOUT_MS, loglevel="notice",
                      repl_diskless_sync_delay=0, **options)
    try:
        yield cluster.start()
    finally:
        cluster.cleanup()


def wait_in_sync(cluster: Cluster) -> None:
    settle(cluster)
    wait_until(lambda: voters.info(cluster.primary_of(0))["eir_in_sync_copies"] == "3", 30,
               "all nodes are in sync")


# --- Rate and latency ---


def run_benchmark(primary: Server, writes: Writes, clients: int) -> dict[str, str]:
    done = subprocess.run([eirtest.eir_benchmark(), "-p", str(primary.port), "--csv", "-r",
                           "100000", "-c", str(clients), "--duration", str(ROUND_SECONDS),
                           *writes.words], check=True, stdout=subprocess.PIPE, text=True)
    return next(csv.DictReader(done.stdout.splitlines()))


def rate(primary: Server, writes: Writes) -> float:
    return float(run_benchmark(primary, writes, 50)["rps"]) / writes.command_count


def latency_us(primary: Server, writes: Writes) -> float:
    return 1000 * float(run_benchmark(primary, writes, 1)["p50_latency_ms"])


def compare(primaries: dict[str, Server], measure: Callable[[Server, Writes], float],
            rounds: int) -> Figure:
    """The servers take turns, and the ratio is the median of those of the rounds."""
    values: dict[str, list[float]] = {name: [] for name in primaries}
    for index in range(rounds):
        for name, primary in primaries.items():
            progress("%s of %s, round %d of %d" % (measure.__name__, name, index + 1, rounds))
            values[name].append(measure(primary, WRITES[name]))
    figure: Figure = {name: round(statistics.median(row)) for name, row in values.items()}
    if "valkey" in values:
        ratios = [ours / theirs for ours, theirs in zip(values["eir"], values["valkey"])]
        figure.update(ratio=round(statistics.median(ratios), 2), lowest=round(min(ratios), 2),
                      highest=round(max(ratios), 2))
    return figure


def figure_speed(arguments: argparse.Namespace) -> Figure:
    with contextlib.ExitStack() as stack:
        ours = stack.enter_context(started(cluster_sync_copies=2))
        wait_in_sync(ours)
        primaries = {"eir": ours.primary_of(0)}
        if valkey := eirtest.peer("valkey-server"):
            theirs = stack.enter_context(started(form="commands", programs=[valkey]))
            primaries["valkey"] = theirs.primary_of(0)
            eirtest.wait_replicated(primaries["valkey"], 2)
        rounds = arguments.rounds or 9
        figure: Figure = {
            "SETs a second, 50 clients": compare(primaries, rate, rounds),
            "median latency of one client, us": compare(primaries, latency_us, rounds)}
        # With a replica out of the set, Eir would have waited for one and Valkey for two.
        figure["in-sync copies at the end"] = int(
            voters.info(primaries["eir"])["eir_in_sync_copies"])
    return figure


# --- Kills ---


def a_replica(cluster: Cluster) -> list[Server]:
    """One that does not lead."""
    leader = voters.leader_of(cluster)
    return [node for node in cluster.replicas_of(cluster.primary_of(0)) if node is not leader]


def the_leading_replica(cluster: Cluster) -> list[Server]:
    a_primary(cluster)
    return [voters.leader_of(cluster)]


def time_kill(cluster: Cluster, victim: Server) -> float:
    """Milliseconds until a SET that was sent after the kill is acknowledged. The other nodes are
    asked every millisecond."""
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(node.client(timeout=GIVE_UP_S))
                   for node in cluster.nodes if node is not victim]
        for client in clients:
            client.call("CLIENT", "SYNC", "ON")
        time.sleep(random.random() / 3)  # anywhere between two heartbeats
        start = time.monotonic()
        victim.signal(signal.SIGKILL)
        while not any(client.ask("SET", "key", "x") == "OK" for client in clients):
            if time.monotonic() - start > GIVE_UP_S:
                sys.exit("no write was acknowledged for %d s after a kill" % GIVE_UP_S)
            time.sleep(0.001)
        seconds = time.monotonic() - start
    return 1000 * seconds


def measure_kills(choose: Callable[[Cluster], list[Server]], rounds: int) -> Figure:
    values: list[float] = []
    while len(values) < rounds:
        with started(cluster_sync_copies=2) as cluster:
            wait_in_sync(cluster)
            victim = random.choice(choose(cluster))
            wait_in_sync(cluster)
            values.append(round(time_kill(cluster, victim), 1))
        progress("%s, round %d: %d ms" % (choose.__name__, len(values), values[-1]))
    return {"unit": "ms", "rounds": rounds, "median": round(statistics.median(values), 1),
            "worst": max(values), "best": min(values)}


def figure_kills(arguments: argparse.Namespace) -> Figure:
    victims = {"the primary": a_primary, "the primary, which leads": the_leader,
               "a replica": a_replica, "a replica that leads": the_leading_replica}
    return {name: measure_kills(choose, arguments.rounds or 10) for name, choose in victims.items()}


SYNCHRONOUS_FIGURES = {"synchronous": figure_speed, "synchronous-kill": figure_kills}
