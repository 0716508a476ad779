/* The cluster bus service: it steps the cluster core, performs its effects and owns its links. */
#ifndef EIR_NODE_BUS_BUS_H
#define EIR_NODE_BUS_BUS_H

#include "base/number_list.h"
#include "base/number_map.h"
#include "cluster/cluster.h"
#include "node/core/shell.h"

struct link;

struct bus {
    struct cluster_facts facts;  /* this node's state, as last reported to the cluster core */
    struct file *conf_lock;      /* owned; holds the lock for nodes.conf */
    struct number_map bus_links; /* maps the cluster core's link numbers to struct link */
    link_number next_inbound;
    struct number_list accepted; /* accepted bus links not yet reported to the cluster core */
    /* The secret, TLS and debug settings under which heartbeat links were admitted, packed into one
     * number. When it changes, the lease grants of those links are revoked
     * (heartbeat_links_review_grants). */
    uint64_t lease_grant_terms;
    uint16_t saved_port; /* the bus port that nodes.conf had at startup, or 0 */
    bool has_password;   /* whether the node has a password, as last told to the cluster core */
    uint64_t bytes_in;
    uint64_t bytes_out;
    uint64_t pubsub_bytes_in; /* the part of `bytes_in` that is published messages */
    uint64_t pubsub_bytes_out;
};

/* Returns the number of the consensus group that this node is in or prepares; 0: classic mode, or
 * no cluster. */
uint64_t bus_group_number(const struct node *node);
void bus_resolved(struct node *node, const struct node_input *input);
void bus_gap(struct node *node, time_ms gap_ms);
/* Tells the cluster core of changes in the node's state: replication offset, keys, shutdown ... */
void bus_tell_facts(struct node *node);
void bus_tell_load(struct node *node, const struct cluster_load *load);
void bus_order(struct node *node, const struct cluster_order *order, struct cluster_answer *answer);
/* Makes a replica replicate from the primary that the cluster view names. */
void bus_resume_role(struct node *node);
/* Closes the links to and from a node. */
void bus_kill(struct node *node, const struct node_id *id, bool to, bool from);

/* Sends a PING to the node `id`, unless an earlier PING is unanswered. cluster_peer_answered_ms
 * tells when the last PONG came. */
void bus_ping(struct node *node, const struct node_id *id);

extern const struct service bus_service;

#endif
