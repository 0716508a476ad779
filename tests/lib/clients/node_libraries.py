"""The client libraries of Node.js in tests: their installation, and a client process."""
import fcntl
import json
import os
import re
import shutil
import subprocess
import tempfile
import threading
import zlib

import eirtest
from eirtest import wait_until

SCRIPTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "node")
# The version of every npm package that a test installs: the latest, unless a comment says why not.
# NAME@MAJOR is an older release of a package that other tests use at its latest.
VERSIONS = {
    "@langchain/core": "1.5.7",
    "@langchain/langgraph": "1.8.3",
    "@langchain/langgraph-checkpoint": "1.2.3",
    "@langchain/langgraph-checkpoint-redis": "1.0.11",
    "@langchain/redis": "1.1.2",
    "@socket.io/redis-adapter": "8.3.0",
    "@testcontainers/valkey": "12.1.0",
    "@valkey/valkey-glide": "2.6.2",
    "better-sqlite3": "12.11.1",  # mem0ai demands 12
    "bull": "4.16.5",
    "bullmq": "6.9.14",
    "ioredis": "6.2.0",
    "iovalkey": "0.3.3",  # mem0ai demands 0.3
    "mem0ai": "3.3.1",
    "pg": "8.23.1",
    "rate-limiter-flexible": "11.10.0",
    "redis": "6.4.0",
    "redis@4": "4.7.1",  # LangChain, LangGraph, mem0ai and Redis OM demand 4
    "redis-om": "0.4.7",
    "redis-semaphore": "6.0.0",
    "redlock": "4.2.0",
    "socket.io": "4.8.4",
    "testcontainers": "12.2.4",
    "zod": "4.7.4",
}
LIBRARIES = ("ioredis", "redis")
WITH_GLIDE = ("@valkey/valkey-glide", "redis")


def modules(names=LIBRARIES, options=(), seconds=120):
    """Returns the directory with the packages that `names` chooses from VERSIONS, which are
    installed once per user. `options` are npm's. Returns None if the installation fails."""
    libraries = ["%s@%s" % (re.sub(r"@\d+$", "", name), VERSIONS[name]) for name in names]
    if not shutil.which("npm") or not shutil.which("node"):
        return None
    cache = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    folder = os.path.join(cache, "eir", "npm-%08x" % zlib.crc32(" ".join(libraries).encode()))
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, "lock"), "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        done = os.path.join(folder, "installed")
        if os.path.exists(done):
            return folder
        # An interrupted installation leaves truncated files, which npm would keep.
        shutil.rmtree(os.path.join(folder, "node_modules"), ignore_errors=True)
        try:
            result = subprocess.run(
                ["npm", "install", "--no-audit", "--no-fund", *options, *libraries],
                cwd=folder, capture_output=True, timeout=seconds, check=False)
        except subprocess.TimeoutExpired:
            return None
        if result.returncode != 0:
            return None
        with open(done, "w", encoding="utf-8") as file:
            file.write(" ".join(libraries))
    return folder


class NodeProcess:
    """A Node.js process that runs node_client.js, or another script that takes the same
    arguments."""

    def __init__(self, library, folder, keys_file, ports, script="node_client.js"):
        environment = dict(os.environ, NODE_PATH=os.path.join(folder, "node_modules"))
        self.process = subprocess.Popen(
            ["node", os.path.join(SCRIPTS, script), library, keys_file,
             *map(str, ports)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            env=environment)
        self.lines, self.count = [], 0
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            words = line.split()
            if words[:1] == ["count"]:
                self.count = int(words[1])
            else:
                self.lines.append(line.strip())

    def expect(self, line, seconds=40.0):
        def is_there():
            if line not in self.lines and self.process.poll() is not None:
                raise AssertionError("the client ended: %s" % self.lines[-20:])
            return line in self.lines
        try:
            wait_until(is_there, seconds, line)
        except AssertionError as error:
            raise AssertionError("%s\n%s" % (error, "\n".join(self.lines[-20:]))) from None

    def wait_progress(self, writes, seconds=40.0):
        target = self.count + writes
        try:
            wait_until(lambda: self.count >= target, seconds, "%d more writes" % writes)
        except AssertionError as error:
            raise AssertionError("%s\n%s" % (error, "\n".join(self.lines[-20:]))) from None

    def end(self):
        self.process.stdin.write("end\n")
        self.process.stdin.flush()

    def cleanup(self):
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait()
        self.reader.join()
        self.process.stdin.close()
        self.process.stdout.close()


class NodeClientTests:
    """Tests to mix into an eirtest.TestCase: each library outlives the crash of a primary."""

    def start_client(self, library, cluster):
        folder = modules()
        if folder is None:
            self.skipTest("skipped: npm, or its registry, is missing")
        with tempfile.NamedTemporaryFile("w", suffix=".json", delete=False) as file:
            json.dump(list(eirtest.keys_of_slots().values()), file)
        self.addCleanup(os.unlink, file.name)
        client = NodeProcess(library, folder, file.name, [node.port for node in cluster.nodes])
        self.addCleanup(client.cleanup)
        client.expect("filled")
        return client

    def death_and_return(self, library, recovers_alone):
        if modules() is None:
            self.skipTest("skipped: npm, or its registry, is missing")
        cluster = self.start_cluster()
        client = self.start_client(library, cluster)
        client.wait_progress(200)
        victim = cluster.primary_of(0)
        victim.kill()
        wait_until(lambda: cluster.primary_of(0) is not victim, 20)
        if recovers_alone:
            client.wait_progress(1000)
        victim.start()
        cluster.wait_ok()
        self.assertEqual(victim.call("ROLE")[0], b"slave")
        client.wait_progress(1000)
        client.end()
        client.expect("lost 0")

    def test_ioredis(self):
        self.death_and_return("ioredis", recovers_alone=True)

    def test_node_redis(self):
        self.death_and_return("redis", recovers_alone=True)
