"""Writes samples of files with pinned databases: make_pinned.py NAME, with tests/lib on PYTHONPATH.

    NAME/snapshot   a snapshot in which databases 1 and 5 are marked as pinned
    NAME/aof        an AOF with such a base, and EIR-PINNED in its increment
    NAME/commands   an AOF whose base is commands
    NAME/backup     a backup

The node lacks slot 0, so it may not change the kind of a database. test_pinned_edits.py says what
every later release must find. Samples of a released version never change.
"""
import os
import shutil
import sys

import backups
import eirtest
import pinned


def make(folder: str, name: str, **options: str) -> None:
    node = eirtest.Server(cluster_enabled="yes", cluster_require_full_coverage="no",
                          cluster_pinned_databases="1,5", **options)
    try:
        node.start().call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        pinned.fill(node, 1)
        if options:
            node.call("BGREWRITEAOF")
            eirtest.wait_until(
                lambda: node.client().info("persistence")["aof_rewrite_in_progress"] == "0", 20)
        pinned.ask(node, 5, ("SET", "later", 1))
        if not options:
            backups.take(node, os.path.join(folder, "backup"))
        node.call("CLUSTER", "DELSLOTS", 0)
        if not options:
            node.call("SAVE")
        node.stop()
        for file in backups.read_directory(node.folder):
            if file.endswith((".rdb", ".aof", ".manifest", "nodes.conf")):
                os.makedirs(os.path.dirname(os.path.join(folder, name, file)), exist_ok=True)
                shutil.copy(os.path.join(node.folder, file), os.path.join(folder, name, file))
    finally:
        node.cleanup()


if __name__ == "__main__":
    os.makedirs(sys.argv[1])
    make(sys.argv[1], "snapshot")
    make(sys.argv[1], "aof", appendonly="yes")
    make(sys.argv[1], "commands", appendonly="yes", aof_use_rdb_preamble="no")
