/* Stalled clients, and the memory that does not count against maxmemory. */
#ifndef EIR_NODE_CLIENTS_STALLED_H
#define EIR_NODE_CLIENTS_STALLED_H

#include "base/units.h"

struct link;
struct node;

/* Notes whether the client has read or sent anything since the last call. */
void stalled_note_progress(struct node *node, struct link *link);
/* After a turn, closes stalled clients, largest first, until client buffers fit their limit. */
void stalled_close_over_bound(struct node *node);

/* At startup: warns if maxmemory is too large for the available memory. If it is not set in a
 * container, says which limit applies. */
void maxmemory_warn(const struct node *node);

/* The node's memory, broken down by what it is used for. INFO and MEMORY STATS report it. */
struct memory_shares {
    size_t overhead;  /* the memory used for anything other than keys and values */
    size_t uncounted; /* memory that does not count toward maxmemory */
    size_t backlog;   /* the replication backlog's memory, counted only up to its configured size */
    size_t replication; /* the backlog, plus older parts of the stream that replicas need */
    size_t replicas;
    size_t clients;
    size_t cluster_links;
    size_t indexes; /* of search, without their dead entries, which are in `uncounted` */
};
void memory_shares_measure(const struct node *node, struct memory_shares *shares);

#endif
