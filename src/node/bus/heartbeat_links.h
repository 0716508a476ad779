/* Links on which heartbeats are answered: the shell serves them beside the node (NODE_RESPOND). */
#ifndef EIR_NODE_BUS_HEARTBEAT_LINKS_H
#define EIR_NODE_BUS_HEARTBEAT_LINKS_H

#include "base/buffer.h"
#include "cluster/state/lease_grant.h"

struct link;
struct node;

/* The node forgets the link. */
void heartbeat_links_hand_out(struct node *node, struct link *link, struct lease_grant *grant);
void promise_review_grants(struct node *node);

/* For the shell's thread: takes whole questions out of `input`, and appends their answers. False:
 * close the link. */
bool heartbeat_link_serve(struct lease_grant *grant, struct buffer *input, time_ms now_ms,
                          struct buffer *output);

#endif
