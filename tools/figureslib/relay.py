"""The CPU time that a node takes to relay a GET, beside HAProxy in TCP mode."""
import argparse
import contextlib
import glob
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
from typing import Any, Iterator

import eirtest
import one_shard
from resp_client import Client

# One thread, like the node; with more, HAProxy takes more CPU for the same requests.
HAPROXY = """global
    nbthread 1
    maxconn 1000
listen primary
    mode tcp
    timeout connect 5s
    timeout client 60s
    timeout server 60s
    bind 127.0.0.1:%d
    server primary 127.0.0.1:%d
"""
REQUESTS = {1: 50000, 16: 800000}  # by the depth of the pipeline


def _cpu_ns(pid: int) -> int:
    """Of all threads, and finer than the ticks of /proc/PID/stat."""
    return sum(int(pathlib.Path(path).read_text(encoding="ascii").split()[0])
               for path in glob.glob("/proc/%d/task/*/schedstat" % pid))


def _benchmark(port: int, words: str) -> None:
    subprocess.run([eirtest.eir_benchmark(), "-p", str(port), "-r", "100000", *words.split()],
                   check=True, capture_output=True)


def _ns_a_get(pid: int, port: int, pipeline: int) -> float:
    before = _cpu_ns(pid)
    _benchmark(port, "-t get -c 50 -P %d -n %d" % (pipeline, REQUESTS[pipeline]))
    return (_cpu_ns(pid) - before) / REQUESTS[pipeline]


@contextlib.contextmanager
def _haproxy(program: str, primary: Any) -> Iterator[tuple[int, int]]:
    port = eirtest.free_port()
    path = pathlib.Path(primary.folder, "haproxy.cfg")
    path.write_text(HAPROXY % (port, primary.port), encoding="ascii")
    with subprocess.Popen([program, "-q", "-db", "-f", str(path)],
                          preexec_fn=eirtest._die_with_parent) as process:
        try:
            eirtest.wait_until(lambda: Client(port).call("PING") == "PONG")
            yield process.pid, port
        finally:
            process.terminate()


def _compare(ours: tuple[int, int], theirs: tuple[int, int], rounds: int) -> dict[str, Any]:
    """The proxy has one core; the primary and the clients share the others."""
    result = {}
    for pipeline in REQUESTS:
        rows = []
        for index in range(rounds):
            print("\r\033[Kpipeline %d, round %d" % (pipeline, index + 1), end="", file=sys.stderr)
            eir, haproxy = _ns_a_get(*ours, pipeline), _ns_a_get(*theirs, pipeline)
            rows.append((eir, haproxy, eir / haproxy))
        result["GET, pipeline %d, ns of CPU" % pipeline] = {
            name: round(statistics.median(column), 2)
            for name, column in zip(("eir", "haproxy", "ratio"), zip(*rows))}
    return result


def figure_relay(arguments: argparse.Namespace) -> dict[str, Any]:
    program = shutil.which("haproxy")
    if program is None:
        return {"skipped": "haproxy is not in PATH"}
    cores = os.sched_getaffinity(0)
    own = {max(cores)}
    shard = one_shard.Shard(each=lambda index: {"primary_port": eirtest.free_port()},
                            loglevel="notice")
    try:
        os.sched_setaffinity(0, cores - own or own)
        primary = shard.start().primary()
        relay = shard.replicas_of(primary)[0]
        _benchmark(primary.port, "-t set -P 16 -n 100000 --sequential")
        eirtest.wait_replicated(primary, 2)
        with _haproxy(program, primary) as theirs:
            ours = relay.process.pid, relay.options["primary-port"]
            for pid, _ in ours, theirs:
                os.sched_setaffinity(pid, own)
            return _compare(ours, theirs, arguments.rounds or 9)
    finally:
        shard.cleanup()
        os.sched_setaffinity(0, cores)
