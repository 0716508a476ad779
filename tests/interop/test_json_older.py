"""Tests that no JSON document is silently lost when it meets a server without JSON support: Valkey
without its JSON module."""
import os
import shutil

import cli
import eirtest
import slot_moves
from eirtest import key_in_slot, wait_until
from formats import json_writes

SAMPLES = os.path.join(eirtest.ROOT, "tests", "data", "released", "json")
REFUSED = "NOREPLICAS A replica cannot hold JSON"


def is_linked(replica):
    with replica.client() as client:
        return client.info("replication").get("master_link_status") == "up"


def ask(server, *words):
    with server.client() as client:
        return client.ask(*words)


class Older:
    def start_older(self, **options):
        return self.start_server(program=self.program(), repl_diskless_sync_delay=0, **options)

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
            self.assertRegex(node.log(), "ReJSON-RL|jSoN.set|2 json")

    def test_whichever_comes_first_stays(self):
        ours, older = self.start_server(repl_diskless_sync_delay=0), self.start_older()
        ours.call("JSON.SET", "d", "$", 1)
        payload = ours.call("DUMP", "d")
        ours.call("DEL", "d")
        self.follow(older, ours)
        for words in (("JSON.SET", "d", "$", 1), ("JSON.MSET", "d", "$", 1),
                      ("JSON.MERGE", "d", "$", 1), ("RESTORE", "d", 0, payload),
                      ("EVAL", "return server.call('JSON.SET', 'd', '$', 1)", 0)):
            self.assertIn(REFUSED, str(ask(ours, *words)))

        # Write a JSON key while the replica with the older version is briefly disconnected. That
        # replica must then be refused, although it could otherwise continue by a partial sync.
        ours.call("SET", "k", "old")
        eirtest.wait_replicated(ours)
        older.call("CONFIG", "SET", "primaryauth", "wrong")
        ours.call("CLIENT", "KILL", "TYPE", "replica")
        wait_until(lambda: ask(ours, "JSON.SET", "d", "$", 1) == "OK")
        older.call("CONFIG", "SET", "primaryauth", "")
        wait_until(lambda: "cannot hold JSON" in ours.log() and "has JSON" in older.log(), 20)
        self.assertFalse(is_linked(older))

        # Once all JSON keys are deleted, the Valkey replica may reconnect, but must
        # get a full sync. In a partial sync it would skip the JSON.SET in the backlog, and the
        # RENAME would then not replace its string key `k`.
        ours.call("RENAME", "d", "k")
        ours.call("COPY", "k", "d")
        ours.call("DEL", "k", "d")
        wait_until(lambda: is_linked(older), 20)
        self.assertEqual(older.call("DBSIZE"), 0)
        self.assertEqual(ours.client().info("stats")["sync_partial_ok"], "0")

    def test_below_a_replica_it_is_dropped_before_the_write(self):
        top, middle = (self.start_server(repl_diskless_sync_delay=0) for _ in range(2))
        older = self.start_older()
        self.follow(middle, top)
        self.follow(older, middle)
        top.call("EVAL", "server.call('JSON.SET', 'd', '$', 1) server.call('SET', 'k', 1)", 0)
        wait_until(lambda: "has JSON" in older.log(), 20)
        self.assertEqual((middle.call("DBSIZE"), older.call("DBSIZE")), (2, 0))

    def join(self, cluster, primary):
        """Starts a node of the older program, makes it a replica of `primary`, and returns it."""
        older = self.start_older(**{name: value for name, value in cluster.options.items()
                                    if name in ("cluster_enabled", "cluster_node_timeout")})
        primary.call("CLUSTER", "MEET", "127.0.0.1", older.port)
        wait_until(lambda: ask(older, "CLUSTER", "REPLICATE", primary.id)
                   == "OK", 20)
        return older

    def test_a_member_is_not_elected_if_it_joins_later_and_counts_while_it_is_away(self):
        cluster = self.form([None], shards=3, replicas=0, node_timeout_ms=1000,
                            cluster_consensus="no")
        ours, key = cluster.nodes[0], key_in_slot(0)
        ours.call("JSON.SET", key, "$", 1)
        older = self.join(cluster, ours)
        older_id = older.call("CLUSTER", "MYID")
        wait_until(lambda: "cannot hold JSON" in ours.log(), 20)
        wait_until(lambda: older.client().cluster_info()["cluster_state"] == "ok", 20)
        ours.call("JSON.SET", key, "$", 2)
        ours.call("SAVE")
        ours.kill()
        wait_until(lambda: self.NOT_ELECTED in older.log(), 20)
        self.assertEqual(older.call("ROLE")[0], b"slave")
        ours.start()
        wait_until(lambda: ask(ours, "JSON.GET", key) == b"2", 30)

        wait_until(lambda: ask(ours, "DEL", key) == 1, 20)
        wait_until(lambda: is_linked(older), 20)
        older.kill()
        wait_until(lambda: ours.client().info("replication")["connected_slaves"] == "0")
        self.assertIn(REFUSED, str(ask(ours, "JSON.SET", key, "$", 3)))
        ours.call("CLUSTER", "FORGET", older_id)
        wait_until(lambda: ask(ours, "JSON.SET", key, "$", 3) == "OK", 20)

    def test_a_document_moves_neither_to_it_nor_to_its_primary(self):
        cluster = self.form([None, None, self.program()], shards=3, replicas=0)
        source, target, older = cluster.nodes
        key = key_in_slot(0)
        source.call("JSON.SET", key, "$", "[1]")
        slot_moves.begin(source, older, 0, 0)
        slot_moves.wait_state(source, "failed")
        older.call("CLUSTER", "SETSLOT", 0, "IMPORTING", source.id)
        self.assertIn("Target instance replied with error",
                      str(ask(source, "MIGRATE", "127.0.0.1", older.port, key, 0, 5000)))
        older.call("CLUSTER", "SETSLOT", 0, "STABLE")

        replica = self.join(cluster, target)
        wait_until(lambda: is_linked(replica), 20)
        slot_moves.begin(source, target, 0, 0)
        self.assertIn("cannot hold JSON", slot_moves.wait_state(target, "failed")["message"])
        self.assertEqual(source.call("JSON.GET", key), b"[1]")

    def test_a_backup_is_not_restored_to_its_primary(self):
        cluster = self.form([None, self.program()], shards=1, replicas=1)
        ours, older = cluster.nodes
        words = ["--cluster", "restore", ours.address,
                 os.path.join(SAMPLES, "snapshot", "dump.rdb"),
                 "--cluster-yes", "--cluster-flush", ours.address]
        wait_until(lambda: ours.call("SET", "precious", 1))
        done = cli.eir(*words, text=True, seconds=60)
        self.assertIn("cannot hold JSON", done.out + done.err)
        self.assertNotEqual(done.status, 0)
        self.assertEqual(ours.client().info("modules")["json_num_documents"], "0")
        self.assertEqual(ours.call("GET", "precious"), b"1")
        wait_until(lambda: is_linked(older), 20)


