"""Tests FT.AGGREGATE and its cursors on one server."""
import itertools
import json
import random
import time

import aggregations
import eirtest

TOO_MUCH = "needs more memory than is left"


class Aggregations(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.server = self.start_server()
        self.client = self.server.client()
        self.found = aggregations.documents("k:", 150)
        self.client.call("FT.CREATE", "i", "PREFIX", 1, "k:", *aggregations.SCHEMA)
        self.client.pipeline(aggregations.writes(self.found))

    def ask(self, text, client=None):
        return (client or self.client).ask(*text.split())

    def test_random_steps_give_the_result_of_the_model(self):
        aggregations.check(self, self.client, self.found, range(300))

    @eirtest.long
    def test_many_more_do_so_after_deletions_and_odd_tags(self):
        for key in list(self.found)[::3]:
            del self.found[key]
            self.client.call("DEL", key)
        aggregations.check(self, self.client, self.found, range(300, 2000))
        for index, tag in enumerate(["E", "", " e", "e,f"]):
            self.found["k:odd%d" % index] = {"g": tag, "c": tag}
            self.client.pipeline(aggregations.writes(self.found))
            aggregations.check(self, self.client, self.found, range(500))

    def test_counts_by_a_tag_show_its_values_as_they_are_written(self):
        for options, value, wanted in (
                ("", "a", b"a"), ("", "A", b"A"), ("SORTABLE", "A", b"A"), ("", "", b""),
                ("", "a,b", b"a,b"), ("", "a,", b"a,"), ("", "a ", b"a "), ("NOINDEX", "a", b"a"),
                ("CASESENSITIVE SORTABLE", "A", b"A")):
            self.client.pipeline([("FLUSHALL",), ("FT.CREATE j SCHEMA g TAG " + options).split(),
                                  ("HSET", "none", "x", 1), ("HSET", "gone", "g", "gone"),
                                  *(("HSET", key, "g", value) for key in range(200)),
                                  ("FT.INFO", "j"), ("DEL", "gone")])
            self.assertEqual(self.ask("FT.AGGREGATE j * GROUPBY 1 @g REDUCE COUNT 0 AS n"),
                             [2, [b"g", wanted, b"n", b"200"], [b"g", None, b"n", b"1"]])
            self.assertEqual(self.ask("FT.AGGREGATE j * LOAD 1 g GROUPBY 1 @g")[1],
                             [b"g", value.encode()])

    def test_the_highest_counts_by_a_tag_are_the_first_of_all_counts(self):
        """A FILTER that passes every group keeps the query from leaving out low counts."""
        chance = random.Random(1)
        self.ask("FT.CREATE h PREFIX 1 h: SCHEMA g TAG n NUMERIC")
        self.ask("FT.CREATE j ON JSON PREFIX 1 j: SCHEMA $.g AS g TAG $.n AS n NUMERIC")
        values = [None, "", "a", "A", " a", *("v%d" % rank for rank in range(40))]
        for key in range(400):
            tags = [values[min(chance.randrange(45), chance.randrange(45))] for _ in range(2)]
            self.client.call("HSET", "h:%d" % key, "n", key,
                             *([] if tags[0] is None else ["g", tags[0]]))
            self.client.call("JSON.SET", "j:%d" % key, "$", json.dumps({"n": key, "g": tags}))
        orders = ["2 @c DESC MAX %d" % count for count in (1, 2, 7, 30, 45, 100)] + [
            "2 @c DESC", "2 @c ASC MAX 3", "2 @g DESC MAX 3", "4 @c DESC @g DESC MAX 9",
            "2 @c DESC LIMIT 5 5", "2 @c DESC LIMIT 0 0", "2 @c DESC MAX 9 SORTBY 2 @g ASC MAX 4",
            "2 @c DESC MAX 9 FILTER @c<20", "2 @c DESC MAX 9 GROUPBY 0 REDUCE SUM 1 @c AS s"]
        # The second round has values that the index does not count, in the rarest group too.
        for odd in [], ["v39"] * 30 + ["x" * 300] * 20 + ["a,b"] * 20:
            for key, tag in enumerate(odd):
                self.client.call("HSET", "h:%d" % key, "g", tag)
                self.client.call("JSON.SET", "j:%d" % key, "$.g", json.dumps([tag, "y" * 300]))
            for index, query, order in itertools.product(
                    "hj", ["*", "@n:[0,99]", "@n:[0,4]", "@n:[-2,-1]"], orders):
                request = "FT.AGGREGATE %s %s GROUPBY 1 @g REDUCE COUNT 0 AS c %%s SORTBY %s" % (
                    index, query, order)
                wanted = self.ask(request % "FILTER @c>0")
                self.assertIsInstance(wanted, list)
                self.assertEqual(self.ask(request % ""), wanted, request)

    def test_json_texts_with_separators_and_arrays_are_counted_as_their_keys_have_them(self):
        """The index has the values of `g`, and only the keys have those of `k`."""
        fill = " ".join("$.x AS x%d NUMERIC" % number for number in range(40))
        self.ask("FT.CREATE j ON JSON SCHEMA $.g AS g TAG SEPARATOR , $.n AS n NUMERIC %s "
                 "$.g AS k TAG SEPARATOR ," % fill)
        texts = ["a", "a,b", "b, a", "b,b", "c,", ",", "", " ", ",".join("d" * 40), ["a,b"]]
        arrays = [["a", "b"], ["a,b", "c"], ["", "a"], []]
        steps = ["GROUPBY 1 @%s REDUCE COUNT 0 AS c SORTBY 2 @c DESC MAX 3",
                 "GROUPBY 1 @%s REDUCE COUNT 0 AS c",
                 "APPLY split(@%s) AS s GROUPBY 1 @s REDUCE COUNT 0 AS c",
                 "APPLY @%s AS s SORTBY 2 @n ASC MAX 100"]
        for values in texts[:4], texts, arrays[:2], texts + arrays, texts[:4]:
            for key in range(100):
                document = {"n": key, "g": values[key % len(values)]}
                self.client.call("JSON.SET", key, "$", json.dumps(document))
            for query, step in itertools.product(["*", "@n:[0,60]"], steps):
                indexed, read = (self.ask("FT.AGGREGATE j %s %s" % (query, step % name))
                                 for name in "gk")
                if "split" not in step or arrays[0] not in values:  # it takes no list
                    self.assertGreater(read[0], 0, (values, step))
                self.assertEqual(repr(indexed), repr(read).replace("b'k'", "b'g'"), (values, step))
            indexed, read = (self.ask("FT.SEARCH j * NOCONTENT SORTBY %s LIMIT 0 100" % name)
                             for name in "gk")
            self.assertEqual((indexed, len(read)), (read, 101))

    def test_a_limit_just_before_sortby_counts_as_if_it_followed(self):
        self.assertEqual(self.ask("FT.AGGREGATE i * LIMIT 3 20 SORTBY 2 @t DESC"),
                         self.ask("FT.AGGREGATE i * SORTBY 2 @t DESC LIMIT 3 20"))

    def test_a_sample_has_its_size_and_varies(self):
        request = "FT.AGGREGATE i * GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @__key 30"
        samples = [{key.decode() for key in self.ask(request)[1][1]} for _ in range(2)]
        self.assertEqual([len(sample & self.found.keys()) for sample in samples], [30, 30])
        self.assertNotEqual(*samples)

    def test_load_of_all_fields_has_each_name_once(self):
        self.client.call("HSET", "k:one", "g", "only", "n", "1.50", "other", 7)
        self.assertEqual(self.ask("FT.AGGREGATE i @g:{only} LOAD * APPLY @other+@n AS g"),
                         [1, [b"other", b"7", b"n", b"1.50", b"g", b"8.5"]])

    def test_json_is_loaded_as_it_is_returned_and_its_arrays_are_grouped(self):
        self.ask("FT.CREATE j ON JSON SCHEMA $.tags AS tags TAG $.n AS n NUMERIC")
        for key, tags in enumerate([["a", "b"], ["b"], []]):
            self.client.call("JSON.SET", key, "$", json.dumps({"tags": tags, "n": key, "no": None}))
        self.assertEqual(self.ask("FT.AGGREGATE j * GROUPBY 1 @tags REDUCE COUNT 0 AS n"), [
            3, [b"tags", b"a", b"n", b"1"], [b"tags", b"b", b"n", b"2"],
            [b"tags", None, b"n", b"1"]])
        self.assertEqual(self.ask("FT.AGGREGATE j @n==0 LOAD 5 tags $.no $.tags[*] $[ other"),
                         [1, [b"tags", b'["a","b"]', b"$.no", None, b"$.tags[*]", b"a"]])
        self.assertEqual(self.ask("FT.AGGREGATE j @n==1 LOAD * DIALECT 3"),
                         [1, [b"$", b'[{"tags":["b"],"n":1,"no":null}]']])

    def compute(self, *expressions):
        replies = self.client.pipeline([("FT.AGGREGATE", "i", "*", "INKEYS", 1, "k:0", "LOAD", 1,
                                         "none", "APPLY", text, "AS", "r") for text in expressions])
        return [str(reply) if isinstance(reply, Exception) else (reply[1] or [0, None])[1]
                for reply in replies]

    def test_expressions_have_their_values(self):
        wanted = {
            "2 * 3 ^ 2": b"18", "2 ^ 3 ^ 2": b"512", "7 - 2 - 1": b"4", "-7 % 4": b"-3",
            "1 / 0": b"inf", "0 / 0": b"nan", "1e-2 + .5": b"0.51", "2 ^ 60": b"%d" % 2 ** 60,
            "1 || 0 && 0": b"1", "!1 == 2": b"1", "0 && 'a' + 1": b"0", "'10' > 9": b"1",
            "'10' > '9'": b"0", "@none + 1": None, "@none < 1": b"0", "@none != 1": b"1",
            "@none == NULL": b"1", "case(exists(@none), 1, 'no')": b"no",
            "upper('éa')": "ÉA".encode(), "contains('aaa', 'aa')": b"2",
            "substr('abcde', -2, 9)": b"de", "substr('two.two0', 2, -2)": b"o.tw",
            "substr('abc', 0, -1)": b"ab", "substr('abc', 2, -5)": b"",
            r"concat('it\'s ', 2)": b"it's 2", "format('%s %s', @none, 1.5)": b"(null) 1.5",
            "split('a;[b];;', ';', '[]')": [b"a", b"b"], "strlen(split('ab,c'))": b"2",
            "geodistance('0,0', 0, 0)": b"0", "parsetime('2023-13-01', '%F')": None,
            "timefmt(1e18)": None, "format('%s')": "Not enough arguments for format",
            "'a' * 2": "Could not convert value to a number: `a`",
            "(1": "Syntax error at offset 2 near ''",
            "(" * 300: "Expression is nested more than 250 deep"}
        self.assertEqual(dict(zip(wanted, self.compute(*wanted))), wanted)

    def test_times_are_printed_and_read_as_by_the_c_library(self):
        chance, form = random.Random(1), "%a %A %b %B %d %e %F %H %I %j %m %M %p %S %T %y %Y"
        for seconds in 0, -1, 951782400, *(chance.randrange(-2 ** 34, 2 ** 36) for _ in range(100)):
            parts = time.gmtime(seconds)
            self.assertEqual(
                self.compute("timefmt(%d, '%s')" % (seconds, form), "dayofyear(%d)" % seconds,
                             "parsetime('%s', '%%d %%b %%Y %%T')"
                             % time.strftime("%d %b %Y %T", parts)),
                [time.strftime(form, parts).encode(), b"%d" % (parts.tm_yday - 1), b"%d" % seconds])

    def test_a_quantile_of_many_numbers_is_exact(self):
        numbers = [round(random.Random(i).uniform(-9, 9), 6) for i in range(5000)]
        self.client.pipeline([("HSET", "k:q%d" % i, "g", "q", "n", number)
                              for i, number in enumerate(numbers)])
        reply = self.ask("FT.AGGREGATE i @g:{q} GROUPBY 0 REDUCE QUANTILE 2 @n 0.75")
        self.assertEqual(float(reply[1][1]), sorted(numbers)[3749])

    def test_errors_name_what_is_wrong_and_where(self):
        for steps, error in (
                ("LOAD 1 @n DIALECT 9", "`9` is no integer from 1 to 4 (argument 7)"),
                ("NOCONTENT", "Unknown argument `NOCONTENT` (argument 3)"),
                ("GROUPBY 1 @g LOAD 1 @n", "LOAD cannot follow GROUPBY"),
                ("APPLY @__score", "Property `__score` not loaded"),
                ("GROUPBY 0 REDUCE QUANTILE 2 @n 2", "from 0 to 1"),
                ("GROUPBY 0 REDUCE FIRST_VALUE 2 @n BY", "BY name"),
                ("APPLY 1 " * 257, "more than 256 steps"),
                ("LOAD 2049 " + "x " * 2049, "more than 2048 values"),
                ("APPLY " + "1+" * 9000 + "1", "16384 operands"),
                ("APPLY '%s' " % ("x" * 600000) * 2, "steps exceed 1048576 bytes"),
                ("".join("APPLY split('%s') AS %s " % ("1," * 99, name) for name in "abcde")
                 + "GROUPBY 5 @a @b @c @d @e", "One row takes too much work")):
            self.assertIn(error, str(self.ask("FT.AGGREGATE i * " + steps)))

    def read_all(self, reply, count=()):
        rows = reply[0][1:]
        while reply[1] != 0:
            reply = self.client.call("FT.CURSOR", "READ", "i", reply[1], *count)
            rows += reply[0][1:]
        return rows

    def test_a_cursor_has_the_result_of_its_beginning(self):
        wanted = self.ask("FT.AGGREGATE i * LOAD 2 @__key @t")[1:]
        first = self.ask("FT.AGGREGATE i * LOAD 2 @__key @t WITHCURSOR COUNT 7")
        self.client.call("DEL", *self.found)
        self.assertEqual((len(first[0]), self.read_all(first, ("COUNT", 11))), (8, wanted))
        self.assertEqual(str(self.client.ask("FT.CURSOR", "READ", "i", first[1])),
                         "Cursor not found")

    def test_a_cursor_belongs_to_its_user_database_and_index(self):
        self.ask("ACL SETUSER u on nopass +@all %R~k:*")
        self.ask("FT.ALIASADD alias i")
        owner, other = (self.server.client(user="u", password="x") for _ in range(2))
        cursor = self.ask("FT.AGGREGATE i * WITHCURSOR COUNT 1", owner)[1]
        read = "FT.CURSOR READ i %d" % cursor
        for client, request in ((self.client, read), (owner, "FT.CURSOR READ j %d" % cursor)):
            self.assertEqual(str(self.ask(request, client)), "Cursor not found")
        self.assertEqual(str(self.ask("FT.CURSOR DEL i %d" % cursor)), "Cursor does not exist")
        self.assertEqual(self.ask("FT.CURSOR READ alias %d" % cursor, other)[1], cursor)
        script = "return redis.call('FT.CURSOR', 'READ', 'i', ARGV[1])"
        self.assertEqual(other.call("EVAL", script, 0, cursor)[1], cursor)
        self.assertIn("Cursor not found", str(self.client.ask("EVAL", script, 0, cursor)))
        other.call("SELECT", 1)
        self.assertEqual(str(self.ask(read, other)), "Cursor not found")
        self.ask("ACL SETUSER u resetkeys")
        self.assertEqual(self.ask(read, owner).code, "NOPERM")
        self.assertEqual(self.ask("FT.AGGREGATE i *", owner).code, "NOPERM")
        self.ask("ACL SETUSER u allkeys")
        self.ask("FT.DROPINDEX i")
        self.ask("FT.CREATE i SCHEMA t TEXT")
        self.assertEqual(str(self.ask(read, owner)), "Cursor not found")

    def test_a_cursor_ends_when_its_node_changes_its_role(self):
        cursor = self.ask("FT.AGGREGATE i * WITHCURSOR COUNT 1")[1]
        self.client.call("REPLICAOF", "127.0.0.1", eirtest.free_port())
        self.assertEqual(str(self.client.ask("FT.CURSOR", "READ", "i", cursor)), "Cursor not found")

    def test_the_number_of_cursors_has_a_limit(self):
        request = "FT.AGGREGATE i * LIMIT 0 2 WITHCURSOR COUNT %d"
        replies = self.client.pipeline([(request % 1).split()] * 1001)
        self.assertIn("too many cursors", str(replies[1000]))
        self.assertEqual(self.ask(request % 2)[1], 0)
        self.client.call("FT.CURSOR", "DEL", "i", replies[0][1])
        self.assertNotEqual(self.ask(request % 1)[1], 0)

    def test_a_text_that_needs_pages_of_its_own_is_computed_and_freed(self):
        self.client.call("HSET", "k:long", "t", "word " * 700000)
        for _ in range(10):
            self.assertEqual(
                self.ask("FT.AGGREGATE i * INKEYS 1 k:long APPLY upper(@t) AS u GROUPBY 1 @u"),
                [1, [b"u", b"WORD " * 700000]])

    def test_a_reply_near_the_limit_on_output_is_sent_or_refused(self):
        self.client.call("CONFIG", "SET", "client-output-buffer-limit", "normal 2mb 0 0")
        self.client.call("FT.CREATE", "j", "PREFIX", 1, "j:", "SCHEMA", "n", "NUMERIC")
        for size in 1000, 17000, 50000:
            most = 2 ** 21 // size
            self.client.pipeline([("HSET", "j:%04d" % i, "b", "x" * size) for i in range(most)])
            for request in "FT.SEARCH j * LIMIT 0 %d", "FT.AGGREGATE j * LOAD 1 b LIMIT 0 %d":
                replies = [self.ask(request % (most * share // 100)) for share in range(30, 101, 2)]
                self.assertIsInstance(replies[0], list)
                self.assertIn("too large", str(replies[-1]))

    def test_a_time_may_have_the_form_of_a_float(self):
        self.assertNotEqual(self.ask(
            "FT.AGGREGATE i * TIMEOUT 5000.5 WITHCURSOR COUNT 1 MAXIDLE 60000.0")[1], 0)
        for time_ms in "-1", "nan", "soon":
            self.assertIn("TIMEOUT", str(self.ask("FT.AGGREGATE i * TIMEOUT " + time_ms)))

    def test_aggregations_and_cursors_share_a_limit_and_evict_no_key(self):
        used = int(self.client.info("memory")["used_memory"])
        limit = used + 2000000
        self.client.call("CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", "allkeys-random")
        large = "FT.AGGREGATE i * APPLY '%s' AS a WITHCURSOR COUNT 1" % ("x" * (limit // 250))
        cursor = self.ask(large)[1]
        self.assertIn(TOO_MUCH, str(self.ask(large)))
        self.assertEqual(self.ask("FT.AGGREGATE i * LIMIT 0 0"), [150])
        self.assertEqual((self.ask("SET a b"), self.ask("DBSIZE")), ("OK", 151))
        self.client.call("FT.CURSOR", "DEL", "i", cursor)
        self.assertIsInstance(self.ask(large), list)

    def test_an_aggregation_can_be_profiled(self):
        reply = self.server.client(protocol=3).call(
            *"FT.PROFILE i AGGREGATE QUERY * GROUPBY 1 @g".split())
        self.assertEqual((reply["Results"]["total_results"],
                          reply["Profile"]["Iterators profile"]["Counter"]), (5, 150))
        call = "redis.call('FT.PROFILE', 'i', 'AGGREGATE', 'QUERY', '*', 'LIMIT', 0, 0)"
        self.assertEqual(self.client.call("EVAL", "return %s[1]" % call, 0), [150])
        script = "redis.setresp(3); return %s.map.Results ~= nil" % call
        self.assertEqual(self.client.call("EVAL", script, 0), 1)


if __name__ == "__main__":
    eirtest.main()
