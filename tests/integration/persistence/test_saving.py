"""What is on disk: saves, their failures, the end of a server, and files that are damaged."""
import fcntl
import os
import shutil
import signal
import subprocess

import eirtest
from eirtest import wait_until


def dump(server):
    return os.path.join(server.folder, "dump.rdb")


def content(path):
    with open(path, "rb") as file:
        return file.read()


def put(path, data):
    with open(path, "wb") as file:
        file.write(data)


class Saves(eirtest.TestCase):
    def test_what_was_saved_is_there_after_a_crash(self):
        server = self.start_server()
        with server.client() as client:
            client.call("SET", "saved", "1")
            client.call("SET", "short", "2", "PX", 30)
            client.call("SET", "long", "3", "EX", 1000)
            client.call("SELECT", 7)
            client.call("SET", "other", "4")
            client.call("SAVE")
            client.call("SET", "late", "5")
        server.kill()
        server.start()
        with server.client() as client:
            wait_until(lambda: client.call("GET", "short") is None)
            self.assertEqual(client.call("MGET", "saved", "long", "late"), [b"1", b"3", None])
            self.assertGreater(client.call("TTL", "long"), 900)
            client.call("SELECT", 7)
            self.assertEqual(client.call("GET", "other"), b"4")

    def test_bgsave_saves_what_was_there_when_it_began(self):
        server = self.start_server()
        with server.client() as client:
            client.call("SET", "k", "before")
            client.call("DEBUG", "POPULATE", 1000)
            client.call("CONFIG", "SET", "rdb-key-save-delay", 200)
            client.call("BGSAVE")
            client.call("SET", "k", "after")
            wait_until(lambda: client.info("persistence")["rdb_bgsave_in_progress"] == "0", 30)
            info = client.info("persistence")
            self.assertEqual(info["rdb_last_bgsave_status"], "ok")
            self.assertEqual(info["rdb_changes_since_last_save"], "1")
        server.kill()
        server.start()
        self.assertEqual(server.call("GET", "k"), b"before")

    def test_bgsave_leaves_out_what_is_pipelined_behind_it(self):
        server = self.start_server()
        with server.client() as client:
            client.pipeline([("SET", "k", "before"), ("BGSAVE",), ("FLUSHDB",)])
            wait_until(lambda: client.info("persistence")["rdb_saves"] == "1", 30)
        server.kill()
        server.start()
        self.assertEqual(server.call("GET", "k"), b"before")

    def test_a_save_point_saves_by_itself(self):
        server = self.start_server(save=["1 3"])
        with server.client() as client:
            for number in range(3):
                client.call("SET", "k%d" % number, number)
            wait_until(lambda: os.path.exists(dump(server)), 20)
            wait_until(lambda: client.info("persistence")["rdb_changes_since_last_save"] == "0")
        server.kill()
        server.start()
        self.assertEqual(server.call("DBSIZE"), 3)
        self.assertEqual(server.client().info("persistence")["rdb_changes_since_last_save"], "0")

    def test_a_crash_during_a_save_leaves_the_old_file(self):
        server = self.start_server()
        with server.client() as client:
            client.call("SET", "k", "old")
            client.call("SAVE")
            old = content(dump(server))
            client.call("SET", "k", "new")
            client.call("SET", "bulk", os.urandom(20 << 20))
        server.begin_endless_save()
        server.kill()
        self.assertEqual(content(dump(server)), old)
        server.start()
        self.assertEqual(server.call("GET", "k"), b"old")

    def test_a_failed_save_stops_writes_until_one_succeeds(self):
        server = self.start_server(save=["3600 1000000"])
        with server.client() as client:
            client.call("SET", "k", "v")
            os.mkdir(dump(server))  # nothing can be renamed over it
            client.call("BGSAVE")
            wait_until(lambda: client.info("persistence")["rdb_last_bgsave_status"] == "err")
            self.assertEqual(client.ask("SET", "k", "w").code, "MISCONF")
            self.assertEqual(client.call("GET", "k"), b"v")
            client.call("CONFIG", "SET", "stop-writes-on-bgsave-error", "no")
            self.assertEqual(client.call("SET", "k", "w"), "OK")
            client.call("CONFIG", "SET", "stop-writes-on-bgsave-error", "yes")
            os.rmdir(dump(server))
            client.call("BGSAVE")
            wait_until(lambda: client.info("persistence")["rdb_last_bgsave_status"] == "ok")
            self.assertEqual(client.call("SET", "k", "x"), "OK")
        self.assertEqual([name for name in os.listdir(server.folder) if name.startswith("temp-")],
                         [])

    def test_a_failed_save_that_stops_writes_is_retried_without_a_save_point(self):
        server = self.start_server(save=["3600 1000000"])
        os.mkdir(dump(server))
        server.call("BGSAVE")
        wait_until(lambda: str(server.client().ask("PING")).startswith("MISCONF"))
        os.rmdir(dump(server))
        wait_until(lambda: server.call("SET", "k", "v"), 15)

    def test_a_save_that_fails_in_the_foreground_stops_no_writes(self):
        server = self.start_server(save=["3600 1000000"])
        os.mkdir(dump(server))
        with server.client() as client:
            for command in "SAVE", "SHUTDOWN":
                self.assertEqual(client.ask(command).code, "ERR")
                self.assertEqual(client.call("SET", "k", "v"), "OK")
        os.rmdir(dump(server))

    def test_a_primary_that_cannot_save_still_gets_a_replica(self):
        server = self.start_server(save=["3600 1000000"], repl_diskless_sync_delay=0)
        server.call("SET", "k", "v")
        os.mkdir(dump(server))
        server.call("BGSAVE")
        wait_until(lambda: str(server.client().ask("PING")).startswith("MISCONF"))
        replica = self.start_server(replicaof=("127.0.0.1", server.port))
        wait_until(lambda: replica.call("GET", "k") == b"v")
        os.rmdir(dump(server))

    def test_what_flushall_removed_stays_removed_after_a_crash(self):
        server = self.start_server(save=["3600 1000000"])
        for is_saving, flush in ((False, ["FLUSHALL"]), (True, ["FLUSHALL", "ASYNC"]),
                                 (False, ["EVAL", "return server.call('flushall')", 0])):
            server.client().pipeline([("MSET", "a", 1, "b", 2), ("SAVE",)])
            if is_saving:
                server.begin_endless_save()
            self.assertEqual(server.client().pipeline([flush, ("CONFIG", "RESETSTAT")])[0], "OK")
            server.kill()
            self.assertEqual(server.start().call("DBSIZE"), 0)

    def test_without_save_points_flushall_only_cancels_a_save(self):
        server = self.start_server()
        client = server.client()
        client.call("MSET", "a", 1, "b", 2)
        server.begin_endless_save()
        client.call("FLUSHALL")
        wait_until(lambda: client.info("persistence")["rdb_bgsave_in_progress"] == "0")
        self.assertFalse(os.path.exists(dump(server)))

    def test_the_file_of_a_full_sync_is_removed_if_nothing_else_is_stored(self):
        for save, stays in ("", False), ("3600 1000000", True):
            server = self.start_server(save=save, repl_diskless_sync="no", rdb_del_sync_files="yes")
            server.call("SET", "k", "v")
            replica = self.start_server(replicaof=("127.0.0.1", server.port))
            wait_until(lambda: replica.call("GET", "k") == b"v")
            self.assertEqual(os.path.exists(dump(server)), stays)

    def test_dir_and_appendonly_cannot_be_set_while_a_snapshot_loads(self):
        server = self.start_server(enable_protected_configs="yes")
        server.client().pipeline([("DEBUG", "POPULATE", 10000), ("SAVE",)])
        server.kill()
        server.options["key-load-delay"] = 20000
        server.start(wait=False)
        client = wait_until(server.client)
        for words in ("dir", "/"), ("maxmemory", 0, "APPENDONLY", "yes"):
            self.assertEqual(client.ask("CONFIG", "SET", *words).code, "LOADING")
        self.assertEqual(client.call("CONFIG", "SET", "maxmemory", 0), "OK")

    def test_the_log_says_how_a_save_began_and_ended_in_the_words_of_valkey(self):
        server = self.start_server()
        with server.client() as client:
            client.call("SET", "bulk", os.urandom(20 << 20))
            pid = server.process.pid
            os.mkdir(dump(server))
            client.call("BGSAVE")
            wait_until(lambda: client.info("persistence")["rdb_last_bgsave_status"] == "err")
            os.rmdir(dump(server))
            client.call("BGSAVE")
            wait_until(lambda: client.info("persistence")["rdb_last_bgsave_status"] == "ok")
        server.restart()
        for line in ("Background saving started by pid %d" % pid, "Background saving error",
                     "Error moving temp DB file temp-", "on the final destination dump.rdb",
                     "Background saving terminated with success",
                     "Done loading RDB, keys loaded: 1", "DB loaded from disk"):
            self.assertIn(line, server.log())

    def test_a_save_succeeds_where_no_thread_can_be_started(self):
        """The system refuses new threads to a user who has too many; root is never refused."""
        as_user = []
        if os.getuid() == 0:
            as_user = [shutil.which("setpriv") or "true", "--reuid", "65534", "--clear-groups"]
        limit = as_user + [shutil.which("prlimit") or "true", "--nproc=0:0", "--pid"]
        words = as_user + [eirtest.eir_server()]
        if "true" in limit or subprocess.run(words + ["--version"], check=False,
                                             capture_output=True).returncode != 0:
            self.skipTest("no other user can run the server")
        server = self.new_server(program=words[0], words=words[1:] + [
            "--port", "{port}", "--dir", "{folder}", "--save", ""])
        os.chmod(server.folder, 0o777)
        server.start()
        subprocess.run(limit + [str(server.process.pid)], check=True)
        with server.client() as client:
            client.call("BGSAVE")
            wait_until(lambda: client.info("persistence")["rdb_saves"] == "1")
        self.assertIn("Failed to start a worker thread", server.log())

    def test_bgsave_is_cancelled(self):
        server = self.start_server()
        with server.client() as client:
            client.call("SET", "bulk", os.urandom(20 << 20))
            server.begin_endless_save()
            self.assertEqual(str(client.ask("BGSAVE")), "ERR Background save already in progress")
            self.assertEqual(client.call("BGSAVE", "CANCEL"), "Background saving cancelled")
            wait_until(lambda: client.info("persistence")["rdb_bgsave_in_progress"] == "0")
        self.assertEqual([name for name in os.listdir(server.folder) if name.endswith(".rdb")], [])


