"""Tests Bloom filters: against replies and files recorded from RedisBloom, their options, and that
no item is lost on any way that data take."""
import json
import math
import os
import pathlib
import shutil
import struct
import tempfile

import backups
import cli
import eirtest
import sites
import slot_moves
from eirtest import key_in_slot, wait_until
from formats import bloom_filters, rdb_files
from mock_primary import MockPrimary
from resp_client import Client, encode

DATA = pathlib.Path(eirtest.ROOT, "tests", "data", "bloom")
CONTENTS = json.loads((DATA / "contents.json").read_text())
FILTERS = {key: facts for key, facts in CONTENTS["databases"]["0"].items() if "contains" in facts}
TOO_LARGE = "ERR operation exceeds bloom object memory limit. See bf.bloom-memory-usage-limit"

# The recorded cases whose own key would miss its rate, so that Eir gives it another first capacity
# or rate. Their replies hold for RedisBloom's key of this rate, capacity and expansion.
RESIZED = {"full-005": (0.001, 3, 0), "full-006": (0.001, 3, 0), "reserve-006": (0.001, 10, 7),
           "reserve-019": (1e-9, 1, 2), "insert-018": (0.0001, 2, 3), "scale-002": (0.001, 2, 1),
           "scale-003": (0.001, 2, 1), "scale-004": (0.001, 1, 3), "bits-002": (0.1, 30, 2),
           "bits-003": (0.2, 5, 1), "bits-004": (0.25, 40, 0)}

# valkey-bloom's payload for a capacity of 4 with "apple" and "pear". It was made by hand, around a
# bitmap from that module's hash library.
OF_VALKEY = bytes.fromhex(
    "07816e5a2899f96dac0102010202047b14ae47e17a843f04000000000000e03f0200020402020532010500000000"
    "00000007000000590ff522ea7811daa714d8093b3e7bd91d898a733e988887307f97cd28073383460534050c0050"
    "0010abf4613706896c")


def sealed(body):
    return body + b"\x0b\x00" + rdb_files.crc64(body + b"\x0b\x00").to_bytes(8, "little")


def made_by_redis(key, rate, capacity, expansion):
    """The command that creates an empty key as RedisBloom would."""
    rate /= 2 if expansion else 1
    per_item = -math.log(rate) / 0.480453013918201
    size = (int(capacity * per_item) + 63) // 64 * 8
    return "BF.LOADCHUNK", key, 1, struct.pack(
        "<QIIIQQQddIQB", 0, 1, 5 if expansion else 13, expansion or 2, size, 8 * size, 0, rate,
        per_item, math.ceil(0.693147180559945 * per_item), capacity, 0)


