/* Uncommitted writes by key, and the replies that depend on them.
 *
 * Keys are identified by their 64-bit hash alone, regardless of their database. That covers MOVE
 * and COPY, and a false match only makes a reader wait for one sync. */
#include "engine/wait/uncommitted.h"

#include "base/ensure.h"
#include "base/number_map.h"
#include "engine/internal.h"
#include "engine/multi.h"

#define MAP_CELLS_KEPT 4096

struct uncommitted_key {
    struct list_link link;
    uint64_t hash;
    uint64_t write;
};

struct uncommitted {
    enum uncommitted_tracking tracking;
    uint64_t last;
    uint64_t last_whole;
    uint64_t last_of_all; /* the last write that named no key: FLUSHALL, SWAPDB, FUNCTION LOAD */
    uint64_t committed;
    struct number_map by_hash;
    struct list keys; /* the keys with uncommitted writes, oldest write first; owned */

    /* The number of the last barrier (a point that the in-sync set must acknowledge) in the
     * replication stream. New synchronous replies wait for the next barrier. */
    uint64_t closed_barrier;
    uint64_t passed_barrier;
    time_ms next_expiry_ms; /* no TTL set by a command with a withheld reply ends before this */
    bool wants_barrier;
    bool has_throttled;
};

struct uncommitted *uncommitted_create(void)
{
    struct uncommitted *uncommitted = memory_alloc_zero(sizeof(*uncommitted));
    list_init(&uncommitted->keys);
    uncommitted->next_expiry_ms = TIME_NEVER;
    return uncommitted;
}

static void forget_until(struct uncommitted *uncommitted, uint64_t write)
{
    uncommitted->committed = MAX(uncommitted->committed, write);
    LIST_EACH(&uncommitted->keys, struct uncommitted_key, key, link)
    {
        if (key->write > write) return;
        number_map_remove(&uncommitted->by_hash, key->hash);
        list_remove(&key->link);
        memory_free_sized(key, sizeof(*key));
    }
    if (uncommitted->by_hash.capacity > MAP_CELLS_KEPT) number_map_fini(&uncommitted->by_hash);
}

void uncommitted_destroy(struct uncommitted *uncommitted)
{
    forget_until(uncommitted, uncommitted->last);
    number_map_fini(&uncommitted->by_hash);
    memory_free(uncommitted);
}

void engine_track_uncommitted(struct engine *engine, enum uncommitted_tracking tracking)
{
    engine->uncommitted->tracking = tracking;
    bool is_on = tracking == UNCOMMITTED_READS_AND_WRITES;
    if (is_on == ((engine->observers & OBSERVER_UNCOMMITTED) != 0)) return;
    engine->observers ^= OBSERVER_UNCOMMITTED;
    engine->plain.is_known = false;
}

uint64_t engine_last_write(const struct engine *engine, bool of_whole_requests)
{
    return of_whole_requests ? engine->uncommitted->last_whole : engine->uncommitted->last;
}

void engine_commit_writes(struct engine *engine, uint64_t write)
{
    ensure(write <= engine->uncommitted->last);
    forget_until(engine->uncommitted, write);
}

uint64_t engine_committed_write(const struct engine *engine)
{
    return engine->uncommitted->committed;
}

/* ---- calls -------------------------------------------------------------------------------- */

static uint64_t hash_of(const struct engine *engine, struct bytes key)
{
    return keyspace_key(engine->keyspace, 0, key).hash;
}

static void key_written(struct uncommitted *uncommitted, uint64_t hash)
{
    struct uncommitted_key *key = number_map_find(&uncommitted->by_hash, hash);
    if (key == NULL) {
        key = memory_alloc(sizeof(*key));
        *key = (struct uncommitted_key){ .hash = hash };
        number_map_put(&uncommitted->by_hash, hash, key);
    } else {
        list_remove(&key->link);
    }
    key->write = uncommitted->last;
    list_append(&uncommitted->keys, &key->link);
}

/* Stores the positions of the call's key arguments in engine->places, and returns their number. */
static uint32_t find_keys(struct engine *engine, const struct call *call)
{
    if (call->entry->key_shape == KEYS_ABSENT) return 0;
    bool are_found = keys_find(call->entry, call->argv, call->argc, &engine->places);
    return are_found ? engine->places.count : 0;
}

static uint64_t note_write(struct engine *engine, const struct call *call)
{
    struct uncommitted *uncommitted = engine->uncommitted;
    uint32_t count = find_keys(engine, call);
    uncommitted->last++;
    if (count == 0) uncommitted->last_of_all = uncommitted->last;
    for (uint32_t i = 0; i < count; i++) {
        const struct key_place *place = &engine->places.items[i];
        if (!(place->flags & KEY_RO))
            key_written(uncommitted, hash_of(engine, call->argv[place->index]));
    }
    return uncommitted->last;
}

