/* Light heartbeats between voters, on links of their own (docs/internals/design.md, 8). */
#ifndef EIR_CLUSTER_LIVENESS_HEARTBEAT_H
#define EIR_CLUSTER_LIVENESS_HEARTBEAT_H

#include "cluster/codec/message.h"

struct cluster;
struct link;
struct peer;

/* Heartbeats per heartbeat timeout. A lease lasts 0.8 timeouts, so it survives three lost ones. */
#define HEARTBEAT_ROUNDS 6

struct heartbeats {
    /* When the heartbeats are next checked. A late check shows that the event loop was blocked. */
    time_ms due_ms;
    time_ms round_ms; /* when the next heartbeats are sent */
    time_ms awake_ms; /* when the event loop last resumed after being blocked */
    time_ms deaf_ms;  /* the last time at which this node did not hear from a majority of voters */
    time_ms longest_wait_ms;
    time_ms warned_ms;
    unsigned awaited_voters; /* how many voters have yet to answer a heartbeat */
};

/* These two functions say whether this node exchanges heartbeats with `peer`; struct mode selects
 * one. In classic mode the primaries exchange them. In consensus mode the voters do, with each
 * other and with the primaries. */
bool heartbeats_link_primaries(const struct cluster *cluster, const struct peer *peer);
bool heartbeats_link_voters(const struct cluster *cluster, const struct peer *peer);
/* Sends heartbeats with a stopping primary's last offset at once, because the process may exit
 * before the next regular heartbeats. */
void heartbeats_tell_last_offset(struct cluster *cluster);
/* Schedules a check of the heartbeats. Call it when options, roles or health have changed. */
void heartbeats_review_soon(struct cluster *cluster);
void heartbeats_on_deadline(struct cluster *cluster);
void heartbeats_on_link_up(struct cluster *cluster, struct link *link);
/* Handles a message that has arrived on a heartbeat link. */
void heartbeats_on_message(struct cluster *cluster, struct link *link,
                           const struct cluster_message *message);
/* On EIR_HEARTBEATS, gives the link to the heartbeat thread or closes it. `sender` may be NULL. */
void heartbeats_on_hello(struct cluster *cluster, struct link *link, struct peer *sender,
                         const struct cluster_message *message);
/* Closes the peer's heartbeat links and resets their state. */
void heartbeats_forget(struct cluster *cluster, struct peer *peer);

#endif
