"""tools/chaos with real processes: a short run finds no violation in Eir, finds one when data
vanish, and leaves nothing behind. Skipped where it cannot make its network."""
import json
import os
import signal
import subprocess
import sys
import tempfile
import unittest

import eirtest
from eirtest import wait_until

CHAOS = os.path.join(eirtest.ROOT, "tools", "chaos")
# Short cluster timeouts keep the tests quick, because some faults must last longer than these
# timeouts.
QUICK = ["--option", "cluster-node-timeout=2000", "--option", "cluster-silence-timeout=1000",
         "--option", "repl-diskless-sync-delay=0"]
PATIENT = ["--option", "cluster-node-timeout=15000", "--option", "cluster-silence-timeout=10000",
           "--option", "cluster-manual-failover-timeout=60000"]


def children_of(pid):
    found = []
    for name in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open("/proc/%s/stat" % name, errors="replace") as stat:
                if int(stat.read().rsplit(")", 1)[1].split()[1]) == pid:
                    found.append(int(name))
        except (FileNotFoundError, ProcessLookupError):
            pass
    return found


class Chaos(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = directory.name

    def start(self, *words, prefix=()):
        loop, threads = os.environ.get("EIR_LOOP"), os.environ.get("EIR_IO_THREADS")
        process = subprocess.Popen(
            [*prefix, sys.executable, CHAOS, "--server", eirtest.eir_server(), *QUICK, *words,
             *(["--option", "loop-backend=" + loop] if loop else []),
             *(["--io-threads", threads] if threads else [])],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
            env={**os.environ, "TMPDIR": self.directory})
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def finish(self, process):
        output, errors = process.communicate()
        if process.returncode == eirtest.SKIPPED:
            self.skipTest(errors)
        return process.returncode, output, errors

    def wait_for_line(self, process, text):
        if not any(text in line for line in process.stderr):
            self.fail(self.finish(process))

    @eirtest.long
    def test_a_round_of_all_faults_finds_no_violation(self):
        """Starts two chaos runs in parallel, each with half of the kinds of fault."""
        listed = self.finish(self.start("--help"))[1].partition("\nfaults:\n")[2]
        names = [line.split()[0] for line in listed.splitlines()]
        self.assertIn("cut-partial", names)
        names = [name for name in names if name not in ("scale", "drain", "lose-write")]
        runs = [(half, self.start("--seed", "1", "--rounds", "1", "--faults", ",".join(half),
                                  "--rate", "150", "--outage", "60", "--json"))
                for half in (names[::2], names[1::2])]
        for half, process in runs:
            status, output, errors = self.finish(process)
            self.assertEqual(status, 0, errors + output)
            result = json.loads(output)
            self.assertTrue(result["passed"])
            self.assertEqual(result["mode"], "consensus")
            self.assertEqual([result["faults"][name]["runs"] for name in half], [1] * len(half))
            self.assertGreater(result["operations"]["confirmed_writes"], 0)
            self.assertGreater(result["operations"]["reads"], 0)
        self.assertEqual(os.listdir(self.directory), [])

    def search_through(self, *words):
        status, output, errors = self.finish(self.start(
            "--search", "--seed", "1", "--rounds", "1", "--rate", "150", "--outage", "60", "--json",
            *words))
        self.assertEqual(status, 0, errors + output)
        for name in "query_results", "knn_results":
            self.assertGreater(json.loads(output)["operations"][name], 0)

    @eirtest.long
    def test_queries_in_classic_mode_are_right_through_faults_and_both_kinds_of_move(self):
        # With an AOF, a killed node returns to its keys and to the file of its graphs.
        self.search_through("--form", "commands", "--faults", "kill,cut-bus,migrate,reshard",
                            "--option", "appendonly=yes")

    @eirtest.long
    def test_reads_and_queries_from_replicas_are_fresh_through_faults(self):
        status, output, errors = self.finish(self.start(
            "--proxy", "--search", "--replica-reads", "--shards", "2", "--seed", "1",
            "--rounds", "1", "--faults", "kill,cut-bus,migrate", "--rate", "100", "--outage", "60",
            "--json"))
        self.assertEqual(status, 0, errors + output)
        for name in "replica_reads_served", "replica_queries_served":
            self.assertGreater(json.loads(output)["operations"][name], 0)

    @eirtest.soak
    def test_queries_through_the_proxy_are_right_through_faults_and_scaling(self):
        self.search_through("--proxy", "--spares", "2", "--faults",
                            "kill,wipe,partition,migrate-fault,scale,drain")

    @eirtest.soak
    def test_a_pair_of_sites_survives_a_round_of_faults(self):
        status, output, errors = self.finish(self.start(
            "--standby", "--shards", "2", "--seed", "1", "--rounds", "1", "--json"))
        self.assertEqual(status, 0, errors + output)
        self.assertGreater(json.loads(output)["keys"], 0)

    @eirtest.long
    def test_scaling_and_draining_with_faults_end_in_the_shape(self):
        status, output, errors = self.finish(self.start(
            "--shards", "2", "--spares", "3", "--seed", "1", "--rounds", "1", "--faults",
            "scale,drain", "--rate", "150", "--outage", "60", "--json"))
        self.assertEqual(status, 0, errors + output)
        result = json.loads(output)
        self.assertEqual([result["faults"][name]["runs"] for name in ("scale", "drain")], [1, 1])
        self.assertGreater(result["operations"]["confirmed_writes"], 0)

    def test_clients_that_know_no_cluster_find_no_violation(self):
        status, output, errors = self.finish(self.start(
            "--standalone", "--seed", "1", "--rounds", "1", "--faults", "kill,isolate,failover",
            "--rate", "150", "--outage", "60", "--json"))
        self.assertEqual(status, 0, errors + output)
        operations = json.loads(output)["operations"]
        for name in "relayed_writes", "sentinel_writes", "confirmed_writes", "reads":
            self.assertGreater(operations[name], 0)

    def test_plain_clients_of_a_sharded_cluster_find_no_violation(self):
        status, output, errors = self.finish(self.start(
            "--proxy", "--shards", "2", "--seed", "1", "--rounds", "1", "--faults",
            "kill,migrate", "--rate", "100", "--outage", "60", "--json"))
        self.assertEqual(status, 0, errors + output)
        operations = json.loads(output)["operations"]
        for name in "pinned_writes", "ordinary_writes", "confirmed_writes", "reads":
            self.assertGreater(operations[name], 0)

    @eirtest.long
    def test_synchronous_clients_are_linearizable(self):
        shapes = (["--shards", "1", "--faults", "kill,isolate,failover"],
                  ["--shards", "2", "--faults", "migrate,migrate-fault"])
        runs = [self.start(*shape, "--replicas", "2", "--sync-copies", "2", "--seed", "1",
                           "--rounds", "1", "--rate", "100", "--outage", "60", "--json")
                for shape in shapes]
        for process in runs:
            status, output, errors = self.finish(process)
            self.assertEqual(status, 0, errors + output)
            operations = json.loads(output)["operations"]
            self.assertEqual(operations["confirmed_writes"], operations["acknowledged_writes"])
            for name in "acknowledged_writes", "reads", "register_writes", "register_reads":
                self.assertGreater(operations[name], 0)

    @eirtest.long
    @eirtest.needs_peer
    def test_a_power_loss_is_no_worse_than_for_sentinel_or_valkey_cluster(self):
        """Runs round 2 of tools/chaos, in which a power loss cuts off the end of every host's AOF.
        In the cluster of six hosts, one also returns empty. Both Eir and Valkey must recover
        without an operator."""
        runs = [self.start("--beside", eirtest.peer("valkey-server"), "--cli", eirtest.eir_cli(),
                           *shape, "--seed", "1", "--only", "2", "--node-timeout", "2", "--json")
                for shape in (["--shards", "1", "--replicas", "2"], [])]
        for process in runs:
            status, output, errors = self.finish(process)
            self.assertEqual(status, 0, errors + output)
            for server in map(json.loads(output).get, ("eir", "valkey")):
                self.assertEqual(server["rounds_that_needed_an_operator"], 0)
                self.assertGreater(server["writes_acknowledged"], server["writes_lost"])
        self.assertEqual(os.listdir(self.directory), [])

    def test_asynchronous_clients_are_not_linearizable(self):
        """The fault lose-write uses its own client to cause a lost write, a nonlinearizable write,
        a dirty read and a stale read. The timeouts are long, so that a busy machine causes no
        failover before the fault forces one."""
        status, output, errors = self.finish(self.start(
            "--shards", "1", "--replicas", "2", "--sync-copies", "2", "--confirm", "none",
            "--seed", "1", "--rounds", "1", "--faults", "lose-write", "--rate", "10", "--json",
            *PATIENT))
        self.assertEqual(status, 1, errors + output)
        anomalies = json.loads(output)["anomalies"]
        for name in "confirmed_writes_lost", "nonlinearizable_writes", "dirty_reads", "stale_reads":
            self.assertGreater(anomalies[name], 0, errors + output)

    def test_data_that_vanish_fail_the_run_and_the_logs_are_kept(self):
        process = self.start("--shards", "2", "--replicas", "0", "--faults", "migrate", "--json",
                             "--rounds", "4", "--seed", "1", *PATIENT)
        self.wait_for_line(process, "#1 migrate: over")
        # Suspend the chaos tool, so that it cannot finish before FLUSHALL is sent.
        process.send_signal(signal.SIGSTOP)
        for address in "10.77.0.2", "10.77.1.2":
            subprocess.run(["nsenter", "--net=/proc/%d/ns/net" % process.pid, eirtest.eir_cli(),
                            "-h", address, "FLUSHALL"], capture_output=True, check=True)
        process.send_signal(signal.SIGCONT)
        status, output, errors = self.finish(process)
        self.assertEqual(status, 1, errors + output)
        result = json.loads(output)
        self.assertGreater(result["anomalies"]["older_keys_lost"], 0)
        self.assertGreater(result["anomalies"]["confirmed_writes_lost"], 0)
        self.assertEqual(sorted(os.listdir(result["kept_in"])),
                         ["history-1.jsonl", "node-0.log", "node-1.log"])

    def test_nothing_is_left_after_a_signal(self):
        for number, status in (signal.SIGTERM, 130), (signal.SIGKILL, -signal.SIGKILL):
            process = self.start("--shards", "2", "--replicas", "0", "--faults", "pause")
            self.wait_for_line(process, "SIGSTOP")
            children = children_of(process.pid)
            self.assertGreaterEqual(len(children), 2)
            process.send_signal(number)
            self.assertEqual(process.wait(), status)
            wait_until(lambda: all(map(eirtest.is_dead, children)))
            self.assertEqual(os.listdir(self.directory), [])

    def test_what_cannot_run_is_refused_with_the_reason(self):
        for words, why in ((["--faults", "flood"], "unknown fault 'flood'"),
                           (["--shards", "0"], "must be a number from 1"),
                           (["--standalone", "--shards", "2"], "has one shard"),
                           (["--proxy", "--standalone"], "does not go with --standalone"),
                           (["--proxy", "--form", "commands"], "consensus mode"),
                           (["--sync-copies", "3"], "needs --replicas 2"),
                           (["--only", "3"], "--only needs --beside"),
                           (["--beside", "/none", "--spares", "1"], "does not go with --beside"),
                           (["--beside", "/none", "--replicas", "0"], "needs replicas"),
                           (["--confirm", "wait"], "needs --sync-copies"),
                           (["--sync-copies", "2", "--form", "commands"], "consensus mode"),
                           (["--shards", "1", "--faults", "lose-write"], "needs --confirm none"),
                           (["--server", "/none"], "cannot run /none"),
                           (["--option", "no-such-option=1"], "no-such-option"),
                           (["--replicas", "0", "--faults", "kill"], "kill needs replicas")):
            status, output, errors = self.finish(self.start(*words))
            self.assertEqual((status, output), (2, ""), errors)
            self.assertIn(why, errors)

    def test_without_the_privilege_it_says_so(self):
        prefix = ["setpriv", "--bounding-set=-sys_admin"] if os.geteuid() == 0 else []
        process = self.start(prefix=prefix)
        _, errors = process.communicate()
        self.assertEqual(process.returncode, eirtest.SKIPPED, errors)
        self.assertRegex(errors, "run as root|is missing; install")


if __name__ == "__main__":
    eirtest.main()
