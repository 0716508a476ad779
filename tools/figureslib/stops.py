"""Measures how long a primary under full load takes to stop after SIGTERM, and how many writes its
replicas then lack."""
import time

from clients import counting

from .servers import SIDES, Figure, Figures, replicated
from .sizes import Sizes

CLIENTS = 16
LOAD_S = 1


def _stop(side: str) -> tuple[float, int, int]:
    """Stops a primary under load. Returns the seconds until it exits, the number of acknowledged
    writes, and how many of them a replica lacks."""
    with replicated(side, 2, save=["3600 1"]) as (primary, *replicas):
        counters = counting.begin(primary, CLIENTS)
        time.sleep(LOAD_S)
        start = time.monotonic()
        primary.process.terminate()
        # Wait without a timeout: with one, Python would poll for the exit only every 50 ms.
        primary.process.wait()
        seconds = time.monotonic() - start
        for counter in counters:
            counter.join()
        return (seconds, sum(counter.acknowledged for counter in counters),
                max(counting.missing(counters, replica) for replica in replicas))


def stops(sizes: Sizes) -> Figures:
    for side in SIDES:
        seconds, acknowledged, missing = zip(*(_stop(side) for _ in range(sizes.slow_rounds)))
        yield Figure("stop-time", side, list(seconds))
        yield Figure("stop-acknowledged", side, [sum(acknowledged)])
        yield Figure("stop-missing", side, [sum(missing)])
