"""Tests which nodes become voters, and thus which nodes can keep serving when the others fail."""
import eirtest
import voters
from eirtest import wait_until

PREFERENCE = "cluster-voter-preference"


def voters_of(cluster):
    reply = cluster.running()[0].call("CLUSTER", "CONSENSUS")
    ports = {voter[voter.index(b"port") + 1] for voter in reply[reply.index(b"voters") + 1]}
    return {node for node in cluster.nodes if node.port in ports}


class Floor(voters.VotersCase):
    def test_a_replica_that_was_away_for_long_helps_to_replace_the_primary(self):
        cluster = self.form(1, 3, cluster_silence_timeout=1000)
        primary = cluster.primary_of(0)
        away, current = cluster.replicas_of(primary)
        away.stop()
        # Keep the replica down for long enough that it could have been replaced as a voter. The
        # primary's warning about the absent voter comes after six seconds, which is ample.
        wait_until(lambda: "does not survive the loss of another voter" in primary.log(), 20)
        primary.kill()
        away.start()
        self.assertIs(voters.wait_writer([away, current]), current)
        self.expect_healed(cluster)

    def test_shards_that_were_stopped_in_turn_have_a_quorum_without_the_last_node(self):
        cluster = self.form(3, 2)
        order = sorted(cluster.nodes, key=voters.is_primary, reverse=True)
        for node in order:
            self.assertEqual(node.stop(), 0)
        for node in order[:-1]:
            node.start()
        wait_until(lambda: order[0].client().ask("CONFIG", "SET", PREFERENCE, "replicas") == "OK",
                   20, "a change is committed")

    def test_a_crashed_replica_is_no_copy_long_before_it_is_marked_as_failed(self):
        cluster = self.form(3, 2, cluster_node_timeout=15000)
        voters.wait_voters(cluster, 5)
        wait_until(lambda: all("survives the loss" in str(node.call("CLUSTER", "CONSENSUS"))
                               for node in cluster.nodes), 20)
        dead, = set(cluster.nodes) - voters_of(cluster)
        self.assertFalse(voters.is_primary(dead))
        dead.kill()
        for node in cluster.running():
            wait_until(lambda node=node: "node-down" in str(node.call("CLUSTER", "HEALTH")), 20)
            self.assertIn("no other node that could take", str(node.call("CLUSTER", "CONSENSUS")))

    def test_a_dead_voter_of_three_can_be_forgotten(self):
        cluster = self.form(1, 3)
        primary = cluster.primary_of(0)
        dead = cluster.replicas_of(primary)[0]
        name = dead.id
        dead.kill()
        wait_until(lambda: primary.call("CLUSTER", "FORGET", name) == "OK")
        wait_until(lambda: voters_of(cluster) == {primary})


class Preference(voters.VotersCase):
    def test_three_primaries_outlive_their_replicas(self):
        cluster = self.form(3, 2, cluster_silence_timeout=1000)
        primaries = set(cluster.primaries())
        replicas = set(cluster.nodes) - primaries
        with voters.stopped(*replicas):
            for node in replicas:
                node.kill()
        wait_until(lambda: voters_of(cluster) == primaries, 20)
        self.expect_healed(cluster)

    def test_it_is_one_value_for_the_cluster_whatever_a_file_says_later(self):
        cluster = self.form(2, 2, cluster_voter_preference="replicas")
        self.assertEqual(len(voters_of(cluster) & set(cluster.primaries())), 1)
        cluster.nodes[0].call("CONFIG", "SET", PREFERENCE, "primaries")
        cluster.nodes[1].stop()
        cluster.nodes[1].start()
        for node in cluster.nodes:
            wait_until(lambda: node.call("CONFIG", "GET", PREFERENCE)[1] == b"primaries")


if __name__ == "__main__":
    eirtest.main()
