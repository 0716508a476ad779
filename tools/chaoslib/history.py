"""The records of a run. Times are seconds of one monotonic clock.

Every key is a list, and every write appends a value that is never sent again. A read therefore
shows which writes a node has, and in which order. `start` is taken before a request is sent and
`end` after its reply has arrived, so a slow client only widens the interval. A history that has to
be linearizable also has registers: strings, whose reads show one value or none."""
import dataclasses
import functools
import json
import random
from typing import NamedTuple, TextIO

Values = tuple[int, ...]

ACKNOWLEDGED = "acknowledged"
REFUSED = "refused"  # an error reply said that the command was not executed
# The command got no reply, or no confirmation. It may be executed at any later time, or never.
UNKNOWN = "unknown"

# Recorded in place of an epoch for a request sent through proxy-port. For such a request, the
# recorded node is the one that the client connected to, not the primary.
NO_EPOCH = -1


class Write(NamedTuple):
    key: str
    value: int
    node: int
    start: float
    end: float
    outcome: str = ACKNOWLEDGED
    position: int = 0  # the list's length after this write, as RPUSH returned it
    epoch: int = 0  # the node's config epoch, queried after the write and before the time `end`
    # The write must not be lost: WAIT counted every replica, or the run is checked for
    # linearizability.
    is_confirmed: bool = False
    # The write followed an ASK redirect, to a node that does not own the slot yet.
    is_asking: bool = False
    # How a client without cluster support sent the write: "relayed", "sentinel", or, through the
    # proxy, to a "pinned" or "ordinary" database.
    route: str = ""
    error: str = ""  # the first word of an error reply
    # Identifies the pipeline in which this write was sent, by the value of its first write. A
    # pipeline's writes are sent at once, with rising values.
    pipeline: int = 0


class Read(NamedTuple):
    """A read that a primary answered."""
    key: str
    values: Values
    node: int
    start: float
    end: float
    epoch: int = 0
    is_asking: bool = False


class Query(NamedTuple):
    """A result of FT.SEARCH for all documents with values from `low` to `high` (search.py)."""
    low: int
    high: int
    total: int
    values: Values
    node: int
    start: float
    end: float


class Nearest(NamedTuple):
    """A result of FT.SEARCH for the `wanted` documents nearest to the vector of `value`."""
    value: int
    wanted: int
    rows: tuple[tuple[int, float], ...]  # values, each with its distance
    node: int
    start: float
    end: float


@functools.lru_cache(maxsize=None)
def vector_of(value: int) -> tuple[int, ...]:
    """The elements are so small that a server's floats hold each distance exactly."""
    return tuple(random.Random(str(value)).randbytes(8))


class Copies(NamedTuple):
    """The values of one key on a primary and its replicas, in a healthy cluster. The primary is
    read first, then the replicas once they have reached its offset, then the primary again, because
    clients go on writing."""
    key: str
    primary: Values
    replicas: dict[int, Values]
    primary_after: Values


class Audit(NamedTuple):
    start: float
    copies: list[Copies]


class Sample(NamedTuple):
    """The state of the nodes and the network at one moment, sampled in consensus mode."""
    time: float
    voters: tuple[int, ...]  # the voters' node indexes; -1: a voter whose files were deleted
    up: tuple[int, ...]  # the nodes that are neither ended, ending nor paused
    # The pairs of nodes between which packets are lost, in either direction and on any port.
    cut: tuple[tuple[int, int], ...]
    # By hash tag: for each shard that the tag's keys depend on, the nodes that could serve that
    # shard.
    fit: dict[str, list[tuple[int, ...]]]


class Episode(NamedTuple):
    """A fault, from its injection to the end of the audit after it."""
    number: int
    kind: str
    steps: list[str]
    start: float
    end: float


class Incident(NamedTuple):
    # The kind of incident, as a name in checker.KINDS. The chaos run records incidents when they
    # happen, so the checker has no search function for these kinds.
    kind: str
    time: float
    text: str


@dataclasses.dataclass
class History:
    """The history of one cluster. Threads only append to these lists."""
    # The longest time for which the checker tolerates that a shard accepts no write, while that
    # shard is expected to be available.
    outage_max: float = float("inf")
    # The node timeout in seconds. During some partial network cuts, an outage may exceed outage_max
    # by this much.
    node_timeout: float = 0.0
    copies: int = 0  # how many nodes must confirm a write; if not 0, linearizability is required
    writes: list[Write] = dataclasses.field(default_factory=list)
    reads: list[Read] = dataclasses.field(default_factory=list)
    register_writes: list[Write] = dataclasses.field(default_factory=list)
    register_reads: list[Read] = dataclasses.field(default_factory=list)
    # The writes that create a document, without those that were refused.
    documents: list[Write] = dataclasses.field(default_factory=list)
    queries: list[Query] = dataclasses.field(default_factory=list)
    # The documents that were there before the first fault have the values from -1 down to minus
    # this.
    old_document_count: int = 0
    nearest: list[Nearest] = dataclasses.field(default_factory=list)
    audits: list[Audit] = dataclasses.field(default_factory=list)
    samples: list[Sample] = dataclasses.field(default_factory=list)
    episodes: list[Episode] = dataclasses.field(default_factory=list)
    incidents: list[Incident] = dataclasses.field(default_factory=list)

    def dump(self, file: TextIO) -> None:
        """Writes all records of the history to `file`, one JSON object per line."""
        for name in ("writes", "reads", "register_writes", "register_reads", "documents",
                     "queries", "nearest", "audits", "samples", "episodes", "incidents"):
            for record in getattr(self, name):
                row = {"type": type(record).__name__.lower(), **record._asdict()}
                file.write(json.dumps(row) + "\n")


def tag_of(key: str) -> str | None:
    """The hash tag of a key that clients write to; None for a key that only audits write."""
    is_used = key.startswith(("list{", "register{"))
    return key[key.index("{"):key.index("}") + 1] if is_used else None
