/* Plain requests: what nearly everything is, run with as few looks as there can be.
 *
 * A session without special wishes sends a row with one key, and nothing stands against it: then
 * all that refusal.c and execute.c would ask is answered by one test of the row's flags, made
 * ready once a turn, and one look at the slot's verdict. Whatever is not so goes the long way,
 * untouched; this file refuses nothing and answers no error. */
#include "base/ensure.h"
#include "engine/internal.h"
#include "engine/wait/uncommitted.h"

/* A log that wants to know of commands shorter than this has them measured one by one. Rows whose
 * work grows with their value are not plain, so what is takes far less. */
#define PLAIN_NOTABLE_NS 1000000

/* Flags of sessions that change nothing about how a request is run; SESSION_CAPA_REDIRECT does
 * where there is somebody to be redirected to, and rights are asked for apart. */
#define SESSION_HARMLESS                                                                           \
    (SESSION_UNIX | SESSION_TLS | SESSION_NO_EVICT | SESSION_READONLY | SESSION_CAPA_REDIRECT |    \
     SESSION_KNOWS_MULTI | SESSION_RESTRICTED | SESSION_SYNC_CHOSEN)

static inline bool session_is_plain(const struct session *session, uint32_t harmless)
{
    return !(session->flags & ~harmless) && session->kind == SESSION_CLIENT &&
           session->is_authenticated &&
           (session->subscriptions == NULL || !session_is_subscriber(session));
}

static uint32_t stops_of(const struct engine *engine)
{
    if (engine->observers != 0) return STOPS_ALL;
    /* What is shared among many commands cannot tell which of them took a few microseconds. */
    if (engine->notable.ns < PLAIN_NOTABLE_NS) return STOPS_ALL;
    return refusal_stops(engine);
}

static void plain_look(struct engine *engine)
{
    engine->plain.is_known = true;
    engine->plain.stops = stops_of(engine);
    engine->plain.harmless = SESSION_HARMLESS;
    if (engine->permit.redirect[0] != '\0') engine->plain.harmless &= ~SESSION_CAPA_REDIRECT;
    engine->plain.is_heard = propagation_is_heard(engine, &engine->plain.offset);
    engine->access.keeps_clock = false;
    engine->access.ignores_expiry = false;
    engine->access.may_expire = !engine->permit.is_replica && !engine->settings.is_importing;
}

static inline bool is_plain(struct engine *engine, const struct session *session,
                            const struct batch_item *item)
{
    const struct command_entry *entry = item->entry;
    if (!engine->plain.is_known) plain_look(engine);
    return entry != NULL && entry->is_plain && !(entry->flags & engine->plain.stops) &&
           engine->plain.stops != STOPS_ALL && item->key_index > 0 &&
           session_is_plain(session, engine->plain.harmless) &&
           command_takes(entry->command, item->argc);
}

/* Out of line, so that the usual session pays for the test of its flag and nothing else. */
static __attribute__((noinline)) bool has_permission(struct engine *engine,
                                                     const struct session *session,
                                                     const struct batch_item *item,
                                                     const struct bytes *argv)
{
    struct acl_request request = { item->entry, argv, item->argc, (uint32_t)session->db };
    return acl_check(engine, session->user, &request).reason == ACL_ALLOWED;
}

/* Keys may be evicted for it. */
static inline bool has_room(struct engine *engine, const struct command_entry *entry)
{
    if (!room_is_checked(engine) || !(entry->flags & CMD_DENY_OOM)) return true;
    room_check(engine);
    return !engine->room.is_lacking;
}

/* A row that was offered the session's buffer may have taken it. */
static void finish_changes(struct engine *engine, struct call *call, const struct batch_item *item,
                           uint64_t dirty)
{
    size_t size = item->plain_size;
    bool is_as_sent = size > 0 && engine->changes.count == 0 && !call->is_propagation_overridden &&
                      call->entry->flags & CMD_WRITE && batch_item_source(item) == NULL;
    if (is_as_sent)
        propagation_append_sent(engine, call,
                                bytes_of(item->feed->view.data + item->end - size, size));
    else
        call_finish_changes(engine, call, dirty);
}

/* As engine_run_call does it, but for a stream that nobody hears. */
static void run_row(struct engine *engine, struct call *call, const struct batch_item *item)
{
    uint64_t dirty = keyspace_dirty(engine->keyspace);
    bool is_heard = engine->plain.is_heard;
    if (is_heard) propagation_group_begin(engine);
    call->command->run(call);
    bool has_changed = keyspace_dirty(engine->keyspace) != dirty || call->is_changed;
    if (engine->changes.count > 0 || (has_changed && is_heard))
        finish_changes(engine, call, item, dirty);
    else if (has_changed)
        call->session->write_offset = engine->plain.offset;
    if (is_heard) propagation_group_end(engine);
}

