/* A database is disputed if only one of a primary and its replica has it pinned. The replica would
 * put its keys into other slots, or has no such database, so it must never get them.
 *
 * The option is changed by restarting one node after the other, so a dispute alone is no reason to
 * refuse a replica. The replica is served while the disputed databases are empty, and they take no
 * writes meanwhile. If a disputed database has keys, the replica is refused. See
 * docs/internals/pinned-databases.md. */
#include "node/repl/pinned.h"

#include "cluster/view.h"
#include "keyspace/pinned.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "repl/primary.h"
#include "repl/refusal.h"
#include "repl/replica.h"

/* The shortest time between log lines about a refused replica, which retries every second. */
#define REFUSAL_LOG_PERIOD_MS 60000

/* Returns the databases that only one of this node and a replica pins to a single slot. Such a
 * difference matters when keys are deleted by slot. So the result is empty if this node's keyspace
 * is not divided into slots: it then never deletes keys by slot, nor tells a replica to. */
static struct database_set find_disputed(const struct node *node, const struct follower_view *view)
{
    const struct database_set *own = keyspace_pinned(node->keyspace);
    struct database_set disputed = { 0 };
    if (!keyspace_is_clustered(node->keyspace)) return disputed;
    if (!view->is_slotless) return database_set_differing(own, view->pinned);
    /* A replica outside the cluster is never elected to replace this node, so it need not have the
     * same pinned databases. */
    if (view->standalone_databases == 0) return disputed;
    for (uint32_t db = view->standalone_databases; db < DATABASE_SET_LIMIT; db++)
        if (database_set_contains(own, db)) database_set_add(&disputed, db);
    return disputed;
}

static void tell_refusal(struct node *node, const struct follower_view *view, int32_t db)
{
    if (node->clock.now_ms < node->follow->log_misfit_ms) return;
    node->follow->log_misfit_ms = node->clock.now_ms + REFUSAL_LOG_PERIOD_MS;
    node_emit(node, EVENT_PINNED_REPLICA_REFUSED, .node = { .host = view->ip, .port = view->port },
              .count = db);
}

static void tell_dispute(struct node *node, const struct follower_view *view)
{
    struct buffer text = { 0 };
    database_set_print(view->disputed, &text);
    node_emit(node, EVENT_PINNED_DATABASES_DIFFER, .node = { .host = view->ip, .port = view->port },
              .name = buffer_bytes(&text));
    buffer_fini(&text);
}

bool pinned_admit_replica(struct call *call, struct follower *follower)
{
    struct node *node = node_of(call);
    struct permit *permit = engine_permit(node->engine);
    struct follower_view view;
    follower_look(follower, node->clock.now_ms, &view);
    struct database_set disputed = find_disputed(node, &view);
    follower_set_disputed(follower, &disputed);
    if (database_set_is_empty(&disputed)) return true;

    int32_t db = keyspace_first_with_keys(node->keyspace, &disputed);
    if (db < 0) {
        /* Force a full sync: the databases that only one of primary and replica pins are empty now,
         * but the backlog can still have writes to them. */
        follower_deny_partial_sync(follower, "it differs in cluster-pinned-databases");
        database_set_add_all(&permit->closed_databases, &disputed);
        permit->has_closed_databases = true;
        engine_permit_changed(node->engine);
        if (permit->not_serving == NULL) tell_dispute(node, &view);
        return true;
    }
    tell_refusal(node, &view, db);
    reply_error_format(call, REFUSAL_FOR_PINNED " %d, which has keys", db);
    return false;
}

/* A primary and its replica must agree on which databases are pinned (keep all keys in one slot).
 * This refuses writes to the databases on which they disagree. If one of those has keys, it
 * disconnects the replica instead. Keys can arrive even while writes are refused, by a restore or
 * from this node's own primary. */
static void review_replica(void *context, const struct follower_view *view)
{
    struct node *node = context;
    int32_t db = keyspace_first_with_keys(node->keyspace, view->disputed);
    if (db < 0) {
        database_set_add_all(&engine_permit(node->engine)->closed_databases, view->disputed);
        return;
    }
    struct link *link = node_link_find(node, view->link);
    if (link != NULL) session_close(node->engine, link->session, SESSION_CLOSES_NOW);
    tell_refusal(node, view, db);
}

