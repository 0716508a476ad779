"""Options, INFO sections and permissions mean what they mean in Valkey 9.2 with valkey-json."""
import hashlib

import eirtest
import proxies
from eirtest import wait_until
from resp_client import key_slot

BUILDS_TABLE = "local t = {} for i = 1, 100000 do t[i] = tostring(i) end return #t"


class Options(eirtest.TestCase):
    def test_maxmemory_scripts_stops_no_script(self):
        server = self.start_server(maxmemory_scripts="2mb")
        self.assertEqual(server.call("EVAL", BUILDS_TABLE, 0), 100000)
        server.call("CONFIG", "SET", "maxmemory-scripts", "2mb", "script-memory-limit", "2mb")
        self.assertIn("not enough memory", str(server.client().ask("EVAL", BUILDS_TABLE, 0)))

    def test_maxmemory_scripts_evicts_the_oldest_scripts_of_eval(self):
        client = self.start_server(maxmemory="100mb", maxmemory_scripts="1%").client()
        scripts = ["return %d --" % i + "x" * 400000 for i in range(4)]
        digests = [hashlib.sha1(script.encode()).hexdigest() for script in scripts]
        client.call("SCRIPT", "LOAD", scripts[0])
        for script in scripts:
            client.call("EVAL", script, 0)
        self.assertEqual(client.call("SCRIPT", "EXISTS", *digests), [1, 0, 1, 1])
        client.call("CONFIG", "SET", "maxmemory-scripts", 1)
        self.assertEqual(client.call("SCRIPT", "EXISTS", *digests), [1, 0, 0, 0])
        self.assertEqual(client.call("EVAL", scripts[1], 0), 1)

    def test_other_options_of_the_module_are_ignored_with_a_warning(self):
        options = {"json.debug-mode": "yes", "json.max-query-string-size": "1000"}
        log = self.start_server(**options).log()
        for option in options.items():
            self.assertIn('Option %s "%s" of a module is accepted but has no effect' % option, log)


class Info(eirtest.TestCase):
    def test_the_pairs_of_a_line_are_separated_by_commas(self):
        server = self.start_server()
        info = server.client().info("everything")
        self.assertRegex(server.call("INFO", "modules"),
                         rb"\nmodule:name=json,ver=\d+,[^;\n]*\nmodule:name=bf,ver=\d+,[^;\n]*\n")
        self.assertRegex(info["engine_0"], r"^name=LUA,[^;]*$")

    def test_the_fields_of_json_are_in_their_section(self):
        client = self.start_server().client()
        for words in "json", "json_core_metrics", "modules", "everything", "all json", "all", "":
            sections = [text for text in client.text("INFO", *words.split()).split("# ")
                        if "json_num_documents:0" in text]
            self.assertEqual([text.split()[0] for text in sections],
                             [] if words in ("all", "") else ["json_core_metrics"])

    def test_hotkeys_describes_the_last_window(self):
        client = self.start_server(hotkeys_top_k=1, hotkeys_sampling_percentage=100).client()

        def has_samples():
            client.call("GET", "k")
            return client.info("hotkeys")["hotkeys_last_window_samples"] != "0"
        wait_until(has_samples)
        self.assertEqual(client.info("all")["hotkeys_last_window_duration_ms"], "1000")
        client.call("DEBUG", "RELOAD")
        self.assertEqual(client.call("HOTKEYS", "GET"), [])


class Conditions(proxies.ProxyCase):
    def test_a_key_that_cannot_be_read_or_compared_aborts_the_transaction(self):
        cluster = self.form(3, 1, cluster_secret="sesame", cluster_share="users")
        owner = cluster.primary_of(key_slot(b"k"))
        other = next(node for node in cluster.nodes if node is not owner)
        owner.call("SADD", "{k}set", 1)
        owner.call(*"ACL SETUSER u on >p +@all ~k ~{k}set %W~{k}secret".split())
        wait_until(lambda: other.call("ACL", "GETUSER", "u"))
        for client in owner.client(), proxies.connect(other):
            self.addCleanup(client.close)
            client.call("AUTH", "u", "p")
            for condition, why in (("NX {k}secret", "NOPERM"), ("XX {k}secret", "NOPERM"),
                                   ("IFNE {k}secret 1", "NOPERM"), ("IFNE {k}set 1", "WRONGTYPE")):
                client.pipeline([("MULTI",), ("SET", "k", 1)])
                self.assertRegex(str(client.ask("EXEC", *condition.split())), "^EXECABORT.*" + why)
                self.assertIsNone(client.call("GET", "k"))


if __name__ == "__main__":
    eirtest.main()
