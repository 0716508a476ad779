"""One network namespace for each node, and a router between them that drops packets to simulate
partitions.

The calling process moves into the router's namespace, from where it reaches every node during any
partition."""
import contextlib
import os
import shutil
import subprocess
import sys
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from hosts import namespaces
from hosts.namespaces import Unavailable

from . import ROOT

NODES_MAX = 250  # a node's number must fit in one byte of its IP address
PACKAGES = {"nft": "nftables", "ip": "iproute2", "setpriv": "util-linux"}


def address_of(node: int) -> str:
    return "10.77.%d.2" % node


class Rule(NamedTuple):
    """A firewall rule that drops packets from `sources` to `targets`. With `ports`, it affects only
    connections that the sources have opened to those ports."""
    sources: tuple[int, ...]
    targets: tuple[int, ...]
    ports: tuple[int, ...]

    def __str__(self) -> str:
        rule = "ip saddr { %s } ip daddr { %s }" % (", ".join(map(address_of, self.sources)),
                                                    ", ".join(map(address_of, self.targets)))
        return rule + " tcp dport { %s }" % ", ".join(map(str, self.ports)) if self.ports else rule


def packets(sources: Iterable[int], targets: Iterable[int], ports: Iterable[int] = ()) -> Rule:
    return Rule(tuple(sources), tuple(targets), tuple(ports))


def need_programs() -> None:
    os.environ["PATH"] = os.environ.get("PATH", os.defpath) + ":/usr/sbin:/sbin"
    missing = [package for program, package in PACKAGES.items() if not shutil.which(program)]
    if missing:
        subprocess.run(["bash", "-c", '. "$0" && need_packages "$@"',
                        os.path.join(ROOT, "tools", "prepare"), *missing],
                       stdout=sys.stderr, check=False)
    for program, package in PACKAGES.items():
        if not shutil.which(program):
            raise Unavailable("the program %s is missing; install %s" % (program, package))


class Network:
    """The nodes' network namespaces and their router. Create the network before any thread, because
    threads start in the namespace of their creator."""

    def __init__(self, count: int) -> None:
        assert count <= NODES_MAX
        need_programs()
        self.namespaces = [namespaces.create() for _ in range(count)]
        self.router = namespaces.enter_new()
        self.rules: list[Rule] = []
        try:
            with open("/proc/sys/net/ipv4/ip_forward", "w", encoding="ascii") as setting:
                setting.write("1")
        except OSError as error:
            raise Unavailable("cannot turn on routing in a new namespace: %s" % error) from error
        for node, namespace in enumerate(self.namespaces):
            link, gateway = "node%d" % node, "10.77.%d.1" % node
            self.router.connect(link, namespace, address_of(node))
            self.router.ip("address add %s/24 dev %s" % (gateway, link))
            namespace.ip("route add default via " + gateway)
        self._apply()

    @contextlib.contextmanager
    def inside(self, node: int) -> Iterator[None]:
        """Enters the node's network namespace for a `with` block. Sockets and processes that this
        thread creates in the block are on the node's simulated host."""
        self.namespaces[node].enter()
        try:
            yield
        finally:
            self.router.enter()

    def _apply(self) -> None:
        self.router.nft("add table ip chaos",
                        "add chain ip chaos cuts { type filter hook forward priority 0; }",
                        "flush chain ip chaos cuts",
                        *("add rule ip chaos cuts %s drop" % str(rule) for rule in self.rules))

    @contextlib.contextmanager
    def dropping(self, *rules: Rule) -> Iterator[None]:
        self.rules += rules
        try:
            self._apply()
            yield
        finally:
            for rule in rules:
                self.rules.remove(rule)
            self._apply()

    def drop_only(self, rules: list[Rule]) -> None:
        """Replaces all rules for dropping packets with `rules`, in one step."""
        if rules != self.rules:
            self.rules = rules
            self._apply()

    def cut_links(self) -> tuple[tuple[int, int], ...]:
        """The pairs of nodes between which any packets are dropped, the lower node first."""
        return tuple(sorted({(min(one, other), max(one, other)) for rule in list(self.rules)
                             for one in rule.sources for other in rule.targets if one != other}))
