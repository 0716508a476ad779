"""Tests that in an outage a client of proxy-port sees only what a client of a stand-alone server
could see: a delay, LOADING or a closed connection. Where that is impossible, only the affected
requests get an error.

No test asserts a duration. Where a request must not wait, the test is set up so that such a wait
would outlast it."""
import re
import select
import signal
import time
import unittest

import eirtest
import outages
import proxies
import slot_moves
import voters
from eirtest import key_in_slot, wait_until
from proxies import CLOSED, ORDINARY, PINNED, SPLIT, ask_anew, connect, counter, wait_blocked

SLOT = proxies.pinned_slot(PINNED)
KEY, HEALTHY = key_in_slot(SLOT), key_in_slot(16000)
NEVER_MS = 600000

HAS_CABLES = outages.enter_own_network()


def between(first, second):
    a, b = outages.address_of(first), outages.address_of(second)
    return outages.dropped("ip saddr %s ip daddr %s" % (a, b), "ip saddr %s ip daddr %s" % (b, a))


class Case(proxies.ProxyCase):
    def form_shards(self, size, wired=False, **options):
        """Forms three shards. Clients connect to `self.entry`: the last shard's replica, or its
        primary if it has no replica."""
        self.cluster = self.new_cluster(3, size, cluster_require_full_coverage="no", **options)
        if wired:
            outages.wire(self.cluster)
        self.settle(self.cluster.start())
        self.primary, self.last = self.cluster.primary_of(SLOT), self.cluster.primary_of(16000)
        self.entry, = self.cluster.replicas_of(self.last) or [self.last]

    def subscribe(self, channel="news", database=ORDINARY):
        subscriber = connect(self.entry, database)
        subscriber.call("SUBSCRIBE", channel)
        return subscriber


