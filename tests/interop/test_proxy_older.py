"""The proxies of the last release and of this one forward to each other's nodes."""
import eirtest
import proxies
import voters
from eirtest import key_in_slot
from mixed import EIR, RELEASED, program_of
from proxies import PINNED, connect

KEYS = [key_in_slot(slot) for slot in (0, 8000, 16000)]


@eirtest.needs_release
class Mixed(proxies.ProxyCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.form(3, 1, programs=[program_of(kind)
                                                 for kind in (EIR, RELEASED, EIR)])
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


@eirtest.needs_release
class Failover(proxies.ProxyCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.form(1, 3, proxy_timeout=2000, programs=[
            program_of(kind) for kind in (EIR, RELEASED, EIR)])
        self.new, self.old, _ = self.cluster.nodes

    def make_primary(self, node):
        if self.cluster.primary_of(0) is not node:
            voters.promote(self.cluster, node)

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
