"""All data of a server, read and compared: type, encoding, expiry, payload, contents, and what else
a type has: when fields end, what the groups of a stream know."""
import families
import replies
from resp_client import ReplyError

PATIENCE_MS = 600000  # what may pass between two readings of a time that ends relative to now


def without_deliveries(rows):
    """How often an entry was delivered stands last in what is pending."""
    return [[row[:-1] for row in word] if before == b"pending" else word
            for before, word in zip([None] + rows, rows)]


def group_of(rows):
    """A group, but for what Valkey does not tell its replicas of: consumers that own nothing, and
    entries that were read again."""
    at = rows.index(b"consumers") + 1
    owners = [without_deliveries(consumer) for consumer in rows[at]
              if consumer[consumer.index(b"pel-count") + 1] > 0]
    return without_deliveries(rows[:at] + [owners] + rows[at + 1:])


def stream_of(reply):
    """XINFO STREAM FULL, without what depends on time, or on where the stream was cut."""
    words = replies.told_of_stream(reply)
    found = dict(zip(words[::2], words[1::2]))
    found[b"groups"] = [group_of(group) for group in found[b"groups"]]
    return [found[name] for name in sorted(found) if not name.startswith(b"radix-tree")]


def more_of(run, key, kind, contents):
    """What the contents don't tell: a list."""
    if kind == "hash":
        fields = [field for field, _ in contents]
        return run([[b"HPEXPIRETIME", key, b"FIELDS", b"%d" % len(fields)] + fields])[0][0]
    if kind == "stream":
        return stream_of(run([[b"XINFO", b"STREAM", key, b"FULL", b"COUNT", b"0"]])[0][0])
    return []


def of_key(run, key, kind):
    """(type, encoding, expiry, payload or None, contents, more) of one key."""
    questions = [[b"OBJECT", b"ENCODING", key], [b"PEXPIRETIME", key], [b"DUMP", key]]
    read, ordered = families.CONTENTS.get(kind, (None, None))
    answers = [reply for reply, _ in run(questions + ([read(key)] if read else []))]
    encoding, expiry, payload = answers[:3]
    contents, more = answers[3] if read else None, []
    if encoding in families.UNORDERED or kind in families.TIMED:
        payload = None
    if read and not isinstance(contents, ReplyError):
        contents = ordered(contents)
        more = more_of(run, key, kind, contents)
    return kind, encoding, expiry, payload, contents, more


def of_server(run, databases):
    """{(database, key): what of_key answers}"""
    run([[b"DISCARD"], [b"UNWATCH"]])
    state = {}
    for db in range(databases):
        run([[b"SELECT", b"%d" % db]])
        keys = sorted(run([[b"KEYS", b"*"]])[0][0])
        for key, (kind, _) in zip(keys, run([[b"TYPE", key] for key in keys])):
            state[db, key] = of_key(run, key, kind)
    run([[b"SELECT", b"0"]])
    return state


def expiry_is_equal(one, other):
    return one == other or min(one, other) > 0 and abs(one - other) <= PATIENCE_MS


def is_equal(one, other):
    """Everything but the encoding, which may have its own reasons."""
    return (one[0], one[3], one[4]) == (other[0], other[3], other[4]) and \
        expiry_is_equal(one[2], other[2]) and len(one[5]) == len(other[5]) and \
        all(mine == yours or isinstance(mine, int) and isinstance(yours, int) and
            one[0] == "hash" and expiry_is_equal(mine, yours)
            for mine, yours in zip(one[5], other[5]))


def is_copy(one, other):
    """The same data, however it is kept: a copy may have other encodings, and so payloads."""
    text = one[0] == "string"
    return one[0] == other[0] and one[2] == other[2] and \
        (one[3] == other[3] if text else one[4:] == other[4:])
