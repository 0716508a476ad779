"""eir-cli --cluster local as a test suite uses it: each verb returns when its effect holds, so
nothing here waits for the cluster in any other way."""
import concurrent.futures
import json
import os
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

import cli
import eirtest
from hosts.environments import may_unshare
from resp_client import ClusterClient, key_slot

ONE_SHARD = ("--shards", "1", "--replicas", "2")
KEYS = ["key:%d" % number for number in range(300)]
LIBRARY = "#!lua name=mine\nredis.register_function('f', function() return 1 end)"


def call(node, *words):
    with eirtest.Client(node["port"]) as client:
        return client.call(*words)


def owner(nodes, key):
    ranges = [(node, [int(end) for end in part.split("-")]) for node in nodes
              if node["is_primary"] and not node["is_isolated"] for part in node["slots"].split()]
    return next(node for node, ends in ranges if ends[0] <= key_slot(key) <= ends[-1])


class Local(unittest.TestCase):
    def setUp(self):
        self.place = self.enterContext(tempfile.TemporaryDirectory(prefix="eirtest-local-"))

    def local(self, *words, directory="cluster", fails=False, given=""):
        command = [os.path.abspath(eirtest.eir_cli()), "--cluster", "local", "--json", "--dir",
                   directory, *map(str, words)]
        done = cli.run(*command, cwd=self.place, data=given, text=True, seconds=200,
                       status=int(fails))
        said, self.warnings = json.loads(done.out), done.err
        if words[0] != "status":
            self.assertEqual(said["ok"], not fails)
        return said["error"] if fails else said

    def up(self, *words, directory="cluster", port=None):
        self.addCleanup(self.local, "down", directory=directory)
        # By default the ports come from the harness, which reserves them so that no parallel test
        # takes them.
        port = eirtest.free_ports(8) if port is None else port
        return self.local("up", "--port", port, "--server", os.path.abspath(eirtest.eir_server()),
                          *words, directory=directory)["nodes"]

    def fill(self, nodes):
        with ClusterClient([nodes[0]["port"]]) as client:
            for key in KEYS:
                client.call("SET", key, key)

    def count_keys(self, nodes, role="is_primary"):
        return sum(call(node, "DBSIZE") for node in nodes if node[role])


