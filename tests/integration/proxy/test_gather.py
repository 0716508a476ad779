"""Tests how a node asks the other shards for a search command: the pooled hops, the waits for a
primary, and who is trusted. The answers themselves are tested with search."""
import struct

import encrypted
import eirtest
import proxies
import voters
from eirtest import Client, key_in_slot, wait_until

SLOTS = (0, 8000, 16000)
HOPS_MAX = 5  # from one node to one member
TAG = ("FT.SEARCH", "shop", "@color:{red}", "LIMIT", 0, 0)
KNN = ("FT.SEARCH", "shop", "*=>[KNN 3 @v $q]", "PARAMS", 2, "q", struct.pack("<2f", 0, 0),
       "LIMIT", 0, 0)
SCHEMA = ("PREFIX", 1, "item", "SCHEMA", "color", "TAG", "v", "VECTOR", "FLAT", 6,
          "TYPE", "FLOAT32", "DIM", 2, "DISTANCE_METRIC", "L2")


def served(node):
    return proxies.counter(node, "served_hops")


class GatherCase(proxies.ProxyCase):
    def fill(self, cluster):
        """Makes an index with one document on each of three shards. Returns the primaries."""
        primaries = [cluster.primary_of(slot) for slot in SLOTS]
        wait_until(lambda: primaries[0].call("FT.CREATE", "shop", *SCHEMA))
        for node, slot in zip(primaries, SLOTS):
            node.call("HSET", key_in_slot(slot, "item"), "color", "red",
                      "v", struct.pack("<2f", slot, 0))
        return primaries

    def by_hand(self, replicas=0, **options):
        """A cluster in classic mode, without proxy-port."""
        return self.start_cluster(shards=3, replicas=replicas, form="commands", **options)

    def assert_error(self, reply, code, text):
        self.assertIsInstance(reply, eirtest.ReplyError)
        self.assertEqual(reply.code, code, reply)
        self.assertIn(text, str(reply))


