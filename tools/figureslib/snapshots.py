"""Benchmarks bgsave and fullsync: what a snapshot costs the clients of its server.

Keys hold 64 bytes. Readers and writers are two eir-benchmark processes on random keys, and the
latencies are the readers'. Windows with and without a snapshot alternate; each result is the median
of its windows. Nothing is pinned to a core. Files go to TMPDIR."""
import argparse
import contextlib
import json
import os
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from typing import Callable, Iterator

import eirtest

WINDOW_S = 2
WINDOWS = 7
POLL_S = 0.25  # each sample takes a core for 0.4 ms: twenty a second would set the p99.9
PLAIN_BYTES_A_SECOND = 40_000_000  # about what a save writes under these loads
LOADS = {  # options of the readers and of the writers
    "one reader, 100 SET a second": ("-c 1", "-c 1 --rps 100"),
    "20,000 GET and 10,000 SET a second": ("-c 20 --rps 20000", "-c 10 --rps 10000"),
    "GET at full speed, 50,000 SET a second": ("-c 50 -P 16", "-c 10 -P 16 --rps 50000"),
}
Figures = dict[str, float]


def benchmark(server: eirtest.Server, keys: int, words: str) -> subprocess.Popen[bytes]:
    return subprocess.Popen([eirtest.eir_benchmark(), "-p", str(server.port), "-r", str(keys),
                             "-d", "64", "--json", *words.split()], stdout=subprocess.PIPE)


def info(server: eirtest.Server, section: str) -> dict[str, str]:
    with server.client(timeout=60) as client:
        return dict(client.info(section))


