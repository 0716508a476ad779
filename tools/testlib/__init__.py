"""The scheduler behind tools/test. Meson defines the tests, and this package runs them.

`meson test` has one limit for all tests, and gives each a session of its own. Linux shares the
processor equally between sessions (sched(7), "The autogroup feature"), so there a simulator cannot
be made to yield to a cluster.

    catalog.py     which tests there are, and which of them are asked for
    changes.py     which tests join the gate, since their subjects have changed
    durations.py   how long they took before
    process.py     runs one
    schedule.py    runs all: what waits, what computes, and what must be alone
"""
import os

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.realpath(__file__))))


class UsageError(Exception):
    """An error in the command-line arguments."""
