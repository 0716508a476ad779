/* The health service: it exchanges reports with the other nodes, and gives and logs the verdict. */
#ifndef EIR_NODE_BUS_HEALTH_WATCH_H
#define EIR_NODE_BUS_HEALTH_WATCH_H

#include "cluster/health.h"

struct cluster_message;
struct link;
struct node;

/* Judges the cluster's health now; the node must have a cluster. The result is valid until the next
 * call or the next input, and the caller calls health_fini. */
void health_watch_judge(struct node *node, struct health *health);
/* Gathers the facts for a health verdict: the cluster core's (health_facts_init), and the health
 * reports that this node has. */
void health_watch_facts_init(const struct node *node, struct health_facts *facts);
/* Converts a monotonic timestamp from the cluster's health verdict to Unix time in ms. */
time_ms health_watch_wall_ms(const struct node *node, time_ms at_ms);

/* Sends this node's health report on a new inbound bus link, once the received `message` shows that
 * the peer understands such reports. Call it before the cluster core gets `message`. */
void health_watch_greet(struct node *node, struct link *link,
                        const struct cluster_message *message);
/* Takes a bus message of a type that the cluster core does not know. */
void health_watch_receive(struct node *node, const struct link *link, struct bytes message);

extern const struct service health_watch_service;

#endif
