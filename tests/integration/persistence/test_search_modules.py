"""Tests that the indexes of valkey-search and RediSearch come along with their keys, and that a
replica with valkey-search gets Eir's. The modules do not run here: files and streams are made from
their formats."""
import json
import os
import socket
import struct

import cli
import eirtest
from eirtest import wait_until
from formats import rdb_files
from formats.search_indexes import names
from formats.search_modules import (NUMERIC, TAG, TEXT, USUAL_FLAGS, attribute, field, hash_key,
                                    internal_update, length, listed, message, module_record,
                                    redis_index, redis_record, schema, valkey_record)
from mock_primary import MockPrimary
from resp_client import encode

KEYS = (hash_key(b"h:1", about="Running foxes", kind="a,b", price=5, v=struct.pack("<2f", 1, 0)),
        hash_key(b"h:2", about="the lamp", kind="c", price=9, v=struct.pack("<2f", 0, 1)),
        hash_key(b"other", about="fox", kind="a", price=5))
HNSW = message((1, message((1, 2), (3, 3), (4, 1), (5, 10240),
                           (6, message((1, 4), (2, 200), (3, 10))))))
SHOP = schema("shop", (2, "h:"), attribute("v", HNSW), attribute("text", TEXT, "about"),
              attribute("price", NUMERIC), attribute("kind", TAG))
SHOP_CREATED = ("FT.CREATE shop PREFIX 1 h: SCHEMA about AS text TEXT kind TAG price NUMERIC "
                "SORTABLE v VECTOR HNSW 10 TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE M 4 "
                "INITIAL_CAP 50")
SHOP_KEPT = ("ON HASH PREFIX 1 h: SCHEMA kind TAG price NUMERIC about AS text TEXT v VECTOR HNSW 8 "
             "TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE M 4")
NUMBER = [field("n", 2)]


def stream(*commands):
    return b"".join(encode(*(words.split() if isinstance(words, str) else words))
                    for words in commands)


def info(node):
    with node.client() as client:
        return client.info("all")


class Case(eirtest.TestCase):
    def put(self, node, name, content):
        path = os.path.join(node.folder, name)
        with open(path, "wb") as file:
            file.write(content)
        return path

    def listed_in(self, path):
        """Returns the definitions that eir-check finds, and the reasons for the other indexes."""
        report = json.loads(cli.run(eirtest.eir_check(), path, "--json", status=0).out)
        kept = {(index["database"], index["name"], *index["aliases"]): " ".join(index["definition"])
                for index in report.get("indexes", [])}
        return kept, {index["name"]: index["reason"] for index in report.get("dropped_indexes", [])}

    def listed_for(self, *records):
        return self.listed_in(self.put(self.new_server(), "dump.rdb", rdb_files.snapshot(*records)))

    def saved_by(self, node):
        node.call("SAVE")
        return self.listed_in(os.path.join(node.folder, "dump.rdb"))[0]

    def check_reasons(self, reasons, **parts):
        self.assertEqual(sorted(reasons), sorted(parts))
        for name, part in parts.items():
            self.assertIn(part, reasons[name])

    def check_shop(self, node, name="shop"):
        for query in "@text:fox", "@kind:{b}", "@price:[0 6]":
            self.assertEqual(node.call("FT.SEARCH", name, query, "NOCONTENT"), [1, b"h:1"])
        self.assertEqual(node.call("FT.SEARCH", name, "*=>[KNN 1 @v $q]", "NOCONTENT", "PARAMS", 2,
                                   "q", struct.pack("<2f", 0, 3)), [1, b"h:2"])


