"""Tests every way of importing Redis's data into Eir. It uses samples that real Redis servers wrote
(tests/data/redis), so it needs no Redis server."""
import glob
import json
import os
import shutil
import subprocess

import eirtest
import restores
from cluster_cli import eir
from eirtest import wait_until
from formats.redis_samples import RDB_VERSIONS, contents, path, read, recorded
from mock_primary import MockPrimary
from resp_client import encode

REFUSAL = "of 3 keys, which 'skip-unsupported-keys yes' would drop: "
WRONG_FOOTER = "ERR DUMP payload version or checksum are wrong"


def payloads(version, part="payloads"):
    return {key.encode("latin-1"): bytes.fromhex(payload)
            for key, payload in recorded(version)[part].items()}


def without_checksum(payload):
    return payload[:-8] + bytes(8)


def keys(server):
    return sorted(server.call("KEYS", "*"))


class Samples(eirtest.TestCase):
    def on_snapshot(self, version, name="dump.rdb", **options):
        server = self.new_server(**options)
        shutil.copy(path(version, name), os.path.join(server.folder, "dump.rdb"))
        return server

    def on_aof(self, version, name, **options):
        server = self.new_server(appendonly="yes", **options)
        shutil.copytree(path(version, name), os.path.join(server.folder, "appendonlydir"))
        return server

    def follow(self, snapshot, replica=None):
        primary = MockPrimary(snapshot)
        self.addCleanup(primary.close)
        replica = replica or self.start_server()
        replica.call("REPLICAOF", *primary.address)
        primary.accept()
        return primary, replica

    def holds(self, server, version):
        self.assertEqual(contents(server), recorded(version)["contents"], version)

    def logs(self, server, *texts):
        for text in texts:
            wait_until(lambda: text in server.log(), what=text)


class Portable(Samples):
    def test_snapshots(self):
        for version in RDB_VERSIONS:
            server = self.on_snapshot(version).start()
            self.holds(server, version)
            self.assertEqual("Dropped 3 idempotency records" in server.log(), version >= "8.6")
            self.assertEqual("empty name: 3 in all" in server.log(), version >= "8.8")
            server.call("DEBUG", "RELOAD")
            self.holds(server, version)

    def test_aofs(self):
        for version in RDB_VERSIONS:
            for name in "aof-rdb", "aof-plain":
                self.holds(self.on_aof(version, name).start(), version)

    def test_full_syncs(self):
        for version in RDB_VERSIONS:
            primary, replica = self.follow(read(version, "dump.rdb"))
            primary.sync_in_full()
            self.holds(replica, version)

    def test_a_restore_and_a_reload(self):
        server = self.start_server()
        eir("restore", server.address, path("8.8", "dump.rdb"))
        self.holds(server, "8.8")
        self.logs(server, "Dropped 3 idempotency records")
        server = self.start_server()
        shutil.copy(path("8.8", "dump.rdb"), server.folder)
        server.call("DEBUG", "RELOAD", "NOSAVE")
        self.holds(server, "8.8")
        self.logs(server, "Dropped 3 idempotency records")

    def test_the_snapshot_of_a_cluster_node(self):
        server = self.start_server()
        for version in RDB_VERSIONS:
            shutil.copy(path(version, "cluster.rdb"), os.path.join(server.folder, "dump.rdb"))
            server.call("DEBUG", "RELOAD", "NOSAVE")
            self.assertEqual(server.call("MGET", "a", "{b}1", "{b}2"), [b"1", b"2", b"3"])

    def test_released_entries_are_the_first_to_be_claimed(self):
        server = self.on_snapshot("8.8").start()
        a_generation_ms = 30 * 365 * 86400 * 1000
        claimed = server.call("XAUTOCLAIM", "stream:groups", "one", "new", a_generation_ms, 0,
                              "JUSTID")
        self.assertEqual(claimed[1], [b"2-1", b"4-1"])


