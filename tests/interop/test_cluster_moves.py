"""eir-cli --cluster moves keys between Valkey nodes and repairs clusters: no key may be lost, and
concurrent clients may see no error."""
import os
import signal
import tempfile

import eirtest
from cluster_cli import Tool, eir
from eirtest import key_slot, owned_slots, wait_until
from mixed import EIR, VALKEY, Writer, program_of, wait_agreed, wait_same_view
from slot_moves import BY_KEYS, jobs

# Commands that create a key of each type and encoding. A hash tag replaces the {} in their names,
# to choose the slot.
WRITES = [
    ("SET", "string{}", "text"), ("SET", "number{}", 12345), ("SET", "binary{}", bytes(range(256))),
    ("SET", "long{}", "x" * 100000), ("SET", "expires{}", "v", "PX", 9000000),
    ("RPUSH", "list{}", "a", 1, "b" * 100), ("RPUSH", "lists{}", *range(1000)),
    ("SADD", "ints{}", 1, 2, 3), ("SADD", "set{}", "a", "b"), ("SADD", "sets{}", *range(0, 900, 2)),
    ("HSET", "hash{}", "f", "v", "g", 1), ("HSET", "hashes{}", *range(1000)),
    ("ZADD", "zset{}", 1.5, "a", -2, "b"), ("ZADD", "zsets{}", *range(1000)),
    ("XADD", "stream{}", "5-1", "f", "v"), ("XGROUP", "CREATE", "stream{}", "g", 0),
    ("PFADD", "hll{}", "a", "b"), ("GEOADD", "geo{}", 13.4, 52.5, "x"),
]
KEYS = sorted({name for write in WRITES for name in write if "{}" in str(name)})


def tags_of(slots):
    """Returns a hash tag for each slot, made by putting braces around a key from eirtest, whose
    keys have no hash tag."""
    return {slot: "{%s}" % key for slot, key in eirtest.keys_of_slots(slots).items()}


def write_all(call, tag):
    for write in WRITES:
        call(*[word.replace("{}", tag) if isinstance(word, str) else word for word in write])


def read_all(call, tag):
    """Returns a dict that maps each test key with this hash tag to its DUMP payload and whether it
    has an expiry time."""
    found = {}
    for name in KEYS:
        key = name.replace("{}", tag)
        found[key] = (call("DUMP", key), call("PTTL", key) > 0)
    return found


class TestCase(eirtest.TestCase):
    def start_valkeys(self, count, kinds=(VALKEY,), **options):
        options = {"cluster_enabled": "yes", "cluster_node_timeout": 4000,
                   "enable_debug_command": "yes", "repl_diskless_sync_delay": 0, **options}
        self.nodes = [self.start_server(program=program_of(kinds[index % len(kinds)]), **options)
                      for index in range(count)]
        self.first = self.nodes[0].address
        return self.nodes

    def create(self, count=3, **options):
        nodes = self.start_valkeys(count, **options)
        eir("create", *(node.address for node in nodes), "--cluster-yes")
        self.settle()
        return nodes

    def settle(self, nodes=None):
        nodes = nodes or self.nodes
        wait_agreed(nodes, len(nodes))

    def client(self):
        client = eirtest.ClusterClient([node.port for node in self.nodes])
        self.addCleanup(client.close)
        return client

    def owner(self, slot):
        owners = [node for node in self.nodes if slot in owned_slots(node.client())]
        self.assertEqual(len(owners), 1, "owners of slot %d" % slot)
        return owners[0]

    def reshard(self, source, target, count, *words, **options):
        return eir("reshard", self.first, "--cluster-from", source.id, "--cluster-to",
                   target.id, "--cluster-slots", count, "--cluster-yes", *words, **options)


