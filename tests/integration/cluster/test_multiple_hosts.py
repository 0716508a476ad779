"""A cluster on several hosts, without a password and with protected mode on.

Each host is a network namespace with loopback and one address, on a bridge in another namespace,
which stands for the rest of the network. All of them end with the test."""
import unittest

import eirtest
from eirtest import wait_until
from hosts.machines import Node, connect_machines, may_make_networks


@unittest.skipUnless(may_make_networks(), "skipped: no networks can be made here")
class Machines(eirtest.TestCase):
    def test_a_cluster_over_machines_replicates_and_keeps_strangers_out(self):
        outside, machines = connect_machines(self, 6)
        seeds = tuple("%s:6379" % machine.address for machine in machines[:2])
        nodes = []
        for machine in machines:
            node = Node(machine, cluster_enabled="yes", cluster_seeds=seeds, cluster_shards=3,
                        cluster_replicas_per_shard=1)
            self.addCleanup(node.cleanup)
            nodes.append(node.start(wait=False))
        for node in nodes:
            wait_until(lambda: "cluster_state:ok" in node.ask("CLUSTER", "INFO"), 40, node.log())

        def replicas():
            roles = [node.ask("INFO", "replication") for node in nodes]
            return sum("role:slave" in role and "master_link_status:up" in role for role in roles)
        wait_until(lambda: replicas() == 3, 40, "three replicas are in sync")

        for machine in outside, machines[0], machines[5]:
            for other in machines:
                if other is machine:
                    continue
                for words in (["GET", "k"], ["INFO"], ["RESET"], ["CONFIG", "GET", "*"]):
                    answer = machine.cli(other.address, 6379, *words)
                    self.assertTrue("DENIED" in answer or "closed" in answer, answer)

    def test_a_host_does_not_read_the_data_because_it_has_sent_meet(self):
        _, (home, away) = connect_machines(self, 2)
        member, stranger = (Node(machine, cluster_enabled="yes") for machine in (home, away))
        for node in member, stranger:
            self.addCleanup(node.cleanup)
            node.start()
        member.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        wait_until(lambda: member.ask("SET", "k", "private") == "OK\n")

        stranger.ask("CLUSTER", "MEET", home.address, 6379)
        wait_until(lambda: "is not admitted: protected mode is on" in member.log())
        self.assertEqual(member.ask("CLUSTER", "NODES").strip().count("\n"), 0)
        answer = away.cli(home.address, 6379, "REPLCONF", "listening-port", 6379)
        self.assertTrue("DENIED" in answer or "closed" in answer, answer)

        member.ask("CLUSTER", "MEET", away.address, 6379)
        name = member.ask("CLUSTER", "MYID").strip()
        wait_until(lambda: stranger.ask("CLUSTER", "REPLICATE", name) == "OK\n")
        wait_until(lambda: stranger.ask("DBSIZE") == "1\n")


if __name__ == "__main__":
    eirtest.main()
