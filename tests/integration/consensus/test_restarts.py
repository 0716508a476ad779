"""Restarts in consensus mode: with all files, without data, and without the metadata file."""
import os
import pathlib
import stat
import time

import eirtest
import voters
from eirtest import wait_until

DURABLE = {"appendonly": "yes", "appendfsync": "always"}


def damage(node):
    path = pathlib.Path(voters.metadata_path(node))
    content = bytearray(path.read_bytes())
    content[len(content) // 2] ^= 1
    path.write_bytes(content)


def cut_short(node):
    os.truncate(voters.metadata_path(node), 20)


def remove(node):
    os.remove(voters.metadata_path(node))


class Restarts(voters.VotersCase):
    def test_all_nodes_crash_and_then_all_stop(self):
        cluster = self.form(2, 2, **DURABLE)
        ids = [node.id for node in cluster.nodes]
        for end in voters.kill_all, lambda cluster: [node.stop() for node in cluster.nodes]:
            version = int(voters.info(cluster.nodes[0])["eir_metadata_version"])
            end(cluster)
            cluster.start()
            self.expect_healed(cluster)
            self.settle(cluster)
            self.assertGreater(int(voters.info(cluster.nodes[0])["eir_metadata_version"]), version)
        self.assertEqual([node.id for node in cluster.nodes], ids)

    def test_a_primary_that_returns_empty_before_it_is_missed_wipes_nobody(self):
        for size in 2, 3:  # a shard of two nodes covers a primary that is the sole voter
            with self.subTest(size=size):
                cluster = self.form(1, size)
                old = cluster.primary_of(0)
                replicas = cluster.replicas_of(old)
                with voters.stopped(*replicas):
                    old.kill()
                    old.start()
                    self.assertIn("CLUSTERDOWN", str(old.client().ask("GET", voters.KEYS[0])))
                voters.wait_follows(old, voters.wait_writer(replicas))
                self.expect_healed(cluster)


class LaggingReplica(voters.VotersCase):
    def test_it_does_not_replace_a_primary_that_stopped_without_waiting_for_it(self):
        for mode in "yes", "no":
            with self.subTest(consensus=mode):
                cluster = self.new_cluster(3, 2, node_timeout_ms=600000, cluster_consensus=mode)
                cluster.start()
                key = voters.KEYS[0]
                old = cluster.primary_of(eirtest.key_slot(key))
                replica, = cluster.replicas_of(old)
                eirtest.wait_replicated(old)
                with voters.stopped(replica), old.client() as client:
                    for _ in range(40):  # write more than fits in the replica's socket buffers
                        client.call("SET", key, os.urandom(500000))
                    client.call("SET", key, "last")
                    client.send("SHUTDOWN", "SAVE", "NOW")
                    wait_until(lambda: not old.is_running())
                # The lagging replica must not be promoted, although the stopped primary refuses
                # connections and is silent for longer than the heartbeat timeout (2 s).
                until = time.monotonic() + 3
                wait_until(lambda: voters.is_primary(replica) or time.monotonic() > until)
                self.assertFalse(voters.is_primary(replica))
                old.start()
                wait_until(lambda: old.client().ask("GET", key) == b"last")
                voters.kill_all(cluster)


class StaleFile(voters.VotersCase):
    def test_a_primary_that_loads_the_file_it_had_switched_away_from_waits_for_its_replica(self):
        for before, after in ("yes", "no"), ("no", "yes"):
            with self.subTest(before=before):
                cluster = self.form(1, 2, appendonly=before)
                old = cluster.primary_of(0)
                replica, = cluster.replicas_of(old)
                old.call("SAVE")
                old.call("CONFIG", "SET", "appendonly", after)
                with old.client() as client:
                    client.call("SET", "confirmed", 1)
                    self.assertEqual(client.call("WAIT", 1, 0), 1)
                # Save nodes.conf before the kill. The restart check relies on what that file says
                # about the node's data, and a background save might come too late.
                old.call("CLUSTER", "SAVECONFIG")
                with voters.stopped(replica):
                    old.kill()
                    old.start()
                    self.assertRegex(str(old.client().ask("GET", "confirmed")),
                                     "are missing|did not shut down cleanly")
                self.assertEqual(voters.wait_writer([replica]).call("GET", "confirmed"), b"1")


class Survival(voters.VotersCase):
    def test_a_replica_that_has_not_synced_since_its_restart_is_not_counted_on(self):
        cluster = self.form(1, 3, **DURABLE)
        primary = cluster.primary_of(0)

        def survives():
            return {voters.info(node)["eir_losses_survived"] for node in cluster.nodes}
        primary.call("ACL", "SETUSER", "default", "-psync")
        for node in cluster.replicas_of(primary):
            node.stop()
            node.start()
            voters.wait_all_vote(cluster)
        for node in cluster.nodes:
            eirtest.wait_until(lambda: "no other node that could take over"
                               in str(node.call("CLUSTER", "CONSENSUS")))
        primary.call("ACL", "SETUSER", "default", "+psync")
        eirtest.wait_until(lambda: survives() == {"1"})


class Leaving(voters.VotersCase):
    def new_patient_cluster(self):
        """Forms a cluster with timeouts so long that no silent voter loses its vote while the test
        runs."""
        return self.form(1, 3, node_timeout_ms=600000, cluster_silence_timeout=300000)

    def test_a_voter_whose_address_a_new_node_has_taken_loses_its_vote_at_once(self):
        cluster = self.new_patient_cluster()
        node = cluster.replicas_of(cluster.primary_of(0))[0]
        node.kill()
        remove(node)
        os.remove(voters.metadata_path(node).removesuffix(".meta"))
        node.start()
        voters.wait_all_vote(cluster)

    def test_replicas_that_are_reset_leave_the_vote_to_their_primary(self):
        cluster = self.new_patient_cluster()
        primary = cluster.primary_of(0)
        for node in cluster.replicas_of(primary):
            self.assertEqual(node.call("CLUSTER", "RESET"), "OK")
        eirtest.wait_until(lambda: voters.info(primary)["eir_voters"] == "1")
        self.assertIs(voters.wait_writer([primary]), primary)


class MetadataFile(voters.VotersCase):
    def test_one_node_that_has_lost_it_becomes_a_voter_again(self):
        cluster = self.form(1, 3, **DURABLE)
        for spoil in damage, cut_short, remove:
            with self.subTest(spoil.__name__):
                node = cluster.primary_of(0)
                self.assertEqual(stat.S_IMODE(os.stat(voters.metadata_path(node)).st_mode), 0o600)
                node.kill()
                spoil(node)
                node.start()
                self.expect_healed(cluster)
                self.settle(cluster)

    def test_a_primary_without_it_does_not_fall_back_to_classic_mode(self):
        cluster = self.form(1, 3, **DURABLE)
        old = cluster.primary_of(0)
        voters.kill_all(cluster)
        remove(old)
        old.start()
        # Wait until the restarted primary has had time to finish its restart check, so that this
        # check is not why it refuses the write.
        wait_until(lambda: int(old.client().info()["uptime_in_seconds"]) > 3)
        self.assertIn("CLUSTERDOWN", str(old.client().ask("SET", voters.KEY, "alone")))
        for node in set(cluster.nodes) - {old}:
            node.start()
        self.expect_healed(cluster)

    def test_nodes_that_have_all_lost_it_begin_again_with_their_data(self):
        cluster = self.form(1, 3, **DURABLE)
        voters.kill_all(cluster)
        for node, spoil in zip(cluster.nodes, (damage, cut_short, remove)):
            spoil(node)
        cluster.start()
        self.expect_healed(cluster)
        self.settle(cluster)
        cluster.primary_of(0).kill()
        self.expect_healed(cluster)


if __name__ == "__main__":
    eirtest.main()
