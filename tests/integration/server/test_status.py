"""/status.json and the files of the status page: who may see them, and what they say."""
import http.client
import json
import os
import signal
import time

import eirtest
from eirtest import SLOT_COUNT, wait_until
from web.pages import PATIENT, PagesCase, ask, give_pages, status

PATHS = "/", "/status.js", "/status.css", "/icon.svg", "/status.json"
FOREIGN = {"Host": "127.0.0.1.example.com", **PATIENT}
PROXIED = {"X-Forwarded-For": "192.0.2.1", **PATIENT}


def entry(viewer, node):
    return next(found for found in status(viewer)["nodes"]
                if found["address"] == node.address)


class Access(PagesCase):
    def expect(self, server, local, foreign):
        wait_until(lambda: ask(server.pages, "/")[0] == local and
                   ask(server.pages, "/", headers=FOREIGN)[0] == foreign, 20)
        for path in PATHS:
            self.assertEqual(ask(server.pages, path, headers=PATIENT)[0], local, path)
            self.assertEqual(ask(server.pages, path, headers=FOREIGN)[0], foreign, path)
            self.assertEqual(ask(server.pages, path, headers=PROXIED)[0], foreign, path)
        for path in "/metrics", "/live", "/ready":
            self.assertEqual(ask(server.pages, path, headers=FOREIGN)[0], 200, path)
            self.assertEqual(ask(server.pages, path, headers=PROXIED)[0], 200, path)

    def test_a_password_or_protected_mode_keeps_the_page_on_this_machine(self):
        server = self.start_with_pages(protected_mode="yes")
        client = server.client()
        self.expect(server, 200, 403)
        self.assertIn("http-status public", ask(server.pages, "/", headers=FOREIGN)[1])
        client.call("CONFIG", "SET", "protected-mode", "no")
        self.expect(server, 200, 200)
        client.call("ACL", "SETUSER", "default", ">secret")
        self.expect(server, 200, 403)
        client.call("CONFIG", "SET", "http-status", "public")
        self.expect(server, 200, 200)
        client.call("CONFIG", "SET", "http-status", "no")
        self.expect(server, 403, 403)

    def test_hot_keys_are_shown_only_to_those_who_could_ask_for_them(self):
        server = self.start_with_pages(protected_mode="yes", hotkeys_top_k=3,
                                       hotkeys_sampling_percentage=100)
        client = server.client()

        def names():
            client.call("EVAL", "redis.call('GET', KEYS[1])", 1, b"<b>\xff\n")
            keys = status(server)["hot_keys"]
            return keys and [entry["key"] for entry in keys]
        for hide, show in (
                ("ACL SETUSER default >secret", "ACL SETUSER default nopass"),
                ("ACL SETUSER default -hotkeys", "ACL SETUSER default +@all"),
                ("CONFIG SET http-status public", "CONFIG SET http-status auto")):
            wait_until(lambda: names() == ['"<b>\\xff\\n"'])
            admin = server.client()
            admin.call("AUTH", "default", "any")
            admin.call(*hide.split())
            wait_until(lambda: status(server)["hot_keys"] is None)
            admin.call(*show.split())
            client = server.client()

    def test_the_cookies_of_other_programs_on_localhost_do_no_harm(self):
        server = self.start_with_pages()
        cookies = "; ".join("session%d=%s" % (number, "x" * 4096) for number in range(12))
        for path in PATHS:
            code, _ = ask(server.pages, path, headers={"Cookie": cookies, **PATIENT})
            self.assertEqual(code, 200, path)

    def test_no_other_site_may_use_the_responses(self):
        server = self.start_with_pages()
        for path in PATHS:
            connection = http.client.HTTPConnection("127.0.0.1", server.pages, timeout=30)
            self.addCleanup(connection.close)
            connection.request("GET", path, headers={"Origin": "http://example.com"})
            fields = connection.getresponse().headers
            self.assertIn("default-src 'none'", fields["Content-Security-Policy"])
            self.assertNotIn("unsafe", fields["Content-Security-Policy"])
            self.assertEqual(fields["X-Content-Type-Options"], "nosniff")
            self.assertNotIn("access-control", str(fields).lower())
            self.assertEqual(ask(server.pages, path, "POST")[0], 405)


