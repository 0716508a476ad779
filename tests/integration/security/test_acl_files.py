"""ACL users in files: the ACL file, `user` lines, and that no mistake grants access."""
import os
import pathlib
import unittest

import eirtest
from hosts.environments import Place, may_unshare
from hosts.machines import Machine, Node, may_make_networks

SAMPLE = pathlib.Path(eirtest.ROOT, "tests/data/released/acl/users.acl")
OPEN = "the default user is open"


def write(server, name, text):
    path = pathlib.Path(server.folder, name)
    path.write_text(text, encoding="utf-8")
    return path


def is_unsaved(client):
    return client.info("stats")["eir_acl_unsaved"] == "1"


class AclFile(Place):
    def with_file(self, text, **options):
        server = self.new_server(aclfile="users.acl", **options)
        return server, write(server, "users.acl", text)

    def opens_the_sample(self, **options):
        server, path = self.with_file(SAMPLE.read_text(), **options)
        app = server.start().client(user="app", password="next")
        self.assertEqual(app.pipeline([("SET", "app:1", 1), ("LPUSH", "jobs:1", 1),
                                       ("GET", "odd)")]), ["OK", 1, None])
        self.assertEqual(app.ask("SET", "shared:1", 1).code, "NOPERM")
        return server, path

    def test_the_released_sample_opens_and_is_saved_as_it_was(self):
        server, path = self.opens_the_sample()
        path.unlink()
        server.client(password="admin").call("ACL", "SAVE")
        self.assertEqual(path.read_text(), SAMPLE.read_text())
        self.assertEqual(path.stat().st_mode & 0o777, 0o600)

    @eirtest.needs_peer
    def test_valkey_opens_the_released_sample(self):
        self.opens_the_sample(program=eirtest.peer("valkey-server"))

    def test_default_keeps_requirepass_where_the_file_does_not_name_it(self):
        server, _ = self.with_file("user a on >x", requirepass="secret")
        admin = server.start().client(password="secret")
        for _ in range(2):
            self.assertEqual(server.client().ask("PING").code, "NOAUTH")
            admin.call("ACL", "LOAD")
        self.assertNotIn(OPEN, server.log())
        self.assertNotIn("The default user has no password", server.log())

    def test_an_open_default_is_a_warning(self):
        plain = self.start_server(loglevel="warning")
        self.assertIn("The default user has no password", plain.log())
        for text in "user a on >x", "user default on nopass +ping":
            server, _ = self.with_file(text, loglevel="warning")
            self.assertIn(OPEN, server.start().log())

    def test_loading_changes_and_closes_clients(self):
        server, path = self.with_file("user a on nopass +ping\r\n\n  user b  on nopass +ping ")
        server.start()
        stays, goes = (server.client(user=name, password="x") for name in "ab")
        path.write_text("user a off +echo\n")
        server.call("ACL", "LOAD")
        self.assertEqual((stays.ask("PING").code, stays.call("ECHO", 1)), ("NOPERM", b"1"))
        self.assertEqual(goes.read_until_closed(), b"")

    def test_every_wrong_line_is_told_and_nothing_changes(self):
        server, path = self.with_file("user old\n")
        server.start()
        path.write_text("user new\nx\nuser a >my s3cr3t\nuser b +nosuch\nuser a\n"
                        "user c (+get >s3cr3t\nuser d\v>s3cr3t\n")
        errors = (
            "users.acl:2 should start with user keyword followed by the username. "
            "users.acl:3: Syntax error. users.acl:4: Error in applying operation '+nosuch': "
            "Unknown command or category name in ACL. WARNING: Duplicate user 'a' found on line 5. "
            "users.acl:6: Unmatched parenthesis in acl selector. "
            "users.acl:7: username contains invalid characters. WARNING: ACL errors detected, no "
            "change to the previously active ACL rules was performed")
        self.assertEqual(str(server.client().ask("ACL", "LOAD")), "ERR " + errors)
        self.assertEqual(server.call("ACL", "USERS"), [b"default", b"old"])
        server.stop()
        self.assertIn("because of ACL errors: " + errors, self.refuse_to_start(server))
        path.unlink()
        self.assertIn("'users.acl': No such file or directory", self.refuse_to_start(server))

    def test_info_says_what_is_not_saved(self):
        client = self.with_file("user a on")[0].start().client()
        for words, expected in (("SETUSER a on", False), ("SETUSER a off", True),
                                ("SETUSER a on", False), ("SETUSER b", True), ("SAVE", False),
                                ("DELUSER a", True), ("LOAD", False)):
            client.call("ACL", *words.split())
            self.assertEqual(is_unsaved(client), expected, words)

    def save_a_user(self, server, path):
        before = path.stat()
        server.start().call("ACL", "SETUSER", "new")
        server.call("ACL", "SAVE")
        self.assertIn("user new ", path.read_text())
        for field in "st_uid", "st_gid", "st_mode":
            self.assertEqual(getattr(path.stat(), field), getattr(before, field))
        self.assertEqual(list(path.parent.glob("*.tmp")), [])

    def test_owner_and_mode_stay(self):
        server, path = self.with_file("")
        path.chmod(0o640)
        if os.getuid() == 0:
            os.chown(path, 1234, 4321)
        self.save_a_user(server, path)

    def test_a_link_stays_a_link(self):
        server, path = self.with_file("")
        real = path.rename(path.with_name("real"))
        path.symlink_to(real)
        self.save_a_user(server, real)
        self.assertTrue(path.is_symlink())

    def mounted(self, options):
        if not may_unshare():
            self.skipTest("skipped: nothing can be mounted here")
        server = self.place_server("touch users.acl; mount -o %s real users.acl" % options,
                                   prefix="unshare -m", aclfile="users.acl")
        return server, write(server, "real", "user old\n")

    def test_a_mounted_file_is_written_in_place(self):
        self.save_a_user(*self.mounted("bind"))

    def test_a_file_that_cannot_be_written_stays_and_the_users_are_unsaved(self):
        server, path = self.mounted("bind,ro")
        client = server.start().client()
        client.call("ACL", "SETUSER", "new")
        self.assertEqual(client.ask("ACL", "SAVE").code, "ERR")
        self.assertTrue(is_unsaved(client))
        self.assertEqual(path.read_text(), "user old\n")


