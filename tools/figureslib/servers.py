"""Helpers for all benchmarks: starting Eir and Valkey, alone or as clusters, and the types for
measured results."""
import contextlib
import json
import os
import subprocess
from collections.abc import Iterator
from typing import Any, NamedTuple

import eirtest
from eirtest import Cluster, Server

from .sizes import FULL

EIR, VALKEY = SIDES = ("eir", "valkey")
# By default Valkey waits five seconds for more replicas before a full sync. That delay is turned
# off, since it would only inflate the measured times.
OPTIONS = {"loglevel": "notice", "repl_diskless_sync_delay": 0}


class Figure(NamedTuple):
    """The samples of one measured quantity for one server, from all rounds. Times are in seconds,
    and sizes in bytes."""
    name: str
    side: str
    samples: list[float]


Figures = Iterator[Figure]


def program(side: str) -> str:
    return str(eirtest.eir_server() if side == EIR else eirtest.peer("valkey-server"))


def output_of(*words: object) -> str:
    done = subprocess.run(list(map(str, words)), stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, check=False)
    if done.returncode:
        raise RuntimeError("%s ended with %d: %s" % (os.path.basename(str(words[0])),
                                                     done.returncode,
                                                     (done.stdout + done.stderr)[-500:].strip()))
    return done.stdout


def benchmark(*words: object) -> Any:
    return json.loads(output_of(eirtest.eir_benchmark(), "--json", *words))


def info(node: Server, section: str) -> dict[str, str]:
    with node.client() as client:
        return dict(client.info(section))


def memory_bytes(node: Server, field: str) -> int:
    """A field of /proc/PID/status, such as VmRSS."""
    with open("/proc/%d/status" % node.process.pid, encoding="ascii") as status:
        return next(int(line.split()[1]) * 1024 for line in status if line.startswith(field + ":"))


@contextlib.contextmanager
def server(side: str, **options: Any) -> Iterator[Server]:
    node = Server(program(side), **OPTIONS, **options)
    try:
        yield node.start()
    finally:
        node.cleanup()


@contextlib.contextmanager
def replicated(side: str, replica_count: int, **options: Any) -> Iterator[list[Server]]:
    """Starts a stand-alone primary and its replicas, and yields them as a list, the primary
    first."""
    with contextlib.ExitStack() as stack:
        primary = stack.enter_context(server(side, **options))
        replicas = [stack.enter_context(server(side, replicaof=("127.0.0.1", primary.port)))
                    for _ in range(replica_count)]
        primary.call("SET", "first", "write")
        eirtest.wait_replicated(primary, replica_count)
        yield [primary, *replicas]


@contextlib.contextmanager
def unstarted_cluster(side: str, shards: int, size: int, **options: Any) -> Iterator[Cluster]:
    """Yields a cluster of `shards` shards with `size` nodes each, not started yet. An Eir cluster
    will form itself from seed addresses."""
    options = {**OPTIONS, "node_timeout_ms": FULL.node_timeout_ms, **options}
    nodes = Cluster(shards, size - 1, "seeds" if side == EIR else "commands", [program(side)],
                    **options)
    try:
        yield nodes
    finally:
        nodes.cleanup()


@contextlib.contextmanager
def cluster(side: str, shards: int, size: int, **options: Any) -> Iterator[Cluster]:
    with unstarted_cluster(side, shards, size, **options) as nodes:
        yield nodes.start()


def join_by_valkey_cli(nodes: Cluster) -> None:
    for node in nodes.nodes:
        node.wait_ready()
    output_of(eirtest.peer("valkey-cli"), "--cluster", "create", "--cluster-yes",
              "--cluster-replicas", nodes.replicas,
              *(node.address for node in nodes.nodes))
