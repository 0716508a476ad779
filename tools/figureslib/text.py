"""Measures text search beside Lucene, and checks that both find the same number of documents.

The engines hold the same documents and take turns, so that a change in the machine's speed affects
them alike. This is a run of its own, and text_page.py makes its section of the page."""
import contextlib
import itertools
import json
import pathlib
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

import eirtest
from eirtest import Cluster, Server
from resp_client import Client, ReplyError, encode

from .corpora import Document
from .machine import Unusable
from .servers import EIR, OPTIONS, Figure, Figures, benchmark, info, program
from .text_queries import Query

LUCENE, OTHER = "lucene", "other"
PING = "ping"  # is chosen like a kind of query
# Each variant but the first differs from the first in one respect.
VARIANTS = {"hash": "Hashes", "json": "JSON", "stems": "Stems", "rewritten": "Rewritten",
            "proxy": "Proxy"}
FIELDS = {"text": "TEXT NOSTEM", "tag": "TAG", "tags": "TAG SEPARATOR ,",
          "price": "NUMERIC SORTABLE"}
LOAD_PIPELINE = 1000
PINGS_PER_S = 5000


class Failure(Exception):
    """A server has refused a request, or its answers differ from Lucene's."""


class Effort(NamedTuple):
    rounds: int = 3
    round_s: float = 0.1  # a round repeats the queries of a kind for at least so much CPU time
    warm_up_s: float = 1  # the same before the first round, for Java's compiler


class Setup(NamedTuple):
    documents: list[Document]
    variant: str
    queries: dict[str, list[Query]]
    has_pings: bool
    other: str | None  # the program of a second Eir
    effort: Effort


def lucene_jars() -> list[pathlib.Path]:
    jars = [jar for name in ("core", "analyzers-common")
            for jar in pathlib.Path("/usr/share/java").glob("lucene-%s-8.*.jar" % name)]
    return jars if len(jars) >= 2 and shutil.which("javac") else []


def _row(columns: Iterable[object]) -> str:
    return "\t".join(map(str, columns))


