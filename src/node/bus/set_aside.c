/* Setting data aside: a node that its cluster has removed saves its data to a separate snapshot,
 * which nothing loads.
 *
 * One snapshot holds what the RDB file and all parts of the AOF held, and no file that is in use is
 * renamed. It is written in the foreground, since such a node serves nobody. Until it is on disk
 * the cluster core does not act on a removal, so a failure or a crash loses nothing. */
#include "node/bus/set_aside.h"

#include "node/bus/bus.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/repl/discard.h"
#include "node/repl/removed.h"

#define RETRY_MS 10000

struct set_aside {
    bool is_wanted;
    time_ms retry_ms;
    unsigned count;
};

/* Whether the node keeps data on disk. If not, only its next full sync may save them. */
static bool has_files(const struct node *node)
{
    return node->has_data_files || node->config->appendonly || node->config->save.count > 0;
}

static void set_aside_take_effect(struct node *node, const struct cluster_effect *effect)
{
    struct set_aside *aside = service_state(node, &set_aside_service);
    aside->is_wanted |= effect->type == CLUSTER_SET_ASIDE;
}

static void save_ended(struct node *node, const struct removed_outcome *outcome)
{
    struct bytes name = bytes_text(outcome->name);
    if (outcome->failure == NULL)
        node_emit(node, EVENT_DATA_SET_ASIDE, .name = name);
    else
        node_emit(node, EVENT_SET_ASIDE_FAILED, .name = name, .cause = outcome->failure);
}

static bool save(struct node *node)
{
    struct removed_request request = { .from = -1, .is_required = true, .ended = save_ended };
    if (!removed_was_tried(node, request.from) || removed_last_outcome(node)->failure != NULL)
        removed_save_snapshot_now(node, &request);
    return removed_last_outcome(node)->failure == NULL;
}

static void set_aside_cron(struct node *node)
{
    struct set_aside *aside = service_state(node, &set_aside_service);
    if (!aside->is_wanted || node->clock.now_ms < aside->retry_ms) return;
    if (node_is_loading(node) || !node_keyspace_is_consistent(node) || removed_is_saving(node))
        return;
    if (has_files(node) && !save(node)) {
        aside->retry_ms = node->clock.now_ms + RETRY_MS;
        return;
    }
    aside->is_wanted = false;
    aside->count++;
}

/* Passes the loss of a full sync on to the cluster core, in the same turn. */
static void record_rollback(struct node *node)
{
    int64_t offset = node->cluster != NULL ? discard_take_unreported(node) : 0;
    if (offset == 0) return;
    struct cluster_order order = { .type = ORDER_NOTE_ROLLBACK,
                                   .now_ms = node->clock.now_ms,
                                   .wall_ms = node->clock.wall_ms,
                                   .offset = (uint64_t)offset };
    struct cluster_answer answer;
    bus_order(node, &order, &answer);
}

static void set_aside_add_facts(const struct node *node, struct cluster_facts *facts,
                                const struct cluster_facts *told)
{
    const struct set_aside *aside = service_state(node, &set_aside_service);
    ensure(told->set_aside_count <= aside->count);
    facts->set_aside_count = aside->count;
}

const struct service set_aside_service = {
    .name = "set_aside",
    .size = sizeof(struct set_aside),
    .take_effect = set_aside_take_effect,
    .turn[PHASE_CRON] = set_aside_cron,
    .turn[PHASE_BEFORE_CLIENTS] = record_rollback,
    .add_facts = set_aside_add_facts,
};
