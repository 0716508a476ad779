"""The clients of --search, which work beside the others.

Each write creates a hash of its own, whose field `n` is the write's value. Nothing is deleted, so
a query for a range of values must return each confirmed write in that range, once. The
field `v` is a vector that derives from the value, and has a graph on every shard."""
import contextlib
import struct

from resp_client import Client, ReplyError, encode, key_in_slot, key_slot

from .clients import REFUSALS, LaneClient, Operation, Workload, value_of
from .history import ACKNOWLEDGED, UNKNOWN, History, Nearest, Query, Write, vector_of
from .nodes import NOT_NOW, PORT, PROXY_PORT, Node
from .topology import Cluster, NotYet

CREATE = ("FT.CREATE", "documents", "PREFIX", 1, "document", "SCHEMA", "n", "NUMERIC",
          "v", "VECTOR", "HNSW", 6, "TYPE", "FLOAT32", "DIM", len(vector_of(0)),
          "DISTANCE_METRIC", "L2")
# A graph begins at 1,024 vectors, and the shards' shares are not quite equal.
OLD_DOCUMENTS_A_SHARD = 1300
NEIGHBOURS = 10
# The policy keeps a shard from scanning its few vectors.
KNN = "*=>[KNN %d @v $q EF_RUNTIME 30 HYBRID_POLICY BATCHES AS d]" % NEIGHBOURS
# The checker compares each such query with all documents, so there are few.
KNN_SHARE = 0.2
# The width of a query's range. All clients draw from the same values, so few are documents.
RANGE = 2000
QUERY_SECONDS = 3.0
COMPANION_QUERIES = encode("FT.SEARCH", "documents", "*", "LIMIT", 0, 0) * 3


def create_index(node: Node) -> None:
    try:
        node.call(*CREATE)
    except ReplyError as error:  # an earlier attempt may have lost only its reply
        if "already exists" not in str(error):
            raise


def packed_vector(value: int) -> bytes:
    vector = vector_of(value)
    return struct.pack("<%df" % len(vector), *vector)


def write_old_documents(cluster: Cluster, count: int) -> None:
    """These have only a vector, so no query for a range finds them."""
    keys = {value: "document:%d" % value for value in range(-count, 0)}
    for shard in cluster.healthy_shards():
        with shard.primary.connect() as client:
            replies = client.pipeline([("HSET", key, "v", packed_vector(value))
                                       for value, key in keys.items() if shard.owns(key_slot(key))])
        if any(isinstance(reply, ReplyError) for reply in replies):
            raise NotYet("%s refuses a document" % shard.primary)


def check_graphs(cluster: Cluster) -> None:
    for shard in cluster.healthy_shards():
        with shard.primary.connect() as client:
            if client.info("search")["eir_search_graph_nodes"] == "0":
                raise NotYet("%s has no graph" % shard.primary)


def prepare_index(cluster: Cluster, history: History) -> None:
    history.old_document_count = OLD_DOCUMENTS_A_SHARD * cluster.shards_max
    cluster.retry(lambda: create_index(cluster.healthy_shards()[0].primary))
    cluster.retry(lambda: write_old_documents(cluster, history.old_document_count))
    cluster.retry(lambda: check_graphs(cluster))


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
        reply, _ = self.request(node, is_asking, "HSET", key, "n", value,
                                "v", packed_vector(value))
        write = Write(key, value, node.index, start, workload.now(), ACKNOWLEDGED)
        if not isinstance(reply, Exception):
            workload.history.documents.append(write._replace(is_confirmed=self.confirm(node)))
            return None
        if not (isinstance(reply, ReplyError) and reply.code in REFUSALS):
            workload.history.documents.append(write._replace(outcome=UNKNOWN))
        return reply


def search_values(client: Client, query: str) -> tuple[int, tuple[int, ...]]:
    """Returns the total, and the value of each row."""
    total, *keys = client.call("FT.SEARCH", "documents", query, "NOCONTENT", "LIMIT", 0, RANGE + 1)
    return total, tuple(value_of(key.rpartition(b":")[2]) for key in keys)


def aggregate_values(client: Client, query: str) -> tuple[int, tuple[int, ...]]:
    """The same by groups: a value stands as often as its group has counted it."""
    total, *rows = client.call("FT.AGGREGATE", "documents", query, "GROUPBY", 1, "@n",
                               "REDUCE", "COUNT", 0)
    return total, tuple(int(value) for _, value, _, count in rows for _ in range(int(count)))


class Searcher(LaneClient):
    """Asks the node on its own host, also while that node is cut off."""

    def __init__(self, workload: Workload, home: Node, seed: int, ports: list[int]) -> None:
        super().__init__(workload, home, -2, seed)
        self.ports = ports

    def connect_to_any_port(self) -> Client:
        return Client(self.random.choice(self.ports), self.home.address, timeout=QUERY_SECONDS)

    def operate(self) -> None:
        try:
            with self.connect_to_any_port() as client, contextlib.ExitStack() as companions:
                # Their queries keep the primaries busy, so that replicas get the client's.
                for _ in range(2 if self.workload.reads_replicas else 0):
                    companion = companions.enter_context(self.connect_to_any_port())
                    companion.send_bytes(COMPANION_QUERIES)
                (self.ask_nearest if self.random.random() < KNN_SHARE else self.ask_range)(client)
        except NOT_NOW:
            pass

    def ask_nearest(self, client: Client) -> None:
        workload = self.workload
        # A recent value is often that of a document which the graph has just linked.
        value, start = next(workload.values) - self.random.randint(0, 50), workload.now()
        _, *found = client.call("FT.SEARCH", "documents", KNN, "RETURN", 1, "d",
                                "PARAMS", 2, "q", packed_vector(value))
        rows = tuple((int(key.rpartition(b":")[2]), float(fields[1]))
                     for key, fields in zip(found[::2], found[1::2]))
        workload.history.nearest.append(
            Nearest(value, NEIGHBOURS, rows, self.home.index, start, workload.now()))

    def ask_range(self, client: Client) -> None:
        workload = self.workload
        newest = next(workload.values)
        high = newest if self.random.random() < 0.5 else self.random.randint(0, newest)
        low, start = high - RANGE, workload.now()
        find = self.random.choice((search_values, aggregate_values))
        total, values = find(client, "@n:[%d %d]" % (low, high))
        workload.history.queries.append(
            Query(low, high, total, values, self.home.index, start, workload.now()))


def search_clients(workload: Workload, seed: int, is_proxied: bool) -> list[LaneClient]:
    ports = [PORT, PROXY_PORT] if is_proxied else [PORT]
    return [client for home in workload.cluster.nodes
            for client in (DocumentWriter(workload, home, -3, seed),
                           Searcher(workload, home, seed, ports))]
