"""The workload: clients that append unique values to lists and read them, at a bounded rate.

Clients use a few slots. Every host has a client for each of them, so any partition has clients
on both sides, and a client that waits for one shard does not keep another shard idle. Every
node also has a pinned writer, which obeys no redirection: it shows when a primary that was replaced
goes on writing."""
import contextlib
import functools
import itertools
import random
import re
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any

from resp_client import SLOT_COUNT, Client, ReplyError, key_in_slot

from .history import ACKNOWLEDGED, REFUSED, UNKNOWN, History, Read, Values, Write
from .nodes import PORT, Node
from .topology import Cluster

WRITES_PER_KEY = 60  # roughly; then a slot gets a new key, so that reads stay short
TIMEOUT_SECONDS = 0.5
WAIT_MS = 100
REDIRECTS_MAX = 3
REFUSALS = ("MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "MASTERDOWN", "READONLY",
            "NOREPLICAS", "MISCONF", "OOM", "EXECABORT")

Request = tuple[object, ...]


@functools.lru_cache(maxsize=65536)  # so the reads of a history share their numbers in memory
def value_of(word: bytes) -> int:
    """-1 stands for a value that is not a number, which no client has sent."""
    return int(word) if word.isdigit() else -1


def values_of(reply: list[bytes]) -> Values:
    return tuple(map(value_of, reply))


def replicas_in(view: bytes) -> set[bytes]:
    """The replicas of the node whose CLUSTER NODES this is."""
    lines = [line.split() for line in view.splitlines()]
    myself = next(words[0] for words in lines if b"myself" in words[2])
    return {words[0] for words in lines if words[3] == myself}


