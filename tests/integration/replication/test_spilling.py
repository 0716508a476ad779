"""The writes during a full sync or a slot migration wait on disk, not in memory."""
import contextlib
import os
import random
import resource
import signal

import eirtest
from eirtest import key_in_slot, owned_slots, wait_replicated, wait_until
from hosts.small_disks import small_disk
from slot_moves import ENDS, begin, jobs, wait_state

MIB = 1 << 20
LIMIT = {"client_output_buffer_limit": ("replica", "48mb", 0, 0)}
# The most memory that a sender may need for its receiver, beside the backlog of 10 MB.
MEMORY_MAX = 60 * MIB


def field(server, name):
    with server.client() as client:
        return int(client.info("everything")[name])


def state_of_replica(primary):
    with primary.client() as client:
        return client.info("replication")["slave0"].split("state=")[1].split(",")[0]


def spill_files(server):
    """The sizes of the server's open spill files."""
    sizes = []
    folder = "/proc/%d/fd/" % server.process.pid
    for name in os.listdir(folder):
        with contextlib.suppress(FileNotFoundError):
            if ".spill" in os.readlink(folder + name):
                sizes.append(os.stat(folder + name).st_size)
    return sizes


class Spilling(eirtest.TestCase):
    tag = key_in_slot(1)

    def setUp(self):
        super().setUp()
        self.written = 0
        self.memory_peak = 0

    def write(self, server, megabytes, waits_for_disk=True):
        """Overwrites a large value, and counts the writes in a list, which shows their order."""
        value = random.randbytes(MIB)
        with server.client() as client:
            for _ in range(megabytes):
                client.pipeline([("SET", self.tag + "blob", value),
                                 ("RPUSH", self.tag + "log", self.written)])
                self.written += 1
                # A busy test machine may starve the thread that writes the files.
                if waits_for_disk:
                    wait_until(lambda: field(server, "eir_snapshot_spilled_bytes")
                               > (self.written - 16) * MIB)
                self.note_memory(server)

    def note_memory(self, server):
        self.memory_peak = max(self.memory_peak, field(server, "used_memory"))

    def expect_all_writes(self, server):
        self.assertEqual([int(word) for word in server.call("LRANGE", self.tag + "log", 0, -1)],
                         list(range(self.written)))
        self.assertEqual(server.call("STRLEN", self.tag + "blob"), MIB)

    def expect_no_files(self, server):
        wait_until(lambda: not spill_files(server))
        folder = server.options.get("dir", server.folder)
        self.assertEqual([name for name in os.listdir(folder) if "spill" in name], [])


