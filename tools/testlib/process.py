"""Runs one test as a process group with a temporary directory, and leaves nothing of either."""
import contextlib
import dataclasses
import glob
import json
import os
import re
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable
from typing import Any

from cases import CRASH, SKIPPED

from .catalog import Test

LOWEST_PRIORITY = ("chrt", "--idle", "0")
DIES_WITH_US = ("setpriv", "--pdeathsig", "KILL")
# Each case of a test file has its own time limit. A file that hangs is ended after this many times
# that limit.
LIMITS_OF_A_FILE = 4
GRACE_SECONDS = 5
SANITIZER_OPTIONS = {"ASAN": "", "TSAN": "", "UBSAN": "halt_on_error=1:print_stacktrace=1"}
FAILURE = re.compile(r"\.\.\. (FAIL|ERROR)|:\d+:[FE]:|Traceback|" + CRASH.pattern)


class Interrupted(Exception):
    """Raised when the whole test run is being aborted."""


@dataclasses.dataclass
class Outcome:
    result: str  # the test's result: OK, SKIP, FAIL or TIMEOUT
    output: str
    seconds: float
    cpu_seconds: float
    report: dict[str, Any]  # the report that tests/lib/cases.py has written

    @property
    def only_ran_out_of_time(self) -> bool:
        return self.result == "TIMEOUT" and not FAILURE.search(self.output)


def read(path: str) -> str:
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def environment_of(test: Test, build: str, directory: str, defers: bool) -> dict[str, str]:
    environment = {**os.environ, **test.environment, "TMPDIR": directory,
                   # Disable the timeouts of Check, the C unit test library: they also count the
                   # time in which a test waits for the CPU while other tests run.
                   "CK_TIMEOUT_MULTIPLIER": "0"}
    environment.pop("PYTHONDONTWRITEBYTECODE", None)
    environment.setdefault("PYTHONPYCACHEPREFIX", os.path.join(build, "pycache"))
    # Write sanitizer reports to files: a test would not notice a report from a program that it
    # kills anyway.
    for name, options in SANITIZER_OPTIONS.items():
        environment[name + "_OPTIONS"] = "%s:%s:log_path=%s/sanitizer" % (
            options, environment.get(name + "_OPTIONS", ""), directory)
    if test.has_cases:
        environment["EIR_ORDER"] = json.dumps({
            "part": test.part, "parts": test.parts, "seconds": test.seconds_max, "defers": defers,
            "done": test.cases_done, "report": directory + "/report"})
    return environment


def signal_group(process: subprocess.Popen[bytes], number: int) -> None:
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.killpg(process.pid, number)


def supervise(process: subprocess.Popen[bytes], must_end: Callable[[], bool]) -> tuple[bool, float]:
    """Waits for the process, and ends it if must_end() becomes true. Returns whether it ended by
    itself, and the CPU time that it and its children used."""
    # Wait for the exit without reaping the process (WNOWAIT). Until it is reaped, the id of its
    # process group cannot be reused, so signals to that group hit no unrelated process.
    watcher = threading.Thread(target=os.waitid,
                               args=(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT))
    watcher.start()
    while watcher.is_alive() and not must_end():
        watcher.join(0.5)
    has_ended = not watcher.is_alive()
    if not has_ended:
        # Send SIGTERM first: ninja and the Check test framework pass it on to the process groups
        # that they have created.
        signal_group(process, signal.SIGTERM)
        watcher.join(GRACE_SECONDS)
    signal_group(process, signal.SIGKILL)
    watcher.join()
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    return has_ended, usage.ru_utime + usage.ru_stime


def end_strays(directory: str) -> None:
    """Kills the daemons that a test has left behind. They have left its process group, so they are
    found by the TMPDIR that they have inherited."""
    mark = b"TMPDIR=" + os.fsencode(directory)
    for path in glob.glob("/proc/[0-9]*/environ"):
        with contextlib.suppress(OSError), open(path, "rb") as file:
            if mark in file.read().split(b"\0"):
                os.kill(int(path.split("/")[2]), signal.SIGKILL)


def run(test: Test, build: str, *, is_alone: bool, clock: Callable[[], float],
        interrupt: threading.Event) -> Outcome:
    """Runs a test in a child process, and returns its outcome. The test's time limit is measured by
    `clock`."""
    if interrupt.is_set():
        raise Interrupted
    command = (*DIES_WITH_US, *(() if test.waits or is_alone else LOWEST_PRIORITY),
               *test.command, *test.cases)
    started = time.monotonic()
    deadline = clock() + test.seconds_max * (LIMITS_OF_A_FILE if test.has_cases else 1)
    with tempfile.TemporaryDirectory(prefix="eir-", ignore_cleanup_errors=True) as directory:
        os.chmod(directory, 0o1777)  # some tests start servers as another user
        with open(directory + "/output", "wb") as log:
            process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=build,
                env=environment_of(test, build, directory, not is_alone), process_group=0)
        has_ended, cpu_seconds = supervise(process,
                                           lambda: interrupt.is_set() or clock() > deadline)
        if process.returncode != 0:
            end_strays(directory)
        findings = "".join(map(read, glob.glob(directory + "/sanitizer.*")))
        output = read(directory + "/output") + findings
        report = json.loads("".join(map(read, glob.glob(directory + "/report"))) or "{}")
    if interrupt.is_set():
        raise Interrupted
    result = {0: "OK", SKIPPED: "SKIP"}.get(process.returncode, "FAIL") if has_ended else "TIMEOUT"
    if has_ended and process.returncode < 0:
        output += "Ended by signal %d\n" % -process.returncode
    if CRASH.search(findings):
        result, report["late"] = "FAIL", []
    elif result == "OK" and test.has_cases and not report:
        result, output = "FAIL", output + "Exited without finishing eirtest.main()\n"
    return Outcome(result, output, time.monotonic() - started, cpu_seconds, report)
