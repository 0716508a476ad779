"""cluster-share with real processes: users, functions and options are the same on every node."""
import concurrent.futures
import os

import eirtest
import slot_moves
import voters
from eirtest import wait_until
from encrypted import EncryptedCase

SHARED = "functions maxmemory-samples users"


def library(name, answer):
    return ("#!lua name=%s\nserver.register_function{function_name='%s', flags={'no-writes'}, "
            "callback=function() return '%s' end}" % (name, name, answer))


def ask(node, *words):
    with node.client() as client:
        return client.ask(*words)


def option(node, name):
    return node.call("CONFIG", "GET", name)[1].decode()


def admits(node, user, password):
    return ask(node, "AUTH", user, password) == "OK"


def libraries(node):
    return sorted(row[7].decode() for row in node.call("FUNCTION", "LIST", "WITHCODE"))


class SharedCase(voters.VotersCase):
    def share(self, shards=1, size=3, **options):
        options = {"cluster_secret": "sesame", "cluster_share": SHARED, **options}
        return self.form(shards, size, **options)

    def restart(self, cluster, node, **options):
        node.stop()
        node.options.update({name.replace("_", "-"): value for name, value in options.items()})
        node.start()
        self.settle(cluster)

    def expect_error(self, node, words, text):
        reply = ask(node, *words)
        self.assertIsInstance(reply, Exception)
        self.assertIn(text, str(reply))

    def expect_everywhere(self, cluster, look, value):
        self.assertEqual([look(node) for node in cluster.running()],
                         [value] * len(cluster.running()))

    def wait_everywhere(self, cluster, look, value):
        wait_until(lambda: all(look(node) == value for node in cluster.running()), 20,
                   "every node has %r" % (value,))


def samples(node):
    return option(node, "maxmemory-samples")