class ValkeyFiles(Case):
    def test_a_server_starts_with_the_indexes_and_keeps_them(self):
        node = self.new_server()
        self.put(node, "dump.rdb", rdb_files.snapshot(*KEYS, valkey_record(
            SHOP, schema("far", (8, 2), attribute("n", NUMERIC)),
            schema("later", (15, 1), attribute("n", NUMERIC)))))
        self.check_shop(node.start())
        self.assertEqual((names(node), names(node, 2)), ([b"shop"], [b"far"]))
        self.assertRegex(node.log(), r'Dropped 1 stored definition .*"later".*later release')
        node.call("SAVE")
        self.check_shop(node.restart())

    def test_each_option_is_read(self):
        flat = message((1, message((1, 3), (2, 1), (3, 2), (4, 1), (7, message((1, 8))))))
        kept, reasons = self.listed_for(valkey_record(
            SHOP,
            schema("words", (13, 1), (14, "rank"), (2, "a"), (2, "b"),
                   attribute("t", message((4, message((1, 1), (2, 1), (3, 2.5))))),
                   words=((9, ",."), (11, "warm"), (12, 6))),
            schema("docs", (2, ""), attribute("v", flat, "$.v"), attribute("g", TAG, "$.g"),
                   attribute("c", message((3, message((1, ";"), (2, 1)))), "$.c"), key_type=2),
            schema("first", attribute("SORTABLE", NUMERIC), words=()),
            schema("metric", attribute("v", message((1, message((1, 3), (3, 9), (4, 1)))))),
            schema("kind", attribute("g", message((5, b"")))),
            schema("torn", attribute("n", NUMERIC))[:-1]))
        self.assertEqual(kept, {
            (0, "shop"): SHOP_KEPT,
            (0, "words"): "ON HASH PREFIX 2 a b SCORE_FIELD rank STOPWORDS 1 warm PUNCTUATION ,. "
                          "MINSTEMSIZE 6 NOOFFSETS SKIPINITIALSCAN SCHEMA t TEXT WEIGHT 2.5 NOSTEM "
                          "WITHSUFFIXTRIE",
            (0, "docs"): "ON JSON SCHEMA $.c AS c TAG SEPARATOR ; CASESENSITIVE $.g AS g TAG "
                         "SEPARATOR , $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC IP",
            (0, "first"): "ON HASH SCHEMA SORTABLE AS SORTABLE NUMERIC"})
        self.check_reasons(reasons, metric="DISTANCE_METRIC", kind="later release", torn="damaged")

    def test_a_record_that_makes_no_sense_costs_no_key(self):
        for record in (valkey_record(SHOP, encoding=2),
                       module_record("Vk-Search", 1, 2, [1, 1, message((1, 2), (2, 5)), b"x"]),
                       module_record("Vk-Search", 1, 2, [1, 1, b"\xff", 1.5])):
            node = self.new_server()
            self.put(node, "dump.rdb", rdb_files.snapshot(record, *KEYS))
            self.assertEqual((names(node.start()), node.call("DBSIZE")), ([], 3))
            self.assertIn("record of valkey-search is damaged", node.log())


