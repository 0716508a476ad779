"""Tests the Helm chart's backups to remote storage, configured as the manual shows. The nodes are
real, rclone is both the S3 client and the S3 server, and the containers of a Kubernetes Job run as
plain processes."""
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
import threading
import unittest

import eirtest
from eirtest import wait_until
from hosts.helm_chart import (EVERYTHING, JobsCase, helm, moved, pods_of, render, render_in_cluster,
                              write_files, yaml)

MANUAL = pathlib.Path(eirtest.ROOT, "docs/kubernetes.md").read_text()
EXAMPLE = yaml.safe_load(re.search(r"(?ms)^```yaml\n(backup:.*?)^```", MANUAL)[1])["backup"]
ENDPOINT, KEY, SECRET = re.findall(r"--from-literal=(RCLONE_\w+)=", MANUAL)
JOBS = {"backup": "CronJob/eir-backup", "restore": "Job/eir-restore"}
SINGLE = {"shards": 1, "replicas": 0}


def example(claim="", **remote):
    return {**EXAMPLE, "claim": claim, "remote": {**EXAMPLE["remote"], **remote}}


def containers_of(pod):
    return pod["spec"]["initContainers"] + pod["spec"]["containers"]


def find_rclone():
    """Returns an rclone in PATH that can serve S3, or None. Debian's build cannot, and may come
    first in PATH."""
    for folder in os.get_exec_path():
        path = shutil.which("rclone", path=folder)
        if path and b" s3 " in subprocess.check_output([path, "serve", "--help"]):
            return path
    return None


RCLONE = find_rclone()


