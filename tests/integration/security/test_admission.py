"""Who gets into a cluster that has a password, and what a change of the password does to it."""
import glob
import hashlib
import os
import shutil
import stat

import eirtest
import voters
from eirtest import wait_until

PASSWORD, FORMER = "open-sesame", "open-barley"
SECRET_VALUE = "the-value-that-must-not-leak"
USER_HASH = hashlib.sha256(b"of-the-user").hexdigest()
LIBRARY = "#!lua name=private\nredis.register_function('private', function() return 1 end)"
KEYS_FILE = "nodes.conf.keys"


def unauthenticated(node):
    with node.client() as client:
        return int(client.info()["eir_links_unauthenticated"])


def wait_authenticated(cluster):
    def all_links_are():
        return all(len(node.call("CLUSTER", "LINKS")) == 2 * len(cluster.nodes) - 2
                   and unauthenticated(node) == 0 for node in cluster.nodes)
    wait_until(all_links_are, what="all links have proved the present password")


def wait_keys_saved(cluster):
    size = 8 + 72 * (len(cluster.nodes) - 1)
    wait_until(lambda: all(os.path.getsize(os.path.join(node.folder, KEYS_FILE)) == size
                           for node in cluster.nodes))


def pings_sent(node):
    fields = voters.info(node)
    return sum(int(fields.get("cluster_stats_messages_%s_sent" % kind, 0))
               for kind in ("ping", "meet"))


def has_given_up(node):
    return pings_sent(node) > 0 and voters.info(node)["cluster_known_nodes"] == "1"


class WaysIn:
    """Tries every way into the cluster at once, each with a node of its own, and then checks that
    none of those nodes has got any data."""

    def form(self):
        """Starts a cluster, changes the credential that admits its members, and stores every kind
        of data that must not leak to other nodes."""
        cluster = eirtest.Cluster(shards=1, replicas=2, repl_diskless_sync_delay=0,
                                  node_timeout_ms=3000)
        self._servers += cluster.nodes
        for node in cluster.nodes:
            node.options["cluster-member-name"] = node.name
            self.give(node, FORMER)
        voters.wait_voters(cluster.start(), 3)
        self.cluster, self.primary = cluster, cluster.primary_of(0)
        self.change_credential()
        self.primary.call("SET", "k", SECRET_VALUE)
        self.primary.call("ACL", "SETUSER", "app", "on", "#" + USER_HASH)
        self.primary.call("FUNCTION", "LOAD", LIBRARY)

    def start_stranger(self, credential, files=None, **options):
        node = eirtest.Server(**{"cluster_enabled": "yes", "cluster_node_timeout": 3000,
                                 **options})
        self._servers.append(node)
        if files:
            shutil.copy(os.path.join(files.folder, "nodes.conf"), node.folder)
        if credential and "replicaof" not in options:
            self.give(node, credential)
        listener = node.start().client()
        self.addCleanup(listener.close)
        listener.call("SUBSCRIBE", "news")
        self.strangers.append((node, listener))
        return node

    def try_every_way(self, credential):
        self.strangers = []
        address = ("127.0.0.1", self.primary.port)
        replica = self.cluster.replicas_of(self.primary)[0]
        self.start_stranger(credential, **self.cluster.options)
        self.start_stranger(credential, **self.cluster.options, cluster_member_name=replica.name)
        self.start_stranger(credential, files=replica)
        self.start_stranger(credential).call("CLUSTER", "MEET", *address)
        invited = self.start_stranger(credential)
        self.primary.call("CLUSTER", "MEET", "127.0.0.1", invited.port)
        self.start_stranger(credential, cluster_enabled="no", replicaof=address,
                            primaryauth=credential)

    def expect_nothing(self, node, listener):
        self.assertEqual(node.call("DBSIZE"), 0)
        self.assertEqual(node.call("FUNCTION", "LIST"), [])
        self.assertEqual(node.call("ACL", "USERS"), [b"default"])
        self.assertEqual(listener.call("PING"), [b"pong", b""])
        for path in filter(os.path.isfile, glob.glob(node.folder + "/**", recursive=True)):
            with open(path, "rb") as file:
                content = file.read()
            for private in SECRET_VALUE.encode(), USER_HASH.encode(), bytes.fromhex(USER_HASH):
                self.assertNotIn(private, content, path)

    def walk(self, credential):
        members = {node.id for node in self.cluster.nodes}
        self.try_every_way(credential)
        callers = [node for node, _ in self.strangers[:4]]
        for node in callers:  # wait until each non-member has retried joining, or has given up
            wait_until(lambda node=node: self.primary.call("PUBLISH", "news", SECRET_VALUE) == 0
                       and (pings_sent(node) >= 2 or has_given_up(node)))
            node.client().ask("CLUSTER", "SCALE", "SHARDS", 2, "REPLICAS", 0)
        for name in {node.id for node, _ in self.strangers[:5]} - members:
            self.assertIsInstance(
                self.primary.client().ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 16383,
                                          "NODE", name), eirtest.ReplyError)
        wait_until(lambda: "handshake" not in self.primary.call("CLUSTER", "NODES").decode())
        self.cluster.wait_ok()
        with self.primary.client() as client:
            self.assertEqual({row["id"] for row in eirtest.cluster_nodes(client)}, members)
        self.assertEqual(len(self.cluster.replicas_of(self.primary)), 2)
        for node, listener in self.strangers:
            self.expect_nothing(node, listener)
            node.kill()

    def test_a_node_gets_nothing_with_no_credential_a_wrong_one_or_a_former_one(self):
        self.form()
        for credential in "", "guessed", FORMER:
            with self.subTest(credential=credential):
                self.walk(credential)


