"""/metrics, the page of http-port for Prometheus.

tests/data/metrics.txt holds the names that existing dashboards ask for. Where Debian's packages
prometheus and prometheus-redis-exporter are installed, a real Prometheus scrapes a cluster over a
failover, and what the exporter makes of INFO is compared with what the server says itself."""
import os
import re
import shutil
import subprocess
import time
import unittest

import eirtest
from eirtest import wait_until
from web.pages import PagesCase, ask
from web.prometheus import PROMETHEUS, PROMTOOL, Prometheus

REFERENCE = os.path.join(eirtest.ROOT, "docs", "reference")
DATA = os.path.join(eirtest.ROOT, "tests", "data", "metrics.txt")
EXPORTER = shutil.which("prometheus-redis-exporter")


def names_of(part):
    """Yields (name, labels) for each metric in the section `part` of tests/data/metrics.txt."""
    with open(DATA, encoding="utf-8") as file:
        text = re.sub(r"#.*", "", file.read())
    body = re.search(r"\[%s\]([^\[]*)" % part, text).group(1)
    for name, labels in re.findall(r"(\w+)(?:\{([\w,]+)\})?", body):
        yield "redis_" + name, set(labels.split(",")) if labels else set()


def documented(page):
    """Reads the tables in a page of the reference documentation. Returns a pair for each documented
    name: a regular expression that matches it, and the other cells of its row."""
    with open(os.path.join(REFERENCE, page), encoding="utf-8") as file:
        rows = [line.split(" | ") for line in file if line.startswith("| `")]
    # The pages in docs/reference write the variable part of a name in capitals, as in
    # eir_slow_turns_N. Turn that part into a wildcard.
    return [(re.sub(r"[A-Z]+", r"\\w+", name), cells[1:])
            for cells in rows for name in re.findall(r"`(\w+)", cells[0])]


class Page:
    """A page of metrics: {name: [(labels, value)]}."""

    def __init__(self, text):
        self.text, self.samples, self.types = text, {}, {}
        for line in text.splitlines():
            if line.startswith("# TYPE "):
                name, kind = line.split()[2:]
                assert name not in self.types, "%s stands in two places" % name
                self.types[name] = kind
            elif line and not line.startswith("#"):
                name, labels, value = re.fullmatch(r"(\w+)(?:\{(.*)\})? (\S+)", line).groups()
                pairs = dict(re.findall(r'(\w+)="((?:\\.|[^"\\])*)"', labels or ""))
                self.samples.setdefault(name, []).append((pairs, float(value)))

    def value(self, name, **labels):
        found = [value for pairs, value in self.samples.get(name, [])
                 if labels.items() <= pairs.items()]
        assert len(found) == 1, "%s%r: %r" % (name, labels, found)
        return found[0]


class MetricsCase(PagesCase):
    def metrics(self, server):
        status, text = ask(server.pages, "/metrics")
        self.assertEqual(status, 200)
        return Page(text)

    def expect_names(self, page, part):
        for name, labels in names_of(part):
            self.assertIn(name, page.samples)
            for pairs, _ in page.samples[name]:
                self.assertLessEqual(labels, set(pairs), name)


