"""Does one job of RedisVL at its default settings, and checks what it gets.

Usage: with_redisvl.py JOB PORT. It prints "done" if all is right. No model is called, and the stop
words are given, since RedisVL would download its own."""
import struct
import sys

from redisvl.extensions.router import Route, SemanticRouter
from redisvl.index import SearchIndex
from redisvl.query import (AggregateHybridQuery, CountQuery, FilterQuery, HybridQuery, TextQuery,
                           VectorQuery)
from redisvl.query.filter import Geo, GeoRadius, Tag, Text
from redisvl.utils.vectorize import CustomVectorizer

JOB, URL = sys.argv[1], "redis://127.0.0.1:" + sys.argv[2]
AXES = ("tea", "coffee", "milk", "sugar", "ice", "lemon", "honey")
DRINKS = ["tea", "tea milk", "tea milk sugar", "coffee ice", "coffee", "lemon honey"]
COPIES = 30
STOP = {"stopwords": ["with"]}


def embed(text, **_):
    """Each of the words is an axis. The last axis keeps a vector from being zero."""
    return [float(text.count(axis)) for axis in AXES] + [0.25]


def expect(found, wanted):
    assert found == wanted, "%r is not %r" % (found, wanted)


def menu():
    index = SearchIndex.from_dict({"index": {"name": "menu", "prefix": "drink"}, "fields": [
        {"name": "text", "type": "text"}, {"name": "heat", "type": "tag"},
        {"name": "shop", "type": "geo"}, {"name": "vector", "type": "vector", "attrs": {
            "dims": len(AXES) + 1, "distance_metric": "cosine", "algorithm": "hnsw"}}]},
        redis_url=URL)
    index.create(overwrite=True, drop=True)
    index.load([{"id": "%d-%d" % (n, copy), "text": text, "shop": "10,%d" % (50 + n),
                 "heat": "cold" if "ice" in text else "hot",
                 "vector": struct.pack("<8f", *embed(text))}
                for n, text in enumerate(DRINKS) for copy in range(COPIES)], id_field="id")
    return index


def texts(rows):
    """Returns the distinct texts, in the order of their first rows."""
    return list(dict.fromkeys(row["text"] for row in rows))


def filters():
    """These three kinds of query are all that LlamaIndex's store sends."""
    index = menu()
    cold, sweet = Tag("heat") == "cold", Text("text") % "sugar"
    expect([index.query(CountQuery(where)) for where in (cold, cold | sweet, cold & sweet)],
           [COPIES, 2 * COPIES, 0])
    nearest = VectorQuery(embed("coffee"), "vector", ["text"], cold | sweet, num_results=COPIES + 1)
    expect(texts(index.query(nearest)), ["coffee ice", "tea milk sugar"])
    for row in index.query(FilterQuery(cold, num_results=COPIES)):
        index.drop_keys(row["id"])
    expect(texts(index.query(nearest)), ["tea milk sugar"])


def keywords():
    index = menu()

    def ranked(words, **options):
        return index.query(TextQuery(words, "text", num_results=1000, **STOP, **options))

    def filtered(where):
        return sorted(texts(index.query(FilterQuery(where, ["text"], num_results=1000))))

    rows = ranked("tea with sugar")
    expect(texts(rows), ["tea milk sugar", "tea", "tea milk"])
    scores = [row["score"] for row in rows]
    expect((scores, scores[-1] > 0), (sorted(scores, reverse=True), True))
    expect(texts(ranked("tea honey"))[0], "lemon honey")
    expect(texts(ranked("tea honey", text_weights={"tea": 20}))[0], "tea")
    expect(texts(ranked("coffee", filter_expression=Tag("heat") == "cold")), ["coffee ice"])
    expect(filtered(Text("text") % "%cofee%"), ["coffee", "coffee ice"])
    expect(filtered(Geo("shop") == GeoRadius(10, 50, 150, "km")), ["tea", "tea milk"])


def hybrid():
    rows = menu().query(AggregateHybridQuery(
        "tea with milk", "text", embed("tea milk"), "vector", return_fields=["text"],
        num_results=COPIES + 1, **STOP))
    expect((len(rows), texts(rows)), (COPIES + 1, ["tea milk", "tea milk sugar"]))
    for row in rows:
        text, vector = float(row["text_score"]), float(row["vector_similarity"])
        expect((text > 0, abs(0.3 * text + 0.7 * vector - float(row["hybrid_score"])) < 1e-6),
               (True, True))


def fusion():
    """HybridQuery sends FT.HYBRID."""
    index = menu()

    def ask(**options):
        return index.query(HybridQuery("honey", "text", embed("coffee"), "vector",
                                       return_fields=["text"], **STOP, **options))

    rows = ask()
    expect((len(rows), texts(rows)), (10, ["coffee", "lemon honey"]))
    for where in Tag("heat") == "cold", Text("text") % "ice":
        expect(texts(ask(filter_expression=where, num_results=100)), ["coffee ice"])
    rows = ask(vector_search_method="KNN", num_results=2 * COPIES, combination_method="RRF",
               rrf_window=COPIES, yield_combined_score_as="both")
    expect([round(1 / float(row["both"])) for row in rows],
           [61 + n // 2 for n in range(2 * COPIES)])
    rows = ask(vector_search_method="RANGE", range_radius=0.3, combination_method="LINEAR",
               linear_alpha=0.25, num_results=100, yield_text_score_as="words",
               yield_vsim_score_as="near", yield_combined_score_as="both")
    expect((len(rows), sorted(texts(rows))),
           (3 * COPIES, ["coffee", "coffee ice", "lemon honey"]))
    for row in rows:
        wanted = 0.25 * float(row.get("words", 0)) + 0.75 * float(row.get("near", 0))
        expect(abs(wanted - float(row["both"])) < 1e-6, True)


def router():
    routes = [Route(name="leaves", references=DRINKS[:3]),
              Route(name="beans", references=DRINKS[3:5])]
    desk = SemanticRouter("desk", routes, vectorizer=CustomVectorizer(embed), redis_url=URL)
    expect([desk(text).name for text in ("tea sugar", "coffee", "honey")],
           ["leaves", "beans", None])
    # The mean distances of the references within the threshold of 0.5 are about 0.3 and 0.4.
    expect([match.name for match in desk.route_many("tea tea tea coffee coffee", max_k=2)],
           ["leaves", "beans"])
    desk.add_route_references("beans", ["honey"])
    expect(desk("honey").name, "beans")


{"filters": filters, "keywords": keywords, "hybrid": hybrid, "fusion": fusion,
 "router": router}[JOB]()
print("done")
