/* A cluster's source: a server outside the cluster that its one shard replicates, until a cut-over.
 *
 * The source is in the metadata (SHARED_SOURCE). Whichever node is the primary runs the replica
 * core against it, so to all else in the node it is a replica: it refuses writes, expires nothing,
 * and passes the source's stream on under the source's ids and offsets. The cluster core does not
 * know of it. node/share/source_commands.c changes the source, and cutover.c prepares its end.
 *
 * A primary's metadata may be older than its data, and clients may write while the source is being
 * committed. So follow.c loads the source only over no data, or over data with its mark. */
#ifndef EIR_NODE_REPL_SOURCE_H
#define EIR_NODE_REPL_SOURCE_H

#include <stdint.h>

struct node;

/* Starts or stops replicating from the cluster's source, a server outside the cluster. Call it
 * after each step of the cluster core, so that no write can come between a promotion and this
 * call. */
void source_review(struct node *node);
/* This primary begins and ceases to replicate a server outside the cluster. */
void source_follow(struct node *node, const char *host, uint16_t port);
void source_leave(struct node *node);

#endif
