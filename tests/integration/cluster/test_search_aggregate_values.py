"""Tests that FT.AGGREGATE changes and omits no value, on one server and across shards."""
import json

import eirtest
import proxies

LARGE = [2 ** 53 + 1, 2 ** 53, 2 ** 63 - 1, 2 ** 63 - 2, -2 ** 63, 1 - 2 ** 63, 2 ** 64 - 1]


def decoded(value):
    if isinstance(value, list):
        return [decoded(one) for one in value]
    return value.decode() if isinstance(value, bytes) else value


class OneServer(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.client = self.connect()

    def connect(self):
        return self.start_server().client()

    def fill(self, name, schema, documents):
        """The index `json` gets JSON documents, and any other hashes."""
        self.index, is_json = name, name == "json"
        self.client.call("FT.CREATE", name, "ON", "JSON" if is_json else "HASH",
                         "PREFIX", 1, name + ":", *schema.split())
        for number, fields in enumerate(documents):
            key = "%s:%03d" % (name, number)
            if is_json:
                self.client.call("JSON.SET", key, "$", json.dumps(fields))
            else:
                self.client.call("HSET", key, *(word for pair in fields.items() for word in pair))

    def each_kind(self, fields, documents, options=""):
        for name in "hash", "json":
            path = "$.{0} AS {0} {1}" if name == "json" else "{0} {1}"
            self.fill(name, options + " SCHEMA " + " ".join(
                path.format(*field) for field in fields.items()), documents)
            yield name

    def ask(self, steps):
        return decoded(self.client.call("FT.AGGREGATE", self.index, "*", *steps.split()))

    def values(self, steps):
        return [row[1::2] for row in self.ask(steps)[1:]]

    def column(self, steps):
        return [row[-1] for row in self.values(steps)]

    def reduce(self, reducer, before=""):
        return self.values("%s GROUPBY 0 REDUCE %s" % (before, reducer))[0][0]

    def test_ten_rows_are_only_the_default_page_of_a_reply(self):
        self.fill("hash", "SCHEMA n NUMERIC", [{"n": n} for n in range(40)])
        for steps, wanted in (
                ("", range(10)), ("MAX 0", range(10)), ("APPLY @n AS a", range(10)),
                ("APPLY @n AS a LIMIT 0 20", range(20)), ("FILTER @n>14", range(15, 40)),
                ("FILTER @n>3 LIMIT 1 20", range(5, 25)), ("SORTBY 2 @n DESC", range(39, 29, -1)),
                ("GROUPBY 0 REDUCE COUNT 0", [40]), ("MAX 12 GROUPBY 0 REDUCE COUNT 0", [12]),
                ("MAX 10 LIMIT 10 10", range(10, 20)), ("MAX 5 LIMIT 0 20", range(20)),
                ("MAX 10 FILTER @n>3 LIMIT 2 20", range(6, 10))):
            self.assertEqual(self.column("SORTBY 1 @n " + steps), [str(n) for n in wanted], steps)
        self.assertEqual(self.column("LIMIT 10 2 SORTBY 1 @n MAX 10"), ["10", "11"])
        for count in "LIMIT 0 15", "MAX 15":
            self.assertEqual(self.column("SORTBY 2 @n DESC %s SORTBY 1 @n" % count),
                             [str(n) for n in range(25, 40)])
        for steps, count in ("", 40), ("MAX 30", 30):
            first, cursor = self.ask("WITHCURSOR COUNT 25 SORTBY 1 @n " + steps)
            second, cursor = decoded(self.client.call("FT.CURSOR", "READ", "hash", cursor))
            self.assertEqual((first[1:] + second[1:], cursor),
                             ([["n", str(n)] for n in range(count)], 0))

    def test_a_word_is_neither_greater_nor_less_than_a_number(self):
        self.fill("hash", "SCHEMA g TAG", [{"x": x} for x in (9, 100, "on request", "!")])
        for operator, wanted in (">", ["100"]), ("<", ["9"]), ("==", []):
            self.assertEqual(sorted(self.column("LOAD 1 @x FILTER @x%s50" % operator)), wanted)

    def test_steps_see_values_where_dialect_3_shows_arrays(self):
        self.fill("json", "SCHEMA $.g AS g TAG", [{"g": "a", "n": 100}, {"g": "b", "n": 9}])
        for steps, wanted in (("LOAD 1 @g FILTER @g!='a'", ['["b"]']),
                              ("LOAD 3 $.n AS n FILTER @n>50", ["[100]"]),
                              ("LOAD 3 $.n AS n SORTBY 1 @n", ["[9]", "[100]"])):
            self.assertEqual(self.column(steps + " DIALECT 3"), wanted, steps)

    def test_reducers_and_groups_take_all_numbers_of_an_array(self):
        self.fill("json", "SCHEMA $.lines[*].n AS each NUMERIC $.all AS all NUMERIC", [
            {"lines": [{"n": n} for n in numbers], "all": numbers}
            for numbers in ([4, 10, 4], [5, 1], [6], [])])
        for load, name in (("", "each"), ("", "all"), ("LOAD 1 @each", "each"),
                           ("LOAD 1 @all DIALECT 3", "all"), ("LOAD 3 $.all AS p", "p"),
                           ("LOAD 3 $.lines[*].n AS p DIALECT 3", "p"), ("APPLY @all AS p", "p"),
                           ("SORTBY 1 @all", "all")):
            for reducer, wanted in (
                    ("SUM 1 @", "30"), ("AVG 1 @", "5"), ("MIN 1 @", "1"), ("MAX 1 @", "10"),
                    ("STDDEV 1 @", "2.96647939484"), ("QUANTILE 2 @ 0.8", "6"),
                    ("COUNT_DISTINCT 1 @", "5"), ("TOLIST 1 @", ["1", "10", "4", "5", "6"]),
                    ("RANDOM_SAMPLE 2 @ 9", ["1", "10", "4", "4", "5", "6"])):
                got = self.reduce(reducer.replace("@", "@" + name), load)
                self.assertEqual(sorted(got) if isinstance(got, list) else got, wanted,
                                 (load, reducer))
            self.assertEqual(self.column("%s GROUPBY 1 @%s" % (load, name)),
                             ["1", "4", "5", "6", "10", None])

    def test_load_gives_what_return_gives(self):
        self.fill("hash", "SCHEMA n NUMERIC SORTABLE g TAG SORTABLE", [
            {"n": n, "g": "Ab, c"} for n in ("1.50", "007", "1e3", "0.1234567890123456", "n/a")])
        self.fill("json", "SCHEMA $.n AS n NUMERIC $.g[*] AS g TAG SORTABLE", [
            {"n": n, "g": ["Ab", "c"]} for n in (1.0, [4, 10], 0.1234567890123456, LARGE[0], None)])
        for self.index, names in ("hash", "2 n g"), ("json", "4 n g $.n $.g"):
            for dialect in " DIALECT 2", " DIALECT 3":
                found = decoded(self.client.call("FT.SEARCH", self.index, "*", "RETURN",
                                                 *(names + dialect).split()))
                wanted = [fields for _, fields in sorted(zip(found[1::2], found[2::2]))]
                self.assertEqual(len(wanted), 5)
                for steps in "", " FILTER !exists(@n)||@n>0":
                    self.assertEqual(self.ask("LOAD " + names + steps + dialect)[1:], wanted)

    def test_a_loaded_point_that_does_not_fit_is_missing_to_the_steps(self):
        for _ in self.each_kind({"at": "GEO"}, [{"at": "nowhere"}, {"at": "1,1"}]):
            self.assertEqual(self.ask("LOAD 1 *"), self.ask("LOAD *"))
            for load in "", "LOAD 1 @at", "LOAD *":
                rows = self.ask(load + " APPLY geodistance(@at,1,1) AS d")[1:]
                self.assertEqual([dict(zip(row[::2], row[1::2])).get("d") for row in rows],
                                 [None, "0"], load)

    def test_a_loaded_array_is_grouped_by_its_elements(self):
        self.fill("json", "SCHEMA $.g[*] AS g TAG", [{"g": ["a", "b"]}, {"g": ["b"]}])
        for load in "LOAD 1 @g", "LOAD 3 $.g AS g", "LOAD 1 @g DIALECT 3":
            self.assertEqual(self.values(load + " GROUPBY 1 @g REDUCE COUNT 0"),
                             [["a", "1"], ["b", "2"]])

    def test_groups_keep_each_spelling_and_sort_without_regard_to_case(self):
        names = ["NorthStar", "acme", "Zeta", "NorthStar", "northstar"]
        for _ in self.each_kind({"g": "TAG SORTABLE", "t": "TEXT SORTABLE"},
                                [{"g": name, "t": name} for name in names]):
            for field in "@g", "@t":
                self.assertEqual(self.values("GROUPBY 1 %s REDUCE COUNT 0" % field), [
                    ["acme", "1"], ["NorthStar", "2"], ["northstar", "1"], ["Zeta", "1"]])
                self.assertEqual(self.column("GROUPBY 1 {0} SORTBY 2 {0} DESC".format(field)),
                                 ["Zeta", "NorthStar", "northstar", "acme"])
                for load in "", "LOAD 1 " + field:
                    self.assertEqual(self.column("%s SORTBY 1 %s" % (load, field)),
                                     sorted(names, key=str.lower))
                self.assertEqual(self.reduce("FIRST_VALUE 4 {0} BY {0} DESC".format(field)), "Zeta")
                self.assertEqual(sorted(self.reduce("TOLIST 1 " + field)), sorted(set(names)))

    def test_stored_fractions_keep_their_digits(self):
        times = ["1700000000.123456", "1700000000.123457"]
        for _ in self.each_kind({"n": "NUMERIC"}, [{"n": float(time)} for time in times]):
            self.assertEqual(self.column("GROUPBY 1 @n"), times)
            self.assertEqual(self.column("SORTBY 1 @n"), times)
            self.assertEqual(self.reduce("MAX 1 @n"), times[1])

    def test_large_integers_stay_apart(self):
        rising = [str(n) for n in sorted(LARGE)]
        for _ in self.each_kind({"n": "NUMERIC"}, [{"n": n} for n in LARGE]):
            self.assertEqual(self.column("GROUPBY 1 @n"), rising)
            self.assertEqual(self.column("SORTBY 2 @n DESC"), rising[::-1])
            self.assertEqual(self.reduce("COUNT_DISTINCT 1 @n"), str(len(LARGE)))
            self.assertEqual(sorted(self.reduce("TOLIST 1 @n"), key=int), rising)
            for place, n in enumerate(rising):
                self.assertEqual(self.column("FILTER @n==" + n), [n])
                self.assertEqual(self.column("FILTER @n=='%s' APPLY to_str(@n)" % n), [n])
                self.assertEqual(self.reduce("MAX 1 @n", "FILTER @n<=" + n), n)
                self.assertEqual(self.reduce("MIN 1 @n", "FILTER @n>=" + n), n)
                self.assertEqual(self.reduce("AVG 1 @n", "FILTER @n==" + n), n)
                self.assertEqual(self.reduce("FIRST_VALUE 3 @n BY @n", "FILTER @n>=" + n), n)
                self.assertEqual(self.reduce("QUANTILE 2 @n %f" % ((place + 0.5) / len(LARGE))), n)
            self.assertEqual(self.reduce("SUM 1 @n", "FILTER @n<2^63"), str(sum(LARGE[:-1])))
            self.assertEqual(self.reduce("SUM 1 @n", "FILTER @n>0&&@n<2^60"), str(2 ** 54 + 1))
            self.assertEqual(self.reduce("SUM 1 @n", "FILTER @n>0"), "3.69115025459e+19")

    def test_arithmetic_on_integers_is_exact_where_the_result_fits(self):
        n = 1234567890123456789
        self.fill("hash", "SCHEMA n NUMERIC", [{"n": n, "other": n}])
        for text, wanted in {
                "@n+1": n + 1, "@other-1": n - 1, "@n*7": n * 7, "@n/9": n // 9, "@n%1000": 789,
                "-@n": -n, "abs(-@n)": n, "floor(@n)": n, "ceil(@n)": n, "3^39": 3 ** 39,
                "@n-1234567890123456788": 1, "@n*@n": "1.52415787532e+36", "@n/0": "inf",
                "@n^@n": "inf", "@n%0": "nan"}.items():
            self.assertEqual(self.column("LOAD 1 other APPLY " + text), [str(wanted)], text)

    def test_the_filter_of_an_index_tells_large_integers_apart(self):
        for _ in self.each_kind({"n": "NUMERIC"}, [{"n": n} for n in LARGE],
                                "FILTER @n==%d" % LARGE[0]):
            self.assertEqual(self.column("LOAD 1 @n"), [str(LARGE[0])])


class ThreeShards(OneServer):
    def connect(self):
        cluster = proxies.start_cluster(3, 1, proxy_split_databases="0")
        self.addCleanup(cluster.cleanup)
        return proxies.connect(cluster.nodes[0])


if __name__ == "__main__":
    eirtest.main()
