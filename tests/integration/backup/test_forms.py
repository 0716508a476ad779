"""Tests that eir-cli --cluster restore and verify accept a backup in many forms, such as a
directory, a tar archive or compressed files."""
import glob
import io
import json
import os
import random
import shutil
import subprocess
import sys
import tarfile
import tempfile

import backups
import eirtest
from cluster_cli import eir
from formats.rdb_files import expiry, select, snapshot, string
from restores import content, fill, piped

SAMPLES = os.path.join(eirtest.ROOT, "tests", "data", "released", "backup")
VALUES = {b"key:%d" % number: b"value %d" % number for number in range(60)}
# A Python script that runs a tool and prints the tool's peak memory. A process's peak includes that
# of its parent, so this small script starts the tool instead of the test process.
MEASURE = ("import os, sys; child = os.posix_spawn(sys.argv[1], sys.argv[1:], os.environ); "
           "print(os.wait4(child, 0)[2].ru_maxrss)")


class TestCase(eirtest.TestCase):
    """A test case whose temporary directory holds a sample backup of a released version, both as
    the directory b and as the archive s.tar."""

    def setUp(self):
        super().setUp()
        self.folder = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, self.folder)
        shutil.copytree(SAMPLES + "/directory", self.path("b"))
        shutil.copy(SAMPLES + "/stream.tar", self.path("s.tar"))
        self.target = self.start_server()

    def path(self, name):
        return os.path.join(self.folder, name)

    def put(self, name, data):
        os.makedirs(os.path.dirname(self.path(name)), exist_ok=True)
        with open(self.path(name), "wb") as file:
            file.write(data)
        return file.name

    def get(self, name):
        with open(self.path(name), "rb") as file:
            return file.read()

    def make(self, line):
        """Runs a shell command that creates a backup named "f", and returns that backup's path."""
        subprocess.run("rm -rf f x; mkdir x; " + line, shell=True, cwd=self.folder, check=True)
        return self.path("f")

    def assert_has_values(self):
        self.assertEqual(self.target.call("MGET", *VALUES), list(VALUES.values()))
        self.assertEqual(self.target.call("DBSIZE"), len(VALUES))
        self.target.call("FLUSHALL")

    def assert_restores(self, path):
        """Checks that the backup can be restored from its path and, if it is a file, from a
        pipe."""
        eir("verify", path)
        eir("restore", self.target.address, path)
        self.assert_has_values()
        if os.path.isfile(path):
            piped(path, "restore", self.target.address, "-")
            self.assert_has_values()

    def assert_refused(self, why, *paths):
        self.target.call("SET", "old", "kept")
        self.assertIn(why, eir("verify", *paths, status=1))
        self.assertIn(why, eir("restore", self.target.address, *paths, "--cluster-flush",
                               self.target.address, status=1))
        self.assertEqual(self.target.call("KEYS", "*"), [b"old"])
        self.target.call("FLUSHALL")


