"""Tests operator commands in consensus mode: the --cluster subcommands of eir-cli and valkey-cli,
and commands whose outcome is still pending."""
import json
import os
import shutil
import stat
import subprocess

import cli
import eirtest
import outages
from eirtest import wait_until


def consensus(node):
    with node.client(protocol=3) as client:
        return {name.decode(): value for name, value in client.call("CLUSTER", "CONSENSUS").items()}


def slots_of(node):
    with node.client() as client:
        return set(eirtest.owned_slots(client))


def wait_consensus(nodes):
    wait_until(lambda: all(consensus(node)["mode"] == b"consensus" for node in nodes), 30)
    eirtest.wait_settled(nodes)
    assert len(consensus(nodes[0])["voters"]) >= 3


class Verbs:
    """Tests that build and change a cluster by the --cluster subcommands of a command-line client.
    Each subclass names its client in `path`."""
    path = None

    def tool(self, *words, answer=""):
        done = cli.run(self.path, "--cluster", *words, data=answer, text=True, status=0,
                       env={"TERM": "dumb"})
        return done.out

    def start_node(self):
        return self.start_server(cluster_enabled="yes", cluster_consensus="yes",
                                 repl_diskless_sync_delay=0)

    def move_slots(self, source, target, count, *words):
        self.tool("reshard", source.address, "--cluster-from", source.id, "--cluster-to",
                  target.id, "--cluster-slots", count, "--cluster-yes", *words)

    def test_a_cluster_is_created_grown_repaired_and_shrunk(self):
        nodes = [self.start_node() for _ in range(3)]
        first, second, _ = nodes
        self.tool("create", *(node.address for node in nodes), "--cluster-yes")
        wait_consensus(nodes)
        keys = eirtest.keys_of_slots(range(10))
        for key in keys.values():
            first.call("SET", key, key)

        added, replica = self.start_node(), self.start_node()
        self.tool("add-node", added.address, first.address)
        wait_consensus(nodes + [added])
        self.tool("add-node", replica.address, first.address, "--cluster-slave",
                  "--cluster-master-id", added.id)
        wait_consensus(nodes + [added, replica])
        self.move_slots(first, added, 5, "--cluster-pipeline", 10)
        self.assertEqual(slots_of(added), set(range(5)))
        wait_until(lambda: replica.call("DBSIZE") == 5)

        # `--cluster fix` repairs an interrupted slot move, and then a slot without an owner.
        wait_consensus(nodes + [added, replica])
        second.call("CLUSTER", "SETSLOT", 7, "IMPORTING", first.id)
        first.call("MIGRATE", "127.0.0.1", second.port, keys[7], 0, 5000)
        self.tool("fix", first.address, "--cluster-yes")
        first.call("CLUSTER", "DELSLOTS", 100)
        wait_until(lambda: all(node.client().cluster_info()["cluster_slots_assigned"] == "16383"
                               for node in nodes + [added, replica]))
        self.tool("fix", first.address, "--cluster-yes", answer="yes\n")
        wait_consensus(nodes + [added, replica])

        self.tool("del-node", first.address, replica.id)
        self.move_slots(added, first, len(slots_of(added)))
        self.tool("del-node", first.address, added.id)
        wait_consensus(nodes)
        self.assertIn("All 16384 slots covered", self.tool("check", first.address))
        self.assertEqual(len(eirtest.cluster_nodes(second.client())), 3)
        self.assertEqual(sum(node.call("DBSIZE") for node in nodes), len(keys))
        with eirtest.ClusterClient([first.port]) as client:
            for key in keys.values():
                self.assertEqual(client.call("GET", key), key.encode())


class WithEirCli(Verbs, eirtest.TestCase):
    path = eirtest.eir_cli()


@eirtest.needs_peer
class WithValkeyCli(Verbs, eirtest.TestCase):
    path = eirtest.peer("valkey-cli")


