"""The life of a pair under load, with TLS and one slow address for each site."""
import threading

import cluster_cli
import eirtest
import sites
from eirtest import ReplyError, wait_until
from sites import counter, roles_of


class Application(threading.Thread):
    """Writes new keys at whichever site takes them, and counts those that were acknowledged."""

    def __init__(self, *both):
        super().__init__(daemon=True)
        self.clients = [site.client() for site in both]
        self.count = 0
        self.ends = threading.Event()

    def run(self):
        while not self.ends.wait(0.005):
            try:
                self.clients[0].call("SET", self.count, self.count, seconds=0.2)
                self.count += 1
            except (OSError, ReplyError):
                self.clients.reverse()

    def wait_progress(self):
        goal = self.count + 20
        wait_until(lambda: self.count >= goal, what="the application writes")

    def end(self):
        self.ends.set()
        self.join()
        for client in self.clients:
            client.close()


class Story(sites.TestCase):
    def setUp(self):
        super().setUp()
        self.tool_options = self.authority.words()
        self.a, self.b = both = [
            self.new_site(name, shards=2, replicas=1, standby_tls="yes", appendonly="yes",
                          cluster_rebalance="yes") for name in "ab"]
        for site in both:
            site.link.delay, site.link.rate = 0.025, 2_500_000
            for node in site.nodes:
                self.encrypt(node)
        self.start_sites(*both)
        self.application = Application(*both)
        self.standby("follow", self.b, self.a)
        self.application.start()
        self.addCleanup(self.application.end)
        self.wait_streaming(self.b)
        self.wait_copied(self.a, self.b)
        self.b.wait_ok()

    def wait_copied(self, active, standby):
        """Waits until a new write has crossed the link of each shard."""
        self.application.wait_progress()
        value = b"%d" % self.application.count
        with active.client() as writer, standby.client() as reader:
            for key in map(eirtest.key_in_slot, (0, 16383)):
                writer.call("SET", key, value)
                wait_until(lambda: reader.call("GET", key) == value,
                           what=lambda: self.report(standby))

    def expect_all_writes(self, site):
        self.application.end()
        with site.client() as client:
            self.assertEqual([number for number in range(self.application.count)
                              if client.call("GET", number) != b"%d" % number], [])

    def full_syncs(self):
        return {node.name: counter(node, "sync_full") for node in self.a.nodes + self.b.nodes}

    def test_broken_links_failovers_and_switches_need_no_full_sync(self):
        a, b = self.a, self.b
        before = self.full_syncs()
        for _ in range(3):
            a.link.cut()
            b.link.cut()
            self.wait_copied(a, b)
        for site in a, b:
            successor, = site.replicas_of(site.primary_of(0))
            successor.call("CLUSTER", "FAILOVER")
            wait_until(lambda: site.primary_of(0) is successor)
            site.wait_ok()
            self.wait_copied(a, b)
        for active, standby in (b, a), (a, b):
            self.switch_to(active)
            self.wait_copied(active, standby)
        self.expect_all_writes(a)
        self.wait_equal(a, b)
        self.assertEqual(self.full_syncs(), before)
        self.assertEqual(sites.saved_files(a) + sites.saved_files(b), [])

    def add_shard(self):
        for site in self.a, self.b:
            site.nodes += [self.start_encrypted(**site.options) for _ in range(2)]
        cluster_cli.eir("scale", self.a.nodes[0].address, 3, options=self.tool_options)
        wait_until(lambda: len(self.b.primaries()) == 3, 30, lambda: self.report(self.b))
        self.wait_streaming(self.b, 30)

    @eirtest.long
    def test_a_standby_follows_a_new_shard_and_crashes_and_outlives_its_site(self):
        a, b = self.a, self.b
        self.add_shard()
        self.expect_all_writes(a)
        self.wait_equal(a, b)
        for site in a, b:
            site.wait_ok()
            victim = site.primary_of(0)
            victim.kill()
            site.primary_of(0)
            with a.client() as client:
                client.call("SET", eirtest.key_in_slot(0), victim.name)
            self.wait_equal(a, b)
            victim.start()
            site.wait_ok()

        a.link.is_stalled = True
        with a.client() as client:
            client.call("SET", "late", "only at a")
        for node in a.nodes:
            node.kill()
        a.link.cut()
        self.standby("promote", b)
        with b.client() as client:
            self.assertIsNone(client.call("SET", "late", "at b", "GET"))
        a.link.is_stalled = False
        self.start_sites(a)
        wait_until(lambda: roles_of(a) == {"standby"})
        self.wait_equal(b, a, 30)
        self.expect_all_writes(b)
        self.assertIn(b"only at a", self.saved_values(a, "late"))


if __name__ == "__main__":
    eirtest.main()
