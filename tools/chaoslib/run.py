"""One run: forms a cluster, and injects one fault after another while clients work.

A cluster that does not recover is reported and replaced by a new one, with a history of its own."""
import contextlib
import os
import random
import shutil
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from . import Failure
from .audit import Auditor
from .clients import BY_NOTHING, BY_SYNC, LaneClient, Workload
from .faults import FAULTS, Fault, Scene
from .history import Episode, History, Incident
from .network import Network, address_of
from .nodes import NOT_NOW, PORT, PRIMARY_PORT, SENTINEL_PORT, Node, Workspace
from .observer import Observer
from .proxy import ProxyWorkload, options_of
from .search import check_service, prepare_index, search_clients
from .standalone import StandaloneWorkload
from .topology import Cluster, NoRecovery, Shard, shards_max_of

CALM_SECONDS = 1.0  # how long clients write undisturbed before each fault
# The longest outage that is tolerated by default, in multiples of cluster-silence-timeout. A
# failover takes little more than one such timeout.
OUTAGE_SILENCES = 3


class Settings(NamedTuple):
    servers: list[str]  # the server programs, assigned to the nodes round-robin
    shards: int
    replicas: int
    spares: int
    options: list[str]  # server options, each as NAME=VALUE
    by_seeds: bool
    faults: list[Fault]  # the faults to inject; empty: all that suit the cluster
    seed: int
    seconds: float
    rounds: int | None  # how many times to run all the faults; replaces `seconds`
    rate: float
    recovery_seconds: float
    # The longest outage allowed; None: a multiple of the heartbeat timeout.
    outage_seconds: float | None
    is_standalone: bool = False  # whether the nodes run in standalone client mode
    copies: int = 0  # nodes that confirm each write; if not 0, the history has to be linearizable
    confirmation: str | None = None  # how writes are confirmed: BY_SYNC, BY_WAIT or BY_NOTHING
    is_proxied: bool = False  # whether the clients connect through proxy-port
    has_search: bool = False  # whether further clients write hashes and search them
    reads_replicas: bool = False  # whether clients make the nodes prefer replicas

    @property
    def sync_copies(self) -> int:
        return self.copies if self.confirmation == BY_SYNC else 0

    @property
    def node_count(self) -> int:
        return self.shards * (1 + self.replicas) + self.spares


def words_of(options: list[str]) -> list[str]:
    words = []
    for option in options:
        name, _, value = option.partition("=")
        words += ["--" + name.lstrip("-"), *value.split(" ")]
    return words


def command_of(settings: Settings, index: int) -> list[str]:
    # Replica migration is off, because a write counts as confirmed when WAIT returns the number of
    # its shard's replicas, so replicas must not change shards.
    words = [settings.servers[index % len(settings.servers)], "--port", str(PORT),
             "--bind", address_of(index), "--protected-mode", "no", "--save", "",
             "--cluster-enabled", "yes", "--cluster-allow-replica-migration", "no"]
    if settings.by_seeds:
        words += ["--cluster-seeds", *("%s:%d" % (address_of(seed), PORT)
                                       for seed in range(min(settings.node_count, 3))),
                  "--cluster-shards", str(settings.shards),
                  "--cluster-replicas-per-shard", str(settings.replicas)]
    if settings.is_standalone:
        words += ["--cluster-client-mode", "standalone", "--primary-port", str(PRIMARY_PORT),
                  "--sentinel-port", str(SENTINEL_PORT)]
    if settings.is_proxied:
        words += options_of(shards_max_of(settings.shards, settings.replicas, settings.spares))
    if settings.sync_copies:
        words += ["--cluster-sync-copies", str(settings.sync_copies)]
    return words + words_of(settings.options)


def why_unfit(fault: Fault, cluster: Cluster, settings: Settings) -> str | None:
    if fault.moves_single_keys and settings.copies:
        return "does not go with --sync-copies"
    if (fault.moves_single_keys or fault.loses_writes) and settings.is_proxied:
        return "does not go with --proxy"
    if fault.loses_writes and settings.confirmation != BY_NOTHING:
        return "needs --confirm none"
    if cluster.shards_max < fault.shards_min:
        return "needs %d shards" % fault.shards_min
    if cluster.replica_count < fault.replicas_min:
        return "needs replicas"
    if len(cluster.nodes) < fault.nodes_min:
        return "needs %d nodes" % fault.nodes_min
    if fault.needs_spares and not cluster.is_declared:
        return "needs --spares"
    if fault.needs_consensus and not cluster.needs_consensus:
        return "needs consensus mode"
    if any(node.attempt("COMMAND", "INFO", fault.command) == [None] for node in cluster.nodes):
        return "needs the command " + fault.command.replace("|", " ").upper()
    return None


