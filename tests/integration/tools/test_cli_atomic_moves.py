"""eir-cli --cluster reshard and rebalance: atomic moves, and when they fall back to MIGRATE."""
import pathlib
import re

import eirtest
from cluster_cli import Tool, eir, run
from eirtest import key_in_slot, owned_slots, wait_until
from slot_moves import BY_KEYS, jobs, wait_state

KEY = key_in_slot(0)


def migrate_calls(node):
    with node.client() as client:
        return "cmdstat_migrate" in client.info("commandstats")


class AtomicMoves(eirtest.TestCase):
    def form(self, **options):
        self.cluster = self.start_cluster(shards=2, replicas=0, form="commands",
                                          enable_debug_command="yes", **options)
        self.source, self.target = self.cluster.nodes
        self.source.call("SET", KEY, "v")

    def words(self, count, source=None, target=None):
        return ["reshard", self.source.address, "--cluster-from", (source or self.source).id,
                "--cluster-to", (target or self.target).id, "--cluster-slots", count,
                "--cluster-yes"]

    def expect_moved(self, by_keys):
        self.assertEqual(self.target.call("GET", KEY), b"v")
        self.assertEqual(self.source.call("DBSIZE"), 0)
        self.assertEqual(migrate_calls(self.source), by_keys)

    def test_both_ways_print_the_same(self):
        self.form()
        for number in range(25):
            self.source.call("SET", key_in_slot(2) + str(number), number)
        atomic = eir(*self.words(4))
        self.expect_moved(by_keys=False)
        self.assertRegex(atomic, r"Moving slot 2 from \S+ to %s\.{25}\n" % self.target.address)
        eir(*self.words(4, self.target, self.source))
        self.assertEqual(eir(*self.words(4), *BY_KEYS), atomic)
        self.expect_moved(by_keys=True)
        self.assertEqual(len(jobs(self.source)), 2)

    def test_rebalance_moves_scattered_slots_in_several_jobs(self):
        self.form()
        scattered = [slot for slot in range(1, 200, 2) for _ in range(2)]
        self.source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", *scattered, "NODE",
                         self.target.id)
        wait_state(self.source, "success")
        out = eir("rebalance", self.source.address, "--cluster-weight", self.target.id + "=3")
        self.assertEqual(re.findall("#+", out), ["#" * 3996])
        self.assertEqual(len(owned_slots(self.source.client())), 4096)
        self.assertEqual([job["state"] for job in jobs(self.source)], ["success"] * 5)
        self.expect_moved(by_keys=False)

    def test_a_job_that_is_not_listed_is_judged_by_the_owner(self):
        self.form(cluster_slot_migration_log_max_len=0)
        eir(*self.words(2))
        self.expect_moved(by_keys=False)

    def test_a_user_without_a_permission_moves_keys(self):
        self.form()
        for slot, denied in enumerate(("migrateslots", "getslotmigrations", "countkeysinslot")):
            self.source.call("SET", key_in_slot(slot), "v")
            for node in self.cluster.nodes:
                node.call("ACL", "SETUSER", "default", "+@all", "-cluster|" + denied)
            if denied == "countkeysinslot":
                # The target must have keys, or eir-cli would not send it the forbidden
                # COUNTKEYSINSLOT, and this case would test nothing.
                self.assertGreater(self.target.call("DBSIZE"), 0)
            self.assertNotIn("NOPERM", eir(*self.words(1)))
            self.assertEqual(self.target.call("GET", key_in_slot(slot)), b"v")
        self.assertEqual(self.source.client().info("commandstats")["cmdstat_migrate"][:8],
                         "calls=3,")

    def test_a_target_that_refuses_the_import_gets_keys(self):
        self.form()
        self.target.call("ACL", "SETUSER", "default", "-cluster|syncslots")
        self.assertNotIn("ERR", eir(*self.words(2)))
        self.assertEqual([job["state"] for job in jobs(self.source)], ["failed"])
        self.expect_moved(by_keys=True)

    def fail_first_aof(self):
        pathlib.Path(self.target.folder, "appendonlydir", "temp-appendonly.aof.base", "x").mkdir(
            parents=True)
        self.target.call("CONFIG", "SET", "appendonly", "yes")
        wait_until(lambda: self.target.client().info()["aof_last_bgrewrite_status"] == "err")

    def test_a_target_that_cannot_write_its_aof_gets_no_keys(self):
        self.form()
        self.fail_first_aof()
        for way in [(), BY_KEYS]:
            done = run(eirtest.eir_cli(), *self.words(2), *way)
            self.assertEqual(done.status, 1)
            self.assertIn("MISCONF Errors writing to the AOF file", done.out)
            self.assertEqual(self.source.call("GET", KEY), b"v")
            eir("check", self.source.address)
        self.assertIn("The target cannot write its AOF", jobs(self.source)[0]["message"])
        self.target.call("CONFIG", "SET", "appendonly", "no")
        eir(*self.words(2), *BY_KEYS)
        self.expect_moved(by_keys=True)

    def test_a_slot_that_was_open_before_the_aof_failed_gets_no_keys_either(self):
        self.form()
        self.target.call("CLUSTER", "SETSLOT", 0, "IMPORTING", self.source.id)
        self.source.call("CLUSTER", "SETSLOT", 0, "MIGRATING", self.target.id)
        self.fail_first_aof()
        self.assertIn("MISCONF", run(eirtest.eir_cli(), "fix", self.source.address).out)
        self.assertEqual(self.source.call("GET", KEY), b"v")

    @eirtest.needs_peer
    def test_valkey_cli_moves_slots_atomically(self):
        self.form()
        run(eirtest.peer("valkey-cli"), *self.words(2), "--cluster-use-atomic-slot-migration")
        self.expect_moved(by_keys=False)

    def start_held(self):
        self.form()
        self.source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 1)
        tool = Tool(eirtest.eir_cli(), *self.words(2))
        wait_state(self.source, "waiting-to-pause")
        return tool

    def test_the_copies_of_a_running_job_are_no_orphaned_keys(self):
        tool = self.start_held()
        wait_until(lambda: self.target.call("CLUSTER", "COUNTKEYSINSLOT", eirtest.key_slot(KEY)))
        eir("check", self.source.address)
        eir("fix", self.source.address, "--cluster-search-multiple-owners")
        self.source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 0)
        self.assertEqual(tool.end().status, 0)
        self.expect_moved(by_keys=False)

    def test_a_cancelled_job_ends_the_tool(self):
        tool = self.start_held()
        self.source.call("CLUSTER", "CANCELSLOTMIGRATIONS")
        done = tool.end()
        self.assertEqual(done.status, 1)
        self.assertIn("was cancelled", done.out)
        self.assertEqual(self.source.call("GET", KEY), b"v")
        eir("check", self.source.address)

    def test_the_death_of_the_target_leaves_no_open_slot(self):
        tool = self.start_held()
        self.target.kill()
        done = tool.end()
        self.assertEqual(done.status, 1)
        self.assertIn("0 slots had already been moved", done.out)
        self.target.start()
        self.assertEqual(wait_until(lambda: self.source.call("GET", KEY)), b"v")
        wait_until(lambda: run(eirtest.eir_cli(), "check", self.source.address).status == 0)


if __name__ == "__main__":
    eirtest.main()
