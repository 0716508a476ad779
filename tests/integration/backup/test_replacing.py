"""Tests that taking a backup never damages another cluster's backup, a newer backup, or a file that
the tool did not write."""
import gzip
import os
import pathlib
import shutil
import tempfile

import backups
import eirtest
from backups import MANIFEST, attempt, edit_manifest, read_directory, take

USERS = "--cluster-with-users"


def date_in_2096(path):
    edit_manifest(path, rb"created-ms \d+", b"created-ms 4000000000000")


class Replacing(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.path = self.enterContext(tempfile.TemporaryDirectory())
        cluster = self.start_cluster(shards=1, replicas=0)
        backups.fill(cluster)
        self.node = cluster.nodes[0]

    def expect_refusal(self, node, why, *words):
        before = read_directory(self.path)
        done = attempt(node, self.path, *words)
        self.assertEqual(done.status, 1, done.out)
        self.assertIn(why, done.out.decode())
        self.assertEqual(read_directory(self.path), before)

    def test_the_backup_of_another_cluster_stays_whatever_became_of_its_manifest(self):
        other = self.start_cluster(shards=1, replicas=0).nodes[0]
        manifest = pathlib.Path(self.path, MANIFEST)
        for harm, why in ((lambda: None, "a backup of another cluster"),
                          (lambda: manifest.write_text("damaged", "ascii"), "cannot be read"),
                          (manifest.unlink, "of no backup of this cluster")):
            self.assertEqual(take(self.node, self.path)["keys"], 60)
            harm()
            self.expect_refusal(other, why)
        take(self.node, self.path)
        take(other, os.path.join(self.path, ".partial"))
        self.expect_refusal(other, "a backup of another cluster")

    def test_a_newer_backup_stays(self):
        take(self.node, self.path)
        date_in_2096(self.path)
        self.expect_refusal(self.node, "dated later")

    def test_files_of_others_stay(self):
        nodes, users = pathlib.Path(self.path, "nodes.json"), pathlib.Path(self.path, "users.acl")
        nodes.write_text('["an inventory"]', "ascii")
        self.expect_refusal(self.node, "nodes.json")
        nodes.unlink()
        users.write_text("user mine on\n", "ascii")
        self.expect_refusal(self.node, "users.acl", USERS)
        take(self.node, self.path)
        self.expect_refusal(self.node, "users.acl", USERS)
        users.unlink()
        for name in "first", "second":
            self.node.call("ACL", "SETUSER", name)
            take(self.node, self.path, USERS)
            self.assertIn(name, users.read_text("ascii"))
        users.write_text("user mine on\n", "ascii")
        self.expect_refusal(self.node, "users.acl", USERS)
        take(self.node, self.path)
        self.assertEqual(users.read_text("ascii"), "user mine on\n")

    def test_pruning_leaves_what_is_dated_in_the_future_and_files_of_others(self):
        first = take(self.node, self.path, "--cluster-keep", 1, USERS)["path"]
        shutil.copytree(first, os.path.join(self.path, "20990101T000000.000Z"))
        date_in_2096(shutil.copytree(first, os.path.join(self.path, "20000101T000000.000Z")))
        pathlib.Path(first, "users.acl").write_text("user mine on\n", "ascii")
        kept = {name: content for name, content in read_directory(self.path).items()
                if not name.startswith(os.path.basename(first)) or name.endswith("users.acl")}
        report = take(self.node, self.path, "--cluster-keep", 1)
        self.assertEqual(report["removed"], 1)
        shutil.rmtree(report["path"])
        self.assertEqual(read_directory(self.path), kept)

    def test_pruning_leaves_a_backup_whole_that_was_compressed(self):
        first = take(self.node, self.path, "--cluster-keep", 1)["path"]
        (part,) = pathlib.Path(first).glob("*.rdb")
        part.with_suffix(".rdb.gz").write_bytes(gzip.compress(part.read_bytes()))
        part.unlink()
        before = read_directory(first)
        done = attempt(self.node, self.path, "--cluster-keep", 1)
        self.assertEqual((done.status, read_directory(first)), (0, before))
        self.assertIn(part.name + ".gz", done.out.decode())

    def test_files_of_others_in_the_staging_directory_stay(self):
        for staging, words in (".partial", []), (".partial-dated", ["--cluster-keep", 1]):
            folder = pathlib.Path(self.path, staging[1:], staging)
            (folder / "sub").mkdir(parents=True)
            for name in "notes.txt", "sub/nodes.json", "valkey-node-killed.rdb":
                (folder / name).write_bytes(b"x")
            for _ in range(2):
                take(self.node, str(folder.parent), *words)
                self.assertEqual(read_directory(folder),
                                 {"notes.txt": b"x", "sub/nodes.json": b"x"})


class WithoutAnId(eirtest.TestCase):
    """Replacing backups of a cluster that has no id. The earlier backups are taken from the same
    cluster, and the ids of some nodes in them are then changed."""

    def setUp(self):
        super().setUp()
        self.path = self.enterContext(tempfile.TemporaryDirectory())
        self.node = self.start_cluster(shards=3, replicas=0, form="commands").nodes[0]

    def take_with_other_nodes(self, count, path):
        take(self.node, path)
        nodes = pathlib.Path(path, "nodes.json")
        for (name,) in sorted(backups.lines(read_directory(path)[MANIFEST], "node"))[:count]:
            edit_manifest(path, b" " + name.encode(), b" " + name[::-1].encode())
            nodes.write_text(nodes.read_text("ascii").replace(name, name[::-1]), "ascii")

    def test_one_shared_node_does_not_make_two_clusters_the_same(self):
        older = os.path.join(self.path, "20000101T000000.000Z")
        self.take_with_other_nodes(2, older)
        self.assertEqual(take(self.node, self.path, "--cluster-keep", 1)["removed"], 0)
        self.assertIn(b"a backup of another cluster", attempt(self.node, older).out)
        os.remove(os.path.join(older, MANIFEST))
        self.assertIn(b"of no backup of this cluster", attempt(self.node, older).out)

    def test_a_cluster_whose_nodes_are_replaced_one_by_one_prunes_its_own(self):
        for day in 1, 2, 3:
            self.take_with_other_nodes(4 - day, "%s/2000010%dT000000.000Z" % (self.path, day))
        self.assertEqual(take(self.node, self.path, "--cluster-keep", 1)["removed"], 3)
        self.take_with_other_nodes(1, self.path)
        take(self.node, self.path)

    def test_a_single_node_that_has_got_replicas_replaces_its_own(self):
        node = self.start_cluster(shards=1, replicas=2, form="commands").primaries()[0]
        take(node, self.path)
        edit_manifest(self.path, rb"node (?!%s)\w+\n" % node.call("CLUSTER", "MYID"), b"")
        take(node, self.path)


class Unit(eirtest.TestCase):
    def test_the_timers_backup_waits_for_network_mounts(self):
        unit = pathlib.Path(eirtest.ROOT, "packaging/debian/eir.eir-backup.service")
        self.assertRegex(unit.read_text("utf-8"), r"(?m)^After=.*\bremote-fs\.target")


if __name__ == "__main__":
    eirtest.main()
