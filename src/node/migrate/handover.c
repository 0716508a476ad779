/* A new epoch claims all slots of a node anew. Two things follow.
 *
 * A node must not take slots while it gives others, or it would claim those back. So an import that
 * has asked and an export that was granted exclude each other. Where both are ready, the job with
 * the lesser name goes first: nodes that exchange slots in a circle never all wait.
 *
 * Without votes, a target may save its claim and die before anybody hears it. If it returned with
 * that, the source would drop keys that nobody else has any more. So a grant is remembered until
 * the target was heard again; if the cluster gives the target up first, the source takes an epoch
 * above it. */
#include "node/migrate/handover.h"

#include "base/memory.h"
#include "cluster/view.h"
#include "node/bus/bus.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"

/* Writes wait for at least so long behind a grant, in Valkey too. A target that gets to it later,
 * counted from its own request and with a margin for the claim's way, must leave it. */
#define GRANT_KEPT_MS 2000
#define GRANT_USED_MS 1500
/* What a source may say of epochs beyond those known here: they must never run out. */
#define EPOCHS_AHEAD_MAX 1000

struct grant {
    struct list_link link;
    struct node_id job_name, target, shard;
    unsigned slot;                   /* any of them: they go together */
    time_ms until_ms, until_wall_ms; /* the pause */
};

static uint64_t current_epoch(const struct node *node)
{
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    return status.current_epoch;
}

/* One that may have been replaced must neither raise its epoch nor give away what it has. The core
 * takes part in one transfer at a time. */
static bool is_in_office(const struct node *node)
{
    struct transfer_view transfer;
    if (cluster_transfer_view(node->cluster, &transfer)) return false;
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

static void begin_transfer(struct node *node, const struct slot_job *job, uint64_t source_epoch)
{
    struct cluster_order order = { .type = job->is_export ? ORDER_GRANT_SLOTS : ORDER_CLAIM_SLOTS,
                                   .now_ms = node->clock.now_ms,
                                   .wall_ms = node->clock.wall_ms,
                                   .id = job->is_export ? job->target : job->source,
                                   .slots = job->slots,
                                   .epoch = source_epoch };
    struct cluster_answer answer;
    bus_order(node, &order, &answer);
    ensure(!answer.is_error);
}

bool slot_owner_is_undecided(const struct node *node, const struct slot_job *job)
{
    return cluster_slot_is_in_transfer(node->cluster, job->ranges.items[0].first);
}

/* ---- the target ---- */

bool slot_owner_may_ask(const struct node *node, const struct slot_job *job)
{
    LIST_EACH(&node->moves->jobs.exports, struct slot_job, other, running_link)
    {
        if (other->state == EXPORT_GRANTED) return false;
        if (other->state == EXPORT_PAUSED && node_id_compare(&other->name, &job->name) < 0)
            return false;
    }
    /* A second grant could come while the voters decide about the first. */
    return is_in_office(node) &&
           slot_jobs_in_state(&node->moves->jobs.imports, IMPORT_REQUESTED) == NULL;
}

void slot_owner_take(struct node *node, struct slot_job *job, uint64_t epoch)
{
    ensure(job->state == IMPORT_REQUESTED);
    if (!job->is_voted && node->clock.now_ms - job->changed_ms > GRANT_USED_MS) {
        slot_job_decide(job, END_TIMEOUT, "The failover was granted too late to be safe");
        return;
    }
    if (!is_in_office(node)) {
        slot_job_decide(job, END_OWNER, "The target is stopping, or has lost its lease");
        return;
    }
    epoch = MIN(epoch, current_epoch(node) + EPOCHS_AHEAD_MAX);
    if (job->is_voted) {
        slot_job_move(node, job, IMPORT_CLAIMING);
        begin_transfer(node, job, epoch);
        return;
    }
    struct cluster_answer answer;
    claim(node, job->slots, epoch, &answer);
    slot_job_decide(job, answer.is_error ? END_OWNER : END_SUCCESS, "%s",
                    answer.is_error ? answer.text : "");
}

/* ---- the source ---- */

bool slot_owner_may_give(const struct node *node)
{
    return is_in_office(node) &&
           slot_jobs_in_state(&node->moves->jobs.imports, IMPORT_REQUESTED) == NULL;
}

static bool give_with_votes(struct node *node, struct slot_job *job, uint64_t *epoch)
{
    /* To take these slots back it would raise its epoch, and claim those of the other job too. */
    if (slot_jobs_in_state(&node->moves->jobs.exports, EXPORT_GRANTED) != NULL) return false;
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    *epoch = status.config_epoch;
    slot_job_move(node, job, EXPORT_GRANTED);
    begin_transfer(node, job, *epoch);
    /* A grant that a restart would forget is not sent; the slots are taken back in due course. */
    struct transfer_view transfer;
    return cluster_transfer_view(node->cluster, &transfer) && transfer.is_saved;
}

bool slot_owner_give(struct node *node, struct slot_job *job, uint64_t *epoch)
{
    ensure(job->state == EXPORT_PAUSED);
    if (!slot_owner_may_give(node)) return false;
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
    list_append(&node->moves->grants, &grant->link);
    slot_job_move(node, job, EXPORT_GRANTED);
    *epoch = current_epoch(node);
    return true;
}

static bool has_possible_successor(const struct node *node, const struct grant *grant)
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
    LIST_EACH(&node->moves->jobs.exports, struct slot_job, job, running_link)
    {
        if (job->state == EXPORT_GRANTED && !node_id_equal(&job->target, &grant->target))
            return true;
    }
    return false;
}

/* True when nothing can come of the grant any more. `job` is NULL once that has ended. */
static bool settle(struct node *node, const struct grant *grant, struct slot_job *job)
{
    ptrdiff_t index = cluster_peer_find(node->cluster, &grant->target);
    if (index < 0 || cluster_slot_owners(node->cluster)[grant->slot] != 0) return true;
    struct cluster_peer_view target;
    cluster_peer_view(node->cluster, (size_t)index, &target);
    bool is_over = node->clock.now_ms >= grant->until_ms;
    if (is_over && job != NULL)
        slot_job_decide(job, END_TIMEOUT, "Unpaused before failover completed");
    bool is_replaced = target.slot_count == 0 && has_possible_successor(node, grant);
    if (!is_replaced && !(is_over && target.flags & NODE_FAIL))
        return is_over && target.pong_received_wall_ms > grant->until_wall_ms;
    if (!is_in_office(node) || gives_to_others(node, grant)) return false;

    struct cluster_answer answer;
    claim(node, &(struct slot_set){ { 0 } }, current_epoch(node) + 1, &answer);
    if (job != NULL) slot_job_decide(job, END_OWNER, "A failover occurred at the target");
    return true;
}

void slot_owner_turn(struct node *node)
{
    LIST_EACH(&node->moves->grants, struct grant, grant, link)
    {
        struct slot_job *job = slot_jobs_with_slot(&node->moves->jobs.exports, grant->slot);
        if (job != NULL && !node_id_equal(&job->name, &grant->job_name)) job = NULL;
        if (!settle(node, grant, job)) continue;
        list_remove(&grant->link);
        memory_free(grant);
    }
}

void slot_owner_fini(struct node *node)
{
    LIST_EACH(&node->moves->grants, struct grant, grant, link) memory_free(grant);
}
