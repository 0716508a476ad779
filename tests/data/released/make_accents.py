"""Writes a snapshot and an AOF with an index that has KEEPACCENTS: make_accents.py NAME, with
tests/lib on PYTHONPATH. Samples of a released version never change."""
import os
import shutil
import sys

import eirtest


def main(folder: str) -> None:
    node = eirtest.Server(appendonly="yes", aof_use_rdb_preamble="no")
    try:
        node.start().call(*"FT.CREATE i KEEPACCENTS SCHEMA t TEXT".split())
        for word in "cote", "côte":
            node.call("HSET", word, "t", word)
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
