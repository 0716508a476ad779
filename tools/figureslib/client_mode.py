"""Instructions of a GET at the primary of three nodes in standalone client mode, beside those at a
server without a cluster. Heartbeats are counted too, and weigh more than they do at full speed."""
import argparse
import pathlib
import re
import shutil
import subprocess
from typing import Any, Callable

import eirtest
import one_shard
import voters

COUNT = 160000


def _under_callgrind(server: Any) -> None:
    server.options["loop-backend"] = "epoll"
    server.words = ["--tool=callgrind", server.program] + server.arguments()
    server.program = "valgrind"


def _control(server: Any, word: str) -> None:
    subprocess.run(["callgrind_control", word, str(server.process.pid)], check=True,
                   capture_output=True)


def _count(server: Any, words: str) -> int:
    """Of the whole process, while it serves these requests."""
    def send(text: str) -> None:
        subprocess.run([eirtest.eir_benchmark(), "-p", str(server.port), "-r", "1000",
                        *text.split()], check=True, capture_output=True)

    send("-t set -n 1000 --sequential")
    send(words + " -n 1600")
    _control(server, "--zero")
    send(words + " -n %d" % COUNT)
    _control(server, "--dump")
    dump = pathlib.Path(server.folder, "callgrind.out.%d.1" % server.process.pid)
    return int(re.findall(r"(?:summary|totals): (\d+)", dump.read_text(encoding="latin1"))[-1])


def _without_cluster(words: str, replica_count: int = 2) -> int:
    server = eirtest.Server(repl_diskless_sync_delay=0)
    replicas = [eirtest.Server(replicaof=("127.0.0.1", server.port)) for _ in range(replica_count)]
    _under_callgrind(server)
    try:
        for each in server, *replicas:
            each.start()
        if replicas:
            eirtest.wait_replicated(server, replica_count)
        return _count(server, words)
    finally:
        for each in server, *replicas:
            each.cleanup()


def _alone(words: str) -> int:
    return _without_cluster(words, 0)


def _in_shard(words: str) -> int:
    shard = one_shard.Shard()
    node = shard.nodes[0]
    _under_callgrind(node)
    try:
        shard.start()
        voters.wait_voters(shard, 3)
        if shard.primary() is not node:
            voters.promote(shard, node)
        return _count(node, words)
    finally:
        shard.cleanup()


def _per_get(total: Callable[[str], int], pipeline: int) -> float:
    return total("-t get --seed 1 -P %d" % pipeline) / COUNT


def figure_instructions(_: argparse.Namespace) -> dict[str, Any]:
    if not shutil.which("valgrind"):
        return {"skipped": "valgrind is not installed"}
    figures = {}
    for pipeline in 1, 16:
        alone, primary = _per_get(_alone, pipeline), _per_get(_without_cluster, pipeline)
        member = _per_get(_in_shard, pipeline)
        figures["GET, pipeline %d" % pipeline] = {
            "no cluster": round(alone, 1), "no cluster, two replicas": round(primary, 1),
            "standalone client mode": round(member, 1), "ratio": round(member / alone, 3),
            "ratio with replicas": round(member / primary, 3)}
    return figures
