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


class Place(eirtest.TestCase):
    def place_server(self, script, prefix="", **options):
        """A server, not started yet, whose program is a shell script. `script` runs first, with
        $FOLDER set, and then executes the server, through $WITH if that is set. `prefix` is the
        command that runs the script."""
        server = self.new_server(**options)
        inner = "FOLDER=%s\n%s\nexec $WITH %s \"$@\"" % (shlex.quote(server.folder), script,
                                                         shlex.quote(eirtest.eir_server()))
        # Name the script eir-server, because the test library applies EIR_LOOP (the event loop's
        # back end) only to a program of that name.
        path = os.path.join(server.folder, "eir-server")
        with open(path, "w", encoding="utf-8") as file:
            file.write("#!/bin/sh\nexec %s sh -c %s sh \"$@\"\n" % (prefix, shlex.quote(inner)))
        os.chmod(path, 0o755)
        server.program = path
        return server

    def save(self, server):
        """Checks that a BGSAVE succeeds."""
        with server.client() as client:
            client.call("SET", "k", "v")
            client.call("BGSAVE")
            wait_until(lambda: client.info("persistence")["rdb_bgsave_in_progress"] == "0", 20)
            self.assertEqual(client.info("persistence")["rdb_last_bgsave_status"], "ok")
            self.assertEqual(client.info("persistence")["rdb_saves"], "1")
