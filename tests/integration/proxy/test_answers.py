"""Tests that WAIT, INFO, PUBSUB and EVALSHA, when sent through proxy-port, apply to the right
shards."""
import re

import eirtest
import long_scripts
import planner
import proxies
import slot_moves
import voters
from eirtest import key_in_slot, wait_until
from proxies import PINNED, connect, counter

SLOT = proxies.pinned_slot(PINNED)


def key_count(text):
    return sum(map(int, re.findall(r"db\d+:keys=(\d+)", text)))


class Wait(proxies.ProxyCase):
    def test_it_asks_only_the_shard_that_has_the_written_slots(self):
        cluster = self.form(3, 2)
        first, second, third = (cluster.primary_of(slot) for slot in (SLOT, 8000, 16000))
        client, unused = connect(third, PINNED), connect(third, PINNED)
        client.call("SET", "k", 1)
        slot_moves.move(first, second, SLOT, SLOT)
        wait_until(lambda: cluster.primary_of(SLOT) is second)
        for primary in first, third:
            cluster.replicas_of(primary)[0].kill()
        self.assertEqual([client.call("WAIT", 1, 0), unused.call("WAIT", 1, 0)], [1, 1])
        self.assertEqual(client.pipeline([("SET", "k", 2), ("WAIT", 1, 0)]), ["OK", 1])

    def test_it_counts_a_write_from_before_several_planned_failovers(self):
        cluster = self.form(2, 2)
        clients = [connect(node, PINNED) for node in cluster.nodes]
        for client in clients:
            client.call("INCR", "k")
        for _ in range(3):
            voters.promote(cluster, cluster.replicas_of(cluster.primary_of(SLOT))[0])
            self.settle(cluster)
            # Waits a second, so that the nodes have told each other of the failover.
            clients[0].call("BLPOP", "nothing", 1)
        for client in clients:
            self.assertEqual(client.pipeline([("INCR", "k"), ("WAIT", 1, 0)])[1], 1)


