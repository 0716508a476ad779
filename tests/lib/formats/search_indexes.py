"""Search indexes for the tests of what stores or copies their definitions."""
import struct

from eirtest import ReplyError, wait_until

ORIGIN = struct.pack("<2f", 0, 0)
ODD_NAME = b"a b,3:"


def record(verb, db, aliases, *arguments):
    """The stored form of an index (src/index_format/record.h)."""
    parts = [part if isinstance(part, bytes) else str(part).encode()
             for part in (verb, db, len(aliases), *aliases, *arguments)]
    return b"".join(b"%d:%s," % (len(part), part) for part in parts)


def create(node, db=0):
    """Makes three indexes by every command that changes one, and leaves none of a fourth."""
    with node.client() as client:
        client.call("SELECT", db)
        client.call("FT.CREATE", "shop", "PREFIX", 1, "item:", "STOPWORDS", 1, "cheap", "SCHEMA",
                    "title", "TEXT", "color", "TAG", "SEPARATOR", ";")
        client.call("FT.CREATE", "docs", "ON", "JSON", "PREFIX", 1, "doc:", "SCHEMA", "$.v", "AS",
                    "v", "VECTOR", "HNSW", 6, "TYPE", "FLOAT32", "DIM", 2, "DISTANCE_METRIC", "L2")
        client.call("FT.CREATE", ODD_NAME, "PREFIX", 1, "item:", "SKIPINITIALSCAN", "SCHEMA",
                    "color", "TAG")
        client.call("FT.CREATE", "gone", "PREFIX", 1, "gone:", "SCHEMA", "n", "NUMERIC")
        client.call("FT.ALIASADD", "current", "docs")
        client.call("FT.ALIASUPDATE", "current", "shop")
        for alias in "store", "former":
            client.call("FT.ALIASADD", alias, "shop")
        client.call("FT.ALIASDEL", "former")
        client.call("FT.ALIASADD", "doomed", "gone")
        client.call("FT.ALTER", "current", "SCHEMA", "ADD", "price", "NUMERIC")
        for i in range(4):
            client.call("HSET", "item:%d" % i, "title", "cheap shoes", "price", i,
                        "color", "red;blue" if i % 2 else "green")
        client.call("HSET", "gone:1", "n", 1)
        client.call("FT.DROPINDEX", "doomed", "DD")


def add_documents(node, db=0):
    """Not every replica can hold these."""
    with node.client() as client:
        client.call("SELECT", db)
        for i in range(2):
            client.call("JSON.SET", "doc:%d" % i, "$", '{"v":[%d,0]}' % (5 - i))


def names(node, db=0):
    with node.client() as client:
        client.ask("READONLY")
        client.call("SELECT", db)
        return sorted(name if isinstance(name, bytes) else name.encode()
                      for name in client.call("FT._LIST"))


def own_document_count(client, name):
    info = client.call("FT.INFO", name, "LOCAL")
    return info[info.index("num_docs") + 1]


def check(case, node, db=0, has_documents=False):
    case.assertEqual(names(node, db), [ODD_NAME, b"docs", b"shop"])
    with node.client() as client:
        client.ask("READONLY")
        client.call("SELECT", db)
        for name in "shop", "current", "store":
            case.assertEqual(
                client.call("FT.SEARCH", name, "shoe @color:{blue} @price:[2 9]", "NOCONTENT"),
                [1, b"item:3"])
        case.assertEqual(client.call("FT.SEARCH", "shop", "cheap", "NOCONTENT"), [0])
        case.assertEqual(client.call("FT.SEARCH", ODD_NAME, "@color:{green}", "NOCONTENT"),
                         [2, b"item:0", b"item:2"])
        case.assertEqual(client.call("FT.SEARCH", "docs", "*=>[KNN 1 @v $q]", "PARAMS", 2, "q",
                                     ORIGIN, "NOCONTENT"), [1, b"doc:1"] if has_documents else [0])
        # A cluster's replica has the primaries answer those queries, so its own index is counted.
        count = len(client.call("KEYS", "item:*"))
        wait_until(lambda: own_document_count(client, "store") == count)
        for name in "former", "doomed", "gone":
            case.assertIsInstance(client.ask("FT.INFO", name), ReplyError)
        case.assertEqual(client.call("EXISTS", "gone:1"), 0)
