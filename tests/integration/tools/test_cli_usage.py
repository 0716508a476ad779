"""eir-cli --cluster usage, and the same figures in the health report and on the status page."""
import base64
import json
import re

import cli
import eirtest
import one_shard
from eirtest import wait_until
from formats.search_replies import as_map
from web.pages import PATIENT, PagesCase, ask, give_pages, status

HOSTILE = b"\x1b[2J\n\xff\xe2\x80\xae\"<b>"
SPIN = "for i = 1, 300000 do end"


def run(server, *options, exit_status=0):
    return cli.eir(*options, "--cluster", "usage", "127.0.0.1:%d" % server.port,
                   status=exit_status).out


def usage(server, *options, exit_status=0):
    return json.loads(run(server, "--json", *options, exit_status=exit_status))


def by_name(rows):
    return {row["name"]: row for row in rows}


def fill(client, pattern, count, size, *more):
    replies = client.pipeline([("SET", pattern % number, "v" * size, *more)
                               for number in range(count)])
    assert len(set(replies)) == 1, set(replies)


class Single(PagesCase):
    def test_memory_is_summed_by_database_tag_prefix_key_and_index(self):
        server = self.start_server(maxmemory="1gb", maxmemory_policy="volatile-lru")
        client = server.client()
        fill(client, "cache:%d", 3000, 1000, "EX", 1000)
        fill(client, "cart:{acme}:%d", 1000, 1000)
        client.call("SELECT", 3)
        client.call("FT.CREATE", "shop", "PREFIX", 1, "item:", "SCHEMA", "t", "TAG")
        client.pipeline([("HSET", "item:%d" % number, "t", number) for number in range(500)])
        client.call("SET", "blob", "v" * 500000)
        found = usage(server)
        self.assertEqual((found["ok"], found["key_count"], len(found["shards"])), (True, 4501, 1))
        cache, acme = by_name(found["prefixes"])["cache:"], by_name(found["tags"])["acme"]
        self.assertEqual((cache["key_count"], cache["unevictable_bytes"]), (3000, 0))
        self.assertEqual((acme["key_count"], acme["unevictable_bytes"]), (1000, acme["bytes"]))
        self.assertAlmostEqual(cache["bytes"] / 3e6, 1.1, delta=0.2)
        blob, shop = found["keys"][0], by_name(found["indexes"])["shop"]
        self.assertEqual((blob["name"], blob["db"], shop["db"]), ("blob", 3, 3))
        self.assertGreater(shop["bytes"], 0)
        items = by_name(found["prefixes"])["item:"]
        self.assertEqual({row["db"]: row["bytes"] for row in found["databases"]}[3],
                         blob["bytes"] + shop["bytes"] + items["bytes"])
        self.assertRegex(run(server).decode(),
                         r'(?s)HASH TAG\n[^\n]* 1000 [^\n]*"acme"\n.*estimate')

    def test_a_script_outweighs_many_cheap_requests(self):
        server = self.start_server()
        client = server.client()

        def is_found():
            client.pipeline([("GET", "page:{cheap}:1")] * 2000)
            client.pipeline([("EVAL", SPIN, 1, "job:{dear}:1")] * 20)
            found = usage(server)
            cpu = {row["name"]: row["cpu_us_per_s"]
                   for kind in ("tags", "prefixes", "commands") for row in found[kind]}
            return all(cpu.get(dear, 0) > 3 * cpu.get(cheap, 1e9) for dear, cheap in (
                ("dear", "cheap"), ("job:{dear}:", "page:{cheap}:"), ("eval", "get")))
        wait_until(is_found, 30)

    def test_long_names_that_begin_alike_are_not_summed(self):
        server = self.start_server()
        client = server.client()
        fill(client, "app:" + "x" * 100 + "%d", 5, 20000)
        fill(client, "{" + "\u20ac" * 30 + "%d}", 2, 20000)
        found = usage(server)
        self.assertEqual([row["key_count"] for row in found["keys"]], [1] * 7)
        self.assertEqual([row["key_count"] for row in found["tags"]], [1] * 2)
        self.assertRegex(found["tags"][0]["name"], "^\u20ac+\u2026[0-9a-f]{8}$")
        self.assertEqual([row["name"] for row in found["prefixes"]], ["app:"])

    def test_names_stay_text(self):
        server = self.start_with_pages()
        server.call("SET", b"{" + HOSTILE + b"}:1", "v" * 100000)
        quoted = r'"\x1b[2J\n\xff\xe2\x80\xae\"<b>"'
        text = run(server).decode("ascii")
        self.assertIn(quoted + "\n", text)
        self.assertNotIn("\x1b", text)
        self.assertEqual(usage(server)["tags"][0]["name"], '\x1b[2J\n\xff\u202e"<b>')
        self.assertEqual(wait_until(lambda: status(server)["usage"])["tags"][0]["name"], quoted)

    def test_a_user_gets_only_the_names_that_it_may_read(self):
        server = self.start_with_pages(http_status="public")
        admin = server.client()
        for tenant in "acme", "zeta":
            admin.call("FT.CREATE", tenant + "-index", "PREFIX", 1, tenant + ":",
                       "SCHEMA", "t", "TAG")
            admin.call("SET", "%s:{%s}" % (tenant, tenant), "v" * 100000)
            admin.pipeline([("GET", tenant + ":missing"), ("FT.INFO", tenant + "-index"),
                            ("FT.INFO", "acme-gone")] * 200)
        for rules in ("zeta on >p ~zeta:* +@all", "writer on >p %W~* +@all", "app on >p ~* +get",
                      "far on >p ~* +@all db=0,1", "scraper on >p %R~* +ft._list",
                      "operator on >p %R~* +usage +cluster|nodes", "default >p"):
            admin.call("ACL", "SETUSER", *rules.split())

        def named(text):
            return [tenant for tenant in ("acme", "zeta") if tenant in str(text)]
        for user, wanted in ("zeta", ["zeta"]), ("writer", []), ("operator", ["acme", "zeta"]):
            self.assertEqual(named(server.client(user=user, password="p").call("USAGE")), wanted)
            found = usage(server, "--user", user, "--pass", "p")
            self.assertEqual((named(found), found["hides_names"]), (wanted, len(wanted) < 2))
            self.assertEqual(found["key_count"], 2)
        self.assertEqual(server.client(user="app", password="p").ask("USAGE").code, "NOPERM")

        def page(user):
            login = base64.b64encode(b"%s:p" % user.encode()).decode()
            headers = {"Host": "cache.example.com", "Authorization": "Basic " + login, **PATIENT}
            return wait_until(lambda: json.loads(
                ask(server.pages, "/status.json", headers=headers)[1])["usage"])
        for user in "nobody", "zeta", "writer", "app", "far", "scraper":
            found = page(user)
            self.assertEqual((named(found), found["tags"][0]["name"]), ([], None), user)
        self.assertEqual(named(page("operator")), ["acme", "zeta"])

    def test_the_page_and_the_metrics_warn_only_of_what_cannot_be_evicted(self):
        server = self.start_with_pages(maxmemory="20mb", maxmemory_policy="volatile-lru")
        client = server.client()

        def share():
            metrics = dict(re.findall(r"(?m)^eir_memory_(\w+)_bytes (\d+)$",
                                      ask(server.pages, "/metrics", headers=PATIENT)[1]))
            return int(metrics["unevictable"]) / int(metrics["limit"])
        fill(client, "cache:%d", 3000, 10000, "EX", 1000)
        self.assertNotEqual(client.info("stats")["evicted_keys"], "0")
        self.assertEqual((share(), status(server)["health"]["level"]), (0, "ok"))
        fill(client, "leak:%d", 1000, 10000)
        wait_until(lambda: 0.4 < share() < 0.8, 30)
        self.assertEqual(status(server)["health"]["level"], "ok")
        while int(client.info("memory")["eir_memory_unevictable"]) < 0.92 * (20 << 20):
            client.call("RPUSH", "queue", "v" * 50000)
        wait_until(lambda: share() > 0.9, 30)
        wait_until(lambda: "nearly out of memory" in status(server)["health"]["summary"], 30)
        self.assertIn("--cluster usage", status(server)["health"]["remedy"])
        self.assertEqual(client.call("SET", "still", "writable"), "OK")


