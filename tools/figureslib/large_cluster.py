"""Measures a large cluster of real nodes, two per shard: formation, idle CPU, an open status page,
and failover.

The nodes share the CPU cores with this script, so it polls only one node at a time, until that node
is ready."""
import pathlib
import time
from collections.abc import Callable

import eirtest
import voters
from eirtest import Cluster, NotYet, Server, wait_until
from web import pages

from .failovers import FAULTS, a_primary, ready_shard, time_failover
from .servers import EIR, VALKEY, Figure, Figures, info, join_by_valkey_cli, unstarted_cluster
from .sizes import Sizes

FORMATION_S_MAX = 100
AGREEMENT_S_MAX = 60


def _wait_each(cluster: Cluster, check: Callable[[Cluster, Server], None], seconds: float) -> None:
    """Waits until `check` passes for each running node. Until then it raises NotYet."""
    end = time.monotonic() + seconds
    for node in cluster.running():
        def passes() -> bool:
            assert node.is_running(), "%s has ended:\n%s" % (node.name, node.log()[-1000:])
            check(cluster, node)
            return True
        wait_until(passes, end - time.monotonic(), "%s is ready" % node.name, patience=1,
                   pause=0.05)


def _serves(cluster: Cluster, node: Server) -> None:
    """Raises NotYet unless the node knows all nodes, and is either a primary whose replica is
    online or an online replica."""
    fields, replication = voters.info(node), info(node, "replication")
    if (fields["cluster_state"], fields["cluster_known_nodes"]) != ("ok", str(len(cluster.nodes))):
        raise NotYet("its state is %(cluster_state)s, with %(cluster_known_nodes)s nodes" % fields)
    if not (replication.get("master_link_status") == "up"
            or "state=online" in replication.get("slave0", "")):
        raise NotYet("its shard does not replicate")


def _knows_roles(cluster: Cluster, node: Server) -> None:
    with node.client() as client:
        flags = [set(row["flags"]) - {"myself"} for row in eirtest.cluster_nodes(client)]
    if not flags.count({"master"}) == flags.count({"slave"}) == cluster.shards:
        raise NotYet("it does not show all nodes as healthy and in their roles")
    if voters.info(node).get("eir_consensus", "on") != "on":
        raise NotYet("it is not in consensus mode")


def _form(side: str, cluster: Cluster) -> float:
    start = time.monotonic()
    for node in cluster.nodes:
        node.start(wait=False)
    if side == VALKEY:
        join_by_valkey_cli(cluster)
    _wait_each(cluster, _serves, FORMATION_S_MAX)
    return time.monotonic() - start


def _cpu_s(node: Server) -> float:
    threads = pathlib.Path("/proc/%d/task" % node.process.pid).glob("*/schedstat")
    return sum(int(path.read_text().split()[0]) for path in threads) / 1e9


def _cpu_percent(nodes: list[Server], seconds: int,
                 each_second: Callable[[], object] = lambda: None) -> list[float]:
    before, start = list(map(_cpu_s, nodes)), time.monotonic()
    for _ in range(seconds):
        each_second()
        time.sleep(1)
    return [100 * (_cpu_s(node) - used) / (time.monotonic() - start)
            for node, used in zip(nodes, before)]


def large_cluster(side: str, sizes: Sizes) -> Figures:
    with unstarted_cluster(side, sizes.nodes // 2, 2,
                           node_timeout_ms=sizes.node_timeout_ms) as cluster:
        for node in cluster.nodes if side == EIR else ():
            node.pages = eirtest.free_port()
            node.options.update({"http-port": node.pages, "http-bind": "127.0.0.1"})
        yield Figure("large-formation", side, [_form(side, cluster)])

        _wait_each(cluster, _knows_roles, AGREEMENT_S_MAX)
        # Lets formation finish, so that its work is not measured as idle load.
        time.sleep(sizes.idle_s / 3)
        idle = _cpu_percent(cluster.nodes, sizes.idle_s)
        yield Figure("large-idle", side, idle)

        if side == EIR:
            usual = cluster.nodes[idle.index(sorted(idle)[len(idle) // 2])]
            # Do not measure the first request for the status page, which queries all nodes at once.
            pages.status(usual)
            time.sleep(1)
            yield Figure("large-page", side,
                         _cpu_percent([usual], sizes.idle_s * 2 // 3, lambda: pages.status(usual)))

        for fault in FAULTS:
            shard = ready_shard(side, cluster, a_primary(side, cluster))
            time.sleep(sizes.idle_s / 5)  # let gossip about earlier changes reach all nodes
            yield Figure("large-" + fault, side, [time_failover(shard, fault)])
