"""Long scripts in a cluster: they cause no failover, and a failover keeps either all of a script's
writes or none.

With EIR_FULL=1 the class NoHarm runs at default options and in full: a loop of 20 s, and 100
clients with scripts of 100 ms for a minute. Otherwise all times shrink with the node timeout."""
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import eirtest
from eirtest import wait_replicated, wait_until
from long_scripts import (BOTH, KEYS, LOOP, NONE, SLOT, TWO_WRITES, begin, between_writes, error_of,
                          info, release, written)

IS_FULL = bool(os.environ.get("EIR_FULL", eirtest.by_depth(False, False, True)))
TIMEOUT_MS, LOOP_MS = (15000, 20000) if IS_FULL else (2000, 2700)
CROWD_S, SCRIPT_S = (60, 0.1) if IS_FULL else (2, 0.01)


def leads(node):
    return info(node, "replication")["role"] == "master"


class Case(eirtest.TestCase):
    def start_shard(self, **options):
        self.cluster = self.start_cluster(**options)
        primary = self.cluster.primary_of(SLOT)
        replica, = wait_until(lambda: self.cluster.replicas_of(primary))
        self.cluster.wait_ok()
        wait_until(lambda: primary.call("SET", "{k}before", "kept"))
        wait_replicated(primary)
        self.others = [node for node in self.cluster.nodes if node not in (primary, replica)]
        return primary, replica


