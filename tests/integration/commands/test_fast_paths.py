"""Commands give the same results on their fast paths as on the general path."""
import random

import eirtest


class FastPaths(eirtest.TestCase):
    def test_the_kept_reply_to_command_describes_each_command(self):
        server = self.start_server()
        for protocol in (2, 3, 2, 3):
            with server.client(protocol=protocol) as client:
                kept = client.call("COMMAND")
                self.assertEqual(len(kept), client.call("COMMAND", "COUNT"))
                self.assertEqual(kept, client.call("COMMAND", "INFO", *[row[0] for row in kept]))
        self.assertEqual(server.call("EVAL", "return #redis.call('COMMAND')", 0), len(kept))

    def test_geosearch_agrees_with_distances_and_count_with_the_whole_result(self):
        chance = random.Random(1)
        with self.start_server().client() as client:
            for i in range(400):  # put the points on a grid, so that many distances are equal
                client.call("GEOADD", "g", 13 + chance.randrange(9) / 50,
                            52 + chance.randrange(15) / 50, i)
            client.call("GEOADD", "g", 13.08, 52.14, "centre")
            search = ("GEOSEARCH", "g", "FROMMEMBER", "centre", "BYRADIUS", 9000, "m")
            near = {b"%d" % i for i in range(400)
                    if float(client.call("GEODIST", "g", "centre", i)) <= 9000}
            self.assertEqual(set(client.call(*search)), near | {b"centre"})
            for order in ("ASC", "DESC"):
                whole = client.call(*search, order)
                for count in (1, 2, 3, 10, len(near) // 2, len(near), 2**63 - 1):
                    self.assertEqual(client.call(*search, order, "COUNT", count), whole[:count])

    def test_copies_of_large_collections_equal_their_sources(self):
        with self.start_server().client() as client:
            client.call("ZADD", "z", *[word for i in range(1000) for word in (i % 7, i)])
            client.call("SADD", "s", *range(1000))
            for key in ("h", "late", "all"):
                client.call("HSET", key, *range(2000))
            client.call("HEXPIRE", "late", 9999, "FIELDS", 1, 500)
            client.call("HEXPIRE", "all", 9999, "FIELDS", 1000, *range(0, 2000, 2))
            for key in ("z", "s", "h", "late", "all"):
                client.call("COPY", key, "copied", "REPLACE")
                client.call("RESTORE", "restored", 0, client.call("DUMP", key), "REPLACE")
                digests = client.call("DEBUG", "DIGEST-VALUE", key, "copied", "restored")
                self.assertEqual(len(set(digests)), 1, key)
            for count, encoding in ((128, b"listpack"), (129, b"skiplist")):
                client.call("ZRANGESTORE", "part", "z", 0, count - 1, "REV")
                self.assertEqual(client.call("ZRANGE", "part", 0, -1, "WITHSCORES"),
                                 client.call("ZRANGE", "z", -count, -1, "WITHSCORES"))
                self.assertEqual(client.call("OBJECT", "ENCODING", "part"), encoding)

    def test_a_stored_combination_has_the_encoding_that_zadd_would_give(self):
        with self.start_server().client() as client:
            for count in (3, 9, 128, 129):
                client.call("ZADD", "z", *[word for i in range(count) for word in (i / 4, i)])
                client.call("ZADD", "one", 0, 0)
                for words in (("ZUNIONSTORE", "to", 2, "one", "z"), ("ZINTERSTORE", "to", 1, "z"),
                              ("ZDIFFSTORE", "to", 2, "z", "absent")):
                    self.assertEqual(client.call(*words), count)
                    self.assertEqual(client.call("DUMP", "to"), client.call("DUMP", "z"))
                self.assertEqual(client.call("ZDIFFSTORE", "to", 2, "z", "z"), 0)
                self.assertEqual(client.call("ZDIFF", 2, "z", "z"), [])

    def test_a_stored_range_has_the_sign_of_zero_that_valkey_gives(self):
        server = self.start_server()
        server.call("ZADD", "all", *(word for n in range(1, 200) for word in (n, n)), "-0", "zero")
        for words, score in ((0, -1), b"-0"), (("-inf", "+inf", "BYSCORE"), b"0"):
            self.assertEqual(server.call("ZRANGESTORE", "part", "all", *words), 200)
            self.assertEqual(server.call("ZSCORE", "part", "zero"), score)

    def test_zdiff_of_many_small_keys_does_not_search_each_for_each_member(self):
        """ZDIFFSTORE must not look up every member of its first key in every other key, which would
        take two billion lookups here."""
        client = self.enterContext(self.start_server().client())
        client.call("ZADD", "all", *(word for n in range(100000) for word in (n, n)))
        client.call("EVAL", "for n = 1, 20000 do server.call('SADD', n, n) end", 0)
        self.assertEqual(client.call("ZDIFFSTORE", "rest", 20002, "all", "absent",
                                     *range(1, 20001)), 80000)
        self.assertEqual(client.call("ZRANGE", "rest", 0, 1), [b"0", b"20001"])

    def test_an_integer_set_intersects_with_sets_of_every_encoding(self):
        sets = {"small": range(-20, 40, 2), "integers": range(-300, 300, 3),
                "packed": [*range(-30, 30), "x"], "table": range(-2000, 2000, 5)}
        with self.start_server().client() as client:
            for key, members in sets.items():
                client.call("SADD", key, *members)
            for others in ([], ["integers"], ["packed"], ["table"], list(sets)):
                common = [b"%d" % i for i in sets["small"] if all(i in sets[k] for k in others)]
                self.assertEqual(client.call("SINTER", "small", *others), common)

    def test_cluster_slots_finds_the_end_of_a_range_of_any_length(self):
        ranges, first = [], 0
        for length in range(1, 140):
            ranges.append([first, first + length - 1])
            first += length + 1
        ranges.append([first, 16383])
        server = self.start_server(cluster_enabled="yes")
        server.call("CLUSTER", "ADDSLOTSRANGE", *[slot for pair in ranges for slot in pair])
        self.assertEqual([row[:2] for row in server.call("CLUSTER", "SLOTS")], ranges)

    def test_config_get_names_an_option_once_whatever_matches_it(self):
        names = self.start_server().call("CONFIG", "GET", "*", "max*", "MAXMEMORY", "")[::2]
        self.assertEqual(len(names), len({name.lower() for name in names}))
        self.assertIn(b"maxmemory", names)


if __name__ == "__main__":
    eirtest.main()
