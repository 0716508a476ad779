"""A whole shard goes down, and its primary returns long before its replica."""
import pathlib
import re
import shutil

import eirtest
from eirtest import wait_until
from formats import aof_files

SAMPLES = pathlib.Path(eirtest.ROOT, "tests", "data", "released", "boot")
KEY = eirtest.key_in_slot(0, "key")
TORN = aof_files.records("SELECT 0", "SET torn value")[:-3]


def confirm(primary, value):
    with primary.client() as client:
        client.call("SET", KEY, value)
        assert client.call("WAIT", 1, 0) == 1


def read(node):
    with node.client() as client:
        client.call("READONLY")
        return client.ask("GET", KEY)


def wait_recorded(node):
    conf = pathlib.Path(node.folder, "nodes.conf")
    wait_until(lambda: re.search(r"eir-lineage \w+:\d+:1", conf.read_text()))


def reboot(node):
    conf = pathlib.Path(node.folder, "nodes.conf")
    conf.write_text(re.sub(r"eir-boot \d+", "eir-boot 12345", conf.read_text()))


class ShardRestart(eirtest.TestCase):
    def shard(self, **options):
        cluster = self.start_cluster(form="commands", **options)
        primary = cluster.primary_of(0)
        replica, = cluster.replicas_of(primary)
        confirm(primary, "old")
        return primary, replica

    def assert_waits_for(self, primary, replica):
        # Start the primary twice, to check that a clean stop does not end its wait for the absent
        # replica.
        for _ in range(2):
            primary.start()
            wait_until(lambda: re.search("not shut down cleanly|are missing", str(read(primary))))
            wait_until(lambda: int(primary.client().info()["uptime_in_seconds"]) > 3)
            self.assertIn("CLUSTERDOWN", str(read(primary)))
            primary.stop()
        primary.start()
        replica.start()
        for node in replica, primary:
            wait_until(lambda: read(node) == b"new")

    def test_after_a_power_loss_it_waits_for_the_end_of_its_aof(self):
        primary, replica = self.shard(appendonly="yes", node_timeout_ms=60000)
        wait_until(lambda: primary.client().info()["aof_rewrite_in_progress"] == "0")
        sizes = {part: part.stat().st_size
                 for part in pathlib.Path(primary.folder).glob("appendonlydir/*.incr.aof")}
        confirm(primary, "new")
        replica.stop()
        primary.kill()
        for part, size in sizes.items():
            part.write_bytes(part.read_bytes()[:size])
        reboot(primary)
        self.assert_waits_for(primary, replica)

    def test_a_torn_write_with_a_select_does_not_let_an_older_replica_win(self):
        primary, replica = self.shard(appendonly="yes", appendfsync="always")
        aof_files.wait_rewritten(replica)
        replica.stop()
        primary.call("SET", KEY, "new")
        wait_recorded(primary)
        primary.kill()
        part, = pathlib.Path(primary.folder).glob("appendonlydir/*.incr.aof")
        part.write_bytes(part.read_bytes() + TORN)
        reboot(primary)
        for node in replica.start(), primary.start():
            wait_until(lambda: read(node) == b"new")

    def test_a_torn_write_with_a_select_does_not_hide_a_newer_snapshot(self):
        primary, replica = self.shard(appendonly="yes", appendfsync="always")
        replica.stop()
        wait_recorded(primary)
        part, = pathlib.Path(primary.folder).glob("appendonlydir/*.incr.aof")
        synced = part.read_bytes()
        for _ in range(10):
            primary.call("SET", KEY, "new")
        primary.call("SAVE")
        primary.kill()
        part.write_bytes(synced + TORN)
        reboot(primary)
        for node in replica.start(), primary.start():
            wait_until(lambda: read(node) == b"new")

    def test_a_crash_right_after_the_first_write_behind_a_snapshot(self):
        primary, replica = self.shard(save="900 1")
        replica.call("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        primary.call("SAVE")
        confirm(primary, "new")
        primary.kill()
        replica.stop()
        self.assert_waits_for(primary, replica)

    def test_keys_that_expire_meanwhile_do_not_make_up_for_missing_writes(self):
        primary, replica = self.shard(save="900 1")
        replica.call("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        primary.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        for number in range(100):
            primary.call("SET", eirtest.key_in_slot(0, "brief%d" % number), "v", "PX", 1000)
        primary.call("SAVE")
        confirm(primary, "new")
        with replica.client() as client:
            client.call("READONLY")
            wait_until(lambda: client.call("EXISTS", eirtest.key_in_slot(0, "brief99")) == 0)
        primary.kill()
        primary.start()
        wait_until(lambda: read(primary) == b"new")

    def test_with_all_its_data_it_serves_without_the_replica(self):
        for options, end, reboots in ((dict(appendonly="yes"), "kill", False),
                                      (dict(appendonly="yes"), "stop", True),
                                      (dict(appendonly="yes", appendfsync="always"), "kill", True),
                                      (dict(save="900 1"), "stop", True)):
            with self.subTest(end=end, **options):
                primary, replica = self.shard(**options)
                replica.kill()
                getattr(primary, end)()
                if reboots:
                    reboot(primary)
                primary.start()
                wait_until(lambda: read(primary) == b"old")

    def test_a_stored_boot_id_opens(self):
        server = self.new_server(cluster_enabled="yes", appendonly="yes")
        shutil.copytree(SAMPLES, server.folder, dirs_exist_ok=True)
        server.start()
        self.assertEqual(wait_until(lambda: server.call("GET", "kept")), b"value")


if __name__ == "__main__":
    eirtest.main()
