"""Benchmarks of failure detection: unreachable hosts, and nodes that are only busy or paused."""
import argparse
import contextlib
import glob
import itertools
import os
import random
import re
import statistics
import subprocess
import sys
import threading
import time
from typing import Any, Callable

import eirtest
import node_libraries
import outages

from .programs import variants, wait_mode

LONG_S = 20


def _progress(text: str) -> None:
    print("\r\033[K" + text, end="", file=sys.stderr, flush=True)


def _rounds(count: int, measure: Callable[[], float]) -> dict[str, Any]:
    values = []
    for index in range(count):
        time.sleep(random.random() / 3)  # anywhere between two heartbeats
        values.append(round(1000 * measure()))
        _progress("round %d of %d: %d ms" % (index + 1, count, values[-1]))
    return {"unit": "ms", "rounds": count, "median": statistics.median(values),
            "worst": max(values), "best": min(values)}


def _leave_network() -> None:
    if not outages.enter_own_network():
        sys.exit("this benchmark needs nft, ip and permission to create a network namespace")


def _replacements(fault: Any, rounds: int) -> dict[str, Any]:
    modules = node_libraries.modules()
    _leave_network()
    with outages.wired_cluster() as cluster, outages.writers(cluster, modules) as wait:
        return {"writers": "python3-redis" + (", ioredis" if modules else ""),
                "to the first accepted write":
                _rounds(rounds, lambda: outages.replace_once(cluster, fault, wait))}


def figure_cut(arguments: argparse.Namespace) -> dict[str, Any]:
    return _replacements(outages.cut, arguments.rounds or 30)


def figure_frozen(arguments: argparse.Namespace) -> dict[str, Any]:
    return _replacements(outages.stopped, arguments.rounds or 30)


def figure_hiccup(arguments: argparse.Namespace) -> dict[str, Any]:
    _leave_network()
    with outages.wired_cluster() as cluster:
        before = outages.epochs_of(cluster)

        def once() -> float:
            outages.wait_heartbeats(cluster)
            return outages.hiccup_once(cluster, 3)
        return {"writes again after": _rounds(arguments.rounds or 10, once),
                "any election": outages.epochs_of(cluster) != before}


def _spent(cluster: Any) -> tuple[int, int, int]:
    """Bytes of all TCP streams in the namespace, the same with packet headers, and CPU ns."""
    sockets = subprocess.run(["ss", "-tiHn"], capture_output=True, text=True, check=True).stdout
    with open("/proc/thread-self/net/dev", encoding="ascii") as file:
        packets = int(file.read().split("lo:")[1].split()[0])
    cpu = 0
    for node in cluster.nodes:
        for path in glob.glob("/proc/%d/task/*/schedstat" % node.process.pid):
            with open(path, encoding="ascii") as file:
                cpu += int(file.read().split()[0])
    return sum(map(int, re.findall(r"bytes_received:(\d+)", sockets))), packets, cpu


def figure_idle(arguments: argparse.Namespace) -> dict[str, Any]:
    _leave_network()
    seconds = 60 * (arguments.minutes or 0.5)
    result = {}
    for count, (name, variant) in itertools.product((6, 40), variants().items()):
        _progress("%d nodes of %s" % (count, name))
        cluster = eirtest.Cluster(count // 2, 1, "commands", [variant.program], 15000,
                                  loglevel="notice", repl_diskless_sync_delay=0, **variant.options)
        try:
            wait_mode(cluster.start(), variant)
            time.sleep(8)  # the pings of the start have spread out
            before = _spent(cluster)
            time.sleep(seconds)
            rates = [(b - a) / seconds / count for a, b in zip(before, _spent(cluster))]
        finally:
            cluster.cleanup()
        result["%d nodes, %s, a second and node" % (count, name)] = {
            "bytes": round(rates[0]), "with TCP/IP": round(rates[1]),
            "CPU us": round(rates[2] / 1000)}
    return result


def _long_keys(node: Any) -> None:
    """Adds long keys that a pattern nearly matches everywhere, until a scan takes long enough."""
    tag = eirtest.key_in_slot(min(eirtest.owned_slots(node.client())))
    names: list[str] = []
    with node.client(timeout=120) as client:
        count = 2
        for goal_s in (2, LONG_S, 0):
            while len(names) < count:
                names.append("%s%d%s" % (tag, len(names), "a" * 20000))
                client.call("SET", names[-1], "")
            start = time.monotonic()
            client.call("KEYS", "*" + "[a]" * 500 + "b*")
            count = min(int(count * goal_s / (time.monotonic() - start)) + 1, 5000)
        client.call("DEL", *names)


def _sleep(node: Any) -> None:
    with node.client(timeout=120) as client:
        client.call("DEBUG", "SLEEP", LONG_S)


def _full_sync(node: Any) -> None:
    node.call("DEBUG", "CHANGE-REPL-ID")
    node.call("CLIENT", "KILL", "TYPE", "replica")


def _snapshot(node: Any) -> None:
    with node.client(timeout=120) as client:
        client.pipeline([("SAVE",), ("BGSAVE",)])


def _stutter(cluster: Any, ends: threading.Event) -> None:
    while not ends.wait(0.9):
        with contextlib.ExitStack() as stack:
            for node in random.sample(cluster.nodes, 3):
                stack.enter_context(outages.stopped(node))
            time.sleep(0.1)


def figure_troubled(arguments: argparse.Namespace) -> dict[str, Any]:
    troubles = {"full sync": _full_sync, "DEBUG SLEEP": _sleep, "snapshot": _snapshot,
                "KEYS": _long_keys}
    took: dict[str, list[float]] = {}
    with outages.wired_cluster() as cluster, contextlib.ExitStack() as stack:
        for _ in range(0 if arguments.busy_machine else os.cpu_count() or 2):
            burner = stack.enter_context(subprocess.Popen([sys.executable, "-c", "while 1: pass"]))
            stack.callback(burner.kill)
        eirtest.fill_slots(cluster, "x" * 1000)
        ends = threading.Event()
        stutter = threading.Thread(target=_stutter, args=(cluster, ends))
        stutter.start()
        stack.callback(stutter.join)
        stack.callback(ends.set)
        wait_for_writes = stack.enter_context(outages.writers(cluster, None))
        begun = time.monotonic()
        for name, trouble in itertools.cycle(troubles.items()):
            start = time.monotonic()
            trouble(random.choice(cluster.primaries()))
            took.setdefault(name, []).append(time.monotonic() - start)
            wait_for_writes()
            time.sleep(30 if arguments.busy_machine else 5)
            failovers = sum(node.log().count("election won") for node in cluster.nodes)
            minutes = (time.monotonic() - begun) / 60
            _progress("%.1f minutes, %d failovers; %s took %.1f s"
                      % (minutes, failovers, name, took[name][-1]))
            if minutes >= (arguments.minutes or 60):
                break
        waits = [int(node.client().cluster_info()["eir_heartbeat_wait_max_ms"])
                 for node in cluster.nodes]
    return {"minutes": round(minutes), "failovers": failovers, "longest wait ms": max(waits),
            **{name: {"times": len(each), "longest s": round(max(each), 1)}
               for name, each in took.items()}}


SILENCE_FIGURES = {"troubled": figure_troubled, "cut": figure_cut, "frozen": figure_frozen,
                   "hiccup": figure_hiccup, "idle": figure_idle}
