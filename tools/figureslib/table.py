"""What is measured, and what docs/figures.md says.

To add a figure, yield it from a measurement and give it a row. Texts may quote the fields of Sizes.
The measurements' seconds must add up to less than thirteen minutes."""
from functools import partial

from . import (backup, cpu, failovers, large_cluster, memory, migration, rates, snapshots, stops,
               synchronous)
from .page import BYTES, NUMBER, PERCENT, TIME, Row, Section
from .runner import Measurement
from .servers import EIR, VALKEY

MEASUREMENTS = [
    Measurement("rates", rates.rates, 75),
    Measurement("cpu", cpu.plain, 16),
    Measurement("aof", cpu.with_aof, 12),
    Measurement("tls", cpu.with_tls, 8),
    Measurement("threads", cpu.with_threads, 15),
    Measurement("proxy", cpu.proxy, 12),
    Measurement("sweep", cpu.sweep, 50),
    Measurement("memory", memory.per_key, 15),
    Measurement("large-value", memory.large_value, 5),
    Measurement("cache", memory.shifting_cache, 35),
    Measurement("crash", partial(failovers.at_defaults, "crash"), 35),
    Measurement("silence", partial(failovers.at_defaults, "silence"), 35),
    Measurement("short-timeout", failovers.with_short_timeout, 35),
    Measurement("shapes-kill", failovers.shapes_kill, 20),
    Measurement("stops", stops.stops, 10),
    Measurement("synchronous", synchronous.speed, 25),
    Measurement("moves", migration.moves, 15),
    # The measurements that leave the disk or the kernel busy for a while come last.
    Measurement("large-valkey", partial(large_cluster.large_cluster, VALKEY), 85),
    Measurement("large-eir", partial(large_cluster.large_cluster, EIR), 60),
    Measurement("bgsave", snapshots.bgsave, 40),
    Measurement("large-key", snapshots.large_key, 20),
    Measurement("backup", backup.backup, 30),
]

METHOD = """
All figures come from one run of `tools/figures` on {date}: {eir} at revision {revision}{build},
beside {valkey}. The machine: {machine}. Servers and clients share it and talk over loopback, so
a real network adds its round trips.

Nothing is saved to disk, a full sync starts without delay, and other options are at their defaults,
unless a section names them. A figure is the median of its rounds, with the highest in brackets
where that matters. A dash means that Valkey has no counterpart. Expect other numbers on your
machine, above all for latencies.

This repeats the run in ten to fifteen minutes, and writes this page and its raw results:

<!-- not run: takes minutes, and needs a Valkey and an idle machine -->
```sh
EIR_SERVER=build/src/eir-server EIR_PEER=/usr/bin tools/figures --write
```

For a load like your own, use `eir-benchmark --compare`.
"""

