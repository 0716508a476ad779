"""Synchronous commands: a reply leaves when the in-sync set has confirmed it, or is an error."""
import contextlib
import select
import signal
import tempfile

import cluster_cli
import eirtest
import one_shard
import slot_moves
import voters
from eirtest import wait_until
from hosts.slow_disk import SlowDisk
from resp_client import Client, ReplyError, encode
from web import pages

# Options with timeouts so long that a replica which holds up synchronous commands stays connected
# for a whole test.
PATIENT = {"cluster_silence_timeout": 60000, "node_timeout_ms": 120000}


def field(node, name):
    return int(voters.info(node)[name])


def wait_copies(primary, count):
    wait_until(lambda: field(primary, "eir_in_sync_copies") == count, 30, "%d copies" % count)


def wait_withheld(primary, count):
    wait_until(lambda: field(primary, "eir_sync_replies_waiting") == count,
               what="%d replies are withheld" % count)


def synchronous(node):
    client = node.client()
    client.call("CLIENT", "SYNC", "ON")
    return client


def has_reply(client):
    return bool(select.select([client.socket], [], [], 0)[0])


def code_of(reply):
    return reply.code if isinstance(reply, ReplyError) else reply


@contextlib.contextmanager
def not_applying(replica):
    """Keeps the replica from applying and acknowledging writes during the `with` block. It stays
    connected, and still votes."""
    replica.call("CLIENT", "PAUSE", 600000, "WRITE")
    try:
        yield
    finally:
        replica.call("CLIENT", "UNPAUSE")


class Case(voters.VotersCase):
    def start_shard(self, copies, **options):
        """Starts a shard of three nodes, and waits until all are in its in-sync set. Returns the
        primary, followed by the two replicas."""
        self.cluster = self.new_cluster(1, 3, cluster_sync_copies=copies, **options).start()
        primary = self.cluster.primary_of(0)
        wait_copies(primary, 3)
        return [primary] + [node for node in self.cluster.nodes if node is not primary]


