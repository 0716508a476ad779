"""Measures ranked text and aggregations on WordNet's definitions, beside SQLite in memory.

SQLite is the one in Python's standard library, and runs in this process. The definitions are
those of Debian's package wordnet-base, repeated until there are enough documents."""
import contextlib
import itertools
import pathlib
import sqlite3
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any, NamedTuple

import eirtest
from eirtest import Server
from resp_client import Client, encode

from .servers import EIR, Figure, Figures, benchmark, server
from .sizes import Sizes

FOLDER = pathlib.Path("/usr/share/wordnet")
LOAD_PIPELINE = 1000
PINGS_PER_S = 5000
# Both programs read these queries alike. Of all definitions, 3 % have "small", 4 % a word with the
# stem of "used", and 2 % the phrase.
QUERIES = {"word": "small", "words": "small used", "phrase": '"united states"'}
# SQLite sorts all matches for ORDER BY rank. In this form it keeps only ten, which is faster.
SQL_BEST_TEN = "SELECT rowid, text FROM texts WHERE texts MATCH ? ORDER BY bm25(texts) LIMIT 10"
SQL_COUNTS = "SELECT topic, count(*) FROM topics GROUP BY topic"
COUNTS = ("FT.AGGREGATE", "i", "*", "GROUPBY", 1, "@topic", "REDUCE", "COUNT", 0, "AS", "count")


class Definition(NamedTuple):
    text: str
    topic: str  # one of WordNet's 45 classes, such as that of animals


