/* The voter's side of the lease: which primaries it has promised not to vote against, and for how
 * long (docs/internals/design.md, 9). */
#ifndef EIR_CLUSTER_LIVENESS_PROMISE_H
#define EIR_CLUSTER_LIVENESS_PROMISE_H

#include "base/buffer.h"
#include "base/err.h"
#include "base/units.h"

struct cluster;
struct heartbeat_offsets;
struct peer;

struct promises {
    time_ms silence_ms; /* the silence timeout in force; 0: only the node timeout applies */
    /* The latest expiry of any lease grant, given or received, that is longer than `silence_ms`. */
    time_ms long_until_ms;
    /* Until when leases may last that were granted by an earlier process of this node, or by the
     * primary that it replaced. */
    time_ms past_until_ms;
    /* When this process took over the lease grants that the node gave before its restart, or when
     * this node was promoted; 0 if neither has happened. */
    time_ms past_ms;
    /* The length of the longest lease that this voter has granted to a primary without an
     * up-to-date replica, and that may still be running. */
    time_ms long_ms;
    /* Until this time, lease grants made before the node timeout was lowered may still be valid. */
    time_ms lowered_until_ms;
    /* The upper bound on the length of lease grants that is to be saved in nodes.conf; 0 stands for
     * the node timeout. */
    time_ms recorded_ms;
    /* The maximum length of this node's lease grants, as last saved successfully in nodes.conf. */
    time_ms durable_ms;
    uint32_t grant_count;
};

/* Initializes the state of this node's lease grants. Call it after nodes.conf was read. */
void promises_init(struct cluster *cluster);
void promises_on_step_begin(struct cluster *cluster);
/* Tells the heartbeat thread which leases it may grant. This runs at the end of each step of the
 * cluster core, before any of the step's effects is performed. */
void promises_on_step_end(struct cluster *cluster);
/* Recomputes the heartbeat timeout that applies to this node's lease grants. Call it after the
 * options or the voters have changed. */
void promises_review(struct cluster *cluster);

/* Whether leases between this node and the peer use the short heartbeat timeout. */
bool promise_is_short(const struct cluster *cluster, const struct peer *peer);
/* Makes the lease grant that goes with an answer to `peer`, and returns its length; 0: none is
 * made. */
time_ms promise_give(struct cluster *cluster, struct peer *peer);
/* Whether this voter grants the peer a lease when its request names the right `tenure_token`
 * (group/tenure.c). */
bool promise_may_grant_tenure(const struct peer *peer);
/* Records that this node has given or received a lease grant that lasts `length_ms`. */
void promise_note(struct cluster *cluster, time_ms length_ms);
/* Stops granting leases to `peer` for a while, because an operator is replacing it by force. */
void promise_withhold(struct cluster *cluster, struct peer *peer);
/* Returns when the last of this voter's promises not to vote against the peer expires. */
time_ms promise_end_ms(const struct peer *peer);
/* When the heartbeat thread last granted the peer a lease; 0: never. */
time_ms promise_granted_ms(const struct peer *peer);
/* Returns when the heartbeat thread last granted the peer a lease (0: never), and stores the
 * replication offsets from the peer's last heartbeat in `named`. */
time_ms promise_last_grant(const struct peer *peer, struct heartbeat_offsets *named);
/* A primary without an up-to-date replica gets a longer lease grant. Returns whether such a grant
 * to `peer` forbids a vote for its replica at this offset. Call promise_binds first. */
bool promise_binds_long(const struct cluster *cluster, const struct peer *peer, uint64_t offset);
/* Whether a lease that this node has granted to the peer forbids a vote to replace that peer. If
 * not, the heartbeat thread grants the peer no new lease for the rest of the cluster core's
 * step. */
bool promise_binds(const struct cluster *cluster, const struct peer *peer);

/* Returns the peer's lease grant, and creates it if there is none. The result is borrowed. */
struct lease_grant *promise_open_grant(struct cluster *cluster, struct peer *peer);
/* Stops renewing the lease that this node grants to the peer, and releases the grant, if there is
 * one. */
void promise_close_grant(struct cluster *cluster, struct peer *peer);

/* Returns the longest duration of a lease grant that any voter is known to use. This node sends it
 * with each vote. */
time_ms promises_longest_ms(const struct cluster *cluster);
/* For a node that replaces another voter. That voter may have granted leases until now, each for up
 * to `length_ms`; this call makes the node honour them. */
void promises_inherit(struct cluster *cluster, time_ms length_ms);

void promises_write_record(const struct cluster *cluster, struct buffer *into);
NODISCARD bool promises_read_record(struct cluster *cluster, struct bytes text);

#endif
