"""Runs one round of the comparison with Valkey on one of the two servers. Each run gets a new
cluster, so that no round depends on an earlier one."""
import collections
import contextlib
import os
import shutil
import subprocess
import time

from resp_client import SLOT_COUNT, key_in_slot

from .. import Failure
from ..checker import find_anomalies
from ..clients import values_of
from ..history import ACKNOWLEDGED, Audit, Copies, History, Write
from ..network import Network
from ..nodes import NOT_NOW, PORT, Node, Workspace, workspace
from ..topology import NoRecovery, group_of, view_of
from .hosts import Host, Setup, cuts_of, form
from .outcome import Acknowledged, Outcome
from .schedule import POWER, SNAPSHOT_TICK, SNAPSHOTS, TICK_SECONDS, Role, Round, ticks
from .service import seconds_by_reason
from .writers import SentinelWriter, Writer, tick_of

BOUND_SECONDS = 60  # the longest that Eir waits before it recovers a shard by itself
STEADY_TICKS = ticks(3)
# The longest wait for nodes to stop. Handing over to a replica and shutdown-timeout together take
# half of this time.
STOP_TICKS = ticks(30)
RECOVER_TICKS = ticks(120)


class Trial:
    def __init__(self, setup: Setup, plan: Round, space: Workspace, directory: str) -> None:
        self.setup, self.plan, self.directory = setup, plan, directory
        self.network = Network(setup.host_count)
        self.hosts = [Host(index, setup, plan.persistence, self.network, space)
                      for index in range(setup.host_count)]
        self.keys = [key_in_slot((2 * shard + 1) * SLOT_COUNT // (2 * setup.shards), "list")
                     for shard in range(setup.shards)]
        self.host_of: dict[Role, Host] = {}
        self.ids: dict[Host, str] = {}  # the ids of Eir's nodes, before any fault
        self.writers: list[Writer] = []
        self.began = 0.0
        self.times: list[float] = []  # the time at which each tick began
        self.writes: dict[tuple[str, int], Write] = {}
        # Maps (key, tick) to the nodes that have acknowledged a write to that key in that tick.
        self.takers: dict[tuple[str, int], set[int]] = collections.defaultdict(set)
        self.history, self.outcome = History(), Outcome()

    def now(self) -> float:
        return time.monotonic() - self.began

    def processes(self) -> list[Node]:
        return [process for host in self.hosts for process in host.processes]

    def tell(self, text: str) -> None:
        for process in self.processes():
            process.note("%.2f s  %s" % (self.now(), text))

    def recent_takers(self, key: str, count: int) -> set[int]:
        end = len(self.times)
        return {node for tick in range(end - count, end) for node in self.takers[key, tick]}

    def rank_successors(self, tick: int) -> None:
        """Renumbers each shard's replicas, because Eir and Valkey may elect different ones and
        faults pick their targets by rank. Among the replicas that no fault has hit yet, the elected
        one gets the lowest rank, so that a later fault hits it in both clusters or in neither."""
        hit = {hit.role for hit in self.plan.hits if hit.start < tick}
        for shard, key in enumerate(self.keys):
            roles = [role for role in self.host_of
                     if role.shard == shard and role.rank and role not in hit]
            serving = self.recent_takers(key, STEADY_TICKS)
            self.host_of.update(zip(roles, sorted((self.host_of[role] for role in roles),
                                                  key=lambda host: host.index not in serving)))

    def inject(self, tick: int) -> None:
        if any(hit.kind == POWER and 0 <= hit.start - tick <= ticks(1) for hit in self.plan.hits):
            for host in self.hosts:
                host.measure_aof()
        hits = [hit for hit in self.plan.hits if hit.start == tick]
        if hits:
            self.rank_successors(tick)
        for hit in hits:
            self.host_of[hit.role].hit = hit
            self.tell("%s: %s" % (self.host_of[hit.role].node, hit))
        for host in self.hosts:
            if host.end_if_due(tick):
                self.tell("%s returns" % host.node)
        self.network.drop_only(cuts_of(self.hosts))
        for hit in hits:
            self.host_of[hit.role].begin(hit)
        for host in self.hosts:
            host.supervise()

    def step(self) -> None:
        tick = len(self.times)
        self.times.append(self.now())
        if tick == SNAPSHOT_TICK and self.plan.persistence == SNAPSHOTS:
            for host in self.hosts:
                host.node.call("SAVE")
        self.inject(tick)
        for writer in self.writers:
            for write in writer.turn(tick):
                self.writes[write.key, write.value] = write
                if write.outcome == ACKNOWLEDGED:
                    self.takers[write.key, tick_of(write)].add(write.node)
        # Sleep for at least a quarter of a tick even when behind schedule, so that the writes can
        # replicate. Otherwise the machine's load would decide which writes are lost.
        time.sleep(max(self.times[-1] + TICK_SECONDS - self.now(), TICK_SECONDS / 4))

    def audit(self) -> bool:
        """Reads the data, if each shard has had one steady primary for some seconds."""
        start, last, copies = self.now(), len(self.times) - 1, []
        for key in self.keys:
            nodes = self.recent_takers(key, STEADY_TICKS + 1)
            if len(nodes) != 1 or not all(self.takers[key, last - age]
                                          for age in (1, STEADY_TICKS)):
                return False
        for key in self.keys:
            node, = self.takers[key, last - 1]
            reply = self.hosts[node].node.attempt("LRANGE", key, 0, -1)
            if not isinstance(reply, list):
                return False
            copies.append(Copies(key, values_of(reply), {}, values_of(reply)))
        self.history.audits.append(Audit(start, copies))
        return True

    def serves_within(self, seconds: float) -> bool:
        for _ in range(ticks(seconds)):
            self.step()
            if self.audit():
                return True
        return False

    def run_recover(self, entry: Node, *words: str) -> bool:
        """Runs --cluster recover. The clients keep writing meanwhile, to check that it never lets
        two nodes accept writes for one shard."""
        command = [str(self.setup.cli), "--cluster", "recover", "%s:%d" % (entry.address, PORT),
                   "--cluster-yes", *words]
        self.tell(" ".join(command[1:]))
        with (open(os.path.join(self.directory, "recover.log"), "ab") as log,
              subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command],
                               stdin=subprocess.DEVNULL, stdout=log, stderr=log) as tool):
            end = len(self.times) + RECOVER_TICKS
            while tool.poll() is None and len(self.times) < end:
                self.step()
            tool.kill()
        return tool.returncode == 0

    def recover(self) -> None:
        """Records why the Eir cluster is down, and then takes the recovery steps that Eir's manual
        gives to an operator."""
        lost = [self.host_of[hit.role] for hit in self.plan.hits if hit.is_final]
        members = [host.node for host in self.hosts if host not in lost]
        groups, known = [], set[str]()
        for node in members:
            with contextlib.suppress(*NOT_NOW):
                node.note("\n".join(node.call("CLUSTER", word).decode()
                                    for word in ("INFO", "NODES")))
                groups.append(group_of(node))
                known.update(view_of(node))
        newest = max(filter(None, groups), key=lambda group: group.stamp, default=None)
        self.outcome.voters = [role for role, host in self.host_of.items()
                               if newest and self.ids[host] in newest.voters]
        self.outcome.refusals = sorted({text for writer in self.writers if writer.node in members
                                        for text in writer.refusals.values()
                                        if not text.startswith("MOVED")})
        absent = ",".join(self.ids[host] for host in lost if self.ids[host] in known)
        has_quorum = any(group and group.leader for group in groups)
        words = ["--cluster-stopped", absent] if absent and not has_quorum else []
        if not self.run_recover(members[0], *words):
            self.outcome.anomalies["failed_recoveries"] = "--cluster recover failed"
        elif not self.serves_within(10 + self.setup.node_timeout):
            self.outcome.anomalies["failed_recoveries"] = "no service after --cluster recover"

    def conclude(self, tick_count: int) -> None:
        """Fills in the trial's outcome. `tick_count` is the number of ticks before any operator's
        command."""
        outcome, history = self.outcome, self.history
        history.writes = list(self.writes.values())
        for anomaly in find_anomalies(history):
            if anomaly.kind != "other_writes_lost":
                outcome.anomalies.setdefault(anomaly.kind, anomaly.text)
        for process in self.processes():
            if process.crashes:
                outcome.anomalies.setdefault("crashes", process.crashes[0])
        role_of = {host.index: role for role, host in self.host_of.items()}
        kept = {one.key: set(one.primary) for audit in history.audits for one in audit.copies}
        oldest_ticks = [writer.oldest_ticks for writer in self.writers]
        outcome.writes = [Acknowledged(self.keys.index(one.key), tick_of(one), role_of[one.node],
                                       one.value in kept[one.key] if kept else None,
                                       oldest_ticks[one.node].get((one.key, one.value)))
                          for one in history.writes
                          if one.outcome == ACKNOWLEDGED and tick_of(one) < tick_count]
        outcome.times, outcome.tick_count = self.times, tick_count
        outcome.seconds_by_reason = seconds_by_reason(outcome.writes, len(self.keys),
                                                      self.times[:tick_count])
        outcome.seconds_without_service = sum(outcome.seconds_by_reason.values())

    def execute(self) -> None:
        setup = self.setup
        try:
            self.host_of = form(self.hosts, setup)
        except NoRecovery as error:
            raise Failure("the cluster did not form: %s" % error) from error
        self.ids = {host: host.node.id() for host in self.hosts if setup.is_eir}
        self.began = time.monotonic()
        kind = SentinelWriter if setup.has_sentinels else Writer
        self.writers = [kind(host.node, self.keys, self.began) for host in self.hosts]
        # Also wait for nodes that are still stopping: Eir's one-minute recovery wait begins when
        # the last replica is back, which a slow stop delays.
        last = self.plan.last_tick
        while len(self.times) <= last or (len(self.times) < last + STOP_TICKS
                                          and any(host.is_stopping() for host in self.hosts)):
            self.step()
        # Wait before testing for recovery, since a primary may serve for a while after the fault
        # that stops it.
        for _ in range(ticks(2 * setup.node_timeout)):
            self.step()
        self.outcome.needs_operator = not self.serves_within(BOUND_SECONDS + 5 + setup.node_timeout)
        tick_count = len(self.times)
        if self.outcome.needs_operator and setup.is_eir:
            self.recover()
        self.conclude(tick_count)

    def close(self) -> None:
        for process in self.processes():
            process.kill()
            if os.path.exists(process.log_path):
                shutil.copy(process.log_path, self.directory)
        with open(os.path.join(self.directory, "history.jsonl"), "w", encoding="utf-8") as file:
            History(writes=[write for write in self.writes.values() if write.error != "MOVED"],
                    audits=self.history.audits).dump(file)


def run_trial(setup: Setup, plan: Round, directory: str) -> Outcome:
    """Runs one round of faults against one cluster, and returns the outcome. Moves the calling
    process into a new network namespace, and leaves the logs in `directory`."""
    os.makedirs(directory, exist_ok=True)
    with workspace() as space, contextlib.closing(Trial(setup, plan, space, directory)) as trial:
        trial.execute()
        return trial.outcome
