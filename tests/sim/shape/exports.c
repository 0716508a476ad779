/* Simulates atomic slot migrations as the cluster core sees them (the real code is in
 * node/migrate/). Copying the keys takes time; then the source allows the target to claim the
 * slots, and the target claims them. Source and target advance independently, so either can hang,
 * die or be cut off between any two steps. */
#include "sim/world.h"

#define SILENCE_US   (10000 * MS) /* the repl-timeout of simulated slot migrations */
#define BARRIER_US   (1000 * MS)
#define BYTES_PER_US 200
/* The bytes that one write of a slot import adds to the target's replication stream. */
#define IMPORT_WRITE_SIZE 1000

static bool is_in_transfer(const struct sim_node *node)
{
    struct transfer_view transfer;
    return cluster_transfer_view(node->core, &transfer);
}

static bool are_linked(const struct sim *sim, const struct sim_node *a, const struct sim_node *b)
{
    return net_reaches(sim, a->index, b->index) && net_reaches(sim, b->index, a->index);
}

static bool is_primary_in_group(const struct sim_node *node, uint64_t group_number)
{
    return node->data.follows_ip == NOBODY && node->group.mode == MODE_CONSENSUS &&
           node->group.group_number == group_number;
}

/* Whether the node is a serving primary that may hand over slots now. This mirrors
 * node/migrate/handover.c. */
static bool is_confirmed_primary(struct sim *sim, struct sim_node *node)
{
    time_ms now_ms = node_local_ms(sim, node);
    node_refresh(sim, node);
    return !is_in_transfer(node) && node->status.may_move_slots && node->status.serves &&
           lease_allows_writes(node->status.lease_until_ms, now_ms) &&
           node->data.paused_until_ms <= now_ms && !node->data.is_stopping;
}

static unsigned count_owned(const struct sim_node *node, const struct slot_set *slots)
{
    const int16_t *owners = cluster_slot_owners(node->core);
    unsigned count = 0, next = 0, first, last;
    while (slot_set_next_range(slots, &next, &first, &last))
        for (unsigned slot = first; slot <= last; slot++) count += owners[slot] == 0;
    return count;
}

/* Gives a command to the node's cluster core, without overwriting the stored answer to the
 * simulated operator's last command. */
static void give_order(struct sim *sim, struct sim_node *node, struct cluster_order order)
{
    struct cluster_answer kept = node->group.answer, answer;
    node->facts_due = true;
    node_order(sim, node, &order, &answer);
    if (!kept.is_pending) node->group.answer = kept;
}

/* --- the source --- */

void exports_order(struct sim *sim, struct sim_node *node, const struct node_id *target,
                   const struct slot_set *slots)
{
    ensure(!slot_set_is_empty(slots));
    if (node->shape.export.state != EXPORT_NONE) return;
    node->shape.export = (struct sim_export){ .state = EXPORT_ORDERED,
                                              .number = ++sim->shape.exports,
                                              .target = *target,
                                              .slots = *slots,
                                              .until_us = sim->now_us + SILENCE_US };
    check_export(sim, node);
    node->facts_due = true;
}

static void end_export(struct sim *sim, struct sim_node *node, const char *note)
{
    sim_note(sim, node, note);
    node->shape.granted = (struct slot_set){ { 0 } };
    node->shape.export.state = EXPORT_NONE;
    node->facts_due = true;
}

static void begin_import(struct sim *sim, struct sim_node *source, struct sim_node *target)
{
    struct sim_export *export = &source->shape.export;
    time_us copy_us = (time_us)(load_set_bytes(sim, &export->slots) / BYTES_PER_US);
    copy_us +=
        (time_us)prng_below(&sim->prng, prng_chance(&sim->prng, 1, 8) ? 2000 * MS : 100 * MS);
    target->shape.import = (struct sim_import){ .state = IMPORT_COPYING,
                                                .number = export->number,
                                                .source = source->index,
                                                .source_id = source->id,
                                                .group_number = source->group.group_number,
                                                .slots = export->slots,
                                                .copied_us = sim->now_us + copy_us,
                                                .heard_us = sim->now_us };
    target->data.offset += IMPORT_WRITE_SIZE;
    target->data.received = target->data.offset;
    target->facts_due = true;
    export->state = EXPORT_COPYING;
}

