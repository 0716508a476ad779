"""Simulated hosts: network namespaces, and servers that run in them."""
import contextlib
import subprocess

import eirtest
from eirtest import wait_until
from hosts import namespaces

OUTSIDE = "10.77.0.254"


def may_make_networks():
    try:
        with contextlib.closing(namespaces.create()) as network:
            network.ip("link add br0 type bridge", "link add to0 type veth peer name eth0")
    except (namespaces.Unavailable, FileNotFoundError):
        return False
    return True


class Machine:
    """A host with a network namespace of its own, which lasts as long as the test case."""

    def __init__(self, case, address):
        self.address, self.network = address, namespaces.create()
        case.addCleanup(self.network.close)
        self.network.ip("link set lo up")

    def words(self, *words):
        return ["nsenter", "--net=" + self.network.path, *[str(word) for word in words]]

    def run(self, *words):
        return subprocess.run(self.words(*words), stdout=subprocess.PIPE, text=True, timeout=60,
                              stderr=subprocess.STDOUT, check=False).stdout

    def cli(self, host, port, *words):
        return self.run(eirtest.eir_cli(), "-h", host, "-p", port, *words)


def connect_machines(case, count):
    """Connects `count` simulated machines and one outside machine. Returns (outside, machines)."""
    outside = Machine(case, OUTSIDE)
    outside.network.ip("link add br0 up type bridge", "address add %s/24 dev br0" % OUTSIDE)
    machines = [Machine(case, "10.77.0.%d" % (index + 1)) for index in range(count)]
    for index, machine in enumerate(machines):
        outside.network.connect("to%d" % index, machine.network, machine.address)
        outside.network.ip("link set to%d master br0" % index)
    return outside, machines


class Node(eirtest.Server):
    """A server on its own simulated host; requests go over that host's loopback."""

    def __init__(self, machine, **options):
        self.machine = machine
        super().__init__(program="nsenter", port=6379, **options)

    def arguments(self):
        words = ["--port", self.port, "--dir", self.folder, "--save", ""]
        for key, value in self.options.items():
            words += ["--" + key, *(value if isinstance(value, tuple) else [value])]
        return self.machine.words(eirtest.eir_server(), *words)[1:]

    def wait_ready(self, seconds=20.0):
        wait_until(lambda: self.ask("PING") == "PONG\n", seconds)

    def ask(self, *words):
        return self.machine.cli("127.0.0.1", self.port, *words)