class Metrics(MetricsCase):
    def test_every_name_that_dashboards_know_answers(self):
        primary = self.start_with_pages()
        replica = self.start_with_pages(replicaof=("127.0.0.1", primary.port))
        with primary.client() as client:
            client.call("SET", "k", "v", "EX", 1000)
            client.ask("LPUSH", "k", "v")
        eirtest.wait_replicated(primary)
        page = self.metrics(primary)
        self.expect_names(page, "server")
        self.expect_names(page, "primary")
        self.expect_names(self.metrics(replica), "replica")
        node = self.start_with_pages(cluster_enabled="yes")
        node.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        self.expect_names(self.metrics(node), "cluster")
        wait_until(lambda: self.metrics(node).value("redis_cluster_state") == 1)

    def test_the_manual_explains_each_field_and_metric_of_eir(self):
        node = self.start_with_pages(cluster_enabled="yes", appendonly="yes",
                                     enable_debug_command="yes")
        node.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        wait_until(lambda: self.metrics(node).value("redis_cluster_state") == 1)
        primary = self.start_with_pages()
        replica = self.start_with_pages(replicaof=("127.0.0.1", primary.port))
        with node.client() as client:
            client.call("DEBUG", "SLEEP", 0.02)
            client.call("BLPOP", "k", 0.01)
            names = set(client.cluster_info())
        metrics = documented("metrics.md")
        for server in (node, primary, replica):
            with server.client() as client:
                names |= set(client.info("everything"))
            page = self.metrics(server)
            for name, kind in page.types.items():
                samples = page.samples.get(name) or page.samples[name + "_bucket"]
                self.assertEqual([(cells[0], set(re.findall(r"\w+", cells[1])))
                                  for pattern, cells in metrics if re.fullmatch(pattern, name)],
                                 [(kind, set(samples[0][0]))], name)
        self.assertEqual({"eir_slow_turns_0", "eir_wait_keys", "eir_sync_error"} - names, set())
        pattern = "|".join(pattern for pattern, _ in documented("info.md"))
        self.assertEqual([name for name in names
                          if name.startswith("eir_") and not re.fullmatch(pattern, name)], [])

    def test_values_are_those_of_info_in_the_unit_of_the_name(self):
        server = self.start_with_pages(maxmemory="100mb",
                                       client_output_buffer_limit="pubsub 7 5 3")
        with server.client() as client:
            client.call("SET", "k", "v", "PX", 500000)
            client.call("GET", "k")
            client.ask("GET", "k", "x")
            client.ask("LPUSH", "k", "v")
            client.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
            page = self.metrics(server)
        self.assertEqual(page.value("redis_up"), 1)
        self.assertEqual(page.value("redis_commands_total", cmd="get"), 1)
        self.assertEqual(page.value("redis_commands_total", cmd="config|set"), 1)
        self.assertEqual(page.value("redis_commands_rejected_calls_total", cmd="get"), 1)
        self.assertEqual(page.value("redis_commands_latencies_usec_count", cmd="get"), 1)
        self.assertEqual(page.value("redis_errors_total", err="WRONGTYPE"), 1)
        self.assertEqual(page.value("redis_db_keys", db="db0"), 1)
        self.assertEqual(page.value("redis_db_keys", db="db1"), 0)
        self.assertAlmostEqual(page.value("redis_db_avg_ttl_seconds", db="db0"), 500, delta=100)
        self.assertEqual(page.value("redis_memory_max_bytes"), 100 << 20)
        self.assertEqual(page.value("redis_rdb_last_bgsave_status"), 1)
        limits = "redis_config_client_output_buffer_limit_"
        self.assertEqual(page.value(limits + "bytes", **{"class": "pubsub", "limit": "hard"}), 7)
        self.assertEqual(page.value(limits + "overcome_seconds", **{"class": "pubsub"}), 3)
        self.assertEqual(page.value("redis_instance_info", role="master", redis_mode="standalone",
                                    tcp_port=str(server.port)), 1)

    def test_text_of_users_stays_text(self):
        server = self.start_with_pages(latency_tracking_info_percentiles="50 50")
        server.call("REPLICAOF", 'a"} 1\nredis_up 0\\ \x1b\xe9', 7)
        text = ask(server.pages, "/metrics")[1]
        shown = re.search('redis_master_link_up{master_host=(.*),master_port="7"', text).group(1)
        self.assertEqual(shown, r'"a\"} 1\nredis_up 0\\ \\x1b%s"' % "\xe9")
        self.assertEqual(text.count('cmd="ping",quantile="50"'), 1)
        self.check_format(text)

    def check_format(self, text):
        """Checks that Prometheus can parse the metrics text, if promtool is installed."""
        if PROMTOOL:
            done = subprocess.run([PROMTOOL, "check", "metrics"], input=text.encode(),
                                  capture_output=True, timeout=60, check=False)
            # Accept promtool's exit status 3, which means that it dislikes metric names that Eir
            # did not choose. A page that it cannot parse gives status 1.
            self.assertIn(done.returncode, (0, 3), done.stderr)

    def test_time_that_writes_stand_alone(self):
        primary = self.start_with_pages()
        replica = self.start_server(replicaof=("127.0.0.1", primary.port))
        eirtest.wait_replicated(primary)
        wait_until(lambda: self.metrics(primary).value("eir_unreplicated_seconds") == 0)
        replica.kill()
        primary.call("SET", "k", "v")
        wait_until(lambda: self.metrics(primary).value("eir_unreplicated_seconds") > 1)
        self.assertGreater(self.metrics(primary).value("eir_unreplicated_bytes"), 0)

    def test_slow_turns_are_counted_by_their_cause(self):
        server = self.start_with_pages()
        # Cause two slow turns. Each sleep is long enough to be the longest part of its turn, even
        # on a busy machine, so that DEBUG SLEEP is reported as the cause.
        server.call("DEBUG", "SLEEP", 0.2)
        server.call("DEBUG", "SLEEP", 0.2)
        # Run one more turn: a turn is counted only at its end, after it has produced its replies
        # and any metrics page.
        server.call("PING")
        page = self.metrics(server)
        slept = {"cause": "DEBUG SLEEP"}
        self.assertEqual(page.value("eir_slow_turns_total", **slept), 2)
        self.assertGreaterEqual(page.value("eir_slow_turns_seconds_total", **slept), 0.4)
        self.assertIn("cause=DEBUG SLEEP,count=2,", server.call("INFO", "stats").decode())

    @unittest.skipUnless(EXPORTER, "prometheus-redis-exporter is not installed")
    def test_the_exporter_says_the_same(self):
        primary = self.start_with_pages()
        replica = self.start_with_pages(replicaof=("127.0.0.1", primary.port))
        for words in ("SET k v EX 100", "GET k", "GET x", "LPUSH k v", "NONSENSE"):
            with primary.client() as client:
                client.ask(*words.split())
        eirtest.wait_replicated(primary)
        for server in (primary, replica):
            port = eirtest.free_port()
            exporter = subprocess.Popen(
                [EXPORTER, "-redis.addr", "redis://127.0.0.1:%d" % server.port,
                 "-redis-only-metrics", "-include-system-metrics",
                 "-web.listen-address", "127.0.0.1:%d" % port],
                stderr=subprocess.DEVNULL)
            self.addCleanup(exporter.wait)
            self.addCleanup(exporter.kill)
            theirs = Page(wait_until(lambda: ask(port, "/metrics")[1], 20, "the exporter answers"))
            self.compare(theirs, self.metrics(server))

    def compare(self, theirs, ours):
        """Compares the names, types and labels of two pages of metrics, and those values that do
        not change between two scrapes."""
        own = re.compile("redis_(exporter_|target_|last_key_groups|db_keys_cached)")
        steady = re.compile("redis_(db_keys|up|config_|errors_total|keyspace_|connected_slaves|"
                            "rdb_last|aof_|memory_max|master_link|slave_info|cluster_enabled)")
        for name, kind in theirs.types.items():
            if not own.match(name):
                self.assertEqual(ours.types.get(name), kind, name)
        for name, samples in theirs.samples.items():
            # Also skip the metric redis_instance_info, because the exporter leaves out its
            # redis_mode for a Valkey server.
            if own.match(name) or name == "redis_instance_info":
                continue
            for labels, value in samples:
                same = [mine for pairs, mine in ours.samples[name] if pairs == labels]
                self.assertEqual(len(same), 1, "%s%r" % (name, labels))
                if steady.match(name):
                    self.assertEqual(same[0], value, "%s%r" % (name, labels))


