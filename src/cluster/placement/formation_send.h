/* Sending formation messages: who is told what, and when. */
#ifndef EIR_CLUSTER_PLACEMENT_FORMATION_SEND_H
#define EIR_CLUSTER_PLACEMENT_FORMATION_SEND_H

#include "cluster/state/rules.h"

/* Whether a formation message can be sent to this peer now. */
bool formation_reaches(const struct cluster *cluster, const struct peer *peer);
/* A peer that has sent no formation message for this long takes no part in the formation. */
time_ms formation_silent_ms(const struct cluster *cluster);
/* Tells the peers that this node's formation phase, set of members or refusals have changed. */
void formation_send_change(struct cluster *cluster);
/* Repeats formation messages that may have been lost. Called at each tick while the formation is
 * open. */
void formation_send_due(struct cluster *cluster);
/* Sends a formation message to a peer that has just become known, or has restarted. */
void formation_send_greeting(struct cluster *cluster, struct peer *peer);
/* Answers the formation message `heard` if its sender lacks this node's formation state or lists of
 * nodes. `is_new` says that the sender was not heard before. */
void formation_send_answer(struct cluster *cluster, struct peer *sender,
                           const struct formation_message *heard, bool is_new);

#endif
