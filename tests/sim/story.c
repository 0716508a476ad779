/* What a test can do to the world, and read from it, by the names of nodes. */
#include "sim/world.h"

#include "cluster/state/rules.h"

#include <stdio.h>

unsigned sim_index(const struct sim *sim, sim_who who)
{
    if (!(who & SIM_REPLICA)) return who;
    unsigned shard = (who & ~SIM_REPLICA) >> 8;
    unsigned replica = who & 255;
    ensure(replica < sim->options.replicas);
    return sim->options.primaries + shard * sim->options.replicas + replica;
}

struct sim_node *sim_node(struct sim *sim, sim_who who)
{
    unsigned index = sim_index(sim, who);
    ensure(index < sim->node_count);
    return &sim->nodes[index];
}

struct sim_node *sim_find_node(const struct sim *sim, const struct node_id *id)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (node_id_equal(&sim->nodes[i].id, id)) return &sim->nodes[i];
    return NULL;
}

/* --- faults --- */

void sim_crash(struct sim *sim, sim_who who)
{
    node_die(sim, sim_node(sim, who), false);
}

void sim_power_off(struct sim *sim, sim_who who)
{
    node_die(sim, sim_node(sim, who), true);
}

void sim_restart(struct sim *sim, sim_who who, enum sim_restart how)
{
    struct sim_node *node = sim_node(sim, who);
    if (node->state != NODE_DOWN) node_die(sim, node, false);
    bool keeps_data = how == RESTART_WITH_DATA;
    if (!keeps_data) node->sync.copy.incarnation = 0;
    bool lease_holds = sim->checker.lease_holds;
    if (how == RESTART_WIPED || how == RESTART_ROLLED_BACK) check_forgiven(sim, node);
    /* Named nodes are meant to lose their disks. */
    if (how == RESTART_WIPED && sim->options.has_names) sim->checker.lease_holds = lease_holds;
    if (how == RESTART_WIPED && sim->options.has_names) {
        node->group.mode = MODE_CLASSIC; /* it is another node, which has left no group */
        node->group.left_number = 0;
    }
    if (how == RESTART_WIPED) check_wiped(sim, node);
    if (how == RESTART_WIPED) buffer_clear(&node->disk);
    if (how == RESTART_WIPED) disk_lose_metadata(sim, node, false);
    if (how == RESTART_ROLLED_BACK) disk_roll_back_metadata(sim, node);
    if (how == RESTART_ROLLED_BACK && node->disk_older.size > 0) {
        buffer_clear(&node->disk);
        buffer_append(&node->disk, buffer_bytes(&node->disk_older));
    }
    data_start(sim, node, keeps_data);
    node_start(sim, node);
    sim_disturb(sim, node);
}

void sim_lose_store(struct sim *sim, sim_who who, bool is_damaged)
{
    disk_lose_metadata(sim, sim_node(sim, who), is_damaged);
}

void sim_restart_as(struct sim *sim, sim_who who, bool is_valkey)
{
    struct sim_node *node = sim_node(sim, who);
    node_die(sim, node, false);
    if (is_valkey || node->is_classic) disk_downgrade(sim, node);
    node->is_classic = node->options.is_classic = is_valkey;
    if (sim->options.by_formation) {
        node->options.shards = is_valkey ? 0 : sim->options.primaries;
        node->options.seed_count = is_valkey ? 0 : sim->seed_count;
    }
    sim_restart(sim, who, RESTART_WITH_DATA);
}

void sim_set_outdated(struct sim *sim, uint64_t nodes)
{
    sim->outdated = nodes;
    /* A refused process listens and never answers, which hides the crash of the one before it. */
    sim->group.death_is_evident = false;
}

void sim_freeze(struct sim *sim, sim_who who, time_ms duration_ms)
{
    node_freeze(sim, sim_node(sim, who), duration_ms);
}

void sim_cut(struct sim *sim, sim_who from, sim_who to)
{
    unsigned a = sim_index(sim, from), b = sim_index(sim, to);
    sim->cuts[(size_t)a * sim->node_count + b] = 1;
    sim->has_cuts = true;
    sim_disturb(sim, &sim->nodes[a]);
    sim_disturb(sim, &sim->nodes[b]);
}

