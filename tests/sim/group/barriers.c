/* Simulates what the cluster core sees of synchronous commands: barriers (points in the replication
 * stream that the in-sync set must acknowledge), the acknowledgements, and the primary's orders
 * that change the in-sync set.
 *
 * A simulated primary has one barrier at a time. The barrier stands for a synchronous read of all
 * the primary's sample slots, whose reply shows the last write to each. */
#include "sim/world.h"

/* The size in bytes of a barrier: a mark in the replication stream that the in-sync replicas must
 * acknowledge. */
#define BARRIER_SIZE 10

bool sim_set_copies(struct sim *sim, sim_who who, unsigned copies)
{
    char text[] = { (char)('0' + copies), 0 };
    ensure(copies < 10 && sim->options.sync_copies > 0);
    return sim_share_option(sim, who, SHARED_SYNC_COPIES, text);
}

bool sim_share_option(struct sim *sim, sim_who who, const char *name, const char *value)
{
    struct sim_node *node = sim_node(sim, who);
    struct group_view view = { 0 };
    if (node->core != NULL) cluster_group_view(node->core, &view);
    if (view.mode != MODE_CONSENSUS || view.metadata == NULL || node->group.orders_pending > 0)
        return false;
    struct shared_items items = { 0 };
    shared_items_put(&items, SHARED_OPTION, bytes_text(name), bytes_text(value));
    buffer_clear(&node->group.change);
    put_shared_items(&node->group.change, &items);
    shared_items_fini(&items);
    return sim_order(sim, who,
                     &(struct cluster_order){ .type = ORDER_SHARE,
                                              .change = buffer_bytes(&node->group.change),
                                              .change_id = ++sim->sync.change_count,
                                              .group_number = view.group_number,
                                              .revision = view.metadata->shared.revision },
                     NULL);
}

/* --- acknowledgements --- */

void barriers_acknowledge(const struct sim *sim, struct sim_node *replica)
{
    if (sim->options.sync_copies == 0 || replica->is_classic) return;
    replica->sync.ack = (struct sim_ack){ .process = cluster_process(replica->core),
                                          .offset = replica->data.offset,
                                          .at_us = sim->now_us };
    memcpy(replica->sync.ack.history, replica->data.replid.hex, sizeof(replica->data.replid));
}

/* Returns the last acknowledgement that the replica `process` has sent, if it is for the primary's
 * present replication id; else NULL. */
static const struct sim_ack *find_ack(const struct sim *sim, const struct sim_node *primary,
                                      const struct process *process)
{
    const struct sim_node *replica = sim_find_node(sim, &process->node);
    const struct sim_ack *ack = replica != NULL ? &replica->sync.ack : NULL;
    if (ack == NULL || ack->process.incarnation != process->incarnation) return NULL;
    return memcmp(ack->history, primary->data.replid.hex, sizeof(ack->history)) == 0 ? ack : NULL;
}

static bool have_all(const struct sim *sim, const struct sim_node *primary,
                     const struct processes *set, uint64_t offset)
{
    for (unsigned i = 0; i < set->count; i++) {
        if (node_id_equal(&set->items[i].node, &primary->id)) continue;
        const struct sim_ack *ack = find_ack(sim, primary, &set->items[i]);
        if (ack == NULL || ack->offset < offset) return false;
    }
    return true;
}

bool barriers_have_passed(const struct sim *sim, const struct sim_node *node, uint64_t offset)
{
    struct in_sync_view view;
    cluster_in_sync_view(node->core, &view);
    return view.is_primary && view.committed.count >= view.copies &&
           have_all(sim, node, &view.awaited, offset) &&
           have_all(sim, node, &node->sync.joining, offset);
}

/* --- barriers --- */

static void begin_barrier(struct sim *sim, struct sim_node *node)
{
    struct sim_barrier *barrier = &node->sync.barrier;
    node->data.offset += BARRIER_SIZE;
    node->data.received = node->data.offset;
    node->facts_due = true;
    *barrier = (struct sim_barrier){ .offset = node->data.offset, .keys = node->data.keys };
    memcpy(barrier->shown_before, sim->sync.shown, sizeof(barrier->shown_before));
    for (unsigned sample = 0; sample < SAMPLE_SLOTS; sample++) {
        unsigned slot = sample * SAMPLE_STRIDE;
        if (cluster_slot_owners(node->core)[slot] == 0 &&
            !cluster_slot_is_in_transfer(node->core, slot))
            barrier->samples |= (uint64_t)1 << sample;
    }
}

