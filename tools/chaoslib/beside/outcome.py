"""The outcome of one round of faults for either Eir or Valkey. Nodes are named by their roles,
which are the same for both."""
import dataclasses
from typing import NamedTuple

from .schedule import TICK_SECONDS, Role


class Acknowledged(NamedTuple):
    """An acknowledged write. In each tick, Eir and Valkey are both sent a write for each shard."""
    shard: int
    tick: int
    node: Role
    # Whether the write survived. None: the cluster stayed down, so nobody can tell.
    is_kept: bool | None
    # The tick of the oldest write that the node held then. None: the node did not say.
    oldest_tick: int | None = None


@dataclasses.dataclass
class Outcome:
    needs_operator: bool = False
    # How long at least one shard gave no service, counted until an operator intervened.
    seconds_without_service: float = 0.0
    # The acknowledged writes, each with the time step (tick) in which it was sent. Writes after an
    # operator's intervention are left out.
    writes: list[Acknowledged] = dataclasses.field(default_factory=list)
    # For each kind of anomaly that was found, the description of its first occurrence.
    anomalies: dict[str, str] = dataclasses.field(default_factory=dict)
    # The start time of each tick, one step of the fault schedule.
    times: list[float] = dataclasses.field(default_factory=list)
    tick_count: int = 0  # the number of ticks before any operator's command
    # The parts of seconds_without_service, for each of service.REASONS.
    seconds_by_reason: dict[str, float] = dataclasses.field(default_factory=dict)
    # The remaining fields are set only if Eir needs an operator.
    voters: list[Role] = dataclasses.field(default_factory=list)
    refusals: list[str] = dataclasses.field(default_factory=list)

    def seconds_between(self, first: int, last: int) -> float:
        """Returns the seconds that really passed between two steps (ticks) of the fault schedule.
        Counting ticks is not enough: they take longer on a busy machine, while a server's timeouts
        run in real time."""
        return self.times[last] - self.times[first] if self.times else (last - first) * TICK_SECONDS

    def lost(self) -> list[Acknowledged]:
        return [write for write in self.writes if write.is_kept is False]
