"""What one round did to one server. Nodes are named by their roles, which both servers share."""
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


@dataclasses.dataclass
class Outcome:
    needs_operator: bool = False
    # The time in which at least one shard took no write, up to the operator's command.
    seconds_without_service: float = 0.0
    # The acknowledged writes by tick, up to the operator's command.
    writes: list[Acknowledged] = dataclasses.field(default_factory=list)
    anomalies: dict[str, str] = dataclasses.field(default_factory=dict)  # the first of each kind
    times: list[float] = dataclasses.field(default_factory=list)  # the start time of each tick
    # The remaining fields are set only if Eir needs an operator.
    voters: list[Role] = dataclasses.field(default_factory=list)
    refusals: list[str] = dataclasses.field(default_factory=list)

    def seconds_between(self, first: int, last: int) -> float:
        """Returns the real time between two ticks. Ticks are longer on a busy machine, and a
        server's timeouts go by its clock."""
        return self.times[last] - self.times[first] if self.times else (last - first) * TICK_SECONDS

    def lost(self) -> list[Acknowledged]:
        return [write for write in self.writes if write.is_kept is False]
