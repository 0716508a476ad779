#!/usr/bin/python3
"""Writes of Valkey 9.2 reach older replicas, and the AOF, in forms that older servers run."""
import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import eirtest  # noqa: E402


def values(server):
    client = server.client()
    return client.pipeline([("MGET", "k", "ran", "skipped"), ("SELECT", 1), ("GET", "k")])[::2]


@eirtest.needs_peer
@eirtest.needs_release
class OlderServers(eirtest.TestCase):
    def test_they_follow_the_stream_and_load_the_aof(self):
        primary = self.start_server(appendonly="yes", appendfsync="always",
                                    repl_diskless_sync_delay=0)
        replicas = [self.start_peer(), self.start_server(program=eirtest.released_server())]
        for replica in replicas:
            replica.call("REPLICAOF", "127.0.0.1", primary.port)
        eirtest.wait_replicated(primary, 2)
        primary.client().pipeline([
            ("SET", "k", "old"), ("MOVE", "k", 1), ("SET", "k", "new"),
            ("MULTI",), ("SET", "ran", 1), ("MOVE", "k", 1, "REPLACE"),
            ("EXEC", "IFEQ", "k", "new"),
            ("MULTI",), ("SET", "skipped", 1), ("EXEC", "XX", "k")])
        eirtest.wait_replicated(primary, 2)
        loader = self.new_server(program=eirtest.peer("valkey-server"), appendonly="yes")
        shutil.copytree(os.path.join(primary.folder, "appendonlydir"),
                        os.path.join(loader.folder, "appendonlydir"))
        loader.start()
        for server in primary, loader, *replicas:
            self.assertEqual(values(server), [[None, b"1", None], b"new"])


if __name__ == "__main__":
    eirtest.main()
