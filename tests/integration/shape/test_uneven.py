"""Tests the planner on uneven data, machines and traffic. With QUIET_S=660 the last test also sees
that nothing moves when the slots' ten minutes of rest have ended."""
import concurrent.futures
import os
import random
import threading
import time

import eirtest
import voters
from eirtest import wait_until
from planner import Data, PlannerCase, exports, order, plan, slots_by_node, wait_plan

MIB = 2**20


def used(node):
    return int(node.client().info("memory")["used_memory"])


def count_keys(cluster):
    """Without those that forming the cluster has written."""
    return sum(node.call("DBSIZE") for node in cluster.nodes) - len(voters.KEYS)


def documents(count, word_count):
    """Of the tenant "ten". No word repeats, so the index is several times as large as they are."""
    chance = random.Random(1)
    return [("HSET", "d:{ten}%d" % i, "t",
             " ".join("w%x" % chance.getrandbits(24) for _ in range(word_count)))
            for i in range(count)]


class Memory(PlannerCase):
    def test_a_small_shard_gets_less_and_one_that_would_not_fit_stays(self):
        cluster = self.form(3, 1)
        data, asked = Data(cluster).write(8000), cluster.nodes[0]
        for node, limit in zip(cluster.nodes, (20, 40, 40)):
            node.call("CONFIG", "SET", "maxmemory", limit * MIB, "cluster-rebalance", "yes")
        wait_until(lambda: len(slots_by_node(cluster)[asked]) < 3500, 30, "slots leave")
        wait_plan(asked, state="ok", steps=[])
        moves = exports(cluster)
        order(asked, "SCALE", "SHARDS", 1)
        wait_plan(asked, state="waiting", reason=lambda reason: "would not fit" in reason)
        self.assertEqual(exports(cluster), moves)
        order(asked, "SCALE", "SHARDS", 2)
        self.expect_shape(cluster, 2, 0)
        data.check()

    def test_a_shrink_leaves_room_for_the_backlog_that_its_moves_will_fill(self):
        cluster = self.form(2, 2, repl_backlog_size=16384)
        data, asked = Data(cluster).write(4000), cluster.nodes[0]
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "maxmemory", 30 * MIB, "repl-backlog-size", 12 * MIB)
        order(asked, "SCALE", "SHARDS", 1)
        wait_plan(asked, state="waiting", reason=lambda reason: "would not fit" in reason)
        self.assertEqual(exports(cluster), 0)
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "repl-backlog-size", MIB)
        self.expect_shape(cluster, 1, 1)
        data.check()

    def test_a_new_shard_is_not_taken_for_larger_because_it_has_no_backlog_yet(self):
        cluster = self.form(1, 2, maxmemory=16 * MIB)
        data = Data(cluster).write(1000)
        self.join(cluster, 2)
        order(cluster.primary_of(0), "SCALE", "SHARDS", 2)
        self.expect_shape(cluster, 2, 1)
        self.assertGreater(min(map(len, slots_by_node(cluster).values())), 6000)
        data.check()

    def test_the_slot_of_a_large_tenant_gets_room_and_is_named(self):
        cluster = self.form(3, 1, maxmemory=40 * MIB)
        data, asked = Data(cluster).write(3000), cluster.nodes[0]
        tenant = cluster.primary_of(asked.call("CLUSTER", "KEYSLOT", "acme"))
        tenant.client().pipeline([("SET", "{acme}:%d" % i, "v" * 9000) for i in range(2400)])
        wait_plan(asked, notes=lambda notes: 'for "acme"' in str(notes))
        order(asked, "SCALE", "SHARDS", 2)
        self.expect_shape(cluster, 2, 0)
        self.assertLess(max(map(used, cluster.primaries())), 32 * MIB)
        self.assertEqual(count_keys(cluster), 2400 + len(data.values))
        data.check()

    def test_two_tenants_change_places_through_the_shard_that_leaves(self):
        cluster = self.form(3, 1)
        asked = cluster.nodes[0]
        for slot, size in ((10, 15), (20, 10), (6000, 15), (6010, 10), (12000, 10)):
            cluster.primary_of(slot).client().pipeline(
                [("SET", eirtest.key_in_slot(slot, i), "v" * 4000)
                 for i in range(size * 256)])
        base = used(cluster.primary_of(12000)) - 10 * MIB
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "maxmemory", (base + 33 * MIB) * 10 // 9)
        order(asked, "SCALE", "SHARDS", 2)
        self.expect_shape(cluster, 2, 0)
        self.assertIs(cluster.primary_of(10), cluster.primary_of(6000))
        self.assertEqual(count_keys(cluster), 60 * 256)

    def test_only_a_user_who_may_read_all_keys_learns_whose_slot_is_hot(self):
        cluster = self.form(2, 1)
        asked = cluster.nodes[0]
        cluster.primary_of(asked.call("CLUSTER", "KEYSLOT", "bob")).call(
            "SET", "{bob}", "v" * 4 * MIB)
        wait_plan(asked, notes=lambda notes: 'for "bob"' in str(notes))
        for rules, may_see in (("", False), ("~app:*", False), ("%W~*", False),
                               ("~* db=1", False), ("%R~*", True)):
            asked.call("ACL", "SETUSER", "ops", "reset", "on", ">p", "+cluster", *rules.split())
            with self.subTest(rules), asked.client() as client:
                client.call("AUTH", "ops", "p")
                reply = str(client.call("CLUSTER", "PLAN"))
                self.assertIn("is hot", reply)
                self.assertEqual("bob" in reply, may_see)

    def test_an_index_counts_for_the_slots_that_fill_it(self):
        """The tenant has few of the keys' bytes and of the documents, but most of the index."""
        cluster = self.form(2, 1)
        slot = cluster.nodes[0].call("CLUSTER", "KEYSLOT", "ten")
        owner = cluster.primary_of(slot)
        other, = (node for node in cluster.nodes if node is not owner)
        neighbour = eirtest.key_in_slot(min(slots_by_node(cluster)[owner] - {slot}))
        owner.call("FT.CREATE", "ix", "PREFIX", 1, "d:", "SCHEMA", "t", "TEXT")
        owner.client().pipeline(
            documents(2000, 100)
            + [("HSET", "d:%s%d" % (neighbour, i), "t", "word") for i in range(6000)]
            + [("SET", neighbour, "v" * 8 * MIB)])
        self.assertEqual(owner.call("FT.SEARCH", "ix", "*", "LIMIT", 0, 0), [8000])
        wait_plan(other, notes=lambda notes: 'for "ten"' in str(notes))
        other.call("CONFIG", "SET", "maxmemory", used(other) + 15 * MIB,
                   "maxmemory-policy", "allkeys-lru")
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "cluster-rebalance", "yes")
        owner.call("CONFIG", "SET", "maxmemory", used(owner) + 4 * MIB)
        wait_until(lambda: other.call("DBSIZE") > 6000, 30, "a slot moves")
        wait_plan(other, state="ok", steps=[])
        self.assertIn(slot, slots_by_node(cluster)[owner])
        self.assertEqual(count_keys(cluster), 8001)

    def test_a_shard_that_is_still_indexing_a_new_slot_is_not_taken_for_empty(self):
        cluster = self.form(3, 1, maxmemory=110 * MIB)
        data, asked = Data(cluster).write(25000), cluster.nodes[0]
        owner = cluster.primary_of(asked.call("CLUSTER", "KEYSLOT", "ten"))
        owner.call("FT.CREATE", "ix", "PREFIX", 1, "d:", "SCHEMA", "t", "TEXT")
        owner.client().pipeline(documents(20000, 30))
        self.assertEqual(owner.call("FT.SEARCH", "ix", "*", "LIMIT", 0, 0), [20000])
        order(asked, "DRAIN", owner.call("CLUSTER", "MYID"))
        order(asked, "SCALE", "SHARDS", 2)
        self.expect_shape(cluster, 2, 0, seconds=60)
        self.assertEqual(owner.call("FT.SEARCH", "ix", "*", "LIMIT", 0, 0), [20000])
        self.assertLess(max(map(used, cluster.primaries())), 100 * MIB)
        data.check()


