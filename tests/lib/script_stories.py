"""Test cases of scripts and functions that run with both Eir and Valkey."""
from typing import Any

import eirtest
from eirtest import wait_until

READ = "return redis.call('get', 'k')"
WRITE = "return redis.call('set', 'k', 'v')"


def library(name: str, body: str = "return 1", function: str = "", flags: str = "") -> str:
    return ("#!lua name=%s\nserver.register_function{function_name='%s', flags={%s}, "
            "callback=function(KEYS, ARGV) %s end}" % (name, function or name, flags, body))


def library_names(server: Any) -> list[bytes]:
    return sorted(row[1] for row in server.call("FUNCTION", "LIST"))


def outcome(reply: Any) -> str:
    """Returns "runs" if the script succeeded, and otherwise the error code. A star follows the code
    if the error came from a call inside the script."""
    if not isinstance(reply, eirtest.ReplyError):
        return "runs"
    return reply.code + ("*" if " script: on " in str(reply) else "")


class Stories(eirtest.TestCase):
    program: str | None = None

    def start(self, **options: Any) -> Any:
        return self.start_server(program=self.program, **options)

    def test_the_state_of_the_server_meets_the_flags(self) -> None:
        scripts = [READ, WRITE, "#!lua\n" + READ, "#!lua flags=allow-oom\n" + WRITE,
                   "#!lua flags=no-writes\n" + READ, "#!lua flags=no-writes,allow-stale\n" + READ,
                   "redis.call('del', 'x') " + WRITE]
        nobody = ("127.0.0.1", eirtest.free_port())
        states: list[tuple[dict[str, Any], str]] = [
            ({"maxmemory": 1}, "runs OOM* OOM runs runs runs runs"),
            ({"min_replicas_to_write": 1},
             "runs NOREPLICAS* NOREPLICAS NOREPLICAS runs runs NOREPLICAS*"),
            ({"replicaof": nobody}, "runs READONLY* READONLY READONLY runs runs READONLY*"),
            ({"replicaof": nobody, "replica_serve_stale_data": "no"},
             "MASTERDOWN MASTERDOWN READONLY READONLY MASTERDOWN ERR* MASTERDOWN")]
        for options, expected in states:
            client = self.start(**options).client()
            digests = [client.call("SCRIPT", "LOAD", script) for script in scripts]
            for command, names in ("EVAL", scripts), ("EVALSHA", digests):
                found = [outcome(client.ask(command, name, 0)) for name in names]
                self.assertEqual(" ".join(found), expected, options)

    def test_only_scripts_that_cannot_write_run_in_a_pause(self) -> None:
        server = self.start()
        client, waiting = server.client(), server.client()
        client.call("FUNCTION", "LOAD", library("f", flags="'no-writes'"))
        client.call("CLIENT", "PAUSE", 600000, "WRITE")
        waiting.send("EVAL", "return 2", 0)
        wait_until(lambda: client.info("clients")["blocked_clients"] == "1")
        self.assertEqual(client.call("EVAL_RO", "return 1", 0), 1)
        self.assertEqual(client.pipeline([["MULTI"], ["FCALL", "f", 0], ["EXEC"]])[2], [1])
        client.call("CLIENT", "UNPAUSE")
        self.assertEqual(waiting.read(), 2)

    def test_time_stands_still(self) -> None:
        before, after, value, left = self.start().call("EVAL", """
            redis.call('set', 'k', 'v', 'px', 2)
            local before, start = redis.call('time'), os.clock()
            while os.clock() - start < 0.02 do end
            return {before, redis.call('time'), redis.call('get', 'k'), redis.call('pttl', 'k')}
            """, 0)
        self.assertEqual((after, value, left), (before, b"v", 2))

    def test_others_see_a_script_as_one_command(self) -> None:
        server = self.start()
        client, blocked, watcher = server.client(), server.client(), server.client()
        blocked.send("BLPOP", "l", 0)
        wait_until(lambda: client.info("clients")["blocked_clients"] == "1")
        watcher.call("WATCH", "l")
        script = "redis.call('rpush', 'l', 'a', 'b') return redis.call('lpop', 'l')"
        self.assertEqual(client.call("EVAL", script, 0), b"a")
        self.assertEqual(blocked.read(), [b"l", b"b"])
        self.assertIsNone(watcher.pipeline([["MULTI"], ["EXEC"]])[1])

    def test_a_client_that_caches_hears_of_what_its_script_read(self) -> None:
        server = self.start()
        client = server.client(protocol=3)
        client.call("CLIENT", "TRACKING", "ON")
        client.call("EVAL", READ, 0)
        server.call("EVAL", WRITE, 0)
        self.assertEqual(client.read_push(), [b"invalidate", [b"k"]])

    def test_calls_are_shown_logged_and_counted(self) -> None:
        server = self.start(slowlog_log_slower_than=0)
        client, monitor = server.client(), server.client()
        client.call("CLIENT", "SETNAME", "me")
        monitor.call("MONITOR")
        client.ask("EVAL", "redis.call('set', 'k', 1) redis.pcall('get') redis.call('lpop','k')", 0)
        self.assertIn('"EVAL"', monitor.read())
        self.assertIn('[0 lua] "set" "k" "1"', monitor.read())
        self.assertEqual([(row[3][0], row[5]) for row in client.call("SLOWLOG", "GET", 3)],
                         [(b"EVAL", b"me"), (b"lpop", b"me"), (b"set", b"me")])
        info = client.info("everything")
        self.assertEqual((info["errorstat_ERR"], info["errorstat_WRONGTYPE"]), ("count=1",) * 2)
        self.assertIn("rejected_calls=1,failed_calls=0", info["cmdstat_get"])
        self.assertIn("rejected_calls=0,failed_calls=1", info["cmdstat_eval"])

    def test_the_time_of_a_script_is_not_that_of_its_next_call(self) -> None:
        client = self.start().client()
        client.call("EVAL", "local t = os.clock() while os.clock() - t < 0.1 do end " + READ, 0)
        spent = {name: int(row.split(",")[1][5:])
                 for name, row in client.info("commandstats").items()}
        self.assertLess(spent["cmdstat_get"] * 2, spent["cmdstat_eval"])

    def test_loaded_scripts_stay_and_evaluated_ones_go(self) -> None:
        client = self.start().client()
        client.call("EVAL", READ, 0)
        digest = client.call("SCRIPT", "LOAD", READ)
        client.pipeline([("EVAL", "return %d" % number, 0) for number in range(510)])
        info = client.info()
        self.assertEqual((info["number_of_cached_scripts"], info["evicted_scripts"]), ("501", "10"))
        self.assertEqual(client.call("SCRIPT", "SHOW", digest.upper()), READ.encode())
        client.call("SCRIPT", "FLUSH")
        self.assertEqual(client.call("SCRIPT", "EXISTS", digest), [0])

    def test_a_restore_is_all_or_nothing(self) -> None:
        server = self.start()
        client = server.client()
        for name in "ab":
            client.call("FUNCTION", "LOAD", library(name))
        dump = client.call("FUNCTION", "DUMP")
        client.call("FUNCTION", "DELETE", "a")
        self.assertEqual(str(client.ask("FUNCTION", "RESTORE", dump)),
                         "ERR Library b already exists")
        client.call("FUNCTION", "LOAD", "REPLACE", library("b", function="other"))
        client.call("FUNCTION", "LOAD", library("c", "return 3", function="b"))
        self.assertEqual(str(client.ask("FUNCTION", "RESTORE", dump, "REPLACE")),
                         "ERR Function b already exists")
        self.assertEqual((library_names(server), client.call("FCALL", "b", 0)), ([b"b", b"c"], 3))
        client.call("FUNCTION", "RESTORE", dump, "FLUSH")
        client.call("FUNCTION", "RESTORE", dump, "REPLACE")
        self.assertEqual((library_names(server), client.call("FCALL", "b", 0)), ([b"a", b"b"], 1))

    def test_functions_outlive_flushall_and_a_restart(self) -> None:
        server = self.start(save="3600 1")
        server.call("FUNCTION", "LOAD", library("f"))
        self.assertEqual(server.client().info()["rdb_changes_since_last_save"], "1")
        server.call("FLUSHALL")
        server.call("DEBUG", "RELOAD")
        self.assertEqual(server.restart().call("FCALL", "f", 0), 1)

    def test_functions_are_in_the_aof_and_in_its_base(self) -> None:
        for preamble in "yes", "no":
            server = self.start(appendonly="yes", aof_use_rdb_preamble=preamble)
            server.call("FUNCTION", "LOAD", library("base"))
            wait_until(lambda: server.call("BGREWRITEAOF"))
            wait_until(lambda: server.client().info()["aof_rewrite_in_progress"] == "0")
            server.call("FUNCTION", "LOAD", library("later"))
            self.assertEqual(library_names(server.restart()), [b"base", b"later"])

    def test_a_declared_key_may_go_and_come_within_a_pipeline(self) -> None:
        script = """redis.call('incr', KEYS[1]) redis.call(unpack(ARGV))
                    return redis.call('incr', KEYS[1])"""
        changes: list[list[Any]] = [["del", "k"], ["flushall"], ["rename", "k", "x"],
                                    ["swapdb", 0, 1], ["select", 2], ["mset", "k", 0, *range(2000)]]
        client = self.start().client()
        for change in changes:
            replies = client.pipeline([("GET", "k"), ("EVAL", script, 1, "k", *change)])
            self.assertEqual(replies[1], 1, change)

    def test_keys_decide_where_a_script_runs(self) -> None:
        cluster = self.start_cluster(shards=2, replicas=1, form="commands",
                                     programs=[self.program], repl_diskless_sync_delay=0)
        first, second, replica = (node.client() for node in cluster.nodes[:3])
        here, near, far = (eirtest.key_in_slot(slot) for slot in (1, 2, 16000))
        touch = "for _, key in ipairs(ARGV) do redis.call('get', key) end"
        reads = "#!lua flags=no-writes\n"

        def check(client: Any, line: str, keys: list[str], others: list[str], text: str) -> None:
            self.assertIn(text, str(client.ask("EVAL", line + touch, len(keys), *keys, *others)))
        check(first, "", [far], [], "MOVED")
        check(first, "", [here, near], [], "CROSSSLOT")
        check(first, "", [], [here, near], "None")
        check(first, "", [here], [far], "non local key")
        check(first, "#!lua\n", [here], [near], "do not hash to the same slot")
        check(first, "#!lua flags=allow-cross-slot-keys\n", [here], [near], "None")
        check(replica, reads, [here], [here], "MOVED")
        replica.call("READONLY")
        check(replica, reads, [here], [here], "None")
        check(replica, "", [here], [here], "None")
        check(replica, "#!lua\n", [here], [here], "MOVED")
        second.call("CLUSTER", "SETSLOT", 1, "IMPORTING", first.call("CLUSTER", "MYID"))
        first.call("CLUSTER", "SETSLOT", 1, "MIGRATING", second.call("CLUSTER", "MYID"))
        check(first, "", [here], [here], "ASK")
        check(first, "", [], [here], "non local key")
        second.call("ASKING")
        check(second, "", [here], [here, here], "None")
        check(second, "", [], [here], "non local key")

    def test_a_cluster_that_is_down_serves_no_undeclared_key(self) -> None:
        client = self.start(cluster_enabled="yes").client()
        client.call("CLUSTER", "ADDSLOTS", eirtest.key_slot("k"))
        for script in READ, WRITE:
            self.assertRegex(str(client.ask("EVAL", script, 0)), "cluster is down")