static uint64_t last_write_seen(struct engine *engine, const struct call *call)
{
    const struct uncommitted *uncommitted = engine->uncommitted;
    if (uncommitted->committed == uncommitted->last) return 0;
    uint32_t count = find_keys(engine, call);
    /* A command that reads keys which its arguments do not name may have seen any write. That
     * applies to KEYS, SCAN and DBSIZE, and to SORT_RO with its BY and GET patterns. */
    if (count == 0 || strcmp(call->command->name, "sort_ro") == 0) return uncommitted->last;
    uint64_t write = uncommitted->last_of_all;
    for (uint32_t i = 0; i < count; i++) {
        uint64_t hash = hash_of(engine, call->argv[engine->places.items[i].index]);
        const struct uncommitted_key *key = number_map_find(&uncommitted->by_hash, hash);
        if (key != NULL) write = MAX(write, key->write);
    }
    return write;
}

/* Records the last write that the call's reply depends on. Scripts and transactions are tracked
 * through their individual calls. A write that changes nothing counts too: its reply, such as the 0
 * of SETNX, depends on earlier writes. */
void uncommitted_note_call(struct engine *engine, const struct call *call, struct session *caller)
{
    uint32_t flags = call->entry->flags | (multi_has_conditions(call) ? CMD_READ : 0);
    if (!(flags & (CMD_READ | CMD_WRITE)) || flags & CMD_RUNS) return;
    /* A slice of a write has no reply, but the replies of readers depend on it. */
    if (session_waits(call->session) && call->session->blocked.waiter->state == NULL) return;
    bool writes = flags & CMD_WRITE && !call->is_failed;
    uint64_t write = writes ? note_write(engine, call) : last_write_seen(engine, call);
    caller->uncommitted_write = MAX(caller->uncommitted_write, write);
}

/* Gives a write the next sequence number, so that its reply can wait until the write is committed.
 * Commands from the replication stream or the AOF get no reply, so they need no number. */
void uncommitted_note_write(struct engine *engine, const struct call *call, struct session *caller)
{
    struct uncommitted *uncommitted = engine->uncommitted;
    if (uncommitted->tracking != UNCOMMITTED_WRITES || call->is_failed) return;
    if (call->entry->flags & CMD_RUNS || session_waits(call->session)) return;
    if (caller->kind == SESSION_PRIMARY || caller->kind == SESSION_LOADING) return;
    caller->uncommitted_write = ++uncommitted->last;
}

void uncommitted_note_evicted(struct engine *engine, struct bytes key)
{
    engine->uncommitted->last++;
    key_written(engine->uncommitted, hash_of(engine, key));
}

/* ---- replies ------------------------------------------------------------------------------ */

/* A session's queue of replies that wait for a commit. The items before `first` are committed. */
struct uncommitted_replies {
    size_t first, count, capacity;
    /* The highest sequence numbers that any queued reply waits for: of a write, and of a barrier,
     * which is a point in the replication stream that the in-sync replicas must acknowledge. */
    uint64_t last_write, last_barrier;
    struct uncommitted_reply items[];
};

static struct uncommitted_reply *reply_add(struct session *session)
{
    struct uncommitted_replies *old = session->uncommitted;
    if (old == NULL || old->count == old->capacity) {
        size_t count = old != NULL ? old->count - old->first : 0;
        size_t capacity = 2 * count + 1;
        session->uncommitted = memory_alloc(sizeof(*old) + capacity * sizeof(old->items[0]));
        *session->uncommitted =
            (struct uncommitted_replies){ .count = count, .capacity = capacity };
        if (old != NULL) {
            session->uncommitted->last_write = old->last_write;
            session->uncommitted->last_barrier = old->last_barrier;
        }
        for (size_t i = 0; i < count; i++)
            session->uncommitted->items[i] = old->items[old->first + i];
        memory_free(old);
    }
    return &session->uncommitted->items[session->uncommitted->count++];
}

/* Merges a withheld reply into the session's record of the previous one if possible, so that a
 * pipeline of writes takes one allocation. */
static bool reply_join(struct session *session, const struct uncommitted_reply *reply)
{
    struct uncommitted_replies *replies = session->uncommitted;
    if (replies == NULL || replies->first == replies->count) return false;
    struct uncommitted_reply *last = &replies->items[replies->count - 1];
    if (last->turn != reply->turn || last->to != reply->from) return false;
    if (last->barrier != reply->barrier || last->expiry_ms != reply->expiry_ms) return false;
    last->to = reply->to;
    last->write = MAX(last->write, reply->write);
    last->count++;
    return true;
}