class Away(Case):
    def test_a_stopping_node_accepts_no_connection(self):
        """A node that is shutting down must refuse connections to its proxy-port, because only a
        refusal makes a load balancer try another node."""
        self.form_shards(2)
        replica, = self.cluster.replicas_of(self.last)
        with voters.stopped(replica):  # the primary's shutdown waits for this replica
            self.last.call("SET", HEALTHY, 1)
            self.last.signal(signal.SIGTERM)
            wait_until(lambda: ask_anew(self.last, "SELECT", PINNED) != "OK")
            self.assertRaises(ConnectionRefusedError, connect, self.last)
            self.assertIn("new clients of proxy-port: this node is stopping", self.last.log())
            self.last.call("SHUTDOWN", "ABORT")
            wait_until(lambda: ask_anew(self.last, "SELECT", PINNED) == "OK")

    def test_workers_get_loading_and_a_cache_masterdown(self):
        self.form_shards(1, proxy_timeout=300)
        worker, other, cache = (connect(self.entry, db) for db in (PINNED, ORDINARY, SPLIT))
        worker.send("BRPOP", "jobs", 0)
        wait_blocked(self.primary)
        self.assertEqual(self.primary.stop(), 0)
        replies = [worker.read(), worker.ask("LPUSH", "jobs", 1), other.ask("BRPOP", KEY, 0),
                   worker.pipeline([("MULTI",), ("INCR", "k"), ("EXEC",)])[-1]]
        for reply in replies:
            self.assertRegex(str(reply), "^LOADING MASTERDOWN No primary is available: ")
        self.assertEqual([other.ask("GET", KEY).code, cache.ask("GET", KEY).code],
                         ["MASTERDOWN"] * 2)
        self.primary.start()
        wait_until(lambda: worker.ask("LPUSH", "jobs", 1) == 1)

    def test_a_client_that_has_found_its_database_ready_is_closed_and_gets_no_loading(self):
        """When the primary is down, the proxy must disconnect a client that has already seen its
        database ready, and not answer LOADING. ioredis expects LOADING only on a new connection,
        where it asks INFO and waits."""
        self.form_shards(1, proxy_timeout=300)
        served, informed, new = (connect(self.entry, PINNED) for _ in range(3))
        served.call("GET", "k")
        self.assertEqual(informed.info()["loading"], "0")
        self.assertEqual(self.primary.stop(), 0)
        for client in served, informed:
            client.send("SELECT", PINNED)
            client.send("INCR", "k")
            self.assertEqual(client.read_until_closed(), b"+OK\r\n")
        wait_until(lambda: new.ask("INCR", "k").code == "LOADING" and
                   connect(self.entry, PINNED).info()["loading"] == "1")
        self.assertEqual(connect(self.entry, SPLIT).info()["loading"], "0")
        self.primary.start()
        wait_until(lambda: new.info()["loading"] == "0")
        wait_until(lambda: ask_anew(self.entry, "INCR", "k", database=PINNED) == 1)

    def test_the_subscribers_of_a_lost_pinned_database_are_closed_once(self):
        """When the primary of a pinned database is lost, the proxy must close that database's
        subscribers, but not those that connect afterwards. A Celery worker needs this: after its
        other connections have failed, it starts over only when its subscriber connection is closed
        too."""
        self.form_shards(1, proxy_timeout=300, node_timeout_ms=NEVER_MS)
        pinned, other = self.subscribe(database=PINNED), self.subscribe()
        self.assertEqual(self.primary.stop(), 0)
        self.assertEqual(pinned.read_until_closed(), b"")
        again = self.subscribe(database=PINNED)
        self.entry.call("BLPOP", HEALTHY, 0.5)
        self.entry.call("PUBLISH", "news", "still here")
        self.assertEqual([again.read()[2], other.read()[2]], [b"still here"] * 2)

    def test_the_subscribers_of_a_pinned_database_are_closed_during_a_long_load(self):
        """The proxy must disconnect a subscriber while the restarted primary takes long to load its
        data. It must do so although it forwards no request whose reply would reveal that the
        primary does not serve."""
        self.form_shards(1, proxy_timeout=3000, node_timeout_ms=NEVER_MS, save="3600 1")
        connect(self.entry, PINNED).pipeline([("SET", key, "v" * 1024) for key in range(6000)])
        subscriber = self.subscribe(database=PINNED)
        self.assertEqual(self.primary.stop(), 0)
        self.primary.options["key-load-delay"] = 20000
        self.primary.start(wait=False)
        self.assertEqual(subscriber.read_until_closed(), b"")
        self.primary.kill()

    def test_ping_fails_while_the_pinned_database_is_not_served(self):
        """PING through the proxy must fail while the primary of the client's pinned database cannot
        serve: first because another shard is down, and then because that primary itself is down."""
        self.form_shards(1, proxy_timeout=1000)
        self.primary.call("CONFIG", "SET", "cluster-require-full-coverage", "yes")
        for absent in self.cluster.primary_of(8000), self.primary:
            self.assertEqual(absent.stop(), 0)
            wait_until(lambda: all("LOADING" in str(ask_anew(self.entry, *words, database=PINNED))
                                   for words in (["GET", "k"], ["PING"])))
            self.assertEqual(ask_anew(self.entry, "PING", database=SPLIT), "PONG")
            absent.start()
            wait_until(lambda: ask_anew(self.entry, "PING", database=PINNED) == "PONG")

    def test_the_ping_of_a_load_balancer_does_not_depend_on_database_0(self):
        self.form_shards(1, proxy_timeout=1000, **proxies.ONLY_PINNED)
        self.cluster.primary_of(proxies.pinned_slot(0)).kill()
        application = connect(self.entry)
        application.call("CLIENT", "SETINFO", "LIB-NAME", "redis-py")
        wait_until(lambda: "LOADING" in str(application.ask("PING")))
        self.assertEqual(ask_anew(self.entry, "PING"), "PONG")

    def test_a_subscription_is_never_refused_for_an_absent_primary(self):
        """The proxy closes the connection instead of replying with an error, because client
        libraries resubscribe automatically and do not look at the reply."""
        self.form_shards(1, proxy_timeout=300, node_timeout_ms=NEVER_MS)
        with voters.stopped(self.primary):
            for request in ("SSUBSCRIBE", KEY), ("PSUBSCRIBE", "*:news"):
                self.assertIs(ask_anew(self.entry, *request), CLOSED)

    def test_requests_for_a_lost_shard_do_not_wait_one_after_the_other(self):
        self.form_shards(1, proxy_timeout=1000)
        self.primary.kill()
        transaction = [("MULTI",), ("INCR", KEY), ("EXEC",)]
        for database in ORDINARY, SPLIT:
            client = connect(self.entry, database)
            replies = client.pipeline([*transaction, ("GET", KEY), ("INCR", HEALTHY)] * 1000)
            self.assertEqual({reply.code for reply in replies[2::5] + replies[3::5]},
                             {"MASTERDOWN"})
            self.assertEqual(replies[4::5], list(range(1, 1001)))

    def test_a_lost_shard_concerns_only_its_own_subscribers_and_no_request_without_keys(self):
        self.form_shards(1, notify_keyspace_events="KEA", node_timeout_ms=NEVER_MS)
        healthy = [("SSUBSCRIBE", HEALTHY), ("SUBSCRIBE", "__keyspace@0__:" + HEALTHY)]
        concerned = [("SSUBSCRIBE", KEY), ("PSUBSCRIBE", "__keyevent@%d__:*" % PINNED),
                     ("SUBSCRIBE", "__keyevent@0__:set")]
        subscribers = {words: connect(self.entry) for words in healthy + concerned}
        for words, subscriber in subscribers.items():
            subscriber.call(*words)
        self.primary.kill()
        for words in concerned:
            self.assertEqual(subscribers[words].read_until_closed(), b"")
        client, late = connect(self.entry), connect(self.entry)
        late.call("SSUBSCRIBE", HEALTHY + "late")
        self.assertEqual(client.call("EVAL", "return 1", 0), 1)
        self.primary.start()
        wait_until(lambda: client.ask("SET", KEY, 1) == "OK")
        client.pipeline([("SPUBLISH", HEALTHY, "set"), ("SPUBLISH", HEALTHY + "late", "set"),
                         ("SET", HEALTHY, 1)])
        for subscriber in late, *map(subscribers.get, healthy):
            self.assertEqual(subscriber.read()[2], b"set")

    def test_a_burst_reaches_all_idle_workers(self):
        """The primary pings each blocked worker's proxy connection before it gives the worker a
        job. If each answer to a ping waited for the next timer, most workers would time out."""
        self.form_shards(1)
        workers = [connect(self.entry, PINNED) for _ in range(600)]
        for worker in workers:
            worker.send("BLPOP", "jobs", 15)
        wait_blocked(self.primary, len(workers))
        producer = connect(self.primary, PINNED)
        # Let time pass, so that the primary must ping each worker's proxy before giving it a job.
        producer.call("BLPOP", "nothing", 0.3)
        producer.call("RPUSH", "jobs", *range(len(workers)))
        self.assertCountEqual([worker.read() for worker in workers],
                              [[b"jobs", b"%d" % number] for number in range(len(workers))])

    def test_workers_that_leave_a_paused_node_take_no_job(self):
        self.form_shards(2, node_timeout_ms=NEVER_MS)
        producer = connect(self.primary, PINNED)
        for late_seconds in 0.3, 0.3, 0.1, 0.1:
            workers = [connect(self.entry, PINNED) for _ in range(5)]
            for worker in workers:
                worker.send("BRPOP", "jobs", 0)
            wait_blocked(self.primary, 5)
            with voters.stopped(self.entry):
                for worker in workers:
                    worker.close()
                # Wait 0.3 s, so that the primary has no recent message from the paused proxy node
                # when the jobs are pushed.
                producer.call("BLPOP", "nothing", 0.3)
                producer.call("LPUSH", "jobs", *range(5))
                producer.call("BLPOP", "nothing", late_seconds)
            wait_until(lambda: self.primary.client().info("clients")["blocked_clients"] == "0")
            self.assertEqual(producer.pipeline([("LLEN", "jobs"), ("DEL", "jobs")]), [5, 1])

    def test_a_promoted_replica_passes_on_a_pop_that_has_waited_for_a_ping(self):
        """A promoted replica must replicate a blocking pop that it served only after pinging the
        client's proxy. That holds even if the last thing it got from its former primary was a
        transaction."""
        self.form_shards(2, node_timeout_ms=NEVER_MS, repl_ping_replica_period=3600)
        heir, = self.cluster.replicas_of(self.primary)
        producer, worker = connect(heir, PINNED), connect(self.entry, PINNED)
        eirtest.wait_replicated(self.primary)
        producer.pipeline([("MULTI",), ("SET", "a", 1), ("SET", "b", 1), ("EXEC",)])
        wait_until(lambda: "db%d:" % PINNED in heir.client().text("INFO", "keyspace"))
        self.primary.kill()
        wait_until(lambda: voters.is_primary(heir))
        self.primary.start()
        eirtest.wait_replicated(heir)
        for _ in range(5):
            worker.send("BRPOP", "jobs", 0)
            # Leave the blocked worker idle for 0.3 s. After that long, the primary pings the node
            # that proxies the worker before it pops an element for the worker.
            producer.call("BLPOP", "nothing", 0.3)
            producer.call("LPUSH", "jobs", 1)
            self.assertEqual(worker.read(), [b"jobs", b"1"])
        eirtest.wait_replicated(heir)
        with self.primary.client() as copy:
            self.assertEqual(copy.pipeline([("READONLY",), ("SELECT", PINNED), ("LLEN", "jobs")]),
                             ["OK", "OK", 0])

    def test_a_node_that_was_reset_lets_its_clients_go(self):
        self.form_shards(2, proxy_timeout=NEVER_MS)
        subscriber, elsewhere = self.subscribe(), connect(self.primary)
        elsewhere.call("SUBSCRIBE", "news")
        self.entry.call("PUBLISH", "other", "so it is not idle")
        self.primary.call("CLUSTER", "FORGET", self.entry.id)
        # The primary must disconnect its subscriber, which may have missed the last message
        # published at the forgotten node.
        self.assertEqual(elsewhere.read_until_closed(), b"")
        self.entry.call("CLUSTER", "RESET", "SOFT")
        self.assertEqual(subscriber.read_until_closed(), b"")

    def test_a_subscriber_is_closed_if_its_node_has_missed_two_failovers(self):
        self.form_shards(2, node_timeout_ms=NEVER_MS)
        replica, = self.cluster.replicas_of(self.primary)
        subscriber = connect(self.entry)
        subscriber.call("SSUBSCRIBE", KEY)
        with voters.stopped(self.entry):
            replica.restart()
            for node, other in (replica, self.primary), (self.primary, replica):
                eirtest.wait_replicated(other)
                node.call("CLUSTER", "FAILOVER")
                wait_until(lambda: voters.is_primary(node) and not voters.is_primary(other))
                wait_until(lambda: ask_anew(node, "SPUBLISH", KEY, "missed") in (0, 1))
        subscriber.read_until_closed()

    def test_a_failover_discards_no_reply_of_another_shard(self):
        self.form_shards(2)
        client = connect(self.entry, SPLIT)
        client.pipeline([("MSET", KEY, 0, HEALTHY, 0), ("WAIT", 1, 0)])
        with voters.stopped(self.primary):
            replies = client.pipeline([("INCR", KEY)] + [("INCR", HEALTHY)] * 100)
        self.assertEqual([replies[0].code, *replies[1:]], ["UNCONFIRMED", *range(1, 101)])
        self.assertEqual(client.call("GET", HEALTHY), b"100")

    def test_a_silent_replica_is_left_out_until_it_answers(self):
        self.form_shards(2, node_timeout_ms=NEVER_MS)
        silent, = self.cluster.replicas_of(self.primary)
        subscriber, client = connect(silent), connect(self.entry)
        subscriber.call("SUBSCRIBE", "news")
        count = ("PUBSUB", "NUMSUB", "news")
        self.assertEqual(client.call(*count), [b"news", 1])
        with voters.stopped(silent):
            self.assertEqual(client.pipeline([count] * 1000), [[b"news", 0]] * 1000)
        wait_until(lambda: client.call(*count) == [b"news", 1])

    def test_a_busy_primary_keeps_its_open_hops(self):
        self.form_shards(1, proxy_timeout=200, node_timeout_ms=NEVER_MS)
        client = connect(self.entry, PINNED)
        client.call("INCR", "k")
        sleeper = self.primary.client()
        sleeper.send("DEBUG", "SLEEP", 4)
        wait_until(lambda: str(ask_anew(self.entry, "GET", "k", database=PINNED))[:7] == "LOADING")
        self.assertEqual([client.call("INCR", "k"), sleeper.read()], [2, "OK"])

    def test_blocked_workers_leave_room_for_their_producer(self):
        self.form_shards(1, maxclients=100, proxy_timeout=NEVER_MS)
        middle = self.cluster.primary_of(8000)
        for entries in [self.primary] * 60, [self.entry, middle] * 60:
            producer = connect(entries[0], PINNED)
            workers = [connect(entry, PINNED) for entry in entries]
            for number, worker in enumerate(workers):
                worker.send("BLPOP", "jobs:%d" % number, 0)
            wait_until(lambda: counter(entries[0], "retries") > 0)
            for number, worker in enumerate(workers):
                self.assertEqual(producer.call("RPUSH", "jobs:%d" % number, number), 1)
            for number, worker in enumerate(workers):
                self.assertEqual(worker.read(), [b"jobs:%d" % number, b"%d" % number])
                worker.close()
            producer.close()

    def test_a_subscriber_stays_through_restarts_and_is_closed_after_a_crash(self):
        self.form_shards(2, proxy_timeout=300)
        other, = self.cluster.replicas_of(self.primary)
        subscriber = self.subscribe()
        kill_link = ("DEBUG", "CLUSTERLINK", "KILL", "TO", self.entry.id)
        for change in other.restart, lambda: other.call(*kill_link):
            change()
            self.settle(self.cluster)
            wait_until(lambda: all(row["link"] == "connected"
                                   for row in eirtest.cluster_nodes(other.client())))
            other.call("PUBLISH", "news", "still here")
            self.assertEqual(subscriber.read()[2], b"still here")
        other.kill()  # it has just published, so it has granted no idle lease
        self.assertEqual(subscriber.read_until_closed(), b"")

    def test_a_subscriber_stays_when_an_idle_node_crashes(self):
        self.form_shards(2, proxy_timeout=300, node_timeout_ms=2000)
        other, = self.cluster.replicas_of(self.primary)
        name, subscriber = other.id, self.subscribe()
        other.kill()
        wait_until(lambda: re.search(name + " .*marked FAIL", self.primary.log()))
        for _ in range(2):
            connect(self.primary).call("PUBLISH", "news", "still here")
            self.assertEqual(subscriber.read()[2], b"still here")
            if other not in self.cluster.running():
                other.start()
                self.settle(self.cluster)
        self.assertEqual(counter(self.entry, "lost_subscribers"), 0)

    def test_a_subscriber_stays_when_an_idle_node_is_removed(self):
        self.form_shards(2, proxy_timeout=300)
        other, = self.cluster.replicas_of(self.primary)
        name, subscriber = other.id, self.subscribe()
        self.primary.call("CLUSTER", "FORGET", name)
        wait_until(lambda: name not in self.entry.client().text("CLUSTER", "NODES"))
        connect(self.entry).call("BLPOP", "nothing", 0.5)  # the cron notices the removal
        connect(self.primary).call("PUBLISH", "news", "still here")
        self.assertEqual(subscriber.read()[2], b"still here")

    def test_a_crash_closes_only_the_subscribers_from_before_it(self):
        self.form_shards(2, proxy_timeout=NEVER_MS)
        other, = self.cluster.replicas_of(self.primary)
        early = self.subscribe()
        other.call("PUBLISH", "news", "last")
        early.read()
        other.kill()
        self.assertEqual(early.read_until_closed(), b"")
        late = self.subscribe()
        other.start()
        self.settle(self.cluster)
        other.call("PUBLISH", "news", "back")
        self.assertEqual(late.read()[2], b"back")

    def test_a_publish_is_not_acknowledged_while_a_node_relies_on_its_idle_lease(self):
        """The subscriber's node hangs, and cannot release the lease. Other clients are served,
        but the publishers get their replies only when the lease has run out."""
        self.form_shards(2, node_timeout_ms=NEVER_MS, proxy_timeout=NEVER_MS)
        direct, other = self.primary.client(), self.primary.client()
        scripted = connect(self.primary)
        scripted.call("GET", KEY)
        asked = time.monotonic()
        subscriber = self.subscribe()
        with outages.stopped(self.entry):
            direct.send("PUBLISH", "news", 1)
            scripted.send("EVAL", "redis.call('PUBLISH', 'news', 2) return 7", 1, KEY)
            wait_until(lambda: "calls=2," in other.info("commandstats")["cmdstat_publish"])
            answered = select.select([direct.socket, scripted.socket], [], [], 0)[0]
            self.assertTrue(not answered or time.monotonic() - asked > 1.8)
            self.assertEqual((direct.read(), scripted.read()), (0, 7))
        self.assertCountEqual([subscriber.read()[2] for _ in range(2)], [b"1", b"2"])


