"""eir-cli, eir-benchmark, backup and restore in standalone client mode."""
import os
import tempfile

import backups
import cli
import cluster_cli
import eirtest
import one_shard
import restores
import voters

ONE_SHARD = "cluster-client-mode standalone allows one shard"


def run_cli(node, *words, **options):
    return cli.eir("-p", node.port, *words, **options).out.decode()


def fill(node):
    with node.application() as client:
        for database in range(16):
            client.call("SELECT", database)
            client.call("MSET", "a", database, "b%d" % database, "text")
            client.call("RPUSH", "list", *range(database + 1))


def content(nodes):
    found = {}
    for node in nodes:
        with node.client() as client:
            for database in range(16):
                client.call("SELECT", database)
                found.update({(database, key): client.call("DUMP", key)
                              for key in client.call("KEYS", "*")})
    return found


class Tools(one_shard.TestCase):
    def test_the_tools_see_the_cluster(self):
        shard = self.start_shard()
        primary = shard.primary()
        replica = shard.replicas_of(primary)[0]
        voters.wait_voters(shard, 3)
        self.assertEqual(len(run_cli(replica, "CLUSTER", "NODES").strip().splitlines()), 3)
        self.assertIn("cluster_enabled:0", run_cli(replica, "INFO"))
        self.assertIn("READONLY", run_cli(replica, "SET", "a", 1))
        self.assertEqual(run_cli(replica, "-c", "-n", 3, "MSET", "a", 1, "b", 2), "OK\n")
        self.assertIn("READONLY", run_cli(replica, "-c", "FLUSHALL"))
        self.assertEqual(run_cli(primary, "-n", 3, "MGET", "a", "b"), "1\n2\n")
        self.assertIn("All 16384 slots covered", cluster_cli.eir("check", replica.address))
        cluster_cli.eir("info", replica.address)

        for node, words in (primary, []), (replica, ["--cluster"]):
            done = cli.run(eirtest.eir_benchmark(), "-p", node.port, "-n", 100, "-c", 2, "-q", "-t",
                           "set,get,mset", *words)
            self.assertEqual(done.status, 0, done)

        self.assertIn(ONE_SHARD, cluster_cli.eir("scale", replica.address, 2, status=1))
        added = self.new_member().start()
        cluster_cli.eir("add-node", added.address, primary.address)
        self.assertIn(ONE_SHARD, cluster_cli.eir(
            "reshard", primary.address, "--cluster-from", primary.id, "--cluster-to",
            added.id, "--cluster-slots", 1, "--cluster-yes", status=1))
        self.assertEqual(len(eirtest.owned_slots(primary.client())), eirtest.SLOT_COUNT)
        cluster_cli.eir("del-node", primary.address, added.id)

        cluster_cli.eir("drain", primary.address)
        self.assertIsNot(shard.primary(), primary)

    def test_create_builds_one_shard_and_no_more(self):
        nodes = [self.new_member().start() for _ in range(3)]
        places = [node.address for node in nodes]
        self.assertIn(ONE_SHARD, cluster_cli.eir("create", *places, "--cluster-yes", status=1))
        cluster_cli.eir("create", *places, "--cluster-replicas", 2, "--cluster-yes")
        voters.wait_writer(nodes)

    def test_a_backup_has_all_databases_and_is_restored_whole_or_not_at_all(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        backup = os.path.join(folder.name, "backup")
        shard = self.start_shard()
        primary = shard.primary()
        replica = shard.replicas_of(primary)[0]
        fill(primary)
        wanted = content([primary])
        backups.take(replica, backup)
        self.assertIn(" 48 keys", cluster_cli.eir("verify", backup))

        primary.call("FLUSHALL")
        cluster_cli.eir("restore", replica.address, backup)
        eirtest.wait_replicated(primary, 2)
        for node in shard.nodes:
            self.assertEqual(content([node]), wanted)

        server = self.start_server()
        cluster_cli.eir("restore", server.address, backup)
        self.assertEqual(content([server]), wanted)
        sharded = self.start_cluster(shards=2, replicas=0, cluster_databases=16)
        cluster_cli.eir("restore", sharded.nodes[0].address, backup)
        self.assertEqual(content(sharded.nodes), wanted)

        small = (self.start_cluster(shards=1, replicas=0), "cluster-databases")
        for cluster, option in small, (self.start_shard(replicas=0, databases=4), "databases"):
            node = cluster.nodes[0]
            self.assertIn("Raise '%s'" % option,
                          cluster_cli.eir("restore", node.address, backup, status=1))
            self.assertFalse(restores.is_closed(node))
            self.assertEqual(node.client().info("keyspace"), {})

        # Restore a backup of two shards into a cluster of one shard.
        backups.take(sharded.nodes[0], backup + "2")
        primary.call("FLUSHALL")
        cluster_cli.eir("restore", primary.address, backup + "2")
        self.assertEqual(content([primary]), wanted)


if __name__ == "__main__":
    eirtest.main()
