"""Generates random data of every type that both Redis and Eir have, and reads back everything that
ordinary commands can show about those data."""
import os
import random
import sys
from typing import Any

import eirtest

sys.path.insert(0, os.path.join(eirtest.ROOT, "tests", "differential"))
import families  # noqa: E402
import streams  # noqa: E402

DATABASES = (0, 1, 15)
KINDS = ("string", "list", "set", "zset", "hash", "stream", "hll", "geo")
FUTURE_MS = 4_000_000_000_000  # an expiry time in 2096, so that nothing expires during a test
# Collection sizes around the limits of the compact encodings, and of one node of a stream or a
# list.
SIZES = (1, 1, 2, 3, 5, 20, 100, 101, 128, 129, 513, 700)
MODES = ("KEEPREF", "DELREF", "ACKED")

State = dict[tuple[Any, ...], Any]


def options_of(seed: int) -> dict[str, Any]:
    """Options of Redis that change how it encodes the same data."""
    chance = random.Random(seed)
    return {**streams.SETTINGS[("huge", "default", "tiny")[seed % 3]],
            "rdbcompression": chance.choice(("yes", "yes", "no")),
            "maxmemory-policy": chance.choice(("noeviction", "allkeys-lru", "allkeys-lfu"))}


class Writer:
    """Fills a Redis server with random data. Repeated calls of `write` change the same keys."""

    def __init__(self, client: Any, seed: int, databases: tuple[int, ...] = DATABASES) -> None:
        self.client, self.random, self.databases = client, random.Random(seed), databases
        self.version = eirtest.redis_version()

    def write(self, keys_per_kind: int) -> None:
        for number in range(keys_per_kind):
            self.client.call("SELECT", self.databases[number % len(self.databases)])
            for kind in KINDS:
                key = b"%b:%d%b" % (kind.encode(), number, b"\0\xff\r\n" * (number % 5 == 0))
                getattr(self, "write_" + kind)(key)
                if self.random.random() < 0.3:
                    self.client.call("PEXPIREAT", key, self.time())
        name = f"library{self.random.randrange(3)}"
        self.client.call("FUNCTION", "LOAD", "REPLACE",
                         f"#!lua name={name}\nredis.register_function('{name}', "
                         f"function() return {self.random.getrandbits(30)} end)")

    def write_expired(self) -> None:
        """Creates a key and hash fields that have expired, but that Redis still keeps in its memory
        and files."""
        def now_us() -> int:
            seconds, microseconds = self.client.call("TIME")
            return int(seconds) * 1_000_000 + int(microseconds)
        self.client.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        self.client.call("SET", "expired", "v", "PX", 20)
        for key, value in ("expired:small", "v"), ("expired:large", "v" * 100):
            self.client.call("HSET", key, "gone", value, "stays", value)
            self.client.call("HPEXPIRE", key, 20, "FIELDS", 1, "gone")
        end = now_us() + 22_000
        eirtest.wait_until(lambda: now_us() > end)

    def time(self) -> int:
        return FUTURE_MS + self.random.getrandbits(self.random.choice((1, 6, 14, 33, 45)))

    def integer(self) -> bytes:
        """Returns a random integer at or near the limit of one of the integer widths."""
        limit = self.random.choice((1, -1)) << self.random.choice((0, 7, 12, 15, 23, 31, 62))
        return b"%d" % (limit + self.random.choice((0, -1, self.random.randrange(1000))))

    def short(self) -> bytes:
        if self.random.random() < 0.3:
            return self.integer()
        return self.random.randbytes(self.random.randrange(20))

    def anything(self) -> bytes:
        draw = self.random.random()
        if draw < 0.05:  # a repetitive value, which compresses well
            return self.short() * self.random.choice((10, 500))
        if draw < 0.07:
            return self.random.randbytes(self.random.choice((63, 64, 4095, 4096, 16384)))
        return self.random.choice(streams.VALUES + streams.EDGES) if draw < 0.5 else self.short()

    def elements(self) -> list[bytes]:
        make = self.random.choice((self.integer, self.short, self.anything))
        return [make() for _ in range(self.random.choice(SIZES))]

    def some(self, items: list[Any]) -> list[Any]:
        """Returns a random sample of the items: one, half or all of them."""
        count = self.random.choice((1, (len(items) + 1) // 2, len(items)))
        return self.random.sample(items, count) if items else []

    def write_string(self, key: bytes) -> None:
        self.client.call("SET", key, self.random.choice((
            self.integer(), self.anything(), b"".join(self.elements()), self.short() * 50)))

    def write_list(self, key: bytes) -> None:
        self.client.call(self.random.choice(("LPUSH", "RPUSH")), key, *self.elements())
        self.client.call("LPOP", key, self.random.randrange(2))

    def write_set(self, key: bytes) -> None:
        self.client.call("SADD", key, *self.elements())

    def write_zset(self, key: bytes) -> None:
        def score() -> Any:
            return self.random.choice((self.integer(), self.random.uniform(-1e6, 1e6),
                                       self.random.choice(streams.DOUBLES + [b"inf", b"-inf"])))
        self.client.call("ZADD", key, *(word for member in self.elements()
                                        for word in (score(), member)))

    def write_hll(self, key: bytes) -> None:
        self.client.call("PFADD", key, *(self.random.random() for _ in
                                         range(self.random.choice((0, 3, 200, 3000)))))

    def write_geo(self, key: bytes) -> None:
        self.client.call("GEOADD", key, *(word for member in self.elements() for word in (
            self.random.uniform(-180, 180), self.random.uniform(-85, 85), member)))

    def write_hash(self, key: bytes) -> None:
        fields = self.elements()
        make = self.random.choice((self.short, self.short, self.anything))
        self.client.call("HSET", key, *(word for field in fields for word in (field, make())))
        if self.random.random() < 0.25:
            return
        self.client.pipeline([("HPEXPIREAT", key, self.time(), "FIELDS", 1, field)
                              for field in self.some(fields)])
        # HPERSIST may leave a hash that is encoded for field expiry, but has no field that expires.
        if self.random.random() < 0.3:
            fields = self.some(fields)
            self.client.call("HPERSIST", key, "FIELDS", len(fields), *fields)

    def write_stream(self, key: bytes) -> None:
        self.add_entries(key)
        for number in range(self.random.randrange(4)):
            self.read_as_group(key, f"group{number}")
        ids = self.some([entry[0] for entry in self.client.call("XRANGE", key, "-", "+")])
        draw = self.random.random()
        if ids and draw < 0.3:
            self.client.call("XDEL", key, *ids)
        elif ids and draw < 0.45 and self.version >= (8, 2):
            self.client.call("XDELEX", key, self.random.choice(MODES), "IDS", len(ids), *ids)
        elif draw < 0.6:
            self.client.call("XTRIM", key, "MAXLEN", self.random.choice("=~"), len(ids) // 2)

    def add_entries(self, key: bytes) -> None:
        is_there = self.client.call("EXISTS", key)
        last = fields_of(self.client.call("XINFO", "STREAM", key)) if is_there else {}
        ms = int(last.get(b"last-generated-id", b"0-0").split(b"-")[0]) + 1
        has_producers = self.version >= (8, 6) and self.random.random() < 0.2
        requests = []
        for value in self.elements()[:250]:
            ms += self.random.choice((0, 0, 1, 1000, 1 << 40))
            fields = ["f", value] if self.random.random() < 0.7 else [self.short(), 1, value, ""]
            # Use a random idempotency id, to avoid duplicates. Redis may add a duplicate entry when
            # it loads its AOF, and could then not serve as the reference.
            start = ["IDMP", "producer", self.random.random(), "*"] if has_producers \
                else [f"{ms}-*"]
            requests.append(("XADD", key, *start, *fields))
        for reply in self.client.pipeline(requests):
            assert isinstance(reply, bytes), reply

    def read_as_group(self, key: bytes, group: str) -> None:
        # BUSYGROUP is ignored: the group may exist already.
        self.client.ask("XGROUP", "CREATE", key, group, self.random.choice("000$"))
        self.client.call("XGROUP", "CREATECONSUMER", key, group, "idle")
        for consumer in self.some(["ann", "bob", b"\0\xff"]):
            self.client.call("XREADGROUP", "GROUP", group, consumer, "COUNT",
                             self.random.choice((1, 3, 40)), "STREAMS", key, ">")
        for _ in range(self.random.randrange(4)):
            rows = self.client.call("XPENDING", key, group, "-", "+", 30)
            ids = self.some([row[0] for row in rows])
            if not ids:
                return
            listed = ["IDS", len(ids), *ids]
            choices = [["XACK", key, group, *ids], ["XCLAIM", key, group, "eve", 0, *ids]]
            if self.version >= (8, 2):
                choices.append(["XACKDEL", key, group, self.random.choice(MODES), *listed])
            if self.version >= (8, 8):
                choices += [["XNACK", key, group, mode, *listed]
                            for mode in ("SILENT", "FAIL", "FATAL")]
            self.client.call(*self.random.choice(choices))


def fields_of(words: list[Any]) -> dict[bytes, Any]:
    return dict(zip(words[::2], words[1::2]))


def group_of(words: list[Any], has_times: bool) -> dict[bytes, Any]:
    group = fields_of(words)
    # Ignores lag and nacked-count, which are computed from the other fields. Redis knows the lag in
    # more cases than Valkey and Eir.
    del group[b"lag"]
    group.pop(b"nacked-count", None)
    consumers = [fields_of(consumer) for consumer in group[b"consumers"]]
    # In Eir, pending stream entries that their consumer has released belong to a consumer with an
    # empty name. Redis shows that name in the group's pending entries too, but lists no such
    # consumer.
    group[b"consumers"] = [consumer for consumer in consumers if consumer[b"name"] != b""]
    if not has_times:
        for consumer in consumers:
            del consumer[b"seen-time"], consumer[b"active-time"]
    return group


def stream_of(client: Any, key: bytes, has_times: bool) -> State:
    stream = fields_of(client.call("XINFO", "STREAM", key, "FULL", "COUNT", 0))
    found: State = {(name,): stream[name] for name in (
        b"length", b"last-generated-id", b"max-deleted-entry-id", b"entries-added",
        b"recorded-first-entry-id")}
    for group in stream[b"groups"]:
        found.update({(group[1], name): value
                      for name, value in group_of(group, has_times).items()})
    return found


def parts_of(client: Any, key: bytes, has_times: bool) -> State:
    kind = client.call("TYPE", key)
    read, ordered = families.CONTENTS.get(kind, (lambda key: ["GET", key], bytes))
    contents = ordered(client.call(*read(key)))
    found: State = {("type",): kind, ("contents",): contents,
                    ("expiry",): client.call("PEXPIRETIME", key)}
    if kind == "hash":
        fields = [field for field, _ in contents]
        found[("times",)] = client.call("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)
    if kind == "stream":
        found.update(stream_of(client, key, has_times))
    return found


def state_of(server: Any, has_times: bool = True) -> State:
    """Returns the server's data as {(database, key, part...): value}, with its function libraries.
    Without `has_times`, it omits when stream consumers were last seen: commands do not carry those
    times."""
    state: State = {}
    with server.client() as client:
        for library in client.call("FUNCTION", "LIST", "WITHCODE"):
            state["library", library[1]] = library
        for db in [int(name[2:]) for name in client.info("keyspace")]:
            client.call("SELECT", db)
            for key in client.call("KEYS", "*"):
                state.update({(db, key, *part): value
                              for part, value in parts_of(client, key, has_times).items()})
    return state


def differences(wanted: State, found: State) -> list[str]:
    """Compares two states of a server's data, and returns a short line for each entry that
    differs."""
    def first(one: Any, other: Any) -> str:
        if isinstance(one, list) and isinstance(other, list) and len(one) == len(other):
            one, other = next(pair for pair in zip(one, other) if pair[0] != pair[1])
        return f"{one!r:.300} became {other!r:.300}"
    return [f"{place}: {first(wanted.get(place), found.get(place))}"
            for place in {**wanted, **found}
            if place not in wanted or place not in found or wanted[place] != found[place]]
