"""Unmodified Predis and go-redis, while the first node in their list of Sentinels restarts."""
import tempfile
import unittest

import eirtest
import sentinels
import voters
from clients import sentinel_libraries
from clients.sentinel_libraries import Library
from eirtest import wait_until
from sentinels import port_of


@unittest.skipUnless(sentinel_libraries.UNPACKED, "skipped: EIR_SENTINEL_CLIENTS is not set")
class Libraries(sentinels.TestCase):
    def use_all(self):
        results = {(name, client): library.use(client) for name, library in self.libraries.items()
                   for client in ("new", "lasting")}
        self.assertNotIn("missing", results.values(), results)
        return {user: result for user, result in results.items() if result != "ok"}

    def expect_no_failure(self):
        for _ in range(5):
            self.assertEqual(self.use_all(), {})

    def restart_slowly(self, node):
        node.options["key-load-delay"] = 100000
        node.start(wait=False)
        self.expect_no_failure()
        wait_until(lambda: sentinels.is_loading(node))
        self.expect_no_failure()
        self.assertTrue(sentinels.is_loading(node))
        node.call("CONFIG", "SET", "key-load-delay", 0)
        self.expect_no_failure()
        sentinels.wait_all_shown(self.shard)
        self.expect_no_failure()

    def test_they_find_the_primary_and_miss_no_key(self):
        commands = {"Predis": sentinel_libraries.predis(), "go-redis": sentinel_libraries.go_redis(
            self.enterContext(tempfile.TemporaryDirectory(prefix="eirtest-")))}
        self.shard = self.start_sentinels()
        primary = self.shard.primary()
        first, other = self.shard.replicas_of(primary)
        primary.call("MSET", *(word for number in range(3000) for word in (number, "v")))
        primary.call("SET", "present", 1)
        eirtest.wait_replicated(primary, 2)
        for node in self.shard.nodes:
            eirtest.save(node)
        self.libraries = {}
        for name, command in commands.items():
            self.libraries[name] = Library(command, list(map(port_of, (first, primary, other))))
            self.addCleanup(self.libraries[name].cleanup)
        self.expect_no_failure()

        first.stop()
        self.expect_no_failure()
        self.restart_slowly(first)

        # Make the first node the primary, and kill it. Requests may fail until it is replaced.
        voters.promote(self.shard, first)
        first.call("SAVE")
        eirtest.wait_replicated(first, 2)
        first.kill()
        wait_until(lambda: not self.use_all(), 30, "all have found the successor")
        self.restart_slowly(first)

        # Make all commands synchronous, and check that the libraries still work. This matters for
        # Predis, which reads from any replica that the Sentinel port lists.
        self.shard.primary().call("CONFIG", "SET", "cluster-sync-copies", 2,
                                  "cluster-sync-default", "yes")
        wait_until(lambda: self.shard.primary().call("INCR", "count"))
        for node in self.shard.nodes:
            wait_until(lambda: node.call("CONFIG", "GET", "cluster-sync-default")[1] == b"yes")
        self.expect_no_failure()

        # When no node can name the primary, the library must report a failure, and not a missing
        # key.
        for node in first, primary:
            node.kill()
        wait_until(lambda: sentinels.named_port(other) is None)
        self.assertRegex(self.libraries["go-redis"].use("new"), "^failed: ")


if __name__ == "__main__":
    eirtest.main()
