"""Benchmarks of the AOF. Runs of Eir and of Valkey alternate."""
import argparse
import bisect
import contextlib
import csv
import glob
import os
import re
import statistics
import subprocess
import sys
import time
from typing import Any, Callable, Iterator

import eirtest
from slow_disk import SlowDisk

Figures = dict[str, float]


def _compare(measure: Callable[[str], Figures], rounds: int) -> dict[str, Any]:
    """The medians of each server."""
    programs = {"eir": eirtest.eir_server(), "valkey": eirtest.peer("valkey-server")}
    seen: dict[str, dict[str, list[float]]] = {}
    for index in range(rounds):
        for name, program in programs.items():
            print("\r\033[K%s, round %d of %d" % (name, index + 1, rounds), end="", file=sys.stderr)
            for what, value in measure(program).items() if program else ():
                seen.setdefault(what, {}).setdefault(name, []).append(value)
    return {what: {name: round(statistics.median(values), 2) for name, values in by_name.items()}
            for what, by_name in seen.items()}


@contextlib.contextmanager
def _server(program: str, **options: Any) -> Iterator[Any]:
    options = {"appendonly": "yes", "auto_aof_rewrite_percentage": 0, **options}
    server = eirtest.Server(program, loglevel="notice", **options)
    try:
        yield server.start()
    finally:
        server.cleanup()


def _benchmark(server: Any, words: str) -> list[str]:
    return [eirtest.eir_benchmark(), "-p", str(server.port), "--csv"] + words.split()


def _row(server: Any, words: str) -> dict[str, str]:
    text = subprocess.run(_benchmark(server, words), check=True, capture_output=True, text=True)
    return next(csv.DictReader(text.stdout.splitlines()))


def _rate(server: Any, words: str) -> float:
    return float(_row(server, words)["rps"])


def _cpu_s(server: Any) -> float:
    """CPU time of all threads of the server."""
    info = server.client().info("cpu")
    return float(info["used_cpu_sys"]) + float(info["used_cpu_user"])


def _set_cost(server: Any, clients: int, pipeline: int, count: int) -> tuple[float, float]:
    """CPU time in ns, and median latency in us."""
    before = _cpu_s(server)
    row = _row(server, "-t set -r 100000 -d 16 -c %d -P %d -n %d" % (clients, pipeline, count))
    return (_cpu_s(server) - before) / count * 1e9, float(row["p50_latency_ms"]) * 1000


def _cpu(program: str) -> Figures:
    figures = {}
    with _server(program, appendonly="no") as plain, _server(program) as logged:
        for server in plain, logged:
            _set_cost(server, 50, 16, 300000)
        for load in (50, 1, 120000), (50, 16, 1500000), (1, 1, 20000), (1, 16, 200000):
            without, _ = _set_cost(plain, *load)
            with_log, median_us = _set_cost(logged, *load)
            name = "%d clients, pipeline %d: " % load[:2]
            figures[name + "ns of a SET, no log"] = without
            figures[name + "ns of a SET, everysec"] = with_log
            figures[name + "ratio"] = with_log / without
            figures[name + "median latency, us, everysec"] = median_us
    return figures


def _always(program: str, is_unix: bool) -> Figures:
    """Over loopback the clients' TCP is the bottleneck; a unix socket shows more of the server."""
    with SlowDisk() as disk, _server(program, environment=disk.environment, unixsocket="socket",
                                     appendfsync="always") as server:
        disk.take(0.001)
        words = "-r 100000 " + ("-s %s/socket " % server.folder if is_unix else "")
        sets = _rate(server, words + "-t set -c 50 --duration 2")
        with subprocess.Popen(_benchmark(server, words + "-t set -c 8 --duration 3600"),
                              stdout=subprocess.DEVNULL) as writers:
            try:
                gets = _rate(server, words + "-t get -c 50 --duration 2")
            finally:
                writers.kill()
        server.call("CONFIG", "SET", "appendonly", "no")
        ceiling = _rate(server, words + "-t get -c 50 --duration 2")
    way = "unix: " if is_unix else "TCP: "
    return {way + "SETs a second, 50 writers": sets,
            way + "GETs a second, 50 beside 8 writers": gets,
            way + "the same without writers and log": ceiling}


