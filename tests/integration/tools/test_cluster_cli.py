"""Tests eir-cli --cluster on Eir nodes: every subcommand, its JSON output, and bad input.
Comparisons with valkey-cli are in tests/interop/test_cluster_cli.py."""
import json
import os
import signal
import socket
import tempfile

import cli
import eirtest
import voters
from cli import Mock, stay_silent
from cluster_cli import Tool, eir, run
from eirtest import owned_slots, wait_until


def has_ipv6():
    with socket.socket(socket.AF_INET6) as probe:
        try:
            probe.bind(("::1", 0))
            return True
        except OSError:
            return False


def known_nodes(node):
    return int(node.client().cluster_info()["cluster_known_nodes"])


class TestCase(eirtest.TestCase):
    def start_nodes(self, count, **options):
        self.nodes = [self.start_server(**{"cluster_enabled": "yes", "cluster_node_timeout": 4000,
                                           **options}) for _ in range(count)]
        self.first = self.nodes[0].address
        return self.nodes

    def create(self, count=3, replicas=0, **options):
        nodes = self.start_nodes(count, **options)
        eir("create", *(node.address for node in nodes), "--cluster-replicas", replicas,
            "--cluster-yes")
        eirtest.wait_settled(nodes)
        return nodes

    def document(self, *words, status=0):
        """Runs eir-cli with --json, and returns its parsed output. Standard output must be exactly
        one JSON document."""
        done = run(eirtest.eir_cli(), *words, "--json")
        self.assertEqual(done.status, status, done)
        return json.loads(done.out)