class Leftovers(eirtest.TestCase):
    def test_what_killed_saves_left_is_removed_at_the_start_and_nothing_else(self):
        server = self.start_server()
        server.call("SET", "bulk", os.urandom(20 << 20))
        server.begin_endless_save()
        ours = "temp-%d.rdb" % server.process.pid
        server.kill()
        self.assertIn(ours, os.listdir(server.folder))

        gone = subprocess.Popen(["true"])  # a number that no process has
        gone.wait()
        folder, link, locked = gone.pid + 1000000, gone.pid + 2000000, gone.pid + 3000000
        os.mkdir(os.path.join(server.folder, "temp-%d.rdb" % folder))
        os.symlink("anywhere", os.path.join(server.folder, "temp-%d.rdb" % link))
        stays = ["temp-%d.rdb" % os.getpid(), "temp-%d.rdb" % locked, "temp-x.rdb", "temp-.rdb",
                 "temp-%d.rdb.bak" % gone.pid, "my-temp-%d.rdb" % gone.pid]
        for name in stays + ["temp-%d.rdb" % gone.pid]:
            put(os.path.join(server.folder, name), b"x")
        stays += ["temp-%d.rdb" % folder, "temp-%d.rdb" % link]
        with open(os.path.join(server.folder, "temp-%d.rdb" % locked), "rb") as file:
            fcntl.flock(file, fcntl.LOCK_SH)  # as a server in another container does
            server.start()
        self.assertEqual({name for name in os.listdir(server.folder) if "temp-" in name},
                         set(stays))


