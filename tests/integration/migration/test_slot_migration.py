#!/usr/bin/env python3
"""CLUSTER MIGRATESLOTS between Eir nodes: what clients see meanwhile, and how a job can end."""
import pathlib
import random
import shutil
import signal
import socket

import eirtest
from eirtest import encode, key_in_slot, owned_slots, wait_until
from hosts.small_disks import small_disk
from slot_moves import BY_KEYS, ENDS, begin, fill_types, jobs, move, reshard, wait_state

KEY = key_in_slot(1)


class Moves(eirtest.TestCase):
    def form(self, shards=2, replicas=0, **options):
        self.cluster = self.start_cluster(shards=shards, replicas=replicas, form="commands",
                                          repl_diskless_sync_delay=0, **options)
        self.source, self.target = self.cluster.nodes[:2]

    def halt_midway(self):
        """Starts to migrate slots 0 to 9, and holds the migration in the phase in which the target
        has the snapshot and receives later writes."""
        self.source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 1)
        begin(self.source, self.target, 0, 9)
        wait_state(self.source, "waiting-to-pause")

    def go_on(self):
        self.source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 0)
        wait_state(self.source, "success")

    def expect_failure(self, reason, words):
        self.assertIn(words, wait_state(self.source, "failed")["message"])
        wait_until(lambda: words in self.source.log())
        self.assertNotIn(reason + "=0", self.source.client().cluster_info()["eir_slot_exports"])
        self.assertIn(1, owned_slots(self.source.client()))


class FullTarget(Moves):
    def test_the_source_keeps_keys_that_the_aof_of_the_target_cannot_take(self):
        self.cluster = eirtest.Cluster(shards=2, replicas=0, form="commands", appendonly="yes")
        self._servers += self.cluster.nodes
        self.source, self.target = self.cluster.nodes
        self.target.options["dir"] = str(small_disk(self))
        self.cluster.start()
        self.source.call("SET", KEY, random.randbytes(5 << 20))
        begin(self.source, self.target, 0, 9)
        self.assertEqual(wait_state(self.source, *ENDS)["state"], "failed")
        self.assertIn("No space left on device", wait_state(self.target, "failed")["message"])
        self.assertEqual(self.source.call("STRLEN", KEY), 5 << 20)
        wait_until(lambda: self.target.call("SET", key_in_slot(9000), 1), what="it recovers")

    def test_a_target_whose_first_aof_has_failed_takes_no_slots(self):
        self.form()
        self.source.call("SET", KEY, 1)
        pathlib.Path(self.target.folder, "appendonlydir", "temp-appendonly.aof.base", "x").mkdir(
            parents=True)
        self.target.call("CONFIG", "SET", "appendonly", "yes")
        begin(self.source, self.target, 0, 9)
        self.assertEqual(wait_state(self.source, *ENDS)["state"], "failed")
        self.assertEqual(self.source.call("GET", KEY), b"1")

    def test_a_target_takes_slots_only_when_its_first_aof_is_whole(self):
        self.form(save="")
        self.source.call("SET", KEY, 1)
        self.target.call("SET", key_in_slot(9000), 1)
        self.target.call("CONFIG", "SET", "rdb-key-save-delay", 1000000, "appendonly", "yes")
        move(self.source, self.target, 0, 9)
        self.target.kill()
        self.target.options["appendonly"] = "yes"
        self.assertEqual(self.target.start().call("CLUSTER", "COUNTKEYSINSLOT", 1), 1)


class LongStrings(Moves):
    def test_neither_side_copies_a_long_string(self):
        self.form()
        size = 16 << 20
        self.source.call("SET", KEY, random.randbytes(size), "PXAT", 9000000000000)
        self.source.call("SET", KEY + "short", 1)
        digest = self.source.call("DEBUG", "DIGEST-VALUE", KEY, KEY + "short")
        nodes = (self.source, self.target)
        before = [int(node.client().info("memory")["used_memory_peak"]) for node in nodes]
        move(self.source, self.target, 0, 9)
        after = [int(node.client().info("memory")["used_memory_peak"]) for node in nodes]
        self.assertLess(after[0] - before[0], size // 2)
        # Allow the migration's target up to 1.9 times the string's size, because its buffer grows
        # in steps of 50%.
        self.assertLess(after[1] - before[1], size * 1.9)
        self.assertEqual(self.target.call("DEBUG", "DIGEST-VALUE", KEY, KEY + "short"), digest)
        self.assertEqual(self.target.call("PEXPIRETIME", KEY), 9000000000000)

    def test_writes_do_not_change_the_bytes_that_wait_to_be_sent(self):
        self.form(replicas=1, repl_compression="yes")
        self.source, self.target = (
            next(node for node in self.cluster.nodes if slot in owned_slots(node.client()))
            for slot in (1, 16000))
        self.source.call("SET", KEY, bytes(9 << 20))
        self.source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 1)
        begin(self.source, self.target, 0, 9)
        client = self.source.client()
        while jobs(self.source)[0]["state"] != "waiting-to-pause":
            client.call("BITFIELD", KEY, "INCRBY", "u32", (9 << 23) - 32, 1)
        client.pipeline([("SET", KEY + "new", bytes(8 << 20)), ("APPEND", KEY + "new", "x")])
        digest = self.source.call("DEBUG", "DIGEST")
        self.go_on()
        wait_until(lambda: [node.call("DEBUG", "DIGEST")
                            for node in self.cluster.nodes].count(digest) == 2, 30)


