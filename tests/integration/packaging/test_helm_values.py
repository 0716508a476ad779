"""Tests the chart as charts are used: the usual values, as a dependency, and in upgrades."""
import base64
import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import eirtest
from hosts.helm_chart import (CHART, EVERYTHING, REQUIRED, config_of, environment_of, helm,
                              objects_of, pods_of, render, selected, write_files, yaml)

HERE = pathlib.Path(__file__).parent
NODES = ("StatefulSet/eir", "StatefulSet/eir-witness")
USUAL = {
    **EVERYTHING, "commonLabels": {"owner": "shop", "app.kubernetes.io/name": "other"},
    "service": {"type": "LoadBalancer", "port": 7000, "nodePort": 30000, "labels": {"a": "b"},
                "annotations": {"c": "d"}, "loadBalancerSourceRanges": ["10.0.0.0/8"]},
    "serviceAccount": {"create": True, "annotations": {"role": "reader"}},
    "extraEnv": [{"name": "TZ", "value": "UTC"}], "extraVolumes": [{"name": "log", "emptyDir": {}}],
    "extraVolumeMounts": [{"name": "log", "mountPath": "/log"}],
    "initContainers": [{"name": "first", "image": "other"}],
    "topologySpreadConstraints": [{"topologyKey": "rack", "maxSkew": 2}],
    "persistence": {"labels": {"backup": "daily"}, "annotations": {"tier": "fast"}},
    "jobs": {"labels": {"e": "f"}, "annotations": {"g": "h"}, "podLabels": {"inject": "false"},
             "podAnnotations": {"mesh": "off"}, "activeDeadlineSeconds": 500},
    "prometheusRule": {"enabled": True, "labels": {"release": "prometheus"}}}