@eirtest.needs_peer
class Resharding(TestCase):
    def test_keys_of_every_type_move_while_clients_write(self):
        one, two, _ = self.create()
        client = self.client()
        tags = tags_of(range(0, 30, 10))
        for tag in tags.values():
            write_all(lambda *words: client.call(*words, key=tag), tag)
        before = {slot: read_all(client.call, tag) for slot, tag in tags.items()}
        self.assertTrue(all(value for found in before.values() for value, _ in found.values()))
        with Writer(self.nodes, keys=2000, replicas=0) as writer:
            writer.wait_progress(2000)
            self.reshard(one, two, 25, "--cluster-pipeline", 3)
            writer.wait_progress(100)
        self.assertEqual(writer.lost(self.nodes), {})
        self.settle()
        for slot, tag in tags.items():
            self.assertIs(self.owner(slot), two)
            self.assertEqual(read_all(client.call, tag), before[slot])
            self.assertEqual(one.call("CLUSTER", "COUNTKEYSINSLOT", slot), 0)

    def test_every_database_moves(self):
        one, two, _ = self.create(cluster_databases=3)
        tag = tags_of([0])[0]
        for database in range(3):
            with one.client() as client:
                client.call("SELECT", database)
                client.call("SET", tag, database)
        for source, target, words in ((one, two, BY_KEYS), (two, one, ())):
            self.assertIn("%s...\n" % target.address, self.reshard(source, target, 1, *words))
            for database in range(3):
                with target.client() as client:
                    client.call("SELECT", database)
                    self.assertEqual(client.call("GET", tag), b"%d" % database)
        self.assertEqual([job["state"] for job in jobs(two)], ["success"])

    def test_keys_move_between_nodes_with_a_password(self):
        nodes = self.start_valkeys(3, requirepass="secret", primaryauth="secret")
        eir("create", *(node.address for node in nodes), "--cluster-yes", options=["-a", "secret"])
        tag = tags_of([0])[0]
        ends = [node.client(password="secret") for node in nodes[:2]]
        wait_until(lambda: ends[0].call("SET", tag, "v") == "OK")
        for options in (["-a", "secret"], ["--user", "default", "--pass", "secret"]):
            source, target = [end.text("CLUSTER", "MYID") for end in ends]
            eir("reshard", self.first, "--cluster-from", source, "--cluster-to", target,
                "--cluster-slots", 1, "--cluster-yes", *BY_KEYS, options=options)
            ends.reverse()
            self.assertEqual(ends[0].call("GET", tag), b"v")
        for end in ends:
            end.close()

    def test_nodes_reach_each_other_by_their_own_addresses(self):
        """In MIGRATE, eir-cli must name the target by the address that the nodes use. The address
        on its command line may lead to another machine when a node connects to it."""
        one, two, _ = self.create(bind=("127.0.0.1", "127.0.0.2"),
                                  commandlog_execution_slower_than=0)
        tag = tags_of([0])[0]
        one.call("SET", tag, "v")
        eir("reshard", "127.0.0.2:%d" % two.port, "--cluster-from", one.id, "--cluster-to",
            two.id, "--cluster-slots", 1, "--cluster-yes", *BY_KEYS)
        log = one.call("COMMANDLOG", "GET", -1, "slow")
        places = [entry[3][1:3] for entry in log if entry[3][0] == b"MIGRATE"]
        self.assertEqual(places, [[b"127.0.0.1", b"%d" % two.port]])

    def test_a_key_at_both_ends_is_overwritten_only_when_asked_to(self):
        one, two, _ = self.create()
        same, other = "same" + tags_of([0])[0], "other" + tags_of([1])[1]
        for key, value in ((same, "v"), (other, "old")):
            hide(two, key, value)
            one.call("SET", key, "v")
        out = self.reshard(one, two, 2, status=1)
        self.assertIn("Key '%s' exists at %s and at %s" % (other, one.address, two.address), out)
        self.assertEqual(self.owner(0).call("GET", same), b"v")
        self.assertEqual(one.call("GET", other), b"v")
        eir("fix", self.first, "--cluster-replace")
        self.settle()
        self.assertEqual(self.owner(1).call("GET", other), b"v")

    def test_a_node_comes_gets_slots_and_goes(self):
        nodes = self.start_valkeys(4)
        eir("create", *(node.address for node in nodes[:3]), "--cluster-yes")
        self.settle(nodes[:3])
        client = self.client()
        keys = eirtest.keys_of_slots([slot for slot in range(16384) if slot % 5461 < 20])
        for slot, key in keys.items():
            client.call("SET", key, slot)
        eir("add-node", nodes[3].address, self.first)
        self.settle()
        gone = nodes[3].id
        eir("reshard", self.first, "--cluster-from", "all", "--cluster-to", gone,
            "--cluster-slots", 45, "--cluster-yes")
        self.settle()
        self.assertEqual(nodes[3].call("DBSIZE"), 45)
        self.assertIn("is not empty", eir("del-node", self.first, gone, status=1))
        eir("rebalance", self.first, "--cluster-weight", gone + "=0")
        eir("del-node", self.first, gone)
        self.settle(nodes[:3])
        for slot, key in keys.items():
            self.assertEqual(client.call("GET", key), b"%d" % slot)

    def test_an_eir_node_takes_and_gives_keys_in_both_ways(self):
        one, two, _ = self.create(kinds=[VALKEY, EIR, VALKEY])
        tag = tags_of([0])[0]
        one.call("SET", tag, "v")
        self.reshard(one, two, 2)
        self.settle()
        self.assertEqual(two.call("GET", tag), b"v")
        self.reshard(two, one, 1)
        self.assertEqual(self.owner(0).call("GET", tag), b"v")
        self.assertEqual([job["state"] for job in jobs(two)], ["success"] * 2)
        for source, target in ((one, two), (two, one)):
            self.reshard(source, target, 1, *BY_KEYS)
            self.assertEqual(target.call("GET", tag), b"v")