def _worst_loss_s(program: str, sync_s: float) -> float:
    """Assumes a power loss at each acknowledgement, and finds the age of the oldest lost write."""
    with SlowDisk() as disk, _server(program, environment=disk.environment) as server:
        disk.take(sync_s)
        client = server.client()
        seen = []
        end = time.monotonic() + 6
        while time.monotonic() < end:
            client.call("INCR", "counter")
            seen.append((time.monotonic(), disk.synced_size()))
            time.sleep(0.001)
        disk.take(0)
        server.stop()
        with open(glob.glob(os.path.join(server.folder, "*", "*.incr.aof"))[0], "rb") as file:
            ends = [match.end() for match in re.finditer(b"counter\r\n", file.read())]
    return max(now - seen[min(bisect.bisect_right(ends, synced), index)][0]
               for index, (now, synced) in enumerate(seen))


def _loss(program: str) -> Figures:
    return {"oldest write lost, s: syncs of 10 ms": _worst_loss_s(program, 0.010),
            "oldest write lost, s: syncs of 5 s": _worst_loss_s(program, 5)}


def _get_times_us(client: Any, keys: int, goes_on: Callable[[int], bool]) -> list[float]:
    times: list[float] = []
    while goes_on(len(times)):
        for _ in range(500):
            start = time.perf_counter()
            client.call("GET", "key:%d" % (len(times) * 7919 % keys))
            times.append((time.perf_counter() - start) * 1e6)
    return times


def _rewrite(program: str, keys: int) -> Figures:
    """One rewrite is over after a few thousand GETs, too few for a p99.9: five are pooled."""
    idle: list[float] = []
    busy: list[float] = []
    took_s = []
    with _server(program) as server:
        client, operator = server.client(), server.client()
        client.call("DEBUG", "POPULATE", keys, "key", 64)
        for _ in range(5):
            idle += _get_times_us(client, keys, lambda count: count < 10000)
            start = time.monotonic()
            operator.send("BGREWRITEAOF")
            busy += _get_times_us(client, keys, lambda count: count == 0 or client.info(
                "persistence")["aof_rewrite_in_progress"] == "1")
            took_s.append(time.monotonic() - start)
    idle_us, busy_us = (sorted(times)[len(times) * 999 // 1000] for times in (idle, busy))
    return {"p99.9 of GET, us: idle": idle_us, "p99.9 of GET, us: rewriting": busy_us,
            "ratio": busy_us / idle_us, "slowest GET, us": max(busy),
            "rewrite, s": statistics.median(took_s)}


def _load(sets: int, rounds: int) -> dict[str, Any]:
    """Time from the start of the process to its first PONG, with an AOF in the page cache."""
    with _server(eirtest.eir_server()) as server:
        _rate(server, "-t set -r %d -d 16 -c 8 -P 500 -n %d" % (sets, sets))
        keys = server.call("DBSIZE")
        server.stop()

        def measure(program: str) -> Figures:
            server.program = program
            start = time.monotonic()
            server.start(wait=False).wait_ready(600)
            figures = {"loading, s": time.monotonic() - start, "CPU, s": _cpu_s(server)}
            assert server.call("DBSIZE") == keys
            server.kill()
            return figures
        return {"SETs": sets, "keys": keys, **_compare(measure, rounds)}


LOG_FIGURES: dict[str, Callable[[argparse.Namespace], dict[str, Any]]] = {
    "log-cpu": lambda arguments: _compare(_cpu, arguments.rounds or 3),
    "log-always": lambda arguments: _compare(
        lambda program: _always(program, False) | _always(program, True), arguments.rounds or 5),
    "log-load": lambda arguments: _load(arguments.keys or 10000000, arguments.rounds or 3),
    "log-loss": lambda arguments: _compare(_loss, arguments.rounds or 1),
    "log-rewrite": lambda arguments: _compare(
        lambda program: _rewrite(program, arguments.keys or 1000000), arguments.rounds or 3),
}
