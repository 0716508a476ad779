#!/usr/bin/python3
"""Tests the migration from Valkey with Sentinels to an Eir cluster of one shard, as
docs/standalone.md describes it."""
import glob
import os
import shutil
import signal
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import encrypted  # noqa: E402
import eirtest  # noqa: E402
import one_shard  # noqa: E402
from eirtest import wait_until  # noqa: E402
from resp_client import Client, ProtocolError, ReplyError  # noqa: E402

PASSWORD = "old-and-new"
LIBRARY = "#!lua name=old\nredis.register_function('answer', function() return 42 end)"
ERRORS = (OSError, EOFError, ReplyError, ProtocolError)


class Valkey(eirtest.Server):
    def client(self, **options):
        return Client(self.port, password=self.options.get("requirepass"), **options)


class Writer(threading.Thread):
    """Adds numbers to a set, on whichever server accepts writes, and records those acknowledged."""

    def __init__(self, *servers):
        super().__init__(daemon=True)
        self.servers, self.confirmed, self.errors = servers, [], []
        self.ends = threading.Event()

    def __enter__(self):
        self.start()
        self.wait_progress()
        return self

    def __exit__(self, *_):
        self.ends.set()
        self.join()

    def run(self):
        number = turn = 0
        while not self.ends.wait(0.01):
            try:
                with self.servers[turn % len(self.servers)].client() as client:
                    client.call("SELECT", 3)
                    while not self.ends.wait(0.001):
                        number += 1
                        client.call("SADD", "numbers", number)
                        self.confirmed.append(number)
            except ERRORS as error:
                self.errors.append(str(error))
                turn += 1

    def wait_progress(self):
        count = len(self.confirmed)
        wait_until(lambda: len(self.confirmed) >= count + 50, 60, "writes are confirmed")

    def lost(self, server):
        with server.client() as client:
            client.call("SELECT", 3)
            return set(self.confirmed) - set(map(int, client.call("SMEMBERS", "numbers")))


def replication(server):
    with server.client() as client:
        return client.info("replication")


def follows(server, primary):
    info = replication(server)
    return (info.get("master_port"), info.get("master_link_status")) == (str(primary.port), "up")


def ask(server, *words):
    with server.client() as client:
        return str(client.ask(*words))


@eirtest.needs_peer
class WayIn(one_shard.TestCase, encrypted.EncryptedCase):
    def new_valkey(self, **options):
        server = Valkey(program=eirtest.peer("valkey-server"), repl_diskless_sync_delay=0,
                        **options)
        self._servers.append(server)
        return server

    def start_old(self, **options):
        """Starts the Valkey deployment to migrate from: a primary, two replicas and three
        Sentinels."""
        options.update(requirepass=PASSWORD, primaryauth=PASSWORD)
        primary = self.new_valkey(**options).start()
        replicas = [self.new_valkey(replicaof=("127.0.0.1", primary.port), **options).start()
                    for _ in range(2)]
        wait_until(lambda: all(follows(replica, primary) for replica in replicas), 60)
        self.fill(primary)
        sentinels = []
        for _ in range(3):
            sentinel = self.new_server(program=eirtest.peer("valkey-server"),
                                       words=["{folder}/sentinel.conf", "--sentinel"])
            with open(os.path.join(sentinel.folder, "sentinel.conf"), "w",
                      encoding="utf-8") as file:
                file.write(sentinel.fill("port {port}\nbind 127.0.0.1\n"
                                         "sentinel monitor mymaster 127.0.0.1 %d 2\n"
                                         "sentinel auth-pass mymaster %s\n"
                                         % (primary.port, PASSWORD)))
            sentinels.append(sentinel.start())
        return primary, replicas, sentinels

    @staticmethod
    def fill(server):
        with server.client() as client:
            client.call("MSET", "a", 1, "b", 2)
            client.call("FUNCTION", "LOAD", LIBRARY)
            client.call("SELECT", 15)
            client.call("SET", "lasting", "v", "EX", 10000)

    def expect_filled(self, node):
        with node.client() as client:
            self.assertEqual(client.call("MGET", "a", "b"), [b"1", b"2"])
            self.assertIn(b"old", client.call("FUNCTION", "LIST")[0])
            client.call("SELECT", 15)
            self.assertGreater(client.call("TTL", "lasting"), 5000)

    def expect_everywhere(self, shard, writer=None):
        shard.wait_ok()
        primary = shard.primary()
        with primary.client() as client:
            client.call("SET", "new", 1)
            self.assertEqual(client.call("WAIT", len(shard.running()) - 1, 30000),
                             len(shard.running()) - 1)
        for node in shard.running():
            self.expect_filled(node)
            if writer is not None:
                self.assertEqual(writer.lost(node), set())

    @staticmethod
    def copy_files(old, node):
        for path in glob.glob(os.path.join(old.folder, "dump.rdb")):
            shutil.copy(path, node.folder)
        for path in glob.glob(os.path.join(old.folder, "appendonlydir")):
            shutil.copytree(path, os.path.join(node.folder, "appendonlydir"))

    def wait_following(self, shard, source):
        """Waits until the shard replicates `source`, and returns its primary. Checks that no node
        accepts a write meanwhile."""
        def find():
            for node in shard.running():
                self.assertRegex(ask(node, "SET", "early", 1), "^(READONLY|LOADING)")
            primary = next((node for node in shard.primaries() if follows(node, source)), None)
            others = [node for node in shard.running() if node is not primary]
            return primary and all(follows(node, primary) for node in others) and primary
        return wait_until(find, 60, "the shard replicates the source")

    def begin(self, source, shard=None):
        shard = shard or self.start_shard()
        self.assertEqual(ask(shard.primary(), "CLUSTER", "SOURCE", "127.0.0.1", source.port), "OK")
        return shard, self.wait_following(shard, source)


