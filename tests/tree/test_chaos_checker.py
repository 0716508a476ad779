"""The checker of tools/chaos on made-up histories: each anomaly is found, and what only looks like
one is not."""
import collections
import os
import random
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools"))

from chaoslib.checker import KINDS, distance_of, find_anomalies, find_outages  # noqa: E402
from chaoslib.history import (ACKNOWLEDGED, NO_EPOCH, REFUSED, UNKNOWN, Audit,  # noqa: E402
                              Copies, Episode, History, Incident, Nearest, Query, Read, Sample,
                              Write)
from chaoslib.report import summarize  # noqa: E402

KEY = "list{1}:0"
OLD, NEW = dict(node=0, epoch=1), dict(node=1, epoch=2)


class Case(unittest.TestCase):
    def setUp(self):
        self.history = History()

    def write(self, value, start, position=0, at=OLD, took=0.1, key=KEY, **fields):
        self.history.writes.append(Write(key, value, start=start, end=start + took,
                                         position=position, **at, **fields))

    def read(self, values, start, at=OLD, took=0.1, **fields):
        self.history.reads.append(Read(KEY, tuple(values), start=start, end=start + took, **at,
                                       **fields))

    def audit(self, values, start=100, replica=None, after=None):
        replica, after = (tuple(values if given is None else given) for given in (replica, after))
        self.history.audits.append(Audit(start, [Copies(KEY, tuple(values), {2: replica}, after)]))

    def expect(self, **counts):
        found = find_anomalies(self.history)
        self.assertEqual(dict(collections.Counter(one.kind for one in found)), counts, found)


class Search(Case):
    def document(self, value, start, **fields):
        self.history.documents.append(Write("document:%d" % value, value, 0, start, start + 0.1,
                                            **fields))

    def query(self, values, start, total=None, low=1, high=9):
        self.history.queries.append(Query(low, high, len(values) if total is None else total,
                                          tuple(values), 0, start, start + 0.1))

    def test_a_result_is_short_only_without_an_earlier_confirmed_write_in_its_range(self):
        self.document(1, 1)
        self.document(2, 2, is_confirmed=True)
        self.query([], 2.05)
        self.query([], 3, low=3)
        self.query([2], 3)
        self.expect()
        self.query([1], 3, high=2)
        self.expect(short_results=1)

    def test_a_row_is_a_write_in_the_range_and_comes_once(self):
        self.document(1, 1, outcome=UNKNOWN)
        self.query([1], 0.95)
        self.expect()
        self.query([1], 0.5)
        self.query([2], 2)
        self.query([1], 2, low=2)
        self.query([1, 1], 2)
        self.expect(wrong_results=4)

    def test_a_total_exceeds_the_rows_only_while_single_keys_move(self):
        self.document(1, 1)
        self.history.episodes.append(Episode(1, "reshard", [], 2, 3))
        self.query([1], 2.5, total=2)
        self.expect()
        self.query([1], 2.5, total=0)
        self.query([1], 4, total=2)
        self.expect(wrong_results=2)

    def nearest(self, values, start, error=0):
        self.history.old_document_count = 3
        rows = tuple((value, distance_of(5, value) + error) for value in values)
        self.history.nearest.append(Nearest(5, 2, rows, 0, start, start + 0.1))

    def test_knn_has_all_its_rows_in_order_with_exact_distances(self):
        first, second, third = sorted([-1, -2, -3], key=lambda value: distance_of(5, value))
        self.document(5, 2, outcome=UNKNOWN)
        self.nearest([first, third], 1)
        self.nearest([5, first], 3)
        self.expect()
        for values in [5, first], [first], [first, first], [second, first], [first, -4]:
            self.nearest(values, 1)
        self.nearest([first, second], 1, error=1)
        self.expect(wrong_neighbours=6)

    def test_the_recall_is_that_of_the_history_and_of_confirmed_documents(self):
        old = sorted([-1, -2, -3], key=lambda value: distance_of(5, value))[:2]
        self.document(5, 2, is_confirmed=True)
        for start in [1] * 92 + [3] * 8:
            self.nearest(old, start)
        self.expect()
        for _ in range(4):
            self.nearest(old, 3)
        self.expect(low_recall=1)


