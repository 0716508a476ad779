"""A node hears its peers on the bus while it is still loading its data."""
import eirtest
from eirtest import wait_until


class SlowStart(eirtest.TestCase):
    def test_a_replica_that_loads_slowly_continues_its_stream(self):
        cluster = self.start_cluster(save=["3600 1"])
        eirtest.fill_slots(cluster, "kept-{}", eirtest.keys_of_slots(range(0, 16384, 50)))
        primary = cluster.primary_of(0)
        replica, = cluster.replicas_of(primary)
        eirtest.wait_replicated(primary)

        def syncs():
            stats = primary.client().info("stats")
            return int(stats["sync_full"]), int(stats["sync_partial_ok"])

        full, partial = syncs()
        self.assertEqual(replica.stop(), 0)
        replica.options["key-load-delay"] = 20000
        replica.start(wait=False)
        wait_until(lambda: syncs() != (full, partial), 30)
        self.assertEqual(syncs(), (full, partial + 1))


if __name__ == "__main__":
    eirtest.main()
