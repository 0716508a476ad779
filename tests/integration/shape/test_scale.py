"""Tests scaling by CLUSTER SCALE and by raising the configured cluster size: the cluster grows or
shrinks, or reports what it lacks to do so."""
import eirtest
import voters
from eirtest import wait_until
from encrypted import EncryptedCase
from planner import Data, PlannerCase, order, plan, slots_by_node, wait_plan


class Scale(PlannerCase):
    def scale(self, cluster, data, shards, replicas):
        with eirtest.Writer(cluster) as writer:
            order(cluster.nodes[0], "SCALE", "SHARDS", shards)
            self.expect_shape(cluster, shards, replicas)
            writer.wait_progress(10)
        self.assertEqual(writer.lost(cluster), {})
        data.check()
        self.expect_even(cluster, data)

    def test_a_shard_is_added_and_removed_while_clients_write(self):
        cluster = self.form(2, 2)
        data = Data(cluster).write(1000)
        before = slots_by_node(cluster)
        self.assertEqual(plan(cluster.nodes[0])["declared"], 0)
        self.join(cluster, 2)
        self.scale(cluster, data, 3, 1)
        after = slots_by_node(cluster)
        moved = sum(len(slots - after[node]) for node, slots in before.items())
        self.assertLessEqual(moved, 1.05 * eirtest.SLOT_COUNT / 3)
        self.scale(cluster, data, 1, 1)
        wait_plan(cluster.nodes[0], spares=4)
        wait_until(lambda: sum(node.call("DBSIZE") > 0 for node in cluster.nodes) == 2)
        for node in [node for node in cluster.nodes if node.call("DBSIZE") == 0]:
            node.kill()
        data.check()
        self.assertIsNotNone(voters.wait_writer(cluster.running()))

    def test_a_cluster_built_by_hand_says_what_is_missing_and_grows_when_it_comes(self):
        cluster = self.form(3, 1, form="commands", cluster_consensus="yes")
        data = Data(cluster).write(1000)
        order(cluster.nodes[1], "SCALE", "SHARDS", 5)
        wait_plan(cluster.nodes[2], state="waiting", missing_nodes=2, shards=3, declared=1,
                  reason=lambda text: "needs 2 more nodes" in text)
        fields = voters.info(cluster.nodes[2])
        self.assertEqual([fields[name] for name in (
            "eir_shape_state", "eir_shards_wanted", "eir_nodes_missing")], ["waiting", "5", "2"])
        self.join(cluster)
        wait_plan(cluster.nodes[2], state="waiting", missing_nodes=1, shards=4)
        self.scale(cluster, data, 4, 0)
        self.scale(cluster, data, 2, 0)

    def test_raised_options_grow_the_cluster_and_one_stale_file_does_nothing(self):
        cluster = self.form(1, 3)
        data = Data(cluster).write(100)
        self.join(cluster, 2, cluster_shards=2)
        self.assertEqual(plan(cluster.nodes[0])["wanted-shards"], 1)
        self.join(cluster, 1, cluster_shards=2)
        for node in cluster.nodes[:2]:
            node.options["cluster-shards"] = 2
            node.restart()
            cluster.wait_ok()
        self.expect_shape(cluster, 2, 2)
        shares = sorted(map(sorted, slots_by_node(cluster).values()))
        stale = cluster.nodes[2]
        stale.restart()
        wait_until(lambda: voters.is_on(stale))
        self.expect_shape(cluster, 2, 2)
        self.assertEqual(plan(stale)["wanted-shards"], 2)
        self.assertTrue(sorted(map(sorted, slots_by_node(cluster).values())) == shares)
        data.check()


class Functions(PlannerCase):
    def grow_with_a_library(self, **options):
        """Loads a function library, adds a second shard, and checks that both primaries can call
        the function. Returns the logs of all nodes."""
        cluster = self.form(1, 3, **options)
        cluster.primary_of(0).call("FUNCTION", "LOAD", "#!lua name=shop\n"
                                   "redis.register_function('one', function() return 1 end)")
        added, = self.join(cluster)
        order(added, "SCALE", "SHARDS", 2, "REPLICAS", 0)
        self.expect_shape(cluster, 2, 0)
        for node, slots in slots_by_node(cluster).items():
            self.assertEqual(node.call("FCALL", "one", 1, eirtest.key_in_slot(min(slots))), 1)
        return "".join(node.log() for node in cluster.nodes)

    def test_shared_libraries_do_not_come_by_the_move(self):
        logs = self.grow_with_a_library(cluster_share="functions", cluster_secret="sesame")
        self.assertNotIn("the function library", logs)

    def test_libraries_that_are_not_shared_come_by_the_move(self):
        self.assertIn("brought the function library", self.grow_with_a_library())


