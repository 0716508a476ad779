"""The status page in headless Chromium: a failover, a rebalance, 100 nodes, and hostile names.

With EIR_SCREENSHOTS=DIRECTORY each scene is saved there: wide and narrow, light and dark."""
import copy
import http.server
import json
import os
import pathlib
import re
import threading

import eirtest
import one_shard
import planner
from eirtest import SLOT_COUNT, wait_until
from web.browser import Browser
from web.pages import PagesCase, ask, give_pages, status

MARKUP = "<img/src=x/onerror=alert(1)>&amp;</script>"


def hundred_nodes(sample):
    """Returns status data for 100 nodes: 33 shards of three nodes, and a witness. They are built
    from `sample`, the status of a real node."""
    made = copy.deepcopy(sample)
    made["health"] = {"level": "warning", "summary": "Node eir-40 is down",
                      "impact": "All requests are served", "since": sample["time"] - 754_000,
                      "remedy": "Start that node, or replace it",
                      "survival": "This cluster survives the loss of any one node."}
    made["cluster"].update(mode="consensus", voters=7, voters_reachable=7, slots=[
        [shard * SLOT_COUNT // 33, (shard + 1) * SLOT_COUNT // 33 - 1, 3 * shard]
        for shard in range(33)])
    made["nodes"] = [copy.deepcopy(sample["nodes"][0]) for _ in range(100)]
    for number, node in enumerate(made["nodes"]):
        node.update(id="%040x" % number, name="eir-%d" % number, shard="%040x" % (number // 3),
                    address="10.4.%d.%d:6379" % (number % 3, number + 10), voter=number % 16 == 3,
                    zone="eu-north-1" + "abc"[number % 3])
        node["stats"].update(used_bytes=(2000 + number // 3 * 37 % 900) << 20, age_ms=number * 120,
                             maxmemory_bytes=4 << 30, keys=9_000_000 + number // 3 * 77_777,
                             commands_per_s=41_000 + number * 997 % 9000)
        if number % 3:
            node.update(role="replica", primary=number - number % 3, link="up",
                        lag={"bytes": number * 7919 % 90000, "ack_age_ms": 300})
    for first, last, owner in made["cluster"]["slots"]:
        made["nodes"][owner]["slot_count"] = last - first + 1
    made["nodes"][99].update(role="witness")
    made["nodes"][40].update(state="down", stats=None, lag=None, link=None,
                             down_since=sample["time"] - 754_000)
    made["nodes"][71].update(link="syncing", lag=None)
    made["nodes"][71]["stats"].update(synced_keys=4_000_000)
    return made


class Page(PagesCase, planner.PlannerCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = Browser()
        cls.addClassCleanup(cls.browser.close)

    def open(self, port):
        self.browser.open("http://127.0.0.1:%d/" % port)
        self.addCleanup(self.browser.open, "about:blank")
        self.browser.complaints.clear()

    def scene(self, name):
        """Checks that the browser has reported no error, and that the status page fits a phone's
        screen and a wide one. Saves screenshots if EIR_SCREENSHOTS is set."""
        directory = os.environ.get("EIR_SCREENSHOTS")
        for width, shape in (360, "narrow"), (1200, "wide"):
            for scheme in ("dark", "light") if directory else ("light",):
                self.browser.resize(width, scheme=scheme)
                self.assertFalse(self.browser.overflows(), "%s, %s" % (name, shape))
                if directory:
                    self.browser.screenshot(
                        pathlib.Path(directory, "%s-%s-%s.png" % (name, shape, scheme)))
        self.assertEqual(self.browser.complaints, [])

    def start_named_cluster(self, **options):
        cluster = eirtest.Cluster(maxmemory="64mb", cluster_name="shop", **options)
        self._servers += cluster.nodes
        give_pages(cluster.nodes)
        return cluster.start()

    def row(self, node):
        address = node.address
        return next((text for text in self.browser.texts("tr.node") if address in text), "")

    def wait_row(self, node, *words):
        wait_until(lambda: all(word in self.row(node) for word in words), 30,
                   "the row of %s shows %s" % (node.name, words))

    def test_the_names_of_hot_keys_stay_text(self):
        server = self.start_with_pages(protected_mode="yes", hotkeys_top_k=3,
                                       hotkeys_sampling_percentage=100, hotkeys_window_seconds=2)
        self.open(server.pages)

        def is_shown():
            server.call("MGET", MARKUP, MARKUP, "k" * 300)
            return MARKUP in "".join(self.browser.texts("#hot li"))
        wait_until(is_shown, 30)
        self.scene("hot-keys")

    def test_search_indexes_are_listed_and_their_names_stay_text(self):
        server = self.start_with_pages(protected_mode="yes")
        server.call("FT.CREATE", MARKUP, "SCHEMA", "t", "TAG")
        server.call("HSET", "h", "t", "x")
        self.open(server.pages)
        wait_until(lambda: all(text in "".join(self.browser.texts("#indexes li"))
                               for text in (MARKUP, "1 document")), 30)
        self.scene("search-indexes")

    def type_into(self, field, text):
        self.browser.evaluate("document.getElementById('%s').focus()" % field)
        self.browser.call("Input.insertText", text=text)

    def test_many_indexes_are_sorted_by_size_and_can_be_narrowed_down(self):
        server = self.start_with_pages()
        client = server.client()
        for name in ["tenant-%d" % number for number in range(198)] + ["Café", "товары"]:
            client.call("FT.CREATE", name, "PREFIX", 1, name + ":", "SCHEMA", "n", "NUMERIC")
        client.pipeline([("HSET", "товары:%d" % number, "n", number) for number in range(3000)])
        client.call("HSET", "tenant-99:1", "n", "no number")
        client.call("CONFIG", "SET", "requirepass", "secret")
        self.open(server.pages)
        self.browser.wait_text("#indexes li:first-child", '"товары"')
        self.browser.wait_text("#indexes li:has(.warning)",
                               '"tenant-99": has rejected values 1 time')
        self.assertEqual(self.browser.texts("#login"), [])
        self.scene("many-indexes")
        self.browser.evaluate("document.getElementById('more-indexes').click()")
        self.assertEqual(len(self.browser.texts("#indexes li")), 200)
        self.type_into("index-filter", "CAFÉ")
        self.assertEqual(self.browser.texts("#indexes b"), ['"Café"'])

    def test_a_visitor_from_elsewhere_logs_in_for_the_names(self):
        server = self.start_with_pages(http_status="public")
        server.call("FT.CREATE", "shop", "SCHEMA", "t", "TAG")
        server.call("CONFIG", "SET", "requirepass", "sécret")
        self.browser.call("Network.enable")
        self.browser.call("Network.setExtraHTTPHeaders", headers={"X-Forwarded-For": "192.0.2.1"})
        self.addCleanup(self.browser.call, "Network.setExtraHTTPHeaders", headers={})
        self.open(server.pages)
        self.browser.wait_text("#indexes", "An index")
        self.scene("login")
        for password, part, text in ("wrong", "#login", "no names"), ("sécret", "#indexes", "shop"):
            self.type_into("password", password)
            self.browser.press("Enter")
            self.browser.wait_text(part, text)
        self.assertEqual(self.browser.texts("#login"), [])

    def test_the_largest_tags_need_a_login_from_elsewhere_and_stay_text(self):
        server = self.start_with_pages(http_status="public")
        server.call("SET", "{%s}:1" % MARKUP, "v" * 1000000)
        server.call("CONFIG", "SET", "requirepass", "secret")
        self.browser.call("Network.enable")
        self.browser.call("Network.setExtraHTTPHeaders", headers={"X-Forwarded-For": "192.0.2.1"})
        self.addCleanup(self.browser.call, "Network.setExtraHTTPHeaders", headers={})
        self.open(server.pages)
        self.browser.wait_text("#usage li:first-child", "Hash tag (name hidden)")
        self.browser.wait_text("#usage-section #login", "USAGE")
        self.type_into("password", "secret")
        self.browser.press("Enter")
        self.browser.wait_text("#usage li:first-child", 'Hash tag "%s"' % MARKUP)
        self.assertEqual(self.browser.texts("#login"), [])
        self.scene("usage")

    def test_what_is_amiss_with_indexes_and_totals_is_said(self):
        server = self.start_with_pages(cluster_enabled="yes")
        made = hundred_nodes(status(server))
        made["nodes"][3].update(state="down", stats=None)
        made["cluster"]["slots"][:1] = [[slot, slot + 1, 0] for slot in range(0, 30, 3)]
        well = {"db": 0, "state": "ready", "documents": 5000, "bytes": 1 << 20, "failures": 0,
                "complete": True, "missing_at": [], "differs_at": []}
        made["indexes"] = [{**well, "name": name, **fields} for name, fields in (
            ("well", {}), ("building", {"state": "building"}), ("paused", {"state": "paused"}),
            ("lost", {"complete": False}), ("split", {"missing_at": [made["nodes"][6]["id"]]}))]
        self.open(self.serve_instead(server, made))
        self.browser.wait_text("#indexes li:has(.changing)", "building: being built")
        self.assertEqual(self.browser.texts("#indexes li > :has(.critical)"), [
            "paused: paused for want of memory", "lost: lacks the shard of eir-3",
            "split: missing at eir-6"])
        self.browser.wait_text("#shard-1 .shard", "18–19, 21–22 Show 2 more")
        self.scene("indexes-amiss")
        self.browser.evaluate("document.querySelector('#shard-1 button').click()")
        self.browser.wait_text("#shard-1 .shard", "24–25, 27–28")

    def test_a_failover_is_shown_as_it_happens(self):
        cluster = self.start_named_cluster(node_timeout_ms=15000)
        planner.Data(cluster).write(6000)
        primary = cluster.primary_of(0)
        replica = cluster.replicas_of(primary)[0]
        self.open(replica.pages)
        self.browser.wait_text("#summary", "All is well")
        self.browser.wait_text("#survival", "survives the loss of any one node")
        self.browser.wait_text("#totals", "Keys 4,096")
        for node in cluster.nodes:
            self.wait_row(node, node.options["availability-zone"], "Up", "MiB")
        self.wait_row(replica, "Replica", "this node", " B ", status(replica)["version"],
                      "no backup")
        self.browser.wait_text("#impact", "All requests are served")
        self.browser.wait_text("#slots-note", "all 16,384 are served")
        figures = self.browser.texts("#totals dt") + self.browser.texts("figcaption span")
        self.assertEqual(len(figures), len(set(figures)), figures)
        self.browser.wait_text("#events", "survives the loss")
        self.assertNotRegex("".join(self.browser.texts("#events li")), "BGSAVE|Connecting to")
        self.scene("well")

        self.browser.evaluate("window.kept = document.querySelector('tr.node')")
        primary.kill()
        self.wait_row(replica, "Primary")
        self.wait_row(primary, "Down", "unknown")
        name = primary.options["cluster-announce-human-nodename"]
        self.browser.wait_text("#summary", "Node %s is down" % name)
        self.browser.wait_text("#survival", "does not survive")
        self.browser.wait_text("tr.problem.critical", "Down since")
        self.browser.wait_text("#events li.failover", "replaced %s. Cause: the old primary" % name)
        entry, = (text for text in self.browser.texts("li.failover") if "replaced " + name in text)
        self.assertRegex(entry, r"Failover in [\d.]+ m?s")
        self.assertTrue(self.browser.evaluate("kept.isConnected"), "rows are updated in place")
        self.scene("failover")
        self.browser.evaluate("document.getElementById('more').click()")
        self.browser.wait_text("#events li", "in place of " + name)

        primary.start()
        self.wait_row(primary, "Replica", "Up", "MiB")
        self.browser.wait_text("#summary", "All is well")

        replica.kill()
        self.browser.wait_text("#impact", "This node does not answer")
        links = self.browser.evaluate(
            "[...document.querySelectorAll('#remedy a')].map(a => a.href)")
        self.assertCountEqual(links, ["http://127.0.0.1:%d/" % node.pages
                                      for node in cluster.running()])

    def test_an_outage_is_told_as_clients_see_it(self):
        cluster = self.start_named_cluster(shards=3, replicas=0, node_timeout_ms=2000,
                                           cluster_require_full_coverage="no")
        viewer, second, third = (cluster.primary_of(slot) for slot in (0, 8000, SLOT_COUNT - 1))
        self.open(viewer.pages)
        self.browser.wait_text("#impact", "All requests are served")
        with viewer.client() as client:
            def shows_errors():
                for _ in range(20):
                    client.ask("GET")
                return any(re.match("Errors/s [1-9]", text)
                           for text in self.browser.texts("figcaption"))
            wait_until(shows_errors, 30, "errors in their graph")
        wait_until(lambda: self.browser.evaluate(
            "document.querySelector('figure.errors path').getTotalLength() > 0"), 30, "a line")

        third.kill()
        self.browser.wait_text("#impact", "Requests for 33% of the slots are refused")
        self.browser.wait_text("#since", "since")
        self.browser.wait_text("#remedy", "What to do: Start")
        wait_until(lambda: self.browser.texts(".run.lost") == ["Shard 3"], 30, "one is crossed")
        self.scene("partly-down")

        second.kill()
        self.browser.wait_text("#impact", "All requests are refused")
        self.browser.wait_text("#slots-note", "0 served, 10,92")
        self.assertEqual(self.browser.texts(".run.lost"), ["Shard 2", "Shard 3"])
        self.assertEqual(self.browser.texts(".run.held"), ["Shard 1"])
        self.browser.wait_text("#remedy", "recover 127.0.0.1:%d" % viewer.port)
        self.scene("down")

    def test_a_rebalance_is_shown_with_its_progress(self):
        cluster = self.start_named_cluster(shards=3, replicas=0, node_timeout_ms=15000)
        data = planner.Data(cluster).write(4000)
        sources = list(cluster.nodes)
        self.join(cluster)
        for node in sources:
            node.call("CONFIG", "SET", "rdb-key-save-delay", 100000)
        self.open(sources[0].pages)
        self.browser.wait_text("tr.node", "Spare")
        planner.order(sources[0], "SCALE", "SHARDS", 4)
        self.browser.wait_text("#summary", "slots are moving")
        self.browser.wait_text("#work-note", "towards 4 shards")
        self.browser.wait_text("#slots-note", "moving")
        self.browser.wait_text("#totals", "≈")
        wait_until(lambda: self.browser.evaluate(
            "[...document.querySelectorAll('[role=progressbar]')]"
            ".some(bar => bar.ariaValueNow > 5 && bar.ariaValueNow < 100)"), 30, "some progress")
        self.scene("rebalance")

        for node in sources:
            node.call("CONFIG", "SET", "rdb-key-save-delay", 0)
        self.expect_shape(cluster, 4, 0)
        self.browser.wait_text("#summary", "All is well")
        self.browser.wait_text("#slots", "Shard 4")
        wait_until(lambda: self.browser.texts("#work") == [], 20, "no move is left")
        self.browser.wait_text("#totals", "Keys 4,")
        self.scene("rebalanced")
        titles = self.browser.texts("tr.shard")
        self.open(sources[1].pages)
        wait_until(lambda: self.browser.texts("tr.shard") == titles, 20, "a new tab agrees")
        data.check()

    def test_a_stand_alone_server_that_blocks_and_stops(self):
        server = self.start_with_pages(availability_zone=MARKUP)
        replica = self.start_server(replicaof=("127.0.0.1", server.port))
        self.open(server.pages)
        self.browser.wait_text("#subject", "Stand-alone server")
        self.wait_row(replica, "Replica", "Up", "unknown")
        self.browser.wait_text("td.zone", MARKUP)
        self.assertEqual(self.browser.evaluate("document.querySelectorAll('main img').length"), 0)
        self.assertEqual(self.browser.texts("#slots-section"), [])
        self.scene("server")

        with server.client() as client:
            client.send("DEBUG", "SLEEP", 100)
            self.browser.wait_text("#impact", "This node is busy")
            server.kill()
        self.browser.wait_text("#impact", "This node does not answer")
        self.wait_row(replica, "Replica")
        self.scene("gone")
        server.start()
        self.browser.wait_text("#summary", "All is well")

    def test_standalone_client_mode_has_no_slots_to_show(self):
        cluster = one_shard.Shard(cluster_node_timeout=15000)
        self._servers += cluster.nodes
        give_pages(cluster.nodes)
        cluster.start()
        self.open(cluster.nodes[0].pages)
        self.browser.wait_text("#subject", "standalone client mode")
        for node in cluster.nodes:
            self.wait_row(node, "Up", "MiB")
        self.assertEqual(self.browser.texts("#slots-section"), [])
        self.scene("one-shard")

    def serve_instead(self, server, made):
        """Starts an HTTP proxy that serves the server's status page, but with `made` as
        /status.json. Returns the proxy's port."""
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                is_status = self.path == "/status.json"
                text = json.dumps(made) if is_status else ask(server.pages, self.path)[1]
                self.send_response(200)
                self.send_header("Content-Type", self.TYPES.get(self.path, "text/html"))
                self.end_headers()
                self.wfile.write(text.encode())

            def log_message(self, *_):
                pass

            TYPES = {"/status.js": "text/javascript", "/status.css": "text/css",
                     "/icon.svg": "image/svg+xml"}

        proxy = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        self.addCleanup(proxy.server_close)
        self.addCleanup(proxy.shutdown)
        return proxy.server_address[1]

    def test_a_standby_shows_each_shard(self):
        server = self.start_with_pages(cluster_enabled="yes")
        made = hundred_nodes(status(server))
        made["cluster"]["standby"] = {"role": "standby", "generation": 1, "peer": "a" * 60 + ":1"}
        made["nodes"][0]["stats"]["standby"] = {"state": "streaming", "age_ms": 0}
        made["nodes"][3]["stats"]["standby"] = {"state": "down", "age_ms": None, "obstacle": MARKUP}
        self.open(self.serve_instead(server, made))
        self.browser.wait_text("#standby-note", "is the standby of aaa")
        self.assertEqual(self.browser.texts("#standby li > span")[:9], [
            "Shard 1", "Streaming", "0 ms old", "Shard 2: " + MARKUP, "Link down", "age unknown",
            "Shard 3", "Unknown", "age unknown"])
        self.scene("standby")

    def test_a_hundred_nodes_can_be_narrowed_down_by_keyboard(self):
        server = self.start_with_pages(cluster_enabled="yes")
        self.open(self.serve_instead(server, hundred_nodes(status(server))))
        self.browser.wait_text("#totals", "99 of 100")
        self.assertEqual(len(self.browser.texts("tr.node")), 100)
        self.assertEqual(len(self.browser.texts("#overview b")), 33)
        self.scene("hundred")

        for key in "Tab", "Enter", "Tab", " ":
            self.browser.press(key)
        self.browser.wait_text("#source", "Paused")
        self.assertEqual(self.browser.texts("tr.shard b"), ["Shard 14", "Shard 24"])
        self.browser.press("Tab")
        self.browser.call("Input.insertText", text="eir-71")
        self.assertEqual(self.browser.texts("tr.shard b"), ["Shard 24"])
        for key in "Tab", "Enter":
            self.browser.press(key)
        self.assertEqual(len(self.browser.texts("tr.node")), 100)
        wait_until(lambda: self.browser.evaluate("location.hash") == "#shard-1", 10)


if __name__ == "__main__":
    eirtest.main()
