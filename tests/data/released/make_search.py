"""Writes samples of files with search indexes: make_search.py NAME, with tests/lib on PYTHONPATH.

    NAME/snapshot    a snapshot
    NAME/aof         an AOF whose base of commands has database 0, and whose increment database 2

They have no JSON document, so that Valkey can open them too. test_released_data.py says what every
later release must find. Samples of a released version never change.
"""
import os
import shutil
import sys

import eirtest
from formats import aof_files, search_indexes


def main(folder: str) -> None:
    node = eirtest.Server(appendonly="yes", aof_use_rdb_preamble="no")
    try:
        search_indexes.create(node.start())
        aof_files.rewrite(node)
        search_indexes.create(node, 2)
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
