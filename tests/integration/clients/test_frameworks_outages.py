"""Tests Sidekiq, Celery, RQ and BullMQ, configured with only the address of proxy-port. Their
workers must survive a restart and a power loss, both of the node that they connect to and of the
primary that holds their queues.

They must do as well as with a stand-alone Valkey with an AOF. If that stops or is killed while the
workers are idle, all go on when it is back, and each acknowledged job runs once. Even with Valkey,
a fault in the middle of a job can end RQ's worker, and lose or repeat the job. So the cases that
count jobs wait for idle workers."""
import time
import unittest

import eirtest
import outages
import proxies
from clients import frameworks
from clients.frameworks import Driver, RoundRobin
from eirtest import OutOfTime

# The database of each job framework. All these databases are in the second of three shards.
QUEUES = {"sidekiq": 6, "plain-celery": 14, "rq": 9, "bullmq": 5}
PROXY_TIMEOUT_SECONDS = 5  # the server's default timeout for proxied requests

# This check may need npm's registry, so it runs before the test enters its own network namespace.
MISSING = next(filter(None, map(frameworks.why_missing, QUEUES)), None)
HAS_CABLES = outages.enter_own_network()
needs_cables = unittest.skipUnless(HAS_CABLES, "no namespaces or nftables here")


@unittest.skipIf(MISSING, "skipped: %s" % MISSING)
class Outages(proxies.ProxyCase):
    def form_shards(self, size):
        """Forms three shards, one of which holds the job queues. Clients connect to `self.entry`, a
        node of another shard: its replica if it has one, or else its primary."""
        self.cluster = self.new_cluster(3, size, appendonly="yes",
                                        cluster_require_full_coverage="no")
        if HAS_CABLES:
            outages.wire(self.cluster)
        self.settle(self.cluster.start())
        first = self.cluster.primary_of(0)
        self.entry, = self.cluster.replicas_of(first) or [first]
        self.primary, = {self.cluster.primary_of(proxies.pinned_slot(database))
                         for database in QUEUES.values()}
        self.assertIsNot(first, self.primary)

    def start_idle_workers(self, port):
        """Starts the queue workers, and returns when they have run some jobs and are idle. Other
        jobs stay queued for them in the primary."""
        self.drivers = []
        for name, database in QUEUES.items():
            self.drivers.append(Driver(name, "address", "defaults", database, [port]))
            self.addCleanup(self.drivers[-1].cleanup)
        frameworks.wait_working(self.drivers, "once loaded")
        frameworks.pause_until_idle(self.drivers, self.primary)

    def resume(self):
        for driver in self.drivers:
            driver.resume()

    def let_pass(self, seconds):
        """Lets the outage last for `seconds`. The wait is part of the fault, and it does no harm if
        a busy machine makes it longer."""
        end = time.monotonic() + seconds
        frameworks.wait_for(self.drivers, lambda _: time.monotonic() > end, "the outage is over")

    def check_all_go_on(self):
        frameworks.wait_working(self.drivers, "afterwards")
        jobs = {driver: set(driver.sent) for driver in self.drivers}
        try:
            frameworks.wait_for(self.drivers, lambda driver: not driver.waiting_live_jobs()
                                & jobs[driver], "the earlier jobs have run", 5)
        # Jobs that were queued later have run, so the jobs still missing are lost, not slow. Turn
        # the timeout into a failed assertion, because tools/test would retry a case that timed out.
        except OutOfTime as error:
            raise AssertionError("jobs are lost: %s" % error) from None
        frameworks.check_jobs_run_once(jobs)

    def test_the_entry_node_restarts(self):
        self.form_shards(2)
        self.start_idle_workers(proxies.proxy_port(self.entry))
        self.assertEqual(self.entry.stop(), 0)
        self.resume()
        self.entry.start()
        self.check_all_go_on()

    def test_a_primary_without_a_replica_restarts_slowly(self):
        self.form_shards(1)
        self.start_idle_workers(proxies.proxy_port(self.entry))
        self.assertEqual(self.primary.stop(), 0)
        self.resume()
        self.let_pass(PROXY_TIMEOUT_SECONDS + 3)
        self.primary.start()
        self.check_all_go_on()

    def test_celery_with_a_backlog_goes_on_after_a_slow_restart_of_its_primary(self):
        """A Celery worker that has prefetched its maximum of jobs is not blocked in a pop, so no
        pop fails when the primary stops. It sees only failed acknowledgements, which it ignores,
        and the end of its subscription. It must still run the remaining jobs after the restart."""
        self.form_shards(1)
        database = QUEUES["plain-celery"]
        driver = Driver("plain-celery", "address", "defaults", database,
                        [proxies.proxy_port(self.entry)], pause_seconds=0.01, job_seconds=0.05)
        self.addCleanup(driver.cleanup)
        self.drivers = [driver]
        client = proxies.connect(self.entry, database)
        frameworks.wait_for(self.drivers,
                            lambda _: driver.done and client.call("LLEN", "celery") > 30,
                            "the worker has a backlog", 60)
        driver.order("pause")
        last = max(driver.waiting_live_jobs())
        self.assertEqual(self.primary.stop(), 0)
        self.let_pass(PROXY_TIMEOUT_SECONDS + 3)
        self.primary.start()
        frameworks.wait_for(self.drivers, lambda _: last in driver.done, "the backlog has run", 60)

    @needs_cables
    def test_the_entry_node_loses_power(self):
        """The node through which the workers connect loses power, and they must go on through
        another node. Their old blocking pops still wait at the primary, but can take jobs only in
        the first 10 ms after the power loss."""
        self.form_shards(2)
        other, = self.cluster.replicas_of(self.primary)
        balancer = self.enterContext(RoundRobin([proxies.proxy_port(self.entry)]))
        self.start_idle_workers(balancer.port)
        balancer.ports = [proxies.proxy_port(other)]
        with outages.without_power(self.entry):
            self.let_pass(0.02)
            self.resume()
            self.check_all_go_on()

    @needs_cables
    def test_a_primary_without_a_replica_loses_power(self):
        self.form_shards(1)
        self.start_idle_workers(proxies.proxy_port(self.entry))
        with outages.without_power(self.primary):
            self.resume()
            # Keep the primary off for twice proxy-timeout, so that the proxy notices. The proxy
            # begins to probe a primary only after that primary has been silent for a while.
            self.let_pass(2 * PROXY_TIMEOUT_SECONDS)
        self.primary.start()
        self.check_all_go_on()


if __name__ == "__main__":
    eirtest.main()
