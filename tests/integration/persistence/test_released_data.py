"""Files of earlier releases load completely: tested on copies of tests/data/released."""
import glob
import json
import os
import pathlib
import re
import shutil
import struct

import cli
import eirtest
import planner
import voters
from formats import bloom_filters, limits, search_indexes
from resp_client import encode

SAMPLES = os.path.join(eirtest.ROOT, "tests", "data", "released")


def identity_of(node):
    """Returns the id of the node's saved consensus state and the number of its consensus group,
    both read from nodes.conf."""
    with open(os.path.join(node.folder, "nodes.conf"), encoding="utf-8") as file:
        words = file.read().split()
    return [words[words.index(name) + 1].split(":")[0] for name in ("eir-store", "eir-group")]


class Samples(eirtest.TestCase):
    def each_release(self):
        """Yields, for each release, the directory of its sample files and their expected contents
        (expected.json)."""
        found = sorted(glob.glob(os.path.join(SAMPLES, "*", "expected.json")))
        self.assertTrue(found, "no samples in " + SAMPLES)
        for path in found:
            with open(path, encoding="utf-8") as file:
                yield os.path.dirname(path), json.load(file)

    def copy_into(self, server, folder):
        shutil.copytree(folder, server.folder, dirs_exist_ok=True)

    def test_every_value_of_a_server_alone_is_there(self):
        for folder, expected in self.each_release():
            with self.subTest(release=os.path.basename(folder)):
                server = eirtest.Server()
                self.addCleanup(server.cleanup)
                self.copy_into(server, os.path.join(folder, "alone"))
                server.start()
                self.assertEqual(server.call("DEBUG", "DIGEST"), expected["digest"])

    def test_a_snapshot_from_the_middle_of_an_import_keeps_the_own_keys_only(self):
        node = self.new_server(cluster_enabled="yes")
        self.copy_into(node, os.path.join(SAMPLES, "import"))
        node.start()
        eirtest.wait_until(lambda: node.call("CLUSTER", "COUNTKEYSINSLOT", 1) == 0)
        self.assertEqual(node.call("KEYS", "*"), [eirtest.key_in_slot(9000).encode()])

    def test_a_redo_file_brings_back_the_writes_that_were_truncated(self):
        """The server that wrote the sample files had a failed sync, and was killed just after it
        had truncated its AOF."""
        server = self.new_server(appendonly="yes")
        self.copy_into(server, os.path.join(SAMPLES, "redo"))
        self.assertEqual(server.start().call("LRANGE", "list", 0, -1), [b"synced", b"truncated"])

    def test_a_redo_file_is_ignored_once_another_program_has_continued_the_aof(self):
        server = self.new_server(appendonly="yes")
        self.copy_into(server, os.path.join(SAMPLES, "redo"))
        increment, = pathlib.Path(server.folder).glob("appendonlydir/*.incr.aof")
        with increment.open("ab") as file:
            file.write(encode("RPUSH", "list", "later"))
        self.assertEqual(server.start().call("LRANGE", "list", 0, -1), [b"synced", b"later"])
        self.assertNotIn("Truncating", server.log())

    def test_a_snapshot_brings_its_functions(self):
        server = self.new_server()
        self.copy_into(server, os.path.join(SAMPLES, "functions"))
        self.assertEqual(server.start().call("FCALL", "count", 1, "n"), 42)

    def test_a_snapshot_from_the_middle_of_a_restore_stays_closed_until_its_run_opens_it(self):
        server = self.new_server()
        self.copy_into(server, os.path.join(SAMPLES, "marks", "restoring"))
        server.start()
        self.assertRegex(str(server.client().ask("GET", "k")), "^LOADING A backup")
        server.call("LOADBACKUP", "OPEN", 7)
        self.assertEqual(server.call("GET", "k"), b"restored")

    def test_json_documents_are_there(self):
        for name, appendonly in ("snapshot", "no"), ("aof", "yes"):
            server = self.new_server(appendonly=appendonly)
            self.copy_into(server, os.path.join(SAMPLES, "json", name))
            self.assertEqual(server.start().call("JSON.GET", "small").decode(),
                             '{"n":1.6000000000000001,"s":"é\\n","a":[null,true]}')
            self.assertEqual(server.call("PEXPIRETIME", "small"), 4102444800000)
            self.assertEqual(json.loads(server.call("JSON.GET", "large")), list(range(1, 4000)))

    def test_bloom_filters_of_both_kinds_are_there(self):
        for name, appendonly in ("snapshot", "no"), ("aof", "yes"):
            server = self.new_server(appendonly=appendonly)
            self.copy_into(server, os.path.join(SAMPLES, "bloom", name))
            bloom_filters.check(self, server.start(), 100)
            bloom_filters.check(self, server, 20, "later:")

    def test_search_indexes_are_there(self):
        for name, appendonly in ("snapshot", "no"), ("aof", "yes"):
            server = self.new_server(appendonly=appendonly)
            self.copy_into(server, os.path.join(SAMPLES, "search", name))
            search_indexes.check(self, server.start())
            search_indexes.check(self, server, 2)

    def test_an_index_that_keeps_accents_still_does(self):
        for name, appendonly in ("snapshot", "no"), ("aof", "yes"):
            server = self.new_server(appendonly=appendonly)
            self.copy_into(server, os.path.join(SAMPLES, "accents", name))
            server.start()
            for word in "cote", "côte":
                self.assertEqual(server.call("FT.SEARCH", "i", word, "NOCONTENT"),
                                 [1, word.encode()])

    def test_indexes_of_integer_vectors_keep_their_types(self):
        for name, appendonly in ("snapshot", "no"), ("aof", "yes"):
            server = self.new_server(appendonly=appendonly)
            self.copy_into(server, os.path.join(SAMPLES, "integer-vectors", name))
            server.start()
            for field, distance in ("signed", b"5"), ("unsigned", b"65029"):
                self.assertEqual(
                    server.call("FT.SEARCH", "i", "*=>[KNN 1 @%s $v AS d]" % field, "PARAMS", 2,
                                "v", b"\0\0", "RETURN", 1, "d"), [1, b"k", [b"d", distance]])

    def test_the_cache_file_of_graphs_is_taken(self):
        server = self.new_server()
        self.copy_into(server, os.path.join(SAMPLES, "search", "graphs"))
        server.start()
        eirtest.wait_until(lambda: b"cached_vectors:1024" in server.call("INFO", "search"))
        self.assertEqual(server.call("FT.SEARCH", "i", "*=>[KNN 1 @v $p HYBRID_POLICY BATCHES]",
                                     "NOCONTENT", "PARAMS", 2, "p", struct.pack("<2f", 3, 2),
                                     "DIALECT", 2), [1, b"67"])

    def test_the_time_of_a_shards_indexes_passes_through_an_aof(self):
        server = self.new_server()
        self.copy_into(server, os.path.join(SAMPLES, "search", "shard"))
        server.start().call("CONFIG", "SET", "aof-use-rdb-preamble", "no", "appendonly", "yes")
        eirtest.wait_until(lambda: re.search(
            rb"aof_rewrite_in_progress:0\s+aof_rewrite_scheduled:0",
            server.call("INFO", "persistence")))
        server.stop()
        os.remove(os.path.join(server.folder, "dump.rdb"))
        server.options["appendonly"] = "yes"
        server.start().call("SAVE")
        self.assertEqual(len(server.call("FT._LIST")), 1)
        self.assertIn(b"4:time,13:1799101162612,",
                      pathlib.Path(server.folder, "dump.rdb").read_bytes())

    def test_json_writes_of_release_4_keep_their_meaning(self):
        server, sample = self.new_server(appendonly="yes"), os.path.join(SAMPLES, "json-paths")
        self.copy_into(server, sample)
        with open(os.path.join(sample, "documents.json"), encoding="utf-8") as file:
            self.assertEqual({key.decode(): server.call("JSON.GET", key).decode()
                              for key in server.start().call("KEYS", "*")}, json.load(file))

    def test_both_forms_of_a_back_length_are_read(self):
        written = self.start_server()
        keys = limits.write(written, limits.two_forms())
        for form in "older", "newer":
            folder = os.path.join(SAMPLES, "back-length", form)
            for options in {}, limits.RAISED, {"appendonly": "yes"}:
                server = self.new_server(**options)
                self.copy_into(server, folder)
                if "appendonly" in options:
                    os.remove(os.path.join(server.folder, "dump.rdb"))
                self.assertTrue(limits.read(server.start(), keys) == limits.read(written, keys),
                                (form, options))
            for name in "dump.rdb", "appendonlydir/appendonly.aof.manifest":
                cli.run(eirtest.eir_check(), os.path.join(folder, name), status=0)

    def test_the_files_of_a_replica_of_redis_tell_whose_history_they_hold(self):
        """Eir loads the files that it wrote as a replica of Redis, and two replicas ask it for a
        partial sync. The Valkey replica must get a full sync, because it may have skipped the BITOP
        DIFF that made key `c`. The Redis replica has run that command, and may continue."""
        for appendonly in ("no", "yes"):
            server = self.new_server(appendonly=appendonly, repl_diskless_sync_delay=0)
            self.copy_into(server, os.path.join(SAMPLES, "marks", "redis"))
            if appendonly == "yes":
                os.remove(os.path.join(server.folder, "dump.rdb"))
            self.assertEqual(server.start().call("MGET", "a", "b", "c"), [b"3", b"1", b"\x02"])
            with server.client() as redis, server.client() as valkey:
                valkey.call("REPLCONF", "version", "9.1.2")
                for replica in (redis, valkey):
                    replica.send("PSYNC", "1" * 40, 47)
                eirtest.wait_until(lambda: server.client().info("stats")["sync_full"] == "1")
                eirtest.wait_until(lambda: server.client().info("stats")["sync_partial_ok"] == "1")

    def start_alone(self, sample, **options):
        """Starts one cluster member from saved sample files. Its peers' ports in nodes.conf are
        replaced by ports that this test has reserved."""
        node = self.new_server(cluster_enabled="yes", **options)
        self.copy_into(node, os.path.join(SAMPLES, "marks", sample))
        path = pathlib.Path(node.folder, "nodes.conf")

        def held(_):
            port = self.new_server().port
            return ":%d@%d" % (port, port + 10000)
        path.write_text(re.sub(r":\d+@\d+", held, path.read_text("utf-8")), "utf-8")
        return node.start(), path

    def test_the_promise_of_a_rescue_is_kept(self):
        node, path = self.start_alone("rescue")
        path.unlink()
        node.call("CLUSTER", "SAVECONFIG")
        self.assertIn(" eir-rescue 2000000", path.read_text("utf-8"))

    def test_the_source_is_read_from_the_metadata(self):
        """The node is a replica, so it does not connect to the outside server that the cluster
        replicates."""
        node, _ = self.start_alone("source", cluster_client_mode="standalone")
        eirtest.wait_until(lambda: "eir_source" in node.client().info("replication"))
        info = node.client().info("replication")
        self.assertRegex(info["eir_source"], r"^127\.0\.0\.1:\d+$")
        self.assertEqual(info["slave_priority"], "0")

    def start_standby(self, sample, has_metadata=True, **options):
        cluster = eirtest.Cluster(shards=1, replicas=1, **options)
        self._servers += cluster.nodes
        for index, node in enumerate(cluster.nodes):
            self.copy_into(node, os.path.join(SAMPLES, sample, f"node-{index}"))
            if not has_metadata:
                os.remove(os.path.join(node.folder, voters.METADATA_FILE))
        voters.wait_voters(cluster.start(), 1)
        return cluster.primary_of(0)

    def check_standby(self, has_metadata):
        primary = self.start_standby("standby", has_metadata)
        metadata = pathlib.Path(primary.folder, voters.METADATA_FILE)
        eirtest.wait_until(lambda: b"cluster-pair" in metadata.read_bytes())
        self.assertRegex(primary.call("CLUSTER", "STANDBY", "STATUS").decode(),
                         r"(?s)role:standby\r\npair:5{40}\r\ngeneration:1\r.*age_ms:\d")
        with self.assertRaisesRegex(eirtest.ReplyError, "READONLY"):
            primary.call("SET", "k", "own")
        primary.call("CLUSTER", "STANDBY", "PROMOTE")
        self.assertEqual(primary.call("GETDEL", "k"), b"copied")

    def test_a_standby_comes_back_with_its_role_and_age(self):
        self.check_standby(has_metadata=True)

    def test_a_standby_that_has_lost_all_metadata_takes_its_role_from_nodes_conf(self):
        self.check_standby(has_metadata=False)

    def test_a_standby_that_has_stopped_comes_back_stopped(self):
        primary = self.start_standby("standby-stopped", appendonly="yes")
        self.assertIn(b"state:stopped", primary.call("CLUSTER", "STANDBY", "STATUS"))
        self.assertEqual(primary.call("GET", "k"), b"kept")

    def test_the_standby_of_a_cache_remembers_how_the_active_primary_evicts(self):
        primary = self.start_standby("standby-cache")
        self.assertEqual(primary.call("GET", "k"), b"copied")
        primary.call("SCRIPT", "LOAD", "return 1 --" + "x" * (17 << 20))
        for policy, lacks_memory in ("allkeys-lru", 0), ("allkeys-lfu", 1):
            primary.call("CONFIG", "SET", "maxmemory", "16mb", "maxmemory-policy", policy)
            self.assertIn(b"lacks_memory:%d" % lacks_memory,
                          primary.call("CLUSTER", "STANDBY", "STATUS"))

    def test_a_cluster_comes_back_on_other_ports_with_every_key(self):
        for folder, expected in self.each_release():
            with self.subTest(release=os.path.basename(folder)):
                cluster = eirtest.Cluster(shards=2, replicas=1)
                for index, node in enumerate(cluster.nodes):
                    self.addCleanup(node.cleanup)
                    self.copy_into(node, os.path.join(folder, "cluster-%d" % index))
                cluster.start()
                with cluster.client() as client:
                    for number in range(expected["cluster_keys"]):
                        self.assertEqual(client.call("GET", "key:%d" % number),
                                         b"value %d" % number)

    def test_a_cluster_in_consensus_mode_goes_on_with_its_metadata(self):
        """The nodes must accept the metadata files of an earlier release. If they treated those as
        lost, they would choose new store ids and found a new consensus group."""
        folder = os.path.join(SAMPLES, "consensus")
        with open(os.path.join(folder, "metadata.json"), encoding="utf-8") as file:
            expected = json.load(file)
        cluster = eirtest.Cluster(shards=2, replicas=1, repl_diskless_sync_delay=0)
        cluster.nodes.append(eirtest.Server(cluster_voter_only="yes", **cluster.options))
        self._servers += cluster.nodes
        for index, node in enumerate(cluster.nodes):
            self.copy_into(node, os.path.join(folder, "node-%d" % index))
        stored = [identity_of(node) for node in cluster.nodes]
        voters.wait_voters(cluster.start(), 5)
        self.assertEqual([identity_of(node) for node in cluster.nodes], stored)
        self.assertEqual([node.id for node in cluster.nodes], expected["ids"])
        first = cluster.nodes[0]
        self.assertGreater(int(voters.info(first)["eir_metadata_version"]), expected["version"])
        self.assertEqual(sorted(row[:2] for row in first.call("CLUSTER", "SLOTS")),
                         expected["ranges"])
        # These metadata are older than the option, and their cluster chose its voters so.
        self.assertEqual(first.call("CONFIG", "GET", "cluster-voter-preference")[1], b"replicas")
        cluster.primary_of(0).kill()
        with cluster.client() as client:
            for number in range(expected["keys"]):
                self.assertEqual(client.call("GET", "key:%d" % number, seconds=60),
                                 b"value %d" % number)

    def test_the_shape_the_names_and_the_shared_settings_are_read_from_the_metadata(self):
        cluster = eirtest.Cluster(shards=1, replicas=2, cluster_secret="sesame",
                                  repl_diskless_sync_delay=0)
        self._servers += cluster.nodes
        for node in cluster.nodes:
            node.options["cluster-member-name"] = node.name
            self.copy_into(node, os.path.join(SAMPLES, "sections", node.name))
        stored = [identity_of(node) for node in cluster.nodes]
        first, _, last = cluster.nodes
        with open(os.path.join(last.folder, "nodes.conf"), encoding="utf-8") as file:
            former_id = next(line for line in file if "myself" in line).split()[0]

        # Start the first node alone, so that the shared settings can only come from its own
        # metadata file.
        first.start()
        self.assertEqual(first.client().ask("AUTH", "app", "secret"), "OK")
        for name, value in (("cluster-share", b"functions maxmemory-samples users"),
                            ("maxmemory-samples", b"9"), ("cluster-accept-loss", b"yes")):
            self.assertEqual(first.call("CONFIG", "GET", name)[1], value)
        for node in cluster.nodes[1:]:
            # Give cluster-share the value with which the sample files were written.
            node.options["cluster-share"] = "users functions maxmemory-samples"
            node.start()
        voters.wait_voters(cluster, 3)
        self.assertEqual([identity_of(node) for node in cluster.nodes], stored)
        planner.wait_plan(first, wanted_shards=2, wanted_replicas=1, pinned="100-199",
                          pause_seconds=-1)
        eirtest.wait_until(
            lambda: cluster.primary_of(0).client().ask("FCALL", "sample", 0) == b"kept", 30)

        # Restart a node without its cluster files, so that it gets a new id. It must replace the
        # old member that has the same member name.
        last.kill()
        for name in ("nodes.conf", voters.METADATA_FILE):
            os.remove(os.path.join(last.folder, name))
        last.start()
        eirtest.wait_until(lambda: former_id not in first.call("CLUSTER", "NODES").decode(), 30)

    def test_a_stored_value_that_no_node_can_use_is_adjusted(self):
        option = "cluster-node-timeout"
        cluster = eirtest.Cluster(shards=1, replicas=2, cluster_secret="sesame",
                                  cluster_share=option, repl_diskless_sync_delay=0)
        self._servers += cluster.nodes
        for node in cluster.nodes:
            self.copy_into(node, os.path.join(SAMPLES, "unusable", node.name))
            node.start()
        for node in cluster.nodes:
            eirtest.wait_until(lambda node=node: "0 is outside the usable range, and counts as 100"
                               in node.log(), 30)
        eirtest.wait_until(lambda: cluster.nodes[0].call("CONFIG", "SET", option, 15000), 30)
        cluster.wait_ok()

    def test_a_shard_with_an_in_sync_set_recovers_without_consent(self):
        """To recover without an operator, the shard must read two things in the released sample
        files: the in-sync set in the metadata, and eir-durable in nodes.conf."""
        cluster = eirtest.Cluster(shards=1, replicas=2, appendonly="yes", appendfsync="always",
                                  repl_diskless_sync_delay=0)
        self._servers += cluster.nodes
        for node in cluster.nodes:
            self.copy_into(node, os.path.join(SAMPLES, "synchronous", node.name))
        voters.wait_voters(cluster.start(), 3)
        primary = cluster.primary_of(0)
        eirtest.wait_until(lambda: voters.info(primary)["eir_in_sync_copies"] == "3", 30)
        self.assertEqual(primary.call("INCR", "counter"), 42)
        self.assertEqual(voters.info(primary)["eir_recoveries"], "1")
        for name, value in ("cluster-sync-copies", b"2"), ("cluster-sync-default", b"yes"):
            self.assertEqual(primary.call("CONFIG", "GET", name)[1], value)

    def test_members_know_each_other_by_their_keys_when_each_has_another_password(self):
        cluster = eirtest.Cluster(shards=1, replicas=2)
        self._servers += cluster.nodes
        for node in cluster.nodes:
            self.copy_into(node, os.path.join(SAMPLES, "keys", node.name))
            node.require("of-" + node.name).start()
        for node in cluster.nodes:
            eirtest.wait_until(
                lambda node=node: node.client().info()["eir_links_unauthenticated"] == "4", 30)
            self.assertNotIn("Can't read", node.log())


