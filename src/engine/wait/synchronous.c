/* Admission of synchronous requests. One that could not be confirmed is refused before it runs, so
 * that its client knows the outcome. */
#include "engine/wait/synchronous.h"

#include "base/error_text.h"
#include "engine/internal.h"
#include "engine/multi.h"
#include "engine/wait/uncommitted.h"

#define USES_DATA (CMD_READ | CMD_WRITE | CMD_RUNS)

/* How often a request is rechecked while it waits because its client has too many withheld replies.
 * An acknowledgement by the in-sync set wakes the request too, but those replies may end as errors
 * instead. */
#define RECHECK_MS 100

void synchronous_session_begin(const struct engine *engine, struct session *session)
{
    session->flags &= ~(uint32_t)SESSION_SYNC;
    if (engine->permit.is_sync_default && session->kind == SESSION_CLIENT)
        session->flags |= SESSION_SYNC;
}

void engine_set_synchronous_default(struct engine *engine, bool is_default)
{
    if (engine->permit.is_sync_default == is_default) return;
    engine->permit.is_sync_default = is_default;
    LIST_EACH(&engine->sessions, struct session, session, link)
    {
        if (!(session->flags & SESSION_SYNC_CHOSEN)) synchronous_session_begin(engine, session);
    }
}

/* Whether the subcommand reads keys or function libraries although COMMAND INFO does not flag it as
 * a read. */
static bool is_listing(const struct command_entry *entry)
{
    static const char *const names[] = { "function|list", "function|dump", "cluster|getkeysinslot",
                                         "cluster|countkeysinslot" };
    for (size_t i = 0; i < COUNT_OF(names) && entry->parent != NULL; i++)
        if (strcmp(entry->name, names[i]) == 0) return true;
    return false;
}

/* Whether the command reads or writes data. An EXEC after WATCH counts even if nothing is queued,
 * since its reply tells whether the watched keys have changed. */
static bool uses_data(const struct call *call)
{
    const struct session *session = call->session;
    uint32_t flags = call->entry->flags;
    if (call_spans_shards(call)) return false; /* each shard confirms its own part */
    if (!(session->flags & SESSION_MULTI)) return flags & USES_DATA || is_listing(call->entry);
    if (!(flags & CMD_IS_EXEC) || session->flags & SESSION_DIRTY_EXEC) return false;
    if (session->queue_flags_any & USES_DATA || session->watch_count > 0) return true;
    if (multi_has_conditions(call)) return true;
    for (const struct queued_command *queued = session->queue_first; queued != NULL;
         queued = queued->next)
        if (is_listing(queued->entry)) return true;
    return false;
}

/* Scripts, commands without keys, and SORT with its patterns can read keys of any slot. */
static bool may_read_any_slot(const struct command_entry *entry)
{
    if (entry->flags & CMD_RUNS || strcmp(entry->command->name, "sort_ro") == 0) return true;
    return (entry->flags & USES_DATA && entry->key_shape == KEYS_ABSENT) || is_listing(entry);
}

static bool request_may_read_any_slot(const struct call *call)
{
    if (!(call->entry->flags & CMD_IS_EXEC)) return may_read_any_slot(call->entry);
    for (const struct queued_command *queued = call->session->queue_first; queued != NULL;
         queued = queued->next)
        if (may_read_any_slot(queued->entry)) return true;
    return call->session->watch_count > 0;
}

/* Returns why a synchronous read must wait, or WAIT_NONE. It waits while its slot is handed over to
 * another shard, which may accept writes before this node hears of it. The usual confirmation by
 * this node's replicas would not reveal the stale read, because they would still give it. */
static enum wait_reason find_slot_wait(const struct call *call, int32_t slot)
{
    const struct engine *engine = call->engine;
    if (wait_is_set(engine, WAIT_SLOT_UNDECIDED) && request_may_read_any_slot(call))
        return WAIT_SLOT_UNDECIDED;
    if (!wait_is_set(engine, WAIT_SLOT_HANDOVER)) return WAIT_NONE;
    bool is_locked = slot >= 0 && engine->migration_locks.slots[slot] == SLOT_LOCKED;
    return is_locked || request_may_read_any_slot(call) ? WAIT_SLOT_HANDOVER : WAIT_NONE;
}

