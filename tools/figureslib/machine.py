"""Finds the programs to be benchmarked, and describes them and the machine that they run on."""
import datetime
import hashlib
import json
import os
import pathlib
import platform
import re
import subprocess
import time

import eirtest

from . import ROOT
from .servers import EIR, VALKEY, output_of, program

FETCHED_PEER = "~/.cache/eir/peer/bin"  # where tools/test puts the Valkey programs that it fetches


class Unusable(Exception):
    pass


def find_programs() -> None:
    """Sets EIR_SERVER, EIR_CLI and EIR_BENCHMARK to the programs' absolute paths. By default the
    two tools come from the same build as the server."""
    server = eirtest.eir_server()
    if not server or not os.access(server, os.X_OK):
        raise Unusable("no eir-server: build it, or set EIR_SERVER")
    os.environ["EIR_SERVER"] = os.path.abspath(server)
    for variable, name in ("EIR_CLI", "eir-cli"), ("EIR_BENCHMARK", "eir-benchmark"):
        places = [os.environ.get(variable, ""),
                  *(os.path.join(os.path.dirname(server), below, name) for below in ("tools", ""))]
        found = next((path for path in places if os.access(path, os.X_OK)), None)
        if not found:
            raise Unusable("no %s beside %s: build it, or set %s" % (name, server, variable))
        os.environ[variable] = os.path.abspath(found)
    os.environ["EIR_PEER"] = os.path.abspath(os.environ.get("EIR_PEER")
                                             or os.path.expanduser(FETCHED_PEER))
    if not eirtest.peer("valkey-server") or not eirtest.peer("valkey-cli"):
        raise Unusable("no valkey-server and valkey-cli in %s: set EIR_PEER"
                       % os.environ["EIR_PEER"])


def optimization() -> str | None:
    """Returns the server's optimization level, or None if the program is not in Meson's build
    directory."""
    path = pathlib.Path(program(EIR)).parent.parent / "meson-info" / "intro-buildoptions.json"
    if not path.exists():
        return None
    return next(str(option["value"]) for option in json.loads(path.read_text())
                if option["name"] == "optimization")


def busy_cores() -> float:
    """How many cores other programs keep busy."""
    def ticks() -> int:
        with open("/proc/stat", encoding="ascii") as stat:
            user, nice, system = map(int, stat.readline().split()[1:4])
        return user + nice + system
    before = ticks()
    time.sleep(0.5)
    return (ticks() - before) / os.sysconf("SC_CLK_TCK") / 0.5


def _revision() -> str:
    def git(*words: str) -> str:
        return subprocess.run(["git", "-C", ROOT, *words], capture_output=True, text=True,
                              check=False).stdout.strip()
    changes = " with uncommitted changes" if git("status", "--porcelain", "src") else ""
    return "`%s`%s" % (git("rev-parse", "--short=8", "HEAD") or "unknown", changes)


def version(path: str) -> str:
    line = output_of(path, "--version")
    return line.partition(" eir_version=" if " eir_version=" in line else " v=")[2].split()[0]


def _hardware() -> str:
    cpuinfo = pathlib.Path("/proc/cpuinfo").read_text()
    model = re.search(r"^model name\s*: (.*)", cpuinfo, re.M)
    return "%d %scores (%s), %.0f GB of memory, Linux %s" % (
        len(os.sched_getaffinity(0)), "virtual " if " hypervisor" in cpuinfo else "",
        model[1] if model else platform.machine(),
        os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30,
        ".".join(re.findall(r"\d+", platform.release())[:2]))


def describe() -> dict[str, str]:
    level = optimization()
    return {"date": datetime.datetime.now(datetime.timezone.utc).date().isoformat(),
            "revision": _revision(),
            "eir": "Eir " + version(program(EIR)),
            "build": ", built with `-O%s`" % level if level else "",
            "eir_sha256": hashlib.sha256(pathlib.Path(program(EIR)).read_bytes()).hexdigest(),
            "valkey": "Valkey " + version(program(VALKEY)),
            "machine": _hardware()}
