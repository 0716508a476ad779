/* Checks of the committed values, made after every step of every node.
 *
 *   one-history          nodes that show one version of a group show one value, and terms rise
 *                        with versions
 *   rescue-keeps-commits a rescue goes on from every value that one of its voters ever applies
 *   commit-on-disk       a value is on the disks of its voters before it takes effect
 *   no-classic-election  no replica wins by classic votes while a group is on
 *   no-classic-member    a member leaves a group that is on only when that has ended
 *   order-answered       a pending order gets one answer, in time */
#include "cluster/group/internal.h"
#include "sim/world.h"

/* --- groups --- */

const struct consensus_value *group_last_value(const struct group_record *record)
{
    return record->value_count == 0 ? NULL : record->values[record->value_count - 1];
}

static struct group_record *record_of(struct sim *sim, const struct metadata_group *group)
{
    struct group_world *world = &sim->group;
    for (size_t i = 0; i < world->group_count; i++) {
        const struct metadata_group *known = &world->groups[i].group;
        if (known->number == group->number && node_id_equal(&known->founder, &group->founder))
            return &world->groups[i];
    }
    world->groups =
        memory_realloc(world->groups, (world->group_count + 1) * sizeof(*world->groups));
    world->groups[world->group_count] = (struct group_record){ .group = *group };
    return &world->groups[world->group_count++];
}

struct group_record *group_in_force(const struct sim *sim)
{
    for (size_t i = sim->group.group_count; i > 0; i--) {
        struct group_record *record = &sim->group.groups[i - 1];
        if (record->group.phase != GROUP_ON) continue;
        return record->may_be_off || record->may_be_abandoned ? NULL : record;
    }
    return NULL;
}

struct sim_node *group_node_of(const struct sim *sim, const struct voter_identity *identity)
{
    for (size_t i = 0; i < sim->group.lost_store_count; i++)
        if (sim->group.lost_stores[i] == identity->store_id) return NULL;
    return sim_find_node(sim, &identity->node);
}

static bool has_lost_majority(const struct sim *sim, const struct voter_config *config)
{
    unsigned left = 0;
    for (unsigned i = 0; i < config->count; i++) {
        const struct sim_node *node = group_node_of(sim, &config->voters[i]);
        /* A voter counts as lost once the id of its metadata file (its store id) has changed. A
         * node that restarts before it has prepared for consensus mode gets a new random id. */
        left += node != NULL && (node->core == NULL || node->is_classic ||
                                 node->core->group->store_id == config->voters[i].store_id);
    }
    return left < voter_config_majority(config);
}

/* Whether the consensus group has lost so many voters that no majority is left. This checks the
 * committed list of voters, and also the list in each accepted proposal, because a proposal cannot
 * be withdrawn. */
static bool group_has_lost_majority(const struct sim *sim, const struct group_record *record)
{
    const struct consensus_value *last = group_last_value(record);
    if (has_lost_majority(sim, &last->config)) return true;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct group_view view = { 0 };
        if (sim->nodes[i].core != NULL) cluster_group_view(sim->nodes[i].core, &view);
        if (view.store == NULL || view.group_number != record->group.number) continue;
        const struct consensus_value *accepted = view.store->accepted;
        if (accepted == NULL || accepted->stamp.version < record->rescue_ballot) continue;
        if (has_lost_majority(sim, &accepted->config)) return true;
    }
    return false;
}

bool group_is_without_majority(const struct sim *sim, uint64_t number)
{
    bool has_value = false;
    for (uint32_t i = 0; i < sim->node_count; i++)
        has_value |= sim->nodes[i].group.group_number == number && sim->nodes[i].group.version > 0;
    for (size_t i = 0; i < sim->group.group_count && has_value; i++) {
        const struct group_record *record = &sim->group.groups[i];
        if (record->group.number == number) return group_has_lost_majority(sim, record);
    }
    return true;
}

static void note_lost_majorities(struct sim *sim)
{
    if (sim->group.lost_store_count == 0) return;
    for (size_t i = 0; i < sim->group.group_count; i++) {
        struct group_record *record = &sim->group.groups[i];
        if (group_has_ended(&record->group) || record->may_be_abandoned) continue;
        record->may_be_abandoned = group_has_lost_majority(sim, record);
        if (record->may_be_abandoned) check_void_lease(sim, EXEMPT_LOST_MAJORITY);
    }
}

void check_store_lost(struct sim *sim, struct sim_node *node)
{
    struct group_world *world = &sim->group;
    world->lost_stores =
        memory_realloc(world->lost_stores, ++world->lost_store_count * sizeof(uint64_t));
    world->lost_stores[world->lost_store_count - 1] = node->group.store_id;
    note_lost_majorities(sim);
}