class Users(SharedCase):
    def test_roles_are_shared(self):
        def reads(node):
            return ask(node, "ACL", "DRYRUN", "app", "GET", "k") == "OK"
        path = os.path.join(self.new_server().folder, "users.acl")
        open(path, "w").close()
        cluster = self.share(cluster_share="users", aclfile=path)
        first, second, third = cluster.nodes
        first.call("ACL", "SETROLE", "reader", "~*", "+get")
        second.call("ACL", "SETUSER", "app", "on", ">x", "role=reader")
        self.wait_everywhere(cluster, reads, True)
        self.expect_error(first, ["ACL", "DELROLE", "reader"], "is assigned")
        self.assertEqual(first.call("ACL", "DELUSER", "role reader"), 0)

        first.call("ACL", "SETROLE", "reader", "-get", "+ping")
        wait_until(lambda: not reads(second))
        self.restart(cluster, third)
        self.wait_everywhere(cluster, lambda node: ask(node, "ACL", "DIGEST"),
                             first.call("ACL", "DIGEST"))
        self.assertEqual(ask(third, "ACL", "DRYRUN", "app", "PING"), "OK")
        first.call("ACL", "DELUSER", "app")
        self.assertEqual(second.call("ACL", "DELROLE", "reader", "none"), 1)
        self.wait_everywhere(cluster, lambda node: node.call("ACL", "ROLES"), [])

        # ACL LOAD must keep the default user's roles if the ACL file does not name that user.
        first.call("ACL", "SETROLE", "kept")
        first.call("ACL", "SETROLE", "dropped")
        first.call("ACL", "SETUSER", "default", "role=kept")
        first.call("ACL", "LOAD")
        self.wait_everywhere(cluster, lambda node: node.call("ACL", "ROLES"), [b"kept"])

    def test_an_open_default_user_does_not_cancel_a_nodes_password(self):
        cluster = self.share()
        member = cluster.nodes[2]
        member.call("ACL", "SETUSER", "app")
        member.stop()
        member.environment = {"EIR_PASSWORD": "mine"}
        self.assertIn("shared default user lets everybody in", self.refuse_to_start(member))
        member.environment = {}
        self.restart(cluster, member.start())

        new = self.start_server(**{**member.options, "requirepass": "mine"})
        wait_until(lambda: "keeps asking for its own" in new.log())
        self.assertEqual(ask(new, "GET", "a").code, "NOAUTH")
        with new.client(password="mine") as client:
            self.assertIn(b"app", client.call("ACL", "USERS"))
            wait_until(lambda: client.call("CONFIG", "SET", "requirepass", "mine"))
        self.wait_everywhere(cluster, lambda node: ask(node, "PING") == "PONG", False)
        member.environment = {"EIR_PASSWORD": "mine"}
        self.assertTrue(admits(member.restart(), "default", "mine"))

    def test_a_password_changes_while_a_node_is_down_and_reaches_one_that_joins(self):
        cluster = self.share(user=[("app", "on", ">first", "+@all"), ("old", "on", ">x")])
        first, _, down = cluster.nodes
        down.kill()
        voters.wait_writer(cluster.running())
        wait_until(lambda: ask(first, "ACL", "SETUSER", "app", "resetpass", ">second") == "OK")
        self.assertEqual(first.call("ACL", "DELUSER", "old", "nobody"), 1)
        self.wait_everywhere(cluster, lambda node: admits(node, "app", "second"), True)
        down.start()
        self.wait_everywhere(cluster, lambda node: admits(node, "app", "first"), False)

        # Start a new node whose file has the old users, while it cannot reach the cluster yet.
        late = self.new_server(**cluster.options)
        with voters.stopped(*cluster.nodes):
            late.start(wait=False)
            wait_until(lambda: "Ready to accept" in late.log())
            self.expect_error(late, ["AUTH", "app", "first"], "shared users")
            self.expect_error(late, ["PING"], "LOADING")
        wait_until(lambda: not str(ask(late, "AUTH", "old", "x")).startswith("LOADING"), 20)
        self.assertEqual(late.call("ACL", "LIST"), first.call("ACL", "LIST"))
        self.assertIn("differ from the cluster in the shared setting users", late.log())

        # A node that restarts while all other nodes are down must still know the cluster's shared
        # ACL users.
        cluster.nodes.append(late)
        self.settle(cluster)
        for node in cluster.nodes:
            node.kill()
        down.start()
        self.assertFalse(admits(down, "app", "first"))
        self.assertTrue(admits(down, "app", "second"))
        self.expect_error(down, ["ACL", "SETUSER", "app", "off"], "NOQUORUM")
        with open(voters.metadata_path(down), "rb") as file:
            self.assertNotIn(b"second", file.read())

    def test_concurrent_changes_on_all_nodes_each_apply_once(self):
        cluster = self.share()

        def add_selectors(node):
            for number in range(10):
                node.call("ACL", "SETUSER", "app", "(~%d:%d +get)" % (node.port, number))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(add_selectors, cluster.nodes))
        line = cluster.nodes[0].call("ACL", "LIST")[0]
        self.wait_everywhere(cluster, lambda node: node.call("ACL", "LIST")[0], line)
        self.assertEqual(line.count(b"(~"), 30)
        for node in cluster.nodes:
            for number in range(10):
                self.assertIn(b"(~%d:%d " % (node.port, number), line)

        # Cluster clients send an ACL change to every node. With shared users, the first node
        # removes the password everywhere, and the same command must still succeed on the other
        # nodes.
        cluster.nodes[0].call("ACL", "SETUSER", "app", ">gone")
        for node in cluster.nodes:
            self.assertEqual(node.call("ACL", "SETUSER", "app", "<gone"), "OK")
        with cluster.nodes[1].client() as client:
            for words in (["MULTI"], ["ACL", "SETUSER", "a"], ["ECHO", "x"],
                          ["ACL", "DELUSER", "a", "app"], ["ACL", "SETUSER", "b", "+no\r\nsuch"]):
                client.call(*words)
            *replies, error = client.ask("EXEC")
            self.assertEqual(replies, ["OK", b"x", 2])
            self.assertIn("Error in ACL SETUSER modifier", str(error))
            self.assertEqual(client.call("ACL", "USERS"), [b"default"])

    def test_acl_load_replaces_the_users_of_all_nodes(self):
        path = os.path.join(self.new_server().folder, "users.acl")
        with open(path, "w", encoding="utf-8") as file:
            file.write("user old on >x\n")
        cluster = self.share(aclfile=path)
        with open(path, "w", encoding="utf-8") as file:
            file.write("user new on >y\n")
        cluster.nodes[2].call("ACL", "LOAD")
        self.wait_everywhere(cluster, lambda node: node.call("ACL", "USERS"), [b"default", b"new"])


