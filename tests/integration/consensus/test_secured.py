"""Consensus mode on a bus with TLS and the cluster secret."""
import eirtest
import voters
from eirtest import wait_until
from encrypted import EncryptedCase


class Secured(voters.VotersCase, EncryptedCase):
    def test_members_fail_over_and_a_node_with_another_secret_gets_no_vote(self):
        cluster = self.new_cluster(1, 3, cluster_secret="sesame")
        for node in cluster.nodes:
            self.encrypt(node)
        self.settle(cluster.start())
        member = cluster.primary_of(0)
        stranger = self.start_encrypted(cluster_enabled="yes", cluster_secret="barley",
                                        cluster_voter_only="yes")
        stranger.call("CLUSTER", "MEET", "127.0.0.1", member.port)
        wait_until(lambda: "link closed" in member.log())
        self.assertEqual(voters.info(member)["cluster_known_nodes"], "3")
        self.assertTrue(voters.is_on(member))
        self.assertFalse(voters.is_on(stranger))
        member.kill()
        self.expect_healed(cluster)
        member.start()
        self.settle(cluster)


if __name__ == "__main__":
    eirtest.main()
