"""Tests the tools' messages for mistyped command lines, and the default values of eir-cli
--cluster."""
import json
import os
import pathlib
import re
import tempfile

import cli
import eirtest
from formats.rdb_files import snapshot


def run(*words, program=None):
    done = cli.run(program or eirtest.eir_cli(), *words)
    return done.status, done.out.decode(), done.err.decode().splitlines()


class Mistakes(eirtest.TestCase):
    def test_an_option_keeps_the_line_of_valkey_and_gets_advice(self):
        for words, advice in (
                (["--bigkey"], "Did you mean --bigkeys?"),
                (["-tls"], "Did you mean --tls?"),
                (["--no_auth_warning"], "Did you mean --no-auth-warning?"),
                (["--port"], "Did you mean -p?"),
                (["--password=word"], "Did you mean -a?"),
                (["--user=me"], "A space stands between an option and its value."),
                (["-p7000"], "A space stands between an option and its value."),
                (["-D"], None),
                (["--cluster", "create", "--replicas"], "Did you mean --cluster-replicas?"),
                (["--cluster", "backup", "--cluster-kep"], "Did you mean --cluster-keep?"),
                (["--cluster", "backup", "--cluster-keep"], None),
                (["--cluster", "check", "--zebra"], None),
                (["-"], None),
                (["--" + "x" * 80], None)):
            first = "Unrecognized option or bad number of args for: '%s'" % words[-1]
            self.assertEqual(run(*words), (1, "", [first, advice] if advice else [first]))
        self.assertEqual(run("--thread", program=eirtest.eir_benchmark())[2][:2],
                         ['Invalid option "--thread" or option argument missing',
                          "Did you mean --threads?"])

    def test_the_nearest_subcommand_and_verb(self):
        self.assertEqual(run("--cluster", "chek"),
                         (1, "", ["Unknown --cluster subcommand", "Did you mean check?"]))
        self.assertIn("did you mean status?", run("--cluster", "local", "stauts")[2][0])
        self.assertIn("did you mean --shards?", run("--cluster", "local", "up", "--shard", 1)[2][0])

    def test_help_for_one_subcommand(self):
        for words in (["backup", "--help"], ["backup", "a:1", "b", "--help"], ["backup", "-h"]):
            status, out, _ = run("--cluster", *words)
            self.assertEqual(status, 0)
            self.assertIn("--cluster-keep", out)
            self.assertNotIn("--cluster-slots", out)
        self.assertEqual(run("--cluster", "help", "backup")[:2], (0, out))
        self.assertEqual(run("--cluster", "--help")[:2], (0, run("--cluster", "help")[1]))

    def test_a_restore_refuses_a_database_and_changes_nothing(self):
        node = self.start_cluster(shards=1, replicas=0).nodes[0]
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.assertEqual(run("-c", "-e", "-u", "valkey://%s/0" % node.address, "--cluster",
                             "backup", node.address, folder, "--cluster-yes")[0], 0)
        node.call("SET", "today", "kept")
        flush = "--cluster-flush", node.client().cluster_info()["eir_cluster_id"]
        for words, name in ((["-n", 3], "-n"), (["-n", 0], "-n"),
                            (["--cluster-simulate"], "--cluster-simulate"),
                            (["-u", "valkey://%s/3" % node.address], "A database in -u")):
            status, out, err = run("--json", *words, "--cluster", "restore", node.address, folder,
                                   *flush)
            why = name + " is no option of --cluster restore"
            self.assertEqual((status, err, json.loads(out)["error"]), (1, [why], why))
        self.assertEqual(node.call("GET", "today"), b"kept")

    def test_what_would_be_dropped_without_a_word_is_refused(self):
        node = self.start_server()
        node.call("SET", "today", "kept")
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "cluster")
        uri = "valkey://%s/0" % node.address
        for words, why in (
                (["-n", 3, "-u", uri, "FLUSHDB"], "-n names database 3, and -u database 0"),
                (["-c", "-p", node.port, "--scan"], "-c is no option of --scan"),
                (["--cluster", "restore", node.address, folder, "--cluster-abort"],
                 "either a backup"),
                (["-a", "word", "--cluster", "local", "up", "--port", 0, "--dir", folder],
                 "--option requirepass=")):
            status, out, err = run(*words)
            self.assertEqual(status, 1, words)
            self.assertIn(why, out + "".join(err))
        self.assertFalse(folder.exists())
        self.assertEqual(run("-n", 0, "-u", uri, "GET", "today")[:2], (0, "kept\n"))
        self.assertEqual(run("-u", uri, "-n", 3, "DBSIZE")[:2], (0, "0\n"))

    def test_each_subcommand_takes_the_options_of_its_help_and_not_those_of_a_mode(self):
        sections = re.findall(r"^  ([a-z-]+) .*\n((?: {17}--.*\n)*)", run("--cluster", "help")[1],
                              re.M)
        self.assertGreater(len(sections), 18)
        for name, lines in sections:
            if name == "help":
                continue
            words = [word for option, value in re.findall(r"(--\S+)( <)?.*", lines)
                     for word in ([option, "1"] if value else [option])]
            verb = name.replace("standby", "standby follow")
            # The first option that is refused is named, so all before --pattern are taken.
            self.assertEqual(
                run(*words, "--pattern", "x", "--cluster", name, "follow")[2],
                ["--pattern is no option of --cluster " + verb])

    def test_eir_check_refuses_what_it_would_ignore(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        rdb, aof, meta = (folder / name for name in ("dump.rdb", "a.aof", "nodes.conf.meta"))
        rdb.write_bytes(snapshot())
        aof.write_bytes(b"*1\r\n$4\r\nPING\r\n")
        meta.write_bytes(b"")
        for words, why in (
                (["--rdb", "--truncate-to-timestamp", 1, aof], "--rdb is no option"),
                (["--aof", "--stats", aof], "--stats is no option of the check of an AOF"),
                (["--stats", aof], "--stats is no option of the check of an AOF"),
                (["--output", folder / "out", aof], "--output is no option of the check of an AOF"),
                (["--output", folder / "out", rdb], "--output needs --stats"),
                (["--stats", "--output", f"{folder}/./dump.rdb", rdb], "would overwrite"),
                (["--format", "csv", rdb], "--format needs --stats"),
                (["--fix", meta], "--fix is no option of the check of metadata"),
                (["--fix", "-"], "--fix is no option of the check of standard input")):
            status, _, err = run(*words, program=eirtest.eir_check())
            self.assertEqual(status, 1)
            self.assertIn(why, err[0])

    def test_a_port_in_the_wrong_place(self):
        port = self.new_server().port
        status, _, err = run("--cluster", "backup", "127.0.0.1", port)
        self.assertEqual(status, 1)
        self.assertIn("Usage: eir-cli --cluster backup", err[-1])
        self.assertIn("-h takes only the host, and -p the port.",
                      run("-h", "127.0.0.1:%d" % port, "PING")[2])

    def test_other_spellings_of_level_and_zone(self):
        node = self.start_server(cluster_enabled="yes").address
        self.assertEqual(run("--cluster", "events", node, "--level", "WARNING")[0], 0)
        for zone, status in ("+0100", 0), ("-0930", 0), ("+0160", 1), ("+010", 1):
            self.assertEqual(
                run("--cluster", "events", node, "--since", "2026-03-01T16:50" + zone)[0], status)

    def test_slots_of_a_node_that_refuses_the_login_are_not_called_uncovered(self):
        first, second = self.start_cluster(shards=2, replicas=0).nodes
        second.call("CONFIG", "SET", "requirepass", "new")
        node = first.address
        for words in (["check", node], ["check", node, "-a", "old"],
                      ["fix", node, "--cluster-fix-with-unreachable-primaries", "--cluster-yes"]):
            status, out, _ = run("--cluster", *words)
            self.assertEqual(status, 1)
            self.assertIn("8192 slots could not be checked", out)
            self.assertNotIn("are covered by nodes", out)
        self.assertEqual(len(first.call("CLUSTER", "SLOTS")), 2)

    def test_lists_with_commas(self):
        node = self.new_server().address
        for words, advice in ((["create", node + "," + node], "Spaces stand between"),
                              (["check", node + "," + node], "one node is enough"),
                              (["rebalance", node, "--cluster-weight", "a=1,b=2"], "Spaces stand")):
            status, _, err = run("--cluster", *words)
            self.assertEqual(status, 1)
            self.assertIn(advice, err[1])

    def test_host_and_port_are_defaults(self):
        node = self.start_server(cluster_enabled="yes")
        node.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        eirtest.wait_until(lambda: b"cluster_state:ok" in node.call("CLUSTER", "INFO"))
        for words, said in ((["check"], "All 16384 slots covered"),
                            (["check", "127.0.0.1"], "All 16384 slots covered"),
                            (["check", "127.0.0.1", node.port], "All 16384 slots covered"),
                            (["call", "ECHO", "hello"], ": hello")):
            status, out, err = run("-p", node.port, "--cluster", *words)
            self.assertEqual(status, 0, err)
            self.assertIn(said, out)
        with tempfile.TemporaryDirectory() as folder:
            for words in ([folder + "/a"], ["127.0.0.1", folder + "/b"]):
                self.assertEqual(run("-p", node.port, "--cluster", "backup", *words)[0], 0)
                self.assertTrue(os.listdir(words[-1]))
        self.assertIn("valid address", run("-p", node.port, "--cluster", "check", node.port)[2][0])
        self.assertEqual(run("-p", node.port, "--cluster", "del-node")[2],
                         ["[ERR] Wrong number of arguments for specified --cluster sub command",
                          "Usage: eir-cli --cluster del-node host:port node_id"])

    def test_only_scripts_read_of_valkey(self):
        port = self.new_server().port
        self.assertIn("Could not connect to Valkey at", run("-p", port, "PING")[2][0])
        with tempfile.TemporaryDirectory() as home:
            prompt = cli.Prompt("-p", port, "PING", home=home)
            prompt.expect("Could not connect to the server at 127.0.0.1:%d" % port)
            self.assertEqual(prompt.wait(), 1)


if __name__ == "__main__":
    eirtest.main()
