"""Computes the faults for one round of the comparison between Eir and Valkey. They depend only on
the seed, the cluster's layout and the round's number.

Time is counted in ticks. In each tick the faults come first and the writes after them, so both
servers get them in the same order, however busy the machine is."""
import random
from collections.abc import Callable
from typing import NamedTuple

TICK_SECONDS = 0.25
# The tick at which every node with save points saves, so that its snapshot is out of date at any
# fault.
SNAPSHOT_TICK = 6
FIRST_TICK = 16  # the earliest tick of any fault

CRASH, STOP, POWER, HANG, CUT = "crash", "stop", "power loss", "hang", "cut"
ENDING = CRASH, STOP, POWER  # the faults that end the process
SILENT = POWER, HANG, CUT

NO_FILES, SNAPSHOTS, AOF, SYNCED_AOF = "no files", "snapshots", "AOF", "synced AOF"
PERSISTENCE = [NO_FILES, SNAPSHOTS, AOF, SYNCED_AOF]

CLASSES = SINGLE_FAULTS, OVERLAPS, LOST_QUORUMS = "single_faults", "overlaps", "lost_quorums"


def ticks(seconds: float) -> int:
    return round(seconds / TICK_SECONDS)


class Role(NamedTuple):
    """Identifies a node by its shard and its number in that shard, as they were before the test
    round injected its first fault."""
    shard: int
    rank: int  # the node's number within its shard; 0 is the primary

    def __str__(self) -> str:
        return "replica %d.%d" % self if self.rank else "primary %d" % self.shard


class Hit(NamedTuple):
    """What happens to one host. Hosts that are cut off in the same tick still reach each other."""
    role: Role
    kind: str
    start: int
    end: int | None  # the tick at which the fault ends; None: the host never returns
    is_emptied: bool = False  # the host returns without any file

    @property
    def is_final(self) -> bool:
        """Whether the node, with its id and its vote, is lost for ever."""
        return self.end is None or self.is_emptied

    def lasts_at(self, tick: int) -> bool:
        return self.start <= tick and (self.end is None or tick < self.end)

    def __str__(self) -> str:
        end = "for ever" if self.end is None else "to %g s" % (self.end * TICK_SECONDS)
        return "%s of %s from %g s %s%s" % (self.kind, self.role, self.start * TICK_SECONDS, end,
                                            ", returns empty" if self.is_emptied else "")


class Round(NamedTuple):
    number: int
    story: str
    persistence: str
    hits: list[Hit]  # the faults, sorted by start time; at most one for each role

    @property
    def last_tick(self) -> int:
        return max(hit.end or hit.start for hit in self.hits)

    def class_among(self, host_count: int) -> str:
        """Returns which of the CLASSES this round belongs to. The faults alone decide, so that both
        servers are compared on the same rounds. A quorum that comes back is not lost: among three
        hosts, every overlap interrupts it."""
        if 2 * sum(hit.is_final for hit in self.hits) >= host_count:
            return LOST_QUORUMS
        return SINGLE_FAULTS if len(self.hits) == 1 else OVERLAPS


class Dice(random.Random):
    shards: list[list[Role]]
    node_timeout: float

    def roles(self) -> list[Role]:
        return [role for shard in self.shards for role in shard]

    def span(self) -> int:
        """Draws a fault's duration in ticks: as short as a restart by a supervisor, around the
        timeouts, or well beyond them."""
        timeout = self.node_timeout
        return ticks(self.uniform(*self.choice([(0.25, 1), (1, 1.5 * timeout),
                                                (2 * timeout, 4 * timeout)])))

    def kind(self) -> str:
        return self.choice([CRASH, CRASH, STOP, POWER, POWER, HANG, CUT])

    def hit(self, role: Role, kind: str, start: int = FIRST_TICK, final: float = 0.4) -> Hit:
        """Returns a fault of random duration for one host. `final` is the chance that a host which
        goes down never returns, or returns empty."""
        hit = Hit(role, kind, start, start + self.span())
        if kind not in (STOP, POWER) or self.random() >= final:
            return hit
        return hit._replace(end=None) if self.random() < 0.6 else hit._replace(is_emptied=True)

    def in_turn(self, roles: list[Role], kind: Callable[[], str], final: float = 0.4) -> list[Hit]:
        """Each fault begins before the previous one has ended, or within a second of that."""
        hits = [self.hit(roles[0], kind(), final=final)]
        for role in roles[1:]:
            last = hits[-1]
            start = self.randint(last.start, (last.end or last.start + self.span()) + ticks(1))
            hits.append(self.hit(role, kind(), start, final))
        return hits


