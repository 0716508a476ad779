/* The cluster core in the node's hands: its links, its effects, its facts. */
#ifndef EIR_NODE_BUS_BUS_H
#define EIR_NODE_BUS_BUS_H

#include "base/number_list.h"
#include "base/number_map.h"
#include "cluster/orders.h"
#include "node/core/shell.h"

struct link;

struct bus {
    struct cluster_facts facts;  /* as last told */
    struct file *conf_lock;      /* owned */
    struct number_map bus_links; /* struct link by the core's number */
    link_number next_inbound;
    struct number_list accepted; /* links that the core has not heard of yet */
    uint64_t lease_grant_terms;  /* promise_review_grants */
    uint16_t saved_port;         /* node_saved_bus_port */
    uint64_t bytes_in;
    uint64_t bytes_out;
    uint64_t pubsub_bytes_in; /* of those, in published messages */
    uint64_t pubsub_bytes_out;
};

void bus_resolved(struct node *node, const struct node_input *input);
void bus_gap(struct node *node, time_ms gap_ms);
/* Tells the core what the data side knows, if that changed. */
void bus_tell_facts(struct node *node);
void bus_order(struct node *node, const struct cluster_order *order, struct cluster_answer *answer);
/* At start, once the data are loaded: a replica follows the primary that nodes.conf names. */
void bus_resume_role(struct node *node);
/* Closes the links to and from a node. */
void bus_kill(struct node *node, const struct node_id *id, bool to, bool from);

extern const struct service bus_service;

#endif
