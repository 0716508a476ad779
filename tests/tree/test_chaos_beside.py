"""Tests the fault schedule of tools/chaos --beside, and how it compares Eir with Valkey on made-up
results. Each documented trade-off must excuse Eir's worse result in its own case, and not in a
similar one."""
import os
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools"))

from chaoslib.beside.comparison import summarize, table_of  # noqa: E402
from chaoslib.beside.judgement import Case, judge  # noqa: E402
from chaoslib.beside.outcome import Acknowledged, Outcome  # noqa: E402
from chaoslib.beside.schedule import (AOF, CRASH, CUT, FIRST_TICK, HANG, NO_FILES,  # noqa: E402
                                      PERSISTENCE, POWER, STOP, STORIES, Hit, Role, Round, round_of)
from chaoslib.beside.service import seconds_by_reason  # noqa: E402

PRIMARY, FIRST, SECOND = SHARD = [Role(0, rank) for rank in range(3)]


def rounds(seed=1, shards=3, replicas=1, count=100):
    return [round_of(seed, number, shards, replicas, 5) for number in range(1, count + 1)]


class Schedule(unittest.TestCase):
    def test_a_round_depends_on_the_seed_and_on_no_other_round(self):
        self.assertEqual(rounds()[40], round_of(1, 41, 3, 1, 5))
        self.assertNotEqual(rounds(), rounds(seed=2))

    def test_each_story_meets_each_persistence(self):
        self.assertEqual(len({(plan.story, plan.persistence) for plan in rounds(count=36)}),
                         len(set(STORIES)) * len(PERSISTENCE))

    def test_all_faults_occur_and_only_hosts_that_go_down_are_lost(self):
        found = {(hit.kind, hit.end is None, hit.is_emptied)
                 for plan in rounds() for hit in plan.hits}
        self.assertEqual(found, {(kind, False, False) for kind in (CRASH, STOP, POWER, HANG, CUT)}
                         | {(kind, never, not never) for kind in (STOP, POWER) for never in (0, 1)})

    def test_a_host_is_hit_once_and_each_shard_keeps_a_node(self):
        for shards, replicas in (1, 2), (3, 1), (3, 2):
            for plan in rounds(1, shards, replicas, 300):
                self.assertEqual(len({hit.role for hit in plan.hits}), len(plan.hits))
                lost = [hit.role.shard for hit in plan.hits if hit.is_final]
                self.assertLessEqual(max(map(lost.count, range(shards))), replicas)
                for hit in plan.hits:
                    self.assertTrue(hit.start >= FIRST_TICK and hit.lasts_at(hit.start), hit)

    def test_the_faults_decide_the_class_of_a_round(self):
        emptied, back = Hit(FIRST, POWER, 20, 30, is_emptied=True), Hit(FIRST, POWER, 20, 30)
        for name, host_count, hits in (
                ("single_faults", 3, [back]), ("single_faults", 3, [gone(PRIMARY)]),
                ("overlaps", 3, [gone(PRIMARY), back]),
                ("overlaps", 3, [back._replace(role=role) for role in SHARD]),
                ("overlaps", 6, [gone(PRIMARY), emptied]),
                ("lost_quorums", 3, [gone(PRIMARY), emptied]),
                ("lost_quorums", 6, [gone(Role(shard, 1)) for shard in range(3)])):
            self.assertEqual(Round(1, "story", AOF, hits).class_among(host_count), name, hits)


def wrote(node, start, end, is_kept=True, oldest=0):
    return [Acknowledged(node.shard, tick, node, is_kept, oldest) for tick in range(start, end)]


