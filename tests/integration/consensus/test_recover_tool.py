"""eir-cli --cluster recover, on clusters that do not heal by themselves."""
import json
import pathlib

import cli
import eirtest
import voters
from eirtest import wait_until
from test_names import NamesCase, set_aside, wipe
from test_recovery import lose_power, shard_of, wait_awaiting, wait_bound

OPTIONS = {"appendonly": "yes", "node_timeout_ms": 2000}


def recover(node, *words, typed=""):
    return cli.eir("--cluster", "recover", node.address, *words, data=typed, text=True, seconds=150)


def as_stopped(nodes):
    return "--cluster-yes", "--cluster-stopped", ",".join(node.address for node in nodes)


class RecoverCase(NamesCase):
    def expect(self, done, status, text):
        self.assertIn(text, done.out)
        self.assertEqual(done.status, status, done.out)


class WithQuorum(RecoverCase):
    def test_a_restarted_replica_gets_the_shard_of_a_primary_that_never_boots(self):
        cluster = self.form(3, 2, **OPTIONS)
        primary, replica = shard_of(cluster)
        entry, primary_id = cluster.primary_of(16000), primary.id
        self.expect(recover(entry), 0, "Nothing to do")
        replica.kill()
        primary.call("SET", voters.KEY, "only here")
        lose_power(cluster, primary)
        # Wait until the replica has begun its time-limited wait for the lost primary. The test then
        # uses `eir-cli --cluster recover` to end that wait early.
        wait_bound(replica)

        def plan():
            document = json.loads(recover(entry, "--cluster-simulate", "--json").out)
            return document["outcome"] == "simulated" and len(document["shards"]) == 1 and document
        (shard,) = wait_until(plan)["shards"]
        self.assertEqual((shard["copy"]["id"], shard["gives_up"]), (replica.id, [primary_id]))
        self.assertLessEqual(shard["heals_in_ms"], 60000)
        self.expect(recover(entry, typed="no\n"), 1, "Nothing was changed")
        self.assertFalse(voters.is_primary(replica))
        self.expect(recover(entry, typed="yes\n"), 0, "serves again")
        self.expect_healed(cluster)
        voters.wait_follows(primary.start(), replica)
        self.assertEqual(len(set_aside(primary)), 1)

    def test_nodes_that_were_stopped_in_turn_go_on_without_the_last(self):
        cluster = self.form(3, 2, save="3600 1", node_timeout_ms=2000)
        order = sorted(cluster.nodes, key=voters.is_primary, reverse=True)
        for node in order:
            node.stop()
        for node in order[:-1]:
            node.start()
        self.expect(recover(order[0], "--cluster-yes"), 0, "[OK]")
        self.expect_healed(cluster)

    def test_a_node_that_refuses_the_tool_is_not_given_up(self):
        cluster = self.form(2, 3, **OPTIONS)
        primary, replica, locked = shard_of(cluster)
        lose_power(cluster, primary)
        wait_awaiting(replica)
        locked.call("ACL", "SETUSER", "default", "-cluster")
        self.expect(recover(replica, *as_stopped([primary, locked]), "--cluster-timeout", "500"),
                    1, "seems to run")
        self.assertFalse(voters.is_primary(replica))

    @eirtest.long
    def test_a_shard_that_has_lost_its_volumes_serves_empty(self):
        cluster = self.form_named(3, 2, **OPTIONS)
        shard, entry = shard_of(cluster), cluster.primary_of(16000)
        with voters.stopped(*shard):
            for node in shard:
                node.kill()
        for node in shard:
            wipe(node)
            node.start()
        self.expect(recover(entry, "--cluster-yes"), 0, "serves again")
        self.assertEqual(voters.read_everywhere(cluster), {None, b"before"})

    @eirtest.long
    def test_the_slots_of_a_shard_without_a_node_go_to_another(self):
        cluster = self.form(3, 2, **OPTIONS)
        shard, entry = shard_of(cluster), cluster.primary_of(16000)
        lose_power(cluster, *shard)
        self.expect(recover(entry, "--cluster-yes"), 1, "the only copies")
        self.expect(recover(entry, *as_stopped(shard)), 0, "serves again")
        self.assertEqual(voters.read_everywhere(cluster), {None, b"before"})

    @eirtest.long
    def test_in_classic_mode_a_replica_that_has_died_with_votes_is_forgotten(self):
        cluster = self.new_cluster(3, 2, cluster_consensus="no", **OPTIONS).start()
        voters.write_everywhere(cluster, "before")
        primary, replica = shard_of(cluster)
        others = [node for node in cluster.primaries() if node is not primary]
        vote = " eir-votes 9:%s:%s\n" % (replica.id, primary.id)
        voters.kill_all(cluster)
        for node in others:
            conf = pathlib.Path(node.folder, "nodes.conf")
            conf.write_text(conf.read_text().rstrip() + vote)
        for node in set(cluster.nodes) - {replica}:
            node.start()
        wait_until(lambda: "no-lease" in str(primary.call("CLUSTER", "HEALTH")))
        self.expect(recover(primary, *as_stopped([replica])), 0, "CLUSTER FORGET")
        self.expect_healed(cluster)

    @eirtest.long
    def test_an_in_sync_set_goes_on_without_a_member(self):
        cluster = self.form(1, 3, cluster_sync_copies=2, **OPTIONS)
        primary, replica, _ = shard_of(cluster)
        lose_power(cluster, primary)
        self.expect(recover(replica, "--cluster-yes"), 0, "serves again")
        self.expect_healed(cluster)


