"""One writing client for each node. In each tick it sends its node one write for every shard,
and reads the shard's oldest value, which shows whether the shard has been emptied.

No network partition separates a writer from its node. All writers run in one thread, one after
another. That costs little, and puts the writes to different nodes in a known order, which is needed
to detect two primaries that accept writes at once."""
import time
from collections.abc import Iterator
from typing import Any

from resp_client import Client, ReplyError, encode

from ..clients import REFUSALS, Request, with_epoch
from ..history import REFUSED, UNKNOWN, Write
from ..nodes import PORT, SENTINEL_PORT, Node
from ..topology import fields_of
from .hosts import SERVICE

# How long a writer waits for a reply. Then the next writer has its turn, and the reply is read in a
# later tick.
REPLY_SECONDS = 0.02
GLANCE_SECONDS = 0.001
# A written value is tick * VALUES_PER_TICK + the node's index, so this must exceed the number of
# nodes.
VALUES_PER_TICK = 1000


def tick_of(write: Write) -> int:
    return write.value // VALUES_PER_TICK


class Connection:
    """A client connection that sends one pipeline of requests at a time, and never blocks long for
    the replies."""

    def __init__(self, address: str, port: int) -> None:
        self.address, self.port = address, port
        self.client: Any = None
        self.awaited = 0
        self.replies: list[Any] = []

    def send(self, requests: list[Request]) -> None:
        self.awaited, self.replies = len(requests), []
        try:
            self.client = self.client or Client(self.port, self.address, timeout=REPLY_SECONDS)
            self.client.send_bytes(b"".join(encode(*request) for request in requests))
        except OSError as error:
            self.fail(error)

    def fail(self, error: OSError) -> None:
        self.replies += [error] * (self.awaited - len(self.replies))
        if self.client:
            self.client.close()
        self.client = None

    def receive(self, seconds: float) -> list[Any]:
        """Returns all awaited replies, or an empty list on a timeout. An OSError stands for each
        reply that will never come."""
        try:
            while len(self.replies) < self.awaited:
                self.client.settimeout(seconds)
                self.replies.append(self.client.read())
        except TimeoutError:
            return []
        except OSError as error:
            self.fail(error)
        replies, self.replies, self.awaited = self.replies, [], 0
        return replies


class Writer:
    def __init__(self, node: Node, keys: list[str], began: float) -> None:
        self.node, self.keys, self.began = node, keys, began
        self.connection = Connection(node.address, PORT)
        self.sent: list[Write] = []
        self.refusals: dict[str, str] = {}  # for each key, the error that refused its last write
        # For each acknowledged write, by key and value: the tick of the oldest value in that key.
        self.oldest_ticks: dict[tuple[str, int], int] = {}

    def turn(self, tick: int) -> Iterator[Write]:
        """Sends this tick's writes. Yields each write twice: with an unknown outcome when it is
        sent, and again when its reply has come."""
        yield from self.collect(GLANCE_SECONDS)
        if self.connection.awaited or self.node.process is None or not self.may_write():
            return
        value, now = tick * VALUES_PER_TICK + self.node.index, time.monotonic() - self.began
        self.sent = [Write(key, value, self.node.index, now, now, UNKNOWN) for key in self.keys]
        self.connection.send([*(("RPUSH", key, value) for key in self.keys),
                              *(("LINDEX", key, 0) for key in self.keys), ("CLUSTER", "INFO")])
        yield from self.sent
        yield from self.collect(REPLY_SECONDS)

    def collect(self, seconds: float) -> Iterator[Write]:
        replies = self.connection.receive(seconds)
        now = time.monotonic() - self.began
        for write, reply, oldest in zip(self.sent, replies, replies[len(self.keys):]):
            if isinstance(reply, ReplyError) and reply.code in REFUSALS:
                self.refusals[write.key] = str(reply)
                yield write._replace(end=now, outcome=REFUSED, error=reply.code)
                continue
            self.refusals.pop(write.key, None)
            reply, epoch = self.with_epoch(reply, replies[-1])
            if isinstance(reply, int):
                if isinstance(oldest, bytes):
                    self.oldest_ticks[write.key, write.value] = int(oldest) // VALUES_PER_TICK
                yield Write(write.key, write.value, write.node, write.start, now, position=reply,
                            epoch=epoch)

    def may_write(self) -> bool:
        return True

    def with_epoch(self, reply: Any, info: Any) -> tuple[Any, int]:
        return with_epoch(reply, info)


class SentinelWriter(Writer):
    """A client that writes to its node only while the Sentinel on the same host names that node as
    the primary. A replaced primary restarts as a primary, and it would be unfair to count writes
    that no real client of Sentinel would send to it."""

    def __init__(self, node: Node, keys: list[str], began: float) -> None:
        super().__init__(node, keys, began)
        self.sentinel = Connection(node.address, SENTINEL_PORT)
        self.is_named, self.epoch = False, 0

    def may_write(self) -> bool:
        if not self.sentinel.awaited:
            self.sentinel.send([("SENTINEL", "GET-MASTER-ADDR-BY-NAME", SERVICE),
                                ("SENTINEL", "MASTER", SERVICE)])
        if replies := self.sentinel.receive(REPLY_SECONDS):
            address, state = replies
            self.is_named = isinstance(state, list) and address[0].decode() == self.node.address
            if self.is_named:
                self.epoch = int(fields_of(state)[b"config-epoch"])
        return self.is_named

    def with_epoch(self, reply: Any, info: Any) -> tuple[Any, int]:
        return reply, self.epoch
