"""Writes NAME/node-*/: a cluster of three nodes with the password "sesame", and their keys.

    EIR_SERVER=PROGRAM PYTHONPATH=tests/lib tests/data/released/make_keys.py NAME
"""
import pathlib
import shutil
import sys

import eirtest
import voters


def main() -> None:
    cluster = eirtest.Cluster(shards=1, replicas=2)
    try:
        for node in cluster.nodes:
            node.require("sesame")
        voters.wait_voters(cluster.start(), 3)
        for node in cluster.nodes:
            keys = pathlib.Path(node.folder, "nodes.conf.keys")
            eirtest.wait_until(lambda keys=keys: keys.stat().st_size == 8 + 2 * 72)
        voters.kill_all(cluster)
        for node in cluster.nodes:
            folder = pathlib.Path(__file__).parent / sys.argv[1] / node.name
            folder.mkdir(parents=True)
            for name in "nodes.conf", "nodes.conf.keys", "nodes.conf.meta":
                shutil.copyfile(pathlib.Path(node.folder, name), folder / name)
    finally:
        cluster.cleanup()


if __name__ == "__main__":
    main()
