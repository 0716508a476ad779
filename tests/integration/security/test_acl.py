"""ACL users: authentication, changes while clients are connected, scripts, the log, secrets."""
import hashlib
import signal

import eirtest
from eirtest import wait_until

NO_KEY = "NOPERM No permissions to access a key"


class Users(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.start_server()
        self.admin = self.server.client(protocol=3)

    def change(self, rules, name="u"):
        self.admin.call("ACL", "SETUSER", name, *rules.split())

    def user(self, rules=None):
        if rules:
            self.change("on >secret " + rules)
        return self.server.client(user="u", password="secret")

    def log(self):
        return [(entry[1], *(word.decode() for word in entry[3:10:2]))
                for entry in self.server.call("ACL", "LOG", 100)]


class LongRules(Users):
    def test_rules_that_need_pages_of_their_own_are_copied_and_freed(self):
        long = "x" * 3000000
        for rule in "~" + long, "&" + long, "+select|" + long, "+get", "-get", "reset":
            self.change(rule)
            self.change("on")
        self.assertEqual(self.admin.call("ACL", "DELUSER", "u"), 1)


class Conditions(Users):
    def test_the_keys_and_the_database_of_a_condition_need_permission(self):
        client = self.user("+@all ~a %W~w db=1")

        def run(*conditions, queued=("PING",)):
            return str(client.pipeline([("MULTI",), queued, ("EXEC", *conditions)])[-1])
        self.assertIn("NOPERM", run("NX", "a", queued=("SELECT", 1)))
        client.call("SELECT", 1)
        self.assertEqual(run("NX", "a"), "['PONG']")
        self.assertIn("NOPERM", run("NX", "a", "NX", "w"))
        self.assertIn("NOPERM", run("NX", "a", "NX", "b"))
        self.assertIn("NOPERM", run("IFNE", "w", "guess"))
        self.assertEqual(client.ask("MOVE", "a", 2, "REPLACE").code, "NOPERM")


class LoggingIn(Users):
    def test_a_failure_keeps_the_user_and_reset_goes_back_to_default(self):
        client = self.user("+acl|whoami")
        self.change("off >x", "other")
        for name, password in ("u", "wrong"), ("other", "x"), ("U", "secret"), ("u\0", "secret"):
            self.assertEqual(client.ask("AUTH", name, password).code, "WRONGPASS")
        self.assertEqual(client.call("ACL", "WHOAMI"), b"u")
        client.call("RESET")
        self.assertEqual((client.call("ACL", "WHOAMI"), client.call("PING")), (b"default", "PONG"))
        client.call("HELLO", 3, "AUTH", "u", "secret")
        self.assertEqual(client.ask("PING").code, "NOPERM")
        self.assertEqual(self.admin.call("CLIENT", "KILL", "USER", "u"), 1)

    def test_permissions_change_in_the_middle_of_a_pipeline(self):
        self.change("on nopass +get ~a")
        self.change("resetkeys ~b", "default")
        replies = self.server.client().pipeline([
            ("GET", "b"), ("AUTH", "u", "x"), ("GET", "b"), ("GET", "a"), ("RESET",), ("GET", "a")])
        self.assertEqual(list(map(str, replies)), ["None", "OK", NO_KEY, "None", "RESET", NO_KEY])

    def test_who_never_logged_in_is_served_only_while_default_is_open(self):
        self.change("off", "default")
        stranger = self.server.client()
        self.assertEqual(stranger.ask("GET", "k").code, "NOAUTH")
        self.change("on", "default")
        self.assertIsNone(stranger.call("GET", "k"))
        self.change(">x", "default")
        self.assertEqual(stranger.ask("GET", "k").code, "NOAUTH")

    def test_a_config_set_that_fails_or_changes_nothing_leaves_the_passwords(self):
        self.change(">x", "default")
        taken = self.start_server().port
        self.assertEqual(self.admin.ask("CONFIG", "SET", "requirepass", "y", "port", taken).code,
                         "ERR")
        # Requirepass is empty already, so this CONFIG SET must not change the default user's
        # password.
        self.admin.call("CONFIG", "SET", "requirepass", "")
        self.assertEqual(self.admin.ask("AUTH", "y").code, "WRONGPASS")
        self.assertEqual(self.admin.call("AUTH", "x"), "OK")

    def test_new_users_follow_acl_pubsub_default(self):
        self.admin.call("CONFIG", "SET", "acl-pubsub-default", "allchannels")
        self.change("()")
        self.assertEqual(self.admin.call("ACL", "LIST")[1], b"user u off &* -@all (&* -@all)")

    def test_generated_passwords(self):
        made = {self.admin.text("ACL", "GENPASS") for _ in range(20)}
        self.assertEqual(len(made), 20)
        self.assertRegex(made.pop(), "^[0-9a-f]{64}$")
        self.assertEqual([len(self.admin.call("ACL", "GENPASS", bits)) for bits in (1, 5, 4096)],
                         [1, 2, 1024])


class Changes(Users):
    def test_clients_stay_until_their_user_is_deleted(self):
        client, other = self.user("+@all ~* &*"), self.user()
        self.change("off resetpass -get")
        self.assertEqual(client.ask("GET", "k").code, "NOPERM")
        client.send_bytes(b"ACL DELUSER u u nobody\r\nSET k v\r\n")
        self.assertEqual(client.read_until_closed(), b":1\r\n")
        self.assertEqual(other.read_until_closed(), b"")
        self.assertEqual(self.admin.call("DBSIZE"), 0)

    def test_a_transaction_that_deletes_its_user_does_no_more(self):
        client = self.user("+@all ~* &*")
        client.send_bytes(b"MULTI\r\nACL DELUSER u\r\nSET k v\r\nEXEC\r\n")
        self.assertIn(b":1\r\n", client.read_until_closed())
        self.assertEqual(self.admin.call("DBSIZE"), 0)

    def test_a_queued_select_counts_for_what_is_queued_behind_it(self):
        replies = self.user("+@all ~* db=1").pipeline(
            [("MULTI",), ("SELECT", 1), ("INCR", "k"), ("EXEC",)])
        self.assertEqual(replies[3], ["OK", 1])

    def test_only_subscribers_of_lost_channels_are_closed(self):
        self.change("on >secret +@all &a* &b")
        clients = [self.user() for _ in range(4)]
        for client, words in zip(clients, ("SUBSCRIBE a1", "SUBSCRIBE b", "SSUBSCRIBE b",
                                           "PSUBSCRIBE a*")):
            client.call(*words.split())
        self.change("resetchannels -subscribe (&a?)")
        self.assertEqual(self.admin.call("PUBLISH", "a1", "m"), 1)
        self.assertEqual(clients[0].read()[2], b"m")
        self.assertEqual([client.read_until_closed() for client in clients[1:]], [b""] * 3)

    def test_who_waits_for_a_key_is_checked_again(self):
        client = self.user("+@all ~list")
        client.send("BLPOP", "list", 0)
        wait_until(lambda: self.admin.info("clients")["blocked_clients"] == "1")
        self.change("resetkeys")
        self.admin.call("RPUSH", "list", "x")
        self.assertEqual(str(client.read()), NO_KEY)
        self.assertEqual(self.admin.call("LLEN", "list"), 1)

    def test_exec_checks_again(self):
        client = self.user("+@all ~a ~b")
        client.pipeline([("MULTI",), ("SET", "a", 1), ("SET", "b", 1)])
        self.change("resetkeys ~b")
        refused, done = client.call("EXEC")
        self.assertIn("no permission to touch the specified keys", str(refused))
        self.assertEqual((done, self.log()), ("OK", [(1, "key", "multi", "a", "u")]))

    def test_very_many_rules_are_taken_and_too_many_refused(self):
        self.admin.settimeout(30 * eirtest.PATIENCE)
        rules = [form % n for n in range(15000) for form in ("~k%d", "&c%d", "+get|k%d", ">%d")]
        self.admin.call("ACL", "SETUSER", "u", *rules, *("<%d" % n for n in range(1, 15000)))
        self.assertEqual(self.server.call("ACL", "GETUSER", "u")[3],
                         [hashlib.sha256(b"0").hexdigest().encode()])
        self.assertIn("64 MiB", str(self.admin.ask("ACL", "SETUSER", "u", *["()"] * 300000)))
        self.assertEqual(self.admin.call("ACL", "DRYRUN", "u", "GET", "k14999"), "OK")


class Scripts(Users):
    def test_scripts_and_functions_have_the_permissions_of_their_caller(self):
        client = self.user("+@scripting +get +sort ~a")
        self.admin.call("FUNCTION", "LOAD", "#!lua name=l\nserver.register_function('f', "
                        "function(keys, words) return server.pcall(unpack(words)) end)")
        for first in ("EVAL", "return server.pcall(unpack(ARGV))", 0), ("FCALL", "f", 0):
            self.assertIsNone(client.call(*first, "GET", "a"))
            self.assertEqual(str(client.ask(*first, "GET", "b")),
                             "ERR ACL failure in script: No permissions to access a key")
            self.assertIn("insufficient ACL", str(client.ask(*first, "SORT", "a", "GET", "*")))
            self.assertIsNone(self.admin.call(*first, "GET", "b"))
        ask = "return server.acl_check_cmd(unpack(ARGV))"
        self.assertEqual([client.call("EVAL", ask, 0, *words.split())
                          for words in ("get a", "get b", "set a 1", "sort")], [1, None, None, 1])
        self.assertEqual(self.log(), [(2, "key", "lua", "b", "u")])

    def test_killing_by_force_needs_the_right_to_shut_down(self):
        client = self.user("+@scripting")
        for command in "SCRIPT", "FUNCTION":
            self.assertEqual(client.ask(command, "KILL").code, "NOTBUSY")
            self.assertEqual(str(client.ask(command, "KILL", "FORCE")),
                             "NOPERM User u has no permissions to run the 'shutdown' command")
        self.change("+shutdown")
        self.assertEqual(client.ask("SCRIPT", "KILL", "FORCE").code, "NOTBUSY")


class Logs(Users):
    def test_repeats_are_counted_and_the_log_is_bounded(self):
        client = self.user("+get")
        self.admin.call("CONFIG", "SET", "acllog-max-len", 2)
        client.pipeline([("PING",), ("GET", "a"), ("GET", "x" * 100000), ("GET", "a")])
        self.assertEqual(self.log(), [(2, "key", "toplevel", "a", "u"),
                                      (1, "key", "toplevel", "x" * 16384, "u")])
        info = self.admin.info("stats")
        self.assertEqual((info["acl_access_denied_key"], info["acl_access_denied_cmd"]), ("3", "1"))

    def test_no_secret_is_shown_anywhere(self):
        digest = hashlib.sha256(b"s3cr3t").hexdigest()
        monitor = self.server.client()
        monitor.call("MONITOR")
        self.admin.call("CONFIG", "SET", "slowlog-log-slower-than", 0, "loglevel", "debug",
                        "commandlog-request-larger-than", 0)
        for line in ("ACL SETUSER u on +@all ~* >s3cr3t #" + digest, "ACL SETUSER u <s3cr3t2",
                     "AUTH u s3cr3t", "AUTH u s3cr3t2", "AUTH u s3cr3t more", "AUTH s3cr3t",
                     "HELLO 3 AUTH u s3cr3t", "HELLO 4 AUTH u s3cr3t", "HELLO 3 AUTH s3cr3t",
                     "ACL DRYRUN u AUTH s3cr3t", "MULTI", "AUTH u s3cr3t", "EXEC",
                     "MIGRATE 127.0.0.1 %d k 0 1 AUTH2 u s3cr3t" % self.server.port,
                     "CONFIG SET primaryauth s3cr3t requirepass s3cr3t"):
            self.admin.ask(*line.split())
        shown = [self.admin.call(*line.split()) for line in (
            "SLOWLOG GET 100", "COMMANDLOG GET 100 large-request", "ACL LOG", "INFO everything")]
        self.server.signal(signal.SIGABRT)
        self.server.process.wait(60)
        text = str(shown + [monitor.read_until_closed(), self.server.log()])
        for part in '"AUTH" "(redacted)"', "b'SETUSER', b'(redacted)'", "BUG REPORT":
            self.assertIn(part, text)
        self.assertNotIn("s3cr3t", text)
        self.assertNotIn(digest, text)


if __name__ == "__main__":
    eirtest.main()
