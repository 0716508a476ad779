"""The linearizability checks of tools/chaos: on made-up histories, and against a search of all
orders on random ones."""
import collections
import os
import random
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools"))

from chaoslib.checker import find_outages, has_to_serve  # noqa: E402
from chaoslib.history import (ACKNOWLEDGED, REFUSED, UNKNOWN, History, Read, Sample,  # noqa: E402
                              Write)
from chaoslib.linearizability import check_list, check_register  # noqa: E402
from chaoslib.report import summarize  # noqa: E402


def write(value, start, end, position=0, outcome=ACKNOWLEDGED):
    return Write("list{1}:0", value, 0, start, end, outcome, position)


def read(values, start, end):
    return Read("list{1}:0", tuple(values), 0, start, end)


def kinds_found(check, operations):
    found = list(check([one for one in operations if isinstance(one, Write)],
                       [one for one in operations if isinstance(one, Read)]))
    assert all(one.text() for one in found)
    return dict(collections.Counter(one.kind for one in found))


class Registers(unittest.TestCase):
    def expect(self, *operations, **counts):
        self.assertEqual(kinds_found(check_register, operations), counts)

    def test_a_read_during_a_write_may_show_either_value(self):
        self.expect(write(1, 0, 1), write(2, 2, 9), read([1], 3, 4), read([2], 5, 6))

    def test_a_read_may_not_go_back_even_during_the_write(self):
        self.expect(write(1, 0, 1), write(2, 2, 9), read([2], 3, 4), read([1], 5, 6), stale_reads=1)

    def test_each_read_of_an_overwritten_value_is_stale(self):
        self.expect(write(1, 0, 1), write(2, 2, 3), read([2], 4, 5), read([1], 6, 7),
                    read([1], 8, 9), stale_reads=2)

    def test_the_key_may_not_vanish(self):
        self.expect(read([], 0, 1), write(1, 2, 3), read([], 4, 5), stale_reads=1)

    def test_concurrent_writes_have_either_order_but_only_one(self):
        writes = write(1, 0, 3), write(2, 1, 4)
        self.expect(*writes, read([1], 5, 6))
        self.expect(*writes, read([2], 5, 6))
        self.expect(*writes, read([1], 5, 6), read([2], 7, 8), stale_reads=1)

    def test_an_unknown_write_takes_effect_late_or_never_but_not_twice(self):
        before = write(1, 0, 1, outcome=UNKNOWN), write(2, 2, 3), read([2], 4, 5)
        self.expect(*before)
        self.expect(*before, read([1], 6, 7))
        self.expect(*before, read([1], 6, 7), write(3, 8, 9), read([1], 10, 11), stale_reads=1)

    def test_a_value_that_was_refused_or_not_yet_sent_is_dirty(self):
        self.expect(write(1, 0, 1, outcome=REFUSED), read([1], 2, 3), dirty_reads=1)
        self.expect(read([1], 0, 1), write(1, 2, 3), dirty_reads=1)
        self.expect(read([7], 0, 1), dirty_reads=1)


class Lists(unittest.TestCase):
    def expect(self, *operations, **counts):
        self.assertEqual(kinds_found(check_list, operations), counts)

    def test_concurrent_writes_have_the_order_of_their_replies(self):
        writes = write(1, 0, 5, 2), write(2, 1, 6, 1)
        self.expect(*writes, read([2], 2, 3), read([2, 1], 7, 8))
        self.expect(*writes, read([1, 2], 7, 8), nonlinearizable_writes=2)

    def test_a_read_has_all_that_was_acknowledged_or_shown_before_it(self):
        self.expect(write(1, 0, 1, 1), read([], 2, 3), stale_reads=1)
        self.expect(write(1, 0, 9, 1), read([1], 1, 2), read([], 3, 4), stale_reads=1)

    def test_a_lost_write_shows_when_another_takes_its_position(self):
        self.expect(write(1, 0, 1, 1), write(2, 2, 3, 1), nonlinearizable_writes=1)

    def test_an_unknown_write_may_be_lost_only_if_no_read_showed_it(self):
        lost, next_one = write(1, 0, 1, outcome=UNKNOWN), write(2, 4, 5, 1)
        self.expect(lost, next_one, read([2], 6, 7))
        self.expect(lost, read([1], 2, 3), next_one, dirty_reads=1, nonlinearizable_writes=1)

    def test_only_an_earlier_unknown_write_explains_a_gap(self):
        second = write(2, 2, 3, 2)
        self.expect(write(1, 0, 1, outcome=UNKNOWN), second)
        self.expect(write(1, 0, 1, outcome=REFUSED), second, nonlinearizable_writes=1)
        self.expect(second, write(1, 4, 5, outcome=UNKNOWN), nonlinearizable_writes=1)

    def test_a_write_may_not_run_twice(self):
        self.expect(write(1, 0, 1, outcome=UNKNOWN), read([1, 1], 2, 3), dirty_reads=1)


