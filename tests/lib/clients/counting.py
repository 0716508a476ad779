"""Clients that write as fast as they can, and record what was acknowledged.

Each increments its own key, a pipeline at a time. The writes form one sequence, so a server that
has the last acknowledged value has every write before it."""
import socket
import threading

from resp_client import encode
from waiting import pace

PIPELINE = 100


class Counter(threading.Thread):
    """Sends INCR for one key, until end() or until the server disconnects."""

    def __init__(self, server, key, pipeline=PIPELINE, is_paced=False):
        super().__init__(daemon=True)
        self.key = key
        self.requests = encode("INCR", key) * pipeline
        self.pipeline = pipeline
        self.is_paced = is_paced
        self.client = server.client(timeout=60.0)
        self.acknowledged = 0
        self.errors = []

    def run(self):
        connection = self.client.socket
        try:
            # Sends two pipelines, so that one is under way while the other is answered.
            connection.sendall(self.requests * 2)
            lines, rest = 0, b""
            while True:
                part = connection.recv(1 << 16)
                if not part:
                    return
                *answers, rest = (rest + part).split(b"\r\n")
                self.take(answers)
                lines += len(answers)
                for _ in range(lines // self.pipeline):
                    connection.sendall(self.requests)
                lines %= self.pipeline
                if self.is_paced:
                    pace(0.01)
        except OSError:
            pass

    def take(self, answers):
        numbers = [answer for answer in answers if answer.startswith(b":")]
        self.errors += [answer.decode() for answer in answers if not answer.startswith(b":")]
        if numbers:
            self.acknowledged = int(numbers[-1][1:])

    def end(self):
        try:
            self.client.socket.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass  # the server has already closed the connection
        self.join()
        self.client.close()


def begin(server, count, pipeline=PIPELINE):
    counters = [Counter(server, "counter:%d" % number, pipeline) for number in range(count)]
    for counter in counters:
        counter.start()
    return counters


def missing(counters, server):
    """Acknowledged writes that this server does not have."""
    with server.client() as client:
        found = [int(client.call("GET", counter.key) or 0) for counter in counters]
    return sum(max(0, counter.acknowledged - there) for counter, there in zip(counters, found))