class Meanwhile(Moves):
    def test_imported_keys_are_not_shown_and_do_not_expire(self):
        self.form()
        self.source.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        self.halt_midway()
        self.source.client().pipeline([
            ("SET", KEY, 1, "PX", 30), ("HSETEX", KEY + "h", "PX", 30, "FIELDS", 1, "f", 1)])
        there = self.target.client()
        wait_until(lambda: there.call("CLUSTER", "COUNTKEYSINSLOT", 1) == 2)
        there.call("SET", key_in_slot(9000), 1, "PX", 60)
        wait_until(lambda: there.call("CLUSTER", "COUNTKEYSINSLOT", 9000) == 0)
        self.assertEqual(there.pipeline([("DBSIZE",), ("KEYS", "*"), ("RANDOMKEY",), ("SCAN", 0),
                                         ("CLUSTER", "COUNTKEYSINSLOT", 1)]),
                         [0, [], None, [b"0", []], 2])
        self.assertEqual(there.info("keyspace"), {})
        self.assertEqual(there.ask("GET", KEY).code, "MOVED")
        self.assertIn("import in progress", str(there.ask("CLUSTER", "SETSLOT", 1, "STABLE")))
        self.go_on()
        wait_until(lambda: there.call("CLUSTER", "COUNTKEYSINSLOT", 1) == 0)

    def test_imported_keys_are_not_evicted(self):
        self.form()
        fill_types(self.source, 1)
        self.halt_midway()
        for policy in ("allkeys-lru", "allkeys-random", "volatile-lfu", "volatile-ttl"):
            self.target.call("SET", key_in_slot(9000), 1, "EX", 99999)
            self.target.call("CONFIG", "SET", "maxmemory", 1, "maxmemory-policy", policy)
            wait_until(lambda: self.target.call("DBSIZE") == 0)
            self.target.call("CONFIG", "SET", "maxmemory", 0)
        self.go_on()
        self.assertEqual(self.target.call("DBSIZE"), 8)

    def test_only_writers_of_the_slots_wait_for_the_hand_over(self):
        self.form(cluster_manual_failover_timeout=100000)
        self.target.call("DEBUG", "SLOTMIGRATION", "PREVENT-FAILOVER", 1)
        popper, writer = self.source.client(), self.source.client()
        popper.send("BLPOP", KEY, 0)
        begin(self.source, self.target, 0, 9)
        wait_state(self.source, "failover-paused")
        writer.send("SET", KEY, 1)
        self.assertEqual(self.source.call("SET", key_in_slot(10), 1), "OK")
        self.assertIsNone(self.source.call("GET", KEY))
        self.target.call("DEBUG", "SLOTMIGRATION", "PREVENT-FAILOVER", 0)
        self.assertEqual((writer.read().code, popper.read().code), ("MOVED", "MOVED"))

    def test_writes_of_every_database_overtake_a_slow_compressed_snapshot(self):
        self.form(cluster_databases=2, repl_compression="yes", rdb_key_save_delay=2000)
        fill_types(self.source, 9, db=1)
        keys = eirtest.fill_slots(self.cluster, "{}", eirtest.keys_of_slots(range(10)))
        self.source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 1)
        begin(self.source, self.target, 0, 9)
        tag, client = key_in_slot(9), self.source.client()
        while jobs(self.source)[0]["state"] != "waiting-to-pause":
            client.pipeline([("SELECT", 1), ("SPOP", tag + "set"), ("INCR", tag + "number"),
                             ("COPY", tag + "list", tag, "DB", 0), ("SELECT", 0),
                             ("EVAL", "redis.call('incr', ARGV[1])", 0, keys[8])])
        digest = self.source.call("DEBUG", "DIGEST")
        self.go_on()
        self.assertEqual(self.target.call("DEBUG", "DIGEST"), digest)
        self.assertLess(int(client.info("stats")["total_net_cluster_slot_export_bytes"]), 600000)

    def test_slots_go_round_in_a_circle_at_once(self):
        self.form(shards=3)
        nodes, slots = self.cluster.nodes, [1, 6000, 12000]
        keys = eirtest.fill_slots(self.cluster, "{}", eirtest.keys_of_slots(slots))
        names = [node.call("CLUSTER", "MYID") for node in nodes]
        clients = [node.client() for node in nodes]
        for _ in range(10):
            for client, name, slot in zip(clients, names[1:] + names, slots):
                client.send("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", name)
            self.assertEqual([client.read() for client in clients], ["OK"] * 3)
            wait_until(lambda: all(job["state"] in ENDS for node in nodes for job in jobs(node)))
            self.assertEqual({job["message"] for node in nodes for job in jobs(node)}, {""})
            self.cluster.wait_ok()
            slots.insert(0, slots.pop())
        self.assertEqual(eirtest.read_slots(self.cluster, keys), {s: str(s) for s in slots})