void pinned_review_replicas(struct node *node)
{
    struct permit *permit = engine_permit(node->engine);
    if (!permit->has_closed_databases) return;
    permit->closed_databases = node->follow->disputed_by_shards;
    primary_each(node->primary, node->clock.now_ms, review_replica, node);
    permit->has_closed_databases = !database_set_is_empty(&permit->closed_databases);
    if (!permit->has_closed_databases) engine_permit_changed(node->engine);
}

/* Returns the databases that this node pins to a single slot, but that the slot's owner does not
 * pin. Their clients would be redirected in a loop: the owner redirects by the key's hash, and a
 * node that pins the database redirects back to the owner. Slots of this node's own primary are
 * left out, since a primary never redirects to its replica. */
static struct database_set find_unpinned_at_owner(const struct node *node, ptrdiff_t own_primary)
{
    const struct database_set *own = keyspace_pinned(node->keyspace);
    struct database_set unpinned = { 0 };
    for (uint32_t db = 0, end = database_set_end(own); db < end; db++) {
        if (!database_set_contains(own, db)) continue;
        struct slot_view slot;
        cluster_slot_view(node->cluster, pinned_slot(db), &slot);
        if (slot.owner <= 0 || slot.owner == own_primary) continue;
        const struct database_set *theirs = cluster_peer_pinned(node->cluster, (size_t)slot.owner);
        if (theirs != NULL && !database_set_contains(theirs, db)) database_set_add(&unpinned, db);
    }
    return unpinned;
}

/* Closes to writes each database that is pinned on one shard and ordinary on another. If it got
 * keys on both shards, no value of cluster-pinned-databases would let all nodes start. A database
 * that exists only where it is pinned stays open. */
void pinned_review_shards(struct node *node)
{
    if (!keyspace_is_clustered(node->keyspace)) return;
    const struct database_set *own = keyspace_pinned(node->keyspace);
    struct database_set disputed = { 0 };
    ptrdiff_t own_primary = cluster_peer_primary(node->cluster, 0);
    engine_permit(node->engine)->unpinned_at_owner = find_unpinned_at_owner(node, own_primary);
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++) {
        const struct database_set *theirs = cluster_peer_pinned(node->cluster, i);
        if (theirs == NULL || database_set_equal(own, theirs)) continue;
        if ((ptrdiff_t)i == own_primary || cluster_peer_slot_count(node->cluster, i) == 0) continue;
        struct database_set differing = database_set_differing(own, theirs);
        for (uint32_t db = 0; db < node->config->cluster_databases; db++)
            if (database_set_contains(&differing, db)) database_set_add(&disputed, db);
    }
    if (database_set_equal(&disputed, &node->follow->disputed_by_shards)) return;
    node->follow->disputed_by_shards = disputed;
    engine_permit(node->engine)->has_closed_databases = true;
    pinned_review_replicas(node);
    engine_permit_changed(node->engine);
    if (database_set_is_empty(&disputed)) return;
    struct buffer text = { 0 };
    database_set_print(&disputed, &text);
    node_emit(node, EVENT_PINNED_SHARDS_DIFFER, .name = buffer_bytes(&text));
    buffer_fini(&text);
}

void pinned_describe(const struct node *node, struct replica_options *options)
{
    const struct keyspace *keyspace = node->keyspace;
    options->is_slotless = !keyspace_is_clustered(keyspace);
    options->pinned = *keyspace_pinned(keyspace);
    for (uint32_t db = 0; db < database_set_end(&options->pinned); db++)
        if (!keyspace_has_database(keyspace, db)) database_set_add(&options->unused, db);
    /* A pinned database keeps all its keys in one slot, but a primary without that feature spreads
     * them over all slots. So this replica conflicts with such a primary if it has keys in a pinned
     * database. Pinning database 0 conflicts even without keys, because every primary has a
     * database 0. */
    bool conflicts = keyspace_is_pinned(keyspace, 0) ||
                     keyspace_first_with_keys(keyspace, &options->pinned) >= 0;
    options->caution = node->follow->is_from_source ? REPLICA_TRUSTS
                       : conflicts                  ? REPLICA_REFUSES
                                                    : REPLICA_CHECKS;
}
