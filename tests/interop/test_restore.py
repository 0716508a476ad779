"""Tests restoring backups that were taken from Valkey or from earlier Eir releases, and restoring
into clusters that contain such nodes."""
import shutil
import tempfile

import cli
import eirtest
from cluster_cli import eir
from restores import content, fill, snapshot_of


class Restore(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.folder = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, self.folder)

    @eirtest.needs_peer
    def test_a_backup_of_valkey_by_valkey_cli_comes_back(self):
        source = self.start_cluster(shards=3, replicas=0, form="commands",
                                    programs=[eirtest.peer("valkey-server")] * 3,
                                    repl_diskless_sync_delay=0)
        fill(source.primaries())
        cli.run(eirtest.peer("valkey-cli"), "--cluster", "backup", source.nodes[0].address,
                self.folder, status=0)
        target = self.start_server()
        eir("restore", target.address, self.folder)
        self.assertEqual(content([target]), content(source.primaries()))
        self.assertIn("is Valkey or an earlier Eir",
                      eir("restore", source.nodes[0].address, self.folder, status=1))

    def check_replica(self, program):
        source = self.start_server()
        fill([source])
        primary = self.start_server(repl_diskless_sync_delay=0, appendonly="yes")
        replica = self.start_server(program=program, replicaof=("127.0.0.1", primary.port))
        eirtest.wait_replicated(primary)
        eir("restore", primary.address, snapshot_of(source, self.folder))
        self.assertEqual(content([replica]), content([source]))
        self.assertEqual(primary.client().info("stats")["sync_full"], "1")
        primary.stop()
        successor = self.start_server(program=program, folder=primary.folder, appendonly="yes")
        self.assertEqual(content([successor]), content([source]))

    @eirtest.needs_peer
    def test_valkey_takes_the_stream_and_the_aof_of_a_restore(self):
        self.check_replica(eirtest.peer("valkey-server"))

    @eirtest.needs_release
    def test_the_last_release_takes_the_stream_and_the_aof_of_a_restore(self):
        self.check_replica(eirtest.released_server())


if __name__ == "__main__":
    eirtest.main()