class NoHarm(Case):
    def epochs(self):
        return {node.client().cluster_info()["cluster_current_epoch"] for node in self.others}

    def test_a_loop_that_outlasts_the_node_timeout(self):
        primary, _ = self.start_shard(node_timeout_ms=TIMEOUT_MS,
                                      busy_reply_threshold=TIMEOUT_MS // 3)
        elsewhere = {eirtest.key_in_slot(at): self.cluster.primary_of(at) for at in (0, 16383)}
        epoch = max(self.epochs())
        caller = begin(primary, "EVAL", LOOP, 1, KEYS[0])

        def is_over():
            for key, node in elsewhere.items():
                self.assertEqual(node.client().ask("SET", key, "v"), "OK")
                self.assertNotIn("fail", node.client().text("CLUSTER", "NODES"))
            return int(info(primary)["eir_script_age_ms"]) > LOOP_MS
        wait_until(is_over, 30)
        self.assertEqual(primary.client().ask("PING").code, "BUSY")
        self.assertEqual(primary.call("SCRIPT", "KILL"), "OK")
        self.assertIn("killed by user", error_of(caller.read()))
        self.assertEqual(caller.call("SET", KEYS[0], "v"), "OK")
        self.assertEqual(self.epochs(), {epoch})

    def test_a_hundred_clients_with_slow_scripts(self):
        primary, replica = self.start_shard(node_timeout_ms=TIMEOUT_MS)
        epoch = max(self.epochs())
        script = ("local first, done = redis.call('incr', KEYS[1]), os.clock() + ARGV[1] "
                  "while os.clock() < done do end return redis.call('incr', KEYS[2]) - first")
        end = time.monotonic() + CROWD_S

        def work(client):
            count = 0
            while count == 0 or time.monotonic() < end:
                self.assertEqual(client.call("EVAL", script, 2, *KEYS, SCRIPT_S), 0)
                count += 1
            return count
        with ThreadPoolExecutor(100) as pool:
            counts = list(pool.map(work, [primary.client(timeout=120) for _ in range(100)]))
        print("%d scripts, %d to %d a client" % (sum(counts), min(counts), max(counts)))
        wait_replicated(primary)
        self.assertEqual(written(replica), [b"%d" % sum(counts)] * 2)
        self.assertEqual(self.epochs(), {epoch})


class Roles(Case):
    def start_shard(self, **options):
        return super().start_shard(busy_reply_threshold=0, repl_diskless_sync_delay=0, **options)

    def check_undone(self, old, successor):
        wait_until(lambda: leads(successor) and not leads(old))
        self.assertEqual((written(old), written(successor)), (NONE, NONE))
        self.assertEqual(successor.call("GET", "{k}before"), b"kept")
        self.assertEqual((info(successor)["sync_full"], info(successor)["sync_partial_ok"]),
                         ("1", "0"))

    def test_force_hands_over(self):
        primary, replica = self.start_shard()
        caller = between_writes(primary)
        self.assertIn("OK undone", primary.call("SCRIPT", "KILL", "FORCE"))
        self.assertIn("KILL FORCE", error_of(caller.read()))
        self.check_undone(primary, replica)

    def test_force_keeps_the_writes_when_the_replica_hangs(self):
        primary, replica = self.start_shard()
        with between_writes(primary):
            replica.signal(signal.SIGSTOP)
            self.assertIn("OK kept", primary.call("SCRIPT", "KILL", "FORCE"))
        self.assertEqual(written(primary), [b"one", None])
        replica.signal(signal.SIGCONT)
        wait_until(lambda: written(replica) == [b"one", None])

    def test_a_lease_that_is_lost_to_a_successor(self):
        primary, replica = self.start_shard(node_timeout_ms=2000)
        caller = between_writes(primary)
        primary.signal(signal.SIGSTOP)
        wait_until(lambda: leads(replica))
        primary.signal(signal.SIGCONT)
        self.assertEqual(caller.read().code, "TRYAGAIN")
        self.check_undone(primary, replica)

    def test_a_replaced_primary_that_cannot_save_ends_its_script(self):
        primary, replica = self.start_shard(node_timeout_ms=2000, cluster_consensus="no",
                                            cluster_config_save_behavior="best-effort")
        caller = between_writes(primary)
        primary.signal(signal.SIGSTOP)
        wait_until(lambda: leads(replica))
        path = os.path.join(primary.folder, "nodes.conf")
        os.remove(path)
        os.mkdir(path)
        primary.signal(signal.SIGCONT)
        self.assertEqual(caller.read().code, "TRYAGAIN")
        os.rmdir(path)
        self.check_undone(primary, replica)

    def test_a_lease_that_comes_back(self):
        primary, replica = self.start_shard(node_timeout_ms=2000)
        caller = between_writes(primary)
        for node in self.others:
            node.signal(signal.SIGSTOP)
        wait_until(lambda: info(primary, "cluster_info")["cluster_state"] == "fail")
        release(primary)
        wait_until(lambda: info(primary)["eir_script_running"] == "0")
        self.assertIn("clients wait for the next one", primary.log())
        for node in self.others:
            node.signal(signal.SIGCONT)
        self.assertEqual(caller.read(), "OK")
        wait_until(lambda: written(replica) == BOTH)

    def test_a_manual_failover_waits(self):
        primary, replica = self.start_shard(cluster_manual_failover_timeout=60000)
        caller = between_writes(primary)
        replica.call("CLUSTER", "FAILOVER")
        wait_until(lambda: b"mfstart_received" in primary.call("INFO", "cluster_info"))
        release(primary)
        wait_until(lambda: leads(replica))
        self.assertEqual(caller.read(), "OK")
        self.assertEqual(written(replica), BOTH)

    def test_a_forced_failover_does_not_wait_for_the_script(self):
        primary, replica = self.start_shard()
        with between_writes(primary):
            replica.call("CLUSTER", "FAILOVER", "FORCE")
            self.check_undone(primary, replica)

    def test_sigterm_hands_over_without_the_script(self):
        primary, replica = self.start_shard(save=(3600, 1), shutdown_timeout=1)
        # Keep the stopping primary from syncing with its successor. Otherwise it would restart with
        # the successor's data, and not with its own, which the test wants to check.
        replica.call("ACL", "SETUSER", "default", "-psync", "-sync")
        with between_writes(primary):
            self.assertEqual(primary.stop(), 0)
        wait_until(lambda: leads(replica))
        replica.call("ACL", "SETUSER", "default", "+psync", "+sync")
        primary.start()
        wait_replicated(replica)
        self.check_undone(primary, replica)

    def test_a_reader_does_not_keep_a_replica_from_taking_over(self):
        primary, replica = self.start_shard()
        caller = begin(replica, "EVAL_RO", LOOP, 0)
        primary.call("MSET", KEYS[0], "one", KEYS[1], "two")
        offset = int(info(primary, "replication")["master_repl_offset"])
        wait_until(lambda: int(info(replica, "replication")["slave_read_repl_offset"]) >= offset)
        primary.kill()
        self.assertEqual(caller.read().code, "TRYAGAIN")
        wait_until(lambda: leads(replica))
        self.assertEqual(written(replica), BOTH)

    def test_a_reader_does_not_hide_writes_from_a_primary_that_restarts(self):
        primary, replica = self.start_shard()
        caller = begin(replica, "EVAL_RO", LOOP, 0)
        primary.call("MSET", KEYS[0], "one", KEYS[1], "two")
        offset = int(info(primary, "replication")["master_repl_offset"])
        wait_until(lambda: int(info(replica, "replication")["slave_read_repl_offset"]) >= offset)
        primary.kill()
        primary.start()
        self.assertEqual(caller.read().code, "TRYAGAIN")
        wait_until(lambda: leads(replica))
        self.assertEqual(written(replica), BOTH)

    def test_a_slot_migration_waits_and_takes_both_writes_along(self):
        primary, _ = self.start_shard()
        target = self.cluster.primary_of(16383)
        caller = primary.client()
        target.signal(signal.SIGSTOP)
        name, = (row["id"] for row in eirtest.cluster_nodes(caller)
                 if ":%d@" % target.port in row["address"])
        caller.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", SLOT, SLOT, "NODE", name)
        caller = begin(primary, "EVAL", TWO_WRITES, 2, *KEYS, writes=1)
        target.signal(signal.SIGCONT)
        wait_until(lambda: int(info(primary)["eir_script_age_ms"]) > 300)
        release(primary)
        self.assertEqual(caller.read(), "OK")
        self.assertEqual(written(target), BOTH)

    def test_one_slot_that_is_taken_away(self):
        # Use classic mode, because consensus mode would not let another node take the slot by
        # force.
        primary, replica = self.start_shard(cluster_consensus="no")
        taker = self.cluster.primary_of(16383)
        caller = between_writes(primary)
        taker.call("CLUSTER", "BUMPEPOCH")
        taker.call("CLUSTER", "SETSLOT", SLOT, "NODE", taker.id)
        self.assertEqual(caller.read().code, "TRYAGAIN")
        wait_until(lambda: primary.call("DBSIZE") == 0 and replica.call("DBSIZE") == 0)


if __name__ == "__main__":
    eirtest.main()
