"""Values near the limits of the encodings go to another program and back, by every way that
carries an encoded value: snapshot, full sync, DUMP and RESTORE, and both kinds of slot migration.

The receiver must then answer as the sender does. The full run adds sizes and partners.
"""
import itertools
import os
import shutil
import socket

import cluster_cli
import eirtest
import restores
import sites
import slot_moves
from eirtest import wait_until
from formats import limits, rdb_files
from resp_client import encode


def usual_values():
    return itertools.chain(limits.texts(limits.SIZES), limits.numbers(),
                           limits.counts(limits.around(64, 100, 128, 512)))


def is_in(key, *parts):
    return isinstance(key, str) and any(part in key for part in parts)


def has_two_forms(key):
    """Whether the key is a stream that no single payload brings to all programs."""
    return is_in(key, ":stream-") and is_in(key, *(":%d" % size for size in limits.TWO_FORMS))


class Case(eirtest.TestCase):
    options = limits.RAISED
    marks = 0

    def start(self, program=None, **options):
        return self.start_server(program=program, **{
            "repl_diskless_sync_delay": 0, **self.options, **options})

    def fill(self, server, values):
        self.keys = limits.write(server, values)
        self.expected = limits.read(server, self.keys)

    def expect_at(self, server):
        found = limits.read(server, self.keys)
        self.assertEqual([key[:60] for key, here, there in zip(self.keys, self.expected, found)
                          if here != there], [], server.program)

    def forget_deleted_entries(self):
        """Commands cannot make a deleted entry pending. So an AOF without a snapshot loses that,
        and so does an atomic migration from Valkey."""
        self.keys, self.expected = zip(*(pair for pair in zip(self.keys, self.expected)
                                         if not is_in(pair[0], ":stream-deleted:")))

    def follow(self, primary, program=None):
        replica = self.start(program)
        replica.call("REPLICAOF", "127.0.0.1", primary.port)
        return replica

    def catch_up(self, primary, *replicas):
        """Makes a write, and waits until the replicas show it."""
        self.marks += 1
        primary.call("SET", limits.TAG, self.marks)
        for replica in replicas:
            with replica.client() as client:
                client.ask("READONLY")
                wait_until(lambda: client.ask("GET", limits.TAG) == b"%d" % self.marks, 60,
                           replica.program)

    def load_snapshot(self, source, program=None):
        source.call("SAVE")
        target = self.new_server(program=program, **self.options)
        shutil.copy(os.path.join(source.folder, "dump.rdb"), target.folder)
        return target.start()

    def restore(self, source, target):
        with source.client() as here, target.client() as there:
            for key, (_, expires) in zip(self.keys, self.expected):
                there.call("RESTORE", key, 10 ** 9 * expires, here.call("DUMP", key), "REPLACE")


