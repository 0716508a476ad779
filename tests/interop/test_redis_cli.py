"""eir-cli brings data from Redis into Eir, and says what it leaves behind."""
import subprocess
import tempfile

import cli
import eirtest
from formats import redis_data


def first_database(server):
    """Returns the contents of database 0, with each expiry time reduced to whether there is one.
    MIGRATE sends the remaining TTL, so the exact times differ after a migration."""
    return {part: value > 0 if part[-1] == "expiry" else value
            for part, value in redis_data.state_of(server).items() if part[0] == 0}


@eirtest.needs_redis
class FromRedis(eirtest.TestCase):
    def subcommand(self, *words, status=0):
        done = cli.eir("--cluster", *words, stderr=subprocess.STDOUT, text=True, errors="replace",
                       status=status, seconds=200)
        return done.out

    def one_node(self, program=None):
        return self.start_cluster(shards=1, replicas=0, programs=[program],
                                  form="commands" if program else "seeds",
                                  repl_diskless_sync_delay=0).nodes[0]

    def add_vector_set(self, redis):
        if eirtest.redis_version() < (8, 0):
            self.skipTest("this Redis has no vector sets")
        redis.call("VADD", "vectors", "VALUES", 2, 1, 2, "element")

    def test_an_import_names_the_databases_and_libraries_that_it_leaves(self):
        redis, eir = self.start_redis(), self.one_node()
        redis_data.Writer(redis.client(), 1).write(6)
        wanted = first_database(redis)
        out = self.subcommand("import", eir.address, "--cluster-from", redis.address)
        self.assertEqual(redis_data.differences(wanted, first_database(eir)), [])
        self.assertRegex(out, r"Not imported: keys outside DB 0 \(db15:keys=\d+\)")
        self.assertNotIn("db0:", out)
        self.assertIn("Not imported: function libraries (1)", out)

    def test_an_import_of_unsupported_types_moves_nothing_unless_they_are_skipped(self):
        redis, eir = self.start_redis(), self.one_node()
        self.add_vector_set(redis)
        redis.call("MSET", *range(200))
        words = ["import", eir.address, "--cluster-from", redis.address]
        self.assertIn('1 vectorset ("vectors")', self.subcommand(*words, status=1))
        self.assertEqual([redis.call("DBSIZE"), eir.call("DBSIZE")], [101, 0])

        eir.call("CONFIG", "SET", "skip-unsupported-keys", "yes")
        self.assertIn('1 of type vectorset ("vectors")', self.subcommand(*words))
        self.assertEqual([redis.call("KEYS", "*"), eir.call("DBSIZE")], [[b"vectors"], 100])

    def test_a_backup_of_a_redis_cluster_is_restored(self):
        redis, eir = self.one_node(eirtest.redis()), self.one_node()
        redis_data.Writer(redis.client(), 1, databases=(0,)).write(4)
        with tempfile.TemporaryDirectory() as folder:
            self.subcommand("backup", redis.address, folder)
            self.subcommand("restore", eir.address, folder, "--cluster-yes")
        self.assertEqual(redis_data.differences(*map(redis_data.state_of, (redis, eir))), [])

    def test_a_restore_of_unsupported_types_flushes_nothing_unless_they_are_skipped(self):
        redis, eir = self.start_redis(), self.start_server()
        self.add_vector_set(redis)
        redis.call("SET", "new", 1)
        redis.call("SAVE")
        eir.call("SET", "old", 1)
        words = ["restore", eir.address, redis.folder + "/dump.rdb", "--cluster-flush", eir.address]
        self.assertIn('1 vectorset ("vectors")', self.subcommand(*words, status=1))
        self.assertEqual(eir.call("KEYS", "*"), [b"old"])

        eir.call("CONFIG", "SET", "skip-unsupported-keys", "yes")
        self.assertIn('1 of type vectorset ("vectors")', self.subcommand(*words))
        self.assertEqual(eir.call("KEYS", "*"), [b"new"])


if __name__ == "__main__":
    eirtest.main()
