/* Uncommitted writes, and the replies that depend on them.
 *
 * While tracking is on, writes are numbered, and the node (node/core/commit.c) reports the number
 * up to which they are committed. A request that writes, or reads a key whose last write is not
 * committed, runs normally and appends its reply to the output. The session only records the
 * reply's position; deferring the reply is the node's job.
 *
 * With UNCOMMITTED_WRITES no keys are tracked, reads are not deferred, and requests stay on the
 * fast path.
 *
 * The reply to a synchronous request depends on a barrier, too. Barriers are numbered: such replies
 * take the number of the open one, until the node closes it and appends it to the replication
 * stream. The node also reports the number up to which barriers have passed.
 *
 * Such a reply may grant a lock, whose time to live runs while the reply is withheld. The reply
 * then expires with the lock, which another client may be granted from that moment on. */
#ifndef EIR_ENGINE_WAIT_UNCOMMITTED_H
#define EIR_ENGINE_WAIT_UNCOMMITTED_H

#include "engine/session.h"

struct call;

enum uncommitted_tracking { UNCOMMITTED_NOTHING, UNCOMMITTED_WRITES, UNCOMMITTED_READS_AND_WRITES };

/* A special barrier number. It marks a withheld reply whose wait for the in-sync replicas can no
 * longer succeed. */
#define BARRIER_LOST UINT64_MAX
/* Marks a withheld reply whose command set a TTL that ran out while the reply waited. It replaces
 * the number of the barrier (a mark in the replication stream) that the reply waits for. */
#define BARRIER_EXPIRED (UINT64_MAX - 1)

/* Why a reply is withheld: a write is not committed, the in-sync set has not acknowledged the
 * reply's barrier (a marker in the replication stream), or a TTL that the command set ran out
 * during the wait (BARRIER_EXPIRED). */
enum dependency { DEPENDS_ON_WRITE, DEPENDS_ON_BARRIER, DEPENDS_ON_EXPIRED };

/* A reply that is withheld until a write is committed, or until the in-sync set acknowledges a
 * barrier (a mark in the replication stream). One entry can stand for `count` consecutive replies
 * of a turn. */
struct uncommitted_reply {
    uint64_t from, to; /* where the reply begins and ends in the session's total output */
    uint64_t write;    /* the number of the last write that the reply depends on */
    /* The barrier (a mark in the replication stream) that the in-sync set must acknowledge before
     * the reply is sent; 0 if there is none. */
    uint64_t barrier;
    time_ms since_ms;
    /* When a TTL that the command has set expires, on the same clock as `since_ms`; 0: it set
     * none. */
    time_ms expiry_ms;
    uint64_t turn;
    uint32_t count;
};

static inline uint64_t session_output_end(const struct session *session)
{
    return session->bytes_out - session->sent_suspended + session->output.size;
}

/* Sets how uncommitted writes are tracked. Replies that already wait for a commit keep waiting when
 * tracking is switched off. */
void engine_track_uncommitted(struct engine *engine, enum uncommitted_tracking tracking);
/* Returns the sequence number of the last write. With `of_whole_requests`, only writes whose
 * request has finished count. */
uint64_t engine_last_write(const struct engine *engine, bool of_whole_requests);
void engine_commit_writes(struct engine *engine, uint64_t write);
uint64_t engine_committed_write(const struct engine *engine);

/* Whether a reply waits for a barrier that has not been appended yet. A barrier is a point in the
 * replication stream that the in-sync set must acknowledge. */
bool engine_wants_barrier(const struct engine *engine);
/* Returns the number of the next barrier: a mark that the caller appends to the replication stream,
 * for the in-sync replicas to acknowledge. Synchronous replies written after this call wait for the
 * barrier after it. */
uint64_t engine_close_barrier(struct engine *engine);
void engine_pass_barriers(struct engine *engine, uint64_t barrier);
/* Gives up all barriers that are not yet sent or not yet acknowledged. A barrier is a mark in the
 * replication stream that the in-sync replicas must acknowledge. The replies that wait for these
 * barriers are marked BARRIER_LOST. */
void engine_lose_barriers(struct engine *engine);
/* Among the replies that wait for a commit, marks as BARRIER_EXPIRED those whose command set a TTL
 * that has run out during the wait. Call it before waiting replies are released. */
void engine_expire_replies(struct engine *engine, time_ms now_ms);

bool reply_depends_on(const struct engine *engine, const struct uncommitted_reply *reply,
                      enum dependency dependency);
/* Whether any reply of the session is still withheld until the condition `dependency` is met. */
bool session_depends_on(const struct engine *engine, const struct session *session,
                        enum dependency dependency);
/* Returns how many of the session's replies wait for the in-sync set's acknowledgement. */
uint64_t session_count_unconfirmed(const struct engine *engine, const struct session *session);
/* The session's first reply that is still uncommitted, or NULL. */
const struct uncommitted_reply *session_first_uncommitted(const struct engine *engine,
                                                          struct session *session);
/* When the session's first uncommitted reply was written, or TIME_NEVER if there is none. */
time_ms session_uncommitted_since_ms(const struct engine *engine, const struct session *session);
/* Replaces the session's withheld replies with `error`, up to the first reply that does not wait
 * for `dependency`. All output before them must have been sent. */
void session_fail_uncommitted(struct engine *engine, struct session *session,
                              enum dependency dependency, const char *error);

/* ---- for the engine ---- */

struct uncommitted *uncommitted_create(void);
void uncommitted_destroy(struct uncommitted *uncommitted);
/* These functions track commands and evictions until they are committed. The engine calls them only
 * while OBSERVER_UNCOMMITTED is set. */
void uncommitted_note_call(struct engine *engine, const struct call *call, struct session *caller);
void uncommitted_note_evicted(struct engine *engine, struct bytes key);
/* Called after every write command. Gives the write its sequence number if the tracking mode is
 * UNCOMMITTED_WRITES. */
void uncommitted_note_write(struct engine *engine, const struct call *call, struct session *caller);
/* Whether the session must pause: `size_max` or more bytes of output are queued behind a reply that
 * waits for the in-sync replicas. It is woken when they next acknowledge a barrier. */
bool uncommitted_throttles(struct engine *engine, struct session *session, size_t size_max);

static inline bool session_reply_may_wait(const struct session *session)
{
    return session->uncommitted_write != 0 || session->needs_barrier;
}

/* Records a finished request's reply, which begins at `from`, if it must wait for a commit. */
void uncommitted_note_reply(struct engine *engine, struct session *session, uint64_t from);

#endif
