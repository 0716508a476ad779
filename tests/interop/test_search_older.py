"""Tests that a server without search keeps all keys of one that has indexes: as its replica, and as
a reader of its files."""
import os
import shutil

import eirtest
import slot_moves
from eirtest import wait_replicated, wait_until
from formats import search_indexes, sharded_indexes

SAMPLES = os.path.join(eirtest.ROOT, "tests", "data", "released", "search")
ITEMS = [b"item:%d" % i for i in range(4)]


def info(node, section):
    with node.client() as client:
        return client.info(section)


class Older:
    options = {"propagation_error_behavior": "panic"}

    def test_it_opens_the_files(self):
        for name, appendonly in ("snapshot", "no"), ("aof", "yes"):
            node = self.new_server(program=self.program(), appendonly=appendonly)
            shutil.copytree(os.path.join(SAMPLES, name), node.folder, dirs_exist_ok=True)
            with node.start().client() as client:
                for db in 0, 2:
                    client.call("SELECT", db)
                    self.assertEqual(sorted(client.call("KEYS", "*")), ITEMS)

    def test_as_a_replica_it_has_all_keys_and_gets_the_indexes_once_upgraded(self):
        ours = self.start_server(repl_diskless_sync_delay=0)
        search_indexes.create(ours, 1)
        older = self.start_server(program=self.program(), **self.options)
        older.call("REPLICAOF", "127.0.0.1", ours.port)
        wait_replicated(ours)
        self.assertIn("gets all keys but no search indexes", ours.log())
        search_indexes.create(ours)
        with ours.client() as client:
            client.pipeline([("MULTI",), ("SET", "k", 1), ("FT.CREATE", "i", "SCHEMA", "t", "TAG"),
                             ("FT.DROPINDEX", "i"), ("EXEC",)])
        wait_replicated(ours)
        self.assertEqual(sorted(older.call("KEYS", "*")), ITEMS + [b"k"])
        self.assertEqual(info(older, "keyspace").keys(), {"db0", "db1"})

        older.call("SAVE")
        older.stop()
        older = self.start_server(folder=older.folder, replicaof=("127.0.0.1", ours.port))
        wait_until(lambda: len(search_indexes.names(older, 1)) == 3, 20)
        wait_replicated(ours)
        for db in 0, 1:
            search_indexes.check(self, older, db)
        self.assertEqual(info(ours, "stats")["sync_full"], "1")


@eirtest.needs_peer
class Valkey(Older, eirtest.TestCase):
    def program(self):
        return eirtest.peer("valkey-server")

    def test_as_a_shard_it_stops_queries_until_it_runs_eir(self):
        cluster = self.start_cluster(shards=1, replicas=0, form="commands", appendonly="yes")
        source = cluster.nodes[0]
        sharded_indexes.define(source)
        sharded_indexes.fill(cluster)
        older = self.start_peer(cluster_enabled="yes", appendonly="yes")
        source.call("CLUSTER", "MEET", "127.0.0.1", older.port)
        cluster.nodes.append(older)
        cluster.wait_ok()
        slot_moves.move(source, older, 0, 8000)
        wait_until(lambda: cluster.primary_of(0) is older)
        self.assertIn("on every primary", str(source.client().ask("FT.SEARCH", "shop", "*")))

        older.stop()
        older.program = eirtest.eir_server()
        older.start()
        cluster.wait_ok()
        sharded_indexes.wait_names([older], [b"shop"])
        sharded_indexes.check(cluster.nodes)


if __name__ == "__main__":
    eirtest.main()
