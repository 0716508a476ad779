/* The hold: a primary's short pause of writes that makes a backup consistent across shards (cut.h).
 * This file decides when a hold may begin, and whether it stayed intact.
 *
 * A hold proves that nobody has written to this primary's slots since its snapshot. So no write may
 * run here, and no other node may have been able to take the slots over: this node has its lease,
 * and is not handing anything over. Both are checked at the hold and again at the release.
 *
 * A write whose reply is still deferred is in the snapshot. That is safe, since the writes that it
 * depends on were acknowledged before it was sent. */
#include "node/backup/cut.h"

#include "base/compatible.h"
#include "base/error_text.h"
#include "base/memory.h"
#include "base/test_hooks.h"
#include "cluster/view.h"
#include "engine/wait/waits.h"
#include "node/backup/download.h"
#include "node/core/state.h"
#include "script/scripts.h"

struct cut {
    /* The connection of the client that has paused writes for a backup; 0: none. */
    connection_number holder;
    time_ms until_ms;
    /* This primary's slots, config epoch and count of key changes when the backup's snapshot
     * began. */
    struct slot_set slots;
    uint64_t config_epoch;
    uint64_t dirty;
};

static struct cut *cut_of(const struct node *node)
{
    return service_state(node, &backup_cut_service);
}

/* Whether this node is handing slots over, as in a failover, a shutdown or a migration. Another
 * node may then become their owner before this node hears of it. */
static bool is_handing_over(const struct node *node)
{
    struct transfer_view transfer;
    return wait_is_set(node->engine, WAIT_FAILOVER) || wait_is_set(node->engine, WAIT_SHUTDOWN) ||
           wait_is_set(node->engine, WAIT_SLOT_HANDOVER) ||
           wait_is_set(node->engine, WAIT_SLOT_UNDECIDED) ||
           cluster_transfer_view(node->cluster, &transfer);
}

/* Returns NULL if this node is now the only node that can write to its slots, and otherwise the
 * reason why that is not certain. */
static const char *why_not_sole_writer(const struct node *node, const struct cluster_status *status)
{
    const struct permit *permit = engine_permit(node->engine);
    if (node->is_standby) return "This cluster is a standby: back up the active one";
    if (!status->is_primary || node_is_replica(node)) return "This node is not a primary";
    if (restore_mark_is_closed(&permit->restore_mark)) return "A backup is being restored";
    if (status->import_or_migration_open) return "A slot is open";
    if (!status->is_owner) return NULL;
    if (!status->serves || !status->is_ok) return "This primary is not serving";
    if (!permit_has_lease(permit, node->clock.now_ms)) return "This primary has no lease";
    if (status->manual_failover_runs || is_handing_over(node))
        return "This primary is handing over slots";
    return NULL;
}

static void end_hold(struct node *node, bool is_valid)
{
    struct cut *cut = cut_of(node);
    if (is_valid)
        backup_download_allow(node, cut->holder);
    else
        backup_download_drop(node, cut->holder);
    cut->holder = 0;
    wait_lift(node->engine, WAIT_BACKUP_CUT);
}

static bool has_expired(const struct node *node, const struct cut *cut)
{
    return node->clock.now_ms >= cut->until_ms && !TEST_HOOK(node->options.plants_expired_hold);
}

/* ---- BACKUP-HOLD ---- */

static void reply_slots(struct call *call, const struct slot_set *slots)
{
    unsigned first, last, count = 0;
    for (unsigned slot = 0; slot_set_next_range(slots, &slot, &first, &last);) count++;
    reply_array(call, (size_t)2 * count);
    for (unsigned slot = 0; slot_set_next_range(slots, &slot, &first, &last);) {
        reply_integer(call, first);
        reply_integer(call, last);
    }
}

static size_t count_keys(const struct keyspace *keyspace, uint32_t db, const struct slot_set *slots)
{
    size_t count = 0;
    if (keyspace_count(keyspace, db) == 0) return 0;
    if (!keyspace_is_clustered(keyspace)) return keyspace_count(keyspace, db);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(slots, slot)) count += keyspace_slot_count(keyspace, db, slot);
    return count;
}

static void reply_key_counts(struct call *call, const struct slot_set *slots)
{
    uint32_t count = keyspace_database_count(call->keyspace);
    while (count > 0 && keyspace_count(call->keyspace, count - 1) == 0) count--;
    reply_array(call, count);
    for (uint32_t db = 0; db < count; db++)
        reply_integer(call, (int64_t)count_keys(call->keyspace, db, slots));
}

