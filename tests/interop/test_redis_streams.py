"""Tests random stream commands: Eir replicates from Redis and loads its AOF, and Valkey replicates
from Eir.

EIR_SEEDS=first:count runs other seeds. The streams' internal nodes hold few entries, so that
trimming crosses node boundaries."""
import os
import random
import shutil

import eirtest
from resp_client import ReplyError

FIRST_SEED, SEED_COUNT = map(int, os.environ.get("EIR_SEEDS", "1:2").split(":"))
SEEDS = range(FIRST_SEED, FIRST_SEED + SEED_COUNT)
KEYS = ["s%d" % number for number in range(6)]
GROUPS = ["g", "g", "h", "i"]
OPTIONS = {"save": "", "stream_node_max_entries": 5, "stream_node_max_bytes": 160,
           "repl_diskless_sync_delay": 0}
FIRST_ID = 10 ** 13  # a stream id in the future, so that new ids never depend on the clock
# A min-idle-time for claims, in ms. It is so long that only pending entries which a consumer has
# released can be claimed.
NEVER_IDLE = 10 ** 9


class Writes:
    """Generates random stream commands for a version of Redis, or for Eir if `version` is None.

    With `lossy`, it also uses commands whose effects a primary does not fully replicate, and a
    consumer with the empty name."""

    def __init__(self, seed, version, lossy=False):
        self.random = random.Random(seed)
        self.lossy = lossy
        self.has_modes = version is not None and version >= (8, 2)
        self.has_idempotency = version is not None and version >= (8, 6)
        self.has_claim = version is not None and version >= (8, 4)
        self.deletes_references = lossy or version is None
        self.ids = {key: [FIRST_ID] for key in KEYS}
        self.makers = [self.add] * 10 + [self.read, self.ack] * 3 + [
            self.trim, self.delete, self.claim, self.autoclaim, self.group, self.setid]
        if self.has_modes or version is None:
            self.makers += [self.delete_ex, self.ack_delete] * 2
        if self.has_idempotency:
            self.makers.append(self.idempotency)
        if version is not None and version >= (8, 8):
            self.makers += [self.release] * 3

    def pick(self, *choices):
        return self.random.choice(choices)

    def sometimes(self, *words, share=0.3):
        return list(words) if self.random.random() < share else []

    def shuffled(self, *options):
        return [word for option in self.random.sample(options, len(options)) for word in option]

    def id(self, key):
        return self.random.choice(self.ids[key][-self.pick(5, 15, 40):])

    def some_ids(self, key):
        return [self.id(key) for _ in range(self.pick(1, 2, 4, 12))]

    def id_list(self, key):
        ids = self.some_ids(key)
        return ["IDS", len(ids), *ids]

    def consumer(self):
        return self.pick("a", "b", "c", "" if self.lossy else "a")

    def mode(self):
        return self.pick([], ["KEEPREF"], ["DELREF"], ["ACKED"], ["acked"])

    def trim_options(self, key):
        mode = self.mode() if self.has_modes else []
        is_by_id = self.pick(True, False)
        operator = self.pick([], ["="], ["~"])
        limit = self.sometimes("LIMIT", self.pick(0, 3, 8), share=0.5) if operator == ["~"] else []
        if operator == ["~"] and mode and mode[0].upper() == "ACKED":
            # A replica can reproduce an approximate (~) ACKED trim only if the command has both
            # MAXLEN and LIMIT, so use that form unless `lossy` is set. With `lossy`, avoid that
            # form, because a Redis replica gets a different result for it.
            if self.lossy:
                limit = limit if is_by_id else []
            else:
                is_by_id, limit = False, ["LIMIT", self.pick(0, 8, 100)]
        if operator == ["~"] and mode == ["DELREF"] and not self.lossy:
            # Avoid MINID: Redis replicates it with the id of the stream's first remaining node, not
            # of its first remaining entry.
            is_by_id = False
        threshold = self.id(key) if is_by_id else self.pick(0, 3, 7, 12, 20, 30)
        strategy = ["MINID" if is_by_id else "MAXLEN", *operator, threshold]
        return [strategy, limit, mode]

    def add(self, key):
        options = self.trim_options(key) if self.random.random() < 0.1 else []
        if self.has_idempotency:
            options.append(self.pick([], [], [], ["IDMP", "p", self.random.randrange(20)],
                                     ["IDMPAUTO", "p"]))
        pair = [self.pick("f", "f", "other"), "v" * self.pick(0, 1, 2, 3, 5, 8, 40)]
        return ["XADD", key, *self.shuffled(*options), "*", *pair]

    def trim(self, key):
        return ["XTRIM", key, *self.shuffled(*self.trim_options(key))]

    def read(self, key):
        claim = self.sometimes("CLAIM", self.pick(0, NEVER_IDLE)) if self.has_claim else []
        return ["XREADGROUP", "GROUP", self.pick(*GROUPS), self.consumer(), *claim,
                "COUNT", self.pick(2, 5, 50), *self.sometimes("NOACK"), "STREAMS", key, ">"]

    def ack(self, key):
        return ["XACK", key, self.pick(*GROUPS), *self.some_ids(key), *self.some_ids(key)]

    def delete(self, key):
        return ["XDEL", key, self.id(key)]

    def deletion_options(self, mode, key):
        ids = self.id_list(key)
        return self.shuffled(mode, ids) if self.has_modes else mode + ids

    def delete_ex(self, key):
        mode = self.mode()
        if mode == ["DELREF"] and not self.deletes_references:
            mode = []
        return ["XDELEX", key, *self.deletion_options(mode, key)]

    def ack_delete(self, key):
        return ["XACKDEL", key, self.pick(*GROUPS), *self.deletion_options(self.mode(), key)]

    def claim(self, key):
        return ["XCLAIM", key, self.pick(*GROUPS), self.consumer(), self.pick(0, NEVER_IDLE),
                *self.some_ids(key), *self.sometimes("FORCE"), *self.sometimes("JUSTID"),
                *self.sometimes("RETRYCOUNT", 5)]

    def autoclaim(self, key):
        return ["XAUTOCLAIM", key, self.pick(*GROUPS), self.consumer(), self.pick(0, NEVER_IDLE),
                0, "COUNT", self.pick(1, 3, 50), *self.sometimes("JUSTID")]

    def release(self, key):
        options = self.shuffled(self.id_list(key), self.sometimes("FORCE"),
                                self.sometimes("RETRYCOUNT", self.pick(0, 7)))
        return ["XNACK", key, self.pick(*GROUPS), self.pick("SILENT", "FAIL", "FATAL"), *options]

    def group(self, key):
        group = self.pick(*GROUPS)
        return ["XGROUP", *self.pick(
            ["CREATE", key, group, self.pick(0, "$"), "MKSTREAM"], ["CREATE", key, group, 0],
            ["SETID", key, group, self.pick(self.id(key), "$")], ["DESTROY", key, "i"],
            ["CREATECONSUMER", key, group, self.consumer()],
            ["DELCONSUMER", key, group, self.pick(self.consumer(), "")])]

    def setid(self, key):
        return ["XSETID", key, self.ids[key][-1], *self.sometimes("MAXDELETEDID", self.id(key))]

    def idempotency(self, key):
        return self.pick(["XCFGSET", key, "IDMP-MAXSIZE", self.pick(2, 50)],
                         ["XIDMPRECORD", key, "p", self.random.randrange(20), self.id(key)])

    def begin(self, client):
        client.call("DEL", *KEYS)
        for key in KEYS:
            client.call("XGROUP", "CREATE", key, "g", 0, "MKSTREAM")
            client.call("XSETID", key, FIRST_ID)

    def send(self, client, count):
        """Sends `count` random commands, and returns them with their replies."""
        commands = [self.random.choice(self.makers)(self.random.choice(KEYS)) for _ in range(count)]
        sent = list(zip(commands, client.pipeline(commands)))
        for command, reply in sent:
            assert not isinstance(reply, ReplyError) or "syntax" not in str(reply), command
            if command[0] == "XADD" and isinstance(reply, bytes):
                self.ids[command[1]].append(reply)
        return sent


