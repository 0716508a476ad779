"""What clients of proxy-port see of slot moves, failovers, restarts and lost nodes."""
import contextlib

import eirtest
import proxies
import voters
from eirtest import key_in_slot, wait_until
from proxies import ORDINARY, PINNED, SPLIT, Appender, connect, wait_blocked

SLOT = proxies.pinned_slot(PINNED)
KEY = key_in_slot(SLOT)
KEYS = [KEY, key_in_slot(SLOT, "other"), key_in_slot(16000)]


class Case(proxies.ProxyCase):
    def form_shards(self, **options):
        """Forms two shards of two nodes each. `self.entry` is a node of the shard that does not own
        SLOT."""
        self.cluster = self.form(2, 2, notify_keyspace_events="KEA", **options)
        self.primary = self.cluster.primary_of(SLOT)
        self.replica, = self.cluster.replicas_of(self.primary)
        self.entry, = self.cluster.replicas_of(self.cluster.primary_of(16000))

    def subscribe(self):
        subscriber = connect(self.entry)
        subscriber.call("SUBSCRIBE", "__keyspace@0__:" + KEY)
        return subscriber


class Planned(Case):
    def test_moves_failovers_and_restarts_are_only_delays(self):
        self.form_shards()
        subscriber, worker, reader = self.subscribe(), connect(self.entry, PINNED), \
            connect(self.entry, PINNED)
        worker.send("BRPOP", "jobs", 0)
        reader.send("XREAD", "BLOCK", 0, "STREAMS", "log", "$")
        wait_blocked(self.primary, 2)
        with contextlib.ExitStack() as stack:
            appenders = [stack.enter_context(Appender(connect(self.entry, database), KEYS))
                         for database in (ORDINARY, SPLIT, PINNED)]
            for change in [lambda: voters.promote(self.cluster, self.replica), self.replica.restart,
                           lambda: proxies.move_slot(self.cluster, SLOT),
                           lambda: proxies.move_slot(self.cluster, SLOT)]:
                for appender in appenders:
                    appender.wait_progress()
                change()
                self.cluster.wait_ok()
            appenders[0].wait_progress()
        for appender in appenders:
            appender.audit()
        appenders[2].client.pipeline([("LPUSH", "jobs", "job"), ("XADD", "log", "1-1", "a", "b")])
        self.assertEqual(worker.read(), [b"jobs", b"job"])
        self.assertEqual(reader.read(), [[b"log", [[b"1-1", [b"a", b"b"]]]]])
        count = appenders[0].client.pipeline([("LLEN", KEY), ("DEL", KEY)])[0]
        self.assertEqual([subscriber.read()[2] for _ in range(count + 1)],
                         [b"rpush"] * count + [b"del"])

    def test_what_began_before_a_change_ends_rightly_after_it(self):
        self.form_shards()
        client, scanner = connect(self.entry, PINNED), connect(self.entry, PINNED)
        keys = {b"key:%d" % number for number in range(500)}
        client.pipeline([("SET", key, 1) for key in keys])
        voters.promote(self.cluster, self.replica)
        self.assertEqual(client.call("WAIT", 1, 0), 1)
        digest = client.call("SCRIPT", "LOAD", "return 7")
        client.call("WATCH", "key:0")
        scanner.call("SADD", "set", *keys)
        scans = {words: scanner.call(*words, 0, "COUNT", 250)
                 for words in (("SCAN",), ("SSCAN", "set"))}
        target = proxies.move_slot(self.cluster, SLOT)
        target.call("SCRIPT", "FLUSH")
        self.assertIsNone(client.pipeline([("MULTI",), ("INCR", "key:0"), ("EXEC",)])[-1])
        self.assertEqual(client.pipeline([("MULTI",), ("EVALSHA", digest, 0), ("GET", "key:0"),
                                          ("EXEC",)])[-1], [7, b"1"])
        for words, (cursor, found) in scans.items():
            while cursor != b"0":
                cursor, some = scanner.call(*words, cursor)
                found += some
            self.assertEqual(set(found) - {b"set"}, keys)

        leaving = connect(self.entry, PINNED)
        leaving.send("BLPOP", "jobs", 0)
        wait_blocked(target)
        self.assertEqual(self.entry.stop(), 0)
        self.assertEqual((leaving.read_until_closed(), client.read_until_closed()), (b"", b""))
        wait_blocked(target, 0)