class WaysInWithPassword(WaysIn, eirtest.TestCase):
    def give(self, node, credential):
        node.require(credential)

    def change_credential(self):
        for node in self.cluster.nodes:
            node.require(PASSWORD)
        wait_authenticated(self.cluster)


class WaysInWithSecret(WaysIn, eirtest.TestCase):
    """Runs the admission tests with cluster-secret, and with users and functions shared through the
    cluster's metadata."""

    def give(self, node, credential):
        node.options.update({"cluster-secret": credential, "cluster-secret-required": "yes"})
        # Set cluster-share only on the cluster's members. A node outside the cluster with that
        # option would wait for the shared ACL users.
        if node in self._servers[:3]:
            node.require("of-clients").options["cluster-share"] = ("users", "functions")

    def change_credential(self):
        for value in FORMER + " " + PASSWORD, PASSWORD + " " + FORMER, PASSWORD:
            for node in self.cluster.nodes:
                node.call("CONFIG", "SET", "cluster-secret", value)
            wait_until(lambda: all(node.client().info()["cluster_links_unproved"] == "0"
                                   for node in self.cluster.nodes))


class Forming(eirtest.TestCase):
    def test_a_node_with_a_mistyped_password_is_named_and_left_out(self):
        cluster = eirtest.Cluster(shards=1, replicas=2)
        self._servers += cluster.nodes
        first, _, odd = cluster.nodes
        for node in cluster.nodes:
            node.require(FORMER if node is odd else PASSWORD).start()
        for node in first, odd:
            wait_until(lambda node=node: "password" in str(node.client().ask("GET", "k")))
        self.assertIn("2 of 3", str(first.client().ask("GET", "k")))
        odd.require(PASSWORD)
        cluster.wait_ok()


