#!/usr/bin/python3
"""The same random stream of commands to Eir and to Valkey: every reply compared, and the data left.

    tests/differential/differential.py [--seed 1] [--commands 20000] [--protocol 2|3]
                                       [--settings default|tiny|huge|cluster] [--keep-going]
                                       [--ours PORT --theirs PORT] [--member primary|relay]

EIR_SERVER names our server (default: the newest build), EIR_PEER the folder with valkey-server. A
stream is cut into rounds; after each the keys of all databases are compared: type, encoding,
expiry, DUMP, contents. In the end so are their copies: a replica of ours and one of Valkey, and
what servers of both kinds load from the snapshots and logs of both. A difference shows with the
requests that touched the same keys before; a difference that is meant stands in MEANT with its
reason, and is counted. Exit 1 when others are left.

With --member, Valkey stands alone and ours is a shard in standalone client mode. It is asked at its
primary, or at the primary-port of a replica. The copies are then the shard's replicas.
"""
import argparse
import os
import re
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))
sys.path.insert(0, HERE)
import eirtest  # noqa: E402
import contents  # noqa: E402
import copies  # noqa: E402
import one_shard  # noqa: E402
import replies  # noqa: E402
import streams  # noqa: E402
from resp_client import Client, ReplyError  # noqa: E402

ROUND = 2000
BATCH = 100
PAUSE_S = 0.005
SHOWN = 16  # requests before a difference that are shown

RAW = "a value that a transaction or a script wrote is 'raw' in Valkey: it was shared for a moment"
TABLE_ORDER = "a table's own order"
SORT_ENLARGES = "SORT makes a skiplist of any sorted set that it reads in Valkey"

# The listpack that a small sorted set is does not know a zero below zero.
ZERO_SIGN = re.compile(r"-(?=0(\.0)?(?![.\d]))")

# (name or None, pattern of what they say, pattern of what we say, why)
MEANT = [
    ("client|setname", "'OK'", "Client names cannot contain",
     "a name with a zero byte: Valkey looks at what stands before it"),
    ("script|help", "DEBUG", "FORCE", "no debugger, and KILL FORCE"),
    ("acl|help", "DELUSER", "DELROLE", "subcommands of Valkey 9.2"),
    ("config|help", "REWRITE", "INFO", "subcommands of Valkey 9.2"),
    ("cluster|help", "FAILOVER", "SERVE-EMPTY", "orders that only we have"),
    (None, "CROSSSLOT", "value is not an integer or out of range",
     "a count of keys that is no number: Valkey takes the digits before"),
    (None, "Invalid arguments specified for command", r"^\[",
     "COMMAND GETKEYS of sources that are none: Valkey names not even the destination"),
    ("msetex", "", "CROSSSLOT", "keys of several slots: Valkey takes them"),
    ("client|list", "", "Unknown (flags|capa) found in the .*filter: ",
     "a filter with a zero byte: Valkey looks at what stands before it"),
    ("object|encoding", "^b'raw'", "^b'(embstr|int)'", RAW),
    (None, r"'0\.0000'.*'0\.0000'", r"'0\.0000'.*'0\.0000'",
     "places of the same distance: Valkey's partial sort leaves them in any order"),
    ("object|encoding", "^b'skiplist'", "^b'listpack'", SORT_ENLARGES),
    ("state", "^..zset., b.skiplist", "^..zset., b.listpack", SORT_ENLARGES),
    ("dump", "^b.\\\\x05", "^b.\\\\x11", SORT_ENLARGES),
    ("dump", "^b.\\\\x02", "^b.\\\\x02", TABLE_ORDER),
    ("dump", "^b.\\\\x04", "^b.\\\\x04", TABLE_ORDER),
    ("dump", "^b.\\\\x16", "^b.\\\\x16", "a table's own order, and times of fields"),
    ("dump", "^b.\\\\x15", "^b.\\\\x15", "streams keep when consumers were seen"),
    ("object|refcount", "^[2-9]", "^1$", "Valkey counts a queued request's own hold on a value"),
]