class ThroughTheProxy(Case):
    """Tests the checker on operations that went through the proxy. Their records name the node that
    the client connected to, which may have forwarded them to any primary."""
    ONE, OTHER = dict(node=0, epoch=NO_EPOCH), dict(node=1, epoch=NO_EPOCH)

    def test_writes_through_several_nodes_are_not_two_writers(self):
        for value, at in enumerate((self.ONE, self.OTHER, self.ONE), 1):
            self.write(value, value, value, at)
        self.audit([1, 2, 3])
        self.expect()

    def test_a_read_is_stale_only_without_a_confirmed_write(self):
        self.write(1, 1, 1, self.ONE)
        self.read([], 2, self.ONE)
        self.audit([1, 2])
        self.write(2, 3, 2, self.ONE, is_confirmed=True)
        self.expect()
        self.read([1], 4, self.OTHER)
        self.expect(stale_reads=1)

    def test_a_pipeline_keeps_its_order_even_without_replies(self):
        for value in 1, 2, 3, 4:
            self.write(value, 1, at=self.ONE, outcome=UNKNOWN, pipeline=1 if value < 3 else 3)
        self.audit([3, 1, 4, 2])
        self.expect()
        self.audit([3, 2, 4, 1], 200)
        self.expect(reordered_writes=1)


class Losses(Case):
    def test_a_confirmed_write_that_is_lost_fails_the_run(self):
        self.write(1, 1, 1, is_confirmed=True)
        self.audit([])
        self.expect(confirmed_writes_lost=1)
        self.assertFalse(summarize([self.history])["passed"])

    def test_another_loss_is_counted_and_passes(self):
        self.write(1, 1, 1)
        self.audit([])
        self.audit([], 200)
        self.expect(other_writes_lost=1)
        self.assertTrue(summarize([self.history])["passed"])

    def test_what_every_node_had_at_an_audit_must_stay(self):
        self.write(1, 1, 1)
        self.write(2, 2, outcome=UNKNOWN)
        self.audit([1, 2])
        self.audit([], 200)
        self.audit([], 300)
        self.expect(older_keys_lost=1)

    def test_a_write_without_a_reply_may_be_absent_or_arrive_late(self):
        self.write(1, 1, outcome=UNKNOWN)
        self.write(2, 2, outcome=UNKNOWN)
        self.write(3, 3, 1)
        self.read([3], 4)
        self.audit([3, 1])
        self.expect()

    def test_an_audit_says_nothing_of_a_write_that_ended_after_its_start(self):
        self.write(1, 99.95, 1, is_confirmed=True)
        self.audit([])
        self.expect()


class Contents(Case):
    def test_a_duplicate_is_found_once_even_if_only_reads_show_it(self):
        self.write(1, 1, 1)
        self.read([1, 1], 2)
        self.read([1, 1], 3)
        self.audit([1])
        self.expect(duplicated_writes=1)

    def test_writes_are_not_where_their_replies_said(self):
        self.write(1, 1, 1)
        self.write(2, 2, 2)
        self.audit([2, 1])
        self.expect(reordered_writes=2)

    def test_a_write_stands_behind_one_that_was_sent_after_its_reply(self):
        self.write(1, 1, 2)
        self.write(2, 2, outcome=UNKNOWN)
        self.audit([2, 1])
        self.expect(reordered_writes=1)

    def test_writes_that_overlap_have_no_order(self):
        self.write(1, 1, 2, took=5)
        self.write(2, 2, 1)
        self.audit([2, 1])
        self.expect()

    def test_a_refused_write_and_a_foreign_value_are_unexpected(self):
        self.write(1, 1, outcome=REFUSED)
        self.audit([1, 7])
        self.expect(unexpected_values=2)


