"""Tests FT.AGGREGATE on several shards: each node and port gives the result of one server."""
import binascii
import random
import threading

import aggregations
import eirtest
import proxies

CREATE = ("FT.CREATE", "i", "PREFIX", 1, "k:", *aggregations.SCHEMA)
CURSOR = ("FT.AGGREGATE", "i", "*", "LOAD", 1, "@__key", "WITHCURSOR", "COUNT", 100)


class Shards(eirtest.TestCase):
    def start(self, shards, size):
        cluster = proxies.start_cluster(shards, size, proxy_split_databases="0")
        self.addCleanup(cluster.cleanup)
        self.found = aggregations.documents("k:", 150)
        proxies.connect(cluster.nodes[0]).pipeline([CREATE, *aggregations.writes(self.found)])
        return cluster

    def test_three_shards_give_the_result_of_the_model_and_the_bytes_of_one_server(self):
        cluster, alone = self.start(3, 1), self.start_server()
        for index, node in enumerate(cluster.nodes):
            aggregations.check(self, node.client(), self.found, range(index, 300, 3))
        alone.client().pipeline([CREATE, *aggregations.writes(self.found)])
        requests = [("FT.AGGREGATE", "i", *words) for seed in range(150)
                    for words in [aggregations.Case(self.found, random.Random(seed)).words]
                    if not {"TOLIST", "RANDOM_SAMPLE", "STDDEV"} & set(words)]
        requests += [("FT.AGGREGATE", "i", "*", *steps.split())
                     for steps in ("LOAD *", "APPLY 'a'+1", "GROUPBY 1 @none", "TIMEOUT 5000 HEN")]
        proxy = proxies.connect(cluster.nodes[1], protocol=3)
        self.assertEqual(*([str(reply) for reply in client.pipeline(requests)]
                           for client in (proxy, alone.client(protocol=3))))

        first, cursor = proxy.call(*CURSOR)
        other = proxies.connect(cluster.nodes[0])
        self.assertEqual(str(other.ask("FT.CURSOR", "READ", "i", cursor)), "Cursor not found")
        second, cursor = proxy.call("FT.CURSOR", "READ", "i", cursor)
        self.assertEqual([row["extra_attributes"][b"__key"].decode()
                          for row in first["results"] + second["results"]], sorted(self.found))
        self.assertEqual(cursor, 0)

    def test_a_cluster_client_is_sent_to_the_node_that_has_its_cursor(self):
        cluster = self.start(2, 2)
        for holder in cluster.nodes:
            cursor = holder.call(*CURSOR)[1]
            for node in cluster.nodes:
                for word in ("READ", "DEL") if node is not holder else ():
                    self.assertRegex(str(node.client().ask("FT.CURSOR", word, "i", cursor)),
                                     r"^ASK \d+ 127.0.0.1:%d$" % holder.port)
            self.assertEqual(holder.call("FT.CURSOR", "READ", "i", cursor)[1], 0)
            self.assertEqual(str(holder.client().ask("FT.CURSOR", "READ", "i", cursor)),
                             "Cursor not found")

    @eirtest.long
    def test_parts_that_take_many_slices_are_merged_and_have_a_limit(self):
        cluster = self.start(3, 1)
        self.found.update(aggregations.documents("k:more", 6000))
        proxies.connect(cluster.nodes[0]).pipeline(aggregations.writes(self.found))
        client = cluster.nodes[0].client()
        aggregations.check(self, client, self.found, range(60))
        limit = int(client.info("memory")["used_memory"]) + 20000000
        client.call("CONFIG", "SET", "maxmemory", limit)
        reply = client.ask("FT.AGGREGATE", "i", "*", "APPLY", "'%s'" % ("x" * (limit // 5500)),
                           "AS", "a")
        self.assertIn("replies need more memory than is left", str(reply))
        aggregations.check(self, client, self.found, range(5))

    @eirtest.long
    def test_the_replica_of_one_shard_sends_a_cursor_to_the_primary(self):
        cluster = self.start(1, 3)
        primary = cluster.primary_of(0)
        cursor = primary.call(*CURSOR)[1]
        replica = cluster.replicas_of(primary)[0].client()
        self.assertRegex(str(replica.ask("FT.CURSOR", "READ", "i", cursor)),
                         r"^ASK \d+ 127.0.0.1:%d$" % primary.port)
        replica.call("CONFIG", "SET", "replica-reads", "no")
        self.assertRegex(str(replica.ask("FT.CURSOR", "READ", "i", cursor)),
                         r"^(ASK|MOVED) \d+ 127.0.0.1:%d$" % primary.port)
        self.assertEqual(replica.ask(*CURSOR).code, "MOVED")


class Moves(eirtest.TestCase):
    def start(self, found):
        self.cluster = self.start_cluster(shards=2, replicas=0, form="commands",
                                          node_timeout_ms=15000)
        self.source, self.target = self.cluster.primary_of(3300), self.cluster.primary_of(16383)
        self.source.call(*CREATE)
        self.source.client().pipeline(aggregations.writes(found))

    def begin(self, slot):
        self.target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", self.source.id)
        self.source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", self.target.id)

    def migrate(self, keys, *options):
        self.source.call("MIGRATE", "127.0.0.1", self.target.port, "", 0, 5000, *options,
                         "KEYS", *keys)

    def test_a_key_that_is_at_both_ends_of_a_move_counts_once(self):
        moving = aggregations.documents("k:{b}", 40)
        found = {**moving, **aggregations.documents("k:{f}", 30)}
        self.start(found)
        self.begin(3300)
        self.migrate(list(moving)[:10])
        self.migrate(list(moving)[10:25], "COPY")
        aggregations.check(self, self.target.client(), found, range(200))

    @eirtest.long
    def test_sums_stay_exact_while_slots_move_key_by_key(self):
        tags = [tag for tag in range(40) if self.slot_of(tag) < 8000][:8]
        keys = {tag: ["k:{%d}%d" % (tag, i) for i in range(2000)] for tag in tags}
        self.start({key: {"g": "a", "n": 2} for tag in tags for key in keys[tag]})
        replies, is_done = [], threading.Event()

        def ask():
            client = self.target.client()
            while not is_done.is_set():
                replies.append(client.ask(*"FT.AGGREGATE i * GROUPBY 1 @g REDUCE SUM 1 @n AS s"
                                          .split()))
        thread = threading.Thread(target=ask)
        thread.start()
        try:
            for tag in tags:
                count = len(replies)
                eirtest.wait_until(lambda: len(replies) > count, 20)
                self.begin(self.slot_of(tag))
                for start in range(0, 2000, 200):
                    self.migrate(keys[tag][start:start + 200])
                for node in self.target, self.source:
                    node.call("CLUSTER", "SETSLOT", self.slot_of(tag), "NODE", self.target.id)
        finally:
            is_done.set()
            thread.join()
        self.assertEqual({str(reply) for reply in replies},
                         {str([1, [b"g", b"a", b"s", b"32000"]])})

    @staticmethod
    def slot_of(tag):
        return binascii.crc_hqx(b"%d" % tag, 0) % 16384


if __name__ == "__main__":
    eirtest.main()