class Unseen(Moves):
    def test_no_node_publishes_an_event_for_keys_that_move(self):
        self.form(replicas=1, notify_keyspace_events="EAn")
        fill_types(self.source, 1)
        self.source.call("SET", KEY, 1)
        wait_until(lambda: self.cluster.nodes[2].call("DBSIZE") == 9)
        listeners = [node.client() for node in self.cluster.nodes]
        for listener in listeners:
            listener.call("PSUBSCRIBE", "*")
        move(self.source, self.target, 0, 9)
        wait_until(lambda: [node.call("DBSIZE") for node in self.cluster.nodes] == [0, 9, 0, 9])
        self.assertEqual([listener.call("PING") for listener in listeners], [[b"pong", b""]] * 4)

    def test_consumer_groups_arrive_as_they_were(self):
        self.form(replicas=1)
        client, keys = self.source.client(), [KEY + name for name in ("large", "small", "empty")]
        for key, size, kept in zip(keys, (5000, 20, 20), (4996, 16, 0)):
            client.pipeline([("XADD", key, "%d-1" % i, "n", i) for i in range(1, size + 1)] + [
                ("XGROUP", "CREATE", key, "g", 0), ("XGROUP", "CREATE", key, "unused", "$"),
                ("XREADGROUP", "GROUP", "g", "worker", "COUNT", 10, "STREAMS", key, ">"),
                ("XGROUP", "CREATECONSUMER", key, "g", "idler"), ("XTRIM", key, "MAXLEN", kept),
                ("EXPIRE", key, 9999)])

        def look(node):
            """Returns XINFO and the expiry of each stream, without the radix tree's counts, which
            depend on how the stream was trimmed."""
            with node.client() as reader:
                reader.call("READONLY")
                infos = [reader.call("XINFO", "STREAM", key, "FULL", "COUNT", 0) for key in keys]
                return [info[:2] + info[6:] + [reader.call("PEXPIRETIME", key)]
                        for info, key in zip(infos, keys)]
        before = look(self.source)
        move(self.source, self.target, 0, 9)
        self.assertEqual(look(self.target), before)
        wait_until(lambda: self.cluster.nodes[3].call("DBSIZE") == 3)
        self.assertEqual(look(self.cluster.nodes[3]), before)

    def test_a_cached_miss_is_invalidated_when_its_slot_leaves_or_opens(self):
        self.form()
        cache, opened, stays = self.source.client(), key_in_slot(10), key_in_slot(11)
        cache.call("HELLO", 3)
        cache.call("CLIENT", "TRACKING", "ON")
        cache.pipeline([("GET", key) for key in (KEY, opened, stays)])
        move(self.source, self.target, 0, 9)
        self.assertEqual(list(cache.read_any()), [b"invalidate", [KEY.encode()]])
        self.source.call("CLUSTER", "SETSLOT", 10, "MIGRATING", self.target.id)
        self.assertEqual(list(cache.read_any()), [b"invalidate", [opened.encode()]])
        self.assertEqual(cache.info("stats")["tracking_total_keys"], "1")

    def test_a_full_cache_evicts_for_an_import_only_when_it_has_succeeded(self):
        self.form()
        value, own = "x" * 10000, key_in_slot(9000)
        for node, tag, count in ((self.source, KEY, 2000), (self.source, key_in_slot(20), 200),
                                 (self.target, own, 2000)):
            node.client().pipeline([("SET", tag + str(i), value) for i in range(count)])
        there = self.target.client()
        limit = int(there.info("memory")["used_memory"]) + 1000000
        there.call("CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", "allkeys-lru")
        begin(self.source, self.target, 0, 9)
        self.expect_failure("refused", "OOM")
        wait_state(self.target, "failed")
        self.assertEqual(there.call("DBSIZE"), 2000)
        move(self.source, self.target, 20, 20)
        wait_until(lambda: int(there.info("stats")["evicted_keys"]) > 0)

    def test_setslot_refuses_a_negative_timeout(self):
        self.form()
        self.assertEqual(str(self.source.client().ask("CLUSTER", "SETSLOT", 1, "STABLE", "TIMEOUT",
                                                      -1)), "ERR timeout is negative")


