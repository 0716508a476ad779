"""Tests cluster-member-name: members that restart without their files, the node ids that they leave
behind, and which nodes may join."""
import glob
import os
import shutil

import eirtest
import voters
from eirtest import wait_until
from web import pages


def wipe(node):
    for path in glob.glob(os.path.join(node.folder, "*")):
        if os.path.isdir(path):
            shutil.rmtree(path)
        elif "nodes.conf" in path or path.endswith(".rdb"):
            os.remove(path)


def readiness(node):
    return pages.ask(node.options["http-port"], "/ready")


def known_ids(node):
    return {line.split()[0] for line in node.call("CLUSTER", "NODES").decode().splitlines()}


def set_aside(node):
    return glob.glob(os.path.join(node.folder, "removed-*"))


class NamesCase(voters.VotersCase):
    def form_named(self, shards, size, **options):
        cluster = self.new_cluster(shards, size, **options)
        seeds = tuple(node.address for node in cluster.nodes)
        for node in cluster.nodes:
            node.options.update({"cluster-member-name": node.name, "cluster-seeds": seeds,
                                 "http-port": eirtest.free_port(), "http-bind": "127.0.0.1"})
        return self.settle(cluster.start())

    def expect_only_running_ids(self, cluster):
        ids = {node.id for node in cluster.running()}
        for node in cluster.running():
            wait_until(lambda: known_ids(node) == ids, 40, "%s knows no dead id" % node.name)


class Successors(NamesCase):
    def restart_all_without_disks(self, cluster):
        with eirtest.Writer(cluster) as writer:
            writer.wait_progress(100)
            for node in reversed(cluster.nodes):
                node.stop()
                wipe(node)
                node.start()
                wait_until(lambda: readiness(node)[0] == 200, 40, "%s is ready" % node.name)
            writer.wait_progress(100)
        self.assertFalse(writer.lost(cluster))
        self.expect_only_running_ids(cluster)
        self.expect_healed(cluster)
        voters.wait_voters(cluster, (len(cluster.nodes) - 1) | 1)
        for primary in cluster.primaries():
            self.assertEqual(len(cluster.replicas_of(primary)), cluster.replicas)

    def test_one_shard_of_three_restarts_in_turn_without_disks(self):
        self.restart_all_without_disks(self.form_named(1, 3))

    @eirtest.long
    def test_three_shards_of_two_restart_in_turn_without_disks(self):
        self.restart_all_without_disks(self.form_named(3, 2))

    def test_a_second_process_with_a_name_is_refused_until_the_first_has_ended(self):
        cluster = self.form_named(1, 3)
        first = cluster.primary_of(0)
        second = self.start_server(
            **cluster.options, cluster_member_name=first.name, http_port=eirtest.free_port(),
            http_bind="127.0.0.1")
        wait_until(lambda: "has its cluster-member-name " + first.name in second.log())
        self.assertEqual(readiness(second),
                         (503, "not ready: the node is not a member of the cluster yet\n"))
        self.assertTrue(voters.is_primary(first))
        first.kill()
        cluster.nodes.append(second)
        voters.wait_follows(second, cluster.primary_of(0))
        self.expect_only_running_ids(cluster)
        self.expect_healed(cluster)

    def test_a_name_is_short_printable_and_fixed(self):
        for name in ("x" * 64, "a\tb", "\u00e4"):
            server = self.new_server(cluster_enabled="yes", cluster_member_name=name)
            self.assertIn("cluster-member-name m", self.refuse_to_start(server))
        server = self.start_server(cluster_enabled="yes", cluster_member_name="x" * 63)
        self.assertIn("immutable",
                      str(server.client().ask("CONFIG", "SET", "cluster-member-name", "y")))


class DeadIds(NamesCase):
    def test_a_removed_primary_sets_its_data_aside_and_joins_again(self):
        cluster = self.form(1, 3, appendonly="yes", node_timeout_ms=2000,
                            cluster_blacklist_ttl=1)
        dead = cluster.primary_of(0)
        dead.stop()
        for node in cluster.running():
            node.call("DEBUG", "CLUSTER-REMOVAL-TIMEOUT", 3000)
        voters.write_everywhere(cluster, "after")
        self.expect_only_running_ids(cluster)
        dead.start()
        voters.wait_follows(dead, wait_until(lambda: next(
            (node for node in cluster.primaries() if node is not dead), None)))
        voters.wait_voters(cluster, 3)
        self.assertEqual(voters.read_everywhere(cluster), {b"after"})
        (path,) = set_aside(dead)
        self.assertIn("Its data were set aside in " + os.path.basename(path), dead.log())
        reader = self.new_server()
        shutil.copy(path, os.path.join(reader.folder, "dump.rdb"))
        self.assertEqual(reader.start().call("GET", voters.KEYS[0]), b"before")


class Admission(voters.VotersCase):
    def form_with_password(self, **options):
        cluster = self.form(1, 3, **options)
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "requirepass", "sesame")
        return cluster

    def ask(self, node, *words):
        with node.client(password=node.options.get("requirepass", "sesame")) as client:
            return client.text(*words)

    def await_admission(self, node):
        wait_until(lambda: "eir_consensus:on" in self.ask(node, "CLUSTER", "INFO"),
                   what="%s is admitted" % node.name)

    def test_a_node_joins_by_seeds_only_with_the_password(self):
        cluster = self.form_with_password()
        stranger = self.start_server(**cluster.options, requirepass="barley")
        wait_until(lambda: "has proved neither requirepass" in cluster.nodes[0].log())
        self.await_admission(self.start_server(**cluster.options, requirepass="sesame"))
        stranger_id = self.ask(stranger, "CLUSTER", "MYID")
        for member in cluster.nodes:
            self.assertNotIn(stranger_id, self.ask(member, "CLUSTER", "NODES"))
        self.ask(stranger, "CONFIG", "SET", "requirepass", "sesame")
        stranger.options["requirepass"] = "sesame"
        self.await_admission(stranger)

    def test_the_cluster_secret_serves_instead_of_the_password(self):
        cluster = self.form_with_password(cluster_secret="rye", cluster_secret_required="no")
        self.await_admission(self.start_server(**cluster.options, requirepass="barley"))

    def test_a_node_succeeds_a_member_only_with_the_password(self):
        cluster = self.new_cluster(1, 3)
        seeds = tuple(node.address for node in cluster.nodes)
        for node in cluster.nodes:
            node.options.update({"cluster-member-name": node.name, "cluster-seeds": seeds})
        self.settle(cluster.start())
        primary = cluster.primary_of(0)
        node = cluster.replicas_of(primary)[0]
        former = node.id
        for member in cluster.nodes:
            member.call("CONFIG", "SET", "requirepass", "sesame")

        def return_with(password):
            node.kill()
            wipe(node)
            node.options["requirepass"] = password
            node.start()
        return_with("barley")
        self.ask(primary, "CLUSTER", "MEET", "127.0.0.1", node.port)
        wait_until(lambda: "has proved neither requirepass" in primary.log())
        self.assertIn(former, self.ask(primary, "CLUSTER", "NODES"))
        return_with("sesame")
        self.await_admission(node)
        wait_until(lambda: former not in self.ask(primary, "CLUSTER", "NODES"))


if __name__ == "__main__":
    eirtest.main()