class Members(eirtest.TestCase):
    def form(self, password=FORMER):
        self.cluster = self.start_cluster(shards=1, replicas=2, password=password,
                                          repl_diskless_sync_delay=0)
        voters.wait_voters(self.cluster, 3)
        self.primary = self.cluster.primary_of(0)
        self.replicas = self.cluster.replicas_of(self.primary)
        self.primary.call("SET", "k", SECRET_VALUE)
        eirtest.wait_replicated(self.primary, 2)

    def expect_whole(self):
        """Closes the bus links, and checks that the cluster works over new links."""
        for node in self.cluster.nodes:
            for other in self.cluster.nodes:
                if other is not node:
                    node.call("DEBUG", "CLUSTERLINK", "KILL", "to", other.id)
        self.cluster.wait_ok()
        with self.replicas[0].client() as listener:
            listener.call("SUBSCRIBE", "news")
            self.cluster.nodes[self.cluster.nodes.index(self.replicas[0]) - 1].call(
                "PUBLISH", "news", "hello")
            self.assertEqual(listener.read(), [b"message", b"news", b"hello"])

    def change_node_by_node(self, old, new):
        self.form(old)
        for node in self.primary, *self.replicas:
            node.require(new)
            self.expect_whole()

    def test_the_password_changes_node_by_node(self):
        self.change_node_by_node(FORMER, PASSWORD)
        wait_authenticated(self.cluster)

    def test_the_first_password_comes_node_by_node(self):
        self.change_node_by_node("", PASSWORD)
        wait_authenticated(self.cluster)

    def test_the_password_goes_node_by_node(self):
        self.change_node_by_node(FORMER, "")

    def test_the_password_changes_by_a_rolling_restart(self):
        self.form()
        wait_keys_saved(self.cluster)
        mode = os.stat(os.path.join(self.primary.folder, KEYS_FILE)).st_mode
        self.assertEqual(stat.S_IMODE(mode), 0o600)
        for node in *self.replicas, self.primary:
            node.stop()
            node.require(PASSWORD).start()
            self.cluster.wait_ok()
        wait_authenticated(self.cluster)
        self.assertEqual(self.cluster.client().call("GET", "k"), SECRET_VALUE.encode())

    def test_a_damaged_file_of_keys_costs_nothing(self):
        self.form()
        self.replicas[0].stop()
        with open(os.path.join(self.replicas[0].folder, KEYS_FILE), "wb") as file:
            file.write(b"EIRKEYS1 and no more")
        self.replicas[0].start()
        self.expect_whole()
        wait_keys_saved(self.cluster)

    def test_a_removed_node_serves_no_keys_and_its_key_opens_nothing(self):
        self.form()
        gone, other = self.replicas
        name = gone.id
        with voters.stopped(gone):
            self.primary.call("CLUSTER", "FORGET", name)
            for node in self.primary, other:
                wait_until(lambda node=node: name not in node.call("CLUSTER", "NODES").decode())
        with gone.client() as client:
            client.call("READONLY")
            wait_until(lambda: "was removed from the cluster" in str(client.ask("GET", "k")))
        for node in self.primary, other:
            node.require(PASSWORD)
        self.primary.call("CLUSTER", "MEET", "127.0.0.1", gone.port)
        wait_until(lambda: "has proved neither requirepass" in self.primary.log())
        self.assertNotIn(name, self.primary.call("CLUSTER", "NODES").decode())

        gone.require(PASSWORD)
        self.primary.call("CLUSTER", "MEET", "127.0.0.1", gone.port)
        self.cluster.wait_ok()

    def test_a_removed_node_serves_no_keys_after_the_password_has_changed(self):
        self.form()
        gone, other = self.replicas
        name = gone.id
        gone.stop()
        self.primary.call("CLUSTER", "FORGET", name)
        for node in self.primary, other:
            wait_until(lambda node=node: name not in node.call("CLUSTER", "NODES").decode())
            node.require(PASSWORD)
        with gone.start().client() as client:
            client.call("READONLY")
            wait_until(lambda: "do not admit this one" in str(client.ask("GET", "k")))

    def test_users_with_few_rights_protect_the_bus_too(self):
        for rule in "-debug", "-@admin":
            member = self.start_server(cluster_enabled="yes")
            with member.client() as client:
                client.call("ACL", "SETUSER", "admin", "on", ">word", "~*", "+@all", rule)
                client.call("ACL", "SETUSER", "default", "off")
            self.start_server(cluster_enabled="yes").call("CLUSTER", "MEET", "127.0.0.1",
                                                          member.port)
            wait_until(lambda member=member: "is not admitted" in member.log())

    def test_no_slot_moves_to_a_member_without_a_password(self):
        cluster = self.start_cluster(shards=2, replicas=0, form="commands")
        source, target = cluster.nodes
        source.require(PASSWORD).call("SET", voters.KEY, SECRET_VALUE)
        source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", target.id)
        wait_until(lambda: "target has no password"
                   in str(source.call("CLUSTER", "GETSLOTMIGRATIONS")))
        self.assertEqual(target.call("DBSIZE"), 0)

    @eirtest.needs_peer
    def test_valkey_joins_only_by_a_members_meet(self):
        self.form()
        valkey = self.start_server(program=eirtest.peer("valkey-server"), cluster_enabled="yes")
        valkey.call("CLUSTER", "MEET", "127.0.0.1", self.primary.port)
        wait_until(lambda: "may not join" in self.primary.log())
        self.primary.call("CLUSTER", "MEET", "127.0.0.1", valkey.port)
        for node in *self.cluster.nodes, valkey:
            wait_until(lambda node=node: len(node.call("CLUSTER", "LINKS")) == 6)
        self.assertGreater(unauthenticated(self.primary), 0)


@eirtest.needs_peer
class BuiltByHand(eirtest.TestCase):
    def start_node(self):
        return self.start_server(cluster_enabled="yes").require(PASSWORD)

    def start_valkey(self):
        return self.start_server(program=eirtest.peer("valkey-server"), cluster_enabled="yes")

    def meet(self, caller, called):
        caller.call("CLUSTER", "MEET", "127.0.0.1", called.port)

    def wait_linked(self, *nodes):
        for node in nodes:
            wait_until(lambda node=node: len(node.call("CLUSTER", "LINKS")) == 2 * len(nodes) - 2
                       and b"handshake" not in node.call("CLUSTER", "NODES"))

    def expect_refusal(self, valkey, member):
        known = voters.info(member)["cluster_known_nodes"]
        self.meet(valkey, member)
        wait_until(lambda: "may not join" in member.log())
        self.assertEqual(voters.info(member)["cluster_known_nodes"], known)

    def test_valkey_needs_an_invitation_once_all_members_have_proved_the_password(self):
        first, second, valkey = self.start_node(), self.start_node(), self.start_valkey()
        self.meet(first, second)
        self.wait_linked(first, second)
        self.expect_refusal(valkey, first)
        self.meet(first, valkey)
        self.wait_linked(first, second, valkey)

    def test_a_single_node_that_serves_all_slots_is_closed_too(self):
        node = self.start_node()
        node.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        self.expect_refusal(self.start_valkey(), node)

    def test_a_cluster_is_open_from_valkeys_first_meet_until_its_last_node_stops(self):
        node, first, second = self.start_node(), self.start_valkey(), self.start_valkey()
        self.meet(first, node)
        self.wait_linked(node, first)
        self.meet(second, node)
        self.wait_linked(node, first, second)
        self.assertNotIn("may not join", node.log())
        for valkey in first, second:
            valkey.stop()
        wait_until(lambda: node.call("CLUSTER", "NODES").count(b"disconnected") == 2)
        self.expect_refusal(self.start_valkey(), node)


if __name__ == "__main__":
    eirtest.main()
