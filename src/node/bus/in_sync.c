/* Maintains the in-sync set: the nodes that must acknowledge a synchronous write. This file
 * connects the cluster core, which stores the set, commit tracking, which waits for its members,
 * and in_sync_policy.c, which adds and removes replicas according to their acknowledgements.
 *
 * The policy runs from the cron, and when the set or a link has changed. While a change of the set
 * is under way, it runs in every turn. */
#include "node/bus/in_sync.h"

#include "cluster/group_view.h"
#include "cluster/in_sync_view.h"
#include "cluster/view.h"
#include "engine/wait/synchronous.h"
#include "node/bus/bus.h"
#include "node/bus/in_sync_policy.h"
#include "node/core/commit.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "repl/primary.h"

/* How long synchronous commands wait for missing replicas before they fail. Replicas attach to a
 * new primary, or reconnect, well within this time, so a failover or a broken link causes no
 * errors. */
#define COPIES_AWAITED_MS 1000

struct in_sync {
    bool is_due;
    bool is_refusing; /* synchronous commands fail for lack of in-sync nodes, and that was logged */
    uint64_t tenure;
    struct processes logged; /* the committed in-sync set as it was last logged */
    struct in_sync_policy policy;
};

/* ---- facts ---- */

struct collection {
    const struct node *node;
    struct in_sync_facts *facts;
};

static void collect_replica(void *context, const struct follower_view *view)
{
    const struct collection *collection = context;
    const struct node *node = collection->node;
    struct in_sync_facts *facts = collection->facts;
    struct copy_facts replica = { .offset = view->safe_offset };
    if (view->state != FOLLOWER_ONLINE || !commit_replica_process(view, &replica.process)) return;
    bool is_member = processes_have(&facts->committed, &replica.process);
    /* Replicas outside the in-sync set may fill only the first half of `facts->replicas`, so that
     * the set's members always fit. */
    if (facts->replica_count >= (is_member ? COUNT_OF(facts->replicas) : IN_SYNC_MAX)) return;
    replica.delay_ms = commit_barrier_delay_ms(node, view->safe_offset);
    replica.may_be_added = cluster_may_add_in_sync(node->cluster, &replica.process);
    facts->replicas[facts->replica_count++] = replica;
}

static void collect_facts(const struct node *node, const struct in_sync_view *view,
                          struct in_sync_facts *facts)
{
    struct lease_view lease;
    cluster_lease_view(node->cluster, &lease);
    facts->now_ms = node->clock.now_ms;
    facts->silence_ms =
        lease.silence_ms > 0 ? lease.silence_ms : node->config->cluster_node_timeout_ms;
    facts->copies = view->copies;
    facts->offset = backlog_lineage(node->backlog)->offset;
    facts->myself = cluster_process(node->cluster);
    facts->committed = view->committed;
    facts->replica_count = 0;
    primary_each(node->primary, node->clock.now_ms, collect_replica,
                 &(struct collection){ node, facts });
}

static unsigned count_copies(const struct node *node, const struct in_sync_view *view)
{
    if (!view->is_primary) return view->committed.count;
    struct in_sync_facts facts;
    collect_facts(node, view, &facts);
    if (TEST_HOOK(node->options.cluster_plant == PLANT_ACK_BY_NODE_ID))
        return facts.replica_count + 1;
    return in_sync_count_present(&facts);
}

unsigned in_sync_present_copies(const struct node *node)
{
    struct in_sync_view view;
    cluster_in_sync_view(node->cluster, &view);
    return count_copies(node, &view);
}

/* ---- whether synchronous commands may run ---- */

static enum sync_verdict find_verdict(const struct node *node, const struct in_sync_view *view)
{
    if (node->is_standby) return SYNC_REPLICA;
    if (view->copies == 0) {
        struct group_view group;
        cluster_group_view(node->cluster, &group);
        return group.mode == MODE_CONSENSUS ? SYNC_OFF : SYNC_NO_CONSENSUS;
    }
    if (node_is_replica(node)) return SYNC_REPLICA;
    if (cluster_peer_slot_count(node->cluster, 0) == 0) return SYNC_NO_SLOTS;
    bool has_copies = view->is_primary && count_copies(node, view) >= view->copies;
    return has_copies ? SYNC_SERVED : SYNC_LACKS_COPIES;
}

