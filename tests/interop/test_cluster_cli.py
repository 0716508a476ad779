"""Compares eir-cli --cluster with valkey-cli --cluster: their output and the resulting clusters.

Both programs run the read-only subcommands on one cluster. For the others, each gets its own
cluster of the same shape. Nodes are listed by their random ids, so line order is ignored.
"""
import json
import os
import re
import tempfile

import eirtest
from cluster_cli import Tool, masked, run
from mixed import EIR, VALKEY, fill, program_of, wait_agreed

ADDRESSES = ["127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4"]


def start_nodes(case, kinds, count, **options):
    options = {"cluster_enabled": "yes", "cluster_node_timeout": 4000,
               "repl_diskless_sync_delay": 0, **options}
    return [case.start_server(program=program_of(kinds[index % len(kinds)]), **options)
            for index in range(count)]


def create(nodes, *words):
    done = run(eirtest.eir_cli(), "create", *(node.address for node in nodes), *words,
               "--cluster-yes")
    assert done.status == 0, done
    wait_agreed(nodes, len(nodes))


class Looking:
    """Three primaries and their replicas, made once for all of a class's tests."""
    kinds = None

    @classmethod
    def setUpClass(cls):
        cls.nodes = []
        cls.addClassCleanup(lambda: [node.cleanup() for node in cls.nodes])
        for index in range(6):
            program = program_of(cls.kinds[index % len(cls.kinds)])
            cls.nodes.append(eirtest.Server(program=program, cluster_enabled="yes",
                                            cluster_node_timeout=4000,
                                            repl_diskless_sync_delay=0).start())
        create(cls.nodes, "--cluster-replicas", 1)
        fill(cls.nodes, 200)
        cls.place, cls.ids = cls.nodes[0].address, [node.id for node in cls.nodes]

    def same(self, *words, answers=(), checked_at=None):
        theirs = run(eirtest.peer("valkey-cli"), *words, answers=answers)
        ours = run(eirtest.eir_cli(), *words, answers=answers)
        out = ours.out
        if checked_at is not None and self.kinds[checked_at % len(self.kinds)] == EIR:
            # Removes Eir's extra line about the failures that the cluster survives.
            out = re.sub(r"(?<=on average\.\n).*\n", "", out, count=1)
        self.assertEqual(masked(out, self.nodes), masked(theirs.out, self.nodes), words)
        err = re.sub(r"(?<=sub command\n)Usage: eir-cli --cluster .*\n", "", ours.err)
        self.assertEqual((err, ours.status), theirs[1:], words)
        return ours

    def test_reports(self):
        self.assertIn("200 keys in 3 primaries", self.same("info", self.place).out)
        self.same("info", self.nodes[4].address)  # a replica gives the same report as a primary
        self.same("check", self.place, checked_at=0)
        self.same("check", "127.0.0.1", self.nodes[1].port, "--cluster-search-multiple-owners",
                  checked_at=1)

    def test_calls(self):
        self.same("call", self.place, "dbsize")
        self.same("call", self.place, "config", "get", "port")
        self.same("call", self.place, "GET", "key:1")
        self.assertIn("unknown command", self.same("call", self.place, "BOGUS", "a b").out)
        for which in ("--cluster-only-primaries", "--cluster-only-replicas"):
            self.same("call", self.place, "cluster", "myid", which)

    def test_time_outs(self):
        self.same("set-timeout", self.place, 4001)
        for node in self.nodes:
            self.assertEqual(node.call("CONFIG", "GET", "cluster-node-timeout")[1], b"4001")
        self.same("set-timeout", self.place, 99)
        self.same("set-timeout", self.place, "soon")

    def test_plans_of_rebalance(self):
        def plan(*words):
            return self.same("rebalance", self.place, "--cluster-simulate", *words)
        self.assertIn("No rebalancing needed", plan().out)
        plan("--cluster-weight", self.ids[0] + "=3", self.ids[1] + "=1.5")
        plan("--cluster-weight", self.ids[0][:12] + "=0")
        plan("--cluster-weight", "zzz=0")
        plan("--cluster-threshold", "0")

    def test_plans_of_reshard(self):
        one, two, three = self.ids[:3]
        self.assertIn("Moving slot range 5461-5463 from " + two,
                      self.same("reshard", self.place, answers=[3, one, two, "done", "no"]).out)
        self.same("reshard", self.place, answers=[0, "many", 3, one, one, three, "done", "no"])
        self.same("reshard", self.place, answers=[3, one, "done"])
        self.same("reshard", self.place, "--cluster-from", two, "--cluster-to", one,
                  "--cluster-slots", 7, answers=["no"])
        for source, target in ((one, one), (one + "," + two, one), ("bogus", one),
                               (two + ",bogus", one), (two + ",all", one), ("all", self.ids[4]),
                               ("all", "bogus")):
            self.same("reshard", self.place, "--cluster-from", source, "--cluster-to", target,
                      "--cluster-slots", 7, answers=["no"])

    def test_a_cluster_in_order_needs_no_repair(self):
        self.same("fix", self.place)

    def test_refusals(self):
        self.same("create", *(node.address for node in self.nodes[:3]), "--cluster-yes")
        self.same("add-node", self.nodes[1].address, self.place)
        self.same("del-node", self.place, "bogus")
        self.same("del-node", self.place, self.ids[1])
        self.same("import", self.place)
        self.same("import", self.place, "--cluster-from", "bogus")
        self.same("import", self.place, "--cluster-from", self.nodes[1].address)

    def test_wrong_arguments(self):
        for words in (["bogus"], ["create"], ["create", "127.0.0.1"], ["fix"],
                      ["check", "7000"], ["check", "127.0.0.1", "port"],
                      ["add-node", self.place], ["del-node", self.place], ["call", self.place],
                      ["backup", self.place], ["check", "127.0.0.1:1"],
                      ["create", "127.0.0.1:1", self.place, self.place]):
            self.same(*words)


