"""Tests a Valkey node that tries to join a cluster in consensus mode. An operator's CLUSTER MEET
switches consensus off to admit it; a stray MEET message does not. With `cluster-consensus yes`, the
node is refused in both cases."""
import eirtest
import mixed_stories
import voters
from eirtest import wait_until
from mixed import VALKEY, content, wait_agreed, wait_caught_up


def wait_refused(member):
    wait_until(lambda: "may not join" in member.log(), what="the member refuses the node")


def known_count(node):
    return int(voters.info(node)["cluster_known_nodes"])


@eirtest.needs_peer
class Meet(voters.VotersCase, mixed_stories.InPlace):
    def expect_still_fails_over(self, cluster):
        wait_until(lambda: {known_count(node) for node in cluster.nodes} == {len(cluster.nodes)},
                   what="no member knows the node")
        voters.wait_voters(cluster, 3)
        cluster.primary_of(0).kill()
        self.expect_healed(cluster)

    def test_a_meet_given_to_a_member_switches_off_and_the_node_joins(self):
        cluster, guest = self.form(1, 3), self.start_node(VALKEY)
        primary = cluster.primary_of(0)
        cluster.replicas_of(primary)[0].call("CLUSTER", "MEET", "127.0.0.1", guest.port)
        voters.wait_classic(cluster)
        wait_agreed([*cluster.nodes, guest], 4)
        guest.call("CLUSTER", "REPLICATE", primary.id)
        self.expect_healed(cluster)
        wait_caught_up(primary, guest)
        self.assertEqual(content(guest), content(primary))

    def test_a_stray_meet_does_not_end_the_failover_of_one_shard(self):
        cluster, stray = self.form(1, 3), self.start_node(VALKEY)
        stray.call("CLUSTER", "MEET", "127.0.0.1", cluster.nodes[0].port)
        wait_refused(cluster.nodes[0])
        self.expect_still_fails_over(cluster)

    def test_a_stray_meet_switches_three_open_shards_off(self):
        """An unexpected MEET from a Valkey node must switch a cluster of three shards to classic
        mode. That is right because three shards can fail over in classic mode too, and `--cluster
        add-node` sends such a MEET."""
        cluster, guest = self.form(3, 1), self.start_node(VALKEY)
        guest.call("CLUSTER", "MEET", "127.0.0.1", cluster.nodes[0].port)
        voters.wait_classic(cluster)
        wait_agreed([*cluster.nodes, guest], 4)
        self.expect_healed(cluster)

    def test_yes_refuses_the_node_of_an_operators_meet(self):
        cluster = self.form(1, 3, cluster_consensus="yes")
        guest, member = self.start_node(VALKEY), cluster.nodes[0]
        member.call("CLUSTER", "MEET", "127.0.0.1", guest.port)
        wait_refused(member)
        self.expect_still_fails_over(cluster)

    def test_yes_does_not_count_on_a_downgraded_member(self):
        cluster = self.form(2, 2, cluster_consensus="yes")
        # The node that is downgraded to Valkey may warn of unknown packets. Its peers send it
        # Eir-only packets until its first PONG shows that it runs Valkey.
        self.expected_warnings = ["unknown packet type"]
        older = cluster.replicas_of(cluster.primary_of(16000))[0]
        self.restart_as(older, VALKEY)
        cluster.nodes.remove(older)
        for node in cluster.nodes:
            wait_until(lambda: "no other node that could take over"
                       in str(node.call("CLUSTER", "CONSENSUS")), what="%s says so" % node.name)
        wait_until(lambda: older.id not in str(cluster.nodes[0].call("CLUSTER", "CONSENSUS")),
                   what="it does not vote")
        voters.wait_all_vote(cluster)
        cluster.primary_of(0).kill()
        self.expect_healed(cluster)

    def test_yes_replaces_a_primary_that_returns_downgraded(self):
        cluster = self.form(2, 2, cluster_consensus="yes")
        # Expect a warning from the node that is downgraded to Valkey: its peers keep sending it
        # Eir's own packet types until its first PONG shows that it runs Valkey.
        self.expected_warnings = ["unknown packet type"]
        # A full sync is aborted when the downgraded primary is marked FAIL.
        self.expected_warnings.append("RDB transfer terminated")
        older = cluster.primary_of(16000)
        successor = cluster.replicas_of(older)[0]
        successor.call("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        self.restart_as(older, VALKEY)
        wait_until(lambda: b"master_link_status:up" in successor.call("INFO", "replication"),
                   what="the downgraded primary runs")
        successor.call("CONFIG", "SET", "cluster-replica-no-failover", "no")
        wait_until(lambda: older.call("ROLE")[0] in ("slave", b"slave"),
                   what="its replica has replaced it")


if __name__ == "__main__":
    eirtest.main()
