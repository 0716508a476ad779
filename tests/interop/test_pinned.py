"""Valkey knows no pinned databases, and never gets their keys."""
import os
import shutil

import eirtest
import pinned
import slot_moves
from eirtest import wait_until
from pinned import KEYS, OPTION, ask

SAMPLES = os.path.join(eirtest.ROOT, "tests", "data", "released", "pinned")


class Older:
    """Tests with a server that lacks pinned databases. It has 16 ordinary databases, so it would
    accept a pinned database's keys if Eir's checks did not prevent that."""

    def form(self, programs, **options):
        cluster = eirtest.Cluster(form="commands", programs=programs, repl_diskless_sync_delay=0,
                                  cluster_databases=16, **options)
        self._servers += cluster.nodes
        for node, program in zip(cluster.nodes, programs):
            if program is None:
                node.options.update({OPTION: "1", "cluster-databases": 1})
        return cluster.start().nodes

    def test_it_refuses_the_files(self):
        for name in "snapshot", "aof", "commands":
            with self.subTest(name):
                node = self.new_server(program=self.program(),
                                       appendonly="no" if name == "snapshot" else "yes")
                shutil.copytree(os.path.join(SAMPLES, name), node.folder, dirs_exist_ok=True)
                self.assertRegex(self.refuse_to_start(node), "EIR-PINNED|databases")

    def test_it_reads_a_snapshot_whose_pinned_databases_are_empty(self):
        node = self.start_server(cluster_enabled="yes", **{OPTION: "1"})
        node.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        pinned.fill(node, 0)
        eirtest.save(node)
        other = self.new_server(program=self.program())
        shutil.copy(os.path.join(node.folder, "dump.rdb"), other.folder)
        self.assertEqual(other.start().call("DBSIZE"), len(KEYS))

    def test_it_gets_other_slots_but_not_that_of_the_database(self):
        older, ours = self.form([self.program(), None], shards=2, replicas=0)
        pinned.fill(ours, 1)
        slot_moves.begin(ours, older, 8192, 8193)
        self.assertIn("pinned database", slot_moves.wait_state(ours, "failed")["message"])
        slot_moves.move(ours, older, 8193, 8193)
        error, = ask(ours, 1, ("MIGRATE", "127.0.0.1", older.port, KEYS[0], 1, 1000))
        self.assertIn("cannot be migrated", str(error))
        self.assertEqual(pinned.keys(ours, 1), KEYS)

        # The older server must not migrate a part of a pinned database to our node as if it were
        # the whole database.
        key = eirtest.key_in_slot(0)
        self.assertEqual(ask(older, 1, ("SET", key, 1)), ["OK"])
        slot_moves.begin(older, ours, 0, 0)
        self.assertIn("only the target has it", slot_moves.wait_state(ours, "failed")["message"])
        self.assertEqual(ask(older, 1, ("GET", key)), [b"1"])

    def test_as_a_replica_it_is_served_only_while_the_database_is_empty(self):
        ours, older = self.form([None, self.program()], shards=1, replicas=1)
        pinned.fill(ours, 0)
        self.assertEqual(ask(ours, 1, ("SET", "a", 1))[0].code, "NOREPLICAS")
        older.kill()
        pinned.fill(ours, 1)
        older.start()
        pinned.wait_log(ours, "is refused: database 1 has keys")
        self.assertEqual((pinned.is_linked(older), ask(older, 1, ("DBSIZE",))), (False, [0]))

    def test_as_a_primary_it_is_followed_until_it_writes_to_the_database(self):
        older, ours = self.form([self.program(), None], shards=1, replicas=1)
        pinned.fill(older, 0)
        wait_until(lambda: pinned.keys(ours, 0) == KEYS, 20)
        pinned.fill(older, 1)
        pinned.wait_log(ours, "only this node has it in " + OPTION)
        self.assertEqual(pinned.keys(ours, 1), [])
        pinned.wait_log(pinned.restart(ours, "0"), "upgrade it")


@eirtest.needs_peer
class Valkey(Older, eirtest.TestCase):
    def program(self):
        return eirtest.peer("valkey-server")


if __name__ == "__main__":
    eirtest.main()
