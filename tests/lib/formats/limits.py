"""Values on both sides of every limit of the encodings in RDB files and DUMP payloads.

Each function yields (key, requests). All keys are in one slot, so that one migration moves them.
"""
import random

from resp_client import key_in_slot

SLOT = 1
TAG = key_in_slot(SLOT)
# The back length of a listpack element of these sizes has two forms.
TWO_FORMS = (16378, 2097146)
# Options under which collections stay listpacks and intsets for much longer.
RAISED = {"list_max_listpack_size": -5, "set_max_intset_entries": 100000,
          "stream_node_max_bytes": 0, "stream_node_max_entries": 0,
          **{"%s_max_listpack_%s" % (kind, name): limit for kind in ("hash", "set", "zset")
             for name, limit in (("entries", 5000), ("value", 3000000))}}


def around(*limits, reach=1):
    return sorted({limit + step for limit in limits for step in range(-reach, reach + 1)})


# An RDB string is compressed from 21 bytes on, and its length widens at 64 and 16,384. A listpack's
# text widens at 64 and 4,096, and its back length at texts of 126 and 16,378 bytes. LZF has runs of
# 32 and matches of 264 bytes, 8,192 apart. Nodes of lists end at 4, 8, 16, 32 and 64 KiB.
SIZES = [0, 1, *around(21, 32, 64, 126, 255, 264, 4096, 8192, 16378, 16384)]
MORE_SIZES = sorted({*around(16, 44, 128, 253), *around(4084, 8180, 16374, reach=4),
                     *around(32768, 65536)} - set(SIZES))
INTEGERS = [str(number) for bits in (7, 8, 12, 13, 15, 16, 23, 24, 31, 32, 53, 63, 64)
            for number in around(-2 ** bits, 2 ** bits)]
INTEGERS += ["0", "-1", "-0", "+1", "01", "1 ", "1e3"]
SCORES = ["-inf", "inf", "0.1", "1e-5", "5e-324", "2.2250738585072014e-308", "1e15", "1e16", "1e17",
          "1e21", "1e22", "1.7976931348623157e308", "-1.7976931348623157e308", "4503599627370495.5",
          *(str(number) for bits in (7, 12, 15, 23, 31, 52, 53, 62, 63, 64)
            for number in around(-2 ** bits, 2 ** bits))]


def holders(name, text):
    """Yields a key for each place where a type holds a text, which has neighbours on both sides."""
    def key(kind):
        return "%s:%s:%s" % (TAG, kind, name)

    yield key("string"), [("SET", text)]
    yield key("key").encode() + text, [("SET", "v")]
    yield key("list"), [("RPUSH", "a", text, "b")]
    yield key("list-edited"), [("RPUSH", "a", "b", "c"), ("LINSERT", "AFTER", "a", text),
                               ("LPUSH", text), ("RPOP",)]
    yield key("list-set"), [("RPUSH", "a", "b", "c"), ("LSET", 1, text)]
    yield key("set"), [("SADD", "a", text, "b")]
    yield key("zset"), [("ZADD", 1, "a", 2, text, 3, "b")]
    yield key("hash"), [("HSET", "a", text, text, "v", "b", "after")]
    yield key("expiring"), [("HSET", "a", text, text, "v"),
                            ("HPEXPIREAT", 4102444800000, "FIELDS", 1, text)]
    yield key("stream-value"), [("XADD", "1-1", "f", "a"), ("XADD", "2-1", "f", text),
                                ("XADD", "3-1", "f", "b"), ("PEXPIREAT", 4102444800000)]
    yield key("stream-field"), [("XADD", "1-1", text, "a"), ("XADD", "2-1", "f", "b", text, text)]
    yield key("stream-deleted"), [
        ("XADD", "1-1", "f", "a"), ("XADD", "2-1", "f", text), ("XADD", "3-1", "f", "b"),
        ("XGROUP", "CREATE", None, "g", 0), ("XREADGROUP", "GROUP", "g", "c", "STREAMS", None, ">"),
        ("XDEL", "2-1")]
    yield key("group"), [("XADD", "1-1", "f", "a"), ("XGROUP", "CREATE", None, text, 0),
                         ("XREADGROUP", "GROUP", text, text, "STREAMS", None, ">")]


def texts(sizes):
    """One text of each size compresses well, and one not at all."""
    for size in sizes:
        yield from holders("%d:" % size, b"x" * size)
        if size > 1:
            yield from holders("%d-random:" % size, random.Random(size).randbytes(size))


def huge_texts(reach=1):
    for size in around(TWO_FORMS[1], reach=reach):
        yield from holders("%d:" % size, b"x" * size)


def two_forms():
    return holders("%d:" % TWO_FORMS[0], b"x" * TWO_FORMS[0])


