#!/usr/bin/python3
"""Random scripts in Eir and in Valkey: replies, what goes to replicas, and the data left.

    tests/differential/scripts.py [--seed 1] [--scripts 3000] [--protocol 2|3]

A script calls commands of the random streams (streams.py), in either protocol, and computes random
expressions with the libraries. It comes by EVAL or as a function, now and then in a transaction.
Exit 1 when something differs.
"""
import argparse
import random
import re
import sys
from typing import Any

import differential
import eirtest
import replies
import streams

# Commands whose replies or effects depend on time, on chance or on a hash table's order.
UNSTEADY = (replies.ANY_VALUE | replies.DRAWS | set(replies.TIMES) | set(replies.SCANS)
            | {"dump", "spop", "object|encoding", "object|refcount", "sort", "sort_ro", "xpending",
               "xinfo|stream", "xinfo|consumers"})
# Commands whose replies have no fixed order: those in replies.SORTED, and four that reply with maps
# in RESP3.
UNORDERED = replies.SORTED | {"lcs", "xinfo|groups", "xread", "xreadgroup"}
ATOMS = ["nil", "true", "false", "0", "1", "-1", "2", "3", "255", "1.5", "-2.75", "1e15", "2^53",
         "1/3", "1e-7", "''", "'a'", "'12'", "'hello world'", "'%a+'", "'(l)(.)'", "'[1,[2]]'",
         "'MY error'", "{}", "{1,2,3}", "{'b','a'}", "KEYS", "KEYS[1]", "cjson.null"]
FORMS = ["{@,@}", "{ok=@}", "{err=@}", "{double=@}", "{map={k=@}}", "{set={k=@}}", "(@)..(@)",
         "(@)+(@)", "(@)==(@)", "#(@)", "(@) or (@)", "type(@)", "tonumber(@)", "{unpack(@)}",
         "select(2,@,@)", "(select(2,pcall(error,@,0)))", "{xpcall(function() return @ end,type)}",
         "coroutine.wrap(function(v) coroutine.yield(v) end)(@)", "cjson.encode(@)",
         "cjson.decode(@)", "cmsgpack.pack(@,@)", "cmsgpack.unpack(cmsgpack.pack(@))",
         "struct.pack('>ds',@,@)", "bit.bxor(@,@)", "bit.tohex(@,@)", "{string.find(@,@)}",
         "{string.gsub(@,@,@)}", "string.match(@,@)", "string.rep(@,2)", "table.concat(@,@)",
         "string.format('%5s|%.2f',@,@)", "table.remove(@)", "math.floor(@)", "math.random(9)",
         "redis.sha1hex(@)", "redis.error_reply(@)", "redis.status_reply(@)",
         "redis.call('echo',@)", "redis.pcall('echo',@)"]
MARK = [b"PUBLISH", b"mark", b""]
differential.MEANT.append(("state", r"^\('string', b'embstr'", r"^\('string', b'int'",
                           "a number that a script wrote stays text in Valkey"))
UNIX_MS = re.compile(rb"^\d{13,16}$")


def expression(chance: random.Random, depth: int) -> str:
    if depth == 0 or chance.random() < 0.25:
        return chance.choice(ATOMS)
    return re.sub("@", lambda _: expression(chance, depth - 1), chance.choice(FORMS))


def literal(chance: random.Random, word: bytes) -> str:
    if re.fullmatch(rb"-?[1-9]\d{0,13}", word) and chance.random() < 0.5:
        return word.decode()
    return "'%s'" % re.sub(rb"[^\w .*-]", lambda byte: b"\\%03d" % byte[0][0], word).decode()


def call(generator: streams.Generator) -> str:
    chance = generator.random
    name, words = generator.request()
    while name in UNSTEADY or name not in generator.data_names:
        name, words = generator.request()
    text = "redis.%s(%s)" % ("call" if chance.random() < 0.2 else "pcall",
                             ",".join(literal(chance, word) for word in words))
    return "count(%s)" % text if name in UNORDERED else text


def script(generator: streams.Generator) -> str:
    chance = generator.random
    lines = ["local r = {} local function count(t) "
             "if type(t) ~= 'table' then return t end "
             "local n = 0 for _ in pairs(t.set or t.map or t) do n = n + 1 end return n end"]
    for _ in range(chance.randint(1, 6)):
        value = chance.choices([
            call(generator), "{pcall(function() return %s end)}" % expression(chance, 2),
            expression(chance, 1), "redis.setresp(%d)" % chance.choice((2, 3)),
            "redis.call('select',%d)" % chance.randrange(3), "redis.call('publish','c','m')",
            "redis.set_repl(%d)" % chance.randrange(4)], (60, 25, 3, 8, 2, 1, 1))[0]
        lines.append("r[#r+1] = {%s}" % value)
    return "\n".join(lines + ["return r"])


