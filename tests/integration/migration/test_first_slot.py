"""A primary that owns no slot yet, but is importing one, needs a lease to serve and fails over to
its replica, just like a primary with slots."""
import eirtest
import outages
from eirtest import wait_until

SLOT = 0
KEY = eirtest.key_in_slot(SLOT)


def is_primary(node):
    return node.call("ROLE")[0] == b"master"


def ask(node, *words):
    with node.client() as client:
        client.call("ASKING")
        return client.ask(*words)


class FirstSlot(eirtest.TestCase):
    def import_a_key(self):
        cluster = self.start_cluster(form="commands", node_timeout_ms=600000)
        source = cluster.primary_of(SLOT)
        source.call("SET", KEY, "old")
        target, replica = pair = [
            self.start_server(cluster_enabled="yes", cluster_node_timeout=600000,
                              repl_diskless_sync_delay=0) for _ in range(2)]
        for node in pair:
            for other in cluster.nodes + pair:
                node.call("CLUSTER", "MEET", "127.0.0.1", other.port)
        target_id = target.call("CLUSTER", "MYID")
        wait_until(lambda: replica.call("CLUSTER", "REPLICATE", target_id))
        eirtest.wait_settled(cluster.nodes + pair)
        target.call("CLUSTER", "SETSLOT", SLOT, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", SLOT, "MIGRATING", target_id)
        source.call("MIGRATE", "127.0.0.1", target.port, KEY, 0, 20000)
        return source, target, replica

    def test_a_frozen_target_is_replaced_and_reads_nothing_stale(self):
        source, target, replica = self.import_a_key()
        wait_until(lambda: outages.lease_of(target)["by_heartbeat"] == 3)
        self.assertEqual(outages.lease_of(target)["needed"], 2)
        with target.client() as client:
            with outages.stopped(target):
                wait_until(lambda: is_primary(replica))
                self.assertEqual(ask(replica, "SET", KEY, "new"), "OK")
                client.send("ASKING")
                client.send("GET", KEY)
            client.read()
            self.assertIsInstance(client.read(), eirtest.ReplyError)
        wait_until(lambda: not is_primary(target))
        wait_until(lambda: str(replica.port) in str(source.client().ask("GET", KEY)))

    def test_a_target_that_returns_after_the_import_was_given_up_follows_its_successor(self):
        source, target, replica = self.import_a_key()
        target.kill()
        wait_until(lambda: is_primary(replica))
        replica.call("CLUSTER", "SETSLOT", SLOT, "STABLE")
        target.start()
        wait_until(lambda: not is_primary(target))


if __name__ == "__main__":
    eirtest.main()
