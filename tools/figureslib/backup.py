"""Benchmark of eir-cli --cluster backup: three shards, keys of 100 bytes that do not compress."""
import argparse
import binascii
import json
import os
import random
import statistics
import subprocess
import tempfile
import time
from typing import Any, NamedTuple

import eirtest
from eirtest import SLOT_COUNT, Cluster

SHARDS = 3
VALUE_BYTES = 100
BATCH = 30000


class Run(NamedTuple):
    seconds: float
    memory_mb: float
    report: dict[str, Any]


def fill(cluster: Cluster, count: int) -> None:
    clients = [node.client(timeout=120.0) for node in cluster.primaries()]
    owner = {slot: index for index, client in enumerate(clients)
             for slot in eirtest.owned_slots(client)}
    chance = random.Random(1)
    for at in range(0, count, BATCH):
        requests = [[b"CLIENT REPLY OFF\r\n"] for _ in clients]
        for number in range(at, min(at + BATCH, count)):
            key = b"key:%09d" % number
            requests[owner[binascii.crc_hqx(key, 0) % SLOT_COUNT]].append(
                b"*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n"
                % (len(key), key, VALUE_BYTES, chance.randbytes(VALUE_BYTES)))
        for client, batch in zip(clients, requests):
            client.send_bytes(b"".join(batch))
            client.call("CLIENT", "REPLY", "ON")


def peak_mb(pid: int) -> float:
    """Of the program alone: getrusage would count the Python process that it was forked from."""
    with open("/proc/%d/status" % pid, encoding="ascii") as status:
        return next((int(line.split()[1]) / 1024 for line in status if "VmHWM" in line), 0.0)


def run_tool(subcommand: str, cluster: Cluster, path: str) -> Run:
    words = [eirtest.eir_cli(), "--json", "--cluster", subcommand,
             "127.0.0.1:%d" % cluster.nodes[0].port, path]
    start, memory_mb = time.monotonic(), 0.0
    with tempfile.TemporaryFile() as out, subprocess.Popen(words, stdout=out) as tool:
        while tool.poll() is None:
            memory_mb = max(memory_mb, peak_mb(tool.pid))
            time.sleep(0.01)
        seconds = time.monotonic() - start
        assert tool.returncode == 0, words
        out.seek(0)
        return Run(seconds, memory_mb, json.load(out))


def spread(values: list[float]) -> dict[str, float]:
    return {"median": round(statistics.median(values), 2), "worst": round(max(values), 2)}


def restore(path: str, count: int) -> Run:
    cluster = Cluster(shards=2, replicas=0, node_timeout_ms=15000, loglevel="notice")
    try:
        run = run_tool("restore", cluster.start(), path)
        assert sum(node.call("DBSIZE") for node in cluster.nodes) == count, run
        return run
    finally:
        cluster.cleanup()


def figure_backup(arguments: argparse.Namespace) -> dict[str, Any]:
    count = arguments.keys or 3000000
    with tempfile.TemporaryDirectory() as path:
        cluster = Cluster(shards=SHARDS, replicas=0, node_timeout_ms=15000, loglevel="notice")
        try:
            fill(cluster.start(), count)
            runs = [run_tool("backup", cluster, path) for _ in range(arguments.rounds or 9)]
        finally:
            cluster.cleanup()
        assert all(run.report["cut"] and run.report["keys"] == count for run in runs), runs
        restores = [restore(path, count) for _ in range(arguments.rounds or 3)]
        size = sum(entry.stat().st_size for entry in os.scandir(path))
        return {"keys": count, "size, MB": round(size / 2**20),
                "writes held for the cut, ms": spread([run.report["held_ms"] for run in runs]),
                "backup, s": spread([run.seconds for run in runs]),
                "memory of the tool in a backup, MB": spread([run.memory_mb for run in runs]),
                "restore to two shards, s": spread([run.seconds for run in restores]),
                "memory of the tool in a restore, MB": spread([run.memory_mb for run in restores])}
