"""A failover loses at most half a second of acknowledged writes: a primary that has lost the voters
makes writes wait, and a replica that lacks more is not promoted early."""
import select
import unittest

import eirtest
import outages
import voters
from eirtest import wait_until

# A lease of 6.4 s leaves a busy machine the time to see the wait that precedes its end. It also
# outlasts the replicas' acknowledgements, without which the primary names no successor.
LONG_SILENCE_MS = 8000


def has_reply(client):
    return bool(select.select([client.socket], [], [], 0)[0])


def awaits_voters(node):
    with node.client() as client:
        return client.info("all").get("eir_wait_voters", "").startswith("clients=1,")


def wait_renewal(primary):
    """Waits until the voters have answered further heartbeats."""
    left = []

    def has_risen():
        left.append(int(voters.info(primary)["eir_lease_left_ms"]))
        return left[-1] > min(left)
    wait_until(has_risen, what="%s renews its lease" % primary.name)


@unittest.skipUnless(outages.enter_own_network(), "no namespaces or nftables here")
class LossBound(voters.VotersCase):
    def form_wired(self, **options):
        cluster = self.new_cluster(1, 3, node_timeout_ms=600000, **options)
        outages.wire(cluster)
        self.settle(cluster.start())
        primary = cluster.primary_of(0)
        outages.wait_heartbeats(cluster)
        wait_until(lambda: outages.has_short_lease(primary))
        return cluster, primary

    def count_until_held(self, primary, writer):
        """Increments a counter until a request waits for the voters. Returns the last reply."""
        count = 0
        while True:
            writer.send("INCR", "count")
            wait_until(lambda: has_reply(writer) or awaits_voters(primary))
            if not has_reply(writer):
                return count
            count += 1
            self.assertEqual(writer.read(), count)
            eirtest.pace()

    def test_writes_and_expiry_wait_through_a_short_cut(self):
        _, primary = self.form_wired(cluster_silence_timeout=LONG_SILENCE_MS,
                                     enable_debug_command="yes")
        primary.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        primary.call("SET", "brief", "gone", "PX", 1)
        with primary.client() as writer:
            with outages.cut(primary):
                count = self.count_until_held(primary, writer)
                self.assertEqual(int(primary.call("GET", "count") or 0), count)
                self.assertIsNone(primary.call("GET", "brief"))
                self.assertEqual(primary.client().info("stats")["expired_keys"], "0")
            self.assertEqual(writer.read(), count + 1)
        self.assertIsNone(primary.call("GET", "brief"))
        self.assertEqual(primary.client().info("stats")["expired_keys"], "1")

    def test_a_write_that_waits_in_a_long_cut_never_runs(self):
        cluster, primary = self.form_wired(cluster_silence_timeout=LONG_SILENCE_MS)
        replicas = cluster.replicas_of(primary)
        with primary.client() as writer, outages.cut(primary):
            self.count_until_held(primary, writer)
            changes = primary.client().info("persistence")["rdb_changes_since_last_save"]
            self.assertRegex(str(writer.read()), "^CLUSTERDOWN")
            self.assertEqual(primary.client().info("persistence")["rdb_changes_since_last_save"],
                             changes)
            voters.wait_writer(replicas)

    def test_writes_wait_in_a_cut_also_while_one_voter_is_down(self):
        cluster, primary = self.form_wired(cluster_silence_timeout=LONG_SILENCE_MS)
        cluster.replicas_of(primary)[0].vanish()
        wait_renewal(primary)
        wait_renewal(primary)
        with primary.client() as writer:
            with outages.cut(primary):
                count = self.count_until_held(primary, writer)
            self.assertEqual(writer.read(), count + 1)

    def test_writes_go_on_while_the_voters_answer_only_on_their_own_links(self):
        cluster, primary = self.form_wired()
        ports = [node.port + eirtest.BUS_OFFSET for node in cluster.replicas_of(primary)]
        with outages.dropped(*("ip saddr %s tcp dport %d" % (outages.address_of(primary), port)
                               for port in ports)):
            for count in range(1, 4):
                wait_renewal(primary)
                self.assertEqual(primary.call("INCR", "count"), count)

    def test_replicas_behind_stalled_links_do_not_replace_a_silent_primary(self):
        cluster, primary = self.form_wired()
        replicas = cluster.replicas_of(primary)
        with outages.dropped(*("tcp sport %d ip daddr %s" % (primary.port, outages.address_of(node))
                               for node in replicas)):
            primary.call("SET", "late", "kept")
            # The first renewal may answer a heartbeat from before the write.
            wait_renewal(primary)
            wait_renewal(primary)
            with outages.stopped(primary):
                wait_until(lambda: "gets cluster-node-timeout to return" in replicas[0].log()
                           or any(map(voters.is_primary, replicas)))
        self.assertIs(voters.wait_writer(cluster.nodes), primary)
        self.assertEqual(primary.call("GET", "late"), b"kept")


if __name__ == "__main__":
    eirtest.main()