class UsualValues(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.objects = render(**USUAL)
        cls.pods = pods_of(cls.objects)

    def test_common_labels_are_everywhere_but_in_what_cannot_change(self):
        for item in (*self.objects.values(), *self.pods.values()):
            labels = item["metadata"]["labels"]
            self.assertEqual((labels["owner"], labels["app.kubernetes.io/name"]), ("shop", "eir"))
        spec = self.objects["StatefulSet/eir"]["spec"]
        self.assertNotIn("owner", spec["selector"]["matchLabels"])
        self.assertEqual(spec["volumeClaimTemplates"][0]["metadata"],
                         {"name": "data", **USUAL["persistence"]})

    def test_service(self):
        service = self.objects["Service/eir"]
        self.assertEqual(service["metadata"]["labels"]["a"], "b")
        self.assertEqual(service["metadata"]["annotations"], {"c": "d"})
        del service["spec"]["selector"]
        self.assertEqual(service["spec"], {
            "type": "LoadBalancer", "loadBalancerSourceRanges": ["10.0.0.0/8"], "ports": [
                {"name": "client", "port": 7000, "targetPort": "primary", "nodePort": 30000}]})

    def test_no_hook_needs_an_account_or_a_secret_that_is_created_after_it(self):
        self.assertEqual(self.objects["ServiceAccount/eir"]["metadata"]["annotations"],
                         {"role": "reader"})
        for name, pod in self.pods.items():
            is_early = name in ("Job/eir-check", "Job/eir-scale")
            self.assertEqual(pod["spec"].get("serviceAccountName"), None if is_early else "eir")
            for volume in pod["spec"]["volumes"] if is_early else []:
                self.assertTrue("emptyDir" in volume or "downwardAPI" in volume
                                or volume["secret"]["optional"], volume)
        for pod in pods_of(render(serviceAccount={"name": "ours"})).values():
            self.assertEqual(pod["spec"]["serviceAccountName"], "ours")

    def test_additions_to_the_nodes_pods(self):
        for name in NODES:
            spec = self.pods[name]["spec"]
            container, = spec["containers"]
            self.assertEqual(spec["initContainers"], USUAL["initContainers"])
            self.assertIn(USUAL["extraVolumes"][0], spec["volumes"])
            self.assertIn(USUAL["extraEnv"][0], container["env"])
            self.assertIn(USUAL["extraVolumeMounts"][0], container["volumeMounts"])
            spread, = spec["topologySpreadConstraints"]
            self.assertEqual((spread["topologyKey"], spread["maxSkew"]), ("rack", 2))
            self.assertEqual(selected(self.objects, spread["labelSelector"]["matchLabels"]),
                             set(NODES))

    def test_jobs_have_labels_annotations_and_a_deadline(self):
        for name in self.pods.keys() - NODES:
            job = self.objects[name]["spec"].get("jobTemplate", self.objects[name])
            own, pod = job["metadata"], self.pods[name]["metadata"]
            self.assertEqual((own["labels"]["e"], own["annotations"]["g"], pod["labels"]["inject"],
                              pod["annotations"]["mesh"], job["spec"]["activeDeadlineSeconds"]),
                             ("f", "h", "false", "off", 500))

    def test_hooks_run_in_order(self):
        weights = [int(self.objects["Job/eir-" + name]["metadata"]["annotations"]
                       ["helm.sh/hook-weight"]) for name in ("check", "scale", "verify", "restore")]
        self.assertLess(weights[0], weights[1])
        self.assertLess(weights[2], weights[3])

    def test_a_rollout_gives_the_network_time(self):
        spec = self.objects["StatefulSet/eir"]["spec"]
        self.assertIn("\nMIN_READY_SECONDS=30\n", self.objects["ConfigMap/eir"]["data"]["stop"])
        self.assertEqual(spec["template"]["spec"]["containers"][0]["lifecycle"],
                         {"preStop": {"exec": {"command": ["sh", "/etc/eir/stop", "145"]}}})

    def test_kubernetes_counts_a_pod_as_available_once_it_is_ready(self):
        """Otherwise Kubernetes 1.37 would delete all young pods at once."""
        slow = render(minReadySeconds=100)["StatefulSet/eir"]
        self.assertEqual(slow["spec"]["minReadySeconds"], 0)
        self.assertEqual(slow, render()["StatefulSet/eir"])

    def test_images(self):
        digest, mirror = "sha256:" + "0" * 64, {"imageRegistry": "mirror"}
        for image, shared, wanted in (
                ({"registry": "a.io"}, {}, "a.io/eir:1"),
                ({"registry": "a.io"}, mirror, "mirror/eir:1"),
                ({"repository": "a.io/eir"}, mirror, "a.io/eir:1"),
                ({}, {"imageRegistry": "m.io/"}, "m.io/eir:1"),
                ({"digest": digest}, {}, "eir:1@" + digest),
                ({"digest": digest, "tag": ""}, {}, "eir@" + digest)):
            pods = pods_of(render(**{"image": {**REQUIRED["image"], **image}, "global": shared}))
            self.assertEqual({pod["spec"]["containers"][0]["image"] for pod in pods.values()},
                             {wanted})

    def test_values_that_yaml_would_change(self):
        objects = render(fullnameOverride="no", persistence={"storageClass": "-"},
                         config={"tls-auth-clients-user": False, "unixsocketperm": 770})
        self.assertIn("Service/no", objects)
        self.assertNotIn(False, [item["metadata"]["name"] for item in objects.values()])
        for line in "\ntls-auth-clients-user off\n", "\nunixsocketperm 770":
            self.assertIn(line, config_of(objects))
        claim, = objects["StatefulSet/no"]["spec"]["volumeClaimTemplates"]
        self.assertEqual(claim["spec"]["storageClassName"], "")
        pods = pods_of(objects_of(helm(["template", "eir", "--set", "image.tag=20260101"], {})))
        self.assertEqual(pods["StatefulSet/eir"]["spec"]["containers"][0]["image"], "eir:20260101")

    def refusal_of(self, text):
        """Returns Helm's error output for values given as YAML text, which allows spellings that
        JSON lacks."""
        done = subprocess.run(["helm", "template", "eir", CHART, "--values", "-"], input="\n".join(
            [yaml.safe_dump(REQUIRED), text]), capture_output=True, text=True, check=False)
        return done.stderr

    def test_a_password_that_yaml_reads_as_something_else_is_refused(self):
        for word in "12345678901234567890", "0123", "0x1f", "1e3", "1_000", "on":
            self.assertIn("put the value of sentinel-password in quotes",
                          self.refusal_of("config: {sentinel-password: %s}" % word))
        for words, values, wanted in (([], {"config": {"sentinel-password": "0123"}}, "0123"),
                                      (["--set", "config.sentinel-password=123"], {}, "123")):
            objects = objects_of(helm(["template", "eir", *words], values))
            secret = objects["Secret/eir-secret-options"]
            self.assertEqual(base64.b64decode(secret["data"]["secret.conf"]).decode(),
                             "sentinel-password %s\n" % wanted)

    def test_a_number_may_still_stand_for_a_text_that_is_no_password(self):
        self.assertIn("\nhash-seed 42", config_of(render(
            config={"hash-seed": 42})))

    def test_a_number_that_helm_cannot_hold_is_refused(self):
        for text in ("config: {repl-backlog-ttl: 9223372036854775807}",
                     "config: {cluster-blacklist-ttl: -12345678901234567890}",
                     "pinnedDatabases: 12345678901234567890"):
            self.assertIn("in quotes", self.refusal_of(text))
        self.assertIn("\nrepl-spill-limit 17179869184", config_of(render(
            config={"repl-spill-limit": 2 ** 34})))

    def test_values_that_cannot_work_are_refused(self):
        for values, reason in (({"fullnameOverride": "abc-"}, "no name for a Service"),
                               ({"image": {"repository": "eir", "tag": 1.0}}, "in quotes"),
                               ({"config": {"unixsocketperm": 0o770}}, "in quotes"),
                               ({"service": {"nodePort": 30000}}, "needs service.type"),
                               ({"extraVolumes": [{"name": "config"}]}, "config is taken")):
            self.assertIn(reason, helm(["template", "eir"], values).stderr)

    def test_fullname_override_names_everything(self):
        objects = render(**USUAL, fullnameOverride="store")
        self.assertEqual({name.replace("/store", "/eir") for name in objects}, set(self.objects))
        self.assertNotIn("eir-nodes", json.dumps(objects))

    def test_the_chart_has_the_present_alert_rules(self):
        self.assertEqual((CHART / "files/alerts.yml").read_text(),
                         (CHART.parent / "monitoring/alerts.yml").read_text(),
                         "copy packaging/monitoring/alerts.yml to packaging/helm/files")

    @unittest.skipUnless(shutil.which("promtool"), "promtool is not installed")
    def test_the_rules_fire_only_for_their_release(self):
        series = [{"series": 'redis_up{namespace="%s", job="%s"}' % pair, "values": "0x9"}
                  for pair in (("shop", "eir-nodes"), ("shop", "b"), ("c", "eir-nodes"))]
        series += [{**item, "series": item["series"].replace("redis_up", "eir_silent_seconds")}
                   for item in series]
        cases = {"rule_files": ["rules"], "tests": [{
            "interval": "1m", "input_series": series, "promql_expr_test": [{
                "eval_time": "5m", "expr": "count by (namespace, job) (ALERTS)",
                "exp_samples": [{"labels": '{namespace="shop", job="eir-nodes"}', "value": 1}]}]}]}
        with tempfile.TemporaryDirectory() as folder:
            write_files(folder, {"rules": json.dumps(self.objects["PrometheusRule/eir"]["spec"]),
                                 "cases": json.dumps(cases)})
            done = subprocess.run(["promtool", "test", "rules", "cases"], cwd=folder, text=True,
                                  capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


class Copies(unittest.TestCase):
    """Tests on copies of the Helm chart, changed so that Helm's `lookup` finds the StatefulSets
    that the test supplies."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.parent = pathlib.Path(folder.name)
        self.chart = shutil.copytree(CHART, self.parent / "charts/eir")

    def run_already(self, objects):
        sets = {"items": [item for item in objects.values() if item["kind"] == "StatefulSet"]}
        text = (CHART / "templates/_lookup.tpl").read_text()
        (self.chart / "templates/_lookup.tpl").write_text(text.replace(
            'lookup "apps/v1" "StatefulSet" .Release.Namespace ""',
            "fromJson " + json.dumps(json.dumps(sets))))

    def upgrade(self, **values):
        return helm(["template", "eir", "--namespace", "shop", "--is-upgrade"], values, self.chart)

    def application(self, **aliases):
        dependencies = [{"name": "eir", "version": "*", "alias": alias,
                         "condition": alias + ".enabled"} for alias in aliases]
        write_files(self.parent, {"Chart.yaml": json.dumps({
            "apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": dependencies})})
        values = {alias: {**REQUIRED, **own} for alias, own in aliases.items()}
        return objects_of(helm(["template", "shop", "--is-upgrade"], values, self.parent))

    def test_a_dependency_twice_in_one_release(self):
        objects = self.application(cache={"enabled": True}, store={"enabled": True},
                                   unused={"enabled": False})
        self.assertEqual(len(objects), 2 * len(render()))
        for name in "shop-cache", "shop-store":
            for service in name, name + "-nodes":
                selector = objects["Service/" + service]["spec"]["selector"]
                self.assertEqual(selected(objects, selector), {"StatefulSet/" + name})

    def test_a_dependency_that_chart_0_1_installed_under_an_alias_keeps_its_name(self):
        former = self.application(cache={"nameOverride": "eir"})
        former["StatefulSet/shop-eir"]["metadata"]["labels"]["helm.sh/chart"] = "cache-0.1.0"
        self.run_already(former)
        sets = [name for name in self.application(cache={}, store={}) if "StatefulSet" in name]
        self.assertEqual(sorted(sets), ["StatefulSet/shop-eir", "StatefulSet/shop-store"])

    def test_the_values_of_chart_0_1_give_the_same_objects(self):
        shutil.copy(HERE / "helm_values_0.1.yaml", self.chart / "values.yaml")
        for values in {}, EVERYTHING:
            reused, usual = objects_of(self.upgrade(**values)), render(**values)
            self.assertEqual(usual["Service/eir"]["spec"].pop("type"), "ClusterIP")
            self.assertEqual(reused, usual)

    def test_what_cannot_change_is_as_in_chart_0_1(self):
        objects = render()
        self.assertEqual(objects["ConfigMap/eir"]["metadata"]["annotations"],
                         {"eir/fixed": "mode=cluster persistence=true tls=false"})
        spec = objects["StatefulSet/eir"]["spec"]
        fixed = yaml.safe_load("""
            serviceName: eir-nodes
            podManagementPolicy: Parallel
            selector:
              matchLabels: {app.kubernetes.io/name: eir, app.kubernetes.io/instance: eir,
                            app.kubernetes.io/component: node, eir/role: data}
            volumeClaimTemplates:
              - metadata: {name: data}
                spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}""")
        self.assertEqual({key: spec[key] for key in fixed}, fixed)
        self.assertIn("StatefulSet/shop-eir", objects_of(helm(["template", "shop"], {})))

    def test_other_claims_and_names_are_refused_before_any_hook(self):
        self.run_already(render(shards=1, persistence={"size": "1536Mi"}))
        same = {"size": "1.5Gi"}
        objects_of(self.upgrade(shards=1, persistence=same))
        for values in ({"persistence": {"size": "2Gi"}}, {"witness": {"size": "2Gi"}},
                       {"persistence": {**same, "storageClass": "fast"}},
                       {"persistence": {**same, "labels": {"a": "b"}}},
                       {"fullnameOverride": "other"}, {"nameOverride": "other"}):
            done = self.upgrade(**{"shards": 1, "persistence": same, **values})
            self.assertIn("cannot be changed", done.stderr, values)

    def test_the_check_knows_what_an_upgrade_does(self):
        self.run_already(render())
        for values, wanted in (({"shards": 4}, ("", "")), ({"shards": 2}, ("", "yes")),
                               ({"config": {"timeout": 5}}, ("yes", "")),
                               ({"config": {"timeout": 5}, "checks": {"lastCopy": False}},
                                ("", ""))):
            found = environment_of(pods_of(objects_of(self.upgrade(**values)))["Job/eir-check"])
            self.assertEqual((found["RESTARTS"], found["SHRINKS"]), wanted, values)


if __name__ == "__main__":
    eirtest.main()
