"""All features together: TLS, cluster-secret, ACLs, scripts, AOF, LZ4, snapshots, slot migration
and crashes.

Functions move money between two accounts of a slot and count their runs. Under every fault the sum
must stay the same, and no confirmed run may be lost. EIR_STEPS and EIR_SEED select other
histories."""
import os
import random
import threading

import eirtest
from eirtest import wait_until
from encrypted import EncryptedCase
from resp_client import ReplyError, key_in_slot

LIBRARY = """#!lua name=bank
server.register_function('pay', function(keys, args)
    server.call('HINCRBY', keys[1], 'from', -1)
    for i = 1, tonumber(args[1]) do end
    server.call('RPUSH', keys[2], string.rep('x', 300))
    return server.call('HINCRBY', keys[1], 'to', 1)
end)"""
SLOTS = range(100, 16384, 1400)


def keys_of(slot):
    return ["{%s}%s" % (key_in_slot(slot), name) for name in ("account", "receipts")]


class Payer(threading.Thread):
    def __init__(self, cluster, seed):
        super().__init__(daemon=True)
        self.client, self.chance = cluster.client(), random.Random(seed)
        self.keys = {slot: keys_of(slot) for slot in SLOTS}
        self.confirmed, self.count, self.errors = {}, 0, []
        self.ends = threading.Event()

    def run(self):
        while not self.ends.is_set():
            slot = self.chance.choice(SLOTS)
            # Some scripts loop long enough to yield to the event loop.
            loops = self.chance.choice([0] * 20 + [3000000])
            keys = self.keys[slot]
            try:
                self.confirmed[slot] = self.client.call("FCALL", "pay", 2, *keys, loops,
                                                        key=keys[0], seconds=120)
            except (OSError, ReplyError) as error:
                self.errors.append(error)
            self.count += 1
            eirtest.pace(0.01)


class AllAtOnce(EncryptedCase):
    def move(self, cluster, chance):
        slot = chance.choice(SLOTS)
        source = cluster.primary_of(slot)
        target = chance.choice([node for node in cluster.primaries() if node is not source])
        wait_until(lambda: source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE",
                                       target.id))
        wait_until(lambda: slot in eirtest.owned_slots(target.client()))

    def save(self, cluster, chance):
        for node in cluster.nodes:
            node.client().ask(chance.choice(["BGSAVE", "BGREWRITEAOF"]))

    def restart(self, cluster, chance):
        node = chance.choice(cluster.nodes)
        self.assertEqual(node.stop(), 0, node.log()[-3000:])
        node.start()

    def kill_replica(self, cluster, chance):
        node = chance.choice([node for node in cluster.nodes if node.call("ROLE")[0] == b"slave"])
        node.kill()
        node.start()

    def full_sync(self, cluster, chance):
        chance.choice(cluster.primaries()).client().pipeline(
            [("DEBUG", "CHANGE-REPL-ID")] * 2 + [("CLIENT", "KILL", "TYPE", "replica")])

    def expect_whole(self, cluster, payers):
        with cluster.client() as client:
            for slot in SLOTS:
                account, receipts = keys_of(slot)
                paid, got = (int(one or 0) for one in client.call("HMGET", account, "from", "to"))
                self.assertEqual((-paid, client.call("LLEN", receipts)), (got, got))
                self.assertGreaterEqual(got, max(one.confirmed.get(slot, 0) for one in payers))
        for primary in cluster.primaries():
            eirtest.wait_replicated(primary)
            replica, = cluster.replicas_of(primary)
            self.assertEqual(replica.call("DEBUG", "DIGEST"), primary.call("DEBUG", "DIGEST"))

    @eirtest.long
    def test_nothing_is_lost_or_half_done(self):
        chance = random.Random(int(os.environ.get("EIR_SEED", 1)))
        cluster = self.start_encrypted_cluster(
            cluster_secret="sesame", appendonly="yes", appendfsync="always", rdbcompression="lz4",
            repl_compression="lz4", repl_diskless_sync_delay=0,
            user=("default", "on", "nopass", "~*", "+@all", "-psync"))
        for primary in cluster.primaries():
            primary.call("FUNCTION", "LOAD", LIBRARY)
        payers = [Payer(cluster, chance.random()) for _ in range(3)]
        for payer in payers:
            payer.start()
            self.addCleanup(payer.ends.set)
        steps = [self.save, self.move, self.full_sync, self.kill_replica, self.restart]
        more = int(os.environ.get("EIR_STEPS", eirtest.by_depth(0, 3)))
        for step in steps + chance.choices(steps, k=more):
            cluster.wait_ok()
            goal = payers[0].count + 10
            wait_until(lambda: payers[0].count > goal)
            step(cluster, chance)
        for payer in payers:
            payer.ends.set()
            payer.join()
            self.assertEqual(payer.errors, [])
        self.expect_whole(cluster, payers)
        for node in cluster.nodes:
            node.kill()
        cluster.start()
        self.expect_whole(cluster, payers)


if __name__ == "__main__":
    eirtest.main()
