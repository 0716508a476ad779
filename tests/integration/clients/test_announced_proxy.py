"""Cluster clients with default options use two shards through one forwarded proxy-port, during a
planned failover, slot moves and the crash of a primary."""
import re
import tempfile

import eirtest
import proxies
import voters
from clients import announced
from eirtest import key_in_slot, wait_until
from forwarder import Forwarder
from resp_client import key_slot

SLOT = key_slot("{b}")  # the slot of all the test's Pub/Sub channels; the first shard owns it


class Libraries(proxies.ProxyCase):
    def start_drivers(self):
        self.drivers = []
        folder = self.enterContext(tempfile.TemporaryDirectory())
        for name in announced.NAMES:
            with self.subTest(name):
                if why := announced.why_missing(name):
                    self.skipTest("skipped: " + why)
                self.drivers.append(announced.Driver(name, folder, self.forwarder.port))
                self.addCleanup(self.drivers[-1].cleanup)

    def wait_progress(self):
        for word in ("wrote", "heard"):
            goals = [len(driver.said[word]) + 20 for driver in self.drivers]
            for driver, goal in zip(self.drivers, goals):
                driver.wait(lambda: len(driver.said[word]) >= goal, "it %s 20 more" % word)

    def scan_all(self):
        """Makes the test programs of all client libraries scan the cluster at the same time. They
        keep writing, so if they took turns, each would have more keys to scan than the one
        before."""
        for driver in self.drivers:
            driver.begin_scan()
        return [driver.end_scan() for driver in self.drivers]

    def expect_stored(self, keys):
        keys = sorted(keys)
        with proxies.connect(self.entry) as client:
            values = client.pipeline([("GET", key) for key in keys])
        self.assertEqual(values, [key.partition(":")[2].encode() for key in keys])

    def expect_messages(self, driver, first=0):
        """Checks that the client receives each published message with a number from `first` on,
        once and in order."""
        published = {number for number in driver.numbers("published") if number >= first}
        driver.wait(lambda: published <= set(driver.numbers("heard")), "it has heard all")
        heard = [number for number in driver.numbers("heard") if number >= first]
        self.assertEqual(heard, sorted(set(heard)), driver.name)

    def expect_only_the_announced_address(self):
        """Checks that the drivers have used only the announced address. They can reach the nodes'
        own ports too, so a leaked address would not make them fail."""
        written = set().union(*(driver.keys() for driver in self.drivers))
        said = b"".join(map(bytes, self.forwarder.said)).decode()
        self.assertEqual(written - set(said.split("\r\n")), set())
        for node in self.cluster.running():
            ports = re.findall(rb"laddr=\S+:(\d+) .* lib-name=\S", node.call("CLIENT", "LIST"))
            self.assertLessEqual(set(map(int, ports)), {proxies.proxy_port(self.entry)})

    def change_by_plan(self):
        replica, = self.cluster.replicas_of(self.cluster.primary_of(SLOT))
        for change in [lambda: voters.promote(self.cluster, replica),
                       lambda: proxies.move_slot(self.cluster, 0, 4095),
                       lambda: proxies.move_slot(self.cluster, 0, 4095)]:
            change()
            self.wait_progress()
        for driver, (found, end) in zip(self.drivers, self.scan_all()):
            self.assertEqual(driver.keys(end=end) - found, set(), driver.name)
            self.expect_stored(driver.keys())
            self.expect_messages(driver)
            # The planned changes may delay the clients, but must cause no errors. Timeouts of the
            # GLIDE library are tolerated, because it waits only 250 ms.
            self.assertEqual([error for error in driver.said["failed"]
                              if (driver.name, error) != ("glide", "TimeoutError: timed out")], [])

    def crash(self):
        """Kills a primary, and checks that clients lose no writes or Pub/Sub messages except those
        sent around the time of the crash."""
        primary = self.cluster.primary_of(SLOT)
        replicated = [driver.keys() for driver in self.drivers]
        with primary.client() as client:
            client.call("SET", key_in_slot(SLOT), "last")
            self.assertEqual(client.call("WAIT", 1, 0), 1)
        primary.kill()
        wait_until(lambda: self.cluster.primary_of(SLOT) is not primary, 20)
        self.wait_progress()
        scans = self.scan_all()
        self.wait_progress()
        for driver, keys, (found, end) in zip(self.drivers, replicated, scans):
            self.expect_stored(keys | driver.keys(first=end))
            self.expect_messages(driver, first=end)
            # Do not check a scan that failed with "No targets were found". redis-py 6.1 cannot scan
            # after it has lost a connection to the only node that it knows, whether that is a proxy
            # or not. Eir's documentation names the option that helps.
            if not any("No targets were found" in error for error in driver.said["failed"]):
                self.assertEqual(keys - found, set(), driver.name)

    def test_a_failover_slot_moves_and_a_crash(self):
        self.cluster = self.form(2, 2)
        self.entry, = self.cluster.replicas_of(self.cluster.primary_of(16000))
        self.forwarder = Forwarder(proxies.proxy_port(self.entry), remembers=True)
        self.addCleanup(self.forwarder.close)
        self.entry.call("CONFIG", "SET", "proxy-announce", "127.0.0.1:%d" % self.forwarder.port)
        self.start_drivers()
        self.wait_progress()
        self.change_by_plan()
        self.crash()
        self.expect_only_the_announced_address()


if __name__ == "__main__":
    eirtest.main()
