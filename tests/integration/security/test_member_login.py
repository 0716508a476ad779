"""Replication and slot moves between members that share requirepass or cluster-secret."""

import cli
import eirtest
import slot_moves
from eirtest import wait_until
from resp_client import key_in_slot

PASSWORD = "open-sesame"


def admin(node, password=PASSWORD):
    return node.client(password=password)


def require(node, password, present=None):
    node.options["requirepass"] = password
    admin(node, present).call("CONFIG", "SET", "requirepass", password)


def sync_error(replica):
    return replica.info("replication")["eir_sync_error"]


class Members(eirtest.TestCase):
    def form(self, **options):
        self.cluster = self.start_cluster(shards=2, form="commands", repl_diskless_sync_delay=0,
                                          **options)
        self.source, self.target, self.replica, _ = self.cluster.nodes

    def secure(self, **options):
        self.form(**options)
        for node in self.cluster.nodes:
            require(node, PASSWORD)

    def expect_replication(self, primary):
        """Checks that a write reaches the replica over a new connection."""
        primary.call("CLIENT", "KILL", "TYPE", "replica")
        primary.call("INCR", key_in_slot(100))
        self.assertEqual(primary.call("WAIT", 1, 25000), 1)

    def move(self, source, target, *slots):
        """Migrates the slots concurrently, in one job each. Returns each job's final state and
        message."""
        name = target.call("CLUSTER", "MYID")
        source.pipeline([("SET", key_in_slot(slot), slot) for slot in slots])
        source.pipeline([("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", name)
                         for slot in slots])

        def ends():
            jobs = [dict(zip(job[::2], job[1::2]))
                    for job in source.call("CLUSTER", "GETSLOTMIGRATIONS")[:len(slots)]]
            if all(job[b"state"] in (b"success", b"failed") for job in jobs):
                return [(job[b"state"] + b" " + job[b"message"]).decode().strip() for job in jobs]
        return wait_until(ends, 30)

    def test_the_same_password_is_enough(self):
        self.secure()
        source, target = admin(self.source), admin(self.target)
        self.assertEqual(self.move(source, target, 1, 2, 3), ["success"] * 3)
        self.assertEqual(target.call("GET", key_in_slot(2)), b"2")
        self.expect_replication(source)
        self.replica.restart()
        self.expect_replication(source)
        self.assertNotIn("primaryauth", self.replica.log())
        self.assertEqual(target.call("ACL", "LOG"), [])
        self.assertEqual(self.source.client().ask("AUTH", "cluster member", "0" * 80).code,
                         "WRONGPASS")

    def test_the_tool_moves_keys_with_its_own_password(self):
        self.secure()
        source, target = admin(self.source), admin(self.target)
        source.call("SET", key_in_slot(0), "moved")
        cli.eir("-a", PASSWORD, "--cluster", "reshard", self.source.address, "--cluster-slots", 1,
                "--cluster-yes", "--cluster-from", source.text("CLUSTER", "MYID"),
                "--cluster-to", target.text("CLUSTER", "MYID"), "--cluster-pipeline", 10, status=0)
        self.assertEqual(target.call("GET", key_in_slot(0)), b"moved")

    def test_the_password_changes_and_goes_at_run_time(self):
        self.secure()
        source, target, replica = admin(self.source), admin(self.target), admin(self.replica)
        self.expect_replication(source)
        self.assertEqual(self.move(source, target, 1), ["success"])
        target.call("CONFIG", "SET", "requirepass", "other")
        self.assertRegex(self.move(source, target, 2)[0], "failed.*NOAUTH.*primaryauth")
        source.call("CONFIG", "SET", "requirepass", "other")
        self.assertEqual(self.move(source, target, 2), ["success"])
        source.call("CLIENT", "KILL", "TYPE", "replica")
        wait_until(lambda: "primaryauth" in sync_error(replica))
        replica.call("CONFIG", "SET", "requirepass", "other")
        self.expect_replication(source)
        self.assertEqual(sync_error(replica), "")
        source.call("CONFIG", "SET", "requirepass", "")
        self.expect_replication(source)

    def test_primaryauth_wins(self):
        self.secure(cluster_secret="barley")
        source, replica = admin(self.source), admin(self.replica)
        for client in (source, replica):
            client.call("CONFIG", "SET", "primaryauth", "wrong")
        source.call("CLIENT", "KILL", "TYPE", "replica")
        wait_until(lambda: "AUTH was refused: check primaryauth" in sync_error(replica))
        self.assertIn("WRONGPASS", self.move(source, admin(self.target), 1)[0])

    def test_the_password_gives_no_more_than_the_default_user_has(self):
        self.secure()
        source, target, replica = admin(self.source), admin(self.target), admin(self.replica)
        source.call("ACL", "SETUSER", "default", "-psync")
        source.call("CLIENT", "KILL", "TYPE", "replica")
        wait_until(lambda: "NOPERM" in sync_error(replica))
        target.call("ACL", "SETUSER", "default", "off")
        self.assertIn("NOAUTH", self.move(source, target, 1)[0])

    def test_the_secret_is_enough_whatever_the_users(self):
        self.form(cluster_secret="barley")
        source, target = self.source.client(), self.target.client()
        target.call("ACL", "SETUSER", "admin", "on", ">word", "~*", "+@all")
        target.call("AUTH", "admin", "word")
        target.call("ACL", "SETUSER", "default", "reset")
        self.assertEqual(self.move(source, target, 1, 2), ["success"] * 2)

    def expect_primaryauth_is_needed(self, other):
        self.secure(programs=[other, other, eirtest.eir_server(), eirtest.eir_server()])
        source, replica = admin(self.source), admin(self.replica)
        source.call("CLIENT", "KILL", "TYPE", "replica")
        wait_until(lambda: "Set primaryauth" in self.replica.log())
        self.assertEqual(source.call("CLUSTER", "INFO").count(b"cluster_state:ok"), 1)
        replica.call("CONFIG", "SET", "primaryauth", PASSWORD)
        self.expect_replication(source)
        self.assertNotRegex(self.source.log(), "Bad message|invalid packet")

    @eirtest.needs_peer
    def test_a_valkey_primary_needs_primaryauth(self):
        self.expect_primaryauth_is_needed(eirtest.peer("valkey-server"))


class GivenLogin(eirtest.TestCase):
    def test_a_slot_move_logs_in_as_the_user_that_it_is_given(self):
        source, target = self.start_cluster(shards=2, replicas=0, form="commands").nodes
        target.call("ACL", "SETUSER", "mover", "on", ">sesame", "~*", "+@all")
        source.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
        words = ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 1, 1, "NODE",
                 target.call("CLUSTER", "MYID"), "AUTH", "mover"]
        self.assertIn("syntax error", str(source.client().ask(*words)))
        source.call(*words, "wrong")
        self.assertIn("WRONGPASS", slot_moves.wait_state(source, "failed")["message"])
        source.call(*words, "sesame")
        slot_moves.wait_state(source, "success")
        self.assertNotIn("sesame", str(source.call("SLOWLOG", "GET", -1)))


if __name__ == "__main__":
    eirtest.main()
