/* Slot handover: changes the owner at the end of a slot migration. A new config epoch claims all
 * slots of a node again, which has two consequences.
 *
 * A node must not take slots while it gives others away, or it would claim those back. So an import
 * that has requested the failover and an export that was granted exclude each other. If both are
 * ready, the job with the lower name goes first, so nodes that exchange slots in a cycle cannot
 * deadlock.
 *
 * Without votes, a target may save its claim and crash before any node hears it. If it came back
 * with that claim, the source would drop keys that no other node has. So the source remembers a
 * grant until it hears from the target again; if the cluster fails or replaces the target first,
 * the source takes a higher epoch. */
#include "node/migrate/handover.h"

#include "base/memory.h"
#include "cluster/view.h"
#include "node/bus/bus.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"

/* After a migration's source has granted the slots to the target, it pauses writes for at least
 * GRANT_KEPT_MS, as Valkey does. The target must not claim the slots later than GRANT_USED_MS after
 * asking for the grant. The difference is a margin for the claim to arrive. */
#define GRANT_KEPT_MS 2000
#define GRANT_USED_MS 1500
/* How far the epoch from a migration's source may exceed this node's current epoch. A higher one is
 * capped, so that a source cannot use up all epochs. */
#define EPOCHS_AHEAD_MAX 1000

struct grant {
    struct list_link link;
    struct node_id job_name, target, shard;
    unsigned slot; /* one of the migration's slots; it stands for all, as they move together */
    time_ms until_ms, until_wall_ms; /* when the write pause for the slot handover ends */
};

static uint64_t current_epoch(const struct node *node)
{
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    return status.current_epoch;
}

/* Whether this node may raise its epoch or give slots away now. It may not if another primary may
 * have replaced it, or during a slot transfer: the cluster core takes part in only one at a
 * time. */
static bool is_confirmed_primary(const struct node *node)
{
    struct transfer_view transfer;
    if (cluster_transfer_view(node->cluster, &transfer)) return false;
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    if (!status.may_move_slots) return false;
    const struct permit *permit = engine_permit(node->engine);
    return permit_has_lease(permit, node->clock.now_ms) && permit->not_serving == NULL &&
           !engine_stream_is_paused(node->engine) && !node_is_replica(node) && !node->is_stopping;
}

static void claim(struct node *node, const struct slot_set *slots, uint64_t above,
                  struct cluster_answer *answer)
{
    struct cluster_order order = { .type = ORDER_TAKE_SLOTS,
                                   .now_ms = node->clock.now_ms,
                                   .wall_ms = node->clock.wall_ms,
                                   .slots = slots,
                                   .epoch = above };
    bus_order(node, &order, answer);
}

static void begin_transfer(struct node *node, struct slot_job *job, uint64_t source_epoch,
                           uint64_t offset)
{
    struct cluster_order order = { .type = job->is_export ? ORDER_GRANT_SLOTS : ORDER_CLAIM_SLOTS,
                                   .now_ms = node->clock.now_ms,
                                   .wall_ms = node->clock.wall_ms,
                                   .id = job->is_export ? job->target : job->source,
                                   .slots = job->slots,
                                   .epoch = source_epoch,
                                   .offset = offset };
    struct cluster_answer answer;
    bus_order(node, &order, &answer);
    if (answer.is_error) slot_job_decide(job, END_OWNER, "%s", answer.text);
}

bool slot_handover_is_undecided(const struct node *node, const struct slot_job *job)
{
    return cluster_slot_is_in_transfer(node->cluster, job->ranges.items[0].first);
}

/* A migration fails if consensus mode ends while it runs. Source and target learn of that end at
 * different times, so one might otherwise finish by the consensus rules and the other by the
 * classic rules. */
void slot_handover_check_group(const struct node *node, struct slot_job *job)
{
    uint64_t number = bus_group_number(node);
    if (job->group_number != 0 && job->group_number != number)
        slot_job_decide(job, END_OWNER, "Consensus mode ended during the migration");
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    if (status.may_move_slots) job->group_number = number;
}

/* ---- the target ---- */

bool slot_handover_may_request(const struct node *node, const struct slot_job *job)
{
    LIST_EACH(&node->migrations->jobs.exports, struct slot_job, other, running_link)
    {
        if (other->state == EXPORT_GRANTED) return false;
        if (other->state == EXPORT_PAUSED && node_id_compare(&other->name, &job->name) < 0)
            return false;
    }
    /* Only one slot import at a time may ask its source to hand over ownership. Otherwise a second
     * source could grant its slots while the voters are still deciding on the first transfer. */
    return is_confirmed_primary(node) &&
           slot_jobs_in_state(&node->migrations->jobs.imports, IMPORT_REQUESTED) == NULL;
}

void slot_handover_take(struct node *node, struct slot_job *job, uint64_t epoch, uint64_t offset)
{
    ensure(job->state == IMPORT_REQUESTED);
    if (!job->is_voted && node->clock.now_ms - job->changed_ms > GRANT_USED_MS) {
        slot_job_decide(job, END_TIMEOUT, "The failover was granted too late to be safe");
        return;
    }
    if (!is_confirmed_primary(node)) {
        slot_job_decide(job, END_OWNER, "The target is stopping, or has lost its lease");
        return;
    }
    epoch = MIN(epoch, current_epoch(node) + EPOCHS_AHEAD_MAX);
    if (job->is_voted) {
        slot_job_move(node, job, IMPORT_CLAIMING);
        begin_transfer(node, job, epoch, offset);
        return;
    }
    struct cluster_answer answer;
    claim(node, job->slots, epoch, &answer);
    slot_job_decide(job, answer.is_error ? END_OWNER : END_SUCCESS, "%s",
                    answer.is_error ? answer.text : "");
}

