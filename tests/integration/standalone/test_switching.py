"""Tests that standalone client mode allows only one shard. Nothing may be lost silently when the
mode is switched on or off, or when members disagree about it."""
import eirtest
import one_shard
import planner
import voters
from eirtest import wait_until
from formats import aof_files

ONE_SHARD = "cluster-client-mode standalone allows one shard"


def restart_as(node, mode):
    node.stop()
    node.options["cluster-client-mode"] = mode
    return node.start()


class Switching(one_shard.TestCase):
    def test_options_that_contradict_the_mode_are_refused(self):
        self.assertIn(ONE_SHARD, self.refuse_to_start(self.new_member(cluster_shards=2)))
        self.assertIn("needs cluster-enabled yes",
                      self.refuse_to_start(self.new_member(cluster_enabled="no")))

    def test_no_command_splits_the_slots(self):
        shard = self.start_shard(replicas=1)
        primary = shard.primary()
        other = shard.replicas_of(primary)[0].id
        client = primary.client()
        client.call("SET", "a", 1)
        for request in ("DELSLOTS 1", "DELSLOTSRANGE 0 100", "ADDSLOTS 1", "ADDSLOTSRANGE 0 16382",
                        "SETSLOT 1 MIGRATING " + other, "SETSLOT 1 IMPORTING " + other,
                        "SETSLOT 1 NODE " + other, "MIGRATESLOTS SLOTSRANGE 0 1 NODE " + other,
                        "SYNCSLOTS ESTABLISH", "SCALE SHARDS 2"):
            self.assertIn(ONE_SHARD, str(client.ask("CLUSTER", *request.split())), request)
        for request in "FLUSHSLOT 15495", "COUNTKEYSINSLOT 1", "GETKEYSINSLOT 1 1":
            self.assertIn("not kept by slot", str(client.ask("CLUSTER", *request.split())))
        planner.order(primary, "SCALE", "SHARDS", 1, "REPLICAS", 2)
        shard.nodes.append(self.new_member(**shard.options).start())
        shard.wait_ok()
        self.assertEqual(client.call("GET", "a"), b"1")

    def test_the_mode_is_switched_node_by_node(self):
        shard = self.start_shard(cluster_client_mode="cluster", appendonly="yes", cluster_shards=1,
                                 cluster_replicas_per_shard=2)
        old = shard.primary()
        old.call("SET", "a", 1)
        replicas = shard.replicas_of(old)
        for node in replicas:
            restart_as(node, "standalone")
            shard.wait_ok()
        self.assertRegex(old.log(), "Replica .* has cluster-client-mode standalone, and this node")
        self.assertRegex(old.log(), "Replica .* has 16 databases, and this node 1")
        voters.wait_voters(shard, 3)
        voters.promote(shard, replicas[0])
        self.assertIn("has cluster-client-mode cluster", replicas[0].log())

        # A second shard is requested through a member that still has cluster-client-mode cluster.
        # The primary is already in standalone client mode, and refuses to move slots.
        spare = self.new_member(**{**shard.options, "cluster_replicas_per_shard": 0}).start()
        planner.order(old, "SCALE", "SHARDS", 2, "REPLICAS", 0)
        wait_until(lambda: ONE_SHARD in replicas[0].log(), 30, "the primary refuses the move")
        planner.order(old, "SCALE", "SHARDS", 1, "REPLICAS", 2)
        self.assertEqual(eirtest.owned_slots(spare.client()), set())
        spare.kill()
        self.assertEqual(replicas[0].application().call("MGET", "a", "b"), [b"1", None])

    def test_a_replica_that_lacks_a_database_acknowledges_nothing_and_is_passed_over(self):
        shard = self.start_shard()
        primary = shard.primary()
        small, whole = shard.replicas_of(primary)
        small.stop()
        small.options["databases"] = 2
        small.start()
        shard.wait_ok()
        voters.wait_voters(shard, 3)
        self.assertRegex(primary.log(), "Replica .*:%d.* has 2 databases" % small.port)
        client = primary.application()
        client.pipeline([["SELECT", 5], ["SET", "a", 1]])
        self.assertEqual(client.call("WAIT", 1, 0), 1)
        self.assertEqual(client.call("WAIT", 2, 200), 1)
        primary.kill()
        self.assertIs(voters.wait_writer([small, whole]), whole)
        self.assertEqual(whole.application().pipeline([["SELECT", 5], ["GET", "a"]])[1], b"1")

    def test_a_node_of_several_shards_refuses_the_mode(self):
        cluster = self.start_cluster(shards=2, replicas=0, form="commands")
        node = cluster.nodes[0]
        added = self.new_member().start()
        added.call("CLUSTER", "MEET", "127.0.0.1", node.port)
        wait_until(lambda: added.client().cluster_info()["cluster_size"] == "2")
        wait_until(lambda: added.call("CLUSTER", "REPLICATE", node.id) == "OK")
        wait_until(lambda: ONE_SHARD in added.log(), what="the primary refuses the replica")
        self.assertEqual(added.application().ask("GET", "a").code, "MASTERDOWN")
        node.stop()
        node.options["cluster-client-mode"] = "standalone"
        self.assertIn(ONE_SHARD, self.refuse_to_start(node))

    def test_a_snapshot_with_too_many_databases_is_not_called_damaged(self):
        for appendonly in "yes", "no":
            node = self.start_shard(replicas=0, appendonly=appendonly).nodes[0]
            node.client().pipeline([["SELECT", 5], ["SET", "a", 1]])
            if appendonly == "yes":
                aof_files.rewrite(node)
            else:
                eirtest.save(node)
            node.stop()
            node.options["databases"] = 2
            log = self.refuse_to_start(node)
            self.assertIn("raise 'databases'", log)
            self.assertNotRegex(log, "--fix|backup|move that file")

    def test_the_relay_tells_that_its_primary_is_not_switched_yet(self):
        shard = self.start_shard(replicas=1, cluster_shards=1, cluster_client_mode="cluster")
        replica, = shard.replicas_of(shard.primary())
        replica.options["primary-port"] = eirtest.free_port()
        restart_as(replica, "standalone")
        shard.wait_ok()
        self.assertEqual(str(eirtest.Client(replica.options["primary-port"]).ask("PING")),
                         "MASTERDOWN No primary is available: the primary does not have "
                         "cluster-client-mode standalone")

    def test_files_that_the_other_mode_cannot_load_whole_are_refused(self):
        node = self.start_shard(replicas=0, appendonly="yes", cluster_databases=2).nodes[0]

        def refusal_as(mode):
            """Returns the log of a refused start in `mode`, and restarts the node in its former
            mode."""
            former = node.options["cluster-client-mode"]
            node.stop()
            node.options["cluster-client-mode"] = mode
            log = self.refuse_to_start(node)
            voters.wait_writer([restart_as(node, former)])
            return log

        node.client().pipeline([["SELECT", 5], ["SET", "a", 1]])
        self.assertIn("Raise 'cluster-databases'", refusal_as("cluster"))
        node.client().pipeline([["FLUSHDB"], ["SWAPDB", 5, 0]])
        aof_files.rewrite(node)
        node.call("SWAPDB", 0, 1)
        self.assertIn("this mode cannot run 'SWAPDB'", refusal_as("cluster"))
        aof_files.rewrite(node)
        node.client().pipeline([["RPUSH", "list", "x", "y"], ["MSET", "x", 2, "y", 1],
                                ["SORT", "list", "BY", "*", "STORE", "sorted"]])
        voters.wait_writer([restart_as(node, "cluster")])
        self.assertEqual(node.call("LRANGE", "sorted", 0, -1), [b"y", b"x"])
        self.assertEqual(node.client().pipeline([["SELECT", 1], ["GET", "a"]])[1], b"1")
        node.call("CLUSTER", "FLUSHSLOT", eirtest.key_slot("x"))
        self.assertIn("this mode cannot run 'CLUSTER'", refusal_as("standalone"))


if __name__ == "__main__":
    eirtest.main()
