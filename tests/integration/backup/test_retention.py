"""Tests which backups --cluster-keep keeps beyond its count, after keys were lost."""
import itertools
import os
import pathlib
import shutil
import tempfile

import backups
import eirtest
from cluster_cli import eir

RELEASED = os.path.join(eirtest.ROOT, "tests", "data", "released")


class Retention(eirtest.TestCase):
    def begin(self, shards, keys=300, **options):
        self.cluster = self.start_cluster(shards=shards, replicas=0, cluster_databases=4,
                                          **{"form": "commands", **options})
        self.first, self.last = self.cluster.primary_of(0), self.cluster.primary_of(16383)
        backups.fill(self.cluster, keys)
        self.path = self.enterContext(tempfile.TemporaryDirectory())

    def back_up(self, runs=1, count=1):
        """Returns the name of the last backup, and leaves its report in `self.report`."""
        for _ in range(runs):
            self.report = backups.take(self.first, self.path, "--cluster-keep", count)
        return os.path.basename(self.report["path"])

    def expect_kept(self, *names, count=1):
        self.assertEqual(sorted(kept["name"] for kept in self.report["kept"]), sorted(names))
        self.assertEqual(sorted(os.listdir(self.path))[:-count], sorted(names))

    def keys_of(self, slots, count):
        """Returns keys with one hash tag, whose slot is among `slots`."""
        tag = next(tag for tag in itertools.count()
                   if self.first.call("CLUSTER", "KEYSLOT", tag) in slots)
        return ["{%d}%d" % (tag, number) for number in range(count)]

    def write(self, node, keys, database=0):
        with node.client() as client:
            client.call("SELECT", database)
            client.call("MSET", *(word for key in keys for word in (key, "v")))

    def move(self, source, target, count):
        eir("reshard", self.first.address, "--cluster-from", source.id, "--cluster-to", target.id,
            "--cluster-slots", count, "--cluster-yes")

    def test_each_flush_keeps_one_backup_and_the_others_rotate(self):
        self.begin(3)
        self.write(self.last, self.keys_of(range(15000, 16384), 10), database=3)
        whole = self.back_up(3, count=2)
        self.expect_kept(count=2)
        lost = self.first.call("DBSIZE")
        self.first.call("FLUSHALL")
        with_database = self.back_up(4, count=2)
        self.expect_kept(whole, count=2)
        kept, = self.report["kept"]
        self.assertEqual((kept["keys_then"], kept["keys_now"], kept["slots"][0][0]), (lost, 0, 0))
        with self.last.client() as client:
            client.call("SELECT", 3)
            client.call("FLUSHDB")
        self.back_up(4, count=2)
        self.expect_kept(whole, with_database, count=2)
        done = backups.attempt(self.first, self.path, "--cluster-keep", 2)
        self.assertEqual(done.status, 0)
        self.assertIn(with_database + ": it has 10 keys in database 3, and the new one has 0",
                      done.out.decode())
        backups.fill(self.cluster, 300)
        self.back_up(3, count=2)
        self.expect_kept(with_database, count=2)

    def test_half_of_the_keys_is_no_loss_and_fewer_is(self):
        self.begin(1, keys=60)
        self.back_up()
        self.first.call("FLUSHALL")
        backups.fill(self.cluster, 30)
        half = self.back_up()
        self.expect_kept()
        self.first.call("FLUSHALL")
        backups.fill(self.cluster, 14)
        self.back_up()
        self.expect_kept(half)

    def test_a_few_keys_that_come_and_go_after_a_flush_do_not_push_out_the_many(self):
        self.begin(1)
        whole = self.back_up()
        self.first.call("FLUSHALL")
        backups.fill(self.cluster, 10)
        few = self.back_up(2)
        self.first.call("FLUSHALL")
        self.back_up(2)
        self.expect_kept(whole, few)

    def test_slots_that_move_are_no_loss_however_their_keys_are_spread(self):
        self.begin(2, keys=20)
        self.write(self.first, self.keys_of(range(100), 500))
        self.back_up()
        self.move(self.first, self.last, 100)
        self.back_up()
        self.expect_kept()
        self.move(self.first, self.last, 8092)
        self.back_up()
        self.expect_kept()

    def test_a_new_shard_that_is_flushed_before_its_first_backup(self):
        self.begin(2)
        self.move(self.first, self.last, 8191)
        whole = self.back_up()
        eir("rebalance", self.last.address, "--cluster-use-empty-primaries", "--cluster-weight",
            self.last.id + "=3")
        lost = self.first.call("DBSIZE")
        self.first.call("FLUSHALL")
        self.back_up(3)
        self.expect_kept(whole)
        self.assertEqual(self.report["kept"][0]["keys_then"], lost)

    def test_a_flushed_shard_whose_slots_went_to_another(self):
        self.begin(3)
        whole = self.back_up()
        self.first.call("FLUSHALL")
        self.move(self.first, self.last, 5461)
        self.back_up(3)
        self.expect_kept(whole)

    def test_a_shard_that_has_had_the_lost_slots_only_for_a_while(self):
        self.begin(2)
        self.move(self.first, self.last, 8191)
        whole = self.back_up()
        self.move(self.last, self.first, 3000)
        self.first.call("FLUSHALL")
        witness = self.back_up()
        self.move(self.first, self.last, 3001)
        self.back_up(3)
        self.assertEqual([(kept["name"], kept["witness"]) for kept in self.report["kept"]],
                         [(whole, witness)])
        self.assertEqual(sorted(os.listdir(self.path))[:-1], [whole, witness])
        backups.fill(self.cluster, 300)
        self.back_up(2)
        self.expect_kept()

    def test_one_database_is_flushed_at_one_shard(self):
        self.begin(3)
        self.write(self.first, self.keys_of(range(100), 500), database=1)
        whole = self.back_up()
        lost = self.first.call("DBSIZE")
        self.first.call("FLUSHDB")
        self.back_up(2)
        self.expect_kept(whole)
        kept, = self.report["kept"]
        self.assertEqual((kept["database"], kept["slots"][0][0], kept["keys_then"]), (0, 0, lost))
        self.move(self.first, self.last, 2000)
        self.back_up(2)
        self.expect_kept(whole)

    def test_a_few_keys_of_a_database_that_go_to_another_shard_are_no_loss(self):
        self.begin(2)
        self.write(self.first, self.keys_of(range(100), 5), database=1)
        self.back_up()
        with self.first.client() as client:
            client.pipeline([("SELECT", 1), ("FLUSHDB",)])
        self.write(self.last, self.keys_of(range(15000, 16384), 5), database=1)
        self.back_up()
        self.expect_kept()

    def test_a_backup_that_cannot_be_read_for_the_comparison_stays(self):
        self.begin(2)
        older = self.back_up()
        self.move(self.first, self.last, 7000)
        for file in pathlib.Path(self.path, older).glob("*.rdb"):
            file.write_bytes(b"")
        self.back_up()
        self.expect_kept(older)

    def test_a_damaged_backup_takes_the_place_of_no_other(self):
        self.begin(2)
        intact, cut, lacking = (self.back_up(count=3) for _ in range(3))
        next(pathlib.Path(self.path, cut).glob("*.rdb")).write_bytes(b"REDIS")
        next(pathlib.Path(self.path, lacking).glob("*.rdb")).unlink()
        self.first.call("FLUSHALL")
        self.back_up(2)
        self.assertIn(intact, [kept["name"] for kept in self.report["kept"]])
        eir("verify", os.path.join(self.path, intact))

    def test_backups_of_earlier_releases_are_compared_too(self):
        self.begin(3, keys=0, form="seeds")
        cluster_id = self.first.client().cluster_info()["eir_cluster_id"]
        older = os.path.join(self.path, "20000101T000000.000Z")
        shutil.copytree(os.path.join(RELEASED, "backup", "directory"), older)
        backups.edit_manifest(older, b"a300a8a891070cb9", cluster_id.encode())
        backups.edit_manifest(older, b"created-ms 1798278778984", b"created-ms 1")
        self.back_up(2)
        self.expect_kept(os.path.basename(older))
        backups.fill(self.cluster, 60)
        self.back_up()
        self.expect_kept()


if __name__ == "__main__":
    eirtest.main()