def numbers():
    for number in INTEGERS:
        yield from holders("number %s:" % number, number.encode())
        yield "%s:intset:%s" % (TAG, number), [("SADD", 1, number, 2)]
    for score in SCORES:
        yield "%s:score:%s" % (TAG, score), [("ZADD", 1, "a", score, "b")]
    # An id is stored as two differences from the first id of its node, which may be negative.
    for gap in around(*(2 ** bits for bits in (7, 12, 15, 23, 31, 32, 63))) + [2 ** 64 - 4]:
        ids = "1-%d" % gap, "2-0", "%d-1" % (gap + 1), "%d-%d" % (gap + 2, 2 ** 64 - 1)
        yield "%s:ids:%d" % (TAG, gap), [("XADD", entry, "f", "v") for entry in ids]


def counts(sizes):
    """Collections of so many elements, stream entries of so many fields, and so many pending."""
    for count in sizes:
        words = ["w%d" % index for index in range(count)]
        pairs = [word for pair in enumerate(words) for word in pair]
        for kind, requests in {
                "list": [("RPUSH", *range(count))], "intset": [("SADD", *range(count))],
                "set": [("SADD", *words)], "zset": [("ZADD", *pairs)], "hash": [("HSET", *pairs)],
                "stream-fields": [("XADD", "1-1", *pairs), ("XADD", "2-1", "f", "v", *pairs)],
                "stream": [*(("XADD", "1-%d" % index, "f", "v") for index in range(count)),
                           ("XGROUP", "CREATE", None, "g", 0),
                           ("XREADGROUP", "GROUP", "g", "c", "STREAMS", None, ">")]}.items():
            yield "%s:%s:count %d" % (TAG, kind, count), requests


def crowded_listpacks():
    """Nodes of streams with 65,534 to 65,536 elements. From 65,535 on, a listpack has no count."""
    for count in around(65535):
        # The node has 8 elements beside the pairs of its first entry, and 7 for the second.
        second = [("XADD", "2-1", "f", "v")] * (count % 2)
        words = range(count - 8 - 7 * len(second))
        yield "%s:crowded:%d" % (TAG, count), [("XADD", "1-1", *words), *second]


def write(server, values):
    """Writes the values, and returns their keys. The key is a request's second word, unless None
    stands for it."""
    keys = []
    with server.client() as client:
        for key, requests in values:
            keys.append(key)
            replies = client.pipeline([
                [key if word is None else word for word in words] if None in words
                else [words[0], key, *words[1:]] for words in requests])
            assert not any(isinstance(reply, Exception) for reply in replies), (key[:80], replies)
    return keys


def _read_stream(client, key):
    entries, backwards, groups, figures = client.pipeline([
        ("XRANGE", key, "-", "+"), ("XREVRANGE", key, "+", "-"), ("XINFO", "GROUPS", key),
        ("XINFO", "STREAM", key)])
    figures = dict(zip(figures[::2], figures[1::2]))
    pending = [row[:2] + row[3:] for group in groups
               for row in client.call("XPENDING", key, group[1], "-", "+", 99999)]
    return [entries, backwards, [group[:8] for group in groups], pending,
            [figures[name] for name in (b"length", b"last-generated-id", b"entries-added",
                                        b"max-deleted-entry-id")]]


def _read_list(client, key):
    forwards = client.call("LRANGE", key, 0, -1)
    # A negative rank makes LPOS walk from the tail to the first element.
    return forwards, client.call("LPOS", key, forwards[0], "RANK", -1, "COUNT", 0)


def _read_zset(client, key):
    return [list(zip(reply[::2], map(float, reply[1::2]))) for reply in client.pipeline(
        [(verb, key, 0, -1, "WITHSCORES") for verb in ("ZRANGE", "ZREVRANGE")])]


def _read_hash(client, key):
    flat = client.call("HGETALL", key)
    pairs = sorted(zip(flat[::2], flat[1::2]))
    fields = [field for field, _ in pairs[:3]]
    return pairs, client.call("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)


_READERS = {"none": lambda client, key: None, "string": lambda client, key: client.call("GET", key),
            "set": lambda client, key: sorted(client.call("SMEMBERS", key)), "list": _read_list,
            "zset": _read_zset, "hash": _read_hash, "stream": _read_stream}


def read(server, keys):
    """Returns the content of each key, and whether it expires. Ordered types are read in both
    directions, since a server may load a listpack unchecked, and only a walk backwards uses its
    back lengths."""
    with server.client() as client:
        client.ask("READONLY")
        heads = [client.pipeline([("TYPE", key), ("PTTL", key)]) for key in keys]
        return [(_READERS[kind](client, key), ttl > 0) for key, (kind, ttl) in zip(keys, heads)]
