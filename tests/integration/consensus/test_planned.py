"""Planned changes in consensus mode lose no write: failovers, stops, switching and slot moves."""
import eirtest
import slot_moves
import voters
from eirtest import wait_until


class Planned(voters.VotersCase):
    def expect_nothing_lost(self, cluster, writer):
        self.assertIsNone(writer.failure)
        self.assertEqual(writer.lost(cluster), {})

    def test_each_node_in_turn_becomes_the_primary(self):
        # Test shards of two and of three nodes. With two, the primary is the sole voter, so each
        # failover must also make the new primary the voter.
        for size in 2, 3:
            with self.subTest(size=size):
                cluster = self.form(1, size)
                first = cluster.primary_of(0)
                with eirtest.Writer(cluster) as writer:
                    for node in *cluster.replicas_of(first), first:
                        voters.wait_follows(node, cluster.primary_of(0))
                        voters.promote(cluster, node)
                        writer.wait_progress(50)
                self.expect_nothing_lost(cluster, writer)
                self.assertEqual(cluster.primaries(), [first])

    def test_a_rolling_restart_of_primary_leader_and_replica(self):
        cluster = self.form(1, 3)
        with eirtest.Writer(cluster) as writer:
            for choose in (lambda: cluster.primary_of(0), lambda: voters.leader_of(cluster),
                           lambda: cluster.replicas_of(cluster.primary_of(0))[0]):
                node = choose()
                self.assertEqual(node.stop(), 0)
                writer.wait_progress(50)
                node.start()
                voters.wait_voters(cluster, 3)
        self.expect_nothing_lost(cluster, writer)

    @eirtest.long
    def test_three_nodes_are_scaled_to_one_without_a_pause_between_the_stops(self):
        for role in "primary", "replica":
            with self.subTest(stops=role):
                cluster = self.form(1, 3)
                with eirtest.Writer(cluster) as writer:
                    for _ in range(2):
                        primary = cluster.primary_of(0)
                        replica = wait_until(lambda: cluster.replicas_of(primary))[0]
                        voters.wait_follows(replica, primary)
                        node = primary if role == "primary" else replica
                        self.assertEqual(node.stop(), 0)
                    voters.wait_voters(cluster, 1)
                    writer.wait_progress(50)
                self.expect_nothing_lost(cluster, writer)

    def test_a_cluster_built_by_hand_is_switched_on_and_off_under_load(self):
        cluster = self.new_cluster(3, 2, form="commands").start()
        self.assertFalse(any(map(voters.is_on, cluster.nodes)))
        chosen = cluster.nodes[-1]
        with eirtest.Writer(cluster) as writer:
            chosen.call("CONFIG", "SET", "cluster-consensus", "yes")
            voters.wait_voters(cluster, 5)
            voters.promote(cluster, cluster.replicas_of(cluster.primary_of(0))[0])
            writer.wait_progress(50)
            chosen.call("CONFIG", "SET", "cluster-consensus", "no")
            voters.wait_classic(cluster)
            writer.wait_progress(50)
        self.expect_nothing_lost(cluster, writer)
        old = cluster.primary_of(0)
        replicas = cluster.replicas_of(old)
        eirtest.wait_replicated(old)
        old.kill()
        voters.wait_writer(replicas)

    def test_the_lease_follows_a_new_heartbeat_timeout(self):
        cluster = self.form(1, 3)
        primary = cluster.primary_of(0)
        for value in 3000, 0:  # a cluster-silence-timeout of 0 stands for the node timeout
            for node in cluster.nodes:
                node.call("CONFIG", "SET", "cluster-silence-timeout", value)
            wait_until(lambda: int(voters.info(primary)["eir_lease_left_ms"])
                       > (value or 15000) * 2 // 3)
            self.expect_healed(cluster)

    def test_slots_move_there_and_back_under_load(self):
        cluster = self.form(2, 2)
        first, second = cluster.primary_of(0), cluster.primary_of(16000)
        with slot_moves.Appender(cluster, range(20)) as appender:
            for source, target in (first, second), (second, first), (first, second):
                appender.wait_progress()
                version = int(voters.info(source)["eir_metadata_version"])
                slot_moves.move(source, target, 0, 99)
                self.assertGreater(int(voters.info(source)["eir_metadata_version"]), version)
                cluster.wait_ok()
            appender.wait_progress()
        self.assertLessEqual(appender.errors, {"MOVED"})
        second.kill()
        self.expect_healed(cluster)
        self.assertEqual(appender.audit(), (0, 0))
        self.assertEqual(first.call("CLUSTER", "COUNTKEYSINSLOT", 0), 0)


if __name__ == "__main__":
    eirtest.main()