def read_definitions(count: int) -> list[Definition]:
    if not (FOLDER / "data.noun").exists():
        raise RuntimeError("WordNet is missing: install the package wordnet-base")
    lines = [line for path in sorted(FOLDER.glob("data.*"))
             for line in path.read_text(encoding="ascii").splitlines() if line[0] != " "]
    # The files are sorted by topic, so a small sample takes lines from all over them.
    definitions = [Definition(line.partition(" | ")[2].strip(), "t" + line.split(maxsplit=2)[1])
                   for line in lines[::max(1, len(lines) // count)]]
    return list(itertools.islice(itertools.cycle(definitions), count))


def load(client: Client, definitions: list[Definition]) -> None:
    fields = {one: encode("text", one.text, "topic", one.topic).partition(b"\r\n")[2]
              for one in set(definitions)}
    for start in range(0, len(definitions), LOAD_PIPELINE):
        batch = definitions[start:start + LOAD_PIPELINE]
        client.send_bytes(b"".join(
            b"*6\r\n$4\r\nHSET\r\n$9\r\nd:%07d\r\n%b" % (number, fields[one])
            for number, one in enumerate(batch, start)))
        assert all(client.read() == 2 for _ in batch), "a document was refused"


def _used_bytes(client: Client) -> int:
    return int(client.info("memory")["used_memory"])


@contextlib.contextmanager
def _indexed(definitions: list[Definition], *schema: str) -> Iterator[tuple[Server, Client, int]]:
    """Yields a server with the documents and their index `i`, a client, and the index's bytes."""
    with server(EIR) as node, node.client() as client:
        load(client, definitions)
        before = _used_bytes(client)
        client.call("FT.CREATE", "i", "PREFIX", 1, "d:", "SCHEMA", *schema)
        # A query waits until all keys are indexed.
        client.settimeout(None)
        total, = client.call("FT.SEARCH", "i", "*", "LIMIT", 0, 0, "TIMEOUT", 0)
        assert total == len(definitions), "the index has %d documents" % total
        yield node, client, _used_bytes(client) - before


def _cpu_s(node: Server) -> float:
    """Returns the CPU time of all the server's threads. The clock's id is the one that Linux's
    clock_getcpuclockid makes, which Python lacks."""
    return time.clock_gettime(~node.process.pid << 3 | 2)


def _compare(name: str, sizes: Sizes, node: Server, ours: Callable[[], Any],
             theirs: Callable[[], Any]) -> Figures:
    """Runs both queries in turns, so that a change in the machine's speed affects them alike."""
    times, baselines = [], []
    for _ in range(sizes.cpu_rounds):
        before = _cpu_s(node)
        ours()
        times.append(_cpu_s(node) - before)
        before = time.thread_time()
        theirs()
        baselines.append(time.thread_time() - before)
    yield Figure(name, EIR, times)
    yield Figure(name + "-sqlite", EIR, [a / b for a, b in zip(times, baselines, strict=True)])


def _ping_during(node: Server, seconds: int, activity: Callable[[], Any]) -> float:
    """Repeats the activity for so long, and returns the p99.9 of another client's PINGs."""
    with ThreadPoolExecutor() as pool:
        pings = pool.submit(benchmark, "-p", node.port, "-t", "ping_mbulk", "-c", 10,
                            "--rps", PINGS_PER_S, "--duration", seconds)
        while not pings.done():
            activity()
    return float(pings.result()["tests"][0]["p999_ms"]) / 1000


def _compare_pings(name: str, sizes: Sizes, node: Server, client: Client,
                   activity: Callable[[], Any]) -> Figures:
    def save() -> None:
        client.call("BGSAVE")
        eirtest.wait_until(lambda: client.info("persistence")["rdb_bgsave_in_progress"] == "0")

    waits = [(_ping_during(node, 1, activity), _ping_during(node, 1, save))
             for _ in range(sizes.slow_rounds)]
    yield Figure(name, EIR, [wait for wait, _ in waits])
    yield Figure(name + "-bgsave", EIR, [wait / baseline for wait, baseline in waits])


def _rows(database: sqlite3.Connection, sql: str, *parameters: str) -> list[Any]:
    return database.execute(sql, parameters).fetchall()


def text(sizes: Sizes) -> Figures:
    definitions = read_definitions(sizes.documents)
    with contextlib.closing(sqlite3.connect(":memory:")) as database, \
            _indexed(definitions, "text", "TEXT") as (node, client, index_bytes):
        yield Figure("text-memory", EIR, [index_bytes / sum(len(one.text) for one in definitions)])
        database.execute("CREATE VIRTUAL TABLE texts USING fts5(text, tokenize = porter)")
        database.executemany("INSERT INTO texts VALUES (?)", (one[:1] for one in definitions))
        database.execute("INSERT INTO texts(texts) VALUES ('optimize')")
        database.commit()
        for name, query in QUERIES.items():
            (theirs,), = _rows(database, "SELECT count(*) FROM texts(?)", query)
            ours = client.call("FT.SEARCH", "i", query)[0]
            # The two stemmers differ in a few words.
            assert 0 < 0.7 * theirs <= ours <= 1.3 * theirs, "%d and %d matches" % (ours, theirs)
            yield from _compare("text-" + name, sizes, node,
                                partial(client.call, "FT.SEARCH", "i", query),
                                partial(_rows, database, SQL_BEST_TEN, query))
        requests = [("FT.SEARCH", "i", query) for query in QUERIES.values()]
        yield from _compare_pings("text-ping", sizes, node, client,
                                  lambda: [client.call(*request) for request in requests])


def facets(sizes: Sizes) -> Figures:
    definitions = read_definitions(sizes.documents)
    with contextlib.closing(sqlite3.connect(":memory:")) as database, \
            _indexed(definitions, "topic", "TAG") as (node, client, _):
        database.execute("CREATE TABLE topics (text, topic)")
        database.executemany("INSERT INTO topics VALUES (?, ?)", definitions)
        database.execute("CREATE INDEX by_topic ON topics (topic)")
        database.commit()
        counts = sorted((row[1].decode(), int(row[3])) for row in client.call(*COUNTS)[1:])
        assert counts == sorted(_rows(database, SQL_COUNTS)), "the counts differ"
        count = partial(client.call, *COUNTS)
        yield from _compare("facets", sizes, node, count, partial(_rows, database, SQL_COUNTS))
        yield from _compare_pings("facets-ping", sizes, node, client, count)