class Archives(TestCase):
    def test_each_form_gives_the_same_keys(self):
        for line in ("gzip < s.tar > f", "zstd -q < s.tar > f", "lz4 -q < s.tar > f",
                     "(gzip < s.tar; head -c 5000 /dev/zero) > f",
                     "tar cf f --format=ustar b", "tar cf f --format=pax -C b .",
                     "tar czf f --format=gnu b", "tar c b | zstd -q > f", "tar c b | lz4 -q > f",
                     "d=x/$(printf %0120d 0); mkdir $d; cp -r b $d; tar cf f x",
                     "cp -r b x; cd x; for n in b/*; do echo mac > b/._${n#b/}; done; "
                     "echo mac > ._b; tar cf ../f ._b b",
                     "cp -r b f; gzip f/*", "cp -r b f; zstd -q --rm f/*.rdb",
                     "cp -r b x; gzip x/b/*.rdb; tar cf f x",
                     "cp -r b x; rm x/b/backup.manifest; tar czf f x",
                     "mkdir f; tar xf s.tar -C f", "mkdir f; tar xf s.tar -C f; gzip f/*",
                     "tar xf s.tar -C x; cd x; tar cf ../f *",
                     "tar xf s.tar -C x; cd x; ls -r | tar cf ../f -T -",
                     "tar xf s.tar -C x; tar tf s.tar | tar cf f --format=pax -C x -T -"):
            with self.subTest(line):
                self.assert_restores(self.make(line))
        self.assertIn("Keys: 60,", eir("verify", self.path("b/backup.manifest")))

    def test_damage_is_found_before_anything_changes(self):
        for line, why in (
                ("gzip < s.tar | head -c 600 > f", "cut short"),
                ("gzip < s.tar | head -c -2 > f", "cut short"),
                ("cp s.tar f; for i in $(seq 30); do gzip < f > g; mv g f; done", "too often"),
                ("tar c b | zstd -q | head -c -20 > f", "cut short"),
                ("tar c b | head -c 2000 > f", "cut short"),
                ("cp -r b x; rm $(ls x/b/*.rdb | head -1); tar cf f x", "not found"),
                ("cp -r b x; ln -sf nodes.json $(ls x/b/*.rdb | head -1); tar cf f x", "a link"),
                ("mkdir f; tar xf s.tar -C f; rm f/part-0001.*", "it is missing"),
                ("mkdir f; tar xf s.tar -C f; rm f/backup.manifest", "ends before its manifest"),
                ("cat s.tar s.tar > f", "a chunk is missing or out of order"),
                ("mkdir f; cp -r b f/one; cp -r b f/two", "several backups"),
                ("cp b/backup.manifest f", "the manifest of a backup"),
                ("printf 'PK\\3\\4 and so on' > f", "zip archive"),
                ("zstd -q --long=31 < s.tar > f", "zstd -dc --long=31"),
                ("mkfifo f", "For a pipe, use -")):
            with self.subTest(line):
                self.assert_refused(why, self.make(line))

    def test_the_checksum_of_each_compression_is_checked(self):
        """Only the compression's checksum can reveal the flipped bit: the snapshot has no checksum
        of its own, and compressors store random bytes unchanged."""
        noise = random.Random(1).randbytes(20000)
        source = self.start_server(rdbchecksum="no")
        source.call("SET", "key", noise)
        source.call("SAVE")
        shutil.copy(os.path.join(source.folder, "dump.rdb"), self.folder)
        harm = "%s -c 'import sys; b = sys.stdin.buffer.read(); " % sys.executable + (
            "sys.stdout.buffer.write(b[:9999] + bytes([b[9999] ^ 1]) + b[10000:])'")
        for line in ("gzip < dump.rdb | HARM > f", "zstd -q < dump.rdb | HARM > f",
                     "lz4 -q < dump.rdb | HARM > f", "tar c dump.rdb | gzip | HARM > f",
                     "tar c dump.rdb | zstd -q | HARM > f", "tar c dump.rdb | lz4 -q | HARM > f",
                     "gzip < dump.rdb | HARM | zstd -q > f", "gzip < dump.rdb | HARM | gzip > f",
                     "gzip < dump.rdb | HARM > x/a.rdb.gz; tar cf f x",
                     "mkdir f; gzip < dump.rdb | HARM > f/a.rdb.gz",
                     "(head -c 100 dump.rdb | gzip; tail -c +101 dump.rdb | gzip) | HARM > f"):
            with self.subTest(line):
                self.assertIn("Keys: 1,", eir("verify", self.make(line.replace("HARM", "cat"))))
                self.assert_refused("damaged", self.make(line.replace("HARM", harm)))
        piped(self.make("gzip < dump.rdb | %s > f" % harm), "restore", self.target.address, "-",
              status=1)
        self.assertIsNone(self.target.call("GET", "key"))

    def test_an_archive_without_an_index_must_have_its_end(self):
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w", format=tarfile.USTAR_FORMAT) as writer:
            for name in "a", "b":
                writer.add(self.put(name + ".rdb", snapshot(string(name.encode()))), name + ".rdb")
        self.assertIn("Keys: 2,", eir("verify", self.put("f", archive.getvalue())))
        self.assert_refused("cut short", self.put("f", archive.getvalue()[:1024]))

    def test_the_directory_of_cluster_keep_stands_for_its_newest(self):
        source = self.start_cluster(shards=1, replicas=0)
        for count in 50, 60:
            backups.fill(source, count)
            backups.take(source.nodes[0], self.path("daily"), "--cluster-keep", 2)
        self.assert_restores(self.path("daily"))
        self.assert_restores(self.make("tar czf f daily"))
        self.assertIn(max(os.listdir(self.path("daily"))), eir("verify", self.path("daily")))

        source.nodes[0].call("FLUSHALL")
        backups.take(source.nodes[0], self.path("empty"))
        self.make("mkdir f; cp -r b f/20250101T000000.000Z; mv empty f/20250102T000000.000Z")
        self.assert_refused("is of another cluster", self.path("f"))

    def test_no_older_backup_is_taken_silently_and_no_newest_that_has_lost_keys(self):
        source = self.start_cluster(shards=1, replicas=0)
        node, daily = source.nodes[0], self.path("daily")
        backups.fill(source, 40)
        backups.take(node, daily)
        backups.fill(source, 50)
        older = os.path.basename(backups.take(node, daily, "--cluster-keep", 9)["path"])
        for path in daily, self.make("tar cf f daily"):
            self.assertRegex(eir("verify", path), "(?s)the newest is .*%s.*Keys: 50," % older)
        self.assertIn("Keys: 40,", eir("verify", daily + "/backup.manifest"))
        backups.fill(source, 60)
        backups.take(node, daily)
        self.assertRegex(eir("verify", daily), "(?s)the newest is backup.manifest.*Keys: 60,")
        self.assert_refused(older, self.make("cp -r daily f; rm f/backup.manifest"))

        self.make("cd daily; rm *.rdb nodes.json backup.manifest")
        node.call("FLUSHALL")
        backups.take(node, daily, "--cluster-keep", 9)
        newest = max(os.listdir(daily))
        for harm, why in (("true", "at most half"), ("rm f/%s/backup.manifest", "no manifest"),
                          ("rm f/%s/*", "no manifest")):
            folder = self.make("cp -r daily f; " + harm.replace("%s", newest))
            for word in why, older, newest:
                self.assert_refused(word, folder)


