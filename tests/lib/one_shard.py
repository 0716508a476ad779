"""Test helpers for clusters with cluster-client-mode standalone.

Connections from `node.client()` and `node.call()` ask to see the node as a cluster node. So the
usual cluster helpers work, and these connections survive a change of the node's role.
`node.application()` opens an ordinary connection, which does not ask for that."""
import eirtest
from resp_client import Client


class Member(eirtest.Server):
    def __init__(self, **options):
        super().__init__(**{"cluster_enabled": "yes", "cluster_client_mode": "standalone",
                            **options})

    def application(self, **options):
        """Opens a connection as an ordinary client library would, without CLIENT CAPA
        cluster-view."""
        if "requirepass" in self.options:
            options.setdefault("password", self.options["requirepass"])
        return Client(self.port, **options)

    def client(self, **options):
        client = self.application(**options)
        client.ask("CLIENT", "CAPA", "cluster-view")
        return client


class Shard(eirtest.Cluster):
    """A primary and its replicas, not started yet. `each(index)` gives further options."""

    def __init__(self, replicas=2, each=lambda index: {}, **options):
        self.shards, self.replicas, self.form = 1, replicas, "seeds"
        ports = [eirtest.free_port() for _ in range(1 + replicas)]
        self.options = {"cluster_seeds": tuple("127.0.0.1:%d" % port for port in ports),
                        "cluster_node_timeout": 5000, **options}
        if replicas != 2:
            self.options["cluster_replicas_per_shard"] = replicas
        self.nodes = [Member(port=port, name="node-%d" % index, **{**self.options, **each(index)})
                      for index, port in enumerate(ports)]

    def primary(self):
        return self.primary_of(0)

    def wait_ok(self, seconds=40.0):
        """Waits until the cluster is ok, every running node has its role, and the primary accepts
        writes."""
        def is_ready():
            primaries = self.primaries()
            holders = [node for node in self.running() if "cluster-voter-only" not in node.options]
            return (len(primaries) == 1 and len(self.replicas_of(primaries[0])) == len(holders) - 1
                    and primaries[0].client().ask("DEL", "no such key") == 0)
        eirtest.wait_until(is_ready, seconds, "the shard has a primary and its replicas")
        super().wait_ok(seconds)


class TestCase(eirtest.TestCase):
    def new_member(self, **options):
        member = Member(**options)
        self._servers.append(member)
        return member

    def new_shard(self, **options):
        shard = Shard(**options)
        self._servers += shard.nodes
        return shard

    def start_shard(self, **options):
        return self.new_shard(**options).start()
