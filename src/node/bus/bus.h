/* The cluster core in the node's hands: its links, its effects, its facts. */
#ifndef EIR_NODE_BUS_BUS_H
#define EIR_NODE_BUS_BUS_H

#include "base/number_list.h"
#include "base/number_map.h"
#include "cluster/orders.h"
#include "node/core/shell.h"

struct link;

struct bus {
    struct cluster_facts facts; /* as last told */
    char node_id[NODE_ID_SIZE + 1];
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

NODISCARD enum err bus_create(struct node *node, char *why);
void bus_destroy(struct node *node);
void bus_accept(struct node *node, struct link *link);
/* Tells the core of links that were accepted since the last turn. */
void bus_take_accepted(struct node *node);
void bus_connected(struct node *node, struct link *link, const struct endpoint_names *names);
void bus_received(struct node *node, struct link *link, struct bytes bytes);
void bus_closed(struct node *node, struct link *link, enum close_cause cause);
void bus_resolved(struct node *node, const struct node_input *input);
void bus_gap(struct node *node, time_ms gap_ms);
void bus_timer(struct node *node);
/* Closes links over cluster-link-sendbuf-limit. Has links prove the secret, and closes those that
 * must and do not. */
void bus_cron(struct node *node);
/* Tells the core what the data side knows, if that changed. */
void bus_tell_facts(struct node *node);
void bus_tell_changes(struct node *node);
void bus_order(struct node *node, const struct cluster_order *order, struct cluster_answer *answer);
/* At start, once the data are loaded: a replica follows the primary that nodes.conf names. */
void bus_resume_role(struct node *node);
void bus_publish(struct node *node, bool is_sharded, struct bytes channel, struct bytes payload);
/* Closes the links to and from a node. */
void bus_kill(struct node *node, const struct node_id *id, bool to, bool from);

#endif
