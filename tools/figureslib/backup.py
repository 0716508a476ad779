"""Measures a backup of three shards, for Eir and Valkey each with its own CLI, and Eir's restore.
The test values are incompressible."""
import binascii
import json
import random
import tempfile
import time

import eirtest
from eirtest import SLOT_COUNT, Cluster

from .servers import EIR, VALKEY, Figure, Figures, cluster, output_of
from .sizes import Sizes

VALUE_BYTES = 100
BATCH = 30000


def _fill(nodes: Cluster, count: int) -> None:
    clients = [node.client() for node in nodes.primaries()]
    owner = {slot: index for index, client in enumerate(clients)
             for slot in eirtest.owned_slots(client)}
    chance = random.Random(1)
    for at in range(0, count, BATCH):
        requests = [[b"CLIENT REPLY OFF\r\n"] for _ in clients]
        for number in range(at, min(at + BATCH, count)):
            key = b"key:%09d" % number
            requests[owner[binascii.crc_hqx(key, 0) % SLOT_COUNT]].append(
                b"*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n"
                % (len(key), key, VALUE_BYTES, chance.randbytes(VALUE_BYTES)))
        for client, batch in zip(clients, requests):
            client.send_bytes(b"".join(batch))
            client.call("CLIENT", "REPLY", "ON")
    _expect_keys(nodes, count)


def _expect_keys(nodes: Cluster, count: int) -> None:
    found = sum(node.call("DBSIZE") for node in nodes.nodes)
    assert found == count, "the cluster has %d of %d keys" % (found, count)


def _timed(cli: list[str], subcommand: str, nodes: Cluster, path: str) -> tuple[float, str]:
    start = time.monotonic()
    said = output_of(*cli, "--cluster", subcommand, nodes.nodes[0].address, path)
    return time.monotonic() - start, said


def _of_eir(sizes: Sizes, path: str) -> Figures:
    cli, count = [eirtest.eir_cli(), "--json"], sizes.backup_keys
    with cluster(EIR, 3, 1) as nodes:
        _fill(nodes, count)
        runs = [_timed(cli, "backup", nodes, path) for _ in range(sizes.slow_rounds)]
    reports = [json.loads(said) for _, said in runs]
    assert all(report["cut"] and report["keys"] == count for report in reports), reports
    yield Figure("backup-time", EIR, [seconds for seconds, _ in runs])
    yield Figure("backup-hold", EIR, [report["held_ms"] / 1000 for report in reports])
    restores = []
    for _ in range(sizes.slow_rounds):
        with cluster(EIR, 2, 1) as nodes:
            restores.append(_timed(cli, "restore", nodes, path)[0])
            _expect_keys(nodes, count)
    yield Figure("restore-time", EIR, restores)


def _of_valkey(sizes: Sizes, path: str) -> Figures:
    with cluster(VALKEY, 3, 1) as nodes:
        _fill(nodes, sizes.backup_keys)
        yield Figure("backup-time", VALKEY,
                     [_timed([eirtest.peer("valkey-cli")], "backup", nodes, path)[0]
                      for _ in range(sizes.slow_rounds)])


def backup(sizes: Sizes) -> Figures:
    for measure in _of_eir, _of_valkey:
        with tempfile.TemporaryDirectory() as path:
            yield from measure(sizes, path)
