"""tools/figures moves, reshard and moves-kills: slots on the move in a cluster of 3 + 3."""
from __future__ import annotations

import argparse
import contextlib
import itertools
import json
import random
import signal
import statistics
import subprocess
import sys
import time
from typing import Any, Callable, Iterator

import eirtest
from eirtest import Cluster, Server, wait_until
from slot_moves import ENDS, Appender, begin, jobs, reshard, wait_state, wait_whole

SLOTS = 1000
VALUE = "v" * 100
BATCH = 100  # writes in one pipeline
Figure = dict[str, Any]


def progress(text: str) -> None:
    print("\r\033[K" + text, end="", file=sys.stderr, flush=True)


def programs() -> dict[str, str]:
    found = {"eir": eirtest.eir_server(), "valkey": eirtest.peer("valkey-server")}
    return {name: program for name, program in found.items() if program}


def key_names(count: int) -> list[str]:
    tags = list(eirtest.keys_of_slots(range(SLOTS)).values())
    return ["{%s}%d" % (tags[number % SLOTS], number) for number in range(count)]


@contextlib.contextmanager
def filled_cluster(program: str, count: int) -> Iterator[Cluster]:
    cluster = Cluster(form="commands", programs=[program], node_timeout_ms=15000,
                      loglevel="notice", repl_diskless_sync_delay=0)
    try:
        wait_whole(cluster.start())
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
            replies += link.socket.recv(1 << 20) or sys.exit("the server has gone")
        longest = max(longest, time.monotonic() - asked)
        written += size
        if b"-MOVED" in replies:
            link = eirtest.Client(int(replies.rpartition(b":")[2].split()[0]))
    print(json.dumps({"rate": written / (time.monotonic() - start), "wait": longest}))


def timed(work: Callable[[], bool], source: Server, rate: int, size: int, count: int) -> Figure:
    with subprocess.Popen([sys.executable, __file__, *map(str, (source.port, rate, size, count))],
                          stdout=subprocess.PIPE) as load:
        assert load.stdout
        load.stdout.readline()
        try:
            start = time.monotonic()
            result = {"done": work(), "seconds": time.monotonic() - start}
            time.sleep(0.05)  # what the source does behind the move is a part of the wait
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
    wait_whole(cluster)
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
    for name, program in programs().items():
        with filled_cluster(program, count) as cluster:
            for load, (rate, size) in loads.items():
                progress("%s, %s" % (name, load))
                result["%s, %s" % (name, load)] = summary(
                    [move_once(cluster, rate, size, count) for _ in range(arguments.rounds or 3)])
    return result


def figure_reshard(arguments: argparse.Namespace) -> Figure:
    count = arguments.keys or 200000
    seen: dict[str, list[Figure]] = {}
    tools = {"eir-cli": eirtest.eir_cli(), "valkey-cli": eirtest.peer("valkey-cli")}
    for index, (by, tool), (name, program) in itertools.product(
            range(arguments.rounds or 5), tools.items(), programs().items()):
        if not tool:
            continue
        progress("round %d: %s, by %s" % (index + 1, name, by))
        with filled_cluster(program, count) as cluster:
            source, target = cluster.nodes[:2]

            def work() -> bool:
                reshard(tool, source, target, SLOTS)
                return bool(target.call("DBSIZE") == count)
            seen.setdefault("%s, by %s" % (name, by), []).append(timed(work, source, 200, 1, count))
    return {"slots": SLOTS, "keys": count, **{row: summary(one) for row, one in seen.items()}}


# ---- kills ----

def kill_and_restart(cluster: Cluster, victim: Server, chance: random.Random) -> None:
    victim.kill()
    time.sleep(chance.uniform(0, 0.4))  # it returns before its replica has taken over, or after
    victim.start()
    wait_until(lambda: all(job["state"] in ENDS for node in cluster.nodes for job in jobs(node)))
    wait_whole(cluster)


def move_to(cluster: Cluster, home: int, during: Callable[[Server, Server], None]) -> None:
    """Until the slots are with the owner of the slot `home`; the first try is disturbed."""
    tries = 0

    def is_there() -> bool:
        nonlocal tries
        source, target = cluster.primary_of(0), cluster.primary_of(home)
        if source is not target:
            begin(source, target, 0, SLOTS - 1)
            tries += 1
            if tries == 1:
                during(source, target)
            wait_until(lambda: all(job["state"] in ENDS for job in jobs(source)))
        return source is target
    wait_until(is_there, 30, "the slots have moved")
    wait_whole(cluster)


def moves_with_kills(cluster: Cluster, rounds: int, is_within: bool, seed: int) -> Figure:
    """There and back so many times, with a kill -9 behind each move or within it."""
    chance = random.Random(seed)
    states: dict[str, int] = {}

    def disturb(source: Server, target: Server) -> None:
        if not is_within:
            return
        moments = ["snapshotting", "replicating", "failover-paused", "failover-granted"]
        wanted = moments[chance.randrange(len(moments)):] + list(ENDS)
        state = ""
        with source.client() as client:
            while state not in wanted:
                row = client.call("CLUSTER", "GETSLOTMIGRATIONS")[0]
                state = row[row.index(b"state") + 1].decode()
        states[state] = states.get(state, 0) + 1
        kill_and_restart(cluster, chance.choice([source, target]), chance)

    writers = [Appender(cluster, range(SLOTS), "log%d%d" % (is_within, i)) for i in range(2)]
    with writers[0], writers[1]:
        for number, home in enumerate([6000, SLOTS] * rounds):
            progress("move %d of %d" % (number + 1, 2 * rounds))
            writers[number % 2].wait_progress()
            move_to(cluster, home, disturb)
            if not is_within:
                victim = chance.choice([cluster.primary_of(0), chance.choice(cluster.nodes)])
                kill_and_restart(cluster, victim, chance)
    missing, doubled = map(sum, zip(*(writer.audit() for writer in writers)))
    return {"kills": 2 * rounds, "confirmed": sum(writer.count for writer in writers),
            "missing": missing, "doubled": doubled, **states}


def figure_moves_kills(arguments: argparse.Namespace) -> Figure:
    rounds = arguments.rounds or 20
    result: Figure = {"seed": random.randrange(1 << 30)}
    for name, times in (("between", rounds), ("within", (rounds + 1) // 2)):
        with filled_cluster(eirtest.eir_server(), arguments.keys or 0) as cluster:
            result["kills %s the moves" % name] = moves_with_kills(cluster, times, name == "within",
                                                                   result["seed"])
    return result


MOVE_FIGURES = {"moves": figure_moves, "reshard": figure_reshard, "moves-kills": figure_moves_kills}

if __name__ == "__main__":
    write_until_told(*map(int, sys.argv[1:]))
