"""The workload: clients that append unique values to lists and read them, at a bounded rate.

Clients use a few slots. Every host has a client for each of them, so any partition has clients
on both sides, and a client that waits for one shard does not keep another shard idle. Every
node also has a pinned writer, which obeys no redirection: it shows when a primary that was replaced
goes on writing.

Where the history has to be linearizable, half of the operations are SET and GET on one register in
each slot, and a write counts as acknowledged only with its confirmation."""
import contextlib
import functools
import itertools
import random
import re
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from resp_client import SLOT_COUNT, Client, ReplyError, key_in_slot

from .history import ACKNOWLEDGED, REFUSED, UNKNOWN, History, Read, Values, Write
from .nodes import NOT_NOW, PORT, Node
from .topology import Cluster

# A slot gets a new key after about this many writes, so that the replies to reads stay short.
WRITES_PER_KEY = 60
TIMEOUT_SECONDS = 0.5
PATIENT_SECONDS = 15.0  # a server withholds a synchronous reply for up to 10 s
WAIT_MS = 100
# The timeout of WAIT in runs where every write must be confirmed by replicas. A write that is not
# confirmed in this time is recorded with an unknown outcome.
REQUIRED_WAIT_MS = 400
REDIRECTS_MAX = 3
REFUSALS = ("MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "MASTERDOWN", "READONLY",
            "NOREPLICAS", "MISCONF", "OOM", "EXECABORT")

# How a client confirms its writes in a run that is checked for linearizability: by CLIENT SYNC ON,
# by WAIT, or not at all.
BY_SYNC, BY_WAIT, BY_NOTHING = "sync", "wait", "none"

Request = tuple[object, ...]
Operation = Callable[[Node, str, bool], Exception | None]


