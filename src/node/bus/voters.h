/* The voters as this node sees them in either mode, and the losses that the cluster survives. */
#ifndef EIR_NODE_BUS_VOTERS_H
#define EIR_NODE_BUS_VOTERS_H

#include "cluster/group_view.h"
#include "node/bus/survival.h"

struct node;

enum voter_state { VOTER_NOT, VOTER_UNREACHABLE, VOTER_REACHABLE };

/* Returns whether the node with this index is a voter, and reachable. In classic mode the voters
 * are the primaries with slots. */
enum voter_state voters_state_of(const struct node *node, const struct group_view *group,
                                 size_t index);
void voters_judge_survival(const struct node *node, struct survival *survival);
/* The running replicas that could take over from the primary with this index. */
unsigned voters_count_successors(const struct node *node, size_t primary);

/* This service logs which failures the cluster can survive, and records when this node last had a
 * quorum. */
extern const struct service voters_service;

#endif
