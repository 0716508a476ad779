/* What must happen before a full sync replaces the data of a standby's primary.
 *
 * The snapshot has arrived by then, in a second keyspace. The old data are saved in the background,
 * because the voters would replace a primary that stood still for so long. */
#include "base/memory.h"
#include "cluster/shared_view.h"
#include "node/bus/bus.h"
#include "node/bus/pending_orders.h"
#include "node/repl/removed.h"
#include "node/standby/internal.h"
#include "persist/snapshot.h"

#define IN_SWITCH "a full sync waits until the switch is cancelled"

static void save_ended(struct node *node, const struct removed_outcome *outcome)
{
    if (outcome->failure == NULL)
        node_emit(node, EVENT_STANDBY_DATA_SAVED, .name = bytes_text(outcome->name));
    else if (outcome->is_required)
        node_emit(node, EVENT_STANDBY_SAVE_FAILED, .cause = outcome->failure);
    else
        node_emit(node, EVENT_GIVEN_UP_DATA_DROPPED, .cause = outcome->failure);
}

/* Returns false if the data cannot be saved, and must therefore be kept. The small loss of an
 * ordinary failover is not worth a standby that falls behind. */
static bool save_once(struct node *node, enum copy_verdict verdict, uint64_t own_size,
                      bool *must_wait)
{
    struct removed_request request = {
        .from = -1,
        .is_required = verdict != COPY_LAST_MOMENTS && !own_cluster_accepts_loss(node),
        .own_size = own_size,
        .ended = save_ended,
    };
    if (!removed_is_saving(node) && !removed_was_tried(node, request.from))
        removed_save_snapshot(node, &request);
    *must_wait = removed_is_saving(node);
    if (*must_wait || removed_last_outcome(node)->failure == NULL || !request.is_required)
        return true;
    removed_forget(node); /* the next full sync tries again */
    return false;
}

/* The shard's minimum position may have a higher offset than the active cluster's history, and
 * would then bar every failover. Returns true while it has an offset. */
static bool lift_minimum(struct node *node)
{
    const struct metadata *metadata = cluster_shared_metadata(node->cluster);
    const struct metadata_shard *shard =
        metadata != NULL ? metadata_shard_of(metadata, cluster_peer_id(node->cluster, 0)) : NULL;
    if (shard == NULL || shard->minimum.offset == 0 || STANDBY_PLANTS(node, PLANT_MINIMUM_STAYS))
        return false;
    node->standby->replace.wants_lift = true;
    return true;
}

static const char *why_no_room(const struct node *node)
{
    size_t machine = node->options.memory_total;
    /* A cache is always at its limit, so a quarter more is allowed, as in a slot import. */
    uint64_t limit = (uint64_t)node->config->maxmemory_bytes;
    if (limit > 0 && node->standby->link.used_bytes > limit + limit / 4)
        return "the active primary has more data than fit in maxmemory here";
    if (machine > 0 && memory_used() > machine / 10 * 9)
        return "this node lacks the memory to load a snapshot beside its data";
    return NULL;
}

const char *replace_prepare(struct node *node, const struct snapshot_result *result,
                            bool *must_wait)
{
    /* A shard that yields may have restarted with less data, and keeps its replication id until it
     * writes again. So copy_decide would miss the loss, and the switch would pass for lossless. */
    if (node->standby->link.is_yielding) return IN_SWITCH;
    if (result == NULL || why_no_room(node) != NULL) return why_no_room(node);
    struct pair_heartbeat snapshot = pair_heartbeat_parse(buffer_bytes(&result->standby));
    if (snapshot.yield != 0) return IN_SWITCH;
    if (snapshot.mark != node->standby->pair.mark) return "the other cluster's role has changed";
    if (snapshot.slots != own_slots(node)) return "slots have moved in the active cluster";
    /* The link was opened on the same verdict, but the snapshot may tell of a loss for the first
     * time. */
    node->standby->link.active.heartbeat = snapshot;
    enum copy_verdict verdict = keep_review(node);
    if (copy_is_kept(verdict)) return STOPPED_OBSTACLE;
    /* Data that hold a part of a script's writes cannot be saved. */
    if (copy_is_saved(verdict) && node_keyspace_is_consistent(node) &&
        !save_once(node, verdict, result->bytes, must_wait))
        return "the data that the full sync would replace cannot be saved";
    *must_wait = *must_wait || lift_minimum(node);
    return NULL;
}

void replace_cron(struct node *node)
{
    struct cluster_answer *awaited = &node->standby->replace.answer;
    bool is_wanted = node->standby->replace.wants_lift;
    node->standby->replace.wants_lift = false;
    if (!is_wanted || awaited->is_pending) return;
    struct cluster_order order = { .type = ORDER_LIFT_MINIMUM,
                                   .now_ms = node->clock.now_ms,
                                   .wall_ms = node->clock.wall_ms,
                                   .ticket = pending_order_await(node, awaited) };
    struct cluster_answer answer;
    bus_order(node, &order, &answer);
    if (!answer.is_pending) pending_order_answer(node, order.ticket, &answer);
}
