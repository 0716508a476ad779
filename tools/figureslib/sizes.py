"""The sizes of the benchmarks, such as their numbers of rounds and requests. The generated page of
results refers to these numbers by name."""
from typing import NamedTuple


class Sizes(NamedTuple):
    rounds: int = 5
    slow_rounds: int = 3  # the number of rounds for measurements that take seconds per round
    cpu_rounds: int = 11
    sweep_rows: str = ""  # the workloads to run, as for eir-benchmark -t; empty: all
    rate_rounds: int = 21  # many short rounds, as a virtual machine's speed changes within seconds
    # The requests in one round of a throughput measurement, before scaling for pipeline depth and
    # clients.
    rate_requests: int = 4000
    keys: int = 1_000_000
    snapshot_keys: int = 4_000_000
    backup_keys: int = 1_500_000
    moved_keys: int = 200_000
    large_value_mb: int = 100
    cache_mb: int = 200
    members: int = 3_000_000
    nodes: int = 100
    node_timeout_ms: int = 15000  # the default node timeout of both Eir and Valkey
    # For how many seconds the CPU use of an idle cluster is measured. The default is one node
    # timeout, in which Valkey pings each peer twice.
    idle_s: int = 15


FULL = Sizes()
QUICK = Sizes(rounds=1, slow_rounds=1, cpu_rounds=1, sweep_rows="get,set", keys=10_000,
              snapshot_keys=100_000, backup_keys=10_000, moved_keys=5000, large_value_mb=5,
              cache_mb=16, members=10_000, rate_rounds=1, nodes=12, node_timeout_ms=3000, idle_s=2)
