"""The hosts of one cluster: their processes, a supervisor for those, and their faults."""
import collections
import contextlib
import glob
import os
import signal
import uuid
from pathlib import Path
from typing import NamedTuple

from resp_client import Client

from ..network import Network, Rule, address_of, packets
from ..nodes import PORT, REPLY_SECONDS, SENTINEL_PORT, Node, Workspace
from ..topology import Cluster, NotYet, fields_of, group_of, replica_offset
from .schedule import (AOF, CRASH, CUT, HANG, NO_FILES, POWER, SNAPSHOTS, STOP, SYNCED_AOF, Hit,
                       Role, ticks)

SERVICE = "mymaster"
VOTERS_MAX = 7
# A power cut under `appendfsync everysec` loses the writes of this many ticks on average.
UNSYNCED_TICKS = ticks(0.5)
OPTIONS = {NO_FILES: ["--save", ""],
           SNAPSHOTS: ["--save", "3600", "1"],
           AOF: ["--save", "", "--appendonly", "yes"],
           SYNCED_AOF: ["--save", "", "--appendonly", "yes", "--appendfsync", "always"]}
WITH_BOOT_ID = ["unshare", "--mount", "sh", "-c",
                'mount --no-mtab --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"']


class Setup(NamedTuple):
    """How to run one of the two systems that are compared, Eir or Valkey."""
    program: str
    cli: str | None  # the eir-cli program; None if the system under test is Valkey
    shards: int
    replicas: int
    options: list[str]  # extra command-line arguments for each server
    node_timeout: int  # cluster-node-timeout, in seconds
    form_seconds: float

    @property
    def is_eir(self) -> bool:
        return self.cli is not None

    @property
    def has_sentinels(self) -> bool:
        return not self.is_eir and self.shards == 1

    @property
    def host_count(self) -> int:
        return self.shards * (1 + self.replicas)


def command_of(setup: Setup, persistence: str, index: int) -> list[str]:
    words = ["--port", str(PORT), "--bind", address_of(index), "--protected-mode", "no",
             "--repl-diskless-sync-delay", "0", *OPTIONS[persistence]]
    if setup.has_sentinels:
        return [setup.program, "server.conf", *words]
    words += ["--cluster-enabled", "yes", "--cluster-node-timeout", str(setup.node_timeout * 1000)]
    if setup.is_eir:
        seeds = ["%s:%d" % (address_of(seed), PORT) for seed in range(setup.host_count)]
        words += ["--cluster-seeds", *seeds, "--cluster-shards", str(setup.shards),
                  "--cluster-replicas-per-shard", str(setup.replicas),
                  "--cluster-member-name", "host-%d" % index]
    return [setup.program, *words, *setup.options]


