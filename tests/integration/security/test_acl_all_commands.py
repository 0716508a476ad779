"""ACL checks of all commands: none runs for a user without permission, whatever its arguments.

The commands and their syntax are read from the server, so a new command is covered once it is
declared. A request is judged by its effects, not by the code that finds its keys. EIR_ACL_ROUNDS
sets the number of requests for each command."""
import os
import sys

import eirtest

sys.path.insert(0, os.path.join(eirtest.ROOT, "tests", "differential"))
import streams  # noqa: E402

ROUNDS = int(os.environ.get("EIR_ACL_ROUNDS", "12"))
FOR_EVERYBODY = {"auth", "hello", "quit", "reset"}
CALL = ("EVAL", "return redis.pcall(unpack(ARGV))", 0)
SECRET = b"s3cr3t"
FILLING = {"string": ("SET", SECRET), "list": ("RPUSH", SECRET), "set": ("SADD", SECRET),
           "hash": ("HSET", "m1", SECRET), "sorted-set": ("ZADD", 1, SECRET),
           "geo": ("GEOADD", 13, 38, SECRET), "stream": ("XADD", "5-5", "f", SECRET),
           "hyperloglog": ("PFADD", SECRET)}


class Rows(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.start_server(proto_max_bulk_len="1mb")
        self.admin = self.server.client()
        self.docs = streams.read_docs(self.admin)
        self.generator = streams.Generator(1, self.docs, self.docs)
        self.chance = self.generator.random
        self.change("on")
        self.user = self.server.client(user="u", password="x")

    def change(self, rules):
        self.admin.call("ACL", "SETUSER", "u", "reset", "nopass", *rules.split())

    def requests(self, name):
        return [self.generator.words_for(name) for _ in range(ROUNDS)]

    def test_a_forbidden_command_never_runs(self):
        rows = [row for top in self.admin.call("COMMAND") for row in [top] + top[9]]
        categories = {row[0].decode(): row[6] for row in rows}
        arities = {row[0].decode(): abs(row[1]) for row in rows}
        self.assertGreater(len(self.docs), 370)
        for name in sorted(set(self.docs) - FOR_EVERYBODY):
            rule = self.chance.choice([name, name.split("|")[0], "@all", *categories[name]])
            ways = " ".join("+" + way for way in ("eval", "multi", "exec") if way != name)
            self.change("~* &* +@all -%s %s (~* &*)" % (rule, ways))
            shortest = (name.split("|") + ["1"] * 9)[:arities[name]]
            requests = self.requests(name) + [shortest]
            # Give these commands the server's own address, so that they contact no other server if
            # the ACL fails to block them.
            if name in ("migrate", "replicaof", "slaveof"):
                requests = [[name, "127.0.0.1", self.server.port, *words[3:]] for words in requests]
            self.admin.call("CONFIG", "RESETSTAT")
            replies = self.user.pipeline(requests)
            # No rule names these, and they refuse every client by themselves.
            if name in ("ft._part", "ft._indexes", "ft._change"):
                self.assertIn("only for the nodes", str(replies[-1]), name)
                for reply in replies:
                    self.assertRegex(str(reply), "only for the nodes|wrong number", name)
                continue
            self.assertIn("NOPERM", str(replies), name)
            self.user.pipeline([(*CALL, *words) for words in requests] +
                               [("MULTI",), *requests, ("EXEC",), ("RESET",)])
            counts = self.admin.info("commandstats")["cmdstat_" + name]
            self.assertRegex(counts, "^calls=%d," % (name == "config|resetstat"), name)
            self.change("on")
            self.user.call("AUTH", "u", "x")

    def fill(self):
        for group, (command, *words) in FILLING.items():
            self.admin.call(command, "@" + group, *words)

    def state(self):
        keys = sorted(self.admin.call("KEYS", "@*"))
        return keys, self.admin.pipeline([(ask, key) for key in keys for ask in ("DUMP", "TTL")])

    def aim_at_guarded_keys(self, rules, spared=()):
        """Sends data commands with guarded keys, whose names begin with @, in random argument
        positions, and checks that those keys stay unchanged. Returns the replies."""
        self.change("+@all " + rules)
        before, heard = self.state(), []
        for name in sorted(set(self.generator.data_names) - set(spared)):
            group, requests = self.docs[name]["group"], self.requests(name)
            for words in requests:
                guarded = "@" + self.chance.choice([group] * 24 + list(FILLING))
                for at in range(1 + name.count("|"), len(words)):
                    if self.chance.random() < (0.5 if words[at] in streams.ALL_KEYS else 0.03):
                        words[at] = guarded
            heard += self.user.pipeline(requests + [(*CALL, *words) for words in requests])
            self.assertEqual(self.state(), before, name)
        return heard

    def assert_nothing_was_read(self, heard):
        self.assertIn("NOPERM", str(heard))
        self.assertNotIn(SECRET.decode(), str(heard))
        for key in self.admin.call("KEYS", "[^@]*"):
            self.assertNotIn(SECRET, self.admin.call("DUMP", key) or b"", key)

    def test_foreign_keys_are_neither_read_nor_written(self):
        self.fill()
        self.assert_nothing_was_read(self.aim_at_guarded_keys("~[^@]*"))

    def test_keys_for_reading_are_not_written(self):
        self.fill()
        # PFCOUNT is left out: although it is a read, it caches its result in the key's value.
        heard = self.aim_at_guarded_keys("~[^@]* %R~@*", spared=["pfcount"])
        self.assertIn(SECRET.decode(), str(heard))

    def test_a_foreign_database_is_out_of_reach_from_inside_and_outside(self):
        self.fill()
        for db in 0, 1:
            self.assertEqual(self.user.ask("SELECT", db) == "OK", db == 1)
            self.assert_nothing_was_read(self.aim_at_guarded_keys("~* db=1,2"))
        for line in "FLUSHALL", "SWAPDB 1 0", "SELECT 0", "CLUSTER FLUSHSLOT 1":
            self.assertEqual(self.user.ask(*line.split()).code, "NOPERM")

    def test_a_consumer_named_streams_hides_no_key(self):
        self.fill()
        self.admin.call("XGROUP", "CREATE", "@stream", "g", 0)
        self.change("+@all ~[^@]*")
        reply = self.user.ask(*"XREADGROUP NOACK GROUP g streams STREAMS @stream >".split())
        self.assertEqual(reply.code, "NOPERM")

    def test_every_row_that_publishes_or_subscribes_names_its_channels(self):
        self.change("+@all ~* &mine")
        names = [name for name, doc in self.docs.items()
                 if doc["group"] == "pubsub" and "|" not in name and "unsub" not in name]
        self.assertGreaterEqual(len(names), 5)
        for name in names:
            self.assertEqual(self.user.ask(name, "other", "mine").code, "NOPERM")


if __name__ == "__main__":
    eirtest.main()