void check_abandon_ordered(struct sim *sim)
{
    check_void_lease(sim, EXEMPT_ABANDON);
    for (size_t i = 0; i < sim->group.group_count; i++)
        sim->group.groups[i].may_be_abandoned = sim->group.groups[i].is_abandon_ordered = true;
}

void check_group_fini(struct sim *sim)
{
    for (size_t i = 0; i < sim->group.group_count; i++) {
        struct group_record *record = &sim->group.groups[i];
        for (size_t j = 0; j < record->value_count; j++) consensus_value_destroy(record->values[j]);
        memory_free(record->values);
        metadata_destroy(record->metadata);
    }
    memory_free(sim->group.groups);
    memory_free(sim->group.lost_stores);
}

/* --- values --- */

static bool has_on_disk(const struct sim_node *node, const struct consensus_value *value)
{
    struct consensus_store store = { 0 };
    if (consensus_store_read(buffer_bytes(&node->group.file), &store) != ERR_NONE) return false;
    bool has = stamp_compare(consensus_value_stamp(store.accepted), value->stamp) >= 0;
    consensus_store_fini(&store);
    return has;
}

/* Checks that enough voters have saved a committed version of the metadata. A voter that has since
 * lost its metadata file or left consensus mode may have saved it too. One save is enough in two
 * cases: the founding node's for the first version, and the leader's if the previous version had
 * one or two voters. */
static void check_on_disk(struct sim *sim, const struct group_record *record,
                          const struct sim_node *node, const struct consensus_value *value)
{
    if (sim->options.keeps_no_disk || sim->group.was_rolled_back) return;
    const struct consensus_value *last = group_last_value(record);
    bool needs_majority = last != NULL && last->config.count > 2;
    unsigned holders = 0, leavers = 0;
    for (unsigned i = 0; i < value->config.count; i++) {
        const struct sim_node *voter = group_node_of(sim, &value->config.voters[i]);
        if (voter == NULL || has_on_disk(voter, value))
            holders++;
        else if (voter->group.left_number == record->group.number)
            leavers++;
    }
    if (holders >= voter_config_majority(&value->config)) return;
    for (uint32_t i = 0; i < sim->node_count && !needs_majority; i++)
        if (exempt_if(EXEMPT_ONE_SAVE_COMMITS, has_on_disk(&sim->nodes[i], value))) return;
    holders += leavers;
    bool has_majority = holders >= voter_config_majority(&value->config);
    COVERAGE_MARK("voter-leaves-after-accepting", has_majority);
    if (exempt_if(EXEMPT_VOTER_HAS_LEFT, has_majority)) return;
    sim_fail(sim, "commit-on-disk",
             "node %u applies version %llu, which %u of %u voters have saved", node->index,
             (unsigned long long)value->stamp.version, holders, value->config.count);
}

static bool has_any_left(const struct sim *sim, const struct group_record *record)
{
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].group.left_number == record->group.number) return true;
    return false;
}

static void note_last_value(struct sim *sim, struct group_record *record, struct sim_node *node,
                            const struct consensus_value *value)
{
    check_on_disk(sim, record, node, value);
    /* A rescue (recovery from the loss of most voters) may undo commits, so the metadata that it
     * commits are not checked against the previous version. After a rescue the consensus group must
     * work again, unless it was abandoned meanwhile. */
    const struct consensus_value *last = group_last_value(record);
    bool is_rescue = last != NULL && last->stamp.version < record->rescue_ballot &&
                     value->stamp.version >= record->rescue_ballot;
    if (exempt_if(EXEMPT_RESCUE, is_rescue))
        record->may_be_abandoned = record->is_abandon_ordered || has_any_left(sim, record);
    struct metadata *metadata;
    ensure(metadata_read(consensus_value_bytes(value), &metadata) == ERR_NONE);
    if (record->metadata != NULL && !is_rescue) check_moved_slots(sim, record->metadata, metadata);
    if (record->metadata != NULL && !is_rescue)
        check_shape_commit(sim, record->metadata, metadata, value->stamp.version);
    if (is_rescue) check_shape_rescued(sim);
    check_copies_commit(sim, record->metadata, metadata, is_rescue);
    if (record->metadata != NULL) metadata_destroy(record->metadata);
    record->metadata = metadata;
    record->group = metadata->group;
    sim->group.committed_us = sim->now_us;
    sim->group.commits++;
}

static bool fits_history(const struct group_record *record, const struct consensus_value *value)
{
    for (size_t i = 0; i < record->value_count; i++) {
        const struct consensus_value *other = record->values[i];
        uint64_t version = other->stamp.version;
        if (version == value->stamp.version) return consensus_value_equal(other, value);
        bool is_earlier = version < value->stamp.version;
        if (is_earlier != (stamp_compare(other->stamp, value->stamp) < 0)) return false;
    }
    return true;
}