class Pool(GatherCase):
    def test_connections_do_not_grow_with_clients(self):
        cluster = self.form(3, 1)
        entry = self.fill(cluster)[0]
        for port in entry.port, proxies.proxy_port(entry):
            counts = []
            for count in 50, 1000:
                clients = [Client(port) for _ in range(count)]
                for query in TAG, KNN:
                    with voters.stopped(entry):  # all queries arrive at once
                        for client in clients:
                            client.send(*query)
                    self.assertEqual([client.read() for client in clients], [[3]] * count)
                counts.append(proxies.counter(entry, "hops"))
                for client in clients:
                    client.close()
            # A pool grows a little whenever its member is silent, as on a busy machine.
            self.assertGreaterEqual(counts[0], 3 * HOPS_MAX)
            self.assertLess(counts[1], 30 * HOPS_MAX)

    def test_connections_do_not_grow_while_a_member_stands_still(self):
        cluster = self.form(3, 1, node_timeout_ms=15000)
        entry, other, _ = self.fill(cluster)
        clients = [self.enterContext(entry.client()) for _ in range(300)]
        clients[0].call(*KNN)
        with voters.stopped(other):
            for client in clients:
                client.send(*KNN)
            # The pool would grow every 50 ms of this wait.
            entry.call("BLPOP", key_in_slot(SLOTS[0], "none"), 1.5)
            self.assertLess(proxies.counter(entry, "hops"), 30 * HOPS_MAX)
        self.assertEqual([client.read() for client in clients], [[3]] * len(clients))

    def test_queries_of_a_pinned_database_share_a_hop(self):
        cluster = self.form(3, 1)
        owner = cluster.primary_of(proxies.pinned_slot(proxies.PINNED))
        entry = next(node for node in cluster.nodes if node is not owner)
        clients = [proxies.connect(entry, proxies.PINNED) for _ in range(20)]
        clients[0].call("FT.CREATE", "shop", *SCHEMA)
        clients[0].call("HSET", "item", "color", "red")
        self.assertEqual([client.call(*TAG) for client in clients], [[1]] * len(clients))
        # The nodes also open hops to compare their definitions, at times of their own.
        hops = [line for line in owner.call("CLIENT", "LIST").splitlines()
                if b" flags=h " in line and b" user=default " in line]
        self.assertIn(len(hops), (1, 2), hops)  # the writer's, and the shared one

    def test_waiting_writes_hold_up_no_query(self):
        entry, paused, _ = self.fill(self.form(3, 1))
        paused.call("CLIENT", "PAUSE", 60000, "WRITE")
        writers = [entry.client() for _ in range(3 * HOPS_MAX)]
        for number, writer in enumerate(writers):
            writer.send("FT.CREATE", key_in_slot(SLOTS[1], "index%d" % number), *SCHEMA)
        proxies.wait_blocked(paused, HOPS_MAX - 1)
        self.assertEqual(entry.call(*TAG), [3])
        paused.call("CLIENT", "UNPAUSE")
        self.assertEqual([writer.read() for writer in writers], ["OK"] * len(writers))

    def test_a_slow_part_moves_to_a_hop_of_its_own(self):
        entry, large, _ = self.fill(self.form(3, 1))
        key = key_in_slot(SLOTS[1], "item")
        large.call("EVAL", "for i = 1, 20000 do redis.call('hset', KEYS[1] .. i, 'color', 'red') "
                   "end", 1, key)
        large.call("CLIENT", "KILL", "TYPE", "normal")
        self.assertEqual(entry.call("FT.SEARCH", "shop", "-@color:{blue}", "LIMIT", 0, 0), [20003])
        self.assertGreaterEqual(served(large), 2)

    def test_the_parts_of_a_query_that_has_ended_do_no_harm(self):
        entry, hung, _ = self.fill(self.by_hand(proxy_timeout=600000, node_timeout_ms=600000))
        client, leaver = entry.client(), entry.client()
        self.assertEqual(client.pipeline([TAG, KNN]), [[3], [3]])
        with voters.stopped(hung):
            for query in ("FT.SEARCH", "shop", "@color:{blue}"), KNN:
                self.assert_error(client.ask(*query, "TIMEOUT", 20), "ERR", "timed out")
            leaver.send(*KNN, "TIMEOUT", 0)
            proxies.wait_blocked(entry)
            self.assert_error(client.ask(*TAG, "TIMEOUT", 400), "ERR", "timed out")
            leaver.close()
            proxies.wait_blocked(entry, 0)
        self.assertEqual(client.pipeline([TAG, KNN]), [[3], [3]])

    def test_a_query_keeps_its_place_on_proxy_port(self):
        cluster = self.form(3, 1)
        client = proxies.connect(self.fill(cluster)[0])
        requests = []
        for slot in SLOTS:
            requests += [("HSET", key_in_slot(slot, "item2"), "color", "red"), TAG]
        self.assertEqual(client.pipeline(requests), [1, [4], 1, [5], 1, [6]])
        for slot in SLOTS:
            name = key_in_slot(slot, "")
            client.call("FT.CREATE", name, "PREFIX", 1, name, "SCHEMA", "color", "TAG")
            client.call("HSET", name + "1", "color", "red")
            replies = client.pipeline([("MULTI",), ("FT.SEARCH", name, *TAG[2:]), ("EXEC",)])
            self.assertEqual(replies[-1], [[1]])

    def test_a_full_node_gives_an_error(self):
        entry, full, _ = self.fill(self.by_hand(proxy_timeout=200))
        admin = full.client()
        admin.call("CONFIG", "SET", "maxclients", 1)
        admin.call("CLIENT", "KILL", "TYPE", "normal")  # afterwards, so that no hop opens again
        self.assert_error(entry.client().ask(*TAG), "MASTERDOWN", "max number of clients")
        self.assert_error(admin.ask(*TAG), "MASTERDOWN", "maxclients")
        admin.call("CONFIG", "SET", "maxclients", 100)
        wait_until(lambda: admin.call(*TAG) == entry.call(*TAG) == [3])


