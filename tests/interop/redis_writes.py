"""Generates random writes on every data type but streams, with the options of Redis 8.8, and
compares the data of two servers. A server that lacks a command or option replies with an error,
which the tests tolerate."""
import random
import re
from typing import Any

from resp_client import Client, ReplyError

DATABASES = 2
SHORT_MS = 3  # the short TTL of the random writes; all their other TTLs are very long

# Templates of random writes. (a|b) means a or b, and [a] is optional. $ with a lower-case letter is
# a key that is meant for one type ($k: any type), and with a capital a value from VALUES. BITFIELD
# has no OVERFLOW FAIL, with which Redis grows a string and replicates nothing. HSETEX names no
# field twice, because that can crash Redis 8.6.
FORMS = """
SET $k $V [(NX|XX|IFEQ $V|IFNE $V|IFDEQ $D|IFDNE $D)] [GET] [($E|KEEPTTL)]
SET $s $V [($E|KEEPTTL)] [GET] (IFEQ $V|IFNE $V|IFDEQ $D|IFDNE $D)
SET $s $V (IFEQ $V IFEQ $V|IFNE $V IFNE $V)
DELEX $k [(IFEQ $V|IFNE $V|IFDEQ $D|IFDNE $D)]
INCREX $s [(BYINT $N|BYFLOAT $F)] [LBOUND $N] [UBOUND $N] [SATURATE] [($E|PERSIST)] [ENX]
MSETEX (1 $k $V|2 $s $V $s $V) [(NX|XX)] [($E|KEEPTTL)]
MSETEX 1 $s $V $E (NX|XX)
(MSET|MSETNX) $s $V [$s $V]
(APPEND|GETSET|SETNX) $s $V
(INCRBY|DECRBY) $s $N
INCRBYFLOAT $s $F
(INCR|DECR|GETDEL) $s
GETEX $s ($E|PERSIST)
(SETEX|PSETEX) $s 9000000 $V
SETRANGE $s $P$P $V
SETBIT $s $P$P$P (0|1)
BITFIELD $s [OVERFLOW (SAT|WRAP)] (SET|INCRBY) (u4|i8|i64|u63) $P$P $N
BITOP (AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE) $k $s [$s] [$s] [$s]
BITOP (DIFF|DIFF1|ANDOR|ONE) $s $s $s [$s]
(DEL|UNLINK|PERSIST) $k
PEXPIRE $k (0|1|3|9000000) [(NX|XX|GT|LT)]
PEXPIREAT $k $T [(NX|XX|GT|LT)]
(RENAME|RENAMENX) $k $k
COPY $k $k [DB (0|1)] [REPLACE]
MOVE $k (0|1)
SORT ($l|$z) [BY nosort] [LIMIT 0 $P] [DESC] ALPHA STORE $l
HSET $h $M $V [$M $V] [$M $V]
HSET $h a 1 b 2 c 3 d 4
HSETNX $h $M $V
HDEL $h $M [$M]
HINCRBY $h $M $N
HINCRBYFLOAT $h $M $F
HPEXPIRE $h (0|1|3|9000000) [(NX|XX|GT|LT)] FIELDS (1 $M|3 $M $M $M)
HPEXPIREAT $h $T [(NX|XX|GT|LT)] FIELDS (1 $M|3 $M $M $M)
(HEXPIRE $h 9000|HEXPIREAT $h 4102444800|HPEXPIREAT $h $T) FIELDS (1 $M|2 $M $M) (NX|XX|GT|LT)
(HPERSIST|HGETDEL) $h FIELDS (1 $M|2 $M $M)
HSETEX $h [(FNX|FXX)] [($E|KEEPTTL)] FIELDS (1 $M $V|2 (a|nx) $V (b|fields) $V)
HSETEX $h [(FNX|FXX)] FIELDS (1 $M $V|2 (a|nx) $V (b|fields) $V) [($E|KEEPTTL)] [(FNX|FXX)]
HGETEX $h [($E|PERSIST)] FIELDS (1 $M|2 $M $M) [($E|PERSIST)]
(LPUSH|RPUSH|LPUSHX|RPUSHX) $l $V [$V] [$V]
(LPOP|RPOP) $l [$P]
LMOVE $l $l (LEFT|RIGHT) (LEFT|RIGHT)
RPOPLPUSH $l $l
LMPOP 2 $l $l (LEFT|RIGHT) [COUNT $P]
LINSERT $l (BEFORE|AFTER) $V $V
(LSET|LREM) $l $N $V
LTRIM $l $N $N
SADD $e $M [$M] [$N]
SREM $e $M [$N]
SPOP $e [$P]
SMOVE $e $e $M
(SUNIONSTORE|SINTERSTORE|SDIFFSTORE) ($e|$k) $e [$e]
ZADD $z [(NX|XX)] [(GT|LT)] [CH] [INCR] $S $M [$S $M] [$S $M]
ZADD $z $S a $S b $S c
ZINCRBY $z $S $M
ZREM $z $M
(ZPOPMIN|ZPOPMAX) $z [$P]
ZMPOP 2 $z $z (MIN|MAX) [COUNT $P]
(ZREMRANGEBYRANK|ZREMRANGEBYSCORE) $z $N $N
ZRANGESTORE $z $z $N $N [BYSCORE] [REV]
ZDIFFSTORE $z 2 $z ($z|$e)
(ZUNIONSTORE|ZINTERSTORE) ($z|$k) 2 $z ($z|$e) [WEIGHTS $S $S] [AGGREGATE (SUM|MIN|MAX|COUNT)]
(ZUNIONSTORE|ZINTERSTORE) $z 3 $z ($z|$e) $z [WEIGHTS $S $S $S] AGGREGATE COUNT
GEOADD $g [(NX|XX)] $F $F $M
GEOSEARCHSTORE $g $g FROMLONLAT $F $F (BYRADIUS 300|BYBOX 400 500) km
PFADD $p $V [$M]
PFMERGE $p $p [$p]
PFCOUNT $p
SELECT (0|1)
""".strip().split("\n")

