"""eir-cli --cluster restore and verify."""
import glob
import json
import os
import shutil
import signal
import subprocess
import tempfile

import backups
import cli
import eirtest
from cluster_cli import eir
from eirtest import wait_until
from resp_client import ReplyError
from restores import (LIBRARY, bitmap, content, fill, is_closed, piped, restore_in_steps,
                      snapshot_of)

LOADING = ReplyError("LOADING A backup is being restored")


class TestCase(eirtest.TestCase):
    def scratch(self):
        folder = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, folder)
        return folder

    def assert_holds(self, cluster, expected):
        """Checks that the primaries and their replicas hold `expected`. Does not wait: the copies
        must be complete when the tool has ended."""
        primaries = cluster.primaries()
        self.assertEqual(content(primaries), expected)
        for primary in primaries:
            for node in [primary, *cluster.replicas_of(primary)]:
                self.assertEqual(content([node]), content([primary]))
                self.assertEqual(node.call("FCALL_RO", "answer", 0), 42)


class Shapes(TestCase):
    @eirtest.long
    def test_five_shards_come_back_to_two_to_seven_and_to_one_server(self):
        source = self.start_cluster(shards=5, replicas=0, cluster_databases=4)
        fill(source.primaries(), databases=(0, 3))
        expected, folder = content(source.primaries()), self.scratch()
        eir("backup", source.nodes[0].address, folder)
        source.cleanup()
        report = json.loads(eir("verify", folder, options=["--json"]))
        self.assertEqual((report["keys"], report["libraries"], report["databases"],
                          len(report["parts"])), (len(expected), 1, 4, 5))

        two = self.start_cluster(shards=2, replicas=1, cluster_databases=4, appendonly="yes",
                                 appendfsync="no", save="")
        done = eir("restore", two.nodes[0].address, folder, options=["--json"])
        self.assertEqual(json.loads(done)["keys"], len(expected))
        self.assert_holds(two, expected)
        for node in two.nodes:
            node.kill()
        for node in two.nodes:
            node.start()
        two.wait_ok()
        self.assert_holds(two, expected)
        two.cleanup()

        seven = self.start_cluster(shards=7, replicas=0, form="commands", cluster_databases=4)
        eir("restore", seven.nodes[3].address, folder)
        self.assert_holds(seven, expected)
        seven.cleanup()

        self.assertIn("has database 3", eir("restore", self.start_server(databases=2).address,
                                            folder, status=1))
        alone = self.start_server()
        eir("restore", alone.address, folder)
        self.assertEqual(content([alone]), expected)

    def test_a_backup_goes_through_a_pipe_and_back(self):
        cluster = self.start_cluster(shards=3, replicas=0)
        fill(cluster.primaries())
        expected, path = content(cluster.primaries()), self.scratch() + "/backup.tar"
        stream = cli.eir("--cluster", "backup", cluster.nodes[0].address, "-", status=0).out
        for node in cluster.nodes:
            node.call("FLUSHALL")
            node.call("FUNCTION", "FLUSH")
        manifest_at = stream.rindex(b"backup.manifest")
        text_at = stream.index(b"item 2")
        for damaged in (stream[:manifest_at], stream[:text_at] + b"I" + stream[text_at + 1:]):
            with open(path, "wb") as file:
                file.write(damaged)
            piped(path, "verify", "-", status=1)
            eir("verify", path, status=1)
            self.assertIn("No key of it is left",
                          piped(path, "restore", cluster.nodes[0].address, "-", status=1))
            self.assertEqual([node.call("DBSIZE") for node in cluster.nodes], [0, 0, 0])
        with open(path, "wb") as file:
            file.write(stream)
        self.assertIn("Keys: %d," % len(expected), piped(path, "verify", "-"))
        piped(path, "restore", cluster.nodes[0].address, "-")
        self.assert_holds(cluster, expected)
        server = self.start_server()
        server.call("SET", "earlier", 1)
        eir("restore", server.address, path, "--cluster-flush", server.address)
        self.assertEqual(content([server]), expected)

    def test_the_keys_of_an_open_slot_come_back_from_both_of_its_nodes(self):
        cluster = self.start_cluster(shards=3, replicas=0)
        folder, other = self.scratch(), self.start_server()
        moves = [(1, cluster.primary_of(1), cluster.primary_of(16383)),
                 (16383, cluster.primary_of(16383), cluster.primary_of(1))]
        for slot, source, target in moves:
            tag = eirtest.key_in_slot(slot)
            for name in "stays", "moved", "copied":
                source.call("RPUSH", tag + name, "old")
            target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
            source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)
            source.call("MIGRATE", "127.0.0.1", target.port, tag + "moved", 0, 5000)
            source.call("MIGRATE", "127.0.0.1", target.port, tag + "copied", 0, 5000, "COPY")
            source.call("LSET", tag + "copied", 0, "new")
        eir("backup", cluster.nodes[0].address, folder)
        replica = self.start_server(replicaof="127.0.0.1 %d" % other.port)
        wait_until(lambda: replica.client().info("replication")["master_link_status"] == "up")
        for _ in "with its manifest", "as valkey-cli writes it":
            eir("restore", other.address, folder, "--cluster-flush", other.address)
            for node in other, replica:
                self.assertEqual([node.call("LINDEX", eirtest.key_in_slot(slot) + name, 0)
                                  for slot, _, _ in moves for name in ("stays", "moved", "copied")],
                                 [b"old", b"old", b"new"] * 2)
            for path in glob.glob(folder + "/backup.manifest"):
                os.remove(path)
        self.assertIn("one shard of a backup",
                      eir("restore", other.address, glob.glob(folder + "/*.rdb")[0],
                          "--cluster-flush", other.address, status=1))

    def test_a_plain_snapshot_goes_into_a_cluster_that_shares_functions(self):
        source = self.start_server(rdbcompression="lz4")
        fill([source])
        source.call("SAVE")
        cluster = self.start_cluster(shards=3, replicas=0, cluster_share="functions",
                                     cluster_secret="sesame", cluster_secret_required="yes")
        eir("restore", cluster.nodes[0].address, source.folder)
        self.assert_holds(cluster, content([source]))

        refusal = eir("restore", cluster.nodes[0].address, source.folder, status=1)
        self.assertIn("The cluster has keys", refusal)
        name = refusal.split()[-1]
        source.call("FLUSHALL")
        source.call("SET", "only", "this")
        path = snapshot_of(source, self.scratch())
        eir("restore", cluster.nodes[0].address, path, "--cluster-flush", "other", status=1)
        self.assertIn("takes no pipe", piped(path, "restore", cluster.nodes[0].address, "-",
                                             "--cluster-flush", name, status=1))
        eir("restore", cluster.nodes[0].address, path, "--cluster-flush", name)
        self.assert_holds(cluster, content([source]))


