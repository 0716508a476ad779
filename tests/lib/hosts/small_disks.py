"""File systems that a test can fill."""
import pathlib
import subprocess
import unittest


def small_disk(case: unittest.TestCase, limits: str = "size=4m,nr_inodes=64") -> pathlib.Path:
    """Mounts a small tmpfs and returns its path. The mount is in a helper process's own namespace,
    so the path leads through /proc/PID/root."""
    script = "mount -t tmpfs -o %s none /mnt && echo && exec cat" % limits
    keeper = case.enterContext(subprocess.Popen(
        ["unshare", "-Urm", "sh", "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
    assert keeper.stdout is not None
    if not keeper.stdout.readline():
        case.skipTest("no mount namespaces here")
    return pathlib.Path("/proc/%d/root/mnt" % keeper.pid)
