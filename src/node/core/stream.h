/* Propagation of the engine's writes and published messages. */
#ifndef EIR_NODE_CORE_STREAM_H
#define EIR_NODE_CORE_STREAM_H

struct node;
struct propagation;

/* Propagates the writes that the engine has recorded since the last call. It does not step the
 * cluster core, so it may run while that core's effects are performed. */
void propagate_writes(struct node *node);
/* Propagates the recorded writes, and then the pub/sub messages. Unlike the writes, the messages go
 * through the cluster core. */
void propagate_all(struct node *node);

/* Hands over the engine's new propagation records, for a service's `append_records`. The callback
 * `append` gets each record, and must add it to the backlog unless replicas are not to get it. With
 * a NULL callback, propagate_to_backlog adds the records itself. */
typedef void (*record_appender)(struct node *node, const struct propagation *element);
void propagate_to_backlog(struct node *node, bool spares_replicas, record_appender append);
/* Appends one of the engine's propagation records to the replication backlog. */
void propagate_element(struct node *node, const struct propagation *element);

#endif
