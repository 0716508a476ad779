#!/usr/bin/python3
"""The same random commands to the proxy-port of three shards and to a stand-alone Valkey, while the
slots of the keys move from shard to shard.

    tests/differential/proxy.py [--kind pinned|ordinary|split] [--seed 1] [--commands 20000]
                                [--protocol 2|3] [--keep-going]

All databases are of one kind. Eir gets each pipeline first. What it refuses for a documented reason
is kept from Valkey, so later replies and the data show whether a refused request has had an effect.
All else is compared as in differential.py, except for how a value is kept: a move loads it anew.
Exit 1 when something differs, or when a slot has not moved.
"""
import argparse
import collections
import random
import sys

import differential
import contents
import eirtest
import proxies
import replies
import scripts
import slot_moves
import streams
from resp_client import ReplyError, key_slot

PINNED, ORDINARY, SPLIT = "pinned", "ordinary", "split"
OPTIONS = {PINNED: {"cluster_pinned_databases": "0-15"}, ORDINARY: {},
           SPLIT: {"proxy_split_databases": "0-15"}}
PIPELINES = 1, 1, 3, 10, 30, 100  # the possible numbers of requests in one pipeline
BATCHES_PER_MOVE = 3  # the most batches sent during a slot move; then the test waits for its end

SPLIT_COMMANDS = {"mget", "mset", "del", "unlink", "exists", "touch"}
CACHE_COMMANDS = sorted(SPLIT_COMMANDS | {"set", "setex", "psetex", "hset", "hmset", "expire",
                                          "pexpire", "persist", "get", "hgetall", "ttl"})
WHOLE_DATABASE = {"keys", "scan", "dbsize", "randomkey", "flushdb", "info"}
FUNCTION_CHANGES = {"function|load", "function|delete", "function|flush", "function|restore"}
# Commands that the proxy refuses in a transaction, because they change several nodes.
NOT_QUEUED = FUNCTION_CHANGES | {"flushall", "script|flush", "client|tracking"}
HOW_KEPT = {"dump", "object|encoding", "object|refcount"}
SORT_REFUSAL = "denied in Cluster mode"  # a part of the error text for SORT with BY or GET
# An unknown command, which the reference server gets in place of a request that the proxy has
# refused. Like the refusal, it changes no data and aborts a transaction.
NO_COMMAND = [b"refused"]


class Mover:
    """Keeps migrating some of the given slots between primaries, one migration at a time."""

    def __init__(self, cluster, slots, seed):
        self.nodes, self.random = cluster.primaries(), random.Random(seed)
        self.owners = {slot: cluster.primary_of(slot) for slot in sorted(slots)}
        self.unmoved = set(slots)
        self.moves = []  # for each slot migration, the list of its slots
        self.source = self.target = None
        self.age = 0

    def begin(self):
        first = min(self.unmoved, default=self.random.choice(list(self.owners)))
        self.source = self.owners[first]
        self.target = self.random.choice([node for node in self.nodes if node is not self.source])
        slots = [slot for slot, owner in self.owners.items() if owner is self.source and
                 (slot == first or slot in self.unmoved or self.random.random() < 0.5)]
        slot_moves.begin(self.source, self.target, *(slot for slot in slots for _ in range(2)))
        self.moves.append(slots)
        self.age = 0

    def finish(self):
        job = slot_moves.wait_state(self.source, *slot_moves.ENDS)
        if job["state"] == "success":
            self.owners.update(dict.fromkeys(self.moves[-1], self.target))
            self.unmoved.difference_update(self.moves[-1])
        else:  # the migration did not succeed; only a database flush may cause that
            assert "flush" in str((job, slot_moves.jobs(self.target)[:1])).lower(), job
        eirtest.wait_until(lambda: all(job["state"] in slot_moves.ENDS
                                       for job in slot_moves.jobs(self.target)))
        eirtest.wait_until(lambda: len({repr(node.call("CLUSTER", "SLOTS"))
                                        for node in self.nodes}) == 1)

    def step(self):
        self.age += 1
        if self.moves:
            if self.age < BATCHES_PER_MOVE and \
                    slot_moves.jobs(self.source)[0]["state"] not in slot_moves.ENDS:
                return
            self.finish()
        self.begin()


