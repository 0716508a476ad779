"""How long tests took, so that the longest start first, also in a fresh clone.

The figures decide the order, into how many processes a file's cases are divided, and what is too
slow for --quick. Stale ones cost time, and change no result. A test of real processes always gets a
figure, so one without it is new, and starts early in case it is long.
"""
import dataclasses
import math
import os

from . import ROOT
from .catalog import Test, text_of

PATH = os.path.join(ROOT, "tests", "durations.txt")
HEADING = "# Seconds, depth and name of the slower tests. `tools/test --record` writes this file.\n"
SECONDS_MIN = 1.5
PART_SECONDS = 60

# Maps (depth, test name) to the test's duration in seconds. The depth, "usual" or "all", says how
# thorough the test run is.
Durations = dict[tuple[str, str], float]


def read() -> Durations:
    rows = (line.split(None, 2) for line in text_of(PATH).splitlines()[1:])
    return {(depth, name): float(seconds) for seconds, depth, name in rows}


def record(measured: Durations, known: list[Test]) -> None:
    """Saves the measured test durations. Tests in `known` that have not run keep their earlier
    durations."""
    seconds_min = {test.name: 0 if test.waits else SECONDS_MIN for test in known}
    with_old = {**read(), **measured}
    with open(PATH, "w", encoding="utf-8") as file:
        file.write(HEADING)
        for (depth, name), seconds in sorted(with_old.items()):
            if seconds >= seconds_min.get(name, math.inf):
                file.write("%4.0f %s %s\n" % (seconds, depth, name))


def key_of(test: Test) -> tuple[str, str]:
    is_deep = test.has_cases and test.environment.get("EIR_DEPTH", "usual") != "usual"
    return "all" if is_deep else "usual", test.name


def longest_first(tests: list[Test], durations: Durations) -> list[Test]:
    """Sorts the tests by expected duration, longest first. A slow test file is split into parts
    that run in parallel, or it would still be running after all others have ended."""
    timed = []
    for test in tests:
        guess = durations.get(("usual", test.name), PART_SECONDS if test.waits else 1)
        seconds = max(durations.get(key_of(test), guess), 1)
        parts = math.ceil(seconds / PART_SECONDS) if test.has_cases and not test.cases else 1
        timed += [(seconds / parts, dataclasses.replace(test, part=part, parts=parts))
                  for part in range(parts)]
    return [test for _, test in sorted(timed, key=lambda pair: -pair[0])]
