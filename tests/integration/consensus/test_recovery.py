"""Shards that lose their primary's process while another node is away, and nobody helps."""
import pathlib
import re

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
    """The milliseconds for which its shard will still wait for a node; None without a bound."""
    def awaiting():
        copy = health(node)["copy"]
        return copy.get("wait") == b"awaits-node" and copy
    return wait_until(awaiting, 20, "the shard waits for a node")["wait-ms"]


def lose_power(cluster, *gone):
    """All machines but these boot again."""
    voters.kill_all(cluster)
    for node in cluster.nodes:
        conf = pathlib.Path(node.folder, "nodes.conf")
        conf.write_text(re.sub(r"eir-boot \d+", "eir-boot 12345", conf.read_text()))
        if node not in gone:
            node.start()


def shard_of(cluster):
    primary = cluster.primary_of(0)
    return [primary] + cluster.replicas_of(primary)


def fall_behind(primary, replica):
    """It stays connected to the bus, and gets no further write."""
    replica.call("CONFIG", "SET", "primaryuser", "nobody", "primaryauth", "wrong")
    replica.call("CLIENT", "KILL", "TYPE", "primary")
    primary.call("SET", voters.KEYS[0], "newer")
    wait_offset_named(primary)


def wait_offset_named(primary):
    """Heartbeats name the offset of two seconds ago."""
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

    def test_but_not_for_a_better_one_than_one_that_is_up_to_date(self):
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


if __name__ == "__main__":
    eirtest.main()