def requests(generator: streams.Generator) -> list[list[Any]]:
    chance, text = generator.random, script(generator)
    found: list[list[Any]] = chance.choices([
        [["EVAL", text, 1, "k1"]], [["EVAL_RO", text, 0]], [["EVAL", "#!lua\n" + text, 0]],
        [["FUNCTION", "LOAD", "REPLACE",
          "#!lua name=l\nserver.register_function('f', function(KEYS) %s end)" % text],
         ["FCALL", "f", 1, "k1"]]], (6, 1, 1, 2))[0]
    return [["MULTI"], ["INCR", "n"], *found, ["EXEC"]] if chance.random() < 0.1 else found


def neutral(words: list[bytes]) -> list[bytes]:
    """Normalizes a replicated command for comparison between servers. Removes times, the case of
    its name, and arguments that Valkey replicates without effect (missing fields, the GET of a
    SET)."""
    name = words[0].upper()
    arguments = words[1:3] if name in (b"HPEXPIREAT", b"HPERSIST") else words[1:]
    if name == b"SET":
        arguments[2:] = [word for word in arguments[2:] if word != b"GET"]
    return [name] + [b"(time)" if UNIX_MS.match(word) else word for word in arguments]


class Listener:
    """A mock replica that reads the server's replication stream without applying it."""

    def __init__(self, server: eirtest.Server) -> None:
        self.client = server.client()
        self.client.send("SYNC")
        with self.client.socket.makefile("rb", buffering=0) as file:
            size = int(next(line for line in file if line.strip())[1:])
            while size > 0:
                size -= len(file.read(size))

    def until_mark(self, is_filtered: bool) -> list[list[bytes]]:
        heard = [neutral(words)
                 for words in iter(self.client.read, MARK) if words[0].lower() != b"ping"]
        # After set_repl, a script may replicate only one command. Eir keeps MULTI and EXEC around
        # that command, so the comparison ignores them.
        inside = [words for words in heard if words not in ([b"MULTI"], [b"EXEC"])]
        is_single = sum(words[0] not in (b"SELECT", b"FUNCTION") for words in inside) == 1
        return inside if is_single and is_filtered else heard


def adds_to_groups(ours: list[list[bytes]], theirs: list[list[bytes]], sent: str) -> bool:
    """Whether Eir's replication stream equals Valkey's plus what only Eir replicates: new
    consumers, and entries that XREADGROUP delivers again. These additions may need a MULTI or
    SELECT of their own."""
    framing = b"MULTI", b"EXEC", b"SELECT"
    missing, added = [words for words in theirs if words[0] not in framing], []
    for words in ours:
        if missing[:1] == [words]:
            del missing[0]
        elif words[0] not in framing:
            added.append(words)
    return bool(added) and not missing and all(
        words[:2] == [b"XGROUP", b"CREATECONSUMER"]
        or words[0] == b"XCLAIM" and "xreadgroup" in sent.lower() for words in added)


def compare(servers: Any, arguments: argparse.Namespace) -> int:
    comparison = differential.Comparison(servers[0].port, servers[1].port, arguments.seed,
                                         arguments.protocol, is_member=bool(arguments.member))
    # Turn off active expiry. Keys then expire only when a script accesses them, so their deletions
    # appear at the same place in both servers' replication streams.
    for server in servers:
        server.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
    listeners = [Listener(server) for server in servers]
    records = 0
    for number in range(1, arguments.scripts + 1):
        sent = requests(comparison.generator)
        answers = [side.client.pipeline(sent + [MARK])
                   for side in (comparison.ours, comparison.theirs)]
        heard = [listener.until_mark("set_repl" in str(sent)) for listener in listeners]
        records += len(heard[0])
        comparison.compared += 1
        if adds_to_groups(heard[0], heard[1], str(sent)):
            heard[0] = heard[1]
        for what, (ours, theirs) in ("reply", answers), ("stream", heard):
            if repr(ours) != repr(theirs):
                comparison.note(what, [("%s of %r" % (what, sent)).encode()], theirs, ours)
        if number % 1000 == 0 or number == arguments.scripts:
            comparison.compare_state()
            print("\r%d" % number, end="", file=sys.stderr, flush=True)
    for words, theirs, ours, _ in comparison.differences[:20]:
        print("\n--- %s" % b" ".join(words).decode("latin-1"))
        print("    Valkey: %s\n    Eir:    %s" % tuple(differential.shown(theirs, ours)))
    print("\n%d scripts and %d replicated commands compared: %d differences, and %d that are meant"
          % (arguments.scripts, records, len(comparison.differences),
             sum(comparison.meant.values())))
    return 1 if comparison.differences else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--scripts", type=int, default=3000)
    parser.add_argument("--protocol", type=int, choices=(2, 3), default=2)
    differential.add_member_argument(parser)
    arguments = parser.parse_args()
    if not eirtest.peer("valkey-server"):
        print("there is no Valkey")
        return eirtest.SKIPPED
    servers = differential.start_pair_of(arguments, {})
    try:
        return compare(servers, arguments)
    finally:
        for server in servers:
            server.cleanup()


if __name__ == "__main__":
    sys.exit(main())