class Ways:
    """The ways between Eir and the program `other`."""

    def test_by_snapshot(self):
        for source, target, values in ((self.other(), None, self.values()),
                                       (None, self.other(), self.values())):
            server = self.start(source)
            self.fill(server, values)
            loaded = self.load_snapshot(server, target)
            self.expect_at(loaded)
            if target is None:
                self.expect_at(self.load_snapshot(loaded, source))

    def test_by_full_sync(self):
        for source, target in ((self.other(), None), (None, self.other())):
            primary = self.start(source)
            self.fill(primary, self.values())
            replica = self.follow(primary, target)
            self.catch_up(primary, replica)
            self.expect_at(replica)

    def test_by_payload_and_on_to_a_replica(self):
        for source, target, values in ((self.other(), None, self.values()),
                                       (None, self.other(), self.values())):
            sender, primary = self.start(source), self.start(target)
            replica = self.follow(primary, source)
            self.catch_up(primary, replica)
            self.fill(sender, values)
            self.restore(sender, primary)
            self.catch_up(primary, replica)
            self.expect_at(primary)
            self.expect_at(replica)
            self.assertEqual(primary.client().info("stats")["sync_full"], "1")

    def migrate(self, source, target):
        target.call("CLUSTER", "SETSLOT", limits.SLOT, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", limits.SLOT, "MIGRATING", target.id)
        while keys := source.call("CLUSTER", "GETKEYSINSLOT", limits.SLOT, 50):
            source.call("MIGRATE", "127.0.0.1", target.port, "", 0, 60000, "KEYS", *keys)
        for node in target, source:
            node.call("CLUSTER", "SETSLOT", limits.SLOT, "NODE", target.id)

    def test_by_slot_migration(self):
        # Each primary has a replica of the other program.
        ours = eirtest.eir_server()
        cluster = self.start_cluster(shards=2, form="commands", repl_diskless_sync_delay=0,
                                     programs=[ours, self.other(), self.other(), ours],
                                     node_timeout_ms=30000, **self.options)
        self.fill(cluster.nodes[0], self.values())
        for is_atomic in False, True:
            for here, there in (0, 1), (1, 0):
                source, target, replica = (cluster.nodes[at] for at in (here, there, there + 2))
                if is_atomic and source.program == eirtest.peer("valkey-server"):
                    self.forget_deleted_entries()
                if is_atomic:
                    slot_moves.move(source, target, limits.SLOT, limits.SLOT)
                else:
                    self.migrate(source, target)
                cluster.wait_ok()
                self.catch_up(target, replica)
                self.expect_at(target)
                self.expect_at(replica)


@eirtest.needs_peer
class WithValkey(Ways, Case):
    def other(self):
        return eirtest.peer("valkey-server")

    @staticmethod
    def values():
        return limits.texts([0, 63, 64, 125, 126, 4095, 4096, 16377, 16378, 16379])


@eirtest.long
class WithValkeyAtAllLimits(WithValkey):
    values = staticmethod(usual_values)


@eirtest.long
class WithValkeyAtDefaults(WithValkeyAtAllLimits):
    options = {}


@eirtest.long
class WithValkeyAndLargeValues(WithValkey):
    @staticmethod
    def values():
        return itertools.chain(limits.texts(limits.MORE_SIZES), limits.huge_texts())


@eirtest.long
class WithValkeyAndManyElements(WithValkey):
    # In a stream of one node, finding each pending entry would take quadratic time.
    options = {**limits.RAISED, "stream_node_max_entries": 100}

    @staticmethod
    def values():
        # A pack of Eir holds 4,095 elements, and an RDB length widens at 16,384.
        return itertools.chain(limits.counts([2047, 2048, 4095, 4096, 16384]),
                               limits.crowded_listpacks())


@eirtest.needs_release
class WithLastRelease(Ways, Case):
    def other(self):
        return eirtest.released_server()

    @staticmethod
    def values():
        return itertools.chain(usual_values(), limits.huge_texts(reach=0))


@eirtest.long
@eirtest.needs_redis
class WithRedis(Case):
    def values(self):
        return itertools.chain(usual_values(), limits.huge_texts(reach=0))

    def test_from_redis(self):
        redis = self.start(eirtest.redis())
        self.fill(redis, self.values())
        self.expect_at(self.load_snapshot(redis))
        replica, restored = self.follow(redis), self.start()
        self.restore(redis, restored)
        self.catch_up(redis, replica)
        self.expect_at(replica)
        self.expect_at(restored)

    def test_to_redis_as_a_replica(self):
        """Redis reads only RDB version 11 from Eir, which has no hash fields that expire."""
        ours = self.start()
        self.fill(ours, (value for value in self.values() if not is_in(value[0], ":expiring:")))
        redis = self.follow(ours, eirtest.redis())
        self.catch_up(ours, redis)
        self.expect_at(redis)
        self.restore(ours, ours)
        self.catch_up(ours, redis)
        self.expect_at(redis)


@eirtest.needs_peer
class TwoForms(Case):
    """Streams for which no form of the back length suits every reader."""

    def test_the_handshake_chooses_the_form_of_a_full_sync(self):
        older, newer = b"x\x00\xff\xff", b"x\x7f\xff"
        ours = self.start(rdbcompression="no", repl_diskless_sync="no")
        ours.call("XADD", "s", "1-1", "f", b"x" * limits.TWO_FORMS[0])
        for words, form in (("version 9.1.0", newer), ("version 9.0.3", older), ("", older),
                            ("rdb-only 1", newer), ("capa rdb-channel-repl", newer),
                            ("version 9.1.2 capa eir-release:7", newer)):
            with socket.create_connection(("127.0.0.1", ours.port), 20) as link:
                with link.makefile("rb") as replies:
                    link.sendall(encode("REPLCONF", "capa", "psync2", *words.split()))
                    self.assertEqual(replies.readline(), b"+OK\r\n")
                    link.sendall(encode("PSYNC", "?", -1))
                    size = next(int(line[1:]) for line in replies if line.startswith(b"$"))
                    self.assertTrue(form in replies.read(size), words)

    def test_migrate_keeps_the_keys_if_valkey_does_not_tell_its_version(self):
        ours, valkey = self.start(), self.start(eirtest.peer("valkey-server"))
        self.fill(ours, (value for value in limits.two_forms() if has_two_forms(value[0])))
        valkey.call("ACL", "SETUSER", "mover", "on", ">secret", "~*", "+@all", "-info")

        def migrate(password):
            return str(ours.client().ask("MIGRATE", "127.0.0.1", valkey.port, "", 0, 60000,
                                         "AUTH2", "mover", password, "KEYS", *self.keys[:1]))

        self.assertIn("WRONGPASS", migrate("wrong"))
        self.assertIn("Bad data format", migrate("secret"))
        self.expect_at(ours)
        valkey.call("ACL", "SETUSER", "mover", "+info")
        self.assertEqual(migrate("secret"), "OK")

    @eirtest.needs_release
    def test_replicas_of_both_kinds_attach_together(self):
        programs = [eirtest.peer("valkey-server"), None, eirtest.released_server()]
        for diskless in "yes", "no":
            primary = self.start(repl_diskless_sync=diskless, repl_diskless_sync_delay=60,
                                 repl_diskless_sync_max_replicas=len(programs))
            self.fill(primary, limits.two_forms())
            # Disk-based syncs gather while another save runs.
            if diskless == "no":
                primary.begin_endless_save()
            replicas = [self.follow(primary, program) for program in programs]
            wait_until(lambda: primary.client().info("stats")["sync_full"] == str(len(programs)))
            primary.call("CONFIG", "SET", "rdb-key-save-delay", 0)
            primary.client().ask("BGSAVE", "CANCEL")
            for _ in "full sync", "replicated RESTORE":
                self.catch_up(primary, *replicas)
                for replica in replicas:
                    self.expect_at(replica)
                self.restore(primary, primary)
            self.assertEqual(primary.client().info("stats")["sync_full"], str(len(programs)))

    def check_restored_backup(self, program):
        source, primary = self.start(), self.start(appendonly="yes")
        self.fill(source, limits.two_forms())
        replica = self.follow(primary, program)
        eirtest.wait_replicated(primary)
        cluster_cli.eir("restore", primary.address, restores.snapshot_of(source, source.folder))
        self.catch_up(primary, replica)
        self.expect_at(replica)
        self.assertEqual(primary.client().info("stats")["sync_full"], "1")
        primary.restart()
        self.expect_at(primary)

    def test_a_restored_backup_reaches_valkey_and_the_aof(self):
        self.check_restored_backup(eirtest.peer("valkey-server"))


class ImpossibleStreams(Case):
    """Streams that a payload can describe, and that no commands can build."""
    FIGURES = {"few added": {"added": 1}, "negative added": {"added": 2 ** 63},
               "deleted beyond the last id": {"deleted": 9}, "negative read": {"read": 2 ** 64 - 5}}

    def setUp(self):
        super().setUp()
        self.primary = self.start(appendonly="yes", aof_use_rdb_preamble="no")
        self.replica = self.follow(self.primary)
        self.catch_up(self.primary, self.replica)

    def payload(self, body):
        body += b"\x0b\0"
        return body + rdb_files.crc64(body).to_bytes(8, "little")

    def stream(self, added=2, deleted=0, read=1):
        """The type and the value of a stream with two entries and a group."""
        self.primary.call("XADD", "model", "1-1", "f", b"x" * limits.TWO_FORMS[0])
        self.primary.call("XADD", "model", "2-1", "f", "v")
        nodes = self.primary.call("DUMP", "model")[:-19]
        self.primary.call("DEL", "model")

        def lengths(*numbers):
            return b"".join(b"\x81" + number.to_bytes(8, "big") for number in numbers)
        return (nodes + lengths(2, 2, 1, 1, 1, deleted, 0, added, 1) + rdb_files.text(b"g")
                + lengths(1, 1, read, 0, 0))

    def expect_copies(self, *keys):
        """The replica has equal streams, and so has the AOF, before and after a rewrite."""
        def streams(server):
            return [server.call("XINFO", "STREAM", key, "FULL") for key in keys]
        self.catch_up(self.primary, self.replica)
        expected = streams(self.primary)
        self.assertEqual(streams(self.replica), expected)
        self.assertEqual(sites.counter(self.primary, "sync_full"), 1)
        self.primary.restart()
        self.assertEqual(streams(self.primary), expected)
        self.primary.call("BGREWRITEAOF")
        wait_until(lambda: self.primary.client().info("persistence")["aof_rewrites"] != "0"
                   and self.primary.client().info("persistence")["aof_rewrite_in_progress"] == "0")
        self.primary.restart()
        self.assertEqual(streams(self.primary), expected)

    def test_restore_refuses_them(self):
        for name, figures in self.FIGURES.items():
            reply = self.primary.client().ask("RESTORE", name, 0,
                                              self.payload(self.stream(**figures)))
            self.assertIn("Bad data format", str(reply), name)
        self.primary.call("RESTORE", "k", 0, self.payload(self.stream(deleted=2, read=9)))
        self.expect_copies("k")

    def test_restore_refuses_an_entry_without_fields(self):
        def stream(*names):
            numbers = [1, 0, len(names), *names, 0, 2, 0, 0, *names, 3 + len(names)]
            body = b"".join(bytes([number, 1]) for number in numbers) + b"\xff"
            node = (len(body) + 6).to_bytes(4, "little") + bytes([len(numbers), 0]) + body
            return self.payload(b"\x15\1" + rdb_files.text((1).to_bytes(16, "big"))
                                + rdb_files.text(node) + bytes([1, 0, 1, 0, 1, 0, 0, 1, 0]))
        self.primary.call("RESTORE", "one", 0, stream(7))
        self.assertIn("Bad data format",
                      str(self.primary.client().ask("RESTORE", "none", 0, stream())))

    def test_a_file_with_them_is_still_read(self):
        streams = {name.encode(): self.stream(**figures) for name, figures in self.FIGURES.items()}
        path = os.path.join(self.primary.folder, "impossible.rdb")
        with open(path, "wb") as file:
            file.write(rdb_files.snapshot(*(stream[:1] + rdb_files.text(name) + stream[1:]
                                            for name, stream in streams.items())))
        self.primary.call("FLUSHALL")
        cluster_cli.eir("restore", self.primary.address, path)
        self.expect_copies(*streams)

    def test_counters_do_not_overflow_into_them(self):
        self.primary.call("XADD", "k", "1-1", "f", "v")
        self.primary.call("XSETID", "k", "1-1", "ENTRIESADDED", 2 ** 63 - 1)
        self.primary.call("XGROUP", "CREATE", "k", "g", "1-1", "ENTRIESREAD", 2 ** 63 - 1)
        self.primary.call("XADD", "k", "2-1", "f", "v")
        self.primary.call("XREADGROUP", "GROUP", "g", "c", "NOACK", "STREAMS", "k", ">")
        self.primary.call("XGROUP", "DELCONSUMER", "k", "g", "c")
        self.primary.call("RESTORE", "copy", 0, self.primary.call("DUMP", "k"))
        self.expect_copies("k", "copy")


@eirtest.needs_release
class Standby(Case, sites.TestCase):
    def test_either_site_may_run_the_last_release(self):
        for programs in (None, eirtest.released_server()), (eirtest.released_server(), None):
            active, standby = self.start_sites(*(
                self.new_site(name, programs=[program], **self.options)
                for name, program in zip("ab", programs)))
            primary = active.nodes[0]
            self.fill(primary, limits.two_forms())
            self.standby("follow", standby, active)
            for _ in "full sync", "replicated RESTORE":
                self.wait_streaming(standby)
                self.catch_up(primary, standby.nodes[0])
                self.expect_at(standby.nodes[0])
                self.restore(primary, primary)


if __name__ == "__main__":
    eirtest.main()
