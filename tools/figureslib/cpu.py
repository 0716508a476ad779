"""Measures the CPU time per request of Eir and Valkey with eir-benchmark --compare, which pins the
servers to CPUs and tests them in turn."""
import os
import shutil
import tempfile
from typing import Any

from certificates import Authority

from .servers import EIR, SIDES, VALKEY, Figure, Figures, benchmark, program
from .sizes import Sizes

AOF = "--appendonly yes --appendfsync everysec --auto-aof-rewrite-percentage 0"


def compare(*words: object, eir: str | None = None) -> Any:
    return benchmark("--server", eir or program(EIR), "--compare", program(VALKEY), *words)


def _requests(sizes: Sizes, prefix: str, *words: object, eir: str | None = None) -> Figures:
    said = compare("-r", sizes.keys, "-d", 64, "--rounds", sizes.cpu_rounds, *words, eir=eir)
    for row in said["rows"]:
        name = "%s%s-c%d-p%d" % (prefix, row["test"].lower(), row["clients"], row["pipeline"])
        for side, one in zip(SIDES, row["servers"], strict=True):
            yield Figure(name, side, [one["cpu_us_per_request"] / 1e6])


def plain(sizes: Sizes) -> Figures:
    yield from _requests(sizes, "", "-t", "set,get", "-c", 50, "-P", "1,16")


def with_aof(sizes: Sizes) -> Figures:
    yield from _requests(sizes, "aof-", "-t", "set", "-c", "1,50", "-P", 1,
                         "--server-args", AOF, "--compare-args", AOF)


def _with_valkeys_openssl(folder: str) -> str:
    """A launcher that starts Eir as tools/get-peer starts Valkey, with the same libraries."""
    with open(program(VALKEY), "rb") as file:
        launcher = file.read(4096).split(b'"')
    if not launcher[0].startswith(b"#!"):
        return program(EIR)
    launcher[5] = program(EIR).encode()
    path = os.path.join(folder, "eir-server")
    with open(path, "wb") as out:
        out.write(b'"'.join(launcher))
    os.chmod(path, 0o755)
    return path


def with_tls(sizes: Sizes) -> Figures:
    with tempfile.TemporaryDirectory() as folder:
        yield from _requests(sizes, "tls-", "-t", "get", "-c", 50, "-P", 1,
                             *Authority(folder + "/tls", rsa=True).words(),
                             eir=_with_valkeys_openssl(folder))


def with_threads(sizes: Sizes) -> Figures:
    said = compare("--scenario", "threads", "--parts", "cpu", "-t", "get", "-r", sizes.keys,
                   "-d", 64, "--rounds", sizes.cpu_rounds)
    row, = said["rows"]
    if "skipped" in row:
        raise RuntimeError(row["skipped"])
    for side, without, one in zip(SIDES, row["servers"][:2], row["servers"][2:], strict=True):
        if one["io_threads_running"] != 1:
            raise RuntimeError("%s started no I/O thread" % one["server"])
        main = "main_thread_%s_us_per_request" % ("cpu" if side == EIR else "active")
        yield Figure("threads-1-main", side, [without["main_thread_cpu_us_per_request"] / 1e6])
        yield Figure("threads-2-main", side, [one[main] / 1e6])
        yield Figure("threads-2-all", side, [one["cpu_us_per_request"] / 1e6])


def proxy(sizes: Sizes) -> Figures:
    twemproxy = shutil.which("nutcracker", path=os.environ["PATH"] + ":/usr/sbin")
    if not twemproxy:
        raise RuntimeError("twemproxy is missing: install the package nutcracker")
    said = benchmark("--server", program(EIR), "--compare", twemproxy, "--scenario", "proxy",
                     "--rounds", sizes.rounds)
    for row in said["rows"]:
        load = "connect" if row["reconnects"] else "p%d" % row["pipeline"]
        for way, one in row["forwarders"].items():
            name = "proxy-%s-%s" % (way, load)
            yield Figure(name, EIR, [one["cpu_us_per_request"] / 1e6])
            yield Figure(name + "-twemproxy", EIR, [one["ratio_to_twemproxy"]])
            yield Figure(name + "-relay", EIR, [one["ratio_to_relay"]])


def sweep(sizes: Sizes) -> Figures:
    said = compare("--scenario", "sweep", "--rounds", sizes.slow_rounds,
                   *(["-t", sizes.sweep_rows] if sizes.sweep_rows else []))
    ratios = [row["ratio"] for row in said["rows"] if "ratio" in row]
    yield Figure("sweep-ratio", EIR, ratios)
    yield Figure("sweep-ratio", VALKEY, [1])
    yield Figure("sweep-cheaper", EIR, [sum(ratio < 1 for ratio in ratios)])
    yield Figure("sweep-cheaper", VALKEY, [sum(ratio > 1 for ratio in ratios)])
