/* Heartbeat links, which the shell serves on a thread of its own (NODE_RESPOND). */
#ifndef EIR_NODE_BUS_HEARTBEAT_LINKS_H
#define EIR_NODE_BUS_HEARTBEAT_LINKS_H

#include "base/buffer.h"
#include "cluster/state/lease_grant.h"

struct link;
struct node;

/* Passes the connection to the responder thread, and releases the link. */
void heartbeat_links_hand_out(struct node *node, struct link *link, struct lease_grant *grant);
void heartbeat_links_review_grants(struct node *node);

/* On the responder thread: consumes complete heartbeats from `input`, and appends their answers to
 * `output`. Returns false if the link must close. */
bool heartbeat_link_serve(struct lease_grant *grant, struct buffer *input, time_ms now_ms,
                          struct buffer *output);

#endif
