"""Rules and ACL DRYRUN against replies recorded from Valkey 9.1.2 (tests/data/acl)."""
import json
import os

import eirtest


def recorded(name):
    with open(os.path.join(eirtest.ROOT, "tests/data/acl", name), encoding="utf-8") as lines:
        return [json.loads(line) for line in lines]


def raw(client, *words):
    client.ask(*words)
    return bytes(client.raw).decode()


class Recorded(eirtest.TestCase):
    def test_rules_make_the_same_users(self):
        server = self.start_server()
        client, client3 = server.client(), server.client(protocol=3)
        cases = recorded("rules.jsonl")
        self.assertEqual(len(cases), 184)
        for case in cases:
            with self.subTest(case["setuser"]):
                client.call("ACL", "DELUSER", "u")
                replies = [raw(client, "ACL", "SETUSER", "u", *rules) for rules in case["setuser"]]
                self.assertEqual(replies[-1], case["reply"])
                lines = [line.decode() for line in client.call("ACL", "LIST")[1:]]
                self.assertEqual(lines, [case["list"]] if case["list"] else [])
                self.assertEqual(raw(client, "ACL", "GETUSER", "u"),
                                 case.get("getuser2", "$-1\r\n"))
                self.assertEqual(raw(client3, "ACL", "GETUSER", "u"),
                                 case.get("getuser3", "_\r\n"))

    def test_dry_runs_end_the_same(self):
        client = self.start_server().client()
        cases = recorded("dryrun.jsonl")
        self.assertEqual(len(cases), 261)
        for case in cases:
            with self.subTest(case):
                client.call("ACL", "SETUSER", "u", "reset", *case["rules"])
                self.assertEqual(raw(client, "ACL", "DRYRUN", "u", *case["command"]), case["reply"])


if __name__ == "__main__":
    eirtest.main()