class Payloads(Samples):
    def requests(self, version, change=lambda payload: payload):
        wanted = recorded(version)["contents"]
        functions = bytes.fromhex(recorded(version)["functions"])
        return [("FUNCTION", "RESTORE", change(functions), "FLUSH"),
                ("SELECT", 2), ("SET", "other", "database"), ("SELECT", 0),
                *(("RESTORE", key, max(wanted["0 " + key.decode("latin-1")]["expiry"], 0),
                   change(payload), "ABSTTL", "REPLACE")
                  for key, payload in payloads(version).items())]

    def restore(self, server, version):
        with server.client() as client:
            replies = client.pipeline([("MULTI",), *self.requests(version), ("EXEC",)])
            self.assertEqual(set(replies[-1]), {"OK"})

    def test_of_a_client(self):
        for version in RDB_VERSIONS:
            server = self.start_server()
            self.restore(server, version)
            self.holds(server, version)
        self.logs(server, "Dropped 3 idempotency records", "empty name: 3 in all")

    @eirtest.needs_peer
    @eirtest.needs_release
    def test_valkey_and_the_last_release_follow(self):
        primary = self.start_server(repl_diskless_sync_delay=0)
        programs = [eirtest.peer("valkey-server"), eirtest.released_server()]
        replicas = [self.start_server(program=program, replicaof=("127.0.0.1", primary.port))
                    for program in programs]
        eirtest.wait_replicated(primary, len(replicas))
        self.restore(primary, "8.8")
        eirtest.wait_replicated(primary, len(replicas))
        wanted = recorded("8.8")["contents"]
        self.assertEqual([contents(replica) for replica in replicas], [wanted, wanted])
        self.assertEqual(primary.client().info("stats")["sync_full"], str(len(replicas)))

    def test_only_a_primary_may_leave_out_the_checksum(self):
        requests = self.requests("8.8", without_checksum)
        with self.start_server().client() as client:
            for request in requests[0], requests[-1]:
                self.assertEqual(str(client.ask(*request)), WRONG_FOOTER)
        primary, replica = self.follow(read("8.8", "expired.rdb"))
        primary.sync_in_full()
        requests = [("SELECT", 0), ("FLUSHALL",), *requests, ("REPLCONF", "GETACK", "*")]
        stream = b"".join(encode(*request) for request in requests)
        primary.send(stream)
        wait_until(lambda: int(primary.read()[2]) >= len(stream) - len(encode(*requests[-1])))
        self.holds(replica, "8.8")


class Expired(Samples):
    NAMES = [b"some:large", b"some:small"]

    def shows_no_expired_field(self, server):
        for size in "small", "large":
            self.assertEqual(server.call("HKEYS", "some:" + size), [b"stays"])
            self.assertEqual(server.call("HGETALL", "all:" + size), [])

    def test_a_primary_drops_them(self):
        for version in "7.4", "8.8":
            server = self.on_snapshot(version, "expired.rdb").start()
            self.assertEqual(keys(server), self.NAMES)
            self.shows_no_expired_field(server)

    def test_a_payload_of_them_is_propagated_in_valkeys_format(self):
        server = self.start_server(appendonly="yes", appendfsync="always")
        for key, payload in payloads("8.8", "expired").items():
            server.call("RESTORE", key, 0, payload)
        wait_until(lambda: server.call("DBSIZE") == len(self.NAMES))
        self.shows_no_expired_field(server)
        increment, = glob.glob(os.path.join(server.folder, "appendonlydir", "*.incr.aof"))
        with open(increment, "rb") as file:
            written = file.read()
        self.assertEqual(written.count(b"RESTORE"), 4)
        for payload in payloads("8.8", "expired").values():
            self.assertNotIn(payload, written)

    def test_a_replica_hides_them_and_leaves_the_decision_to_its_primary(self):
        primary, replica = self.follow(read("8.8", "expired.rdb"))
        primary.sync_in_full()
        self.assertEqual(replica.call("DBSIZE"), 4)
        self.shows_no_expired_field(replica)
        primary.send(encode("SELECT", 0) + encode("HPERSIST", "all:small", "FIELDS", 1, "gone"))
        wait_until(lambda: replica.call("HGET", "all:small", "gone") == b"short")
        replica.call("REPLICAOF", "NO", "ONE")
        wait_until(lambda: keys(replica) == [b"all:small", *self.NAMES])


