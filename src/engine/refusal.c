/* What stands against running a command here and now: first redirects, then the state of the
 * server, in Valkey's order: of two reasons clients see the same one.
 *
 * The plain cases (no cluster; one key in a slot that is served) are decided without a call.
 * Everything else may take its time. */
#include "base/ensure.h"
#include "base/error_text.h"
#include "base/number.h"
#include "engine/intercept.h"
#include "engine/internal.h"
#include "engine/multi.h"
#include "engine/room.h"
#include <stdarg.h>
#include <stdio.h>

static const char too_few_replicas[] = "NOREPLICAS Not enough good replicas to write.";

static void refuse(struct refusal *refusal, const char *text)
{
    bytes_to_text(bytes_text(text), refusal->text, sizeof(refusal->text));
}

__attribute__((format(printf, 2, 3))) static void refuse_format(struct refusal *refusal,
                                                                const char *format, ...)
{
    va_list list;
    va_start(list, format);
    vsnprintf(refusal->text, sizeof(refusal->text), format, list);
    va_end(list);
}

static void delay(struct refusal *refusal, enum wait_reason reason, time_ms until_ms)
{
    refusal->wait = reason;
    refusal->until_ms = until_ms;
}

/* Waits until the reason's deadline; after it, fails with the error of its row. */
static void delay_or_refuse(const struct call *call, enum wait_reason reason,
                            struct refusal *refusal)
{
    time_ms until_ms = wait_until_ms(call->engine, reason);
    if (call->now_ms >= until_ms && wait_row(reason)->timeout == TIMEOUT_FAILS)
        refuse(refusal, wait_row(reason)->error);
    else
        delay(refusal, reason, until_ms);
}

/* --- the slot of a command's keys -------------------------------------------------------- */

static void slot_add(struct slot_keys *keys, uint32_t slot)
{
    keys->count++;
    if (keys->slot < 0) keys->slot = (int32_t)slot;
    if (keys->slot != (int32_t)slot) keys->is_crossing = true;
}

static bool names_channels(const struct command *command)
{
    return command->keys != NULL && command->key_flags & KEY_IS_CHANNEL;
}

/* Can it use keys of the selected database that it does not name? */
static bool uses_whole_database(const struct command_entry *entry)
{
    if (entry->flags & CMD_RUNS) return true;
    return entry->key_shape == KEYS_ABSENT && entry->acl & ACL_KEYSPACE &&
           entry->flags & (CMD_READ | CMD_WRITE) && entry->command->databases == DATABASES_SELECTED;
}

uint32_t database_after(const struct keyspace *keyspace, uint32_t db,
                        const struct command_entry *entry, const struct bytes *argv, uint32_t argc)
{
    bool is_select = entry->command->databases == DATABASES_ARGUMENTS && argc == 2;
    int64_t next;
    if (!is_select || !number_parse(argv[1], &next)) return db;
    return keyspace_has_database(keyspace, next) ? (uint32_t)next : db;
}

/* A command that is being queued will run after the SELECTs that were queued before it. */
static uint32_t database_of(const struct call *call)
{
    const struct session *session = call->session;
    bool is_queued = session->flags & SESSION_MULTI && !(call->entry->flags & CMD_NOT_QUEUED);
    return (uint32_t)(is_queued ? session->queue_db : session->db);
}

static bool writes_to_closed(const struct permit *permit, uint32_t db, uint32_t flags)
{
    return permit->has_closed_databases && flags & (CMD_WRITE | CMD_MAY_REPLICATE) &&
           !(flags & CMD_PUBSUB) && database_set_contains(&permit->closed_databases, db);
}

/* Shard channels belong to no database, so they keep their own hash. */
static void slot_of_request(struct engine *engine, uint32_t db, const struct command_entry *entry,
                            const struct bytes *argv, uint32_t argc, struct slot_keys *keys)
{
    bool is_pinned = keyspace_is_pinned(engine->keyspace, db) && !names_channels(entry->command);
    uint32_t count_before = keys->count;
    keys->has_channel |= names_channels(entry->command);
    if (is_pinned && uses_whole_database(entry)) {
        slot_add(keys, pinned_slot(db));
    } else if (entry->key_shape != KEYS_ABSENT && keys_find(entry, argv, argc, &engine->places)) {
        const struct key_place *places = engine->places.items;
        for (uint32_t i = 0; i < engine->places.count && !keys->is_crossing; i++)
            slot_add(keys, is_pinned ? pinned_slot(db) : key_slot(argv[places[i].index]));
    }
    if (keys->count == count_before) return;
    keys->is_pinned |= is_pinned;
    keys->is_closed |= writes_to_closed(&engine->permit, db, entry->flags);
}

