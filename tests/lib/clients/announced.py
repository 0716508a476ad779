"""The cluster clients of five libraries at the address of proxy-announce, each in its own process.

A driver in announced_clients/ is called with the port, and subscribes to the shard channel
NAME:{b}. For N from 0 on, it sets the key NAME:N to N and publishes N there. It prints "wrote N"
and "published N" for what was acknowledged, "heard N" for each message, and "failed" with each
error. For a line of input it scans the cluster in its library's way, and prints "found KEY" for
each of its keys, then "scanned N" with its next N. It leaves reconnecting to the library.

redis-py is that of the frameworks, since Debian 12's has no sharded subscriptions."""
import collections
import math
import os

from clients import frameworks, sentinel_libraries
from clients.node_libraries import LIBRARIES, WITH_GLIDE, modules
from eirtest import wait_until

DRIVERS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "announced_clients")
# The npm packages of each Node.js client library.
NODE_PACKAGES = {"ioredis": LIBRARIES, "node-redis": LIBRARIES, "glide": WITH_GLIDE}
NAMES = ("redis-py", "go-redis", *NODE_PACKAGES)


def why_missing(name):
    """Returns why the test program for the client library `name` cannot run here, or None if it
    can."""
    if name in NODE_PACKAGES:
        return None if modules(NODE_PACKAGES[name]) else "npm, or its registry, is missing"
    if name == "go-redis":
        return None if sentinel_libraries.UNPACKED else "EIR_SENTINEL_CLIENTS is not set"
    return frameworks.why_missing(name)


def command_of(name, folder):
    """Returns the command line and environment variables of the test program for the client library
    `name`. The program may be built in `folder`."""
    if name in NODE_PACKAGES:
        return (["node", DRIVERS + "/with_node.js", name],
                {"NODE_PATH": os.path.join(modules(NODE_PACKAGES[name]), "node_modules")})
    if name == "go-redis":
        return sentinel_libraries.go_redis(folder, DRIVERS + "/with_go_redis.go"), {}
    return [frameworks.PYTHON, DRIVERS + "/with_redis_py.py"], frameworks.environment_of(name)


class Driver(frameworks.Program):
    def __init__(self, name, folder, port):
        command, environment = command_of(name, folder)
        self.name = name
        # The client program's output: for each first word of a line, the remainders of those lines.
        self.said = collections.defaultdict(list)
        self.others = []  # the program's other output, such as a library's log or a crash
        super().__init__([*command, str(port)], environment)

    def read(self):
        for line in self.process.stdout:
            word, _, rest = line.strip().partition(" ")
            if word in ("wrote", "published", "heard", "failed", "found", "scanned"):
                self.said[word].append(rest)
            else:
                self.others.append(line.strip())

    def wait(self, condition, what):
        try:
            wait_until(lambda: condition() or not self.reader.is_alive(), 30, what)
            assert condition(), "it has ended"
        except AssertionError as error:
            last = "\n".join(self.said["failed"][-5:] + self.others[-20:])
            raise AssertionError("%s: %s\n%s" % (self.name, error, last)) from None

    def numbers(self, word):
        return [int(rest) for rest in self.said[word]]

    def begin_scan(self):
        self.said["found"], self.said["scanned"] = [], []
        print("scan", file=self.process.stdin, flush=True)

    def end_scan(self):
        """Waits until the client program has finished scanning the keys. Returns the keys found,
        and the sequence number of its first write after the scan."""
        self.wait(lambda: self.said["scanned"], "the scan has ended")
        return set(self.said["found"]), self.numbers("scanned")[0]

    def keys(self, first=0, end=math.inf):
        """Returns the keys of the acknowledged writes whose number is in range(first, end)."""
        return {"%s:%d" % (self.name, number) for number in self.numbers("wrote")
                if first <= number < end}
