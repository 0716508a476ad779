"""Starting from an AOF: what is loaded, truncated or refused, and how replication continues."""
import gzip
import hashlib
import json
import os
import shutil
import socket
import subprocess

import eirtest
from eirtest import wait_until
from formats import aof_files
from formats.aof_files import (BASE, INCREMENT, MANIFEST, REPLICATION_ID, records, snapshot,
                               wait_rewritten)

SET = records("SELECT 0", "SET k log")


class Loading(aof_files.TestCase):
    def test_files_come_in_their_order_and_each_begins_in_database_0(self):
        self.put_log(records("APPEND k 1", "SELECT 2", "SET other x"),
                     records("MULTI", "#TS:5", "APPEND k 2", "EXEC", "# a remark"),
                     base=snapshot(1, k="0"))
        self.loads_to(k="012")

    def test_nothing_expires_or_is_evicted_before_the_end(self):
        self.put_log(records("SET k 1 PXAT 5", "INCR k", "PERSIST k", "SET e 1", "PEXPIREAT e 5",
                             "PERSIST e", "SET gone 1 PXAT 5", "INCR gone"))
        self.server.options["maxmemory"] = 1
        self.loads_to(k="2", e="1")

    def test_only_what_changes_data_is_run_and_no_client_is_counted(self):
        self.put_log(records("SHUTDOWN", "CONFIG SET maxmemory 1", "BLPOP l 0", "QUIT", "MONITOR",
                             "SET k log"))
        client = self.server.start().client()
        self.assertEqual(client.call("GET", "k"), b"log")
        info = client.info("everything")
        self.assertEqual((info["maxmemory"], info["rdb_changes_since_last_save"]), ("0", "0"))
        self.assertNotIn("cmdstat_set", info)

    def test_scripts_of_old_aofs_run_once_also_on_a_replica(self):
        script = "redis.call('incr',KEYS[1])"
        slow = "for/i=1,3e6/do/end;" + script
        self.put_log(records("SET k 0 PXAT 5", "SCRIPT LOAD " + script, "EVAL %s 1 k" % slow,
                             "EVALSHA %s 1 k" % hashlib.sha1(script.encode()).hexdigest(),
                             "PERSIST k").replace(b"/", b" "))
        self.server.options["maxmemory"] = 1
        self.loads_to(k="2")
        self.server.options["replicaof"] = ("127.0.0.1", eirtest.free_port())
        self.loads_to(k="2")

    def test_records_that_are_larger_than_what_is_read_at_once(self):
        self.put_log(records("MULTI", "SET k " + "v" * 700000, "RPUSH l" + " e" * 90000, "EXEC"))
        self.server.start()
        self.assertEqual(self.server.call("STRLEN", "k"), 700000)
        self.assertEqual(self.server.call("LLEN", "l"), 90000)

    def test_a_long_string_is_loaded_without_a_copy(self):
        # Loading must not copy a long value, even if its whole SET command takes one more memory
        # page than the value alone. A value just short of 12 MiB sets up that case.
        value = os.urandom(6 << 20).hex()[48:]
        self.write_log("SET before 1", "SET k %s PXAT 9000000000000" % value, "SET after 2")
        self.server.start()
        memory = self.server.client().info("memory")
        self.assertLess(int(memory["used_memory_peak"]) - int(memory["used_memory"]),
                        len(value) // 2)
        self.assertEqual(self.server.call("PEXPIRETIME", "k"), 9000000000000)
        self.assertEqual(self.server.stop(), 0)
        self.loads_to(before="1", k=value, after="2")

    def test_long_records_of_every_kind_follow_each_other(self):
        value = os.urandom(4 << 20).hex()
        self.put_log(records("SET a " + value, "SET a x%s NX" % value, "APPEND a z", "MULTI",
                             "SET b " + value, "EXEC", "APPEND c " + value, "SET d " + value)[:-1])
        self.loads_to(a=value + "z", b=value, c=value)

    def test_damage_in_a_long_string_is_found(self):
        log = self.write_log("SET k " + "v" * (8 << 20), "SET after 2")
        self.put(INCREMENT, log.replace(b"vvvv", b"vwvv", 1))
        self.refused("checksum")

    def test_what_cannot_be_run_is_refused_with_its_place(self):
        for line, text in (("NOSUCH k v", "unknown command 'NOSUCH'"), ("SET k", "arguments")):
            self.put_log(SET + records(line))
            self.refused(text, "1.incr.aof at offset %d" % len(SET))
        self.put_log(records("SELECT 16", "SET k v"))
        self.refused("Raise 'databases'")
        os.remove(self.path(INCREMENT))
        self.refused("1.incr.aof doesn't exist")
        self.put(MANIFEST, b"what is this\n")
        self.refused("Invalid AOF manifest file format", "line 1")

    def test_a_write_that_only_its_writer_could_apply_is_refused_with_its_place(self):
        before = SET + records("JSON.SET doc . {}", "SET a 1")
        for line in ("SET k v IFNEVER", "MOVE k 99", "RESTORE r 0 payload", "JSON.SET doc $[ 1",
                     "JSON.NUMINCRBY doc .absent 1", "EVALSHA %s 0" % ("a" * 40),
                     "EVAL redis.pcall('NOSUCH') 0", "EVAL redis.call('MOVE','k',99) 0"):
            with self.subTest(line):
                self.put_log(before + records(line, "SET later 1"))
                self.refused("1.incr.aof at offset %d," % len(before), "skip-unsupported-keys yes",
                             "the command '%s' fails" % line.split()[0].lower())
        self.put_log(SET + records("MULTI", "SET k v IFNEVER", "SET later 1", "EXEC"))
        self.refused("offset %d," % len(SET + records("MULTI")))
        self.server.options["skip-unsupported-keys"] = "yes"
        self.loads_to(k="log", later="1")
        self.assertIn("without the writes that failed. Errors: 1", self.server.log())

    def test_a_write_of_another_server_that_does_not_fit_the_data_is_refused(self):
        for line in "RENAME absent x", "LPUSH k wrong", "JSON.TOGGLE absent", "FUNCTION DELETE f":
            with self.subTest(line):
                self.put_log(SET + records(line))
                self.refused("at offset %d," % len(SET), "skip-unsupported-keys yes")

    def test_a_read_or_a_script_that_fails_for_its_writer_too_is_skipped(self):
        self.put_log(SET + records(
            "PFCOUNT k", "EVAL redis.call('INCR','n');error('own') 0",
            "EVAL redis.pcall('LPOP','k');redis.call('INCR','n');redis.call('EXPIRE','n','x') 0"))
        self.loads_to(k="log", n="2")

    def test_an_own_write_that_depends_on_what_a_script_kept_out_is_skipped(self):
        self.write_log("JSON.SET doc . {}", "EVAL redis.set_repl(redis.REPL_NONE);"
                       "redis.call('JSON.SET','doc','.a',1);redis.call('SET','a',1);"
                       "redis.call('JSON.SET','new','.','{}') 0", "JSON.MSET new .a 1",
                       "JSON.NUMINCRBY doc .a 1", "RENAME a b", "DEL doc", "SET k v")
        self.loads_to(k="v")

    def test_the_single_file_of_old_becomes_the_base(self):
        whole = snapshot(1, old="1") + SET
        self.put("appendonly.aof", whole + b"*2\r\n$3")
        self.write_log("SET new 1")
        self.assertEqual(self.get(MANIFEST), b"file appendonly.aof seq 1 type b\n"
                         b"file appendonly.aof.1.incr.aof seq 1 type i\n")
        self.assertEqual(self.get("appendonlydir/appendonly.aof"), whole)
        self.loads_to(old="1", k="log", new="1")

    def test_clients_the_log_and_systemd_hear_how_far_it_is(self):
        self.put_log(SET * 20000)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(self.path("notify"))
            manager.settimeout(60)
            self.server.environment["NOTIFY_SOCKET"] = self.path("notify")
            self.server.options.update({"key-load-delay": 20000, "supervised": "systemd"})
            self.server.start(wait=False)
            self.assertRegex(manager.recv(1000), b"EXTEND_TIMEOUT_USEC=.*\nSTATUS=Loading.*s left")
        wait_until(lambda: "s left" in self.server.log())
        client = self.server.client()
        self.assertEqual(client.ask("GET", "k").code, "LOADING")
        info = client.info("persistence")
        self.assertEqual(int(info["loading_total_bytes"]), len(SET) * 20000)
        self.assertGreater(int(info["loading_eta_seconds"]), 1)
        self.assertEqual(self.server.stop(), 0)
        self.assertEqual(self.get(INCREMENT), SET * 20000)

    def test_debug_loadaof_reads_the_aof_and_serves_nobody_from_its_past(self):
        client, waiter = self.server.start().client(), self.server.client()
        client.pipeline([("RPUSH", "l", "past"), ("LPOP", "l"), ("INCR", "n")])
        waiter.send("BLPOP", "l", 0)
        wait_until(lambda: client.info("clients")["blocked_clients"] == "1")
        client.call("EVAL", "server.set_repl(server.REPL_NONE) server.call('set','n',9)", 0)
        self.assertEqual(client.pipeline([("DEBUG", "LOADAOF"), ("INCR", "n")]), ["OK", 2])
        client.call("RPUSH", "l", "now")
        self.assertEqual(waiter.read(), [b"l", b"now"])
        self.server.stop()
        self.loads_to(n="2")

    def test_the_samples_of_the_format_open(self):
        samples = os.path.join(eirtest.ROOT, "tests", "data", "released", "append-log")
        with open(os.path.join(samples, "logs.json"), encoding="utf-8") as file:
            expected = json.load(file)
        for name, facts in expected.items():
            server = self.new_server(appendonly="yes", aof_load_truncated="no")
            shutil.copytree(os.path.join(samples, name), server.folder + "/appendonlydir")
            client = server.start().client()
            info = client.info("replication")
            self.assertEqual({"digest": client.call("DEBUG", "DIGEST"),
                              "id": info["master_replid2"],
                              "offset": info["master_repl_offset"]}, facts)
            self.assertEqual(client.call("FCALL", "seven", 0), 7)


class Damage(aof_files.TestCase):
    def is_cut(self, valid, end):
        self.put_log(valid + end)
        self.server.options["aof-load-truncated"] = "no"
        self.refused("aof-load-truncated yes", "offset %d" % len(valid))
        self.server.options["aof-load-truncated"] = "yes"
        self.loads_to(k="log")
        kept, = self.names("*/*.cut-*")
        self.assertEqual(self.get(kept), end)
        os.remove(kept)
        self.loads_to(k="log")
        self.assertEqual(self.names("*/*.cut-*"), [])

    def test_without_sync_lines_an_end_that_no_whole_record_follows_is_cut(self):
        holds_a_record = b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$999\r\n" + SET + b"and more"
        for end in (SET[:9], bytes(5000), b"junk\r\n", records("MULTI", "DEL k"), holds_a_record):
            self.is_cut(SET, end)

    def test_without_sync_lines_damage_before_the_end_is_refused(self):
        for middle in (b"junk\r\n", bytes(100), b"*2\r\n$3\r\nDEL\r\n$900\r\nk\r\n"):
            self.put_log(SET + middle + SET)
            self.refused("1.incr.aof", "offset %d" % len(SET), "eir-check --fix " + MANIFEST)
        self.put_log(SET[:-1], SET)
        self.refused("not the last file")
        self.put_log(base=bytes(100))
        self.refused("base.rdb")

    def refused_by_both(self, *parts):
        self.refused(*parts)
        done = subprocess.run([eirtest.eir_check(), "--json", self.path(MANIFEST)],
                              capture_output=True, check=False)
        self.assertEqual(json.loads(done.stdout)["verdict"], "broken")

    def test_a_file_that_was_converted_is_refused_with_the_cause_and_not_cut(self):
        conversions = (("line ends", lambda data: data.replace(b"\r\n", b"\n")),
                       ("line ends", lambda data: data.replace(b"\r\n", b"\r")),
                       ("line ends", lambda data: data.replace(b"\n", b"\r\n")),
                       ("gzip", gzip.compress),
                       ("byte-order mark", lambda data: b"\xef\xbb\xbf" + data),
                       ("UTF-16", lambda data: data.decode().encode("utf-16")))
        ours = self.write_log("SET k log")
        for cause, convert in conversions:
            for data in convert(ours), convert(SET), SET + convert(SET):
                self.put(INCREMENT, data)
                self.refused_by_both(cause)
        subprocess.run([eirtest.eir_check(), "--fix", "--yes", self.path(MANIFEST)],
                       capture_output=True, check=False)
        self.assertEqual(self.get(INCREMENT), data)
        self.put(BASE, gzip.compress(self.get(BASE)))
        self.refused_by_both("gzip")

    def test_damage_that_no_torn_write_leaves_is_refused(self):
        ours = self.write_log("SET k log")
        for data in (b"junk", bytes(5000), SET + b"junk" * 2000, ours + SET + b"junk" + SET,
                     ours.replace(b"\r\n", b" \r\n")):
            self.put(INCREMENT, data)
            self.refused_by_both("a bad record at offset")

    def test_behind_the_last_sync_line_everything_is_cut(self):
        valid = self.write_log("SET k log")
        self.is_cut(valid, bytes(4096) + records("DEL k"))
        self.is_cut(valid, b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$99999\r\n" + valid + b"and more")

    def test_a_torn_write_goes_though_its_sync_line_is_whole(self):
        data = self.write_log("SET k log", "SET k 12345678")
        start, end = data.rindex(b"*3"), data.index(b"#S:", data.index(b"12345678")) + 39
        start = data.rindex(b"#S:", 0, start) + 39
        self.is_cut(data[:start], data[start:end].replace(b"3456", bytes(4)))
        self.is_cut(data[:start], data[start:end].replace(b"SET", bytes(3)))

    def test_damage_before_the_last_sync_line_is_refused(self):
        data = self.write_log("SET a first", "SET b last")
        for old, new in ((b"first", b"fixst"), (b"last", b"lost"), (b"$5", b"$555"), (b"*3", b"")):
            self.put(INCREMENT, data.replace(old, new))
            self.refused("1.incr.aof", "at offset", "eir-check --fix")


class Snapshots(aof_files.TestCase):
    def test_switching_on_starts_the_aof_from_the_snapshot(self):
        # Date the snapshot in the future, as if by a wrong clock. The AOF that is started from it
        # must still be loaded in its place.
        self.put("dump.rdb", snapshot(4000000000, k="old"))
        self.write_log("SET new 1")
        self.loads_to(k="old", new="1")
        os.remove(self.path("dump.rdb"))
        self.loads_to(k="old", new="1")

    def test_an_aof_switched_on_in_the_second_of_a_save_is_preferred_to_the_snapshot(self):
        self.server.options["appendonly"] = "no"
        self.server.start().client().pipeline([("SET", "k", "old"), ("SAVE",), ("DEL", "k"),
                                               ("CONFIG", "SET", "appendonly", "yes")])
        wait_rewritten(self.server)
        self.server.stop()
        self.server.options["appendonly"] = "yes"
        self.loads_to()

    def test_a_snapshot_that_continues_the_stream_is_loaded_and_the_aof_is_kept_aside(self):
        # The snapshot has an earlier timestamp than the AOF, as if the clock had been set back. It
        # must still be loaded, because its replication offset is higher.
        self.put("dump.rdb", snapshot(99, offset=1000, k="snapshot"))
        os.utime(self.path("dump.rdb"), (1, 1))
        self.put_log(records("#ID:%s 0 0" % REPLICATION_ID, "#TS:100", "SET k log"))
        self.loads_to(k="snapshot")
        aside, = self.names("appendonlydir.replaced-*")
        self.server.options.update(appenddirname=os.path.basename(aside), dbfilename="none")
        self.loads_to(k="log")

    def test_the_snapshot_of_a_server_that_has_switched_its_aof_off_is_loaded(self):
        self.server.start().client().pipeline([("SET", "k", "log"),
                                               ("CONFIG", "SET", "appendonly", "no"),
                                               ("SET", "k", "snapshot"), ("SAVE",)])
        self.server.kill()
        self.loads_to(k="snapshot")

    def test_a_snapshot_that_is_only_newer_stops_the_start_until_the_operator_chooses(self):
        for keys, source in ({}, "AOF"), ({"other": "1"}, "snapshot"):
            self.write_log("SET k log")
            self.put("dump.rdb", snapshot(4000000000, **keys))
            self.refused("dump.rdb", MANIFEST)
            aof_files.choose(self.server, source)
            self.loads_to(**keys or {"k": "log"})

    def test_beside_records_without_times_the_date_of_their_file_counts(self):
        self.put("dump.rdb", snapshot(100, k="snapshot", deleted="later"))
        self.put_log(SET, base=snapshot(50))
        os.utime(self.path(INCREMENT), (101, 101))
        self.loads_to(k="log")
        self.assertEqual([self.get(name) for name in self.names("dump.rdb*")],
                         [snapshot(100, k="snapshot", deleted="later")])
        self.assertIn("was renamed to dump.rdb.replaced-", self.server.log())

    def put_valkeys(self, log, written, **keys):
        # Remove the whole AOF directory, so that Eir's hidden files go too.
        shutil.rmtree(self.path("appendonlydir"), ignore_errors=True)
        self.put_log(log, base=snapshot(50))
        os.utime(self.path(INCREMENT), (written, written))
        self.put("dump.rdb", snapshot(100, **keys))

    def test_a_newer_snapshot_that_has_all_keys_of_valkeys_aof_is_loaded(self):
        self.put_valkeys(SET, 99, k="log", unlogged="1")
        self.loads_to(k="log", unlogged="1")

    def test_a_snapshot_that_may_be_older_is_not_loaded_whatever_the_date_of_its_file(self):
        for written in 99.999, 100, 100.9:
            self.put_valkeys(SET + records("SET gone 1", "DEL gone"), written, k="log", gone="1")
            self.loads_to(k="log")

    def test_no_snapshot_of_a_shutdown_keeps_valkeys_aof_from_loading(self):
        for log, keys in ((SET, {"k": "log"}), (records("#TS:60") + SET, {"k": "log"}),
                          (SET + records("FLUSHALL"), {})):
            self.put_valkeys(log, 60, k="replays otherwise")
            self.loads_to(**keys)
            kept, = self.names("dump.rdb.replaced-*")
            self.assertEqual(self.get(kept), snapshot(100, k="replays otherwise"))
            os.remove(kept)

    def test_a_snapshot_older_than_the_aof_is_not_loaded(self):
        self.put_log(records("#TS:100") + SET)
        self.put("dump.rdb", snapshot(99, k="snapshot"))
        self.loads_to(k="log")

    def test_an_older_snapshot_is_loaded_if_the_aof_was_never_written(self):
        self.loads_to()
        self.put("dump.rdb", snapshot(99, k="backup"))
        self.loads_to(k="backup")

    def test_doubt_is_no_start_unless_both_hold_the_same(self):
        self.put_log(records("#ID:%s 0 0" % REPLICATION_ID, "#TS:100", "SET k log"))
        self.put("dump.rdb", snapshot(100, k="snapshot"))
        self.refused("To start from the AOF", "To start from the snapshot")
        self.put("dump.rdb", snapshot(100, k="log"))
        self.loads_to(k="log")
        self.assertEqual(self.names("appendonlydir.*"), [])

    def test_its_own_snapshots_never_replace_an_aof(self):
        self.server.options.update(save="3600 1", appendfsync="always")
        for number in range(1, 7):
            self.server.start().call("SAVE")
            self.assertEqual(self.server.call("INCR", "n"), number)
            (self.server.kill if number % 2 else self.server.stop)()
        self.assertNotIn("may be newer", self.server.log())

    def test_with_appendonly_no_an_aof_is_left_alone_with_one_warning(self):
        self.put_log(SET)
        self.server.options["appendonly"] = "no"
        self.loads_to()
        self.assertEqual(self.server.log().count("left alone"), 1)
        self.assertEqual(len(os.listdir(self.path("appendonlydir"))), 2)

    def test_files_that_lost_their_manifest_are_no_start_unless_they_never_had_one(self):
        self.put(INCREMENT, SET)
        self.put("appendonlydir/.appendonly.aof.lock", b"")
        self.refused(INCREMENT, "but not the manifest")
        self.put("appendonlydir/temp-appendonly.aof.manifest", b"")
        self.loads_to()
        self.assertEqual([self.get(name) for name in self.names("appendonlydir.*/*")], [SET])


class Unlisted(aof_files.TestCase):
    def test_a_manifest_that_lost_a_line_is_no_start(self):
        for count, lost in (1, 0), (1, 1), (3, 2), (3, 3):
            self.put_log(*[SET] * count, base=snapshot(1, old="1"))
            lines = self.get(MANIFEST).splitlines(keepends=True)
            name = lines.pop(lost).split()[1].decode()
            self.put(MANIFEST, b"".join(lines))
            self.refused(name + " holds data", "does not list it")
            done = subprocess.run([eirtest.eir_check(), self.path(MANIFEST)], capture_output=True,
                                  check=False, text=True)
            self.assertEqual((done.returncode, name in done.stdout), (1, True))
        aof_files.choose(self.server, "listed files")
        self.loads_to(old="1", k="log")

    def test_what_a_crash_in_a_rewrite_leaves_starts_and_is_not_overwritten(self):
        head = records("#ID:%s 0 0" % REPLICATION_ID)
        for base in snapshot(1), None:
            new_base = "%d.base.rdb" % (2 if base else 1)
            for left in {"2.incr.aof": head}, {new_base: snapshot(2), "2.incr.aof": head + SET}:
                shutil.rmtree(self.path("appendonlydir"), ignore_errors=True)
                self.put_log(SET, base=base)
                for name, data in left.items():
                    self.put("appendonlydir/appendonly.aof." + name, data)
                aof_files.rewrite(self.server.start())
                self.server.stop()
                self.loads_to(k="log")
                self.assertEqual([self.get(name) for name in self.names("*/*.unlisted-1")],
                                 [data for data in left.values() if data != head])

    def test_switching_on_at_run_time_overwrites_nothing(self):
        self.put_log(base=snapshot(1))
        self.put(INCREMENT, SET)
        self.server.options["appendonly"] = "no"
        self.server.start().call("CONFIG", "SET", "appendonly", "yes")
        wait_rewritten(self.server)
        self.assertEqual(self.get(INCREMENT + ".unlisted-1"), SET)


class Lock(aof_files.TestCase):
    def test_a_second_process_waits_and_then_names_the_holder(self):
        self.server.start().call("SET", "k", "v")
        self.put("appendonlydir/temp-appendonly.aof.base", b"half")
        beside = {"folder": self.server.folder, "appendonly": "yes"}
        self.start_server(appendfilename="other.aof", **beside)
        self.start_server(folder=self.server.folder)
        second = self.new_server(**beside)
        self.assertIn("locked by process %d" % self.server.process.pid,
                      self.refuse_to_start(second))
        self.assertEqual(len(self.names("*/temp-*")), 1)
        second.start(wait=False)
        wait_until(lambda: second.log().count("waiting up to") == 2)
        self.server.stop()
        second.wait_ready()
        self.assertEqual(second.call("GET", "k"), b"v")
        self.assertEqual(self.names("*/temp-*"), [])


class Replication(aof_files.TestCase):
    def setUp(self):
        super().setUp()
        self.server.options.update({"repl-diskless-sync-delay": 0, "appendfsync": "always",
                                    "repl-ping-replica-period": 3600})
        self.client = self.server.start().client()
        self.replica = self.start_server(appendonly="yes",
                                         replicaof=("127.0.0.1", self.server.port))
        self.client.pipeline([("SELECT", 3), ("INCR", "n")])
        self.agree(full=1)
        wait_rewritten(self.replica)

    def agree(self, full):
        wait_until(lambda: self.replica.client().info("replication")["master_link_status"] == "up")
        wait_until(lambda: self.replica.call("DEBUG", "DIGEST")
                   == self.server.call("DEBUG", "DIGEST"))
        self.assertEqual(int(self.server.client().info("stats")["sync_full"]), full)

    def test_a_replica_continues_in_the_database_of_the_stream(self):
        for end in (self.replica.kill, self.replica.stop, self.replica.kill):
            self.client.pipeline([("INCR", "n"), ("PUBLISH", "c", "m"), ("WAIT", 1, 0)] * 20)
            end()
            self.client.call("INCR", "n")
            self.replica.start()
            self.agree(full=1)
            aof_files.rewrite(self.replica)

    def test_a_primary_begins_a_new_id_where_its_aof_ends(self):
        before = self.client.info("replication")
        self.server.kill()
        after = self.server.start().client().info("replication")
        self.assertNotEqual(after["master_replid"], before["master_replid"])
        self.assertEqual(after["master_replid2"], before["master_replid"])
        self.assertEqual(int(after["second_repl_offset"]), int(before["master_repl_offset"]) + 1)
        self.server.call("INCR", "n")
        self.agree(full=0)

    def test_a_replica_that_has_a_lost_tail_does_not_continue(self):
        earlier = self.get(INCREMENT)
        self.server.call("SET", "lost", 1)
        self.agree(full=1)
        self.replica.stop()
        self.server.kill()
        self.put(INCREMENT, earlier)
        self.server.start().call("SET", "else", 1)
        self.replica.start()
        self.agree(full=1)


if __name__ == "__main__":
    eirtest.main()
