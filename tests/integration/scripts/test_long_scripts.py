"""A long script on one server, or a primary and its replica: which clients are served meanwhile,
how it ends, and that the replication stream and the files hold all of its writes or none."""
import glob
import hashlib
import signal
import time

import eirtest
from eirtest import encode, wait_replicated, wait_until
from long_scripts import (BOTH, GATE, KEYS, LOOP, NONE, TWO_WRITES, begin, between_writes, error_of,
                          info, release, wait_running, waiting, written)
from web import pages

BUSY = "BUSY Valkey is busy running a script. You can only call %s KILL or SHUTDOWN NOSAVE."
KILLED = "ERR Script killed by user with SCRIPT KILL."
DIGEST = hashlib.sha1(TWO_WRITES.encode()).hexdigest()


def begin_behind(server, *words):
    """Sends a request and a long script together. So the script begins in the same turn, before the
    work that the request would start at the end of that turn."""
    caller = server.client()
    caller.send_bytes(encode(*words) + encode("EVAL", TWO_WRITES, 2, *KEYS))
    wait_running(server, 1)
    return caller


class Case(pages.PagesCase):
    def new_server(self, **options):
        """Turns BUSY errors off unless a test asks for them, so that no outcome depends on the
        machine's speed."""
        return super().new_server(**{"busy_reply_threshold": 0, "repl_diskless_sync_delay": 0,
                                     **options})

    def start_pair(self, **options):
        primary = self.start_server(**options)
        replica = self.start_server(replicaof=("127.0.0.1", primary.port), **options)
        wait_until(lambda: info(replica, "replication")["master_link_status"] == "up")
        primary.call("SET", "before", "kept")
        wait_replicated(primary)
        return primary, replica


