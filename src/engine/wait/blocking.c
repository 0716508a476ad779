/* Waiting for keys: blocked, served, timed out, sent away. */
#include "base/ensure.h"
#include "engine/intercept.h"
#include "engine/internal.h"
#include "engine/wait/blocking.h"
#include "engine/wait/uncommitted.h"

static void count_waited(struct engine *engine, struct session *session)
{
    session->last_command->statistics.calls++;
    session->command_count++;
    engine->counters.commands++;
}

static void timed_out(struct engine *engine, struct session *session)
{
    count_waited(engine, session);
    if (session->blocked.is_muted) return;
    uint64_t from = session_output_end(session);
    resp_null_array(&session->writer);
    /* The null says that the keys had no element, which an unconfirmed write may have taken. */
    session->needs_barrier = session->flags & SESSION_SYNC;
    if (session->needs_barrier) uncommitted_note_reply(engine, session, from);
}

/* A call that waited in vain is a call like others to the logs, though only the time of its slices
 * and of its sleep counts (yield.h), and not what it waited for keys. */
void blocking_note_vain(struct engine *engine, struct session *session)
{
    struct waiter *waiter = session->blocked.waiter;
    if (waiter == NULL) return;
    waiter_end_sleep(engine, waiter);
    if (engine->settings.tracks_latency) latency_count(waiter->entry, waiter->spent_ns, 1);
    if (engine->notable.ns > waiter->spent_ns) return;
    struct call call = { .engine = engine,
                         .session = session,
                         .entry = waiter->entry,
                         .argc = waiter->argc,
                         .argv = waiter->argv,
                         .wall_ms = engine->clock.wall_ms };
    uint64_t values[COMMANDLOG_KINDS] = { [COMMANDLOG_SLOW] = waiter->spent_ns / 1000 };
    commandlog_note(&call, values);
}

bool call_block_on_keys(struct call *call, const struct block_wish *wish)
{
    struct engine *engine = call->engine;
    struct blocked *blocked = &call->session->blocked;
    if (blocked->waiter != NULL) {
        ensure(blocked->waiter == engine->waiting.served);
        blocked->waiter->is_waiting = true;
        return true;
    }
    if (!call_block(call, BLOCK_KEYS, wish->deadline_ms, timed_out)) return false;
    struct waiter *waiter = waiter_create(&engine->waiting, call, wish);
    waiter->is_asking = call->slot >= 0 && engine->permit.verdicts[call->slot] == SLOT_ARRIVING;
    blocked->waiter = waiter;
    blocked->is_muted = call->writer == &engine->nowhere_writer;
    call->session->held_bytes += waiter->memory;
    waiting_tell_kinds(&engine->waiting, engine->keyspace);
    return true;
}

void session_refuse_blocked(struct engine *engine, struct session *session, const char *error)
{
    bool is_muted = session->blocked.is_muted || session_takes_refusal(engine, session, error);
    if (session->blocked.waiter != NULL) session->needs_barrier = false;
    session_unblock(engine, session);
    count_waited(engine, session);
    session->last_command->statistics.rejected++;
    if (is_muted) return;
    engine_error(engine, &session->writer, error);
    session_has_output(engine, session);
}

/* --- to be served ------------------------------------------------------------------------ */

bool blocking_run_again(struct engine *engine, struct waiter *waiter)
{
    struct session *session = waiter->session;
    struct batch_item item = { .entry = waiter->entry, .argc = waiter->argc };
    if (waiter->is_asking) session->flags |= SESSION_ASKING;
    if (session->blocked.is_muted) session->flags |= SESSION_REPLY_SKIP;
    waiter->is_waiting = false;
    engine->waiting.served = waiter;
    engine->request_bytes = 0;
    enum executed executed = engine_run_request(engine, session, &item, waiter->argv);
    engine->waiting.served = NULL;
    session->flags &= ~(uint32_t)(SESSION_ASKING | SESSION_REPLY_SKIP);
    if (executed == MUST_WAIT) waiter->is_waiting = true;
    if (waiter->is_waiting) return executed != MUST_WAIT;
    session_unblock(engine, session);
    session->needs_barrier = false; /* its reply has taken the barrier */
    return true;
}

