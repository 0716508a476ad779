/* Links on which heartbeats are answered: the shell serves them beside the node (NODE_SEAT). */
#ifndef EIR_NODE_BUS_HEARTBEAT_LINKS_H
#define EIR_NODE_BUS_HEARTBEAT_LINKS_H

#include "base/buffer.h"
#include "cluster/liveness/responder.h"

struct link;
struct node;

/* The node forgets the link. */
void seats_hand_out(struct node *node, struct link *link, struct seat *seat);
void seats_review(struct node *node);

/* For the shell's thread: takes whole questions out of `input`, and appends their answers. False:
 * close the link. */
bool seat_serve(struct seat *seat, struct buffer *input, time_ms now_ms, struct buffer *output);

#endif
