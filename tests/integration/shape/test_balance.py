"""Tests cluster-rebalance: it evens out the shards' memory, never moves pinned slots, reports hot
slots, and spreads the primaries over the hosts."""
import eirtest
import voters
from eirtest import wait_until
from planner import Data, PlannerCase, exports, order, plan, slots_by_node, wait_plan


class Balance(PlannerCase):
    def switch_on(self, cluster):
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "cluster-rebalance", "yes")

    def test_a_range_with_ten_times_the_memory_is_shared_out_and_then_nothing_moves(self):
        cluster = self.form(3, 1)
        data = Data(cluster).write(1000)
        asked, heavy = cluster.nodes[0], cluster.primary_of(0)
        wait_plan(asked, state="ok", steps=[])
        # Overwrite existing keys with larger values, so that memory use changes but key counts do
        # not.
        data.write(10000, range(2000))
        order(asked, "PIN", 0, 99, 5000, 5460)
        shown = wait_plan(asked, rebalance=0, pinned="0-99 5000-5460", steps=bool)["steps"][0]
        self.assertEqual((shown["action"], shown["hypothetical"]), ("move-slots", 1))
        slots = {slot for word in shown["slots"].split()
                 for slot in range(int(word.split("-")[0]), int(word.split("-")[-1]) + 1)}
        self.assertEqual(shown["slot-count"], len(slots))
        self.assertAlmostEqual(shown["bytes"] / data.bytes_of(slots), 1.15, delta=0.15)
        self.assertEqual(exports(cluster), 0)

        self.switch_on(cluster)
        wait_plan(asked, 60, rebalance=1, declared=1, state="ok", steps=[])
        self.expect_even(cluster, data)
        self.assertLessEqual({*range(100), *range(5000, 5461)}, slots_by_node(cluster)[heavy])
        moves = exports(cluster)
        data.check()
        self.assertEqual([plan(node)["steps"] for node in cluster.nodes], [[]] * 3)
        self.assertEqual(exports(cluster), moves)

    def test_primaries_that_share_a_host_are_spread_by_a_planned_failover(self):
        cluster = self.new_cluster(2, 2, node_timeout_ms=2000)
        for node, ip in zip(cluster.nodes, ["127.0.0.2", "127.0.0.3"] * 2):
            node.options.update({"bind": ("127.0.0.1", ip), "cluster-announce-ip": ip})
        data = Data(self.settle(cluster.start())).write(100)

        def hosts():
            return sorted(node.options["cluster-announce-ip"] for node in cluster.primaries())
        for node in cluster.nodes[::2]:
            if not voters.is_primary(node):
                order(node, "FAILOVER")
        wait_until(lambda: hosts() == ["127.0.0.2"] * 2, 20, "one host has both primaries")
        with eirtest.Writer(cluster) as writer:
            self.switch_on(cluster)
            wait_until(lambda: hosts() == ["127.0.0.2", "127.0.0.3"], 30, "each host has one")
            writer.wait_progress(10)
        self.assertEqual(writer.lost(cluster), {})
        self.expect_shape(cluster, 2, 1)
        data.check()

    def test_a_slot_that_is_too_large_or_too_busy_is_named(self):
        cluster = self.form(3, 1)
        Data(cluster).write(100)
        asked, large, busy = cluster.nodes[0], 10, 16001
        with cluster.primary_of(large).client() as client:
            client.pipeline([("HSET", eirtest.key_in_slot(large), number, "v" * 2000)
                             for number in range(5000)])
        wait_plan(asked, hot_slots=str(large), notes=lambda notes: str(large) in str(notes))

        cluster.primary_of(busy).call("RPUSH", eirtest.key_in_slot(busy), *range(30000))

        def is_named(text):
            with cluster.primary_of(busy).client() as client:
                client.pipeline([("LPOS", eirtest.key_in_slot(busy), "absent")] * 1000)
            return str(busy) in text.split()
        wait_plan(asked, hot_slots=is_named)


if __name__ == "__main__":
    eirtest.main()
