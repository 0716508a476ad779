/* Simulator runs that use consensus mode: the random choice of their options and faults, and the
 * checks at their end. */
#include "sim/group/faults.h"

#include "cluster/consensus/requests.h"
#include "cluster/group/group.h"
#include "cluster/group/state.h"
#include "sim/world.h"

#include <stdio.h>

/* --- drawing --- */

static const struct {
    unsigned primaries, replicas, witnesses;
} shapes[] = {
    { 1, 1, 0 }, { 1, 1, 0 }, { 1, 2, 0 }, { 1, 2, 0 }, { 1, 2, 0 }, { 1, 1, 1 }, { 1, 1, 1 },
    { 2, 1, 0 }, { 2, 1, 0 }, { 3, 1, 0 }, { 3, 1, 0 }, { 3, 1, 0 }, { 5, 1, 0 }, { 3, 2, 0 },
    { 3, 1, 1 }, { 2, 0, 0 }, { 3, 0, 0 }, { 1, 4, 0 }, { 2, 2, 0 }, { 4, 2, 0 },
};

static void draw_options(struct history *history, struct prng *prng)
{
    static const time_ms timeouts_ms[] = { 1000, 2000, 3000 };
    static const time_ms silences_ms[] = { 0, 300, 600, 1000, 2000 };
    struct sim_options *options = &history->options;
    options->seed = prng_next(prng);
    size_t shape = prng_below(prng, COUNT_OF(shapes));
    time_ms timeout_ms = timeouts_ms[prng_below(prng, COUNT_OF(timeouts_ms))];
    time_ms silence_ms = silences_ms[prng_below(prng, COUNT_OF(silences_ms))];
    if (options->primaries == 0) {
        options->primaries = shapes[shape].primaries;
        options->replicas = shapes[shape].replicas;
        options->witnesses = shapes[shape].witnesses;
    }
    if (options->node_timeout_ms == 0) options->node_timeout_ms = timeout_ms;
    if (options->silence_timeout_ms == 0) options->silence_timeout_ms = silence_ms;
    bool by_formation = prng_chance(prng, 1, 3);
    options->by_formation |= by_formation && !options->never_by_formation;
    time_ms spread_ms = prng_between(prng, 1, 3000);
    if (prng_chance(prng, 1, 4)) options->start_spread_ms = spread_ms;
    options->has_consensus = true;
    options->poll_ms = 200;
    options->drifts = prng_chance(prng, 1, 3);
    options->spares = prng_chance(prng, 1, 5);
    options->serves_partly = prng_chance(prng, 1, 2);
    if (options->has_names && options->seed % 2 == 0)
        options->removal_timeout_ms = 3 * options->node_timeout_ms;
}

static enum fault_kind draw_kind(struct prng *prng)
{
    uint64_t total = 0;
    for (unsigned i = 0; i < FAULT_KIND_COUNT; i++) total += history_group_weight(i);
    uint64_t at = prng_below(prng, total);
    unsigned kind = 0;
    while (at >= history_group_weight(kind)) at -= history_group_weight(kind++);
    return (enum fault_kind)kind;
}

static struct fault *draw_fault(struct history *history, struct prng *prng, enum fault_kind kind,
                                time_ms at_ms)
{
    const struct sim_options *options = &history->options;
    uint32_t count =
        options->primaries * (1 + options->replicas) + options->spare_members + options->witnesses;
    /* A fault's longest duration, in node timeouts. Some faults end before any node can notice
     * them, and some outlast every deadline by which the cluster must serve again. */
    static const time_ms timeouts[] = { 1, 1, 1, 5, 5, 12 };
    time_ms most_ms = options->node_timeout_ms * timeouts[prng_below(prng, COUNT_OF(timeouts))];
    ensure(history->fault_count < HISTORY_FAULTS_MAX);
    struct fault *fault = &history->faults[history->fault_count++];
    *fault = (struct fault){ .kind = kind, .at_ms = at_ms };
    fault->duration_ms = prng_between(prng, 1, prng_chance(prng, 1, 8) ? 50 : most_ms);
    fault->a = (uint32_t)prng_below(prng, count);
    fault->b = (uint32_t)prng_below(prng, count);
    fault->mask = prng_next(prng);
    fault->number = 1 + (unsigned)prng_below(prng, 4);
    fault->aim = (enum fault_aim)prng_below(prng, AIM_COUNT);
    if (kind >= FAULT_FAILOVER && kind <= FAULT_TAKEOVER) fault->aim = AIM_NODE;
    history->members_may_change |= history_is_destructive(kind);
    return fault;
}