class Meanwhile(Case):
    def test_readers_and_blocked_clients_see_the_whole_script(self):
        server = self.start_server()
        popper = waiting(server, "BLPOP", "list", 0)
        script = f"redis.call('lpush', 'list', 'early') {GATE} redis.call('lpush', 'list', 'late')"
        caller = begin(server, "EVAL", script, 0, writes=1)
        reader = waiting(server, "LRANGE", "list", 0, -1)
        release(server)
        self.assertEqual([caller.read(), popper.read(), reader.read()],
                         [None, [b"list", b"late"], [b"early"]])

    def test_after_the_threshold_others_hear_busy(self):
        server = self.start_server(busy_reply_threshold=50)
        other = server.client()
        other.pipeline([("MULTI",), ("GET", "k")])
        caller = begin(server, "EVAL", LOOP, 0)
        self.assertEqual(error_of(other.ask("EXEC")),
                         "EXECABORT Transaction discarded because of: " + BUSY % "SCRIPT")
        for words in ("PING", "GET k", "SET k v", "EVAL return 0", "BGSAVE", "REPLICAOF no one",
                      "SHUTDOWN", "FUNCTION STATS", "FUNCTION KILL", "SCRIPT FLUSH"):
            self.assertEqual(error_of(other.ask(*words.split())), BUSY % "SCRIPT", words)
        self.assertIn("wrong number", error_of(other.ask("GET")))
        self.assertIn("cmd=eval", other.text("CLIENT", "LIST"))
        self.assertEqual(other.pipeline([("SCRIPT", "KILL"), ("PING",)]), ["OK", "PONG"])
        self.assertEqual(error_of(caller.read()), KILLED + " script: on @user_script:1.")
        self.assertEqual(server.log().count("Slow script detected"), 1)

    def test_time_stands_still_until_the_threshold_and_keys_never_expire(self):
        script = """
            local function now() local t = redis.call('time') return t[1] * 1e6 + t[2] end
            redis.call('set', 'k', 1, 'px', 1)
            local start, later = now(), nil
            repeat later = now() until later ~= start
            return {later - start, redis.call('exists', 'k')}"""
        passed_us, exists = self.start_server(busy_reply_threshold=50).call("EVAL", script, 0)
        self.assertGreaterEqual(passed_us, 50_000)
        self.assertEqual(exists, 1)

    def test_pipelines_and_transactions_keep_their_order_and_their_bytes(self):
        server = self.start_server()
        caller = server.client()
        caller.send_bytes(b"".join(encode(*words) for words in [
            ("INCR", "n"), ("MULTI",), ("INCR", "n"), ("EVAL", GATE + "return ARGV", 0, "mine"),
            ("INCR", "n"), ("EXEC",), ("ECHO", "behind")]) + b"*x\r\n")
        wait_running(server, 1)
        others = [waiting(server, "ECHO", "x" * 50000) for _ in range(5)]
        release(server)
        self.assertEqual([caller.read() for _ in range(7)],
                         [1, "OK", "QUEUED", "QUEUED", "QUEUED", [2, [b"mine"], 3], b"behind"])
        self.assertIn("Protocol error", error_of(caller.read()))
        self.assertEqual({other.read() for other in others}, {b"x" * 50000})

    def test_a_reply_that_is_on_its_way_arrives_whole(self):
        server = self.start_server()
        caller = server.client()
        caller.call("SETRANGE", "large", 20_000_000, "x")
        caller.send("GET", "large")
        wait_until(lambda: "cmdstat_get" in info(server, "commandstats"))
        caller.send("EVAL", LOOP, 0)
        wait_running(server)
        server.call("SCRIPT", "KILL")
        self.assertTrue(caller.read() == bytes(20_000_000) + b"x")
        self.assertIn(KILLED, error_of(caller.read()))

    def test_time_stands_still_and_nothing_expires(self):
        server = self.start_server()
        script = "redis.call('set', 'k', 'v', 'px', 5) %s return redis.call('pttl', 'k')" % GATE
        caller = begin(server, "EVAL", script, 0, writes=1)
        wait_until(lambda: int(info(server)["eir_script_age_ms"]) > 150)
        release(server)
        self.assertEqual(caller.read(), 5)
        self.assertIsNone(caller.call("GET", "k"))

    def test_a_pipeline_of_short_scripts_lets_another_client_in(self):
        server = self.start_server()
        script = "for i = 1, 100000 do end return redis.call('incr', 'n')"
        greedy = begin(server, "EVAL", GATE, 0)
        greedy.send_bytes(encode("EVAL", script, 0) * 60)
        modest = waiting(server, "EVAL", script, 0)
        release(server)
        self.assertEqual(modest.read(), 1)
        self.assertEqual([greedy.read() for _ in range(61)], [None, *range(2, 62)])

    def test_info_and_metrics_show_it(self):
        server = self.start_with_pages()
        caller = between_writes(server)
        stats, page = info(server), pages.ask(server.pages, "/metrics")[1]
        self.assertEqual((stats["eir_script_name"], stats["eir_script_writes"]), (DIGEST, "1"))
        self.assertIn('eir_script_info{kind="script",name="%s",client="%s"} 1\n'
                      % (DIGEST, stats["eir_script_client_addr"]), page)
        self.assertIn("eir_script_writes 1\n", page)
        release(server)
        caller.read()
        self.assertEqual(caller.call("CLIENT", "ID"), int(stats["eir_script_client_id"]))
        self.assertEqual(info(server)["eir_script_running"], "0")


