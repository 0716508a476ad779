"""Compressed snapshots, full syncs and replication streams: negotiation, and damaged data."""
import os
import shutil
import socket
import subprocess
import unittest

import eirtest
from eirtest import wait_replicated, wait_until

SNAPSHOT, STREAM = b"VCS\1\1\0\1", b"VCS\1\1\0\2"
TEXT = "the order was packed, sent and paid for by customer number %d"
ZSTD = b"VCS\1\2\0\1"
needs_zstd = unittest.skipUnless(shutil.which("zstd"), "there is no zstd program")
needs_lz4 = unittest.skipUnless(shutil.which("lz4"), "there is no lz4 program")


def zstd(data, *options):
    return subprocess.run(["zstd", "-c", *options], input=data, capture_output=True,
                          check=True).stdout


def lz4(data, *options):
    return subprocess.run(["lz4", "-c", *options], input=data, capture_output=True,
                          check=True).stdout


def fill(server, prefix, count=3000):
    with server.client() as client:
        client.pipeline([("SET", "%s:%d" % (prefix, at), TEXT % at) for at in range(count)])


def digest(server):
    keys = sorted(server.call("KEYS", "*"))
    return hash((*keys, *server.call("MGET", "none", *keys)))


def received(replica):
    return int(replica.client().info("stats")["total_net_repl_input_bytes"])


class Files(eirtest.TestCase):
    def saved(self, compression):
        server = self.start_server(rdbcompression=compression)
        fill(server, "key")
        server.call("SET", "noise", os.urandom(200000))
        server.call("SAVE")
        with open(os.path.join(server.folder, "dump.rdb"), "rb") as file:
            return file.read(), digest(server)

    def server_on(self, content):
        server = self.new_server()
        with open(os.path.join(server.folder, "dump.rdb"), "wb") as file:
            file.write(content)
        return server

    def expect_loaded(self, content, expected):
        server = self.server_on(content)
        server.start()
        self.assertEqual(digest(server), expected)
        subprocess.run([eirtest.eir_check(), os.path.join(server.folder, "dump.rdb")],
                       capture_output=True, check=True)

    @needs_lz4
    def test_the_lz4_program_reads_ours(self):
        content, expected = self.saved("lz4")
        self.assertEqual(content[:7], SNAPSHOT)
        self.expect_loaded(content, expected)
        self.expect_loaded(lz4(content[7:], "-d"), expected)

    @needs_lz4
    def test_we_read_what_the_lz4_program_makes(self):
        content, expected = self.saved("yes")
        for options in ([], ["-9", "-B4", "-BD", "-BX"], ["-B7", "--no-frame-crc"]):
            self.expect_loaded(SNAPSHOT + lz4(content, *options), expected)

    @needs_zstd
    def test_zstd_in_both_directions_and_within_bounds(self):
        content, expected = self.saved("zstd")
        self.assertEqual(content[:7], ZSTD)
        self.expect_loaded(content, expected)
        plain = zstd(content[7:], "-d")
        self.expect_loaded(ZSTD + zstd(plain, "--long=25", "--no-check"), expected)
        for damaged, why in ((content[:-1] + bytes([content[-1] ^ 1]), "corrupt zstd"),
                             (content[:-1], "unexpected end of file"),
                             (ZSTD + zstd(plain, "--long=26"), "window of more than 32 MiB")):
            server = self.server_on(damaged)
            self.refuse_to_start(server)
            self.assertIn(why, server.log())

    def test_the_base_of_an_aof_in_zstd(self):
        server = self.start_server(rdbcompression="zstd", appendonly="yes", save="")
        fill(server, "key")
        server.call("BGREWRITEAOF")
        base = os.path.join(server.folder, "appendonlydir", "appendonly.aof.2.base.rdb")
        wait_until(lambda: os.path.exists(base) and
                   b"aof_rewrite_in_progress:0" in server.call("INFO", "persistence"))
        with open(base, "rb") as file:
            self.assertEqual(file.read(7), ZSTD)
        expected = digest(server)
        server.restart()
        self.assertEqual(digest(server), expected)

    def test_damage_is_refused(self):
        content, _ = self.saved("lz4")
        flipped = content[:-6] + bytes([content[-6] ^ 1]) + content[-5:]
        for damaged, why in ((flipped, "corrupt"), (content[:-1], "unexpected end of file"),
                             (STREAM + content[7:], "unexpected kind")):
            server = self.server_on(damaged)
            self.refuse_to_start(server)
            self.assertIn(why, server.log())

    def test_the_released_sample_opens(self):
        for codec in "lz4", "zstd":
            path = os.path.join(eirtest.ROOT, "tests/data/released", codec, "dump.rdb")
            with open(path, "rb") as file:
                server = self.server_on(file.read())
            server.start()
            self.assertEqual(server.call("MGET", *["key:%d" % at for at in range(3000)]),
                             [(TEXT % at).encode() for at in range(3000)])