struct fault *group_history_draw_fault(struct history *history, struct prng *prng,
                                       enum fault_kind kind, time_ms at_ms)
{
    return draw_fault(history, prng, kind, at_ms);
}

/* Chooses the time of the next fault. Half of the faults closely follow the previous one, so that
 * they strike while the cluster is still reacting to it. */
static time_ms draw_moment(const struct history *history, struct prng *prng)
{
    time_ms anywhen_ms = prng_between(prng, 0, history->active_ms - 1000);
    if (history->fault_count == 0) return anywhen_ms;
    const struct fault *last = &history->faults[history->fault_count - 1];
    time_ms from_ms = last->at_ms + (prng_chance(prng, 1, 3) ? last->duration_ms : 0);
    switch (prng_below(prng, 4)) {
    case 0: return from_ms + prng_between(prng, 0, 100);
    case 1: return from_ms + prng_between(prng, 0, 2 * history->options.node_timeout_ms);
    default: return anywhen_ms;
    }
}

/* Draws random faults in which voters are lost. A rescue, in which the remaining members agree to
 * go on without them, begins a heartbeat timeout after the loss, or when the voters return. */
static void draw_lost_voters(struct history *history, struct prng *prng)
{
    const struct sim_options *options = &history->options;
    time_ms silence_ms =
        options->silence_timeout_ms > 0 ? options->silence_timeout_ms : options->node_timeout_ms;
    for (uint64_t left = 1 + prng_below(prng, 3); left > 0; left--) {
        if (history->fault_count + 2 > HISTORY_FAULTS_MAX) return;
        struct fault *fault =
            draw_fault(history, prng, FAULT_VOTERS_LOST, draw_moment(history, prng));
        fault->duration_ms = 1 + fault->duration_ms / 4;
        time_ms begins_ms = fault->at_ms + MAX(fault->duration_ms, silence_ms);
        history->active_ms = MAX(history->active_ms, begins_ms + 2000);
        if (prng_chance(prng, 2, 3))
            draw_fault(history, prng, FAULT_STEP_TRAP, begins_ms + prng_between(prng, 0, 300));
    }
}

void group_history_draw(struct history *history, uint64_t seed)
{
    struct prng prng;
    prng_init(&prng, ~seed);
    draw_options(history, &prng);
    unsigned only = history->options.only_fault;
    history->roll = (enum sim_roll)prng_below(&prng, ROLL_COUNT);
    if (!prng_chance(&prng, 1, 10) || only > 0 || history->options.replicas == 0)
        history->roll = ROLL_NONE;
    /* Do not upgrade the nodes again after the downgrade if the cluster has witnesses or spare
     * nodes. Only those would keep the cluster's id, so the upgraded nodes would treat them as
     * nodes of another cluster. */
    const struct sim_options *options = &history->options;
    bool has_bystanders = options->by_formation && options->witnesses + options->spares > 0;
    if (history->roll == ROLL_DOWN_AND_UP && has_bystanders) history->roll = ROLL_DOWNGRADE;
    if (options->has_names && history->roll != ROLL_NONE) history->roll = ROLL_RESTART;
    history->awaits_start = prng_chance(&prng, 3, 4) || history->roll != ROLL_NONE;
    history->active_ms = history->roll != ROLL_NONE ? 0 : prng_between(&prng, 5000, 30000);
    if (history->roll != ROLL_NONE) return;
    if (!history->awaits_start) draw_fault(history, &prng, FAULT_STEP_TRAP, 0)->number = 2;
    uint64_t most = prng_chance(&prng, 1, 2) ? 8 : 24;
    for (uint64_t left = 1 + prng_below(&prng, most); left > 0; left--) {
        enum fault_kind kind = draw_kind(&prng);
        if (options->has_names && prng_chance(&prng, 1, 5)) kind = FAULT_CRASH_WIPED;
        time_ms at_ms = draw_moment(history, &prng);
        const struct fault *fault = draw_fault(history, &prng, only > 0 ? only - 1 : kind, at_ms);
        if (!prng_chance(&prng, 1, 4)) continue;
        at_ms += prng_chance(&prng, 1, 2) ? fault->duration_ms : 0;
        draw_fault(history, &prng, FAULT_STEP_TRAP, MAX(at_ms - 1, 0));
    }
    if (options->loses_voters) draw_lost_voters(history, &prng);
}

