"""Tests the data epoch, which says which primary last wrote to a data set: how the replication
stream, snapshots and the AOF carry it, and which data it protects."""
import pathlib
import shutil

import eirtest
from eirtest import wait_until

SAMPLES = pathlib.Path(eirtest.ROOT, "tests", "data", "released", "position")
LAST_SLOT = eirtest.SLOT_COUNT - 1


def fill(primary, slot, count):
    with primary.client() as client:
        for number in range(count):
            client.call("SET", eirtest.key_in_slot(slot, "key%d" % number), "v")
    eirtest.wait_replicated(primary)


def keys_in(node, slot):
    return node.call("CLUSTER", "COUNTKEYSINSLOT", slot)


def is_primary(node):
    return node.call("ROLE")[0] == b"master"


class Positions(eirtest.TestCase):
    def test_the_files_of_a_replica_name_the_epoch_of_its_primary_and_the_shard(self):
        cluster = self.start_cluster(form="commands", appendonly="yes")
        primary = cluster.primary_of(0)
        replica, = cluster.replicas_of(primary)
        replica.call("CLUSTER", "FAILOVER", "TAKEOVER")
        wait_until(lambda: not is_primary(primary))
        fill(replica, 0, 1)
        label = b"%s %s" % (replica.client().cluster_info()["cluster_my_epoch"].encode(),
                            replica.call("CLUSTER", "MYSHARDID"))
        primary.call("SAVE")
        folder = pathlib.Path(primary.folder)
        self.assertIn(b"eir-epoch%c%s" % (len(label), label), (folder / "dump.rdb").read_bytes())
        wait_until(lambda: any(b"#E:%s\r\n" % label in part.read_bytes()
                               for part in folder.glob("appendonlydir/*.aof")))

    def test_a_replica_that_restarts_with_another_shards_files_is_no_successor(self):
        for options in dict(appendonly="yes"), dict(save="900 1"):
            with self.subTest(**options):
                cluster = self.start_cluster(form="commands", **options)
                primary, other = cluster.primary_of(0), cluster.primary_of(LAST_SLOT)
                complete, = cluster.replicas_of(primary)
                moved, = cluster.replicas_of(other)
                fill(primary, 0, 100)
                fill(other, LAST_SLOT, 500)
                primary.call("CONFIG", "SET", "rdb-key-save-delay", 1000000)
                moved.call("CLUSTER", "REPLICATE", primary.id)
                moved.restart()
                wait_until(lambda: moved.client().info()["master_sync_in_progress"] == "1")
                refusal = moved.client().ask("CLUSTER", "FAILOVER")
                self.assertIn("not completed a sync", str(refusal))
                primary.kill()
                shutil.rmtree(pathlib.Path(primary.folder, "appendonlydir"), ignore_errors=True)
                primary.start()
                wait_until(lambda: is_primary(complete))
                for node in primary, moved:
                    wait_until(lambda: keys_in(node, 0) == 100)

    def test_a_replica_does_not_sync_from_another_server_at_the_address_of_its_primary(self):
        cluster = self.start_cluster(form="commands")
        primary = cluster.primary_of(0)
        replica, = cluster.replicas_of(primary)
        fill(primary, 0, 100)
        replica.call("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        primary.kill()
        stranger = self.start_server(port=primary.port, repl_diskless_sync_delay=0)
        wait_until(lambda: stranger.client().info()["connected_clients"] != "1")
        wait_until(lambda: b"fail " in replica.call("CLUSTER", "NODES"))
        self.assertEqual(stranger.client().info()["sync_full"], "0")
        self.assertEqual(keys_in(replica, 0), 100)

    def test_stored_positions_open(self):
        for appendonly in "yes", "no":
            server = self.new_server(cluster_enabled="yes", appendonly=appendonly)
            shutil.copytree(SAMPLES, server.folder, dirs_exist_ok=True)
            server.start()
            self.assertEqual(wait_until(lambda: server.call("GET", "kept")), b"value")
            self.assertNotIn("data are missing", server.log())


if __name__ == "__main__":
    eirtest.main()
