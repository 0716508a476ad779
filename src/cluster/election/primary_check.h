/* The check that a replication connection leads to the node that this replica follows. */
#ifndef EIR_CLUSTER_ELECTION_PRIMARY_CHECK_H
#define EIR_CLUSTER_ELECTION_PRIMARY_CHECK_H

#include "cluster/state/inputs.h"

struct peer;

/* Before every step ends: sends the PING if one is needed and can be sent. */
void primary_check_review(struct cluster *cluster);
/* A PONG on the outbound link of `sender`, with its id. */
void primary_check_on_answer(struct cluster *cluster, const struct peer *sender,
                             const struct cluster_message *message);

#endif