class Passwords(SharedCase, EncryptedCase):
    def expect_members_to_outlive_a_new_password(self, cluster):
        source, target = cluster.primary_of(0), cluster.primary_of(16383)
        replica = cluster.replicas_of(source)[0]
        target_id = target.id
        clients = {node: node.client() for node in cluster.nodes}
        for client in clients.values():
            self.addCleanup(client.close)
            client.call("AUTH", "default", "anything")
        clients[replica].call("CONFIG", "SET", "requirepass", "new")
        self.wait_everywhere(cluster, lambda node: admits(node, "default", "anything"), False)
        self.expect_everywhere(cluster, lambda node: admits(node, "default", "new"), True)
        self.assertEqual(clients[replica].call("CONFIG", "GET", "requirepass")[1], b"new")

        self.assertEqual(clients[source].call("CLIENT", "KILL", "TYPE", "replica"), 1)
        clients[source].call("SET", voters.KEY, "after")
        self.assertEqual(clients[source].call("WAIT", 1, 20000), 1)
        clients[source].call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", target_id)
        wait_until(lambda: clients[target].ask("GET", voters.KEY) == b"after", 20)
        return clients[source]

    def test_members_log_in_by_the_secret_in_spite_of_an_old_primaryauth(self):
        cluster = self.share(2, 2, primaryauth="anything")
        other = self.expect_members_to_outlive_a_new_password(cluster)
        self.assertEqual(other.call("CONFIG", "GET", "requirepass")[1], b"")
        self.assertIn("ACL SETUSER", str(other.ask("CONFIG", "SET", "requirepass", "")))

    def test_with_tls_alone_requirepass_is_shared_in_clear(self):
        cluster = self.new_cluster(2, 2, cluster_share="users")
        for node in cluster.nodes:
            self.encrypt(node)
        other = self.expect_members_to_outlive_a_new_password(self.settle(cluster.start()))
        self.assertEqual(other.call("CONFIG", "GET", "requirepass")[1], b"new")


class Files(SharedCase):
    def test_a_file_counts_once_most_members_have_changed_it(self):
        cluster = self.share(maxmemory_samples=6)
        first, second, third = cluster.nodes
        second.call("CONFIG", "SET", "maxmemory-samples", 7)
        self.restart(cluster, first, maxmemory_samples=8, user=[("app", "on", ">x")])
        self.expect_everywhere(cluster, samples, "7")
        self.assertFalse(admits(first, "app", "x"))
        self.assertIn("the cluster in the shared setting maxmemory-samples", first.log())

        self.restart(cluster, second, maxmemory_samples=8, user=[("app", "on", ">x")])
        self.wait_everywhere(cluster, samples, "8")
        self.wait_everywhere(cluster, lambda node: admits(node, "app", "x"), True)

        # A CONFIG SET during a rolling restart is not undone by the last node's new configuration.
        first.call("CONFIG", "SET", "maxmemory-samples", 9)
        self.restart(cluster, third, maxmemory_samples=8, cluster_share="")
        third.call("ACL", "SETUSER", "later")
        self.expect_everywhere(cluster, samples, "9")
        self.assertEqual(option(third, "cluster-share"), SHARED)

    def test_sharing_begins_by_a_rolling_restart_and_ends_by_a_command(self):
        cluster = self.share(cluster_share="")
        first, second, third = cluster.nodes
        for node in cluster.primaries():
            node.call("FUNCTION", "LOAD", library("kept", "one"))
        for node in (first, second):
            self.restart(cluster, node, cluster_share=SHARED, maxmemory_samples=8)
        self.wait_everywhere(cluster, samples, "8")
        cluster.primary_of(0).call("FUNCTION", "LOAD", library("new", "two"))
        self.wait_everywhere(cluster, libraries, [library("kept", "one"), library("new", "two")])

        third.call("CONFIG", "SET", "cluster-share", "")
        self.wait_everywhere(cluster, lambda node: option(node, "cluster-share"), "")
        first.call("CONFIG", "SET", "maxmemory-samples", 3)
        self.assertEqual([samples(node) for node in cluster.nodes], ["3", "8", "8"])
        first.call("CONFIG", "SET", "cluster-share", "maxmemory-samples")
        self.wait_everywhere(cluster, samples, "3")

    def test_unchanged_files_do_not_undo_a_command_about_accept_loss(self):
        def accepts(node):
            return option(node, "cluster-accept-loss")
        cluster = self.form(1, 3, cluster_accept_loss="yes")
        self.wait_everywhere(cluster, accepts, "yes")
        cluster.nodes[1].call("CONFIG", "SET", "cluster-accept-loss", "no")
        self.wait_everywhere(cluster, accepts, "no")
        for node in cluster.nodes[:2]:
            self.restart(cluster, node)
            self.assertIn("the cluster in the shared setting cluster-accept-loss", node.log())
        self.expect_everywhere(cluster, accepts, "no")