static void keep_value(struct group_record *record, struct consensus_value *value)
{
    size_t at = record->value_count, size = sizeof(struct consensus_value *);
    while (at > 0 && record->values[at - 1]->stamp.version > value->stamp.version) at--;
    if (at > 0 && record->values[at - 1]->stamp.version == value->stamp.version) return;
    record->values = memory_realloc(record->values, (record->value_count + 1) * size);
    memmove(record->values + at + 1, record->values + at, (record->value_count++ - at) * size);
    record->values[at] = consensus_value_share(value);
}

static void check_committed(struct sim *sim, struct sim_node *node, const struct group_view *view)
{
    struct consensus_value *value = view->store->committed;
    struct group_record *record = record_of(sim, &view->metadata->group);
    if (!fits_history(record, value)) {
        if (sim->group.was_rolled_back) return;
        sim_fail(sim, "one-history", "node %u has committed another version %llu than others have",
                 node->index, (unsigned long long)value->stamp.version);
        return;
    }
    bool is_last = value->stamp.version > consensus_value_stamp(group_last_value(record)).version;
    if (is_last) note_last_value(sim, record, node, value);
    keep_value(record, value);
    if (is_last) note_lost_majorities(sim);
}

static void check_rescue(struct sim *sim, const struct sim_node *node,
                         const struct group_view *view)
{
    struct group_record *record = record_of(sim, &view->metadata->group);
    uint64_t ballot = view->rescue_ballot;
    const struct consensus_value *accepted = view->store->accepted;
    bool is_rescuer = accepted->stamp.version == ballot &&
                      voter_config_find(&accepted->config, &view->store->me) >= 0;
    if (is_rescuer && ballot > record->rescue_ballot) {
        record->rescue_ballot = ballot;
        record->rescue_base = node->group.accepted;
    }
    struct stamp applied = view->store->committed->stamp;
    if (ballot != record->rescue_ballot || applied.version >= ballot) return;
    if (stamp_compare(applied, record->rescue_base) > 0 && !sim->group.was_rolled_back)
        sim_fail(sim, "rescue-keeps-commits",
                 "node %u applies version %llu, and has voted for a rescue from version %llu",
                 node->index, (unsigned long long)applied.version,
                 (unsigned long long)record->rescue_base.version);
}

/* Notes that consensus mode may have been switched off, if the metadata that the node has accepted
 * say GROUP_OFF. The committed metadata cannot be checked instead: after that commit the node is in
 * classic mode and shows none. */
static void look_for_off(struct sim *sim, struct sim_node *node, const struct group_view *view)
{
    const struct consensus_value *accepted = view->store->accepted;
    if (accepted == NULL || stamp_compare(accepted->stamp, node->group.accepted) == 0) return;
    node->group.accepted = accepted->stamp;
    note_lost_majorities(sim);
    struct metadata *metadata;
    ensure(metadata_read(consensus_value_bytes(accepted), &metadata) == ERR_NONE);
    for (size_t i = 0; i < sim->group.group_count && metadata->group.phase == GROUP_OFF; i++)
        sim->group.groups[i].may_be_off |= sim->group.groups[i].group.number == view->group_number;
    metadata_destroy(metadata);
}

static bool is_member_in_force(const struct sim *sim, const struct sim_node *node)
{
    const struct group_record *record = group_in_force(sim);
    if (record == NULL || sim->group.was_rolled_back || !sim->checker.lease_holds) return false;
    return !node->is_classic && metadata_find_member(record->metadata, &node->id) != NULL;
}

/* Checks that no member of the active consensus group has returned to classic mode, not even a
 * member that had only prepared to enter consensus mode. */
static void check_stays(struct sim *sim, const struct sim_node *node)
{
    if (node->group.left_number == 0 || !is_member_in_force(sim, node)) return;
    if (group_in_force(sim)->group.number != node->group.left_number) return;
    sim_fail(sim, "no-classic-member", "node %u has returned to classic mode, but its group is on",
             node->index);
}

/* Whether `store_id`, which identifies a node's saved consensus state, belongs to a current member
 * of the cluster, and is not yet recorded as lost. */
static bool is_store_admitted(const struct sim *sim, uint64_t store_id)
{
    for (size_t i = 0; i < sim->group.lost_store_count; i++)
        if (sim->group.lost_stores[i] == store_id) return false;
    const struct group_record *record = group_in_force(sim);
    for (size_t i = 0; record != NULL && i < record->metadata->member_count; i++)
        if (record->metadata->members[i].identity.store_id == store_id) return true;
    return false;
}

