"""Snapshots without fork: concurrent ones, under writes, for slow receivers, and aborted."""
import os
import random
import socket

import eirtest
from eirtest import wait_until

KEYS = 4000
# The size of each value. The resulting 40 MB snapshot does not fit in the socket buffers and the
# memory that the primary keeps for slow replicas.
VALUE_BYTES = 10000


def field(server, name):
    with server.client() as client:
        return int(client.info("everything")[name])


class Receiver:
    """A replica that reads nothing of its snapshot until it is told to."""

    def __init__(self, test, primary):
        self.socket = socket.socket()
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
        self.socket.settimeout(120)
        self.socket.connect(("127.0.0.1", primary.port))
        self.file = self.socket.makefile("rb")
        test.addCleanup(self.close)
        self.socket.sendall(b"REPLCONF capa eof version 9.1.2\r\n")
        test.assertEqual(self.file.readline(), b"+OK\r\n")
        self.socket.sendall(b"PSYNC ? -1\r\n")

    def wait_begun(self):
        self.marker = next(line for line in self.file if line.startswith(b"$EOF:"))[5:-2]
        return self

    def snapshot(self):
        data = bytearray()
        while not data.endswith(self.marker):
            piece = self.file.read1(1 << 20)
            assert piece, "the primary has hung up"
            data += piece
        return data[:-len(self.marker)]

    def close(self):
        self.file.close()
        self.socket.close()


