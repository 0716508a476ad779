"""Tests that changing the option cluster-pinned-databases never loses a key."""
import os
import pathlib
import shutil

import cluster_cli
import eirtest
import one_shard
import pinned
import slot_moves
import voters
from eirtest import wait_until
from pinned import KEYS, OPTION, ask

SAMPLES = os.path.join(eirtest.ROOT, "tests", "data", "released", "pinned")
SNAPSHOT = {"save": (3600, 1)}
AOF = {"appendonly": "yes"}
FILES = {"snapshot": SNAPSHOT, "aof": AOF, "both": {**SNAPSHOT, **AOF},
         "commands": {**AOF, "aof-use-rdb-preamble": "no"}}


def rewrite(node):
    node.call("BGREWRITEAOF")
    wait_until(lambda: node.client().info("persistence")["aof_rewrite_in_progress"] == "0", 20)


def data_files(node):
    """Opens no other file, since the node may be replacing its nodes.conf."""
    folder = pathlib.Path(node.folder)
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*")
            if path.suffix in (".rdb", ".aof", ".manifest")}


class Files(eirtest.TestCase):
    def owner(self, last_slot, value, **options):
        node = self.start_server(cluster_enabled="yes", cluster_require_full_coverage="no",
                                 cluster_databases=2, **{OPTION: value}, **options)
        node.call("CLUSTER", "ADDSLOTSRANGE", 0, last_slot)
        return node

    def expect_refusal(self, node, value, text):
        node.stop()
        before = data_files(node)
        node.options[OPTION] = value
        self.assertIn(text, self.refuse_to_start(node))
        self.assertEqual(data_files(node), before)

    def test_a_node_without_all_slots_keeps_the_kind_of_a_database_with_keys(self):
        for name, options in FILES.items():
            with self.subTest(name):
                node = self.owner(9000, "2", **options)
                pinned.fill(node, 2)
                ask(node, 1, ("SET", "b", 1))
                for is_in_base in (False, True)[:1 + ("appendonly" in options)]:
                    if is_in_base:
                        rewrite(node)
                    self.expect_refusal(node, "1-2", "written while it was not pinned")
                    self.expect_refusal(node, "", "'cluster-pinned-databases'")
                    node.options["cluster-databases"] = 3
                    self.expect_refusal(node, "", "written while it was pinned")
                    node.options["cluster-databases"] = 2
                    # The node must start: the databases that are newly pinned are empty (0) or did
                    # not exist (7).
                    pinned.restart(node, "0,2,7")
                    self.assertEqual((pinned.keys(node, 1), pinned.keys(node, 2)), ([b"b"], KEYS))

    def test_the_owner_of_all_slots_may_change_it_and_its_files_follow(self):
        for name in "snapshot", "aof":
            with self.subTest(name):
                node = self.owner(16383, "", **FILES[name])
                pinned.fill(node, 1)
                self.assertEqual(pinned.keys(pinned.restart(node, "1"), 1), KEYS)
                self.assertEqual(ask(node, 1, ("CLUSTER", "COUNTKEYSINSLOT", 8192)), [200])
                if name == "snapshot":
                    pinned.wait_log(node, "Background saving terminated with success")
                node.call("CLUSTER", "DELSLOTS", 0)
                node.kill()
                self.assertEqual(pinned.keys(node.start(), 1), KEYS)
                node.call("CLUSTER", "ADDSLOTS", 0)
                self.assertEqual(pinned.keys(pinned.restart(node, ""), 1), KEYS)
                if name == "aof":
                    rewrite(node)
                    self.assertNotIn(b"EIR-PINNED", b"".join(data_files(node).values()))

    def test_a_deleted_slot_in_the_aof_is_not_applied_to_other_keys(self):
        node = self.owner(16383, "", **AOF)
        pinned.fill(node, 1)
        ask(node, 0, ("SET", eirtest.key_in_slot(8192), 1), ("CLUSTER", "FLUSHSLOT", 8192))
        self.expect_refusal(node, "1", "BGREWRITEAOF")
        rewrite(pinned.restart(node, ""))
        self.assertEqual(pinned.keys(pinned.restart(node, "1"), 1), KEYS)

    def test_a_reload_refuses_a_file_of_the_other_kind(self):
        node = self.owner(9000, "1")
        pinned.fill(node, 1)
        node.call("DEBUG", "RELOAD")
        other = self.owner(9000, "")
        shutil.copy(os.path.join(node.folder, "dump.rdb"), other.folder)
        self.assertIsInstance(other.client().ask("DEBUG", "RELOAD", "NOSAVE"), eirtest.ReplyError)
        self.assertIn("pinned only in the snapshot", other.log())
        self.assertEqual(pinned.keys(node, 1), KEYS)

    def test_the_released_samples_load_with_and_without_a_cluster(self):
        for name, options in ("snapshot", {}), ("aof", AOF), ("commands", AOF):
            for mode in {"cluster-enabled": "yes", "cluster-require-full-coverage": "no"}, {}:
                with self.subTest(name=name, mode=mode):
                    node = self.new_server(**{OPTION: "1,5"}, **options, **mode)
                    shutil.copytree(os.path.join(SAMPLES, name), node.folder, dirs_exist_ok=True)
                    self.assertEqual(pinned.keys(node.start(), 1), KEYS)
                    self.assertEqual(pinned.keys(node, 5), [b"later"])

    def test_the_released_backup_is_restored(self):
        node = self.owner(16383, "1,5")
        wait_until(lambda: eirtest.Cluster.node_is_ok(node), 20)
        cluster_cli.eir("restore", node.address, os.path.join(SAMPLES, "backup"))
        self.assertEqual((pinned.keys(node, 1), pinned.keys(node, 5)), (KEYS, [b"later"]))


