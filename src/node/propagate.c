/* Propagation: what the engine has written goes to the backlog, the AOF and running slot exports.
 *
 * Nothing here calls the cluster core, so it may run while that core's effects are performed. */
#include "node/propagate.h"

#include "node/aof.h"
#include "node/moves.h"
#include "node/slot_changes.h"
#include "node/state.h"
#include "repl/backlog.h"

void propagate_writes(struct node *node)
{
    size_t count = engine_propagation_count(node->engine);
    bool is_local = count > 0 && node->aof->state != AOF_OFF && node_is_replica(node);
    for (size_t i = 0; i < count; i++) {
        struct propagation element = engine_propagation_at(node->engine, i);
        if (is_local) element.spared |= SPARES_REPLICAS;
        if (node->aof->feed.batch != NULL)
            aof_feed_element(node, &element);
        else if (!(element.spared & SPARES_REPLICAS))
            backlog_append_record(node->backlog, element.db, element.command);
        if (element.session != NULL)
            element.session->write_offset = (uint64_t)backlog_lineage(node->backlog)->offset;
    }
    if (slot_jobs_run(&node->moves->jobs)) slot_changes_tell(node);
    engine_propagation_clear(node->engine);
}
