"""The topology as an operator sees it: slot owners, their replicas, and the cluster's health."""
import time
from collections.abc import Callable
from typing import Any, NamedTuple, TypeVar

from resp_client import SLOT_COUNT

from . import Failure
from .nodes import NOT_NOW, PORT, REPLY_SECONDS, Node

POLL_SECONDS = 0.1
JOB_ENDS = (b"success", b"failed", b"cancelled")

Result = TypeVar("Result")


class NotYet(Exception):
    """The cluster has not reached the expected state yet. The text says what is wrong."""


class NoRecovery(Exception):
    """The cluster has not recovered by the deadline. The text is the last reason found (NotYet)."""


class Member(NamedTuple):
    """A line of CLUSTER NODES, less what differs from node to node in a healthy cluster."""
    primary: str  # the id of the node's primary; "-" for a primary
    ranges: tuple[tuple[int, int], ...]
    epoch: int  # the node's config epoch; 0 for a replica
    troubles: tuple[str, ...]


class Shard(NamedTuple):
    primary: Node
    replicas: tuple[Node, ...]
    ranges: tuple[tuple[int, int], ...]
    epoch: int

    @property
    def nodes(self) -> tuple[Node, ...]:
        return self.primary, *self.replicas

    def owns(self, slot: int) -> bool:
        return any(first <= slot <= last for first, last in self.ranges)


class Group(NamedTuple):
    """Consensus mode as one node sees it."""
    stamp: tuple[int, int]  # the term and version of the metadata that the node has
    leader: str | None
    voters: tuple[str, ...]


def fields_of(reply: list[Any]) -> dict[bytes, Any]:
    return dict(zip(reply[::2], reply[1::2]))


def shards_max_of(shards: int, replicas: int, spares: int) -> int:
    """Returns the largest number of shards that a chaos run may scale to. It leaves one spare node
    unused, so that any node can be drained."""
    return shards + max(spares - 1, 0) // (1 + replicas)


def group_of(node: Node, seconds: float = REPLY_SECONDS) -> Group | None:
    """Returns the node's view of the consensus group, or None unless it is in consensus mode."""
    with node.connect(seconds) as client:
        reply = client.ask("CLUSTER", "CONSENSUS")
    fields = fields_of(reply) if isinstance(reply, list) else {}
    if fields.get(b"mode") != b"consensus":
        return None
    voters = [fields_of(voter)[b"id"].decode() for voter in fields[b"voters"]]
    return Group((fields[b"term"], fields[b"version"]),
                 fields[b"leader"].decode() if fields[b"leader"] else None, tuple(voters))


def view_of(node: Node) -> dict[str, Member]:
    view = {}
    for line in node.call("CLUSTER", "NODES").decode().splitlines():
        name, _, flags, primary, _, _, epoch, link, *slots = line.split()
        troubles = [word for word in (*flags.split(","), link, *slots) if word.startswith("[")
                    or word in ("fail", "fail?", "handshake", "noaddr", "disconnected")]
        ranges = tuple((int(word.split("-")[0]), int(word.split("-")[-1]))
                       for word in slots if not word.startswith("["))
        view[name] = Member(primary, ranges, int(epoch) if ranges else 0, tuple(troubles))
    return view


def owner_of(shards: list[Shard], slot: int) -> Shard:
    return next(shard for shard in shards if shard.owns(slot))


def check_no_jobs(node: Node) -> None:
    jobs = node.attempt("CLUSTER", "GETSLOTMIGRATIONS")
    for job in jobs if isinstance(jobs, list) else []:
        state = fields_of(job)[b"state"]
        if state not in JOB_ENDS:
            raise NotYet("%s has a slot migration in the state %s" % (node, state.decode()))


def replica_offset(replica: Node, primary: Node) -> int:
    info = replica.info("replication")
    if (info.get("master_host"), info.get("master_link_status")) != (primary.address, "up"):
        raise NotYet("%s does not replicate from %s" % (replica, primary))
    return int(info["slave_repl_offset"])


def acknowledged_offsets(info: dict[str, str]) -> list[int]:
    """Returns the offset that each replica has acknowledged, from its primary's INFO
    replication."""
    lines = (info["slave%d" % number] for number in range(int(info["connected_slaves"])))
    return [int(dict(field.split("=", 1) for field in line.split(","))["offset"]) for line in lines]


def check_in_sync(shard: Shard) -> None:
    with shard.primary.connect() as client:
        copies = int(client.cluster_info()["eir_in_sync_copies"])
    if copies != len(shard.nodes):
        raise NotYet("the shard of %s has %d in-sync copies" % (shard.primary, copies))


