"""Tests that no Bloom filter is silently lost when it meets a server that cannot hold it: Valkey
without the module. test_json_older.py has more cases of the same rules."""
import os
import re
import shutil

import cli
import eirtest
import sites
import slot_moves
from cluster_cli import eir
from eirtest import key_in_slot, wait_until
from formats import bloom_filters

SAMPLES = os.path.join(eirtest.ROOT, "tests", "data", "released", "bloom")
REFUSED = "NOREPLICAS A replica cannot hold Bloom filters"


def is_linked(replica):
    with replica.client() as client:
        return client.info("replication").get("master_link_status") == "up"


def ask(server, *words):
    with server.client() as client:
        return client.ask(*words)


class Older:
    def start_pair(self):
        return (self.start_server(program=program, repl_diskless_sync_delay=0)
                for program in (None, self.program()))

    def form(self, programs, **options):
        cluster = eirtest.Cluster(form="commands", programs=programs, repl_diskless_sync_delay=0,
                                  **options)
        self._servers += cluster.nodes
        return cluster.start()

    def follow(self, replica, primary):
        replica.call("REPLICAOF", "127.0.0.1", primary.port)
        wait_until(lambda: is_linked(replica), 20)

    def test_it_refuses_the_files(self):
        for name in "snapshot", "aof":
            node = self.new_server(program=self.program(),
                                   appendonly="no" if name == "snapshot" else "yes")
            shutil.copytree(os.path.join(SAMPLES, name), node.folder, dirs_exist_ok=True)
            node.start(wait=False).process.wait(60)
            self.assertNotIn("Ready to accept", node.log())
            self.assertRegex(node.log(), r"MBbloom--|bloomfltr|BF\.LOAD|\d bloom")

    def test_whichever_comes_first_stays(self):
        ours, older = self.start_pair()
        ours.call("BF.ADD", "k", "a")
        payload, header = ours.call("DUMP", "k"), ours.call("BF.SCANDUMP", "k", 0)[1]
        ours.call("DEL", "k")
        self.follow(older, ours)
        for module in bloom_filters.MODULES:
            ours.call("CONFIG", "SET", "bf.module", module)
            for words in (("BF.ADD", "k", 1), ("BF.MADD", "k", 1), ("BF.RESERVE", "k", 0.1, 1),
                          ("BF.INSERT", "k", "ITEMS", 1), ("BF.LOADCHUNK", "k", 1, header),
                          ("BF.LOAD", "k", b"\1"), ("RESTORE", "k", 0, payload)):
                self.assertIn(REFUSED, str(ask(ours, *words)))

        older.call("REPLICAOF", "NO", "ONE")
        wait_until(lambda: ask(ours, "BF.ADD", "k", 1) == 1)
        older.call("REPLICAOF", "127.0.0.1", ours.port)
        wait_until(lambda: "cannot hold Bloom" in ours.log() and "has Bloom" in older.log(), 20)
        self.assertFalse(is_linked(older))
        ours.call("DEL", "k")
        wait_until(lambda: is_linked(older), 20)

    def test_below_a_replica_it_is_dropped_before_the_write(self):
        middle, older = self.start_pair()
        top = self.start_server(repl_diskless_sync_delay=0)
        self.follow(middle, top)
        self.follow(older, middle)
        top.call("EVAL", "server.call('BF.ADD', 'f', 1) server.call('SET', 'k', 1)", 0)
        wait_until(lambda: "has Bloom" in older.log(), 20)
        self.assertEqual((middle.call("DBSIZE"), older.call("DBSIZE")), (2, 0))

    def test_a_member_counts_while_it_is_away(self):
        for program, reply in (self.program(), REFUSED), (None, "1"):
            ours, other = self.form([None, program], shards=1, replicas=1).nodes
            other.kill()
            wait_until(lambda node=ours: node.client().info()["connected_slaves"] == "0")
            self.assertIn(reply, str(ask(ours, "BF.ADD", "k", 1)))

    def test_a_filter_does_not_move_to_it(self):
        source, older = self.form([None, self.program()], shards=2, replicas=0).nodes
        ask(older, "CONFIG", "SET", "skip-unsupported-keys", "yes")  # Valkey lacks the option
        for slot, module in enumerate(bloom_filters.MODULES):
            key = key_in_slot(slot)
            source.call("CONFIG", "SET", "bf.module", module)
            source.call("BF.ADD", key, "a")
            slot_moves.begin(source, older, slot, slot)
            slot_moves.wait_state(source, "failed")
            wait_until(lambda slot=slot: ask(older, "CLUSTER", "SETSLOT", slot, "IMPORTING",
                                             source.id) == "OK")
            self.assertIn("Target instance replied with error",
                          str(ask(source, "MIGRATE", "127.0.0.1", older.port, key, 0, 5000)))
            older.call("CLUSTER", "SETSLOT", slot, "STABLE")
            self.assertEqual(source.call("BF.EXISTS", key, "a"), 1)

    def reshard(self, source, target, *words, status):
        return eir("reshard", source.address, "--cluster-from", source.id, "--cluster-to",
                   target.id, "--cluster-slots", 1, "--cluster-yes", *words, status=status)

    def fill_first_slot(self, source):
        key = key_in_slot(0)
        for number in range(40):
            source.call("SET", key + str(number), number)
        source.call("BF.ADD", key, "a")
        return key

    def test_the_tool_opens_no_slot_with_a_filter(self):
        source, older = self.form([None, self.program()], shards=2, replicas=0).nodes
        key = self.fill_first_slot(source)
        source.call("BF.ADD", key_in_slot(1), "a")
        for module, name in ("valkey-bloom", "bloomfltr"), ("redisbloom", "MBbloom--"):
            source.call("CONFIG", "SET", "bf.module", module)
            source.call("DEL", key)
            source.call("BF.ADD", key, "a")
            self.assertIn(f"'{key}' of type {name}", self.reshard(source, older, status=1))
        self.assertIn("Nothing was changed", eir("rebalance", source.address, "--cluster-weight",
                                                 source.id + "=0", status=1))
        older.call("CLUSTER", "SETSLOT", 0, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", 0, "MIGRATING", older.id)
        self.assertIn("Closing slot 0", eir("fix", source.address, "--cluster-yes"))
        self.assertEqual(older.call("DBSIZE"), 0)
        source.call("DEL", key)
        self.reshard(source, older, status=0)
        self.assertEqual(older.call("DBSIZE"), 40)

    def test_fix_names_the_filter_of_a_half_moved_slot(self):
        source, older = self.form([None, self.program()], shards=2, replicas=0).nodes
        key = self.fill_first_slot(source)
        older.call("CLUSTER", "SETSLOT", 0, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", 0, "MIGRATING", older.id)
        source.call("MIGRATE", "127.0.0.1", older.port, key + "0", 0, 5000)
        self.assertRegex(eir("fix", source.address, "--cluster-yes", status=1),
                         f"'{re.escape(key)}' of type MBbloom--.*lacks that type.*delete")
        source.call("DEL", key)
        eir("fix", source.address, "--cluster-yes")
        self.assertEqual(older.call("DBSIZE"), 40)

    def test_the_tool_moves_no_filter_to_its_primary(self):
        nodes = self.form([None, None, self.program(), self.program()], shards=2, replicas=1).nodes
        source, target = nodes[:2]
        nodes[2].call("CLUSTER", "REPLICATE", target.id)
        nodes[3].call("CLUSTER", "REPLICATE", target.id)
        wait_until(lambda: ask(source, "BF.ADD", key_in_slot(0), 1) == 1, 20)
        self.assertIn("has a replica that lacks", self.reshard(source, target, status=1))

    def check_no_restore(self, programs, reason):
        primary = self.form(programs, shards=1, replicas=1).nodes[0]
        wait_until(lambda: primary.call("SET", "precious", 1))
        done = cli.eir("--cluster", "restore", primary.address,
                       os.path.join(SAMPLES, "snapshot", "dump.rdb"), "--cluster-yes",
                       "--cluster-flush", primary.address, text=True, seconds=60)
        self.assertIn(reason, done.out + done.err)
        self.assertNotEqual(done.status, 0)
        self.assertEqual(primary.call("GET", "precious"), b"1")

    def test_a_backup_is_not_restored_to_its_primary(self):
        self.check_no_restore([None, self.program()], "cannot hold Bloom")


@eirtest.needs_peer
class Valkey(Older, eirtest.TestCase):
    def program(self):
        return eirtest.peer("valkey-server")

    def test_the_tool_opens_no_slot_with_a_document(self):
        source, older = self.form([None, self.program()], shards=2, replicas=0).nodes
        source.call("JSON.SET", key_in_slot(0), "$", 1)
        self.assertRegex(self.reshard(source, older, status=1), "ReJSON-RL.*Nothing was changed")

    def test_an_import_is_refused_before_any_key_moves(self):
        lone = self.start_server()
        lone.call("MSET", *range(40))
        lone.call("BF.ADD", "filter", "a")
        node = self.form([None, self.program()], shards=2, replicas=0).nodes[0]
        self.assertIn("lacks that type",
                      eir("import", node.address, "--cluster-from", lone.address, status=1))
        self.assertEqual(lone.call("DBSIZE"), 21)

    def test_an_import_brings_what_every_primary_can_hold(self):
        lone = self.start_server()
        lone.call("JSON.SET", "document", "$", 1)
        lone.call("SET", "string", 1)
        for module in bloom_filters.MODULES:
            lone.call("CONFIG", "SET", "bf.module", module)
            lone.call("BF.ADD", module, "a")
        for has_older_replica, count in (False, 4), (True, 1):
            node = self.form([None, self.program()], shards=1,
                             replicas=int(has_older_replica)).nodes[0]
            words = "import", node.address, "--cluster-from", lone.address, "--cluster-copy"
            if has_older_replica:
                self.assertIn("lacks that type", eir(*words, status=1))
                self.assertEqual(node.call("DBSIZE"), 0)
                node.call("CONFIG", "SET", "skip-unsupported-keys", "yes")
            self.assertEqual("Left out" in eir(*words), count < 4)
            self.assertEqual(node.call("DBSIZE"), count)

    def test_the_operator_can_say_which_module_it_has(self):
        ours, older = self.start_pair()
        self.follow(older, ours)
        ours.call("CONFIG", "SET", "bf.peers-have-module", "valkey-bloom")
        self.assertIn(REFUSED, str(ask(ours, "BF.RESERVE", "k", 0.1, 1)))
        ours.call("CONFIG", "SET", "bf.module", "valkey-bloom")
        ours.call("BF.RESERVE", "k", 0.1, 1)
        # This Valkey lacks the module all the same, so it logs an unknown command.
        wait_until(lambda: "BF.INSERT" in older.log(), 20)
        ours.call("CONFIG", "SET", "bf.peers-have-module", "no")
        wait_until(lambda: not is_linked(older), 20)


@eirtest.needs_release
class Standby(sites.TestCase):
    def test_it_gets_filters_and_documents(self):
        for program in eirtest.released_server(), None:
            active, standby = self.start_sites(self.new_site("a"),
                                               self.new_site("b", programs=[program]))
            self.standby("follow", standby, active)
            self.wait_streaming(standby)
            self.assertEqual(ask(active.nodes[0], "BF.ADD", "k", 1), 1)
            active.nodes[0].call("JSON.SET", "d", "$", 1)
            wait_until(lambda node=standby.nodes[0]: node.call("DBSIZE") == 2)


if __name__ == "__main__":
    eirtest.main()
