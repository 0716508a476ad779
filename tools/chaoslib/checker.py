"""Finds anomalies in a history. Nothing here reads a clock, a file or a socket.

The checker may miss an anomaly, but must not invent one. So a write without a reply may be present
or absent; two operations have an order only if one ended before the other started; and a write
counts as lost only if an audit that started after its acknowledgement lacks it."""
import bisect
import collections
import dataclasses
import heapq
import itertools
import math
from collections.abc import Callable, Iterator
from typing import NamedTuple

from .history import (ACKNOWLEDGED, NO_EPOCH, REFUSED, Copies, History, Read, Sample, Values, Write,
                      tag_of, vector_of)
from .linearizability import (DIRTY_READS, NONLINEARIZABLE_WRITES, STALE_READS, check_list,
                              check_register)

OUTAGE_MIN_SECONDS = 0.25  # a shorter gap in service may only be due to a busy machine
RECALL_MIN = 0.95
RECALL_ROWS_MIN = 200  # fewer rows may have a low recall by chance


class Anomaly(NamedTuple):
    kind: str
    time: float
    text: str


class Outage(NamedTuple):
    start: float
    end: float


@dataclasses.dataclass
class Key:
    """Everything that the history records about one key."""
    name: str
    # The writes to this key, indexed by the value that each wrote.
    writes: dict[int, Write] = dataclasses.field(default_factory=dict)
    reads: list[Read] = dataclasses.field(default_factory=list)
    audits: list[tuple[float, Copies]] = dataclasses.field(default_factory=list)

    def acknowledged(self) -> list[Write]:
        return [write for write in self.writes.values() if write.outcome == ACKNOWLEDGED]

    def surviving(self) -> list[Write]:
        """Returns the acknowledged writes that some audit has found on a primary, sorted by the
        time of their acknowledgement."""
        found = {value for _, copies in self.audits for value in copies.primary}
        return sorted((write for write in self.acknowledged() if write.value in found),
                      key=lambda write: write.end)

    def lists(self) -> Iterator[tuple[float, Values]]:
        """Yields each list of values that was seen in this key, with its time, except lists that
        are a prefix of another."""
        seen = [(read.end, read.values) for read in self.reads]
        seen += [(time, values) for time, copies in self.audits
                 for values in (copies.primary, *copies.replicas.values())]
        longest: list[Values] = []
        for time, values in sorted(seen, key=lambda pair: (-len(pair[1]), pair[0])):
            if not any(is_prefix(values, other) for other in longest):
                longest.append(values)
                yield time, values

    def replicated_and_lost(self) -> dict[int, float]:
        """Returns the values that an audit found on every node of the shard and a later audit
        missed, each with the time of the first audit that missed it."""
        safe: set[int] = set()
        lost: dict[int, float] = {}
        for time, copies in self.audits:
            for value in safe.difference(copies.primary):
                lost.setdefault(value, time)
            safe |= set(copies.primary).intersection(*copies.replicas.values())
        return lost

    def lost(self) -> Iterator[tuple[float, Write]]:
        """Acknowledged writes, each with the time of the first later audit that lacks it."""
        audits = [(time, set(copies.primary)) for time, copies in self.audits]
        for write in self.acknowledged():
            for time, found in audits:
                if write.end < time and write.value not in found:
                    yield time, write
                    break


Found = Iterator[tuple[float, str]]


def keys_of(history: History) -> list[Key]:
    keys: dict[str, Key] = {}

    def key_of(name: str) -> Key:
        return keys.get(name) or keys.setdefault(name, Key(name))
    for write in history.writes:
        key_of(write.key).writes[write.value] = write
    for read in history.reads:
        key_of(read.key).reads.append(read)
    for audit in history.audits:
        for copies in audit.copies:
            key_of(copies.key).audits.append((audit.start, copies))
    return list(keys.values())


def writes_by_tag(history: History) -> dict[str, list[Write]]:
    by_tag = collections.defaultdict(list)
    for write in history.writes + history.register_writes:
        if tag := tag_of(write.key):
            by_tag[tag].append(write)
    return by_tag


