"""Test helpers for clusters with proxy-port. Database 0 follows the ordinary cluster rules,
database 1 lets the proxy split a request over slots, and databases 2 to 15 are each pinned to one
slot."""
from __future__ import annotations

import threading
from typing import Any

import eirtest
import planner
import slot_moves
import voters
from eirtest import Client, Cluster, Server, wait_until

ORDINARY, SPLIT, PINNED = 0, 1, 2
OPTIONS = {"cluster_databases": 2, "proxy_split_databases": SPLIT,
           "cluster_pinned_databases": "2-15"}
# Server options for tests whose clients never send SELECT. Database 0 is pinned: all its keys are
# in slot 0.
ONLY_PINNED = {"proxy_split_databases": "", "cluster_pinned_databases": 0}
CLOSED = object()


def pinned_slot(database: int) -> int:
    return int(format(database, "014b")[::-1], 2)


def proxy_port(node: Server) -> int:
    return int(node.options["proxy-port"])


def connect(node: Server, database: int = 0, **options: Any) -> Client:
    """A client of the node's proxy-port."""
    client = Client(proxy_port(node), **options)
    if database:
        client.call("SELECT", database)
    return client


def ask_anew(node: Server, *words: Any, database: int = 0) -> Any:
    """Sends a command on a new connection to the node's proxy port. Returns the reply, or CLOSED if
    the connection fails."""
    try:
        with connect(node, database) as client:
            return client.ask(*words)
    except ConnectionError:
        return CLOSED


def counter(node: Server, name: str) -> int:
    """The field eir_proxy_NAME of INFO."""
    with node.client() as client:
        return int(client.info("clients")["eir_proxy_" + name])


def move_slot(cluster: Cluster, slot: int, last: int | None = None) -> Server:
    """Migrates `slot`, or the slots from `slot` to `last`, to another primary, and returns that
    primary. All these slots must have the same owner."""
    source = cluster.primary_of(slot)
    target = next(node for node in cluster.primaries() if node is not source)
    slot_moves.move(source, target, slot, slot if last is None else last)
    wait_until(lambda: cluster.primary_of(slot) is target)
    return target


def wait_blocked(node: Server, count: int = 1) -> None:
    """Waits until `count` clients are blocked at this node, whether they are connected directly or
    through a proxy."""
    wait_until(lambda: int(node.client().info("clients")["blocked_clients"]) == count,
               what="%d clients are blocked at %s" % (count, node.name))


class Appender(threading.Thread):
    """A client that appends rising numbers to lists, in pipelines on one connection. It never
    retries a request."""

    def __init__(self, client: Client, keys: list[str]) -> None:
        super().__init__(daemon=True)
        self.client, self.keys = client, keys
        self.count = 0
        self.failure: object = None
        self.ends = threading.Event()

    def __enter__(self) -> Appender:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ends.set()
        self.join()

    def run(self) -> None:
        while not self.ends.is_set() and self.failure is None:
            eirtest.pace()
            numbers = range(self.count, self.count + 20)
            requests = [("RPUSH", self.keys[number % len(self.keys)], number) for number in numbers]
            try:
                replies = self.client.pipeline(requests)
            except OSError as error:
                self.failure = error
                return
            if replies != [number // len(self.keys) + 1 for number in numbers]:
                self.failure = replies
            self.count += len(numbers)

    def wait_progress(self) -> None:
        goal = self.count + 100
        wait_until(lambda: self.count >= goal or self.failure is not None, 30, "100 more appends")
        assert self.failure is None, self.failure

    def audit(self) -> None:
        """Checks that the lists hold each appended number exactly once, and in order."""
        assert self.failure is None, self.failure
        for index, key in enumerate(self.keys):
            found = [int(word) for word in self.client.call("LRANGE", key, 0, -1)]
            assert found == list(range(index, self.count, len(self.keys))), key


def add_ports(cluster: Cluster) -> Cluster:
    for node in cluster.nodes:
        node.options["proxy-port"] = eirtest.free_port()
    return cluster


def start_cluster(shards: int, size: int, **options: Any) -> Cluster:
    """Starts a cluster with proxy ports for all cases of one test class. The class must clean it
    up."""
    cluster = add_ports(Cluster(shards=shards, replicas=size - 1, node_timeout_ms=15000,
                                repl_diskless_sync_delay=0, **{**OPTIONS, **options})).start()
    wait_until(lambda: all(map(voters.is_on, cluster.nodes)), 20, "consensus mode is on")
    return cluster


class ProxyCase(planner.PlannerCase):
    def new_cluster(self, shards: int, size: int, **options: Any) -> Cluster:
        return add_ports(super().new_cluster(shards, size, **{**OPTIONS, **options}))

    def new_server(self, **options: Any) -> Server:
        return super().new_server(**{"proxy_port": eirtest.free_port(), **options})
