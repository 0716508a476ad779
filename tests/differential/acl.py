#!/usr/bin/python3
"""Random ACL permissions on Eir and on Valkey: the same rules, refusals and ACL LOG.

    tests/differential/acl.py [--seed 1] [--users 150]

Each user gets random rules, a few of them wrong, and more in the middle of its stream. Its requests
are those of streams.py, alone, in transactions and from scripts. Commands that cannot be sent
(SHUTDOWN, SUBSCRIBE) are asked by ACL DRYRUN. Only refusals are compared; differential.py compares
the data. Exits with 1 at a difference.
"""
import argparse
import os
import random
import re
import sys
from typing import Any

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))
import eirtest  # noqa: E402
import streams  # noqa: E402

Words = list[Any]
REQUESTS = 100  # how many requests, and how many ACL DRYRUNs, are tried for each user
KEYS = ["k*", "k?", "k[1-3]", "*1", "z*", "s*", "[a-m]*", "[^k]*", "h*", "l*", "k1", "*[0-4]", "?*"]
CHANNELS = ["a", "h*", "k*", "?", "k[1-3]", "*o*"]
RARE = ["allkeys", "resetkeys", "allchannels", "resetchannels", "alldbs", "resetdbs", "nocommands",
        "+select|1", "+get|k1", "-module", "+module|list", "%R~*", "+GET", "db=0,0"]
WHOLE = ["clearselectors", ">a", ">b", "<a", "nopass", "resetpass", "off", "on", "reset", ""]
WRONG = ["foo", "+nosuch", "-@nosuch", "%X~a", "db=", "db=-1", "#00", "(+get", "-get|a", "(on)"]
# The index of each command's numkeys argument. If that is not a valid count, both servers refuse
# the command, but one because of the count and the other because of a key.
COUNT_AT = {**dict.fromkeys(b"zunion zinter zdiff zintercard sintercard lmpop zmpop".split(), 1),
            **dict.fromkeys(b"eval evalsha eval_ro evalsha_ro fcall fcall_ro blmpop bzmpop "
                            b"zunionstore zinterstore zdiffstore".split(), 2), b"msetex": 1}
CALL = "return redis.pcall(unpack(ARGV))"


class Rules:
    def __init__(self, chance: random.Random, commands: list[str], categories: list[str]) -> None:
        self.chance, self.categories = chance, categories
        self.commands = commands + [name.split("|")[0] for name in commands[::4]]

    def one(self) -> str:
        pick = self.chance.choice
        return self.chance.choices([
            pick("+-") + pick(self.commands), pick("++-") + "@" + pick(self.categories),
            pick(["~", "~", "%R~", "%W~", "%rw~"]) + pick(KEYS), "&" + pick(CHANNELS),
            "db=" + pick(["0", "0,1", "2,0", "1,2"]), pick(RARE)], [6, 5, 8, 2, 0.7, 1])[0]

    def selector(self) -> list[str]:
        first = ["+@all"] if self.chance.random() < 0.6 else []
        return first + [self.one() for _ in range(self.chance.randrange(12))]

    def some(self) -> list[str]:
        words = self.selector()
        for _ in range(self.chance.choice((0, 0, 1, 3))):
            text = "(%s)" % " ".join(self.selector())
            words += self.chance.choice(([text], text.split()))
        for pool, share in (WHOLE, 0.2), (WRONG, 0.05):
            if self.chance.random() < share:
                words.insert(self.chance.randrange(len(words) + 1), self.chance.choice(pool))
        return words


def refusals(reply: Any) -> list[str]:
    if isinstance(reply, list):
        return [text for item in reply for text in refusals(item)]
    is_error = isinstance(reply, eirtest.ReplyError)
    marks = ("NOPERM", "ACL", "WRONGPASS", "EXECABORT")
    return [str(reply)] if is_error and any(mark in str(reply) for mark in marks) else []


