"""Tests Eir with the configuration and ACL files of Redis. Eir must either start, or name what it
refuses and give a reason."""
import pathlib

import eirtest

NO_EFFECT = "is accepted but has no effect"


class Files(eirtest.TestCase):
    def with_file(self, text, *words, program=None):
        server = self.new_server(program=program, words=[
            "{folder}/redis.conf", "--port", "{port}", "--bind", "127.0.0.1", *words])
        self.path(server).write_text(text, encoding="utf-8")
        return server

    @staticmethod
    def path(server, name="redis.conf"):
        return pathlib.Path(server.folder, name)

    def value(self, server, name):
        return server.call("CONFIG", "GET", name)[1].decode()


class Options(Files):
    def test_what_is_ignored_is_logged_unknown_to_clients_and_kept_by_a_rewrite(self):
        lines = ["lookahead 16", "repl-rdb-channel no", "search-workers 4711", "ts-num-threads 2",
                 'backupdirname "backupdir"', "hash-min-template-entries 0", 'preload-file ""',
                 "cluster-bus-port-protected-mode no", "repl-compression-max-latency 100",
                 "loadmodule /usr/local/lib/redis/modules//rejson.so", "loadmodule redisbloom.so A"]
        server = self.with_file("\n".join(lines), "--loglevel", "warning").start()
        for line in lines:
            name = line.split()[0]
            self.assertRegex(server.log(), f"Option {name} .*{NO_EFFECT}: ")
            self.assertEqual(server.call("CONFIG", "GET", name), [])
            with self.assertRaisesRegex(eirtest.ReplyError, "Unknown option"):
                server.call("CONFIG", "SET", name, 1)
        server.call("CONFIG", "REWRITE")
        self.assertEqual(self.path(server).read_text().splitlines()[:len(lines)], lines)
        server.restart()

    def test_values_are_translated_at_the_start_only(self):
        for name, value, result, warning in (
                ("notify-keyspace-events", "Kag", "gK", "class 'a' is left out"),
                ("repl-compression", "0", "no", ""),
                ("repl-compression", "22", "yes", "the level is left out"),
                ("repl-diskless-load", "flushdb", "flush-before-load", NO_EFFECT),
                ("cluster-slot-stats-enabled", "cpu net", "yes", ""),
                ("cluster-slot-stats-enabled", '"net mem"', "yes", "mem is left out"),
                ("cluster-slot-stats-enabled", "mem", "no", "mem is left out")):
            server = self.with_file(f"{name} {value}").start()
            self.assertEqual(self.value(server, name), result)
            self.assertIn(warning, server.log())
            with self.assertRaisesRegex(eirtest.ReplyError, "CONFIG SET failed"):
                server.call("CONFIG", "SET", name, value.strip('"'))

    def test_what_would_differ_in_silence_and_what_is_misspelt_is_refused(self):
        for line, reason in (
                ("maxmemory-policy allkeys-lrm", "allkeys-lrm is a policy of Redis"),
                ("maxmemory-policy VOLATILE-LRM", "volatile-lru is the closest"),
                *((f"notify-keyspace-events AK{letter}", f"class '{letter}' of Redis")
                  for letter in "ocSTIV"),
                ("notify-keyspace-events Kaq", "Invalid event class"),
                ("loadmodule /opt/auth.so", "loadmodule is not supported"),
                ("loadmodule /opt/not-rejson.so", "loadmodule is not supported"),
                ("cluster-slot-stats-enabled nett", "must be 'yes' or 'no'"),
                ("preload-file rdb:/seed.rdb", "preload-file is not supported"),
                ("tls-expected-peer-name a b", "tls-expected-peer-name is not supported"),
                ("cluster-bus-port-protected-mode yes", "protected-mode is not supported"),
                ("repl-compression 23", "must be one of"),
                ("lookahead many", "integer"),
                ("lookahead", "wrong number of arguments"),
                ("lookahed 16", "Bad directive"),
                ("ts-port 6380", "Bad directive")):
            log = self.refuse_to_start(self.with_file(f"hz 10\n{line}\nhz 11\n"))
            self.assertIn(f"at line 2\n>>> '{line}'", log)
            self.assertIn(reason, log)

    def test_the_command_line_overrides_a_refused_value(self):
        server = self.with_file("maxmemory-policy allkeys-lrm\nnotify-keyspace-events AKo\n",
                                "--maxmemory-policy", "allkeys-lfu",
                                "--notify-keyspace-events", "AK").start()
        self.assertEqual(self.value(server, "maxmemory-policy"), "allkeys-lfu")
        self.assertEqual(self.value(server, "notify-keyspace-events"), "AK")
        self.with_file("preload-file rdb:/seed.rdb\n", "--preload-file", "").start()

    def test_rules_may_name_the_commands_of_redis_8_10(self):
        names = "himport himport|set lmovem blmovem sunioncard sdiffcard backup backup|seal".split()
        rules = " ".join("-" + name for name in names)
        server = self.with_file(f"user a on nopass +@all {rules} -get").start()
        self.assertRegex(server.call("ACL", "LIST")[0], rb"\+@all -get$")

    def test_a_command_of_redis_may_be_renamed(self):
        server = self.with_file('rename-command TRIMSLOTS ""').start()
        self.assertIn("Ignoring rename-command TRIMSLOTS", server.log())