class WithoutQuorum(RecoverCase):
    def test_it_goes_on_only_when_the_missing_nodes_are_named(self):
        cluster = self.form(1, 5, **OPTIONS)
        shard = shard_of(cluster)
        gone, entry = shard[:3], shard[3]
        lose_power(cluster, *gone)
        self.expect(recover(entry, *as_stopped(gone[:2])), 1, "second writer")
        self.assertTrue(voters.is_on(entry))
        self.expect(recover(entry, *as_stopped(gone)), 0, "serves again")
        self.assertTrue(voters.is_on(voters.wait_writer(cluster.running())))
        self.expect_healed(cluster)
        voters.write_everywhere(cluster, "after")
        for node in gone:  # restart the missing nodes, which are a majority of the former voters
            node.start()
        cluster.wait_ok()
        self.assertEqual(voters.read_everywhere(cluster), {b"after"})

    def test_nodes_that_return_with_later_epochs_follow_and_save_their_data(self):
        cluster = self.form(2, 2, **OPTIONS)
        survivor, heir = shard_of(cluster)
        survivor.kill()
        wait_until(lambda: voters.wait_writer(cluster.running()) is heir)
        voters.write_everywhere(cluster, "given up")
        gone = cluster.running()
        lose_power(cluster, *gone)
        self.expect(recover(survivor, *as_stopped(gone)), 0, "serves again")
        self.assertIn("given-up", str(survivor.call("CLUSTER", "HEALTH")))
        voters.write_everywhere(cluster, "after")
        for node in gone:
            node.start()
        for node in gone:
            voters.wait_follows(node, survivor)
            self.assertEqual(len(set_aside(node)), 1)
        self.assertEqual(voters.read_everywhere(cluster), {b"after"})

    @eirtest.long
    def test_a_node_that_has_joined_since_takes_the_slots_of_a_lost_shard(self):
        cluster = self.new_cluster(2, 1, cluster_consensus="no", **OPTIONS).start()
        gone, entry = cluster.primary_of(0), cluster.primary_of(16000)
        gone.kill()
        new = self.start_server(cluster_enabled="yes", cluster_consensus="no")
        entry.call("CLUSTER", "MEET", "127.0.0.1", new.port)
        wait_until(lambda: new.id in entry.call("CLUSTER", "NODES").decode())
        self.expect(recover(entry, *as_stopped([gone])), 0, "serves again")
        self.assertEqual(new.call("SET", voters.KEY, "after"), "OK")

    @eirtest.long
    def test_in_classic_mode_recovery_goes_on_only_when_the_missing_nodes_are_named(self):
        cluster = self.new_cluster(3, 2, cluster_consensus="no", **OPTIONS).start()
        voters.write_everywhere(cluster, "before")
        *gone, entry = cluster.primaries()
        lose_power(cluster, *gone)
        self.expect(recover(entry, "--cluster-yes"), 1, "second writer")
        self.expect(recover(entry, *as_stopped(gone)), 0, "serves again")
        self.expect_healed(cluster)


if __name__ == "__main__":
    eirtest.main()
