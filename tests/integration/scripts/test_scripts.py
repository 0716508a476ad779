#!/usr/bin/python3
"""Scripts and functions: the cases shared with Valkey, and behaviour that only Eir has."""
import json
import os
import subprocess

import cli
import eirtest
import script_stories
from script_stories import library


class Scripts(script_stories.Stories):
    def test_no_interpreter_exists_before_the_first_script_or_after_a_flush(self):
        client = self.start().client()
        fields = ("used_memory_vm_eval", "used_memory_vm_functions", "used_memory_scripts_eval",
                  "used_memory_functions", "number_of_functions", "number_of_libraries")
        for requests, is_used in (([], False),
                                  ([("EVAL", "", 0), ("FUNCTION", "LOAD", library("f"))], True),
                                  ([("SCRIPT", "FLUSH"), ("FUNCTION", "FLUSH")], False)):
            client.pipeline(requests)
            info = client.info("memory")
            self.assertEqual({info[field] != "0" for field in fields}, {is_used})

    def test_a_library_may_log_while_it_loads(self):
        server = self.start()
        server.call("FUNCTION", "LOAD", library("f") + " server.log(server.LOG_WARNING, 'a', 1)")
        self.assertIn("<lua> a 1", server.log())

    def test_a_call_with_keys_of_two_slots_spoils_no_other(self):
        node = self.start_cluster(shards=1, replicas=0).nodes[0]
        refused, done = node.call("EVAL", "return {redis.pcall('mget', 'a', 'b'), "
                                  "redis.pcall('incr', 'a')}", 0)
        self.assertIn("non local key", str(refused))
        self.assertEqual((done, node.call("EVAL", "return redis.call('incr', 'b')", 0)), (1, 1))

    def test_a_transaction_has_the_slot_of_its_script_or_its_shard_channel(self):
        primary, replica = self.start_primary_and_replica()
        script = "#!lua\nreturn redis.call('incr', KEYS[1])"
        replies = primary.client().pipeline([("MULTI",), ("EVAL", script, 1, "a"), ("EXEC",)])
        self.assertEqual(replies[-1], [1])
        publish = ("SPUBLISH", "{a}channel", "x")
        client = replica.client()
        self.assertEqual(client.pipeline([("MULTI",), publish, ("PING",), ("EXEC",)])[-1],
                         [0, "PONG"])
        sent = int(client.cluster_info()["cluster_stats_pubsub_bytes_sent"])
        self.assertGreater(sent, len("{a}channel"))
        with primary.client() as other:
            eirtest.wait_until(
                lambda: int(other.cluster_info()["cluster_stats_pubsub_bytes_received"]) == sent)
        client.pipeline([("READONLY",), ("MULTI",), publish, ("GET", "a")])
        self.assertEqual(len(client.call("EXEC")), 2)

    def start_primary_and_replica(self):
        cluster = self.start_cluster(shards=1, replicas=1)
        primary = cluster.primary_of(0)
        return primary, cluster.replicas_of(primary)[0]

    def test_every_command_can_be_called_or_is_refused(self):
        node = self.start_cluster(shards=1, replicas=0).nodes[0]
        for server in self.start(), node:
            client = server.client()
            for name in client.call("COMMAND", "LIST"):
                # Skip MIGRATE, which would take the test's dummy arguments for an address to
                # connect to.
                if name == b"migrate":
                    continue
                self.assertEqual(client.call("EVAL", """
                    redis.call('set', 'written', 1)
                    for i = 1, 5 do
                        for form = 2, 3 do redis.setresp(form) redis.pcall(unpack(ARGV)) end
                        ARGV[#ARGV + 1] = 1
                    end
                    return redis.call('ping')""", 0, *name.split(b"|")), "PONG", name)

    def test_a_replica_takes_the_functions_of_its_primary_whatever_its_limit(self):
        primary = self.start(repl_diskless_sync_delay=0)
        replica = self.start(script_memory_limit="1mb")
        large = " local s = ('x'):rep(2e6)"
        replica.call("FUNCTION", "LOAD", library("own"))
        primary.call("FUNCTION", "LOAD", library("synced") + large)
        replica.call("REPLICAOF", "127.0.0.1", primary.port)
        eirtest.wait_until(lambda: script_stories.library_names(replica) == [b"synced"])
        primary.call("FUNCTION", "LOAD", library("told") + large)
        eirtest.wait_until(lambda: script_stories.library_names(replica) == [b"synced", b"told"])

    def test_a_snapshot_with_a_broken_library_is_refused(self):
        server = self.start(rdbchecksum="no", rdbcompression="no")
        server.call("FUNCTION", "LOAD", library("f"))
        server.call("SAVE")
        server.stop()
        with open(os.path.join(server.folder, "dump.rdb"), "r+b") as file:
            file.seek(file.read().index(b"return"))
            file.write(b"))")
        self.assertIn("failed to load a function library", self.refuse_to_start(server))

    def test_the_client_runs_a_file(self):
        server = self.start()
        path = os.path.join(server.folder, "script.lua")
        with open(path, "w", encoding="ascii") as file:
            file.write("return table.concat(KEYS) .. '/' .. table.concat(ARGV)")
        words = ["-p", server.port, "--eval", path, "a", "b", ",", "c"]
        self.assertEqual(cli.eir(*words, status=0, seconds=60).out, b"ab/c\n")

    def test_the_benchmark_measures_scripts(self):
        words = [eirtest.eir_benchmark(), "--scenario", "scripts", "--server", eirtest.eir_server(),
                 "-t", "get,limiter", "-P", "16", "-r", "100", "-n", "1600", "--rounds", "1",
                 "--json"]
        rows = json.loads(subprocess.check_output(words, timeout=240))["rows"]
        self.assertEqual([row["test"] for row in rows], ["a GET", "an INCR with expiry"])


if __name__ == "__main__":
    eirtest.main()