/* Sets cluster-sync-copies for three seeds in sixteen. A run with a planted bug gets that option
 * only if the bug asks for it. */
void group_history_draw_copies(struct history *history)
{
    struct sim_options *options = &history->options;
    uint64_t rest = history->seed % 16;
    bool is_drawn = options->plant == PLANT_NONE && (rest == 6 || rest == 11 || rest == 15);
    if (!is_drawn && !options->draws_copies) return;
    struct prng prng;
    prng_init(&prng, history->seed * 5 + 3);
    unsigned size = options->replicas + 1;
    options->sync_copies =
        prng_chance(&prng, 2, 3) ? MIN(size, 2u) : 1 + (unsigned)prng_below(&prng, size);
    const uint64_t masks[] = { 0, UINT64_MAX, UINT64_MAX, prng_next(&prng) };
    options->always_sync = masks[prng_below(&prng, COUNT_OF(masks))];
    if (history->roll != ROLL_NONE) {
        history->roll = ROLL_RESTART;
        return;
    }
    bool changes = prng_chance(&prng, 1, 3);
    for (int i = 0; i < 4 && history->fault_count + 2 <= HISTORY_FAULTS_MAX; i++) {
        struct fault *fault =
            draw_fault(history, &prng, FAULT_SET_COPIES, draw_moment(history, &prng));
        fault->number = changes ? (unsigned)prng_below(&prng, size + 1) : options->sync_copies;
        if (options->only_fault == 0 && prng_chance(&prng, 1, 4))
            draw_fault(history, &prng, FAULT_CRASH_MANY, draw_moment(history, &prng));
    }
}

/* Adds a disk stall for one seed in thirteen. The stall follows all other faults, because reads are
 * checked only while nothing else disturbs the cluster. */
void group_history_draw_stall(struct history *history)
{
    const struct sim_options *options = &history->options;
    if (history->seed % 13 != 8 || options->only_fault > 0 || options->plant != PLANT_NONE) return;
    if (history->roll != ROLL_NONE || history->fault_count == HISTORY_FAULTS_MAX) return;
    struct prng prng;
    prng_init(&prng, history->seed * 7 + 5);
    time_ms at_ms = history->active_ms + prng_between(&prng, 0, 6 * options->node_timeout_ms);
    history->active_ms = at_ms + draw_fault(history, &prng, FAULT_DISKS_STALL, at_ms)->duration_ms;
}

void group_history_set_copies(struct sim *sim)
{
    if (sim->options.sync_copies == 0 || sim->violation != NULL) return;
    sim_set_copies(sim, 0, sim->options.sync_copies);
    sim_run(sim, 1500);
}

/* --- the operator --- */

static void close_open_slots(struct sim *sim, struct sim_node *node)
{
    if (!node->status.import_or_migration_open || node->group.orders_pending > 0) return;
    for (unsigned slot = 0; slot < SLOT_COUNT && node->core != NULL; slot += SAMPLE_STRIDE) {
        struct slot_view view;
        cluster_slot_view(node->core, slot, &view);
        /* At a replica, SETSLOT is marked as replicated, because a replica gets it through its
         * replication stream. */
        struct cluster_order order = { .type = ORDER_SET_SLOT,
                                       .slot = slot,
                                       .set_slot = SET_SLOT_STABLE,
                                       .is_replicated = !node->status.is_primary };
        if (view.state != SLOT_STABLE) sim_order(sim, node->index, &order, NULL);
    }
}

