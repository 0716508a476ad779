"""Tests that the commands which a real Redis replicates or writes to its AOF have the same result
in Eir. Where Eir's own clients may use such a command, it must reach older replicas as commands
that they know.

EIR_SEED chooses another random run, and EIR_ROUNDS a longer one."""
import os
import random
import shutil

import eirtest
from redis_writes import FORMS, UNSUPPORTED_FORMS, data_of, expand, write
from resp_client import ReplyError, key_in_slot

SEED = int(os.environ.get("EIR_SEED", "1"))
ROUNDS = int(os.environ.get("EIR_ROUNDS", "40"))
COMMANDS_A_ROUND = 60


class Following(eirtest.TestCase):
    def start_primary(self, **options):
        return self.start_redis(repl_diskless_sync_delay=0, **options)

    def follow(self, primary, **options):
        replica = self.start_server(replicaof=("127.0.0.1", primary.port), **options)
        eirtest.wait_replicated(primary)
        return replica

    def compare_rounds(self, primary, replicas, forms):
        draw = random.Random(SEED)
        writer, reader = primary.client(), primary.client()
        for number in range(ROUNDS):
            sent = write(writer, forms, draw, COMMANDS_A_ROUND)
            expected = data_of(reader)
            writer.call("PUBLISH", "end", "")
            self.assertEqual(writer.call("WAIT", len(replicas), 20000), len(replicas), sent)
            for replica in replicas:
                with replica.client() as client:
                    self.assert_same(data_of(client), expected, "round %d" % number, sent)
                    self.assertEqual(client.info("stats")["unexpected_error_replies"], "0", sent)
        self.assertEqual(reader.info("stats")["sync_full"], str(len(replicas)))
        return expected

    def assert_same(self, found, expected, where, sent=()):
        for place in sorted(found.keys() | expected.keys()):
            lines = [line for line in sent if {place[1].decode(), "SELECT"} & set(line.split())]
            self.assertEqual(found.get(place), expected.get(place),
                             "seed %d, %s, key %s:\n%s" % (SEED, where, place, "\n".join(lines)))

    def server_on_aof_of(self, primary, **options):
        primary.stop()
        server = self.new_server(appendonly="yes", **options)
        shutil.copytree(os.path.join(primary.folder, "appendonlydir"),
                        os.path.join(server.folder, "appendonlydir"))
        return server


@eirtest.needs_redis
class RandomWrites(Following):
    def check(self, forms, **options):
        if eirtest.redis_version() == (8, 0):
            # Leave out HINCRBYFLOAT. Redis 8.0 replicates it as HSET, which drops the field's
            # expiry time on any replica, even a Redis one.
            forms = [form for form in forms if not form.startswith("HINCRBYFLOAT")]
        primary = self.start_primary(appendonly="yes")
        expected = self.compare_rounds(primary, [self.follow(primary, **options)], forms)
        loaded = self.server_on_aof_of(primary, **options).start()
        self.assert_same(data_of(loaded.client()), expected, "the AOF")

    def test_a_replica_and_the_aof_give_the_data_of_redis(self):
        self.check(FORMS)

    def test_skipped_keys_leave_all_others_as_in_redis(self):
        # Leave out KEEPTTL: Eir does not know the expiry of a key that it has skipped for its
        # unsupported type, so it cannot keep that expiry.
        forms = [form.replace("|KEEPTTL", "") if "SET" in form else form for form in FORMS]
        self.check(forms + UNSUPPORTED_FORMS * 2, skip_unsupported_keys="yes")

    def test_numbers_that_valkey_would_refuse(self):
        primary = self.start_primary(appendonly="yes")
        replica = self.follow(primary)
        primary.call("ZADD", "z", "0x10", "m", 1, "a", 2, "b")
        primary.call("ZREMRANGEBYSCORE", "z", " 1", "0x1")
        primary.call("ZUNIONSTORE", "twice", 1, "z", "WEIGHTS", "0x2")
        eirtest.wait_replicated(primary)
        expected = data_of(primary.client())
        self.assert_same(data_of(replica.client()), expected, "the replica")
        self.assertIn("not a float", str(replica.client().ask("ZRANGEBYSCORE", "z", "0x1", 2)))
        self.assert_same(data_of(self.server_on_aof_of(primary).start().client()), expected, "AOF")

    def test_a_command_that_fails_only_here_refuses_the_aof(self):
        primary = self.start_primary(appendonly="yes")
        primary.call("RPUSH", "list", "a", "b")
        server = self.server_on_aof_of(primary)
        with open(os.path.join(server.folder, "appendonlydir", "appendonly.aof.1.incr.aof"),
                  "ab") as file:
            file.write(b"*4\r\n$4\r\nLSET\r\n$4\r\nlist\r\n$1\r\n7\r\n$1\r\nx\r\n")
        self.assertIn("the command 'lset' fails in Eir", self.refuse_to_start(server))

    def test_increx_answers_as_in_redis(self):
        if eirtest.redis_version() < (8, 8):
            self.skipTest("skipped: this Redis has no INCREX")
        form = ("(SET $s ($V|$X)|INCREX $s [(BYINT ($N|$X|$V)|BYFLOAT ($F|$S|$V))] [(EX (0|9000)|"
                "PERSIST|PXAT 1)] [ENX] [LBOUND ($N|$X|$S)] [UBOUND ($N|$X|$S)] [SATURATE] [$V])"
                .replace("$X", "(9223372036854775807|-9223372036854775808)"))
        draw = random.Random(SEED)
        commands = [expand(form, draw) for _ in range(50 * ROUNDS)]
        ours, theirs = self.start_server(), self.start_redis()
        for protocol in (2, 3):
            replies = [one.client(protocol=protocol).pipeline(commands) for one in (ours, theirs)]
            for words, found, expected in zip(commands, *replies):
                self.assertEqual(found, expected, words)


