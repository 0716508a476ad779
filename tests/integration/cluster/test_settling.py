"""Tests that tests/lib/settled.py needs more than `cluster_state:ok` to call a cluster settled. All
other tests rely on that helper."""
import eirtest
import slot_moves
import voters


class Settling(voters.VotersCase):
    def expect_obstacle(self, nodes, reason):
        """Waits until wait_settled gives `reason` as why the cluster has not settled. It may give
        other reasons first."""
        def is_named():
            with self.assertRaises(eirtest.OutOfTime) as caught:
                eirtest.wait_settled(nodes, seconds=0)
            return reason in str(caught.exception)
        eirtest.wait_until(is_named, what=reason)

    def test_a_replica_must_be_in_sync(self):
        cluster = self.form(1, 3)
        primary = cluster.primary_of(0)
        primary.call("ACL", "SETUSER", "default", "-psync", "-sync")
        primary.call("CLIENT", "KILL", "TYPE", "replica")
        self.expect_obstacle(cluster.nodes, "is not in sync")

    def test_no_slots_may_be_on_their_way(self):
        source, target = self.start_cluster(shards=2, replicas=0, form="commands").nodes
        source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 1)
        slot_moves.begin(source, target, 0, 0)
        self.expect_obstacle([source, target], "migrates slots")

    def test_an_absent_member_must_have_failed_and_lost_its_vote(self):
        cluster = self.form(1, 5)
        replica = cluster.replicas_of(cluster.primary_of(0))[0]
        others = [node for node in cluster.nodes if node is not replica]
        self.expect_obstacle(others, replica.id)
        replica.kill()
        cluster.wait_ok()
        self.assertEqual({voters.info(node)["eir_voters"] for node in others}, {"3"})


if __name__ == "__main__":
    eirtest.main()
