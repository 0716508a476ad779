"""Tests the files, payloads and writes of Redis 8.10, and the advice for what is newer still. All
samples are made by hand, because no Redis 8.10 is at hand."""
import json
import os
import pathlib
import socket
import subprocess
import threading

import eirtest
import restores
from cluster_cli import eir
from eirtest import wait_until
from formats.rdb_files import expiry, select, snapshot, string, text
from formats.redis_templates import (MAGIC, array_hash, inline_hash, packed_hash, payload, template)
from mock_primary import MockPrimary
from resp_client import encode

FAR_MS = 4102444800000
LONG = b"x" * 70
SNAPSHOT = snapshot(template(9, b"id", b"city", LONG), template(2, b"unused"),
                    expiry(FAR_MS), packed_hash(b"packed", 9, 7, b"Oslo", b""),
                    array_hash(b"array", 9, b"8", LONG, b"z"), string(b"after"),
                    select(1), packed_hash(b"other", 9, 1, 2, 3), magic=MAGIC)
LOADED = {b"packed": {b"id": b"7", b"city": b"Oslo", LONG: b""},
          b"array": {b"id": b"8", b"city": LONG, LONG: b"z"}, b"after": b"value"}
IMPORTED = {b"h1": {b"bb": b"1", b"c": b"2"}, b"h2": {b"bb": LONG, b"c": b"2"},
            b"h3": {LONG: b"1", b"c": b"2"}, b"h4": {LONG: LONG, b"c": b"2"}}
WRITES = b"".join(encode(*words) for words in (
    ("SELECT", 0),
    *(("RESTORE", key, 0, inline_hash(fields, has_checksum=False), "REPLACE")
      for key, fields in IMPORTED.items()),
    ("RPUSH", "from", "a", "b", "c"),
    ("LMOVEM", "from", "to", "LEFT", "LEFT", "EXACTLY", 2, "OBO")))
WRITTEN = {**IMPORTED, b"from": [b"c"], b"to": [b"b", b"a"]}
INTACT = "The checksum is right, so the file is not damaged"


def contents(server):
    readers = {"string": lambda key: server.call("GET", key),
               "list": lambda key: server.call("LRANGE", key, 0, -1),
               "hash": lambda key: dict(zip(*[iter(server.call("HGETALL", key))] * 2))}
    return {key: readers[server.call("TYPE", key)](key) for key in server.call("KEYS", "*")}


