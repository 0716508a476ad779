"""Tests that the name of a search index reaches only those who may read the index, and that rights
hold across shards and through proxy-port."""
import base64
import concurrent.futures
import json
import re

import eirtest
import proxies
from eirtest import wait_until
from formats.search_replies import as_map
from web.pages import PATIENT, PagesCase, ask

TENANTS = "acme", "zeta"
FOREIGN = {"Host": "cache.example.com", **PATIENT}


def define(client):
    for tenant in TENANTS:
        client.call("FT.CREATE", tenant, "PREFIX", 1, tenant + ":", "SCHEMA", "n", "NUMERIC")


def login(text):
    return {"Authorization": "Basic " + base64.b64encode(text.encode()).decode(), **FOREIGN}


class Pages(PagesCase):
    def setUp(self):
        super().setUp()
        self.server = self.start_with_pages(http_status="public")
        self.admin = self.server.client()
        define(self.admin)

    def names(self, headers):
        """Returns the tenants that /metrics and /status.json name. Both must agree, and show every
        index with or without its name."""
        metrics = ask(self.server.pages, "/metrics", headers=headers)[1]
        status = ask(self.server.pages, "/status.json", headers=headers)[1]
        series = set(re.findall(r"(?m)^eir_search_index_documents(\S+)", metrics))
        self.assertEqual((len(series), len(json.loads(status)["indexes"])), (2, 2))
        named = [tenant for tenant in TENANTS if tenant in metrics]
        self.assertEqual([tenant for tenant in TENANTS if tenant in status], named)
        return named

    def metrics_name(self, headers):
        return "acme" in ask(self.server.pages, "/metrics", headers=headers)[1]

    def test_each_visitor_gets_the_names_that_it_may_read(self):
        for rules in ("default >secret", "zeta on >z:z ~zeta:* +@all", "open on nopass ~* +@all",
                      "scraper on >s %R~* +ft._list", "getter on >g ~* +get",
                      "far on >f ~* +@all db=1", "gone off >g ~* +@all"):
            self.admin.call("ACL", "SETUSER", *rules.split())
        visitors = [(PATIENT, list(TENANTS)), (FOREIGN, []), (login("zeta:z:z"), ["zeta"]),
                    ({"X-Forwarded-For": "192.0.2.1", **PATIENT}, []),
                    *((login(text), list(TENANTS)) for text in ("scraper:s", ":secret")),
                    *((login(text), []) for text in ("scraper:x", "scraper", "open:x", "getter:g",
                                                     "far:f", "gone:g", "nobody:s"))] * 3
        # The visitors come at once, since those that wait together must not get each other's page.
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            self.assertEqual(list(pool.map(self.names, (headers for headers, _ in visitors))),
                             [wanted for _, wanted in visitors])
        self.assertEqual(self.admin.info("stats")["acl_access_denied_auth"], "12")
        self.admin.call("CONFIG", "SET", "http-status", "no")
        wait_until(lambda: not self.metrics_name(PATIENT))

    def test_without_a_password_a_visitor_gets_what_it_could_ask_for(self):
        self.admin.call("CONFIG", "SET", "protected-mode", "no", "bind", "127.0.0.1")
        self.assertEqual(self.names(FOREIGN), [])
        self.assertEqual(self.names(login("default:any")), [])


class Shards(eirtest.TestCase):
    def test_rights_hold_on_every_port(self):
        cluster = proxies.start_cluster(3, 1, proxy_split_databases="0", cluster_secret="sesame",
                                        cluster_share="users")
        self._servers += cluster.nodes
        first = cluster.nodes[0]
        define(first)
        admin = proxies.connect(first)
        admin.pipeline([("HSET", "zeta:%d" % number, "n", number) for number in range(20)])
        wait_until(lambda: first.call(*"ACL SETUSER zeta on >z ~zeta:* +@all -@keyspace".split()))
        wait_until(lambda: all(node.call("ACL", "GETUSER", "zeta") for node in cluster.nodes))
        direct = first.client(user="zeta", password="z")
        for client in direct, proxies.connect(first, user="zeta", password="z"):
            self.assertEqual(client.call("FT._LIST"), [b"zeta"])
            self.assertEqual(client.ask("FT.DROPINDEX", "zeta", "DD").code, "NOPERM")
            self.assertIn("no such index", str(client.ask("FT.SEARCH", "acme of old", "*")))
        self.assertEqual(admin.call("DBSIZE"), 20)
        self.assertEqual([as_map(index)[b"name"] for index in direct.call("CLUSTER", "INDEXES")],
                         [b"zeta"])
        for node in cluster.nodes:
            self.assertNotIn(b"acme", node.call("INFO", "everything"))

        # The keys of a slot are named only to a user who could find them otherwise too.
        self.assertEqual(direct.ask("CLUSTER", "GETKEYSINSLOT", 0, 1).code, "NOPERM")
        for rules in ["+scan"], ["-scan", "%R~*"]:
            first.call("ACL", "SETUSER", "zeta", *rules)
            self.assertEqual(direct.call("CLUSTER", "GETKEYSINSLOT", 0, 0), [])


if __name__ == "__main__":
    eirtest.main()
