"""eir-cli --cluster local: what it starts, and above all what it leaves alone.
test_cluster_tool.py runs the other verbs through tools/cluster."""
import json
import os
import select
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

import eirtest
from eirtest import wait_until
from resp_client import ClusterClient

ONE = ("--shards", "1", "--replicas", "0")


def start_time(pid):
    with open("/proc/%d/stat" % pid, encoding="utf-8") as file:
        return int(file.read().rsplit(")", 1)[1].split()[19])


def has_ended(pidfd):
    return bool(select.select([pidfd], [], [], 0)[0])


class Local(unittest.TestCase):
    def setUp(self):
        self.place = os.path.realpath(tempfile.mkdtemp(prefix="eirtest-local-"))
        self.addCleanup(shutil.rmtree, self.place)
        self.folder = os.path.join(self.place, "eir-cluster")
        self.state = os.path.join(self.folder, "cluster.json")
        self.addCleanup(subprocess.run, self.command("down"), cwd=self.place, capture_output=True)
        self.port = eirtest.free_ports(6)

    def command(self, *words):
        if words[0] in ("up", "demo"):
            words = (words[0], "--port", str(self.port), "--server",
                     os.path.abspath(eirtest.eir_server()), *words[1:])
        return [os.path.abspath(eirtest.eir_cli()), "--cluster", "local", *words]

    def local(self, *words, fails=False, **arguments):
        done = subprocess.run(self.command(*words), cwd=self.place, capture_output=True, text=True,
                              timeout=200, check=False, **arguments)
        self.assertEqual(done.returncode, 1 if fails else 0, done.stdout + done.stderr)
        return done.stderr if fails else done.stdout

    def column(self, name):
        return [row[name] for row in json.loads(self.local("status", "--json"))]

    def is_healthy(self):
        return subprocess.run(self.command("status", "--check"), cwd=self.place,
                              capture_output=True, check=False).returncode == 0

    def write(self, *path, text="mine"):
        path = os.path.join(*path)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def bystander(self, **arguments):
        process = subprocess.Popen(["sleep", "600"], **arguments)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def record(self, pid, started, **more):
        """Creates the directory of a local one-node cluster, in the format that tools/cluster of
        release 0.2 wrote."""
        self.write(self.folder, "node-0", "log", text="first\nsecond\n")
        self.write(self.state, text=json.dumps({
            "shards": 1, "replicas": 0, "port": self.port, "form": "seeds",
            "server": os.path.abspath(eirtest.eir_server()), "options": ["dbfilename=\u00e4.rdb"],
            "nodes": [{"index": 0, "port": self.port, "dir": self.folder + "/node-0", "pid": pid,
                       "start_time": started}], **more}, indent=2))


