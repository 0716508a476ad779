"""Tests who may use proxy-port, as which user a forwarded request runs, and the limits on the load
that a node accepts."""
import threading

import encrypted
import eirtest
import proxies
import voters
from eirtest import Client, encode, key_in_slot, wait_until
from proxies import PINNED, SPLIT, connect, counter

KEYS = [key_in_slot(slot) for slot in (0, 8000, 16000)]
LIBRARY = "#!lua name=shop\nredis.register_function('one', function() return 1 end)"


def incr_all(client):
    return client.pipeline([("INCR", key) for key in KEYS])


class Users(proxies.ProxyCase, encrypted.EncryptedCase):
    def test_shared_settings_are_changed_and_used_through_any_node(self):
        cluster = self.form(3, 1, cluster_secret="sesame",
                            cluster_share="users functions notify-keyspace-events")
        admin = connect(cluster.nodes[0])
        admin.call("ACL", "SETUSER", "app", "on", ">pw", "~key*", "+@all", "-del")
        client = connect(cluster.nodes[0], user="app", password="pw")
        self.assertEqual(incr_all(client), [1, 1, 1])
        self.assertEqual(client.ask("GET", "other").code, "NOPERM")
        for key in KEYS:
            reply = client.ask("EVAL", "return redis.call('del', KEYS[1])", 1, key)
            self.assertIn("no permissions to run the 'del' command", str(reply))
        admin.call("FUNCTION", "LOAD", LIBRARY)
        self.assertEqual(client.pipeline([("FCALL", "one", 1, key) for key in KEYS]), [1, 1, 1])
        admin.call("CONFIG", "SET", "notify-keyspace-events", "Ex")
        admin.call("ACL", "DELUSER", "app")
        self.assertEqual(client.read_until_closed(), b"")

    def test_a_replica_changes_functions(self):
        cluster = self.form(1, 3, cluster_secret="sesame", cluster_share="functions")
        client = connect(cluster.replicas_of(cluster.primary_of(0))[0])
        for _ in range(2):
            self.assertEqual(client.pipeline([("FUNCTION", "LOAD", LIBRARY), ("FCALL", "one", 0),
                                              ("FUNCTION", "DELETE", "shop")]), [b"shop", 1, "OK"])
        self.assertIn("not found", str(client.ask("FCALL", "one", 0)))

    def test_a_node_that_was_removed_closes_its_clients(self):
        cluster = self.form(1, 4, proxy_timeout=300)
        primary = cluster.primary_of(0)
        removed = cluster.replicas_of(primary)[0]
        subscriber = connect(removed)
        subscriber.call("SUBSCRIBE", "news")
        wait_until(lambda: primary.call("CLUSTER", "FORGET", removed.id))
        self.assertEqual(subscriber.read_until_closed(), b"")

    def test_a_lax_node_opens_no_way_to_the_others(self):
        cluster = self.form(3, 1, cluster_secret="sesame", proxy_timeout=200,
                            user=("app", "on", ">pw", "~*", "+@all"))
        lax, strict = cluster.primary_of(0), cluster.primary_of(8000)
        self.assertIn("cluster-share", str(connect(lax, user="app", password="pw").ask("GET", "k")))
        strict.require("secret")
        self.assertIn("needs a password", str(connect(lax).ask("GET", KEYS[1])))
        lax.require("secret")
        self.assertEqual(connect(lax).ask("GET", KEYS[1]).code, "NOAUTH")
        self.assertEqual(connect(lax, password="secret").call("INCR", KEYS[1]), 1)

    def test_requirepass_and_tls_suffice(self):
        cluster = self.new_cluster(3, 1)
        for node in cluster.nodes:
            self.encrypt(node).require("secret")
            Client.tls_by_port[proxies.proxy_port(node)] = self.authority.context()
        cluster.start()
        client = connect(cluster.nodes[0], password="secret")
        self.assertEqual(incr_all(client), [1, 1, 1])
        self.assertEqual(client.call("SSUBSCRIBE", "c"), [b"ssubscribe", b"c", 1])

    def test_the_port_needs_a_sharded_cluster(self):
        self.assertIn("proxy-port needs cluster-enabled", self.refuse_to_start(self.new_server()))


class Bounds(proxies.ProxyCase):
    def test_connections_stay_within_maxclients(self):
        cluster = self.form(3, 1, maxclients=120)
        entry = cluster.nodes[0]
        clients = [connect(entry) for _ in range(90)]
        for number, client in enumerate(clients * 2):
            self.assertEqual(incr_all(client), [number + 1] * 3)
        self.assertIn(b"three quarters of maxclients", connect(entry).read_until_closed())
        self.assertLess(counter(entry, "hops") + counter(entry, "served_hops"), 30)

    def test_a_hop_that_arrives_with_a_flushall_waits_for_no_snapshot(self):
        node = self.start_server(cluster_enabled="yes", save=["3600 1000000"])
        node.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        client = node.client()
        for _ in range(5):
            wait_until(lambda: client.call("SET", "a", 1))
            wait_until(lambda: client.info("persistence")["rdb_bgsave_in_progress"] == "0")
            node.begin_endless_save()
            with voters.stopped(node):
                hop = eirtest.Client(node.port)
                hop.send_bytes(b"\xfeEIR-PROXY-1\r\n")
                client.send("FLUSHALL")
            self.assertEqual(client.read(), "OK")
            hop.close()
        self.assertEqual(client.call("PING"), "PONG")

    def test_memory_stays_bounded(self):
        cluster = self.form(3, 1)
        entry, primary = cluster.primary_of(16000), cluster.primary_of(proxies.pinned_slot(PINNED))
        used = lambda: int(entry.client().info("memory")["used_memory"])  # noqa: E731
        before, count = used(), 200_000
        client = connect(entry, PINNED)
        primary.call("CLIENT", "PAUSE", 60000, "WRITE")
        sender = threading.Thread(target=client.send_bytes,
                                  args=(encode("SET", "k", "v" * 100) * count + encode("QUIT"),))
        sender.start()
        proxies.wait_blocked(primary)
        wait_until(lambda: counter(entry, "requests") == 1024)
        self.assertLess(used() - before, 8 << 20)  # far less than the 26 MB that the client sends
        primary.call("CLIENT", "UNPAUSE")
        sender.join()
        self.assertTrue(client.read_until_closed() == b"+OK\r\n" * (count + 1))

        # Replies that wait behind that of a slow shard count as the client's output.
        entry.call("CONFIG", "SET", "client-output-buffer-limit", "normal 4mb 0 0")
        client = connect(entry, SPLIT)
        client.call("SET", KEYS[1], "v" * 100_000)
        primary.call("CLIENT", "PAUSE", 60000, "WRITE")
        client.send_bytes(encode("INCR", KEYS[0]) + encode("GET", KEYS[1]) * 100)
        self.assertEqual(client.read_until_closed(), b"")
        self.assertEqual(entry.client().info("stats")["client_output_buffer_limit_disconnections"],
                         "1")

        # If a read exceeds the primary's output buffer limit, the proxy closes the client instead
        # of retrying the read until the timeout.
        primary.call("CLIENT", "UNPAUSE")
        primary.call("CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0")
        client = connect(entry, PINNED)
        client.call("SET", "k", "v" * 100_000)
        client.send("MGET", *["k"] * 30)
        self.assertEqual(client.read_until_closed(), b"")


if __name__ == "__main__":
    eirtest.main()
