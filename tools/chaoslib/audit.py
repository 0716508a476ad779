"""The audit between two faults: waits for a healthy cluster and records every copy of the keys.

A later full sync would hide a replica that has diverged, and a loss should be charged to the fault
that caused it, so the audit runs after every fault and not only at the end."""
from collections.abc import Iterable
from typing import Any

from resp_client import ReplyError, key_in_slot, key_slot

from .clients import Request, Workload, values_of
from .history import UNKNOWN, Audit, Copies, Values, Write
from .nodes import Node
from .topology import NotYet, Shard, acknowledged_offsets, replica_offset

SPREAD_KEYS = 200  # how many keys the auditor writes across all slots, to check that they survive
KEYS_PER_SLOT = 20  # extra keys for the audit in each slot that is moved
BATCH = 200


class Auditor:
    def __init__(self, workload: Workload) -> None:
        self.workload, self.cluster, self.history = workload, workload.cluster, workload.history
        # Preloaded keys that no client touches. They are written once, and again only if they were
        # lost.
        self.older_keys = ["older:%d" % number for number in range(SPREAD_KEYS)]
        self.older_keys += ["%s:%d" % (key_in_slot(slot, "older"), number)
                            for slot in workload.slots for number in range(KEYS_PER_SLOT)]
        self.writes_audited = 0

    def audit(self, is_last: bool = False) -> list[Shard]:
        """Reads the preloaded keys that no client touches, and the keys written since the last
        audit. The final audit reads all keys."""
        count = len(self.history.writes)
        keys = {write.key for write in self.history.writes[0 if is_last else self.writes_audited:]}
        self.writes_audited = count
        shards = self.cluster.retry(lambda: self.record(keys.union(self.older_keys)))
        missing = {copies.key for copies in self.history.audits[-1].copies
                   if not copies.primary}.intersection(self.older_keys)
        if missing and not is_last:
            self.cluster.retry(lambda: self.write_older(missing))
            shards = self.cluster.retry(lambda: self.record(missing))
        return shards

    def write_older(self, keys: Iterable[str]) -> None:
        for shard in self.cluster.healthy_shards():
            # No client uses the keys written here, and only audits read them. So the writes are
            # recorded without their replies.
            now = self.workload.now()
            writes = [Write(key, next(self.workload.values), shard.primary.index, now, now, UNKNOWN)
                      for key in sorted(keys) if shard.owns(key_slot(key))]
            self.history.writes.extend(writes)
            self.call_all(shard.primary, [("RPUSH", write.key, write.value) for write in writes])

    def call_all(self, node: Node, commands: list[Request]) -> list[Any]:
        replies = [reply for first in range(0, len(commands), BATCH)
                   for reply in self.workload.execute(node, commands[first:first + BATCH])]
        for reply in replies:
            if isinstance(reply, ReplyError):
                raise reply
        return replies

    def read_lists(self, node: Node, keys: list[str]) -> list[Values]:
        return list(map(values_of, self.call_all(node, [("LRANGE", key, 0, -1) for key in keys])))

    def record(self, keys: Iterable[str]) -> list[Shard]:
        shards = self.cluster.healthy_shards()
        start = self.workload.now()
        copies = [row for shard in shards for row in self.read_shard(
            shard, sorted(key for key in keys if shard.owns(key_slot(key))))]
        # Retry the audit if the cluster has changed. A busy machine can cause a failover at any
        # time, and the nodes of a shard may then hold different data.
        if self.cluster.healthy_shards() != shards:
            raise NotYet("the cluster changed during the audit")
        self.history.audits.append(Audit(start, copies))
        return shards

    def read_shard(self, shard: Shard, keys: list[str]) -> list[Copies]:
        before = self.read_lists(shard.primary, keys)
        offset = int(shard.primary.info("replication")["master_repl_offset"])

        def check_caught_up() -> None:
            info = shard.primary.info("replication")
            if info["role"] != "master":
                return  # the primary was replaced; record() detects that and rejects this audit
            for replica in shard.replicas:
                if replica_offset(replica, shard.primary) < offset:
                    raise NotYet("%s does not catch up with %s" % (replica, shard.primary))
            # Also wait until the primary has the replicas' acknowledgements: only then do the
            # voters consider a replica up to date. After a partition, TCP's backoff may hold up one
            # direction for much longer than the other.
            if sum(acked >= offset for acked in acknowledged_offsets(info)) < len(shard.replicas):
                raise NotYet("%s lacks the acknowledgement of a replica" % shard.primary)
        self.cluster.retry(check_caught_up)
        replicas = {replica.index: self.read_lists(replica, keys) for replica in shard.replicas}
        after = self.read_lists(shard.primary, keys)
        return [Copies(key, before[at], {node: lists[at] for node, lists in replicas.items()},
                       after[at]) for at, key in enumerate(keys)]
