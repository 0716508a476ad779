/* The voter's side of the lease: to whom it is bound, and for how long
 * (docs/internals/design.md, 9). */
#ifndef EIR_CLUSTER_LIVENESS_PROMISE_H
#define EIR_CLUSTER_LIVENESS_PROMISE_H

#include "base/buffer.h"
#include "base/err.h"
#include "base/units.h"

struct cluster;
struct peer;

struct promises {
    time_ms silence_ms;       /* the silence timeout in force; 0: the node timeout rules alone */
    time_ms long_until_ms;    /* a promise longer than that, given or got, may run until then */
    time_ms past_until_ms;    /* an earlier run, or whom I succeeded, may be bound until then */
    time_ms past_ms;          /* when that run ended, or I succeeded; 0: there was none */
    time_ms long_ms;          /* the longest long promise that may still run, */
    time_ms lowered_until_ms; /* and until when, if it is more than the node timeout */
    time_ms recorded_ms;      /* for nodes.conf: none of mine is longer; 0: the node timeout */
    time_ms durable_ms;       /* that, as far as it is known to be on disk */
    uint32_t grant_count;
};

void promises_init(struct cluster *cluster); /* after nodes.conf was read */
void promises_on_step_begin(struct cluster *cluster);
/* The desk is told what holds now, before any effect of the step is done. */
void promises_on_step_end(struct cluster *cluster);
/* Options or voters may have changed: settles which timeout is in force. */
void promises_review(struct cluster *cluster);

/* The silence timeout is in force between us. */
bool promise_is_short(const struct cluster *cluster, const struct peer *peer);
/* I am about to answer `peer`: for how long that binds me; 0: not at all. */
time_ms promise_give(struct cluster *cluster, struct peer *peer);
/* A promise of this length was given or got. */
void promise_note(struct cluster *cluster, time_ms length_ms);
/* An operator replaces `peer` by force: it gets no new promise for a while. */
void promise_withhold(struct cluster *cluster, struct peer *peer);
/* Until when I owe it one, so far. */
time_ms promise_end_ms(const struct peer *peer);
/* Its heartbeats say whether it has a successor, and it gives and takes long promises. */
bool promise_can_be_long(const struct peer *peer);
/* When my desk last promised it anything; 0: never. */
time_ms promise_granted_ms(const struct peer *peer);
/* What its last heartbeat said; HEARTBEAT_NO_SUCCESSOR also if there was none. */
uint64_t promise_successor_offset(const struct peer *peer);
/* A long promise keeps me from voting for a replica of it that has this offset. Ask behind
 * promise_binds. */
bool promise_binds_long(const struct cluster *cluster, const struct peer *peer, uint64_t offset);
/* I must not vote against it. If I may, the desk promises it nothing for the rest of the step. */
bool promise_binds(const struct cluster *cluster, const struct peer *peer);

struct lease_grant *promise_open_grant(struct cluster *cluster, struct peer *peer); /* borrowed */
void promise_close_grant(struct cluster *cluster, struct peer *peer); /* if it has one */

/* The longest promise that I know to be in use among voters: told with a vote. */
time_ms promises_longest_ms(const struct cluster *cluster);
/* Promises of this length may have been given in my name until now. */
void promises_inherit(struct cluster *cluster, time_ms length_ms);

void promises_write_record(const struct cluster *cluster, struct buffer *into);
NODISCARD bool promises_read_record(struct cluster *cluster, struct bytes text);

#endif
