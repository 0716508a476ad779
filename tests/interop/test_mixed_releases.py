"""Mixed clusters of every release and this one: the nodes form a cluster, replicate, vote for each
other and migrate slots, and a cluster is upgraded while a client writes."""
import pathlib

import eirtest
import mixed_stories
import voters
from mixed import (EIR, FOURTH_RELEASE, RELEASED, RELEASES, SECOND_RELEASE, THIRD_RELEASE,
                   TestCase, fill, info, kind_of, program_of, wait_agreed)
from slot_moves import Appender, move, reshard


class WithRelease(mixed_stories.Deaths, mixed_stories.InPlace):
    """The tests of a cluster that mixes this build with an earlier release. Each subclass names one
    release."""
    old = None
    # Whether the old release supports consensus mode and password authentication on the cluster
    # bus.
    has_consensus = False

    def test_released_voters_elect_a_replica_of_today(self):
        self.kill_and_return([self.old, self.old, self.old], EIR)

    def test_voters_of_today_elect_a_released_replica(self):
        self.kill_and_return([EIR, EIR, EIR], self.old)

    def test_one_voter_of_each_elects_the_replica_of_today_of_a_released_primary(self):
        self.kill_and_return([self.old, EIR, self.old], EIR)

    def test_one_voter_of_each_elects_the_released_replica_of_a_primary_of_today(self):
        self.kill_and_return([EIR, EIR, self.old], self.old)

    def test_nodes_of_both_form_a_cluster_by_their_seeds(self):
        cluster = self.start_cluster(shards=3, replicas=1,
                                     programs=[program_of(EIR), program_of(self.old)])
        self.assertEqual({kind_of(node) for node in cluster.nodes}, {EIR, self.old})
        wait_agreed(cluster.nodes, 6)
        fill(cluster.nodes)

    def test_nodes_of_both_find_one_plan_although_those_of_today_have_zones(self):
        cluster = eirtest.Cluster(shards=3, replicas=1,
                                  programs=[program_of(EIR), program_of(self.old)])
        self._servers += cluster.nodes
        for node, zone in zip(cluster.nodes[::2], "aab"):
            node.options["availability-zone"] = zone
        wait_agreed(cluster.start().nodes, 6)
        self.assertEqual([len(cluster.replicas_of(node)) for node in cluster.primaries()], [1] * 3)

    def test_a_released_cluster_is_upgraded_node_by_node(self):
        cluster = self.start_cluster(shards=3, replicas=1, programs=[program_of(self.old)])
        self.there_and_back(cluster.nodes, [EIR])
        self.assertEqual(set(map(voters.is_on, cluster.nodes)), {self.has_consensus})

    def test_a_cluster_with_a_password_is_upgraded_node_by_node(self):
        cluster = self.start_cluster(shards=3, replicas=1, programs=[program_of(self.old)],
                                     password="sesame", primaryauth="sesame")
        self.there_and_back(cluster.nodes, [EIR])
        for node in cluster.nodes:
            eirtest.wait_until(lambda node=node: info(node, "all")["eir_links_unauthenticated"]
                               == "0")

    @eirtest.long
    def test_a_cluster_with_a_password_is_taken_back_node_by_node(self):
        cluster = self.start_cluster(shards=3, replicas=1, password="sesame", primaryauth="sesame")
        self.there_and_back(cluster.nodes, [self.old])

    def test_nodes_of_both_form_a_cluster_with_a_password(self):
        """A node of a release that cannot prove the password on the bus is admitted only if it is a
        seed."""
        cluster = eirtest.Cluster(shards=2, replicas=1, primaryauth="sesame",
                                  programs=[program_of(EIR), program_of(self.old)])
        self._servers += cluster.nodes
        for node in cluster.nodes:
            node.require("sesame")
            if not self.has_consensus:
                node.options["cluster-seeds"] = tuple(node.address for node in cluster.nodes)
        wait_agreed(cluster.start().nodes, 4)

    def test_an_upgrade_is_taken_back_node_by_node(self):
        cluster = self.start_cluster(shards=3, replicas=1)
        self.there_and_back(cluster.nodes, [self.old])

    def test_reshard_moves_slots_to_a_released_node_and_back(self):
        """Eir's first release refuses atomic slot migration, and gives away only empty slots."""
        cluster = self.start_cluster(shards=2, replicas=0, form="commands",
                                     programs=[program_of(EIR), program_of(self.old)])
        new, old = cluster.nodes
        key = eirtest.key_in_slot(2)
        new.call("SET", key, "v")
        reshard(eirtest.eir_cli(), new, old, 3)
        self.assertEqual(old.call("GET", key), b"v")
        reshard(eirtest.eir_cli(), old, new, 2)
        self.assertEqual(eirtest.owned_slots(new.client()) & {0, 1, 2}, {0, 1})


