"""Clients of proxy-port leave a site that has become the standby."""
import eirtest
import sites
from proxies import connect


class Switch(sites.TestCase):
    def test_the_old_site_closes_its_clients_and_each_writer_that_returns(self):
        a, b = map(self.new_site, "ab")
        for node in a.nodes + b.nodes:
            node.options["proxy-port"] = eirtest.free_port()
        self.start_sites(a, b)
        self.standby("follow", b, a)
        self.wait_streaming(b)
        idle, worker = connect(a.nodes[0]), connect(a.nodes[-1])
        idle.call("SET", "key", "value")
        worker.send("BLPOP", "jobs", 0)
        stays = connect(b.nodes[0])
        self.switch_to(b)
        self.assertEqual(idle.read_until_closed(), b"")
        self.assertRegex(worker.read_until_closed(), rb"^(-[^\r]*\r\n)?$")
        self.assertEqual(stays.call("GET", "key"), b"value")

        self.wait_streaming(a)
        write = "return redis.call('SET', KEYS[1], 1)"
        for requests in ([("SET", "key", 1)], [("MULTI",), ("SET", "key", 1), ("EXEC",)],
                         [("EVAL", write, 1, "key")], [("EVAL", "#!lua\n" + write, 1, "key")]):
            with self.subTest(requests), connect(a.nodes[0]) as client:
                self.assertEqual(client.call("GET", "key"), b"value")
                self.assertEqual(client.ask("LLEN", "key").code, "WRONGTYPE")
                self.assertIn("READONLY", str(client.pipeline(requests)[-1]))
                self.assertEqual(client.read_until_closed(), b"")


if __name__ == "__main__":
    eirtest.main()