static void grant(struct sim *sim, struct sim_node *source, struct sim_node *target)
{
    struct sim_export *export = &source->shape.export;
    struct sim_import *import = &target->shape.import;
    import->state = IMPORT_GRANTED;
    import->epoch = source->status.config_epoch;
    import->keys = source->data.keys;
    export->state = EXPORT_GRANTED;
    source->shape.granted = export->slots;
    source->shape.granted_goal = source->shape.step_goal;
    source->shape.has_granted_for_balance = source->shape.moves_for_balance;
    for (unsigned sample = 0; sample < SAMPLE_SLOTS; sample++) {
        if (!slot_set_has(&export->slots, sample * SAMPLE_STRIDE)) continue;
        sim->shape.exported |= (uint64_t)1 << sample;
        sim->shape.exported_writes[sample] = source->data.keys.writes[sample];
    }
    give_order(sim, source,
               (struct cluster_order){ .type = ORDER_GRANT_SLOTS,
                                       .id = export->target,
                                       .slots = &export->slots,
                                       .epoch = import->epoch });
}

/* Advances the node's export. Returns false if the export has failed. */
static bool advance_export(struct sim *sim, struct sim_node *node, struct sim_node *target)
{
    struct sim_export *export = &node->shape.export;
    if (!is_primary_in_group(node, node->group.group_number) || target == NULL) return false;
    if (count_owned(node, &export->slots) != slot_set_count(&export->slots)) return false;
    if (!are_linked(sim, node, target) || target->state == NODE_FROZEN || !target->is_powered)
        return sim->now_us < export->until_us;
    if (target->state == NODE_DOWN || !is_primary_in_group(target, node->group.group_number))
        return false;
    const struct sim_import *import = &target->shape.import;
    if (export->state == EXPORT_ORDERED) {
        if (import->state == IMPORT_NONE) begin_import(sim, node, target);
        return export->state == EXPORT_COPYING;
    }
    if (import->state != IMPORT_COPYING || import->number != export->number) return false;
    if (sim->now_us < import->copied_us) {
        export->until_us = sim->now_us + SILENCE_US;
        return true;
    }
    if (!is_confirmed_primary(sim, target) || !is_confirmed_primary(sim, node))
        return sim->now_us < export->until_us;
    grant(sim, node, target);
    return true;
}

static void tick_export(struct sim *sim, struct sim_node *node)
{
    struct sim_export *export = &node->shape.export;
    if (export->state == EXPORT_GRANTED) {
        if (is_in_transfer(node)) return;
        bool has_moved = count_owned(node, &export->slots) == 0;
        end_export(sim, node, has_moved ? "-- export is done" : "-- export fails after its grant");
    } else if (!advance_export(sim, node, sim_find_node(sim, &export->target))) {
        end_export(sim, node, "-- export fails");
    }
}

/* --- the target --- */

static void take_keys(struct sim_node *node)
{
    struct sim_import *import = &node->shape.import;
    struct sim_data *data = &node->data;
    data_drop_keys(node, &import->slots);
    for (unsigned sample = 0; sample < SAMPLE_SLOTS; sample++) {
        if (!slot_set_has(&import->slots, sample * SAMPLE_STRIDE)) continue;
        data->keys.writes[sample] = import->keys.writes[sample];
        data->keys.filled |= import->keys.filled & (uint64_t)1 << sample;
    }
    data->received_keys = data->keys;
    data->offset += IMPORT_WRITE_SIZE;
    data->received = data->offset;
    data->has_keys = true;
    import->offset = data->offset;
    import->state = IMPORT_WAITING;
    node->facts_due = true;
}

