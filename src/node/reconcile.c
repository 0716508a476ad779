/* Reconciliation after loading: the loaded keys are matched with the slots in nodes.conf.
 *
 * A snapshot may be older than nodes.conf: slots that have moved since belong to other nodes, which
 * may have changed or deleted their keys. A snapshot from a server without a cluster makes this
 * node take the slots of its keys, unless the cluster forms automatically (cluster-seeds), in which
 * case only the formation assigns slots. A replica does none of this: it follows its primary.
 *
 * In consensus mode the saved view may also be older than the data: a move to this node can be
 * committed before this node has saved that. So keys are deleted only once it serves. */
#include "node/reconcile.h"

#include "base/log.h"
#include "cluster/view.h"
#include "keyspace/pinned.h"
#include "node/bus/bus.h"
#include "node/core/data.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"
#include "node/snapshot/snapshots.h"

static bool shard_has_all_slots(const struct node *node)
{
    ptrdiff_t primary = MAX(cluster_peer_primary(node->cluster, 0), 0);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        struct slot_view view;
        cluster_slot_view(node->cluster, slot, &view);
        if (view.owner != primary || view.state != SLOT_STABLE) return false;
        if (cluster_slot_is_in_transfer(node->cluster, slot)) return false;
    }
    return true;
}

enum err reconcile_pinned(struct node *node, const struct database_set *recorded)
{
    int32_t db = keyspace_pinned_conflict(node->keyspace, recorded);
    if (db < 0) return ERR_NONE;
    bool is_pinned = keyspace_is_pinned(node->keyspace, (uint32_t)db);
    if (shard_has_all_slots(node)) {
        node_emit(node, EVENT_PINNED_DATABASE_CHANGED, .count = db,
                  .cause = is_pinned ? "pinned" : "ordinary");
        /* The snapshot on disk records the old cluster-pinned-databases. A node starts with such a
         * mismatch only while its shard owns all slots, so save a new snapshot before any slot
         * leaves. */
        snapshots_renew(node);
        return ERR_NONE;
    }
    log_warning("Database %d has %zu keys that were written while it was %s, but "
                "'cluster-pinned-databases' %s it. They would change their slots, and this shard "
                "does not own all slots. Nothing was changed. Exiting.",
                db, keyspace_count(node->keyspace, (uint32_t)db),
                is_pinned ? "not pinned" : "pinned", is_pinned ? "names" : "does not name");
    log_warning("Start with the value that the other nodes have. To give keys a database of the "
                "other kind, load a backup or an RDB file with 'eir-cli --cluster restore'. A "
                "replica can also start without its snapshot and AOF.");
    return ERR_INVALID;
}

static void take_slots(struct node *node, const struct slot_set *slots)
{
    struct cluster_order order = { .type = ORDER_ADD_SLOTS,
                                   .now_ms = node->clock.now_ms,
                                   .wall_ms = node->clock.wall_ms,
                                   .slots = slots };
    struct cluster_answer answer;
    bus_order(node, &order, &answer);
    if (answer.is_error) node_emit(node, EVENT_SLOTS_NOT_TAKEN, .cause = answer.text);
}

void reconcile_slots(struct node *node)
{
    if (node->cluster == NULL || !node_has_keys(node)) return;
    if (cluster_peer_primary(node->cluster, 0) >= 0) return;
    struct slot_set foreign = { { 0 } };
    struct slot_set free = { { 0 } };
    unsigned foreign_count = 0;
    unsigned free_count = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        struct slot_view view;
        cluster_slot_view(node->cluster, slot, &view);
        if (view.owner == 0 || view.state == SLOT_IMPORTING) continue;
        if (cluster_slot_is_in_transfer(node->cluster, slot)) continue;
        if (data_slot_key_count(node, slot) == 0) continue;
        /* At startup a node may claim unassigned slots in which it has keys, but not if the keys
         * come from an unfinished import. Such a slot can look unassigned because nodes.conf was
         * saved before this node knew the slot's owner. The import job drops those keys when it
         * ends. */
        if (view.owner < 0 && slot_jobs_with_slot(&node->migrations->jobs.imports, slot) != NULL)
            continue;
        slot_set_add(view.owner < 0 ? &free : &foreign, slot);
        *(view.owner < 0 ? &free_count : &foreign_count) += 1;
    }
    /* In standalone client mode, keys are not kept by slot. So a node with any key counts as having
     * keys in every slot, and no key is deleted by slot. */
    if (!keyspace_is_clustered(node->keyspace)) {
        if (free_count < SLOT_COUNT) return;
    } else if (bus_group_number(node) != 0) {
        for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
            if (slot_set_has(&foreign, slot)) services_slot_lost(node, slot);
    } else if (foreign_count > 0) {
        node_emit(node, EVENT_FOREIGN_KEYS_DELETED, .count = foreign_count);
        data_drop_slots(node, &foreign);
    }
    if (free_count == 0 || node->config->cluster_seeds.count > 0) return;
    node_emit(node, EVENT_SLOTS_TAKEN_FOR_KEYS, .count = free_count);
    take_slots(node, &free);
}