def is_prefix(short: Values, long: Values) -> bool:
    return long[:len(short)] == short


def describe(write: Write) -> str:
    return "value %d (node %d, epoch %d, at %.3f s)" % (write.value, write.node, write.epoch,
                                                        write.end)


def older_keys_lost(key: Key) -> Found:
    lost = key.replicated_and_lost()
    for time in sorted(set(lost.values())):
        count = sum(when == time for when in lost.values())
        yield time, "lacks %d values that every node of its shard had at an earlier audit" % count


def confirmed_writes_lost(key: Key) -> Found:
    for time, write in key.lost():
        if write.is_confirmed:
            yield time, "lacks " + describe(write)


def other_writes_lost(key: Key) -> Found:
    older = key.replicated_and_lost()
    for time, write in key.lost():
        if not write.is_confirmed and write.value not in older:
            yield time, "lacks " + describe(write)


def duplicated_writes(key: Key) -> Found:
    found = {value: time for time, values in key.lists()
             for value, count in collections.Counter(values).items() if count > 1}
    for value, time in found.items():
        yield time, "holds value %d more than once" % value


def reordered_writes(key: Key) -> Found:
    """Finds writes that are out of order in a list key. A write is executed once, so whenever it is
    seen in the list, it must be at the position that its reply gave. It must also precede all
    writes that were sent after that reply, or after it in the same pipeline."""
    found = {}
    for time, values in key.lists():
        latest_start = float("-inf")
        # For each pipeline of writes, the last of its values found so far in the key's list.
        latest_of: dict[int, int] = {}
        if len(set(values)) < len(values):
            continue  # a duplicate value would make all later positions in the list look wrong
        for position, value in enumerate(values, 1):
            write = key.writes.get(value)
            if write is None:
                continue
            if write.outcome == ACKNOWLEDGED and write.position != position:
                found[value] = time, "holds %s at position %d; its reply said %d" % (
                    describe(write), position, write.position)
            elif write.outcome == ACKNOWLEDGED and write.end < latest_start:
                found[value] = time, "holds %s after one that was sent later" % describe(write)
            elif write.pipeline and value < latest_of.get(write.pipeline, 0):
                found[value] = time, "holds %s after a later one of its pipeline" % describe(write)
            latest_of[write.pipeline] = value
            latest_start = max(latest_start, write.start)
    yield from found.values()


def unexpected_values(key: Key) -> Found:
    found = {value: time for time, values in key.lists() for value in values
             if value not in key.writes or key.writes[value].outcome == REFUSED}
    for value, time in found.items():
        yield time, "holds value %d, which was %s" % (
            value, "refused" if value in key.writes else "never sent to it")


def is_superseded(operation: Read | Write, write: Write) -> bool:
    """Whether, when `operation` started, its node had already been replaced as primary by the node
    that ran `write`.

    The nodes' epochs decide this. Data alone cannot tell: a successor may lack its predecessor's
    last writes, and those may even come back if the predecessor is elected again."""
    return (write.end < operation.start and operation.node != write.node
            and operation.epoch < write.epoch and not operation.is_asking)


def has_to_show(read: Read, write: Write) -> bool:
    """Whether `read` is stale if it lacks `write`. The caller passes only writes that were
    acknowledged before the read and were not lost later."""
    if read.epoch == NO_EPOCH:
        # Without the read's epoch, demand only confirmed writes: they were on every replica that
        # could take over.
        return write.is_confirmed
    return (read.node, read.epoch) == (write.node, write.epoch) or is_superseded(read, write)


def stale_reads(key: Key) -> Found:
    surviving = key.surviving()
    ends = [write.end for write in surviving]
    furthest = list(itertools.accumulate(
        surviving, lambda one, other: max(one, other, key=lambda write: write.position)))
    for read in key.reads:
        count = bisect.bisect_left(ends, read.start)
        if count == 0 or furthest[count - 1].value in read.values:
            # A shortcut for the usual case: if the read saw the last write that ended before it,
            # skip checking the earlier writes.
            continue
        for write in surviving[:count]:
            if has_to_show(read, write) and write.value not in read.values:
                yield read.start, "was read at node %d (epoch %d) without %s" % (
                    read.node, read.epoch, describe(write))
                break


