/* An offloaded replica is never a primary, and gets back exactly the data that it has freed. */
#include "offloads.h"

#include "base/test_hooks.h"
#include "copies.h"
#include "ledger.h"
#include "look.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "repl/replica.h"

void offloads_attach(struct deep *deep, unsigned who)
{
    if (!deep->options.is_tight) return;
    struct offload *offload = &deep->nodes[who].node->follow->offload;
    offload->tight_at_keys = 1 + deep->options.seed % 3;
    offload->plants_position = deep->options.offloaded_stands;
}

static uint64_t digest_of(struct deep *deep, unsigned who)
{
    uint64_t digest = 1;
    for (unsigned key = 0; key < KEY_COUNT; key++) {
        struct bytes value = look_value(deep, who, deep->ledger->keys[key]);
        for (size_t at = 0; at < value.size; at++) digest = digest * 31 + (uint8_t)value.data[at];
        digest = digest * 31 + key;
    }
    return digest;
}

void offloads_before_turn(struct deep *deep, unsigned who)
{
    struct deep_node *shell = &deep->nodes[who];
    if (!deep->options.is_tight || node_is_offloaded(shell->node)) return;
    /* One turn may bring the beginning of a sync, and free the data. */
    struct replica_view view;
    replica_look(shell->node->replica, &view);
    if (view.state != REPLICA_SYNC && view.state != REPLICA_TRANSFER) return;
    shell->offload.digest = digest_of(deep, who);
    shell->offload.generation = backlog_generation(shell->node->backlog);
}

static void check_restart(struct deep *deep, unsigned who)
{
    const struct deep_node *shell = &deep->nodes[who];
    if (!shell->offload.keeps_disk) return;
    COVERAGE_MARK("offloaded-replica-restarts", true);
    if (digest_of(deep, who) != shell->offload.digest)
        deep_violate(deep, "old data lost: n%u has restarted without those that it freed", who);
}

static void check_return(struct deep *deep, unsigned who)
{
    const struct deep_node *shell = &deep->nodes[who];
    bool has_synced = backlog_generation(shell->node->backlog) != shell->offload.generation;
    COVERAGE_MARK("offloaded-replica-syncs", has_synced);
    COVERAGE_MARK("old-data-return", !has_synced);
    /* A node that its cluster has emptied has no history either. */
    if (!has_synced && shell->node->has_lineage && digest_of(deep, who) != shell->offload.digest)
        deep_violate(deep, "old data lost: n%u has loaded others than it freed", who);
}

void offloads_after_turn(struct deep *deep, unsigned who)
{
    struct deep_node *shell = &deep->nodes[who];
    const struct node *node = shell->node;
    if (!deep->options.is_tight || !node->has_begun) return;
    if (node_is_offloaded(node) && look_is_primary(deep, who))
        deep_violate(deep, "offloaded primary: n%u has taken over without its data", who);
    if (node_is_offloaded(node) && !engine_permit(node->engine)->is_loading)
        deep_violate(deep, "offloaded replica serves: n%u answers without its data", who);
    bool has_given_up = offload_has_given_up(node);
    COVERAGE_MARK("old-data-given-up", has_given_up);
    if (has_given_up && !shell->offload.is_empty) {
        if (!shell->offload.has_bad_disk)
            deep_violate(deep, "old data lost: n%u gives them up, although its disk works", who);
        /* From now on it is like a node that has restarted on an empty disk. */
        shell->offload.is_empty = true;
        ledger_node_loaded(deep, who);
        copies_note_lost_disk(deep, who);
    }
    if (node->has_lineage) shell->offload.is_empty = false;
    if (shell->offload.incarnation != 0 && shell->offload.incarnation != shell->incarnation)
        check_restart(deep, who);
    else if (shell->offload.incarnation != 0 && !node_is_offloaded(node))
        check_return(deep, who);
    shell->offload.incarnation = offload_keeps_data(node) ? shell->incarnation : 0;
}