@eirtest.needs_redis
class UnsupportedTypes(Following):
    def setUp(self):
        super().setUp()
        if eirtest.redis_version() < (8, 8):
            self.skipTest("skipped: this Redis has no arrays")

    def write_keys(self, primary):
        primary.client().pipeline([("VADD", "vectors", "VALUES", 1, 1, name) for name in "abc"] +
                                  [("ARSET", "row%d" % (n % 2), n, "v") for n in range(5)] +
                                  [("SET", "plain", "v")])

    def test_they_refuse_an_aof_with_their_number_by_type(self):
        primary = self.start_primary(appendonly="yes")
        self.write_keys(primary)
        server = self.server_on_aof_of(primary)
        summary = '1 vectorset ("vectors"), 2 array ("row0", "row1")'
        log = self.refuse_to_start(server)
        self.assertIn("'skip-unsupported-keys yes' would drop: " + summary, log)
        self.assertNotIn("CRITICAL", log)
        server.options["skip-unsupported-keys"] = "yes"
        self.assertEqual(server.start().call("KEYS", "*"), [b"plain"])
        self.assertIn("Skipped 2 keys of the unsupported type array", server.log())

    def test_their_payload_replaces_a_key_or_refuses_the_aof(self):
        source, primary = self.start_redis(), self.start_primary(appendonly="yes")
        self.write_keys(source)
        primary.call("SET", "k", "old")
        primary.call("RESTORE", "k", 0, source.call("DUMP", "row0"), "REPLACE")
        server = self.server_on_aof_of(primary)
        self.assertIn('1 array ("k")', self.refuse_to_start(server))
        server.options["skip-unsupported-keys"] = "yes"
        self.assertEqual(server.start().call("DBSIZE"), 0)

    def test_a_replica_acknowledges_none_until_it_may_skip_them(self):
        primary = self.start_primary()
        replica = self.follow(primary)
        self.write_keys(primary)
        eirtest.wait_until(lambda: "has diverged" in replica.log())
        self.assertRegex(replica.log(), 'type vectorset .* skip-unsupported-keys yes.*"VADD"')
        with primary.client() as client:
            client.call("SET", "later", "v")
            self.assertEqual(client.call("WAIT", 1, 50), 0)

    def test_a_replica_counts_what_it_skips(self):
        primary = self.start_primary()
        replica = self.follow(primary, skip_unsupported_keys="yes")
        self.write_keys(primary)
        eirtest.wait_until(lambda: replica.call("KEYS", "*") == [b"plain"])
        self.assertEqual(replica.client().info("stats")["eir_unsupported_writes_skipped"], "8")
        self.assertIn('to the vectorset key "vectors"', replica.log())


@eirtest.needs_peer
@eirtest.needs_release
class OlderReplicas(Following):
    def test_they_follow_the_commands_of_valkey_9_2(self):
        forms = ["SET $s $V [GET] IFNE ($V|get) [GET] [($E|KEEPTTL)]", "DELEX $s (IFEQ|IFNE) $V",
                 "INCREX $s [(NX|XX)] [(BYINT $N|BYFLOAT $F)] [UBOUND $N] [SATURATE] [$E [ENX]]",
                 "INCREX $s PERSIST"]
        primary = self.start_server(repl_diskless_sync_delay=0)
        replicas = [self.start_server(program=program, replicaof=("127.0.0.1", primary.port))
                    for program in (eirtest.peer("valkey-server"), eirtest.released_server())]
        eirtest.wait_replicated(primary, 2)
        self.compare_rounds(primary, replicas, forms)


@eirtest.needs_redis
class TrimSlots(Following):
    def test_the_keys_of_the_slots_go(self):
        if eirtest.redis_version() < (8, 6):
            self.skipTest("skipped: this Redis has no TRIMSLOTS")
        primary = self.start_primary(cluster_enabled="yes", appendonly="yes",
                                     cluster_require_full_coverage="no")
        client = primary.client()
        client.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        eirtest.wait_until(lambda: client.cluster_info()["cluster_state"] == "ok")
        keys = {slot: key_in_slot(slot) for slot in (0, 1, 2, 3, 16383)}
        for key in keys.values():
            client.call("SET", key, "v")
        client.call("CLUSTER", "DELSLOTS", 0, 1, 3, 16383)
        client.call("TRIMSLOTS", "RANGES", 2, 0, 1, 16383, 16383)
        eirtest.wait_until(lambda: client.call("DBSIZE") <= 2)
        loaded = self.server_on_aof_of(primary, cluster_enabled="yes").start()
        counts = [loaded.call("CLUSTER", "COUNTKEYSINSLOT", slot) for slot in (0, 1, 2, 16383)]
        self.assertEqual(counts, [0, 0, 1, 0])
        self.assertIsInstance(loaded.client().ask("TRIMSLOTS", "RANGES", 1, 2, 2), ReplyError)
        self.assertIn("this mode cannot run", self.refuse_to_start(self.server_on_aof_of(primary)))


if __name__ == "__main__":
    eirtest.main()