class Outages(GatherCase):
    def check_failover(self, cluster):
        entry, lost, _ = self.fill(cluster)
        eirtest.wait_replicated(lost)
        askers = [entry.client(), cluster.replicas_of(lost)[0].client()]
        self.assertEqual([asker.call(*TAG) for asker in askers], [[3], [3]])
        lost.kill()
        for asker in askers:
            asker.send(*TAG)
        self.assertEqual([asker.read() for asker in askers], [[3], [3]])

    def test_a_query_waits_through_a_failover(self):
        self.check_failover(self.form(3, 2, proxy_timeout=30000))

    @eirtest.long
    def test_a_query_waits_through_a_classic_failover(self):
        self.check_failover(self.by_hand(1, proxy_timeout=30000, repl_diskless_sync_delay=0))

    @eirtest.long
    def test_a_query_waits_until_a_hung_primary_is_replaced(self):
        cluster = self.form(3, 2, proxy_timeout=30000)
        entry, hung, _ = self.fill(cluster)
        eirtest.wait_replicated(hung)
        self.assertEqual(entry.call(*TAG), [3])
        with voters.stopped(hung):
            self.assertEqual(entry.client(timeout=60).call(*TAG, "TIMEOUT", 0), [3])

    def test_a_dead_shard_gives_an_error_unless_it_may_be_left_out(self):
        cluster = self.by_hand(proxy_timeout=200, cluster_require_full_coverage="no")
        entry, lost, _ = self.fill(cluster)
        client = entry.client()
        lost.kill()
        self.assertEqual(client.call(*TAG, "SOMESHARDS"), [2])
        self.assert_error(client.ask(*TAG), "MASTERDOWN", "No primary is available")
        self.assert_error(client.ask("FT.DROPINDEX", key_in_slot(SLOTS[1])), "MASTERDOWN", "")

    @eirtest.long
    def test_a_hung_shard_gives_an_error_unless_it_may_be_left_out(self):
        cluster = self.by_hand(proxy_timeout=500, cluster_require_full_coverage="no")
        entry, hung, _ = self.fill(cluster)
        client = entry.client(timeout=60)
        self.assertEqual(client.call(*TAG), [3])
        with voters.stopped(hung):
            self.assertEqual(client.call(*TAG, "SOMESHARDS", "TIMEOUT", 0), [2])
            self.assert_error(client.ask(*TAG, "TIMEOUT", 0), "MASTERDOWN", "does not answer")
        wait_until(lambda: client.call(*TAG) == [3])

    def test_a_stopping_node_answers_the_query_of_its_proxy_client(self):
        cluster = self.form(3, 2)
        primaries = self.fill(cluster)
        entry = cluster.replicas_of(primaries[0])[0]
        client, idle = proxies.connect(entry), proxies.connect(entry)
        self.assertEqual([client.call(*TAG), idle.call(*TAG)], [[3], [3]])
        with voters.stopped(primaries[1]):
            client.send(*TAG)
            proxies.wait_blocked(entry)
            entry.client().send("SHUTDOWN")
            self.assertEqual(idle.read_until_closed(), b"")
        self.assertEqual(client.read(), [3])

    def check_foreign_primary(self, program):
        cluster = self.by_hand(programs=[eirtest.eir_server(), eirtest.eir_server(), program])
        self.assert_error(cluster.nodes[0].client().ask(*TAG), "ERR", "0.6 or later")

    @eirtest.needs_peer
    def test_a_primary_of_valkey_is_not_left_out(self):
        self.check_foreign_primary(eirtest.peer("valkey-server"))