def group_state(group, lists):
    consumers = {consumer[b"name"]: consumer[b"pending"] for consumer in group[b"consumers"]
                 if lists(consumer)}
    return {"consumers": consumers, **{name: group[name.encode()] for name in (
        "name", "last-delivered-id", "entries-read", "pending")}}


def state(client, key, lists):
    """Returns a stream's state for comparison between servers, without consumers' times, the
    groups' lag and the counts of radix tree nodes. Includes only the consumers for which
    `lists(consumer)` is true."""
    info = client.call("XINFO", "STREAM", key, "FULL", "COUNT", 0)
    return {"groups": [group_state(group, lists) for group in info[b"groups"]],
            **{name: info[name.encode()] for name in (
                "length", "last-generated-id", "max-deleted-entry-id", "entries-added",
                "recorded-first-entry-id", "entries")}}


def is_named(consumer):
    return consumer[b"name"] != b""


def is_named_and_busy(consumer):
    """Whether the consumer has a name and pending entries. Others may be missing on a replica: a
    primary does not replicate a new consumer that has received no entry."""
    return is_named(consumer) and consumer[b"pending"]


def is_unnamed_or_busy(consumer):
    return not is_named(consumer) or consumer[b"pending"]


@eirtest.needs_redis
class RandomStreams(eirtest.TestCase):
    maxDiff = None

    def follow(self, primary, start, **options):
        replica = start(replicaof=("127.0.0.1", primary.port), **{**OPTIONS, **options})
        eirtest.wait_until(lambda: b"master_link_status:up" in replica.call("INFO", "replication"))
        return replica

    def follow_redis(self, primary):
        return self.follow(primary, self.start_server, propagation_error_behavior="panic")

    def compare(self, expected, found, lists, seed, sent=()):
        with expected.client(protocol=3) as left, found.client(protocol=3) as right:
            for key in KEYS:
                if state(left, key, lists) == state(right, key, lists):
                    continue
                last = "\n".join(str(pair) for pair in sent if key in pair[0])
                self.assertEqual(state(left, key, lists), state(right, key, lists),
                                 "seed %d, after\n%s" % (seed, last))

    def run_rounds(self, writes, primary, replica_count, check, rounds=30):
        with primary.client() as client:
            for _ in range(rounds):
                sent = writes.send(client, 60)
                self.assertEqual(client.call("WAIT", replica_count, 25000), replica_count)
                check(sent)

    def assert_unnamed_consumers_are_busy(self, server):
        with server.client(protocol=3) as client:
            for key in KEYS:
                for group in state(client, key, lambda consumer: not is_named(consumer))["groups"]:
                    self.assertNotEqual(group["consumers"].get(b""), [], key)

    def test_a_replica_has_what_its_primary_has(self):
        redis = self.start_redis(**OPTIONS)
        ours = self.follow_redis(redis)
        for seed in SEEDS:
            writes = Writes(seed, eirtest.redis_version())
            writes.begin(redis)
            self.run_rounds(writes, redis, 1, lambda sent: self.compare(
                redis, ours, is_named_and_busy, seed, sent))
            self.assert_unnamed_consumers_are_busy(ours)
        self.assertEqual(ours.log().count("use XADD IDMP"), writes.has_idempotency)

    def test_what_redis_replicates_in_part_ends_as_on_its_own_replica(self):
        redis = self.start_redis(**OPTIONS)
        ours, theirs = self.follow_redis(redis), self.follow(redis, self.start_redis)
        for seed in SEEDS:
            writes = Writes(seed, eirtest.redis_version(), lossy=True)
            writes.begin(redis)
            self.run_rounds(writes, redis, 2, lambda sent: self.compare(
                theirs, ours, is_named, seed, sent))

    def test_an_aof_of_commands_loads_as_in_redis(self):
        options = {**OPTIONS, "appendonly": "yes", "aof_use_rdb_preamble": "no"}
        for seed in SEEDS[::2]:
            redis = self.start_redis(**options)
            writes = Writes(seed, eirtest.redis_version(), lossy=True)
            writes.begin(redis)
            self.run_rounds(writes, redis, 0, lambda sent: None, rounds=10)
            redis.call("BGREWRITEAOF")
            eirtest.wait_until(lambda: b"aof_rewrite_in_progress:0" in redis.call("INFO"))
            # Redis may add a duplicate entry when it loads an idempotent XADD from its AOF.
            writes.has_idempotency = False
            self.run_rounds(writes, redis, 0, lambda sent: None, rounds=3)
            redis.stop()
            ours = self.new_server(propagation_error_behavior="panic", **options)
            shutil.copytree(os.path.join(redis.folder, "appendonlydir"),
                            os.path.join(ours.folder, "appendonlydir"))
            for server in redis, ours:
                server.start()
                eirtest.wait_until(lambda: b"\nloading:0" in server.call("INFO", "persistence"))
            self.compare(redis, ours, is_named, seed)
            redis.kill()
            ours.kill()

    @eirtest.needs_peer
    def test_valkey_and_eir_follow_a_promoted_replica(self):
        redis = self.start_redis(**OPTIONS)
        for seed in SEEDS[::2]:
            ours = self.follow_redis(redis)
            before = Writes(seed, eirtest.redis_version())
            before.begin(redis)
            self.run_rounds(before, redis, 1, lambda sent: None, rounds=10)
            ours.call("REPLICAOF", "NO", "ONE")
            replicas = [self.follow(ours, start, propagation_error_behavior="panic")
                        for start in (self.start_peer, self.start_server)]
            after = Writes(seed, None)
            after.ids = before.ids

            def check(sent):
                for replica in replicas:
                    self.compare(ours, replica, is_unnamed_or_busy, seed, sent)
            self.run_rounds(after, ours, 2, check, rounds=20)
            for server in (*replicas, ours):
                server.kill()


if __name__ == "__main__":
    eirtest.main()
