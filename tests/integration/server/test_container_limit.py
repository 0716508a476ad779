"""A server in a container with a memory limit, and without maxmemory."""
import os
import unittest

import eirtest
from eirtest import wait_until
from hosts.environments import contain, may_unshare, peak_memory

LIMIT = 128 << 20
DATA_LIMIT = 80 << 20
VALUE = b"v" * 10000
FULL = "OOM command not allowed when used memory is near the container's memory limit."
LONG_REPLY = "OOM the reply does not fit within the container's memory limit."


def fill(client, request=lambda i: ["SET", i, VALUE]):
    """Writes until one is refused. Returns how many were taken, and the error."""
    taken = 0
    while taken < 2_000_000:
        replies = client.pipeline([request(i) for i in range(taken, taken + 100)])
        errors = [reply for reply in replies if isinstance(reply, eirtest.ReplyError)]
        taken += len(replies) - len(errors)
        if errors:
            return taken, str(errors[0])
    raise AssertionError("no write is refused")


@unittest.skipUnless(may_unshare(), "skipped: no namespaces can be made here")
class Limit(eirtest.TestCase):
    def begin(self, **options):
        self.server = contain(self.new_server(**options), LIMIT).start()
        self.client = self.server.client()
        self.addCleanup(self.client.close)

    def expect_within_limit(self):
        if self.client.info("memory")["mem_allocator"] != "libc":  # not under a sanitizer
            self.assertLess(peak_memory(self.server), LIMIT)

    def test_writes_are_refused_and_nothing_is_evicted(self):
        self.begin(maxmemory_policy="allkeys-lru")
        taken, error = fill(self.client)
        self.assertEqual(error, FULL)
        self.assertEqual(self.client.call("DBSIZE"), taken)
        self.assertEqual(self.client.info("stats")["evicted_keys"], "0")
        self.assertEqual(self.client.call("CONFIG", "GET", "maxmemory"), [b"maxmemory", b"0"])
        self.assertEqual(self.client.info("memory")["eir_memory_limit"], str(DATA_LIMIT))
        self.expect_within_limit()
        wait_until(lambda: "Near the container's memory limit" in self.server.log())

    def test_a_full_server_reads_and_deletes_and_then_writes_again(self):
        self.begin()
        fill(self.client)
        self.client.ask("SETRANGE", "last", 1000000, "x")  # the request's buffers are free now
        self.assertEqual(self.client.call("GET", 0), VALUE)
        self.assertIn(FULL, str(self.client.ask("EVAL", "return redis.call('SET', 'a', 1)", 0)))
        self.assertEqual(self.client.call("DEL", *range(1000)), 1000)
        wait_until(lambda: self.client.ask("SET", "a", VALUE) == "OK")

    def test_maxmemory_takes_the_place_of_the_limit(self):
        self.begin(maxmemory_policy="allkeys-lru")
        fill(self.client)
        self.client.call("CONFIG", "SET", "maxmemory", "40mb")
        self.assertEqual(self.client.info("memory")["eir_memory_limit"], str(40 << 20))
        self.assertEqual(self.client.call("SET", "a", VALUE), "OK")
        self.assertNotEqual(self.client.info("stats")["evicted_keys"], "0")

    def test_a_script_that_keeps_writing_is_ended(self):
        self.begin()
        script = "for i = 1, 1e9 do redis.call('SET', i, ARGV[1]) end"
        self.assertRegex(str(self.client.ask("EVAL", script, 0, VALUE)), "^OOM .*container's")
        self.expect_within_limit()

    def test_holes_between_the_keys_count(self):
        """Every page keeps a small key, and large values cannot use the space between them."""
        self.begin()
        taken, _ = fill(self.client, lambda i: ["SET", i, VALUE[:500]])
        self.client.pipeline([["DEL", i] for i in range(taken) if i % 6])
        self.assertEqual(fill(self.client, lambda i: ["SET", "large%d" % i, VALUE])[1], FULL)
        self.expect_within_limit()

    def delete_most(self, count):
        """Leaves a key in most pages, so that little goes back to the system."""
        replies = self.client.pipeline([["DEL", i] for i in range(count) if i % 4])
        self.assertEqual(set(replies), {1})

    def fill_with_noise(self):
        noise = os.urandom(1000)
        return fill(self.client, lambda i: ["SET", i, noise])[0]

    def test_deletions_do_not_outrun_a_save(self):
        self.begin()
        taken = self.fill_with_noise()
        self.client.call("BGSAVE")
        self.delete_most(taken)
        self.assertEqual(self.client.call("SET", "a", VALUE), "OK")
        wait_until(lambda: "Background saving terminated with success" in self.server.log())
        self.expect_within_limit()
        self.server.kill()
        with self.server.start().client() as client:
            self.assertEqual(client.call("DBSIZE"), taken)

    def test_deletions_neither_outrun_a_full_sync_nor_wait_for_its_replica(self):
        self.begin(repl_diskless_sync_delay=0)
        taken = self.fill_with_noise()
        with self.server.client() as replica:
            replica.send("SYNC")
            wait_until(lambda: "state=wait_bgsave" in self.client.info("replication").get(
                "slave0", "") and self.client.info("stats")["sync_full"] == "1")
            self.delete_most(taken)
            self.assertEqual(self.client.info("replication")["connected_slaves"], "1")
        self.expect_within_limit()

    def test_a_write_that_would_not_fit_is_refused_beforehand(self):
        self.begin()
        self.client.call("SETRANGE", "long", 45 << 20, "x")
        for request in (["SETRANGE", "new", LIMIT, "x"], ["SETRANGE", "long", LIMIT, "x"],
                        ["SETBIT", "new", 8 * LIMIT, 1], ["COPY", "long", "new"],
                        ["BITFIELD", "new", "SET", "u8", 8 * LIMIT, 1],
                        ["BITOP", "NOT", "new", "long"]):
            self.assertEqual(str(self.client.ask(*request)), FULL, request)
        self.assertEqual(self.client.call("KEYS", "*"), [b"long"])
        self.assertEqual(self.client.call("APPEND", "long", "x"), (45 << 20) + 2)
        self.expect_within_limit()

    def test_a_collection_is_not_copied_beyond_the_limit(self):
        self.begin()
        self.client.pipeline([["RPUSH", "list", VALUE]] * 5000)
        self.assertEqual(str(self.client.ask("COPY", "list", "new")), FULL)

    def test_a_value_may_take_the_room_of_the_one_that_it_replaces(self):
        self.begin()
        self.client.call("SETRANGE", "a", 30 << 20, "x")
        self.client.call("COPY", "a", "b")
        self.assertEqual(self.client.call("COPY", "a", "b", "REPLACE"), 1)
        self.expect_within_limit()

    def test_a_string_that_a_reply_holds_is_not_copied_beyond_the_limit(self):
        self.begin()
        self.client.call("SETRANGE", "long", 70 << 20, "x")
        with self.server.client() as reader:
            reader.send("GET", "long")
            wait_until(lambda: "cmdstat_get" in self.client.info("commandstats"))
            self.assertEqual(str(self.client.ask("APPEND", "long", "x")), FULL)
        wait_until(lambda: self.client.ask("APPEND", "long", "x") == (70 << 20) + 2)
        self.expect_within_limit()

    def test_a_long_value_does_not_fit_into_holes(self):
        self.begin()
        self.delete_most(self.fill_with_noise())
        self.client.ask("SETRANGE", "long", 55 << 20, "x")
        self.expect_within_limit()

    def test_a_replica_and_an_aof_apply_a_write_that_would_be_refused(self):
        primary = self.start_server(repl_diskless_sync_delay=0)
        self.begin(replicaof=("127.0.0.1", primary.port), appendonly="yes")
        eirtest.wait_replicated(primary)
        primary.call("SETRANGE", "long", DATA_LIMIT, "x")
        wait_until(lambda: self.client.call("STRLEN", "long") == DATA_LIMIT + 1)
        self.client.call("REPLICAOF", "NO", "ONE")
        self.client.call("DEBUG", "LOADAOF")
        self.assertEqual(self.client.call("STRLEN", "long"), DATA_LIMIT + 1)

    def test_a_reply_that_would_not_fit_is_an_error(self):
        self.begin()
        self.client.call("SET", "a", VALUE)
        self.client.call("HSET", "h", "a", VALUE)
        for request in (["MGET"], ["HMGET", "h"]):
            self.assertEqual(str(self.client.ask(*request, *["a"] * 20000)), LONG_REPLY)
            wait_until(lambda: self.client.ask(*request, *["a"] * 500) == [VALUE] * 500)
        wait_until(lambda: self.client.ask("SET", "a", VALUE) == "OK")
        fill(self.client, lambda i: ["SET", "%01000d" % i, 1])
        self.assertEqual(str(self.client.ask("KEYS", "*")), LONG_REPLY)
        self.expect_within_limit()

    def test_a_backfill_pauses(self):
        self.begin()
        fill(self.client,
             lambda i: ["HSET", i, "t", " ".join("w%dx%d" % (i, k) for k in range(99))])
        self.client.call("DEL", *range(3000))
        wait_until(lambda: self.client.ask("FT.CREATE", "i", "SCHEMA", "t", "TEXT") == "OK")
        wait_until(lambda: "indexes has paused, since the container's" in self.server.log(), 60)
        self.expect_within_limit()

    def test_a_full_replica_applies_its_stream(self):
        primary = self.start_server(repl_diskless_sync_delay=0)
        self.begin(replicaof=("127.0.0.1", primary.port), replica_ignore_maxmemory="no",
                   maxmemory_policy="allkeys-lru")
        eirtest.wait_replicated(primary)
        with primary.client() as client:
            for first in range(0, 9000, 100):
                client.pipeline([["SET", i, VALUE] for i in range(first, first + 100)])
        eirtest.wait_replicated(primary)
        self.assertGreater(int(self.client.info("memory")["used_memory"]), DATA_LIMIT)
        self.assertEqual(self.client.call("DBSIZE"), 9000)

    def test_a_snapshot_that_is_too_large_is_named_before_it_is_loaded(self):
        self.begin()
        fill(self.client)
        self.client.call("SAVE")
        self.server.kill()
        self.assertNotIn("The snapshot's writer", self.server.start().log())
        self.server.kill()
        self.assertRegex(contain(self.server, 64 << 20).start().log(),
                         "(?s)The snapshot's writer used .* limit is 64.00M.*Done loading")


if __name__ == "__main__":
    eirtest.main()
