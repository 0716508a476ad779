"""Writes samples of files with Bloom filters of both kinds: make_bloom.py NAME, with tests/lib on
PYTHONPATH.

    NAME/snapshot    a snapshot
    NAME/aof         an AOF with a base of commands, and an increment

test_released_data.py says what every later release must find. Samples of a released version never
change.
"""
import os
import shutil
import sys

import eirtest
from formats import bloom_filters


def main(folder: str) -> None:
    node = eirtest.Server(appendonly="yes", aof_use_rdb_preamble="no")
    try:
        bloom_filters.create(node.start(), capacity=5000)
        bloom_filters.add(node, 0, 50)
        node.call("BGREWRITEAOF")
        eirtest.wait_until(lambda: "rewrite finished successfully" in node.log())
        bloom_filters.add(node, 50, 100)
        bloom_filters.create(node, "later:", capacity=100)
        bloom_filters.add(node, 0, 20, "later:")
        node.call("SAVE")
        node.stop()
        os.makedirs(os.path.join(folder, "snapshot"))
        shutil.copy(os.path.join(node.folder, "dump.rdb"), os.path.join(folder, "snapshot"))
        shutil.copytree(os.path.join(node.folder, "appendonlydir"),
                        os.path.join(folder, "aof", "appendonlydir"),
                        ignore=shutil.ignore_patterns("*lock*", "*reserve*"))
    finally:
        node.cleanup()


if __name__ == "__main__":
    main(sys.argv[1])
