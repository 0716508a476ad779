"""Tests that a node saves the writes that a full sync discards, that the cluster reports them, and
that an operator can replay them."""
import glob
import os
import pathlib
import shutil
import subprocess

import eirtest
import voters
from eirtest import wait_until
from test_recovery import health, shard_of

SAMPLES = pathlib.Path(eirtest.ROOT, "tests", "data", "released", "rollback")
KEY = voters.KEYS[0]
LIST = "{%s}list" % KEY
BINARY = b"\r\n#\x00\xff" * 20000


def files(node):
    return sorted(glob.glob(os.path.join(node.folder, "removed-*")))


def replay(path, node):
    with open(path, "rb") as commands:
        return subprocess.run([eirtest.eir_cli(), "-c", "-p", str(node.port), "--pipe"],
                              stdin=commands, capture_output=True, timeout=60)


def cut_stream(replica):
    replica.call("CONFIG", "SET", "primaryuser", "nobody", "primaryauth", "wrong")
    replica.call("CLIENT", "KILL", "TYPE", "primary")


def take_over(replica):
    """TAKEOVER makes no record of its own, like a failover to a replica that seems up to date."""
    replica.call("CLUSTER", "FAILOVER", "TAKEOVER")
    wait_until(lambda: voters.is_primary(replica))
    replica.call("CONFIG", "SET", "primaryuser", "", "primaryauth", "")


def write_in_two_databases(client):
    """The connection is in database 1, so the stream begins with no SELECT."""
    client.call("SET", KEY, "lost in 1")
    for command in (["MULTI"], ["RPUSH", LIST, "a"], ["SELECT", 0], ["RPUSH", LIST, BINARY],
                    ["EXEC"], ["SPUBLISH", KEY, "message"], ["SET", KEY, "lost in 0"]):
        client.call(*command)


