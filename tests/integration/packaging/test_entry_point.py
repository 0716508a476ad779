"""Tests the container's entry point with a stand-in program that reports how it was called.
tools/image tests the image itself."""
import os
import shutil
import subprocess
import tempfile
import unittest

import eirtest

SCRIPT = os.path.join(eirtest.ROOT, "packaging", "container", "docker-entrypoint.sh")
TELLS = '#!/bin/sh\necho "${0##*/}"\nfor word in "$@"; do echo "<$word>"; done\n' \
        'id -u >&2\numask >&2\n'
# The user that the tests use in place of the image's user valkey. Every system has this user, and a
# group of the same name.
USER = "daemon"
is_root = unittest.skipUnless(os.getuid() == 0, "only root can become somebody else")


class EntryPoint(unittest.TestCase):
    def setUp(self):
        # The test's directory must not lie below one that other users cannot enter.
        self.place = tempfile.mkdtemp(prefix="eirtest-")
        self.addCleanup(shutil.rmtree, self.place)
        os.chmod(self.place, 0o755)
        self.data, self.programs, self.settings = (
            os.path.join(self.place, name) for name in ("data", "programs", "settings"))
        for folder in (self.data, self.programs, self.settings):
            os.mkdir(folder)
        for name in ("valkey-server", "redis-server", "other"):
            self.write(self.programs, name, TELLS)
        # Copy the entry point script, with the test's user and configuration directory in place of
        # the image's.
        with open(SCRIPT, encoding="utf-8") as file:
            text = file.read()
        for before, after in (("user=valkey\n", "user=%s\n" % USER),
                              ("-/usr/local/etc/valkey/", "-%s/" % self.settings)):
            self.assertEqual(text.count(before), 1)
            text = text.replace(before, after)
        self.script = self.write(self.programs, "docker-entrypoint.sh", text)

    def write(self, folder, name, text):
        path = os.path.join(folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(path, 0o755)
        return path

    def start(self, *words, before=(), mask=0o022, **variables):
        """Runs the entry point script. Returns the program that it executed with its arguments, the
        user id, the umask, and the warnings."""
        path = self.programs + ":" + os.environ["PATH"]
        done = subprocess.run([*before, self.script, *words], cwd=self.data, text=True, timeout=20,
                              capture_output=True, check=False, umask=mask,
                              env={**os.environ, "PATH": path, **variables})
        self.assertEqual(done.returncode, 0, done.stderr)
        *warnings, uid, umask = done.stderr.splitlines()
        return done.stdout.splitlines(), int(uid), int(umask, 8), warnings

    def called(self, *words, **variables):
        return self.start(*words, **variables)[0]

    def test_options_and_files_are_for_the_server(self):
        for words in (["--port", "7000"], ["-"], ["my.conf", "--save", ""], ["/a b/my.conf"]):
            self.assertEqual(self.called(*words),
                             ["valkey-server", *("<%s>" % word for word in words)])
        self.assertEqual(self.called(), ["valkey-server"])

    def test_other_commands_stay_as_they_are(self):
        self.assertEqual(self.called("other", "a b", "*", VALKEY_EXTRA_FLAGS="--port 1"),
                         ["other", "<a b>", "<*>"])
        self.assertEqual(self.start("other")[1], os.getuid())

    def test_extra_flags_are_cut_at_spaces_and_nothing_else(self):
        flags = "--save  ''\n--requirepass $HOME*`id`"
        self.write(self.data, "a-file", "")
        for words in (["valkey-server"], ["redis-server"], ["--port", "1"]):
            self.assertEqual(self.called(*words, VALKEY_EXTRA_FLAGS=flags)[-4:],
                             ["<--save>", "<''>", "<--requirepass>", "<$HOME*`id`>"])

    def test_any_command_learns_the_place_of_the_configuration(self):
        self.write(self.programs, "valkey-server", TELLS.replace('"$@"', '"$EIR_CONFIG_FILE"'))
        for words in [], ["--save", ""], ["sh", "-c", "valkey-server"], ["env", "valkey-server"]:
            self.assertEqual(self.called(*words)[1], "<%s/valkey.conf>" % self.settings)

    @is_root
    def test_a_question_a_dry_run_and_a_project_change_no_owner(self):
        inside = self.write(self.data, "main.c", "")
        for words in ["--version"], ["valkey-server", "-h"], ["my.conf", "--check-config"]:
            self.start(*words)
        os.mkdir(self.data + "/.git")
        self.assertIn("is not writable", self.start()[3][0])
        self.assertEqual([os.stat(path).st_uid for path in (self.data, inside)], [0, 0])

    def test_data_is_for_the_user_alone_unless_a_mask_is_set(self):
        self.assertEqual(self.start()[2], 0o077)
        self.assertEqual(self.start(mask=0o027)[2], 0o027)

    @is_root
    def test_root_changes_the_owner_of_the_files_and_drops_privileges(self):
        outside = self.write(self.settings, "outside", "")
        inside = self.write(self.data, "dump.rdb", "")
        os.symlink(outside, os.path.join(self.data, "link"))
        _, uid, _, warnings = self.start("--port", "1")
        self.assertNotEqual(uid, 0)
        self.assertEqual(warnings, [])
        self.assertEqual([os.stat(path).st_uid for path in (self.data, inside, outside)],
                         [uid, uid, 0])

    @is_root
    def test_root_without_capabilities_serves_as_it_is(self):
        without = ["setpriv", "--bounding-set=-all", "--inh-caps=-all", "--"]
        words, uid, _, warnings = self.start("--port", "1", before=without)
        self.assertEqual((words, uid), (["valkey-server", "<--port>", "<1>"], 0))
        self.assertEqual(len(warnings), 1)
        self.assertIn("continuing as root", warnings[0])

    @is_root
    def test_an_unwritable_directory_only_causes_a_warning(self):
        somebody = ["setpriv", "--reuid=12345", "--regid=12345", "--clear-groups", "--"]
        words, uid, _, warnings = self.start("my.conf", before=somebody)
        self.assertEqual((words, uid), (["valkey-server", "<my.conf>"], 12345))
        self.assertEqual(len(warnings), 1)
        self.assertIn("is not writable for uid 12345", warnings[0])
        os.chmod(self.data, 0o1777)
        self.assertEqual(self.start("my.conf", before=somebody)[3], [])
        os.chmod(self.data, 0o555)
        self.assertIn("is not writable for the user " + USER, self.start("my.conf")[3][0])


if __name__ == "__main__":
    eirtest.main()