/* ---- the source ---- */

bool slot_handover_may_give(const struct node *node)
{
    return is_confirmed_primary(node) &&
           slot_jobs_in_state(&node->migrations->jobs.imports, IMPORT_REQUESTED) == NULL;
}

static bool give_with_votes(struct node *node, struct slot_job *job, uint64_t *epoch)
{
    /* Hand over the slots of only one migration at a time. After a failed handover, this node
     * raises its config epoch to take the slots back. That epoch covers all its slots, so it would
     * also take back those of a second handover. */
    if (slot_jobs_in_state(&node->migrations->jobs.exports, EXPORT_GRANTED) != NULL) return false;
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    *epoch = status.config_epoch;
    slot_job_move(node, job, EXPORT_GRANTED);
    begin_transfer(node, job, *epoch, 0);
    /* Tell the target that it may take the slots only if this node has saved that decision in
     * nodes.conf. If the save has failed, this node takes the slots back later. */
    struct transfer_view transfer;
    return cluster_transfer_view(node->cluster, &transfer) && transfer.is_saved;
}

bool slot_handover_give(struct node *node, struct slot_job *job, uint64_t *epoch)
{
    ensure(job->state == EXPORT_PAUSED);
    if (!slot_handover_may_give(node)) return false;
    if (job->is_voted) return give_with_votes(node, job, epoch);
    struct cluster_peer_view target;
    cluster_peer_view(node->cluster, (size_t)cluster_peer_find(node->cluster, &job->target),
                      &target);
    time_ms paused_ms = node->clock.now_ms - job->changed_ms;
    time_ms left_ms =
        MAX(2 * node->config->cluster_manual_failover_timeout_ms - paused_ms, GRANT_KEPT_MS);
    struct grant *grant = memory_alloc(sizeof(*grant));
    *grant = (struct grant){ .job_name = job->name,
                             .target = job->target,
                             .shard = target.shard_id,
                             .slot = job->ranges.items[0].first,
                             .until_ms = node->clock.now_ms + left_ms,
                             .until_wall_ms = node->clock.wall_ms + left_ms };
    list_append(&node->migrations->grants, &grant->link);
    slot_job_move(node, job, EXPORT_GRANTED);
    *epoch = current_epoch(node);
    return true;
}

static bool shard_has_other_owner(const struct node *node, const struct grant *grant)
{
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++) {
        struct cluster_peer_view peer;
        if (cluster_peer_slot_count(node->cluster, i) == 0) continue;
        cluster_peer_view(node->cluster, i, &peer);
        if (node_id_equal(&peer.shard_id, &grant->shard) &&
            !node_id_equal(&peer.id, &grant->target))
            return true;
    }
    return false;
}

static bool gives_to_others(const struct node *node, const struct grant *grant)
{
    LIST_EACH(&node->migrations->jobs.exports, struct slot_job, job, running_link)
    {
        if (job->state == EXPORT_GRANTED && !node_id_equal(&job->target, &grant->target))
            return true;
    }
    return false;
}

/* Returns true when the target of a migration can no longer use `grant`, this node's permission to
 * claim the slots. `job` is the migration, or NULL once that has ended. */
static bool resolve_grant(struct node *node, const struct grant *grant, struct slot_job *job)
{
    ptrdiff_t index = cluster_peer_find(node->cluster, &grant->target);
    if (index < 0 || cluster_slot_owners(node->cluster)[grant->slot] != 0) return true;
    struct cluster_peer_view target;
    cluster_peer_view(node->cluster, (size_t)index, &target);
    bool is_over = node->clock.now_ms >= grant->until_ms;
    if (is_over && job != NULL)
        slot_job_decide(job, END_TIMEOUT, "Unpaused before failover completed");
    bool is_replaced = target.slot_count == 0 && shard_has_other_owner(node, grant);
    if (!is_replaced && !(is_over && target.flags & NODE_FAIL))
        return is_over && target.pong_received_wall_ms > grant->until_wall_ms;
    if (!is_confirmed_primary(node) || gives_to_others(node, grant)) return false;

    struct cluster_answer answer;
    claim(node, &(struct slot_set){ { 0 } }, current_epoch(node) + 1, &answer);
    if (job != NULL) slot_job_decide(job, END_OWNER, "A failover occurred at the target");
    return true;
}

void slot_handover_turn(struct node *node)
{
    LIST_EACH(&node->migrations->grants, struct grant, grant, link)
    {
        struct slot_job *job = slot_jobs_with_slot(&node->migrations->jobs.exports, grant->slot);
        if (job != NULL && !node_id_equal(&job->name, &grant->job_name)) job = NULL;
        if (!resolve_grant(node, grant, job)) continue;
        list_remove(&grant->link);
        memory_free(grant);
    }
}

void slot_handover_fini(struct node *node)
{
    LIST_EACH(&node->migrations->grants, struct grant, grant, link) memory_free(grant);
}
