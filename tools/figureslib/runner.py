"""Runs one measurement in a process group and a directory of its own, for a bounded time.

Whatever it does, its servers and files are gone afterwards, and the figures that it had finished
are kept."""
import contextlib
import ctypes
import multiprocessing
import os
import signal
import tempfile
import time
import traceback
from collections.abc import Callable
from multiprocessing.connection import Connection
from typing import NamedTuple

from .servers import Figure, Figures
from .sizes import Sizes

PR_SET_PDEATHSIG = 1
TICK_S = 15


class Measurement(NamedTuple):
    name: str
    measure: Callable[[Sizes], Figures]
    seconds: int  # the measurement's duration at full size, on two idle CPU cores


class Failure(Exception):
    pass


def _child(measurement: Measurement, sizes: Sizes, folder: str, parent: Connection) -> None:
    """Runs a measurement in a child process. Sends the parent each measured figure, and then None
    on success or the traceback of a failure."""
    os.setsid()
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    os.environ["TMPDIR"] = tempfile.tempdir = folder
    try:
        for figure in measurement.measure(sizes):
            parent.send(figure)
        parent.send(None)
    except Exception:
        parent.send(traceback.format_exc(limit=-3).strip())


def _follow(child: Connection, seconds_max: float, take: Callable[[Figure], None],
            tick: Callable[[float], None]) -> None:
    start = time.monotonic()
    while (left := start + seconds_max - time.monotonic()) > 0:
        if not child.poll(min(left, TICK_S)):
            tick(time.monotonic() - start)
            continue
        try:
            message = child.recv()
        except EOFError:
            raise Failure("its process has died") from None
        if message is None:
            return
        if isinstance(message, str):
            raise Failure(message)
        take(message)
    raise Failure("it did not end within %g s" % seconds_max)


def run(measurement: Measurement, sizes: Sizes, seconds_max: float, take: Callable[[Figure], None],
        tick: Callable[[float], None]) -> None:
    """Runs a measurement in a child process. Calls `take` with each figure measured, and `tick` now
    and then in between. Raises Failure if the measurement fails."""
    ours, theirs = multiprocessing.Pipe(duplex=False)
    with ours, tempfile.TemporaryDirectory(prefix="figures-", ignore_cleanup_errors=True) as folder:
        child = multiprocessing.get_context("fork").Process(
            target=_child, args=(measurement, sizes, folder, theirs))
        child.start()
        assert child.pid
        theirs.close()
        try:
            _follow(ours, seconds_max, take, tick)
        finally:
            child.kill()
            with contextlib.suppress(ProcessLookupError):
                os.killpg(child.pid, signal.SIGKILL)
            child.join()
