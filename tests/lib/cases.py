"""Runs the unittest cases of one file that EIR_DEPTH selects, each within a time limit.

tools/test passes its instructions as JSON in EIR_ORDER (see tools/testlib/process.py). It gets back
the cases that it must run with no other test beside them: those marked `quiet`, and those that only
ran out of time. Without EIR_ORDER all cases run here, and running out of time is a failure like any
other."""
import fnmatch
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
import traceback
import unittest

import resp_client
from waiting import OutOfTime

SKIPPED = 77
DEPTHS = ("usual", "all", "soak")
DEPTH = DEPTHS.index(os.environ.get("EIR_DEPTH", "usual"))
TIMEOUTS = (OutOfTime, TimeoutError, subprocess.TimeoutExpired)
CRASH = re.compile(r"BUG REPORT START|ensure failed|(?:ERROR|WARNING): \w+Sanitizer"
                   r"|\.[ch]:\d+:\d+: runtime error")


def from_depth(depth, *exceptions):
    """Marks a case or class that runs only if EIR_DEPTH is at least `depth`. `exceptions` names
    cases of the class, possibly inherited, to which the mark does not apply."""
    def decorate(decorated):
        assert all(hasattr(decorated, name) for name in exceptions)
        decorated.eir_depths = (*getattr(decorated, "eir_depths", ()),
                                (DEPTHS.index(depth), exceptions))
        return decorated
    return decorate


long = from_depth("all")
soak = from_depth("soak")


def long_except(*names):
    return from_depth("all", *names)


def soak_except(*names):
    return from_depth("soak", *names)


def quiet(decorated):
    """Marks a case or class whose result depends on a quiet machine. It runs alone."""
    decorated.eir_quiet = True
    return decorated


def by_depth(*values):
    """Picks a number of seeds or rounds by how thorough the test run is: the first value normally,
    the second with --all, and the third, if given, with --soak."""
    return values[min(DEPTH, len(values) - 1)]


def name_of(case):
    return case.id().split()[0].removeprefix("__main__.")


def has_mark(case, mark):
    return hasattr(case, mark) or hasattr(getattr(case, case._testMethodName), mark)


def depth_of(case):
    marks = [mark for owner in (case, getattr(case, case._testMethodName))
             for mark in getattr(owner, "eir_depths", ())]
    return max((depth for depth, exceptions in marks if case._testMethodName not in exceptions),
               default=0)


def flatten(suite):
    for item in suite:
        yield from flatten(item) if isinstance(item, unittest.TestSuite) else [item]


def only_ran_out_of_time(case, error):
    """Whether a timeout is the only reason why the case failed. Call it before the case cleans up.
    It is false if a server has died, which also makes a test time out, and if the timeout came
    while another failure was being handled."""
    if not isinstance(error, TIMEOUTS):
        return False
    if isinstance(error, TimeoutError) and resp_client.sent.was_last_for_data:
        return False
    while error := error.__context__:
        if not isinstance(error, TIMEOUTS):
            return False
    if any(server.process and not server.is_running() and not server.was_ended
           for server in getattr(case, "_servers", [])):
        return False
    # Search all logs in the temporary directory for a crash, to include servers that a tool has
    # started.
    logs = pathlib.Path(tempfile.gettempdir()).rglob("*.log")
    return not any(CRASH.search(log.read_text(errors="replace")) for log in logs if log.is_file())


class Result(unittest.TextTestResult):
    """A unittest result that lists test cases which merely timed out separately from those which
    failed."""
    order = {}

    def __init__(self, *words, **options):
        super().__init__(*words, **options)
        self.late, self.seconds = [], {}
        self.case = None

    def problem_count(self):
        return len(self.failures) + len(self.errors)

    def startTest(self, case):
        super().startTest(case)
        self.case, self.problems_before = case, self.problem_count()
        self.started = time.monotonic(), sum(os.times()[:4])
        limit = self.order.get("seconds", 0)
        signal.setitimer(signal.ITIMER_REAL, limit, limit)

    def stopTest(self, case):
        signal.setitimer(signal.ITIMER_REAL, 0)
        self.case = None
        self.seconds[name_of(case)] = [round(time.monotonic() - self.started[0], 1),
                                       round(sum(os.times()[:4]) - self.started[1], 1)]
        if case in self.late and self.problem_count() > self.problems_before:
            self.late.remove(case)
        elif case in self.late:
            self.testsRun -= 1  # the case will be repeated, and is counted then
        super().stopTest(case)

    def is_late(self, case, error):
        if not (error and case is self.case and self.order.get("defers")
                and only_ran_out_of_time(case, error[1])):
            return False
        print("ran out of time\n" + "".join(traceback.format_exception(*error)), file=sys.stderr)
        if case not in self.late:
            self.late.append(case)
        return True

    def addFailure(self, case, error):
        if not self.is_late(case, error):
            super().addFailure(case, error)

    def addError(self, case, error):
        if not self.is_late(case, error):
            super().addError(case, error)

    def addSubTest(self, case, subtest, error):
        if not self.is_late(case, error):
            super().addSubTest(case, subtest, error)


def end_case(*_):
    raise OutOfTime("the case has reached its time limit")


def watch_threads():
    """A list that gets the failed assertions of other threads, which unittest does not see."""
    failures, show = [], threading.excepthook

    def note(event):
        show(event)
        if issubclass(event.exc_type, AssertionError):
            failures.append(event.exc_value)
    threading.excepthook = note
    return failures


def choose(patterns):
    """Returns the test cases to run. Without patterns, EIR_DEPTH (usual, all or soak) selects them.
    A case that a pattern matches, by class, name or both, runs whatever EIR_DEPTH says."""
    cases = list(flatten(unittest.defaultTestLoader.loadTestsFromModule(sys.modules["__main__"])))
    if not patterns:
        return [case for case in cases if depth_of(case) <= DEPTH]

    def fits(case, pattern):
        return fnmatch.filter([name_of(case), *name_of(case).split(".")], pattern)
    for pattern in patterns:
        if not any(fits(case, pattern) for case in cases):
            sys.exit("%s has no case %s" % (sys.argv[0], pattern))
    return [case for case in cases if any(fits(case, pattern) for pattern in patterns)]


def main():
    """Runs the cases of the calling file; exits with 77 when every one was skipped."""
    order = Result.order = json.loads(os.environ.pop("EIR_ORDER", "{}"))
    cases = [case for case in choose(sys.argv[1:]) if name_of(case) not in order.get("done", ())]
    cases = cases[order.get("part", 0)::order.get("parts", 1)]
    deferred = [case for case in cases if order.get("defers") and has_mark(case, "eir_quiet")]
    signal.signal(signal.SIGALRM, end_case)
    thread_failures = watch_threads()
    result = unittest.TextTestRunner(verbosity=2, resultclass=Result).run(
        unittest.TestSuite(case for case in cases if case not in deferred))
    for case, reason in result.skipped:  # summary.py reads the lines printed here
        print("\nSkipped %s: %s" % (name_of(case), reason))
    if order:
        with open(order["report"], "w", encoding="utf-8") as file:
            json.dump({"quiet": list(map(name_of, deferred)), "seconds": result.seconds,
                       "late": list(map(name_of, result.late))}, file)
    if result.failures or result.errors or result.unexpectedSuccesses or thread_failures:
        sys.exit(1)
    sys.exit(SKIPPED if 0 < result.testsRun == len(result.skipped) else 0)