class Templates(unittest.TestCase):
    def test_each_container_is_restricted_and_has_only_its_own_credentials(self):
        backup = example("backups", volumes=[{"name": "key", "secret": {"secretName": "key"}}],
                         volumeMounts=[{"name": "key", "mountPath": "/key"}])
        values = {**EVERYTHING, "backup": backup, "restore": {"fromRemote": "a.tar"}}
        self.assertEqual(helm(["lint", "--strict"], values).returncode, 0)
        pods = pods_of(render(**values))
        node, = pods["StatefulSet/eir"]["spec"]["containers"]
        for name in JOBS.values():
            first, remote, last = containers_of(pods[name])
            self.assertEqual(remote["image"], EXAMPLE["remote"]["image"])
            self.assertEqual([mount["name"] for mount in remote["volumeMounts"]],
                             ["transfer", "tmp", "key"])
            self.assertNotRegex(json.dumps([first, last]), 'RCLONE|eir-storage|"key"')
            for container in first, remote, last:
                self.assertEqual(container["securityContext"], node["securityContext"])
                self.assertIn("memory", container["resources"]["limits"])
                self.assertLessEqual({mount["name"] for mount in container["volumeMounts"]},
                                     {volume["name"] for volume in pods[name]["spec"]["volumes"]})

    def test_no_other_object_changes(self):
        objects = render(backup=EXAMPLE, restore={"fromRemote": "a.tar"})
        for name in JOBS.values():
            self.assertNotIn("persistentVolumeClaim", json.dumps(objects.pop(name)))
        self.assertEqual(objects, render())

    def test_a_failed_upload_is_not_retried_at_the_cost_of_the_backups_in_the_claim(self):
        job = render(backup=example("backups"))[JOBS["backup"]]["spec"]["jobTemplate"]["spec"]
        self.assertEqual(job["podFailurePolicy"]["rules"], [{"action": "FailJob", "onExitCodes": {
            "containerName": name, "operator": "NotIn", "values": values}}
            for name, values in (("backup", [0, 1]), ("upload", [0]), ("record", [0]))])

    def test_values_that_cannot_work_are_refused(self):
        auth = {"name": "auth"}
        for backup, restore, reason in (
                (example(image=""), {}, "set backup.remote.image"),
                (example("backups", upload="", download=""), {}, "set backup.remote.image"),
                (example(upload=""), {}, "need backup.claim or backup.remote.upload"),
                (example(upload=" "), {}, "upload"), (example(uplod="a"), {}, "uplod"),
                (example(download=""), {"fromRemote": "a"}, "needs backup.remote.download"),
                (example(), {"from": "a"}, "set restore.fromRemote"),
                (example("backups"), {"from": "a", "fromRemote": "a"}, "only one of"),
                (example(env=[{"name": "COMMAND"}]), {}, "the chart sets COMMAND"),
                (example(envFrom=[{"secretRef": auth}]), {}, "must not use auth"),
                (example(env=[{"name": "A", "valueFrom": {"secretKeyRef": auth}}]), {}, "use auth"),
                (example(volumes=[{"name": "a", "secret": {"secretName": "auth"}}]), {},
                 "must not use auth"),
                (example(volumes=[auth]), {}, "auth is taken"),
                (example(volumeMounts=[{**auth, "mountPath": "/a"}]), {}, "auth is not among"),
                (example(volumes=[{"name": "a"}],
                         volumeMounts=[{"name": "a", "mountPath": "/tmp"}]), {}, "/tmp is taken")):
            with self.subTest(reason):
                done = helm(["template", "eir"], {"backup": backup, "restore": restore})
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(reason, done.stderr)

    @unittest.skipUnless(shutil.which("promtool"), "promtool is not installed")
    def test_uploads_that_have_never_worked_raise_an_alert(self):
        rules = render(backup=EXAMPLE, prometheusRule={"enabled": True})["PrometheusRule/eir"]
        name = 'eir_last_backup_timestamp_seconds{namespace="shop", job="eir-nodes"}'
        firing = 'count(ALERTS{alertname=~"EirBackup.*", alertstate="firing"})'
        cases = {"rule_files": ["rules"], "evaluation_interval": "5m", "tests": [{
            "interval": "5m", "input_series": [{"series": name, "values": "0x324 97500x24"}],
            "promql_expr_test": [
                {"eval_time": time, "expr": firing, "exp_samples": samples} for time, samples in
                (("25h", []), ("27h", [{"labels": "{}", "value": 1}]), ("28h", []))]}]}
        with tempfile.TemporaryDirectory() as folder:
            write_files(folder, {"rules": json.dumps(rules["spec"]), "cases": json.dumps(cases)})
            done = subprocess.run(["promtool", "test", "rules", "cases"], cwd=folder, text=True,
                                  capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


@unittest.skipUnless(RCLONE, "no rclone that can serve S3 is installed")
class Jobs(JobsCase):
    def setUp(self):
        super().setUp()
        self.stored = pathlib.Path(self.mounts, "storage/backups/eir")
        self.stored.parent.mkdir(parents=True)
        self.port = eirtest.free_port()
        self.storage = subprocess.Popen(
            [RCLONE, "serve", "s3", "--addr", "127.0.0.1:%d" % self.port, "--auth-key",
             "dummy,dummy-secret", "--dir-cache-time", "0s", self.mounts + "/storage"],
            env={"HOME": self.mounts}, stderr=subprocess.DEVNULL,
            preexec_fn=eirtest._die_with_parent)
        self.addCleanup(self.stop_storage)
        wait_until(self.storage_listens, what="the storage listens")
        # Turn off rclone's retries, or a failing transfer would take minutes to give up.
        self.secret = {ENDPOINT: "http://127.0.0.1:%d" % self.port, KEY: "dummy",
                       SECRET: "dummy-secret", "RCLONE_RETRIES": "1",
                       "RCLONE_LOW_LEVEL_RETRIES": "1"}

    def storage_listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def stop_storage(self):
        self.storage.kill()
        self.storage.wait()

    def endpoint_that_cuts(self, after_bytes):
        """Starts a TCP relay to the S3 test server. The relay closes a connection once it has
        carried `after_bytes` bytes in one direction."""
        listener = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(listener.close)
        self.addCleanup(listener.shutdown, socket.SHUT_RDWR)
        self.has_cut = False

        def carry(source, target):
            left = after_bytes
            try:
                while left > 0 and (data := source.recv(min(left, 65536))):
                    target.sendall(data)
                    left -= len(data)
                self.has_cut |= left == 0
                target.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass
            source.close()

        def accept():
            try:
                while True:
                    pair = listener.accept()[0], socket.create_connection(("127.0.0.1", self.port))
                    for ends in pair, pair[::-1]:
                        threading.Thread(target=carry, args=ends, daemon=True).start()
            except OSError:
                pass

        threading.Thread(target=accept, daemon=True).start()
        return "http://127.0.0.1:%d" % listener.getsockname()[1]

    def run_container(self, container, volumes, secret):
        """Runs a container's command, with its paths redirected into a directory that has only that
        container's mounts."""
        root = tempfile.mkdtemp(dir=self.mounts)
        for mount in container["volumeMounts"]:
            path = pathlib.Path(root + mount["mountPath"])
            path.parent.mkdir(exist_ok=True)
            path.symlink_to(volumes[mount["name"]])
        environment = {item["name"]: moved(item["value"], root).replace("$$", "$")
                       for item in container["env"]}
        if container["image"] == EXAMPLE["remote"]["image"]:
            self.assertEqual(container["envFrom"], [{"secretRef": {"name": "eir-storage"}}])
            environment.update(secret, HOME=root + environment["HOME"],
                               PATH=os.path.dirname(RCLONE) + ":" + os.defpath)
        else:
            environment.update(self.environment)
        return subprocess.run([moved(word, root) for word in container["command"]], cwd=root,
                              env=environment, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, check=False)

    def job(self, name, objects, fails_in=None, **secret):
        """Runs one pod as Kubernetes does, up to the first failure. Returns the output."""
        pod = pods_of(objects)[JOBS[name]]
        volumes = {"auth": self.mounts + "/secrets/auth", "backup": self.mounts + "/backup"}
        volumes.update({volume["name"]: tempfile.mkdtemp(dir=self.mounts)
                        for volume in pod["spec"]["volumes"] if "emptyDir" in volume})
        output, failed = "", None
        for container in containers_of(pod):
            done = self.run_container(container, volumes, {**self.secret, **secret})
            output += done.stdout
            if done.returncode != 0:
                failed = container["name"]
                break
        self.assertEqual(failed, fails_in, output)
        return output

    def back_up(self, objects):
        return re.search(r"(?m)^Uploaded (\S+)$", self.job("backup", objects))[1]

    def restore(self, name, fails_in=None, shape=SINGLE, **secret):
        objects = render(**shape, backup=EXAMPLE, restore={"fromRemote": name})
        return self.job("restore", objects, fails_in, **secret)

    def call(self, node, *words):
        with node.client(password="a") as client:
            return client.call(*words)

    def info(self, node, field):
        with node.client(password="a") as client:
            return client.info("persistence")[field]

    def ask_cluster(self, node, commands):
        """Runs the commands through eir-cli -c. Returns its output lines, except those about
        redirects."""
        output = subprocess.check_output(
            [eirtest.eir_cli(), "-c", "-h", "127.0.0.1", "-p", str(node.port)], text=True,
            input="\n".join(commands) + "\n", env={"VALKEYCLI_AUTH": "a"})
        return [line for line in output.splitlines() if not line.startswith("->")]

    def start_with_a_value(self, objects):
        node, = self.start(objects)
        self.value = os.urandom(1 << 20)
        self.call(node, "SET", "key", self.value)
        return node

    def test_a_new_cluster_gets_every_key_and_is_restored_once(self):
        objects = render(shards=2, backup=EXAMPLE)
        nodes = self.start(objects)
        numbers = [str(number) for number in range(200)]
        self.ask_cluster(nodes[0], [f"SET key:{number} {number}" for number in numbers])
        name = self.back_up(objects)
        self.assertEqual(os.listdir(self.stored), [name])
        for node in nodes:
            self.assertNotEqual(self.info(node, "eir_last_backup_time"), "0")
            self.assertEqual(self.call(node, "ACL", "USERS"), [b"app", b"default"])
        for node in nodes:
            node.kill()

        shape = {"shards": 3, "replicas": 0}
        nodes = self.start(render(**shape))
        self.restore(name, shape=shape)
        self.assertEqual(self.ask_cluster(nodes[0], [f"GET key:{number}" for number in numbers]),
                         numbers)

        for node in nodes:
            self.call(node, "FLUSHALL")
        self.stop(*nodes)
        for node in nodes:
            node.start()
        self.assertIn("restored before", self.restore(name, shape=shape, **{SECRET: "wrong"}))
        self.assertEqual([self.call(node, "DBSIZE") for node in nodes], [0, 0, 0])

        # While one shard is closed to clients, the restore must not count as complete, even though
        # the other shards have recorded that they are restored and open.
        slots = sum((1 << last + 1) - (1 << first)
                    for first, last, primary in self.call(nodes[0], "CLUSTER", "SLOTS")
                    if primary[1] == nodes[0].port).to_bytes(2048, "little")
        wait_until(lambda: self.call(nodes[0], "LOADBACKUP", "CLOSE", 1, slots) == 0)
        self.restore(name, shape=shape)
        self.assertEqual(sum(self.call(node, "DBSIZE") for node in nodes), len(numbers))

    def test_helm_itself_restores_also_on_volumes_that_were_restored_before(self):
        objects = render(**SINGLE, backup=EXAMPLE)
        node = self.start_with_a_value(objects)
        name = self.back_up(objects)
        objects = render_in_cluster(**SINGLE, backup=EXAMPLE, restore={"fromRemote": name})
        for _ in range(2):
            self.call(node, "FLUSHALL")
            self.job("restore", objects)
            self.assertEqual(self.call(node, "GET", "key"), self.value)
        self.assertIn("has keys", self.job("restore", objects, "restore"))

    def test_a_backup_is_retried_only_if_it_has_added_nothing_to_the_claim(self):
        objects = render(**SINGLE, backup=example("backups"))
        node = self.start_with_a_value(objects)
        container = containers_of(pods_of(objects)[JOBS["backup"]])[0]
        volumes = {"auth": self.mounts + "/secrets/auth", "backup": self.mounts + "/backup",
                   "transfer": tempfile.mkdtemp(dir=self.mounts)}
        # A fake tar exits with status 1, as BusyBox's tar does when /transfer is full.
        tar = pathlib.Path(tempfile.mkdtemp(dir=self.mounts), "tar")
        tar.write_text("#!/bin/sh\nexit 1\n")
        tar.chmod(0o755)
        self.environment["PATH"] = "%s:%s" % (tar.parent, self.environment["PATH"])
        self.assertEqual(self.run_container(container, volumes, {}).returncode, 2)
        node.kill()
        self.assertEqual(self.run_container(container, volumes, {}).returncode, 1)
        self.assertEqual(len(list(pathlib.Path(self.mounts).glob("backup/eir/*/*.manifest"))), 1)

    def test_with_a_claim_a_backup_goes_to_both(self):
        objects = render(**SINGLE, backup=example("backups"))
        node = self.start_with_a_value(objects)
        self.job("backup", objects, "upload", **{SECRET: "wrong"})
        self.assertEqual(self.info(node, "eir_last_backup_time"), "0")
        self.call(node, "SET", "newer", "1")
        name = self.back_up(objects)
        self.assertEqual(len(list(pathlib.Path(self.mounts).glob("backup/eir/*/*.manifest"))), 2)
        self.assertIn("has keys", self.restore(name, "restore"))
        self.call(node, "FLUSHALL")
        self.back_up(objects)
        self.assertEqual(len(os.listdir(self.stored)), 2)
        self.restore(name)
        self.assertEqual([self.call(node, "GET", key) for key in ("key", "newer")],
                         [self.value, b"1"])

    def test_a_claim_keeps_flushed_keys_and_a_failed_removal_fails_the_job_after_the_upload(self):
        objects = render(**SINGLE, backup={**example("backups"), "keep": 1})
        node = self.start_with_a_value(objects)
        self.back_up(objects)
        claim = pathlib.Path(self.mounts, "backup", "eir")
        whole, = claim.glob("2*")
        self.call(node, "FLUSHALL")
        for _ in range(2):
            self.assertIn(whole.name + ": it has 1 key", self.job("backup", objects))
        first, newest = sorted(claim.glob("2*"))
        self.assertEqual(first, whole)
        (newest / "nodes.json").unlink()
        (newest / "nodes.json").mkdir()
        self.assertIn("Cannot remove", self.job("backup", objects, "record"))
        self.assertEqual(len(os.listdir(self.stored)), 4)

    def test_users_that_the_nodes_share_stay_as_they_are(self):
        objects = render(shards=2, replicas=0, backup=EXAMPLE)
        nodes = self.start(objects)
        self.call(nodes[0], "CONFIG", "SET", "cluster-share", "users")
        self.call(nodes[0], "ACL", "SETUSER", "late")
        self.back_up(objects)
        for node in nodes:
            wait_until(lambda: self.call(node, "ACL", "USERS") == [b"app", b"default", b"late"])

    def test_a_failed_upload_fails_the_job_and_is_no_backup(self):
        objects = render(**SINGLE, backup=EXAMPLE)
        node = self.start_with_a_value(objects)
        self.assertIn("403", self.job("backup", objects, "upload", **{SECRET: "wrong"}))
        for command in "false; true", "false | true":
            self.job("backup", render(**SINGLE, backup=example(upload=command)), "upload")
        self.stop_storage()
        self.assertRegex(self.job("backup", objects, "upload"),
                         r"(?s)connection refused.*The upload of \S+ has failed")
        self.assertEqual(self.info(node, "eir_last_backup_time"), "0")
        self.assertEqual(self.call(node, "ACL", "USERS"), [b"app", b"default"])

    def test_an_upload_that_is_cut_leaves_the_earlier_backup(self):
        objects = render(**SINGLE, backup=EXAMPLE)
        node = self.start_with_a_value(objects)
        earlier = self.back_up(objects)
        output = self.job("backup", objects, "upload",
                          **{ENDPOINT: self.endpoint_that_cuts(1 << 19)})
        self.assertTrue(self.has_cut)
        self.call(node, "FLUSHALL")
        cut = re.search(r"Uploading (\S+)", output)[1]
        # The storage server removes the partial upload a moment after it has seen the connection
        # break.
        wait_until(lambda: os.listdir(self.stored) == [earlier])
        self.restore(cut, "download")
        self.restore(earlier)
        self.assertEqual(self.call(node, "GET", "key"), self.value)

    def test_what_is_missing_or_damaged_is_not_restored(self):
        streamed, claimed = (render(**SINGLE, backup=example(claim)) for claim in ("", "backups"))
        node = self.start_with_a_value(streamed)
        names = [self.back_up(streamed), self.back_up(claimed)]
        self.call(node, "FLUSHALL")
        self.assertIn("download of missing.tar has failed", self.restore("missing.tar", "download"))
        self.restore(names[0], "download", **{SECRET: "wrong"})
        self.restore(names[0], "download", **{ENDPOINT: self.endpoint_that_cuts(1 << 19)})
        for name in names:
            whole = (self.stored / name).read_bytes()
            half = len(whole) // 2 // 512 * 512
            for kind, data in (("empty", b""), ("half", whole[:half]),
                               ("changed", whole.replace(self.value[:16], bytes(16)))):
                with self.subTest(name=name, kind=kind):
                    (self.stored / (kind + name)).write_bytes(data)
                    self.assertIn("[ERR]", self.restore(kind + name, "restore"))
        self.assertEqual((self.call(node, "DBSIZE"), self.info(node, "eir_restore_mark")),
                         (0, "none"))


if __name__ == "__main__":
    eirtest.main()