@eirtest.needs_peer
class Valkey(Older, eirtest.TestCase):
    NOT_ELECTED = "Disconnected from primary for longer than allowed"

    def program(self):
        return eirtest.peer("valkey-server")

    def test_the_operator_can_say_that_it_has_the_module(self):
        ours, older = self.start_server(repl_diskless_sync_delay=0), self.start_older()
        self.follow(older, ours)
        ours.call("CONFIG", "SET", "json.peers-have-module", "yes")
        ours.call("JSON.SET", "d", "$", 1)
        # Despite json.peers-have-module, the older server has no JSON module, so it logs an unknown
        # command.
        wait_until(lambda: "jSoN.set" in older.log(), 20)
        ours.call("CONFIG", "SET", "json.peers-have-module", "no")
        wait_until(lambda: not is_linked(older), 20)


@eirtest.needs_release
class LastRelease(eirtest.TestCase):
    def check_replica(self, primary_program, replica_program):
        primary = self.start_server(program=primary_program, repl_diskless_sync_delay=0)
        replica = self.start_server(program=replica_program,
                                    replicaof="127.0.0.1 %d" % primary.port)
        eirtest.wait_replicated(primary)
        json_writes.write_rounds(primary.client(), int(os.environ.get("JSON_ROUNDS", 120)))
        # This filter is near the limit on work, which a replica must not apply.
        primary.call("JSON.SET", "rows", "$",
                     "[%s]" % ",".join('{"id":%d,"s":"%0900d"}' % (n, n) for n in range(500)))
        ids = "||".join("@.id==%d" % number for number in range(490, 1500))
        reply = ask(primary, "JSON.DEL", "rows", "$[?(%s)]" % ids)
        self.assertEqual(reply, 10)
        eirtest.wait_replicated(primary)
        self.assertEqual(json_writes.differences(*map(json_writes.documents, (primary, replica))),
                         [])
        self.assertEqual(replica.client().info("stats")["unexpected_error_replies"], "0")

    def test_random_writes_reach_it(self):
        self.check_replica(None, eirtest.released_server())

    def test_random_writes_come_from_it(self):
        self.check_replica(eirtest.released_server(), None)


if __name__ == "__main__":
    eirtest.main()