/* Whether some node thinks that the slot belongs to a primary that is gone. All nodes are checked,
 * since in classic mode a node may have missed that primary's claim. */
static bool has_owner_that_is_gone(struct sim *sim, unsigned slot)
{
    for (uint32_t i = 0; i < sim->member_count; i++) {
        const struct cluster *core = sim->nodes[i].core;
        int16_t owner = core != NULL ? cluster_slot_owners(core)[slot] : -1;
        if (owner >= 0 && sim_find_node(sim, cluster_peer_id(core, (size_t)owner)) == NULL)
            return true;
    }
    return false;
}

/* Gives a primary its slots back if it forgot them in a reset, and consensus mode ended before it
 * had learned of them again. */
static void assign_slots_of_reset_owner(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->member_count; i++) {
        const struct cluster *core = sim->nodes[i].core;
        int16_t owner = core != NULL ? cluster_slot_owners(core)[1] : -1;
        if (owner <= 0 || sim->nodes[i].group.mode != MODE_CLASSIC) continue;
        const struct sim_node *node = sim_find_node(sim, cluster_peer_id(core, (size_t)owner));
        if (node == NULL || node->state != NODE_RUNNING || node->group.mode != MODE_CLASSIC)
            continue;
        if (!node->status.is_primary || node->status.slots_assigned > 0) continue;
        COVERAGE_MARK("operator-restores-reset-owner", true);
        exempt(EXEMPT_OPERATOR_RESTORES_SLOTS);
        struct slot_set slots = *cluster_peer_slots(core, (size_t)owner);
        sim_order(sim, node->index,
                  &(struct cluster_order){ .type = ORDER_ADD_SLOTS, .slots = &slots }, NULL);
    }
}

/* Assigns the slots that have no owner. It checks only every SAMPLE_STRIDE-th slot, because the
 * simulated operator unassigns no other slots. */
static void assign_free_slots(struct sim *sim)
{
    uint32_t taker = sim_owner_of(sim, 1);
    if (taker == NOBODY && sim->members_may_change) assign_slots_of_reset_owner(sim);
    if (taker == NOBODY || sim->nodes[taker].group.orders_pending > 0) return;
    if (!sim->nodes[taker].status.serves) return;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot += SAMPLE_STRIDE) {
        if (sim_owner_of(sim, slot) != NOBODY) continue;
        const struct cluster *core = sim->nodes[taker].core;
        int16_t owner = cluster_slot_owners(core)[slot];
        if (owner < 0) {
            if (sim->nodes[taker].group.mode == MODE_CLASSIC && has_owner_that_is_gone(sim, slot))
                continue;
            sim_order_slot(sim, taker, ORDER_ADD_SLOTS, slot);
            continue;
        }
        /* In classic mode DELSLOTS affects only the node that gets it, so the owner may have
         * dropped a slot that others still assign to it. Add the slot there again. */
        const struct sim_node *node = sim_find_node(sim, cluster_peer_id(core, (size_t)owner));
        if (node == NULL || node->state != NODE_RUNNING || node->group.mode != MODE_CLASSIC)
            continue;
        COVERAGE_MARK("operator-adds-dropped-slot", cluster_slot_owners(node->core)[slot] < 0);
        /* The slot may have moved to this node, which was downgraded to Valkey before it saved the
         * move. It then still lists the old owner, so ADDSLOTS needs a DELSLOTS first. */
        bool names_source = cluster_slot_owners(node->core)[slot] > 0;
        COVERAGE_MARK("operator-completes-move-to-downgraded-node", names_source);
        exempt(EXEMPT_OPERATOR_RESTORES_SLOTS);
        if (names_source) sim_order_slot(sim, node->index, ORDER_DEL_SLOTS, slot);
        sim_order_slot(sim, node->index, ORDER_ADD_SLOTS, slot);
    }
}