class Trust(GatherCase, encrypted.EncryptedCase):
    def test_each_shard_checks_its_own_user(self):
        entry, other, third = self.fill(self.by_hand(cluster_secret="sesame"))
        for node in entry, third:
            node.call("ACL", "SETUSER", "app", "on", ">pw", "~item*", "+ft.search")
        client = entry.client(user="app", password="pw")
        self.assert_error(client.ask(*TAG), "NOPERM", "lacks this user")
        for rules, text in [(("off", ">pw"), "lacks this user"), (("on",), "'ft.search' command"),
                            (("+ft.search", "~item1*"), "prefixes")]:
            other.call("ACL", "SETUSER", "app", *rules)
            self.assert_error(client.ask(*TAG), "NOPERM", text)
            self.assertEqual(entry.call(*TAG), [3])
        other.call("ACL", "SETUSER", "app", "~item*")
        self.assertEqual(client.call(*TAG), [3])
        entry.call("ACL", "SETUSER", "app", "nopass")
        self.assert_error(client.ask(*TAG), "NOPERM", "wants a password")

    def test_requirepass_proves_no_more_than_default_may_do(self):
        primaries = self.fill(self.by_hand(password="secret"))
        for node in primaries:
            node.call("ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all")
        client = primaries[0].client(user="app", password="pw")
        self.assertEqual(client.call(*TAG), [3])
        primaries[1].call("ACL", "SETUSER", "default", "-flushall")
        self.assert_error(client.ask(*TAG), "NOPERM", "cluster-secret")
        self.assertEqual(primaries[0].call(*TAG), [3])

    def test_a_node_that_has_proved_nothing_gets_nothing(self):
        entry, strict, _ = self.fill(self.by_hand(proxy_timeout=200))
        client, admin = entry.client(), strict.client()
        admin.call("ACL", "SETUSER", "default", "-flushall")
        self.assert_error(client.ask(*TAG), "NOPERM", "cluster-secret")
        admin.call("ACL", "SETUSER", "default", "+@all", ">secret")
        self.assertRegex(str(client.ask(*TAG)), "same cluster-secret")  # by the old hop, or by none
        admin.call("CLIENT", "KILL", "TYPE", "normal")
        self.assert_error(client.ask(*TAG), "MASTERDOWN", "not proved")

    def wait_for(self, client, expected):
        """Waits until a query on the shared hops and one on hops of its own give `expected`."""
        wait_until(lambda: all(expected in str(client.ask(*query)) for query in (TAG, KNN)))

    def test_open_hops_follow_the_secret(self):
        primaries = self.fill(self.by_hand(password="secret", proxy_timeout=500))
        for node in primaries:
            node.call("ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all")
            node.call("ACL", "SETUSER", "default", "-flushall")
        client = primaries[0].client(user="app", password="pw")
        self.wait_for(client, "needs the same cluster-secret")
        for other in "another", "":
            for node in reversed(primaries):
                node.call("CONFIG", "SET", "cluster-secret", "sesame")
            self.wait_for(client, "[3]")
            primaries[1].call("CONFIG", "SET", "cluster-secret", other)
            self.wait_for(client, "needs the same cluster-secret")

    def test_open_hops_follow_requirepass(self):
        primaries = self.fill(self.by_hand(proxy_timeout=500))
        client, admins = primaries[0].client(), [node.client() for node in primaries]
        self.wait_for(client, "[3]")
        for admin in admins:
            admin.call("CONFIG", "SET", "requirepass", "secret")
        self.wait_for(client, "[3]")
        admins[1].call("CONFIG", "SET", "requirepass", "another")
        for query in TAG, KNN:
            self.assert_error(client.ask(*query), "MASTERDOWN", "not proved")

    def test_no_client_can_send_a_part(self):
        node = self.form(3, 1).nodes[0]
        part = ("FT._PART", "", 2, 0, 0, "", *TAG)
        self.assert_error(node.client().ask(*part), "ERR", "only for the nodes")
        self.assert_error(proxies.connect(node).ask(*part), "ERR", "not available on proxy-port")

    def test_tls(self):
        entry = self.fill(self.start_encrypted_cluster(shards=3, replicas=0))[0]
        self.assertEqual(entry.client().pipeline([TAG, KNN]), [[3], [3]])


if __name__ == "__main__":
    eirtest.main()
