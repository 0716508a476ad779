#!/usr/bin/env python3
"""A slot migration brings the function libraries that its target lacks."""
import eirtest
from eirtest import key_in_slot, wait_until
from slot_moves import begin, move, wait_state

KEY = key_in_slot(1)


def library(name, answer, function=None):
    return "#!lua name=%s\nredis.register_function('%s', function() return '%s' end)" % (
        name, function or name, answer)


def names(node):
    return sorted(row[1].decode() for row in node.call("FUNCTION", "LIST"))


class Libraries(eirtest.TestCase):
    def form(self, replicas=0, **options):
        self.cluster = self.start_cluster(shards=2, replicas=replicas, form="commands",
                                          repl_diskless_sync_delay=0, **options)
        self.source, self.target = self.cluster.nodes[:2]

    def test_missing_libraries_are_added_and_no_other_is_changed(self):
        self.form(replicas=1, appendonly="yes")
        for code in (library("lacking", "source"), library("same", "both"),
                     library("other", "source"), library("colliding", "source", "taken")):
            self.source.call("FUNCTION", "LOAD", code)
        for code in (library("same", "both"), library("other", "target"),
                     library("own", "target", "taken")):
            self.target.call("FUNCTION", "LOAD", code)
        self.source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 1)
        begin(self.source, self.target, 0, 9)
        wait_state(self.source, "waiting-to-pause")
        self.source.call("FUNCTION", "LOAD", library("late", "source"))
        self.source.call("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", 0)
        wait_state(self.source, "success")

        self.assertEqual([self.target.call("FCALL", name, 1, KEY)
                          for name in ("lacking", "late", "other", "taken")],
                         [b"source", b"source", b"target", b"target"])
        wanted = ["lacking", "late", "other", "own", "same"]
        self.assertEqual(names(self.cluster.replicas_of(self.target)[0]), wanted)
        wait_until(lambda: "Function taken already exists" in self.target.log())
        self.assertIn("has other code under that name", self.target.log())
        self.assertNotRegex(self.target.log(), "library .?same")
        self.target.call("DEBUG", "LOADAOF")
        self.assertEqual(names(self.target), wanted)

    def test_a_user_that_may_not_load_functions_moves_only_the_keys(self):
        self.form()
        self.target.call("ACL", "SETUSER", "mover", "on", ">word", "~*", "+@all", "-function")
        self.source.call("CONFIG", "SET", "primaryuser", "mover", "primaryauth", "word")
        self.source.call("FUNCTION", "LOAD", library("lacking", "source"))
        self.source.call("SET", KEY, "moved")
        move(self.source, self.target, 0, 9)
        self.assertEqual((self.target.call("GET", KEY), names(self.target)), (b"moved", []))
        wait_until(lambda: "no permissions to run the 'function|load'" in self.target.log())

    def move_to(self, program):
        self.form(programs=[eirtest.eir_server(), program])
        self.source.call("FUNCTION", "LOAD", library("lacking", "source"))
        self.source.call("SET", KEY, "moved")
        move(self.source, self.target, 0, 9)
        self.assertEqual(self.target.call("GET", KEY), b"moved")

    @eirtest.needs_peer
    def test_valkey_still_takes_the_slots(self):
        self.move_to(eirtest.peer("valkey-server"))


if __name__ == "__main__":
    eirtest.main()
