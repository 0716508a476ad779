"""Benchmarks of failover in clusters that formed themselves, at default options: one shard of three
nodes and three shards of two, with and without the loss of the consensus leader."""
import argparse
import contextlib
import itertools
import random
import signal
import statistics
import sys
import time
from typing import Any, Callable, ContextManager, Iterator, Optional

import eirtest
import outages
import voters
from eirtest import Cluster, Server, wait_until

from .programs import builds, wait_all_voters

SHAPES = ((1, 3), (3, 2))  # shards, and nodes of each
NODE_TIMEOUT_MS = 15000
GIVE_UP_S = 25  # beyond the node timeout, and an election after it

Fault = Callable[[Server], ContextManager[None]]
Choice = Callable[[Cluster], list[Server]]
Figure = dict[str, Any]


@contextlib.contextmanager
def killed(node: Server) -> Iterator[None]:
    node.signal(signal.SIGKILL)
    yield


def has_consensus(cluster: Cluster) -> bool:
    return "eir_consensus" in voters.info(cluster.nodes[0])


def settle(cluster: Cluster) -> None:
    """Waits until every node could fail, and be replaced as fast as the cluster can do it."""
    cluster.wait_ok()
    wait_until(lambda: len(cluster.primaries()) == cluster.shards)
    if has_consensus(cluster):
        wait_all_voters(cluster)
    for primary in cluster.primaries():
        eirtest.wait_replicated(primary, cluster.replicas)
        if has_consensus(cluster) or cluster.shards >= 3:
            wait_until(lambda: outages.has_short_lease(primary), 30, "the replicas are current")


def a_primary(cluster: Cluster) -> list[Server]:
    """One that does not lead."""
    while True:
        leader = voters.leader_of(cluster) if has_consensus(cluster) else None
        if others := [node for node in cluster.primaries() if node is not leader]:
            return [random.choice(others)]
        voters.promote(cluster, cluster.replicas_of(leader)[0])
        settle(cluster)


def the_leader(cluster: Cluster) -> list[Server]:
    """It becomes a primary first, if it is none."""
    while not voters.is_primary(leader := voters.leader_of(cluster)):
        voters.promote(cluster, leader)
        settle(cluster)
    return [leader]


def all_primaries(cluster: Cluster) -> list[Server]:
    return list(cluster.primaries())


def time_once(cluster: Cluster, fault: Fault, victims: list[Server]) -> Optional[float]:
    """Milliseconds from the fault until each victim's shard has accepted a write; None if one never
    does. A cut counts from when its rule is in place. Replicas are asked every millisecond."""
    with contextlib.ExitStack() as stack:
        waiting = {eirtest.key_in_slot(min(eirtest.owned_slots(victim.client()))):
                   [stack.enter_context(node.client()) for node in cluster.replicas_of(victim)]
                   for victim in victims}
        time.sleep(random.random() / 3)  # anywhere between two heartbeats
        start = time.monotonic()
        for victim in victims:
            stack.enter_context(fault(victim))
        if fault is outages.cut:
            start = time.monotonic()
        while time.monotonic() - start < GIVE_UP_S:
            waiting = {key: clients for key, clients in waiting.items()
                       if not any(client.ask("SET", key, "x") == "OK" for client in clients)}
            if not waiting:
                return 1000 * (time.monotonic() - start)
            time.sleep(0.001)
    return None


@contextlib.contextmanager
def formed(program: str, shape: tuple[int, int], fault: Fault,
           options: dict[str, Any]) -> Iterator[Cluster]:
    cluster = Cluster(shape[0], shape[1] - 1, programs=[program], node_timeout_ms=NODE_TIMEOUT_MS,
                      loglevel="notice", repl_diskless_sync_delay=0, **options)
    if fault is outages.cut:
        outages.wire(cluster)
    try:
        eirtest.fill_slots(cluster.start(), "x" * 100, eirtest.keys_of_slots(range(0, 16384, 8)))
        yield cluster
    finally:
        cluster.cleanup()


def measure(program: str, shape: tuple[int, int], fault: Fault, choose: Choice,
            rounds: int) -> Figure | str:
    """Each round has a new cluster: after a failover, the leader waits a minute before the
    votes follow the new roles."""
    needs_replicas = choose is all_primaries and program == eirtest.eir_server()
    options = {"cluster_voter_preference": "replicas"} if needs_replicas else {}
    values: list[float] = []
    while len(values) < rounds:
        with formed(program, shape, fault, options) as cluster:
            if choose is the_leader and not has_consensus(cluster):
                return "has no leader"
            settle(cluster)
            took = time_once(cluster, fault, choose(cluster))
        if took is None:
            return "no write for %d s in round %d" % (GIVE_UP_S, len(values) + 1)
        values.append(round(took, 1))
        print("\r\033[K%dx%d, round %d: %d ms" % (*shape, len(values), took), end="",
              file=sys.stderr, flush=True)
    return {"unit": "ms", "rounds": rounds, "median": round(statistics.median(values), 1),
            "worst": max(values), "best": min(values)}


def figure_of(fault: Fault, rounds: int) -> Callable[[argparse.Namespace], Figure]:
    def figure(arguments: argparse.Namespace) -> Figure:
        if fault is outages.cut and not outages.enter_own_network():
            sys.exit("this benchmark needs nft, ip and permission to create a network namespace")
        victims = {"a primary": a_primary, "the leading primary": the_leader}
        return {"%dx%d, %s, %s" % (*shape, victim, name):
                measure(program, shape, fault, victims[victim], arguments.rounds or rounds)
                for shape, victim, (name, program)
                in itertools.product(SHAPES, victims, builds().items())}
    return figure


def figure_all_primaries(arguments: argparse.Namespace) -> Figure:
    return {"3x2, " + name: measure(program, (3, 2), killed, all_primaries, arguments.rounds or 20)
            for name, program in builds().items()}


FAILOVER_FIGURES = {"shapes-kill": figure_of(killed, 20), "shapes-cut": figure_of(outages.cut, 10),
                    "shapes-frozen": figure_of(outages.stopped, 10),
                    "all-primaries": figure_all_primaries}
