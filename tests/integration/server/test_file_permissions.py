"""File permissions: files of other users in the server's directory, system call filters that kill
on chown, and file systems with other locking rules."""
import fcntl
import os
import pathlib
import re
import subprocess
import unittest

import eirtest
from hosts.environments import Place
from hosts.syscall_filters import OWN_UNIT, SANDBOX, needs_filters, write_unit

STRANGER = 1234
# Runs a program as root without capabilities. Its access to other users' files is then as limited
# as the service user's access to root's files.
UNPRIVILEGED = "setpriv --inh-caps=-all --bounding-set=-all --groups=%d" % STRANGER
# Turns the sanitizer's leak checker off, for servers that run under a system call filter. The
# checker needs ptrace on its own process, which the filters forbid.
NO_LEAK_CHECK = {"ASAN_OPTIONS": "detect_leaks=0"}


def may_give_away():
    words = UNPRIVILEGED.split() + ["true"]
    return os.getuid() == 0 and subprocess.run(words, check=False).returncode == 0


def foreign(folder, name, mode, text=""):
    path = pathlib.Path(folder, name)
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    path.chmod(mode)
    os.chown(path, STRANGER, STRANGER)
    return path


@unittest.skipUnless(may_give_away(), "skipped: needs root")
class Owners(Place):
    def behind(self, unit=None, **options):
        unit = unit or write_unit(self.new_server().folder)
        return self.place_server("WITH='%s %s %s --'" % (UNPRIVILEGED, SANDBOX, unit),
                                 environment=NO_LEAK_CHECK, **options)

    @needs_filters
    def test_a_foreign_file_is_saved_under_a_filter_that_kills_for_chown(self):
        for mode, owner in (0o660, STRANGER), (0o640, 0):
            server = self.behind(aclfile="users.acl")
            path = foreign(server.folder, "users.acl", mode)
            server.start().call("ACL", "SETUSER", "new")
            self.assertEqual(server.call("ACL", "SAVE"), "OK")
            self.assertIn("user new ", path.read_text())
            self.assertEqual((path.stat().st_uid, path.stat().st_mode & 0o777), (owner, mode))

    @needs_filters
    def test_the_group_of_the_socket_is_set_or_refused_with_a_reason(self):
        options = {"unixsocket": "socket", "unixsocketgroup": "daemon"}
        self.assertIn("Failed opening Unix socket", self.refuse_to_start(self.behind(**options)))
        self.assertEqual(self.behind(unixsocket="socket", unixsocketgroup="root").start().stop(), 0)
        server = self.place_server("WITH='%s %s --'" % (SANDBOX, OWN_UNIT),
                                   environment=NO_LEAK_CHECK, **options).start()
        self.assertEqual(pathlib.Path(server.folder, "socket").group(), "daemon")

    def test_what_a_run_as_root_has_left_is_in_nobodys_way(self):
        server = self.place_server("WITH='%s'" % UNPRIVILEGED, appendonly="yes",
                                   cluster_enabled="yes")
        for name in ("nodes.conf.lock", "nodes.conf.tmp", "appendonlydir/.appendonly.aof.lock",
                     "appendonlydir/temp-appendonly.aof.manifest"):
            foreign(server.folder, name, 0o644)
        server.start()
        foreign(server.folder, "temp-%d.rdb" % server.process.pid, 0o644)
        self.assertEqual(server.call("CLUSTER", "SAVECONFIG"), "OK")
        self.assertEqual(server.call("SAVE"), "OK")
        self.assertEqual(server.client().info("persistence")["aof_last_bgrewrite_status"], "ok")

    def test_an_unreadable_lock_file_is_replaced_unless_it_is_held(self):
        server = self.place_server("WITH='%s'" % UNPRIVILEGED, appendonly="yes",
                                   cluster_enabled="yes")
        foreign(server.folder, "appendonlydir/.appendonly.aof.lock", 0o600)
        with foreign(server.folder, "nodes.conf.lock", 0o600).open("rb") as held:
            fcntl.flock(held, fcntl.LOCK_EX)
            self.assertIn("already used", self.refuse_to_start(server))
        self.addCleanup(os.umask, os.umask(0o077))
        server.start()
        for name in "nodes.conf.lock", "appendonlydir/.appendonly.aof.lock":
            self.assertEqual(pathlib.Path(server.folder, name).stat().st_mode & 0o777, 0o644)

    def test_a_fetched_snapshot_keeps_the_owner_of_the_file(self):
        server = self.start_server(repl_diskless_sync_delay=0)
        runs = ("", 0o640, 0), (UNPRIVILEGED, 0o660, 0), (UNPRIVILEGED, 0o640, 1)
        for prefix, mode, status in runs:
            path = foreign(server.folder, "backup.rdb", mode, "old" * 1000)
            words = [eirtest.eir_cli(), "-p", str(server.port), "--rdb", str(path)]
            done = subprocess.run(prefix.split() + words, capture_output=True, check=False)
            self.assertEqual(done.returncode, status, done.stderr)
            self.assertEqual(b"old" in path.read_bytes(), status != 0)
            self.assertEqual((path.stat().st_uid, path.stat().st_mode & 0o777), (STRANGER, mode))
            self.assertEqual(list(path.parent.glob("*.part")), [])


class Locks(Place):
    @needs_filters
    def test_a_file_system_without_locks_is_a_warning(self):
        for error in "ENOLCK", "ENOSYS", "EPERM":
            server = self.place_server("WITH='%s flock=%s --'" % (SANDBOX, error), appendonly="yes",
                                       cluster_enabled="yes", environment=NO_LEAK_CHECK).start()
            self.assertIn("make sure that no other server uses these files", server.log())

    def test_only_a_snapshot_in_the_making_is_locked_and_not_by_a_shared_lock(self):
        """The server must lock a snapshot in progress exclusively, and must not lock its
        incremental AOF file. The reason is that SMB file systems enforce locks: a shared lock
        blocks its holder's writes, and an exclusive lock blocks readers."""
        server = self.start_server(appendonly="yes")
        server.call("SET", "k", "v")
        server.begin_endless_save()
        folder = pathlib.Path(server.folder)
        with next(folder.glob("appendonlydir/*.incr.aof")).open("rb") as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)

        held = r"FLOCK +ADVISORY +WRITE .*:%d " % next(folder.glob("temp-*.rdb")).stat().st_ino
        eirtest.wait_until(lambda: re.search(held, pathlib.Path("/proc/locks").read_text()))
        server.kill()


if __name__ == "__main__":
    eirtest.main()
