"""A library that fails costs one save, connection or start, and never aborts the server."""
import os
import pathlib

import eirtest
from eirtest import wait_replicated, wait_until
from encrypted import EncryptedCase
from hosts import preload
from resp_client import ReplyError


class FailingLibraries(EncryptedCase):
    def setUp(self):
        super().setUp()
        self.environment = {**preload.environment(self.folder, "failing_library"),
                            "FAILING_LIBRARY": self.folder}

    def fail_calls_of(self, function):
        """Returns the file whose removal lets the function work again."""
        switch = pathlib.Path(self.folder, function)
        switch.touch()
        return switch

    def test_a_save_fails_and_keeps_the_last_snapshot(self):
        for codec, function in (("zstd", "ZSTD_createCCtx"),
                                ("lz4", "LZ4F_createCompressionContext")):
            server = self.start_server(environment=self.environment, rdbcompression=codec)
            client = server.client()
            client.pipeline([("SET", "k", "old"), ("SAVE",), ("SET", "k", "new")])
            snapshot = pathlib.Path(server.folder, "dump.rdb")
            saved = snapshot.read_bytes()
            switch = self.fail_calls_of(function)
            self.assertRaises(ReplyError, client.call, "SAVE")
            self.assertEqual(snapshot.read_bytes(), saved)
            switch.unlink()
            self.assertEqual(client.call("SAVE"), "OK")

    def test_a_snapshot_is_not_called_corrupt(self):
        server = self.start_server(environment=self.environment, rdbcompression="zstd",
                                   enable_debug_command="yes")
        client = server.client()
        client.call("SET", "k", "v")
        self.fail_calls_of("ZSTD_createDCtx")
        self.assertRaises(ReplyError, client.call, "DEBUG", "RELOAD")
        self.assertIn("no memory to decompress", server.log())
        self.assertTrue(os.path.exists(os.path.join(server.folder, "dump.rdb")))

    def test_a_replica_gets_a_plain_stream(self):
        options = {"repl_compression": "lz4", "repl_diskless_sync_delay": 0}
        primary = self.start_server(environment=self.environment, **options)
        replica = self.start_server(replicaof=("127.0.0.1", primary.port), **options)
        wait_until(lambda: replica.client().info()["master_link_status"] == "up")
        self.fail_calls_of("LZ4F_createCompressionContext")
        self.assertEqual(primary.call("CLIENT", "KILL", "TYPE", "replica"), 1)
        primary.call("SET", "k", "v")
        wait_until(lambda: primary.client().info()["sync_partial_ok"] == "1")
        wait_replicated(primary)
        self.assertEqual(replica.call("GET", "k"), b"v")

    def test_only_the_new_tls_connection_is_closed(self):
        server = self.start_encrypted(environment=self.environment)
        client = server.client()
        self.assertEqual(client.call("PING"), "PONG")
        switch = self.fail_calls_of("X509_VERIFY_PARAM_new")
        self.assertRaises(OSError, server.call, "PING")
        switch.unlink()
        self.assertEqual((client.call("PING"), server.call("PING")), ("PONG", "PONG"))


if __name__ == "__main__":
    eirtest.main()
