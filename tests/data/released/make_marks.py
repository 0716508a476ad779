"""Writes samples of files from the middle of an operation: make_marks.py NAME, with tests/lib on
PYTHONPATH.

    NAME/open-slot   a backup whose manifest has an `importing` line
    NAME/restoring   a snapshot with the field eir-restore
    NAME/rescue      a member's files after a rescue, with eir-rescue in nodes.conf
    NAME/source      the files of a replica whose cluster has a source
    NAME/redis       those of a replica of Redis: the field eir-redis, #R: and a command of Redis

test_released_data.py and test_samples.py say what every later release must find. Samples of a
released version never change.
"""
import contextlib
import os
import pathlib
import shutil
import sys

import backups
import eirtest
import mock_primary
import one_shard
import restores
import voters

NODE_FILES = ("nodes.conf", voters.METADATA_FILE)


def keep(node: eirtest.Server, names: tuple[str, ...], folder: str) -> None:
    node.kill()
    os.makedirs(folder)
    for name in names:
        shutil.copy(os.path.join(node.folder, name), folder)


def wait_saved(node: eirtest.Server, name: str, text: bytes) -> None:
    eirtest.wait_until(lambda: text in pathlib.Path(node.folder, name).read_bytes(), 60)


def make_open_slot(stack: contextlib.ExitStack, folder: str) -> None:
    cluster = eirtest.Cluster(shards=2, replicas=0)
    stack.callback(cluster.cleanup)
    slot = cluster.start().nodes[0].call("CLUSTER", "KEYSLOT", "b")
    source, target = cluster.primary_of(slot), cluster.primary_of(16383)
    source.call("MSET", "{b}stays", "old", "{b}moved", "old", "{b}copied", "old")
    target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id)
    source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id)
    source.call("MIGRATE", "127.0.0.1", target.port, "{b}moved", 0, 5000)
    source.call("MIGRATE", "127.0.0.1", target.port, "{b}copied", 0, 5000, "COPY")
    source.call("SET", "{b}copied", "new")
    backups.take(source, folder)


def make_restoring(stack: contextlib.ExitStack, folder: str) -> None:
    source, target = eirtest.Server(), eirtest.Server()
    stack.callback(source.cleanup)
    stack.callback(target.cleanup)
    source.start().call("SET", "k", "restored")
    with target.start().client() as client:
        restores.restore_in_steps(client, restores.snapshot_of(source, source.folder), range(16384))
        client.call("LOADBACKUP", "SEAL", 1234)
        client.call("SAVE")
    keep(target, ("dump.rdb",), folder)


def make_rescue(stack: contextlib.ExitStack, folder: str) -> None:
    cluster = eirtest.Cluster(shards=1, replicas=2)
    stack.callback(cluster.cleanup)
    for node in cluster.nodes:
        node.options["cluster-member-name"] = node.name
    voters.wait_voters(cluster.start(), 3)
    survivor, *lost = cluster.nodes
    for node in lost:
        node.kill()
    for node in lost:
        for name in NODE_FILES:
            os.remove(os.path.join(node.folder, name))
        node.start()
    wait_saved(survivor, "nodes.conf", b"eir-rescue")
    keep(survivor, NODE_FILES, folder)


def make_source(stack: contextlib.ExitStack, folder: str) -> None:
    source, shard = eirtest.Server(), one_shard.Shard()
    stack.callback(source.cleanup)
    stack.callback(shard.cleanup)
    primary = shard.start().primary()
    replica = shard.replicas_of(primary)[0]
    primary.call("CLUSTER", "SOURCE", "127.0.0.1", source.start().port)
    wait_saved(replica, voters.METADATA_FILE, b"cluster-source")
    replica.stop()
    keep(replica, NODE_FILES, folder)


def make_redis(stack: contextlib.ExitStack, folder: str) -> None:
    snapshot = b"REDIS0014\xfe\x00\x00\x01a\x013\x00\x01b\x011\xff" + bytes(8)
    primary = mock_primary.MockPrimary(snapshot)
    node = eirtest.Server(appendonly="yes")
    stack.callback(primary.close)
    stack.callback(node.cleanup)
    node.start().call("REPLICAOF", *primary.address)
    primary.accept()
    primary.sync_in_full()
    eirtest.wait_until(lambda: node.client().info("persistence")["aof_rewrite_scheduled"] == "0"
                       and node.client().info("persistence")["aof_rewrite_in_progress"] == "0")
    primary.send(b"*5\r\n$5\r\nBITOP\r\n$4\r\nDIFF\r\n$1\r\nc\r\n$1\r\na\r\n$1\r\nb\r\n")
    eirtest.wait_until(lambda: node.call("EXISTS", "c"))
    node.call("SAVE")
    node.stop()
    os.makedirs(folder)
    shutil.copy(os.path.join(node.folder, "dump.rdb"), folder)
    shutil.copytree(pathlib.Path(node.folder, "appendonlydir"),
                    pathlib.Path(folder, "appendonlydir"))


def main() -> None:
    here = os.path.join(os.path.dirname(os.path.abspath(__file__)), sys.argv[1])
    os.mkdir(here)
    for name, make in (("open-slot", make_open_slot), ("restoring", make_restoring),
                       ("rescue", make_rescue), ("source", make_source), ("redis", make_redis)):
        with contextlib.ExitStack() as stack:
            make(stack, os.path.join(here, name))


if __name__ == "__main__":
    main()
