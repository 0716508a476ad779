/* The check that a replication connection leads to the node that this replica follows. */
#ifndef EIR_CLUSTER_ELECTION_PRIMARY_CHECK_H
#define EIR_CLUSTER_ELECTION_PRIMARY_CHECK_H

#include "cluster/state/inputs.h"

struct peer;

/* Runs before every step ends. Sends the PING that checks the primary's identity, if it is needed
 * and can be sent. */
void primary_check_review(struct cluster *cluster);
/* Handles a PONG that has arrived on the outbound link to `sender` and carries the sender's id. */
void primary_check_on_answer(struct cluster *cluster, const struct peer *sender,
                             const struct cluster_message *message);

#endif
