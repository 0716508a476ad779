"""Writes a snapshot and an AOF with one index: make_index.py NAME, with tests/lib on PYTHONPATH.
The last part of NAME is one of SAMPLES. Samples of a released version never change."""
import os
import shutil
import sys

import eirtest

SAMPLES: dict[str, list[list[str | bytes]]] = {
    "accents": [[*"FT.CREATE i KEEPACCENTS SCHEMA t TEXT".split()],
                ["HSET", "cote", "t", "cote"], ["HSET", "côte", "t", "côte"]],
    "integer-vectors": [
        [*"FT.CREATE i SCHEMA signed VECTOR HNSW 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2".split(),
         *"unsigned VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2".split()],
        ["HSET", "k", "signed", b"\xff\x02", "unsigned", b"\xff\x02"]],
}


def main(folder: str) -> None:
    node = eirtest.Server(appendonly="yes", aof_use_rdb_preamble="no")
    try:
        node.start()
        for command in SAMPLES[os.path.basename(folder)]:
            node.call(*command)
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