class Functions(SharedCase):
    def test_libraries_reach_every_shard_and_outlive_a_failover(self):
        cluster = self.share(2, 2)
        here, there = cluster.primary_of(0), cluster.primary_of(16383)
        heir = cluster.replicas_of(there)[0]
        one, two = library("one", "1"), library("two", "2")
        for node in (here, there):
            self.assertEqual(node.call("FUNCTION", "LOAD", one), b"one")
        self.expect_error(there, ["FUNCTION", "LOAD", library("one", "other")], "already exists")
        self.expect_error(there, ["FUNCTION", "LOAD", one.replace("name=one", "name=b")],
                          "Function one already exists")
        self.expect_error(there, ["FUNCTION", "LOAD", "#!lua name=x\n("], "Error compiling")
        self.expect_error(here, ["FUNCTION", "LOAD", two + " " * 600000], "512 KB")
        self.expect_error(heir, ["FUNCTION", "LOAD", two], "READONLY")
        self.wait_everywhere(cluster, libraries, [one])
        dump = here.call("FUNCTION", "DUMP")

        # Load a function while a primary is paused, and kill that primary. Its replica must then
        # get the function from the metadata, not by replication.
        with voters.stopped(there):
            wait_until(lambda: ask(here, "FUNCTION", "LOAD", two) == b"two", 20)
            there.signal(9)
        there.kill()
        wait_until(lambda: voters.is_primary(heir), 20)
        self.wait_everywhere(cluster, libraries, [one, two])
        self.assertEqual(heir.call("FCALL_RO", "two", 0), b"2")
        there.start()
        self.settle(cluster)
        for node in (here, heir):
            self.assertEqual(node.call("FUNCTION", "DELETE", "one"), "OK")
        slot_moves.move(here, heir, 0, 0)
        self.wait_everywhere(cluster, libraries, [two])
        heir.call("FUNCTION", "RESTORE", dump, "FLUSH")
        self.wait_everywhere(cluster, libraries, [one])
        here.call("FUNCTION", "FLUSH")
        self.wait_everywhere(cluster, libraries, [])


class Refusals(SharedCase):
    def test_a_node_does_not_start_with_a_list_that_cannot_be_shared(self):
        for options, reason in (
                ({"cluster_share": "users"}, "needs cluster-secret-required yes, or tls-cluster"),
                ({"cluster_share": "dir"}, "it is a protected option"),
                ({"cluster_share": "primaryauth", "cluster_secret": "x",
                  "cluster_secret_required": "yes"}, "only with tls-cluster yes")):
            self.assertIn(reason,
                          self.refuse_to_start(self.new_server(cluster_enabled="yes", **options)))

    def test_commands_are_refused_with_the_reason(self):
        cluster = self.share()
        node = cluster.nodes[0]
        for pairs, reason in (
                (["cluster-share", "users port"], "it belongs to one node"),
                (["cluster-share", "cluster-secret"], "it protects the cluster bus"),
                (["cluster-share", "requirepass"], "only with tls-cluster yes"),
                (["cluster-secret-required", "no"], "needs cluster-secret-required yes"),
                (["maxmemory-samples", "many"], "integer"),
                (["maxmemory-samples", "9", "timeout", "9"], "separate commands")):
            self.expect_error(node, ["CONFIG", "SET"] + pairs, reason)
        self.assertEqual([option(node, name) for name in ("cluster-share", "timeout")],
                         [SHARED, "0"])

        node.call("CONFIG", "SET", "cluster-consensus", "no")
        voters.wait_classic(cluster)
        self.expect_error(node, ["ACL", "SETUSER", "app"], "need consensus mode")
        node.call("CONFIG", "SET", "cluster-share", "")
        self.assertEqual(node.call("ACL", "SETUSER", "app"), "OK")

    def test_a_node_on_an_open_bus_takes_nothing_from_the_metadata(self):
        cluster = self.share()
        first, _, last = cluster.nodes
        self.restart(cluster, last, cluster_share="", cluster_secret_required="no")
        first.call("ACL", "SETUSER", "app", "on", ">x")
        wait_until(lambda: "has no effect here" in last.log())
        self.settle(cluster)
        self.assertFalse(admits(last, "app", "x"))
        self.expect_error(last, ["ACL", "SETUSER", "app"], "needs cluster-secret-required")
        last.call("CONFIG", "SET", "cluster-secret-required", "yes")
        wait_until(lambda: admits(last, "app", "x"))


if __name__ == "__main__":
    eirtest.main()
