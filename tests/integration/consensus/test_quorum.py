"""A cluster in consensus mode that has lost its quorum: what stops, and the ways out."""
import re

import eirtest
import voters
from eirtest import wait_until
from web import pages


class NoQuorum(voters.VotersCase):
    def keep_only(self, cluster, survivor):
        others = [node for node in cluster.nodes if node is not survivor]
        # Pause the nodes before killing them, so that none of them can react to another's death.
        with voters.stopped(*others):
            for node in others:
                node.kill()
        return others

    def test_writes_and_changes_are_refused_until_a_voter_returns(self):
        cluster = self.new_cluster(1, 3)
        for node in cluster.nodes:
            node.options.update({"http-port": eirtest.free_port(), "http-bind": "127.0.0.1"})
        self.settle(cluster.start())
        for node in cluster.nodes:
            wait_until(lambda: pages.ask(node.options["http-port"], "/ready") == (200, "ready\n"))
        primary = cluster.primary_of(0)
        port = primary.options["http-port"]
        others = self.keep_only(cluster, primary)
        voters.wait_refusal(primary)
        self.assertEqual(primary.client().ask("CLUSTER", "DELSLOTS", 9).code, "NOQUORUM")
        wait_until(lambda: pages.ask(port, "/ready")[0] == 503)
        self.assertLessEqual({"eir_voters 3", "eir_voters_reachable 1", "eir_serves 0"},
                             set(pages.ask(port, "/metrics")[1].splitlines()))

        others[0].start()
        # The DELSLOTS that got NOQUORUM may still take effect. Repeat it, so that the slot is
        # certainly unassigned before ADDSLOTS.
        with primary.client() as client:
            wait_until(lambda: re.search("^OK|already unassigned",
                                         str(client.ask("CLUSTER", "DELSLOTS", 9))), 60)
            wait_until(lambda: client.ask("CLUSTER", "ADDSLOTS", 9) == "OK", 60)
        self.expect_healed(cluster)
        wait_until(lambda: pages.ask(port, "/ready")[0] == 200)

    def test_a_replica_takes_over_alone_and_the_others_follow_it(self):
        cluster = self.form(1, 3)
        replica = cluster.replicas_of(cluster.primary_of(0))[0]
        others = self.keep_only(cluster, replica)
        self.assertEqual(replica.call("CLUSTER", "FAILOVER", "TAKEOVER"), "OK")
        voters.wait_writer([replica])
        self.assertFalse(voters.is_on(replica))
        self.expect_healed(cluster)
        for node in others:
            node.start()
        for node in others:
            voters.wait_follows(node, replica)
        self.expect_healed(cluster)

    def test_a_primary_abandons_the_group_and_founds_a_new_one_with_new_nodes(self):
        cluster = self.form(1, 3)
        primary = cluster.primary_of(0)
        lost = [node.id for node in cluster.replicas_of(primary)]
        self.keep_only(cluster, primary)
        voters.wait_refusal(primary)
        self.assertEqual(primary.call("CLUSTER", "ABANDON"), "OK")
        self.assertFalse(voters.is_on(primary))
        self.expect_healed(cluster)
        for node_id in lost:
            primary.call("CLUSTER", "FORGET", node_id)
        options = dict(cluster.options, cluster_seeds=primary.address)
        cluster.nodes += [self.start_server(**options) for _ in lost]
        for node in cluster.nodes[3:]:
            voters.wait_follows(node, primary)
        self.settle(cluster)
        primary.kill()
        self.expect_healed(cluster)


if __name__ == "__main__":
    eirtest.main()
