"""A primary that sends a replica the snapshot and the commands that a test chooses."""
import socket
from typing import Any

STREAM_ID = b"1" * 40


class MockPrimary:
    def __init__(self, snapshot: bytes) -> None:
        self.snapshot = snapshot
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.listener.settimeout(60)
        self.address = self.listener.getsockname()
        self.link: Any = None

    def close(self) -> None:
        self.hang_up()
        self.listener.close()

    def hang_up(self) -> None:
        if self.link:
            self.link.close()

    def read(self) -> Any:
        """Reads the replica's next request, and returns its arguments. Returns None when the
        connection has ended."""
        line = b"\n"
        while line == b"\n":
            line = self.link.readline()
        if not line:
            return None
        sizes = (int(self.link.readline()[1:]) for _ in range(int(line[1:])))
        return [self.link.read(size + 2)[:-2] for size in sizes]

    def send(self, data: bytes) -> None:
        self.link.write(data)
        self.link.flush()

    def accept(self) -> Any:
        """Accepts a replica, answers its handshake, and returns the arguments of its PSYNC."""
        self.hang_up()
        with self.listener.accept()[0] as connection:
            connection.settimeout(60)
            self.link = connection.makefile("rwb")
        while (request := self.read())[0] != b"PSYNC":
            self.send(b"+OK\r\n")
        return request[1:]

    def send_snapshot(self) -> None:
        self.send(b"+FULLRESYNC %s 0\r\n$%d\r\n%s" % (STREAM_ID, len(self.snapshot), self.snapshot))

    def sync_in_full(self) -> None:
        self.send_snapshot()
        assert self.read()[:3] == [b"REPLCONF", b"ACK", b"0"]

    def acknowledged_until_the_end(self) -> int:
        return max(int(offset) for request in iter(self.read, None) for offset in request[2::2])
