"""Tests eir-check on AOFs, compared with valkey-check-aof, and its repairs."""
import json
import os
import subprocess

import eirtest
from formats import aof_files
from formats.aof_files import BASE, INCREMENT, MANIFEST, records

SET = records("SELECT 0", "SET k log")


class Repair(aof_files.TestCase):
    def check(self, *words, code=0, answer="", program=None):
        done = subprocess.run([program or eirtest.eir_check(), *words], cwd=self.server.folder,
                              input=answer, text=True, capture_output=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout

    @eirtest.needs_peer
    def test_output_and_results_are_those_of_valkey_check_aof(self):
        os.symlink(os.path.abspath(eirtest.eir_check()), self.path("valkey-check-aof"))
        stamped = records("#TS:10") + SET + records("#TS:20", "MULTI", "DEL k", "EXEC")
        until = "--truncate-to-timestamp"
        for data, words, answer, code in (
                (self.write_log("SET k log"), [], "", 0), (b"", [], "", 0), (stamped, [], "", 0),
                (SET + b"junk\r\n", [], "", 1), (SET + b"junk\r\n" + SET, ["--fix"], "y\n", 0),
                (SET + b"junk\r\n", ["--fix"], "n\n", 1), (stamped, [until, "15"], "", 0),
                (stamped, [until, "20"], "", 0), (stamped, [until, "5"], "", 1)):
            for name in (INCREMENT, MANIFEST):
                seen = []
                for program in (self.path("valkey-check-aof"), eirtest.peer("valkey-check-aof")):
                    self.put_log(data)
                    said = self.check(*words, name, code=code, answer=answer, program=program)
                    seen.append([line for line in said.splitlines() if not line.startswith("0x")]
                                + [self.get(INCREMENT)])
                self.assertEqual(*seen)

    def test_the_repair_that_the_server_suggests_works(self):
        data = self.write_log("SET a 1", "SET b value", "SET c 3")
        report = json.loads(self.check("--json", MANIFEST))
        self.assertEqual((report["verdict"], report["commands"]), ("good", 3))
        damaged = data.replace(b"value", b"valve")
        self.put(INCREMENT, damaged)
        self.refused("eir-check --fix " + MANIFEST)
        self.assertEqual(json.loads(self.check("--json", MANIFEST, code=1))["verdict"], "broken")
        self.check("--fix", "--yes", MANIFEST)
        self.assertEqual(self.get(INCREMENT) + self.get(self.names("*/*.cut-*")[0]), damaged)
        self.loads_to(a="1")

    def test_a_flushall_is_taken_back_by_hand(self):
        data = self.write_log("SET a 1", "FLUSHALL", "SET b 2")
        self.put(INCREMENT, data.replace(records("FLUSHALL"), b""))
        self.refused("--accept-edits")
        self.check("--accept-edits", MANIFEST)
        self.loads_to(a="1", b="2")

    def test_neither_an_aof_in_use_nor_an_earlier_file_is_cut(self):
        self.server.start()
        for name in (MANIFEST, INCREMENT, BASE):
            self.assertIn("process %d" % self.server.process.pid, self.check("--fix", name, code=1))
        self.server.stop()
        self.put_log(SET[:-1], SET)
        self.assertIn("not the last file", self.check("--fix", "--yes", MANIFEST, code=1))

    def test_one_key_and_one_byte_are_counted_in_the_singular(self):
        self.put("dump.rdb", b"REDIS0011\0\1k\1v\0\1j")
        self.assertIn("keep the 1 key before", self.check("--fix", "--yes", "dump.rdb"))
        self.put_log(SET + b"*")
        done = subprocess.run([eirtest.eir_check(), "--fix", "--yes", self.path(MANIFEST)],
                              text=True, capture_output=True, check=True)
        self.assertRegex(done.stderr, r"The 1 truncated byte .* is kept")

    def test_a_snapshot_keeps_the_keys_before_its_damage(self):
        self.server.options["appendonly"] = "no"
        for compression in ("yes", "lz4", "zstd"):
            self.server.options["rdbcompression"] = compression
            self.server.start().call("DEBUG", "POPULATE", 30000)
            self.server.call("SAVE")
            self.server.stop()
            damaged = self.get("dump.rdb")[:-50000]
            self.put("dump.rdb", damaged)
            self.check("--fix", "dump.rdb", answer="n\n", code=1)
            said = self.check("--fix", "dump.rdb", answer="y\n")
            self.assertEqual(self.get(self.names("dump.rdb.original*")[-1]), damaged)
            self.assertIn("Checksum OK", self.check("dump.rdb"))
            count = self.server.start().call("DBSIZE")
            self.assertIn("keep the %d keys" % count, said)
            self.assertGreater(count, 10000)
            self.server.stop()


if __name__ == "__main__":
    eirtest.main()
