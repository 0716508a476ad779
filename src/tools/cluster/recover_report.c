/* The plan of --cluster recover, in sentences and as JSON. */
#include "tools/cluster/recover_report.h"
#include "tools/cluster/check.h"
#include "tools/common/plural.h"

#include <inttypes.h>

/* Returns the node's address, or its id if it has no address, as when another node has taken that
 * address. */
static const char *name_of(const struct recover_node *node)
{
    return node->member.is_reachable ? node->address : node->member.id;
}

static void print_slots(struct console *console, const struct slot_bitmap *slots, const char *state)
{
    struct buffer text = { 0 };
    slot_set_print(slots, &text);
    console_print(console, CONSOLE_TITLE, "Slots %.*s %s.\n", (int)text.size, text.data, state);
    buffer_fini(&text);
}

static void print_shard(struct console *console, const struct recover_survey *survey,
                        const struct recover_shard *shard)
{
    const struct recover_node *best = shard->best;
    print_slots(console, &shard->primary->member.slots, "are not served");
    if (shard->heals_in_ms != TIME_NEVER)
        console_print(console, CONSOLE_PLAIN, "  This would heal by itself in %" PRId64 " s.\n",
                      shard->heals_in_ms / 1000 + 1);
    if (best == NULL) {
        console_print(console, CONSOLE_PLAIN,
                      "  No node of their shard answers. It would be removed, and another primary "
                      "would serve them empty.\n  That gives up ALL their keys.\n");
        return;
    }
    console_print(console, CONSOLE_PLAIN,
                  "  %s would serve them. It has the best copy: %" PRId64 " key%s, offset %" PRIu64
                  ".\n",
                  best->address, best->key_count, plural(best->key_count), best->position.offset);
    bool lacks_node = false;
    for (size_t i = 0; i < survey->count; i++) {
        const struct recover_node *node = &survey->nodes[i];
        if (node->answers || !recover_is_in_shard(node, shard->primary)) continue;
        lacks_node = true;
        console_print(console, CONSOLE_PLAIN, "  That gives up any writes that only %s has.\n",
                      name_of(node));
    }
    if (!lacks_node)
        console_print(console, CONSOLE_PLAIN, "  That gives up any writes that it lacks.\n");
}

void recover_print_plan(struct console *console, const struct recover_survey *survey)
{
    const struct recover_plan *plan = &survey->plan;
    if (!plan->serves && survey->summary[0] != 0)
        console_print(console, CONSOLE_PLAIN, "%s.\n", survey->summary);
    for (size_t i = 0; i < survey->count; i++) {
        const struct recover_node *node = &survey->nodes[i];
        if (node->answers) continue;
        console_print(console, CONSOLE_PLAIN, "Missing: %s %s (%s)\n",
                      node->member.slots.count > 0 ? "primary" : "node", node->member.id,
                      node->member.is_reachable ? node->address : "another node has its address");
    }
    if (plan->serves || plan->obstacle != RECOVER_POSSIBLE) return;
    if (!plan->has_quorum)
        console_print(console, CONSOLE_TITLE,
                      "There is no quorum. The nodes that answer would go on by themselves.\n");
    for (size_t i = 0; i < plan->shard_count; i++) print_shard(console, survey, &plan->shards[i]);
    if (plan->unassigned.count > 0)
        print_slots(console, &plan->unassigned, "have no owner, and would be served empty");
}

void recover_print_warnings(struct console *console, const struct recover_survey *survey)
{
    if (survey->refusal[0] != 0)
        console_print(console, CONSOLE_WARNING, "[WARNING] %s. Giving up data would not help.\n",
                      survey->refusal);
    for (size_t i = 0; i < survey->count; i++) {
        const struct recover_node *node = &survey->nodes[i];
        if (node->is_excluded) check_warn_if_excluded(console, node->server);
        if (!node->answers || !node->is_in_consensus || node->has_quorum || node->is_excluded)
            continue;
        console_print(console, CONSOLE_WARNING,
                      "[WARNING] Node %s reaches no quorum: it is cut off, or was removed.\n",
                      node->address);
    }
}

