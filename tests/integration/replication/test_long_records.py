"""Tests very large writes, which go to replicas and the AOF directly from the buffer in which they
were encoded."""
import hashlib
import os

import eirtest
from eirtest import wait_replicated, wait_until

MIB = 1 << 20
SIZE = 24 * MIB
BACKLOG = MIB


def info(server, field):
    with server.client() as client:
        return int(client.info("everything")[field])


def digests(server):
    return {key: hashlib.sha1(server.call("GET", key)).digest() for key in server.call("KEYS", "*")}


def write_in_every_way(server):
    """Mixes short and long records, so that a change of their order shows."""
    value = os.urandom(3 * MIB)
    with server.client() as client:
        client.pipeline([("SET", "plain", "a"), ("APPEND", "plain", value),
                         ("APPEND", "plain", value[::-1]), ("APPEND", "plain", "z")])
        client.call("SET", "expiring", value, "EX", 1000)
        client.pipeline([("MULTI",), ("SET", "multi", value), ("APPEND", "multi", "m"),
                         ("APPEND", "multi", value), ("EXEC",)])
        client.call("EVAL", "redis.call('SET', KEYS[1], ARGV[1]) redis.call('APPEND', KEYS[1], 's')"
                    " redis.call('APPEND', KEYS[1], ARGV[1])", 1, "script", value)
    written = {b"plain": b"a" + value + value[::-1] + b"z", b"expiring": value,
               b"multi": value + b"m" + value, b"script": value + b"s" + value}
    return {key: hashlib.sha1(value).digest() for key, value in written.items()}


class LongRecords(eirtest.TestCase):
    def start_primary(self, backlog=BACKLOG, **options):
        return self.start_server(repl_backlog_size=backlog, repl_diskless_sync_delay=0, **options)

    def start_replica(self, primary, **options):
        replica = self.start_primary(replicaof=("127.0.0.1", primary.port), **options)
        wait_replicated(primary)
        return replica

    def start_silent_replica(self, primary):
        """Opens a connection that requests the replication stream with PSYNC, and reads none of
        it."""
        client = primary.client()
        self.addCleanup(client.close)
        position = client.info("replication")
        client.send("PSYNC", position["master_replid"], int(position["master_repl_offset"]) + 1)
        wait_until(lambda: info(primary, "sync_partial_ok") == 1)
        return client

    def expect_given_back(self, primary, used):
        wait_until(lambda: info(primary, "used_memory") < used + 2 * BACKLOG)
        wait_until(lambda: info(primary, "mem_not_counted_for_evict") < 2 * BACKLOG)
        self.assertEqual(info(primary, "mem_replication_backlog"), BACKLOG)
        self.assertAlmostEqual(info(primary, "repl_backlog_histlen"), BACKLOG, delta=BACKLOG / 8)

    def test_one_copy_serves_replica_and_aof_and_is_given_back(self):
        alone = self.start_primary()
        alone.call("SET", "key", os.urandom(SIZE))
        primary = self.start_primary(appendonly="yes", auto_aof_rewrite_percentage=0)
        replica = self.start_replica(primary)
        used = info(primary, "used_memory")
        primary.call("SET", "key", os.urandom(SIZE))
        wait_replicated(primary)
        self.assertLess(info(primary, "used_memory_peak"),
                        info(alone, "used_memory_peak") + 1.6 * SIZE)
        self.assertEqual(digests(replica), digests(primary))
        primary.call("DEL", "key")
        self.expect_given_back(primary, used)

    def test_replicas_of_replicas_and_the_aof_get_every_kind_of_write(self):
        primary = self.start_primary(BACKLOG // 16, appendonly="yes", auto_aof_rewrite_percentage=0)
        replica = self.start_replica(primary)
        last = self.start_replica(replica)
        expected = write_in_every_way(primary)
        wait_replicated(primary)
        wait_replicated(replica)
        self.assertEqual(digests(replica), expected)
        self.assertEqual(digests(last), expected)
        self.assertEqual(info(primary, "sync_full") + info(replica, "sync_full"), 2)
        primary.restart()
        self.assertEqual(digests(primary), expected)

    def test_a_compressed_stream_carries_them(self):
        primary = self.start_primary(BACKLOG // 16, repl_compression="yes")
        replica = self.start_replica(primary, repl_compression="yes")
        expected = write_in_every_way(primary)
        wait_replicated(primary)
        self.assertEqual(digests(replica), expected)

    def test_a_partial_sync_begins_inside_one(self):
        primary = self.start_primary()
        self.start_replica(primary)
        value = os.urandom(SIZE)
        primary.call("SET", "key", value)
        with primary.client() as client:
            position = client.info("replication")
            client.send("PSYNC", position["master_replid"],
                        position["repl_backlog_first_byte_offset"])
            with client.socket.makefile("rb") as stream:
                self.assertRegex(stream.readline(), rb"^\+CONTINUE")
                self.assertIn(stream.read(BACKLOG // 2), value[-2 * BACKLOG:])

    def test_what_waits_for_a_replica_evicts_no_key(self):
        primary = self.start_primary(maxmemory_policy="allkeys-random")
        self.start_replica(primary)
        self.start_silent_replica(primary)
        used = info(primary, "used_memory")
        primary.call("SET", "key", os.urandom(SIZE))
        primary.call("CONFIG", "SET", "maxmemory", used + SIZE * 3 // 2)
        primary.call("SET", "other", "value")
        self.assertGreater(info(primary, "mem_not_counted_for_evict"), SIZE - 2 * BACKLOG)
        self.assertEqual(info(primary, "evicted_keys"), 0)
        primary.call("DEL", "key")
        primary.call("CLIENT", "KILL", "TYPE", "replica")
        self.expect_given_back(primary, used)

    def test_the_records_of_a_running_script_do_not_count_for_maxmemory(self):
        primary = self.start_primary(maxmemory=SIZE, script_memory_limit=4 * SIZE)
        replica = self.start_replica(primary)
        script = "for i = 1, 20 do redis.call('SET', KEYS[1], ARGV[1]) end return 'done'"
        self.assertEqual(primary.call("EVAL", script, 1, "key", os.urandom(2 * MIB)), b"done")
        wait_replicated(primary)
        self.assertEqual(digests(replica), digests(primary))

    def test_it_counts_for_the_output_limit(self):
        primary = self.start_primary(client_output_buffer_limit=("replica", SIZE // 2, 0, 0))
        self.start_replica(primary).stop()
        self.start_silent_replica(primary)
        used = info(primary, "used_memory")
        primary.call("SET", "key", os.urandom(SIZE))
        wait_until(lambda: info(primary, "connected_slaves") == 0)
        primary.call("DEL", "key")
        self.expect_given_back(primary, used)


if __name__ == "__main__":
    eirtest.main()
