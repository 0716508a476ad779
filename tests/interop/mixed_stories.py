"""Scenarios of mixed clusters, shared by the tests with Valkey and with the last release."""
import contextlib

import eirtest
from mixed import (VALKEY, TestCase, Writer, content, fill, info, kind_of, program_of,
                   wait_agreed, wait_caught_up, wait_role)

EIR_OPTIONS = ("cluster-seeds", "cluster-shards", "cluster-replicas-per-shard", "cluster-consensus")


def primaries_and_replicas(nodes):
    """Returns (primary, replica) pairs, by the roles that the servers themselves report now."""
    pairs = []
    for primary in nodes:
        if info(primary)["role"] != "master":
            continue
        for node in nodes:
            role = node.call("ROLE")
            if role[0] == b"slave" and role[2] == primary.port:
                pairs.append((primary, node))
    return pairs


class Deaths(TestCase):
    """A primary dies, its replica takes over, and the dead one returns."""

    def kill_and_return(self, kinds, successor, seconds=30.0, **options):
        nodes, primary, replica = self.start_shard(kinds, successor, **options)
        before, dead = content(primary), primary.id
        self.assertTrue(before)
        primary.kill()
        wait_role(replica, "master", seconds)
        living = nodes[1:]
        eirtest.wait_settled(living)
        self.assertEqual(content(replica), before)
        wait_agreed(living, len(nodes), dead=[dead])
        with eirtest.ClusterClient([node.port for node in living]) as client:
            for number in range(100):
                client.call("SET", "key:%d" % number, "after")

        primary.start()
        wait_role(primary, "slave")
        wait_agreed(nodes, len(nodes))
        wait_caught_up(replica, primary)
        self.assertEqual(content(primary), content(replica))
        return nodes, primary, replica


class InPlace(TestCase):
    """Each node stops, and restarts on the same port and directory as another server program:
    Valkey, this Eir or the last release."""

    def setUp(self):
        super().setUp()
        self.seeds = {}  # the options that Valkey does not know

    def restart_as(self, node, kind):
        eirtest.save(node)
        node.stop()
        node.program = program_of(kind)
        for name in EIR_OPTIONS:
            if kind == VALKEY and name in node.options:
                self.seeds[name] = node.options.pop(name)
        if kind != VALKEY:
            node.options.update(self.seeds)
        node.start()

    def change(self, nodes, node, kind):
        self.restart_as(node, kind)
        wait_agreed(nodes, len(nodes))

    def change_all(self, nodes, kind):
        """Restarts all nodes as servers of `kind`, shard by shard: first the replicas, and then,
        after a planned failover, the former primary."""
        pairs = primaries_and_replicas(nodes)
        for primary, replica in dict(pairs).items():
            for node in (node for other, node in pairs if other is primary):
                self.change(nodes, node, kind)
            replica.call("CLUSTER", "FAILOVER")
            wait_role(replica, "master")
            wait_role(primary, "slave")
            wait_agreed(nodes, len(nodes))
            # Valkey notices only at its next tick that the child of the replica's full sync has
            # ended. Until then it refuses SAVE, and warns when it is stopped.
            with primary.client() as client:
                eirtest.wait_until(
                    lambda: client.info("persistence")["rdb_bgsave_in_progress"] == "0")
            self.change(nodes, primary, kind)
            self.writer.wait_progress(20)
        self.assertEqual({kind_of(node) for node in nodes}, {kind})

    def there_and_back(self, nodes, kinds):
        with self.under_load(nodes):
            for kind in kinds:
                self.change_all(nodes, kind)

    @contextlib.contextmanager
    def under_load(self, nodes):
        """Keeps a client writing during the `with` block. Then checks that neither its writes nor
        older keys were lost."""
        fill(nodes)
        with Writer(nodes) as self.writer:
            self.writer.wait_progress()
            yield
            self.writer.wait_progress()
        self.assertIsNone(self.writer.failure)
        self.assertEqual(self.writer.lost(nodes), {})
        with eirtest.ClusterClient([nodes[0].port]) as client:
            for number in range(0, 400, 5):
                self.assertEqual(client.call("GET", "key:%d" % number), b"text-%d" % number)
