"""A backup harms no backup of another cluster, no newer one, and no file that it did not write."""
import os
import pathlib
import re
import shutil
import tempfile

import backups
import eirtest
from backups import MANIFEST, attempt, read_directory, take

USERS = "--cluster-with-users"


def crc64(content):
    crc = 0
    for byte in content:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95ac9329ac4bc9b5 if crc & 1 else 0)
    return crc


def date_in_2096(path):
    manifest = pathlib.Path(path, MANIFEST)
    text = re.sub(rb"created-ms \d+", b"created-ms 4000000000000", manifest.read_bytes())
    text = text[:text.rindex(b"end ")]
    manifest.write_bytes(text + b"end %016x\n" % crc64(text))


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
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn(why, done.stdout.decode())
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


class Unit(eirtest.TestCase):
    def test_the_timers_backup_waits_for_network_mounts(self):
        unit = pathlib.Path(eirtest.ROOT, "packaging/debian/eir.eir-backup.service")
        self.assertRegex(unit.read_text("utf-8"), r"(?m)^After=.*\bremote-fs\.target")


if __name__ == "__main__":
    eirtest.main()