/* Whether a synchronous request must wait. Even a read needs a barrier, a mark in the replication
 * stream that in-sync replicas acknowledge, so it waits like a write while none can be appended.
 * Reads also wait during WAIT_QUIESCE, so that the withheld replies can be sent first. */
static bool must_wait(const struct call *call, struct refusal *refusal)
{
    static const enum wait_reason reasons[] = { WAIT_QUIESCE, WAIT_SHUTDOWN, WAIT_FAILOVER };
    refusal->wait = find_slot_wait(call, refusal->slot);
    refusal->until_ms = TIME_NEVER;
    for (size_t i = 0; i < COUNT_OF(reasons) && refusal->wait == WAIT_NONE; i++) {
        refusal->until_ms = wait_until_ms(call->engine, reasons[i]);
        if (call->now_ms < refusal->until_ms) refusal->wait = reasons[i];
    }
    return refusal->wait != WAIT_NONE;
}

static const char *why_refused(const struct permit *permit)
{
    if (permit->sync == SYNC_NO_CONSENSUS) return error_sync_needs_consensus;
    if (permit->sync == SYNC_OFF) return error_sync_needs_copies;
    if (permit->is_replica) return error_sync_on_replica;
    return permit->sync == SYNC_SERVED ? NULL : wait_row(WAIT_COPIES)->error;
}

void synchronous_admit(const struct call *call, struct refusal *refusal)
{
    struct engine *engine = call->engine;
    const struct permit *permit = &engine->permit;
    if (!uses_data(call) || must_wait(call, refusal)) return;
    /* A primary without slots admits commands without keys, because clients send FLUSHALL or
     * FUNCTION LOAD to every primary. */
    if (permit->sync == SYNC_NO_SLOTS && refusal->slot < 0) return;

    /* A client that was just woken from a blocking command must not be made to wait again, because
     * all clients that are blocked behind it would have to wait too. */
    bool may_wait = engine->waiting.served == NULL;
    time_ms copies_until_ms = wait_until_ms(engine, WAIT_COPIES);
    const char *error = why_refused(permit);
    if (permit->sync == SYNC_LACKS_COPIES && may_wait && call->now_ms < copies_until_ms) {
        refusal->wait = WAIT_COPIES;
        refusal->until_ms = copies_until_ms;
    } else if (error != NULL) {
        bytes_to_text(bytes_text(error), refusal->text, sizeof(refusal->text));
        refusal->slot = -1; /* the error is no redirect, so EXEC reports it as EXECABORT */
    } else if (may_wait && uncommitted_throttles(engine, call->session, SYNCHRONOUS_WITHHELD_MAX)) {
        refusal->wait = WAIT_BARRIER;
        refusal->until_ms = call->now_ms + RECHECK_MS;
    } else {
        call->session->needs_barrier = true;
    }
}

void synchronous_note_expiry(const struct call *call, time_ms expiry_ms, bool is_conditional)
{
    struct session *caller = call->engine->running;
    if (caller == NULL || !caller->needs_barrier || expiry_ms <= call->wall_ms) return;
    bool is_alone = call->session == caller && !(caller->flags & SESSION_EXECUTING);
    if (is_alone && !is_conditional) return;
    /* Cap the TTL at about 25 days, so that the reply's deadline cannot overflow. The cap is
     * harmless, because no reply waits that long for replicas. */
    time_ms ttl_ms = MIN(expiry_ms - call->wall_ms, (time_ms)INT32_MAX);
    time_ms until_ms = call->now_ms + MAX(ttl_ms, (time_ms)SYNCHRONOUS_EXPIRY_MIN_MS);
    if (caller->reply_expiry_ms == 0 || until_ms < caller->reply_expiry_ms)
        caller->reply_expiry_ms = until_ms;
}
