"""Benchmarks of failover for clients that know no cluster: three Eir nodes in standalone client
mode, beside a Valkey primary with two replicas and three Sentinels. All are at their defaults."""
import argparse
import contextlib
import os
import random
import signal
import statistics
import sys
import time
from typing import Callable, ContextManager, Iterator, NamedTuple

import eirtest
import one_shard
from eirtest import Client, ReplyError, Server, wait_until

from .failovers import NODE_TIMEOUT_MS, Figure, settle

ROUTES = "primary-port", "sentinel-port"
GIVE_UP_S = 420  # Sentinels whose votes were split try again after six minutes
# A Sentinel client sees a frozen primary only by its own timeout. This one is short, so that the
# figure is the servers'. A relayed client needs none.
SENTINEL_CLIENT_TIMEOUT_S = 0.1
VALKEY_ROUNDS_MAX = 3  # each takes 35 s


class Installation(NamedTuple):
    primary: Server
    entries: dict[str, int]  # by route: a port of another machine than the primary's


def started(stack: contextlib.ExitStack, server: Server) -> Server:
    stack.callback(server.cleanup)
    server.start()
    return server


@contextlib.contextmanager
def eir() -> Iterator[Installation]:
    shard = one_shard.Shard(each=lambda _: {route: eirtest.free_port() for route in ROUTES},
                            cluster_node_timeout=NODE_TIMEOUT_MS, loglevel="notice")
    try:
        settle(shard.start())
        other = random.choice(shard.replicas_of(shard.primary()))
        yield Installation(shard.primary(), {route: other.options[route] for route in ROUTES})
    finally:
        shard.cleanup()


@contextlib.contextmanager
def valkey() -> Iterator[Installation]:
    program = eirtest.peer("valkey-server")
    with contextlib.ExitStack() as stack:
        primary = started(stack, Server(program))
        for _ in range(2):
            started(stack, Server(program, replicaof=("127.0.0.1", primary.port)))
        eirtest.wait_replicated(primary, 2)
        sentinels = [Server(program, words=["{folder}/conf", "--sentinel"]) for _ in range(3)]
        for sentinel in sentinels:
            with open(os.path.join(sentinel.folder, "conf"), "w", encoding="utf-8") as file:
                file.write("port %d\nbind 127.0.0.1\nsentinel monitor mymaster 127.0.0.1 %d 2\n"
                           % (sentinel.port, primary.port))
            started(stack, sentinel)
        wait_until(lambda: all(len(sentinel.call("SENTINEL", others, "mymaster")) == 2
                               for sentinel in sentinels for others in ("REPLICAS", "SENTINELS")))
        yield Installation(primary, {"sentinel-port": sentinels[0].port})


def connect(route: str, port: int) -> Client:
    if route == "primary-port":
        return Client(port, timeout=GIVE_UP_S)
    with Client(port) as sentinel:
        address = sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
    if address is None:
        raise OSError("no primary is named")
    return Client(int(address[1]), timeout=SENTINEL_CLIENT_TIMEOUT_S)


def time_once(installation: Installation, route: str, number: int) -> float:
    """Milliseconds from the signal to the first accepted write of a client that was connected, and
    connects again a millisecond after each error."""
    port = installation.entries[route]
    client: Client | None = wait_until(lambda: connect(route, port))
    assert client
    client.call("SET", "key", "before")
    time.sleep(random.random() / 3)  # anywhere between two heartbeats
    start = time.monotonic()
    installation.primary.signal(number)
    os.waitid(os.P_PID, installation.primary.process.pid, os.WEXITED | os.WSTOPPED | os.WNOWAIT)
    while time.monotonic() - start < GIVE_UP_S:
        try:
            with client or connect(route, port) as connection:
                connection.call("SET", "key", "after")
            return 1000 * (time.monotonic() - start)
        except (OSError, ReplyError):
            client = None
            time.sleep(0.001)
    sys.exit("no write through %s within %d s" % (route, GIVE_UP_S))


def measure(install: Callable[[], ContextManager[Installation]], route: str, number: int,
            rounds: int) -> Figure:
    values = []
    for _ in range(rounds):
        with install() as installation:
            values.append(round(time_once(installation, route, number), 1))
        print("\r\033[K%s, round %d: %d ms" % (route, len(values), values[-1]), end="",
              file=sys.stderr, flush=True)
    return {"unit": "ms", "rounds": rounds, "median": round(statistics.median(values), 1),
            "worst": max(values), "best": min(values)}


def figure_of(number: int) -> Callable[[argparse.Namespace], Figure]:
    def figure(arguments: argparse.Namespace) -> Figure:
        rounds = arguments.rounds or 10
        result = {"eir, " + route: measure(eir, route, number, rounds) for route in ROUTES}
        if eirtest.peer("valkey-server"):
            result["valkey, three Sentinels"] = measure(valkey, "sentinel-port", number,
                                                        min(rounds, VALKEY_ROUNDS_MAX))
        return result
    return figure


STANDALONE_FAILOVER_FIGURES = {"standalone-kill": figure_of(signal.SIGKILL),
                               "standalone-frozen": figure_of(signal.SIGSTOP)}
