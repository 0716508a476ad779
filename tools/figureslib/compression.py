"""Benchmark of a full sync of text values over a slow link, with and without LZ4."""
import argparse
import contextlib
import json
import random
import socket
import sys
import threading
import time

import eirtest

BYTES_A_SECOND = 20_000_000
WORDS = ("order parcel street north delivered waiting invoice paid customer returned blue large "
         "express office morning please leave with neighbour fragile thanks second floor").split()


def record(chance: random.Random) -> str:
    """Some 300 bytes of JSON, as caches hold it: the same names, other numbers and words."""
    return json.dumps({
        "id": "%016x" % chance.getrandbits(64), "customer_id": chance.randrange(10**7),
        "created_at": 1_790_000_000 + chance.randrange(10**7), "status": chance.choice(WORDS),
        "currency": "EUR", "total": chance.randrange(10**5) / 100,
        "shipping": {"method": chance.choice(WORDS), "postal_code": chance.randrange(10**5)},
        "note": " ".join(chance.choices(WORDS, k=14))})


def carry(source: socket.socket, sink: socket.socket) -> None:
    """One direction of the link. Unused bandwidth accumulates only up to one buffer."""
    free_at = 0.0
    with contextlib.suppress(OSError):
        while piece := source.recv(1 << 16):
            free_at = max(free_at, time.monotonic() - 0.01) + len(piece) / BYTES_A_SECOND
            time.sleep(max(0.0, free_at - time.monotonic()))
            sink.sendall(piece)


def sync_once(primary: eirtest.Server, compression: str) -> dict[str, float]:
    replica = eirtest.Server(repl_compression=compression)
    with contextlib.ExitStack() as stack:
        stack.callback(replica.cleanup)
        replica.start()
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        started = time.monotonic()
        replica.call("REPLICAOF", *listener.getsockname())
        near = stack.enter_context(listener.accept()[0])
        far = stack.enter_context(socket.create_connection(("127.0.0.1", primary.port)))
        for ends in ((near, far), (far, near)):
            threading.Thread(target=carry, args=ends, daemon=True).start()
        eirtest.wait_until(lambda: replica.call("ROLE")[3] == b"connected", 600)
        seconds = time.monotonic() - started
        size = int(replica.client().info("stats")["total_net_repl_input_bytes"])
    return {"seconds": round(seconds, 2), "MB": round(size / 1e6, 1)}


def figure_compression(arguments: argparse.Namespace) -> dict[str, object]:
    keys = arguments.keys or 300_000
    chance = random.Random(1)
    primary = eirtest.Server(repl_compression="lz4", repl_diskless_sync_delay=0)
    try:
        primary.start()
        with primary.client() as client:
            for first in range(0, keys, 10_000):
                print("\r%d of %d keys" % (first, keys), end="", file=sys.stderr)
                client.pipeline([("SET", "order:%d" % at, record(chance))
                                 for at in range(first, min(first + 10_000, keys))])
        plain, packed = sync_once(primary, "no"), sync_once(primary, "lz4")
    finally:
        primary.cleanup()
    return {"keys": keys, "repl-compression no": plain, "repl-compression lz4": packed,
            "ratio of the times": round(packed["seconds"] / plain["seconds"], 2)}
