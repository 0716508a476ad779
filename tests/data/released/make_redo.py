"""Writes the sample of an AOF with a redo file: make_redo.py DIRECTORY, with tests/lib on
PYTHONPATH."""
import pathlib
import shutil
import sys

import eirtest
from hosts.slow_disk import SlowDisk


def main(target: str) -> None:
    with SlowDisk() as disk:
        server = eirtest.Server(environment=disk.environment, appendonly="yes").start()
        client = server.client()
        client.call("RPUSH", "list", "synced")
        client.call("WAITAOF", 1, 0, 0)
        disk.take(1000)
        client.call("RPUSH", "list", "truncated")
        client.call("WAITAOF", 1, 0, 500)  # starts the AOF fsync that the next line makes fail
        disk.fail(1)
        disk.hold_writes(True)
        disk.take(0)
        eirtest.wait_until(disk.held_writes)
        server.kill()
        shutil.copytree(pathlib.Path(server.folder, "appendonlydir"),
                        pathlib.Path(target, "appendonlydir"), ignore=shutil.ignore_patterns(".*"))
        server.cleanup()


if __name__ == "__main__":
    main(sys.argv[1])