@eirtest.needs_peer
class LookingAtEir(Looking, eirtest.TestCase):
    kinds = [EIR]


@eirtest.needs_peer
@eirtest.long
class LookingAtValkey(Looking, eirtest.TestCase):
    kinds = [VALKEY]


@eirtest.needs_peer
@eirtest.long
class LookingAtBoth(Looking, eirtest.TestCase):
    kinds = [EIR, VALKEY]


@eirtest.needs_peer
class Plans(eirtest.TestCase):
    def test_create_spreads_nodes_over_hosts(self):
        """Compares the layouts that eir-cli and valkey-cli propose, with several loopback addresses
        as the hosts. The unit test of tools/cluster/layout.c takes its expected layouts from this
        test."""
        nodes = start_nodes(self, [VALKEY], 9, bind=tuple(ADDRESSES))
        for hosts, replicas in (("111", 0), ("112233", 1), ("111222", 1),
                                ("12341234", 1), ("123123123", 2)):
            words = ["%s:%d" % (ADDRESSES[int(host) - 1], node.port)
                     for host, node in zip(hosts, nodes)]
            words += ["--cluster-replicas", replicas]
            theirs = run(eirtest.peer("valkey-cli"), "create", *words, answers=["no"])
            ours = run(eirtest.eir_cli(), "create", *words, answers=["no"])
            self.assertEqual(ours, theirs, hosts)
            self.assertIn("Can I set the above configuration", ours.out)
        self.assertEqual([node.client().cluster_info()["cluster_known_nodes"] for node in nodes],
                         ["1"] * 9)