class Comparison(differential.Comparison):
    def __init__(self, cluster, theirs, kind, seed, protocol):
        self.entry = cluster.nodes[seed % len(cluster.nodes)]
        super().__init__(proxies.proxy_port(self.entry), theirs.port, seed, protocol,
                         is_member=True)
        self.kind, self.oracle = kind, theirs.client()
        self.admin = {name.decode() for name in self.oracle.call("ACL", "CAT", "admin")}
        slots = map(key_slot, streams.ALL_KEYS | {b"{t}"})
        if kind == PINNED:
            slots = map(proxies.pinned_slot, range(self.databases))
        self.mover = Mover(cluster, set(slots), seed)
        # `queued` holds the requests since MULTI, as far as Eir's replies show them to be queued.
        self.database, self.queued = 0, None
        # `watched` holds the slots of the watched keys. `watched_at` is the index in `mover.moves`
        # of the slot move that was the latest when the first WATCH was sent.
        self.watched, self.watched_at = set(), 0

    # Generating the stream of requests.

    def script(self):
        calls = [scripts.call(self.generator) for _ in range(3)]
        calls = [call for call in calls if "('move'" not in call.lower() and
                 "('copy'" not in call.lower()]
        text = "local function count() return 0 end return {%s}" % ",".join(calls)
        return [("eval", [b"EVAL", text.encode(), b"0"])]

    def cache_transaction(self):
        names = self.generator.random.choices(CACHE_COMMANDS, k=5)
        return [("multi", [b"MULTI"]), *((name, self.generator.words_for(name)) for name in names),
                ("exec", [b"EXEC"])]

    def next(self):
        generator = self.generator
        if not generator.story and generator.random.random() < 0.02:
            generator.story = self.script() if self.kind == PINNED else self.cache_transaction()
        elif not generator.story and generator.random.random() < 0.03:
            # KEYS must see all shards, even during a slot move.
            generator.story = [("keys", [b"KEYS", b"*"])]
        return generator.next()

    # The following methods decide which commands the proxy may refuse.

    def slots_of(self, words):
        """Returns the slots of a command's keys, or None if its arguments are so wrong that the
        keys cannot be found."""
        if self.kind == PINNED:
            return {proxies.pinned_slot(self.database)}
        keys = self.oracle.ask("COMMAND", "GETKEYS", *words)
        if isinstance(keys, list):
            return set(map(key_slot, keys))
        return set() if "no key arguments" in str(keys) else None

    def may_cross(self, name, words):
        if name == "exec":
            queue = self.queued or []
            if self.kind == SPLIT and not self.watched and all(
                    each in CACHE_COMMANDS and (each != "mset" or len(request) % 2)
                    for each, request in queue):
                return False
            slots = [self.slots_of(request) for _, request in queue]
            return None in slots or len(self.watched.union(*slots)) > 1 or \
                self.kind == PINNED and any(self.may_cross(*request) for request in queue)
        if self.kind == PINNED and name != "watch":
            return name == "move" or name == "copy" and b"DB" in words
        slots = self.slots_of(words)
        if slots is None:
            return True
        return len(slots | (self.watched if name == "watch" else set())) > 1 and \
            not (self.kind == SPLIT and name in SPLIT_COMMANDS and self.queued is None)

    def has_moved(self):
        return any(self.watched.intersection(slots) for slots in self.mover.moves[self.watched_at:])

    def refusal(self, name, words, reply):
        """The documented reason for which Eir has not run this request, or None."""
        is_queued, family = self.queued is not None, name.partition("|")[0]
        if name == "exec" and reply is None and is_queued and self.has_moved():
            return "a watched slot has moved"
        if not isinstance(reply, ReplyError):
            return None
        if reply.code == "CROSSSLOT":
            return "keys of several slots" if self.may_cross(name, words) else None
        for text, is_documented in (
                ("not available on proxy-port", name in self.admin | {"restore-asking", "swapdb"}),
                ("not allowed inside a transaction on proxy-port",
                 is_queued and name in NOT_QUEUED),
                ("or at the end of the transaction", name == "exec"),
                ("can use a whole database only", self.kind != PINNED and name in WHOLE_DATABASE),
                ("is not atomic across shards", self.kind == ORDINARY and family[:5] == "flush"),
                ("only if cluster-share names it", name in FUNCTION_CHANGES),
                ("cluster support disabled", is_queued and family in ("cluster", "asking",
                                                                      "clusterscan")),
                (SORT_REFUSAL, self.kind != PINNED and name in ("sort", "sort_ro"))):
            if is_documented and text in str(reply):
                return text
        return None

    def follow(self, name, words, reply):
        """Tracks the connection's state (SELECT, WATCH, MULTI), which decides whether the proxy
        refuses a request."""
        if name == "select" and reply == "OK":
            self.database = int(words[1])
        elif name == "watch" and reply == "OK":
            self.watched_at = self.watched_at if self.watched else len(self.mover.moves) - 1
            self.watched |= self.slots_of(words)
        elif name == "unwatch" and reply == "OK":
            self.watched = set()
        elif name == "multi" and reply == "OK":
            self.queued = []
        elif self.queued is not None and reply == "QUEUED":
            self.queued.append((name, words))
        elif self.queued is not None and (name == "exec" or name == "discard" and reply == "OK"):
            self.queued, self.watched = None, set()

    # The following methods compare the proxy's replies with those of the reference server.

    def note(self, name, words, theirs, ours):
        if name in HOW_KEPT and replies.kind_of(theirs) == replies.kind_of(ours) != "error":
            self.excuse("a move loads a value anew")
        elif name == "cluster|keyslot" and self.kind == PINNED and isinstance(theirs, int) and \
                ours in map(proxies.pinned_slot, range(16)):
            self.excuse("a key of a pinned database has the slot of that database")
        elif name.startswith(("zrange", "zrevrange")) and name != "zrangestore" and any(
                word == b"LIMIT" and offset[:1] == b"-" for word, offset in zip(words, words[1:])):
            self.excuse("a negative offset finds nothing in a listpack, which a move may have made")
        elif words[0] == b"(EXEC)" and self.kind != PINNED and SORT_REFUSAL in str(ours) and \
                b"STORE" not in words:
            self.excuse("refused: " + SORT_REFUSAL)
        else:
            super().note(name, words, theirs, ours)

    def batch(self, requests):
        self.mover.step()
        ours = []
        while len(ours) < len(requests):
            part = requests[len(ours):][:self.mover.random.choice(PIPELINES)]
            ours += self.ours.run([words for _, words in part])
        reasons = []
        for (name, words), (reply, _) in zip(requests, ours):
            reasons.append(self.refusal(name, words, reply))
            self.follow(name, words, reply)
        theirs = self.theirs.run([words if why is None else [b"DISCARD"] if name == "exec"
                                  else NO_COMMAND for (name, words), why in zip(requests, reasons)])
        for (name, words), why, one, other in zip(requests, reasons, theirs, ours):
            if why is None:
                self.compare(name, words, one, other)
                continue
            self.excuse("refused: " + why)
            self.history.append([b"(REFUSED)"] + words)
            self.queue = None if name == "exec" else self.queue
        del self.history[:-5000]

    def scanned(self):
        found, cursor = set(), None
        while cursor != b"0":
            cursor, keys = self.ours.client.call("SCAN", cursor or 0, "COUNT", 20)
            found.update(keys)
        return found

    def compare_state(self):
        self.queue, self.queued, self.database, self.watched = None, None, 0, set()
        self.mover.step()
        theirs, ours = (contents.of_server(side.run, self.databases)
                        for side in (self.theirs, self.ours))
        for place in sorted(set(theirs) | set(ours)):
            one, other = theirs.get(place), ours.get(place)
            # Ignore the DUMP payload of values other than strings: a slot move may change how they
            # are encoded.
            if one and other and one[0] != "string":
                one, other = (state[:3] + (None,) + state[4:] for state in (one, other))
            if not (one and other and contents.is_equal(one, other)):
                self.note("state", [b"(STATE)", b"%d" % place[0], place[1]], one, other)
        self.mover.step()
        wanted, found = {key for database, key in theirs if database == 0}, self.scanned()
        if wanted != found:
            self.note("state", [b"(SCAN)"], sorted(wanted), sorted(found))

    def run(self, commands, keep_going=False, progress=lambda done: None):
        for done in range(differential.BATCH, commands + 1, differential.BATCH):
            # If the databases are not pinned, give the keys a hash tag in some batches, so that
            # multi-key commands can succeed there too.
            self.generator.is_clustered = self.kind != PINNED and done % 1000 >= 600
            self.batches([self.next() for _ in range(differential.BATCH)])
            if done % differential.ROUND == 0 or done + differential.BATCH > commands:
                self.compare_state()
                progress(done)
            if self.differences and not keep_going:
                break
        self.mover.finish()