class Successors(Case):
    def setUp(self):
        super().setUp()
        self.write(1, 1, 1)
        self.write(2, 5, 2, NEW)
        self.audit([1, 2])

    def test_a_read_at_the_old_primary_after_the_successors_write_is_stale(self):
        self.read([1], 6)
        self.expect(stale_reads=1)

    def test_a_read_that_began_before_the_reply_is_not_stale_however_long_it_took(self):
        self.read([1], 5.05, took=20)
        self.expect()

    def test_a_primary_that_forgets_a_write_for_a_while_is_stale(self):
        self.read([1], 6, NEW)
        self.expect(stale_reads=1)

    def test_a_successor_may_lack_what_its_predecessor_had_not_replicated(self):
        self.write(3, 2, 2)
        self.read([1, 3], 3)
        self.read([1], 4, NEW)
        self.expect(other_writes_lost=1)

    def test_a_write_at_the_old_primary_after_the_successors_makes_two_writers(self):
        self.write(3, 6, 2)
        self.expect(two_writers=1, other_writes_lost=1)

    def test_a_late_reply_of_the_old_primary_does_not_make_two_writers(self):
        self.write(3, 2, 2, took=20)
        self.expect(other_writes_lost=1)

    def test_a_predecessor_that_is_elected_again_leaves_losses_only(self):
        third = dict(node=0, epoch=3)
        self.read([1], 6, third)
        self.write(3, 7, 2, third)
        self.expect(other_writes_lost=1)

    def test_the_target_of_a_move_may_have_a_lower_epoch(self):
        self.write(3, 6, 3, is_asking=True)
        self.expect(other_writes_lost=1)


class TwoWriters(Case):
    """Tests the detection of two primaries that write to one slot. No audit follows, and each write
    has a key of its own, so only the order of the writes can reveal them."""

    def writes(self, *places, **fields):
        for value, at in enumerate(places, 1):
            self.write(value, value, 1, at, key="list{1}:%d" % value,
                       **(fields if at is NEW else {}))

    def test_a_node_that_writes_before_and_after_another_is_a_second_writer(self):
        self.writes(OLD, NEW, OLD, OLD)
        self.expect(two_writers=1)

    def test_equal_epochs_hide_nothing(self):
        self.writes(OLD, dict(node=1, epoch=1), OLD)
        self.expect(two_writers=1)

    def test_a_node_may_regain_the_slot_with_a_new_epoch(self):
        self.writes(OLD, NEW, dict(node=0, epoch=3))
        self.expect()

    def test_both_ends_of_a_move_by_keys_write(self):
        self.writes(OLD, NEW, OLD, is_asking=True)
        self.expect()

    def test_a_write_that_overlaps_either_has_no_order(self):
        self.writes(OLD, NEW, OLD, took=1.5)
        self.expect()


class Replicas(Case):
    def setUp(self):
        super().setUp()
        for value in 1, 2, 3:
            self.write(value, 200, outcome=UNKNOWN)

    def test_a_replica_that_lacks_adds_or_differs_has_diverged(self):
        for start, replica in enumerate([[], [1, 2], [3]]):
            self.audit([1], start, replica)
        self.expect(diverged_replicas=3)

    def test_writes_during_an_audit_are_no_divergence(self):
        self.audit([1], replica=[1, 2], after=[1, 2, 3])
        self.expect()


class Service(Case):
    def test_an_outage_lasts_from_the_first_attempt_to_the_next_acknowledgement(self):
        self.write(1, 1, 1, took=0)
        self.write(2, 10, outcome=UNKNOWN)
        self.write(3, 11, outcome=REFUSED)
        self.write(4, 12, 2, took=0)
        self.assertEqual(find_outages(self.history), [(10, 12)])

    def test_a_client_that_waits_while_another_is_served_is_no_outage(self):
        self.write(1, 1, outcome=UNKNOWN, took=0.5)
        for step in range(10):
            self.write(2 + step, 1 + step / 10, 1 + step, took=0)
        self.assertEqual(find_outages(self.history), [])

    def test_slots_that_are_down_together_count_once_and_an_open_end_counts(self):
        self.write(1, 1, 1, took=2)
        self.write(2, 2, outcome=UNKNOWN, took=2, key="list{2}:0")
        self.assertEqual(find_outages(self.history), [(1, 4)])


