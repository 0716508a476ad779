"""Decides in which ticks a shard gave no service, by one rule for both servers.

A shard serves in a tick if it acknowledges that tick's write, on its data and as the only writer.
Counting acknowledgements alone would reward a server that restarts empty, or keeps two primaries,
over one that waits."""
import collections
from collections.abc import Iterable

from .outcome import Acknowledged
from .schedule import FIRST_TICK, Role

# The reasons why there is no service. A tick for which several hold counts under the first.
REASONS = NO_WRITER, TWO_WRITERS, EMPTIED = "no_writer", "two_writers", "emptied"
Ticks = dict[int, list[Acknowledged]]  # the acknowledged writes of one shard, by their tick


def is_emptied(write: Acknowledged) -> bool:
    """Whether the node that took `write` had nothing left of the writes before the first fault."""
    return write.oldest_tick is not None and write.oldest_tick >= FIRST_TICK


def has_two_writers(shard: Ticks, tick: int) -> bool:
    """Whether a second node took a write in this tick, beside one that also took the writes of the
    ticks before and after. Two nodes in one tick prove nothing: one may have handed over."""
    def nodes(at: int) -> set[Role]:
        return {write.node for write in shard.get(at, ())}
    return len(nodes(tick)) > 1 and bool(nodes(tick - 1) & nodes(tick) & nodes(tick + 1))


def reason_of(shard: Ticks, tick: int) -> str | None:
    """Returns why a shard gave no service in this tick, or None if it served."""
    if tick not in shard:
        return NO_WRITER
    if has_two_writers(shard, tick):
        return TWO_WRITERS
    return EMPTIED if any(map(is_emptied, shard[tick])) else None


def seconds_by_reason(writes: Iterable[Acknowledged], shard_count: int,
                      times: list[float]) -> dict[str, float]:
    """Returns for how long at least one shard gave no service, divided among the REASONS. `times`
    has the start of each tick; the last one only ends the tick before it."""
    shards: list[Ticks] = [collections.defaultdict(list) for _ in range(shard_count)]
    for write in writes:
        shards[write.shard][write.tick].append(write)
    seconds = dict.fromkeys(REASONS, 0.0)
    for tick in range(len(times) - 1):
        if reasons := [reason for shard in shards if (reason := reason_of(shard, tick))]:
            seconds[min(reasons, key=REASONS.index)] += times[tick + 1] - times[tick]
    return seconds
