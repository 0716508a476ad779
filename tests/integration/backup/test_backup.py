"""Tests eir-cli --cluster backup: its files, its fallback, and what a failed run leaves."""
import contextlib
import json
import os
import pathlib
import re
import resource
import signal
import stat
import subprocess
import tempfile

import backups
import cli
import eirtest
import encrypted
import slot_moves
from backups import MANIFEST, attempt, lines, read_directory, take
from eirtest import wait_until

LIBRARY = "#!lua name=tools\nredis.register_function('one', function() return 1 end)"


def last_backup(node):
    with node.client() as client:
        return int(client.info("persistence")["eir_last_backup_time"])


class BackupCase(eirtest.TestCase):
    def begin(self, shards=3, replicas=0, **options):
        self.cluster = self.start_cluster(shards=shards, replicas=replicas,
                                          repl_diskless_sync_delay=0, **options)
        self.first = self.cluster.nodes[0]
        self.values = backups.fill(self.cluster)
        self.path = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "new", "backup")

    def expect_whole(self, files, program=None):
        backups.check(files)
        self.assertEqual(backups.load(self, files, program), self.values)

    @contextlib.contextmanager
    def stuck_backup(self, node):
        """Yields a running backup tool that has started the snapshots of all shards, and is stuck
        reading the snapshot of `node`."""
        node.call("CONFIG", "SET", "rdb-key-save-delay", 2_000_000_000)
        entry = next(other for other in self.cluster.running() if other is not node)
        with subprocess.Popen(backups.command(entry, self.path), stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT) as tool:
            try:
                wait_until(lambda: b"cmd=cluster|backup-read" in node.call("CLIENT", "LIST"))
                node.call("CONFIG", "SET", "rdb-key-save-delay", 0)
                yield tool
            finally:
                tool.kill()


