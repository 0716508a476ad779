"""AOF compatibility: Eir, Valkey and the last release take turns on one AOF directory."""
import glob
import os

import eirtest
import mixed_stories
import voters
from eirtest import wait_until
from formats import aof_files
from mixed import EIR, RELEASED, VALKEY, program_of, wait_agreed

FAR_MS = 4102444800000
VALUES = [
    ("SET", "k", "v", "PXAT", FAR_MS), ("RPUSH", "k", *range(128)), ("SADD", "k", *range(65)),
    ("ZADD", "k", "-inf", "a", 0.1, "b", 1700000000, "c", 1e30, "d"), ("HSET", "k", *range(140)),
    ("HSETEX", "k", "PXAT", FAR_MS, "FIELDS", 1, "f", "v"), ("XADD", "k", "1-1", "f", "v"),
    ("XGROUP", "CREATE", "k", "g", 0, "MKSTREAM"), ("XADD", "k", "MAXLEN", 0, "5-5", "f", "v"),
]


@eirtest.needs_peer
class Alone(aof_files.TestCase):
    def test_each_goes_on_with_what_the_other_wrote(self):
        self.server.options.update(save="3600 1", appendfilename="it's a log")
        for number, kind in enumerate([VALKEY, EIR] * 4):
            self.server.program = program_of(kind)
            self.server.options["aof-use-rdb-preamble"] = "yes" if number < 4 else "no"
            client = self.server.start().client()
            if number in (2, 3, 4, 5):
                aof_files.rewrite(self.server)
            self.assertEqual(len(client.call("FUNCTION", "LIST")), number)
            client.call("FUNCTION", "LOAD", "#!lua name=l%d\nserver.register_function("
                        "'f%d', function() end)" % (number, number))
            client.call("SELECT", 5)
            self.assertEqual(client.call("RPUSH", "turns", kind), number + 1)
            self.assertEqual(self.server.stop(), 0)
        self.assertEqual(self.names("appendonlydir.*"), [])

    def test_a_base_of_commands_is_valkeys_byte_for_byte(self):
        bases = []
        for kind in (EIR, VALKEY):
            server = self.start_server(program=program_of(kind), appendonly="yes",
                                       aof_use_rdb_preamble="no")
            client = server.client()
            for db, command in enumerate(VALUES):
                client.call("SELECT", db)
                client.call(*command)
            client.pipeline([("SELECT", 6), ("XGROUP", "CREATE", "k", "g", "$"),
                             ("XGROUP", "CREATECONSUMER", "k", "g", "idle"),
                             ("XCLAIM", "k", "g", "c", 0, "1-1", "TIME", 5, "FORCE")])
            aof_files.rewrite(server)
            bases.append(self.get(server.folder + "/appendonlydir/appendonly.aof.2.base.aof"))
        self.assertEqual(*(base.split(b"*") for base in bases))

    def test_the_directory_of_a_stopped_valkey_opens_with_all_its_data(self):
        work = [("XADD", "s", "1-1", "f", 1), ("XADD", "s", "2-1", "f", 2),
                ("XGROUP", "CREATE", "s", "g", 0),
                ("XREADGROUP", "GROUP", "g", "worker", "STREAMS", "s", ">"),
                ("XREADGROUP", "GROUP", "g", "worker", "STREAMS", "s", 0), ("XDEL", "s", "1-1"),
                ("XAUTOCLAIM", "s", "g", "idle", FAR_MS, "2-0"), ("PFADD", "p", 1),
                ("PFCOUNT", "p"), ("SAVE",), ("SET", "after", 1)]
        for options in ({"save": "3600 1"}, {"save": ""},
                        {"save": "3600 1", "aof_timestamp_enabled": "yes"}):
            server = self.start_server(program=program_of(VALKEY), appendonly="yes", **options)
            server.client().pipeline(work)
            self.assertEqual(server.stop(), 0)
            server.program = program_of(EIR)
            self.assertEqual(server.start().call("DBSIZE"), 3)
            self.assertEqual(server.call("XPENDING", "s", "g")[0], 2)

    def test_valkeys_directory_opens_though_its_aof_replays_to_other_data_than_it_saved(self):
        server = self.start_server(program=program_of(VALKEY), appendonly="yes", save="3600 1")
        server.client().pipeline([("CONFIG", "SET", "hll-sparse-max-bytes", 10),
                                  ("PFADD", "p", *range(13))])
        self.assertEqual(server.stop(), 0)
        server.program = program_of(EIR)
        self.assertEqual(server.start().call("PFCOUNT", "p"), 13)

    def test_what_valkey_appended_is_not_counted_in_our_stream(self):
        self.write_log("SET k ours")
        self.server.program = program_of(VALKEY)
        self.write_log("SET k theirs")
        self.server.program = program_of(EIR)
        self.assertEqual(self.server.start().client().info()["master_replid2"], "0" * 40)


