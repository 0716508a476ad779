"""What `--cluster check` says about replicas that do not have their primary's data."""
import json

import cli
import eirtest
from eirtest import wait_until


def tool(node, *words):
    return cli.eir(*words[:-1], "--cluster", words[-1], node.address, text=True, seconds=60)


class CheckReplicas(eirtest.TestCase):
    def form(self, **options):
        cluster = self.start_cluster(shards=1, form="commands", repl_diskless_sync_delay=0,
                                     **options)
        self.primary, self.replica = cluster.nodes
        self.address = self.replica.address
        wait_until(lambda: tool(self.primary, "check").status == 0)

    def expect_refusal(self):
        self.replica.call("CONFIG", "SET", "primaryauth", "wrong")
        self.primary.call("CLIENT", "KILL", "TYPE", "replica")
        wait_until(lambda: self.replica.call("ROLE")[3] != b"connected")
        result = tool(self.primary, "--json", "check")
        found = json.loads(result.out)
        self.assertEqual((result.status, found["ok"], found["refused_replicas"]),
                         (1, False, [self.address]))
        self.assertRegex(result.err, self.address + " cannot sync.*primaryauth")
        self.assertEqual(tool(self.primary, "info").status, 0)
        self.assertEqual(tool(self.primary, "rebalance").status, 0)
        self.replica.call("CONFIG", "SET", "primaryauth", "")
        wait_until(lambda: tool(self.primary, "check").status == 0)

    def test_a_refused_replica_fails_the_check_and_nothing_else(self):
        self.form()
        self.assertNotIn("WARNING", tool(self.primary, "check").out)
        self.expect_refusal()

    @eirtest.needs_peer
    def test_a_refused_valkey_replica_fails_the_check_and_nothing_else(self):
        self.form(programs=[eirtest.eir_server(), eirtest.peer("valkey-server")])
        self.expect_refusal()

    def test_a_sync_that_waits_or_runs_is_a_warning(self):
        self.form()
        self.primary.call("MSET", "{a}1", 1, "{a}2", 2, "{a}3", 3)
        self.primary.call("CONFIG", "SET", "rdb-key-save-delay", 2_000_000_000)
        self.replica.kill()
        self.replica.start()
        wait_until(lambda: self.primary.client().info()["sync_full"] == "2")
        result = tool(self.primary, "check")
        self.assertEqual(result.status, 0, result.out)
        self.assertRegex(result.out, r"\[WARNING\] Replica %s .* sync" % self.address)


if __name__ == "__main__":
    eirtest.main()
