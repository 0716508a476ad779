"""The kinds of fault. To add one, write a function that injects and ends it, and a row in FAULTS.

Each begins in a healthy cluster whose replicas are in sync, and none may destroy the data of all
nodes of a shard. So the checker never has to allow the loss of a confirmed write."""
import contextlib
import dataclasses
import itertools
import random
import signal
import time
from collections.abc import Callable, Iterator
from typing import ContextManager, NamedTuple

from .clients import Operation
from .network import Network, Rule, packets
from .nodes import BUS_PORT, PORT, PRIMARY_PORT, PROXY_PORT, SENTINEL_PORT, Node
from .observer import Observer
from .topology import Cluster, NotYet, Shard, fields_of, owner_of, view_of

FAILOVER_SECONDS = 6.0  # how long to wait for a manual failover; a server aborts one after 5 s
CASCADE_NODES_MAX = 3


@dataclasses.dataclass
class Scene:
    """The cluster and the random source that a fault uses."""
    cluster: Cluster
    network: Network
    observer: Observer
    shards: list[Shard]  # the cluster's shards as they were before the fault
    slots: list[int]  # the hash slots that the workload's clients use
    node_timeout: float
    silence_timeout: float
    random: random.Random
    tell: Callable[[str], None]

    def name(self, node: Node) -> str:
        if not any(node in shard.nodes for shard in self.shards):
            return "spare %d" % node.index
        is_primary = any(shard.primary is node for shard in self.shards)
        return "%s %d" % ("primary" if is_primary else "replica", node.index)

    def shard_of(self, node: Node) -> Shard:
        return next(shard for shard in self.shards if node in shard.nodes)

    def victim(self) -> Node:
        shard = self.random.choice(self.shards)
        if shard.replicas and self.random.random() < 0.25:
            return self.random.choice(shard.replicas)
        return shard.primary

    def others(self, *nodes: Node) -> list[int]:
        return [node.index for node in self.cluster.nodes if node not in nodes]

    def hold(self) -> None:
        """Lets a fault last for a random time: shorter than all timeouts, longer than Eir's
        heartbeat timeout of 2 s, or longer than all timeouts."""
        spans = [(0.0, 1.0), (2.0, 6.0), (self.node_timeout + 2, self.node_timeout * 1.5 + 3)]
        seconds = self.random.uniform(*self.random.choices(spans, (3, 5, 2))[0])
        self.tell("wait %.1f s" % seconds)
        time.sleep(seconds)

    def moment(self) -> None:
        """Sleeps for a random time from 0.3 ms to 0.3 s. The distribution is log-uniform, because
        the steps of a slot migration are short."""
        time.sleep(0.3 * 10 ** self.random.uniform(-3, 0))

    def command(self, node: Node, *words: object) -> None:
        reply = node.attempt(*words)
        self.tell("%s at %s: %s" % (" ".join(str(word)[:14] for word in words), self.name(node),
                                    reply))


# --- What can happen to one node, for as long as the context lasts ---

Disturbance = Callable[[Scene, Node], ContextManager[None]]


@contextlib.contextmanager
def killed(scene: Scene, node: Node) -> Iterator[None]:
    scene.observer.unfit.add(node)
    node.kill()
    scene.tell("SIGKILL to " + scene.name(node))
    yield
    node.start()


@contextlib.contextmanager
def stopped(scene: Scene, node: Node) -> Iterator[None]:
    scene.tell("SIGTERM to " + scene.name(node))
    scene.observer.unfit.add(node)
    node.stop()
    yield
    node.start()


@contextlib.contextmanager
def paused(scene: Scene, node: Node) -> Iterator[None]:
    node.signal(signal.SIGSTOP)
    scene.tell("SIGSTOP to " + scene.name(node))
    yield
    node.signal(signal.SIGCONT)


@contextlib.contextmanager
def cut(scene: Scene, text: str, *rules: Rule) -> Iterator[None]:
    with scene.network.dropping(*rules):
        scene.tell(text)
        yield


def both_ways(one: list[int], other: list[int], *ports: int) -> tuple[Rule, Rule]:
    return packets(one, other, ports), packets(other, one, ports)


def isolated(scene: Scene, node: Node) -> ContextManager[None]:
    return cut(scene, "cut off " + scene.name(node), *both_ways([node.index], scene.others(node)))


def bus_cut(scene: Scene, node: Node) -> ContextManager[None]:
    return cut(scene, "cut the cluster bus of " + scene.name(node),
               *both_ways([node.index], scene.others(node), BUS_PORT))


