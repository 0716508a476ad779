"""Unmodified job queues and caches share one address of a sharded cluster, while it scales out and
in and loses a primary. The address is plain round robin over the proxy-port of all nodes,
which let replicas serve reads."""
import os
import subprocess

import eirtest
import planner
import proxies
import voters
from clients import frameworks
from clients.frameworks import Driver, RoundRobin
from clients.node_libraries import SCRIPTS, modules
from eirtest import wait_until

# The pinned database of each queue library.
QUEUES = {"sidekiq": 6, "plain-celery": 14, "rq": 7, "bullmq": 15}
DATABASES = {**QUEUES, "django": proxies.SPLIT, "rails": proxies.SPLIT}
SOCKET_IO = ("ioredis", "socket.io", "@socket.io/redis-adapter")


class Applications(proxies.ProxyCase):
    def form_with_spares(self):
        """Forms a cluster of two shards, and adds four spare nodes. The spares get the highest
        member names, because a scale-in empties the members with the highest names."""
        self.cluster = self.new_cluster(2, 2, replica_reads="all")
        for number, node in enumerate(self.cluster.nodes):
            node.options["cluster-member-name"] = "eir-%d" % number
        self.cluster.start()
        for number in range(4, 8):
            self.join(self.cluster, cluster_member_name="eir-%d" % number, replica_reads="all")
        self.settle(self.cluster)

    def owners(self):
        return {name: self.cluster.primary_of(proxies.pinned_slot(database))
                for name, database in QUEUES.items()}

    def wait_working(self, when):
        return frameworks.wait_working(self.drivers, when)

    def scale(self, shards):
        before = self.owners()
        planner.order(self.cluster.nodes[0], "SCALE", "SHARDS", shards, "REPLICAS", 1)
        self.expect_shape(self.cluster, shards, 1)
        self.wait_working("on %d shards" % shards)
        # The planner leaves a large slot where it is if it can. Each queue is to meet a move.
        for name, owner in self.owners().items():
            if owner is before[name]:
                proxies.move_slot(self.cluster, proxies.pinned_slot(QUEUES[name]))
                self.expect_shape(self.cluster, shards, 1)
        self.wait_working("after each queue has moved")

    def kill_primary(self):
        """Kills a primary, and returns the jobs that this may lose or repeat: those sent after the
        last job known to be replicated, and before a replica has taken over. They include any job
        that a worker is popping at the crash."""
        # Let RQ's worker become idle before the crash. With any server, it quits if it loses its
        # connection in the middle of a job.
        rq, = (driver for driver in self.drivers if driver.library == "rq")
        frameworks.pause_until_idle([rq], self.owners()["rq"])
        # Wait until each job queue has run a new job. `first` gets the number of jobs that each had
        # been sent before. Workers take jobs in order, so all those earlier jobs have then
        # finished.
        first = frameworks.wait_working([driver for driver in self.drivers if driver is not rq],
                                        "before the crash")
        first[rq] = len(rq.sent)
        victim = self.owners()["sidekiq"]
        heir, = self.cluster.replicas_of(victim)
        with proxies.connect(victim, QUEUES["sidekiq"]) as client:
            self.assertEqual(client.pipeline([("INCR", "barrier"), ("WAIT", 1, 0)]), [1, 1])
        victim.kill()
        wait_until(lambda: voters.is_primary(heir), what="the replica takes over")
        rq.resume()
        last = self.wait_working("after the crash")
        return {driver: set(driver.sent[first[driver]:last[driver]]) for driver in self.drivers}

    def test_queues_and_caches_go_on_through_scaling_and_a_crash(self):
        for why in filter(None, map(frameworks.why_missing, DATABASES)):
            self.skipTest("skipped: " + why)
        self.form_with_spares()
        balancer = self.enterContext(RoundRobin(list(map(proxies.proxy_port, self.cluster.nodes))))
        self.drivers = []
        for name, database in DATABASES.items():
            self.drivers.append(Driver(name, "address", "defaults", database, [balancer.port],
                                       pause_seconds=0.04))
            self.addCleanup(self.drivers[-1].cleanup)
        self.wait_working("once loaded")

        closed, said = balancer.closed_count, [len(driver.lines) for driver in self.drivers]
        self.scale(4)
        self.scale(2)
        self.assertEqual([line for driver, count in zip(self.drivers, said)
                          for line in driver.lines[count:]], [], "errors while scaling")
        self.assertEqual(balancer.closed_count, closed, "nodes closed connections while scaling")
        for driver in self.drivers:
            sent = list(driver.sent)
            self.assertEqual(sent, list(range(1, len(sent) + 1)), driver.report())

        in_doubt = self.kill_primary()
        self.assertGreater(balancer.closed_count, closed)
        jobs = {driver: set(driver.sent) - in_doubt[driver] for driver in self.drivers}
        for driver in self.drivers:
            self.assertFalse([number for number in list(driver.done) if number % 2 == 0])
        frameworks.check_jobs_run_once(jobs)
        for driver in self.drivers:
            print("%s: %d jobs ran once; of %d around the crash, %d were lost and %d repeated" % (
                driver.library, len(jobs[driver]), len(in_doubt[driver]),
                len(in_doubt[driver] - driver.done), len(driver.repeated)))

    def test_socket_io_servers_find_each_other_through_different_nodes(self):
        folder = modules(SOCKET_IO)
        if folder is None:
            self.skipTest("skipped: npm, or its registry, is missing")
        ports = [str(proxies.proxy_port(node)) for node in self.form(3, 1).nodes]
        done = subprocess.run(["node", os.path.join(SCRIPTS, "socket_io.js"), *ports], check=False,
                              env=dict(os.environ, NODE_PATH=os.path.join(folder, "node_modules")),
                              capture_output=True, text=True, timeout=60 * eirtest.PATIENCE)
        self.assertEqual(done.stdout.splitlines(), ["1 2", "0 2", "0 1"], done.stderr)


if __name__ == "__main__":
    eirtest.main()
