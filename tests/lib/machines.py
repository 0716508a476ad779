"""Simulated hosts: network namespaces, and servers that run in them."""
import subprocess

import eirtest
from eirtest import wait_until

SETUP = "ip link set lo up && echo ready && exec sleep 100000"
OUTSIDE = "10.77.0.254"


def may_make_networks():
    script = "ip link add br0 type bridge && ip link add to0 type veth peer name eth0"
    return subprocess.run(["unshare", "-n", "sh", "-c", script], stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL, check=False).returncode == 0


class Machine:
    """A network namespace, kept alive by a sleeping process."""

    def __init__(self, address):
        self.address = address
        self.holder = subprocess.Popen(["unshare", "-n", "sh", "-c", SETUP], text=True,
                                       stdout=subprocess.PIPE, preexec_fn=eirtest._die_with_parent)
        assert self.holder.stdout.readline() == "ready\n"

    def words(self, *words):
        return ["nsenter", "-t", str(self.holder.pid), "-n", *[str(word) for word in words]]

    def run(self, *words):
        return subprocess.run(self.words(*words), stdout=subprocess.PIPE, text=True, timeout=60,
                              stderr=subprocess.STDOUT, check=False).stdout

    def cli(self, host, port, *words):
        return self.run(eirtest.eir_cli(), "-h", host, "-p", port, *words)

    def end(self):
        self.holder.kill()
        self.holder.wait()
        self.holder.stdout.close()


def connect_machines(case, count):
    """`count` machines, and one that belongs to none of them."""
    outside = Machine(OUTSIDE)
    case.addCleanup(outside.end)
    outside.run("ip", "link", "add", "br0", "type", "bridge")
    outside.run("ip", "address", "add", OUTSIDE + "/24", "dev", "br0")
    outside.run("ip", "link", "set", "br0", "up")
    machines = []
    for index in range(count):
        machine = Machine("10.77.0.%d" % (index + 1))
        case.addCleanup(machine.end)
        outside.run("ip", "link", "add", "to%d" % index, "type", "veth", "peer", "name",
                    "eth0", "netns", machine.holder.pid)
        outside.run("ip", "link", "set", "to%d" % index, "master", "br0", "up")
        machine.run("ip", "address", "add", machine.address + "/24", "dev", "eth0")
        machine.run("ip", "link", "set", "eth0", "up")
        machines.append(machine)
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
