#!/usr/bin/python3
"""Valkey's Sentinel monitors Eir servers: it finds the replicas, and replaces a failed primary."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import eirtest  # noqa: E402
import sentinels  # noqa: E402
from eirtest import wait_until  # noqa: E402


@eirtest.needs_peer
class Sentinel(eirtest.TestCase):
    def test_it_replaces_a_dead_primary(self):
        primary = self.start_server()
        replicas = [self.start_server(replicaof="127.0.0.1 %d" % primary.port) for _ in range(2)]
        eirtest.wait_replicated(primary, 2)
        with sentinels.start_peer(self, primary, quorum=1, name="shop").client() as client:
            wait_until(lambda: len(client.call("SENTINEL", "REPLICAS", "shop")) == 2, 60,
                       "both replicas are found")
            primary.call("SET", "k", "v")
            eirtest.wait_replicated(primary, 2)
            primary.kill()

            def successor():
                port = int(client.call("SENTINEL", "GET-PRIMARY-ADDR-BY-NAME", "shop")[1])
                return next((server for server in replicas if server.port == port), None)
            winner = wait_until(successor, 60, "a replica takes over")
        self.assertEqual(winner.call("GET", "k"), b"v")
        other = replicas[winner is replicas[0]]
        wait_until(lambda: other.call("ROLE")[2] == winner.port, 60, "the other one follows")


if __name__ == "__main__":
    eirtest.main()