/* Whether this node's shard has lost its data: none of its nodes has a copy of what its primaries
 * have served. */
static bool has_lost_all(const struct sim *sim, const struct sim_node *node)
{
    const struct group_record *record = group_in_force(sim);
    if (record == NULL || sim->members_may_change) return true;
    const struct metadata_member *me = metadata_find_member(record->metadata, &node->id);
    if (me == NULL || me->shard == NO_SHARD) return false;
    const struct metadata_shard *shard = &record->metadata->shards[me->shard];
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_data *data = &sim->nodes[i].data;
        if (metadata_shard_of(record->metadata, &sim->nodes[i].id) != shard) continue;
        struct shard_position position = { data->epoch.config_epoch, data->offset };
        bool is_of_it = memcmp(data->epoch.shard_id, shard->id.hex, NODE_ID_SIZE) == 0;
        if (data->has_synced && is_of_it && position_reaches(position, shard->minimum))
            return false;
    }
    return true;
}

/* Whether the node knows no primary with slots. That can happen to nodes that were reset or wiped,
 * which may have met only spares, or each other. */
static bool knows_no_owner(struct sim *sim, const struct sim_node *node)
{
    for (uint32_t i = 0; i < sim->member_count; i++)
        if (sim_is_primary(sim, i) && cluster_peer_find(node->core, &sim->nodes[i].id) >= 0)
            return false;
    return true;
}

/* Sends CLUSTER MEET where nodes cannot find each other: nodes that have all changed their
 * addresses may have nobody to tell them the new ones, and a node that was reset does not rejoin by
 * itself. */
static void introduce(struct sim *sim, struct sim_node *node)
{
    for (uint32_t i = 0; i < sim->member_count && node->index < sim->member_count; i++) {
        const struct sim_node *other = &sim->nodes[i];
        if (other == node || other->state != NODE_RUNNING || node->state != NODE_RUNNING) continue;
        struct cluster_peer_view peer = { 0 };
        ptrdiff_t at = cluster_peer_find(node->core, &other->id);
        if (at >= 0) cluster_peer_view(node->core, (size_t)at, &peer);
        bool have_moved = node->ip_number != node->index + 1 && other->ip_number != i + 1;
        bool stays_out = sim->members_may_change && knows_no_owner(sim, node);
        COVERAGE_MARK("member-knows-only-a-spare",
                      stays_out && sim->options.spares > 0 &&
                          cluster_peer_find(node->core, &sim->nodes[sim->member_count].id) >= 0);
        COVERAGE_MARK("members-know-only-each-other",
                      stays_out && peer.is_connected && sim_owner_of(sim, 1) != NOBODY);
        bool needs_meet = !peer.is_connected && ((have_moved && at >= 0) || stays_out);
        if (exempt_if(EXEMPT_OPERATOR_MEETS, needs_meet)) sim_meet(sim, node->index, i);
    }
}

static unsigned count_saying(const struct sim *sim, enum consensus_setting setting)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        bool has_joined = node->core != NULL && cluster_peer_count(node->core) > 1;
        count += node->options.consensus == setting && (i < sim->member_count || has_joined);
    }
    return count;
}

/* Whether a node that returns under its cluster-member-name can no longer replace its former node
 * id. Replacing needs the metadata of a running consensus group. It is impossible once all nodes
 * have lost the metadata, or consensus mode was switched off. */
static bool is_succession_impossible(const struct sim *sim)
{
    if (!sim->options.loses_voters || sim->group.group_count == 0) return false;
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].group.mode != MODE_CLASSIC && sim->nodes[i].group.version > 0)
            return false;
    const struct metadata *metadata = sim->group.groups[sim->group.group_count - 1].metadata;
    for (size_t i = 0; i < metadata->member_count; i++)
        if (sim_find_node(sim, &metadata->members[i].identity.node) == NULL) return true;
    return false;
}

/* Whether cluster-sync-copies is still in force on any running node. That is possible even after
 * CLUSTER ABANDON, which may have come too late for some nodes, or have reached none. */
