"""Tests health reports. While some slots are not served, no node or tool may report "ok", and all
must give the same reason and the same remedy."""
import json
import os
import shutil

import cli
import eirtest
from eirtest import SLOT_COUNT, wait_until
from voters import VotersCase, info, is_primary, kill_all, stopped
from web.pages import ask, give_pages, status

RECOVER = "eir-cli --cluster recover HOST:PORT"
KEYS = eirtest.keys_of_slots([0, 8000, 16000])
PING = 0  # the type number of PING messages on the cluster bus


def as_map(reply):
    return {name.decode(): value.decode() if isinstance(value, bytes) else value
            for name, value in zip(reply[::2], reply[1::2])}


def health(node):
    return as_map(node.call("CLUSTER", "HEALTH"))


def worst(node):
    problems = health(node)["problems"]
    return as_map(problems[0]) if problems else {"kind": None}


def tool(*words):
    return cli.eir(*words, text=True, seconds=60)


def check(node, *options):
    return tool(*options, "--cluster", "check", node.address)


def stop_replication(primary, *replicas):
    for replica in replicas:
        replica.call("CONFIG", "SET", "primaryuser", "nobody", "primaryauth", "outdated")
    primary.call("CLIENT", "KILL", "TYPE", "replica")


class Health(VotersCase):
    def start(self, shards=3, size=2, **options):
        cluster = self.new_cluster(shards, size, **options)
        give_pages(cluster.nodes)
        self.settle(cluster.start())
        for primary in cluster.primaries():
            eirtest.wait_replicated(primary, size - 1)
        return cluster

    def wait_all(self, nodes, kind, state):
        for node in nodes:
            wait_until(lambda node=node: worst(node)["kind"] == kind and
                       info(node)["cluster_state"] == state, 30, "%s says %s" % (node.name, kind))

    def test_every_node_tells_of_a_shard_that_waits(self):
        cluster = self.start(cluster_accept_loss="no", cluster_secret="s" * 32)
        primary, other = cluster.primary_of(0), cluster.primary_of(8000)
        replica, = cluster.replicas_of(primary)
        awaited, count = replica.id, int(info(primary)["eir_slots_owned"])
        replica.kill()
        self.wait_all(cluster.running(), "node-down", "ok")
        self.assertEqual((health(other)["state"], check(other).status), ("at-risk", 0))
        primary.kill()
        primary.start()
        self.wait_all(cluster.running(), "awaits-node", "fail")
        problem, summary = worst(primary), health(primary)["summary"]
        self.assertEqual((problem["node"], problem["slots"], problem["until"]),
                         (awaited, "0-%d" % (count - 1), None))
        self.assertIn(RECOVER, problem["remedy"])
        self.assertEqual(as_map(health(primary)["copy"])["wait"], "awaits-node")
        for node in cluster.running():
            wait_until(lambda node=node: "%s. %s" % (summary, problem["remedy"]) in node.log())
            self.assertEqual({**worst(node), "since": 0}, {**problem, "since": 0})
            self.assertEqual(int(info(node)["cluster_slots_ok"]), SLOT_COUNT - count)
            self.assertEqual(status(node)["health"]["summary"], summary)
        self.assertIn("\neir_slots_refused %d\n" % count, ask(other.pages, "/metrics")[1])
        checked = check(other)
        self.assertEqual(checked.status, 1)
        remedy = problem["remedy"].replace("HOST:PORT", other.address)
        self.assertIn("%s. %s" % (problem["reason"], remedy), checked.out)
        self.assertEqual(status(other)["health"]["remedy"], remedy)
        self.assertIn("[ERR]", checked.out.splitlines()[-1])
        # The health report changes no behaviour: the other node still accepts writes and is ready.
        self.assertEqual(other.call("SET", KEYS[8000], "v"), "OK")
        wait_until(lambda: ask(other.pages, "/ready")[0] == 200)

    def test_nobody_says_ok_without_a_quorum(self):
        cluster = self.start(1, 3, node_timeout_ms=120000)
        primary = cluster.primary_of(0)
        replicas = cluster.replicas_of(primary)
        with stopped(*replicas):
            for node in replicas:
                node.kill()
        self.wait_all([primary], "no-quorum", "fail")
        checked = check(primary, "--json")
        found = json.loads(checked.out)
        self.assertEqual((checked.status, found["ok"], found["health"]), (1, False, "down"))
        self.assertIn(RECOVER, found["problems"][0]["remedy"])
        seeds = [primary.address]
        new = self.start_server(**{**cluster.options, "cluster_seeds": seeds})
        self.wait_all([new], "no-quorum", "fail")
        self.assertNotIn("Cluster state changed: ok", new.log())
        for node in replicas:
            node.start()
        self.wait_all([*cluster.nodes, new], None, "ok")
        wait_until(lambda: "All slots are served again" in primary.log())

    def test_a_loss_is_shown_everywhere_until_it_is_acknowledged(self):
        cluster = self.start()
        primary, other = cluster.primary_of(0), cluster.primary_of(8000)
        shard = [primary, *cluster.replicas_of(primary)]
        with stopped(*shard):
            for node in shard:
                node.kill()
        for node in shard:
            node.start()
        self.wait_all(cluster.nodes, "loss", "ok")
        for node in cluster.nodes:
            self.assertRegex(status(node)["health"]["summary"], r"slots 0-\d+ has lost data")
            self.assertEqual(info(node)["eir_data_losses"], "1")
        self.assertEqual(check(other).status, 0)
        self.assertEqual(other.call("CLUSTER", "ACKNOWLEDGE-LOSS"), "OK")
        self.wait_all(cluster.nodes, None, "ok")

    def test_after_a_full_restart_the_first_ok_means_that_all_shards_take_writes(self):
        cluster = self.start(appendonly="yes")
        kill_all(cluster)
        for node in cluster.nodes:
            node.start()
        wait_until(lambda: any(info(node)["cluster_state"] == "ok" for node in cluster.nodes), 30)
        replies = []
        for node in filter(is_primary, cluster.nodes):
            with node.client() as client:
                replies += [client.ask("SET", key, "v") for key in KEYS.values()]
        self.assertEqual(replies.count("OK"), len(KEYS), replies)

    def test_ok_does_not_begin_while_only_the_first_node_suspects_a_missing_primary(self):
        cluster = self.start(3, 1, appendonly="yes", node_timeout_ms=5000)
        first, second, missing = (cluster.primary_of(slot) for slot in sorted(KEYS))
        missing_id = missing.id
        kill_all(cluster)
        first.start()
        # Wait until the first node has timed out on its silent peers, and counts their slots as
        # failed.
        wait_until(lambda: int(info(first)["cluster_slots_fail"]) > 0, 30)
        second.start()
        with first.client() as client:
            wait_until(lambda: client.ask("SET", KEYS[0], "v") == "OK" or
                       worst(first)["kind"] == "primary-down", 30)
        wait_until(lambda: any(line.startswith(missing_id) and "fail" in line for line in
                               first.call("CLUSTER", "NODES").decode().splitlines()), 30)
        problems = [as_map(problem) for problem in health(first)["problems"]]
        kinds = [problem["kind"] for problem in problems if problem["node"] == missing_id]
        self.assertIn(kinds[0], ("primary-unheard", "primary-down"))
        self.assertEqual(info(first)["cluster_state"], "fail")

    def restart_without_pongs(self, node_timeout_ms):
        """Restarts a primary, while the other primaries answer its heartbeats but drop its
        PINGs."""
        cluster = self.start(3, 1, appendonly="yes", node_timeout_ms=node_timeout_ms)
        node, *others = (cluster.primary_of(slot) for slot in sorted(KEYS))
        node.kill()
        for other in others:
            other.call("DEBUG", "DROP-CLUSTER-PACKET-FILTER", PING)
        node.start()
        with node.client() as client:
            wait_until(lambda: client.ask("SET", KEYS[0], "v") == "OK", 30)
        return node, others

    def test_a_heartbeat_does_not_prove_that_a_primary_serves(self):
        node, others = self.restart_without_pongs(120000)
        self.assertEqual([as_map(problem)["kind"] for problem in health(node)["problems"]][:2],
                         ["primary-unheard"] * 2)
        self.assertEqual(info(node)["cluster_state"], "fail")
        for other in others:
            other.call("DEBUG", "DROP-CLUSTER-PACKET-FILTER", -1)
            node.call("DEBUG", "CLUSTERLINK", "KILL", "TO", other.id)
        self.wait_all([node], None, "ok")

    def test_the_wait_for_the_report_of_a_running_primary_has_a_bound(self):
        node, _ = self.restart_without_pongs(5000)
        wait_until(lambda: info(node)["cluster_state"] == "ok", 30)

    def test_every_node_says_why_a_crashed_primary_is_not_replaced(self):
        cluster = self.start(1, 3, node_timeout_ms=120000)
        primary = cluster.primary_of(0)
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        primary.kill()
        self.wait_all(cluster.running(), "not-replaced", "fail")
        for node in cluster.running():
            self.assertIn("no replica that could take over", worst(node)["reason"])

    def test_a_replica_that_does_not_replicate_is_no_copy_on_any_node(self):
        cluster = self.start(1, 3, node_timeout_ms=3000)
        primary = cluster.primary_of(0)
        first, second = cluster.replicas_of(primary)
        stop_replication(primary, first, second)
        for node in cluster.nodes:
            wait_until(lambda node=node: len(health(node)["problems"]) == 2, 30)
            self.assertEqual((health(node)["state"], worst(node)["kind"]),
                             ("at-risk", "not-replicating"))
            self.assertEqual(as_map(node.call("CLUSTER", "CONSENSUS"))["losses-survived"], 0)
        self.assertIn("\neir_successors 0\n", ask(primary.pages, "/metrics")[1])
        self.assertIn("[WARNING] Replica %s does not replicate" % first.address, check(primary).out)
        wait_until(lambda: primary.log().count("counts as no copy") == 2, 30)
        self.assertEqual(primary.call("SET", KEYS[0], "v"), "OK")

        first.call("CONFIG", "SET", "primaryuser", "", "primaryauth", "")
        for node in cluster.nodes:
            wait_until(lambda node=node: info(node)["eir_losses_survived"] == "1", 30)
            self.assertEqual(worst(node)["node"], second.id)
            self.assertIn("has 2 running nodes in sync",
                          str(node.client().ask("CONFIG", "SET", "cluster-sync-copies", 3)))
        self.assertIn("acknowledges writes again", primary.log())

        # The health report shows when a replica stopped replicating. A failover must not change
        # that time: the new primary learns it from the old primary's report.
        since = worst(first)["since"]
        first.call("CLUSTER", "FAILOVER")
        wait_until(lambda: is_primary(first) and worst(first)["kind"] == "not-replicating", 30)
        self.assertLess(worst(first)["since"], since + 3000)
        second.call("CONFIG", "SET", "primaryuser", "", "primaryauth", "")
        self.wait_all(cluster.nodes, None, "ok")

    def test_the_page_dates_a_full_outage_from_the_failure_and_blames_one_shard(self):
        cluster = self.start(3, 1, node_timeout_ms=3000)
        lost, viewer = cluster.primary_of(0), cluster.primary_of(8000)
        lost.kill()
        wait_until(lambda: status(viewer)["health"]["impact"] == "All requests are refused", 30)
        found = status(viewer)
        blamed, = (node for node in found["nodes"] if node["shard_down"])
        self.assertEqual(blamed["address"], lost.address)
        # A primary without a replica is marked FAIL only after the node timeout.
        self.assertGreater(found["health"]["since"], blamed["down_since"] + 1000)

    def test_a_first_start_with_a_late_node_is_no_outage(self):
        cluster = self.new_cluster(3, 2)
        first, *others, late = cluster.nodes
        for node in first, *others:
            node.start()
        # An outage is logged once it has lasted for cluster-silence-timeout.
        wait_until(lambda: int(others[-1].client().info()["uptime_in_seconds"]) > 3)
        late.start()
        self.settle(cluster)
        for node in cluster.nodes:
            self.assertNotIn(RECOVER, node.log())

    def test_a_deleted_replica_is_missed_and_says_how_it_can_return(self):
        cluster = self.start(2, 2)
        primary = cluster.primary_of(0)
        gone, = cluster.replicas_of(primary)
        its_id = gone.id
        gone.kill()
        self.assertEqual(tool("--cluster", "del-node", primary.address, its_id).status, 0)
        self.wait_all(cluster.running(), "no-replica", "ok")
        self.assertEqual(worst(primary)["node"], primary.id)

        gone.start()
        self.wait_all([gone], "removed", "fail")
        advice = "%(reason)s. %(remedy)s" % worst(gone)
        self.assertIn("an empty directory", advice)
        self.assertEqual(len(health(gone)["problems"]), 1)
        wait_until(lambda: advice in gone.log(), 30)
        for words in ["check"], ["recover"], ["add-node", primary.address]:
            said = tool("--cluster", words[0], gone.address, *words[1:]).out
            self.assertIn(advice, said)
        gone.kill()
        shutil.rmtree(gone.folder)
        os.mkdir(gone.folder)
        # Give the node the primary as its seed: until now its only seed may have been itself.
        gone.options["cluster-seeds"] = [primary.address]
        gone.start()
        self.wait_all(cluster.nodes, None, "ok")

    @eirtest.needs_release
    def test_the_last_release_is_reported_on_and_reads_our_reports(self):
        programs = [eirtest.eir_server(), eirtest.released_server()]
        cluster = eirtest.Cluster(shards=1, replicas=1, form="commands", programs=programs,
                                  node_timeout_ms=3000)
        self._servers += cluster.nodes
        give_pages(cluster.nodes)
        ours, released = cluster.start().nodes
        stop_replication(ours, released)
        self.wait_all([ours], "not-replicating", "ok")
        ours.call("CONFIG", "SET", "min-replicas-to-write", 1)
        self.wait_all([released], "refuses-writes", "ok")
        wait_until(lambda: status(released)["nodes"][1]["stats"], 30)

    def expect_check_without_the_command(self, program):
        cluster = self.start_cluster(replicas=0, form="commands", programs=[program],
                                     node_timeout_ms=1000, enable_debug_command="yes")
        first, deaf, _ = cluster.nodes
        self.assertEqual(check(first).status, 0)
        deaf.call("DEBUG", "DROP-CLUSTER-PACKET-FILTER", -2)
        wait_until(lambda: info(deaf)["cluster_state"] == "fail", 20)
        checked = check(first)
        self.assertEqual(checked.status, 1)
        self.assertIn("does not serve its slots", checked.out)

    @eirtest.long
    @eirtest.needs_peer
    def test_the_check_finds_a_valkey_node_that_refuses(self):
        self.expect_check_without_the_command(eirtest.peer("valkey-server"))


if __name__ == "__main__":
    eirtest.main()