@eirtest.long
class Traffic(PlannerCase):
    def ask_by_zipf(self, cluster, keys, is_over):
        client = eirtest.ClusterClient([node.port for node in cluster.nodes], timeout=5.0)
        chance, weights = random.Random(1), [1 / rank for rank in range(2, len(keys) + 2)]
        while not is_over.is_set():
            client.call("LPOS", chance.choices(keys, weights)[0], "absent", seconds=30)

    def is_even(self, cluster, slots):
        shares = [sum(1 / rank for rank, slot in enumerate(slots, 2) if slot in owned)
                  for owned in slots_by_node(cluster).values()]
        return max(shares) < 1.5 * sum(shares) / len(shares)

    @eirtest.quiet
    def test_zipf_traffic_is_evened_out_under_writes_and_then_nothing_moves(self):
        cluster = self.form(3, 1, cluster_rebalance="yes")
        data, slots = Data(cluster).write(20000), range(1, 4000, 80)
        keys = [eirtest.key_in_slot(slot) for slot in slots]
        cluster.primary_of(0).client().pipeline([("RPUSH", key, *range(30000)) for key in keys])
        is_over = threading.Event()
        with eirtest.Writer(cluster) as writer, concurrent.futures.ThreadPoolExecutor() as pool:
            readers = [pool.submit(self.ask_by_zipf, cluster, keys, is_over) for _ in range(3)]
            try:
                wait_until(lambda: self.is_even(cluster, slots), 150, "the traffic is even")
                # The planner looks again after each half minute.
                self.wait_for_rest(cluster, 50, may_move=True)
                self.wait_for_rest(cluster, int(os.environ.get("QUIET_S", 0)), may_move=False)
            finally:
                is_over.set()
            for reader in readers:
                reader.result()
        self.assertTrue(self.is_even(cluster, slots))
        self.assertEqual(writer.lost(cluster), {})
        data.check()

    def wait_for_rest(self, cluster, quiet_s, may_move):
        moves, began = exports(cluster), time.monotonic()
        since = began
        while time.monotonic() < since + quiet_s:
            time.sleep(1)
            if exports(cluster) != moves:
                self.assertTrue(may_move and since < began + 3 * quiet_s, plan(cluster.nodes[0]))
                moves, since = exports(cluster), time.monotonic()


if __name__ == "__main__":
    eirtest.main()
