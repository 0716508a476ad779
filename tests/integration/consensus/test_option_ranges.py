"""Sets every numeric option to both ends of its range, and checks that no node exits and that
failovers work.

One cluster gets all options at once, which is cheap. A crash report shows where the crash happened,
and --soak tries each option by itself. Under UBSan an overflow is a crash too."""
import collections
import functools
import itertools
import pathlib
import re
import subprocess

import eirtest
import voters
from eirtest import wait_until

INT64_MAX = 2 ** 63 - 1
Range = collections.namedtuple("Range", "min max is_immutable")
# The values at which each numeric option is tested. 1 is tested as well as the minimum, since 0
# often switches a feature off.
ENDS = {"min": lambda row: row.min, "one": lambda row: min(max(row.min, 1), row.max),
        "max": lambda row: row.max}
# Extreme values for options that hold lists of numbers. CONFIG INFO gives no range for these
# options.
LISTS = {"min": {"save": "1 0", "client-output-buffer-limit": "replica 0 0 0"},
         "one": {"save": "1 1", "client-output-buffer-limit": "pubsub 1 1 1",
                 "latency-tracking-info-percentiles": "0"},
         "max": {"save": "%d 0" % INT64_MAX, "latency-tracking-info-percentiles": "100",
                 "client-output-buffer-limit": "normal 0 1 {0} replica 0 1 {0}".format(INT64_MAX)}}
# Options that are tested alone: their lowest or highest value needs a different cluster from the
# test's, or slows a node on purpose.
ALONE = {"cluster-shards", "cluster-replicas-per-shard", "cluster-sync-copies", "maxclients",
         "databases", "cluster-databases", "key-load-delay", "rdb-key-save-delay",
         "watchdog-period"}
SHARED_NAMES_MAX = 32
WORK = [("SET", "{a}s", "x" * 100, "PX", 1), ("APPEND", "{a}t", "x"), ("GET", "{a}s"),
        ("HSET", "{a}h", "f", "v"), ("RPUSH", "{a}l", *range(200)), ("LPOP", "{a}l"),
        ("SADD", "{a}i", 1, 2), ("SADD", "{a}i", "x"), ("ZADD", "{a}z", 1, "m"),
        ("XADD", "{a}x", "*", "f", "v"), ("XADD", "{a}x", "*", "f", "v"), ("PFADD", "{a}p", "x"),
        ("JSON.SET", "{a}j", "$", "[[1]]"),
        ("EVAL", "return redis.call('INCR', KEYS[1])", 1, "{a}n"),
        ("FUNCTION", "LOAD", "REPLACE", "#!lua name=l\nserver.register_function('f', print)"),
        ("PUBLISH", "c", "m"), ("AUTH", "nobody", "x"), ("HOTKEYS", "GET"), ("BGSAVE",),
        ("INFO", "everything"), ("CLUSTER", "INFO"), ("CLUSTER", "SHARDS")]


@functools.lru_cache
def table():
    """Returns the range of each numeric option, by name. The names are read from the C source,
    because the server lists no hidden option for a wildcard pattern."""
    names = [name for path in pathlib.Path(eirtest.ROOT, "src", "config").glob("rows_*.c")
             for name in re.findall(r'\{ \.name = "([^"]+)"', path.read_text())]
    server = eirtest.Server()
    try:
        with server.start().client(protocol=3) as client:
            rows = client.call("CONFIG", "INFO", *names)
    finally:
        server.cleanup()
    assert len(rows) == len(names) > 200
    return {row[b"name"].decode(): Range(*map(int, row[b"range"]), b"immutable" in row[b"flags"])
            for row in rows if row[b"type"] == b"numeric"}


def is_port(name):
    """Whether the option sets a port. Such options are not tried at their minimum and maximum,
    because those ports may belong to other programs: no node may listen on them or connect to
    them."""
    return name.split("-")[-1] == "port"


def value_of(name, end):
    return ("%o" if name == "unixsocketperm" else "%d") % ENDS[end](table()[name])


def values_at(end):
    return {**{name: value_of(name, end) for name in table()
               if name not in ALONE and not is_port(name)}, **LISTS[end]}


def changeable(values):
    return {name: value for name, value in values.items()
            if name not in table() or not table()[name].is_immutable}


def pairs(values):
    return [word for pair in values.items() for word in pair]


def options(node, names):
    with node.client(protocol=3) as client:
        return client.call("CONFIG", "GET", *names)


def work(node):
    """Sends the commands in WORK and ignores the replies, because an option at an extreme value may
    rightly make a command fail."""
    with node.client() as client:
        client.pipeline(WORK)


def check_config(server):
    return subprocess.run([server.program, *server.arguments(), "--check-config"],
                          capture_output=True, text=True, check=False)