def compare(cluster, theirs, arguments):
    comparison = Comparison(cluster, theirs, arguments.kind, arguments.seed, arguments.protocol)
    print("seed %d, %s databases" % (arguments.seed, arguments.kind), flush=True)
    comparison.run(arguments.commands, arguments.keep_going,
                   lambda done: print("\r%d" % done, end="", file=sys.stderr, flush=True))
    print(file=sys.stderr)
    differential.report(comparison)
    mover = comparison.mover
    counts = collections.Counter(slot for slots in mover.moves for slot in slots)
    print("%d migrations, at least %d of each of %d slots; the proxy has sent %d requests again"
          % (len(mover.moves), min(counts[slot] for slot in mover.owners), len(mover.owners),
             proxies.counter(comparison.entry, "retries")))
    if comparison.differences:
        return 1
    assert not mover.unmoved, "these slots have not moved: %s" % sorted(mover.unmoved)
    assert all(cluster.primary_of(slot) is owner for slot, owner in mover.owners.items())
    return 0


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--kind", choices=sorted(OPTIONS), default=PINNED)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--commands", type=int, default=20000)
    parser.add_argument("--protocol", type=int, choices=(2, 3), default=2)
    parser.add_argument("--keep-going", action="store_true", help="don't stop at a difference")
    arguments = parser.parse_args()
    if not eirtest.peer("valkey-server"):
        print("there is no Valkey")
        return eirtest.SKIPPED
    # The timeouts are long or off, so that a stall of the test machine does not look like a failed
    # node.
    cluster = proxies.add_ports(eirtest.Cluster(
        shards=3, replicas=0, node_timeout_ms=600000, cluster_silence_timeout=0, hz=100,
        proxy_timeout=100000, cluster_databases=16, **OPTIONS[arguments.kind]))
    theirs = eirtest.Server(eirtest.peer("valkey-server"), hz=100)
    try:
        return compare(cluster.start(), theirs.start(), arguments)
    finally:
        cluster.cleanup()
        theirs.cleanup()


if __name__ == "__main__":
    sys.exit(main())
