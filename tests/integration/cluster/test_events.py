"""CLUSTER EVENTS and eir-cli --cluster events: causes, timelines, restarts, what is left out."""
import json
import os
import pathlib
import shutil
import time

import cluster_cli
import eirtest
import events
import one_shard
import outages
import voters
from eirtest import wait_until

SAMPLE = pathlib.Path(eirtest.ROOT, "tests", "data", "released", "events")
STEPS = "last-heard", "detected", "elected", "first-write"


def wait_saved(node):
    last = events.of(node, 1)[0]["id"].to_bytes(8, "big")
    wait_until(lambda: last in pathlib.Path(node.folder, events.FILE).read_bytes())


class Failovers(eirtest.TestCase):
    def shard(self, consensus, **options):
        cluster = self.start_cluster(shards=3, replicas=1, cluster_consensus=consensus,
                                     repl_diskless_sync_delay=0, **options)
        if consensus == "yes":
            voters.wait_voters(cluster, 5)
        voters.write_everywhere(cluster, "value")
        primary = cluster.primary_of(0)
        return cluster, primary, cluster.replicas_of(primary)[0]

    def crash_and_return(self, consensus):
        cluster, primary, replica = self.shard(consensus, cluster_silence_timeout=5000)
        old, new = primary.id, replica.id
        before_ms = int(time.time() * 1000)
        voters.write_everywhere(cluster, "heard")
        primary.kill()
        voters.wait_writer([replica])
        failover = events.wait(replica, "failover")
        self.assertEqual([failover[name] for name in ("node", "other", "slots", "level")],
                         [new, old, "0-5460", "notice"])
        self.assertRegex(failover["cause"], "the old primary (crashed|did not answer)")
        times = [before_ms - 2, *(failover[step] for step in STEPS), time.time() * 1000]
        self.assertEqual(times, sorted(times))

        history = events.history(replica)
        self.assertEqual([node["id"] for node in history["missing"]], [old])
        self.assertIn({**failover, "reporter": new, "address": replica.address}, history["events"])
        self.assertEqual(len({event["reporter"] for event in history["events"]}), 5)
        times = [event["time"] for event in history["events"]]
        self.assertEqual(times, sorted(times))
        self.assertRegex(cluster_cli.eir("events", replica.address),
                         r" notice  failover: .*\n    last heard \S+, detected \+\d+ ms, "
                         r"elected \+\d+ ms, first write \+\d+ ms\n")

        voters.wait_follows(primary.start(), replica)
        cluster.wait_ok()
        voters.promote(cluster, primary)
        ordered = events.wait(primary, "failover", "it was ordered")
        self.assertEqual([step for step in STEPS if step in ordered], ["detected", "elected"])
        wait_saved(replica)
        replica.kill()
        self.assertIn(failover, events.of(replica.start()))

    def test_a_crash_has_its_cause_and_timeline_in_classic_mode(self):
        self.crash_and_return("no")

    def test_a_crash_has_its_cause_and_timeline_in_consensus_mode(self):
        self.crash_and_return("yes")

    def test_follow_shows_each_event_once_while_nodes_fall_silent_and_restart(self):
        cluster, primary, replica = self.shard("yes", node_timeout_ms=2000,
                                               cluster_silence_timeout=2000)
        tool = cluster_cli.Tool(eirtest.eir_cli(), "events", primary.address, "--follow",
                                options=["--json"])
        self.addCleanup(tool.process.kill)
        tool.read(until='"kind":"started"')
        with outages.stopped(primary):
            voters.wait_writer([replica])
            tool.read(until='"kind":"first-write"')
            primary.kill()
        failover = events.wait(replica, "failover")
        self.assertIn("did not answer", failover["cause"])
        self.assertLess(failover["last-heard"], failover["detected"])
        primary.start()
        tool.read(until="Node configuration loaded")
        tool.process.terminate()
        shown = [json.loads(line) for line in tool.end().out.split("\n")[:-1]]
        self.assertEqual(len({(event["reporter"], event["id"]) for event in shown}), len(shown))
        self.assertEqual([event["kind"] for event in shown].count("started"), 7)


