"""Writes the samples of a release: make.py SERVER NAME, with tests/lib on PYTHONPATH.

NAME/alone holds the snapshot of a server with every type in its small and its large form,
NAME/cluster-N the folders of a cluster of two shards that formed itself. expected.json says what
every later release must find in them (test_released_data.py). Samples of a
released version never change.
"""
import json
import os
import shutil
import signal
import sys

import eirtest

FAR_MS = 4102444800000  # an expiry time in the year 2100, so that no sample data expire in tests
CLUSTER_KEYS = 200


def fill(client: eirtest.Client) -> None:
    """Writes a small and a large key of every data type, with attributes such as expiry times."""
    for size in (3, 1000):
        name = "small" if size == 3 else "large"
        client.call("SET", "string:" + name, "text " * size, "PXAT", FAR_MS + size)
        client.call("RPUSH", "list:" + name, *["element %d" % n for n in range(size)], -7)
        client.call("HSET", "hash:" + name, *["word %d" % (n // 2) for n in range(2 * size)])
        client.call("SADD", "set:" + name, *["member %d" % n for n in range(size)])
        client.call("SADD", "numbers:" + name, *range(size))
        client.call("ZADD", "zset:" + name, *[w for n in range(size) for w in (n / 8, "m%d" % n)])
        client.call("PFADD", "hll:" + name, *range(size))
        for number in range(size):
            client.call("XADD", "stream:" + name, "%d-1" % (number + 1), "field", number)
        client.call("XGROUP", "CREATE", "stream:" + name, "group", "0")
        client.call("XREADGROUP", "GROUP", "group", "reader", "COUNT", 2, "STREAMS",
                    "stream:" + name, ">")
        client.call("XDEL", "stream:" + name, "2-1")
        client.call("HPEXPIREAT", "hash:" + name, FAR_MS, "FIELDS", 1, "word 1")
    client.call("SET", "number", -12345)
    client.call("SET", b"\x00\xff binary", bytes(range(256)))
    client.call("SELECT", 3)
    client.call("SET", "elsewhere", "in another database")


def save(server: eirtest.Server, folder: str) -> None:
    """Runs SAVE, kills the server, and copies its dump.rdb and nodes.conf, but not its log, to
    `folder`."""
    server.call("SAVE")
    server.signal(signal.SIGKILL)
    server.process.wait()
    os.makedirs(folder)
    for name in ("dump.rdb", "nodes.conf"):
        if os.path.exists(os.path.join(server.folder, name)):
            shutil.copy(os.path.join(server.folder, name), folder)


def main() -> None:
    program, release = os.path.abspath(sys.argv[1]), sys.argv[2]
    here = os.path.join(os.path.dirname(os.path.abspath(__file__)), release)
    alone = eirtest.Server(program).start()
    cluster = eirtest.Cluster(shards=2, replicas=1, programs=[program])
    try:
        with alone.client() as client:
            fill(client)
            digest = client.call("DEBUG", "DIGEST")
        save(alone, os.path.join(here, "alone"))
        cluster.start()
        with cluster.client() as client:
            for number in range(CLUSTER_KEYS):
                client.call("SET", "key:%d" % number, "value %d" % number)
        for primary in cluster.primaries():
            eirtest.wait_replicated(primary)
        expected = {"digest": digest, "cluster_keys": CLUSTER_KEYS}
        for index, node in enumerate(cluster.nodes):
            save(node, os.path.join(here, "cluster-%d" % index))
    finally:
        for server in [alone, *cluster.nodes]:
            server.cleanup()
    with open(os.path.join(here, "expected.json"), "w", encoding="utf-8") as file:
        json.dump(expected, file, indent=1)
        file.write("\n")


main()
