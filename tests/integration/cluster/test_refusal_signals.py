"""A node that refuses clients shows that in its log, CLUSTER INFO, /ready and the alerts."""
import os
import shutil
import signal
import time

import eirtest
from eirtest import wait_until
from web.pages import PagesCase, ask, firing_alerts

KEY = eirtest.key_in_slot(0)
REFUSES = "This primary has no lease and refuses"
SERVES = "This primary has a lease again and serves"


def open_pages(node):
    node.pages = eirtest.free_port()
    node.call("CONFIG", "SET", "http-bind", "127.0.0.1", "http-port", node.pages)


def field(node, name):
    with node.client() as client:
        return client.cluster_info()[name]


def lapses(node):
    return int(field(node, "eir_lease_lapses"))


class RefusalSignals(PagesCase):
    def start_shard(self, **options):
        cluster = self.start_cluster(node_timeout_ms=60000, **options)
        primary = cluster.primary_of(0)
        primary.call("SET", KEY, "v")
        eirtest.wait_replicated(primary)
        return cluster, primary

    def test_a_primary_that_is_cut_off_from_the_voters(self):
        # Use classic mode, because in consensus mode /ready needs a quorum.
        cluster, primary = self.start_shard(cluster_consensus="no")
        open_pages(primary)
        wait_until(lambda: int(field(primary, "eir_lease_left_ms")) < 5000, 30, "a short lease")
        self.wait_page(primary, "/ready", 200)
        before = lapses(primary)
        others = [node for node in cluster.nodes if node is not primary]
        for node in others:
            node.signal(signal.SIGSTOP)
        try:
            with primary.client() as client:
                wait_until(lambda: isinstance(client.ask("SET", KEY, "v"), eirtest.ReplyError))
            wait_until(lambda: field(primary, "cluster_state") == "fail")
            self.assertEqual(field(primary, "eir_serves"), "0")
            self.assertGreater(lapses(primary), before)
            self.assertEqual(firing_alerts(primary.pages), {"eir_serves", "redis_cluster_state"})
            why = field(primary, "eir_not_serving_because")
            self.assertIn("has no lease", why)
            self.assertEqual(ask(primary.pages, "/ready"), (200, "ready\n%s\n" % why))
            wait_until(lambda: REFUSES + " reads and writes" in primary.log())
            self.assertNotIn(SERVES, primary.log())
            during = lapses(primary)
        finally:
            for node in others:
                node.signal(signal.SIGCONT)
        wait_until(lambda: SERVES in primary.log())
        self.assertEqual(primary.call("SET", KEY, "v"), "OK")
        wait_until(lambda: firing_alerts(primary.pages) == set())
        self.assertEqual(primary.log().count(REFUSES), 1)
        self.assertGreaterEqual(lapses(primary), during)

    def test_a_lapse_within_the_grace_period_is_counted_but_not_logged_as_a_refusal(self):
        _, primary = self.start_shard(cluster_replica_no_failover="yes")
        before, told = lapses(primary), primary.log().count("Process was paused")

        def pause():
            primary.signal(signal.SIGSTOP)
            time.sleep(0.3)
            primary.signal(signal.SIGCONT)
            return primary.log().count("Process was paused") > told
        wait_until(pause, 20)
        self.assertEqual(primary.call("SET", KEY, "v"), "OK")
        self.assertGreater(lapses(primary), before)
        self.assertIn("as a precaution, this primary renews its lease", primary.log())
        primary.call("DEBUG", "SLEEP", 2)
        self.assertEqual(primary.call("SET", KEY, "v"), "OK")
        self.assertNotIn(REFUSES, primary.log())
        self.assertNotIn(SERVES, primary.log())

    def test_a_process_on_a_copied_directory(self):
        _, first = self.start_shard()
        first.call("SAVE")
        pages = eirtest.free_port()
        copy = self.new_server(cluster_enabled="yes", http_port=pages, http_bind="127.0.0.1")
        for name in ("nodes.conf", "dump.rdb"):
            shutil.copy(os.path.join(first.folder, name), copy.folder)
        copy.start()
        wait_until(lambda: "Another process" in field(copy, "eir_not_serving_because"), 20)

        def is_past_discovery():
            with copy.client() as client:
                return int(client.info()["uptime_in_seconds"]) > 4
        wait_until(is_past_discovery)
        self.assertIn("eir_serves", firing_alerts(pages))
        status, text = ask(pages, "/ready")
        self.assertEqual(status, 503)
        self.assertIn("Another process", text)
        copy.stop()
        self.assertIn("start this node with an empty directory", copy.log())
        self.assertNotIn("Cluster state changed: ok", copy.log().split("Another process")[1])
        self.assertNotIn("Shutting down without a failover", copy.log())

    def test_a_restarted_primary_that_lacks_writes_and_waits_for_its_replica(self):
        cluster, primary = self.start_shard(cluster_replica_no_failover="yes")
        replica, = cluster.replicas_of(primary)
        replica_id = replica.id
        primary.call("SAVE")
        primary.call("SET", KEY, "lost")
        eirtest.wait_replicated(primary)
        replica.kill()
        primary.kill()
        primary.start()
        open_pages(primary)
        awaited = "Restart check: waiting for replica %s" % replica_id
        wait_until(lambda: awaited in primary.log())
        # While the restarted primary waits for its replica, /ready must answer 200. Otherwise an
        # orchestrator that starts nodes one by one would never start that replica.
        self.wait_page(primary, "/ready", 200, "recover")
        self.assertIn("eir_serves", firing_alerts(primary.pages))
        self.assertNotIn("Cluster state changed: ok", primary.log().split("Restart check")[-1])
        self.assertEqual(primary.log().count(awaited), 1)
        primary.call("CLUSTER", "SERVE-EMPTY")
        self.assertEqual(wait_until(lambda: primary.call("GET", KEY)), b"v")
        # The wait for the primary's first lease must not be logged as a lost lease.
        self.assertNotIn(REFUSES, primary.log())


if __name__ == "__main__":
    eirtest.main()
