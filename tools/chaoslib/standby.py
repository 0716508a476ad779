"""Faults on an active cluster, on its standby and on the link between them, during switches.

Clients offer new keys to both sites all the time. After each fault, exactly one site must become
active, and all copies of each shard must become equal. Every acknowledged key must be there, unless
the fault may lose writes. That also reveals two writers, since only one side's keys survive.

A power cut takes keys from the active site's files that earlier audits have found. They survive
only if the standby stops, and is then promoted. After any other fault it must go on by itself."""
import concurrent.futures
import contextlib
import itertools
import pathlib
import random
import re
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from resp_client import ClusterClient, ReplyError, key_slot

from .beside.hosts import Setup
from .network import Network, address_of, packets
from .nodes import NOT_NOW, PORT, Node, Workspace

Site = list[Node]
FAULTS = ("kill", "stop", "pause", "isolate", "outage", "link", "one-way", "move", "promote",
          "power-cut")
# These make a shard fail over, which may lose writes if its site is active.
FAILOVERS = "kill", "pause", "isolate", "outage"


class Violation(Exception):
    pass


def entry_of(site: Site) -> str:
    return "%s:%d" % (site[0].address, PORT)


def digests_of(site: Site) -> set[tuple[int, int, str]]:
    nodes = {node.address.encode(): node for node in site}
    return {(first, last, nodes[holder[0]].call("DEBUG", "DIGEST"))
            for first, last, *holders in site[0].call("CLUSTER", "SLOTS") for holder in holders}


def client_of(site: Site, seconds: float) -> Any:
    return ClusterClient([PORT], site[0].address, timeout=seconds)


def lose_unsynced(node: Node) -> None:
    """Makes a dead node's directory look as if its host had rebooted, and had synced no write since
    the last rewrite of its AOF."""
    folder = pathlib.Path(node.directory)
    for path in folder.glob("appendonlydir/*.incr.aof"):
        path.write_bytes(path.read_bytes().partition(b"*3\r\n$3\r\nSET")[0])
    conf = folder / "nodes.conf"
    conf.write_text(re.sub(r"eir-boot \d+", "eir-boot 7", conf.read_text()))


