"""Tests how real server processes write the AOF: its contents, killed servers, slow, failing or
full disks, and replicas. EIR_KILLS sets how many times the kill test kills the server."""
import fcntl
import glob
import os
import random
import re
import shutil
import socket
import subprocess
import threading
import unittest

import eirtest
from eirtest import wait_until
from hosts.slow_disk import SlowDisk
from resp_client import ReplyError, encode
from web.pages import ask, firing_alerts

FOR_EVER = 10 ** 6


def field(server, name, section="persistence"):
    with server.client() as client:
        return client.info(section)[name]


def wait_linked(replica):
    wait_until(lambda: field(replica, "master_link_status", "replication") == "up")


def wait_rewritten(server):
    def is_over():
        with server.client() as client:
            info = client.info("persistence")
        return info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0"
    wait_until(is_over)


def wait_behind(server, age_ms):
    wait_until(lambda: int(field(server, "eir_aof_oldest_unsynced_ms")) >= age_ms)


def files(server):
    return sorted(glob.glob(os.path.join(server.folder, "appendonlydir", "*")))


def increment(server):
    return [path for path in files(server) if ".incr." in path][-1]


def content(server):
    with open(increment(server), "rb") as file:
        return file.read()


def records(server):
    return re.sub(rb"(?m)^#.*\n", b"", content(server))