class RedisFiles(Case):
    @staticmethod
    def shop(encoding):
        capacity = [1024] if encoding < 25 else []
        rest = {25: [0.5], 26: [0.5], 27: [0.5, 0]}.get(encoding, [])
        return redis_index("shop", [
            field("text", 1, 0, 1.0, identifier="about"), field("kind", 8, 6, b","),
            field("price", 2, options=0x21),
            field("v", 16, 8, 2, 1, 0, 0, 2, 2, 0, *capacity, 4, 200, 10, *rest),
            field("w", 16, 6, 0, 3, 3, 1, 0, *capacity, *capacity)],
            encoding, prefixes=["h:"], aliases=["current"])

    def test_a_server_starts_with_the_indexes_and_their_aliases(self):
        node = self.new_server()
        self.put(node, "dump.rdb", rdb_files.snapshot(
            redis_record(redis_index("near", [field("g", 32, 0)]), self.shop(23)), *KEYS))
        self.check_shop(node.start(), "current")
        self.assertEqual(names(node), [b"shop"])
        self.assertRegex(node.log(), r'Dropped 1 stored definition .*"near".*GEOSHAPE')

    def test_strings_that_unpack_to_too_much_are_given_up(self):
        packed = b"\0a" + b"\xe0\xff\0" * 4000  # in LZF, one byte and 4,000 repeats of 264
        string = b"\x05\xc3" + length(len(packed)) + length(1 + 264 * 4000) + packed
        record = redis_record()[:-1] + string * 70 + b"\0"
        node = self.new_server()
        self.put(node, "dump.rdb", rdb_files.snapshot(record, *KEYS, has_checksum=False))
        self.assertEqual(node.start().call("DBSIZE"), 3)
        self.assertIn("the definitions of RediSearch are too large", node.log())

    def test_each_encoding_is_read(self):
        for encoding in range(23, 28):
            kept, reasons = self.listed_for(redis_record(self.shop(encoding), encoding=encoding))
            pairs = "10 %s M 4 EPSILON 0.5" if encoding >= 25 else "8 %s M 4"
            self.assertEqual((kept, reasons), ({(0, "shop", "current"): (
                "ON HASH PREFIX 1 h: SCHEMA about AS text TEXT kind TAG price NUMERIC SORTABLE v "
                "VECTOR HNSW " + pairs % "TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE" +
                " w VECTOR FLAT 6 TYPE FLOAT16 DIM 3 DISTANCE_METRIC IP")}, {}))
        for encoding in 22, 28:
            kept, reasons = self.listed_for(redis_record(self.shop(23), encoding=encoding))
            self.check_reasons(reasons, shop="encoding %d" % encoding)
            self.assertEqual(self.listed_for(redis_record(encoding=encoding)), ({}, {}))

    def test_each_option_is_kept_or_refused_by_name(self):
        def index(name, fields=NUMBER, **options):
            return redis_index(name, fields, 25, **options)
        kept, reasons = self.listed_for(redis_record(
            index("filter", optional=(1, "@n>0", 0, 0, 0)),
            index("payload", optional=(0, 0, 0, 1, "p")),
            index("brief", flags=USUAL_FLAGS | 0x200),
            index("similar", flags=USUAL_FLAGS | 0x100, lists=listed([["car", 2, "g", "h"]])),
            index("sound", [field("t", 1, 0, 1.0, options=8)]), index("tongue", language=99),
            index("shape", [field("s", 32, 0)]),
            index("small", [field("v", 16, 2, 0, 4, 2, 0, 0)]),
            index("svs", [field("v", 16, 8, 2, 3, 0, 0, 2, 0, 0, 1, 2, 3, 4, 5, 0.1)]),
            index("all", [field("t", 1, 0, 2.5, options=0x367),
                          field("g", 8, 7, b"|", options=0x141)],
                  flags=0x1088, optional=(0, 0, 1, "rank", 0), score=0.5, language=9,
                  lists=listed([b"der", b"die"])),
            index("docs", [field("g", 8, 6, b"\0", identifier="$.g")], on="JSON"),
            index("places", [field("p", 4, options=0x200)], optional=(0, 1, "l", 0, 0)),
            index("odd", [field("x", 64)]), index("after"), encoding=25))
        self.assertEqual(kept, {
            (0, "all"): "ON HASH LANGUAGE german SCORE 0.5 SCORE_FIELD rank STOPWORDS 2 der die "
                        "NOOFFSETS NOFIELDS NOFREQS MAXTEXTFIELDS SKIPINITIALSCAN SCHEMA t TEXT "
                        "WEIGHT 2.5 NOSTEM WITHSUFFIXTRIE INDEXEMPTY INDEXMISSING SORTABLE UNF "
                        "NOINDEX g TAG SEPARATOR | CASESENSITIVE WITHSUFFIXTRIE INDEXEMPTY "
                        "SORTABLE",
            (0, "filter"): "ON HASH FILTER @n>0 SCHEMA n NUMERIC",
            (0, "places"): "ON HASH LANGUAGE_FIELD l SCHEMA p GEO INDEXMISSING",
            (0, "small"): "ON HASH SCHEMA v VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2",
            (0, "docs"): "ON JSON SCHEMA $.g AS g TAG"})
        self.check_reasons(reasons, payload="PAYLOAD_FIELD", brief="TEMPORARY",
                           similar="synonyms", sound="PHONETIC", tongue="LANGUAGE",
                           shape="GEOSHAPE", svs="SVS", odd="nor can 1 after it")