def is_comparable(words: Words) -> bool:
    name = words[0].lower()
    if name == b"pfmerge" and len(words) == 2:
        # Do not compare a PFMERGE without source keys: Valkey checks no key permission for it, yet
        # writes the destination.
        return False
    if name in (b"script", b"function") and words[1:2] == [b"kill"]:
        return len(words) == 2  # skip KILL with an argument, because only Eir accepts FORCE there
    if name == b"xreadgroup" and b"STREAMS" in words[:4]:
        # The errors differ for this malformed XREADGROUP: Valkey reports a syntax error, and Eir a
        # key that the user may not access.
        return False
    if name == b"migrate":
        return b"KEYS" not in words or (words[3] == b"" and b"AUTH" not in b"".join(words[:6]))
    if len(words) > COUNT_AT.get(name, len(words)):
        return re.fullmatch(rb"[1-9]\d{0,5}", words[COUNT_AT[name]]) is not None
    return True


def requests_of(generator: streams.Generator) -> list[Words]:
    chance, requests = generator.random, []
    while len(requests) < REQUESTS // 2:
        name, words = generator.request()
        if not is_comparable(words):
            continue
        if name == "watch" or b"536870911" in words or b"4294967295" in words:
            # Skip these requests. After WATCH, the result of EXEC would depend on the data. A write
            # at either of the two huge offsets would create a string of half a gigabyte.
            continue
        # In Eir, scripts cannot run cluster commands, whatever their permissions.
        scripted = words if name.startswith("cluster|") else ["EVAL", CALL, 0, *words]
        requests.append(chance.choices([
            words, scripted, ["MULTI"], ["EXEC"], ["SELECT", chance.randrange(3)],
            ["AUTH", "nobody", "x"]], [80, 10, 2, 8, 3, 1])[0])
    return requests


def play(server: Any, parts: list[tuple[Words, list[Words]]], dry: list[Words]) -> list[Any]:
    """Applies the ACL rules and runs the requests on the server. Returns (request, result)
    pairs."""
    seen: list[Any] = []
    with server.client() as admin:
        admin.pipeline([("FLUSHALL",), ("ACL", "LOG", "RESET"),
                        ("ACL", "SETUSER", "u", "reset", "on", "nopass")])
        with server.client(user="u", password="x") as user:
            for rules, requests in parts:
                asked = [("ACL", "SETUSER", "u", *rules), ("ACL", "LIST"), ("ACL", "GETUSER", "u")]
                seen += zip(asked, admin.pipeline(asked))
                seen += zip(requests, map(refusals, user.pipeline(requests)))
        seen += zip(dry, admin.pipeline(dry))
        entries = admin.call("ACL", "LOG", 1000)
        seen += [("ACL LOG", len(entries))] + [("ACL LOG", entry[:10]) for entry in entries]
        seen += [pair for pair in admin.info("stats").items() if pair[0].startswith("acl_")]
    return seen


def compare(ours: Any, theirs: Any, seed: int, users: int) -> int:
    docs = streams.read_docs(theirs.client())
    names = sorted(set(docs) & set(streams.read_docs(ours.client())))
    generator = streams.Generator(seed, docs, [name for name in names if name[:4] != "acl|"])
    rules = Rules(generator.random, names, [name.decode() for name in theirs.call("ACL", "CAT")])
    refused = 0
    for number in range(users):
        parts = [(rules.some(), requests_of(generator)) for _ in range(2)]
        drawn = map(generator.words_for, generator.random.sample(names, REQUESTS))
        dry = [["ACL", "DRYRUN", "u", *words] for words in drawn if is_comparable(words)]
        seen = play(theirs, parts, dry)
        for (asked, expected), (_, found) in zip(seen, play(ours, parts, dry)):
            if expected != found:
                print("seed %d, user %d: %s\n%s\n  Valkey: %r\n  Eir:    %r"
                      % (seed, number, [part[0] for part in parts], asked, expected, found))
                return 1
        refused = sum(int(value) for name, value in seen if str(name).startswith("acl_"))
        if sys.stderr.isatty():
            print("\r%d of %d users" % (number + 1, users), end="\r", file=sys.stderr)
    print("%d users, %d requests of which %d were refused, as many dry runs: no difference"
          % (users, users * REQUESTS, refused))
    return 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--users", type=int, default=150)
    arguments = parser.parse_args()
    if not eirtest.peer("valkey-server"):
        print("there is no Valkey")
        return eirtest.SKIPPED
    ours, theirs = eirtest.Server(), eirtest.Server(eirtest.peer("valkey-server"))
    try:
        return compare(ours.start(), theirs.start(), arguments.seed, arguments.users)
    finally:
        ours.cleanup()
        theirs.cleanup()


if __name__ == "__main__":
    sys.exit(main())
