"""Compares eir-check with valkey-check-rdb: the same output for valid files, and the same error
position for damaged ones.

The comparison ignores eir-check's two extra lines (the reader's explanation, and that a server
would refuse the file), and the log lines of valkey-check-rdb."""
import glob
import json
import os
import random
import re
import struct
import subprocess
import tempfile

import eirtest

SAMPLES = os.path.join(eirtest.ROOT, "tests", "data")
END = b"\xff" + bytes(8)


def run(program, file, *options, **more):
    done = subprocess.run([program, file, *options], capture_output=True, timeout=20, check=False,
                          **more)
    text = done.stdout.decode("latin-1")
    text = re.sub(r"(?m)^(\d+:M |\[additional info\] Found: |\[info\] eir-server ).*\n", "", text)
    return done.returncode, text


def string(text):
    """Encodes a string as a snapshot holds it."""
    return bytes([64 | len(text) >> 8, len(text) & 255]) + text


def record(number, key, value):
    return bytes([number]) + string(key) + value


def snapshot(*records, magic=b"VALKEY080"):
    return magic + b"\xfe\x00" + b"".join(records) + END


class Files(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.path = os.path.join(folder.name, "dump.rdb")

    def write(self, content):
        with open(self.path, "wb") as file:
            file.write(content)
        return self.path

    def fill(self, client):
        """Creates keys of every type, both small and large."""
        for size in (1, 20, 3000, 40000):
            client.call("SET", "string:%d" % size, "x" * size)
        client.call("SET", "integer", 12345, "PX", 100000000)
        for count in (3, 700):
            numbers = range(count)
            client.call("RPUSH", "list:%d" % count, *["e" * (i % 90) for i in numbers])
            client.call("SADD", "integers:%d" % count, *numbers)
            client.call("SADD", "set:%d" % count, *["member:%d" % i for i in numbers])
            client.call("HSET", "hash:%d" % count, *[i * j for i in numbers for j in (1, 7)])
            client.call("ZADD", "zset:%d" % count,
                        *[word for i in numbers for word in (i * 1e7 / 3 ** (i % 5), "m%d" % i)])
            for i in numbers:
                client.call("XADD", "stream:%d" % count, "%d-1" % (i + 1),
                            "a", i, "b", "c" * (i % 9))
        client.call("XDEL", "stream:3", "2-1")
        client.call("XGROUP", "CREATE", "stream:3", "group", "0")
        client.call("HPEXPIRE", "hash:3", 100000000, "FIELDS", 1, 1)
        client.call("SELECT", 3)
        client.call("SET", "other", "database")

    def saved_by(self, server):
        with server.client() as client:
            self.fill(client)
            client.call("SAVE")
        return os.path.join(server.folder, "dump.rdb")


class Check(Files):
    def test_a_file_of_ours_is_good(self):
        server = self.start_server()
        path = self.saved_by(server)
        status, text = run(eirtest.eir_check(), path)
        self.assertEqual(status, 0)
        self.assertIn("\\o/ RDB looks OK! \\o/\n[info] 18 keys read\n[info] 1 expires\n", text)
        status, text = run(eirtest.eir_check(), path, "--json", "--stats")
        found = json.loads(text)
        self.assertEqual((found["verdict"], found["keys"]), ("good", 18))
        rows = {(row["db"], row["type"]): row["elements"] for row in found["types"]}
        self.assertEqual(rows, {(0, "string"): 5, (0, "list"): 703, (0, "set"): 1406,
                                (0, "hash"): 703, (0, "zset"): 703, (0, "stream"): 702,
                                (3, "string"): 1})

    def test_standard_input_is_read_like_a_file(self):
        with open(os.path.join(SAMPLES, "rdb", "strings.rdb"), "rb") as file:
            status, text = run(eirtest.eir_check(), "-", stdin=file)
        self.assertEqual(status, 0)
        self.assertIn("[info] 245 keys read\n", text)

    def test_functions_are_no_obstacle(self):
        path = os.path.join(SAMPLES, "rdb", "function.rdb")
        found = json.loads(run(eirtest.eir_check(), path, "--json")[1])
        self.assertEqual((found["functions"], found.get("obstacle")), (1, None))

    def test_a_valid_file_that_eir_cannot_load_is_reported(self):
        path = self.path
        with open(path, "wb") as file:  # one key, whose value is a module's
            file.write(b"VALKEY080\x07\x01k\x81" + bytes(8) + b"\x00\xff" + bytes(8))
        found = json.loads(run(eirtest.eir_check(), path, "--json")[1])
        self.assertEqual(found["verdict"], "refused")
        self.assertIn("module", found["obstacle"])
        self.assertIn("1 AAAAAAAAA", found["obstacle"])
        self.assertEqual(run(eirtest.eir_check(), path)[0], 0)

    def test_statistics_go_into_a_file(self):
        path = os.path.join(SAMPLES, "rdb", "strings.rdb")
        printed = run(eirtest.eir_check(), path, "--stats")[1]
        said = run(eirtest.eir_check(), path, "--stats", "--output", self.path)[1]
        with open(self.path, encoding="utf-8") as file:
            self.assertEqual(said + file.read(), printed)

    def test_a_file_of_the_next_version_is_good(self):
        path = self.write(snapshot(record(0, b"k", string(b"v")), magic=b"VALKEY081"))
        self.assertIn("RDB looks OK! ", run(eirtest.eir_check(), path)[1])

    def test_control_characters_in_a_file_are_escaped(self):
        path = self.write(snapshot(b"\xfa" + string(b"a\x1b[2J") + string(b"b\nc")))
        self.assertIn("AUX FIELD a\\x1b[2J = 'b\\x0ac'\n", run(eirtest.eir_check(), path)[1])

    def test_a_wrong_option_or_file_fails(self):
        for words in (["--format", "xml"], ["--output"], ["--what"], ["another"]):
            self.assertEqual(run(eirtest.eir_check(), self.write(b""), *words)[0], 1)
        for path in ("/no/such/file", "/"):
            self.assertEqual(run(eirtest.eir_check(), path)[0], 1)


@eirtest.needs_peer
class Beside(Files):
    def both(self, path, *options):
        """Returns the status and output of eir-check and of valkey-check-rdb for the file. The
        second result is None if valkey-check-rdb times out."""
        ours = run(eirtest.eir_check(), path, *options)
        self.assertIn(ours[0], (0, 1), ours)
        try:
            return ours, run(eirtest.peer("valkey-check-rdb"), path, *options)
        except subprocess.TimeoutExpired:
            return ours, None

    def compare(self, path, *options):
        ours, theirs = self.both(path, *options)
        self.assertEqual(ours, theirs, (path, options))

    def test_valid_files(self):
        samples = glob.glob(os.path.join(SAMPLES, "**", "*.rdb"), recursive=True)
        for codec in "lz4", "zstd":  # skip the compressed RDB formats of Valkey 9.2
            samples.remove(os.path.join(SAMPLES, "released", codec, "dump.rdb"))
        # Valkey 9.1 does not load these at its defaults. Redis has written the first two.
        foreign = (os.path.join(SAMPLES, "redis"), os.path.join(SAMPLES, "bloom"),
                   os.path.join(SAMPLES, "released", "pinned"),
                   os.path.join(SAMPLES, "released", "back-length", "older"))
        samples = [path for path in samples if not path.startswith(foreign)]
        self.assertGreater(len(samples), 10)
        for path in samples:
            self.compare(path)

    def test_statistics_of_every_type(self):
        for server in (self.start_server(), self.start_peer()):
            path = self.saved_by(server)
            for form in ("table", "info", "csv"):
                self.compare(path, "--stats", "--format", form)

    @eirtest.long
    def test_files_that_end_early(self):
        with open(self.saved_by(self.start_peer()), "rb") as file:
            content = file.read()
        chance = random.Random(1)
        for size in [*range(12), *(chance.randrange(len(content)) for _ in range(60)),
                     *range(len(content) - 12, len(content))]:
            ours, theirs = self.both(self.write(content[:size]))
            # For a truncated stream, valkey-check-rdb prints more, with line numbers of its source,
            # and exits at once.
            if "stream" not in theirs[1]:
                self.assertEqual(ours, theirs, size)

    @eirtest.long
    def test_flipped_bits(self):
        with open(self.saved_by(self.start_peer()), "rb") as file:
            content = file.read()
        chance = random.Random(2)
        for _ in range(60):
            at = chance.randrange(len(content))
            flipped = bytes([content[at] ^ 1 << chance.randrange(8)])
            ours, theirs = self.both(self.write(content[:at] + flipped + content[at + 1:]))
            if theirs is not None:
                self.assertEqual(ours[0], theirs[0], (at, ours, theirs))

    def test_records_that_nobody_writes_any_more(self):
        module = b"\x81" + struct.pack(">Q", 0x1234567890abcdef)
        for content in (
                snapshot(record(0, b"k", string(b"v")), magic=b"REDIS0006"),
                snapshot(record(0, b"k", string(b"v")), magic=b"VALKEY082"),
                snapshot(b"\xfe\x40\x64", record(0, b"k", string(b"v"))),
                snapshot(b"\xfd" + struct.pack("<i", 7), record(0, b"k", string(b"v"))),
                snapshot(b"\xf8\x05", record(0, b"k", string(b"v"))),
                snapshot(b"\xf4\x01\x02\x03"),
                snapshot(b"\xf7" + module + b"\x02\x01\x05" + string(b"abc") + b"\x00"),
                snapshot(record(7, b"k", module + b"\x05" + string(b"abc") + b"\x00")),
                snapshot(b"\xf3" + string(b"n" * 40) + b"\x01\x01\x02")):
            self.compare(self.write(content))

    def test_broken_records(self):
        for content in (
                snapshot(b"\x08"), snapshot(b"\xf0"), snapshot(magic=b"HELLO0001"),
                snapshot(magic=b"REDISabcd"),
                snapshot(record(0, b"k", b"\xc3\x04\x20abcd")),
                snapshot(record(2, b"k", b"\x02" + string(b"a") + string(b"a"))),
                snapshot(record(5, b"k", b"\x01" + string(b"m") + b"\xff" * 8)),
                snapshot(record(16, b"k", string(b"abcdefgh"))),
                snapshot(record(11, b"k", string(b"abcdefgh")))):
            ours, theirs = self.both(self.write(content))
            self.assertEqual(ours[0], theirs[0])
            doing = r"While doing: .*(?:\n\[additional.*)*"
            self.assertEqual(re.findall(doing, ours[1]), re.findall(doing, theirs[1]))


if __name__ == "__main__":
    eirtest.main()