static void write_shard(struct json *json, const struct recover_survey *survey,
                        const struct recover_shard *shard)
{
    json_open(json, NULL, '{');
    json_slots(json, "slots", &shard->primary->member.slots);
    json_text(json, "primary", shard->primary->member.id);
    if (shard->heals_in_ms != TIME_NEVER)
        json_integer(json, "heals_in_ms", shard->heals_in_ms);
    else
        json_null(json, "heals_in_ms");
    if (shard->best != NULL) {
        json_open(json, "copy", '{');
        json_text(json, "id", shard->best->member.id);
        json_text(json, "address", shard->best->address);
        json_integer(json, "keys", shard->best->key_count);
        json_integer(json, "offset", (int64_t)shard->best->position.offset);
        json_close(json, '}');
    } else {
        json_null(json, "copy");
    }
    json_open(json, "gives_up", '[');
    for (size_t i = 0; i < survey->count; i++)
        if (!survey->nodes[i].answers && recover_is_in_shard(&survey->nodes[i], shard->primary))
            json_text(json, NULL, survey->nodes[i].member.id);
    json_close(json, ']');
    json_close(json, '}');
}

void recover_write_plan(struct json *json, const struct recover_survey *survey)
{
    const struct recover_plan *plan = &survey->plan;
    json_text(json, "mode", plan->is_in_consensus ? "consensus" : "classic");
    json_boolean(json, "quorum", plan->has_quorum);
    json_boolean(json, "needs_stopped", plan->needs_stopped);
    json_open(json, "missing", '[');
    for (size_t i = 0; i < survey->count; i++) {
        if (survey->nodes[i].answers) continue;
        json_open(json, NULL, '{');
        json_text(json, "id", survey->nodes[i].member.id);
        json_text(json, "address", survey->nodes[i].address);
        json_close(json, '}');
    }
    json_close(json, ']');
    json_open(json, "shards", '[');
    for (size_t i = 0; i < plan->shard_count; i++) write_shard(json, survey, &plan->shards[i]);
    json_close(json, ']');
    json_slots(json, "unassigned", &plan->unassigned);
}

void recover_explain(const struct recover_survey *survey, struct buffer *into)
{
    static const char *const texts[] = {
        [RECOVER_POSSIBLE] = "The cluster does not serve yet.",
        [RECOVER_NO_CLUSTER] = "This node knows no slots. Name a node that was in the cluster.",
        [RECOVER_NODE_LOADS] = "is still loading its data.",
        [RECOVER_NODE_RUNS] = "seems to run, but this tool cannot ask it. Make it reachable, with "
                              "the same password, or stop it.",
        [RECOVER_NETWORK_CUT] = "runs, but other nodes do not reach it. Repair the network, or "
                                "stop the nodes on one side.",
        [RECOVER_NODES_DISAGREE] = "has not heard of the last failover. Repair its network, or "
                                   "stop it.",
        [RECOVER_NO_STEP] = "The cluster does not serve, and giving up data would not help.",
    };
    const struct recover_plan *plan = &survey->plan;
    if (plan->obstacle_node != NULL) buffer_printf(into, "Node %s ", name_of(plan->obstacle_node));
    buffer_append_text(into, texts[plan->obstacle]);
    if (plan->obstacle_node == NULL && survey->summary[0] != 0)
        buffer_printf(into, " %s.", survey->summary);
}

bool recover_explain_stopped(const struct recover_survey *survey, struct buffer *into)
{
    bool are_named = true;
    for (size_t i = 0; i < survey->count; i++)
        are_named &= survey->nodes[i].answers || survey->nodes[i].is_stopped;
    if (are_named || !survey->plan.needs_stopped) return false;
    buffer_append_text(into, survey->plan.has_quorum
                                 ? "The missing nodes may only be cut off, with the only copies of "
                                   "some slots."
                                 : "Without a quorum, a missing node may only be cut off, and "
                                   "would then be a second writer.");
    buffer_append_text(into, " Make sure that they are stopped, and repeat this command with "
                             "--cluster-stopped");
    for (size_t i = 0, named = 0; i < survey->count; i++)
        if (!survey->nodes[i].answers)
            buffer_printf(into, "%c%s", named++ > 0 ? ',' : ' ', name_of(&survey->nodes[i]));
    return true;
}
