"""A standby keeps its copy and stops when the active shard goes back to older files or to nothing,
and follows when that has lost only its last moments."""
import glob
import os
import pathlib
import re
import shutil

import cluster_cli
import eirtest
import sites
import voters
from eirtest import wait_until
from sites import counter, roles_of, status_of

KEY = "{b}kept"  # in slot 3300, which the first shard has
SLOT = 3300
SNAPSHOTS = ["3600 1000000"]


def state_of(site):
    return status_of(site.primary_of(SLOT))["state"]


def cut_power(site):
    """Kills all nodes, and makes their directories look as they do after a reboot."""
    voters.kill_all(site)
    for node in site.nodes:
        conf = pathlib.Path(node.folder, "nodes.conf")
        text, count = re.subn(r"eir-boot \d+", "eir-boot 7", conf.read_text())
        assert count == 1, text
        conf.write_text(text)


def increment_of(node):
    return max(glob.glob(node.folder + "/appendonlydir/*.incr.aof"), key=os.path.getmtime)


class Case(sites.TestCase):
    def write(self, active, standby, value):
        active.primary_of(SLOT).call("SET", KEY, value)
        self.wait_equal(active, standby)

    def expect_stop(self, active, standby, value=b"new"):
        # The active site learns of a stop from a later attempt to link, which has thus failed too.
        wait_until(lambda: state_of(standby) == state_of(active) == "stopped", 30,
                   lambda: self.report(standby))
        primary = standby.primary_of(SLOT)
        self.assertEqual(primary.call("GET", KEY), value)
        for replica in standby.replicas_of(primary):
            wait_until(lambda node=replica: node.call("DBSIZE") == primary.call("DBSIZE"))
        self.assertEqual(sites.saved_files(standby), [])

    def start_stopped(self, **options):
        """The active site has no files, and restarts."""
        a, b = self.start_sites(self.new_site("a", shards=options.get("shards", 1)),
                                self.new_site("b", **options))
        self.standby("follow", b, a)
        self.wait_streaming(b)
        self.write(a, b, "new")
        voters.kill_all(a)
        self.start_sites(a)
        self.expect_stop(a, b)
        return a, b

    def lose_end_of_aof(self, end):
        """The active site ends, and its AOF lacks the last write."""
        a, b = self.start_pair(shards=2, replicas=0, appendonly="yes")
        self.write(a, b, "old")
        primary = a.primary_of(SLOT)
        size = os.path.getsize(increment_of(primary))
        conf = pathlib.Path(primary.folder, "nodes.conf")
        wait_until(lambda: re.search(r"eir-lineage \w+:\d+:1", conf.read_text()))
        self.write(a, b, "new")
        end(a)
        os.truncate(increment_of(primary), size)
        self.start_sites(a)
        return a, b


