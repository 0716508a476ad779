"""A server in a container with a memory limit, and without maxmemory."""
import unittest

import eirtest
from eirtest import wait_until
from hosts.environments import contain, may_unshare, peak_memory

LIMIT = 128 << 20
DATA_LIMIT = 80 << 20
VALUE = b"v" * 10000
FULL = "OOM command not allowed when used memory is near the container's memory limit."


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
        self.client.ask("SETRANGE", "last", 1 << 20, "x")  # the request's buffers are free now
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
    unittest.main()
