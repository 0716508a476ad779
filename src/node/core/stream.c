/* Propagation: the engine's writes go to the replication backlog and to the services that read
 * them (AOF, slot exports), and its published messages to the cluster bus. */
#include "node/core/stream.h"

#include "node/core/state.h"
#include "repl/backlog.h"

void propagate_element(struct node *node, const struct propagation *element)
{
    if (element->own != NULL)
        backlog_append_shared(node->backlog, element->db, element->own);
    else
        backlog_append_record(node->backlog, element->db, element->command);
}

void propagate_to_backlog(struct node *node, bool spares_replicas, record_appender append)
{
    size_t count = engine_propagation_count(node->engine);
    for (size_t i = 0; i < count; i++) {
        struct propagation element = engine_propagation_at(node->engine, i);
        if (spares_replicas) element.spared |= SPARES_REPLICAS;
        if (append != NULL)
            append(node, &element);
        else if (!(element.spared & SPARES_REPLICAS))
            propagate_element(node, &element);
        if (element.session != NULL)
            element.session->write_offset = (uint64_t)backlog_lineage(node->backlog)->offset;
    }
}

void propagate_writes(struct node *node)
{
    if (engine_propagation_count(node->engine) > 0) {
        if (node->before_records != NULL) node->before_records(node);
        const struct service *appender = node->services.appender;
        if (appender == NULL || !appender->append_records(node))
            propagate_to_backlog(node, false, NULL);
        services_take_records(node);
    }
    engine_propagation_clear(node->engine);
}

void propagate_all(struct node *node)
{
    propagate_writes(node);
    size_t count = engine_publication_count(node->engine);
    for (size_t i = 0; i < count; i++) {
        struct publication publication = engine_publication_at(node->engine, i);
        services_take_publication(node, &publication);
    }
    engine_publications_clear(node->engine);
}