struct slot_keys refusal_slot_of(struct engine *engine, uint32_t db,
                                 const struct command_entry *entry, const struct bytes *argv,
                                 uint32_t argc)
{
    struct slot_keys keys = { .slot = -1 };
    slot_of_request(engine, db, entry, argv, argc, &keys);
    return keys;
}

/* What was queued is taken together when EXEC comes, as Valkey does it. */
static struct slot_keys slot_find(struct engine *engine, const struct call *call)
{
    struct slot_keys keys = { .slot = -1 };
    uint32_t db = database_of(call);
    if (call->first_key_index > 0 && call->entry->key_shape == KEYS_ONE &&
        call->first_key->db == db && !keyspace_is_pinned(engine->keyspace, db)) {
        slot_add(&keys, call->first_key->slot);
        keys.is_closed = writes_to_closed(&engine->permit, db, call->entry->flags);
    } else if (call->command->flags & CMD_IS_EXEC) {
        slot_of_request(engine, db, call->entry, call->argv, call->argc, &keys); /* conditions */
        for (struct queued_command *queued = call->session->queue_first; queued != NULL;
             queued = queued->next) {
            slot_of_request(engine, db, queued->entry, queued->argv, queued->argc, &keys);
            db = database_after(engine->keyspace, db, queued->entry, queued->argv, queued->argc);
        }
    } else {
        slot_of_request(engine, db, call->entry, call->argv, call->argc, &keys);
    }
    return keys;
}

struct slot_keys refusal_slot_of_call(const struct call *call)
{
    return slot_find(call->engine, call);
}

static uint32_t missing_of_request(struct engine *engine, uint32_t db,
                                   const struct command_entry *entry, const struct bytes *argv,
                                   uint32_t argc)
{
    uint32_t missing = 0;
    if (entry->key_shape == KEYS_ABSENT) return 0;
    if (!keys_find(entry, argv, argc, &engine->places)) return 0;
    for (uint32_t i = 0; i < engine->places.count; i++) {
        struct key key = keyspace_key(engine->keyspace, db, argv[engine->places.items[i].index]);
        if (keyspace_peek(engine->keyspace, &engine->access, &key) == NULL) missing++;
    }
    return missing;
}

/* How many of the keys are not here: asked only while a slot is on its way. */
static uint32_t count_missing(struct engine *engine, const struct call *call)
{
    uint32_t db = database_of(call);
    uint32_t missing = missing_of_request(engine, db, call->entry, call->argv, call->argc);
    if (!(call->command->flags & CMD_IS_EXEC)) return missing;
    for (struct queued_command *queued = call->session->queue_first; queued != NULL;
         queued = queued->next) {
        missing += missing_of_request(engine, db, queued->entry, queued->argv, queued->argc);
        db = database_after(engine->keyspace, db, queued->entry, queued->argv, queued->argc);
    }
    return missing;
}

/* `first` has no data until a key was seen. */
static bool request_has_other_key(struct engine *engine, const struct command_entry *entry,
                                  const struct bytes *argv, uint32_t argc, struct bytes *first)
{
    if (!keys_find(entry, argv, argc, &engine->places)) return false;
    for (uint32_t i = 0; i < engine->places.count; i++) {
        struct bytes key = argv[engine->places.items[i].index];
        if (first->data == NULL) *first = key;
        if (!bytes_equal(*first, key)) return true;
    }
    return false;
}

/* One key that is named twice, as by INCR and EXPIRE in a transaction, is never at both ends. */
static bool has_several_keys(struct engine *engine, const struct call *call)
{
    struct bytes first = { 0 };
    if (request_has_other_key(engine, call->entry, call->argv, call->argc, &first)) return true;
    if (!(call->command->flags & CMD_IS_EXEC)) return false;
    for (struct queued_command *queued = call->session->queue_first; queued != NULL;
         queued = queued->next)
        if (request_has_other_key(engine, queued->entry, queued->argv, queued->argc, &first))
            return true;
    return false;
}

/* --- redirects --------------------------------------------------------------------------- */

static void redirect(const struct permit *permit, const struct session *session, const char *word,
                     int32_t slot, uint16_t owner, struct refusal *refusal)
{
    ensure(owner < permit->endpoint_count);
    const char *text = permit->endpoints[owner].texts[session->endpoint_kind];
    refuse_format(refusal, "%s %d %s", word, slot, text);
}