class Host:
    def __init__(self, index: int, setup: Setup, persistence: str, network: Network,
                 space: Workspace) -> None:
        self.index, self.setup, self.persistence = index, setup, persistence
        self.node = Node(index, command_of(setup, persistence, index), network, space)
        self.processes = [self.node]
        if setup.has_sentinels:
            self.processes.append(Node(index, [setup.program, "server.conf", "--sentinel"],
                                       network, space, "sentinel"))
        self.hit: Hit | None = None  # the fault that affects this host now
        self.aof_sizes: collections.deque[dict[str, int]] = collections.deque(
            maxlen=UNSYNCED_TICKS + 1)

    def install(self) -> None:
        """Resets the host to its initial files. That also resets Sentinel, which keeps its state by
        rewriting its configuration file."""
        for process in self.processes:
            process.wipe()
        if not self.setup.has_sentinels:
            return
        first, timeout_ms = "%s %d" % (address_of(0), PORT), self.setup.node_timeout * 1000
        server = ["replicaof " + first] if self.index else []
        sentinel = ["port %d" % SENTINEL_PORT, "bind " + self.node.address,
                    "sentinel monitor %s %s %d" % (SERVICE, first, self.setup.host_count // 2 + 1),
                    "sentinel down-after-milliseconds %s %d" % (SERVICE, timeout_ms),
                    "sentinel failover-timeout %s %d" % (SERVICE, 2 * timeout_ms)]
        for process, lines in zip(self.processes, (server, sentinel)):
            os.makedirs(process.directory)
            Path(process.directory, "server.conf").write_text("\n".join(lines) + "\n", "ascii")

    def measure_aof(self) -> None:
        """Records the current sizes of the incremental AOF files. A simulated power loss truncates
        the files to sizes recorded earlier, so call this in each tick before one."""
        sizes = {}
        for path in glob.glob(glob.escape(self.node.directory) + "/appendonlydir/*.incr.aof"):
            # A rewrite may have removed an incremental AOF file since the directory was listed.
            with contextlib.suppress(FileNotFoundError):
                sizes[path] = os.path.getsize(path)
        self.aof_sizes.append(sizes)

    def lose_power(self) -> None:
        for process in self.processes:
            process.kill()
        for path, size in self.aof_sizes[0].items() if self.persistence == AOF else ():
            if os.path.exists(path):
                os.truncate(path, min(size, os.path.getsize(path)))
        boot_id = Path(self.node.directory + ".boot_id")
        boot_id.write_text("%s\n" % uuid.uuid4(), "ascii")
        self.node.command = [*WITH_BOOT_ID, str(boot_id), *self.node.command]

    def begin(self, hit: Hit) -> None:
        """Applies a fault to this host. For a power loss the network has been cut already, so peers
        do not see the connections close."""
        if hit.kind == CRASH:
            self.node.kill()
        elif hit.kind == POWER:
            self.lose_power()
        elif hit.kind in (STOP, HANG):
            for process in self.processes:
                process.signal(signal.SIGTERM if hit.kind == STOP else signal.SIGSTOP)

    def is_stopping(self) -> bool:
        return (self.hit is not None and self.hit.kind == STOP
                and not all([one.has_stopped() for one in self.processes]))

    def end_if_due(self, tick: int) -> bool:
        """Ends the host's fault if its time is over, and returns whether it did. A graceful stop
        lasts at least until the processes have exited."""
        hit = self.hit
        if hit is None:
            return False
        if self.is_stopping() or hit.lasts_at(tick):
            return False
        for process in self.processes if hit.kind == HANG else ():
            process.signal(signal.SIGCONT)
        if hit.is_emptied:
            self.install()
        self.hit = None
        return True

    def supervise(self) -> None:
        for process in self.processes if self.hit is None else ():
            if process.has_crashed() or process.process is None:
                process.start()


def cuts_of(hosts: list[Host]) -> list[Rule]:
    sides = collections.defaultdict(list)
    for host in hosts:
        if host.hit and host.hit.kind in (CUT, POWER):
            sides[host.hit.start if host.hit.kind == CUT else host].append(host.index)
    rules = []
    for side in sides.values():
        if rest := [host.index for host in hosts if host.index not in side]:
            rules += [packets(side, rest), packets(rest, side)]
    return rules


def check_sentinels(nodes: list[Node]) -> None:
    for node in nodes:
        with Client(SENTINEL_PORT, node.address, timeout=REPLY_SECONDS) as sentinel:
            fields = fields_of(sentinel.call("SENTINEL", "MASTER", SERVICE))
        if min(int(fields[b"num-slaves"]), int(fields[b"num-other-sentinels"])) < len(nodes) - 1:
            raise NotYet("the Sentinel beside %s does not know all hosts" % node)


def check_all_vote(nodes: list[Node]) -> None:
    group = group_of(nodes[0])
    if group and len(group.voters) < min(VOTERS_MAX, (len(nodes) - 1) | 1):
        raise NotYet("there are only %d voters" % len(group.voters))


def form(hosts: list[Host], setup: Setup) -> dict[Role, Host]:
    nodes = [host.node for host in hosts]
    cluster = Cluster(nodes, setup.shards, setup.replicas, setup.form_seconds)
    cluster.poll_seconds = 0.5  # poll rarely, because many clusters are forming at the same time
    for host in hosts:
        host.install()
        host.node.start()
    if setup.has_sentinels:
        # Wait for the replicas to attach before starting the Sentinels, which would otherwise
        # discover them only ten seconds later.
        cluster.retry(lambda: [replica_offset(node, nodes[0]) for node in nodes[1:]])
        for host in hosts:
            host.supervise()
        cluster.retry(lambda: check_sentinels(nodes))
        return {Role(0, host.index): host for host in hosts}
    if not setup.is_eir:
        cluster.form_by_commands()
    shards = cluster.retry(cluster.healthy_shards)
    cluster.retry(lambda: check_all_vote(nodes))
    return {Role(number, rank): hosts[node.index]
            for number, shard in enumerate(shards) for rank, node in enumerate(shard.nodes)}