def link_cut(scene: Scene, node: Node) -> ContextManager[None]:
    other = scene.cluster.nodes[scene.random.choice(scene.others(node))]
    return cut(scene, "cut %s from %s" % (scene.name(node), scene.name(other)),
               *both_ways([node.index], [other.index]))


def one_way_cut(scene: Scene, node: Node) -> ContextManager[None]:
    one, others = [node.index], scene.others(node)
    ports = PORT, BUS_PORT, PRIMARY_PORT, PROXY_PORT, SENTINEL_PORT
    text, rule = scene.random.choice([
        ("packets from", packets(one, others)), ("packets to", packets(others, one)),
        ("connections from", packets(one, others, ports)),
        ("connections to", packets(others, one, ports))])
    return cut(scene, "drop %s %s" % (text, scene.name(node)), rule)


def partitioned(scene: Scene, node: Node) -> ContextManager[None]:
    others = scene.others(node)
    scene.random.shuffle(others)
    count = scene.random.randint(min(1, len(others) - 1), len(others) // 2)
    side, rest = sorted([node.index, *others[:count]]), sorted(others[count:])
    return cut(scene, "cut nodes %s from %s" % (side, rest), *both_ways(side, rest))


def partly_cut(scene: Scene, node: Node) -> ContextManager[None]:
    """Cuts most network links of `node` and of a second node, which may go on supporting `node`
    without hearing of a failover. Few links between other nodes are cut. Some cuts are in one
    direction only."""
    weak = {node.index, scene.random.choice(scene.others())}
    chances = scene.random.choice([0.05, 0.25]), scene.random.choice([0.5, 0.8]), 0.0
    links = [scene.random.sample(pair, 2) for pair in itertools.combinations(scene.others(), 2)
             if scene.random.random() < chances[len(weak.intersection(pair))]]
    rules: list[Rule] = []
    names = []
    for one, other in links or [[node.index, scene.random.choice(scene.others(node))]]:
        is_one_way = scene.random.random() < 0.3
        rules += both_ways([one], [other])[:1 if is_one_way else 2]
        names.append("%d%s%d" % (one, ">" if is_one_way else "-", other))
    return cut(scene, "cut the links " + " ".join(names), *rules)


def bridged(scene: Scene, node: Node) -> ContextManager[None]:
    """Partitions two sets of nodes from each other, while the remaining nodes reach both. `node`
    and the rest of its shard are on opposite sides, so that a successor cannot tell `node` of the
    failover."""
    mates = [other.index for other in scene.shard_of(node).nodes if other is not node]
    free = [index for index in scene.others(node) if index not in mates]
    scene.random.shuffle(free)
    if not free:  # with a single shard, one of its nodes reaches both sides of the partition
        mates.remove(scene.random.choice(mates))
    first, second = sorted(scene.random.randrange(max(len(free), 1)) for _ in range(2))
    side = sorted([node.index, *free[:first]])
    rest = sorted(mates + free[first:second] or free[-1:])
    return cut(scene, "cut nodes %s from %s, and from no others" % (side, rest),
               *both_ways(side, rest))


def cornered(scene: Scene, node: Node) -> ContextManager[None]:
    """Cuts the network so that `node` reaches only as many primaries as it needs for a lease in
    classic mode. One of those primaries reaches only `node`, so it may be replaced without
    noticing, and go on voting."""
    shard = scene.shard_of(node)
    primaries = [other.primary for other in scene.shards if other != shard]
    first, *rest = scene.random.sample(primaries, len(scene.shards) // 2)
    rules = [*both_ways([node.index], scene.others(node, first, *rest)),
             *both_ways([first.index], scene.others(node, first))]
    mates = [mate.index for mate in shard.nodes if mate is not node]
    if rest and mates:
        rules += both_ways([other.index for other in rest], mates)
    return cut(scene, "leave %s only %s, and %s only that one" % (
        scene.name(node), [other.index for other in (first, *rest)], scene.name(first)), *rules)


@contextlib.contextmanager
def failed_over(scene: Scene, node: Node, *words: str) -> Iterator[None]:
    """A replica of the node's shard is told to take over."""
    replica = scene.random.choice(scene.shard_of(node).replicas)
    scene.command(replica, "CLUSTER", "FAILOVER", *words)
    yield
    deadline = time.monotonic() + FAILOVER_SECONDS
    while time.monotonic() < deadline and "master" not in str(replica.attempt("ROLE")):
        time.sleep(0.05)


# --- The faults ---


def lasting(disturbance: Disturbance) -> Callable[[Scene], None]:
    def inject(scene: Scene) -> None:
        with disturbance(scene, scene.victim()):
            scene.hold()
    return inject


def blackout(scene: Scene) -> None:
    with cut(scene, "cut all links", packets(scene.others(), scene.others())):
        scene.hold()


def lose_leader(scene: Scene) -> None:
    leader = scene.cluster.retry(scene.cluster.leader)
    scene.tell("the leader is " + scene.name(leader))
    with scene.random.choice([killed, stopped, paused, isolated, one_way_cut])(scene, leader):
        scene.hold()


def kill_primaries(scene: Scene) -> None:
    """Kills all primaries. If they are most of the voters, the replicas take over only after the
    primaries have restarted."""
    with contextlib.ExitStack() as stack:
        for shard in scene.shards:
            stack.enter_context(killed(scene, shard.primary))
        scene.hold()


def cascade(scene: Scene) -> None:
    """Nodes fail one after another, about 2.5 heartbeat timeouts apart. The leader replaces a voter
    after that time, so failures come during or between replacements. One node of each shard keeps
    its data. An in-sync set may shrink to any `sync_copies` nodes meanwhile, so fewer than
    `sync_copies` nodes of a shard lose their data."""
    nodes = scene.cluster.nodes
    keepers = [scene.random.choice(shard.nodes) for shard in scene.shards]
    if copies := scene.cluster.sync_copies:
        keepers = [node for shard in scene.shards
                   for node in scene.random.sample(shard.nodes, len(shard.nodes) - copies + 1)]
    with contextlib.ExitStack() as stack:
        for node in scene.random.sample(nodes, min(len(nodes) - 1, CASCADE_NODES_MAX)):
            kinds: list[Disturbance] = [paused, isolated]
            kinds += [] if node in keepers else [killed, killed, stopped]
            scene.observer.unfit.add(node)  # the node will miss writes, and maybe a failover
            stack.enter_context(scene.random.choice(kinds)(scene, node))
            time.sleep(scene.random.uniform(1.5, 3.5) * scene.silence_timeout)
        scene.hold()


def failover(scene: Scene) -> None:
    with failed_over(scene, scene.victim(), *scene.random.choice([(), ("FORCE",)])):
        pass


def lose_write(scene: Scene) -> None:
    """Loses a write on purpose. A primary acknowledges an append to a list, and shows it to a
    reader, but no replica gets it. The successor shows the list without that element, and appends
    another at the same index. The cluster bus is not cut, so the primary keeps its lease until the
    failover, and no step has to be faster than a timeout."""
    workload, retry = scene.observer.workload, scene.cluster.retry
    slot = scene.random.choice(scene.slots)
    shard = owner_of(scene.shards, slot)
    old, new = shard.primary, scene.random.choice(shard.replicas)
    key = "%s:%d" % (workload.key(slot), next(workload.values))  # no other client uses this key

    def perform(operation: Operation, node: Node) -> None:
        if error := operation(node, key, False):
            raise error

    def check_replaced() -> None:
        if new.call("ROLE")[0] != b"master":
            raise NotYet("%s has not replaced %s" % (new, old))
    with (contextlib.closing(workload.pinned_writer(old, seed=0)) as client,
          cut(scene, "cut the replicas from " + scene.name(old),
              packets([node.index for node in shard.replicas], [old.index], [PORT]))):
        # Close the replication links, so that the replicas miss the next write. The network cut
        # alone would not do that: it drops only the packets that the replicas send.
        retry(lambda: old.call("CLIENT", "KILL", "TYPE", "replica"))
        retry(lambda: perform(client.write, old))
        retry(lambda: perform(client.read, old))
        scene.tell("force a failover to " + scene.name(new))
        retry(lambda: new.call("CLUSTER", "FAILOVER", "FORCE"))
        retry(check_replaced)
        retry(lambda: perform(client.read, new))
        retry(lambda: perform(client.write, new))


def wipe(scene: Scene) -> None:
    cluster, node = scene.cluster, scene.victim()
    voter_count = len(cluster.nodes) if cluster.needs_consensus else cluster.shard_count
    if voter_count < 3:  # too few voters for a failover, so wipe a replica
        node = scene.shard_of(node).replicas[0]
    old_id = cluster.retry(node.id)
    with killed(scene, node):
        node.wipe()
        scene.observer.index_of.pop(old_id)
        scene.tell("delete its files")
        scene.hold()
    others = [cluster.nodes[index] for index in scene.others(node)]

    def forget() -> None:
        views = [(other, view_of(other)) for other in others]
        for other, view in views:
            if old_id in view and view[old_id].ranges:
                raise NotYet("%s knows no successor of the wiped %s" % (other, node))
        for other, view in views:
            if old_id in view:
                other.call("CLUSTER", "FORGET", old_id)
    cluster.retry(forget)
    cluster.retry(node.id)
    scene.command(others[0], "CLUSTER", "MEET", node.address, PORT)
    cluster.restore_shape()


def change_shard(scene: Scene) -> None:
    cluster = scene.cluster
    old, new = scene.random.sample(scene.shards, 2)
    new_id = cluster.retry(new.primary.id)
    cluster.replicas_max += 1
    replica = scene.random.choice(old.replicas)
    scene.observer.unfit.add(replica)
    scene.command(replica, "CLUSTER", "REPLICATE", new_id)
    scene.moment()
    with scene.random.choice([killed, stopped, paused, isolated])(scene, new.primary):
        scene.hold()
    cluster.restore_shape()
    cluster.replicas_max -= 1


def choose_move(scene: Scene) -> tuple[int, Shard, Shard]:
    slot = scene.random.choice(scene.slots)
    source = owner_of(scene.shards, slot)
    target = scene.random.choice([shard for shard in scene.shards if shard != source])
    scene.observer.expect_move(slot, source, target)
    return slot, source, target


def migrate(scene: Scene, disturbances: tuple[Disturbance, ...] = ()) -> None:
    slot, source, target = choose_move(scene)
    target_id = scene.cluster.retry(target.primary.id)
    victim = scene.random.choice([source, target, target]).primary
    disturbance = scene.random.choice(disturbances) if disturbances else None
    with contextlib.ExitStack() as stack:
        # Cut the bus before the migration starts: the keys still move, but the new owner's claim to
        # the slot does not arrive.
        if disturbance is bus_cut:
            stack.enter_context(bus_cut(scene, victim))
        scene.command(source.primary, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot,
                      "NODE", target_id)
        if disturbance and disturbance is not bus_cut:
            scene.moment()
            stack.enter_context(disturbance(scene, victim))
        if disturbance:
            scene.hold()


def migrate_disturbed(scene: Scene) -> None:
    migrate(scene, (killed, killed, stopped, paused, isolated, bus_cut, partly_cut, failed_over))


def reshard(scene: Scene) -> None:
    """Moves a slot key by key, and goes on at the new primary if a shard fails over meanwhile."""
    slot, *ends = choose_move(scene)
    scene.tell("move slot %d from %s to %s with MIGRATE"
               % (slot, scene.name(ends[0].primary), scene.name(ends[1].primary)))

    def primary_of(shard: Shard) -> Node:
        found = [node for node in shard.nodes if node.call("ROLE")[0] == b"master"]
        if len(found) != 1:
            raise NotYet("the shard of %s has %d primaries" % (shard.primary, len(found)))
        return found[0]

    def move(batches: int) -> None:
        source, target = map(primary_of, ends)
        if not any(first <= slot <= last for first, last in view_of(target)[target.id()].ranges):
            target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id())
            source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id())
            while keys := source.call("CLUSTER", "GETKEYSINSLOT", slot, 10):
                source.call("MIGRATE", target.address, PORT, "", 0, 3000, "REPLACE", "KEYS", *keys)
                if (batches := batches - 1) == 0:
                    return
            if [source, target] != list(map(primary_of, ends)):
                raise NotYet("a primary changed during the move")
        for node in (target, source):
            node.call("CLUSTER", "SETSLOT", slot, "NODE", target.id())

    scene.cluster.retry(lambda: move(batches=1))
    scene.moment()
    with contextlib.ExitStack() as stack:
        # Sometimes cause a failover while the slot's keys are being moved.
        if ends[0].replicas and scene.random.random() < 0.5:
            stack.enter_context(failed_over(scene, scene.random.choice(ends).primary))
        scene.cluster.retry(lambda: move(batches=-1))