class Side:
    """One server and what is asked of it."""

    def __init__(self, port, protocol):
        self.client = Client(port, timeout=120.0, protocol=protocol)

    def run(self, requests):
        self.client.send_bytes(b"".join(map(self.encode, requests)))
        found = []
        for words in requests:
            try:
                found.append((self.client.read(), self.client.raw))
            except ConnectionError as error:
                raise ConnectionError("%s, when asked %r" % (error, words)) from None
        return found

    @staticmethod
    def encode(words):
        return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(word), word)
                                                   for word in words)


class Comparison:
    def __init__(self, ours, theirs, seed, protocol, is_clustered=False, is_member=False):
        self.ours, self.theirs = Side(ours, protocol), Side(theirs, protocol)
        self.databases, self.protocol = 1 if is_clustered else 3, protocol
        docs = streams.read_docs(self.theirs.client)
        names = [set(self.names(side.client)) for side in (self.ours, self.theirs)]
        if is_member:  # the orders of a cluster's operator are obeyed
            admin = {name.decode() for name in self.theirs.client.call("ACL", "CAT", "admin")}
            names[0] -= {name for name in admin if name.startswith("cluster|")}
        self.generator = streams.Generator(seed, docs, names[0] & names[1], is_clustered)
        self.history, self.queue = [], None
        self.differences, self.meant, self.compared = [], {}, 0
        self.coverage = set()

    @staticmethod
    def names(client):
        def walk(rows):
            for row in rows:
                subs = row[9] if len(row) > 9 else []
                if subs:
                    yield from walk(subs)
                else:
                    yield row[0].decode() if isinstance(row[0], bytes) else row[0]
        return walk(client.call("COMMAND"))

    def excuse(self, why):
        self.meant[why] = self.meant.get(why, 0) + 1

    def note(self, name, words, theirs, ours):
        for meant_name, their_text, our_text, why in MEANT:
            if meant_name in (None, name) and re.search(their_text, repr(theirs)) and \
                    re.search(our_text, repr(ours)):
                self.excuse(why)
                return
        # To ALPHA, members that begin with a zero byte are equal; GET shows their order.
        has_ties = b"BY" in words or (b"ALPHA" in words and b"GET" in words)
        if name in ("sort", "sort_ro") and has_ties and \
                replies.flat(theirs) == replies.flat(ours):
            self.excuse(TABLE_ORDER)
            return
        if ZERO_SIGN.sub("", repr(theirs)) == ZERO_SIGN.sub("", repr(ours)):
            self.excuse(SORT_ENLARGES)
            return
        keys = set(words[1:]) & set(streams.KEYS + streams.TYPED_KEYS)
        before = [line for line in self.history[-3000:] if keys & set(line)][-SHOWN:]
        self.differences.append((words, theirs, ours, before))

    def compare(self, name, words, theirs, ours):
        self.compared += 1
        self.coverage.add(name)
        self.history.append(words)
        (their_reply, their_raw), (our_reply, our_raw) = theirs, ours
        self.generator.learn(name, their_reply)
        self.generator.learn(name, our_reply)
        if self.queue is not None and their_reply == "QUEUED":
            self.queue.append((name, words))
        is_exec = name == "exec" and self.queue is not None and \
            isinstance(their_reply, list) and isinstance(our_reply, list) and \
            len(their_reply) == len(our_reply) == len(self.queue)
        if is_exec:
            for (each, request), one, other in zip(self.queue, their_reply, our_reply):
                if not replies.is_equal(each, request, one, other):
                    self.note(each, [b"(EXEC)"] + request, one, other)
        elif not replies.is_equal(name, words, their_reply, our_reply, their_raw, our_raw):
            self.note(name, words, their_reply, our_reply)
        if name == "multi" and their_reply == "OK":
            self.queue = []
        elif name in ("exec", "discard") and self.queue is not None:
            self.queue = None if not isinstance(their_reply, ReplyError) or \
                their_reply.code == "EXECABORT" else self.queue

    def batch(self, requests):
        theirs = self.theirs.run([words for _, words in requests])
        ours = self.ours.run([words for _, words in requests])
        for (name, words), one, other in zip(requests, theirs, ours):
            self.compare(name, words, one, other)
        del self.history[:-5000]

    def batches(self, requests):
        """One batch, or several with a pause between them, in which keys end on both sides."""
        while streams.PAUSE in requests:
            at = requests.index(streams.PAUSE)
            self.batch(requests[:at])
            time.sleep(PAUSE_S)
            requests = requests[at + 1:]
        self.batch(requests)

    # What is left of the data.

    def state_of(self, port):
        side = Side(port, self.protocol)
        try:
            return contents.of_server(side.run, self.databases)
        finally:
            side.client.close()

    def compare_state(self):
        self.queue = None
        theirs, ours = (contents.of_server(side.run, self.databases)
                        for side in (self.theirs, self.ours))
        for place in sorted(set(theirs) | set(ours)):
            words = [b"(STATE)", b"%d" % place[0], place[1]]
            if place not in theirs or place not in ours:
                self.note("state", words, theirs.get(place), ours.get(place))
                continue
            one, other = theirs[place], ours[place]
            is_same = contents.is_equal(one, other)
            if is_same and one[1] == b"raw" and other[1] in (b"embstr", b"int"):
                self.excuse(RAW)
            elif one[0] == "set" and one[1] == other[1] and one[3] != other[3] and \
                    one[4] == other[4]:
                self.excuse(TABLE_ORDER)  # members that came out of a table
            elif not is_same or one[1] != other[1]:
                self.note("state", words, one, other)

    def compare_copies(self, copies):
        def note(label, place, expected, found):
            self.note("copy", [b"(COPY)", label.encode(), b"%d" % place[0], place[1]], expected,
                      found)
        return copies.compare(self.state_of, note)

    def run(self, commands, keep_going=False, progress=lambda done: None):
        for done in range(0, commands, BATCH):
            count = min(BATCH, commands - done)
            self.batches([self.generator.next() for _ in range(count)])
            if (done + BATCH) % ROUND == 0 or done + BATCH >= commands:
                self.compare_state()
                progress(done + count)
            if self.differences and not keep_going:
                break


