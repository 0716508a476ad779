"""`status`, `follow`, `switch` and `promote` name what would break the application."""
import os
import pathlib
import re

import cluster_cli
import eirtest
import sites
import voters
from eirtest import wait_until
from hosts import wrong_clock
from sites import roles_of, status_of


class Readiness(sites.TestCase):
    def test_a_user_that_the_standby_lacks_stops_a_switch(self):
        a, b = self.start_two()
        for node in a.nodes:
            node.call("ACL", "SETUSER", "shop", "on", ">one", "+get")
            node.call("ACL", "SETUSER", "retired", "off")
        b.nodes[0].call("ACL", "SETUSER", "shop", "on", ">one", "+get")
        lacks = r"node %s lacks users of the active cluster: shop\." % b.nodes[1].address
        self.assertRegex(self.standby("follow", b.nodes[0].address, a), lacks)
        wait_until(lambda: status_of(b.nodes[0])["state"] == "streaming")
        b.wait_ok()
        for words in ["status", b.nodes[0].address], ["switch", b.nodes[0].address]:
            self.assertRegex(self.standby(*words, status=1), lacks)
        self.assertRegex(self.standby("status", a, b.nodes[1].address, status=1), lacks)

        b.nodes[1].call("ACL", "SETUSER", "shop", "on", ">two", "+get")
        self.wait_streaming(b)
        self.assertRegex(self.standby("status", b), r"other passwords or permissions .*: shop\.")
        b.nodes[1].call("ACL", "DELUSER", "shop")
        self.standby("switch", b, "--cluster-yes")

    def test_clocks_that_differ_stop_a_switch(self):
        a, b = self.new_site("a"), self.new_site("b")
        environment = wrong_clock.environment(self.folder, 300)
        for node in b.nodes:
            node.environment = environment
        self.start_sites(a, b)
        self.assertRegex(self.standby("follow", b, a), r"clock of \S+ is (299|300) s ahead of")
        wait_until(lambda: status_of(b.nodes[0])["state"] == "streaming")
        b.wait_ok()
        for words in ["status", a], ["status", b], ["switch", b]:
            self.assertIn("the sites' clocks differ", self.standby(*words, status=1))
        self.assertEqual(roles_of(a), {"active"})

    def test_a_stale_password_is_named_while_the_links_still_work(self):
        a, b = self.start_pair(standby_user="default", standby_auth="old")
        for node in a.nodes + b.nodes:
            node.require("new")
        self.tool_options = ("-a", "new")
        for words in ["status", a], ["status", b], ["switch", b]:
            self.assertIn("standby-auth", self.standby(*words, status=1))
        for node in a.nodes + b.nodes:
            node.call("CONFIG", "SET", "standby-auth", "new")
        self.switch_to(b)

    def test_every_node_of_the_other_site_is_checked(self):
        a, b = self.start_pair()
        for site in a, b:
            site.link.targets = [site.nodes[0].port]
        commands = ["status", a], ["status", b], ["switch", b]
        a.nodes[1].call("ACL", "SETUSER", "shop", "on", ">one", "+get")
        for words in commands:
            self.assertIn("lacks users of the active cluster: shop", self.standby(*words, status=1))
        a.nodes[1].call("ACL", "DELUSER", "shop")
        for node, refusing in (a.nodes[1], commands), (b.nodes[1], commands[:2]):
            node.call("CONFIG", "SET", "standby-user", "nobody", "standby-auth", "wrong")
            for words in refusing:
                self.assertRegex(self.standby(*words, status=1), node.id + ".* cannot link")
            node.call("CONFIG", "SET", "standby-user", "", "standby-auth", "")
        self.assertEqual(roles_of(a), {"active"})
        a.nodes[1].call("CONFIG", "SET", "standby-user", "nobody", "standby-auth", "wrong")
        self.assertIn("cannot link", self.standby("switch", b, "--cluster-yes"))

    def test_nodes_of_the_other_site_that_the_tool_cannot_ask_get_one_warning(self):
        a, b = self.start_pair(replicas=2)
        a.link.targets = [a.nodes[0].port]
        for node in a.nodes[1:]:
            node.require("unknown to the tool")
        for verb in "status", "switch":
            text = self.standby(verb, b)
            self.assertIn("2 of the other site's nodes were not checked", text)
            self.assertEqual(text.count("[WARNING]"), 1, text)

    def test_a_refused_promotion_names_users_and_clocks(self):
        a, b = self.new_site("a"), self.new_site("b")
        environment = wrong_clock.environment(self.folder, 300)
        for node in b.nodes:
            node.environment = environment
        self.start_sites(a, b)
        self.standby("follow", b, a)
        a.nodes[1].call("ACL", "SETUSER", "shop", "on", ">one", "+get")
        self.assertRegex(self.standby("promote", b, "-t", 30, status=1),
                         r"(?s): shop\..*\[ERR\].*lacks users, and the sites' clocks differ")

    def test_the_obstacle_of_a_dead_replica_says_that_it_may_be_down(self):
        _, b = self.start_pair(replicas=2, node_timeout_ms=60_000)
        b.wait_ok()
        b.nodes[2].kill()
        wait_until(lambda: "or is down" in status_of(b.nodes[0])["obstacle"])

    def start_stopped(self):
        a, b = self.start_pair()
        a.nodes[0].call("SET", "key", "value")
        self.wait_equal(a, b)
        conf = pathlib.Path(a.nodes[0].folder, "nodes.conf")
        wait_until(lambda: re.search(r"eir-lineage \w+:\d+:1", conf.read_text()))
        voters.kill_all(a)
        self.start_sites(a)
        wait_until(lambda: all(status_of(site.nodes[0])["state"] == "stopped" for site in (a, b)))
        # A site that has asked during the outage reports that until its next question.
        wait_until(lambda: not any(status_of(node).get("contact_error")
                                   for node in a.nodes + b.nodes))
        return a, b

    def test_the_advice_for_a_stop_keeps_the_addresses(self):
        a, b = self.start_stopped()
        advice = "standby follow %s %s --cluster-yes" % (b.link.address, a.link.address)
        for verb, site in ("status", a), ("status", b), ("switch", b):
            self.assertIn(advice, self.standby(verb, site.nodes[1].address, status=1))
        nowhere = "127.0.0.1:%d" % eirtest.free_port()
        self.assertIn("standby follow HOST:PORT %s " % a.link.address,
                      self.standby("status", b.nodes[1].address, nowhere, status=1))

    def test_a_loss_that_a_promotion_has_made_good_is_reported_no_more(self):
        a, b = self.start_stopped()

        def losses():
            return {int(voters.info(node)["eir_data_losses"]) for node in a.nodes}
        wait_until(lambda: losses() == {1})
        self.standby("promote", b, "--cluster-yes")
        wait_until(lambda: losses() == {0})
        self.assertEqual(a.primary_of(0).call("GET", "key"), b"value")

    def test_a_high_age_fails_the_status_of_a_shard_that_streams(self):
        a, b = self.start_pair()
        a.link.rate = 50_000  # the heartbeats wait behind the value
        a.nodes[0].call("SET", "key", os.urandom(10_000_000))
        wait_until(lambda: int(status_of(b.nodes[0])["age_ms"]) > 2000)
        self.assertRegex(self.standby("status", b, status=1), r"(?s)streaming, age.*lags by more")

    def test_follow_refuses_a_standby_with_too_few_nodes(self):
        a, b = self.start_sites(self.new_site("a", shards=2, replicas=0), self.new_site("b"))
        self.assertIn("needs 2 more nodes", self.standby("follow", b, a, status=1))
        self.assertEqual(roles_of(a) | roles_of(b), {"none"})
        self.standby("follow", b, a, "--cluster-yes")
        self.assertIn("needs 2 more nodes", self.standby("status", b, status=1))

    def test_a_refused_promotion_names_all_that_consent_would_override(self):
        _, b = self.start_pair(shards=3, replicas=0)
        b.nodes[2].kill()
        self.assertRegex(self.standby("promote", b.nodes[0].address, status=1),
                         "still reaches the active cluster.*unknown age.*--cluster-yes")

    def test_a_dead_shard_of_the_active_cluster_leads_to_a_promotion(self):
        a, b = self.start_pair(shards=3, replicas=0, node_timeout_ms=2000)
        voters.wait_all_vote(a)
        a.link.targets = [a.nodes[0].port]
        a.primary_of(16383).kill()
        wait_until(lambda: status_of(b.primary_of(16383))["state"] == "down")
        self.assertIn("'standby promote'", self.standby("switch", b, status=1))
        self.assertNotIn("standby switch", self.standby("promote", b, status=1))
        wait_until(lambda: "The standby at %s may have the writes" % b.link.address in
                   cluster_cli.eir("recover", a.nodes[0].address, "--cluster-simulate"))

    def test_an_unknown_authority_is_named(self):
        a = self.start_encrypted_cluster(shards=1, replicas=1, standby_tls="yes")
        self.authority = self.new_authority("theirs")
        other = self.start_encrypted()
        with self.assertRaisesRegex(eirtest.ReplyError, "TLS handshake failed: .*certificate"):
            a.nodes[0].call("CLUSTER", "STANDBY", "CHECK", "127.0.0.1", other.port)

    def test_pairing_logs_no_lost_contact(self):
        a, b = self.start_two()
        a.nodes[0].call("CLUSTER", "STANDBY", "PAIR", "1" * 40, "ACTIVE", "127.0.0.1", b.link.port)
        wait_until(lambda: b.link.carried > 0)
        self.standby("follow", b, a)
        self.wait_streaming(b)
        self.assertNotIn("not in this pair", "".join(node.log() for node in a.nodes + b.nodes))

    def test_one_saved_file_does_not_replace_all_shards(self):
        cluster = self.start_cluster(shards=2, replicas=0)
        node = cluster.primary_of(0)
        cluster.primary_of(16383).call("SET", eirtest.key_in_slot(16383), "other")
        eirtest.save(node)
        path = os.path.join(self.folder, "removed-1.rdb")
        os.rename(os.path.join(node.folder, "dump.rdb"), path)
        flush = "--cluster-flush", voters.info(node)["eir_cluster_id"]
        self.assertIn("the data of one shard",
                      cluster_cli.eir("restore", node.address, path, *flush, status=1))
        self.assertEqual(cluster.primary_of(16383).call("DBSIZE"), 1)


if __name__ == "__main__":
    eirtest.main()