bool reply_depends_on(const struct engine *engine, const struct uncommitted_reply *reply,
                      enum dependency dependency)
{
    if (dependency == DEPENDS_ON_WRITE) return reply->write > engine->uncommitted->committed;
    if (dependency == DEPENDS_ON_EXPIRED) return reply->barrier == BARRIER_EXPIRED;
    return reply->barrier > engine->uncommitted->passed_barrier;
}

static bool is_uncommitted(const struct engine *engine, const struct uncommitted_reply *reply)
{
    return reply_depends_on(engine, reply, DEPENDS_ON_WRITE) ||
           reply_depends_on(engine, reply, DEPENDS_ON_BARRIER);
}

/* Returns the number of the barrier that a synchronous reply waits for: a point in the replication
 * stream that the in-sync set must acknowledge. A reply that the node supplies in a later turn gets
 * its barrier only then. */
static uint64_t take_barrier(struct engine *engine, struct session *session, bool has_reply)
{
    if (session->blocked.reason != BLOCK_HOST) session->needs_barrier = false;
    if (!has_reply) return 0;
    engine->uncommitted->wants_barrier = true;
    return engine->uncommitted->closed_barrier + 1;
}

void uncommitted_note_reply(struct engine *engine, struct session *session, uint64_t from)
{
    struct uncommitted_reply reply = { .from = from,
                                       .to = session_output_end(session),
                                       .write = session->uncommitted_write,
                                       .since_ms = engine->clock.now_ms,
                                       .expiry_ms = session->reply_expiry_ms,
                                       .turn = engine->turn,
                                       .count = 1 };
    session->uncommitted_write = 0;
    session->reply_expiry_ms = 0;
    engine->uncommitted->last_whole = MAX(engine->uncommitted->last_whole, reply.write);
    if (session->needs_barrier) reply.barrier = take_barrier(engine, session, reply.to > from);
    if (!is_uncommitted(engine, &reply) || reply.to <= reply.from) return;
    if (!reply_join(session, &reply)) *reply_add(session) = reply;
    if (reply.expiry_ms != 0)
        engine->uncommitted->next_expiry_ms =
            MIN(engine->uncommitted->next_expiry_ms, reply.expiry_ms);
    struct uncommitted_replies *replies = session->uncommitted;
    replies->last_write = MAX(replies->last_write, reply.write);
    replies->last_barrier = MAX(replies->last_barrier, reply.barrier);
}

const struct uncommitted_reply *session_first_uncommitted(const struct engine *engine,
                                                          struct session *session)
{
    struct uncommitted_replies *replies = session->uncommitted;
    if (replies == NULL) return NULL;
    for (; replies->first < replies->count; replies->first++)
        if (is_uncommitted(engine, &replies->items[replies->first]))
            return &replies->items[replies->first];
    memory_free(replies);
    session->uncommitted = NULL;
    return NULL;
}

bool session_depends_on(const struct engine *engine, const struct session *session,
                        enum dependency dependency)
{
    /* Callers must not pass DEPENDS_ON_EXPIRED. That dependency is recorded for each withheld
     * reply, and this function sees only a summary of all replies of the session. */
    ensure(dependency != DEPENDS_ON_EXPIRED);
    const struct uncommitted_replies *replies = session->uncommitted;
    if (replies == NULL) return false;
    struct uncommitted_reply all = { .write = replies->last_write,
                                     .barrier = replies->last_barrier };
    return reply_depends_on(engine, &all, dependency);
}

time_ms session_uncommitted_since_ms(const struct engine *engine, const struct session *session)
{
    const struct uncommitted_replies *replies = session->uncommitted;
    if (replies == NULL) return TIME_NEVER;
    for (size_t i = replies->first; i < replies->count; i++)
        if (is_uncommitted(engine, &replies->items[i])) return replies->items[i].since_ms;
    return TIME_NEVER;
}

/* Corrects the positions of the withheld replies in the session's output, after earlier replies
 * were replaced by errors. */
static void shift_replies(struct uncommitted_replies *replies, uint64_t old_end, uint64_t new_end)
{
    replies->last_write = replies->last_barrier = 0;
    for (size_t i = replies->first; i < replies->count; i++) {
        struct uncommitted_reply *reply = &replies->items[i];
        reply->from = new_end - (old_end - reply->from);
        reply->to = new_end - (old_end - reply->to);
        replies->last_write = MAX(replies->last_write, reply->write);
        replies->last_barrier = MAX(replies->last_barrier, reply->barrier);
    }
}

