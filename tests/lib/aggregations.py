"""Random aggregations, and a naive model that computes their results from a list of documents."""
from __future__ import annotations

import itertools
import math
import random
import statistics
import struct
from typing import Any

Row = dict[str, Any]
SCHEMA = ("SCHEMA g TAG c TAG SORTABLE l TAG t TEXT n NUMERIC m NUMERIC "
          "v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2").split()
QUERIES = {"*": lambda d: True, "@g:{a|b}": lambda d: d.get("g") in ("a", "b"),
           "-fox": lambda d: "fox" not in d.get("t", ""),
           "@n:[2 4]": lambda d: 2 <= d.get("n", 0) <= 4, "@g:{none}": lambda d: False}


def documents(prefix: str, count: int) -> dict[str, Row]:
    """Many values are equal and some are missing, so that ties and absent values show."""
    chance = random.Random(count)
    found = {}
    for i in range(count):
        fields = {"g": chance.choice("abcd"), "c": chance.choice(["Red", "red", "blue"]),
                  "l": ",".join(chance.sample("xyz", chance.randint(1, 3))),
                  "t": chance.choice(["fox", "fox den", "Dog", ""]), "n": chance.randint(1, 6),
                  "m": chance.randrange(-40, 40) / 4, "v": chance.randrange(9)}
        present = {name: fields[name] for name in fields if chance.random() < 0.85}
        found[prefix + str(i)] = {"x": "x%d" % i, **present}
    return found


def writes(found: dict[str, Row]) -> list[tuple[Any, ...]]:
    return [("HSET", key, *(word for name, value in fields.items() for word in (
        name, struct.pack("<f", value) if name == "v" else str(value))))
        for key, fields in found.items()]


def _printed(value: Any) -> Any:
    if isinstance(value, (list, set)):
        return sorted(map(_printed, value))
    return value if value is None or isinstance(value, str) else "%.9g" % (value + 0.0)


def comparable(reply: Any) -> tuple[int, list[Row]]:
    """Brings a flat reply into the form of the model's, with nine digits and sorted lists."""
    def read(value: Any) -> Any:
        if isinstance(value, list):
            return [read(one) for one in value]
        try:
            return value and float(value) if value != b"" else ""
        except ValueError:
            return value.decode()
    return reply[0], [{name.decode(): _printed(read(value))
                       for name, value in zip(row[::2], row[1::2])} for row in reply[1:]]


def _sort(rows: list[Row], name: str, is_descending: bool = False, folds: bool = True) -> list[Row]:
    """It is stable, and puts NaN and then missing values last. The field `c` is SORTABLE."""
    absent = [row for row in rows if row.get(name) is None]
    nan = [row for row in rows if row.get(name) != row.get(name)]
    others = [row for row in rows if row.get(name) is not None and row[name] == row[name]]
    others.sort(key=lambda row: row[name].lower() if folds and name == "c" else row[name],
                reverse=is_descending)
    return others + nan + absent