class Replicas(eirtest.TestCase):
    def follow(self, primary, **options):
        replica = self.start_server(**options)
        replica.call("REPLICAOF", "127.0.0.1", primary.port)
        return replica

    def expect_equal(self, primary, *replicas):
        wait_until(lambda: all(replica.call("ROLE")[3] == b"connected" for replica in replicas))
        wait_replicated(primary, len(replicas))
        for replica in replicas:
            self.assertEqual(digest(replica), digest(primary))

    def test_no_replica_is_sent_zstd(self):
        primary = self.start_server(rdbcompression="zstd", repl_compression="zstd",
                                    repl_diskless_sync="no")
        for compression, magic in ("no", b"VALKEY0"), ("zstd", SNAPSHOT):
            self.expect_equal(primary, self.follow(primary, repl_compression=compression))
            with open(os.path.join(primary.folder, "dump.rdb"), "rb") as file:
                self.assertEqual(file.read(7), magic)

    def traffic(self, of_primary, of_replica):
        """Returns the bytes that a replica receives for a full sync, and for later writes."""
        primary = self.start_server(repl_compression=of_primary, repl_diskless_sync_delay=0)
        fill(primary, "old")
        replica = self.follow(primary, repl_compression=of_replica)
        self.expect_equal(primary, replica)
        sync = received(replica)
        fill(primary, "new")
        self.expect_equal(primary, replica)
        return sync, received(replica) - sync

    def test_it_takes_both_sides(self):
        values = 3000 * len(TEXT)
        self.assertLess(max(self.traffic("yes", "lz4")), values / 3)
        self.assertGreater(min(self.traffic("yes", "no")), values)
        self.assertGreater(min(self.traffic("no", "yes")), values)

    def test_a_long_gap_is_made_up_and_handed_on(self):
        options = dict(repl_compression="yes", repl_diskless_sync_delay=0)
        primary = self.start_server(**options)
        replica = self.follow(primary, **options)
        self.expect_equal(primary, replica)
        last = self.follow(replica)
        primary.client().pipeline([("MULTI",), ("CLIENT", "KILL", "TYPE", "replica"),
                                   ("SET", "noise", os.urandom(5000000)), ("EXEC",)])
        self.expect_equal(primary, replica)
        self.assertEqual(primary.client().info("stats")["sync_full"], "1")
        wait_until(lambda: digest(last) == digest(primary))

    @eirtest.needs_peer
    @eirtest.needs_release
    def test_older_servers_get_what_they_can_read(self):
        for diskless in ("yes", "no"):
            primary = self.start_server(repl_compression="yes", rdbcompression="lz4",
                                        repl_diskless_sync=diskless,
                                        repl_diskless_sync_max_replicas=3)
            fill(primary, "old")
            replicas = [self.follow(primary, repl_compression="yes"),
                        self.follow(primary, program=eirtest.peer("valkey-server")),
                        self.follow(primary, program=eirtest.released_server())]
            self.expect_equal(primary, *replicas)
            fill(primary, "new")
            self.expect_equal(primary, *replicas)

    def test_a_damaged_stream_ends_the_link(self):
        with socket.create_server(("127.0.0.1", 0)) as listener:
            replica = self.start_server(repl_compression="yes")
            replica.call("REPLICAOF", "127.0.0.1", listener.getsockname()[1])
            with listener.accept()[0] as link:
                link.sendall(b"+PONG\r\n" + b"+OK\r\n" * 3 + b"+CONTINUE\r\n" + STREAM + b"x" * 40)
                wait_until(lambda: "corrupt LZ4 data" in replica.log())
        self.assertEqual(replica.call("DBSIZE"), 0)


if __name__ == "__main__":
    eirtest.main()
