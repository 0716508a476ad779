"""Clusters whose nodes can be made unreachable, and client libraries that write meanwhile.

Everything runs in a network namespace that this process creates. Each node has its own address
there, whose packets nftables can drop silently. A test can still reach the node at 127.0.0.1."""
import contextlib
import os
import shutil
import signal
import subprocess
import sys
import time
from typing import Any, Callable, ContextManager, Iterator, Optional

import eirtest
from eirtest import wait_until
from hosts import namespaces

KEY = eirtest.key_in_slot(0)
_own_network: Optional[namespaces.Namespace] = None

# Each writer program prints a dot for an acknowledged write. The programs set a timeout, or the
# library would wait for an unreachable host as long as TCP does.
PYTHON_WRITER = """
import sys, time, redis.cluster
nodes = lambda: [redis.cluster.ClusterNode(word.split(":")[0], int(word.split(":")[1]))
                 for word in sys.argv[2:]]
client = None
while True:
    try:
        client = client or redis.cluster.RedisCluster(startup_nodes=nodes(), socket_timeout=0.5)
        client.incr(sys.argv[1])
        print(".", end="", flush=True)
    except Exception:
        client = None
    time.sleep(0.02)
"""
NODE_WRITER = """
const [key, ...nodes] = process.argv.slice(1);
const client = new (require('ioredis').Cluster)(nodes, { slotsRefreshInterval: 500,
    slotsRefreshTimeout: 500, redisOptions: { commandTimeout: 500, connectTimeout: 500 } });
client.on('error', () => {});
(async () => { for (;;) {
    await client.incr(key).then(() => process.stdout.write('.'), () => {});
    await new Promise((resolve) => setTimeout(resolve, 20));
} })();
"""


def enter_own_network() -> bool:
    """Moves this process into a new network namespace. Returns False if that is not allowed, or if
    nft or ip is missing."""
    global _own_network
    if not shutil.which("nft") or not shutil.which("ip"):
        return False
    try:
        _own_network = namespaces.enter_new()
    except namespaces.Unavailable:
        return False
    _own_network.ip("link set lo up")
    return subprocess.run("nft list tables".split(), check=False).returncode == 0


def address_of(node: Any) -> str:
    return str(node.options["bind-source-addr"])


@contextlib.contextmanager
def dropped(*matches: str) -> Iterator[None]:
    """Drops the packets that match one of these nftables expressions."""
    if _own_network is None:
        raise RuntimeError("packets are dropped only in a network of our own")
    _own_network.nft("table ip outage {", "chain arriving {", "type filter hook input priority 0",
                     *(match + " drop" for match in matches), "}", "}")
    try:
        yield
    finally:
        _own_network.nft("delete table ip outage")


def cut(*nodes: Any) -> ContextManager[None]:
    addresses = ", ".join(map(address_of, nodes))
    return dropped("ip saddr { %s }" % addresses, "ip daddr { %s }" % addresses)


@contextlib.contextmanager
def stopped(node: Any) -> Iterator[None]:
    node.signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.signal(signal.SIGCONT)


def lease_of(node: Any) -> dict[str, int]:
    with node.client() as client:
        info = client.cluster_info()
    return {name: int(info["eir_promises_" + name])
            for name in ("needed", "by_heartbeat", "by_ping", "busy")}


def has_short_lease(node: Any) -> bool:
    """Whether the primary has a lease no longer than the silence timeout. That shows that it has an
    up-to-date replica: without one, its lease lasts for the node timeout."""
    with node.client() as client:
        info = client.cluster_info()
    return 0 < int(info["eir_lease_left_ms"]) <= int(info["eir_silence_timeout_ms"])


def other_voters(cluster: Any, primary: Any) -> list[Any]:
    with primary.client() as client:
        reply = client.ask("CLUSTER", "CONSENSUS")
    if isinstance(reply, eirtest.ReplyError):  # an earlier release lacks this command
        return [node for node in cluster.primaries() if node is not primary]
    ports = [voter[voter.index(b"port") + 1] for voter in reply[reply.index(b"voters") + 1]]
    return [node for node in cluster.nodes if node.port in ports and node is not primary]


def wait_heartbeats(cluster: Any) -> None:
    """Waits until the cluster is ok, and each primary renews its lease by heartbeats with all other
    voters."""
    cluster.wait_ok()
    for node in cluster.primaries():
        wait_until(lambda: lease_of(node)["by_heartbeat"] == len(other_voters(cluster, node)), 20,
                   "%s has heartbeats with all" % node.name)