/* Asked of requests that have a slot. A transaction is so if only channels have given it one. */
static bool is_shard_pubsub(const struct call *call)
{
    if (!(call->command->flags & CMD_IS_EXEC)) return names_channels(call->command);
    if (call->session->queue_flags_any & CMD_WRITE || multi_has_conditions(call)) return false;
    for (const struct queued_command *queued = call->session->queue_first; queued != NULL;
         queued = queued->next)
        if (queued->entry->key_shape != KEYS_ABSENT && !names_channels(queued->entry->command))
            return false;
    return true;
}

/* A replica may lag, so it answers no synchronous read. */
static bool accepts_stale_reads(const struct session *session)
{
    return (session->flags & (SESSION_READONLY | SESSION_SYNC)) == SESSION_READONLY;
}

/* Migrating away: keys that are gone already are asked for at the new owner. */
static void decide_migrating(struct engine *engine, const struct call *call,
                             const struct slot_keys *keys, struct refusal *refusal)
{
    const struct permit *permit = &engine->permit;
    /* The slot was opened before the database was pinned, so that is empty. It must stay so: the
     * tool that ends the migration would leave its keys behind. */
    if (keys->is_pinned) {
        refuse(refusal, error_pinned_slot_open);
        return;
    }
    if (call->command->flags & CMD_IS_MIGRATE || is_shard_pubsub(call)) return;
    uint32_t missing = count_missing(engine, call);
    if (missing == 0) return;
    if (missing < keys->count)
        refuse(refusal, "TRYAGAIN Multiple keys request during rehashing of slot");
    else
        redirect(permit, call->session, "ASK", keys->slot, permit->routes[keys->slot].target,
                 refusal);
}

static void decide_slot(struct engine *engine, const struct call *call, uint32_t flags,
                        const struct slot_keys *keys, struct refusal *refusal)
{
    const struct permit *permit = &engine->permit;
    const struct session *session = call->session;
    bool is_asking = session->flags & SESSION_ASKING || flags & CMD_ASKING;
    /* The messages of a shard channel reach the whole shard. But a proxy's subscriber hears only
     * the node that publishes, and waits for no link to a replica. */
    bool reads_replica = (accepts_stale_reads(session) && !(flags & CMD_WRITE)) ||
                         (is_shard_pubsub(call) && session->intercept.origin != ORIGIN_HOP);

    switch ((enum slot_verdict)permit->verdicts[keys->slot]) {
    case SLOT_UNASSIGNED: refuse(refusal, error_slot_unserved); return;
    case SLOT_SERVED: return;
    case SLOT_MIGRATING_AWAY: decide_migrating(engine, call, keys, refusal); return;
    case SLOT_ARRIVING:
        if (keys->is_pinned) break;
        if (flags & CMD_IS_MIGRATE) return;
        /* A target that was replaced may still get ASK, and its data may be far behind. */
        if (!is_asking || (permit->is_replica && !reads_replica)) break;
        if (keys->count > 1 && has_several_keys(engine, call) && count_missing(engine, call) > 0)
            refuse(refusal, "TRYAGAIN Multiple keys request during rehashing of slot");
        return;
    case SLOT_SHARD:
        if (reads_replica) return;
        break;
    case SLOT_SHARD_MIGRATING:
        if (!reads_replica) break;
        decide_migrating(engine, call, keys, refusal);
        return;
    case SLOT_WAIT: delay(refusal, WAIT_SLOT_UNDECIDED, TIME_NEVER); return;
    case SLOT_ELSEWHERE: break;
    }
    if (keys->is_pinned &&
        database_set_contains(&permit->unpinned_at_owner, pinned_database_of((uint32_t)keys->slot)))
        refuse(refusal, error_pinned_differs);
    else
        redirect(permit, session, "MOVED", keys->slot, permit->routes[keys->slot].owner, refusal);
}

static const char read_only_replica[] = "READONLY You can't write against a read only replica.";

/* While it waits it needs no key, so a slot on its way is no reason to go; a cluster that is down
 * lets nobody write what it waits for. */
