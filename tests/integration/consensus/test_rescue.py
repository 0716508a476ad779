"""Tests how a cluster recovers when most voters, or all nodes of a shard, lose their disks at
once."""
import eirtest
import voters
from eirtest import wait_until
from test_names import NamesCase, readiness, wipe

LOST = "Data of this shard are lost on all its nodes"


def restart_without_disks(nodes):
    for node in nodes:
        node.kill()
    for node in nodes:
        wipe(node)
        node.start()


def shard_of(cluster, slot):
    primary = cluster.primary_of(slot)
    return [primary] + cluster.replicas_of(primary)


def accepts_loss(node):
    return node.call("CONFIG", "GET", "cluster-accept-loss")[1] == b"yes"


def wait_known_loss(nodes):
    """Waits until one of these nodes reports that its shard's data are lost, and returns the first
    that does."""
    return wait_until(lambda: next((node for node in nodes if LOST in readiness(node)[1]), None),
                      30, "a node knows of the loss")


def sees_replicas(node, replicas):
    with node.client() as client:
        seen = {row["id"] for row in eirtest.cluster_nodes(client) if "slave" in row["flags"]}
    return {node.id for node in replicas} <= seen


class Rescue(NamesCase):
    def expect_rescue(self, cluster):
        self.expect_healed(cluster)
        self.expect_only_running_ids(cluster)
        self.settle(cluster)
        self.assertTrue(any("Rescue: " in node.log() for node in cluster.nodes))
        self.assertFalse(any("without a commit" in node.log() for node in cluster.nodes))

    def test_one_replica_of_three_nodes_keeps_the_data_and_the_settings(self):
        cluster = self.form_named(1, 3)
        primary, replica, survivor = shard_of(cluster, 0)
        self.assertEqual(primary.call("CONFIG", "SET", "cluster-accept-loss", "yes"), "OK")
        wait_until(lambda: accepts_loss(survivor))
        restart_without_disks([primary, replica])
        self.expect_rescue(cluster)
        self.assertTrue(voters.is_primary(survivor))
        wait_until(lambda: all(map(accepts_loss, cluster.nodes)))

    def test_three_shards_of_two_lose_one_voter_each(self):
        cluster = self.form_named(3, 2)
        reply = cluster.nodes[0].call("CLUSTER", "CONSENSUS")
        ids = {voter[1].decode() for voter in reply[reply.index(b"voters") + 1]}
        lost = [next(node for node in shard_of(cluster, slot) if node.id in ids)
                for slot in (0, 8000, 16000)]
        restart_without_disks(lost)
        self.expect_rescue(cluster)


class KnownLoss(NamesCase):
    def expect_empty_shard(self, cluster):
        self.assertEqual(voters.read_everywhere(cluster), {None, b"before"})
        self.expect_only_running_ids(cluster)
        self.settle(cluster)

    def test_a_shard_without_a_copy_waits_for_the_operator(self):
        cluster = self.form_named(3, 2, save="3600 1")
        shard = shard_of(cluster, 0)
        for node in shard:
            # Setting cluster-accept-loss here must have no effect, because only a minority of the
            # members has it in their configuration.
            node.options["cluster-accept-loss"] = "yes"
        restart_without_disks(shard)
        # Wait until both empty nodes have rejoined before checking that they report the shard's
        # data as lost. A node briefly withdraws that report when another joins, since the newcomer
        # might have the data.
        wait_until(lambda: all(sees_replicas(node, shard) for node in shard), 30, "both join")
        node = wait_known_loss(shard)
        self.assertIn("CLUSTERDOWN " + LOST, str(node.client().ask("SET", voters.KEY, "early")))
        self.assertIn("The data of slots 0-5460 are lost", node.log())
        wait_until(lambda: not accepts_loss(node))
        self.assertEqual(node.call("CLUSTER", "SERVE-EMPTY"), "OK")
        self.assertIs(voters.wait_writer(shard), node)
        node.call("DEL", voters.KEY)
        self.expect_empty_shard(cluster)

    def test_a_cache_serves_it_empty_by_itself(self):
        cluster = self.form_named(3, 2, cluster_accept_loss="yes")
        restart_without_disks(shard_of(cluster, 0))
        self.expect_empty_shard(cluster)

    def test_named_nodes_that_restart_without_data_wait_until_they_are_called_a_cache(self):
        cluster = self.form_named(1, 3, cluster_accept_loss="no")
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.start()
        node = wait_known_loss(cluster.nodes)
        self.assertEqual(node.call("CONFIG", "SET", "cluster-accept-loss", "yes"), "OK")
        self.assertEqual(voters.read_everywhere(cluster), {None})
        self.settle(cluster)


if __name__ == "__main__":
    eirtest.main()
