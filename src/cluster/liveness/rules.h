/* Failure detection and its timers: what higher layers call, one section for each file. */
#ifndef EIR_CLUSTER_LIVENESS_RULES_H
#define EIR_CLUSTER_LIVENESS_RULES_H

#include "cluster/liveness/verdict.h"
#include "cluster/state/rules.h"

/* --- failure.c --- */

/* Whether this node hears a majority of the voters. A voter does not count if it is PFAIL or FAIL,
 * or has been silent for more than `within_ms` after a PING or heartbeat. */
bool failure_hears_majority(const struct cluster *cluster, time_ms within_ms);
/* Whether the peer has answered since it was marked FAIL, so that the mark only has to time out. */
bool failure_is_answered(const struct peer *peer);
/* Whether the peer was marked FAIL recently, and has not answered since. A FAIL that this process
 * read just after being paused does not count, because it may be old. */
bool failure_is_news(const struct cluster *cluster, const struct peer *peer);
/* Call this before the core's time moves on to `now_ms`. A deadline that is long overdue shows that
 * the process was paused. */
void failure_notice_pause(struct cluster *cluster, time_ms now_ms);
/* Whether a message read at `read_ms` is fresh. It is not if it was read before this process's last
 * pause, or just after it, since it has then waited in a socket. */
bool failure_input_is_fresh(const struct cluster *cluster, time_ms read_ms);
/* Returns how long a message may have waited in a socket while this process was paused, or 0 for a
 * fresh message. */
time_ms failure_input_delay_ms(const struct cluster *cluster, time_ms read_ms);
/* Whether the peer was marked FAIL just after this process was paused for a node timeout or
 * more. */
bool failure_is_late(const struct cluster *cluster, const struct peer *peer);
/* A voter reports `subject` as failing. */
void failure_on_report(struct cluster *cluster, struct peer *subject, struct peer *reporter);
/* `reporter` withdraws its report that `subject` is failing. */
void failure_on_acquittal(struct cluster *cluster, struct peer *subject, struct peer *reporter);
/* Returns the peer's flags to send in gossip. A peer that answers is not reported as failed, even
 * while this node must keep it marked as failed. */
uint16_t failure_flags_told(const struct cluster *cluster, const struct peer *peer);
/* The peer did not answer within the node timeout: marks it PFAIL. */
void failure_on_silence(struct cluster *cluster, struct peer *peer);
/* Tells failure detection that the peer has answered a PING. */
void failure_on_answer(struct cluster *cluster, struct peer *peer);
/* Broadcasts FAIL for the peer. It is the fallback if the nodes chosen to do so have not. */
void failure_tell(struct cluster *cluster, struct peer *peer);
/* Returns when this node stops waiting for others to broadcast the peer's FAIL, and does so. */
time_ms failure_tell_ms(const struct peer *peer);
/* Sends FAIL to a replica whose header flags show that it has missed the failure of its primary. */
void failure_tell_replica(struct cluster *cluster, struct peer *replica, uint16_t its_flags);
/* Sends this voter's failure report about `subject` to the node `to`, whose gossip still shows the
 * failed `subject` as only PFAIL. */
void failure_repeat_report(struct cluster *cluster, struct peer *to, const struct peer *subject);
/* Tells the consensus leader that the primary of `candidate` is marked FAIL. Call it when
 * forwarding the candidate's request for promotion: a leader that cannot hear the candidate has
 * also missed the FAIL message before that request. */
void failure_pass_on(struct cluster *cluster, struct peer *leader, const struct peer *candidate);
/* Drops the expired failure reports about the peer, and clears its FAIL mark if that is due, now
 * that reports or votes may have expired. */
void failure_review(struct cluster *cluster, struct peer *peer);
/* When failure_review is next due by time alone; TIME_NEVER if it is not. */
time_ms failure_review_ms(const struct cluster *cluster, const struct peer *peer);
void failure_on_fail_message(struct cluster *cluster, struct peer *sender,
                             const struct cluster_message *message);
void failure_on_suspect_message(struct cluster *cluster, struct peer *sender,
                                const struct cluster_message *message);
void failure_suspect(struct cluster *cluster, struct peer *peer);
/* Call this when the voters have changed: tells them again which primaries this node suspects, and
 * recounts the failure reports. */
void failure_on_new_voters(struct cluster *cluster);
/* Marks a peer as FAIL because the voters have ended its time as primary. */
void failure_declare(struct cluster *cluster, struct peer *peer);
/* The peer sent something: discards the evidence of a crash. */
void failure_on_life(struct cluster *cluster, struct peer *peer);

/* Whether the peer's process has crashed, or most likely has. Use this only to report health and
 * status, never to decide a failover. */
bool failure_is_down(const struct cluster *cluster, const struct peer *peer);

/* --- evidence.c --- */

/* Events that add or discard evidence of a crash: a message, a closed link, a refused connect. */
void evidence_on_message(struct cluster *cluster, struct peer *peer,
                         const struct cluster_message *message);
void evidence_on_link_down(struct cluster *cluster, struct peer *peer, enum close_cause cause);
void evidence_on_refused(struct cluster *cluster, struct peer *peer, enum close_cause cause);
/* Whether a link to the peer closed recently, and the peer has been silent since. Connection
 * attempts are then retried quickly. */
bool evidence_is_young(const struct cluster *cluster, const struct peer *peer);

/* --- renewal.c: promises renewed in a few bytes --- */

void renewal_ask(struct cluster *cluster, struct peer *peer);
/* Handles the peer's answer to the lease request numbered `echo`: a grant of `promise_ms`, or none
 * if that is 0. */
void renewal_take(struct cluster *cluster, struct peer *peer, uint32_t echo, time_ms promise_ms);
void renewal_on_message(struct cluster *cluster, struct link *link, struct peer *sender,
                        const struct cluster_message *message);

/* --- schedule.c: when something is due about one node --- */

enum heartbeat_due {
    DUE_CONNECT,
    DUE_PING,
    DUE_STUCK, /* the peer does not answer on its link: reconnect */
    DUE_SILENT,
    DUE_MEET,
    DUE_HANDSHAKE, /* the handshake timed out */
    DUE_TELL,
    DUE_REVIEW, /* time to check whether the peer's FAIL flag can be cleared */
    DUE_COUNT
};
bool heartbeat_is_due(const struct cluster *cluster, const struct peer *peer,
                      enum heartbeat_due due);
/* Call this after any change that affects one of the peer's deadlines (enum heartbeat_due). */
void heartbeat_schedule(struct cluster *cluster, struct peer *peer);
/* Returns when the node timeout expires for a silent peer; TIME_NEVER if the peer is not silent, or
 * is already suspected of failure. */
time_ms node_timeout_due_ms(const struct cluster *cluster, const struct peer *peer);

/* --- state.c --- */

void state_update(struct cluster *cluster);

#endif
