"""The sample files that real Redis servers wrote (tests/data/redis). Also reads a running server's
contents, in the form in which the samples' contents are recorded."""
import json
import os
from typing import Any

import eirtest

FOLDER = os.path.join(eirtest.ROOT, "tests", "data", "redis")
RDB_VERSIONS = {"7.4": 12, "8.0": 12, "8.6": 13, "8.8": 14}
DATABASES = (0, 2)
READERS = {"string": ["GET"], "list": ["LRANGE", 0, -1], "set": ["SMEMBERS"], "hash": ["HGETALL"],
           "zset": ["ZRANGE", 0, -1, "WITHSCORES"]}


def path(version: str, *names: str) -> str:
    return os.path.join(FOLDER, version, *names)


def read(version: str, name: str) -> bytes:
    with open(path(version, name), "rb") as file:
        return file.read()


def recorded(version: str) -> dict[str, Any]:
    """Returns what was recorded from this Redis version: the `contents` of its dump.rdb and AOFs,
    and in hex its DUMP `payloads` and its `functions`."""
    return dict(json.loads(read(version, "recorded.json")))


def text(reply: Any) -> Any:
    if isinstance(reply, list):
        return [text(item) for item in reply]
    return reply.decode("latin-1") if isinstance(reply, bytes) else reply


def named(words: list[Any], *names: str) -> dict[str, Any]:
    return {name: value for name, value in zip(words[::2], words[1::2])
            if not names or name in names}


def stream_of(client: Any, key: bytes) -> dict[str, Any]:
    stream = named(text(client.call("XINFO", "STREAM", key, "FULL", "COUNT", 0)), "length",
                   "last-generated-id", "max-deleted-entry-id", "entries-added", "entries",
                   "groups")
    stream["groups"] = [named(group, "name", "last-delivered-id", "entries-read", "pending",
                              "consumers") for group in stream["groups"]]
    for group in stream["groups"]:
        # Leave out the consumer with the empty name: both servers list released entries under that
        # name, but only Eir has such a consumer. Also leave out when a consumer was last seen,
        # which an AOF of commands does not record.
        group["consumers"] = [named(consumer, "name", "pending")
                              for consumer in group["consumers"] if consumer[1] != ""]
    return stream


def value_of(client: Any, key: bytes) -> dict[str, Any]:
    kind = client.call("TYPE", key)
    if kind == "stream":
        value = stream_of(client, key)
    else:
        value = text(client.call(READERS[kind][0], key, *READERS[kind][1:]))
    if kind == "set":
        value.sort()
    if kind == "hash":
        fields = [field.encode("latin-1") for field in value[::2]]
        times = client.call("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)
        value = dict(zip(value[::2], map(list, zip(value[1::2], times))))
    return {"type": kind, "expiry": client.call("PEXPIRETIME", key), "value": value}


def contents(server: Any) -> dict[str, Any]:
    """Returns a dict of the server's data: each value under "<database> <key>", and the code of the
    function libraries under "libraries"."""
    with server.client() as client:
        found = {"libraries": [text(library[-1])
                               for library in client.call("FUNCTION", "LIST", "WITHCODE")]}
        for db in DATABASES:
            client.call("SELECT", db)
            found.update({f"{db} {text(key)}": value_of(client, key)
                          for key in client.call("KEYS", "*")})
    return found