static void review_barrier(struct sim *sim, struct sim_node *node, const struct in_sync_view *view)
{
    struct sim_barrier *barrier = &node->sync.barrier;
    if (barrier->offset != 0 && barriers_have_passed(sim, node, barrier->offset)) {
        check_barrier(sim, node);
        barrier->offset = 0;
    }
    bool may_run = view->committed.count >= view->copies && !sim->options.no_writes &&
                   cluster_peer_slot_count(node->core, 0) > 0;
    if (barrier->offset == 0 && may_run && data_may_write(sim, node)) begin_barrier(sim, node);
}

/* --- the set --- */

static bool is_prompt(const struct sim *sim, const struct sim_node *node,
                      const struct process *process)
{
    const struct sim_ack *ack = find_ack(sim, node, process);
    time_us period_us = sim->options.no_writes ? 4 * TICK_US : TICK_US;
    return ack != NULL && sim->now_us - ack->at_us < 3 * period_us;
}

/* Updates the primary's list of replicas that are joining the in-sync set. New replicas are added
 * only when the list is empty, so all in it must reach the same replication offset. */
static void review_joining(struct sim *sim, struct sim_node *node, const struct in_sync_view *view)
{
    struct processes *joining = &node->sync.joining;
    for (unsigned i = joining->count; i-- > 0;) {
        struct process process = joining->items[i];
        if (!is_prompt(sim, node, &process) || !cluster_may_add_in_sync(node->core, &process))
            processes_remove_node(joining, &process.node);
    }
    if (joining->count > 0) return;
    node->sync.joining_offset = node->data.offset;
    for (uint32_t i = 0; i < sim->node_count && joining->count < IN_SYNC_MAX; i++) {
        const struct process *process = &sim->nodes[i].sync.ack.process;
        if (i == node->index || process->incarnation == 0) continue;
        if (!processes_have(&view->committed, process) && is_prompt(sim, node, process) &&
            cluster_may_add_in_sync(node->core, process))
            processes_add(joining, process);
    }
}

static void review_set(struct sim *sim, struct sim_node *node, const struct in_sync_view *view)
{
    struct processes wanted = view->committed, *joining = &node->sync.joining;
    struct process myself = cluster_process(node->core);
    review_joining(sim, node, view);
    processes_add(&wanted, &myself);
    bool have_joined = have_all(sim, node, joining, node->sync.joining_offset);
    for (unsigned i = 0; i < joining->count && have_joined; i++) {
        processes_remove_node(&wanted, &joining->items[i].node);
        processes_add(&wanted, &joining->items[i]);
    }
    for (unsigned i = wanted.count; i-- > 0 && wanted.count > view->copies;) {
        struct process process = wanted.items[i];
        if (!node_id_equal(&process.node, &myself.node) && !is_prompt(sim, node, &process))
            processes_remove_node(&wanted, &process.node);
    }
    if (processes_equal(&wanted, &view->committed)) return;
    /* Forget the replicas that were joining the in-sync set. After ORDER_SET_IN_SYNC, the cluster
     * core says which processes must acknowledge synchronous writes. */
    if (have_joined) joining->count = 0;
    if (view->committed.count == 0 && wanted.count < view->copies) return;
    struct cluster_answer kept = node->group.answer, answer;
    node_order(sim, node, &(struct cluster_order){ .type = ORDER_SET_IN_SYNC, .in_sync = &wanted },
               &answer);
    node->group.answer = kept;
}

void barriers_tick(struct sim *sim, struct sim_node *node)
{
    if (sim->options.sync_copies == 0) return;
    struct in_sync_view view;
    cluster_in_sync_view(node->core, &view);
    uint64_t tenure = node->data.follows_ip == NOBODY ? view.tenure : 0;
    if (tenure != node->sync.tenure) node->sync.barrier.offset = node->sync.joining.count = 0;
    node->sync.tenure = tenure;
    if (tenure == 0) return;
    review_barrier(sim, node, &view);
    if (!view.is_changing) review_set(sim, node, &view);
}