static bool has_copies(const struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct in_sync_view view = { 0 };
        if (sim->nodes[i].core != NULL) cluster_in_sync_view(sim->nodes[i].core, &view);
        if (view.copies > 0) return true;
    }
    return false;
}

static bool is_required(const struct sim *sim)
{
    return count_saying(sim, CONSENSUS_YES) > 0 || has_copies(sim);
}

/* Whether the simulated operator should order the nodes to abandon consensus mode. With
 * cluster-sync-copies they never do so by themselves, even if the voters' quorum cannot be
 * restored. */
static bool awaits_abandon(const struct sim *sim)
{
    return sim->now_us - sim->group.operated_us > 8000 * MS && has_copies(sim);
}

static void consent_to_loss(struct sim *sim, struct sim_node *node)
{
    const struct recovery *recovery = &node->core->group->recovery;
    if (recovery->wait.reason != RECOVERY_DATA_LOST || recovery->is_behind) return;
    if (!peer_needs_in_sync(node->core->me)) return;
    check_consent_needed(sim, node);
    if (node->group.orders_pending > 0) return;
    if (sim_order(sim, node->index, &(struct cluster_order){ .type = ORDER_SERVE_EMPTY }, NULL))
        check_accept_empty(node, EXEMPT_OPERATOR_ACCEPTS_EMPTY);
}

/* A slot owner that was forgotten, and has also lost its metadata by a downgrade, claims slots
 * without being a member. MEET does not make such a node a member (docs/internals/consensus.md), so
 * the operator resets it. */
static void reset_forgotten_owner(struct sim *sim, struct sim_node *node)
{
    const struct group_record *record = group_in_force(sim);
    if (sim->checker.forgot_us == 0 || record == NULL || !is_required(sim)) return;
    if (sim->now_us - sim->group.operated_us <= 8000 * MS) return;
    if (node->index >= sim->member_count || node->group.mode != MODE_CLASSIC) return;
    if (!node->status.is_owner || metadata_find_member(record->metadata, &node->id) != NULL) return;
    COVERAGE_MARK("operator-resets-forgotten-owner", true);
    exempt(EXEMPT_FORGOTTEN_OWNER_CANNOT_JOIN);
    sim_restart(sim, node->index, RESTART_WIPED);
}

void group_history_operate(struct sim *sim)
{
    if (sim->group.operated_us == 0) sim->group.operated_us = sim->now_us;
    sim->members_may_change |= exempt_if(EXEMPT_NO_SUCCESSION, is_succession_impossible(sim));
    /* If a member requires consensus mode, upgrade the downgraded members again, since they cannot
     * run in that mode. */
    for (uint32_t i = 0; i < sim->member_count; i++)
        if (sim->nodes[i].is_classic && is_required(sim)) sim_restart_as(sim, i, false);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->state != NODE_RUNNING) continue;
        node_refresh(sim, node);
        reset_forgotten_owner(sim, node);
        introduce(sim, node);
        close_open_slots(sim, node);
        consent_to_loss(sim, node);
        /* Act as the operator, and send CLUSTER SERVE-EMPTY where it is justified. With all nodes
         * running, a shard may need that command only if none of its nodes has data (recovery rule
         * 2), and if the members have a cluster-member-name or may have changed. */
        bool may_wait = sim->options.has_names || sim->members_may_change;
        if (may_wait && node->status.needs_operator && node->group.orders_pending == 0 &&
            node->group.mode == MODE_CONSENSUS && has_lost_all(sim, node)) {
            exempt(EXEMPT_OPERATOR_SERVES_EMPTY);
            sim_order(sim, i, &(struct cluster_order){ .type = ORDER_SERVE_EMPTY }, NULL);
            check_accept_empty(node, EXEMPT_OPERATOR_ACCEPTS_EMPTY);
        }
        /* Abandon a group that is stuck without a majority. Voters that have come back with new
         * identities will never vote in it again. */
        bool is_stuck = (sim->members_may_change || awaits_abandon(sim)) &&
                        node->group.mode != MODE_CLASSIC &&
                        group_is_without_majority(sim, node->group.group_number);
        COVERAGE_MARK("operator-abandons-group-with-copies",
                      is_stuck && !sim->members_may_change && sim->group.valkey_us == 0);
        if (exempt_if(EXEMPT_OPERATOR_ABANDONS, is_stuck))
            sim_order(sim, i, &(struct cluster_order){ .type = ORDER_ABANDON }, NULL);
    }
    assign_free_slots(sim);
}

