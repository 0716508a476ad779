"""Benchmarks of TLS: requests, new connections, a burst of handshakes, and idle connections.

Certificates are RSA 2048, and both sides present one. Each server has one core for all its threads;
the clients have another."""
import argparse
import csv
import json
import os
import resource
import socket
import ssl
import statistics
import subprocess
import sys
import tempfile
import time

import eirtest
from certificates import Authority

STORM = 1000


def with_peers_openssl(peer: str, folder: str) -> str:
    """A launcher that starts Eir as tools/get-peer starts Valkey, with the same OpenSSL."""
    with open(peer, "rb") as file:
        launcher = file.read(4096).split(b'"')
    if not launcher[0].startswith(b"#!"):
        return eirtest.eir_server()
    launcher[5] = os.path.abspath(eirtest.eir_server()).encode()
    path = os.path.join(folder, "eir-server")
    with open(path, "wb") as out:
        out.write(b'"'.join(launcher))
    os.chmod(path, 0o755)
    return path


class Subject:
    def __init__(self, program: str, authority: Authority) -> None:
        self.authority, self.port = authority, eirtest.free_port()
        self.server = eirtest.Server(program, tls_port=self.port, maxclients=20000,
                                     tcp_backlog=4096, loglevel="warning", **authority.options())

    def load(self, *words: object) -> subprocess.Popen[str]:
        return subprocess.Popen([eirtest.eir_benchmark(), "-p", str(self.port), "--csv",
                                 *self.authority.words(), *map(str, words)],
                                stdout=subprocess.PIPE, text=True)

    def connections_a_second(self) -> float:
        said = self.load("-k", 0, "-n", 1000, "PING").communicate()[0]
        return float(next(csv.DictReader(said.splitlines()))["rps"])

    def p99_in_a_storm(self) -> float:
        """Sends PINGs until every connection has the signed reply to its ClientHello."""
        context, out = self.authority.context(), ssl.MemoryBIO()
        try:
            context.wrap_bio(ssl.MemoryBIO(), out, server_hostname="localhost").do_handshake()
        except ssl.SSLWantReadError:
            hello = out.read()
        links = [socket.create_connection(("127.0.0.1", self.port)) for _ in range(STORM)]
        waits, waiting = [], list(links)
        with eirtest.Client(self.port, tls=context) as other:
            other.call("PING")
            for link in links:
                link.sendall(hello)
            while waiting:
                started = time.monotonic()
                other.call("PING")
                waits.append((time.monotonic() - started) * 1000)
                try:
                    while waiting and waiting[-1].recv(1, socket.MSG_DONTWAIT):
                        waiting.pop()
                except BlockingIOError:
                    time.sleep(0.001)
        for link in links:
            link.close()
        return sorted(waits)[len(waits) * 99 // 100]

    def resident(self) -> int:
        with open("/proc/%d/statm" % self.server.process.pid, encoding="ascii") as file:
            return int(file.read().split()[1]) * resource.getpagesize()

    def idle_kb(self, count: int) -> float:
        before = self.resident()
        idle = self.load("-I", "-c", count, "--dbnum", 1)
        with self.server.client() as client:
            def greeted() -> int:
                calls = client.info("commandstats").get("cmdstat_select", "calls=0")
                return int(calls.split(",")[0].split("=")[1])

            while greeted() < count:
                if idle.poll() is not None:
                    raise SystemExit("cannot open %d connections" % count)
                time.sleep(0.2)
        grown = self.resident() - before
        idle.kill()
        idle.wait()
        return grown / count / 1024


def cpu_a_request(programs: dict[str, str], authority: Authority) -> dict[str, object]:
    """Alternates in short rounds, because a virtual core's speed drifts within seconds."""
    print("\r\033[KCPU a request", end="", file=sys.stderr, flush=True)
    said = subprocess.run([eirtest.eir_benchmark(), "--server", programs["eir"], "--compare",
                           programs["valkey"], *authority.words(),
                           *"-t set,get -c 50 -P 1,16 -r 100000 --rounds 21 --json".split()],
                          check=True, stdout=subprocess.PIPE)
    return {"CPU us a %s, pipeline %d" % (row["test"], row["pipeline"]): {
        **{name: round(one["cpu_us_per_request"], 2)
           for name, one in zip(programs, row["servers"])},
        "ratio": round(row["ratios"][0]["cpu_us_per_request"][1], 2)}
        for row in json.loads(said.stdout)["rows"]}


def measure(subjects: dict[str, Subject], rounds: int, idle: int) -> dict[str, object]:
    result: dict[str, object] = {}
    for what, count, take in (("KB an idle connection", 1, lambda one: one.idle_kb(idle)),
                              ("new connections a second", rounds, Subject.connections_a_second),
                              ("p99 ms beside 1,000 handshakes", rounds, Subject.p99_in_a_storm)):
        print("\r\033[K" + what, end="", file=sys.stderr, flush=True)
        runs = [[take(one) for one in subjects.values()] for _ in range(count)]
        row = {name: round(statistics.median(own), 2) for name, own in zip(subjects, zip(*runs))}
        if len(subjects) == 2:
            row["ratio"] = round(statistics.median(ours / theirs for ours, theirs in runs), 2)
        result[what] = row
    return result


def figure_tls(arguments: argparse.Namespace) -> dict[str, object]:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    cores, peer = sorted(os.sched_getaffinity(0)), eirtest.peer("valkey-server")
    with tempfile.TemporaryDirectory() as folder:
        authority = Authority(folder + "/tls", rsa=True)
        programs = ({"eir": with_peers_openssl(peer, folder), "valkey": peer} if peer
                    else {"eir": eirtest.eir_server()})
        result = cpu_a_request(programs, authority) if peer else {}
        subjects = {name: Subject(program, authority) for name, program in programs.items()}
        try:
            os.sched_setaffinity(0, cores[:1])
            for one in subjects.values():
                one.server.start()
            os.sched_setaffinity(0, cores[-1:])
            return result | measure(subjects, arguments.rounds or 5, arguments.keys or 10000)
        finally:
            os.sched_setaffinity(0, cores)
            for one in subjects.values():
                one.server.cleanup()