class Saving(WayIn):
    def test_the_copied_data_are_saved_without_another_write(self):
        old = self.new_valkey().start()
        self.fill(old)
        shard, primary = self.begin(old, self.start_shard(save=(3600, 1)))
        self.assertEqual(ask(primary, "CLUSTER", "CUTOVER"), "OK")
        shard.wait_ok()

        def is_saved(node):
            path = os.path.join(node.folder, "dump.rdb")
            if not os.path.exists(path):
                return False
            with open(path, "rb") as file:
                return b"lasting" in file.read()

        for node in shard.nodes:
            wait_until(lambda: is_saved(node), 20, "%s has saved" % node.name)
        for node in shard.nodes:
            node.signal(signal.SIGSTOP)
        for node in shard.nodes:
            node.kill()
        for node in shard.nodes:
            node.start()
        self.expect_everywhere(shard)

    def test_a_full_sync_counts_towards_the_save_points_of_any_replica(self):
        old = self.new_valkey().start()
        self.fill(old)
        replica = self.start_server(save=(1, 3), replicaof=("127.0.0.1", old.port))
        wait_until(lambda: replica.client().info()["rdb_saves"] == "1", 20, "it has saved")
        replica.kill()
        del replica.options["replicaof"]
        self.expect_filled(replica.start())


class Offline(WayIn):
    def stopped_valkey(self):
        old = self.new_valkey().start()
        self.fill(old)
        old.call("SAVE")
        old.stop()
        return old

    def test_the_manual_with_an_aof_under_load(self):
        old, _, sentinels = self.start_old(appendonly="yes")
        with Writer(old) as writer:
            for sentinel in sentinels:
                sentinel.stop()
            old.stop()
        shard = self.new_shard(appendonly="yes", requirepass=PASSWORD)
        self.copy_files(old, shard.nodes[2])
        shard.start()
        self.assertIs(shard.primary(), shard.nodes[2])
        self.expect_everywhere(shard, writer)
        shard.nodes[2].kill()
        self.expect_everywhere(shard, writer)

    def test_the_highest_id_that_loads_slowly_among_too_many_nodes(self):
        shard = self.new_shard(replicas=3)
        for node in shard.nodes:
            node.options["cluster-replicas-per-shard"] = 2
        ids = {}
        for node in shard.nodes:  # start each node alone, to get its id
            ids[node] = node.start().call("CLUSTER", "MYID")
            node.stop()
        first, second, spare, chosen = sorted(shard.nodes, key=ids.get)
        self.copy_files(self.stopped_valkey(), chosen)
        chosen.options["key-load-delay"] = 500000
        first.start(), second.start(), chosen.start()
        spare.start()
        self.assertIs(shard.primary(), chosen)
        wait_until(lambda: len(shard.replicas_of(chosen)) >= 2, 60)
        for node in shard.replicas_of(chosen):
            wait_until(lambda: follows(node, chosen), 60)
            self.expect_filled(node)

    def test_two_nodes_with_data_form_nothing(self):
        old, shard = self.stopped_valkey(), self.new_shard()
        for node in shard.nodes[:2]:
            self.copy_files(old, node)
        for node in shard.nodes:
            node.start()
        for node in shard.nodes:
            wait_until(lambda: "only one node may" in node.log(), 60, "the reason is logged")
            self.assertRegex(ask(node, "SET", "k", 1), "^READONLY.* has data.* has data: only one")
        shard.nodes[0].stop()
        os.remove(os.path.join(shard.nodes[0].folder, "dump.rdb"))
        shard.nodes[0].start()
        self.assertIs(shard.primary(), shard.nodes[1])
        self.expect_everywhere(shard)

    def test_a_node_with_only_functions_that_comes_late_stays_out(self):
        old = self.new_valkey().start()
        old.call("FUNCTION", "LOAD", LIBRARY)
        old.call("SAVE")
        shard = self.start_shard()
        late = self.new_member(**shard.options)
        self.copy_files(old, late)
        late.start()
        wait_until(lambda: "has formed without it" in late.log(), 60, "the reason is logged")
        self.assertEqual(replication(late)["role"], "master")
        self.assertIn(b"old", late.call("FUNCTION", "LIST")[0])


