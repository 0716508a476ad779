#!/usr/bin/python3
"""Collections at their boundaries beside Valkey's: of each request the reply, what subscribers of
keyspace events hear, and what a replica gets."""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import eirtest  # noqa: E402
import twins  # noqa: E402
from test_notifications import Listener  # noqa: E402
from test_stream import Replica  # noqa: E402
from types_scenarios import SCENARIOS  # noqa: E402

UNORDERED = {b"HGETALL", b"ZSCAN", b"HSCAN", b"HRANDFIELD"}
IDLE = re.compile(rb"(\$(?:4|8|10)\r\n(?:idle|inactive|seen-time)\r\n):\d+")
LAG = re.compile(rb"(\$3\r\nlag\r\n:)(\d+)")

# Payloads that no server may take, without version and checksum.
MALFORMED = {
    "an empty element alone in its node": b"\x12\x01\x01\x00",
    "an empty element behind others":
        b"\x12\x02\x02\x0a\x0a\x00\x00\x00\x01\x00\x81a\x02\xff\x01\x00",
    "a list of unknown nodes": b"\x12\x01\x03\x01a",
    "a listpack that ends too early": b"\x12\x01\x02\x0a\x0a\x00\x00\x00\x01\x00\x81a\x02\xfe",
    "a listpack that counts wrongly": b"\x12\x01\x02\x0a\x0a\x00\x00\x00\x02\x00\x81a\x02\xff",
}


def crc64(data):
    """Of what DUMP ends with: the polynomial of Jones, reflected."""
    crc = 0
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95ac9329ac4bc9b5 if crc & 1 else 0)
    return crc


def payload(value):
    data = value + b"\x0b\x00"
    return data + crc64(data).to_bytes(8, "little")


TIMED = {b"HEXPIRE", b"HPEXPIRE", b"HEXPIREAT", b"HPEXPIREAT", b"HPERSIST"}


def naming_changed(words, answer):
    """Valkey tells replicas all fields that were named, and so revives those that have ended; ours
    tells those that were changed, whose result is 1."""
    reply, events, stream = answer
    if words[0].upper() not in TIMED:
        return answer
    results, told = reply.split(b"\r\n")[1:-1], []
    for command in stream:
        if command[0].upper() in TIMED:
            at = [word.upper() for word in command].index(b"FIELDS", 2) + 2
            kept = [field for field, result in zip(command[at:], results) if result == b":1"]
            command = [*command[:at - 1], b"%d" % len(kept), *kept]
        told.append(command)
    return reply, events, told


def counting_for_redis(words, answer):
    """Valkey replicates a count in an expiring field as HSETEX, which Redis 7.4 lacks. Eir sends
    the value and the expiry in a transaction."""
    reply, events, stream = answer
    if not words[0].startswith(b"HINCRBY") or [command[0] for command in stream] != [b"HSETEX"]:
        return answer
    _, key, _, time, _, _, field, value = stream[0]
    return reply, events, [[b"MULTI"], [b"HSET", key, field, value],
                           [b"HPEXPIREAT", key, time, b"FIELDS", b"1", field], [b"EXEC"]]


def creating_consumer(words, answer):
    """Valkey tells replicas of a new consumer only by what it gets; ours creates it first."""
    reply, events, stream = answer
    if words[0] not in (b"XREADGROUP", b"XCLAIM") or \
            "__keyevent@0__:xgroup-createconsumer s" not in events:
        return answer
    told = [[b"XGROUP", b"CREATECONSUMER", b"s", *words[2:4]],
            *(command for command in stream if command[0] not in (b"MULTI", b"EXEC"))]
    return reply, events, told if len(told) == 1 else [[b"MULTI"], *told, [b"EXEC"]]


def lag_within_length(words, answer, client):
    """Valkey's lag includes entries that were trimmed; ours never exceeds the stream's length."""
    reply, events, stream = answer
    if words[0].upper() != b"XINFO" or not LAG.search(reply):
        return answer
    length = client.call("XLEN", words[2])
    return LAG.sub(lambda lag: lag[1] + b"%d" % min(int(lag[2]), length), reply), events, stream


class Watched:
    """A server with somebody who asks, one who hears and one who follows."""

    def __init__(self, server, protocol):
        self.client = server.client(protocol=protocol, timeout=60)
        self.client.call("FLUSHALL")
        self.other = server.client(timeout=60)
        self.listener, self.replica = Listener(server, 2), Replica(server)

    def ask(self, words):
        self.client.ask(*words)
        reply = IDLE.sub(rb"\1:<ms>", self.client.raw)
        if words[0] in UNORDERED:
            reply = sorted(reply.split(b"\r\n"))
        self.other.call("PUBLISH", "end", "")
        return reply, self.listener.events(), self.replica.until_end()

    def close(self):
        for client in self.client, self.other, self.listener.client, self.replica:
            client.close()


@eirtest.needs_peer
class SameTypes(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        options = {"enable_debug_command": "yes", "save": "", "notify_keyspace_events": "KEAnm",
                   "repl_diskless_sync": "no", "repl_diskless_sync_delay": 0}
        self.servers = self.start_server(**options), self.start_peer(**options)

    def compare(self, name, protocol):
        watched = [Watched(server, protocol) for server in self.servers]
        for number, line in enumerate(SCENARIOS[name]):
            words = twins.split(line)
            ours, theirs = [one.ask(words) for one in watched]
            theirs = creating_consumer(words, lag_within_length(words, theirs, watched[1].client))
            with self.subTest(scenario=name, protocol=protocol, number=number, line=line[:100]):
                self.assertEqual(ours, counting_for_redis(words, naming_changed(words, theirs)))
        for one in watched:
            one.close()

    def test_every_scenario_in_both_protocols(self):
        for number, name in enumerate(SCENARIOS):
            for protocol in eirtest.by_depth([2 + number % 2], [2, 3]):
                self.compare(name, protocol)

    def test_payloads_that_nobody_may_take(self):
        for name, value in MALFORMED.items():
            replies = []
            for server in self.servers:
                with server.client() as client:
                    replies.append(client.ask("RESTORE", "k", 0, payload(value)))
            with self.subTest(name):
                self.assertEqual(*replies)
                self.assertIsInstance(replies[0], eirtest.ReplyError)
        self.assertEqual(*[server.call("EXISTS", "k") for server in self.servers])


if __name__ == "__main__":
    eirtest.main()
