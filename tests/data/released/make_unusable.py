"""Writes samples of metadata with a shared value that no node can use: make_unusable.py SERVER
NAME, with tests/lib on PYTHONPATH. SERVER is release 0.4, which stores such a value and aborts.

NAME/node-N are the folders of one shard of three nodes, with `cluster-node-timeout 0`.
test_released_data.py says what every later release must find. Samples of a released version never
change.
"""
import os
import shutil
import sys

import eirtest
import voters

OPTION = "cluster-node-timeout"


def main() -> None:
    here = os.path.join(os.path.dirname(os.path.abspath(__file__)), sys.argv[2])
    cluster = eirtest.Cluster(shards=1, replicas=2, programs=[os.path.abspath(sys.argv[1])],
                              cluster_secret="sesame", cluster_share=OPTION,
                              repl_diskless_sync_delay=0)
    for node in cluster.nodes:
        node.may_crash = True
    try:
        voters.wait_voters(cluster.start(), 3)
        first = cluster.nodes[0]
        eirtest.wait_until(lambda: first.call("CONFIG", "SET", OPTION, 14000))
        with first.client() as client:
            client.send("CONFIG", "SET", OPTION, 0)
            eirtest.wait_until(lambda: not first.is_running())
        for node in cluster.nodes:
            node.kill()
            os.makedirs(os.path.join(here, node.name))
            for name in "nodes.conf", voters.METADATA_FILE:
                shutil.copy(os.path.join(node.folder, name), os.path.join(here, node.name))
    finally:
        cluster.cleanup()


if __name__ == "__main__":
    main()
