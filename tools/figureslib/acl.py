"""Benchmarks of ACLs: the cost of checking a request, and of loading many users."""
import argparse
import contextlib
import hashlib
import os
import pathlib
import random
import re
import shutil
import statistics
import subprocess
import sys
import time
from typing import Any, Callable, Iterator

import eirtest

Figures = dict[str, float]
# The keys of eir-benchmark match the last pattern: all ten are tried.
TEN_PATTERNS = ("u", "on", ">x", "+@all", *("~tenant:%d:*" % n for n in range(9)), "~key:*")
AS_USER = " --user u -a x"


@contextlib.contextmanager
def _running(server: Any) -> Iterator[Any]:
    try:
        yield server.start()
    finally:
        server.cleanup()


def _compare(measure: Callable[[str], Figures], rounds: int) -> dict[str, Any]:
    """Medians of each server, and of their ratio round by round."""
    if not eirtest.peer("valkey-server"):
        return {"skipped": "EIR_PEER is not set"}
    seen: dict[str, list[tuple[float, ...]]] = {}
    for index in range(rounds):
        print("\r\033[Kround %d of %d" % (index + 1, rounds), end="", file=sys.stderr, flush=True)
        ours, theirs = measure(eirtest.eir_server()), measure(eirtest.peer("valkey-server"))
        for what, value in ours.items():
            seen.setdefault(what, []).append((value, theirs[what], value / theirs[what]))
    return {what: {name: round(statistics.median(column), 2)
                   for name, column in zip(("eir", "valkey", "ratio"), zip(*rows))}
            for what, rows in seen.items()}


def _send(server: Any, words: str) -> None:
    subprocess.run([eirtest.eir_benchmark(), "-p", str(server.port), "-P", "16", *words.split()],
                   check=True, capture_output=True)


def _cpu_s(server: Any) -> float:
    info = server.client().info("cpu")
    return float(info["used_cpu_sys"]) + float(info["used_cpu_user"])


def _checks(program: str) -> Figures:
    figures, count = {}, 1000000
    with _running(eirtest.Server(program, loglevel="notice", user=TEN_PATTERNS)) as server:
        _send(server, "-t set -r 100000 -n 100000 --sequential")
        for test in "SET", "GET":
            before = _cpu_s(server)
            _send(server, "-t %s -r 100000 -n %d" % (test.lower(), count) + AS_USER)
            figures["%s, ns of CPU" % test] = (_cpu_s(server) - before) / count * 1e9
    return figures


def _files() -> dict[str, str]:
    """A thousand users with a hundred rules each: on, a password, and 98 of some kinds."""
    chance = random.Random(1)
    with _running(eirtest.Server()) as server:
        names = sorted(name.decode() for kind in ("read", "write")
                       for name in server.call("ACL", "CAT", kind))
    files = {}
    for kind, commands, channels in ("mixed", 40, 18), ("commands", 98, 0), ("keys", 0, 0):
        lines = []
        for user in range(1000):
            rules = [chance.choice("++-") + name for name in chance.sample(names, commands)]
            rules += ["&news:%d:%d" % (user, n) for n in range(channels)]
            rules += ["~tenant:%d:%d:*" % (user, n) for n in range(98 - len(rules))]
            digest = hashlib.sha256(b"%d" % user).hexdigest()
            lines.append("user u%d on #%s %s\n" % (user, digest, " ".join(rules)))
        files[kind] = "".join(lines)
    return files


def _loading(program: str, files: dict[str, str]) -> Figures:
    figures = {}
    for kind, text in files.items():
        server = eirtest.Server(program, aclfile="users.acl", latency_tracking="no")
        path = pathlib.Path(server.folder, "users.acl")
        path.touch()
        with _running(server), server.client() as client:
            path.write_text(text, encoding="ascii")
            before, started = int(client.info("memory")["used_memory"]), time.perf_counter()
            client.call("ACL", "LOAD")
            figures[kind + ", ms"] = (time.perf_counter() - started) * 1000
            figures[kind + ", MB"] = (int(client.info("memory")["used_memory"]) - before) / 1e6
    return figures


def _instructions(program: str, words: str, **options: Any) -> float:
    """Uses two runs of different length, so that startup and shutdown cancel out."""
    totals = []
    for count in 16000, 176000:
        server = eirtest.Server("valgrind", loop_backend="epoll", **options)
        server.words = ["--tool=callgrind", program] + server.arguments()
        with _running(server):
            _send(server, "-t set -r 1000 -n 1000 --sequential")
            _send(server, "%s -r 1000 -n %d --seed 1" % (words, count))
            server.stop()
            totals.append(int(re.findall(r"Collected : (\d+)", server.log())[-1]))
    return round((totals[1] - totals[0]) / 160000, 1)


def figure_instructions(_: argparse.Namespace) -> dict[str, Any]:
    """EIR_BEFORE may name another build of Eir to compare with."""
    if not shutil.which("valgrind"):
        return {"skipped": "valgrind is not installed"}
    figures, ours = {}, eirtest.eir_server()
    for test in "set", "get":
        print("\r\033[Kcounting %s" % test, end="", file=sys.stderr, flush=True)
        row = {"default user": _instructions(ours, "-t " + test),
               "ten patterns": _instructions(ours, "-t " + test + AS_USER, user=TEN_PATTERNS)}
        if os.environ.get("EIR_BEFORE"):
            row["before"] = _instructions(os.environ["EIR_BEFORE"], "-t " + test)
        figures[test.upper() + ", instructions"] = row
    return figures


def figure_checks(arguments: argparse.Namespace) -> dict[str, Any]:
    return _compare(_checks, arguments.rounds or 7)


def figure_loading(arguments: argparse.Namespace) -> dict[str, Any]:
    files = _files()
    return _compare(lambda program: _loading(program, files), arguments.rounds or 7)


USER_FIGURES = {"users-cpu": figure_checks, "users-load": figure_loading,
                "users-instructions": figure_instructions}
