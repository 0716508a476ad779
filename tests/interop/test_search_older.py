"""Tests that a server without search keeps all keys of one that has indexes: as its replica, and as
a reader of its files."""
import os
import shutil

import eirtest
from eirtest import wait_replicated, wait_until
from formats import search_indexes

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


if __name__ == "__main__":
    eirtest.main()