class Lucene:
    """Yardstick.java, which describes the lines that it reads and prints."""

    def __init__(self, stack: contextlib.ExitStack, setup: Setup) -> None:
        if not lucene_jars():
            raise Unusable("Lucene is missing: install liblucene8-java and default-jdk-headless")
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="figures-")))
        (folder / "documents").write_text("\n".join(map(_row, setup.documents)))
        # The serial collector has the cheapest write barriers, and no threads beside Eir's.
        command = ["java", "-XX:+UseSerialGC", "-cp", ":".join(map(str, lucene_jars())),
                   pathlib.Path(__file__).with_name("Yardstick.java"), folder / "index",
                   folder / "documents", setup.variant]
        self.process = stack.enter_context(subprocess.Popen(
            list(map(str, command)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        stack.callback(self.process.kill)
        self.index_s, self.index_bytes = map(float, self._read())

    def _read(self) -> list[str]:
        assert self.process.stdout
        if not (line := self.process.stdout.readline()):
            raise subprocess.CalledProcessError(self.process.wait(), "java")
        return line.split()

    def _run(self, queries: list[Query], seconds: float) -> list[str]:
        print(seconds, ";".join(map(_row, queries)), file=self.process.stdin, flush=True)
        return self._read()

    def time(self, queries: list[Query], seconds: float) -> float:
        return float(self._run(queries, seconds)[0])

    def matches_and_answers(self, queries: list[Query]) -> tuple[list[int], list[int]]:
        numbers = list(map(int, self._run(queries, 0)[1:]))
        return numbers[::2], numbers[1::2]


class Eir:
    """A server, or three shards behind the first one's proxy-port, with the index `i`."""

    def __init__(self, stack: contextlib.ExitStack, path: str, setup: Setup) -> None:
        self.variant = setup.variant
        self.port = self._start(stack, path)
        self.client = stack.enter_context(Client(self.port, timeout=None))
        documents = dict(enumerate(setup.documents))
        # Each tenth key starts with the document of another, so all variants end up alike.
        rewritten = list(documents)[::10] if self.variant == "rewritten" else []
        self._load(documents | {key: documents[other] for key, other
                                in zip(rewritten, reversed(rewritten), strict=True)})
        bytes_before, before_s = self._used_bytes(), self._cpu_s()
        self._create_index()
        self.index_s = self._cpu_s() - before_s
        self._load({key: documents[key] for key in rewritten})
        self.index_bytes = self._used_bytes() - bytes_before

    def _start(self, stack: contextlib.ExitStack, path: str) -> int:
        if self.variant != "proxy":
            self.nodes = [Server(path, **OPTIONS)]
            stack.callback(self.nodes[0].cleanup)
            return int(self.nodes[0].start().port)
        cluster = Cluster(3, 0, programs=[path], **OPTIONS)
        stack.callback(cluster.cleanup)
        self.nodes = cluster.nodes
        port = self.nodes[0].options["proxy-port"] = eirtest.free_port()
        cluster.start()
        return int(port)

    def _replies(self, requests: bytes, count: int) -> list[Any]:
        self.client.send_bytes(requests)
        replies = [self.client.read() for _ in range(count)]
        if error := next((one for one in replies if isinstance(one, ReplyError)), None):
            raise Failure("Eir has answered: %s" % error)
        return replies

    def _load(self, documents: dict[int, Document]) -> None:
        requests = (encode("JSON.SET", "d:%d" % key, "$", json.dumps(one._asdict()))
                    if self.variant == "json"
                    else encode("HSET", "d:%d" % key, *itertools.chain(*one._asdict().items()))
                    for key, one in documents.items())
        while batch := list(itertools.islice(requests, LOAD_PIPELINE)):
            self._replies(b"".join(batch), len(batch))

    def _create_index(self) -> None:
        is_json = self.variant == "json"
        fields = FIELDS | ({"text": "TEXT"} if self.variant == "stems" else {})
        schema = " ".join(("$.{0} AS {0} {1}" if is_json else "{0} {1}").format(*field)
                          for field in fields.items())
        # Lucene gives even the shortest words a stem.
        self.client.call("FT.CREATE", "i", "ON", "JSON" if is_json else "HASH", "PREFIX", 1, "d:",
                         "STOPWORDS", 0, "MINSTEMSIZE", 1, "SCHEMA", *schema.split())
        # A query waits until all keys are indexed.
        self.client.call("FT.SEARCH", "i", "*", "LIMIT", 0, 0, "TIMEOUT", 0)

    def _used_bytes(self) -> int:
        return sum(int(info(node, "memory")["used_memory"]) for node in self.nodes)

    def _cpu_s(self) -> float:
        """Returns the CPU time of all threads of all nodes. The clock's id is the one that Linux's
        clock_getcpuclockid makes, which Python lacks."""
        return sum(time.clock_gettime(~node.process.pid << 3 | 2) for node in self.nodes)

    def time(self, queries: list[Query], seconds: float) -> float:
        requests = b"".join(encode(*query.command(self.variant)) for query in queries)
        start, count = self._cpu_s(), 0
        while not count or self._cpu_s() - start < seconds:
            count += len(self._replies(requests, len(queries)))
        return (self._cpu_s() - start) / count

    def answer(self, query: Query) -> int:
        reply, = self._replies(encode(*query.command(self.variant)), 1)
        return sum(int(row[-1]) for row in reply[1:]) if query.is_count else int(reply[0])

    def _ping_during(self, activity: Callable[[], Any]) -> float:
        """Repeats the activity for a second, and returns the p99.9 of other clients' PINGs."""
        with ThreadPoolExecutor() as pool:
            pings = pool.submit(benchmark, "-p", self.port, "-t", "ping_mbulk", "-c", 10,
                                "--rps", PINGS_PER_S, "--duration", 1)
            while not pings.done():
                activity()
        return float(pings.result()["tests"][0]["p999_ms"]) / 1000

    def _save(self) -> None:
        node = self.nodes[0]
        node.call("BGSAVE")
        eirtest.wait_until(lambda: info(node, "persistence")["rdb_bgsave_in_progress"] == "0")

    def pings(self, side: str, setup: Setup) -> Figures:
        kinds = [itertools.cycle(queries) for queries in setup.queries.values()]
        queries = itertools.chain.from_iterable(zip(*kinds, strict=False))
        waits = [(self._ping_during(lambda: self.answer(next(queries))),
                  self._ping_during(self._save)) for _ in range(setup.effort.rounds)]
        yield Figure(PING, side, [wait for wait, _ in waits])
        yield Figure("ping-bgsave", side, [wait for _, wait in waits])


def check(side: str, variant: str, queries: list[Query], ours: list[int],
          theirs: list[int]) -> None:
    """Raises Failure if answers differ that must be equal."""
    wrong = [(query, a, b) for query, a, b in zip(queries, ours, theirs, strict=True) if a != b]
    allowed = 0
    if variant == "stems" and queries[0].words:
        # Eir matches phrases and prefixes against the words, and Lucene against their stems. Also,
        # the two have different releases of Snowball, which disagree on a few words.
        allowed = len(queries) if queries[0].match in ("phrase", "prefix") else len(queries) // 20
    if len(wrong) > allowed:
        query, a, b = wrong[0]
        raise Failure("%s: %d of %d answers differ from Lucene's, such as %d for %d to: %s" % (
            side, len(wrong), len(queries), a, b, " ".join(map(str, query.command(variant)))))


def measure(setup: Setup) -> Figures:
    """Yields figures named after the kinds, whose mean matches have the side "matches"."""
    with contextlib.ExitStack() as stack:
        lucene = Lucene(stack, setup)
        servers = {side: Eir(stack, path, setup)
                   for side, path in [(EIR, program(EIR)), (OTHER, setup.other)] if path}
        engines: dict[str, Eir | Lucene] = {LUCENE: lucene, **servers}
        text_bytes = sum(len(one.text) for one in setup.documents)
        for side, engine in engines.items():
            yield Figure("indexing", side, [engine.index_s])
            yield Figure("memory", side, [engine.index_bytes / text_bytes])
        for kind, queries in setup.queries.items():
            matches, answers = lucene.matches_and_answers(queries)
            yield Figure(kind, "matches", [statistics.fmean(matches)])
            for side, server in servers.items():
                check(side, setup.variant, queries, list(map(server.answer, queries)), answers)
            lucene.time(queries, setup.effort.warm_up_s)
            rounds = [{side: engine.time(queries, setup.effort.round_s)
                       for side, engine in engines.items()} for _ in range(setup.effort.rounds)]
            for side in engines:
                yield Figure(kind, side, [one[side] for one in rounds])
        if setup.has_pings:
            for side, server in servers.items():
                yield from server.pings(side, setup)