class Service(unittest.TestCase):
    def expect(self, writes, shards=1, times=range(41), **seconds):
        """Checks the seconds without service in 40 ticks, which take a second each by default."""
        self.assertEqual(seconds_by_reason(writes, shards, list(times)),
                         {"no_writer": 0, "two_writers": 0, "emptied": 0, **seconds})

    def test_a_tick_without_a_write_counts_by_the_clock(self):
        writes = wrote(PRIMARY, 0, 20) + wrote(FIRST, 25, 40)
        self.expect(writes, no_writer=5)
        self.expect(writes, times=[*range(21), *range(31, 51)], no_writer=15)

    def test_a_hand_over_within_a_tick_is_service(self):
        self.expect(wrote(PRIMARY, 0, 21) + wrote(FIRST, 20, 40))

    def test_a_second_writer_is_no_service(self):
        self.expect(wrote(PRIMARY, 0, 30) + wrote(FIRST, 20, 40), two_writers=10)
        self.expect(wrote(PRIMARY, 0, 22) + wrote(FIRST, 20, 40), two_writers=2)

    def test_one_write_of_a_primary_that_wakes_up_is_a_second_writer(self):
        self.expect(wrote(PRIMARY, 0, 20) + wrote(FIRST, 20, 40) + wrote(PRIMARY, 30, 31),
                    two_writers=1)

    def test_an_emptied_shard_is_no_service_until_its_data_are_back(self):
        writes = wrote(PRIMARY, 0, FIRST_TICK) + wrote(PRIMARY, FIRST_TICK, 30, oldest=FIRST_TICK)
        self.expect(writes + wrote(PRIMARY, 30, 40, oldest=FIRST_TICK), emptied=40 - FIRST_TICK)
        self.expect(writes + wrote(FIRST, 30, 40), emptied=30 - FIRST_TICK)

    def test_lost_writes_and_an_unanswered_read_do_not_make_a_shard_emptied(self):
        self.expect(wrote(PRIMARY, 0, 6) + wrote(PRIMARY, 6, 20, False) + wrote(FIRST, 20, 40))
        self.expect(wrote(PRIMARY, 0, 40, oldest=None))

    def test_a_tick_counts_once_for_all_shards_and_reasons(self):
        writes = wrote(PRIMARY, 0, 20) + wrote(PRIMARY, 20, 40, oldest=20) + wrote(FIRST, 22, 30)
        other = wrote(Role(1, 0), 0, 15) + wrote(Role(1, 1), 25, 40)
        self.expect(writes + other, shards=2, no_writer=10, two_writers=5, emptied=10)


def case_of(hits, eir, valkey=None, shards=1, persistence=AOF):
    return Case(Round(1, "story", persistence, hits), shards, 2, 5, eir,
                valkey or Outcome(writes=wrote(PRIMARY, 0, 100)))


def gone(role, kind=POWER, start=20):
    return Hit(role, kind, start, None)


class Judged(unittest.TestCase):
    def expect(self, case, price):
        """Checks the judgement of a case. `price` is part of the name of the documented trade-off
        that must explain the finding, or None if a violation is expected."""
        prices = [finding.price for finding in judge(case)]
        if price is None:
            self.assertIn(None, prices)
        else:
            self.assertEqual(len(prices), 1)
            self.assertIn(price, str(prices[0]))
        self.assertEqual(summarize([case], [])["passed"], price is not None)


