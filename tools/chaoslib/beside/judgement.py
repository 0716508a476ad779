"""Finds where Eir did worse than Valkey under the same faults, and checks whether
docs/internals/guarantees.md names that case as a known trade-off (a "price").

A trade-off is recognised by the faults and by what clients saw, never by the reason that Eir gives:
a server must not excuse itself. Whatever no known trade-off explains is a violation."""
import itertools
from collections.abc import Callable, Iterator
from typing import NamedTuple

from .outcome import Acknowledged, Outcome
from .schedule import (CRASH, CUT, ENDING, NO_FILES, SILENT, STOP, TICK_SECONDS, Hit, Role, Round,
                       ticks)
from .service import is_emptied

STAYS_DOWN, LOSES_WRITES = "stays_down", "loses_writes"
SUCCESSOR_LOST = "the successor is lost before the former primary has synced"
# The heartbeat interval of a third of a second, rounded up to whole ticks of 0.25 s.
HEARTBEAT_TICKS = ticks(0.5)
SILENCE_TICKS = ticks(2)
SYNC_TICKS = ticks(1)  # the time that a replica needs to start and attach to its primary
VOTER_TICKS = ticks(3)  # the time for a replica to start, sync, be seen healthy and become a voter
MINUTE_SECONDS = 60  # how long a replica that has restarted with data waits for its primary
# A wait may count from when the primary was last heard, which is up to this long before its fault.
UNHEARD_SECONDS = 2


class Finding(NamedTuple):
    kind: str  # STAYS_DOWN, LOSES_WRITES, or a kind of anomaly that the checker reports
    text: str
    # The documented trade-off that explains the finding; None: it is a violation.
    price: str | None = None


class Case(NamedTuple):
    plan: Round
    shards: int
    replicas: int
    node_timeout: float
    eir: Outcome
    valkey: Outcome

    @property
    def host_count(self) -> int:
        return self.shards * (1 + self.replicas)

    def hit_of(self, role: Role) -> Hit | None:
        return next((hit for hit in self.plan.hits if hit.role == role), None)

    def others(self, role: Role) -> list[Hit | None]:
        """Returns, for each other node in the shard of `role`, the fault that hits it, or None."""
        return [self.hit_of(Role(role.shard, rank))
                for rank in range(1 + self.replicas) if rank != role.rank]

    def cut_around(self, role: Role) -> Hit | None:
        """Returns a fault that cuts off other hosts and so in effect isolates this node, or None.
        Half of the hosts may hold most of the voters, so cutting them off together amounts to
        isolating the remaining hosts."""
        cuts = [hit for hit in self.plan.hits if hit.kind == CUT and hit.role != role]
        is_half = 2 * len(cuts) >= self.host_count
        return cuts[0] if is_half and cuts[0].start == cuts[-1].start else None

    def lost_nodes(self) -> set[Role]:
        return {hit.role for hit in self.plan.hits if hit.is_final}

    def last_primaries(self) -> set[Role]:
        return set({write.shard: write.node for write in self.eir.writes}.values())

    def possible_primaries(self) -> set[Role]:
        """Returns the nodes that may have been a shard's last primary. A primary that stops hands
        over, and its successor may end before it takes a write."""
        stops = [hit for hit in self.plan.hits
                 if hit.kind == STOP and hit.role in self.last_primaries()]
        return self.last_primaries() | {
            hit.role for hit in self.plan.hits for stop in stops
            if hit.role.shard == stop.role.shard and 0 < hit.start - stop.start <= SYNC_TICKS}

    def lacks_quorum(self) -> bool:
        """Whether most voters are lost, and no rescue can replace them. Nodes that return empty
        have their names, so a rescue fails only if some host never returns."""
        voters = self.eir.voters
        return (0 < len(voters) <= 2 * len(self.lost_nodes().intersection(voters))
                and any(hit.end is None for hit in self.plan.hits))


# --- Eir stays down ---


def two_of_three_lost(case: Case) -> bool:
    return (case.shards, case.replicas, len(case.lost_nodes())) == (1, 2, 2) and case.lacks_quorum()


def sole_voter_lost(case: Case) -> bool:
    """Whether the cluster had only one voter, and has lost it. A single shard's primary becomes the
    only voter when one node stops while another is away, and remains so only until a second member
    is back."""
    if case.shards != 1 or len(case.eir.voters) != 1 or not case.lacks_quorum():
        return False
    failure = case.hit_of(case.eir.voters[0])
    assert failure
    hits = [hit for hit in case.plan.hits if hit != failure]
    return any(stop.kind == STOP and other.lasts_at(stop.start)
               for stop, other in itertools.permutations(hits, 2)) and all(
        hit.is_final or (hit.end or 0) > failure.start - VOTER_TICKS for hit in hits)