class Online(WayIn):
    def test_the_manual_under_load_with_failovers_on_both_sides(self):
        old, replicas, sentinels = self.start_old()
        shard = self.start_shard(requirepass=PASSWORD, primaryauth=PASSWORD, appendonly="yes")
        with Writer(old, *replicas, *shard.nodes) as writer:
            _, first = self.begin(old, shard)
            first.kill()
            primary = self.wait_following(shard, old)
            first.start()
            self.wait_following(shard, old)
            self.assertEqual(old.client().info("stats")["sync_full"], "3", "one more than its own")

            def priorities():
                records = [dict(zip(record[::2], record[1::2]))
                           for record in sentinels[0].call("SENTINEL", "REPLICAS", "mymaster")]
                return {int(each[b"port"]): each[b"slave-priority"] for each in records}
            wait_until(lambda: priorities().get(primary.port) == b"0", 60, "Sentinel sees us")
            wait_until(lambda: sentinels[0].call("SENTINEL", "FAILOVER", "mymaster", "COORDINATED"))
            successor = wait_until(lambda: [each for each in replicas if follows(primary, each)],
                                   90, "Sentinel names the successor")[0]
            self.wait_following(shard, successor)
            writer.wait_progress()
            for sentinel in sentinels:
                sentinel.stop()
            self.assertEqual(primary.application().call("CLUSTER", "CUTOVER", 30000), "OK")
            self.assertRegex(ask(successor, "SET", "late", 1), "^NOREPLICAS")
            writer.wait_progress()
        self.expect_everywhere(shard, writer)
        self.assertNotIn("eir_source", replication(primary))
        for node in shard.nodes:
            with open(os.path.join(node.folder, "nodes.conf.meta"), "rb") as file:
                self.assertNotIn(PASSWORD.encode(), file.read())
            self.assertNotIn(PASSWORD, node.log())
        primary.kill()
        self.expect_everywhere(shard, writer)

    @eirtest.long
    def test_over_tls_as_a_user_with_a_planned_failover_and_restarts_of_all_nodes(self):
        user = ("mover", "on", ">word", "+psync", "+replconf", "+ping", "+info", "+client",
                "+config|set")
        old = self.encrypt(self.new_valkey(user=user)).start()
        self.fill(old)
        shard = self.new_shard(appendonly="yes", user=user, primaryuser="mover", primaryauth="word")
        for node in shard.nodes:
            self.encrypt(node)
        with Writer(old) as writer:
            _, first = self.begin(old, shard.start())
            second = shard.replicas_of(first)[0]
            second.call("CLUSTER", "FAILOVER")
            wait_until(lambda: follows(second, old), 60, "the successor follows the source")
            self.wait_following(shard, old)
            for node in shard.nodes:
                node.kill()
            for node in shard.nodes:
                node.start()
            self.wait_following(shard, old).call("CLUSTER", "CUTOVER", 30000)
        self.expect_everywhere(shard, writer)
        for node in shard.nodes:
            node.kill()
        shard.start()
        self.assertEqual(shard.primary().call("GET", "new"), b"1")

    def test_a_cutover_that_fails_leaves_the_source_writable(self):
        old = self.new_valkey().start()
        self.fill(old)
        shard, primary = self.begin(old, self.start_shard(cluster_silence_timeout=0,
                                                          cluster_node_timeout=60000))
        with Writer(old) as writer:
            slow = shard.replicas_of(primary)[0]
            slow.signal(signal.SIGSTOP)
            writer.wait_progress()
            self.assertRegex(ask(primary, "CLUSTER", "CUTOVER", 300), "^ERR .* in time$")
            writer.wait_progress()

            with primary.client() as client:
                client.send("CLUSTER", "CUTOVER", 60000)
                wait_until(lambda: old.client().info("clients")["paused_actions"] == "write")
                self.assertRegex(ask(primary, "CLUSTER", "CUTOVER"), "in progress")
                self.assertEqual(ask(primary, "REPLICAOF", "127.0.0.1", old.port), "OK")
                self.assertRegex(str(client.read()), "the source was changed")
            writer.wait_progress()
            slow.signal(signal.SIGCONT)

            old.call("ACL", "SETUSER", "default", "-config")
            self.assertRegex(ask(primary, "CLUSTER", "CUTOVER", 30000), "answered: NOPERM[^.]*$")
            writer.wait_progress()
            old.call("ACL", "SETUSER", "default", "+config")

            old.signal(signal.SIGSTOP)
            self.assertRegex(ask(primary, "CLUSTER", "CUTOVER", 200), "did not answer")
            old.signal(signal.SIGCONT)
            writer.wait_progress()
            self.assertEqual(writer.errors, [])
            self.wait_following(shard, old).call("CLUSTER", "CUTOVER", 30000)
        self.expect_everywhere(shard, writer)

    def test_refusals_and_the_way_out(self):
        old = self.new_valkey().start()
        self.fill(old)
        shard = self.start_shard()
        primary = shard.primary()
        source = ("CLUSTER", "SOURCE", "127.0.0.1", old.port)
        self.assertRegex(ask(primary, "CLUSTER", "CUTOVER"), "has no source")
        self.assertRegex(ask(shard.replicas_of(primary)[0], *source), "not the cluster's primary")
        for host, port in ("a b", 1), ("", 1), ("h" * 300, 1), ("h", 0), ("h", 65536):
            self.assertRegex(ask(primary, "CLUSTER", "SOURCE", host, port), "Invalid host or port")
        for node in shard.nodes:
            self.assertRegex(ask(primary, "CLUSTER", "SOURCE", "localhost", node.port),
                             "a node of this cluster")
        for write, undo in ((("SET", "k", 1), ("FLUSHALL",)),
                            (("FUNCTION", "LOAD", LIBRARY), ("FUNCTION", "FLUSH"))):
            primary.call(*write)
            self.assertRegex(ask(primary, *source), "has keys or functions")
            primary.call(*undo)

        self.begin(old, shard)
        primary.call("CONFIG", "SET", "replica-read-only", "no")
        self.assertRegex(ask(primary, "SET", "k", 1), "^READONLY")
        self.assertRegex(ask(primary, "REPLICAOF", "NO", "ONE"), "CLUSTER CUTOVER")
        self.assertEqual({replication(node)["slave_priority"] for node in shard.nodes}, {"0"})
        above = self.new_valkey().start()
        self.fill(above)
        old.call("REPLICAOF", "127.0.0.1", above.port)
        wait_until(lambda: "is not a primary" in ask(primary, "CLUSTER", "CUTOVER"), 60)
        wait_until(lambda: replication(primary)["master_replid"]
                   == replication(above)["master_replid"], 60)

        self.assertEqual(ask(primary, "CLUSTER", "SOURCE", "NO", "ONE"), "OK")
        self.expect_everywhere(shard)
        self.assertRegex(ask(primary, *source), "has keys or functions")
        with primary.application() as bystander, primary.application() as sentinel:
            replies = sentinel.pipeline([("MULTI",), ("SLAVEOF", "127.0.0.1", old.port),
                                         ("CLIENT", "KILL", "TYPE", "normal"), ("EXEC",)])
            self.assertEqual(replies[-1].code, "EXECABORT")
            self.assertEqual(bystander.call("SET", "k", 1), "OK")

    def test_a_write_that_overtakes_the_commit_is_not_replaced(self):
        old = self.new_valkey().start()
        shard = self.start_shard(cluster_silence_timeout=0, cluster_node_timeout=60000)
        primary = shard.primary()
        voters = shard.replicas_of(primary)
        wait_until(lambda: "any one node" in ask(primary, "CLUSTER", "CONSENSUS"), 60)
        with primary.client() as operator, primary.client() as client:
            for voter in voters:
                voter.signal(signal.SIGSTOP)
            operator.send("CLUSTER", "SOURCE", "127.0.0.1", old.port)
            for _ in range(5):  # give the primary time to propose the CLUSTER SOURCE change
                client.call("PING")
            client.call("SET", "mine", 1)
            for voter in voters:
                voter.signal(signal.SIGCONT)
            if "has keys" in str(operator.read()):
                self.skipTest("the write came before the proposal")
        wait_until(lambda: "did not come from" in ask(primary, "INFO", "replication"), 60)
        self.assertEqual(ask(shard.primary(), "CLUSTER", "SOURCE", "NO", "ONE"), "OK")
        self.assertEqual(primary.call("GET", "mine"), b"1")


if __name__ == "__main__":
    eirtest.main()