class Cluster:
    def __init__(self, nodes: list[Node], shard_count: int, replica_count: int,
                 recovery_seconds: float) -> None:
        self.nodes, self.shard_count, self.recovery_seconds = nodes, shard_count, recovery_seconds
        self.replica_count = replica_count
        self.shards_max = shards_max_of(shard_count, replica_count,
                                        len(nodes) - shard_count * (1 + replica_count))
        # True after CLUSTER SCALE: the cluster then maintains its numbers of shards and replicas
        # itself.
        self.is_declared = False
        # No shard has more replicas than this. The test's clients use it as the number of replicas
        # that WAIT must count.
        self.replicas_max = self.replica_count
        self.restarts_crashed = False
        self.poll_seconds = POLL_SECONDS
        # Set once consensus mode was asked for or seen. From then on, no fault may end that mode.
        self.needs_consensus = False
        self.sync_copies = 0  # the nodes' cluster-sync-copies

    def retry(self, attempt: Callable[[], Result]) -> Result:
        deadline = time.monotonic() + self.recovery_seconds
        while True:
            for node in self.nodes:
                if node.has_crashed():
                    if not self.restarts_crashed or len(node.crashes) > 1:
                        raise NoRecovery(node.crashes[-1])
                    node.start()
            try:
                return attempt()
            except (NotYet, *NOT_NOW) as error:
                if time.monotonic() > deadline:
                    raise NoRecovery("after %d s: %s" % (self.recovery_seconds, error)) from error
            time.sleep(self.poll_seconds)

    def agreed_view(self) -> tuple[dict[str, Node], dict[str, Member]]:
        nodes = {node.id(): node for node in self.nodes}
        views = [view_of(node) for node in self.nodes]
        for node, view in zip(self.nodes, views):
            for name, member in view.items():
                if member.troubles:
                    raise NotYet("%s shows %s as %s" % (node, nodes.get(name, name),
                                                        " ".join(member.troubles)))
            if view.keys() != nodes.keys():
                raise NotYet("%s does not know exactly the %d nodes" % (node, len(nodes)))
            if view != views[0]:
                raise NotYet("%s and %s differ on slots, epochs or roles" % (self.nodes[0], node))
        return nodes, views[0]

    def shards(self) -> list[Shard]:
        """Returns the shards, sorted by their lowest slot. Raises NotYet unless all nodes agree on
        the topology and serve, and the replicas are in sync."""
        nodes, view = self.agreed_view()
        shards = [Shard(nodes[name], tuple(node for other, node in nodes.items()
                                           if view[other].primary == name),
                        member.ranges, member.epoch)
                  for name, member in view.items() if member.ranges]
        for node in self.nodes:
            if b"cluster_state:ok" not in node.call("CLUSTER", "INFO"):
                raise NotYet("%s says cluster_state:fail" % node)
        if sum(last - first + 1 for shard in shards for first, last in shard.ranges) < SLOT_COUNT:
            raise NotYet("some slots have no owner")
        for shard in shards:
            check_no_jobs(shard.primary)
            for replica in shard.replicas:
                replica_offset(replica, shard.primary)
        return sorted(shards, key=lambda shard: shard.ranges)

    def healthy_shards(self) -> list[Shard]:
        """Returns the shards as shards() does, but also raises NotYet unless the cluster has the
        wanted numbers of shards and replicas."""
        shards = self.shards()
        counts = [len(shard.replicas) for shard in shards]
        if counts != [self.replica_count] * self.shard_count:
            raise NotYet("the shards have %s replicas" % counts)
        self.check_voters()
        for shard in shards if self.sync_copies else []:
            check_in_sync(shard)
        if self.is_declared:
            plan = self.plan()
            if plan[b"state"] != b"ok":
                raise NotYet("the shape is %s: %s" % (plan[b"state"].decode(),
                                                      plan[b"reason"].decode()))
        return shards

    def plan(self) -> dict[bytes, Any]:
        return fields_of(self.nodes[0].call("CLUSTER", "PLAN"))

    def declare_shape(self) -> None:
        if not self.needs_consensus:
            raise Failure("--spares needs consensus mode")
        self.retry(lambda: self.nodes[0].call("CLUSTER", "SCALE", "SHARDS", self.shard_count,
                                              "REPLICAS", self.replica_count))
        self.is_declared = True

    def check_voters(self) -> None:
        """In consensus mode, checks that the cluster has a leader, and three voters if it has that
        many nodes, so that it survives the loss of one. More voters are not awaited, because they
        are added back only after a minute without changes."""
        groups = [group_of(node) for node in self.nodes]
        self.needs_consensus |= any(groups)
        if not self.needs_consensus:
            return
        names = {node.id() for node in self.nodes}
        wanted = 3 if len(names) >= 3 else 1
        for node, group in zip(self.nodes, groups):
            if group is None:
                raise NotYet("%s is not in consensus mode" % node)
            if group.leader is None:
                raise NotYet("%s knows no leader" % node)
            if len(group.voters) < wanted or not names.issuperset(group.voters):
                raise NotYet("%s does not know %d living voters" % (node, wanted))

    def leader(self) -> Node:
        group = group_of(self.nodes[0])
        for node in self.nodes:
            if group and node.id() == group.leader:
                return node
        raise NotYet("%s knows no leader" % self.nodes[0])

    def restore_shape(self) -> None:
        """Gives spare nodes and surplus replicas to the shards that lack one."""
        if self.is_declared:
            return

        def step() -> None:
            shards = self.shards()
            members = [node for shard in shards for node in shard.nodes]
            free = [node for node in self.nodes if node not in members]
            free += [node for shard in shards for node in shard.replicas[self.replica_count:]]
            places = [shard.primary for shard in shards
                      for _ in range(self.replica_count - len(shard.replicas))]
            for node, primary in zip(free, places):
                node.call("CLUSTER", "REPLICATE", primary.id())
            if places:
                raise NotYet("the shard of %s lacks a replica" % places[0])
        self.retry(step)

    def form_by_commands(self) -> None:
        for node in self.nodes:
            self.retry(lambda: node.call("CLUSTER", "MYID"))
            node.attempt("CLUSTER", "SET-CONFIG-EPOCH", node.index + 1)
        for index, node in enumerate(self.nodes[:self.shard_count]):
            self.retry(lambda: node.call("CLUSTER", "ADDSLOTSRANGE",
                                         index * SLOT_COUNT // self.shard_count,
                                         (index + 1) * SLOT_COUNT // self.shard_count - 1))
        for node in self.nodes[1:]:
            self.retry(lambda: self.nodes[0].call("CLUSTER", "MEET", node.address, PORT))
        self.restore_shape()
