"""Network namespaces, links between them and their packet filters, for tests and tools/chaos.

No namespace has a name or a link to the machine's network, so the kernel removes all of it when the
last process that uses it has ended, however that happens. Each thread is in one namespace, which
its new threads, processes and sockets inherit."""
import ctypes
import os
import subprocess
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import TypeVar

CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
CURRENT = "/proc/thread-self/ns/net"

Result = TypeVar("Result")
_libc = ctypes.CDLL(None, use_errno=True)


class NamespaceError(Exception):
    """An operation on a namespace has failed."""


class Unavailable(NamespaceError):
    """The test's network namespaces cannot be set up on this machine, or by this user."""


def _in_new_thread(function: Callable[[], Result]) -> Result:
    """Runs `function` in a new thread. So the calling thread stays in its namespace, to which it
    might lack the privilege to return."""
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(function).result()


def _run(command: list[str], lines: Iterable[str], files: Iterable[int] = ()) -> None:
    done = subprocess.run(command, input="\n".join(lines) + "\n", text=True, check=False,
                          capture_output=True, pass_fds=tuple(files), start_new_session=True)
    if done.returncode != 0:
        raise Unavailable("%s failed: %s" % (command[0], done.stderr.strip()))


class Namespace:
    """A network namespace, kept alive by a descriptor. Other processes open it at `path`."""

    def __init__(self, path: str) -> None:
        self.descriptor = os.open(path, os.O_RDONLY)
        self.path = "/proc/%d/fd/%d" % (os.getpid(), self.descriptor)

    def close(self) -> None:
        os.close(self.descriptor)

    def enter(self) -> None:
        """Moves the calling thread into this network namespace."""
        if _libc.setns(self.descriptor, CLONE_NEWNET) != 0:
            raise NamespaceError("cannot enter a network namespace: "
                                 + os.strerror(ctypes.get_errno()))

    def call(self, function: Callable[[], Result]) -> Result:
        """Calls the function inside the namespace."""
        def enter_and_call() -> Result:
            self.enter()
            return function()
        return _in_new_thread(enter_and_call)

    def ip(self, *commands: str, files: Iterable[int] = ()) -> None:
        self.call(lambda: _run(["ip", "-batch", "-"], commands, files))

    def connect(self, link: str, other: "Namespace", address: str) -> None:
        """Adds a veth pair. Its ends are `link` here, and eth0 with `address` in `other`."""
        self.ip("link add name %s up type veth peer name eth0 netns /proc/self/fd/%d"
                % (link, other.descriptor), files=[other.descriptor])
        other.ip("link set lo up", "address add %s/24 dev eth0" % address, "link set eth0 up")

    def nft(self, *commands: str) -> None:
        """Changes the packet filters in one step. The calling thread must be in the namespace."""
        if os.stat(CURRENT).st_ino != os.fstat(self.descriptor).st_ino:
            raise NamespaceError("refusing to change packet filters outside the router's namespace")
        _run(["nft", "-f", "-"], commands)


def enter_new(allows_user_namespace: bool = False) -> Namespace:
    """Moves the calling thread into a new namespace, whose loopback interface is down. A user
    namespace gives a process other than root the privilege for that."""
    if _libc.unshare(CLONE_NEWNET) == 0 or (
            allows_user_namespace and _libc.unshare(CLONE_NEWUSER | CLONE_NEWNET) == 0):
        return Namespace(CURRENT)
    raise Unavailable("cannot create a network namespace (%s); run as root, in a container"
                      " with CAP_SYS_ADMIN and CAP_NET_ADMIN" % os.strerror(ctypes.get_errno()))


def create() -> Namespace:
    """Creates a namespace without entering it."""
    return _in_new_thread(enter_new)