class Texts(TestCase):
    CONVERSIONS = (lambda text: b"\xef\xbb\xbf" + text, lambda text: text.replace(b"\n", b"\r\n"),
                   lambda text: text.rstrip(), lambda text: text + b"\n\n")

    def test_converted_texts_are_read_as_clean_ones(self):
        for names in ["backup.manifest", "nodes.json"], ["nodes.json"]:
            for convert in self.CONVERSIONS:
                self.make("cp -r b f; rm f/backup.manifest")
                for name in names:
                    self.put("f/" + name, convert(self.get("b/" + name)))
                self.assert_restores(self.path("f"))

    def test_utf_16_is_named(self):
        for name in "nodes.json", "backup.manifest":
            self.make("cp -r b f")
            self.put("f/" + name, self.get("b/" + name).decode().encode("utf-16"))
            self.assertIn(name + ": it is encoded as UTF-16",
                          eir("verify", self.path("f"), status=1))

    def test_what_a_restore_does_not_need_never_blocks_the_keys(self):
        source = self.start_cluster(shards=1, replicas=0)
        backups.fill(source)
        backups.take(source.nodes[0], self.path("all"), "--cluster-with-users")
        for harm in "rm f/users.acl", "echo user x >> f/users.acl", "rm f/nodes.json":
            folder = self.make("cp -r all f; " + harm)
            self.assertIn("can be restored", eir("verify", folder, status=1))
            self.assertIn("A restore does not need this file",
                          eir("restore", self.target.address, folder))
            self.assert_has_values()
        eir("verify", self.make(r"cp -r all f; sed -i 's/$/\r/' f/users.acl"))

    def test_files_of_a_cluster_without_any_index_need_consent(self):
        folder = self.make("cp -r b f; rm f/backup.manifest; echo damaged > f/nodes.json")
        for paths in [folder], glob.glob(folder + "/*.rdb"):
            self.assert_refused("whether each shard has a file", *paths)
            eir("restore", self.target.address, *paths, "--cluster-yes")
            self.assert_has_values()


