"""Writes the files of a standby cluster of two nodes: make_standby.py NAME, with tests/lib on
PYTHONPATH.

They have eir-pair in nodes.conf, cluster-pair and cluster-pair-slots in the metadata, and the field
eir-standby in the snapshot. The other address is port 1 of the loopback address, where nothing
listens. Samples of a released version never change. In `standby-cache` that field also says how the
active primary evicts; in `standby` it lacks that optional number.
"""
import contextlib
import os
import sys

from make_marks import NODE_FILES, keep, wait_saved

import eirtest
import voters

PAIR = ("CLUSTER", "STANDBY", "PAIR", "5" * 40)


def start(stack: contextlib.ExitStack, appendonly: str = "no") -> eirtest.Cluster:
    cluster = eirtest.Cluster(shards=1, replicas=1, appendonly=appendonly)
    stack.callback(cluster.cleanup)
    voters.wait_voters(cluster.start(), 1)
    return cluster


def main() -> None:
    with contextlib.ExitStack() as stack:
        active, cluster = start(stack).primary_of(0), start(stack)
        standby = cluster.primary_of(0)
        active.call("CONFIG", "SET", "maxmemory", "16mb", "maxmemory-policy", "allkeys-lru")
        active.call("SET", "k", "copied")
        active.call(*PAIR, "ACTIVE", "127.0.0.1", standby.port)
        standby.call(*PAIR, "STANDBY", "127.0.0.1", active.port)
        eirtest.wait_until(lambda: all(node.call("DBSIZE") == 1 for node in cluster.nodes))
        wait_saved(standby, voters.METADATA_FILE, b"cluster-pair-slots")
        standby.call(*PAIR, "STANDBY", "127.0.0.1", 1)
        here = os.path.join(os.path.dirname(os.path.abspath(__file__)), sys.argv[1])
        for node in cluster.nodes:
            node.call("SAVE")
            wait_saved(node, voters.METADATA_FILE, b":1:127.0.0.1")
        for index, node in enumerate(cluster.nodes):
            keep(node, (*NODE_FILES, "dump.rdb"), os.path.join(here, f"node-{index}"))


if __name__ == "__main__":
    main()
