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
    /* Until when a lease grant longer than `silence_ms`, given or received, may last. */
    time_ms long_until_ms;
    time_ms past_until_ms; /* promises of an earlier run or the predecessor last until then */
    /* When this process took over the promises of an earlier run, or this node was promoted; 0:
     * neither. */
    time_ms past_ms;
    /* The longest grant that may still run for a primary without an up-to-date replica. */
    time_ms long_ms;
    time_ms lowered_until_ms; /* until when grants from before a lowered node timeout run */
    time_ms recorded_ms; /* the longest possible lease grant, for nodes.conf; 0: the node timeout */
    /* The upper bound on the length of lease grants that is known to be on disk. */
    time_ms durable_ms;
    uint32_t grant_count;
};

void promises_init(struct cluster *cluster); /* after nodes.conf was read */
void promises_on_step_begin(struct cluster *cluster);
/* Tells the heartbeat thread which leases it may grant, before any effect of the step is
 * performed. */
void promises_on_step_end(struct cluster *cluster);
/* Recomputes which timeout is in force, after options or voters changed. */
void promises_review(struct cluster *cluster);

/* Whether the silence timeout applies between this node and the peer. */
bool promise_is_short(const struct cluster *cluster, const struct peer *peer);
/* Makes the lease grant that goes with an answer to `peer`, and returns its length; 0: none is
 * made. */
time_ms promise_give(struct cluster *cluster, struct peer *peer);
/* Whether this voter grants the peer a lease when its request names the right `tenure_token`
 * (group/tenure.c). */
bool promise_may_grant_tenure(const struct peer *peer);
/* Records that a promise of this length was given or received. */
void promise_note(struct cluster *cluster, time_ms length_ms);
/* An operator replaces `peer` by force: it gets no new promise for a while. */
void promise_withhold(struct cluster *cluster, struct peer *peer);
/* When the promises made to the peer so far end. */
time_ms promise_end_ms(const struct peer *peer);
/* Whether the peer's heartbeats say if it has an up-to-date replica, so that it can get longer
 * lease grants while it has none. */
bool promise_can_be_long(const struct peer *peer);
/* When the heartbeat thread last granted the peer a lease; 0: never. */
time_ms promise_granted_ms(const struct peer *peer);
/* Returns when the heartbeat thread last granted the peer a lease (0: never), and stores the
 * replication offsets from the peer's last heartbeat in `named`. */
time_ms promise_last_grant(const struct peer *peer, struct heartbeat_offsets *named);
/* A primary without an up-to-date replica gets a longer lease grant. Returns whether such a grant
 * to `peer` forbids a vote for its replica at this offset. Call promise_binds first. */
bool promise_binds_long(const struct cluster *cluster, const struct peer *peer, uint64_t offset);
/* Whether a lease grant forbids a vote against the peer. If not, the heartbeat thread grants the
 * peer nothing new for the rest of the step. */
bool promise_binds(const struct cluster *cluster, const struct peer *peer);

struct lease_grant *promise_open_grant(struct cluster *cluster, struct peer *peer); /* borrowed */
/* Closes the peer's lease grant, if it has one. */
void promise_close_grant(struct cluster *cluster, struct peer *peer);

/* Returns the longest duration of a lease grant that any voter is known to use. This node sends it
 * with each vote. */
time_ms promises_longest_ms(const struct cluster *cluster);
/* Makes this node honour the lease grants, of up to `length_ms`, that the voter which it replaces
 * may have given until now. */
void promises_inherit(struct cluster *cluster, time_ms length_ms);

void promises_write_record(const struct cluster *cluster, struct buffer *into);
NODISCARD bool promises_read_record(struct cluster *cluster, struct bytes text);

#endif
