"""Measures how much memory BGSAVE needs, and how much it slows clients: with many values of 64
bytes, and with one large key."""
import contextlib
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import eirtest
from eirtest import Server

from .cpu import compare
from .servers import SIDES, Figure, Figures, benchmark, info, memory_bytes, server
from .sizes import Sizes

WINDOW_S = 2


def _target(node: Server, keys: int) -> list[str]:
    return ["-p", str(node.port), "-r", str(keys), "-d", "64"]


@contextlib.contextmanager
def _writers(node: Server, keys: int, words: str) -> Iterator[None]:
    with subprocess.Popen([eirtest.eir_benchmark(), *_target(node, keys), "-t", "set", "-q",
                           "--duration", "3600", *words.split()],
                          stdout=subprocess.DEVNULL) as load:
        try:
            yield
            assert load.poll() is None, "the writers have ended early"
        finally:
            load.kill()


def _is_saving(node: Server) -> bool:
    return info(node, "persistence")["rdb_bgsave_in_progress"] == "1"


def _read_while_saving(node: Server, keys: int) -> Any:
    """Measures GETs in the first seconds of a BGSAVE, when it delays clients most: a server either
    forks then, or finds at every write that the key has not been saved yet."""
    with _writers(node, keys, "-c 10 --rps 10000"), ThreadPoolExecutor() as pool:
        readers = pool.submit(benchmark, *_target(node, keys), "-t", "get", "-c", 20,
                              "--rps", 20000, "--duration", WINDOW_S)
        time.sleep(0.1)  # let the readers connect
        while not readers.done():
            if not _is_saving(node):
                node.call("BGSAVE")
            time.sleep(0.25)  # poll rarely, or the polling would distort the p99.9 latency
    with node.client() as client:
        client.ask("BGSAVE", "CANCEL")
    eirtest.wait_until(lambda: not _is_saving(node))
    return readers.result()["tests"][0]


def _save_under_writes(node: Server, keys: int) -> tuple[float, float]:
    """Runs BGSAVE under a write load. Returns its duration in seconds, and the growth of resident
    memory in percent."""
    before = most = memory_bytes(node, "VmRSS")
    with _writers(node, keys, "-c 50 -P 16"):
        start = time.monotonic()
        node.call("BGSAVE")
        while _is_saving(node):
            most = max(most, memory_bytes(node, "VmRSS"))
            time.sleep(0.02)
        seconds = time.monotonic() - start
    persistence = info(node, "persistence")
    assert persistence["rdb_last_bgsave_status"] == "ok", "the save has failed"
    # If the server forked to save, add the copy-on-write memory, which the parent's RSS does not
    # include.
    if info(node, "stats")["total_forks"] != "0":
        most += int(persistence["rdb_last_cow_size"])
    return seconds, 100 * (most - before) / before


def bgsave(sizes: Sizes) -> Figures:
    keys = sizes.snapshot_keys
    for side in SIDES:
        with server(side) as node:
            benchmark(*_target(node, keys), "-t", "set", "--sequential", "-c", 4, "-P", 250,
                      "-n", keys)
            # The complete save is measured first, because a cancelled save may keep memory that a
            # later save would then not have to allocate.
            seconds, growth = _save_under_writes(node, keys)
            yield Figure("bgsave-time", side, [seconds])
            yield Figure("bgsave-memory", side, [growth])
            windows = [_read_while_saving(node, keys) for _ in range(sizes.slow_rounds)]
            yield Figure("bgsave-p999", side, [one["p999_ms"] / 1000 for one in windows])
            yield Figure("bgsave-slowest", side, [one["max_ms"] / 1000 for one in windows])


def large_key(sizes: Sizes) -> Figures:
    rows = compare("--scenario", "snapshot", "-t", "hash", "-r", sizes.members,
                   "--rounds", sizes.slow_rounds)["rows"]
    for side, row in zip(SIDES, rows, strict=True):
        yield Figure("large-key-wait", side, [row["longest_wait_ms"] / 1000])
        yield Figure("large-key-memory", side, [row["extra_bytes"]])
