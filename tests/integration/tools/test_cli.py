"""eir-cli as a person uses it: the prompt, its history and completion, subscriptions, redirects."""
import os
import subprocess
import tempfile

import eirtest
from cli import Prompt


class Cli(eirtest.TestCase):
    def prompt(self, server, *args):
        home = tempfile.TemporaryDirectory()
        self.addCleanup(home.cleanup)
        prompt = Prompt("-p", str(server.port), *args, home=home.name)
        prompt.expect("127.0.0.1:%d> " % server.port)
        return prompt, home.name

    def test_the_prompt_runs_lines_and_remembers_them(self):
        server = self.start_server()
        prompt, home = self.prompt(server)
        prompt.type("SET greeting 'hello world'\r")
        prompt.expect("OK")
        prompt.type("GET greeting\r")
        prompt.expect('"hello world"')
        for line in ("AUTH user hidden-word", "auth hidden-word", "1 auth hidden-word",
                     "1 CONFIG SET requirepass hidden-word surplus", "HGET auth ordinary surplus",
                     "SENTINEL SET name auth-pass hidden-word",
                     "CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE x AUTH user hidden-word"):
            prompt.type(line + "\r")
            prompt.expect("(error)")
        prompt.type("AUTH it's-a-hidden-word\r")
        prompt.expect("Invalid argument")
        self.assertEqual(prompt.end(), 0)
        with open(os.path.join(home, ".eircli_history"), encoding="utf-8") as history:
            text = history.read()
        self.assertIn("greeting", text)
        self.assertIn("ordinary", text)
        self.assertNotIn("hidden-word", text)

    def test_tab_completes_a_command(self):
        server = self.start_server()
        prompt, _ = self.prompt(server)
        prompt.type("incrbyf\t")
        prompt.type("number 1.5\r")
        prompt.expect('"1.5"')
        self.assertEqual(prompt.end(), 0)
        self.assertEqual(server.call("GET", "number"), b"1.5")

    def test_the_prompt_shows_database_and_transaction(self):
        server = self.start_server()
        prompt, _ = self.prompt(server)
        prompt.type("select 1\r")
        prompt.expect("127.0.0.1:%d[1]> " % server.port)
        prompt.type("multi\r")
        prompt.expect("127.0.0.1:%d[1](TX)> " % server.port)
        prompt.type("discard\r")
        prompt.expect("127.0.0.1:%d[1]> " % server.port)
        self.assertEqual(prompt.end(), 0)

    def test_the_prompt_outlives_its_server(self):
        server = self.start_server()
        prompt, _ = self.prompt(server)
        server.vanish()
        prompt.type("ping\r")
        prompt.expect("Could not connect")
        prompt.expect("not connected> ")
        server.start()
        prompt.type("ping\r")
        prompt.expect("PONG")
        self.assertEqual(prompt.end(), 0)

    def test_a_subscriber_prints_messages_until_it_is_interrupted(self):
        server = self.start_server()
        for protocol in ("-2", "-3"):
            prompt, _ = self.prompt(server, protocol)
            prompt.type("subscribe news\r")
            prompt.expect('1) "subscribe"')
            prompt.expect("(integer) 1")
            self.assertEqual(server.call("PUBLISH", "news", "rain"), 1)
            prompt.expect('"rain"')
            prompt.type("\x03")
            prompt.expect("127.0.0.1:%d> " % server.port)
            eirtest.wait_until(lambda: server.call("PUBLISH", "news", "sun") == 0)
            self.assertEqual(prompt.end(), 0)

    def test_a_connection_that_is_refused_is_an_exit_status(self):
        done = subprocess.run([eirtest.eir_cli(), "-p", str(eirtest.free_port()), "ping"],
                              capture_output=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn(b"Connection refused", done.stderr)

    def test_tls_without_its_files_says_so(self):
        port = str(eirtest.free_port())
        for words in (["--tls"], ["-u", "valkeys://user:secret@127.0.0.1:%s" % port]):
            done = subprocess.run([eirtest.eir_cli(), "-p", port, *words, "--cert", "/x", "PING"],
                                  capture_output=True, timeout=120, check=False)
            self.assertEqual((done.stdout, done.returncode), (b"", 1))
            self.assertIn(b"Failed to load certificate: /x", done.stderr)
            self.assertNotIn(b"secret", done.stderr)


class Redirects(eirtest.TestCase):
    def test_moved_is_followed_where_it_is_asked_for(self):
        cluster = self.start_cluster(replicas=0)
        key = eirtest.key_in_slot(eirtest.SLOT_COUNT - 1)
        owner = cluster.primary_of(eirtest.SLOT_COUNT - 1)
        other = next(node for node in cluster.nodes if node is not owner)
        words = [eirtest.eir_cli(), "-p", str(other.port), "-c"]
        subprocess.run(words + ["SET", key, "v"], check=True, timeout=120, capture_output=True)
        self.assertEqual(owner.call("GET", key), b"v")
        for client in filter(None, [eirtest.eir_cli(), eirtest.peer("valkey-cli")]):
            words[0] = client
            shown = subprocess.run(words + ["--no-raw", "GET", key], check=True, timeout=120,
                                   capture_output=True).stdout
            self.assertEqual(shown, b'"v"\n')
            # A session says where it goes, because it stays there.
            shown = subprocess.run(words, input=b"GET %s\nDBSIZE\n" % key.encode(), check=True,
                                   timeout=120, capture_output=True).stdout
            self.assertEqual(shown, b"-> Redirected to slot [16383] located at 127.0.0.1:%d\nv\n1\n"
                             % owner.port)


if __name__ == "__main__":
    eirtest.main()
