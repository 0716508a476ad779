#!/usr/bin/python3
"""Checks that the reference documentation lists exactly the commands that Eir has and Valkey lacks.
This catches a row of the command table that fails to set `is_ours`."""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import eirtest  # noqa: E402


def commands_of(server):
    return {name.decode().upper().replace("|", " ") for name in server.call("COMMAND", "LIST")}


@eirtest.needs_peer
class OwnCommands(eirtest.TestCase):
    def test_the_reference_lists_what_valkey_lacks(self):
        path = os.path.join(eirtest.ROOT, "docs", "reference", "commands.md")
        with open(path, encoding="utf-8") as page:
            listed = set(re.findall(r"(?m)^## ([A-Z._ -]+)$", page.read()))
        self.assertEqual(listed, commands_of(self.start_server()) - commands_of(self.start_peer()))


if __name__ == "__main__":
    eirtest.main()