class StaysDown(Judged):
    def down(self, *hits, voters=SHARD, **fields):
        return case_of(list(hits), Outcome(True, 80, wrote(PRIMARY, 0, 20), voters=voters),
                       **fields)

    def test_it_is_no_finding_if_valkey_stays_down_too(self):
        self.assertEqual(list(judge(self.down(gone(PRIMARY), valkey=Outcome(True)))), [])

    def test_two_of_three(self):
        self.expect(self.down(gone(FIRST), gone(SECOND)), "two nodes of three")
        self.expect(self.down(gone(FIRST), Hit(SECOND, POWER, 20, 90)), None)
        self.expect(self.down(gone(FIRST), gone(SECOND), voters=[PRIMARY]), None)

    def test_voters_that_return_empty_are_no_price_if_every_host_returns(self):
        emptied = [Hit(role, POWER, 20, 30, is_emptied=True) for role in (FIRST, SECOND)]
        self.expect(self.down(*emptied), None)
        self.expect(self.down(emptied[0], gone(SECOND)), "two nodes of three")

    def test_a_sole_voter_needs_a_hand_over(self):
        hits = Hit(FIRST, STOP, 10, 50), gone(PRIMARY)
        self.expect(self.down(*hits, Hit(SECOND, STOP, 15, 50), voters=[PRIMARY]), "hand-over")
        self.expect(self.down(*hits, Hit(SECOND, CRASH, 15, 50), voters=[PRIMARY]), None)
        self.expect(self.down(*hits, voters=[PRIMARY]), None)

    def test_a_sole_voter_is_no_price_once_a_second_member_was_back(self):
        hits = Hit(FIRST, STOP, 10, 90), Hit(SECOND, STOP, 15, 30)
        self.expect(self.down(*hits, gone(PRIMARY, start=32), voters=[PRIMARY]), "hand-over")
        self.expect(self.down(*hits, gone(PRIMARY, start=60), voters=[PRIMARY]), None)

    def test_all_replicas(self):
        replicas = [Role(shard, rank) for shard in range(3) for rank in (1, 2)]
        primaries = [Role(shard, 0) for shard in range(3)]
        hits = list(map(gone, replicas))
        self.expect(self.down(*hits, shards=3, voters=primaries + replicas[:4]), "all replicas")
        self.expect(self.down(*hits, shards=3, voters=primaries[:2] + replicas[:3]), None)

    def test_most_voters(self):
        voters = [Role(0, 0), Role(1, 1), Role(2, 1), Role(1, 0), Role(2, 0)]
        self.expect(self.down(*map(gone, voters[:3]), shards=3, voters=voters), "most primaries")
        self.expect(self.down(*map(gone, voters[:2]), shards=3, voters=voters), None)

    def test_restarted_replicas(self):
        hits = gone(PRIMARY, STOP), Hit(FIRST, POWER, 20, 30)
        self.expect(self.down(*hits, Hit(SECOND, CRASH, 20, 30)), "have restarted")
        self.expect(self.down(*hits, Hit(SECOND, CRASH, 2, 4)), None)
        self.expect(self.down(*hits, Hit(SECOND, HANG, 20, 30)), None)
        self.expect(self.down(*hits), None)

    def test_a_failed_primary_counts_only_if_every_copy_has_missed_writes(self):
        hits = gone(PRIMARY, start=300), Hit(FIRST, CRASH, 20, 310)
        for start, price in (290, "missed writes"), (300, None):
            case = self.down(*hits, Hit(SECOND, CRASH, start, 310))
            case.eir.writes += wrote(PRIMARY, 280, 300)
            self.expect(case, price)

    def test_a_failure_that_no_voter_has_seen_looks_like_a_stop(self):
        hits = gone(PRIMARY, CRASH), Hit(FIRST, CRASH, 20, 30)
        self.expect(self.down(*hits, Hit(SECOND, STOP, 16, 30)), "may have been stopped")
        self.expect(self.down(*hits, Hit(SECOND, CRASH, 20, 30)), None)

    def test_a_shard_without_files_and_data_may_not_wait_for_ever(self):
        hits = [Hit(role, CRASH, 20, 30) for role in (FIRST, SECOND)]
        for kind in POWER, CRASH, STOP:
            self.expect(self.down(gone(PRIMARY, kind), *hits, persistence=NO_FILES), None)

    def lose_successor(self, kind):
        case = self.down(Hit(SECOND, STOP, 16, 30), Hit(PRIMARY, STOP, 20, 30),
                         gone(FIRST, kind, 25), shards=3)
        case.eir.writes += wrote(FIRST, 20, 25)
        return case

    def test_a_successor_that_has_failed_is_a_price_if_it_has_taken_writes(self):
        self.expect(self.lose_successor(POWER), "successor is lost")

    def test_a_stopped_successor_counts_only_if_valkey_has_kept_its_primary(self):
        case = self.lose_successor(STOP)
        self.expect(case, "successor is lost")
        case.valkey.writes += wrote(SECOND, 100, 110)
        self.expect(case, None)

    def test_a_stopped_successor_need_not_have_taken_a_write(self):
        hits = Hit(SECOND, STOP, 16, 30), Hit(PRIMARY, STOP, 20, 22)
        self.expect(self.down(*hits, gone(FIRST, STOP, 22), shards=3), "successor is lost")
        self.expect(self.down(*hits, gone(FIRST, CRASH, 22), shards=3), None)

    def test_lost_files(self):
        hits = [Hit(role, POWER, 20, 30, is_emptied=role == PRIMARY) for role in SHARD]
        self.expect(self.down(*hits, shards=3), None)
        hits[0] = hits[0]._replace(kind=STOP)
        self.expect(self.down(*hits, shards=3), "lost its files")
        self.expect(self.down(*hits, shards=3, persistence=NO_FILES), None)
        self.expect(self.down(*hits[:2], shards=3), None)

    def test_no_price_excuses_two_writers(self):
        case = self.down(gone(FIRST), gone(SECOND))
        case.eir.anomalies["two_writers"] = "text"
        self.expect(case, None)


