"""What the link to a standby cluster carries, and that it never holds the active cluster back."""
import os
import pathlib
import re
import shutil

import cluster_cli
import eirtest
import one_shard
import sites
import voters
from eirtest import Client, wait_until
from sites import counter, status_of

KEY = "{b}%d"  # in slot 3300, which the first of two shards has


def conf_of(node):
    return pathlib.Path(node.folder, "nodes.conf").read_text()


def losses_of(site):
    return {int(voters.info(node)["eir_data_losses"]) for node in site.nodes}


class Link(sites.TestCase):
    def test_standalone_clients_switch_sites_through_primary_port(self):
        a, b = self.start_sites(*(self.new_site(name, one_shard.Shard(
            replicas=1, each=lambda _: {"primary_port": eirtest.free_port(),
                                        "sentinel_port": eirtest.free_port()})) for name in "ab"))

        def names_primary(site):
            try:
                with Client(site.nodes[0].options["sentinel-port"]) as client:
                    return client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
            except ConnectionRefusedError:
                return None

        def ask(site, *request):
            with Client(site.link.port) as client:
                client.call("SELECT", 5)
                return client.ask(*request)
        ask(a, "MSET", "one", 1, "two", 2)
        self.assertIn("has keys", self.standby("follow", a, b, status=1))
        self.standby("follow", b, a)
        for value, active, standby in (2, b, a), (3, a, b):
            self.assertEqual(ask(active, "INCR", "one").code, "READONLY")
            self.switch_to(active)
            self.assertEqual(ask(active, "INCR", "one"), value)
            wait_until(lambda: names_primary(active) and not names_primary(standby))
            wait_until(lambda: ask(standby, "MGET", "one", "two") == [b"%d" % value, b"2"])
        self.wait_equal(a, b)
        self.standby("end", b)
        self.assertEqual(ask(b, "INCR", "one"), 4)

    def test_primary_port_of_a_standby_closes_a_client_whose_write_it_refuses(self):
        a, b = self.start_sites(*(self.new_site(name, one_shard.Shard(
            replicas=1, each=lambda _: {"primary_port": eirtest.free_port()})) for name in "ab"))
        self.standby("follow", b, a)
        self.wait_equal(a, b)
        write = ("SET", "key", "value")
        script = ("EVAL", "return redis.call('SET', 'key', 'value')", 0)
        stories = ([write], [script], [("MULTI",), write, ("EXEC",)],
                   [("MULTI",), script, ("EXEC",)])
        for node in b.nodes:
            for requests in stories:
                with self.subTest(requests), Client(node.options["primary-port"]) as client:
                    self.assertEqual(client.ask("GET").code, "ERR")
                    self.assertIsNone(client.call("GET", "key"))
                    self.assertIn("READONLY", repr([client.ask(*each) for each in requests]))
                    self.assertEqual(client.socket.recv(1), b"")
            with node.client() as client:
                for _ in range(2):
                    self.assertEqual(client.ask(*write).code, "READONLY")

    def test_proxy_port_shows_a_primary_only_at_the_active_site(self):
        a, b = map(self.new_site, "ab")
        for node in a.nodes + b.nodes:
            node.options["proxy-port"] = eirtest.free_port()
        self.start_sites(a, b)

        def roles(site):
            found = set()
            for node in site.nodes:
                with Client(node.options["proxy-port"]) as client:
                    hello = client.call("HELLO")
                    found |= {client.call("ROLE")[0], client.info("replication")["role"].encode(),
                              hello[hello.index(b"role") + 1]}
            return found
        self.standby("follow", b, a)
        self.assertEqual((roles(a), roles(b)), ({b"master"}, {b"slave", b"replica"}))
        self.wait_streaming(b)
        with Client(b.nodes[0].options["proxy-port"]) as client:
            self.assertEqual(client.call("ROLE"), [b"slave", b"", 0, b"connect", -1])
        self.switch_to(b)
        wait_until(lambda: (roles(b), roles(a)) == ({b"master"}, {b"slave", b"replica"}))

    def test_a_primary_that_refuses_stale_reads_feeds_its_replicas(self):
        a, b = self.start_pair(replicas=2, replica_serve_stale_data="no")
        a.nodes[0].call("SET", "key", "value")
        self.wait_equal(a, b)
        for node in a.nodes:
            node.kill()
        primary, replica, _ = b.nodes
        wait_until(lambda: status_of(primary)["state"] == "down")
        replica.kill()
        replica.start()
        wait_until(lambda: replica.call("DBSIZE") == 1)
        with primary.client() as client:
            self.assertEqual(client.ask("GET", "key").code, "MASTERDOWN")

    def test_wait_and_shutdown_ignore_the_standby(self):
        # A shutdown that waited for the standby would outlast the test.
        a, b = self.start_pair(shards=2, replicas=0, shutdown_timeout=3600)
        with a.nodes[0].client() as client:
            client.call("SET", KEY % 0, 1)
            self.wait_equal(a, b)
            self.assertEqual(client.call("WAIT", 1, 200), 0)
            self.assertEqual(client.info("replication")["connected_slaves"], "0")
            a.link.is_stalled = True
            client.call("SET", KEY % 0, 2)
        self.assertEqual(a.nodes[0].stop(), 0)

    def test_writes_that_a_failover_loses_leave_a_file_at_the_standby(self):
        a, b = self.start_pair(replicas=2)
        primary, *replicas = a.nodes
        for node in replicas:
            node.call("CONFIG", "SET", "primaryuser", "nobody", "primaryauth", "wrong")
            node.call("CLIENT", "KILL", "TYPE", "master")
        primary.call("SET", "key", "lost")
        wait_until(lambda: b.nodes[0].call("GET", "key"))
        primary.kill()
        for node in replicas:
            node.call("CONFIG", "SET", "primaryuser", "", "primaryauth", "")
        wait_until(lambda: b.nodes[0].call("GET", "key") is None, 60)
        self.assertEqual(self.saved_values(b, "key"), [b"lost"])

    def test_a_start_from_old_directories_stops_the_standby(self):
        a, b = self.start_pair(shards=2, replicas=0, appendonly="yes")
        old = self.new_server().folder
        for node in a.nodes:
            node.stop()
            shutil.copytree(node.folder, os.path.join(old, node.name))
        self.start_sites(a)
        wait_until(lambda: a.nodes[0].call("SET", KEY % 0, "lost"))
        self.wait_equal(a, b)
        for node in a.nodes:
            node.stop()
            shutil.rmtree(node.folder)
            shutil.copytree(os.path.join(old, node.name), node.folder)
        self.start_sites(a)
        wait_until(lambda: status_of(b.nodes[0])["state"] == "stopped")
        self.standby("follow", b, a, "--cluster-yes")
        self.wait_equal(a, b)
        self.assertEqual(self.saved_values(b, KEY % 0), [b"lost"])

    def test_a_site_that_cannot_log_in_learns_of_a_promotion(self):
        a, b = self.start_pair()
        for node in a.nodes:
            node.call("CONFIG", "SET", "standby-user", "nobody", "standby-auth", "wrong")
        b.link.cut()
        wait_until(lambda: "login" in self.report(a)["standby"]["contact_error"])
        self.standby("status", a, status=1)
        self.standby("promote", b, "--cluster-yes")
        wait_until(lambda: sites.roles_of(a) == {"standby"})

    def test_only_the_login_of_the_other_site_can_change_a_role(self):
        a, _ = self.start_two(standby_user="link")
        node = a.nodes[0]
        for user in "link", "replica":
            node.call("ACL", "SETUSER", user, "on", ">word", "+ping", "+replconf", "+psync")
        node.call("CLUSTER", "STANDBY", "PAIR", "1" * 40, "ACTIVE", "127.0.0.1", 1)
        wait_until(lambda: status_of(node)["role"] == "active")

        def tell(user, generation):
            with node.client() as client:
                client.call("AUTH", user, "word")
                record = "active:9:%s:%d:1:1:b" % ("1" * 40, generation)
                self.assertIn(b"pair:", client.call("REPLCONF", "eir-standby", record))
        # Generations never fall, so the second record could not win if the first had been taken.
        tell("replica", 9)
        wait_until(lambda: tell("link", 5) or status_of(node)["role"] == "standby")
        self.assertEqual(status_of(node)["generation"], "5")

    @eirtest.long
    def test_a_standby_moves_values_above_its_query_buffer_limit(self):
        a, b = self.start_sites(self.new_site("a", shards=2, replicas=0), self.new_site(
            "b", shards=2, replicas=0, client_query_buffer_limit="1mb"))
        self.standby("follow", b, a)
        for slot in 0, 16383:
            a.primary_of(slot).call("SET", eirtest.key_in_slot(slot), os.urandom(8 << 20))
        self.wait_equal(a, b)
        cluster_cli.eir("scale", a.nodes[0].address, 1)
        self.wait_equal(a, b, 40)

    def test_a_switch_releases_blocked_clients_and_subscribers(self):
        a, b = self.start_pair()
        with a.nodes[0].client() as client, a.nodes[1].client() as subscriber:
            subscriber.call("SUBSCRIBE", "news")
            client.send("BLPOP", "queue", 0)
            wait_until(lambda: b"blocked_clients:1" in a.nodes[0].call("INFO", "clients"))
            self.switch_to(b)
            self.assertEqual(client.read().code, "READONLY")
            self.assertEqual(subscriber.socket.recv(1), b"")

    def test_a_switch_ends_a_wait_that_no_replica_can_satisfy(self):
        a, b = self.start_pair()
        with a.nodes[0].client() as client:
            client.call("SET", "key", "value")
            client.send("WAIT", 2, 0)
            wait_until(lambda: b"blocked_clients:1" in a.nodes[0].call("INFO", "clients"))
            self.switch_to(b)
            self.assertEqual(client.read().code, "UNBLOCKED")

    def check_migrate_outlasts(self, switches_back):
        a, b = self.start_pair(replica_read_only="no")
        way = self.new_link([self.new_server().start().port])
        way.is_stalled = True
        with a.nodes[0].client() as client:
            client.call("SET", "key", "old")
            client.send("MIGRATE", "127.0.0.1", way.port, "key", 0, 60000)
            wait_until(lambda: b"blocked_clients:1" in a.nodes[0].call("INFO", "clients"))
            self.switch_to(b)
            b.nodes[0].call("SET", "key", "new")
            self.wait_equal(b, a)
            if switches_back:
                self.switch_to(a)
            way.is_stalled = False
            self.assertEqual(client.read().code, "READONLY")
        self.assertEqual(a.nodes[0].call("GET", "key"), b"new")
        self.wait_equal(a, b)

    def test_a_migrate_that_ends_after_a_switch_deletes_no_key(self):
        self.check_migrate_outlasts(switches_back=False)

    def test_a_migrate_that_ends_after_two_switches_deletes_no_newer_value(self):
        self.check_migrate_outlasts(switches_back=True)

    @eirtest.long
    def test_a_spare_brings_no_old_function_back_after_two_switches(self):
        def load(node, version):
            node.call("FUNCTION", "LOAD", "REPLACE", "#!lua name=one\n"
                      "redis.register_function('one', function() return %d end)" % version)
        a, b = self.start_pair(shards=2, replicas=0)
        spare = self.start_server(**a.options)
        wait_until(lambda: status_of(spare)["role"] == "active")
        for node in *a.nodes, spare:
            wait_until(lambda: load(node, 1) is None)
        self.switch_to(b)
        for node in b.nodes:
            load(node, 2)
        self.switch_to(a)
        cluster_cli.eir("scale", a.nodes[0].address, 3)
        self.assertEqual(spare.call("FCALL", "one", 0), 2)

    @eirtest.long
    def test_shared_functions_move_with_the_slots_of_a_standby(self):
        a, b = self.start_pair(shards=2, replicas=0, cluster_share="functions",
                               cluster_secret="sesame")
        spare = self.start_server(**b.options)
        self.start_server(**a.options)
        a.nodes[0].call("FUNCTION", "LOAD", "#!lua name=one\n"
                        "redis.register_function('one', function() return 1 end)")
        wait_until(lambda: all(node.call("FUNCTION", "LIST") for node in b.nodes))
        spare.call("CONFIG", "SET", "standby-user", "nobody", "standby-auth", "wrong")  # no sync
        cluster_cli.eir("scale", a.nodes[0].address, 3)
        wait_until(lambda: status_of(spare)["state"] == "down", 40)
        self.assertTrue(spare.call("FUNCTION", "LIST"))

    @eirtest.long
    def test_a_standby_follows_a_slot_move_although_its_old_copy_exceeds_maxmemory(self):
        a, b = self.start_pair(shards=2, replicas=0, maxmemory="16mb", repl_backlog_size="64kb")
        with a.client() as client:
            for index in range(200):
                client.call("SET", index, os.urandom(100_000))
        self.wait_equal(a, b)
        a.link.is_stalled = True
        for node in a.nodes:
            node.call("FLUSHALL")
        cluster_cli.eir("scale", a.nodes[0].address, 1)
        a.link.cut()
        a.link.is_stalled = False
        self.wait_equal(a, b, 40)

    def test_a_slow_first_sync_outlasts_the_output_limit_of_replicas(self):
        limit = 3 << 20  # up to 1 MB of the snapshot counts as output too
        a, b = self.start_two(shards=2, replicas=0, repl_backlog_size=limit // 4,
                              client_output_buffer_limit=("replica", limit, 0, 0))
        # A relay's socket buffers would take much of so small a snapshot.
        a.link.targets = [a.nodes[0].port]
        a.link.delay, a.link.rate = 0.025, 8_000_000
        with a.nodes[0].client() as client:
            client.pipeline([("SET", KEY % index, os.urandom(10_000)) for index in range(2400)])
            self.standby("follow", b, a)
            wait_until(lambda: counter(a.nodes[0], "sync_full"))
            # The writes take a quarter of what the link carries, however busy the machine is.
            written = 0

            def write_until_synced():
                nonlocal written
                while written < a.link.carried / 4:
                    client.call("SET", KEY % (written // 10_000), os.urandom(10_000))
                    written += 10_000
                return status_of(b.nodes[0])["state"] == "streaming"
            wait_until(write_until_synced)
        self.assertGreater(written, 2 * limit)
        self.wait_equal(a, b)
        self.assertEqual(counter(a.nodes[0], "sync_full"), 1)


class Losses(sites.TestCase):
    def lose_data(self, site):
        """All nodes of the site's one shard restart empty."""
        primary = site.nodes[0]
        wait_until(lambda: re.search(r"eir-lineage \w+:\d+:1", conf_of(primary)))
        reported = primary.log().count("has lost data")
        voters.kill_all(site)
        for node in site.nodes:
            node.start()
        wait_until(lambda: primary.log().count("has lost data") > reported)

    def test_a_report_ends_when_the_standby_has_copied_the_data_again(self):
        a, b = self.start_pair(replicas=1)
        a.nodes[0].call("SET", "key", "value")
        self.wait_equal(a, b)
        with voters.stopped(*a.nodes):
            self.lose_data(b)
            wait_until(lambda: losses_of(b) == {1})
        wait_until(lambda: losses_of(b) == {0}, 30)
        self.wait_equal(a, b)

    def test_a_loss_of_the_active_cluster_stays_reported_when_it_becomes_the_standby(self):
        a, b = self.start_pair(replicas=1)
        a.nodes[0].call("SET", "key", "value")
        self.wait_equal(a, b)
        self.lose_data(a)
        wait_until(lambda: status_of(b.nodes[0])["state"] == "stopped")
        self.standby("follow", b, a, "--cluster-yes")
        self.switch_to(b)
        b.nodes[0].call("SET", "key", "new")
        self.wait_equal(a, b)
        self.wait_streaming(a)
        self.lose_data(a)
        wait_until(lambda: "have been copied again" in a.nodes[0].log(), 30)
        wait_until(lambda: losses_of(a) == {1})


if __name__ == "__main__":
    eirtest.main()
