"""The workload in standalone client mode, for clients without cluster support.

A client takes one of two routes: it connects to `primary-port`, or asks `sentinel-port` for the
primary. Each route has its own keys, so that its outages can be seen. The routes share only the
keys of the clients that write to one fixed node (PinnedWriter). Every command runs twice in one
transaction: on its key, and on a second key in another slot and database. Both replies must be
equal."""
import zlib
from typing import Any

from resp_client import Client, ReplyError

from .clients import TIMEOUT_SECONDS, LaneClient, PinnedWriter, Request, Workload, with_epoch
from .history import REFUSED, Incident, Write
from .nodes import CLUSTER_VIEW, NOT_NOW, PORT, PRIMARY_PORT, SENTINEL_PORT, Node

DATABASES = 16


def transaction_of(command: Request) -> list[Request]:
    name, key, *words = command
    database = zlib.crc32(str(key).encode()) % DATABASES
    twin = "twin:" + str(key).replace("{", "(")
    return [("SELECT", database), ("MULTI",), command, ("SELECT", (database + 1) % DATABASES),
            (name, twin, *words), ("ROLE",), ("EXEC",)]


class StandaloneWorkload(Workload):
    # The workload uses three slots: one for the clients of primary-port, one for those of
    # sentinel-port, and the last for writers that always use the same node.
    slots_per_shard = 3

    def record(self, kind: str, text: str) -> None:
        self.history.incidents.append(Incident(kind, self.now(), text))

    def reply_of(self, node: Node, command: Request, executed: Any) -> Any:
        """Extracts the command's reply from `executed`, the EXEC reply of the transaction that
        wrapped the command."""
        if not isinstance(executed, list):
            return executed
        reply, _, twin, _ = executed
        if reply != twin:
            self.record("torn_transactions", "%s answered %s %s with %.200r, for its twin %.200r"
                        % (node, *command[:2], reply, twin))
        return reply

    def execute(self, node: Node, commands: list[Request]) -> list[Any]:
        requests = [request for command in commands for request in transaction_of(command)]
        with node.connect() as client:
            replies = client.pipeline(requests)
        executed = [reply for request, reply in zip(requests, replies) if request == ("EXEC",)]
        return [self.reply_of(node, *pair) for pair in zip(commands, executed)]

    def clients(self, seed: int) -> list[LaneClient]:
        relayed, sentinel, shared = self.slots
        lanes = [(RelayedClient, relayed), (SentinelClient, sentinel)]
        clients: list[LaneClient] = []
        for home in self.cluster.nodes:
            clients += [kind(self, home, slot, seed)
                        for kind, slot in (*lanes, (lanes[home.index % 2][0], shared))]
            clients.append(self.pinned_writer(home, seed))
        return clients

    def pinned_writer(self, home: Node, seed: int) -> PinnedWriter:
        return PinnedTransactions(self, home, seed)


class PinnedTransactions(PinnedWriter):
    """A writing client that sends CLIENT CAPA cluster-view, so the node keeps its connection open
    when the node's role changes. Only the node's error replies then keep it from writing to a
    primary that was replaced."""
    workload: StandaloneWorkload

    def request(self, node: Node, is_asking: bool, *words: object) -> tuple[Any, int]:
        replies = self.send(node, [CLUSTER_VIEW, *transaction_of(words), ("CLUSTER", "INFO")])
        if isinstance(replies, OSError):
            return replies, 0
        return with_epoch(self.workload.reply_of(node, words, replies[-2]), replies[-1])


class RoutedClient(LaneClient):
    """A client with one connection, to the node `owner`. Like an application, it never asks for the
    cluster's topology. A node closes such a connection when its role changes, so all requests on
    the connection belong to one config epoch."""
    workload: StandaloneWorkload
    epoch = 0

    def address_by(self, entry: Node) -> tuple[int, str]:
        raise NotImplementedError

    def connect(self, entry: Node) -> None:
        address = self.address_by(entry)
        connection = self.open(*address)
        bound = connection.call("CONFIG", "GET", "bind")
        with Client(*address, timeout=TIMEOUT_SECONDS) as second:
            second.call(*CLUSTER_VIEW)
            if second.call("CONFIG", "GET", "bind") != bound:
                raise OSError("the primary has changed")
            self.epoch = int(second.cluster_info()["cluster_my_epoch"])
        self.owner = next(node for node in self.workload.cluster.nodes
                          if node.address == bound[1].decode())
        self.connections[self.owner] = connection

    def operate(self) -> None:
        workload = self.workload
        key, start = workload.key(self.slot), workload.now()
        if not self.connections:
            entry = self.random.choice([self.home, *workload.cluster.nodes])
            try:
                self.connect(entry)
            except NOT_NOW:  # log the failed connect as a refused write, so it counts as downtime
                workload.history.writes.append(
                    Write(key, next(workload.values), entry.index, start, workload.now(), REFUSED))
                return
        operation, key = self.choose(self.slot)
        error = operation(self.owner, key, False)
        if error and self.connections:
            self.connections.pop(self.owner).close()

    def request(self, node: Node, is_asking: bool, *words: object) -> tuple[Any, int]:
        replies = self.send(node, transaction_of(words))
        if isinstance(replies, OSError):
            return replies, 0
        reply = self.workload.reply_of(node, words, replies[-1])
        if not isinstance(reply, ReplyError) and replies[-1][-1][0] != b"master":
            self.meet_replica(node)
            return OSError("a replica's data may be stale"), 0
        return reply, self.epoch

    def meet_replica(self, node: Node) -> None:
        """Called when the client has reached a replica. By default that is no error: a Sentinel's
        answer may be out of date by the time the client connects."""


class RelayedClient(RoutedClient):
    route = "relayed"

    def address_by(self, entry: Node) -> tuple[int, str]:
        return PRIMARY_PORT, entry.address

    def meet_replica(self, node: Node) -> None:
        self.workload.record("replicas_at_primary_port", "%s answered as a replica" % node)


class SentinelClient(RoutedClient):
    route = "sentinel"

    def address_by(self, entry: Node) -> tuple[int, str]:
        with Client(SENTINEL_PORT, entry.address, timeout=TIMEOUT_SECONDS) as sentinel:
            reply = sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
        if reply is None:
            raise OSError("%s names no primary" % entry)
        assert int(reply[1]) == PORT, reply
        return PORT, reply[0].decode()
