"""Benchmarks of slot migration in a cluster of 3 + 3 nodes: moves, reshard and moves-kills."""
from __future__ import annotations

import argparse
import contextlib
import itertools
import json
import os
import random
import signal
import statistics
import subprocess
import sys
import time
from typing import Any, Callable, Iterator

import eirtest
from eirtest import Cluster, Server, wait_until
from migration_kills import SLOTS, moves_with_kills
from slot_moves import BY_KEYS, ENDS, begin, jobs, reshard, wait_state

from .programs import Variant, variants, wait_mode

VALUE = "v" * 100
BATCH = 100  # writes in one pipeline
Figure = dict[str, Any]


def progress(text: str) -> None:
    print("\r\033[K" + text, end="", file=sys.stderr, flush=True)


def key_names(count: int) -> list[str]:
    tags = list(eirtest.keys_of_slots(range(SLOTS)).values())
    return ["{%s}%d" % (tags[number % SLOTS], number) for number in range(count)]


@contextlib.contextmanager
def filled_cluster(variant: Variant, count: int) -> Iterator[Cluster]:
    cluster = Cluster(form="commands", programs=[variant.program], node_timeout_ms=15000,
                      loglevel="notice", repl_diskless_sync_delay=0, **variant.options)
    try:
        wait_mode(cluster.start(), variant)
        cluster.wait_ok()
        names = key_names(count)
        with cluster.nodes[0].client() as client:
            for at in range(0, count, 5000):
                client.pipeline([("SET", name, VALUE) for name in names[at:at + 5000]])
            client.call("WAIT", 1, 0)
        yield cluster
    finally:
        cluster.cleanup()


def write_until_told(port: int, rate: int, size: int, count: int) -> None:
    """The load, as a process of its own: pipelines of `size` SETs to the moving keys, `rate` a
    second (0: no limit), following MOVED. At SIGTERM it prints what it saw."""
    names = key_names(count)
    batches = [b"".join(eirtest.encode("SET", name, VALUE) for name in random.sample(names, size))
               for _ in range(min(count // size, 500))]
    told: list[int] = []
    signal.signal(signal.SIGTERM, lambda number, _: told.append(number))
    link = eirtest.Client(port)
    print("ready", flush=True)
    start, written, longest = time.monotonic(), 0, 0.0
    while not told:
        time.sleep(max(start + written / rate - time.monotonic(), 0) if rate else 0)
        asked, replies = time.monotonic(), b""
        link.send_bytes(random.choice(batches))
        while replies.count(b"\n") < size:
            replies += link.socket.recv(1 << 20) or sys.exit("the server closed the connection")
        longest = max(longest, time.monotonic() - asked)
        written += size
        if b"-MOVED" in replies:
            link = eirtest.Client(int(replies.rpartition(b":")[2].split()[0]))
    print(json.dumps({"rate": written / (time.monotonic() - start), "wait": longest}))


def timed(work: Callable[[], bool], source: Server, rate: int, size: int, count: int) -> Figure:
    with subprocess.Popen([sys.executable, "-B", "-m", __name__,
                           *map(str, (source.port, rate, size, count))],
                          cwd=os.path.join(eirtest.ROOT, "tools"), stdout=subprocess.PIPE) as load:
        assert load.stdout
        load.stdout.readline()
        try:
            start = time.monotonic()
            result = {"done": work(), "seconds": time.monotonic() - start}
            time.sleep(0.05)  # the source's cleanup after the migration is part of the wait
        finally:
            load.terminate()
        return {**result, **json.loads(load.stdout.read())}


def summary(rounds: list[Figure]) -> Figure:
    def median(name: str) -> float:
        return float(statistics.median(one[name] for one in rounds))
    return {"completed": "%d of %d" % (sum(one["done"] for one in rounds), len(rounds)),
            "seconds": round(median("seconds"), 2), "writes a second": round(median("rate")),
            "longest wait ms": round(median("wait") * 1000, 1),
            "in the worst round": round(max(one["wait"] for one in rounds) * 1000, 1)}


def move_once(cluster: Cluster, rate: int, size: int, count: int) -> Figure:
    cluster.wait_ok()
    source = cluster.primary_of(0)
    target = cluster.nodes[1 - cluster.nodes.index(source)]
    wait_until(lambda: all(job["state"] in ENDS for job in jobs(target)))

    def work() -> bool:
        begin(source, target, 0, SLOTS - 1)
        return bool(wait_state(source, *ENDS)["state"] == "success")
    return timed(work, source, rate, size, count)


def figure_moves(arguments: argparse.Namespace) -> Figure:
    count = arguments.keys or 200000
    loads = {"idle but for a probe": (1000, 1), "100,000 writes a second": (100000, BATCH),
             "writes at full speed": (0, 10 * BATCH)}
    result: Figure = {"slots": SLOTS, "keys": count}
    for name, variant in variants().items():
        with filled_cluster(variant, count) as cluster:
            for load, (rate, size) in loads.items():
                progress("%s, %s" % (name, load))
                result["%s, %s" % (name, load)] = summary(
                    [move_once(cluster, rate, size, count) for _ in range(arguments.rounds or 3)])
    return result


def figure_reshard(arguments: argparse.Namespace) -> Figure:
    count = arguments.keys or 200000
    seen: dict[str, list[Figure]] = {}
    tools = {"eir-cli": (eirtest.eir_cli(), ()),
             "eir-cli with MIGRATE": (eirtest.eir_cli(), BY_KEYS),
             "valkey-cli": (eirtest.peer("valkey-cli"), ())}
    for index, (by, (tool, words)), (name, variant) in itertools.product(
            range(arguments.rounds or 5), tools.items(), variants().items()):
        if not tool:
            continue
        progress("round %d: %s, by %s" % (index + 1, name, by))
        with filled_cluster(variant, count) as cluster:
            source, target = cluster.nodes[:2]

            def work() -> bool:
                reshard(tool, source, target, SLOTS, *words)
                return bool(target.call("DBSIZE") == count)
            seen.setdefault("%s, by %s" % (name, by), []).append(timed(work, source, 200, 1, count))
    return {"slots": SLOTS, "keys": count, **{row: summary(one) for row, one in seen.items()}}


# ---- kills ----

def figure_moves_kills(arguments: argparse.Namespace) -> Figure:
    rounds = arguments.rounds or 20
    result: Figure = {"seed": random.randrange(1 << 30)}
    for name, times in (("between", rounds), ("within", (rounds + 1) // 2)):
        with filled_cluster(variants()["eir"], arguments.keys or 0) as cluster:
            result["kills %s the moves" % name] = moves_with_kills(cluster, times, name == "within",
                                                                   result["seed"], progress)
    return result


MOVE_FIGURES = {"moves": figure_moves, "reshard": figure_reshard, "moves-kills": figure_moves_kills}

if __name__ == "__main__":
    write_until_told(*map(int, sys.argv[1:]))