def resident(server: eirtest.Server) -> int:
    with open("/proc/%d/statm" % server.process.pid, encoding="ascii") as statm:
        return int(statm.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")


@contextlib.contextmanager
def running(program: str, keys: int = 0) -> Iterator[eirtest.Server]:
    server = eirtest.Server(program, repl_diskless_sync_delay=0, loglevel="notice",
                            client_output_buffer_limit="replica 0 0 0")
    try:
        server.start()
        if keys:
            benchmark(server, keys, "-t set --sequential -c 4 -P 250 -n %d" % keys).communicate()
        yield server
    finally:
        server.kill()
        server.cleanup()


def contestants(keys: int) -> Iterator[tuple[str, eirtest.Server]]:
    for name, program in (("eir", eirtest.eir_server()), ("valkey", eirtest.peer("valkey-server"))):
        if program:
            print("\r\033[K%s: %d keys" % (name, keys), end="", file=sys.stderr, flush=True)
            with running(program, keys) as server:
                yield name, server


def window(server: eirtest.Server, keys: int, load: str,
           meanwhile: Callable[[], None] | None = None) -> Figures:
    readers, writers = (benchmark(server, keys, "-t %s --duration %d %s" % (test, WINDOW_S, words))
                        for test, words in zip(("get", "set"), LOADS[load]))
    time.sleep(0.05)  # until they have connected
    while readers.poll() is None:
        if meanwhile:
            meanwhile()
        else:
            is_saving(server)  # sampling costs CPU, so all windows do it alike
        time.sleep(POLL_S)
    read, written = (json.loads(one.communicate()[0])["tests"][0] for one in (readers, writers))
    print(".", end="", file=sys.stderr, flush=True)
    return {"p99.9 ms": read["p999_ms"], "longest ms": read["max_ms"],
            "requests/s": round(read["requests_per_second"] + written["requests_per_second"])}


def medians(windows: list[Figures]) -> Figures:
    return {name: round(statistics.median(one[name] for one in windows), 3) for name in windows[0]}


def is_saving(server: eirtest.Server) -> bool:
    return info(server, "persistence")["rdb_bgsave_in_progress"] == "1"


def window_saving(server: eirtest.Server, keys: int, load: str) -> Figures:
    """The first seconds of a save are its worst: the fork, or every write meets an unread key."""
    def keep_saving() -> None:
        if not is_saving(server):
            server.call("BGSAVE")

    figures = window(server, keys, load, keep_saving)
    with server.client() as client:
        client.ask("BGSAVE", "CANCEL")
    eirtest.wait_until(lambda: not is_saving(server), 60)
    return figures


def window_plain_file(server: eirtest.Server, keys: int, load: str) -> Figures:
    """The baseline: the server saves nothing, and this process writes and syncs as much."""
    is_over = threading.Event()

    def write() -> None:
        block = os.urandom(1 << 18)
        started = time.monotonic()
        with tempfile.TemporaryFile(buffering=0) as file:
            while not is_over.wait(started + file.tell() / PLAIN_BYTES_A_SECOND - time.monotonic()):
                file.write(block)
                if file.tell() % (4 << 20) == 0:
                    os.fdatasync(file)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        return window(server, keys, load)
    finally:
        is_over.set()
        writer.join()


def whole_save(server: eirtest.Server, keys: int, loads: list[str]) -> Figures:
    clients = [benchmark(server, keys, "--duration 3600 " + words) for words in loads]
    before = most = resident(server)
    started = time.monotonic()
    try:
        server.call("BGSAVE")
        while is_saving(server):
            most = max(most, resident(server))
            time.sleep(0.02)
    finally:
        for client in clients:
            client.kill()
            client.communicate()
    if info(server, "stats")["total_forks"] != "0":  # a child's copies are counted apart
        most += int(info(server, "persistence")["rdb_last_cow_size"])
    return {"seconds": round(time.monotonic() - started, 1),
            "extra memory %": round(100 * (most - before) / before, 1)}


def figure_bgsave(arguments: argparse.Namespace) -> dict[str, object]:
    keys = arguments.keys or 10_000_000
    result: dict[str, object] = {"keys": keys}
    for name, server in contestants(keys):
        for load in LOADS:
            rounds = [(window(server, keys, load), window_saving(server, keys, load),
                       window_plain_file(server, keys, load))
                      for _ in range(arguments.rounds or WINDOWS)]
            for kind, windows in zip(("", ", saving", ", a plain file"), zip(*rounds)):
                result["%s, %s%s" % (name, load, kind)] = medians(list(windows))
        result[name + ", a whole save, no clients"] = whole_save(server, keys, [])
        result[name + ", a whole save, one reader"] = whole_save(server, keys, ["-t get -c 1"])
        result[name + ", a whole save, SET at full speed"] = whole_save(server, keys,
                                                                        ["-t set -P 16"])
    return result


def sync_once(server: eirtest.Server, keys: int, load: str) -> Figures:
    """Measures a full sync that is under load from start to end."""
    with running(server.program) as replica:
        times: list[float] = []

        def follow() -> None:
            if not times:
                replica.call("REPLICAOF", "127.0.0.1", server.port)
                times.append(time.monotonic())
            elif len(times) == 1 and info(replica, "replication")["master_link_status"] == "up":
                times.append(time.monotonic())

        windows = []
        while len(times) < 2:
            windows.append(window(server, keys, load, follow))
        assert replica.call("DBSIZE") == server.call("DBSIZE")
    return {"seconds": round(times[1] - times[0], 1),
            **medians(windows), "worst p99.9 ms": max(one["p99.9 ms"] for one in windows)}


def window_sending(server: eirtest.Server, keys: int, load: str) -> Figures:
    """The primary's cost alone, as with a remote replica: the receiver discards the data."""
    with subprocess.Popen([eirtest.eir_cli(), "-p", str(server.port), "--rdb", "-"],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as reader:
        figures = window(server, keys, load)
        reader.kill()
    eirtest.wait_until(lambda: not is_saving(server), 60)
    return figures


def figure_fullsync(arguments: argparse.Namespace) -> dict[str, object]:
    keys = arguments.keys or 10_000_000
    result: dict[str, object] = {"keys": keys}
    for name, server in contestants(keys):
        for load in LOADS:
            pairs = [(window(server, keys, load), window_sending(server, keys, load))
                     for _ in range(WINDOWS)]
            result["%s, %s" % (name, load)] = medians([pair[0] for pair in pairs])
            result["%s, %s, sending only" % (name, load)] = medians([pair[1] for pair in pairs])
        # Last: a virtual machine stalls while it gives back the memory of a replica that has ended.
        for load in LOADS:
            result["%s, %s, syncing" % (name, load)] = medians(
                [sync_once(server, keys, load) for _ in range(arguments.rounds or 3)])
    return result
