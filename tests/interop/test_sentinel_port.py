"""Compares sentinel-port with three of Valkey's Sentinels: replies, records and events must be the
same. Also checks that Valkey skips the bus extension that announces the
port."""
import re

import eirtest
import sentinels
from eirtest import Client, wait_until
from sentinels import NAME, Subscriber, record_of

# Requests to which Eir and Valkey's Sentinel must reply with the same bytes, after ports and ids
# are replaced. Requests separated by commas are sent on one connection.
REQUESTS = """PING; PING hello; PING a b; ECHO x; HELLO 4; HELLO x; HELLO 3 NONSENSE; AUTH; AUTH x
AUTH default x; AUTH nobody x; AUTH a b c; ROLE; INFO sentinel; INFO replication; INFO nonsense
CLIENT SETNAME app, CLIENT GETNAME; CLIENT GETNAME; CLIENT SETINFO LIB-NAME x; CLIENT CAPA redirect
CLIENT MAINT_NOTIFICATIONS ON; CLIENT NO-EVICT ON; CLIENT; COMMAND COUNT; ACL WHOAMI; SELECT 0
GET k; SET k v; CONFIG GET timeout; CLUSTER NODES; READONLY; MULTI; RESET; QUIT; PUBLISH c m
PUBSUB CHANNELS; SSUBSCRIBE c; UNSUBSCRIBE; PUNSUBSCRIBE; UNSUBSCRIBE a; SUBSCRIBE
SUBSCRIBE +switch-master, PING, PING x, SENTINEL MYID, PSUBSCRIBE [-+]sdown, SUBSCRIBE \
+switch-master, UNSUBSCRIBE, PUNSUBSCRIBE [-+]sdown, PING
SENTINEL; SENTINEL NONSENSE; SENTINEL MYID; SENTINEL MASTER; SENTINEL MASTER other
SENTINEL REPLICAS other; SENTINEL SLAVES other; SENTINEL SENTINELS other; SENTINEL CKQUORUM other
SENTINEL GET-MASTER-ADDR-BY-NAME mymaster; sentinel get-primary-addr-by-name mymaster
SENTINEL GET-MASTER-ADDR-BY-NAME MYMASTER; SENTINEL GET-MASTER-ADDR-BY-NAME
SENTINEL CKQUORUM mymaster; SENTINEL FAILOVER other; SENTINEL FAILOVER mymaster NONSENSE
SENTINEL PENDING-SCRIPTS; HELLO; HELLO 2; HELLO 3 AUTH default x SETNAME app"""
RECORDS = ["MASTER mymaster", "PRIMARY mymaster", "MASTERS", "PRIMARIES", "REPLICAS mymaster",
           "SLAVES mymaster", "SENTINELS mymaster"]
# The fields that hold times, counters and settings. The test compares only that they are numbers,
# not their values.
NUMBERS = re.compile("link-|last-|.*-time|.*-milliseconds|info-refresh|.*epoch|.*-offset")
# The Sentinel events that clients act on. Valkey also publishes the steps of its own election.
CHANNELS = {"+sdown", "+odown", "+switch-master", "+slave"}


class Side:
    """One side of the comparison between Eir and Valkey: a primary, its two replicas, and three
    Sentinel ports."""

    def __init__(self, primary, replicas, ports):
        self.primary, self.replicas, self.port = primary, replicas, ports[0]
        self.names = {primary.port: "PRIMARY", **{node.port: "REPLICA" for node in replicas},
                      **{port: "SENTINEL" for port in ports}}

    def mask(self, text):
        for port, name in self.names.items():
            text = eirtest.replace_port(text, port, name)
        return re.sub("[0-9a-f]{40}", "ID", text)

    def replies(self, requests, protocol):
        with Client(self.port, protocol=protocol) as client:
            raw = b""
            for request in requests:
                client.send(*request.split())
                client.read_any()
                raw += client.raw
        return self.mask(re.sub("id\r\n:\\d+", "id\r\n:N", raw.decode()))

    def records(self, request, protocol=2):
        with Client(self.port, protocol=protocol) as client:
            reply = client.call("SENTINEL", *request.split())
        found = [reply] if request.split()[0] in ("MASTER", "PRIMARY") else reply
        return sorted([(type(record).__name__, name,
                        value.isdigit() if NUMBERS.match(name) else self.mask(value))
                       for name, value in record_of(record).items()] for record in found)

    def events_of_a_crash(self):
        subscriber = Subscriber(Client(self.port))
        self.primary.kill()
        successor = int(subscriber.wait("+switch-master", seconds=60).split()[-1])
        subscriber.wait("+sdown", "slave 127.0.0.1:%d" % self.primary.port)
        self.names[successor] = "SUCCESSOR"
        assert subscriber.wait("+new-epoch").isdigit()
        return [(channel, re.sub(r"#quorum \d/", "#quorum N/", self.mask(message)))
                for channel, message in subscriber.events
                if channel in CHANNELS and not message.startswith("sentinel")]