class LosesWrites(Judged):
    def lost(self, start, end, *hits, successor=FIRST, resumes=30, **fields):
        writes = wrote(PRIMARY, 0, start) + wrote(PRIMARY, start, end, False)
        return case_of(list(hits), Outcome(writes=writes + wrote(successor, resumes, 400)),
                       **fields)

    def test_only_what_valkey_has_acknowledged_and_kept_counts(self):
        for writes in wrote(PRIMARY, 0, 5), wrote(FIRST, 0, 20, False), wrote(Role(1, 0), 0, 20):
            self.assertEqual(list(judge(self.lost(5, 20, valkey=Outcome(writes=writes)))), [])
        self.expect(self.lost(5, 20, valkey=Outcome(writes=wrote(SECOND, 0, 6))), None)

    def test_a_crash(self):
        self.expect(self.lost(19, 20, Hit(PRIMARY, CRASH, 20, 22)), "heartbeat")
        self.expect(self.lost(17, 20, Hit(PRIMARY, CRASH, 20, 22)), None)
        self.expect(self.lost(19, 20, Hit(PRIMARY, CRASH, 20, 22), successor=PRIMARY), None)

    def test_a_graceful_stop_may_lose_nothing(self):
        self.expect(self.lost(19, 20, Hit(PRIMARY, STOP, 20, 22)), None)

    def test_silence(self):
        self.expect(self.lost(20, 27, Hit(PRIMARY, CUT, 20, 32)), "two seconds")
        self.expect(self.lost(16, 27, Hit(PRIMARY, CUT, 20, 32)), None)

    def test_a_primary_is_silent_for_a_majority_that_is_cut_off(self):
        hits = Hit(FIRST, CUT, 20, 32), Hit(SECOND, CUT, 20, 32)
        self.expect(self.lost(20, 27, *hits), "two seconds")
        self.expect(self.lost(20, 27, hits[0]), None)

    def test_a_bound_needs_two_faults_a_wait_and_an_absent_node(self):
        hits = Hit(FIRST, CUT, 5, 22), Hit(PRIMARY, CRASH, 20, 60)
        self.expect(self.lost(5, 20, *hits, resumes=42), "bounded wait")
        self.expect(self.lost(5, 20, hits[1], resumes=42), None)
        self.expect(self.lost(5, 20, *hits, resumes=30), None)
        self.expect(self.lost(5, 20, *hits, resumes=70), None)

    def test_a_restarted_replica_must_wait_the_minute_and_only_for_a_failed_primary(self):
        replica = Hit(FIRST, CRASH, 5, 22)
        for primary in gone(PRIMARY), Hit(PRIMARY, POWER, 20, 30, is_emptied=True):
            self.expect(self.lost(5, 20, replica, primary, resumes=262), "bounded wait")
            self.expect(self.lost(5, 20, replica, primary, resumes=200), None)
        self.expect(self.lost(5, 20, replica, gone(PRIMARY, STOP), resumes=262), None)

    def test_a_shard_without_files_and_data_waits_only_a_node_timeout(self):
        for kind, resumes, persistence, price in (
                (POWER, 42, NO_FILES, "bounded wait"), (STOP, 42, NO_FILES, "bounded wait"),
                (POWER, 30, NO_FILES, None), (POWER, 42, AOF, None)):
            writes = wrote(PRIMARY, 0, 20, False) + wrote(FIRST, resumes, 400, oldest=resumes)
            self.expect(case_of([Hit(FIRST, CRASH, 5, 22), gone(PRIMARY, kind)],
                                Outcome(writes=writes), persistence=persistence), price)

    def test_the_minute_is_counted_by_the_clock(self):
        case = self.lost(5, 20, Hit(FIRST, CRASH, 5, 22), gone(PRIMARY), resumes=200)
        case.eir.times = [tick * 0.35 for tick in range(400)]
        self.expect(case, "bounded wait")

    def test_a_former_primary_must_wait_the_minute_too(self):
        hits = Hit(PRIMARY, HANG, 10, 40), gone(FIRST, start=30)
        for resumes, price in (280, "bounded wait"), (80, None):
            writes = wrote(PRIMARY, 0, 10) + wrote(FIRST, 20, 30, False)
            self.expect(case_of(list(hits), Outcome(writes=writes + wrote(PRIMARY, resumes, 400))),
                        price)


