"""A cluster of Redis is replaced by Eir, as docs/redis.md describes it."""
import random
import threading
import unittest

import eirtest
from eirtest import ReplyError, wait_until

QUICK = {"repl_diskless_sync_delay": 0, "cluster_enabled": "yes", "cluster_node_timeout": 30000}
GROUP_COUNT = 60
# Commands that this test uses in forms which only Redis has.
ONLY_IN_REDIS = ("DELEX", "BITOP", "ZUNIONSTORE", "XNACK")


def writes_of(tag, number):
    """Returns the write commands of round `number`, for the keys with the hash tag `tag`. Each may
    be repeated without harm."""
    def key(name):
        return "{%s}%s" % (tag, name)
    entry, old, older = ("%d-1" % max(number - back, 1) for back in (0, 1, 2))
    writes = [
        ("SET", key("string"), number, "PXAT", 4000000000000 + number),
        ("SETBIT", key("bits"), number, 1),
        ("LREM", key("list"), 0, number),
        ("RPUSH", key("list"), number),
        ("SADD", key("set"), number),
        ("ZADD", key("zset"), number, number),
        ("PFADD", key("hll"), number),
        ("GEOADD", key("geo"), number % 90, 10, number),
        ("HSET", key("hash"), number, "x" * (number % 80)),
        ("HPEXPIREAT", key("hash"), 4000000000000 + number, "FIELDS", 1, number),
        ("XADD", key("stream"), entry, "number", number),
        ("XREADGROUP", "GROUP", "group", "reader", "STREAMS", key("stream"), ">"),
    ]
    if eirtest.redis_version() < (8, 8):
        return writes
    return writes + [
        ("SET", key("other"), number, "IFNE", number),
        ("SET", key("gone"), number),
        ("DELEX", key("gone")),
        ("SET", key("digest"), number, "IFDNE", "0" * 16),
        ("BITOP", "DIFF", key("difference"), key("bits"), key("string")),
        ("ZUNIONSTORE", key("counts"), 2, key("zset"), key("set"), "AGGREGATE", "COUNT"),
        ("XNACK", key("stream"), "group", "FAIL", "IDS", 1, old),
        ("XACKDEL", key("stream"), "group", "DELREF", "IDS", 1, older if number % 3 else "0-1"),
    ]


def contents(call, tag):
    def ask(command, name, *args):
        return call(command, "{%s}%s" % (tag, name), *args)
    fields = sorted(ask("HKEYS", "hash"))
    return {
        "strings": [ask("GET", name)
                    for name in ("string", "bits", "other", "gone", "digest", "difference")],
        "expiry": ask("PEXPIRETIME", "string"),
        "list": ask("LRANGE", "list", 0, -1),
        "set": sorted(ask("SMEMBERS", "set")),
        "zsets": [ask("ZRANGE", name, 0, -1, "WITHSCORES") for name in ("zset", "geo", "counts")],
        "hll": ask("PFCOUNT", "hll"),
        "hash": (fields, ask("HMGET", "hash", "", *fields),
                 ask("HPEXPIRETIME", "hash", "FIELDS", len(fields) + 1, "", *fields)),
        "stream": ask("XRANGE", "stream", "-", "+"),
        "pending": [row[0] for row in ask("XPENDING", "stream", "group", "-", "+", 100000)],
    }


class Load(threading.Thread):
    """Writes to the cluster, and repeats each acknowledged write on a reference server, which so
    holds the expected data. Eir refuses some of the commands from clients; a refused command
    changes no data."""

    def __init__(self, ports, reference):
        super().__init__(daemon=True)
        self.client = eirtest.ClusterClient(ports, timeout=30.0 * eirtest.PATIENCE)
        self.reference = reference.client()
        self.numbers = {"tag%d" % index: 0 for index in range(GROUP_COUNT)}
        self.rounds = self.refused = 0
        self.failure = None
        self.ends = threading.Event()
        for tag in self.numbers:
            self.write(tag, ("XGROUP", "CREATE", "{%s}stream" % tag, "group", 0, "MKSTREAM"))

    def write(self, tag, request):
        try:
            self.client.call(*request, key=tag, seconds=20.0 * eirtest.PATIENCE)
        except ReplyError:
            if request[0] not in ONLY_IN_REDIS and "IFDNE" not in request:
                raise
            self.refused += 1
            return
        self.reference.call(*request)

    def run(self):
        try:
            while not self.ends.wait(0.005):
                tag = random.choice(list(self.numbers))
                self.numbers[tag] += 1
                for request in writes_of(tag, self.numbers[tag]):
                    self.write(tag, request)
                self.rounds += 1
        except Exception as error:  # record any error, so that the test sees it
            self.failure = error

    def wait_progress(self, rounds=20):
        target = self.rounds + rounds
        wait_until(lambda: self.failure or self.rounds >= target, 30, "more writes")
        if self.failure:
            raise self.failure

    def stop(self):
        self.ends.set()
        self.join()


