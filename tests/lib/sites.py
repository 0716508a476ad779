"""Two clusters at different sites, each behind one address, for the tests of a standby cluster."""
import glob
import json
import os
import shutil

import cluster_cli
import eirtest
from eirtest import NotYet, wait_until
from encrypted import EncryptedCase
from resp_client import parse_fields
from slow_link import SlowLink


def status_of(node):
    return parse_fields(node.call("CLUSTER", "STANDBY", "STATUS").decode())


def roles_of(site):
    return {status_of(node)["role"] for node in site.running()}


def counter(node, name):
    with node.client() as client:
        return int(client.info("stats")[name])


def digests_of(site):
    """The slots and the digest of each shard. A replica that differs adds an entry."""
    found = set()
    for primary in site.primaries():
        with primary.client() as client:
            slots = hash(frozenset(eirtest.owned_slots(client)))
        found |= {(slots, node.call("DEBUG", "DIGEST"))
                  for node in [primary, *site.replicas_of(primary)]}
    return found


def saved_files(site):
    return [path for node in site.nodes for path in glob.glob(node.folder + "/removed-*.rdb")]


class TestCase(EncryptedCase):
    """A site is an eirtest.Cluster with a `link`, by which the other site and the tool reach it."""
    tool_options = ()

    def new_site(self, name, cluster=None, **options):
        site = cluster or eirtest.Cluster(**{"shards": 1, **options})
        self._servers += site.nodes
        for node in site.nodes:
            node.name = name + "-" + node.name
        site.link = self.new_link(node.options.get("primary-port", node.port)
                                  for node in site.nodes)
        return site

    def new_link(self, ports):
        link = SlowLink(ports)
        self.addCleanup(link.close)
        return link

    def start_sites(self, *sites):
        """Afterwards, the first node of each site is a primary."""
        nodes = [node.start(wait=False) for site in sites for node in site.nodes]
        for node in nodes:
            node.wait_ready()
        for site in sites:
            site.wait_ok()
            primary = site.primary_of(0)
            site.nodes.sort(key=lambda node: node is not primary)
        return sites

    def start_two(self, **options):
        return self.start_sites(self.new_site("a", **options), self.new_site("b", **options))

    def start_pair(self, **options):
        """Returns an active site and its streaming standby."""
        active, standby = self.start_two(**options)
        self.standby("follow", standby, active)
        self.wait_streaming(standby)
        return active, standby

    def standby(self, *words, status=0):
        """Runs eir-cli --cluster standby. A site among the words stands for its address."""
        words = [word.link.address if hasattr(word, "link") else word for word in words]
        return cluster_cli.eir("standby", *words, status=status, options=self.tool_options)

    def report(self, site):
        return json.loads(cluster_cli.run(
            eirtest.eir_cli(), "standby", "status", site.running()[0].address, "--json",
            options=self.tool_options).out)

    def wait_streaming(self, site, seconds=15.0):
        def streams():
            report = self.report(site)
            if not report["ok"] or any(shard["age_ms"] is None or shard["age_ms"] > 1000
                                       for shard in report["standby"]["shards"]):
                raise NotYet(report)
            return True
        wait_until(streams, seconds, "every shard streams", pause=0.1)

    def switch_to(self, site):
        self.wait_streaming(site)
        self.standby("switch", site)
        self.assertEqual(roles_of(site), {"active"})

    def wait_equal(self, one, other, seconds=15.0):
        wait_until(lambda: digests_of(one) == digests_of(other), seconds, pause=0.1,
                   what=lambda: "the sites have the same data: %s" % self.report(other))

    def saved_values(self, site, key):
        """What each removed-TIME.rdb of the site has for the key."""
        values = []
        for path in saved_files(site):
            server = self.new_server()
            shutil.copy(path, os.path.join(server.folder, "dump.rdb"))
            values.append(server.start().call("GET", key))
        return values
