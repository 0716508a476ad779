/* The epoch of this node's data, kept up to date (base/data_epoch.h). */
#ifndef EIR_NODE_BUS_POSITION_H
#define EIR_NODE_BUS_POSITION_H

#include "base/data_epoch.h"

struct node;

/* The data were loaded at the start, from a file that records this. */
void position_restore(struct node *node, const struct data_epoch *recorded);
/* Once a turn, behind its writes and before they are sent to replicas. */
void position_turn(struct node *node);

#endif
