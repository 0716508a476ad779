"""A shard goes on without a primary that has failed, and waits for one that was stopped."""
import pathlib
import re
import signal

import eirtest
import voters
from eirtest import wait_until
from test_names import set_aside
from test_recovery import (fall_behind, health, lose_power, shard_of, wait_awaiting, wait_bound,
                           wait_offset_named)

STOPPED, FAILED = "4", "5"  # the numbers of these states in the server's enum tenure_state


def saved_state(voter, primary_id):
    """Returns the state digit that the voter has saved for this primary under eir-tenures in
    nodes.conf. Returns None if there is no entry, as while the primary runs."""
    text = pathlib.Path(voter.folder, "nodes.conf").read_text()
    found = re.search(r" eir-tenures \S*%s:\d+:(\d)" % primary_id, text)
    return found and found[1]


def shut_down(node, *words):
    with node.client() as client:
        client.send("SHUTDOWN", *words)
        node.process.wait(20 * eirtest.PATIENCE)


def signal_twice(node):
    count = node.log().count("Received SIGTERM")
    node.signal(signal.SIGTERM)
    wait_until(lambda: node.log().count("Received SIGTERM") > count)
    node.stop()


class StopOrFailure(voters.VotersCase):
    def expect_saved(self, state, *ends, pauses_voters=False):
        """Each function in `ends` terminates the primary in some way. After each, checks that both
        other voters have saved `state` as the primary's state. Failovers are disabled."""
        cluster = self.form(1, 3, appendonly="yes", cluster_replica_no_failover="yes",
                            shutdown_timeout=0)

        def wait_state(wanted):
            wait_until(lambda: {saved_state(node, primary_id) for node in others} == {wanted}, 20,
                       "both voters have saved the state %s" % wanted)
        for end in ends:
            primary, *others = shard_of(cluster)
            primary_id = primary.id
            with voters.stopped(*others if pauses_voters else ()):
                end(primary)
            wait_state(state)
            primary.start()
            self.expect_healed(cluster)
            wait_state(None)
            voters.wait_voters(cluster, 3)

    def test_the_voters_learn_of_a_stop(self):
        self.expect_saved(STOPPED, eirtest.Server.stop, lambda node: shut_down(node, "NOW"))

    def test_voters_that_are_paused_learn_of_it_after_the_exit(self):
        self.expect_saved(STOPPED, signal_twice, lambda node: shut_down(node, "NOSAVE", "NOW"),
                          pauses_voters=True)

    def test_a_kill_is_a_failure(self):
        self.expect_saved(FAILED, eirtest.Server.kill)


class RestartedReplicas(voters.VotersCase):
    def settle(self, cluster):
        """Also waits until each voter has saved that it runs. A voter of a new cluster does that a
        moment later, and without it nothing shows that the primary has lost its power too."""
        super().settle(cluster)
        files = [pathlib.Path(node.folder, "nodes.conf") for node in cluster.nodes]
        wait_until(lambda: all(" eir-tenures " in file.read_text() for file in files))
        return cluster

    def test_after_a_power_loss_they_await_their_primary_for_a_minute(self):
        cluster = self.form(1, 3, appendonly="yes", appendfsync="always")
        primary, *replicas = shard_of(cluster)
        lose_power(cluster, primary)
        for node in replicas:
            self.assertLessEqual(wait_bound(node), 60000)
        primary.start()
        self.expect_healed(cluster)
        self.assertNotIn("given-up", health(primary)["kinds"])

    @eirtest.long
    def test_with_accept_loss_a_replica_serves_and_the_primary_logs_what_it_drops(self):
        cluster = self.form(1, 3, appendonly="yes", appendfsync="always")
        primary, *replicas = shard_of(cluster)
        primary.call("CONFIG", "SET", "cluster-accept-loss", "yes")
        fall_behind(primary, *replicas)
        lose_power(cluster, primary)
        successor = wait_until(lambda: next(filter(voters.is_primary, replicas), None), 90)
        self.expect_healed(cluster)
        wait_until(lambda: "given-up" in health(successor)["kinds"])
        voters.wait_follows(primary.start(), successor)
        self.assertIn("not set aside: cluster-accept-loss is yes", primary.log())
        self.assertEqual(set_aside(primary), [])


