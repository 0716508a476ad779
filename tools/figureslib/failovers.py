"""Measures the time from the loss of a primary until a replica accepts a write.

Each measurement gets a new cluster, because after a failover Eir's leader waits a minute before it
adapts the set of voters to the new roles. Each of Valkey's failovers takes a node timeout, so the
clusters run in parallel."""
import contextlib
import itertools
import random
import signal
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import eirtest
import outages
import voters
from eirtest import Cluster, Server, wait_until

from .servers import EIR, SIDES, VALKEY, Figure, Figures, join_by_valkey_cli, unstarted_cluster
from .sizes import Sizes

FAULTS = {"crash": signal.SIGKILL, "silence": signal.SIGSTOP}
SHORT_TIMEOUT_MS = 2000  # Eir's default for cluster-silence-timeout
# The longest wait for a failover. It allows for the node timeout, and for a second election if the
# first fails.
GIVE_UP_S = 60
CLUSTERS_MAX = 5  # how many clusters run at the same time
# Several clusters are measured at once. Their faults come this many seconds apart, so that their
# elections do not overlap.
APART_S = 0.4


class Shard(NamedTuple):
    primary: Server
    replicas: list[Server]
    key: str


def ready_shard(side: str, cluster: Cluster, primary: Server) -> Shard:
    """Writes to the shard, and waits until its replicas are up to date, so that nothing delays a
    failover."""
    key = eirtest.key_in_slot(min(eirtest.owned_slots(primary.client())))
    wait_until(lambda: primary.call("SET", key, "before"), what="the primary accepts a write")
    eirtest.wait_replicated(primary, cluster.replicas)
    if side == EIR:
        wait_until(lambda: outages.has_short_lease(primary), what="the replicas are current")
    return Shard(primary, cluster.replicas_of(primary), key)


def time_failover(shard: Shard, fault: str) -> float:
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(node.client()) for node in shard.replicas]
        start = time.monotonic()
        shard.primary.signal(FAULTS[fault])
        while not any(client.ask("SET", shard.key, "after") == "OK" for client in clients):
            waited = time.monotonic() - start
            assert waited < GIVE_UP_S, "no write for %d s after a %s" % (GIVE_UP_S, fault)
            time.sleep(max(0.001, waited / 500))
        seconds = time.monotonic() - start
    shard.primary.kill()
    return seconds


def a_primary(side: str, cluster: Cluster) -> Server:
    """Returns a primary that has a replica, and is not the consensus leader."""
    while True:
        leader = voters.leader_of(cluster) if side == EIR else None
        for node in cluster.primaries():
            if node is not leader and cluster.replicas_of(node):
                return node
        voters.promote(cluster, cluster.replicas_of(leader)[0])


def the_leader(side: str, cluster: Cluster) -> Server:
    """Returns the consensus leader. If the leader is a replica, it is first promoted to the primary
    of its shard."""
    assert side == EIR
    leader: Server
    while not voters.is_primary(leader := voters.leader_of(cluster)):
        voters.promote(cluster, leader)
    return leader


class Case(NamedTuple):
    side: str
    fault: str
    node_timeout_ms: int
    shape: tuple[int, int] = (3, 2)  # the number of shards, and of nodes per shard
    choose: Callable[[str, Cluster], Server] = a_primary


def _prepare(case: Case, cluster: Cluster) -> Shard:
    if case.side == VALKEY:
        join_by_valkey_cli(cluster)
    cluster.wait_ok()
    return ready_shard(case.side, cluster, case.choose(case.side, cluster))


def _side_by_side(case: Case, count: int) -> list[float]:
    def fail(index: int, shard: Shard) -> float:
        # Stagger the faults. The random part lets each fall at any moment between two heartbeats.
        time.sleep((index + 1 + random.random() / 2) * APART_S)
        return time_failover(shard, case.fault)

    with contextlib.ExitStack() as stack:
        clusters = [stack.enter_context(unstarted_cluster(case.side, *case.shape,
                                                          node_timeout_ms=case.node_timeout_ms))
                    for _ in range(count)]
        for cluster in clusters:
            for node in cluster.nodes:
                node.start(wait=False)
        with ThreadPoolExecutor(count) as pool:
            shards = list(pool.map(_prepare, [case] * count, clusters))
            samples = list(pool.map(fail, range(count), shards))
    return samples


def _measure(name: str, case: Case, rounds: int) -> Figure:
    samples: list[float] = []
    while len(samples) < rounds:
        samples += _side_by_side(case, min(rounds - len(samples), CLUSTERS_MAX))
    return Figure(name, case.side, samples)


def at_defaults(fault: str, sizes: Sizes) -> Figures:
    for side in SIDES:
        yield _measure(fault, Case(side, fault, sizes.node_timeout_ms), sizes.rounds)


def with_short_timeout(sizes: Sizes) -> Figures:
    for fault, side in itertools.product(FAULTS, SIDES):
        yield _measure(fault + "-short-timeout", Case(side, fault, SHORT_TIMEOUT_MS), sizes.rounds)


def shapes_kill(sizes: Sizes) -> Figures:
    victims = {"primary": a_primary, "leader": the_leader}
    for shape, victim in itertools.product(((1, 3), (3, 2)), victims):
        yield _measure("crash-%dx%d-%s" % (*shape, victim),
                       Case(EIR, "crash", sizes.node_timeout_ms, shape, victims[victim]),
                       sizes.rounds)
