"""Users with few ACL permissions, between servers and in client libraries: replication, failover,
key and slot migration, the Kubernetes operator's commands, and the upgrade from 0.1 and back."""
import hashlib
import logging
import os
import pathlib
import subprocess
import tempfile

import eirtest
from clients.node_libraries import SCRIPTS, modules
from eirtest import wait_until

try:
    import redis.cluster
except ImportError:
    redis = None
logging.getLogger("redis").addHandler(logging.NullHandler())

PERMISSIONS = {
    "app": "~app:* +incr +info +command +cluster|slots +cluster|info",
    "_replication": "-@all +psync +replconf +ping",
    # The permissions that the Kubernetes operator gives its own user.
    "_operator": "+@connection +info +config|set +acl|load +acl|getuser +acl|users " + " ".join(
        "+cluster|" + word for word in "myid myshardid info nodes meet addslotsrange replicate "
        "forget failover getslotmigrations migrateslots set-config-epoch".split()),
}
AS_REPLICATION = {"primaryuser": "_replication", "primaryauth": "_replication-secret"}
FOR_SLOTS = ["+cluster|syncslots", "+select", "+@write", "~*"]


def digest(name):
    return hashlib.sha256(b"%s-secret" % name.encode()).hexdigest()


def line(name, permissions):
    return "user %s on #%s %s \n\n" % (name, digest(name), permissions)


def log_in(server, name):
    return server.client(user=name, password=name + "-secret")


def is_linked(client):
    return client.info("replication").get("master_link_status") == "up"


class Case(eirtest.TestCase):
    def acl_file(self, more=""):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        path = pathlib.Path(folder.name, "users.acl")
        path.write_text("".join(line(*pair) for pair in PERMISSIONS.items()) + more)
        return path