class Subcommands(TestCase):
    def test_a_cluster_is_created_reported_and_called(self):
        nodes = self.create(6, replicas=1)
        with eirtest.ClusterClient([nodes[0].port]) as client:
            for number in range(100):
                client.call("SET", "key:%d" % number, number)
        self.assertIn("[OK] 100 keys in 3 primaries", eir("info", self.first))
        self.assertIn("[OK] All 16384 slots covered", eir("check", self.first))
        self.assertIn("No rebalancing needed", eir("rebalance", self.first))
        self.assertEqual(eir("call", self.first, "ping").count("PONG"), 6)
        self.assertEqual(eir("call", self.first, "role", "--cluster-only-replicas").count("slave"),
                         3)
        for option, word in (["-x"], []), (["-X", "TEXT"], ["TEXT"]):
            done = cli.run(eirtest.eir_cli(), *option, "--cluster", "call", self.first, "echo",
                           *word, data=b"from the input", status=0)
            self.assertEqual(done.out.count(b"from the input"), 6)
        eir("set-timeout", self.first, 4321)
        for node in nodes:
            self.assertEqual(node.call("CONFIG", "GET", "cluster-node-timeout")[1], b"4321")
            with open(os.path.join(node.folder, "nodes.conf"), encoding="utf-8") as saved:
                self.assertIn(node.id, saved.read())

        info = self.document("info", self.first)
        self.assertEqual((info["keys"], len(info["nodes"])), (100, 6))
        check = self.document("check", self.first)
        self.assertTrue(check["ok"] and check["agree"])
        slots = sorted(slots for node in check["nodes"] for slots in node.get("slots", []))
        self.assertEqual(slots, [[0, 5460], [5461, 10922], [10923, 16383]])
        answers = self.document("call", self.first, "GET", "key:1")
        self.assertEqual(set(answers), {node.address for node in nodes})
        self.assertEqual(sum("MOVED" in str(answer) for answer in answers.values()), 5)

    def test_slots_move_with_and_without_keys(self):
        one, two, _ = self.create()
        names = [node.id for node in self.nodes]
        plan = self.document("rebalance", self.first, "--cluster-simulate", "--cluster-weight",
                             names[0] + "=0")
        self.assertEqual(sum(move["slot_count"] for move in plan["moves"]), 5461)
        self.assertEqual({move["from"] for move in plan["moves"]}, {names[0]})
        words = ["reshard", self.first, "--cluster-from", names[0], "--cluster-to", names[1],
                 "--cluster-slots"]
        eir(*words, 3, "--cluster-yes")
        eirtest.wait_settled(self.nodes)
        self.assertTrue({0, 1, 2} < owned_slots(two.client()))

        key = eirtest.key_in_slot(4)
        one.call("SET", key, "v")
        eir(*words, 3, "--cluster-yes")
        self.assertEqual(two.call("GET", key), b"v")
        self.assertIn("All 16384 slots covered", eir("check", self.first))

    def test_nodes_come_and_go(self):
        nodes = self.create()
        primary, replica = self.start_server(cluster_enabled="yes", cluster_node_timeout=4000), \
            self.start_server(cluster_enabled="yes", cluster_node_timeout=4000)
        eir("add-node", primary.address, self.first)
        eirtest.wait_settled(nodes + [primary])
        eir("add-node", replica.address, self.first, "--cluster-replica")
        eirtest.wait_settled(nodes + [primary, replica])
        self.assertIn(replica.call("ROLE")[2], [node.port for node in nodes])
        self.assertIn("is not empty", eir("del-node", self.first, nodes[1].id, status=1))
        for gone in (replica, primary):
            eir("del-node", self.first, gone.id)
            self.assertEqual(known_nodes(gone), 1)
        eirtest.wait_settled(nodes)
        self.assertEqual([known_nodes(node) for node in nodes], [3, 3, 3])

    def test_slots_are_closed_and_covered(self):
        one, two, three = self.create()
        one.call("CLUSTER", "SETSLOT", 1, "MIGRATING", two.id)
        two.call("CLUSTER", "SETSLOT", 1, "IMPORTING", one.id)
        for node in self.nodes:
            node.call("CLUSTER", "DELSLOTS", 7, 9)
        found = self.document("check", self.first, status=1)
        self.assertEqual((found["open_slots"], found["uncovered_slots"]),
                         ([[1, 1]], [[7, 7], [9, 9]]))
        eir("fix", self.first, answers=["yes"])
        eirtest.wait_settled(self.nodes)
        self.assertTrue(self.document("check", self.first)["ok"])

    def test_a_backup_holds_every_key(self):
        nodes = self.create(repl_diskless_sync_delay=0)
        keys = eirtest.keys_of_slots(range(0, 16384, 500))
        with eirtest.ClusterClient([nodes[0].port]) as client:
            for slot, key in keys.items():
                client.call("SET", key, slot)
        with tempfile.TemporaryDirectory() as folder:
            eir("backup", self.first, folder)
            with open(os.path.join(folder, "nodes.json"), encoding="utf-8") as file:
                self.assertEqual({row["name"] for row in json.load(file)},
                                 {node.id for node in nodes})
            found = {}
            for name in os.listdir(folder):
                if name.endswith(".rdb"):
                    server = self.new_server()
                    os.link(os.path.join(folder, name), os.path.join(server.folder, "dump.rdb"))
                    with server.start().client() as client:
                        found.update((key, client.call("GET", key))
                                     for key in client.call("KEYS", "*"))
            self.assertEqual(found, {key.encode(): b"%d" % slot for slot, key in keys.items()})
            eir("backup", self.first, os.path.join(folder, "nodes.json"), status=1)

    def test_an_import_says_what_is_missing(self):
        self.create()
        lone = self.start_server(rename_command=("MIGRATE", ""))
        words = ["import", self.first, "--cluster-from", lone.address]
        self.assertIn("Importing 0 keys", eir(*words))
        lone.call("SET", "a", "b")
        self.assertIn("cannot move keys yet", eir(*words, status=1))
        self.assertEqual(lone.call("GET", "a"), b"b")
        self.assertIn("should not be a cluster node",
                      eir(*words[:-1], self.nodes[1].address, status=1))

    def test_the_help_names_every_subcommand(self):
        out = eir("help", status=1)
        for name in ("create", "check", "info", "fix", "reshard", "rebalance", "add-node",
                     "del-node", "call", "set-timeout", "import", "backup"):
            self.assertIn("\n  %s " % name, out)


class SubcommandsInConsensusMode(Subcommands):
    def create(self, count=3, replicas=0, **options):
        nodes = super().create(count, replicas, cluster_consensus="yes", **options)
        wait_until(lambda: all(map(voters.is_on, nodes)), what="consensus is on")
        return nodes

    def test_a_witness_is_added_and_given_no_slots(self):
        nodes = self.create()
        witness = self.start_server(cluster_enabled="yes", cluster_voter_only="yes")
        eir("add-node", witness.address, self.first)
        eirtest.wait_settled([*nodes, witness])
        self.assertIn("No rebalancing needed",
                      eir("rebalance", self.first, "--cluster-use-empty-primaries"))
        nodes[0].call("CLUSTER", "DELSLOTS", 7)
        for node in *nodes, witness:
            wait_until(lambda: node.client().cluster_info()["cluster_slots_assigned"] == "16383")
        eir("fix", self.first, answers=["yes"])
        self.assertEqual(owned_slots(witness.client()), set())
        self.assertTrue(self.document("check", self.first)["ok"])