@eirtest.needs_peer
class Compared(sentinels.TestCase):
    def start_valkey(self):
        primary = self.start_peer(repl_diskless_sync_delay=0)
        replicas = [self.start_peer(replicaof=("127.0.0.1", primary.port)) for _ in range(2)]
        primary.call("SET", "k", "v")
        eirtest.wait_replicated(primary, 2)
        watchers = [sentinels.start_peer(self, primary, quorum=2) for _ in range(3)]
        return Side(primary, replicas, [watcher.port for watcher in watchers])

    def start_eir(self):
        shard = self.start_sentinels()
        primary = shard.primary()
        replicas = shard.replicas_of(primary)
        primary.call("SET", "k", "v")
        eirtest.wait_replicated(primary, 2)
        return Side(primary, replicas, [sentinels.port_of(node) for node in replicas + [primary]])

    def expect_equal(self, ours, theirs):
        """Waits until Eir's and Valkey's answers are equal, or fails. Valkey's Sentinels take
        seconds to learn of a change, and on a busy machine their flags come and go."""
        try:
            wait_until(lambda: ours() == theirs(), 7)
        except AssertionError:
            self.assertEqual(ours(), theirs())

    def test_replies_records_and_events_are_those_of_a_sentinel(self):
        valkey, eir = self.start_valkey(), self.start_eir()
        for protocol in 2, 3:
            for request in RECORDS:
                self.expect_equal(lambda: eir.records(request, protocol),
                                  lambda: valkey.records(request, protocol))
            for requests in re.split("; |\n", REQUESTS):
                self.expect_equal(lambda: eir.replies(requests.split(", "), protocol),
                                  lambda: valkey.replies(requests.split(", "), protocol))
        ours, theirs = Client(eir.port).info(), Client(valkey.port).info()
        self.assertEqual(set(ours) - set(theirs), {"redis_mode"})
        self.assertEqual(ours["server_mode"], theirs["server_mode"])

        ours, theirs = eir.events_of_a_crash(), valkey.events_of_a_crash()
        # Compare the order of events only from +switch-master on. The earlier events vary, because
        # a Sentinel may hear of the failover before it has itself seen the primary fail.
        switch = ("+switch-master", NAME + " 127.0.0.1 PRIMARY 127.0.0.1 SUCCESSOR")
        self.assertEqual(ours[ours.index(switch):][:3], theirs[theirs.index(switch):][:3])
        self.assertIn(("+sdown", "master %s 127.0.0.1 PRIMARY" % NAME), ours[:ours.index(switch)])
        former = [event for event in theirs if event[0] == "+sdown" and "slave" in event[1]][-1]
        self.assertIn(former, ours)
        for event in theirs[:theirs.index(switch)]:
            if event[1].startswith("master"):
                self.assertIn(event, ours)

        # Leaves out the fields of the former primary that Valkey's Sentinel forgets at a failover.
        def former_primary(side):
            return [[field for field in record if not field[1].startswith(("master-", "runid"))]
                    for record in side.records("REPLICAS mymaster") if "PRIMARY" in record[0][2]]
        self.expect_equal(lambda: former_primary(eir), lambda: former_primary(valkey))

    def test_valkey_skips_the_extension(self):
        node = self.start_alone(cluster_consensus="no")
        node_id = node.id
        node.call("CONFIG", "SET", "cluster-announce-hostname", "eir.example")
        other = self.start_peer(cluster_enabled="yes", cluster_node_timeout=500)
        other.call("CLUSTER", "MEET", "127.0.0.1", node.port)
        wait_until(lambda: any(row["id"] == node_id and "eir.example" in row["address"]
                               for row in eirtest.cluster_nodes(other.client())))
        self.assertEqual(sentinels.ask(node, "SENTINELS", NAME), [])
        wait_until(lambda: int(
            other.client().cluster_info()["cluster_stats_messages_pong_received"]) > 4)
        self.assertLess(other.log().count("unknown extension"), 4)


if __name__ == "__main__":
    eirtest.main()