/* --- the end --- */

/* Returns the condition that the cluster must reach in the end: the mode that the settings ask for,
 * or either mode if the outcome depends on earlier events. */
static sim_condition final_condition(const struct sim *sim)
{
    if (exempt_if(EXEMPT_MEMBERS_CHANGE, sim->members_may_change)) return sim_is_at_rest;
    unsigned yes = count_saying(sim, CONSENSUS_YES), no = count_saying(sim, CONSENSUS_NO);
    for (uint32_t i = 0; i < sim->member_count; i++)
        if (sim->nodes[i].is_classic) return sim_is_at_rest;
    if (no > 0) return !is_required(sim) ? sim_is_classic : sim_is_at_rest;
    bool is_self_formed = sim->options.by_formation && sim->group.valkey_us == 0;
    bool is_wanted = yes > 0 || is_self_formed || sim->options.witnesses > 0;
    return is_wanted ? sim_has_consensus : sim_is_at_rest;
}

/* Whether the metadata still list a member that a new node with the same name has replaced.
 * Primaries do not count: a gone primary stays listed while no replica has the data to take
 * over. */
static bool has_gone_member(struct sim *sim)
{
    const struct group_record *record = group_in_force(sim);
    if (!sim->options.has_names || record == NULL || sim_leader(sim) == NOBODY) return false;
    for (size_t i = 0; i < record->metadata->member_count; i++) {
        const struct metadata_member *member = &record->metadata->members[i];
        const struct node_id *id = &member->identity.node;
        const struct metadata_shard *shard = metadata_shard_of(record->metadata, id);
        if (shard != NULL && node_id_equal(&shard->primary.node, id)) continue;
        for (uint32_t n = 0; n < sim->node_count; n++) {
            const struct sim_node *node = &sim->nodes[n];
            if (node->core == NULL || node->is_classic || node_id_equal(&node->id, id)) continue;
            if (strcmp(node->options.member_name, member->name) != 0) continue;
            /* A node that knows only itself was reset, and stays out of the cluster. */
            if (cluster_peer_count(node->core) == 1) continue;
            snprintf(sim->complaint, sizeof(sim->complaint), "the former %s is a member",
                     member->name);
            return true;
        }
    }
    return false;
}

static bool is_final(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].state == NODE_DOWN) sim_restart(sim, i, RESTART_WITH_DATA);
    group_history_operate(sim);
    return final_condition(sim)(sim) && !has_gone_member(sim) &&
           (sim->members_may_change || sim_serves_synchronously(sim));
}

void group_history_judge(const struct history *history, struct sim *sim)
{
    /* The time that the cluster gets to settle. It includes the ten seconds that nodes wait after
     * one consensus group has ended, before they found the next. */
    time_ms bound_ms = 10 * history->options.node_timeout_ms + 25000;
    /* The leader switches to better voters only after a minute. One simulated run in eight waits
     * long enough to see that. */
    time_ms quiet_ms = history->seed / 2 % 8 == 0 ? 70000 : history->options.node_timeout_ms * 2;
    time_us until_us = sim->now_us + (bound_ms + 4 * quiet_ms) * MS;
    for (;;) {
        if (!sim_run_until(sim, is_final, bound_ms))
            sim_fail(sim, "comes-to-rest", "no rest %lld ms after everything was healed: %s",
                     (long long)bound_ms, sim->complaint);
        time_us rests_ms = (sim->now_us - sim->group.committed_us) / MS;
        if (sim->violation != NULL || rests_ms >= quiet_ms) return;
        if (sim->now_us > until_us) sim_fail(sim, "comes-to-rest", "the commits do not end");
        sim_run(sim, quiet_ms - rests_ms + 1);
    }
}
