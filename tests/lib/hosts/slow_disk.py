"""A disk for real servers whose syncs are slow or fail: slow_disk.c, and its knobs.

    with SlowDisk() as disk:
        server = Server(environment=disk.environment, appendonly="yes")
        disk.take(0.010)
"""
import mmap
import os
import tempfile

from hosts import preload

_DELAY_US, _FAILURES, _SYNCED_SIZE, _HOLDS_WRITES, _HELD_WRITES = range(5)


class SlowDisk:
    def __init__(self) -> None:
        self._folder = tempfile.TemporaryDirectory(prefix="eirtest-")
        path = os.path.join(self._folder.name, "knobs")
        with open(path, "w+b") as file:
            file.truncate(mmap.PAGESIZE)
            self._knobs = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")
        self.environment = {**preload.environment(self._folder.name, "slow_disk"),
                            "SLOW_DISK": path}

    def __enter__(self) -> "SlowDisk":
        return self

    def __exit__(self, *_: object) -> None:
        self._folder.cleanup()

    def take(self, seconds: float) -> None:
        """Sets how long a sync takes, including one that is in progress."""
        self._knobs[_DELAY_US] = int(seconds * 1e6)

    def fail(self, times: int) -> None:
        self._knobs[_FAILURES] = times

    def hold_writes(self, holds: bool) -> None:
        self._knobs[_HOLDS_WRITES] = holds

    def held_writes(self) -> int:
        return self._knobs[_HELD_WRITES]

    def synced_size(self) -> int:
        """The part of the incremental file that would survive a power loss."""
        return self._knobs[_SYNCED_SIZE]