class Verbs(Local):
    def test_fifty_rounds_of_kill_and_start_lose_no_key(self):
        nodes = self.up()
        self.fill(nodes)
        for number in range(50):
            victim = owner(nodes, "a")
            self.assertEqual(self.local("kill", victim["port"])["changed"][0]["id"], victim["id"])
            if number % 2 == 0:
                self.assertNotEqual(owner(self.local("wait")["nodes"], "a")["id"], victim["id"])
            started = self.local("start", "all")
            nodes = started["nodes"]
            self.assertTrue(started["in_sync"])
            self.assertEqual([self.count_keys(nodes), self.count_keys(nodes, "is_replica")],
                             [len(KEYS)] * 2, "round %d" % number)

    def test_start_does_not_wait_for_what_needs_other_nodes(self):
        self.fill(self.up("--option", "appendonly=yes"))
        self.local("stop", "all")
        self.assertIn("every node is down", self.local("wait", "--timeout", "0.1", fails=True))
        results = [self.local("start", number) for number in range(6)]
        self.assertEqual([results[0]["in_sync"], results[-1]["in_sync"]], [False, True])
        self.assertEqual(self.count_keys(self.local("wait")["nodes"]), len(KEYS))

    def test_wait_names_what_is_missing(self):
        self.up("--replicas", "0")
        self.local("kill", 1)
        self.assertIn("no replica has taken over from node 1",
                      self.local("wait", "--timeout", "0.5", fails=True))

    def test_reset_brings_all_nodes_back_empty(self):
        nodes = self.up("--option", "appendonly=yes")
        self.fill(nodes)
        primary = owner(nodes, "a")
        call(primary, "FUNCTION", "LOAD", LIBRARY)
        call(primary, "FT.CREATE", "shop", "SCHEMA", "color", "TAG")
        script = call(primary, "SCRIPT", "LOAD", "return 1")
        self.local("kill", owner(nodes, "b")["port"])
        self.local("pause", "replica:0")
        self.local("isolate", owner(nodes, "c")["port"])
        reset = self.local("reset")["nodes"]
        self.assertEqual([node["id"] for node in reset], [node["id"] for node in nodes])
        self.assertEqual([node["port"] for node in reset], [node["port"] for node in nodes])
        for node in reset:
            self.assertEqual([call(node, "DBSIZE"), call(node, "FUNCTION", "LIST"),
                              call(node, "SCRIPT", "EXISTS", script)], [0, [], [0]])
            self.assertEqual(call(node, "FT._LIST", "LOCAL"), [])
        self.assertEqual(call(owner(reset, "a"), "SET", "a", 1), "OK")

    def test_reset_replaces_the_nodes_if_they_cannot_be_emptied(self):
        self.up(*ONE_SHARD, "--option", "cluster-sync-copies=2")
        nodes = self.local("add", 1)["nodes"]
        for leftover in (("CONFIG", "SET", "requirepass", "other"),
                         ("CLIENT", "PAUSE", 600000, "WRITE")):
            call(owner(nodes, "a"), "SET", "a", 1)
            call(owner(nodes, "a"), *leftover)
            reset = self.local("reset")
            self.assertTrue(reset["replaced"])
            self.assertEqual([node["port"] for node in reset["nodes"]],
                             [node["port"] for node in nodes[:3]])
            nodes = reset["nodes"]
            self.assertEqual(call(owner(nodes, "a"), "INCR", "a"), 1)
        self.assertFalse(self.local("reset")["replaced"])

    def test_reset_leaves_no_file_that_brings_data_back(self):
        for options, commands in (
                ([], ["SAVE"]), (["--option", "save=3600 1"], []),
                ([], ["CONFIG SET rdb-key-save-delay 1000000", "BGSAVE"]),
                (["--option", "dbfilename=other"], ["SAVE"]), (["--option", "appendonly=yes"], []),
                (["--option", "appendonly=yes"], ["CONFIG SET appendonly no"])):
            with self.subTest(options=options, commands=commands):
                self.local("down")
                primary = owner(self.up(*ONE_SHARD, *options), "a")
                call(primary, "SET", "a", 1)
                call(primary, "FUNCTION", "LOAD", LIBRARY)
                for node in self.local("wait")["nodes"]:
                    for command in commands:
                        call(node, *command.split())
                reset = self.local("reset")
                self.assertEqual(reset["replaced"], "CONFIG SET appendonly no" in commands)
                for node in reset["nodes"]:
                    self.assertIn(b"rdb_bgsave_in_progress:0", call(node, "INFO", "persistence"))
                self.local("kill", "all")
                for node in self.local("start", "all")["nodes"]:
                    self.assertEqual([call(node, "DBSIZE"), call(node, "FUNCTION", "LIST")],
                                     [0, []])

    def test_a_node_that_has_left_the_cluster_is_named_and_reset_replaces_it(self):
        nodes = self.up(*ONE_SHARD)
        for kind in "SOFT", "HARD":
            replica = next(node for node in nodes if node["is_replica"])
            call(replica, "CLUSTER", "RESET", kind)
            said = "node %d is not in the cluster" % replica["node"]
            self.assertIn(said, self.local("wait", "--timeout", 1, fails=True))
            reset = self.local("reset")
            self.assertTrue(reset["replaced"])
            nodes = reset["nodes"]

    def test_wait_ignores_a_removed_node_and_reset_replaces_it(self):
        self.up()
        self.local("stop", 0)
        nodes = self.local("start", 0)["nodes"]
        cli.eir("--cluster", "del-node", owner(nodes, "a")["address"], nodes[0]["id"], status=0)
        self.local("wait")
        self.local("status", "--check")
        self.assertTrue(self.local("start", "all")["in_sync"])
        self.local("add", 1)  # a node can still join after the first seed node has left
        self.assertTrue(self.local("wait")["nodes"][-1]["is_replica"])
        self.assertTrue(self.local("reset")["replaced"])

    def test_wait_returns_when_a_spare_has_the_data_of_the_missing_node(self):
        self.fill(self.up())
        for _ in range(2):
            nodes = self.local("add", 1)["nodes"]
            self.local("kill", owner(nodes, "a")["node"])
            nodes = self.local("wait")["nodes"]
            self.assertEqual([nodes[-1]["primary_id"], nodes[-1]["link"]],
                             [owner(nodes, "a")["id"], "connected"])
            self.assertEqual(self.count_keys(nodes, "is_replica"), len(KEYS))

    def test_wait_expects_nothing_of_a_spare_while_the_plan_is_paused(self):
        nodes = self.up(*ONE_SHARD)
        self.local("add", 1)
        self.local("wait")
        call(nodes[0], "CLUSTER", "SCALE", "SHARDS", 1)
        call(nodes[0], "CLUSTER", "PAUSE-PLAN", 600)
        self.local("kill", "primary:0")
        self.assertEqual(self.local("wait")["nodes"][3]["role"], "spare")

    def test_start_waits_for_the_other_replicas_of_the_shard(self):
        nodes = self.up(*ONE_SHARD)
        first, second = [node for node in nodes if node["is_replica"]]
        call(second, "CONFIG", "SET", "primaryauth", "wrong", "primaryuser", "nobody")
        call(second, "CLIENT", "KILL", "TYPE", "primary")
        self.assertIn("node %d is not in sync" % second["node"],
                      self.local("restart", first["node"], "--timeout", 5, fails=True))
        for repeated in ("start", first["node"]), ("start", "all"), ("heal",):
            self.assertIn("node %d is not in sync" % second["node"],
                          self.local(*repeated, "--timeout", 0.5, fails=True))

    def test_wait_names_an_interrupted_restore(self):
        node, = self.up("--shards", "1", "--replicas", "0")
        call(node, "LOADBACKUP", "CLOSE", 1, b"\xff" * 2048)
        self.assertIn("middle of a restore", self.local("wait", "--timeout", 0.5, fails=True))

    def test_all_means_the_nodes_that_run(self):
        self.up(*ONE_SHARD)
        self.local("kill", 1)
        for verb, changed in ("pause", [0, 2]), ("kill", [0, 2]), ("kill", []):
            self.assertEqual([node["node"] for node in self.local(verb, "all")["changed"]], changed)
        self.assertIn("does not run", self.local("kill", 1, fails=True))

    def test_a_start_that_is_killed_leaves_no_node_unrecorded(self):
        node, = self.up("--shards", "1", "--replicas", "0")
        self.local("kill", 0)
        # A file size limit of 0 keeps the tool from saving its state, as if it had been killed
        # before the save.
        done = subprocess.run(
            ["sh", "-c", 'ulimit -f 0; exec "$0" --cluster local start 0 --dir cluster',
             os.path.abspath(eirtest.eir_cli())], cwd=self.place, capture_output=True, check=False)
        self.assertIn(b"cannot write", done.stderr)
        self.assertEqual(self.local("logs", 0, "--lines", 0)["logs"][0]["text"].count("PID:"), 1)
        self.assertRaises(ConnectionRefusedError, call, node, "PING")

    def test_restarts_of_one_shard_take_turns(self):
        nodes = self.up()
        self.fill(nodes)
        primary = owner(nodes, "a")
        shard = [node["node"] for node in nodes
                 if primary["id"] in (node["id"], node["primary_id"])]
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda number: self.local("restart", number), shard * 2))
        self.assertEqual(self.count_keys(self.local("wait")["nodes"]), len(KEYS))

    def test_a_refused_login_is_named(self):
        self.addCleanup(self.local, "down")
        self.assertIn("NOAUTH", self.local(
            "up", "--port", eirtest.free_ports(3), *ONE_SHARD,
            "--server", os.path.abspath(eirtest.eir_server()),
            "--option", "user=default on >p ~* &* +@all", fails=True))

    def test_reset_with_a_wrong_login_replaces_nothing(self):
        with mock.patch.dict(os.environ, VALKEYCLI_AUTH="p"):
            nodes = self.up(*ONE_SHARD, "--option", "user=default on >p ~* &* +@all",
                            "--option", "cluster-secret=" + "s" * 32)
            nodes = self.local("kill", 2)["nodes"]
        self.assertIn("NOAUTH", self.local("reset", fails=True))
        self.assertEqual([node["pid"] for node in self.local("status")],
                         [node["pid"] for node in nodes])

    def test_every_verb_prints_json(self):
        nodes = self.up(*ONE_SHARD)
        primary = owner(nodes, "a")
        self.assertEqual([node["id"] for node in nodes],
                         [call(node, "CLUSTER", "MYID").decode() for node in nodes])
        self.assertEqual([node["primary_id"] for node in nodes if node["is_replica"]],
                         [primary["id"]] * 2)
        self.assertEqual(self.local("status")[0]["address"], "127.0.0.1:%d" % nodes[0]["port"])
        for words, changed in ((("pause", 1), 1), (("start", 1), 1), (("stop", 2), 2),
                               (("restart", 2), 2), (("add", 1), 3)):
            self.assertEqual([node["node"] for node in self.local(*words)["changed"]], [changed])
        self.assertIn("Ready to accept", self.local("logs", 0, "--lines", 0)["logs"][0]["text"])
        self.assertIn("no node is called", self.local("kill", 9, fails=True))
        self.assertIn("no option is called", self.local("kill", "--now", fails=True))

    def test_a_node_keeps_what_config_rewrite_has_saved(self):
        node, = self.up("--shards", "1", "--replicas", "0", "--option", "maxmemory=100mb", "--",
                        "--rename-command", "KEYS", "OTHER")
        call(node, "CONFIG", "SET", "maxmemory", "200mb", "cluster-announce-client-port", 40000)
        call(node, "CONFIG", "REWRITE")
        self.local("restart", 0)
        self.assertEqual(call(node, "CONFIG", "GET", "maxmemory")[1], b"209715200")
        self.assertIn(b":40000@", call(node, "CLUSTER", "NODES"))

    def test_a_wrapper_of_the_server_may_put_its_own_options_first(self):
        with open(self.place + "/wrapper", "w", encoding="utf-8") as file:
            print('#!/bin/sh\nexec %s --hz 20 "$@"' % os.path.abspath(eirtest.eir_server()),
                  file=file)
        os.chmod(file.name, 0o755)
        node, = self.up("--shards", "1", "--replicas", "0", "--server", file.name, "--form=seeds")
        self.assertEqual(call(node, "CONFIG", "GET", "hz")[1], b"20")


