"""What INFO, /metrics and /status.json say about a pair of clusters."""
import json

import eirtest
from eirtest import wait_until
from web.pages import PATIENT, PagesCase, ask, firing_alerts, status

PAIR = "5a" * 20


def metrics(node):
    lines = ask(node.pages, "/metrics", headers=PATIENT)[1].splitlines()
    return {line.split()[0].removeprefix("eir_standby_"): float(line.split()[1])
            for line in lines if line.startswith("eir_standby_")}


def links(node):
    """Returns what the page of `node` knows of each shard's link."""
    return [(item["stats"] or {}).get("standby") or {}
            for item in status(node)["nodes"] if item["slot_count"]]


class Pair(PagesCase):
    def start_site(self):
        ports = [eirtest.free_port() for _ in range(3)]
        return [self.start_with_pages(port=port, cluster_enabled="yes", cluster_shards=3,
                                      cluster_replicas_per_shard=0, cluster_silence_timeout=0,
                                      cluster_seeds="127.0.0.1:%d" % ports[0]) for port in ports]

    def pair(self, node, role, other):
        wait_until(lambda: node.call("CLUSTER", "STANDBY", "PAIR", PAIR, role, "127.0.0.1",
                                     other.port))

    def wait_summary(self, node, text):
        wait_until(lambda: text in status(node)["health"]["summary"], 60, text)

    def check_healthy(self, node, role, other, impact):
        wait_until(lambda: all(link.get("state") == "streaming" and link["age_ms"] is not None
                               for link in links(node)), 60, "all shards stream")
        self.wait_summary(node, "All is well")
        page, samples = status(node), metrics(node)
        with node.client() as client:
            info = client.info("replication")
        self.assertEqual(page["health"]["impact"], impact)
        self.assertEqual(page["cluster"]["standby"], {
            "role": role, "peer": other.address, "generation": int(info["eir_standby_generation"])})
        self.assertEqual({(item["role"], item["link"]) for item in page["nodes"]},
                         {("primary", None)})
        self.assertEqual([info["eir_standby_" + name] for name in ("role", "peer", "state")],
                         [role, other.address, "streaming"])
        self.assertGreaterEqual(samples.pop("age_seconds"), 0)
        self.assertEqual(samples, {'role{role="%s"}' % role: 1, "streaming": 1, "stopped": 0,
                                   "contact_error": 0})
        self.assertEqual(firing_alerts(node.pages), set())
        self.assertNotIn(PAIR, json.dumps([page, info]))

    def test_both_sites_show_the_link_and_its_loss(self):
        (active, *_), site = self.start_site(), self.start_site()
        standby = site[0]
        for node in active, standby:
            self.wait_summary(node, "All is well")
        self.assertEqual((metrics(active), status(active)["cluster"]["standby"]), ({}, None))
        self.pair(standby, "STANDBY", active)
        wait_until(lambda: metrics(standby).get("age_seconds") == -1)
        # Otherwise a rollout at the standby would depend on the other site.
        self.wait_page(standby, "/ready", 200)
        self.pair(active, "ACTIVE", standby)
        self.check_healthy(active, "active", standby, "All requests are served")
        self.check_healthy(standby, "standby", active, "This standby serves reads only")

        for node in site:
            node.kill()
        self.wait_summary(active, "no contact with the other site")
        wait_until(lambda: {link["state"] for link in links(active)} == {"down"})
        self.assertEqual(metrics(active)["streaming"], 0)
        active.call("CLUSTER", "STANDBY", "YIELD", PAIR,
                    status(active)["cluster"]["standby"]["generation"])
        self.wait_summary(active, "handing the active role")
        self.assertEqual(status(active)["health"]["impact"], "Writes are refused")


if __name__ == "__main__":
    eirtest.main()