class Files(eirtest.TestCase):
    def on_snapshot(self, data, **options):
        server = self.new_server(**options)
        self.path = os.path.join(server.folder, "dump.rdb")
        pathlib.Path(self.path).write_bytes(data)
        return server

    def on_aof(self, base, increment, name="appendonlydir", **options):
        server = self.new_server(appendonly="yes", appenddirname=name, **options)
        folder = pathlib.Path(server.folder, name)
        folder.mkdir()
        base_name = "appendonly.aof.1.base." + ("aof" if base.startswith(b"*") else "rdb")
        (folder / base_name).write_bytes(base)
        (folder / "appendonly.aof.1.incr.aof").write_bytes(increment)
        (folder / "appendonly.aof.manifest").write_text(
            f"file {base_name} seq 1 type b\n"
            "file appendonly.aof.1.incr.aof seq 1 type i startoffset 0 endoffset 9\n")
        self.path = str(folder)
        return server

    def follow(self, data, **options):
        primary = MockPrimary(data)
        self.addCleanup(primary.close)
        replica = self.start_server(repl_diskless_sync_delay=0, **options)
        replica.call("REPLICAOF", *primary.address)
        primary.accept()
        return primary, replica

    def check(self, *words, status):
        done = subprocess.run([eirtest.eir_check(), *words, self.path], capture_output=True,
                              text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        return json.loads(done.stdout) if "--json" in words else done.stdout

    def wait_for_own_aof(self, server):
        wait_until(lambda: "Rewriting the AOF, because it holds data" in server.log())
        wait_until(lambda: server.client().info("persistence")["aof_rewrite_in_progress"] == "0")


class Redis810(Files):
    def holds_the_snapshot(self, server):
        self.assertEqual(contents(server), LOADED)
        self.assertEqual(server.call("PEXPIRETIME", "packed"), FAR_MS)
        with server.client() as client:
            client.call("SELECT", 1)
            self.assertEqual(client.call("HGET", "other", "city"), b"2")

    def test_a_snapshot_is_loaded_checked_verified_and_restored(self):
        self.holds_the_snapshot(self.on_snapshot(SNAPSHOT).start())
        found = self.check("--json", status=0)
        self.assertEqual((found["verdict"], found["keys"]), ("good", 4))
        self.assertIn("Keys: 4,", eir("verify", self.path))
        target = self.start_server()
        eir("restore", target.address, self.path)
        self.holds_the_snapshot(target)

    def test_an_aof_with_either_base_also_in_the_directory_of_backup(self):
        for base, increment, wanted in ((SNAPSHOT, WRITES, {**LOADED, **WRITTEN}),
                                        (WRITES, b"", WRITTEN)):
            server = self.on_aof(base, increment, name="backupdir")
            self.assertEqual(self.check("--json", status=0)["verdict"], "good")
            self.assertEqual(contents(server.start()), wanted)
            self.wait_for_own_aof(server)
            server.stop()
            for file in pathlib.Path(self.path).glob("*.aof"):
                self.assertNotIn(b"LMOVEM", file.read_bytes())
            self.assertEqual(contents(server.start()), wanted)

    def test_a_replica_follows_and_restarts_from_its_aof(self):
        primary, replica = self.follow(SNAPSHOT, appendonly="yes")
        primary.sync_in_full()
        self.holds_the_snapshot(replica)
        wait_until(lambda: replica.client().info("persistence")["aof_rewrites"] != "0" and
                   replica.client().info("persistence")["aof_rewrite_in_progress"] == "0")
        primary.send(WRITES)
        wait_until(lambda: replica.call("EXISTS", "to"))
        self.assertEqual(replica.client().info("replication")["eir_replica_diverged"], "0")
        replica.restart()
        self.assertEqual(contents(replica), {**LOADED, **WRITTEN})

    def test_a_client_needs_the_checksum_and_has_no_lmovem(self):
        with self.start_server().client() as client:
            unsummed = inline_hash(IMPORTED[b"h1"], has_checksum=False)
            self.assertIn("checksum are wrong", str(client.ask("RESTORE", "k", 0, unsummed)))
            self.assertIn("unknown command", str(client.ask("LMOVEM", "a", "b", "LEFT", "LEFT")))

    def start_older_replicas(self, primary):
        replicas = [self.start_peer(replicaof=("127.0.0.1", primary.port))]
        for replica in replicas:
            wait_until(lambda: replica.client().info("replication")["master_link_status"] == "up")
        return replicas

    @eirtest.needs_peer
    def test_older_replicas_get_a_clients_payload_in_their_format(self):
        primary = self.start_server(repl_diskless_sync_delay=0)
        replicas = self.start_older_replicas(primary)
        for key, fields in IMPORTED.items():
            primary.call("RESTORE", key, 0, inline_hash(fields))
        for replica in replicas:
            wait_until(lambda: contents(replica) == IMPORTED)
        self.assertEqual(primary.client().info("stats")["sync_full"], "1")

    @eirtest.needs_peer
    def test_older_replicas_never_get_the_writes_of_redis(self):
        primary, heir = self.follow(SNAPSHOT)
        primary.sync_in_full()
        replicas = self.start_older_replicas(heir)
        primary.send(WRITES)
        wait_until(lambda: heir.call("EXISTS", "to"))
        heir.call("REPLICAOF", "NO", "ONE")
        for replica in replicas:
            wait_until(lambda: replica.client().ask("EXISTS", "to") == 1)
            self.assertEqual(contents(replica), {**LOADED, **WRITTEN})
            self.assertNotRegex(replica.log(), "(?i)lmovem|payload")


class Unreadable(Files):
    # The padding puts the checksum beyond the first slice that any of the programs reads.
    PADDING = string(b"padding", b"\xff" * 1100000)
    CASES = (("unknown in version 17, and no option skips it",
              snapshot(string(b"k"), b"\x25" + text(b"j"), magic=b"REDIS0017")),
             ("Redis 8.12's sets with expiring members (SEXPIRE), type or opcode 34",
              snapshot(string(b"k"), b"\x22" + text(b"j"), magic=b"REDIS0017")),
             ("Redis 8.12's keys that are never evicted",
              snapshot(b"\xf1", string(b"k"), magic=b"REDIS0017")),
             ("unknown in version 82, and no option skips it",
              snapshot(string(b"k"), b"\xf2", magic=b"VALKEY082")),
             ("path hash", snapshot(string(b"k"), b"\x17" + text(b"j"), magic=b"VALKEY081")),
             ("unexpected end", snapshot(string(b"k"), b"\x00" + text(b"j") + b"\x3f")),
             ("unknown template", snapshot(string(b"k"), packed_hash(b"j", 1, 1), PADDING,
                                           magic=MAGIC)))

    def test_a_later_file_with_an_array_is_said_to_need_both_options(self):
        data = snapshot(string(b"k"), b"\x1c" + text(b"a") + b"\0\0", magic=b"REDIS0017")
        server = self.on_snapshot(data, rdb_version_check="relaxed", skip_unsupported_keys="yes")
        self.assertRegex(self.check("--json", status=1)["obstacle"],
                         "'rdb-version-check relaxed'.*'skip-unsupported-keys yes'")
        server.start()
        self.assertEqual(server.call("KEYS", "*"), [b"k"])

    def test_no_repair_is_offered_or_made_if_the_checksum_is_right(self):
        target = self.start_server(rdb_version_check="relaxed")
        for why, data in self.CASES:
            with self.subTest(why):
                server = self.on_snapshot(data, rdb_version_check="relaxed")
                said = [self.refuse_to_start(server), self.check(status=1),
                        self.check("--fix", "--yes", status=1), eir("verify", self.path, status=1),
                        eir("restore", target.address, self.path, status=1),
                        restores.piped(self.path, "verify", "-", status=1)]
                self.assertEqual(pathlib.Path(self.path).read_bytes(), data)
                found = self.check("--json", status=1)
                self.assertEqual((found["verdict"], found.get("requires")), ("refused", None))
                server = self.on_aof(data, b"", rdb_version_check="relaxed")
                said += [self.refuse_to_start(server), self.check("--fix", "--yes", status=1)]
                for words in said:
                    self.assertIn(why, words)
                    self.assertIn(INTACT, words)
                    self.assertNotIn("--fix", words)

    def test_a_repair_is_offered_if_the_checksum_is_wrong(self):
        data = self.CASES[-1][1]
        said = self.refuse_to_start(self.on_snapshot(data[:-1] + bytes([data[-1] ^ 1])))
        self.assertIn("eir-check --fix", said)
        self.assertNotIn(INTACT, said + eir("verify", self.path, status=1))
        self.assertEqual(self.check("--json", status=1)["verdict"], "broken")
        self.assertIn("keep the 1 key", self.check("--fix", "--yes", status=0))

    def test_a_repair_does_not_vouch_for_a_library(self):
        data = snapshot(b"\xf5" + text(b"#!lua name=a\nf()"), string(b"k"))
        self.on_snapshot(data.replace(b"f()", b"f(("))
        said = self.check("--fix", "--yes", status=0)
        self.assertNotIn("repaired", said)
        self.assertIn("does not compile", said)

    def test_the_log_says_where_a_refused_single_file_has_gone(self):
        server = self.new_server(appendonly="yes", loglevel="warning")
        pathlib.Path(server.folder, "appendonly.aof").write_bytes(self.CASES[0][1])
        said = self.refuse_to_start(server)
        self.assertIn("It is now appendonlydir/appendonly.aof", said)
        self.assertNotIn("Nothing was changed", said)

    def test_an_import_still_refuses_documents_of_an_unknown_encoding(self):
        dumped = payload(b"\x07\x81" + bytes.fromhex("45e25238df912c04") + b"\x05\x011\x00", 12)
        replies = {b"DBSIZE": b":1\r\n", b"TYPE": b"+ReJSON-RL\r\n", b"INFO": b"$0\r\n\r\n",
                   b"SCAN": b"*2\r\n$1\r\n0\r\n" + encode("d"), b"DUMP": encode(dumped)[4:]}

        def serve(listener):
            with listener.accept()[0] as link, link.makefile("rb") as lines:
                for line in lines:
                    words = [next(lines).strip() for _ in range(2 * int(line[1:]))]
                    link.sendall(replies.get(words[1], b"-ERR unknown command\r\n"))

        node = self.start_cluster(shards=1, replicas=0).nodes[0]
        with socket.create_server(("127.0.0.1", 0)) as listener:
            threading.Thread(target=serve, args=(listener,), daemon=True).start()
            self.assertIn('1 ReJSON-RL ("d")',
                          eir("import", node.address, "--cluster-from",
                              "127.0.0.1:%d" % listener.getsockname()[1], status=1))

    def test_no_repair_is_offered_for_a_later_version_or_a_bad_library(self):
        for data, why in ((snapshot(string(b"k"), magic=b"REDIS0017"), "rdb-version-check relaxed"),
                          (snapshot(magic=b"VALKEY082", has_checksum=False), "check relaxed"),
                          (snapshot(b"\xf5" + text(b"#!lua name=a\n(")), "compiling")):
            for server in self.on_snapshot(data), self.on_aof(data, b""):
                said = self.refuse_to_start(server)
                self.assertIn(why, said)
                self.assertNotIn("--fix", said)

    def test_info_advises_on_a_full_sync_of_a_later_version(self):
        for mode, why in ("strict", "rdb-version-check relaxed"), ("relaxed", "Upgrade Eir"):
            primary, replica = self.follow(self.CASES[0][1], rdb_version_check=mode)
            primary.send_snapshot()
            wait_until(lambda: why in replica.client().info().get("eir_sync_error", ""), what=why)

    def test_a_payload_of_a_later_version(self):
        known, unknown = payload(b"\x00\x01v", 17), payload(b"\x21\x01v", 17)
        server = self.start_server()
        self.assertEqual(str(server.client().ask("RESTORE", "k", 0, known)),
                         "ERR DUMP payload version or checksum are wrong")
        wait_until(lambda: "RESTORE refused a payload of RDB version 17" in server.log())
        for data, mode, why, requires in (
                (known, "strict", "set 'rdb-version-check relaxed'", "rdb-version-check relaxed"),
                (unknown, "relaxed", "upgrade Eir", None)):
            server = self.on_aof(SNAPSHOT, encode("RESTORE", "k", 0, data), rdb_version_check=mode)
            self.assertIn("RDB version 17 is newer than Eir knows: " + why,
                          self.refuse_to_start(server))
            found = self.check("--json", status=1)
            self.assertEqual((found["verdict"], found.get("requires")), ("refused", requires))


if __name__ == "__main__":
    eirtest.main()