class Verbs(Local):
    def test_a_node_stays_on_loopback_and_in_reach(self):
        self.local("up", *ONE, "--http-port", str(self.port + 1), "--option", "daemonize=yes")
        self.local("kill", "0", "--signal", "STOP")
        self.local("start", "0")
        with eirtest.Client(self.port) as client:
            self.assertEqual(client.call("CONFIG", "GET", "http-bind")[1], b"127.0.0.1")
            self.assertEqual(self.column("pid"), [int(client.info()["process_id"])])

    def test_with_a_proxy_any_client_uses_all_shards_at_any_node(self):
        self.port = eirtest.free_ports(103)
        said = self.local("up", "--proxy", "--shards", "2", "--replicas", "0")
        self.assertIn("any client: redis://127.0.0.1:%d/0\n" % (self.port + 100), said)
        self.assertTrue(said.endswith("eir-cli -p %d\n" % (self.port + 100)), said)
        with eirtest.Client(self.port + 100) as client:
            self.assertEqual(client.pipeline([("MSETNX", "a", 1, "b", 2), ("SELECT", 15),
                                              ("SET", "a", 3), ("RENAME", "a", "b")]),
                             [1, "OK", "OK", "OK"])
            self.assertEqual(client.call("CONFIG", "GET", "proxy-split-databases")[1], b"")
        self.local("add", "1")
        with eirtest.Client(self.port + 102) as client:
            self.assertEqual(client.pipeline([("MGET", "a", "b"), ("SELECT", 15), ("GET", "b")]),
                             [[b"1", b"2"], "OK", b"3"])

    def test_a_proxy_cluster_of_an_earlier_release_keeps_its_databases(self):
        self.port = eirtest.free_ports(103)
        self.local("up", "--proxy", "--shards", "2", "--replicas", "0")
        self.local("kill", "1")
        with open(self.state, encoding="utf-8") as file:
            state = json.load(file)
        del state["pins_database_0"]
        self.write(self.state, text=json.dumps(state))
        self.local("start", "1")
        with eirtest.Client(self.port + 1) as client:
            self.assertEqual([client.call("CONFIG", "GET", name)[1] for name in (
                "cluster-pinned-databases", "proxy-split-databases", "noeviction-databases")],
                [b"1-15", b"0", b"1-15"])

    def test_a_cluster_survives_a_killed_and_a_paused_primary(self):
        self.local("up")
        wait_until(self.is_healthy)
        with eirtest.Client(self.port) as client:
            self.assertEqual(client.call("CONFIG", "GET", "bind")[1], b"127.0.0.1")
        self.assertIn("SIGKILL sent", self.local("kill", "primary:0"))
        self.assertEqual(self.column("role").count("down"), 1)
        wait_until(self.is_healthy)
        self.assertIn("SIGSTOP sent", self.local("pause", "primary:0"))
        self.assertIn("paused", self.column("role"))
        pids = self.column("pid")
        self.assertIn("Starting 2 nodes", self.local("start", "all"))
        self.assertEqual(len(set(self.column("pid")) & set(pids)), 5)
        with ClusterClient(range(self.port, self.port + 6)) as client:
            self.assertEqual([client.call("SET", key, 1, seconds=60) for key in "abc"], ["OK"] * 3)
        pids = self.column("pid")
        self.local("pause", "0")
        self.local("down")
        self.assertTrue(all(map(eirtest.is_dead, pids)))
        self.assertEqual(os.listdir(self.place), [])

    def test_the_demonstration(self):
        said = self.local("demo", "--keys", "20", "--shards", "1", "--replicas", "2")
        self.assertIn("Of 20 keys written before, 20 are there", said)
        self.assertIn("it is a replica now", said)

    def test_formation_by_commands_with_a_password(self):
        self.local("up", "--form=commands", "--shards", "2", "--replicas", "0", "--",
                   "--requirepass", "secret", "--save", "900", "1")
        self.assertEqual(self.column("slots"), ["0-8191", "8192-16383"])
        with eirtest.Client(self.port, password="secret") as client:
            self.assertEqual(client.call("CONFIG", "GET", "save")[1], b"900 1")
        self.assertEqual(os.stat(self.state).st_mode & 0o077, 0)
        self.local("kill", "1")
        self.assertIn("slots are served", self.local("status", "--check", fails=True))

    def test_options_in_the_form_of_the_server_mean_what_they_mean_to_it(self):
        self.local("up", *ONE, "--", '--requirepass "a \\"b"', "--save 900 1 ", "--appendonly yes",
                   "--dbfilename", "two words.rdb", "--primaryauth", "--x=y",
                   "--user", "app on", ">a b", "+ping")
        self.local("restart", "0")
        with eirtest.Client(self.port, password='a "b') as client:
            for name, value in {"save": b"900 1", "appendonly": b"yes", "primaryauth": b"--x=y",
                                "dbfilename": b"two words.rdb"}.items():
                self.assertEqual(client.call("CONFIG", "GET", name)[1], value)
            self.assertEqual(client.call("AUTH", "app", "a b"), "OK")

    def test_a_node_that_cannot_start_shows_its_log(self):
        self.assertIn("no-such", self.local("up", "--option", "no-such=1", fails=True))
        self.assertEqual(set(self.column("role")), {"down"})
        self.assertIn("has not formed", self.local("status", "--check", fails=True))

    def test_a_stopped_cluster_outlives_a_misspelt_option(self):
        self.assertIn("1 node (1 shard, 0 replicas each)", self.local("up", *ONE))
        self.local("stop", "all")
        kept = self.write(self.folder, "node-0", "dump.rdb")
        server = self.write(self.place, "eir-server", text="""#!/bin/sh
case "$*" in
--help) echo --check-config ;;
*--no-such*--check-config) echo "there is no no-such" >&2; exit 1 ;;
*--check-config) ;;
*) exec %s "$@" ;;
esac
""" % os.path.abspath(eirtest.eir_server()))
        os.chmod(server, 0o755)
        up = ("up", *ONE, "--server", server, "--option")
        self.assertIn("there is no no-such", self.local(*up, "no-such=1", fails=True))
        self.assertTrue(os.path.exists(kept))
        self.local(*up, "maxmemory=100mb")
        self.assertFalse(os.path.exists(kept))

    def test_the_files_of_a_stopped_cluster_do_not_count_against_a_new_one(self):
        self.local("up", *ONE)
        self.local("stop", "all")
        self.write(self.folder, "node-0", "nodes.conf", text="damaged\n")
        self.local("up", *ONE, "--option", "maxmemory=100mb")
        self.assertNotIn("check", os.listdir(self.folder))

    def test_mistakes_are_named_and_leave_nothing(self):
        for words, said in ((["sideways"], "no verb"), (["kill"], "needs a NODE"),
                            (["up", "--shards", "0"], "must be from 1"),
                            (["up", "--standalone", "--shards", "2"], "one shard"),
                            (["up", "--standalone", "--proxy"], "exclude each other"),
                            (["up", "--proxy", *ONE], "at least two nodes"),
                            (["up", "--port", "55535"], "do not fit"),
                            (["up", "--server", "/no/such"], "cannot run /no/such"),
                            (["down", "0"], "unexpected"), (["down", "--tls"], "no option of"),
                            (["kill", "0"], "there is no cluster")):
            self.assertIn(said, self.local(*words, fails=True))
        self.assertEqual(os.listdir(self.place), [])

    def test_nodes_keep_no_descriptor_of_the_caller(self):
        reader, writer = os.pipe2(os.O_NONBLOCK)
        self.addCleanup(os.close, reader)
        self.local("up", *ONE, pass_fds=[writer])
        os.close(writer)
        self.assertEqual(os.read(reader, 1), b"")


