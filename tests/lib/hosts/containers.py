"""Containers in tests: an OCI image under crun, and any container's network and published ports.

The test is the host. It has a network namespace of its own, and forwards its ports on 127.0.0.1 to
the container as Docker's proxy does. The container's own ports are closed on 127.0.0.1."""
import contextlib
import json
import os
import shutil
import socket
import subprocess
import tarfile
import tempfile
import threading

import eirtest
from hosts import namespaces

ADDRESS = "10.0.0.2"
NODE_PORTS = range(7000, 7006)
# A command prefix that runs crun in a mount namespace without cgroup v2. crun 1.8 does not start if
# both cgroup v1 and v2 are mounted, even if it is to use neither. The container stays in the
# cgroups of the test.
ONE_CGROUP_VERSION = ["unshare", "-m", "sh", "-ec", """d=/sys/fs/cgroup/unified
    if mountpoint -q $d; then umount $d; fi; exec "$@" """, "sh"]
READY = "* Ready to accept connections"


def copy(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def forward(client, port):
    with client, contextlib.suppress(OSError), socket.create_connection((ADDRESS, port)) as node:
        threading.Thread(target=copy, args=(node, client), daemon=True).start()
        copy(client, node)


def accept(listener, port):
    with contextlib.suppress(OSError):
        while True:
            threading.Thread(target=forward, args=(listener.accept()[0], port), daemon=True).start()


def become_host(case):
    """Moves the test into a new network namespace, and returns that."""
    return case.enterContext(contextlib.closing(namespaces.enter_new()))


def connect(host, network):
    """Gives a container's network namespace its address, and a link to the host's."""
    host.connect("host", network, ADDRESS)
    host.ip("link set lo up", "address add 10.0.0.1/24 dev host")


def publish(case, port, under=0):
    """Forwards the host's port `under` to the container's `port`. Returns the host's port, which by
    default the kernel chooses."""
    listener = case.enterContext(socket.create_server(("127.0.0.1", under)))
    threading.Thread(target=accept, args=(listener, port), daemon=True).start()
    return listener.getsockname()[1]


def unpack(archive, root):
    """Unpacks an OCI image archive into `root`, and returns the image's configuration. Layers that
    delete files are not supported."""
    with tarfile.open(archive) as image:
        def blob(entry):
            return image.extractfile("blobs/" + entry["digest"].replace(":", "/"))
        manifest = json.load(blob(json.load(image.extractfile("index.json"))["manifests"][0]))
        for layer in manifest["layers"]:
            subprocess.run(["tar", "-xzp", "--numeric-owner", "-C", root], input=blob(layer).read(),
                           check=True)
        return json.load(blob(manifest["config"]))["config"]


class Container:
    """A container image that is run by crun, with a read-only root. `borrowed` lists the host's
    directories that the container uses."""

    # Docker's default capabilities, without those that the images do not use.
    CAPABILITIES = ["CAP_CHOWN", "CAP_DAC_OVERRIDE", "CAP_KILL", "CAP_SETGID", "CAP_SETUID"]

    def __init__(self, case, archive, borrowed=()):
        self.case, self.borrowed, self.process, self.config = case, borrowed, None, None
        self.bundle = tempfile.mkdtemp(prefix="eirtest-")
        case.addCleanup(shutil.rmtree, self.bundle)
        os.chmod(self.bundle, 0o755)
        self.root = os.path.join(self.bundle, "root")
        os.mkdir(self.root)
        self.image = unpack(archive, self.root)
        self.crun = [*ONE_CGROUP_VERSION, "crun", "--root", self.bundle + "/state",
                     "--cgroup-manager", "disabled"]
        # The namespace outlives the container, so that a restart finds the same address.
        self.network = namespaces.create()
        case.addCleanup(self.network.close)
        connect(become_host(case), self.network)
        case.addCleanup(self.stop, "KILL")

    def describe(self, words, variables):
        user, _, group = (self.image.get("User") or "0:0").partition(":")
        allowed = self.CAPABILITIES if user == "0" else []
        volume = {"destination": "/data", "source": self.root + "/data", "options": ["bind"]}
        return {
            "ociVersion": "1.0.2", "root": {"path": self.root, "readonly": True},
            "process": {
                "args": [*self.image["Entrypoint"], *(words or self.image.get("Cmd") or [])],
                "env": self.image["Env"] + ["%s=%s" % pair for pair in variables.items()],
                "cwd": self.image["WorkingDir"], "user": {"uid": int(user), "gid": int(group)},
                "capabilities": dict.fromkeys(("bounding", "effective", "permitted"), allowed)},
            "mounts": [{"destination": "/proc", "type": "proc", "source": "proc"},
                       {"destination": "/dev", "type": "tmpfs", "source": "tmpfs"}, volume,
                       *({"destination": path, "source": path, "options": ["rbind", "ro"]}
                         for path in self.borrowed)],
            "linux": {"namespaces": [
                {"type": "pid"}, {"type": "mount"}, {"type": "ipc"}, {"type": "uts"},
                {"type": "network", "path": self.network.path}]}}

    def start(self, *words, **variables):
        """Starts the container, and returns once a command can be run in it."""
        self.config = self.describe(words, variables)
        with open(self.bundle + "/config.json", "w", encoding="utf-8") as file:
            json.dump(self.config, file)
        with open(self.bundle + "/log", "w", encoding="utf-8") as log:
            self.process = subprocess.Popen([*self.crun, "run", "--bundle", self.bundle, "eir"],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        eirtest.wait_until(lambda: self.process.poll() is not None or self.is_running())

    def is_running(self):
        state = subprocess.run([*self.crun, "state", "eir"], capture_output=True, check=False)
        return b'"running"' in state.stdout

    def stop(self, signal="TERM"):
        """Sends the container a signal, and returns its exit status; None if it was not started."""
        if self.process is None:
            return None
        subprocess.run([*self.crun, "kill", "eir", signal], capture_output=True, check=False)
        return self.process.wait(60)

    def log(self):
        with open(self.bundle + "/log", encoding="utf-8") as file:
            return file.read()

    def await_log(self, text):
        eirtest.wait_until(lambda: text in self.log() or self.process.poll() is not None, 60)
        self.case.assertIn(text, self.log())

    def execute(self, *words, given=""):
        """Runs a command in the container, and returns its output. Like `docker exec`, it uses the
        container's user and environment variables."""
        with open(self.bundle + "/exec.json", "w", encoding="utf-8") as file:
            json.dump(dict(self.config["process"], args=words), file)
        done = subprocess.run([*self.crun, "exec", "--process", file.name, "eir"], input=given,
                              capture_output=True, text=True, timeout=120, check=False)
        self.case.assertEqual(done.returncode, 0, done.stdout + done.stderr + self.log())
        return done.stdout

    def local(self, *words, given=""):
        return json.loads(
            self.execute("eir-cli", "--cluster", "local", "--json", *words, given=given))