void refusal_of_waiting(struct engine *engine, const struct session *session, uint32_t flags,
                        int32_t slot, struct refusal *refusal)
{
    const struct permit *permit = &engine->permit;
    refusal->text[0] = '\0';
    if (permit->hides_cluster) {
        const char *why = refusal_why_unserved(permit, flags & CMD_WRITE);
        if (why != NULL) refusal_set_unserved(refusal, flags & CMD_WRITE, why);
        return;
    }
    if (slot < 0) return;
    bool reads_replica = accepts_stale_reads(session) && !(flags & CMD_WRITE);
    if (permit->not_serving != NULL) {
        refuse(refusal, permit->not_serving);
        return;
    }
    if (permit->is_cluster_down) {
        refuse(refusal, error_cluster_down);
        return;
    }
    switch ((enum slot_verdict)permit->verdicts[slot]) {
    case SLOT_SERVED:
    case SLOT_MIGRATING_AWAY:
    case SLOT_ARRIVING:
    case SLOT_WAIT:
        if (permit->is_standby && flags & CMD_WRITE) refuse(refusal, read_only_replica);
        return;
    case SLOT_UNASSIGNED: refuse(refusal, error_slot_unserved); return;
    case SLOT_SHARD:
    case SLOT_SHARD_MIGRATING:
        if (reads_replica) return;
        break;
    case SLOT_ELSEWHERE: break;
    }
    redirect(permit, session, "MOVED", slot, permit->routes[slot].owner, refusal);
}

/* A lease that was only just lost, or is only just to be had, is worth waiting for. */
static void lack_lease(const struct call *call, struct refusal *refusal)
{
    delay_or_refuse(call, WAIT_LEASE, refusal);
}

/* The request is looked at again now and then: the cluster may be down by then. */
static void delay_ask(const struct call *call, struct refusal *refusal)
{
    if (!wait_is_set(call->engine, WAIT_ASK_BARRIER) || strncmp(refusal->text, "ASK ", 4) != 0)
        return;
    refusal->text[0] = '\0';
    delay(refusal, WAIT_ASK_BARRIER, call->now_ms + 100);
}

/* A primary that has paused for a planned failover has released its voters, so its successor may
 * write before this node hears of it. Reads wait for the outcome, as writes do. */
static void await_handover(const struct call *call, struct refusal *refusal)
{
    if (!call->engine->permit.reads_need_lease) return;
    time_ms until_ms = call->engine->waits.until_ms[WAIT_FAILOVER];
    if (call->now_ms < until_ms) delay(refusal, WAIT_FAILOVER, until_ms);
}

bool call_spans_shards(const struct call *call)
{
    const struct session *session = call->session;
    if (!(call->entry->flags & CMD_NAMES_INDEX) || session->kind != SESSION_CLIENT) return false;
    if (session->flags & (SESSION_EXECUTING | SESSION_MULTI)) return false;
    if (session->intercept.origin == ORIGIN_PROXY_PORT) return true;
    const struct permit *permit = &call->engine->permit;
    bool is_pinned = keyspace_is_pinned(call->keyspace, (uint32_t)session->db);
    if (permit->is_sharded && !is_pinned) return true;
    /* A replica of the index's one shard coordinates, so that any copy can answer. */
    uint32_t slot = is_pinned ? pinned_slot((uint32_t)session->db) : 0;
    return permit->is_cluster && permit->spreads_queries && permit->verdicts[slot] == SLOT_SHARD &&
           !(call->entry->flags & CMD_WRITE) && session->intercept.origin == ORIGIN_DIRECT;
}

/* Returns the slot that stands for the index that a client's request names, or -1. It sends the
 * client from a replica to the primary, and makes the request need a lease and a cluster that is
 * up. It is no key's slot, so a transaction may use an index beside the keys of any slot. */
static int32_t slot_of_index(const struct call *call)
{
    const struct session *session = call->session;
    if (session->kind != SESSION_CLIENT || call_spans_shards(call)) return -1;
    const struct bytes *name = NULL;
    if (call->entry->flags & CMD_NAMES_INDEX) name = &call->argv[command_index_place(call->entry)];
    if (call->entry->flags & CMD_IS_EXEC && session->queue_flags_any & CMD_NAMES_INDEX) {
        const struct queued_command *queued = session->queue_first;
        while (!(queued->entry->flags & CMD_NAMES_INDEX)) queued = queued->next;
        name = &queued->argv[command_index_place(queued->entry)];
    }
    if (name == NULL) return -1;
    uint32_t db = database_of(call);
    uint32_t slot = keyspace_is_pinned(call->keyspace, db) ? pinned_slot(db) : key_slot(*name);
    /* The proxy sends a request without keys to any primary, and would do so again. */
    bool is_elsewhere = call->engine->permit.verdicts[slot] == SLOT_ELSEWHERE;
    return is_elsewhere && call_origin(call) == ORIGIN_HOP ? -1 : (int32_t)slot;
}