@functools.lru_cache(maxsize=65536)  # to save memory, recorded reads share their int objects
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
    reads_replicas = False  # whether each read is sent while the primary has another

    def __init__(self, cluster: Cluster, history: History, rate: float, began: float,
                 confirmation: str | None) -> None:
        self.cluster, self.history, self.began = cluster, history, began
        # How clients confirm their writes, such as BY_WAIT. None: the history need not be
        # linearizable.
        self.confirmation = confirmation
        count = self.slots_per_shard * cluster.shards_max
        self.slots = [(2 * index + 1) * SLOT_COUNT // (2 * count) for index in range(count)]
        self.pause_seconds = count * len(cluster.nodes) / rate
        self.key_seconds = 2 * WRITES_PER_KEY * count / rate
        # The pause between the writes of a client that writes to one node only (PinnedWriter).
        # Together these clients add half of `rate` to the load.
        self.pinned_pause_seconds = 2 * len(cluster.nodes) / rate
        # For each node, the slot used by the client that writes only to that node (PinnedWriter).
        self.pinned: dict[Node, int] = {}
        self.values = itertools.count(1)
        self.is_over = threading.Event()
        self.errors: list[Exception] = []

    def now(self) -> float:
        return time.monotonic() - self.began

    def key(self, slot: int) -> str:
        return sys.intern("%s:%d" % (key_in_slot(slot, "list"), self.now() / self.key_seconds))

    def register(self, slot: int) -> str:
        return sys.intern(key_in_slot(slot, "register"))

    def execute(self, node: Node, commands: list[Request]) -> list[Any]:
        """Runs single-key commands directly on a primary or a replica, and returns the replies.
        Audits use it to read each node's data."""
        with node.connect() as client:
            return list(client.pipeline([("READONLY",), *commands])[1:])

    def clients(self, seed: int) -> list["LaneClient"]:
        clients = [LaneClient(self, home, slot, seed)
                   for home in self.cluster.nodes for slot in self.slots]
        return clients + [self.pinned_writer(home, seed) for home in self.cluster.nodes]

    def pinned_writer(self, home: Node, seed: int) -> "PinnedWriter":
        return PinnedWriter(self, home, seed)

    @contextlib.contextmanager
    def running(self, seed: int, further: Iterable["LaneClient"] = ()) -> Iterator[None]:
        clients = [*self.clients(seed), *further]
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
    """Pairs a reply with the node's epoch, from the CLUSTER INFO that followed it. If that has no
    epoch, a successful reply is replaced by an error."""
    epoch = re.search(rb"cluster_my_epoch:(\d+)", info) if isinstance(info, bytes) else None
    if epoch:
        return reply, int(epoch[1])
    return reply if isinstance(reply, ReplyError) else OSError("no epoch: %s" % info), 0


class LaneClient(threading.Thread):
    route = ""  # how this client reaches the primary; recorded as Write.route
    timeout_seconds = TIMEOUT_SECONDS

    def __init__(self, workload: Workload, home: Node, slot: int, seed: int) -> None:
        super().__init__(daemon=True)
        self.workload, self.home, self.slot = workload, home, slot
        self.random = random.Random("%d/%d/%d" % (seed, home.index, slot))
        self.pause_seconds = workload.pause_seconds
        self.owner = home  # the node that this client believes to own its slot
        self.connections: dict[Node, Any] = {}

    def run(self) -> None:
        workload = self.workload
        try:
            with self.home.network.inside(self.home.index):
                while not workload.is_over.wait(self.random.uniform(0, 2 * self.pause_seconds)):
                    self.operate()
        except Exception as error:
            # Record any failure of this client: its record of operations is then incomplete, and
            # must not be checked.
            workload.errors.append(error)
        self.close()

    def close(self) -> None:
        for connection in self.connections.values():
            connection.close()

    def choose(self, slot: int) -> tuple[Operation, str]:
        if self.workload.confirmation and self.random.random() < 0.5:
            return self.random.choice((self.set, self.get)), self.workload.register(slot)
        return self.random.choice((self.write, self.read)), self.workload.key(slot)

    def operate(self) -> None:
        operation, key = self.choose(self.slot)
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
        # A client keeps using the node on its own host until it is redirected. That way a primary
        # that was replaced still gets requests, from a client that has not heard of the new
        # primary.
        if self.owner is not self.home:
            self.owner = self.random.choice(self.workload.cluster.nodes)

    def open(self, port: int, address: str) -> Any:
        client = Client(port, address, timeout=self.timeout_seconds)
        if self.workload.confirmation == BY_SYNC:
            try:
                client.call("CLIENT", "SYNC", "ON")
            except NOT_NOW as error:
                client.close()
                raise OSError("CLIENT SYNC failed: %s" % error) from error
        return client

    def send(self, node: Node, requests: list[Request]) -> list[Any] | OSError:
        try:
            if node not in self.connections:
                self.connections[node] = self.open(PORT, node.address)
            return list(self.connections[node].pipeline(requests))
        except OSError as error:
            if node in self.connections:
                self.connections.pop(node).close()
            return error

    def request(self, node: Node, is_asking: bool, *words: object) -> tuple[Any, int]:
        """Sends a command to the node. Returns its reply or an exception, and the node's config
        epoch right after the command."""
        asking: list[Request] = [("ASKING",)] if is_asking else []
        replies = self.send(node, [*asking, words, ("CLUSTER", "INFO")])
        if isinstance(replies, OSError):
            return replies, 0
        return with_epoch(*replies[-2:])

    def write(self, node: Node, key: str, is_asking: bool) -> Exception | None:
        return self.send_write("RPUSH", self.workload.history.writes, node, key, is_asking)

    def set(self, node: Node, key: str, is_asking: bool) -> Exception | None:
        return self.send_write("SET", self.workload.history.register_writes, node, key, is_asking)

    def send_write(self, command: str, writes: list[Write], node: Node, key: str,
                   is_asking: bool) -> Exception | None:
        workload = self.workload
        value, start = next(workload.values), workload.now()
        reply, epoch = self.request(node, is_asking, command, key, value)
        if workload.confirmation == BY_WAIT and not isinstance(reply, Exception):
            needed = workload.history.copies - 1
            if self.wait(node, needed, REQUIRED_WAIT_MS) < needed:
                reply = TimeoutError("WAIT counted too few replicas")
        write = Write(key, value, node.index, start, workload.now(), ACKNOWLEDGED, epoch=epoch,
                      is_asking=is_asking, route=self.route)
        if isinstance(reply, Exception):
            code = reply.code if isinstance(reply, ReplyError) else ""
            writes.append(write._replace(outcome=REFUSED if code in REFUSALS else UNKNOWN,
                                         error=code))
            return reply
        is_confirmed = bool(workload.confirmation) or (
            self.random.random() < 0.5 and self.confirm(node))
        writes.append(write._replace(position=reply if command == "RPUSH" else 0,
                                     is_confirmed=is_confirmed))
        return None

    def wait(self, node: Node, needed: int, timeout_ms: int) -> int:
        """Sends WAIT, and returns the number of replicas in its reply; -1 after an error or no
        reply."""
        replies = self.send(node, [("WAIT", needed, timeout_ms)])
        return replies[0] if isinstance(replies, list) and isinstance(replies[0], int) else -1

    def confirm(self, node: Node) -> bool:
        cluster = self.workload.cluster
        if cluster.is_declared:
            return self.confirm_by_all(node)
        needed = cluster.replicas_max
        return self.wait(node, needed, WAIT_MS) >= max(needed, cluster.replicas_max)

    def confirm_by_all(self, node: Node) -> bool:
        """Whether WAIT counts all replicas of the node. Their number is read from CLUSTER NODES,
        because it varies: the planner adds a replica before it removes one."""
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

    def get(self, node: Node, key: str, is_asking: bool) -> Exception | None:
        start = self.workload.now()
        reply, epoch = self.request(node, is_asking, "GET", key)
        if isinstance(reply, Exception):
            return reply
        values = () if reply is None else (value_of(reply),)
        self.workload.history.register_reads.append(
            Read(key, values, node.index, start, self.workload.now(), epoch, is_asking))
        return None


class PinnedWriter(LaneClient):
    """A client that keeps writing to the node on its own host, even after errors and redirects.
    Where the history has to be linearizable it also reads, and waits for replies that other clients
    give up on."""

    def __init__(self, workload: Workload, home: Node, seed: int) -> None:
        super().__init__(workload, home, -1, seed)
        self.pause_seconds = workload.pinned_pause_seconds
        if workload.confirmation:
            self.timeout_seconds = PATIENT_SECONDS

    def operate(self) -> None:
        slot = self.workload.pinned.get(self.home)
        if slot is not None and self.workload.confirmation:
            operation, key = self.choose(slot)
            operation(self.home, key, False)
        elif slot is not None:
            self.write(self.home, self.workload.key(slot), is_asking=False)

    def confirm(self, node: Node) -> bool:
        return False  # no WAIT: it would block this writer just when the node is cut off
