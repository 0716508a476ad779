"""Backups that a release wrote (tests/data/released/backup) stay readable."""
import os

import backups
import eirtest

SAMPLES = os.path.join(eirtest.ROOT, "tests", "data", "released", "backup")
VALUES = {b"key:%d" % number: b"value %d" % number for number in range(60)}


class Samples(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.directory = os.path.join(SAMPLES, "directory")
        with open(os.path.join(SAMPLES, "stream.tar"), "rb") as file:
            self.stream = file.read()

    def test_servers_start_on_their_files(self):
        for files in backups.read_directory(self.directory), backups.read_stream(self.stream):
            backups.check(files)
            self.assertEqual(backups.load(self, files), VALUES)


if __name__ == "__main__":
    eirtest.main()
