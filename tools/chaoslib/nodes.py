"""Manages the server processes of a chaos run. Each starts in its own network namespace, and ends
when the tool's process does."""
import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from resp_client import Client, ReplyError

from . import Failure
from .network import Network, address_of

PORT, BUS_PORT = 6379, 16379
PROXY_PORT = 6381
PRIMARY_PORT, SENTINEL_PORT = 6380, 26379  # these ports are used in standalone client mode
# The command that makes a node in standalone client mode show its cluster to the client.
CLUSTER_VIEW = "CLIENT", "CAPA", "cluster-view"
REPLY_SECONDS = 5.0
STOP_SECONDS = 60.0

# What a request to a node raises while the node is down, busy or in another role.
NOT_NOW = (OSError, ReplyError)


class Workspace(NamedTuple):
    directory: str
    pipe: int  # the workspace's directory is removed once no process has this pipe open


@contextlib.contextmanager
def workspace() -> Iterator[Workspace]:
    """A temporary directory. Another process removes it, so that happens after SIGKILL too."""
    directory = tempfile.mkdtemp(prefix="eir-chaos-")
    with subprocess.Popen(["sh", "-c", 'read -r _; rm -rf -- "$0"', directory],
                          stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL, start_new_session=True) as remover:
        assert remover.stdin
        yield Workspace(directory, remover.stdin.fileno())


def version_of(program: str) -> str:
    try:
        done = subprocess.run([program, "--version"], capture_output=True, text=True, timeout=30,
                              stdin=subprocess.DEVNULL, errors="replace", check=True)
    except (OSError, subprocess.SubprocessError) as error:
        raise Failure("cannot run %s: %s" % (program, error)) from error
    return done.stdout.strip()


class Node:
    def __init__(self, index: int, command: list[str], network: Network, space: Workspace,
                 name: str = "node") -> None:
        self.index, self.command, self.network, self.space = index, command, network, space
        self.address = address_of(index)
        self.directory = os.path.join(space.directory, "%s-%d" % (name, index))
        self.log_path = self.directory + ".log"
        # The node's server process; None if it was ended on purpose.
        self.process: subprocess.Popen[bytes] | None = None
        self.is_halted = False  # the process is paused, or is being ended
        self.crashes: list[str] = []  # this node's crashes that the run's history does not have yet

    def __str__(self) -> str:
        return "node %d" % self.index

    def note(self, text: str) -> None:
        """Adds a line to the node's log, so that faults can be read beside their effects."""
        now = time.time()
        with open(self.log_path, "a", encoding="utf-8") as log:
            log.write("chaos: %s.%03d %s\n" % (time.strftime("%H:%M:%S", time.localtime(now)),
                                               now % 1 * 1000, text))

    def log_end(self, lines: int = 5) -> str:
        with open(self.log_path, encoding="utf-8", errors="replace") as log:
            return "".join(log.readlines()[-lines:])

    def start(self) -> None:
        """Starts the server. Call this from the main thread, because the kernel kills the server
        when the thread that started it ends."""
        assert self.process is None
        self.is_halted = False
        os.makedirs(self.directory, exist_ok=True)
        with open(self.log_path, "ab") as log, self.network.inside(self.index):
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *self.command], cwd=self.directory,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, pass_fds=[self.space.pipe],
                start_new_session=True)

    def has_crashed(self) -> bool:
        """Whether the server exited by itself. That is recorded once; it can then be restarted."""
        if self.process is None or self.process.poll() is None:
            return False
        self.crashes.append("%s ended with status %d:\n%s"
                            % (self, self.process.returncode, self.log_end()))
        self.process = None
        return True

    def has_stopped(self) -> bool:
        """Whether the server has exited after being sent SIGTERM. This call does not block."""
        if self.process and self.process.poll() is not None:
            if self.process.returncode in (0, -signal.SIGTERM):
                self.process = None
            self.has_crashed()
        return self.process is None

    def is_up(self) -> bool:
        return self.process is not None and not self.is_halted

    def signal(self, number: int) -> None:
        self.is_halted = number != signal.SIGCONT
        if self.process:
            self.process.send_signal(number)

    def kill(self) -> None:
        """Kills the server and its child processes, such as one that writes a snapshot."""
        if self.has_crashed() or self.process is None:
            return
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        self.process = None

    def stop(self) -> None:
        if self.has_crashed() or self.process is None:
            return
        self.signal(signal.SIGTERM)
        try:
            if self.process.wait(STOP_SECONDS) in (0, -signal.SIGTERM):
                self.process = None
        except subprocess.TimeoutExpired:
            self.crashes.append("%s still ran %d s after SIGTERM" % (self, STOP_SECONDS))
        self.kill()

    def wipe(self) -> None:
        assert self.process is None
        shutil.rmtree(self.directory, ignore_errors=True)

    def connect(self, seconds: float = REPLY_SECONDS) -> Any:
        client = Client(PORT, self.address, timeout=seconds)
        if "--cluster-client-mode" in self.command:
            client.call(*CLUSTER_VIEW)
        return client

    def call(self, *words: object) -> Any:
        with self.connect() as client:
            return client.call(*words)

    def attempt(self, *words: object) -> Any:
        """Sends a command and returns its reply. If the node cannot serve it now, returns the
        exception instead of raising it."""
        try:
            return self.call(*words)
        except NOT_NOW as error:
            return error

    def info(self, section: str) -> dict[str, str]:
        with self.connect() as client:
            return dict(client.info(section))

    def id(self) -> str:
        return str(self.call("CLUSTER", "MYID").decode())