class Files(eirtest.TestCase):
    def test_the_aof_has_what_changes_data_and_nothing_else(self):
        primary = self.start_server(appendonly="yes", repl_diskless_sync_delay=0,
                                    aof_timestamp_enabled="yes")
        replica = self.start_server(appendonly="yes", replicaof=("127.0.0.1", primary.port))
        wait_linked(replica)
        wait_rewritten(replica)
        client = primary.client()
        client.pipeline([("SET", "a", 1), ("PUBLISH", "news", "x"), ("WAIT", 1, 0), ("SELECT", 2),
                         ("INCR", "b")])
        self.assertEqual(client.call("WAITAOF", 1, 1, 0), [1, 1])
        expected = (encode("SELECT", 0) + encode("SET", "a", 1) + encode("SELECT", 2)
                    + encode("INCR", "b"))
        self.assertEqual(records(primary), expected)
        self.assertEqual(records(replica), expected)
        self.assertRegex(content(primary), rb"#TS:\d{10}\r\n\*2")

    def test_writes_that_only_the_aof_or_only_replicas_get(self):
        primary = self.start_server(appendonly="yes", repl_diskless_sync_delay=0)
        replica = self.start_server(appendonly="yes", replicaof=("127.0.0.1", primary.port),
                                    replica_read_only="no")
        wait_linked(replica)
        primary.call("EVAL", """for _, to in ipairs{'ALL', 'AOF', 'REPLICA', 'NONE', 'ALL'} do
            server.set_repl(server['REPL_' .. to]) server.call('rpush', 'list', to) end""", 0)
        replica.client().pipeline([("SELECT", 5), ("SET", "local", 1)])
        primary.call("RPUSH", "list", "last")
        eirtest.wait_replicated(primary)
        replica.stop()
        primary.restart()
        replica.start()
        eirtest.wait_replicated(primary)
        self.assertEqual(field(primary, "sync_full", "stats"), "0")
        self.assertEqual(primary.call("LRANGE", "list", 0, -1), b"ALL AOF ALL last".split())
        self.assertEqual(replica.call("LRANGE", "list", 0, -1), b"ALL REPLICA ALL last".split())
        self.assertEqual(replica.client().pipeline([("SELECT", 5), ("GET", "local")])[1], b"1")

    def test_a_full_sync_replaces_the_aof_of_a_replica(self):
        primary = self.start_server(repl_diskless_sync_delay=0)
        replica = self.start_server(appendonly="yes", appendfsync="always")
        replica.call("SET", "old", 1)
        client = primary.client()
        client.call("INCR", "new")
        replica.call("REPLICAOF", "127.0.0.1", primary.port)
        eirtest.wait_replicated(primary)
        client.call("INCR", "new")
        self.assertEqual(client.call("WAITAOF", 0, 1, 0), [0, 1])
        replica.kill()
        self.assertEqual(replica.start().call("MGET", "old", "new"), [None, b"2"])

    def test_switching_on_and_off_and_a_stop_before_the_first_base_is_done(self):
        server = self.start_server(rdb_key_save_delay=1000)
        client = server.client()
        client.call("DEBUG", "POPULATE", 300)
        for word in ["yes", "no"] * 3 + ["yes"]:
            self.assertEqual(client.call("CONFIG", "SET", "appendonly", word), "OK")
            client.call("INCR", "count")
        self.assertEqual(server.stop(), 0)
        server.options["appendonly"] = "yes"
        self.assertEqual(server.start().call("GET", "count"), b"7")
        self.assertEqual(server.call("DBSIZE"), 301)
        self.assertEqual(len(files(server)), 3)

    def test_the_aof_of_another_server_cannot_be_switched_on(self):
        first = self.start_server(appendonly="yes")
        second = self.start_server(folder=first.folder).client()
        self.assertIn("Unable to turn on", str(second.ask("CONFIG", "SET", "appendonly", "yes")))
        self.assertEqual(second.call("CONFIG", "GET", "appendonly")[1], b"no")
        first.call("CONFIG", "SET", "appendonly", "no")
        self.assertEqual(second.call("CONFIG", "SET", "appendonly", "yes"), "OK")

    def test_the_aof_follows_the_directory_and_no_write_is_lost(self):
        server = self.start_server(appendonly="yes", appendfsync="always",
                                   enable_protected_configs="yes")
        moved = self.new_server(appendonly="yes")
        client = server.client()
        client.call("DEBUG", "POPULATE", 50000)
        for folder, is_there in (moved.folder + "/missing", False), (moved.folder, True):
            wait_rewritten(server)
            replies = client.pipeline([("INCR", "n"), ("BGREWRITEAOF",),
                                       ("CONFIG", "SET", "dir", folder), ("INCR", "n")])
            self.assertEqual(replies[2] == "OK", is_there, replies)
        server.kill()
        self.assertEqual(moved.start().client().pipeline([("GET", "n"), ("DBSIZE",)]),
                         [b"4", 50001])
        self.assertEqual(server.start().call("GET", "n"), b"3")

    def test_a_rewrite_without_a_running_aof_leaves_a_base(self):
        server = self.start_server()
        server.call("SET", "a", 1)
        self.assertEqual(server.call("BGREWRITEAOF"),
                         "Background append only file rewriting started")
        wait_rewritten(server)
        self.assertEqual([os.path.basename(path) for path in files(server)],
                         ["appendonly.aof.1.base.rdb", "appendonly.aof.manifest"])
        server.options["appendonly"] = "yes"
        self.assertEqual(server.restart().call("INCR", "a"), 2)
        self.assertEqual(server.restart().call("INCR", "a"), 3)

    def test_an_aof_that_was_removed_is_made_again(self):
        server = self.start_server(appendonly="yes")
        folder = os.path.join(server.folder, "appendonlydir")
        for remove, is_asked in ((lambda: shutil.rmtree(folder), True),
                                 (lambda: shutil.rmtree(folder), False),
                                 (lambda: os.remove(increment(server)), False)):
            client = server.client()
            client.call("INCR", "n")
            remove()
            if is_asked:
                client.call("BGREWRITEAOF")
            wait_until(lambda: client.call("INCR", "n") and field(server, "aof_rewrites") == "1")
            count = client.call("INCR", "n")
            server.kill()
            self.assertEqual(int(server.start().call("GET", "n")), count)

    def test_an_aof_that_was_replaced_by_a_copy_is_made_again(self):
        server = self.start_server(appendonly="yes")
        folder = os.path.join(server.folder, "appendonlydir")
        for stops_at_once in False, True:
            client = server.client()
            client.call("INCR", "n")
            old = folder + ".%s" % stops_at_once
            shutil.copytree(folder, folder + ".copy")
            os.rename(folder, old)
            os.rename(folder + ".copy", folder)
            if not stops_at_once:
                wait_until(lambda: client.call("INCR", "n")
                           and field(server, "aof_rewrites") == "1")
            count = client.call("INCR", "n")
            if not stops_at_once:
                with open(folder + "/.appendonly.aof.lock", "rb") as lock:
                    self.assertRaises(OSError, fcntl.flock, lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            self.assertEqual(server.stop(), 0)
            self.assertEqual(int(server.start().call("GET", "n")), count)

    def test_the_aof_takes_no_room_from_keys(self):
        client = self.start_server(appendonly="yes").client()
        client.call("CONFIG", "SET", "maxmemory", int(client.info()["used_memory"]) + 2 ** 21)
        for _ in range(150):
            self.assertEqual(client.call("SET", "a", "x" * 100000), "OK")

    def test_switching_off_frees_a_backlog_that_no_replica_has_used(self):
        server = self.start_server(appendonly="yes", repl_backlog_ttl=0)
        for _ in range(2):
            server.call("CONFIG", "SET", "appendonly", "yes")
            wait_rewritten(server)
            server.client().pipeline([("SET", "key", "v" * 100000)] * 120)
            self.assertGreater(int(field(server, "mem_not_counted_for_evict", "memory")), 10**7)
            server.call("CONFIG", "SET", "appendonly", "no")
            wait_until(lambda: int(field(server, "mem_not_counted_for_evict", "memory")) < 10**6)
            server.client().pipeline([("SET", "key", "v" * 100000)] * 120)
            self.assertLess(int(field(server, "repl_backlog_histlen", "replication")), 10**6)

    def test_switching_off_keeps_the_backlog_for_a_replica_that_is_away(self):
        server = self.start_server(appendonly="yes", repl_diskless_sync_delay=0)
        replica = self.start_server(replicaof=("127.0.0.1", server.port))
        wait_linked(replica)
        replica.call("CONFIG", "SET", "primaryauth", "wrong")
        server.call("CLIENT", "KILL", "TYPE", "replica")
        server.call("CONFIG", "SET", "appendonly", "no")
        server.call("SET", "key", "value")
        replica.call("CONFIG", "SET", "primaryauth", "")
        wait_until(lambda: replica.call("GET", "key") == b"value")
        self.assertEqual(field(server, "sync_full", "stats"), "1")


class Kills(eirtest.TestCase):
    def test_under_always_no_kill_loses_a_write_or_a_value_that_was_read(self):
        self.kill_under_load("always")

    def test_under_everysec_no_kill_loses_a_write(self):
        self.kill_under_load("everysec")

    def kill_under_load(self, policy):
        server = self.start_server(appendonly="yes", appendfsync=policy,
                                   auto_aof_rewrite_min_size="2kb")
        heard = [0] * 5

        def work(who):
            try:
                client = server.client()
                while True:
                    heard[who] = client.call("INCR", who) if who else int(client.call("GET", 1))
            except (OSError, EOFError):
                pass

        server.call("MSET", 1, 0, 2, 0, 3, 0, 4, 0)
        chance = random.Random(1)
        for _ in range(int(os.environ.get("EIR_KILLS", 8))):
            threads = [threading.Thread(target=work, args=(who,)) for who in range(len(heard))]
            goal = sum(heard) + chance.randrange(1, 300)
            for thread in threads:
                thread.start()
            wait_until(lambda: sum(heard) >= goal)
            server.kill()
            for thread in threads:
                thread.join()
            found = [int(value) for value in server.start().call("MGET", 1, 1, 2, 3, 4)]
            if policy == "always":
                self.assertGreaterEqual(found[0], heard[0])
            for who in range(1, len(heard)):
                self.assertIn(found[who] - heard[who], (0, 1))
            heard[:] = found
        self.assertIn("automatic rewriting of AOF", server.log())


class Disks(eirtest.TestCase):
    def start_on_slow_disk(self, policy):
        disk = self.enterContext(SlowDisk())
        return disk, self.start_server(environment=disk.environment, appendonly="yes",
                                       appendfsync=policy)

    def test_a_reply_leaves_only_when_the_sync_is_over(self):
        disk, server = self.start_on_slow_disk("always")
        client = server.client()
        for seconds, writes in (0.001, 100), (0.010, 20), (5, 1):
            disk.take(seconds)
            for number in range(writes):
                record = encode("SET", str(seconds), number)
                client.send_bytes(record)
                self.assertEqual(client.read(), "OK")
                synced = disk.synced_size()
                self.assertIn(record, content(server)[:synced])

    def test_a_client_that_has_finished_sending_gets_its_held_reply(self):
        disk, server = self.start_on_slow_disk("always")
        disk.take(0.010)
        for count in range(1, 10):
            with socket.create_connection(("127.0.0.1", server.port), 30) as client:
                client.sendall(b"PING\r\nINCR a\r\n")
                client.shutdown(socket.SHUT_WR)
                with client.makefile("rb") as replies:
                    self.assertEqual(replies.read(), b"+PONG\r\n:%d\r\n" % count)

    def test_under_everysec_a_stalled_sync_holds_up_no_writer_and_a_kill_loses_nothing(self):
        for inline in "yes", "no":
            disk, server = self.start_on_slow_disk("everysec")
            server.call("CONFIG", "SET", "aof-inline-writes", inline, "aof-queue-limit", "64kb")
            disk.take(FOR_EVER)
            writer, waiter = server.client(), server.client()
            waiter.call("INCR", "a")
            waiter.send("WAITAOF", 1, 0, 0)
            wait_behind(server, 2500)
            server.call("BGREWRITEAOF")
            for key in range(100):
                self.assertEqual(writer.call("SET", key, "x" * 10000), "OK")
            self.assertEqual(field(server, "blocked_clients", "clients"), "1")
            self.assertEqual(field(server, "aof_delayed_fsync"), "1")
            self.assertLessEqual(int(field(server, "eir_aof_queue_bytes")), 2 ** 16)
            server.kill()
            disk.take(0)
            self.assertEqual(server.start().call("DBSIZE"), 101)

    def test_a_replica_with_a_stalled_sync_applies_and_writes_its_stream(self):
        primary = self.start_server(repl_diskless_sync_delay=0)
        disk, replica = self.start_on_slow_disk("everysec")
        replica.call("CONFIG", "SET", "aof-queue-limit", "64kb")
        replica.call("REPLICAOF", "127.0.0.1", primary.port)
        client = primary.client()
        client.call("INCR", "a")
        self.assertEqual(client.call("WAITAOF", 0, 1, 0), [0, 1])
        disk.take(FOR_EVER)
        client.call("INCR", "a")
        wait_behind(replica, 2500)
        for key in range(100):
            client.call("SET", key, "x" * 10000)
            self.assertEqual(client.call("WAIT", 1, 0), 1)
            wait_until(lambda: field(replica, "aof_buffer_length") == "0")
        self.assertEqual(client.call("WAITAOF", 0, 1, 1), [0, 0])
        replica.kill()
        disk.take(0)
        self.assertEqual(replica.start().call("DBSIZE"), 101)

    def test_a_primary_whose_sync_hangs_writes_on_until_it_hands_over(self):
        disk = self.enterContext(SlowDisk())
        cluster = eirtest.Cluster(form="commands", appendonly="yes")
        self._servers += cluster.nodes
        primary, replica = cluster.nodes[0], cluster.nodes[3]
        primary.environment = disk.environment
        cluster.start()
        key = eirtest.keys_of_slots([0])[0]
        disk.take(FOR_EVER)
        client, count = primary.client(), 0
        while isinstance(reply := client.ask("INCR", key), int):
            count = reply
            eirtest.pace()
        self.assertIn("MOVED", str(reply))
        self.assertEqual(wait_until(lambda: replica.call("INCR", key)), count + 1)
        disk.take(0)

    def test_a_replica_whose_sync_hangs_a_little_later_does_not_take_over(self):
        first, second = self.enterContext(SlowDisk()), self.enterContext(SlowDisk())
        cluster = eirtest.Cluster(form="commands", appendonly="yes")
        self._servers += cluster.nodes
        primary, replica = cluster.nodes[0], cluster.nodes[3]
        primary.environment, replica.environment = first.environment, second.environment
        cluster.start()
        key = eirtest.keys_of_slots([0])[0]
        client = primary.client()
        first.take(FOR_EVER)
        client.call("INCR", key)
        self.assertEqual(client.call("WAITAOF", 0, 1, 0), [0, 1])
        wait_behind(primary, 2000)
        second.take(FOR_EVER)
        client.call("INCR", key)
        wait_behind(primary, 12000)
        self.assertEqual(client.call("INCR", key), 3)
        self.assertNotIn("because the disk is failing", primary.log())
        first.take(0)
        second.take(0)

    def test_all_nodes_report_how_far_an_aof_is_behind(self):
        disk = self.enterContext(SlowDisk())
        cluster = eirtest.Cluster(replicas=0, form="commands", appendonly="yes")
        self._servers += cluster.nodes
        stalled = cluster.nodes[0]
        stalled.environment = disk.environment
        cluster.start()
        disk.take(FOR_EVER)
        stalled.call("INCR", eirtest.keys_of_slots([0])[0])
        reason = r"aof-behind.*:%d is at least (4|8|16) seconds behind" % stalled.port
        for node in cluster.nodes:
            wait_until(lambda: re.search(reason, str(node.call("CLUSTER", "HEALTH"))))
        disk.take(0)
        for node in cluster.nodes:
            wait_until(lambda: "aof-behind" not in str(node.call("CLUSTER", "HEALTH")))

    def test_a_sync_that_fails_is_made_good_in_a_new_file(self):
        disk, server = self.start_on_slow_disk("always")
        server.call("INCR", "a")
        disk.fail(3)
        self.assertEqual(server.call("INCR", "a"), 2)
        self.assertTrue(increment(server).endswith(".2.incr.aof"))
        server.kill()
        self.assertEqual(server.start().call("GET", "a"), b"2")

    def test_a_kill_while_syncs_fail_loses_no_acknowledged_write(self):
        disk, server = self.start_on_slow_disk("everysec")
        disk.fail(FOR_EVER)
        self.assertEqual(server.call("INCR", "a"), 1)
        wait_until(lambda: field(server, "aof_last_write_status") == "err")
        server.kill()
        disk.fail(0)
        self.assertEqual(server.start().call("GET", "a"), b"1")

    def test_a_primary_whose_disk_fails_says_so_and_hands_over(self):
        disk = self.enterContext(SlowDisk())
        cluster = eirtest.Cluster(form="commands", appendonly="yes", appendfsync="always")
        self._servers += cluster.nodes
        primary, replica = cluster.nodes[0], cluster.nodes[3]
        primary.environment = disk.environment
        cluster.start()
        key = eirtest.keys_of_slots([0])[0]
        primary.call("INCR", key)
        disk.fail(FOR_EVER)
        self.assertIn("may not be on disk", str(primary.client().ask("INCR", key)))
        self.assertEqual(wait_until(lambda: replica.call("INCR", key)), 3)
        disk.fail(0)
        client = replica.client()
        client.call("INCR", key)
        self.assertEqual(client.call("WAITAOF", 1, 1, 0), [1, 1])


def can_mount():
    words = "unshare -Urm mount -t tmpfs none /mnt".split()
    return subprocess.run(words, capture_output=True).returncode == 0


@unittest.skipUnless(can_mount(), "no mount namespaces here")
class FullDisk(eirtest.TestCase):
    def test_writes_are_refused_until_room_is_made_and_none_is_lost(self):
        pages = eirtest.free_port()
        server = self.new_server(appendonly="yes", auto_aof_rewrite_percentage=0,
                                 http_port=pages, http_bind="127.0.0.1")
        # Mount a small tmpfs in a helper process's own mount namespace, and reach it through
        # /proc/PID/root.
        keeper = self.enterContext(subprocess.Popen(
            ["unshare", "-Urm", "sh", "-c", "mount -t tmpfs -o size=72m none /mnt; echo; exec cat"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        keeper.stdout.readline()
        mount = "/proc/%d/root/mnt" % keeper.pid
        os.symlink(mount, os.path.join(server.folder, "appendonlydir"))
        with open(mount + "/filler", "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, 32 * 2 ** 20)
        client = server.start().client()
        value = os.urandom(100000)
        count = 0
        while (reply := client.ask("SET", count, value)) == "OK":
            count += 1
            client.call("WAITAOF", 1, 0, 0)
        self.assertEqual(str(reply),
                         "MISCONF Errors writing to the AOF file: No space left on device")
        self.assertIn("redis_aof_last_write_status", firing_alerts(pages))
        self.assertEqual(ask(pages, "/ready"), (200, "ready\n%s\n" % reply))
        self.assertEqual(client.call("DEL", 0), 1)
        self.assertEqual(client.call("WAITAOF", 1, 0, 0), [1, 0])
        before = files(server)
        wait_rewritten(server)
        self.assertIsInstance(client.ask("BGREWRITEAOF"), ReplyError)
        self.assertEqual(files(server), before)
        server.kill()
        server.start()
        wait_until(lambda: server.call("DBSIZE") == count - 1)
        os.remove(mount + "/filler")
        wait_until(lambda: server.call("SET", "after", 1))
        self.assertEqual(server.restart().call("DBSIZE"), count)


if __name__ == "__main__":
    eirtest.main()
