"""Tests that eir-server, eir-check, and eir-cli's verify and restore accept and refuse the same RDB
files. Given a kind of file that it does not read, each must name the tool that does."""
import gzip
import os
import shutil
import subprocess
import tempfile

import eirtest
from cluster_cli import eir
from formats.rdb_files import expiry, members, select, snapshot, string, text
from restores import piped

SAMPLES = os.path.join(eirtest.ROOT, "tests", "data", "released", "backup")
KEY = string(b"key")
GOOD = {
    "plain": snapshot(KEY),
    "without a checksum": snapshot(KEY, has_checksum=False),
    "with padding": snapshot(KEY) + bytes(300000),
    "with the end mark of a diskless sync": snapshot(KEY) + b"0123456789" * 4,
    "with opcode 107 of Redis Enterprise": snapshot(b"\x6b\x80\0\1\2\3", KEY),
    "with a copy that has expired": snapshot(expiry(1), KEY, KEY),
    "with a copy in another database": snapshot(KEY, select(1), KEY),
}
BAD = {
    "empty": b"",
    "cut short": snapshot(KEY)[:-3],
    "with a wrong checksum": snapshot(KEY).replace(b"value", b"Value"),
    "with a key twice": snapshot(KEY, KEY),
    "with a member twice": snapshot(members(b"set", b"a", b"a")),
    "with a bad listpack": snapshot(b"\x14" + text(b"set") + text(b"no listpack")),
    "with an unknown type": snapshot(b"\x6a" + text(b"key")),
}
# These cannot be parsed, but their checksum is right, so they are not damaged.
INTACT = {"with a key twice", "with a member twice", "with a bad listpack", "with an unknown type"}


class OneReader(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.target = self.start_server()
        self.folder = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, self.folder)

    def server_on(self, data, **options):
        server = self.new_server(**options)
        self.path = os.path.join(server.folder, "dump.rdb")
        with open(self.path, "wb") as file:
            file.write(data)
        return server

    def check(self, *words, status=0):
        done = subprocess.run([eirtest.eir_check(), *words], capture_output=True, text=True,
                              check=False, stdin=subprocess.DEVNULL)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def restore(self, *words, status=0):
        return eir("restore", self.target.address, self.path, "--cluster-flush",
                   self.target.address, *words, status=status)

    def test_what_one_accepts_all_accept(self):
        for name, data in GOOD.items():
            with self.subTest(name):
                server = self.server_on(data).start()
                self.check(self.path)
                eir("verify", self.path)
                piped(self.path, "verify", "-")
                self.restore()
                for node in server, self.target:
                    self.assertEqual(node.call("GET", "key"), b"value")
                server.kill()

    def test_what_one_refuses_all_refuse(self):
        self.target.call("SET", "old", "kept")
        for name, data in BAD.items():
            with self.subTest(name):
                self.refuse_to_start(self.server_on(data))
                self.check(self.path, status=1)
                self.assertIn('"refused"' if name in INTACT else '"broken"',
                              self.check("--json", self.path, status=1))
                eir("verify", self.path, status=1)
                self.restore(status=1)
                self.assertEqual(self.target.call("KEYS", "*"), [b"old"])

    def test_a_bad_value_is_found_between_large_ones(self):
        for name in "a", "b":
            self.target.call("SETRANGE", name, 2000000, "x")
        self.target.call("SAVE")
        with open(self.target.folder + "/dump.rdb", "rb") as file:
            data = file.read()
        self.server_on(data)
        eir("verify", self.path)
        records = data[len(b"VALKEY080"):-len(b"\xff12345678")]
        self.server_on(snapshot(records, members(b"set", b"a", b"a"), select(1), KEY,
                                magic=b"VALKEY080"))
        eir("verify", self.path, status=1)

    def test_a_later_version_needs_the_same_option_everywhere(self):
        data = snapshot(KEY, magic=b"VALKEY099")
        self.target.call("SET", "old", "kept")
        for said in (self.refuse_to_start(self.server_on(data)), self.check(self.path),
                     eir("verify", self.path, status=1), self.restore(status=1)):
            self.assertIn("rdb-version-check relaxed", said)
        self.assertEqual(self.target.call("KEYS", "*"), [b"old"])
        self.target.call("CONFIG", "SET", "rdb-version-check", "relaxed")
        self.restore()
        self.assertEqual(self.target.call("KEYS", "*"), [b"key"])

    def test_keys_that_would_be_left_out_need_consent(self):
        mark = b"\xfa" + text(b"eir-restore") + text(b"loading:7")
        for data, why in ((snapshot(KEY) + b"*2\r\n$3\r\nDEL\r\n$1\r\na\r\n", "commands of an AOF"),
                          (snapshot(KEY) * 2, "another RDB file"),
                          (snapshot(mark, KEY), "taken during a restore")):
            with self.subTest(why):
                self.server_on(data)
                self.assertIn(why, self.restore(status=1))
                self.restore("--cluster-yes")
                self.assertEqual(self.target.call("KEYS", "*"), [b"key"])

    def test_each_names_the_tool_for_what_it_does_not_read(self):
        forms = [gzip.compress(snapshot(KEY))]
        forms += [subprocess.run([program, "-q"], input=snapshot(KEY), capture_output=True,
                                 check=True).stdout for program in ("zstd", "lz4")]
        for name in "stream.tar", "directory/backup.manifest":
            with open(os.path.join(SAMPLES, name), "rb") as file:
                forms.append(file.read())
        for data in forms:
            said = [self.refuse_to_start(self.server_on(data))]
            renamed = shutil.copy(self.path, self.folder + "/backup")
            said += [self.check(renamed, status=1), self.check("--fix", "--yes", renamed, status=1)]
            for words in said:
                self.assertIn("eir-cli --cluster restore and verify read", words)
            self.assertEqual(os.path.getsize(renamed), len(data))
        for directory in SAMPLES + "/directory", SAMPLES:
            self.assertIn("eir-cli --cluster", self.check(directory, status=1))
        for data in b"*1\r\n$4\r\nPING\r\n", b"file a.aof seq 1 type i\n":
            self.server_on(data)
            self.assertIn("eir-check reads", eir("verify", self.path, status=1))


if __name__ == "__main__":
    eirtest.main()
