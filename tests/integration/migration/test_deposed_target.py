"""Tests a slot move whose target dies after saving its claim to the slot, before any other node has
heard that claim. When the target returns, its replica has taken over its other slots, and the
claimed slot still belongs to the source."""
import pathlib

import eirtest
from eirtest import key_in_slot, wait_replicated, wait_until

# The slot that a migration's target has claimed in its nodes.conf, without any other node hearing
# of it. It is the first slot of the migration's source.
UNHEARD = 0
KEY = key_in_slot(6000)


def add_unheard_slot(node):
    conf = pathlib.Path(node.folder, "nodes.conf")
    lines = [line + " %d" % UNHEARD if "myself" in line else line.replace(" 0-5460", " 1-5460")
             for line in conf.read_text().splitlines()]
    conf.write_text("\n".join(lines) + "\n")


class DeposedTarget(eirtest.TestCase):
    def test_keys_that_it_dropped_before_it_followed_come_back_with_the_sync(self):
        """The target of a slot move restarts after its replica has replaced it, and must end up
        with the shard's keys. The test repeats this, because the node may hear from its successor
        and from the move's source in either order, and in one turn or in two."""
        cluster = self.start_cluster(form="commands", appendonly="yes", repl_diskless_sync_delay=0)
        source = cluster.nodes[0]
        for count in range(1, 13):
            target = cluster.primary_of(6000)
            successor, = cluster.replicas_of(target)
            wait_until(lambda: target.call("SET", KEY, count))
            wait_replicated(target)
            target.kill()
            wait_until(lambda: successor.call("GET", KEY))
            wait_until(lambda: source.call("CLUSTER", "BUMPEPOCH"))
            add_unheard_slot(target)
            target.start()
            wait_until(lambda: cluster.replicas_of(successor) == [target])
            cluster.wait_ok()
            wait_replicated(successor)
            with target.client() as client:
                client.call("READONLY")
                self.assertEqual(client.call("GET", KEY), b"%d" % count)


if __name__ == "__main__":
    eirtest.main()