class PlannedFailover(Moves):
    def lands_first(self, begin_failover):
        """Begins a failover while MIGRATE is moving a key away. The failover must wait for MIGRATE
        to finish, so that the new primary no longer has the key."""
        self.form(shards=3, replicas=1)
        successor, mover, writer = self.cluster.nodes[3], self.source.client(), self.source.client()
        mover.pipeline([("SET", KEY, 1), ("WAIT", 1, 0)])
        with socket.create_server(("127.0.0.1", 0)) as listener:
            mover.send("MIGRATE", *listener.getsockname(), KEY, 0, 600000)
            far = listener.accept()[0]
        self.addCleanup(far.close)
        self.assertIn(b"SELECT", far.recv(1000))
        far.sendall(b"+OK\r\n")
        self.assertIn(b"RESTORE", far.recv(1000))
        begin_failover(successor)

        def writers_wait():
            writer.send("SET", key_in_slot(2), 1)
            return self.source.client().info("clients")["blocked_clients"] == "2"
        wait_until(writers_wait)
        # Delay the reply to MIGRATE for more than a second, the longest that a failover waits for
        # replies to other commands.
        wait_until(lambda: int(self.source.client().info("clients")["eir_wait_quiesce"]
                               .rpartition("ms=")[2]) > 1100)
        far.sendall(b"+OK\r\n")
        self.assertEqual(mover.read(), "OK")
        wait_until(lambda: successor.call("ROLE")[0] == b"master")
        self.assertEqual(successor.call("CLUSTER", "COUNTKEYSINSLOT", 1), 0)

    def test_cluster_failover_waits_for_keys_in_flight(self):
        self.lands_first(lambda successor: successor.call("CLUSTER", "FAILOVER"))

    def test_a_graceful_shutdown_waits_for_keys_in_flight(self):
        self.lands_first(lambda _: self.source.signal(signal.SIGTERM))


class ReplicaOfTarget(Moves):
    def prepare(self, **options):
        self.form(replicas=1, **options)
        self.replica = self.cluster.nodes[3]
        self.name = self.replica.id
        self.source.call("SET", KEY, 1)

    def stall(self):
        self.replica.signal(signal.SIGSTOP)
        self.addCleanup(self.replica.kill)

    def test_a_replica_that_stalls_in_the_pause_fails_the_job(self):
        self.prepare(cluster_node_timeout=60000)
        self.target.call("CONFIG", "SET", "cluster-manual-failover-timeout", 200)
        self.halt_midway()
        self.stall()
        self.source.call("SET", KEY, 2)
        self.source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 0)
        self.expect_failure("refused", "Replica %s of the target" % self.name)
        self.assertEqual(self.source.call("GET", KEY), b"2")

    def test_a_replica_that_stalls_is_waited_for_until_it_has_failed(self):
        self.prepare(cluster_node_timeout=1500)
        self.stall()
        move(self.source, self.target, 0, 9)
        self.assertRegex(self.target.call("CLUSTER", "NODES").decode(), self.name + ".*,fail ")

    def test_migrate_keeps_a_key_that_it_lacks(self):
        self.prepare(cluster_node_timeout=60000)
        self.target.call("CLUSTER", "SETSLOT", 1, "IMPORTING", self.source.id)
        self.source.call("CLUSTER", "SETSLOT", 1, "MIGRATING", self.target.id)
        wait_until(lambda: self.name in str(self.source.call("CLUSTER", "SLOTS")))
        self.stall()
        migrate = ("MIGRATE", "127.0.0.1", self.target.port, KEY, 0)
        self.assertIn("IOERR Not every replica", str(self.source.client().ask(*migrate, 1500)))
        self.assertEqual(self.source.call("GET", KEY), b"1")
        self.replica.signal(signal.SIGCONT)
        self.assertEqual(self.source.call(*migrate, 60000, "REPLACE"), "OK")

    def test_reshard_goes_on_when_it_has_failed(self):
        self.prepare(cluster_node_timeout=1500)
        self.replica.kill()
        reshard(eirtest.eir_cli(), self.source, self.target, 2, *BY_KEYS)
        self.assertEqual(self.target.call("GET", KEY), b"1")


