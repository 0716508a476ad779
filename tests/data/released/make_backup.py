"""Writes samples of a backup: make_backup.py NAME, with tests/lib on PYTHONPATH.

NAME/directory and NAME/stream.tar are backups of the same two shards; test_samples.py says what
every later release must find in them. Samples of a released version never change.
"""
import os
import sys

import backups
import eirtest

LIBRARY = "#!lua name=sample\nredis.register_function('one', function() return 1 end)"


def main() -> None:
    folder = os.path.join(os.path.dirname(os.path.abspath(__file__)), sys.argv[1])
    os.mkdir(folder)
    cluster = eirtest.Cluster(shards=2, replicas=0)
    try:
        backups.fill(cluster.start())
        for node in cluster.nodes:
            node.call("FUNCTION", "LOAD", "REPLACE", LIBRARY)
        backups.take(cluster.nodes[0], os.path.join(folder, "directory"), "--cluster-with-users")
        with open(os.path.join(folder, "stream.tar"), "wb") as file:
            file.write(backups.attempt(cluster.nodes[0], "-").out)
    finally:
        cluster.cleanup()


if __name__ == "__main__":
    main()
