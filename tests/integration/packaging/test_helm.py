"""Tests the chart in packaging/helm without Kubernetes: what it renders, what it refuses, and its
scripts. tests/kubernetes/scenario.py runs it on a real one."""
import base64
import json
import os
import re
import subprocess
import unittest
import urllib.request

import eirtest
from eirtest import wait_until
from hosts.helm_chart import CHART, EVERYTHING, config_of, helm, new_pod, pods_of, render, selected

PROXY = {"proxy": {"enabled": True, "splitDatabases": 0}, "pinnedDatabases": "1-15"}


class Templates(unittest.TestCase):
    NODES = {"StatefulSet/eir", "StatefulSet/eir-witness"}

    @classmethod
    def setUpClass(cls):
        cls.usual, cls.full = render(), render(**EVERYTHING)

    def test_lint(self):
        for values in ({}, EVERYTHING, PROXY):
            done = helm(["lint", "--strict"], values)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_the_defaults_are_six_pods_with_volumes_that_stay(self):
        self.assertEqual(set(self.usual), {
            "StatefulSet/eir", "Service/eir", "Service/eir-nodes", "ConfigMap/eir", "Job/eir-scale",
            "Job/eir-check", "Job/eir-verify", "NetworkPolicy/eir", "PodDisruptionBudget/eir"})
        spec = self.usual["StatefulSet/eir"]["spec"]
        self.assertEqual((spec["replicas"], len(spec["volumeClaimTemplates"])), (6, 1))
        self.assertEqual(set(spec["persistentVolumeClaimRetentionPolicy"].values()), {"Retain"})

    def test_scaling_restarts_no_pod_but_an_option_does(self):
        scaled = render(shards=5, replicas=2)
        self.assertEqual(scaled["StatefulSet/eir"]["spec"]["replicas"], 15)
        before, after, configured = (pods_of(objects)["StatefulSet/eir"] for objects in
                                     (self.usual, scaled, render(config={"timeout": 5})))
        self.assertEqual(before, after)
        self.assertNotEqual(before, configured)

    def test_the_hook_runs_before_upgrade_and_rollback_and_knows_the_pods_that_stay(self):
        job = self.full["Job/eir-scale"]
        self.assertEqual(job["metadata"]["annotations"]["helm.sh/hook"], "pre-upgrade,pre-rollback")
        self.assertIn({"name": "PODS", "value": "eir-0 eir-1 eir-witness-0"},
                      job["spec"]["template"]["spec"]["containers"][0]["env"])

    def test_every_pod_is_restricted_and_has_no_token(self):
        pods = pods_of(self.full)
        self.assertEqual(len(pods), 7)
        for pod in pods.values():
            spec = pod["spec"]
            container, = spec["containers"]
            self.assertIs(spec["automountServiceAccountToken"], False)
            self.assertIs(spec["securityContext"]["runAsNonRoot"], True)
            self.assertEqual(spec["securityContext"]["seccompProfile"], {"type": "RuntimeDefault"})
            self.assertEqual(container["securityContext"], {
                "allowPrivilegeEscalation": False, "readOnlyRootFilesystem": True,
                "capabilities": {"drop": ["ALL"]}})

    def test_the_users_credentials_are_only_mounted_as_files(self):
        text = json.dumps(self.full)
        for word in ('"kind": "Secret"', "secretKeyRef", "subPath"):
            self.assertNotIn(word, text)
        self.assertEqual(render(**EVERYTHING), self.full)
        for name, pod in pods_of(self.full).items():
            self.assertEqual('"key": "cluster-secret"' in json.dumps(pod), name in self.NODES)

    def test_passwords_among_the_options_stand_only_in_a_secret(self):
        for name in "sentinel-password", "tls-key-file-pass", "tls-client-key-file-pass":
            objects = render(**EVERYTHING, config={name: "hunter2", "timeout": 5})
            secret = objects.pop("Secret/eir-secret-options")["data"]["secret.conf"]
            self.assertEqual(base64.b64decode(secret).decode(), name + " hunter2\n")
            self.assertNotIn("hunter2", json.dumps(objects))
            self.assertIn("\ntimeout 5", config_of(objects))
        pods = pods_of(objects)
        changed = pods_of(render(**EVERYTHING, config={name: "other", "timeout": 5}))
        for owner, pod in pods.items():
            self.assertEqual("eir-secret-options" in json.dumps(pod), owner in self.NODES)
            self.assertEqual(pod != changed[owner], owner in self.NODES)
        self.assertEqual(pods["StatefulSet/eir-witness"]["spec"]["containers"][0]["args"][:2],
                         ["--cluster-voter-only", "yes"])

    def test_the_seed_has_all_nodes_and_clients_get_only_data_pods(self):
        seed, service = (self.full["Service/" + name]["spec"] for name in ("eir-nodes", "eir"))
        self.assertEqual((seed["clusterIP"], seed["publishNotReadyAddresses"]), ("None", True))
        self.assertEqual(selected(self.full, seed["selector"]), self.NODES)
        self.assertEqual(selected(self.full, service["selector"]), {"StatefulSet/eir"})
        self.assertEqual(service["ports"][0]["targetPort"], "primary")
        budget = self.full["PodDisruptionBudget/eir"]["spec"]
        self.assertEqual(selected(self.full, budget["selector"]["matchLabels"]), self.NODES)

    def test_only_nodes_reach_the_bus(self):
        policy = self.full["NetworkPolicy/eir"]["spec"]
        self.assertEqual(selected(self.full, policy["podSelector"]["matchLabels"]), self.NODES)
        peers = {port["port"]: rule["from"] for rule in policy["ingress"] for port in rule["ports"]}
        self.assertEqual(set(peers), {6379, 6380, 9121, 16379})
        (bus,), (own, clients) = peers[16379], peers[6379]
        self.assertEqual(selected(self.full, bus["podSelector"]["matchLabels"]), self.NODES)
        self.assertEqual(selected(self.full, own["podSelector"]["matchLabels"]),
                         set(pods_of(self.full)))
        self.assertEqual([clients], EVERYTHING["networkPolicy"]["clients"])

    def test_the_proxy_is_a_second_port_of_the_service(self):
        objects = render(proxy={"enabled": True, "port": 7000, "nodePort": 30000},
                         service={"type": "NodePort"}, networkPolicy=EVERYTHING["networkPolicy"])
        self.assertEqual(objects["Service/eir"]["spec"]["ports"], [
            *self.usual["Service/eir"]["spec"]["ports"],
            {"name": "proxy", "port": 7000, "targetPort": "proxy", "nodePort": 30000}])
        pod = pods_of(objects)["StatefulSet/eir"]
        self.assertIn({"name": "proxy", "containerPort": 6380},
                      pod["spec"]["containers"][0]["ports"])
        self.assertIn("\nproxy-port 6380\n", pod["metadata"]["annotations"]["eir/config"])
        self.assertEqual(objects["NetworkPolicy/eir"], self.full["NetworkPolicy/eir"])

    def test_the_notes_give_a_pinned_database_as_the_address_of_the_proxy(self):
        for pinned, text in (("3-15", "redis://eir.shop.svc.cluster.local:6380/3,"),
                             (0, ":6380/0,"), ("", "set pinnedDatabases=1-15")):
            done = helm(["install", "eir", "--namespace", "shop", "--dry-run=client"],
                        {"proxy": {"enabled": True}, "pinnedDatabases": pinned})
            self.assertIn(text, done.stdout.partition("NOTES:")[2], done.stderr)

    def test_the_service_keeps_a_client_on_one_pod_only_if_asked(self):
        """The Service has no session affinity by default, since all clients behind one NAT would
        share a pod."""
        self.assertNotIn("sessionAffinity", render(**PROXY)["Service/eir"]["spec"])
        objects = render(**PROXY, service={"sessionAffinity": "ClientIP"})
        self.assertEqual(objects["Service/eir"]["spec"]["sessionAffinity"], "ClientIP")

    def test_all_nodes_announce_the_address_of_the_proxy(self):
        for address in "cache.example.com:6380", "192.0.2.1:65535", "[2001:db8::1]:1":
            pods = pods_of(render(shards=1, proxy={"enabled": True, "announce": address}))
            for name in (*self.NODES, "Job/eir-check"):
                self.assertIn("proxy-announce " + address,
                              pods[name]["metadata"]["annotations"]["eir/config"].splitlines())
        self.assertNotIn("proxy-announce", json.dumps(render(**PROXY)))

    def test_databases_stay_pinned_without_the_proxy(self):
        config = config_of(render(pinnedDatabases=0))
        self.assertEqual(re.findall(r".*(?:proxy|pinned).*", config),
                         ["cluster-pinned-databases 0"])

    def test_pinned_databases_other_than_0_are_protected_from_eviction(self):
        for pinned, config, expected in (
                ("", {}, []), (0, {}, []), (3, {}, ["3"]), ("0-15", {}, ["1-15"]),
                ("0,10-20,30", {}, ["10-20,30"]), ("1-15", {"noeviction-databases": "0-3"}, ["0-3"]),
                ("1-15", {"noeviction-databases": ""}, ['""'])):
            text = config_of(render(pinnedDatabases=pinned, config=config))
            self.assertEqual(re.findall(r"noeviction-databases (.*)", text), expected)

    def test_prometheus_logs_in_only_with_a_secret_of_its_own(self):
        self.assertNotIn("basicAuth", self.full["ServiceMonitor/eir"]["spec"]["endpoints"][0])
        monitor = render(serviceMonitor={"enabled": True, "loginSecret": "1"})["ServiceMonitor/eir"]
        self.assertEqual(monitor["spec"]["endpoints"][0]["basicAuth"],
                         {key: {"name": "1", "key": key} for key in ("username", "password")})

    def test_each_node_is_scraped_once(self):
        labels = self.full["ServiceMonitor/eir"]["spec"]["selector"]["matchLabels"]
        self.assertEqual([name for name, item in self.full.items() if item["kind"] == "Service"
                          and labels.items() <= item["metadata"]["labels"].items()],
                         ["Service/eir-nodes"])

    def test_only_a_cache_accepts_a_loss(self):
        cache = render(persistence={"enabled": False})
        self.assertNotIn("volumeClaimTemplates", cache["StatefulSet/eir"]["spec"])
        self.assertIn("cluster-accept-loss yes", config_of(cache))
        self.assertNotIn("cluster-accept-loss", config_of(self.usual))
        for release in (cache, self.usual):
            self.assertIn("activedefrag yes", config_of(release))

    def test_wrong_values_are_refused_with_the_reason(self):
        for values, reason in (
                ({"auth": {}}, "set auth.secret"), ({"image": {}}, "set image.repository"),
                ({"shards": 0}, "shards"), ({"shard": 5}, "shard"),
                ({"mode": "standalone"}, "set shards to 1"),
                ({**PROXY, "mode": "standalone", "shards": 1}, "needs mode cluster"),
                ({**PROXY, "shards": 1, "replicas": 0}, "more than one pod"),
                ({"proxy": {"enabled": True, "port": 6379}}, "must differ"),
                ({"proxy": {"enabled": True, "nodePort": 30000}}, "proxy.nodePort needs"),
                ({"proxy": {"announce": "a:1"}}, "proxy.announce needs proxy.enabled"),
                *(({"proxy": {"enabled": True, "announce": address}}, "announce")
                  for address in ("a", ":1", "a:0", "a:65536", "redis://a:1", "a:1\nport 1")),
                ({"config": {"proxy-announce": "a:1"}}, "config.proxy-announce cannot be set"),
                ({"pinnedDatabases": "1\nport 1"}, "pinnedDatabases"),
                ({"config": {"proxy-port": 1}}, "config.proxy-port cannot be set"),
                ({"auth": {"enabled": False}}, "for a single pod"),
                ({"resources": {"limits": {"memory": None}}}, "memory"),
                ({"backup": {"schedule": "@daily"}}, "need backup.claim"),
                ({"config": {"requirepass": "x"}}, "config.requirepass cannot be set"),
                ({"config": {"tls-cluster": False}}, "config.tls-cluster cannot be set"),
                ({"config": {"appendonly": False}}, "config.appendonly cannot be set"),
                ({"config": {"timeout": "1\nport 1"}}, "timeout")):
            with self.subTest(values):
                done = helm(["template", "eir"], values)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(reason, done.stderr)