class Pair:
    def __init__(self, setup: Setup, seed: int, space: Workspace) -> None:
        self.setup, self.random = setup, random.Random(seed)
        size = setup.shards * (1 + setup.replicas)
        self.network = Network(2 * size)
        self.nodes = [Node(index, self.command(index - index % size), self.network, space)
                      for index in range(2 * size)]
        self.active, self.standby = self.nodes[:size], self.nodes[size:]
        self.numbers = itertools.count()
        self.kept: list[int] = []  # the acknowledged keys that no fault may lose any more
        self.switch_count = 0

    def command(self, seed: int) -> list[str]:
        return [self.setup.program, *(
            "--protected-mode no --enable-debug-command yes --appendonly yes --cluster-enabled yes "
            "--cluster-node-timeout 5000 --cluster-seeds %s:%d --cluster-shards %d "
            "--cluster-replicas-per-shard %d"
            % (address_of(seed), PORT, self.setup.shards, self.setup.replicas)).split(),
            *self.setup.options]

    def tool(self, *words: str) -> None:
        done = subprocess.run([str(self.setup.cli), "--cluster", *words], text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        if done.returncode != 0:
            raise Violation("%s: %s" % (" ".join(words), done.stdout))

    def eventually(self, check: Callable[[], None]) -> None:
        deadline = time.monotonic() + self.setup.form_seconds
        while True:
            for node in self.nodes:
                if node.has_crashed() or node.crashes:
                    raise Violation(node.crashes[0])
            try:
                return check()
            except (Violation, OSError, ReplyError) as error:
                if time.monotonic() > deadline:
                    raise Violation("no recovery in time: %s" % error) from error
            time.sleep(0.2)

    def check_settled(self) -> None:
        roles = [{node.info("replication").get("eir_standby_role") for node in site}
                 for site in (self.active, self.standby)]
        if roles == [{"standby"}, {"active"}]:
            self.active, self.standby = self.standby, self.active
            self.switch_count += 1
        elif roles != [{"active"}, {"standby"}]:
            raise Violation("the roles are %s" % roles)
        for site in self.standby, self.active:
            self.tool("standby", "status", entry_of(site))
            self.tool("check", entry_of(site))
        digests = digests_of(self.active)
        if digests != digests_of(self.standby) or len({row[0] for row in digests}) < len(digests):
            raise Violation("the copies of a shard differ")

    def check_stopped(self) -> None:
        if all(node.info("replication").get("eir_standby_state") != "stopped"
               for node in self.standby):
            raise Violation("no shard of the standby has stopped")

    def write(self, site: Site, ends: threading.Event) -> list[int]:
        acknowledged = []
        with client_of(site, 0.5) as client:
            while not ends.wait(0.005):
                key = next(self.numbers)
                with contextlib.suppress(*NOT_NOW):
                    client.call("SET", key, key, seconds=0.05)
                    acknowledged.append(key)
        return acknowledged

    def move_slot(self) -> None:
        """Tells every node to move a slot. All but its owner refuse."""
        slot, target = self.random.randrange(16384), self.random.randrange(self.setup.shards)
        owners = sorted({row[2][2] for row in self.active[0].call("CLUSTER", "SLOTS")})
        for node in self.active:
            node.attempt("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE",
                         owners[target])

    @contextlib.contextmanager
    def fault(self, name: str, site: Site, node: Node) -> Iterator[None]:
        here = [node.index] if name == "isolate" else [member.index for member in site]
        there = [other.index for other in self.nodes if other.index not in here]
        with contextlib.ExitStack() as undo:
            if name in ("kill", "stop", "outage"):
                for victim in site if name == "outage" else [node]:
                    (victim.stop if name == "stop" else victim.kill)()
                    undo.callback(victim.start)
            elif name == "power-cut":
                for victim in site:  # so that no replica takes over from a primary that dies first
                    victim.signal(signal.SIGSTOP)
                for victim in site:
                    victim.kill()
                    lose_unsynced(victim)
                    undo.callback(victim.start)
            elif name == "pause":
                node.signal(signal.SIGSTOP)
                undo.callback(node.signal, signal.SIGCONT)
            elif name == "move":
                self.move_slot()
            elif name == "one-way":
                undo.enter_context(self.network.dropping(packets(here, there, [PORT])))
            else:
                rules = packets(here, there), packets(there, here)
                undo.enter_context(self.network.dropping(*rules))
            if name == "promote":
                self.tool("standby", "promote", entry_of(self.standby))
            yield

    def audit(self, fresh: list[int], may_lose: bool) -> None:
        with client_of(self.active, 10) as client:
            lost = {key for key in self.kept + fresh if client.call("GET", key) != b"%d" % key}
        if forbidden := lost.difference(fresh) if may_lose else lost:
            raise Violation("%d acknowledged keys are lost, such as %d in slot %d"
                            % (len(forbidden), min(forbidden), key_slot(min(forbidden))))
        self.kept += [key for key in fresh if key not in lost]

    def run_round(self, name: str, say: Callable[[str], None]) -> None:
        site = self.random.choice([self.active, self.standby])
        node, switches = self.random.choice(site), self.random.random() < 0.6
        if name == "power-cut":
            site, node, switches = self.active, self.active[0], False
        may_lose = name in ("promote", "power-cut") or (
            name in FAILOVERS and (switches or site is self.active))
        text = "%s: %s of the %s site%s" % (
            name, node, "active" if site is self.active else "standby", ", switching" * switches)
        say(text)
        for each in self.nodes:
            each.note(text)
        ends = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writers = [pool.submit(self.write, each, ends) for each in (self.active, self.standby)]
            try:
                time.sleep(0.5)
                if switches:  # The fault may well make the tool fail, so its result is ignored.
                    pool.submit(self.tool, "standby", "switch", entry_of(self.standby))
                time.sleep(self.random.uniform(0, 0.4) ** 2)
                with self.fault(name, site, node):
                    time.sleep(self.random.uniform(0, 7))
                time.sleep(1)
            finally:
                ends.set()
        if name == "power-cut":
            self.eventually(self.check_stopped)
            self.tool("standby", "promote", entry_of(self.standby), "--cluster-yes")
        self.eventually(self.check_settled)
        self.audit([key for writer in writers for key in writer.result()], may_lose)

    def run(self, seconds: int, rounds: int | None, say: Callable[[str], None]) -> dict[str, Any]:
        count, violation = 0, None
        try:
            for node in self.nodes:
                node.start()
            self.eventually(lambda: self.tool("standby", "follow", entry_of(self.standby),
                                              entry_of(self.active)))
            self.eventually(self.check_settled)
            deadline = time.monotonic() + seconds
            names = self.random.sample(FAULTS, len(FAULTS))
            while count < rounds * len(names) if rounds else time.monotonic() < deadline:
                self.run_round(names[count % len(names)], say)
                count += 1
        except Violation as error:
            violation = str(error)
        finally:
            for node in self.nodes:
                node.kill()
        return {"faults": count, "switches": self.switch_count, "keys": len(self.kept),
                "violation": violation, "passed": violation is None}