class Foreground(Local):
    def supervise(self):
        process = subprocess.Popen(self.command("up", "--foreground", *ONE), cwd=self.place,
                                   stdout=subprocess.PIPE, text=True)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        self.assertTrue(any(line.startswith("Connect with") for line in process.stdout))
        return process

    def test_it_restarts_what_crashed_and_ends_all_on_sigterm(self):
        process = self.supervise()
        self.local("add", "2")
        self.local("kill", "1")
        first = self.column("pid")[0]
        os.kill(first, signal.SIGKILL)
        self.assertTrue(any("Node 0 (port %d) restarted" % self.port in line
                            for line in process.stdout))
        pids = self.column("pid")
        # The supervisor must not restart node 1, which was ended by the tool's own `kill`. It has
        # had time to: it has restarted node 0, which crashed later.
        self.assertIsNone(pids[1])
        self.assertNotIn(pids[0], (first, None))
        self.local("pause", "2")
        process.terminate()
        self.assertEqual(process.wait(60), 0)
        self.assertTrue(eirtest.is_dead(pids[0]) and eirtest.is_dead(pids[2]))

    def test_down_ends_it(self):
        process = self.supervise()
        self.local("kill", "all")
        self.assertIn("runs already", self.local("up", fails=True))
        self.local("down")
        self.assertEqual(process.wait(60), 0)
        self.assertEqual(os.listdir(self.place), [])

    def test_its_nodes_do_not_outlive_it(self):
        process = self.supervise()
        process.kill()
        wait_until(lambda: self.column("role") == ["down"])