class Recorded(eirtest.TestCase):
    def check_filters(self, server, filters):
        for key, facts in filters.items():
            present = facts["contains"] + facts["false_positives"]
            self.assertEqual(server.call("BF.MEXISTS", key, *present, *facts["absent"]),
                             [1] * len(present) + [0] * len(facts["absent"]), key)
            self.assertEqual(server.call("BF.CARD", key), facts["count"], key)

    def test_recorded_replies(self):
        server = self.start_server()
        head, *cases = map(json.loads, (DATA / "replies.jsonl").read_text().splitlines())
        self.assertGreater(len(cases), 100)
        small = {"f": made_by_redis("f", 0.01, 4, 2), "full": made_by_redis("full", 0.001, 2, 0)}
        setup = [small[words[1]] if words[0] == "BF.RESERVE" else words for words in head["setup"]]
        for case in cases:
            with self.subTest(case["id"]), Client(server.port, protocol=case["resp"]) as client:
                client.pipeline(setup)
                steps = case["steps"]
                if case["id"] in RESIZED:
                    client.call(*made_by_redis("k", *RESIZED[case["id"]]))
                    steps = [step for step in steps if step[0][0] != "BF.RESERVE"]
                for request, _ in steps:
                    client.send(*(word.encode("latin-1") for word in request))
                client.send("QUIT")
                self.assertEqual(client.read_until_closed().decode("latin-1"),
                                 "".join(reply for _, reply in steps) + "+OK\r\n")

    def test_the_files_of_redis_load_whatever_the_options_say(self):
        for name, more in ("snapshot", {}), ("aof", CONTENTS["after_aof"]):
            server = self.new_server(appendonly="yes" if more else "no", **{
                "bf.module": "valkey-bloom", "bf.bloom-memory-usage-limit": 1})
            shutil.copytree(DATA / name, server.folder, dirs_exist_ok=True)
            self.check_filters(server.start(), {**FILTERS, **more})
        for name in "snapshot/dump.rdb", "aof/appendonlydir/appendonly.aof.manifest":
            done = cli.run(eirtest.eir_check(), DATA / name, status=0, text=True)
            self.assertNotIn("support", done.out)

    def test_the_payloads_of_redis_load_and_are_written_alike(self):
        server = self.start_server()
        for key, facts in FILTERS.items():
            payload = bytes.fromhex(facts["dump"])
            server.call("RESTORE", key, 0, payload)
            self.assertEqual(server.call("DUMP", key)[:-10], payload[:-10], key)
        self.check_filters(server, FILTERS)

    def test_a_filter_grows_as_in_redis(self):
        server = self.start_server()
        server.call("BF.MADD", "default", *FILTERS["default"]["contains"])
        self.assertEqual(server.call("DUMP", "default")[:-10].hex(),
                         FILTERS["default"]["dump"][:-20])

    def test_the_payload_of_valkey_bloom_loads_and_is_written_alike(self):
        server = self.start_server(rdbcompression="no", **{
            "bf.module": "valkey-bloom", "bf.bloom-use-random-seed": "no"})
        server.call("RESTORE", "restored", 0, OF_VALKEY)
        self.assertEqual(server.call("DUMP", "restored"), OF_VALKEY)

    def test_the_commands_in_an_aof_make_the_keys_that_their_senders_had(self):
        server = self.new_server(appendonly="yes", rdbcompression="no")
        seed = OF_VALKEY[-48:-16]
        pathlib.Path(server.folder, "appendonly.aof").write_bytes(
            encode("BF.INSERT", "v", "CAPACITY", 4, "ERROR", 0.01, "TIGHTENING", 0.5, "SEED", seed,
                   "EXPANSION", 2, "ITEMS", "apple", "pear") + encode("BF.RESERVE", "r", 1e-12, 2))
        self.assertEqual(server.start().call("DUMP", "v"), OF_VALKEY)
        self.assertEqual(server.call("BF.SCANDUMP", "r", 0)[1], made_by_redis("r", 1e-12, 2, 2)[3])

    def test_older_encodings_of_redis_load_or_are_named(self):
        server = self.start_server()
        server.call(*made_by_redis("k", 0.01, 4, 2))
        server.call("BF.MADD", "k", "apple", "pear")
        body = server.call("DUMP", "k")[:-10]
        # The id is followed by the count, the number of filters, the flags and the expansion.
        for encoding, head in (3, body[10:16]), (2, body[10:16]), (1, body[10:14]):
            server.call("RESTORE", encoding, 0, sealed(body[:9] + bytes([encoding]) + head
                                                       + body[18:]))
            self.assertEqual(server.call("BF.INFO", encoding, "EXPANSION"), [2])
            self.assertIn(b"hashwidth:%d" % (32 if encoding == 1 else 64),
                          server.call("BF.DEBUG", encoding)[1])
        self.assertEqual(server.call("BF.MEXISTS", 2, "apple", "plum"), [1, 0])
        node = self.new_server()
        pathlib.Path(node.folder, "dump.rdb").write_bytes(
            rdb_files.snapshot(b"\x07\x01k" + body[1:9] + b"\0" + body[10:]))
        node.start(wait=False).process.wait(60)
        self.assertIn("MBbloom-- v0", node.log())