UNSUPPORTED_FORMS = """
VADD ($u|$k) VALUES 2 $F 1 $M
VREM $u $M
VSETATTR $u $M {}
(ARSET|ARMSET) ($u|$k) $P $V
ARINSERT $u $V
ARRING $u 3 $V
(ARDEL|ARSEEK) $u $P
ARDELRANGE $u 0 $P
(RENAME|RENAMENX) ($u $k|$k $u)
COPY $u $k [DB (0|1)] [REPLACE]
MOVE $u (0|1)
PEXPIRE $u (1|9000000)
(SET $u $V|MSETEX 1 $u $V) XX
""".strip().split("\n")

VALUES = {
    "V": ["0", "1", "7", "-3", "2.5", "hello", "fields", "x" * 70, "yz" * 150],
    "M": ["a", "b", "c", "d", "nx", "fields", "m" * 70],
    "N": ["-5", "-2", "-1", "0", "1", "2", "9"],
    "P": ["1", "2", "3"],
    "F": ["0.5", "-1.25", "3", "0.1"],
    "S": ["0", "1", "-2", "0.5", "7", "inf", "-inf"],
    # Digests of string values, for commands that compare by digest. The first is the digest of
    # "hello".
    "D": ["9555e8555c62dcfd", "0000000000000000"],
    "T": ["1", "4102444800000", "4102444800001", "4102444900000"],
    "E": ["EX 9000", "PX 1", "PX %d" % SHORT_MS, "PXAT 1", "EXAT 4102444800", "PXAT 4102444800001"],
}


def expand(form: str, draw: random.Random) -> list[str]:
    def choose(match: re.Match[str]) -> str:
        return draw.choice(match[1].split("|") if match[1] else [match[2], ""])

    def fill(match: re.Match[str]) -> str:
        letter = match[1]
        if letter in VALUES:
            return draw.choice(VALUES[letter])
        name = (draw.choice("shlez") if letter == "k" else letter) + str(draw.randrange(3))
        return "fields" if name == "h2" else name

    count = 1
    while count > 0:
        form, count = re.subn(r"\(([^][()]*)\)|\[([^][()]*)\]", choose, form)
    return re.sub(r"\$(\w)", fill, form).split()


def _value(client: Client, key: bytes, kind: str) -> Any:
    if kind == "string":
        value = client.call("GET", key)
        # Compare a HyperLogLog by its count, since equal contents can be encoded in several ways.
        return client.ask("PFCOUNT", key) if value.startswith(b"HYLL") else value
    if kind == "list":
        return client.call("LRANGE", key, 0, -1)
    if kind == "set":
        return sorted(client.call("SMEMBERS", key))
    if kind == "zset":
        items = client.call("ZRANGE", key, 0, -1, "WITHSCORES")
        return list(zip(items[::2], map(float, items[1::2])))
    if kind != "hash":
        return None
    items = client.call("HGETALL", key)
    fields = items[::2]
    times = client.call("HPEXPIRETIME", key, "FIELDS", len(fields), *fields) if fields else []
    return sorted(zip(fields, items[1::2], times)) or None


def data_of(client: Client) -> dict[tuple[int, bytes], Any]:
    """Returns the server's data as {(db, key): (value, expiry)}. Keys of unsupported types are left
    out, and so are hashes whose fields have all expired."""
    found = {}
    for db in range(DATABASES):
        client.call("SELECT", db)
        for key in client.call("KEYS", "*"):
            value = _value(client, key, client.text("TYPE", key))
            if value is not None:
                found[db, key] = (value, client.call("PEXPIRETIME", key))
    return found


def now_ms(client: Client) -> int:
    seconds, microseconds = map(int, client.call("TIME"))
    return seconds * 1000 + microseconds // 1000


def write(client: Client, forms: list[str], draw: random.Random, count: int) -> list[str]:
    """Sends `count` random commands, and returns those that did not fail. It returns only after
    their short expiries have passed."""
    commands = [expand(draw.choice(forms), draw) for _ in range(count)]
    if draw.random() < 0.3:
        commands = [["MULTI"], *commands[:5], ["EXEC"], *commands[5:]]
    replies = client.pipeline(commands)
    end_ms = now_ms(client) + SHORT_MS
    while now_ms(client) <= end_ms:
        pass
    return [" ".join(words) for words, reply in zip(commands, replies)
            if not isinstance(reply, ReplyError)]