class Others(proxies.ProxyCase):
    def test_info_shows_the_keys_in_every_form_and_outlasts_a_silent_shard(self):
        cluster = self.form(3, 1, proxy_timeout=600000, node_timeout_ms=600000)
        client = connect(cluster.primary_of(0))
        for node in cluster.nodes:
            node.call("FLUSHALL")
        client.pipeline([("SET", key_in_slot(slot), 1) for slot in (0, 8000, 16000)])
        for words in ("", "all", "everything", "default", "keyspace", "keyspace keysizes",
                      "keyspace keyspace", "cpu keyspace all"):
            text = client.text("INFO", *words.split())
            self.assertEqual((key_count(text), text.count("# Keyspace")), (3, 1), words)
        self.assertNotIn("Keyspace", client.text("INFO", "server"))
        with voters.stopped(cluster.primary_of(8000)):
            self.assertEqual(key_count(client.text("INFO")), 2)

    def test_a_refusal_advises_a_split_database_only_if_that_would_help(self):
        entry = self.form(2, 1).nodes[0]

        def advises_split(database, *requests):
            error = connect(entry, database).pipeline(requests)[-1]
            self.assertRegex(str(error), "CROSSSLOT.*cluster-pinned-databases")
            return "proxy-split-databases" in str(error)
        for database in proxies.ORDINARY, proxies.SPLIT:
            self.assertFalse(advises_split(database, ("RENAME", "a", "b")))
            self.assertFalse(advises_split(database, ("WATCH", "a", "b")))
            self.assertFalse(advises_split(database, ("MULTI",), ("INCR", "a"), ("INCR", "b"),
                                           ("EXEC",)))
        self.assertTrue(advises_split(proxies.ORDINARY, ("MGET", "a", "b")))
        self.assertTrue(advises_split(proxies.ORDINARY, ("MULTI",), ("GET", "a"), ("GET", "b"),
                                      ("EXEC",)))

    def test_the_first_refusals_in_a_split_database_are_logged_with_their_cure(self):
        entry = self.form(2, 1).primary_of(eirtest.key_slot("a"))
        client, forged = connect(entry, proxies.SPLIT), "b\r\nforged %s"

        def logged():
            return [line for line in entry.log().splitlines() if "proxy-port has refused" in line]
        for _ in range(3):
            client.pipeline([("MULTI",), ("INCR", "a"), ("INCR", forged), ("EXEC",),
                             ("EVAL", "redis.pcall('INCR', ARGV[1])", 1, "a", forged)])
        wait_until(lambda: len(logged()) >= 2)
        for line, command in zip(logged(), ("exec", "incr"), strict=True):
            self.assertRegex(line, "'%s' in database 1 .* of cluster-pinned-databases" % command)
        for database in proxies.ORDINARY, proxies.SPLIT:
            connect(entry, database).pipeline([(name, "a", forged) for name in (
                "RENAME", "RENAMENX", "SINTER", "SUNION", "SDIFF", "SINTERSTORE", "SUNIONSTORE",
                "SDIFFSTORE", "RPOPLPUSH", "PFMERGE", "PFCOUNT", "COPY")])
        wait_until(lambda: "No further refusals" in entry.log())
        self.assertEqual(len(logged()), 16)
        self.assertNotIn("forged", entry.log())

    def test_subscribers_are_counted_on_all_nodes(self):
        nodes = self.form(3, 1).nodes
        subscribers = [connect(node) for node in (*nodes, nodes[0], nodes[0])]
        client = connect(nodes[1], PINNED)
        for subscriber in subscribers:
            subscriber.call("SSUBSCRIBE", "room")
        wait_until(lambda: client.call("SPUBLISH", "room", "text") == 5)
        subscribers.pop().close()
        wait_until(lambda: client.call("SPUBLISH", "room", "text") == 4)
        self.assertIn("cannot call PUBSUB", str(client.ask(
            "EVAL", "return redis.call('PUBSUB', 'NUMSUB', 'room')", 0)))

    def test_a_new_node_asks_the_others_for_a_script(self):
        cluster = self.form(2, 1)
        digest = connect(cluster.nodes[0]).call("SCRIPT", "LOAD", "return KEYS[1]")
        new, = self.join(cluster)
        planner.order(cluster.nodes[0], "SCALE", "SHARDS", 3)
        self.expect_shape(cluster, 3, 0)
        key = key_in_slot(min(planner.slots_by_node(cluster)[new])).encode()
        client, call = connect(new), ("EVALSHA", digest, 1, key)
        for requests, reply in ([call], key), ([("MULTI",), call, ("EXEC",)], [key]):
            new.call("SCRIPT", "FLUSH")
            self.assertEqual(client.pipeline(requests)[-1], reply)
        client.call("SCRIPT", "FLUSH")
        self.assertEqual(client.ask(*call).code, "NOSCRIPT")

    def test_any_transaction_gets_its_script_or_noscript(self):
        cluster = self.form(2, 1, proxy_timeout=600000)
        client = connect(cluster.primary_of(16000), PINNED)
        digest = client.call("SCRIPT", "LOAD", "return 7")
        cluster.primary_of(SLOT).call("SCRIPT", "FLUSH")
        self.assertEqual(client.pipeline([("WATCH", "k"), ("MULTI",), ("EVALSHA", digest, 0),
                                          ("EXEC",)])[-1], [7])
        cluster.primary_of(SLOT).call("SCRIPT", "FLUSH")
        unknown, *others = client.pipeline([("MULTI",), ("EVALSHA", "0" * 40, 0),
                                            ("EVALSHA", digest, 0), ("WAIT", 0, 1), ("EXEC",)])[-1]
        self.assertEqual([unknown.code, *others], ["NOSCRIPT", 7, 0])

    def test_a_long_script_holds_back_only_its_own_messages(self):
        cluster = self.form(2, 1, busy_reply_threshold=10)
        entry, other = cluster.primary_of(SLOT), cluster.primary_of(16000)
        subscriber, runner = connect(other), connect(entry, PINNED)
        subscriber.call("SUBSCRIBE", "news")
        runner.send("EVAL", "redis.call('PUBLISH', 'news', 'script') while true do end", 0)
        long_scripts.wait_running(entry)
        self.assertEqual(connect(entry).call("PUBLISH", "news", "client"), 1)
        self.assertEqual(subscriber.read()[2], b"client")
        entry.call("SCRIPT", "KILL")
        self.assertEqual(subscriber.read()[2], b"script")

    def test_the_next_client_takes_over_a_hop_and_nothing_else(self):
        cluster = self.form(2, 1)
        entry, primary = cluster.primary_of(16000), cluster.primary_of(SLOT)
        primary.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
        key = key_in_slot(SLOT)
        for number in range(20):
            with connect(entry, PINNED * (number % 2), protocol=2 + number % 2) as client:
                self.assertEqual(client.call("HINCRBY", key, "count", 1), number // 2 + 1)
                self.assertEqual(type(client.call("HGETALL", key)), (list, dict)[number % 2])
                address = b"127.0.0.1:%d" % client.socket.getsockname()[1]
                self.assertIn(address, primary.call("SLOWLOG", "GET", 1)[0])
            wait_until(lambda: counter(entry, "clients") == 0)
        self.assertLess(counter(entry, "hops_opened"), 20)
        wait_until(lambda: counter(entry, "hops") == 0)


if __name__ == "__main__":
    eirtest.main()