class ServiceWithAMajority(Case):
    """Tests when an outage counts as a violation, on a history in which no write is accepted from
    second 1 to second 20."""

    def setUp(self):
        super().setUp()
        self.history.outage_max = 6
        self.write(1, 1, outcome=REFUSED)
        self.write(2, 20, 1)

    def samples(self, times=range(30), voters=(0, 1, 2), up=(1, 2, 3), cut=(), fit=((0, 3),)):
        self.history.samples += [Sample(time, voters, up, cut, {"{1}": fit}) for time in times]

    def test_a_majority_and_a_fit_replica_have_to_serve(self):
        self.samples()
        self.expect(shards_without_service=1)
        self.assertFalse(summarize([self.history])["passed"])

    def test_a_cut_outside_of_them_is_no_excuse(self):
        self.samples(up=(0, 1, 2, 3), cut=((0, 1), (0, 2), (0, 3)))
        self.expect(shards_without_service=1)

    def test_a_primary_that_reaches_only_a_minority_of_the_voters_adds_the_node_timeout(self):
        every = tuple(range(5))
        for cut_from, timeout, is_late in (((2, 3, 4), 15, False), ((2, 3, 4), 5, True),
                                           ((1, 2, 3, 4), 15, True), ((1, 2, 4), 15, True),
                                           ((3, 4), 15, True)):
            self.history.node_timeout, self.history.samples = timeout, []
            self.samples(voters=every, up=every, cut=[(0, node) for node in cut_from])
            self.expect(**{"shards_without_service": 1} if is_late else {})

    def test_each_missing_condition_is_one(self):
        for lack in (dict(up=(1, 3)), dict(up=(1, 2)), dict(cut=((1, 2),)), dict(cut=((2, 3),)),
                     dict(voters=(0,)), dict(voters=(-1, -1, 1)), dict(fit=((0,),)),
                     dict(fit=((0, 3), (4, 5)))):
            self.history.samples.clear()
            self.samples(**lack)
            self.expect()

    def test_the_time_begins_with_the_conditions_and_ends_with_the_outage(self):
        self.samples(range(15), up=(3,))
        self.samples(range(15, 30))
        self.expect()

    def test_classic_mode_has_no_samples_and_no_verdict(self):
        self.expect()


class Report(Case):
    def test_findings_are_charged_to_their_fault(self):
        self.history.episodes += [Episode(1, "kill", [], 0, 5), Episode(2, "pause", [], 6, 9)]
        self.history.incidents.append(Incident("crashes", 7, "node 1 ended"))
        self.write(1, 1, 1, is_confirmed=True)
        self.audit([], 4)
        result = summarize([self.history, History()])
        self.assertEqual([(row["kind"], row["fault"], row["count"]) for row in result["findings"]],
                         [("confirmed_writes_lost", "kill", 1), ("crashes", "pause", 1)])
        self.assertEqual(list(result["anomalies"]), [kind.name for kind in KINDS])


class Soundness(Case):
    def test_a_correct_store_with_slow_clients_and_lossy_failovers_has_no_violation(self):
        """Two nodes alternate as the primary. Each serves its own copy of a list, as it last wrote
        or replicated it."""
        for seed in range(300):
            self.setUp()
            chance = random.Random(seed)
            lists, primary, epoch = [[], []], 0, 1
            for now in range(1, 80):
                at, action = dict(node=primary, epoch=epoch), chance.random()
                early, late = chance.expovariate(0.5), chance.expovariate(0.5)
                if action < 0.1:
                    primary, epoch = 1 - primary, epoch + 1
                elif action < 0.5:
                    self.read(lists[primary], now - early, at, early + late)
                else:
                    lists[primary].append(now)
                    if action > 0.85:
                        lists[1 - primary] = list(lists[primary])
                    outcome = chance.choice([ACKNOWLEDGED, ACKNOWLEDGED, UNKNOWN])
                    self.write(now, now - early, len(lists[primary]), at, early + late,
                               outcome=outcome,
                               is_confirmed=action > 0.85 and outcome == ACKNOWLEDGED)
            self.audit(lists[primary], 1000)
            self.assertLessEqual({one.kind for one in find_anomalies(self.history)},
                                 {"other_writes_lost"}, seed)


if __name__ == "__main__":
    unittest.main()
