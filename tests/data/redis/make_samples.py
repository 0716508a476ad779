#!/usr/bin/python3
"""Has a real Redis write the samples of its version, into the folder of that name beside this file.

    EIR_REDIS=BIN_DIRECTORY PYTHONPATH=tests/lib tests/data/redis/make_samples.py

dump.rdb           every type that Eir has, in every encoding
aof-rdb, aof-plain the same in AOFs with both kinds of base; the last writes are in an increment
recorded.json      what Redis says these hold, and its DUMP and FUNCTION DUMP payloads
expired.rdb        hashes with fields that expire 5 s after this script has run
cluster.rdb        of a cluster node
unsupported.rdb    from 8.0: vector sets, from 8.8 arrays, between two strings
aof-unsupported    the same, and more such keys in the increment
"""
import contextlib
import json
import os
import shutil
from typing import Any, Iterator

import eirtest
from formats import aof_files, redis_samples

VERSION = eirtest.redis_version()
NAME = "%d.%d" % VERSION
FAR_MS = 4_102_444_800_000  # an expiry time in the year 2100
LONG = "long" * 20  # a value that is too long for the listpack encoding
LIBRARY = "#!lua name=mine\nredis.register_function('seven', function() return 7 end)"


@contextlib.contextmanager
def redis(**options: Any) -> Iterator[tuple[Any, Any]]:
    server = eirtest.Server(eirtest.redis(), **options)
    try:
        with server.start().client() as client:
            yield server, client
    finally:
        server.cleanup()


def run(client: Any, *lines: str) -> None:
    for line in lines:
        client.call(*line.split())


def write_hashes(client: Any) -> None:
    for key, value in ("small", "short"), ("large", LONG):
        for kind in "plain", "expiring", "persisted":
            run(client, f"HSET hash:{key}:{kind} a 1 b {value} 7 -70000 d e")
        run(client, f"HPEXPIREAT hash:{key}:expiring {FAR_MS + 5} FIELDS 1 a",
            f"HPEXPIREAT hash:{key}:expiring {FAR_MS} FIELDS 1 b",
            f"HPEXPIREAT hash:{key}:expiring {2 ** 46 - 1} FIELDS 1 7",
            f"HPEXPIREAT hash:{key}:persisted {FAR_MS} FIELDS 1 a",
            f"HPERSIST hash:{key}:persisted FIELDS 1 a")
    run(client, f"PEXPIREAT hash:large:expiring {FAR_MS + 9}")


def write_streams(client: Any) -> None:
    run(client, "XGROUP CREATE stream:empty g $ MKSTREAM", "XADD stream:plain 1-1 f v",
        *(f"XADD stream:groups {number}-1 f {number}" for number in range(1, 7)),
        "XGROUP CREATE stream:groups one 0", "XGROUP CREATE stream:groups two 0",
        "XREADGROUP GROUP one ann COUNT 3 STREAMS stream:groups >",
        "XREADGROUP GROUP one bob COUNT 2 STREAMS stream:groups >",
        "XREADGROUP GROUP two eve COUNT 2 STREAMS stream:groups >",
        "XGROUP CREATECONSUMER stream:groups two idle", "XDEL stream:groups 6-1")
    if VERSION >= (8, 6):
        run(client, "XADD stream:idempotent IDMP p a * f 1",
            "XADD stream:idempotent IDMP p b * f 2", "XADD stream:idempotent IDMPAUTO q * f 3")
    if VERSION >= (8, 8):
        run(client, "XNACK stream:groups one FATAL IDS 1 4-1",
            "XNACK stream:groups one FAIL IDS 1 2-1", "XNACK stream:groups two SILENT IDS 1 1-1")


def write_most(client: Any) -> None:
    client.call("FUNCTION", "LOAD", LIBRARY)
    client.call("SET", b"binary:\0\xff", b"\r\n\0\xfe")
    run(client, "SET integer -4000", f"SET compressed {LONG} PXAT {FAR_MS}", "RPUSH list a 2 c",
        "SADD set:integers 1 70000", "SADD set:small a 2", f"SADD set:large a {LONG}",
        "ZADD zset:small 1 a 2.5 b", f"ZADD zset:large -inf a 0.25 {LONG}", "PFADD hll a b",
        "SELECT 2", "SET other database", "SELECT 0")
    write_hashes(client)
    write_streams(client)


