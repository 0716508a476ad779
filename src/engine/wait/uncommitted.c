/* Writes that are not safe yet, by key, and the replies that tell of them.
 *
 * Keys are known by their 64-bit hash alone, whatever their database: that covers MOVE and COPY,
 * and a mistake only makes a reader wait for one sync. */
#include "engine/wait/uncommitted.h"

#include "base/ensure.h"
#include "base/number_map.h"
#include "engine/internal.h"

#define MAP_CELLS_KEPT 4096

struct unsafe_key {
    struct list_link link;
    uint64_t hash;
    uint64_t write;
};

struct unsafe {
    enum unsafe_tracking tracking;
    uint64_t last;
    uint64_t last_whole;
    uint64_t last_of_all; /* the last write that named no key: FLUSHALL, SWAPDB, FUNCTION LOAD */
    uint64_t safe;
    struct number_map by_hash;
    struct list keys; /* owned; by their writes */
};

struct unsafe *unsafe_create(void)
{
    struct unsafe *unsafe = memory_alloc_zero(sizeof(*unsafe));
    list_init(&unsafe->keys);
    return unsafe;
}

static void forget_until(struct unsafe *unsafe, uint64_t write)
{
    unsafe->safe = MAX(unsafe->safe, write);
    LIST_EACH(&unsafe->keys, struct unsafe_key, key, link)
    {
        if (key->write > write) return;
        number_map_remove(&unsafe->by_hash, key->hash);
        list_remove(&key->link);
        memory_free_sized(key, sizeof(*key));
    }
    if (unsafe->by_hash.capacity > MAP_CELLS_KEPT) number_map_fini(&unsafe->by_hash);
}

void unsafe_destroy(struct unsafe *unsafe)
{
    forget_until(unsafe, unsafe->last);
    number_map_fini(&unsafe->by_hash);
    memory_free(unsafe);
}

void engine_track_unsafe(struct engine *engine, enum unsafe_tracking tracking)
{
    engine->unsafe->tracking = tracking;
    bool is_on = tracking == UNSAFE_READS_AND_WRITES;
    if (is_on == ((engine->observers & OBSERVER_UNSAFE) != 0)) return;
    engine->observers ^= OBSERVER_UNSAFE;
    engine->plain.is_known = false;
}

uint64_t engine_last_write(const struct engine *engine, bool of_whole_requests)
{
    return of_whole_requests ? engine->unsafe->last_whole : engine->unsafe->last;
}

void engine_writes_are_safe(struct engine *engine, uint64_t write)
{
    ensure(write <= engine->unsafe->last);
    forget_until(engine->unsafe, write);
}

uint64_t engine_safe_write(const struct engine *engine)
{
    return engine->unsafe->safe;
}

/* ---- calls -------------------------------------------------------------------------------- */

static uint64_t hash_of(const struct engine *engine, struct bytes key)
{
    return keyspace_key(engine->keyspace, 0, key).hash;
}

static void key_written(struct unsafe *unsafe, uint64_t hash)
{
    struct unsafe_key *key = number_map_find(&unsafe->by_hash, hash);
    if (key == NULL) {
        key = memory_alloc(sizeof(*key));
        *key = (struct unsafe_key){ .hash = hash };
        number_map_put(&unsafe->by_hash, hash, key);
    } else {
        list_remove(&key->link);
    }
    key->write = unsafe->last;
    list_append(&unsafe->keys, &key->link);
}

/* Into engine->places; how many. */
static uint32_t find_keys(struct engine *engine, const struct call *call)
{
    if (call->entry->key_shape == KEYS_ABSENT) return 0;
    bool are_found = keys_find(call->entry, call->argv, call->argc, &engine->places);
    return are_found ? engine->places.count : 0;
}

static uint64_t note_write(struct engine *engine, const struct call *call)
{
    struct unsafe *unsafe = engine->unsafe;
    uint32_t count = find_keys(engine, call);
    unsafe->last++;
    if (count == 0) unsafe->last_of_all = unsafe->last;
    for (uint32_t i = 0; i < count; i++) {
        const struct key_place *place = &engine->places.items[i];
        if (!(place->flags & KEY_RO))
            key_written(unsafe, hash_of(engine, call->argv[place->index]));
    }
    return unsafe->last;
}

static uint64_t last_write_seen(struct engine *engine, const struct call *call)
{
    const struct unsafe *unsafe = engine->unsafe;
    if (unsafe->safe == unsafe->last) return 0;
    uint32_t count = find_keys(engine, call);
    /* KEYS, SCAN and DBSIZE look at all keys, SORT_RO at those that its patterns make up. */
    if (count == 0 || strcmp(call->command->name, "sort_ro") == 0) return unsafe->last;
    uint64_t write = unsafe->last_of_all;
    for (uint32_t i = 0; i < count; i++) {
        uint64_t hash = hash_of(engine, call->argv[engine->places.items[i].index]);
        const struct unsafe_key *key = number_map_find(&unsafe->by_hash, hash);
        if (key != NULL) write = MAX(write, key->write);
    }
    return write;
}

