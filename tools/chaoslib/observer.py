"""Records, twice a second, the facts that decide whether a shard is required to serve: the voters,
and which nodes run and reach each other.

The voters are queried anew each time, because the leader replaces voters during a fault. Nothing is
recorded for a cluster in classic mode, which has no voters."""
import contextlib
import threading
from collections.abc import Iterator

from .clients import Workload
from .history import Sample, tag_of
from .nodes import NOT_NOW, Node
from .topology import Group, Shard, group_of, owner_of

PAUSE_SECONDS = 0.5


class Observer:
    def __init__(self, workload: Workload) -> None:
        self.workload, self.nodes = workload, workload.cluster.nodes
        self.network = self.nodes[0].network
        self.index_of: dict[str, int] = {}  # maps a node's id to its index
        # For each slot, the shard that owns it, or the source and target shards while it moves.
        self.holders: dict[int, list[Shard]] = {}
        # The shards that must be up for any slot to be served: all shards, if
        # cluster-require-full-coverage is on.
        self.needed: list[Shard] = []
        self.unfit: set[Node] = set()
        self.group: Group | None = None  # the newest consensus group that any node has reported

    def reset(self, shards: list[Shard]) -> None:
        """Resets the observer after an audit, when the cluster is healthy and no replica counts as
        unfit to take over."""
        retry = self.workload.cluster.retry
        self.index_of = {retry(node.id): node.index for node in self.nodes}
        _, coverage = retry(
            lambda: self.nodes[0].call("CONFIG", "GET", "cluster-require-full-coverage"))
        self.needed = shards if coverage == b"yes" else []
        self.holders = {slot: [owner_of(shards, slot)] for slot in self.workload.slots}
        self.unfit = set()
        self.workload.pinned = {node: slot for slot, (shard,) in self.holders.items()
                                for node in shard.nodes}

    def expect_move(self, slot: int, source: Shard, target: Shard) -> None:
        self.holders[slot] = [source, target]
        self.workload.pinned.update({node: slot for node in (*source.nodes, *target.nodes)})

    def expect_any_move(self) -> None:
        """Stops expecting any particular node to serve a slot, because the planner chooses which
        nodes hold which slots."""
        self.holders = {}

    def refresh_group(self) -> None:
        for node in self.nodes:
            with contextlib.suppress(*NOT_NOW):
                group = group_of(node, PAUSE_SECONDS) if node.is_up() else None
                if group and (self.group is None or group.stamp > self.group.stamp):
                    self.group = group

    def sample(self) -> None:
        self.refresh_group()
        if self.group is None:
            return
        up = tuple(node.index for node in self.nodes if node.is_up())
        fit = {str(tag_of(self.workload.key(slot))):
               [tuple(node.index for node in shard.nodes if node not in self.unfit)
                for shard in self.needed or shards] for slot, shards in self.holders.items()}
        voters = tuple(self.index_of.get(name, -1) for name in self.group.voters)
        self.workload.history.samples.append(
            Sample(self.workload.now(), voters, up, self.network.cut_links(), fit))

    def run(self) -> None:
        try:
            while not self.workload.is_over.wait(PAUSE_SECONDS):
                self.sample()
        except Exception as error:  # fail the run, since its observations are now incomplete
            self.workload.errors.append(error)

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        thread = threading.Thread(target=self.run, daemon=True)
        thread.start()
        try:
            yield
        finally:
            self.workload.is_over.set()
            thread.join()
