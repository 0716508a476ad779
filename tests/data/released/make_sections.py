"""Writes samples of the metadata's sections: make_sections.py SERVER NAME, with tests/lib on
PYTHONPATH.

NAME/node-N are the folders of one shard of three named nodes, whose metadata have a shape, names
and shared settings. There are no data files, so the library is in the metadata alone.
test_released_data.py says what every later release must find. Samples of a released version never
change.
"""
import os
import shutil
import signal
import sys

import eirtest
import planner
import voters

FILES = ("nodes.conf", voters.METADATA_FILE)
LIBRARY = "#!lua name=sample\nserver.register_function('sample', function() return 'kept' end)"


def make_history(cluster: eirtest.Cluster) -> None:
    primary = cluster.primary_of(0)
    planner.order(primary, "PAUSE-PLAN")
    planner.order(primary, "SCALE", "SHARDS", 2, "REPLICAS", 1)
    planner.order(primary, "PIN", 100, 199)
    primary.call("ACL", "SETUSER", "app", "on", ">secret", "~app:*", "+get")
    primary.call("CONFIG", "SET", "maxmemory-samples", 9)
    primary.call("FUNCTION", "LOAD", LIBRARY)
    voters.wait_voters(cluster, 3)


def has_saved(node: eirtest.Server) -> bool:
    with open(voters.metadata_path(node), "rb") as file:
        return LIBRARY.encode() in file.read()


def main() -> None:
    here = os.path.join(os.path.dirname(os.path.abspath(__file__)), sys.argv[2])
    cluster = eirtest.Cluster(shards=1, replicas=2, programs=[os.path.abspath(sys.argv[1])],
                              cluster_secret="sesame", cluster_accept_loss="yes",
                              cluster_share="users functions maxmemory-samples",
                              repl_diskless_sync_delay=0)
    for node in cluster.nodes:
        node.options["cluster-member-name"] = node.name
    try:
        voters.wait_voters(cluster.start(), 3)
        make_history(cluster)
        eirtest.wait_until(lambda: all(map(has_saved, cluster.nodes)))
        for node in cluster.nodes:
            # Pause all nodes before killing any, so that no failover happens between the kills.
            node.signal(signal.SIGSTOP)
        for node in cluster.nodes:
            node.kill()
            os.makedirs(os.path.join(here, node.name))
            for name in FILES:
                shutil.copy(os.path.join(node.folder, name), os.path.join(here, node.name))
    finally:
        cluster.cleanup()


if __name__ == "__main__":
    main()
