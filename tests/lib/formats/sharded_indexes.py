"""An index with keys on every shard, for the tests of how its definition follows the data."""
from __future__ import annotations

from typing import Any, Iterable

from eirtest import Cluster, ReplyError, Server, wait_until

CREATE = ("FT.CREATE", "shop", "PREFIX", 1, "item:", "SCHEMA", "color", "TAG")
ALTER = ("FT.ALTER", "shop", "SCHEMA", "ADD", "price", "NUMERIC")
KEYS = [b"item:%d" % number for number in range(60)]
QUERY = "@color:{red} @price:[10 +inf]"
FOUND = sorted(KEYS[11::2])


def ask(node: Server, *words: Any, db: int = 0) -> Any:
    with node.client() as client:
        client.call("SELECT", db)
        return client.ask(*words)


def own_names(node: Server, db: int = 0) -> list[bytes]:
    names = ask(node, "FT._LIST", "LOCAL", db=db)
    if isinstance(names, ReplyError):
        raise names
    return sorted(name if isinstance(name, bytes) else name.encode() for name in names)


def wait_names(nodes: Iterable[Server], names: list[bytes], db: int = 0) -> None:
    """Waits until each node has these indexes. It sends nothing that would make a node fetch."""
    for node in nodes:
        wait_until(lambda node=node: own_names(node, db) == names, 20,
                   lambda node=node: "%s has %s, not %s" % (node.name, names, own_names(node, db)))


def writes() -> list[tuple[Any, ...]]:
    return [("HSET", key, "color", "red" if number % 2 else "blue", "price", number)
            for number, key in enumerate(KEYS)]


def fill(cluster: Cluster) -> None:
    with cluster.client() as client:
        for request in writes():
            client.call(*request)


def define(node: Server, db: int = 0) -> None:
    """Makes the index "shop", whose query needs the altered field, with the alias "store"."""
    for words in CREATE, ALTER, ("FT.ALIASADD", "store", "shop"):
        reply = ask(node, *words, db=db)
        assert reply == "OK", (words, reply)


def check(nodes: Iterable[Server], found: list[bytes] = FOUND, db: int = 0) -> None:
    for node in nodes:
        reply = ask(node, "FT.SEARCH", "store", QUERY, "NOCONTENT", "LIMIT", 0, 100, db=db)
        assert isinstance(reply, list), (node.name, reply)
        assert [reply[0], *sorted(reply[1:])] == [len(found), *found], (node.name, reply)
