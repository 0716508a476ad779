/* What the cluster knows of the node at the other end of a link, for those who admit it. */
#ifndef EIR_CLUSTER_ADMISSION_VIEW_H
#define EIR_CLUSTER_ADMISSION_VIEW_H

#include "cluster/state/inputs.h"

struct acquaintance {
    bool is_known;  /* the node in question is this node, or a peer that is past its handshake */
    bool was_found; /* the node has answered at its address, or was loaded from nodes.conf */
    bool runs_this_eir; /* the node answers at its address, and runs this Eir release or later */
    /* Whether this node opened the bus link, either to the peer being looked up or to whichever
     * node has that peer's address. */
    bool is_dialed;
};
struct acquaintance cluster_acquaintance(const struct cluster *cluster, link_number link,
                                         const struct node_id *id);

/* This node is forming a cluster, or knows no owner of slots. */
bool cluster_is_new(const struct cluster *cluster);
/* Whether a node of Valkey may join by its own MEET, as Valkey's tools have it do. That holds while
 * a member runs Valkey, which would admit the node anyway, and while this node waits to be put into
 * a cluster by hand. */
bool cluster_is_open_as_valkey(const struct cluster *cluster);
/* Whether any known node has the address `ip`. */
bool cluster_has_host(const struct cluster *cluster, const char *ip);
/* Whether the cluster shuts out this process of the node `id`: the node was removed or succeeded,
 * or another process is accepted under its id. An `incarnation` of 0 is not compared. */
bool cluster_refuses_process(const struct cluster *cluster, const struct node_id *id,
                             uint64_t incarnation);
/* Whether this process has withdrawn, because another one is accepted under its id. */
bool cluster_is_duplicate(const struct cluster *cluster);

#endif
