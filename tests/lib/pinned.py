"""Helpers for tests of pinned databases."""
from __future__ import annotations

from typing import Any

import eirtest
from eirtest import Server, wait_until

OPTION = "cluster-pinned-databases"
SLOTS = {0: 0, 1: 8192, 2: 4096, 3: 12288, 5: 10240}
# Enough keys that some of them hash to every shard.
KEYS = sorted(b"key:%d" % number for number in range(200))


def ask(node: Server, db: int, *requests: tuple[Any, ...]) -> list[Any]:
    """Sends the requests to database `db` of the node, and returns their replies, including
    errors."""
    with node.client() as client:
        selected, *replies = client.pipeline([("SELECT", db), *requests])
    assert selected == "OK", selected
    return replies


def fill(node: Server, db: int) -> None:
    def is_written() -> bool:
        return ask(node, db, *[("SET", key, key) for key in KEYS]) == ["OK"] * len(KEYS)
    wait_until(is_written, 20, "%s takes the keys of database %d" % (node.name, db))


def keys(node: Server, db: int) -> list[bytes]:
    """Returns all keys in database `db` of a primary or a replica, waiting until the node serves
    it."""
    def read() -> list[Any] | None:
        replies = ask(node, db, ("READONLY",), ("KEYS", "*"))
        return None if isinstance(replies[1], eirtest.ReplyError) else replies
    return sorted(wait_until(read, 20, "%s serves database %d" % (node.name, db))[1])


def restart(node: Server, value: str) -> Server:
    node.stop()
    node.options[OPTION] = value
    return node.start()


def wait_log(node: Server, text: str) -> None:
    wait_until(lambda: text in node.log(), 20, "%s logs %r" % (node.name, text))


def is_linked(replica: Server) -> bool:
    with replica.client() as client:
        return bool(client.info("replication").get("master_link_status") == "up")
