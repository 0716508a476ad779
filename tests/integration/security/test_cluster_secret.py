"""cluster-secret: admission to the bus, changing it under load, and replicas without ACL users."""
import os
import shutil

import eirtest
from eirtest import wait_until
from encrypted import ClusterCase, epochs


def unproved(node, **options):
    return int(node.client(**options).info()["cluster_links_unproved"])


def is_required(node):
    return node.call("CONFIG", "GET", "cluster-secret-required")[1] == b"yes"


class Secret(ClusterCase):
    def test_strangers_stay_out_of_a_cluster_that_formed_with_it(self):
        cluster = self.start_cluster(cluster_secret="sesame")
        self.fail_over(cluster)
        self.assertEqual([is_required(node) for node in cluster.nodes], [True] * 6)
        kinds = [{}, dict(cluster_secret="barley")]
        kinds += [dict(program=eirtest.peer("valkey-server"))] * bool(eirtest.peer("valkey-server"))
        members = iter(cluster.nodes)
        for options in kinds[:2]:
            stranger, member = self.start_server(cluster_enabled="yes", **options), next(members)
            member.call("CLUSTER", "MEET", "127.0.0.1", stranger.port)
            wait_until(lambda: "link closed" in member.log())
            self.assertEqual(len(stranger.call("CLUSTER", "NODES").splitlines()), 1)
        for options in kinds:
            stranger, member = self.start_server(cluster_enabled="yes", **options), next(members)
            stranger.call("CLUSTER", "MEET", "127.0.0.1", member.port)
            wait_until(lambda: "link closed" in member.log())
            self.assertNotIn(b":%d@" % stranger.port, member.call("CLUSTER", "NODES"))
        friend = self.start_server(cluster_enabled="yes", cluster_secret="sesame")
        friend.call("CLUSTER", "MEET", "127.0.0.1", next(members).port)
        wait_until(lambda: friend.client().cluster_info()["cluster_state"] == "ok")
        self.assertNotIn("sesame", "".join(node.log() for node in cluster.nodes))

    def test_it_is_set_changed_and_taken_away_under_load(self):
        cluster = self.start_cluster()
        counters, before = self.begin_counting(cluster), epochs(cluster)
        self.assertGreaterEqual(unproved(cluster.nodes[0]), 5)
        for name, value in (("", "old"), ("-required", "yes"), ("", "old new"), ("", "new old"),
                            ("", "new"), ("-required", "no"), ("", "")):
            for node in cluster.nodes:
                node.call("CONFIG", "SET", "cluster-secret" + name, value)
                self.expect_counting(counters)
            wait_until(lambda: all((unproved(node) == 0) == bool(value) for node in cluster.nodes))
        self.assertEqual(epochs(cluster), before)
        self.assertNotIn("link closed", "".join(node.log() for node in cluster.nodes))

    def test_who_keeps_a_withdrawn_value_is_shut_out(self):
        path = os.path.join(self.folder, "secret")
        with open(path, "wb") as file:
            file.write(b"\xef\xbb\xbfold\r\nnew\r\n")
        cluster = self.start_cluster(cluster_secret_file=path)
        left = cluster.replicas_of(cluster.primary_of(0))[0]
        left.call("CONFIG", "SET", "cluster-secret-file", "", "cluster-secret", "old")
        wait_until(lambda: unproved(left) == 0)
        with open(path, "wb") as file:
            file.write(b"new old")
        wait_until(lambda: cluster.primary_of(0).client().cluster_info()["cluster_nodes_fail"]
                   == "1", 30)
        os.remove(path)
        wait_until(lambda: "The cluster secret stays" in cluster.primary_of(0).log())
        left.call("CONFIG", "SET", "cluster-secret", "new")
        cluster.wait_ok()

    def test_a_second_value_from_another_file_of_windows_is_accepted(self):
        path = os.path.join(self.folder, "secret")
        with open(path, "wb") as file:
            file.write(b"\xef\xbb\xbfold\r\n\xef\xbb\xbfnew\r\n\xef\xbb\xbf\r\n")
        first = self.start_server(cluster_enabled="yes", cluster_secret_file=path)
        second = self.start_server(cluster_enabled="yes", cluster_secret=("new", "old"))
        second.call("CLUSTER", "MEET", "127.0.0.1", first.port)
        wait_until(lambda: second.id.encode() in first.call("CLUSTER", "NODES"))

    def test_no_change_of_permissions_cuts_replication(self):
        cluster = self.start_cluster(cluster_secret="sesame")
        primary = cluster.primary_of(0)
        with primary.client() as admin:
            admin.call("ACL", "SETUSER", "admin", "on", ">word", "~*", "+@all")
            admin.call("AUTH", "admin", "word")
            admin.call("ACL", "SETUSER", "default", "reset")
            self.assertEqual(admin.call("CLIENT", "KILL", "TYPE", "replica"), 1)
            admin.call("SET", eirtest.keys_of_slots([0])[0], 1)
            self.assertEqual(admin.call("WAIT", 1, 25000), 1)
        self.assertEqual(primary.client().ask("AUTH", "cluster member", "0" * 80).code, "WRONGPASS")

    @eirtest.needs_peer
    def test_others_stay_members_while_it_is_not_required(self):
        programs = [eirtest.eir_server(), *[eirtest.peer("valkey-server")] * 2]
        cluster = self.start_cluster(form="commands", programs=programs, repl_diskless_sync_delay=0)
        counters, ours = self.begin_counting(cluster), cluster.nodes[::3]
        for node in ours:
            node.options["cluster-secret"] = "sesame"
            node.call("CONFIG", "SET", "cluster-secret", "sesame")
        ours[1].restart()
        wait_until(lambda: [unproved(node) for node in ours] == [8, 8])
        self.expect_counting(counters)
        self.assertNotRegex(cluster.nodes[1].log(), "Bad message|invalid packet")

    def test_what_cannot_work_is_refused(self):
        node = self.start_server(cluster_enabled="yes")
        for name, value, why in (("-required", "yes", "needs cluster-secret"),
                                 ("", "a b c", "two values"), ("-file", "/none", "cannot be read")):
            reply = node.client().ask("CONFIG", "SET", "cluster-secret" + name, value)
            self.assertIn(why, str(reply))
            self.assertIn(why, self.refuse_to_start(
                self.new_server(cluster_enabled="yes", **{"cluster-secret" + name: value})))
        self.assertFalse(is_required(node))

    def test_the_released_sample_keeps_it_required(self):
        for options, expected in (({}, True), (dict(cluster_secret_required="no"), False)):
            node = self.new_server(cluster_enabled="yes", cluster_secret="sesame", **options)
            shutil.copy(eirtest.ROOT + "/tests/data/released/secret/nodes.conf", node.folder)
            self.assertEqual(is_required(node.start()), expected)


if __name__ == "__main__":
    eirtest.main()