def superseded_writes(key: Key) -> Iterator[tuple[Write, Write]]:
    """Yields pairs of a lost write and a surviving write that shows that the lost write's node was
    already replaced. The surviving write had ended earlier, at another node with a higher epoch."""
    surviving = key.surviving()
    for _, late in key.lost():
        first = next((write for write in surviving if is_superseded(late, write)), None)
        if first:
            yield late, first


def interrupted_writes(writes: list[Write]) -> Iterator[tuple[Write, Write]]:
    """Finds two primaries that wrote to one slot at the same time. Yields (write, other), where
    another node acknowledged `other` between `write` and the previous write of the same node and
    epoch. The slot cannot have moved away and back in between, because a node regains a slot only
    with a new epoch. So it does not matter which keys were written, which write survived, or which
    epoch is higher."""
    writes = sorted((write for write in writes if write.outcome == ACKNOWLEDGED
                     and not write.is_asking and write.epoch != NO_EPOCH),
                    key=lambda write: write.end)
    # Maps (node, epoch) to the index of the last write seen with that node and epoch.
    previous: dict[tuple[int, int], int] = {}
    for at, write in enumerate(writes):
        before = previous.get((write.node, write.epoch), at)
        previous[write.node, write.epoch] = at
        for other in writes[before:at]:
            if (other.node != write.node and writes[before].end < other.start
                    and other.end < write.start):
                yield write, other
                break


def two_writers(history: History) -> Found:
    found = {late: first for writes in writes_by_tag(history).values()
             for late, first in interrupted_writes(writes)}
    found.update(pair for key in keys_of(history) for pair in superseded_writes(key))
    for late, first in found.items():
        yield late.start, "%s took %s after %s" % (late.key, describe(late), describe(first))


def diverged_replicas(key: Key) -> Found:
    for time, copies in key.audits:
        for node, values in copies.replicas.items():
            if not (is_prefix(copies.primary, values) and is_prefix(values, copies.primary_after)):
                yield time, "differs between replica %d (%d values) and its primary (%d)" % (
                    node, len(values), len(copies.primary))


def slot_outages(writes: list[Write]) -> Iterator[Outage]:
    """Yields a slot's outages. Each lasts from the first write attempt after an acknowledgement to
    the next acknowledgement. Time in which no client tried does not count."""
    acknowledged_at, first_attempt = float("-inf"), float("inf")
    for write in sorted(writes, key=lambda write: write.end):
        first_attempt = min(first_attempt, max(write.start, acknowledged_at))
        if write.outcome == ACKNOWLEDGED:
            yield Outage(first_attempt, write.end)
            acknowledged_at, first_attempt = write.end, float("inf")
    if first_attempt != float("inf"):
        yield Outage(first_attempt, max(write.end for write in writes))


def find_outages(history: History) -> list[Outage]:
    """The disjoint periods in which some slot accepted no write from any client."""
    merged: list[Outage] = []
    for outage in sorted(outage for writes in writes_by_tag(history).values()
                         for outage in slot_outages(writes)
                         if outage.end - outage.start >= OUTAGE_MIN_SECONDS):
        if merged and outage.start <= merged[-1].end:
            merged[-1] = Outage(merged[-1].start, max(merged[-1].end, outage.end))
        else:
            merged.append(outage)
    return merged


