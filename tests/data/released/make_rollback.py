"""Writes samples of a rollback: make_rollback.py NAME, with tests/lib on PYTHONPATH.

    NAME/removed-1.aof   the commands that a replaced primary has discarded
    NAME/dump.rdb        its successor's snapshot, with the fields eir-fork and eir-last-write
    NAME/nodes.conf      with the record of that loss

test_rollback.py and test_losses.c say what every later release must find. Samples of a released
version never change.
"""
import glob
import os
import shutil
import sys

import eirtest
import voters


def main(folder: str) -> None:
    os.makedirs(folder)
    key = voters.KEYS[0]
    cluster = eirtest.Cluster(cluster_consensus="no", cluster_databases=2,
                              repl_diskless_sync_delay=0).start()
    try:
        primary = cluster.primary_of(0)
        (replica,) = cluster.replicas_of(primary)
        primary.call("SET", key, "before")
        eirtest.wait_replicated(primary)
        replica.call("CONFIG", "SET", "primaryuser", "nobody", "primaryauth", "wrong")
        replica.call("CLIENT", "KILL", "TYPE", "primary")
        with primary.client() as client:
            for command in (["SELECT", 1], ["SET", key, "lost in 1"], ["MULTI"],
                            ["RPUSH", "{%s}list" % key, "a"], ["SELECT", 0],
                            ["RPUSH", "{%s}list" % key, "b"], ["EXEC"], ["SET", key, "lost in 0"]):
                client.call(*command)
        replica.call("CLUSTER", "FAILOVER", "TAKEOVER")
        voters.wait_follows(primary, replica)
        eirtest.save(replica)
        primary.call("CLUSTER", "SAVECONFIG")
        (path,) = glob.glob(primary.folder + "/removed-*")
        shutil.copy(path, folder + "/removed-1.aof")
        shutil.copy(primary.folder + "/nodes.conf", folder)
        shutil.copy(replica.folder + "/dump.rdb", folder)
    finally:
        cluster.cleanup()


if __name__ == "__main__":
    main(sys.argv[1])
