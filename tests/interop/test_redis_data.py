"""Tests that random data written by Redis arrive unchanged in Eir, with default options, by every
way of importing them.

EIR_SEEDS="1 2 3" runs other seeds, and EIR_REDIS names another version of Redis."""
import os
import shutil

import eirtest
from formats import aof_files, redis_data

# The random seeds for the test data. A seed also selects Redis's size limits for compact encodings:
# the defaults for 1, and very low limits for 2.
SEEDS = [int(seed) for seed in os.environ.get("EIR_SEEDS", eirtest.by_depth("1", "1 2")).split()]
KEYS_PER_KIND = 15


@eirtest.needs_redis
class WaysIn(eirtest.TestCase):
    def filled(self, seed, **options):
        redis = self.start_redis(**redis_data.options_of(seed), **options)
        writer = redis_data.Writer(redis.client(), seed)
        writer.write(KEYS_PER_KIND)
        writer.write_expired()
        return redis, writer

    def assert_same(self, wanted, found, seed):
        self.assertGreater(len(wanted), 2 * KEYS_PER_KIND * len(redis_data.KINDS))
        lines = redis_data.differences(wanted, found)
        self.assertFalse(lines[:10], f"seed {seed}: {len(lines)} differences")

    def assert_copy(self, redis, eir, seed):
        """Asserts that Eir has the same data as Redis, also after Eir has written them in its own
        format and read them again."""
        wanted = redis_data.state_of(redis)
        self.assert_same(wanted, redis_data.state_of(eir), seed)
        eir.call("DEBUG", "RELOAD")
        self.assert_same(wanted, redis_data.state_of(eir), seed)
        eir.kill()
        redis.kill()

    def test_a_snapshot(self):
        for seed in SEEDS:
            redis, _ = self.filled(seed)
            redis.call("SAVE")
            eir = self.new_server()
            shutil.copy(os.path.join(redis.folder, "dump.rdb"), eir.folder)
            self.assert_copy(redis, eir.start(), seed)

    def test_payloads(self):
        for seed in SEEDS:
            redis, _ = self.filled(seed)
            eir = self.start_server()
            source, target = redis.client(), eir.client()
            target.call("FUNCTION", "RESTORE", source.call("FUNCTION", "DUMP"))
            for db in redis_data.DATABASES:
                source.call("SELECT", db)
                target.call("SELECT", db)
                for key in source.call("KEYS", "*"):
                    target.call("RESTORE", key, max(source.call("PEXPIRETIME", key), 0),
                                source.call("DUMP", key), "ABSTTL")
            self.assert_copy(redis, eir, seed)

    def full_sync(self, diskless):
        for seed in SEEDS:
            redis, _ = self.filled(seed, repl_diskless_sync=diskless, repl_diskless_sync_delay=0)
            eir = self.start_server(replicaof=("127.0.0.1", redis.port))
            with eir.client() as client:
                eirtest.wait_until(lambda: client.info("replication")["master_link_status"] == "up",
                                   what="the full sync")
            self.assert_copy(redis, eir, seed)

    def test_a_full_sync_from_disk(self):
        self.full_sync("no")

    def test_a_diskless_full_sync(self):
        self.full_sync("yes")

    def loaded(self, source, program):
        server = self.new_server(program=program, appendonly="yes")
        shutil.copytree(*(os.path.join(one.folder, "appendonlydir") for one in (source, server)))
        state = redis_data.state_of(server.start(), has_times=False)
        server.kill()
        return state

    def append_only_directory(self, preamble):
        """Checks that Eir loads the same data from Redis's AOF directory as Redis does. The
        original data cannot be the reference, because AOF commands do not carry the whole state of
        a stream's consumer groups."""
        for seed in SEEDS:
            redis, writer = self.filled(seed, appendonly="yes", aof_use_rdb_preamble=preamble,
                                        appendfsync="no")
            aof_files.rewrite(redis)
            writer.write(KEYS_PER_KIND + 3)
            self.assertEqual(redis.stop(), 0)
            self.assert_same(self.loaded(redis, eirtest.redis()), self.loaded(redis, None), seed)

    def test_an_aof_with_a_snapshot_as_its_base(self):
        self.append_only_directory("yes")

    def test_an_aof_of_commands(self):
        self.append_only_directory("no")


if __name__ == "__main__":
    eirtest.main()