class Changing:
    """Takes two clusters through the same changes, one with valkey-cli and one with eir-cli."""
    kinds = None

    def setUp(self):
        super().setUp()
        self.clusters = {program: start_nodes(self, self.kinds, 6)
                         for program in (eirtest.peer("valkey-cli"), eirtest.eir_cli())}

    @staticmethod
    def lines(text, nodes):
        """Returns the sorted lines of the output, without progress marks. valkey-cli prints a #
        after each moved slot, and may wait longer and so print more dots."""
        text = re.sub(r"(?m)^#(?=Moving|$)", "", masked(text, nodes))
        return sorted(line for line in text.split("\n") if line.strip("."))

    def both(self, *words):
        """Runs valkey-cli and eir-cli, each on its own cluster, and compares the results. Arguments
        may be functions of the nodes. Returns the output of eir-cli."""
        runs = [(nodes, Tool(program, *[word(nodes) if callable(word) else word for word in words]))
                for program, nodes in self.clusters.items()]
        seen = []
        for nodes, tool in runs:
            done = tool.end()
            seen.append((self.lines(done.out, nodes), self.lines(done.err, nodes), done.status))
        for nodes in self.clusters.values():
            members = [node for node in nodes
                       if node.client().cluster_info()["cluster_known_nodes"] != "1"]
            wait_agreed(members, len(members))
        theirs, ours = seen
        self.assertEqual(ours, theirs, words[0])
        self.assertEqual(*[[len(eirtest.owned_slots(node.client())) for node in nodes]
                           for nodes in self.clusters.values()])
        return "\n".join(ours[0])

    def test_a_cluster_lives(self):
        def at(index):
            return lambda nodes: nodes[index].address

        def named(index, suffix=""):
            return lambda nodes: nodes[index].id + suffix
        self.both("create", *map(at, range(4)), "--cluster-replicas", 0, "--cluster-yes")
        self.both("reshard", at(0), "--cluster-from", named(1), "--cluster-to", named(0),
                  "--cluster-slots", 12, "--cluster-yes")
        self.both("rebalance", at(0), "--cluster-threshold", 0.1)
        self.both("add-node", at(4), at(0))
        self.both("add-node", at(5), at(0), "--cluster-replica", "--cluster-primary-id", named(0))
        self.both("reshard", at(0), "--cluster-from", named(1), "--cluster-to", named(4),
                  "--cluster-slots", 5, "--cluster-yes")
        self.assertIn("is not empty", self.both("del-node", at(0), named(4)))
        self.both("rebalance", at(0), "--cluster-weight", named(4, "=0"))
        self.both("del-node", at(0), named(4))
        self.both("del-node", at(0), named(5))


@eirtest.needs_peer
class ChangingEir(Changing, eirtest.TestCase):
    kinds = [EIR]


@eirtest.needs_peer
@eirtest.long
class ChangingValkey(Changing, eirtest.TestCase):
    kinds = [VALKEY]


@eirtest.needs_peer
@eirtest.long
class ChangingBoth(Changing, eirtest.TestCase):
    kinds = [EIR, VALKEY]


@eirtest.needs_peer
class Passwords(eirtest.TestCase):
    def test_all_ways_to_give_one(self):
        nodes = start_nodes(self, [VALKEY], 3, requirepass="secret", primaryauth="secret")
        first = nodes[0].address
        secret = {"REDISCLI_AUTH": "secret"}
        done = run(eirtest.eir_cli(), "create", *(node.address for node in nodes), "--cluster-yes",
                   environment=secret)
        self.assertEqual(done.status, 0, done)
        for options, environment, status in (
                (["-a", "secret"], {}, 0), (["--user", "default", "--pass", "secret"], {}, 0),
                ([], secret, 0), ([], {}, 1), (["-a", "wrong"], {}, 1),
                (["--user", "nobody", "-a", "secret", "--no-auth-warning"], {}, 1)):
            theirs, ours = [run(program, "check", first, options=options, environment=environment)
                            for program in (eirtest.peer("valkey-cli"), eirtest.eir_cli())]
            self.assertEqual(ours, theirs, options)
            self.assertEqual(ours.status, status, ours)


@eirtest.needs_peer
class Backups(eirtest.TestCase):
    def found(self, program, node):
        """Takes a backup with `program`. Returns its output and exit status, the backup's files,
        and the contents of nodes.json."""
        with tempfile.TemporaryDirectory() as folder:
            done = run(program, "backup", node.address, folder)
            names = {name: os.path.getsize(os.path.join(folder, name)) > 100
                     for name in os.listdir(folder) if name != "backup.manifest"}
            with open(os.path.join(folder, "nodes.json"), encoding="utf-8") as file:
                return done.out.replace(folder, "FOLDER"), done.status, names, json.load(file)

    def test_directories_are_the_same(self):
        nodes = start_nodes(self, [VALKEY], 4)
        create(nodes)
        fill(nodes, 100)
        for is_in_order in (True, False):
            if not is_in_order:
                nodes[0].call("CLUSTER", "SETSLOT", 5, "MIGRATING", nodes[1].id)
                nodes[1].call("CLUSTER", "SETSLOT", 5, "IMPORTING", nodes[0].id)
            theirs, ours = [self.found(program, nodes[0])
                            for program in (eirtest.peer("valkey-cli"), eirtest.eir_cli())]
            self.assertEqual(ours, theirs)
            self.assertEqual("cluster_errors" in ours[3][0], not is_in_order)


if __name__ == "__main__":
    eirtest.main()