class MissedWrites(voters.VotersCase):
    """A replica is stopped, its primary crashes, and the replica returns."""

    def stop_replica(self, **options):
        cluster = self.form(3, 2, appendonly="yes", **options)
        primary, replica = shard_of(cluster)
        replica_id = replica.id
        primary.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        primary.call("SET", eirtest.keys_of_slots([0], "short")[0], "", "PX", 1)
        primary.call("HSETEX", eirtest.keys_of_slots([0], "hash")[0], "PX", 1, "FIELDS", 1, "f", "")
        primary.call("SET", voters.KEY, "everywhere")
        eirtest.wait_replicated(primary, 1)
        replica.stop()
        others = [node for node in cluster.nodes if node not in (primary, replica)]
        return primary, replica, lambda: any(
            re.search(r" eir-ages \S*" + replica_id,
                      pathlib.Path(node.folder, "nodes.conf").read_text()) for node in others)

    def test_a_replica_that_has_missed_one_write_waits_for_its_primary(self):
        primary, replica, is_noted = self.stop_replica()
        primary.call("SET", voters.KEY, "only here")
        wait_until(is_noted, 20, "a voter has saved that the replica has missed a write")
        primary.kill()
        replica.start()
        wait_awaiting(replica)
        wait_offset_named(replica)  # long enough for the voters to answer
        self.assertIsNone(wait_awaiting(replica))
        primary.start()
        voters.wait_follows(replica, primary)
        self.assertEqual(primary.call("GET", voters.KEY), b"only here")

    def test_a_replica_that_has_missed_no_write_waits_for_a_minute(self):
        primary, replica, _ = self.stop_replica(repl_ping_replica_period=1)
        wait_offset_named(primary)
        keys = primary.call("DBSIZE")
        primary.call("DEBUG", "SET-ACTIVE-EXPIRE", 1)
        wait_until(lambda: primary.call("DBSIZE") == keys - 2)
        wait_offset_named(primary)
        primary.kill()
        replica.start()
        self.assertLessEqual(wait_bound(replica), 60000)


class HungPrimary(voters.VotersCase):
    def test_its_earlier_time_as_a_replica_does_not_let_it_replace_its_successor(self):
        cluster = self.form(3, 2, appendonly="yes")
        key = eirtest.keys_of_slots([0], "late")[0]
        first = voters.wait_writer(cluster.nodes)
        second, = cluster.replicas_of(first)
        eirtest.wait_replicated(first, 1)
        second.call("CLUSTER", "FAILOVER")
        voters.wait_writer([second])
        eirtest.wait_replicated(second, 1)
        with voters.stopped(second):
            voters.wait_writer([first]).call("SET", key, "only here")
            first.kill()
        wait_until(lambda: "the age of this replica's data is unknown" in second.log(), 30)
        first.start()
        self.assertEqual(voters.wait_writer([first, second]).call("GET", key), b"only here")

    def test_a_given_up_primary_that_has_only_sent_pings_sets_nothing_aside(self):
        cluster = self.form(1, 3, appendonly="yes", node_timeout_ms=5000,
                            repl_ping_replica_period=1)
        primary, running, restarted = shard_of(cluster)
        primary.call("SET", "key", "value")
        eirtest.wait_replicated(primary, 2)
        with voters.stopped(primary):
            # While the primary is frozen, restart one replica. It is the only voter that could tell
            # whether the primary went on serving, and the restart makes it forget.
            restarted.kill()
            restarted.start()
            successor = voters.wait_writer([running, restarted])
            wait_until(lambda: "given-up" in health(successor)["kinds"])
        voters.wait_follows(primary, successor)
        self.assertEqual(set_aside(primary), [])
        self.assertIn("has no writes that the shard lacks", primary.log())
        for node in cluster.nodes:
            wait_until(lambda node=node: health(node)["state"] == b"serving")


class Survival(voters.VotersCase):
    def test_only_a_running_replica_is_said_to_refuse_failovers(self):
        primary, replica = shard_of(self.form(1, 2))

        def names_option():
            return "cluster-replica-no-failover" in str(primary.call("CLUSTER", "CONSENSUS"))
        self.assertFalse(names_option())
        replica.call("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        wait_until(names_option)
        replica.stop()
        wait_until(lambda: not names_option())


class CrashingLoad(voters.VotersCase):
    def test_a_replica_replaces_the_sole_voter_that_has_crashed_while_it_loaded(self):
        cluster = self.form(1, 2, appendonly="yes", node_timeout_ms=2000)
        primary, replica = shard_of(cluster)
        with primary.client() as client:
            client.pipeline([("SET", "key:%d" % number, 1) for number in range(5000)])
        eirtest.wait_replicated(primary, 1)
        count = primary.call("DBSIZE")
        primary.options["key-load-delay"] = 20000
        primary.kill()
        primary.start(wait=False)
        conf = pathlib.Path(primary.folder, "nodes.conf")
        wait_until(lambda: " eir-loading yes" in conf.read_text())
        primary.kill()
        primary.start(wait=False)
        self.assertEqual(voters.wait_writer([replica]).call("DBSIZE"), count + 1)
        self.assertIn("has crashed while it loaded its files", replica.log())


if __name__ == "__main__":
    eirtest.main()
