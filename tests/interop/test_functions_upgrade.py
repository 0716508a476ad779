"""A rolling upgrade from release 0.1 with functions in use, and the downgrade."""
import eirtest
import mixed_stories
from eirtest import wait_until
from mixed import EIR, RELEASED, Writer, fill, info, program_of, wait_role

LIBRARY = ("#!lua name=counting\n"
           "redis.register_function('count', function(k) return redis.call('incr', k[1]) end)")
ADVICE = "run FUNCTION FLUSH on each primary and SAVE on each node"


def wait_acknowledged(primary):
    """Waits until the primary's replica has every write made so far, while writes go on."""
    with primary.client(timeout=120) as client:
        key = eirtest.key_in_slot(min(eirtest.owned_slots(client)), "mark")
        wait_until(lambda: client.call("INCR", key))
        assert client.call("WAIT", 1, 0) == 1


@eirtest.needs_release(1)
class Upgrade(mixed_stories.InPlace):
    seeds = {}

    def promote(self, replica, primary):
        replica.call("CLUSTER", "FAILOVER")
        wait_role(replica, "master")
        wait_role(primary, "slave")
        wait_acknowledged(replica)

    def upgrade_shard(self, nodes, old, new):
        """Upgrades one shard, and loads a function library when only its primary is upgraded. The
        replica then still runs release 0.1, which has no functions."""
        key = eirtest.key_in_slot(min(eirtest.owned_slots(old.client())))
        self.change(nodes, new, EIR)
        self.promote(new, old)
        self.assertNotIn(ADVICE, new.log())
        new.call("FUNCTION", "LOAD", LIBRARY)
        self.assertEqual(new.call("FCALL", "count", 1, key), 1)
        wait_until(lambda: ADVICE in new.log() and "release without functions" in new.log())

        syncs = info(new, "stats")["sync_full"]
        # Force a full sync by changing the replication id. Do it twice, because a primary also
        # accepts a partial sync for its previous id.
        new.client().pipeline([("DEBUG", "CHANGE-REPL-ID")] * 2)
        new.call("CLIENT", "KILL", "TYPE", "replica")
        wait_until(lambda: info(new, "stats")["sync_full"] != syncs)
        wait_acknowledged(new)
        self.assertEqual(old.client().pipeline([("READONLY",), ("GET", key)])[1], b"1")

        self.change(nodes, old, EIR)
        self.promote(old, new)
        self.assertEqual(old.call("FCALL", "count", 1, key), 2)

    def test_a_cluster_there_and_back(self):
        cluster = self.start_cluster(programs=[program_of(RELEASED)])
        nodes = cluster.nodes
        fill(nodes)
        with Writer(nodes) as self.writer:
            for primary, replica in mixed_stories.primaries_and_replicas(nodes):
                self.upgrade_shard(nodes, primary, replica)
            for primary in cluster.primaries():
                primary.call("FUNCTION", "FLUSH")
                wait_acknowledged(primary)
            self.change_all(nodes, RELEASED)
        self.assertIsNone(self.writer.failure)
        self.assertEqual(self.writer.lost(nodes), {})

    def test_without_a_cluster_an_upgraded_replica_gets_what_it_skipped(self):
        primary = self.start_server(repl_diskless_sync_delay=0)
        replica = self.start_server(program=program_of(RELEASED),
                                    replicaof=("127.0.0.1", primary.port))
        wait_until(lambda: info(replica)["master_link_status"] == "up")
        primary.call("FUNCTION", "LOAD", LIBRARY)
        primary.call("FCALL", "count", 1, "n")
        wait_until(lambda: replica.call("GET", "n") == b"1")
        eirtest.save(replica)
        replica.program = program_of(EIR)
        replica.restart()
        wait_until(lambda: replica.call("FUNCTION", "LIST"))

    def test_the_first_release_refuses_a_file_that_was_not_prepared(self):
        server = self.start_server()
        server.call("FUNCTION", "LOAD", LIBRARY)
        server.call("SAVE")
        server.stop()
        server.program = program_of(RELEASED)
        self.assertIn("this build has no functions", self.refuse_to_start(server))


if __name__ == "__main__":
    eirtest.main()
