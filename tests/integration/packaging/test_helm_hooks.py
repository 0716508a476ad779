"""Runs the chart's rendered hooks against real nodes, without Kubernetes."""
import os
import pathlib
import shutil
import signal
import subprocess

import eirtest
from eirtest import wait_until
from hosts.helm_chart import JobsCase, moved, new_pod, render, write_files

BACKUPS = {"backup": {"claim": "backups", "schedule": "@daily"}, "restore": {"from": "eir"}}


class Hooks(JobsCase):
    def test_hooks_pass_before_any_pod_or_secret_exists(self):
        os.remove(self.mounts + "/secrets/auth/password")
        objects = render(scaling={"timeoutSeconds": 1}, config={
            "logfile": "/data/node/log", "cluster-rebalance": True, "cluster-sync-copies": 2})
        self.assertIn("configuration is valid", self.hook("check", objects))
        self.assertIn("nothing to scale", self.hook("scale", objects))
        self.assertIn("not checked", self.hook("verify", objects))
        self.assertIn("present numbers first", self.hook("check", objects, 1, SHRINKS="yes"))

    def test_a_mistyped_option_is_refused(self):
        mistyped = render(config={"timeot": 5})
        self.assertIn("timeot", self.hook("check", mistyped, 1))
        self.hook("check", render(config={"timeot": 5}, checks={"config": False}))

    def test_options_are_checked_with_the_secret_and_tls_of_the_pods(self):
        self.hook("check", render(config={"cluster-share": "functions"}))
        objects = render(tls={"secret": "tls"}, config={"tls-protocols": "TLSv9"})
        self.hook("check", objects)
        folder = pathlib.Path(self.mounts, "secrets/tls")
        folder.mkdir()
        subprocess.run("openssl req -x509 -newkey ed25519 -nodes -subj /CN=eir -keyout tls.key "
                       "-out tls.crt".split(), cwd=folder, check=True, capture_output=True)
        (folder / "ca.crt").symlink_to("tls.crt")
        self.assertIn("tls-protocols", self.hook("check", objects, 1))
        self.hook("check", render(tls={"secret": "tls"}))
        self.hook("check", render(tls={"secret": "tls"}, config={
            "tls-client-cert-file": "/other/crt", "tls-client-key-file": "/other/key"}))

    def test_a_last_copy_is_not_stopped(self):
        objects = render(shards=2, minReadySeconds=0)
        nodes = self.start(objects)
        for name in "check", "scale", "verify":
            self.hook(name, objects)
        self.assertIn("cannot shrink", self.hook("scale", render(shards=1, replicas=0), 1))
        ports = [str(node.port) for node in nodes]
        primaries = [self.state(node).get("master_port", port) for node, port in zip(nodes, ports)]
        partner = primaries.index(primaries[0], 1)
        wait_until(lambda: "up" in [self.state(nodes[index]).get("master_link_status")
                                    for index in (0, partner)])
        self.stop(nodes[0])
        wait_until(lambda: {"role": "master", "cluster_state": "ok", "connected_slaves": "0"}
                   .items() <= self.state(nodes[partner]).items())
        self.assertIn(f"eir-{partner} has the last copy", self.hook("check", objects, 1))
        self.hook("check", objects, RESTARTS="")

        script = moved(objects["ConfigMap/eir"]["data"]["stop"], self.mounts)
        options = {"env": {**self.environment, "POD_NAME": f"eir-{partner}"}, "text": True}
        bounded = subprocess.check_output(["sh", "-c", script, "stop", "1"], **options)
        self.assertTrue(bounded.endswith("sleep 5\n"), bounded)
        with subprocess.Popen(["sh", "-c", script, "stop", "60"], stdout=subprocess.PIPE,
                              **options) as waiting:
            self.assertEqual(waiting.stdout.readline(), "sleep 1\n")
            nodes[0].start()
            self.assertTrue(waiting.stdout.read().endswith("sleep 5\n"))
        self.assertEqual(self.state(nodes[partner])["connected_slaves"], "1")

        # The Helm hook "check" passes while the node `partner` is down, because the rollout
        # replaces that node's pod first, and waits for it.
        wait_until(lambda: self.state(nodes[0]).get("master_link_status") == "up")
        self.stop(nodes[partner])
        self.hook("check", objects)

    def test_a_pod_serves_on_until_the_others_have_run_for_a_while(self):
        nodes = self.start(render(shards=3, replicas=0))

        def sleeps(wanted, allowed):
            script = render(minReadySeconds=wanted)["ConfigMap/eir"]["data"]["stop"]
            said = subprocess.check_output(
                ["sh", "-c", moved(script, self.mounts), "stop", str(allowed)], text=True,
                env={**self.environment, "POD_NAME": "eir-0"})
            return [int(line.removeprefix("sleep ")) for line in said.splitlines()]

        def uptime():
            return int(nodes[2].client(password="a").info("server")["uptime_in_seconds"])

        self.stop(nodes[1])
        wait_until(lambda: uptime() >= 2)
        before, (pause, last), after = uptime(), sleeps(1000, 2000), uptime()
        self.assertIn(1000 - pause, range(before, after + 1))
        self.assertEqual((last, sleeps(1000, 145), sleeps(2, 145)), (5, [145, 5], [5]))

    def test_a_pod_with_a_damaged_aof_is_told_how_to_return(self):
        nodes = self.start(render(shards=1, replicas=2))
        primary, replica, _ = sorted(nodes, key=lambda node: (self.state(node)["role"],
                                                              node is nodes[0]))
        primary.client(password="a").call("SET", "key", "precious")
        files = pathlib.Path(replica.folder, "data/node")
        aof, = wait_until(lambda: [path for path in files.glob("*/*.aof")
                                   if b"precious" in path.read_bytes()]
                          or not primary.client(password="a").call("SET", "key", "precious"))
        self.stop(replica)
        aof.write_bytes(aof.read_bytes().replace(b"$8\r\nprecious", b"?8\r\nprecious"))
        self.assertIn("On Kubernetes, delete its claim and its pod", self.refuse_to_start(replica))
        shutil.rmtree(files)
        replica.start()
        wait_until(lambda: self.state(replica).get("master_link_status") == "up")
        self.assertEqual(replica.client(password="a").call("DBSIZE"), 1)
        wait_until(lambda: self.state(primary)["cluster_known_nodes"] == "3")

    def test_an_installation_over_the_volumes_of_more_shards_fails(self):
        nodes = self.start(render(shards=3, replicas=0))
        self.stop(*nodes)
        self.assertIn("nothing to scale", self.hook("scale", render(shards=3, replicas=0)))
        for node in nodes[:2]:
            node.start()
        said = self.hook("verify", render(shards=2, replicas=0), 1)
        self.assertIn("lacks: eir-2. Upgrade it to shards=3,replicas=0", said)

    def test_a_single_pod_is_upgraded_and_stops_without_a_wait_but_does_not_grow(self):
        os.remove(self.mounts + "/secrets/auth/password")
        self.password = None
        objects = render(shards=1, replicas=0, auth={"enabled": False})
        self.start(objects)
        for name in "check", "scale", "verify":
            self.hook(name, objects)
        self.assertIn("cannot grow", self.hook("scale", render(), 1))
        script = moved(objects["ConfigMap/eir"]["data"]["stop"], self.mounts)
        self.assertEqual(subprocess.check_output(["sh", "-c", script, "stop", "5"], text=True,
                                                 env={**self.environment, "POD_NAME": "eir-0"}),
                         "sleep 5\n")

    def test_a_newest_backup_that_has_lost_its_keys_is_not_restored(self):
        objects = render(shards=1, replicas=0, **BACKUPS)
        node, = self.start(objects)
        client = node.client(password="a")
        client.call("SET", "key", "old")
        self.hook("backup", objects)
        client.call("FLUSHALL")
        self.hook("backup", objects)
        self.assertIn("at most half the keys", self.hook("restore", objects, 1))

    def test_a_frozen_pod_is_given_up(self):
        objects = render(shards=1, replicas=0, **BACKUPS)
        node, = self.start(objects)
        node.process.send_signal(signal.SIGSTOP)
        try:
            self.assertIn("eir-0 says: No answer", self.hook("backup", objects, 1))
        finally:
            node.process.send_signal(signal.SIGCONT)

    def test_a_cluster_is_restored_once(self):
        objects = render(shards=1, replicas=0, **BACKUPS)
        node, = self.start(objects)
        client = node.client(password="a")
        client.call("SET", "key", "old")
        self.hook("backup", objects)
        self.assertIn("has keys", self.hook("restore", objects, 1))
        client.call("DEL", "key")
        self.hook("restore", objects)
        self.assertEqual(client.call("GETDEL", "key"), b"old")
        pathlib.Path(self.mounts, "backup/eir").rename(self.mounts + "/backup/expired")
        self.assertIn("restored before", self.hook("restore", objects))
        self.assertIsNone(client.call("GET", "key"))

    def test_an_interrupted_restore_is_finished(self):
        objects = render(shards=3, replicas=0, **BACKUPS)
        nodes = self.start(objects)
        self.hook("backup", objects)
        for node in nodes:
            client = node.client(password="a")
            slots = sum((1 << last + 1) - (1 << first) for first, last, primary
                        in client.call("CLUSTER", "SLOTS") if primary[1] == node.port)
            eirtest.wait_until(
                lambda: client.call("LOADBACKUP", "CLOSE", 1, slots.to_bytes(2048, "little")) == 0)
        # Make the consensus leader the first pod, which is the one that the restore Job queries.
        # Only the leader reports shape_state:changing.
        leader = eirtest.wait_until(lambda: next((
            node for node in nodes
            if b"shape_state:changing" in node.client(password="a").call("CLUSTER", "INFO")), None))
        write_files(self.mounts, {"ports/eir-%d" % number: str(node.port) for number, node
                                  in enumerate(sorted(nodes, key=lambda node: node is not leader))})
        self.hook("restore", objects)
        self.assertRegex(client.info()["eir_restore_mark"], "^open:")

    def test_a_cluster_that_a_released_chart_restored_is_not_restored_again(self):
        """The test data come from a released chart: the nodes.conf of its only pod, and the files
        that its restore hook left on the backup volume."""
        sample = os.path.join(eirtest.ROOT, "tests", "data", "released", "chart")
        objects = render(shards=1, replicas=0, **BACKUPS)
        node = new_pod(self, objects, self.password, "eir-0", "{port}")
        shutil.copytree(sample + "/node", node.folder + "/data/node", dirs_exist_ok=True)
        shutil.copytree(sample + "/claim", self.mounts + "/backup", dirs_exist_ok=True)
        write_files(self.mounts, {"ports/eir-0": str(node.start().port)})
        self.assertIn("restored before, from /backup/eir/2", self.hook("restore", objects))


if __name__ == "__main__":
    eirtest.main()