def older(*own_cases):
    """A decorator for a class of tests against an older release. The full run has only its rolling
    upgrades, one failover in each direction between the releases, and `own_cases`. The other cases
    need --soak."""
    return eirtest.soak_except("test_a_released_cluster_is_upgraded_node_by_node",
                               "test_a_cluster_with_a_password_is_upgraded_node_by_node",
                               "test_released_voters_elect_a_replica_of_today",
                               "test_voters_of_today_elect_a_released_replica", *own_cases)


@eirtest.needs_release(1)
@older("test_a_zone_that_the_first_release_cannot_read_parts_nobody")
class First(WithRelease):
    old = RELEASED

    def test_a_zone_that_the_first_release_cannot_read_parts_nobody(self):
        """The first release drops a whole bus packet if it cannot read the zone name in it."""
        cluster = self.start_cluster(shards=3, replicas=0,
                                     programs=[program_of(EIR), program_of(RELEASED)])
        named = next(node for node in cluster.nodes if kind_of(node) == EIR)
        other = next(node for node in cluster.nodes if kind_of(node) == RELEASED)
        name = named.id

        def heard():
            """When `other` last got a PONG from `named`, in milliseconds."""
            lines = other.client().text("CLUSTER", "NODES").splitlines()
            return int(next(line for line in lines if line.startswith(name)).split()[5])
        for zone in ("rack 1", "Z\u00fcrich-1"):
            named.call("CONFIG", "SET", "availability-zone", zone)
            for _ in range(2):  # wait for two PONGs: the first may have been sent before the change
                before = heard()
                eirtest.wait_until(lambda: heard() > before, 20)
        cluster.wait_ok()


class WithAtomicMoves(WithRelease):
    def test_slots_move_there_and_back_under_writes(self):
        """The source and the target each have a replica that runs the other version."""
        kinds = [EIR, self.old, EIR, self.old, EIR, self.old]
        cluster = self.start_cluster(form="commands", repl_diskless_sync_delay=0,
                                     programs=[program_of(kind) for kind in kinds])
        new, old = cluster.nodes[:2]
        with Appender(cluster, range(100)) as writer:
            for source, target in [(new, old), (old, new)] * 2:
                writer.wait_progress()
                move(source, target, 0, 99)
        self.assertEqual((writer.audit(), writer.errors), ((0, 0), {"MOVED"}))


@eirtest.needs_release(2)
@older()
class Second(WithAtomicMoves):
    old = SECOND_RELEASE


