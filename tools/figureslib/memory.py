"""Measures a server's memory use per key, and its peak memory for one large value and for a cache
whose value sizes shift."""
import itertools

import eirtest

from .cpu import compare
from .servers import SIDES, Figure, Figures, memory_bytes, replicated
from .sizes import Sizes


def per_key(sizes: Sizes) -> Figures:
    rows = compare("--scenario", "memory", "-r", sizes.keys)["rows"]
    for row, side in zip(rows, itertools.cycle(SIDES)):
        name = "key-%d%s" % (row["value_size"], "-expiry" if row["has_expiry"] else "")
        yield Figure(name, side, [row["used_memory_overhead_per_key"]])


def large_value(sizes: Sizes) -> Figures:
    for side in SIDES:
        with replicated(side, 1) as (primary, replica):
            primary.call("SET", "large", b"v" * (sizes.large_value_mb * 10**6))
            eirtest.wait_replicated(primary)
            yield Figure("large-value-primary", side, [memory_bytes(primary, "VmHWM")])
            yield Figure("large-value-replica", side, [memory_bytes(replica, "VmHWM")])


def shifting_cache(sizes: Sizes) -> Figures:
    limit = "--maxmemory %dmb" % sizes.cache_mb
    rows = compare("--scenario", "cache", "--server-args", limit, "--compare-args", limit)["rows"]
    totals = [row for row in rows if row["value_size"] is None]
    for side, row in zip(SIDES, totals, strict=True):
        yield Figure("cache-hits", side, [100 * row["hit_ratio"]])
        yield Figure("cache-peak", side, [row["peak_rss_per_maxmemory"]])
