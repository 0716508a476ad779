"""Tests search in a cluster of several shards during a rolling upgrade, and on the way back."""
import random
import struct
import threading

import eirtest
import planner
import voters
from eirtest import ReplyError, wait_replicated, wait_until
from formats.search_replies import as_map
from formats.sharded_indexes import ask, check, define, fill, wait_names

CREATE = ("FT.CREATE texts PREFIX 1 text: SCHEMA title TEXT WEIGHT 2 body TEXT name TEXT NOSTEM "
          "tenant TAG n NUMERIC SORTABLE id NUMERIC "
          "v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2").split()
WORDS = "red fox foxes quick running runs den the will mail mailbox invoice contract".split()
VECTOR = ("PARAMS", 2, "v", struct.pack("<f", 7.2), "DIALECT", 2)
FIRST_ID = 2 ** 60
REFUSAL = "still runs Eir 0.6"


def ranked(query, *more):
    return ("FT.SEARCH", "texts", query, "NOCONTENT", "WITHSCORES", "LIMIT", 0, 200, *more)


def keys(query, *more):
    return ("FT.SEARCH", "texts", query, "NOCONTENT", "SORTBY", "n", "LIMIT", 0, 200, *more)


# Both releases find the same documents for these. The scores are those of one of them.
COMMON = [
    ranked("fox"), ranked("the quick|red", "DIALECT", 2), ranked("~den red", "DIALECT", 2),
    ranked("running -den", "DIALECT", 2), ranked("@title:(fox|mail) @tenant:{a}"),
    ranked("fox|mail", "SCORER", "BM25STD"), ranked('@title:"red fox"'),
    ranked("$word", "PARAMS", 2, "word", "Fox", "DIALECT", 2), keys("@n:[10 40] mai*"),
    ("FT.SEARCH", "texts", "*=>[KNN 3 @v $v AS d]", "SORTBY", "d", "NOCONTENT", *VECTOR),
    ("FT.AGGREGATE", "texts", "fox", "GROUPBY", 1, "@tenant", "REDUCE", "SUM", 1, "@n", "AS", "s",
     "REDUCE", "MAX", 1, "@n", "AS", "m", "SORTBY", 1, "@tenant"),
    ("FT.AGGREGATE", "texts", "fox|den", "ADDSCORES", "SORTBY", 4, "@__score", "DESC", "@n", "ASC",
     "MAX", 5),
    ("FT.TAGVALS", "texts", "tenant")]
# Release 0.6 answers these with other documents, or where this release has an error.
OMS_FORM = keys("@title:red fox")
NARROWER = [
    OMS_FORM, keys("@tenant:{a} invoice|contract"), keys("@name:will @tenant:{a}"),
    keys('"the fox"'), keys("-@nothing:x fox", "DIALECT", 1),
    keys("$typed", "PARAMS", 2, "typed", "red fox", "DIALECT", 2),
    ranked("@name|body:den"), keys("@id:[%d %d]" % (FIRST_ID + 3, FIRST_ID + 3)),
    ("FT.AGGREGATE", "texts", "@name:will @tenant:{a}", "GROUPBY", 0, "REDUCE", "COUNT", 0)]
NEW = [("FT.CREATE", "new", "KEEPACCENTS", "SCHEMA", "t", "TEXT"), ("FT._ALIASLIST",),
       ("FT.HYBRID", "texts", "SEARCH", "fox", "VSIM", "@v", "$v", *VECTOR[:4])]


def fill_texts(client):
    rng = random.Random(1)
    for n in range(120):
        title = " ".join(rng.choices(WORDS[:4], k=3))
        body, name = " ".join(rng.choices(WORDS, k=9)), rng.choice(WORDS)
        client.call("HSET", "text:%d" % n, "title", title, "body", body, "name", name, "n", n,
                    "tenant", "abc"[n % 3], "id", FIRST_ID + n, "v", struct.pack("<f", n))


def answers(node, requests):
    with node.client() as client:
        return [str(reply) if isinstance(reply, ReplyError) else reply
                for reply in client.pipeline(requests)]


class Askers:
    """Threads that keep asking each node, and note answers that no release would give."""

    def __init__(self, nodes, right):
        self.right, self.wrong, self.count, self.is_over = right, [], 0, threading.Event()
        self.threads = [threading.Thread(target=self.keep_asking, args=(node,)) for node in nodes]
        for thread in self.threads:
            thread.start()

    def keep_asking(self, node):
        while not self.is_over.wait(0.05):
            try:
                replies = answers(node, COMMON)
            except (OSError, EOFError):  # the node restarts
                continue
            for request, reply, *right in zip(COMMON, replies, *self.right):
                self.count += reply in right
                if reply not in right and not str(reply).startswith(("LOADING", "CLUSTERDOWN")):
                    self.wrong.append((node.name, request, reply))

    def stop(self):
        self.is_over.set()
        for thread in self.threads:
            thread.join()


