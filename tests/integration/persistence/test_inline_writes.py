"""Tests that the main thread itself appends to the AOF as long as the disk is fast, unless
aof-inline-writes is no."""
import itertools

import eirtest
from eirtest import wait_until
from hosts.slow_disk import SlowDisk
from resp_client import encode


def inline_writes(client):
    return int(client.info("persistence")["eir_aof_inline_writes"])


class InlineWrites(eirtest.TestCase):
    def start_on_slow_disk(self, **options):
        self.disk = SlowDisk()
        self.addCleanup(self.disk.__exit__)
        server = self.start_server(appendonly="yes", environment=self.disk.environment, **options)
        self.addCleanup(self.disk.hold_writes, False)
        return server

    def write_until_inline(self, client):
        """Returns the value of the last write, which the main thread has appended."""
        values = itertools.count()

        def writes_inline():
            before, value = inline_writes(client), b"%d" % next(values)
            client.call("SET", "key", value)
            return inline_writes(client) > before and value
        return wait_until(writes_inline, what="the main thread appends")

    def hang_a_write(self, client):
        self.disk.hold_writes(True)
        client.send_bytes(encode("SET", "key", "late"))
        wait_until(self.disk.held_writes, what="an append hangs")

    def test_a_kill_loses_no_write_that_the_main_thread_has_appended(self):
        server = self.start_server(appendonly="yes")
        value = self.write_until_inline(server.client())
        server.kill()
        self.assertEqual(server.start().call("GET", "key"), value)

    def test_without_inline_writes_reads_go_on_while_an_append_hangs(self):
        server = self.start_on_slow_disk(aof_inline_writes="no")
        writer, reader = server.client(), server.client()
        for value in range(100):
            writer.call("SET", "other", value)
        self.hang_a_write(writer)
        self.assertEqual(reader.call("GET", "other"), b"99")
        self.assertEqual(inline_writes(reader), 0)
        self.disk.hold_writes(False)
        self.assertEqual(writer.read(), "OK")

    def test_reads_go_on_if_appends_begin_to_hang_during_a_sync(self):
        server = self.start_on_slow_disk()
        writer, reader = server.client(), server.client()
        writer.call("SET", "other", "value")
        self.write_until_inline(writer)
        self.disk.take(1000)
        self.addCleanup(self.disk.take, 0)
        writer.call("SET", "key", "unsynced")
        # Make the server begin an fsync of the AOF. WAITAOF does that, even though it times out.
        self.assertEqual(writer.call("WAITAOF", 1, 0, 1), [0, 0])
        self.hang_a_write(writer)
        self.assertEqual(reader.call("GET", "other"), b"value")


if __name__ == "__main__":
    eirtest.main()
