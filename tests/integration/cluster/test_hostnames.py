"""Hostnames of nodes: they are resolved at each attempt, and every address is tried.

The names are in a private hosts file, which needs a mount namespace."""
import os
import unittest

import eirtest
from eirtest import wait_until
from hosts.environments import Place, may_unshare

needs_root = unittest.skipUnless(may_unshare(), "skipped: no namespaces can be made here")


class Names(Place):
    def place_with_hosts(self, **options):
        """A server that reads names from the file `hosts` in its directory."""
        server = self.place_server('mount --bind "$FOLDER/hosts" /etc/hosts || exit 9',
                                   prefix="unshare -m", **options)
        self.say_hosts(server, [])
        return server

    @staticmethod
    def say_hosts(server, lines):
        with open(os.path.join(server.folder, "hosts"), "w", encoding="utf-8") as hosts:
            hosts.write("127.0.0.1 localhost\n" + "".join(line + "\n" for line in lines))

    def test_a_primary_by_name(self):
        """A replica must reach its primary by the name `localhost`, even if that name first
        resolves to ::1, where the primary does not listen."""
        primary = self.start_server()
        primary.call("SET", "k", "v")
        replica = self.start_server(replicaof=("localhost", primary.port))
        wait_until(lambda: replica.call("GET", "k") == b"v", 20)
        self.assertEqual(replica.client().info("replication")["master_host"], "localhost")

    @needs_root
    def test_a_name_that_is_not_known_yet_is_asked_for_again(self):
        primary = self.start_server(bind="127.0.0.1", repl_diskless_sync_delay=0)
        primary.call("SET", "k", "v")
        replica = self.place_with_hosts(replicaof=("shop.example", primary.port)).start()
        wait_until(lambda: "Unable to resolve shop.example: " in replica.log(), 20)
        # Make the name resolve first to two addresses where nobody listens, and then to the
        # primary's.
        self.say_hosts(replica, ["127.0.0.%d shop.example" % last for last in (7, 8, 1)])
        wait_until(lambda: replica.call("GET", "k") == b"v", 20)

    def test_a_replica_that_is_known_by_name_takes_over(self):
        primary = self.start_server(repl_diskless_sync_delay=0)
        replica = self.start_server(replicaof=("localhost", primary.port),
                                    replica_announce_ip="localhost")
        primary.call("SET", "k", "v")
        wait_until(lambda: replica.call("GET", "k") == b"v", 20)
        primary.call("FAILOVER", "TO", "localhost", replica.port)
        wait_until(lambda: replica.call("ROLE")[0] == b"master", 20)
        wait_until(lambda: primary.client().info("replication").get("master_link_status") == "up")
        self.assertEqual(primary.call("ROLE")[1], b"localhost")

    def test_a_cluster_of_names_fails_over(self):
        cluster = self.start_cluster(shards=3, replicas=1, cluster_announce_ip="localhost")
        self.assertIn(b" localhost:", cluster.nodes[0].call("CLUSTER", "NODES"))
        primary = cluster.primary_of(0)
        replica = cluster.replicas_of(primary)[0]
        primary.kill()
        wait_until(lambda: replica.call("ROLE")[0] == b"master", 30)

    @needs_root
    def test_every_address_of_a_seed_is_tried(self):
        """Nobody listens on the seed's first forty addresses."""
        first = self.place_with_hosts(bind="127.0.0.77")
        options = {"cluster_enabled": "yes", "cluster_shards": 2, "cluster_replicas_per_shard": 0,
                   "cluster_seeds": "nodes.example:%d" % first.port}
        second = self.place_with_hosts(**options)
        first.options.update({key.replace("_", "-"): value for key, value in options.items()})
        for server in first, second:
            self.say_hosts(server, ["127.0.1.%d nodes.example" % last for last in range(1, 41)]
                           + ["127.0.0.77 nodes.example"])
        first.start(wait=False)
        second.start()
        wait_until(lambda: second.client().cluster_info()["cluster_state"] == "ok", 40)


if __name__ == "__main__":
    eirtest.main()
