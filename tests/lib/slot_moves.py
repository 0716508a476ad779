"""Helpers for tests of slot migration: jobs, data of every type, and writers with an audit."""
from __future__ import annotations

import random
import threading
from typing import Any

import cli
import eirtest
from eirtest import ReplyError, Server, wait_until

ENDS = ("success", "failed", "cancelled")
BY_KEYS = ("--cluster-pipeline", "10")  # options that make --cluster reshard move keys by MIGRATE
Job = dict[str, Any]


def jobs(node: Server) -> list[Job]:
    """CLUSTER GETSLOTMIGRATIONS, newest first."""
    rows = [[word.decode() if isinstance(word, bytes) else word for word in row]
            for row in node.call("CLUSTER", "GETSLOTMIGRATIONS")]
    return [dict(zip(row[::2], row[1::2])) for row in rows]


def wait_state(node: Server, *states: str) -> Job:
    """Waits until the node's newest slot migration is in one of these states, and returns the
    description of that migration."""
    def look() -> Job | None:
        return next((job for job in jobs(node)[:1] if job["state"] in states), None)
    found: Job = wait_until(look, 20, "the job of %s is %s" % (node.name, " or ".join(states)))
    return found


def begin(source: Server, target: Server, *bounds: int) -> None:
    source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", *bounds, "NODE", target.id)


def move(source: Server, target: Server, *bounds: int) -> None:
    begin(source, target, *bounds)
    job = wait_state(source, *ENDS)
    assert job["state"] == "success", (job, jobs(target)[:1])


def reshard(program: str, source: Server, target: Server, count: int, *words: str) -> None:
    cli.run(program, "--cluster", "reshard", source.address, "--cluster-yes", "--cluster-from",
            source.id, "--cluster-to", target.id, "--cluster-slots", count, *words, status=0)


def fill_types(node: Server, slot: int, db: int = 0) -> None:
    """Writes eight keys: every type, small and large, with expiry times."""
    tag = eirtest.key_in_slot(slot)
    many = range(2000)
    with node.client() as client:
        for request in [
                ("SELECT", db), ("SET", tag + "text", b"\0\r\n" * 200000, "EXAT", 4000000000),
                ("SET", tag + "number", 7), ("RPUSH", tag + "list", *many),
                ("SADD", tag + "set", "x", *many), ("ZADD", tag + "zset", "-inf", "x", *many),
                ("HSET", tag + "hash", *many), ("HEXPIRE", tag + "hash", 9000, "FIELDS", 1, 2),
                ("PFADD", tag + "count", *many), ("XADD", tag + "stream", "1-1", "a", "b"),
                ("XGROUP", "CREATE", tag + "stream", "g", 0),
                ("XREADGROUP", "GROUP", "g", "c", "STREAMS", tag + "stream", ">")]:
            client.call(*request)


def read_types(node: Server, slot: int, db: int = 0) -> list[Any]:
    """Reads back the values that fill_types wrote, from a primary or its replica. Returns an empty
    list if the slot has no keys."""
    tag = eirtest.key_in_slot(slot)
    with node.client() as client:
        if client.pipeline([("READONLY",), ("SELECT", db),
                            ("CLUSTER", "COUNTKEYSINSLOT", slot)])[2] == 0:
            return []
        # Round the expiry time, which shifts a little because MIGRATE sends a relative TTL.
        ends = round(client.call("EXPIRETIME", tag + "text"), -3)
        return [ends] + [client.call(word, tag + name, *rest) for word, name, *rest in [
            ("GET", "text"), ("GET", "number"), ("LRANGE", "list", 0, -1),
            ("SCARD", "set"), ("ZRANGE", "zset", 0, 9, "WITHSCORES"), ("ZCARD", "zset"),
            ("HMGET", "hash", *range(0, 2000, 50)), ("HPEXPIRETIME", "hash", "FIELDS", 2, 2, 4),
            ("PFCOUNT", "count"), ("XRANGE", "stream", "-", "+"), ("XPENDING", "stream", "g")]]


class Appender(threading.Thread):
    """Pushes unique numbers to a list in each slot, in pipelines that end with WAIT 1, so that an
    audit can find both lost and duplicated writes."""

    def __init__(self, cluster: eirtest.Cluster, slots: range, name: str = "log") -> None:
        super().__init__(daemon=True)
        self.cluster = cluster
        self.keys = list(eirtest.keys_of_slots(slots, name).values())
        self.confirmed: dict[str, list[int]] = {key: [] for key in self.keys}
        self.count = 0
        self.number = 0
        self.errors: set[str] = set()
        self.ends = threading.Event()

    def __enter__(self) -> Appender:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ends.set()
        self.join()

    def _write(self, client: eirtest.Client) -> int | None:
        """Sends one pipeline. Returns the port that it was redirected to, if any."""
        writes = [("RPUSH", key, self.number + i)
                  for i, key in enumerate(random.choices(self.keys, k=100))]
        self.number += len(writes)
        *replies, copies = client.pipeline([*writes, ("WAIT", 1, 2000)])
        port = None
        for (_, key, number), reply in zip(writes, replies):
            if isinstance(reply, ReplyError):
                self.errors.add(reply.code)
                port = int(str(reply).rpartition(":")[2]) if reply.code == "MOVED" else port
            elif isinstance(copies, int) and copies >= 1:
                self.confirmed[key].append(number)
                self.count += 1
        return port

    def run(self) -> None:
        port = None
        while not self.ends.is_set():
            try:
                with eirtest.Client(port or random.choice(self.cluster.nodes).port) as client:
                    port = None
                    while port is None and not self.ends.is_set():
                        port = self._write(client)
                        eirtest.pace(0.01)
            except OSError:
                self.errors.add("connection")
                port = None

    def wait_progress(self, writes: int = 300) -> None:
        wanted = self.count + writes
        wait_until(lambda: self.count >= wanted, 30, "%d more confirmed writes" % writes)

    def audit(self) -> tuple[int, int]:
        """Confirmed writes that are missing, and writes that are there twice."""
        missing = doubled = 0
        with self.cluster.client() as client:
            for key, numbers in self.confirmed.items():
                found = [int(word) for word in client.call("LRANGE", key, 0, -1)]
                missing += len(set(numbers) - set(found))
                doubled += len(found) - len(set(found))
        return missing, doubled