class Delays(eirtest.TestCase):
    """Options of test tools, which want to see what happens while data are saved and loaded."""

    def test_saving_and_loading_are_slowed_down_by_the_key(self):
        server = self.start_server()
        if not server.call("CONFIG", "GET", "rdb-key-save-delay"):
            self.skipTest("there are no such options")
        with server.client() as client:
            client.pipeline([("SET", "k%d" % at, at) for at in range(1000)])
            client.call("CONFIG", "SET", "rdb-key-save-delay", 100000)
            client.call("BGSAVE")
            wait_until(lambda: client.info("persistence")["rdb_bgsave_in_progress"] == "1")
            client.call("CONFIG", "SET", "rdb-key-save-delay", 0)
            client.call("BGSAVE", "CANCEL")
            wait_until(lambda: client.info("persistence")["rdb_bgsave_in_progress"] == "0")
            client.call("SAVE")
        server.kill()
        server.options["key-load-delay"] = 100000
        server.start(wait=False)
        wait_until(lambda: server.client().info("persistence")["loading"] == "1")
        with server.client() as client:
            self.assertEqual(client.ask("GET", "k1").code, "LOADING")
            client.call("CONFIG", "SET", "key-load-delay", -1000)
            server.wait_ready()
            self.assertEqual(client.call("DBSIZE"), 1000)