class Replicas(one_shard.TestCase):
    def test_a_database_is_added_by_a_rolling_restart(self):
        cluster = self.start_cluster(shards=2, replicas=1, repl_diskless_sync_delay=0)
        voters.wait_voters(cluster, 3)
        voters.write_everywhere(cluster, "before")
        first = cluster.primary_of(8192)
        second, = cluster.replicas_of(first)
        pinned.restart(second, "1")
        cluster.wait_ok()
        voters.promote(cluster, second)
        voters.wait_follows(first, second)
        self.assertIn("differ in cluster-pinned-databases, for 1", second.log())
        for request in ("SET", "a", 1), ("EVAL", "return redis.call('SET', 'a', 1)", 0):
            self.assertEqual(ask(second, 1, request)[0].code, "NOREPLICAS")
        self.assertIn("Nodes differ in " + OPTION,
                      cluster_cli.eir("check", first.address, status=1))
        voters.write_everywhere(cluster, "after")

        pinned.restart(first, "1")
        cluster.wait_ok()
        pinned.fill(second, 1)
        other = cluster.primary_of(0)
        slot_moves.begin(second, other, 8192, 8192)
        self.assertIn("The target lacks database 1",
                      slot_moves.wait_state(second, "failed")["message"])
        self.assertIn("The target lacks database 1", str(second.call("CLUSTER", "EVENTS")))
        for node in cluster.replicas_of(other) + [other]:
            pinned.restart(node, "1")
            cluster.wait_ok()
        other = cluster.primary_of(0)
        slot_moves.move(second, other, 8192, 8192)
        eirtest.wait_replicated(other)
        self.assertEqual(pinned.keys(cluster.replicas_of(other)[0], 1), KEYS)
        cluster_cli.eir("check", first.address)

    def test_a_replica_that_cannot_keep_the_keys_is_refused_but_keeps_its_data(self):
        cluster = self.start_cluster(shards=1, replicas=2, repl_diskless_sync_delay=0,
                                     **{OPTION: "1"}, **AOF)
        voters.wait_voters(cluster, 3)
        primary = cluster.primary_of(0)
        misfit, other = cluster.replicas_of(primary)
        other.call("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        pinned.fill(primary, 0)
        pinned.restart(misfit, "")
        cluster.wait_ok()
        # Suspend the replica instead of restarting it, so that it keeps its replication position.
        with voters.stopped(misfit):
            primary.call("CLIENT", "KILL", "TYPE", "replica")
            pinned.fill(primary, 1)
        pinned.wait_log(primary, "is refused: database 1 has keys")
        pinned.wait_log(misfit, "Restart this node with the primary's value")
        self.assertIn(OPTION + " differs in database 1", str(misfit.call("CLUSTER", "EVENTS")))
        eirtest.wait_replicated(primary)
        for node in primary, other:
            node.kill()
            shutil.rmtree(os.path.join(node.folder, "appendonlydir"))
            node.start()
        wait_until(lambda: cluster.primary_of(0) is misfit, 30, "the refused replica takes over")
        self.assertEqual(pinned.keys(misfit, 0), KEYS)

    def test_a_replica_that_differs_gets_no_pinned_writes_from_the_backlog(self):
        cluster = self.start_cluster(shards=1, replicas=1, form="commands", cluster_databases=2,
                                     repl_diskless_sync_delay=0, **{OPTION: "1"}, **SNAPSHOT)
        primary, replica = cluster.nodes
        pinned.fill(primary, 0)
        eirtest.wait_replicated(primary)
        replica.stop()
        pinned.fill(primary, 1)
        ask(primary, 1, ("FLUSHDB",))
        replica.options[OPTION] = ""
        replica.start()
        wait_until(lambda: pinned.is_linked(replica), 20)
        self.assertEqual(primary.client().info("stats")["sync_partial_ok"], "0")
        self.assertEqual(pinned.keys(replica, 0), KEYS)

    def test_a_database_takes_no_writes_while_shards_differ_in_its_kind(self):
        cluster = self.start_cluster(shards=2, replicas=0, form="commands", cluster_databases=2,
                                     **SNAPSHOT)
        low, high = cluster.nodes

        def codes():
            replies = [ask(node, 1, ("SET", "b", 1))[0] for node in (low, high)]
            return [getattr(reply, "code", reply) for reply in replies]
        pinned.fill(pinned.restart(high, "5"), 5)  # the other shard does not pin database 5
        pinned.restart(high, "1,5")
        wait_until(lambda: "Another shard differs" in low.log(), 20)
        wait_until(lambda: codes() == ["NOREPLICAS", "NOREPLICAS"], 20)
        self.assertEqual(pinned.keys(high, 1), [])
        pinned.restart(low, "1,5")
        wait_until(lambda: codes() == ["MOVED", "OK"], 20)

    def test_no_client_is_sent_in_a_circle_while_shards_differ(self):
        cluster = self.start_cluster(shards=2, replicas=0, form="commands", cluster_databases=2,
                                     **{OPTION: "1"})
        low, high = cluster.nodes
        # Restart `high` without pinned databases, so that the two primaries could redirect a client
        # to each other: `high` owns the slot to which `low` pins database 1, and `low` owns the
        # slot of the key "b".
        pinned.restart(high, "")
        pinned.wait_log(low, "Another shard differs")
        wait_until(lambda: all(map(cluster.node_is_ok, cluster.nodes)), 20)
        for request in ("GET", "b"), ("SET", "b", 1), ("EVAL", "return 1", 1, "b"):
            self.assertEqual(ask(high, 1, request)[0].code, "MOVED")
            self.assertIn("Nodes differ in " + OPTION, str(ask(low, 1, request)[0]))
        self.assertEqual(ask(low, 0, ("GET", eirtest.key_in_slot(8192)))[0].code, "MOVED")
        pinned.restart(high, "1")
        wait_until(lambda: ask(low, 1, ("GET", "b"))[0].code == "MOVED", 20)

    def test_a_spare_with_another_value_begins_no_shard_and_is_named(self):
        cluster = self.start_cluster(shards=3, replicas=0, **{OPTION: "1-15"})
        voters.wait_voters(cluster, 3)
        node = cluster.nodes[0]
        spare = self.start_server(**{**cluster.options, OPTION: ""})
        wait_until(lambda: node.call("CLUSTER", "SCALE", "SHARDS", 4), 20)
        reason = "node %s differs in %s" % (spare.id, OPTION)
        wait_until(lambda: reason in str(node.call("CLUSTER", "PLAN")), 30)
        self.assertIn(reason, cluster_cli.eir("scale", node.address, 4, "--cluster-timeout", 1000,
                                              status=1))
        pinned.restart(spare, "1-15")
        cluster_cli.eir("scale", node.address, 4)

    def test_a_spare_with_another_value_is_passed_over(self):
        cluster = self.start_cluster(shards=1, replicas=2, repl_diskless_sync_delay=0,
                                     **{OPTION: "1"})
        voters.wait_voters(cluster, 3)
        primary = cluster.primary_of(0)
        pinned.fill(primary, 1)
        spare = self.start_server(**{**cluster.options, OPTION: ""})
        wait_until(lambda: primary.call("CLUSTER", "SCALE", "SHARDS", 1, "REPLICAS", 3), 20)
        wait_until(lambda: "no spare has the " + OPTION in str(primary.call("CLUSTER", "PLAN")), 30)
        pinned.restart(spare, "1")
        wait_until(lambda: pinned.is_linked(spare), 30)

    def test_a_replica_follows_a_change_of_kind_only_together_with_its_primary(self):
        cluster = self.start_cluster(shards=1, replicas=1, form="commands", cluster_databases=2,
                                     repl_diskless_sync_delay=0, **SNAPSHOT)
        primary, replica = cluster.nodes
        pinned.fill(primary, 1)
        eirtest.wait_replicated(primary)
        # The replica may start with database 1 newly pinned, because its shard owns all slots.
        pinned.restart(replica, "1")
        pinned.wait_log(primary, "is refused: database 1 has keys")
        pinned.restart(primary, "1")
        cluster.wait_ok()
        self.assertEqual([pinned.keys(node, 1) for node in cluster.nodes], [KEYS, KEYS])

    def test_no_key_gets_into_a_closed_database_from_another(self):
        cluster = self.start_cluster(shards=1, replicas=1, form="commands",
                                     repl_diskless_sync_delay=0, **{OPTION: "1"}, **AOF)
        primary, replica = cluster.nodes
        key = eirtest.key_in_slot(8192)
        primary.call("SET", key, 1)
        eirtest.wait_replicated(primary)
        replica.options["cluster-databases"] = 2
        pinned.restart(replica, "")
        cluster.wait_ok()
        for request in ("MOVE", key, 1), ("COPY", key, key, "DB", 1):
            self.assertEqual(ask(primary, 0, request)[0].code, "NOREPLICAS")

    def test_standalone_client_mode_changes_to_pinned_databases_and_back(self):
        cluster = self.start_shard(replicas=1, repl_diskless_sync_delay=0)
        first = cluster.primary()
        second, = cluster.replicas_of(first)
        pinned.fill(first, 1)
        for mode in "cluster", "standalone":
            for node, other in (second, first), (first, second):
                node.options["cluster-client-mode"] = mode
                pinned.restart(node, "1-15")
                voters.wait_follows(node, other)
                cluster.wait_ok()
                voters.promote(cluster, node)
                self.assertEqual(sorted(ask(node, 1, ("KEYS", "*"))[0]), KEYS)

    def test_a_migration_from_before_the_edit_is_finished_by_fix(self):
        cluster = self.start_cluster(shards=2, replicas=0, form="commands", **SNAPSHOT)
        low, high = cluster.nodes
        key = eirtest.key_in_slot(8192)
        high.call("SET", key, 1)
        low.call("CLUSTER", "SETSLOT", 8192, "IMPORTING", high.id)
        high.call("CLUSTER", "SETSLOT", 8192, "MIGRATING", low.id)
        for node in cluster.nodes:
            pinned.restart(node, "1")
        wait_until(lambda: all(map(cluster.node_is_ok, cluster.nodes)), 20)
        wait_until(lambda: ask(high, 1, ("SET", "a", 1))[0].code == "TRYAGAIN", 20)
        self.assertEqual(ask(low, 1, ("ASKING",), ("SET", "a", 1))[1].code, "MOVED")
        cluster_cli.eir("fix", low.address)
        self.assertEqual(low.call("GET", key), b"1")
        pinned.fill(low, 1)


if __name__ == "__main__":
    eirtest.main()
