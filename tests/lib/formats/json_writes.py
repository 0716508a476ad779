"""Generates random JSON writes, using all the syntax that servers interpret differently. Also has a
model of valkey-json 1.0, which accepts a write only if that module is known to interpret it as Eir
does."""
import json
import random
import re
from typing import Any, Iterator

from formats.json_model import text

KEYS = "d", "e"
NAMES = [*"aaabbbcc", "0", "a b", "a/b", "~x", "b~1c", "", "q\"", "C\\d", "\0"]
FILTERS = ("@.a", "@.b", "@>2", "@.a>0||@.b", "@.a==1||@.a==2||@.a!='x'", "@.a.b", "@.a.a>0",
           "@[0]>1", "@.a[0]", "@.b[?(@>1)]")
EXPIRY_MS = 4102444800000


def value_of(rng: random.Random, depth: int) -> Any:
    lot = rng.random()
    if depth == 0 or lot < 0.15:
        return rng.choice((None, True, False, 1, 2, 3, 1.5, "", "x", "y" * 400, "z\0", [], {}))
    if lot < 0.55:
        count = 200 if depth == 1 and lot < 0.19 else rng.randrange(1, 7)
        return [value_of(rng, depth - 1) for _ in range(count)]
    return {rng.choice(NAMES): value_of(rng, depth - 1) for _ in range(rng.randrange(1, 7))}


def path_of(rng: random.Random) -> str:
    def step() -> str:
        test = "[?(%s)]" % rng.choice(FILTERS)
        return rng.choice((".a", ".a", ".b", "[%s]" % json.dumps(rng.choice(NAMES)), "['C\\d']",
                           "[0]", "[-1]", "[1,0]", "['b','a']", "[1::90]", ".*", "[*]", "..a",
                           "..*", "..[150]", test, ".." + test, "[*]." + test, "[*]" + test))
    steps = "".join(step() for _ in range(rng.choice((0, 1, 1, 1, 2, 2, 3))))
    return rng.choice(("$", "$", "$", "", "$a")) + steps + rng.choice(("",) * 7 + ("..",))


def write_of(rng: random.Random) -> list[Any]:
    def new() -> bytes:
        return text(value_of(rng, rng.randrange(3)))
    index = rng.randrange(-1, 3)
    choices: list[list[Any]] = [
        ["SET", new()], ["SET", new(), rng.choice(("NX", "XX"))], ["MERGE", new()], ["DEL"],
        ["MSET", new(), rng.choice(KEYS), path_of(rng), new()], ["FORGET"], ["CLEAR"], ["TOGGLE"],
        ["NUMINCRBY", 1.5], ["NUMMULTBY", -2], ["STRAPPEND", text(rng.choice(("s", "", "\0t")))],
        ["ARRAPPEND", new(), 7], ["ARRINSERT", index, new(), 7], ["ARRPOP", index],
        ["ARRTRIM", index, rng.choice((-1, 2, 150))]]
    verb, *rest = rng.choice(choices)
    return ["JSON." + verb, rng.choice(KEYS), path_of(rng), *rest]


def write_rounds(client: Any, rounds: int) -> None:
    """Runs rounds of random JSON writes. Each round leaves its documents under separate keys, whose
    names end with the round's random seed."""
    for seed in range(rounds):
        rng = random.Random(seed)
        requests: list[Any] = [
            ("JSON.SET", key, "$", text({name: value_of(rng, 3) for name in "ab"})) for key in KEYS]
        requests.append(("PEXPIREAT", KEYS[0], EXPIRY_MS))
        client.pipeline(requests + [write_of(rng) for _ in range(12)]
                        + [("RENAME", key, "%s:%d" % (key, seed)) for key in KEYS])


def documents(server: Any) -> dict[bytes, tuple[bytes, int]]:
    with server.client() as client:
        return {key: (client.call("JSON.GET", key), client.call("PEXPIRETIME", key))
                for key in client.call("KEYS", "*")}


def differences(ours: dict[bytes, Any], theirs: dict[bytes, Any]) -> list[bytes]:
    return sorted(key for key in {*ours, *theirs} if ours.get(key) != theirs.get(key))


def commands_in(path: str) -> Iterator[list[bytes]]:
    """Yields the commands in an AOF file."""
    with open(path, "rb") as file:
        for line in file:
            if line.startswith(b"*"):
                yield [file.read(int(file.readline()[1:]) + 2)[:-2] for _ in range(int(line[1:]))]


class StrictModule:
    STEP = re.compile(r'\.(\w+)|\["([^"\\/~\0]+)"\]|\[(-?\d+)\]')

    def __init__(self) -> None:
        self.values: dict[bytes, Any] = {}
        self.expiries: dict[bytes, int] = {}

    def documents(self) -> dict[bytes, tuple[bytes, int]]:
        return {key: (text(value), self.expiries.get(key, -1))
                for key, value in self.values.items()}

    def run(self, name: bytes, *words: bytes) -> None:
        if name == b"PEXPIREAT":
            self.expiries[words[0]] = int(words[1])
        elif name == b"RENAME":
            self.values[words[1]] = self.values.pop(words[0])
            self.expiries[words[1]] = self.expiries.pop(words[0], -1)
        elif name not in (b"SELECT", b"MULTI", b"EXEC"):
            arguments = [json.loads(word) for word in words[2:] if word not in (b"NX", b"XX")]
            self._write(name.decode().lower(), *self._find(words[0], words[1].decode()), arguments)

    def _find(self, key: Any, path: str) -> tuple[Any, Any]:
        assert path and self.STEP.sub("", path) in ("$", ""), path
        parent = self.values
        for bare, quoted, index in self.STEP.findall(path):
            parent, key = parent[key], int(index) if index else bare or quoted
            assert isinstance(parent, list if index else dict), path
        return parent, key

    def _write(self, name: str, parent: Any, key: Any, arguments: list[Any]) -> None:
        if parent is self.values and name in ("json.set", "json.del", "json.forget"):
            self.expiries.pop(key, None)
        if name == "json.set":
            parent[key] = arguments[0]
        elif name in ("json.del", "json.forget"):
            del parent[key]
        elif name == "json.toggle":
            parent[key] = not parent[key]
        elif name == "json.strappend":
            parent[key] += arguments[0]
            assert "\0" not in parent[key]
        elif name == "json.arrappend":
            parent[key] += arguments
        elif name == "json.arrinsert":
            parent[key][arguments[0]:arguments[0]] = arguments[1:]
        elif name == "json.arrpop":
            del parent[key][min(arguments[0], len(parent[key]) - 1)]
        else:
            assert name == "json.arrtrim", name
            parent[key] = parent[key][max(arguments[0], 0):max(arguments[1] + 1, 0)]