@eirtest.needs_release
class Upgrade(planner.PlannerCase):
    def restart_with(self, cluster, node, program):
        if node in cluster.primaries() and cluster.replicas_of(node):
            wait_replicated(node)
            voters.promote(cluster, cluster.replicas_of(node)[0])
        node.stop()
        node.program = program
        node.start()
        cluster.wait_ok()

    def alone(self, program):
        server = self.start_server(program=program)
        server.call(*CREATE)
        fill_texts(server.client())
        return server

    def check_mixed(self, cluster, old, new):
        is_new = {node: node.program == new.program for node in cluster.nodes}
        has_new_shard = any(is_new[node] for node in cluster.primaries())
        for node in cluster.nodes:
            if is_new[node]:
                wait_until(lambda: REFUSAL in str(ask(node, "FT._ALIASLIST")))
            for request, got, wanted in zip(COMMON, answers(node, COMMON), answers(old, COMMON)):
                self.assertEqual(got, wanted, (node.name, request))
            for request in NEW:
                self.assertIsInstance(error := ask(node, *request), ReplyError, request)
                self.assertRegex(str(error), REFUSAL + "|nknown (argument|command)")
            if is_new[node]:
                self.assertEqual(ask(node, *OMS_FORM), ask(new, *OMS_FORM))
            for request in NARROWER if is_new[node] or has_new_shard else []:
                got = ask(node, *request)
                if not isinstance(got, ReplyError):
                    self.assertEqual(got, ask(new, *request), (node.name, request))
            problems = as_map(node.call("CLUSTER", "HEALTH"))[b"problems"]
            self.assertNotIn("analyzers-differ", str(problems))

    def check_one_release(self, cluster, alone):
        wanted = answers(alone, COMMON + NARROWER)
        for node in cluster.nodes:
            wait_until(lambda: answers(node, COMMON + NARROWER) == wanted, 20,
                       lambda: [pair for pair in zip(answers(node, COMMON + NARROWER), wanted)
                                if pair[0] != pair[1]])

    def check_there_and_back(self, cluster):
        old, new = self.alone(eirtest.released_server()), self.alone(eirtest.eir_server())
        self.assertNotEqual(answers(old, COMMON), answers(new, COMMON))
        for request in NARROWER:
            self.assertNotEqual(answers(old, [request]), answers(new, [request]), request)
        fill(cluster)
        define(cluster.nodes[0])
        cluster.nodes[0].call(*CREATE)
        with cluster.client() as client:
            fill_texts(client)
        askers = Askers(cluster.nodes, [answers(old, COMMON), answers(new, COMMON)])
        self.addCleanup(askers.stop)
        for goal in new, old:
            # The replicas are first, so that a new node coordinates shards that are all old.
            primaries = cluster.primaries()
            for node in sorted(cluster.nodes, key=lambda node: node in primaries):
                self.restart_with(cluster, node, goal.program)
                wait_names(cluster.nodes, [b"shop", b"texts"])
                check(cluster.nodes)
                if len({each.program for each in cluster.nodes}) > 1:
                    self.check_mixed(cluster, old, new)
            self.check_one_release(cluster, goal)
            if goal is new:
                for request in *NEW, ("FT.DROPINDEX", "new"):
                    cluster.nodes[0].call(*request)
        askers.stop()
        self.assertEqual(askers.wrong[:3], [])
        self.assertGreater(askers.count, 100)

    def test_consensus_mode_with_aofs(self):
        self.check_there_and_back(
            self.form(2, 2, programs=[eirtest.released_server()], appendonly="yes"))

    def test_classic_mode_with_snapshots(self):
        self.check_there_and_back(self.start_cluster(
            shards=2, replicas=1, form="commands", programs=[eirtest.released_server()],
            save="3600 1", repl_diskless_sync_delay=0))

    def test_a_replica_of_the_last_release_forbids_new_options(self):
        primary = self.start_server(repl_diskless_sync_delay=0)
        replica = self.start_server(program=eirtest.released_server(),
                                    replicaof=("127.0.0.1", primary.port))
        wait_until(lambda: primary.client().info("replication")["connected_slaves"] == "1")
        self.assertIn(REFUSAL, str(ask(primary, *NEW[0])))
        primary.call("FT.CREATE", "old", "SCHEMA", "t", "TEXT")
        for start in "FT.CREATE bytes SCHEMA", "FT.ALTER old SCHEMA ADD":
            for kind in "INT8", "UINT8":
                words = "%s v VECTOR FLAT 6 TYPE %s DIM 2 DISTANCE_METRIC L2" % (start, kind)
                self.assertRegex(str(ask(primary, *words.split())), REFUSAL + ".*" + kind)
        primary.call("FT.DROPINDEX", "old")
        replica.stop()
        replica.program = primary.program
        replica.start()
        wait_until(lambda: ask(primary, *NEW[0]) == "OK")
        wait_names([replica], [b"new"])


if __name__ == "__main__":
    eirtest.main()