class Snapshots(eirtest.TestCase):
    def filled(self, **options):
        server = self.start_server(**{"repl_diskless_sync_delay": 0, "rdbcompression": "no",
                                      "save": [""], **options})
        server.call("DEBUG", "POPULATE", KEYS, "key", VALUE_BYTES)
        return server

    def touch_all(self, server):
        with server.client() as client:
            client.pipeline([("SETRANGE", "key:%d" % at, 0, "new") for at in range(KEYS)])

    def digest_of(self, snapshot):
        server = self.new_server(save=[""])
        with open(os.path.join(server.folder, "dump.rdb"), "wb") as file:
            file.write(snapshot)
        server.start()
        return server.call("DEBUG", "DIGEST")

    def test_a_stalled_replica_delays_nobody_and_gets_a_point_in_time_snapshot(self):
        primary = self.filled()
        digest = primary.call("DEBUG", "DIGEST")
        slow = Receiver(self, primary).wait_begun()
        self.assertEqual(primary.call("BGSAVE"), "Background saving started")
        self.touch_all(primary)
        wait_until(lambda: field(primary, "rdb_saves") == 1)
        wait_until(lambda: field(primary, "eir_snapshot_spilled_bytes") > 0)
        wait_until(lambda: field(primary, "current_cow_size") < 2 << 20)
        self.assertEqual([name for name in os.listdir(primary.folder) if "temp" in name], [])
        replica = self.start_server(replicaof=("127.0.0.1", primary.port))
        eirtest.wait_replicated(primary)
        self.assertEqual(replica.call("GETRANGE", "key:7", 0, 2), b"new")
        primary.call("FLUSHALL")
        self.assertEqual(self.digest_of(slow.snapshot()), digest)
        self.assertEqual(field(primary, "total_forks"), 0)

    def test_replicas_that_share_a_snapshot_go_each_at_its_own_pace(self):
        primary = self.filled(repl_diskless_sync_delay=1000, repl_diskless_sync_max_replicas=2)
        slow, fast = Receiver(self, primary), Receiver(self, primary)
        snapshot = fast.wait_begun().snapshot()
        self.assertGreater(len(snapshot), KEYS * VALUE_BYTES)
        self.assertTrue(slow.wait_begun().snapshot() == snapshot)
        self.assertEqual(field(primary, "eir_snapshots_begun"), 1)

    def test_what_cannot_be_spilled_waits_in_memory_and_evicts_nothing(self):
        primary = self.filled(repl_spill_limit=0, maxmemory_policy="allkeys-lru")
        primary.call("CONFIG", "SET", "maxmemory", field(primary, "used_memory") + (10 << 20))
        digest = primary.call("DEBUG", "DIGEST")
        slow = Receiver(self, primary).wait_begun()
        self.touch_all(primary)
        wait_until(lambda: "cannot be spilled to disk (repl-spill-limit)" in primary.log())
        self.assertEqual(self.digest_of(slow.snapshot()), digest)
        self.assertEqual(field(primary, "evicted_keys"), 0)

    def test_compressing_a_long_string_evicts_nothing(self):
        server = self.start_server(maxmemory_policy="allkeys-lru")
        with server.client() as client:
            client.call("SETRANGE", "long", 60 << 20, "x")
            client.call("CONFIG", "SET", "maxmemory", field(server, "used_memory") + (3 << 20))
            client.call("BGSAVE")
            while client.info("persistence")["rdb_bgsave_in_progress"] == "1":
                client.call("SET", "k", "v")
        self.assertEqual((field(server, "rdb_saves"), field(server, "evicted_keys")), (1, 0))

    def test_a_sync_that_is_given_up_leaves_nothing_behind(self):
        primary = self.filled()
        empty = field(primary, "used_memory") - KEYS * VALUE_BYTES
        spilling = Receiver(self, primary).wait_begun()
        self.touch_all(primary)
        wait_until(lambda: field(primary, "eir_snapshot_spilled_bytes") > 0)
        keeping = Receiver(self, primary).wait_begun()
        primary.call("FLUSHALL", "SYNC")
        spilling.close()
        keeping.close()
        wait_until(lambda: field(primary, "used_memory") < empty + (1 << 20))
        self.assertEqual(field(primary, "eir_pictures_open"), 0)
        files = "/proc/%d/fd/" % primary.process.pid
        wait_until(lambda: not any("spill" in os.readlink(files + fd) for fd in os.listdir(files)))

    def test_a_replica_and_an_aof_made_under_writes_miss_and_repeat_nothing(self):
        for is_plain in (False, True):
            word = "no" if is_plain else "yes"
            primary = self.start_server(repl_diskless_sync_delay=0, rdb_key_save_delay=50,
                                        repl_diskless_sync=word, aof_use_rdb_preamble=word,
                                        rdbcompression="lz4")
            chance = random.Random(1)
            with primary.client() as client:
                client.call("DEBUG", "POPULATE", 5000)
                client.call("RPUSH", "list", *range(100000))
                replica = self.start_server(replicaof=("127.0.0.1", primary.port))
                client.call("CONFIG", "SET", "appendonly", "yes")

                def write_and_look():
                    key = "key:%d" % chance.randrange(5000)
                    client.pipeline([("APPEND", key, "+"),
                                     ("LMOVE", "list", "list", "LEFT", "RIGHT"),
                                     ("EVAL", "server.call('LPOP', KEYS[1])", 1, "list"),
                                     ("COPY", key, "key:%d" % chance.randrange(5000, 9000))])
                    info = client.info("persistence")
                    return (info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0"
                            and replica.call("ROLE")[3] == b"connected")
                wait_until(write_and_look, 60)
                digest = client.call("DEBUG", "DIGEST")
            eirtest.wait_replicated(primary)
            self.assertEqual(replica.call("DEBUG", "DIGEST"), digest)
            primary.options["appendonly"] = "yes"
            primary.restart()
            self.assertEqual(primary.call("DEBUG", "DIGEST"), digest)

    def test_a_save_follows_the_server_into_another_directory(self):
        server = self.start_server(enable_protected_configs="yes")
        other = os.path.join(server.folder, "other")
        os.mkdir(other)
        server.call("SET", "k", "v")
        server.begin_endless_save()
        self.assertEqual(field(server, "current_save_keys_total"), 1)
        server.call("CONFIG", "SET", "dir", other)
        wait_until(lambda: field(server, "rdb_saves") == 1)
        self.assertEqual(os.listdir(other), ["dump.rdb"])
        self.assertEqual([name for name in os.listdir(server.folder) if ".rdb" in name], [])


if __name__ == "__main__":
    eirtest.main()
