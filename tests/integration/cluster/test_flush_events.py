"""FLUSHDB and FLUSHALL as events: who has flushed, from where and when."""
import json
import pathlib
import shutil
import time

import cluster_cli
import eirtest
import events
import proxies
from eirtest import wait_until
from web.pages import PagesCase, status

SAMPLE = pathlib.Path(eirtest.ROOT, "tests", "data", "released", "flush-events")
ALICE = "ACL", "SETUSER", "alice", "on", "nopass", "+@all", "~*", "&*"


def flushes(node):
    return [event for event in events.history(node)["events"] if "flush" in event["kind"]]


def address_of(client):
    return client.text("CLIENT", "INFO").split(" addr=")[1].split()[0]


class Flushes(eirtest.TestCase):
    def test_a_flush_through_the_proxy_names_the_real_client_once_for_each_shard(self):
        cluster = proxies.start_cluster(2, 2, cluster_databases=1, proxy_split_databases=0,
                                        cluster_secret="s" * 32, cluster_share="users")
        self.addCleanup(cluster.cleanup)
        wait_until(lambda: cluster.nodes[0].call(*ALICE))
        wait_until(lambda: all(b"alice" in node.call("ACL", "USERS") for node in cluster.nodes))
        primary = cluster.primary_of(proxies.pinned_slot(proxies.PINNED))
        entry = cluster.replicas_of(primary)[0]
        with proxies.connect(entry, proxies.PINNED) as client:
            client.call("AUTH", "alice", "any")
            address, began_ms = address_of(client), time.time() * 1000 - 2
            client.call("MSET", "a", 1, "b", 2)
            client.call("FLUSHDB")
            client.call("SET", "a", 1)
            client.call("EVAL", "return redis.call('FLUSHDB')", 1, "a")
            client.call("FLUSHALL")
        eirtest.wait_replicated(primary)
        found = flushes(entry)
        self.assertEqual([event["message"] for event in found], [
            "FLUSHDB deleted 2 keys of database 2, by a command from " + address,
            "FLUSHDB deleted 1 key of database 2, by a script from " + address,
            *["FLUSHALL deleted 0 keys, by a command from " + address] * 2])
        for event in found:
            self.assertEqual(event["user"], "alice")
            self.assertTrue(began_ms <= event["time"] <= time.time() * 1000)
        line = found[0]["message"] + " as user alice\n"
        self.assertIn(line, cluster_cli.eir("events", entry.address))
        wait_until(lambda: line in primary.log())

    def test_a_flood_displaces_neither_another_flush_nor_any_other_event(self):
        node = self.start_server(cluster_enabled="yes", cluster_databases=2)
        with node.client() as client:
            client.call("FLUSHDB")
            before = events.of(node)
            client.call("SELECT", 1)
            client.pipeline([("FLUSHDB",)] * 5000)
        self.assertEqual(events.of(node)[:len(before)], before)
        self.assertEqual(len(flushes(node)), 4)
        self.assertLessEqual(node.log().count("FLUSHDB"), 4)

    def test_the_released_sample_is_read(self):
        node = self.new_server(cluster_enabled="yes")
        shutil.copy(SAMPLE / events.FILE, node.folder)
        expected = json.loads((SAMPLE / "events.json").read_text())
        self.assertEqual(expected[-1]["user"], "alice")
        self.assertEqual(events.of(node.start())[:len(expected)], expected)


class Page(PagesCase):
    def test_the_status_page_shows_the_flush_without_its_user(self):
        server = self.start_with_pages()
        with server.client() as client:
            client.call(*ALICE)
            client.call("AUTH", "alice", "any")
            client.call("FLUSHALL")
        wait_until(lambda: "FLUSHALL deleted" in json.dumps(status(server)))
        self.assertNotIn("alice", json.dumps(status(server)))


if __name__ == "__main__":
    eirtest.main()
