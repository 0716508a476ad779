"""AOF files: helpers that create, read and damage them."""
import glob
import os
import re
import subprocess
from typing import Any, Optional

import eirtest
from eirtest import wait_until

MANIFEST = "appendonlydir/appendonly.aof.manifest"
BASE = "appendonlydir/appendonly.aof.1.base.rdb"
INCREMENT = "appendonlydir/appendonly.aof.1.incr.aof"
REPLICATION_ID = "ab" * 20


def records(*lines: str) -> bytes:
    """Encodes each line as a command; a line that begins with # is an annotation."""
    def record(words: list[bytes]) -> bytes:
        return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(w), w) for w in words)
    return b"".join(line.encode() + b"\r\n" if line[0] == "#" else record(line.encode().split())
                    for line in lines)


def snapshot(created: int, offset: Optional[int] = None, **keys: str) -> bytes:
    """Builds an RDB file of short strings, without a checksum. With `offset`, the file records that
    replication offset under REPLICATION_ID."""
    def text(word: str) -> bytes:
        return bytes([len(word)]) + word.encode()
    fields = {"ctime": str(created)}
    if offset is not None:
        fields |= {"repl-stream-db": "0", "repl-id": REPLICATION_ID, "repl-offset": str(offset)}
    head = b"".join(b"\xfa" + text(name) + text(value) for name, value in fields.items())
    pairs = b"".join(b"\0" + text(key) + text(value) for key, value in keys.items())
    return b"VALKEY080%b\xfe\0%b\xff" % (head, pairs) + bytes(8)


class TestCase(eirtest.TestCase):
    """A test case with a server that has `appendonly yes` and is not started yet."""

    def setUp(self) -> None:
        super().setUp()
        self.server: Any = self.new_server(appendonly="yes")

    def path(self, name: str) -> str:
        return os.path.join(self.server.folder, name)

    def names(self, pattern: str) -> list[str]:
        return sorted(glob.glob(self.path(pattern)))

    def get(self, name: str) -> bytes:
        with open(self.path(name), "rb") as file:
            return file.read()

    def put(self, name: str, data: bytes) -> None:
        os.makedirs(os.path.dirname(self.path(name)), exist_ok=True)
        with open(self.path(name), "wb") as file:
            file.write(data)

    def put_log(self, *increments: bytes, base: Optional[bytes] = None) -> None:
        for name in self.names("appendonlydir/*.incr.aof") + self.names(BASE):
            os.remove(name)
        lines = ""
        if base is not None:
            lines += "file appendonly.aof.1.base.rdb seq 1 type b\n"
            self.put(BASE, base)
        for number, data in enumerate(increments, 1):
            lines += "file appendonly.aof.%d.incr.aof seq %d type i\n" % (number, number)
            self.put("appendonlydir/appendonly.aof.%d.incr.aof" % number, data)
        self.put(MANIFEST, lines.encode())

    def write_log(self, *lines: str) -> bytes:
        """Starts the server with appendfsync always, runs each command, and stops the server.
        Returns the contents of the incremental AOF file."""
        self.server.options["appendfsync"] = "always"
        self.server.start()
        for line in lines:
            self.server.call(*line.split())
        self.assertEqual(self.server.stop(), 0)
        return self.get(INCREMENT)

    def loads_to(self, **keys: str) -> None:
        """Starts the server, checks that it has exactly these strings, and stops it."""
        with self.server.start().client() as client:
            found = {key.decode(): client.text("GET", key) for key in client.call("KEYS", "*")}
        self.assertEqual(found, keys)
        self.assertEqual(self.server.stop(), 0)

    def refused(self, *parts: str) -> None:
        """Checks that the server refuses to start, logs why, and changes no file."""
        def files() -> dict[str, bytes]:
            return {name: self.get(name) for name in self.names("*/*") + self.names("*.rdb")}
        before = files()
        said = self.refuse_to_start(self.server)
        for part in parts:
            self.assertIn(part, said)
        self.assertNotIn("Ready to accept", said)
        self.assertEqual(files(), before)


def choose(server: Any, source: str) -> None:
    """Runs the repair command that a refused start logged for the "AOF" or the "snapshot"."""
    folder, command = re.findall("To start from the %s.* run in (.*): (.*)" % source,
                                 server.log())[-1]
    subprocess.run(command, shell=True, cwd=folder, check=True)


def wait_rewritten(server: Any) -> None:
    def is_idle() -> bool:
        info = server.client().info("persistence")
        return bool(info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0")
    wait_until(is_idle, what="the rewrite ends")


def rewrite(server: Any) -> None:
    wait_rewritten(server)
    server.call("BGREWRITEAOF")
    wait_rewritten(server)
    assert server.client().info("persistence")["aof_last_bgrewrite_status"] == "ok"
