"""cluster-client-mode standalone: what clients see of three nodes, also when roles change."""
import eirtest
import one_shard
import outages
import voters
from eirtest import wait_until

DISABLED = "ERR This instance has cluster support disabled"
READONLY = "READONLY You can't write against a read only replica."


class ClientMode(one_shard.TestCase):
    def test_clients_see_a_primary_and_its_replicas(self):
        shard = self.start_shard()
        primary = shard.primary()
        replica = shard.replicas_of(primary)[0]
        for node in primary, replica:
            self.check_no_cluster_is_seen(node)
        self.check_any_keys_go_together(primary.application())
        eirtest.wait_replicated(primary, 2)
        self.check_replica(replica, primary)
        self.check_messages(primary, replica)

    def check_no_cluster_is_seen(self, node):
        client = node.application()
        for request in "CLUSTER SLOTS", "CLUSTER NODES", "CLUSTER INFO", "CLUSTER SHARDS", "ASKING":
            self.assertEqual(str(client.ask(*request.split())), DISABLED)
        self.assertEqual(client.call("CLUSTER", "KEYSLOT", "a"), 15495)
        self.assertEqual(client.call("HELLO", 3)[b"mode"], b"standalone")
        info = client.info()
        self.assertEqual((info["server_mode"], info["cluster_enabled"]), ("standalone", "0"))
        client.call("CLIENT", "CAPA", "cluster-view")
        info = client.info()
        self.assertEqual((info["server_mode"], info["cluster_enabled"]), ("cluster", "1"))
        self.assertEqual(client.call("HELLO", 3)[b"mode"], b"cluster")
        self.assertEqual(client.cluster_info()["cluster_known_nodes"], "3")

    def check_any_keys_go_together(self, client):
        client.call("MSET", "a", 1, "b", 2)
        client.call("WATCH", "a", "b")
        self.assertEqual(client.pipeline([["MULTI"], ["INCR", "a"], ["INCR", "b"], ["EXEC"]])[-1],
                         [2, 3])
        script = "#!lua flags=no-cluster\nreturn redis.call('MGET', KEYS[1], KEYS[2], 'c')"
        self.assertEqual(client.call("EVAL", script, 2, "a", "b"), [b"2", b"3", None])
        client.call("RPUSH", "names", "b", "a")
        self.assertEqual(client.call("SORT", "names", "BY", "*", "GET", "*"), [b"2", b"3"])
        self.assertEqual(client.call("MOVE", "a", 15), 1)
        client.call("SWAPDB", 15, 7)
        self.assertEqual(str(client.ask("SELECT", 16)), "ERR DB index is out of range")

    def check_replica(self, replica, primary):
        client = replica.application()
        client.call("SELECT", 7)
        self.assertEqual(client.call("MGET", "a", "b"), [b"2", None])
        for request in ["SET", "a", 1], ["FLUSHALL"]:
            self.assertEqual(str(client.ask(*request)), READONLY)
        client.call("CLIENT", "CAPA", "redirect")
        redirect = "REDIRECT 127.0.0.1:%d" % primary.port
        self.assertEqual(str(client.ask("GET", "a")), redirect)
        client.call("READONLY")
        self.assertEqual(client.call("GET", "a"), b"2")
        self.assertEqual(str(client.ask("SET", "a", 1)), redirect)

    def check_messages(self, primary, replica):
        """Checks that published messages follow the replication stream: each reaches a replica
        once, and none goes from a replica to its primary."""
        above, below = primary.application(), replica.application()
        for listener in above, below:
            listener.call("SUBSCRIBE", "news")
        replica.application().call("PUBLISH", "news", "local")
        for text in "first", "second":
            self.assertEqual(primary.application().call("PUBLISH", "news", text), 1)
        self.assertEqual([above.read()[2] for _ in range(2)], [b"first", b"second"])
        self.assertEqual([below.read()[2] for _ in range(3)], [b"local", b"first", b"second"])

    def test_a_primary_without_a_quorum_closes_blocked_applications_without_an_error(self):
        shard = self.start_shard(cluster_node_timeout=2000)
        primary = shard.primary()
        voters.wait_voters(shard, 3)
        application, tool = primary.application(), primary.client()
        for client in application, tool:
            client.send("BRPOP", "jobs", 0)
        wait_until(lambda: primary.client().info("clients")["blocked_clients"] == "2")
        for node in shard.replicas_of(primary):
            node.kill()
        self.assertEqual(application.read_until_closed(), b"")
        self.assertEqual(tool.read().code, "READONLY")

    def test_a_failover_closes_the_connections_of_applications(self):
        shard = self.start_shard()
        old = shard.primary()
        new, other = shard.replicas_of(old)
        voters.wait_voters(shard, 3)
        old.application().pipeline([["SELECT", 9], ["SET", "kept", 1]])
        applications, tools = [], [node.client() for node in shard.nodes]
        for node in shard.nodes:
            idle, blocked, subscribed = (node.application() for _ in range(3))
            idle.call("PING")
            blocked.send("XREAD", "BLOCK", 0, "STREAMS", "s", "$")
            subscribed.call("SUBSCRIBE", "news")
            applications += [idle, blocked, subscribed]
        self.assertEqual(new.application().call("CLUSTER", "FAILOVER"), "OK")
        for client in applications:
            self.assertEqual(client.read_until_closed(), b"")
        for client in tools:
            self.assertEqual(client.call("PING"), "PONG")
        shard.wait_ok()
        self.assertIs(shard.primary(), new)

        new.kill()
        wait_until(lambda: shard.primaries(), what="a replica takes over")
        shard.wait_ok()
        self.assertEqual(shard.primary().application().pipeline([["SELECT", 9], ["GET", "kept"]]),
                         ["OK", b"1"])

    def test_failover_at_the_primary_is_a_planned_failover_of_the_cluster(self):
        shard = self.start_shard()
        voters.wait_voters(shard, 3)
        old = shard.primary()
        other, target = shard.replicas_of(old)
        client = old.application()
        to = ["TO", "127.0.0.1", target.port]
        for words, error in ((["ABORT"], "No failover in progress"),
                             (["TO", "127.0.0.1", old.port], "is not a replica"),
                             (["TIMEOUT", 10], "cluster-manual-failover-timeout"),
                             (to + ["FORCE", "TIMEOUT", 9000], "CLUSTER FAILOVER FORCE")):
            self.assertIn(error, str(client.ask("FAILOVER", *words)))
        self.assertIn("is a replica", str(other.application().ask("FAILOVER")))
        client.call("SET", "kept", 1)
        wait_until(lambda: client.ask("FAILOVER", *to, "TIMEOUT", 9000) == "OK")
        self.assertEqual(client.read_until_closed(), b"")
        shard.wait_ok()
        self.assertIs(shard.primary(), target)
        wait_until(lambda: target.call("FAILOVER") == "OK")
        wait_until(lambda: not voters.is_primary(target), what="any replica takes over")
        shard.wait_ok()
        self.assertEqual(shard.primary().call("GET", "kept"), b"1")

    def test_a_primary_without_its_voters_serves_no_data(self):
        shard = self.start_shard(cluster_silence_timeout=1000, cluster_node_timeout=30000)
        primary = shard.primary()
        outages.wait_heartbeats(shard)
        client = primary.application()
        client.call("SET", "a", 1)
        writes = [["SET", "a", 2], ["FLUSHALL"], ["SWAPDB", 0, 1], ["PUBLISH", "news", "lost"],
                  ["FUNCTION", "FLUSH"], ["EVAL", "return redis.call('FLUSHALL')", 0],
                  ["EVAL", "return redis.call('GET', 'a')", 0], ["BLPOP", "list", 0]]
        reads = [["GET", "a"], ["MGET", "a", "b"], ["DBSIZE"], ["KEYS", "*"], ["SCAN", 0],
                 ["RANDOMKEY"], ["EVAL_RO", "return redis.call('GET', 'a')", 0]]
        queued = primary.application()
        queued.pipeline([["MULTI"], ["FLUSHALL"]])
        with voters.stopped(*shard.replicas_of(primary)):
            wait_until(lambda: client.ask("DEL", "b") != 0, what="the lease ends")
            for code, requests in ("READONLY", writes), ("MASTERDOWN", reads):
                for request in requests:
                    self.assertRegex(str(client.ask(*request)), "^%s This primary" % code, request)
            self.assertRegex(str(queued.ask("EXEC")), "^EXECABORT .* READONLY ")
            self.assertEqual(client.call("PING"), "PONG")
            self.check_shows_no_primary(client)
        shard.wait_ok()
        self.assertEqual(shard.primary().application().call("GET", "a"), b"1")

    def check_shows_no_primary(self, client):
        self.assertEqual(client.call("ROLE"), [b"slave", b"", 0, b"connect", -1])
        info = client.info("replication")
        self.assertEqual((info["role"], info["master_link_status"]), ("slave", "down"))
        self.assertEqual(client.call("HELLO", 3)[b"role"], b"replica")

    def test_a_node_without_data_does_not_pass_for_an_empty_primary(self):
        shard = self.new_shard(replicas=1)
        witness = self.new_member(cluster_seeds=shard.options["cluster_seeds"],
                                  cluster_voter_only="yes").start()
        early = shard.nodes[0].start()
        self.check_serves_nothing(early)
        early.stop()
        shard.nodes.append(witness)
        for node in shard.nodes[:2]:
            node.start()
        shard.wait_ok()
        voters.wait_voters(shard, 3)
        self.check_serves_nothing(witness)

    def check_serves_nothing(self, node):
        client = node.application()
        self.assertEqual(client.ask("SET", "a", 1).code, "READONLY")
        for request in ["GET", "a"], ["DBSIZE"]:
            self.assertEqual(client.ask(*request).code, "MASTERDOWN")
        self.check_shows_no_primary(client)


if __name__ == "__main__":
    eirtest.main()
