"""Seeded vectors for the tests of graphs, and the check of queries against a naive search."""
from __future__ import annotations

import heapq
import math
import random
import struct
from typing import Any, Iterable

from eirtest import Server, wait_until
from formats.search_replies import as_map, plain

DIMENSION = 32
K = 10
RECALL_MIN = 0.95
QUERY_COUNT = 20
# A server that keeps no keys on disk writes no cache file either.
SAVING = {"save": "3600 1"}

Vector = tuple[float, ...]
Request = tuple[Any, ...]


def field(name: str = "v", m: int = 8, ef_construction: int = 64) -> Request:
    return ("v", "AS", name, "VECTOR", "HNSW", 12, "TYPE", "FLOAT32", "DIM", DIMENSION,
            "DISTANCE_METRIC", "L2", "M", m, "EF_CONSTRUCTION", ef_construction, "EF_RUNTIME", 40)


CREATE = ("FT.CREATE", "i", "PREFIX", 1, "k:", "SCHEMA", "half", "TAG", *field())
# For 2,000 vectors, the graphs of this index take minutes.
CREATE_SLOW = (*CREATE,
               *(word for number in range(300) for word in field("v%d" % number, 128, 4096)))


def packed(vector: Vector) -> bytes:
    return struct.pack("<%df" % DIMENSION, *vector)


def figure(node: Server, name: str) -> int:
    with node.client() as client:
        return int(client.info("search")["eir_search_" + name])


def unlinked_count(node: Server, *words: str) -> int:
    return int(as_map(plain(node.call("FT.INFO", "i", *words)))[b"vectors_unlinked"])


def wait_built(nodes: Iterable[Server]) -> None:
    """Waits until the graphs have all vectors, and the cache file has the graphs."""
    def is_built(node: Server) -> bool:
        with node.client() as client:
            info = client.info("search")
        return all(info["eir_search_" + name] == "0" for name in (
            "backfills", "stale_keys", "vectors_unlinked", "graph_work_pending"))
    for node in nodes:
        wait_until(lambda node=node: is_built(node), 60, "%s has built its graphs" % node.name)


class Vectors:
    """The keys that a server should have. Their vectors lie in 20 overlapping clusters."""

    def __init__(self, seed: int = 1) -> None:
        self.chance = random.Random(seed)
        self.centers = [[self.chance.gauss(0, 1) for _ in range(DIMENSION)] for _ in range(20)]
        self.stored: dict[int, Vector] = {}

    def draw(self) -> Vector:
        # A multiple of 1/64 is the same number in a server's floats.
        return tuple(round(64 * self.chance.gauss(mean, 0.6)) / 64
                     for mean in self.chance.choice(self.centers))

    def writes(self, numbers: Iterable[int]) -> list[Request]:
        fresh = {number: self.draw() for number in numbers}
        self.stored.update(fresh)
        return [("HSET", "k:%d" % number, "half", number % 2, "v", packed(vector))
                for number, vector in fresh.items()]

    def deletions(self, numbers: range) -> list[Request]:
        for number in numbers:
            del self.stored[number]
        return [("DEL", "k:%d" % number) for number in numbers]

    def hit_count(self, client: Any, is_filtered: bool) -> int:
        """Sends one query, and checks all that a graph must not change. Returns how many of the
        rows are among the nearest."""
        query = self.draw()
        # With a filter, so few vectors would be scanned.
        text = ("@half:{1}=>[KNN %d @v $q HYBRID_POLICY BATCHES AS d]" if is_filtered
                else "*=>[KNN %d @v $q AS d]") % K
        total, *rows = client.call("FT.SEARCH", "i", text, "RETURN", 1, "d",
                                   "PARAMS", 2, "q", packed(query))
        truth = {b"k:%d" % number: math.dist(query, vector) ** 2
                 for number, vector in self.stored.items() if number % 2 or not is_filtered}
        found = {key: float(fields[1]) for key, fields in zip(rows[::2], rows[1::2])}
        assert (total, len(rows), len(found)) == (K, 2 * K, K), (total, rows)
        assert list(found.values()) == sorted(found.values()), found
        for key, distance in found.items():
            assert math.isclose(distance, truth.get(key, -1), rel_tol=1e-5), (key, distance)
        bound = heapq.nsmallest(K, truth.values())[-1]
        return sum(truth[key] <= bound for key in found)

    def check(self, node: Server, searched: Iterable[Server] = ()) -> None:
        """Asks `node`. Each of `searched` must use its graph for every query."""
        before = {each: figure(each, "graph_searches") for each in searched}
        with node.client() as client:
            hits = sum(self.hit_count(client, number % 2 == 1) for number in range(QUERY_COUNT))
        recall = hits / (K * QUERY_COUNT)
        assert recall >= RECALL_MIN, "the recall at %s is %.3f" % (node.name, recall)
        for each, count in before.items():
            assert figure(each, "graph_searches") >= count + QUERY_COUNT, each.name + " has scanned"
