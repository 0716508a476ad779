"""Test helpers for clusters in consensus mode. They find the leader and the voters, and make writes
that must survive a fault."""
import contextlib
import os

import eirtest
import outages
import settled
from eirtest import wait_until

METADATA_FILE = "nodes.conf.meta"
KEY = eirtest.key_in_slot(0)
# Keys that are spread over the slots so that every shard has at least one, in a cluster of up to
# five shards.
KEYS = list(eirtest.keys_of_slots([0, 4000, 8000, 12000, 16000], "kept").values())


def info(node):
    with node.client() as client:
        return client.cluster_info()


def is_on(node):
    return info(node)["eir_consensus"] == "on"


def is_primary(node):
    return node.call("ROLE")[0] == b"master"


def metadata_path(node):
    return os.path.join(node.folder, METADATA_FILE)


def leader_of(cluster):
    asked = cluster.running()[0]
    return wait_until(lambda: cluster.node_by_id(info(asked)["eir_consensus_leader"]),
                      what="a running node leads")


def wait_voters(cluster, count):
    """Waits until the cluster has settled in consensus mode, with `count` voters."""
    def has_them():
        cluster.wait_ok()
        fields = info(cluster.running()[0])
        return (fields["eir_consensus"], fields["eir_voters"]) == ("on", str(count))
    wait_until(has_them, 20, "%d voters" % count)


def wait_all_vote(cluster):
    """Waits until all running nodes vote. It checks nothing else, so it suits a cluster that a test
    keeps from settling."""
    def do_all_vote():
        reports = list(map(settled.Report, cluster.running()))
        settled.check_voters(reports)
        fields = reports[0].info
        return (fields["eir_consensus"], fields["eir_voters"]) == ("on", str(len(reports)))
    wait_until(do_all_vote, 20, "all running nodes vote")


def wait_classic(cluster):
    wait_until(lambda: all(info(node)["eir_consensus"] == "off" for node in cluster.running()),
               what="all nodes are in classic mode")


def write_everywhere(cluster, value):
    """Writes to every shard, and waits until all running replicas have that."""
    with cluster.client() as client:
        for key in KEYS:
            client.call("SET", key, value, seconds=20.0 * eirtest.PATIENCE)
    for primary in cluster.primaries():
        eirtest.wait_replicated(primary, len(cluster.replicas_of(primary)))


def read_everywhere(cluster):
    with cluster.client() as client:
        return {client.call("GET", key, seconds=20.0 * eirtest.PATIENCE) for key in KEYS}


def wait_writer(nodes):
    """The first of these nodes that accepts a write to slot 0."""
    def accepts(node):
        with node.client() as client:
            return client.ask("SET", KEY, "accepted") == "OK"
    return wait_until(lambda: next(filter(accepts, nodes), None), 20, "a node accepts writes")


def wait_refusal(node):
    """Waits until the node answers a write to slot 0 with CLUSTERDOWN."""
    wait_until(lambda: str(node.client().ask("SET", KEY, "late")).startswith("CLUSTERDOWN"), 20,
               "%s refuses writes" % node.name)


def wait_follows(replica, primary):
    def follows():
        fields = replica.client().info("replication")
        return (fields.get("master_port"), fields.get("master_link_status")) == (
            str(primary.port), "up")
    wait_until(follows, 20, "%s replicates %s" % (replica.name, primary.name))


def promote(cluster, replica):
    """Promotes the replica with CLUSTER FAILOVER, and waits until the cluster is healthy."""
    replica.call("CLUSTER", "FAILOVER")
    wait_until(lambda: is_primary(replica), what="%s is a primary" % replica.name)
    cluster.wait_ok()


@contextlib.contextmanager
def stopped(*nodes):
    with contextlib.ExitStack() as stack:
        for node in nodes:
            stack.enter_context(outages.stopped(node))
        yield


def kill_all(cluster):
    with stopped(*cluster.nodes):  # pause all nodes first, so that none sees another die
        for node in cluster.nodes:
            node.kill()


class VotersCase(eirtest.TestCase):
    def new_cluster(self, shards, size, **options):
        """Creates a cluster of `shards` shards with `size` nodes each, which will form from seed
        addresses. It uses the default timeouts."""
        options = {"node_timeout_ms": 15000, "repl_diskless_sync_delay": 0, **options}
        cluster = eirtest.Cluster(shards=shards, replicas=size - 1, **options)
        self._servers += cluster.nodes
        return cluster

    def settle(self, cluster):
        """Waits until the cluster has as many voters as its running nodes allow, and writes the
        value "before" to every shard."""
        wait_voters(cluster, min(7, (len(cluster.running()) - 1) | 1))
        write_everywhere(cluster, "before")
        return cluster

    def form(self, shards, size, **options):
        return self.settle(self.new_cluster(shards, size, **options).start())

    def expect_healed(self, cluster):
        """Checks that the keys written by `settle` still have their values, and that every shard
        accepts writes."""
        self.assertEqual(read_everywhere(cluster), {b"before"})
        with cluster.client() as client:
            for key in KEYS:
                reply = client.call("SET", key, "before", seconds=20.0 * eirtest.PATIENCE)
                self.assertEqual(reply, "OK")
