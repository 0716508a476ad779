"""File systems that a test can fill."""
import pathlib
import subprocess
import tempfile
import unittest

# Runs a program without capabilities, with which even root is an ordinary user to small_ext4.
UNPRIVILEGED = "setpriv --inh-caps=-all --bounding-set=-all"


def _mount(case: unittest.TestCase, command: list[str], why_skipped: str) -> pathlib.Path:
    keeper = case.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE,
                                                stdout=subprocess.PIPE))
    assert keeper.stdout is not None
    if not keeper.stdout.readline():
        case.skipTest(why_skipped)
    return pathlib.Path("/proc/%d/root/mnt" % keeper.pid)


def small_disk(case: unittest.TestCase, limits: str = "size=4m,nr_inodes=64") -> pathlib.Path:
    """Mounts a small tmpfs and returns its path. The mount is in a helper process's own namespace,
    so the path leads through /proc/PID/root."""
    script = "mount -t tmpfs -o %s none /mnt && echo && exec cat" % limits
    return _mount(case, ["unshare", "-Urm", "sh", "-c", script], "no mount namespaces here")


def small_ext4(case: unittest.TestCase) -> pathlib.Path:
    """Like small_disk, but an ext4 that keeps a quarter of its blocks for the group 65534 and for
    privileged processes."""
    image = pathlib.Path(case.enterContext(tempfile.TemporaryDirectory()), "image")
    script = ('mkfs.ext4 -q -b 4096 -m 25 "$0" 32M >&2 && '
              'mount -o loop,resuid=65534,resgid=65534 "$0" /mnt && '
              'exec %s sh -c "echo && exec cat"' % UNPRIVILEGED)
    return _mount(case, ["unshare", "-m", "sh", "-c", script, str(image)],
                  "no ext4 can be mounted here")
