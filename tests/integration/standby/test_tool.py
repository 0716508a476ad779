"""eir-cli --cluster standby: what each verb refuses, and how other subcommands treat a standby."""
import json
import os
import re

import cluster_cli
import eirtest
import planner
import sites
import voters
from eirtest import wait_until
from sites import roles_of, status_of

LIBRARY = "#!lua name=one\nredis.register_function('one', function() return 1 end)"


def pair(site, role, other):
    site.nodes[0].call("CLUSTER", "STANDBY", "PAIR", "1" * 40, role, "127.0.0.1", other.link.port)
    wait_until(lambda: roles_of(site) == {role.lower()})


class Case(sites.TestCase):
    def refused(self, reason, *words):
        """Expects a refusal that changes no role, address or key, and returns its text."""
        def state():
            return [(node.call("DEBUG", "DIGEST"), node.call("FUNCTION", "LIST"),
                     *map(status_of(node).get, ("role", "pair", "generation", "port")))
                    for node in self._servers if node.is_running()]
        before = state()
        text = self.standby(*words, status=1)
        self.assertRegex(text, reason)
        self.assertEqual(state(), before)
        return text


class Follow(Case):
    def test_wrong_arguments_show_the_usage(self):
        address = "127.0.0.1:%d" % eirtest.free_port()
        for words in ([], ["status"], ["folow", address], ["follow", address],
                      ["promote", address, address], ["end", "7000"]):
            self.refused("Usage: eir-cli --cluster standby", *words)

    def test_wrong_addresses_and_a_third_cluster_are_refused(self):
        a, b, c = self.start_sites(*map(self.new_site, "abc"))
        self.refused("Could not connect", "follow", b, "127.0.0.1:%d" % eirtest.free_port())
        self.refused("cannot link", "follow", b, b)
        # The tool finds one cluster at this address, and the standby finds the other.
        both = self.new_link([a.nodes[0].port, c.nodes[0].port])
        self.refused("a third cluster", "follow", b, both.address)
        for verb in "status", "switch", "promote":
            self.refused("is in no pair", verb, b)

        self.standby("follow", b, a)
        self.wait_streaming(b)
        b.wait_ok()
        self.refused("Name the standby first", "follow", a, b)
        self.refused("already has a standby", "follow", c, a)
        self.refused("is a standby itself", "follow", c, b)
        self.refused("is in another pair", "follow", b, c)
        self.refused("is not the standby", "switch", a)
        self.refused("is not in this pair", "switch", b, c)
        self.assertIn("not configured as a cluster node",
                      self.standby("follow", c, self.start_server().address, status=1))

    def test_the_error_for_a_proxy_names_the_right_ports(self):
        a, port = self.new_site("a"), eirtest.free_port()
        a.nodes[0].options["proxy-port"] = port
        self.start_sites(a)
        wait_until(lambda: "not to proxy-port" in
                   self.standby("follow", a, "127.0.0.1:%d" % port, status=1))

    def test_both_directions_need_their_login(self):
        a, b = self.start_two(standby_user="link", standby_auth="right")
        for node in a.nodes + b.nodes:
            node.require("admin-" + node.name[0])
            node.call("ACL", "SETUSER", "link", "on", ">right", "+ping", "+replconf", "+psync")

        def set_login(nodes, user, password):
            for node in nodes:
                node.call("CONFIG", "SET", "standby-user", user, "standby-auth", password)
        a.nodes[0].call("SET", "key", "secret")
        eirtest.wait_replicated(a.nodes[0])
        self.tool_options = ("-a", "admin-b")
        self.refused("--cluster-from-pass", "follow", b, a)
        self.tool_options += ("--cluster-from-pass", "admin-a")
        for nodes, other in (a.nodes, b), (b.nodes[1:], a):
            set_login(nodes, "link", "wrong")
            self.refused("cannot link to " + other.link.address, "follow", b, a)
            set_login(nodes, "link", "right")

        # A pair that is made without the tool's checks gets no key either.
        set_login(b.nodes, "", "")
        pair(a, "ACTIVE", b)
        pair(b, "STANDBY", a)
        wait_until(lambda: re.search("login|NOAUTH", status_of(b.nodes[0])["obstacle"]))
        self.assertEqual(b.nodes[0].call("DBSIZE"), 0)
        self.refused("never synced.*--cluster-yes", "promote", b)
        self.refused("not streaming", "switch", b)

        set_login(b.nodes, "link", "right")
        self.wait_equal(a, b)
        self.wait_streaming(b)
        set_login(b.nodes[1:], "link", "wrong")
        self.refused("Node %s .* cannot link" % b.nodes[1].id, "status", b)
        set_login(a.nodes, "link", "wrong")
        self.refused("cannot link to " + b.link.address, "switch", b)

    def test_data_are_deleted_only_in_the_cluster_that_is_named(self):
        a, b = self.start_two(shards=2, replicas=0, cluster_databases=2)
        a.primary_of(0).call("SET", eirtest.key_in_slot(0), "kept")
        first, last = b.primary_of(0), b.primary_of(16383)
        first.call("CLUSTER", "SETSLOT", 0, "MIGRATING", last.id)
        self.refused("open slot", "follow", b, a)
        first.call("CLUSTER", "SETSLOT", 0, "STABLE")
        last.call("FUNCTION", "LOAD", LIBRARY)
        self.refused("has keys or functions", "follow", b, a)
        last.call("FUNCTION", "FLUSH")
        with last.client() as client:
            client.call("SELECT", 1)
            client.call("SET", eirtest.key_in_slot(16383), "old")
        flush = self.refused("has keys or functions", "follow", b, a).split()[-2:]
        self.refused("not the cluster that --cluster-flush names", "follow", a, b, *flush)
        last.call("ACL", "SETUSER", "default", "-flushall")
        self.refused("NOPERM", "follow", b, a, *flush)
        last.call("ACL", "SETUSER", "default", "+flushall")

        self.assertIn("Deleting", self.standby("follow", b, a, *flush))
        self.wait_equal(a, b)
        self.assertNotIn("Deleting", self.standby("follow", b, a, *flush))
        self.assertEqual(first.call("GET", eirtest.key_in_slot(0)), b"kept")
        self.assertEqual(sites.saved_files(b), [])

    def test_a_standby_wants_the_replicas_of_its_options(self):
        a, b = self.start_two()
        extra = self.start_server(**b.options)
        wait_until(lambda: extra.call("CLUSTER", "REPLICATE", b.nodes[0].id))
        eirtest.wait_replicated(b.nodes[0], 2)
        wait_until(lambda: voters.is_on(extra))
        self.standby("follow", b, a)
        wait_until(lambda: any("has as many shards" in node.log() for node in [*b.nodes, extra]))
        wait_until(lambda: planner.plan(b.nodes[0])["wanted-replicas"] == 1)

    def test_repeating_it_finishes_the_pair_and_changes_addresses(self):
        a, b = self.start_two()
        pair(a, "ACTIVE", b)
        self.standby("follow", b, a)
        self.wait_streaming(b)
        for site in a, b:
            site.link.is_stalled = True
            site.link = self.new_link(site.link.targets)
        self.standby("follow", b, a)
        a.nodes[0].call("SET", "key", "value")
        self.wait_equal(a, b)
        self.switch_to(b)
        self.wait_streaming(a)
        self.assertEqual(sites.counter(a.nodes[0], "sync_full"), 2)  # its replica, and the standby

    def test_it_changes_the_addresses_of_two_sites_that_are_both_active(self):
        a, b = self.start_pair()
        for site in a, b:
            site.link.is_stalled = True
            site.link = self.new_link(site.link.targets)
        self.standby("promote", b, "--cluster-yes")
        a.nodes[0].call("SET", "key", "only at a")
        self.refused("Name the standby first", "follow", b, a)
        self.standby("follow", a, b)
        self.wait_equal(b, a)
        self.assertEqual(self.saved_values(a, "key"), [b"only at a"])

    def test_it_changes_the_addresses_in_a_switch_without_contact(self):
        a, b = self.start_pair()
        for site in a, b:
            site.link.is_stalled = True
            site.link = self.new_link(site.link.targets)
        a.nodes[0].call("CLUSTER", "STANDBY", "YIELD", status_of(a.nodes[0])["pair"], 1)
        self.assertNotIn("follows", self.standby("follow", b, a))  # the switch may end either way
        wait_until(lambda: roles_of(a) | roles_of(b) == {"active", "standby"})

    def follow_while_another_run_pairs(self, b, a, active_port):
        """The other run makes `b` a standby between the tool's changes of `a` and of `b`."""
        b.link.targets = [b.nodes[0].port]
        with b.nodes[0].client() as client:
            cluster_id = client.cluster_info()["eir_cluster_id"]
        a.link.delay = b.link.delay = 0.2
        tool = cluster_cli.Tool(eirtest.eir_cli(), "standby", "follow", b.link.address,
                                a.link.address, "--cluster-flush", cluster_id)
        wait_until(lambda: roles_of(a) == {"active"}, 30)
        b.link.is_stalled = True
        b.nodes[0].call("CLUSTER", "STANDBY", "PAIR", "1" * 40, "STANDBY", "127.0.0.1", active_port)
        a.link.delay, b.link.delay, b.link.is_stalled = 0, 0, False
        return tool.end().out

    @eirtest.long
    def test_two_runs_at_once_leave_one_pair(self):
        a, b = self.start_two()
        # The other run has its own address for `a`, and the tool has replaced its id there.
        self.assertIn("another run", self.follow_while_another_run_pairs(b, a, a.nodes[0].port))
        self.wait_streaming(b)

    @eirtest.long
    def test_the_loser_of_a_race_for_a_standby_is_told_to_end_its_pair(self):
        a, b, c = self.start_sites(*map(self.new_site, "abc"))
        pair(c, "ACTIVE", b)
        self.assertIn("joined another pair",
                      self.follow_while_another_run_pairs(b, a, c.link.port))
        self.standby("end", a)
        self.assertEqual(roles_of(a), {"none"})
        self.wait_streaming(b)

    def test_clusters_that_have_switched_can_be_paired_again(self):
        a, b = self.start_pair()
        self.switch_to(b)
        self.standby("end", b)
        for active, standby in (a, b), (b, a):
            self.standby("follow", standby, active)
            self.wait_streaming(standby)
            self.standby("end", standby)


