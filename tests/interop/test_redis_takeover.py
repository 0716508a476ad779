"""Tests Eir taking over from a Redis primary: which replicas can continue with a partial sync, and
what happens to the AOF."""
import os
import shutil

import cluster_cli
import eirtest
import restores
from eirtest import wait_until

QUICK = {"repl_diskless_sync_delay": 0}


def info(server, field):
    with server.client() as client:
        return client.info("everything")[field]


def follow(replica, primary):
    replica.call("REPLICAOF", "127.0.0.1", primary.port)


def wait_synced(replica, primary):
    wait_until(lambda: info(replica, "master_link_status") == "up"
               and all(info(replica, field) == info(primary, field)
                       for field in ("master_replid", "master_repl_offset")),
               what="%s has all of %s" % (replica.name, primary.name))


def wait_rewritten(server):
    def is_done():
        with server.client() as client:
            fields = client.info("persistence")
        return fields["aof_rewrite_in_progress"] == fields["aof_rewrite_scheduled"] == "0"
    wait_until(is_done, what="%s has rewritten its AOF" % server.name)


def fail_over(redis, heir):
    """Makes Redis fail over to `heir`. First waits until Redis lists that replica as online, which
    it does only after the replica's first acknowledgement."""
    online = "port=%d,state=online" % heir.port
    wait_until(lambda: online in str(redis.client().info("replication")))
    redis.call("FAILOVER", "TO", "127.0.0.1", heir.port)
    wait_until(lambda: info(heir, "role") == "master")


def write_as_redis(redis, key):
    """Makes a write that Valkey cannot apply: every version of Redis replicates RESTORE with its
    own payload format, which Valkey refuses."""
    redis.call("RPUSH", "template", key)
    redis.call("RESTORE", key, 0, redis.call("DUMP", "template"))
    redis.call("DEL", "template")


