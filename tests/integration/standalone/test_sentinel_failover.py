"""What the Sentinel port says while nodes fail, return, are replaced, or are cut off."""
import os
import subprocess
import threading
import unittest

import eirtest
import outages
import sentinels
import voters
from eirtest import Client, ReplyError, wait_until
from sentinels import NAME, Subscriber, ask, connect, flags, named_port, port_of, wait_named

needs_cables = unittest.skipUnless(outages.enter_own_network(), "no namespaces or nftables here")


def count_until_refused(client, counts):
    try:
        while True:
            counts.append(client.call("INCR", "count"))
    except (OSError, ReplyError):
        pass


def fail_over_twice(node):
    """Sends SENTINEL FAILOVER twice. Returns both replies, or None while the node has not heard
    that a replica could take over."""
    with connect(node) as client:
        replies = client.pipeline([("SENTINEL", "FAILOVER", NAME)] * 2)
    return replies if replies[0] == "OK" else None


class Failover(sentinels.TestCase):
    def expect_switch(self, subscriber, old, new):
        self.assertEqual(subscriber.wait("+switch-master"),
                         "%s 127.0.0.1 %d 127.0.0.1 %d" % (NAME, old.port, new.port))
        self.assertEqual(subscriber.wait("+slave", "slave 127.0.0.1:%d" % old.port),
                         "slave 127.0.0.1:%d 127.0.0.1 %d @ %s 127.0.0.1 %d"
                         % (old.port, old.port, NAME, new.port))

    def test_a_primary_that_has_restarted_is_not_named_while_it_loads(self):
        shard = self.start_sentinels(replica_priority=0, cluster_node_timeout=60000)
        primary = shard.primary()
        replicas = shard.replicas_of(primary)
        primary.call("DEBUG", "POPULATE", 3000)
        primary.call("SAVE")
        primary.kill()
        primary.options["key-load-delay"] = 50000
        primary.start(wait=False)

        def shows_healthy(node):
            return any(b":%d@" % primary.port in line and b" master,nofailover " in line
                       and b" connected" in line
                       for line in node.call("CLUSTER", "NODES").splitlines())

        for node in replicas:
            wait_until(lambda: named_port(node) is None, 30, "the crash is noticed")
            wait_until(lambda: shows_healthy(node), 30, "the primary is back on the bus")
        self.assertEqual([named_port(node) for node in replicas], [None, None])
        self.assertEqual(int(primary.client().info()["loading"]), 1)
        primary.call("CONFIG", "SET", "key-load-delay", 0)
        wait_named(shard.nodes, primary)

    def test_failover_at_any_node_loses_nothing_and_gives_all_four_signals(self):
        shard = self.start_sentinels(sentinel_password="s")
        for role in "primary", "successor", "other replica":
            old = shard.primary()
            new, other = shard.replicas_of(old)
            for node in old, new, other:
                node.call("CONFIG", "SET", "replica-priority", 0 if node is other else 100)
            for node in shard.nodes:
                wait_until(lambda: {int(record["port"]): record["slave-priority"] for record in map(
                    sentinels.record_of, ask(node, "REPLICAS", NAME))}
                    == {new.port: "100", other.port: "0"}, what="the priorities are known")
            subscribers = [Subscriber(connect(node)) for node in shard.nodes]
            idle, counts = old.application(), []
            writer = threading.Thread(target=count_until_refused, args=(old.application(), counts))
            writer.start()
            wait_until(lambda: len(counts) > 20)
            asked = {"primary": old, "successor": new, "other replica": other}[role]
            self.assertEqual(wait_until(lambda: fail_over_twice(asked))[1],
                             ReplyError("INPROG Failover already in progress"))
            for subscriber in subscribers:
                self.expect_switch(subscriber, old, new)
            self.assertEqual(idle.read_until_closed(), b"")
            writer.join()
            sentinels.wait_all_shown(shard)
            self.assertEqual(old.application().ask("SET", "k", "v").code, "READONLY")
            self.assertGreaterEqual(int(new.call("GET", "count")), counts[-1])
            self.assertIn("SENTINEL FAILOVER from 127.0.0.1:", asked.log())

    def test_a_witness_is_a_sentinel_and_a_replaced_node_has_one_record(self):
        shard = self.new_sentinels(cluster_replicas_per_shard=1, cluster_shards=1,
                                   each=lambda index: {"cluster_voter_only": "yes"} if index == 2
                                   else {"cluster_member_name": "pod-%d" % index}).start()
        sentinels.wait_all_shown(shard)
        witness, old = shard.nodes[2], shard.primary()
        new, = shard.replicas_of(old)
        wait_until(lambda: ask(witness, "CKQUORUM", NAME) == "OK 3 usable Sentinels. Quorum and "
                   "failover authorization can be reached")
        old.call("SET", "k", "v")
        eirtest.wait_replicated(old)
        subscriber = Subscriber(connect(witness))
        old.kill()
        self.expect_switch(subscriber, old, new)
        self.assertEqual(flags(witness, "REPLICAS"), [(old.port, "s_down,slave,disconnected")])
        self.assertEqual(ask(witness, "CKQUORUM", NAME).code, "NOQUORUM")
        for name in os.listdir(old.folder):
            os.remove(os.path.join(old.folder, name))
        old.start()
        sentinels.wait_all_shown(shard)
        subscriber.wait("+sentinel", "sentinel " + old.id)

    def test_a_spare_is_no_replica_and_a_restarted_node_names_nobody_until_it_is_sure(self):
        shard = self.start_sentinels()
        old = shard.primary()
        spare = self.new_member(sentinel_port=eirtest.free_port(), **shard.options).start()
        wait_named([spare], old)
        wait_until(lambda: (port_of(spare), "sentinel") in flags(old, "SENTINELS"))
        self.assertEqual([port for port, _ in flags(old, "REPLICAS")],
                         sorted(node.port for node in shard.replicas_of(old)))
        eirtest.wait_replicated(old, 2)
        wait_until(lambda: voters.is_on(spare), what="the spare is a member")
        spare.kill()
        old.kill()
        new = shard.primary()
        with outages.stopped(new), outages.stopped(*set(shard.running()) - {new}):
            for node in old, spare:
                node.start()
                self.assertRaises(ConnectionRefusedError, connect, node)
        self.assertNotEqual(wait_until(lambda: named_port(old), 30), old.port)

    @needs_cables
    def test_a_node_that_is_cut_off_or_wakes_up_names_no_primary(self):
        shard = self.new_sentinels()
        outages.wire(shard)
        sentinels.wait_all_shown(shard.start())
        old = shard.primary()
        replica = shard.replicas_of(old)[0]
        with outages.cut(replica):
            wait_until(lambda: named_port(replica) is None, what="the replica doubts")
            self.assertEqual(named_port(old), old.port)
        for fault in outages.cut, outages.stopped:
            sentinels.wait_all_shown(shard)
            old = shard.primary()
            others = shard.replicas_of(old)
            wait_until(lambda: str(ask(old, "CKQUORUM", NAME)).startswith("OK 3")
                       and outages.has_short_lease(old))
            with connect(old, protocol=3) as client:
                # Subscribe, because a node that knows no primary closes its Sentinel clients unless
                # they are subscribers.
                client.send("SUBSCRIBE", "+nothing")
                client.read_push()
                with fault(old):
                    wait_until(lambda: named_port(others[0]) not in (None, old.port), 30)
                    client.send("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)
                    if fault is outages.cut:
                        self.assertEqual(client.read().code, "IDONTKNOW")
                if fault is outages.stopped:
                    self.assertNotIn("'%d'" % old.port, str(client.read()))

    @needs_cables
    def test_protected_mode_needs_the_password_of_this_port(self):
        subprocess.run("ip address add 10.30.0.1/32 dev lo".split(), check=True)
        node = self.start_alone(bind=("127.0.0.1", "10.30.0.1"), protected_mode="yes",
                                requirepass="data")
        self.assertRegex(Client(port_of(node), "10.30.0.1").read_until_closed(),
                         b"^-DENIED .* set sentinel-password")
        for password, protected in ("s", "yes"), ("", "no"):
            node.call("CONFIG", "SET", "sentinel-password", password, "protected-mode", protected)
            with Client(port_of(node), "10.30.0.1", password=password or None) as client:
                self.assertEqual(client.call("PING"), "PONG")


if __name__ == "__main__":
    eirtest.main()
