"""Tests search indexes in a restore into another shape, in `import`, in `--cluster check` and on
the status page."""
import json
import os

import backups
import cli
import eirtest
import slot_moves
from eirtest import wait_until
from formats import rdb_files
from formats.search_indexes import record
from formats.search_modules import NUMERIC, attribute, hash_key, schema, valkey_record
from web.pages import PagesCase, ask, give_pages, status

COUNT = 20
PINNED = 7
SHOP = "FT.CREATE shop PREFIX 1 item: SKIPINITIALSCAN SCHEMA n NUMERIC".split()


def in_database(node, db, *words):
    with node.client() as client:
        client.call("SELECT", db)
        return client.call(*words)


def total(node, name="current"):
    return node.call("FT.SEARCH", name, "@n:[0 +inf]", "LIMIT", 0, 0)[0]


def tool(*words, status=0):
    done = cli.eir("--cluster", *words, text=True, status=status)
    return done.out + done.err


class Case(PagesCase):
    def start(self, shards, has_pages=False, **options):
        cluster = eirtest.Cluster(shards=shards, replicas=0, form="commands", **options)
        self._servers += cluster.nodes
        if has_pages:
            give_pages(cluster.nodes)
        cluster.start()
        return cluster

    def fill(self, node, client):
        node.call(*SHOP)
        node.call("FT.ALIASADD", "current", "shop")
        for i in range(COUNT):
            client.call("HSET", "item:%d" % i, "n", i)

    def checked(self, node):
        report = json.loads(cli.eir("--cluster", "check", node.address, "--json", status=0).out)
        return {index["name"]: index for index in report.get("indexes", [])}


class Restores(Case):
    def test_a_backup_comes_back_in_another_shape_with_its_indexes(self):
        source, target = (self.start(shards, cluster_pinned_databases=PINNED) for shards in (2, 3))
        self.fill(source.nodes[0], source.client())
        for words in ("FT.CREATE", "own", "SCHEMA", "n", "NUMERIC"), ("HSET", "h", "n", 1):
            wait_until(lambda words=words: any(
                self.runs_in_pinned(node, words) for node in source.nodes))
        backup = os.path.join(source.nodes[0].folder, "backup")
        backups.take(source.nodes[0], backup)

        last = target.nodes[-1]
        last.call("FT.CREATE", "current", "SCHEMA", "t", "TAG")
        self.assertIn('Cannot restore the search index "shop"',
                      tool("restore", last.address, backup, status=1))
        last.call("FT.DROPINDEX", "current")
        self.assertIn("Search indexes restored: 2 of 2", tool("restore", last.address, backup))
        self.assertEqual([total(node) for node in target.nodes], [COUNT] * 3)
        self.assertEqual(sorted(len(node.call("CLUSTER", "INDEXES")) for node in target.nodes),
                         [1, 1, 2])
        wait_until(lambda: self.checked(last)["own"]["documents"] == 1)

        alone = self.start_server()
        tool("restore", alone.address, backup)
        self.assertEqual(total(alone), COUNT)
        self.assertEqual(in_database(alone, PINNED, "FT.SEARCH", "own", "*", "NOCONTENT"),
                         [1, b"h"])

    def runs_in_pinned(self, node, words):
        with node.client() as client:
            client.call("SELECT", PINNED)
            return not isinstance(client.ask(*words), eirtest.ReplyError)

    def test_a_snapshot_of_valkey_search_is_restored_into_shards(self):
        node = self.start(2).nodes[0]
        path = os.path.join(node.folder, "valkey.rdb")
        with open(path, "wb") as file:
            file.write(rdb_files.snapshot(
                *(hash_key(b"item:%d" % i, n=i) for i in range(COUNT)),
                valkey_record(schema("current", attribute("n", NUMERIC)),
                              schema("later", (15, 1), attribute("n", NUMERIC)))))
        said = tool("restore", node.address, path)
        self.assertRegex(said, 'without the search index "later": .*later release')
        self.assertIn("Search indexes restored: 1 of 2", said)
        self.assertEqual(total(node), COUNT)


class Imports(Case):
    def test_the_indexes_of_the_database_come_along_unless_their_names_are_taken(self):
        source, node = self.start_server(), self.start(2).nodes[0]
        self.fill(source, source)
        source.call("FT.CREATE", "taken", "SCHEMA", "n", "NUMERIC")
        in_database(source, 1, "FT.CREATE", "far", "SCHEMA", "n", "NUMERIC")
        node.call("FT.CREATE", "taken", "SCHEMA", "t", "TAG")
        for text in 'Imported the search index "shop"', 'The search index "shop" exists already':
            said = tool("import", node.address, "--cluster-from", source.address)
            self.assertIn(text, said)
            self.assertRegex(said, 'Not imported: the search index "taken".*differs')
            self.assertEqual(total(node), COUNT)
            self.assertEqual(sorted(self.checked(node)), ["shop", "taken"])