static void decide_cluster(struct engine *engine, const struct call *call, uint32_t flags,
                           struct refusal *refusal)
{
    const struct permit *permit = &engine->permit;
    bool is_write = flags & CMD_WRITE;
    bool has_lease = permit_has_lease(permit, call->now_ms);
    struct slot_keys keys = slot_find(engine, call);
    const struct interception *intercept = &call->session->intercept;
    if (keys.slot < 0 && intercept->has_slot) slot_add(&keys, intercept->slot);
    refusal->slot = keys.slot;
    if (keys.slot < 0) keys.slot = slot_of_index(call);
    /* A script that does not say whether it writes cannot wait once it has begun. */
    bool may_write = flags & (CMD_RUNS | CMD_IS_EXEC) && flags & CMD_MAY_REPLICATE;
    if (may_write && !has_lease && !permit->is_replica &&
        call->now_ms < wait_until_ms(engine, WAIT_LEASE))
        lack_lease(call, refusal);

    if (keys.slot < 0) {
        if (is_write && !has_lease && !permit->is_replica) lack_lease(call, refusal);
        /* A script may read keys that it has not declared. */
        uint32_t queued = flags & CMD_IS_EXEC ? call->session->queue_flags_any : 0;
        if ((flags | queued) & CMD_RUNS && refusal->text[0] == '\0') await_handover(call, refusal);
        return;
    }
    refusal->is_crossing = keys.is_crossing;
    if (keys.is_crossing) {
        refuse(refusal, "CROSSSLOT Keys in request don't hash to the same slot");
        return;
    }
    if (permit->not_serving != NULL) {
        refuse(refusal, permit->not_serving);
        return;
    }
    if (permit->is_cluster_down && permit->verdicts[keys.slot] != SLOT_UNASSIGNED) {
        if (is_shard_pubsub(call)) {
            if (!permit->shard_pubsub_while_down) refuse(refusal, error_cluster_down);
        } else if (!permit->reads_while_down) {
            refuse(refusal, error_cluster_down);
        } else if (is_write) {
            refuse(refusal, error_cluster_down_reads);
        }
        if (refusal->text[0] != '\0') return;
    }
    decide_slot(engine, call, flags, &keys, refusal);
    if (refusal->text[0] == '\0' && keys.is_closed) refuse(refusal, error_pinned_differs);
    bool needs_lease = is_write || (permit->reads_need_lease && !is_shard_pubsub(call));
    if (refusal->text[0] == '\0' && needs_lease && !has_lease) lack_lease(call, refusal);
    if (refusal->text[0] == '\0' && needs_lease) await_handover(call, refusal);
}

/* --- standalone client mode -------------------------------------------------------------- */

const char *refusal_why_unserved(const struct permit *permit, bool is_write)
{
    if (permit->not_serving != NULL) return permit->not_serving + strlen("CLUSTERDOWN ");
    if (permit->lacks_slots != NULL) return permit->lacks_slots;
    /* A replica that has lost its primary goes by replica-serve-stale-data. */
    if (!permit->is_cluster_down || permit->is_replica) return NULL;
    return is_write || !permit->reads_while_down ? why_no_quorum : NULL;
}

/* Clients of a standalone server know no CLUSTERDOWN. READONLY makes them look for the primary
 * again, and MASTERDOWN is what they hear from a replica that cannot serve reads. */
void refusal_set_unserved(struct refusal *refusal, bool is_write, const char *why)
{
    refuse_format(refusal, "%s %s", is_write ? "READONLY" : "MASTERDOWN", why);
}

bool call_sees_primary(const struct call *call)
{
    const struct permit *permit = &call->engine->permit;
    if (call_origin(call) != ORIGIN_DIRECT) return !permit->is_standby;
    if (permit->is_replica) return false;
    if (!permit->hides_cluster || call->session->has_cluster_view) return true;
    return refusal_why_unserved(permit, true) == NULL &&
           (permit_has_lease(permit, call->now_ms) ||
            call->now_ms < wait_until_ms(call->engine, WAIT_LEASE));
}

/* Tools ask a node without a place for DBSIZE, and give it functions, before they add it. */
static bool prepares_node(const struct call *call, uint32_t flags)
{
    const struct permit *permit = &call->engine->permit;
    return call->session->has_cluster_view && permit->lacks_slots != NULL && !permit->needs_lease &&
           call->entry->key_shape == KEYS_ABSENT && !(flags & (CMD_RUNS | CMD_IS_EXEC));
}

/* No slot tells which commands use the data, so their flags do: DBSIZE and FLUSHALL are guarded
 * like GET and SET. So is PUBLISH, whose message travels in the replication stream. */