void session_fail_uncommitted(struct engine *engine, struct session *session,
                              enum dependency dependency, const char *error)
{
    uint64_t old_end = session_output_end(session);
    struct buffer old = { 0 };
    output_copy(&session->output, &old);
    output_consume(&session->output, old.size);
    size_t at = 0;
    const struct uncommitted_reply *reply;
    while ((reply = session_first_uncommitted(engine, session)) != NULL &&
           reply_depends_on(engine, reply, dependency)) {
        ensure(reply->from >= session->bytes_out + at);
        size_t from = reply->from - session->bytes_out;
        output_append(&session->output, bytes_of(old.data + at, from - at));
        for (uint32_t i = 0; i < reply->count; i++) resp_error(&session->writer, error);
        at = reply->to - session->bytes_out;
        session->uncommitted->first++;
    }
    output_append(&session->output, bytes_from(buffer_bytes(&old), at));
    buffer_fini(&old);
    if (reply != NULL) shift_replies(session->uncommitted, old_end, session_output_end(session));
}

/* ---- barriers ----------------------------------------------------------------------------- */

bool engine_wants_barrier(const struct engine *engine)
{
    return engine->uncommitted->wants_barrier;
}

uint64_t engine_close_barrier(struct engine *engine)
{
    engine->uncommitted->wants_barrier = false;
    return ++engine->uncommitted->closed_barrier;
}

void engine_pass_barriers(struct engine *engine, uint64_t barrier)
{
    struct uncommitted *uncommitted = engine->uncommitted;
    ensure(barrier > uncommitted->passed_barrier);
    ensure(barrier <= uncommitted->closed_barrier);
    uncommitted->passed_barrier = barrier;
    if (uncommitted->has_throttled) waits_wake(engine);
    uncommitted->has_throttled = false;
}

void engine_lose_barriers(struct engine *engine)
{
    engine->uncommitted->wants_barrier = false;
    LIST_EACH(&engine->sessions, struct session, session, link)
    {
        if (!session_depends_on(engine, session, DEPENDS_ON_BARRIER)) continue;
        struct uncommitted_replies *replies = session->uncommitted;
        replies->last_barrier = BARRIER_LOST;
        for (size_t i = replies->first; i < replies->count; i++)
            if (reply_depends_on(engine, &replies->items[i], DEPENDS_ON_BARRIER))
                replies->items[i].barrier = BARRIER_LOST;
    }
}

/* Marks a session's uncommitted replies that have expired, and returns the next expiry time. */
static time_ms expire_replies(const struct engine *engine, struct uncommitted_replies *replies,
                              time_ms now_ms)
{
    time_ms next_ms = TIME_NEVER;
    for (size_t i = replies->first; i < replies->count; i++) {
        struct uncommitted_reply *reply = &replies->items[i];
        if (reply->expiry_ms == 0 || reply->barrier >= BARRIER_EXPIRED) continue;
        if (!is_uncommitted(engine, reply)) continue;
        if (now_ms < reply->expiry_ms) {
            next_ms = MIN(next_ms, reply->expiry_ms);
            continue;
        }
        reply->barrier = BARRIER_EXPIRED;
        replies->last_barrier = MAX(replies->last_barrier, reply->barrier);
    }
    return next_ms;
}

/* `next_expiry_ms`, the earliest deadline of any withheld reply, may belong to a reply that has
 * since been committed. The scan of the sessions then finds nothing, but that happens at most once
 * per SYNCHRONOUS_EXPIRY_MIN_MS. */
void engine_expire_replies(struct engine *engine, time_ms now_ms)
{
    struct uncommitted *uncommitted = engine->uncommitted;
    if (now_ms < uncommitted->next_expiry_ms) return;
    uncommitted->next_expiry_ms = TIME_NEVER;
    LIST_EACH(&engine->sessions, struct session, session, link)
    {
        if (session->uncommitted == NULL) continue;
        time_ms next_ms = expire_replies(engine, session->uncommitted, now_ms);
        uncommitted->next_expiry_ms = MIN(uncommitted->next_expiry_ms, next_ms);
    }
}

uint64_t session_count_unconfirmed(const struct engine *engine, const struct session *session)
{
    const struct uncommitted_replies *replies = session->uncommitted;
    if (replies == NULL) return 0;
    uint64_t count = 0;
    for (size_t i = replies->first; i < replies->count; i++)
        if (reply_depends_on(engine, &replies->items[i], DEPENDS_ON_BARRIER))
            count += replies->items[i].count;
    return count;
}

bool uncommitted_throttles(struct engine *engine, struct session *session, size_t size_max)
{
    if (!session_depends_on(engine, session, DEPENDS_ON_BARRIER)) return false;
    const struct uncommitted_reply *first = session_first_uncommitted(engine, session);
    ensure(first != NULL);
    if (session_output_end(session) - first->from < size_max) return false;
    engine->uncommitted->has_throttled = true;
    return true;
}
