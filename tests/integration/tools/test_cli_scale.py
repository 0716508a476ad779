"""Tests eir-cli --cluster scale and drain, and what --cluster check reports about the wanted
numbers of shards and replicas."""
import json

import eirtest
from cluster_cli import Tool, eir, run
from eirtest import owned_slots, wait_until
from planner import PlannerCase, plan


class Case(PlannerCase):
    def start(self, shards, size, spares):
        self.cluster = self.form(shards, size)
        self.join(self.cluster, spares)
        self.first = self.cluster.nodes[0]

    def document(self, *words, status=0):
        done = run(eirtest.eir_cli(), *words, "--json")
        self.assertEqual(done.status, status, done)
        return json.loads(done.out)

    def expect_success(self, tool):
        done = tool.end()
        self.assertEqual((done.status, done.err), (0, ""), done.out)
        self.expect_healed(self.cluster)
        return done.out


class Scale(Case):
    def test_a_cluster_grows_shrinks_and_says_what_it_lacks(self):
        self.start(2, 2, spares=2)
        first = self.first.address
        self.assertIn("[OK] The cluster has 3 shards with 1 replica each, and 0 spares.",
                      eir("scale", first, "--cluster-shards", 3))
        self.assertEqual(len(self.cluster.primaries()), 3)
        self.assertNotIn("The shape is", eir("check", first))

        out = eir("scale", first, 4, "--cluster-timeout", 300, status=1)
        self.assertRegex(out, r"\[ERR\] The shape is not reached .*needs 2 more nodes")
        self.assertIn("stays in force", out)
        self.assertRegex(eir("check", first), r"\[WARNING\] The shape is waiting.*2 more nodes")
        self.assertEqual(self.document("check", first)["shape"]["missing_nodes"], 2)
        found = self.document("scale", first, 4, "--cluster-timeout", 1, status=1)
        self.assertFalse(found["ok"])
        self.assertIn("needs 2 more nodes", found["error"])

        found = self.document("scale", first, 2, "--cluster-replicas", 2)
        self.assertEqual((found["ok"], found["shape"]["shards"], found["shape"]["spares"]),
                         (True, 2, 0))
        self.expect_healed(self.cluster)

        self.cluster.replicas_of(self.cluster.primary_of(0))[0].kill()
        first = self.cluster.running()[0].address
        wait_until(lambda: "The shape is degraded" in run(eirtest.eir_cli(), "check", first).out)

    def test_it_outlives_its_node_and_waits_for_more_nodes(self):
        self.start(2, 2, spares=0)
        entry = self.cluster.primary_of(16383)
        tool = Tool(eirtest.eir_cli(), "scale", entry.address, 3, "--cluster-timeout", 600000)
        tool.read(until="needs 2 more nodes")
        entry.kill()
        wait_until(lambda: self.cluster.primary_of(16383))
        entry.start()
        self.join(self.cluster, 2)
        self.assertIn("[OK] The cluster has 3 shards", self.expect_success(tool))

    @eirtest.long
    def test_it_says_why_slots_do_not_move(self):
        self.start(2, 2, spares=2)
        for node in self.cluster.nodes:
            node.call("ACL", "SETUSER", "default", "-cluster|syncslots")
        tool = Tool(eirtest.eir_cli(), "scale", self.first.address, 3)
        tool.read(until="has failed")
        for node in self.cluster.nodes:
            node.call("ACL", "SETUSER", "default", "+@all")
        self.assertRegex(self.expect_success(tool),
                         "The last slot migration of .* has failed: .*NOPERM")

    def test_only_an_order_that_the_plan_shows_is_said_to_stay_in_force(self):
        self.start(2, 2, spares=0)
        timeout_ms = int(2500 * eirtest.PATIENCE)
        for words, undo in ((["scale", self.first.address, 3], ["SCALE", "SHARDS", 2]),
                            (["drain", self.first.address], ["UNDRAIN"])):
            tool = Tool(eirtest.eir_cli(), *words, "--cluster-timeout", timeout_ms)
            tool.read(until="more node")
            self.first.call("CLUSTER", *undo)
            done = tool.end()
            self.assertEqual(done.status, 1)
            self.assertIn("is no longer in force", done.out)
        tool = Tool(eirtest.eir_cli(), "drain", self.first.address, "--cluster-timeout", timeout_ms)
        tool.read(until="more node")
        for node in self.cluster.nodes:
            node.kill()
        self.assertIn("may still be in force", tool.end().out)

    def test_wrong_arguments_and_classic_mode_are_refused(self):
        lone = self.start_server(cluster_enabled="yes").address
        for words in ([], [0], ["many"], [3, "x"], [3, "--cluster-shards", 3],
                      [3, 1, "--cluster-replicas", 1], ["--cluster-replicas", 1]):
            self.assertIn("Give the number of shards", eir("scale", lone, *words, status=1))
        self.assertIn("Wrong number", eir("scale", lone, 1, 2, 3, status=1))
        self.assertIn("from 1 to", eir("scale", lone, 10 ** 9, status=1))
        self.assertIn("consensus mode", eir("scale", lone, 2, status=1))
        self.assertIn("consensus mode", eir("drain", lone, status=1))
        self.assertIn("No such node", eir("drain", lone, "0" * 40, status=1))
        self.assertIn("not configured as a cluster node",
                      eir("drain", self.start_server().address, status=1))


class Drain(Case):
    def test_a_primary_is_drained_when_a_spare_comes(self):
        self.start(2, 2, spares=0)
        primary = self.cluster.primary_of(16383)
        out = eir("drain", primary.address, "--cluster-timeout", 300, status=1)
        self.assertRegex(out, r"\[ERR\] The node cannot go yet .*needs 1 more node")
        tool = Tool(eirtest.eir_cli(), "drain", primary.address, "--cluster-timeout", 600000)
        tool.read(until="needs 1 more node")
        self.join(self.cluster, 1)
        self.assertIn("%s (%s) is drained, and can go" % (primary.id, primary.address),
                      self.expect_success(tool))
        self.assertEqual((owned_slots(primary.client()), primary.call("ROLE")[0]),
                         (set(), b"master"))
        found = self.document("drain", self.first.address, primary.id)
        self.assertEqual((found["ok"], found["node"]), (True, primary.id))
        primary.kill()
        self.expect_healed(self.cluster)
        self.assertEqual(plan(self.cluster.running()[0])["degraded-shards"], 0)


if __name__ == "__main__":
    eirtest.main()