class Workload:
    """The state that the clients of one cluster share."""
    slots_per_shard = 2

    def __init__(self, cluster: Cluster, history: History, rate: float, began: float) -> None:
        self.cluster, self.history, self.began = cluster, history, began
        count = self.slots_per_shard * cluster.shards_max
        self.slots = [(2 * index + 1) * SLOT_COUNT // (2 * count) for index in range(count)]
        self.pause_seconds = count * len(cluster.nodes) / rate
        self.key_seconds = 2 * WRITES_PER_KEY * count / rate
        self.pinned_pause_seconds = 2 * len(cluster.nodes) / rate  # they add half of the rate
        self.pinned: dict[Node, int] = {}  # the slot for each pinned writer
        self.values = itertools.count(1)
        self.is_over = threading.Event()
        self.errors: list[Exception] = []

    def now(self) -> float:
        return time.monotonic() - self.began

    def key(self, slot: int) -> str:
        return sys.intern("%s:%d" % (key_in_slot(slot, "list"), self.now() / self.key_seconds))

    def execute(self, node: Node, commands: list[Request]) -> list[Any]:
        """For audits: the replies of a primary or a replica to commands that have one key each."""
        with node.connect() as client:
            return list(client.pipeline([("READONLY",), *commands])[1:])

    def clients(self, seed: int) -> list["LaneClient"]:
        clients = [LaneClient(self, home, slot, seed)
                   for home in self.cluster.nodes for slot in self.slots]
        return clients + [PinnedWriter(self, home, seed) for home in self.cluster.nodes]

    @contextlib.contextmanager
    def running(self, seed: int) -> Iterator[None]:
        clients = self.clients(seed)
        for client in clients:
            client.start()
        try:
            yield
        finally:
            self.is_over.set()
            for client in clients:
                client.join()
        if self.errors:
            raise self.errors[0]


def with_epoch(reply: Any, info: Any) -> tuple[Any, int]:
    """A reply counts only with the epoch from the CLUSTER INFO that followed it."""
    epoch = re.search(rb"cluster_my_epoch:(\d+)", info) if isinstance(info, bytes) else None
    if epoch:
        return reply, int(epoch[1])
    return reply if isinstance(reply, ReplyError) else OSError("no epoch: %s" % info), 0


class LaneClient(threading.Thread):
    route = ""  # see Write

    def __init__(self, workload: Workload, home: Node, slot: int, seed: int) -> None:
        super().__init__(daemon=True)
        self.workload, self.home, self.slot = workload, home, slot
        self.random = random.Random("%d/%d/%d" % (seed, home.index, slot))
        self.pause_seconds = workload.pause_seconds
        self.owner = home  # as far as this client knows
        self.connections: dict[Node, Any] = {}

    def run(self) -> None:
        workload = self.workload
        try:
            with self.home.network.inside(self.home.index):
                while not workload.is_over.wait(self.random.uniform(0, 2 * self.pause_seconds)):
                    self.operate()
        except Exception as error:  # an incomplete history must not be checked
            workload.errors.append(error)
        for connection in self.connections.values():
            connection.close()

    def operate(self) -> None:
        key = self.workload.key(self.slot)
        operation = self.random.choice((self.write, self.read))
        node, is_asking = self.owner, False
        for _ in range(REDIRECTS_MAX):
            error = operation(node, key, is_asking)
            if error is None:
                return
            if not isinstance(error, ReplyError) or error.code not in ("MOVED", "ASK"):
                break
            address = str(error).split()[2].rpartition(":")[0]
            node = next((other for other in self.workload.cluster.nodes
                         if other.address == address), node)
            is_asking = error.code == "ASK"
            if not is_asking:
                self.owner = node
        # A client stays with the node on its own host until that redirects it. So a primary that
        # was replaced has a client that has not heard of the successor.
        if self.owner is not self.home:
            self.owner = self.random.choice(self.workload.cluster.nodes)

    def send(self, node: Node, requests: list[Request]) -> list[Any] | OSError:
        try:
            if node not in self.connections:
                self.connections[node] = Client(PORT, node.address, timeout=TIMEOUT_SECONDS)
            return list(self.connections[node].pipeline(requests))
        except OSError as error:
            if node in self.connections:
                self.connections.pop(node).close()
            return error

    def request(self, node: Node, is_asking: bool, *words: object) -> tuple[Any, int]:
        """The reply or an exception, and the node's epoch right after the command."""
        asking: list[Request] = [("ASKING",)] if is_asking else []
        replies = self.send(node, [*asking, words, ("CLUSTER", "INFO")])
        if isinstance(replies, OSError):
            return replies, 0
        return with_epoch(*replies[-2:])

    def write(self, node: Node, key: str, is_asking: bool) -> Exception | None:
        workload = self.workload
        value, start = next(workload.values), workload.now()
        reply, epoch = self.request(node, is_asking, "RPUSH", key, value)
        write = Write(key, value, node.index, start, workload.now(), ACKNOWLEDGED, epoch=epoch,
                      is_asking=is_asking, route=self.route)
        if isinstance(reply, Exception):
            is_refused = isinstance(reply, ReplyError) and reply.code in REFUSALS
            workload.history.writes.append(
                write._replace(outcome=REFUSED if is_refused else UNKNOWN))
            return reply
        is_confirmed = self.random.random() < 0.5 and self.confirm(node)
        workload.history.writes.append(write._replace(position=reply, is_confirmed=is_confirmed))
        return None

    def confirm(self, node: Node) -> bool:
        cluster = self.workload.cluster
        if cluster.is_declared:
            return self.confirm_by_all(node)
        needed = cluster.replicas_max
        replies = self.send(node, [("WAIT", needed, WAIT_MS)])
        return (isinstance(replies, list) and isinstance(replies[0], int)
                and replies[0] >= max(needed, cluster.replicas_max))

    def confirm_by_all(self, node: Node) -> bool:
        """The planner adds a replica before it removes one, so their number has to be asked for."""
        first = self.send(node, [("CLUSTER", "NODES")])
        if isinstance(first, OSError) or not isinstance(first[0], bytes):
            return False
        replicas = replicas_in(first[0])
        needed = max(len(replicas), self.workload.cluster.replica_count)
        replies = self.send(node, [("WAIT", needed, WAIT_MS), ("CLUSTER", "NODES")])
        return (isinstance(replies, list) and isinstance(replies[0], int) and replies[0] >= needed
                and isinstance(replies[1], bytes) and replicas_in(replies[1]) == replicas)

    def read(self, node: Node, key: str, is_asking: bool) -> Exception | None:
        start = self.workload.now()
        reply, epoch = self.request(node, is_asking, "LRANGE", key, 0, -1)
        if isinstance(reply, Exception):
            return reply
        self.workload.history.reads.append(
            Read(key, values_of(reply), node.index, start, self.workload.now(), epoch, is_asking))
        return None


class PinnedWriter(LaneClient):
    """Writes to the node on its own host, whatever that answers."""

    def __init__(self, workload: Workload, home: Node, seed: int) -> None:
        super().__init__(workload, home, -1, seed)
        self.pause_seconds = workload.pinned_pause_seconds

    def operate(self) -> None:
        slot = self.workload.pinned.get(self.home)
        if slot is not None:
            self.write(self.home, self.workload.key(slot), is_asking=False)

    def confirm(self, node: Node) -> bool:
        return False  # WAIT would idle just when the node is cut off
