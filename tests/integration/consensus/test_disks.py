"""Tests consensus mode with failing disks. A bad disk must stop as little as possible. A file or
node that gives an error or no answer must not be treated as if it did not exist."""
import contextlib
import os
import pathlib
import resource
import shutil
import socket
import subprocess

import eirtest
import voters
from eirtest import wait_until
from hosts.small_disks import UNPRIVILEGED, small_disk, small_ext4
from planner import Data, PlannerCase, order, wait_plan
from web.pages import PagesCase, ask


def fill_disk(node, suffixes=("later", "tmp")):
    """Makes the node's saves of nodes.conf fail, by creating directories with the names of its
    temporary files. Returns the directories to remove to undo that."""
    paths = [pathlib.Path(node.folder, "nodes.conf." + suffix) for suffix in suffixes]

    def is_blocked(path):
        # While the node is saving, its temporary file occupies this path, and the directory cannot
        # be created yet.
        with contextlib.suppress(FileExistsError):
            (path / "full").mkdir(parents=True)
        return path.is_dir()
    for path in paths:
        wait_until(lambda: is_blocked(path))
    return [part for path in paths for part in (path / "full", path)]


class UnfinishedAof(PlannerCase):
    """Tests that a failover prefers another replica to one that is still writing its AOF's base
    file. If promoted, such a replica would accept no write until that file is complete."""

    def check_sibling_takes_over(self, end):
        for index in range(2):
            cluster = self.form(1, 3, appendonly="yes", repl_ping_replica_period=3600)
            primary = voters.wait_writer(cluster.nodes)
            replicas = cluster.replicas_of(primary)
            slow, sibling = replicas[index], replicas[1 - index]
            primary.client().pipeline([("SET", n, n) for n in range(100)])
            eirtest.wait_replicated(primary, 2)
            wait_until(lambda: sibling.client().info()["aof_rewrite_in_progress"] == "0")
            sibling.call("CONFIG", "SET", "cluster-replica-priority", 200)
            slow.call("CONFIG", "SET", "rdb-key-save-delay", 10000000)
            slow.call("CONFIG", "SET", "appendonly", "no")
            slow.call("CONFIG", "SET", "appendonly", "yes")
            wait_until(lambda: slow.client().info()["aof_rewrite_in_progress"] == "1")
            eirtest.wait_replicated(primary, 2)
            # Change each replica's hostname, which makes it send the primary a bus message with its
            # latest state at once.
            for replica in replicas:
                replica.call("CONFIG", "SET", "cluster-announce-hostname", "localhost")
            wait_until(lambda: str(primary.call("CLUSTER", "NODES")).count("localhost") == 2)
            end(primary)
            self.assertIs(voters.wait_writer(replicas), sibling)
            slow.call("CONFIG", "SET", "appendonly", "no", "rdb-key-save-delay", 0)

    def test_a_primary_that_stops_hands_over_to_the_replica_with_a_base(self):
        self.check_sibling_takes_over(eirtest.Server.stop)

    def test_a_primary_that_crashes_is_replaced_by_the_replica_with_a_base(self):
        self.check_sibling_takes_over(eirtest.Server.kill)

    def sync_slowly(self, **options):
        """Returns a primary and its replica, which has finished a full sync and is now slowly
        writing its AOF base file."""
        cluster = self.form(1, 2, appendonly="yes")
        primary = voters.wait_writer(cluster.nodes)
        replica, = cluster.replicas_of(primary)
        self.assertEqual(replica.stop(), 0)
        primary.client().pipeline([("SET", n, n) for n in range(1000)])
        shutil.rmtree(pathlib.Path(replica.folder, "appendonlydir"))
        replica.options.update({**options, "rdb-key-save-delay": 100000})
        replica.start()
        wait_until(lambda: replica.client().info()["master_link_status"] == "up")
        return primary, replica

    def speed_up(self, replica):
        replica.kill()
        replica.options["rdb-key-save-delay"] = 100
        replica.start()

    def test_a_replica_is_not_ready_until_its_aof_has_a_base(self):
        port = eirtest.free_port()
        _, replica = self.sync_slowly(**{"http-port": port})
        wait_until(lambda: "rewriting its AOF" in ask(port, "/ready")[1])
        self.assertEqual(ask(port, "/ready")[0], 503)
        self.speed_up(replica)
        wait_until(lambda: ask(port, "/ready") == (200, "ready\n"))
        self.assertGreater(int(replica.client().info()["aof_base_size"]), 1000)

    def test_a_draining_primary_serves_until_its_replica_has_a_base(self):
        primary, replica = self.sync_slowly()
        order(primary, "SCALE", "SHARDS", 1, "REPLICAS", 0)
        order(primary, "DRAIN", primary.id)
        wait_until(lambda: "could not write to its AOF yet" in replica.log())
        self.assertEqual(primary.call("SET", "k", "v"), "OK")
        self.speed_up(replica)
        self.assertEqual(voters.wait_writer([replica]).call("GET", "k"), b"v")