def epochs_of(cluster: Any) -> set[str]:
    """The current epochs, which rise with every election attempt."""
    return {node.client().cluster_info()["cluster_current_epoch"] for node in cluster.nodes}


def wire(cluster: Any) -> None:
    """Gives each node of a cluster that has not started its own address."""
    for index, node in enumerate(cluster.nodes):
        address = "127.0.1.%d" % (index + 1)
        node.options.update({"bind": (address, "127.0.0.1"), "bind-source-addr": address,
                             "cluster-announce-ip": address,
                             "cluster-seeds": "127.0.1.1:%d" % cluster.nodes[0].port})


@contextlib.contextmanager
def wired_cluster(**options: Any) -> Iterator[Any]:
    """Starts and yields a cluster of six nodes with the default timeouts."""
    cluster = eirtest.Cluster(node_timeout_ms=15000, **options)
    wire(cluster)
    try:
        wait_heartbeats(cluster.start())
        yield cluster
    except AssertionError:
        for node in cluster.nodes:
            print("---- end of %s\n%s" % (node.name, node.log()[-2500:]), file=sys.stderr)
        raise
    finally:
        cluster.cleanup()


@contextlib.contextmanager
def writers(cluster: Any, modules: Optional[str]) -> Iterator[Callable[[], None]]:
    """Runs clients that write to slot 0: python3-redis, and also ioredis if its directory `modules`
    is given. Yields a function that waits until each client has had new writes acknowledged."""
    words = [KEY + "count"]
    words += ["%s:%d" % (address_of(node), node.port) for node in cluster.nodes]
    programs = {"python3-redis": [sys.executable, "-c", PYTHON_WRITER]}
    if modules:
        programs["ioredis"] = ["node", "-e", NODE_WRITER]
    paths = [os.path.join(cluster.nodes[0].folder, name) for name in programs]

    def wait_for_writes() -> None:
        for path in paths:
            size = os.path.getsize(path)
            wait_until(lambda: os.path.getsize(path) > size + 2, 20, "%s grows" % path)

    with contextlib.ExitStack() as stack:
        for path, program in zip(paths, programs.values()):
            with open(path, "wb") as dots:
                process = subprocess.Popen(program + words, stdout=dots, cwd=modules,
                                           stderr=subprocess.DEVNULL)
            stack.enter_context(process)
            stack.callback(process.kill)
        yield wait_for_writes


def wait_for_write(node: Any, key: str) -> None:
    deadline = time.monotonic() + 120
    with node.client() as client:
        while (reply := client.ask("SET", key, "accepted")) != "OK":
            assert time.monotonic() < deadline, reply
            time.sleep(0.005)


def replace_once(cluster: Any, fault: Any, wait_for_writes: Callable[[], None]) -> float:
    """Applies `fault` to the primary of slot 0. Returns the seconds until its replica has taken
    over and accepts a write."""
    old = cluster.primary_of(0)
    successor, = cluster.replicas_of(old)
    wait_for_writes()
    wait_until(lambda: has_short_lease(old), 30, "the voters know that the replica is current")
    with fault(old):
        start = time.monotonic()
        wait_for_write(successor, KEY)
        seconds = time.monotonic() - start
        if fault is cut:
            with old.client() as client:
                assert client.ask("SET", KEY, "stale") != "OK", "two nodes accept writes"
        wait_for_writes()
    wait_until(lambda: cluster.replicas_of(successor) == [old], 30, "the returning node follows")
    wait_heartbeats(cluster)
    return seconds


def hiccup_once(cluster: Any, seconds: float) -> float:
    """Cuts the whole network for `seconds`. Returns how many seconds it then takes until all
    primaries accept writes again."""
    keys = {node: eirtest.key_in_slot(min(eirtest.owned_slots(node.client())))
            for node in cluster.primaries()}
    with cut(*cluster.nodes):
        time.sleep(seconds)
    start = time.monotonic()
    for node, key in keys.items():
        wait_for_write(node, key)
    return time.monotonic() - start


@contextlib.contextmanager
def without_power(node: eirtest.Server) -> Iterator[None]:
    """Simulates a power cut of the node: no packet tells the other nodes that it has died. Clients
    at 127.0.0.1 lose their connections, as they do behind a balancer that checks its nodes."""
    # Limit the retries of orphaned sockets, or the kernel would keep the dead node's sockets, and
    # send their FIN when the network is back.
    with open("/proc/sys/net/ipv4/tcp_orphan_retries", "w", encoding="ascii") as setting:
        setting.write("1")
    with cut(node):
        node.kill()
        yield
