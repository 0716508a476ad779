"""Tests network partitions in consensus mode: whichever links are cut, at most one node accepts
writes for a slot."""
import re
import unittest

import eirtest
import outages
import voters
from eirtest import wait_until

needs_cables = unittest.skipUnless(outages.enter_own_network(), "no namespaces or nftables here")


def cut_pairs(pairs):
    return outages.dropped(*("ip saddr %s ip daddr %s" % tuple(map(outages.address_of, ends))
                             for pair in pairs for ends in (pair, pair[::-1])))


def accepts(node):
    with node.client() as client:
        return client.ask("SET", voters.KEY, node.name) == "OK"


@needs_cables
class Partitions(voters.VotersCase):
    def form_wired(self, shards, size, **options):
        cluster = self.new_cluster(shards, size, **options)
        outages.wire(cluster)
        return self.settle(cluster.start())

    def test_the_primary_of_one_shard_is_cut_off(self):
        cluster = self.form_wired(1, 3)
        old = cluster.primary_of(0)
        replicas = cluster.replicas_of(old)
        wait_until(lambda: outages.has_short_lease(old))
        with outages.cut(old):
            new = voters.wait_writer(replicas)
            self.assertFalse(accepts(old), "two nodes accept writes")
            self.assertIn("CLUSTERDOWN", str(old.client().ask("GET", voters.KEY)))
        voters.wait_follows(old, new)
        self.expect_healed(cluster)

    def test_a_crash_behind_stalled_links_loses_no_write_of_the_aof(self):
        self.assertTrue(any(self.crash_behind_stalled_links() for _ in range(3)),
                        "the replicas never saw a crash")

    def crash_behind_stalled_links(self):
        """Returns False if the crash began with two seconds of silence, which is another case. A
        killed process keeps its sockets while one of its threads waits for a busy disk."""
        # Use epoll, because a busy kernel may take seconds to close the sockets in a dead process's
        # io_uring.
        cluster = self.form_wired(1, 3, appendonly="yes", appendfsync="no", node_timeout_ms=600000,
                                  loop_backend="epoll")
        primary = cluster.primary_of(0)
        replicas = cluster.replicas_of(primary)
        outages.wait_heartbeats(cluster)
        # The heartbeats of a new primary name no offset yet, and any replica may then replace it.
        wait_until(lambda: outages.has_short_lease(primary))
        with outages.dropped(*("tcp sport %d ip daddr %s" % (primary.port, outages.address_of(node))
                               for node in replicas)):
            primary.call("SET", "late", "kept")
            primary.kill()
            outcome = wait_until(lambda: re.search(
                "gets cluster-node-timeout to return|marked FAIL: no answer", replicas[0].log()))
            if "no answer" in outcome[0]:
                voters.kill_all(cluster)
                return False
            self.assertRegex(replicas[0].log(), "replication link close|lacks recent writes")
            primary.start()
            self.assertIs(voters.wait_writer(cluster.nodes), primary)
        self.assertEqual(primary.call("GET", "late"), b"kept")

        eirtest.wait_replicated(primary, 2)
        outages.wait_heartbeats(cluster)
        # Crash the primary again, now with working replication links. This time a replica must take
        # over without waiting for the node timeout.
        primary.kill()
        self.assertEqual(voters.wait_writer(replicas).call("GET", "late"), b"kept")
        return True

    def test_a_replaced_primary_keeps_no_other_one_writing(self):
        """The primary `first` must stop accepting writes once it is replaced. In classic mode it
        would still get lease grants from `second`, which has been replaced without hearing of it,
        and from `third`, which cannot hear the successor of `first`."""
        cluster = self.form_wired(5, 2, node_timeout_ms=3000)
        first, second, third = map(cluster.primary_of, (0, 4000, 8000))
        successor, = cluster.replicas_of(first)
        others = [node for node in cluster.nodes if node not in (first, second)]
        with cut_pairs([(second, node) for node in others] + [(third, successor)]
                       + [(first, node) for node in others if node is not third]):
            voters.wait_writer([successor])
            self.assertFalse(accepts(first), "two nodes accept writes")
        voters.wait_follows(first, successor)
        self.expect_healed(cluster)


class Guarantee(voters.VotersCase):
    def test_five_shards_promise_one_writer_only_in_consensus_mode(self):
        for shards, guarantee in (5, "classic"), (4, "lease"):
            cluster = self.form(shards, 1)
            node = cluster.nodes[0]
            self.assertEqual(voters.info(node)["eir_write_guarantee"], "lease")
            node.call("CONFIG", "SET", "cluster-consensus", "no")
            voters.wait_classic(cluster)
            self.assertEqual(voters.info(node)["eir_write_guarantee"], guarantee)


if __name__ == "__main__":
    eirtest.main()