static void decide_standalone(const struct call *call, uint32_t flags, struct refusal *refusal)
{
    const struct permit *permit = &call->engine->permit;
    if (flags & CMD_IS_EXEC) flags |= call->session->queue_flags_any & CMD_RUNS;
    if (flags & CMD_ADMIN) flags &= ~(uint32_t)CMD_MAY_REPLICATE;
    if (!(flags & (CMD_READ | CMD_WRITE | CMD_RUNS | CMD_MAY_REPLICATE))) return;
    if (permit->is_loading && !permit->is_loading_beside) return; /* LOADING says more */
    if (prepares_node(call, flags)) return;

    bool may_write = flags & CMD_WRITE || (flags & CMD_MAY_REPLICATE && !(flags & CMD_READ));
    const char *why = refusal_why_unserved(permit, may_write);
    if (why != NULL) {
        refusal_set_unserved(refusal, may_write, why);
        return;
    }
    if (permit->is_replica) return;
    bool is_awaited = call->now_ms < wait_until_ms(call->engine, WAIT_LEASE);
    /* A script that does not say whether it writes cannot wait once it has begun. */
    bool wants_lease = may_write || permit->reads_need_lease ||
                       (flags & CMD_MAY_REPLICATE && is_awaited);
    if (wants_lease && !permit_has_lease(permit, call->now_ms)) {
        if (is_awaited)
            lack_lease(call, refusal);
        else
            refusal_set_unserved(refusal, may_write, why_no_lease);
    }
    if (refusal->text[0] == '\0') await_handover(call, refusal);
}

/* --- one slot ---------------------------------------------------------------------------- */

static void decide_lone_slot(const struct call *call, unsigned slot, struct refusal *refusal)
{
    struct slot_keys keys = { .slot = (int32_t)slot, .count = 1 };
    refusal->text[0] = '\0';
    refusal->wait = WAIT_NONE;
    if (call->engine->permit.is_cluster)
        decide_slot(call->engine, call, call->entry->flags, &keys, refusal);
}

bool refusal_serves(struct engine *engine, const struct call *call, const struct slot_keys *keys)
{
    struct refusal refusal;
    refusal.text[0] = '\0';
    refusal.wait = WAIT_NONE;
    decide_slot(engine, call, call->entry->flags, keys, &refusal);
    return refusal.text[0] == '\0';
}

bool call_slot_is_served(struct call *call, unsigned slot)
{
    struct refusal refusal;
    decide_lone_slot(call, slot, &refusal);
    if (refusal.text[0] == '\0') return true;
    reply_error(call, refusal.text);
    return false;
}

bool call_is_slot_here(const struct call *call, unsigned slot)
{
    struct refusal refusal;
    /* The proxy follows no ASK, and so would miss the keys that have left. */
    if (call_origin(call) == ORIGIN_HOP) return call->engine->permit.verdicts[slot] == SLOT_SERVED;
    decide_lone_slot(call, slot, &refusal);
    return refusal.text[0] == '\0' && refusal.wait == WAIT_NONE;
}

/* --- the state of the server ------------------------------------------------------------- */

static bool session_is_listener(const struct session *session)
{
    return session->flags & SESSION_MONITOR || session->kind == SESSION_REPLICA;
}

static bool is_barred_subscriber(const struct session *session, uint32_t flags)
{
    return session->writer.protocol == 2 && session_is_subscriber(session) &&
           !(flags & CMD_IN_PUBSUB);
}

bool refusal_of_subscriber(const struct call *call, struct refusal *refusal)
{
    if (!is_barred_subscriber(call->session, call->entry->flags)) return false;
    refuse_format(refusal,
                  "ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT "
                  "/ RESET are allowed in this context",
                  call->entry->name);
    return true;
}

static bool is_in_order(const struct engine *engine)
{
    const struct permit *permit = &engine->permit;
    return !permit->is_loading && !permit->is_stale && permit->not_serving == NULL &&
           !permit->is_cluster_down && permit->not_admitting == NULL &&
           permit->lacks_slots == NULL && !restore_mark_is_closed(&permit->restore_mark) &&
           !coroutine_is_unfinished(&engine->runner.coroutine);
}

bool engine_takes_reads(const struct engine *engine)
{
    return is_in_order(engine) && waits_find(engine, CMD_READ) == WAIT_NONE;
}

uint32_t refusal_stops(const struct engine *engine)
{
    const struct permit *permit = &engine->permit;
    if (!is_in_order(engine)) return STOPS_ALL;
    uint32_t stops = engine->waits.mask;
    if (permit->misconf != NULL) stops |= CMD_WRITE | CMD_IN_MISCONF;
    if (permit->is_replica || permit->lacks_replicas || permit->has_closed_databases)
        stops |= CMD_WRITE;
    if (!permit_has_lease(permit, engine->clock.now_ms))
        stops |= permit->reads_need_lease ? CMD_WRITE | CMD_READ : CMD_WRITE;
    if (engine->room.is_lacking) stops |= CMD_DENY_OOM;
    return stops;
}