class Content(PagesCase):
    def start_named_cluster(self, **options):
        cluster = eirtest.Cluster(node_timeout_ms=60000, **options)
        self._servers += cluster.nodes
        give_pages([node for node in cluster.nodes if node.program == eirtest.eir_server()])
        return cluster.start()

    def test_any_zone_is_valid_json_and_no_key_is_shown(self):
        server = self.start_with_pages()
        server.call("CONFIG", "SET", "availability-zone", b'"\\\x01\xff\xc3\xa9')
        server.call("SET", "prefix:private-key", "private-value")
        wait_until(lambda: status(server)["usage"])
        found = status(server)
        self.assertEqual(found["nodes"][0]["zone"], '"\\\x01\xff\xe9')
        self.assertEqual(found["nodes"][0]["stats"]["keys"], 1)
        self.assertEqual((found["cluster"], found["health"]["level"]), (None, "ok"))
        self.assertNotIn("private", json.dumps(found))

    def test_a_server_tells_of_full_memory_and_of_a_lost_primary(self):
        server = self.start_with_pages(maxmemory=1000)
        self.assertEqual(server.client().ask("SET", "k", "v").code, "OOM")
        health = status(server)["health"]
        self.assertIn("refuses writes: OOM", health["summary"])
        self.assertEqual((health["impact"], health["remedy"]),
                         ("Writes are refused", "Raise maxmemory, or delete keys. To see who uses "
                          "the memory, run eir-cli --cluster usage HOST:PORT"))
        server.call("CONFIG", "SET", "maxmemory", 1 << 30)
        wait_until(lambda: status(server)["health"]["level"] == "ok", 20)
        server.call("REPLICAOF", "127.0.0.1", eirtest.free_port())
        wait_until(lambda: "not connected to its primary" in status(server)["health"]["summary"])
        self.assertEqual([node["state"] for node in status(server)["nodes"]], ["up", "unknown"])

    def test_whatever_stops_writes_is_in_the_first_line(self):
        server = self.start_with_pages(busy_reply_threshold=10)
        client, other = self.enterContext(server.client()), self.enterContext(server.client())
        for words, cause, cure in (
                ("NOREPLICAS", "CONFIG SET min-replicas-to-write 1",
                 "CONFIG SET min-replicas-to-write 0"),
                ("maxclients", "CONFIG SET maxclients 1", "CONFIG SET maxclients 100"),
                ("CLIENT PAUSE", "CLIENT PAUSE 600000 WRITE", "CLIENT UNPAUSE"),
                ("BUSY", "EVAL while(1)do;end 0", "SCRIPT KILL")):
            other.call("PING")
            client.send(*[word.replace(";", " ") for word in cause.split()])
            wait_until(lambda words=words: words in status(server)["health"]["summary"], 30)
            self.assertEqual(status(server)["health"]["level"], "critical")
            self.assertIn("refused", status(server)["health"]["impact"])
            self.assertNotIn("log", status(server)["health"]["remedy"])
            other.call(*cure.split())
            wait_until(lambda: status(server)["health"]["level"] == "ok", 30)

    def test_a_replica_that_cannot_save_is_a_warning(self):
        server = self.start_with_pages(replicaof=("127.0.0.1", eirtest.free_port()))
        os.mkdir(os.path.join(server.folder, "dump.rdb"))
        server.call("CONFIG", "SET", "save", "3600 1")
        server.call("BGSAVE")
        wait_until(lambda: "cannot write its files" in status(server)["health"]["summary"], 30)
        self.assertEqual(status(server)["health"]["level"], "warning")
        os.rmdir(os.path.join(server.folder, "dump.rdb"))

    def test_one_node_shows_all_although_the_bus_has_a_secret(self):
        cluster = self.start_named_cluster(shards=2, replicas=1, cluster_secret="s" * 32)
        viewer = cluster.primary_of(0)
        primary = cluster.primary_of(SLOT_COUNT - 1)
        replica = cluster.replicas_of(primary)[0]
        primary.call("SET", eirtest.keys_of_slots([SLOT_COUNT - 1])[SLOT_COUNT - 1], "value")
        replica.call("CONFIG", "SET", "maxmemory", 1 << 30)
        wait_until(lambda: (entry(viewer, replica)["stats"] or {}).get("keys") == 1)
        wait_until(lambda: (entry(viewer, replica)["lag"] or {}).get("bytes") == 0)
        found = entry(viewer, replica)
        self.assertEqual((found["role"], found["link"], found["zone"]),
                         ("replica", "up", replica.options["availability-zone"]))
        self.assertEqual(found["stats"]["maxmemory_bytes"], 1 << 30)

        # The status must show a frozen replica long before the node timeout.
        replica.signal(signal.SIGSTOP)
        self.addCleanup(replica.signal, signal.SIGCONT)
        wait_until(lambda: entry(viewer, replica)["state"] != "up", 30)
        self.assertIsNone(entry(viewer, replica)["stats"])
        self.assertIsNone(entry(viewer, replica)["lag"])
        self.assertIn(status(viewer)["health"]["level"], ("warning", "critical"))

    def test_a_rare_look_is_current_and_says_since_when_writes_are_refused(self):
        cluster = self.start_named_cluster(shards=2, replicas=0)
        viewer, other = cluster.primary_of(0), cluster.primary_of(SLOT_COUNT - 1)
        wait_until(lambda: entry(viewer, other)["stats"])
        # Wait longer than the pause between two polls of the peers' statistics, plus the time after
        # which those statistics are stale.
        time.sleep(2.5)
        other.call("CONFIG", "SET", "maxmemory", 1000)
        self.assertEqual(entry(viewer, other)["stats"]["maxmemory_bytes"], 1000)

        def is_dated():
            health = status(viewer)["health"]
            return health["level"] == "critical" and health["since"]
        wait_until(is_dated, 20)

    def test_an_address_that_is_only_tried_is_no_node(self):
        cluster = self.start_named_cluster(shards=1, replicas=1)
        viewer = cluster.primary_of(0)
        viewer.call("CLUSTER", "MEET", "127.0.0.1", eirtest.free_port(), eirtest.free_port())
        self.assertIn(b"handshake", viewer.call("CLUSTER", "NODES"))
        self.assertEqual(len(status(viewer)["nodes"]), 2)

    def test_a_handshake_does_not_shift_the_nodes_that_join_after_it(self):
        cluster = self.start_named_cluster(shards=1, replicas=0, form="commands")
        viewer, = cluster.nodes
        viewer.call("CLUSTER", "MEET", "127.0.0.1", eirtest.free_port(), eirtest.free_port())
        viewer.call("CLUSTER", "DELSLOTS", 0)
        primary, replica = (self.start_server(**cluster.options) for _ in range(2))
        primary.call("CLUSTER", "ADDSLOTS", 0)
        for node in primary, replica:
            viewer.call("CLUSTER", "MEET", "127.0.0.1", node.port)
        wait_until(lambda: replica.call("CLUSTER", "REPLICATE", primary.id), 30)

        def addresses():
            found = status(viewer)
            places = [found["cluster"]["slots"][0][2]]
            places += [node["primary"] for node in found["nodes"]]
            return [found["nodes"][place]["address"] for place in places if place is not None]
        wait_until(lambda: addresses() == [primary.address] * 2, 30)
        self.assertIn(b"handshake", viewer.call("CLUSTER", "NODES"))

    def test_only_the_commands_of_clients_are_counted(self):
        cluster = self.start_named_cluster(shards=1, replicas=1)
        primary = cluster.primary_of(0)
        replica, = cluster.replicas_of(primary)
        with primary.client() as client:
            def rates():
                client.call("EVAL", "for i = 1, 5000 do redis.call('INCR', KEYS[1]) end", 1, "n")
                found = [entry(primary, node)["stats"] for node in (primary, replica)]
                is_busy = int(replica.client().info("stats")["instantaneous_ops_per_sec"]) > 5000
                return is_busy and all(found) and found[0]["commands_per_s"] > 0 and [
                    entry(node, node)["stats"]["commands_per_s"] for node in (primary, replica)]
            self.assertLess(max(wait_until(rates, 30)), 1000)

    def test_a_node_shows_the_details_and_the_failover_of_others(self):
        cluster = self.start_named_cluster(shards=3, replicas=1)
        viewer, primary = cluster.primary_of(0), cluster.primary_of(SLOT_COUNT - 1)
        replica, = cluster.replicas_of(primary)
        replica.call("CONFIG", "SET", "appendonly", "yes", "save", "")
        replica.call("CLUSTER", "BACKUP-DONE")
        done_s = int(replica.client().info("persistence")["eir_last_backup_time"])
        wanted = {"version": status(viewer)["version"], "aof": True, "snapshots": False,
                  "last_backup": done_s * 1000}
        wait_until(lambda: wanted.items() <= (
            entry(viewer, replica)["stats"] or {}).get("details", {}).items(), 30)
        old, new = entry(viewer, primary)["id"], entry(viewer, replica)["id"]

        def failovers():
            return [event for event in status(viewer)["cluster"]["events"]
                    if event["kind"] == "failover" and event["other"] == old]
        before_ms = status(viewer)["time"]
        primary.kill()
        wait_until(failovers, 60)
        key = eirtest.keys_of_slots([SLOT_COUNT - 1])[SLOT_COUNT - 1]
        with replica.client() as client:
            wait_until(lambda: not hasattr(client.ask("SET", key, "value"), "code"), 30)
        wait_until(lambda: "first_write" in failovers()[0], 30)
        failover, = failovers()
        self.assertEqual((failover["reporter"], failover["node"]), (new, new))
        self.assertIn("the old primary", failover["cause"])
        dead, found = entry(viewer, primary), status(viewer)
        self.assertEqual(dead["state"], "down")
        self.assertTrue(before_ms - 60000 < dead["down_since"] <= found["time"], dead)
        self.assertEqual({event["reporter"] for event in found["events"]},
                         {found["nodes"][0]["id"]})

    @eirtest.needs_release
    def test_the_last_release_and_this_one_show_each_others_figures(self):
        programs = [eirtest.eir_server(), eirtest.released_server()]
        cluster = eirtest.Cluster(shards=2, replicas=0, form="commands", programs=programs,
                                  node_timeout_ms=60000)
        self._servers += cluster.nodes
        give_pages(cluster.nodes)
        ours, released = cluster.start().nodes
        self.assertTrue(wait_until(lambda: entry(ours, released)["stats"], 30)["details"])
        self.assertGreater(wait_until(lambda: entry(released, ours)["stats"], 30)["used_bytes"], 0)

    @eirtest.needs_peer
    def test_valkey_is_listed_without_figures_in_classic_mode(self):
        ours = eirtest.eir_server()
        programs = [ours, ours, eirtest.peer("valkey-server")]
        cluster = self.start_named_cluster(shards=3, replicas=0, form="commands", programs=programs)
        viewer, other, valkey = cluster.nodes
        slot = max(eirtest.owned_slots(other.client()))
        other.call("CLUSTER", "SETSLOT", slot, "MIGRATING", valkey.id)
        wait_until(lambda: status(viewer)["health"]["summary"] == "1 slot is moving")
        move, = entry(viewer, other)["stats"]["moves"]
        self.assertEqual((move["phase"], move["slots"]), ("key by key", [[slot, slot]]))
        self.assertEqual(status(viewer)["cluster"]["mode"], "classic")
        found = entry(viewer, valkey)
        self.assertEqual((found["state"], found["eir"], found["stats"]), ("up", False, None))
        other.call("CLUSTER", "SETSLOT", slot, "STABLE")
        wait_until(lambda: "1 of them does not report" in status(viewer)["health"]["summary"], 30)

    @eirtest.needs_peer
    def test_a_node_that_restarts_as_valkey_loses_its_last_report(self):
        viewer, other, _ = self.start_named_cluster(shards=3, replicas=0, form="commands").nodes
        wait_until(lambda: entry(viewer, other)["stats"])
        other.stop()
        other.program = eirtest.peer("valkey-server")
        other.options = {name: value for name, value in other.options.items()
                         if name in ("cluster-enabled", "cluster-node-timeout")}
        other.start()
        wait_until(lambda: (found := entry(viewer, other))["state"] == "up" and not found["eir"])
        self.assertIsNone(entry(viewer, other)["stats"])


if __name__ == "__main__":
    eirtest.main()