class Streams(Case):
    def follow(self, *records, **options):
        node = self.start_server(**options)
        self.primary = MockPrimary(rdb_files.snapshot(*KEYS, *records))
        self.addCleanup(self.primary.close)
        node.call("REPLICAOF", *self.primary.address)
        self.primary.accept()
        self.primary.sync_in_full()
        self.offset = 0
        return node

    def send(self, node, *commands):
        content = stream(*commands)
        self.primary.send(content)
        self.offset += len(content)
        wait_until(lambda: info(node)["master_repl_offset"] == str(self.offset))
        self.assertEqual(info(node)["eir_replica_diverged"], "0")

    def test_an_index_of_valkey_is_the_same_whichever_way_it_comes(self):
        node = self.follow(valkey_record(SHOP))
        self.check_shop(node)
        for drop, create in (("FT.DROPINDEX shop", SHOP_CREATED),
                             (internal_update("shop"), internal_update("shop", SHOP))):
            self.send(node, "SELECT 0", drop)
            self.assertEqual(names(node), [])
            self.send(node, create)
            self.check_shop(node)
            self.assertEqual(self.saved_by(node), {(0, "shop"): SHOP_KEPT})

    def test_the_coordinator_names_the_database_and_json_tags_get_the_comma(self):
        node = self.follow()
        far = schema("far", (8, 2), attribute("g", TAG, "$.g"), key_type=2)
        self.send(node, "SELECT 0", internal_update("{2}far", far), "SELECT 3",
                  "FT.CREATE far ON JSON SCHEMA $.g AS g TAG")
        kept = "ON JSON SCHEMA $.g AS g TAG SEPARATOR ,"
        self.assertEqual(self.saved_by(node), {(2, "far"): kept, (3, "far"): kept})
        self.send(node, internal_update("{2}far"), internal_update("{2}far"))
        self.assertEqual(self.saved_by(node), {(3, "far"): kept})

    REDIS_WRITES = (
        "SELECT 0", "FT._CREATEIFNX gone SCHEMA n NUMERIC", "FLUSHDB",
        "FT._CREATEIFNX i SCHEMA z TAG", "FT._CREATEIFNX i SCHEMA other TAG",
        "FT._ALIASADDIFNX a i", "_FT._ALIASADDIFNX b i", "FT._ALIASADDIFNX c i",
        "FT._ALTERIFNX a SKIPINITIALSCAN SCHEMA ADD n AS m NUMERIC SORTABLE",
        "_FT._ALTERIFNX i SCHEMA ADD n AS m NUMERIC SORTABLE", "FT._ALIASDELIFX b",
        "FT._CREATEIFNX near SCHEMA g GEOSHAPE", "FT.ALIASUPDATE c near",
        "FT._CREATEIFNX grown SCHEMA n NUMERIC", "FT._ALTERIFNX grown SCHEMA ADD g GEOSHAPE",
        "FT._CREATEIFNX similar SCHEMA t TEXT", "FT.SYNUPDATE similar g car auto",
        "_FT._CREATEIFNX j SCHEMA n NUMERIC", "FT._ALIASADDIFNX k j", "MULTI", "DEL h:1",
        "_FT._DROPINDEXIFX k _FORCEKEEPDOCS", "EXEC", "FT._DROPINDEXIFX j _FORCEKEEPDOCS",
        "FT.DICTADD words haus", "SWAPDB 0 1", "HSET h z x")
    REDIS_KEPT = {(1, "i", "a"): "ON HASH SCHEMA z TAG n AS m NUMERIC SORTABLE"}

    def test_a_replica_follows_redisearch(self):
        node = self.follow()
        self.send(node, *self.REDIS_WRITES)
        self.assertEqual(self.saved_by(node), self.REDIS_KEPT)
        for name in "near", "grown", "similar":
            self.assertRegex(node.log(), 'Dropped 1 stored definition .*"%s"' % name)
        self.assertEqual(info(node)["eir_unsupported_writes_skipped"], "1")
        # Their DD deletes by their index, which may hold other keys than one of that name here.
        self.primary.send(stream("FT.CREATE d SCHEMA z TAG", "FT.DROPINDEX d DD"))
        wait_until(lambda: info(node)["eir_replica_diverged"] == "1")
        self.assertEqual(node.call("EXISTS", "h"), 1)

    def test_rerank_in_an_aof_changes_no_index(self):
        field = "%s VECTOR HNSW %d TYPE FLOAT32 %sDIM 2 DISTANCE_METRIC L2"
        saved = []
        for count, rerank in (6, ""), (8, "RERANK TRUE "):
            node = self.new_server(appendonly="yes")
            self.put(node, "appendonly.aof", stream(
                "FT._CREATEIFNX i SCHEMA " + field % ("v", count, rerank) + " rerank TAG",
                "FT._ALTERIFNX i SCHEMA ADD " + field % ("w", count, rerank)))
            saved.append(self.saved_by(node.start()))
        self.assertEqual(saved[1], saved[0])
        self.assertRegex(saved[1][0, "i"], "v VECTOR HNSW .* rerank TAG w VECTOR HNSW")

    def test_an_aof_has_the_same_effect_and_eir_check_foresees_it(self):
        node = self.new_server(appendonly="yes")
        base = rdb_files.snapshot(valkey_record(schema("far", (8, 2), attribute("n", NUMERIC))))
        path = self.put(node, "appendonly.aof", base + stream(*self.REDIS_WRITES))
        kept = {**self.REDIS_KEPT, (2, "far"): "ON HASH SCHEMA n NUMERIC"}
        listing, reasons = self.listed_in(path)
        self.assertEqual(listing, kept)
        self.check_reasons(reasons, near="GEOSHAPE", grown="GEOSHAPE", similar="synonyms")
        self.assertIn("search index in database 1, also called a: FT.CREATE i ON HASH SCHEMA z TAG",
                      cli.run(eirtest.eir_check(), path, text=True, status=0).out)
        self.assertEqual(self.saved_by(node.start()), kept)
        self.assertEqual(self.saved_by(node.restart()), kept)