def one_primary(dice: Dice) -> list[Hit]:
    return [dice.hit(dice.choice(dice.shards)[0], dice.kind())]


def one_shard(dice: Dice) -> list[Hit]:
    shard = dice.choice(dice.shards)
    return dice.in_turn(dice.sample(shard, dice.randint(2, len(shard))), dice.kind)


def any_hosts(dice: Dice) -> list[Hit]:
    return dice.in_turn(dice.sample(dice.roles(), 3), dice.kind)


def power_loss(dice: Dice) -> list[Hit]:
    roles = dice.choice([dice.roles(), dice.roles(), dice.choice(dice.shards)])
    unlucky = dice.choice(roles)
    return [dice.hit(role, POWER, final=0.8 if role == unlucky else 0) for role in roles]


def one_site(dice: Dice) -> list[Hit]:
    """A site fails: the same fault hits all replicas, all primaries, or one node of each shard."""
    roles = dice.choice([[role for role in dice.roles() if role.rank],
                         [shard[0] for shard in dice.shards],
                         [dice.choice(shard) for shard in dice.shards]])
    hit = dice.hit(roles[0], dice.choice([POWER, POWER, STOP, CUT]), final=0.6)
    return [hit._replace(role=role) for role in roles]


def maintenance(dice: Dice) -> list[Hit]:
    """A primary fails while its replica is stopped."""
    shard = dice.choice(dice.shards)
    failure = dice.hit(shard[0], dice.choice([CRASH, POWER, POWER]), FIRST_TICK + dice.span(), 0.6)
    return [Hit(shard[-1], STOP, FIRST_TICK, failure.start + dice.span()), failure]


def stops(dice: Dice) -> list[Hit]:
    shard = dice.choice(dice.shards)
    return dice.in_turn(dice.sample(shard, len(shard)), lambda: STOP, final=0.25)


def lagging(dice: Dice) -> list[Hit]:
    """A primary fails while its replicas lack its last writes."""
    primary, *replicas = dice.choice(dice.shards)
    failure = dice.hit(primary, dice.choice([CRASH, CRASH, POWER]),
                       FIRST_TICK + ticks(dice.uniform(0.5, 3)), final=0.2)
    kind, end = dice.choice([CUT, CUT, HANG]), failure.start + dice.span()
    return [*(Hit(role, kind, FIRST_TICK, end) for role in replicas), failure]


# The fault scenarios, which the rounds of a comparison use in turn. With nine entries and four
# persistence settings, 36 rounds cover every combination.
STORIES = [one_primary, power_loss, one_shard, one_site, maintenance, any_hosts, lagging, stops,
           power_loss]


def round_of(seed: int, number: int, shards: int, replicas: int, node_timeout: float) -> Round:
    """Picks the random faults of one round of the comparison with Valkey. The faults never destroy
    all nodes of a shard for good, because neither server could recover from that."""
    dice = Dice("%d/%d/%d/%d" % (seed, number, shards, replicas))
    dice.shards = [[Role(shard, rank) for rank in range(1 + replicas)] for shard in range(shards)]
    dice.node_timeout = node_timeout
    story = STORIES[(number - 1) % len(STORIES)]
    while True:
        hits = story(dice)
        lost = {hit.role for hit in hits if hit.is_final}
        if not any(lost.issuperset(shard) for shard in dice.shards):
            return Round(number, story.__name__.replace("_", "-"),
                         PERSISTENCE[number % len(PERSISTENCE)], hits)
