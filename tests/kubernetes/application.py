"""The scenario's application: it writes keys without a pause, and later looks for each of them."""
import collections
import dataclasses
import socket
import ssl
import threading
import time
from typing import Optional

from resp_client import Client, ClusterClient, ReplyError

PORT, PROXY_PORT = 6379, 6380
# The errors that a client may get while nodes stop, start or change roles. Any other error fails
# the current step of the test scenario.
TRANSIENT = ("CLUSTERDOWN", "TRYAGAIN", "LOADING", "MASTERDOWN", "READONLY", "MOVED")


@dataclasses.dataclass
class Login:
    """How to connect to the cluster of a Helm release. A test may change `password` while the
    writing client runs."""
    service: str
    password: Optional[str]
    tls: Optional[ssl.SSLContext]

    def connect(self, host: str = "", timeout: float = 10, port: int = PORT) -> Client:
        return Client(port, host or self.service, timeout, password=self.password, tls=self.tls)


class Connections(ClusterClient):
    def __init__(self, login: Login) -> None:
        super().__init__([PORT], login.service)
        self.login = login

    def client(self, address: tuple[str, int]) -> Client:
        if address not in self.clients:
            self.clients[address] = self.login.connect(address[0], timeout=2)
        return self.clients[address]


class Writer(threading.Thread):
    """Sets key:N to N for N = 0, 1, ... It repeats a write until that is acknowledged, and never
    afterwards. It uses neither WAIT nor synchronous commands."""

    def __init__(self, login: Login) -> None:
        super().__init__(daemon=True)
        self.login = login
        self.acknowledged = 0
        self.longest_pause = 0.0
        self.errors: collections.Counter[str] = collections.Counter()
        self.stopping = threading.Event()

    def run(self) -> None:
        connections, last = Connections(self.login), time.monotonic()
        while not self.stopping.wait(0.005):
            try:
                connections.call("SET", f"key:{self.acknowledged}", self.acknowledged, seconds=0.5)
            except (OSError, ReplyError) as error:
                if isinstance(error, ReplyError) and error.code not in TRANSIENT:
                    self.errors[str(error)] += 1
                connections.close()
                connections = Connections(self.login)
                continue
            now = time.monotonic()
            self.longest_pause, last = max(self.longest_pause, now - last), now
            self.acknowledged += 1
        connections.close()


class Caller(threading.Thread):
    """Opens one connection after another through the Service, and counts those that fail."""

    def __init__(self, login: Login) -> None:
        super().__init__(daemon=True)
        self.address = socket.gethostbyname(login.service), PORT
        self.connections = 0
        self.errors: collections.Counter[str] = collections.Counter()
        self.stopping = threading.Event()

    def run(self) -> None:
        while not self.stopping.wait(0.01):
            try:
                socket.create_connection(self.address, timeout=5).close()
                self.connections += 1
            except OSError as error:
                self.errors[str(error)] += 1


def lost_keys(login: Login, numbers: range) -> list[int]:
    """Reads key:N for each N in `numbers`. Returns the numbers whose key is missing or has a wrong
    value."""
    lost = []
    asked = {"": list(numbers)}
    while asked:
        host, waiting = asked.popitem()
        with login.connect(host) as client:
            for start in range(0, len(waiting), 1000):
                batch = waiting[start:start + 1000]
                replies = client.pipeline([("GET", f"key:{number}") for number in batch])
                for number, reply in zip(batch, replies):
                    if isinstance(reply, ReplyError):
                        if reply.code != "MOVED":
                            raise reply
                        owner = str(reply).split()[2].rsplit(":", 1)[0]
                        asked.setdefault(owner, []).append(number)
                    elif reply != b"%d" % number:
                        lost.append(number)
    return sorted(lost)
