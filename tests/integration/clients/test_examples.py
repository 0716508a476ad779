"""The examples of docs/clients.md for Python and Node.js, with the real libraries."""
import sys

import eirtest
from clients import client_examples, node_libraries


class Examples(client_examples.TestCase):
    def test_python(self):
        self.expect_greeting([sys.executable, self.write_example("python", "example.py")])

    def test_node(self):
        modules = node_libraries.modules()
        if modules is None:
            self.skipTest("skipped: ioredis cannot be installed")
        (self.folder / "node_modules").symlink_to(modules + "/node_modules")
        self.expect_greeting(["node", self.write_example("js", "example.mjs")])


if __name__ == "__main__":
    eirtest.main()