static bool may_be_served(struct engine *engine, const struct awaited_key *key,
                          const struct waiter *waiter)
{
    if (waiter->session->close != SESSION_STAYS || waiter->session->has_ended) return false;
    if (waiter->wakes_when_gone) return true;
    struct access access = { .wall_ms = engine->clock.wall_ms };
    struct key place = awaited_key_place(key, engine->keyspace);
    const struct entry *entry = keyspace_peek(engine->keyspace, &access, &place);
    return entry != NULL && entry_type(entry) == waiter->type;
}

/* A reader takes nothing away, so nothing is lost if its client is gone. */
static enum taker find_taker(struct engine *engine, const struct waiter *waiter)
{
    if (!waiter->session->is_relayed || !(waiter->entry->flags & CMD_WRITE)) return TAKER_PRESENT;
    if (engine->find_taker == NULL) return TAKER_PRESENT;
    return engine->find_taker(engine->host, waiter->session);
}

void engine_retry_waiters(struct engine *engine)
{
    engine->waiting.retry_ms = 0;
    waiting_withheld_ready(&engine->waiting);
}

/* False: somebody may not run now. */
static bool serve_key(struct engine *engine, struct awaited_key *key)
{
    LIST_EACH(&key->waits, struct key_wait, wait, link)
    {
        if (!may_be_served(engine, key, wait->waiter)) continue;
        enum taker taker = find_taker(engine, wait->waiter);
        if (taker != TAKER_PRESENT && !list_link_is_in(&key->withheld_link))
            list_append(&engine->waiting.withheld, &key->withheld_link);
        if (taker == TAKER_ASKED) break;
        if (taker == TAKER_PRESENT && !blocking_run_again(engine, wait->waiter)) return false;
    }
    return true;
}

void blocking_serve(struct engine *engine)
{
    struct waiting *waiting = &engine->waiting;
    if (coroutine_is_unfinished(&engine->runner.coroutine)) return;
    bool is_done = true;
    waiting->retry_ms = 0;
    while (is_done && !list_is_empty(&waiting->ready)) {
        struct awaited_key *key =
            CONTAINER_OF(waiting->ready.head.next, struct awaited_key, ready_link);
        list_remove(&key->ready_link);
        key->is_served = true;
        is_done = serve_key(engine, key);
        key->is_served = false;
        if (list_is_empty(&key->waits))
            awaited_key_drop(waiting, key);
        else if (!is_done)
            list_prepend(&waiting->ready, &key->ready_link);
    }
    waiting->is_ready = !list_is_empty(&waiting->ready);
    engine->plain.is_known = false;
}

/* In standalone client mode an application loses its connection and gets no error, as under
 * Sentinel. Every library connects again then, while an error to BRPOP ends a Celery worker. */
static void refuse_or_close(struct engine *engine, struct session *session, const char *error)
{
    bool is_application = engine->permit.hides_cluster && !session->has_cluster_view;
    if (is_application) session->blocked.is_muted = true;
    session_refuse_blocked(engine, session, error);
    if (is_application) session_close(engine, session, SESSION_CLOSES_FLUSHED);
}

/* Whatever it waits in, it waited for a primary. */
static void send_away(struct engine *engine, struct session *session)
{
    enum block_reason reason = session->blocked.reason;
    if (reason != BLOCK_KEYS && reason != BLOCK_WAIT) return;
    refuse_or_close(engine, session,
                    "UNBLOCKED force unblock from blocking operation, instance state "
                    "changed (master -> replica?)");
    session_close(engine, session, SESSION_CLOSES_FLUSHED);
}

void engine_send_waiting_away(struct engine *engine)
{
    LIST_EACH(&engine->sessions, struct session, session, link) send_away(engine, session);
}

void blocking_refuse_all(struct engine *engine, const char *error)
{
    LIST_EACH(&engine->waiting.waiters, struct waiter, waiter, link)
    {
        session_refuse_blocked(engine, waiter->session, error);
    }
}

void blocking_permit_changed(struct engine *engine)
{
    bool is_demoted = engine->permit.is_replica && !engine->waiting.was_replica;
    engine->waiting.was_replica = engine->permit.is_replica;
    if (!engine->permit.is_cluster) {
        if (is_demoted) engine_send_waiting_away(engine);
        if (!engine->permit.hides_cluster) return;
    }
    LIST_EACH(&engine->waiting.waiters, struct waiter, waiter, link)
    {
        struct refusal refusal;
        refusal_of_waiting(engine, waiter->session, waiter->entry->flags, waiter->slot, &refusal);
        if (refusal.text[0] != '\0') refuse_or_close(engine, waiter->session, refusal.text);
    }
}