def all_replicas_lost(case: Case) -> bool:
    lost = case.lost_nodes()
    return (case.lacks_quorum() and 2 * case.shards < len(case.eir.voters)
            and len(lost) == case.shards * case.replicas and lost.isdisjoint(case.last_primaries()))


def most_voters_lost(case: Case) -> bool:
    """Whether Eir has lost its quorum of voters, although most primaries are left. That excuses an
    outage only if every primary was a voter, so the result is false otherwise."""
    primaries = {Role(shard, 0) for shard in range(case.shards)}
    return (case.lacks_quorum() and primaries.issubset(case.eir.voters)
            and 2 * len(primaries & case.lost_nodes()) < case.shards)


def has_no_live_replica(case: Case, primary: Role) -> bool:
    """Whether every replica of this primary had its process ended by a fault, and was not back in
    time to sync before the primary's own fault."""
    failure = case.hit_of(primary)
    assert failure
    return all(hit and hit.kind in ENDING and (not hit.end or hit.end > failure.start - SYNC_TICKS)
               for hit in case.others(primary))


def has_no_witness(case: Case, failure: Hit) -> bool:
    """Whether no node can tell that the primary failed rather than was stopped: every other node
    ended before it could notice the failure, and most voters were stopped cleanly."""
    others = [hit for hit in case.plan.hits if hit != failure and hit.kind in ENDING
              and hit.start <= failure.start + ticks(case.node_timeout + 1)
              and (hit.end is None or hit.end > failure.start - SYNC_TICKS)]
    crashed = [hit for hit in others if hit.kind != STOP and not hit.is_final]
    return (len(others) + 1 == case.host_count
            and 2 * len(crashed) <= len(case.eir.voters))


def is_awaited_for_ever(case: Case, primary: Role) -> bool:
    """Whether the primary has no live replica, and its shard waits until it returns or an operator
    acts: the last row of the table in docs/recovery.md. A shard without files never does."""
    failure = case.hit_of(primary)
    assert failure
    written = max((write.tick for write in case.eir.writes if write.node == primary), default=-1)
    have_missed = all(hit and hit.start <= written for hit in case.others(primary))
    return case.plan.persistence != NO_FILES and has_no_live_replica(case, primary) and (
        failure.kind == STOP or has_no_witness(case, failure) or have_missed)


def only_restarted_replicas(case: Case) -> bool:
    """Whether Eir waits for ever for a lost primary, because all its replicas have been stopped or
    restarted. This applies only when Eir is compared with Sentinel; for the comparison with Valkey
    Cluster, see `lost_successors`."""
    return case.shards == 1 and not case.lacks_quorum() and any(
        hit.end is None and is_awaited_for_ever(case, hit.role)
        for hit in case.plan.hits if hit.role in case.possible_primaries())


def lost_successors(case: Case) -> set[Role]:
    """Returns Eir's absent primaries whose replicas have all restarted, in shards where Valkey has
    never failed over."""
    replaced = {write.shard for write in case.valkey.writes if write.node.rank}
    return {role for role in case.possible_primaries() & case.lost_nodes()
            if role.rank and role.shard not in replaced and is_awaited_for_ever(case, role)
            and case.eir.needs_operator and not case.lacks_quorum()}


def files_lost(case: Case) -> bool:
    return not case.lacks_quorum() and any(
        hit.is_emptied and is_awaited_for_ever(case, hit.role)
        for hit in case.plan.hits if hit.role in case.possible_primaries())


DOWN_PRICES: dict[str, Callable[[Case], bool]] = {
    "two nodes of three are lost": two_of_three_lost,
    "the primary is lost after a hand-over": sole_voter_lost,
    "all replicas are lost, and they were most voters": all_replicas_lost,
    "most voters are lost, but most primaries run": most_voters_lost,
    "the replicas have restarted, and missed writes, or the primary may have been stopped":
        only_restarted_replicas,
    "the primary has lost its files, and its replicas their processes": files_lost,
    SUCCESSOR_LOST: lambda case: bool(lost_successors(case)),
}


# --- Eir has lost a write ---


def successor_of(case: Case, write: Acknowledged) -> Acknowledged | None:
    """Returns the first write to the same shard after `write` that was not lost, or None."""
    return next((other for other in case.eir.writes
                 if other.shard == write.shard and other.tick > write.tick and other.is_kept), None)


