"""Runs the two example test suites in docs/test-your-application.md, exactly as that page shows
them."""
import importlib.util
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import eirtest
from clients import node_libraries

PAGE = pathlib.Path(eirtest.ROOT, "docs", "test-your-application.md").read_text("utf-8")


class Suites(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_suite(self, language, name, *command):
        text = re.search(r"(?ms)^```%s\n(.*?)^```$" % language, PAGE)[1]
        (self.folder / name).write_text(text, "utf-8")
        path = [os.path.dirname(os.path.abspath(program))
                for program in (eirtest.eir_cli(), eirtest.eir_server())]
        done = subprocess.run([*command, name], cwd=self.folder, text=True, timeout=200,
                              check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              env=dict(os.environ, PATH=":".join([*path, os.environ["PATH"]])))
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertEqual(list(self.folder.rglob("cluster.json")), [])
        return done.stdout

    @unittest.skipUnless(importlib.util.find_spec("pytest"), "skipped: pytest is not installed")
    def test_pytest(self):
        self.assertIn("2 passed", self.run_suite("python", "test_cluster.py", sys.executable, "-m",
                                                 "pytest", "--basetemp", self.folder / "temporary"))

    def test_node(self):
        modules = node_libraries.modules()
        if modules is None:
            self.skipTest("skipped: ioredis cannot be installed")
        (self.folder / "node_modules").symlink_to(modules + "/node_modules")
        said = self.run_suite("js", "cluster.test.mjs", "node", "--test")
        self.assertIn("after isolate", said)


if __name__ == "__main__":
    eirtest.main()
