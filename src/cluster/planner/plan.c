/* The names and texts that describe a plan's states and steps. */
#include "cluster/planner/plan.h"

#include "base/memory.h"

void plan_destroy(struct plan *plan)
{
    if (plan == NULL) return;
    memory_free(plan->draining);
    memory_free(plan);
}

const char *shape_state_name(enum shape_state state)
{
    static const char *const names[] = { [SHAPE_PAUSED] = "paused",
                                         [SHAPE_CHANGING] = "changing",
                                         [SHAPE_DEGRADED] = "degraded",
                                         [SHAPE_WAITING] = "waiting",
                                         [SHAPE_OK] = "ok" };
    ensure((size_t)state < COUNT_OF(names));
    return names[state];
}

const char *step_action_name(enum step_action action)
{
    static const char *const names[STEP_ACTION_COUNT] = {
        [STEP_ADD_SHARD] = "add-shard",           [STEP_REMOVE_SHARD] = "remove-shard",
        [STEP_UNMARK_SHARD] = "finish-shard",     [STEP_ADD_REPLICA] = "add-replica",
        [STEP_REMOVE_REPLICA] = "remove-replica", [STEP_FAILOVER] = "failover",
        [STEP_MOVE_SLOTS] = "move-slots",
    };
    ensure(action < STEP_ACTION_COUNT);
    return names[action];
}

const char *step_reason_text(const struct plan_step *step)
{
    static const char *const texts[STEP_REASON_COUNT] = {
        [REASON_REPLICAS] = "the shard has fewer replicas than are wanted",
        [REASON_DRAIN] = "a node of the shard is being drained",
        [REASON_GROW] = "the cluster is growing to the wanted number of shards",
        [REASON_SHRINK] = "the cluster is shrinking to the wanted number of shards",
        [REASON_NAMES] = "the members with the highest names are to be the spares",
        [REASON_SPREAD] = "the shard is being spread over zones and hosts",
        [REASON_BALANCE] = "the source holds more than its share of the memory",
        [REASON_TRAFFIC] = "the source has more than its share of the traffic",
        [REASON_PRIMARIES] = "the primaries are being spread over the hosts",
        [REASON_STANDBY] = "the active cluster has these slots in another shard",
    };
    ensure(step->reason < STEP_REASON_COUNT);
    if (step->reason == REASON_REPLICAS && step->action != STEP_ADD_REPLICA)
        return "the shard has more replicas than are wanted";
    return texts[step->reason];
}
