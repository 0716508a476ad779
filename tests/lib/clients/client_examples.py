"""Runs each example program of docs/clients.md against a cluster like the one that the page tells
its reader to start."""
import pathlib
import re
import signal
import subprocess
import tempfile

import eirtest
from resp_client import key_slot

PAGE = pathlib.Path(eirtest.ROOT, "docs", "clients.md").read_text("utf-8")


class TestCase(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster(password="change-me")
        self.owner = self.cluster.primary_of(key_slot("greeting"))
        self.seed = next(node for node in self.cluster.nodes if node is not self.owner)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write_example(self, language, name):
        """Writes the example from docs/clients.md to a file, changing only the port."""
        text, = re.findall(r"(?ms)^```%s\n(.*?)^```$" % language, PAGE)
        self.assertEqual(text.count("7000"), 1)
        path = self.folder / name
        path.write_text(text.replace("7000", str(self.seed.port)), "utf-8")
        return str(path)

    def expect_greeting(self, command):
        """Checks that the example program `command` prints "hello". It must do so even if it starts
        while its key's primary hangs and has not been replaced yet."""
        self.assertEqual(subprocess.check_output(command, text=True, timeout=60), "hello\n")
        self.owner.signal(signal.SIGSTOP)
        self.addCleanup(self.owner.signal, signal.SIGCONT)
        self.assertEqual(subprocess.check_output(command, text=True, timeout=60), "hello\n")