def shown(theirs, ours):
    """Both as text; of long ones the part where they begin to differ."""
    texts = repr(theirs), repr(ours)
    same = len(os.path.commonprefix(texts))
    start = max(0, same - 100) if max(map(len, texts)) > 300 else 0
    return ["%s%s (%d)" % ("..." if start else "", text[start:start + 300], len(text))
            for text in texts]


def report(comparison, file=sys.stdout):
    for words, theirs, ours, before in comparison.differences[:50]:
        print("--- %s" % b" ".join(words)[:300].decode("latin1"), file=file)
        print("    Valkey: %s\n    Eir:    %s" % tuple(shown(theirs, ours)), file=file)
        for line in before[-SHOWN:]:
            print("        before: %s" % b" ".join(line)[:200].decode("latin1"), file=file)
    for why, count in comparison.meant.items():
        print("meant, %d times: %s" % (count, why), file=file)
    print("%d commands of %d kinds compared, %d differences left, %d that are meant" %
          (comparison.compared, len(comparison.coverage), len(comparison.differences),
           sum(comparison.meant.values())), file=file)


def start_pair(options):
    """Our server and theirs, with the same options."""
    ours = eirtest.Server(**options)
    theirs = eirtest.Server(eirtest.peer("valkey-server"), **options)
    return ours.start(), theirs.start()