class Start(eirtest.TestCase):
    """Tests the start script and configuration that the Helm chart renders. A local directory
    stands in for the pod's mounted volumes."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        config = {"cluster-rebalance": True, "repl-backlog-size": 20000000,
                  "sentinel-password": 'a "b" c'}
        cls.objects = render(shards=1, config=config)

    def pod(self, *words):
        return new_pod(self, self.objects, *words)

    def test_options_and_passwords(self):
        node = self.pod("one \"'$#\\x\n\ntwo").start()
        node.client(password="one \"'$#\\x").close()
        node.client(user="app", password="app").close()
        with node.client() as client:
            self.assertEqual(client.ask("AUTH", "").code, "WRONGPASS")
            client.call("AUTH", "two")
            for name, value in {"maxmemory": str(6 << 30), "availability-zone": "host-a",
                                "cluster-shards": "1", "cluster-rebalance": "yes",
                                "repl-backlog-size": "20000000",
                                "sentinel-password": 'a "b" c'}.items():
                self.assertEqual(client.call("CONFIG", "GET", name)[1].decode(), value)

    def test_only_a_removed_node_starts_afresh(self):
        def call(node, *words):
            return wait_until(lambda: node.client(password="a").text(*words))

        def is_member(node):
            return "eir_consensus:on" in call(node, "CLUSTER", "INFO")

        def restart(node):
            node.process.terminate()
            node.process.wait()
            return call(node.start(), "CLUSTER", "MYID")

        first = self.pod("a").start()
        self.pod("a", "eir-1", first.port).start()
        wait_until(lambda: is_member(first), what="the cluster forms")
        spare = self.pod("a", "eir-2", first.port).start()
        wait_until(lambda: is_member(spare), what="the spare joins")
        self.assertEqual(call(spare, "CLUSTER", "MYID"), restart(spare))
        call(spare, "CLUSTER", "RESET")
        self.assertNotEqual(call(spare, "CLUSTER", "MYID"), restart(spare))
        self.assertTrue(os.path.exists(os.path.join(spare.folder, "data/removed/nodes.conf")))

    def test_a_pod_gets_clients_of_the_proxy_only_while_it_is_a_member(self):
        objects = render(shards=1, **PROXY)

        def start(name, seed="{port}"):
            ports = eirtest.free_port(), eirtest.free_port()
            more = "--proxy-port", str(ports[0]), "--http-port", str(ports[1])
            return new_pod(self, objects, "a", name, seed, more).start(), *ports

        def is_ready(port):
            try:
                with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                        "http://127.0.0.1:%d/ready" % port):
                    return True
            except urllib.error.HTTPError:
                return False

        first, first_proxy_port, _ = start("eir-0")
        start("eir-1", first.port)
        wait_until(lambda: eirtest.Client(first_proxy_port, password="a").call("SET", "a", 1))
        spare, proxy_port, http_port = start("eir-2", first.port)
        wait_until(lambda: is_ready(http_port), what="the new pod is ready")
        self.assertIn("eir_consensus:on", spare.client(password="a").text("CLUSTER", "INFO"))
        with eirtest.Client(proxy_port, password="a") as client:
            self.assertEqual(client.pipeline([("MGET", "a", "b"), ("SELECT", 15), ("SET", "a", 2),
                                              ("RENAME", "a", "b")]), [[b"1", None], *["OK"] * 3])
        # Reset the node, as happens when the cluster is scaled in.
        spare.client(password="a").call("CLUSTER", "RESET")
        wait_until(lambda: not is_ready(http_port), what="the removed pod is not ready")

    def test_a_single_pod_serves_without_a_password_and_keeps_its_keys(self):
        objects = render(shards=1, replicas=0, auth={"enabled": False})
        self.assertNotIn("secretName", json.dumps(objects))
        node = new_pod(self, objects, None).start()
        wait_until(lambda: node.client().call("SET", "key", "value"))
        self.assertEqual(node.client().call("CONFIG", "GET", "protected-mode")[1], b"no")
        node.process.terminate()
        node.process.wait()
        node.start()
        self.assertEqual(wait_until(lambda: node.client().call("GET", "key")), b"value")

    def test_a_new_config_map_does_not_reach_a_pod_of_the_former_revision(self):
        mistyped = render(shards=1, config={"timeot": 5})["ConfigMap/eir"]
        node = new_pod(self, {**self.objects, "ConfigMap/eir": mistyped}, "a").start()
        self.assertEqual(node.client(password="a").call("CONFIG", "GET", "repl-backlog-size")[1],
                         b"20000000")

    def test_an_empty_password_is_refused(self):
        self.assertIn("password of the Secret is empty", self.refuse_to_start(self.pod("\n")))


class Hook(unittest.TestCase):
    """Tests files/scale.sh, with a cluster's replies mocked in place of eir-cli. The script is told
    to keep the pods eir-0 and eir-1."""

    MOCK = "alias eir-cli=:\n" + (CHART / "files" / "cli.sh").read_text() + """
        fail() { echo "$*"; exit 1; }
        sleep() { :; }
        info() { printf '%s\\n' "$INFO"; }
        cli() {
            case $* in
                *NODES) printf '%s\\n' "$NODES" ;;
                *'--cluster scale'*) echo "cli $*"; return "$SCALE_STATUS" ;;
                *) echo "cli $*" ;;
            esac
        }
    """
    STAYING = ["a 10.0.0.1:6379@16379,eir-0.nodes myself,master - 0 0 1 connected 0-16000",
               "b 10.0.0.2:6379@16379,eir-1.nodes slave a 0 0 1 connected"]
    INFO = "cluster_state:%s\neir_consensus:on\neir_shards_wanted:%d\neir_replicas_wanted:1"

    def hook(self, others, info=INFO % ("ok", 2), scale_status=0):
        """Runs the chart's scale.sh against a mock. Returns its exit status, and the SCALE and
        del-node commands that it issued."""
        done = subprocess.run(
            ["sh", "-c", self.MOCK + (CHART / "files" / "scale.sh").read_text()], check=False,
            capture_output=True, text=True,
            env={"PATH": os.environ["PATH"], "INFO": info, "SCALE_STATUS": str(scale_status),
                 "NODES": "\n".join(self.STAYING + others), "PODS": "eir-0 eir-1", "SHARDS": "1",
                 "REPLICAS": "1", "DOMAIN": "nodes", "WITNESS": "eir-witness-0",
                 "TIMEOUT_SECONDS": "1"})
        self.assertEqual(done.stderr, "")
        return done.returncode, re.findall(r"(?m)^cli .*(SCALE.*|del-node \S+ \w+)", done.stdout)

    def test_empty_pods_are_removed_unless_they_are_down(self):
        self.assertEqual(self.hook(["c 10.0.0.3:6379@16379,eir-10.nodes master - 0 0 0 connected",
                                    "d :0@0,eir-3.nodes master,fail - 0 0 0 disconnected"]),
                         (0, ["del-node eir-0.nodes:6379 c"]))

    def test_a_departing_pod_with_data_fails_the_release_and_restores_the_shape(self):
        for line in ("c 10.0.0.3:6379@16379,eir-10.nodes master - 0 0 2 connected 16001-16383",
                     "c 10.0.0.3:6379@16379,eir-2.nodes slave a 0 0 1 connected",
                     "c :0@0 master,fail - 0 0 2 disconnected 16001-16383"):
            self.assertEqual(self.hook([line]), (1, ["SCALE SHARDS 2 REPLICAS 1"]), line)

    def test_a_failed_replica_departs_once_the_shape_is_reached_without_it(self):
        line = "c 10.0.0.3:6379@16379,eir-2.nodes slave,%s a 0 0 1 disconnected"
        refused = (1, ["SCALE SHARDS 2 REPLICAS 1"])
        self.assertEqual(self.hook([line % "fail"]), (0, []))
        self.assertEqual(self.hook([line % "fail"], scale_status=1), refused)
        self.assertEqual(self.hook([line % "fail?"]), refused)

    def test_a_shape_that_is_not_reached_removes_nobody(self):
        self.assertEqual(self.hook(["c 10.0.0.3:6379@16379,eir-2.nodes master - 0 0 0 connected"],
                                   scale_status=1), (1, ["SCALE SHARDS 2 REPLICAS 1"]))

    def test_a_scale_out_does_not_wait_for_pods_that_start_after_it(self):
        self.assertEqual(self.hook(["d :0@0,eir-3.nodes master,fail - 0 0 0 disconnected"],
                                   scale_status=1), (0, ["SCALE SHARDS 1 REPLICAS 1"]))

    def test_a_cluster_that_is_down_can_be_upgraded_in_its_shape(self):
        self.assertEqual(self.hook([], self.INFO % ("fail", 1)), (0, []))

    def test_without_an_answer_the_release_fails(self):
        self.assertEqual(self.hook([], "Connection timed out"), (1, []))

    def test_an_error_is_not_taken_for_absence(self):
        for answer in ("Temporary failure in name resolution", "NOAUTH Authentication required.",
                       "cluster_state:ok\ncluster_slots_assigned:16384\neir_consensus:off"):
            self.assertEqual(self.hook([], answer), (1, []), answer)

    def test_a_rollback_needs_no_running_pod(self):
        for answer in ("Connection refused", "Name or service not known", "Name does not resolve",
                       "cluster_state:fail\ncluster_slots_assigned:0"):
            self.assertEqual(self.hook([], answer), (0, []), answer)


if __name__ == "__main__":
    eirtest.main()