class Rolling(mixed_stories.InPlace):
    def change(self, nodes, node, kind):
        """Restarts the node with another program, and saves no snapshot."""
        aof_files.wait_rewritten(node)
        self.assertEqual(node.stop(), 0)
        node.program = program_of(kind)
        try:
            node.start()
        # The node may refuse to start if its AOF and its snapshot come from different replication
        # streams. Only the operator then knows which file to load.
        except AssertionError:
            aof_files.choose(node, "snapshot")
            node.start()
        self.assertGreater(node.call("DBSIZE"), 100)
        wait_agreed(nodes, len(nodes))

    def roll(self, first, kinds):
        nodes = self.start_mixed([first], replicas=1, appendonly="yes").nodes
        self.there_and_back(nodes, kinds)
        return [len(glob.glob(os.path.join(node.folder, "appendonlydir.*"))) for node in nodes]

    @eirtest.needs_peer
    @eirtest.long
    def test_from_valkey_and_back(self):
        self.assertEqual(self.roll(VALKEY, [EIR, VALKEY]), [0] * 6)

    def start_valkey_with_replica(self, replica_kind):
        primary, replica = (self.start_server(program=program_of(kind), cluster_enabled="yes",
                                              appendonly="yes", repl_diskless_sync_delay=0)
                            for kind in (VALKEY, replica_kind))
        primary.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        primary.call("CLUSTER", "BUMPEPOCH")
        replica.call("CLUSTER", "MEET", "127.0.0.1", primary.port)
        wait_agreed([primary, replica], 2)
        replica.call("CLUSTER", "REPLICATE", primary.id)
        wait_agreed([primary, replica], 2)
        primary.call("SET", "k", "old")
        eirtest.wait_replicated(primary, 1)
        aof_files.wait_rewritten(replica)
        return primary, replica

    @eirtest.needs_peer
    def test_an_upgraded_primary_keeps_what_its_running_replica_has_missed(self):
        for kind in EIR, VALKEY:
            primary, replica = self.start_valkey_with_replica(kind)
            with voters.stopped(replica):
                primary.call("CLIENT", "KILL", "TYPE", "replica")
                primary.call("SET", "k", "new")
                primary.kill()
            primary.program = program_of(EIR)
            writer = voters.wait_writer([replica, primary.start()])
            self.assertEqual(writer.call("GET", "k"), b"new")
            self.assertIn(b"data_losses:1", writer.call("INFO", "everything"))
            if kind == EIR:
                wait_until(lambda: glob.glob(os.path.join(replica.folder, "removed-*")))

    @eirtest.needs_peer
    def test_a_primary_that_has_saved_at_its_stop_is_upgraded_without_a_loss(self):
        for kind in EIR, VALKEY:
            primary, replica = self.start_valkey_with_replica(kind)
            primary.call("CONFIG", "SET", "save", "3600 1")
            self.assertEqual(primary.stop(), 0)
            primary.program = program_of(EIR)
            self.assertIs(voters.wait_writer([replica, primary.start()]), primary)
            self.assertIn(b"data_losses:0", primary.call("INFO", "everything"))

    @eirtest.needs_peer
    def test_an_upgraded_primary_keeps_what_its_restarted_replica_has_missed(self):
        primary, replica = self.start_valkey_with_replica(EIR)
        self.assertEqual(replica.stop(), 0)
        primary.call("SET", "k", "new")
        self.assertEqual(primary.stop(), 0)
        primary.program = program_of(EIR)
        nodes = [replica.start(), primary.start()]
        self.assertEqual(voters.wait_writer(nodes).call("GET", "k"), b"new")
        # Expect the replica to save the data that it discards to removed-*, because it has no
        # proof that the primary's AOF was newer.
        wait_until(lambda: glob.glob(os.path.join(replica.folder, "removed-*")))

    @eirtest.needs_release
    def test_from_the_last_release_and_back(self):
        self.assertEqual(self.roll(RELEASED, [EIR, RELEASED]), [0] * 6)


if __name__ == "__main__":
    eirtest.main()
