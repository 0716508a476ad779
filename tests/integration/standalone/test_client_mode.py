"""cluster-client-mode standalone: what clients see of three nodes, also when roles change."""
import eirtest
import one_shard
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
        """They follow the replication stream: down to replicas, once, and never up."""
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


if __name__ == "__main__":
    eirtest.main()
