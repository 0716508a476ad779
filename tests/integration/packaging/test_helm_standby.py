"""Tests the chart's values for a pair of clusters, and its Jobs on a standby."""
import json
import os
import subprocess
import unittest

import eirtest
from eirtest import wait_until
from hosts.helm_chart import (JobsCase, config_of, helm, moved, new_pod, pods_of, render, selected,
                              write_files)

PASSWORD = "a \"b\" \\x41 'c' $d & #e"


class Templates(unittest.TestCase):
    def test_the_other_site_reaches_only_the_client_port_of_data_pods(self):
        site = [{"ipBlock": {"cidr": "203.0.113.0/24"}}]
        objects = render(shards=1, proxy={"enabled": True}, networkPolicy={"standby": site},
                         standby={"service": {"enabled": True, "port": 7000}})
        service = objects["Service/eir-site"]["spec"]
        self.assertEqual(service["type"], "LoadBalancer")
        self.assertEqual(service["ports"], [dict(name="client", port=7000, targetPort="client")])
        self.assertEqual(selected(objects, service["selector"]), {"StatefulSet/eir"})
        self.assertIn({"ports": [{"port": 6379}], "from": site},
                      objects["NetworkPolicy/eir"]["spec"]["ingress"])

    def test_the_link_has_tls_if_this_site_has(self):
        for standby, has_tls in (({}, False), ({"secret": "a"}, True), ({"tls": True}, True),
                                 ({"secret": "a", "tls": False}, False)):
            config = config_of(render(tls={"secret": "tls"}, standby=standby))
            self.assertEqual("\nstandby-tls yes\n" in config, has_tls, standby)

    def test_only_nodes_get_the_password(self):
        self.assertNotIn("hunter2", json.dumps(render(standby={"password": "hunter2"})))
        for name, pod in pods_of(render(standby={"secret": "site-login"})).items():
            self.assertEqual("site-login" in json.dumps(pod), name == "StatefulSet/eir")

    def test_values_that_cannot_work_are_refused(self):
        for values, reason in (
                ({"standby": {"secret": "a", "password": "b"}}, "only one of"),
                ({"standby": {"tls": True}}, "needs tls.secret"),
                ({"standby": {"password": "a\nport 1"}}, "password"),
                ({"standby": {"service": {"type": "ClusterIP", "nodePort": 1}}}, "needs the type"),
                ({"standby": {"service": {"enabled": True}}, "shards": 1, "replicas": 0},
                 "more than one pod"),
                ({"service": {"enabled": False}}, "enabled"),
                ({"config": {"standby-auth": "a"}}, "cannot be set")):
            self.assertIn(reason, helm(["template", "eir"], values).stderr)


class Nodes(JobsCase):
    def call(self, node, *words):
        with node.client(password=self.password) as client:
            return client.call(*words)

    def test_a_node_gets_the_login_unchanged(self):
        for login in {"password": PASSWORD}, {"secret": "login"}:
            node = new_pod(self, render(standby={"user": "site", **login}), self.password)
            if "secret" in login:
                write_files(node.folder, {"secrets/standby/password": PASSWORD})
            node.start()
            for name, value in ("standby-user", "site"), ("standby-auth", PASSWORD):
                self.assertEqual(self.call(node, "CONFIG", "GET", name)[1], value.encode())

    def check_backups_are_skipped(self):
        backup = {"claim": "backups", "schedule": "@daily"}
        self.assertIn("takes no backups", self.hook("backup", render(backup=backup)))
        objects = render(backup={**backup, "remote": {"image": "a", "upload": "false"}})
        os.mkdir(self.mounts + "/transfer")
        for container in pods_of(objects)["CronJob/eir-backup"]["spec"]["initContainers"]:
            own = {item["name"]: moved(item["value"], self.mounts) for item in container["env"]}
            subprocess.run([moved(word, self.mounts) for word in container["command"]],
                           env={**own, **self.environment}, check=True)
        self.assertEqual(self.hook("backup", objects), "")
        self.assertEqual(os.listdir(self.mounts + "/backup"), [])

    def test_the_jobs_leave_the_shards_of_a_standby_alone(self):
        objects = render(shards=2)
        nodes = self.start(objects)
        wait_until(lambda: self.call(nodes[0], "CLUSTER", "STANDBY", "PAIR", "5a" * 20, "STANDBY",
                                     "127.0.0.1", eirtest.free_port()))
        wait_until(lambda: all("eir_standby_role" in self.state(node) for node in nodes))
        self.check_backups_are_skipped()
        for name in "check", "scale", "verify":
            self.hook(name, objects)
        self.assertIn("stays at 2 shards", self.hook("scale", render(shards=3)))
        self.assertIn("active cluster in first", self.hook("scale", render(shards=1), 1))
        self.hook("scale", render(shards=3, replicas=2))
        wanted = {"eir_shards_wanted": "2", "eir_replicas_wanted": "2"}
        wait_until(lambda: wanted.items() <= self.state(nodes[0]).items())


if __name__ == "__main__":
    eirtest.main()
