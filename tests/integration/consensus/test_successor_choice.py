"""Of equally current replicas, one that can hold and search the shard takes over."""
import eirtest
import outages
import voters
from eirtest import wait_until
from test_recovery import health, shard_of


def wait_kinds(nodes, kinds):
    wait_until(lambda: all(health(node)["kinds"] == kinds for node in nodes), 20,
               "the problems are %s" % kinds)


class SmallReplica(voters.VotersCase):
    def shrink(self, index):
        """Gives one replica the better priority, and a limit below the memory that it uses."""
        primary, *replicas = shard_of(self.form(1, 3, maxmemory_policy="allkeys-lru"))
        replicas.sort(key=lambda node: node.id)
        small, large = replicas[index], replicas[1 - index]
        large.call("CONFIG", "SET", "cluster-replica-priority", 100)
        small.call("CONFIG", "SET", "maxmemory", 1000)
        wait_kinds([primary, small, large], {"lacks-memory"})
        eirtest.wait_replicated(primary, 2)
        return primary, small, large

    def test_it_is_a_risk_unless_the_primary_has_the_same_limit(self):
        primary, small, large = self.shrink(0)
        self.assertEqual(health(large)["state"], b"at-risk")
        primary.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", 1000)
        wait_until(lambda: all("lacks-memory" not in health(node)["kinds"]
                               for node in (primary, small, large)), 20)

    def test_the_other_replica_is_elected(self):
        primary, small, large = self.shrink(0)
        primary.kill()
        voters.wait_follows(small, large)
        self.assertEqual(large.call("GET", voters.KEYS[0]), b"before")

    def test_a_primary_that_is_back_at_once_asks_the_other_replica(self):
        for index in 0, 1:
            primary, small, large = self.shrink(index)
            with outages.stopped(small), outages.stopped(large):
                primary.kill()
                primary.start()
            voters.wait_follows(small, large)

    def test_a_primary_that_stops_hands_over_to_the_other_replica(self):
        for index in 0, 1:
            primary, small, large = self.shrink(index)
            primary.stop()
            voters.wait_follows(small, large)


class Indexes(voters.VotersCase):
    def test_a_primary_that_stops_prefers_a_replica_that_has_built_its_index(self):
        def backfills(node):
            return node.client().info("search")["eir_search_backfills"]
        for index in 0, 1:
            primary, *replicas = shard_of(self.form(1, 3))
            replicas.sort(key=lambda node: node.id)
            building, ready = replicas[index], replicas[1 - index]
            primary.call("SET", "ballast", "x" * (4 << 20))
            # A small backfill would end at once.
            for number in range(3000):
                primary.call("HSET", "doc:%d" % number, "text", "word")
            eirtest.wait_replicated(primary, 2)
            # A backfill pauses a megabyte above maxmemory.
            building.call("CONFIG", "SET", "maxmemory", 1000, "replica-ignore-maxmemory", "no")
            wait_until(lambda: "lacks-memory" in health(primary)["kinds"], 20)
            primary.call("FT.CREATE", "index", "PREFIX", 1, "doc:", "SCHEMA", "text", "TEXT")
            eirtest.wait_replicated(primary, 2)
            wait_until(lambda: [backfills(node) for node in (primary, ready, building)]
                       == ["0", "0", "1"])
            # With its primary's limit, the replica differs from the other only by its index.
            primary.call("CONFIG", "SET", "maxmemory", 1000)
            wait_until(lambda: "lacks-memory" not in health(primary)["kinds"], 20)
            primary.stop()
            voters.wait_follows(building, ready)


if __name__ == "__main__":
    eirtest.main()