class Refusals(TestCase):
    def test_a_directory_is_checked_before_anything_is_written(self):
        source = self.start_cluster(shards=3, replicas=0)
        fill(source.primaries())
        good, target = self.scratch(), self.start_server()
        eir("backup", source.nodes[0].address, good)
        expected = content(source.primaries())
        source.cleanup()
        target.call("SET", "old", "kept")

        def flip(path):
            with open(path, "r+b") as file:
                file.seek(os.path.getsize(path) // 2)
                byte = file.read(1)
                file.seek(-1, os.SEEK_CUR)
                file.write(bytes([byte[0] ^ 1]))

        def link(path):
            os.remove(path)
            os.symlink(os.path.join(good, os.path.basename(path)), path)

        def fifo(path):
            os.remove(path)
            os.mkfifo(path)

        for has_manifest in (True, False):
            if not has_manifest:
                for path in glob.glob(good + "/backup.manifest"):
                    os.remove(path)
            for harm in (flip, link, fifo, os.remove, lambda path: os.truncate(path, 100)):
                folder = shutil.copytree(good, self.scratch() + "/copy")
                part = max(glob.glob(folder + "/*.rdb"))
                harm(part)
                self.assertIn(part[-44:-4], eir("verify", folder, status=1))
                eir("restore", target.address, folder, "--cluster-flush", target.address, status=1)
                self.assertEqual(target.call("GET", "old"), b"kept")
        eir("restore", target.address, good, "--cluster-flush", target.address)
        self.assertEqual(content([target]), expected)

        with open(good + "/nodes.json") as file:
            nodes = json.load(file)
        with open(good + "/nodes.json", "w") as file:
            json.dump(nodes[1:], file)
        self.assertIn("The backup lacks", eir("verify", good, status=1))
        os.remove(good + "/nodes.json")
        self.assertIn("no complete backup", eir("verify", good, status=1))

    def test_a_slot_comes_only_from_the_part_that_names_it(self):
        folder, source, target = self.scratch(), self.start_server(), self.start_server()
        nodes = [{"name": "a" * 40, "replicate": None, "slots": [[0, 8191]]},
                 {"name": "b" * 40, "replicate": None, "slots": [[8192, 16383]]}]
        low, high = eirtest.key_in_slot(1), eirtest.key_in_slot(9000)
        for node in nodes:
            source.call("MSET", low, node["name"][0], high, node["name"][0])
            os.rename(snapshot_of(source, folder),
                      "%s/valkey-node-host-1-%s.rdb" % (folder, node["name"]))
        with open(folder + "/nodes.json", "w") as file:
            json.dump(nodes, file)
        self.assertIn("2 keys are in the snapshot of a node that did not own",
                      eir("restore", target.address, folder, status=1))
        eir("restore", target.address, folder, "--cluster-yes")
        self.assertEqual(target.call("MGET", low, high), [b"a", b"b"])

    def test_one_key_is_counted_in_the_singular(self):
        node, folder = self.start_server(cluster_enabled="yes"), self.scratch() + "/backup"
        node.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        eirtest.wait_until(lambda: node.call("SET", "key", "value"))
        self.assertIn(b"Consistent cut of 1 key;", backups.attempt(node, folder).err)
        self.assertIn(": 1 key in 16384 slots\n", eir("verify", folder))

    def test_missing_rights_and_clashing_functions_are_found_before_anything_is_closed(self):
        source, target = self.start_server(), self.start_server()
        fill([source])
        path = snapshot_of(source, self.scratch())
        target.call("FUNCTION", "LOAD", LIBRARY.replace("answers", "other"))
        self.assertIn("Function answer already exists",
                      eir("restore", target.address, path, status=1))
        self.assertFalse(is_closed(target))
        self.assertIn("does not get the function library answers",
                      eir("restore", target.address, path, "--cluster-yes"))
        for rule in "-flushall", "-function|flush", "-function|load":
            target.call("ACL", "SETUSER", "tool", "on", ">word", "~*", "+@all", rule)
            self.assertIn("NOPERM", eir("restore", target.address, path, "--cluster-flush",
                                        target.address, "--user", "tool", "--pass", "word",
                                        status=1))
            self.assertEqual(content([target]), content([source]))

    def test_a_servers_directory_is_refused_if_its_snapshot_may_not_be_all(self):
        for options, why in (({"appendonly": "yes"}, "it has an AOF"),
                             ({"cluster_enabled": "yes"}, "one node of a cluster")):
            server = self.start_server(**options)
            server.call("SAVE")
            self.assertIn(why, eir("verify", server.folder, status=1))
            eir("verify", server.folder + "/dump.rdb")

    def test_what_does_not_fit_and_may_not_be_evicted_is_refused(self):
        source = self.start_server()
        source.call("DEBUG", "POPULATE", 200, "key", 100000)
        path = snapshot_of(source, self.scratch())
        target = self.start_server(maxmemory="12mb", maxmemory_policy="volatile-lru")
        for words in [], ["--cluster-yes"]:
            self.assertIn("would need about",
                          eir("restore", target.address, path, *words, status=1))
            self.assertFalse(is_closed(target))
        self.assertIn("No key of it is left", piped(path, "restore", target.address, "-", status=1))
        self.assertEqual(target.call("DBSIZE"), 0)
        self.assertEqual(target.client().info("stats")["evicted_keys"], "0")


class Interruptions(TestCase):
    def setUp(self):
        super().setUp()
        self.source = self.start_server()
        fill([self.source])
        self.path = snapshot_of(self.source, self.scratch())

    def test_the_mark_survives_each_kind_of_restart(self):
        for options, save in (({"appendonly": "yes"}, None), ({}, "SAVE"),
                              ({"appendonly": "yes"}, "BGREWRITEAOF"),
                              ({"appendonly": "yes", "aof_use_rdb_preamble": "no"},
                               "BGREWRITEAOF")):
            with self.subTest(options=options, save=save):
                node = self.start_server(**options)
                waiter, tool = node.client(), node.client()
                waiter.send("BLPOP", "list", 0)
                wait_until(lambda: tool.info("clients")["blocked_clients"] == "1")
                restore_in_steps(tool, self.path, range(16384))
                self.assertEqual(waiter.read(), LOADING)
                if save:
                    tool.call(save)
                    wait_until(lambda: tool.info("persistence")["aof_rewrite_in_progress"] ==
                               tool.info("persistence")["aof_rewrite_scheduled"] == "0")
                node.kill()
                node.start()
                for request in (["GET", "a"], ["SET", "a", 1], ["SCAN", 0], ["FLUSHALL"],
                                ["EVAL", "return 1", 0]):
                    self.assertEqual(node.client().ask(*request), LOADING)
                self.assertIn("no restore in progress",
                              str(node.client().ask("LOADBACKUP", "SEAL", 1)))
                node.call("PING", "eir-restore:none")
                self.assertTrue(is_closed(node))
                if save == "SAVE":
                    self.assertIn("taken during a restore", eir("verify", node.folder, status=1))
                eir("restore", node.address, self.path)
                self.assertEqual(content([node]), content([self.source]))

    def test_a_node_with_save_points_saves_when_it_is_closed_and_when_it_is_opened(self):
        node = self.start_server(save="3600 1")

        def restart_when_saved():
            wait_until(lambda: node.client().info()["rdb_changes_since_last_save"] == "0")
            node.kill()
            node.start()
        node.call("LOADBACKUP", "CLOSE", 7, bitmap(range(16384)))
        restart_when_saved()
        self.assertTrue(is_closed(node))
        eir("restore", node.address, self.path)
        restart_when_saved()
        self.assertEqual(content([node]), content([self.source]))

    def test_a_failover_in_the_middle_fails_the_run_and_the_next_one_succeeds(self):
        cluster = self.start_cluster(shards=3, replicas=1)
        primary = cluster.primary_of(0)
        replica, other = cluster.replicas_of(primary)[0], cluster.primary_of(16383)
        with open(self.path, "rb") as file:
            data = file.read()
        tool = subprocess.Popen([eirtest.eir_cli(), "--cluster", "restore", other.address, "-"],
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT)
        self.addCleanup(tool.kill)
        tool.stdin.write(data[:-20])
        tool.stdin.flush()
        wait_until(lambda: replica.client().info("keyspace"))
        with replica.client() as reader:
            reader.call("READONLY")
            self.assertEqual(reader.ask("GET", eirtest.key_in_slot(0)), LOADING)
        self.assertEqual(primary.client().ask("SYNC"), LOADING)
        self.assertIn("being restored", str(primary.client().ask("CLUSTER", "BACKUP-HOLD")))
        target_id = other.call("CLUSTER", "MYID")
        for move in (["MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", target_id],
                     ["SETSLOT", 0, "MIGRATING", target_id]):
            self.assertEqual(primary.client().ask("CLUSTER", *move), LOADING)

        tool.send_signal(signal.SIGSTOP)
        replica.call("CLUSTER", "FAILOVER")
        wait_until(lambda: cluster.primary_of(0) is replica)
        cluster.wait_ok()
        self.assertEqual(replica.client().ask("DBSIZE"), LOADING)
        tool.send_signal(signal.SIGCONT)
        said = tool.communicate(data[-20:])[0].decode()
        self.assertEqual(tool.returncode, 1, said)
        self.assertIn("No key of it is left", said)
        self.assertEqual(content(cluster.primaries()), {})
        piped(self.path, "restore", other.address, "-")
        self.assert_holds(cluster, content([self.source]))

    def test_a_run_that_has_begun_to_open_is_finished_and_not_undone(self):
        alone = self.start_server()
        eir("restore", alone.address, self.path)
        digest = alone.client().info("persistence")["eir_restore_mark"].split(":")[2]
        cluster = self.start_cluster(shards=3, replicas=0)
        for node in cluster.nodes:
            with node.client() as tool:
                restore_in_steps(tool, self.path, eirtest.owned_slots(tool))
                tool.call("FUNCTION", "LOAD", LIBRARY)
                tool.call("LOADBACKUP", "SEAL", digest)
        first = cluster.primary_of(0)
        first.call("LOADBACKUP", "OPEN", 7)
        for node in (first, self.source):
            node.call("SET", eirtest.key_in_slot(0), "written since")
        another = snapshot_of(self.source, self.scratch())
        for words in (["--cluster-abort"], [another]):
            self.assertIn("has opened some shards", eir("restore", first.address, *words, status=1))
        eir("restore", first.address, self.path)
        self.assert_holds(cluster, content([self.source]))

    def test_a_later_run_takes_the_restore_from_an_earlier_one(self):
        node = self.start_server()
        with node.client() as earlier, node.client() as later:
            restore_in_steps(earlier, self.path, range(16384))
            self.assertGreater(later.call("LOADBACKUP", "CLOSE", 8, bitmap(range(16384))), 0)
            self.assertEqual(earlier.ask("DBSIZE"), LOADING)
            for client, step in ((earlier, ["SEAL", 1]), (earlier, ["OPEN", 7]),
                                 (later, ["CANCEL"]), (later, ["OPEN", 8])):
                self.assertIsInstance(client.ask("LOADBACKUP", *step), ReplyError)
        self.assertTrue(is_closed(node))

    def test_a_replica_that_has_turned_its_aof_off_is_not_waited_for(self):
        node = self.start_server(repl_diskless_sync_delay=0)
        replica = self.start_server(replicaof=("127.0.0.1", node.port), appendonly="yes")
        eirtest.wait_replicated(node)
        self.assertEqual(node.client().pipeline([["SET", "a", 1], ["DEL", "a"],
                                                 ["WAITAOF", 0, 1, 0]])[2], [0, 1])
        replica.call("CONFIG", "SET", "appendonly", "no")
        eir("restore", node.address, self.path, "--cluster-timeout", 20000)
        self.assertEqual(content([replica]), content([self.source]))

    def test_a_replica_that_has_failed_is_reported(self):
        cluster = self.start_cluster(shards=3, replicas=1)
        primary = cluster.primaries()[0]
        cluster.replicas_of(primary)[0].kill()
        wait_until(lambda: b"slave,fail " in primary.call("CLUSTER", "NODES"), 30)
        self.assertIn("1 replica could not be reached", eir("restore", primary.address, self.path))

    def test_no_shard_is_opened_before_its_replica_has_the_keys(self):
        node = self.start_server(repl_diskless_sync_delay=0)
        replica = self.start_server(replicaof=("127.0.0.1", node.port))
        eirtest.wait_replicated(node)
        replica.signal(signal.SIGSTOP)
        said = eir("restore", node.address, self.path, "--cluster-timeout", 300, status=1)
        replica.signal(signal.SIGCONT)
        self.assertIn("has a replica that has not caught up", said)
        self.assertTrue(is_closed(node))
        late = self.start_server(replicaof=("127.0.0.1", node.port))
        eirtest.wait_replicated(node, 2)
        self.assertEqual(late.client().ask("DBSIZE"), LOADING)
        eir("restore", node.address, self.path)
        for copy in (replica, late):
            self.assertEqual(content([copy]), content([self.source]))


if __name__ == "__main__":
    eirtest.main()
