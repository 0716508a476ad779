"""A cluster with declared numbers of shards and replicas replaces lost replicas, drains nodes, and
spreads its shards over zones."""
import eirtest
from eirtest import wait_until
from planner import Data, PlannerCase, order, plan, slots_by_node, wait_plan


class Drain(PlannerCase):
    def test_a_drained_primary_can_go_and_the_brake_holds_it_back(self):
        cluster = self.form(2, 2)
        data = Data(cluster).write(100)
        spare, = self.join(cluster)
        drained, asked = cluster.primaries()
        before = slots_by_node(cluster)
        order(asked, "PAUSE-PLAN")
        order(drained, "DRAIN")
        waiting = [{"node": drained.id, "can-go": 0}]
        wait_plan(asked, state="paused", pause_seconds=-1, draining=waiting)
        order(asked, "UNDRAIN", drained.id)
        wait_plan(asked, draining=[])
        order(asked, "DRAIN", drained.id)
        self.assertEqual((slots_by_node(cluster), spare.call("DBSIZE")), (before, 0))

        with eirtest.Writer(cluster) as writer:
            order(asked, "PAUSE-PLAN", 1)
            wait_plan(asked, draining=[dict(waiting[0], **{"can-go": 1})])
            writer.wait_progress(10)
        drained.kill()
        self.assertEqual(writer.lost(cluster), {})
        self.expect_shape(cluster, 2, 1)
        self.assertGreater(spare.call("DBSIZE"), 0)
        data.check()

    def test_a_plan_is_answered_in_a_pipeline_and_in_a_transaction(self):
        node = self.form(1, 3).nodes[0]
        with node.client() as client:
            *_, alone, pong, _, _, _, _, executed = client.pipeline([
                ("CLUSTER", "PLAN"), ("PING",), ("MULTI",), ("CLUSTER", "PLAN"),
                ("CLUSTER", "PIN", 0, 9), ("CLUSTER", "PLAN"), ("EXEC",)])
            self.assertEqual((alone[0], pong), (b"state", "PONG"))
            self.assertEqual([executed[0][0], executed[1], executed[2][0]],
                             [b"state", "OK", b"state"])
            client.send("CLIENT", "REPLY", "SKIP")
            client.send("CLUSTER", "PLAN")
            self.assertEqual(client.call("PING"), "PONG")
            client.send("CLUSTER", "PLAN")  # the client disconnects before the reply
        wait_plan(node, pinned="0-9")


class Zones(PlannerCase):
    def zones_of_shards(self, cluster):
        return [len({node.options["availability-zone"]
                     for node in [primary, *cluster.replicas_of(primary)]})
                for primary in cluster.primaries()]

    def test_a_spare_replaces_a_lost_zone_and_the_shards_spread_when_it_is_back(self):
        cluster = self.new_cluster(2, 2, node_timeout_ms=2000)
        for node, zone in zip(cluster.nodes, "aabc"):
            node.options["availability-zone"] = zone
        data = Data(self.settle(cluster.start())).write(100)
        self.join(cluster, availability_zone="a")
        asked = cluster.nodes[0]
        order(asked, "SCALE", "SHARDS", 2, "REPLICAS", 1)
        wait_until(lambda: self.zones_of_shards(cluster) == [2, 2], 30, "the shards are spread")
        self.expect_shape(cluster, 2, 1)

        lost = cluster.nodes[3]
        lost.kill()
        wait_plan(asked, degraded_shards=1)
        wait_plan(asked, 60, degraded_shards=0, spares=0)
        self.expect_shape(cluster, 2, 1)
        self.assertEqual(sorted(self.zones_of_shards(cluster)), [1, 2])
        data.check()

        lost.start()
        wait_until(lambda: self.zones_of_shards(cluster) == [2, 2], 60, "they are spread again")
        self.expect_shape(cluster, 2, 1)
        self.assertEqual(plan(asked)["spares"], 1)
        data.check()


if __name__ == "__main__":
    eirtest.main()