class RollbackCase(voters.VotersCase):
    def begin(self, **options):
        self.cluster = self.new_cluster(3, 2, cluster_consensus="no", cluster_databases=2,
                                        **options).start()
        voters.write_everywhere(self.cluster, "before")
        self.primary, self.replica = shard_of(self.cluster)
        self.client = self.primary.client()
        self.addCleanup(self.client.close)
        self.client.call("SELECT", 1)
        self.client.call("SET", KEY, "before")
        eirtest.wait_replicated(self.primary)
        # Otherwise it might replace a crashed primary by itself, before take_over.
        self.replica.call("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        cut_stream(self.replica)

    def wait_synced(self):
        voters.wait_follows(self.primary, self.replica)
        eirtest.wait_replicated(self.replica)
        self.assertEqual(self.replica.client().info("stats")["sync_full"], "1")

    def expect_report(self):
        for node in self.cluster.nodes:
            wait_until(lambda: "given-up" in health(node)["kinds"], what="%s reports" % node.name)

    def expect_no_report(self):
        self.assertIn(b"data_losses:0", self.primary.call("INFO", "everything"))

    def expect_replayed(self, path):
        """Replays through a node of another shard."""
        other = self.cluster.primary_of(16000)
        result = replay(path, other)
        self.assertEqual((result.returncode, result.stderr), (0, b""))
        with self.cluster.primary_of(0).client() as client:
            self.assertEqual(client.call("GET", KEY), b"lost in 0")
            self.assertEqual(client.call("LRANGE", LIST, 0, -1), [BINARY])
            client.call("SELECT", 1)
            self.assertEqual(client.call("GET", KEY), b"lost in 1")
            self.assertEqual(client.call("LRANGE", LIST, 0, -1), [b"a"])

    def expect_commands(self):
        self.wait_synced()
        (path,) = files(self.primary)
        self.assertIn("It has set 4 commands aside in " + os.path.basename(path),
                      self.primary.log())
        self.assertEqual(pathlib.Path(path).read_bytes(), (SAMPLES / "removed-1.aof").read_bytes()
                         .replace(b"$1\r\nb\r\n", b"$%d\r\n%s\r\n" % (len(BINARY), BINARY)))
        self.assertEqual(self.replica.call("GET", KEY), b"before")
        self.expect_report()
        self.expect_replayed(path)

    def crash_and_return(self):
        self.primary.kill()
        take_over(self.replica)
        self.primary.start()


class Saving(RollbackCase):
    def test_a_running_primary_saves_the_commands_from_its_backlog(self):
        self.begin()
        write_in_two_databases(self.client)
        take_over(self.replica)
        self.expect_commands()

    def test_a_restarted_primary_saves_the_commands_from_its_aof(self):
        self.begin(appendonly="yes")
        write_in_two_databases(self.client)
        self.crash_and_return()
        self.expect_commands()

    def replay_through_other_shard(self):
        take_over(self.replica)
        self.wait_synced()
        return replay(*files(self.primary), self.cluster.primary_of(16000))

    def test_a_replay_flushes_no_shard_and_names_what_it_leaves_out(self):
        self.begin()
        key = eirtest.keys_of_slots([16000], "other")[16000]
        self.cluster.primary_of(16000).call("SET", key, "before")
        self.primary.client().pipeline([["MULTI"], ["SET", LIST, 1], ["FLUSHDB"],
                                        ["SET", KEY, "lost"], ["EXEC"], ["FLUSHALL"]])
        result = self.replay_through_other_shard()
        self.assertEqual(result.returncode, 1)
        self.assertRegex(result.stdout + result.stderr, rb"(?s)FLUSHDB.*FLUSHALL")
        self.assertEqual([self.replica.call("GET", key) for key in (LIST, KEY)], [b"1", b"lost"])
        self.assertEqual(self.cluster.primary_of(16000).call("GET", key), b"before")

    def test_a_script_that_wrote_to_two_slots_is_replayed(self):
        self.begin()
        keys = eirtest.keys_of_slots([0, 1], "count").values()
        self.primary.call("EVAL", "redis.call('INCR', ARGV[1]); redis.call('INCR', ARGV[2])", 0,
                          *keys)
        self.assertEqual(self.replay_through_other_shard().returncode, 0)
        self.assertEqual([self.replica.call("GET", key) for key in keys], [b"1", b"1"])

    def test_a_short_backlog_leaves_a_snapshot(self):
        self.begin(repl_backlog_size="16kb")
        write_in_two_databases(self.client)
        take_over(self.replica)
        self.wait_synced()
        self.expect_report()
        (path,) = files(self.primary)
        reader = self.new_server()
        shutil.copy(path, os.path.join(reader.folder, "dump.rdb"))
        self.assertEqual(reader.start().call("GET", KEY), b"lost in 0")

    def test_a_node_at_the_limit_says_so_and_the_loss_is_reported(self):
        self.begin(repl_backlog_size="16kb")
        now_ms = int(self.primary.call("TIME")[0]) * 1000
        for name in "removed-%d.rdb" % now_ms, "removed-%d.rdb" % (now_ms - 1):
            pathlib.Path(self.primary.folder, name).touch()
        write_in_two_databases(self.client)
        take_over(self.replica)
        self.wait_synced()
        self.expect_report()
        self.assertEqual(len(files(self.primary)), 2)
        self.assertIn("not set aside: the removed-TIME files", self.primary.log())

    def test_a_cache_gets_only_an_event(self):
        self.begin(cluster_accept_loss="yes")
        write_in_two_databases(self.client)
        take_over(self.replica)
        self.wait_synced()
        self.assertIn("not set aside: cluster-accept-loss is yes", self.primary.log())
        self.assertEqual(files(self.primary), [])
        self.expect_no_report()


class NoFalseReport(RollbackCase):
    def expect_nothing(self):
        self.wait_synced()
        self.assertEqual(files(self.primary), [])
        self.expect_no_report()

    def test_expired_keys_are_no_loss(self):
        self.begin()
        self.replica.call("CONFIG", "SET", "primaryuser", "", "primaryauth", "")
        self.primary.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        self.client.call("SET", LIST, "short", "PX", 1)
        eirtest.wait_replicated(self.primary)
        cut_stream(self.replica)
        self.primary.call("DEBUG", "SET-ACTIVE-EXPIRE", 1)
        wait_until(lambda: self.primary.client().info("stats")["expired_keys"] == "1")
        take_over(self.replica)
        self.expect_nothing()

    def stop_ahead_by_pings(self, **options):
        self.begin(repl_ping_replica_period=1, **options)
        self.start_server(replicaof=("127.0.0.1", self.primary.port), cluster_enabled="no")

        def offset(node):
            return int(node.client().info("replication")["master_repl_offset"])
        wait_until(lambda: offset(self.primary) > offset(self.replica))
        self.primary.call("CONFIG", "SET", "shutdown-timeout", 0)
        self.primary.stop()
        take_over(self.replica)
        self.primary.start()
        self.expect_nothing()

    def test_pings_in_a_snapshot_are_no_loss(self):
        self.stop_ahead_by_pings(save=(3600, 1))

    def test_pings_in_an_aof_are_no_loss(self):
        self.stop_ahead_by_pings(appendonly="yes")

    def test_the_last_batch_of_a_crashed_primary_is_saved_without_a_report(self):
        self.begin(appendonly="yes", appendfsync="no")
        self.client.call("SET", KEY, "unanswered")
        self.primary.kill()
        (path,) = map(pathlib.Path, glob.glob(self.primary.folder + "/appendonlydir/*.incr.aof"))
        text = path.read_bytes()
        line_after = text.index(b"\n#", text.index(b"unanswered")) + 1
        path.write_bytes(text[:text.index(b"\n", line_after) + 1])
        self.crash_and_return()
        self.wait_synced()
        (path,) = files(self.primary)
        self.assertIn(b"unanswered", pathlib.Path(path).read_bytes())
        self.expect_no_report()


class UnderWrites(voters.VotersCase):
    def churn(self, rounds, **options):
        """A report after a crash is true only if the writer has lost a write."""
        cluster = self.form(1, 3, **options)
        for number in range(rounds):
            primary = cluster.primary_of(0)
            with primary.client() as client:
                for index in range(300):
                    client.call("SET", "expires:%d" % index, "", "PX", 1 + index * 10)
            with eirtest.Writer(cluster, key_count=10 ** 5) as writer:
                writer.wait_progress(50)
                if number % 3 == 0:
                    primary.kill()
                elif number % 3 == 1:
                    primary.stop()
                else:
                    voters.promote(cluster, cluster.replicas_of(primary)[0])
                    primary.stop()
                writer.wait_progress(50)
                # A node that has just restarted still lists its old slots.
                successor = cluster.primary_of(0)
                voters.wait_follows(primary.start(), successor)
            eirtest.wait_replicated(cluster.primary_of(0), 2)
            voters.wait_voters(cluster, 3)
            if writer.lost(cluster):
                primary.call("CLUSTER", "ACKNOWLEDGE-LOSS")
                continue
            for node in cluster.nodes:
                self.assertIn(b"data_losses:0", node.call("INFO", "everything"), number)

    @eirtest.long
    def test_crashes_and_restarts_with_an_aof_raise_no_report(self):
        self.churn(int(os.environ.get("ROUNDS", 6)), appendonly="yes")

    @eirtest.long
    def test_crashes_and_restarts_with_snapshots_raise_no_report(self):
        self.churn(int(os.environ.get("ROUNDS", 6)), save=(1, 1))


class Samples(voters.VotersCase):
    def test_released_commands_can_be_replayed(self):
        server = self.start_server()
        self.assertEqual(replay(SAMPLES / "removed-1.aof", server).returncode, 0)
        self.assertEqual(server.call("LRANGE", LIST, 0, -1), [b"b"])

    def test_a_released_snapshot_with_a_fork_loads(self):
        server = self.new_server()
        shutil.copy(SAMPLES / "dump.rdb", server.folder)
        self.assertEqual(server.start().call("GET", KEY), b"before")


if __name__ == "__main__":
    eirtest.main()