class RangesCase(voters.VotersCase):
    def start(self, **values):
        cluster = self.new_cluster(1, 3, cluster_secret="sesame", appendonly="yes")
        for node in cluster.nodes:
            node.options.update(values)
            node.start(wait=False)
        for node in cluster.nodes:
            node.wait_ready()
        self.wait_primary(cluster)
        return cluster

    def wait(self, cluster, condition, what):
        def holds():
            for node in cluster.nodes:
                assert node.is_running() or node.was_ended, node.crash() or node.log()[-2000:]
            return condition()
        return wait_until(holds, 30, what)

    def wait_primary(self, cluster):
        """Waits until all other nodes replicate from one primary, and returns that primary. It does
        not wait for the cluster to settle, because with the shortest timeouts the roles may change
        at any time."""
        def find():
            states = {node: (voters.info(node), node.client().info("replication"))
                      for node in cluster.running()}
            primaries = [node for node, (_, fields) in states.items() if fields["role"] == "master"]
            return len(primaries) == 1 and all(
                (info["cluster_state"], info["eir_consensus"]) == ("ok", "on")
                and int(info["eir_voters"]) >= len(states)
                and fields.get("master_link_status", "up") == "up"
                for info, fields in states.values()) and primaries[0]
        return self.wait(cluster, find, "one primary, which the others follow")

    def fail_over(self, cluster):
        primary = self.wait_primary(cluster)
        work(primary)
        primary.vanish()
        work(self.wait_primary(cluster))
        primary.start()
        work(self.wait_primary(cluster))
        for node in cluster.nodes:
            self.assertEqual(node.call("PING"), "PONG")

    def commit(self, cluster, *words):
        self.wait(cluster, lambda: cluster.nodes[0].call("CONFIG", "SET", *words), "a commit")

    def by_file(self, values):
        cluster = self.start(**values)
        self.assertEqual(check_config(cluster.nodes[0]).returncode, 0)
        self.fail_over(cluster)

    def by_command(self, values):
        cluster = self.start()
        before = options(cluster.nodes[0], values)
        for node in cluster.nodes:
            node.call("CONFIG", "SET", *pairs(values))
        self.assertEqual(options(cluster.nodes[0], values),
                         options(self.start_server(**values), values))
        self.fail_over(cluster)
        # Restore the options: state derived from an extreme value must also work with the usual
        # value.
        for node in cluster.nodes:
            node.call("CONFIG", "SET", *pairs(before))
        work(self.wait_primary(cluster))

    def shared(self, values):
        cluster = self.start()
        # A separate server shows which options may be shared: it accepts exactly those in
        # cluster-share.
        judge = self.start_server(cluster_secret="sesame", cluster_secret_required="yes", **values)
        with judge.client() as client:
            names = [name for name in values
                     if client.ask("CONFIG", "SET", "cluster-share", name) == "OK"]
        # List the options in cluster-share one batch at a time; a node keeps an option's value
        # after it leaves that list. The cluster-* options go in the last batch, so that they are
        # still shared when the test restarts nodes.
        names.sort(key=lambda name: name.startswith("cluster-"), reverse=True)
        for first in reversed(range(0, len(names), SHARED_NAMES_MAX)):
            batch = {name: values[name] for name in names[first:first + SHARED_NAMES_MAX]}
            self.commit(cluster, "cluster-share", " ".join(batch))
            self.commit(cluster, *pairs(batch))
            wanted = options(judge, batch)
            self.wait(cluster,
                      lambda: all(options(node, wanted) == wanted for node in cluster.nodes),
                      "all nodes have the values")
        self.fail_over(cluster)
        # No value of a shared option may keep the cluster from changing its options again.
        self.commit(cluster, "cluster-share", "maxmemory-policy")
        return names


class Together(RangesCase):
    def test_min_by_file(self):
        self.by_file(values_at("min"))

    def test_one_by_file(self):
        self.by_file(values_at("one"))

    def test_max_by_file(self):
        self.by_file(values_at("max"))

    def test_min_by_command(self):
        self.by_command(changeable(values_at("min")))

    def test_one_by_command(self):
        self.by_command(changeable(values_at("one")))

    def test_max_by_command(self):
        self.by_command(changeable(values_at("max")))

    def test_min_shared(self):
        self.assertIn("cluster-node-timeout", self.shared(changeable(values_at("min"))))

    def test_one_shared(self):
        self.shared(changeable(values_at("one")))

    def test_max_shared(self):
        self.shared(changeable(values_at("max")))


class Classic(RangesCase):
    """Extreme option values in classic mode, whose elections do their own arithmetic with them, for
    example for the age of a replica's data."""

    def at(self, end):
        cluster = self.new_cluster(3, 2, cluster_consensus="no").start()
        primary = cluster.primary_of(0)
        primary_id = primary.id
        for node in cluster.nodes:
            node.call("CONFIG", "SET", *pairs(changeable(values_at(end))))
            work(node)
        primary.vanish()
        self.wait(cluster, lambda: any(0 in eirtest.owned_slots(node.client())
                                       for node in cluster.running()), "a failover")
        for node in cluster.running():
            node.client().ask("CLUSTER", "FORGET", primary_id)
            work(node)

    def test_min(self):
        self.at("min")

    def test_max(self):
        self.at("max")