class UserLines(eirtest.TestCase):
    def with_lines(self, text, *words, **options):
        server = self.new_server(**options)
        server.words = [str(write(server, "eir.conf", text))] + server.arguments() + list(words)
        return server

    def test_users_survive_a_rewrite_wherever_they_came_from(self):
        server = self.with_lines("requirepass x\nuser a on\nuser gone\ninclude more.conf\n",
                                 "--user", "given", "on")
        write(server, "more.conf", "user included on\n")
        client = server.start().client(password="x")
        for words in (("DELUSER", "gone"), ("SETUSER", "included", "+get"), ("SETUSER", ""),
                      ("SETUSER", "it's", '~a"b', "~\u00a0", "(~x) +get)"),
                      ("SETUSER", "default", "nopass", "resetchannels")):
            client.call("ACL", *words)
        users = client.call("ACL", "LIST")
        client.call("CONFIG", "REWRITE")
        self.assertFalse(is_unsaved(client))
        self.assertEqual(server.restart().call("ACL", "LIST"), users)

    def test_wrong_lines_end_the_start_and_their_passwords_are_not_logged(self):
        for text, words in (
                ("user a on >my s3cr3t", "Error in user declaration 'a': Syntax error"),
                ("user a >s3cr3t +nosuch", "rule '+nosuch' for the user named 'a': Unknown"),
                ("user a\nuser a >s3cr3t", "Duplicate user found"),
                ('user a ">s3cr3t', "Unbalanced quotes"),
                ('user "a >s3cr3t"', "Spaces not allowed"),
                ("requirepass my s3cr3t", "wrong number of arguments"),
                ("user a\naclfile x", "ACL file path is invalid"),
                ("requirepass s3cr3t\nuser default on nopass ~* +@all", "lets everybody in")):
            log = self.refuse_to_start(self.with_lines(text))
            self.assertIn(words, log)
            self.assertNotIn("s3cr3t", log)

    def test_lines_that_the_first_release_took_keep_their_meaning(self):
        text = ("user default on >a ~* &* +@all\nrequirepass a\n"
                "user default allkeys ~* allchannels ON sanitize-payload allcommands >a\n")
        server = self.with_lines(text).start()
        self.assertEqual(server.client().ask("PING").code, "NOAUTH")
        self.assertEqual(server.client(password="a").call("PUBLISH", "c", 1), 0)

    def test_the_passwords_of_a_line_win_over_requirepass(self):
        for rules in "on >a ~* +@all", "on >b >a <b ~* %RW~* resetchannels &* +@all alldbs":
            server = self.with_lines("requirepass b\nuser default " + rules)
            client = server.start().client(password="a")
            self.assertEqual(client.pipeline([("PUBLISH", "c", 1), ("SET", "", 1)]), [0, "OK"])
            self.assertEqual(client.ask("AUTH", "b").code, "WRONGPASS")
            self.assertIn("The value of requirepass is ignored", server.log())

    def test_rules_call_a_renamed_command_by_its_own_name(self):
        server = self.with_lines('rename-command GET fetch\nrename-command KEYS ""\n'
                                 "user default on nopass ~* +@all -get -keys").start()
        self.assertEqual(server.client().ask("FETCH", "k").code, "NOPERM")


@unittest.skipUnless(may_make_networks(), "skipped: no networks can be made here")
class ProtectedMode(eirtest.TestCase):
    def test_it_asks_whether_default_needs_a_password(self):
        machine = Machine(self, "10.77.0.1")
        machine.run("ip", "address", "add", machine.address, "dev", "lo")
        node = Node(machine, user=("admin", "on", ">x", "+@all"))
        self._servers.append(node)
        node.start()
        admin = ("--user", "admin", "--pass", "x")
        for words, expected in (("PING", "DENIED"), ("ACL SETUSER default >y", "NOAUTH"),
                                ("CONFIG SET requirepass z", "NOAUTH"),
                                ("ACL SETUSER default nopass", "DENIED")):
            node.ask(*admin, *words.split())
            self.assertIn(expected, machine.cli(machine.address, node.port, "PING"))
        self.assertNotIn("Everybody who reaches port", node.log())
        for _ in range(2):
            node.ask("CONFIG", "SET", "protected-mode", "no")
        self.assertEqual(node.log().count("Everybody who reaches port"), 1)


if __name__ == "__main__":
    eirtest.main()