class Unsupported(Samples):
    def test_a_snapshot_is_refused_or_loaded_without_them(self):
        server = self.on_snapshot("8.8", "unsupported.rdb")
        said = self.refuse_to_start(server)
        self.assertIn(REFUSAL, said)
        self.assertIn('1 vectorset ("vectors")', said)
        self.assertIn("2 keys of the unsupported type array", said)
        self.assertNotIn("--fix", said)
        server.options["skip-unsupported-keys"] = "yes"
        self.assertEqual(keys(server.start()), [b"after", b"before"])
        self.logs(server, "Skipped 2 keys of the unsupported type array",
                  'vectorset, as skip-unsupported-keys allows: "vectors"')

    def test_an_aof_is_refused_or_loaded_without_its_unsupported_keys(self):
        server = self.on_aof("8.8", "aof-unsupported")
        self.assertIn(REFUSAL, self.refuse_to_start(server))
        server.options["skip-unsupported-keys"] = "yes"
        # The key "before" must be missing: a RESTORE in the AOF has replaced its value with an
        # unsupported one, which Eir skips.
        self.assertEqual(keys(server.start()), [b"after", b"last"])

    def test_a_refused_full_sync_leaves_the_old_data(self):
        replica = self.start_server()
        replica.call("SET", "old", 1)
        primary, _ = self.follow(read("8.8", "unsupported.rdb"), replica)
        primary.send_snapshot()
        self.logs(replica, REFUSAL)
        self.assertEqual(keys(replica), [b"old"])
        replica.call("CONFIG", "SET", "skip-unsupported-keys", "yes")
        primary.accept()
        primary.sync_in_full()
        self.assertEqual(keys(replica), [b"after", b"before"])
        self.logs(replica, "Skipped 2 keys of the unsupported type array")

    def test_a_restore_from_a_pipe(self):
        server = self.start_server()
        words = [path("8.8", "unsupported.rdb"), "restore", server.address, "-"]
        self.assertIn(REFUSAL, restores.piped(*words, status=1))
        self.assertEqual(keys(server), [])
        server.call("CONFIG", "SET", "skip-unsupported-keys", "yes")
        restores.piped(*words)
        self.assertEqual(keys(server), [b"after", b"before"])

    def test_a_client_is_always_refused_since_migrate_would_delete_the_original(self):
        with self.start_server(skip_unsupported_keys="yes").client() as client:
            client.call("SET", "k", "v")
            for payload in payloads("8.8", "unsupported").values():
                reply = client.ask("RESTORE", "k", 0, payload, "REPLACE")
                self.assertIn("not supported", str(reply))
            self.assertEqual(client.call("GET", "k"), b"v")


class Check(Samples):
    def check(self, file, status, *options):
        done = subprocess.run([eirtest.eir_check(), file, *options], capture_output=True, text=True,
                              timeout=60, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        return json.loads(done.stdout) if "--json" in options else done.stdout

    def test_portable_files_are_good_and_losses_are_counted(self):
        for version, number in RDB_VERSIONS.items():
            self.assertEqual(self.check(path(version, "dump.rdb"), 0, "--json")["version"], number)
            for name in "dump.rdb", "aof-rdb", "aof-plain":
                found = self.check(path(version, name), 0, "--json")
                lost = found.get("losses", {}).get("idempotency_records")
                self.assertEqual((found["verdict"], lost),
                                 ("good", 3 if version >= "8.6" else None), (version, name))
        self.assertIn("drops idempotency records of streams: 3",
                      self.check(path("8.8", "dump.rdb"), 0))

    def test_unsupported_keys_are_counted_once_each(self):
        arrays = (2, ["array", "inserted"])
        for name, vectors in (("unsupported.rdb", ["vectors"]),
                              ("aof-unsupported", ["before", "late", "vectors"])):
            found = self.check(path("8.8", name), 1, "--json")
            self.assertEqual((found["verdict"], found["requires"]),
                             ("refused", "skip-unsupported-keys yes"))
            self.assertEqual({row["type"]: (row["keys"], sorted(row["examples"]))
                              for row in found["unsupported"]},
                             {"array": arrays, "vectorset": (len(vectors), vectors)})
            said = self.check(path("8.8", name), 1)
            self.assertIn("cannot hold 2 keys of type array", said)
            self.assertIn("skip-unsupported-keys", said.splitlines()[-1])

    def test_a_later_version_is_named_and_never_cut(self):
        file = os.path.join(self.new_server().folder, "later.rdb")
        for rest, requires in (b"\xff" + bytes(8), "rdb-version-check relaxed"), (b"\x21\1j", None):
            with open(file, "wb") as output:
                output.write(b"REDIS0016\0\1k\1v" + rest)
            found = self.check(file, 1, "--json")
            self.assertEqual((found["verdict"], found.get("requires")), ("refused", requires))
            self.assertIn("RDB version 16 is not supported", self.check(file, 1, "--fix", "--yes"))
            self.assertEqual(os.listdir(os.path.dirname(file)), ["later.rdb"])


if __name__ == "__main__":
    eirtest.main()