class Contents(BackupCase):
    def test_a_directory_and_a_stream_hold_the_cluster(self):
        self.begin(replicas=1, rdbcompression="lz4")
        for node in self.cluster.primaries():
            node.call("FUNCTION", "LOAD", "REPLACE", LIBRARY)
        self.assertEqual({last_backup(node) for node in self.cluster.nodes}, {0})
        report = take(self.first, self.path)
        self.assertEqual((report["ok"], report["cut"], report["keys"]), (True, True, 60))
        piped = attempt(self.first, "-")
        self.assertEqual(piped.status, 0, piped.err)
        self.assertIn(b"[OK] Backup created", piped.err)
        for files in read_directory(self.path), backups.read_stream(piped.out):
            self.expect_whole(files, eirtest.peer("valkey-server"))
            manifest = files[MANIFEST]
            self.assertEqual(lines(manifest, "library"), [["tools"]])
            self.assertEqual(lines(manifest, "cluster-id"),
                             [[self.first.client().cluster_info()["eir_cluster_id"]]])
            self.assertEqual(sorted(lines(manifest, "slots")),
                             sorted(["%d-%d" % tuple(row[:2])]
                                    for row in self.first.call("CLUSTER", "SLOTS")))
            self.assertEqual(len(json.loads(files["nodes.json"])), 6)
        for name in [".", *os.listdir(self.path)]:
            self.assertEqual(stat.S_IMODE(os.stat(os.path.join(self.path, name)).st_mode) & 0o77, 0)

        times = [last_backup(node) for node in self.cluster.nodes]
        self.assertGreater(min(times), 0)
        self.assertEqual(last_backup(self.cluster.nodes[-1].restart()), times[-1])

    def test_a_witness_does_not_prevent_a_cut(self):
        self.begin(shards=1, replicas=1)
        witness = self.start_server(**self.cluster.options, cluster_voter_only="yes")
        wait_until(lambda: witness.id.encode() in self.first.call("CLUSTER", "NODES"))
        wait_until(lambda: witness.client().cluster_info()["cluster_state"] == "ok")
        self.assertTrue(take(witness, self.path)["cut"])
        self.expect_whole(read_directory(self.path))

    def test_keys_that_are_being_imported_are_saved_once(self):
        self.begin(shards=2)
        source, target = self.cluster.primary_of(0), self.cluster.primary_of(16383)
        source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 1)
        slot_moves.begin(source, target, 0, 8000)
        slot_moves.wait_state(source, "waiting-to-pause")
        self.assertTrue(take(self.first, self.path)["cut"])
        self.expect_whole(read_directory(self.path))

    def test_without_a_cut_the_reason_is_given(self):
        self.begin(shards=2)
        for node in self.cluster.nodes:
            node.call("ACL", "SETUSER", "reader", "on", ">secret-word", "+cluster|nodes", "+sync",
                      "+replconf")
        done = attempt(self.first, self.path, "--user", "reader", "--pass", "secret-word")
        self.assertEqual(done.status, 0, done.out + done.err)
        self.assertRegex(done.err.decode(), "No consistent cut .*may not hold writes")
        self.expect_whole(read_directory(self.path))

        source, target = self.cluster.primary_of(0), self.cluster.primary_of(16383)
        target.call("CLUSTER", "SETSLOT", 0, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", 0, "MIGRATING", target.id)
        report = take(self.first, self.path, "--cluster-with-users")
        self.assertEqual((report["cut"], report["no_cut_reason"], report["keys"]),
                         (False, "a slot is open", 60))
        files = read_directory(self.path)
        self.expect_whole(files)
        self.assertIn(b"\ncut no a slot is open\n", files[MANIFEST])
        self.assertIn(b"user reader on", files["users.acl"])
        self.assertNotIn(b"secret-word", b"".join(files.values()))
        take(self.first, self.path)
        self.assertNotIn("users.acl", os.listdir(self.path))

    def test_a_backup_during_which_slots_moved_replaces_no_earlier_one(self):
        self.begin()
        take(self.first, self.path)
        before = read_directory(self.path)
        source, target = self.cluster.primary_of(0), self.cluster.primary_of(16383)
        target.call("CLUSTER", "SETSLOT", 0, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", 0, "MIGRATING", target.id)
        target.call("CONFIG", "SET", "rdb-key-save-delay", 400_000)
        with subprocess.Popen(backups.command(self.first, self.path), stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL) as tool:
            wait_until(lambda: target.client().info()["eir_pictures_open"] == "1")
            target.call("CLUSTER", "SETSLOT", 1, "IMPORTING", source.id)
            target.call("CONFIG", "SET", "rdb-key-save-delay", 0)
            self.assertIn(b"slots moved while the shards were read", tool.stdout.read())
        self.assertEqual((tool.returncode, read_directory(self.path)), (1, before))

    def test_a_cluster_that_is_down_is_saved_without_a_cut(self):
        self.begin(shards=1, form="commands")
        self.first.call("CLUSTER", "DELSLOTS", 0)
        report = take(self.first, self.path)
        self.assertEqual((report["cut"], report["attempts"]), (False, 10))
        self.expect_whole(read_directory(self.path))

    def check_mixed(self, program):
        self.begin(form="commands", programs=[eirtest.eir_server(), program])
        report = take(self.first, self.path)
        self.assertEqual((report["cut"], report["attempts"], report["keys"]), (False, 1, 60))
        self.assertIn("Valkey or an older release", report["no_cut_reason"])
        self.expect_whole(read_directory(self.path))
        self.expect_whole(backups.read_stream(attempt(self.first, "-").out))
        self.assertGreater(last_backup(self.first), 0)

    @eirtest.needs_peer
    def test_a_cluster_with_valkey_has_no_cut(self):
        self.check_mixed(eirtest.peer("valkey-server"))


class Failures(BackupCase):
    def test_a_failed_run_leaves_the_earlier_backup(self):
        self.begin(shards=2)
        take(self.first, self.path)
        before = read_directory(self.path)
        self.values = backups.fill(self.cluster, 200)
        primary = self.cluster.primary_of(0)

        def limit_files():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (1000, 1000))

        done = attempt(self.first, self.path, preexec_fn=limit_files)
        self.assertEqual(done.status, 1)
        self.assertRegex(done.out.decode(), "(?s)Error writing .* is not complete")
        self.assertEqual(read_directory(self.path), before)
        with open("/dev/full", "wb") as full:
            done = subprocess.run(backups.command(self.first, "-"), stdout=full,
                                  stderr=subprocess.PIPE, check=False, timeout=120)
        self.assertEqual((done.returncode, b"Error writing" in done.stderr), (1, True))
        done = attempt(self.first, "-", preexec_fn=lambda: os.close(1))
        self.assertEqual((done.status, b"Error writing" in done.err), (1, True))

        for number in signal.SIGINT, signal.SIGKILL:
            with self.stuck_backup(primary) as tool:
                self.assertIn(b"Another backup is writing", attempt(self.first, self.path).out)
                tool.send_signal(number)
                self.assertNotEqual(tool.wait(60), 0)
            wait_until(lambda: primary.client().info()["eir_pictures_open"] == "0")
            self.assertEqual({name: content for name, content in read_directory(self.path).items()
                              if number == signal.SIGINT or not name.startswith(".partial")},
                             before)
        take(self.first, self.path)
        self.expect_whole(read_directory(self.path))

    def test_a_run_that_was_killed_among_its_renames_is_finished_by_the_next(self):
        self.begin(shards=1)
        take(self.first, self.path)
        self.values = backups.fill(self.cluster, 70)
        staged = os.path.join(self.path, ".partial")
        name = take(self.first, staged)["shards"][0]["file"]
        os.rename(os.path.join(staged, name), os.path.join(self.path, name))
        self.first.call("ACL", "SETUSER", "default", "-acl")
        self.assertEqual(attempt(self.first, self.path, "--cluster-with-users").status, 1)
        self.expect_whole(read_directory(self.path))

    def test_a_cluster_that_is_being_restored_is_not_saved(self):
        self.begin(shards=1)
        take(self.first, self.path)
        before = read_directory(self.path)
        self.first.call("FLUSHALL")
        self.first.call("LOADBACKUP", "CLOSE", 1, b"\xff" * 2048)
        done = attempt(self.first, self.path)
        self.assertEqual((done.status, b"is being restored" in done.out), (1, True))
        self.assertEqual(read_directory(self.path), before)

    def test_a_primary_that_dies_while_it_is_read(self):
        self.begin(replicas=1)
        take(self.first, self.path)
        victim = self.cluster.primary_of(0)
        eirtest.wait_replicated(victim)
        with self.stuck_backup(victim) as tool:
            victim.kill()
            out = tool.communicate(timeout=120)[0].decode()
            self.assertEqual((tool.returncode, "Starting again" in out), (0, True), out)
        before = read_directory(self.path)
        self.expect_whole(before)

        self.cluster.primary_of(0).kill()
        done = attempt(self.cluster.running()[0], self.path)
        self.assertEqual(done.status, 1)
        self.assertIn(b"1 primary with slots cannot be reached", done.out)
        self.assertEqual(read_directory(self.path), before)


class Keeping(BackupCase):
    def keep(self, node, count):
        return os.path.basename(take(node, self.path, "--cluster-keep", count)["path"])

    def test_only_older_backups_of_this_cluster_are_removed(self):
        self.begin(shards=1)
        other = self.start_cluster(shards=1, replicas=0, form="commands").nodes[0]
        others = [self.keep(other, 1), "20000101T000000.000Z", "20000102T000000.000Z", "mine"]
        take(self.first, os.path.join(self.path, "mine"))
        os.symlink("mine", os.path.join(self.path, others[1]))
        os.mkdir(os.path.join(self.path, others[2]))
        names = [self.keep(self.first, 2) for _ in range(4)]
        self.assertEqual(sorted(os.listdir(self.path)), sorted(others + names[2:]))
        self.expect_whole(read_directory(os.path.join(self.path, names[3])))
        self.expect_whole(read_directory(os.path.join(self.path, "mine")))
        self.assertEqual(attempt(self.first, "-", "--cluster-keep", 1).status, 1)

    def test_the_command_of_the_timer_works(self):
        self.begin(shards=1)
        unit = pathlib.Path(eirtest.ROOT, "packaging/debian/eir.eir-backup.service").read_text()
        defaults, words = (re.search("^%s=(.*)" % name, unit, re.M)[1]
                           for name in ("Environment", "ExecStart"))
        script = "%s NODE=%s DIRECTORY=%s; %s" % (
            defaults, self.first.address, self.path,
            words.replace("/usr/bin/eir-cli", eirtest.eir_cli()))
        subprocess.run(["sh", "-c", script], check=True, capture_output=True, timeout=120)
        (name,) = os.listdir(self.path)
        self.expect_whole(read_directory(os.path.join(self.path, name)))

    def test_any_of_several_nodes_suffices_and_retries_are_bounded(self):
        self.begin(shards=1)
        down, empty = self.new_server(), self.start_server(cluster_enabled="yes")

        def back_up(nodes, retries, **options):
            return cli.eir("--cluster", "backup", ",".join(node.address for node in nodes),
                           self.path, "--cluster-retries", retries, **options)

        back_up([down, empty, self.first], 0, status=0)
        self.expect_whole(read_directory(self.path))
        done = back_up([down], 1)
        self.assertEqual((done.status, done.err.count(b"Could not connect")), (1, 2))

        self.path += "-later"
        self.first.call("CONFIG", "SET", "requirepass", "word")
        with subprocess.Popen(backups.command(self.first, self.path, "--cluster-retries", 6),
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as process:
            self.assertIn(b"Trying again", process.stderr.readline())
            with self.first.client(password="word") as client:
                client.call("CONFIG", "SET", "requirepass", "")
            process.communicate(timeout=120)
        self.assertEqual(process.returncode, 0)
        self.expect_whole(read_directory(self.path))


class Encrypted(encrypted.EncryptedCase):
    def test_a_backup_over_tls_as_a_user(self):
        cluster = self.start_encrypted_cluster(shards=2, replicas=0)
        values = backups.fill(cluster)
        for node in cluster.nodes:
            node.call("ACL", "SETUSER", "backup", "on", ">word", "+cluster|nodes", "+cluster|info",
                      *["+cluster|backup-" + step for step in ("hold", "release", "read", "done")])
        path = os.path.join(self.folder, "backup")
        report = take(cluster.nodes[0], path, *self.authority.words(), "--user", "backup",
                      "--pass", "word")
        self.assertTrue(report["cut"])
        self.assertEqual(backups.load(self, read_directory(path)), values)


if __name__ == "__main__":
    eirtest.main()