@unittest.skipUnless(PROMETHEUS, "prometheus is not installed")
class RealPrometheus(MetricsCase):
    def query(self, prometheus, text):
        """Runs a Prometheus query, and returns {instance: values}."""
        return {row["metric"].get("instance"): row.get("values") or [row["value"]]
                for row in prometheus.query(text)}

    def test_a_failover_leaves_no_gap(self):
        ports = [eirtest.free_port() for _ in range(6)]
        options = dict(cluster_enabled="yes", cluster_seeds="127.0.0.1:%d" % ports[0],
                       cluster_shards=3, cluster_replicas_per_shard=1)
        nodes = [self.start_with_pages(port=port, **options) for port in ports]
        names = {node: "127.0.0.1:%d" % node.pages for node in nodes}
        prometheus = Prometheus(self, [{"job_name": "eir",
                                        "static_configs": [{"targets": list(names.values())}]}])
        wait_until(lambda: len(self.query(prometheus, "redis_cluster_state == 1")) == 6, 60)
        wait_until(lambda: len(self.query(prometheus, "redis_connected_slaves == 1")) == 3, 60)
        victim = next(node for node in nodes if node.client().info()["role"] == "master")
        began = time.time()
        victim.kill()
        won = 'sum(eir_failovers_total{reason="crash"}) == 1'
        wait_until(lambda: self.query(prometheus, won), 30, "the failover is seen")
        wait_until(lambda: len(self.query(prometheus, "redis_cluster_state == 1")) == 5, 30)
        span = "%ds" % (time.time() - began + 2)
        scraped = self.query(prometheus, "up[%s]" % span)
        errors = self.scrape_errors(prometheus)
        for node in nodes:
            if node is not victim:
                values = {value for _, value in scraped[names[node]]}
                self.assertEqual(values, {"1"}, "%s was missed" % node.name)
                self.assertEqual(errors[names[node]], "")
        with open(prometheus.log, encoding="utf-8") as log:
            self.assertEqual([line for line in log if "level=info" not in line], [])

    def scrape_errors(self, prometheus):
        """Returns the error of Prometheus's last scrape of each instance, by instance."""
        targets = prometheus.get("targets")["activeTargets"]
        return {target["labels"]["instance"]: target["lastError"] for target in targets}


if __name__ == "__main__":
    eirtest.main()