class Memory(PlannerCase):
    def limit(self, node, room):
        used = int(node.client().info("memory")["used_memory"])
        node.call("CONFIG", "SET", "maxmemory", used + room, "maxmemory-policy", "allkeys-lru")

    def test_nothing_moves_that_would_not_fit_at_the_target_or_its_replica(self):
        cluster = self.form(2, 2, repl_backlog_size="64kb")
        data = Data(cluster).write(4000)
        asked = cluster.nodes[0]
        primaries = cluster.primaries()
        replicas = [node for node in cluster.nodes if node not in primaries]
        for node in replicas:
            self.limit(node, 1_000_000)
        order(asked, "SCALE", "SHARDS", 1)
        for full, other in ((replicas, primaries), (primaries, replicas)):
            for node in full:
                self.limit(node, 1_000_000)
            for node in other:
                node.call("CONFIG", "SET", "maxmemory", 0)
            wait_plan(asked, state="waiting", shards=2, reason=lambda text: "memory" in text)
            data.check()
        for node in primaries:
            node.call("CONFIG", "SET", "maxmemory", 0)
        self.expect_shape(cluster, 1, 1)
        data.check()

    def test_a_limit_that_was_just_lowered_counts(self):
        cluster = self.form(2, 1, repl_backlog_size="64kb", cluster_rebalance="yes")
        data = Data(cluster).write(4000)
        asked = cluster.nodes[0]
        order(asked, "SCALE", "SHARDS", 1)
        self.expect_shape(cluster, 1, 0)
        (primary,) = [node for node in cluster.nodes if node.call("DBSIZE") > 0]
        (spare,) = [node for node in cluster.nodes if node is not primary]
        # Lower the spare node's memory limit just before the drain. The leader still has a recent
        # report of the old limit, since it collects such reports to balance memory. It must
        # nevertheless move no data to the spare.
        self.limit(spare, 100_000)
        order(primary, "DRAIN")
        wait_plan(asked, state="waiting", reason=lambda text: "memory" in text)
        self.assertEqual(spare.call("DBSIZE"), 0)
        data.check()

    def test_a_full_cache_grows_without_eviction(self):
        cluster = self.form(3, 1)
        source = cluster.nodes[0]
        self.limit(source, 8_000_000)
        with source.client() as client:
            # Two thirds of these are for other nodes, and are redirected.
            client.pipeline([("SET", number, "v" * 1000) for number in range(36000)])
            evicted = client.info("stats")["evicted_keys"]
            self.assertNotEqual(evicted, "0")
            self.join(cluster, 1)
            order(source, "SCALE", "SHARDS", 4)
            self.expect_shape(cluster, 4, 0)
            self.assertEqual(client.info("stats")["evicted_keys"], evicted)

    def test_slots_that_outgrow_the_limit_on_their_way_cause_no_eviction(self):
        cluster = self.form(3, 1)
        data = Data(cluster).write(100)
        for node in cluster.nodes:
            self.limit(node, 8_000_000)
            node.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 1)
        order(cluster.nodes[0], "SCALE", "SHARDS", 2)

        def find_job():
            return next(((node, row) for node in cluster.nodes
                         for row in node.call("CLUSTER", "GETSLOTMIGRATIONS")
                         if b"waiting-to-pause" in row), None)
        source, row = wait_until(find_job, 30, "a move has sent its snapshot")
        source.call("CONFIG", "SET", "maxmemory", 0)
        tag = eirtest.key_in_slot(int(row[5].split(b"-")[0]))
        for number in range(9):
            source.call("SETRANGE", "%s%d" % (tag, number), 1_000_000, "x")
        wait_until(lambda: "do not fit into the target's limit" in source.log())
        data.check()
        self.assertEqual([node.client().info("stats")["evicted_keys"] for node in cluster.nodes],
                         ["0"] * 3)


class Secured(PlannerCase, EncryptedCase):
    def test_slots_move_over_tls_by_the_secret_when_the_default_user_may_not_write(self):
        cluster = self.new_cluster(3, 1, cluster_secret="sesame")
        for node in cluster.nodes:
            self.encrypt(node)
        data = Data(self.settle(cluster.start())).write(100)
        for node in cluster.nodes:
            node.call("ACL", "SETUSER", "default", "-@write", "-cluster|syncslots")
        order(cluster.nodes[0], "SCALE", "SHARDS", 2)
        self.expect_shape(cluster, 2, 0)
        data.check()


if __name__ == "__main__":
    eirtest.main()