class Ending(Case):
    def test_it_is_killed_wherever_it_stands(self):
        server = self.start_server()
        for script in ("while true do pcall(spin) end", "return pcall(spin)", "xpcall(spin, spin)",
                       "xpcall(error, spin)", "table.sort({1, 2, 3}, spin)",
                       "string.gsub('a', '.', spin)", "for _ in spin do end",
                       "return setmetatable({}, {__index = spin}).x",
                       "while true do coroutine.resume(coroutine.create(spin)) end",
                       "xpcall(coroutine.wrap(spin), spin)",
                       "string.find(('a'):rep(4000), 'a*a*a*a*a*b')",
                       "local s = ('a'):rep(2e7) while true do s:upper() end",
                       "while true do redis.pcall('get', 'k') end",
                       "pcall(spin) redis.call('set', 'k', 'late')"):
            with self.subTest(script):
                caller = begin(server, "EVAL", f"local function spin() {LOOP} end {script}", 0)
                self.assertEqual(server.call("SCRIPT", "KILL"), "OK")
                self.assertIn(KILLED, error_of(caller.read()))
                self.assertEqual(caller.call("EVAL", "return redis.call('dbsize')", 0), 0)

    def test_a_function_is_shown_and_killed_by_its_own_commands(self):
        server = self.start_server(busy_reply_threshold=10)
        server.call("FUNCTION", "LOAD",
                    "#!lua name=l\nredis.register_function('f', function() %s end)" % LOOP)
        caller = begin(server, "FCALL", "f", 0, "word")
        self.assertEqual(error_of(server.client().ask("SCRIPT", "KILL")), BUSY % "FUNCTION")
        self.assertEqual(server.call("FUNCTION", "STATS")[1][:4],
                         [b"name", b"f", b"command", [b"FCALL", b"f", b"0", b"word"]])
        self.assertEqual(server.call("FUNCTION", "KILL"), "OK")
        self.assertEqual(error_of(caller.read()), "ERR Script killed by user with FUNCTION KILL. "
                                                  "script: on @user_function:2.")

    def test_the_read_timeout_spares_a_script_that_wrote(self):
        server = self.start_server(script_read_timeout=200)
        self.assertIn("script-read-timeout", error_of(server.client().ask("EVAL", LOOP, 0)))
        caller = between_writes(server)
        wait_until(lambda: int(info(server)["eir_script_age_ms"]) > 250)
        release(server)
        self.assertEqual(caller.read(), "OK")

    def test_without_its_client_it_ends_only_if_it_is_declared_read_only(self):
        server = self.start_server()
        for words in (("EVAL_RO", LOOP, 0), ("EVAL", "#!lua flags=no-writes\n" + LOOP, 0)):
            begin(server, *words).close()
            self.assertEqual(server.call("DBSIZE"), 0)
        for script in (("EVAL", GATE, 0), ("EVAL_RO", GATE, 0)):
            server.call("CONFIG", "RESETSTAT")
            caller = server.client()
            caller.pipeline([("MULTI",), script, ("INCR", "n")])
            caller.send("EXEC")
            wait_running(server)
            caller.close()
            age_ms = int(info(server)["eir_script_age_ms"])
            wait_until(lambda: int(info(server)["eir_script_age_ms"]) > age_ms + 600)
            release(server)
        self.assertEqual(server.call("GET", "n"), b"2")
        server.call("CONFIG", "RESETSTAT")
        caller = between_writes(server)
        server.call("CLIENT", "KILL", "ID", info(server)["eir_script_client_id"])
        self.assertEqual(caller.read_until_closed(), b"")
        release(server)
        self.assertEqual(written(server), BOTH)
        self.assertEqual(server.stop(), 0)

    def test_what_it_gives_back_at_its_end_does_not_count_against_maxmemory(self):
        primary, replica = self.start_pair(maxmemory="10mb")
        for work in ("local t = {} for i = 1, 2e5 do t[i] = {i, ('x'):rep(105) .. i} end",
                     "local s = ('x'):rep(3e7)",
                     "local s = ('x'):rep(1e4) for i = 1, 3e3 do redis.call('set', 'same', s) end"):
            script = f"redis.call('incr', 'first') {work} return redis.call('incr', 'second')"
            self.assertEqual(primary.call("EVAL", script, 0), int(primary.call("GET", "first")))
        wait_until(lambda: replica.call("GET", "second") == b"3")

    def test_allow_oom_is_not_ended_for_its_data(self):
        script = "#!lua flags=allow-oom\nfor i = 1, 2e3 do redis.call('set', i, ARGV[1]) end"
        server = self.start_server(maxmemory="10mb")
        server.call("EVAL", script, 0, "x" * 10000)
        self.assertEqual(server.call("DBSIZE"), 2000)

    def test_a_tenth_over_maxmemory_ends_it_and_the_writes_stay(self):
        primary, replica = self.start_pair(maxmemory="20mb")
        script = "for i = 1, 1e4 do redis.pcall('set', i, ARGV[1]) end"
        self.assertIn("by a tenth", error_of(primary.client().ask("EVAL", script, 0, "x" * 10000)))
        self.assertIn(primary.call("DBSIZE"), range(300, 2400))
        wait_replicated(primary)
        self.assertEqual(replica.call("DEBUG", "DIGEST"), primary.call("DEBUG", "DIGEST"))

    def test_force_without_a_replica_keeps_the_writes(self):
        server = self.start_server()
        caller = between_writes(server)
        self.assertEqual(server.client().ask("SCRIPT", "KILL").code, "UNKILLABLE")
        story = "kept .*: 1 write of script %s, client id=%s " % (
            DIGEST, info(server)["eir_script_client_id"])
        self.assertRegex(server.call("SCRIPT", "KILL", "FORCE"), story)
        self.assertRegex(server.log(), story)
        self.assertIn("KILL FORCE", error_of(caller.read()))
        self.assertEqual(written(server), [b"one", None])

    def test_force_needs_the_right_to_shut_down(self):
        server = self.start_server()
        server.call("ACL", "SETUSER", "app", "on", ">word", "+@all", "-shutdown")
        with between_writes(server), server.client(user="app", password="word") as other:
            self.assertEqual(other.ask("SCRIPT", "KILL", "FORCE").code, "NOPERM")
            self.assertEqual(info(server)["eir_script_running"], "1")

    def test_force_with_a_replica_undoes_the_whole_transaction(self):
        primary, replica = self.start_pair()
        caller = primary.client()
        caller.pipeline([("MULTI",), ("DEL", "before"), ("EVAL", TWO_WRITES, 2, *KEYS)])
        caller.send("EXEC")
        wait_running(primary, 2)
        self.assertRegex(primary.call("SCRIPT", "KILL", "FORCE"), "OK undone.*: 2 writes of")
        self.assertIn("KILL FORCE", error_of(caller.read()))
        self.assertEqual((written(primary), written(replica)), (NONE, NONE))
        self.assertEqual(primary.call("GET", "before"), b"kept")
        self.assertEqual((info(replica)["sync_full"], info(replica)["sync_partial_ok"]), ("1", "0"))

    def test_force_with_a_replica_that_hangs_keeps_the_writes(self):
        primary, replica = self.start_pair()
        replica.signal(signal.SIGSTOP)
        primary.call("SET", "unseen", "v")
        with between_writes(primary):
            self.assertIn("OK kept", primary.call("SCRIPT", "KILL", "FORCE"))
        replica.signal(signal.SIGCONT)
        wait_until(lambda: written(replica) == [b"one", None])

    def test_force_with_a_replica_that_refuses_keeps_the_writes(self):
        primary, replica = self.start_pair()
        reader = replica.client()
        reader.call("CONFIG", "SET", "requirepass", "unknown to the primary")
        with between_writes(primary):
            self.assertIn("OK kept", primary.call("SCRIPT", "KILL", "FORCE"))
        self.assertEqual(written(primary), [b"one", None])
        wait_until(lambda: reader.call("MGET", *KEYS) == [b"one", None])