class Pair(Case):
    def test_other_subcommands_report_a_standby_or_name_the_active_cluster(self):
        a, b = self.start_pair(cluster_sync_copies=2)
        self.wait_streaming(a)
        b.wait_ok()
        secret = status_of(b.nodes[0])["pair"]
        for site, role in (a, "active"), (b, "standby"):
            text = cluster_cli.eir("check", site.link.address)
            self.assertRegex(text, r"Role: %s.*\nSlots \[0-16383\] at \S+ streaming, age" % role)
            done = cluster_cli.run(eirtest.eir_cli(), "check", site.link.address, "--json")
            self.assertEqual(json.loads(done.out)["standby"]["role"], role)
            self.assertNotIn(secret, text + done.out + site.nodes[0].log())
        for verb in "info", "recover", "fix":
            cluster_cli.eir(verb, b.link.address)
        backup = self.folder + "/backup"
        cluster_cli.eir("backup", b.link.address + "," + a.link.address, backup)
        for verb, *words in (["backup", backup + "2"], ["restore", backup], ["reshard"],
                             ["rebalance"], ["import", "--cluster-from", a.link.address]):
            self.assertIn("Run %s at the active cluster, %s" % (verb, a.link.address),
                          cluster_cli.eir(verb, b.link.address, *words, status=1))
        self.assertIn("standby", cluster_cli.eir("scale", b.link.address, 2, "--cluster-timeout",
                                                 2000, status=1))
        self.assertIn("The standby at %s needs nodes" % b.link.address,
                      cluster_cli.eir("scale", a.link.address, 1))

    def test_promote_needs_consent_only_while_the_active_cluster_answers(self):
        a, b = self.start_sites(self.new_site("a"), self.new_site("b", replicas=2))
        self.standby("follow", b, a)
        self.wait_streaming(b)
        b.wait_ok()
        self.refused("still reaches the active cluster", "promote", b, "-t", 30)
        a.link.is_stalled = True
        primary = b.primary_of(0)
        wait_until(lambda: int(status_of(primary)["age_ms"]) > 2000)
        self.refused("cannot take over yet", "switch", b, a.nodes[0].address)
        b.replicas_of(primary)[0].kill()
        self.assertRegex(self.standby("promote", b), r"(?s)age \d.*role is unknown.* is active")
        wait_until(lambda: primary.call("SET", "key", "value"))
        self.assertIn("already active", self.standby("promote", b))
        a.link.is_stalled = False
        self.wait_equal(b, a)
        self.wait_streaming(a)
        self.standby("promote", a, "--cluster-yes")
        wait_until(lambda: roles_of(b) == {"standby"})

    @eirtest.long
    def test_promote_lets_an_old_site_win_that_is_still_active(self):
        a, b = self.start_pair(replicas=2)
        voters.wait_all_vote(b)
        stale, *others = reversed(b.nodes)
        stale.kill()
        a.link.is_stalled = b.link.is_stalled = True
        self.standby("promote", b.nodes[0].address, "--cluster-yes")
        b.nodes[0].call("SET", "key", "earlier")
        b.nodes[0].call("SAVE")
        for node in others:
            node.kill()
        # The one node that answers there has missed the promotion.
        stale.start()
        a.link.is_stalled = b.link.is_stalled = False
        self.assertIn("add --cluster-yes", self.standby("promote", a))
        self.assertEqual(status_of(a.nodes[0])["generation"], "1")
        self.standby("promote", a, "--cluster-yes", "-t", 30)
        a.nodes[0].call("SET", "key", "later")
        stale.kill()
        for node in *others, stale:
            node.start()
        wait_until(lambda: roles_of(b) == {"standby"})
        self.wait_streaming(b, 30)
        self.assertEqual(b.primary_of(0).call("GET", "key"), b"later")
        self.assertEqual(self.saved_values(b, "key"), [b"earlier"])

    @eirtest.long
    def test_promote_does_not_take_the_word_of_an_active_node_without_a_quorum(self):
        a, b = self.start_pair(replicas=2)
        voters.wait_all_vote(a)
        for node in a.nodes[:2]:
            node.kill()
        wait_until(lambda: b"cluster_state:fail" in a.nodes[2].call("CLUSTER", "INFO"))
        self.assertIn("is not serving", self.standby("promote", a.nodes[2].address, status=1))

    @eirtest.long
    def test_promote_warns_of_an_active_site_that_has_lost_a_shard(self):
        a, b = self.start_pair(shards=3, replicas=0, cluster_require_full_coverage="no")
        voters.wait_all_vote(a)
        a.nodes[2].kill()
        wait_until(lambda: b"cluster_slots_fail:0" not in a.nodes[0].call("CLUSTER", "INFO"), 30)
        address = a.nodes[0].address
        self.assertIn("may still accept writes", self.standby("promote", address, status=1))
        self.assertRegex(self.standby("promote", address, "--cluster-yes"),
                         r"\[WARNING\] .* is not serving all slots")

    def test_promote_needs_consent_while_data_arrive_although_its_probe_fails(self):
        a, b = self.start_pair()
        b.wait_ok()
        b.nodes[1].call("CONFIG", "SET", "standby-user", "nobody", "standby-auth", "wrong")
        self.refused("still receives data", "promote", b.nodes[1].address, "-t", 30)
        # The heartbeats wait behind this value for minutes.
        a.link.rate = 50_000
        a.nodes[0].call("SET", "key", os.urandom(10_000_000))
        wait_until(lambda: int(status_of(b.nodes[0])["age_ms"]) > 1000)
        self.assertIn("still receives data",
                      self.standby("promote", b.nodes[1].address, "-t", 30, status=1))

    @eirtest.long
    def test_promote_names_a_dead_shard_and_gives_up_without_a_quorum(self):
        a, b = self.start_pair(shards=3, replicas=0, appendonly="yes")
        for node in a.nodes + b.nodes[1:]:
            node.kill()
        self.refused("unknown age", "promote", b)
        self.assertIn("has not confirmed the change", self.standby(
            "promote", b, "--cluster-yes", "--cluster-timeout", 100, status=1))
        b.nodes[1].start()
        self.assertIn("unreachable, age unknown", self.standby("status", b, status=1))
        self.standby("promote", b.nodes[0].address, "--cluster-yes")
        wait_until(lambda: roles_of(b) == {"active"})

    def test_end_frees_both_sites_even_if_the_tool_reaches_only_one(self):
        a, b = self.start_pair()
        self.assertEqual(json.loads(self.standby("end", a, "--json")),
                         {"ok": True, "other_ended": True})
        wait_until(lambda: roles_of(a) | roles_of(b) == {"none"})
        self.standby("end", a)
        self.standby("follow", b, a)
        a.nodes[0].call("SET", "key", 1)
        self.wait_equal(a, b)
        self.assertIn("could not be told",
                      self.standby("end", b, "127.0.0.1:%d" % eirtest.free_port()))
        self.assertEqual(b.nodes[0].call("INCR", "key"), 2)
        wait_until(lambda: roles_of(a) == {"none"})

    def test_end_takes_no_wrong_address_for_the_other_site(self):
        a, b, c = self.start_sites(*map(self.new_site, "abc"))
        for wrong in c.link.address, b.nodes[1].address:
            self.standby("follow", b, a)
            self.assertIn(wrong + " could not be told", self.standby("end", b, wrong))
            wait_until(lambda: roles_of(a) == {"none"})


if __name__ == "__main__":
    eirtest.main()
