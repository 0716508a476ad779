"""Runs tests in three queues, and logs their results for tests/lib/summary.py.

Tests of real processes mostly wait, so many run at once. What computes runs beside them at the
lowest priority, and takes only the time that they leave. When both queues are empty, the cases that
need a quiet machine and those that have run out of time run one by one.
"""
import collections
import contextlib
import dataclasses
import json
import os
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import TextIO

from . import durations, process
from .admission import Admission
from .catalog import Test

CORES = len(os.sched_getaffinity(0))
BUILD_SECONDS_MAX = 3600
OUTPUT_SHOWN = 12000  # how many final characters of a test's output are printed; its log has all


class Schedule:
    def __init__(self, build: str, log: TextIO, waiting_max: int) -> None:
        self.build, self.log, self.waiting_max = build, log, waiting_max
        self.interrupt = threading.Event()
        self.admission = Admission(CORES)
        self.lock = threading.Lock()  # guards all the attributes below
        # The tests that must run with no other test beside them. Each is paired with a flag that
        # says whether it is being retried.
        self.alone: list[tuple[Test, bool]] = []
        self.measured: durations.Durations = collections.defaultdict(float)
        self.done_count = self.total_count = 0
        self.waiting_ended: float | None = None

    def unhindered_seconds(self) -> float:
        """Returns the time that counts towards the time limits of CPU-bound tests. It stays 0 until
        the real-time tests, which may take the CPU from them, have finished."""
        return 0 if self.waiting_ended is None else time.monotonic() - self.waiting_ended

    def execute(self, test: Test, is_alone: bool = False) -> process.Outcome:
        clock: Callable[[], float] = time.monotonic
        if not test.waits and not is_alone:
            clock = self.unhindered_seconds
        return process.run(test, self.build, is_alone=is_alone, clock=clock,
                           interrupt=self.interrupt)

    def note(self, test: Test, outcome: process.Outcome, is_repetition: bool = False) -> None:
        # A CPU-bound test is measured by its processor time, because the rest of its elapsed time
        # is due to other processes.
        seconds = outcome.seconds if test.waits else outcome.cpu_seconds
        if not test.cases and not is_repetition:
            self.measured[durations.key_of(test)] += seconds
        print(json.dumps({"name": "%s / %s" % (test.suites[0], test.title), "test": test.name,
                          "result": outcome.result, "duration": seconds,
                          "cpu": outcome.cpu_seconds, "cases": outcome.report.get("seconds", {}),
                          "is_repetition": is_repetition, "stdout": outcome.output}),
              file=self.log, flush=True)
        self.done_count += 1
        shown = "LATE" if outcome.result == "OK" and outcome.report.get("late") else outcome.result
        print("%4d/%d %-7s %6.1f s  %s" % (self.done_count, self.total_count, shown,
                                           seconds, test.title), flush=True)
        if shown not in ("OK", "SKIP"):
            print(outcome.output[-OUTPUT_SHOWN:], flush=True)

    def run_beside_others(self, test: Test) -> None:
        with self.admission.admitted() if test.waits else contextlib.nullcontext():
            outcome = self.execute(test)
        later = [(dataclasses.replace(test, cases=(case,), part=0, parts=1), reason == "late")
                 for reason in ("quiet", "late") for case in outcome.report.get(reason, [])]
        if outcome.only_ran_out_of_time and not test.has_cases:
            outcome.result = "LATE"
            later = [(test, True)]
        with self.lock:
            self.alone += later
            self.total_count += len(later)
            self.note(test, outcome)

    def build_for(self, tests: list[Test], is_alone: bool) -> bool:
        targets = sorted({target for test in tests for target in test.targets})
        if not targets:
            return True
        print("Building %s" % (", ".join(map(os.path.basename, targets)) if len(targets) < 5
                               else "%d programs" % len(targets)), flush=True)
        step = Test("build", ("build",), ("ninja", "--quiet", *targets), {}, BUILD_SECONDS_MAX)
        outcome = self.execute(step, is_alone)
        with self.lock:
            if outcome.result == "OK":
                warnings = outcome.output.removeprefix("ninja: no work to do.\n")
                print(warnings, end="", flush=True)
            else:
                self.note(step, outcome)
        return outcome.result == "OK"

    def run_queue(self, tests: list[Test], at_once: int) -> None:
        with ThreadPoolExecutor(at_once) as pool:
            list(pool.map(self.run_beside_others, tests))

    def compute(self, tests: list[Test]) -> None:
        if self.build_for(tests, is_alone=False):
            self.run_queue(tests, CORES)

    def run(self, tests: list[Test]) -> None:
        """Starts the tests in the given order."""
        self.total_count = len(tests)
        waiting = [test for test in tests if test.waits]
        if not self.build_for(waiting, is_alone=True):
            return
        with ThreadPoolExecutor(1) as pool:
            computing = pool.submit(self.compute, [test for test in tests if not test.waits])
            try:
                self.run_queue(waiting, self.waiting_max)
            finally:
                self.waiting_ended = time.monotonic()
            computing.result()
        for test, is_repetition in self.alone:
            self.note(test, self.execute(test, is_alone=True), is_repetition)