def hide(node, key, value):
    """Creates a key on a node that does not own the key's slot, as an interrupted slot migration
    can do."""
    slot = key_slot(key)
    with node.client() as client:
        other = next(row["id"] for row in eirtest.cluster_nodes(client)
                     if "myself" not in row["flags"])
        client.call("CLUSTER", "SETSLOT", slot, "IMPORTING", other)
        client.call("ASKING")
        client.call("SET", key, value)
        client.call("CLUSTER", "SETSLOT", slot, "STABLE")


@eirtest.needs_peer
class Interruptions(TestCase):
    """Tests interruptions while eir-cli moves a slot with many keys."""

    def setUp(self):
        super().setUp()
        self.create()
        self.tag = tags_of([0])[0]
        self.keys = [self.tag + str(number) for number in range(20000)]
        with self.nodes[0].client(timeout=60.0) as client:
            client.pipeline([("SET", key, key) for key in self.keys])

    def start_move(self):
        one, two, _ = self.nodes
        tool = Tool(eirtest.eir_cli(), "reshard", self.first, "--cluster-from", one.id,
                    "--cluster-to", two.id, "--cluster-slots", 1, "--cluster-yes",
                    "--cluster-pipeline", 1)
        tool.read(until="." * 100)
        return tool

    def finish(self):
        eirtest.wait_settled(self.nodes)
        out = eir("fix", self.first)
        self.settle()
        eir("check", self.first)
        owner = self.owner(0)
        with owner.client(timeout=60.0) as client:
            found = client.pipeline([("GET", key) for key in self.keys])
        self.assertEqual(found, [key.encode() for key in self.keys])
        return out

    def test_ctrl_c(self):
        tool = self.start_move()
        tool.process.send_signal(signal.SIGINT)
        self.assertNotEqual(tool.end().status, 0)
        self.finish()

    @staticmethod
    def keep_all(node):
        """Turns the AOF on, so that the node restarts with all the data that it had when it was
        killed."""
        node.options["appendonly"] = "yes"
        # Avoid `appendfsync everysec`: during a slow fsync, Valkey would acknowledge writes that
        # are not in the AOF yet.
        node.call("CONFIG", "SET", "appendfsync", "no", "appendonly", "yes")
        wait_until(lambda: node.client().info("persistence")["aof_rewrite_in_progress"] == "0")

    def kill_target(self):
        target = self.nodes[1]
        self.keep_all(target)
        tool = self.start_move()
        target.kill()
        done = tool.end()
        self.assertEqual(done.status, 1)
        self.assertIn("Finish with '--cluster fix", done.out + done.err)
        return target

    def test_the_target_dies(self):
        self.kill_target().start()
        self.assertIn("Case 1", self.finish())

    def test_the_target_comes_back_after_a_repair(self):
        """The target of a slot move dies halfway. A first `--cluster fix` leaves the slot with the
        source. When the target is back, a second fix moves the keys that it had received back to
        the source."""
        target = self.kill_target()
        wait_same_view([self.nodes[2]], 3, dead=[row["id"] for row in
                                                 eirtest.cluster_nodes(self.nodes[2].client())
                                                 if row["address"].startswith(target.address)])
        self.assertIn("Case 4", eir("fix", self.first, answers=["yes"], status=1))
        target.start()
        self.assertIn("Case 2", self.finish())
        self.assertIs(self.owner(0), self.nodes[0])

    def test_the_source_dies(self):
        source = self.nodes[0]
        self.keep_all(source)
        tool = self.start_move()
        source.kill()
        self.assertEqual(tool.end().status, 1)
        source.start()
        self.finish()


