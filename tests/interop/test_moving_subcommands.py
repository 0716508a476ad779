#!/usr/bin/env python3
"""Every subcommand of --cluster that moves keys, with both command-line tools, on our nodes."""
import glob

import cli
import eirtest
from eirtest import key_in_slot, wait_until
from slot_moves import BY_KEYS, reshard


class Subcommands(eirtest.TestCase):
    def life_of_a_shard(self, program):
        def subcommand(*words):
            cli.run(program, "--cluster", *words, "--cluster-yes", status=0)

        def expect_all_keys():
            cluster.wait_ok()
            self.assertEqual(sum(node.call("DBSIZE") for node in cluster.nodes), len(keys))
            with cluster.client() as client:
                self.assertEqual([client.call("GET", key).decode() for key in keys], keys)

        cluster = self.start_cluster(shards=2, replicas=0, form="commands",
                                     repl_diskless_sync_delay=0,
                                     cluster_allow_replica_migration="no")
        one, lone = cluster.nodes[0], self.start_server()
        first = one.address
        keys = [key_in_slot(slot) + str(n) for slot in (0, 1, 2, 3, 9000) for n in range(25)]
        lone.client().pipeline([("SET", key, key) for key in keys])
        subcommand("import", first, "--cluster-from", lone.address)
        self.assertEqual(lone.call("DBSIZE"), 0)

        new = self.start_server(**cluster.options)
        name = new.id
        subcommand("add-node", new.address, first)
        wait_until(lambda: name.encode() in cluster.nodes[1].call("CLUSTER", "NODES"))
        cluster.nodes.append(new)
        expect_all_keys()
        reshard(program, one, new, 3, *BY_KEYS)
        expect_all_keys()

        new.call("CLUSTER", "SETSLOT", 3, "IMPORTING", one.id)
        one.call("CLUSTER", "SETSLOT", 3, "MIGRATING", name)
        one.call("MIGRATE", "127.0.0.1", new.port, keys[75], 0, 60000)
        subcommand("fix", first)
        expect_all_keys()
        subcommand("check", first)

        subcommand("rebalance", first, "--cluster-weight", name + "=0")
        expect_all_keys()
        subcommand("del-node", first, name)
        cluster.nodes.remove(new)
        expect_all_keys()
        subcommand("backup", first, lone.folder)
        copies = [self.start_server(dir=lone.folder, dbfilename=file).call("DBSIZE")
                  for file in glob.glob("*.rdb", root_dir=lone.folder)]
        self.assertEqual(sorted(copies), [25, 100])

    def test_eir_cli(self):
        self.life_of_a_shard(eirtest.eir_cli())

    @eirtest.needs_peer
    def test_valkey_cli(self):
        self.life_of_a_shard(eirtest.peer("valkey-cli"))


if __name__ == "__main__":
    eirtest.main()
