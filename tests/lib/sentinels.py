"""Shards whose nodes have a Sentinel port, and clients of such a port or of Valkey's Sentinel."""
import pathlib
import socket

import eirtest
import one_shard
from eirtest import Client, ReplyError, wait_until

NAME = "mymaster"


def start_peer(case, primary, quorum, name=NAME):
    """Starts Valkey's Sentinel, which watches the primary."""
    sentinel = case.new_server(program=eirtest.peer("valkey-server"),
                               words=["{folder}/sentinel.conf", "--sentinel"])
    pathlib.Path(sentinel.folder, "sentinel.conf").write_text(
        f"port {sentinel.port}\nbind 127.0.0.1\n"
        f"sentinel monitor {name} 127.0.0.1 {primary.port} {quorum}\n"
        f"sentinel down-after-milliseconds {name} 2000\n"
        f"sentinel failover-timeout {name} 10000\n", "utf-8")
    return sentinel.start()


def port_of(node):
    return node.options["sentinel-port"]


def name_at(node):
    return node.options.get("sentinel-name", NAME)


def connect(node, **options):
    options.setdefault("password", node.options.get("sentinel-password"))
    return Client(port_of(node), **options)


def ask(node, *words):
    with connect(node) as client:
        return client.ask("SENTINEL", *words)


def record_of(reply):
    """Converts a Sentinel reply of fields and values, in RESP2 or RESP3, to a dict of strings in
    the same order."""
    pairs = reply.items() if isinstance(reply, dict) else zip(reply[::2], reply[1::2])
    return {name.decode(): value.decode() for name, value in pairs}


def flags(node, kind):
    """Sends SENTINEL REPLICAS or SENTINEL SENTINELS, as `kind` says. Returns the listed nodes as
    sorted (port, flags) pairs."""
    return sorted((int(record["port"]), record["flags"])
                  for record in map(record_of, ask(node, kind, name_at(node))))


def named_port(node):
    """Asks the node's Sentinel port for the primary's port. Returns None after a connection error
    or IDONTKNOW, both of which make a client ask the next Sentinel. A nil reply would not, so it
    fails the test."""
    try:
        address = ask(node, "GET-MASTER-ADDR-BY-NAME", name_at(node))
    except ConnectionError:
        return None
    if isinstance(address, ReplyError) and address.code == "IDONTKNOW":
        return None
    assert isinstance(address, list), address
    return int(address[1])


def is_loading(node):
    return int(node.client().info("persistence")["loading"]) == 1


def wait_named(nodes, primary):
    for node in nodes:
        wait_until(lambda: named_port(node) == primary.port, 30,
                   "%s names %s" % (node.name, primary.name))


def wait_all_shown(shard):
    """Waits until every node's Sentinel port names the primary, and shows the other nodes as
    healthy."""
    shard.wait_ok()
    primary, nodes = shard.primary(), shard.running()
    wait_named(nodes, primary)
    replicas = sorted((node.port, "slave") for node in shard.replicas_of(primary))
    for node in nodes:
        others = sorted((port_of(other), "sentinel") for other in nodes if other is not node)
        wait_until(lambda: (flags(node, "REPLICAS"), flags(node, "SENTINELS"))
                   == (replicas, others), 30, "%s shows the others as healthy" % node.name)


class Subscriber:
    """Collects the (channel, message) of every event."""

    def __init__(self, client):
        self.client, self.events = client, []
        client.call("PSUBSCRIBE", "*")
        client.settimeout(0.1)

    def read(self):
        try:
            while True:
                kind, _, channel, message = self.client.read_any()
                assert kind == b"pmessage"
                self.events.append((channel.decode(), message.decode()))
        except (TimeoutError, socket.timeout):
            return self.events

    def wait(self, channel, beginning="", seconds=30):
        """Waits for the first event on `channel` whose message starts with `beginning`, and returns
        that message."""
        def find():
            return next((message for name, message in self.read()
                         if name == channel and message.startswith(beginning)), None)
        try:
            return wait_until(find, seconds, "%s %s" % (channel, beginning))
        except AssertionError as error:
            raise AssertionError("%s among %s" % (error, self.events)) from None


class TestCase(one_shard.TestCase):
    def new_sentinels(self, each=lambda index: {}, **options):
        return self.new_shard(
            each=lambda index: {"sentinel_port": eirtest.free_port(), **each(index)}, **options)

    def start_sentinels(self, **options):
        shard = self.new_sentinels(**options).start()
        wait_all_shown(shard)
        return shard

    def start_alone(self, **options):
        """Starts a shard without replicas, and returns its only node."""
        return self.start_sentinels(replicas=0, **options).nodes[0]