class FailedPrimary(eirtest.TestCase):
    def open_sample(self, **options):
        """Returns the primary and the replicas of the sample "failed", not started yet, at ports
        that this test holds."""
        folder = pathlib.Path(SAMPLES, "failed")
        nodes, places = [], {}
        for name in "primary", "replica-0", "replica-1":
            node = self.new_server(cluster_enabled="yes", cluster_node_timeout=2000,
                                   save=("3600", "1"), repl_ping_replica_period=1, **options)
            shutil.copytree(folder / name, node.folder, dirs_exist_ok=True)
            own = re.search(r"(:\d+@\d+)\S* myself", (folder / name / "nodes.conf").read_text())
            places[own[1]] = ":%d@%d" % (node.port, node.port + 10000)
            nodes.append(node)
        for node in nodes:
            path = pathlib.Path(node.folder, "nodes.conf")
            path.write_text(re.sub(r":\d+@\d+", lambda old: places[old[0]], path.read_text()))
        return nodes

    def test_the_voters_know_of_the_failure_and_of_the_age_of_the_copies(self):
        def wait_bounded(is_bounded):
            def matches(node):
                reply = node.call("CLUSTER", "HEALTH")
                copy = reply[reply.index(b"copy") + 1]
                bound_ms = copy[copy.index(b"wait-ms") + 1]
                return b"awaits-node" in copy and (bound_ms is not None) == is_bounded
            eirtest.wait_until(lambda: all(map(matches, replicas)), 20)
        # The primary has served for 3 s without the replicas, which counts as missed writes.
        # Without that record, the one of its failure ends the wait after a minute.
        for has_ages in True, False:
            _, *replicas = self.open_sample()
            for node in replicas:
                path = pathlib.Path(node.folder, "nodes.conf")
                if not has_ages:
                    path.write_text(re.sub(r" eir-ages \S+", "", path.read_text()))
                node.start()
            # A wait has no bound either until the voters have failed the primary, and answered.
            eirtest.wait_until(lambda: int(node.client().info()["uptime_in_seconds"]) > 4)
            wait_bounded(not has_ages)

    def test_the_primary_tells_that_its_last_load_has_crashed(self):
        primary, replica, _ = self.open_sample()
        replica.start()
        primary.options["key-load-delay"] = 20000
        primary.start(wait=False)
        eirtest.wait_until(lambda: "has crashed while it loaded its files" in replica.log(), 20)


if __name__ == "__main__":
    eirtest.main()
