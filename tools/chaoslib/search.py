"""The clients of --search, which work beside the others.

Each write creates a hash of its own, whose field `n` is the write's value. Nothing is deleted, so
a query for a range of values must return each confirmed write in that range, once."""
from resp_client import Client, ReplyError, key_in_slot

from .clients import REFUSALS, LaneClient, Operation, Workload, value_of
from .history import ACKNOWLEDGED, UNKNOWN, Query, Write
from .nodes import NOT_NOW, PORT, PROXY_PORT, Node
from .topology import Cluster, NotYet

CREATE = "FT.CREATE", "documents", "PREFIX", 1, "document", "SCHEMA", "n", "NUMERIC"
# The width of a query's range. All clients draw from the same values, so few are documents.
RANGE = 2000
QUERY_SECONDS = 3.0


def create_index(node: Node) -> None:
    try:
        node.call(*CREATE)
    except ReplyError as error:  # an earlier attempt may have lost only its reply
        if "already exists" not in str(error):
            raise


def check_service(cluster: Cluster) -> None:
    """Raises NotYet unless each node answers a query, or redirects it to the only shard."""
    is_one_shard = len(cluster.healthy_shards()) == 1
    for node in cluster.nodes:
        try:
            node.call("FT.SEARCH", "documents", "*", "LIMIT", 0, 0)
        except ReplyError as error:
            if not (is_one_shard and error.code == "MOVED"):
                raise NotYet("%s answers a query with %s" % (node, error)) from error


class DocumentWriter(LaneClient):
    """A cluster client that writes to any slot in use, and asks WAIT about each write."""

    def operate(self) -> None:
        self.slot = self.random.choice(self.workload.slots)
        super().operate()

    def choose(self, slot: int) -> tuple[Operation, str]:
        return self.write, key_in_slot(slot, "document")

    def write(self, node: Node, key: str, is_asking: bool) -> Exception | None:
        workload = self.workload
        value, start = next(workload.values), workload.now()
        key = "%s:%d" % (key, value)
        reply, _ = self.request(node, is_asking, "HSET", key, "n", value)
        write = Write(key, value, node.index, start, workload.now(), ACKNOWLEDGED)
        if not isinstance(reply, Exception):
            workload.history.documents.append(write._replace(is_confirmed=self.confirm(node)))
            return None
        if not (isinstance(reply, ReplyError) and reply.code in REFUSALS):
            workload.history.documents.append(write._replace(outcome=UNKNOWN))
        return reply


class Searcher(LaneClient):
    """Asks the node on its own host, also while that node is cut off."""

    def __init__(self, workload: Workload, home: Node, seed: int, ports: list[int]) -> None:
        super().__init__(workload, home, -2, seed)
        self.ports = ports

    def operate(self) -> None:
        workload = self.workload
        newest = next(workload.values)
        high = newest if self.random.random() < 0.5 else self.random.randint(0, newest)
        low, start = high - RANGE, workload.now()
        try:
            with Client(self.random.choice(self.ports), self.home.address,
                        timeout=QUERY_SECONDS) as client:
                total, *keys = client.call("FT.SEARCH", "documents", "@n:[%d %d]" % (low, high),
                                           "NOCONTENT", "LIMIT", 0, RANGE + 1)
        except NOT_NOW:
            return
        values = tuple(value_of(key.rpartition(b":")[2]) for key in keys)
        workload.history.queries.append(
            Query(low, high, total, values, self.home.index, start, workload.now()))


def search_clients(workload: Workload, seed: int, is_proxied: bool) -> list[LaneClient]:
    ports = [PORT, PROXY_PORT] if is_proxied else [PORT]
    return [client for home in workload.cluster.nodes
            for client in (DocumentWriter(workload, home, -3, seed),
                           Searcher(workload, home, seed, ports))]