class Replies(Case):
    def test_every_reply_that_tells_of_data_waits_for_every_member(self):
        primary, _, replica = self.start_shard(3, **PATIENT)
        other = primary.client()
        other.call("SET", "text", "old")
        long_script = "for i = 1, 3e6 do end return redis.call('INCR', KEYS[1])"
        cases = [(["SET", "key", 1], "OK"), (["GET", "text"], b"old"), (["GET", "none"], None),
                 (["LPOP", "text"], "WRONGTYPE"), (["KEYS", "tex*"], [b"text"]),
                 (["EVAL", "return 7", 0], 7), (["EVAL", long_script, 1, "count"], 1),
                 (["BLPOP", "empty", 0.01], None), (["BLPOP", "queue", 0], [b"queue", b"job"]),
                 (["FUNCTION", "FLUSH"], "OK"), (["FUNCTION", "LIST"], []),
                 (["FUNCTION", "DUMP"], other.call("FUNCTION", "DUMP")),
                 (["CLUSTER", "COUNTKEYSINSLOT", 0], 0), (["CLUSTER", "GETKEYSINSLOT", 0, 1], [])]
        clients = [synchronous(primary) for _ in cases]
        in_multi, watcher, pipeline = (synchronous(primary) for _ in range(3))
        in_multi.pipeline([["MULTI"], ["INCR", "{m}a"], ["INCR", "{m}b"]])
        watcher.pipeline([["WATCH", "watched"], ["MULTI"]])
        with not_applying(replica):
            for client, (request, _) in zip(clients, cases):
                client.send(*request)
            wait_withheld(primary, len(cases) - 1)
            other.call("RPUSH", "queue", "job")
            other.call("SET", "watched", "changed")
            in_multi.send("EXEC")
            watcher.send("EXEC")
            pipeline.send_bytes(encode("PING") + encode("INCR", "piped") * 100 + encode("PING"))
            self.assertEqual(pipeline.read(), "PONG")
            wait_withheld(primary, len(cases) + 102)
            self.assertEqual(other.call("GET", "piped"), b"100")
            self.assertEqual(list(filter(has_reply, clients + [in_multi, watcher, pipeline])), [])
        self.assertEqual([code_of(client.read()) for client in clients],
                         [reply for _, reply in cases])
        self.assertEqual((in_multi.read(), watcher.read()), ([1, 1], None))
        self.assertEqual([pipeline.read() for _ in range(101)], [*range(1, 101), "PONG"])

        # A synchronous read waits for a new acknowledgement from the replica, even if the replica
        # has every write.
        eirtest.wait_replicated(primary, 2)
        other.call("SET", "large", "x" * 2**20)
        self.assertEqual(pipeline.call("STRLEN", "large"), 2**20)
        # Stop the replica with SIGSTOP: under CLIENT PAUSE it would go on acknowledging the
        # replication stream until a write comes.
        replica.signal(signal.SIGSTOP)
        pipeline.send_bytes(encode("GET", "large") * 20)
        wait_until(lambda: "eir-wait=barrier" in other.text("CLIENT", "LIST"))
        wait_withheld(primary, 4)
        replica.signal(signal.SIGCONT)
        self.assertEqual({len(pipeline.read()) for _ in range(20)}, {2**20})

        reader = synchronous(replica)
        reader.call("READONLY")
        self.assertEqual(code_of(reader.ask("GET", "text")), "MOVED")
        self.assertEqual(code_of(reader.ask("DBSIZE")), "READONLY")
        listed = reader.pipeline([["MULTI"], ["FUNCTION", "LIST"], ["EXEC"]])[-1]
        self.assertRegex(str(listed), "^EXECABORT.*READONLY")
        reader.call("CLIENT", "SYNC", "OFF")
        self.assertEqual(reader.call("GET", "text"), b"old")

    def test_a_lock_that_expires_while_its_reply_is_withheld_is_not_granted(self):
        primary, _, replica = self.start_shard(3, **PATIENT)
        late, scripted, holder = (synchronous(primary) for _ in range(3))
        script = "for i = 1, 1e6 do end return redis.call('SET', KEYS[1], 1, 'PX', 200)"
        with not_applying(replica):
            late.send_bytes(encode("INCR", "n") + encode("SET", "lock", "late", "NX", "PX", 200)
                            + encode("INCR", "n"))
            scripted.send("EVAL", script, 1, "scripted")
            wait_until(lambda: primary.call("GET", "n") == b"2")
            self.assertEqual(code_of(scripted.read()), "UNCONFIRMED")
            wait_until(lambda: not primary.call("EXISTS", "lock"))
            holder.send("SET", "lock", "holder", "NX", "PX", 600000)
            wait_until(lambda: primary.call("EXISTS", "lock"))
        self.assertEqual([code_of(late.read()) for _ in range(3)], [1, "UNCONFIRMED", 2])
        self.assertEqual(holder.read(), "OK")
        self.assertEqual(late.call("GET", "lock"), b"holder")
        self.assertEqual(field(primary, "eir_sync_replies_unconfirmed"), 2)

    def test_a_member_that_must_stay_causes_unconfirmed_and_then_noreplicas(self):
        primary, _, replica = self.start_shard(3)
        client = synchronous(primary)
        with not_applying(replica):
            client.send_bytes(encode("INCR", "n") * 2 + encode("PING") + encode("GET", "n"))
            wait_until(lambda: "refuses synchronous commands" in primary.log())
            late = synchronous(primary)
            self.assertEqual(code_of(late.ask("INCR", "n")), "NOREPLICAS")
            aborted = late.pipeline([["MULTI"], ["INCR", "n"], ["EXEC"]])[-1]
            self.assertRegex(str(aborted), "^EXECABORT.*NOREPLICAS")
            self.assertEqual(primary.call("GET", "n"), b"2")
            run = cluster_cli.Tool(eirtest.eir_cli(), "check", primary.address).end()
            self.assertRegex(run.out, r"\[ERR\] The shard .* has 2 in-sync copies and needs 3")
            self.assertEqual(run.status, 1)
            # The idle timeout must not close a client that waits for a synchronous reply.
            primary.call("CONFIG", "SET", "timeout", 2)
            self.assertEqual([code_of(client.read()) for _ in range(4)],
                             ["UNCONFIRMED", "UNCONFIRMED", "PONG", "UNCONFIRMED"])
        primary.call("CONFIG", "SET", "timeout", 0)
        self.assertEqual(field(primary, "eir_sync_replies_unconfirmed"), 3)
        wait_copies(primary, 3)
        self.assertEqual(client.call("INCR", "n"), 3)

    def test_delivery_counts_and_idle_consumers_survive_a_failover(self):
        primary, _, _ = self.start_shard(2, cluster_sync_default="yes")
        client = primary.client()
        client.call("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
        client.call("XADD", "s", "1-1", "job", "poison")
        for consumer, start in ("one", ">"), ("idle", ">"), ("one", 0), ("one", 0):
            client.call("XREADGROUP", "GROUP", "g", consumer, "STREAMS", "s", start)
        primary.kill()
        client = voters.wait_writer(self.cluster.running()).client()
        self.assertEqual(client.call("XPENDING", "s", "g", "-", "+", 1)[0][3], 3)
        self.assertEqual([row[1] for row in client.call("XINFO", "CONSUMERS", "s", "g")],
                         [b"idle", b"one"])

    def test_a_deposed_primary_confirms_nothing(self):
        primary, _, replica = self.start_shard(3)
        client = synchronous(primary)
        with not_applying(replica):
            client.send("INCR", "n")
            wait_withheld(primary, 1)
            with voters.stopped(primary):
                wait_until(lambda: any(voters.is_primary(node) for node in self.cluster.nodes
                                       if node is not primary), 40, "a replica takes over")
        self.assertEqual(code_of(client.read()), "UNCONFIRMED")
        wait_until(lambda: code_of(client.ask("GET", "n")) == "MOVED")

    def test_with_appendfsync_always_every_member_has_synced(self):
        with SlowDisk() as disk:
            cluster = self.new_cluster(1, 3, cluster_sync_copies=3, appendonly="yes",
                                       appendfsync="always", **PATIENT)
            slow = cluster.nodes[0]
            slow.environment = disk.environment
            cluster.start()
            for is_primary in False, True:
                wait_copies(cluster.primary_of(0), 3)
                if voters.is_primary(slow) != is_primary:
                    voters.promote(cluster, slow if is_primary else cluster.nodes[1])
                primary = cluster.primary_of(0)
                wait_copies(primary, 3)
                client = synchronous(primary)
                client.call("SET", "key", "before")
                synced = disk.synced_size()
                disk.take(0.3)
                client.call("SET", "key", "after")
                self.assertGreater(disk.synced_size(), synced)
                disk.take(0)


class Members(Case):
    def test_replicas_leave_and_return_and_failovers_lose_nothing(self):
        primary, first, second = self.start_shard(2, cluster_sync_default="yes")
        client = primary.client()
        with not_applying(first):
            self.assertEqual(client.call("INCR", "n"), 1)
            self.assertEqual(field(primary, "eir_in_sync_copies"), 2)
        wait_copies(primary, 3)
        second.kill()
        self.assertEqual(client.call("INCR", "n"), 2)
        second.start()
        wait_copies(primary, 3)
        # The writer gives up if it gets NOREPLICAS or UNCONFIRMED.
        with eirtest.Writer(self.cluster) as writer:
            writer.wait_progress(50)
            voters.promote(self.cluster, first)
            writer.wait_progress(50)
            wait_copies(first, 3)
            first.kill()
            writer.wait_progress(50)
        self.assertEqual((writer.failure, writer.lost(self.cluster)), (None, {}))

    def test_slots_move_only_to_enough_copies(self):
        cluster = self.new_cluster(2, 2, cluster_sync_copies=2, cluster_sync_default="yes").start()
        source, target = cluster.primary_of(0), cluster.primary_of(16383)
        for primary in source, target:
            wait_copies(primary, 2)
        replica = cluster.replicas_of(target)[0]
        replica.call("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        with eirtest.Writer(cluster) as writer:
            writer.wait_progress(300)
            slot_moves.move(source, target, 1000, 5000)
            writer.wait_progress(300)
        self.assertEqual((writer.failure, writer.lost(cluster)), (None, {}))
        with not_applying(replica):
            slot_moves.begin(source, target, 0, 999)
            wait_copies(target, 1)
            self.assertIs(cluster.primary_of(0), source)
        self.assertEqual(slot_moves.wait_state(source, *slot_moves.ENDS)["state"], "success")

    def test_a_replica_outside_the_set_is_not_ready(self):
        cluster = self.new_cluster(1, 3, cluster_sync_copies=2)
        for node in cluster.nodes:
            node.options["http-port"] = eirtest.free_port()
        primary = cluster.start().primary_of(0)
        wait_copies(primary, 3)
        replica = cluster.replicas_of(primary)[0]
        port = replica.options["http-port"]
        with not_applying(replica):
            synchronous(primary).call("SET", "a", 1)
            wait_until(lambda: pages.ask(port, "/ready")[0] == 503)
            self.assertIn("in-sync set", pages.ask(port, "/ready")[1])
        wait_until(lambda: pages.ask(port, "/ready")[0] == 200)
        self.assertIn("eir_in_sync_copies 3", pages.ask(port, "/metrics")[1].splitlines())

    def test_a_backup_is_restored_to_every_member(self):
        nodes = self.start_shard(2, cluster_sync_default="yes")
        nodes[0].call("SET", "a", "saved")
        with tempfile.TemporaryDirectory() as folder:
            cluster_cli.eir("backup", nodes[0].address, folder)
            nodes[0].call("FLUSHALL")
            cluster_cli.eir("restore", nodes[0].address, folder)
        for node in nodes:
            self.assertIn("db0", node.client().info("keyspace"))
        self.assertEqual(nodes[0].call("GET", "a"), b"saved")


class Refusals(Case, one_shard.TestCase):
    def test_nothing_runs_without_consensus_mode_or_with_no_copies(self):
        server = self.start_server(cluster_sync_default="yes")
        self.assertRegex(str(server.client().ask("SET", "a", 1)), "^NOREPLICAS.*consensus mode")
        server.call("CONFIG", "SET", "cluster-sync-default", "no")
        self.assertRegex(str(server.client().ask("CONFIG", "SET", "cluster-sync-default", "yes")),
                         "^ERR CONFIG SET failed.*consensus mode")
        self.assertEqual(server.call("SET", "a", 1), "OK")
        primary = self.form(1, 3).primary_of(0)
        client = synchronous(primary)
        self.assertRegex(str(client.ask("SET", "a", 1)), "^NOREPLICAS.*cluster-sync-copies")
        self.assertIsNone(primary.call("GET", "a"))
        primary.call("CONFIG", "SET", "cluster-sync-copies", 2)
        wait_copies(primary, 3)
        self.assertEqual(client.call("SET", "a", 1), "OK")

    def test_confirmed_keys_are_not_given_up_on_the_side(self):
        shard = self.new_shard(replica_read_only="no").start()
        primary = shard.primary()
        replica = shard.replicas_of(primary)[0]
        self.assertEqual(replica.application().ask("FLUSHALL"), "OK")
        primary.call("CONFIG", "SET", "cluster-sync-copies", 2)
        wait_copies(primary, 3)
        synchronous(primary).call("SET", "k", 1)
        self.assertEqual(code_of(replica.application().ask("FLUSHALL")), "READONLY")
        request = "CLUSTER", "DELSLOTSRANGE", 0, 16383
        self.assertRegex(str(primary.client().ask(*request)), r"^ERR Slot \d+ has keys")
        primary.call("FLUSHALL")
        self.assertEqual(primary.call(*request), "OK")

    def test_standalone_client_mode_and_its_relay(self):
        shard = self.new_shard(cluster_sync_copies=3, cluster_sync_default="yes",
                               each=lambda _: {"primary_port": eirtest.free_port()}).start()
        primary = shard.primary()
        replica = shard.replicas_of(primary)[0]
        wait_copies(primary, 3)
        clients = primary.application(), Client(replica.options["primary-port"])
        with not_applying(replica):
            for client in clients:
                client.send("MSET", "a", 1, "b", 2)
            wait_withheld(primary, 2)
        self.assertEqual([client.read() for client in clients], ["OK", "OK"])
        self.assertEqual(code_of(replica.application().ask("GET", "a")), "READONLY")


if __name__ == "__main__":
    eirtest.main()
