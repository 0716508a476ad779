/* Traps (trap.h) inject a fault after a given number of changes in the nodes' state. A change is
 * detected by comparing a hash of the state of all nodes. */
#include "trap.h"

#include "base/hash.h"
#include "cluster/group_view.h"
#include "cluster/view.h"
#include "commits.h"
#include "keyspace/keyspace.h"
#include "ledger.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"

static uint64_t mix(uint64_t signature, uint64_t number)
{
    return hash_integer(signature * 31 + number);
}

static uint64_t mix_metadata(uint64_t signature, const struct node *node)
{
    struct group_view view;
    cluster_group_view(node->cluster, &view);
    if (view.mode == MODE_CLASSIC) return signature;
    signature = mix(signature, view.version << 8 | view.mode);
    if (view.store == NULL) return signature;
    signature = mix(signature, view.store->term);
    return mix(signature, consensus_value_stamp(view.store->accepted).version);
}

static uint64_t signature_of(const struct deep *deep, unsigned slot)
{
    uint64_t signature = 0;
    for (unsigned who = 0; who < deep->node_count; who++) {
        const struct node *node = deep->nodes[who].node;
        if (node == NULL) continue;
        struct slot_view view;
        cluster_slot_view(node->cluster, slot, &view);
        signature = mix_metadata(signature, node);
        signature = mix(signature, (uint64_t)view.owner << 8 | view.state);
        signature = mix(signature, keyspace_slot_count(node->keyspace, 0, slot));
        const struct slot_job *job = LIST_FIRST(&node->migrations->jobs.all, struct slot_job, link);
        if (job == NULL) continue;
        struct cluster_status status;
        cluster_status(node->cluster, &status);
        signature = mix(signature, status.current_epoch << 8 | job->state);
    }
    return signature;
}

static void watch_steps(struct deep *deep, void *context)
{
    struct trap *trap = context;
    uint64_t signature = signature_of(deep, trap->slot);
    if (signature == trap->signature) return;
    trap->signature = signature;
    if (trap->steps_left-- > 0) return;
    trap_remove(deep);
    trap->has_struck = true;
    if (trap->victim == TRAP_LEADER) trap->victim = commits_leader(deep);
    harm_apply(deep, trap->harm, trap->victim);
    if (deep->ledger->failed & trap->partners) ledger_excuse(deep, trap->partners);
}

void trap_set(struct deep *deep, struct trap *trap)
{
    ensure(trap_is_gone(deep));
    trap->signature = signature_of(deep, trap->slot);
    deep->watch = watch_steps;
    deep->watch_context = trap;
}

void trap_remove(struct deep *deep)
{
    deep->watch = NULL;
}

bool trap_is_gone(struct deep *deep)
{
    return deep->watch == NULL;
}