class Ends(Moves):
    def test_a_job_says_why_it_failed_and_leaves_nothing(self):
        self.form(cluster_slot_migration_log_max_len=2)
        for reason, words, node, request in [
                ("flushed", "Data was flushed", self.source, ("FLUSHALL",)),
                ("refused", "Data was flushed", self.target, ("CLUSTER", "FLUSHSLOT", 2)),
                ("connection_lost", "lost to", self.source, ("CLIENT", "KILL", "FLAGS", "E")),
                ("connection_lost", "lost to", self.target, ("CLIENT", "KILL", "FLAGS", "i"))]:
            self.source.call("SET", KEY, 1)
            self.halt_midway()
            node.call(*request)
            self.expect_failure(reason, words)
            wait_state(self.target, "failed")
            self.assertEqual(self.target.call("CLUSTER", "COUNTKEYSINSLOT", 1), 0)
        self.target.call("CONFIG", "SET", "maxmemory", 1)
        begin(self.source, self.target, 0, 9)
        self.expect_failure("refused", "OOM")
        self.target.call("CONFIG", "SET", "maxmemory", 0)
        self.halt_midway()
        self.target.signal(signal.SIGSTOP)
        self.source.call("CONFIG", "SET", "repl-timeout", 1)
        self.expect_failure("timeout", "no interaction")
        self.assertEqual(len(jobs(self.source)), 2)

    def test_the_source_logs_in(self):
        self.form()
        order = ("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 1, 1, "NODE",
                 self.target.call("CLUSTER", "MYID"))
        self.target.call("CONFIG", "SET", "requirepass", "secret")
        for password, words in (("", "NOAUTH"), ("wrong", "WRONGPASS")):
            self.source.call("CONFIG", "SET", "primaryauth", password)
            self.source.call(*order)
            self.expect_failure("refused", words)
        self.source.call("CONFIG", "SET", "primaryuser", "default", "primaryauth", "secret")
        self.source.call(*order)
        wait_state(self.source, "success")

    def test_a_successor_of_the_target_cleans_up(self):
        self.form(replicas=1)
        successor = self.cluster.nodes[3]
        fill_types(self.source, 1)
        self.halt_midway()
        successor.call("CLUSTER", "FAILOVER")
        for node in (self.source, successor):
            self.assertIn("A failover occurred", wait_state(node, "failed")["message"])
        # The old target may report a lost connection instead of the failover: the source may learn
        # of the failover first, and close the connection.
        self.assertRegex(wait_state(self.target, "failed")["message"],
                         "A failover occurred|Connection lost to source")
        for node in (successor, self.target):
            self.assertEqual(node.call("CLUSTER", "COUNTKEYSINSLOT", 1), 0)

    def test_an_export_ends_when_its_silent_target_is_replaced(self):
        self.form(shards=3, replicas=1)
        self.halt_midway()
        self.target.signal(signal.SIGSTOP)
        self.cluster.nodes[4].call("CLUSTER", "FAILOVER", "TAKEOVER")
        self.expect_failure("owner_changed", "A failover occurred at the target")
        self.target.signal(signal.SIGCONT)

    def test_writers_resume_when_the_target_goes_silent_in_the_pause(self):
        self.form(shards=3, cluster_manual_failover_timeout=100000)
        self.target.call("DEBUG", "SLOTMIGRATION", "PREVENT-FAILOVER", 1)
        begin(self.source, self.target, 0, 9)
        wait_state(self.source, "failover-paused")
        self.target.signal(signal.SIGSTOP)
        self.addCleanup(self.target.kill)
        with self.source.client(timeout=30) as writer:
            self.assertEqual(writer.call("SET", KEY, 1), "OK")
        self.expect_failure("timeout", "stopped answering")

    def test_a_source_that_restarts_after_its_grant_takes_the_slots_back_before_it_serves(self):
        self.form(shards=3, appendonly="yes")
        self.source.call("SET", KEY, 1)
        self.target.call("DEBUG", "SLOTMIGRATION", "PREVENT-FAILOVER", 1)
        begin(self.source, self.target, 0, 9)
        wait_state(self.source, "failover-paused")
        # Make the migration's target drop the answers to its request for votes on the slot
        # transfer.
        self.target.call("DEBUG", "DROP-CLUSTER-PACKET-FILTER", 12)
        self.target.call("DEBUG", "SLOTMIGRATION", "PREVENT-FAILOVER", 0)
        wait_state(self.source, "failover-granted")
        self.source.kill()
        self.source.start()
        wait_until(lambda: self.source.client().ask("GET", KEY) == b"1")
        self.assertIn("with the votes of a majority", self.source.log())
        wait_state(self.target, "failed")
        self.assertEqual(self.target.call("CLUSTER", "COUNTKEYSINSLOT", 1), 0)

    def test_a_stored_grant_holds_its_slots_until_the_target_is_forgotten(self):
        server = self.new_server(cluster_enabled="yes")
        sample = pathlib.Path(eirtest.ROOT, "tests", "data", "released", "transfer", "nodes.conf")
        conf = pathlib.Path(shutil.copy(sample, server.folder))
        record = sample.read_text().split()[-1]
        server.start().call("CLUSTER", "SAVECONFIG")
        self.assertIn(" eir-transfer " + record, conf.read_text())
        server.call("CLUSTER", "FORGET", record.split(":")[2])
        wait_until(lambda: "eir-transfer" not in conf.read_text())

    def test_the_aofs_of_both_follow(self):
        self.form(appendonly="yes")
        fill_types(self.source, 1)
        digest = self.source.call("DEBUG", "DIGEST")
        self.halt_midway()
        self.target.call("BGREWRITEAOF")
        wait_until(lambda: self.target.client().info()["aof_rewrite_in_progress"] == "0")
        self.target.kill()
        # Simulate a nodes.conf that was saved before the target learned of the source's slots, so
        # that those slots seem to have no owner.
        conf = pathlib.Path(self.target.folder, "nodes.conf")
        conf.write_text(conf.read_text().replace(" 0-8191", ""))
        self.target.start()
        self.cluster.wait_ok()
        wait_state(self.source, "failed")
        self.assertNotIn("Taking responsibility", self.target.log())
        self.assertEqual(self.target.call("CLUSTER", "COUNTKEYSINSLOT", 1), 0)
        self.halt_midway()
        self.go_on()
        move(self.target, self.source, 0, 9)
        for node in self.cluster.nodes:
            node.kill()
            node.start()
        self.assertEqual([node.call("DEBUG", "DIGEST") for node in self.cluster.nodes],
                         [digest, "0" * 40])

    def test_a_damaged_stream_ends_the_job_and_touches_no_other_slot(self):
        self.form()
        own = key_in_slot(9000)
        self.target.call("SET", own, "mine")
        valid = b"".join(encode(*words.split()) for words in [
            "CLUSTER SYNCSLOTS CAPA eir", "CLUSTER SYNCSLOTS ACK", "SELECT 0", "SET %s 1" % KEY,
            "CLUSTER SYNCSLOTS SNAPSHOT-EOF", "INCR " + KEY])
        streams = [valid + encode(*words.split()) for words in [
            "DEL " + own, "FLUSHALL", "LPOP " + KEY, "SELECT 99", "NOSUCH", "SET", "MULTI",
            "CLUSTER SYNCSLOTS FAILOVER-GRANTED"]] + [b"VCS\1\1\0\2" + valid]
        chance = random.Random(1)
        streams += [bytes(chance.randrange(256) if chance.random() < 0.01 else byte
                          for byte in valid) for _ in range(60)]
        for number, stream in enumerate(streams):
            with self.target.client() as link:
                link.call("CLUSTER", "SYNCSLOTS", "ESTABLISH", "NAME", "%040d" % number, "SOURCE",
                          self.source.id, "SLOTSRANGE", 1, 1)
                link.send_bytes(stream)
                if number < 9:
                    wait_state(self.target, "failed")
                self.assertEqual(self.target.call("GET", own), b"mine")
            wait_state(self.target, "failed")
            self.assertEqual(self.target.call("DBSIZE"), 1)


if __name__ == "__main__":
    eirtest.main()