def field(node, name):
    with node.client() as client:
        return client.info("everything").get(name)


def known(node):
    with node.client() as client:
        return {row["id"]: row for row in eirtest.cluster_nodes(client)}


@eirtest.needs_redis
class Replacement(eirtest.TestCase):
    def start_redis_cluster(self, shards, replicas):
        return self.start_cluster(shards=shards, replicas=replicas, form="commands",
                                  programs=[eirtest.redis()], node_timeout_ms=30000,
                                  repl_diskless_sync_delay=0)

    def add_replicas(self, primaries, **options):
        """Starts one replica for each entry of `primaries`, which may list a node repeatedly."""
        nodes = [self.start_server(**QUICK, **options) for _ in primaries]
        for node, primary in zip(nodes, primaries):
            node.call("CLUSTER", "MEET", "127.0.0.1", primary.port)
        for node, primary in zip(nodes, primaries):
            wait_until(lambda: node.call("CLUSTER", "REPLICATE", primary.id))
        return nodes

    def wait_following(self, replica, primary):
        wait_until(lambda: field(replica, "master_port") == str(primary.port)
                   and field(replica, "master_link_status") == "up",
                   what="%s follows %s" % (replica.name, primary.name))

    def fail_over(self, heir, nodes):
        """Promotes `heir` by CLUSTER FAILOVER, once the voters know whose replica it is. A slow
        machine may need a second attempt."""
        heir_id = heir.id
        wait_until(lambda: all(known(node).get(heir_id, {"primary": "-"})["primary"] != "-"
                               for node in nodes), 30, "all know %s" % heir.name)
        for _ in range(2 * eirtest.PATIENCE):
            if field(heir, "role") == "master":
                break
            heir.call("CLUSTER", "FAILOVER")
            try:
                wait_until(lambda: field(heir, "role") == "master", 11, patience=1)
            except AssertionError:
                pass
        wait_until(lambda: all(known(node)[heir_id]["slots"] for node in nodes), 30)

    def test_a_cluster_under_load_is_replaced_node_by_node(self):
        redis = self.start_redis_cluster(3, 1).nodes
        reference = self.start_redis()
        load = Load([node.port for node in redis], reference)
        load.start()
        self.addCleanup(load.stop)
        load.wait_progress(100)

        eir = self.add_replicas(redis[:3] * 2, appendonly="yes", cluster_consensus="yes")
        load.client.seeds += [("127.0.0.1", node.port) for node in eir]
        for node, primary in zip(eir, redis[:3] * 2):
            self.wait_following(node, primary)
        load.wait_progress(60)
        self.assertEqual(load.refused, 0)
        for shard in range(3):
            self.assertEqual(field(eir[shard], "eir_replica_diverged"), "0")
            self.fail_over(eir[shard], redis + eir)
            for replica in redis[shard], eir[3 + shard]:
                self.wait_following(replica, eir[shard])
            # For the shard's other Redis replica, check only that it gets the new primary's
            # replication stream. If it hears of the failover from the old primary first, it stays
            # attached to the old primary, which passes the stream on.
            history = field(eir[shard], "master_replid")
            wait_until(lambda: field(redis[3 + shard], "master_replid") == history
                       and field(redis[3 + shard], "master_link_status") == "up")
            load.wait_progress()
        for node in eir:
            self.assertEqual(field(node, "sync_full"), "0")
            self.assertEqual(field(node, "eir_consensus"), "off")

        ids = [node.id for node in redis]
        for node in redis:
            node.stop()
        for node in eir:
            for gone in ids:
                node.client().ask("CLUSTER", "FORGET", gone)
        wait_until(lambda: all(len(known(node)) == 6 for node in eir), 30, "Redis is forgotten")
        load.wait_progress()
        load.stop()
        self.assertIsNone(load.failure)

        for tag in load.numbers:
            self.assertEqual(contents(load.client.call, tag), contents(load.reference.call, tag))
        for primary, replica in zip(eir[:3], eir[3:]):
            wait_until(lambda: primary.call("DEBUG", "DIGEST") == replica.call("DEBUG", "DIGEST"))
            self.assertEqual(field(replica, "unexpected_error_replies"), "0")

    @unittest.skipIf(eirtest.redis() and eirtest.redis_version() < (8, 8), "needs Redis 8.8")
    def test_replicas_follow_a_slot_migration_of_redis(self):
        source, target = self.start_redis_cluster(2, 0).nodes
        replicas = self.add_replicas([source, target])
        tags = [tag for tag in map(str, range(40)) if eirtest.key_slot(tag) < 8192]
        moving = [tag for tag in tags if eirtest.key_slot(tag) < 4096]
        for replica, primary in zip(replicas, (source, target)):
            self.wait_following(replica, primary)
        with source.client() as client:
            for tag in tags:
                client.call("XGROUP", "CREATE", "{%s}stream" % tag, "group", 0, "MKSTREAM")
                for number in range(1, 5):
                    client.pipeline(writes_of(tag, number))
            client.call("RPUSH", "{%s}list" % moving[0], *range(5000))
            expected = {tag: contents(client.call, tag) for tag in tags}
            count = client.call("DBSIZE")
        target.call("CLUSTER", "MIGRATION", "IMPORT", 0, 4095)
        wait_until(lambda: 0 < source.call("DBSIZE") == count - target.call("DBSIZE") < count)

        for replica, primary, its_tags in ((replicas[0], source, set(tags) - set(moving)),
                                           (replicas[1], target, moving)):
            wait_until(lambda: replica.call("DBSIZE") == primary.call("DBSIZE"))
            with replica.client() as client:
                client.call("READONLY")
                for tag in its_tags:
                    self.assertEqual(wait_until(lambda: contents(client.call, tag)), expected[tag])
            self.assertEqual(field(replica, "unexpected_error_replies"), "0")
            self.assertEqual(field(primary, "sync_full"), "1")

    @unittest.skipIf(eirtest.redis() and eirtest.redis_version() < (8, 8), "needs Redis 8.8")
    def test_a_replica_that_refuses_the_snapshot_says_why_and_does_not_fail_over(self):
        primary, = self.start_redis_cluster(1, 0).nodes
        primary.call("ARSET", "array", 0, "value")
        replica, = self.add_replicas([primary])
        wait_until(lambda: "skip-unsupported-keys" in field(replica, "eir_sync_error"))
        self.assertIn("skip-unsupported-keys", replica.log())
        with self.assertRaisesRegex(ReplyError, "could not load its primary's snapshot"):
            replica.call("CLUSTER", "FAILOVER")
        replica.call("CONFIG", "SET", "skip-unsupported-keys", "yes")
        self.wait_following(replica, primary)

    def test_eir_starts_in_the_directory_of_a_replica(self):
        primary, old = self.start_redis_cluster(1, 1).nodes
        primary.call("SET", "a", 1)
        eirtest.wait_replicated(primary)
        old.call("SAVE")
        old.stop()
        primary.call("SET", "b", 2)
        new = self.start_server(port=old.port, folder=old.folder, name="eir", **QUICK)
        self.wait_following(new, primary)
        with primary.client() as client:
            client.call("SET", "c", 3)
            self.assertEqual(client.call("WAIT", 1, 60000), 1)
        self.assertEqual(new.call("DBSIZE"), 3)
        self.assertEqual(field(primary, "sync_full"), "1")

    @unittest.skipIf(eirtest.redis() and eirtest.redis_version() < (8, 0), "needs Redis 8")
    def test_redis_does_not_take_an_announced_address_for_its_secret(self):
        """Redis must not mistake the address that an Eir node announces for an internal secret.
        Redis adopts a peer's secret if that sorts before its own, so the test announces 0.0.0.0,
        which would always sort first."""
        redis, = self.start_redis_cluster(1, 0).nodes
        secret = redis.call("DEBUG", "INTERNAL_SECRET")
        node, = self.add_replicas([redis], cluster_announce_client_ipv4="0.0.0.0")
        self.wait_following(node, redis)
        self.fail_over(node, [redis, node])
        self.wait_following(redis, node)
        self.assertEqual(redis.call("DEBUG", "INTERNAL_SECRET"), secret)


if __name__ == "__main__":
    eirtest.main()
