"""Real-world configuration files: from other servers, other editors and older versions."""
import os

import eirtest


class Files(eirtest.TestCase):
    def new_with(self, text, *words):
        """Returns an unstarted server whose configuration file holds `text`. On its command line,
        --port and --bind follow the file."""
        server = self.new_server(words=["{folder}/eir.conf", "--port", "{port}",
                                        "--bind", "127.0.0.1", *words])
        content = text.encode() if isinstance(text, str) else text
        with open(os.path.join(server.folder, "eir.conf"), "wb") as file:
            file.write(content)
        return server

    def start_with(self, text, *words):
        return self.new_with(text, *words).start()

    def refusal_of(self, text, *words):
        return self.refuse_to_start(self.new_with(text, *words))


class Renames(Files):
    def test_a_command_that_is_missing_here_is_switched_off_already(self):
        server = self.start_with('rename-command STRALGO ""\nrename-command Migrate move-away\n'
                                 'rename-command move-away ""\nrename-command FT.SEARCH ""\n')
        self.assertIn("rename-command STRALGO", server.log())
        self.assertEqual(server.client().ask("MOVE-AWAY").code, "ERR")

    def test_a_name_that_nobody_knows_may_be_a_slip(self):
        self.assertIn(">>> 'rename-command FLUSHAL \"\"'",
                      self.refusal_of('port 1\nrename-command FLUSHAL ""\n'))

    def test_a_command_may_keep_its_name(self):
        server = self.start_with("rename-command KEYS KEYS\nrename-command GET get\n")
        self.assertEqual(server.call("KEYS", "*"), [])
        self.assertIsNone(server.call("GET", "k"))


class Users(Files):
    def test_the_default_user_has_several_passwords_until_requirepass_is_set(self):
        server = self.start_with("user default on >one >two ~* &* +@all\n")
        with server.client() as client:
            self.assertEqual(client.ask("PING").code, "NOAUTH")
            self.assertEqual(client.ask("AUTH", "three").code, "WRONGPASS")
            for password in "one", "two":
                self.assertEqual(client.call("AUTH", password), "OK")
            self.assertEqual(client.call("CONFIG", "REWRITE"), "OK")
        server.restart()
        with server.client(password="two") as client:
            self.assertEqual(client.call("CONFIG", "SET", "requirepass", "new"), "OK")
            self.assertEqual(client.ask("AUTH", "two").code, "WRONGPASS")
            self.assertEqual(client.call("AUTH", "new"), "OK")

    def test_a_file_of_an_older_server_leaves_the_channels_open(self):
        server = self.start_with("user default on nopass ~* +@all\n")
        self.assertEqual(server.call("PUBLISH", "c", "m"), 0)

    def test_a_password_may_hold_any_byte(self):
        password = bytes(range(256)) + b" \"' "
        primary = self.start_with("")
        with primary.client() as client:
            self.assertEqual(client.call("CONFIG", "SET", "requirepass", password), "OK")
            self.assertEqual(client.call("AUTH", password), "OK")
            self.assertEqual(client.ask("AUTH", b"").code, "WRONGPASS")
            self.assertEqual(client.call("CONFIG", "REWRITE"), "OK")
        primary.restart()
        replica = self.start_with("replicaof 127.0.0.1 %d\n" % primary.port)
        replica.call("CONFIG", "SET", "primaryauth", password)
        eirtest.wait_until(lambda: replica.client().info("replication")["master_link_status"]
                           == "up", what="the replica has logged in")
        with primary.client() as client:
            client.call("AUTH", password)
            self.assertEqual(client.call("CONFIG", "GET", "requirepass")[1], password)


class Hidden(Files):
    def test_what_tools_of_others_set_at_every_start_is_taken(self):
        server = self.start_with("key-load-delay 0\n", "--rdb-key-save-delay", "0",
                                 "--loading-process-events-interval-bytes", "4096",
                                 "--debug-context", "suite", "--cluster-ping-interval", "100")
        with server.client() as client:
            self.assertEqual(client.call("CONFIG", "GET", "debug-context"),
                             [b"debug-context", b"suite"])
            self.assertEqual(client.call("CONFIG", "GET", "debug-cont*"), [])

    def test_loading_and_saving_take_the_time_that_was_asked_for(self):
        server = self.start_with("save 3600 1000000\nenable-debug-command yes\n")
        with server.client() as client:
            client.call("DEBUG", "POPULATE", 20)
            client.call("CONFIG", "SET", "rdb-key-save-delay", 100000)
            client.call("BGSAVE")
            self.assertEqual(client.info("persistence")["rdb_bgsave_in_progress"], "1")
            eirtest.wait_until(lambda: client.info("persistence")["rdb_bgsave_in_progress"] == "0")
        server.kill()
        server.words += ["--key-load-delay", "500000"]
        server.start(wait=False)
        eirtest.wait_until(lambda: server.client().ask("GET", "k").code == "LOADING",
                           what="a command that is answered while data are loaded")
        server.call("CONFIG", "SET", "key-load-delay", 0)
        eirtest.wait_until(lambda: server.client().ask("DBSIZE") == 20)


class Modes(Files):
    def test_what_is_no_server_is_called_by_its_name(self):
        for words, said in ((["{folder}/eir.conf", "--sentinel"], "There is no Sentinel mode"),
                            (["--check-system"], "no system check"),
                            (["{folder}"], "Is a directory")):
            self.assertIn(said, self.refuse_to_start(self.new_server(words=words)))


class Encryption(Files):
    def test_nothing_is_sent_in_the_clear_that_was_to_be_encrypted(self):
        for line in "tls-port 7000", "tls-replication yes", "tls-cluster yes":
            said = self.refusal_of("tls-cert-file /x\n%s\n" % line)
            self.assertIn("Failed to configure TLS", said)
        self.start_with("tls-port 7000\n", "--tls-port", "0")


if __name__ == "__main__":
    eirtest.main()
