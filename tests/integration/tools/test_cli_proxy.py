"""eir-cli and eir-benchmark on nodes with proxy-port, which move slots only atomically."""
import cli
import eirtest
import proxies
from cluster_cli import eir
from eirtest import wait_until
from proxies import PINNED, SPLIT

KEYS = ["key:%d" % number for number in range(300)]


class Tools(eirtest.TestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster = proxies.start_cluster(2, 1)
        cls.addClassCleanup(cls.cluster.cleanup)
        cls.low, cls.high = cls.cluster.primary_of(0), cls.cluster.primary_of(16383)

    def through_proxy(self, program, *words, text=""):
        done = cli.run(program, "-p", proxies.proxy_port(self.high), *words, data=text, text=True,
                       status=0, seconds=60 * eirtest.PATIENCE)
        return done.out

    def test_tasks_cover_all_shards(self):
        for database in SPLIT, PINNED + 1:
            def ask(*words, text=""):
                return self.through_proxy(eirtest.eir_cli(), "-n", database, *words, text=text)
            commands = "".join("SET %s %s\r\n" % (key, key) for key in KEYS)
            self.assertIn("errors: 0, replies: 300", ask("--pipe", text=commands))
            self.assertEqual(set(ask("--scan").split()), set(KEYS))
            for task in "--bigkeys", "--memkeys":
                self.assertIn("Sampled 300 keys", ask(task))

    def test_benchmark(self):
        said = self.through_proxy(eirtest.eir_benchmark(), "-t", "incr", "-n", 400, "-c", 4,
                                  "-P", 4, "-r", 20, "-q")
        self.assertIn("requests per second", said)
        with proxies.connect(self.low) as client:
            self.assertEqual(sum(int(client.call("GET", key))
                                 for key in client.call("KEYS", "counter:*")), 400)

    def reshard(self, count, *words, **options):
        return eir("reshard", self.low.address, "--cluster-from", self.low.id, "--cluster-to",
                   self.high.id, "--cluster-slots", count, "--cluster-yes", *words, **options)

    def test_reshard_rebalance_and_fix(self):
        client = proxies.connect(self.low, PINNED)
        client.call("MSET", "a", 1, "b", 2)
        self.reshard(4090)
        # --cluster-pipeline normally makes the tool move slots key by key, but must not do so in a
        # cluster with proxy-port.
        self.reshard(10, "--cluster-pipeline", 5)
        wait_until(lambda: self.cluster.primary_of(proxies.pinned_slot(PINNED)) is self.high)
        eir("rebalance", self.low.address)
        self.assertEqual(len(eirtest.owned_slots(self.low.client())), 8192)
        self.assertIn("All 16384 slots covered", eir("fix", self.low.address))
        self.assertEqual(client.call("MGET", "a", "b"), [b"1", b"2"])

    def test_fix_finishes_a_move_that_began_before_the_nodes_had_the_port(self):
        keys = [eirtest.key_in_slot(8000, name) for name in ("moved", "left")]
        source = self.cluster.primary_of(8000)
        target = self.high if source is self.low else self.low
        for node in source, target:
            node.call("CONFIG", "SET", "proxy-port", 0)
        source.call("MSET", keys[0], 1, keys[1], 2)
        target.call("CLUSTER", "SETSLOT", 8000, "IMPORTING", source.id)
        source.call("CLUSTER", "SETSLOT", 8000, "MIGRATING", target.id)
        source.call("MIGRATE", "127.0.0.1", target.port, keys[0], 0, 60000)
        for node in source, target:
            node.call("CONFIG", "SET", "proxy-port", proxies.proxy_port(node))
        eir("fix", source.address, "--cluster-yes")
        self.assertEqual(proxies.connect(source).call("MGET", *keys), [b"1", b"2"])

    def test_a_move_that_is_refused_is_not_tried_key_by_key(self):
        self.low.call("ACL", "SETUSER", "default", "-cluster|migrateslots")
        self.addCleanup(self.low.call, "ACL", "SETUSER", "default", "+cluster|migrateslots")
        self.assertIn("move slots only atomically", self.reshard(1, status=1))


if __name__ == "__main__":
    eirtest.main()
