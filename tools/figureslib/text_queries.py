"""The kinds of query that the benchmark of text search times, and how their words are chosen.

Words are chosen by the share of the documents that contain them, so a kind means the same for every
corpus and size. A query is plain data, from which each engine's form is made."""
import itertools
import random
from collections import Counter
from collections.abc import Callable
from typing import NamedTuple

from .corpora import PRICES, TAGS, Document, draw_tags

COUNT = 300  # queries of a kind
SAMPLE = 50_000  # documents in which phrases are counted
# A drawn tag is in 4.7 % of the documents on average. With such a range, 0.88 % remain.
RANGE = PRICES * 185 // 1000


class Query(NamedTuple):
    """The fields are also the columns that Yardstick.java reads."""
    words: str = ""
    match: str = "all"  # or "any", "phrase", "prefix"
    tag: str = ""
    prices: str = ""  # the lowest and the highest
    result: str = "score"  # the order of the best ten, "score" or "price", or the field to count by

    @property
    def is_count(self) -> bool:
        return self.result in ("tag", "tags")

    def command(self, variant: str) -> list[object]:
        words = {"all": self.words, "any": self.words.replace(" ", "|"),
                 "phrase": '"%s"' % self.words, "prefix": self.words + "*"}[self.match]
        query = " ".join(filter(None, [words, self.tag and "@tag:{%s}" % self.tag,
                                       self.prices and "@price:[%s]" % self.prices])) or "*"
        # Eir 0.6 looks for the stem of a query's word even in a field with NOSTEM.
        head = ["i", query] if variant == "stems" else ["i", query, "VERBATIM"]
        if not self.is_count:
            order = ["SORTBY", "price"] if self.result == "price" else []
            return ["FT.SEARCH", *head, "NOCONTENT", *order]
        split = ["APPLY", "split(@tags)", "AS", "tags"] if self.result == "tags" else []
        return ["FT.AGGREGATE", *head, *split, "GROUPBY", 1, "@" + self.result,
                "REDUCE", "COUNT", 0, "AS", "n", "SORTBY", 2, "@n", "DESC", "MAX", 10]


class Chooser:
    """Chooses the parts of queries for some documents."""

    def __init__(self, documents: list[Document]) -> None:
        self.chance = random.Random()
        self.total = len(documents)
        self.sample = documents[::max(1, self.total // SAMPLE)]
        counts = Counter(itertools.chain.from_iterable(set(one.text.split()) for one in documents))
        self.counts = {word: count for word, count in counts.items() if word.isalpha()}

    def _around(self, counts: dict[str, int], mean: float, size: int = COUNT) -> list[str]:
        """Returns `size` neighbours in the order of counts, whose mean count is nearest to this."""
        names = sorted(counts)
        self.chance.shuffle(names)
        names.sort(key=counts.__getitem__)
        sums = [0, *itertools.accumulate(counts[name] for name in names)]
        size = min(size, len(names))
        start = min(range(len(names) - size + 1),
                    key=lambda at: abs(sums[at + size] - sums[at] - mean * size))
        return self.chance.sample(names[start:start + size], size)

    def words(self, share: float, each: int = 1, size: int = COUNT) -> list[str]:
        words = self._around(self.counts, share * self.total, size)
        return [" ".join((words[at:] + words)[:each]) for at in range(len(words))]

    def phrases(self, share: float) -> list[str]:
        counts = Counter(pair for one in self.sample
                         for pair in set(itertools.pairwise(one.text.split())))
        return self._around({" ".join(pair): count for pair, count in counts.items()
                             if "".join(pair).isalpha()}, share * len(self.sample))

    def prefixes(self, share: float) -> list[str]:
        counts: Counter[str] = Counter()
        for word, count in self.counts.items():
            if len(word) >= 4:
                counts[word[:4]] += count
        return self._around(counts, share * self.total)

    def filtered(self, query: Query) -> Query:
        low = self.chance.randrange(PRICES - RANGE)
        return query._replace(tag=draw_tags(self.chance, 1)[0],
                              prices="%d %d" % (low, low + RANGE - 1))

    def queries(self, kind: str) -> list[Query]:
        """The queries of a kind do not depend on which other kinds are chosen."""
        self.chance.seed(kind)
        return KINDS[kind].queries(self)


class Kind(NamedTuple):
    label: str
    queries: Callable[[Chooser], list[Query]]


KINDS = {
    "rare": Kind("A rare word", lambda c: [Query(one) for one in c.words(0.000031)]),
    "word": Kind("A word", lambda c: [Query(one) for one in c.words(0.0026)]),
    # No text has 300 words that are this frequent.
    "frequent": Kind("A frequent word", lambda c: [Query(one) for one in c.words(0.052, size=200)]),
    "two": Kind("Two words", lambda c: [Query(one) for one in c.words(0.013, 2)]),
    "any": Kind("Any of four words", lambda c: [Query(one, "any") for one in c.words(0.0062, 4)]),
    "phrase": Kind("A phrase", lambda c: [Query(one, "phrase") for one in c.phrases(0.00056)]),
    "prefix": Kind("A prefix, sorted by price",
                   lambda c: [Query(one, "prefix", result="price") for one in c.prefixes(0.0078)]),
    "word-tag-range": Kind("A word, a tag and a range",
                           lambda c: [c.filtered(Query(one)) for one in c.words(0.0035)]),
    "tag": Kind("A tag", lambda _: [Query(tag=tag) for tag in TAGS]),
    "tag-range": Kind("A tag and a range, sorted by price",
                      lambda c: [c.filtered(Query(result="price")) for _ in range(COUNT)]),
    "count-word": Kind("Counts by tag for a word",
                       lambda c: [Query(one, result="tag") for one in c.words(0.0076)]),
    "count-split": Kind("The same by a field with several tags",
                        lambda c: [Query(one, result="tags") for one in c.words(0.0076)]),
    "count-all": Kind("Counts by tag for all", lambda _: [Query(result="tag")] * 10),
}
