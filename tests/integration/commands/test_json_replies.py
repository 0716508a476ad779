"""The three JSON commands whose RESP3 replies differ between valkey-json and Redis: each client
library gets the form that it can read."""
import eirtest
import proxies

DOCUMENT = '{"n":1,"o":{"n":2.5},"s":{"n":"text"}}'
# A request, the reply of valkey-json, and that of Redis.
REPLIES = (
    (("JSON.TYPE", "d"), "object", ["object"]),
    (("JSON.TYPE", "d", "$..n"), ["integer", "number", "string"],
     [["integer", "number", "string"]]),
    (("JSON.TYPE", "d", "$.none"), [], [[]]),
    (("JSON.TYPE", "d", ".none"), None, [None]),
    (("JSON.TYPE", "none"), None, [None]),
    (("JSON.NUMINCRBY", "d", "$..n", 2), b"[3,4.5,null]", [3, 4.5, None]),
    (("JSON.NUMMULTBY", "d", ".o.n", 0.5), b"2.25", [2.25]),
    (("JSON.NUMINCRBY", "d", ".n", 2**62), b"%d" % (2**62 + 3), [2**62 + 3]),
    (("JSON.NUMINCRBY", "d", "$.none", 1), b"[]", []),
)
LIBRARIES = (("node-redis", 3, True), ("redis-py(redisvl_v0.16.0)", 3, True),
             ("node-redis", 2, False), ("GlideJS", 3, False), ("", 3, False))


class Replies(eirtest.TestCase):
    def check(self, client):
        for library, protocol, expects_redis in LIBRARIES:
            with self.subTest(library=library, protocol=protocol):
                client.call("HELLO", protocol)
                client.call("CLIENT", "SETINFO", "LIB-NAME", library)
                client.call("JSON.SET", "d", "$", DOCUMENT)
                for request, of_valkey, of_redis in REPLIES:
                    self.assertEqual(client.call(*request),
                                     of_redis if expects_redis else of_valkey, request)
                # An error is never wrapped.
                self.assertEqual(client.ask("JSON.TYPE", "d", "$[").code, "SYNTAXERR")
                self.assertEqual(client.ask("JSON.NUMINCRBY", "d", ".s", 1).code, "WRONGTYPE")

    def test_on_a_single_server(self):
        self.check(self.start_server().client())

    def test_through_the_proxy_of_each_node(self):
        cluster = proxies.start_cluster(3, 1)
        self.addCleanup(cluster.cleanup)
        for node in cluster.nodes:
            with proxies.connect(node) as client:
                self.check(client)


if __name__ == "__main__":
    eirtest.main()