static void refresh_permit(struct node *node, const struct in_sync_view *view)
{
    struct in_sync *in_sync = node->in_sync;
    struct permit *permit = engine_permit(node->engine);
    uint64_t tenure = view->is_primary && !node_is_replica(node) ? view->tenure : 0;
    bool is_new = tenure != in_sync->tenure;
    if (is_new) {
        in_sync->tenure = tenure;
        in_sync->policy.count = 0;
        in_sync->logged = view->committed;
        commit_on_tenure(node, tenure);
    }
    enum sync_verdict verdict = find_verdict(node, view);
    if (verdict != SYNC_LACKS_COPIES)
        wait_lift(node->engine, WAIT_COPIES);
    else if (is_new || permit->sync != SYNC_LACKS_COPIES)
        wait_set(node->engine, WAIT_COPIES, node->clock.now_ms + COPIES_AWAITED_MS);
    permit->sync = (uint8_t)verdict;
}

static void in_sync_refresh(struct node *node)
{
    if (node->cluster == NULL) return;
    struct in_sync_view view;
    cluster_in_sync_view(node->cluster, &view);
    refresh_permit(node, &view);
    node->in_sync->is_due = node->in_sync->tenure != 0;
}

/* ---- the log ---- */

static void log_changes(struct node *node, const struct processes *committed)
{
    struct processes *logged = &node->in_sync->logged;
    for (unsigned i = 0; i < logged->count; i++)
        if (!processes_have(committed, &logged->items[i]))
            node_emit(node, EVENT_IN_SYNC_LEFT, .node = { .id = logged->items[i].node.hex },
                      .count = committed->count);
    for (unsigned i = 0; i < committed->count; i++)
        if (!processes_have(logged, &committed->items[i]))
            node_emit(node, EVENT_IN_SYNC_ENTERED, .node = { .id = committed->items[i].node.hex },
                      .count = committed->count);
    *logged = *committed;
}

static void log_refusal(struct node *node, const struct in_sync_facts *facts)
{
    enum sync_verdict verdict = engine_permit(node->engine)->sync;
    bool is_refusing = verdict == SYNC_LACKS_COPIES &&
                       node->clock.now_ms >= wait_until_ms(node->engine, WAIT_COPIES);
    if (is_refusing && !node->in_sync->is_refusing)
        node_emit(node, EVENT_SYNC_REFUSAL_BEGAN, .count = in_sync_count_present(facts),
                  .total = facts->copies);
    else if (verdict == SYNC_SERVED && node->in_sync->is_refusing)
        node_emit(node, EVENT_SYNC_REFUSAL_ENDED);
    else
        return;
    node->in_sync->is_refusing = is_refusing;
}

/* ---- the service ---- */

/* Asks the cluster core to change the in-sync set to `wanted`. A refusal is ignored, because the
 * next review of the set decides again what to request. */
static void request_change(struct node *node, const struct processes *wanted)
{
    struct cluster_order order = { .type = ORDER_SET_IN_SYNC,
                                   .now_ms = node->clock.now_ms,
                                   .wall_ms = node->clock.wall_ms,
                                   .in_sync = wanted };
    struct cluster_answer answer;
    bus_order(node, &order, &answer);
}

static void review(struct node *node)
{
    struct in_sync *in_sync = node->in_sync;
    struct in_sync_view view;
    cluster_in_sync_view(node->cluster, &view);
    refresh_permit(node, &view);
    in_sync->is_due = false;
    if (in_sync->tenure == 0) return;

    struct in_sync_facts facts;
    collect_facts(node, &view, &facts);
    log_changes(node, &view.committed);
    log_refusal(node, &facts);
    struct in_sync_decision decision;
    in_sync_decide(&in_sync->policy, &facts, &decision);
    commit_on_joining(node, &decision.joining);
    if (decision.needs_barrier) commit_request_barrier(node);
    in_sync->is_due =
        in_sync->policy.count > 0 || engine_permit(node->engine)->sync == SYNC_LACKS_COPIES;
    if (!view.is_changing && !processes_equal(&decision.wanted, &view.committed))
        request_change(node, &decision.wanted);
}

static void in_sync_turn(struct node *node)
{
    if (node->in_sync->is_due) review(node);
}

static void in_sync_cron(struct node *node)
{
    node->in_sync->is_due |= node->in_sync->tenure != 0;
}

static void in_sync_apply_default(struct node *node)
{
    engine_set_synchronous_default(node->engine, node->config->synchronous.is_default);
}

static void in_sync_configure(struct node *node, enum config_stage stage, uint32_t areas)
{
    if (stage == CONFIG_STAGE_APPLY) in_sync_apply_default(node);
}

const struct service in_sync_service = {
    .name = "in_sync",
    SERVICE_FIELD(in_sync),
    .create = in_sync_apply_default,
    .configure = in_sync_configure,
    .turn[PHASE_CRON] = in_sync_cron,
    .turn[PHASE_AFTER_CLIENTS] = in_sync_turn,
    .role_changed = in_sync_refresh,
};
