"""Tests how a shard recovers without an operator when its primary's process ends while another node
is down."""
import pathlib
import re
import shutil

import eirtest
import voters
from eirtest import wait_until
from test_names import NamesCase, set_aside


def health(node):
    def as_map(pairs):
        return {name.decode(): value for name, value in zip(pairs[::2], pairs[1::2])}
    reply = as_map(node.call("CLUSTER", "HEALTH"))
    return {**reply, "copy": as_map(reply["copy"] or []),
            "kinds": {as_map(problem)["kind"].decode() for problem in reply["problems"]}}


def wait_awaiting(node):
    """Waits until the node reports that its shard's recovery is waiting for an absent node. Returns
    the milliseconds until the shard stops waiting, or None if there is no time limit."""
    def awaiting():
        copy = health(node)["copy"]
        return copy.get("wait") == b"awaits-node" and copy
    return wait_until(awaiting, 20, "the shard waits for a node")["wait-ms"]


def wait_bound(node):
    """For a shard that waits for an absent node: waits until the voters have allowed a time limit
    on that wait, and returns the field `wait-ms` of the node's health report."""
    return wait_until(lambda: health(node)["copy"].get("wait-ms"), 20, "the wait has a bound")


def lose_power(cluster, *gone):
    """Simulates a power cut of all machines. Every node except those in `gone` then starts
    again."""
    voters.kill_all(cluster)
    for node in cluster.nodes:
        conf = pathlib.Path(node.folder, "nodes.conf")
        conf.write_text(re.sub(r"eir-boot \d+", "eir-boot 12345", conf.read_text()))
        if node not in gone:
            node.start()


def shard_of(cluster):
    primary = cluster.primary_of(0)
    return [primary] + cluster.replicas_of(primary)


def fall_behind(primary, *replicas):
    """Makes the replicas miss all further writes, while they stay connected to the bus."""
    for replica in replicas:
        replica.call("CONFIG", "SET", "primaryuser", "nobody", "primaryauth", "wrong")
        replica.call("CLIENT", "KILL", "TYPE", "primary")
    primary.call("SET", voters.KEYS[0], "newer")
    wait_offset_named(primary)


def wait_offset_named(primary):
    """Waits until the primary's heartbeats report its current replication offset."""
    began = int(primary.client().info()["uptime_in_seconds"])
    wait_until(lambda: int(primary.client().info()["uptime_in_seconds"]) > began + 3)


class Bounds(NamesCase):
    def test_after_a_power_loss_a_primary_gives_up_its_replica(self):
        cluster = self.form(3, 2, appendonly="yes", node_timeout_ms=2000)
        lose_power(cluster, shard_of(cluster)[1])
        self.expect_healed(cluster)
        for node in cluster.running():
            wait_until(lambda: "given-up" in health(node)["kinds"])

    def test_it_waits_without_a_bound_if_no_loss_is_accepted(self):
        cluster = self.form(1, 3, appendonly="yes", node_timeout_ms=2000, cluster_accept_loss="no")
        primary, replica, _ = shard_of(cluster)
        lose_power(cluster, replica)
        self.assertIsNone(wait_awaiting(primary))
        self.assertEqual(primary.call("CONFIG", "SET", "cluster-accept-loss", "auto"), "OK")
        self.expect_healed(cluster)

    def test_a_primary_with_its_whole_aof_does_not_wait_for_a_replica_that_hangs(self):
        cluster = self.form(3, 2, appendonly="yes", node_timeout_ms=600000)
        primary, replica = shard_of(cluster)
        with voters.stopped(replica):
            primary.kill()
            primary.start()
            voters.wait_writer([primary])
            self.assertEqual(primary.call("GET", voters.KEYS[0]), b"before")
            self.assertNotIn("given-up", health(primary)["kinds"])

    def test_named_nodes_without_files_wait_for_none(self):
        cluster = self.form_named(1, 3)
        lose_power(cluster)
        self.assertEqual(voters.read_everywhere(cluster), {None})

    def test_an_empty_primary_waits_for_a_better_replica_than_one_that_lags(self):
        cluster = self.form(1, 3, node_timeout_ms=600000)
        primary, better, lagging = shard_of(cluster)
        fall_behind(primary, lagging)
        with voters.stopped(better):
            primary.kill()
            primary.start()
            wait_until(lambda: "the shard serves without it" in primary.log())
            self.assertFalse(voters.is_primary(lagging))
        self.assertEqual(voters.wait_writer([better]).call("GET", voters.KEYS[0]), b"newer")

    def test_an_empty_primary_waits_for_no_other_replica_if_one_is_up_to_date(self):
        cluster = self.form(1, 3, node_timeout_ms=600000)
        primary, current, dead = shard_of(cluster)
        wait_offset_named(primary)
        dead.kill()
        primary.kill()
        primary.start()
        self.assertEqual(voters.wait_writer([current]).call("GET", voters.KEYS[0]), b"before")

    def test_an_empty_primary_waits_without_a_bound_for_a_replica_that_keeps_files(self):
        cluster = self.form(1, 2)
        primary, replica = shard_of(cluster)
        replica.call("CONFIG", "SET", "save", "3600 1")
        conf = pathlib.Path(primary.folder, "nodes.conf")
        wait_until(lambda: "eir-shard-files yes" in conf.read_text())
        replica.stop()
        primary.kill()
        primary.start()
        self.assertIsNone(wait_awaiting(primary))
        replica.start()
        self.expect_healed(cluster)

    @eirtest.long
    def test_a_primary_that_a_lagging_replica_has_replaced_saves_its_data(self):
        cluster = self.form(3, 2, appendonly="yes", node_timeout_ms=5000)
        primary, replica = shard_of(cluster)
        fall_behind(primary, replica)
        primary.kill()
        voters.wait_writer([replica])
        voters.wait_follows(primary.start(), replica)
        self.assertEqual(len(set_aside(primary)), 1)


