"""Decides whether the operations on one key are linearizable. Pure, like the checker.

In general that takes a search of exponential cost. Here no value is written twice, so a read names
the writes that it saw, and one pass over the operations in the order of time decides it. Both
checks are exact. A write with an unknown outcome may take effect at any time after its start, or
never; a refused one never does."""
import collections
import heapq
import itertools
import math
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from .history import ACKNOWLEDGED, REFUSED, UNKNOWN, Read, Values, Write

STALE_READS = "stale_reads"
DIRTY_READS = "dirty_reads"
NONLINEARIZABLE_WRITES = "nonlinearizable_writes"

Operation = Read | Write


class Violation(NamedTuple):
    kind: str
    operation: Operation
    why: str

    def text(self) -> str:
        return "%s: %s %s" % (self.operation.key, describe(self.operation), self.why)


def describe(operation: Operation) -> str:
    if isinstance(operation, Write):
        what = "the write of %d" % operation.value
    elif len(operation.values) > 1:
        what = "the read of %d values up to %d" % (len(operation.values), operation.values[-1])
    else:
        what = "the read of %s" % (operation.values[0] if operation.values else "nothing")
    return "%s (node %d, %.3f to %.3f s)" % (what, operation.node, operation.start, operation.end)


def end_of(operation: Operation) -> float:
    is_open = isinstance(operation, Write) and operation.outcome == UNKNOWN
    return math.inf if is_open else operation.end


def in_time(operations: list[Operation]) -> Iterator[tuple[bool, int]]:
    """Yields (is_end, index of the operation) for the start and the end of each operation, in time
    order. At equal times starts come before ends, so that such operations count as concurrent."""
    events = [(one.start, False, index) for index, one in enumerate(operations)]
    events += [(end_of(one), True, index) for index, one in enumerate(operations)]
    return ((is_end, index) for _, is_end, index in sorted(events))


def why_dirty(read: Read, writes: dict[int, Write]) -> str | None:
    for value in read.values:
        if value not in writes or writes[value].outcome == REFUSED:
            return "shows %d, which was refused or never sent" % value
        if read.end < writes[value].start:
            return "shows %d before it was sent" % value
    return "shows a value twice" if len(set(read.values)) < len(read.values) else None


def sort_out_dirty(reads: Iterable[Read],
                   writes: dict[int, Write]) -> tuple[list[Read], list[Violation]]:
    judged = [(read, why_dirty(read, writes)) for read in reads]
    return ([read for read, why in judged if not why],
            [Violation(DIRTY_READS, read, why) for read, why in judged if why])


# --- Registers: SET and GET ---


def check_register(writes: list[Write], reads: list[Read]) -> Iterator[Violation]:
    """Checks that the writes and reads of one key are linearizable, by Gibbons and Korach's zones.

    In any linearization, a write is directly followed by the reads of its value. So value A must
    precede value B if any operation on A ended before any on B started. The history is linearizable
    unless two values must each precede the other."""
    reads, dirty = sort_out_dirty(reads, {write.value: write for write in writes})
    yield from dirty
    operations: list[Operation] = [*(one for one in writes if one.outcome != REFUSED), *reads]
    first_end: dict[Values, float] = {(): -math.inf}  # the key is absent at first
    last_started: dict[Values, Operation] = {}
    # Among the values that have a finished operation, `latest` keeps the two whose last operation
    # started most recently. Two are needed, because a read is compared with the latest value other
    # than its own.
    latest: dict[Values, Operation] = {}
    for is_end, index in in_time(operations):
        operation = operations[index]
        value = (operation.value,) if isinstance(operation, Write) else operation.values
        if is_end:
            first_end.setdefault(value, end_of(operation))
        else:
            last_started[value] = operation
        if value not in first_end:
            continue
        newer = [one for other, one in latest.items()
                 if other != value and first_end[value] < one.start]
        if newer and not is_end:
            yield Violation(STALE_READS, operation, "is older than " + describe(newer[0]))
        latest[value] = last_started[value]
        latest = dict(heapq.nlargest(2, latest.items(), key=lambda item: item[1].start))


# --- Lists: RPUSH, which answers with the length, and LRANGE of all ---


def positions_shown(operation: Operation) -> Iterable[tuple[int, int]]:
    if isinstance(operation, Write):
        return [(operation.position, operation.value)]
    return enumerate(operation.values, 1)


def fill_gaps(position_of: dict[int, int], writes: list[Write]) -> float:
    """Fills the positions of a list whose elements no reply has shown, using writes with an unknown
    outcome. Writes that started earlier are the least likely to violate the order, so they are used
    first. Returns the first position for which no write is left, or infinity."""
    taken = set(position_of.values())
    unseen = collections.deque(sorted(
        (one for one in writes if one.outcome == UNKNOWN and one.value not in position_of),
        key=lambda write: write.start))
    for position in itertools.filterfalse(taken.__contains__, range(1, max(taken, default=0))):
        if not unseen:
            return position
        position_of[unseen.popleft().value] = position
    return math.inf


def rank_of(operation: Operation, position_of: dict[int, int]) -> int:
    """Returns the operation's rank in the only serial order that fits the list. Writes are ordered
    by their position in the list, and a read of n values comes right after the nth write."""
    if isinstance(operation, Read):
        return 2 * len(operation.values) + 1
    return 2 * position_of.get(operation.value, operation.position)


def out_of_order(operations: list[Operation], position_of: dict[int, int]) -> Iterator[Violation]:
    # Of the operations that have ended so far, the one that comes last in the only possible serial
    # order (rank_of).
    furthest: Operation | None = None
    for is_end, index in in_time(operations):
        operation = operations[index]
        is_behind = furthest and rank_of(operation, position_of) < rank_of(furthest, position_of)
        if is_end and not is_behind:
            furthest = operation
        elif furthest and is_behind and not is_end:
            kind = STALE_READS if isinstance(operation, Read) else NONLINEARIZABLE_WRITES
            yield Violation(kind, operation, "took effect before " + describe(furthest))


def check_list(writes: list[Write], reads: list[Read]) -> Iterator[Violation]:
    """Checks that the operations on a list are linearizable: all replies must show parts of the
    same list, whose order must agree with the times of the operations. Where two replies disagree
    the later one is believed, so the violation names the operation whose data were lost."""
    reads, dirty = sort_out_dirty(reads, {write.value: write for write in writes})
    yield from dirty
    answered: list[Operation] = [*(one for one in writes if one.outcome == ACKNOWLEDGED), *reads]
    value_at: dict[int, int] = {}
    position_of: dict[int, int] = {}
    for operation in sorted(answered, key=lambda one: -one.start):
        for position, value in positions_shown(operation):
            if value_at.get(position, value) != value or (
                    position_of.setdefault(value, position) != position):
                kind = DIRTY_READS if isinstance(operation, Read) else NONLINEARIZABLE_WRITES
                yield Violation(kind, operation, "has %d at position %d, and a later reply has not"
                                % (value, position))
                break
            value_at[position] = value
    gap = fill_gaps(position_of, writes)
    beyond = [one for one in writes if one.outcome == ACKNOWLEDGED and not 0 < one.position < gap]
    if beyond:
        yield Violation(NONLINEARIZABLE_WRITES, beyond[0],
                        "has position %d, which the other writes do not explain"
                        % beyond[0].position)
    applied = [one for one in writes if one.outcome == UNKNOWN and one.value in position_of]
    yield from out_of_order([*answered, *applied], position_of)