/* Scripts and transactions are judged by their calls. A write that changes nothing counts too: its
 * answer (SETNX: 0) rests on what was written before. */
void unsafe_note_call(struct engine *engine, const struct call *call, struct session *caller)
{
    uint32_t flags = call->entry->flags;
    if (!(flags & (CMD_READ | CMD_WRITE)) || flags & CMD_RUNS || session_waits(call->session))
        return;
    bool writes = flags & CMD_WRITE && !call->is_failed;
    uint64_t write = writes ? note_write(engine, call) : last_write_seen(engine, call);
    caller->unsafe_write = MAX(caller->unsafe_write, write);
}

/* Nobody waits for the replies to a primary's stream. */
void unsafe_note_write(struct engine *engine, const struct call *call, struct session *caller)
{
    struct unsafe *unsafe = engine->unsafe;
    if (unsafe->tracking != UNSAFE_WRITES || call->is_failed) return;
    if (call->entry->flags & CMD_RUNS || session_waits(call->session)) return;
    if (caller->kind == SESSION_PRIMARY || caller->kind == SESSION_LOADING) return;
    caller->unsafe_write = ++unsafe->last;
}

void unsafe_note_evicted(struct engine *engine, struct bytes key)
{
    engine->unsafe->last++;
    key_written(engine->unsafe, hash_of(engine, key));
}

/* ---- replies ------------------------------------------------------------------------------ */

/* Those before `first` are safe. */
struct unsafe_replies {
    size_t first, count, capacity;
    struct unsafe_reply items[];
};

static struct unsafe_reply *reply_add(struct session *session)
{
    struct unsafe_replies *old = session->unsafe;
    if (old == NULL || old->count == old->capacity) {
        size_t count = old != NULL ? old->count - old->first : 0;
        size_t capacity = 2 * count + 1;
        session->unsafe = memory_alloc(sizeof(*old) + capacity * sizeof(old->items[0]));
        *session->unsafe = (struct unsafe_replies){ .count = count, .capacity = capacity };
        for (size_t i = 0; i < count; i++) session->unsafe->items[i] = old->items[old->first + i];
        memory_free(old);
    }
    return &session->unsafe->items[session->unsafe->count++];
}

/* A pipeline of writes takes one item, and one allocation. */
static bool reply_join(struct session *session, const struct unsafe_reply *reply)
{
    struct unsafe_replies *replies = session->unsafe;
    if (replies == NULL || replies->first == replies->count) return false;
    struct unsafe_reply *last = &replies->items[replies->count - 1];
    if (last->turn != reply->turn || last->to != reply->from) return false;
    last->to = reply->to;
    last->write = MAX(last->write, reply->write);
    last->count++;
    return true;
}

void unsafe_note_reply(struct engine *engine, struct session *session, uint64_t from)
{
    struct unsafe_reply reply = { .from = from,
                                  .to = session_output_end(session),
                                  .write = session->unsafe_write,
                                  .since_ms = engine->clock.now_ms,
                                  .turn = engine->turn,
                                  .count = 1 };
    session->unsafe_write = 0;
    engine->unsafe->last_whole = MAX(engine->unsafe->last_whole, reply.write);
    if (reply.write <= engine->unsafe->safe || reply.to <= reply.from) return;
    if (!reply_join(session, &reply)) *reply_add(session) = reply;
}

const struct unsafe_reply *session_first_unsafe(const struct engine *engine,
                                                struct session *session)
{
    struct unsafe_replies *replies = session->unsafe;
    if (replies == NULL) return NULL;
    for (; replies->first < replies->count; replies->first++)
        if (replies->items[replies->first].write > engine->unsafe->safe)
            return &replies->items[replies->first];
    memory_free(replies);
    session->unsafe = NULL;
    return NULL;
}

void session_fail_unsafe(struct engine *engine, struct session *session, const char *error)
{
    struct buffer old = { 0 };
    output_copy(&session->output, &old);
    output_consume(&session->output, old.size);
    size_t at = 0;
    for (const struct unsafe_reply *reply; (reply = session_first_unsafe(engine, session)) != NULL;
         session->unsafe->first++) {
        ensure(reply->from >= session->bytes_out + at);
        size_t from = reply->from - session->bytes_out;
        output_append(&session->output, bytes_of(old.data + at, from - at));
        for (uint32_t i = 0; i < reply->count; i++) resp_error(&session->writer, error);
        at = reply->to - session->bytes_out;
    }
    output_append(&session->output, bytes_from(buffer_bytes(&old), at));
    buffer_fini(&old);
}