def wait_keys_recorded(primary):
    """Waits until nodes.conf records that the node has keys, so that a restart can notice their
    loss. This happens a moment after the first key is written."""
    conf = pathlib.Path(primary.folder, "nodes.conf")
    wait_until(lambda: re.search(r" eir-lineage \w+:\d+:1", conf.read_text()))


class Volumes(NamesCase):
    def test_named_nodes_whose_snapshots_have_no_live_key_miss_none(self):
        cluster = self.form_named(1, 3, save=("3600", "1"))
        cluster.primary_of(0).call("FLUSHALL")
        eirtest.wait_replicated(cluster.primary_of(0), 2)
        for node in cluster.nodes:
            eirtest.save(node)
        voters.write_everywhere(cluster, "unsaved")
        wait_keys_recorded(cluster.primary_of(0))
        lose_power(cluster)
        self.assertEqual(voters.read_everywhere(cluster), {None})

    def expect_missed(self, **options):
        """Checks that a shard does not serve after its nodes have restarted without their data
        files. The nodes then write new, empty files, which a second restart must not mistake for
        the missing data."""
        cluster = self.form_named(1, 3, **options)
        primary = cluster.primary_of(0)
        wait_keys_recorded(primary)
        voters.kill_all(cluster)
        for node in cluster.nodes:
            pathlib.Path(node.folder, "dump.rdb").unlink(missing_ok=True)
            shutil.rmtree(pathlib.Path(node.folder, "appendonlydir"), ignore_errors=True)
        for _ in range(2):
            for node in cluster.nodes:
                node.start()
            wait_until(lambda: health(primary)["copy"].get("wait") == b"data-lost", 20,
                       "the shard waits for its volumes")
            self.assertRegex(str(primary.client().ask("GET", voters.KEY)), "^CLUSTERDOWN")
            for node in cluster.nodes:
                node.stop()

    def test_named_nodes_that_have_lost_their_snapshots_wait_also_after_a_restart(self):
        self.expect_missed(save=("3600", "1"))

    def test_named_nodes_that_have_lost_their_aofs_wait_also_after_a_restart(self):
        self.expect_missed(appendonly="yes")


class OrdinaryWritesBesideASet(NamesCase):
    def lose_primary_of_lagging_replicas(self, node_timeout_ms):
        cluster = self.form(1, 3, appendonly="yes", cluster_sync_copies=2,
                            node_timeout_ms=node_timeout_ms)
        primary, *replicas = shard_of(cluster)
        wait_until(lambda: voters.info(primary)["eir_in_sync_copies"] == "3", 30)
        fall_behind(primary, *replicas)
        primary.kill()
        return primary, replicas

    def test_a_restarted_primary_keeps_what_the_set_lacks(self):
        primary, replicas = self.lose_primary_of_lagging_replicas(600000)
        writer = voters.wait_writer([primary.start(), *replicas])
        self.assertEqual(writer.call("GET", voters.KEYS[0]), b"newer")

    def test_lost_ordinary_writes_are_reported_and_the_primary_sets_them_aside(self):
        primary, replicas = self.lose_primary_of_lagging_replicas(2000)
        successor = voters.wait_writer(replicas)
        self.assertEqual(successor.call("GET", voters.KEYS[0]), b"before")
        wait_until(lambda: "given-up" in health(successor)["kinds"])
        voters.wait_follows(primary.start(), successor)
        self.assertEqual(len(set_aside(primary)), 1)


if __name__ == "__main__":
    eirtest.main()