class Alone(eirtest.TestCase):
    def test_the_check_and_the_start_agree(self):
        for name, value in sorted({(name, value_of(name, end)) for name in ALONE for end in ENDS
                                   if end != "max" or not name.endswith("databases")}):
            with self.subTest(name=name, value=value):
                server = self.new_server(**{name: value}, cluster_enabled=(
                    "yes" if name.startswith("cluster-") else "no"))
                check = check_config(server)
                self.assertIn(check.returncode, (0, 1), check.stderr)
                if check.returncode == 1:
                    self.refuse_to_start(server)
                else:
                    server.start()
                    # Retry, because with maxclients 1 the connection that checked the server's
                    # start may still take the only place.
                    wait_until(lambda server=server: work(server) is None)
                    server.kill()

    def test_ports_are_checked(self):
        for end in ENDS:
            server = self.new_server(cluster_enabled="yes")
            server.options.update({name: value_of(name, end) for name in table() if is_port(name)})
            self.assertIn(check_config(server).returncode, (0, 1))

    def test_databases_beyond_the_memory_get_a_message(self):
        if int(self.start_server().client().info("memory")["total_system_memory"]) > 2 ** 37:
            self.skipTest("this machine has room for the most databases")
        for name, is_cluster in ("databases", "no"), ("cluster-databases", "yes"):
            server = self.new_server(**{name: 2 ** 31 - 1}, cluster_enabled=is_cluster)
            for text in check_config(server).stderr, self.refuse_to_start(server):
                self.assertRegex(text, "\n%s 2147483647 needs .* of memory" % name)


class Warnings(RangesCase):
    TEXT = "Option cluster-node-timeout: 0 is outside the usable range, and counts as 100"

    def test_a_start_a_check_and_a_command_say_what_they_adjust(self):
        server = self.start_server(cluster_enabled="yes", cluster_node_timeout=0)
        self.assertIn(self.TEXT, check_config(server).stderr)
        for count, words in enumerate((("maxmemory", 0), ("cluster-node-timeout", 0)), 1):
            server.call("CONFIG", "SET", *words)
            wait_until(lambda: server.log().count(self.TEXT) == count)

    @eirtest.needs_release
    def test_an_earlier_release_gets_only_the_usable_value(self):
        cluster = self.new_cluster(1, 3, cluster_secret="sesame",
                                   cluster_share="cluster-node-timeout")
        new, old, _ = cluster.nodes
        old.program = eirtest.released_server()
        cluster.start()
        self.commit(cluster, "cluster-node-timeout", 0)
        self.wait(cluster, lambda: old.call("CONFIG", "GET", "cluster-node-timeout")[1] == b"100",
                  "the earlier release has the value")
        wait_until(lambda: self.TEXT in new.log())

    @eirtest.needs_release
    def test_an_adjusted_value_is_no_changed_file_at_an_upgrade_or_on_the_way_back(self):
        later = {"cluster-link-sendbuf-limit": 8000000, "repl-backlog-size": 2000000}
        cluster = self.new_cluster(1, 2, cluster_secret="sesame", cluster_secret_required="yes",
                                   cluster_share=" ".join([*later, "maxmemory"]),
                                   **dict.fromkeys(later, 16000))
        for node in cluster.nodes:
            node.program = eirtest.released_server()
        cluster.start()
        for name, value in later.items():
            self.commit(cluster, name, value)
        for size, program in (10 ** 8, eirtest.eir_server()), (10 ** 9, eirtest.released_server()):
            for node in cluster.nodes:
                node.stop()
                node.program, node.options["maxmemory"] = program, size
                node.start()
                cluster.wait_ok()
            # Wait for the changed maxmemory, which proves that the cluster has checked the nodes'
            # configuration files for changes. The options that did not change in the files must
            # keep their current values.
            for node in cluster.nodes:
                wait_until(lambda: int(node.call("CONFIG", "GET", "maxmemory")[1]) == size)
                for name, value in later.items():
                    self.assertEqual(int(node.call("CONFIG", "GET", name)[1]), value)


@eirtest.soak
class Singly(RangesCase):
    """Tests the extreme values of one option at a time, since one option can hide another's effect.
    For example, a low memory limit keeps the encodings from being used."""

    PARTS = 8  # the options are split over this many test cases, so that none times out

    def each_at(self, end, part):
        for name, value in sorted(values_at(end).items())[part::self.PARTS]:
            with self.subTest(name=name, value=value):
                self.by_file({name: value})
            while self._servers:
                self._servers.pop().cleanup()


for _end, _part in itertools.product(ENDS, range(Singly.PARTS)):
    setattr(Singly, "test_%s_%d" % (_end, _part),
            lambda self, end=_end, part=_part: self.each_at(end, part))

if __name__ == "__main__":
    eirtest.main()
