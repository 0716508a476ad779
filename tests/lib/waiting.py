"""Waiting for a condition, and what it means when the deadline passes."""
import os
import time

import resp_client
from resp_client import MissingField, ReplyError

# The factor for all deadlines. Tests state the most time that a quiet machine could need; this
# factor allows for a machine with two cores, sanitizers and other tests running. Deadlines only
# decide how late a test fails, so only a test that asserts a time itself passes patience=1.
PATIENCE = 4


class OutOfTime(AssertionError):
    """A deadline has passed, and nothing else is known to be wrong. tools/test repeats the case."""


class NotYet(Exception):
    """Raised by a condition that wait_until polls, to say why it does not hold yet."""


def wait_until(condition, seconds=15.0, what=None, patience=PATIENCE, pause=0.01):
    """Polls condition() and returns its first true value. A NotYet exception, a connection error,
    an error reply or a missing field of INFO counts as false. Fails after `seconds` times
    `patience`; `what` describes the condition, as a text or a function that returns one. The
    failure is an OutOfTime, for which the test is repeated, unless the condition reads data: then
    the cause may be a lost write or a wrong reply."""
    seconds *= patience
    start = time.monotonic()
    data_requests = resp_client.sent.data_requests
    while True:
        try:
            value = last = condition()
        except (OSError, ReplyError, MissingField, NotYet) as error:
            value, last = None, error
        if value:
            return value
        waited = time.monotonic() - start
        if waited > seconds:
            reads_data = resp_client.sent.data_requests > data_requests
            raise (AssertionError if reads_data else OutOfTime)(
                "not within %.1f s: %s (last: %r)"
                % (seconds, what() if callable(what) else what or condition, last))
        # Poll less often as the wait gets longer: a little more delay then hardly matters, and
        # other tests need the processor.
        time.sleep(max(min(waited / 20, 0.1), pause))


def pace(seconds=0.003):
    """Pauses between the requests of a client that writes in the background, which would otherwise
    take a whole core. There is no pause under `tools/test --soak` and in measurements."""
    if os.environ.get("EIR_DEPTH", "soak") != "soak":
        time.sleep(seconds)
