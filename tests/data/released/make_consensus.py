"""Writes samples of consensus mode: make_consensus.py SERVER NAME, with tests/lib on PYTHONPATH.

NAME/node-N are the folders of two shards of two nodes and a witness (the last), after a failover
and a slot move; metadata.json says what every later release must find in them
(test_released_data.py). Samples of a released version never change.
"""
import json
import os
import shutil
import signal
import sys

import eirtest
import slot_moves
import voters

KEYS = 200
FILES = ("dump.rdb", "nodes.conf", voters.METADATA_FILE)


def make_history(cluster: eirtest.Cluster) -> None:
    with cluster.client() as client:
        for number in range(KEYS):
            client.call("SET", "key:%d" % number, "value %d" % number)
    voters.promote(cluster, cluster.replicas_of(cluster.primary_of(0))[0])
    slot_moves.move(cluster.primary_of(0), cluster.primary_of(16383), 100, 1999)
    voters.wait_voters(cluster, 5)
    for primary in cluster.primaries():
        eirtest.wait_replicated(primary)


def main() -> None:
    here = os.path.join(os.path.dirname(os.path.abspath(__file__)), sys.argv[2])
    program = os.path.abspath(sys.argv[1])
    cluster = eirtest.Cluster(shards=2, replicas=1, programs=[program])
    cluster.nodes.append(eirtest.Server(program, cluster_voter_only="yes", **cluster.options))
    try:
        voters.wait_voters(cluster.start(), 5)
        make_history(cluster)
        facts = {"keys": KEYS, "ids": [node.id for node in cluster.nodes],
                 "version": int(voters.info(cluster.nodes[0])["eir_metadata_version"]),
                 "ranges": sorted(row[:2] for row in cluster.nodes[0].call("CLUSTER", "SLOTS"))}
        for node in cluster.nodes:
            node.call("SAVE")
        for node in cluster.nodes:
            # Freeze all nodes before killing them, so that none sees another die and takes over
            # from it.
            node.signal(signal.SIGSTOP)
        for index, node in enumerate(cluster.nodes):
            node.kill()
            folder = os.path.join(here, "node-%d" % index)
            os.makedirs(folder)
            for name in FILES:
                shutil.copy(os.path.join(node.folder, name), folder)
    finally:
        cluster.cleanup()
    with open(os.path.join(here, "metadata.json"), "w", encoding="utf-8") as file:
        print(json.dumps(facts), file=file)


if __name__ == "__main__":
    main()