class Options(eirtest.TestCase):
    def test_each_module_has_its_own_defaults(self):
        server = self.start_server(bf_initial_size=7, bf_error_rate=0.9, bf_expansion_factor=0, **{
            "bf.bloom-capacity": 900, "bf.bloom-fp-rate": 0.25, "bf.bloom-expansion": 5,
            "bf.bloom-tightening-ratio": 0.25})
        server.call("BF.ADD", "r", "a")
        server.call("CONFIG", "SET", "bf.module", "valkey-bloom")
        server.call("BF.ADD", "v", "a")
        for key, wanted in ("r", [7, b"0.25", None]), ("v", [900, b"0.09375", 5]):
            self.assertEqual([server.call("BF.INFO", key, field)
                              for field in ("CAPACITY", "ERROR", "EXPANSION")], wanted)
        self.assertEqual(server.call("BF.INFO", "v", "TIGHTENING"), b"0.25")
        for value in "0", "1", "nan", "x", "":
            with self.assertRaisesRegex(eirtest.ReplyError, "between 0 and 1"):
                server.call("CONFIG", "SET", "bf-error-rate", value)

    def test_loadmodule_chooses_the_module_and_passes_its_arguments(self):
        for words, version, capacity in (
                (["/usr/lib/valkey/libvalkey_bloom.so"], 10001, 100),
                (["redisbloom.so", "INITIAL_SIZE", "400", "ERROR_RATE", "0.004"], 80800, [400])):
            server = self.start_server(loadmodule=tuple(words))
            self.assertEqual(server.call("MODULE", "LIST")[1][1:4], [b"bf", b"ver", version])
            server.call("BF.ADD", "k", "a")
            self.assertEqual(server.call("BF.INFO", "k", "CAPACITY"), capacity)

    def test_the_commands_have_a_category_and_a_module(self):
        server = self.start_server()
        server.call("ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@bloom", "-@write")
        self.assertEqual(server.call("ACL", "DRYRUN", "reader", "BF.EXISTS", "k", "a"), "OK")
        self.assertIn(b"no permissions", server.call("ACL", "DRYRUN", "reader", "BF.ADD", "k", "a"))
        self.assertEqual(sorted(server.call("COMMAND", "LIST", "FILTERBY", "MODULE", "bf")),
                         sorted(server.call("ACL", "CAT", "bloom")))

    def test_restore_obeys_the_limit_unless_a_slot_moves(self):
        node = self.start_server(cluster_enabled="yes", **{"bf.bloom-memory-usage-limit": 99})
        node.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        with node.client() as client:
            wait_until(lambda: client.ask("SET", "k", "old") == "OK")
            for payload in OF_VALKEY, bytes.fromhex(FILTERS["empty"]["dump"]):
                self.assertEqual(str(client.ask("RESTORE", "k", 0, payload, "REPLACE")), TOO_LARGE)
            self.assertEqual(client.call("GET", "k"), b"old")
            self.assertEqual(client.call("RESTORE-ASKING", "k", 0, OF_VALKEY, "REPLACE"), "OK")

    def test_by_default_a_filter_may_be_as_large_as_maxmemory_allows(self):
        client = self.start_server().client()
        self.assertEqual(client.call("BF.RESERVE", "large", 0.01, 10**8), "OK")
        self.assertEqual(str(client.ask("BF.RESERVE", "larger", 0.01, 4 * 10**8)), TOO_LARGE)
        client.call("CONFIG", "SET", "maxmemory", "1gb")
        self.assertEqual(client.call("BF.RESERVE", "larger", 0.01, 4 * 10**8), "OK")

    def test_filters_count_as_memory_and_are_evicted(self):
        server = self.start_server(maxmemory="30mb", maxmemory_policy="allkeys-lru")
        server.call("BF.RESERVE", "first", 0.01, 1000000)
        size, = server.call("BF.INFO", "first", "SIZE")
        self.assertTrue(size <= server.call("MEMORY", "USAGE", "first") < 1.3 * size)
        for key in range(40):
            server.call("BF.RESERVE", key, 0.01, 1000000)
        self.assertLess(server.call("DBSIZE"), 30)


