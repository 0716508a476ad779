"""Servers in a place of their own: a few lines of shell stand in front of the command line, and
make namespaces, mounts and filters."""
import os
import shlex
import subprocess

import eirtest
from eirtest import wait_until


def may_unshare():
    """Namespaces of mounts, processes and networks can be made here."""
    done = subprocess.run("unshare -mnpf --mount-proc mount -t tmpfs none /mnt".split(),
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=False)
    return done.returncode == 0


class Place(eirtest.TestCase):
    def place_server(self, script, prefix="", **options):
        """A server, not started yet, whose program is a script: `script` runs first, with $FOLDER,
        and then becomes the server, by $WITH if that is set; `prefix` is what the script itself is
        run by."""
        server = self.new_server(**options)
        inner = "FOLDER=%s\n%s\nexec $WITH %s \"$@\"" % (shlex.quote(server.folder), script,
                                                         shlex.quote(eirtest.eir_server()))
        path = os.path.join(server.folder, "eir-server")  # so named, it gets the loop under test
        with open(path, "w", encoding="utf-8") as file:
            file.write("#!/bin/sh\nexec %s sh -c %s sh \"$@\"\n" % (prefix, shlex.quote(inner)))
        os.chmod(path, 0o755)
        server.program = path
        return server

    def save(self, server):
        """BGSAVE ends, and well."""
        with server.client() as client:
            client.call("SET", "k", "v")
            client.call("BGSAVE")
            wait_until(lambda: client.info("persistence")["rdb_bgsave_in_progress"] == "0", 20)
            self.assertEqual(client.info("persistence")["rdb_last_bgsave_status"], "ok")
            self.assertEqual(client.info("persistence")["rdb_saves"], "1")