def apply(is_list, state, value):
    return (*state, value) if is_list else (value,)


def has_order(is_list, operations, state=()):
    """Whether the operations are linearizable, decided by trying every order of them."""
    answered = [one for one in operations if isinstance(one, Read) or one.outcome == ACKNOWLEDGED]
    if not answered:
        return True
    for one in operations:
        rest = [other for other in operations if other is not one]
        if any(other.end < one.start for other in answered):
            continue
        if isinstance(one, Read):
            if one.values == state and has_order(is_list, rest, state):
                return True
        elif one.outcome == UNKNOWN or (one.outcome == ACKNOWLEDGED and (
                not is_list or one.position == len(state) + 1)):
            if has_order(is_list, rest, apply(is_list, state, one.value)):
                return True
    return False


def random_history(chance, is_list, count, fault_chance):
    """Returns a random history of a server that sometimes goes back to an earlier state, or runs a
    command outside the interval from request to reply. Times are whole numbers, so that many are
    equal."""
    states, operations = [()], []
    for now in range(count):
        if chance.random() < fault_chance:
            states.append(chance.choice(states))
        at = now + (chance.randint(-4, 4) if chance.random() < fault_chance else 0)
        start, end = at - chance.randint(0, 2), at + chance.randint(0, 2)
        if chance.random() < 0.5:
            operations.append(read(states[-1], start, end))
            continue
        outcome = chance.choice([ACKNOWLEDGED] * 4 + [UNKNOWN] * 2 + [REFUSED])
        if chance.random() < {ACKNOWLEDGED: 1, UNKNOWN: 0.5, REFUSED: fault_chance}[outcome]:
            states.append(apply(is_list, states[-1], now))
        operations.append(write(now, start, end, len(states[-1]) * (outcome == ACKNOWLEDGED),
                                outcome))
    return operations


class RandomHistories(unittest.TestCase):
    def test_the_verdict_is_that_of_a_search_of_all_orders(self):
        for is_list, check in (True, check_list), (False, check_register):
            verdicts = collections.Counter()
            for seed in range(3000):
                operations = random_history(random.Random(seed), is_list, 8, 0.25)
                verdict = has_order(is_list, operations)
                self.assertEqual(not kinds_found(check, operations), verdict, (seed, operations))
                verdicts[verdict] += 1
            self.assertGreater(min(verdicts[True], verdicts[False]), 500)

    def test_a_long_history_is_decided(self):
        operations = random_history(random.Random(1), False, 50000, 0)
        self.assertEqual(kinds_found(check_register, operations), {})


class Runs(unittest.TestCase):
    def test_only_a_history_with_copies_has_to_be_linearizable(self):
        writes, reads = [write(1, 0, 1, 1)], [read([], 2, 3)]
        for fields in (dict(writes=writes, reads=reads),
                       dict(register_writes=writes, register_reads=reads)):
            self.assertTrue(summarize([History(**fields)])["passed"])
            result = summarize([History(copies=2, **fields)])
            self.assertEqual((result["passed"], result["anomalies"]["stale_reads"]), (False, 1))

    def test_a_write_to_the_register_of_a_slot_ends_its_outage(self):
        history = History(writes=[write(1, 0, 1, outcome=REFUSED), write(2, 8, 9, 1)],
                          register_writes=[write(3, 1, 2)._replace(key="register{1}")])
        self.assertEqual(find_outages(history), [(0, 2), (8, 9)])

    def test_a_shard_has_to_serve_only_with_enough_copies(self):
        def is_due(up, cut):
            sample = Sample(0, (3, 4, 5), (*up, 3, 4, 5), tuple(cut), {"{1}": [(0, 1, 2)]})
            return has_to_serve(sample, "{1}", 2)
        self.assertTrue(is_due((1, 2), []))
        self.assertFalse(is_due((2,), []))
        self.assertTrue(is_due((0, 1, 2), [(0, other) for other in range(1, 6)]))
        self.assertFalse(is_due((0, 1, 2), [(0, 1), (0, 2)]))


if __name__ == "__main__":
    unittest.main()
