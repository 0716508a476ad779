/* The leader's part in planning: it updates the shape from the members' options, asks for the
 * reports that the planner needs, and begins the planned steps. The leader itself proposes the
 * steps that mark a shard as being added or removed; members carry out all other steps. */
#include "cluster/group/planning.h"
#include "cluster/group/leader.h"

/* The pause between two plans, while nothing is known to have changed. */
#define REST_MS           1000
#define STEP_PAUSE_MS     1000 /* delay before a planned step is retried; doubles each time */
#define STEP_PAUSE_MAX_MS 16000
/* How long a shard that is being removed keeps its last slot. That gives a busy client time to get
 * a MOVED and reload the slot map while the shard is still listed. */
#define LAST_SLOT_MS 1000

/* --- options --- */

/* A tally of the values that the cluster's members have reported for one configuration option. */
struct tally {
    /* The state of the Boyer-Moore algorithm, which finds the option value that a majority of the
     * members report: the only value that can still have a majority, and the algorithm's
     * counter. */
    unsigned candidate, lead;
    unsigned votes; /* how many members have reported the value `candidate` */
    unsigned highest, highest_reached;
};

static void tally_see(struct tally *tally, unsigned value, unsigned wanted)
{
    if (tally->lead == 0) tally->candidate = value;
    tally->lead = tally->candidate == value ? tally->lead + 1 : tally->lead - 1;
    tally->highest = MAX(tally->highest, value);
    if (value <= wanted) tally->highest_reached = MAX(tally->highest_reached, value);
}

struct options_survey {
    struct tally shards, replicas;
    unsigned members, reported, with_size, rebalancing;
    bool are_all_named;
};

static struct options_survey survey_options(const struct cluster *cluster, struct shape_size wanted)
{
    const struct metadata *metadata = group_metadata(cluster);
    struct options_survey survey = { .are_all_named = true };
    for (unsigned pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < metadata->member_count; i++) {
            const struct metadata_member *member = &metadata->members[i];
            if (member->is_witness) continue;
            survey.members += pass == 0;
            survey.are_all_named &= member->name[0] != 0;
            const struct member_state *state = member_reports_find_state(cluster, i);
            if (state == NULL) continue;
            if (pass == 1) {
                survey.shards.votes += state->options.shards == survey.shards.candidate;
                survey.replicas.votes += state->options.replicas == survey.replicas.candidate;
                continue;
            }
            survey.reported++;
            survey.with_size += state->options.shards > 0;
            survey.rebalancing += (state->flags & REPORT_REBALANCES) != 0;
            tally_see(&survey.shards, state->options.shards, wanted.shards);
            tally_see(&survey.replicas, state->options.replicas, wanted.replicas);
        }
    }
    return survey;
}

/* Raises the wanted number of shards or replicas to the number that most members have configured,
 * and returns true if it grew. `spent` is the highest configured number that the cluster has
 * already reached. That number takes effect again only after all members have been configured with
 * a lower one. */
static bool follow_option(const struct options_survey *survey, const struct tally *tally,
                          uint16_t *wanted, uint16_t *spent)
{
    if (survey->reported == survey->members && survey->with_size > 0)
        *spent = (uint16_t)MIN(*spent, tally->highest);
    *spent = (uint16_t)MAX(*spent, tally->highest_reached);
    if (tally->votes <= survey->members / 2 || tally->candidate <= *spent) return false;
    ensure(tally->candidate > *wanted);
    *wanted = *spent = (uint16_t)tally->candidate;
    return true;
}

static void follow_options(struct cluster *cluster, struct draft *draft)
{
    const struct metadata_shape *old = &draft->base->shape;
    struct shape_size wanted = planner_wanted_size(draft->base), spent = old->spent_options;
    if (wanted.shards == 0) return;
    struct options_survey survey = survey_options(cluster, wanted);
    bool has_grown = !shared_is_standby(&draft->base->shared.items) &&
                     follow_option(&survey, &survey.shards, &wanted.shards, &spent.shards);
    has_grown |= follow_option(&survey, &survey.replicas, &wanted.replicas, &spent.replicas);
    bool rebalances = old->rebalances;
    if (survey.rebalancing > survey.members / 2) rebalances = true;
    if (survey.reported - survey.rebalancing > (survey.members - 1) / 2) rebalances = false;
    const char *cause = has_grown    ? "most members' options ask for it"
                        : rebalances ? "most members have cluster-rebalance yes"
                                     : "all members have names";
    bool declares = has_grown || (old->wanted.shards == 0 && (rebalances || survey.are_all_named));
    if (!declares && rebalances == old->rebalances && shape_size_equal(spent, old->spent_options))
        return;
    struct metadata *metadata = draft_edit(draft);
    metadata->shape.spent_options = spent;
    metadata->shape.rebalances = rebalances;
    draft->has_changed = true;
    if (!declares) return;
    metadata->shape.wanted = wanted;
    metadata->members_revision = draft->context.version;
    cluster_emit(cluster, EVENT_SHAPE_DECLARED, .count = wanted.shards, .total = wanted.replicas,
                 .cause = cause);
}