class Totals(unittest.TestCase):
    def test_rounds_in_which_both_healed_are_summed_apart(self):
        eir = Outcome(False, 2, wrote(PRIMARY, 0, 3, False))
        result = summarize([case_of([], eir, Outcome(True, 80)),
                            case_of([], eir, Outcome(False, 7))], [])
        for name, figures in (("rounds_that_needed_an_operator", (0, 1)), ("writes_lost", (6, 0)),
                              ("seconds_without_service", (4, 87)),
                              ("seconds_where_both_healed", (2, 7)),
                              ("writes_lost_where_both_healed", (3, 0))):
            self.assertEqual((result["eir"][name], result["valkey"][name]), figures, name)

    def test_each_class_has_totals_of_its_own(self):
        emptied = Outcome(False, 9, wrote(PRIMARY, 20, 30, oldest=20),
                          seconds_by_reason={"no_writer": 2, "two_writers": 3, "emptied": 4})
        result = summarize([case_of([gone(PRIMARY)], Outcome(False, 2), emptied),
                            case_of([gone(FIRST)], Outcome(False, 1), Outcome()),
                            case_of([gone(FIRST), gone(SECOND)], Outcome(True, 80), emptied)], [])
        self.assertEqual({name: part["rounds"] for name, part in result["classes"].items()},
                         {"single_faults": 2, "overlaps": 0, "lost_quorums": 1})
        rows = [" ".join(line.split()) for line in table_of(result)]
        for row in ("all (3) single faults (2) overlaps (0) lost quorums (1)",
                    "rounds with an emptied shard 0 2 0 1 0 0 0 1",
                    "seconds without service 83 18 3 9 0 0 80 9",
                    "seconds with two writers 0 6 0 3 0 0 0 3",
                    "seconds with an emptied shard 0 8 0 4 0 0 0 4"):
            self.assertIn(row, rows)

    def test_a_round_that_did_not_run_is_no_pass(self):
        self.assertFalse(summarize([], ["the cluster did not form"])["passed"])


if __name__ == "__main__":
    unittest.main()