class WithConsensus(WithAtomicMoves):
    has_consensus = True

    def roll_with_a_crash(self, shards, replicas):
        """Does a rolling upgrade and then a downgrade. In each, a primary crashes when only the
        replicas have changed their release."""
        cluster = self.start_cluster(shards=shards, replicas=replicas, repl_diskless_sync_delay=0,
                                     programs=[program_of(self.old)])
        nodes = cluster.nodes
        with self.under_load(nodes):
            for kind in EIR, self.old:
                primaries, victim = cluster.primaries(), cluster.primary_of(0)
                for node in nodes:
                    if node not in primaries:
                        self.change(nodes, node, kind)
                victim.kill()
                successor = voters.wait_writer(cluster.running())
                self.assertEqual(kind_of(successor), kind)
                voters.wait_follows(victim.start(), successor)
                wait_agreed(nodes, len(nodes))
                for node in primaries:
                    self.writer.wait_progress(20)
                    self.change(nodes, node, kind)
                self.assertEqual({(kind_of(node), voters.is_on(node)) for node in nodes},
                                 {(kind, True)})

    def test_one_shard_is_upgraded_and_taken_back_with_a_crash_halfway(self):
        self.roll_with_a_crash(shards=1, replicas=2)

    @eirtest.long
    def test_three_shards_are_upgraded_and_taken_back_with_a_crash_halfway(self):
        self.roll_with_a_crash(shards=3, replicas=1)

    def replace_the_only(self, kind, others):
        """Kills a primary of version `kind`, whose replicas run `others`. This needs consensus
        mode, where a single shard can fail over."""
        cluster = self.start_cluster(shards=1, replicas=2, repl_diskless_sync_delay=0,
                                     programs=list(map(program_of, (kind, others, others))))
        only = cluster.nodes[0]
        if not voters.is_primary(only):
            voters.promote(cluster, only)
        voters.wait_voters(cluster, 3)
        with self.under_load(cluster.nodes):
            only.kill()
            successor = voters.wait_writer(cluster.running())
            voters.wait_follows(only.start(), successor)
            voters.wait_voters(cluster, 3)

    def test_nodes_of_today_replace_a_released_primary_by_consensus(self):
        self.replace_the_only(self.old, EIR)

    def test_released_nodes_replace_a_primary_of_today_by_consensus(self):
        self.replace_the_only(EIR, self.old)


@eirtest.needs_release(3)
@older("test_its_cluster_goes_on_preferring_replicas_and_can_be_taken_back",
       "test_one_shard_is_upgraded_and_taken_back_with_a_crash_halfway")
class Third(WithConsensus):
    old = THIRD_RELEASE

    def test_its_cluster_goes_on_preferring_replicas_and_can_be_taken_back(self):
        option = "cluster-voter-preference"
        cluster = self.start_cluster(shards=1, replicas=2, repl_diskless_sync_delay=0,
                                     programs=[program_of(self.old)])
        node = cluster.replicas_of(cluster.primary_of(0))[0]
        path = pathlib.Path(node.folder, "node.conf")
        path.touch()
        node.words = [str(path), *node.arguments()]
        self.change(cluster.nodes, node, EIR)
        self.assertEqual(node.call("CONFIG", "GET", option)[1], b"replicas")
        node.call("CONFIG", "REWRITE")
        self.assertNotIn(option, path.read_text())
        node.call("CONFIG", "SET", option, "primaries")
        self.change(cluster.nodes, node, self.old)
        self.change(cluster.nodes, node, EIR)
        self.assertEqual(node.call("CONFIG", "GET", option)[1], b"primaries")


@eirtest.needs_release(4)
class Fourth(WithConsensus):
    old = FOURTH_RELEASE


@eirtest.needs_release(len(RELEASES))
class Newest(WithConsensus):
    old = RELEASES[-1]


@eirtest.needs_release(*range(1, len(RELEASES) + 1))
class All(TestCase):
    def test_nodes_of_all_versions_form_a_cluster_by_their_seeds(self):
        cluster = self.start_cluster(programs=[program_of(kind) for kind in (EIR, *RELEASES)])
        self.assertEqual({kind_of(node) for node in cluster.nodes}, {EIR, *RELEASES})
        wait_agreed(cluster.nodes, 6)
        fill(cluster.nodes)


# Delete the base classes, or unittest would run their tests with no release chosen.
del WithRelease, WithAtomicMoves, WithConsensus

if __name__ == "__main__":
    eirtest.main()
