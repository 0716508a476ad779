"""The alert rules and the dashboard of packaging/monitoring.

alerts_test.yml tests the rules' logic on invented series. Here a real Prometheus shows that real
nodes give the series which the rules and the dashboard expect."""
import json
import os
import pathlib
import re
import subprocess
import sys
import unittest

import backups
import eirtest
from certificates import Authority
from eirtest import wait_until
from web.pages import PagesCase
from web.prometheus import PROMETHEUS, PROMTOOL, Prometheus

try:
    import yaml
except ImportError:
    print("skipped: python3-yaml is not installed")
    sys.exit(eirtest.SKIPPED)

ROOT = pathlib.Path(eirtest.ROOT)
ALERTS = ROOT / "packaging/monitoring/alerts.yml"
CASES = ROOT / "tests/integration/packaging/alerts_test.yml"
RULES = [rule for group in yaml.safe_load(ALERTS.read_text())["groups"] for rule in group["rules"]]
DASHBOARD = json.loads((ROOT / "packaging/monitoring/dashboard.json").read_text())
QUERIES = [(panel["title"], target["expr"])
           for panel in DASHBOARD["panels"] for target in panel.get("targets", [])]


class Files(unittest.TestCase):
    @unittest.skipUnless(PROMTOOL, "promtool is not installed")
    def test_promtool_passes(self):
        for words in (["check", "rules", "--lint-fatal", ALERTS], ["test", "rules", CASES]):
            done = subprocess.run([PROMTOOL, *words], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_each_alert_fires_in_a_case_and_is_in_the_manual(self):
        names = {rule["alert"] for rule in RULES}
        self.assertEqual(set(re.findall(r'alertname="(\w+)"', CASES.read_text())), names)
        manual = (ROOT / "docs/reference/metrics.md").read_text()
        self.assertEqual(set(re.findall(r"`(Eir[A-Z]\w+)`", manual)), names)

    def test_each_alert_links_to_a_section_that_names_it(self):
        page = (ROOT / "docs/troubleshooting.md").read_text()
        sections = {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-"): text
                    for heading, text in re.findall(r"(?ms)^## (.*?)$(.*?)(?=^## |\Z)", page)}
        for rule in RULES:
            address, anchor = rule["annotations"]["runbook_url"].split("#")
            self.assertEqual(address, "file:///usr/share/doc/eir/docs/troubleshooting.md")
            self.assertTrue("`%s`" % rule["alert"] in sections[anchor], rule["alert"])

    def test_each_query_of_the_dashboard_selects_one_cluster(self):
        for title, query in QUERIES:
            unrestricted = re.findall(r'\b(?:redis_\w+|eir_\w+|up|ALERTS)\b(?!\{job="\$job",'
                                      r'namespace="\$namespace",cluster="\$cluster")', query)
            self.assertEqual(unrestricted, [], title)


@unittest.skipUnless(PROMETHEUS, "prometheus is not installed")
class RealNodes(PagesCase):
    """Tests monitoring with a real Prometheus that scrapes four deployments. The clusters `store`
    and `cache` share a `job` label, as two Helm releases with the same name do. `copy` is the
    standby of `store`. `single` is a standalone server without a `namespace` label."""

    def start_nodes(self, count, **options):
        ports = [eirtest.free_port() for _ in range(count)]
        # Turn off cluster-silence-timeout, so that late heartbeats on a busy test machine cause no
        # failover.
        options = {"cluster_enabled": "yes", "cluster_seeds": "127.0.0.1:%d" % ports[0],
                   "cluster_silence_timeout": 0, **options}
        return [self.start_with_pages(port=port, **options) for port in ports]

    def start_store(self):
        """Starts a cluster of four nodes: a primary, its replica, a node that only votes, and then
        a spare node. Returns the nodes."""
        options = dict(cluster_shards=1, cluster_replicas_per_shard=1, appendonly="yes",
                       maxmemory="64mb")
        data = self.start_nodes(2, **options)
        seeds = data[0].address
        self.witness, = self.start_nodes(1, cluster_seeds=seeds, cluster_voter_only="yes")
        wait_until(lambda: "eir_losses_survived:1" in str(data[0].call("CLUSTER", "INFO")), 60)
        wait_until(lambda: data[0].call("CLUSTER", "SCALE", "SHARDS", 1, "REPLICAS", 1))
        self.spare, = self.start_nodes(1, cluster_seeds=seeds, **options)
        self.primary, self.replica = sorted(data, key=lambda node: node.call("ROLE")[0])
        return [*data, self.witness, self.spare]

    def start_standby(self):
        nodes = self.start_nodes(3, cluster_shards=1, cluster_replicas_per_shard=2)
        for node, role, other in ((self.primary, "ACTIVE", nodes[0]),
                                  (nodes[0], "STANDBY", self.primary)):
            wait_until(lambda: node.call("CLUSTER", "STANDBY", "PAIR", "5a" * 20, role, "127.0.0.1",
                                         other.port), 60)
        return nodes

    def start_all(self):
        self.cache = self.start_nodes(3, cluster_shards=3, cluster_replicas_per_shard=0,
                                      maxmemory="64mb", maxmemory_policy="allkeys-lru")
        self.authority = Authority(os.path.join(self.new_server().folder, "ca"))
        self.single = self.start_with_pages(tls_port=eirtest.free_port(),
                                            **self.authority.options())

        def targets(nodes, **labels):
            return {"targets": ["127.0.0.1:%d" % node.pages for node in nodes], "labels": labels}
        self.prometheus = Prometheus(self, [
            {"job_name": "eir", "static_configs": [targets(self.start_store(), namespace="store"),
                                                   targets(self.start_standby(), namespace="copy"),
                                                   targets(self.cache, namespace="cache")]},
            {"job_name": "single", "static_configs": [targets([self.single])]}], (str(ALERTS),))
        self.expect("count(redis_cluster_state == 1) == 10 and count(eir_spares == 1) == 4")

    def expect(self, query):
        wait_until(lambda: self.prometheus.query(query), 60, query)

    def expect_alerts(self, *wanted):
        """Waits until exactly the `wanted` alerts have their condition met; waiting until they fire
        would take too long. It runs the rules' queries itself, because a rule that Prometheus has
        not evaluated yet would look inactive."""
        def are_active():
            active = {"%s %s" % (rule["alert"], row["metric"].get("namespace", "single"))
                      for rule in RULES for row in self.prometheus.query(rule["expr"])}
            if active != set(wanted):
                raise OSError(sorted(active))
            return True
        wait_until(are_active, 60, "the alerts are %s" % sorted(wanted))

    def use_everything(self):
        """Takes a backup and runs commands, so that each panel of the dashboard has data."""
        backups.take(self.primary, os.path.join(self.new_server().folder, "backup"))
        with self.primary.client() as client:
            for words in ("SET k v", "GET k", "LPUSH k v", "BLPOP empty 0.01", "DEBUG SLEEP 0.02",
                          "FT.CREATE i SCHEMA n NUMERIC"):
                client.ask(*words.split())

    def ask_panel(self, query, job, namespace):
        for name, value in (("job", job), ("namespace", namespace), ("cluster", ""),
                            ("__rate_interval", "5m")):
            query = query.replace("$" + name, value)
        return self.prometheus.query(query)

    def check_dashboard(self):
        def unanswered():
            self.primary.call("GET", "k")
            return {title for title, query in QUERIES if not self.ask_panel(query, "eir", "store")}
        # Two panels may stay empty: the cluster "store" has no TLS certificates, and no alert has
        # waited long enough to fire.
        wait_until(lambda: unanswered() <= {"Certificates expire in", "Firing alerts"}, 30,
                   "these panels answer: %s" % unanswered())
        queries = dict(QUERIES)
        self.assertTrue(self.ask_panel(queries["Certificates expire in"], "single", ""))
        for title, namespace, values in (
                ("Slots served", "store", ["1"]), ("Nodes down", "store", ["0"]),
                ("Losses survived", "store", ["1"]), ("Successors", "store", ["1"]),
                ("Slots", "store", ["16384"]), ("Keys", "store", ["1"]), ("Keys", "copy", ["1"]),
                ("Keys", "cache", ["0"] * 3), ("Shards without a successor", "cache", ["3"])):
            wait_until(lambda: values == [row["value"][1] for row in
                                          self.ask_panel(queries[title], "eir", namespace)],
                       30, "%s of %s is %s" % (title, namespace, values))

    def check_variables(self):
        """Checks the dashboard's variables, by sending Prometheus the request that Grafana makes
        for label_values(SELECTOR, LABEL)."""
        wanted = {"job": ["eir", "single"], "namespace": ["cache", "copy", "store"], "cluster": []}
        for variable in DASHBOARD["templating"]["list"][1:]:
            query = variable["query"].replace("$job", "eir").replace("$namespace", "store")
            selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)", query).groups()
            values = self.prometheus.get("label/%s/values" % label, **{"match[]": selector})
            self.assertEqual(values, wanted.pop(label))
        self.assertEqual(wanted, {})

    def check_names(self):
        """Checks that the metrics named in the alert rules exist. Prometheus reports no error for a
        misspelt metric; the alert just never fires."""
        used = re.findall(r"\b(?:redis|eir)_\w+", " ".join(rule["expr"] for rule in RULES))
        known = self.prometheus.get("label/__name__/values")
        self.assertEqual(set(used) - set(known), {"eir_version", "eir_silent_seconds"})

    def break_things(self):
        self.replica.call("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        self.primary.call("CONFIG", "SET", "maxmemory", 1)
        certificate, key = self.authority.issue("old", -23 * 3600, 3600 * 2)
        self.single.call("CONFIG", "SET", "tls-cert-file", certificate, "tls-key-file", key)
        os.mkdir(os.path.join(self.single.folder, "dump.rdb"))
        self.single.call("BGSAVE")
        self.expect_alerts("EirShardWithoutReplica store", "EirMemoryNearMaxmemory store",
                           "EirCertificateExpiring single", "EirSnapshotFailing single")
        for node in (self.replica, self.witness, self.spare):
            node.kill()
        self.primary.call("CONFIG", "SET", "maxmemory", 0)
        self.single.kill()
        self.expect('ALERTS{alertname="EirNoQuorum", namespace="store"}')
        self.expect('ALERTS{alertname="EirSlotsNotServed", namespace="store"}')
        self.expect('count(ALERTS{alertname="EirNodeDown", namespace="store"}) == 3')
        self.expect('ALERTS{alertname="EirAllNodesDown", job="single"}')
        self.primary.kill()
        self.expect('count(ALERTS{alertname=~"EirStandby.*", namespace="copy"}) == 2')
        self.expect('absent(ALERTS{namespace="cache"})')

    def check_evaluation(self):
        for group in self.prometheus.get("rules")["groups"]:
            for rule in group["rules"]:
                self.assertEqual(rule["health"], "ok", rule)
                for alert in rule["alerts"]:
                    self.assertNotRegex(alert["annotations"]["summary"], "error|  |no value")
        query = dict(QUERIES)["Firing alerts"].replace('"firing"', '"pending"')
        self.assertTrue(self.ask_panel(query, "eir", "store"))

    def test_healthy_clusters_are_quiet_and_faults_are_found(self):
        self.start_all()
        self.use_everything()
        self.check_dashboard()
        self.check_variables()
        self.check_names()
        self.expect_alerts()
        self.break_things()
        self.check_evaluation()


if __name__ == "__main__":
    eirtest.main()