SECTIONS = [
    Section("Rate and latency", """
        Requests a second by `valkey-benchmark`, and in brackets the 99th percentile of their
        latency. The servers take turns for {rate_rounds} short rounds, with 100,000 keys and values
        of 64 bytes. The AOF has `appendfsync everysec`, so few rounds meet a sync.
        A replica is that of a cluster with one shard.

        Without pipelines, most of the time goes to the kernel and the client, and runs differ by a
        tenth. Rows are measured at different times, so compare only within a row. The pipelines
        are sent by `eir-benchmark`, which takes less CPU time, so that the server is the
        limit.""", [
        Row(load.label, "rate-" + load.name, NUMBER, latency="p99-" + load.name)
        for load in rates.LOADS]),
    Section("CPU time per request", """
        User and system time of all threads of a server without a cluster. It has one core, and 50
        clients have another. They use {keys:,} random keys with values of 64 bytes. The AOF has
        `appendfsync everysec`.""", [
        Row("GET", "get-c50-p1", TIME),
        Row("GET in pipelines of 16", "get-c50-p16", TIME),
        Row("GET over TLS", "tls-get-c50-p1", TIME),
        Row("SET", "set-c50-p1", TIME),
        Row("SET in pipelines of 16", "set-c50-p16", TIME),
        Row("SET with an AOF", "aof-set-c50-p1", TIME),
        Row("SET with an AOF, from one client", "aof-set-c1-p1", TIME)]),
    Section("", """
        Here 500 clients send GETs, and share their core with the I/O thread. Valkey's threads
        spin, so with `io-threads 2` its main thread counts only its active time.""", [
        Row("Main thread, `io-threads 1`", "threads-1-main", TIME),
        Row("Main thread, `io-threads 2`", "threads-2-main", TIME),
        Row("All threads, `io-threads 2`", "threads-2-all", TIME)]),
    Section("", """
        `eir-benchmark --scenario sweep` compares many more workloads: all data types, values up to
        1 MB, scripts, and what monitors send. Brackets show Eir's worst.""", [
        Row("CPU time of a workload, relative to Valkey", "sweep-ratio", NUMBER, has_highest=True),
        Row("Workloads in which the server is the cheaper one", "sweep-cheaper", NUMBER)]),
    Section("The proxy", """
        CPU time of a GET at a node without data that forwards it from `proxy-port` to three
        primaries, for 50 clients. twemproxy has three stand-alone servers behind it. The relay is
        a replica's `primary-port`.""", [
        Row(label, "proxy-" + figure, unit, has_valkey=False) for label, figure, unit in [
            ("Ordinary database", "ordinary-p1", TIME),
            ("The same, relative to twemproxy", "ordinary-p1-twemproxy", NUMBER),
            ("Pinned database, relative to twemproxy", "pinned-p1-twemproxy", NUMBER),
            ("Pinned database, relative to the relay", "pinned-p1-relay", NUMBER),
            ("Pipelines of 16, ordinary, relative to twemproxy", "ordinary-p16-twemproxy", NUMBER),
            ("Pipelines of 16, split, relative to twemproxy", "split-p16-twemproxy", NUMBER),
            ("Pipelines of 16, pinned, relative to twemproxy", "pinned-p16-twemproxy", NUMBER),
            ("A connection for each request", "ordinary-connect", TIME),
            ("The same, relative to twemproxy", "ordinary-connect-twemproxy", NUMBER)]]),
    Section("Memory", """
        The overhead of a key is its `used_memory` beyond name and value, among {keys:,} keys with
        names of 16 bytes. A peak is the most resident memory of a process while one string of
        {large_value_mb} MB is set and replicated.""", [
        Row("Overhead of a key, value of 8 bytes", "key-8", BYTES),
        Row("The same with an expiry", "key-8-expiry", BYTES),
        Row("Overhead of a key, value of 64 bytes", "key-64", BYTES),
        Row("Peak of the primary", "large-value-primary", BYTES),
        Row("Peak of the replica", "large-value-replica", BYTES)]),
    Section("", """
        `eir-benchmark --scenario cache` reads ten million keys with a Zipf distribution, and sets
        those that it misses. Values have about 400, then 5,000, then 1,000 bytes. The servers have
        `maxmemory {cache_mb}mb` and `allkeys-lru`.""", [
        Row("Hit ratio", "cache-hits", PERCENT),
        Row("Peak resident memory, relative to `maxmemory`", "cache-peak", NUMBER)]),
    Section("Snapshots", """
        `BGSAVE` of {snapshot_keys:,} values of 64 bytes. Time and memory are those of one save
        under SETs at full speed. Latencies are those of the first two seconds, at 20,000 GETs and
        10,000 SETs a second.""", [
        Row("Time", "bgsave-time", TIME),
        Row("Additional memory", "bgsave-memory", PERCENT),
        Row("p99.9 of GET", "bgsave-p999", TIME),
        Row("Slowest GET", "bgsave-slowest", TIME)]),
    Section("", """
        `eir-benchmark --scenario snapshot` saves one hash of {members:,} fields, while a client
        changes it about once a millisecond. The memory includes the pages that a fork copies.""", [
        Row("Slowest write to the hash", "large-key-wait", TIME),
        Row("Memory added by the save", "large-key-memory", BYTES)]),
    Section("Failover", """
        The time from the loss of a primary until a replica accepts a write, in new clusters
        of three shards with two nodes each (rounds: {rounds}). A crash is SIGKILL. Silence is
        SIGSTOP, which closes no connection, like the loss of a machine.""", [
        Row("Crash", "crash", TIME, has_highest=True),
        Row("Silence", "silence", TIME, has_highest=True),
        Row("Crash, `cluster-node-timeout 2000`", "crash-short-timeout", TIME, has_highest=True),
        Row("Silence, `cluster-node-timeout 2000`", "silence-short-timeout", TIME,
            has_highest=True),
        Row("Crash of a primary that leads the voters", "crash-3x2-leader", TIME, has_highest=True,
            has_valkey=False),
        Row("Crash in a cluster of one shard with three nodes", "crash-1x3-primary", TIME,
            has_highest=True, has_valkey=False)]),
    Section("", """
        A planned stop is SIGTERM to a primary with two replicas and a snapshot to write, while 16
        clients write at full speed.""", [
        Row("Time until the exit", "stop-time", TIME, has_highest=True),
        Row("Acknowledged writes that a replica lacks", "stop-missing", NUMBER)]),
    Section("Synchronous writes", """
        One shard of three nodes. Eir has `cluster-sync-copies 2` and
        [synchronous clients](synchronous.md). Valkey gets `SET` and `WAIT 2 0` in one packet, so
        both wait for both replicas.""", [
        Row("Writes a second, 50 clients", "sync-rate", NUMBER),
        Row("Latency, one client", "sync-latency", TIME)]),
    Section("Slot migration", """
        `CLUSTER MIGRATESLOTS` moves 1,000 slots with {moved_keys:,} values of 100 bytes between
        shards of two nodes. One client writes to these keys meanwhile.""", [
        Row("Time", "move-time", TIME),
        Row("Slowest write", "move-wait", TIME, has_highest=True)]),
    Section("Backup and restore", """
        `--cluster backup` of each server's own CLI, on three shards with {backup_keys:,} values of
        100 bytes in all. Only [Eir's backup](backup.md) shows all shards at one moment.""", [
        Row("Backup", "backup-time", TIME),
        Row("Writes are held for", "backup-hold", TIME, has_valkey=False),
        Row("Restore into two shards", "restore-time", TIME, has_valkey=False)]),
    Section("A large cluster", """
        {nodes} real nodes in shards of two, measured once. Eir's nodes find each other by a seed;
        `valkey-cli --cluster create` joins Valkey's. Formation lasts from the first start until
        every node serves and every replica is in sync. An idle node is the median one, with the
        busiest in brackets.""", [
        Row("Formation", "large-formation", TIME),
        Row("Share of a core that an idle node takes", "large-idle", PERCENT, has_highest=True),
        Row("The same with its [status page](status-page.md) open", "large-page", PERCENT,
            has_valkey=False),
        Row("Failover after a crash", "large-crash", TIME),
        Row("Failover after silence", "large-silence", TIME)]),
]
