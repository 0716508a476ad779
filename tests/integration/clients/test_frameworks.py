"""Unmodified frameworks and libraries that know no cluster outlive one series of faults, side by
side: each goes on by itself, and runs every job that had reached the replicas.

Each runs three times: through the Sentinel ports and behind plain round robin, with the timeouts of
docs/standalone.md; and without them, behind a balancer that leaves out the node to be frozen."""
import itertools
import signal
import time

import eirtest
import one_shard
import voters
from clients import frameworks
from clients.frameworks import Driver, RoundRobin, wait_for
from eirtest import wait_until

LIBRARIES = ("celery", "redis-py", "sidekiq", "bullmq", "ioredis", "node-redis")
# The library that keeps waiting for a frozen primary. Celery's worker waits for the reply to BRPOP
# without a timeout, so only a closed connection wakes it.
WAITS_FOR_FROZEN_PRIMARY = "celery"


def ports_of(nodes, option):
    return [node.options[option] for node in nodes]


def own_ports(_=None):
    return {"primary_port": eirtest.free_port(), "sentinel_port": eirtest.free_port()}


class Frameworks(one_shard.TestCase):
    def settle(self):
        """Returns the primary and its replicas, once the replicas have every acknowledged write."""
        self.shard.wait_ok()
        voters.wait_voters(self.shard, 3)
        primary = self.shard.primary()
        with primary.client() as client:
            client.call("INCR", "barrier")
            wait_until(lambda: client.call("WAIT", 2, 1000) == 2, what="the replicas have all")
        return primary, [node for node in self.nodes if node is not primary]

    def wait_working(self, when, drivers=None):
        began = time.monotonic()
        # Add 1 to each count of sent jobs, for a job that is being sent right now.
        counts = {driver: len(driver.sent) + 1 for driver in self.drivers}
        wait_for(drivers or self.drivers, lambda driver: driver.works_since(counts[driver]),
                 "all work " + when)
        print("All work %s: %.1f s" % (when, time.monotonic() - began))
        return counts

    def note_replicated(self, when):
        """Records the jobs that must survive a failover. Only jobs that wait in the server count: a
        job that a worker is just taking is lost with its connection, unless the framework has
        acknowledgements."""
        counts = self.wait_working(when)
        for driver in self.drivers:
            self.replicated[driver].update(number for number in driver.sent[counts[driver]:]
                                           if number % 2 == 0)
        return self.settle()

    def wait_replaced(self, replicas):
        wait_until(lambda: any(map(voters.is_primary, replicas)), what="a replica takes over")

    def start_drivers(self, names, primary, replicas):
        """Starts one process (a driver) for each job framework and each way to connect. The primary
        comes first in the list of Sentinels, so that clients first ask the node that the test will
        freeze."""
        self.balancers = [self.enterContext(RoundRobin(ports_of(nodes, "primary-port")))
                          for nodes in (self.nodes, replicas)]
        ways = [("sentinel", "timeouts", ports_of([primary, *replicas], "sentinel-port")),
                ("address", "timeouts", [self.balancers[0].port]),
                ("address", "defaults", [self.balancers[1].port])]
        self.drivers = []
        for database, (name, (route, settings, ports)) in enumerate(itertools.product(names, ways)):
            self.drivers.append(Driver(name, route, settings, database, ports))
            self.addCleanup(self.drivers[-1].cleanup)
        self.replicated = {driver: set() for driver in self.drivers}

    def balance_all(self):
        for balancer in self.balancers:
            balancer.ports = ports_of(self.nodes, "primary-port")

    def freeze(self, primary, replicas):
        primary.signal(signal.SIGSTOP)
        self.wait_replaced(replicas)
        self.wait_working("beside a frozen primary", [
            driver for driver in self.drivers
            if driver.library != WAITS_FOR_FROZEN_PRIMARY or driver.settings == "defaults"])
        primary.signal(signal.SIGCONT)
        self.balance_all()

    def replace(self, old):
        """Replaces the node `old` with a new node, and makes that the primary. No Sentinel client
        is configured with the new node's addresses."""
        old_id = old.id
        old.kill()
        self.nodes.remove(old)
        self.wait_replaced(self.nodes)
        wait_until(lambda: self.nodes[0].call("CLUSTER", "FORGET", old_id))
        new = self.new_member(**self.shard.options, **own_ports()).start()
        self.nodes.append(new)
        self.balance_all()
        self.settle()
        voters.promote(self.shard, new)

    def check_jobs_run(self):
        released = {}

        def has_run_all(driver):
            # Tell the framework every two seconds to run the jobs that it has held back, because a
            # single request may fail.
            if time.monotonic() > released.get(driver, 0) + 2:
                released[driver] = time.monotonic()
                driver.release()
            return self.replicated[driver] <= driver.done
        for driver in self.drivers:
            self.assertTrue(self.replicated[driver])
            self.assertFalse(self.replicated[driver] & driver.done)
            has_run_all(driver)
        wait_for(self.drivers, has_run_all, "all replicated jobs have run")

    def test_they_go_on_and_lose_no_replicated_job(self):
        missing = {name: frameworks.why_missing(name) for name in LIBRARIES}
        for name, why in missing.items():
            if why:
                with self.subTest(name):
                    self.skipTest("skipped: " + why)
        if all(missing.values()):
            return
        self.shard = self.start_shard(each=own_ports, databases=32, loglevel="notice",
                                      repl_diskless_sync_delay=0)
        self.nodes = self.shard.nodes
        primary, replicas = self.settle()
        self.start_drivers([name for name in missing if not missing[name]], primary, replicas)
        self.wait_working("once loaded")
        # Loading the frameworks may starve the primary of CPU and cause a failover. If so, promote
        # the original primary again: the test needs the primary to be the one node that the load
        # balancer does not use.
        if self.settle()[0] is not primary:
            voters.promote(self.shard, primary)

        self.freeze(*self.note_replicated("at the start"))

        primary, replicas = self.note_replicated("after SIGCONT")
        primary.kill()
        self.wait_replaced(replicas)
        self.wait_working("after kill -9")
        primary.start()

        self.settle()
        voters.promote(self.shard, self.note_replicated("after the restart")[1][0])

        self.replace(self.note_replicated("after a planned failover")[0])
        self.note_replicated("at a new node")
        self.check_jobs_run()


if __name__ == "__main__":
    eirtest.main()
