"""What clients of proxy-port see while their cluster forms."""
import eirtest
import proxies
from eirtest import wait_until
from slow_link import SlowLink


class Forming(proxies.ProxyCase):
    def test_a_seed_that_proves_to_be_the_node_itself_closes_no_client(self):
        port = eirtest.free_port()
        link = SlowLink([port + 10000])
        self.addCleanup(link.close)
        link.is_stalled = True
        node = self.start_server(port=port, cluster_enabled="yes", cluster_shards=3,
                                 cluster_seeds="127.0.0.1:%d@%d" % (port, link.port),
                                 proxy_timeout=600000)
        client = proxies.connect(node)

        def has_handshake():
            return b"handshake" in node.call("CLUSTER", "NODES")

        def let_the_cron_run():
            """Waits for the next second of uptime. The node reviews its quorum in each cron."""
            before = node.client().info()["uptime_in_seconds"]
            wait_until(lambda: node.client().info()["uptime_in_seconds"] != before)

        wait_until(has_handshake)
        let_the_cron_run()
        link.is_stalled = False
        wait_until(lambda: not has_handshake())
        let_the_cron_run()
        self.assertEqual(client.call("PING"), "PONG")
        self.assertNotIn("Refusing new clients", node.log())


if __name__ == "__main__":
    eirtest.main()