class Files(TestCase):
    def test_one_file_for_each_shard_goes_into_any_number_of_shards(self):
        source = self.start_cluster(shards=3, replicas=0)
        fill(source.primaries())
        expected, files = content(source.primaries()), []
        os.mkdir(self.path("export"))
        for number, node in enumerate(source.nodes):
            eirtest.save(node)
            files.append(shutil.copy(node.folder + "/dump.rdb",
                                     self.path("export/nightly-%04d.rdb" % number)))
        source.cleanup()
        eir("restore", self.target.address, *files)
        self.assertEqual(content([self.target]), expected)
        two = self.start_cluster(shards=2, replicas=0)
        eir("restore", two.nodes[0].address, self.make("cp -r export f; gzip f/*"))
        self.assertEqual(content(two.nodes), expected)
        self.assertEqual([node.call("FCALL_RO", "answer", 0) for node in two.nodes], [42, 42])

    def test_files_may_share_slots_lie_in_directories_and_be_many(self):
        for number, (key, value) in enumerate(VALUES.items()):
            self.put("f/shard-%d/dump.rdb" % number, snapshot(string(key, value)))
        self.put("f/empty/dump.rdb", snapshot())
        self.assert_restores(self.path("f"))
        files = [self.put("a.rdb", snapshot(string(b"{t}a"), expiry(1), string(b"{t}b"))),
                 self.put("b.rdb", snapshot(string(b"{t}b"), select(1), string(b"{t}a")))]
        report = json.loads(eir("restore", self.target.address, *files, options=["--json"]))
        self.assertEqual((report["keys"], report["expired_keys"]), (3, 1))

    def test_what_may_be_a_snapshot_is_never_skipped_and_other_files_are_named(self):
        for name in "s0", "s1":
            self.put("all/%s.rdb" % name, snapshot(string(name.encode())))
        for harm, name in (("printf '\\3757zXZ' > s1.rdb; mv s1.rdb s1.rdb.xz", "s1.rdb.xz"),
                           ("echo secret > s1.rdb; mv s1.rdb s1.rdb.gpg", "s1.rdb.gpg"),
                           ("mv s1.rdb shard", "shard"), ("mv s1.rdb s1; gzip s1", "s1.gz"),
                           ("mv s1.rdb .s1.rdb", ".s1.rdb"),
                           ("gzip < s1.rdb > s0.rdb.gz; rm s1.rdb", "s0.rdb.gz"),
                           ("mkdir s1; mv s1.rdb s1/dump.rdb", "s1/dump.rdb"),
                           ("mkdir s0; mv s0.rdb s0; mv s1.rdb ../x; ln -s ../x link", "link"),
                           ("tar cf more.tar s1.rdb; rm s1.rdb", "more.tar")):
            for pack in "", "; cd ..; mv f d; tar cf f -C d .; rm -r d":
                with self.subTest(harm + pack):
                    self.assert_refused(name + ": it may",
                                        self.make("cp -r all f; cd f; " + harm + pack))
        said = eir("verify", self.make("cp -r all f; echo a > f/notes; echo b > f/s0.rdb.sha256"))
        self.assertRegex(said, "(?s)Skipped notes.*Skipped s0.rdb.sha256.*Keys: 2,")
        self.assertIn("Skipped s1.rdb", eir("verify", self.make("cp -r b f; cp all/* f")))

    def test_the_same_key_in_two_files_is_reported_before_anything_changes(self):
        self.put("f/a.rdb", snapshot(string(b"a"), select(2), string(b"both")))
        self.put("f/b.rdb", snapshot(string(b"b")))
        self.put("f/c.rdb", snapshot(select(2), string(b"both", b"other")))
        why = 'the key "both" of database 2 is in both a.rdb and c.rdb. Duplicate keys: 1.'
        self.assert_refused(why, self.path("f"))
        packed = shutil.make_archive(self.path("packed"), "gztar", self.path("f"))
        self.assertIn(why, piped(packed, "restore", self.target.address, "-", status=1))
        self.assertEqual(self.target.call("DBSIZE"), 0)

    def test_the_memory_grows_neither_with_the_keys_nor_with_a_value(self):
        def peak_kib(count):
            for name in "a", "b":
                self.target.call("FLUSHALL")
                self.target.call("DEBUG", "POPULATE", count, name)
                self.target.call("SETRANGE", "large " + name, 60 * count, "x")
                self.target.call("SAVE")
                shutil.copy(self.target.folder + "/dump.rdb", self.path("f/%s.rdb" % name))
            said = subprocess.check_output([sys.executable, "-Sc", MEASURE, eirtest.eir_cli(),
                                            "--cluster", "verify", self.path("f")], env=environment)
            self.assertIn(b"Keys: %d," % (2 * count + 2), said)
            return int(said.split()[-1])
        sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=0"
        environment = {**os.environ, "ASAN_OPTIONS": sanitizer}
        os.mkdir(self.path("f"))
        self.assertLess(peak_kib(600000) - peak_kib(150000), 8 * 1024)

    def test_keys_that_share_slots_need_a_place_for_their_fingerprints(self):
        for name in "a", "b":
            self.target.call("FLUSHALL")
            self.target.call("DEBUG", "POPULATE", 140000, name)
            self.target.call("SAVE")
            self.put("f/%s.rdb" % name, self.get(self.target.folder + "/dump.rdb"))
        nowhere = {"TMPDIR": self.path("missing")}
        self.assertIn("Set TMPDIR", eir("verify", self.path("f"), environment=nowhere, status=1))
        os.mkdir(nowhere["TMPDIR"])
        eir("verify", self.path("f"), environment=nowhere)
        self.assertEqual(os.listdir(nowhere["TMPDIR"]), [])


if __name__ == "__main__":
    eirtest.main()