const char *engine_why_no_writes(const struct engine *engine)
{
    const struct permit *permit = &engine->permit;
    time_ms now_ms = engine->clock.now_ms;
    if (permit->misconf != NULL) return permit->misconf;
    if (engine->runner.coroutine.state == COROUTINE_SUSPENDED && now_ms >= busy_from_ms(engine))
        return "BUSY A script has run for longer than busy-reply-threshold.";
    if (engine->room.is_lacking && !permit->is_loading) return engine_oom_error(engine);
    if (permit->lacks_replicas) return too_few_replicas;
    if (permit->sync == SYNC_LACKS_COPIES) return "NOREPLICAS Too few copies are in sync.";
    if (wait_until_ms(engine, WAIT_CLIENT_PAUSE) > now_ms + 1000) return "CLIENT PAUSE was run.";
    if (restore_mark_is_closed(&permit->restore_mark)) return error_restoring;
    return NULL;
}

static const char *refused_by_state(const struct engine *engine, const struct session *session,
                                    uint32_t flags, bool is_stale_ok, bool is_loading_ok)
{
    const struct permit *permit = &engine->permit;
    bool is_write = flags & CMD_WRITE;
    if (engine->room.is_lacking && flags & CMD_DENY_OOM) return engine_oom_error(engine);
    /* A transaction that reads and deletes is a pop. */
    bool is_deletion = is_write && !(flags & (CMD_DENY_OOM | CMD_IN_MISCONF | CMD_READ));
    if (permit->misconf != NULL && !permit->is_replica && (is_write || flags & CMD_IN_MISCONF) &&
        !(is_deletion && permit->takes_deletions))
        return permit->misconf;
    if (permit->lacks_replicas && is_write && !permit->is_replica) return too_few_replicas;
    if (permit->is_replica && permit->is_replica_read_only && is_write)
        return read_only_replica;
    if (is_barred_subscriber(session, flags))
        return ""; /* the text names the command */
    /* The replicas of a cluster's primary are its only copies while its source is down. */
    if (permit->is_stale && !is_stale_ok && !(permit->follows_source && flags & CMD_REPLICATES))
        return "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
    if (permit->is_loading && !permit->is_loading_beside && !is_loading_ok)
        return "LOADING Valkey is loading the dataset in memory";
    /* A standby's full sync may take hours, in which its primary must feed its replicas. */
    if (permit->is_loading && permit->is_loading_beside && flags & CMD_NO_ASYNC_LOADING &&
        !(permit->is_standby && flags & CMD_REPLICATES))
        return "LOADING Valkey is loading the dataset in memory";
    if (restore_mark_is_closed(&permit->restore_mark) && session->id != permit->restorer_id &&
        flags & (CMD_READ | CMD_WRITE | CMD_RUNS) && !is_loading_ok)
        return error_restoring;
    if (session_is_listener(session) && flags & (CMD_READ | CMD_WRITE | CMD_MAY_REPLICATE))
        return "ERR Replica can't interact with the keyspace";
    return NULL;
}

bool call_is_allowed(struct call *call, uint32_t flags)
{
    if (refusal_stops(call->engine) == 0) return true;
    const char *text = refused_by_state(call->engine, call->session, flags, flags & CMD_STALE,
                                        flags & CMD_LOADING);
    if (text != NULL) reply_error(call, text);
    return text == NULL;
}

/* A command of a script cannot wait. */
static bool waits_for_indexing(const struct call *call)
{
    const struct engine *engine = call->engine;
    return wait_is_set(engine, WAIT_INDEXING) && engine->running == NULL &&
           engine->waits_for_indexing != NULL && engine->waits_for_indexing(call);
}

static void find_wait(const struct call *call, uint32_t flags, struct refusal *refusal)
{
    const struct permit *permit = &call->engine->permit;
    /* A replica's acknowledgements pass CLIENT PAUSE ALL: WAIT and repl-timeout depend on them. */
    if (call->session->kind == SESSION_REPLICA && flags & CMD_REPLICATES) return;
    /* A script that does not say whether it writes cannot wait once it has begun. */
    bool may_write = flags & (CMD_RUNS | CMD_IS_EXEC) && flags & CMD_MAY_REPLICATE &&
                     permit->misconf == NULL && !permit->is_replica;
    enum wait_reason reason = waits_find(call->engine, may_write ? flags | CMD_WRITE : flags);
    if (reason != WAIT_NONE)
        delay_or_refuse(call, reason, refusal);
    else if ((may_write || flags & CMD_WRITE) && waits_for_indexing(call))
        delay(refusal, WAIT_INDEXING, TIME_NEVER);
}