static void reply_library_name(void *context, struct bytes name, struct bytes code)
{
    (void)code;
    reply_bytes(context, name);
}

static void reply_hold(struct call *call, struct node *node, const struct cut *cut)
{
    size_t library_count, used = memory_lasting();
    scripts_libraries(node->scripts, &library_count);
    reply_map(call, 6);
    reply_text(call, "id");
    reply_text(call, node->node_id);
    reply_text(call, "version");
    reply_text(call, "eir-" EIR_VERSION);
    reply_text(call, "slots");
    reply_slots(call, &cut->slots);
    reply_text(call, "keys");
    reply_key_counts(call, &cut->slots);
    reply_text(call, "memory");
    reply_integer(call, (int64_t)(used - MIN(used, node->memory_at_start)));
    reply_text(call, "libraries");
    reply_array(call, library_count);
    scripts_visit_libraries(node->scripts, reply_library_name, call);
}

void backup_run_hold(struct call *call)
{
    struct node *node = node_of(call);
    struct cut *cut = cut_of(node);
    connection_number connection = call->session->connection;
    if (call->session->kind != SESSION_CLIENT) {
        reply_error(call, "ERR Only a client can take a backup");
        return;
    }
    if (cut->holder != 0 && has_expired(node, cut)) end_hold(node, false);
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    const char *why = why_not_sole_writer(node, &status);
    if (why == NULL && !node_keyspace_is_consistent(node)) why = "A script has not finished";
    if (why == NULL && cut->holder != 0) why = "Writes are already held for a backup";
    if (why == NULL && !backup_download_has_room(node)) why = "Too many backups are running";
    if (why != NULL) {
        reply_error_format(call, "TRYAGAIN %s", why);
        return;
    }
    *cut = (struct cut){ .holder = connection,
                         .until_ms = node->clock.now_ms + BACKUP_HOLD_MS,
                         .slots = *cluster_peer_slots(node->cluster, 0),
                         .config_epoch = status.config_epoch,
                         .dirty = keyspace_dirty(node->keyspace) };
    wait_set(node->engine, WAIT_BACKUP_CUT, cut->until_ms);
    backup_download_open(node, connection, &cut->slots);
    reply_hold(call, node, cut);
}

/* ---- BACKUP-RELEASE ---- */

static const char *why_hold_is_void(const struct node *node, const struct cut *cut)
{
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    const char *why = why_not_sole_writer(node, &status);
    if (why != NULL) return why;
    if (has_expired(node, cut)) return "The hold has expired";
    if (status.config_epoch != cut->config_epoch ||
        memcmp(&cut->slots, cluster_peer_slots(node->cluster, 0), sizeof(cut->slots)) != 0)
        return "This primary's slots have changed";
    /* The data may have changed although writes are paused, because commands such as DEBUG RELOAD
     * and CLUSTER RESET do not count as writes. */
    if (keyspace_dirty(node->keyspace) != cut->dirty &&
        !TEST_HOOK(node->options.plants_expired_hold))
        return "The data have changed";
    return NULL;
}

void backup_run_release(struct call *call)
{
    struct node *node = node_of(call);
    struct cut *cut = cut_of(node);
    if (cut->holder == 0 || cut->holder != call->session->connection) {
        reply_error(call, error_no_hold);
        return;
    }
    const char *why = why_hold_is_void(node, cut);
    end_hold(node, why == NULL);
    if (why != NULL) {
        reply_error_format(call, "TRYAGAIN %s", why);
        return;
    }
    /* Like the reply to a write, send this reply only if the primary still has its lease. The check
     * that the backup's write pause has lasted used the turn's clock, which may have been read
     * before this request arrived. */
    call->session->write_turn = node->turn;
    reply_ok(call);
}

void backup_run_read(struct call *call)
{
    backup_download_read(node_of(call), call);
}

/* ---- the service ---- */

static void cut_turn(struct node *node)
{
    if (!wait_is_set(node->engine, WAIT_BACKUP_CUT) && !backup_download_exists(node)) return;
    const struct cut *cut = cut_of(node);
    if (cut->holder == 0) return;
    if (has_expired(node, cut) || node_link_find(node, cut->holder) == NULL) end_hold(node, false);
}

static time_ms cut_deadline(const struct node *node)
{
    return wait_is_set(node->engine, WAIT_BACKUP_CUT) ? cut_of(node)->until_ms : TIME_NEVER;
}

const struct service backup_cut_service = {
    .name = "backup_cut",
    .size = sizeof(struct cut),
    .turn[PHASE_BEFORE_CLIENTS] = cut_turn,
    .deadline = cut_deadline,
};