/* A standby wants as many shards as the active cluster has. */
static void follow_active(struct cluster *cluster, struct draft *draft)
{
    struct pair_slots *active = shared_pair_slots_create(&draft->base->shared.items);
    if (active != NULL && active->shard_count != draft->base->shape.wanted.shards) {
        struct shape_size wanted = { active->shard_count,
                                     planner_wanted_size(draft_edit(draft)).replicas };
        /* A spare that has joined a shard during a failover must not raise the number for good. */
        const struct metadata_shape *shape = &draft_edit(draft)->shape;
        if (shape->wanted.shards == 0 && draft->base->group.is_self_formed &&
            shape->spent_options.shards > 0)
            wanted.replicas = shape->spent_options.replicas;
        draft_edit(draft)->shape.wanted = wanted;
        draft_edit(draft)->members_revision = draft->context.version;
        draft->has_changed = true;
        cluster_emit(cluster, EVENT_SHAPE_DECLARED, .count = wanted.shards,
                     .total = wanted.replicas, .cause = "the active cluster has as many shards");
    }
    memory_free(active);
}

static void end_periods(struct cluster *cluster, struct draft *draft)
{
    const struct metadata_shape *shape = &draft->base->shape;
    if (shape->pause_s > 0 && member_reports_pause_left_s(cluster) == 0) {
        draft_edit(draft)->shape.pause_s = 0;
        draft->has_changed = true;
    }
    if (cluster->now_ms - cluster->group->planning->resting.began_ms >= RESTING_MS &&
        !slot_set_is_empty(&shape->resting)) {
        draft_edit(draft)->shape.resting = (struct slot_set){ { 0 } };
        draft->has_changed = true;
    }
}

/* --- steps --- */

static void set_mark(struct draft *draft, const struct plan_step *step)
{
    struct metadata_shard *shard = metadata_shard_of(draft_edit(draft), &step->node);
    shard->mark = step->action == STEP_ADD_SHARD      ? MARK_FILLING
                  : step->action == STEP_REMOVE_SHARD ? MARK_LEAVING
                                                      : MARK_NONE;
    shard->revision = draft->context.version;
    draft->has_changed = true;
}

/* Reserves a node for one step of the planner. The node must get no other step until its report to
 * the leader shows this step. Returns the revision of its shard. */
static uint64_t reserve(struct cluster *cluster, const struct node_id *node)
{
    struct report_row *row = member_reports_row(cluster, node);
    uint64_t revision = metadata_shard_of(group_metadata(cluster), node)->revision;
    bool is_repeated = row->step_revision == revision && row->step_pause_ms > 0;
    row->step_pause_ms =
        is_repeated ? MIN(2 * row->step_pause_ms, STEP_PAUSE_MAX_MS) : STEP_PAUSE_MS;
    row->step_revision = revision;
    row->step_until_ms = cluster->now_ms + row->step_pause_ms;
    return revision;
}

static void send_step(struct cluster *cluster, const struct plan_step *step)
{
    struct step_message message = { .action = step->action,
                                    .revision = reserve(cluster, &step->node),
                                    .target_revision = reserve(cluster, &step->target),
                                    .target = step->target,
                                    .slots = step->slots };
    struct peer *peer = peers_find(cluster, &step->node);
    if (peer == cluster->me) {
        steps_carry_out(cluster, &message);
        return;
    }
    struct buffer body = { 0 };
    step_message_write(&message, &body);
    group_send(cluster, peer,
               &(struct group_message){ .type = GROUP_STEP, .body = buffer_bytes(&body) });
    buffer_fini(&body);
}

/* Whether a planned step may begin now. Only the move of a shard's last slot is delayed. That lets
 * clients learn that its other slots have moved, and stop using the shard, before it vanishes from
 * CLUSTER SLOTS (see planner/slots.c). */
static bool is_step_due(struct cluster *cluster, const struct plan_step *step)
{
    if (!step->is_last_slot) return true;
    struct report_row *row = member_reports_row(cluster, &step->node);
    uint64_t revision = metadata_shard_of(group_metadata(cluster), &step->node)->revision;
    if (row->last_slot_revision != revision) row->last_slot_due_ms = cluster->now_ms + LAST_SLOT_MS;
    row->last_slot_revision = revision;
    return cluster->now_ms >= row->last_slot_due_ms;
}

static void emit_step(struct cluster *cluster, const struct plan_step *step)
{
    static const enum event_kind kinds[STEP_ACTION_COUNT] = {
        [STEP_ADD_SHARD] = EVENT_PLAN_ADDS_SHARD,
        [STEP_REMOVE_SHARD] = EVENT_PLAN_REMOVES_SHARD,
        [STEP_UNMARK_SHARD] = EVENT_PLAN_FINISHES_SHARD,
        [STEP_ADD_REPLICA] = EVENT_PLAN_ADDS_REPLICA,
        [STEP_REMOVE_REPLICA] = EVENT_PLAN_REMOVES_REPLICA,
        [STEP_FAILOVER] = EVENT_PLAN_FAILS_OVER,
        [STEP_MOVE_SLOTS] = EVENT_PLAN_MOVES_SLOTS,
    };
    ensure(step->action < STEP_ACTION_COUNT);
    struct event event = { .kind = kinds[step->action],
                           .node = event_peer(peers_find(cluster, &step->node)),
                           .cause = step_reason_text(step) };
    if (!step_is_mark(step->action)) event.other = event_peer(peers_find(cluster, &step->target));
    if (step->action == STEP_MOVE_SLOTS) event.slots = event_slot_set(&step->slots);
    cluster_emit_event(cluster, &event);
}