class Isolation(Local):
    def test_a_primary_is_replaced_while_clients_reach_it(self):
        nodes = self.up(*ONE_SHARD)
        old = owner(nodes, "a")
        self.assertTrue(self.local("isolate", "primary:0")["changed"][0]["is_isolated"])
        new = owner(self.local("wait")["nodes"], "a")
        self.assertEqual(call(new, "SET", "a", 1), "OK")
        self.assertIn(b"silence=1", call(new, "CLUSTER", "INFO"))
        self.assertRaisesRegex(eirtest.ReplyError, "CLUSTERDOWN", call, old, "SET", "a", 2)
        # The former primary must stay isolated from the cluster after its own restart, and after
        # the restart of another node.
        call(old, "CONFIG", "REWRITE")
        self.assertFalse(self.local("restart", old["port"])["in_sync"])
        self.assertFalse(self.local("start", old["port"])["in_sync"])
        self.local("restart", "replica:0")
        self.local("add", 1)
        for node in self.local("wait")["nodes"]:
            self.assertNotIn(0, [port for _, port, *_ in call(node, "CLUSTER", "SLOTS")[0][2:]])
            links = [link for link in call(node, "CLUSTER", "LINKS") if b"from" in link]
            self.assertEqual(any(old["id"].encode() in link for link in links), False)
            self.assertEqual(bool(links), node["id"] != old["id"])
        self.assertEqual(call(old, "DBSIZE"), 0)
        self.assertEqual(self.local("heal")["changed"][0]["primary_id"], new["id"])
        self.assertEqual(call(old, "DBSIZE"), 1)
        self.assertTrue(self.local("restart", old["port"])["in_sync"])

    def test_the_failover_does_not_wait_for_the_node_timeout(self):
        """Isolates a primary whose node number is higher than its replica's, and expects a
        failover. The node timeout is ten minutes, so `eir-cli --cluster local wait` would give up
        if the failover waited for it."""
        nodes = self.up("--option", "cluster-node-timeout=600000")
        if owner(nodes, "a")["node"] < next(node["node"] for node in nodes
                                            if node["primary_id"] == owner(nodes, "a")["id"]):
            nodes = self.local("restart", owner(nodes, "a")["node"])["nodes"]
        self.local("isolate", owner(nodes, "a")["node"])
        self.assertEqual(call(owner(self.local("wait")["nodes"], "a"), "SET", "a", 1), "OK")

    def test_a_paused_node_learns_of_it_when_it_goes_on(self):
        self.up(*ONE_SHARD)
        for verb, ports in ((("isolate", 0), 2), (("heal",), 0)):
            self.local("pause", 1)
            self.local(*verb)
            node = self.local("kill", 1, "--signal", "CONT")["changed"][0]
            listed = call(node, "CONFIG", "GET", "debug-unreachable-ports")[1]
            self.assertEqual(len(listed.replace(b",", b" ").split()), ports)

    def test_heal_succeeds_for_a_node_that_is_down(self):
        self.up(*ONE_SHARD)
        self.local("isolate", 0)
        self.local("kill", 0)
        self.assertFalse(self.local("heal")["in_sync"])
        self.assertTrue(self.local("start", 0)["in_sync"])

    def test_the_nodes_of_one_start_give_up_on_an_isolated_primary_together(self):
        """While one primary is isolated, `start all` must wait for the other five nodes in
        parallel. Waiting for one after another would exceed the timeout."""
        self.up()
        self.local("isolate", "primary:0")
        self.local("kill", "all")
        self.assertFalse(self.local("start", "all", "--timeout", 30)["in_sync"])

    def test_no_link_is_cut_before_that_is_recorded(self):
        nodes = self.up(*ONE_SHARD)
        done = subprocess.run(
            ["sh", "-c", 'ulimit -f 0; exec "$0" --cluster local isolate 0 --dir cluster',
             os.path.abspath(eirtest.eir_cli())], cwd=self.place, capture_output=True, check=False)
        self.assertIn(b"cannot write", done.stderr)
        for node in nodes:
            self.assertEqual(call(node, "CONFIG", "GET", "debug-unreachable-ports")[1], b"")

    def test_it_needs_debug_commands(self):
        self.up(*ONE_SHARD, "--option", "enable-debug-command=no")
        self.assertIn("enable-debug-command", self.local("isolate", 0, fails=True))
        self.assertFalse(any(node["is_isolated"] for node in self.local("reset")["nodes"]))