def timeouts_of(node: Node) -> tuple[float, float]:
    """The node timeout and the silence timeout in seconds. The second defaults to the first."""
    node_ms = int(node.call("CONFIG", "GET", "cluster-node-timeout")[1])
    silence = node.call("CONFIG", "GET", "cluster-silence-timeout")
    return node_ms / 1000, (silence and int(silence[1]) or node_ms) / 1000


class Plan:
    """The faults, shuffled in rounds, so that a short run has as many kinds as it can."""

    def __init__(self, faults: list[Fault], settings: Settings) -> None:
        self.faults, self.settings = faults, settings
        self.random = random.Random(settings.seed)
        self.round: list[Fault] = []
        self.taken = 0
        self.end = time.monotonic() + settings.seconds

    def is_over(self) -> bool:
        if self.settings.rounds:
            return self.taken == self.settings.rounds * len(self.faults)
        return self.taken > 0 and time.monotonic() >= self.end

    def take(self) -> tuple[int, Fault]:
        self.round = self.round or self.random.sample(self.faults, len(self.faults))
        self.taken += 1
        return self.taken, self.round.pop(0)


class Run:
    def __init__(self, settings: Settings, network: Network, space: Workspace,
                 say: Callable[[str], None]) -> None:
        self.settings, self.network, self.space, self.say = settings, network, space, say
        self.nodes = [Node(index, command_of(settings, index), network, space)
                      for index in range(settings.node_count)]
        self.histories: list[History] = []
        self.mode = "classic"
        self.replica_reads = {"replica_reads_served": 0, "replica_queries_served": 0}
        self.last_counts: dict[tuple[Node, str], int] = {}
        self.began = time.monotonic()

    def now(self) -> float:
        return time.monotonic() - self.began

    def tell(self, text: str) -> None:
        line = "%8.3f s  %s" % (self.now(), text)
        self.say(line)
        for node in self.nodes:
            node.note(line.strip())

    def execute(self) -> None:
        with self.formed_cluster() as cluster:
            plan = Plan(self.choose_faults(cluster), self.settings)
            self.exercise(cluster, plan)
        while not plan.is_over():
            with self.formed_cluster() as cluster:
                self.exercise(cluster, plan)

    @contextlib.contextmanager
    def formed_cluster(self) -> Iterator[Cluster]:
        settings = self.settings
        cluster = Cluster(self.nodes, settings.shards, settings.replicas, settings.recovery_seconds)
        cluster.needs_consensus = "cluster-consensus=yes" in settings.options
        cluster.sync_copies = settings.sync_copies
        self.tell("forming a cluster of %dx%d nodes" % (settings.shards, settings.replicas + 1))
        try:
            for node in self.nodes:
                node.wipe()
                node.start()
            try:
                if not settings.by_seeds:
                    cluster.form_by_commands()
                cluster.retry(cluster.healthy_shards)
                if settings.spares:
                    cluster.declare_shape()
            except NoRecovery as error:
                raise Failure("the cluster did not form: %s" % error) from error
            cluster.restarts_crashed = True
            self.mode = "consensus" if cluster.needs_consensus else "classic"
            self.tell("the cluster is in %s mode" % self.mode)
            yield cluster
        finally:
            for node in self.nodes:
                node.kill()

    def choose_faults(self, cluster: Cluster) -> list[Fault]:
        chosen = []
        for fault in self.settings.faults or FAULTS:
            why = why_unfit(fault, cluster, self.settings)
            if why is None:
                chosen.append(fault)
            elif self.settings.faults:
                raise Failure("the fault %s %s" % (fault.name, why))
            else:
                self.tell("leaving out %s, which %s" % (fault.name, why))
        return chosen

    def exercise(self, cluster: Cluster, plan: Plan) -> None:
        history = History(copies=self.settings.copies)
        self.histories.append(history)
        kind = (StandaloneWorkload if self.settings.is_standalone
                else ProxyWorkload if self.settings.is_proxied else Workload)
        workload = kind(cluster, history, self.settings.rate, self.began,
                        self.settings.confirmation)
        auditor, observer = Auditor(workload), Observer(workload)
        searchers: list[LaneClient] = []
        workload.reads_replicas = self.settings.reads_replicas
        try:
            if self.settings.has_search:
                prepare_index(cluster, history)
                searchers = search_clients(workload, self.settings.seed, self.settings.is_proxied)
            shards = auditor.audit()
            history.node_timeout, silence = cluster.retry(lambda: timeouts_of(self.nodes[0]))
            history.outage_max = self.settings.outage_seconds or OUTAGE_SILENCES * silence
        except NoRecovery as error:
            raise Failure("the new cluster does not work: %s" % error) from error
        try:
            with workload.running(self.settings.seed, searchers), observer.running():
                while not plan.is_over():
                    observer.reset(shards)
                    time.sleep(CALM_SECONDS)
                    self.count_replica_reads()
                    shards = self.episode(*plan.take(), shards, auditor, observer)
            auditor.audit(is_last=True)
        except NoRecovery as error:
            self.tell("no recovery: %s" % error)
            history.incidents.append(Incident("failed_recoveries", self.now(), str(error)))
            for node in self.nodes:
                node.note("CLUSTER CONSENSUS %s" % node.attempt("CLUSTER", "CONSENSUS"))
                node.note("CLUSTER PLAN %s" % node.attempt("CLUSTER", "PLAN"))
                view = node.attempt("CLUSTER", "NODES")
                node.note("CLUSTER NODES\n%s" % (view.decode() if type(view) is bytes else view))
        self.record_crashes(history)

    def episode(self, number: int, fault: Fault, shards: list[Shard], auditor: Auditor,
                observer: Observer) -> list[Shard]:
        cluster, start = auditor.cluster, self.now()
        steps: list[str] = []

        def tell(text: str) -> None:
            steps.append(text)
            self.tell("#%d %s: %s" % (number, fault.name, text))
        try:
            timeouts = cluster.retry(lambda: timeouts_of(self.nodes[0]))
            # The fault needs more shards than the cluster has, so add some. There are enough spare
            # nodes for that.
            if len(shards) < fault.shards_min:
                tell("first scale to %d shards" % fault.shards_min)
                cluster.shard_count = fault.shards_min
                observer.expect_any_move()
                cluster.declare_shape()
                shards = auditor.audit()
                observer.reset(shards)
            fault.inject(Scene(cluster, self.network, observer, shards, auditor.workload.slots,
                               *timeouts,
                               random.Random("%d/%d" % (self.settings.seed, number)), tell))
            self.tell("#%d %s: over" % (number, fault.name))
            shards = auditor.audit()
            if self.settings.has_search:
                cluster.retry(lambda: check_service(cluster))
        finally:
            self.record_crashes(auditor.history)
            auditor.history.episodes.append(Episode(number, fault.name, steps, start, self.now()))
        self.tell("healthy; primaries are %s" % [shard.primary.index for shard in shards])
        return shards

    def count_replica_reads(self) -> None:
        """A node that is killed takes its last counts along, so the sums are too low."""
        for node in self.nodes if self.settings.reads_replicas else ():
            try:
                fields = node.info("clients")
            except NOT_NOW:
                continue
            for name in self.replica_reads:
                count = int(fields.get("eir_" + name, 0))
                last = self.last_counts.get((node, name), 0)
                self.replica_reads[name] += count - last if count >= last else count
                self.last_counts[node, name] = count

    def record_crashes(self, history: History) -> None:
        for node in self.nodes:
            history.incidents += [Incident("crashes", self.now(), text) for text in node.crashes]
            node.crashes.clear()

    def keep(self, directory: str) -> None:
        """Copies the logs into the directory, and writes the histories there."""
        for node in self.nodes:
            if os.path.exists(node.log_path):
                shutil.copy(node.log_path, directory)
        for number, history in enumerate(self.histories, 1):
            path = os.path.join(directory, "history-%d.jsonl" % number)
            with open(path, "w", encoding="utf-8") as file:
                history.dump(file)
