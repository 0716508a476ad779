"""Tests that WAIT counts no replica that the cluster has forgotten, and confirms no write that a
full sync has discarded."""
import eirtest
from eirtest import wait_until


def replication(server):
    with server.client() as client:
        return client.info("replication")


class Wait(eirtest.TestCase):
    def test_a_write_that_a_full_sync_has_discarded_is_never_confirmed(self):
        old = self.start_server(repl_diskless_sync_delay=0)
        other = self.start_server(repl_diskless_sync_delay=0, replicaof=("127.0.0.1", old.port))
        eirtest.wait_replicated(old)
        other.call("REPLICAOF", "NO", "ONE")
        client = old.client()
        self.addCleanup(client.close)
        self.assertEqual(client.call("SET", "discarded", "v"), "OK")
        old.call("REPLICAOF", "127.0.0.1", other.port)
        wait_until(lambda: replication(old)["master_link_status"] == "up")

        old.call("REPLICAOF", "NO", "ONE")
        other.call("REPLICAOF", "127.0.0.1", old.port)
        # Advance the replication offset beyond that of the writes that the full sync has discarded.
        # A WAIT that only compared offsets would now wrongly confirm them.
        old.call("SET", "filler", "x" * 1000)
        eirtest.wait_replicated(old)
        self.assertIsNone(old.call("GET", "discarded"))
        self.assertEqual(client.call("WAIT", 1, 0), 0)
        self.assertEqual(client.call("SET", "new", "v"), "OK")
        self.assertEqual(client.call("WAIT", 1, 0), 1)

    def test_a_forgotten_replica_is_not_served_until_it_is_met_again(self):
        cluster = self.start_cluster()
        primary = cluster.primary_of(0)
        replica, = cluster.replicas_of(primary)
        eirtest.wait_replicated(primary)
        self.assertEqual(primary.call("CLUSTER", "FORGET", replica.id), "OK")
        wait_until(lambda: "was removed from the cluster" in replica.log(), 20)
        self.assertEqual(int(replication(primary)["connected_slaves"]), 0)

        primary.call("CLUSTER", "MEET", "127.0.0.1", replica.port)
        eirtest.wait_replicated(primary)


if __name__ == "__main__":
    eirtest.main()
