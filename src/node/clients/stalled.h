/* Memory that waits for others: how much it is, and the bound that clients keep to. */
#ifndef EIR_NODE_CLIENTS_STALLED_H
#define EIR_NODE_CLIENTS_STALLED_H

#include "base/units.h"

struct link;
struct node;

/* Has the client taken or sent anything since the last look? */
void waiting_look(struct node *node, struct link *link);
/* At the end of a turn: past the bound those go who stand still, the largest first. */
void waiting_check(struct node *node);

/* At the start: tells the log when maxmemory is more than the memory at hand can bear, or, in a
 * container, when there is none. */
void waiting_warn(const struct node *node, bool is_contained);

/* Who takes what, for INFO and MEMORY STATS. */
struct memory_shares {
    size_t overhead;    /* all that holds no keys and values */
    size_t uncounted;   /* does not count for maxmemory */
    size_t backlog;     /* within its size */
    size_t replication; /* with what replicas hold of the stream beyond that */
    size_t replicas;
    size_t clients;
    size_t cluster_links;
};
void waiting_measure(const struct node *node, struct memory_shares *shares);

#endif
