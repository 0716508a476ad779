/* Events for flushes (flush_events.h).
 *
 * A test suite may flush before every test. So only the first few flushes of a database by one user
 * from one host are events of their own, and the rest are summed up once a minute. The sums are of
 * another kind, so they never displace the flush that somebody is looking for (events.h). */
#include "node/core/flush_events.h"

#include "base/memory.h"
#include "engine/call.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include <stdio.h>

#define REPORTED_MAX 3
#define PERIOD_MS    60000
/* Enough for a suite that runs in 16 databases from four hosts. */
#define FLUSHERS_MAX  64
#define ALL_DATABASES (-1)

/* A user who flushes one database from one host. It is forgotten after a period without a flush. */
struct flusher {
    char user[EVENT_USER_MAX + 1];
    char address[64]; /* of the latest flush; empty: this entry is free */
    int32_t db;
    unsigned reported_count;
    size_t most_keys; /* of any flush that was reported */
    time_ms last_ms;
    /* The flushes that have no event yet, and the keys that they have deleted. */
    int64_t pending_count, pending_keys;
    time_ms pending_since_ms;
};

struct flush_events {
    struct flusher flushers[FLUSHERS_MAX];
};

static bool flushes_all(const struct call *call)
{
    return call->command->databases == DATABASES_ALL;
}

size_t flush_events_count_keys(const struct call *call)
{
    if (!flushes_all(call)) return keyspace_count(call->keyspace, (uint32_t)call->session->db);
    size_t count = 0;
    for (uint32_t db = 0; db < keyspace_database_count(call->keyspace); db++)
        count += keyspace_count(call->keyspace, db);
    return count;
}

static void report_pending(struct node *node, struct flusher *flusher)
{
    if (flusher->pending_count == 0) return;
    char databases[32] = "all databases";
    if (flusher->db != ALL_DATABASES)
        (void)snprintf(databases, sizeof(databases), "database %d", (int)flusher->db);
    node_emit(node, EVENT_FLUSHES_REPEATED, .count = flusher->pending_count,
              .other_name = bytes_text(databases), .total = flusher->pending_keys,
              .duration_ms = node->clock.now_ms - flusher->last_ms,
              .name = bytes_text(flusher->address), .user = bytes_text(flusher->user));
    flusher->pending_count = flusher->pending_keys = 0;
}

/* Each test may connect anew, so the port does not tell clients apart. */
static struct bytes host_of(const char *address)
{
    const char *colon = strrchr(address, ':');
    return colon != NULL ? bytes_of(address, (size_t)(colon - address)) : bytes_text(address);
}

/* Returns the entry that equals `wanted` in user, host and database. If there is none, `wanted`
 * replaces the entry that has been idle for longest. */
static struct flusher *find_flusher(struct node *node, const struct flusher *wanted)
{
    struct flush_events *events = service_state(node, &flush_events_service);
    struct flusher *oldest = events->flushers;
    for (struct flusher *at = events->flushers; at < events->flushers + FLUSHERS_MAX; at++) {
        if (at->address[0] != '\0' && at->db == wanted->db && strcmp(at->user, wanted->user) == 0 &&
            bytes_equal(host_of(at->address), host_of(wanted->address)))
            return at;
        if (at->last_ms < oldest->last_ms) oldest = at;
    }
    report_pending(node, oldest);
    *oldest = *wanted;
    return oldest;
}

static void report(const struct call *call, const struct flusher *flusher, size_t key_count)
{
    struct node *node = node_of(call);
    const char *cause = call->session->kind == SESSION_SCRIPT ? "a script"
                        : call->command->flags & CMD_ADMIN    ? "a restore"
                                                              : "a command";
    if (flusher->db == ALL_DATABASES)
        node_emit(node, EVENT_FLUSHALL, .count = (int64_t)key_count, .cause = cause,
                  .name = bytes_text(flusher->address), .user = bytes_text(flusher->user));
    else
        node_emit(node, EVENT_FLUSHDB, .count = (int64_t)key_count, .total = flusher->db,
                  .cause = cause, .name = bytes_text(flusher->address),
                  .user = bytes_text(flusher->user));
}

void flush_events_note(const struct call *call, size_t key_count)
{
    if (call_is_replayed(call)) return;
    struct node *node = node_of(call);
    const struct session *client = engine_running_session(call->engine);
    if (client == NULL) client = call->session;
    struct flusher wanted = { .db = flushes_all(call) ? ALL_DATABASES : call->session->db };
    (void)bytes_to_text(bytes_text(session_user_name(client)), wanted.user, sizeof(wanted.user));
    (void)bytes_to_text(bytes_text(client->address), wanted.address, sizeof(wanted.address));
    struct flusher *flusher = find_flusher(node, &wanted);
    memcpy(flusher->address, wanted.address, sizeof(flusher->address));
    flusher->last_ms = node->clock.now_ms;
    /* A flush that is much larger than the usual ones may be the mistake. */
    if (flusher->reported_count < REPORTED_MAX || key_count > 2 * flusher->most_keys) {
        flusher->reported_count++;
        flusher->most_keys = MAX(flusher->most_keys, key_count);
        report(call, flusher, key_count);
        return;
    }
    if (flusher->pending_count++ == 0) flusher->pending_since_ms = node->clock.now_ms;
    flusher->pending_keys += (int64_t)key_count;
}

static void flush_events_cron(struct node *node)
{
    struct flush_events *events = service_state(node, &flush_events_service);
    for (struct flusher *at = events->flushers; at < events->flushers + FLUSHERS_MAX; at++) {
        if (at->address[0] == '\0') continue;
        if (node->clock.now_ms - at->pending_since_ms >= PERIOD_MS) report_pending(node, at);
        if (node->clock.now_ms - at->last_ms >= PERIOD_MS) *at = (struct flusher){ 0 };
    }
}

const struct service flush_events_service = {
    .name = "flush_events",
    .size = sizeof(struct flush_events),
    .turn[PHASE_CRON] = flush_events_cron,
};
