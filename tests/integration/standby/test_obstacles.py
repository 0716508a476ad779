"""A standby that could not serve is refused before the active cluster stops its writes."""
import json
import os

import cluster_cli
import eirtest
import sites
import voters
from eirtest import wait_until
from sites import counter, status_of


def used_memory(node):
    with node.client() as client:
        info = client.info("memory")
    return int(info["used_memory"]) - int(info["mem_not_counted_for_evict"])


class Obstacles(sites.TestCase):
    def expect_refusal(self, active, standby, reason, *words):
        self.assertIn(reason, self.standby("switch", standby.nodes[0].address, *words, status=1))
        status = status_of(active.nodes[0])
        self.assertEqual((status["role"], status["generation"]), ("active", "1"))

    def expect_obstacle(self, active, standby, reason):
        wait_until(lambda: reason in status_of(standby.nodes[0])["obstacle"])
        self.expect_refusal(active, standby, reason)

    def start_filled(self):
        a, b = self.start_pair(repl_backlog_size="64kb")
        with a.nodes[0].client() as client:
            client.pipeline([("SET", index, os.urandom(10_000)) for index in range(1000)])
        self.wait_equal(a, b)
        return a, b

    def test_a_little_too_little_memory_is_refused_under_every_policy(self):
        a, b = self.start_filled()
        limit = used_memory(b.nodes[0]) * 85 // 100
        for policy in "noeviction", "volatile-lru", "allkeys-lru":
            b.nodes[0].call("CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", policy)
            self.expect_refusal(a, b, "more data than its maxmemory")
            self.assertIn("Raise maxmemory", self.standby("promote", b, status=1))
        self.assertIn("evicts keys", self.standby("promote", b, "--cluster-yes"))

    def test_status_warns_of_a_replica_that_would_evict_after_a_failover(self):
        _, b = self.start_filled()
        b.nodes[1].call("CONFIG", "SET", "maxmemory", "5mb")
        self.assertRegex(self.standby("status", b), "Replica %s .* has more data" % b.nodes[1].id)
        report = json.loads(self.standby("status", b, "--json").splitlines()[0])
        self.assertEqual(report["standby"]["replicas_above_maxmemory"], 1)

    def test_a_full_cache_switches_to_one_of_the_same_size(self):
        a, b = self.start_filled()
        # A script that only the standby has cached keeps it above the limit.
        b.nodes[0].call("SCRIPT", "LOAD", "return 1 --" + "x" * 500_000)
        for node in a.nodes + b.nodes:
            node.call("CONFIG", "SET", "maxmemory", "8mb", "maxmemory-policy", "allkeys-lru")
        wait_until(lambda: counter(a.nodes[0], "evicted_keys"))
        self.wait_equal(a, b)
        self.assertGreater(used_memory(b.nodes[0]), 8 << 20)
        self.switch_to(b)

    def test_whatever_would_refuse_writes_is_an_obstacle(self):
        a, b = self.start_pair(save=["3600 1000000"])
        primary = b.nodes[0]
        primary.call("CONFIG", "SET", "min-replicas-to-write", 2)
        self.expect_obstacle(a, b, "min-replicas-to-write")
        primary.call("CONFIG", "SET", "min-replicas-to-write", 0)

        wait_until(lambda: primary.call("SAVE"))
        dump = os.path.join(primary.folder, "dump.rdb")
        os.remove(dump)
        os.mkdir(dump)  # nothing can be renamed over it
        primary.call("BGSAVE", "SCHEDULE")
        self.expect_obstacle(a, b, "cannot write to its disk")
        os.rmdir(dump)

        wait_until(lambda: a.nodes[0].call("LOADBACKUP", "CLOSE", 7, b"\xff" * 2048) == 0)
        self.expect_obstacle(a, b, "a restore has not finished")
        self.assertIn("a restore has not finished", self.standby("status", a, status=1))

    def test_promote_names_an_unfinished_restore_although_the_link_is_down(self):
        a, b = self.start_pair()
        wait_until(lambda: a.nodes[0].call("LOADBACKUP", "CLOSE", 7, b"\xff" * 2048) == 0)
        self.expect_obstacle(a, b, "a restore has not finished")
        for node in a.nodes:
            node.kill()
        wait_until(lambda: status_of(b.nodes[0])["state"] == "down")
        self.assertIn("a restore has not finished", self.standby("promote", b, status=1))
        self.assertIn("a restore has not finished", self.standby("promote", b, "--cluster-yes"))

    @eirtest.long
    def test_a_restore_that_begins_after_the_checks_cancels_the_switch(self):
        a, b = self.start_pair()
        wait_until(lambda: a.nodes[0].call("LOADBACKUP", "CLOSE", 7, b"\xff" * 2048) == 0)
        a.nodes[0].call("CLUSTER", "STANDBY", "YIELD", status_of(a.nodes[0])["pair"], 1)
        wait_until(lambda: status_of(a.nodes[0])["generation"] == "2")
        self.assertEqual((sites.roles_of(b), status_of(a.nodes[0])["role"]),
                         ({"standby"}, "active"))

    def test_a_replica_that_would_hold_up_the_switch_is_an_obstacle(self):
        a, b = self.start_pair(replicas=2, node_timeout_ms=60000, cluster_silence_timeout=0)
        b.wait_ok()
        b.link.targets = [b.nodes[0].port]
        with voters.stopped(b.nodes[1]):
            self.expect_refusal(a, b, "has a node that does not answer", "-t", 2)
        b.nodes[1].call("CONFIG", "SET", "primaryuser", "nobody", "primaryauth", "wrong")
        b.nodes[1].call("CLIENT", "KILL", "TYPE", "master")
        self.expect_obstacle(a, b, "a replica has not synced")

    def test_two_standbys_say_how_to_get_a_writer(self):
        a, b = self.start_two()
        for site, other in (a, b), (b, a):
            site.nodes[0].call("CLUSTER", "STANDBY", "PAIR", "1" * 40, "STANDBY", "127.0.0.1",
                               other.link.port)
        wait_until(lambda: "a standby too" in status_of(b.nodes[0])["obstacle"])

        # The yield of a site that was active makes `a` take its mark, and then cancel the switch.
        def raises_generation():
            a.nodes[0].call("REPLCONF", "eir-standby", "yielding:1:%s:1:1:1:b" % ("1" * 40))
            return status_of(a.nodes[0])["generation"] == "2"
        wait_until(raises_generation)
        for site, advice in (a, "promote this one"), (b, "promote that one"):
            wait_until(lambda: advice in status_of(site.nodes[0])["obstacle"])
        self.standby("promote", a, "--cluster-yes")
        self.wait_streaming(b)


class Age(sites.TestCase):
    def test_a_slow_handshake_is_not_taken_for_a_difference_of_the_clocks(self):
        a, b = self.start_pair()
        resumed = counter(a.nodes[0], "sync_partial_ok")
        a.link.delay = 0.8
        a.link.cut()
        wait_until(lambda: counter(a.nodes[0], "sync_partial_ok") > resumed)
        a.link.delay = 0
        a.nodes[0].call("SET", "key", "value")
        self.wait_equal(a, b)
        # A wrong difference would make every age 0, since the heartbeats would be from the future.
        self.wait_streaming(b)
        wait_until(lambda: 100 < int(status_of(b.nodes[0])["age_ms"]) < 1000)

    @eirtest.long
    def test_a_shard_that_got_empty_slots_from_a_recovery_has_no_age(self):
        a, b = self.start_pair(shards=3, replicas=0, node_timeout_ms=2000)
        entry, lost = b.primary_of(0), b.primary_of(16383)
        for node in *a.nodes, lost:
            node.kill()
        cluster_cli.eir("recover", entry.address, "--cluster-yes", "--cluster-stopped",
                        lost.address)
        self.assertIn("empty slots", self.standby("promote", entry.address, status=1))


if __name__ == "__main__":
    eirtest.main()
