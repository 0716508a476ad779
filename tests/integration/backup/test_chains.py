"""Tests that a backup is consistent across shards. Clients write to one shard after another, and a
backup that contains a write must also contain that client's earlier writes."""
import re
import tempfile
import threading

import backups
import eirtest
import slot_moves
import voters
from resp_client import key_in_slot

BACKUPS = 100
SLOTS = (100, 8000, 16000, 200, 8100, 16100)


class Chain(threading.Thread):
    """A thread that writes the numbers 0, 1, 2, ... to keys in different slots in turn. It sends
    each write only after the reply to the previous one."""

    def __init__(self, cluster, number):
        super().__init__(daemon=True)
        self.client, self.number = cluster.client(), number
        self.keys = [key_in_slot(slot, "chain%d" % number) for slot in SLOTS]
        self.count, self.is_over = 0, False

    def run(self):
        while not self.is_over:
            self.client.call("SET", self.keys[self.count % len(SLOTS)],
                             "<%d:%d>" % (self.number, self.count))
            self.count += 1

    def wait_round(self):
        wanted = self.count + len(SLOTS)
        eirtest.wait_until(lambda: self.count >= wanted, what="the chain grows")

    def values_in(self, content):
        """Returns the sequence numbers of this writer's values that are in a backup, by searching
        its raw bytes. That works because such short strings are never compressed."""
        return sorted(map(int, re.findall(rb"<%d:(\d+)>" % self.number, content)))


class Chains(eirtest.TestCase):
    def check_chains(self, count, **options):
        cluster = self.start_cluster(shards=3, replicas=1, **options)
        path = self.enterContext(tempfile.TemporaryDirectory())
        chains = [Chain(cluster, number) for number in range(2)]
        for chain in chains:
            chain.start()
            self.addCleanup(chain.join)
            self.addCleanup(setattr, chain, "is_over", True)
        old, source, target = map(cluster.primary_of, (100, 8000, 16000))
        heir = cluster.replicas_of(old)[0]
        for index in range(count):
            if index == count // 4:
                heir.call("CLUSTER", "FAILOVER")
            if index == count // 2:
                eirtest.wait_until(lambda: voters.is_primary(heir))
                slot_moves.begin(source, target, 7990, 8010)
            for chain in chains:
                chain.wait_round()
            report = backups.take(cluster.nodes[index % len(cluster.nodes)], path)
            self.assertTrue(report["cut"], report)
            content = b"".join(backups.read_directory(path).values())
            for chain in chains:
                values = chain.values_in(content)
                self.assertEqual(values, list(range(values[0], values[0] + len(SLOTS))), index)
        self.assertEqual(slot_moves.wait_state(source, *slot_moves.ENDS)["state"], "success")

    def test_in_consensus_mode(self):
        self.check_chains(BACKUPS)

    @eirtest.long
    def test_in_classic_mode(self):
        self.check_chains(BACKUPS // 5, form="commands")


if __name__ == "__main__":
    eirtest.main()
