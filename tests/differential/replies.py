"""When two servers have answered the same: something depends on time, on chance or on order."""
from resp_client import ReplyError

# Replies that depend on time, chance or what a server is: only their kind is compared.
ANY_VALUE = {
    "dbsize",  # counts what has expired until somebody looks
    "randomkey", "time", "info", "lastsave", "object|idletime", "object|freq", "client|id",
    "client|info", "client|list", "client|getname", "memory|usage", "memory|stats",
    "config|get", "slowlog|get", "slowlog|len", "commandlog|get", "commandlog|len",
    "latency|latest", "latency|history", "latency|reset", "latency|graph", "acl|log", "acl|genpass",
    "acl|list", "acl|users", "acl|cat", "acl|getuser", "role", "cluster|myid", "cluster|nodes",
    "cluster|shards", "cluster|slots", "cluster|info", "cluster|links", "cluster|myshardid",
    "cluster|slot-stats", "function|dump", "function|stats", "clusterscan", "client|trackinginfo",
}
# Integers that may differ by what passes between two servers: (unit of a second).
TIMES = {"ttl": 1, "expiretime": 1, "pttl": 1000, "pexpiretime": 1000,
         "httl": 1, "hexpiretime": 1, "hpttl": 1000, "hpexpiretime": 1000}
PATIENCE_S = 600  # less than what lies between the times that are asked for
UNIX_MS_FROM = 10 ** 12
SORTED = {"keys", "pubsub|channels", "pubsub|shardchannels", "sunion", "sinter", "sdiff", "spop",
          "smembers", "hkeys", "hvals", "hgetall"}
SCANS = {"scan": 1, "hscan": 2, "sscan": 2, "zscan": 2}  # where the cursor stands
DRAWS = {"srandmember", "hrandfield", "zrandmember", "cluster|getkeysinslot"}
AGES = (b"idle", b"inactive")


def kind_of(reply):
    return "error" if isinstance(reply, ReplyError) else type(reply).__name__


def flat(reply):
    return sorted(reply, key=repr) if isinstance(reply, list) else reply


def scanned(words, reply):
    """What a scan found, if it went through everything at once, or None: a cursor is a server's."""
    at = SCANS[words[0].decode().lower()]
    is_whole = isinstance(reply, list) and reply[0] == b"0" and words[at:at + 1] == [b"0"]
    return flat(reply[1]) if is_whole else None


def without_times(reply):
    """What is told of a stream, but for when something was seen."""
    if isinstance(reply, dict):
        return [word for pair in reply.items() for word in without_times(list(pair))]
    if not isinstance(reply, list):
        return "a time" if isinstance(reply, int) and reply >= UNIX_MS_FROM else reply
    return [min(word, 0) if before in AGES else without_times(word)
            for before, word in zip([None] + reply, reply)]


def lag_within(reply, length):
    """Valkey's lag includes entries that were trimmed; ours never exceeds the stream's length."""
    if not isinstance(reply, list):
        return reply
    return [min(word, length) if before == b"lag" and isinstance(word, int)
            else lag_within(word, length) for before, word in zip([None] + reply, reply)]


def told_of_stream(reply):
    words = without_times(reply)
    has_length = isinstance(words, list) and words[:1] == [b"length"]
    return lag_within(words, words[1]) if has_length else words


def is_same_but_for_trims(theirs, ours):
    """XINFO GROUPS does not tell the length; where it has cut a lag, it is the largest of ours."""
    theirs, ours = without_times(theirs), without_times(ours)
    lags = [group[group.index(b"lag") + 1] or 0 for group in ours]
    return bool(lags) and theirs != ours and lag_within(theirs, max(lags)) == ours


def pending(reply):
    """XPENDING: [id, consumer, idle time, deliveries] of each entry, or a summary."""
    if not isinstance(reply, list) or not all(isinstance(row, list) for row in reply):
        return reply
    return [row[:2] + row[3:] for row in reply]


def neutral(name, reply):
    """The part of a reply that another server must give too."""
    if name in ANY_VALUE:
        return kind_of(reply)
    if name in SORTED:
        return flat(reply)
    if name in DRAWS:
        return len(reply) if isinstance(reply, list) else kind_of(reply)
    if name == "xpending":
        return pending(reply)
    if name in ("xinfo|stream", "xinfo|consumers"):
        return told_of_stream(reply)
    return None


def is_equal(name, words, theirs, ours, their_raw=None, our_raw=None):
    if isinstance(theirs, ReplyError) or isinstance(ours, ReplyError):
        return isinstance(theirs, ReplyError) and isinstance(ours, ReplyError) and \
            str(theirs) == str(ours)
    if name in TIMES and isinstance(theirs, int) and isinstance(ours, int):
        return theirs == ours or (min(theirs, ours) > 0 and
                                  abs(theirs - ours) <= PATIENCE_S * TIMES[name])
    if name in TIMES and isinstance(theirs, list) and isinstance(ours, list):
        return len(theirs) == len(ours) and \
            all(is_equal(name, words, *pair) for pair in zip(theirs, ours))
    if name in SCANS:
        found = scanned(words, theirs), scanned(words, ours)
        return None in found and kind_of(theirs) == kind_of(ours) or found[0] == found[1]
    if name == "xinfo|groups" and isinstance(ours, list) and is_same_but_for_trims(theirs, ours):
        return True
    common = neutral(name, theirs)
    if common is not None:
        return common == neutral(name, ours) or \
            name in ANY_VALUE | DRAWS and None in (theirs, ours)
    if their_raw is not None:
        return their_raw == our_raw
    return kind_of(theirs) == kind_of(ours) and theirs == ours