class BetweenTwoWrites(Case):
    def test_older_records_flow_and_the_script_follows_whole(self):
        primary, replica = self.start_pair()
        with begin_behind(primary, "SET", "older", "v"):
            wait_until(lambda: replica.call("GET", "older"))
            wait_replicated(primary)
            self.assertEqual(written(replica), NONE)
            release(primary)
            wait_until(lambda: written(replica) == BOTH)

    def test_bgsave(self):
        server = self.start_server()
        with server.client() as caller:
            # Only in a transaction does a script begin between BGSAVE and its snapshot.
            caller.pipeline([("MULTI",), ("BGSAVE",), ("EVAL", TWO_WRITES, 2, *KEYS)])
            caller.send("EXEC")
            wait_running(server, 1)
            release(server)
            wait_until(lambda: info(server, "persistence")["rdb_saves"] == "1")
        server.kill()
        self.assertEqual(written(server.start()), BOTH)

    def test_a_full_sync(self):
        primary = self.start_server(repl_diskless_sync_delay=1000)
        primary.call("SET", "before", "kept")
        replica = self.start_server(replicaof=("127.0.0.1", primary.port))
        wait_until(lambda: info(primary)["sync_full"] == "1")
        with begin_behind(primary, "CONFIG", "SET", "repl-diskless-sync-delay", 0):
            wait_until(lambda: int(info(primary)["eir_script_age_ms"]) > 300)
            self.assertEqual(written(replica), NONE)
            release(primary)
            wait_until(lambda: written(replica) == BOTH)

    def test_a_reader_on_a_replica_sees_neither_stream_nor_sync(self):
        primary, replica = self.start_pair()
        caller = begin(replica, "EVAL", GATE + "return redis.call('get', 'before')", 0)
        # Force a full sync. The replication id is changed twice, because the primary also remembers
        # its previous id.
        primary.client().pipeline([("DEBUG", "CHANGE-REPL-ID")] * 2)
        primary.call("CLIENT", "KILL", "TYPE", "replica")
        primary.call("SET", "before", "new")
        wait_until(lambda: "state=online" in info(primary, "replication").get("slave0", ""))
        self.assertEqual(info(primary)["sync_full"], "2")
        primary.call("APPEND", "before", "er")
        release(replica)
        self.assertEqual(caller.read(), b"kept")
        wait_until(lambda: replica.call("GET", "before") == b"newer")

    def test_kill_9(self):
        primary, replica = self.start_pair(save=(1, 1))
        with between_writes(primary):
            wait_until(lambda: int(info(primary)["eir_script_age_ms"]) > 1200)
            primary.kill()
        self.assertEqual((written(replica), written(primary.start())), (NONE, NONE))

    def test_sigterm_waits_where_the_last_save_is_the_only_copy(self):
        server = self.start_server(save=(3600, 1), shutdown_timeout=0)
        with between_writes(server):
            server.signal(signal.SIGTERM)
            wait_until(lambda: "The shutdown waits for a script" in server.log())
            release(server)
            self.assertEqual(server.process.wait(60), 0)
        self.assertEqual(written(server.start()), BOTH)

    def test_sigterm_ends_a_reader_and_saves(self):
        server = self.start_server(save=(3600, 1), shutdown_timeout=0)
        server.call("SET", "before", "kept")
        with begin(server, "EVAL", LOOP, 0):
            self.assertEqual(server.stop(), 0)
        self.assertEqual(server.start().call("GET", "before"), b"kept")

    def test_a_shutdown_that_does_not_wait_leaves_nothing_of_it(self):
        for words in (["NOSAVE"], ["NOW", "FORCE"]):
            primary, replica = self.start_pair(save=(3600, 1))
            with between_writes(primary), primary.client() as operator:
                operator.send("SHUTDOWN", *words)
                self.assertEqual(primary.process.wait(60), 0)
            self.assertEqual((written(replica), written(primary.start())), (NONE, NONE))