def reshape(scene: Scene, *words: object) -> None:
    """Sends a command for the planner, shortly before or during a fault. The fault hits only one
    node, which may be a spare. That is because it is not known in advance which nodes will share a
    shard, and one node of each shard must keep the data."""
    cluster = scene.cluster
    scene.observer.expect_any_move()
    victim = scene.random.choice([scene.victim(), scene.random.choice(cluster.nodes),
                                  cluster.retry(cluster.leader)])
    disturbance = scene.random.choice([killed, killed, stopped, paused, isolated, bus_cut,
                                       one_way_cut, partly_cut, partitioned])
    entry = cluster.nodes[scene.random.choice(scene.others(victim))]
    is_before = scene.random.random() < 0.75
    if is_before:
        scene.command(entry, *words)
        # Wait for a random time, so that the fault can hit any of the several steps of scaling.
        for _ in range(scene.random.randint(1, 8)):
            scene.moment()
    with disturbance(scene, victim):
        if not is_before:
            scene.command(entry, *words)
        scene.hold()
    cluster.retry(lambda: entry.call(*words))  # the fault may have cost the quorum


def scale(scene: Scene) -> None:
    cluster = scene.cluster
    counts = [count for count in range(1, cluster.shards_max + 1) if count != cluster.shard_count]
    cluster.shard_count = scene.random.choice(counts or [cluster.shard_count])
    reshape(scene, "CLUSTER", "SCALE", "SHARDS", cluster.shard_count)


