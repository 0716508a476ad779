/* A member carries out a step of the planner, in the same way as an operator's command.
 *
 * The consensus leader could change a member's role directly, but only the member knows whether it
 * has keys or a migrating or importing slot at this moment. The member drops a step that is no
 * longer valid, and the leader plans again. */
#include "cluster/group/planning.h"

/* Whether a step from the planner is still valid: the shards that it concerns are as they were when
 * it was planned. */
static bool is_current(const struct cluster *cluster, const struct step_message *step)
{
    const struct metadata *metadata = group_metadata(cluster);
    const struct metadata_shard *mine = group_my_shard(cluster);
    const struct metadata_shard *target = metadata_shard_of(metadata, &step->target);
    if (mine == NULL || mine->revision != step->revision) return false;
    if (target == NULL || target->revision != step->target_revision) return false;
    bool is_within = step->action == STEP_REMOVE_REPLICA || step->action == STEP_FAILOVER;
    if (is_within != (target == mine) || cluster->facts.is_stopping) return false;
    bool leaves = step->action == STEP_ADD_REPLICA || step->action == STEP_REMOVE_REPLICA;
    if (leaves && !in_sync_set_can_spare(metadata, &cluster->me->id)) return false;
    /* Accept the planner's step even in the last second of a CLUSTER PAUSE-PLAN. The pause may have
     * begun, and so ended, a moment earlier at the leader than on this node. */
    return member_reports_pause_left_s(cluster) <= 1 && !member_reports_is_busy(cluster);
}

static void join(struct cluster *cluster, const struct step_message *step)
{
    const struct peer *me = cluster->me;
    if (peer_is_primary(me) && (me->slot_count > 0 || cluster->facts.has_keys)) return;
    const struct metadata_shard *target = metadata_shard_of(group_metadata(cluster), &step->target);
    cluster->group->place = step->target;
    cluster->group->place_cause = EVENT_FOLLOWS_BY_PLAN;
    request_join(cluster, target);
}

static void leave(struct cluster *cluster, const struct step_message *step)
{
    if (!peer_is_replica(cluster->me) || cluster->election.state != ELECTION_IDLE) return;
    struct metadata_request request = { .type = REQUEST_NEW_SHARD,
                                        .shard = request_name(group_my_shard(cluster)),
                                        .node = cluster->me->id,
                                        .incarnation = cluster->incarnation };
    prng_hex(&cluster->prng, request.new_shard.hex, NODE_ID_SIZE);
    request_submit(cluster, PURPOSE_PLACE, &request);
}

static void fail_over(struct cluster *cluster, const struct step_message *step)
{
    if (!member_reports_is_synced(cluster) || cluster->election.state != ELECTION_IDLE) return;
    struct cluster_answer answer = { 0 };
    /* Refuse the planner's failover while this replica cannot write its files: after the
     * promotion, clients' writes would have to wait. The planner is in no hurry, and will ask
     * again. */
    if (cluster->facts.cannot_persist && cluster->facts.disk_alarms == 0)
        order_refuse(&answer, "this replica could not write to its AOF yet, or save a snapshot");
    else
        manual_on_order(cluster, &(struct cluster_order){ .type = ORDER_FAILOVER }, &answer);
    if (answer.is_error) cluster_emit(cluster, EVENT_PLAN_FAILOVER_REFUSED, .cause = answer.text);
}

static void move_slots(struct cluster *cluster, const struct step_message *step)
{
    const struct slot_set *pinned = &group_metadata(cluster)->shape.pinned, none = { { 0 } };
    if (cluster->group->pair.role == PAIR_STANDBY || IS_PLANTED(cluster, PLANT_PINS_IGNORED))
        pinned = &none;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(&step->slots, slot)) continue;
        if (slot_owner(cluster, slot) != cluster->me || slot_set_has(pinned, slot)) return;
    }
    struct cluster_effect *effect = effects_add(cluster, CLUSTER_EXPORT_SLOTS);
    effect->node = step->target;
    effect->slots = memory_alloc(sizeof(*effect->slots));
    *effect->slots = step->slots;
}

void steps_carry_out(struct cluster *cluster, const struct step_message *step)
{
    static void (*const actions[STEP_ACTION_COUNT])(struct cluster *,
                                                    const struct step_message *) = {
        [STEP_ADD_REPLICA] = join,
        [STEP_REMOVE_REPLICA] = leave,
        [STEP_FAILOVER] = fail_over,
        [STEP_MOVE_SLOTS] = move_slots,
    };
    ensure(step->action < STEP_ACTION_COUNT && actions[step->action] != NULL);
    if (is_current(cluster, step)) actions[step->action](cluster, step);
    group_review_soon(cluster);
}

void steps_on_message(struct cluster *cluster, const struct peer *sender, struct bytes body)
{
    const struct metadata *metadata = group_metadata(cluster);
    struct step_message step;
    if (metadata == NULL || !node_id_equal(&metadata->leader, &sender->id)) return;
    if (step_message_read(body, &step) == ERR_NONE) steps_carry_out(cluster, &step);
}