@eirtest.needs_redis
@eirtest.needs_peer
class Takeover(eirtest.TestCase):
    def start_replica(self, primary, program=None, **options):
        replica = self.start_server(program=program, replicaof=("127.0.0.1", primary.port),
                                    **QUICK, **options)
        wait_synced(replica, primary)
        return replica

    def assert_valkey_loads(self, server, keys):
        wait_rewritten(server)
        valkey = self.new_server(program=eirtest.peer("valkey-server"), appendonly="yes")
        wait_until(lambda: shutil.copytree(os.path.join(server.folder, "appendonlydir"),
                                           os.path.join(valkey.folder, "appendonlydir"),
                                           dirs_exist_ok=True))
        self.assertEqual(sorted(valkey.start().call("KEYS", "*")), keys)

    def test_redis_and_eir_are_continued_after_failover(self):
        redis = self.start_redis(**QUICK)
        heir = self.start_replica(redis, appendonly="yes")
        sibling = self.start_replica(redis, appendonly="yes")
        chained = self.start_replica(heir, appendonly="yes")
        redis.call("HSET", "hash", "field", "value")
        # Give a hash field an expiry, which makes Eir's snapshots unreadable for Redis. So after
        # the failover, Redis can follow Eir only by a partial sync.
        redis.call("HEXPIRE", "hash", 1000, "FIELDS", 1, "field")
        write_as_redis(redis, "a")
        wait_synced(sibling, redis)
        fail_over(redis, heir)
        follow(sibling, heir)
        heir.call("SET", "b", 1)
        for replica in redis, sibling, chained:
            wait_synced(replica, heir)
            self.assertEqual(replica.call("GET", "b"), b"1")
        # The failover must have caused no full sync. The only one counted is the initial sync of
        # the new primary's own replica.
        self.assertEqual(info(heir, "sync_full"), "1")
        self.assertEqual(info(heir, "redis_version"), "7.2.4")
        for server in heir, sibling, chained:
            self.assert_valkey_loads(server, [b"a", b"b", b"hash"])

    def test_redis_gets_the_writes_of_its_former_clients_in_forms_that_7_4_has(self):
        redis = self.start_redis(**QUICK)
        heir = self.start_replica(redis)
        redis.call("HSET", "hash", "n", 1)
        redis.call("HEXPIRE", "hash", 1000, "FIELDS", 1, "n")
        redis.call("RPUSH", "list", "a")
        payload = redis.call("DUMP", "list")
        fail_over(redis, heir)
        heir.call("HINCRBY", "hash", "n", 5)
        heir.call("RESTORE", "theirs", 0, payload)
        heir.call("RESTORE", "ours", 0, heir.call("DUMP", "list"))
        wait_synced(redis, heir)
        self.assertEqual(redis.call("HGET", "hash", "n"), b"6")
        self.assertEqual(*(server.call("HPEXPIRETIME", "hash", "FIELDS", 1, "n")
                           for server in (redis, heir)))
        self.assertEqual(redis.call("EXISTS", "theirs", "ours"), 2)
        self.assertNotIn("cmdstat_hsetex", redis.client().info("commandstats"))

    def test_redis_gets_those_forms_from_an_eir_that_never_followed_redis(self):
        ours, source = self.start_server(**QUICK), self.start_server()
        redis = self.start_replica(ours, eirtest.redis())
        source.call("RPUSH", "list", "a" * 100)
        cluster_cli.eir("restore", ours.address, restores.snapshot_of(source, source.folder))
        ours.call("RESTORE", "copy", 0, ours.call("DUMP", "list"))
        ours.call("RESTORE", "expiring", 10 ** 9, ours.call("DUMP", "list"))
        source.call("FUNCTION", "LOAD",
                    "#!lua name=one\nredis.register_function('one', function() return 1 end)")
        ours.call("FUNCTION", "RESTORE", source.call("FUNCTION", "DUMP"))
        ours.call("HSET", "hash", "n", 1)
        ours.call("HEXPIRE", "hash", 1000, "FIELDS", 1, "n")
        ours.call("HINCRBY", "hash", "n", 5)
        wait_synced(redis, ours)
        for key in "list", "copy", "expiring":
            self.assertEqual(redis.call("LRANGE", key, 0, -1), [b"a" * 100], key)
        self.assertEqual(len(redis.call("FUNCTION", "LIST")), 1)
        self.assertNotIn("cmdstat_hsetex", redis.client().info("commandstats"))
        self.assertEqual(info(ours, "sync_full"), "1")

    def test_the_data_are_on_disk_before_a_save_point_is_reached(self):
        redis = self.start_redis(**QUICK)
        redis.call("SET", "k", "v")
        heir = self.start_replica(redis, save="3600 1")
        wait_until(lambda: heir.client().info("persistence")["rdb_saves"] == "1")
        heir.kill()
        del heir.options["replicaof"]
        self.assertEqual(heir.start().call("GET", "k"), b"v")

    def check_older_replica(self, program, **options):
        redis = self.start_redis(**QUICK)
        older = self.start_replica(redis, program, rdb_version_check="relaxed")
        redis.call("SET", "a", 1)
        wait_synced(older, redis)
        # Delete the key on the older replica, as if that replica had skipped the SET.
        older.call("CONFIG", "SET", "replica-read-only", "no")
        older.call("DEL", "a")
        heir = self.start_replica(redis, **options)
        # Pause writes, so that Redis sends its replicas no more PINGs.
        redis.call("CLIENT", "PAUSE", 600000, "WRITE")
        wait_synced(heir, redis)
        wait_synced(older, redis)
        redis.kill()
        wait_rewritten(heir)
        heir.restart()
        self.assertEqual(info(heir, "master_replid"), info(older, "master_replid"))
        heir.call("REPLICAOF", "NO", "ONE")
        follow(older, heir)
        wait_synced(older, heir)
        self.assertEqual(older.call("GET", "a"), b"1")
        self.assertIn("it may have skipped writes of Redis", heir.log())

        heir.call("CLIENT", "KILL", "TYPE", "replica")
        wait_until(lambda: info(heir, "sync_partial_ok") == "1")
        self.assertEqual(info(heir, "sync_full"), "1")

    def test_valkey_gets_a_full_sync_after_a_restart_from_the_snapshot(self):
        self.check_older_replica(eirtest.peer("valkey-server"), save=(3600, 1))

    def test_valkey_below_a_replica_of_redis_does_not_diverge(self):
        redis = self.start_redis(**QUICK)
        middle = self.start_replica(redis)
        valkey = self.start_replica(middle, eirtest.peer("valkey-server"))
        write_as_redis(redis, "a")
        wait_synced(valkey, redis)
        self.assertEqual(valkey.call("LRANGE", "a", 0, -1), [b"a"])
        self.assertEqual(info(valkey, "unexpected_error_replies"), "0")

    def test_redis_is_told_why_it_gets_no_full_sync(self):
        # With Redis 8 or later, test with repl-diskless-sync off. Eir recognizes such a replica by
        # its handshake, and even then sends it no snapshot from a file.
        is_known = eirtest.redis_version() >= (8, 0)
        server = self.start_server(repl_diskless_sync="no" if is_known else "yes", **QUICK)
        server.call("HSETEX", "hash", "EX", 1000, "FIELDS", 1, "field", "value")
        redis = self.start_redis(replicaof=("127.0.0.1", server.port))
        wait_until(lambda: "cannot write expiring hash fields" in redis.log())
        self.assertEqual(info(server, "sync_full"), "0")
        server.call("HPERSIST", "hash", "FIELDS", 1, "field")
        wait_synced(redis, server)
        self.assertEqual(redis.call("HGET", "hash", "field"), b"value")

    def test_an_aof_of_redis_is_rewritten_at_the_start(self):
        redis = self.start_redis(appendonly="yes")
        redis.call("SET", "a", 1)
        redis.stop()
        self.assert_valkey_loads(self.start_server(folder=redis.folder, appendonly="yes"), [b"a"])


if __name__ == "__main__":
    eirtest.main()