static void claim(struct sim *sim, struct sim_node *node)
{
    struct sim_import *import = &node->shape.import;
    struct in_sync_view view;
    cluster_in_sync_view(node->core, &view);
    if (view.copies > 0 && !barriers_have_passed(sim, node, import->offset)) return;
    import->state = IMPORT_CLAIMING;
    give_order(sim, node,
               (struct cluster_order){ .type = ORDER_CLAIM_SLOTS,
                                       .id = import->source_id,
                                       .slots = &import->slots,
                                       .epoch = import->epoch,
                                       .offset = import->offset });
}

/* Advances the node's import. Returns false if the import has ended. */
static bool advance_import(struct sim *sim, struct sim_node *node)
{
    struct sim_import *import = &node->shape.import;
    const struct sim_node *source = &sim->nodes[import->source];
    if (import->state == IMPORT_WAITING && sim->now_us - import->heard_us < BARRIER_US &&
        is_primary_in_group(node, import->group_number)) {
        if (is_confirmed_primary(sim, node)) claim(sim, node);
        return true;
    }
    if (import->state >= IMPORT_WAITING) {
        if (is_in_transfer(node)) return true;
        if (node->data.follows_ip == NOBODY && count_owned(node, &import->slots) == 0) {
            data_drop_keys(node, &import->slots);
            exports_keys_dropped(sim, node);
        }
        return false;
    }
    if (!is_primary_in_group(node, import->group_number)) return false;
    /* Once the source has sent the message that grants the slots to the target, that message
     * arrives even if the source has failed since. */
    if (import->state == IMPORT_GRANTED && net_reaches(sim, source->index, node->index)) {
        if (!is_confirmed_primary(sim, node) || count_owned(node, &import->slots) > 0) return false;
        take_keys(node);
        import->heard_us = sim->now_us;
        claim(sim, node);
        return true;
    }
    if (!are_linked(sim, node, source) || source->state == NODE_FROZEN || !source->is_powered)
        return sim->now_us - import->heard_us < SILENCE_US;
    import->heard_us = sim->now_us;
    const struct sim_export *export = &source->shape.export;
    return export->state != EXPORT_NONE && export->number == import->number;
}

/* --- both --- */

static bool is_between_steps(const struct sim_node *node)
{
    return node->state == NODE_RUNNING && node->effect_next == node->effects.count;
}

void exports_tick(struct sim *sim, struct sim_node *node)
{
    if (is_between_steps(node) && node->shape.export.state != EXPORT_NONE) tick_export(sim, node);
    if (!is_between_steps(node) || node->shape.import.state == IMPORT_NONE) return;
    if (advance_import(sim, node)) return;
    node->shape.import.state = IMPORT_NONE;
    node->facts_due = true;
}

void exports_process_died(struct sim_node *node)
{
    node->shape.export.state = EXPORT_NONE;
    node->shape.import.state = IMPORT_NONE;
    node->shape.is_load_wanted = false;
}

void exports_add_facts(const struct sim_node *node, struct cluster_facts *facts)
{
    facts->exports_slots = node->shape.export.state != EXPORT_NONE;
    facts->gives_slots = node->shape.export.state == EXPORT_GRANTED;
    facts->imports_slots = node->shape.import.state != IMPORT_NONE;
}

/* Updates `has_keys` after a simulated node has dropped keys. The flag is set by the first write,
 * and can be cleared only when the node has no slots left. Simulations without slot exports skip
 * the update, so that their seeds keep producing the same runs. */
void exports_keys_dropped(const struct sim *sim, struct sim_node *node)
{
    if (sim->shape.exports == 0 || cluster_peer_slot_count(node->core, 0) > 0) return;
    node->data.has_keys = node->data.keys.filled != 0;
    node->facts_due = true;
}
