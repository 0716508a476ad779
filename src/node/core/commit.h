/* Replies that must not leave yet, and the conditions that they wait for. */
#ifndef EIR_NODE_CORE_COMMIT_H
#define EIR_NODE_CORE_COMMIT_H

#include "base/units.h"

struct link;
struct node;

/* How much of the output of a link with `holds` may leave. */
size_t clients_sendable(const struct node *node, const struct link *link);

/* The lease is over: who wrote in this turn is answered when there is a new one. */
void clients_withhold(struct node *node);
/* Who has run a command in this turn is answered when the FLUSHALL among them is saved. */
void clients_withhold_for_snapshot(struct node *node);
/* In each turn while somebody waits: sends what may leave, and gives up what never will. */
void clients_settle_withheld(struct node *node);

#endif
