"""Slot migrations with a kill -9 during or after each, and an audit of acknowledged writes."""
import random
import time
from typing import Any, Callable

from eirtest import Cluster, Server, wait_until
from slot_moves import ENDS, Appender, begin, jobs

SLOTS = 1000


def kill_and_restart(cluster: Cluster, victim: Server, chance: random.Random) -> None:
    victim.kill()
    # Wait a random time, so that the killed node restarts sometimes before and sometimes after its
    # replica has taken over.
    time.sleep(chance.uniform(0, 0.4))
    victim.start()
    wait_until(lambda: all(job["state"] in ENDS for node in cluster.nodes for job in jobs(node)))
    cluster.wait_ok()


def move_to(cluster: Cluster, home: int, during: Callable[[Server, Server], None]) -> None:
    """Migrates the slots to the owner of slot `home`; `during` disturbs the first attempt."""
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
    cluster.wait_ok()


def moves_with_kills(cluster: Cluster, rounds: int, is_within: bool, seed: int,
                     progress: Callable[[str], None] = lambda text: None) -> dict[str, Any]:
    """Migrates back and forth `rounds` times, with a kill -9 after or during each migration."""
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