void check_group_step(struct sim *sim, struct sim_node *node)
{
    struct group_view view;
    cluster_group_view(node->core, &view);
    struct group_node *seen = &node->group;
    /* A node that crashes before it first saves its metadata file returns with a new store id, the
     * id of that file. Count the unsaved file as lost, because the consensus group may already have
     * admitted the node under the old id. */
    if (view.store != NULL && view.store->me.store_id != seen->store_id && seen->lacks_file) {
        COVERAGE_MARK("admitted-store-was-never-saved", is_store_admitted(sim, seen->store_id));
        check_store_lost(sim, node);
    }
    if (view.store != NULL) seen->store_id = view.store->me.store_id;
    if (view.group_number != seen->group_number) seen->accepted = (struct stamp){ 0 };
    bool is_new = view.group_number != seen->group_number || view.version != seen->version;
    if (is_new && view.store != NULL && view.metadata != NULL) check_committed(sim, node, &view);
    if (view.rescue_ballot != 0 && view.store != NULL && view.metadata != NULL)
        check_rescue(sim, node, &view);
    if (view.store != NULL) look_for_off(sim, node, &view);
    if (seen->mode != MODE_CLASSIC && view.mode == MODE_CLASSIC) {
        seen->left_number = seen->group_number;
        check_stays(sim, node);
    }
    /* If the node is preparing for consensus mode again, forget that it was seen to leave that
     * mode. It may merely have crashed before it agreed to the switch, and so lost its prepared
     * state. */
    if (view.mode == MODE_PREPARING) seen->left_number = 0;
    if (is_new && view.mode == MODE_CONSENSUS && seen->mode != MODE_CONSENSUS)
        for (uint32_t i = 0; i < sim->node_count; i++) check_stays(sim, &sim->nodes[i]);
    if (seen->mode == MODE_CLASSIC && view.mode != MODE_CLASSIC) check_entered_group(sim, node);
    if (seen->mode != view.mode)
        seen->is_entry_private = seen->mode == MODE_CLASSIC && view.mode == MODE_CONSENSUS;
    seen->mode = view.mode;
    if (view.group_number != 0 || view.mode == MODE_CLASSIC) seen->group_number = view.group_number;
    seen->version = view.version;
}

void check_group_sent(struct sim_node *node, const struct cluster_message *message)
{
    struct group_message read;
    if (!node->group.is_entry_private || message->type != MESSAGE_GROUP) return;
    if (group_message_read(message->payload, &read) != ERR_NONE) return;
    node->group.is_entry_private = read.group_number != node->group.group_number;
}

/* A node that dies before its entry is saved or shown has not left the group. To all others it is a
 * member that has not heard of its admission yet. */
void check_group_died(struct sim_node *node)
{
    COVERAGE_MARK("entry-dies-unsaved", node->group.is_entry_private);
    if (exempt_if(EXEMPT_UNSAVED_ENTRY, node->group.is_entry_private))
        node->group.mode = MODE_CLASSIC;
    node->group.is_entry_private = false;
}

void check_classic_election(struct sim *sim, struct sim_node *winner)
{
    if (winner->group.mode != MODE_CLASSIC || !is_member_in_force(sim, winner)) return;
    if (!sim_is_primary(sim, winner->index)) return;
    if (exempt_if(EXEMPT_ELECTION_AFTER_VALKEY, sim->group.valkey_us != 0)) return;
    sim_fail(sim, "no-classic-election", "node %u wins a classic election while a group is on",
             winner->index);
}

/* --- orders --- */

void check_order_given(struct sim *sim, struct sim_node *node, const struct cluster_answer *answer)
{
    node->group.answer = *answer;
    if (answer->is_pending && node->group.orders_pending++ == 0)
        node->group.order_turn_us = sim->now_us;
}

void check_order_answered(struct sim *sim, struct sim_node *node,
                          const struct cluster_answer *answer)
{
    if (node->group.orders_pending == 0) {
        sim_fail(sim, "order-answered", "node %u answers an order that is not pending: %s",
                 node->index, answer->text);
        return;
    }
    node->group.orders_pending--;
    node->group.order_turn_us = sim->now_us;
    node->group.answer = *answer;
    sim_note(sim, node, answer->text);
}

void check_group_second(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->is_classic && node->core != NULL) sim->group.valkey_us = sim->now_us;
        if (node->state != NODE_RUNNING || node->group.orders_pending == 0) continue;
        /* A node must answer an operator's command within ORDER_TIMEOUT_MS. Allow a tenth more for
         * a slow clock, and let a frozen node answer just after it resumes. */
        time_us due_us = node->group.order_turn_us + ORDER_TIMEOUT_MS * MS * 11 / 10;
        if (sim->now_us > MAX(due_us, node->thaw_us + 100 * MS))
            sim_fail(sim, "order-answered", "node %u has not answered a pending order", i);
    }
}