class Survival(TestCase):
    def test_check_says_what_the_cluster_survives_in_either_mode(self):
        nodes = self.create()

        def printed():
            fields = nodes[0].call("CLUSTER", "CONSENSUS")
            sentence = fields[fields.index(b"survives") + 1].decode()
            lines = eir("check", self.first).splitlines()
            self.assertEqual(lines[-1], "[OK] All 16384 slots covered.")
            return sentence in lines and self.document("check", self.first)["survives"]
        self.assertIn("cluster-consensus yes", wait_until(printed))
        nodes[0].call("CONFIG", "SET", "cluster-consensus", "yes")
        wait_until(lambda: all(map(voters.is_on, nodes)), what="consensus is on")
        self.assertNotIn("cluster-consensus yes", wait_until(printed))

    def test_a_user_who_may_not_ask_gets_the_rest_of_the_report(self):
        self.create()[0].call("ACL", "SETUSER", "default", "-cluster|consensus")
        self.assertNotIn("survives", self.document("check", self.first))
        self.assertNotIn("NOPERM", eir("check", self.first))


class Truth(TestCase):
    def test_orphaned_keys_are_found_and_moved_to_the_owner(self):
        owner, other, _ = self.create(cluster_databases=2)
        for database, slot in enumerate((7, 8)):
            key = eirtest.key_in_slot(slot)
            other.call("CLUSTER", "SETSLOT", slot, "IMPORTING", owner.id)
            other.client().pipeline([("SELECT", database), ("ASKING",), ("SET", key, "v")])
            other.call("CLUSTER", "SETSLOT", slot, "STABLE")
        search = "--cluster-search-multiple-owners"
        self.assertIn("Slot 8 has keys at " + other.address, eir("check", self.first, status=1))
        self.assertIn("Slot 7 has 2 owners", eir("check", self.first, search, status=1))
        self.assertEqual(self.document("check", self.first, status=1)["contested_slots"], [[7, 8]])
        self.assertIn(search, eir("fix", self.first, status=1))
        eir("fix", self.first, search)
        eir("check", self.first, search)
        self.assertEqual(owner.client().pipeline([("DBSIZE",), ("SELECT", 1), ("DBSIZE",)]),
                         [1, "OK", 1])

        eir("call", self.first, "FLUSHDB", options=["-n", "2"], status=1)
        eir("call", self.first, "FLUSHDB", options=["-n", "1"])
        self.assertEqual(owner.client().pipeline([("DBSIZE",), ("SELECT", 1), ("DBSIZE",)]),
                         [1, "OK", 0])
        eir("call", self.first, "BOGUS", options=["-e"], status=1)
        eir("check", self.first, options=["-a", "unneeded"])

    def test_a_host_that_answers_no_syn_is_left_out_and_the_status_says_so(self):
        gone = self.create(cluster_node_timeout=1000)[2]
        gone.vanish()
        # Simulate a host that does not answer: fill a listener's accept queue, so that the kernel
        # drops further SYNs.
        self.enterContext(socket.create_server(("127.0.0.1", gone.port), backlog=0))
        for _ in range(3):
            filler = self.enterContext(socket.socket())
            filler.setblocking(False)
            filler.connect_ex(("127.0.0.1", gone.port))
        wait_until(lambda: self.nodes[0].client().cluster_info()["cluster_nodes_fail"] != "0")
        self.assertIn(gone.address, eir("check", self.first, status=1))
        folder = self.enterContext(tempfile.TemporaryDirectory())
        for words in (["call", self.first, "PING"], ["set-timeout", self.first, 1000],
                      ["backup", self.first, folder]):
            self.assertIn(gone.address, eir(*words, options=["-e", "-t", "1"], status=1))

    def test_a_node_that_falls_silent_later_is_given_up(self):
        nodes = b"%s 127.0.0.1:1@2 myself,master - 0 0 1 connected 0-16383\n" % (b"a" * 40)
        look = b"$%d\r\n%s\r\n" % (len(nodes), nodes)
        for replies in ([look[:20], stay_silent], [look, stay_silent]):
            with Mock(*replies) as mock:
                done = run(eirtest.eir_cli(), "info", mock.address, "--json", options=["-t", "0.2"])
            self.assertEqual((done.status, "does not answer" in done.err), (1, True))
        self.assertEqual(json.loads(done.out), {"nodes": []})


