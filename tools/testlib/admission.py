"""Admission control for tests of real processes.

Most of them wait, but some keep several processes busy. A fixed number of those at a time leaves
each process a twentieth of a core, and then timeouts of the servers and of the tests run out. A
longer run queue does no more work than a short one, so a test starts only while the queue is short.
"""
import contextlib
import glob
import os
import threading
import time
from collections.abc import Callable, Iterator

# For each core: so many tests run whatever the load is, which other programs may cause.
TESTS_MIN = 2
# For each core: no further test starts while more threads than this are runnable.
RUNNABLE_MAX = 3
SAMPLE_SECONDS = 0.3
SAMPLE_WEIGHT = 0.25  # of the latest sample in the moving average


def runnable_count() -> int:
    """Counts the threads that run or wait for a core. The kernel's own count will not do: it
    includes those of the lowest priority, which hinder nobody, and those outside a container."""
    count = 0
    for path in glob.glob("/proc/[0-9]*/task/*/stat"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(path, "rb") as file:
            fields = file.read().rpartition(b")")[2].split()  # from field 3 of proc_pid_stat(5)
            count += fields[:1] == [b"R"] and int(fields[38]) != os.SCHED_IDLE
    return count


class Admission:
    def __init__(self, cores: int, sample: Callable[[], int] = runnable_count) -> None:
        self.cores, self.sample = cores, sample
        self.turn = threading.Lock()  # held by the test that starts next
        self.running: set[int] = set()  # the threads whose tests run
        self.runnable = 0.0

    def wait_for_room(self) -> None:
        while len(self.running) >= TESTS_MIN * self.cores:
            self.runnable += (self.sample() - self.runnable) * SAMPLE_WEIGHT
            if self.runnable <= RUNNABLE_MAX * self.cores:
                self.runnable += 1  # the new test, which no sample has seen yet
                return
            time.sleep(SAMPLE_SECONDS)

    @contextlib.contextmanager
    def admitted(self) -> Iterator[None]:
        with self.turn:
            self.wait_for_room()
            self.running.add(threading.get_ident())
        try:
            yield
        finally:
            self.running.remove(threading.get_ident())
