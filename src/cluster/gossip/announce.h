/* Telling all peers at once when this node's announced addresses or names have changed. */
#ifndef EIR_CLUSTER_GOSSIP_ANNOUNCE_H
#define EIR_CLUSTER_GOSSIP_ANNOUNCE_H

#include "cluster/state/inputs.h"

struct cluster;
struct peer;

struct announcement {
    time_ms next_ms; /* the earliest time to tell peers of a change in this node's addresses */
    /* This process announces a host name or an address for clients, or has withdrawn such an
     * announcement. */
    bool concerns_clients;
};

/* Call announce_on_start and announce_on_configure before applying the new options: both need what
 * this node has so far announced about itself. */
void announce_on_start(struct cluster *cluster);
/* Handles a change of options. Returns whether it changes what this node announces about itself to
 * its peers. */
bool announce_on_configure(struct cluster *cluster, const struct cluster_options *options);
void announce_on_deadline(struct cluster *cluster);

#endif
