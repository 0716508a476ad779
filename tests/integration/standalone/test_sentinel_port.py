"""The Sentinel port of one node: what it gives access to, its limits, and its addresses."""
import socket

import eirtest
import encrypted
import long_scripts
import sentinels
from eirtest import Client, wait_until
from sentinels import NAME, Subscriber, ask, connect, named_port, port_of
from web import pages


def counter(node, name):
    return int(node.client().info("stats")["eir_sentinel_" + name])


class Port(sentinels.TestCase, encrypted.EncryptedCase):
    def test_it_shares_no_data_channel_or_user_with_the_client_port(self):
        node = self.start_alone(requirepass="data", sentinel_password="s")
        node.call("ACL", "SETUSER", "admin", "on", ">s", "+@all")
        with connect(node, password=None) as client:
            for words in ["data"], ["default", "data"], ["admin", "s"]:
                self.assertEqual(client.ask("AUTH", *words).code, "WRONGPASS")
            for words in ["SENTINEL", "MASTERS"], ["SUBSCRIBE", "a"], ["INFO"], ["HELLO", 3]:
                self.assertEqual(client.ask(*words).code, "NOAUTH")
        self.assertEqual(counter(node, "auth_failures"), 3)
        self.assertEqual(Client(node.port).ask("AUTH", "s").code, "WRONGPASS")
        with connect(node) as client:
            own = set(client.call("COMMAND", "LIST"))
            for name in {name.split(b"|")[0] for name in node.call("COMMAND", "LIST")} - own:
                self.assertIn("unknown command", str(client.ask(name, "k")))
            for words in ("SHUTDOWN", "ACL SETUSER a", "CLIENT KILL ID 1", "CLIENT PAUSE 100000",
                          "PUBLISH +switch-master x", "SENTINEL REMOVE mymaster",
                          "SENTINEL RESET *", "SENTINEL SET mymaster quorum 1"):
                self.assertEqual(client.ask(*words.split()).code, "ERR")
            client.call("PSUBSCRIBE", "*")
            self.assertEqual(node.call("PUBLISH", "+switch-master", "forged"), 0)
            self.assertEqual(client.call("PING"), [b"pong", b""])

    def test_failover_needs_the_password_that_is_in_force(self):
        node = self.start_alone(sentinel_name="shop")
        with connect(node) as client:
            self.assertEqual(client.call("AUTH", "default", "one"), "OK")
            self.assertEqual(client.ask("SENTINEL", "FAILOVER", "shop").code, "NOPERM")
            for password in "one", "two":
                node.call("CONFIG", "SET", "sentinel-password", password)
                self.assertEqual(client.ask("SENTINEL", "FAILOVER", "shop").code, "NOAUTH")
                client.call("AUTH", password)
                self.assertEqual(client.ask("SENTINEL", "FAILOVER", "shop").code, "NOGOODSLAVE")

    def test_limits(self):
        node = self.start_alone(maxclients=20, http_port=eirtest.free_port(), http_bind="127.0.0.1")
        with connect(node) as client:
            self.assertIn("64 subscriptions", str(client.ask("SUBSCRIBE", *range(65))))
            self.assertIn("128 bytes", str(client.ask("PSUBSCRIBE", "*" * 129)))
            client.send_bytes(b"*2\r\n$4\r\nPING\r\n$100000000\r\n")
            self.assertEqual(client.read_until_closed(),
                             b"-ERR Protocol error: invalid bulk length\r\n")
        for first, piece in (b"*100000000\r\n", b"$1\r\na\r\n"), (b"", b"SENTINEL MASTERS\r\n"):
            with connect(node) as client, self.assertRaises(ConnectionError):
                client.send_bytes(first)
                while True:
                    client.send_bytes(piece * 100)
        self.assertEqual(counter(node, "dropped_clients"), 2)
        wait_until(lambda: counter(node, "clients") == 0)
        clients = [connect(node) for _ in range(10)]
        self.assertEqual([client.call("PING") for client in clients], ["PONG"] * 10)
        self.assertEqual(connect(node).read_until_closed(),
                         b"-ERR max number of clients reached\r\n")
        self.assertIn("\neir_sentinel_rejected_connections_total 1\n",
                      pages.ask(node.options["http-port"], "/metrics")[1])
        node.call("CONFIG", "RESETSTAT")
        self.assertEqual(counter(node, "rejected_connections"), 0)

        clients[0].call("SUBSCRIBE", "+sdown")
        clients[1].send("PING")
        clients[1].socket.shutdown(socket.SHUT_WR)
        self.assertEqual(clients[1].read_until_closed(), b"+PONG\r\n")
        node.call("CONFIG", "SET", "timeout", 1)
        self.assertEqual(clients[2].read_until_closed(), b"")
        self.assertEqual(clients[0].call("PING"), [b"pong", b""])

    def test_addresses_are_the_announced_ones_for_the_kind_of_client(self):
        tls_port = eirtest.free_port()
        node = self.start_alone(tls_port=tls_port, **self.authority.options())
        with connect(node, tls=self.authority.context()) as client:
            self.assertEqual(client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME),
                             [b"127.0.0.1", b"%d" % tls_port])
        subscriber = Subscriber(connect(node))
        node.call("CONFIG", "SET", "cluster-preferred-endpoint-type", "hostname")
        self.assertEqual(ask(node, "GET-MASTER-ADDR-BY-NAME", NAME)[0], b"127.0.0.1")
        node.call("CONFIG", "SET", "cluster-announce-hostname", "eir-0.example",
                  "cluster-announce-client-port", 7000)
        self.assertEqual(subscriber.wait("+switch-master"),
                         "%s 127.0.0.1 %d eir-0.example 7000" % (NAME, node.port))
        node.call("CONFIG", "SET", "cluster-preferred-endpoint-type", "ip",
                  "cluster-announce-client-ipv4", "192.0.2.7")
        self.assertEqual(ask(node, "GET-MASTER-ADDR-BY-NAME", NAME), [b"192.0.2.7", b"7000"])

    def test_a_node_that_speaks_only_tls_does_so_here_too(self):
        shard = self.new_sentinels(replicas=0)
        node = self.encrypt(shard.nodes[0])
        shard.start()
        with self.assertRaises((ConnectionError, eirtest.ProtocolError)):
            ask(node, "GET-MASTER-ADDR-BY-NAME", NAME)
        Client.tls_by_port[port_of(node)] = self.authority.context()
        sentinels.wait_named([node], node)

    def test_it_answers_during_a_script_and_while_the_node_loads(self):
        node = self.start_alone()
        with long_scripts.begin(node, "EVAL", long_scripts.LOOP, 0):
            self.assertEqual(named_port(node), node.port)
            node.call("SCRIPT", "KILL")
        node.call("MSET", *(word for number in range(2000) for word in (number, "v")))
        eirtest.save(node)
        node.stop()
        node.options["key-load-delay"] = 100000
        node.start(wait=False)
        wait_until(lambda: Client(port_of(node)).call("PING") == "PONG")
        self.assertIn("is loading", str(ask(node, "MASTER", NAME)))
        self.assertEqual(counter(node, "names_primary"), 0)
        subscriber = Subscriber(connect(node))
        node.call("CONFIG", "SET", "key-load-delay", 0)
        self.assertEqual(subscriber.wait("+switch-master").split()[-1], str(node.port))
        self.assertEqual(counter(node, "names_primary"), 1)

    def test_a_name_that_would_break_a_message_is_refused(self):
        self.assertIn("sentinel-name may only contain",
                      self.refuse_to_start(self.new_member(sentinel_name="a,b")))


if __name__ == "__main__":
    eirtest.main()
