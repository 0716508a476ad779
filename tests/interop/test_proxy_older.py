"""The proxies of earlier releases and of this one forward to each other's nodes."""
import eirtest
import proxies
import voters
from eirtest import key_in_slot, wait_until
from mixed import EIR, FIFTH_RELEASE, FOURTH_RELEASE, program_of
from proxies import PINNED, connect

KEYS = [key_in_slot(slot) for slot in (0, 8000, 16000)]


@eirtest.needs_release(4)
class Mixed(proxies.ProxyCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.form(3, 1, programs=[program_of(kind)
                                                 for kind in (EIR, FOURTH_RELEASE, EIR)])
        self.new, self.old, _ = self.cluster.nodes

    def test_each_serves_the_keys_scripts_and_subscribers_of_the_other(self):
        digest = connect(self.old).call("SCRIPT", "LOAD", "return redis.call('INCR', KEYS[1])")
        subscribers = [connect(node) for node in (self.new, self.old)]
        for subscriber in subscribers:
            subscriber.pipeline([("SUBSCRIBE", "news")] + [("SSUBSCRIBE", key) for key in KEYS])
        for count, node in enumerate([self.new, self.new, self.old], 1):
            with connect(node) as client:
                self.assertEqual(client.pipeline([("EVALSHA", digest, 1, key) for key in KEYS]),
                                 [count] * 3)
                self.assertEqual(client.ask("EVALSHA", "0" * 40, 0).code, "NOSCRIPT")
                self.assertIn("db0:keys=%d," % client.call("DBSIZE"),
                              client.text("INFO", "keyspace"))
                for request in [("PUBLISH", "news", 1)] + [("SPUBLISH", key, 1) for key in KEYS]:
                    client.call(*request)
                    self.assertEqual([one.read()[1] for one in subscribers],
                                     [request[1].encode()] * 2)

    def test_nothing_is_missed_unnoticed_because_of_the_older_node(self):
        client = connect(self.new, protocol=3)
        self.assertIn("before 0.5", str(client.ask("CLIENT", "TRACKING", "ON")))
        client.send("SUBSCRIBE", "news")
        wait_until(lambda: self.new.call("PUBSUB", "NUMSUB", "news")[1] == 1)
        self.old.call("DEBUG", "CLUSTERLINK", "KILL", "TO", self.new.id)
        self.assertEqual(client.read_until_closed().count(b"news"), 1)


@eirtest.needs_release(5)
class Fifth(proxies.ProxyCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.form(1, 3, proxy_timeout=2000, programs=[
            program_of(kind) for kind in (EIR, FIFTH_RELEASE, EIR)])
        self.new, self.old, self.third = self.cluster.nodes

    def make_primary(self, node):
        if self.cluster.primary_of(0) is not node:
            voters.promote(self.cluster, node)

    def test_an_idle_crash_closes_subscribers_if_either_node_knows_no_idle_lease(self):
        for entry, victim in (self.new, self.old), (self.old, self.third):
            self.make_primary(entry)
            subscriber = connect(entry)
            subscriber.call("SUBSCRIBE", "news")
            victim.kill()
            self.assertEqual(subscriber.read_until_closed(), b"")
            victim.start()
            self.settle(self.cluster)

    def test_a_walk_goes_on_at_a_primary_of_the_other_release(self):
        names = {b"{a}%d" % number for number in range(2000)}
        clients = [connect(self.new), connect(self.old), connect(self.new, PINNED),
                   connect(self.old, PINNED)]
        for client in clients[::2]:
            client.pipeline([("SET", name, 1) for name in names] + [("SADD", "set", *names)])
        self.make_primary(self.new)
        for successor in self.old, self.new:
            begun = [(client, words, *client.call(*words, 0, "COUNT", 700))
                     for client in clients for words in (("SCAN",), ("SSCAN", "set"))]
            self.make_primary(successor)
            for client, words, cursor, found in begun:
                self.assertNotEqual(cursor, b"0")
                while cursor != b"0":
                    cursor, some = client.call(*words, cursor, "COUNT", 300)
                    found += some
                self.assertEqual(names - set(found), set())


if __name__ == "__main__":
    eirtest.main()