class FullSync(Spilling):
    def begin_sync(self, start_replica=None, **options):
        """Starts a replica, and stops its process before it has its snapshot."""
        self.primary = self.start_server(**{"repl_diskless_sync_delay": 0, **LIMIT,
                                            "rdb_key_save_delay": 200000, **options})
        self.primary.call("DEBUG", "POPULATE", 10)
        self.replica = (start_replica or self.start_server)(
            replicaof=("127.0.0.1", self.primary.port))
        wait_until(lambda: "Starting BGSAVE for SYNC" in self.primary.log())
        self.replica.signal(signal.SIGSTOP)
        self.addCleanup(self.replica.signal, signal.SIGCONT)
        self.primary.call("CONFIG", "SET", "rdb-key-save-delay", 0)

    def expect_catch_up(self, megabytes=120):
        before = field(self.primary, "used_memory")
        self.write(self.primary, megabytes)
        self.assertGreater(sum(spill_files(self.primary)), (megabytes - 40) * MIB)
        self.replica.signal(signal.SIGCONT)

        def write_and_look():
            if field(self.primary, "mem_not_counted_for_evict") < 24 * MIB:
                self.write(self.primary, 1, waits_for_disk=False)
            return state_of_replica(self.primary) == "online"
        wait_until(write_and_look, 60)
        wait_replicated(self.primary)
        self.expect_all_writes(self.replica)
        self.assertEqual(field(self.primary, "sync_full"), 1)
        self.assertLess(self.memory_peak - before, MEMORY_MAX)
        self.assertIn("has caught up with the writes", self.primary.log())
        self.expect_no_files(self.primary)

    def expect_failure(self, cause):
        self.write(self.primary, 100, waits_for_disk=False)
        wait_until(lambda: "failed: the writes since its snapshot cannot be spilled to disk (%s)"
                   % cause in self.primary.log())
        self.expect_no_files(self.primary)
        self.replica.signal(signal.SIGCONT)
        wait_replicated(self.primary)
        self.expect_all_writes(self.replica)

    def test_a_replica_catches_up_with_more_writes_than_its_output_limit(self):
        self.begin_sync()
        self.expect_catch_up()

    def test_a_replica_catches_up_after_a_snapshot_from_a_file(self):
        self.begin_sync(repl_diskless_sync="no")
        self.expect_catch_up()

    def test_a_replica_catches_up_with_a_compressed_stream(self):
        self.begin_sync(lambda **options: self.start_server(repl_compression="yes", **options),
                        repl_compression="yes")
        self.expect_catch_up()

    @eirtest.needs_peer
    def test_a_replica_of_valkey_catches_up(self):
        self.begin_sync(self.start_peer)
        self.expect_catch_up()

    @eirtest.needs_release
    def test_a_replica_of_the_last_release_catches_up(self):
        self.begin_sync(lambda **options: self.start_server(program=eirtest.released_server(),
                                                            **options))
        self.expect_catch_up()

    def test_a_replica_counts_only_when_it_has_acknowledged_the_spilled_writes(self):
        self.begin_sync()
        self.write(self.primary, 50)
        self.primary.call("CONFIG", "SET", "min-replicas-to-write", 1)
        wait_until(lambda: "Synchronization with replica" in self.primary.log())
        self.assertEqual(state_of_replica(self.primary), "send_bulk")
        self.assertEqual(self.primary.call("WAIT", 1, 1), 0)
        self.assertEqual(field(self.primary, "min_slaves_good_slaves"), 0)
        self.replica.signal(signal.SIGCONT)
        wait_until(lambda: field(self.primary, "min_slaves_good_slaves") == 1)
        self.expect_all_writes(self.replica)

    def test_a_replica_that_leaves_takes_its_files_with_it(self):
        self.begin_sync()
        self.write(self.primary, 50)
        self.assertTrue(spill_files(self.primary))
        self.primary.call("CLIENT", "KILL", "TYPE", "replica")
        self.expect_no_files(self.primary)

    def test_passing_the_spill_limit_ends_the_sync(self):
        self.begin_sync(repl_spill_limit="20mb")
        self.write(self.primary, 32)  # or a busy disk would let the output limit come first
        self.expect_failure("repl-spill-limit")

    def test_a_write_error_ends_the_sync(self):
        self.begin_sync()
        resource.prlimit(self.primary.process.pid, resource.RLIMIT_FSIZE, (3 * MIB, 3 * MIB))
        self.write(self.primary, 15)
        wait_until(lambda: 3 * MIB in spill_files(self.primary))
        self.expect_failure("no room for temporary files")

    def test_a_small_disk_ends_the_sync_before_it_is_full(self):
        self.begin_sync(dir=str(small_disk(self)))
        self.write(self.primary, 15)
        wait_until(lambda: spill_files(self.primary))
        room = os.statvfs(self.primary.options["dir"])
        self.assertGreaterEqual(room.f_bavail * room.f_frsize, sum(spill_files(self.primary)))
        self.expect_failure("no room for temporary files")

    def test_without_a_disk_the_writes_wait_in_memory_up_to_the_output_limit(self):
        self.begin_sync(repl_spill_limit=0)
        self.write(self.primary, 20, waits_for_disk=False)
        self.assertEqual(spill_files(self.primary), [])
        self.replica.signal(signal.SIGCONT)
        wait_replicated(self.primary)
        self.expect_all_writes(self.replica)
        self.assertEqual(field(self.primary, "sync_full"), 1)


class Migration(Spilling):
    def begin_move(self, **options):
        """Starts a migration whose snapshot does not end before `release`."""
        cluster = self.start_cluster(shards=2, replicas=0, form="commands",
                                     node_timeout_ms=120000, **LIMIT, **options)
        self.source, self.target = cluster.nodes
        for number in range(20):
            self.source.call("SET", "%s%d" % (key_in_slot(number % 10), number), number)
        self.source.call("CONFIG", "SET", "rdb-key-save-delay", 100000000)
        begin(self.source, self.target, 0, 9)
        wait_state(self.source, "snapshotting")

    def release(self):
        self.source.call("CONFIG", "SET", "rdb-key-save-delay", 0)

    def test_slots_move_with_more_writes_than_the_output_limit(self):
        self.begin_move()
        before = field(self.source, "used_memory")
        self.write(self.source, 120)
        self.assertGreater(sum(spill_files(self.source)), 80 * MIB)
        self.assertGreater(jobs(self.source)[0]["remaining_repl_size"], 119 * MIB)
        self.assertLess(field(self.source, "mem_cluster_slot_export"), MEMORY_MAX)
        self.release()

        def has_ended():
            self.note_memory(self.source)
            return jobs(self.source)[0]["state"] in ENDS
        wait_until(has_ended, 60)
        self.assertEqual(jobs(self.source)[0]["state"], "success")
        self.expect_all_writes(self.target)
        self.assertLess(self.memory_peak - before, MEMORY_MAX)
        self.expect_no_files(self.source)

    def test_passing_the_spill_limit_ends_the_migration(self):
        self.begin_move(repl_spill_limit="20mb")
        self.target.signal(signal.SIGSTOP)
        self.addCleanup(self.target.signal, signal.SIGCONT)
        self.write(self.source, 32)
        self.write(self.source, 100, waits_for_disk=False)
        cause = "cannot be spilled to disk (repl-spill-limit)"
        self.assertIn(cause, wait_state(self.source, "failed")["message"])
        wait_until(lambda: cause in self.source.log())
        self.assertIn(1, owned_slots(self.source.client()))
        self.expect_all_writes(self.source)
        self.expect_no_files(self.source)


if __name__ == "__main__":
    eirtest.main()