class Announce(Local):
    def given(self, node):
        return {(host.decode(), port) for shard in call(node, "CLUSTER", "SLOTS")
                for host, port, *_ in shard[2:]}

    def pairs(self, nodes):
        return ["%d=%d" % (node["port"], 40000 + node["node"]) for node in nodes]

    def test_every_node_gives_the_addresses_also_after_a_restart(self):
        nodes = self.up(*ONE_SHARD)
        for host in ("name.example", "192.0.2.1"):
            expected = {(host, 40000 + number) for number in range(3)}
            announced = self.local("announce", host, *self.pairs(nodes))["nodes"]
            self.assertEqual({(node["host"], node["client_port"]) for node in announced}, expected)
            self.assertEqual([self.given(node) for node in nodes], [expected] * 3)
            self.local("kill", owner(announced, "a")["client_port"])
            self.local("start", "all")
            self.assertEqual([self.given(node) for node in nodes], [expected] * 3)
        self.assertIn("publish it", self.local("add", 1, fails=True))
        self.local("announce", "127.0.0.1")
        self.assertEqual(self.given(nodes[0]), {("127.0.0.1", node["port"]) for node in nodes})

    def test_a_missing_node_is_named_and_gets_them_when_it_starts(self):
        nodes = self.up(*ONE_SHARD)
        for verb, state, host in (("kill", "down", "192.0.2.1"), ("pause", "paused", "192.0.2.2")):
            self.local(verb, 2)
            self.assertIn("node 2 is " + state,
                          self.local("announce", host, *self.pairs(nodes), fails=True))
            self.local("start", 2)
            self.assertEqual([self.given(node) for node in nodes],
                             [{(host, 40000 + number) for number in range(3)}] * 3)

    def test_with_a_password(self):
        nodes = self.up(*ONE_SHARD, "--option", "requirepass=two words")
        self.local("announce", "name.example", *self.pairs(nodes))
        self.local("isolate", 2)
        self.assertEqual(self.local("reset")["nodes"][2]["address"], "name.example:40002")

    def test_a_host_that_the_certificate_lacks_is_named(self):
        self.up("--shards", "1", "--replicas", "0", "--tls", "--announce", "name.example")
        for host, is_lacking in ("name.example", False), ("localhost", False), ("192.0.2.1", True):
            self.local("announce", host)
            self.assertEqual("the certificate names " + host in self.warnings, is_lacking)

    def test_the_output_of_docker_port(self):
        node, = self.up("--shards", "1", "--replicas", "0")
        listing = "{0}/tcp -> [::]:40002\r\n{0}/udp -> 0.0.0.0:40003\n{0}/tcp -> 0.0.0.0:40001\n"
        self.local("announce", "localhost", "-", given=listing.format(node["port"]))
        self.assertEqual(self.given(node), {("localhost", 40001)})

    def test_mistakes_change_nothing(self):
        nodes = self.up(*ONE_SHARD)
        pairs = self.pairs(nodes)
        for words, said in ((["0.0.0.0", *pairs], "no host"), (pairs, "no host"),
                            (["a", *pairs[:2]], "node 2 has port"),
                            (["a", *pairs, "1=40000"], "cannot both"),
                            (["a", *pairs, "%d=1" % nodes[0]["port"]], "named twice"),
                            (["a", *pairs, "1=65536"], "no pair"), (["a", "-"], "only with -i"),
                            (["::1", *pairs], "does not listen on IPv6"),
                            (["--proxy", "a"], "without --proxy")):
            self.assertIn(said, self.local("announce", *words, fails=True))
        self.assertEqual(self.given(nodes[0]), {("127.0.0.1", node["port"]) for node in nodes})