@eirtest.needs_peer
class Repairs(TestCase):
    """Tests `--cluster fix` for each way in which a slot can be in disorder."""

    def setUp(self):
        super().setUp()
        self.one, self.two, self.three = self.create()
        self.tags = tags_of(range(10))

    def open(self, slot, sources, targets):
        for node in sources:
            node.call("CLUSTER", "SETSLOT", slot, "MIGRATING", targets[0].id)
        for node in targets:
            node.call("CLUSTER", "SETSLOT", slot, "IMPORTING", self.one.id)

    def keys(self, slot, count=5):
        keys = [self.tags[slot] + str(number) for number in range(count)]
        for key in keys:
            self.one.call("SET", key, key)
        return keys

    def fix(self, *words, **options):
        out = eir("fix", self.first, *words, **options)
        self.settle()
        eir("check", self.first, "--cluster-search-multiple-owners")
        return out

    def expect(self, keys):
        owner = self.owner(key_slot(keys[0]))
        self.assertEqual([owner.call("GET", key) for key in keys], [key.encode() for key in keys])
        for node in self.nodes:
            count = node.call("CLUSTER", "COUNTKEYSINSLOT", key_slot(keys[0]))
            self.assertEqual(count, len(keys) if node is owner else 0)
        return owner

    def test_a_move_is_finished(self):
        keys = self.keys(1)
        self.open(1, [self.one], [self.two])
        self.one.call("MIGRATE", "127.0.0.1", self.two.port, keys[0], 0, 5000)
        self.assertIn("Case 1", self.fix())
        self.assertIs(self.expect(keys), self.two)

    def test_keys_come_back_to_an_owner_who_does_not_send(self):
        keys = self.keys(2, 4)
        hide(self.two, self.tags[2] + "hidden", self.tags[2] + "hidden")
        self.open(2, [], [self.two])
        self.assertIn("Case 2", self.fix())
        self.assertIs(self.expect(keys + [self.tags[2] + "hidden"]), self.one)

    def test_one_of_several_targets_gets_all(self):
        keys = self.keys(3)
        self.open(3, [self.one], [self.two, self.three])
        for key, target in ((keys[0], self.two), (keys[1], self.three)):
            self.one.call("MIGRATE", "127.0.0.1", target.port, key, 0, 5000)
        self.assertIn("Case 3", self.fix())
        self.expect(keys)

    def test_a_slot_that_goes_nowhere_is_closed(self):
        keys = self.keys(4)
        self.one.call("CLUSTER", "SETSLOT", 4, "MIGRATING", self.two.id)
        self.assertIn("Case 4", self.fix())
        self.assertIs(self.expect(keys), self.one)

    def test_slots_without_an_owner(self):
        """Four slots have no owner: one has no keys, one has keys on one node, and two have keys on
        two nodes."""
        single, double, other = self.keys(6), self.keys(7), self.keys(0)
        for slot in (0, 7):
            hide(self.two, self.tags[slot] + "hidden", self.tags[slot] + "hidden")
        for node in self.nodes:
            node.call("CLUSTER", "DELSLOTS", 0, 5, 6, 7)
        for answers in ([], ["no", "no", "no"]):
            out = eir("fix", self.first, answers=answers, status=1)
            self.assertEqual(out.count("type 'yes' to accept"), 3)
            self.assertIn("have keys in just one node:\n[6]", out)
        self.assertNotIn(5, set().union(*[owned_slots(node.client()) for node in self.nodes]))
        self.fix(answers=["yes"] * 3)
        self.owner(5)
        self.assertIs(self.expect(single), self.one)
        self.expect(double + [self.tags[7] + "hidden"])
        self.expect(other + [self.tags[0] + "hidden"])

    def test_a_slot_with_two_owners(self):
        """A slot has two owners only while the nodes do not hear each other, so the test drops
        their bus messages."""
        keys = self.keys(8)
        for node in self.nodes:
            node.call("CONFIG", "SET", "cluster-node-timeout", 60000)
            node.call("DEBUG", "DROP-CLUSTER-PACKET-FILTER", -2)
        self.two.call("CLUSTER", "DELSLOTS", 8)
        self.two.call("CLUSTER", "ADDSLOTS", 8)
        self.two.call("SET", self.tags[8] + "second", self.tags[8] + "second")
        out = eir("check", self.first, "--cluster-search-multiple-owners", status=1)
        self.assertIn("Slot 8 has 2 owners", out)
        tool = Tool(eirtest.eir_cli(), "fix", self.first, "--cluster-search-multiple-owners")
        wait_until(lambda: 8 not in owned_slots(self.two.client()))
        for node in self.nodes:
            node.call("DEBUG", "DROP-CLUSTER-PACKET-FILTER", -1)
        self.assertEqual(tool.end().status, 0, tool.text)
        self.settle()
        self.assertIs(self.expect(keys + [self.tags[8] + "second"]), self.one)