void sim_partition(struct sim *sim, uint64_t side)
{
    for (unsigned i = 0; i < sim->node_count; i++) {
        for (unsigned j = 0; j < sim->node_count; j++) {
            bool a = i < 64 && side >> i & 1, b = j < 64 && side >> j & 1;
            if (a != b) sim_cut(sim, i, j);
        }
    }
}

void sim_isolate(struct sim *sim, sim_who who)
{
    unsigned index = sim_index(sim, who);
    for (unsigned i = 0; i < sim->node_count; i++) {
        if (i == index) continue;
        sim_cut(sim, index, i);
        sim_cut(sim, i, index);
    }
}

void sim_heal(struct sim *sim)
{
    if (!sim->has_cuts) return;
    for (unsigned i = 0; i < sim->node_count; i++) {
        for (unsigned j = 0; j < sim->node_count; j++) {
            uint8_t *cut = &sim->cuts[(size_t)i * sim->node_count + j];
            if (*cut) sim_disturb(sim, &sim->nodes[i]);
            if (*cut) sim_disturb(sim, &sim->nodes[j]);
            *cut = 0;
        }
    }
    sim->has_cuts = false;
    net_release(sim);
}

void sim_set_disk(struct sim *sim, sim_who who, bool fails, time_ms stall_ms)
{
    struct sim_node *node = sim_node(sim, who);
    node->disk_fails = fails;
    node->disk_stall_ms = stall_ms;
    node->group.disk_hangs = false;
    node->group.stalled_us = 0;
    sim_disturb(sim, node);
}

void sim_restart_loading(struct sim *sim, sim_who who)
{
    sim_node(sim, who)->loaded_us = INT64_MAX;
    sim_restart(sim, who, RESTART_WITH_DATA);
}

void sim_swap_addresses(struct sim *sim, sim_who who_a, sim_who who_b)
{
    struct sim_node *a = sim_node(sim, who_a), *b = sim_node(sim, who_b);
    ensure(a->state == NODE_DOWN && b->state == NODE_DOWN);
    uint32_t number = a->ip_number;
    node_set_ip(sim, a, b->ip_number);
    node_set_ip(sim, b, number);
}

void sim_readdress(struct sim *sim, sim_who who)
{
    struct sim_node *node = sim_node(sim, who);
    ensure(node->state == NODE_DOWN);
    for (uint32_t number = sim->node_count + 1; number < sim->ip_count; number++) {
        if (sim->node_of_ip[number] != NOBODY) continue;
        node_set_ip(sim, node, number);
        return;
    }
}

void sim_stop(struct sim *sim, sim_who who)
{
    struct sim_node *node = sim_node(sim, who);
    node->data.is_stopping = true;
    sim_disturb(sim, node);
    /* The core is not told of a stop during the load. */
    if (node->state == NODE_RUNNING && node->facts.is_loading)
        sim_put(sim, EVENT_EXIT, node->index, sim->now_us + MS, node->process);
    node_tell_facts(sim, node);
}

/* --- operators --- */

struct node_id sim_id(struct sim *sim, sim_who who)
{
    return sim_node(sim, who)->id;
}

bool sim_order(struct sim *sim, sim_who who, struct cluster_order *order, char *text)
{
    struct sim_node *node = sim_node(sim, who);
    struct cluster_answer answer = { .is_error = true };
    sim_disturb(sim, node);
    bool is_takeover = order->type == ORDER_FAILOVER && order->failover == FAILOVER_TAKEOVER;
    is_takeover |= order->type == ORDER_RECOVER;
    struct in_sync_view sync = { 0 };
    if (node->core != NULL) cluster_in_sync_view(node->core, &sync);
    if (order->type == ORDER_ABANDON || (is_takeover && sync.copies == 0))
        check_abandon_ordered(sim);
    uint64_t incarnation = node->core != NULL ? cluster_process(node->core).incarnation : 0;
    node->shape.was_placed_by_order |= order->type == ORDER_REPLICATE;
    bool is_done = node_order(sim, node, order, &answer);
    if (order->type == ORDER_RESET && is_done) check_store_lost(sim, node);
    if (is_done && (is_takeover || order->type == ORDER_SERVE_EMPTY))
        node->sync.copy.consent = incarnation;
    if (text != NULL) memcpy(text, answer.text, sizeof(answer.text));
    return is_done;
}

bool sim_failover(struct sim *sim, sim_who who, enum failover_kind kind)
{
    struct cluster_order order = { .type = ORDER_FAILOVER, .failover = kind };
    return sim_order(sim, who, &order, NULL);
}