@unittest.skipUnless(may_unshare() and shutil.which("ip"), "skipped: needs root and iproute2")
class Surroundings(Local):
    def shell(self, script, *words):
        programs = [os.path.abspath(path) for path in (eirtest.eir_cli(), eirtest.eir_server())]
        return subprocess.run(["unshare", "-mnpf", "--kill-child", "sh", "-ec",
                               "ip link set lo up; " + script, *programs, *words],
                              cwd=self.place, capture_output=True, text=True, timeout=200,
                              check=False)

    def test_without_its_own_proc_nothing_is_started(self):
        for script in ("", "mount -t tmpfs none /proc; "):
            done = self.shell(script + '"$0" --cluster local up --server "$1"')
            self.assertIn("/proc, which is not mounted", done.stderr)
            self.assertEqual(os.listdir(self.place), [])

    def test_the_server_is_found_in_the_root_directory(self):
        done = self.shell("""mount -t tmpfs none "$2"; cd "$2"; cp "$0" "$1" .
            for d in lib lib64 usr/lib; do [ ! -d /$d ] || mount --rbind --mkdir /$d $d; done
            mount -t proc --mkdir proc proc
            exec chroot . /eir-cli --cluster local up --shards 1 --replicas 0""", self.place)
        self.assertEqual(done.returncode, 0, done.stderr)


class FreePorts(Local):
    def test_ten_suites_at_once_get_their_own(self):
        def up(number):
            return self.up("--shards", "2", "--replicas", "0", *["--proxy"] * (number % 2),
                           directory=str(number), port=0)
        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            clusters = list(pool.map(up, range(10)))
        ports = [node["port"] for nodes in clusters for node in nodes]
        self.assertEqual(len(set(ports)), 20)
        self.assertLess(max(ports) + 10000, 32768)
        for nodes in clusters:
            self.assertEqual(call(nodes[0], "CLUSTER", "NODES").count(b"\n"), 2)


if __name__ == "__main__":
    eirtest.main()
