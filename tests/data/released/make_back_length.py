"""Writes a snapshot and an AOF in which every type has a text whose back length has two forms:
make_back_length.py NAME SERVER, with tests/lib on PYTHONPATH.

back-length/older is of release 0.5, and back-length/newer of 0.6. Samples of a released version
never change.
"""
import os
import shutil
import sys

import eirtest
from formats import limits


def main(folder: str, program: str) -> None:
    node = eirtest.Server(program=program, **limits.RAISED)
    try:
        limits.write(node.start(), limits.two_forms())
        node.call("SAVE")
        node.call("CONFIG", "SET", "appendonly", "yes")
        eirtest.wait_until(lambda: all(node.client().info("persistence")[name] == "0" for name in
                                       ("aof_rewrite_in_progress", "aof_rewrite_scheduled")))
        node.stop()
        shutil.copytree(node.folder, folder,
                        ignore=shutil.ignore_patterns("*lock*", "*reserve*", "*.log"))
    finally:
        node.cleanup()


if __name__ == "__main__":
    main(*sys.argv[1:])