class FailingSnapshots(PlannerCase):
    def test_a_replica_that_would_refuse_writes_leaves_the_failover_to_its_sibling(self):
        cluster = self.form(1, 3, save=("3600", "1"), repl_ping_replica_period=3600)
        primary = voters.wait_writer(cluster.nodes)
        failing, sibling = cluster.replicas_of(primary)
        eirtest.wait_replicated(primary, 2)
        sibling.call("CONFIG", "SET", "cluster-replica-priority", 200)
        eirtest.save(failing)
        snapshot = pathlib.Path(failing.folder, "dump.rdb")
        snapshot.unlink()
        snapshot.mkdir()
        failing.call("BGSAVE")
        wait_until(lambda: "cannot write its files" in str(primary.call("CLUSTER", "CONSENSUS")))
        primary.kill()
        self.assertIs(voters.wait_writer([failing, sibling]), sibling)
        snapshot.rmdir()
        self.assertNotIn("Failover election won", failing.log())


class FullDisk(PlannerCase):
    def test_a_replica_that_cannot_save_its_role_refuses_a_planned_failover(self):
        cluster = self.form(1, 3)
        primary = voters.wait_writer(cluster.nodes)
        replica = cluster.replicas_of(primary)[0]
        primary.call("SET", "k", "v")
        eirtest.wait_replicated(primary, 2)
        replica.call("CLUSTER", "SAVECONFIG")  # so that no save is due when the disk fails
        obstacles = fill_disk(replica)
        with self.assertRaisesRegex(eirtest.ReplyError, "this replica cannot write its files"):
            replica.call("CLUSTER", "FAILOVER")
        for path in obstacles:
            path.rmdir()
        wait_until(lambda: voters.info(replica)["eir_cluster_save_status"] == "ok")
        self.assertEqual(replica.call("CLUSTER", "FAILOVER"), "OK")
        self.assertEqual(voters.wait_writer([replica]).call("GET", "k"), b"v")

    def test_a_record_that_cannot_be_saved_ends_no_node(self):
        cluster = self.new_cluster(1, 3).start()
        voters.wait_voters(cluster, 3)
        obstacles = [path for node in cluster.nodes for path in fill_disk(node)]
        # Write keys to cause a failing save: a node saves nodes.conf as soon as it gets its first
        # keys.
        voters.write_everywhere(cluster, "before")
        for node in cluster.nodes:
            wait_until(lambda: "Can't save nodes.conf" in node.log())
            self.assertEqual(voters.info(node)["eir_cluster_save_status"], "err")
            self.assertEqual(voters.info(node)["eir_health_problem"], "cannot-save")
        for node in cluster.nodes:
            # An operator's command makes the node first try to save its pending changes.
            order(node, "PAUSE-PLAN")
        self.expect_healed(cluster)
        for path in obstacles:
            path.rmdir()
        for node in cluster.nodes:
            wait_until(lambda: "Saving nodes.conf works again" in node.log())
            wait_until(lambda: voters.info(node)["eir_health"] == "serving")
        self.assertEqual(cluster.running(), cluster.nodes)

    def test_saveconfig_reports_its_failure_and_ends_no_node(self):
        node = self.start_server(cluster_enabled="yes")
        obstacles = fill_disk(node)
        with self.assertRaisesRegex(eirtest.ReplyError, "ERR error saving the cluster node config"):
            node.call("CLUSTER", "SAVECONFIG")
        self.assertEqual(voters.info(node)["eir_cluster_save_status"], "err")
        for path in obstacles:
            path.rmdir()
        self.assertEqual(node.call("CLUSTER", "SAVECONFIG"), "OK")
        self.assertEqual(voters.info(node)["eir_cluster_save_status"], "ok")

    def test_a_replica_that_cannot_save_counts_for_no_loss_that_is_survived(self):
        for shards, size in (1, 3), (3, 2):
            cluster = self.new_cluster(shards, size).start()

            def wait_survived(count):
                for node in cluster.nodes:
                    wait_until(lambda: voters.info(node)["eir_losses_survived"] == count)
            wait_survived("1")
            obstacles = fill_disk(cluster.replicas_of(cluster.primary_of(0))[0])
            # Write keys, so that the replica notices its failing disk: a node saves nodes.conf as
            # soon as it gets its first keys.
            voters.write_everywhere(cluster, "first")
            wait_survived("0")
            for path in obstacles:
                path.rmdir()
            wait_survived("1")

    def test_a_promoted_replica_that_cannot_save_keeps_the_only_copy(self):
        cluster = self.form(3, 2)
        primary = cluster.primary_of(0)
        replica, = cluster.replicas_of(primary)
        obstacles = fill_disk(replica)
        primary.kill()
        wait_until(lambda: "Failover election won" in replica.log())
        primary.start()
        wait_until(lambda: primary.call("ROLE")[0] == b"slave")
        for path in obstacles:
            path.rmdir()
        self.expect_healed(cluster)

    def test_no_planned_failover_begins_while_the_voters_cannot_save(self):
        cluster = self.form(1, 3, cluster_manual_failover_timeout=1000, busy_reply_threshold=50)
        primary = cluster.primary_of(0)
        replica = cluster.replicas_of(primary)[0]
        eirtest.wait_replicated(primary, 2)
        obstacles = [path for node in cluster.nodes for path in fill_disk(node, ["meta.tmp"])]
        replica.call("CLUSTER", "FAILOVER")
        wait_until(lambda: "timed out" in primary.log())
        self.assertEqual(primary.call("SET", "key", 1), "OK")
        with primary.client() as caller, primary.client() as operator:
            caller.send("EVAL", "redis.call('INCR', KEYS[1]) while true do end", 1, "key")
            wait_until(lambda: str(operator.ask("GET", "key")).startswith("BUSY"))
            self.assertIn("kept as one transaction", operator.call("SCRIPT", "KILL", "FORCE"))
        self.assertEqual(primary.call("GET", "key"), b"2")
        for path in obstacles:
            path.rmdir()
        self.expect_healed(cluster)
        self.fail_over(replica)

    @eirtest.long
    def test_a_primary_whose_snapshots_fail_hands_over(self):
        cluster = self.form(1, 2, save=(3600, 1))
        primary = cluster.primary_of(0)
        obstacle = pathlib.Path(primary.folder, "dump.rdb")
        obstacle.unlink(missing_ok=True)
        obstacle.mkdir()
        primary.call("BGSAVE", "SCHEDULE")
        wait_until(lambda: not voters.is_primary(primary), 30)
        self.expect_healed(cluster)
        obstacle.rmdir()

    def on_small_disks(self):
        cluster = self.new_cluster(1, 3)
        disks = [small_disk(self) for _ in cluster.nodes]
        for node, disk in zip(cluster.nodes, disks):
            node.options["cluster-config-file"] = str(disk / "nodes.conf")
        self.settle(cluster.start())
        return cluster, disks

    def fail_over(self, replica, *manner):
        # Each poll sends CLUSTER FAILOVER again, because the voters may still be electing a leader
        # at first.
        def has_taken_over():
            replica.client().ask("CLUSTER", "FAILOVER", *manner)
            return voters.is_primary(replica)
        wait_until(has_taken_over, pause=0.5)

    def test_nodes_without_inodes_fail_over_on_command(self):
        cluster, disks = self.on_small_disks()
        # Fail over twice on disks without free inodes. The second failover works only if the nodes
        # have refilled their disk reserve after using it for the first.
        for attempt, manner in enumerate([(), ("FORCE",)]):
            for disk in disks:
                with self.assertRaises(OSError):
                    for number in range(64):
                        (disk / ("filler-%d-%d" % (attempt, number))).touch()
            primary = cluster.primary_of(0)
            eirtest.wait_replicated(primary, 2)
            replica = cluster.replicas_of(primary)[0]
            self.fail_over(replica, *manner)
            voters.wait_follows(primary, replica)
            self.expect_healed(cluster)
        self.assertEqual(cluster.running(), cluster.nodes)

    def test_a_primary_without_descriptors_outlives_a_planned_failover(self):
        # The former primary must not exit when it lacks the file descriptors to save nodes.conf.
        # The test writes no keys, because a node with keys would stay up in any case.
        cluster = self.new_cluster(1, 3).start()
        voters.wait_voters(cluster, 3)
        primary = cluster.primary_of(0)
        eirtest.wait_replicated(primary, 2)
        replica = cluster.replicas_of(primary)[0]
        limits = resource.prlimit(primary.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(primary.process.pid, resource.RLIMIT_NOFILE, (0, limits[1]))
        self.fail_over(replica)
        wait_until(lambda: "Can't save nodes.conf: too many open files" in primary.log())
        resource.prlimit(primary.process.pid, resource.RLIMIT_NOFILE, limits)
        voters.wait_follows(primary, replica)
        self.expect_healed(self.settle(cluster))
        self.assertEqual(cluster.running(), cluster.nodes)

    def test_nodes_without_room_vote_and_take_over(self):
        cluster, disks = self.on_small_disks()
        for disk in disks:
            self.assertRaises(OSError, (disk / "filler").write_bytes, bytes(4 << 20))
        cluster.primary_of(0).kill()
        self.expect_healed(cluster)
        self.assertEqual(len(cluster.running()), 2)

    def test_nodes_fail_over_again_and_again_on_an_ext4_that_root_has_filled(self):
        """Every block that a node frees goes to the share of root."""
        cluster, disk = self.new_cluster(1, 3), small_ext4(self)
        for number, node in enumerate(cluster.nodes):
            node.options["cluster-config-file"] = str(disk / ("%d.conf" % number))
            wrapper = pathlib.Path(node.folder, "eir-server")
            wrapper.write_text('#!/bin/sh\nexec %s "%s" "$@"\n' % (UNPRIVILEGED, node.program))
            wrapper.chmod(0o755)
            node.program = str(wrapper)
        self.settle(cluster.start())
        subprocess.run(["setpriv", "--groups=65534", "dd", "if=/dev/zero", "of=%s/filler" % disk,
                        "bs=4k"], capture_output=True, check=False)
        self.assertLess(os.statvfs(disk).f_bfree, os.statvfs(disk).f_blocks // 8)
        for _ in range(3):
            primary = cluster.primary_of(0)
            eirtest.wait_replicated(primary, 2)
            replica = cluster.replicas_of(primary)[0]
            self.fail_over(replica, "FORCE")
            voters.wait_follows(primary, replica)
        cluster.primary_of(0).kill()
        self.expect_healed(cluster)


class Unreadable(eirtest.TestCase):
    """Tests with an unreadable file. It is a symbolic link to itself, since permissions do not stop
    root."""

    def link(self, node, name):
        path = pathlib.Path(node.folder, name)
        path.symlink_to(name)
        return path

    def test_the_metadata_file_stops_the_start_and_is_kept(self):
        node = self.new_server(cluster_enabled="yes")
        path = self.link(node, "nodes.conf.meta")
        self.assertIn("Can't read nodes.conf.meta", self.refuse_to_start(node))
        self.assertTrue(path.is_symlink())

    def test_a_snapshot_is_not_taken_to_be_older_than_the_aof(self):
        node = self.start_server(appendonly="yes")
        node.call("SET", "key", "value")
        node.stop()
        self.link(node, "dump.rdb")
        self.assertIn("To start from the AOF, move that file away", self.refuse_to_start(node))

    def test_the_events_file_is_kept(self):
        node = self.new_server(cluster_enabled="yes")
        path = self.link(node, "nodes.conf.events")
        self.assertEqual(node.start().stop(), 0)
        self.assertTrue(path.is_symlink())


class SilentSeeds(PagesCase):
    def test_a_new_node_is_ready_only_when_its_seed_answers_or_refuses(self):
        port = eirtest.free_port()
        bus = ("127.0.0.1", port + 10000)
        # Simulate a seed node behind a firewall: a listener whose accept queue is full silently
        # drops further connection attempts.
        with socket.create_server(bus, backlog=0), socket.create_connection(bus):
            node = self.start_with_pages(cluster_enabled="yes", cluster_shards=3,
                                         cluster_node_timeout=1000,
                                         cluster_seeds="127.0.0.1:%d" % port)
            with node.client() as client:
                wait_until(lambda: int(client.info("server")["uptime_in_seconds"]) > 4, pause=0.2)
            self.assertEqual(ask(node.pages, "/ready")[0], 503)
        # The seed's port now refuses connections, but the node may report the seed as unreachable
        # until it tries again.
        wait_until(lambda: "refuses" in ask(node.pages, "/ready")[1])
        self.wait_page(node, "/ready", 200, "refuses")


class Imports(PlannerCase):
    def test_keys_that_were_saved_outlive_a_power_loss_after_they_have_moved(self):
        cluster = self.form(2, 2, save=(3600, 1))
        data = Data(cluster).write(10)
        for node in cluster.nodes:
            wait_until(lambda: node.call("SAVE"))
        order(cluster.nodes[0], "SCALE", "SHARDS", 1)
        wait_plan(cluster.nodes[0], state="ok", shards=1)
        voters.kill_all(cluster)
        cluster.start()
        data.check()

    def test_a_failed_save_does_not_hold_the_plan_and_is_retried(self):
        cluster = self.form(3, 1, save=(3600, 1), stop_writes_on_bgsave_error="no")
        for node in cluster.nodes:
            os.mkdir(os.path.join(node.folder, "dump.rdb"))
        order(cluster.nodes[0], "SCALE", "SHARDS", 2)
        wait_plan(cluster.nodes[0], state="ok", shards=2)
        for node in cluster.nodes:
            os.rmdir(os.path.join(node.folder, "dump.rdb"))
        for node in cluster.primaries():
            wait_until(lambda: os.path.isfile(os.path.join(node.folder, "dump.rdb")))

    def test_a_move_key_by_key_is_saved_by_the_target_and_its_replica(self):
        cluster = self.form(2, 2, save=(3600, 1))
        slot = 77
        source, target = cluster.primary_of(slot), cluster.primary_of(16383)
        target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)
        target.call("CLUSTER", "SETSLOT", slot, "NODE", target.id)
        for node in [target, *cluster.replicas_of(target)]:
            wait_until(lambda: "DB saved" in node.log().partition("Slots were imported")[2])


class Replacement(PlannerCase):
    def test_an_empty_node_at_a_replicas_address_takes_its_place(self):
        cluster = self.form(1, 3, cluster_rebalance="yes", node_timeout_ms=600000)
        primary = cluster.primary_of(0)
        order(primary, "SCALE", "SHARDS", 1)
        replica = cluster.replicas_of(primary)[-1]
        replica.kill()
        for path in pathlib.Path(replica.folder).glob("nodes.conf*"):
            path.unlink()
        voters.wait_follows(replica.start(), primary)


if __name__ == "__main__":
    eirtest.main()
