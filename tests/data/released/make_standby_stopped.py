"""Writes the files of a standby that has stopped to keep its copy: make_standby_stopped.py NAME,
with tests/lib on PYTHONPATH.

The stop is in the annotation #H of each AOF. The other address is port 1 of the loopback address,
where nothing listens. Samples of a released version never change.
"""
import contextlib
import os
import pathlib
import shutil
import sys

from make_marks import NODE_FILES, keep, wait_saved
from make_standby import PAIR, start

import eirtest
import voters


def has_logged_stop(node: eirtest.Server) -> bool:
    lines = [line for path in pathlib.Path(node.folder).glob("appendonlydir/*.incr.aof")
             for line in path.read_bytes().splitlines()]
    return any(line.startswith(b"#H:") and line.endswith(b":1") for line in lines)


def main() -> None:
    with contextlib.ExitStack() as stack:
        site, cluster = start(stack), start(stack, appendonly="yes")
        active, standby = site.primary_of(0), cluster.primary_of(0)
        active.call("SET", "k", "kept")
        active.call(*PAIR, "ACTIVE", "127.0.0.1", standby.port)
        standby.call(*PAIR, "STANDBY", "127.0.0.1", active.port)
        eirtest.wait_until(lambda: all(node.call("DBSIZE") == 1 for node in cluster.nodes))
        eirtest.wait_until(lambda: all(b"aof_rewrite_in_progress:0" in node.call("INFO")
                                       for node in cluster.nodes))
        wait_saved(standby, voters.METADATA_FILE, b"cluster-pair-slots")
        voters.kill_all(site)
        site.start()
        eirtest.wait_until(lambda: all(map(has_logged_stop, cluster.nodes)))
        standby.call(*PAIR, "STANDBY", "127.0.0.1", 1)
        for node in cluster.nodes:
            wait_saved(node, voters.METADATA_FILE, b":1:127.0.0.1")
        here = os.path.join(os.path.dirname(os.path.abspath(__file__)), sys.argv[1])
        for index, node in enumerate(cluster.nodes):
            folder = os.path.join(here, f"node-{index}")
            keep(node, NODE_FILES, folder)
            shutil.copytree(node.folder + "/appendonlydir", folder + "/appendonlydir",
                            ignore=shutil.ignore_patterns(".*"))


if __name__ == "__main__":
    main()