@unittest.skipUnless(HAS_CABLES, "no namespaces or nftables here")
class Cut(Case):
    def test_a_node_without_power_takes_no_job(self):
        self.form_shards(2, wired=True, node_timeout_ms=NEVER_MS)
        workers = [connect(node, PINNED) for node in (self.entry, self.last, self.primary)]
        for count, worker in enumerate(workers, 1):
            worker.send("BRPOP", "jobs", 0)
            wait_blocked(self.primary, count)
        with outages.cut(self.entry):
            self.entry.kill()
            producer = connect(self.primary, PINNED)
            # Wait 0.5 s, so that the primary has no recent message from the dead proxy node when
            # the jobs are pushed.
            producer.call("BLPOP", "nothing", 0.5)
            producer.call("LPUSH", "jobs", "first")
            self.assertEqual(workers[1].read(), [b"jobs", b"first"])
            producer.call("LPUSH", "jobs", "second", "third")
            self.assertEqual(workers[2].read(), [b"jobs", b"second"])
            self.assertEqual(producer.call("LLEN", "jobs"), 1)

    def test_workers_that_were_busy_until_their_node_fell_silent_take_no_job(self):
        """Workers are blocked in BRPOP through a proxy whose node freezes. Jobs pushed only 50 ms
        later, as in a queue with twenty jobs a second, must stay in the queue and not be popped for
        those workers."""
        self.form_shards(1, node_timeout_ms=NEVER_MS)
        workers = [connect(self.entry, PINNED) for _ in range(3)]
        producer = connect(self.primary, PINNED)
        for worker in workers:
            worker.send("BRPOP", "jobs", 0)
        wait_blocked(self.primary, 3)
        with outages.stopped(self.entry):
            producer.call("BLPOP", "nothing", 0.05)
            producer.call("LPUSH", "jobs", 1, 2, 3)
            self.assertEqual(producer.call("LLEN", "jobs"), 3)
        self.assertCountEqual([worker.read()[1] for worker in workers], [b"1", b"2", b"3"])

    def test_a_worker_keeps_its_place_when_its_node_answers_slowly(self):
        self.form_shards(1, node_timeout_ms=NEVER_MS)
        workers = [connect(node, PINNED) for node in (self.entry, self.primary)]
        for count, worker in enumerate(workers, 1):
            worker.send("BRPOP", "jobs", 0)
            wait_blocked(self.primary, count)
        producer = connect(self.primary, PINNED)
        producer.call("BLPOP", "nothing", 0.3)
        with outages.stopped(self.entry):
            producer.pipeline([("LPUSH", "jobs", "first", "second"), ("BLPOP", "nothing", 0.025)])
        self.assertEqual([worker.read()[1] for worker in workers], [b"first", b"second"])

    def test_a_worker_gets_its_job_though_every_turn_of_the_primary_is_slow(self):
        self.form_shards(1, node_timeout_ms=NEVER_MS)
        worker, producer = connect(self.entry, PINNED), self.primary.client()
        worker.send("BRPOP", "jobs", 0)
        wait_blocked(self.primary)
        producer.pipeline([("SELECT", PINNED), ("BLPOP", "nothing", 0.02)])
        for count in range(400):
            # Send DEBUG SLEEP faster than the primary runs it, so that every turn of the primary is
            # slow.
            producer.send("DEBUG", "SLEEP", 0.025)
            if count == 10:
                producer.send("LPUSH", "jobs", "job")
            if select.select([worker.socket], [], [], 0.02)[0]:
                break
        else:
            self.fail("the job is withheld while the primary is busy")
        self.assertEqual(worker.read(), [b"jobs", b"job"])

    def test_a_hop_that_its_node_has_given_up_takes_no_job(self):
        """After the proxy has abandoned its connection to the primary for a client in BRPOP, the
        primary must pop no element for that client. This must hold although the TCP reset never
        reaches the primary, and the proxy's node keeps answering on the bus."""
        self.form_shards(1, wired=True, proxy_timeout=500, node_timeout_ms=NEVER_MS)
        workers = [connect(self.entry, PINNED) for _ in range(4)]
        for worker, queue in zip(workers, ["during", "after"] * 2):
            worker.send("BRPOP", queue, 0)
        wait_blocked(self.primary, 4)
        producer = connect(self.primary, PINNED)
        with outages.dropped("ip saddr %s tcp dport %d" % (outages.address_of(self.entry),
                                                           self.primary.port)):
            for worker in workers:
                self.assertEqual(worker.read_until_closed(), b"")
            producer.call("LPUSH", "during", 1, 2)
            producer.call("BLPOP", "nothing", 0.3)
        producer.call("LPUSH", "after", 1, 2)
        wait_until(lambda: self.primary.client().info("clients")["blocked_clients"] == "0")
        self.assertEqual(producer.pipeline([("LLEN", "during"), ("LLEN", "after")]), [2, 2])

    def test_a_node_that_returns_from_a_power_loss_takes_no_job(self):
        self.form_shards(1, wired=True, node_timeout_ms=NEVER_MS)
        workers = [connect(self.entry, PINNED) for _ in range(3)]
        for worker in workers:
            worker.send("BRPOP", "jobs", 0)
        wait_blocked(self.primary, 3)
        producer = connect(self.primary, PINNED)
        with outages.without_power(self.entry):
            # Use BLPOP as a sleep, until the kernel has discarded the sockets of the node that lost
            # power.
            producer.call("BLPOP", "nothing", 3)
            producer.call("LPUSH", "jobs", 1, 2, 3)
        self.entry.start()
        wait_until(lambda: self.primary.client().info("clients")["blocked_clients"] == "0")
        self.assertEqual(producer.call("LLEN", "jobs"), 3)

    def test_an_open_hop_has_a_bound(self):
        self.form_shards(1, wired=True, proxy_timeout=500, node_timeout_ms=NEVER_MS)
        reader, writer, worker = (connect(self.entry, PINNED) for _ in range(3))
        cache = connect(self.entry, PINNED, protocol=3)
        cache.call("CLIENT", "TRACKING", "ON")
        for client in reader, writer, cache:
            client.call("GET", "k")
        subscriber = self.subscribe("__keyspace@0__:" + KEY)
        worker.send("BLPOP", "jobs", 0)
        wait_blocked(self.primary)
        with outages.dropped("ip saddr %s tcp dport %d" % (outages.address_of(self.entry),
                                                           self.primary.port)):
            writer.send("SET", "k", 1)
            reader.send("GET", "k")
            for client in reader, writer, worker, subscriber:
                self.assertEqual(client.read_until_closed(), b"")
            reader = connect(self.entry, PINNED)
            self.assertEqual(reader.ask("GET", "k").code, "LOADING")
            self.assertEqual(cache.read_push(), [b"invalidate", None])
        wait_until(lambda: reader.ask("INCR", "other") == 1)

    def test_a_node_that_is_cut_off_lets_its_clients_go(self):
        self.form_shards(2, wired=True, proxy_timeout=500, node_timeout_ms=NEVER_MS)
        # Choose a node that is no voter, because a voter would notice by its heartbeats that it is
        # cut off.
        ids = str(self.primary.client(protocol=3).call("CLUSTER", "CONSENSUS")[b"voters"])
        entry = next(node for node in self.cluster.nodes if node.id not in ids)
        client = connect(entry)
        with outages.cut(entry):
            self.assertEqual(client.read_until_closed(), b"")
            self.assertRaises(ConnectionRefusedError, connect, entry)
        wait_until(lambda: ask_anew(entry, "PING") == "PONG")

    def test_a_subscriber_that_has_missed_a_message_is_closed(self):
        self.form_shards(2, wired=True, proxy_timeout=NEVER_MS)
        other, = self.cluster.replicas_of(self.primary)
        subscriber, direct = self.subscribe(), self.entry.client()
        direct.call("SUBSCRIBE", "news")
        with between(self.entry, other):
            other.call("DEBUG", "CLUSTERLINK", "KILL", "TO", self.entry.id)
            other.call("PUBLISH", "news", "lost")
        self.assertEqual(subscriber.read_until_closed(), b"")
        self.assertEqual(direct.call("PING"), [b"pong", b""])
        self.assertIn("published while its bus link was down", self.entry.log())

    def test_a_subscriber_is_closed_again_while_only_its_node_misses_another(self):
        self.form_shards(2, wired=True, proxy_timeout=300)
        other, = self.cluster.replicas_of(self.primary)
        with between(self.entry, other):
            for _ in range(3):
                self.assertEqual(self.subscribe().read_until_closed(), b"")

    def test_a_subscriber_is_closed_if_its_node_has_started_behind_a_cut(self):
        """A subscriber that may miss messages must be closed. Here the subscriber's node restarts
        while it is cut off from a second node, so it has never had a report from that node.
        Messages may still be published there."""
        self.form_shards(2, wired=True, proxy_timeout=300)
        other, = self.cluster.replicas_of(self.primary)
        with between(self.entry, other):
            self.entry.restart()
            wait_until(lambda: ask_anew(self.entry, "SET", HEALTHY, 1) == "OK")
            self.assertEqual(self.subscribe().read_until_closed(), b"")
        self.assertIn("a node is silent on the bus", self.entry.log())

    def test_a_subscriber_is_closed_if_a_stopped_node_returns_behind_a_cut(self):
        self.form_shards(2, wired=True, proxy_timeout=300)
        other, = self.cluster.replicas_of(self.primary)
        subscriber = self.subscribe()
        self.assertEqual(other.stop(), 0)
        with between(self.entry, other):
            other.start()
            self.assertEqual(subscriber.read_until_closed(), b"")
        self.assertIn("and answers other nodes", self.entry.log())

    def test_a_subscriber_is_closed_if_a_node_lives_briefly_behind_a_cut(self):
        """A node starts while it is cut off from the proxy, publishes a message, and exits before
        any gossip mentions it. The proxy must close its subscriber, which has missed the message.
        That holds even if the node restarts, and its new process has published nothing."""
        self.form_shards(2, wired=True, proxy_timeout=1500, node_timeout_ms=NEVER_MS)
        other, = self.cluster.replicas_of(self.primary)
        third = self.primary.client()
        third.call("SUBSCRIBE", "news")
        for starts_again in True, False:
            wait_until(lambda: "disconnected" not in str(other.call("CLUSTER", "NODES")))
            subscriber = self.subscribe()
            self.assertEqual(other.stop(), 0)
            with between(self.entry, other):
                other.start()
                wait_until(lambda: other.client().info()["master_link_status"] == "up")
                # A message goes over the bus, whose link may come up after that of replication.
                wait_until(lambda: any(row["id"] == self.primary.id and row["link"] == "connected"
                                       for row in eirtest.cluster_nodes(other.client())))
                other.call("PUBLISH", "news", "missed")
                self.assertEqual(third.read()[2], b"missed")
                self.assertEqual(other.stop(), 0)
            if starts_again:
                other.start()
            self.assertEqual(subscriber.read_until_closed(), b"")

    def test_a_subscriber_is_closed_if_no_node_could_tell_of_a_brief_return(self):
        self.form_shards(2, wired=True, proxy_timeout=NEVER_MS, node_timeout_ms=NEVER_MS)
        other, = self.cluster.replicas_of(self.primary)
        subscriber = self.subscribe()
        self.assertEqual(other.stop(), 0)
        with outages.cut(self.entry):
            for node in self.cluster.running():
                if node is not self.entry:
                    node.call("DEBUG", "CLUSTERLINK", "KILL", "TO", self.entry.id)
            connect(other.start()).call("PUBLISH", "news", "missed")
            self.assertEqual(other.stop(), 0)
        self.assertEqual(subscriber.read_until_closed(), b"")

    def test_a_subscriber_learns_of_a_publisher_that_crashes_right_after_its_start(self):
        """A node starts, publishes a message and crashes, all while the subscriber's node is
        frozen. The frozen node's kernel accepts the bus link, but the link is never authenticated.
        The subscriber must be disconnected, so that it knows that it may have missed a message."""
        self.form_shards(2, proxy_timeout=2000, node_timeout_ms=NEVER_MS, cluster_secret="sesame")
        other, = self.cluster.replicas_of(self.primary)
        subscriber = self.subscribe()
        self.assertEqual(other.stop(), 0)
        with outages.stopped(self.entry):
            other.start(wait=False)
            wait_until(lambda: ask_anew(other, "PUBLISH", "news", "first") == 0)
            other.kill()
        subscriber.read_until_closed()
        self.assertRegex(self.entry.log(), "silent on the bus|has published")

    def test_a_new_process_publishes_only_when_it_has_reached_the_cluster(self):
        self.form_shards(2, wired=True, proxy_timeout=NEVER_MS, node_timeout_ms=NEVER_MS)
        other, = self.cluster.replicas_of(self.primary)
        self.assertEqual(other.stop(), 0)
        with outages.cut(other):
            publisher = connect(other.start())
            publisher.send("PUBLISH", "news", "early")
            self.assertEqual(connect(other).call("ECHO", "later"), b"later")
            self.assertNotIn("cmdstat_publish", other.client().info("commandstats"))
        self.assertEqual(publisher.read(), 0)

    def test_a_node_publishes_while_it_loads(self):
        self.form_shards(1, proxy_timeout=NEVER_MS, appendonly="no")
        self.entry.call("DEBUG", "POPULATE", 20000)
        eirtest.save(self.entry)
        self.assertEqual(self.entry.stop(), 0)
        self.entry.options["key-load-delay"] = 10000
        self.entry.start(wait=False)
        wait_until(lambda: ask_anew(self.entry, "PUBLISH", "news", "loading") == 0)
        self.assertEqual(self.entry.client().info()["loading"], "1")
        self.entry.kill()

    def test_a_node_that_stopped_before_the_entry_node_started_closes_no_subscriber(self):
        self.form_shards(2, proxy_timeout=300, node_timeout_ms=4000)
        other, = self.cluster.replicas_of(self.primary)
        name = other.id
        self.assertEqual(other.stop(), 0)
        self.entry.restart()
        wait_until(lambda: ask_anew(self.entry, "SET", HEALTHY, 1) == "OK")
        subscriber = self.subscribe()
        wait_until(lambda: re.search(name + " .*marked FAIL", self.primary.log()))
        self.assertEqual(subscriber.call("PING"), [b"pong", b""])

    def test_a_subscriber_is_closed_if_its_next_primary_has_missed_the_subscription(self):
        self.form_shards(2, wired=True, proxy_timeout=2000, node_timeout_ms=NEVER_MS)
        heir, = self.cluster.replicas_of(self.primary)
        earlier, subscriber = connect(self.entry), connect(self.entry)
        earlier.call("SSUBSCRIBE", HEALTHY)
        wait_until(lambda: counter(heir, "served_hops") == 1)
        with outages.dropped("ip saddr %s tcp dport %d" % (outages.address_of(self.entry),
                                                           heir.port)):
            subscriber.call("SSUBSCRIBE", KEY)
            voters.promote(self.cluster, heir)
            connect(heir).call("SPUBLISH", KEY, "missed")
        self.assertEqual(subscriber.read_until_closed(), b"")
        self.assertEqual(earlier.call("PING"), [b"pong", b""])

    def test_messages_of_a_slot_that_moves_keep_their_order(self):
        self.form_shards(2, wired=True, proxy_timeout=NEVER_MS, node_timeout_ms=NEVER_MS)
        subscriber, publisher = connect(self.entry), connect(self.last)
        subscriber.call("SSUBSCRIBE", KEY)
        with outages.dropped("ip daddr %s tcp sport %d" % (outages.address_of(self.entry),
                                                           self.primary.port)):
            publisher.call("SPUBLISH", KEY, "first")
            slot_moves.move(self.primary, self.last, SLOT, SLOT)
            publisher.call("SPUBLISH", KEY, "second")
            self.assertEqual(subscriber.read()[2], b"second")
        self.assertEqual(subscriber.read_until_closed(), b"")


if __name__ == "__main__":
    eirtest.main()
