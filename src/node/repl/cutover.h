/* The cut-over: stops the writes of the cluster's source for good, and waits until this shard has
 * all that it accepted. Only then may the source be removed from the metadata. */
#ifndef EIR_NODE_REPL_CUTOVER_H
#define EIR_NODE_REPL_CUTOVER_H

#include "base/units.h"
#include <stdbool.h>

struct node;

enum cutover_state {
    CUTOVER_IDLE,
    CUTOVER_PAUSING, /* the source's clients wait, and go on if the cut-over fails */
    CUTOVER_FENCING, /* the source refuses writes */
    CUTOVER_READY,
    CUTOVER_FAILED,
};

/* Starts a cut-over. Pausing the source, and making it refuse writes, may each take `timeout_ms`.
 * The link to the source must be up. */
void cutover_start(struct node *node, time_ms timeout_ms);
enum cutover_state cutover_state(const struct node *node);
const char *cutover_failure(const struct node *node); /* one line; borrowed */
/* Returns true once after the cut-over has become ready, or has failed. */
bool cutover_take_news(struct node *node);
/* Fails a cut-over that is under way or ready. */
void cutover_cancel(struct node *node, const char *why);
/* Ends the cut-over, after its command has been answered. */
void cutover_end(struct node *node);

extern const struct service cutover_service;

#endif
