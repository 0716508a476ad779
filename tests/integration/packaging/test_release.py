"""Tests the steps of making a release that need no compiler. tests/packaging/release.sh tests a
complete release."""
import os
import pathlib
import re
import shutil
import subprocess
import tarfile
import tempfile
import unittest

import eirtest
from hosts import helm_chart
from hosts.environments import may_unshare

ROOT = pathlib.Path(eirtest.ROOT)
VERSION = re.search(r"\n  version: '(.*)',", (ROOT / "meson.build").read_text("utf-8"))[1]
COMMITTED = 1700000000
GIT = {"PATH": os.environ["PATH"], "GIT_COMMITTER_DATE": "@%d +0000" % COMMITTED}


def git(checkout, *words):
    subprocess.run(["git", "-C", checkout, "-c", "user.name=Test", "-c", "user.email=t@localhost",
                    *words], env=GIT, check=True, capture_output=True)


def run(*command, **options):
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False, **options)


class Release(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.checkout, self.out = self.folder / "checkout", self.folder / "out"
        shutil.copytree(helm_chart.CHART, self.checkout / "packaging/helm")
        (self.checkout / "tools").mkdir()
        for name in "tools/release", "tools/prepare", "meson.build", "CHANGELOG.md", "LICENSE":
            shutil.copy(ROOT / name, self.checkout / name)
        git(self.checkout, "init")
        self.commit()

    def commit(self):
        git(self.checkout, "add", ".")
        git(self.checkout, "commit", "-m", "Change")

    def release(self, *words, **options):
        return run(self.checkout / "tools/release", "--into", self.out, *words, env=GIT, **options)

    def expect_refusal(self, text, *words, status=1):
        done = self.release(*words)
        self.assertEqual(done.returncode, status, done.stdout)
        self.assertIn(text, done.stdout)
        self.assertEqual(list(self.out.glob("eir*")), [])

    def make(self, **options):
        done = self.release(VERSION, "source", "chart", **options)
        self.assertEqual(done.returncode, 0, done.stdout)
        return {path.name: path.read_bytes() for path in self.out.iterdir()}

    def test_bad_arguments_are_refused(self):
        for words in (), ("v" + VERSION,), (VERSION, "sauce"):
            self.expect_refusal("usage:", *words, status=2)
        self.expect_refusal("meson.build has version %s, not 0.0.1" % VERSION, "0.0.1")
        self.out.mkdir()
        (self.out / "other").touch()
        self.expect_refusal("is not an empty directory", VERSION)

    def test_what_is_not_committed_is_refused(self):
        (self.checkout / "new").touch()
        self.expect_refusal("?? new", VERSION)
        self.commit()
        (self.checkout / "new").write_text("changed")
        self.expect_refusal("M new", VERSION)
        shutil.rmtree(self.checkout / ".git")
        self.expect_refusal("no git checkout", VERSION)

    def test_a_version_without_a_changelog_is_refused(self):
        (self.checkout / "CHANGELOG.md").write_text("## %s1\n" % VERSION)
        self.commit()
        self.expect_refusal("CHANGELOG.md has no section", VERSION)

    def test_a_part_that_fails_leaves_no_files(self):
        (self.checkout / "tools/package").write_text("#!/bin/sh\necho broken; exit 3\n")
        (self.checkout / "tools/package").chmod(0o755)
        self.commit()
        self.expect_refusal("broken", VERSION, "source", "package", "chart", status=3)

    def test_another_checkout_gives_the_same_bytes(self):
        first = self.make()
        self.assertEqual(set(first), {"SHA256SUMS", "eir-%s.tar.gz" % VERSION,
                                      "eir-chart-%s.tgz" % VERSION})
        checked = run("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=self.out)
        self.assertEqual(checked.stdout.count(": OK\n"), 2, checked.stdout)
        # Check the timestamps directly: two builds in the same second would be equal even if they
        # recorded the current time.
        for path in self.out.glob("eir*"):
            self.assertEqual(first[path.name][4:8], bytes(4))  # gzip's timestamp must be zero
            with tarfile.open(path) as archive:
                self.assertEqual({(item.mtime, item.uid) for item in archive}, {(COMMITTED, 0)})
        git(self.folder, "clone", "checkout", "other")
        self.checkout, self.out = self.folder / "other", self.folder / "other-out"
        self.assertEqual(self.make(umask=0o077), first)

    def test_helm_takes_the_chart(self):
        self.make()
        done = helm_chart.helm(["template", "eir"], {}, self.out / ("eir-chart-%s.tgz" % VERSION))
        self.assertEqual(set(helm_chart.objects_of(done)), set(helm_chart.render()))
        self.assertIn("helm.sh/chart: eir-" + VERSION, done.stdout)


@unittest.skipUnless(may_unshare(), "skipped: needs root")
class Install(unittest.TestCase):
    """Tests the installation in a root directory that borrows this machine's programs, read-only,
    from /host."""

    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in "archive/bin", "dev", "etc", "host", "usr/bin", "usr/lib", "var/log":
            (self.root / name).mkdir(parents=True)
        for name in set(os.listdir("/usr/lib")) - {"systemd"}:
            (self.root / "usr/lib" / name).symlink_to("/host/lib/" + name)
        for name, target in ("bin", "host/bin"), ("lib", "usr/lib"), ("lib64", "host/lib64"):
            (self.root / name).symlink_to(target)
        (self.root / "etc/passwd").write_text("root:x:0:0::/:/bin/sh\n")
        (self.root / "etc/group").write_text("root:x:0:\nadm:x:4:\n")
        self.root.chmod(0o755)
        subprocess.run([ROOT / "packaging/archive/lay-out", self.root / "archive"], check=True)
        for name in "eir-server", "eir-cli":
            self.write_program("archive/bin/" + name, "echo %s 1" % name)

    def write_program(self, path, script):
        (self.root / path).write_text("#!/bin/sh\n%s\n" % script)
        (self.root / path).chmod(0o755)

    def inside(self, script, status=0):
        done = run("unshare", "--mount", "sh", "-ec", """
            mount --bind -o ro /usr host; mount --rbind /dev dev
            exec chroot . /bin/env PATH=/usr/bin:/host/bin:/host/sbin sh -ec "$0" """, script,
                   cwd=self.root, umask=0o077)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def test_it_puts_things_where_the_package_does(self):
        self.assertIn("Installed Eir 1.", self.inside("/archive/install"))
        self.assertEqual(self.inside(
            "stat -c '%U:%G %a' /etc/eir /etc/eir/eir.conf /var/lib/eir /var/log/eir "
            "/usr/bin/eir-server /usr/share/eir/monitoring/alerts.yml /etc/logrotate.d/eir "
            "/usr/share/doc/eir/docs/three-machines.md").splitlines(),
            ["eir:eir 750", "eir:eir 640", "eir:eir 750", "eir:adm 2750", "root:root 755",
             *["root:root 644"] * 3])
        units = self.root / "usr/lib/systemd/system"
        self.assertEqual(set(os.listdir(units)), {
            "eir-server.service", "eir@.service", "eir-valkey.service", "eir-backup.service",
            "eir-backup.timer"})
        self.assertIn("\nExecStart=/usr/bin/eir-server /etc/eir/%i.conf ",
                      (units / "eir@.service").read_text())

    def test_an_upgrade_replaces_a_running_program_and_keeps_configuration_and_data(self):
        shutil.copy("/bin/sleep", self.root / "usr/bin/eir-cli")
        running = subprocess.Popen([self.root / "usr/bin/eir-cli", "1000"])
        self.addCleanup(running.wait)
        self.addCleanup(running.kill)
        self.inside("/archive/install; echo mine | tee /etc/eir/eir.conf /var/lib/eir/dump.rdb "
                    "/usr/share/doc/eir/docs/former")
        self.write_program("archive/bin/eir-server", "echo eir-server 2")
        self.inside("/archive/install")
        self.assertEqual(self.inside("eir-server; cat /etc/eir/eir.conf /var/lib/eir/dump.rdb"),
                         "eir-server 2\nmine\nmine\n")
        self.assertFalse((self.root / "usr/share/doc/eir/docs/former").exists())
        self.assertIsNone(running.poll())

    def test_a_refusal_changes_nothing(self):
        self.assertIn("no arguments", self.inside("/archive/install --prefix=/opt", 1))
        self.assertIn("as root", self.inside("setpriv --reuid=1 /archive/install", 1))
        self.write_program("usr/bin/dpkg-query", "printf installed")
        self.assertIn("apt remove eir", self.inside("/archive/install", 1))
        self.write_program("archive/bin/eir-server", "exit 126")
        self.assertIn("do not run on this machine", self.inside("/archive/install", 1))
        self.assertEqual(sorted(os.listdir(self.root / "etc")), ["group", "passwd"])
        self.assertEqual(os.listdir(self.root / "usr/bin"), ["dpkg-query"])


if __name__ == "__main__":
    eirtest.main()