class Clients(Case):
    """In these tests each client is a function that increments a key, and returns the new number or
    the error as text."""

    def node_client(self, library, mode, ports):
        process = self.enterContext(subprocess.Popen(
            ["node", os.path.join(SCRIPTS, "users_client.js"), library, mode, *map(str, ports)],
            env=dict(os.environ, NODE_PATH=os.path.join(modules(), "node_modules")),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)

        def count(key):
            print(key, file=process.stdin, flush=True)
            return process.stdout.readline().strip()
        return count

    def python_client(self, mode, port):
        kind = redis.cluster.RedisCluster if mode == "cluster" else redis.Redis
        client = kind(host="127.0.0.1", port=port, username="app", password="app-secret")
        self.addCleanup(client.close)

        def count(key):
            try:
                return str(client.execute_command("INCR", key))
            except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
                return str(error)
        return count

    def clients(self, mode, ports):
        cli = eirtest.peer("valkey-cli")
        if not (redis and cli and modules()):
            self.skipTest("skipped: python3-redis, valkey-cli or npm is missing")
        words = [cli, "-c", "-p", str(ports[0]), "--user", "app", "--pass", "app-secret", "INCR"]
        return [self.node_client("ioredis", mode, ports), self.node_client("redis", mode, ports),
                self.python_client(mode, ports[0]),
                lambda key: subprocess.run(words + [key], capture_output=True, text=True,
                                           check=False).stdout.strip()]

    def check(self, clients, before):
        for number, count in enumerate(clients, before + 1):
            self.assertEqual([count("app:{%s}" % tag) for tag in "abc"], [str(number)] * 3)
            self.assertIn("No permissions to access a key", count("other:{a}"))

    def test_alone(self):
        server = self.start_server(aclfile=self.acl_file("user default off"))
        self.check(self.clients("alone", [server.port]), 0)

    def test_in_a_cluster_over_a_failover(self):
        watcher = "user default on nopass +ping +info +cluster +role"
        cluster = self.start_cluster(aclfile=self.acl_file(watcher), **AS_REPLICATION)
        victim = cluster.primary_of(eirtest.key_slot("a"))
        clients = self.clients("cluster", [node.port for node in cluster.nodes if node != victim])
        self.check(clients, 0)
        eirtest.wait_replicated(victim)
        victim.kill()
        cluster.primary_of(eirtest.key_slot("a"))
        victim.start()
        cluster.wait_ok()
        for count in clients:
            wait_until(lambda: count("app:{a}:probe").isdigit())
        self.check(clients, len(clients))


class Servers(Case):
    def test_the_operator_forms_a_shard_changes_users_and_fails_over(self):
        path = self.acl_file("user default off\n")
        nodes = [self.start_server(aclfile=path, cluster_enabled="yes", **AS_REPLICATION)
                 for _ in range(2)]
        first, second = (log_in(node, "_operator") for node in nodes)
        first.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        first.call("CLUSTER", "MEET", "127.0.0.1", nodes[1].port)
        wait_until(lambda: second.call("CLUSTER", "REPLICATE", first.call("CLUSTER", "MYID")))
        wait_until(lambda: is_linked(second))
        path.write_text(path.read_text() + line("new", "~* +incr"))
        for client in first, second:
            client.call("ACL", "LOAD")
            self.assertIn(b"new", client.call("ACL", "USERS"))
            self.assertEqual(client.call("ACL", "GETUSER", "new")[3], [digest("new").encode()])
        wait_until(lambda: log_in(nodes[0], "new").call("INCR", "k"))
        second.call("CLUSTER", "FAILOVER")
        wait_until(lambda: is_linked(first))
        self.assertEqual(wait_until(lambda: log_in(nodes[1], "new").call("INCR", "k")), 2)

    def test_neither_the_stream_nor_the_aof_is_refused(self):
        primary = self.start_server(aclfile=self.acl_file(), appendonly="yes")
        closed = self.acl_file("user default on nopass +ping +info +debug")
        replica = self.start_server(aclfile=closed, replicaof=("127.0.0.1", primary.port),
                                    masteruser="_replication", masterauth="_replication-secret")
        wait_until(lambda: is_linked(replica.client()))
        primary.client().pipeline([words.split() for words in (
            "SELECT 1", "RPUSH l 1", "MULTI", "SET w1 x", "SORT l GET w* STORE s", "EXEC")])
        data = primary.call("DEBUG", "DIGEST")
        wait_until(lambda: replica.call("DEBUG", "DIGEST") == data)
        primary.options["aclfile"] = closed
        self.assertEqual(primary.restart().call("DEBUG", "DIGEST"), data)

    def test_a_replica_logs_the_right_that_it_lacks(self):
        primary = self.start_server(user=("r", "on", ">x", "+ping", "+replconf"))
        replica = self.start_server(replicaof=("127.0.0.1", primary.port), primaryuser="r",
                                    primaryauth="x")
        wait_until(lambda: "no permissions to run the 'psync' command" in replica.log())

    def test_migrate_says_what_is_missing_until_nothing_is(self):
        source = self.start_server(user=("app", "on", ">app-secret", "+migrate", "~app:*"))
        target = self.start_server(user=("mover", "on", ">x"))
        source.call("MSET", "app:1", "v", "other", "v")
        client = log_in(source, "app")
        words = ("MIGRATE", "127.0.0.1", target.port, "", 1, 20000, "AUTH2", "mover", "x", "KEYS")
        self.assertEqual(client.ask(*words, "app:1", "other").code, "NOPERM")
        for lack, rule in ("'select'", "+select"), ("'restore'", "+restore"), ("a key", "%W~app:*"):
            self.assertRegex(str(client.ask(*words, "app:1")), "NOPERM .*" + lack)
            self.assertIn(lack, source.log())
            self.assertEqual(source.call("DBSIZE"), 2)
            target.call("ACL", "SETUSER", "mover", rule)
        self.assertEqual(client.call(*words, "app:1"), "OK")
        self.assertEqual(target.client().pipeline([("SELECT", 1), ("GET", "app:1")])[1], b"v")

    def move_slot(self, source, target):
        """Migrates slot 0. Returns the job's final state and message, as the source reports
        them."""
        def jobs():
            return [dict(zip(job[::2], job[1::2]))
                    for job in operator.call("CLUSTER", "GETSLOTMIGRATIONS")]
        operator = log_in(source, "_operator")
        old = {job[b"name"] for job in jobs()}
        operator.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", target.id)
        return wait_until(lambda: [
            (job[b"state"] + b" " + job[b"message"]).decode() for job in jobs()
            if job[b"name"] not in old and job[b"state"] in (b"failed", b"success")])[0]

    def two_shards(self, **options):
        cluster = self.start_cluster(shards=2, replicas=0, form="commands",
                                     aclfile=self.acl_file(), **AS_REPLICATION, **options)
        key = eirtest.key_in_slot(0)
        wait_until(lambda: cluster.nodes[0].call("SET", key, "v"))
        return (*cluster.nodes, key)

    def test_a_slot_migration_says_what_is_missing_until_nothing_is(self):
        source, target, key = self.two_shards()
        for lack, rule in zip((r"'cluster\|syncslots'", "'select'", "'(set|restore)'", "a key"),
                              FOR_SLOTS):
            self.assertRegex(self.move_slot(source, target), "^failed .*NOPERM .*" + lack)
            self.assertRegex(source.log(), lack)
            self.assertEqual(target.call("ACL", "LOG")[0][9], b"_replication")
            self.assertEqual(source.call("GET", key), b"v")
            target.call("ACL", "LOG", "RESET")
            target.call("ACL", "SETUSER", "_replication", rule)
        self.assertRegex(self.move_slot(source, target), "^success")
        self.assertEqual(target.call("GET", key), b"v")

    @eirtest.needs_peer
    def test_the_same_permissions_move_a_slot_to_valkey_and_back(self):
        *nodes, key = self.two_shards(programs=[None, eirtest.peer("valkey-server")])
        for source, target in nodes, nodes[::-1]:
            target.call("ACL", "SETUSER", "_replication", *FOR_SLOTS)
            self.assertRegex(self.move_slot(source, target), "^success")
            self.assertEqual(target.call("GET", key), b"v")


class Guarded(eirtest.Server):
    def client(self, **options):
        return super().client(**{"password": "shared", **options})


@eirtest.needs_release
class Upgrade(Case):
    def roll(self, cluster, writer, **options):
        """Restarts all nodes one by one: as the current build if `options` are given, otherwise as
        the old release. A failover in each shard lets every node restart while it is a replica."""
        for primary in cluster.primaries():
            replica = cluster.replicas_of(primary)[0]
            for node in replica, primary:
                node.stop()
                node.program = eirtest.eir_server() if options else eirtest.released_server()
                node.options = {**self.plain, **options}
                node.start()
                cluster.wait_ok()
                if node is replica:
                    wait_until(lambda: node.call("CLUSTER", "FAILOVER"))
                    wait_until(lambda: is_linked(primary.client()))
                writer.wait_progress(20)

    def replicate_as(self, cluster, user, password):
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "primaryuser", user, "primaryauth", password)
        for node in cluster.primaries():
            node.call("CLIENT", "KILL", "TYPE", "replica")
            wait_until(lambda: node.call("CLIENT", "LIST", "TYPE", "replica", "USER",
                                         user or "default"))
        cluster.wait_ok()

    def test_from_the_last_release_to_users_and_back_no_client_sees_an_error(self):
        cluster = eirtest.Cluster(programs=[eirtest.released_server()], requirepass="shared",
                                  primaryauth="shared")
        self._servers += cluster.nodes
        for node in cluster.nodes:
            node.__class__ = Guarded
        self.plain = cluster.start().nodes[0].options
        writer = eirtest.Writer(cluster)
        writer.client.password = "shared"
        with writer:
            self.roll(cluster, writer, aclfile=self.acl_file())
            self.replicate_as(cluster, *AS_REPLICATION.values())
            owner = cluster.primary_of(eirtest.key_slot("app:1"))
            self.assertEqual(log_in(owner, "app").call("INCR", "app:1"), 1)
            self.assertEqual(owner.client(password=None).ask("PING").code, "NOAUTH")
            self.replicate_as(cluster, "", "shared")
            self.roll(cluster, writer)
        self.assertIsNone(writer.failure)
        with cluster.client(password="shared") as client:
            for key, number in {**writer.acknowledged, "app:1": 1}.items():
                self.assertEqual(int(client.call("GET", key)), number)


if __name__ == "__main__":
    eirtest.main()