def is_among_last(case: Case, write: Acknowledged, kinds: tuple[str, ...], count: int) -> bool:
    """Whether `write` was among the last that its primary accepted before a failover: a fault of
    one of `kinds` hit that primary, which stopped accepting writes fewer than `count` ticks after
    `write`."""
    successor = successor_of(case, write)
    if not successor or successor.node == write.node:
        return False
    last = max(other.tick for other in case.eir.lost()
               if other.node == write.node and other.tick < successor.tick)
    return last - write.tick < count and any(
        hit and hit.kind in kinds and abs(write.tick - hit.start) <= count
        for hit in (case.hit_of(write.node), case.cut_around(write.node)))


def needs_last_resort(case: Case, failure: Hit, successor: Acknowledged) -> bool:
    """Whether the node that took over could be promoted only as a last resort: it has restarted or
    was the primary before, and has not replicated since."""
    hit = case.hit_of(successor.node)
    if not hit or hit == failure or (hit.end or 0) <= failure.start:
        return False
    is_absent = failure.is_final or failure.lasts_at(successor.tick - ticks(1))
    return is_absent and (hit.kind in ENDING or hit.role.rank == 0)


def bound_has_passed(case: Case, write: Acknowledged) -> bool:
    """Whether a recovery's timeout explains the loss of `write`: after two faults, the shard waited
    for a node that had the write, and then served without it."""
    successor = successor_of(case, write)
    hits = [hit for hit in case.plan.hits if hit.role.shard == write.shard]
    if not successor or sum(hit.start <= successor.tick for hit in hits) < 2:
        return False
    last = max((other for other in case.eir.writes
                if other.shard == write.shard and other.tick < successor.tick),
               key=lambda other: other.tick)
    failure = case.hit_of(last.node)
    if failure and needs_last_resort(case, failure, successor):
        waited = case.eir.seconds_between(failure.start, successor.tick) + UNHEARD_SECONDS
        if case.plan.persistence == NO_FILES and is_emptied(successor):
            return waited >= case.node_timeout
        return failure.kind != STOP and waited >= MINUTE_SECONDS
    # Test for a fault one second before the new primary's first write, because that primary is
    # chosen a moment before it writes.
    return successor.tick - last.tick >= ticks(case.node_timeout) and any(
        hit.lasts_at(successor.tick - ticks(1)) and write.tick < hit.start for hit in hits)


LOSS_PRICES: dict[str, Callable[[Case, Acknowledged], bool]] = {
    SUCCESSOR_LOST: lambda case, write: write.node in lost_successors(case),
    "a bounded wait gave up an absent node": bound_has_passed,
    "a crash loses one heartbeat interval":
        lambda case, write: is_among_last(case, write, (CRASH,), HEARTBEAT_TICKS),
    "a silent host loses two seconds":
        lambda case, write: is_among_last(case, write, SILENT, SILENCE_TICKS),
}


def kept_only_by_valkey(case: Case) -> list[Acknowledged]:
    """Returns the writes that Eir lost and Valkey kept. A write counts if both servers have
    acknowledged it, for the same shard in the same tick. A write that Valkey has refused shows only
    in the totals."""
    kept = {(write.shard, write.tick) for write in case.valkey.writes if write.is_kept}
    # Ignore a time step (tick) in which Valkey also lost writes of the shard. With two primaries at
    # once, it may both keep and lose some.
    kept -= {(write.shard, write.tick) for write in case.valkey.lost()}
    return [write for write in case.eir.lost() if (write.shard, write.tick) in kept]


def judge(case: Case) -> Iterator[Finding]:
    for kind, text in case.eir.anomalies.items():
        yield Finding(kind, text)
    if case.eir.needs_operator and not case.valkey.needs_operator:
        yield Finding(STAYS_DOWN, "voters: %s; %s" % (", ".join(map(str, case.eir.voters)),
                                                      "; ".join(case.eir.refusals)),
                      next((name for name, fits in DOWN_PRICES.items() if fits(case)), None))
    losses: dict[tuple[Role, str | None], list[float]] = {}
    for write in kept_only_by_valkey(case):
        price = next((name for name, fits in LOSS_PRICES.items() if fits(case, write)), None)
        losses.setdefault((write.node, price), []).append(write.tick * TICK_SECONDS)
    for (node, price), times in losses.items():
        yield Finding(LOSES_WRITES, "%d that %s took from %g s to %g s"
                      % (len(times), node, times[0], times[-1]), price)