class Copies(eirtest.TestCase):
    # A replica with these options must still get the same bits.
    OTHER = {"bf.module": "valkey-bloom", "bf.bloom-memory-usage-limit": 1, "bf-initial-size": 7}

    def test_items_outlive_restarts_and_reach_a_replica(self):
        for options in ({"appendonly": "no"}, {"appendonly": "yes"},
                        {"appendonly": "yes", "aof_use_rdb_preamble": "no"}):
            server = self.start_server(repl_diskless_sync_delay=0, **options)
            bloom_filters.create(server)
            bloom_filters.add(server, 0, 500)
            if options["appendonly"] == "yes":
                server.call("BGREWRITEAOF")
                wait_until(lambda node=server: "rewrite finished successfully" in node.log())
            replica = self.start_server(replicaof="127.0.0.1 %d" % server.port, **self.OTHER)
            eirtest.wait_replicated(server)
            bloom_filters.create(server, "later:")
            bloom_filters.add(server, 0, 1000, "later:")
            bloom_filters.add(server, 500, 1000)
            server.call("EVAL", "server.call('BF.ADD', KEYS[1], 'a')", 1, "by a script")
            eirtest.wait_replicated(server)
            digest = server.call("DEBUG", "DIGEST")
            server.call("SAVE")
            server.kill()
            for node in replica, server.start():
                self.assertEqual(node.call("DEBUG", "DIGEST"), digest)
                bloom_filters.check(self, node, 1000)
                bloom_filters.check(self, node, 1000, "later:")

    @eirtest.long
    def test_items_outlive_a_failover(self):
        cluster = self.start_cluster(shards=1, replicas=2, node_timeout_ms=1000)
        primary, prefix = cluster.primaries()[0], key_in_slot(0)
        others = [node for node in cluster.nodes if node is not primary]
        bloom_filters.create(primary, prefix)
        bloom_filters.add(primary, 0, 1000, prefix)
        eirtest.wait_replicated(primary, 2)
        primary.kill()
        successor = wait_until(
            lambda: next((node for node in others if node.call("ROLE")[0] == b"master"), None), 30)
        with successor.client() as client:
            wait_until(lambda: client.ask("SET", prefix, 1) == "OK", 30)
        bloom_filters.add(successor, 1000, 2000, prefix)
        bloom_filters.check(self, successor, 2000, prefix)

    @eirtest.long
    def test_items_move_with_their_slot_and_outlive_a_backup(self):
        cluster = self.start_cluster(shards=2, replicas=1)
        source, prefix = cluster.primary_of(0), key_in_slot(0)
        target = next(node for node in cluster.primaries() if node is not source)
        bloom_filters.create(source, prefix, capacity=2000000)
        bloom_filters.add(source, 0, 1000, prefix)
        target.call("CONFIG", "SET", *(word for pair in self.OTHER.items() for word in pair))

        # Items are added for as long as the source has the slot.
        slot_moves.begin(source, target, 0, 0)
        added = {key: [] for key, _ in bloom_filters.keys(prefix) if "large" in key}
        with source.client() as client:
            for number in range(10**6):
                key = list(added)[number % len(added)]
                command = "BF.ADD" if number % 3 == 0 else "BF.MADD"
                if isinstance(client.ask(command, key, number), eirtest.ReplyError):
                    break
                added[key].append(number)
        self.assertEqual(slot_moves.wait_state(source, *slot_moves.ENDS)["state"], "success")

        def check(node):
            bloom_filters.check(self, node, 1000, prefix)
            with node.client() as reader:
                reader.call("READONLY")
                for key, numbers in added.items():
                    self.assertEqual(sum(reader.call("BF.MEXISTS", key, "item:0", *numbers)),
                                     1 + len(numbers))

        wait_until(lambda: target.call("CLUSTER", "COUNTKEYSINSLOT", 0) == 4)
        check(target)
        eirtest.wait_replicated(target)
        check(cluster.replicas_of(target)[0])

        cluster.wait_ok()
        source.call("CLUSTER", "SETSLOT", 0, "IMPORTING", target.id)
        target.call("CLUSTER", "SETSLOT", 0, "MIGRATING", source.id)
        target.call("MIGRATE", "127.0.0.1", source.port, "", 0, 20000, "KEYS",
                    *target.call("CLUSTER", "GETKEYSINSLOT", 0, 10))
        for node in source, target:
            node.call("CLUSTER", "SETSLOT", 0, "NODE", source.id)
        cluster.wait_ok()
        check(source)

        with tempfile.TemporaryDirectory() as folder:
            backups.take(source, os.path.join(folder, "backup"))
            source.call("FLUSHALL")
            cli.eir("--cluster", "restore", source.address, os.path.join(folder, "backup"),
                    "--cluster-yes", status=0, seconds=60)
        check(source)
        eirtest.wait_replicated(source)
        check(cluster.replicas_of(source)[0])

    def test_a_replica_of_redis_keeps_its_filters_after_a_promotion_and_other_options(self):
        primary = MockPrimary((DATA / "snapshot" / "dump.rdb").read_bytes())
        self.addCleanup(primary.close)
        replica = self.start_server(replicaof="127.0.0.1 %d" % primary.address[1], appendonly="yes",
                                    **self.OTHER)
        primary.accept()
        primary.sync_in_full()
        wait_until(lambda: replica.client().info("persistence")["aof_rewrites"] == "1")
        primary.send(encode("BF.ADD", "fixed", "more") + encode("BF.MADD", "new", "a", "b"))
        wait_until(lambda: replica.call("EXISTS", "new"))
        self.assertEqual(replica.client().info("stats")["unexpected_error_replies"], "0")
        self.assertEqual((replica.call("TYPE", "new"), replica.call("BF.INFO", "new", "CAPACITY")),
                         ("MBbloom--", 7))
        replica.call("REPLICAOF", "NO", "ONE")
        wait_until(lambda: replica.log().count("rewrite finished successfully") == 2, 20)
        replica.stop()
        restarted = self.new_server(appendonly="yes")
        shutil.copytree(os.path.join(replica.folder, "appendonlydir"),
                        os.path.join(restarted.folder, "appendonlydir"))
        self.assertEqual(restarted.start().call("BF.INFO", "new", "CAPACITY"), [7])


class Standby(sites.TestCase):
    @eirtest.long
    def test_items_reach_a_standby_and_outlive_a_switch(self):
        active, standby = self.start_two()
        bloom_filters.create(active.nodes[0])
        bloom_filters.add(active.nodes[0], 0, 500)
        self.standby("follow", standby, active)
        self.wait_streaming(standby)
        bloom_filters.add(active.nodes[0], 500, 1000)
        bloom_filters.create(active.nodes[0], "later:")
        self.switch_to(standby)
        bloom_filters.add(standby.primaries()[0], 1000, 1500)
        self.wait_equal(active, standby)
        bloom_filters.check(self, standby.primaries()[0], 1500)


if __name__ == "__main__":
    eirtest.main()
