"""CLUSTER MIGRATESLOTS in three shards of two nodes, while a client writes to the moving keys."""
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import eirtest
import slot_moves
from eirtest import Cluster, Server

from .servers import SIDES, Figure, Figures, cluster
from .sizes import Sizes

SLOTS = 1000
VALUE = "v" * 100
BATCH = 5000


def _longest_write(source: Server, keys: list[str], is_over: threading.Event) -> float:
    """Writes about once a millisecond, and follows redirections."""
    longest = 0.0
    with eirtest.ClusterClient([source.port], pause=0.001) as client:
        while not is_over.wait(0.001):
            start = time.monotonic()
            client.call("SET", random.choice(keys), VALUE)
            longest = max(longest, time.monotonic() - start)
    return longest


def _move(nodes: Cluster, source: Server, target: Server, keys: list[str]) -> tuple[float, float]:
    """Migrates the slots. Returns the seconds until the source reports `success`, and the seconds
    that the slowest write took."""
    nodes.wait_ok()
    is_over = threading.Event()
    with ThreadPoolExecutor() as pool:
        writer = pool.submit(_longest_write, source, keys, is_over)
        try:
            start = time.monotonic()
            slot_moves.move(source, target, 0, SLOTS - 1)
            seconds = time.monotonic() - start
            # Keep measuring while the source deletes the migrated keys, which may also delay a
            # write.
            time.sleep(0.3)
        finally:
            is_over.set()
    assert target.call("DBSIZE") == len(keys), "the target lacks keys"
    return seconds, writer.result()


def moves(sizes: Sizes) -> Figures:
    tags = list(eirtest.keys_of_slots(range(SLOTS)).values())
    keys = ["{%s}%d" % (tags[number % SLOTS], number) for number in range(sizes.moved_keys)]
    for side in SIDES:
        with cluster(side, 3, 2) as nodes:
            pair = [nodes.primary_of(0), nodes.primary_of(eirtest.SLOT_COUNT - 1)]
            with pair[0].client() as client:
                for at in range(0, len(keys), BATCH):
                    client.pipeline([("SET", key, VALUE) for key in keys[at:at + BATCH]])
            seconds, waits = zip(*(_move(nodes, pair[index % 2], pair[1 - index % 2], keys)
                                   for index in range(sizes.slow_rounds)))
            yield Figure("move-time", side, list(seconds))
            yield Figure("move-wait", side, list(waits))
