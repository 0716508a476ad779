"""What becomes of the data elsewhere: in replicas of both kinds, and in the files of each server
when the same and the other kind load them."""
import os
import shutil
import time
from typing import Any, Callable

from formats import aof_files
import contents
import eirtest


def note_differences(found, note):
    """`found` has (what, wanted, found) for each copy."""
    for label, expected, state in found:
        for place in sorted(set(expected) | set(state)):
            one, other = expected.get(place), state.get(place)
            if other is None and 0 <= one[2] <= time.time() * 1000:
                continue  # it has expired since the original was read
            if one is None or other is None or not contents.is_copy(one, other):
                note(label, place, one, other)


class Copies:
    def __init__(self, ours, theirs, options):
        """Two servers that run; replicas of ours are started now, and see the whole stream. All
        have the same options."""
        self.options = options
        self.ours, self.theirs = ours, theirs
        self.replicas = [(label, self.follow(program))
                         for label, program in (("a replica", None),
                                                ("a Valkey replica", self.theirs.program))]
        self.started = [server for _, server in self.replicas]

    def follow(self, program):
        return eirtest.Server(program, replicaof=("127.0.0.1", self.ours.port),
                              **self.options).start()

    def loaded(self, source, program):
        """A server that has loaded the snapshot which `source` saves now."""
        with source.client(timeout=120.0) as client:
            client.call("SAVE")
        copy = eirtest.Server(program, **self.options)
        shutil.copy(os.path.join(source.folder, "dump.rdb"), copy.folder)
        self.started.append(copy)
        return copy.start()

    def from_log(self, source: eirtest.Server, program: str) -> eirtest.Server:
        """A server that has started on a copy of the log of `source`."""
        copy = eirtest.Server(program, appendonly="yes", **self.options)
        shutil.copytree(*(os.path.join(one.folder, "appendonlydir") for one in (source, copy)))
        self.started.append(copy)
        copy.start()
        return copy

    def restarts(self, state_of: Callable[[int], Any], ours: Any) -> list[tuple[str, Any, Any]]:
        """(what, wanted, found) for the logs of the whole stream, and for bases of commands. Not
        all of a stream's bookkeeping survives those: there, what Valkey loads is wanted."""
        self.ours.stop()
        self.theirs.stop()
        valkey = self.from_log(self.ours, self.theirs.program)
        found = [("Valkey on the log of Eir", ours, state_of(valkey.port)),
                 ("Eir after a restart from its log", ours, state_of(self.ours.start().port))]
        eir = self.from_log(self.theirs, self.ours.program)
        found.append(("Eir on the log of Valkey", state_of(self.theirs.start().port),
                      state_of(eir.port)))
        for server in (self.ours, valkey):
            server.call("CONFIG", "SET", "aof-use-rdb-preamble", "no")
            aof_files.rewrite(server)
            server.restart()
        return found + [("a base of commands", state_of(valkey.port), state_of(self.ours.port))]

    def compare(self, state_of, note):
        """state_of(port) reads all; note(what, place, wanted, found) hears what differs."""
        eirtest.wait_replicated(self.ours, len(self.replicas), 60.0)
        ours, theirs = state_of(self.ours.port), state_of(self.theirs.port)
        found = [(label, ours, state_of(server.port)) for label, server in self.replicas]
        for source, state, name in ((self.ours, ours, "Eir"), (self.theirs, theirs, "Valkey")):
            for program, reader in ((None, "Eir"), (self.theirs.program, "Valkey")):
                copy = self.loaded(source, program)
                found.append(("%s after loading what %s saved" % (reader, name), state,
                              state_of(copy.port)))
                copy.kill()
        for _, server in self.replicas:
            server.kill()
        found += self.restarts(state_of, ours)
        note_differences(found, note)
        return len(found)

    def cleanup(self):
        for server in self.started:
            server.cleanup()
