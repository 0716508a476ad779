"""System call filters for servers under test, as systemd sets them from a service unit."""
import os
import subprocess
import tempfile
import unittest

import eirtest

SANDBOX = os.path.join(eirtest.ROOT, "tests", "lib", "hosts", "sandbox.py")

# The filters of the service unit that Debian ships for valkey-server.
UNIT = """
MemoryDenyWriteExecute=true
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
SystemCallFilter=@system-service
SystemCallFilter=~ @privileged @resources
"""
# The service unit of Eir's own package.
OWN_UNIT = os.path.join(eirtest.ROOT, "packaging", "debian", "service.in")


def write_unit(folder):
    path = os.path.join(folder, "eir.service")
    with open(path, "w", encoding="utf-8") as file:
        file.write(UNIT)
    return path


def may_filter():
    """Whether sandbox.py works here; it uses the system's Python, whichever runs the test."""
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run([SANDBOX, write_unit(folder), "--", "true"], check=False)
    return done.returncode == 0


needs_filters = unittest.skipUnless(may_filter(), "skipped: no filters can be set here")
