"""Mixed clusters of the last release and this one: the nodes form a cluster, replicate, vote for
each other and migrate slots, and a cluster is upgraded while a client writes."""
import eirtest
import mixed_stories
import voters
from mixed import EIR, RELEASED, fill, info, kind_of, program_of, wait_agreed
from slot_moves import Appender, move, reshard


@eirtest.needs_release
class Mixed(mixed_stories.Deaths, mixed_stories.InPlace):
    def test_released_voters_elect_a_replica_of_today(self):
        self.kill_and_return([RELEASED, RELEASED, RELEASED], EIR)

    def test_voters_of_today_elect_a_released_replica(self):
        self.kill_and_return([EIR, EIR, EIR], RELEASED)

    def test_one_voter_of_each_elects_the_replica_of_today_of_a_released_primary(self):
        self.kill_and_return([RELEASED, EIR, RELEASED], EIR)

    def test_one_voter_of_each_elects_the_released_replica_of_a_primary_of_today(self):
        self.kill_and_return([EIR, EIR, RELEASED], RELEASED)

    def test_nodes_of_both_form_a_cluster_by_their_seeds(self):
        cluster = self.start_cluster(shards=3, replicas=1,
                                     programs=[program_of(EIR), program_of(RELEASED)])
        self.assertEqual({kind_of(node) for node in cluster.nodes}, {EIR, RELEASED})
        wait_agreed(cluster.nodes, 6)
        fill(cluster.nodes)

    def test_nodes_of_both_find_one_plan_although_those_of_today_have_zones(self):
        cluster = eirtest.Cluster(shards=3, replicas=1,
                                  programs=[program_of(EIR), program_of(RELEASED)])
        self._servers += cluster.nodes
        for node, zone in zip(cluster.nodes[::2], "aab"):
            node.options["availability-zone"] = zone
        wait_agreed(cluster.start().nodes, 6)
        self.assertEqual([len(cluster.replicas_of(node)) for node in cluster.primaries()], [1] * 3)

    def test_a_released_cluster_is_upgraded_node_by_node(self):
        cluster = self.start_cluster(shards=3, replicas=1, programs=[program_of(RELEASED)])
        self.there_and_back(cluster.nodes, [EIR])
        self.assertEqual(set(map(voters.is_on, cluster.nodes)), {True})

    def test_functions_stay_through_an_upgrade_and_back_in_streams_and_full_syncs(self):
        cluster = self.start_cluster(shards=1, replicas=1, programs=[program_of(RELEASED)],
                                     repl_diskless_sync_delay=0)
        nodes, names = cluster.nodes, []

        def load(primary):
            names.append("f%d" % len(names))
            primary.call("FUNCTION", "LOAD", "#!lua name={0}\nredis.register_function('{0}', "
                         "function(k) return redis.call('incr', k[1]) end)".format(names[-1]))

        for kind in EIR, RELEASED:
            for syncs_fully in True, False:  # the releases differ in the first round
                primary, = cluster.primaries()
                replica, = cluster.replicas_of(primary)
                load(primary)
                self.change(nodes, replica, kind)
                if syncs_fully:
                    before = info(primary, "stats")["sync_full"]
                    # Twice, since a primary also continues the stream of its former id.
                    primary.client().pipeline([("DEBUG", "CHANGE-REPL-ID")] * 2)
                    primary.call("CLIENT", "KILL", "TYPE", "replica")
                    eirtest.wait_until(lambda primary=primary, before=before:
                                       info(primary, "stats")["sync_full"] != before)
                load(primary)
                primary.call("DEL", "n")
                eirtest.wait_replicated(primary)
                voters.promote(cluster, replica)
                self.assertEqual([replica.call("FCALL", name, 1, "n") for name in names],
                                 list(range(1, len(names) + 1)))
            self.assertEqual({kind_of(node) for node in nodes}, {kind})

    def test_a_cluster_with_a_password_is_upgraded_node_by_node(self):
        cluster = self.start_cluster(shards=3, replicas=1, programs=[program_of(RELEASED)],
                                     password="sesame", primaryauth="sesame")
        self.there_and_back(cluster.nodes, [EIR])
        for node in cluster.nodes:
            eirtest.wait_until(lambda node=node: info(node, "all")["eir_links_unauthenticated"]
                               == "0")

    @eirtest.long
    def test_a_cluster_with_a_password_is_taken_back_node_by_node(self):
        cluster = self.start_cluster(shards=3, replicas=1, password="sesame", primaryauth="sesame")
        self.there_and_back(cluster.nodes, [RELEASED])

    def test_nodes_of_both_form_a_cluster_with_a_password(self):
        cluster = eirtest.Cluster(shards=2, replicas=1, primaryauth="sesame",
                                  programs=[program_of(EIR), program_of(RELEASED)])
        self._servers += cluster.nodes
        for node in cluster.nodes:
            node.require("sesame")
        wait_agreed(cluster.start().nodes, 4)

    def test_an_upgrade_is_taken_back_node_by_node(self):
        cluster = self.start_cluster(shards=3, replicas=1)
        self.there_and_back(cluster.nodes, [RELEASED])

    def test_reshard_moves_slots_to_a_released_node_and_back(self):
        cluster = self.start_cluster(shards=2, replicas=0, form="commands",
                                     programs=[program_of(EIR), program_of(RELEASED)])
        new, old = cluster.nodes
        key = eirtest.key_in_slot(2)
        new.call("SET", key, "v")
        reshard(eirtest.eir_cli(), new, old, 3)
        self.assertEqual(old.call("GET", key), b"v")
        reshard(eirtest.eir_cli(), old, new, 2)
        self.assertEqual(eirtest.owned_slots(new.client()) & {0, 1, 2}, {0, 1})

    def test_slots_move_there_and_back_under_writes(self):
        """The source and the target each have a replica that runs the other version."""
        kinds = [EIR, RELEASED, EIR, RELEASED, EIR, RELEASED]
        cluster = self.start_cluster(form="commands", repl_diskless_sync_delay=0,
                                     programs=[program_of(kind) for kind in kinds])
        new, old = cluster.nodes[:2]
        with Appender(cluster, range(100)) as writer:
            for source, target in [(new, old), (old, new)] * 2:
                writer.wait_progress()
                move(source, target, 0, 99)
        self.assertEqual((writer.audit(), writer.errors), ((0, 0), {"MOVED"}))

    def roll_with_a_crash(self, shards, replicas):
        """Does a rolling upgrade and then a downgrade. In each, a primary crashes when only the
        replicas have changed their release."""
        cluster = self.start_cluster(shards=shards, replicas=replicas, repl_diskless_sync_delay=0,
                                     programs=[program_of(RELEASED)])
        nodes = cluster.nodes
        with self.under_load(nodes):
            for kind in EIR, RELEASED:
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
        self.replace_the_only(RELEASED, EIR)

    def test_released_nodes_replace_a_primary_of_today_by_consensus(self):
        self.replace_the_only(EIR, RELEASED)


if __name__ == "__main__":
    eirtest.main()
