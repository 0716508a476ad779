"""Synchronous writes on one shard of three nodes with cluster-sync-copies 2.

Valkey gets SET and WAIT for both replicas in one packet, which spares it a round trip."""
from typing import Any

import voters
from eirtest import Server

from .servers import EIR, SIDES, VALKEY, Figure, Figures, benchmark, cluster
from .sizes import Sizes

SET = ["SET", "key:__rand_int__", "__data__"]
WRITE = {EIR: ["--sync", *SET], VALKEY: [*SET, ";", "WAIT", "2", "0"]}
COMMANDS_PER_WRITE = {EIR: 1, VALKEY: 2}


def _alternate(primaries: dict[str, Server], clients: int, rounds: int) -> dict[str, list[Any]]:
    runs: dict[str, list[Any]] = {side: [] for side in SIDES}
    for side in SIDES * rounds:
        runs[side].append(benchmark("-p", primaries[side].port, "-r", 100000, "-c", clients,
                                    "--duration", 1, *WRITE[side])["tests"][0])
    # The comparison is fair only if both replicas are in Eir's in-sync set. Otherwise Eir has
    # waited for one replica, and Valkey for two.
    assert voters.info(primaries[EIR])["eir_in_sync_copies"] == "3", "a replica fell out of sync"
    return runs


def speed(sizes: Sizes) -> Figures:
    with cluster(EIR, 1, 3, cluster_sync_copies=2) as ours, cluster(VALKEY, 1, 3) as theirs:
        primaries = {EIR: ours.primary_of(0), VALKEY: theirs.primary_of(0)}
        for side, runs in _alternate(primaries, 50, sizes.rounds).items():
            yield Figure("sync-rate", side,
                         [run["requests_per_second"] / COMMANDS_PER_WRITE[side] for run in runs])
        for side, runs in _alternate(primaries, 1, sizes.rounds).items():
            yield Figure("sync-latency", side, [run["p50_ms"] / 1000 for run in runs])
