"""A pair whose sites are 50 ms apart, with 20 Mbit/s between them, and what a standby costs.

The timings are printed, not asserted. They mean something only with a release build."""
import os
import statistics
import subprocess
import threading
import time

import eirtest
import sites
from eirtest import ReplyError, wait_until
from sites import counter

VALUE_SIZE, VALUE_COUNT = 10_000, 20_000


class Writer(threading.Thread):
    """Writes new keys at whichever site takes them, and notes when each was acknowledged."""

    def __init__(self, *both):
        super().__init__(daemon=True)
        self.clients = [site.client() for site in both]
        self.times = []
        self.ends = threading.Event()

    def run(self):
        while not self.ends.wait(0.004):
            try:
                self.clients[0].call("SET", "new%d" % len(self.times), os.urandom(1000),
                                     seconds=0.02)
                self.times.append(time.monotonic())
            except (OSError, ReplyError):
                self.clients.reverse()

    def longest_pause(self, since):
        goal = len(self.times) + 100
        wait_until(lambda: len(self.times) >= goal, what="the writes go on")
        times = self.times[since:goal]
        return max(later - earlier for earlier, later in zip(times, times[1:]))

    def end(self):
        self.ends.set()
        self.join()
        for client in self.clients:
            client.close()


def cpu_of_sets(primary, pipeline):
    def seconds():
        with primary.client() as client:
            info = client.info("cpu")
        return float(info["used_cpu_sys"]) + float(info["used_cpu_user"])
    count, before = 40_000 * min(pipeline, 8), seconds()
    subprocess.run([eirtest.eir_benchmark(), "-p", str(primary.port), "-t", "set", "-r", "100000",
                    "-d", "64", "-n", str(count), "-P", str(pipeline), "-q"],
                   stdout=subprocess.DEVNULL, check=True)
    return (seconds() - before) / count


@eirtest.soak
@eirtest.quiet  # it measures
class Distance(sites.TestCase):
    def test_200_mb_are_copied_under_writes_and_the_sites_switch(self):
        a, b = self.start_two(shards=3, replicas=1)
        with a.client() as client:
            for index in range(VALUE_COUNT):
                client.call("SET", index, os.urandom(VALUE_SIZE))
        for site in a, b:
            site.link.delay, site.link.rate = 0.05, 2_500_000
        writer = Writer(a, b)
        writer.start()
        self.addCleanup(writer.end)
        full_syncs, began = sum(counter(node, "sync_full") for node in a.nodes), time.monotonic()
        self.standby("follow", b, a)
        self.wait_streaming(b, 300)
        print("First sync: %.0f s, %d writes" % (time.monotonic() - began, len(writer.times)))
        self.assertEqual(sum(counter(node, "sync_full") for node in a.nodes), full_syncs + 3)

        for site in b, a, b, a:
            self.wait_streaming(site, 60)
            site.wait_ok()
            since = len(writer.times) - 1
            self.switch_to(site)
            print("Switch: no write for %.2f s" % writer.longest_pause(since))
        writer.end()
        self.wait_equal(a, b, 60)
        self.assertGreaterEqual(sum(node.call("DBSIZE") for node in b.primaries()),
                                VALUE_COUNT + len(writer.times))

        a.link.is_stalled = True
        for node in a.nodes:
            node.kill()
        with b.client() as client:
            began = time.monotonic()
            self.standby("promote", b.nodes[0].address)
            for slot in 0, 8000, 16383:
                client.call("SET", eirtest.key_in_slot(slot), "promoted")
            print("Promotion beside a silent site: %.2f s" % (time.monotonic() - began))

    def test_the_cost_of_a_standby_beside_that_of_a_replica(self):
        a, b = self.start_two()
        self.standby("follow", b.nodes[0].address, a.nodes[0].address)
        self.wait_streaming(b)
        other, = self.start_sites(self.new_site("c", replicas=2))
        # With this, two processes apply the stream on either side of the comparison.
        b.nodes[1].call("CONFIG", "SET", "primaryuser", "nobody", "primaryauth", "wrong")
        b.nodes[1].call("CLIENT", "KILL", "TYPE", "master")
        for pipeline in 1, 16:
            print("CPU for a SET in pipelines of %d, relative to one more replica: %.2f" % (
                pipeline, statistics.median(
                    cpu_of_sets(a.nodes[0], pipeline) / cpu_of_sets(other.nodes[0], pipeline)
                    for _ in range(15))))
        wait_until(lambda: b.nodes[0].call("DEBUG", "DIGEST") == a.nodes[0].call("DEBUG", "DIGEST"))
        self.assertEqual(counter(a.nodes[0], "sync_full"), 2)


if __name__ == "__main__":
    eirtest.main()