class Planner(eirtest.TestCase):
    def test_its_steps_and_their_moves_are_in_the_history(self):
        cluster = self.start_cluster(shards=3, replicas=0, cluster_consensus="yes")
        voters.wait_voters(cluster, 3)
        node = cluster.nodes[0]
        cluster_cli.eir("scale", node.address, 2, 0)

        def by_kind():
            found = {event["kind"]: event for event in events.history(node)["events"]}
            kinds = {"plan-removes-shard", "plan-moves-slots", "export-succeeded", "import-started"}
            return kinds <= set(found) and found
        step = wait_until(by_kind)["plan-moves-slots"]
        self.assertLessEqual({step["node"], step["other"]}, {node.id for node in cluster.nodes})
        self.assertRegex(step["slots"], r"^\d+")
        self.assertTrue(step["message"].endswith("; " + step["cause"]))


class OneNode(eirtest.TestCase):
    def start_node(self, **options):
        return self.start_server(cluster_enabled="yes", **options)

    def test_count_takes_the_last_ones(self):
        node = self.start_node()
        node.restart()
        kinds = [event["kind"] for event in events.of(node)]
        self.assertEqual([kind for kind in kinds if kind in ("started", "stopped")],
                         ["started", "stopped", "started"])
        wait_until(lambda: events.of(node, 2) == events.of(node, 10**9)[-2:])
        self.assertEqual(events.of(node, 0), [])
        with node.client() as client:
            for words in (-1,), ("x",), (1, 2):
                self.assertEqual(client.ask("CLUSTER", "EVENTS", *words).code, "ERR")

    def test_since_and_level_narrow_the_history(self):
        node = self.new_server(cluster_enabled="yes")
        pathlib.Path(node.folder, events.FILE).write_bytes(b"spoilt")
        node.start().call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        node.call("DEBUG", "SLEEP", 0.3)
        stall = events.wait(node, "stalled")
        node.call("CONFIG", "SET", "maxmemory", 1)
        wait_until(lambda: node.client().ask("SET", "k", "v").code == "OOM")
        events.wait(node, "maxmemory-refuses")

        def run(*words):
            return cluster_cli.Tool(eirtest.eir_cli(), "events", node.address, *words,
                                    options=["--json"], environment={"TZ": "EAST-2"}).end()

        def shown(*words):
            return json.loads(run(*words).out)["events"]

        def text(at_ms, hours):
            moment = time.gmtime(at_ms // 1000 + hours * 3600)
            return time.strftime("%Y-%m-%dT%H:%M:%S", moment) + ".%03d" % (at_ms % 1000)

        everything = shown()
        for since in "1h30m", "999999999d", "2024-02-29", "1970-01-01 00:00":
            self.assertEqual(shown("--since", since)[:len(everything)], everything)
        for at_ms in stall["time"], stall["time"] + 1:
            later = [event for event in everything if event["time"] >= at_ms]
            for since in (text(at_ms, 0) + "Z", text(at_ms, 2), text(at_ms, 1) + "+01:00",
                          text(at_ms, -5) + "-05:00"):
                self.assertEqual(shown("--since", since)[:len(later)], later, since)
        self.assertNotIn("started", [event["kind"] for event in shown("--since", "0s")])
        self.assertEqual(shown("--since", "9999-12-31"), [])
        self.assertEqual({event["level"] for event in everything}, {"notice", "warning"})
        self.assertEqual({event["level"] for event in shown("--level", "warning")}, {"warning"})
        for words in (("--level", "loud"), *(("--since", since) for since in (
                "", "15", "m", "-1h", "2026-02-29", "2026-03-01T24:00", "2026-03-01T16:50x"))):
            done = run(*words)
            self.assertEqual(done.status, 1, words)
            self.assertIn(words[0] + " takes", done.out + done.err)

    def test_it_works_in_standalone_client_mode_and_not_without_a_cluster(self):
        member = one_shard.Member()
        self.addCleanup(member.cleanup)
        self.assertIn(b"started", member.start().application().call("CLUSTER", "EVENTS")[0])
        self.assertEqual(events.history(member)["missing"], [])
        alone = self.start_server()
        self.assertIn("disabled", str(alone.client().ask("CLUSTER", "EVENTS")))
        cluster_cli.eir("events", alone.address, status=1)
        self.assertEqual(alone.stop(), 0)
        self.assertNotIn(events.FILE, os.listdir(alone.folder))

    def test_the_released_sample_is_read(self):
        node = self.new_server(cluster_enabled="yes")
        shutil.copy(SAMPLE / events.FILE, node.folder)
        expected = json.loads((SAMPLE / "events.json").read_text())
        self.assertEqual(events.of(node.start())[:len(expected)], expected)

    def test_ids_grow_and_the_node_starts_whatever_is_in_place_of_the_file(self):
        node = self.start_node()
        path = pathlib.Path(node.folder, events.FILE)
        for spoil in (lambda: path.write_bytes(b"EIREVENT\0\1" + b"\xff" * 100),
                      lambda: os.truncate(path, 1 << 30),
                      lambda: (path.unlink(), path.mkdir())):
            last_id = events.of(node, 1)[0]["id"]
            node.stop()
            spoil()
            first = events.of(node.start())[0]
            self.assertEqual(first["kind"], "events-lost")
            self.assertGreater(first["id"], last_id)
        self.assertEqual(node.stop(), 0)
        self.assertTrue(path.is_dir())

    def test_stalls_and_limits_are_events_without_what_clients_chose(self):
        node = self.start_node(busy_reply_threshold=10, maxmemory_policy="allkeys-random")
        node.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        wait_until(lambda: node.call("SET", "alice", "alice"))
        node.call("DEBUG", "SLEEP", 0.3)
        events.wait(node, "stalled")
        with node.client() as busy:
            busy.call("FUNCTION", "LOAD", "#!lua name=alice\nserver.register_function('alice', "
                      "function() while true do end end)")
            busy.send("FCALL", "alice", 0)
            wait_until(lambda: "Slow script detected" in node.log())
            node.call("FUNCTION", "KILL")
            events.wait(node, "script-slow")
        with node.client() as client:
            client.call("CONFIG", "SET", "maxmemory", 1, "maxclients", 1)
            self.assertEqual(client.ask("SET", "alice", "alice").code, "OOM")
            with node.client() as refused:
                self.assertIn(b"max number", refused.read_until_closed())
            client.call("CONFIG", "SET", "maxclients", 100)
        for kind in "maxmemory-evicts", "maxmemory-refuses", "connections-rejected":
            events.wait(node, kind)
        node.stop()
        self.assertIn("alice", node.log())
        self.assertNotIn(b"alice", pathlib.Path(node.folder, events.FILE).read_bytes())

    def test_a_refused_sync_has_its_cause_but_not_the_name_of_the_user(self):
        cluster = self.start_cluster(shards=1, replicas=1, cluster_consensus="no",
                                     repl_diskless_sync_delay=0)
        primary = cluster.primary_of(0)
        (replica,) = cluster.replicas_of(primary)
        events.wait(primary, "full-sync-succeeded")
        primary.call("ACL", "SETUSER", "alice", "on", ">secret", "+ping", "+replconf")
        replica.call("CONFIG", "SET", "primaryuser", "alice", "primaryauth", "secret")
        primary.call("CLIENT", "KILL", "TYPE", "replica")
        events.wait(replica, "sync-failed", "PSYNC answered: -NOPERM")
        self.assertIn("alice", replica.log())
        self.assertNotIn("alice", str(events.history(replica)))


if __name__ == "__main__":
    eirtest.main()
