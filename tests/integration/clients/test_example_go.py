"""The example of docs/clients.md for Go. It has its own file since Go is a large download."""
import unittest

import eirtest
from clients import client_examples, sentinel_libraries


@unittest.skipUnless(sentinel_libraries.UNPACKED, "skipped: EIR_SENTINEL_CLIENTS is not set")
class Example(client_examples.TestCase):
    def test_go(self):
        source = self.write_example("go", "example.go")
        self.expect_greeting(sentinel_libraries.go_redis(str(self.folder), source))


if __name__ == "__main__":
    eirtest.main()
