"""Test helpers for clusters with a declared number of shards and replicas: reading their plans,
adding nodes, and checking that no data are lost."""
from __future__ import annotations

from typing import Any, Iterable

import eirtest
import voters
from eirtest import SLOT_COUNT, Cluster, Server, wait_until

Plan = dict[str, Any]


def decoded(value: Any) -> Any:
    if isinstance(value, dict):
        return {decoded(name): decoded(item) for name, item in value.items()}
    if isinstance(value, list):
        return [decoded(item) for item in value]
    return value.decode() if isinstance(value, bytes) else value


def plan(node: Server) -> Plan:
    with node.client(protocol=3) as client:
        found: Plan = decoded(client.call("CLUSTER", "PLAN"))
        return found


def wait_plan(node: Server, seconds: float = 30, **fields: Any) -> Plan:
    """Waits for a plan with these fields. An expected value may be a predicate, which the field
    must satisfy."""
    seen: list[Plan] = [{}]

    def look() -> bool:
        seen[0] = plan(node)
        values = [(wanted, seen[0][name.replace("_", "-")]) for name, wanted in fields.items()]
        return all(wanted(value) if callable(wanted) else wanted == value
                   for wanted, value in values)
    wait_until(look, seconds, lambda: "a plan with %s; it is %s" % (fields, seen[0]))
    return seen[0]


def order(node: Server, *words: Any) -> None:
    """Sends a CLUSTER subcommand, and retries while the voters have no leader."""
    wait_until(lambda: node.call("CLUSTER", *words) == "OK", 20, "CLUSTER %s" % (words,))


def slots_by_node(cluster: Cluster) -> dict[Server, set[int]]:
    """Maps each running node that has slots to those slots, as the node itself reports them."""
    owned = {node: eirtest.owned_slots(node.client()) for node in cluster.running()}
    return {node: slots for node, slots in owned.items() if slots}


def exports(cluster: Cluster) -> int:
    """How many slot migrations the running nodes have begun."""
    return sum(row[3] == b"EXPORT" for node in cluster.running()
               for row in node.call("CLUSTER", "GETSLOTMIGRATIONS"))


class Data:
    """Test data for a cluster: one key in every fourth slot, with values whose size the test
    chooses."""
    KEYS: dict[int, str] = {}

    def __init__(self, cluster: Cluster) -> None:
        if not Data.KEYS:
            Data.KEYS = eirtest.keys_of_slots(range(0, SLOT_COUNT, 4))
        self.cluster = cluster
        self.values: dict[int, str] = {}

    def write(self, size: int, slots: Iterable[int] = range(SLOT_COUNT)) -> Data:
        keys = {slot: self.KEYS[slot] for slot in slots if slot in self.KEYS}
        pattern = "{0:>%d}" % size
        eirtest.fill_slots(self.cluster, pattern, keys)
        self.values.update((slot, pattern.format(slot)) for slot in keys)
        for primary in self.cluster.primaries():
            eirtest.wait_replicated(primary, len(self.cluster.replicas_of(primary)))
        return self

    def bytes_of(self, slots: set[int]) -> int:
        return sum(len(self.values.get(slot, "")) for slot in slots)

    def check(self) -> None:
        """Checks that each key has its expected value at the owner of its slot, and that each
        replica has the same data as its primary."""
        found = eirtest.read_slots(self.cluster, {slot: self.KEYS[slot] for slot in self.values})
        wrong = [slot for slot, value in self.values.items() if found.get(slot) != value]
        assert not wrong, "%d keys are lost or changed, as in slot %d" % (len(wrong), wrong[0])
        for primary in self.cluster.primaries():
            for replica in self.cluster.replicas_of(primary):
                wait_until(lambda: replica.call("DEBUG", "DIGEST")
                           == primary.call("DEBUG", "DIGEST"), 20,
                           "%s has the data of %s" % (replica.name, primary.name))


class PlannerCase(voters.VotersCase):
    def join(self, cluster: Cluster, count: int = 1, **options: Any) -> list[Server]:
        """Starts more nodes as the first ones were started, and waits until all know them."""
        nodes = [self.new_server(name="node-%d" % (len(cluster.nodes) + number),
                                 **{**cluster.options, **options}) for number in range(count)]
        for node in nodes:
            node.options["cluster-seeds"] = cluster.running()[0].address
            if cluster.form != "seeds":
                del node.options["cluster-seeds"]
            node.start()
            if cluster.form != "seeds":
                node.call("CLUSTER", "MEET", "127.0.0.1", cluster.running()[0].port)
        cluster.nodes += nodes
        wait_until(lambda: all(map(voters.is_on, nodes)), 20, "the new nodes are members")
        cluster.wait_ok()
        return nodes

    def expect_shape(self, cluster: Cluster, shards: int, replicas: int,
                     seconds: float = 30) -> None:
        """Waits until both the cluster's plan and the nodes' actual roles show these numbers of
        shards and of replicas per shard."""
        wait_plan(cluster.running()[0], seconds, state="ok", shards=shards, wanted_shards=shards,
                  wanted_replicas=replicas)
        wait_until(lambda: [len(cluster.replicas_of(primary)) for primary in cluster.primaries()]
                   == [replicas] * shards, 20, "%d shards with %d replicas" % (shards, replicas))
        cluster.wait_ok()

    def expect_even(self, cluster: Cluster, data: Data) -> None:
        sizes = [data.bytes_of(slots) for slots in slots_by_node(cluster).values()]
        self.assertLessEqual(max(sizes), 1.1 * sum(sizes) / len(sizes), sizes)