/* A call with its one key, and the session that makes it. */
static inline void begin_plain(struct engine *engine, struct call *call, struct session *session,
                               const struct batch_item *item, const struct bytes *argv)
{
    const struct key *key = &engine->batch.keys[item->key_at];
    call_init(call, engine, session, item->entry, argv, item->argc);
    call->slot = engine->permit.is_cluster ? (int32_t)key->slot : -1;
    call->first_key = key;
    call->first_key_index = item->key_index;
    call->key_count = call->key_step = 1;
    session->active_ms = engine->clock.now_ms;
    session->command_count++;
    session->last_command = item->entry;
}

/* An element of our primary's stream, which needs no permit and gets no reply; whoever looks at
 * each command has it run the long way. */
static bool run_streamed(struct engine *engine, struct session *session, struct batch_item *item,
                         const struct bytes *argv)
{
    struct command_entry *entry = item->entry;
    if (entry == NULL || !entry->is_plain || item->key_index == 0) return false;
    if (engine->observers != 0 || engine->notable.ns < PLAIN_NOTABLE_NS) return false;
    if (!command_takes(entry->command, item->argc)) return false;
    struct call call;
    batch_keys_in(engine->keyspace, &engine->batch.keys[item->key_at], 1, session);
    begin_plain(engine, &call, session, item, argv);
    call.writer = &engine->nowhere_writer;
    /* Keys end when the primary says so. Who waited for a key may have run in between. */
    engine->access.keeps_clock = engine->access.may_expire = false;
    engine->access.ignores_expiry = true;

    uint64_t dirty = keyspace_dirty(engine->keyspace);
    engine->running = session;
    entry->command->run(&call);
    if (engine->changes.count > 0) call_finish_changes(engine, &call, dirty);
    engine->running = NULL;
    if (call.is_failed) entry->statistics.failed++;
    output_consume(&engine->nowhere, engine->nowhere.size);
    engine->counters.internal_commands++;
    item->ran_plain = true;
    return true;
}

bool engine_run_plain(struct engine *engine, struct session *session, struct batch_item *item,
                      const struct bytes *argv)
{
    if (!is_plain(engine, session, item))
        return session_is_stream(session) && run_streamed(engine, session, item, argv);
    struct command_entry *entry = item->entry;
    struct key *key = &engine->batch.keys[item->key_at];
    batch_keys_in(engine->keyspace, key, 1, session); /* first: the slot depends on the database */
    if (engine->permit.is_cluster && engine->permit.verdicts[key->slot] != SLOT_SERVED)
        return false;
    bool is_restricted = __builtin_expect(session->flags & SESSION_RESTRICTED, 0);
    if (is_restricted && !has_permission(engine, session, item, argv)) return false;
    if (!has_room(engine, entry)) return false;

    struct call call;
    begin_plain(engine, &call, session, item, argv);
    call.source = batch_item_source(item);
    if (entry->flags & CMD_WRITE && engine->permit.needs_lease) session_mark_write(engine, session);

    size_t output_before = session->output.size;
    engine->running = session;
    run_row(engine, &call, item);
    engine->running = NULL;

    size_t asked = item->end - item->feed->executed;
    size_t replied = session->output.size - output_before;
    uint64_t cost = feed_cost(item->feed, asked, replied);
    if (slot_samples_count(&engine->batch.samples, cost)) batch_item_sample(engine, item, cost);
    if (__builtin_expect(asked + replied >= engine->notable.bytes, 0)) {
        engine->request_bytes = asked;
        call_note(&call, 0, replied);
    }
    if (call.is_failed) entry->statistics.failed++;
    if (entry->flags & CMD_WRITE && engine->plain.is_heard) {
        uncommitted_note_write(engine, &call, session);
        if (session->uncommitted_write != 0)
            uncommitted_note_reply(engine, session, session_output_end(session) - replied);
    }
    session_finish_output(engine, session);
    item->ran_plain = true;
    return true;
}

void engine_measure_plain(struct engine *engine, struct batch_item *items, uint32_t count)
{
    uint32_t measured = 0;
    for (uint32_t i = 0; i < count; i++) measured += items[i].ran_plain;
    if (measured == 0) return;
    uint64_t now = engine->ticks();
    uint64_t share = (now - engine->ticks_last) / measured;
    engine->counters.command_ns += now - engine->ticks_last;
    engine->ticks_last = now;
    engine->counters.commands += measured;
    for (uint32_t i = 0; i < count;) {
        struct command_entry *entry = items[i].entry;
        uint32_t times = 0; /* a pipeline often repeats one command */
        for (; i < count && items[i].ran_plain && items[i].entry == entry; i++, times++)
            items[i].ran_plain = false;
        if (times == 0) { /* it went the long way */
            i++;
            continue;
        }
        entry->statistics.calls += times;
        entry->statistics.ticks += share * times;
        if (engine->settings.tracks_latency) latency_count(entry, share, times);
    }
}
