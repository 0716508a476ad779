/* Runs outages (sim/outage/outage.h) in the deep simulator. The data are checked afterwards. A
 * confirmed write may be missing only if the recovery rules, or the operator, chose to go on
 * without every node that held it. */
#include "faults.h"

#include "bounds.h"
#include "commits.h"
#include "ledger.h"
#include "look.h"
#include "node/core/state.h"
#include "operator.h"
#include "trace.h"

#define HANG_MS 3600000 /* how long a hanging node is frozen: longer than any simulated outage */

static bool run(void *context, time_ms duration_ms)
{
    deep_run(context, duration_ms);
    return deep_violation(context) == NULL;
}

static struct outage_process look(void *context, unsigned who)
{
    const struct deep *deep = context;
    const struct deep_node *shell = &deep->nodes[who];
    return (struct outage_process){ shell->node != NULL ? shell->node->cluster : NULL,
                                    node_shell_clock(deep, shell).now_ms };
}

static uint64_t count_writes(void *context, unsigned who)
{
    struct deep *deep = context;
    uint64_t size = 0;
    for (unsigned key = 0; key < KEY_COUNT; key++)
        size += look_value(deep, who, deep->ledger->keys[key]).size;
    return size;
}

static void start(struct deep *deep, unsigned who, enum outage_action action)
{
    if (action == OUTAGE_START_EMPTY) fault_lose_data_files(deep, who);
    if (action == OUTAGE_START_WIPED) {
        commits_note_lost_store(deep, who);
        deep_wipe_disk(deep, who);
    }
    deep_start(deep, who);
}

static void act(void *context, unsigned who, enum outage_action action)
{
    struct deep *deep = context;
    switch (action) {
    case OUTAGE_CRASH: deep_kill(deep, who); break;
    case OUTAGE_POWER_OFF: deep_power_off(deep, who); break;
    case OUTAGE_STOP: deep_terminate(deep, who); break;
    case OUTAGE_HANG: deep_stop(deep, who, HANG_MS); break;
    case OUTAGE_RESUME: deep_resume(deep, who); break;
    case OUTAGE_START:
    case OUTAGE_START_EMPTY:
    case OUTAGE_START_WIPED: start(deep, who, action); break;
    case OUTAGE_ABANDON:
        commits_note_abandonment(deep);
        operator_ask(deep, who, "CLUSTER ABANDON");
        break;
    case OUTAGE_SERVE_EMPTY: operator_ask(deep, who, "CLUSTER SERVE-EMPTY"); break;
    case OUTAGE_TAKEOVER: operator_ask(deep, who, "CLUSTER FAILOVER TAKEOVER"); break;
    case OUTAGE_FORCE: operator_ask(deep, who, "CLUSTER FAILOVER FORCE"); break;
    case OUTAGE_RECOVER:
        operator_ask(deep, who, "CLUSTER RECOVER %.40s",
                     outage_primary_id(look(deep, who).core)->hex);
        break;
    case OUTAGE_START_LOADING:
    case OUTAGE_ACTION_COUNT: ensure_unreachable();
    }
    if (action <= OUTAGE_HANG) ledger_excuse(deep, NODE_BIT(who));
}

static void forget(void *context, unsigned who, const struct node_id *id)
{
    operator_ask(context, who, "CLUSTER FORGET %.40s", id->hex);
}

static void give_up(void *context, unsigned who)
{
    ledger_give_up(context, NODE_BIT(who));
}

static void note(void *context, const char *text)
{
    trace_note(context, "OUTAGE: %s", text);
}

static void fail(void *context, const char *invariant, const char *text)
{
    deep_violate(context, "%s: %s", invariant, text);
}

static void play(struct deep *deep, struct episode *episode)
{
    struct outage_world world = {
        .settings = bounds_settings(deep),
        .context = deep,
        .run = run,
        .look = look,
        .count_writes = count_writes,
        .act = act,
        .forget = forget,
        .give_up = give_up,
        .note = note,
        .fail = fail,
    };
    deep_run(deep, 2500); /* let each node record in nodes.conf that it has data */
    struct outage_result result = outage_play(&world, deep->options.seed);
    episode->outage = result.counts;
    deep->ledger->is_rolling = result.has_only_stops;
    for (unsigned who = 0; who < deep->node_count; who++)
        if (result.forgotten & NODE_BIT(who)) deep->nodes[who].membership = RETIRED;
    if (result.is_alone) operator_set_consensus(deep, false);
}

const struct fault fault_outage = { "outage", play };