class ValkeyReplicas(Case):
    def attach(self, node):
        """Syncs in full as Valkey does. Returns a function that reads the next FT commands or SETs
        of the stream, each with its database."""
        link = socket.create_connection(("127.0.0.1", node.port), 20)
        self.addCleanup(link.close)
        file = link.makefile("rb")
        self.addCleanup(file.close)
        link.sendall(encode("REPLCONF", "capa", "psync2"))
        file.readline()
        link.sendall(encode("PSYNC", "?", -1))
        while not (line := file.readline()).startswith(b"$"):
            self.assertTrue(line)
        file.read(int(line[1:]))
        state = {}

        def read(count):
            commands = []
            while len(commands) < count:
                words = [file.read(int(file.readline()[1:]) + 2)[:-2].decode()
                         for _ in range(int(file.readline()[1:]))]
                name = words[0].upper()
                if name in ("SELECT", "MULTI", "EXEC"):
                    state[name == "SELECT"] = words[-1].upper()
                elif name.startswith("FT.") or name == "SET":
                    self.assertNotEqual(state.get(False), "MULTI")
                    commands.append(" ".join([state[True], name, *words[1:]]))
            return commands
        return read

    def test_they_get_the_indexes_after_a_full_sync_and_each_change(self):
        node = self.start_server(search_peers_have_module="yes", appendonly="yes")
        ours = self.start_server()
        node.call("CONFIG", "SET", "repl-diskless-sync-delay", 0)
        ours.call("REPLICAOF", "127.0.0.1", node.port)
        eirtest.wait_replicated(node)
        node.call("FT.CREATE", "i", "SKIPINITIALSCAN", "SCHEMA", "z", "TAG", "SORTABLE", "UNF")
        read = self.attach(node)
        self.assertEqual(read(1), ["0 FT.CREATE i ON HASH SCHEMA z TAG SORTABLE"])
        self.assertNotIn("no search indexes", node.log())
        with node.client() as client:
            client.call("FT.ALIASADD", "a", "i")
            client.call("FT.ALTER", "a", "SCHEMA", "ADD", "n", "NUMERIC")
            self.assertEqual(read(2), ["0 FT.DROPINDEX i",
                                       "0 FT.CREATE i ON HASH SCHEMA z TAG SORTABLE n NUMERIC"])
            client.pipeline([("MULTI",), ("SELECT", 2), ("FT.CREATE", "j", "SCHEMA", "t", "TEXT"),
                             ("HSET", "h", "t", "x"), ("EXEC",)])
            self.assertEqual(read(1), ["2 FT.CREATE j ON HASH SCHEMA t TEXT"])
            client.call("FT.DROPINDEX", "j", "DD")
            self.assertEqual(read(1), ["2 FT.DROPINDEX j"])
            client.call("SET", "end", 1)
        wait_until(lambda: "db2" in info(ours))
        kept = {(0, "i", "a"): "ON HASH SCHEMA z TAG SORTABLE UNF n NUMERIC"}
        self.assertEqual((self.saved_by(ours), self.saved_by(node.restart())), (kept, kept))

    def test_without_the_option_the_stream_has_no_such_command(self):
        node = self.start_server(repl_diskless_sync_delay=0)
        node.call("FT.CREATE", "i", "SCHEMA", "z", "TAG")
        read = self.attach(node)
        node.call("FT.CREATE", "j", "SCHEMA", "z", "TAG")
        node.call("SET", "end", 1)
        self.assertEqual(read(1), ["0 SET end 1"])
        node.call("CONFIG", "SET", "search-peers-have-module", "yes")
        self.assertEqual(sorted(read(2)), ["0 FT.CREATE %s ON HASH SCHEMA z TAG" % n for n in "ij"])


if __name__ == "__main__":
    eirtest.main()
