/* The cut-over ends the cluster's replication from an outside server, its source. It stops writes
 * on that server for good, and waits until this shard has every write that the server accepted.
 * Only then may the source be removed from the metadata. */
#ifndef EIR_NODE_REPL_CUTOVER_H
#define EIR_NODE_REPL_CUTOVER_H

#include "base/units.h"

struct node;

enum cutover_state {
    CUTOVER_IDLE,
    /* The clients of the outside server that the cluster replicates are paused. They resume if the
     * cut-over fails. */
    CUTOVER_PAUSING,
    CUTOVER_FENCING, /* the outside server that the cluster replicates refuses writes */
    CUTOVER_READY,
    CUTOVER_FAILED,
};

/* Starts a cut-over. Pausing the source, and making it refuse writes, may each take `timeout_ms`.
 * The link to the source must be up. */
void cutover_start(struct node *node, time_ms timeout_ms);
enum cutover_state cutover_state(const struct node *node);
/* Returns why the cut-over has failed, as one line of text; borrowed. */
const char *cutover_failure(const struct node *node);
/* Returns true once after the cut-over has become ready or has failed. In a cut-over the cluster
 * stops replicating an outside server, and accepts writes in its place. */
bool cutover_take_news(struct node *node);
/* Makes the cut-over fail with the reason `why`, if it is under way or ready. In a cut-over, the
 * cluster takes over the writes from the outside server that it replicates. */
void cutover_cancel(struct node *node, const char *why);
/* Ends the cut-over, in which the cluster stops replicating an outside server. Call it after
 * replying to the command that began the cut-over. */
void cutover_end(struct node *node);

extern const struct service cutover_service;

#endif