class Ends(eirtest.TestCase):
    def shut_down(self, server, *words):
        with server.client(timeout=120) as client:
            client.send("SHUTDOWN", *words)
            self.assertEqual(client.read_until_closed(), b"")
        self.assertEqual(server.process.wait(80), 0)

    def test_shutdown_saves_if_there_are_save_points_or_it_is_told_to(self):
        for save, words, is_saved in (([""], [], False), (["3600 1"], [], True),
                                      (["3600 1"], ["NOSAVE"], False), ([""], ["SAVE"], True),
                                      (["3600 1"], ["NOW", "FORCE"], True)):
            with self.subTest(save=save, words=words):
                server = self.start_server(save=save)
                server.call("SET", "k", "v")
                self.shut_down(server, *words)
                self.assertEqual(os.path.exists(dump(server)), is_saved)
                server.start()
                self.assertEqual(server.call("GET", "k"), b"v" if is_saved else None)

    def test_signals_end_it_saved_and_with_status_0(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            server = self.start_server(save=["3600 1"])
            server.call("SET", "k", "v")
            server.signal(number)
            self.assertEqual(server.process.wait(80), 0)
            server.start()
            self.assertEqual(server.call("GET", "k"), b"v")

    def test_a_save_that_fails_keeps_it_alive(self):
        server = self.start_server(save=["3600 1"])
        server.call("SET", "k", "v")
        os.mkdir(dump(server))
        with server.client() as client:
            self.assertEqual(str(client.ask("SHUTDOWN")),
                             "ERR Errors trying to SHUTDOWN. Check logs.")
            self.assertEqual(client.call("GET", "k"), b"v")
            client.send("SHUTDOWN", "FORCE")
            self.assertEqual(client.read_until_closed(), b"")
        self.assertEqual(server.process.wait(80), 0)

    def test_words_of_shutdown_that_contradict_each_other(self):
        server = self.start_server()
        with server.client() as client:
            self.assertEqual(str(client.ask("SHUTDOWN", "SAVE", "NOSAVE")), "ERR syntax error")
            self.assertEqual(str(client.ask("SHUTDOWN", "ABORT")), "ERR No shutdown in progress.")
            self.assertEqual(str(client.ask("SHUTDOWN", "NOSAVE", "ABORT")), "ERR syntax error")

    def test_a_save_in_the_background_does_not_delay_the_end(self):
        server = self.start_server(save=["3600 1000000"])
        with server.client() as client:
            client.call("SET", "bulk", os.urandom(20 << 20))
        server.begin_endless_save()
        server.signal(signal.SIGTERM)
        self.assertEqual(server.process.wait(80), 0)
        self.assertEqual([name for name in os.listdir(server.folder) if name.endswith(".rdb")],
                         ["dump.rdb"])
        server.start()
        self.assertEqual(server.call("STRLEN", "bulk"), 20 << 20)

    def test_shutdown_waits_for_a_replica_that_is_behind(self):
        primary = self.start_server(save=[""], shutdown_timeout=120)
        replica = self.start_server(replicaof=("127.0.0.1", primary.port))
        wait_until(lambda: replica.client().info("replication")["master_link_status"] == "up", 20)
        replica.signal(signal.SIGSTOP)
        try:
            primary.call("SET", "k", "v")
            with primary.client() as client:
                client.send("SHUTDOWN", "NOSAVE")
                wait_until(lambda: "wait" in primary.log().lower(), 10, "it says that it waits")
                self.assertTrue(primary.is_running())
        finally:
            replica.signal(signal.SIGCONT)
        self.assertEqual(primary.process.wait(80), 0)
        self.assertEqual(replica.call("GET", "k"), b"v")


class Reports(eirtest.TestCase):
    def test_a_broken_invariant_ends_the_process_with_a_report(self):
        for word, said in (("ASSERT", "ensure failed"), ("PANIC", "Panic requested")):
            server = self.start_server()
            server.may_crash = True
            with server.client() as client:
                client.send("DEBUG", word)
                self.assertEqual(client.read_until_closed(), b"")
            self.assertNotEqual(server.process.wait(80), 0)
            self.assertIn(said, server.log())


class Damage(eirtest.TestCase):
    def refused(self, server, name, *parts):
        path = os.path.join(server.folder, name)
        before = content(path)
        said = self.refuse_to_start(server)
        for part in (name,) + parts:
            self.assertIn(part, said)
        self.assertEqual(content(path), before)

    def test_a_damaged_snapshot_is_refused_with_file_offset_and_reason(self):
        server = self.start_server()
        for number in range(100):
            server.call("SET", "key:%d" % number, "v" * 50)
        server.call("SAVE")
        server.stop()
        good = content(dump(server))
        for name, bad in (("flipped", good[:200] + bytes([good[200] ^ 1]) + good[201:]),
                          ("cut", good[:len(good) // 2]),
                          ("foreign", b"SQLite format 3\0" + good)):
            with self.subTest(name):
                put(dump(server), bad)
                self.refused(server, "dump.rdb", "offset")
        put(dump(server), good)
        server.start()
        self.assertEqual(server.call("DBSIZE"), 100)

    def test_data_of_modules_are_left_out_and_the_log_says_so(self):
        server = self.new_server()
        module = bytes.fromhex("f781448b1a3c51b80001020201050280000000090361626364"
                               "046162636465666768050378797a00")
        put(dump(server), b"VALKEY080" + module + b"\xfe\x00\x00\x01k\x01v\xff" + bytes(8))
        server.start()
        self.assertEqual(server.call("GET", "k"), b"v")
        self.assertIn("Skipped module data in 1 place of the snapshot", server.log())

    def test_a_damaged_nodes_conf_is_refused_with_file_line_and_reason(self):
        server = self.start_server(cluster_enabled="yes")
        server.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        wait_until(lambda: server.client().cluster_info()["cluster_state"] == "ok")
        server.stop()
        path = os.path.join(server.folder, "nodes.conf")
        good = content(path)
        for name, bad in (("garbage", b"these are no nodes\n" + good),
                          ("cut", good[:60]),
                          ("wrong slot", good.replace(b"0-16383", b"0-16384")),
                          ("wrong flag", good.replace(b"myself", b"mysolf"))):
            with self.subTest(name):
                put(path, bad)
                self.refused(server, "nodes.conf", "line")
        put(path, good)
        server.start()
        wait_until(lambda: server.client().cluster_info()["cluster_state"] == "ok")


if __name__ == "__main__":
    eirtest.main()