class Rules(Files):
    WRITTEN = ("user a on nopass ~* +@all -@cuckoo -get -XNACK -cluster|migration -ft.config|set\n"
               "user b on nopass -@all +@topk +cf.info +ping (~k* +@array +vadd +get)\n")
    LISTED = ["user a on nopass ~* resetchannels +@all -get",
              "user b on nopass resetchannels -@all +ping (~k* resetchannels -@all +get)"]

    def with_users(self, text):
        server = self.with_file("aclfile users.acl")
        self.path(server, "users.acl").write_text(text, encoding="utf-8")
        return server

    def test_rules_about_what_eir_lacks_are_logged_and_left_out(self):
        for server, save, name in ((self.with_file(self.WRITTEN), "CONFIG REWRITE", "redis.conf"),
                                   (self.with_users(self.WRITTEN), "ACL SAVE", "users.acl")):
            server.start()
            self.assertIn("saved: -@cuckoo -XNACK -cluster|migration -ft.config|set +@topk "
                          "+cf.info +@array +vadd\n", server.log())
            self.assertEqual([line.decode() for line in server.call("ACL", "LIST")[:2]],
                             self.LISTED)
            server.call(*save.split())
            self.assertEqual(self.path(server, name).read_text().splitlines()[:2], self.LISTED)

    def test_clients_cannot_name_them(self):
        client = self.with_users(self.WRITTEN).start().client()
        self.assertEqual(client.call("ACL", "LOAD"), "OK")
        for rule in "-@cuckoo", "+xnack", "(+cf.info)":
            self.assertIn("Unknown command or", str(client.ask("ACL", "SETUSER", "a", rule)))
        self.assertIn("Unknown category", str(client.ask("ACL", "CAT", "array")))

    def test_a_misspelt_rule_is_refused(self):
        for rule in "-@jsn", "-config.set", "-cf.add,-flushall", "-cluster|migraton", "-json.":
            for prepare in self.with_file, self.with_users:
                log = self.refuse_to_start(prepare(f"user a on +@all -@cuckoo {rule}"))
                self.assertIn(f"'{rule}'", log)


@eirtest.needs_redis
class WrittenByRedis(Files):
    def test_every_option_and_every_name_in_a_rule(self):
        redis = self.with_file("enable-debug-command yes", program=eirtest.redis()).start()
        client = redis.client()
        commands = sorted(name.decode() for name in client.call("COMMAND", "LIST"))
        names = commands + ["@" + name.decode() for name in client.call("ACL", "CAT")]
        for number, name in enumerate(names):
            client.call("ACL", "SETUSER", f"deny{number}", "on", "+@all", "-" + name)
            client.call("ACL", "SETUSER", f"allow{number}", "on", f"(+{name})")
        # Make Redis write all options to its configuration file, including hidden ones and those
        # with default values.
        client.call("DEBUG", "CONFIG-REWRITE-FORCE-ALL")
        text = self.path(redis).read_text()

        server = self.with_file(text, "--dir", "{folder}").start()
        self.assertEqual(server.call("ACL", "USERS"), client.call("ACL", "USERS"))
        retired = {"dynamic-hz", "io-threads-do-reads", "sanitize-dump-payload", "user", "#"}
        for name in {line.split()[0] for line in text.splitlines()} - retired:
            if not server.call("CONFIG", "GET", name):
                self.assertRegex(server.log(), f"Option {name} .*{NO_EFFECT}")


if __name__ == "__main__":
    eirtest.main()
