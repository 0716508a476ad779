/* Failure detection and its timers: what higher layers call, one section for each file. */
#ifndef EIR_CLUSTER_LIVENESS_RULES_H
#define EIR_CLUSTER_LIVENESS_RULES_H

#include "cluster/state/rules.h"

/* --- failure.c --- */

/* It was marked FAIL, and has answered me since: it lives, and only time keeps the mark. */
bool failure_is_answered(const struct peer *peer);
/* A voter says that `subject` fails. */
void failure_on_report(struct cluster *cluster, struct peer *subject, struct peer *reporter);
/* A node does not say so any more. */
void failure_on_acquittal(struct cluster *cluster, struct peer *subject, struct peer *reporter);
/* Its flags, as others are told of them: what I hear myself I call failed no longer, though the
 * mark may have to stay for a while. */
uint16_t failure_flags_told(const struct cluster *cluster, const struct peer *peer);
/* No answer in the node timeout: suspected. */
void failure_on_silence(struct cluster *cluster, struct peer *peer);
/* It answered a PING of mine. */
void failure_on_answer(struct cluster *cluster, struct peer *peer);
/* A failure that others should have told of by now is told of. */
void failure_tell(struct cluster *cluster, struct peer *peer);
time_ms failure_tell_ms(const struct peer *peer); /* when that is due */
/* Reports may have expired, votes may have run out: FAIL may be set or cleared now. */
void failure_review(struct cluster *cluster, struct peer *peer);
/* When failure_review has something to do by time alone; TIME_NEVER: nothing. */
time_ms failure_review_ms(const struct cluster *cluster, const struct peer *peer);
void failure_on_fail_message(struct cluster *cluster, struct peer *sender,
                             const struct cluster_message *message);
void failure_on_suspect_message(struct cluster *cluster, struct peer *sender,
                                const struct cluster_message *message);
void failure_suspect(struct cluster *cluster, struct peer *peer);
/* It sent something: hard evidence is void. */
void failure_on_life(struct cluster *cluster, struct peer *peer);

/* --- evidence.c --- */

/* Suspected by hard evidence, or silent: what a voter may take as proof when it decides. */
bool failure_is_hard(const struct peer *peer);
/* This replica could take over: not nofailover, healthy, connected to us, has data. */
bool failure_may_succeed(const struct cluster *cluster, const struct peer *replica);
/* It has such a replica. */
bool failure_has_heir(const struct cluster *cluster, const struct peer *primary);
/* What makes or unmakes hard evidence: any message of the peer, a link of it that went down, a
 * connect that was refused. */
void evidence_on_message(struct cluster *cluster, struct peer *peer,
                         const struct cluster_message *message);
void evidence_on_link_down(struct cluster *cluster, struct peer *peer, enum close_cause cause);
void evidence_on_refused(struct cluster *cluster, struct peer *peer, enum close_cause cause);
/* A close was seen and nothing has been heard since: connects are tried again quickly. */
bool evidence_is_young(const struct cluster *cluster, const struct peer *peer);

/* --- renewal.c: promises renewed in a few bytes --- */

void renewal_ask(struct cluster *cluster, struct peer *peer);
/* The question `echo` was answered with this promise; 0: with none. */
void renewal_take(struct cluster *cluster, struct peer *peer, uint32_t echo, time_ms promise_ms);
void renewal_on_message(struct cluster *cluster, struct link *link, struct peer *sender,
                        const struct cluster_message *message);

/* --- schedule.c: when something is due about one node --- */

enum heartbeat_due {
    DUE_CONNECT,
    DUE_PING,
    DUE_STUCK, /* its link answers nothing: make it anew */
    DUE_SILENT,
    DUE_MEET,
    DUE_HANDSHAKE, /* nobody answered: give it up */
    DUE_TELL,
    DUE_REVIEW, /* FAIL may be cleared */
    DUE_COUNT
};
bool heartbeat_is_due(const struct cluster *cluster, const struct peer *peer,
                      enum heartbeat_due due);
/* After everything that may change one of these. */
void heartbeat_schedule(struct cluster *cluster, struct peer *peer);
time_ms handshake_timeout_ms(const struct cluster *cluster);

/* --- state.c --- */

void state_update(struct cluster *cluster);

#endif