@eirtest.needs_peer
class DeadPrimaries(TestCase):
    def test_their_slots_are_given_away_only_when_asked_to(self):
        one, two, three = self.start_valkeys(3)
        eir("create", one.address, two.address, "--cluster-yes")
        self.settle([one, two])
        eir("add-node", three.address, self.first)
        self.settle()
        self.reshard(one, three, 5)
        self.settle()
        dead = three.id
        three.kill()
        wait_same_view([one, two], 3, dead=[dead])
        self.assertIn("--cluster-fix-with-unreachable-primaries",
                      eir("fix", self.first, answers=["yes"], status=1))
        self.assertEqual(len(owned_slots(one.client()) | owned_slots(two.client())), 16379)
        eir("fix", self.first, "--cluster-fix-with-unreachable-primaries", answers=["yes"])
        eirtest.wait_settled([one, two])


@eirtest.needs_peer
class Importing(TestCase):
    def test_all_types_come_from_a_lone_server(self):
        self.create()
        lone = self.start_peer(requirepass="secret")
        with lone.client(password="secret") as source, self.client() as client:
            tags = ["{%d}" % number for number in range(4)] + ["{a\n[OK]}"]
            for tag in tags:
                write_all(source.call, tag)
            before = [read_all(source.call, tag) for tag in tags]
            words = ["import", self.first, "--cluster-from", lone.address, "--cluster-from-pass",
                     "secret"]
            eir(*words[:-1], "wrong", status=1)
            out = eir(*words, "--cluster-copy")
            self.assertIn('Migrating "string{a\\n[OK]}" to 127.0.0.1:', out)
            self.assertNotIn("\n[OK]}", out)
            self.assertEqual([read_all(source.call, tag) for tag in tags], before)
            self.assertEqual([read_all(client.call, tag) for tag in tags], before)
            self.assertIn("BUSYKEY", eir(*words, status=1))
            eir(*words, "--cluster-replace")
            self.assertEqual(source.call("DBSIZE"), 0)
            self.assertEqual([read_all(client.call, tag) for tag in tags], before)


@eirtest.needs_peer
class Backups(TestCase):
    def test_a_backup_is_loaded_by_both_servers(self):
        self.create(kinds=[VALKEY, EIR, VALKEY])
        client = self.client()
        keys = eirtest.keys_of_slots(range(0, 16384, 100))
        for slot, key in keys.items():
            client.call("SET", key, slot)
        with tempfile.TemporaryDirectory() as folder:
            eir("backup", self.first, folder)
            names = [name for name in os.listdir(folder) if name.endswith(".rdb")]
            self.assertEqual(len(names), 3)
            for kind in (EIR, VALKEY):
                found = {}
                for name in names:
                    server = self.new_server(program=program_of(kind))
                    os.link(os.path.join(folder, name), os.path.join(server.folder, "dump.rdb"))
                    server.start()
                    for key in keys.values():
                        value = server.call("GET", key)
                        if value is not None:
                            found[key] = value
                self.assertEqual(found, {key: b"%d" % slot for slot, key in keys.items()})


@eirtest.needs_peer
class Functions(TestCase):
    LIBRARY = "#!lua name=tools\nredis.register_function('one', function() return 1 end)"

    def test_a_new_primary_knows_the_functions_of_the_others(self):
        nodes = self.start_valkeys(5)
        eir("create", *(node.address for node in nodes[:3]), "--cluster-yes")
        self.settle(nodes[:3])
        for node in nodes[:3]:
            node.call("FUNCTION", "LOAD", self.LIBRARY)
        eir("add-node", nodes[3].address, self.first)
        self.settle(nodes[:4])
        self.assertEqual(nodes[3].call("FCALL", "one", 0), 1)

        nodes[4].call("FUNCTION", "LOAD", self.LIBRARY.replace("one", "another"))
        self.assertIn("already has functions",
                      eir("add-node", nodes[4].address, self.first, status=1))
        self.assertEqual(nodes[4].client().cluster_info()["cluster_known_nodes"], "1")


if __name__ == "__main__":
    eirtest.main()
