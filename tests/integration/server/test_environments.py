"""Environments of a server: as the first process of a container, under a system call filter,
on a host without IPv6 or /proc.

Each environment is a few lines of shell in front of the server's command line. Those that need
root are skipped for other users."""
import os
import pathlib
import unittest

import eirtest
from eirtest import wait_until
from hosts.environments import Place, may_unshare
from hosts.syscall_filters import OWN_UNIT, SANDBOX, needs_filters, write_unit

needs_root = unittest.skipUnless(may_unshare(), "skipped: no namespaces can be made here")


def children_of(pid):
    with open("/proc/%d/task/%d/children" % (pid, pid), encoding="ascii") as children:
        return [int(word) for word in children.read().split()]


class Parents(Place):
    def test_a_parent_that_ignores_its_children_does_not_hang_a_save(self):
        self.save(self.place_server("WITH='env --ignore-signal=CHLD,TERM'").start())

    @needs_root
    def test_the_first_process_of_a_container_buries_strangers(self):
        """The root of the container is read-only, but for the data directory."""
        server = self.place_server("""
            mount --bind "$FOLDER" "$FOLDER" && mount -o remount,bind,ro / || exit 9
            cd "$FOLDER"
            (sleep 1000 & sleep 1000 &)""", prefix="unshare -mpf --kill-child --mount-proc").start()
        self.assertEqual(server.client().info("server")["process_id"], "1")
        first = children_of(server.process.pid)[0]
        strangers = children_of(first)
        self.assertEqual(len(strangers), 2)
        for stranger in strangers:
            os.kill(stranger, 9)
        wait_until(lambda: children_of(first) == [], 20, "the dead are gone")
        self.save(server)
        self.assertEqual(children_of(first), [])


@needs_filters
class Filters(Place):
    def behind(self, rule, **options):
        # Turn off ASan's leak check: it traces its own process at exit, and hangs if the system
        # call filter forbids that.
        return self.place_server("WITH='%s %s --'" % (SANDBOX, rule),
                                 environment={"ASAN_OPTIONS": "detect_leaks=0"}, **options)

    def test_a_primary_and_its_replica_run_as_a_service(self):
        primary = self.new_server()
        unit = write_unit(primary.folder)
        primary = self.behind(unit, repl_diskless_sync_delay=0).start()
        self.save(primary)
        replica = self.behind(unit, replicaof=("127.0.0.1", primary.port)).start()
        wait_until(lambda: replica.call("GET", "k") == b"v", 20)
        for server in replica, primary:
            with server.client() as client:
                for words in (["INFO", "everything"], ["CONFIG", "SET", "maxclients", 5000],
                              ["CONFIG", "SET", "bind", "127.0.0.1 127.0.0.2"], ["SAVE"],
                              ["MEMORY", "PURGE"], ["FLUSHALL", "ASYNC"]):
                    if server is primary or words[0] != "FLUSHALL":
                        client.call(*words)
            self.assertEqual(server.stop(), 0)

    def test_a_snapshot_has_a_lower_priority_unless_the_filter_kills_for_that(self):
        for rule, is_lowered in (("acct=KILL", True), (OWN_UNIT, True), ("setpriority=KILL", False),
                                 ("sched_setscheduler=KILL", False), ("setpriority=EPERM", False)):
            with self.subTest(rule):
                server = self.behind(rule).start()
                self.save(server)
                pid = server.process.pid
                lower = [thread for thread in map(int, os.listdir("/proc/%d/task" % pid))
                         if os.getpriority(os.PRIO_PROCESS, thread)
                         > os.getpriority(os.PRIO_PROCESS, pid)]
                names = {pathlib.Path("/proc/%d/comm" % thread).read_text() for thread in lower}
                self.assertEqual("eir-snapshot\n" in names, is_lowered, names)
                self.assertEqual(server.stop(), 0)

    def test_no_thread_is_so_weak_that_it_keeps_the_sockets_of_a_killed_server_open(self):
        server = self.behind(OWN_UNIT).start()
        self.save(server)
        pid = server.process.pid

        def steps_down():
            return {pathlib.Path("/proc/%s/comm" % thread).read_text().strip():
                    os.getpriority(os.PRIO_PROCESS, int(thread))
                    - os.getpriority(os.PRIO_PROCESS, pid)
                    for thread in os.listdir("/proc/%d/task" % pid)}
        wait_until(lambda: steps_down()["eir-touch"] > 0)
        self.assertLessEqual(max(steps_down().values()), 7, steps_down())

    def test_a_cluster_of_services_forms_and_fails_over(self):
        program = self.behind(OWN_UNIT).program
        cluster = self.start_cluster(shards=1, replicas=1, programs=[program])
        primary = cluster.primary_of(0)
        replica = cluster.replicas_of(primary)[0]
        primary.call("SET", "k", "v")
        eirtest.wait_replicated(primary)
        self.assertEqual(replica.call("CLUSTER", "FAILOVER"), "OK")
        wait_until(lambda: replica.call("ROLE")[0] == b"master", 20)
        self.assertEqual(replica.call("GET", "k"), b"v")

    def test_without_io_uring_it_says_why_and_serves(self):
        for rule in ("setup=EPERM", "setup=ENOSYS", "setup=KILL", "register=KILL", "enter=KILL",
                     "enter=EPERM"):
            server = self.behind("io_uring_" + rule).start()
            self.save(server)
            self.assertIn("Event loop: epoll", server.log())


class Machines(Place):
    @needs_root
    def test_without_ip6_the_usual_addresses_are_no_mistake(self):
        """The server runs in its own network namespace, where only its unix socket can be
        reached."""
        script = """
            ip link set lo up
            echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6
            echo 1 > /proc/sys/net/ipv6/conf/lo/disable_ipv6"""
        server = self.place_server(script, prefix="unshare -n", bind=("127.0.0.1", "::1"),
                                   cluster_enabled="yes")
        server.options["unixsocket"] = os.path.join(server.folder, "socket")
        server.start(wait=False)
        wait_until(lambda: "Ready to accept connections tcp" in server.log(), 20)
        self.assertIn("socket ::1:%d: bind: Cannot assign" % server.port, server.log())
        only = self.place_server(script, prefix="unshare -n", bind="::1")
        self.assertIn("not listen anywhere", self.refuse_to_start(only))

    @needs_filters
    def test_a_kernel_without_ip6(self):
        server = self.place_server("WITH='%s socket6=EAFNOSUPPORT --'" % SANDBOX,
                                   bind=("127.0.0.1", "::1")).start()
        self.assertEqual(server.call("PING"), "PONG")
        self.assertIn("Address family not supported", server.log())

    @needs_root
    def test_without_proc_and_sys(self):
        server = self.place_server("mount -t tmpfs none /proc; mount -t tmpfs none /sys",
                                   prefix="unshare -m").start()
        self.save(server)
        self.assertIn("used_memory_rss", server.client().info("memory"))


if __name__ == "__main__":
    eirtest.main()
