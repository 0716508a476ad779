"""Helpers for tests that restore backups. They create data of every type, and read the nodes' data
in a form that can be compared."""
import os
import shutil
import subprocess

import cli
import eirtest
from resp_client import key_slot

LIBRARY = ("#!lua name=answers\nserver.register_function{function_name='answer', "
           "callback=function() return 42 end, flags={'no-writes'}}")
FAR_MS = 4000000000000


def _requests(tag):
    """Yields commands that create keys of each type, prefixed with the hash tag `tag`: in the small
    encoding, and for some tags in the large encoding too."""
    yield "SET", tag + "number", 12345
    yield "SET", tag + "text", "text " * 500, "PXAT", FAR_MS
    yield "PFADD", tag + "counter", "a", "b"
    for size in (3, 600) if tag.endswith(("0}", "5}")) else (3,):
        items = ["item %d" % i for i in range(size)]
        pairs = [word for i, item in enumerate(items) for word in (i, item)]
        name = "%s%d" % (tag, size)
        yield "RPUSH", name + "list", *items * 3
        yield "SADD", name + "set", *items
        yield "SADD", name + "integers", *range(size)
        yield "ZADD", name + "zset", *pairs
        yield "PEXPIREAT", name + "zset", FAR_MS + 1
        yield "HSET", name + "hash", *pairs
        yield "HSET", name + "fields", *pairs
        yield "HPEXPIREAT", name + "fields", FAR_MS + 2, "FIELDS", 1, 1
    for number in range(1, 120):
        yield "XADD", tag + "stream", "%d-1" % number, "field", number
    yield "XGROUP", "CREATE", tag + "stream", "group", 0
    yield "XREADGROUP", "GROUP", "group", "reader", "COUNT", 5, "STREAMS", tag + "stream", ">"


def fill(primaries, databases=(0,)):
    tags = ["{%d}" % number for number in range(24)]
    for node in primaries:
        with node.client() as client:
            client.call("FUNCTION", "LOAD", LIBRARY)
            is_cluster = client.info("cluster")["cluster_enabled"] == "1"
            slots = eirtest.owned_slots(client) if is_cluster else range(16384)
            for database in databases:
                client.call("SELECT", database)
                for tag in tags[:4] if database else tags:
                    if key_slot(tag) in slots:
                        replies = client.pipeline(list(_requests(tag)))
                        assert not any(isinstance(reply, Exception) for reply in replies), replies


def _value(client, key):
    kind = client.call("TYPE", key)
    if kind == "stream":
        return (client.call("XRANGE", key, "-", "+"), client.call("XINFO", "GROUPS", key),
                client.call("XPENDING", key, "group"))
    if kind == "hash":
        items = client.call("HGETALL", key)
        return (dict(zip(items[::2], items[1::2])),
                client.call("HPEXPIRETIME", key, "FIELDS", 2, 0, 1))
    if kind == "set":
        return set(client.call("SMEMBERS", key))
    reads = {"string": ["GET", key], "list": ["LRANGE", key, 0, -1],
             "zset": ["ZRANGE", key, 0, -1, "WITHSCORES"]}
    return client.call(*reads[kind])


def content(nodes):
    """Returns the data of all `nodes` as {(database, key): (value, expiry)}. Fails if a key is on
    two nodes."""
    found = {}
    for node in nodes:
        with node.client() as client:
            client.ask("READONLY")
            for name in client.info("keyspace"):
                client.call("SELECT", name[2:])
                for key in client.call("KEYS", "*"):
                    assert (name, key) not in found, key
                    found[name, key] = _value(client, key), client.call("PEXPIRETIME", key)
    return found


def is_closed(node):
    with node.client() as client:
        return client.info("persistence")["eir_restoring"] == "1"


def snapshot_of(server, folder):
    path = os.path.join(folder, "plain.rdb")
    server.call("SAVE")
    shutil.copy(os.path.join(server.folder, "dump.rdb"), path)
    return path


def piped(path, *words, status=0):
    """Runs eir-cli --cluster with the file `path` as its standard input. Returns its standard
    output and standard error as one text."""
    with open(path, "rb") as file:
        done = cli.eir("--cluster", *words, data=file.read(), stderr=subprocess.STDOUT,
                       status=status)
    return done.out.decode()


def bitmap(slots):
    return sum(1 << slot for slot in slots).to_bytes(2048, "little")


def restore_in_steps(client, path, slots):
    """Sends the LOADBACKUP commands that eir-cli sends for a backup with one part, up to the end of
    that part. The restore has the run number 7."""
    client.call("LOADBACKUP", "CLOSE", 7, bitmap(slots))
    client.call("LOADBACKUP", "PART", 0, bitmap(slots))
    with open(path, "rb") as file:
        client.call("LOADBACKUP", "DATA", 0, file.read())
    client.call("LOADBACKUP", "END", 0)