class Stops(Case):
    def test_a_start_from_a_snapshot_stops_the_shard_until_it_is_told_to_follow(self):
        a, b = self.start_pair(shards=2, replicas=0, save=SNAPSHOTS)
        a.primary_of(16383).call("SET", eirtest.key_in_slot(16383), "saved")
        self.write(a, b, "old")
        for node in a.nodes:
            eirtest.save(node)
        self.write(a, b, "new")
        voters.kill_all(a)
        self.start_sites(a)
        self.expect_stop(a, b)
        wait_until(lambda: status_of(b.primary_of(16383))["state"] == "streaming")
        self.assertEqual(counter(a.primary_of(SLOT), "sync_full"), 0)
        self.assertIn("has started from older files", b.primary_of(SLOT).log())
        for site in a, b:
            self.assertRegex(self.standby("status", site, status=1),
                             r"(?s): stopped, .*standby promote %s\n.*standby follow %s %s "
                             % (b.link.address, b.link.address, a.link.address))
            for node in site.nodes:
                wait_until(lambda node=node: b"standby-stopped" in [
                    problem[1] for problem in node.call("CLUSTER", "HEALTH")[5]])
        self.standby("switch", b, "--cluster-yes", status=1)
        self.assertIn("stays stopped", self.standby("follow", b, a, status=1))
        self.expect_stop(a, b)

        self.standby("follow", b, a, "--cluster-yes")
        self.wait_equal(a, b)
        self.wait_streaming(a)
        self.assertEqual(self.saved_values(b, KEY), [b"new"])

        # The order holds for that loss only.
        self.write(a, b, "newer")
        voters.kill_all(a)
        self.start_sites(a)
        wait_until(lambda: state_of(b) == "stopped")
        self.assertEqual(b.primary_of(SLOT).call("GET", KEY), b"newer")

    def test_a_promotion_brings_the_kept_writes_back_to_the_active_site(self):
        a, b = self.start_stopped()
        a.primary_of(SLOT).call("SET", KEY, "since")
        refusal = self.standby("promote", b, status=1)
        self.assertIn("still reaches the active cluster", refusal)
        self.assertNotIn("standby switch", refusal)
        self.standby("promote", b, "--cluster-yes")
        wait_until(lambda: roles_of(a) == {"standby"})
        self.wait_equal(b, a)
        self.assertEqual(a.primary_of(SLOT).call("GET", KEY), b"new")
        self.assertEqual(self.saved_values(a, KEY), [b"since"])

    def test_an_aof_that_a_power_cut_has_shortened_stops_the_shard(self):
        self.expect_stop(*self.lose_end_of_aof(cut_power))

    @eirtest.long
    def test_a_failover_to_a_replica_that_is_seconds_behind_stops_the_shard(self):
        a, b = self.start_pair(replicas=2)
        primary, *replicas = a.nodes
        for node in replicas:
            node.call("CONFIG", "SET", "primaryuser", "nobody", "primaryauth", "wrong")
            node.call("CLIENT", "KILL", "TYPE", "master")
        primary.call("SET", KEY, "new")
        with replicas[0].client() as client:
            wait_until(lambda: int(client.info()["master_link_down_since_seconds"]) >= 15, 30)
        primary.kill()
        self.expect_stop(a, b)
        self.assertIn("more than its last moments", b.primary_of(SLOT).log())

    def test_a_failover_before_the_standby_is_back_does_not_hide_a_loss(self):
        a, b = self.start_pair(replicas=2, save=SNAPSHOTS)
        self.write(a, b, "old")
        for node in a.nodes:
            eirtest.save(node)
        a.primary_of(SLOT).call("SET", "{b}large", bytes(10000))
        self.write(a, b, "new")
        a.link.is_stalled = True
        cut_power(a)
        self.start_sites(a)
        voters.promote(a, a.replicas_of(a.primary_of(SLOT))[0])
        a.link.is_stalled = False
        self.expect_stop(a, b)
        self.assertIn("more than its last moments", b.primary_of(SLOT).log())

    def test_a_stop_ends_when_the_active_shard_gets_its_newest_files_back(self):
        a, b = self.start_pair(shards=2, replicas=0, save=SNAPSHOTS)
        self.write(a, b, "new")
        primary = a.primary_of(SLOT)
        dump, newest = primary.folder + "/dump.rdb", self.folder + "/newest.rdb"
        primary.stop()
        os.rename(dump, newest)
        primary.start()
        self.expect_stop(a, b)
        primary.kill()
        shutil.copy(newest, dump)
        primary.start()
        self.wait_streaming(b)
        self.write(a, b, "newer")


