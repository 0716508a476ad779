/* Ballots: how a voter decides on a slot transfer, and which nodes count as its voters. */
#ifndef EIR_CLUSTER_ELECTION_BALLOT_H
#define EIR_CLUSTER_ELECTION_BALLOT_H

#include "cluster/codec/eir_messages.h"

struct cluster;
struct peer;

/* Decides how to answer a request to vote on, or to confirm, a slot transfer (BALLOT_VOTE or
 * BALLOT_CONFIRM). `asker` may be this node, and `claimed` is the slots that it claims now. Records
 * nothing. */
enum ballot_verdict ballot_judge(struct cluster *cluster, const struct peer *asker,
                                 const struct slot_set *claimed, const struct eir_ballot *ballot);
/* Records this node's vote on a slot transfer. Returns true if it must be saved before use. */
bool ballot_record_vote(struct cluster *cluster, const struct eir_ballot *ballot);
/* Whether the peer may vote on this slot transfer: it was a voter before the slots moved. */
bool ballot_counts(const struct cluster *cluster, const struct peer *peer,
                   const struct eir_ballot *ballot);

#endif
