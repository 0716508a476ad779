"""A password that is given holds, whatever the files say, and can be changed where it was given."""
import pathlib

import eirtest

BOM = b"\xef\xbb\xbf"
OPEN = "user default on nopass ~* &* +@all\n"


class Sources(eirtest.TestCase):
    def write(self, server, name, content):
        path = pathlib.Path(server.folder, name)
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
        return path

    def with_files(self, configuration="", users=None, **variables):
        server = self.new_server(environment=variables)
        if users is not None:
            configuration += "\naclfile %s\n" % self.write(server, "users.acl", users)
        server.words = [str(self.write(server, "eir.conf", configuration)), *server.arguments()]
        return server

    def expect_passwords(self, server, admitted, refused=()):
        with server.client() as client:
            self.assertEqual(client.ask("PING").code, "NOAUTH")
            for password in refused:
                self.assertEqual(client.ask("AUTH", password).code, "WRONGPASS")
            for password in admitted:
                self.assertEqual(client.ask("AUTH", password), "OK")

    def test_the_variable_overrides_the_file_and_yields_to_an_argument(self):
        server = self.with_files("requirepass file", EIR_PASSWORD=" a\n\"b").start()
        self.expect_passwords(server, [" a\n\"b"], ["file"])
        server.words += ["--requirepass", "argument"]
        self.expect_passwords(server.restart(), ["argument"], [" a\n\"b"])
        server.stop()
        server.words[-1] = ""
        self.assertIn("an empty requirepass lets everybody in", self.refuse_to_start(server))

    def test_an_empty_password_erases_no_earlier_one(self):
        server = self.with_files("requirepass file")
        server.words += ["--requirepass", ""]
        self.assertIn("an empty requirepass lets everybody in", self.refuse_to_start(server))
        for lines, words in (("requirepass file\nrequirepass ''", []),
                             ("", ["--requirepass", "a", "--requirepass", ""])):
            server = self.with_files(lines)
            server.words += words
            self.assertIn("an empty requirepass lets everybody in", self.refuse_to_start(server))
        server = self.with_files("requirepass ''")
        server.words += ["--requirepass", ""]
        self.assertEqual(server.start().call("PING"), "PONG")

    def test_a_mounted_configuration_counts_unless_the_command_names_another(self):
        server = self.with_files("requirepass named")
        mounted = self.write(server, "mounted.conf", "requirepass mounted")
        server.environment["EIR_CONFIG_FILE"] = str(mounted)
        self.expect_passwords(server.start(), ["named"], ["mounted"])
        for words in server.words[1:], ["", *server.words[1:]]:
            server.words = words
            self.expect_passwords(server.restart(), ["mounted"])
        server.stop()
        mounted.unlink()
        mounted.mkdir()
        self.assertIn("directory", self.refuse_to_start(server))
        mounted.rmdir()
        self.assertEqual(server.start().call("PING"), "PONG")

    def test_saving_does_not_freeze_a_password_that_config_set_has_changed(self):
        for rule in "+get", "-flushall":
            server = self.with_files("requirepass a", users="").start()
            with server.client(password="a") as client:
                client.pipeline([("ACL", "SETUSER", "default", rule),
                                 ("CONFIG", "SET", "requirepass", "b"), ("ACL", "SAVE")])
            self.write(server, "eir.conf",
                       pathlib.Path(server.words[0]).read_text("utf-8") + "\nrequirepass c")
            self.expect_passwords(server.restart(), ["c"], ["a", "b"])

    def test_a_file_gives_the_same_password_however_it_was_saved(self):
        for content in b"a b", b"a b\n", BOM + b"a b\r\n", b"\na b\n\n", b"a b\r\n \r\n", b"a b\r":
            server = self.with_files(EIR_PASSWORD_FILE="password", EIR_PASSWORD="")
            self.write(server, "password", content)
            self.expect_passwords(server.start(), ["a b"])

    def test_a_doubtful_file_is_refused_with_the_cause(self):
        for content, why in ((BOM + b"\r\n", "is empty"), ("s3cr3t\nother", "several lines"),
                             ("s3cr3t \n", "white space"), ("s3cr3t".encode("utf-16"), "UTF-16")):
            server = self.with_files(EIR_PASSWORD_FILE="password")
            self.write(server, "password", content)
            log = self.refuse_to_start(server)
            self.assertRegex(log, "cannot use EIR_PASSWORD_FILE password: .*" + why)
            self.assertNotIn("s3cr3t", log)

    def test_an_open_default_user_stops_the_start(self):
        for server in (self.with_files(users=OPEN, EIR_PASSWORD="a"),
                       self.with_files("requirepass a", users=OPEN),
                       self.with_files(OPEN, EIR_PASSWORD="a")):
            self.assertIn("lets everybody in without one: delete that line",
                          self.refuse_to_start(server))

    def test_an_open_default_user_is_not_loaded(self):
        server = self.with_files(users="", EIR_PASSWORD="a").start()
        self.write(server, "users.acl", OPEN)
        self.assertIn("lets everybody in", str(server.client(password="a").ask("ACL", "LOAD")))
        self.expect_passwords(server, ["a"])

    def test_a_line_that_closes_the_default_user_wins(self):
        for rules, admitted in ("off", []), ("on +@all", []), ("on >b +@all", ["b"]):
            server = self.with_files(users="user default " + rules, EIR_PASSWORD="a").start()
            self.expect_passwords(server, admitted, ["a"])

    def test_saving_without_a_password_leaves_room_for_one(self):
        for users, save in ("", ["ACL", "SAVE"]), (None, ["CONFIG", "REWRITE"]):
            server = self.with_files(users=users).start()
            server.call(*save)
            server.environment["EIR_PASSWORD"] = "a"
            self.expect_passwords(server.restart(), ["a"])

    def test_saving_does_not_freeze_the_variable(self):
        for users, save in ("", ["ACL", "SAVE"]), (None, ["CONFIG", "REWRITE"]):
            for rules, others in ([], []), (["-keys", ">other"], ["other"]):
                server = self.with_files(users=users, EIR_PASSWORD="s3cr3t").start()
                with server.client(password="s3cr3t") as client:
                    client.call("ACL", "SETUSER", "default", *rules)
                    client.call("CONFIG", "SET", "requirepass", "s3cr3t")
                    client.call(*save)
                self.assertNotIn("s3cr3t", pathlib.Path(server.words[0]).read_text("utf-8"))
                for old, new in ("s3cr3t", "second"), ("second", "third"):
                    server.environment["EIR_PASSWORD"] = new
                    self.expect_passwords(server.restart(), [new, *others], [old])
                    server.client(password=new).call(*save)
                self.assertEqual(server.client(password="third").ask("KEYS", "*") == [], not rules)

    def test_a_rewrite_does_not_freeze_an_included_file(self):
        server = self.with_files("include secret.conf")
        self.write(server, "secret.conf", "requirepass a\nprimaryauth a")
        server.start().client(password="a").call("CONFIG", "REWRITE")
        self.write(server, "secret.conf", "requirepass b\nprimaryauth b")
        self.expect_passwords(server.restart(), ["b"], ["a"])
        self.assertEqual(server.client(password="b").call("CONFIG", "GET", "primaryauth")[1], b"b")

    def test_a_rewrite_does_not_freeze_an_included_user(self):
        server = self.with_files("include users.conf")
        self.write(server, "users.conf", "user default on >a ~* +@all")
        server.start().client(password="a").call("CONFIG", "REWRITE")
        self.write(server, "users.conf", "user default on >b ~* &* +@all")
        self.expect_passwords(server.restart(), ["b"], ["a"])
        server.client(password="b").call("CONFIG", "SET", "requirepass", "c")
        server.client(password="c").call("CONFIG", "REWRITE")
        self.expect_passwords(server.restart(), ["c"], ["b"])

    def test_a_password_that_only_the_acl_file_can_keep_is_saved(self):
        server = self.with_files(users="").start()
        server.call("CONFIG", "SET", "requirepass", "a")
        server.client(password="a").call("ACL", "SAVE")
        self.expect_passwords(server.restart(), ["a"])

        server = self.with_files(users="user default on >a ~* &* +@all", EIR_PASSWORD="a").start()
        server.client(password="a").call("ACL", "SAVE")
        server.environment.clear()
        self.expect_passwords(server.restart(), ["a"])

    def test_a_rewritten_password_can_be_edited_after_a_save(self):
        server = self.with_files("requirepass a", users="").start()
        with server.client(password="a") as client:
            client.pipeline([("CONFIG", "SET", "requirepass", "old"), ("CONFIG", "REWRITE"),
                             ("ACL", "SAVE")])
        path = pathlib.Path(server.words[0])
        path.write_text(path.read_text("utf-8").replace('"old"', "new"), "utf-8")
        self.expect_passwords(server.restart(), ["new"], ["old"])

    def test_a_saved_file_with_the_rule_requirepass_loads(self):
        sample = pathlib.Path(eirtest.ROOT, "tests/data/released/acl/requirepass.acl")
        server = self.with_files(users=sample.read_bytes(), EIR_PASSWORD="given").start()
        self.expect_passwords(server, ["given", "second"], refused=["requirepass"])
        self.assertEqual(server.client(password="given").ask("FLUSHALL").code, "NOPERM")

    def test_the_rule_requirepass_is_for_the_default_user_in_a_file(self):
        server = self.with_files(users="user default on requirepass +@all")
        self.assertIn("that option, which is not set", self.refuse_to_start(server))
        server = self.with_files("requirepass a", users="user app on requirepass")
        self.assertIn("Syntax error", self.refuse_to_start(server))
        client = self.with_files("requirepass a").start().client(password="a")
        self.assertIn("Syntax error", str(client.ask("ACL", "SETUSER", "default", "requirepass")))


if __name__ == "__main__":
    eirtest.main()