class Lasts(Case):
    def test_a_stop_outlasts_failovers_at_both_sites(self):
        a, b = self.start_stopped(replicas=2)
        for site in a, b:
            site.wait_ok()
            primary = site.primary_of(SLOT)
            site.replicas_of(primary)[0].call("CLUSTER", "FAILOVER")
            wait_until(lambda site=site, old=primary: site.primary_of(SLOT) is not old)
            self.expect_stop(a, b)
        b.wait_ok()
        b.primary_of(SLOT).kill()
        self.expect_stop(a, b)

    def check_restart(self, end, **options):
        a, b = self.start_stopped(**options)
        a.link.is_stalled = True  # so the standby has only its files to go by
        end(b)
        self.start_sites(b)
        wait_until(lambda: state_of(b) == "stopped")
        a.link.is_stalled = False
        self.expect_stop(a, b)

    def test_a_stop_outlasts_a_crash_of_a_standby_with_an_aof_of_commands(self):
        self.check_restart(voters.kill_all, appendonly="yes", aof_use_rdb_preamble="no")

    def test_a_stop_outlasts_a_crash_of_a_standby_with_snapshots(self):
        def crash_when_saved(site):
            for node in site.nodes:
                with node.client() as client:
                    wait_until(lambda: client.info()["rdb_changes_since_last_save"] == "0")
            voters.kill_all(site)
        self.check_restart(crash_when_saved, save=SNAPSHOTS)

    def test_a_stop_outlasts_a_shutdown_of_a_standby_with_snapshots(self):
        self.check_restart(lambda site: [node.stop() for node in reversed(site.nodes)],
                           save=SNAPSHOTS)

    @eirtest.long
    def test_a_stop_moves_with_the_slots_when_the_active_cluster_scales(self):
        a, b = self.start_stopped(shards=2)
        cluster_cli.eir("scale", a.nodes[0].address, 1)
        wait_until(lambda: len(b.primaries()) == 1, 40, lambda: self.report(b))
        self.expect_stop(a, b)


class Follows(Case):
    def test_a_write_that_a_crashed_process_had_not_logged_stops_nothing(self):
        a, b = self.lose_end_of_aof(voters.kill_all)
        self.wait_equal(a, b)
        self.assertEqual(self.saved_values(b, KEY), [b"new"])

    def test_either_site_may_accept_losses(self):
        a, b = self.start_pair(shards=2, replicas=0)
        for site in a, b:
            site.nodes[0].call("CONFIG", "SET", "cluster-accept-loss", "yes")
            self.write(a, b, "new")
            a.primary_of(SLOT).kill()
            a.nodes[0].start()
            wait_until(lambda: b.primary_of(SLOT).call("GET", KEY) is None)
            site.nodes[0].call("CONFIG", "SET", "cluster-accept-loss", "auto")
        self.assertEqual(self.saved_values(b, KEY), [b"new", b"new"])


@eirtest.needs_release
class LastRelease(Case):
    def test_a_recorded_loss_at_the_older_site_stops_the_standby(self):
        a, b = self.start_sites(self.new_site("a", programs=[eirtest.released_server()]),
                                self.new_site("b"))
        self.standby("follow", b, a)
        self.write(a, b, "new")
        conf = pathlib.Path(a.nodes[0].folder, "nodes.conf")
        wait_until(lambda: re.search(r"eir-lineage \w+:\d+:1", conf.read_text()))
        voters.kill_all(a)
        self.start_sites(a)
        wait_until(lambda: state_of(b) == "stopped", 30)
        self.assertEqual(b.primary_of(SLOT).call("GET", KEY), b"new")
        self.standby("follow", b, a, "--cluster-yes")
        self.wait_equal(a, b, 30)
        self.switch_to(b)
        self.write(b, a, "newer")
        self.switch_to(a)

    def test_an_older_node_reports_a_stop_and_reads_the_aof(self):
        a, b = self.start_stopped(appendonly="yes", replicas=2)
        node = b.nodes[2]
        node.stop()
        node.program = eirtest.released_server()
        node.start()
        self.assertEqual(node.call("DBSIZE"), 1)
        wait_until(lambda: "standby-stopped" in str(node.call("CLUSTER", "HEALTH")))
        self.expect_stop(a, b)


if __name__ == "__main__":
    eirtest.main()