def has_majority(sample: Sample, *group: int) -> bool:
    """Whether the nodes in `group` and some majority of the voters are all up, and can all reach
    each other."""
    for voters in itertools.combinations(sample.voters, len(sample.voters) // 2 + 1):
        nodes = sorted({*group, *voters})
        if set(nodes).issubset(sample.up) and not any(
                pair in sample.cut for pair in itertools.combinations(nodes, 2)):
            return True
    return False


def is_cut_off(sample: Sample, node: int) -> bool:
    return node not in sample.up or all(
        (min(node, other), max(node, other)) in sample.cut for other in sample.up if other != node)


def can_serve(sample: Sample, nodes: tuple[int, ...], copies: int) -> bool:
    able = {node for group in itertools.combinations(nodes, max(copies, 1))
            if has_majority(sample, *group) for node in group}
    # If writes need several nodes, demand service only if each node could either serve or is cut
    # off. A primary that reaches too few replicas cannot serve, but is not replaced while the
    # voters still hear it.
    return bool(able) and (copies <= 1 or all(node in able or is_cut_off(sample, node)
                                              for node in nodes))


def has_to_serve(sample: Sample, tag: str, copies: int) -> bool:
    return tag in sample.fit and all(can_serve(sample, nodes, copies) for nodes in sample.fit[tag])


def needs_node_timeout(sample: Sample, tag: str) -> bool:
    """Whether the shard's failover may take the node timeout. That happens if the primary is cut
    off from its replicas and from most voters, but reaches another voter, and tells it that no
    replica can take over. A shard's first node is its primary."""
    for primary, *replicas in filter(None, sample.fit.get(tag, [])):
        linked = {node for node in sample.up
                  if (min(node, primary), max(node, primary)) not in sample.cut}
        voters = linked.intersection(sample.voters)
        if (primary in linked and linked.isdisjoint(replicas) and voters - {primary}
                and 2 * len(voters) <= len(sample.voters)):
            return True
    return False


def shards_without_service(history: History) -> Found:
    """Finds shards that accepted no write for too long. Each change in the running nodes or in the
    network partitions counts as a new fault, and restarts the time allowed."""
    for tag, writes in writes_by_tag(history).items():
        for outage in slot_outages(writes):
            if outage.end - outage.start <= history.outage_max:
                continue
            samples = [one for one in history.samples if outage.start <= one.time <= outage.end]
            for (is_due, _, _), run in itertools.groupby(
                    samples, lambda one: (has_to_serve(one, tag, history.copies), one.up, one.cut)):
                times, slow = zip(*((one.time, needs_node_timeout(one, tag)) for one in run))
                bound = history.outage_max + (history.node_timeout if any(slow) else 0)
                if is_due and times[-1] - times[0] > bound:
                    yield times[0], ("%s accepted no write for %.1f s, although a majority of the "
                                     "voters and a fit node of its shard reached each other"
                                     % (tag, times[-1] - times[0]))


def short_results(history: History) -> Found:
    confirmed = sorted((write for write in history.documents if write.is_confirmed),
                       key=lambda write: write.value)
    values = [write.value for write in confirmed]
    for query in history.queries:
        found = set(query.values)
        inside = confirmed[bisect.bisect_left(values, query.low):bisect.bisect(values, query.high)]
        missing = [write for write in inside
                   if write.end < query.start and write.value not in found]
        if missing:
            yield query.start, "a query at n%d lacks %s, which was written at %.3f s" % (
                query.node, missing[0].key, missing[0].end)


def wrong_results(history: History) -> Found:
    starts = {write.value: write.start for write in history.documents}
    # While a slot moves key by key, the total may count a key twice.
    reshards = [one for one in history.episodes if one.kind == "reshard"]
    for query in history.queries:
        count = len(query.values)
        is_split = any(one.start <= query.end and query.start <= one.end for one in reshards)
        strays = [value for value in query.values if not query.low <= value <= query.high
                  or starts.get(value, float("inf")) > query.end]
        if strays:
            yield query.start, "a query at n%d returns the value %d" % (query.node, strays[0])
        elif len(set(query.values)) < count:
            yield query.start, "a query at n%d returns a key twice" % query.node
        elif not count <= query.total <= (2 * count if is_split else count):
            yield query.start, "a query at n%d has %d rows, and a total of %d" % (
                query.node, count, query.total)


def distance_of(value: int, other: int) -> int:
    return round(math.dist(vector_of(value), vector_of(other)) ** 2)


def wrong_neighbours(history: History) -> Found:
    """Finds what even an approximate result must not have. The old documents fill any result."""
    starts = {write.value: write.start for write in history.documents}
    starts.update(dict.fromkeys(range(-history.old_document_count, 0), 0.0))
    for query in history.nearest:
        strays = [row for row in query.rows if starts.get(row[0], math.inf) > query.end
                  or row[1] != distance_of(query.value, row[0])]
        distances = [distance for _, distance in query.rows]
        if strays:
            yield query.start, "KNN at n%d returns the value %d at %g" % (query.node, *strays[0])
        elif not len(query.rows) == len(dict(query.rows)) == query.wanted:
            yield query.start, "KNN at n%d returns %d different keys in %d rows" % (
                query.node, len(dict(query.rows)), len(query.rows))
        elif distances != sorted(distances):
            yield query.start, "KNN at n%d returns its rows out of order" % query.node


def low_recall(history: History) -> Found:
    """A row is a miss if enough nearer documents had been confirmed before its query began."""
    row_count = miss_count = 0
    for query in history.nearest:
        values = [*range(-history.old_document_count, 0),
                  *(write.value for write in history.documents
                    if write.is_confirmed and write.end < query.start)]
        distances = (distance_of(query.value, value) for value in values)
        bound = heapq.nsmallest(query.wanted, distances)[-1]
        row_count += len(query.rows)
        miss_count += sum(distance > bound for _, distance in query.rows)
    if row_count >= RECALL_ROWS_MIN and miss_count > (1 - RECALL_MIN) * row_count:
        yield history.nearest[-1].end, "%d of %d rows of KNN are not among the nearest" % (
            miss_count, row_count)


def nonlinearizable(history: History) -> Iterator[Anomaly]:
    """Finds violations of linearizability. The reads that audit the data after a fault are not
    checked, because they are asynchronous."""
    lists = History(writes=history.writes, reads=history.reads)
    registers = History(writes=history.register_writes, reads=history.register_reads)
    for check, part in (check_list, lists), (check_register, registers):
        for key in keys_of(part):
            for violation in check(list(key.writes.values()), key.reads):
                yield Anomaly(violation.kind, violation.operation.start, violation.text())


class Kind(NamedTuple):
    name: str
    # The function that searches one key's history for this kind of anomaly. A kind with neither
    # `find` nor `find_in_history` is recorded during the chaos run, or is found by
    # `nonlinearizable`.
    find: Callable[[Key], Found] | None = None
    find_in_history: Callable[[History], Found] | None = None
    is_violation: bool = True


KINDS = [
    Kind("older_keys_lost", older_keys_lost),
    Kind("confirmed_writes_lost", confirmed_writes_lost),
    Kind("other_writes_lost", other_writes_lost, is_violation=False),
    Kind("duplicated_writes", duplicated_writes),
    Kind("reordered_writes", reordered_writes),
    Kind("unexpected_values", unexpected_values),
    Kind(STALE_READS, stale_reads),
    Kind(DIRTY_READS),
    Kind(NONLINEARIZABLE_WRITES),
    Kind("two_writers", find_in_history=two_writers),
    Kind("shards_without_service", find_in_history=shards_without_service),
    Kind("diverged_replicas", diverged_replicas),
    Kind("short_results", find_in_history=short_results),
    Kind("wrong_results", find_in_history=wrong_results),
    Kind("wrong_neighbours", find_in_history=wrong_neighbours),
    Kind("low_recall", find_in_history=low_recall),
    Kind("torn_transactions"),
    Kind("replicas_at_primary_port"),
    Kind("cluster_errors_at_proxy"),
    Kind("crashes"),
    Kind("failed_recoveries"),
]


def find_anomalies(history: History) -> list[Anomaly]:
    # Skip the check for stale reads if the history is checked for linearizability. That check is
    # stricter, and a stale read must not be counted twice.
    kinds = [kind for kind in KINDS if not (history.copies and kind.name == STALE_READS)]
    found = [Anomaly(kind.name, time, "%s %s" % (key.name, text))
             for key in keys_of(history) for kind in kinds if kind.find
             for time, text in kind.find(key)]
    found += [Anomaly(kind.name, time, text) for kind in KINDS if kind.find_in_history
              for time, text in kind.find_in_history(history)]
    found += nonlinearizable(history) if history.copies else []
    found += [Anomaly(*incident) for incident in history.incidents]
    return sorted(found, key=lambda anomaly: anomaly.time)
