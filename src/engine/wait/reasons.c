/* The table of wait reasons.
 *
 * Rows without `decided_by` are checked by waits_find in the order of the enum, and the first one
 * that stops a request is its reason. A request is checked from the start each time it is woken,
 * so it can wait for several reasons in succession. */
#include "engine/wait/reasons.h"

#include "base/ensure.h"
#include "base/error_text.h"
#include "engine/command.h"

#define CHANGES (CMD_WRITE | CMD_MAY_REPLICATE)

/* clang-format off */
static const struct wait_row rows[WAIT_REASON_COUNT] = {
    [WAIT_SCRIPT] = {
        .name = "script", .decided_by = "busy_judge",
        .summary = "Scripts of other clients are running; after busy-reply-threshold the reply is "
                   "BUSY." },
    [WAIT_END_OF_TURN] = {
        .name = "end_of_turn", .decided_by = "waits_for_end",
        .summary = "The command runs after the writes of this event loop iteration were "
                   "propagated." },
    [WAIT_QUIESCE] = {
        .name = "quiesce", .stops = CMD_WRITE, .decided_by = "migration_locks_find",
        .summary = "Earlier writes and MIGRATE calls are finishing before a planned failover or a "
                   "shutdown." },
    [WAIT_KEY_MIGRATION] = {
        .name = "key_migration", .stops = CMD_WRITE, .decided_by = "migration_locks_find",
        .summary = "MIGRATE has sent the key, and the target has not answered yet." },
    [WAIT_SLOT_THROTTLE] = {
        .name = "slot_throttle", .stops = CMD_WRITE, .decided_by = "migration_locks_find",
        .summary = "A migrating slot is written faster than its target applies the changes." },
    [WAIT_SLOT_HANDOVER] = {
        .name = "slot_handover", .stops = CMD_WRITE, .decided_by = "migration_locks_find",
        .summary = "The target of a slot migration is applying the last changes." },
    /* WAIT_SLOT_UNDECIDED and WAIT_ASK_BARRIER also delay reads. Yet `.stops`, which takes commands
     * off the fast path, needs only CMD_WRITE: reads of migrating slots never take that path. */
    [WAIT_SLOT_UNDECIDED] = {
        .name = "slot_undecided", .stops = CMD_WRITE, .decided_by = "decide_slot",
        .summary = "The voters have not yet decided which node owns a migrated slot." },
    [WAIT_ASK_BARRIER] = {
        .name = "ask_barrier", .stops = CMD_WRITE, .decided_by = "delay_ask",
        .summary = "An ASK redirect is delayed until the replicas have the deletion of migrated "
                   "keys." },
    /* A primary without a lease makes requests wait for a new one, and fails them at the deadline
     * of WAIT_LEASE. While the primary has a lease, that deadline has no effect. */
    [WAIT_LEASE] = {
        .name = "lease", .decided_by = "decide_cluster",
        .timeout = TIMEOUT_FAILS, .error = error_cluster_down,
        .summary = "The primary has no valid lease and expects the voters to renew it." },
    [WAIT_VOTERS] = {
        .name = "voters", .stops = CMD_WRITE, .pauses = PAUSES_DATA,
        .summary = "Most voters have not answered a heartbeat, so a failover could lose the "
                   "write." },
    [WAIT_AOF_BACKLOG] = {
        .name = "aof_backlog", .stops = CMD_WRITE,
        .summary = "The AOF is too far behind the writes, or its base file is being written." },
    [WAIT_SNAPSHOT_BACKLOG] = {
        .name = "snapshot_backlog", .stops = CMD_WRITE, .pauses = PAUSES_DATA,
        .summary = "Memory is near the container's limit, and a snapshot has yet to write the old "
                   "values of changed keys." },
    [WAIT_SHUTDOWN] = {
        .name = "shutdown", .stops = CHANGES, .pauses = PAUSES_STREAM,
        .summary = "The node is shutting down." },
    /* A planned failover delays writes. In a cluster it can delay reads too: see await_handover in
     * refusal.c. */
    [WAIT_FAILOVER] = {
        .name = "failover", .stops = CHANGES, .pauses = PAUSES_STREAM, .timeout = TIMEOUT_ADMITS,
        .summary = "A planned failover is in progress." },
    [WAIT_CLIENT_PAUSE] = {
        .name = "client_pause", .stops = CHANGES, .pauses = PAUSES_DATA,
        .summary = "CLIENT PAUSE is in effect." },
    [WAIT_BACKUP_CUT] = {
        .name = "backup_cut", .stops = CHANGES, .pauses = PAUSES_DATA,
        .summary = "A backup is opening the snapshots of all shards at one moment." },
    [WAIT_INDEXING] = {
        .name = "indexing", .stops = CMD_WRITE, .decided_by = "waits_for_indexing",
        .summary = "The request writes to a search index that is behind its keys." },
    /* With too few in-sync replicas, a synchronous command waits until a deadline before it fails.
     * That gives replicas time to attach to a new primary or to reconnect. */
    [WAIT_COPIES] = {
        .name = "copies", .decided_by = "synchronous_admit", .timeout = TIMEOUT_FAILS,
        .error = error_few_copies,
        .summary = "A synchronous command expects in-sync replicas to connect." },
    [WAIT_BARRIER] = {
        .name = "barrier", .decided_by = "synchronous_admit",
        .summary = "The connection has too many synchronous replies that are not confirmed yet." },
    [WAIT_PROXY] = {
        .name = "proxy", .decided_by = "session_await_proxy",
        .summary = "A request on proxy-port waits for the replies to earlier ones, or for the "
                   "primaries to take a subscription." },
    [WAIT_READ_INDEX] = {
        .name = "read_index", .decided_by = "session_await_read_index",
        .summary = "A forwarded read waits until the primary confirms that this replica is "
                   "current." },
    [WAIT_KEYS] = {
        .name = "keys", .decided_by = "call_block_on_keys",
        .summary = "A command such as BLPOP or XREAD is blocked on keys." },
    [WAIT_ACKS] = {
        .name = "acks", .decided_by = "call_block",
        .summary = "WAIT or WAITAOF is waiting for acknowledgements." },
    [WAIT_DEFERRED_REPLY] = {
        .name = "deferred_reply", .decided_by = "call_block",
        .summary = "A command such as MIGRATE, CONFIG SET or SHUTDOWN is waiting for its result." },
};
/* clang-format on */

const struct wait_row *wait_row(enum wait_reason reason)
{
    ensure(reason > WAIT_NONE && reason < WAIT_REASON_COUNT);
    return &rows[reason];
}