class Creating(TestCase):
    def refuse(self, *words, **options):
        """Expects --cluster create to fail without changing any node. Returns its output."""
        out = eir("create", *words, status=1, **options)
        self.assertEqual([known_nodes(node) for node in self.nodes], [1] * len(self.nodes))
        self.assertEqual([owned_slots(node.client()) for node in self.nodes],
                         [set()] * len(self.nodes))
        return out

    def test_nodes_that_cannot_be_members(self):
        nodes = self.start_nodes(3)
        places = [node.address for node in nodes]
        lone = self.start_server()
        dead = "127.0.0.1:%d" % eirtest.free_port()
        self.assertIn("Connection refused", self.refuse(*places, dead, "--cluster-yes"))
        self.assertIn("are the same node",
                      self.refuse(*places, "localhost:%d" % nodes[0].port, "--cluster-yes"))
        self.assertIn("not configured as a cluster node",
                      self.refuse(*places, lone.address, "--cluster-yes"))
        self.assertIn("Invalid address", self.refuse(*places, "127.0.0.1:port", "--cluster-yes"))
        self.assertIn("At least 4 nodes are required",
                      self.refuse(*places, "--cluster-replicas", 3, "--cluster-yes"))

    def test_a_node_with_data_or_with_peers(self):
        nodes = self.start_nodes(4, cluster_require_full_coverage="no")
        full, slot = nodes[3], eirtest.key_slot("a")
        full.call("CLUSTER", "ADDSLOTS", slot)
        wait_until(lambda: full.call("SET", "a", "b") == "OK")
        full.call("CLUSTER", "DELSLOTS", slot)
        self.assertIn("Node %s is not empty" % full.address,
                      self.refuse(*(node.address for node in nodes), "--cluster-yes"))
        eir("create", *(node.address for node in nodes[:3]), "--cluster-yes")
        eirtest.wait_settled(nodes[:3])
        other = self.start_server(cluster_enabled="yes")
        for node in (full, nodes[1]):
            self.assertIn("is not empty", eir("add-node", node.address, self.first, status=1))
        self.assertIn("is not empty",
                      eir("create", other.address, nodes[0].address, "--cluster-yes", status=1))
        self.assertEqual(known_nodes(other), 1)

    def test_a_closed_bus_port_ends_the_wait_with_the_reason(self):
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            port = closed.getsockname()[1]
            nodes = self.start_nodes(2) + self.start_nodes(1, cluster_announce_bus_port=port)
            done = run(eirtest.eir_cli(), "create", *(node.address for node in nodes),
                       "--cluster-yes", "--cluster-timeout", 1000)
        self.assertEqual(done.status, 1, done)
        self.assertIn("No progress for 1000 ms", str(done))
        self.assertIn("%s (bus port %d)" % (nodes[2].address, port), str(done))

    def test_answering_no_or_nothing_changes_nothing(self):
        places = [node.address for node in self.start_nodes(3)]
        for answers in (["no"], ["YES"], [""], []):
            self.assertIn("Can I set the above configuration", eir("create", *places,
                                                                   answers=answers))
            # With only two primaries, `create` shows a different prompt, so decline that one too.
            self.refuse(*places[:2], answers=answers)
        self.assertEqual([known_nodes(node) for node in self.nodes], [1, 1, 1])
        eir("create", *places, answers=["yes"])
        eirtest.wait_settled(self.nodes)
        reshard = ["reshard", self.first, "--cluster-slots", 3, "--cluster-from", "all"]
        self.assertIn("receiving node", eir(*reshard, status=1))
        self.assertIn("(yes/no)?", eir(*reshard, "--cluster-to", self.nodes[0].id, status=1))
        self.assertEqual(len(owned_slots(self.nodes[0].client())), 5461)

    def test_names_and_ipv6(self):
        if not has_ipv6():
            self.skipTest("this machine has no IPv6")
        nodes = self.start_nodes(3, bind=("127.0.0.1", "::1"))
        eir("create", *["[::1]:%d" % node.port for node in nodes], "--cluster-yes")
        eirtest.wait_settled(nodes)
        for words in (["[::1]:%d" % nodes[1].port], ["::1", nodes[1].port],
                      ["localhost:%d" % nodes[1].port], ["localhost", nodes[1].port]):
            self.assertIn("[OK] All 16384 slots covered", eir("check", *words))

    def test_passwords(self):
        nodes = self.start_nodes(4, requirepass="secret", primaryauth="secret")
        secret = {"environment": {"REDISCLI_AUTH": "secret"}}
        words = [*(node.address for node in nodes), "--cluster-replicas", 0, "--cluster-yes"]
        self.assertIn("NOAUTH", eir("create", *words, status=1))
        self.assertIn("WRONGPASS", eir("create", *words, status=1, options=["-a", "wrong"]))
        eir("create", *words, **secret)
        for options in (["-a", "secret"], ["--user", "default", "--pass", "secret"]):
            eir("check", self.first, options=options)
        out = eir("call", self.first, "PING", **secret)
        self.assertEqual(out.count("PONG"), 4)


