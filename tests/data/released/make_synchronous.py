"""Writes samples of a shard with an in-sync set: make_synchronous.py NAME, with tests/lib on
PYTHONPATH.

NAME/node-N are the directories of three nodes with appendfsync always that were killed together.
nodes.conf has eir-durable and eir-sync, and the metadata have the set. test_released_data.py says
what every later release must find. Samples of a released version never change.
"""
import os
import pathlib
import re
import shutil
import sys

import eirtest
import voters


def has_saved(node: eirtest.Server) -> bool:
    text = pathlib.Path(node.folder, "nodes.conf").read_text("utf-8")
    return " eir-sync " in text and re.search(r" eir-durable (\d+:){5}[1-9]", text) is not None


def main() -> None:
    here = os.path.join(os.path.dirname(os.path.abspath(__file__)), sys.argv[1])
    cluster = eirtest.Cluster(shards=1, replicas=2, appendonly="yes", appendfsync="always",
                              cluster_sync_copies=2, cluster_sync_default="yes",
                              repl_diskless_sync_delay=0)
    try:
        voters.wait_voters(cluster.start(), 3)
        primary = cluster.primary_of(0)
        eirtest.wait_until(lambda: voters.info(primary)["eir_in_sync_copies"] == "3", 30)
        primary.call("SET", "counter", 41)
        eirtest.wait_until(lambda: all(map(has_saved, cluster.nodes)))
        voters.kill_all(cluster)
        for node in cluster.nodes:
            folder = os.path.join(here, node.name)
            shutil.copytree(os.path.join(node.folder, "appendonlydir"),
                            os.path.join(folder, "appendonlydir"),
                            ignore=shutil.ignore_patterns("*.lock"))
            for name in "nodes.conf", voters.METADATA_FILE:
                shutil.copy(os.path.join(node.folder, name), folder)
    finally:
        cluster.cleanup()


if __name__ == "__main__":
    main()