def drain(scene: Scene) -> None:
    """Drains a node with CLUSTER DRAIN, kills it as soon as the cluster reports that it can go, and
    then brings it back."""
    cluster, node = scene.cluster, scene.victim()
    name = cluster.retry(node.id)
    scene.tell("drain " + scene.name(node))
    reshape(scene, "CLUSTER", "DRAIN", name)

    def check_can_go() -> None:
        plan = cluster.plan()
        if not any(row[b"node"].decode() == name and row[b"can-go"]
                   for row in map(fields_of, plan[b"draining"])):
            raise NotYet("%s cannot go: %s" % (node, plan[b"reason"].decode()))
    cluster.retry(check_can_go)
    with killed(scene, node):
        scene.moment()
    cluster.retry(lambda: cluster.nodes[0].call("CLUSTER", "UNDRAIN", name))


class Fault(NamedTuple):
    name: str
    summary: str
    inject: Callable[[Scene], None]
    shards_min: int = 1
    replicas_min: int = 0
    command: str = "cluster"  # a command that every server must support for this fault
    nodes_min: int = 2
    needs_consensus: bool = False
    needs_spares: bool = False
    moves_single_keys: bool = False
    loses_writes: bool = False


FAULTS = [
    Fault("kill", "SIGKILL, and a restart", lasting(killed), replicas_min=1),
    Fault("stop", "SIGTERM, and a restart", lasting(stopped), replicas_min=1),
    Fault("pause", "SIGSTOP, and SIGCONT", lasting(paused)),
    Fault("wipe", "SIGKILL, and a restart without files under a new id", wipe, replicas_min=1),
    Fault("isolate", "one node is cut from all others", lasting(isolated)),
    Fault("partition", "the nodes are cut into two groups", lasting(partitioned)),
    Fault("cut-link", "two nodes are cut from each other", lasting(link_cut)),
    Fault("cut-bus", "one node loses the cluster bus only", lasting(bus_cut)),
    Fault("cut-one-way", "one node loses packets or connections in one direction",
          lasting(one_way_cut)),
    Fault("cut-partial", "random links are cut, some in one direction", lasting(partly_cut),
          nodes_min=3),
    Fault("cut-bridge", "two groups are cut from each other, and other nodes reach both",
          lasting(bridged), nodes_min=3),
    Fault("cut-corner", "a node reaches only a few primaries, one of which reaches no other node",
          lasting(cornered), shards_min=2, nodes_min=3),
    Fault("blackout", "all links are cut", blackout),
    Fault("leader", "the leader is killed, stopped, paused or cut off", lose_leader,
          replicas_min=1, needs_consensus=True),
    Fault("kill-primaries", "SIGKILL to all primaries at once", kill_primaries, replicas_min=1,
          needs_consensus=True),
    Fault("cascade", "up to three nodes fail one after another, and return together", cascade,
          needs_consensus=True),
    Fault("failover", "CLUSTER FAILOVER, with or without FORCE", failover, replicas_min=1),
    Fault("lose-write", "a replica that lacks a write is forced to take over, which fails the run",
          lose_write, replicas_min=1, loses_writes=True),
    Fault("change-shard", "a replica moves to another shard, whose primary then fails",
          change_shard, shards_min=2, replicas_min=1),
    Fault("migrate", "CLUSTER MIGRATESLOTS", migrate, shards_min=2,
          command="cluster|migrateslots"),
    Fault("migrate-fault", "the same, while source or target fails or fails over",
          migrate_disturbed, shards_min=2, replicas_min=1, command="cluster|migrateslots"),
    Fault("reshard", "SETSLOT and MIGRATE, with or without a planned failover halfway", reshard,
          shards_min=2, command="migrate", moves_single_keys=True),
    Fault("scale", "CLUSTER SCALE up or down, while a node fails or is cut off", scale,
          replicas_min=1, needs_spares=True),
    Fault("drain", "the same with CLUSTER DRAIN; the node is killed when it can go", drain,
          replicas_min=1, needs_spares=True),
]
