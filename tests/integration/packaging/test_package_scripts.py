"""Tests the Debian package's contents and its calls to systemd. debhelper generates the
maintainer scripts from the package's rules; nothing is compiled, installed or run."""
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

import eirtest

AUTHOR = "A <a@example.org>"


@unittest.skipUnless(shutil.which("dh_installsystemd"), "skipped: no debhelper here")
class Scripts(unittest.TestCase):
    def setUp(self):
        debian = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "debian")
        self.debian = debian
        shutil.copytree(pathlib.Path(eirtest.ROOT, "packaging", "debian"), debian)
        control = debian / "control"
        control.write_text(control.read_text().replace("@MAINTAINER@", AUTHOR))
        (debian / "changelog").write_text("eir (1) unstable; urgency=medium\n\n  * A.\n\n"
                                          " -- %s  Thu, 01 Jan 2026 00:00:00 +0000\n" % AUTHOR)
        for words in ("make -f debian/rules execute_after_dh_auto_install "
                      "override_dh_installsystemd", "dh_installdeb"):
            subprocess.run(words.split(), cwd=debian.parent, check=True, capture_output=True)

    def test_an_upgrade_restarts_what_runs_and_a_removal_stops_it(self):
        asked = set()
        for script in (self.debian / "eir" / "DEBIAN").glob("p*"):
            for verb, units in re.findall(r"deb-systemd-invoke (\S+) (.*)", script.read_text()):
                asked |= {(script.name, verb, unit) for unit in re.findall(r"eir-\w+", units)}
        self.assertEqual(asked, {(script, verb, unit) for unit in ("eir-server", "eir-valkey")
                                 for script, verb in (("postinst", "try-restart"),
                                                      ("prerm", "stop"))}
                         | {("prerm", "stop", "eir-backup")})

    def test_the_template_is_installed_and_gives_each_node_its_own_files(self):
        (path,) = (self.debian / "eir").glob("**/systemd/system/eir@.service")
        lines = path.read_text().splitlines()
        start = "/usr/bin/eir-server /etc/eir/%i.conf --supervised systemd --daemonize no"
        for line in ("ExecStartPre=%s --check-config" % start, "ExecStart=" + start, "User=eir",
                     "StateDirectory=eir/%i", "WorkingDirectory=/var/lib/eir/%i",
                     "RuntimeDirectory=eir-%i"):
            self.assertIn(line, lines)
        self.assertIn("'eir@*.service'", (self.debian / "eir/DEBIAN/prerm").read_text())


class Contents(unittest.TestCase):
    def test_the_pages_that_the_configuration_cites_are_in_the_package(self):
        root = pathlib.Path(eirtest.ROOT)
        packed = (root / "packaging/debian/eir.docs").read_text().split()
        cited = re.findall(r"\w+/[\w-]+\.md", (root / "valkey.conf").read_text())
        self.assertTrue(cited)
        for page in cited:
            self.assertTrue((root / page).exists() and page.split("/")[0] in packed, page)


if __name__ == "__main__":
    eirtest.main()
