"""Servers in a special environment: a few lines of shell before the command line set up namespaces,
mounts and system call filters."""
import os
import shlex
import subprocess

import eirtest
from eirtest import wait_until


def may_unshare():
    """Whether mount, process and network namespaces can be created here."""
    done = subprocess.run("unshare -mnpf --mount-proc mount -t tmpfs none /mnt".split(),
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=False)
    return done.returncode == 0


def contain(server, limit):
    """Shows the server a container's memory limit from its next start on. Nothing enforces the
    limit, so a test compares it with peak_memory."""
    script = """mount -t tmpfs none /sys/fs/cgroup && mkdir /sys/fs/cgroup/memory || exit 9
        echo %d | tee /sys/fs/cgroup/memory.max > /sys/fs/cgroup/memory/memory.limit_in_bytes"""
    wrap(server, script % limit, "unshare -m")
    return server


def peak_memory(server):
    """The most bytes that the server's process has had resident."""
    with open("/proc/%d/status" % server.process.pid, encoding="ascii") as status:
        return next(int(line.split()[1]) << 10 for line in status if line.startswith("VmHWM:"))


def wrap(server, script, prefix):
    inner = "FOLDER=%s\n%s\nexec $WITH %s \"$@\"" % (shlex.quote(server.folder), script,
                                                     shlex.quote(eirtest.eir_server()))
    # Name the script eir-server, because the test library applies EIR_LOOP (the event loop's
    # back end) only to a program of that name.
    path = os.path.join(server.folder, "eir-server")
    with open(path, "w", encoding="utf-8") as file:
        file.write("#!/bin/sh\nexec %s sh -c %s sh \"$@\"\n" % (prefix, shlex.quote(inner)))
    os.chmod(path, 0o755)
    server.program = path


class Place(eirtest.TestCase):
    def place_server(self, script, prefix="", **options):
        """A server, not started yet, whose program is a shell script. `script` runs first, with
        $FOLDER set, and then executes the server, through $WITH if that is set. `prefix` is the
        command that runs the script."""
        server = self.new_server(**options)
        wrap(server, script, prefix)
        return server

    def save(self, server):
        """Checks that a BGSAVE succeeds."""
        with server.client() as client:
            client.call("SET", "k", "v")
            client.call("BGSAVE")
            wait_until(lambda: client.info("persistence")["rdb_bgsave_in_progress"] == "0", 20)
            self.assertEqual(client.info("persistence")["rdb_last_bgsave_status"], "ok")
            self.assertEqual(client.info("persistence")["rdb_saves"], "1")
