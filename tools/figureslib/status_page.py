"""CPU time of the event loop's thread with the status page open and closed, at 6 and 100 nodes.

The six are real. Of the hundred, 99 are played by a thread that answers pings and questions for
statistics, each answer by itself: 100 processes on two cores would measure the scheduler.

Short periods alternate, since the machine's speed drifts. The first request of a period is not
counted: after a longer rest it would ask all nodes at once."""
import argparse
import pathlib
import selectors
import socket
import statistics
import struct
import threading
import time
from typing import Any

import eirtest
import pages
import planner

PERIOD_S = 3
SHARDS = 33
EIR_CAN_LOGIN = 4096
STATS_TYPE = 0xc573
STATS = b"RCmb" + struct.pack(">IHHHH", 79, 1, 0, STATS_TYPE, 0) + bytes(63)


class _Played:
    """A node of a shard of three."""

    def __init__(self, number: int) -> None:
        self.listener = socket.create_server(("127.0.0.1", 0))
        port, shard = self.listener.getsockname()[1], number // 3
        name, primary = ("%040x" % (index + 1) for index in (number, 3 * shard))
        first, end = (part * eirtest.SLOT_COUNT // SHARDS for part in (shard, shard + 1))
        is_primary = name == primary
        self.line = "%s 127.0.0.1:%d@%d,,tls-port=0,shard-id=%s %s 0 0 %d connected%s\n" % (
            name, port, port, primary, "master -" if is_primary else "slave " + primary, shard + 1,
            " %d-%d" % (first, end - 1) * is_primary)
        self.pong = b"".join([  # src/cluster/codec/wire.c draws it
            b"RCmb", struct.pack(">IHHHHQQQ", 2256, 1, port, 1, 0, SHARDS, shard + 1, 0),
            name.encode(), ((1 << end) - (1 << first)).to_bytes(2048, "little"),
            bytes(40) if is_primary else primary.encode(), bytes(48),
            b"Ei", struct.pack(">BBHQ", 1, 0, EIR_CAN_LOGIN, 1), bytes(16),
            struct.pack(">HHH", 0, port, 1 if is_primary else 2), bytes(4)])

    def answer(self, link: socket.socket) -> bool:
        head = link.recv(16, socket.MSG_WAITALL)
        if len(head) < 16:
            return False
        size, kind = struct.unpack(">4xI4xH2x", head)
        if size > 16:
            link.recv(size - 16, socket.MSG_WAITALL)
        if kind == STATS_TYPE:
            time.sleep(0.003)
        link.sendall({0: self.pong, 2: self.pong, STATS_TYPE: STATS}.get(kind, b""))
        return True


def _play(played: list[_Played]) -> None:
    selector = selectors.DefaultSelector()
    for peer in played:
        selector.register(peer.listener, selectors.EVENT_READ, (peer, None))
    while True:
        for key, _ in selector.select():
            peer, link = key.data
            if link is None:
                link = peer.listener.accept()[0]
                selector.register(link, selectors.EVENT_READ, (peer, link))
                continue
            try:
                is_open = peer.answer(link)
            except OSError:
                is_open = False
            if not is_open:
                selector.unregister(link)
                link.close()


def _loop_ns(node: Any) -> int:
    pid = node.process.pid
    return int(pathlib.Path("/proc/%d/task/%d/schedstat" % (pid, pid)).read_text().split()[0])


def _second(node: Any, is_open: bool) -> None:
    if is_open:
        pages.status(node)
    time.sleep(1)


def _us_a_second(node: Any, is_open: bool) -> float:
    _second(node, is_open)
    before, began = _loop_ns(node), time.monotonic()
    for _ in range(PERIOD_S):
        _second(node, is_open)
    return (_loop_ns(node) - before) / 1000 / (time.monotonic() - began)


def _measure(node: Any, rounds: int) -> dict[str, Any]:
    pairs = [(_us_a_second(node, False), _us_a_second(node, True)) for _ in range(rounds)]
    added = [opened - closed for closed, opened in pairs]
    return {"closed": round(statistics.median(closed for closed, _ in pairs)),
            "added when open": round(statistics.median(added)),
            "quartiles": [round(value) for value in statistics.quantiles(added)[::2]],
            "nodes with figures": sum(bool(one["stats"]) for one in pages.status(node)["nodes"])}


def _six(rounds: int) -> dict[str, Any]:
    cluster = eirtest.Cluster(node_timeout_ms=15000, loglevel="notice")
    try:
        pages.give_pages(cluster.nodes)
        planner.order(cluster.start().nodes[0], "SCALE", "SHARDS", 3)  # so that there is a plan
        return _measure(cluster.nodes[0], rounds)
    finally:
        cluster.cleanup()


def _hundred(rounds: int) -> dict[str, Any]:
    played = [_Played(number) for number in range(3 * SHARDS)]
    threading.Thread(target=_play, args=(played,), daemon=True).start()
    node = eirtest.Server(cluster_enabled="yes", cluster_node_timeout=600000, loglevel="notice")
    try:
        pages.give_pages([node])
        pathlib.Path(node.folder, "nodes.conf").write_text(
            "%s :0@0 myself,master - 0 0 0 connected\n%svars currentEpoch %d lastVoteEpoch 0\n"
            % ("f" * 40, "".join(peer.line for peer in played), SHARDS))
        return _measure(node.start(), rounds)
    finally:
        node.cleanup()


def figure_status_page(arguments: argparse.Namespace) -> dict[str, Any]:
    rounds = max(arguments.rounds or 9, 2)
    return {"6 nodes, us a second": _six(rounds), "100 nodes, us a second": _hundred(rounds)}