class DeadNodes(TestCase):
    def test_a_dead_node_is_said_and_left_out(self):
        nodes = self.create()
        nodes[2].vanish()
        gone = "Could not connect to Valkey at " + nodes[2].address
        self.assertIn(gone, eir("check", self.first, status=1))
        self.assertIn(gone, eir("call", self.first, "PING", status=1))
        found = self.document("check", self.first, status=1)
        self.assertEqual((found["unreachable_primaries"], found["uncovered_slots"]),
                         (1, [[10923, 16383]]))
        self.assertIn("please fix", eir("rebalance", self.first, status=1).lower())
        self.assertIn("--cluster-fix-with-unreachable-primaries",
                      eir("fix", self.first, answers=["yes"], status=1))

    def test_a_dead_node_is_removed_if_it_had_no_slots(self):
        nodes = self.create()
        options = {"cluster_enabled": "yes", "cluster_node_timeout": 4000}
        primary, replica = self.start_server(**options), self.start_server(**options)
        eir("add-node", primary.address, self.first)
        eirtest.wait_settled(nodes + [primary])
        gone = primary.id
        eir("add-node", replica.address, self.first, "--cluster-replica", "--cluster-primary-id",
            gone)
        eirtest.wait_settled(nodes + [primary, replica])
        primary.vanish()
        self.assertIn("unable to send CLUSTER RESET", eir("del-node", self.first, gone))
        eirtest.wait_settled(nodes + [replica])
        self.assertEqual([known_nodes(node) for node in nodes], [4, 4, 4])
        self.assertIn(replica.call("ROLE")[2], [node.port for node in nodes])
        full = nodes[2].id
        nodes[2].vanish()
        self.assertIn("is not empty", eir("del-node", self.first, full, status=1))

    def test_a_node_is_removed_although_a_member_does_not_know_it(self):
        nodes = self.create()
        spare = self.start_server(cluster_enabled="yes", cluster_node_timeout=4000)
        eir("add-node", spare.address, self.first)
        eirtest.wait_settled(nodes + [spare])
        gone = spare.id
        spare.vanish()
        newcomer = self.start_server(cluster_enabled="yes", cluster_node_timeout=4000)
        wait_until(lambda: all(b"fail" in node.call("CLUSTER", "NODES") for node in nodes))
        nodes[0].call("CLUSTER", "MEET", "127.0.0.1", newcomer.port)
        wait_until(lambda: newcomer.id.encode() in nodes[0].call("CLUSTER", "NODES"))
        self.assertIn("[OK] Node %s removed" % gone, eir("del-node", self.first, gone))
        for node in nodes:
            self.assertNotIn(gone.encode(), node.call("CLUSTER", "NODES"))

    def test_a_node_that_hangs_holds_nobody_up(self):
        nodes = self.create(cluster_node_timeout=60000)
        nodes[1].signal(signal.SIGSTOP)
        try:
            out = eir("check", self.first, status=1, options=["-t", "0.5"])
        finally:
            nodes[1].signal(signal.SIGCONT)
        self.assertIn("Node %s does not answer" % nodes[1].address, out)
        self.assertIn("keys in 2 primaries", out)
        eir("check", self.first)

    def test_replicas_alone_cannot_be_repaired(self):
        nodes = self.create(6, replicas=1, cluster_node_timeout=60000,
                            cluster_replica_no_failover="yes")
        for node in nodes[:3]:
            node.vanish()
        self.assertIn("No primary can be reached",
                      eir("fix", nodes[3].address, "--cluster-fix-with-unreachable-primaries",
                          answers=["yes"], status=1))

    def test_a_node_that_hangs_up_in_the_middle(self):
        """A node dies while eir-cli waits for confirmation, so the "yes" comes too late."""
        nodes = self.start_nodes(3)
        tool = Tool(eirtest.eir_cli(), "create", *(node.address for node in nodes), answers=["yes"])
        answers, tool.answers = tool.answers, []
        tool.read(until="(type 'yes' to accept): ")
        nodes[1].vanish()
        tool.answers = answers
        tool.answer()
        done = tool.end()
        self.assertEqual(done.status, 1)
        self.assertIn("No cluster was created", done.out)
        self.assertEqual([owned_slots(node.client()) for node in (nodes[0], nodes[2])],
                         [set(), set()])
        nodes[1].start()
        eir("create", *(node.address for node in nodes), "--cluster-yes")


if __name__ == "__main__":
    eirtest.main()