/* Logs the plan's state, such as "paused", once each time it changes. SHAPE_CHANGING is left out,
 * because the planner's steps are logged instead. */
static void emit_state(struct cluster *cluster, const struct plan *plan)
{
    struct planning *planning = cluster->group->planning;
    if (plan->state == SHAPE_CHANGING) {
        if (plan->step_count > 0) planning->logged_digest = 0;
        return;
    }
    /* Log the plan only when its state or its reason for waiting changes. Compare only the start of
     * the reason, because the text includes sizes that change all the time. */
    size_t size = plan->state == SHAPE_PAUSED ? 0 : MIN(strlen(plan->reason), 60u);
    uint64_t digest = hash_bytes(&cluster->hash_key, bytes_of(plan->reason, size)) + plan->state +
                      ((uint64_t)plan->wanted.shards << 16) +
                      ((uint64_t)plan->wanted.replicas << 32);
    if (digest == planning->logged_digest) return;
    planning->logged_digest = digest;
    if (plan->state == SHAPE_OK)
        cluster_emit(cluster, EVENT_SHAPE_REACHED, .count = plan->wanted.shards,
                     .total = plan->wanted.replicas);
    else
        cluster_emit(cluster, EVENT_SHAPE_WAITS,
                     .cause =
                         plan->state == SHAPE_PAUSED ? "CLUSTER PAUSE-PLAN was run" : plan->reason);
}

static bool is_plan_due(struct cluster *cluster)
{
    struct planning *planning = cluster->group->planning;
    time_ms pause_ms = !planning->is_due ? REST_MS : cluster->peer_count > CROWD ? TICK_MS : 0;
    if (cluster->now_ms - planning->planned_ms < pause_ms) {
        if (planning->is_due) group_review_at(cluster, planning->planned_ms + pause_ms);
        return false;
    }
    planning->planned_ms = cluster->now_ms;
    planning->is_due = false;
    return true;
}

static bool has_anything_to_do(const struct cluster *cluster, const struct metadata *metadata)
{
    if (metadata->shape.wanted.shards > 0 || metadata->shape.pause_s > 0) return true;
    for (size_t i = 0; i < metadata->member_count; i++)
        if (metadata->members[i].name[0] != 0) return true;
    return cluster->group->planning->rows != NULL;
}

void planning_review(struct cluster *cluster, struct draft *draft)
{
    struct planning *planning = cluster->group->planning;
    ensure(!draft->has_changed);
    if (group_metadata(cluster) == NULL || cluster->facts.is_stopping) return;
    if (group_version(cluster) + 1 != draft->context.version) return;
    if (!has_anything_to_do(cluster, draft->base) || !is_plan_due(cluster)) return;
    end_periods(cluster, draft);
    follow_options(cluster, draft);
    follow_active(cluster, draft);
    if (draft->has_changed || draft->base->shape.wanted.shards == 0) return;
    /* Do not plan without a quorum: a leader that is cut off sees all other nodes as failed. */
    if (!group_has_quorum(cluster)) return;
    /* Vary the shard at which the planner starts its searches. Any increment that is coprime to
     * most shard counts will do. */
    planning->rotation += 37;
    struct plan *plan = member_reports_plan(cluster, true);
    if (!plan->has_uneven_traffic)
        planning->uneven_ms = 0;
    else if (planning->uneven_ms == 0)
        planning->uneven_ms = cluster->now_ms;
    emit_state(cluster, plan);
    for (size_t i = 0; i < plan->step_count && plan->state != SHAPE_PAUSED; i++) {
        const struct plan_step *step = &plan->steps[i];
        if (step->is_hypothetical || !is_step_due(cluster, step)) continue;
        emit_step(cluster, step);
        /* Delay the next failover that spreads primaries over hosts, because even an unsuccessful
         * one pauses writes. */
        if (step->reason == REASON_PRIMARIES) planning->calm.began_ms = cluster->now_ms;
        if (step_is_mark(step->action))
            set_mark(draft, step);
        else
            send_step(cluster, step);
    }
    time_ms since_ms = cluster->now_ms - member_reports_load_period_ms(cluster);
    if (member_reports_ask(cluster, plan->needs_loads, since_ms) || plan->state == SHAPE_CHANGING) {
        planning->planned_ms -= REST_MS - 2 * TICK_MS;
        group_review_at(cluster, cluster->now_ms + 2 * TICK_MS);
    }
    plan_destroy(plan);
}