class Reports(Case):
    def reload_with(self, node, *records):
        """Gives one shard other definitions, as an interrupted change or a failover may."""
        fields = (b"\xfa" + rdb_files.text(b"eir-index") + rdb_files.text(text) for text in records)
        with open(os.path.join(node.folder, "dump.rdb"), "wb") as file:
            file.write(rdb_files.snapshot(*fields))
        node.call("DEBUG", "RELOAD", "NOSAVE")

    def test_check_and_the_page_add_up_the_shards_and_name_one_that_differs(self):
        cluster = self.start(3, has_pages=True, protected_mode="yes")
        first, _, last = cluster.nodes
        self.assertEqual((self.checked(first), status(first)["indexes"]), ({}, []))
        self.fill(first, cluster.client())
        first.call("FT.CREATE", "<b>\n", "PREFIX", 1, "none:", "SCHEMA", "t", "TAG")
        self.assertEqual(total(first), COUNT)

        def shown():
            return [(index["name"], index["documents"], index["missing_at"], index["differs_at"])
                    for index in status(first)["indexes"]]
        wait_until(lambda: shown() == [('"<b>\\n"', 0, [], []), ('"shop"', COUNT, [], [])])
        shop = self.checked(first)["shop"]
        self.assertEqual((shop["documents"], shop["missing_at"]), (COUNT, []))
        self.assertGreater(shop["bytes"], 0)
        wait_until(lambda: status(first)["indexes"][1]["bytes"] ==
                   self.checked(first)["shop"]["bytes"])

        self.reload_with(last, record("load", 0, [], "<b>\n", "SCHEMA", "other", "TAG"))
        said = tool("check", first.address, status=1)
        self.assertIn('[ERR] The shard of %s lacks the search index "shop"' % last.address, said)
        self.assertIn('%s has another definition of the search index "<b>\\n"' % last.address, said)
        wait_until(lambda: [row[2:] for row in shown()] == [([], [last.id]), ([last.id], [])])
        wait_until(lambda: status(first)["health"]["impact"] == "Some search queries fail")
        self.assertEqual(status(first)["health"]["summary"],
                         "2 search indexes are missing or different at some shard")

        first.call("FT.DROPINDEX", "<b>\n")
        first.call(*SHOP)
        self.assertEqual(list(self.checked(first)), ["shop"])

    def test_a_name_is_text_and_the_state_of_another_shard_is_shown(self):
        cluster = self.start(2, has_pages=True)
        first, other = cluster.nodes
        name, quoted = "товары\u202e", '"товары\\xe2\\x80\\xae"'
        first.call("FT.CREATE", name, "SCHEMA", "n", "NUMERIC")
        self.assertIn("Search index " + quoted, tool("check", first.address))

        def shown():
            index, = status(first)["indexes"]
            return index["name"], index["state"], index["failures"]
        slot = min(eirtest.owned_slots(other.client()))
        key = eirtest.keys_of_slots([slot])[slot]
        other.call("HSET", key, "n", "no number")
        wait_until(lambda: shown() == (quoted, "ready", 1))

        # The shard is full by the time that it begins to index its keys again.
        other.client().pipeline([("SET", "{%s}%d" % (key, i), "x" * 1000) for i in range(3000)])
        other.call("CONFIG", "SET", "maxmemory", 1)
        other.call("DEBUG", "RELOAD")
        wait_until(lambda: shown()[1] == "paused", 20)
        self.assertIn("OOM", status(first)["health"]["summary"])
        self.assertIn("eir_search_index_paused{db=\"db0\",index=\"%s\"} 1" % name,
                      ask(other.pages, "/metrics")[1])

    def test_the_headline_tells_of_an_index_that_is_being_built(self):
        node = self.start_with_pages()
        node.call("EVAL", "for i = 1, 50000 do redis.call('HSET', i, 't', 'w' .. i) end", 0)
        client = node.client()

        def is_told():
            client.pipeline([("FT.DROPINDEX", "i"), ("FT.CREATE", "i", "SCHEMA", "t", "TEXT")])
            return status(node)["health"]["summary"] == "1 search index is being built"
        wait_until(is_told)
        wait_until(lambda: status(node)["health"]["summary"] == "All is well")

    def test_keys_that_are_being_imported_count_once(self):
        cluster = self.start(2, has_pages=True)
        source, target = cluster.primary_of(0), cluster.primary_of(eirtest.SLOT_COUNT - 1)
        source.call("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC")
        tag = eirtest.keys_of_slots([0])[0]
        source.client().pipeline([("HSET", "{%s}%d" % (tag, i), "n", i) for i in range(2000)])
        source.call("CONFIG", "SET", "rdb-key-save-delay", 20000)
        slot_moves.begin(source, target, 0, 0)
        wait_until(lambda: int(target.client().info("search")["search_total_indexed_documents"]))
        found = status(target)
        self.assertEqual([node["stats"]["keys"] for node in found["nodes"]], [0, 2000])
        self.assertEqual(found["indexes"][0]["documents"], 2000)

    @eirtest.needs_peer
    def test_a_primary_of_valkey_is_only_warned_of(self):
        ours, theirs = self.start(2, programs=[eirtest.eir_server(),
                                               eirtest.peer("valkey-server")]).nodes
        self.reload_with(ours, record("load", 0, [], "i", "SCHEMA", "t", "TAG"))
        self.assertIn("while the primary %s is not Eir 0.6" % theirs.address,
                      tool("check", ours.address))
        self.assertEqual(self.checked(ours)["i"]["missing_at"], [theirs.address])

    def test_the_page_of_a_single_server_shows_its_own(self):
        node = self.start_with_pages(protected_mode="yes")
        self.fill(node, node)
        wait_until(lambda: [(index["name"], index["documents"])
                            for index in status(node)["indexes"]] == [('"shop"', COUNT)])


if __name__ == "__main__":
    eirtest.main()
