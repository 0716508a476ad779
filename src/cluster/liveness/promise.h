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
    time_ms silence_ms;    /* the silence timeout in force; 0: only the node timeout applies */
    time_ms long_until_ms; /* a longer promise, given or received, may last until then */
    time_ms past_until_ms; /* promises of an earlier run or the predecessor last until then */
    time_ms past_ms;       /* when the earlier run ended or this node was promoted; 0: neither */
    /* The longest grant that may still run for a primary without an up-to-date replica. */
    time_ms long_ms;
    time_ms lowered_until_ms; /* until when grants from before a lowered node timeout run */
    time_ms recorded_ms;      /* for nodes.conf: the bound on promises; 0: the node timeout */
    time_ms durable_ms;       /* the bound on promises that is known to be on disk */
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
/* Whether a question that names the peer's `tenure_token` gets a grant (group/tenure.c). */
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
/* Like promise_granted_ms, but also stores the offsets of the peer's last heartbeat in `named`. */
time_ms promise_last_grant(const struct peer *peer, struct heartbeat_offsets *named);
/* Whether a vote for the peer's replica at this offset is forbidden by the longer lease grant that
 * a primary without an up-to-date replica gets. Call promise_binds first. */
bool promise_binds_long(const struct cluster *cluster, const struct peer *peer, uint64_t offset);
/* Whether a lease grant forbids a vote against the peer. If not, the heartbeat thread grants the
 * peer nothing new for the rest of the step. */
bool promise_binds(const struct cluster *cluster, const struct peer *peer);

struct lease_grant *promise_open_grant(struct cluster *cluster, struct peer *peer); /* borrowed */
void promise_close_grant(struct cluster *cluster, struct peer *peer); /* if the peer has one */

/* The longest promise known to be in use among voters. It is sent with each vote. */
time_ms promises_longest_ms(const struct cluster *cluster);
/* The predecessor may have made promises of this length until now: this node honours them. */
void promises_inherit(struct cluster *cluster, time_ms length_ms);

void promises_write_record(const struct cluster *cluster, struct buffer *into);
NODISCARD bool promises_read_record(struct cluster *cluster, struct bytes text);

#endif