class Guards(Local):
    def test_a_directory_of_the_released_tool_is_taken_over(self):
        node = self.bystander()
        self.record(node.pid, start_time(node.pid))
        self.assertIn("runs already", self.local("up", fails=True))
        self.assertEqual(self.local("logs", "0", "--lines", "1"), "second\n")
        self.local("kill", "0")
        self.assertEqual(node.wait(60), -signal.SIGKILL)
        self.local("start", "0")
        with eirtest.Client(self.port) as client:
            self.assertEqual(client.call("CONFIG", "GET", "dbfilename")[1], "\u00e4.rdb".encode())
        with open(self.state, encoding="utf-8") as file:
            recorded = json.load(file)["nodes"][0]
        self.assertEqual(recorded["start_time"], start_time(recorded["pid"]))
        self.assertEqual(recorded["dir"], self.folder + "/node-0")

    def test_a_process_id_that_was_given_out_again(self):
        other = self.bystander()
        for started, more in ((start_time(other.pid) - 1, {}),
                              (start_time(other.pid), {"boot_id": 1})):
            self.record(other.pid, started, **more)
            for verb in ("kill", "pause"):
                self.assertIn("does not run", self.local(verb, "0", fails=True))
            self.local("stop", "all")
            self.assertIn("0 nodes stopped", self.local("down"))
            self.assertIsNone(other.poll())

    def test_a_copy_of_the_directory_does_not_own_the_nodes(self):
        node = self.bystander()
        self.record(node.pid, start_time(node.pid))
        shutil.copytree(self.folder, self.place + "/copy")
        self.assertIn("0 nodes stopped", self.local("down", "--dir", "copy"))
        self.assertIsNone(node.poll())
        self.assertEqual(os.listdir(self.place), ["eir-cluster"])
        self.assertEqual(os.listdir(self.folder + "/node-0"), ["log"])

    def test_down_ends_the_nodes_of_a_deleted_directory_and_nobody_else(self):
        os.symlink(self.place, self.place + "/link")
        self.local("up", "--shards", "1", "--replicas", "1")
        nodes = [os.pidfd_open(pid) for pid in self.column("pid")]
        for node in nodes:
            self.addCleanup(os.close, node)
            self.addCleanup(lambda node=node: has_ended(node)
                            or signal.pidfd_send_signal(node, signal.SIGKILL))
        others = []
        for path, leads_session in (("eir-cluster/node-0/log", False), ("eir-cluster/log", True),
                                    ("eir-cluster2/node-0/log", True)):
            with open(self.write(self.place, path), "ab") as log:
                others.append(self.bystander(stdout=log, start_new_session=leads_session,
                                             cwd=self.folder + "/node-0"))
        shutil.rmtree(self.folder)
        shutil.rmtree(self.folder + "2")
        self.assertIn("2 nodes stopped", self.local("down", "--dir", "link/eir-cluster"))
        self.assertTrue(all(map(has_ended, nodes)))
        self.assertEqual([other.poll() for other in others], [None] * 3)
        self.assertIn("no cluster", self.local("down"))

    def test_files_of_others_stay(self):
        for name, words in (("node-0/data", ()), ("tls/key", ("--tls",)), ("cluster.json", ())):
            mine = self.write(self.folder, name, text='{"nodes": []}')
            self.assertIn("not made by this tool", self.local("up", *words, fails=True))
            self.local("down", fails=name == "cluster.json")
            self.assertEqual(os.listdir(self.folder), [name.split("/")[0]])
            self.assertEqual(os.path.getsize(mine), 13)
            shutil.rmtree(self.folder)
        mine = [self.write(self.folder, name) for name in ("notes", "tls/key", "node-1/data")]
        self.local("up", *ONE)
        self.assertIn("not made by this tool", self.local("add", "1", fails=True))
        self.local("down")
        self.assertEqual(sorted(os.listdir(self.folder)), ["node-1", "notes", "tls"])
        self.assertTrue(all(map(os.path.exists, mine)))

    def test_links_are_not_followed(self):
        mine = self.write(self.place, "outside", "data")
        outside, node = os.path.dirname(mine), self.folder + "/node-0"
        self.record(None, None)
        os.symlink(outside, node + "/link")
        os.remove(node + "/log")
        os.symlink(mine, node + "/log")
        self.assertIn("cannot run", self.local("start", "0", fails=True))
        self.local("down")
        self.assertFalse(os.path.exists(self.folder))

        self.record(None, None)
        shutil.rmtree(node)
        os.symlink(outside, node)
        self.assertIn("is not the directory", self.local("start", "0", fails=True))
        self.assertIn("stays", self.local("down"))
        os.symlink(mine, self.state)
        self.assertIn("not made by this tool", self.local("down", fails=True))
        self.assertEqual((os.listdir(outside), os.path.getsize(mine)), (["data"], 4))

    def test_a_port_that_is_taken_gets_no_request(self):
        with socket.create_server(("127.0.0.1", self.port)) as other:
            self.assertIn("port %d is in use" % self.port, self.local("up", fails=True))
            self.assertEqual(os.listdir(self.place), [])
            self.record(None, None)
            self.assertIn("port %d is in use" % self.port, self.local("start", "0", fails=True))
            self.assertIn("only 0 nodes", self.local("kill", "primary:0", fails=True))
            self.assertEqual(self.column("role"), ["down"])
            other.setblocking(False)
            self.assertRaises(BlockingIOError, other.accept)


if __name__ == "__main__":
    eirtest.main()