class Lost(Case):
    def in_flight(self, *requests, database=ORDINARY):
        """Clients whose request waits at the paused primary."""
        self.primary.call("CLIENT", "PAUSE", 60000, "ALL")
        clients = [connect(self.entry, database) for _ in requests]
        before = proxies.counter(self.entry, "hops_opened")
        for client, request in zip(clients, requests):
            client.send_bytes(b"".join(eirtest.encode(*words) for words in request))
        wait_until(lambda: proxies.counter(self.entry, "hops_opened") >= before + len(requests))
        return clients

    def test_a_crash_repeats_reads_and_closes_writers(self):
        self.form_shards(cluster_sync_copies=2)
        idle, waiter, subscriber = connect(self.entry), connect(self.entry), self.subscribe()
        idle.pipeline([("SET", KEY, "v"), ("WAIT", 1, 0)])
        # This WAIT times out, so the write stays unconfirmed.
        waiter.pipeline([("SET", KEYS[1], "v"), ("WAIT", 2, 1)])
        reader, writer, synchronous = self.in_flight(
            [("GET", KEY)] * 2, [("PING",), ("GET", KEY), ("APPEND", KEY, "w")],
            [("CLIENT", "SYNC", "ON"), ("APPEND", KEY, "s"), ("PING",)])
        self.primary.kill()
        self.assertEqual([reader.read(), reader.read(), idle.call("GET", KEY)], [b"v"] * 3)
        self.assertEqual(writer.read_until_closed(), b"+PONG\r\n")
        self.assertEqual([synchronous.read(), synchronous.read().code, synchronous.read()],
                         ["OK", "UNCONFIRMED", "PONG"])
        self.assertEqual(subscriber.read_until_closed().count(b"message"), 1)
        self.primary.start()
        self.cluster.wait_ok()
        self.assertEqual(waiter.pipeline([("SET", KEY, "v"), ("WAIT", 1, 0), ("WAIT", 1, 0)]),
                         ["OK", 0, 0])
        for client in waiter, idle:
            self.assertEqual(client.pipeline([("SET", KEY, "v"), ("WAIT", 1, 0)]), ["OK", 1])
        self.assertEqual(proxies.counter(self.entry, "lost_clients"), 1)

    def test_a_primary_that_hangs_is_given_up_when_it_is_replaced(self):
        self.form_shards(node_timeout_ms=60000, proxy_timeout=60000)
        reader, writer = connect(self.entry), connect(self.entry)
        for client in reader, writer:
            client.pipeline([("SET", KEY, "v"), ("WAIT", 1, 0)])
        with voters.stopped(self.primary):
            writer.send("APPEND", KEY, "w")
            self.assertEqual(reader.call("GET", KEY), b"v")
            self.assertEqual(writer.read_until_closed(), b"")

    def test_a_lost_shard_delays_only_its_keys_and_a_lost_quorum_closes_all(self):
        cluster = self.form(3, 1, proxy_timeout=300, cluster_require_full_coverage="no")
        entry, lost, last = (cluster.primary_of(slot) for slot in (16000, SLOT, 8000))
        client, cache = connect(entry), connect(entry, SPLIT)
        lost.kill()
        replies = client.pipeline([("INCR", KEY)] * 2000 + [("PING",), ("INCR", KEYS[2])])
        self.assertEqual(({reply.code for reply in replies[:-2]}, replies[-2:]),
                         ({"MASTERDOWN"}, ["PONG", 1]))
        replies = cache.pipeline([("GET", KEY), ("INCR", KEYS[2]), ("DEL", *KEYS), ("DBSIZE",)])
        self.assertEqual(replies[1], 1)
        self.assertEqual([getattr(reply, "code", None) for reply in replies],
                         ["MASTERDOWN", None, "PARTIAL", "MASTERDOWN"])
        self.assertIn("name=", client.text("CLIENT", "LIST"))
        last.kill()
        self.assertEqual(client.read_until_closed(), b"")
        self.assertRaises(ConnectionRefusedError, connect, entry)
        self.assertIn("clients of proxy-port: this node has no quorum", entry.log())
        lost.start()
        last.start()
        cluster.wait_ok()
        wait_until(lambda: proxies.ask_anew(entry, "INCR", KEY) == 1)

    def test_clients_are_admitted_as_soon_as_the_quorum_is_back(self):
        entry, *others = self.form(3, 1, proxy_timeout=100, hz=1).nodes
        with voters.stopped(*others):
            wait_until(lambda: proxies.ask_anew(entry, "PING") is proxies.CLOSED)
        # Wait until the quorum is back: a node reports a consensus leader only while it has a
        # quorum.
        wait_until(lambda: voters.info(entry)["eir_consensus_leader"])
        self.assertEqual(connect(entry).ask("PING"), "PONG")


if __name__ == "__main__":
    eirtest.main()
