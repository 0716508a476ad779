"""Tests a restore or backup that is interrupted, stalls or is superseded by another run: what the
tool reports, and how an operator can recover."""
import json
import os
import pathlib
import subprocess
import tempfile
import threading

import backups
import eirtest
import voters
from cluster_cli import eir, run
from eirtest import wait_until
from restores import bitmap, is_closed, restore_in_steps, snapshot_of

KEYS = 1000


def outlast_timeout(nodes):
    for node in nodes:
        node.call("CONFIG", "SET", "timeout", 1)
    for idle in [node.client() for node in nodes]:
        idle.read_until_closed()
    for node in nodes:
        node.call("CONFIG", "SET", "timeout", 0)


class FailureCase(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        source = self.start_server()
        source.call("DEBUG", "POPULATE", KEYS)
        self.path = snapshot_of(source, self.folder)
        with open(self.path, "rb") as file:
            self.data = file.read()

    def begin(self, node):
        """Starts a restore from a pipe, withholding the end of the backup. Returns the tool's
        process, which loads most keys and waits for the rest."""
        tool = self.enterContext(subprocess.Popen(
            [eirtest.eir_cli(), "--cluster", "restore", node.address, "-"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(tool.kill)
        tool.stdin.write(self.data[:-100])
        tool.stdin.flush()
        wait_until(lambda: node.client().info("keyspace"))
        return tool

    def finish(self, tool, status):
        said = tool.communicate(self.data[-100:], 60 * eirtest.PATIENCE)[0].decode()
        self.assertEqual(tool.returncode, status, said)
        return said


class WaysOut(FailureCase):
    def test_a_repeat_and_an_abort_need_no_flushall(self):
        options = {"rename_command": [("FLUSHALL", ""), ("FLUSHDB", "")], "appendonly": "yes",
                   "repl_diskless_sync_delay": 0}
        node = self.start_server(**options)
        replica = self.start_server(replicaof=("127.0.0.1", node.port), **options)
        eirtest.wait_replicated(node)
        for way_out, count in ("--cluster-abort", 0), (self.path, KEYS):
            self.begin(node).kill()
            self.assertTrue(is_closed(node))
            eir("restore", node.address, way_out)
            eirtest.wait_replicated(node)
            self.assertEqual([copy.call("DBSIZE") for copy in (node, replica)], [count, count])
            self.assertEqual(node.restart().call("DBSIZE"), count)
            eirtest.wait_replicated(node)
        self.assertIn("unknown command", eir("restore", node.address, self.path, "--cluster-flush",
                                             node.address, status=1))
        self.assertEqual(node.call("DBSIZE"), KEYS)

    @eirtest.long
    def test_a_node_that_stands_still_gets_the_whole_timeout(self):
        """The node's window is full for longer than the tool waits for a host that is gone."""
        source, node = self.start_server(rdbcompression="no"), self.start_server()
        source.call("DEBUG", "POPULATE", KEYS, "key", 10000)
        data = pathlib.Path(snapshot_of(source, self.folder)).read_bytes()
        first = 100000  # too little to make the kernel enlarge the node's receive buffer
        self.data = data[:first + 100]
        tool = self.begin(node)
        with voters.stopped(node):
            rest = threading.Thread(target=tool.stdin.write, args=[data[first:-100]])
            rest.start()
            source.client(timeout=60).call("BLPOP", "nothing", 14)
        rest.join()
        self.data = data
        self.finish(tool, 0)
        self.assertEqual(node.call("DBSIZE"), KEYS)

    def test_a_stalled_download_outlasts_the_idle_timeout(self):
        cluster = self.start_cluster(shards=1, replicas=1, repl_diskless_sync_delay=0)
        tool = self.begin(cluster.primaries()[0])
        outlast_timeout(cluster.nodes)
        said = self.finish(tool, 0)
        self.assertNotRegex(said, r"\[ERR\]|could not be reached")
        self.assertIn("Keys: %d " % KEYS, said)

    def test_a_restore_that_only_opens_the_remaining_shards_outlasts_the_idle_timeout(self):
        alone, cluster = self.start_server(), self.start_cluster(shards=2, replicas=0)
        eir("restore", alone.address, self.path)
        digest = alone.client().info("persistence")["eir_restore_mark"].split(":")[2]
        for node in cluster.nodes:
            with node.client() as earlier:
                restore_in_steps(earlier, self.path, eirtest.owned_slots(earlier))
                earlier.call("LOADBACKUP", "SEAL", digest)
        first, last = cluster.nodes
        first.call("LOADBACKUP", "OPEN", 7)
        last.call("CONFIG", "RESETSTAT")
        tool = self.begin(first)
        wait_until(lambda: "cmdstat_loadbackup" in last.client().info("commandstats"))
        outlast_timeout(cluster.nodes)
        self.assertIn("opening the remaining shards", self.finish(tool, 0))
        self.assertFalse(is_closed(last))

    def test_a_displaced_run_says_so_and_deletes_nothing(self):
        node = self.start_server()
        tool = self.begin(node)
        eir("restore", node.address, self.path)
        self.assertIn("another restore has taken over", self.finish(tool, 1))
        self.assertEqual(node.call("DBSIZE"), KEYS)
        with node.client() as earlier:
            earlier.call("LOADBACKUP", "CLOSE", 7, bitmap(range(16384)), "FORCE")
            eir("restore", node.address, self.path)
            self.assertIn("no restore in progress", str(earlier.ask("LOADBACKUP", "FLUSH")))
        self.assertEqual(node.call("DBSIZE"), KEYS)


class BadOptions(eirtest.TestCase):
    def test_each_gives_a_json_document(self):
        for words, why in ((["--cluster-keep", 0], "Invalid value for --cluster-keep"),
                           (["--bogus"], "--bogus"), (["--cluster-flush"], "--cluster-flush"),
                           (["-n", "x"], "Invalid number"),
                           (["--tls", "--cacert", "missing.pem"], "missing.pem")):
            for before, after in (["--json"], []), ([], ["--json"]):
                if after and words == ["--cluster-flush"]:
                    continue
                done = run(eirtest.eir_cli(), "verify", "x", *words, *after, options=before)
                report = json.loads(done.out)
                self.assertEqual((done.status, report["ok"]), (1, False))
                self.assertIn(why, report["error"])
                self.assertIn(why, done.err)


class StalledUpload(eirtest.TestCase):
    def stall(self, node, *words):
        """Starts a backup into a pipe, and stops reading during its first snapshot. Returns the
        process and the bytes read."""
        tool = self.enterContext(subprocess.Popen(backups.command(node, "-", *words), bufsize=0,
                                                  stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(tool.kill)
        begun = b""
        while len(begun) < 10000:
            piece = tool.stdout.read(10000)
            self.assertTrue(piece)
            begun += piece
        return tool, begun

    def test_it_outlasts_the_idle_timeout_but_not_a_restart(self):
        cluster = self.start_cluster(shards=2, replicas=0, rdbcompression="no",
                                     repl_diskless_sync_delay=0)
        first, last = cluster.nodes
        for node in cluster.nodes:
            node.call("SETRANGE", eirtest.key_in_slot(min(eirtest.owned_slots(node.client()))),
                      4000000, "x")
            node.call("ACL", "SETUSER", "reader", "on", ">word", "+@all", "-cluster|backup-hold")
        without_cut = "--user", "reader", "--pass", "word"
        runs = [self.stall(first), self.stall(first, *without_cut)]
        outlast_timeout(cluster.nodes)
        for (tool, begun), summary in zip(runs, (b"Consistent cut", b"No consistent cut")):
            rest, said = tool.communicate(timeout=60 * eirtest.PATIENCE)
            self.assertEqual(tool.returncode, 0, said)
            self.assertIn(summary, said)
            files = backups.read_stream(begun + rest)
            self.assertEqual(sum(len(content) > 4000000 for content in files.values()), 2)
        tool, _ = self.stall(first, *without_cut)
        last.restart().call("ACL", "SETUSER", "reader", "on", ">word", "+@all")
        self.assertIn(b"may have restarted", tool.communicate(timeout=60 * eirtest.PATIENCE)[1])
        self.assertEqual(tool.returncode, 1)


class Eviction(FailureCase):
    def test_the_steps_of_a_restore_evict_nothing(self):
        node = self.start_server(maxmemory="100mb", maxmemory_policy="allkeys-lru")
        with node.client() as tool:
            restore_in_steps(tool, self.path, range(16384))
            tool.call("CONFIG", "SET", "maxmemory", 1)
            self.assertEqual(tool.call("DBSIZE"), KEYS)
            tool.call("CONFIG", "SET", "maxmemory", "100mb")
            tool.call("LOADBACKUP", "SEAL", 1)
            tool.call("LOADBACKUP", "OPEN", 7)
        self.assertEqual(node.call("DBSIZE"), KEYS)


class Json(FailureCase):
    def test_every_failure_gives_one_document_with_its_reason(self):
        node, gone = self.start_server(), self.new_server().address
        locked = self.start_server(requirepass="word")
        node.call("SET", "a", 1)
        cut = os.path.join(self.folder, "cut.rdb")
        with open(cut, "wb") as file:
            file.write(self.data[:-12])
        for words, reason in ((["verify", cut], "unexpected end"),
                              (["verify"], "Wrong number of arguments"),
                              (["restore", node.address, self.path], "The server has keys"),
                              (["restore", node.address, cut], "unexpected end"),
                              (["restore", node.address], "either a backup"),
                              (["restore", locked.address, self.path], "NOAUTH"),
                              (["restore", gone, "--cluster-abort"], "Could not connect"),
                              (["restore", "nonsense", self.path], "valid address"),
                              (["backup", gone, self.folder], "Could not connect"),
                              (["backup", node.address, self.folder], "cluster"),
                              (["backup", gone, "-"], "Could not connect"),
                              (["backup", gone, "-", "--cluster-keep", 1], "needs a directory"),
                              *[([name, gone, *more], "Could not connect") for name, *more in (
                                  ["info"], ["check"], ["events"], ["fix"], ["rebalance"],
                                  ["call", "PING"], ["scale", 2], ["drain"])],
                              (["scale", gone], "number of shards"),
                              (["import", gone], "--cluster-from"),
                              (["create", "nonsense"], "Invalid address")):
            with self.subTest(words=words):
                done = run(eirtest.eir_cli(), *words, options=["--json"])
                report = json.loads(done.err.splitlines()[-1] if "-" in words else done.out)
                self.assertEqual((done.status, report["ok"]), (1, False))
                self.assertIn(reason, report["error"])


if __name__ == "__main__":
    eirtest.main()