class WithALog(Case):
    def new_server(self, **options):
        return super().new_server(appendonly="yes", appendfsync="always", **options)

    def test_kill_9_and_sigterm_leave_older_writes_and_nothing_of_it(self):
        server = self.start_server(save=(3600, 1), shutdown_timeout=0)
        for end in (server.kill, server.stop):
            server.call("INCR", "before")
            with between_writes(server):
                end()
            self.assertEqual(written(server.start()), NONE)
        self.assertEqual(server.call("GET", "before"), b"2")

    def test_a_rewrite_that_falls_due_holds_both(self):
        server = self.start_server()
        before = info(server, "persistence")["aof_rewrites"]
        caller = begin_behind(server, "CONFIG", "SET", "auto-aof-rewrite-min-size", 1,
                              "auto-aof-rewrite-percentage", 1)
        wait_until(lambda: int(info(server)["eir_script_age_ms"]) > 300)
        self.assertEqual(len(glob.glob(server.folder + "/appendonlydir/*.incr.*")), 1)
        release(server)
        self.assertEqual([caller.read(), caller.read()], ["OK", "OK"])
        wait_until(lambda: info(server, "persistence")["aof_rewrites"] != before)
        server.kill()
        self.assertEqual(written(server.start()), BOTH)

    def test_a_rewrite_that_is_asked_for_holds_none(self):
        server = self.start_server()
        server.call("SET", "before", "kept")
        caller = server.client()
        caller.pipeline([("MULTI",), ("BGREWRITEAOF",), ("EVAL", TWO_WRITES, 2, *KEYS)])
        caller.send("EXEC")
        wait_until(lambda: int(info(server)["eir_script_age_ms"]) > 300)
        server.kill()
        self.assertEqual(server.start().call("KEYS", "*"), [b"before"])

    def test_the_error_of_an_undone_script_waits_for_no_disk(self):
        primary, _ = self.start_pair()
        caller = between_writes(primary)
        self.assertIn("OK undone", primary.call("SCRIPT", "KILL", "FORCE"))
        self.assertIn("KILL FORCE", error_of(caller.read()))
        primary.kill()
        self.assertEqual(written(primary.start()), NONE)

    def test_the_time_of_a_script_is_not_held_against_the_disk(self):
        server = self.start_server()
        caller = between_writes(server)
        server.signal(signal.SIGSTOP)
        time.sleep(10.1)  # stay paused for longer than it takes for a disk to count as stalled
        server.signal(signal.SIGCONT)
        release(server)
        self.assertEqual(caller.read(), "OK")


if __name__ == "__main__":
    eirtest.main()
