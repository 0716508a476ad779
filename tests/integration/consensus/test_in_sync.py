"""In-sync sets when all their nodes have restarted, and the setting that all nodes share."""
import eirtest
import voters
from eirtest import wait_until
from resp_client import ReplyError


def increment(cluster):
    """The counter after a synchronous INCR, at whichever node takes it."""
    def attempt():
        for node in cluster.nodes:
            with node.client() as client:
                client.call("CLIENT", "SYNC", "ON")
                reply = client.ask("INCR", "counter")
                if not isinstance(reply, ReplyError):
                    return reply
                assert reply.code != "UNCONFIRMED", reply
        return None
    return wait_until(attempt, 60, "a synchronous write")


def stop_all(cluster):
    for node in cluster.nodes:
        node.stop()


class AllRestart(voters.VotersCase):
    def start(self, **options):
        cluster = self.new_cluster(1, 3, cluster_sync_copies=2, **options).start()
        self.assertEqual(increment(cluster), 1)
        return cluster

    def expect_healing(self, end, **options):
        cluster = self.start(**options)
        for count in 2, 3:
            end(cluster)
            cluster.start()
            self.assertEqual(increment(cluster), count)
        self.assertEqual(sum(int(voters.info(node)["eir_recoveries"]) for node in cluster.nodes), 1)

    def test_a_crash_heals_by_itself_with_appendfsync_always(self):
        self.expect_healing(voters.kill_all, appendonly="yes", appendfsync="always")

    def test_a_stop_heals_by_itself_with_an_append_only_file(self):
        self.expect_healing(stop_all, appendonly="yes", appendfsync="everysec")

    def test_a_stop_heals_by_itself_with_a_snapshot(self):
        self.expect_healing(stop_all, save="3600 1")

    def expect_consent_after_a_crash(self, cluster):
        primary = cluster.primary_of(0)
        voters.kill_all(cluster)
        for node in cluster.nodes:
            node.start()
        with primary.client() as client:
            wait_until(lambda: "all synchronous writes" in str(client.ask("GET", "counter")), 30)
        primary.call("CLUSTER", "SERVE-EMPTY")

    def test_a_crash_that_may_have_taken_writes_waits_for_consent(self):
        cluster = self.start(appendonly="yes", appendfsync="everysec")
        self.expect_consent_after_a_crash(cluster)
        self.assertEqual(increment(cluster), 2)

    def test_a_node_stops_vouching_for_its_files_when_it_stops_syncing_every_write(self):
        cluster = self.start(appendonly="yes", appendfsync="always")
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "appendfsync", "everysec")
        self.assertEqual(increment(cluster), 2)
        self.expect_consent_after_a_crash(cluster)


class Setting(voters.VotersCase):
    def test_it_is_shared_outlasts_the_files_and_excludes_open_slots(self):
        cluster = self.form(2, 2)
        source, target = cluster.primary_of(0), cluster.primary_of(16383)
        replica, = cluster.replicas_of(source)
        importing = "CLUSTER", "SETSLOT", 0, "IMPORTING", voters.id_of(source)
        setting = "CONFIG", "SET", "cluster-sync-copies", 2, "cluster-sync-default", "yes"
        target.call(*importing)
        self.assertIn("migrating or importing", str(replica.client().ask(*setting)))
        target.call("CLUSTER", "SETSLOT", 0, "STABLE")
        replica.call(*setting)
        self.assertIn("one by one", str(target.client().ask(*importing)))
        replica.stop()
        replica.start()
        for node in cluster.nodes:
            self.assertEqual(node.call("CONFIG", "GET", "cluster-sync-copies")[1], b"2")
            self.assertEqual(node.call("CONFIG", "GET", "cluster-sync-default")[1], b"yes")


if __name__ == "__main__":
    eirtest.main()
