"""Tests in-sync sets after all their nodes have restarted, and that all nodes share the
cluster-sync-* options."""
import contextlib
import glob
import os
import re
import shutil

import eirtest
import voters
from eirtest import wait_until
from resp_client import ReplyError


def increment_at(nodes):
    for node in nodes:
        with node.client() as client:
            client.call("CLIENT", "SYNC", "ON")
            reply = client.ask("INCR", "counter")
            if not isinstance(reply, ReplyError):
                return reply
            assert reply.code != "UNCONFIRMED", reply
    return None


def increment(cluster):
    """Retries a synchronous INCR until some node accepts it. Returns the counter's new value."""
    return wait_until(lambda: increment_at(cluster.nodes), 60, "a synchronous write")


def stop_all(cluster):
    for node in cluster.nodes:
        node.stop()


def aof_of(node):
    return max(glob.glob(os.path.join(node.folder, "appendonlydir", "*.incr.aof")))


def saved_aof_offset(node):
    with open(os.path.join(node.folder, "nodes.conf")) as file:
        found = re.search(r"eir-durable (?:\d+:){5}(\d+)", file.read())
    return int(found[1]) if found else 0


class AllRestart(voters.VotersCase):
    def start(self, **options):
        cluster = self.new_cluster(1, 3, cluster_sync_copies=2, **options).start()
        wait_until(lambda: voters.info(cluster.primary_of(0))["eir_in_sync_copies"] == "3", 30)
        self.assertEqual(increment(cluster), 1)
        return cluster

    def expect_healing(self, end, **options):
        cluster = self.start(**options)
        for count in 2, 3:
            end(cluster)
            cluster.start()
            self.assertEqual(increment(cluster), count)
        self.assertEqual(sum(int(voters.info(node)["eir_recoveries"]) for node in cluster.nodes), 1)

    def test_a_crash_heals_by_itself_with_appendfsync_always(self):
        self.expect_healing(voters.kill_all, appendonly="yes", appendfsync="always")

    def test_a_crash_heals_by_itself_if_appendfsync_always_was_set_at_run_time(self):
        cluster = self.start(appendonly="yes", appendfsync="everysec")
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "appendfsync", "always")
        self.assertEqual(increment(cluster), 2)
        wait_until(lambda: all(map(saved_aof_offset, cluster.nodes)))
        voters.kill_all(cluster)
        cluster.start()
        self.assertEqual(increment(cluster), 3)

    def test_a_stop_heals_by_itself_with_an_append_only_file(self):
        self.expect_healing(stop_all, appendonly="yes", appendfsync="everysec")

    def test_a_stop_heals_by_itself_with_a_snapshot(self):
        self.expect_healing(stop_all, save="3600 1")

    def test_a_replica_that_is_stopped_just_after_a_write_vouches_for_its_files(self):
        cluster = self.start(appendonly="yes", appendfsync="everysec")
        primary = cluster.primary_of(0)
        leaving, staying = (node for node in cluster.nodes if node is not primary)
        leaving.stop()
        self.assertEqual(increment_at([primary]), 2)
        # This replica stays in the in-sync set when it stops, because the set would be too small
        # without it.
        staying.stop()
        primary.kill()
        cluster.start()
        self.assertEqual(increment(cluster), 3)

    def expect_consent_after_a_crash(self, cluster, spoil=lambda node: None):
        voters.kill_all(cluster)
        for node in cluster.nodes:
            spoil(node)
            node.start()

        def consent(node):
            with node.client() as client:
                return ("all synchronous writes" in str(client.ask("GET", "counter"))
                        and client.ask("CLUSTER", "SERVE-EMPTY") == "OK")
        wait_until(lambda: any(map(consent, cluster.nodes)), 30, "a request for consent")

    def test_a_crash_that_may_have_taken_writes_waits_for_consent(self):
        cluster = self.start(appendonly="yes", appendfsync="everysec")
        self.expect_consent_after_a_crash(cluster)
        self.assertEqual(increment(cluster), 2)

    def test_a_node_stops_vouching_for_its_files_when_it_stops_syncing_every_write(self):
        cluster = self.start(appendonly="yes", appendfsync="always")
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "appendfsync", "everysec")
        self.assertEqual(increment(cluster), 2)
        self.expect_consent_after_a_crash(cluster)

    def test_nothing_unsynced_is_acknowledged_until_nodes_conf_has_stopped_vouching(self):
        cluster = self.start(appendonly="yes", appendfsync="always",
                             cluster_config_save_behavior="best-effort")
        primary = cluster.primary_of(0)
        replica = cluster.replicas_of(primary)[0]
        path = os.path.join(replica.folder, "nodes.conf")

        def block_saves():
            os.remove(path)
            with contextlib.suppress(FileExistsError):
                os.mkdir(path)
            return os.path.isdir(path)
        wait_until(block_saves)
        replica.call("CONFIG", "SET", "appendonly", "no")
        with primary.client() as client:
            client.call("CLIENT", "SYNC", "ON")
            self.assertEqual(client.call("INCR", "counter"), 2)
        self.assertEqual(voters.info(primary)["eir_in_sync_copies"], "2")
        os.rmdir(path)
        wait_until(lambda: voters.info(primary)["eir_in_sync_copies"] == "3", 30)

    def test_a_snapshot_does_not_stand_in_for_an_aof_that_is_gone(self):
        cluster = self.start(appendonly="yes", appendfsync="always")
        for node in cluster.nodes:
            eirtest.save(node)
        self.assertEqual(increment(cluster), 2)
        self.expect_consent_after_a_crash(
            cluster, lambda node: shutil.rmtree(os.path.dirname(aof_of(node))))

    def test_an_aof_that_is_torn_without_a_power_cut_is_no_complete_copy(self):
        cluster = self.start(appendonly="yes", appendfsync="always")
        self.assertEqual(increment(cluster), 2)

        def tear(node):
            with open(aof_of(node), "r+b") as file:
                file.truncate(max(file.read().rfind(b"counter"), 0))
        self.expect_consent_after_a_crash(cluster, tear)

    def test_an_older_aof_is_no_complete_copy(self):
        cluster = self.start(appendonly="yes", appendfsync="always")
        primary = cluster.primary_of(0)
        self.assertEqual(increment(cluster), 2)
        sizes = {node: os.path.getsize(aof_of(node)) for node in cluster.nodes}
        primary.call("SET", "long", "x" * 1000)
        offset = int(primary.client().info()["master_repl_offset"])
        self.assertEqual(increment(cluster), 3)
        wait_until(lambda: min(map(saved_aof_offset, cluster.nodes)) >= offset, 10)
        self.expect_consent_after_a_crash(
            cluster, lambda node: os.truncate(aof_of(node), sizes[node]))

    def test_no_directory_with_a_complete_copy_is_left_behind(self):
        node = self.start(enable_protected_configs="yes").nodes[0]
        other = os.path.join(node.folder, "other")
        os.mkdir(other)
        with node.client() as client:
            before = client.call("CONFIG", "GET", "dir")
            self.assertIn("cluster-sync-copies", str(client.ask("CONFIG", "SET", "dir", other)))
            self.assertEqual(client.call("CONFIG", "GET", "dir"), before)
            client.call("CONFIG", "SET", "dir", before[1])

    def test_the_log_names_the_way_out_when_only_an_old_metadata_file_remains(self):
        cluster = self.start(appendonly="yes", appendfsync="always")
        primary = cluster.primary_of(0)
        old, other = cluster.replicas_of(primary)
        old.kill()
        wait_until(lambda: voters.info(primary)["eir_in_sync_copies"] == "2", 30)
        self.assertEqual(wait_until(lambda: increment_at([primary]), 30), 2)
        primary.call("CLUSTER", "SAVECONFIG")
        for node in primary, other:
            node.kill()
            os.remove(voters.metadata_path(node))
        for node in cluster.nodes:
            node.start()
        wait_until(lambda: "cannot recover by itself. To go on" in primary.log(), 60)
        primary.call("CLUSTER", "ABANDON")
        self.assertEqual(increment(cluster), 3)


class Setting(voters.VotersCase):
    def test_it_is_shared_outlasts_the_files_and_excludes_open_slots(self):
        cluster = self.form(2, 2)
        source, target = cluster.primary_of(0), cluster.primary_of(16383)
        replica, = cluster.replicas_of(source)
        importing = "CLUSTER", "SETSLOT", 0, "IMPORTING", source.id
        setting = "CONFIG", "SET", "cluster-sync-copies", 2, "cluster-sync-default", "yes"
        target.call(*importing)
        self.assertIn("migrating or importing", str(replica.client().ask(*setting)))
        target.call("CLUSTER", "SETSLOT", 0, "STABLE")
        replica.call(*setting)
        self.assertIn("one by one", str(target.client().ask(*importing)))
        replica.stop()
        replica.start()
        for node in cluster.nodes:
            self.assertEqual(node.call("CONFIG", "GET", "cluster-sync-copies")[1], b"2")
            self.assertEqual(node.call("CONFIG", "GET", "cluster-sync-default")[1], b"yes")


if __name__ == "__main__":
    eirtest.main()