bool sim_set_slot(struct sim *sim, sim_who who, unsigned slot, enum set_slot_kind kind,
                  sim_who partner)
{
    struct cluster_order order = {
        .type = ORDER_SET_SLOT, .slot = slot, .set_slot = kind, .id = sim_id(sim, partner)
    };
    return sim_order(sim, who, &order, NULL);
}

bool sim_order_range(struct sim *sim, sim_who who, enum cluster_order_type type, unsigned first,
                     unsigned last)
{
    struct slot_set slots = { 0 };
    slot_set_fill(&slots, first, last + 1, true);
    return sim_order(sim, who, &(struct cluster_order){ .type = type, .slots = &slots }, NULL);
}

bool sim_order_slot(struct sim *sim, sim_who who, enum cluster_order_type type, unsigned slot)
{
    return sim_order_range(sim, who, type, slot, slot);
}

bool sim_scale(struct sim *sim, sim_who who, unsigned shards, int replicas)
{
    struct cluster_order order = { .type = ORDER_SCALE, .shards = shards, .replicas = replicas };
    return sim_order(sim, who, &order, NULL);
}

bool sim_pause_plan(struct sim *sim, sim_who who, uint32_t seconds)
{
    struct cluster_order order = { .type = ORDER_PAUSE_PLAN, .pause_s = seconds };
    return sim_order(sim, who, &order, NULL);
}

const struct cluster_answer *sim_answer(struct sim *sim, sim_who who)
{
    return &sim_node(sim, who)->group.answer;
}

bool sim_meet(struct sim *sim, sim_who who, sim_who whom)
{
    struct cluster_order order = { .type = ORDER_MEET,
                                   .address = sim_node(sim, whom)->options.announced };
    memcpy(order.address.ip, sim_node(sim, whom)->ip, ADDRESS_IP_SIZE);
    return sim_order(sim, who, &order, NULL);
}

/* --- what is seen --- */

unsigned sim_node_count(const struct sim *sim)
{
    return sim->node_count;
}

const struct cluster *sim_core(struct sim *sim, sim_who who)
{
    return sim_node(sim, who)->core;
}

void sim_status(struct sim *sim, sim_who who, struct cluster_status *status)
{
    struct sim_node *node = sim_node(sim, who);
    ensure(node->core != NULL);
    cluster_status(node->core, status);
}

bool sim_is_mute(struct sim *sim, sim_who who)
{
    const struct cluster *core = sim_core(sim, who);
    return core != NULL && core->shown.is_mute;
}

bool sim_is_primary(struct sim *sim, sim_who who)
{
    struct sim_node *node = sim_node(sim, who);
    if (node->core == NULL) return false;
    struct cluster_peer_view view;
    cluster_peer_view(node->core, 0, &view);
    return (view.flags & NODE_PRIMARY) && view.slot_count > 0;
}

unsigned sim_owner_of(struct sim *sim, unsigned slot)
{
    unsigned found = NOBODY;
    uint64_t epoch = 0;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->core == NULL || cluster_slot_owners(node->core)[slot] != 0) continue;
        node_refresh(sim, node);
        if (found != NOBODY && node->status.config_epoch < epoch) continue;
        found = i;
        epoch = node->status.config_epoch;
    }
    return found;
}

unsigned sim_leader(struct sim *sim)
{
    unsigned found = NOBODY;
    uint64_t term = 0;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct group_view view = { 0 };
        if (sim->nodes[i].core != NULL) cluster_group_view(sim->nodes[i].core, &view);
        if (!node_id_equal(&view.leader, &sim->nodes[i].id) || view.term < term) continue;
        found = i;
        term = view.term;
    }
    return found;
}

bool sim_may_write(struct sim *sim, sim_who who)
{
    return sim_is_primary(sim, who) && data_may_write(sim, sim_node(sim, who));
}

uint64_t sim_bus_bytes(const struct sim *sim)
{
    return sim->bus_bytes;
}

uint64_t sim_offset(struct sim *sim, sim_who who)
{
    return sim_node(sim, who)->data.offset;
}

void sim_set_offset(struct sim *sim, sim_who who, uint64_t offset)
{
    struct sim_node *node = sim_node(sim, who);
    node->data.offset = node->data.received = offset;
    node->data.has_keys = offset > 0;
    node_tell_facts(sim, node);
}