class Case:
    """`words` are the arguments after the index, and `result` is what they must give."""

    def __init__(self, found: dict[str, Row], chance: random.Random) -> None:
        self.chance, self.found = chance, found
        self.total: int | None = None
        self.serial = 0
        # The MAX of the last SORTBY while a LIMIT may still outrank it; 0 stands for the default.
        self.max: int | None = None
        self.has_count = False  # any step has had a MAX or LIMIT, which lifts that default
        # The names that steps may use, and those of fields that no step has used yet.
        self.numbers, self.texts, self.lists = ["n", "m"], ["g", "c", "l", "t"], []
        self.unloaded = {*self.numbers, *self.texts}
        self.begin()
        last = None
        for _ in range(chance.randrange(5)):
            last = chance.choice([step for step in (self.apply, self.filter, self.group, self.group,
                                                    self.sort, self.limit)
                                  if (last, step) != (self.limit, self.sort)])
            last()
        if self.max == 0 and not self.has_count:
            self.max = 10
        self.apply_max()
        self.result = (len(self.rows) if self.total is None else self.total,
                       [{name: _printed(value) for name, value in row.items() if name != "#"}
                        for row in self.rows])

    def begin(self) -> None:
        query = self.chance.choice([*QUERIES, "*", "*"])
        self.words: list[Any] = [query]
        self.rows: list[Row] = [{"#": key} for key in sorted(self.found)
                                if QUERIES[query](self.found[key])]
        self.has_page = False  # a LIMIT would only narrow the last SORTBY or LIMIT
        if self.chance.random() < 0.2:
            k = self.chance.choice([1, 12, 500])
            self.words = ["(%s)=>[KNN %d @v $p AS d]" % (query, k), "PARAMS", 2, "p",
                          struct.pack("<f", 3)]
            near = [{**row, "d": (self.found[row["#"]]["v"] - 3) ** 2} for row in self.rows
                    if "v" in self.found[row["#"]]]
            self.rows = _sort(near, "d")[:k]
            self.numbers.append("d")
        if self.chance.random() < 0.5:
            self.words += ["LOAD", 5, "@__key", "AS", "key", "x", "@c"]
            self.texts += ["key", "x"]
            self.unloaded.remove("c")
            for row in self.rows:
                fields = self.found[row["#"]]
                row.update({name: fields[name] for name in "xc" if name in fields}, key=row["#"])

    def use(self, names: list[str]) -> str:
        name = self.chance.choice(names)
        for row in self.rows if name in self.unloaded else []:
            if name in self.found[row["#"]]:
                row[name] = self.found[row["#"]][name]
        self.unloaded.discard(name)
        return name

    def apply_max(self) -> None:
        self.rows, self.max = self.rows[:self.max or None], None

    def new_name(self) -> str:
        self.serial += 1
        return "a%d" % self.serial

    def apply(self) -> None:
        name = self.new_name()
        if "l" in self.texts and self.chance.random() < 0.5:
            source, text, compute = self.use(["l"]), "split(@%s)", lambda value: value.split(",")
            self.lists.append(name)
        else:
            source, text, compute = self.use(self.numbers), "@%s * 2 - 1", lambda n: n * 2 - 1
            name = self.chance.choice([name, source])
            self.numbers.append(name)
        self.words += ["APPLY", text % source, "AS", name]
        for row in self.rows:
            value = row.pop(source, None) if name == source else row.get(source)
            if value is not None:
                row[name] = compute(value)

    def filter(self) -> None:
        self.apply_max()
        name = self.use(self.numbers)
        self.words += ["FILTER", "!exists(@%s) || @%s > 2" % (name, name)]
        self.rows = [row for row in self.rows if row.get(name) is None or row[name] > 2]
        self.has_page = False

    def reducer(self) -> tuple[list[Any], Any, list[str]]:
        """Returns its words, its function of a group's rows, and the list of its kind of name."""
        kind = self.chance.choice(["COUNT", "SUM", "AVG", "MIN", "MAX", "STDDEV", "QUANTILE",
                                   "COUNT_DISTINCT", "TOLIST", "FIRST_VALUE", "RANDOM_SAMPLE"])
        # Only a sample that has room for all values is foreseeable.
        if kind == "COUNT" or kind == "RANDOM_SAMPLE" and len(self.rows) > 300:
            return ["COUNT", 0], len, self.next_numbers
        is_set = kind in ("COUNT_DISTINCT", "TOLIST")
        name = self.use(self.numbers + (self.texts + self.lists if is_set else []))

        def values(rows: list[Row]) -> list[Any]:
            found = [row[name] for row in rows if row.get(name) is not None]
            return [one for value in found for one in (value if name in lists else [value])]

        def numbers(rows: list[Row]) -> list[float]:
            return sorted(one for one in values(rows) if not math.isnan(one))
        lists, words = self.lists, [kind, 1, "@" + name]
        if is_set:
            def distinct(rows: list[Row]) -> set[Any]:
                return {one if one == one else math.nan for one in values(rows)}
            if kind == "TOLIST":
                return words, distinct, []
            return words, lambda rows: len(distinct(rows)), self.next_numbers
        if kind == "RANDOM_SAMPLE":
            return [kind, 2, "@" + name, 1000], values, []
        if kind == "STDDEV":
            return words, lambda rows: (statistics.stdev(numbers(rows))
                                        if len(numbers(rows)) > 1 else 0), []
        if kind == "FIRST_VALUE":
            by = self.use(self.numbers + self.texts)
            return ([kind, 4, "@" + name, "BY", "@" + by, "DESC"],
                    lambda rows: next(iter(values(_sort(rows, by, True))), None), self.next_numbers)
        if kind == "SUM":
            return words, lambda rows: math.fsum(numbers(rows)), self.next_numbers
        share = self.chance.choice([0, 0.25, 0.5, 0.9, 1])
        compute = {"AVG": statistics.fmean, "MIN": min, "MAX": max,
                   "QUANTILE": lambda all: all[max(math.ceil(share * len(all)) - 1, 0)]}[kind]
        return ([kind, 2, "@" + name, share] if kind == "QUANTILE" else words,
                lambda rows: compute(numbers(rows)) if numbers(rows) else math.nan,
                [] if kind == "AVG" else self.next_numbers)

    def group(self) -> None:
        self.apply_max()
        keys = list(dict.fromkeys(self.use(self.numbers + self.texts + self.lists)
                                  for _ in range(self.chance.choice([0, 1, 1, 1, 2, 3]))))
        self.words += ["GROUPBY", len(keys), *("@" + key for key in keys)]
        self.next_numbers = [key for key in keys if key in self.numbers]
        reducers = {}
        for index in range(self.chance.choice([1, 1, 2, 4])):
            words, compute, names = self.reducer() if index else (["COUNT", 0], len,
                                                                  self.next_numbers)
            name = self.new_name()
            self.words += ["REDUCE", *words, "AS", name]
            reducers[name] = compute
            names.append(name)
        groups: dict[tuple[Any, ...], list[Row]] = {}
        for row in self.rows:
            elements = [row[key] if key in self.lists and key in row else [row.get(key)]
                        for key in keys]
            for values in itertools.product(*elements):
                groups.setdefault(tuple(one if one == one else math.nan for one in values),
                                  []).append(row)
        self.rows = [{**dict(zip(keys, values)),
                      **{name: reducers[name](rows) for name in reducers}}
                     for values, rows in groups.items()]
        for folds, key in itertools.product((False, True), reversed(keys)):
            self.rows = _sort(self.rows, key, folds=folds)
        self.texts = [key for key in keys if key not in self.numbers]
        self.numbers, self.lists, self.unloaded = self.next_numbers, [], set()
        self.total, self.has_page = None, False

    def sort(self) -> None:
        self.apply_max()
        keys = [(self.use(self.numbers + self.texts), self.chance.choice(["ASC", "DESC"]))
                for _ in range(self.chance.randint(1, 2))]
        self.words += ["SORTBY", 2 * len(keys), *(word for name, way in keys
                                                  for word in ("@" + name, way))]
        for name, way in reversed(keys):
            self.rows = _sort(self.rows, name, way == "DESC")
        self.total, self.has_page = len(self.rows), True
        self.max = self.chance.choice([0, 0, 1, 7, 1000])
        if self.max:
            self.words += ["MAX", self.max]
            self.has_count = True
        if self.chance.random() < 0.3:
            self.limit()

    def limit(self) -> None:
        self.max, self.has_count = None, True
        offset, count = self.chance.choice([(0, 0), (0, 5), (3, 30), (0, 1000), (2, 1000)])
        self.words += ["LIMIT", offset, count]
        if not self.has_page:
            self.total, self.has_page = len(self.rows), True
        self.rows = self.rows[offset:offset + count]


def check(test: Any, client: Any, found: dict[str, Row], seeds: range) -> None:
    cases = [Case(found, random.Random(seed)) for seed in seeds]
    replies = client.pipeline([("FT.AGGREGATE", "i", *case.words) for case in cases])
    for case, reply in zip(cases, replies):
        test.assertIsInstance(reply, list, case.words)
        test.assertEqual(comparable(reply), case.result, case.words)
