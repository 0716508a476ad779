"""Failover in consensus mode, in cluster layouts where classic mode cannot fail over."""
import eirtest
import outages
import voters
from eirtest import wait_until


class Crash(voters.VotersCase):
    def kill_and_return(self, cluster, victim):
        victim.kill()
        self.expect_healed(cluster)
        victim.start()
        self.settle(cluster)

    def test_one_shard_of_three_replaces_its_primary_whether_it_leads_or_not(self):
        cluster = self.form(1, 3)
        for leads in False, True:
            if (voters.leader_of(cluster) is cluster.primary_of(0)) != leads:
                voters.promote(cluster, voters.leader_of(cluster) if leads
                               else cluster.replicas_of(cluster.primary_of(0))[0])
                self.settle(cluster)
            old = cluster.primary_of(0)
            self.assertEqual(voters.leader_of(cluster) is old, leads)
            self.assertEqual(voters.info(old)["eir_write_guarantee"], "lease")
            self.kill_and_return(cluster, old)
            self.assertIn(old, cluster.replicas_of(cluster.primary_of(0)))

    def test_two_shards_of_two_survive_the_loss_of_each_primary_and_of_the_leader(self):
        cluster = self.form(2, 2)
        for slot in 0, 16000:
            old = cluster.primary_of(slot)
            self.kill_and_return(cluster, old)
            self.assertIsNot(cluster.primary_of(slot), old)
        term = int(voters.info(cluster.nodes[0])["eir_consensus_term"])
        self.kill_and_return(cluster, voters.leader_of(cluster))
        wait_until(lambda: int(voters.info(cluster.nodes[0])["eir_consensus_term"]) > term)

    def test_preferred_replicas_survive_the_loss_of_all_primaries_at_once(self):
        cluster = self.form(3, 2, cluster_voter_preference="replicas")
        old = cluster.primaries()
        for node in old:
            node.process.kill()
        for node in old:
            node.kill()
        self.expect_healed(cluster)
        for node in old:
            node.start()
        self.settle(cluster)
        self.assertEqual(set(cluster.primaries()), set(cluster.nodes) - set(old))


class Silence(voters.VotersCase):
    def replace_stopped_primary(self, cluster):
        # Raise the node timeout, so that only the heartbeat timeout can cause the failover.
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "cluster-node-timeout", 600000)
        old = cluster.primary_of(0)
        replicas = cluster.replicas_of(old)
        wait_until(lambda: outages.has_short_lease(old), what="the voters know of a successor")
        with old.client() as client:
            with voters.stopped(old):
                new = voters.wait_writer(replicas)
                client.send("SET", voters.KEY, "stale")
            try:
                self.assertIsInstance(client.read(), eirtest.ReplyError)
            except ConnectionError:
                pass  # a replaced primary may close the connection instead of sending an error
        voters.wait_follows(old, new)
        self.assertEqual(new.call("GET", voters.KEY), b"accepted")
        self.expect_healed(cluster)

    def test_one_shard_of_three_replaces_a_stopped_primary(self):
        self.replace_stopped_primary(self.form(1, 3))

    def test_two_shards_of_two_replace_a_stopped_primary(self):
        self.replace_stopped_primary(self.form(2, 2))


class Witness(voters.VotersCase):
    def test_it_gives_two_nodes_a_failover_and_holds_no_data(self):
        cluster = self.form(1, 2)
        witness = self.start_server(cluster_voter_only="yes", **cluster.options)
        cluster.nodes.append(witness)
        self.settle(cluster)
        old = cluster.primary_of(0)
        new, = cluster.replicas_of(old)
        old.kill()
        self.assertIs(voters.wait_writer([new, witness]), new)
        self.expect_healed(cluster)
        voters.wait_voters(cluster, 3)
        # The witness, a node that only votes and holds no data, must not become a replica, although
        # the shard lacks one.
        self.assertTrue(voters.is_primary(witness))
        self.assertEqual(witness.call("DBSIZE"), 0)
        for order in ("REPLICATE", new.id), ("ADDSLOTS", 0):
            self.assertIsInstance(witness.client().ask("CLUSTER", *order), eirtest.ReplyError)


class SoleVoter(voters.VotersCase):
    def test_a_primary_outlives_its_replicas_one_by_one_and_its_own_crash(self):
        cluster = self.form(1, 3, appendonly="yes", appendfsync="always")
        primary = cluster.primary_of(0)
        first, second = cluster.replicas_of(primary)
        primary.call("CLUSTER", "PAUSE-PLAN")  # keep the planner from removing dead nodes
        first.kill()
        for node in primary, second:
            node.call("DEBUG", "CLUSTER-REMOVAL-TIMEOUT", 1000)
        voters.wait_voters(cluster, 1)
        second.kill()
        wait_until(lambda: sum(row["link"] == "disconnected"
                               for row in eirtest.cluster_nodes(primary.client())) == 2)
        self.expect_healed(cluster)
        self.assertEqual(voters.info(primary)["eir_lease_left_ms"], "-1")
        primary.call("SET", voters.KEY, "alone")

        # Kill the primary and restart both replicas. Although they are a majority of the three
        # nodes, neither may take over: they lack what the primary wrote while they were down.
        primary.kill()
        for node in first, second:
            node.start()
        self.assertEqual(first.client().ask("CLUSTER", "FORGET", second.id).code, "NOQUORUM")
        self.assertEqual([voters.is_primary(node) for node in (first, second)], [False, False])
        primary.start()
        with cluster.client() as client:
            self.assertEqual(client.call("GET", voters.KEY, seconds=60), b"alone")
        self.expect_healed(cluster)


if __name__ == "__main__":
    eirtest.main()
