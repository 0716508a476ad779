/* Propagation: what the engine has written goes to the backlog, the AOF and running slot exports.
 *
 * Nothing here calls the cluster core, so it may run while that core's effects are performed. */
#include "node/core/stream.h"

#include "node/aof/aof.h"
#include "node/core/state.h"
#include "node/migrate/changes.h"
#include "node/migrate/migrate.h"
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
