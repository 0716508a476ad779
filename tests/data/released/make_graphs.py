"""Writes a snapshot with an HNSW field, and its cache file: make_graphs.py NAME, with tests/lib on
PYTHONPATH.

Key N has the vector (N mod 32, N div 32). test_released_data.py says what every later release must
find. Samples of a released version never change.
"""
import os
import shutil
import struct
import sys

import eirtest


def main(folder: str) -> None:
    node = eirtest.Server()
    try:
        node.start().call(*"FT.CREATE i SCHEMA v VECTOR HNSW 8 TYPE FLOAT32 DIM 2 "
                          "DISTANCE_METRIC L2 M 3".split())
        for number in range(1024):
            node.call("HSET", number, "v", struct.pack("<2f", number % 32, number // 32))
        node.call("SAVE")
        eirtest.wait_until(lambda: b"graph_work_pending:0" in node.call("INFO", "search"))
        os.makedirs(folder)
        for name in "dump.rdb", "dump.rdb.graphs":
            shutil.copy(os.path.join(node.folder, name), folder)
    finally:
        node.cleanup()


if __name__ == "__main__":
    main(sys.argv[1])