class Members:
    """Three nodes in standalone client mode: `port` is where the primary is asked."""

    def __init__(self, way, options):
        def each(_):
            return {"primary_port": eirtest.free_port()} if way == "relay" else {}
        # A stalled machine must not look like a failure.
        self.shard = one_shard.Shard(each=each, cluster_silence_timeout=0,
                                     cluster_node_timeout=600000, **options).start()
        self.primary = self.shard.primary()
        self.replicas = self.shard.replicas_of(self.primary)
        self.port = self.replicas[0].options.get("primary-port", self.primary.port)

    def client(self):
        return Client(self.port)

    def call(self, *words):
        return self.primary.call(*words)

    def compare(self, state_of, note):
        eirtest.wait_replicated(self.primary, len(self.replicas), 60.0)
        wanted = state_of(self.primary.port)
        copies.note_differences([("a replica", wanted, state_of(node.port))
                                 for node in self.replicas], note)
        return len(self.replicas)

    def log(self):
        return self.primary.log()

    def cleanup(self):
        self.shard.cleanup()


def add_member_argument(parser):
    parser.add_argument("--member", choices=("primary", "relay"),
                        help="ours is a shard in standalone client mode, asked in this way")


def start_pair_of(arguments, options):
    """As start_pair, but with Members for ours if the arguments ask for that."""
    if not arguments.member:
        return start_pair(options)
    theirs = eirtest.Server(eirtest.peer("valkey-server"), **options)
    return Members(arguments.member, options), theirs.start()


def serve_all_slots(servers):
    """Each is a cluster of one node."""
    for server in servers:
        with server.client() as client:
            client.call("CLUSTER", "ADDSLOTSRANGE", 0, eirtest.SLOT_COUNT - 1)
            eirtest.wait_until(lambda: client.cluster_info()["cluster_state"] == "ok")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seed", type=int, default=int(time.time()))
    parser.add_argument("--commands", type=int, default=20000)
    parser.add_argument("--protocol", type=int, choices=(2, 3), default=2)
    parser.add_argument("--ours", type=int, help="port of a server that runs already")
    parser.add_argument("--theirs", type=int)
    parser.add_argument("--settings", choices=sorted(streams.SETTINGS), default="default")
    parser.add_argument("--keep-going", action="store_true", help="don't stop at a difference")
    add_member_argument(parser)
    arguments = parser.parse_args()
    servers, elsewhere = [], None
    is_clustered = arguments.settings == "cluster"
    if not arguments.ours:
        if not eirtest.peer("valkey-server"):
            print("there is no Valkey")
            return eirtest.SKIPPED
        # So often a second Valkey looks whose wait is over.
        options = dict(streams.SETTINGS[arguments.settings], hz=100)
        servers = start_pair_of(arguments,
                                options if is_clustered else dict(options, appendonly="yes"))
        arguments.ours, arguments.theirs = servers[0].port, servers[1].port
        if is_clustered:
            serve_all_slots(servers)
        elif not arguments.member:
            elsewhere = copies.Copies(*servers, options)
    try:
        comparison = Comparison(arguments.ours, arguments.theirs, arguments.seed,
                                arguments.protocol, is_clustered, bool(arguments.member))
        print("seed %d" % arguments.seed)
        comparison.run(arguments.commands, arguments.keep_going,
                       lambda done: print("\r%d" % done, end="", file=sys.stderr, flush=True))
        print(file=sys.stderr)
        copied = servers[0] if servers and arguments.member else elsewhere
        if copied is not None:
            print("%d copies of the data compared" % comparison.compare_copies(copied))
        report(comparison)
        return 1 if comparison.differences else 0
    except ConnectionError as error:
        print(error)
        for server in servers:
            print(server.log()[-3000:])
        return 1
    finally:
        for server in ([elsewhere] if elsewhere else []) + list(servers):
            server.cleanup()


if __name__ == "__main__":
    sys.exit(main())
