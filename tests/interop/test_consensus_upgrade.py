"""Rolling upgrades and downgrades under a writing client switch consensus mode on and off by
themselves, and lose nothing."""
import os

import eirtest
import mixed_stories
import voters
from mixed import EIR, VALKEY, program_of, wait_agreed
from mixed_stories import primaries_and_replicas


@eirtest.needs_peer
class Valkey(mixed_stories.InPlace):
    old = VALKEY

    def form(self, shards, size, kind):
        return self.start_cluster(shards=shards, replicas=size - 1, programs=[program_of(kind)],
                                  repl_diskless_sync_delay=0)

    @eirtest.long
    def test_a_cluster_built_by_hand_stays_in_classic_mode(self):
        cluster = self.start_mixed([self.old], replicas=1)
        with self.under_load(cluster.nodes):
            self.change_all(cluster.nodes, EIR)
            self.replace_a_primary(cluster)
            self.assertFalse(any(map(voters.is_on, cluster.nodes)))
            self.change_all(cluster.nodes, self.old)
        self.assertFalse(any(os.path.exists(voters.metadata_path(node)) for node in cluster.nodes))

    def test_consensus_is_off_while_one_member_is_older(self):
        cluster = self.form(3, 2, EIR)
        voters.wait_voters(cluster, 5)
        with self.under_load(cluster.nodes):
            _, replica = primaries_and_replicas(cluster.nodes)[0]
            self.change(cluster.nodes, replica, self.old)
            self.wait_off([node for node in cluster.nodes if node is not replica])
            self.writer.wait_progress()
            self.change(cluster.nodes, replica, EIR)
            voters.wait_voters(cluster, 5)

    def wait_off(self, nodes):
        eirtest.wait_until(lambda: not any(map(voters.is_on, nodes)), what="consensus is off")

    def replace_a_primary(self, cluster):
        primary = cluster.primary_of(0)
        primary.kill()
        voters.wait_writer(cluster.running())
        primary.start()
        wait_agreed(cluster.nodes, len(cluster.nodes))
        self.writer.wait_progress()


if __name__ == "__main__":
    eirtest.main()