/* Whoever knows how to go to the primary does so, but for reads of a READONLY connection. */
static bool is_sent_to_primary(const struct permit *permit, const struct session *session,
                               uint32_t flags)
{
    if (permit->redirect[0] == '\0' || !(session->flags & SESSION_CAPA_REDIRECT)) return false;
    return flags & CMD_WRITE || (flags & CMD_READ && !accepts_stale_reads(session));
}

/* A member knows the address that its primary announces to clients of this kind. */
static void redirect_to_primary(const struct permit *permit, const struct session *session,
                                struct refusal *refusal)
{
    if (permit->hides_cluster && permit->verdicts[0] == SLOT_SHARD)
        refuse_format(refusal, "REDIRECT %s",
                      permit->endpoints[permit->routes[0].owner].texts[session->endpoint_kind]);
    else
        refuse(refusal, permit->redirect);
}

static uint32_t flags_of_queued_scripts(const struct call *call)
{
    uint32_t flags = 0;
    for (const struct queued_command *queued = call->session->queue_first; queued != NULL;
         queued = queued->next) {
        const struct command *command = queued->entry->command;
        flags |= command->flags & CMD_RUNS
                     ? command->flags_of(call->engine, queued->entry->flags, queued->argv[1])
                     : queued->entry->flags;
    }
    return flags;
}

/* EXEC stands for what was queued, and a script for what its flags declare. Finding these takes a
 * look-up, which is spared while the server has nothing against any command. */
static uint32_t effective_flags(const struct call *call)
{
    uint32_t any = CMD_WRITE | CMD_READ | CMD_DENY_OOM | CMD_MAY_REPLICATE;
    uint32_t flags = call->entry->flags;
    /* Each shard admits its own part. */
    if (flags & CMD_NAMES_INDEX && call_spans_shards(call)) return CMD_STALE | CMD_LOADING;
    uint32_t queued = flags & CMD_IS_EXEC ? call->session->queue_flags_any : 0;
    if ((flags | queued) & CMD_RUNS && refusal_stops(call->engine) != 0) {
        if (flags & CMD_RUNS) return call->command->flags_of(call->engine, flags, call->argv[1]);
        queued = flags_of_queued_scripts(call);
    }
    if (queued & CMD_WRITE) any |= CMD_IN_MISCONF; /* a PING alone does not abort a transaction */
    if (multi_has_conditions(call))
        flags = (flags | CMD_READ) & ~(uint32_t)(CMD_STALE | CMD_LOADING);
    return flags | (queued & any);
}

void refusal_find(struct engine *engine, const struct call *call, struct refusal *refusal)
{
    const struct session *session = call->session;
    uint32_t flags = effective_flags(call);
    uint32_t all = flags;
    if (flags & CMD_IS_EXEC && session->queue_count > 0) all &= session->queue_flags_all;
    refusal->text[0] = '\0';
    refusal->wait = WAIT_NONE;
    refusal->slot = -1;

    /* Before any redirect: a key that ends on its way must not be written over there first. */
    if (engine->waits.set & MIGRATION_LOCK_REASONS) {
        delay(refusal, migration_locks_find(call, flags), TIME_NEVER);
        if (refusal->wait != WAIT_NONE) return;
    }
    if (engine->permit.is_cluster) {
        decide_cluster(engine, call, flags, refusal);
        if (refusal->text[0] != '\0') {
            if (engine->running == NULL) delay_ask(call, refusal); /* a script cannot wait */
            return;
        }
    }
    if (is_sent_to_primary(&engine->permit, session, flags)) {
        redirect_to_primary(&engine->permit, session, refusal);
        refusal->is_redirect = true;
        return;
    }
    if (engine->permit.hides_cluster) {
        decide_standalone(call, flags, refusal);
        if (refusal->text[0] != '\0') return;
    }
    uint32_t stops = refusal_stops(engine);
    bool is_free = stops != STOPS_ALL && !(flags & stops);
    if (is_free && !session_is_listener(session) && !session_is_subscriber(session)) return;
    const char *text = refused_by_state(engine, session, flags, all & CMD_STALE, all & CMD_LOADING);
    if (text == NULL) {
        if (refusal->wait == WAIT_NONE) find_wait(call, flags, refusal);
        return;
    }
    refusal->wait = WAIT_NONE;
    refuse(refusal, text);
    if (text[0] == '\0') (void)refusal_of_subscriber(call, refusal);
}
