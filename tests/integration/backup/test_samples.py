"""Backups that a release wrote (tests/data/released/backup) stay readable."""
import os

import backups
import cli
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

    def test_the_sample_backups_are_restored(self):
        for source in self.directory, "-":
            server = self.start_server()
            cli.eir("--cluster", "restore", server.address, source, data=self.stream, status=0)
            self.assertEqual(server.call("MGET", *VALUES), list(VALUES.values()))
            self.assertEqual(server.call("FCALL", "one", 0), 1)

    def test_the_keys_of_an_open_slot_are_restored_from_both_of_its_nodes(self):
        directory = os.path.join(os.path.dirname(SAMPLES), "marks", "open-slot")
        self.assertTrue(backups.lines(backups.read_directory(directory)[backups.MANIFEST],
                                      "importing"))
        server = self.start_server()
        cli.eir("--cluster", "restore", server.address, directory, status=0)
        self.assertEqual(server.call("MGET", "{b}stays", "{b}moved", "{b}copied"),
                         [b"old", b"old", b"new"])


if __name__ == "__main__":
    eirtest.main()
