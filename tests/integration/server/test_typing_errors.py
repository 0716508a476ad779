"""Tests that a mistyped option is reported with Valkey's error message, followed by a hint about
what was probably meant."""
import subprocess

import eirtest

ARGUMENT = "This option is on the command line, not in a file."
EQUALS = "A space stands between an option and its value, not '='."
COMMAS = "Values are separated by spaces, not by commas."


class TypingErrors(eirtest.TestCase):
    def refusal(self, words, text=""):
        done = subprocess.run([eirtest.eir_server(), *words.split(), "--check-config"], input=text,
                              text=True, capture_output=True, check=False)
        self.assertEqual(done.returncode, 1, done.stdout)
        return done.stderr

    def advice(self, words, text=""):
        lines = self.refusal(words, text).splitlines()
        self.assertEqual(lines[:2], ["", "*** FATAL CONFIG FILE ERROR (Version 9.1.2) ***"])
        return lines[5:]

    def test_on_the_command_line(self):
        for words, *advice in (
                ("--cluster-seed x", "Did you mean --cluster-seeds?"),
                ("--cluster-replicas 1", "Did you mean --cluster-replicas-per-shard?"),
                ("--cluster_enabled yes", "Did you mean --cluster-enabled?"),
                ("--max-memory 1gb", "Did you mean --maxmemory?"),
                ("--prot 7100", "Did you mean --port?"),
                ("--password x", "Did you mean --requirepass?"),
                ("-p 7100", "Did you mean --port?"),
                ("-port 7100", "Did you mean --port?"),
                ("--port=7100", EQUALS),
                ("--prot=7100", EQUALS, "Did you mean --port?"),
                ("--hz 20 -p 7100", "Options begin with two dashes, and have no short forms."),
                ("--hz 20 eir.conf", "The configuration file must be the first argument."),
                ("--config eir.conf", "The configuration file is the first argument, by itself."),
                ("--save 900,1", COMMAS),
                ("--latency-tracking-info-percentiles 50,99", COMMAS),
                ("--nothing-like-it 1",),
                ("--" + "long" * 100 + " 1",)):
            with self.subTest(words):
                self.assertEqual(self.advice(words), [ARGUMENT, *advice])

    def test_in_a_file(self):
        for line, *advice in (("--port 7100", "Did you mean port?"),
                              ("appendOnlyy yes", "Did you mean appendonly?"),
                              ("inclde more.conf", "Did you mean include?"),
                              ("include",),
                              ("port = 7100", EQUALS),
                              ("port: 7100", EQUALS.replace("=", ":")),
                              ("port 7100 # mine", "A comment needs a line of its own.")):
            with self.subTest(line):
                self.assertEqual(self.advice("- --hz 20", line), advice)
                self.assertEqual(self.advice("--include /dev/stdin", line), advice)

    def test_a_password_behind_an_equals_sign_is_not_repeated(self):
        said = self.refusal("--requirepass=hidden")
        self.assertIn(EQUALS, said)
        self.assertNotIn("hidden", said)

    def test_whoever_asks_for_sentinel_is_told_of_sentinel_port(self):
        self.assertIn("sentinel-port", self.refusal("--sentinel"))
        self.assertIn("sentinel-port", self.refusal("-", "sentinel monitor name 127.0.0.1 1 2"))

    def test_commas_separate_seeds(self):
        server = self.start_server(cluster_seeds="127.0.0.1:1,127.0.0.1:2@3, [::1]:4")
        self.assertEqual(server.call("CONFIG", "GET", "cluster-seeds")[1],
                         b"127.0.0.1:1 127.0.0.1:2@3 [::1]:4")


if __name__ == "__main__":
    eirtest.main()