def write_last(client: Any) -> None:
    run(client, "HSET hash:late a 1 b 2", f"HPEXPIREAT hash:late {FAR_MS} FIELDS 1 a")
    for source in "hash:large:expiring", "stream:plain":
        client.call("RESTORE", "restored:" + source.split(":")[0], 0, client.call("DUMP", source))


def keep_snapshot(server: Any, name: str) -> None:
    server.call("SAVE")
    shutil.copy(os.path.join(server.folder, "dump.rdb"), redis_samples.path(NAME, name))


def keep_aof(server: Any, name: str) -> None:
    server.stop()
    shutil.copytree(os.path.join(server.folder, "appendonlydir"), redis_samples.path(NAME, name))


def payloads_of(client: Any) -> dict[str, str]:
    return {redis_samples.text(key): client.call("DUMP", key).hex()
            for key in client.call("KEYS", "*")}


def make_portable() -> dict[str, Any]:
    """Makes sample files with Redis. All AOFs start from the same snapshot, so that they contain
    the same times and ids."""
    with redis() as (server, client):
        write_most(client)
        client.call("SAVE")
        for name, preamble in ("aof-rdb", "yes"), ("aof-plain", "no"):
            with redis(aof_use_rdb_preamble=preamble) as (writer, _):
                writer.stop()
                shutil.copy(os.path.join(server.folder, "dump.rdb"), writer.folder)
                with writer.start().client() as appender:
                    appender.call("CONFIG", "SET", "appendonly", "yes")
                    aof_files.wait_rewritten(writer)
                    write_last(appender)
                keep_aof(writer, name)
        write_last(client)
        keep_snapshot(server, "dump.rdb")
        return {"contents": redis_samples.contents(server), "payloads": payloads_of(client),
                "functions": client.call("FUNCTION", "DUMP").hex()}


def make_expired() -> dict[str, str]:
    with redis() as (server, client):
        client.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        for key, value in ("small", "short"), ("large", LONG):
            run(client, f"HSET some:{key} gone {value} stays {value}",
                f"HSET all:{key} gone {value}", f"HPEXPIRE some:{key} 5000 FIELDS 1 gone",
                f"HPEXPIRE all:{key} 5000 FIELDS 1 gone")
        keep_snapshot(server, "expired.rdb")
        return payloads_of(client)


def make_cluster() -> None:
    with redis(cluster_enabled="yes") as (server, client):
        client.call("CLUSTER", "ADDSLOTSRANGE", 0, eirtest.SLOT_COUNT - 1)
        eirtest.wait_until(lambda: client.cluster_info()["cluster_state"] == "ok")
        run(client, "SET a 1", "SET {b}1 2", f"SET {{b}}2 3 PXAT {FAR_MS}")
        keep_snapshot(server, "cluster.rdb")


def make_unsupported() -> dict[str, str]:
    with redis(appendonly="yes") as (server, client):
        run(client, "SET before v", "VADD vectors VALUES 2 1 0 a", "VADD vectors VALUES 2 0 1 b")
        if VERSION >= (8, 8):
            run(client, f"ARSET array 5 12 1.5 {LONG} x", "ARINSERT inserted p q")
        client.call("SET", "after", "v")
        keep_snapshot(server, "unsupported.rdb")
        payloads = payloads_of(client)
        aof_files.rewrite(server)
        run(client, "VADD vectors VALUES 2 1 1 c", "VADD late VALUES 2 1 1 a", "SET last v")
        client.call("RESTORE", "before", 0, client.call("DUMP", "late"), "REPLACE")
        keep_aof(server, "aof-unsupported")
    return {key: payload for key, payload in payloads.items() if key not in ("before", "after")}


def write_record(record: dict[str, Any]) -> None:
    """Writes `record` to recorded.json, with one line for each key."""
    def part(value: Any) -> str:
        if not isinstance(value, dict):
            return json.dumps(value)
        return "{\n" + ",\n".join(f"  {json.dumps(key)}: {json.dumps(value[key], sort_keys=True)}"
                                  for key in sorted(value)) + "\n }"
    with open(redis_samples.path(NAME, "recorded.json"), "w", encoding="ascii") as file:
        file.write("{\n" + ",\n".join(f' "{name}": {part(value)}'
                                      for name, value in record.items()) + "\n}\n")


def main() -> None:
    shutil.rmtree(redis_samples.path(NAME), ignore_errors=True)
    os.makedirs(redis_samples.path(NAME))
    record = make_portable()
    record["expired"] = make_expired()
    make_cluster()
    if VERSION >= (8, 0):
        record["unsupported"] = make_unsupported()
    write_record(record)


if __name__ == "__main__":
    main()