class Orders(eirtest.TestCase):
    def form(self, shards, replicas, **options):
        cluster = self.start_cluster(shards=shards, replicas=replicas, repl_diskless_sync_delay=0,
                                     **options)
        wait_consensus(cluster.nodes)
        return cluster

    def test_a_transaction_of_orders_has_each_outcome_in_its_place(self):
        cluster = self.form(3, 0)
        owner, taker = cluster.primary_of(0), cluster.primary_of(16383)
        with taker.client() as client:
            replies = client.pipeline([
                ("MULTI",), ("CLUSTER", "DELSLOTS", 5), ("ECHO", "between"),
                ("CLUSTER", "ADDSLOTS", 5), ("CLUSTER", "ADDSLOTS", 6), ("CLUSTER", "BUMPEPOCH"),
                ("EXEC",), ("SET", eirtest.key_in_slot(5), "mine")])
        deleted, echo, added, refused, bumped = replies[-2]
        self.assertEqual((deleted, echo, added, replies[-1]), ("OK", b"between", "OK", "OK"))
        self.assertIn("Slot 6 is already busy", str(refused))
        self.assertRegex(bumped, r"^(BUMPED|STILL) \d+$")
        wait_until(lambda: 5 not in slots_of(owner))
        refusal = taker.client().ask("EVAL", "return redis.call('CLUSTER', 'ADDSLOTS', 6)", 0)
        self.assertIn("not allowed from script", str(refusal))

    def test_an_order_outlives_its_client(self):
        cluster = self.form(1, 2)
        primary = cluster.primary_of(0)
        one, other = cluster.replicas_of(primary)
        client = primary.client()
        client_id = client.call("CLIENT", "ID")
        with outages.stopped(one), outages.stopped(other):
            client.send("CLUSTER", "DELSLOTS", 5)
            wait_until(lambda: b"eir-wait=deferred_reply" in primary.call("CLIENT", "LIST"))
            self.assertEqual(primary.call("CLIENT", "KILL", "ID", client_id), 1)
        wait_until(lambda: primary.call("CLUSTER", "BUMPEPOCH"))
        # Assign the slot again, and ignore an error: the killed client's DELSLOTS may or may not
        # have run.
        primary.client().ask("CLUSTER", "ADDSLOTS", 5)
        wait_consensus(cluster.nodes)
        self.assertEqual(len(slots_of(primary)), 16384)

    def test_after_a_restart_the_commit_of_a_move_decides_who_keeps_the_keys(self):
        cluster = self.form(3, 0)
        source, target = cluster.primary_of(0), cluster.primary_of(16383)
        moved, kept = eirtest.key_in_slot(0), eirtest.key_in_slot(1)
        for key in (moved, kept):
            source.call("SET", key, "value")
        source.call("SAVE")
        target.call("CLUSTER", "SAVECONFIG")
        names = [os.path.join(target.folder, name) for name in ("nodes.conf", "nodes.conf.meta")]
        for name in names:
            shutil.copy(name, name + ".before")
        source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", target.id)
        wait_until(lambda: target.call("DBSIZE") == 1)
        wait_consensus(cluster.nodes)

        # Restart the source with data from before the slot moved. It must drop the moved key.
        source.kill()
        source.start()
        wait_until(lambda: source.call("KEYS", "*") == [kept.encode()])
        wait_consensus(cluster.nodes)
        # Restart the target with its nodes.conf and metadata file from before the slot migration.
        target.call("SAVE")
        target.kill()
        for name in names:
            os.replace(name + ".before", name)
        target.start()
        self.assertEqual(wait_until(lambda: target.call("GET", moved), 30), b"value")

    def test_a_replica_without_its_files_gets_its_place_before_the_node_timeout(self):
        cluster = self.form(1, 2, node_timeout_ms=600000)
        primary = cluster.primary_of(0)
        replica = next(node for node in cluster.nodes[1:] if node is not primary)
        (other,) = set(cluster.nodes) - {primary, replica}
        with outages.stopped(primary), outages.stopped(other):
            replica.kill()  # the stopped nodes miss the crash, and do not mark the replica FAIL
            for name in os.listdir(replica.folder):
                os.remove(os.path.join(replica.folder, name))
            replica.start()
        wait_until(lambda: replica.call("ROLE")[:3] == [b"slave", b"127.0.0.1", primary.port], 30)

    def test_a_voter_votes_while_it_loads_its_data(self):
        cluster = self.form(3, 0)
        loader, other, gone = (cluster.primary_of(slot) for slot in (0, 8000, 16383))
        loader.client().pipeline([("SET", key, "value")
                                  for key in eirtest.keys_of_slots(range(2000)).values()])
        loader.call("SAVE")
        loader.kill()
        loader.options["key-load-delay"] = 100000
        loader.start(wait=False)
        wait_until(lambda: consensus(loader)["voters-reachable"] == 3)
        gone.kill()
        wait_until(lambda: 8000 not in slots_of(other) or other.call("CLUSTER", "DELSLOTS", 8000))
        self.assertNotIn(8000, slots_of(other))
        self.assertEqual(loader.client().info("persistence")["loading"], "1")

    def test_the_mode_and_the_file_are_shown_and_the_group_can_be_abandoned(self):
        cluster = self.form(1, 2)
        node = cluster.nodes[0]
        sentence = ("This cluster survives the loss of any one node, but not of host 127.0.0.1, "
                    "which holds 3 of the 3 voters.")
        wait_until(lambda: consensus(node)["survives"] == sentence.encode())
        view = consensus(node)
        self.assertEqual(view["losses-survived"], 1)
        self.assertEqual({(voter[b"id"].decode(), voter[b"port"]) for voter in view["voters"]},
                         {(member.id, member.port) for member in cluster.nodes})
        self.assertIsNotNone(cluster.node_by_id(view["leader"].decode()))
        self.assertEqual(node.client().cluster_info()["eir_write_guarantee"], "lease")

        path = os.path.join(node.folder, "nodes.conf.meta")
        self.assertEqual(stat.S_IMODE(os.stat(path).st_mode), 0o600)
        report = json.loads(subprocess.check_output([eirtest.eir_check(), "--json", path]))
        self.assertEqual((report["verdict"], report["node"]), ("good", node.id))
        cut = os.path.join(node.folder, "cut.meta")
        with open(path, "rb") as whole, open(cut, "wb") as part:
            part.write(whole.read()[:-1])
        done = subprocess.run([eirtest.eir_check(), cut], capture_output=True, check=False)
        self.assertEqual((done.returncode, b"is damaged" in done.stdout), (1, True))

        self.assertEqual(node.call("CLUSTER", "ABANDON"), "OK")
        self.assertEqual(consensus(node)["mode"], b"classic")
        self.assertIn(b"does not survive the loss of a primary", consensus(node)["survives"])


if __name__ == "__main__":
    eirtest.main()