class Shards(PagesCase):
    def start(self, **options):
        cluster = eirtest.Cluster(**options)
        self._servers += cluster.nodes
        give_pages(cluster.nodes)
        return cluster.start()

    def test_shards_are_summed_once_and_a_missing_one_is_said(self):
        cluster = self.start(shards=3, replicas=1, cluster_pinned_databases="5",
                             cluster_replica_no_failover="yes")
        with cluster.client() as client:
            for number in range(600):
                client.call("SET", "page:%d" % number, "v" * 1000)
        holder = cluster.primary_of(eirtest.key_slot("acme"))
        fill(holder.client(), "{acme}:%d", 1000, 1000)
        pinned = 0
        for node in cluster.primaries():
            replies = node.client().pipeline([("SELECT", 5), ("SET", "queue", "v" * 300000)])
            pinned += replies[1] == "OK"
        self.assertEqual(pinned, 1)
        viewer = cluster.replicas_of(holder)[0]
        found = usage(viewer)
        self.assertEqual((found["key_count"], len(found["shards"])), (1601, 3))
        self.assertEqual(sum(shard["slot_count"] for shard in found["shards"]), eirtest.SLOT_COUNT)
        self.assertEqual([(row["db"], row["key_count"]) for row in found["databases"]],
                         [(0, 1600), (5, 1)])
        self.assertEqual([row["shard"] is None for row in found["databases"]], [True, False])
        page, acme = by_name(found["prefixes"])["page:"], by_name(found["tags"])["acme"]
        self.assertEqual((page["key_count"], page["shard"]), (600, None))
        self.assertEqual((acme["key_count"], acme["shard"]), (1000, "127.0.0.1:%d" % holder.port))

        wait_until(lambda: (status(viewer)["usage"] or {}).get("complete"), 30)
        shown = status(viewer)["usage"]
        self.assertEqual((shown["key_count"], by_name(shown["prefixes"])['"page:"']["bytes"]),
                         (1601, page["bytes"]))

        holder.kill()
        found = usage(viewer, exit_status=1)
        self.assertEqual((found["ok"], len(found["shards"])), (False, 2))
        self.assertIn("was not reached", found["error"])
        wait_until(lambda: not status(viewer)["usage"]["complete"], 30)

    def test_a_cluster_that_hides_itself_is_summed_too(self):
        cluster = one_shard.Shard(cluster_node_timeout=15000)
        self._servers += cluster.nodes
        cluster.start()
        wait_until(lambda: any(node.client().ask("SET", "a:1", "v") == "OK"
                               for node in cluster.nodes), 30)
        for node in cluster.nodes:
            found = usage(node)
            self.assertEqual((found["key_count"], len(found["shards"])), (1, 1))

    def test_every_node_tells_of_a_shard_that_is_nearly_full(self):
        cluster = self.start(shards=3, replicas=0)
        full = cluster.primary_of(eirtest.key_slot("acme"))
        fill(full.client(), "{acme}:%d", 2000, 10000)
        used = int(full.client().info("memory")["used_memory"])
        full.call("CONFIG", "SET", "maxmemory", used * 100 // 95)

        def problems(node):
            return list(map(as_map, as_map(node.call("CLUSTER", "HEALTH"))[b"problems"]))
        for node in cluster.nodes:
            wait_until(lambda: [found[b"kind"] for found in problems(node)] == [b"nearly-full"], 30)
            self.assertIn(b":%d " % full.port, problems(node)[0][b"reason"])
            self.assertIn(b"eir-cli --cluster usage", problems(node)[0][b"remedy"])
        full.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        wait_until(lambda: not any(map(problems, cluster.nodes)), 30)


if __name__ == "__main__":
    eirtest.main()
