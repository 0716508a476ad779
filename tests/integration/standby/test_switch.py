"""What `standby switch` reports when something fails or interferes after its checks."""
import os

import cluster_cli
import eirtest
import sites
import voters
from eirtest import wait_until
from sites import roles_of, status_of


def begin_switch(standby, other):
    return cluster_cli.Tool(eirtest.eir_cli(), "standby", "switch", standby.nodes[0].address,
                            other.address)


class Switch(sites.TestCase):
    def test_a_late_order_is_refused(self):
        a, _ = self.start_pair()
        status = status_of(a.nodes[0])
        with a.nodes[0].client() as client:
            for deadline in int(status["time_ms"]) - 1000, "soon":
                self.assertIn("deadline", str(client.ask("CLUSTER", "STANDBY", "YIELD",
                                                         status["pair"], 1, deadline)))
        self.assertEqual(roles_of(a), {"active"})

    def test_a_promotion_or_an_end_is_not_taken_for_the_switch(self):
        a, b = self.start_pair()
        end = "END", status_of(a.nodes[0])["pair"]
        for active, standby, words in (a, b, ["PROMOTE"]), (b, a, end):
            self.wait_streaming(standby)
            active.link.is_stalled = True
            tool = begin_switch(standby, active.nodes[0])
            wait_until(lambda site=active: roles_of(site) == {"yielding"})
            standby.nodes[0].call("CLUSTER", "STANDBY", *words)
            self.assertRegex(tool.end().out, r"\[ERR\] \S+ got its role from another command")
            active.link.is_stalled = False

    def test_promote_leaves_a_switch_alone_while_the_sites_have_contact(self):
        a, b = self.start_pair(replicas=2, node_timeout_ms=60000, cluster_silence_timeout=0)
        voters.wait_all_vote(b)
        b.link.targets = [b.nodes[0].port]
        with voters.stopped(*b.nodes[1:]):  # so the standby cannot decide
            a.nodes[0].call("CLUSTER", "STANDBY", "YIELD", status_of(a.nodes[0])["pair"], 1)
            wait_until(lambda: roles_of(a) == {"yielding"})
            self.assertIn("is in a switch", self.standby("promote", a, "-t", 10, status=1))
            b.link.delay = 0.4
            self.assertIn("is in a switch", self.standby("promote", a, status=1))
            self.standby("promote", a, "--cluster-yes")

    @eirtest.long
    def test_promote_lets_a_switch_end_although_its_probe_fails(self):
        a, b = self.start_pair(replicas=2)
        voters.wait_all_vote(a)
        node = next(node for node in a.nodes if node is not voters.leader_of(a))
        node.call("CONFIG", "SET", "standby-user", "nobody", "standby-auth", "wrong")
        a.link.is_stalled = True  # so no heartbeat arrives, and the standby cancels the switch
        node.call("CLUSTER", "STANDBY", "YIELD", status_of(node)["pair"], 1)
        wait_until(lambda: status_of(node)["role"] == "yielding")
        self.assertIn("has left the switch",
                      self.standby("promote", node.address, "-t", 30, status=1))

    def test_a_switch_is_reported_although_the_old_site_has_become_unreachable(self):
        a, b = self.start_pair()
        way = self.new_link([a.nodes[0].port])
        a.link.is_stalled = True
        tool = begin_switch(b, way)
        wait_until(lambda: roles_of(a) == {"yielding"})
        way.targets = []
        way.cut()
        a.link.is_stalled = False
        self.assertRegex(tool.end().out, r"(?s)does not answer.*\[OK\] \S+ is active")

    @eirtest.long
    def test_a_switch_whose_order_was_never_answered_is_no_error(self):
        a, b = self.start_pair()
        way = self.new_link([a.nodes[0].port])
        way.delay = 0.5
        tool = begin_switch(b, way)
        wait_until(lambda: roles_of(a) != {"active"})
        way.is_stalled = True
        out = tool.end().out
        self.assertRegex(out, r"(?s)does not answer.*\[OK\] \S+ is active")
        self.assertNotIn("[ERR]", out)

    @eirtest.long
    def test_a_cancellation_is_reported_although_the_old_site_is_silent(self):
        a, b = self.start_pair()
        way = self.new_link([a.nodes[0].port])
        a.link.is_stalled = True
        tool = begin_switch(b, way)
        wait_until(lambda: roles_of(a) == {"yielding"})
        way.is_stalled = True
        self.assertIn("has cancelled the switch", tool.end().out)
        wait_until(lambda: (roles_of(a), roles_of(b)) == ({"active"}, {"standby"}))

    @eirtest.long
    def test_a_switch_tells_of_lost_contact_and_of_its_cancellation(self):
        a, b = self.start_pair()
        direct = b.nodes[0].address, a.nodes[0].address
        a.link.is_stalled = True
        self.assertIn("neither site accepts writes",
                      self.standby("switch", *direct, "--cluster-timeout", 300, status=1))
        b.link.is_stalled = True
        wait_until(lambda: (roles_of(a), roles_of(b)) == ({"yielding"}, {"standby"}))
        a.link.is_stalled = False
        wait_until(lambda: roles_of(a) == {"standby"})
        b.link.is_stalled = False

        # This write needs 20 s on the link, so the yield behind it does not arrive in time.
        self.wait_streaming(a)
        b.link.rate = 100_000
        b.nodes[0].call("SET", "key", os.urandom(2_000_000))
        self.assertIn("was cancelled", self.standby("switch", *reversed(direct), status=1))
        self.assertEqual(b.nodes[0].call("SET", "other", "value"), "OK")
        b.link.rate = float("inf")
        self.wait_equal(b, a)

        # One direction is enough to cancel a switch.
        self.wait_streaming(a)
        b.link.is_stalled = True
        self.assertIn("was cancelled", self.standby("switch", *reversed(direct), status=1))
        self.assertEqual(b.nodes[0].call("SET", "other", "again"), "OK")


if __name__ == "__main__":
    eirtest.main()
